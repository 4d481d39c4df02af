---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Create an account and API token with the least privileges. Run it as an administrator:
#
#   export PROXMOX_HOST=pve1.example.org PROXMOX_USER=root@pam PROXMOX_PASSWORD=… PROXMOX_CA_PATH=pve-root-ca.pem
#   ansible-playbook pve.mobility.api_access -e features=audit,migrate -e secret_file=mobility.secret --check --diff
#   ansible-playbook pve.mobility.api_access -e features=audit,migrate -e secret_file=mobility.secret
#
# To log in, an inventory with the nodes in the group pve_nodes is enough. For another account than root,
# set the connection in PROXMOX_HOST, PROXMOX_USER, PROXMOX_PASSWORD (or PROXMOX_TOKEN_ID and PROXMOX_TOKEN_SECRET) and
# PROXMOX_CA_PATH, or in the variables pve_api_host, pve_api_user, pve_api_password, pve_api_token_id,
# pve_api_token_secret and pve_ca_path, for example in an inventory with one host per cluster.
#
# Variables, with defaults in parentheses (lists can be separated by commas):
#   features: features to add to the account, such as everyday (list)
#   secret_file: file for a new token's secret
#   account (mobility@pve): user name
#   token (ansible): token name
#   role (mobility): role name
#   pools, guests, storages (all): the only ones that the account may change (list)
#   expire: when the token expires, as Unix time, or its lifetime, such as 90d
#   exclusive (false): remove other rights of the account
#   revoke (false): remove features, guests, pools and storages that only earlier runs have named
#   renew (false): replace the token's secret
#   state (present): absent removes the token, its permissions and the roles; the user stays
#   pve_hosts (localhost): inventory hosts that represent clusters
- name: Manage an account with the least privileges
  hosts: "{{ lookup('pve.mobility.play_hosts', pve_hosts | default('localhost')) }}"
  gather_facts: false
  tasks:
    - name: Read the variables
      pve.mobility.variables:
        role: api_access
        role_names: {account: user}
        takes:
          state: present
          features: []
          account: mobility@pve
          token: ansible
          role: mobility
          pools: []
          guests: []
          storages: []
          expire: "0"
          exclusive: false
          revoke: false
          renew: false
          secret_file: ""
      register: variables

    - name: Manage the account
      ansible.builtin.include_role:
        name: pve.mobility.api_access
      vars:
        api_access_state: "{{ variables.given.state }}"
        api_access_features: "{{ variables.given.features }}"
        api_access_user: "{{ variables.given.account }}"
        api_access_token: "{{ variables.given.token }}"
        api_access_role: "{{ variables.given.role }}"
        api_access_pools: "{{ variables.given.pools }}"
        api_access_guests: "{{ variables.given.guests }}"
        api_access_storages: "{{ variables.given.storages }}"
        api_access_expire: "{{ variables.given.expire }}"
        api_access_exclusive: "{{ variables.given.exclusive }}"
        api_access_revoke: "{{ variables.given.revoke }}"
        api_access_renew: "{{ variables.given.renew }}"
        api_access_secret_file: "{{ variables.given.secret_file }}"
