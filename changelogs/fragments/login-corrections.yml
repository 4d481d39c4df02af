---
bugfixes:
  - login - recognize a node on which Ansible is not root. Without ``become``, a token in the shell could change another cluster than that of the play.
  - login - advise each host at most once, and also a node's other name in the inventory. Two refusals could name each other's host.
  - login - report why the controller cannot use the API, such as an untrusted certificate. A play for nodes reported that they lack proxmoxer.
  - SSH - set ``ServerAliveInterval`` for commands on nodes, unless you have set it. A power cut during a command could hang the run for two hours.
