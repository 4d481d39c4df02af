# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What Proxmox VE can do is not refused, what it cannot do is foreseen, and the advice of a refusal works."""

from __future__ import annotations

import re
from typing import Any

import pytest

from pve_lab.pve.pvestatd import Pvestatd
from tests.helpers.by_token import fails, sh, succeeds, task
from tests.helpers.client import Lab
from tests.helpers.upgrade_job import Job
from tests.helpers.wire import connected, scratch
from tests.integration.chaos.healthy import SETUPS, HealthyUpgrade
from tests.integration.checks.ordinary_clusters import NFS, RBD, ZFS, cluster, start
from tests.integration.predictions.case import Case
from tests.integration.predictions.run import run

FILES = {"type": "dir", "path": "/srv/files", "content": "images", "size": "1T"}
LVM = {"type": "lvm", "vgname": "vg", "size": "1T"}
THIN = {"type": "lvmthin", "vgname": "pve", "thinpool": "data", "size": "1T"}
ODD = "files:1048840K"
OLD, NEW = {"cpu": "xeon-gold-6148", "memory": "64G"}, {"cpu": {"preset": "xeon-gold-6148", "with": ["amx_tile"]}}


@pytest.fixture(autouse=True)
def own_folder():
    with scratch():
        yield


def severities(result: dict[str, Any]) -> dict[str, str]:
    rows = result.get("findings") or result.get("failure", {}).get("findings", ())
    return {row["id"]: row["severity"] for row in rows if row["severity"] != "info"}


def offered(message: str) -> list[str]:
    assert "This is unsure" in message
    return re.findall(r"accept=([\w,-]+)", message)[0].split(",")


def resize_as_advised(lab: Lab, advice: str) -> None:
    sh(lab, "pve1", re.findall(r"qm disk resize \d+ \w+ \d+M", advice)[0])
    lab.advance(10)


# ---------------------------------------------------------------- sizes that a target rounds up

MOVE_DISK = ("move_disk", {"guest": 100, "disk": "scsi0", "storage": "to"})
MIGRATE = ("migrate", {"guest": 100, "target": "pve2", "target_storage": "files:to"})


@pytest.mark.parametrize(
    ("command", "target"), [*((MOVE_DISK, kind) for kind in (ZFS, LVM, THIN, RBD)), (MIGRATE, ZFS), (MIGRATE, THIN)]
)
def test_a_live_copy_of_an_odd_size_is_refused_and_works_after_the_advice(command: Any, target: Any) -> None:
    module, options = command
    lab = start({"disk": ODD}, storages={"files": FILES, "to": target})
    refusal = fails(lab, module, **options)
    assert "(disk-size-unaligned)" in refusal
    assert "different sizes" in fails(lab, module, **options, preflight="skip")
    resize_as_advised(lab, refusal)
    succeeds(lab, module, **options)


@pytest.mark.parametrize(("target", "running"), [(NFS, True), (ZFS, False)])
def test_an_odd_size_moves_to_files_and_while_the_vm_is_off(target: Any, running: bool) -> None:
    lab = start({"disk": ODD, "running": running}, storages={"files": FILES, "to": target})
    assert "disk-size-unaligned" not in severities(succeeds(lab, MOVE_DISK[0], **MOVE_DISK[1]))


def test_the_size_on_the_storage_counts() -> None:
    lab = start({"disk": ODD}, storages={"files": FILES, "to": ZFS})
    lab.cluster.storages.volumes("files", "pve1")[0].size = 2**31
    module, options = MIGRATE
    assert "disk-size-unaligned" not in severities(succeeds(lab, module, **options))


def test_a_token_that_only_sees_the_configured_size_gets_a_warning() -> None:
    lab = start({"disk": "tank:1048840K"}, storages={"tank": ZFS})
    result = succeeds(lab, "migrate", features=["migrate"], check=True, guest=100, target="pve2")
    assert severities(result)["disk-size-unaligned"] == "warn"


def test_the_extents_of_lvm_are_only_assumed() -> None:
    lab = start({"disk": "tank:1025M"}, storages={"tank": ZFS, "to": THIN})
    result = succeeds(lab, MOVE_DISK[0], check=True, **MOVE_DISK[1])
    assert severities(result)["disk-size-unaligned"] == "warn"
    resize_as_advised(lab, str(result["findings"]))
    assert "disk-size-unaligned" not in severities(succeeds(lab, MOVE_DISK[0], **MOVE_DISK[1]))


def test_ceph_rounds_an_efi_disk_up_too() -> None:
    guest = {"running": {"machine": "pc-q35-9.2"}, "efidisk": "files"}
    lab = start(guest | {"disk": "files:1G"}, storages={"files": FILES, "to": RBD})
    options = {"guest": 100, "disk": "efidisk0", "storage": "to"}
    assert "(disk-efi-running)" in fails(lab, "move_disk", **options)
    assert "different sizes" in fails(lab, "move_disk", **options, preflight="skip")


# ---------------------------------------------------------------- the CPU type host


def test_a_drain_prefers_a_node_from_which_the_vm_can_return() -> None:
    others = {101: {"node": "pve3", "memory": "32G"}}
    lab = start({"cpu": "host"}, nodes={"pve1": OLD, "pve2": NEW, "pve3": OLD, "pve4": NEW}, guests=others)
    assert succeeds(lab, "drain", node="pve1")["moves"][0]["target"] == "pve3"
    succeeds(lab, "drain", node="pve1", state="returned")
    assert lab.cluster.guest(100).node == "pve1"


def test_a_move_without_a_way_back_says_so_beforehand() -> None:
    lab = start({"cpu": "host"}, nodes={"pve1": OLD, "pve2": NEW})
    found = succeeds(lab, "drain", node="pve1")["findings"]
    assert any("cannot come back from pve2" in row["message"] and "amx_tile" in row["message"] for row in found)
    assert offered(fails(lab, "migrate", guest=100, target="pve1")) == ["cpu-host"]


# ---------------------------------------------------------------- what works is not refused


@pytest.mark.many_cases
def test_a_cluster_with_all_set_ups_is_upgraded() -> None:
    assert HealthyUpgrade(1, SETUPS).run().wrong == []


@pytest.mark.parametrize(("release", "works"), [("9.2", True), ("8.4", False)])
def test_a_storage_is_drained_to_lvm_by_the_machine_version_of_its_vms(release: str, works: bool) -> None:
    lab = start({"disk": "files:1G"}, storages={"files": FILES, "vg": LVM}, node_defaults={"release": release})
    planned = task(lab, "drain_storage", storage="files", targets=["vg"], check=True)
    assert ("disk-io-uring" not in str(planned)) is works
    if works:
        succeeds(lab, "drain_storage", storage="files", targets=["vg"])
        assert lab.cluster.storages.volumes("files", "pve1") == []


@pytest.mark.parametrize("delete", [True, False])
def test_the_cloud_init_file_of_a_running_vm_can_be_deleted_but_not_its_zvol(delete: bool) -> None:
    lab = start({"disk": "files:1G", "cloudinit": "files"}, storages={"files": FILES, "tank": ZFS})
    options = {"guest": 100, "disk": "ide2", "delete": delete}
    assert severities(succeeds(lab, "move_disk", storage="tank", **options)) == {"disk-cloudinit-running": "warn"}
    assert "(disk-cloudinit-running)" in fails(lab, "move_disk", storage="files", **options)
    forced = task(lab, "move_disk", guest=100, disk="ide2", storage="files", accept=["disk-cloudinit-running"])
    assert forced["failure"]["kind"] == "task_failed"
    assert succeeds(lab, "move_disk", storage="files", allow_stop=True, **options)["changed"]
    assert lab.cluster.storages.volumes("tank", "pve1") == []
    assert lab.get("/nodes/pve1/qemu/100/status/current")["status"] == "running"
    assert not succeeds(lab, "move_disk", storage="files", allow_stop=True, **options)["changed"]


def test_a_partner_that_ha_ignores_keeps_nobody_from_its_node() -> None:
    rule = {"type": "resource-affinity", "resources": ["vm:100", "vm:101"], "affinity": "negative"}
    partner = {"node": "pve2", "disk": "shared:1G", "ha": {"state": "ignored"}}
    ha = {"settled": True, "rules": {"apart": rule}}
    lab = start({"disk": "shared:1G", "ha": True}, nodes=["pve1", "pve2"], guests={101: partner}, ha=ha)
    assert succeeds(lab, "drain", node="pve1")["empty"]


def test_a_volume_that_lvm_does_not_list_is_not_missing() -> None:
    lab = start({"disk": "vg:1G", "running": False}, storages={"vg": LVM | {"tagged_only": True}})
    lab.cluster.storages.volumes("vg", "pve1")[0].tagged = False
    assert lab.get("/nodes/pve1/storage/vg/content") == []
    assert succeeds(lab, "migrate", guest=100, target="pve2")["moved"]
    lab.cluster.storages.free("vg:vm-100-disk-0", "pve2")
    assert "(volume-missing)" in fails(lab, "migrate", guest=100, target="pve1")


def test_the_target_need_not_reach_a_shared_volume_in_the_snapshot_of_a_container() -> None:
    root = "rootfs: tank:subvol-100-disk-0,size=1G"
    config = f"parent: old\n{root}\n\n[old]\n{root}\nmp0: pair:vm-100-disk-1,mp=/a,size=1G\nsnaptime: 1795400000\n"
    storages = {"tank": ZFS, "pair": RBD | {"content": "rootdir", "nodes": ["pve1", "pve3"]}}
    result = run(Case(0, cluster({"type": "ct", "config": config}, storages=storages), 100, "pve2"))
    assert not result.blocking and not result.bad, result.text()


# ---------------------------------------------------------------- unsure refusals, and offers


def crowded(used: str = "2G") -> Lab:
    guest = {"memory": "40G", "memory_used": used}
    others = {101: guest | {"node": "pve2"}, 102: guest | {"node": "pve3"}}
    return start(guest, node_defaults={"memory": "64G", "upgrade": 9.3}, guests=others)


def smaller(size: str) -> dict[str, Any]:
    return {"per_node": {"pve2": {"size": size}, "pve3": {"size": size}}}


def thin_disk() -> Lab:
    disk = {"storage": "tank", "size": "200G", "used": "1G"}
    return start({"disk": disk}, storages={"tank": ZFS | {"sparse": True} | smaller("100G")})


def with_device() -> Lab:
    return start({"type": "ct", "dev0": "/dev/dri/renderD128"})


def partner_with_device() -> Lab:
    rule = {"type": "resource-affinity", "resources": ["vm:100", "ct:200"], "affinity": "positive"}
    partner = {"node": "pve1", "type": "ct", "disk": "shared:1G", "dev0": "/dev/dri/renderD128", "ha": True}
    return start({"disk": "shared:1G", "ha": True}, guests={200: partner}, ha={"settled": True, "rules": {"a": rule}})


@pytest.mark.parametrize(
    ("make", "module", "accept"),
    [
        (lambda: crowded("35G"), "drain", ["memory"]),
        (lambda: crowded("35G"), "migrate", ["memory"]),
        (thin_disk, "drain", ["no-storage"]),
        (with_device, "migrate", ["container-device"]),
        (partner_with_device, "migrate", ["ha-partner-stuck"]),
    ],
)
def test_an_unsure_refusal_names_what_to_accept(make: Any, module: str, accept: list[str]) -> None:
    lab = make()
    options = {"node": "pve1"} if module == "drain" else {"guest": 100, "target": "pve2"}
    assert offered(fails(lab, module, **options)) == accept
    assert not task(lab, module, **options, accept=accept, check=True).get("failed")


@pytest.mark.parametrize(("make", "accept"), [(crowded, "no-memory"), (thin_disk, "no-storage")])
@pytest.mark.many_cases
def test_guests_that_use_less_than_their_promise_leave_and_return(make: Any, accept: str) -> None:
    lab = make()
    assert succeeds(lab, "drain", node="pve1", accept=[accept])["empty"]
    succeeds(lab, "drain", node="pve1", accept=[accept], state="returned")
    assert lab.cluster.guest(100).node == "pve1"


def test_a_disk_that_cannot_fit_is_not_called_unsure() -> None:
    lab = start({"disk": "vg:20G"}, storages={"vg": LVM | smaller("10G")})
    assert "accept" not in fails(lab, "drain", node="pve1")


def inactive_storage(**more: Any) -> Lab:
    nas = NFS | {"per_node": {"pve2": {"online": False}, "pve3": {"online": False}}}
    return start({"disk": "nas:1G"}, storages={"nas": nas}, node_defaults={"upgrade": 9.3}, **more)


def inactive_storage_and_a_gpu() -> Lab:
    return inactive_storage(guests={120: {"node": "pve1", "hostpci0": "0000:01:00.0"}})


@pytest.mark.parametrize(
    ("make", "cure"),
    [
        (inactive_storage, "pvesm status"),
        (inactive_storage_and_a_gpu, "pvesm status"),
        (lambda: crowded("35G"), "accept=memory"),
    ],
)
def test_no_shutdown_is_offered_for_a_cause_in_the_cluster(make: Any, cure: str) -> None:
    lab = make()
    with connected(lab):
        of_upgrade = Job(lab, pinned="fail").run().error
    for refusal in (fails(lab, "drain", node="pve1"), of_upgrade):
        assert "pinned=" not in refusal
        assert cure in refusal


@pytest.mark.parametrize("partner_is_up", [True, False])
def test_a_storage_is_only_the_fault_of_its_guest_if_no_other_node_has_it(partner_is_up: bool) -> None:
    storages = {"pair": NFS | {"nodes": ["pve1"] if partner_is_up else ["pve1", "pve2"]}}
    lab = start(
        {"disk": "pair:1G"},
        storages=storages,
        nodes={"pve1": {}, "pve2": {"state": "online" if partner_is_up else "offline"}, "pve3": {}},
    )
    refusal = fails(lab, "drain", node="pve1")
    assert ("pinned=stop" in refusal, "pve2 is offline" in refusal) == (partner_is_up, not partner_is_up)


def test_a_node_without_a_cluster_is_offered_a_shutdown() -> None:
    assert "pinned=stop" in fails(start({}, nodes=["pve1"]), "drain", node="pve1")


# ---------------------------------------------------------------- a healthy cluster is quiet


def everyday() -> Lab:
    moose = FILES | {"shared": True}
    replicated = {"node": "pve1", "memory": "1G", "disk": "tank:1G", "cloudinit": "tank", "replicate": "pve2"}
    guests = dict.fromkeys(range(101, 104), replicated)
    guests[104] = {"node": "pve1", "disk": "tank:1G", "running": False, "ha": {"state": "stopped"}}
    guests[200] = {"node": "pve1", "type": "ct", "disk": "tank:1G"}
    network = {
        "eno1": {},
        "eno2": {"address": "10.10.0.1<n>/24"},
        "vmbr0": {"address": "10.0.0.1<n>/24", "ports": "eno1"},
    }
    return start(
        {"disk": "moose:1G"},
        storages={"tank": ZFS | {"sparse": True}, "moose": moose, "nas": NFS | {"content": "backup"}},
        guests=guests,
        node_defaults={"network": network},
        datacenter={"migration": {"type": "secure", "network": "10.10.0.0/24"}},
        backup_jobs={"nightly": {"all": True, "storage": "nas", "schedule": "21:00"}},
    )


@pytest.mark.parametrize(
    ("module", "options"),
    [
        ("migrate", {"guest": 100, "target": "pve2"}),
        ("migrate", {"guest": 101, "target": "pve2"}),
        ("migrate", {"guests": [101, 102, 103, 104, 200], "target": "pve2"}),
        ("drain", {"node": "pve1"}),
    ],
)
def test_the_documented_token_gets_no_warning_on_a_healthy_cluster(module: str, options: dict[str, Any]) -> None:
    result = succeeds(everyday(), module, features=[module], **options)
    assert re.findall(r"'([\w-]+)', 'severity': 'warn'", str(result)) == []
    assert not result.get("warnings")


@pytest.mark.parametrize("silent", ["pve1", "pve2"])
def test_a_node_that_does_not_report_is_refused_as_unsure(silent: str, monkeypatch: pytest.MonkeyPatch) -> None:
    lab, tell = start({"disk": "shared:1G"}), Pvestatd._tell
    monkeypatch.setattr(Pvestatd, "_tell", lambda self, node: None if node.name == silent else tell(self, node))
    lab.advance(400)
    accept = offered(fails(lab, "migrate", guest=100, target="pve2"))
    succeeds(lab, "migrate", guest=100, target="pve2", accept=accept)
    assert 100 in lab.cluster.nodes["pve2"].running
