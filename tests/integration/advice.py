# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Take a command out of a message, and type it on a node as an operator would."""

import re

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution import status
from pve_lab.control import execute
from tests.helpers.by_token import audit, session_of
from tests.integration.advice_census import is_form_of, table

_END = r"(?=\)|`|, |\.(?:\s|$)| on \w| first| there|\n|$)"
_typed = []


@pytest.fixture(autouse=True)
def typed_what_the_census_says(request):
    """A test has to type each command that ``advice.yml`` names it for. A name may include parameters."""
    _typed.clear()
    failures = request.session.testsfailed
    yield
    name = f"{request.node.path.parent.name}/{request.node.path.stem}::{request.node.name}"
    for file, forms in table().items():
        for form, tests in forms.items():
            if {name, name.partition("[")[0]} & set(tests.split()) and request.session.testsfailed == failures:
                assert any(is_form_of(form, line) for line in _typed), f"{form} of {file} is not among {_typed}"


def printed(text, beginning):
    """Return the line of commands in a message that begins like this."""
    match = re.search(rf"(?:{beginning}).*?{_END}", text)
    assert match, f"{beginning} is not in: {text}"
    return match[0]


def paste(lab, node, line):
    """Run a line on a node, and let the cluster notice. No command of it may fail. Return the output."""
    output = ""
    for command in re.split(r"; | && ", line):
        _typed.append(command)
        if command.startswith("sleep "):
            lab.advance(float(command.split()[1]))
            continue
        done = execute(lab.cluster, lab.cluster.nodes[node], ["sh", "-c", command])
        assert done["exit"] == 0, f"{command}: {done['output']}"
        output += done["output"]
    lab.advance(60)
    return output


def variables_of(text, playbook):
    """Return the variables of a printed call of one of our playbooks, for the module that it hands them to."""
    line = printed(text, rf"ansible-playbook pve\.mobility\.{playbook}\b")
    _typed.append(line)
    return dict(re.findall(r" -e (\w+)=(\S+)", line))


def in_status(lab, finding, shells=True):
    """Return the remedies that ``status`` prints for a kind of finding, as one text."""
    session = session_of(lab, ["audit"], shells)
    rows = status.run(session, session.host_of if shells else None)["left_behind"]
    return "\n".join(row["remedy"] for row in rows if row["id"] == finding)


def in_audit(lab, finding):
    return "\n".join(item.remedy for item in audit(lab) if item.id == finding)


def works(lab, vmid):
    process = lab.cluster.nodes[lab.cluster.guest(vmid).node].running.get(vmid)
    return process is not None and process.qmpstatus == "running"
