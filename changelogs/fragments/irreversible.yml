---
bugfixes:
  - drain - ``empty`` is ``null``, with a warning, if the account can read that ``NoAccess`` hides guests from it.
  - import_vm, import_wave - an incomplete VM is not destroyed if somebody has given it a disk, or has started it after a
    failed live import.
  - offsite_jobs - a command that fails half way is reported as a change.
minor_changes:
  - The page on security lists each step that cannot be undone, with its proof.
