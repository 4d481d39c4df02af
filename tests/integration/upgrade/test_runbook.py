# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The runbook with which the role's page and the guide begin, as it is printed."""

import re
import subprocess
from itertools import pairwise

import pytest
import yaml

from tests.helpers.examples import pieces
from tests.helpers.harness import controller, running_lab
from tests.integration.api.site import Site, ok
from tests.integration.upgrade.playbook import guests
from tools.area import CHECKOUT

pytestmark = pytest.mark.own_lab

ROLE_PAGE = CHECKOUT / "roles/rolling_upgrade/README.md"
GUIDE = CHECKOUT / "docs/docsite/rst/rolling_upgrade.rst"
NODES = ["pve1", "pve2", "pve3"]
HOMES = dict(enumerate(NODES, 101))
CLUSTER = {
    "node_defaults": {"updates": {"pve-manager": "9.2.12", "libc6": "2.41-13"}, "boot": "20s"},
    "nodes": NODES,
    "guests": {vmid: {"node": node, "memory": "1G", "disk": "shared:1G"} for vmid, node in HOMES.items()},
}


def files(page):
    return {name.text: block.text for name, block in pairwise(pieces(page)) if name.kind == "file"}


def commands(page):
    return next(piece.text for piece in pieces(page) if piece.kind == "bash").splitlines()


def versions(site):
    return sorted(site.lab.api(f"/nodes/{node}/version")["version"] for node in NODES)


def test_the_guide_has_the_runbook_of_the_role():
    assert list(files(GUIDE)) == ["upgrade.yml", "announce.yml", "all-clear.yml", "check.yml"]
    assert files(GUIDE) == files(ROLE_PAGE)
    specs = yaml.safe_load((ROLE_PAGE.parent / "meta/argument_specs.yml").read_text())
    assert specs["argument_specs"]["main"]["examples"] == files(GUIDE)["upgrade.yml"]
    assert commands(GUIDE)[1:] == commands(ROLE_PAGE)


@pytest.mark.long
def test_the_rest_gets_the_versions_of_the_canary_despite_a_new_release_and_an_interruption(tmp_path):
    for name, text in files(GUIDE).items():
        (tmp_path / name).write_text(text)
    plan, canary, rest = (command.split() for command in commands(GUIDE))
    state = {"XDG_STATE_HOME": str(tmp_path)}
    with running_lab(CLUSTER, speed=60.0) as lab:
        site = Site(lab, tmp_path)
        site.write("nodes.yml", {"pve_nodes": {"hosts": site.hosts}})
        ok(site.type(plan, state))
        assert lab.writes() == []

        said = ok(site.type(canary, state))
        assert versions(site) == ["9.2.11", "9.2.11", "9.2.12"]
        [node] = re.findall(r"(pve\d) is next", said)
        assert re.search(rf"Check the node.*\nok: \[localhost -> {node}", said), said
        lab.control("POST", "/repository", {"updates": {"pve-manager": "9.2.13"}})

        pipes = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        with subprocess.Popen(rest, cwd=tmp_path, env=controller(lab) | state, text=True, **pipes) as interrupted:
            assert any("  installs" in line for line in interrupted.stdout)
            interrupted.kill()
        said = ok(site.type(rest, state))
        last_words = dict(re.findall(r"(pve\d) is (next|clear)", said))
        assert set(last_words.values()) == {"clear"}, said
        lab.control("POST", "/advance", {"seconds": 20})
        assert versions(site) == ["9.2.12"] * 3
        assert {vmid: row["node"] for vmid, row in guests(lab).items() if row["status"] == "running"} == HOMES


@pytest.mark.long
def test_the_lines_of_the_guide_read_a_variable_of_the_node_and_do_without_a_result(tmp_path):
    blocks = [piece.text for piece in pieces(GUIDE) if piece.kind == "yaml"]
    condition, message = (yaml.safe_load(text) for text in blocks if text.startswith(("when:", "msg:")))
    for name, text in files(GUIDE).items():
        (tmp_path / name).write_text(text)
    with running_lab(CLUSTER, speed=60.0) as lab:
        site = Site(lab, tmp_path)
        site.hosts["pve1"]["has_driver"] = True
        site.write("check.yml", [{"debug": message, "delegate_to": "{{ rolling_upgrade_host }}", **condition}])
        nodes = '{"rolling_upgrade_nodes": ["pve1", "pve2"]}'
        said = ok(site.run("upgrade.yml", "-e", nodes, environment={"XDG_STATE_HOME": str(tmp_path)}))
    assert re.findall(r"-> (pve\d).*\n.*The old kernel was not noted", said) == ["pve1"], said
