# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the keywords of the user's play, and of everything that has included a task, mean for a role."""

from __future__ import annotations

from collections.abc import Container, Iterator
from typing import Any

from ansible.module_utils.parsing.convert_bool import boolean
from jinja2 import Environment, TemplateSyntaxError, nodes

from ..module_utils.common.ignoring import ignoring
from .action import Action

_IN_LOCKSTEP = ("linear", "debug", "mitogen_linear")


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
    loops = [part for part in parts if getattr(part, "loop", None)]
    items = {part.loop_control.loop_var if part.loop_control else "item" for part in loops}
    return any(names_one_host(str(condition), items) for part in parts for condition in part.when)


def names_one_host(condition: str, items: Container[str] = ()) -> bool:
    """Return whether a condition is only true if ``inventory_hostname`` equals something.

    :param items: the variables of the loops around it. A comparison with one of them gives each host its own turn.
    """
    with ignoring(TemplateSyntaxError):
        template = Environment().parse(condition if condition.startswith("{{") else f"{{{{ {condition} }}}}")
        return any(_compares_hostname(output.nodes[0], items) for output in template.find_all(nodes.Output))
    return False


def _compares_hostname(expression: nodes.Node, items: Container[str]) -> bool:
    match expression:
        case nodes.And(left=left, right=right):
            return _compares_hostname(left, items) or _compares_hostname(right, items)
        case nodes.Compare(expr=left, ops=[nodes.Operand(op="eq", expr=right)]):
            names = [_variable_of(left), _variable_of(right)]
            return "inventory_hostname" in names and not any(name in items for name in names)
    return False


def _variable_of(expression: nodes.Node) -> str:
    """Return ``item`` for ``item`` and ``item.name``; empty for any other kind of expression."""
    while isinstance(expression, nodes.Getattr):
        expression = expression.node
    return expression.name if isinstance(expression, nodes.Name) else ""


def _with_parents(action: Action) -> Iterator[Any]:
    part: Any = action._task
    while part is not None:
        yield part
        part = part._parent
