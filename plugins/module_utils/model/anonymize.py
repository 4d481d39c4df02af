# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Anonymizes a snapshot for a bug report by replacing the names of people, places and machines.

Everything else is kept. The same name gets the same replacement everywhere, in error texts and UPIDs too, and the same
snapshot always gives the same result. Addresses keep their prefixes in common, so that networks still hold the
addresses that were in them.
"""

from __future__ import annotations

import hashlib
import ipaddress
import re

from ..common.codec import deserialize, serialize
from ..common.propstring import natural_sort_key
from .state import ClusterState

REMOVED = "(removed)"

_KINDS = "node guest storage cluster pool tag bridge zone mapping rule user job snapshot cpu host part file".split()
_PREFIXES = {"bridge": "net", "cpu": "custom-cpu", "part": "dir"}
"""The prefix of the numbered replacement names. Other kinds use their own name, as in ``node1``."""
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
"""Words that reveal nothing: short words, numbers, names of system snapshots, and files and keys of guests."""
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
    """Return a copy of the snapshot in which all names and addresses are replaced."""
    names = _NameReplacer(state)
    return deserialize(ClusterState, serialize(state), names.replace)


class _NameReplacer:
    """The replacement for each name in a snapshot.

    It goes through the snapshot twice, so that the numbers do not depend on the order in which names are met.
    """

    def __init__(self, state: ClusterState) -> None:
        self._seen: dict[str, set[str]] = {kind: set() for kind in _KINDS}
        self._new: dict[tuple[str, str], str] = {}
        self._words: dict[str, str] = {}
        self._key = b""
        deserialize(ClusterState, serialize(state), self.replace)
        for kind, found in self._seen.items():
            for number, name in enumerate(sorted(found, key=natural_sort_key), 1):
                self._new[kind, name] = f"{_PREFIXES.get(kind, kind)}{number}"
        # In running text the kind of a word is not known: nodes go before guests, and so on.
        words = [(name, new) for (kind, name), new in self._new.items() if kind not in ("part", "file", "tag")]
        self._words = dict(reversed(words))
        self._key = hashlib.sha256("\0".join(sorted(self._words)).encode()).digest()

    def replace(self, kind: str, text: str) -> str:
        """Return the anonymized form of a text of the given kind (see :mod:`names`)."""
        match kind:
            case "comment":
                return REMOVED if text else ""
            case "sentence":
                return self._replace_sentence(text)
            case "subject":
                return self._replace_subject(text)
            case "volume":
                return self._replace_volume(text)
            case "path":
                return "/".join(self._replace_name("part", part) for part in text.split("/"))
            case "daemon":
                return self._replace_name("node" if text in self._seen["node"] else "part", text)
            case "address":
                return re.sub(r"[^\s,;]+", lambda match: self._replace_address(match[0]), text)
            case "upid":
                return self._replace_upid(text)
            case _:
                return self._replace_name(kind, text)

    def _replace_name(self, kind: str, name: str) -> str:
        """Return the replacement for a name; in the first pass, only record the name."""
        kept = _KEPT.get(kind)
        if name and not (kept and kept.match(name)) and not (kind == "file" and name.isdigit()):
            self._seen[kind].add(name)
        return self._new.get((kind, name), name)

    def _replace_volume(self, text: str) -> str:
        """Anonymize a volume ID or path, part by part."""
        storage, colon, rest = text.partition(":")
        if not colon:
            return "/".join(self._replace_volume_part(part, "part") for part in text.split("/"))
        volume = "/".join(self._replace_volume_part(part) for part in rest.split("/"))
        return f"{self._replace_name('storage', storage)}:{volume}"

    def _replace_volume_part(self, part: str, kind: str = "file") -> str:
        """Anonymize one part of a volume ID, keeping the standard names of disks and content types."""
        if match := _STATE.match(part):
            return f"{match[1]}{self._replace_name('snapshot', match[2])}{match[3] or ''}"
        if _VOLUME.match(part) or part in _CONTENT:
            return part
        new = self._replace_name(kind, part)
        if new == part:
            return part
        suffix = re.search(r"\.\w{2,5}$", part) if kind == "file" else None
        owner = re.match(r"(?:vm|base|subvol|basevol)-\d+-", part)
        return (owner[0] if owner else "") + new + (suffix[0] if suffix else "")

    def _replace_upid(self, text: str) -> str:
        """Anonymize the node, subject and user in a task ID."""
        parts = text.split(":")
        if len(parts) <= 7:
            return REMOVED
        parts[1] = self._replace_name("node", parts[1])
        parts[7] = self._replace_name("user", parts[7])
        parts[6] = self._replace_subject(parts[6])
        return ":".join(parts)

    def _replace_subject(self, text: str) -> str:
        """Anonymize the subject of a task, unless it only names guests or disks by number."""
        return text if _GUESTS.fullmatch(text) else self._replace_words(text, strict=True)

    def _replace_sentence(self, text: str) -> str:
        """Anonymize a message.

        Quoted text is mostly a name or a command, so only known words are kept in it.
        """
        found, last = [], 0
        for quoted in _QUOTED.finditer(text):
            found += [self._replace_words(text[last : quoted.start()]), self._replace_words(quoted[0], strict=True)]
            last = quoted.end()
        return "".join([*found, self._replace_words(text[last:])])

    def _replace_words(self, text: str, strict: bool = False) -> str:
        """Anonymize all words of a text in one pass, so that no replacement is replaced again."""
        return _TOKEN.sub(lambda match: self._replace_token(match.lastgroup or "", match[0], strict), text)

    def _replace_token(self, kind: str, text: str, strict: bool) -> str:
        """Anonymize one address, path, account, host or word of a text.

        :param strict: remove every unknown word, not only those that look like host names.
        """
        match kind:
            case "mac":
                return self._replace_mac(text)
            case "ip":
                return self._replace_address(text)
            case "path":
                return "/".join(self._replace_path_part(part) for part in text.split("/"))
            case "account":
                return self._replace_account(text)
            case "host":
                return self._known_replacement(text) or REMOVED
        known = self._known_replacement(text)
        if known is not None:
            return known
        if strict:
            return text if _is_generic_word(text) else REMOVED
        is_host_name = _HOST.fullmatch(text) and not _FILE.search(text)
        return REMOVED if is_host_name else text

    def _known_replacement(self, word: str) -> str | None:
        """Return the replacement for a known name, or for a host name that starts with one; else None."""
        label, dot, _domain = word.partition(".")
        return self._words.get(word) or (self._words.get(label) if dot else None)

    def _replace_account(self, text: str) -> str:
        """Anonymize ``user@realm!token``, a mail address, ``root@host`` or ``volume@snapshot``."""
        user, _at, rest = text.partition("@")
        known = self._new.get(("user", text)) or self._new.get(("user", text.partition("!")[0]))
        if known is not None:
            return known
        return f"{self._replace_path_part(user)}@{self._replace_path_part(rest)}"

    def _replace_path_part(self, part: str) -> str:
        """Anonymize one part of a path that occurs in free text."""
        name, at, snapshot = part.partition("@")
        if at:
            return f"{self._replace_path_part(name)}@{self._replace_path_part(snapshot)}"
        if _IP.fullmatch(part):
            return self._replace_address(part)
        if ":" in part:
            return ":".join(self._replace_path_part(item) for item in part.split(":"))
        if _STATE.match(part):
            return self._replace_volume_part(part)
        new = self._new.get(("part", part)) or self._new.get(("file", part)) or self._known_replacement(part)
        return new or (part if _is_generic_word(part) else REMOVED)

    def _replace_address(self, text: str) -> str:
        """Anonymize an IP address, a network, a MAC address or a host name."""
        if _MAC.fullmatch(text):
            return self._replace_mac(text)
        head, slash, prefix = text.partition("/")
        try:
            address = ipaddress.ip_address(head)
        except ValueError:
            return self._replace_name("host", text)
        bits = address.max_prefixlen
        # A network address stays a network address: the bits after its prefix are all zero.
        length = int(prefix) if slash and prefix.isdigit() and int(prefix) <= bits else bits
        number = int(address)
        is_network = length < bits and number & ((1 << (bits - length)) - 1) == 0
        new = self._scramble(number, bits, length if is_network else bits)
        scrambled = ipaddress.IPv4Address(new) if bits == 32 else ipaddress.IPv6Address(new)
        return f"{scrambled}{slash}{prefix}"

    def _scramble(self, number: int, bits: int, length: int) -> int:
        """Flip each bit or not depending on the bits before it, so that common prefixes remain common."""
        result = 0
        for position in range(length):
            shift = bits - 1 - position
            before = number >> (shift + 1)
            seed = self._key + f"{bits}/{position}/{before}".encode()
            flip = hashlib.sha256(seed).digest()[0] & 1
            result |= (((number >> shift) & 1) ^ flip) << shift
        return result

    def _replace_mac(self, text: str) -> str:
        """Return a made-up MAC address, always the same one for the same input."""
        digest = hashlib.sha256(self._key + text.upper().encode()).digest()
        return ":".join(f"{byte:02X}" for byte in (0x02, *digest[:5]))


def _is_generic_word(word: str) -> bool:
    """Return whether a word reveals nothing about the cluster."""
    return bool(_PLAIN.fullmatch(word) or _VOLUME.match(word) or _KEPT["part"].match(word) or word.lower() in _COMMAND)
