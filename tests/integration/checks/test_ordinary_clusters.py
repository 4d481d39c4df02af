# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Clusters as the installer and years of use leave them: a block means that the move fails, and ok that it works."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.model.replication.schedule import longest_gap
from ansible_collections.pve.mobility.plugins.module_utils.model.snapshot import serialize_snapshot
from ansible_collections.pve.mobility.plugins.module_utils.planning.drain import plan_drain
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.policy import Policy
from ansible_collections.pve.mobility.plugins.module_utils.planning.upgrade.planner import plan_upgrade
from ansible_collections.pve.mobility.plugins.module_utils.work.engine import wait
from ansible_collections.pve.mobility.plugins.plugin_utils.terminal.plan import upgrade_lines
from pve_lab.snapshot import document
from tests.helpers.as_user import call
from tests.helpers.client import Lab
from tests.helpers.harness import play, running_lab
from tests.helpers.inprocess import LabClock
from tests.helpers.session import snapshot
from tests.integration.checks.ordinary_clusters import NFS, RBD, ZFS, cluster, start
from tests.integration.predictions.case import Case
from tests.integration.predictions.run import run

DISK = "scsi0: shared:100/vm-100-disk-0.qcow2,size=1G"


def network(net: str, release: str = "9.2", **bridge: Any) -> dict[str, Any]:
    interfaces = {"nic0": {}, "vmbr0": {"ports": "nic0", "address": "10.0.0.1<n>/24", **bridge}, "vmbr9": {}}
    return cluster({"net": net}, node_defaults={"release": release, "address": "10.0.0.1<n>", "network": interfaces})


def snapshotted(now: str, then: str, **guest: Any) -> dict[str, Any]:
    return cluster({"config": f"parent: old\n{DISK}\n{now}\n\n[old]\n{DISK}\nsnaptime: 1795400000\n{then}\n", **guest})


LOCAL = "local-zfs:vm-100-disk-1"
BLOCKS = {
    "tag over nic0": (network("vmbr0,tag=20"), None),
    "tag over nic0 on 9.0": (network("vmbr0,tag=20", "9.0"), "vlan-refused"),
    "tag without a port": (network("vmbr9,tag=20"), "vlan-refused"),
    "trunks listed one by one": (network("vmbr0,trunks=10-12", vlan_aware=True, vids="10 11 12 20"), None),
    "trunks from 1": (network("vmbr0,trunks=1-12", vlan_aware=True, vids="2-4094"), None),
    "a trunk too many": (network("vmbr0,trunks=10-13", vlan_aware=True, vids="10 11 12 20"), "vlan-missing"),
    "image in a snapshot": (snapshotted("ide2: none,media=cdrom", "ide2: local:iso/a.iso,media=cdrom"), "local-media"),
    "disk in a snapshot": (snapshotted("", f"scsi1: {LOCAL},size=1G"), "snapshot-live"),
    "device in a snapshot": (snapshotted("", "scsi1: /dev/sdx"), "local-path"),
    "disk newer than the snapshot": (snapshotted(f"scsi1: {LOCAL},size=1G", ""), None),
    "deleted image": (
        cluster({"iso": "nas:iso/a.iso", "missing": ["nas:iso/a.iso"]}, storages={"nas": NFS}),
        "volume-missing",
    ),
    "shared image": (cluster({"iso": "nas:iso/a.iso"}, storages={"nas": NFS}), None),
    "deleted unused disk": (cluster({"unused0": LOCAL, "missing": [LOCAL]}), "volume-missing"),
    "started HA guest without its disk": (
        cluster({"scsi0": f"{LOCAL},size=1G", "missing": [LOCAL], "ha": True}),
        "volume-missing",
    ),
    "memory that is assigned but not used": (
        cluster(
            {"memory": "40G", "memory_used": "2G"},
            node_defaults={"memory": "64G"},
            guests={101: {"node": "pve2", "memory": "40G", "memory_used": "2G"}},
        ),
        None,
    ),
}


@pytest.mark.parametrize("name", BLOCKS)
def test_prediction_and_outcome(name: str) -> None:
    described, finding = BLOCKS[name]
    result = run(Case(0, described, 100, "pve2"))
    assert [item.id for item in result.blocking] == ([finding] if finding else [])
    assert not result.bad, result.text()


def test_a_copy_of_the_cluster_has_the_same_ties() -> None:
    raw = "rootfs: local-zfs:subvol-200-disk-0,size=1G\nlxc.mount.entry: /dev/dri dev/dri none bind\n"
    vm = {"cicustom": "user=local:snippets/a.yml", "numa0": "cpus=0,hostnodes=1", "unused0": LOCAL, "missing": [LOCAL]}
    original = snapshot(start(vm, guests={200: {"node": "pve1", "type": "ct", "config": raw}}), "pve1")
    for state in (original, snapshot(Lab.from_dict(document(serialize_snapshot(original))[0]), "pve1")):
        assert [(config.ties, config.snippets, config.absent) for config in state.guest_configs] == [
            ({"numa0": "1"}, {"user": "local:snippets/a.yml"}, (LOCAL,)),
            ({"lxc.mount.entry": "/dev/dri"}, {}, ()),
        ]


def test_the_snapshot_is_named_as_the_place_of_an_image() -> None:
    said = call(Lab.from_dict(BLOCKS["image in a snapshot"][0]), "migrate", {"guest": 100, "target": "pve2"}).result
    assert "delete snapshot old" in said["msg"] and "eject" not in said["msg"]


def test_the_remedy_for_shared_storage_that_the_target_lacks_works() -> None:
    lab = start({"disk": "pair:1G"}, storages={"tank": ZFS, "pair": NFS | {"nodes": ["pve1", "pve3"]}})
    said = call(lab, "migrate", {"guest": 100, "target": "pve2", "target_storage": "pair:tank"}).result["msg"]
    assert "move_disk with delete: true" in said and "target_storage" not in said
    call(lab, "move_disk", {"guest": 100, "disk": "all", "storage": "tank", "delete": True})
    assert call(lab, "migrate", {"guest": 100, "target": "pve2"}).result["moved"]


@pytest.mark.parametrize(
    ("storage", "option", "copied"),
    [(RBD, {"data-pool": "ec"}, True), (ZFS, {"blocksize": "64k"}, True), (RBD, {"krbd": 1}, False)],
)
@pytest.mark.plain_cluster("disks")
def test_a_disk_is_copied_unless_both_ids_store_it_alike(storage: Any, option: Any, copied: bool) -> None:
    lab = start({"disk": "fast:1G", "running": False}, storages={"fast": storage, "bulk": storage | option})
    options = {"guest": 100, "disk": "scsi0", "storage": "bulk", "delete": True}
    (move,) = call(lab, "move_disk", options).result["moves"]
    assert (bool(move["task"]), move["to"]) == (copied, f"bulk:vm-100-disk-{int(copied)}")
    assert not call(lab, "move_disk", options).result["changed"]


def test_a_linked_clone_is_only_replicated_after_its_template() -> None:
    template = {900: {"node": "pve1", "disk": "local-zfs:1G", "template": True}}
    lab, job = start({"clone_of": 900}, guests=template), {"guest": 100, "target": "pve2", "sync_now": True}
    assert "replicate template 900 to pve2 first" in call(lab, "replication_job", job, check=True).said
    assert "which pve2 does not have" in call(lab, "replication_job", job).result["msg"]
    assert not call(lab, "replication_job", job | {"guest": 900}).failed
    assert not call(lab, "replication_job", job).failed


def test_the_plan_of_an_upgrade_shows_the_warnings_of_its_moves() -> None:
    plan = plan_upgrade(snapshot(start({"name": "db", "hugepages": "2"}), "pve1")).as_dict()
    problem = "100 db has hugepages (2), and needs enough free huge pages of that size on pve2"
    line = f"  Warning node-setting: {problem}; check that the target provides it"
    assert (line, "yellow") in upgrade_lines(plan)


def test_another_cpu_vendor_is_the_last_choice() -> None:
    nodes = {f"pve{number}": {"cpu": "xeon-gold-6148" if number in (1, 7) else "epyc-7543"} for number in range(1, 8)}
    state = snapshot(start({"cpu": "x86-64-v2-AES"}, nodes=nodes), "pve1")
    assert plan_drain(state, "pve1").moves[0].target == "pve7"
    assert plan_drain(state, "pve1", Policy(to=("pve2",))).moves[0].warnings == ("cpu-vendor",)


@pytest.mark.many_cases
@pytest.mark.parametrize("ha", [False, True])
def test_the_estimate_of_a_drain_follows_bwlimit(ha: bool, tmp_path: Path) -> None:
    lab = start(
        {"disk": "vg:4G", "memory": "1G", "ha": ha}, storages={"vg": {"type": "lvm", "vgname": "vg", "size": "1T"}}
    )
    done = call(lab, "drain", {"node": "pve1", "bwlimit": "10M", "journal": str(tmp_path / "journal")}).result
    assert done["plan"]["seconds"] == pytest.approx(done["duration_s"], rel=0.15, abs=20)
    assert (done["duration_s"] > 400) is not ha


@pytest.mark.parametrize(("schedule", "seconds"), [("hourly UTC", 3600), ("daily utc", 86400), ("weekly UTC", 604800)])
def test_a_keyword_may_be_followed_by_utc(schedule: str, seconds: int) -> None:
    assert longest_gap(schedule, 1_795_000_000)[1] == seconds


def test_a_long_wait_says_what_it_is_for() -> None:
    clock, lines = LabClock(start({})), []
    clock.announce = lines.append
    wait(lambda: False, clock, clock.monotonic() + 400, 15, "pve2")
    assert lines == ["  Waiting for pve2 (45 s so far)", "  Waiting for pve2 (5 min 45 s so far)"]


@pytest.mark.always
def test_playbooks_say_what_stays_where_it_was() -> None:
    guest = {"disk": "tank:1G", "running": False, "replicate": {"pve2": {"last_sync": "1m"}}}
    with running_lab(cluster(guest, storages={"tank": ZFS, "fast": ZFS | {"pool": "fast"}})) as lab:
        moved = play("pve.mobility.migrate", lab, "-e", "guest=100 target=pve2 target_storage=fast max_pause=500ms")
        assert moved.text.count("(mapping-ignored)") == 1, moved.text
        copied = play("pve.mobility.move_disk", lab, "-e", "guest=100 storage=fast")
        assert "The old disk tank:vm-100-disk-0 stays as unused0" in copied.text, copied.text
