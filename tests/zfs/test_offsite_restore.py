# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The dataset steps of offsite copies and their restore on genuine ZFS, with checksums of the data."""

from __future__ import annotations

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Conflict
from ansible_collections.pve.mobility.plugins.module_utils.execution.offsite.hosts import GuestCopies, ZfsHost
from ansible_collections.pve.mobility.plugins.module_utils.execution.offsite.restore import Restore
from ansible_collections.pve.mobility.plugins.module_utils.planning.offsite.jobs import OffsiteJob, plan_layout
from ansible_collections.pve.mobility.plugins.module_utils.planning.offsite.layout import disks_of, volume_lines
from ansible_collections.pve.mobility.plugins.module_utils.planning.offsite.restore import plan_restore
from tools.zfs import corner

DISK, FIRST, SECOND = "subvol-104-disk-0", "rep_offsite_2026-11-01_02:00:00", "rep_offsite_2026-11-02_02:00:00"
CONFIG = f"mp0: fast:{DISK},mp=/srv,backup=1,size=8M\nrootfs: slow:{DISK},size=8M\n"
JOB = OffsiteJob(name="offsite", destination="b:p/offsite", schedule="", keep=1, keep_offsite=2, limit=0)


def test_two_disks_of_one_name_are_copied_and_restored(tmp_path):
    file = tmp_path / "104.conf"

    def command(words, data=None):
        """Everything is real but what needs Proxmox VE, and two properties that zfs-fuse lacks."""
        if words[0] in ("pvesh", "cat"):
            return 0, CONFIG if words[0] == "cat" else "[]", ""
        if words[0] == "dd":
            done = zfs.run("sh", "-c", 'printf %s "$0" | dd "$@"', data, f"of={file}", *words[2:])
            return done.returncode, done.stdout, done.stderr
        return 0, zfs.do(*(word for word in words if not word.startswith(("acltype=", "xattr=")))), ""

    def layout():
        disks, pools = disks_of("lxc", volume_lines("lxc", CONFIG)), {"fast": "p/fast", "slow": "p/slow"}
        return plan_layout(JOB, disks, pools, here=host.datasets(), there=host.datasets("p/offsite"), running=False)

    def send(storage, snapshot, target, base=""):
        zfs.do("dd", "if=/dev/urandom", f"of=/run/pools/p/{storage}/{DISK}/data", "bs=1M", "count=1", "conv=fsync")
        zfs.do("zfs", "snapshot", f"p/{storage}/{DISK}@{snapshot}")
        zfs.do("sh", "-c", f"zfs send {base} p/{storage}/{DISK}@{snapshot} | zfs receive -u -F p/offsite/{target}")

    def checksums(*datasets):
        zfs.do("zfs", "mount", "-a")
        return zfs.do("sha256sum", *(f"/run/pools/p/{name}/data" for name in datasets)).split()[::2]

    host = ZfsHost(command)
    with corner() as zfs:
        zfs.do("truncate", "-s", "128M", "/run/pools/file")
        zfs.do("zpool", "create", "-m", "/run/pools/p", "p", "/run/pools/file")
        for name in (f"fast/{DISK}", f"slow/{DISK}", f"offsite/fast/{DISK}", "new", "again"):
            zfs.do("zfs", "create", "-p", f"p/{name}")
        zfs.do("touch", f"/run/pools/p/offsite/fast/{DISK}/foreign")
        assert layout().obstacle.harmful
        zfs.do("zfs", "unmount", f"p/offsite/fast/{DISK}")
        send("fast", SECOND, f"fast/{DISK}")
        zfs.do("zfs", "mount", "-a")
        assert zfs.do("ls", f"/run/pools/p/offsite/fast/{DISK}") == "data\n", "-F has replaced the foreign disk"

        send("slow", FIRST, DISK)
        assert (layout().renames, layout().obstacle) == (((DISK, f"slow/{DISK}"),), None)
        zfs.do("zfs", "rename", "-p", f"p/offsite/{DISK}", f"p/offsite/slow/{DISK}")
        send("slow", SECOND, f"slow/{DISK}", f"-i @{FIRST}")

        copies, there = (
            GuestCopies(server=host, dataset="p/offsite", job="offsite", vmid=104),
            host.datasets("p/offsite"),
        )
        copy = next(copies.newest_first(there))
        first, second = (Restore(host=host, node="pve1", storage=name, copies=copies) for name in ("new", "again"))
        first.create("p/new", copy, plan_restore(copy, 104, "new"), there)
        assert checksums(f"new/{DISK}", "new/subvol-104-disk-1") == checksums(f"fast/{DISK}", f"slow/{DISK}")
        with pytest.raises(Conflict, match="Another guest got the ID"):
            second.create("p/again", copy, plan_restore(copy, 104, "again"), there)
        assert (second.remove_created(), host.datasets("p/again")) == ([], {})
        assert file.read_text() == f"mp0: new:{DISK},mp=/srv,backup=1,size=8M\nrootfs: new:subvol-104-disk-1,size=8M\n"
