# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Follows a move in the cluster, whoever started it."""

from __future__ import annotations

import math
from dataclasses import dataclass, replace
from typing import Any

from ...api import tasks
from ...api.errors import ApiError, MaybeSent, TransientError
from ...api.progress import Phase
from ...api.upid import Upid
from ...common.ignoring import log_ignored
from ...model.cluster.resources import Guest
from ...model.moves.move import Mode
from ...work.report import Row
from ...work.steps import ClusterSteps, StepRunner, Steps
from ..guest.proofs import Inside, Proofs
from . import outcome
from .observe import POLL, MoveObserver
from .poll_timing import CLOSELY, ExpectedEnd
from .verdict import MoveState

__all__ = ["POLL", "MoveFollower"]


@dataclass(slots=True)
class MoveFollower(MoveObserver):
    """Follows one move to its real end, and to the proof that the guest serves; see :class:`Work`.

    :ivar inside: the function that runs a command inside a container; see :class:`Proofs`.
    """

    inside: Inside | None = None
    expected: ExpectedEnd | None = None
    _steps: StepRunner | None = None
    _danger: str = ""
    _mirror_cancelled: bool = False
    _is_up: bool = False

    @property
    def over(self) -> bool:
        arrived = self.verdict.state is MoveState.DONE
        return arrived and (not self.moving.proof or self._is_up)

    def poll(self) -> None:
        """Check the move once: cancel it if needed, and run the guest's proof after it has arrived.

        :raises MobilityError: the move has failed. The error says where the guest is now.
        """
        self._steps = self._steps or self._next_steps()
        if self._steps is not None:
            self._steps.poll()
            if self._steps.over:
                self._steps = None

    def _next_steps(self) -> StepRunner | None:
        """Return what has to be done now; None while the migration runs."""
        return StepRunner(self._arrive(ClusterSteps(self.session))) if self.follow_task() else None

    def _arrive(self, cluster: ClusterSteps) -> Steps:
        self.waiting_for = f"the health check {self.moving.proof}"
        yield from self.proofs.require(cluster, self.arrived_guest)
        self._is_up = True

    @property
    def proofs(self) -> Proofs:
        return Proofs(self.moving.proof, timeout=self.moving.proof_s, inside=self.inside)

    @property
    def arrived_guest(self) -> Guest:
        return replace(self.moving.guest, node=self.moving.target)

    @property
    def holds_guest_off(self) -> bool:
        """Whether a guest stays off if the move is no longer followed."""
        return False

    @property
    def vmids(self) -> set[int]:
        """The guest, and the partners that are shut down to migrate with it."""
        return {self.moving.vmid, *(int(sid.partition(":")[2]) for sid in self.moving.shutdowns)}

    def stop_waiting(self, why: str) -> None:
        """Start the guests that this move holds off, and fail. Only a restart migration holds any."""

    def follow_task(self) -> bool:
        """Look at the migration once, cancel it if needed, and return whether the guest has arrived.

        :raises MobilityError: the move has failed.
        """
        if self.moving.max_pause_ms or self._danger:
            self.log_every = 0.0
        verdict = self.observe()
        if self.refusal is not None:
            raise outcome.ha_refusal_error(self, self.refusal.upid.text, self.refusal.lines, self.exitstatus)
        if verdict.state is MoveState.FAILED:
            raise outcome.failed_move_error(self, verdict)
        if self.enforces_max_pause and self.exceeds_max_pause and self._cancel():
            self.moving.cancelled_at_ms = self.progress.allowed_pause_ms or 0
        if self.has_endless_mirror:
            self._mirror_cancelled = self._cancel()
        is_before_switch = self.moving.task and not self.landed and self.progress.phase is not Phase.FINISHING
        if self._danger and is_before_switch and self._cancel():
            self.called_off = self._danger
            self._danger = ""
        return verdict.state is MoveState.DONE

    def call_off(self, why: str) -> None:
        """Cancel a live move as soon as it has a task, unless it has come to the switch. The VM stays on its source."""
        if self.moving.mode == Mode.ONLINE.value and not self.called_off:
            self._danger = why

    def _cancel(self) -> bool:
        """Cancel the task, and return whether that was accepted. The next polls show whether it was in time.

        :raises TaskFailed: the task may not be cancelled, and will never end.
        """
        try:
            tasks.cancel(self.session, Upid.parse(str(self.moving.task)))
            return True
        except (MaybeSent, TransientError) as error:
            log_ignored(error)
            # The next poll asks again, if the log still shows the same.
            self.read_at = -math.inf
        except ApiError as error:
            if self.has_endless_mirror:
                raise outcome.endless_mirror_error(self, error) from None
            self.notes.append(f"The migration of {self.moving.label} could not be cancelled: {error.message}")
            self._danger = ""
        return False

    @property
    def enforces_max_pause(self) -> bool:
        """Whether memory is being sent, and the move would be cancelled for ``max_pause``."""
        moving = self.moving
        sending = self.progress.phase is Phase.MEMORY and not self.landed
        tried = moving.cancelled_at_ms or self.notes
        return self.cancels and bool(moving.max_pause_ms) and sending and not tried

    @property
    def exceeds_max_pause(self) -> bool:
        return (self.progress.allowed_pause_ms or 0) > self.moving.max_pause_ms

    @property
    def has_endless_mirror(self) -> bool:
        """Whether the move is to be cancelled now, because the copy of a disk will not end."""
        if not self.cancels or self.landed or self._mirror_cancelled:
            return False
        return bool(self.progress.hopeless_disks)

    def pause(self) -> float:
        """Return the seconds to wait before the next poll."""
        if self._steps is not None:
            return self._steps.pause()
        struggles = self.progress.allowed_pause_ms or self.progress.dirty_rate
        if self._danger or (self.enforces_max_pause and struggles):
            # The allowed pause can double twice in two seconds.
            return CLOSELY
        if self.expected is None or self.moving.ha or self.moving.max_pause_ms:
            return POLL
        return self.expected.pause(self.session.clock.monotonic() - self.moving.asked_at)

    def rows(self) -> list[Row]:
        """Return the progress row of the move, in a list."""
        moving = self.moving
        row: dict[str, Any] = {
            "vmid": moving.vmid,
            "name": moving.name,
            "state": (MoveState.DONE if self.over else MoveState.GOING).value,
            "source": moving.source,
            "target": moving.target,
            "ha": moving.ha,
            "task": moving.task,
            "waiting_for_ha": moving.ha and moving.task is None,
            "progress": self.progress.values(),
        }
        if self.waiting_for and not self.over:
            row["waiting_for"] = self.waiting_for
        if self.over:
            row |= outcome.success_values(self) | {"mode": moving.mode}
        return [row]
