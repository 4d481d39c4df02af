---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Brings the cluster to the state that group_vars describes. It can run every night. Export the guests once, then run it:
#
#   ansible-playbook -i inventory.yml pve.mobility.export -e layouts=group_vars/all/guests.yml --ask-vault-pass
#   ansible-playbook -i inventory.yml site.yml --ask-vault-pass
- name: Keep the cluster as described
  hosts: localhost
  gather_facts: false
  roles:
    - role: pve.mobility.zfs_storage
      when: zfs_storage_standard is defined
    - role: pve.mobility.migration_network
      when: migration_network_network is defined
  tasks:
    # An option beside layouts, such as rate, would be the default of every guest.
    - name: Give each guest its node, storage and replicas
      pve.mobility.guest_layout:
        layouts: "{{ pve_layouts | mandatory('First run pve.mobility.export with -e layouts=group_vars/all/guests.yml.') }}"
