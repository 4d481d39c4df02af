---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The intended differences from earlier releases. An entry covers its `kinds`, beside the release `from` and older ones,
# if all of its conditions hold:
#   shows                    a pattern for the line of this difference. Each entry has one
#   at_most                  the largest excess over the release: seconds, or a count. Each measured kind needs it
#   commands, options        a task of the checkout
#   along_with               a pattern for the line of any difference in the same run. GUEST is the VMID of this one
#   traits, release_was      words for the cluster and the login, and a pattern for why the release was wrong
# No condition goes by what the checkout has printed: it would excuse itself.
# `page` is a phrase under "From <release>" in docs/docsite/rst/updating.rst. A mere warning needs none.

a disk that no job copies stays on shared storage:
  from: 2.1.0
  harm: The disk is lost with its node.
  page: disk with replicate=0 off shared storage
  kinds: [fails]
  commands: [move_disk]
  shows: has replicate=0, so on .* \(replica-skipped\)

a disk move looks for an old replica of the same name:
  from: 2.1.0
  harm: HA starts the guest from an old replica.
  page: or break a job
  kinds: [logins]
  commands: [move_disk]
  shows: move_disk logs in to .*, not \[.+\]
  at_most: 2
