# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The key of a node on an offsite server with real OpenSSH. The commands are those of pve-zsync 2.3.1."""

from __future__ import annotations

import json
import struct

import pytest

from tests.helpers.harness import play, running_lab
from tests.system.programs.debian_root import debian_root

SNAPSHOT = "rep_offsite_2026-11-23_02:00:00"
DISK, SAVED = "vault/offsite/vm-104-disk-0", f"/var/lib/pve-zsync/offsite/104.conf.qemu.{SNAPSHOT}"
RESTRICTED = "The key of this node is restricted to copies in vault/offsite, vault/weekly."


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    """The role has authorized the key ``new`` for two datasets. The key ``old`` was there before, without options."""
    folder = tmp_path_factory.mktemp("offsite")
    with running_lab({"nodes": ["pve1"]}) as lab, debian_root(folder, "pve1", lab.info["control"]) as root:
        login = root.serve_ssh(folder)
        root.write("/usr/local/bin/zfs", '#!/bin/sh\necho "ran $*"\n[ $1 != recv ] || wc -c\n')
        root.sh("for key in new old; do ssh-keygen -q -t ed25519 -N '' -C root@$key -f /run/$key; done")
        root.sh("mkdir /home/.ssh; cat /run/old.pub >>/home/key.pub; ln -s /home/key.pub /home/.ssh/authorized_keys")
        root.write("/etc/ssh/ssh_known_hosts", (folder / "known_hosts").read_text(encoding="utf-8"))
        root.write("/etc/ssh/ssh_config", f"HostName 127.0.0.1\nPort {login['ansible_port']}\nBatchMode yes\n")
        role = {"name": "pve.mobility.offsite_copies", "tasks_from": "authorize.yml"}
        variables = {
            "offsite_copies_host": "backup1",
            "offsite_copies_keys": root.sh("cat /run/new.pub /run/old.pub").splitlines(),
        }
        tasks = [
            {"ansible.builtin.include_role": role, "vars": {"offsite_copies_dataset": f"vault/{name}"}}
            for name in ("offsite", "weekly")
        ]
        (folder / "hosts.json").write_text(json.dumps({"all": {"hosts": {"backup1": login}}}))
        (folder / "play.yml").write_text(
            json.dumps([{"hosts": "backup1", "gather_facts": False, "vars": variables, "tasks": tasks}])
        )
        outcome = play(
            folder / "play.yml", lab, inventory=folder / "hosts.json", environment={"ANSIBLE_PIPELINING": "1"}
        )
        assert outcome.code == 0, outcome.text
        yield root


def ssh(server, command, key="new"):
    return server.run(f"ssh -i /run/{key} root@backup1 -- {command}")


def test_pve_zsync_can_do_its_work(server):
    assert "All keys were skipped" in server.sh("HOME=/home ssh-copy-id -i /run/new.pub root@backup1")
    for command in (
        "list -H -- vault/weekly",
        f"list -r -t snapshot -Ho name -S creation {DISK}",
        "create vault/offsite/tank",
        f"destroy {DISK}@{SNAPSHOT}",
    ):
        assert ssh(server, f"zfs {command}").text == f"ran {command}\n"
    server.sh("seq 50000 >/run/104.conf")
    assert ssh(server, "mkdir -p -- /var/lib/pve-zsync/offsite").rc == 0
    server.sh(f"scp -i /run/new -- /run/104.conf 'root@[backup1]:{SAVED}'")
    assert ssh(server, f"cat {SAVED}").text == server.sh("cat /run/104.conf")
    assert ssh(server, f"rm -f -- {SAVED}").rc == 0
    assert server.sh("ls /var/lib/pve-zsync/offsite") == ""


@pytest.mark.parametrize(
    ("kind", "answer"), [(1, f"ran recv -o volmode=none -F -- {DISK}\n3000024\n"), (2, "without properties.\n")]
)
def test_only_a_stream_without_properties_is_received(server, kind, answer):
    (server.path / "run/stream").write_bytes(struct.pack("<8xQQ", 0x2F5BACBAC, 16 + kind) + bytes(3_000_000))
    assert ssh(server, f"zfs recv -F -- {DISK} </run/stream").text.endswith(answer)


@pytest.mark.parametrize(
    "command",
    [
        "",
        "id",
        "'zfs list -H -- vault/offsite; id'",
        "zfs list -H rpool vault/offsite",
        f"zfs send vault/offsite2/vm-104-disk-0@{SNAPSHOT}",
        f"zfs destroy {DISK}",
        f"zfs destroy {DISK}@mine",
        "zfs recv -F -- vault/offsite/subvol-200-disk-0/subvol-200-disk-1",
        "cat /var/lib/pve-zsync/offsite/../../../../etc/passwd",
    ],
)
def test_anything_else_is_refused(server, command):
    refused = ssh(server, command)
    assert refused.rc == 1 and RESTRICTED in refused.text


def test_no_other_file_is_copied_and_no_port_is_forwarded(server):
    assert server.run("scp -i /run/new /etc/group root@backup1:/run/copied").rc
    assert server.run("scp -i /run/new root@backup1:/etc/group /run/copied").rc
    assert not (server.path / "run/copied").exists()
    port = server.sh("sed -n 's/^Port //p' /etc/ssh/ssh_config").strip()
    assert "administratively prohibited" in server.run(f"ssh -i /run/new -W 127.0.0.1:{port} root@backup1").text


def test_a_key_that_was_there_keeps_its_rights_and_each_key_has_one_line(server):
    assert ssh(server, "id -u", key="old").text == "0\n"
    assert server.sh("grep -c -e root@new -e root@old /home/key.pub") == "2\n"
