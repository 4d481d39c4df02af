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
