---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - >-
    move_disk - also convert a TPM state to ``format``, from qemu-server 9.0.26 on. A Windows 11 VM could take no
    snapshots after its move to NFS or a directory. With ``disk=all``, a running VM whose TPM state is already on the
    storage only gets a warning, and so does each VM while another node is older.
  - >-
    move_disk, drain_storage - keep a cloud-init drive raw on LVM with volume chains. Its move failed as qcow2.
  - >-
    move_disk - name the running task that holds the lock of a guest. It offered ``qm unlock`` during a snapshot.
