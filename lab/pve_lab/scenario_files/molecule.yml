---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Written by pve-lab scenario. Repairs the drift of a simulated copy of your cluster, lab.yml.
prerun: false
ansible:
  executor:
    backend: ansible-playbook
    args:
      ansible_playbook:
        # The lab writes it when it starts. Until then, Ansible warns that it cannot be parsed.
        - --inventory=${MOLECULE_EPHEMERAL_DIRECTORY}/nodes.yml
  env:
    ANSIBLE_LOCALHOST_WARNING: "false"
    # Seconds in the copy for each of yours.
    PVE_MOBILITY_SPEED: "40"
    # Nothing in your environment may lead to the real cluster.
    PROXMOX_HOST: ""
    PROXMOX_PASSWORD: ""
    PROXMOX_TOKEN_SECRET: ""
    PVE_MOBILITY_HOSTS: ""
    # Tasks of pve.mobility and Ansible's SSH reach only the copy, whatever connection they name.
    ANSIBLE_INVENTORY_ENABLED: pve_lab,host_list,script,auto,yaml,ini,toml
    ANSIBLE_INVENTORY_PLUGINS: ${MOLECULE_SCENARIO_DIRECTORY}/inventory_plugins
    PVE_MOBILITY_REHEARSAL: "1"
    PVE_MOBILITY_REHEARSAL_COPY: ${MOLECULE_EPHEMERAL_DIRECTORY}/lab.json
    # What is remembered of the copy must not be taken for what happened to the real cluster.
    ANSIBLE_CACHE_PLUGIN: memory
    XDG_STATE_HOME: ${MOLECULE_EPHEMERAL_DIRECTORY}/state
scenario:
  test_sequence: [destroy, create, converge, idempotence, verify, destroy]
verifier:
  name: ansible
