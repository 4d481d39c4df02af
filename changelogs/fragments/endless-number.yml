---
bugfixes:
  - All modules refuse a VMID or another number of more than 100 digits in one sentence. One of 5,000 digits crashed them.
