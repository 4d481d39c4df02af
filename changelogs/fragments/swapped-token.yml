---
security_fixes:
  - A token's secret in ``api_token_id`` or ``api_user``, as after a swap, is refused and masked, also in
    ``target_cluster``. It showed with ``-vvv`` and in Ansible's log. Beside a password, such a token used to be ignored.
