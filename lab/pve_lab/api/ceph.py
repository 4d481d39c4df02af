# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``/cluster/ceph`` and ``/nodes/{node}/ceph``: health, daemons, pools and flags of a hyper-converged Ceph.

Storages of type rbd do not need it: they may lie on a Ceph that others run (pve-manager API2/Cluster/Ceph.pm).
"""

from __future__ import annotations

from collections import Counter
from typing import Any

from pve_lab.errors import Die
from pve_lab.http.router import Call, Param, route
from pve_lab.http.router import check as needs
from pve_lab.pve.ceph import PGS, Ceph, installed_version

FLAGS = {
    "nobackfill": "Backfilling of PGs is suspended.",
    "nodeep-scrub": "Deep Scrubbing is disabled.",
    "nodown": "OSD failure reports are being ignored, such that the monitors will not mark OSDs down.",
    "noin": "OSDs that were previously marked out will not be marked back in when they start.",
    "noout": "OSDs will not automatically be marked out after the configured interval.",
    "norebalance": "Rebalancing of PGs is suspended.",
    "norecover": "Recovery of PGs is suspended.",
    "noscrub": "Scrubbing is disabled.",
    "notieragent": "Cache tiering activity is suspended.",
    "noup": "OSDs are not allowed to start.",
    "pause": "Pauses reads and writes.",
}
_AUDIT = needs("/", "Sys.Audit", "Datastore.Audit", any_of=True)
_READ = needs("/", "Sys.Audit")
_WRITE = needs("/", "Sys.Modify")
_FLAG = Param("flag", enum=tuple(FLAGS))
_NODE = Param("node", format="pve-node")


def _ceph(call: Call) -> Ceph:
    """Only nodes that run it can say anything about it, and only while the monitors have a quorum."""
    if "ceph" not in call.cluster.file or call.node.name not in (ceph := Ceph(call.cluster)).nodes:
        raise Die("binary not installed: /usr/bin/ceph-mon")
    if ceph.refusal("mon", ()):
        raise Die("got timeout")
    return ceph


def _version(ceph: Ceph, node: str) -> dict[str, str]:
    if node not in ceph.cluster.nodes:
        return {}
    version = ceph.running_version(ceph.cluster.nodes[node])
    return {"ceph_version": f"ceph version {version} (stable)", "ceph_version_short": version}


@route("GET", "/cluster/ceph")
def index(_call: Call) -> list[dict[str, str]]:
    return [{"name": "flags"}, {"name": "metadata"}, {"name": "status"}]


@route("GET", "/nodes/{node}/ceph/status", _NODE, permission=_AUDIT, protected=True)
@route("GET", "/cluster/ceph/status", permission=_AUDIT, protected=True)
def status(call: Call) -> dict[str, Any]:
    ceph = _ceph(call)
    states = [{"state_name": state, "count": PGS * pools} for state, pools in Counter(ceph.pool_states()).items()]
    return {"health": ceph.health(), "quorum_names": ceph.up("mon"), "pgmap": {"pgs_by_state": states}}


@route(
    "GET",
    "/cluster/ceph/metadata",
    Param("scope", enum=("all", "versions"), optional=True),
    permission=_AUDIT,
    protected=True,
)
def metadata(call: Call) -> dict[str, Any]:
    nodes = call.cluster.nodes
    found: dict[str, Any] = {"node": {name: {"version": {"str": installed_version(nodes[name])}} for name in nodes}}
    if call.get("scope") == "versions":
        return found
    ceph = _ceph(call)
    for kind, daemons in ceph.daemons.items():
        rows = [(name, {"hostname": node, **_version(ceph, node)}) for name, node in daemons.items()]
        if kind == "osd":
            found[kind] = [{"id": int(name), **row} for name, row in rows]
        else:
            found[kind] = {f"{name}@{name}": {"name": name, **row} for name, row in rows}
    return found


def _services(call: Call, kind: str, first: dict[str, Any], others: dict[str, Any]) -> list[dict[str, Any]]:
    """:param first: state of the first daemon that runs. :param others: that of the others that run."""
    ceph = _ceph(call)
    up = ceph.up(kind)
    return [
        {"name": name, "host": node, "service": True, **_version(ceph, node)}
        | ({"state": "stopped"} if name not in up else first if name == up[0] else others)
        for name, node in ceph.daemons[kind].items()
    ]


@route("GET", "/nodes/{node}/ceph/mon", _NODE, permission=_AUDIT, protected=True)
def monitors(call: Call) -> list[dict[str, Any]]:
    running = {"state": "running", "quorum": 1}
    return [{**row, "rank": rank} for rank, row in enumerate(_services(call, "mon", running, running))]


@route("GET", "/nodes/{node}/ceph/mgr", _NODE, permission=_AUDIT, protected=True)
def managers(call: Call) -> list[dict[str, Any]]:
    return _services(call, "mgr", {"state": "active"}, {"state": "standby"})


@route("GET", "/nodes/{node}/ceph/mds", _NODE, permission=_AUDIT, protected=True)
def metadata_servers(call: Call) -> list[dict[str, Any]]:
    return _services(call, "mds", {"state": "up:active"}, {"state": "up:standby"})


@route("GET", "/nodes/{node}/ceph/osd", _NODE, permission=_AUDIT, protected=True)
def osd_tree(call: Call) -> dict[str, Any]:
    ceph = _ceph(call)
    up = ceph.up("osd")
    top: list[dict[str, Any]] = []
    children: dict[tuple[str, str], list[dict[str, Any]]] = {}
    for osd, node in ceph.daemons["osd"].items():
        below = top
        for kind, name in (("root", "default"), ("rack", ceph.racks.get(node)), ("host", node)):
            if name is None:
                continue
            if (kind, name) not in children:
                children[kind, name] = []
                below.append({"id": -len(children), "name": name, "type": kind, "children": children[kind, name]})
            below = children[kind, name]
        row = {"id": int(osd), "name": f"osd.{osd}", "type": "osd", "host": node, "in": 1, "leaf": 1}
        below.append({**row, "status": "up" if osd in up else "down", **_version(ceph, node)})
    return {"root": {"leaf": 0, "children": top}, "flags": ",".join([*ceph.state["flags"], "sortbitwise"])}


@route("GET", "/nodes/{node}/ceph/pool", _NODE, permission=_AUDIT, protected=True)
def pools(call: Call) -> list[dict[str, Any]]:
    return [
        {"pool_name": name, "size": pool["size"], "min_size": pool["min_size"], "crush_rule_name": pool["domain"]}
        for name, pool in _ceph(call).pools.items()
    ]


@route("GET", "/nodes/{node}/ceph/crush", _NODE, permission=_AUDIT, protected=True)
def crush(call: Call) -> str:
    """Only the rules."""
    return "".join(
        f"rule {name} {{\n\tstep take default\n\tstep chooseleaf firstn 0 type {name}\n\tstep emit\n}}\n"
        for name in sorted({pool["domain"] for pool in _ceph(call).pools.values()})
    )


@route(
    "GET",
    "/nodes/{node}/ceph/cmd-safety",
    _NODE,
    Param("service", enum=("osd", "mon", "mds")),
    Param("id"),
    Param("action", enum=("stop", "destroy")),
    permission=_READ,
    protected=True,
)
def cmd_safety(call: Call) -> dict[str, Any]:
    if call["action"] != "stop":
        raise Die("The lab does not destroy daemons of Ceph.")
    why = _ceph(call).refusal(call["service"], [call["id"]])
    return {"safe": False, "status": why} if why else {"safe": True}


@route("GET", "/cluster/ceph/flags", permission=_READ, protected=True)
def flags(call: Call) -> list[dict[str, Any]]:
    on = _ceph(call).state["flags"]
    return [{"name": name, "description": text, "value": int(name in on)} for name, text in FLAGS.items()]


@route("GET", "/cluster/ceph/flags/{flag}", _FLAG, permission=_READ, protected=True)
def flag_value(call: Call) -> int:
    return int(call["flag"] in _ceph(call).state["flags"])


@route("PUT", "/cluster/ceph/flags/{flag}", _FLAG, Param("value", "boolean"), permission=_WRITE, protected=True)
def set_flag(call: Call) -> None:
    _ceph(call).set_flag(call["flag"], bool(call["value"]))
