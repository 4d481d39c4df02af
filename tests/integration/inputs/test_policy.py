# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each option of the policy through each command that moves guests: it is obeyed or refused, never ignored."""

import itertools
from contextlib import contextmanager, nullcontext
from dataclasses import fields
from unittest import mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.move.policy import KEPT, POLICY
from ansible_collections.pve.mobility.plugins.module_utils.planning.upgrade.progress import UpgradeChoices
from tests.helpers import recovery_case
from tests.helpers.as_user import call
from tests.helpers.upgrade_job import Job
from tests.helpers.wire import connected
from tests.unit.inputs.read_variables import read

CT, VM, BUSY = 200, 100, 101


def guest(**more):
    disk = {"storage": "tank", "size": "8G", "used": "1G"}
    return {"node": "pve1", "memory": "1G", "disk": disk, "replicate": recovery_case.copies(pve2="1m"), **more}


def cluster():
    return recovery_case.alive(
        {
            VM: guest(agent=1),
            BUSY: guest(agent=1, memory="4G", memory_used="2G", dirty_rate="100G", working_set="500M"),
            CT: guest(type="ct", name="dns", tags=["dns"]),
        },
        datacenter={"bwlimit": {"migration": 200 * 1024}},
        node_defaults={"release": "9.1", "upgrade": "9.2"},
        storages={**recovery_case.STORAGES, "fast": {"type": "zfspool", "pool": "fast", "content": "images,rootdir"}},
    )


def each_guest(lab):
    return lambda policy: [call(lab, "migrate", {"guest": vmid, "to": "pve2", **policy}) for vmid in (VM, BUSY, CT)]


def all_guests(lab):
    def run(policy):
        # A selection is refused as a whole if an option is not for each of its guests.
        guests = "all"
        if "with_conntrack_state" in policy:
            guests = [VM, BUSY]
        if "restart_timeout" in policy:
            guests = [CT]
        return call(lab, "migrate", {"guests": guests, "to": "pve2", "policy": policy})

    return run


def drain(lab):
    return lambda policy: call(lab, "drain", {"node": "pve1", "to": "pve2", "policy": policy})


def return_after_drain(lab):
    assert not drain(lab)({}).failed
    recovery_case.bring_back(recovery_case.kill(lab))
    return lambda policy: call(lab, "drain", {"node": "pve1", "state": "returned", "policy": policy})


def upgrade(lab):
    def run(policy):
        with connected(lab):
            Job(lab, nodes=["pve1"], to=["pve2"], policy=policy).run()

    return run


def return_after_recovery(lab):
    recovery_case.recover(recovery_case.kill(lab))
    recovery_case.bring_back(lab)
    return lambda policy: call(lab, "recover_node", {"node": "pve1", "state": "returned", "policy": policy})


def repair_of_drift(lab):
    wanted = {"pve_placement": [{"guests": "all", "nodes": "pve2"}]}
    return lambda policy: call(lab, "apply", {"wanted": wanted, "allow": "moves,stops", "policy": policy})


COMMANDS = [each_guest, all_guests, drain, return_after_drain, upgrade, return_after_recovery, repair_of_drift]


@contextmanager
def serving_until_moved(lab):
    """Let all connections succeed until the first move. Yield the hosts that were tried after that."""
    tried = []

    def connect(address, _seconds):
        moves = [entry.path for entry in lab.gateway.log.since(0) if entry.write and entry.path.endswith("/migrate")]
        if any(f"/{CT}/" in path or not address[0].startswith("dns") for path in moves):
            tried.append(address[0])
            raise ConnectionRefusedError
        return nullcontext()

    with mock.patch("socket.create_connection", connect):
        yield tried


class Seen:
    """What the cluster saw of a command."""

    def __init__(self, command, policy):
        lab = cluster()
        run = command(lab)
        homes = dict(recovery_case.running(lab))
        before = {row["upid"] for row in lab.get("/cluster/tasks")}
        lab.gateway.log.clear()
        if "boot_timeout" in policy:
            policy = {"proof_by_tag": OBEYED["proof_by_tag"][0], **policy}
        with serving_until_moved(lab) as self.tried:
            run({name: value(homes) if callable(value) else value for name, value in policy.items()})
        self.writes = [entry for entry in lab.gateway.log.since(0) if entry.write]
        self.starts = {int(entry.path.split("/")[4]): entry for entry in self.writes if entry.path.endswith("/migrate")}
        lab.advance(30)
        tasks = [row for row in lab.get("/cluster/tasks") if row["upid"] not in before and "migrate" in row["type"]]
        spans = sorted((row["starttime"], row["endtime"]) for row in tasks)
        self.overlap = any(second[0] < first[1] for first, second in itertools.pairwise(spans))
        self.syncs = sum(entry.path.endswith("/schedule_now") for entry in self.writes)
        self.moved = {vmid for vmid, node in recovery_case.running(lab) if node != homes[vmid]}

    def sent(self, vmid, name):
        return self.starts[vmid].params.get(name)


def stay(homes):
    return [{"guests": VM, "nodes": homes[VM], "strict": True}]


OBEYED = {
    "parallel": (1, lambda seen: not seen.overlap),
    "parallel_target": (1, lambda seen: not seen.overlap),
    "parallel_cluster": (1, lambda seen: not seen.overlap),
    "max_down": ({"dns": 0}, lambda seen: CT not in seen.starts),
    "max_pause": ("500ms", lambda seen: BUSY not in seen.moved),
    "bwlimit": ("100M", lambda seen: str(seen.sent(VM, "bwlimit")) == "102400"),
    "target_storage": ("missing", lambda seen: not seen.starts),
    "with_conntrack_state": (True, lambda seen: seen.sent(VM, "with-conntrack-state")),
    "stop_timeout": ("78s", lambda seen: str(seen.sent(CT, "timeout")) == "78"),
    "restart_timeout": ("77s", lambda seen: str(seen.sent(CT, "timeout")) == "77"),
    "sync_first": (True, lambda seen: seen.syncs >= 3),
    "sync_max_age": ("1s", lambda seen: seen.syncs >= 3),
    "proof": ("service.example:53", lambda seen: seen.tried.count("service.example") > 3 * 3),
    "proof_by_tag": ({"dns": "{name}.example:53"}, lambda seen: set(seen.tried) == {"dns.example"}),
    "boot_timeout": (0, lambda seen: seen.tried == ["dns.example"]),
    "placement": (stay, lambda seen: VM not in seen.starts),
}
ALWAYS_OBEYED = {each_guest: "parallel", return_after_recovery: "sync"}
"""One guest moves alone, and the return after a recovery runs each replication job first."""


@pytest.fixture(autouse=True)
def _own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))


@pytest.mark.many_cases
@pytest.mark.parametrize("command", COMMANDS)
@pytest.mark.plain_cluster("disks")
def test_a_command_obeys_each_option(command):
    usual, ignored, unproven = Seen(command, {}), [], []
    assert set(usual.starts) == {VM, BUSY, CT}
    for name, (value, obeyed) in OBEYED.items():
        if not obeyed(Seen(command, {name: value})):
            ignored.append(name)
        if obeyed(usual) and not name.startswith(ALWAYS_OBEYED.get(command, ())):
            unproven.append(name)
    assert (ignored, unproven) == ([], [])


def test_a_proof_that_cannot_run_in_a_container_is_refused_before_anything_moves():
    outcome = drain(cluster())({"proof": "53"})
    writes = [request for request in outcome.writes if not request.endswith("/agent/exec")]
    assert (outcome.result["failure"]["kind"], writes) == ("unsupported", [])


def test_a_guest_that_does_not_serve_counts_against_its_budget():
    lab = recovery_case.alive({vmid: guest(type="ct", tags=["dns"]) for vmid in (200, 201)})
    with serving_until_moved(lab):
        outcome = drain(lab)({"proof": "{name}:53", "max_down": {"dns": 1}})
    assert "has not proved that it serves" in outcome.result["msg"]
    assert sorted(node for _vmid, node in recovery_case.running(lab)) == ["pve1", "pve2"]


@pytest.mark.parametrize("command", [all_guests, drain])
def test_a_proof_that_failed_before_stops_nothing_but_counts_as_down(command):
    def run(policy):
        lab = recovery_case.alive({vmid: guest(type="ct", tags=["dns"]) for vmid in (200, 201)})
        return command(lab)({"proof": "{name}:53"} | policy)

    def connect(address, *_more, **_named):
        if address[0] == "ct200":
            raise ConnectionRefusedError
        return mock.MagicMock()

    with mock.patch("socket.create_connection", connect):
        assert "(already down)" in run({"max_down": {"dns": 1}}).result["msg"]
        outcome = run({})
    assert not outcome.failed
    assert "already failed before the run for 200" in outcome.result["warnings"][0]


def test_no_option_is_left_out():
    # Replicated guests have no disks on LVM-thin, so checks/test_thin_pools.py runs trim through the commands.
    # link_mbit only changes plans: see checks/test_link_speed.py.
    assert {*OBEYED, "trim", "link_mbit"} == POLICY.keys()


def test_the_record_of_an_upgrade_has_a_field_for_each_option_that_is_kept():
    assert POLICY.keys() & {field.name for field in fields(UpgradeChoices)} == set(KEPT)


@pytest.mark.parametrize("playbook", ["migrate", "evacuate_node", "rolling_upgrade", "recover_node", "apply"])
def test_a_playbook_hands_each_option_on(playbook):
    needed = {"migrate": "guest=100 target=pve2", "rolling_upgrade": "auto=yes", "apply": "allow=moves"}.get(
        playbook, "node=pve1"
    )
    given = read(playbook, needed, *(f"{name}=7" for name in POLICY))["given"]
    assert given["policy"] == dict.fromkeys(POLICY, "7")


@pytest.mark.parametrize(
    ("playbook", "needed"), [("move_disk", "guest=100 storage=a"), ("remote_migrate", "target_cluster=a")]
)
def test_a_playbook_without_the_policy_refuses_its_limits(playbook, needed):
    assert "would ignore it" in read(playbook, needed, "max_down=dns=1")["msg"]
