---
security_fixes:
  - offsite_copies - new SSH keys of nodes can only work on the copies in their dataset. Keys that are already on the server
    keep unrestricted root access until you delete their lines in ``authorized_keys`` and run the role again.
