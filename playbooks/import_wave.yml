---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Import VMs from VMware, start them, and report which of them boot. The old VMs are not changed. Fails if a VM was not
# imported, or fails its health check. Run it again to resume.
#
#   ansible-playbook pve.mobility.import_wave -e vms=wave1.csv -e storage=tank -e networks=vmbr0 --check
#   ansible-playbook pve.mobility.import_wave -e vms=wave1.csv -e storage=tank -e networks=vmbr0 -e report=wave1.html
#   ansible-playbook pve.mobility.import_wave -e vms=esx:web1,esx:web2 -e storage=tank -e networks=vmbr0,tag=20
#   ansible-playbook pve.mobility.import_wave -e @wave1.yml
#
# The token needs the feature import.
#
# To log in, an inventory with the nodes in the group pve_nodes is enough. For another account than root,
# set the connection in PROXMOX_HOST, PROXMOX_USER, PROXMOX_TOKEN_ID, PROXMOX_TOKEN_SECRET and PROXMOX_CA_PATH, or
# in the variables pve_api_host, pve_api_user, pve_api_token_id, pve_api_token_secret and pve_ca_path, for example in
# an inventory with one host per cluster.
#
# Variables, with defaults in parentheses (lists can be separated by commas):
#   vms: VMs on an ESXi storage, such as esx:web1,esx:web2, or a CSV, xlsx or RVTools file (list)
#   storage: storage for the disks
#   networks: bridge for the network cards, or a dictionary with bridges by port group
#   node (the one with the most free memory): node that imports and runs the VMs
#   virtio (only for Linux in qcow2 and raw images): whether the guests have the virtio drivers
#   start (true): start the VMs and wait for their health checks
#   live (false): start them while they are still copied
#   proof: health check after the boot, such as 443 or {name}.example.org:443 (by default the guest agent)
#   boot_timeout (5m): how long to wait for each health check
#   parallel (2): simultaneous imports
#   rate (100): MB/s of all disks together, to estimate the duration
#   accept: IDs of findings to accept (list)
#   report: a file, .html, .md or .json
#   pve_notify_url: webhook for notifications (Slack, Mattermost, Gotify, ntfy and others)
#   pve_notify_fields: its extra fields, such as ntfy's topic or Telegram's chat_id (dictionary)
#   pve_hosts (localhost): inventory hosts that represent clusters
- name: Import VMs from VMware
  hosts: "{{ lookup('pve.mobility.play_hosts', pve_hosts | default('localhost')) }}"
  gather_facts: false
  tasks:
    - name: Read the variables
      pve.mobility.variables:
        needs: [vms]
        takes:
          storage:
          networks:
          node: ""
          virtio:
          start: true
          live: false
          proof: ""
          boot_timeout: 5m
          parallel: 2
          rate: "100"
          accept: []
          report: ""
      register: variables

    - name: Run the wave, and tell how it went
      block:
        - name: Import the VMs
          pve.mobility.import_wave:
            vms: "{{ variables.given.vms }}"
            storage: "{{ variables.given.storage or omit }}"
            networks: "{{ variables.given.networks or omit }}"
            node: "{{ variables.given.node or omit }}"
            virtio: "{{ variables.given.virtio if variables.given.virtio not in [none, ''] else omit }}"
            start: "{{ variables.given.start }}"
            live: "{{ variables.given.live }}"
            proof: "{{ variables.given.proof }}"
            boot_timeout: "{{ variables.given.boot_timeout }}"
            parallel: "{{ variables.given.parallel }}"
            rate: "{{ variables.given.rate }}"
            accept: "{{ variables.given.accept }}"
            report: "{{ variables.given.report or omit }}"
          register: import_wave

        - name: Show the result for each VM
          ansible.builtin.debug:
            msg: "{{ lookup('ansible.builtin.template', 'import_wave.txt.j2').splitlines() }}"

      always:
        - name: Send a notification about the result
          ansible.builtin.import_tasks: tasks/notify.yml
          vars:
            notify_failed: "{{ import_wave.problems is not defined or import_wave.problems | length > 0 }}"
            notify_text: "{{ ([import_wave.summary | default('The import has stopped.')] + import_wave.problems | default([])) | join('\n') }}"
          when: not ansible_check_mode

    - name: Make sure that all VMs boot
      ansible.builtin.assert:
        that: import_wave.problems | length == 0
        fail_msg: >-
          Problems with {{ import_wave.problems | length }} of {{ import_wave.vms | length }}
          {{ 'VM' if import_wave.vms | length == 1 else 'VMs' }}. The reasons are shown above.
        quiet: true
