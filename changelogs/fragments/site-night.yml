---
minor_changes:
  - The site example only checks at night, with ``site_fail_on_drift``, and takes consents for one run, as ``site_accept``
    and ``site_allow_stop``. Copy ``site.yml`` and ``ansible.cfg`` again. Earlier copies still work.
