---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The token needs the features everyday, standards and ha. The CA is a copy of /etc/pve/pve-root-ca.pem.
# These variables replace root's login. To create or extend the token as root, let Ansible ignore group_vars:
#
#   ANSIBLE_VARS_ENABLED= ansible-playbook -i inventory.yml pve.mobility.api_access -e features=everyday,standards,ha -e secret_file=mobility.secret
pve_api_user: mobility@pve
pve_api_token_id: ansible
pve_api_token_secret: "{{ vault_pve_token_secret }}"
pve_ca_path: pve-root-ca.pem
