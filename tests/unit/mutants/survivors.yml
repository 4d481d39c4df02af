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
  - "execution/offsite/restore_guest.py require_dead NeverTrue if node in self._dead:"
  - execution/offsite/restore_guest.py require_dead LeftOut self._dead.add(node)
It only adds a line to the trace:
  - execution/failover/drill_steps.py remove LeftOut log_ignored(error)
  - execution/upgrade/versions.py require_offered LeftOut log_ignored(error)
  - execution/guest/halted.py halted_by_backups LeftOut log_ignored(error)
  - execution/zfs/foreign_snapshots.py list_datasets LeftOut log_ignored(error)
  - execution/zfs/foreign_snapshots.py _foreign_names LeftOut log_ignored(error)
A default is no part of the code that is swapped:
  - "planning/drift/found.py why_unmovable FalseWithTrue False) -> str:"
  - "execution/node/restart.py restart_node FalseWithTrue False) -> None:"
  - "model/guests/identity.py compare_identities FalseWithTrue False) -> Sameness:"
df prints a line for each path, or fails before this:
  - "execution/packages/space.py require_space TrueWithFalse True):"
It only saves a request:
  - "execution/visibility.py require_pools_visible NeverTrue if not pools:"
Nothing depends on this value:
  - checks/encryption.py check_replica_encryption TrueWithFalse True, replicated=True)
  - checks/encryption.py _encryption_before_and_after FalseWithTrue False
