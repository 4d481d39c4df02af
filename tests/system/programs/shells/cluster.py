# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The hosts of a lab as throw-away Debians that reach each other by OpenSSH, in a network of their own.

Only the programs of Proxmox VE, ZFS, LVM, Ceph and corosync, and ``systemctl`` and ``uname`` are the lab's. Hosts are
awkward on purpose: root's shell is zsh, they speak German and show a banner, and on every second one Ansible logs in
as a user with sudo, whose shell prints a greeting.
"""

from __future__ import annotations

import ctypes
import json
import os
import shutil
import subprocess
import tempfile
from contextlib import ExitStack, contextmanager
from pathlib import Path

from pve_lab.handout import variables
from tests.helpers.harness import HUNG, Outcome, controller
from tests.helpers.prerequisites import require, require_namespaces
from tests.system.programs.debian_root import PACKAGES as ROOT_PACKAGES
from tests.system.programs.debian_root import debian_root
from tests.system.programs.shells.census import programs
from tests.system.programs.shells.served_lab import served

PACKAGES = ("ethtool", "iproute2", "iputils-ping", "locales", "python3-apt", "python3-fusepy", "zsh")
STAND_INS = """
    ceph corosync-cfgtool corosync-quorumtool ha-manager lvs pct proxmox-boot-tool pve-zsync pve8to9 pvecm pvesh pvesm
    pvesr pveversion qm systemctl systemd-run uname zfs zpool
""".split()
LAB_FOLDERS = ("/etc/pve", "/etc/cron.d", "/var/lib/pve-zsync")
LOG = "/tmp/commands"
_LOGGED = f'printf "%s\\0" "{{}}" >>{LOG}'
_NEW_NETWORK = 0x40000000
_SSHD = """
ListenAddress {address}
HostKey /etc/ssh/ssh_host_ed25519_key
AuthorizedKeysFile .ssh/authorized_keys /etc/ssh/controller.pub
AuthenticationMethods publickey
KexAlgorithms curve25519-sha256
Subsystem sftp internal-sftp
Banner /etc/issue.net
AcceptEnv LANG LC_*
SetEnv LANG=de_DE.UTF-8 LANGUAGE=de
"""


@contextmanager
def own_network():
    """Put this thread, and what it starts, into a network that leads nowhere."""
    # Nothing can be downloaded in there.
    require(*PACKAGES, *ROOT_PACKAGES)
    require_namespaces("ip link set lo up && test -c /dev/fuse")
    libc = ctypes.CDLL(None, use_errno=True)
    with open("/proc/thread-self/ns/net", "rb") as before:
        assert libc.unshare(_NEW_NETWORK) == 0, os.strerror(ctypes.get_errno())
        try:
            subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
            yield
        finally:
            libc.setns(before.fileno(), _NEW_NETWORK)


class ShellCluster:
    """:ivar roots: by host."""

    def __init__(self, lab, roots, folder, sockets):
        self.lab, self.roots, self.folder = lab, roots, folder
        self.hosts = hosts_of(lab)
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", folder / "key"], check=True)
        logins = {name: self._furnish(name, sudo=number % 2) for number, name in enumerate(roots)}
        self._introduce_nodes()
        groups = {
            "pve_nodes": {"hosts": {name: logins[name] for name in lab.cluster.nodes}},
            "pve_offsite": {"hosts": {name: logins[name] for name in lab.cluster.others}},
        }
        if remote := lab.info.get("remote"):
            connection = variables(remote) | {"pve_api_token_secret": remote["token_secret"]}
            groups["remote_nodes"] = {"hosts": {name: logins[name] for name in remote["nodes"]}}
            groups["all"] = {"hosts": {remote["name"]: connection}}
        (folder / "inventory.json").write_text(json.dumps(groups), encoding="utf-8")
        self._environment = controller(lab) | {"ANSIBLE_SSH_CONTROL_PATH_DIR": sockets, "XDG_STATE_HOME": str(folder)}

    def _furnish(self, name, sudo):
        """Return the variables of the host in the inventory."""
        root, address = self.roots[name], self.hosts[name].address
        login = root.allow_sudo() if sudo else {"ansible_user": "root"}
        root.sh("sed -i -E '/^(root|admin):/s|/bin/sh$|/usr/bin/zsh|' /etc/passwd")
        root.sh(
            f"rm /usr/local/bin/openssl; touch {LOG}; chmod 666 {LOG}; mkdir -p /run/lock/qemu-server /run/lock/lxc"
        )
        root.sh("ln -s /run/lock /var/lock")
        for program in programs():
            real = shutil.which(program, path="/usr/sbin:/usr/bin")
            command = f"lab {program}" if program in STAND_INS else real
            if command:
                root.write(
                    f"/usr/local/bin/{program}", f'#!/bin/sh\n{_LOGGED.format(program + " $*")}\nexec {command} "$@"\n'
                )
        root.write("/etc/zsh/zshenv", _LOGGED.format("$ZSH_EXECUTION_STRING") + "\n")
        root.write("/tmp/.zshenv", "echo Willkommen\n")
        root.write("/etc/issue.net", "Zutritt nur mit Erlaubnis\n")
        root.write("/etc/ssh/ssh_config", "SendEnv LANG LC_*\nKexAlgorithms curve25519-sha256\n")
        root.write("/etc/ssh/sshd_config", _SSHD.format(address=address))
        root.write("/etc/ssh/controller.pub", (self.folder / "key.pub").read_text())
        root.write("/opt/lab_files.py", Path(__file__).with_name("lab_files.py").read_text())
        root.sh("mount -t tmpfs tmpfs /usr/lib/locale && mknod /dev/fuse c 10 229 && mkdir /home/.ssh")
        shutil.copytree(german_locale(self.folder.parent), root.path / "usr/lib/locale/de_DE.UTF-8")
        for key in ("/etc/ssh/ssh_host_ed25519_key", "/home/.ssh/id_rsa"):
            root.sh(f"ssh-keygen -q -t ed25519 -N '' -f {key}")
        settings = f"FUSE_LIBRARY_PATH=libfuse.so.2 LAB_CONTROL={control_of(self.lab, name)} LAB_NODE={name}"
        for place in LAB_FOLDERS[name in self.lab.cluster.others :]:
            root.sh(f"mkdir -p {place} && {settings} /usr/bin/python3 /opt/lab_files.py {place}")
        self.plug_in(name)
        root.sh("/usr/sbin/sshd")
        with (self.folder / "known_hosts").open("a") as known:
            known.write(f"{address} {self._host_key(name)}")
        return login | {
            "ansible_host": address,
            "ansible_ssh_timeout": 300,
            "ansible_private_key_file": str(self.folder / "key"),
            "ansible_ssh_common_args": f"-F none -o IdentitiesOnly=yes -o UserKnownHostsFile={self.folder}/known_hosts",
            "ansible_python_interpreter": "/usr/bin/python3",
        }

    def _host_key(self, name):
        return (self.roots[name].path / "etc/ssh/ssh_host_ed25519_key.pub").read_text()

    def _introduce_nodes(self):
        nodes = self.lab.cluster.nodes
        keys = "".join((self.roots[name].path / "home/.ssh/id_rsa.pub").read_text() for name in nodes)
        for name in nodes:
            self.roots[name].write("/home/.ssh/authorized_keys", keys)
            line = f"{name} {self._host_key(name)}"
            self.lab.do(lambda name=name, line=line: self.lab.cluster.fs.write(f"nodes/{name}/ssh_known_hosts", line))
            if not nodes[name].up:
                self.plug_in(name, "del")

    def plug_in(self, name, verb="add"):
        subprocess.run(["ip", "address", verb, f"{self.hosts[name].address}/32", "dev", "lo"], check=True)

    def power(self, name, *, on, seconds=200):
        cluster = self.lab.cluster
        self.plug_in(name, "add" if on else "del")
        self.lab.do(lambda: (cluster.power_on if on else cluster.power_off)(self.hosts[name]))
        self.lab.control("POST", "/advance", {"seconds": seconds})

    def play(self, playbook, *arguments, fails=False, environment=(), **given):
        """Run a playbook of the collection, or a file, as a user does. Return what it has printed, in one line."""
        name = playbook if isinstance(playbook, Path) else f"pve.mobility.{playbook}"
        command = ["ansible-playbook", "-i", "inventory.json", name, *arguments, "-e", json.dumps(given)]
        settings = {name: value for name, value in (self._environment | dict(environment)).items() if value is not None}
        done = subprocess.run(
            command, cwd=self.folder, env=settings, capture_output=True, text=True, timeout=HUNG, check=False
        )
        print(done.stdout, done.stderr)
        assert bool(done.returncode) == fails, (done.stdout + done.stderr)[-1800:]
        assert "Internal error" not in done.stdout
        return Outcome(done.returncode, " ".join((done.stdout + done.stderr).split()))

    def commands(self):
        """Return all that shells were given, and programs were started with, on any host."""
        texts = ((root.path / LOG.lstrip("/")).read_text(errors="replace") for root in self.roots.values())
        return {command for text in texts for command in text.split("\0")}


def hosts_of(lab):
    cluster = lab.cluster
    return {**cluster.nodes, **cluster.others, **(cluster.remote.nodes if cluster.remote else {})}


def control_of(lab, host):
    remote = lab.info.get("remote")
    return remote["control"] if remote and host in remote["nodes"] else lab.info["control"]


def german_locale(folder):
    place = folder / "de_DE.UTF-8"
    if not place.exists():
        subprocess.run(["localedef", "-i", "de_DE", "-f", "UTF-8", place], check=True)
    return place


@contextmanager
def shell_cluster(cluster, folder):
    with ExitStack() as stack:
        stack.enter_context(own_network())
        # In this network, the API also answers at the addresses of the nodes.
        lab = stack.enter_context(served(cluster, folder, "0.0.0.0"))
        roots = {}
        for name in hosts_of(lab):
            (folder / name).mkdir()
            roots[name] = stack.enter_context(debian_root(folder / name, name, control_of(lab, name)))
        # The path of a socket has to be short.
        sockets = stack.enter_context(tempfile.TemporaryDirectory())
        yield ShellCluster(lab, roots, folder, sockets)
