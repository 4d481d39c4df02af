# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``remote_migrate`` opens its own connections to nodes of the inventory: here with OpenSSH."""

from __future__ import annotations

import json

from pve_lab.handout import write_inventory
from tests.helpers.harness import play, running_lab
from tests.helpers.two_clusters import MAPS, shipped
from tests.system.programs.debian_root import debian_root


def test_the_source_is_deleted_over_ssh_with_become_and_otherwise_the_command_is_printed(tmp_path):
    guests = {100: {"node": "pve1", "running": False}, 101: {"node": "pve2", "running": False}}
    with running_lab(shipped(guests=guests)) as lab, debian_root(tmp_path, "pve1", lab.info["control"]) as node:
        node.write("/usr/local/bin/qm", '#!/bin/sh\n[ "$(id -u)" = 0 ] && exec lab qm "$@"\n')
        inventory, ssh = write_inventory(lab.info, tmp_path), node.serve_ssh(tmp_path)
        hosts = {"pve1.example.org": ssh | node.allow_sudo(), "pve2": ssh | {"ansible_user": "nobody"}}
        groups = json.loads(inventory.read_bytes()) | {"pve_nodes": {"hosts": hosts}}
        inventory.write_text(json.dumps(groups), encoding="utf-8")
        said = play(
            "pve.mobility.remote_migrate",
            lab,
            variables={"guests": "100,101", "target_cluster": "new", "delete": True, **MAPS},
            inventory=inventory,
        )
        assert [row["vmid"] for row in lab.api("/cluster/resources?type=vm")] == [101], said.text
    assert said.code == 0 and "run as root on pve2 of old: qm destroy 101" in said, said.text
    assert said.text.index("pve2 cannot be reached by SSH") < said.text.index("done in")
