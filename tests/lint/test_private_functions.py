# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""No test calls or replaces a private function of ``execution/``, so that each may be renamed, split or removed."""

import re

from tools.area import CHECKOUT

EXECUTION = CHECKOUT / "plugins" / "module_utils" / "execution"


def private_functions(text):
    return set(re.findall(r"\bdef (_[a-z]\w*)", text))


def used_in(text):
    """Return the private functions that a text names, of the files of ``execution/`` that it names."""
    found = set()
    for package, names in re.findall(r"execution((?:\.\w+)*)(?: import (\([^)]*\)|.*))?", text):
        parts = package.split(".")[1:]
        paths = [parts[:length] for length in (1, 2)] + [[*parts, name] for name in re.findall(r"\w+", names)]
        for file in (EXECUTION / f"{'/'.join(path)}.py" for path in paths):
            found |= private_functions(file.read_text(encoding="utf-8")) if file.is_file() else set()
    return found & set(re.findall(r"(?<!self\.)\b_[a-z]\w*(?=[(\",\n])", text)) - private_functions(text)


def test_no_test_uses_one():
    files = (path for path in (CHECKOUT / "tests").rglob("*.py") if path.parent.name != "lint")
    used = {str(path.relative_to(CHECKOUT)): used_in(path.read_text(encoding="utf-8")) for path in files}
    assert {file: names for file, names in used.items() if names} == {}


def test_a_replaced_function_is_noticed():
    name = min(private_functions((EXECUTION / "drain" / "restore.py").read_text(encoding="utf-8")))
    assert used_in(f'from x.execution.drain import restore\nmock.patch.object(restore, "{name}")\n') == {name}
