# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Checks and installations with the real apt and dpkg, in a throw-away root."""

from __future__ import annotations

from pathlib import Path

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Blocked, TaskFailed
from ansible_collections.pve.mobility.plugins.module_utils.model.software.apt_sources import ENTERPRISE
from tests.integration.packages import updates
from tests.system.programs.apt_node import (
    KERNEL,
    NODE,
    hold_dpkg_lock,
    hold_lock,
    installed_root,
    lab,
    packages,
    release,
    root,
)

__all__ = ["lab", "root"]


def test_the_lab_gives_the_same_results(lab, root):
    other = updates.start(NODE)
    root.mirror.publish("trixie", *release("9.2.11"), ("pve-qemu-kvm", "10.1.2-4"))
    root.sh("apt-get update && apt-get -y install pve-qemu-kvm")
    real, own = packages(lab, root, "checked"), updates.packages(other, "checked")
    # The nodes of the lab have more packages.
    assert real.pop("versions").items() - own.pop("versions").items() == {("proxmox-ve", "1")}
    # The folder of the real programs has never booted.
    assert real == own | {"boot_s": 0}
    real, own = packages(lab, root, "installed"), updates.packages(other, "installed")
    # The dummy kernel does not reach the boot loader.
    differing = {key for key in real if real[key] != own[key]}
    assert differing == {"boot_s", "next_kernel", "reboot", "restart_for", "versions"}
    assert not packages(lab, root, "installed")["changed"]


@pytest.mark.parametrize(("status", "message"), [(0, "Check its network"), (401, "Enter a subscription key")])
@pytest.mark.parametrize("state", ["checked", "installed"])
def test_a_mirror_that_fails_is_not_taken_for_nothing_to_install(lab, root, state, status, message):
    root.mirror.status = status
    with pytest.raises(Blocked, match=f"pve2 cannot read its package sources: E: Failed to fetch .*{message}"):
        packages(lab, root, state)


def test_what_was_downloaded_is_installed_without_the_mirror(lab, root):
    packages(lab, root, "checked")
    root.mirror.status = 0
    root.write("/hooks/pve-cluster.postinst", "rm /hooks/*; exit 1")
    with pytest.raises(TaskFailed):
        packages(lab, root, "installed")
    result = packages(lab, root, "installed")
    assert result["version"] == "9.2.11"
    assert "downloaded earlier" in result["notes"][0]


@pytest.mark.parametrize(("meanwhile", "version"), [("true", "9.2.11"), ("apt-get update", "9.2.12")])
def test_what_was_checked_is_installed_or_the_difference_is_reported(lab, root, meanwhile, version):
    packages(lab, root, "checked")
    root.mirror.publish("trixie", *release("9.2.12"))
    root.sh(meanwhile)
    assert ("changed since the check" in str(packages(lab, root, "started")["notes"])) == (version == "9.2.12")
    assert packages(lab, root, "installed")["version"] == version


def test_ucf_keeps_only_changed_files_and_warnings_about_booting_are_passed_on(lab, root):
    script = "for name in mine plain; do echo {} >/opt/$name; ucf /opt/$name /etc/$name; done\n"
    root.mirror.publish("trixie", ("ucf", "1"), *release("9.2.11"))
    root.sh("apt-get update && apt-get -y install ucf && touch /etc/earlier.ucf-dist")
    root.write("/var/lib/dpkg/info/ucf.templates", Path("/var/lib/dpkg/info/ucf.templates").read_text(encoding="utf-8"))
    root.sh(f"export DEBIAN_FRONTEND=noninteractive; set -e; {script.format('old')} echo changed >/etc/mine")
    warning = "mount of /dev/disk/by-uuid/1A2B-3C4D failed - skipping"
    root.write("/hooks/pve-manager.postinst", f"{script.format('new')} echo {warning}; echo {warning}")
    result = packages(lab, root, "installed")
    assert root.sh("cat /etc/mine /etc/plain") == "changed\nnew\n", root.sh(f"cat {result['log']}")
    assert result["kept_files"] == ["/etc/mine"]
    assert result["notes"] == [f"proxmox-boot-tool warns: {warning}. See {result['log']}."]


def test_a_node_does_not_lose_its_osds(lab, root):
    root.mirror.publish("trixie", ("ceph-osd", "19.2.3"), *release("9.2.11", "Breaks: ceph-osd\n"))
    root.sh("apt-get update && apt-get -y install ceph-osd")
    with pytest.raises(Blocked, match="would remove ceph-osd from pve2"):
        packages(lab, root, "checked")


def test_what_would_fail_is_known_beforehand(lab, root):
    (root.mirror.folder / "pve-cluster_9.2.11.deb").unlink()
    with pytest.raises(Blocked, match=r"cannot download its packages: .* 404"):
        packages(lab, root, "checked")
    root.sh("mount -t tmpfs -o size=10m tmpfs /boot")
    with pytest.raises(Blocked, match="10 MiB free on /boot, "):
        packages(lab, root, "checked")
    root.mirror.publish("trixie", *release("9.2.12", "Installed-Size: 2000000\n"))
    with pytest.raises(Blocked, match=r"free on /, and the upgrade needs 2\.2 GiB"):
        packages(lab, root, "checked")
    root.mirror.publish("trixie", ("pve-manager", "9.2.14", "Depends: missing\n"))
    with pytest.raises(Blocked, match="update of pve-manager on pve2 needs packages that it cannot get"):
        packages(lab, root, "checked")
    root.mirror.publish("trixie", ("pve-cluster", "9.2.14", "Depends: missing\n"))
    result = packages(lab, root, "checked")
    assert "kept back: pve-cluster" in result["notes"][0]
    assert result["held_back"] == [{"name": "pve-cluster", "newest": "9.2.14", "why": "dependencies"}]
    root.mirror.publish("trixie", *release("9.2.13", "Conflicts: proxmox-ve\nEssential: yes\n"))
    for state in ("checked", "installed"):
        with pytest.raises(Blocked, match="would remove proxmox-ve"):
            packages(lab, root, state)
    root.sh("apt-mark hold pve-manager pve-cluster")
    assert "Held packages are not upgraded: pve-cluster, pve-manager" in packages(lab, root, "checked")["notes"][0]


@pytest.mark.parametrize(
    ("hook", "script", "message"),
    [
        ("pve-manager.preinst", "kill -9 $PPID", "dpkg exited unexpectedly"),
        ("pve-cluster.preinst", "kill -9 $PPID", "dpkg exited unexpectedly"),
        (f"{KERNEL}.preinst", "kill -9 0", "it was killed"),
        ("pve-cluster.postinst", "exit 1", "error processing package pve-cluster .* post-installation script"),
        ("pve-cluster.preinst", "cat /dev/zero >/hooks/filler || true", "/ is full"),
        ("pve-cluster.preinst", "cat /dev/zero >/hooks/filler; truncate -s -4M /hooks/filler; exit 1", "/ is full"),
    ],
)
def test_a_broken_installation_is_reported_and_then_repaired(lab, root, hook, script, message):
    root.write(f"/hooks/{hook}", script)
    root.write("/etc/vzdump.conf", "mine\n")
    with pytest.raises(TaskFailed, match=message):
        packages(lab, root, "installed")
    root.sh("rm /hooks/*")
    result = packages(lab, root, "installed")
    assert {row["name"]: row["new"] for row in result["packages"]} == NODE["updates"]
    assert result["kept_files"] == ["/etc/vzdump.conf"]
    assert root.sh("dpkg --audit; cat /etc/vzdump.conf") == "mine\n"


def test_locks_are_waited_for(lab, root):
    root.write("/usr/local/bin/apt-get", '#!/bin/sh\n/usr/bin/apt-get "$@" || { touch /run/refused; exit 100; }\n')
    hold_lock(root, "/var/lib/apt/lists/lock", "[ -e /run/refused ]")
    hold_dpkg_lock(root)
    assert packages(lab, root, "installed")["version"] == "9.2.11"
    assert (root.path / "run/refused").exists()


def test_from_8_to_9(tmp_path, lab):
    with installed_root(tmp_path, lab, "bookworm", "8.4.14", "8.4.16") as root:
        root.mirror.publish("bookworm-backports", ("other", "1"))
        root.write("/etc/apt/sources.list.d/backports.list", root.source("bookworm-backports"))
        for state in ("checked", "switched"):
            with pytest.raises(Blocked, match=r"cannot be used with Debian 13.* 404"):
                packages(lab, root, state, major=True)
        enabled = f"Types: deb\nURIs: {root.mirror.url}/enterprise\nSuites: trixie\nComponents: main\n"
        root.mirror.publish("trixie", *release("9.2.11", conffiles={ENTERPRISE: enabled}))
        assert packages(lab, root, "checked", major=True)["target_version"] == "9.2.11"
        assert root.sh("cat /etc/apt/sources.list") == root.source("bookworm")
        result = packages(lab, root, "installed", major=True)
        assert (result["version"], result["reboot"], result["kept_files"]) == ("9.2.11", True, [ENTERPRISE])
        assert "pve-manager (9.2.11) over (8.4.16)" in root.sh(f"cat {result['log']}")
        assert not packages(lab, root, "checked")["upgrade"], "all sources answer"
