# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The parts of a snapshot, each from literal answers: what is asked, and what is made of gaps."""

from dataclasses import replace
from functools import partial

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import (
    ApiError,
    NodeUnreachable,
    NotImplementedByRelease,
    PermissionDenied,
)
from ansible_collections.pve.mobility.plugins.module_utils.api.task_list import parse_tasks
from ansible_collections.pve.mobility.plugins.module_utils.execution.node.host import Output
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot import reader as reader_module
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.agents import AgentAddresses
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.ceph import read_ceph_part
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.cluster import ClusterReading
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.failures import FailureReading
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.guest_times import GuestTimesReading
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.guests import GuestReading
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.huge_pages import with_huge_pages
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.link_speeds import with_link_speeds
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.networks import (
    NetworkInquiry,
    with_network_evidence,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.nodes import QEMU, NodeReading
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.pools import (
    read_health,
    read_layout,
    read_thin_metadata,
    with_thin_metadata,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.reader import Reader
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.replica_datasets import (
    read_dataset_evidence,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.replicas import (
    read_datasets,
    with_evidence_for_plans,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.strays import with_strays
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.usage import UsageReading
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.volumes import VolumeReading
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.ceph import Ceph
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.history import GuestTimes, ObservedMove
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.node_facts import HugePages, NodeFacts
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.guest_config import parse_guest_config
from ansible_collections.pve.mobility.plugins.module_utils.model.ha.manager import HaStatus
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.disk_move import StoragePlace
from ansible_collections.pve.mobility.plugins.module_utils.model.network.interfaces import Interface
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.storages import ThinMetadata
from ansible_collections.pve.mobility.plugins.module_utils.work.boot_times import save_boot_time
from tests.helpers.session import AtOnce
from tests.unit.api.canned import CannedHost, CannedSession, InTurn, outcome
from tests.unit.checks.made import GIB, NFS, NOW, TANK, status
from tests.unit.placement.small import OFF, ct, names, vm, world

ALL = {"/": {"Sys.Audit": 1, "VM.Audit": 1, "Datastore.Allocate": 1, "Pool.Audit": 1}}
HA_STATUS = "/cluster/ha/status/manager_status"


@pytest.fixture
def api(monkeypatch, tmp_path):
    """Its answers are also those of all readers."""
    session = CannedSession()
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    monkeypatch.setattr(reader_module, "ThreadPoolExecutor", AtOnce)
    return session


@pytest.fixture
def reader(api):
    return Reader(api)


def task(kind, vmid, end=NOW, node="pve1", status="OK", start=NOW - 100):
    upid = f"UPID:{node}:00000001:00000001:{start:08X}:{kind}:{vmid}:root@pam:"
    row = {"upid": upid, "node": node, "type": kind, "id": str(vmid), "user": "root@pam", "starttime": start}
    return row | ({"endtime": end, "status": status} if end else {})


def log_of(row, *lines):
    return {
        f"/nodes/{row['node']}/tasks/{row['upid']}/log": [
            {"n": number, "t": line} for number, line in enumerate(lines, 1)
        ]
    }


def read_cluster(reader, *parts):
    found = ClusterReading(reader, frozenset(parts))
    reader.each(found.steps())
    return found


def gaps(reader, prefix):
    return [(item.part, item.why) for item in reader.unknown if item.part.startswith(prefix)]


def with_shell(api, answers):
    host = CannedHost(answers)
    api.host_of = api.host_for_estimates = lambda _session, _node: host
    return host


def test_a_cluster_that_answers_nothing_has_empty_parts(reader):
    found = read_cluster(reader, "cluster", "storages", "replication", "ha", "tasks")
    found.note_hidden_volumes()
    fields = found.fields([], {})
    assert [fields[name] for name in ("storages", "version", "local", "ha_resources", "tasks")] == [
        (),
        None,
        None,
        (),
        (),
    ]
    assert gaps(reader, "storages.volumes") == []


def test_missing_pools_are_no_gap_but_a_missing_clock_is(api, reader):
    api.answers |= {
        "/pools": NotImplementedByRelease("old"),
        "/cluster/status": [{"type": "node", "name": "pve1", "local": 1}],
        "/cluster/config/nodes": [{"name": "pve1"}],
    }
    assert read_cluster(reader, "cluster", "tasks").corosync == {"pve1": {"name": "pve1"}}
    assert gaps(reader, ("tasks.work", "cluster.collected_at")) == [
        ("cluster.collected_at", "no clock of the cluster can be read")
    ]


def test_a_task_that_has_come_and_gone_explains_only_a_lock_that_was_seen(api, reader):
    old = task("vzdump", 101, start=NOW - 200)
    api.answers["/cluster/tasks"] = InTurn(
        [old], [old, task("qmsnapshot", 101), task("qmsnapshot", 102), task("qmstart", 103, None)]
    )
    found = read_cluster(reader, "tasks")
    found.add_newer_tasks([101])
    assert [(item.type, item.vmid) for item in found.fields([], {})["tasks"]] == [("qmstart", 103), ("qmsnapshot", 101)]


@pytest.mark.parametrize("pool, rights, hidden", [("a", {}, True), ("a", {"Pool.Audit": 1}, False), (None, {}, False)])
def test_a_backup_of_a_pool_needs_to_see_the_pool(api, reader, pool, rights, hidden):
    api.answers |= {
        "/access/permissions": {"/": {"Sys.Audit": 1} | rights},
        "/cluster/backup": [{"id": "x", "pool": pool}],
    }
    read_cluster(reader, "backup").note_what_is_hidden()
    assert len(gaps(reader, "backup.pools")) == hidden


@pytest.mark.parametrize(
    "written, services, time, silent",
    [
        (1000, {}, {"time": NOW}, True),
        (0, {"vm:1": {}}, {"time": NOW}, True),
        (0, {}, {"time": NOW}, False),
        (1000, {}, {"time": 1010}, False),
        (1000, {}, None, False),
    ],
)
def test_a_resource_manager_is_silent_by_its_own_clock(api, reader, written, services, time, silent):
    status = {
        "manager_status": {"timestamp": NOW, "service_status": services},
        "lrm_status": {"pve2": {"timestamp": written}},
    }
    api.answers |= {
        HA_STATUS: status,
        "/nodes/pve2/time": time,
        "/cluster/status": [{"type": "node", "name": "pve2", "online": 1}],
    }
    assert read_cluster(reader, "cluster", "ha").fields([], {})["ha"].silent == ("pve2",) * silent


@pytest.mark.parametrize(
    "written, state, offset", [({"a": 50, "b": 10, "c": 0}, "online", 40), ({"a": 50, "b": 10}, "unknown", 0)]
)
def test_a_clock_is_compared_with_those_of_live_nodes(reader, written, state, offset):
    found = ClusterReading(reader, frozenset())
    found.ha = HaStatus(nodes=dict.fromkeys(written, state), written=written)
    assert found.clock_offset("a") == offset


@pytest.mark.parametrize(
    "error, why",
    [
        (PermissionDenied("no", 403, "only root"), "only root"),
        (PermissionDenied("no", 403, path="/", privileges=["A", "B"]), "A or B on / is missing."),
    ],
)
def test_a_refusal_is_noted_in_its_own_words(api, reader, error, why):
    api.answers["/x"] = error
    assert (reader.get("part", "/x"), gaps(reader, "")) == (None, [("part", why)])


@pytest.mark.parametrize(
    "error, why",
    [(ApiError("broken"), "broken"), (PermissionDenied("no", path="/", privileges=["A"]), "A on / is missing.")],
)
def test_ceph_that_cannot_be_read_is_unknown(api, reader, error, why):
    def refuse(*_request):
        raise error

    api._ask = refuse
    assert (read_ceph_part(reader, ["pve1"], []), gaps(reader, "")) == (Ceph(), [("ceph", why)])


@pytest.mark.parametrize("guest, pages", [(vm(101), (HugePages(2, 2**22),)), (vm(101, **OFF), ())])
def test_only_a_running_vm_makes_other_nodes_count_their_huge_pages(api, guest, pages):
    with_shell(api, {"-2048kB": "2\n"})
    configs = world(guest, configs={101: {"hugepages": "2"}}).guest_configs
    assert with_huge_pages(api, [NodeFacts("pve2", memory_own=50 * GIB)], [guest], configs)[0].huge_pages == pages


@pytest.mark.parametrize(
    "answer, addresses, answers",
    [
        (None, set(), False),
        ({"result": {"error": 1}}, set(), True),
        (
            {
                "result": [
                    {"name": "lo", "ip-addresses": [{"ip-address": "::1"}]},
                    {"name": "a"},
                    {"name": "b", "ip-addresses": [{}, {"ip-address": "10.0.0.5"}]},
                ]
            },
            {"10.0.0.5"},
            True,
        ),
    ],
)
def test_an_agent_is_asked_once_where_its_vm_really_is(api, answer, addresses, answers):
    api.answers[path := "/nodes/pve1/qemu/101/agent/network-get-interfaces"] = answer
    agents = AgentAddresses(api, (vm(101),))
    assert (agents(vm(101, 2)), agents.answers(vm(101)), api.asked) == (addresses, answers, [path])


@pytest.mark.parametrize(
    "listed, config, disks", [(None, {}, None), ([{"name": "a"}], None, None), ([{"name": "a"}], {}, ())]
)
def test_snapshots_are_unknown_unless_all_were_read(api, reader, listed, config, disks):
    path = vm(101).path
    api.answers |= {
        f"{path}/pending": [{"key": "parent", "value": "a"}],
        f"{path}/snapshot": listed,
        f"{path}/config": config,
    }
    found = GuestReading(reader, [vm(101)])
    reader.each(found.steps([vm(101)]))
    assert found.found[101].snapshot_disks == disks


@pytest.mark.parametrize(
    "lines, listed, absent",
    [
        ({"hookscript": "nfs:snippets/a"}, [], {"absent_files": ("nfs:snippets/a",)}),
        ({"hookscript": "nfs:snippets/a"}, [{"volid": "nfs:snippets/a"}], {}),
        ({"hookscript": "nfs:snippets/a"}, None, {}),
        ({"hookscript": "nfs:snippets/folder/a"}, [], {}),
        ({"hookscript": "gone:snippets/a"}, [], {}),
        ({"ide2": "nfs:iso/a.iso,media=cdrom"}, [], {"absent": ("nfs:iso/a.iso",)}),
        ({"ide2": "nfs:iso/folder/a.iso,media=cdrom"}, [], {}),
        ({"ide2": "nfs:iso/a.bin,media=cdrom"}, [], {}),
        ({"ide2": "far:iso/a.iso,media=cdrom"}, [], {}),
    ],
)
def test_a_file_is_only_absent_if_a_list_would_show_it(api, reader, lines, listed, absent):
    api.answers |= {f"/nodes/pve1/storage/{name}/content": listed for name in ("nfs", "far")}
    config = parse_guest_config(101, "qemu", "pve1", lines)
    found = VolumeReading(reader, [config], [NFS, replace(NFS, id="far", nodes=("pve2",))])
    found.verify(config, True)
    found.verify_isos(config, ["pve1"])
    reader.each(found.steps({"pve1": [status(name, "pve1") for name in ("nfs", "far", "gone")]}))
    assert found.verified(config) == replace(config, **absent)


@pytest.mark.parametrize("packages, asked", [(QEMU, 1), (QEMU[:1], 2), ((), 2)])
def test_nodes_with_the_same_known_qemu_share_one_question(api, reader, packages, asked):
    rows = [{"Package": name, "OldVersion": "1", "Version": "1", "CurrentState": "Installed"} for name in packages]
    api.answers |= {f"/nodes/{name}/apt/versions": rows for name in names(12)}
    found = NodeReading(reader, frozenset({"node_facts", "storages"}), world().nodes[:2], frozenset(names(12)))
    reader.each([partial(step, False) for name in names(12) for step in found.steps(name)])
    assert (len(found.later([], {})), found.storages, found.jobs) == (asked, dict.fromkeys(names(12), ()), {})


def test_pools_without_health_or_metadata_are_left_out(api):
    api.answers["/nodes/a/disks/zfs"] = [{"name": "x"}, {"name": "y", "health": "ONLINE"}]
    api.answers["/nodes/a/disks/lvmthin"] = [
        {"vg": "v", "lv": "x"},
        {"vg": "v", "lv": "y", "metadata_size": 9, "metadata_used": 2},
    ]
    assert (read_health(api, "a"), read_health(api, "b"), read_layout(api, "a", "x")) == ({"y": "ONLINE"}, {}, ())
    assert (read_thin_metadata(api, "a"), read_thin_metadata(api, "b")) == ({"v/y": ThinMetadata(9, 2)}, {})
    places = [StoragePlace(name, "lvmthin", active=name == "on", thin_pool="v/y") for name in ("on", "off")]
    assert with_thin_metadata(api, "a", places) == {"on": replace(places[0], metadata=ThinMetadata(9, 2))}


@pytest.mark.parametrize(
    "output, expected",
    [
        (Output(1, "no such pool"), {}),
        (Output(1, "I/O error"), "MobilityError: The datasets of pve1 cannot be read: I/O error."),
    ],
)
def test_only_a_missing_pool_is_no_error(output, expected):
    state = world(storages=(TANK, replace(TANK, id="odd", where=None)))
    assert outcome(read_datasets, CannedHost({"": output}), state, None) == expected


@pytest.mark.parametrize("visible, listed", [((101, 102), True), ((101,), False)])
def test_a_target_is_only_listed_if_the_disks_of_all_its_guests_would_show(api, visible, listed):
    api.answers["/access/permissions"] = {"/": {"Datastore.Audit": 1}} | {
        f"/vms/{vmid}": {"VM.Config.Disk": 1} for vmid in visible
    }
    api.answers["/nodes/pve2/storage/tank/content"] = []
    state = with_evidence_for_plans(api, world(vm(101), vm(102), replicas={101: 2, 102: 2}))
    assert state.replica_evidence.volumes == ({("pve2", "tank"): set()} if listed else {})


def test_strays_are_not_looked_for_in_a_part_of_the_guests(api):
    state = world(all_guests=False)
    assert (with_strays(api, state), api.asked) == (state, [])


@pytest.mark.parametrize(
    "guest, lines, answer, asked, used",
    [
        (ct(101), {"rootfs": "tank:subvol-101-disk-0,size=0"}, {"used": 5}, 1, {"rootfs": 5}),
        (ct(101), {"rootfs": "tank:subvol-101-disk-0,size=1G"}, {"used": 5}, 0, {}),
        (ct(101), dict.fromkeys(("rootfs", "mp0"), "tank:subvol-101-disk-0,size=0"), None, 2, {}),
        (
            ct(101),
            dict.fromkeys(("rootfs", "mp0"), "tank:subvol-101-disk-0,size=0"),
            NodeUnreachable("off", node="pve1"),
            1,
            {},
        ),
    ],
)
def test_the_use_of_a_volume_without_limit_is_read_until_its_node_is_silent(
    api, reader, guest, lines, answer, asked, used
):
    path = "/nodes/pve1/storage/tank/content/tank:subvol-101-disk-0"
    api.answers |= {
        "/access/permissions": ALL,
        "/storage": [{"storage": "tank", "type": "zfspool", "content": "rootdir"}],
        path: answer,
    }
    config, found = (
        world(guest, configs={101: lines}).config(101),
        UsageReading(reader, read_cluster(reader, "storages")),
    )
    reader.each(found.steps([config], {"pve2": [status("tank", "pve2")]}))
    assert (api.asked.count(path), found.with_usage(config).used) == (asked, used)


@pytest.mark.parametrize("later, counts", [({}, False), ({"node": "pve3"}, True), ({"status": "failed"}, True)])
def test_a_failed_login_counts_until_a_migration_from_that_node_has_worked(api, reader, later, counts):
    failed = task("qmigrate", 101, NOW - 50, status="aborted")
    api.answers |= log_of(failed, "# ssh -o 'HostKeyAlias=pve2' root@10.0.0.2", "Host key verification failed.")
    found = FailureReading(reader, parse_tasks([failed, task("qmigrate", 102, **later)]), NOW)
    reader.each(found.steps(["pve1"]))
    assert [(move.vmid, move.target) for move in found.found()] == [(101, "pve2")] * counts


def test_shutdowns_of_an_earlier_guest_do_not_count_and_a_boot_time_is_enough(api, reader):
    api.answers["/nodes/localhost/certificates/info"] = []
    state = world(vm(101), vm(102), vm(103), configs={101: {"meta": f"creation-qemu=9,ctime={NOW}"}})
    save_boot_time(api, vm(102), 7)
    moves = [
        ObservedMove("u", 101, "qemu", "a", "b", start, 9, shutdown_s=seconds)
        for start, seconds in ((NOW - 1, 90), (NOW, 4))
    ]
    found = GuestTimesReading(reader, state.guests, {config.vmid: config for config in state.guest_configs})
    assert found.found(moves) == (GuestTimes(101, 4), GuestTimes(102, None, 7))


def test_a_bond_is_as_fast_as_its_slowest_port(api):
    with_shell(api, {"eno1": "\tSpeed: 10000Mb/s\n", "eno2": "\tSpeed: 1000Mb/s\n"})
    ports = (
        Interface("bond0", "bond", True, ("10.0.0.1/24",), ports=("eno1", "eno2")),
        Interface("eno1", "eth", True),
        Interface("eno2", "eth", True),
    )
    state = world(node_facts=(NodeFacts("pve1", address="10.0.0.1", interfaces=ports),))
    assert with_link_speeds(api, state).facts("pve1").network.link_mbit == 1000


def test_a_replica_that_looks_broken_is_listed_again_where_there_is_a_shell():
    def list_datasets(nodes):
        asked.append(sorted(nodes))
        return {node: {} for node in nodes}

    state, asked = world(vm(101), replicas={101: 2}), []
    assert read_dataset_evidence(state, state.replication_jobs, ["pve2"], list_datasets).unsettled == set()
    assert asked == [["pve2"], ["pve2"]]


NETWORK = "10.9.0.0/24"
BARE = world(vm(101), node_facts=(NodeFacts("pve2", interfaces=()),), node={3: {"status": "offline"}})


def inquiry(api, state=BARE, bridges=()):
    return NetworkInquiry(api, state, networks=[NETWORK], bridges=bridges, nodes=None)


@pytest.mark.parametrize("source, now, reached", [("pve1", NOW, ("10.9.0.2",)), ("pve3", NOW, ()), ("pve1", None, ())])
def test_a_recent_migration_from_a_live_node_proves_an_address(api, reader, source, now, reached):
    row = task("qmigrate", 101, node=source)
    api.answers |= {"/cluster/tasks": [row], **log_of(row, "starting migration of VM 101 to node 'pve2' (10.9.0.2)")}
    (found := inquiry(api, replace(BARE, collected_at=now))).read_transfers(reader)
    assert found.state.facts("pve2").network.reached == reached


@pytest.mark.parametrize("more, asked", [({}, True), ({"disable": 1}, False), ({"target": "pve3"}, False)])
def test_only_an_enabled_job_to_the_node_in_doubt_is_looked_at(api, reader, more, asked):
    api.answers["/cluster/replication"] = [{"id": "101-0", "guest": 101, "source": "pve1", "target": "pve2"} | more]
    inquiry(api).read_transfers(reader)
    assert ("/nodes/pve1/replication" in api.asked) is asked


def test_only_fabrics_count_among_the_answers_about_fabrics(api, reader):
    api.answers["/nodes/pve2/network"] = [
        {"iface": kind, "type": kind, "cidr": f"10.9.0.{number}/24"} for number, kind in enumerate(("fabric", "eth"), 1)
    ]
    (found := inquiry(api)).read_fabrics(reader)
    assert found.state.facts("pve2").network.fabrics == ("10.9.0.1/24",)


def test_bridges_of_several_running_guests_add_up(api, reader):
    guests = [vm(102, 2), vm(103, 2)]
    api.answers |= {
        f"{guest.path}/config": {"net0": f"virtio=BC:24:11:00:00:01,bridge=br{guest.vmid}"} for guest in guests
    }
    (found := inquiry(api, bridges=["br102", "br103", "br9"])).read_running_guests(reader, guests)
    assert found.state.facts("pve2").network.used_bridges == ("br102", "br103")


@pytest.mark.parametrize("shells, logins", [(None, 1), (["pve2"], 1), (["pve1"], 0)])
def test_only_the_allowed_shells_are_asked(api, shells, logins):
    host = with_shell(api, {})
    with_network_evidence(api, BARE, networks=[NETWORK], shells=shells)
    assert len(host.typed) == logins


def test_only_the_nodes_of_doubtful_replicas_are_listed_again():
    def list_datasets(nodes):
        asked.append(sorted(nodes))
        return {node: {} for node in nodes}

    state, asked = world(vm(101), vm(102, 3), gib=(64,) * 4, replicas={101: 2, 102: 4}), []
    read_dataset_evidence(state, state.replication_jobs, ["pve2", "pve3"], list_datasets)
    assert asked == [["pve2", "pve3"], ["pve2"]]
