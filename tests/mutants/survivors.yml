---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Mutants that no test has to catch, by the reason.
Only a pause between two looks:
  - execution/failover/drill_steps.py remove LeftOut yield POLL
  - execution/failover/drill_steps.py remove LeftOut yield 5.0
  - execution/remote/settle.py _remove_remains LeftOut yield 6.0
The proof is then read more often:
  - "execution/offsite/restore_guest.py _require_dead NeverTrue if node in self._dead:"
  - execution/offsite/restore_guest.py _require_dead LeftOut self._dead.add(node)
It only shows progress:
  - execution/recovery/receivers.py _kill_on LeftOut run.show(())
A default is no part of the code that is swapped:
  - "planning/drift/found.py why_unmovable FalseWithTrue False) -> str:"
  - "execution/node/restart.py restart_node FalseWithTrue False) -> None:"
df prints a line for each path, or fails before this:
  - "execution/packages/space.py require_space TrueWithFalse True):"
It only saves a request:
  - "execution/visibility.py require_pools_visible NeverTrue if not pools:"
Nothing depends on this value:
  - checks/encryption.py check_replica_encryption TrueWithFalse True, replicated=True)
  - checks/encryption.py _encryption_before_and_after FalseWithTrue False
