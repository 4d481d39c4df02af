---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Put the mail server and the build VM where they belong
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Move the disk of the build VM to ZFS
      pve.mobility.move_disk:
        guest: build
        disk: scsi0
        storage: tank
        delete: true

    - name: Keep the mail server's disks on two nodes
      pve.mobility.replication_job:
        guest: mail
        replicas: [pve1, pve2]
        wait_for_sync: true

    - name: Migrate it to pve2
      pve.mobility.migrate:
        guest: mail
        target: pve2
