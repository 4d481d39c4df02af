---
minor_changes:
  - Each playbook names the features of ``api_access`` that its token needs. The guides are grouped by job, and have pages on
    notifications and on updating the collection.
