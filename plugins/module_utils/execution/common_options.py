# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads the options that several modules have in common."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Iterable, Mapping
from functools import cache
from typing import Any, TypeVar

from ..checks.condition import LIVE_MOVES_KILL
from ..common.errors import Invalid
from ..common.spelling import suggest_name
from ..model.cluster.unknown import Unknown
from ..model.moves.bandwidth import working_limit
from ..model.zfs.zfs_facts import parse_zfs_facts
from ..planning.placement.capacity import OVERCOMMITS
from ..planning.placement.options import Options, storage_map, thresholds
from ..planning.placement.versions import OLDER_RELEASE

Request = TypeVar("Request")


def build_request(of: Callable[..., Request], params: Mapping[str, Any], /, **checked: Any) -> Request:
    """Build a request whose fields take the values of the given options of the same name.

    :param checked: values for fields that do not take the option of their name as it is.
    """
    params = {"has_default_timeout": params.get("timeout") is None, **params}
    given = {name: params[name] for name in _fields_of(of) if params.get(name) is not None}
    return of(**{**given, **checked})


@cache
def _fields_of(request: Callable[..., Any]) -> tuple[str, ...]:
    return tuple(inspect.signature(request).parameters)


def unique_names(value: Iterable[Any] | None) -> tuple[str, ...]:
    """Return the entries of a list, each once, without blanks around them."""
    names = (str(item).strip() for item in value or ())
    return tuple(dict.fromkeys(name for name in names if name))


def parse_accept(options: Mapping[str, Any], known: Iterable[str]) -> frozenset[str]:
    """Validate the option ``accept``, and return the IDs of the accepted findings.

    :param known: the IDs of all findings that the module can report.
    :raises Invalid: ``accept`` has an ID that no finding has.
    """
    found = frozenset(str(name).strip() for name in options.get("accept") or ())
    ids = {*known, LIVE_MOVES_KILL, OLDER_RELEASE, *OVERCOMMITS}
    unknown = found - ids
    if unknown:
        name = min(unknown)
        raise Invalid(
            f"accept: unknown finding {name}. Use an ID from the result or from the list of findings in the"
            f" documentation.{suggest_name(name, ids)}"
        )
    return found


def parse_check_options(options: Mapping[str, Any], known: Iterable[str]) -> Options:
    """Return the options of the checks, from the fragment ``judging`` and ``node_facts``."""
    unread = {item.node for item in unread_zfs(options)}
    zfs = {str(node): row for node, row in (options.get("node_facts") or {}).items() if str(node) not in unread}
    for node, row in zfs.items():
        if not isinstance(row, Mapping) or "pools" not in row:
            raise Invalid(f"node_facts of {node} is not a result of zfs_info: it has no pools.")
    check_minimum(options, link_mbit=1)
    link = {"link_mbit": options["link_mbit"]} if options.get("link_mbit") else {}
    return Options(
        accept=parse_accept(options, known),
        thresholds=thresholds({**(options.get("thresholds") or {}), **link}),
        zfs={node: parse_zfs_facts(row) for node, row in zfs.items()},
        with_local_disks=options.get("with_local_disks") is not False,
        storage_map=storage_map(options.get("target_storage")),
        isolated=bool(options.get("isolated")),
        bwlimit=working_limit(options.get("bwlimit")) or 0.0,
        may_limit=options.get("bwlimit") is None,
    )


def unread_zfs(options: Mapping[str, Any]) -> tuple[Unknown, ...]:
    """Return an unknown for each node whose entry in ``node_facts`` is the message of a failed task."""
    rows = (options.get("node_facts") or {}).items()
    return tuple(
        Unknown("zfs", str(row["msg"]), node=str(node))
        for node, row in rows
        if isinstance(row, Mapping) and "msg" in row and "pools" not in row
    )


def check_minimum(options: Mapping[str, Any], **least: int) -> None:
    """Check that each named option, if it is set, has at least the given value.

    :raises Invalid: an option is below its minimum.
    """
    for name, minimum in least.items():
        if options.get(name) is not None and options[name] < minimum:
            raise Invalid(f"{name} must be at least {minimum}.")
