# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs the work of a module: opens the session, and turns errors into results.

PRIVATE to the collection: it may change in any release.
"""

from __future__ import annotations

import logging
import os
from collections.abc import Callable, Mapping, Set
from dataclasses import dataclass, replace
from functools import partial, wraps
from typing import Any, NoReturn

from ansible.module_utils.basic import AnsibleModule, _load_params
from ansible.module_utils.common.arg_spec import ArgumentSpecValidator

from .api.connection import Connection, from_options
from .api.errors import Blocked, Invalid, MobilityError, NotFound
from .api.rehearsal import is_rehearsal, with_simulated_connection
from .api.session import Session
from .api.trace import is_tracing
from .api.writes import Writes
from .argument_spec import (
    Spec,
    describe_bad_value,
    hiding_misplaced_secrets,
    normalize_options,
    with_checked_layouts,
    with_policy,
)
from .checks.consent import describe_allowed_losses
from .common.ignoring import ignoring
from .execution.grant_command import with_grant_command, with_grant_remedies
from .execution.guest.identity import with_recognized_guests
from .execution.node.own_shells import is_root_on_node, own_hosts
from .execution.rights import explain_not_found
from .execution.visibility import require_pools_visible
from .failure import BUGS, bug_result, failure_result, with_changes
from .inputs.guests import typed_guest_names
from .inputs.layouts import layout_entries
from .inputs.nodes import respell_nodes, typed_nodes
from .inputs.storages import filters_by_storage, respell_storages, typed_storages
from .module_trace import run_traced, short_name
from .work.report import Report
from .work.trace_file import needs_trace

log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True)
class Call:
    """One call of a module.

    :ivar params: the module's options, validated and normalized.
    :ivar check: whether this is check mode, in which nothing may be written.
    """

    params: Mapping[str, Any]
    check: bool
    session: Session
    report: Report


Work = Callable[[Call], dict[str, Any]]


def read_only_module(work: Work) -> Work:
    """Mark the work of a module that only reads or follows.

    If it fails, it is silent about changes: other tasks make those.
    """

    @wraps(work)
    def observing(call: Call) -> dict[str, Any]:
        call.session.written.mention_none = False
        return work(call)

    return observing


def run_module_work(
    spec: Spec,
    work: Work,
    params: dict[str, Any],
    *,
    check: bool,
    report: Report,
    module: str = "",
    connect: Callable[[Mapping[str, Any]], Connection] = from_options,
) -> dict[str, Any]:
    """Open a session, do a module's work, and return its result.

    An error becomes one sentence and its facts.

    :param module: the name of the module, for the trace and for advice that depends on it.
    :param connect: a function that returns the connection for the options.
    """
    try:
        params = with_simulated_connection(
            normalize_options(with_checked_layouts(spec, with_policy(spec, params)), spec)
        )
        session = Session(connect(params))
    except MobilityError as error:
        return failure_result(error, Writes(mention_none=False))
    log.info("%s%s with %s", module, " in check mode" if check else "", _describe_options(params))
    session.clock.announce = report.say
    session.typed_names = typed_guest_names(params)
    report.watch_stopped_guests(session.written.off)
    result = _result_of_work(spec, work, Call(params=params, check=check, session=session, report=report))
    if is_tracing() and needs_trace(result) and result.get("failure", {}).get("kind") != "node_unreachable":
        with ignoring(MobilityError):
            # Asked only so that the trace shows the version.
            session.get("/version")
    result = with_grant_remedies(result, session, module)
    return with_grant_command(result, session, module) if result.get("failed") else result


def _result_of_work(spec: Spec, work: Work, call: Call) -> dict[str, Any]:
    """Do the work of one call, and turn an error or a bug into a failed result."""
    session, params = call.session, dict(call.params)
    try:
        try:
            # A module that accepts no findings moves no guest, so it may do without a placement rule.
            require_pools_visible(session, params if "accept" in spec else params | {"placement": None})
            result = _run_with_cluster_spelling(work, replace(call, params=with_recognized_guests(session, params)))
        except NotFound as error:
            raise explain_not_found(session, error) from None
    except MobilityError as error:
        return failure_result(error, session.written)
    except BUGS as bug:
        return bug_result(bug, session.written)
    if result.get("changed"):
        session.written.warnings += describe_allowed_losses(result.get("findings") or (), params.get("accept") or ())
    if session.written.warnings:
        result["warnings"] = list(dict.fromkeys([*result.get("warnings", ()), *session.written.warnings]))
    # A module that works on several guests returns its failure, and counts work that continues as a change.
    return with_changes(result, session.written, refusal=True) if result.get("failed") else result


def _describe_options(params: Mapping[str, Any]) -> str:
    """Return the plain options that are set, for the trace. Commands and free text of the user may hold secrets."""
    words = []
    for name, value in params.items():
        items = value if isinstance(value, list) else [value]
        is_plain = 0 < len(items) <= 20 and all(isinstance(item, str | int | float) and item != "" for item in items)
        if is_plain and not any(part in name for part in ("password", "secret", "proof", "comment", "why")):
            words.append(f"{name}={','.join(map(str, items))}")
    return " ".join(words)


def _run_with_cluster_spelling(work: Work, call: Call) -> dict[str, Any]:
    """Do the work with the cluster's spelling of nodes and storages.

    Names in lower case cost a request only after a refusal, unless a wrong one would go unnoticed.
    """
    storages = typed_storages(call.params)

    def respelled(now: Call, of_nodes: bool, of_storages: bool) -> Call:
        """Return the call with the names of nodes, storages or both spelled as in the cluster."""
        params = now.params
        if of_nodes:
            params = respell_nodes(params, [row["node"] for row in now.session.get("/nodes")])
        if of_storages:
            params = respell_storages(params, [row["storage"] for row in now.session.get("/storage")])
        return replace(now, params=params)

    def corrected(now: Call) -> Call | None:
        """Return a refused call with the cluster's spelling; None if it has that, or the cluster was not asked."""
        again = now
        if now.session.has_answered:
            with ignoring(MobilityError):
                again = respelled(now, bool(typed_nodes(now.params)), bool(storages))
        return None if again.params == now.params else again

    nodes_may_differ = any(name != name.lower() or " " in name for name in typed_nodes(call.params))
    has_upper_case = any(name != name.lower() for name in storages)
    storages_may_differ = has_upper_case or bool(storages and filters_by_storage(call.params))
    # One entry's refusal does not stop the others, so there is no second attempt.
    has_entries = bool(layout_entries(call.params))
    call = respelled(call, nodes_may_differ or has_entries, storages_may_differ or has_entries)
    while True:
        try:
            result = work(call)
        except (Blocked, Invalid, NotFound) as error:
            if call.session.written.made or error.failure().get("changed"):
                raise
            again = corrected(call)
            if again is None:
                raise
        else:
            # A module that works on several guests returns its failure.
            if result.get("changed") or not result.get("failed"):
                return result
            again = corrected(call)
            if again is None:
                return result
        call = again


def invalid_options_result(sentence: str) -> dict[str, Any]:
    """Return the result for options that are wrong."""
    return {"failed": True, "msg": sentence, "failure": {"kind": "invalid"}, "findings": []}


def mask_secrets(value: Any, secrets: Set[str]) -> Any:
    """Mask secrets in returned values. From ansible-core 2.22 on, Ansible only masks what it displays."""
    # A secret is used without the line break that a file has at its end.
    longest_first = sorted(filter(None, map(str.strip, secrets)), key=len, reverse=True)

    def mask(item: Any) -> Any:
        if item is None or isinstance(item, int):
            return item
        if isinstance(item, str):
            if item in secrets:
                return "VALUE_SPECIFIED_IN_NO_LOG_PARAMETER"
            for secret in longest_first:
                item = item.replace(secret, "********")
            return item
        if isinstance(item, list | tuple):
            return [mask(part) for part in item]
        return {key: mask(part) for key, part in item.items()} if isinstance(item, Mapping) else item

    return mask(value)


class _Module(AnsibleModule):
    """An Ansible module that reports wrong options like any other failure, and returns no secrets."""

    def fail_json(self, msg: str, **facts: Any) -> NoReturn:
        super().fail_json(**self.masked_result({**invalid_options_result(msg), **facts}))

    def masked_result(self, result: dict[str, Any]) -> dict[str, Any]:
        """Return the result with the module's options added, and all secrets masked.

        Ansible would otherwise add the options as they are.
        """
        return dict(mask_secrets({**result, "invocation": {"module_args": self.params}}, self.no_log_values))


def _untyped_option(row: Mapping[str, Any]) -> dict[str, Any]:
    """Return an option that takes any value. If a part of it is secret, all of it is."""
    untyped = {key: row[key] for key in {"aliases", "no_log"} & row.keys()} | {"type": "raw"}
    has_secret = any(inner.get("no_log") for inner in row.get("options", {}).values())
    return untyped | {"no_log": True} if has_secret else untyped


def main(spec: Spec, work: Work) -> NoReturn:
    """Run the work as an ordinary Ansible module, and exit with its result.

    This is the way for every connection but the local one.
    """
    # ansible-test replaces the function by one that returns nothing.
    arguments = _load_params() or {}
    spec = hiding_misplaced_secrets(spec, arguments)
    if "ANSIBLE_ASYNC_DIR" in os.environ:
        # The result of a background task is a file that everybody on the machine can read. From ansible-core 2.22 on,
        # it has all secrets that were not known before Ansible read the options.
        ArgumentSpecValidator(spec).validate(arguments)
    if wrong := describe_bad_value(spec, arguments):
        # The types are left out, because Ansible's own check of this value would end in a traceback.
        _Module(argument_spec={name: _untyped_option(row) for name, row in spec.items()}).fail_json(wrong)
    module = _Module(argument_spec=spec, supports_check_mode=True)
    run = partial(
        run_module_work,
        spec,
        _with_node_shells(module, work),
        module.params,
        check=module.check_mode,
        report=Report(),
        module=short_name(module),
    )
    result = module.masked_result(run_traced(module, run))
    # The key belongs to Ansible: it shows what is in it, and keeps it in the registered result.
    for text in result.pop("warnings", ()):
        module.warn(text)
    if result.get("failed"):
        module.fail_json(**result)
    module.exit_json(**result)


def _with_node_shells(module: AnsibleModule, work: Work) -> Work:
    """Wrap the work so that its session can use the shells of the nodes, if this runs on a node.

    Safeguards that ask ZFS need them.
    """
    if is_rehearsal() or not is_root_on_node():
        return work
    host_of = own_hosts(lambda words: module.run_command(list(words), expand_user_and_vars=False, errors="replace"))

    def with_shells(call: Call) -> dict[str, Any]:
        call.session.host_of = host_of
        return work(call)

    return with_shells
