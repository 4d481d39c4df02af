# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Records when answers are odd, other runs are faster, hosts differ in their release, or the run is cancelled."""

import json
import os
import shlex
import subprocess
import sys
from dataclasses import asdict, astuple, replace
from pathlib import Path

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.clock import ClockWithChore
from ansible_collections.pve.mobility.plugins.module_utils.api.errors import (
    ApiError,
    Invalid,
    NotFound,
    PermissionDenied,
    TransientError,
)
from ansible_collections.pve.mobility.plugins.module_utils.api.rehearsal import COPY_VARIABLE
from ansible_collections.pve.mobility.plugins.module_utils.api.trace import Trace
from ansible_collections.pve.mobility.plugins.module_utils.model.records.record import (
    PARENT_POOL,
    OwnerProcess,
    RecordedGuest,
    RecordOwner,
    Revision,
    WorkRecord,
    encode_record,
)
from ansible_collections.pve.mobility.plugins.module_utils.work import owner as owner_module
from ansible_collections.pve.mobility.plugins.module_utils.work.claims import STUCK_S, Claim, Claims
from ansible_collections.pve.mobility.plugins.module_utils.work.owner import _controller_process, is_dead, task_owner
from ansible_collections.pve.mobility.plugins.module_utils.work.parent_pool import (
    BUSY_S,
    DEAD_S,
    LOCK_PREFIX,
    _move_revisions,
    live_locks,
    move_to_parent_pool,
)
from ansible_collections.pve.mobility.plugins.module_utils.work.record import PLACE_VARIABLE, Lease, Records
from ansible_collections.pve.mobility.plugins.module_utils.work.report import format_downtime
from ansible_collections.pve.mobility.plugins.module_utils.work.steps import ClusterSteps, StepRunner
from ansible_collections.pve.mobility.plugins.module_utils.work.stores import FileStore, PoolStore
from ansible_collections.pve.mobility.plugins.module_utils.work.trace_file import with_trace_file
from ansible_collections.pve.mobility.plugins.module_utils.work.user_cfg import stored_roles
from tests.helpers.client import Lab
from tests.unit.api.canned import CannedSession, InTurn, StillClock, outcome

MINE, THEIRS = RecordOwner("1", "me"), RecordOwner("2", "them")
DEBT = (RecordedGuest(107, "pve1"),)
RIGHTS = f"/pool/{PARENT_POOL}/record"
CANCELLED = "NotOwner: This run was cancelled, and starts nothing more. Run the same command again to resume."
NOTHING_MORE = "This run starts nothing more; see pve.mobility.status."
DAMAGED = "edited"


@pytest.fixture(autouse=True)
def state(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    monkeypatch.delenv(PLACE_VARIABLE, raising=False)


@pytest.fixture
def session():
    return CannedSession(lab=Lab.from_dict({"nodes": ["pve1"]}))


def revision(number, kind="upgrade", text=None, **more):
    record = WorkRecord(kind, **{"owner": MINE, "away": DEBT, "since": 1, "updated": 1} | more)
    return Revision(kind, "", number, text or encode_record(record))


def pools(*revisions, more=()):
    comments = {item.pool: item.text for item in revisions} | dict(more)
    return [{"poolid": pool, "comment": text} for pool, text in comments.items()]


def canned(*listings):
    """A cluster at the time 1000 that lists these pools in turn, and takes any write."""
    clock = {"/cluster/jobs/schedule-analyze": [{"timestamp": 1001}], "/cluster/ha/status/current": [{"quorate": 1}]}
    return CannedSession(clock | {"/pools": InTurn(*listings)})


def deleted(session):
    return [params["poolid"] for key, params in session.writes if key == "DELETE /pools"]


def lock(name, age, owner=THEIRS):
    return {
        LOCK_PREFIX + name: encode_record(WorkRecord("lock", owner=owner, since=1, updated=1000 - age, step="writing"))
    }


@pytest.mark.parametrize(
    "value, place",
    [
        ("file", "file"),
        ("", "cluster"),
        ("cloud", "Invalid: record (PVE_MOBILITY_RECORD) must be cluster or file, not 'cloud'."),
    ],
)
def test_the_environment_chooses_the_place(monkeypatch, value, place):
    monkeypatch.setenv(PLACE_VARIABLE, value)
    assert outcome(lambda: Records(CannedSession()).place) == place


@pytest.mark.parametrize("discard, take_over, refused", [(True, True, False), (True, False, True), (False, True, True)])
def test_a_record_of_a_newer_release_is_only_given_up_with_both_options(discard, take_over, refused):
    found = outcome(
        Records(CannedSession()).require_available,
        WorkRecord("upgrade", format=99, problem="new"),
        discard=discard,
        take_over=take_over,
    )
    assert str(found).startswith("Unsupported") if refused else found is None


def test_tidying_removes_dead_locks_and_leaves_live_records():
    session = canned(pools(revision(1), more=lock("live", 1) | {LOCK_PREFIX + "damaged": DAMAGED}))
    Records(session).tidy()
    assert session.writes == [("DELETE /pools", {"poolid": LOCK_PREFIX + "damaged"})]


@pytest.mark.parametrize("age, live", [(DEAD_S - 1, True), (DEAD_S, False)])
def test_a_lock_dies_of_age(age, live):
    assert bool(live_locks(lock("a", 0), 1000 + age)) is live


def test_nobody_waits_for_a_run_that_is_stuck_in_its_lock():
    session = canned([])
    move_to_parent_pool(PoolStore(session), revision(1), lock("fresh", 0) | lock("stuck", BUSY_S + 1), 1000)
    assert (session.asked, session.clock.now) == ([], 0)


@pytest.mark.parametrize("text, moves", [(None, True), (DAMAGED, False)])
def test_an_orphaned_revision_is_moved_along_unless_it_is_damaged(text, moves):
    session, mine, other = canned([]), revision(1), revision(1, "apply", text)
    _move_revisions(PoolStore(session), mine, {item.pool: item.text for item in (mine, other)}, 1000)
    assert deleted(session) == [mine.pool, other.pool][: 1 + moves]


def lease_on(session, head=None):
    records = Records(session)
    return Lease(
        records, records.pools, MINE, WorkRecord("upgrade", owner=MINE, away=DEBT, since=1, lease_until=1300), head
    )


FIRST = revision(1)


def written():
    """The revision that follows the first."""
    lease = lease_on(session := canned([]), FIRST)
    lease.write(replace(lease.record, step="b"), 300)
    return revision(2, text=session.writes[0][1]["comment"])


WRITTEN = written()
OTHERS = revision(3, owner=THEIRS)


@pytest.mark.parametrize(
    "head, afterwards, withdrawn",
    [
        (None, [], []),
        (FIRST, [FIRST, revision(2, owner=THEIRS)], []),
        (FIRST, [FIRST, WRITTEN, OTHERS], [WRITTEN.pool]),
        (FIRST, [WRITTEN], [WRITTEN.pool]),
    ],
)
def test_a_write_counts_only_if_it_is_the_newest_and_follows_the_last_one(head, afterwards, withdrawn):
    lease = lease_on(session := canned(pools(*afterwards)), head)
    assert not lease.write(replace(lease.record, step="b"), 300)
    assert (lease.head, deleted(session)) == (head, withdrawn)


@pytest.mark.parametrize(
    "afterwards, error",
    [
        ([FIRST], "NodeUnreachable: The record of the rolling upgrade could not be written. Run this again."),
        ([OTHERS], f"NotOwner: The rolling upgrade was taken over by them. {NOTHING_MORE}"),
    ],
)
def test_a_debt_that_was_not_saved_is_an_error(afterwards, error):
    assert outcome(lease_on(canned(pools(FIRST), pools(*afterwards)), FIRST).save, step="b") == error


@pytest.mark.parametrize(
    "head, listing, cause",
    [
        (None, pools(more={PARENT_POOL: "replaced"}), "was finished or abandoned by another run"),
        (FIRST, pools(revision(2, away=())), "was finished or abandoned by another run"),
        (None, pools(revision(1, text=DAMAGED)), "has a record that cannot be read ("),
        (FIRST, pools(revision(2, text=DAMAGED)), "has a record that cannot be read ("),
    ],
)
def test_a_run_that_has_lost_its_record_writes_nothing(head, listing, cause):
    assert outcome(lease_on(session := canned(listing), head).check).startswith(
        f"NotOwner: The rolling upgrade {cause}"
    )
    assert session.writes == []


def test_a_cancelled_run_sends_nothing_more(monkeypatch):
    with subprocess.Popen(["true"]) as ended:
        pass
    monkeypatch.setattr(owner_module, "_WATCHERS", [ended.pid])
    lease = lease_on(session := canned(pools(FIRST)), FIRST)
    _controller_process.cache_clear()
    try:
        calls = (lambda: lease.records.acquire("upgrade", owner=MINE), lease.keep_alive, lease.save)
        assert ([outcome(call) for call in calls], session.asked) == ([CANCELLED] * 3, [])
    finally:
        _controller_process.cache_clear()


def test_a_run_is_dead_if_one_of_its_processes_is_a_zombie_or_another_process():
    alive = task_owner()
    with subprocess.Popen(["true"]) as child:
        os.waitid(os.P_PID, child.pid, os.WEXITED | os.WNOWAIT)
        others = (OwnerProcess(os.getpid(), ""), OwnerProcess(os.getpid(), "1"), OwnerProcess(child.pid, ""))
        assert [is_dead(replace(alive, processes=(*alive.processes, other))) for other in others] == [False, True, True]


@pytest.mark.parametrize("job, suffix", [("12", " (job 12)"), ("x", "")])
def test_the_owner_names_the_job_of_awx(monkeypatch, job, suffix):
    monkeypatch.delenv("JOB_ID", raising=False)
    plain = task_owner()
    monkeypatch.setenv("JOB_ID", job)
    assert astuple(task_owner())[1] == astuple(plain)[1] + suffix


@pytest.mark.parametrize("granted", ["Pool.Allocate", "Pool.Audit"])
def test_work_in_the_cluster_is_only_resumed_with_both_privileges(session, granted):
    Records(session).acquire("upgrade", owner=MINE).release(away=DEBT)
    session.answers["/access/permissions"] = {RIGHTS: {granted: 1}}
    assert outcome(Records(session).acquire, "upgrade", owner=MINE) == (
        "PermissionDenied: The rolling upgrade is recorded in the cluster. To resume it, grant Pool.Allocate"
        " and Pool.Audit on /pool/pve-mobility, for example by running api_access again."
    )


MONITORING = [{"roleid": "mine", "privs": "VM.Monitor"}, {"roleid": "plain", "privs": "VM.Audit"}]
EIGHT, NINE = {"version": "8.4.1"}, {"version": "9.1.4"}


def test_a_record_remembers_to_be_written_through_8_and_warns_if_no_such_host_is_left(session):
    session.answers |= {"/access/roles": MONITORING, "/version": EIGHT, "/nodes/pve1/version": EIGHT}
    lease = Records(session).acquire("upgrade", owner=MINE)
    assert (lease.record.through_eight, lease.warnings) == (True, ())
    lease.release(away=DEBT)
    session.answers["/version"] = NINE
    assert Records(session).acquire("upgrade", owner=MINE).warnings == (
        (
            "The rolling upgrade is recorded in the cluster. Add pve1 to api_host, because a write through Proxmox"
            " VE 9 removes VM.Monitor from your own roles, which nodes with 8 need."
        ),
    )


class TwoHosts(CannedSession):
    """The first host runs Proxmox VE 9, and ``eight`` is the session of the second."""

    def __init__(self, of_eight):
        super().__init__({"/version": NINE})
        self.connection = replace(self.connection, hosts=("nine", "eight"))
        self.eight = CannedSession({"/version": EIGHT, "/access/roles": MONITORING} | of_eight)
        self.eight.connection = replace(self.connection, hosts=("eight",))

    def copy(self, connection):
        return self.eight


@pytest.mark.parametrize(
    "through_eight, of_eight, writes",
    [
        (True, {}, (0, 1)),
        (False, {}, (1, 0)),
        (True, {"/access/roles": MONITORING[1:]}, (1, 0)),
        (True, {"DELETE /pools": TransientError("restarts")}, (1, 1)),
        (True, {"DELETE /pools": NotFound("gone")}, (0, 1)),
    ],
)
def test_8_writes_while_a_role_needs_it_and_it_answers(through_eight, of_eight, writes):
    store = PoolStore(session := TwoHosts(of_eight))
    store.through_eight = through_eight
    store.delete("pool")
    assert (len(session.writes), len(session.eight.writes)) == writes


@pytest.mark.parametrize(
    "error, tries",
    [
        (ApiError("odd", 500), 2),
        (ApiError("odd", 400), 1),
        (ApiError("odd", 500, "pool is not empty"), 1),
        (PermissionDenied("odd", 500), 1),
    ],
)
def test_only_an_unexplained_failure_of_the_server_is_tried_again(error, tries):
    session = CannedSession({"DELETE /pools": InTurn(error, None)})
    assert (outcome(PoolStore(session).delete, "pool") is None, len(session.writes)) == (tries == 2, tries)


def test_a_role_without_privileges_is_not_in_the_file():
    assert stored_roles("role:a\nrole:b:X,Y:\nuser:c:1:") == {"b": {"X", "Y"}}


def test_files_are_in_the_folder_of_the_cluster_ca_and_a_dangling_link_is_no_record(tmp_path):
    rows = [
        {"filename": "pve-ssl.pem", "fingerprint": "00:11"},
        {"filename": "pve-root-ca.pem", "fingerprint": "AA:BB"},
    ]
    store = FileStore(CannedSession({"/nodes/localhost/certificates/info": rows}), tmp_path)
    store.create(FIRST.pool, "text")
    (tmp_path / "AABB" / "upgrade-r2").symlink_to("nowhere")
    assert store.read() == {FIRST.pool: "text"}


def test_the_claim_of_a_dead_task_is_deleted(tmp_path):
    mine, theirs, claim = Claims(StillClock(), "a"), Claims(StillClock(), "a"), Claim(101, "", "a", "b", True, False)
    with theirs.turn():
        theirs.add(claim)
    dead = next(tmp_path.glob("*/turns-*")) / "claim-102-x"
    dead.write_text(json.dumps(asdict(replace(claim, vmid=102))))
    assert (mine.of_others(), dead.exists()) == ([claim], False)
    theirs.close()


@pytest.mark.parametrize("changes_at, waits", [(0, STUCK_S), (100, 100 + STUCK_S)])
def test_a_task_gives_up_on_a_holder_of_the_turn_that_does_not_change(tmp_path, changes_at, waits):
    def another_holder():
        if clock.monotonic() < changes_at:
            next(tmp_path.glob("*/turns-*/turn")).write_text(str(clock.monotonic()))

    clock = ClockWithChore(StillClock(1.0), another_holder)
    with Claims(clock, "a").turn(), Claims(clock, "a").turn():
        assert clock.monotonic() == pytest.approx(waits, abs=1)


def test_steps_that_have_failed_fail_again_instead_of_seeming_over():
    def steps():
        raise Invalid("bad")
        yield

    runner = StepRunner(steps())
    assert ([outcome(runner.poll), outcome(runner.poll)], runner.over) == (["Invalid: bad"] * 2, False)


def test_only_so_many_lanes_run_at_once_and_all_of_them_end():
    def lane():
        began.append(steps.session.clock.now // 100)
        yield 100.0

    steps, began = ClusterSteps(CannedSession()), []
    assert (steps.run(steps.side_by_side({key: lane() for key in "abc"}, at_once=2), "lanes"), began) == ({}, [0, 0, 1])


def test_a_failed_task_is_explained_by_its_log():
    upid = "UPID:pve1:00000001:00000001:00000001:qmstart:101:root@pam:"
    path = f"/nodes/pve1/tasks/{upid}"
    answers = {
        "/nodes/pve1/tasks": [],
        f"{path}/status": {"status": "stopped", "exitstatus": "aborted"},
        f"{path}/log": [{"n": 1, "t": "ERROR: no luck"}],
    }
    steps = ClusterSteps(CannedSession(answers))
    assert outcome(steps.run, steps.follow(upid), "it") == "TaskFailed: no luck."


def test_a_failure_gets_one_trace_file():
    first = with_trace_file({"failed": True}, Trace(), "upgrade")
    assert (Path(first["trace"]).exists(), with_trace_file(first, Trace(), "upgrade")) == (True, first)


@pytest.mark.parametrize("copy, said", [("", ", paused for 64 ms"), ("a copy", "")])
def test_a_rehearsal_shows_no_pause(monkeypatch, copy, said):
    monkeypatch.setenv(COPY_VARIABLE, copy)
    assert format_downtime({"downtime_ms": 64}) == said


def test_the_controller_is_the_outermost_of_the_nearest_ansible_processes(tmp_path):
    script = tmp_path / "ask.py"
    script.write_text(f"import os, {owner_module.__name__} as owner\nprint(owner._controller_process(os.getpid()).pid)")
    (program := tmp_path / "ansible").symlink_to("/bin/sh")
    inner = shlex.join([str(program), "-c", f"{shlex.join([sys.executable, str(script)])}; true"])
    paths = {"PYTHONPATH": os.pathsep.join([str(Path(owner_module.__file__).parents[6]), *sys.path])}
    with subprocess.Popen([program, "-c", f"{inner}; true"], stdout=subprocess.PIPE, env=os.environ | paths) as outer:
        assert int(outer.stdout.read()) == outer.pid
