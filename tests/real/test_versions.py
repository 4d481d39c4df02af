# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Given versions and goals with the real apt, and a repository that changes."""

from __future__ import annotations

import itertools
import subprocess

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Blocked
from ansible_collections.pve.mobility.plugins.module_utils.model.hypervisor import is_newer
from tests.real import require
from tests.real import test_packages as real
from tests.real.debian_root import debian_root
from tests.real.test_packages import packages

lab = real.lab


def release(manager, server, qemu, kernel):
    """The dependencies are of the kinds that Proxmox uses: at least a version, exactly one, and a kernel by name."""
    image = f"proxmox-kernel-{kernel}-pve-signed"
    return [
        ("proxmox-ve", f"{manager[:3]}.0", "Depends: pve-manager, proxmox-kernel-7.0, pve-qemu-kvm, openssl\n"),
        ("pve-manager", manager, f"Depends: qemu-server (>= {server}), pve-cluster (= {manager})\n"),
        ("pve-cluster", manager),
        ("qemu-server", server),
        ("pve-qemu-kvm", qemu),
        ("proxmox-kernel-7.0", kernel, f"Depends: {image}\n"),
        (image, kernel),
    ]


OLD = [*release("9.1.4", "9.1.2", "10.1.2-4", "7.0.1-1"), ("openssl", "3.5.1")]
TESTED = release("9.2.11", "9.2.6", "10.1.3-1", "7.0.2-1")
FIXED = release("9.2.12", "9.2.7", "11.0.0-2", "7.0.2-2")[1:]
NEXT = [*release("9.3.1", "9.2.30", "11.1.3-4", "7.0.14-30"), ("openssl", "3.5.2")]
STATE = "find /etc -type f | sort | xargs cat | cksum; apt-mark showmanual showhold; ls /run | grep -c pref || true"


@pytest.fixture
def root(tmp_path, lab):
    with debian_root(tmp_path, "pve2", lab.info["control"]) as made:
        made.mirror.publish("trixie", *OLD)
        made.write("/etc/apt/sources.list", made.source("trixie"))
        made.sh("apt-get update && apt-get -y install proxmox-ve")
        yield made


def installed(root):
    return dict(line.split() for line in root.sh("dpkg-query -W").splitlines())


def canary(lab, root):
    """Return what a node gets while these packages are the newest. Check mode downloads nothing."""
    root.mirror.publish("trixie", *TESTED)
    root.sh("apt-get update")
    return packages(lab, root, "checked", check=True)["versions"]


def test_a_later_node_gets_the_versions_of_the_first_and_the_newest_of_debian(lab, root):
    versions, before = canary(lab, root), root.sh(STATE)
    root.mirror.publish("trixie", *TESTED, *NEXT)
    assert packages(lab, root, "checked", versions=versions)["versions"] == versions
    assert packages(lab, root, "installed", versions=versions)["versions"] == versions
    kept = {"proxmox-kernel-7.0.1-1-pve-signed": "7.0.1-1", "openssl": "3.5.2"}
    assert installed(root) == {name: version for name, version, *_fields in TESTED} | kept
    assert root.sh(STATE) == before, "no pin, no hold, and no package that now counts as installed by hand"
    assert not packages(lab, root, "checked", versions=versions)["upgrade"]
    assert packages(lab, root, "checked")["target_version"] == "9.3.1"

    root.sh("apt-get -y install pve-qemu-kvm")
    result = packages(lab, root, "installed", versions=versions)
    assert installed(root)["pve-qemu-kvm"] == "11.1.3-4"
    assert result["notes"] == ["It keeps pve-qemu-kvm 11.1.3-4, newer than wanted: nothing is downgraded."]


def test_a_version_that_cannot_be_installed_is_refused(lab, root):
    versions, before = canary(lab, root), installed(root)
    root.mirror.publish("trixie", *NEXT)
    for state in ("checked", "installed"):
        with pytest.raises(
            Blocked, match=r"no longer have pve-manager 9\.2\.11, kernel 7\.0\.2-1-pve.*versions=newest"
        ):
            packages(lab, root, state, versions=versions)
    root.mirror.publish("trixie", *TESTED, *NEXT)
    root.write("/etc/apt/preferences", "Package: pve-qemu-kvm\nPin: version 10.1.2-4\nPin-Priority: 1001\n")
    with pytest.raises(Blocked, match=r"apt does not install pve-qemu-kvm 10\.1\.3-1 on pve2\. Correct its pins"):
        packages(lab, root, "checked", versions=versions)
    assert installed(root) == before


def test_a_goal_is_a_target(lab, root):
    root.mirror.publish("trixie", *TESTED, *FIXED, *NEXT)
    with pytest.raises(Blocked, match=r"do not have Proxmox VE 9\.2\.1; their newest is 9\.3\.1"):
        packages(lab, root, "checked", goal="9.2.1")
    for goal, manager, server in (
        ("9.2.11", "9.2.11", "9.2.6"),
        ("9.2", "9.2.12", "9.2.7"),
        ("9.1", "9.2.12", "9.2.7"),
    ):
        packages(lab, root, "installed", goal=goal)
        expected = {"pve-manager": manager, "qemu-server": server, "proxmox-ve": "9.2.0", "pve-qemu-kvm": "10.1.3-1"}
        assert installed(root).items() >= (expected | {"openssl": "3.5.2"}).items()
    packages(lab, root, "installed", goal="9.3")
    assert installed(root).items() >= {(name, version) for name, version, *_fields in NEXT}


def test_versions_are_compared_as_dpkg_does():
    require("dpkg")
    versions = (
        "1 1.0 1.0-0 1.0~rc1 1.0+b1 1.0a 1.00 1.0-1 1.0-1+pve1 1.0-pve1~bpo12+1 1.0-pve1 1.0.1 1.10 1:0.9".split()
    )
    for one, other in itertools.permutations(versions, 2):
        newer = subprocess.run(["dpkg", "--compare-versions", one, "gt", other], check=False).returncode == 0
        assert is_newer(one, other) == newer, (one, other)
