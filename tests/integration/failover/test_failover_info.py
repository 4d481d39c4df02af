# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What would be lost if a node failed: against a lab in the same process, also when it has failed already."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Invalid, NotFound
from ansible_collections.pve.mobility.plugins.module_utils.execution.failover import info as failover_info
from ansible_collections.pve.mobility.plugins.module_utils.execution.replication import info as replication_info
from ansible_collections.pve.mobility.plugins.module_utils.execution.zfs.read import read_guests
from tests.helpers.by_token import token_for
from tests.helpers.client import Lab
from tests.helpers.inprocess import LabSession
from tests.integration.replication.replicas import control

ZFS = {"storage": "tank", "size": "4G", "used": "1G"}
CLUSTER: dict[str, Any] = {
    "name": "failover",
    "nodes": ["pve1", "pve2", "pve3"],
    "storages": {
        "tank": {"type": "zfspool", "pool": "tank", "content": "images", "size": "1T"},
        "ceph": {"type": "rbd", "pool": "vms", "content": "images", "size": "2T"},
        "lvm": {"type": "lvmthin", "vgname": "vg", "thinpool": "data", "content": "images", "size": "1T"},
        "nas": {"type": "nfs", "server": "10.0.0.5", "export": "/pve", "content": "backup", "size": "10T"},
    },
    "guests": {
        100: {
            "node": "pve1",
            "name": "db",
            "tags": ["db"],
            "disk": ZFS,
            "replicate": {"pve2": {"last_sync": "2m"}, "pve3": {"last_sync": "14m"}},
            "ha": True,
        },
        101: {"node": "pve1", "name": "stale", "disk": ZFS, "replicate": {"pve2": {"last_sync": "50m"}}},
        102: {"node": "pve1", "name": "shared", "disk": "ceph:4G", "ha": True},
        103: {"node": "pve1", "name": "alone", "disk": ZFS},
        104: {"node": "pve1", "name": "new", "disk": ZFS, "replicate": {"pve2": {"last_sync": "never"}}},
        105: {
            "node": "pve1",
            "name": "partly",
            "disks": {"scsi0": ZFS, "scsi1": {"storage": "lvm", "size": "4G", "replicate": 0}},
            "replicate": {"pve2": {"last_sync": "2m"}},
        },
        106: {"node": "pve2", "name": "elsewhere", "disk": ZFS, "replicate": {"pve1": {"last_sync": "1m"}}},
        107: {"node": "pve1", "name": "model", "disk": ZFS, "template": True},
    },
    "ha": {
        "settled": True,
        "rules": {
            "near": {"type": "node-affinity", "resources": ["vm:100"], "nodes": ["pve1", "pve2"], "strict": True},
        },
    },
    "volumes": [
        {"storage": "nas", "volume": "backup/vzdump-qemu-100-2026_11_22-02_00_00.vma.zst", "size": "3G", "age": "12h"},
    ],
    "backup_jobs": {"nightly": {"schedule": "21:00", "storage": "nas", "vmid": "100,101"}},
}  # fmt: skip


def start(**more: Any) -> Lab:
    lab = Lab.from_dict({**CLUSTER, "guest_defaults": {"memory": "512M"}, **more})
    lab.advance(2.0)
    return lab


def look(lab: Lab, session: LabSession | None = None, **options: Any) -> dict[str, Any]:
    session = session or LabSession(lab)
    return failover_info.run(session, failover_info.from_options(options))


def rows(result: dict[str, Any]) -> dict[int, dict[str, Any]]:
    return {row["vmid"]: row for row in result["guests"]}


@pytest.mark.main_path
def test_each_guest_says_who_has_it_and_what_would_be_lost() -> None:
    found = rows(look(start(), node="pve1"))
    assert set(found) == {100, 101, 102, 103, 104, 105}
    assert [(copy["node"], copy["witness"]) for copy in found[100]["copies"]] == [("pve2", "job"), ("pve3", "job")]
    assert found[100]["best"] == "pve2"
    assert found[100]["expected_loss_s"] == pytest.approx(122, abs=3)
    assert {vmid: row["data"] for vmid, row in found.items()} == {
        100: "copied",
        101: "copied",
        102: "shared",
        103: "local",
        104: "copied",
        105: "copied",
    }
    assert (found[102]["expected_loss_s"], found[102]["copies"]) == (0, [])
    assert found[103]["expected_loss_s"] is None


def test_without_a_demand_nothing_blocks_and_still_only_what_can_start_is_ok() -> None:
    result = look(start(), node="pve1")
    assert (result["ok"], result["blocked"]) == (False, [])
    assert {vmid for vmid, row in rows(result).items() if row["ok"]} == {100, 101, 102}
    assert any("only on pve1" in text for text in rows(result)[103]["warnings"])


def test_what_is_worse_than_demanded_blocks() -> None:
    result = look(start(), node="pve1", rpo=900)
    assert result["blocked"] == [101, 103, 104, 105]
    found = rows(result)
    assert "more than 15 min" in found[101]["blocks"][0]
    assert "only a backup or an offsite copy could bring it back" in found[103]["blocks"][0]
    assert "no copy on pve2 is complete yet" in found[104]["blocks"][0]
    assert "scsi1 (lvm:vm-105-disk-0) is only on pve1" in found[105]["blocks"][0]
    assert "4 of 6 guests of pve1" in result["summary"]
    strict = look(start(), node="pve1", rpo=900, rpo_by_tag={"db": 60})
    assert 100 in strict["blocked"]
    assert look(start(), guests={"vmids": [106]}, rpo=900)["ok"]


def test_ha_must_know_the_nodes() -> None:
    found = rows(look(start()))
    assert found[100]["ha"] == {"managed": True, "nodes": ["pve1", "pve2"], "ok": True}
    assert found[102]["ha"]["ok"], "on shared storage every node will do"
    loose = start(ha={"settled": True}, nodes=[*CLUSTER["nodes"], "pve4"])
    row = rows(look(loose))[100]
    assert (row["ha"]["nodes"], row["ha"]["ok"]) == (None, False)
    assert any("even on nodes without a copy" in text for text in row["warnings"])
    assert rows(look(loose, require_ha=True))[100]["blocks"] != []


def test_backups_are_looked_for() -> None:
    found = rows(look(start()))
    assert found[100]["backup"]["age_s"] == pytest.approx(12 * 3600, abs=5)
    assert found[101]["backup"] == {"last": None, "age_s": None, "planned": True}
    assert any("though a backup job covers it" in text for text in found[101]["warnings"])
    assert any("no backup job covers it" in text for text in found[103]["warnings"])
    assert 101 in look(start(), require_backup=True)["blocked"]


def test_a_copy_on_a_node_that_is_off_does_not_help() -> None:
    lab = start()
    control(lab, "POST", "/lab/node", node="pve2", action="power-off")
    lab.advance(20.0)
    found = rows(look(lab, node="pve1", rpo=1800))
    assert "pve2, which has the copy, is offline" in found[101]["blocks"][0]
    assert found[100]["best"] is None
    assert "HA rule near keeps vm:100 on pve1, pve2" in " ".join(found[100]["blocks"])
    lab.delete("/cluster/ha/rules/near")
    assert rows(look(lab, node="pve1", rpo=1800))[100]["best"] == "pve3"


def test_when_the_node_is_dead_already_others_are_witnesses(tmp_path: Path) -> None:
    lab = start(ha={"settled": True}, guests={**CLUSTER["guests"], 100: {**CLUSTER["guests"][100], "ha": False}})
    session = LabSession(lab)
    before = replication_info.run(session, replication_info.from_options({}))
    control(lab, "POST", "/lab/node", node="pve1", action="power-off")
    lab.advance(60.0)
    away = LabSession(lab, node="pve2")
    blind = rows(look(lab, away, node="pve1", rpo=1800))[100]
    assert not blind["node_online"]
    assert "the age of the copy on pve2 is unknown" in blind["blocks"][0]
    known = rows(look(lab, away, node="pve1", rpo=1800, previous=before))[100]
    assert (known["best"], known["copies"][0]["witness"]) == ("pve2", "previous")
    assert known["expected_loss_s"] == pytest.approx(126, abs=5), "the loss ends when the node dies"
    assert not known["ok"], "nobody knows which disks it has now"
    now = int(lab.engine.now)
    facts = {
        "pve2": {
            "snapshots": [
                {"dataset": "tank/vm-100-disk-0", "name": f"__replicate_100-0_{now - 500}__"},
                {"dataset": "tank/vm-100-disk-0", "name": f"__replicate_100-0_{now - 90}__"},
                {"dataset": "tank/vm-100-disk-1", "name": f"__replicate_100-0_{now - 120}__"},
                {"dataset": "tank/vm-100-disk-0", "name": "autosnap_2026-11-23_03:00:00_hourly"},
            ]
        }
    }
    seen = rows(look(lab, away, node="pve1", rpo=1800, node_facts=facts))[100]
    assert (seen["best"], seen["copies"][0]["witness"]) == ("pve2", "snapshot")
    assert seen["expected_loss_s"] == pytest.approx(62, abs=5), "volumes are only complete together"
    assert not seen["ok"]
    for path, text in lab.cluster.fs.items():
        (tmp_path / "etc/pve" / path).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / "etc/pve" / path).write_text(text, encoding="utf-8")
    facts["pve2"]["guests"] = read_guests(tmp_path, ["pve1"])
    sure = rows(look(lab, away, node="pve1", rpo=1800, node_facts=facts))[100]
    assert (sure["ok"], sure["best"], sure["expected_loss_s"]) == (True, "pve2", pytest.approx(32, abs=5))
    del facts["pve2"]["snapshots"][:2]
    assert rows(look(lab, away, node="pve1", rpo=1800, node_facts=facts))[100]["copies"][0]["missing"] == ["scsi0"]


def test_bad_values_are_one_sentence() -> None:
    lab = start()
    with pytest.raises(NotFound, match="no node pve9"):
        look(lab, node="pve9")
    with pytest.raises(Invalid, match="rpo must be 0 seconds or more"):
        look(lab, rpo=-1)
    with pytest.raises(Invalid, match="rpo_by_tag: db"):
        look(lab, rpo_by_tag={"db": "soon"})
    with pytest.raises(Invalid, match="previous"):
        look(lab, previous={"jobs": [1]})


FAST = {"storage": "fast", "size": "4G", "used": "1G"}
COPIED = {"node": "pve1", "replicate": {"pve2": {"last_sync": "2m"}}}
STORIES: dict[str, Any] = {
    "nodes": {
        "pve1": {"pci": ["0000:01:00.0", "0000:02:00.0"]},
        "pve2": {"pci": ["0000:03:00.0"]},
        "pve3": {"pci": ["0000:03:00.0"]},
    },
    "storages": {
        **CLUSTER["storages"],
        "fast": {"type": "zfspool", "pool": "fast", "content": "images", "size": "1T"},
        "local": {"type": "dir", "path": "/var/lib/vz", "content": "iso", "size": "100G"},
    },
    "guests": {
        110: {**COPIED, "name": "moved", "disks": {"scsi0": ZFS, "scsi1": ZFS}},
        111: {**COPIED, "name": "card", "disk": ZFS, "hostpci0": "0000:01:00.0"},
        112: {**COPIED, "name": "medium", "disk": ZFS, "ide2": "local:iso/debian.iso,media=cdrom"},
        113: {**COPIED, "name": "plain", "disk": ZFS},
        114: {"node": "pve1", "name": "shared-card", "disk": "ceph:4G", "hostpci0": "0000:02:00.0", "ha": True},
        115: {"node": "pve1", "name": "shared", "disk": "ceph:4G", "ha": True},
        116: {"node": "pve1", "name": "kept-off", "disk": "ceph:4G", "ha": "stopped", "running": False},
        117: {**COPIED, "name": "bridge", "disk": ZFS, "net": "vmbr7"},
    },
    "ha": {"settled": True},
}


def move_disk(lab: Lab, guest: int, key: str, storage: str) -> None:
    fields = {"disk": key, "storage": storage, "delete": 1}
    assert lab.wait_task(lab.post(f"/nodes/pve1/qemu/{guest}/move_disk", fields)) == "OK"


def copies_of(lab: Lab, guest: int) -> dict[str, Any]:
    wanted = replication_info.from_options({"guests": {"vmids": [guest]}})
    session = LabSession(lab)
    job: dict[str, Any] = replication_info.run(session, wanted)["jobs"][0]
    return job


def test_a_moved_disk_is_missing_until_the_next_run() -> None:
    lab = start(**STORIES)
    assert rows(look(lab, rpo=900))[110]["ok"]
    assert copies_of(lab, 110)["state"] == "ok"
    move_disk(lab, 110, "scsi1", "fast")
    row = rows(look(lab, rpo=900))[110]
    assert (row["ok"], row["best"], row["copies"][0]["missing"]) == (False, None, ["scsi1"])
    assert "lacks scsi1" in row["blocks"][0]
    job = copies_of(lab, 110)
    assert (job["state"], job["missing"], job["at_risk_s"]) == ("never", ["scsi1"], None)
    lab.advance(960.0)
    assert rows(look(lab, rpo=900))[110]["ok"]
    assert copies_of(lab, 110)["state"] == "ok"


def test_a_guest_that_cannot_start_elsewhere_is_not_ok() -> None:
    lab = start(**STORIES)
    found = rows(look(lab, rpo=900))
    assert {vmid for vmid, row in found.items() if row["ok"]} == {110, 113, 115, 116}
    assert "hostpci0" in found[111]["blocks"][0]
    assert "local:iso/debian.iso" in found[112]["blocks"][0]
    assert "hostpci0" in " ".join(found[114]["blocks"])
    assert "vmbr7" in found[117]["blocks"][0]
    assert copies_of(lab, 111)["state"] == "warn"
    assert "hostpci0" in copies_of(lab, 111)["problems"][0]


def test_only_guests_of_the_node_are_read() -> None:
    asked: list[str] = []

    class Watching(LabSession):
        def _ask(self, method: str, path: str, params: Any) -> Any:
            asked.append(path)
            return super()._ask(method, path, params)

    lab = start()
    look(lab, Watching(lab), node="pve2")
    assert [path for path in asked if path.endswith(("/config", "/pending"))] == ["/nodes/pve2/qemu/106/pending"]


def test_it_says_who_starts_the_guest() -> None:
    found = rows(look(start(**STORIES)))
    assert {vmid: found[vmid]["started_by"] for vmid in (113, 115, 116)} == {
        113: "operator",
        115: "ha",
        116: "operator",
    }


def test_an_unknown_age_is_not_within_a_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    lab = start(**STORIES)
    monkeypatch.setattr(replication_info, "read_time_and_utc_offset", lambda *_given: (None, 0))
    monkeypatch.setattr(replication_info, "cluster_time", lambda *_given: None)
    assert rows(look(lab))[113]["ok"]
    row = rows(look(lab, rpo=900))[113]
    assert (row["ok"], row["expected_loss_s"]) == (False, None)


def test_after_a_migration_to_the_copy_the_old_node_has_it() -> None:
    lab = start(**STORIES)
    upid = lab.post("/nodes/pve1/qemu/113/migrate", {"target": "pve2", "online": 1, "with-local-disks": 1})
    assert lab.wait_task(upid) == "OK"
    row = rows(look(lab, rpo=900))[113]
    assert (row["node"], row["best"], row["ok"]) == ("pve2", "pve1", True)


def test_what_is_ok_does_start_there() -> None:
    """The lab starts it, as an operator or the HA manager would after the failure; and nothing else."""
    lab = start(**STORIES)
    move_disk(lab, 110, "scsi1", "fast")
    found = rows(look(lab, node="pve1"))
    control(lab, "POST", "/lab/node", node="pve1", action="power-off")
    lab.advance(300.0)
    for vmid, row in found.items():
        if row["started_by"] == "operator" and not row["ha"]["managed"]:
            lab.cluster.fs.rename(f"nodes/pve1/qemu-server/{vmid}.conf", f"nodes/pve2/qemu-server/{vmid}.conf")
            ended = lab.wait_task(lab.post(f"/nodes/pve2/qemu/{vmid}/status/start", node="pve2"))
            assert (ended == "OK") == row["ok"], f"{row['label']}: {ended}"
    running = {row["vmid"]: row["status"] for row in lab.get("/cluster/resources", {"type": "vm"}, node="pve2")}
    assert (running[114], running[115]) == ("stopped", "running")


def test_a_run_in_progress_is_waited_for_until_it_says_what_it_sends() -> None:
    slow = {"storage": "tank", "size": "4G", "used": "1G", "write_rate": "1M"}
    guest = {**COPIED, "name": "busy", "disks": {"scsi0": slow, "scsi1": slow}, "running": True}
    lab = start(**{**STORIES, "guests": {113: {**guest, "replicate": {"pve2": {"last_sync": "14m", "rate": 60}}}}})
    while "pid" not in lab.get("/nodes/pve1/replication")[0]:
        lab.advance(1.0)
    before = lab.now
    assert rows(look(lab, rpo=1800))[113]["ok"]
    assert lab.now < before + 2, "the volumes on the target tell it at once"
    auditor = LabSession(lab, auth=token_for(lab, "audit"))
    assert rows(look(lab, auditor, rpo=1800))[113]["ok"]
    assert lab.now > before + 2


@pytest.mark.parametrize(("kind", "card"), [("vm", "virtio=BC:24:11:00:00:09"), ("ct", "name=eth0")])
def test_a_start_elsewhere_is_judged_with_the_pending_changes(kind, card):
    guest = {"node": "pve1", "type": kind, "disk": "pool:4G"}
    guests = {100: guest | {"pending": {"net0": f"{card},bridge=vmbr9"}}, 101: guest | {"pending": {"cores": 3}}}
    storages = {"pool": {"type": "rbd", "pool": "vms", "content": "images,rootdir"}}
    lab = Lab.from_dict({"nodes": ["pve1", "pve2"], "storages": storages, "guests": guests})
    found = rows(look(lab, rpo=900))
    assert (found[100]["ok"], found[101]["ok"]) == (False, True)
    assert "vmbr9" in found[100]["blocks"][0] and "pending changes" in found[100]["blocks"][0]


@pytest.mark.parametrize("section", ["PENDING", "pve:pending"])
def test_the_file_of_a_dead_node_is_read_with_its_pending_changes(section, tmp_path):
    folder = tmp_path / "etc/pve/nodes/pve1/qemu-server"
    folder.mkdir(parents=True)
    current = "net0: virtio,bridge=vmbr0\nhostpci0: 01:00\nscsi0: tank:vm-100-disk-0\n"
    pending = f"[{section}]\ndelete: hostpci0,scsi0\nnet0: virtio,bridge=vmbr9\nscsi1: tank:8\n"
    (folder / "100.conf").write_text(f"{current}\n{pending}\n[old]\nnet0: virtio,bridge=vmbr5\n")
    (row,) = read_guests(tmp_path, ["pve1"])
    assert row["config"] == {"net0": "virtio,bridge=vmbr9", "scsi0": "tank:vm-100-disk-0"}
