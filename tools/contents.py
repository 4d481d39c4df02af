# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write the tables of docs/contents.md from what they list: ``python -m tools.contents``."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from functools import cache
from pathlib import Path

import yaml

from tools.area import CHECKOUT

PAGE = CHECKOUT / "docs/contents.md"
INTERNAL = "Internal - "
"""Begins the short description of a module that only the playbooks and roles call."""
CORE_MODULES = ("migrate", "move_disk", "replication_job", "guest_layout", "preflight")
CORE_ROLES = ("rolling_upgrade", "zfs_storage", "migration_network")
JOBS = {
    "Drain and upgrade nodes": (
        "drain cluster_ready node_maintenance node_packages node_packages_info node_restart node_identity_info"
        " upgrade_plan upgrade_report"
    ),
    "Manage storages and networks": (
        "drain_storage zfs_storage zfs_storage_info zfs_info cluster_options migration_network_info"
    ),
    "Replicate and recover": (
        "replication_policy replication_info failover_info failover_drill recover_node offsite_jobs offsite_info"
        " offsite_note offsite_restore"
    ),
    "Keep a cluster as code": "export export_info drift_info apply",
    "Migrate from elsewhere": "remote_migrate import_vm import_wave",
    "Log in and watch": "api_access cluster_info status_info follow",
}
"""The other modules, by their job."""
_SECTION = re.compile(r"(?<=<!-- Written by python -m tools\.contents -->\n).*?(?=<!-- end -->)", re.DOTALL)


def page() -> str:
    """Return the text that the page must have."""
    modules = {row[0]: row for row in _modules() if not row[2].startswith(INTERNAL)}
    roles = {row[0]: row for row in _roles()}
    internal = [(name, file, what.removeprefix(INTERNAL)) for name, file, what in _modules() if INTERNAL in what]
    lines = ["", "## The manual", *_manual(), "## The core", ""]
    lines += _table("Module", [modules.pop(name) for name in CORE_MODULES])
    lines += _table("Role", [roles.pop(name) for name in CORE_ROLES])
    lines += ["## Playbooks and other roles", ""]
    lines += [*_table("Playbook", _playbooks()), *_table("Role", roles.values()), "## Other modules, by job", ""]
    for job, names in JOBS.items():
        lines += _table(job, [modules.pop(name) for name in names.split()])
    assert not modules, f"Add {', '.join(modules)} to JOBS."
    lines += ["Only the playbooks and roles call these modules.", "", *_table("Internal module", internal)]
    return _SECTION.sub("\n".join(lines).replace("\\", r"\\") + "\n", PAGE.read_text(encoding="utf-8"))


@cache
def internal_modules() -> frozenset[str]:
    """Return the names of the modules that only the playbooks and roles call."""
    return frozenset(name for name, _file, what in _modules() if what.startswith(INTERNAL))


def _manual() -> Iterator[str]:
    yield from ("", "| | Pages |", "|---|---|")
    for section in yaml.safe_load((CHECKOUT / "docs/docsite/extra-docs.yml").read_bytes())["sections"]:
        links = map(_link, section["toctree"])
        yield f"| {section['title']} | {' · '.join(links)} |"
    yield ""


def _link(entry: str | dict[str, str]) -> str:
    """Return the link to a page, with the title that it has in the navigation."""
    if isinstance(entry, dict):
        return f"[{entry['title']}](docsite/rst/{entry['ref']}.rst)"
    file = f"docsite/rst/{entry}.rst"
    title = (PAGE.parent / file).read_text(encoding="utf-8").partition("\n==")[0].splitlines()[-1]
    return f"[{title}]({file})"


def _table(kind: str, rows: Iterable[tuple[str, Path, str]]) -> Iterator[str]:
    yield from (f"| {kind} | |", "|---|---|")
    yield from (f"| [`{name}`](../{file.relative_to(CHECKOUT)}) | {what} |" for name, file, what in rows)
    yield ""


def _playbooks() -> Iterator[tuple[str, Path, str]]:
    for file in sorted((CHECKOUT / "playbooks").glob("*.yml")):
        # The first sentence of the comment at the top.
        about = re.search(r"^#\n((?:# .+\n)+)", file.read_text(encoding="utf-8"), re.MULTILINE)
        assert about, f"{file} has no description"
        yield file.stem, file, re.split(r"[.:]\s", about[1].replace("\n# ", " ").removeprefix("# "))[0]


def _roles() -> Iterator[tuple[str, Path, str]]:
    for file in sorted((CHECKOUT / "roles").glob("*/meta/argument_specs.yml")):
        role = file.parents[1]
        specification = yaml.safe_load(file.read_text(encoding="utf-8"))["argument_specs"]["main"]
        yield role.name, role / "README.md", specification["short_description"]


def _modules() -> Iterator[tuple[str, Path, str]]:
    for file in sorted((CHECKOUT / "plugins" / "modules").glob("*.py")):
        text = file.read_text(encoding="utf-8").partition('DOCUMENTATION = r"""')[2].partition('"""')[0]
        yield file.stem, file, yaml.safe_load(text)["short_description"]


if __name__ == "__main__":
    PAGE.write_text(page(), encoding="utf-8")
