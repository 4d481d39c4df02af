# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Package sources in both formats of apt, and their conversion from Debian 12 to 13."""

from __future__ import annotations

import re

OLD, NEW = "bookworm", "trixie"
_KEYRING = "/usr/share/keyrings/proxmox-archive-keyring.gpg"
ENTERPRISE = "/etc/apt/sources.list.d/pve-enterprise.sources"
ENTERPRISE_DISABLED = f"""Types: deb
URIs: https://enterprise.proxmox.com/debian/pve
Suites: {NEW}
Components: pve-enterprise
Signed-By: {_KEYRING}
Enabled: false
"""
_LINE = re.compile(r"^([ \t#]*)(deb(?:-src)?[ \t]+(?:\[[^\]\n]*\][ \t]*)?)(\S+[ \t]+(\S+).*)", re.M)
_FIELD = re.compile(r"^(URIs|Suites|Components):(.*(?:\n[ \t]+\S.*)*)", re.M | re.I)
_DISABLED = re.compile(r"^Enabled:\s*(no|false|off|0|disable|without)\b", re.M | re.I)
_PROXMOX = re.compile(r"^[^#\n]*[ \t:]pve-?(enterprise|no-subscription|test)\b", re.M)
_BETWEEN_STANZAS = re.compile(r"(\n\s*\n)")


def uses_release(path: str, text: str, release: str) -> bool:
    """Return whether a file has an enabled source for a release of Debian."""
    if path.endswith(".list"):
        return any(release in suite for comment, _start, _rest, suite in _LINE.findall(text) if "#" not in comment)
    stanzas = (stanza for stanza in _BETWEEN_STANZAS.split(text) if not _DISABLED.search(stanza))
    return any(release in suite for stanza in stanzas for suite in _suites(stanza))


def has_proxmox_source(path: str, text: str) -> bool:
    """Return whether a file has an enabled source with a component of Proxmox VE."""
    entries = [text] if path.endswith(".list") else _BETWEEN_STANZAS.split(text)
    return any(_PROXMOX.search(entry) and not _DISABLED.search(entry) for entry in entries)


def convert_sources(path: str, text: str) -> str:
    """Return the text of a sources file converted for Proxmox VE 9, without backports.

    Keys keep their names, except that of Proxmox.
    """
    text = re.sub(rf"/[\w./-]+/proxmox-release-{OLD}\.gpg", _KEYRING, text)
    if path.endswith(".list"):
        return _LINE.sub(_convert_line, text)
    return "".join(_convert_stanza(stanza) for stanza in _BETWEEN_STANZAS.split(text))


def _rename_for_new_release(text: str) -> str:
    """Replace the names of the old Debian, Ceph and test repositories with the new ones."""
    return re.sub("ceph-(quincy|reef)", "ceph-squid", text).replace(OLD, NEW).replace("pvetest", "pve-test")


def _convert_line(match: re.Match[str]) -> str:
    """Convert a one-line source to the new release, or comment it out if it is for backports."""
    if "-backports" in match[4]:
        return match[0] if "#" in match[1] else f"# {match[0]}"
    return match[1] + match[2] + _rename_for_new_release(match[3])


def _suites(stanza: str) -> list[str]:
    """Return the suites that a deb822 stanza lists."""
    return [suite for name, value in _FIELD.findall(stanza) if name.lower() == "suites" for suite in value.split()]


def _convert_stanza(stanza: str) -> str:
    """Convert a deb822 stanza to the new release, or comment it out if it only has backports."""
    kept = [suite for suite in _suites(stanza) if "-backports" not in suite]
    if _suites(stanza) and not kept:
        return re.sub(r"^(?=[^#\n])", "# ", stanza, flags=re.M)

    def convert_field(field: re.Match[str]) -> str:
        if field[1].lower() == "suites":
            return _rename_for_new_release(f"{field[1]}: {' '.join(kept)}")
        return _rename_for_new_release(field[0])

    return _FIELD.sub(convert_field, stanza)
