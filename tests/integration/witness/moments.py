# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The moments of an undisturbed run: each write, and each wait in which the cluster has become different."""

import re
from collections import Counter
from dataclasses import dataclass

from pve_lab.pve.daemons import transient_units
from tests.integration.witness.goals import TARGET, works

WRITE, RECORD, WAIT = "write", "record", "wait"
_LONG_TASKS = ("qmigrate", "vzmigrate", "qmmove", "move_volume", "qmshutdown", "vzshutdown")
_COMMANDS = {
    "reboot": r"systemd-run .*reboot|systemctl (--\S+ )*reboot",
    "install": r"start-stop-daemon .*--start",
    "maintenance-on": r"node-maintenance enable",
    "maintenance-off": r"node-maintenance disable",
    "lrm": r"systemctl (start|stop|restart) pve-ha-lrm",
    "ha": r"ha-manager (set|add|remove|groupset|rules|crm-command)",
    "guest": r"\b(qm|pct) (set|start|stop|shutdown|unlock)",
    "zfs": r"\bzfs (clone|destroy|promote|rename|rollback|set|snapshot)",
}
"""The commands in a shell that are writes."""


def is_write(method, path):
    """Return whether a request is known to change the cluster. :param method: ``SH`` if the path is a command."""
    if method == "SH":
        return any(re.search(pattern, path) for pattern in _COMMANDS.values())
    return method != "GET" and not path.endswith("/monitor") and "/agent" not in path


@dataclass(frozen=True)
class Moment:
    """:ivar guest: the one that the run has dealt with last. :ivar target: where it has sent a guest last.

    :ivar news: the write, or all that has changed since the last moment. It is empty for the first moment of its kind.
    :ivar write: the path of the request, or the pattern of the command.
    """

    name: str
    kind: str
    guest: int
    target: str
    news: str
    write: str = ""


class Moments:
    """Names moments by what happens in them, so that a row keeps its name when other steps change."""

    def __init__(self, cluster):
        self._cluster = cluster
        self._counts = Counter()
        self._guest, self._target = min(cluster.fs.vmlist), TARGET
        self._state = self._look()
        self._records, self._kinds = set(), set()

    def of_write(self, method, path, params):
        """Return the moment of a write, or None for one that is like an earlier one, or changes nothing."""
        if method == "SH":
            kinds = [kind for kind, pattern in _COMMANDS.items() if re.search(pattern, path)]
            return self._moment(f"sh:{kinds[0]}", WRITE, write=_COMMANDS[kinds[0]]) if kinds else None
        if path.startswith("/pools"):
            return self._of_record(method, params)
        if not is_write(method, path):
            return None
        target = params.get("target") or params.get("node")
        if target in self._cluster.nodes and target != self._cluster.guest(self._guest).node:
            self._target = target
        words = [word for word in path.split("/")[1:] if word not in ("cluster", "nodes", "qemu", "lxc", "status")]
        words = ["task" if word.startswith("UPID") else word for word in words if word != "resources"]
        return self._moment(f"{method.lower()}:{'.'.join(words)}", WRITE, write=path)

    def _of_record(self, method, params):
        """A lock surrounds each write of a record, and most of these only renew its lease."""
        comment = params.get("comment", "") if method == "PUT" else ""
        text = method + re.sub(r"\b\d{9,}\b", "", comment)
        if text in self._records:
            return None
        self._records.add(text)
        return self._moment("record" if method == "PUT" else f"{method.lower()}:lock", RECORD)

    def of_wait(self):
        """Return the moment within a wait, or None if nothing has changed since the last one."""
        before, self._state = self._state, self._look()
        new = [word for word in self._state if word not in before]
        return self._moment(f"wait:{new[0]}", WAIT, " ".join(new)) if new else None

    def after_write(self):
        """What a write has changed at once is part of its moment."""
        self._state = self._look()

    def _look(self):
        cluster = self._cluster
        words = []
        for name, node in cluster.nodes.items():
            words += [f"{name}.{'up' if node.member else 'away'}"]
            words += [f"{name}.stopping"] if node.shutting_down else []
            words += [f"{name}.installed"] if not node.packages_pending else []
            words += [f"{name}.script"] if "active" in transient_units(cluster, node).values() else []
            words += [f"{name}.{cluster.ha.status.node_status.get(name)}"]
            words += [f"{job}.replicates" for job, state in node.replication_state.items() if "pid" in state]
        words += [f"{task.id}.{task.type}" for task in cluster.tasks.running() if task.type in _LONG_TASKS]
        for vmid, entry in cluster.fs.vmlist.items():
            words += [f"{vmid}.{'runs' if works(cluster, vmid) else 'off'}.{entry.node}"]
        for sid, service in cluster.ha.status.services.items():
            words += [f"{sid.partition(':')[2]}.frozen"] if service.state == "freeze" else []
        return words

    def _moment(self, name, kind, news="", write=""):
        guests = [int(word) for word in re.findall(r"\b\d{3}\b", name) if int(word) in self._cluster.fs.vmlist]
        self._guest = guests[0] if guests else self._guest
        self._counts[name] += 1
        number = self._counts[name]
        name = name if number == 1 else f"{name}~{number}"
        news = (news or name) if kind in self._kinds else ""
        self._kinds.add(kind)
        return Moment(name, kind, self._guest, self._target, news, write)
