# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""For each use in the table of privileges: a cluster, and a call of the module that needs just that."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.privileges import SHARED_USES, USES, Need, Use
from tests.helpers.as_user import Grant, call
from tests.helpers.client import Lab
from tests.helpers.recovery_case import bring_back, kill

CLUSTER: dict[str, Any] = {
    "name": "rights",
    "nodes": ["pve1", "pve2", "pve3"],
    "storages": {
        "ceph": {"type": "rbd", "pool": "vms", "content": "images,rootdir", "size": "8T"},
        "tank": {"type": "zfspool", "pool": "tank", "content": "images,rootdir", "size": "2T"},
        "other": {"type": "zfspool", "pool": "other", "content": "images,rootdir", "size": "2T"},
        "local": {"type": "dir", "path": "/var/lib/vz", "content": "iso,backup", "size": "100G"},
        "only1": {"type": "dir", "path": "/srv/only1", "content": "images", "size": "1T", "nodes": ["pve1"]},
    },
    "zfs_pools": {"spare": {"nodes": ["pve1", "pve2", "pve3"], "size": "1T"}},
    "guests": {
        100: {"node": "pve1", "name": "web", "memory": "1G", "disk": "ceph:8G"},
        102: {"node": "pve1", "name": "db", "memory": "1G", "disk": {"storage": "tank", "size": "8G", "used": "1G"}},
        103: {
            "node": "pve1",
            "name": "copied",
            "memory": "1G",
            "disk": {"storage": "tank", "size": "8G", "used": "1G"},
            "replicate": ["pve2"],
        },
        110: {"node": "pve1", "name": "ha", "memory": "1G", "disk": "ceph:8G", "ha": True},
        200: {"node": "pve1", "type": "ct", "name": "dns", "memory": "512M", "disk": "tank:4G"},
        300: {"node": "pve3", "name": "pinned", "memory": "1G", "disk": "ceph:8G", "serial0": "/dev/ttyS0"},
    },
    "ha": {"settled": True},
}
ON_THIN = {
    "storages": {"thin": {"type": "lvmthin", "vgname": "pve", "thinpool": "data"}},
    "guests": {100: {"node": "pve1", "agent": 1, "disk": "thin:1G,discard=on"}},
}
WITH_DISC = {"guests": {100: {**CLUSTER["guests"][100], "iso": "local:iso/setup.iso", "udev": False}}}
KEPT_APART = {
    "guests": {99 + n: {"node": f"pve{n}", "memory": "1G", "disk": "ceph:8G", "ha": True} for n in (1, 2, 3)},
    "ha": {
        "settled": True,
        "rules": {
            "apart": {"type": "resource-affinity", "resources": ["vm:100", "vm:101", "vm:102"], "affinity": "negative"}
        },
    },
}
NETWORK = {
    "eno1": {},
    "eno2": {"mtu": 9000},
    "vmbr0": {"address": "10.0.0.1<n>/24", "ports": ["eno1"]},
    "vmbr1": {"address": "10.9.0.<n>/24", "ports": ["eno2"], "mtu": 9000},
}
NAMES: dict[str, tuple[str, ...]] = {
    "vmid": ("100",),
    "node": ("pve1",),
    "storage": ("other",),
    "realm": ("pve",),
}


def _nothing(_lab: Lab) -> dict[str, Any]:
    return {}


@dataclass(frozen=True, slots=True)
class Case:
    """:ivar names: what the names in braces stand for. :ivar before: sets the stage, and gives more options.
    :ivar writes: whether the call has something to do.
    """

    id: str
    options: Mapping[str, Any]
    names: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    writes: bool = False
    before: Callable[[Lab], Mapping[str, Any]] = _nothing
    cluster: Mapping[str, Any] = field(default_factory=dict)
    besides: tuple[str, ...] = ()

    @property
    def use(self) -> Use:
        return next(use for use in USES if use.id == self.id)

    def lab(self, release: str = "9.2") -> Lab:
        return Lab.from_dict({**CLUSTER, "node_defaults": {"release": release, "network": NETWORK}, **self.cluster})

    @property
    def rights(self) -> list[Grant]:
        """Those of the use, and what its module needs in any case."""
        ids = {self.use.module, self.id, *self.besides, *self.use.like}
        ids |= {name for use in USES if use.id in ids for name in use.like}
        needs = [need for use in (*USES, *SHARED_USES) if use.id in ids for need in use.needs]
        return sorted({right for need in needs for right in self.paths(need)})

    def paths(self, need: Need) -> list[Grant]:
        head, brace, tail = need.path.partition("{")
        if not brace:
            return [(need.path, need.privilege)]
        name = tail.rstrip("}")
        return [(f"{head}{value}", need.privilege) for value in self.names.get(name, NAMES[name])]


DEAD = {"node": "pve3", "powered_off": "pve3"}
SHARED = {"node": "pve3", "agent": 1, "memory": "1G", "disk": "ceph:8G"}


NEW_ID = {"guest": "100", "disk": ["all"], "storage": "other"}
BOTH_IDS = {"storage": ("old", "other")}


def _on_old_id(**guest: Any) -> dict[str, Any]:
    storages = CLUSTER["storages"] | {"old": CLUSTER["storages"]["other"]}
    return {"storages": storages, "guests": {100: {"node": "pve1", "disk": "old:1G", "running": False, **guest}}}


def _dies(lab: Lab) -> dict[str, Any]:
    kill(lab, "pve3")
    return {}


def _returns(lab: Lab) -> dict[str, Any]:
    call(lab, "recover_node", DEAD | _dies(lab))
    bring_back(lab, "pve3")
    return {"state": "returned"}


def _moving(vmid: int) -> Callable[[Lab], Mapping[str, Any]]:
    """Somebody else moves a guest, and it takes a while."""

    def start(lab: Lab) -> Mapping[str, Any]:
        upid = lab.post(f"/nodes/pve1/qemu/{vmid}/migrate", {"target": "pve2", "online": "1"})
        if vmid == 100:
            return {"tasks": [upid]}
        while next(row for row in lab.get("/cluster/resources") if row.get("vmid") == vmid)["hastate"] != "migrate":
            lab.advance(1)
        return {"guests": [str(vmid)]}

    return start


SLOW = {"datacenter": {"bwlimit": {"migration": 10000}}}
SNIPPET = {**CLUSTER["guests"][102], "cloudinit": "tank"}
AGENT = {**CLUSTER["guests"][103], "agent": 1}
DB = {"vmid": ("102",)}
COPIED = {"vmid": ("103",)}
RULE = {"replicas": ["pve1", "pve2"], "schedule": "*/15", "guests": {"vmids": [102]}}


IMPORTS = {
    "storages": {
        **CLUSTER["storages"],
        "drop": {"type": "dir", "path": "/srv/drop", "content": "import", "size": "100G"},
        "esx": {"type": "esxi", "server": "10.0.0.50", "username": "root"},
    },
    "exports": [{"storage": "drop", "file": "new.ovf", "memory": "1G", "disks": "1G", "guest_agent": True}],
    "esxi": {"10.0.0.50": {"vms": {"old": {"memory": "1G", "disks": "1G"}}}},
}
IMPORT = {"source": ["drop:new.ovf"], "storage": "other", "networks": "vmbr0", "start": False}
WAVE = {"vms": ["drop:new.ovf"], "storage": "other", "networks": "vmbr0", "start": False}


def _drain(folder: Path) -> dict[str, Any]:
    return {"node": "pve1", "journal": str(folder / "drain.jsonl")}


def cases(folder: Path) -> list[Case]:
    """:param folder: for files that modules write."""
    drain = _drain(folder)
    on_pve1 = {"vmid": ("100", "102", "103", "110", "200")}
    on_pve3 = {"vmid": ("300",)}
    web = {"guest": "100", "target": ["pve2"]}
    managed = {**CLUSTER["guests"], 300: {**CLUSTER["guests"][300], "ha": True}}
    return [
        Case("cluster_info", {"subset": ["all"]}),
        Case("cluster_info.volumes", {"subset": ["all"]}, cluster={"guests": {102: SNIPPET}}),
        Case("follow", {"guests": ["100"]}),
        Case("follow.ha", {}, {"vmid": ("110",)}, before=_moving(110), cluster=SLOW),
        Case("follow.task", {}, before=_moving(100)),
        Case("migrate", {"guest": "100", "target": ["pve2"]}, writes=True),
        Case("migrate.ha", {"guest": "110", "target": ["pve2"]}, {"vmid": ("110",)}, True),
        Case("migrate.target_storage", {"guest": "102", "target": ["pve2"], "target_storage": "other"}, DB, True),
        Case("migrate.eject", {**web, "eject": True}, writes=True, cluster=WITH_DISC),
        Case("migrate.restart", {**web, "mode": "restart"}, writes=True),
        Case(
            "migrate.restart_ha",
            {"guest": "110", "target": ["pve2"], "mode": "restart"},
            {"vmid": ("110",)},
            True,
            besides=("migrate.ha",),
        ),
        Case("migrate.sync", {"guest": "103", "target": ["pve2"], "sync_first": True}, COPIED, True),
        Case(
            "migrate.proof",
            {"guest": "103", "target": ["pve2"], "proof": "true"},
            COPIED,
            True,
            cluster={"guests": {103: AGENT}},
        ),
        Case("migrate.trim", {"guest": "100", "target": ["pve2"], "trim": True}, writes=True, cluster=ON_THIN),
        Case("move_disk", {"guest": "102", "disk": ["scsi0"], "storage": "other"}, DB, True),
        Case(
            "move_disk.stop",
            {"guest": "200", "disk": ["rootfs"], "storage": "other", "allow_stop": True},
            {"vmid": ("200",)},
            True,
        ),
        Case("move_disk.ha", NEW_ID, BOTH_IDS, True, cluster=_on_old_id(ha={"state": "stopped"})),
        Case("move_disk.mount_point", NEW_ID, BOTH_IDS, True, cluster=_on_old_id(type="ct", disks={"mp0": "old:1G"})),
        Case("move_disk.cloudinit", NEW_ID, BOTH_IDS, True, cluster=_on_old_id(cloudinit="old")),
        Case(
            "move_disk.replicas",
            {"guest": "103", "disk": ["scsi0"], "storage": "other"},
            {"vmid": ("103",), "storage": ("tank", "other")},
            True,
            cluster={"guests": {103: CLUSTER["guests"][103] | {"ha": True}}},
        ),
        Case("guest_layout", {"guest": "102", "node": "pve1", "storage": "tank"}, DB | {"storage": ("tank",)}),
        Case(
            "guest_layout.ha",
            {"guest": "102", "node": "pve1"},
            DB | {"storage": ("tank",)},
            cluster={"guests": {102: CLUSTER["guests"][102] | {"ha": True}}},
        ),
        Case("replication_info", {}),
        Case("failover_info", {}),
        Case("failover_info.backups", {}),
        Case("failover_drill", {"guests": "103"}, writes=True),
        Case("failover_drill.agent", {"guests": "103"}, writes=True, cluster={"guests": {103: AGENT}}),
        Case(
            "failover_drill.proof",
            {"guests": "103", "proof": "true"},
            writes=True,
            cluster={"guests": {103: AGENT}},
        ),
        Case("recover_node", DEAD, besides=("record",), writes=True, before=_dies, cluster={"guests": {100: SHARED}}),
        Case(
            "recover_node.replicas",
            DEAD,
            besides=("record",),
            writes=True,
            before=_dies,
            cluster={"guests": {100: AGENT | {"node": "pve3"}}},
        ),
        Case(
            "recover_node.returned",
            DEAD,
            besides=("record",),
            writes=True,
            before=_returns,
            cluster={"guests": {100: SHARED}},
        ),
        Case("import_vm", IMPORT, writes=True, cluster=IMPORTS),
        Case(
            "import_vm.esxi",
            {**IMPORT, "source": ["esx:old"]},
            {"storage": ("other", "esx")},
            writes=True,
            cluster=IMPORTS,
        ),
        Case("import_vm.start", {**IMPORT, "start": True}, writes=True, cluster=IMPORTS),
        Case(
            "import_vm.proof",
            {**IMPORT, "start": True, "proof": "true"},
            writes=True,
            cluster=IMPORTS,
            besides=("import_vm.start",),
        ),
        Case("import_wave", WAVE, writes=True, cluster=IMPORTS),
        Case("replication_job", {"guest": "102", "replicas": ["pve1", "pve2"]}, DB, True),
        Case("replication_policy", {"rules": [RULE], "ha": "ignore"}, DB, True),
        Case("replication_policy.ha", {"rules": [RULE]}, DB, True),
        Case(
            "replication_policy.ha_create",
            {"rules": [{**RULE, "guests": {"vmids": [103]}}], "ha": "create"},
            COPIED,
            True,
            cluster={"guests": {**CLUSTER["guests"], 103: {**CLUSTER["guests"][103], "ha": True}}},
            besides=("replication_policy.ha",),
        ),
        Case("status_info", {}),
        Case("drain", drain, on_pve1, True),
        Case("drain.target_storage", {**drain, "target_storage": "other"}, on_pve1, True),
        Case("drain.sync", {**drain, "sync_max_age": 0}, on_pve1, True),
        Case("drain.proof", {**drain, "proof": "true"}, on_pve1, True, cluster={"guests": {103: AGENT}}),
        Case(
            "drain.eject", {**drain, "policy": {"pinned": "auto"}}, writes=True, cluster=WITH_DISC, besides=("record",)
        ),
        Case("drain.trim", {**drain, "policy": {"trim": True}}, writes=True, cluster=ON_THIN),
        Case(
            "drain.servers",
            {**drain, "node": "pve3", "policy": {"pinned": "stop"}},
            on_pve3,
            True,
            besides=("drain.stop",),
        ),
        Case("drain.stop", {**drain, "node": "pve3", "policy": {"pinned": "stop"}}, on_pve3, True),
        Case(
            "drain.stop_ha",
            {**drain, "node": "pve3", "policy": {"pinned": "stop"}},
            on_pve3,
            True,
            cluster={"guests": managed},
        ),
        Case("drain.relax", {**drain, "relax_ha_rules": True}, {"vmid": ("100",)}, True, cluster=KEPT_APART),
        Case("drain_storage", {"storage": "tank", "targets": ["other"], "nodes": ["pve1"]}, DB, True),
        Case(
            "drain_storage.stop",
            {"storage": "tank", "targets": ["other"], "allow_stop": True},
            {"vmid": ("200",)},
            True,
        ),
        Case("cluster_ready", {"checks": ["quorum", "nodes"]}),
        Case("cluster_ready.node", {"checks": ["quorum", "nodes"], "node": "pve2"}),
        Case("cluster_ready.backups", {"checks": ["backups"]}),
        Case("cluster_ready.replication", {"checks": ["replication"]}),
        Case("node_maintenance", {"node": "pve1", "state": "inactive"}),
        Case("node_maintenance.api", {"node": "pve1"}, writes=True, cluster={"node_defaults": {"version": "9.3.1"}}),
        Case("node_packages", {"node": "pve1"}, cluster={"ceph": {}}),
        Case("node_packages_info", {"node": "pve1"}, cluster={"ceph": {}}),
        Case("node_restart", {"node": "pve2"}, {"node": ("pve2",)}, True, besides=("node_restart.api",)),
        Case("node_restart.api", {"node": "pve2"}, {"node": ("pve2",)}, True),
        Case("cluster_options", {"max_workers": 3}, writes=True),
        Case("cluster_options.network", {"migration": {"network": "10.9.0.0/24"}}, writes=True),
        Case("migration_network_info", {"networks": ["10.9.0.0/24"], "recent": 0}),
        Case("migration_network_info.recent", {"networks": ["10.9.0.0/24"], "recent": 1}),
        Case("zfs_storage", {"storage": "tank", "sparse": True}, writes=True),
        Case("zfs_storage.gain", {"storage": "spare", "pool": "spare"}, writes=True),
        Case("zfs_storage.lose", {"storage": "tank", "nodes": ["pve1", "pve2"]}, writes=True),
        Case("zfs_storage_info", {"storages": {"tank": {"pool": "tank"}}}),
        Case("zfs_storage_info.recent", {"storages": {"tank": {"pool": "tank"}}, "recent": 1}),
        Case("zfs_storage_info.datasets", {"storages": {"tank": {"pool": "tank"}}}),
        Case("export_info", {}),
        Case("drift_info", {"wanted": {"pve_exact": True, "migration_network_type": "secure"}}),
        Case("apply", {"wanted": {"migration_network_type": "secure"}}),
        Case(
            "api_access",
            {"features": ["audit"], "user": "new@pve", "secret_file": str(folder / "secret")},
            writes=True,
        ),
    ]
