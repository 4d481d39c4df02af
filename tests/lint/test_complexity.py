# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""No function of the collection has a complexity above 25, by ``radon cc``. Those on a list may only get simpler."""

from functools import cache
from pathlib import Path

import yaml
from radon.complexity import add_inner_blocks, cc_visit
from radon.visitors import Function

from tools.area import CHECKOUT

MOST = 25
DENSE = yaml.safe_load(Path(__file__).with_name("dense_functions.yml").read_text(encoding="utf-8"))


def too_complex(source):
    """Return the complexity of each function above the limit, by its name."""
    functions = (block for block in add_inner_blocks(cc_visit(source)) if isinstance(block, Function))
    return {function.fullname: function.complexity for function in functions if function.complexity > MOST}


@cache
def found():
    plugins = CHECKOUT / "plugins"
    return {
        f"{file.relative_to(plugins)}:{name}": complexity
        for file in sorted(plugins.rglob("*.py"))
        for name, complexity in too_complex(file.read_text(encoding="utf-8")).items()
    }


def test_no_function_is_too_complex():
    grown = {name: complexity for name, complexity in found().items() if complexity > DENSE.get(name, MOST)}
    assert not grown, "Split these functions into their steps. Do not add them to dense_functions.yml."


def test_the_list_shrinks_with_its_functions():
    outdated = {name: found().get(name) for name, complexity in DENSE.items() if found().get(name, 0) < complexity}
    assert not outdated, "Lower these in dense_functions.yml, and delete those that have None."


def test_the_limit_is_found_in_functions_methods_and_closures():
    def function(branches, indent=""):
        return f"{indent}def dense(x):\n{indent}    return {' or '.join(['x'] * branches)}\n"

    assert too_complex(function(MOST)) == {}
    assert too_complex(function(MOST + 1)) == {"dense": 26}
    assert too_complex("class One:\n" + function(MOST + 1, "    ")) == {"One.dense": 26}
    assert too_complex("def outer():\n" + function(MOST + 1, "    ")) == {"outer.dense": 26}
