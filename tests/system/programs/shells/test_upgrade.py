# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Upgrades with the real apt and dpkg. ``test_packages.py`` and ``test_upgrade_over_ssh.py`` have their faults."""

import json

from tests.helpers.client import Lab
from tests.helpers.wire import connected, scratch
from tests.integration.compat.two_releases import half_upgraded
from tests.integration.upgrade.steps import killed
from tests.system.programs.apt_node import NODE, release
from tests.system.programs.shells.cluster import LOG

GUEST = {"node": "pve2", "memory": "1G", "disk": "shared:1G"}


def install(root, suite, version, update):
    root.mirror.publish(suite, *release(version))
    root.write("/etc/apt/sources.list", root.source(suite))
    root.sh("apt-get update && apt-get -y install proxmox-ve")
    root.mirror.publish(suite, *release(update))


def without(lab, *privileges):
    """Return the environment of a token that has all other privileges."""
    every = lab.get("/access/roles/Administrator")
    lab.post("/access/roles", {"roleid": "less", "privs": ",".join(sorted(every.keys() - set(privileges)))})
    lab.post("/access/users", {"userid": "less@pve"})
    lab.put("/access/acl", {"path": "/", "roles": "less", "users": "less@pve"})
    secret = lab.post("/access/users/less@pve/token/less", {"privsep": 0})["value"]
    return {"PROXMOX_USER": "less@pve", "PROXMOX_TOKEN_ID": "less", "PROXMOX_TOKEN_SECRET": secret}


def test_a_node_is_upgraded_and_restarted(start):
    guests = {100: GUEST | {"ha": True}, 101: GUEST | {"onboot": 1, "running": False, "lock": "suspended"}}
    nodes = {"pve1": {}, "pve2": NODE | {"boot": "20s"}, "pve3": {}}
    lab = Lab.from_dict({"nodes": nodes, "ceph": {}, "guests": guests, "ha": {"settled": True}})
    token = without(lab, "Sys.PowerMgmt", "Pool.Audit", "Pool.Allocate")
    cluster = start(lab)
    root = cluster.roots["pve2"]
    install(root, "trixie", "9.1.4", "9.2.11")
    root.write("/hooks/pve-manager.postinst", "[ $1 != configure ] || /usr/local/bin/lab apt-get -y dist-upgrade")
    root.write("/etc/kernel/proxmox-boot-uuids", "ABCD-1234\n")
    root.write("/etc/vzdump.conf", "mine\n")
    root.write("/hooks/pve-cluster.postinst", "exit 1")
    root.write("/etc/apt/preferences", "Package: other\nPin: version 1\nPin-Priority: 1\n")
    root.write("/usr/local/bin/dkms", f'#!/bin/sh\nprintf "dkms $*\\0" >>{LOG}\n')
    root.mirror.publish("trixie", *release("9.2.11"), *release("9.3.1"), ("dkms", "1"))
    root.sh("apt-get update && apt-get install dkms")
    variables = {
        "auto": True,
        "nodes": "pve2",
        "rolling_upgrade_mark": "upgrade",
        "rolling_upgrade_keep_stopped": True,
        "goal": "9.2.11",
        "environment": token,
    }
    assert "pve-cluster" in cluster.play("rolling_upgrade", fails=True, **variables)
    root.sh("rm /hooks/pve-cluster.postinst")
    assert "1 of 1 node done" in cluster.play("rolling_upgrade", **variables)
    assert root.sh("dpkg-query -W pve-manager; cat /etc/vzdump.conf").split() == ["pve-manager", "9.2.11", "mine"]


def test_a_node_gets_the_step_that_shuts_its_guests_down_and_reboots(start):
    stays = GUEST | {"usb0": "host=0529:0001", "shutdown": "2s"}
    guests = {100: stays | {"onboot": 1, "startup": "up=1"}, 101: stays | {"ha": True}}
    nodes = {"pve1": {}, "pve2": {"boot": "20s", "usb": ["0529:0001"]}, "pve3": {}}
    balancing = {"datacenter": {"crs": {"ha": "static", "ha-rebalance-on-start": 1}}, "ha": {"settled": True}}
    lab = Lab.from_dict({"nodes": nodes, "node_defaults": NODE, "guests": guests, **balancing})
    booted = lab.cluster.nodes["pve2"].boot_time
    cluster = start(lab)
    install(cluster.roots["pve2"], "trixie", "9.1.4", "9.1.4")
    cluster.play("rolling_upgrade", auto=True, nodes="pve2", pinned="auto", restart_only=True)
    assert lab.cluster.nodes["pve2"].boot_time > booted
    assert sorted(lab.cluster.nodes["pve2"].running) == [100, 101]
    assert lab.get("/cluster/options")["crs"] == balancing["datacenter"]["crs"]


def test_the_sources_of_8_are_switched_to_9_or_restored(start, tmp_path):
    cluster = start(Lab.from_dict({"nodes": ["pve1", "pve2"], "node_defaults": NODE}))
    root = cluster.roots["pve2"]
    install(root, "bookworm", "8.4.14", "8.4.16")
    tasks = [
        {"pve.mobility.node_packages": {"node": "pve2", "state": state, "major": True, "run_id": "nine"}}
        for state in ("checked", "installed", "switched")
    ]
    playbook = tmp_path / "play.yml"
    playbook.write_text(json.dumps([{"hosts": "pve2", "gather_facts": False, "tasks": tasks[2:]}]))
    assert "cannot be used with Debian 13" in cluster.play(playbook, fails=True)
    assert root.sh("cat /etc/apt/sources.list") == root.source("bookworm")
    root.mirror.publish("bookworm", *release("8.4.16"), ("frr", "1"), ("grub-pc", "1"))
    root.sh("apt-get update && apt-get -y install frr grub-pc")
    root.mirror.publish("trixie", *release("9.2.11", "Breaks: grub-pc\n"))
    playbook.write_text(json.dumps([{"hosts": "pve2", "gather_facts": False, "tasks": tasks[:2]}]))
    assert "would remove grub-pc" in cluster.play(playbook, fails=True)
    root.mirror.publish("trixie", *release("9.2.11"))
    cluster.play(playbook)
    assert root.sh("dpkg-query -W pve-manager").split() == ["pve-manager", "9.2.11"]


def test_an_upgrade_is_not_resumed_through_8_if_a_role_would_lose_a_privilege(start):
    lab = half_upgraded(lambda **more: Lab.from_dict({name: value for name, value in more.items() if value}))
    with scratch(), connected(lab):
        killed(lab, "start_installation", nodes=["pve2"], order=[])
    lab.post("/access/roles", {"roleid": "Copier", "privs": "VM.Audit,VM.Replicate"}, node="pve3")
    cluster = start(lab)
    through_8 = {"PVE_MOBILITY_HOSTS": None}
    said = cluster.play("rolling_upgrade", fails=True, environment=through_8, auto=True, take_over=True)
    assert "would remove VM.Replicate from the role Copier" in said
