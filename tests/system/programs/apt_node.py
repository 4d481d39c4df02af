# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A node of the lab whose packages the real apt manages."""

from __future__ import annotations

from contextlib import contextmanager

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.clock import Clock
from ansible_collections.pve.mobility.plugins.module_utils.api.connection import from_options
from ansible_collections.pve.mobility.plugins.module_utils.api.session import Session
from ansible_collections.pve.mobility.plugins.module_utils.execution.packages.run import PackageRequest, run
from tests.helpers.harness import running_lab
from tests.system.programs.debian_root import debian_root

KERNEL = "proxmox-kernel-7.0.2-1-pve-signed"
NODE = {
    "release": "9.1",
    "packages": {"pve-cluster": "9.1.4"},
    "updates": {"pve-manager": "9.2.11", "pve-cluster": "9.2.11", KERNEL: "7.0.2-1"},
}


def release(version, fields="", conffiles=None):
    """Return the packages of a version of Proxmox VE."""
    needs = f"Depends: pve-cluster (= {version}){f', {KERNEL}' if version == '9.2.11' else ''}\n"
    return [
        ("proxmox-ve", "1", "Depends: pve-manager\n"),
        ("pve-manager", version, needs + fields, {"/etc/vzdump.conf": f"# {version}\n", **(conffiles or {})}),
        ("pve-cluster", version),
        (KERNEL, "7.0.2-1"),
    ]


@contextmanager
def installed_root(folder, lab, suite="trixie", version="9.1.4", update="9.2.11"):
    """Provide pve2 with one version installed, and another on its mirror."""
    with debian_root(folder, "pve2", lab.info["control"]) as made:
        made.mirror.publish(suite, *release(version))
        made.write("/etc/apt/sources.list", made.source(suite))
        made.sh("apt-get update && apt-get -y install proxmox-ve")
        made.mirror.publish(suite, *release(update))
        yield made


@pytest.fixture(scope="module")
def lab():
    with running_lab({"nodes": ["pve1", "pve2"], "node_defaults": NODE}, speed=1.0) as running:
        yield running


@pytest.fixture
def root(tmp_path, lab):
    with installed_root(tmp_path, lab) as made:
        yield made


class Impatient(Clock):
    """Polls often, while limits keep their real length."""

    def sleep(self, seconds):
        super().sleep(min(seconds, 0.3))


def packages(lab, root, state, check=False, **options):
    info = lab.info
    connection = {"api_host": info["hosts"], "api_token_id": info["token_id"], "api_token_secret": info["token_secret"]}
    session = Session(from_options({**connection, "ca_path": info["ca"]}), Impatient(1.0))
    return run(session, root.host, PackageRequest("pve2", state, "one", **options), check)


def hold_lock(root, path, until):
    """Hold a lock of apt in the background until a condition of the shell is true."""
    root.write(
        "/opt/lock.py",
        f"import fcntl, os\nfcntl.lockf(os.open({path!r}, os.O_WRONLY), fcntl.LOCK_EX)\n"
        f"os.system({f'touch /run/held; until {until}; do sleep 0.2; done'!r})\n",
    )
    root.sh("setsid -f python3 /opt/lock.py >/dev/null 2>&1; until rm /run/held; do sleep 0.1; done")


def hold_dpkg_lock(root):
    """Hold the lock of dpkg until an installation has waited for it. Now and then, apt waits without saying so."""
    hold_lock(root, "/var/lib/dpkg/lock-frontend", "pgrep -f '^[^ ]*apt-get .*--fix-broken dist-upgrade' && sleep 3")
