# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The rows that have found a fault, which each test run plays. ``*`` stands for any text."""

CASES = {
    # HA is handed a guest whose node has no watchdog.
    "upgrade-stay/sh:install/source-network/nobody": "twice",
    # Giving the upgrade up lets HA overwrite what the recovery keeps.
    "upgrade-move/put:ha.*/dies+source-power/recover+abandon": "lost",
    # A recovered guest stays without HA.
    "upgrade-stay/wait:pve1.stopping/source-power/recover+abandon": "unprotected",
    # HA gets a guest back during its migration.
    "upgrade-move/post:pve1.102.migrate/dies/abandon": "stuck",
    # The shutdown of a node is taken for the wish of the guest's owner.
    "upgrade-move/put:ha.*/dies+reboot/abandon": "off",
    # HA takes a guest elsewhere that a drain has shut down.
    "drain-restart/post:ha.vm:104.relocate/dies+source-power/repeat": "off",
    # Each step reads an old record from a node without quorum.
    "upgrade-move/sh:install/source-corosync/nobody": "untrue",
    # status does not name a guest that a drain has shut down.
    "drain-restart/post:pve1.104.shutdown/dies/nobody": "off",
    # Only the controller would start a VM that cannot migrate live.
    "upgrade-readme/wait:104.qmshutdown/dies/nobody": "off",
}
"""What release 1.6.0 does wrong, with the kind of harm."""

FOUND = (
    "upgrade-move/post:pve2.102.migrate/*-power/recover+repeat",
    # A node is lost between the shutdown of an HA-managed guest and the request to start it after the reboot.
    "upgrade-stay/wait:104.qmshutdown/source-power/nobody",
    "upgrade-stay/wait:104.frozen/source-network/abandon",
    # An upgrade is called done although somebody has rebooted the node again.
    "upgrade-stay/put:ha.vm:104/reboot/nobody",
    # HA is asked for a migration just as the node goes down, and never finishes either.
    "upgrade-move/put:ha.vm:102/reboot/nobody",
    # Other ways in which a node without a watchdog, or the guest of a drain, got lost.
    "upgrade-stay/sh:install/source-corosync/*",
    "drain-restart/post:ha.vm:104.relocate/source-network/repeat",
    # A disk move locks a guest that HA is about to shut down.
    "guest_layout-pools/wait:101-0.replicates/shutdown/nobody",
    # An owed start is forgotten.
    "drain-restart/post:pve1.104.shutdown/dies+reboot/abandon",
    "drain-stop/post:pve1.105.shutdown/source-network/abandon",
    "return-stop/post:pve1.105.start/source-corosync/abandon",
    "return-restart/post:ha.vm:104.relocate/dies/repeat",
    # A return ends before HA has started the guest.
    "return-restart/put:ha.vm:104/dies/repeat",
    # HA's failback overwrites what a recovery keeps.
    "drain-maintenance/post:pve1.101.migrate/source-power/recover+abandon",
    # Maintenance mode keeps a guest frozen that a reboot has turned off.
    "drain-maintenance/*/reboot/nobody",
    # A container is migrated while its node shuts it down for a reboot, and stays off.
    "apply/delete:storage.tank/reboot/nobody",
    # HA keeps the maintenance mode of a node that it has fenced.
    "drain-mode/sh:maintenance-on/source-network/abandon",
    # The switch of the mode is called done although HA has not migrated the guest.
    "drain-mode/sh:maintenance-on/shutdown/repeat",
    "return-mode/sh:maintenance-off/target-*/repeat",
    # A repeated migration ends before HA has started the container.
    "migrate-restart/wait:201.vzshutdown/dies/repeat",
    # Whether HA gets stuck in a reboot depends on the other guests that the node still has to shut down.
    "migrate-restart/post:pve1.201.migrate/reboot/nobody",
    # The run exits with 0 although a guest is off that it has started, or that its node has shut down.
    "return-restart/wait:104.runs.pve1/reboot/nobody",
    "return-stop/post:pve1.105.start/target-power/nobody",
    "return-stop/wait:105.runs.pve1/source-power/nobody",
    "return-maintenance/sh:maintenance-off/target-power/nobody",
    "drain-mode/sh:maintenance-on/reboot/nobody",
    "apply/post:pve1.200.migrate/reboot/nobody",
    "guest_layout-new-node/delete:replication.101-1/target-corosync/nobody",
)

DRAWN = {
    (3, "upgrade"): "unfinished",
    (10, "drain"): "restarted",
    (9, "recovery"): "lost",
    (16, "drain"): "restarted",
    (26, "recovery"): "unfinished",
    (98, "drain"): "",
    (128, "upgrade"): "",
    # A pair goes home just after the rival of its second guest has left.
    (220, "upgrade"): "unfinished",
    # A guest returns early with its HA group, and the rest of the plan must not give it another home.
    (287, "upgrade"): "restarted",
    # HA begins a second after the request, while the migration before it still runs.
    (294, "drain"): "",
    # One of three partners fails once, and HA tries without end to take the other two back.
    (731044, "upgrade"): "",
}
"""The runs on drawn clusters that have found a fault, with the harm of release 1.7.0 if it shows there."""

ALWAYS_COMPARED = ("222/drain", "1003/drain", "1374/drain")
"""Other runs that have found a fault. Each comparison of drawn clusters has them."""

CHANGED = {
    ("1.9.0", "1.8.0"): (
        ("409/call", "slower: replication_job takes *"),
        ("6/maintenance", "places: 100 is on pve2, not pve1"),
        ("38/call", "fails: * mode is offline*"),
        ("57/drain", "shutdowns: 1 of 110, not 0"),
        ("36/call", "logins: migrate logs in to *"),
        ("1/drain", "key: the result of drain lacks failure.plan"),
    ),
    ("61f694b6", "1.9.0"): (
        # The first attempt of a partner fails, and HA repeats it.
        ("659/call", "fails: * fault injected *"),
        ("17/drain", "migrations: 3 of 110, not 2"),
        ("77/drain", "shutdowns: 1 of 110, not 0"),
        # node_maintenance lets HA shut down both containers of max_down at once.
        ("20/maintenance", "shutdowns: 2 of 221, not 1"),
        ("6/call", "warnings: * 'replica-no-rate'*"),
        ("49/call", "fails: * lacks scsi1 *"),
        # One failed login counts for the rest of a loop.
        ("74/call", "fails: * with SSH as root*"),
    ),
}
"""Runs in which a commit differs without intent from the release before it, with the line that shows it."""
