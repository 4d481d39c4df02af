# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Long copies on corosync's only link get a limit, which costs no more than it must."""

import pytest

from tests.bench.one_link import BUSY, busy_guests, measure_cell
from tests.helpers.by_token import fails, succeeds
from tests.helpers.one_link import Watch, estimated, one_link_lab, timed
from tests.helpers.wire import scratch

pytestmark = pytest.mark.always
SLOW = (1, 1, 1)
MIGRATE = ("migrate", {"guest": "100", "target": "pve2"})
DRAIN = ("drain", {"node": "pve1"})
APART = {"wanted": {"pve_placement": [{"name": "files", "guests": [100], "nodes": ["pve2"]}]}, "allow": ["moves"]}


def disks(*sizes, **more):
    return [{"disk": f"thin:{size}G", **more} for size in sizes]


def limits_sent(lab, module, options):
    watch = Watch(lab)
    timed(lab, module, **options)
    return watch.limits


def in_large_steps(lab):
    advance = lab.advance
    lab.advance = lambda seconds: advance(max(seconds, 60) if lab.now > 200 else seconds)
    return lab


@pytest.mark.parametrize(("module", "options"), [MIGRATE, DRAIN])
@pytest.mark.parametrize(
    ("own", "mib"), [({}, 83), ({"bwlimit": "110M"}, 110), ({"accept": ["corosync-flooded"]}, 0)], ids=str
)
def test_the_user_has_the_last_word(module, options, own, mib):
    assert limits_sent(one_link_lab(SLOW, disks(8)), module, options | own) == {100: mib}


def test_short_copies_get_no_limit():
    assert limits_sent(one_link_lab(SLOW, disks(1)), *MIGRATE) == {100: 0}
    assert limits_sent(one_link_lab(SLOW, disks(1, 1)), *DRAIN) == {100: 0, 101: 0}


def test_long_copies_run_alone_at_the_whole_rate():
    assert limits_sent(one_link_lab(SLOW, disks(8, 12)), *DRAIN) == {100: 83, 101: 83}


@pytest.mark.parametrize(("target", "mib"), [("pve2", 834), ("pve3", 83), ("pve6", 208)])
def test_only_the_two_ends_count(target, mib):
    lab = one_link_lab((10, 10, 1, 10, 10, 2.5), disks(45))
    assert limits_sent(lab, "drain", {"node": "pve1", "to": [target]}) == {100: mib}


@pytest.mark.parametrize(("size", "first_mib"), [(45, 834), (10, 0)], ids=["long", "only long on the slow link"])
def test_another_target_gets_its_own_limit(size, first_mib):
    lab = one_link_lab((10, 1, 10), disks(size))
    request, tried = lab.request, []

    def refusing_the_first(method, path, params=None, **others):
        if method == "POST" and path.endswith("/migrate"):
            tried.append((params["target"], int(params.get("bwlimit", 0)) // 1024))
            if len(tried) == 1:
                params = params | {"targetstorage": "missing"}
        return request(method, path, params, **others)

    lab.request = refusing_the_first
    timed(lab, "drain", node="pve1")
    assert tried == [("pve3", first_mib), ("pve2", 83)]


@pytest.mark.parametrize(
    ("module", "gbits", "guests"),
    [
        ("migrate", SLOW, disks(*[1] * 8)),
        ("migrate", SLOW, disks(*[2] * 4)),
        ("drain", SLOW, disks(8, 1, 1, 1)),
        ("drain", (25, 25, 25), disks(*[60] * 4)),
        ("drain", (2.5, 2.5, 1), disks(20, 20)),
    ],
    ids=["many small", "one at a time", "mixed", "one connection cannot fill the link", "unequal"],
)
@pytest.mark.many_cases
def test_the_limit_is_cheap_and_foreseen_and_leaves_room(module, gbits, guests):
    cell = measure_cell(module, gbits, guests)
    assert cell.is_right and not cell.full_s, cell


def test_the_estimate_of_a_single_migration_has_the_limit():
    lab, options = one_link_lab(SLOW, disks(20)), {"guest": ["100"], "target": ["pve2"]}
    assert estimated(lab, "migrate", **options) == pytest.approx(timed(lab, "migrate", **options), rel=0.1)


@pytest.mark.parametrize(("target", "bytes_a_second"), [("pve2", 312.5e6), ("pve3", 125e6)])
def test_a_plan_names_the_rate_that_its_times_assume(target, bytes_a_second):
    with scratch():
        result = succeeds(one_link_lab((2.5, 2.5, 1), disks(2)), "drain", node="pve1", to=[target], check=True)
    assert result["plan"]["rate"] == bytes_a_second


def test_a_plan_of_version_8_keeps_its_limit():
    lab = one_link_lab(SLOW, disks(8, 8))
    with scratch():
        plan = succeeds(lab, "drain", node="pve1", check=True)["plan"]
    del plan["safe_rates"]
    for move in plan["moves"]:
        del move["share"]
    plan |= {"version": 8, "bwlimit": 41 * 1024, "bwlimit_alone": 83 * 1024}
    watch = Watch(lab)
    timed(lab, "drain", node="pve1", plan=plan)
    assert (watch.limits, watch.full_s) == ({100: 83, 101: 83}, 0)


def test_the_lab_wraps_a_limit_as_cstream_does():
    lab = one_link_lab((50, 50, 50), disks(1, type="ct"))
    lab.post("/nodes/pve1/lxc/100/migrate", {"target": "pve2", "restart": 1, "bwlimit": 4100 * 1024})
    lab.advance(60)
    rates = {transfer.rate for pipe in lab.cluster.nodes["pve1"].pipes.values() for transfer in pipe.transfers}
    assert rates == {4 * 2**20}


@pytest.mark.parametrize(
    ("own", "cluster"),
    [({}, {}), ({"bwlimit": "4100M"}, {}), ({}, {"datacenter": {"bwlimit": f"migration={4100 * 1024}"}})],
    ids=["ours", "of the task", "of the datacenter"],
)
@pytest.mark.plain_cluster("limits")
def test_no_limit_wraps(own, cluster):
    lab = one_link_lab((50, 50, 50), disks(60, type="ct"), **cluster)
    began = lab.now
    assert limits_sent(lab, "migrate", MIGRATE[1] | own) == {100: 2047}
    assert lab.now - began < 150


@pytest.mark.parametrize(
    ("module", "options"), [MIGRATE, ("migrate", {"guest": ["100", "101"], "target": "pve2"}), ("apply", APART)]
)
@pytest.mark.many_cases
def test_an_unset_timeout_gives_our_limit_its_time(module, options):
    lab = in_large_steps(one_link_lab(SLOW, disks(350, 1)))
    with scratch():
        result = succeeds(lab, module, **options)
    assert lab.now > 4000 and lab.cluster.guest(100).node == "pve2"
    assert not any("only waits" in warning for warning in result["warnings"])


@pytest.mark.parametrize(("module", "options"), [MIGRATE, ("apply", APART)])
def test_a_set_timeout_is_obeyed_and_a_later_run_waits(module, options):
    lab = in_large_steps(one_link_lab(SLOW, disks(350)))
    with scratch():
        assert "within 120 s" in fails(lab, module, timeout="2m", **options)
        succeeds(lab, module, **options)
    assert lab.cluster.guest(100).node == "pve2"


@pytest.mark.many_cases
def test_an_unset_timeout_also_grows_for_the_limit_of_the_datacenter():
    lab = in_large_steps(one_link_lab(SLOW, disks(50), datacenter={"bwlimit": "migration=10240"}))
    with scratch():
        result = succeeds(lab, "migrate", on_timeout="cancel", **MIGRATE[1])
    assert lab.now > 4000 and lab.cluster.guest(100).node == "pve2"
    assert "bwlimit in the datacenter options" in " ".join(result["warnings"])


@pytest.mark.parametrize("guest", [*disks(8), {"disk": "nas:200G", "memory": "8G", "memory_used": "8G"}], ids=str)
def test_an_unset_timeout_ends_a_copy_that_hangs(guest):
    lab = in_large_steps(one_link_lab(SLOW, [guest]))
    with scratch():
        succeeds(lab, "migrate", wait=False, **MIGRATE[1])
        lab.advance(20)
        lab.cluster.network.hold(lab.cluster.nodes["pve1"].pipes.values(), dead=True)
        assert "did not end within" in fails(lab, "migrate", **MIGRATE[1])
    assert 3600 < lab.now < 4200


@pytest.mark.many_cases
@pytest.mark.parametrize("busy", BUSY)
def test_a_busy_vm_gets_the_whole_rate_and_the_limit_stays_cheap(busy):
    guests = busy_guests(busy, 1)
    assert set(limits_sent(one_link_lab(SLOW, guests), *DRAIN).values()) == {83}
    cell = measure_cell("drain", SLOW, guests)
    assert cell.is_right and not cell.full_s, cell


def test_copies_of_a_few_seconds_share_the_link():
    lab = one_link_lab(SLOW, [{"disk": "nas:1G", "memory_used": "500M"}] * 16)
    assert 41 <= min(limits_sent(lab, *DRAIN).values()) < 83
