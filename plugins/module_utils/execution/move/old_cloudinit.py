# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Deletes the cloud-init volume that a failover has left on the target of a migration."""

from __future__ import annotations

from ...api.errors import Blocked
from ...api.session import Session
from ...checks.media import disposable_on_target
from ...model.moves.move import MoveFacts
from ...model.verdicts.unused import VolumeUse
from ...work.owner import require_controller
from ...work.report import Report
from ...work.steps import ClusterSteps
from ..snapshot.old_cloudinit import is_disposable
from ..volume_gate import judge_volume


def free_old_cloudinit(session: Session, move: MoveFacts, report: Report) -> None:
    """Delete the volumes that the checks have found disposable, if they still are.

    :raises Blocked: something keeps such a volume after all.
    """
    for volume in disposable_on_target(move):
        what = f"old cloud-init volume {volume.volid} on {volume.node}"
        verdict = judge_volume(session, volume)
        if verdict.use is not VolumeUse.UNUSED or not is_disposable(session, move.state, move.guest.vmid, volume):
            raise Blocked(
                f"The {what} is in the way of {move.guest.label}, and was not deleted:"
                f" {verdict.reason or 'it has changed since it was checked'}. Look at it, and run this again.",
                guest=move.guest.vmid,
                node=move.guest.node,
            )
        require_controller()
        cluster = ClusterSteps(session)
        path = f"/nodes/{volume.node}/storage/{volume.volid.partition(':')[0]}/content/{volume.volid}"
        cluster.run(cluster.task(session.delete, path), f"the deletion of the {what}")
        report.say(f"  {move.guest.label}  the {what} was deleted")
