# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Releases and versions: moves are only supported from older to newer nodes (docs/proxmox-ve.md §8)."""

from __future__ import annotations

from collections.abc import Iterator

from ..common.grouped import group_by_key
from ..common.propstring import natural_sort_key
from ..common.quantity import format_short_list, join_with_and
from ..model.cluster.node_facts import NodeFacts
from ..model.guests.guest_config import Nic
from ..model.moves.move import MoveFacts
from ..model.network.interfaces import DEFAULT_MTU, effective_mtu
from ..model.software.backports import HANDS_OVER_MTU, INHERITS_MTU, SPARES_TARGETS_OF_8
from ..model.software.release import GUEST_IDENTITY, format_version, parse_version
from ..model.software.version import Machine, is_older_version, version_sort_key
from .finding import Finding, Kind, Severity
from .scope import Scope

MACHINE = Kind("machine-too-new", Severity.BLOCK)
MTU = Kind("target-too-old", Severity.BLOCK)
OLD_SOURCE = Kind("source-too-old", Severity.BLOCK)
BACKWARDS = Kind("version-backwards", Severity.WARN)
MIXED = Kind(
    "mixed-releases",
    Severity.WARN,
    "finish the upgrade; until then, change cluster-wide settings only through the newest nodes",
)
ONE_WAY = Kind(
    "no-way-back",
    Severity.WARN,
    "upgrade the older nodes; until then, migrate guests to newer nodes only if they can stay there",
)
PACKAGES = Kind("mixed-packages", Severity.INFO, "install the same updates on every node")

_SERVER = "qemu-server"
_UPDATE = f"apt-get update && apt-get install {_SERVER}"
_OF_THE_BRIDGE = 1
"""The MTU value with which a network device inherits the MTU of its bridge."""
_DECIDING = {"qemu": ("pve-qemu-kvm", "qemu-server"), "lxc": ("pve-container",)}
_COMPARED = ("pve-container", "pve-ha-manager", "pve-manager", "pve-qemu-kvm", "qemu-server")


def check_machine_version(move: MoveFacts) -> Iterator[Finding]:
    """Report a VM whose machine version is newer than QEMU on the target supports."""
    target = move.state.facts(move.target.name)
    wanted = _machine_version(move)
    if target is None or wanted is None or str(wanted) in target.machines:
        return
    newest = target.newest_machine(wanted.type)
    if newest is None:
        return
    version = (wanted.type, wanted.major, wanted.minor)
    levels = [
        item for item in map(Machine.parse, target.machines) if item and (item.type, item.major, item.minor) == version
    ]
    top = max(levels, default=newest)
    if wanted <= top:
        return
    how = "runs as" if move.live else "is set to"
    yield MACHINE.found(
        f"{move.guest.label} {how} {wanted}, but the newest version on {target.name} is {top}",
        _machine_remedy(move, top),
        severity=None if move.needs_qemu else Severity.WARN,
        node=target.name,
        machine=str(wanted),
        newest=str(newest),
    )


def _machine_remedy(move: MoveFacts, newest: Machine) -> str:
    """Return the remedy for a machine version that is too new for the target.

    A VM with a version in its configuration would not start on the target after an offline move either.
    """
    upgrade = f"upgrade {move.target.name}"
    configured = Machine.parse(move.config.machine if move.config is not None else None)
    if not move.live:
        return f"{upgrade}, or set an older machine version for {move.guest.vmid}"
    if configured is not None and configured > newest:
        return f"{upgrade}, or set the machine version {newest} for {move.guest.vmid} and restart it"
    return f"{upgrade}, or stop the VM and migrate it offline"


def _machine_version(move: MoveFacts) -> Machine | None:
    """Return the machine version of the running process, or else the configured one."""
    config = move.config
    process = move.state.process(move.guest.vmid) if move.live else None
    running = Machine.parse(process.machine) if process is not None else None
    return running or Machine.parse(config.machine if config is not None else None)


def check_target_not_older(move: MoveFacts) -> Iterator[Finding]:
    """Report a move to an older release or older packages, and versions that cannot keep the MTU."""
    if outdated := move.precondition.hindrance(move.target.name).outdated:
        yield BACKWARDS.found(
            f"{move.guest.label} has an identity (uid) that {move.target.name} with Proxmox VE {outdated} cannot keep",
            f"upgrade {move.target.name} to {format_version(GUEST_IDENTITY)} or newer first, or choose a newer node",
            severity=Severity.BLOCK,
            node=move.target.name,
            version=outdated,
            required=format_version(GUEST_IDENTITY),
        )
        return
    source, target = move.state.facts(move.guest.node), move.state.facts(move.target.name)
    if source is None or target is None:
        return
    yield from _check_mtu_handover(move, source, target)
    older_packages = {
        name: (source.packages[name], target.packages[name])
        for name in _DECIDING[move.guest.type]
        if name in source.packages
        and name in target.packages
        and is_older_version(target.packages[name], source.packages[name])
    }
    release_is_older = bool(source.release and target.release and is_older_version(target.release, source.release))
    if not release_is_older and not (older_packages and move.live):
        return
    if release_is_older:
        what = f"Proxmox VE {target.release}, {source.name} {source.release}"
    else:
        what = "; ".join(f"{name} {there}, {source.name} {here}" for name, (here, there) in older_packages.items())
    yield BACKWARDS.found(
        f"{move.guest.label} would migrate to an older version: {target.name} has {what}",
        f"upgrade {target.name} first",
        severity=None if move.live else Severity.INFO,
        node=target.name,
        packages={name: {source.name: here, target.name: there} for name, (here, there) in older_packages.items()},
        releases={source.name: source.release, target.name: target.release},
    )


def _check_mtu_handover(move: MoveFacts, source: NodeFacts, target: NodeFacts) -> Iterator[Finding]:
    """Report a node that is too old for a VM to keep its VirtIO network devices.

    A device with the option ``host_mtu`` is other hardware than one without it. Both nodes have to build the same.
    """
    if not move.live or move.config is None:
        return
    nics = [nic for nic in move.config.nics if nic.model == "virtio"]
    if HANDS_OVER_MTU.is_missing_from(source.packages):
        changing = [nic.key for nic in nics if _host_mtu_differs(move, nic, source, target)]
        if changing:
            yield _old_source_finding(move, changing, source, target)
    elif HANDS_OVER_MTU.is_in(source.packages) and HANDS_OVER_MTU.is_missing_from(target.packages):
        if _is_before_release_9(source) and _is_before_release_9(target) and SPARES_TARGETS_OF_8.is_in(source.packages):
            nics = [nic for nic in nics if nic.mtu == _OF_THE_BRIDGE]
        if nics:
            yield _old_target_finding(move, [nic.key for nic in nics], source, target)


def _old_target_finding(move: MoveFacts, devices: list[str], source: NodeFacts, target: NodeFacts) -> Finding:
    """Return the finding for a target that is too old to keep the MTU of VirtIO devices."""
    there = target.packages[_SERVER]
    return MTU.found(
        f"{move.guest.label} has VirtIO devices ({', '.join(devices)}), and {_SERVER} {there} on {target.name} is"
        " too old to keep their MTU",
        f"upgrade {target.name} to {_SERVER} {HANDS_OVER_MTU.needed_by(there)} or newer ({_UPDATE}), or stop the VM"
        " and migrate it offline",
        node=target.name,
        versions={source.name: source.packages[_SERVER], target.name: there},
    )


def _old_source_finding(move: MoveFacts, devices: list[str], source: NodeFacts, target: NodeFacts) -> Finding:
    """Return the finding for a source that is too old to hand over the MTU of VirtIO devices.

    The move fails only at the switch, when the VM is paused. So this blocks although some machine types pass.
    """
    here = source.packages[_SERVER]
    return OLD_SOURCE.found(
        f"{_SERVER} {here} on {source.name} is too old to hand over the MTU of {join_with_and(devices)} of"
        f" {move.guest.label}, so {target.name} would build other hardware, and the VM may stop at the switch",
        f"upgrade {source.name} to {_SERVER} {HANDS_OVER_MTU.needed_by(here)} or newer ({_UPDATE}), which restarts"
        f" no guest, or try it with accept={OLD_SOURCE.id}",
        node=source.name,
        devices=devices,
        version=here,
    )


def _is_before_release_9(node: NodeFacts) -> bool:
    """Return whether a node is known to run a release before Proxmox VE 9.

    The plan of an upgrade knows the release that a node will have, but not always its packages.
    """
    version = parse_version(node.packages.get(_SERVER) or node.release)
    return bool(version) and version < (9,)


def _host_mtu_differs(move: MoveFacts, nic: Nic, source: NodeFacts, target: NodeFacts) -> bool:
    """Return whether a device is known to have ``host_mtu`` on one node only."""
    return {_has_host_mtu(move, nic, source), _has_host_mtu(move, nic, target)} == {True, False}


def _has_host_mtu(move: MoveFacts, nic: Nic, node: NodeFacts) -> bool | None:
    """Return whether a node gives a network device ``host_mtu`` by default; None if unknown."""
    if nic.bridge is None or not (node.release or _SERVER in node.packages):
        return None
    if _is_before_release_9(node) or INHERITS_MTU.is_missing_from(node.packages):
        return bool(nic.mtu)
    if nic.mtu not in (None, _OF_THE_BRIDGE):
        return nic.mtu != DEFAULT_MTU
    bridge = move.state.interface(node.name, nic.bridge)
    if bridge is None:
        return None
    return effective_mtu(bridge, node.interfaces or ()) != DEFAULT_MTU


def check_mixed_releases(scope: Scope) -> Iterator[Finding]:
    """Report online nodes that run different releases or package versions.

    All nodes are checked: those that are not part of the work may still write shared files.
    """
    online = [facts for facts in scope.state.node_facts if facts.online]
    releases = group_by_key((facts.release, facts.name) for facts in online if facts.release is not None)
    if len(releases) > 1:
        listed = "; ".join(
            f"{release} on {format_short_list(sorted(releases[release]), 4)}"
            for release in sorted(releases, key=version_sort_key)
        )
        yield MIXED.found(f"nodes run different releases: {listed}", releases=releases)
    versions = {facts.name: version for facts in online if (version := parse_version(facts.version))}
    outdated = sorted((name for name, version in versions.items() if version < GUEST_IDENTITY), key=natural_sort_key)
    if 0 < len(outdated) < len(versions):
        newer = format_short_list(sorted(versions.keys() - outdated), 4)
        yield ONE_WAY.found(
            f"guests that have been on {newer} cannot return to {format_short_list(outdated, 4)}", nodes=outdated
        )
    for release in sorted(releases, key=version_sort_key):
        yield from _check_mixed_packages([facts for facts in online if facts.release == release], release)


def _check_mixed_packages(alike: list[NodeFacts], release: str) -> Iterator[Finding]:
    """Report packages whose versions differ between nodes of the same release."""
    differ: dict[str, dict[str, list[str]]] = {}
    for name in _COMPARED:
        versions = group_by_key((facts.packages[name], facts.name) for facts in alike if name in facts.packages)
        if len(versions) > 1:
            differ[name] = versions
    if differ:
        listed = ", ".join(
            f"{name} {' / '.join(sorted(versions, key=version_sort_key))}" for name, versions in differ.items()
        )
        yield PACKAGES.found(f"nodes on {release} have different package versions: {listed}", packages=differ)
