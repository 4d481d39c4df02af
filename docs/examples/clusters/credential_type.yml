---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# A credential type for AWX, which passes the secrets to jobs.
inputs:
  fields:
    - id: secrets
      label: Secrets of the tokens, a JSON object with one entry per cluster
      type: string
      secret: true
      multiline: true
  required: [secrets]
injectors:
  env:
    PROXMOX_TOKEN_SECRETS: "{{ secrets }}"
