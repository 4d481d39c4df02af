# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Why a migration or a disk move has failed, where its log only shows a symptom, and what cures that.

See docs/proxmox-ve.md §18.8.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass

from ...common.names import Comment, NodeName, TaskId
from ..software.backports import SENDS_ENCRYPTED

ROOT_KEY = "root-key"
HOST_KEY = "host-key"
LOGIN = "login"
MAPPING = "lvm-mapping"
CLOUDINIT = "cloudinit"
SIZES = "sizes"
TAINT = "taint"
ENCRYPTED = "encrypted"

_KEY = "~root/.ssh/id_rsa"
DAMAGED_KEY = r'Load key "\S+/\.ssh/id_rsa": (?:invalid format|error in libcrypto).*Permission denied \(publickey'
_SYMPTOMS = (
    (HOST_KEY, r"Host key verification failed"),
    (ROOT_KEY, DAMAGED_KEY),
    (LOGIN, r"Permission denied \(publickey"),
    (MAPPING, r"can't activate [^\n]*create ioctl on (\w[\w.+-]*) [^\n]*Device or resource busy"),
    (CLOUDINIT, r"volume '\S+/vm-\d+-cloudinit' already exists\n.*storage migration for '([\w.-]+:vm-\d+-cloudinit)'"),
    (SIZES, r"Source and target image have different sizes"),
    (TAINT, r"Insecure dependency in \w+ while running with -T switch"),
    (ENCRYPTED, r"may not be sent with properties without the raw flag"),
)
"""The pattern by which each symptom is recognized in a log. The first that matches counts.

The text of a group ends up in a command, so a group only takes characters that a shell leaves alone.
"""
_TO_STORAGE = re.compile(r"-cloudinit' to storage '([\w.-]+)'")


@dataclass(frozen=True, slots=True)
class Symptom:
    """A failure that was recognized in a log.

    :ivar subject: the mapping or the volume that is in the way.
    """

    kind: str
    subject: Comment = ""

    @property
    def is_about_ssh(self) -> bool:
        """Whether SSH between the nodes has failed, which affects every guest on that route."""
        return self.kind in (HOST_KEY, ROOT_KEY, LOGIN)


@dataclass(frozen=True, slots=True)
class FailedMove:
    """A recent migration that has failed with a known symptom, and that nothing has shown to be cured."""

    upid: TaskId
    vmid: int
    source: NodeName
    target: NodeName
    symptom: Symptom

    def would_hit(self, vmid: int, source: str, target: str) -> bool:
        """Return whether another move would fail for the same cause."""
        if self.symptom.kind == ROOT_KEY:
            return source == self.source
        if self.symptom.is_about_ssh:
            return (source, target) == (self.source, self.target)
        return (vmid, target) == (self.vmid, self.target)


@dataclass(frozen=True, slots=True)
class Explanation:
    """The cause behind a symptom and its cure, each as a part of a sentence."""

    cause: str
    cure: str

    @property
    def sentences(self) -> str:
        """The cause and the fix as two sentences, with a leading space."""
        return f" The cause: {self.cause}. To fix that, {self.cure}."


def find_symptom(lines: Iterable[str]) -> Symptom | None:
    """Return the symptom in the log of a failed task or replication run, if it is a known one."""
    text = "\n".join(lines)
    for kind, pattern in _SYMPTOMS:
        if match := re.search(pattern, text, re.DOTALL):
            subject = match[1] if match.groups() else ""
            if kind == CLOUDINIT and (storage := _TO_STORAGE.search(text)):
                subject = f"{storage[1]}:{subject.partition(':')[2]}"
            return Symptom(kind, subject)
    return None


def new_root_key_command() -> str:
    """Return the command that replaces the SSH key of root.

    Proxmox VE only makes one if the old one is gone.
    """
    return f"mv {_KEY} {_KEY}.old && mv {_KEY}.pub {_KEY}.pub.old && pvecm updatecerts"


def encryption_upgrade_advice(nodes: str) -> str:
    """Return the advice to upgrade nodes so that they can send encrypted volumes.

    :param nodes: the nodes as the message names them, the receiver first.
    """
    return f"upgrade {nodes} to {SENDS_ENCRYPTED.package} {SENDS_ENCRYPTED.first} or later (Proxmox VE 9.2)"


def explain_move(symptom: Symptom, source: str, target: str) -> Explanation:
    """Return the cause and the cure for the migration of a guest."""
    subject = symptom.subject
    explanations = {
        HOST_KEY: Explanation(
            f"{source} does not know the SSH host key of {target}, as after a reinstallation",
            f"publish that key on {target} (`pvecm updatecerts`)",
        ),
        ROOT_KEY: Explanation(
            f"{_KEY} on {source} is damaged, so it cannot log in to other nodes",
            f"restore that file, or make a new key on {source} (`{new_root_key_command()}`)",
        ),
        LOGIN: Explanation(
            f"{target} does not accept the SSH key of root on {source}",
            f"publish the keys on {source} and on {target} (`pvecm updatecerts`), and let root log in to {target}",
        ),
        MAPPING: Explanation(
            f"{target} still has an old device mapping for this LVM volume, so it cannot activate the volume",
            f"remove the mapping on {target} (`dmsetup remove {subject}`), which keeps the data and is refused while"
            " the mapping is in use",
        ),
        CLOUDINIT: Explanation(
            f"{target} still has an old cloud-init volume of the VM, as after a failover, and its name cannot change",
            f"delete it on {target} (`pvesm free {subject}`); it only has generated data",
        ),
        SIZES: Explanation(
            "the target storage makes a larger volume than was asked for, and a live copy needs equal sizes",
            "move it while the VM is off",
        ),
        TAINT: Explanation(
            "the API refuses a value that storage code has not checked, which is mostly a bug of a vendor's plugin",
            "update the storage plugin, or move it on the command line of the node, which has no such check",
        ),
        ENCRYPTED: Explanation(
            f"the Proxmox VE on {source} cannot send encrypted ZFS volumes",
            encryption_upgrade_advice(f"{target} and then {source}"),
        ),
    }
    return explanations[symptom.kind]


def explain_disk_move(symptom: Symptom, node: str, arguments: str | None) -> Explanation | None:
    """Return the cause and the cure for a move to another storage; None for symptoms of other moves.

    :param arguments: the arguments of ``qm disk move`` for the same move; None for a container.
    """
    if symptom.kind not in (MAPPING, SIZES, TAINT):
        return None
    explanation = explain_move(symptom, node, node)
    if symptom.kind == TAINT and arguments is not None:
        return Explanation(
            explanation.cause,
            f"update the storage plugin, or move the disk on {node} without the API (`qm disk move {arguments}`),"
            " which keeps the source as an unused disk",
        )
    return explanation
