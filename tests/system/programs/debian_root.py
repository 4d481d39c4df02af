# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A throw-away Debian with OpenSSH, apt and dpkg, and a mirror of dummy packages.

It is a tmpfs with its own mounts, processes, /etc and /var, and sees this machine's programs read-only. The programs of
Proxmox VE in it are those of a lab.
"""

from __future__ import annotations

import hashlib
import os
import shutil
import subprocess
import time
from contextlib import contextmanager
from email.utils import formatdate
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread

import pve_lab.shell
from ansible_collections.pve.mobility.plugins.module_utils.execution.node.host import Output, ScriptHost
from tests.helpers.prerequisites import require, require_namespaces
from tests.system.programs.waiting import TIED, free_port

_BOOT = """
set -e
mount -t tmpfs -o size=400m,mode=755 tmpfs "$1"
cd "$1"
mkdir -p boot dev/pts home hooks mnt proc run usr/local/bin etc/apt/apt.conf.d etc/apt/preferences.d \\
    etc/apt/sources.list.d var/cache/apt/archives/partial var/lib/apt/lists/partial var/lib/dpkg var/log/apt
mkdir -m 1777 tmp
for name in bin sbin lib lib64 libexec share; do
    [ -d /usr/$name ] || continue
    mkdir usr/$name
    mount --bind -o ro /usr/$name usr/$name
    ln -s usr/$name $name
done
for name in null zero urandom tty; do touch dev/$name; mount --bind /dev/$name dev/$name; done
mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
ln -s pts/ptmx dev/ptmx
mount -t proc -o ro proc proc
mount -t tmpfs -o mode=755 tmpfs run
mkdir run/sshd var/cache/debconf var/lib/ucf
cp -a /etc/alternatives /etc/debconf.conf etc
touch var/lib/dpkg/status throw-away
# This is still the /proc of the machine, so it has the number by which the test knows this process.
read -r pid rest </proc/self/stat
exec chroot . sh -c "echo $pid; sleep infinity & wait"
"""
_OF_THE_LAB = """
    ceph corosync-cfgtool corosync-quorumtool ha-manager ifquery ip multipathd proxmox-boot-tool pve8to9 pvesh
    systemctl uname zpool
""".split()
PACKAGES = ("debconf", "openssh-client", "openssh-server", "openssl", "procps", "python3", "sudo", "ucf")
COMPONENT = "pve-no-subscription"
_PATH = {"PATH": "/usr/local/bin:/usr/sbin:/usr/bin"}


class Mirror(ThreadingHTTPServer):
    """:ivar status: of all answers; 0 closes the connection instead."""

    status = 200

    def __init__(self, folder):
        super().__init__(("127.0.0.1", 0), partial(_Files, directory=str(folder)))
        self.folder, self.url = folder, f"http://127.0.0.1:{self.server_port}"
        self._date = str(int(time.time()))

    def publish(self, suite, *packages):
        """Replace a suite. Each package is name, version, more control fields, and configuration files by path."""
        index = "".join(self._build(*package) for package in packages).encode()
        place = self.folder / "dists" / suite
        _write(place / COMPONENT / "binary-all/Packages", index.decode())
        _write(
            place / "Release",
            f"Suite: {suite}\nDate: {formatdate(usegmt=True)}\nComponents: {COMPONENT}\n"
            f"SHA256:\n {hashlib.sha256(index).hexdigest()} {len(index)} {COMPONENT}/binary-all/Packages\n",
        )

    def _build(self, name, version, fields="", conffiles=None):
        tree, deb = self.folder / "tree", self.folder / f"{name}_{version}.deb"
        control = f"Package: {name}\nVersion: {version}\nArchitecture: all\nMaintainer: tests\n{fields}Description: x\n"
        files = {"DEBIAN/control": control, f"opt/{name}": version * 50000, **(conffiles or {})}
        files["DEBIAN/conffiles"] = "".join(f"{path}\n" for path in conffiles or ())
        for script in ("preinst", "postinst"):
            files[f"DEBIAN/{script}"] = f"#!/bin/sh\n[ ! -e /hooks/{name}.{script} ] || . /hooks/{name}.{script}\n"
        for path, text in files.items():
            _write(tree / path.lstrip("/"), text)
        # A package that is published again has to get the same bytes, or apt finds that it does not match its index.
        environment = os.environ | {"SOURCE_DATE_EPOCH": self._date}
        subprocess.run(["dpkg-deb", "-Zgzip", "--build", tree, deb], check=True, capture_output=True, env=environment)
        shutil.rmtree(tree)
        data = deb.read_bytes()
        return f"{control}Filename: {deb.name}\nSize: {len(data)}\nSHA256: {hashlib.sha256(data).hexdigest()}\n\n"


class _Files(SimpleHTTPRequestHandler):
    server: Mirror

    def do_GET(self):
        # A suite can change twice within a second.
        del self.headers["If-Modified-Since"]
        if self.server.status == 200:
            super().do_GET()
        elif self.server.status:
            self.send_error(self.server.status)

    def log_message(self, *_arguments):
        pass


def _write(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text, encoding="utf-8")
    path.chmod(0o755 if text.startswith("#!") else 0o644)


class DebianRoot:
    """:ivar path: its files, as seen from outside. :ivar host: runs commands in it, without SSH."""

    def __init__(self, pid, node, mirror):
        self.pid, self.mirror = pid, mirror
        self.path = Path("/proc", pid, "root")
        assert (self.path / "throw-away").exists()
        self.host = ScriptHost(node, self.run)

    def run(self, script):
        enter = ["nsenter", "--target", self.pid, "--mount", "--pid", "--root", "--wd"]
        command = [*enter, "sh", "-c", f"[ -e /throw-away ] || exit 99\n{script}"]
        done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False, env=_PATH)
        return Output(done.returncode, done.stdout + done.stderr)

    def sh(self, script):
        output = self.run(script)
        assert output.rc == 0, output.text
        return output.text

    def write(self, path, text):
        _write(self.path / path.lstrip("/"), text)

    def unpack(self, package):
        """Put the files of one of Debian's packages into ``/opt/PACKAGE``, without installing it anywhere."""
        download, outside = ["apt-get", "-qq", "-o", "APT::Sandbox::User=root", "download", package], self.mirror.folder
        if subprocess.run(download, cwd=outside, check=False, capture_output=True).returncode:
            subprocess.run(["apt-get", "-qq", "update"], check=True, capture_output=True)
            subprocess.run(download, cwd=outside, check=True, capture_output=True)
        (self.path / f"tmp/{package}.deb").write_bytes(next(outside.glob(f"{package}_*.deb")).read_bytes())
        self.sh(f"dpkg -x /tmp/{package}.deb /opt/{package}")

    def own_folder(self, path, but):
        """Make a folder of this machine writable here: it gets links to all of its entries but one."""
        self.sh(
            f"mkdir /machine /own && mount --bind -o ro {path} /machine && ln -s /machine/* /own"
            f" && rm -f /own/{but} && mount --bind /own {path}"
        )

    def source(self, suite):
        return f"deb [trusted=yes arch=all] {self.mirror.url} {suite} {COMPONENT}\n"

    def furnish(self, control):
        self.write("/etc/passwd", "root::0:0::/home:/bin/sh\nsshd:*:100:65534::/run/sshd:/bin/false\n")
        self.write("/etc/group", "root:x:0:\n")
        self.write("/etc/apt/apt.conf", 'APT::Sandbox::User "root";\nAcquire::Retries "0";\n')
        self.write("/opt/lab.py", Path(pve_lab.shell.__file__).read_text(encoding="utf-8"))
        lab = f'LAB_CONTROL={control} LAB_NODE={self.host.name} exec /usr/bin/python3 -IS /opt/lab.py "$@"'
        self.write("/usr/local/bin/lab", f"#!/bin/sh\n{lab}\n")
        for name in _OF_THE_LAB:
            self.write(f"/usr/local/bin/{name}", f'#!/bin/sh\nexec lab {name} "$@"\n')
        # A node that is half upgraded may not have /etc/pve.
        self.write("/usr/local/bin/openssl", '#!/bin/sh\n[ -z "$(dpkg --audit)" ] && exec lab openssl "$@"\n')

    def allow_sudo(self):
        """Add a user who becomes root with a password, and return the variables of the inventory for that."""
        self.sh('echo "admin:$(/usr/bin/openssl passwd -6 sesame):61000:61000::/tmp:/bin/sh" >>/etc/passwd')
        self.write("/etc/nsswitch.conf", "hosts: files\n")
        self.write("/etc/pam.d/sudo", "auth required pam_unix.so\n")
        self.write("/etc/pam.d/other", "account required pam_permit.so\nsession required pam_permit.so\n")
        defaults = f"!fqdn, use_pty, logfile=/run/sudo.log, loglinelen=0, secure_path={_PATH['PATH']}"
        self.write("/etc/sudoers", f"Defaults {defaults}\nadmin ALL=(ALL) ALL\n")
        return {"ansible_user": "admin", "ansible_become": True, "ansible_become_password": "sesame"}

    def serve_ssh(self, folder):
        """Start sshd, and return the variables of the inventory that lead to it."""
        port = free_port()
        self.sh("for key in /etc/host_key /home/key; do ssh-keygen -q -t ed25519 -N '' -f $key; done")
        self.write(
            "/etc/ssh/sshd_config",
            f"ListenAddress 127.0.0.1:{port}\nHostKey /etc/host_key\nAuthorizedKeysFile /home/key.pub\n"
            "AuthenticationMethods publickey\nKexAlgorithms curve25519-sha256\nSubsystem sftp internal-sftp\n",
        )
        self.sh("/usr/sbin/sshd")
        _write(folder / "known_hosts", f"[127.0.0.1]:{port} {self.sh('cat /etc/host_key.pub')}")
        return {
            "ansible_host": "127.0.0.1",
            "ansible_port": port,
            "ansible_user": "root",
            "ansible_ssh_timeout": 300,
            "ansible_private_key_file": str(shutil.copy(self.path / "home/key", folder)),
            "ansible_ssh_common_args": f"-F none -o IdentitiesOnly=yes -o UserKnownHostsFile={folder}/known_hosts",
            "ansible_python_interpreter": "/usr/bin/python3",
        }


@contextmanager
def debian_root(folder, node, control):
    """:param control: address of the control path of the lab that has the node."""
    require(*PACKAGES)
    require_namespaces("mount -t proc proc /proc")
    (folder / "mount").mkdir()
    command = ["unshare", "--mount", "--pid", "--fork", "--kill-child", "sh", "-c", _BOOT, "sh", str(folder / "mount")]
    with (
        Mirror(folder / "mirror") as mirror,
        subprocess.Popen([*TIED, *command], stdout=subprocess.PIPE, text=True, env=_PATH) as init,
    ):
        Thread(target=mirror.serve_forever, daemon=True).start()
        try:
            assert init.stdout is not None
            root = DebianRoot(init.stdout.readline().strip(), node, mirror)
            root.furnish(control)
            yield root
        finally:
            init.kill()
            mirror.shutdown()
