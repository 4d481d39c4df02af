# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""An ISO that its VM needs stays in, a forgotten one is ejected, and the run says which."""

from __future__ import annotations

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import MobilityError
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.discs import parse_disc_mounted, parse_tray_locks
from ansible_collections.pve.mobility.plugins.module_utils.work.report import Report
from ansible_collections.pve.mobility.plugins.plugin_utils.reports.maintenance import write_drain
from tests.helpers import by_token
from tests.helpers.by_token import succeeds, task
from tests.helpers.drain_case import drain, session
from tests.integration.drain.ways_case import DISC, WITH_DISC, hardware, start
from tests.integration.upgrade.pinned_auto import upgrade

AUTO = {"node": "pve1", "pinned": "auto"}
VM = WITH_DISC | {"boot": "order=scsi0;ide2;net0"}
MIB = 2**20
SIGHT = (("/vms", "Sys.Audit"), ("/vms", "VM.GuestAgent.Audit"))


def ids(result):
    return {item["id"] for item in result["findings"]}


def with_counters(lab, from_iso, from_disk):
    """Let the VM report these reads, all of them long ago."""
    request = lab.request

    def edited(method, path, *more, **options):
        answer = request(method, path, *more, **options)
        if path.endswith("/status/current") and "blockstat" in (answer.data or {}):
            for drive, read in (("ide2", from_iso), ("scsi0", from_disk)):
                answer.data["blockstat"][drive] = {"rd_bytes": read, "idle_time_ns": 140 * 10**9}
        return answer

    lab.request = edited


@pytest.fixture(name="old_token")
def token_of_earlier_releases(monkeypatch):
    """Take from tokens what shows the tray and the mounts."""
    grant = by_token.grant

    def without_monitor(lab, rights):
        return grant(lab, [right for right in rights if right not in SIGHT])

    monkeypatch.setattr(by_token, "grant", without_monitor)


@pytest.mark.parametrize(("mounted", "expected"), [(["ide2"], ("pve1", False, DISC)), ([], ("pve2", True, "none"))])
def test_the_documented_token_sees_the_lock(mounted, expected):
    lab = start({101: VM | {"mounted": mounted}})
    with_counters(lab, 42 * MIB, 101 * MIB)
    succeeds(lab, "drain", **AUTO, to=["pve2"], features=["everyday"], shells=False)
    assert hardware(lab)[101][:3] == expected


@pytest.mark.usefixtures("old_token")
@pytest.mark.parametrize(
    ("shells", "mounted", "from_iso", "from_disk", "is_ejected"),
    [
        (True, ["ide2"], MIB, 101 * MIB, False),
        (True, [], 42 * MIB, 101 * MIB, True),
        (False, ["ide2"], 42 * MIB, 101 * MIB, False),
        (False, ["ide2"], 0, MIB, False),
        (False, [], MIB, 101 * MIB, True),
    ],
)
def test_an_old_token_asks_the_shell_or_keeps_what_may_be_the_system(shells, mounted, from_iso, from_disk, is_ejected):
    lab = start({101: VM | {"mounted": mounted}})
    with_counters(lab, from_iso, from_disk)
    result = task(lab, "migrate", guest=101, target="pve2", eject=True, features=["everyday"], shells=shells)
    assert ("local-media" in ids(result)) != is_ejected, result.get("msg")
    assert hardware(lab)[101][:3] == (("pve2", True, "none") if is_ejected else ("pve1", True, DISC))


@pytest.mark.many_cases
@pytest.mark.parametrize(
    ("inside", "is_ejected"),
    [
        ({}, True),
        ({"agent": 0}, False),
        ({"guest_agent": False}, False),
        ({"reading": ["ide2"]}, False),
        ({"agent": 0, "udev": False}, True),
        ({"ostype": "win11"}, True),
    ],
)
def test_only_the_agent_and_the_counters_together_overrule_a_lock(inside, is_ejected):
    lab = start({101: VM | inside})
    result = task(lab, "migrate", guest=101, target="pve2", eject=True, features=["migrate", "eject"], shells=False)
    assert hardware(lab)[101][:3] == (("pve2", True, "none") if is_ejected else ("pve1", True, DISC)), result


@pytest.mark.parametrize("result", [None, [], ["sr0"], {"error": {}}, [{"mountpoint": "D:\\", "type": "CDFS"}]])
def test_an_answer_without_mounts_of_unix_proves_nothing(result):
    assert parse_disc_mounted({"result": result}) is None


def test_an_iso_that_is_mounted_after_the_plan_stays_in(tmp_path):
    lab = start({101: VM | {"shutdown": "4s"}})
    with_counters(lab, MIB, 101 * MIB)
    plan = drain(lab, tmp_path / "j", pinned="auto", check=True)["plan"]
    mounted = lab.cluster.trait(101).mounted
    used = session(lab, after=lambda _number: used.last.startswith("POST /pools") and mounted.append("ide2"))
    with pytest.raises(MobilityError):
        drain(lab, tmp_path / "j", used, plan=plan)
    assert hardware(lab)[101][:3] == ("pve1", True, DISC)


def test_asking_the_monitor_is_no_change():
    lab = start({101: VM | {"mounted": ["ide2"]}})
    for check in (True, False):
        refused = task(lab, "migrate", guest=101, target="pve2", eject=True, check=check)
        assert (refused["failure"]["kind"], refused["changed"]) == ("blocked", False)


@pytest.fixture(name="said")
def printed_lines(monkeypatch):
    lines = []
    monkeypatch.setattr(Report, "say", lambda _self, text, _colour=None: lines.append(text))
    return lines


def states(result):
    return {(row["vmid"], row["volid"]): row["state"] for row in result["isos"]}


def test_a_drain_and_its_return_name_the_iso_also_of_a_partner(said, tmp_path):
    rules = {"pair": {"type": "resource-affinity", "resources": "vm:101,vm:102", "affinity": "positive"}}
    lab = start({101: VM | {"ha": True}, 102: VM | {"ha": True}, 103: {"disk": "nas:1G"}}, ha={"rules": rules})
    for options, state in ((AUTO, "ejected"), ({"node": "pve1", "state": "returned"}, "inserted")):
        said.clear()
        result = succeeds(lab, "drain", **options)
        assert states(result) == {(101, DISC): state, (102, DISC): state}
        assert sorted(line.split()[0] for line in said if DISC in line) == ["101", "102"]
        for suffix in ("md", "html", "json"):
            path = tmp_path / f"{state}.{suffix}"
            write_drain(str(path), {**options, **result, "cluster": {"name": "lab", "version": "9.1"}})
            assert DISC in path.read_text()


@pytest.mark.parametrize("guests", [[101], [101, 102]])
def test_migrate_names_the_iso(said, guests):
    succeeds(start({101: VM, 102: {"disk": "nas:1G"}}), "migrate", guest=guests, target="pve2", eject=True)
    assert [line.split()[0] for line in said if DISC in line] == ["101"]


@pytest.mark.many_cases
@pytest.mark.parametrize(("homing", "state"), [("end", "inserted"), ("never", "ejected")])
def test_an_upgrade_names_the_iso(homing, state):
    done = upgrade(start({101: VM}), homing=homing, last=["pve1"])
    assert states(done.report) == {(101, DISC): state}
    assert f"ejected {DISC}" in done.text


def test_the_answers_of_old_and_new_qemu_are_understood():
    answer = (
        "drive-ide2 (#block152): /var/lib/vz/template/iso/a.iso (raw, read-only)\r\n    Attached to:      ide2\r\n"
        "    Removable device: not locked, tray closed\r\n\r\n"
        'drive-sata1: json:{"driver": "throttle"} (throttle, read-only)\r\n    Attached to:      sata1\r\n'
        "    Removable device: locked, tray closed\r\n    Cache mode:       writeback\r\n\r\n"
        "drive-scsi0: /dev/pve/vm-101-disk-0 (raw)\r\n    Attached to:      scsi0\r\n"
    )
    assert parse_tray_locks(answer) == {"ide2": False, "sata1": True}
    assert not parse_tray_locks("ERROR: VM 101 qmp command 'human-monitor-command' failed - got timeout\n")
