# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A hook has the variables of the host that it runs on, and cannot end the work in silence."""

import re

import pytest

from tests.helpers.harness import running_lab
from tests.integration.api.site import Site, ok

pytestmark = pytest.mark.plain_cluster("names")

NODES = ["pve1", "pve2", "pve3"]
CLUSTER = {
    "node_defaults": {"updates": {"pve-manager": "9.2.12", "libc6": "2.41-13"}, "boot": "20s"},
    "nodes": NODES,
    "guests": {vmid: {"node": node, "memory": "1G", "disk": "shared:1G"} for vmid, node in enumerate(NODES[:2], 101)},
}
UPGRADE = {"role": "pve.mobility.rolling_upgrade", "rolling_upgrade_auto": True, "rolling_upgrade_after": "hook.yml"}
DRAIN = {"role": "pve.mobility.drain_node", "drain_node_name": "pve1", "drain_node_before_drain": "hook.yml"}
MAIN = pytest.mark.main_path


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with running_lab(CLUSTER, speed=60.0) as lab:
        yield Site(lab, tmp_path_factory.mktemp("site"))


def play(site, role, *words, **keywords):
    content = {"hosts": "localhost", "gather_facts": False, "roles": [role]} | keywords
    return site.run(site.write("play.yml", [content]), *words, environment={"XDG_STATE_HOME": str(site.folder)})


def assert_refused(site, said, *words):
    assert said.code and all(word in said for word in words), said.text
    assert [row for row in site.lab.writes() if row["path"] != "/access/ticket"] == []


@pytest.mark.parametrize(
    ("role", "keywords"),
    [
        pytest.param(UPGRADE, {"hosts": "pve_nodes"}, marks=MAIN),
        (UPGRADE, {"hosts": "pve_nodes", "serial": 2}),
        (UPGRADE | {"rolling_upgrade_nodes": ["pve2"]}, {"hosts": "pve1"}),
        (UPGRADE | {"rolling_upgrade_state": "abandoned"}, {"hosts": "pve_nodes"}),
        (DRAIN, {"hosts": "pve_nodes"}),
        (DRAIN, {"hosts": "pve2"}),
        (DRAIN | {"delegate_to": "localhost"}, {"hosts": "pve_nodes"}),
    ],
)
@pytest.mark.many_cases
def test_a_play_in_which_a_hook_would_get_another_nodes_variables_is_refused(site, role, keywords):
    site.write("hook.yml", [{"debug": {}}])
    way_out = "serial: 1" if keywords["hosts"] == "pve_nodes" else "--limit"
    assert_refused(site, play(site, role, **keywords), way_out, "hosts: localhost", "run_once: true")


@pytest.mark.parametrize(
    ("role", "keywords"),
    [
        (UPGRADE | {"run_once": True}, {"hosts": "pve_nodes"}),
        (UPGRADE, {"hosts": "pve_nodes", "serial": 1}),
        (UPGRADE, {"hosts": "pve2"}),
        (DRAIN | {"run_once": True}, {"hosts": "pve2"}),
        (DRAIN | {"drain_node_name": "{{ inventory_hostname }}"}, {"hosts": "pve1,pve2"}),
    ],
)
def test_the_other_plays_take_hooks(site, role, keywords):
    site.write("hook.yml", [{"debug": {}}])
    assert "WARNING" not in ok(play(site, role, "--check", **keywords))


def write_files(site):
    files = {
        "steps/imported.yml": [{"include_tasks": "nested.yml"}],
        "steps/nested.yml": [{"include_tasks": "nested.yml"}, {"action": "meta end_play"}],
        "steps/pve1.yml": [{"meta": "end_host"}],
        "roles/ends/tasks/main.yml": [{"include_tasks": "more.yml"}],
        "roles/ends/tasks/more.yml": [{"meta": "end_host"}],
        "roles/needs/meta/main.yml": {"dependencies": [{"role": "ends"}]},
        "roles/returns/tasks/main.yml": [{"meta": "end_role"}],
        "roles/returns/tasks/other.yml": [{"ansible.legacy.meta": "end_batch"}],
    }
    for name, content in files.items():
        (site.folder / name).parent.mkdir(parents=True, exist_ok=True)
        site.write(name, content)
    (site.folder / "steps/broken.yml").write_text("- {")


@pytest.mark.parametrize(
    ("role", "task", "place"),
    [
        pytest.param(UPGRADE, {"meta": "end_host", "when": False}, "hook.yml has meta: end_host", marks=MAIN),
        (
            DRAIN,
            {"block": [{"debug": {}}], "always": [{"ansible.builtin.meta": "end_role"}]},
            "hook.yml has meta: end_role",
        ),
        (DRAIN, {"import_tasks": "steps/imported.yml"}, "nested.yml has meta: end_play"),
        (UPGRADE, {"include_tasks": {"file": "steps/{{ pve_node }}.yml"}}, "pve1.yml has"),
        (DRAIN, {"include_tasks": "steps/{{ item }}.yml", "loop": ["broken", "pve1"]}, "pve1.yml has"),
        (UPGRADE, {"include_role": {"name": "ends"}}, "more.yml has"),
        (DRAIN, {"import_role": {"name": "needs"}}, "more.yml has"),
        (DRAIN, {"include_role": {"name": "returns", "tasks_from": "other"}}, "other.yml has meta: end_batch"),
    ],
)
def test_a_hook_that_would_end_the_work_is_refused(site, role, task, place):
    write_files(site)
    site.write("hook.yml", [task])
    assert_refused(site, play(site, role), place, "use when")


@pytest.mark.parametrize(
    "words",
    [
        "rolling_upgrade -e auto=true -e after=hook.yml",
        "evacuate_node -e state=restored -e node=pve1 -e after_drain=hook.yml",
        "recover_node -e node=pve1 -e fence=hook.yml",
    ],
)
def test_the_playbooks_refuse_it_too(site, words):
    site.write("hook.yml", [{"meta": "end_play"}])
    assert_refused(site, site.run(*f"pve.mobility.{words}".split()), "has meta: end_play")


def test_what_only_resembles_an_ending_passes(site):
    write_files(site)
    tasks = [{"meta": "reset_connection"}, {"debug": {"msg": "end_play"}}, {"include_role": {"name": "returns"}}]
    unknown = [{"include_tasks": "{{ later.stdout }}.yml"}, {"include_role": {"name": "not_installed"}}]
    site.write("hook.yml", [*tasks, *unknown, {"include_tasks": "{{ 'steps' }}/broken.yml"}])
    ok(play(site, DRAIN, "--check"))


@pytest.mark.long
def test_a_cluster_file_after_e_is_only_refused_if_a_hook_reads_its_guests(tmp_path):
    with running_lab(CLUSTER, speed=60.0) as lab:
        site = Site(lab, tmp_path)
        file = "@" + site.write("cluster.yml", {"pve_guests": {"101": "web"}})
        site.write("hook.yml", [{"debug": {"msg": "{{ pve_guests | map(attribute='vmid') }}"}}])
        for role in (DRAIN, UPGRADE):
            assert_refused(site, play(site, role, "-e", file), "reads pve_guests", "group_vars/all.yml")
        site.write("hook.yml", [{"fail": {"msg": "for {{ pve_node }}"}}])
        assert "failed for pve1, with the guests 101." in play(site, DRAIN, "-e", file)


def runbook(site):
    """Return the role with hooks that print their node, and the host whose variables they have."""
    role = {"role": UPGRADE["role"], "rolling_upgrade_auto": True}
    for hook in ("before_drain", "after_drain"):
        task = {"debug": {"msg": f"{hook} of {{{{ pve_node }}}} as {{{{ inventory_hostname }}}}"}}
        role[f"rolling_upgrade_{hook}"] = site.write(f"{hook}.yml", [task])
    return role


def calls(said):
    return re.findall(r"(\w+)_drain of (pve\d) as (\w+)", said)


@pytest.mark.long
def test_with_serial_each_node_runs_its_own_hooks_also_for_a_later_homing(tmp_path):
    with running_lab(CLUSTER, speed=60.0) as lab:
        site = Site(lab, tmp_path)
        role = runbook(site) | {"rolling_upgrade_to": ["pve3"]}
        ok(play(site, role | {"rolling_upgrade_to": []}, hosts="pve3"))
        said = ok(play(site, role, hosts="pve_nodes", serial=1))
        assert calls(said) == [(hook, node, node) for node in NODES[:2] for hook in ("before", "after")]
        assert "homing=end" not in said.replace("rolling_upgrade_homing=end", "")
        advice = re.search(r"add (-e \S+)", " ".join(said.split()))[1]
        again = ok(play(site, runbook(site), *advice.split(), hosts="pve_nodes", serial=1))
        assert calls(again) == calls(said)
        assert [[row["vmid"] for row in lab.api(f"/nodes/{node}/qemu")] for node in NODES] == [[101], [102], []]


@pytest.mark.long
def test_with_serial_the_batch_of_the_open_node_gives_the_upgrade_up(tmp_path):
    with running_lab(CLUSTER, speed=60.0) as lab:
        site = Site(lab, tmp_path)
        role = runbook(site)
        failing = site.write("fails.yml", [{"fail": {}}])
        assert play(site, role | {"rolling_upgrade_after_drain": failing}, hosts="pve2").code
        said = ok(play(site, role, "-e", "rolling_upgrade_state=abandoned", hosts="pve_nodes", serial=1))
        assert calls(said) == [("after", "pve2", "pve2")]
        assert "No work is in progress" in ok(site.run("pve.mobility.status"))
