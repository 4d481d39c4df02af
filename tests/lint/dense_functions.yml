---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The functions in plugins/ whose complexity is above the limit of test_complexity.py. This list may only shrink.
action/variables.py:ActionModule._checked: 27
module_utils/checks/remote.py:_check_volumes: 31
module_utils/checks/zfs.py:_check_guest_snapshots: 30
module_utils/execution/api_access.py:run: 30
module_utils/execution/drift/outdated.py:_on_existing_nodes: 31
module_utils/execution/failover/drill.py:run: 26
module_utils/execution/imports/importing.py:VmImport._copy: 29
module_utils/execution/imports/prepare.py:ImportPlanner._plan_on_node: 31
module_utils/execution/move/in_flight.py:InFlightReader.read: 31
module_utils/execution/move/outcome.py:failed_move_error: 34
module_utils/execution/node/ceph.py:LiveCeph.stop_objections: 27
module_utils/execution/recovery/redundancy.py:restore_redundancy: 49
module_utils/execution/recovery/retired.py:retire_node: 29
module_utils/execution/remote/recognize.py:earlier_move: 26
module_utils/execution/remote/run.py:RemoteMoves.result: 29
module_utils/execution/remote/settle.py:Settlement.observe: 55
module_utils/execution/replication/info.py:run: 27
module_utils/execution/replication/policy.py:plan_jobs: 36
module_utils/execution/upgrade/finish.py:close: 29
module_utils/inputs/guests.py:GuestIndex._matching: 32
module_utils/model/cluster/ceph.py:Ceph.health_objections: 27
module_utils/planning/imports.py:plan_new_vm: 34
module_utils/planning/offsite/copies.py:offsite_copies: 39
module_utils/planning/offsite/jobs.py:plan_layout: 26
module_utils/planning/placement/verdict.py:_describe_failed_moves: 41
module_utils/planning/recovery/leftovers.py:references_to_node: 30
module_utils/planning/recovery/misplaced.py:choose_holder: 35
