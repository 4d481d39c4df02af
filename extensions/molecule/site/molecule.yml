---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The example docs/examples/site, with the token that it asks for, on a cluster that has drifted.
scenario:
  name: site
  test_sequence: [destroy, create, prepare, converge, idempotence, verify, destroy]
