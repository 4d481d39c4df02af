# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""No step that cannot be undone is missing from their table, or from the page on security."""

import pytest

from tools.area import CHECKOUT
from tools.irreversible import PAGE, STEPS, listed, page
from tools.step_search import steps


def test_the_table_has_the_steps_of_the_code_and_no_others():
    found = steps(CHECKOUT)
    assert sorted(found - set(listed())) == [], "give these a proof, and a row in tools/irreversible.py"
    assert sorted(set(listed()) - found) == [], "these are in tools/irreversible.py, but no longer in the code"


def test_the_page_is_the_one_of_the_table():
    assert PAGE.read_text(encoding="utf-8") == page(), "run: python -m tools.irreversible"


def test_the_modules_of_the_table_exist():
    named = {name for step in STEPS.values() for name in step.by.split()}
    assert named <= {file.stem for file in (CHECKOUT / "plugins" / "modules").glob("*.py")}


@pytest.mark.parametrize(
    ("code", "sign"),
    [
        ("run.session.delete(path)", "DELETE"),
        ("side.write(side.session.delete, path)", "DELETE"),
        ("session.put(path, {'delete': 'unused0'})", "delete="),
        ("params['force'] = 1", "delete="),
        ("session.post(f'{path}/status/stop')", "stop"),
        ("session.post(f'{path}/snapshot/{name}/rollback')", "rollback"),
        ("session.post(path, {'command': 'shutdown'})", "restart"),
        ("host.run('zfs', 'destroy', name)", "destroy"),
        ("host.run(['zfs', 'recv', '-uF', name])", "rollback"),
        ("shell(f'{tool} unlock {vmid}')", "unlock"),
        ("shell.run(node, ('kill', pid))", "kill"),
        ("shell('pvecm expected 1')", "votes"),
        ("shell('apt-get -y install x')", "install"),
        ("shell(f'cd /etc/pve && rm {name}')", "rm"),
    ],
)
def test_a_new_step_in_python_is_found(code, sign, tmp_path):
    (tmp_path / "plugins").mkdir()
    (tmp_path / "plugins" / "new.py").write_text(f'def tidy():\n    """Not pvecm delnode."""\n    {code}\n')
    assert steps(tmp_path) == {f"new.py:tidy {sign}"}


@pytest.mark.parametrize(
    ("task", "sign"),
    [
        ("- ansible.builtin.command: qm stop {{ vmid }}", "stop"),
        ("- ansible.builtin.command:\n    argv: [zfs, destroy, tank]", "destroy"),
        ("- ansible.builtin.reboot:", "restart"),
        ("- ansible.builtin.file:\n    state: absent", "rm"),
    ],
)
def test_a_new_step_in_a_role_is_found(task, sign, tmp_path):
    file = tmp_path / "roles" / "new" / "tasks" / "main.yml"
    file.parent.mkdir(parents=True)
    file.write_text(task)
    assert steps(tmp_path) == {f"roles/new/tasks/main.yml {sign}"}
