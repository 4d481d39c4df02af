# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Two storage IDs for one dataset: no disk in use is called an orphan, and nothing is copied between the IDs."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import pytest
import yaml

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Blocked, Invalid
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage import drain_storage
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.move_disk import run
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.request import DiskRequest
from ansible_collections.pve.mobility.plugins.module_utils.planning.storage.storage_drain import DrainOptions
from tests.helpers.as_user import call
from tests.helpers.client import Lab
from tests.helpers.inprocess import Killed, LabSession
from tools.area import CHECKOUT

DRIFTED = yaml.safe_load((CHECKOUT / "docs" / "labs" / "drifted.yml").read_text(encoding="utf-8"))
KEYS = {100: "scsi0", 200: "rootfs", 201: "mp0"}
ROOT = {"storage": "tank", "size": "1G"}
MORE = {
    # Its disk has a mount point, of which Proxmox VE keeps the old ID as an unused volume.
    201: {
        "node": "pve1",
        "type": "ct",
        "name": "mail",
        "disks": {"rootfs": ROOT, "mp0": {**ROOT, "storage": "tank-pve1", "mp": "/srv"}},
    }
}


def start(**more: Any) -> Lab:
    lab = Lab.from_dict({**DRIFTED, "guests": DRIFTED["guests"] | MORE, **more})
    lab.advance(15.0)
    return lab


def move(lab: Lab, guest: int, storage: str = "tank", session: LabSession | None = None, **more: Any) -> dict[str, Any]:
    how = {key: more.pop(key) for key in ("check",) if key in more}
    options = {"delete": True, "allow_stop": True, "timeout": 0.0, **more}
    return run(session or LabSession(lab), DiskRequest(str(guest), storage, (KEYS[guest],), **options), **how)


def config(lab: Lab, vmid: int) -> dict[str, str]:
    return lab.cluster.config(lab.cluster.fs.vmlist[vmid]).current


def copies(lab: Lab) -> list[str]:
    return [task.upid for task in lab.cluster.tasks.of_node("pve1") if task.type in ("qmmove", "move_volume")]


def running(lab: Lab, vmid: int) -> bool:
    return vmid in lab.cluster.nodes["pve1"].running


@pytest.mark.parametrize("guest", KEYS)
def test_the_id_changes_and_nothing_is_copied(guest: int) -> None:
    lab = start()
    before = config(lab, guest)[KEYS[guest]]
    planned = move(lab, guest, check=True)
    assert [row["id"] for row in planned["findings"]] == ["disk-same-storage"]
    assert [row["renamed"] for row in planned["moves"]] == [True]
    assert config(lab, guest)[KEYS[guest]] == before
    result = move(lab, guest)
    assert (result["changed"], result["restarted"], result["orphans"], result["unused"]) == (True, True, [], [])
    assert config(lab, guest)[KEYS[guest]] == before.replace("tank-pve1:", "tank:")
    assert running(lab, guest)
    assert copies(lab) == []
    again = move(lab, guest)
    assert (again["changed"], again["orphans"], again["warnings"]) == (False, [], [])


@pytest.mark.parametrize("guest", KEYS)
def test_another_user_changes_the_guest_at_the_same_time(guest: int) -> None:
    lab, path = start(), f"/nodes/pve1/{'qemu' if guest == 100 else 'lxc'}/{guest}/config"
    notes = iter(["first"])

    class Slow(LabSession):
        def _ask(self, method: str, path: str, params: Mapping[str, Any]) -> Any:
            for text in notes if method == "PUT" and path.endswith("/config") else ():
                lab.request("PUT", path, {"description": text})
            return super()._ask(method, path, params)

    assert move(lab, guest, session=Slow(lab))["changed"]
    assert lab.get(path)["description"].strip() == "first"


@pytest.mark.parametrize("guest", KEYS)
def test_a_guest_that_must_not_stop_is_left_alone(guest: int) -> None:
    lab = start()
    with pytest.raises(Invalid) as error:
        move(lab, guest, allow_stop=False)
    assert "allow_stop" in error.value.message
    assert config(lab, guest)[KEYS[guest]].startswith("tank-pve1:")


@pytest.mark.parametrize("guest", KEYS)
def test_a_disk_in_use_under_the_other_id_is_no_orphan(guest: int) -> None:
    """Whatever is moved: the volumes that either ID lists are the guest's own."""
    lab = start(storages={**DRIFTED["storages"], "ceph": {"type": "rbd", "pool": "vms", "content": "images,rootdir"}})
    result = move(lab, guest, storage="ceph")
    assert (result["changed"], result["orphans"], result["warnings"]) == (True, [], [])


@pytest.mark.many_cases
@pytest.mark.parametrize("guest", KEYS)
def test_killed_at_any_request_the_next_run_ends_it(guest: int) -> None:
    before = config(start(), guest)[KEYS[guest]]
    for limit in range(1, 200):
        lab = start()

        def stop(number: int, wanted: int = limit) -> None:
            if number >= wanted:
                raise Killed

        session = LabSession(lab, after=stop)
        try:
            move(lab, guest, session=session)
        except Killed:
            lab.advance(60.0)
        else:
            assert limit > 10
            break
        result = move(lab, guest)
        assert config(lab, guest)[KEYS[guest]] == before.replace("tank-pve1:", "tank:"), limit
        assert (result["orphans"], result["unused"]) == ([], []), limit
        assert running(lab, guest), limit


def drain(lab: Lab, *targets: str, check: bool = False, allow_stop: bool = True) -> dict[str, Any]:
    request = drain_storage.StorageDrainRequest("tank-pve1", DrainOptions(targets, allow_stop=allow_stop))
    session = LabSession(lab)
    return drain_storage.run(session, request, check=check)


def test_an_id_is_emptied_into_the_other_one_without_copying() -> None:
    lab = start()
    assert "disk" in {row["what"] for row in drain(lab, "tank", check=True, allow_stop=False)["stays"]}
    result = drain(lab, "tank")
    assert (result["changed"], copies(lab)) == (True, [])
    # The disks are where they were: whoever switches the storage off loses them.
    assert not result["empty"]
    assert {row["what"] for row in result["stays"]} == {"other-id"}
    assert all(config(lab, guest)[key].startswith("tank:") and running(lab, guest) for guest, key in KEYS.items())


def test_a_storage_is_not_empty_while_disks_lie_on_it_under_another_id() -> None:
    """It may be about to be switched off."""
    lab = start(storages={**DRIFTED["storages"], "ceph": {"type": "rbd", "pool": "vms", "content": "images,rootdir"}})
    result = drain(lab)
    assert {move["storage"] for row in result["done"] for move in row["moves"]} == {"ceph"}
    assert not result["empty"]
    assert [(row["what"], row["guest"], "pvesm free" in row["remedy"]) for row in result["stays"]] == [
        ("other-id", 201, False)
    ]


def test_a_snapshot_that_names_the_other_id_still_needs_the_volume() -> None:
    stopped = DRIFTED["guests"][100] | {"snapshots": ["before"], "running": False}
    ceph = {"type": "rbd", "pool": "vms", "content": "images,rootdir"}
    lab = Lab.from_dict({**DRIFTED, "guests": {100: stopped}, "storages": {**DRIFTED["storages"], "ceph": ceph}})
    with pytest.raises(Blocked, match="Add the node to the inventory"):
        move(lab, 100)
    accepted = move(lab, 100, accept=frozenset({"disk-snapshots-stay"}))
    assert [row["id"] for row in accepted["findings"]] == ["disk-same-storage", "disk-snapshots-stay"]
    with pytest.raises(Blocked, match="disk-snapshots"):
        move(lab, 100, storage="ceph")


def test_an_id_that_no_guest_names_any_more_can_be_removed() -> None:
    lab = start()
    options = {"storage": "tank-pve1", "pool": "tank/vm", "state": "absent"}
    refused = call(lab, "zfs_storage", options).result
    assert refused["failure"]["kind"] == "blocked"
    assert {(row["id"], row["guest"]) for row in refused["findings"]} == {("storage-in-use", vmid) for vmid in KEYS}
    drain(lab, "tank")
    assert call(lab, "zfs_storage", options).result["changed"]
    assert all(config(lab, guest)[key].startswith("tank:") and running(lab, guest) for guest, key in KEYS.items())


def test_a_guest_under_ha_is_stopped_and_started_by_the_ha_manager() -> None:
    lab = start(guests={100: DRIFTED["guests"][100] | {"ha": True}}, ha={"settled": True})
    result = move(lab, 100)
    assert (result["restarted"], config(lab, 100)["scsi0"].startswith("tank:")) == (True, True)
    lab.advance(30.0)
    assert running(lab, 100)
    assert lab.get("/cluster/ha/resources")[0]["state"] == "started"
