# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A snapshot for a bug report: everything that names people, places or machines is replaced, everything else kept.

The same name gets the same replacement everywhere, in error texts and UPIDs too, and the same snapshot always gives the
same result. Addresses keep their prefixes in common, so that networks still hold the addresses that were in them.
"""

from __future__ import annotations

import hashlib
import ipaddress
import re

from .codec import built, plain
from .propstring import natural
from .state import ClusterState

REMOVED = "(removed)"

_KINDS = "node guest storage cluster pool tag bridge zone mapping rule user job snapshot cpu host part file".split()
_PREFIXES = {"bridge": "net", "cpu": "custom-cpu", "part": "dir"}
"""What a number is added to for the new name; for other kinds it is the kind."""
_KEPT = {
    "bridge": re.compile(r"^(?:vmbr|bond|eth|eno|ens|enp|enx|lo|tap|nic)[\d.spfxnav]*$"),
    "cpu": re.compile(r"^(?!custom-)"),
    "part": re.compile(
        r"^(?:|data|dev|etc|lib|local|mnt|pve|rpool|srv|usr|var|vz|zvol|none|\d+|[\dA-Fa-f:.]*[:.][\dA-Fa-f:.]*)$"
    ),
    "user": re.compile(r"^root@pam(?:!.*)?$"),
}
_VOLUME = re.compile(r"^(?:vm|base|subvol|basevol)-\d+-(?:disk-\d+|cloudinit)(?:\.\w+)?$")
_STATE = re.compile(r"^(vm-\d+-state-)(.+?)(\.\w+)?$")
_CONTENT = frozenset({"cdrom", "iso", "vztmpl", "snippets", "import", "backup"})
_IP = re.compile(
    r"(?<![\w.:])(?:\d{1,3}(?:\.\d{1,3}){3}|(?:[0-9A-Fa-f]{0,4}:){2,7}[0-9A-Fa-f]{0,4})(?:/\d{1,3})?(?![\w:])"
)
_MAC = re.compile(r"\b(?:[0-9A-Fa-f]{2}:){5}[0-9A-Fa-f]{2}\b")
_QUOTED = re.compile(r"(?<!\w)'[^'\n]*'(?!\w)|\"[^\"\n]*\"")
_TOKEN = re.compile(
    rf"(?P<mac>{_MAC.pattern})|(?P<ip>{_IP.pattern})"
    r"|(?P<host>(?:(?<=\bhost )|(?<=\buser )|(?<=info for: ))\w[\w-]*(?:\.\w[\w-]*)*(?![\w@]))"
    r"|(?P<path>(?:[\w.@:+-]*/)+[\w.@+-]*)"
    r"|(?P<account>[\w.+-]+@[\w.-]+(?:![\w.-]+)?)"
    r"|(?P<word>\w(?:[\w.-]*\w)?)"
)
_PLAIN = re.compile(
    r"\w{1,3}|[\d.:+-]+|__[\w-]+__|\d+\.(?:conf|fw)"
    r"|(?:efidisk|hostpci|ide|mp|net|sata|scsi|serial|tpmstate|unused|usb|virtio|virtiofs)\d+"
)
"""Short words, numbers, what replication and migration call their snapshots, files and keys of guests."""
_GUESTS = re.compile(r"(?:\d+(?:-[a-z]+\d+)?)?(?:>\d+-[a-z]+\d+)?")
_HOST = re.compile(r"(?:[\w-]+\.)+[a-z]{2,}")
_FILE = re.compile(r"\.(?:cfg|conf|img|iso|log|pid|pl|pm|qcow2|raw|service|sh|sock|socket|target|timer|vmdk)$")
_COMMAND = frozenset(
    """
    access apt backup bash batchmode blowfish capabilities cluster config current dir export finalize-local-job from
    full globalknownhostsfile groups guest ha hostkeyalias http https import import-bwlimit local log lxc machines
    manager_status mapping migrate mtunnel network no nodes none openvz options pci pct pipefail port prepare-local-job
    proxmox-ve pve-manager pvecm pvesm pvesr qcow2 qemu qemu-server qm raw recv replication resources root rules run sdn
    send set snapshot ssh start status stop storage subvol tasks time true usb userknownhostsfile versions vm vmdk vms
    vnets with-local-disks with-snapshots yes zfs zones zpool
    """.split()
)


def anonymize(state: ClusterState) -> ClusterState:
    """Return the same cluster with other names."""
    names = _Names(state)
    return built(ClusterState, plain(state), names.replace)


class _Names:
    """Goes through the snapshot twice, so that the numbers do not depend on the order in which names are met."""

    def __init__(self, state: ClusterState) -> None:
        self._seen: dict[str, set[str]] = {kind: set() for kind in _KINDS}
        self._new: dict[tuple[str, str], str] = {}
        self._words: dict[str, str] = {}
        self._key = b""
        built(ClusterState, plain(state), self.replace)
        for kind, found in self._seen.items():
            for number, name in enumerate(sorted(found, key=natural), 1):
                self._new[kind, name] = f"{_PREFIXES.get(kind, kind)}{number}"
        # In running text the kind of a word is not known: nodes go before guests, and so on.
        words = [(name, new) for (kind, name), new in self._new.items() if kind not in ("part", "file", "tag")]
        self._words = dict(reversed(words))
        self._key = hashlib.sha256("\0".join(sorted(self._words)).encode()).digest()

    def replace(self, kind: str, text: str) -> str:
        match kind:
            case "comment":
                return REMOVED if text else ""
            case "sentence":
                return self._sentence(text)
            case "subject":
                return self._subject(text)
            case "volume":
                return self._volume(text)
            case "path":
                return "/".join(self._named("part", part) for part in text.split("/"))
            case "daemon":
                return self._named("node" if text in self._seen["node"] else "part", text)
            case "address":
                return re.sub(r"[^\s,;]+", lambda match: self._address(match[0]), text)
            case "upid":
                return self._upid(text)
            case _:
                return self._named(kind, text)

    def _named(self, kind: str, name: str) -> str:
        """Return the new name; the first time, only take note of the old one."""
        kept = _KEPT.get(kind)
        if name and not (kept and kept.match(name)) and not (kind == "file" and name.isdigit()):
            self._seen[kind].add(name)
        return self._new.get((kind, name), name)

    def _volume(self, text: str) -> str:
        storage, colon, rest = text.partition(":")
        if not colon:
            return "/".join(self._volume_part(part, "part") for part in text.split("/"))
        return f"{self._named('storage', storage)}:{'/'.join(self._volume_part(part) for part in rest.split('/'))}"

    def _volume_part(self, part: str, kind: str = "file") -> str:
        if match := _STATE.match(part):
            return f"{match[1]}{self._named('snapshot', match[2])}{match[3] or ''}"
        if _VOLUME.match(part) or part in _CONTENT:
            return part
        new = self._named(kind, part)
        suffix = re.search(r"\.\w{2,5}$", part) if kind == "file" and new != part else None
        owner = re.match(r"(?:vm|base|subvol|basevol)-\d+-", part) if new != part else None
        return (owner[0] if owner else "") + new + (suffix[0] if suffix else "")

    def _upid(self, text: str) -> str:
        parts = text.split(":")
        if len(parts) <= 7:
            return REMOVED
        parts[1], parts[7] = self._named("node", parts[1]), self._named("user", parts[7])
        parts[6] = self._subject(parts[6])
        return ":".join(parts)

    def _subject(self, text: str) -> str:
        """Replace what a task is about: a guest, its disks, or something with a name."""
        return text if _GUESTS.fullmatch(text) else self._words_of(text, strict=True)

    def _sentence(self, text: str) -> str:
        """Replace quoted text, which is mostly a name or a command, except for known words."""
        found, last = [], 0
        for quoted in _QUOTED.finditer(text):
            found += [self._words_of(text[last : quoted.start()]), self._words_of(quoted[0], strict=True)]
            last = quoted.end()
        return "".join([*found, self._words_of(text[last:])])

    def _words_of(self, text: str, strict: bool = False) -> str:
        """Replace all words at once, so that an inserted name is not mistaken for one of the cluster."""
        return _TOKEN.sub(lambda match: self._token(match.lastgroup or "", match[0], strict), text)

    def _token(self, kind: str, text: str, strict: bool) -> str:
        match kind:
            case "mac":
                return self._mac(text)
            case "ip":
                return self._address(text)
            case "path":
                return "/".join(self._part(part) for part in text.split("/"))
            case "account":
                return self._account(text)
            case "host":
                return self._word(text) or REMOVED
        known = self._word(text)
        if known is not None:
            return known
        strange = not _common(text) if strict else _HOST.fullmatch(text) and not _FILE.search(text)
        return REMOVED if strange else text

    def _word(self, word: str) -> str | None:
        """Replace a name, or a host name that starts with one."""
        label, dot, _domain = word.partition(".")
        return self._words.get(word) or (self._words.get(label) if dot else None)

    def _account(self, text: str) -> str:
        """``user@realm!token``, an address of mail, ``root@host``, or ``volume@snapshot``."""
        user, _at, rest = text.partition("@")
        known = self._new.get(("user", text)) or self._new.get(("user", text.partition("!")[0]))
        if known is not None:
            return known
        return f"{self._part(user)}@{self._part(rest)}"

    def _part(self, part: str) -> str:
        """Replace a part of a path that is in no field."""
        name, at, snapshot = part.partition("@")
        if at:
            return f"{self._part(name)}@{self._part(snapshot)}"
        if _IP.fullmatch(part):
            return self._address(part)
        if ":" in part:
            return ":".join(self._part(item) for item in part.split(":"))
        if _STATE.match(part):
            return self._volume_part(part)
        new = self._new.get(("part", part)) or self._new.get(("file", part)) or self._word(part)
        return new or (part if _common(part) else REMOVED)

    def _address(self, text: str) -> str:
        if _MAC.fullmatch(text):
            return self._mac(text)
        head, slash, prefix = text.partition("/")
        try:
            address = ipaddress.ip_address(head)
        except ValueError:
            return self._named("host", text)
        bits = address.max_prefixlen
        # A network stays one: the bits after its prefix are all zero.
        length = int(prefix) if slash and prefix.isdigit() and int(prefix) <= bits else bits
        number = int(address)
        is_network = length < bits and number & ((1 << (bits - length)) - 1) == 0
        new = self._scramble(number, bits, length if is_network else bits)
        made = ipaddress.IPv4Address(new) if bits == 32 else ipaddress.IPv6Address(new)
        return f"{made}{slash}{prefix}"

    def _scramble(self, number: int, bits: int, length: int) -> int:
        """Flip each bit or not depending on the bits before it, so that common prefixes remain common."""
        result = 0
        for position in range(length):
            shift = bits - 1 - position
            before = number >> (shift + 1)
            seed = self._key + f"{bits}/{position}/{before}".encode()
            turned = hashlib.sha256(seed).digest()[0] & 1
            result |= (((number >> shift) & 1) ^ turned) << shift
        return result

    def _mac(self, text: str) -> str:
        digest = hashlib.sha256(self._key + text.upper().encode()).digest()
        return ":".join(f"{byte:02X}" for byte in (0x02, *digest[:5]))


def _common(word: str) -> bool:
    """Whether a word says nothing about the cluster."""
    return bool(_PLAIN.fullmatch(word) or _VOLUME.match(word) or _KEPT["part"].match(word) or word.lower() in _COMMAND)
