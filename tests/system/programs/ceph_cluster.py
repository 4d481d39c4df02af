# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A real Ceph on loopback, with its data in memory, behind the routes that Proxmox VE has for it."""

from __future__ import annotations

import json
import shlex
import subprocess
import uuid
from pathlib import Path

from ansible_collections.pve.mobility.plugins.module_utils.execution.node.host import Output, ScriptHost
from tests.helpers.inprocess import LabSession
from tests.system.programs.waiting import TIED, free_port, until

DAEMONS = {
    "pve1": ["mon.pve1", "osd.0", "osd.1", "mds.pve1"],
    "pve2": ["mon.pve2", "osd.2", "mgr.pve2", "mds.pve2"],
    "pve3": ["mon.pve3", "osd.3", "mgr.pve3"],
}
_CONFIG = """[global]
fsid = {fsid}
mon host = {monitors}
auth cluster required = none
auth service required = none
auth client required = none
auth allow insecure global id reclaim = false
ms bind msgr1 = false
run dir = {folder}
crash dir = {folder}
admin socket =
log file = {folder}/$name.log
mon cluster log file = {folder}/cluster.log
mon data = {folder}/$name
mgr data = {folder}/$name
mds data = {folder}/$name
osd data = {folder}/$name
mon data avail warn = 0
mon data avail crit = 0
mgr initial modules =
mgr stats period = 1
paxos propose interval = 0.1
osd objectstore = memstore
osd fast shutdown = false
osd op num shards = 1
osd pool default pg autoscale mode = off
"""


class RealCeph:
    def __init__(self, folder):
        self.folder, self.config = folder, str(folder / "ceph.conf")
        self.processes = {}

    def create(self):
        fsid, addresses = str(uuid.uuid4()), {node: f"[v2:127.0.0.1:{free_port()}]" for node in DAEMONS}
        text = _CONFIG.format(fsid=fsid, monitors=",".join(addresses.values()), folder=self.folder)
        Path(self.config).write_text(text, encoding="utf-8")
        monmap = str(self.folder / "monmap")
        members = [word for pair in addresses.items() for word in ("--addv", *pair)]
        self.program("monmaptool", "--create", "--fsid", fsid, *members, monmap)
        for node, names in DAEMONS.items():
            for name in names:
                (self.folder / name).mkdir()
            self.program("ceph-mon", "--mkfs", "-i", node, "--monmap", monmap)
            self.start(node, "mon")
        client = [*TIED, "/usr/bin/python3", "-I", str(Path(__file__).with_name("ceph_client.py")), self.config]
        self.processes["client"] = subprocess.Popen(client, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        for number in range(4):
            self.ask("osd new", uuid=(identity := str(uuid.uuid4())))
            self.program("ceph-osd", "--mkfs", "-i", str(number), "--osd-uuid", identity)
        for node in DAEMONS:
            self.start(node)
        until(lambda: self.ask("osd stat")["num_up_osds"] == 4, "the OSDs")
        for pool, groups in (("vms", 16), ("meta", 1), ("files", 1)):
            self.ask("osd pool create", pool=pool, pg_num=groups)
        self.ask("osd pool application enable", pool="vms", app="rbd")
        self.ask("fs new", fs_name="cephfs", metadata="meta", data="files")

    def program(self, name, *arguments):
        return subprocess.run([name, "-c", self.config, *arguments], check=True, capture_output=True, text=True).stdout

    def start(self, node, only=""):
        for name in DAEMONS[node]:
            kind, _dot, number = name.partition(".")
            if name not in self.processes and only in ("", kind):
                command = [*TIED, f"ceph-{kind}", "-f", "-c", self.config, "-i", number]
                command += ["--crush-location", f"root=default host={node}"]
                command += [] if kind == "mon" else ["--public-addr", "127.0.0.1", "--cluster-addr", "127.0.0.1"]
                self.processes[name] = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def stop(self, node):
        for name in reversed(DAEMONS[node]):
            self.processes[name].terminate()
            self.processes[name].wait(600)
            del self.processes[name]
            if name.startswith("mgr"):
                # Otherwise the monitors notice it after half a minute.
                self.command("mgr fail", who=node)

    def close(self):
        for process in self.processes.values():
            process.kill()
            process.communicate()

    def command(self, prefix, **arguments):
        client = self.processes["client"]
        print(json.dumps({"prefix": prefix, "format": "json", **arguments}), file=client.stdin, flush=True)
        return json.loads(client.stdout.readline())

    def ask(self, prefix, **arguments):
        code, output, status = self.command(prefix, **arguments)
        assert code == 0, status
        return json.loads(output) if output.strip() else None


class CephHost(ScriptHost):
    """Runs the program ``ceph`` with the configuration of the test."""

    def __init__(self, ceph):
        def send(script):
            script = script.replace("/etc/pve/ceph.conf", shlex.quote(ceph.config))
            return Output(0, subprocess.run(["sh", "-c", script], capture_output=True, text=True, check=True).stdout)

        super().__init__("pve1", send)

    def prove(self, session, node):
        return self.name


class CephSession(LabSession):
    """The lab answers everything but the routes of Ceph."""

    def __init__(self, lab, ceph):
        super().__init__(lab)
        self.ceph = ceph
        self.version = ceph.program("ceph-mon", "--version").split()[2]
        self.crush = {}

    def _ask(self, method, path, params):
        ask = self.ceph.ask
        match path.partition("/ceph/")[2]:
            case "status":
                return {**ask("status"), "health": ask("health", detail="detail")}
            case "metadata":
                return {"node": {node: {"version": {"str": self.version}} for node in DAEMONS}}
            case "cmd-safety":
                code, _output, status = self.ceph.command(f"{params['service']} ok-to-stop", ids=[params["id"]])
                return {"safe": code == 0, "status": status}
            case "pool":
                rules = {rule["rule_id"]: rule["rule_name"] for rule in ask("osd crush rule dump")}
                return [{**pool, "crush_rule_name": rules[pool["crush_rule"]]} for pool in ask("osd dump")["pools"]]
            case "crush":
                return self._crush(ask("osd dump")["crush_version"])
            case "osd":
                return self._tree()
            case "mon" | "mgr" | "mds" as kind:
                return self._services(kind)
        return super()._ask(method, path, params)

    def _crush(self, version):
        if version not in self.crush:
            path = str(self.ceph.folder / "crush")
            self.ceph.program("ceph", "osd", "getcrushmap", "-o", path)
            self.crush[version] = subprocess.check_output(["crushtool", "-d", path], text=True)
        return self.crush[version]

    def _tree(self):
        rows = {row["id"]: row for row in self.ceph.ask("osd tree")["nodes"]}
        for row in self.ceph.ask("osd metadata"):
            rows[row["id"]] |= {"ceph_version": row["ceph_version"], "in": int(rows[row["id"]]["reweight"] > 0)}
        for row in rows.values():
            row["children"] = [rows[number] for number in row.get("children", ())]
            for child in row["children"] if row["type"] == "host" else ():
                child["host"] = row["name"]
        return {"root": {"children": [row for row in rows.values() if row["type"] == "root"]}}

    def _services(self, kind):
        if kind == "mon":
            known = {name: {"quorum": 1} for name in self.ceph.ask("quorum_status")["quorum_names"]}
        elif kind == "mgr":
            dump = self.ceph.ask("mgr dump")
            known = {row["name"]: {"state": "standby"} for row in dump["standbys"]}
            known[dump["active_name"]] = {"state": "active"}
        else:
            dump = self.ceph.ask("fs dump")
            known = {
                row["name"]: row for row in [*dump["standbys"], *dump["filesystems"][0]["mdsmap"]["info"].values()]
            }
        nodes = [node for node, names in DAEMONS.items() if f"{kind}.{node}" in names]
        return [{"name": node, "host": node, "service": True, "rank": 0, **known.get(node, {})} for node in nodes]
