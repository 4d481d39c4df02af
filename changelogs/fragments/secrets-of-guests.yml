---
security_fixes:
  - failover_drill - no longer shows the ``env`` and ``entrypoint`` of a container, as it did with ``-vvv``, in traces, and
    in ``problems``. It sets them through the API. That refuses variables with names such as ``node.name``, so ``left_out``
    then has ``env``.
  - With ``-vvv`` or ``ANSIBLE_DEBUG``, Ansible no longer shows the output of commands on nodes. For ``recover_node``, that
    had the whole configuration of each guest.
  - Traces, errors and ``log_tail`` no longer have the configuration of a guest that another cluster has refused, or the
    ``args`` of a VM whose start has timed out.
  - If you have shared such output, change the passwords in those settings.
