# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the batches of one play remember of each other, so that together they act as one upgrade.

Each batch of ``serial`` is an upgrade with its own record. What they hand on ends with the run of Ansible.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from ..module_utils.api.errors import Blocked
from ..module_utils.common.quantity import format_short_list
from ..module_utils.planning.upgrade.play_batch import PlayBatch
from .play_nodes import PlayNodes


@dataclass(slots=True, kw_only=True)
class Series:
    """The batches of a play on one cluster. :class:`PlayBatch` describes the fields that it has too.

    :ivar began: the Unix time at which the first batch began. The maintenance window counts from it.
    :ivar passed: the nodes of the batches so far.
    :ivar at_work: the nodes of the batch that has started, and has not succeeded.
    :ivar has_failed: whether a step of the last batch has failed. The play may ignore that.
    :ivar is_paused: whether a batch has left its upgrade unfinished, because of the window or of check mode.
    :ivar versions: by :func:`aim_of`, because a play can call the role several times in each batch.
    """

    began: int = 0
    passed: tuple[str, ...] = ()
    at_work: tuple[str, ...] = ()
    has_failed: bool = False
    is_paused: bool = False
    upgraded: tuple[str, ...] = ()
    versions: dict[str, dict[str, str]] = field(default_factory=dict)
    memory_mib: dict[str, int] = field(default_factory=dict)

    def begin(self, play: PlayNodes, aim: str, hostvars: Mapping[str, Any]) -> PlayBatch:
        """Return the current batch of the play, and note that it has started.

        :raises Blocked: an earlier batch has failed.
        """
        nodes = tuple(dict.fromkeys(play.of_batch.values()))
        failed = [node for host, node in play.earlier.items() if _has_failed_to_start(hostvars[host])]
        if self.at_work and set(self.at_work).isdisjoint(nodes):
            failed = list(self.at_work)
        if failed:
            raise Blocked(
                f"The upgrade of {format_short_list(failed)} has failed in an earlier batch, so no other node is"
                " upgraded. Fix the cause, and run the play again."
            )
        self.at_work = nodes
        self.passed += nodes
        return PlayBatch(
            nodes=nodes,
            earlier=tuple(node for node in self.passed if node not in nodes),
            later=tuple(node for node in play.others if node not in self.passed),
            is_one_of_several=play.has_other_batches,
            upgraded=self._upgraded_earlier,
            versions=self.versions.get(aim, {}),
            memory_mib=self.memory_mib,
        )

    @property
    def _upgraded_earlier(self) -> tuple[str, ...]:
        return tuple(node for node in dict.fromkeys(self.upgraded) if node not in self.at_work)

    def reason_to_skip(self, max_nodes: int) -> str:
        """Return why the batch that has started upgrades nothing; empty if it may."""
        if not self.at_work:
            return "it has no node of the cluster"
        if 0 < max_nodes <= len(self._upgraded_earlier):
            return f"max_nodes is {max_nodes}"
        return "the upgrade of an earlier batch is not finished" if self.is_paused else ""


def require_known_batch(variables: Mapping[str, Any]) -> None:
    """Refuse to go on without the results that tell the batch. A play with ``ignore_errors`` gets that far.

    :raises Blocked: the cluster or the hosts of its nodes are unknown.
    """
    if _has_failed(variables, "cluster") or _has_failed(variables, "inventory"):
        raise Blocked(
            "An earlier task of the role has failed, so it is unknown which nodes this play is for, and none is"
            " upgraded. Fix the cause, and run the play again."
        )


def _has_failed_to_start(variables: Mapping[str, Any]) -> bool:
    """Return whether the role has failed on a host in its first tasks, of which the series may know nothing."""
    if any(_has_failed(variables, name) for name in ("chosen", "cluster", "inventory", "run")):
        return True
    if "rolling_upgrade_run" in variables:
        return False
    # Ansible's own check of the role's variables registers nothing, but a rescue keeps its result.
    validated = variables.get("ansible_failed_result", {}).get("validate_args_context", {})
    return str(validated.get("name")).endswith("rolling_upgrade")


def _has_failed(variables: Mapping[str, Any], registered: str) -> bool:
    result = variables.get(f"rolling_upgrade_{registered}", {})
    return bool(result.get("failed") or result.get("unreachable"))


def aim_of(variables: Mapping[str, Any]) -> str:
    """Return the same text for calls of the role that ask for the same release."""
    return f"{variables['goal'].strip()} {variables['major']}"


def confined_to(batch: PlayBatch, variables: Mapping[str, Any]) -> dict[str, Any]:
    """Return the variables of the role, without its prefix, as they apply to one batch."""
    confined = {**variables, "batch": batch, "nodes": list(batch.nodes)}
    if variables["max_nodes"] > 0:
        confined["max_nodes"] -= len(batch.upgraded)
    if batch.is_one_of_several:
        confined["plan_report"] = _with_node(variables["plan_report"], batch.nodes[0])
        confined["reports"] = [_with_node(path, batch.nodes[0]) for path in variables["reports"]]
    return confined


def _with_node(report: str, node: str) -> str:
    """Return ``upgrade-pve2.html`` for ``upgrade.html``."""
    path = Path(report)
    return str(path.with_stem(f"{path.stem}-{node}")) if path.name else report
