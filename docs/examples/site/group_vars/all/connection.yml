---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The token needs the features everyday and standards. The CA is a copy of /etc/pve/pve-root-ca.pem.
pve_api_host: [pve1.example.org, pve2.example.org, pve3.example.org]
pve_api_user: mobility@pve
pve_api_token_id: ansible
pve_api_token_secret: "{{ vault_pve_token_secret }}"
pve_ca_path: pve-root-ca.pem
