# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The table of privileges: what each module needs, why, on which path, and what happens without.

Checks before a first write, the module and role ``api_access``, the page of privileges and the tests all read it.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from enum import Enum


class Lack(Enum):
    """What happens without a privilege."""

    FAILS = "fails"
    """The module fails, names privilege and path, and has changed nothing that it would have to undo."""
    UNKNOWN = "unknown"
    """The result says which part is unknown, and by the lack of which privilege."""
    LESS = "less"
    """The module works, with the limit that ``Need.lost`` describes."""


@dataclass(frozen=True, slots=True)
class Need:
    """A privilege that is needed on a path.

    :ivar path: the ACL path. A name in braces stands for one object; without one, all objects of a kind are meant.
    """

    privilege: str
    path: str
    lack: Lack = Lack.FAILS
    lost: str = ""

    @property
    def reads(self) -> bool:
        """Whether the privilege is read-only."""
        return self.privilege.endswith(".Audit")


@dataclass(frozen=True, slots=True)
class Use:
    """The privileges that a module needs, either always or in the case that ``when`` describes.

    :ivar like: the modules whose needs this module has as well.
    """

    module: str
    name: str = ""
    when: str = ""
    needs: tuple[Need, ...] = ()
    like: tuple[str, ...] = ()

    @property
    def id(self) -> str:
        return f"{self.module}.{self.name}" if self.name else self.module


def _needed_to_read(privilege: str, path: str) -> Need:
    """Return a need without which a part of the result is reported as unknown."""
    return Need(privilege, path, Lack.UNKNOWN)


def _optional_need(privilege: str, path: str, lost: str) -> Need:
    """Return a need without which the module still works, but with the limit that ``lost`` describes."""
    return Need(privilege, path=path, lack=Lack.LESS, lost=lost)


GUEST, GUESTS = "/vms/{vmid}", "/vms"
STORAGE, STORAGES = "/storage/{storage}", "/storage"
RECORDS = "/pool/pve-mobility"
SEE = Need("VM.Audit", GUEST)
SEE_ALL = Need("VM.Audit", GUESTS)
CLUSTER = Need("Sys.Audit", "/")
NODES = Need("Sys.Audit", "/nodes")
REPLICATE = Need("VM.Replicate", GUEST)
"""The privilege to write replication jobs. Releases before 9.0 do not have it."""
_ADOPT = "tasks of other users and HA lack progress and cause"
_SIGHT = (
    SEE_ALL,
    CLUSTER,
    NODES,
    Need("Datastore.Audit", STORAGES),
    Need("SDN.Audit", "/sdn/zones"),
    Need("Mapping.Audit", "/mapping"),
)
"""The privileges to read all that a plan for moves depends on. With fewer, the plan would fit only on paper."""
_SNAPSHOT = tuple(replace(need, lack=Lack.UNKNOWN) for need in _SIGHT)
_TRIM = _optional_need("VM.GuestAgent.FileSystemMgmt", GUEST, "the VM is not trimmed")
_EJECT = (
    Need("VM.Config.CDROM", GUEST),
    _optional_need("Sys.Audit", GUEST, "only a shell shows whether the VM has locked the tray"),
    _optional_need("VM.GuestAgent.Audit", GUEST, "only a shell shows whether the VM has mounted the ISO"),
)

USES: tuple[Use, ...] = (
    Use("cluster_info", needs=_SNAPSHOT),
    Use("cluster_info", "volumes", "looking for snippets used by containers and VMs", needs=(
        _needed_to_read("Datastore.Allocate", STORAGES),
    )),
    Use("status_info", needs=(
        _needed_to_read("Pool.Audit", RECORDS),
        _optional_need("VM.Audit", GUESTS, "the names and nodes of guests are unknown"),
    )),
    Use("offsite_note", needs=(
        _optional_need("Pool.Audit", RECORDS, "nothing is noted"),
        _optional_need("Pool.Allocate", RECORDS, "nothing is noted"),
    )),
    Use("preflight", like=("cluster_info",)),
    Use("upgrade_plan", needs=_SIGHT),
    Use("follow", needs=(
        SEE,
        _optional_need("Sys.Audit", "/nodes/{node}", _ADOPT),
    )),
    Use("follow", "ha", "a guest is HA-managed", needs=(CLUSTER,)),
    Use("follow", "task", "the task belongs to another user", needs=(Need("Sys.Audit", "/nodes/{node}"),)),
    Use("migrate", needs=(
        SEE,
        Need("VM.Migrate", GUEST),
        _optional_need("Sys.Audit", "/nodes/{node}", _ADOPT),
        _optional_need("Datastore.Audit", STORAGE, "a failure cannot report whether a disk was left behind"),
    )),
    Use("migrate", "ha", "the guest is HA-managed", needs=(CLUSTER,)),
    Use("migrate", "target_storage", "with ``target_storage``", needs=(
        Need("VM.Config.Disk", GUEST),
        Need("Datastore.AllocateSpace", STORAGE),
    )),
    Use("migrate", "eject", "``eject`` ejects an ISO", needs=_EJECT),
    Use("migrate", "restart", "restart migration of a VM", needs=(Need("VM.PowerMgmt", GUEST),)),
    Use("migrate", "restart_ha", "such a VM is HA-managed", needs=(Need("Sys.Console", "/"),)),
    Use("migrate", "sync", "an existing replica is updated first (``sync_first``)", needs=(REPLICATE,)),
    Use("migrate", "proof", "``proof`` runs inside a VM", needs=(Need("VM.GuestAgent.Unrestricted", GUEST),)),
    Use("migrate", "trim", "with ``trim``", needs=(_TRIM,)),
    Use("move_disk", needs=(
        SEE,
        Need("VM.Config.Disk", GUEST),
        Need("Datastore.AllocateSpace", STORAGE),
        _optional_need(
            "Datastore.Audit", STORAGE, "sizes come from the configuration, and leftover volumes are not reported"
        ),
        _optional_need("Sys.Audit", "/nodes/{node}", _ADOPT),
    )),
    Use("move_disk", "stop", "with ``allow_stop``", needs=(Need("VM.PowerMgmt", GUEST),)),
    Use("move_disk", "replicas", "the guest is replicated and HA-managed, also for ``drain_storage``", needs=(
        REPLICATE,
    )),
    Use("move_disk", "ha", "the guest is HA-managed", needs=(
        _optional_need("Sys.Audit", "/", "it is unknown whether HA would migrate the guest at its start"),
    )),
    Use("move_disk", "mount_point", "a mount point gets another ID of its storage", needs=(
        Need("VM.Config.Options", GUEST),
    )),
    Use("move_disk", "cloudinit", "a cloud-init drive gets another ID of its storage", needs=(
        Need("VM.Config.Cloudinit", GUEST),
        Need("VM.Config.CDROM", GUEST),
    )),
    Use("replication_info", needs=(
        _needed_to_read("VM.Audit", GUESTS),
        _optional_need(
            "Sys.Audit", "/nodes/{node}", "the clock of the API host is used, and schedules are assumed to use UTC"
        ),
    ), like=("cluster_info",)),
    Use("failover_info", like=("replication_info", "cluster_info")),
    Use("failover_info", "backups", "backups are counted", needs=(
        _needed_to_read("VM.Backup", GUESTS),
        _needed_to_read("Datastore.AllocateSpace", STORAGES),
    )),
    Use("failover_drill", needs=(
        CLUSTER,
        NODES,
        Need("Datastore.Audit", STORAGES),
        SEE_ALL,
        *(Need(f"VM.{name}", GUESTS) for name in ("Allocate", "PowerMgmt")),
        *(Need(f"VM.Config.{name}", GUESTS) for name in ("CPU", "Disk", "HWType", "Memory", "Network", "Options")),
        Need("SDN.Use", "/sdn/zones"),
    )),
    Use("failover_drill", "agent", when="VMs have the guest agent", needs=(Need("VM.GuestAgent.Audit", GUESTS),)),
    Use("failover_drill", "proof", when="with ``proof`` for VMs", needs=(
        Need("VM.GuestAgent.Unrestricted", GUESTS),
    )),
    Use("recover_node", needs=(
        *_SIGHT,
        Need("VM.PowerMgmt", GUESTS),
        _optional_need("VM.GuestAgent.Audit", GUESTS, "VMs get no health check"),
        _optional_need("VM.GuestAgent.Unrestricted", GUESTS, "``proof`` cannot run in VMs"),
    )),
    Use("recover_node", "replicas", "guests are replicated", needs=(REPLICATE,)),
    Use("recover_node", "returned", "guests migrate home", needs=(Need("VM.Migrate", GUESTS),)),
    Use("import_vm", needs=(
        SEE_ALL,
        Need("VM.Allocate", GUESTS),
        *(Need(f"VM.Config.{name}", GUESTS) for name in (
            "CDROM", "CPU", "Disk", "HWType", "Memory", "Network", "Options",
        )),
        Need("Datastore.Audit", STORAGES),
        Need("Datastore.AllocateSpace", STORAGE),
        Need("SDN.Use", "/sdn/zones"),
    )),
    Use("import_vm", "esxi", "the source is an ESXi host", needs=(Need("Datastore.Allocate", STORAGE),)),
    Use("import_vm", "start", "with ``start`` or ``live``", needs=(
        Need("VM.PowerMgmt", GUESTS),
        Need("VM.GuestAgent.Audit", GUESTS),
    )),
    Use("import_vm", "proof", "with ``proof``", needs=(Need("VM.GuestAgent.Unrestricted", GUESTS),)),
    Use("import_wave", like=("import_vm",)),
    Use("replication_job", needs=(
        SEE,
        REPLICATE,
        _optional_need("Datastore.Audit", STORAGE, "the storages on the target are not checked in advance"),
        _optional_need("Sys.Audit", "/nodes/{node}", "the user who migrated the guest to its replica is unknown"),
    )),
    Use("replication_policy", needs=(
        SEE,
        REPLICATE,
        _optional_need("Datastore.Audit", STORAGES, "the storages on the targets are not checked in advance"),
    )),
    Use("replication_policy", "ha", "with ``ha`` other than ``ignore``", needs=(CLUSTER,)),
    Use("replication_policy", "ha_create", "with ``ha: create``", needs=(Need("Sys.Console", "/"),)),
    Use("guest_layout", when="besides those of its steps", needs=(
        SEE,
        Need("Datastore.Audit", STORAGE),
        _optional_need("Sys.Audit", "/nodes/{node}", "a guest that others stop meanwhile counts as failed"),
    )),
    Use("guest_layout", "ha", "the guest is HA-managed", needs=(CLUSTER,)),
    Use("drain", needs=(*_SIGHT, Need("VM.Migrate", GUEST)), like=("cluster_info",)),
    Use("drain", "target_storage", "disks get another storage ID, by ``target_storage`` or ``pinned: auto``", needs=(
        Need("VM.Config.Disk", GUEST),
        Need("Datastore.AllocateSpace", STORAGE),
    )),
    Use("drain", "sync", "existing replicas are updated first (``sync_first``)", needs=(
        _optional_need("VM.Replicate", GUEST, "the migration copies more data"),
    )),
    Use("drain", "proof", "``proof`` runs inside a VM, also in an upgrade", needs=(
        Need("VM.GuestAgent.Unrestricted", GUEST),
    )),
    Use("drain", "eject", "``pinned: auto`` ejects an ISO", needs=_EJECT),
    Use("drain", "trim", "with ``trim``, also in an upgrade", needs=(_TRIM,)),
    Use("drain", "servers", "VMs with the guest agent are shut down, also in an upgrade", needs=(
        _optional_need("VM.GuestAgent.Audit", GUEST, "one that serves a storage is only known by name and cloud-init"),
    )),
    Use("drain", "stop", "``pinned`` shuts a guest down, or restarts a VM", needs=(Need("VM.PowerMgmt", GUEST),)),
    Use("drain", "stop_ha", "such a guest is HA-managed", needs=(Need("Sys.Console", "/"),)),
    Use("drain", "relax", "``relax_ha_rules`` disables a rule, also in an upgrade, or failback is turned off", needs=(
        Need("Sys.Console", "/"),
    )),
    Use("remote_migrate", needs=_SIGHT),
    Use("drain_storage", needs=(
        SEE_ALL,
        Need("Datastore.Audit", STORAGES),
        Need("VM.Config.Disk", GUESTS),
        Need("Datastore.AllocateSpace", STORAGE),
        _optional_need("Sys.Audit", "/nodes/{node}", _ADOPT),
    )),
    Use("drain_storage", "stop", "with ``allow_stop``", needs=(Need("VM.PowerMgmt", GUEST),)),
    Use("cluster_ready", needs=(CLUSTER,)),
    Use("cluster_ready", "node", "with ``node``", needs=(
        Need("Sys.Audit", "/nodes"),
        Need("Datastore.Audit", STORAGES),
    )),
    Use("cluster_ready", "backups", "with the check ``backups``", needs=(NODES,)),
    Use("cluster_ready", "replication", "with the check ``replication``", needs=(SEE_ALL,)),
    Use("node_maintenance", needs=(CLUSTER,)),
    Use("node_maintenance", "api", "changing the mode without a shell", needs=(Need("Sys.Modify", "/"),)),
    Use("node_packages", needs=(CLUSTER,)),
    Use("node_packages_info", needs=(CLUSTER,)),
    Use("node_restart", needs=(SEE_ALL, _optional_need("Sys.Audit", "/", "it does not wait for running tasks"))),
    Use("node_restart", "api", "rebooting without a shell", needs=(Need("Sys.PowerMgmt", "/nodes/{node}"),)),
    Use("cluster_options", needs=(CLUSTER, Need("Sys.Modify", "/"))),
    Use("cluster_options", "network", "setting a network, which is checked first", needs=(
        Need("SDN.Audit", "/sdn/zones/localnetwork"),
    )),
    Use("migration_network_info", needs=(
        CLUSTER,
        _needed_to_read("SDN.Audit", "/sdn/zones/localnetwork"),
    )),
    Use("migration_network_info", "recent", "with ``recent``", needs=(_needed_to_read("Sys.Audit", "/nodes"),)),
    Use("zfs_storage", needs=(
        Need("Datastore.Audit", STORAGES),
        Need("Datastore.Allocate", STORAGES),
    )),
    Use("zfs_storage", "gain", "adding the storage to a node", needs=(CLUSTER,)),
    Use("zfs_storage", "lose", "removing the storage from a node, or removing content types", needs=(
        SEE_ALL,
        CLUSTER,
    )),
    Use("zfs_storage_info", needs=(
        Need("Datastore.Audit", STORAGES),
        CLUSTER,
        SEE_ALL,
    )),
    Use("zfs_storage_info", "recent", "with ``recent``", needs=(_needed_to_read("Sys.Audit", "/nodes"),)),
    Use("zfs_storage_info", "datasets", "checking whether the datasets exist on the nodes", needs=(
        _needed_to_read("Datastore.Allocate", STORAGES),
    )),
    Use("export_info", needs=(SEE_ALL, CLUSTER, Need("Datastore.Audit", STORAGES))),
    Use("export", like=("export_info",)),
    Use("drift_info", needs=(
        _needed_to_read("VM.Audit", GUESTS),
        _needed_to_read("Sys.Audit", "/"),
        _needed_to_read("Datastore.Audit", STORAGES),
    )),
    Use("apply", like=("export_info",)),
    Use("api_access", needs=(
        Need("Sys.Audit", "/access"),
        Need("Sys.Modify", "/access"),
        Need("Realm.AllocateUser", "/access/realm/{realm}"),
        Need("User.Modify", "/access/groups"),
        Need("Permissions.Modify", "/"),
    )),
)  # fmt: skip
"""The privileges that each module needs. A module that needs none is left out, as ``zfs_info``, which asks no API."""

_FOLLOW = ("follow", "follow.ha", "follow.task")
_READY = ("cluster_ready", "cluster_ready.node", "cluster_ready.backups", "cluster_ready.replication")
_MOVE = ("pools.read", "migrate", "migrate.ha", "record.read", *_FOLLOW)
_MOVE_DISK = ("move_disk", "move_disk.ha", "move_disk.mount_point", "move_disk.cloudinit")
_NETWORK_INFO = ("migration_network_info", "migration_network_info.recent")
_ZFS_INFO = ("zfs_storage_info", "zfs_storage_info.recent")

FEATURES: dict[str, tuple[str, ...]] = {
    "audit": (
        "cluster_info", "preflight", "upgrade_plan", "failover_info", "replication_info", "status_info",
        "export_info", "drift_info", "guest_layout", "guest_layout.ha", "pools.read",
        *_FOLLOW, *_READY, *_ZFS_INFO, *_NETWORK_INFO,
    ),
    "migrate": (*_MOVE, "cluster_info"),
    "target_storage": ("migrate.target_storage", "drain.target_storage"),
    "eject": ("migrate.eject", "drain.eject"),
    "sync": ("migrate.sync", "drain.sync", "move_disk.replicas"),
    "proof": ("migrate.proof", "drain.proof"),
    "trim": ("migrate.trim", "drain.trim"),
    "move_disk": _MOVE_DISK,
    "stop": ("move_disk.stop", "drain_storage.stop", "migrate.restart", "drain.stop", "record"),
    "drain": ("drain", *_MOVE, "cluster_info", "record"),
    "maintenance": ("node_maintenance", "node_maintenance.api"),
    "drain_storage": ("drain_storage", "pools.read", *_MOVE_DISK),
    "replication": (
        "replication_job", "replication_policy", "replication_policy.ha", "replication_info", "pools.read", "record",
    ),
    "drill": ("failover_drill", "failover_drill.agent", "failover_drill.proof", "pools.read"),
    "recovery": ("recover_node", "recover_node.replicas", "recover_node.returned", "record", "pools.read"),
    "import": ("import_vm", "import_vm.esxi", "import_vm.start", "import_vm.proof", "import_wave", "record"),
    "ha": ("replication_policy.ha_create", "migrate.restart_ha", "drain.stop_ha", "drain.relax"),
    "backups": ("failover_info.backups",),
    "remote_source": ("remote_migrate", "remote.source", "record"),
    "remote_target": ("remote_migrate", "remote.target", "record.read"),
    "remote_backup": ("remote.backup",),
    "standards": (
        "zfs_storage", "zfs_storage.gain", "zfs_storage.lose", *_ZFS_INFO, "zfs_storage_info.datasets",
        "cluster_options", "cluster_options.network", *_NETWORK_INFO, "apply", "pools.read",
    ),
    "upgrade": (
        "upgrade_plan", "preflight", "cluster_info", *_READY, "drain", *_MOVE, "record",
        "node_maintenance", "node_maintenance.api", "node_packages", "node_restart", "node_restart.api",
    ),
    "servers": ("drain.servers",),
}  # fmt: skip
"""The uses of each feature that an account can be given. The page of privileges says what a stolen token could do."""
GROUPS = {
    "everyday": (
        "audit", "migrate", "target_storage", "sync", "move_disk", "stop", "drain", "maintenance", "drain_storage",
        "replication", "eject", "servers",
    ),
}  # fmt: skip
"""Features that stand for several others."""
for _group, _features in GROUPS.items():
    FEATURES[_group] = tuple(dict.fromkeys(use for feature in _features for use in FEATURES[feature]))

_SEE_RECORDS = _optional_need("Pool.Audit", RECORDS, "work of other controllers is not seen")
SHARED_USES = (
    Use(
        "record",
        needs=(_SEE_RECORDS, _optional_need("Pool.Allocate", RECORDS, "work is only recorded on the controller")),
    ),
    Use("record", "read", needs=(_SEE_RECORDS,)),
    Use(
        "pools", "read", needs=(_optional_need("Pool.Audit", "/pool", "the guests and storages of pools are unknown"),)
    ),
)
"""The uses that many modules share. No module fails without their privileges."""

_POOLS = Need("Pool.Allocate", "/pool"), Need("Pool.Audit", "/pool")
REMOTE_USES = (
    Use("remote", "source", needs=(
        *(Need(f"VM.{name}", GUEST) for name in (
            "Allocate", "Config.Cloudinit", "Config.Disk", "Migrate", "PowerMgmt", "Replicate",
        )),
        Need("Sys.AccessNetwork", "/nodes"),
        Need("Sys.Audit", "/access"),
        *_POOLS,
    )),
    Use("remote", "target", needs=(
        Need("Sys.Incoming", "/"),
        *(Need(f"VM.{name}", GUEST) for name in ("Allocate", "PowerMgmt", "Replicate")),
        *(Need(f"VM.Config.{name}", GUEST) for name in (
            "CDROM", "Cloudinit", "CPU", "Disk", "HWType", "Memory", "Network", "Options",
        )),
        Need("Datastore.AllocateSpace", STORAGE),
        Need("SDN.Use", "/sdn/zones"),
        *_POOLS,
    )),
    Use("remote", "backup", needs=(Need("Sys.Modify", "/"), Need("Datastore.Allocate", STORAGE))),
)  # fmt: skip
"""The privileges to move a usual guest to another cluster.

``checks/remote_access.py`` works out what each single guest needs.
"""

_BY_ID = {use.id: use for use in (*USES, *REMOTE_USES, *SHARED_USES)}


def needs_of(uses: Iterable[str]) -> Iterator[Need]:
    """Yield each privilege that these uses need, including those of the uses that they build on, once."""
    seen: set[Need] = set()
    for id in uses:
        use = _BY_ID[id]
        for need in (*use.needs, *needs_of(use.like)):
            if need not in seen:
                seen.add(need)
                yield need


def base_path(need: Need) -> str:
    """Return the path of a need for all guests, storages or nodes, such as ``/vms`` for ``/vms/{vmid}``."""
    return need.path.partition("/{")[0] or "/"
