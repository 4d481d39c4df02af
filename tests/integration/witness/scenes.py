# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The commands, each with a small cluster, and what has to be true when one exits with 0.

Guests leave ``SOURCE``. Each of them has ``onboot`` or HA, so a plain reboot brings all of them back.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial

from tests.integration.witness import goals
from tests.integration.witness.goals import SOURCE, TARGET
from tests.integration.witness.judge import Harm

STORAGES = {
    "nas": {"type": "nfs", "server": "10.0.0.5", "export": "/pve", "content": "images,rootdir"},
    "san": {"type": "nfs", "server": "10.0.0.6", "export": "/pve", "content": "images,rootdir"},
    "tank": {"type": "zfspool", "pool": "tank/vm", "content": "images,rootdir", "size": "1T"},
}
PLAIN, HA_VM, PREFERS, STAYS, HA_STAYS, DEVICE, CONTAINER, HA_CONTAINER = 100, 101, 102, 103, 104, 105, 200, 201
FAILS_BACK = 106
GUESTS = {
    PLAIN: {"onboot": 1, "disk": "tank:1G", "replicate": [TARGET]},
    HA_VM: {"ha": True},
    PREFERS: {"ha": True, "disk": "tank:1G", "replicate": [TARGET]},
    STAYS: {"onboot": 1, "cpu": "host"},
    HA_STAYS: {"ha": True, "cpu": "host"},
    DEVICE: {"onboot": 1, "usb0": "host=0529:0001"},
    FAILS_BACK: {"ha": True},
    CONTAINER: {"onboot": 1, "type": "ct"},
    HA_CONTAINER: {"ha": True, "type": "ct"},
}
"""Those that stay cannot migrate live, and the one with a device not at all. Maintenance mode can take
``FAILS_BACK`` anywhere, but ``PREFERS`` has only one replica."""


def cluster(*vmids, release=9.1, upgrade=9.2, first=SOURCE):
    """Return a cluster file with these guests on the source. :param first: the API host that is asked first."""
    guests = {vmid: GUESTS[vmid] for vmid in vmids}
    ha = {"master": "pve3"}
    if PREFERS in guests and release < 9:
        guests[PREFERS] = guests[PREFERS] | {"ha": {"group": "home"}}
        ha["groups"] = {"home": {"nodes": [SOURCE]}}
    elif preferring := [f"vm:{vmid}" for vmid in (PREFERS, FAILS_BACK) if vmid in guests]:
        ha["rules"] = {"home": {"type": "node-affinity", "resources": preferring, "nodes": [SOURCE]}}
    software = {"release": release} | ({"upgrade": upgrade} if upgrade else {})
    return {
        "node_defaults": {"cpu": "xeon-gold-6148", "boot": "1m", "link_speed": "1Gbit", **software},
        "nodes": {first: {}} | {SOURCE: {"cpu": "epyc-7302", "usb": ["0529:0001"]}, TARGET: {}, "pve3": {}},
        "storages": STORAGES,
        "guest_defaults": {"node": SOURCE, "memory": "4G", "memory_used": "3G", "disk": "nas:4G", "shutdown": "10s"},
        "guests": guests,
        "ha": ha,
    }


@dataclass(frozen=True)
class Scene:
    """One command on one cluster. ``run``, ``abandon`` and ``prepare`` get a ``Controller``.

    :ivar goal: gets the cluster, and yields what the command has not reached.
    :ivar faults, ends: the only ones of a scene that repeats others on a larger or older cluster.
    :ivar is_idempotent: whether the command does nothing if its work has ended before.
    :ivar has_threads: whether the command works in several threads, so that each row has to start anew.
    :ivar wished: see :class:`Judge`.
    """

    name: str
    cluster: dict
    run: Callable
    goal: Callable
    abandon: Callable | None = None
    prepare: Callable | None = None
    faults: tuple = ()
    ends: tuple = ()
    is_idempotent: bool = True
    has_threads: bool = False
    wished: tuple = ()

    @property
    def command(self):
        return self.name.partition("-")[0]


def module(name, **options):
    return lambda controller: controller.module(name, **options)


def upgrade(**variables):
    """Return the README's command, which does not wait as long for a node that is lost."""
    patience = {"back_timeout": "4m", "settle_timeout": "3m", "maintenance_timeout": "3m"}
    return lambda controller: controller.upgrade(pinned="auto", homing="end", **patience, **variables)


def drain_node(controller, maintenance=None, pinned="auto"):
    controller.drain_node("drained", maintenance, pinned=pinned, require_empty=True)


def end_drain(state, controller):
    controller.drain_node(state)


def moving(name, *vmids, **options):
    run = module("migrate", guest=list(vmids), target=[TARGET], **options)
    return Scene(name, cluster(*vmids), run, partial(goals.all_on, TARGET))


def moving_disks(name, vmid, second_disk, **options):
    run = module("move_disk", guest=vmid, disk=["all"], storage="san", delete=True, **options)
    guest = GUESTS[vmid] | {"disks": second_disk}
    return Scene(name, cluster(vmid) | {"guests": {vmid: guest}}, run, partial(goals.disks_on, "san"))


def laying_out(name, vmid, guest, rule=(), **wish):
    """Return a wish for one guest. :param rule: the nodes of the HA rule that an earlier task has written."""
    layout = cluster(vmid, upgrade=None) | {"guests": {vmid: GUESTS[vmid] | guest}}
    if rule:
        nodes = {"type": "node-affinity", "resources": [f"vm:{vmid}"], "nodes": list(rule), "strict": True}
        layout["ha"]["rules"] = {f"replicas-vm-{vmid}": nodes}
    run = module("guest_layout", guest=vmid, allow_stop=True, timeout="10m", **wish)
    rule_name = f"replicas-{GUESTS[vmid].get('type', 'vm')}-{vmid}"
    wished = Harm("setting", (rule_name, "rule")) if wish["replicas"] else Harm("unreplicated", vmid)
    return Scene(name, layout, run, partial(goals.laid_out, {vmid: wish}), wished=(wished,))


def laying_out_three(name):
    """Return one task in which a VM migrates on its replica, another leaves NFS beside it, and a container restarts."""
    layouts = {
        PLAIN: {"node": TARGET, "storage": "tank", "replicas": [SOURCE]},
        HA_VM: {"node": "pve3", "storage": "tank", "replicas": [TARGET]},
        CONTAINER: {"node": SOURCE, "storage": "san", "replicas": []},
    }
    layout = cluster(*layouts, upgrade=None)
    layout["guests"][HA_VM] = GUESTS[HA_VM] | {"node": "pve3", "disk": "nas:1G"}
    entries = {str(vmid): entry for vmid, entry in layouts.items()}
    run = module("guest_layout", layouts=entries, allow_stop=True, timeout="10m")
    wished = Harm("setting", (f"replicas-vm-{HA_VM}", "rule"))
    goal = partial(goals.laid_out, layouts)
    return Scene(name, layout, run, goal, faults=("dies",), has_threads=True, wished=(wished,))


def changing_pools(name):
    """Return a wish for another pool. Its limit makes both moves long, so the first disk is copied between them."""
    guest = {"disk": "tank:1G", "disks": {"scsi1": "tank:1G"}, "replicate": [TARGET]}
    wish = {"node": SOURCE, "storage": "fast", "replicas": [TARGET]}
    scene = laying_out(name, HA_VM, guest, rule=(SOURCE, TARGET), **wish)
    layout = scene.cluster | {"storages": STORAGES | {"fast": STORAGES["tank"] | {"pool": "fast"}}}
    return replace(scene, cluster=layout, run=module("guest_layout", guest=HA_VM, bwlimit="10M", timeout="10m", **wish))


def giving_a_failover(name, run):
    """Return the first replica of an HA-managed VM, with its rule."""
    layout = cluster(HA_VM, upgrade=None) | {"guests": {HA_VM: GUESTS[HA_VM] | {"disk": "tank:1G"}}}
    goal = partial(goals.paired, HA_VM, (SOURCE, TARGET))
    rules = (f"replicas-{SOURCE}", f"replicas-{SOURCE}-{TARGET}")
    return Scene(name, layout, run, goal, wished=tuple(Harm("setting", (rule, "rule")) for rule in rules))


def draining(kind, drain, *vmids):
    """Return a drain and its return. Only the guest with a device may be shut down."""
    layout, abandon = cluster(*vmids), partial(end_drain, "abandoned")
    back = partial(end_drain, "returned")
    return (
        Scene(f"drain-{kind}", layout, drain, partial(goals.drained_but_for, DEVICE), abandon),
        Scene(f"return-{kind}", layout, back, goals.returned, abandon, prepare=drain),
    )


def upgrading(name, layout, faults=(), ends=(), **variables):
    goal = partial(goals.upgraded, variables.get("nodes", layout["nodes"]))
    return Scene(
        name,
        layout,
        upgrade(**variables),
        goal,
        upgrade(state="abandoned"),
        faults=faults,
        ends=ends,
        is_idempotent="restart_only" not in variables,
    )


WANTED = {
    "pve_placement": [{"name": "away", "guests": [CONTAINER], "nodes": [TARGET]}],
    "zfs_storage_standard": {"tank": {"state": "absent", "move_to": "san"}},
}
PAIR = [{"replicas": [SOURCE, TARGET]}]
SCENES = (
    moving("migrate-live", PLAIN, HA_VM),
    moving("migrate-restart", STAYS, HA_CONTAINER, mode="restart"),
    moving_disks("move_disk-live", HA_VM, {"scsi1": "nas:2G"}),
    moving_disks("move_disk-off", HA_CONTAINER, {"mp0": "nas:2G"}, allow_stop=True),
    Scene(
        "replication_job",
        cluster(PLAIN),
        module("replication_job", guest=PLAIN, replicas=["pve3"], wait_for_sync=True, timeout="5m"),
        partial(goals.replicated_to, "pve3"),
    ),
    laying_out("guest_layout-to-zfs", HA_CONTAINER, {"disk": "nas:1G"}, node=TARGET, storage="tank", replicas=["pve3"]),
    laying_out(
        "guest_layout-new-node",
        HA_VM,
        {"disk": "tank:1G", "replicate": ["pve3"]},
        rule=(SOURCE, "pve3"),
        node=TARGET,
        storage="tank",
        replicas=["pve3"],
    ),
    laying_out("guest_layout-to-shared", CONTAINER, GUESTS[PLAIN], node=TARGET, storage="nas", replicas=[]),
    laying_out_three("guest_layout-three"),
    changing_pools("guest_layout-pools"),
    giving_a_failover("replication_policy", module("replication_policy", rules=PAIR, ha="create", timeout="5m")),
    giving_a_failover(
        "apply-replica", module("apply", wanted={"replication_rules": PAIR, "replication_ha": "create"}, timeout="5m")
    ),
    *draining("restart", drain_node, HA_STAYS, CONTAINER),
    *draining("stop", drain_node, PLAIN, DEVICE),
    *draining("maintenance", partial(drain_node, maintenance=True), HA_VM, PREFERS),
    *draining("auto", drain_node, FAILS_BACK),
    *draining("mode", partial(drain_node, maintenance=True, pinned="fail"), FAILS_BACK),
    Scene(
        "drain_storage",
        cluster(HA_VM, CONTAINER),
        module("drain_storage", storage="nas", targets=["san"], allow_stop=True),
        partial(goals.disks_on, "san"),
    ),
    Scene(
        "apply",
        cluster(PLAIN, CONTAINER) | {"guests": {PLAIN: {"onboot": 1, "disk": "tank:1G"}, CONTAINER: GUESTS[CONTAINER]}},
        module("apply", wanted=WANTED, allow=["moves", "stops", "removals"]),
        partial(goals.applied, CONTAINER, "tank"),
    ),
    upgrading("upgrade-stay", cluster(STAYS, HA_STAYS, first=TARGET), nodes=[SOURCE]),
    upgrading("upgrade-move", cluster(PREFERS), nodes=[SOURCE]),
    upgrading("upgrade-8.4", cluster(PREFERS, release=8.4, upgrade=None), ("dies",), nodes=[SOURCE], restart_only=True),
    upgrading("upgrade-readme", cluster(*GUESTS), ("dies",), ("nobody",)),
)
