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
    In 1.6.0, a task with a user, a token or a password worked as root@pam if it ran on a node and had no ``api_host`` there. That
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
    Without credentials, a task is refused if SSH does not reach the host that names its cluster, and no other node recognizes
    that host. This affects a guest from the inventory of community.proxmox whose node is unreachable. If Ansible runs on a node, it
    also affects an unreachable ``pve_nodes``, and a task that an unreachable host delegates to ``localhost``. Add the
    ``-e pve_api_host=…`` that the refusal prints. ``PROXMOX_HOST`` is not enough if the name or a group of the host suggests a node.
  - >-
    A play for a node is refused if the shell has the API host and the credentials of another cluster, unless the node's own
    environment has a connection. Set ``pve_api_host`` and the credentials in the inventory.
bugfixes:
  - The login through the inventory works with ``omit``, with a sudo password from ``vars_files``, and with ``ansible_ssh_host``.
  - The command for a tunnel to the API has the port and the key of the host. None is printed if SSH needs more, such as a jump host.
  - A task with ``async`` no longer hangs with ``-vvv``.
