# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The inventory plugin of community.proxmox reads each pool, and the record of work is in one."""

import json

from tests.bench.peers import BUNDLE, fetch
from tests.helpers.adhoc import call
from tests.helpers.harness import HUNG, controller, running_lab
from tests.helpers.prerequisites import skip_because
from tests.helpers.ready import run

CLUSTER = {
    "nodes": ["pve1", "pve2"],
    "storages": {"ceph": {"type": "rbd", "pool": "vms", "content": "images"}},
    "guests": {100: {"node": "pve1", "name": "web", "memory": "1G", "disk": "ceph:4G"}},
}


def test_it_lists_the_nodes_while_a_drain_is_recorded(tmp_path):
    collections = fetch()
    skip_because(f"the package index does not have {BUNDLE}" if collections is None else "")
    with running_lab(CLUSTER, check=False) as lab:
        source = tmp_path / "lab.proxmox.yml"
        source.write_text(json.dumps({"plugin": "community.proxmox.proxmox", "url": f"https://{lab.info['hosts'][0]}"}))
        environment = controller(lab) | {
            "ANSIBLE_COLLECTIONS_PATH": str(collections),
            "REQUESTS_CA_BUNDLE": lab.info["ca"],
        }

        def listed():
            done = run(["ansible-inventory", "-i", str(source), "--list"], tmp_path, environment, HUNG)
            return "Failed to parse" not in done.stderr and json.loads(done.stdout)["proxmox_nodes"]["hosts"]

        assert call(lab, "pve.mobility.drain", {"node": "pve1"}, count=False).result["empty"]
        assert "The drain of pve1" in lab.api("/pools")[0]["comment"]
        assert listed() == ["pve1", "pve2"]
        lab.post("/pools?poolid=pve-mobility/nested")
        assert not listed(), "this is what a nested pool does to it"
