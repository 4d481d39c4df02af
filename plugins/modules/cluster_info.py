#!/usr/bin/python
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""The cluster at a glance."""

from __future__ import annotations

DOCUMENTATION = r"""
module: cluster_info
short_description: Read the state of a cluster into a cluster snapshot
version_added: 1.0.0
description:
  - Returns nodes, guests, storages, replication, HA and everything else that decides where guests can run. Checks and
    plans use this cluster snapshot, so you can read it once and use it many times.
  - Data that the user may not read, or that an offline node cannot provide, is listed in RV(unknown).
  - V(nodes) and V(guests) alone cost 1 request. V(all) costs at most 22 requests for the cluster, 5 for each online
    node, 1 for each node with running VMs and 1 for each guest, and a few more where versions of QEMU differ, guests
    are migrating, or local storages hold cloud-init drives, snippets, unused disks, or disks of stopped or HA guests,
    or VMs have ISO images. A guest with snapshots costs 1 more, and 1 for each snapshot. So does a local disk that
    might not fit on another storage, a running VM with a local ISO, a node with ZFS or LVM-thin, a node that uses much
    memory beside its guests, and a running container if at most 200 guests are read.
  - RV(strays) cost 1 request, 1 for each shared storage of disks, and 1 for each local one on each node.
  - V(history) costs up to 4 more requests for each node, and at least one for each log.
  - With a password instead of a token, each of up to 8 parallel connections requests a ticket first.
notes:
  - "Privileges: C(Sys.Audit) on C(/) and C(/nodes), C(VM.Audit) on C(/vms), C(Datastore.Audit) on C(/storage),
    C(SDN.Audit) on C(/sdn/zones), C(Mapping.Audit) on C(/mapping); the role C(PVEAuditor) on C(/) has all of them.
    Volumes that belong to no guest of the user are only visible with C(Datastore.Allocate) on C(/storage)."
extends_documentation_fragment:
  - pve.mobility.api
  - pve.mobility.attributes.info
  - pve.mobility.attributes
  - pve.mobility.options.guests
options:
  subset:
    description: Which parts to return. V(all) includes every part except V(history).
    type: list
    elements: str
    choices: [all, nodes, guests, cluster, node_facts, guest_configs, running, storages, replication, ha, options,
              mappings, backup, network, tasks, ceph, history]
    default: [nodes, guests]
  history_limit:
    description: Number of logs of recent migrations to read on each node, for V(history) in O(subset).
    type: int
    default: 10
  anonymize:
    description:
      - Replace names, addresses, tags, pools, paths and comments, so that you can share the cluster snapshot. IDs of
        guests, versions, sizes and states stay.
      - A name gets the same replacement everywhere, and addresses stay in their network.
    type: bool
    default: false
seealso:
  - module: pve.mobility.migrate
  - module: pve.mobility.zfs_info
"""

EXAMPLES = r"""
- name: List the guests
  pve.mobility.cluster_info:
    subset: [guests]
  register: cluster

- name: Show the guests on pve1
  ansible.builtin.debug:
    msg: "{{ cluster.guests | selectattr('node', 'eq', 'pve1') | map(attribute='label') }}"

- name: Keep a copy for a bug report
  pve.mobility.cluster_info:
    subset: [all, history]
    anonymize: true
  register: anonymous

- name: Read the configurations of the production web servers
  pve.mobility.cluster_info:
    subset: [guest_configs]
    guests:
      names: ["web*"]
      tags: [production]
"""

RETURN = r"""
schema: {description: Version of the format of this result., returned: success, type: int, sample: 8}
parts: {description: The parts that were read., returned: success, type: list, elements: str, sample: [nodes, guests]}
all_guests: {description: Whether O(guests) left no guest out., returned: success, type: bool, sample: true}
unknown:
  description:
    - What could not be read. An empty list or a V(null) value of a part listed here means unknown.
    - C(part) is as in O(subset), or a field of it. C(node) and C(vmid) are set if only one node or guest is affected.
      One of C(privileges) on C(path) is enough to read it.
    - C(cause) is V(denied), V(silent), V(no-state), V(slow-storage), V(error) or V(other).
  returned: success
  type: list
  elements: dict
  sample:
    [{part: node_facts.packages, why: Sys.Audit on /nodes/pve1 is missing., node: pve1, vmid: null, path: /nodes/pve1,
    privileges: [Sys.Audit], cause: denied}]
nodes:
  description:
    - The nodes, sorted by name, with memory in bytes and C(maxcpu) threads. C(status) is V(online), V(offline) or
      V(unknown), C(maintenance) means HA maintenance mode. With V(tasks) in O(subset), C(cordon) is the kind of work
      that keeps guests away from the node, such as V(drain).
  returned: when V(nodes) is in O(subset)
  type: list
  elements: dict
  sample: [{name: pve1, status: online, maintenance: false, maxmem: 137438953472, mem: 51539607552, maxcpu: 32,
    cordon: ""}]
guests:
  description:
    - The guests, sorted by ID, with memory and disks in bytes. Status, name and memory may be ten seconds old.
    - C(type) is V(qemu) or V(lxc), C(status) V(running), V(stopped), V(unknown), V(paused) and so on. C(maxdisk) is the
      size of the first disk, C(write_rate) how much it has written to its disks per second since it started.
  returned: when V(guests) is in O(subset)
  type: list
  elements: dict
  sample:
    [{vmid: 104, label: 104 billing-db, name: billing-db, type: qemu, node: pve1, status: running, lock: null, hastate:
    started, template: false, maxmem: 8589934592, maxdisk: 118111600640, maxcpu: 4, tags: [production], pool: null, mem:
    6442450944, write_rate: 204800}]
name: {description: Name of the cluster; V(null) for a node without a cluster., type: str, sample: production, returned:
  when V(cluster) is in O(subset)}
quorate: {description: Whether it has quorum., returned: when V(cluster) is in O(subset), type: bool, sample: true}
votes:
  description: The votes of each node, and the QDevice as the node that answered sees it (V(null) without one). C(known)
    is V(false) if one of them could not be read.
  returned: when V(cluster) is in O(subset)
  type: dict
  sample: {nodes: {pve1: 1, pve2: 1}, qdevice: {votes: 1, connected: true, algorithm: ffsplit}, known: true}
version: {description: Version of pve-manager on the node that answered., returned: when V(cluster) is in O(subset),
  type: str, sample: "9.2.11"}
ca_fingerprint: {description: SHA-256 fingerprint of its CA. Two clusters may have the same name but never the same CA.,
  returned: when V(cluster) is in O(subset), type: str, sample: "4E:33:71:45:14:E3:55:3A"}
collected_at: {description: Unix time., returned: when V(cluster) is in O(subset), type: int, sample: 1795413602}
node_facts:
  description:
    - Hardware, software and network of the nodes. Memory is in bytes, C(uptime) in seconds.
    - C(address) is the one in the cluster network, C(links) are those on the links of corosync, link 0 first.
    - C(clock_offset) is how many seconds the clock differs from most other nodes, accurate to ten seconds.
    - C(packages) are the versions that matter for migrations, C(updates) those that they and the kernel can be upgraded
      to. C(machines) are the machine versions that QEMU supports.
  returned: when V(node_facts) is in O(subset)
  type: list
  elements: dict
  sample:
    - name: pve1
      online: true
      address: "10.0.0.11"
      release: "9.2"
      version: "9.2.11"
      kernel: "7.0.2-1-pve"
      cpu:
        {vendor: GenuineIntel, model: Intel(R) Xeon(R) Gold 6338 CPU @ 2.00GHz, flags: [aes, avx2], sockets: 2, cores:
        64, threads: 128, mhz: 2000.0}
      memory_total: 68719476736
      memory_used: 4724464024
      memory_free: 63995012712
      swap_total: 8589934592
      uptime: 1036805
      clock_offset: 0.0
      packages: {pve-manager: "9.2.11", qemu-server: "9.2.6", pve-qemu-kvm: "11.0.0-2"}
      updates: {pve-manager: "9.2.12"}
      machines: [pc-i440fx-11.0, pc-q35-11.0]
      interfaces:
        [{name: vmbr0, type: bridge, active: true, addresses: ["10.0.0.11/24"], mtu: null, ports: [eno1], vlan: null,
        raw_device: null, vlan_aware: true, vids: [[2, 4094]], dynamic: false}]
      links: [10.0.0.11]
      network:
        {from_kernel: false, pending: false, unapplied: [], fabrics: [], reached: [], failed: [], used_bridges: []}
guest_configs:
  description:
    - The active configurations, without changes that take effect after a restart. Memory and sizes are in bytes.
    - C(balloon) is the minimum memory with ballooning, C(cores) is V(0) for a container without a limit, C(snapshot) is
      the one that the current state is based on, C(args) are extra arguments for QEMU.
    - C(snapshot_disks) is what its snapshots refer to, C(absent) are volumes that its node does not have,
      C(snippets) the files of C(cicustom), and C(ties) other settings that depend on the node. C(controller) is true
      if the module seems to run in this guest.
    - C(pending_disks) is what only pending changes refer to; for containers only if at most 200 guests are read.
      C(pending_keys) are all keys with a pending change, and C(pending_removals) those that go away.
      C(absent_files) are its hook script and snippets on shared storage that no longer exist.
      C(used) has the used bytes of local disks whose full size might not fit elsewhere. C(migrate_speed) is in MiB/s,
      and C(migrate_downtime) in seconds.
      C(listed_sizes) has the bytes that the storage reports for local disks whose size a target might round up.
  returned: when V(guest_configs) is in O(subset)
  type: list
  elements: dict
  sample:
    - vmid: 104
      type: qemu
      node: pve1
      name: billing-db
      memory: 8589934592
      balloon: null
      cores: 4
      sockets: 1
      cpu: {type: x86-64-v2-AES, flags: ["+aes"]}
      machine: q35
      snapshot: null
      template: false
      lock: null
      hookscript: null
      args: null
      onboot: true
      protection: false
      agent: true
      ostype: l26
      disks:
        [{key: scsi0, kind: disk, volid: "tank:vm-104-disk-0", storage: tank, size: 34359738368, format: raw, base:
        null, backup: true, replicate: true, shared: false, readonly: false, options: {}}]
      nics:
        [{key: net0, model: virtio, bridge: vmbr0, mac: "BC:24:11:6F:50:80", tag: 20, trunks: null, mtu: null, firewall:
        false, link_down: false}]
      devices: [{key: hostpci0, kind: hostpci, value: "mapping=gpu", mapping: gpu, bound: true}]
running:
  description: QEMU processes of running VMs.
  returned: when V(running) is in O(subset)
  type: list
  elements: dict
  sample: [{vmid: 104, node: pve1, machine: pc-i440fx-10.1+pve0, qemu: "10.1.2", status: running}]
storages:
  description:
    - Definitions of storages. C(nodes) is V(null) if all nodes have it, C(where) is its pool, path, volume group or
      export, C(bwlimit) is in KiB/s.
  returned: when V(storages) is in O(subset)
  type: list
  elements: dict
  sample:
    [{id: tank, type: zfspool, content: [images, rootdir], nodes: null, disabled: false, shared: false, where: tank/vm,
    bwlimit: {migration: 512000.0}}]
storage_status:
  description:
    - Status of each storage on each node, in bytes. C(enabled) means that it is defined for the node.
    - C(health) is that of its ZFS pool, if it has one and that was read.
  returned: when V(storages) is in O(subset)
  type: list
  elements: dict
  sample:
    [{storage: tank, node: pve1, enabled: true, active: true, total: 2199023255552, used: 12025905152, avail:
    2186997350400}]
strays:
  description: Disks that no guest uses and that are no replicas. They are only looked for with V(all) and all guests.
  returned: when V(storages) is in O(subset)
  type: list
  elements: dict
  sample: [{node: pve1, volid: "local-zfs:vm-101-disk-0"}]
unsearched:
  description: Storages on which RV(strays) could not be looked for. That needs C(VM.Config.Disk) on C(/vms).
  returned: when V(storages) is in O(subset)
  type: list
  elements: str
  sample: [local-zfs]
volumes:
  description:
    - Volumes on local storage that decide whether a guest can migrate. These are hook scripts, cloud-init drives on
      other nodes than their VM, and disks of guests that the HA manager keeps stopped. Without C(Datastore.Allocate) on
      C(/storage) the list may be incomplete.
  returned: when V(storages) and V(guest_configs) are in O(subset)
  type: list
  elements: dict
  sample: [{node: pve2, volid: "local:snippets/hook.pl"}]
replication_jobs:
  description:
    - Replication jobs. C(rate) is in MB/s, C(duration) in seconds, and C(last_sync), C(last_try) and C(next_sync) are
      Unix times, V(0) for none. C(fail_count) is the number of failures in a row.
    - If C(seen) is false, the node of the guest did not report the status of the job, so only its settings are known.
  returned: when V(replication) is in O(subset)
  type: list
  elements: dict
  sample:
    [{id: "104-0", guest: 104, source: pve1, target: pve2, schedule: "*/15", rate: null, disabled: false, removing:
    null, comment: null, seen: true, last_sync: 1795413000, last_try: 1795413000, next_sync: 1795413600, duration: 4.2,
    fail_count: 0, error: null, running: false}]
ha:
  description: State of the HA manager.
  returned: when V(ha) is in O(subset)
  type: dict
  sample:
    {master: pve1, timestamp: 1795413601, quorate: true, services: {}, nodes: {pve1: online}, results: [],
    disarm_mode: null, written: {pve1: 1795413596}}
ha_resources:
  description: HA-managed guests, with the requested state. C(group) is their HA group before 9.0.
  returned: when V(ha) is in O(subset)
  type: list
  elements: dict
  sample: [{sid: "vm:104", state: started, max_restart: 1, max_relocate: 1, failback: true, group: null}]
ha_rules:
  description:
    - HA rules. HA groups of releases before 9.0 are returned as the equivalent rules, with C(group) set.
    - If C(positive) is true, the guests stay together or on the nodes. Otherwise they stay apart or off the nodes.
      C(nodes) are the nodes and their priorities, C(strict) forbids all others, C(errors) is why the HA manager ignores
      the rule. C(failback) is V(false) for groups whose guests stay where they are when a better node returns.
  returned: when V(ha) is in O(subset)
  type: list
  elements: dict
  sample:
    [{id: home, type: node-affinity, sids: ["vm:104"], positive: true, nodes: {pve1: 2, pve2: 0}, strict: true,
    disabled: false, errors: [], group: false, failback: true}]
options:
  description: Datacenter options for migrations; V(null) if they could not be read.
  returned: when V(options) is in O(subset)
  type: dict
  sample:
    {migration_type: secure, migration_network: "10.0.0.0/24", replication_type: secure, replication_network:
    "10.0.0.0/24", bwlimit: {migration: 512000.0}, max_workers: 4, shutdown_policy: conditional, crs: basic,
    rebalance_on_start: false, auto_rebalance: false, mac_prefix: "BC:24:11"}
mappings:
  description:
    - Resource mappings of kind V(pci), V(usb) or V(dir), with the device on each node. C(live) means that the device
      supports live migration.
  returned: when V(mappings) is in O(subset)
  type: list
  elements: dict
  sample: [{kind: pci, name: gpu, devices: [{node: pve1, id: "10de:25b6", path: "0000:41:00.0"}], live: false}]
backup_jobs:
  description: Backup jobs. They include C(vmids), the guests of C(pool), or with C(everything) all except C(exclude).
  returned: when V(backup) is in O(subset)
  type: list
  elements: dict
  sample:
    [{id: nightly, enabled: true, schedule: "21:00", storage: pbs, node: null, everything: true, vmids: [], exclude:
    [101], pool: null}]
vnets:
  description: Virtual networks. C(tag) is the VLAN tag or VXLAN ID.
  returned: when V(network) is in O(subset)
  type: list
  elements: dict
  sample: [{name: office, zone: lan, tag: 20}]
zones:
  description: Zones of virtual networks. C(nodes) is V(null) if all nodes have it.
  returned: when V(network) is in O(subset)
  type: list
  elements: dict
  sample: [{name: lan, type: vlan, nodes: [pve1, pve2], bridge: vmbr0, mtu: null}]
tasks:
  description: Running tasks. C(id) is the object that the task works on, C(start) a Unix time.
  returned: when V(tasks) is in O(subset)
  type: list
  elements: dict
  sample:
    [{upid: "UPID:pve1:000003FD:05265C00:6B013360:vzdump:104:root@pam:", node: pve1, type: vzdump, id: "104", user:
    root@pam, start: 1795240800}]
work:
  description: Unfinished work that is recorded in the cluster, with Unix times and numbers of guests.
  returned: when V(tasks) is in O(subset)
  type: list
  elements: dict
  sample:
    [{kind: drain, subject: pve1, updated: 1795240800, lease_until: 0, away: 7, stopped: 1, emptied: true,
    readable: true}]
ceph:
  description:
    - The Ceph that the nodes run themselves, or null. C(health) is V(unknown) if it could not be read.
    - C(recovering) counts the placement groups that lack a copy. C(domains) has the nodes of each failure domain.
  returned: when V(ceph) is in O(subset)
  type: dict
  sample:
    {health: HEALTH_OK, checks: [], recovering: 0,
    daemons: [{kind: osd, id: "0", node: pve1, up: true, version: 19.2.3, standby: false}],
    pools: [{name: vms, size: 3, min_size: 2, domain: host, domains: [[pve1], [pve2], [pve3]]}]}
history:
  description:
    - Successful migrations, newest first. C(start) is a Unix time, C(bytes) what was sent, or V(0) if the log does not
      say. C(downtime_ms) is the pause of a live migration, C(rate) is in bytes per second.
  returned: when V(history) is in O(subset)
  type: list
  elements: dict
  sample:
    [{upid: "UPID:pve1:000003FD:05265C00:6B013360:qmigrate:104:root@pam:", vmid: 104, type: qmigrate, source: pve1,
    target: pve2, start: 1795240800, seconds: 45, bytes: 4294967296, downtime_ms: 55, rate: 117440512.0,
    shutdown_s: null}]
guest_times:
  description:
    - The seconds that running guests have needed to shut down, by the tasks of the nodes, and to boot, as earlier runs
      on this controller have seen. Only guests whose configurations are read, and that have shown a time.
  returned: when V(history) is in O(subset)
  type: list
  elements: dict
  sample: [{vmid: 104, shutdown_s: 88.0, boot_s: 41.0}]
  version_added: 1.5.0
failure:
  description: Details. C(kind) is one of R(these errors, ansible_collections.pve.mobility.docsite.errors).
  returned: failure
  type: dict
  sample: {kind: permission}
"""

from typing import Any

from ..module_utils.argument_spec import GUESTS, spec
from ..module_utils.execution.selector import Selector
from ..module_utils.execution.snapshot.collect import EVERYTHING, SnapshotParts, collect_snapshot
from ..module_utils.execution.snapshot.strays import with_strays
from ..module_utils.model.anonymize import anonymize
from ..module_utils.model.snapshot import serialize_snapshot
from ..module_utils.model.state import PARTS
from ..module_utils.surface import Call, main, read_only_module

SPEC = spec(
    subset={"type": "list", "elements": "str", "choices": ["all", *PARTS], "default": ["nodes", "guests"]},
    guests=GUESTS,
    history_limit={"type": "int", "default": 10},
    anonymize={"type": "bool", "default": False},
)


@read_only_module
def work(call: Call) -> dict[str, Any]:
    subset = set(call.params["subset"])
    parts = frozenset(subset - {"all"}) | (EVERYTHING | {"ceph"} if "all" in subset else frozenset())
    guests = Selector.from_options(call.params["guests"])
    state = collect_snapshot(
        call.session,
        SnapshotParts(parts, guests, max(0, call.params["history_limit"]), all_processes=True, replicas=False),
    )
    state = with_strays(call.session, state)
    return serialize_snapshot(anonymize(state) if call.params["anonymize"] else state)


if __name__ == "__main__":
    main(SPEC, work)
