# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the step from Proxmox VE 8 to 9 needs beside an installation (docs/proxmox-ve.md §8.2)."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from shlex import quote

from ...api.errors import Blocked
from ...api.session import Session
from ...model.apt_sources import ENTERPRISE, ENTERPRISE_DISABLED, OLD, converted, uses
from ...model.grouped import grouped
from ...model.propstring import truth
from ...model.quantity import are, joined
from .apt import Apt

ACCEPT = "pve8to9:"
_BOOT_LOADER = ("uefi", "BOOTX64.efi")
"""Words of the warnings that the boot loader will not be updated: the node may not boot afterwards."""
_FIXED_AFTERWARDS = "VM.Monitor"
_TRIAL = "/var/cache/pve-mobility"


def checklist(apt: Apt, accept: Iterable[str] = ()) -> list[str]:
    """Run ``pve8to9`` and return its warnings and notices, and the failures that are accepted.

    :param accept: entries of ``accept_checks``; ``pve8to9:WORD`` accepts the lines that contain the word.
    :raises Blocked: it reports a failure, or that the boot loader will not be updated, or it does not run.
    """
    output = apt.host.run(("pve8to9", "--full"))[0]
    text = re.sub(r"\x1b\[[\d;]*m", "", output.text)
    words = [name.removeprefix(ACCEPT).lower() for name in accept if is_acceptance(name)]
    notes, blocking, failures = [], [], 0
    for level, lines in re.findall(r"^(FAIL|WARN|NOTICE): (.*(?:\n(?![A-Z]+: |= ).*)*)", text, re.M):
        line = " ".join(lines.split())
        failures += level == "FAIL"
        if level != "FAIL" and not any(word in line for word in _BOOT_LOADER):
            notes.append(f"pve8to9 {level}: {line}")
        elif any(word in line.lower() for word in words):
            notes.append(f"pve8to9 {level} (accepted): {line}")
        else:
            blocking.append(line.rstrip("."))
    if blocking:
        known = [word for word in (*_BOOT_LOADER, _FIXED_AFTERWARDS) if any(word in line for line in blocking)]
        example = ",".join(ACCEPT + word for word in known) or f"{ACCEPT}WORD, with a word of its text"
        raise Blocked(
            f"pve8to9 reports for {apt.node}: {'; '.join(blocking)}. Fix this and run the upgrade again, or accept it"
            f" with accept_checks={example}.",
            notes=notes,
        )
    if not re.search(rf"^FAILURES: +{failures}$", text, re.M):
        why = f"{output.reason} (it comes with the newest packages of Proxmox VE 8)"
        raise Blocked(f"pve8to9 reports for {apt.node}: {why}. Fix this and run the upgrade again.", notes=notes)
    return notes


def is_acceptance(name: str) -> bool:
    """Whether an entry of ``accept_checks`` is for ``pve8to9``. A few letters would occur in any line."""
    return name.startswith(ACCEPT) and len(name) >= len(ACCEPT) + 4


def interface_notes(session: Session, node: str) -> Iterator[str]:
    """Warn of network interfaces in use whose names come from the kernel and udev."""
    rows = session.get(f"/nodes/{node}/network") or ()
    used = (str(row["iface"]) for row in rows if truth(row.get("active")))
    if names := sorted(name for name in used if re.fullmatch(r"(eth|(en|ib)[opsP])\d\w*", name)):
        yield (
            f"Proxmox VE 9 may rename the network {are(names, 'interface', 'interfaces')} {joined(names)}, and the node"
            " would boot without its network. Pin the names first (pve-network-interface-pinning generate), or keep"
            " its console at hand."
        )


def read_sources(apt: Apt) -> dict[str, str]:
    """Return the files with package sources by path."""
    text = apt.host.run(("grep", "-RsH", "^", "/etc/apt/sources.list", "/etc/apt/sources.list.d"))[0].text
    lines = re.findall(r"^(/etc/apt/sources\.list(?:\.d/[\w.-]+\.(?:list|sources))?):(.*\n)", text, re.M)
    return {path: "".join(found) for path, found in grouped(lines).items()}


@contextmanager
def trial(apt: Apt) -> Iterator[Apt]:
    """Provide an apt with the sources of Proxmox VE 9. The node's own sources and lists stay as they are."""
    files = {
        f"{_TRIAL}/sources/{number}-{path.rpartition('/')[2]}": converted(path, text)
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
        _write(apt, files)
        yield replace(apt, options=tuple(word for option in options for word in ("-o", option)))
    finally:
        apt.host.run(("rm", "-rf", _TRIAL))


def switch(apt: Apt, sources: Mapping[str, str]) -> None:
    """Change the sources to those of Proxmox VE 9, and keep the old files as ``*.bak``, which apt ignores.

    :raises Blocked: they do not lead to Proxmox VE 9. The old ones are restored.
    """
    old = {path: text for path, text in sources.items() if OLD in text and converted(path, text) != text}
    _write(apt, {path: converted(path, text) for path, text in old.items()}, backup=True)
    try:
        apt.refresh()
        require_nine(apt.node, apt.pending(apt.installed()).version)
    except Blocked as error:
        if not any(uses(path, text, OLD) for path, text in old.items()):
            raise
        apt.host.read("sh", "-c", " && ".join(f"mv {path}.bak {path}" for path in old))
        raise Blocked(
            f"The package sources cannot be used with Debian 13, and were restored. {error.message}"
        ) from None
    preempt_enterprise_source(apt)


def require_nine(node: str, version: str) -> None:
    """:raises Blocked: the version that the new sources lead to is still one of Proxmox VE 8."""
    if version.startswith("8."):
        raise Blocked(
            f"{node} would stay at Proxmox VE {version} with the sources of Debian 13."
            " Enable a repository of Proxmox VE, and release held packages (apt-mark showhold)."
        )


def preempt_enterprise_source(apt: Apt) -> None:
    """pve-manager 9 brings this source enabled, as a 401 or a duplicate. dpkg keeps a file that is there already."""
    if ENTERPRISE not in read_sources(apt):
        _write(apt, {ENTERPRISE: ENTERPRISE_DISABLED})


def _write(apt: Apt, files: Mapping[str, str], backup: bool = False) -> None:
    """Replace files in one command, and none before all are written."""
    steps = [f"cp -p {path} {path}{suffix}" for path in files for suffix in (".bak", "~") if backup]
    steps += [f"printf %s {quote(text)} > {path}~" for path, text in files.items()]
    steps += [f"mv {path}~ {path}" for path in files]
    if steps:
        apt.host.read("sh", "-c", " && ".join(steps))
