# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each layer imports only what the architecture allows it: a table, and one test a row."""

from __future__ import annotations

import ast
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache
from graphlib import CycleError, TopologicalSorter
from pathlib import Path

import pytest

from tests.lint.syntax import nodes_of

CHECKOUT = Path(__file__).resolve().parents[2]
COLLECTION = "ansible_collections.pve.mobility"
UTILS = f"{COLLECTION}.plugins.module_utils"
COMMON = f"{UTILS}.common"
PLUGIN_UTILS = f"{COLLECTION}.plugins.plugin_utils"


@dataclass(frozen=True, slots=True)
class Layer:
    """A folder, and the packages that it may import beside the standard library and itself."""

    folder: str
    allowed: tuple[str, ...]
    forbidden: tuple[str, ...] = ()

    @property
    def package(self) -> str:
        path = self.folder.removeprefix("lab/").replace("/", ".")
        return f"{COLLECTION}.{path}" if self.folder.startswith("plugins/") else path


LAYERS = (
    Layer("plugins/module_utils/model", allowed=(COMMON,)),
    Layer(
        "plugins/module_utils/checks",
        allowed=(
            COMMON,
            f"{UTILS}.model",
        ),
    ),
    Layer("plugins/module_utils/planning", allowed=(COMMON, f"{UTILS}.model", f"{UTILS}.checks")),
    # The session decides nothing; it may put answers into the types of the model.
    Layer("plugins/module_utils/api", allowed=(COMMON, f"{UTILS}.model", "proxmoxer", "requests", "urllib3")),
    Layer("plugins/module_utils/inputs", allowed=(COMMON, f"{UTILS}.model", "openpyxl", "charset_normalizer")),
    # Readers of the formats that earlier releases have stored.
    Layer(
        "plugins/module_utils/compat",
        allowed=tuple(f"{UTILS}.{name}" for name in ("api", "common", "model", "planning", "inputs")),
    ),
    # The engine knows no guests and no disks.
    Layer(
        "plugins/module_utils/work",
        allowed=tuple(f"{UTILS}.{name}" for name in ("api", "common", "model", "inputs", "compat")),
    ),
    Layer(
        "plugins/module_utils/execution",
        allowed=(
            *(
                f"{UTILS}.{name}"
                for name in ("api", "common", "model", "checks", "planning", "work", "inputs", "compat")
            ),
            "jmespath",
        ),
    ),
    Layer("plugins/module_utils/common", allowed=()),
    Layer("plugins/callback", allowed=("ansible", UTILS, PLUGIN_UTILS)),
    Layer("plugins/lookup", allowed=("ansible", PLUGIN_UTILS)),
    Layer("plugins/filter", allowed=("ansible", UTILS)),
    Layer("plugins/modules", allowed=("ansible.module_utils", UTILS), forbidden=("proxmoxer", "requests")),
    Layer("plugins/action", allowed=("ansible", UTILS, PLUGIN_UTILS)),
    Layer("plugins/plugin_utils", allowed=("ansible", UTILS, "jinja2", "jmespath", "ruamel", "yaml")),
    Layer("plugins/doc_fragments", allowed=()),
    # A witness that shares nothing with what it testifies about.
    Layer("lab/pve_lab", allowed=("aiohttp", "simpy", "yaml", "cryptography")),
)
PURE = tuple(f"plugins/module_utils/{name}" for name in ("common", "model", "checks", "planning"))
# What a layer without input and output has no use for.
IMPURE = {
    "http",
    "io",
    "os",
    "pathlib",
    "random",
    "shutil",
    "socket",
    "ssl",
    "subprocess",
    "tempfile",
    "time",
    "urllib",
}


def imports(path: Path, module: str) -> Iterator[tuple[int, str]]:
    """Line and full name of everything that a file imports, wherever in the file and however written."""
    package = module if path.name == "__init__.py" else module.rpartition(".")[0]
    for node in nodes_of(path.read_text(encoding="utf-8")):
        if isinstance(node, ast.Import):
            yield from ((node.lineno, alias.name) for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            base = node.module or ""
            if node.level:
                parents = package.split(".")
                parents = parents[: len(parents) - node.level + 1]
                base = ".".join([*parents, base] if base else parents)
            # "from .. import model" names the layer only in the alias.
            yield from ((node.lineno, f"{base}.{alias.name}") for alias in node.names)


def within(name: str, packages: tuple[str, ...]) -> bool:
    return any(name == package or name.startswith(f"{package}.") for package in packages)


def trespasses(layer: Layer, root: Path = CHECKOUT) -> list[str]:
    found = []
    for path in sorted((root / layer.folder).rglob("*.py")):
        parts = path.relative_to(root / layer.folder).with_suffix("").parts
        module = ".".join((layer.package, *parts)).removesuffix(".__init__")
        for line, name in imports(path, module):
            top = name.partition(".")[0]
            fine = top in sys.stdlib_module_names or within(name, (layer.package, *layer.allowed))
            # "from ansible_collections.pve.mobility.plugins import module_utils" would open every layer at once.
            if not fine or within(name, layer.forbidden) or (layer.folder in PURE and top in IMPURE):
                found.append(f"{path.relative_to(root)}:{line}: {layer.folder} must not import {name}")
    return found


@pytest.mark.parametrize("layer", LAYERS, ids=lambda layer: layer.folder)
def test_a_layer_imports_only_what_it_may(layer: Layer) -> None:
    found = trespasses(layer)
    assert not found, "\n" + "\n".join(found)


def test_every_folder_belongs_to_a_layer() -> None:
    folders = {path.parent.relative_to(CHECKOUT) for path in CHECKOUT.glob("plugins/**/*.py")}
    others = {folder for folder in folders if not any(folder.is_relative_to(layer.folder) for layer in LAYERS)}
    # What all modules have in common. No layer below the modules may import it.
    assert others == {Path("plugins/module_utils")}


@pytest.mark.parametrize(
    ("folder", "line"),
    [
        ("plugins/module_utils/model", "import requests"),
        ("plugins/module_utils/model", "from ..api import session"),
        ("plugins/module_utils/model", "from .. import api"),
        ("plugins/module_utils/model", "def late():\n    import time"),
        ("plugins/module_utils/checks", "from ..planning.order import order"),
        ("plugins/module_utils/planning", f"from {UTILS}.api.session import Session"),
        ("plugins/module_utils/api", "from ..execution import move"),
        ("plugins/module_utils/execution", "from ansible.module_utils.basic import AnsibleModule"),
        ("plugins/modules", "import proxmoxer"),
        ("plugins/modules", f"from {COLLECTION}.plugins import plugin_utils"),
        ("lab/pve_lab", f"from {UTILS}.model import guest"),
        ("lab/pve_lab", "import ansible"),
        ("lab/pve_lab", "from plugins.module_utils import model"),
    ],
)
def test_the_rule_sees_a_trespass(tmp_path: Path, folder: str, line: str) -> None:
    (tmp_path / folder).mkdir(parents=True)
    (tmp_path / folder / "intruder.py").write_text(line + "\n", encoding="utf-8")
    layer = next(layer for layer in LAYERS if layer.folder == folder)
    assert len(trespasses(layer, tmp_path)) == 1


def test_the_rule_lets_the_allowed_pass(tmp_path: Path) -> None:
    (tmp_path / "plugins/module_utils/checks").mkdir(parents=True)
    text = "from __future__ import annotations\nimport enum\nfrom ..model.guest import Guest\nfrom . import cpu\n"
    (tmp_path / "plugins/module_utils/checks/good.py").write_text(text, encoding="utf-8")
    assert trespasses(LAYERS[1], tmp_path) == []


@cache
def imported_files(root: Path = CHECKOUT) -> dict[str, set[str]]:
    """What each file of plugins/ imports, if only for types or inside a function."""
    paths = {
        ".".join((COLLECTION, *path.relative_to(root).with_suffix("").parts)).removesuffix(".__init__"): path
        for path in (root / "plugins").rglob("*.py")
    }
    return {
        module: {name if name in paths else name.rpartition(".")[0] for _line, name in imports(path, module)}
        for module, path in paths.items()
    }


def imported_folders(parent: str, root: Path = CHECKOUT) -> dict[str, set[str]]:
    """What the folders and files directly in a package import of each other."""

    def child(module: str) -> str:
        return module.removeprefix(f"{parent}.").partition(".")[0]

    graph: dict[str, set[str]] = {}
    for module, names in imported_files(root).items():
        if module.startswith(f"{parent}."):
            others = {child(name) for name in names if name.startswith(f"{parent}.")} - {child(module)}
            graph.setdefault(child(module), set()).update(others)
    return graph


def circle(graph: dict[str, set[str]]) -> list[str]:
    try:
        TopologicalSorter(graph).prepare()
    except CycleError as error:
        return [name.removeprefix(f"{COLLECTION}.") for name in error.args[1]]
    return []


def test_no_files_import_each_other_in_a_circle() -> None:
    assert circle(imported_files()) == []


def test_no_folders_import_each_other_in_a_circle() -> None:
    parents = {module.rpartition(".")[0] for module in imported_files()} | {f"{COLLECTION}.plugins"}
    circles = {parent: circle(imported_folders(parent)) for parent in parents}
    assert {parent: found for parent, found in circles.items() if found} == {}


ROWS = (
    "drift layout upgrade",
    "drain storage recovery remote imports offsite failover",
    "executor loans",
    "move replication datacenter",
    "power",
    "guest",
    "node zfs snapshot packages",
)
"""The folders of execution, from those that are made of other features down to those that all of them use."""


def test_no_folder_of_execution_imports_from_a_row_above_its_own() -> None:
    row = {folder: number for number, folders in enumerate(ROWS) for folder in folders.split()}
    folders = {path.parent.name for path in CHECKOUT.glob("plugins/module_utils/execution/*/__init__.py")}
    assert folders == row.keys()
    graph = imported_folders(f"{UTILS}.execution")
    assert [(folder, other) for folder in row for other in graph[folder] & folders if row[other] < row[folder]] == []


def test_the_rule_sees_a_circle_of_folders(tmp_path: Path) -> None:
    for name, text in {"a/one": "from ..b import two", "a/three": "", "b/two": "from ..a import three"}.items():
        (tmp_path / "plugins" / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / "plugins" / f"{name}.py").write_text(text, encoding="utf-8")
    assert circle(imported_files(tmp_path)) == []
    assert set(circle(imported_folders(f"{COLLECTION}.plugins", tmp_path))) == {"a", "b"}


def test_the_rule_sees_a_circle(tmp_path: Path) -> None:
    (tmp_path / "plugins").mkdir()
    (tmp_path / "plugins/one.py").write_text("from . import two\n", encoding="utf-8")
    (tmp_path / "plugins/two.py").write_text("if TYPE_CHECKING:\n    from .one import Thing\n", encoding="utf-8")
    assert set(circle(imported_files(tmp_path))) == {"plugins.one", "plugins.two"}
