# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The example of a team's repository does no harm when it runs every night. Molecule tests its usual run."""

import pytest

from tests.helpers.harness import running_lab
from tests.integration.api.site import Site, ok
from tools.area import CHECKOUT

pytestmark = [pytest.mark.long, pytest.mark.own_lab]

CLUSTER = {
    "nodes": ["pve1", "pve2"],
    "storages": {name: {"type": "zfspool", "pool": name, "content": "images,rootdir"} for name in ("tank", "spare")},
    "guests": {
        100: {"node": "pve1", "name": "wiki", "memory": "1G", "disk": "tank:1G", "replicate": ["pve2"]},
        101: {"node": "pve1", "name": "dns", "type": "ct", "memory": "1G", "disk": "spare:1G"},
        102: {"node": "pve1", "name": "web", "memory": "1G", "disk": "tank:1G"},
    },
}


@pytest.fixture
def site(tmp_path):
    with running_lab(CLUSTER, speed=60.0) as lab:
        yield Site(lab, tmp_path)


def run(site, **guests):
    (site.folder / "site.yml").write_text((CHECKOUT / "docs/examples/site/site.yml").read_text())
    settings = {"site_replication_schedule": "*/15", "site_replication_rate": 100}
    # Nothing may connect to a guest.
    settings["ansible_ssh_executable"] = "/bin/false"
    inventory = site.write("guests.json", {"site_guests": {"hosts": guests, "vars": settings}})
    return site.run("-i", inventory, "site.yml", "--limit", "site_guests", environment=site.lab.environment)


def test_a_typo_deletes_nothing_and_a_failing_guest_stops_no_other(site):
    said = run(
        site,
        wiki={"site_node": "pve1", "site_replica": ["pve2"]},
        dns={"site_node": "pve1", "site_replicas": [], "site_storage": "tank"},
        web={"site_node": "pve1", "site_replicas": ["pve2"]},
    )
    assert said.code, said.text
    assert sorted(int(job["guest"]) for job in site.lab.api("/cluster/replication")) == [100, 102], said.text
    assert site.lab.api("/nodes/pve1/lxc/101/config")["rootfs"].startswith("spare:")


def test_no_guest_returns_to_a_drained_node(site):
    ok(site.run("pve.mobility.evacuate_node", "-e", "node=pve1", environment={"XDG_STATE_HOME": str(site.folder)}))
    site.forget()
    said = run(site, wiki={"site_node": "pve1", "site_replicas": []}, web={"site_node": "pve1", "site_replicas": []})
    assert said.code and "No guest is changed" in said, said.text
    assert site.lab.writes() == []
