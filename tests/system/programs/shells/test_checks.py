# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Playbooks and roles that look at the nodes, drills, and changes of storages."""

import json

from ansible_collections.pve.mobility.plugins.module_utils.execution.node.host import Output, ScriptHost
from ansible_collections.pve.mobility.plugins.module_utils.execution.node.provided import is_defined
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot import scripts
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.discs import (
    monitor_command,
    mounts_command,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.huge_pages import read_free_pages
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.thin_volumes import list_thin_volumes
from ansible_collections.pve.mobility.plugins.module_utils.execution.zfs.listing import run_listing
from ansible_collections.pve.mobility.plugins.module_utils.execution.zfs.reservations import list_zvols
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.resources import Guest
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.discs import parse_disc_mounted, parse_tray_locks
from ansible_collections.pve.mobility.plugins.module_utils.model.zfs.datasets import parse_datasets
from tests.helpers.client import Lab
from tests.helpers.recovery_case import alive, datasets, vm
from tests.integration.recovery.datasets import CONTAINER, sh

ROLES = [
    {
        "hosts": "localhost",
        "gather_facts": False,
        "roles": [
            {
                "role": "pve.mobility.migration_network",
                "migration_network_network": "10.0.0.0/24",
                "migration_network_fail_on": "never",
                "migration_network_measure": True,
                "migration_network_measure_mib": 1,
            },
            {
                "role": "pve.mobility.zfs_storage",
                "zfs_storage_standard": {"fast": {"pool": "tank/fast"}},
                "zfs_storage_create_datasets": True,
            },
        ],
    },
    {"hosts": "pve2", "gather_facts": False, "tasks": [{"pve.mobility.zfs_info": {"guests_of": ["pve1"]}}]},
]


def test_the_audit_and_the_standards_read_every_node(start, tmp_path):
    lab = alive({100: vm(), 200: CONTAINER}, nodes=["pve1", "pve2"])
    for node in ("pve1", "pve2"):
        sh(lab, node, f"zfs snapshot tank/vm-100-disk-0@of-{node} && zfs hold mine tank/vm-100-disk-0@of-{node}")
    cluster = start(lab)
    for root in cluster.roots.values():
        # The hosts share one kernel, which has the addresses of all. test_kernel_network.py reads the real ip.
        root.write("/usr/local/bin/ip", '#!/bin/sh\nexec lab ip "$@"\n')
    cluster.play("audit", report="audit.json", min_speed=1000)
    findings = json.dumps(json.loads((tmp_path / "audit.json").read_text())["findings"])
    assert "of-pve2 on pve2" in findings and "on pve1 have 1 snapshot" in findings
    (tmp_path / "roles.yml").write_text(json.dumps(ROLES))
    cluster.play(tmp_path / "roles.yml")
    assert "tank/fast" in cluster.roots["pve2"].sh("zfs list -H -o name")


def test_maintenance_mode_needs_only_the_shell(start, tmp_path):
    lab = alive({100: vm(ha=True, replicate=[])}, nodes=["pve1", "pve2"], ha={"settled": True})
    cluster = start(lab)
    task = {"pve.mobility.node_maintenance": {"node": "pve2"}}
    (tmp_path / "play.yml").write_text(json.dumps([{"hosts": "pve2", "gather_facts": False, "tasks": [task]}]))
    cluster.play(tmp_path / "play.yml", environment={"PROXMOX_HOST": None, "PVE_MOBILITY_HOSTS": None})
    # The manager's own list of nodes follows in its next round, which the module does not wait for.
    status = cluster.lab.api("/cluster/ha/status/manager_status")
    assert status["manager_status"]["node_request"]["pve2"]["maintenance"]
    assert status["lrm_status"]["pve2"]["mode"] == "maintenance"


def test_a_drill_leaves_nothing_behind(start):
    often = {"replicate": {"pve2": {"last_sync": "1m", "schedule": "*/1"}}}
    lab = alive(
        {100: vm(**often), 200: CONTAINER | often},
        nodes=["pve1", "pve2"],
        faults=[{"shell": "pct exec", "effect": {"fail": "no"}}],
    )
    cluster = start(lab)
    said = cluster.play("failover_drill", guests="100,200", boot_timeout="70s", fails=True)
    assert "1 of 2" in said
    assert sorted(lab.cluster.fs.vmlist) == [100, 200]
    assert sorted(datasets(lab, "pve2")) == ["subvol-200-disk-0", "vm-100-disk-0"]


def test_a_new_storage_id_reaches_the_snapshots_and_a_copy_is_checked_for_encryption(start):
    lab = alive({100: vm(snapshots=["before"], replicate=[]), 101: vm(replicate=[])}, nodes=["pve1"])
    cluster = start(lab)
    cluster.play("move_disk", "--check", guest=101, disk="all", storage="nas")
    cluster.play("apply", zfs_storage_standard={"vmdata": {"pool": "tank"}}, allow="moves,stops,removals")
    assert lab.cluster.fs.read("nodes/pve1/qemu-server/100.conf").count("scsi0: vmdata:vm-100-disk-0") == 2


def test_the_shell_shows_a_locked_tray_and_the_mount(start):
    lab = alive({100: vm(iso="local:iso/data.iso", mounted=["ide2"], agent=1, replicate=[])}, nodes=["pve1"])
    root = start(lab).roots["pve1"]
    host = ScriptHost("pve1", lambda script: Output(0, root.sh(script)))
    (output,) = host.run(monitor_command(Guest(100, "qemu", "pve1")))
    assert parse_tray_locks(json.loads(output.text)) == {"ide2": True}
    (output,) = host.run(mounts_command(Guest(100, "qemu", "pve1")))
    assert parse_disc_mounted(json.loads(output.text)) is True


def test_the_file_shows_which_storages_are_still_defined(start):
    root = start(alive({100: vm(replicate=[])}, nodes=["pve1"])).roots["pve1"]
    host = ScriptHost("pve1", lambda script: Output(0, root.sh(script)))
    host.prove = lambda _session, _node: "pve1"
    assert [is_defined(None, host, "pve1", name) for name in ("tank", "gone")] == [True, False]


def test_a_repair_sets_one_volume_aside_and_deletes_another(start):
    lab = alive({100: vm(), 200: CONTAINER}, nodes=["pve1", "pve2"])
    for name, disk in datasets(lab, "pve2").items():
        sh(lab, "pve2", f"zfs destroy tank/{name}@{disk.snapshots[-1].name}")
    sh(lab, "pve2", "zfs set refreservation=1G tank/vm-100-disk-0")
    cluster = start(lab)
    assert "is kept as tank/kept-" in cluster.play("replicate", guest="100", repair=True)
    cluster.play("replicate", guest="200", repair=True, discard="200")
    (kept,) = (name for name in datasets(lab, "pve2") if name.startswith("kept-"))
    assert kept.endswith("vm-100-disk-0")
    assert all(disk.snapshots for name, disk in datasets(lab, "pve2").items() if name != kept)


def test_the_shell_lists_the_snapshots_of_one_guest_or_of_all(start):
    root = start(alive({100: vm(), 200: CONTAINER}, nodes=["pve1", "pve2"])).roots["pve1"]
    host = ScriptHost("pve1", lambda script: Output(0, root.sh(script)))
    for vmid, owners in ((100, {100}), (None, {100, 200})):
        listed = parse_datasets("\n".join(output.text for output in run_listing(host, ["tank"], vmid)))
        assert {item.owner for item in listed.values() if item.snapshots} == owners


def test_the_shell_shows_reservations_and_huge_pages(start):
    lab = alive({100: vm(replicate=[])}, nodes=["pve1"])
    sh(lab, "pve1", "zfs set refreservation=1G tank/vm-100-disk-0")
    root = start(lab).roots["pve1"]
    host = ScriptHost("pve1", lambda script: Output(0, root.sh(script)))
    assert list_zvols(host, "pve1")["tank/vm-100-disk-0"].reserved == 2**30
    sizes = root.sh("ls /sys/kernel/mm/hugepages || true").split()
    assert (2 in read_free_pages(host, "pve1")) == ("hugepages-2048kB" in sizes)


def test_the_shell_shows_the_data_of_thin_volumes(start):
    thin = {"type": "lvmthin", "vgname": "pve", "thinpool": "data"}
    guest = {"node": "pve1", "disk": {"storage": "thin", "size": "4G", "used": "1G"}}
    lab = Lab.from_dict({"nodes": ["pve1"], "storages": {"thin": thin}, "guests": {100: guest}})
    root = start(lab).roots["pve1"]
    host = ScriptHost("pve1", lambda script: Output(0, root.sh(script)))
    assert list_thin_volumes(host, "pve1")["pve/vm-100-disk-0"].used // 2**20 == 1024


def test_the_shell_lists_the_scripts_of_a_node(start, monkeypatch):
    local = {"type": "dir", "path": "/var/lib/vz", "content": "iso,snippets"}
    volumes = [{"storage": "local", "node": "pve1", "volume": name} for name in ("snippets/hook.sh", "iso/data.iso")]
    lab = Lab.from_dict({"nodes": ["pve1"], "storages": {"local": local}, "volumes": volumes})
    root = start(lab).roots["pve1"]
    host = ScriptHost("pve1", lambda script: Output(0, root.sh(script)))
    host.prove = lambda _session, _node: "pve1"
    monkeypatch.setattr(scripts, "ask_shell", lambda _session, _node, ask: ask(host))
    assert scripts.list_scripts(None, "pve1", ["local"]) == ["local:snippets/hook.sh"]
