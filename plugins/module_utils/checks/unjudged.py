# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Unread data: the checks that need it were skipped."""

from __future__ import annotations

from collections.abc import Iterator

from ..common.grouped import group_by_key
from ..common.quantity import join_with_and
from ..model.cluster.unknown import Unknown
from .finding import Finding, Kind, Severity
from .scope import Scope

NOT_JUDGED = Kind("not-judged", Severity.WARN)


def report_unread_parts(scope: Scope) -> Iterator[Finding]:
    """Report the parts of the snapshot that could not be read, grouped by guest, node and reason."""
    relevant = (item for item in scope.state.unknown if _is_relevant(scope, item))
    groups = group_by_key(((item.vmid, item.node, item.why), item) for item in relevant)
    for (vmid, node, why), items in groups.items():
        parts = [item.part for item in items]
        named = join_with_and(parts)
        if vmid:
            where = f" of guest {vmid}"
        elif node:
            where = f" of {node}"
        else:
            where = ""
        yield NOT_JUDGED.found(
            f"{named}{where} could not be read: {why.rstrip('.')}",
            f"{items[0].remedy}, and run the check again",
            guest=vmid,
            node=node,
            parts=parts,
            privileges=sorted({name for item in items for name in item.privileges}),
        )


def unread_refusal(kind: Kind, doubt: str, unread: Unknown, vmid: int) -> Finding:
    """Return the refusal of a change that may cause a loss of this kind, because a read has failed.

    :param doubt: what is unknown, as the words after "whether".
    """
    message = f"it is unknown whether {doubt}, because {unread.part} could not be read: {unread.why.rstrip('.')}"
    return kind.found(message, f"{unread.remedy}, and run this again", guest=vmid).unless_accepted()


def _is_relevant(scope: Scope, item: Unknown) -> bool:
    """Return whether an unread part matters to the guests and nodes in scope."""
    if item.vmid is not None and scope.only_guests is not None and item.vmid not in scope.only_guests:
        return False
    if item.node is not None and scope.only_nodes is not None and item.node not in scope.only_nodes:
        return False
    if item.part.startswith("mappings") and not _may_use_mappings(scope):
        return False
    return not _is_harmless(item)


def _is_harmless(item: Unknown) -> bool:
    """Return whether the unread part is only the list of volumes, for lack of ``Datastore.Allocate``.

    Only a user who may delete all volumes may list them all, and no token for moves or audits should be able to.

    A disk that is missing, or a cloud-init drive that is in the way, ends a move before it does harm. Hook scripts and
    snippets have findings of their own, which say what is unknown.
    """
    return item.part == "storages.volumes" and item.privileges == ("Datastore.Allocate",)


def _may_use_mappings(scope: Scope) -> bool:
    """Return whether a guest in scope uses a resource mapping, or may use one."""
    if scope.only_guests is None:
        return True
    configs = map(scope.state.config, scope.only_guests)
    return any(config is None or any(device.mapping for device in config.devices) for config in configs)
