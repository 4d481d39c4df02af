# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which nodes the user's play is for, and which of them ``serial``, ``--limit`` and ``when`` leave to a role."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from itertools import takewhile

from ansible import context
from ansible.constants import LOCALHOST

from ..module_utils.api.session import Session
from ..module_utils.planning.upgrade.node_choice import PlayShape
from .action import ROLES
from .inventory_action import InventoryAction
from .play_hosts import matching
from .play_keywords import has_host_condition, is_run_once
from .role_entries import hosts_with_same_leader


@dataclass(frozen=True, slots=True, kw_only=True)
class PlayNodes:
    """The nodes of one cluster in a play. All is empty if the play is for none of them, such as one for localhost.

    :ivar of_batch: by host, the nodes of the current batch that have not failed, and that the role works for.
    :ivar earlier: by host, the nodes of the batches before it, also those that have failed.
    :ivar others: the nodes of the batches after it that have not failed.
    :ivar left_out: the nodes of the cluster that neither this batch nor another one has.
    :ivar outside_limit: the host of each node that ``--limit`` leaves out.
    :ivar shape: what decides whether an upgrade keeps to ``of_batch``.
    :ivar has_other_batches: whether the play also runs for nodes that are not in this batch.
    """

    of_batch: Mapping[str, str] = field(default_factory=dict)
    earlier: Mapping[str, str] = field(default_factory=dict)
    others: tuple[str, ...] = ()
    left_out: tuple[str, ...] = ()
    outside_limit: Mapping[str, str] = field(default_factory=dict)
    shape: PlayShape = field(default_factory=PlayShape)
    has_other_batches: bool = False


def read_play_nodes(
    action: InventoryAction, session: Session, main_hosts: Mapping[str, str], entered: Collection[str] | None = None
) -> PlayNodes:
    """Compare the hosts of the task's play with the nodes of its cluster.

    :param main_hosts: by node, the host to which its tasks are delegated.
    :param entered: the hosts that have entered the role; by default all of the batch.
    """
    if action.playbook.parent == ROLES.with_name("playbooks"):
        # There, a host stands for its cluster, and a limit is checked before a role runs.
        return PlayNodes()
    if not main_hosts:
        return PlayNodes()
    variables, play = action._vars, action._task.get_play()
    groups, running, batch = variables["groups"], variables["ansible_play_hosts_all"], variables["ansible_play_batch"]
    in_play, allowed = set(running), set(groups["all"])
    if limit := context.CLIARGS.get("subset"):
        in_play.update(matching(action._templar.template(play.hosts), groups, action._loader))
        allowed = set(matching("all", groups, action._loader, limit))
    if in_play.issubset(LOCALHOST):
        return PlayNodes()
    shell = action._shell
    by_node = {node: shell.hosts_among(session, node, in_play, host) for node, host in main_hosts.items()}
    is_once = is_run_once(action)
    may_be_partial = limit or play.serial or (entered is not None and len(running) > 1 and not is_once)
    if may_be_partial and not any(by_node.values()) and shell.node_of(session, variables["inventory_hostname"]):
        # The play is for nodes, but neither names nor addresses tell which.
        by_node = {node: [host for host in in_play if shell.node_of(session, host) == node] for node in main_hosts}
    nodes: dict[str, str] = {}
    outside_limit = {}
    for node, main_host in main_hosts.items():
        hosts = by_node[node]
        nodes |= dict.fromkeys(hosts, node)
        if (hosts or main_host in groups["all"]) and allowed.isdisjoint(hosts or [main_host]):
            outside_limit[node] = main_host
    if not nodes:
        return PlayNodes()
    of_batch = {host: nodes[host] for host in batch if host in nodes}
    inside = {host: node for host, node in of_batch.items() if entered is None or host in entered}
    shape = PlayShape(
        cluster=frozenset(main_hosts),
        in_play=frozenset(nodes.values()),
        batch=tuple(of_batch.values()),
        entered=frozenset(inside.values()),
        first=next((nodes[host] for host in running if host in nodes), ""),
        is_limited=bool(outside_limit),
        has_serial=any(str(size) != "0" for size in play.serial),
        is_run_once=is_once,
        names_host=has_host_condition(action),
    )
    # With run_once, one host stands for its batch.
    if not is_once:
        of_batch = inside
    before, after = _other_batches(action)
    of_others = {nodes[host] for host in (*before, *after) if host in nodes}
    return PlayNodes(
        of_batch=of_batch,
        earlier={host: nodes[host] for host in before if host in nodes},
        others=tuple(nodes[host] for host in after if host in nodes and host in variables["ansible_play_hosts"]),
        left_out=tuple(node for node in main_hosts if node not in of_others and node not in of_batch.values()),
        outside_limit=outside_limit,
        shape=shape,
        has_other_batches=bool(of_others),
    )


def hook_hosts(action: InventoryAction, role: str, play: PlayNodes, main_hosts: Mapping[str, str]) -> dict[str, str]:
    """Return the host for the hooks of each node. Empty if the user has chosen the host that runs them.

    If several hosts have entered the role, chance decides which of them does its work.
    """
    hosts = hosts_with_same_leader(action, role)
    if action._task.delegate_to or len(hosts) < 2 or play.of_batch.keys().isdisjoint(hosts):
        return {}
    return {**main_hosts, **{node: host for host, node in play.of_batch.items()}}


def hook_warning(role: str, remedy: str) -> str:
    """Return the warning for delegated hooks. It names no host, so that Ansible prints it once for all batches."""
    return (
        f"Each hook of {role} runs on its node, but with the variables, facts and handlers of the one host that does"
        f" the work of the role. If a hook needs those of its own node, {remedy}."
    )


def _other_batches(action: InventoryAction) -> tuple[list[str], list[str]]:
    """Return the hosts of the batches before this one, and of those after it. Shuffled hosts may be either."""
    play, inventory = action._task.get_play(), action._task.get_variable_manager()._inventory
    if not play.serial:
        return [], []
    # ansible_play_hosts_all ignores the order of the play.
    pattern = action._templar.template(play.hosts)
    hosts = [host.name for host in inventory.get_hosts(pattern, ignore_restrictions=True, order=play.order)]
    batch = set(action._vars["ansible_play_batch"])
    others = [host for host in hosts if host not in batch]
    if play.order == "shuffle":
        return others, others
    before = list(takewhile(lambda host: host not in batch, hosts))
    return before, others[len(before) :]
