#!/usr/bin/python
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""A VM from another hypervisor."""

from __future__ import annotations

DOCUMENTATION = r"""
module: import_vm
short_description: Import a virtual machine from VMware ESXi, an OVA or OVF, or disk images
version_added: 1.0.0
description:
  - Makes sure that a VM exists that was made from the source. The first line of its notes says where it comes from, so
    it can be renamed or migrated, and is not imported again. Another O(vmid) or O(name) asks for a second VM.
  - The source is only read.
  - Before the import, the module checks whether the VM is running on the old host, has snapshots, has disks that cannot
    be read, fits on the storage, and gets devices for which it has drivers.
  - Then it creates the VM, copies one disk after the other, starts the VM, and waits until it proves that it boots.
  - After an interruption or a failure, run the same task again. Disks that were copied are kept if the source is known
    to be unchanged, or if O(accept) has V(import-restart).
notes:
  - "Privileges: C(Datastore.Audit) on C(/storage), C(Datastore.AllocateSpace) on the storages for disks, C(SDN.Use) on
    C(/sdn/zones), and on C(/vms) C(VM.Allocate), C(VM.Audit), C(VM.Config.CDROM), C(VM.Config.CPU), C(VM.Config.Disk),
    C(VM.Config.HWType), C(VM.Config.Memory), C(VM.Config.Network) and C(VM.Config.Options). ESXi hosts also need
    C(Datastore.Allocate) on their storages. O(start) and O(live) need C(VM.PowerMgmt) and C(VM.GuestAgent.Audit) on
    C(/vms), and O(proof) inside the guest needs C(VM.GuestAgent.Unrestricted)."
  - Reads the notes of all VMs, with one request for each.
  - Two runs of the same import at the same time create one VM.
extends_documentation_fragment:
  - pve.mobility.api
  - pve.mobility.attributes
  - pve.mobility.options.findings
  - pve.mobility.options.imports
  - pve.mobility.policy.placement
attributes:
  diff_mode:
    details:
      - Shows the configuration of the new VM.
options:
  source:
    description:
      - The storage and the name of the VM or file, such as V(esx:erp1) or V(nfs:appliance.ova), or a volume ID.
      - With V(*:erp1), the VM is looked up on all ESXi storages.
      - Several disk images make one VM, with the first one to boot from.
    type: list
    elements: str
    required: true
  name:
    description: Name of the new VM. By default, it keeps its name.
    type: str
  vmid:
    description: ID of the new VM. By default, the next free one.
    type: int
  port_groups:
    description:
      - Port groups of the network cards in vSphere, in the order of the cards, to select bridges from O(networks).
        Proxmox VE cannot read them.
    type: list
    elements: str
    default: []
  cores:
    description: Number of CPU cores. By default as in the source. Set it for disk images.
    type: int
  memory:
    description: Memory in MiB, or for example V(16G). By default as in the source. Set it for disk images.
    type: raw
seealso:
  - module: pve.mobility.import_wave
"""

EXAMPLES = r"""
- name: Import a VM from the ESXi host that is the storage esx
  pve.mobility.import_vm:
    source: esx:erp1
    storage: tank
    networks: vmbr0,tag=20

- name: Preview the import of a Windows server with two network cards
  pve.mobility.import_vm:
    source: esx:dc1
    storage: tank
    networks:
      Production: {bridge: vmbr0, vlan: 20}
      Backup: vmbr1
    port_groups: [Production, Backup]
  check_mode: true
  diff: true

- name: Make a VM from a disk image
  pve.mobility.import_vm:
    source: uploads:debian-13.qcow2
    name: web3
    cores: 2
    memory: 4G
    virtio: true
    storage: tank
    networks: vmbr0
"""

RETURN = r"""
state:
  description:
    - V(boots) if the VM is running and has proved that it boots, V(imported) if it is complete otherwise, V(planned) in
      check mode.
  returned: success
  type: str
  sample: boots
result:
  description: The state in words.
  returned: success
  type: str
  sample: "imported to pve1, boots: the guest agent answers"
problem:
  description: The likely reason why the VM has not passed its health check.
  returned: success
  type: str
  sample: the guest agent does not answer
proof: {description: What the health check has observed., returned: success, type: str, sample: the guest agent answers}
boot_s: {description: Seconds from the start until the health check passed., returned: success, type: int, sample: 41}
vmid: {description: ID of the VM. Unknown in check mode., returned: success, type: int, sample: 104}
name: {description: The name of the VM., returned: success, type: str, sample: billing-db}
node: {description: The node of the VM., returned: success, type: str, sample: pve1}
source:
  description: Volume ID of the source.
  returned: success
  type: str
  sample: esx:ha-datacenter/ds1/billing-db/billing-db.vmx
size: {description: Size of the disks that are imported in bytes., returned: success, type: int, sample: 118111600640}
stopped:
  description: Whether the VM has booted after an earlier import and is off now. It is not started again.
  returned: success
  type: bool
  sample: false
hardware:
  description: The new VM in words. Like the next three values, it is empty if the VM was imported earlier.
  returned: success
  type: str
  sample: 2 cores, 4 GiB memory, BIOS, 1 disk on SATA, net0 on vmbr0 VLAN 20
memory_mib: {description: Memory of the new VM., returned: success, type: int, sample: 4096}
controller: {description: Controller of its boot disk., returned: success, type: str, sample: sata}
networks:
  description: The network cards of the VM.
  returned: success
  type: list
  elements: dict
  sample: [{card: net0, port_group: Production, bridge: vmbr0, vlan: 20}]
disks:
  description: The disks to import, with their sizes in bytes. Empty if the VM was imported earlier.
  returned: success
  type: list
  elements: dict
  sample:
    [{"disk": "scsi0", "from": "esx:ha-datacenter/ds1/billing-db/billing-db.vmdk", "storage": "tank", "size":
    118111600640}]
findings:
  description: Findings of the checks before the import, as in M(pve.mobility.preflight).
  returned: always
  type: list
  elements: dict
  sample: [{"id": "import-drivers", "severity": "info"}]
failure:
  description: Details. C(kind) is one of R(these errors, ansible_collections.pve.mobility.docsite.errors).
  returned: failure
  type: dict
  sample: {kind: blocked}
"""

from typing import Any

from ..module_utils.argument_spec import ONE_IMPORT, spec
from ..module_utils.execution.imports.request import from_options
from ..module_utils.execution.imports.wave import import_one
from ..module_utils.surface import Call, main

SPEC = spec(**ONE_IMPORT)


def work(call: Call) -> dict[str, Any]:
    return import_one(call.session, from_options(call.params), call.report, call.check)


if __name__ == "__main__":
    main(SPEC, work)
