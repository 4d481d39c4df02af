# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the step from Proxmox VE 8 to 9 needs beside an installation (docs/proxmox-ve.md §8.2)."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace
from shlex import quote

from ...api.errors import Blocked
from ...api.session import Session
from ...common.grouped import group_by_key
from ...common.propstring import parse_bool
from ...common.quantity import join_with_and, singular_or_plural
from ...model.software.apt_sources import ENTERPRISE, ENTERPRISE_DISABLED, OLD, convert_sources, uses_release
from ...model.software.backports import PINNING_TOOL, PORTS_BY_KIND
from .apt import Apt, InstalledPackages
from .checklist import ACCEPT, checklist, is_accepted

_TRIAL = "/var/cache/pve-mobility"
_RESTARTS_FRR = re.compile(r"^(/\S+?):\s*((?:post-|pre-)?up)\s+(\S*systemctl) restart (frr(?:\.service)?)\s*$", re.M)


def require_fit_for_nine(session: Session, apt: Apt, installed: InstalledPackages, accept: Sequence[str]) -> list[str]:
    """Check a node of 8 with ``pve8to9``, and for what only the official guide knows. Return the warnings.

    :raises Blocked: the upgrade would fail, or the node would not boot afterwards.
    """
    notes = list(_interface_notes(session, apt.node, installed))
    try:
        notes += checklist(apt, accept)
        if "frr" in installed.versions:
            _require_no_restart_of_frr(apt, accept)
    except Blocked as refusal:
        refusal.details["notes"] = [*notes, *refusal.details.get("notes", ())]
        raise
    if "proxmox-backup-server" in installed.versions:
        notes.append("It also runs Proxmox Backup Server, which goes from 3 to 4 with it. Read what pbs3to4 reports.")
    return notes


def _interface_notes(session: Session, node: str, installed: InstalledPackages) -> Iterator[str]:
    """Yield a warning about network interfaces in use that Proxmox VE 9 may rename.

    Their names come from the kernel and udev.
    """
    rows = session.get(f"/nodes/{node}/network") or ()
    used = (str(row["iface"]) for row in rows if parse_bool(row.get("active")))
    names = sorted(name for name in used if re.fullmatch(r"(eth|(en|ib)[opsP])\d\w*", name))
    if not names:
        return
    advice = "Pin the names first"
    # In earlier packages the tool is missing, or guests with a VLAN tag do not start on a port with a pinned name.
    if PINNING_TOOL.is_missing_from(installed.versions) or PORTS_BY_KIND.is_missing_from(installed.versions):
        advice = "Install the updates of 8.4 with an upgrade without major, then pin the names"
    yield (
        f"Proxmox VE 9 may rename the network {singular_or_plural(names, 'interface', 'interfaces')}"
        f" {join_with_and(names)}, and the node would boot without its network. {advice} (pve-network-interface-pinning"
        " generate) and reboot the node, or keep its console at hand."
    )


def _require_no_restart_of_frr(apt: Apt, accept: Sequence[str]) -> None:
    """Refuse a network configuration that restarts FRR when an interface comes up.

    Older guides to a routed mesh have this line. On 9, FRR waits for the network, which then waits for FRR.
    """
    text = apt.host.run(("grep", "-RsH", "frr", "/etc/network/interfaces", "/etc/network/interfaces.d"))[0].text
    found = _RESTARTS_FRR.search(text)
    if found is None or is_accepted("frr.service", accept):
        return
    path, phase, systemctl, unit = found.groups()
    raise Blocked(
        f"{apt.node} would hang while it boots Proxmox VE 9, because {path} restarts FRR, which then waits for the"
        f' network. Change that line to "{phase} {systemctl} is-active --quiet {unit} && {systemctl} restart {unit} ||'
        f' true", or accept it with accept_checks={ACCEPT}frr.service.'
    )


def read_sources(apt: Apt) -> dict[str, str]:
    """Return the files with package sources by path."""
    text = apt.host.run(("grep", "-RsH", "^", "/etc/apt/sources.list", "/etc/apt/sources.list.d"))[0].text
    lines = re.findall(r"^(/etc/apt/sources\.list(?:\.d/[\w.-]+\.(?:list|sources))?):(.*\n)", text, re.M)
    return {path: "".join(found) for path, found in group_by_key(lines).items()}


@contextmanager
def apt_with_sources_of_nine(apt: Apt) -> Iterator[Apt]:
    """Provide an apt with the sources of Proxmox VE 9. The node's own sources and lists stay as they are."""
    files = {
        f"{_TRIAL}/sources/{number}-{path.rpartition('/')[2]}": convert_sources(path, text)
        for number, (path, text) in enumerate(read_sources(apt).items())
    }
    # Addresses of sources can hold passwords.
    apt.host.read("sh", "-c", f"rm -rf {_TRIAL} && mkdir -p {_TRIAL}/lists/partial && mkdir -m 700 {_TRIAL}/sources")
    options = (
        "Dir::Etc::SourceList=/dev/null",
        f"Dir::Etc::SourceParts={_TRIAL}/sources",
        f"Dir::State::Lists={_TRIAL}/lists",
        "Dir::Cache::pkgcache=",
        "Dir::Cache::srcpkgcache=",
    )
    try:
        _replace_files(apt, files)
        yield replace(apt, options=tuple(word for option in options for word in ("-o", option)))
    finally:
        apt.host.run(("rm", "-rf", _TRIAL))


def switch(apt: Apt, sources: Mapping[str, str]) -> None:
    """Change the sources to those of Proxmox VE 9, and keep the old files as ``*.bak``, which apt ignores.

    :raises Blocked: the new sources do not lead to Proxmox VE 9. The old ones are restored.
    """
    old = {path: text for path, text in sources.items() if OLD in text and convert_sources(path, text) != text}
    _replace_files(apt, {path: convert_sources(path, text) for path, text in old.items()}, backup=True)
    try:
        apt.refresh()
        require_nine(apt.node, apt.pending(apt.installed()).version)
    except Blocked as error:
        if not any(uses_release(path, text, OLD) for path, text in old.items()):
            raise
        apt.host.read("sh", "-c", " && ".join(f"mv {path}.bak {path}" for path in old))
        raise Blocked(
            f"The package sources cannot be used with Debian 13, and were restored. {error.message}"
        ) from None
    preempt_enterprise_source(apt)


def require_nine(node: str, version: str) -> None:
    """Check that the new package sources lead to Proxmox VE 9.

    :raises Blocked: the version is still one of Proxmox VE 8.
    """
    if version.startswith("8."):
        raise Blocked(
            f"{node} would stay at Proxmox VE {version} with the sources of Debian 13."
            " Enable a repository of Proxmox VE, and release held packages (apt-mark showhold)."
        )


def preempt_enterprise_source(apt: Apt) -> None:
    """Create the enterprise source as disabled, if the node has no such file.

    pve-manager 9 brings this source enabled, as a 401 or a duplicate. dpkg keeps a file that is there already.
    """
    if ENTERPRISE not in read_sources(apt):
        _replace_files(apt, {ENTERPRISE: ENTERPRISE_DISABLED})


def _replace_files(apt: Apt, files: Mapping[str, str], backup: bool = False) -> None:
    """Replace files in one command, and none before all are written."""
    steps: list[str] = []
    if backup:
        steps += [f"cp -p {path} {path}{suffix}" for path in files for suffix in (".bak", "~")]
    steps += [f"printf %s {quote(text)} > {path}~" for path, text in files.items()]
    steps += [f"mv {path}~ {path}" for path in files]
    if steps:
        apt.host.read("sh", "-c", " && ".join(steps))
