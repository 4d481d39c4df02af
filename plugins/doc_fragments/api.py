# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Documentation of the connection options."""

from __future__ import annotations


class ModuleDocFragment:
    """Options by which every module reaches the API."""

    DOCUMENTATION = r"""
options:
  api_host:
    description:
      - One or more API hosts of the cluster. Any node will do, written as V(pve1), V(pve1:8006) or
        V(https://pve1:8006).
      - The hosts are tried in order. If the current one stops answering, for example because it reboots, the next one
        is used.
      - A token or a password needs this option. Without credentials, it only chooses among the clusters of the
        inventory.
      - Defaults to E(PVE_MOBILITY_HOSTS) (hosts separated by commas), then to E(PROXMOX_HOST) (a single host, as in
        C(community.proxmox)), then to E(PROXMOX_URL) (as in its inventory).
    type: list
    elements: str
  api_port:
    description:
      - Port for hosts given without one.
      - Defaults to E(PROXMOX_PORT) if that is set.
    type: int
    default: 8006
  api_user:
    description:
      - User name with realm, such as V(automation@pve).
      - Defaults to E(PROXMOX_USER).
    type: str
  api_password:
    description:
      - Password of the user. Prefer an API token, except for options that only V(root@pam) may use.
      - Beside a token, it is only used if the user has no such token.
      - Defaults to E(PROXMOX_PASSWORD).
    type: str
  api_token_id:
    description:
      - Name of the API token, either alone (V(mobility)) or with its user (V(automation@pve!mobility)).
      - Defaults to E(PROXMOX_TOKEN_ID).
    type: str
  api_token_secret:
    description:
      - Secret of the API token.
      - Defaults to E(PROXMOX_TOKEN_SECRET).
    type: str
  validate_certs:
    description:
      - Whether to verify the TLS certificates of the API hosts.
      - Defaults to E(PROXMOX_VALIDATE_CERTS). That of your shell only holds for the API hosts that the shell names, and
        not if the play sets O(ca_path).
    type: bool
    default: true
  ca_path:
    description:
      - File with the CA certificate of the cluster, if the system does not trust it yet. Copy
        C(/etc/pve/pve-root-ca.pem) from any node.
      - Defaults to E(PROXMOX_CA_PATH).
    type: path
  api_timeout:
    description:
      - Timeout of a request in seconds. The connection itself must be established within 5 seconds.
      - An API host needs 30 seconds to report that another node has just failed. With a shorter timeout, it looks as if
        the API host had failed.
      - Defaults to E(PROXMOX_API_TIMEOUT) if that is set.
    type: str
    default: 35s
notes:
  - If no user, password or token is set, the task logs in as V(root@pam) through root's shell on a node. That is the
    inventory host in O(api_host), the task's own host, the node of its guest, or a host of the group C(pve_nodes). It
    then trusts only the certificates that this node shows, whatever O(ca_path) and O(validate_certs) say.
  - A connection option that the task does not set is taken from the variable with C(pve_) before its name, such as
    C(pve_api_host), and otherwise from the environment.
  - The task works on the controller unless it needs its host, as
    R(Login details, ansible_collections.pve.mobility.docsite.login_details.host) explains.
  - If it fails unexpectedly or after a write, C(trace) in its result is the path of a file with its requests.
  - Durations can be given in seconds or as V(90s), V(15m) and V(1h); rates in the unit of the option or as V(100M).
  - Relative paths start in the folder where you run Ansible or, on a remote host, in the module's working directory.
  - To rehearse against a simulated cluster that runs faster than real time, set E(PVE_MOBILITY_SPEED) to its speed.
requirements:
  - proxmoxer >= 2.2
  - requests
  - charset-normalizer, to read files and for upgrades
"""
