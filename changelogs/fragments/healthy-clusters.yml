---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - >-
    migrate, drain, rolling_upgrade - take two bridges with one subnet on a node for one network. The migration was
    refused with ``bridge-missing``, and ``pinned=auto`` shut the VM down.
  - >-
    migrate, drain, rolling_upgrade - let a VM with ``hugepages`` use the huge pages that its target has reserved, and
    only warn if SSH cannot show them. They were counted twice, so the migration was refused.
  - >-
    migrate, drain, failover_info - do not report ``snippet-local`` for a VM without a cloud-init drive, which reads
    no snippet.
