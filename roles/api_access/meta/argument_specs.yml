---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: Manage an account and API token with the least privileges they need
    version_added: 1.0.0
    author: pve.mobility contributors (@pve-mobility)
    description:
      - Creates the roles, user, token and ACL entries that the chosen features need on the releases of the cluster, and
        repairs differences. C(--check --diff) shows them.
      - Run it as an administrator, and use the token for everything else.
      - The secret of the token is only written to a file with mode C(0600).
      - Set the connection in the environment, in variables such as C(pve_api_host), or in C(module_defaults) for
        the group C(pve.mobility.api).
    options:
      api_access_state:
        description: V(absent) removes the token, ACL entries and roles. The user stays, without rights.
        type: str
        choices: [present, absent]
        default: present
      api_access_features:
        description: What the account is used for. Required unless O(api_access_state=absent).
        type: list
        elements: str
        choices: [audit, migrate, target_storage, eject, sync, proof, trim, move_disk, stop, drain, maintenance, drain_storage,
                  replication, drill, recovery, import, ha, backups, remote_source, remote_target, remote_backup,
                  standards, upgrade, servers, everyday]
        default: []
      api_access_user:
        description: The user name with its realm.
        type: str
        default: mobility@pve
      api_access_token:
        description: The name of its token.
        type: str
        default: ansible
      api_access_role:
        description: Prefix of the role names. Use different prefixes for accounts with different features.
        type: str
        default: mobility
      api_access_pools:
        description: Pools whose guests the account may change. Without pools and guests, it may change all guests.
        type: list
        elements: str
        default: []
      api_access_guests:
        description: Guests that the account may change, as in M(pve.mobility.api_access).
        type: list
        elements: str
        default: []
      api_access_storages:
        description: Storages that disks may be moved to; empty for all.
        type: list
        elements: str
        default: []
      api_access_privsep:
        description: Whether the token has its own rights.
        type: bool
        default: true
      api_access_expire:
        description: When the token expires, as Unix time, or its lifetime, such as V(90d).
        type: str
        default: "0"
      api_access_comment:
        description: Comment of the token.
        type: str
        default: ""
      api_access_exclusive:
        description: Whether to remove other rights of the account. Otherwise the role fails if there are any.
        type: bool
        default: false
      api_access_revoke:
        description: >-
          Whether the account loses the features, guests, pools and storages that are no longer named. Otherwise it keeps
          its features, and the role fails if it would lose any of the others.
        type: bool
        default: true
      api_access_renew:
        description: Whether to replace the secret of the token. This changes it in every run.
        type: bool
        default: false
      api_access_secret_file:
        description: File for the secret of a new token, on the machine where the role runs. Required when a token is
          created.
        type: path
        default: ""
