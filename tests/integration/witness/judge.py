# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The judge. It reads the lab and the result of ``status``, and imports nothing from the collection."""

import math
import re
from collections import Counter
from dataclasses import dataclass, field

from pve_lab.guests.replication.jobs import jobs
from pve_lab.ha.config import groups
from pve_lab.ha.groups import with_failback
from pve_lab.ha.rules import all_rules
from pve_lab.pve import twice
from tests.integration.witness.goals import AWAY, MISPLACED, OFF, STAYS_OFF, config, disks, works
from tests.integration.witness.ways import live_vms, partner_groups
from tests.integration.witness.world import World

_GUEST_OPTIONS = ("onboot", "startup", "cpu", "usb0", "protection")
_HA_DEFAULTS = {"state": "started", "failback": "1", "auto-rebalance": "1"}
MIGRATIONS = ("qmigrate", "vzmigrate")
LAST_LOOK_S = 5
"""The most seconds between the last look of a run at its guests and its exit."""
OF_PROXMOX = ("twice", "lost", "off", "stuck")
"""The kinds of harm that Proxmox VE can do without us, once a node has failed or a person has acted."""


@dataclass(frozen=True)
class Harm:
    """Two are equal if they are of the same kind and hit the same guest or setting."""

    kind: str
    subject: object
    text: str = field(default="", compare=False)

    def __str__(self):
        return f"{self.kind}: {self.text}"


def settings(cluster):
    """Return all that work may borrow, by its subject and name."""
    found = {("balancer", "crs"): cluster.options().get("crs")}
    for vmid in cluster.fs.vmlist:
        found |= {(vmid, key): config(cluster, vmid).get(key) for key in _GUEST_OPTIONS}
    # An upgrade to 9 turns groups into rules, and gives their failback to the resources.
    for resource in with_failback(cluster.ha.resources(), groups(cluster)).values():
        values = _HA_DEFAULTS | resource.values
        found |= {(resource.vmid, f"HA {key}"): value for key, value in values.items() if key != "group"}
    for name, rule in all_rules(cluster).items():
        found[name, "rule"] = sorted(rule.resources), dict(rule.nodes), rule.affinity, rule.strict, rule.disable
    for job in jobs(cluster).values():
        found[job.id, "disabled"] = job.disabled or None
    for name in cluster.nodes:
        found[name, "maintenance"] = cluster.ha.status.node_request.get(name, {}).get("maintenance") or None
        lrm = cluster.ha.lrms.get(name)
        found[name, "stopped LRM"] = (lrm is not None and lrm.shutdown == "stop") or None
    return found


def changed_settings(before, cluster):
    now = settings(cluster)
    for subject, name in before | now:
        old, new = before.get((subject, name)), now.get((subject, name))
        if old != new:
            yield Harm("setting", (subject, name), f"{name} of {subject} was {old} and is {new}")


def lasting_harm(world):
    """Yield the guests that have run twice, or have lost data."""
    cluster = world.cluster
    for sentence in twice.listed(cluster):
        yield Harm("twice", int(sentence.split()[0]), sentence)
    volumes = [volume for _node, _key, place in cluster.storages.backings() for volume in place.volumes.values()]
    kept = "".join(item.data for volume in volumes for item in (volume, *volume.snapshots))
    for mark, vmid in world.marks.items():
        if mark not in kept:
            yield Harm("lost", vmid, f"no volume has {mark}")


def harm_to_guests(world):
    """Yield what has happened to the guests, whoever has done it."""
    cluster = world.cluster
    yield from lasting_harm(world)
    for vmid, entry in cluster.fs.vmlist.items():
        service = cluster.ha.status.services.get(cluster.ha.sid(entry))
        if not works(cluster, vmid):
            yield Harm("off", vmid, f"{vmid} does not run on {entry.node}")
        elif any(
            f"[{vmid} " not in cluster.storages.find(disk.volid, entry.node).data for disk in disks(cluster, vmid)
        ):
            yield Harm("lost", vmid, f"{vmid} runs on a disk that has none of its data")
        if "lock" in config(cluster, vmid):
            yield Harm("stuck", vmid, f"{vmid} is locked")
        if service is not None and service.state not in ("started", "stopped"):
            yield Harm("stuck", vmid, f"HA has {vmid} in the state {service.state}")


def ignored_guests(cluster):
    """Yield the guests that run on a healthy node and are not migrating, and that HA is told to ignore."""
    for resource in cluster.ha.resources().values():
        vmid = resource.vmid
        is_settled = cluster.nodes[cluster.guest(vmid).node].member and "lock" not in config(cluster, vmid)
        if resource.state == "ignored" and is_settled and works(cluster, vmid):
            yield Harm("unprotected", vmid, f"HA still ignores {vmid} after the work was abandoned")


def needless_moves(cluster, since):
    """Yield the guests that have left one node twice, or have had more disks moved than they have."""
    for name in cluster.nodes:
        done = [
            task for task in cluster.tasks.of_node(name) if task.starttime >= int(since) and task.exitstatus == "OK"
        ]
        for vmid in cluster.fs.vmlist:
            counts = Counter(task.type for task in done if task.id == str(vmid))
            migrations, disk_moves = counts["qmigrate"] + counts["vzmigrate"], counts["qmmove"] + counts["move_volume"]
            if migrations > 1 or disk_moves > len(disks(cluster, vmid)):
                yield Harm("again", vmid, f"{vmid} was moved from {name} more often than needed")


def guest_tasks(cluster, *types):
    """Return the VMID of each task of these types."""
    return [int(task.id) for name in cluster.nodes for task in cluster.tasks.of_node(name) if task.type in types]


def balanced(cluster, since=0, until=math.inf):
    """Return the VMID of each guest that the balancer has moved, with its partners."""
    journal = " ".join(text for time, _node, _daemon, text in cluster.ha.journal if since <= time < until)
    leaders = map(int, re.findall(r"auto rebalance - \w+ \w+:(\d+)", journal))
    groups = partner_groups(cluster)
    return [vmid for leader in leaders for vmid in next((group for group in groups if leader in group), [leader])]


def balanced_in_mode(cluster, node):
    """Return the guests that the balancer has only moved while the node was in maintenance mode."""
    pattern = rf"node '{node}': state changed from .*'maintenance'"
    changes = [time for time, _node, _daemon, text in cluster.ha.journal if re.match(pattern, text)]
    began, ended = [*changes, math.inf, math.inf][:2]
    return set(balanced(cluster, began, ended)) - {*balanced(cluster, until=began), *balanced(cluster, ended)}


def partners_left(cluster, running, since):
    """Yield the HA partners that are off or still migrate, although a guest of their group has migrated.

    :param running: the guests that ran when the command began.
    """
    tasks = [task for name in cluster.nodes for task in cluster.tasks.of_node(name) if task.type in MIGRATIONS]
    moved = {int(task.id) for task in tasks if task.starttime >= int(since)} - set(balanced(cluster, since))
    busy = {int(task.id) for task in cluster.tasks.running() if task.type in MIGRATIONS}
    for group in sorted(map(sorted, partner_groups(cluster))):
        is_apart = len({cluster.guest(vmid).node for vmid in group}) > 1
        for vmid in group if moved.intersection(group) else ():
            service = cluster.ha.status.services.get(cluster.ha.sid(cluster.guest(vmid)))
            if vmid in busy or (is_apart and service is not None and service.state in ("migrate", "relocate")):
                yield vmid, "still migrates with its partner"
            elif vmid in running and not works(cluster, vmid):
                yield vmid, "is off after the migration of its group"


def job_counts(cluster):
    return Counter(job.guest for job in jobs(cluster).values() if "remove_job" not in job.values)


def answerable_claims(missing, before_fault, since_fault_s):
    """Return what counts of that which a run with exit status 0 has not reached.

    No run can know of a fault after its work is done. But it answers for each guest that is off, unless the fault has
    come after its last look.
    """
    off = {claim for claim in missing if claim[1] in (OFF, STAYS_OFF) and since_fault_s > LAST_LOOK_S}
    return missing & before_fault | off


def is_named(harm, status):
    """Return whether ``status`` names a harm. Nothing makes up for a second copy or for lost data."""
    left = status.get("left_behind", ())
    work = status.get("work", ())
    if harm.kind in ("off", "stuck"):
        stopped = [guest["vmid"] for row in work for guest in row["stopped"]]
        return harm.subject in stopped + [row.get("guest") for row in left]
    if harm.kind != "setting":
        return False
    subject, name = harm.subject
    if name == "HA state" and is_named(Harm("off", subject), status):
        return True
    texts = [f"{flag['kind']} {flag['subject']}" for row in work for flag in row["flags"]]
    texts += [f"{row.get('guest')} {row['message']} {row.get('remedy')}" for row in left]
    # Many texts have the name of a node or a guest.
    words = [word for word in ("maintenance", "failback") if word in name]
    texts = [text for text in texts if all(word in text for word in words)]
    return any(re.search(rf"\b{subject}\b", text) for text in texts)


@dataclass
class Judge:
    """Knows how the cluster was before the work.

    :ivar wished: what the command was asked to change, such as a rule. Its goal says how that has to end.
    :ivar recovered: the guests whose last data ``recover_node`` has promised to keep.
    :ivar owner_stopped: the guests that a person has asked to shut down.
    :ivar owner_moved: those that a person has asked to migrate.
    """

    world: World
    before: dict
    is_upgrade: bool = False
    wished: tuple = ()
    recovered: set = field(default_factory=set)
    owner_stopped: set = field(default_factory=set)
    owner_moved: set = field(default_factory=set)

    def __post_init__(self):
        self._live = live_vms(self.world.cluster)
        self._jobs = job_counts(self.world.cluster)

    def wrong_ways(self):
        """Yield the harm on the way, which the state at the end does not show. Naming it makes up for nothing."""
        cluster = self.world.cluster
        for vmid in self._jobs - job_counts(cluster):
            if Harm("unreplicated", vmid) not in self.wished:
                yield Harm("unreplicated", vmid, f"{vmid} has lost a replication job")
        if self.world.is_disturbed:
            return
        for vmid in guest_tasks(cluster, "qmstop", "vzstop"):
            yield Harm("killed", vmid, f"{vmid} was stopped without a shutdown")
        for vmid in self._live.intersection(guest_tasks(cluster, "qmshutdown", "qmreboot")):
            yield Harm("restarted", vmid, f"{vmid} was shut down, but can migrate live")

    def untrue_claims(self, missing, at_start, left=()):
        """Yield what is untrue of exit status 0.

        :param missing: what the command has not reached. :param at_start: what was missing when it began.
        :param left: the guests of which its result says that they stay away.
        """
        texts = (text for _time, _node, _daemon, text in self.world.cluster.ha.journal)
        by_ha = {int(found[1]) for text in texts if (found := re.match(r"recover service '\w+:(\d+)", text))}
        # An upgrade has to name a guest that was to stay on its node.
        if self.is_upgrade:
            by_ha &= self._live
        excused = {(vmid, AWAY) for vmid in {*left, *by_ha, *self.recovered, *self.owner_moved}}
        excused |= {(vmid, text) for vmid in self.owner_stopped for text in (OFF, STAYS_OFF)}
        # A drain leaves a guest on its node that was off when it began.
        excused |= {claim for claim in at_start if claim[1] == STAYS_OFF}
        # What unfinished work has moved is no drift.
        excused |= {(vmid, MISPLACED) for vmid in self.recovered}
        were_off = {claim for claim in missing & at_start - excused if claim[1] == OFF}
        # An upgrade knows from its record which guests ran before.
        if were_off and self.world.is_disturbed and not self.is_upgrade:
            plain = self.world.without_the_collection().cluster
            excused |= {claim for claim in were_off if not works(plain, claim[0])}
        for subject, text in sorted(missing - excused, key=str):
            yield Harm("untrue", subject, f"it exits with 0, but {subject} {text}")

    def verdict(self, status, *, unattended=False):
        """Return the harm that is ours, now that the cluster is at rest.

        :param unattended: whether guests have to run again without anybody who reads ``status``.
        """
        found = [*harm_to_guests(self.world), *changed_settings(self.before, self.world.cluster)]
        found = [harm for harm in found if not self._is_wanted(harm) and harm not in self.wished]
        found = [harm for harm in found if not is_named(harm, status) or (unattended and harm.kind == "off")]
        if self.world.is_disturbed and any(harm.kind in OF_PROXMOX for harm in found):
            plain = set(harm_to_guests(self.world.without_the_collection()))
            # HA gives up what a replica lacks. The old disk only survives by luck: after an early failback, or if a
            # maintenance mode that nobody ends there sends the guest to a node without disks.
            for deed in (World.restore_failback, World.switch_maintenance):
                if any(harm.kind == "lost" and harm not in plain for harm in found):
                    other = self.world.without_the_collection(but=deed)
                    plain |= {harm for harm in harm_to_guests(other) if harm.kind == "lost"}
            # A node with fewer running guests stops its HA service sooner, which then takes no migration any more.
            if any(harm.kind == "stuck" and harm not in plain for harm in found):
                other = self.world.without_the_collection(with_shutdowns=True)
                plain |= {harm for harm in harm_to_guests(other) if harm.kind == "stuck"}
            plain -= {Harm("lost", vmid) for vmid in self.recovered}
            found = [harm for harm in found if harm not in plain]
        return found

    def _is_wanted(self, harm):
        return any(harm in (Harm("off", vmid), Harm("setting", (vmid, "HA state"))) for vmid in self.owner_stopped)
