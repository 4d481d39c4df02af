# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the keywords of the user's play, and of everything that has included a task, mean for a role."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from ansible.module_utils.parsing.convert_bool import boolean
from jinja2 import Environment, TemplateSyntaxError, nodes

from ..module_utils.common.ignoring import ignoring
from .action import Action

_IN_LOCKSTEP = ("linear", "debug", "mitogen_linear")
_PLAY_HOSTS = ("ansible_play_batch", "ansible_play_hosts", "ansible_play_hosts_all", "play_hosts")


def is_in_lockstep(action: Action) -> bool:
    """Return whether no host begins a task before all have ended the one before."""
    return action._task.get_play().strategy.rpartition(".")[2] in _IN_LOCKSTEP


def is_run_once(action: Action) -> bool:
    """Return whether the task has ``run_once``, or anything that has included it."""
    return any(boolean(action._templar.template(part.run_once), strict=False) for part in _with_parents(action))


def skips_cleanup(action: Action) -> bool:
    """Return whether Ansible would end the play at a failed task, without running ``always`` or ``rescue``.

    ``any_errors_fatal`` and ``run_once`` fail the other hosts at once, and ``max_fail_percentage`` then counts them.
    """
    allowed = action._task.get_play().max_fail_percentage
    # Only the task's own keywords count: it does not inherit those of an include_role.
    if allowed is None or not (action._task.any_errors_fatal or action._task.run_once):
        return False
    batch = len(action._task.get_variable_manager()._inventory.get_hosts())
    return 100 * (batch - 1) > batch * float(str(action._templar.template(allowed)).removesuffix("%"))


def has_host_condition(action: Action) -> bool:
    """Return whether the task has a condition ``inventory_hostname == …``, or anything that has included it."""
    parts = list(_with_parents(action))
    in_loop = any(getattr(part, "loop", None) for part in parts)
    return any(names_one_host(str(condition), in_loop=in_loop) for part in parts for condition in part.when)


def names_one_host(condition: str, *, in_loop: bool = False) -> bool:
    """Return whether a condition is only true if ``inventory_hostname`` equals something.

    :param in_loop: whether a loop is around it. Any variable may then come from the item, and give each host a turn.
    """
    with ignoring(TemplateSyntaxError):
        template = Environment().parse(condition if condition.startswith("{{") else f"{{{{ {condition} }}}}")
        for output in template.find_all(nodes.Output):
            return any(not in_loop or _is_fixed_host(other) for other in _compared_with_hostname(output.nodes[0]))
    return False


def _compared_with_hostname(expression: nodes.Node) -> Iterator[nodes.Node]:
    match expression:
        case nodes.And(left=left, right=right):
            yield from _compared_with_hostname(left)
            yield from _compared_with_hostname(right)
        case nodes.Compare(expr=nodes.Name(name="inventory_hostname"), ops=[nodes.Operand(op="eq", expr=other)]):
            yield other
        case nodes.Compare(expr=other, ops=[nodes.Operand(op="eq", expr=nodes.Name(name="inventory_hostname"))]):
            yield other


def _is_fixed_host(expression: nodes.Node) -> bool:
    """Return whether an expression is a literal name, or the first host of a group or of the play."""
    match expression:
        case nodes.Getitem(node=hosts, arg=nodes.Const(value=0)):
            return _is_host_list(hosts)
        case nodes.Filter(name="first" | "ansible.builtin.first"):
            return _is_host_list(expression.node)
    return isinstance(expression, nodes.Const)


def _is_host_list(expression: nodes.Node | None) -> bool:
    """Return whether an expression is a whole group, or the hosts of the play. A filter with arguments may select."""
    match expression:
        case nodes.Getattr(node=nodes.Name(name="groups")) | nodes.Getitem(node=nodes.Name(name="groups")):
            return True
        case nodes.Filter(node=hosts, args=[], kwargs=[]):
            return _is_host_list(hosts)
    return isinstance(expression, nodes.Name) and expression.name in _PLAY_HOSTS


def _with_parents(action: Action) -> Iterator[Any]:
    part: Any = action._task
    while part is not None:
        yield part
        part = part._parent
