---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
security_fixes:
  - >-
    In 1.6.0, a task could change the wrong cluster and succeed. If Ansible ran on a node, it changed that node's cluster instead
    of the one in the inventory. A play for a guest from the inventory of community.proxmox changed the guest with the same ID in
    the cluster of ``pve_nodes``. ``PROXMOX_HOST`` in the shell overruled the node of the play. These tasks now work on the
    cluster that the play or the inventory names, or refuse.
  - >-
    In 1.6.0, a task with a token or a password worked as root@pam if it ran on a node and had no ``api_host`` there. That
    included plays for nodes with proxmoxer, if only the shell had the token. Such a task now uses its credential or fails.
  - >-
    In 1.6.0, ``--limit localhost,pve2`` upgraded and rebooted all nodes, and ``--limit pve2`` did nothing and succeeded. A playbook
    now refuses a limit that it would ignore, and names the variable to use instead.
minor_changes:
  - Without the group ``pve_nodes``, a refusal prints your command with a host of your inventory, and with ``-b`` for a user with sudo.
  - A refusal names the credentials that it has found. ``-e pve_api_user=root@pam`` overrules another role's ``pve_api_user``.
  - The variable ``PROXMOX_URL`` of the inventory of community.proxmox names an API host, if nothing else does.
  - A loop logs in through the inventory once, instead of once for each item.
  - >-
    Without credentials, a play for a guest from the inventory of community.proxmox needs SSH to the guest's node, or
    ``pve_api_host``. On a node, so does a task that a play for an unreachable host delegates to ``localhost``.
bugfixes:
  - The login through the inventory works with ``omit``, with a sudo password from ``vars_files``, and with ``ansible_ssh_host``.
  - The command for a tunnel to the API has the port and the key of the host. None is printed if SSH needs more, such as a jump host.
  - A task with ``async`` no longer hangs with ``-vvv``.
