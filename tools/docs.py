# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the documentation as HTML into ``build/docs``; a warning about a page of ours is an error."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from pathlib import Path

from tools.area import AREA, CHECKOUT, COLLECTIONS, link
from tools.contents import internal_modules
from tools.links import for_sphinx, labels
from tools.privileges import table
from tools.tree import sync

FOLDER = AREA / "docs"
SITE = CHECKOUT / "docs" / "docsite"
TITLE = "pve.mobility: guests, disks and replicas of Proxmox VE"
# What the template of antsibull-docs asks of other sites, of which only Ansible's own matters here.
SETTINGS = """
intersphinx_mapping = {"ansible_devel": intersphinx_mapping["ansible_devel"]}
html_theme_options = {"topbar_links": {}}
html_static_path = ["static"]
html_css_files = ["look.css"]
"""
_FOREIGN = re.compile(
    r"failed to reach any of the inventories|^intersphinx inventory|^\S+ not readable"
    r"|undefined label: '(?!ansible_collections\.pve\.mobility\.)|'envvar' reference target not found: ANSIBLE_"
)


def ours(warnings: Iterable[str]) -> Iterator[str]:
    """Warnings of Sphinx, but for links into Ansible's documentation, which need the network."""
    return (line for line in warnings if line.strip() and not _FOREIGN.search(line))


def main() -> int:
    sync()
    shutil.rmtree(FOLDER, ignore_errors=True)
    FOLDER.mkdir(parents=True)
    look = ("--project", "pve.mobility", "--copyright", "pve.mobility contributors", "--title", TITLE)
    template = ("--lenient", "--use-current", "--squash-hierarchy", "--html-short-title", "pve.mobility", *look)
    if not _run("antsibull-docs", "sphinx-init", *template, "--dest-dir", str(FOLDER), "pve.mobility"):
        return 1
    with (FOLDER / "conf.py").open("a", encoding="utf-8") as conf:
        conf.write(SETTINGS)
    (FOLDER / "static").mkdir()
    for file in (SITE / "look.css", *(CHECKOUT / "docs").glob("*.svg")):
        shutil.copy(file, FOLDER / "static")
    pages = ("--cleanup", "everything", "--use-current", "--squash-hierarchy", "--fail-on-error", "--dest-dir", "rst")
    (FOLDER / "rst").mkdir(mode=0o755, exist_ok=True)
    if not _run("antsibull-docs", "--config-file", "antsibull-docs.cfg", "collection", *pages, "pve.mobility"):
        return 1
    shutil.copytree(SITE / "images", FOLDER / "rst" / "images")
    to_references = partial(for_sphinx, known=labels())
    for guide in (FOLDER / "rst" / "docsite").glob("*.rst"):
        _change(guide, to_references)
    for page in (FOLDER / "rst").glob("*.rst"):
        _change(page, without_galaxy)
    _change(FOLDER / "rst" / "index.rst", _start_page)
    _change(FOLDER / "rst" / "docsite" / "findings.rst", _list_findings)
    noted = FOLDER / "warnings.txt"
    if not _run("sphinx-build", "-M", "html", "rst", "build", "-c", ".", "-w", str(noted), "--keep-going"):
        return 1
    wrong = list(ours(noted.read_text(encoding="utf-8").splitlines()))
    if wrong:
        print(*wrong, sep="\n", file=sys.stderr)
        print("The documentation has mistakes (see above).", file=sys.stderr)
        return 1
    link("docs", FOLDER)
    print(f"open {os.path.relpath(FOLDER / 'build' / 'html' / 'index.html', Path.cwd())}")
    return 0


def _change(page: Path, how: Callable[[str], str]) -> None:
    page.write_text(how(page.read_text(encoding="utf-8")), encoding="utf-8")


def without_galaxy(page: str) -> str:
    """antsibull-docs takes each collection for one that is published on Galaxy."""
    install = ":ref:`Install <ansible_collections.pve.mobility.docsite.install>`"
    page = re.sub(r"`(pve\.mobility collection) <https://galaxy[^>]*>`_", r"\1", page)
    return re.sub(r"To install it,? use: .*", f"To install it, see {install}.", page)


def _start_page(index: str) -> str:
    """Replace the description by our own start, and give the navigation the titles of the sections."""
    head, _title, rest = index.replace("Pve.Mobility", "pve.mobility").partition("Collection version")
    before, first, sections = rest.partition("Start here\n")
    start = (SITE / "start.rst").read_text(encoding="utf-8")
    done: list[str] = []
    title = ""
    for line in "".join((head, start, first, sections, *before.partition("Changelog\n")[1:])).splitlines():
        if re.fullmatch(r"([=~-])\1{3,}", line):
            title = {"Role Index": "Roles"}.get(done[-1], done[-1])
        # antsibull-docs escapes the titles in a toctree, which Sphinx prints as they are.
        done.append(line.replace("\\_", "_") if " <docsite/" in line else line)
        if line.strip().startswith(":maxdepth:") and title:
            done.append(line.replace(":maxdepth: 1", f":caption: {title}"))
    # The navigation shows the names of modules and roles without their descriptions.
    entry = re.compile(r"(?<=^    )\w+_[a-z]+$", re.MULTILINE)
    return entry.sub(lambda page: f"{navigation_title(page[0])} <{page[0]}>", "\n".join(done)) + "\n"


def navigation_title(page: str) -> str:
    """Return the title for the page of a plugin or role, such as ``migrate_module``."""
    name, _, kind = page.rpartition("_")
    return f"{name} (internal)" if kind == "module" and name in internal_modules() else name


def _list_findings(page: str) -> str:
    """Replace the contents by a table of all findings. The ID of a finding is also its anchor."""
    found = re.findall(r"^``(\S+)``\n~+\n\n(.+?)\n\n\* Severity: (\w+)", page, re.MULTILINE | re.DOTALL)
    label = "ansible_collections.pve.mobility.docsite.findings"
    rows = [
        (f":ref:`{name} <{label}.{name}>`", severity, " ".join(text.split()).split(". ")[0].rstrip("."))
        for name, text, severity in found
    ]
    contents = ".. contents::\n   :local:\n   :depth: 1\n"
    return page.replace(contents, "\n".join(table(("Finding", "Severity", "Meaning"), rows)))


def _run(*command: str) -> bool:
    outcome = subprocess.run(
        command,
        cwd=FOLDER,
        env=os.environ | {"ANSIBLE_COLLECTIONS_PATH": str(COLLECTIONS)},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=False,
    )
    if outcome.returncode:
        print(outcome.stdout, outcome.stderr, sep="", file=sys.stderr)
        print(f"The documentation was not built: {' '.join(command)} failed (see above).", file=sys.stderr)
    return not outcome.returncode


if __name__ == "__main__":
    sys.exit(main())
