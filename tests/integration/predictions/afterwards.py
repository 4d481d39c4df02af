# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""After a call that succeeds without a finding of its own, everything that worked before still works.

No warning excuses the loss of a guest's last replica, its failover, its backups or its encryption. A failover
counts if the lab's HA starts the guest from each choice that it has, right after the call.

``python -m tests.integration.predictions.afterwards --cases 5000`` is the long run.
"""

import argparse
import copy
import sys
from collections import Counter
from contextlib import nullcontext
from functools import partial
from unittest import mock

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import NodeUnreachable
from ansible_collections.pve.mobility.plugins.module_utils.checks.finding import Severity
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.collect import (
    SnapshotParts,
    collect_snapshot,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.preflight import check_cluster
from tests.helpers import by_token
from tests.helpers.by_token import failing, session_of, sh, task
from tests.helpers.client import Lab
from tests.helpers.failover import survivals, survives
from tests.helpers.lab_host import LabHost
from tests.helpers.wire import scratch
from tests.integration.predictions.draw import GUEST
from tests.integration.predictions.draw_calls import (
    draw_call,
    draw_call_with_defaults,
    draw_failover_call,
    draw_protected_call,
    draw_scarce_call,
)
from tests.integration.predictions.protections import is_shared_instead, protections

HOUR = 3600
DRAWS = {
    "usual": draw_call,
    "defaults": draw_call_with_defaults,
    "protected": draw_protected_call,
    "failover": draw_failover_call,
    "scarce": draw_scarce_call,
}
HARMLESS = {"disk-replica-lost", "replica-full-copy", "thin-lost", "snapshots-unsupported", "pending-changes"}
"""Warnings of a cost, which excuse no harm."""


def start(call):
    lab = Lab.from_dict(copy.deepcopy(call.cluster))
    for storage in call.made_sparse:
        lab.put(f"/storage/{storage}", {"sparse": 1})
    for node, dataset in call.made_clear:
        sh(lab, node, f"zfs create -p {dataset}")
    lab.advance(60)
    if call.offline:
        lab.cluster.power_off(lab.cluster.nodes[call.offline])
        lab.advance(240)
    return lab


def run(lab, call):
    """Return the result of the call, with its token and its trouble."""

    def log_in(cluster, name):
        if name == call.without_ssh:
            raise NodeUnreachable(f"{name} cannot be reached by SSH (Connection refused).")
        return LabHost(cluster, name)

    fault = {"match": {"method": "GET", "path": f"^{call.failing_read}$"}, "effect": {"status": 500, "reason": "no"}}
    with (
        scratch(),
        mock.patch.object(by_token, "LabHost", log_in),
        failing(lab, fault) if call.failing_read else nullcontext(),
    ):
        return task(lab, call.module, privileges=call.privileges, **call.options)


def has_lost_failover(call):
    """Return whether the guest survives the loss of its node before the call, but not right after it.

    A migration, and a token that cannot see HA's rules, only have to leave some node that works. That token cannot
    know whether a rule allows the node.
    """

    def after_call():
        run(lab := start(call), call)
        return lab

    if not call.cluster["guests"][GUEST].get("ha"):
        return False
    is_blind = call.privileges and (call.module == "replication_job" or call.options["storage"] == "near")
    if is_blind and "rules" in call.cluster["ha"]:
        return False
    enough = any if call.module == "migrate" or is_blind else all
    return not enough(survivals(after_call, GUEST)) and survives(partial(start, call), GUEST)


def audit(lab):
    session = session_of(lab)
    return check_cluster(collect_snapshot(session, SnapshotParts())).findings


def troubles(lab):
    """Return failing jobs, full ZFS pools, the audit's blocking findings, and the guests that do not start again."""
    found = {f"the audit blocks: {item.id}" for item in audit(lab) if item.severity is Severity.BLOCK}
    cluster = lab.cluster
    nodes = [node.name for node in cluster.nodes.values() if node.up and cluster.quorate(node)]
    for node in nodes:
        jobs = lab.get(f"/nodes/{node}/replication", node=node)
        found |= {f"job {job['id']} fails" for job in jobs if job["fail_count"]}
    for node, name, place in cluster.storages.backings():
        if place.kind == "zfspool" and place.avail < place.size // 100:
            found.add(f"{name} on {node} is full")
    for vmid, guest in list(cluster.fs.vmlist.items()):
        if guest.node in nodes and not restarts(lab, guest):
            found.add(f"{vmid} does not start")
    return found


def broken_promises(lab, call, result):
    """Return the new replicas that lack their boot disk, and the disks that lack the wanted format."""
    cluster = lab.cluster
    config = cluster.config(cluster.guest(GUEST)).current
    volids = {key: config[key].partition(",")[0] for key in ("scsi0", "efidisk0", "tpmstate0") if key in config}
    found = set()
    for job in result.get("jobs", ()):
        is_new = job["id"] in result["created"] and "replicate=0" in config.get("scsi0", "")
        if is_new and cluster.storages.find(volids["scsi0"], job["target"]) is None:
            found.add(f"the replica on {job['target']} lacks the boot disk")
    if wanted := call.options.get("format"):
        unnamed = [key for key in volids if key not in str(result["warnings"])]
        found |= {f"{key} is not {wanted}" for key in unnamed if not volids[key].endswith(wanted)}
    return found


def restarts(lab, guest):
    for action in ("stop", "start"):
        path = f"/nodes/{guest.node}/{guest.type}/{guest.vmid}/status/{action}"
        answer = lab.request("POST", path, node=guest.node)
        if answer.status == 200:
            lab.wait_task(answer.data)
            lab.advance(120 if ":ha" in answer.data else 1)
    return any(guest.vmid in node.running for node in lab.cluster.nodes.values())


def losses(lab, call):
    """Return the protection that guests have lost by the call, and keep in a lab without it."""
    untouched = start(call)
    untouched.advance(lab.now - untouched.now)
    lost = protections(untouched) - protections(lab)
    # A job copies a moved disk to an offline node when that is back.
    waits = call.module == "move_disk" and call.cluster["guests"][GUEST].get("replicate") == [call.offline]
    if call.options.get("state") == "absent" or waits or is_shared_instead(untouched, lab, GUEST):
        lost.discard((GUEST, "replica"))
    return {f"{vmid} has lost its {what}" for vmid, what in lost}


def judge(call):
    """Return how the call has ended, and what it has broken without a word."""
    lab = start(call)
    result = run(lab, call)
    if result.get("failed"):
        return "refused", set()
    if result["changed"] and has_lost_failover(call):
        return "changed", {f"{GUEST} has lost its failover"}
    with scratch():
        lab.advance(HOUR)
        if lost := losses(lab, call):
            return "changed", lost
        findings = [item for item in result.get("findings", ()) if item["severity"] != "info"]
        said = {(item["id"], item.get("guest")) for item in findings if item["id"] not in HARMLESS}
        if said and said - {(item.id, item.guest) for item in audit(start(call))}:
            return "warned", set()
        if result.get("warnings") and call.module.startswith("replication"):
            return "warned", set()
        again = task(lab, call.module, **call.options)
        if result.get("waiting") or (call.module == "replication_policy" and result["created"]):
            # A policy leaves the removal of a replica to a later run, and so it does a new replica's place in the rule.
            again = task(lab, call.module, **call.options)
    broken = troubles(lab)
    # A task fails for a job that keeps failing, whoever has broken it.
    has_failing_job = any(trouble.startswith("job ") for trouble in broken) and "Replication job" in again.get(
        "msg", ""
    )
    if broken:
        untouched = start(call)
        untouched.advance(HOUR)
        broken -= troubles(untouched)
        broken -= {f"job {job} fails" for job in result.get("created", ())}
    broken |= broken_promises(lab, call, result)
    if (again["changed"] or again.get("failed")) and not has_failing_job:
        broken.add(f"a second call is not ok: {again.get('msg', 'changed')}")
    return "changed" if result["changed"] else "ok", broken


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--cases", type=int, default=5000)
    parser.add_argument("--first", type=int, default=0, help="the first seed")
    parser.add_argument("--kinds", nargs="+", choices=DRAWS, default=list(DRAWS))
    options = parser.parse_args()
    counts = Counter()
    for seed in range(options.first, options.first + options.cases):
        for call in (DRAWS[name](seed) for name in options.kinds):
            end, broken = judge(call)
            counts["wrong" if broken else end] += 1
            if broken:
                print(f"seed {seed}: {'; '.join(sorted(broken))}\n{call.text()}", flush=True)
    print(", ".join(f"{count} {end}" for end, count in counts.most_common()))
    return int(counts["wrong"] > 0)


if __name__ == "__main__":
    sys.exit(main())
