---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - recover_node - judges new and resumed replicas by the datasets of their nodes. A job whose target had lost the copy
    counted as redundancy.
  - recover_node - only prints the command that destroys a clone if no guest uses it.
