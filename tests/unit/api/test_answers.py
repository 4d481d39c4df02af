# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What is made of odd answers, refusals and logs."""

from dataclasses import replace
from datetime import datetime, timedelta

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api import read
from ansible_collections.pve.mobility.plugins.module_utils.api.answer_summary import summarize_answer
from ansible_collections.pve.mobility.plugins.module_utils.api.clock import SPEED_VARIABLE, Clock
from ansible_collections.pve.mobility.plugins.module_utils.api.connection import from_options
from ansible_collections.pve.mobility.plugins.module_utils.api.errors import error_from_answer
from ansible_collections.pve.mobility.plugins.module_utils.api.mirror_trend import MirrorSample, MirrorTrend
from ansible_collections.pve.mobility.plugins.module_utils.api.progress import Progress
from ansible_collections.pve.mobility.plugins.module_utils.api.replication_log import read_job_log
from ansible_collections.pve.mobility.plugins.module_utils.api.shapes import describe_defect
from ansible_collections.pve.mobility.plugins.module_utils.api.task_list import parse_tasks
from ansible_collections.pve.mobility.plugins.module_utils.api.tasks import failure_cause, restart_downtime_ms, tail
from ansible_collections.pve.mobility.plugins.module_utils.api.throttling import Throttling
from ansible_collections.pve.mobility.plugins.module_utils.api.trace import register_secrets, without_secrets
from ansible_collections.pve.mobility.plugins.module_utils.compat.plans import fits_cluster
from ansible_collections.pve.mobility.plugins.module_utils.compat.upgrade import guests_shut_down, progress_from_state
from ansible_collections.pve.mobility.plugins.module_utils.model.records.record import RecordedGuest
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.plan import Plan
from ansible_collections.pve.mobility.plugins.module_utils.planning.upgrade.progress import NodeProgress, UpgradeChoices
from ansible_collections.pve.mobility.plugins.module_utils.work.user_cfg import custom_roles, find_pve9_node
from tests.unit.api.canned import CannedSession, outcome
from tests.unit.checks.made import job
from tests.unit.placement.small import names, planned, vm


@pytest.mark.parametrize(
    "status, reason, path, error, details",
    [
        (404, "", "/x", "ApiError: Proxmox VE reported an error: HTTP 404 (GET /x on pve1).", {}),
        (500, "", "/x", "TransientError: Proxmox VE reported an error: HTTP 500 (GET /x on pve1).", {}),
        (
            595,
            "",
            "/nodes/pve2/status",
            (
                "NodeUnreachable: pve1 could not reach node pve2 (595, GET /nodes/pve2/status on pve1): check"
                " that the node is up and that pveproxy and pvedaemon are running there."
            ),
            {"node": "pve2"},
        ),
        (
            500,
            "VM is locked (migrate)",
            "/x",
            (
                "Locked: VM is locked (migrate) (GET /x on pve1): wait until the task that holds the lock has"
                " finished, or remove a stale lock with qm unlock / pct unlock on the guest's node. Never unlock"
                " a guest that has migrated to another cluster."
            ),
            {"lock": "migrate"},
        ),
        (
            500,
            "could not activate storage",
            "/x",
            "NotActivated: could not activate storage (GET /x on pve1).",
            {"kept": False},
        ),
        (500, "its activation failed", "/x", "NotActivated: its activation failed (GET /x on pve1).", {"kept": True}),
        (
            500,
            "datacenter token policy: privilege separation",
            "/x",
            (
                "ApiError: The token policy of the cluster refuses the token (datacenter token policy: privilege"
                " separation): set privsep to true."
            ),
            {},
        ),
        (
            500,
            "datacenter token policy: too late",
            "/x",
            (
                "ApiError: The token policy of the cluster refuses the token (datacenter token policy: too"
                " late): set expire to an earlier date."
            ),
            {},
        ),
    ],
)
def test_the_error_for_a_refusal(status, reason, path, error, details):
    found = error_from_answer(status, reason, None, "GET", path, "pve1")
    assert (f"{type(found).__name__}: {found.message}", found.details, found.parameters) == (error, details, {})


@pytest.mark.parametrize(
    "path, data, defect",
    [
        ("/pools", None, ""),
        ("/version", None, "it is not an object"),
        ("/pools", {}, "it is not a list"),
        ("/pools", ["a"], "a row is not an object"),
        ("/pools", [{"poolid": None}], "poolid is missing"),
        ("/cluster/resources", [{"type": "qemu", "vmid": 1}], "node is missing"),
        ("/nodes", [{"node": "a", "mem": "much"}], "mem is not a number"),
        ("/nodes", [{"node": "a", "mem": []}], "mem is not a number"),
        ("/nodes", [{"node": "a", "mem": None, "maxmem": "1.5e+10", "uptime": ""}], ""),
    ],
)
def test_the_defect_of_an_answer(path, data, defect):
    assert describe_defect(path, data) == defect


SERVICES = {"vm:1": {"state": "started"}, "vm:2": {"state": "migrate"}, "vm:3": {"state": "started", "cmd": "stop"}}


@pytest.mark.parametrize(
    "path, data, gist",
    [
        (
            "/cluster/ha/status/manager_status",
            {"manager_status": {"master_node": "a", "service_status": SERVICES}},
            "master_node=a; vm:2 state=migrate; vm:3 state=started cmd=stop",
        ),
        (
            "/nodes/a/storage",
            [{"storage": "a", "enabled": 1}, {"storage": "b"}, {"storage": "c", "enabled": 1, "active": 1}],
            "a is not active",
        ),
    ],
)
def test_the_trace_shows_what_is_unusual(path, data, gist):
    assert summarize_answer(path, data) == gist


def test_a_blank_is_no_secret():
    register_secrets(" ", None)
    assert without_secrets("a b") == "a b"


@pytest.mark.parametrize(
    "reader, expected",
    [
        (read.storages, []),
        (read.ha_resources, []),
        (read.ha_rules, ()),
        (read.replication_jobs, ()),
        (read.exempt_from_balancer, frozenset()),
        (lambda session: read.replication_on(session, "a"), ()),
        (lambda session: read.volumes(session, "a", "b"), []),
        (lambda session: read.cluster_time(session, None), None),
        (lambda session: read_job_log(session, job()), []),
        (lambda session: list(parse_tasks(session.get("/cluster/tasks"))), []),
        (custom_roles, {}),
        (find_pve9_node, None),
    ],
)
def test_an_empty_list_may_come_as_null(reader, expected):
    session = CannedSession()
    session._ask = lambda *_request: None
    assert reader(session) == expected


@pytest.mark.parametrize(
    "answer, whole",
    [({"mac_prefix": "BC"}, True), ({"description": "x"}, True), ({"console": "x"}, False), (None, False)],
)
def test_a_part_of_the_datacenter_options_is_refused(answer, whole):
    refusal = "PermissionDenied: Permission is missing: Sys.Audit on / is needed to read datacenter.cfg."
    assert outcome(read.datacenter_options, CannedSession({"/cluster/options": answer})) == (
        answer if whole else refusal
    )


def test_lines_of_a_job_that_were_read_are_not_read_again():
    rows = [{"n": 1, "t": "old"}, {"n": 2, "t": "new"}]
    assert read_job_log(CannedSession({"/nodes/pve1/replication/104-2/log": rows}), job(), 1) == ["new"]


ACCOUNT = {"api_host": "a", "api_user": "me@pve", "api_password": "password-of-me"}


def test_a_ca_is_not_used_without_validation_and_only_root_has_its_rights():
    found = from_options(ACCOUNT | {"validate_certs": False, "ca_path": "/ca"})
    assert (found.verify, found.is_root_ticket, replace(found, user="root@pam").is_root_ticket) == (False, False, True)


def test_a_secret_needs_its_token():
    assert (
        outcome(from_options, ACCOUNT | {"api_token_secret": "secret-without-token"})
        == "Invalid: api_token_secret is set but api_token_id is not. Set both."
    )


@pytest.mark.parametrize("value, speed", [("20", 20), ("0", 1), ("-2", 1), ("fast", 1)])
def test_the_speed_of_the_clock_is_positive(monkeypatch, value, speed):
    monkeypatch.setenv(SPEED_VARIABLE, value)
    assert Clock().speed == speed


@pytest.mark.parametrize("since, until, seconds", [(0, 3, 3), (0, 2, 0), (None, 3, 0), (0, None, 0)])
def test_throttling_needs_two_times_that_are_apart(since, until, seconds):
    times = [at if at is None else datetime(2027, 1, 1) + timedelta(seconds=at) for at in (since, until)]
    assert Throttling(*times, is_evident=True).seconds == seconds


@pytest.mark.parametrize(
    "last, downtime",
    [
        ("10:00:09 start container on target node", 4000),
        ("10:00:09 aborted", None),
        ("09:00:09 start container on target node", None),
    ],
)
def test_the_downtime_of_a_container_needs_its_start_and_a_steady_clock(last, downtime):
    assert restart_downtime_ms(["2027-01-01 10:00:05 shutdown CT 200", f"2027-01-01 {last}"]) == downtime


def test_a_broken_tunnel_is_not_the_cause_and_blank_lines_are_not_shown():
    lines = ["ERROR: writing to tunnel failed: broken pipe", " ", "ERROR: no luck"]
    assert failure_cause([lines[0], "progress", lines[2]], "aborted") == "no luck (log: progress)"
    routine = [
        "skipping guest filesystem freeze - disabled in VM options",
        "(remote_finalize_local_job) delete stale replication snapshot '__replicate_100-1_1799419920__' on tank:vm-100",
    ]
    assert failure_cause([*routine, lines[2]], "aborted") == "no luck"
    assert tail(lines, 2) == [lines[0], lines[2]]


def mirror(drive, sent, total, seconds, ready=""):
    return (
        f"drive-{drive}: transferred {sent} GiB of {total} GiB"
        f" ({100 * sent / total:.2f}%){f' in {seconds}s' if seconds else ''}{ready}"
    )


def test_the_writes_to_all_disks_delay_the_end_of_their_mirrors():
    progress = Progress()
    progress.feed([mirror(drive, 0, 90, 0) for drive in "ab"], 0)
    assert progress.eta is None
    progress.feed([mirror(drive, 50, 100, 10) for drive in "ab"], 10)
    assert progress.eta == 100 / (10 - 2)


def test_a_mirror_gets_a_fresh_judgement_only_when_another_one_is_first_ready():
    progress = Progress()
    progress.feed(
        [mirror("a", 0, 10, 1), mirror("b", 0, 10, 1), mirror("b", 10, 20, 5), mirror("a", 10, 10, 5, ", ready")], 5
    )
    progress.feed([mirror("a", 10, 11, 8), mirror("b", 20, 30, 9), mirror("a", 11, 11, 9, ", ready")], 9)
    assert progress.mirrors["b"].last_gain.seconds == 5


@pytest.mark.parametrize("seconds, hopeless", [(3599, False), (3600, True)])
def test_a_mirror_that_lags_is_hopeless_after_an_hour_however_large_its_disk(seconds, hopeless):
    gain = MirrorSample(0, 1000, 99)
    trend = MirrorTrend(gain, gain, gain, gain)
    trend.add(MirrorSample(seconds, 1100, 99))
    assert trend.is_hopeless is hopeless


OLD_PLAN = Plan("upgrade", "", cluster="prod", nodes=("pve1",), moves=(planned(101, name="db"),))


@pytest.mark.parametrize(
    "plan, name, nodes, guest, fits",
    [
        (OLD_PLAN, "prod", 12, vm(101, name="db"), True),
        (OLD_PLAN, "prod", 12, vm(101), True),
        (OLD_PLAN, "prod", 12, vm(101, name="web"), False),
        (OLD_PLAN, "prod", 12, vm(102), False),
        (OLD_PLAN, "test", 12, vm(101), False),
        (OLD_PLAN, "prod", 2, vm(101), False),
        (replace(OLD_PLAN, cluster=None, moves=()), "test", 1, vm(102), True),
    ],
)
def test_an_old_plan_is_recognized_by_name_nodes_and_a_guest(plan, name, nodes, guest, fits):
    assert fits_cluster(plan, name, names(nodes), [vm(7), guest]) is fits


def test_an_old_state_file_keeps_only_the_nodes_that_are_worked_on():
    steps = [{"node": node, "skipped": node == "b", "kind": "upgrade", "before": "9.1"} for node in ("a", "b", "")]
    assert progress_from_state({"id": 1, "plan": {"steps": steps}, "nodes": {}}, UpgradeChoices()).nodes == {
        "a": NodeProgress(before="9.1")
    }


def test_an_old_journal_owes_no_start_that_it_has_made():
    events = [{"event": "stopped", "row": {"vmid": vmid, "node": "a"}} for vmid in (1, 2)]
    assert guests_shut_down([*events, {"event": "started", "vmid": 1}, {"event": "other", "vmid": 2}]) == [
        RecordedGuest(2, "a")
    ]


@pytest.mark.parametrize(
    ("latest", "rate"),
    [
        (MirrorSample(20, 1500, 50), 50),
        (MirrorSample(20, 900, 50), 0),
        (MirrorSample(10, 1500, 50), 0),
        (MirrorSample(20, 1500, 100, ready=True), 0),
    ],
)
def test_only_a_mirror_that_lags_has_a_growth_rate(latest, rate):
    first = MirrorSample(10, 1000, 5)
    assert MirrorTrend(first, first, first, latest).growth_rate == rate
