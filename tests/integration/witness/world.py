# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A lab and all that happens on it besides the collection, so that it can happen again without the collection."""

import re
from contextlib import suppress
from dataclasses import replace

from pve_lab.control import execute
from pve_lab.ha.config import groups
from pve_lab.ha.shutdown import shut_down
from tests.helpers.client import Cut, Lab
from tests.integration.witness.goals import SOURCE, disks, works

WARM_UP = 240
PERSON = "root-ticket"
"""The collection has a token, so tasks tell who has started them."""
_BREAKS = {"fail": "it broke"}
_TASKS = {"qmmigrate": "qmigrate", "qmmove_disk": "qmmove", "vzmove_volume": "move_volume"}
_PLAIN_REQUEST = re.compile(
    r"(POST|DELETE) .*/(migrate|relocate|move_disk|move_volume|schedule_now|replication(/[\d-]+)?)"
    r"|PUT /nodes/\w+/maintenance|PUT /cluster/ha/rules/replicas-vm-\d+"
)


class World:
    """:ivar marks: the guest of each text that was written to a disk. :ivar history: time, deed and its arguments.

    :param lab: one that is ready, instead of a new one from the layout.
    """

    def __init__(self, layout, without=(), lab=None):
        self.layout, self.without = layout, without
        self.lab = lab or Lab.from_dict(layout, without)
        self.cluster = self.lab.cluster
        self.marks, self.history = {}, []
        self.is_disturbed = False
        if lab is None:
            self.write_data()
            self.lab.advance(WARM_UP)

    def do(self, deed, *arguments):
        """Let something happen that the collection has no part in. :param deed: a method of this class."""
        self.history.append((self.lab.now, deed, arguments))
        self.is_disturbed |= deed in _DISTURBANCES
        return deed(self, *arguments)

    def note_step(self, method, path, params, node):
        """Note a write of the collection, if an administrator without it takes the same step."""
        step = f"{method} {path}"
        # Nobody can migrate a guest off its preferred node without this.
        is_failback = method == "PUT" and any(word.endswith("failback") for word in (*params, params.get("delete", "")))
        if _PLAIN_REQUEST.fullmatch(step) or (is_failback and "state" not in params):
            deed = World.ask, (method, path, params)
        elif path.endswith("/status/shutdown") and not self._is_managed(int(path.split("/")[4])):
            deed = World.shut_down_for_work, (path, params)
        elif method == "SH" and "node-maintenance" in path:
            deed = World.switch_maintenance, (node, path)
        elif re.search(r"systemctl (--\S+ )*reboot", step) or params.get("command") == "reboot":
            deed = World.reboot, (node if method == "SH" else path.split("/")[2],)
        else:
            return
        self.history.append((self.lab.now, *deed))

    def _is_managed(self, vmid):
        return any(resource.vmid == vmid for resource in self.cluster.ha.resources().values())

    def note_last_step(self):
        """From the fault on, the other world has nothing of ours, not even a failback that is off."""
        self.history.append((self.lab.now, World.restore_failback, ()))

    def without_the_collection(self, but=None, with_shutdowns=False):
        """Return a new world in which the same has happened until now.

        :param but: a deed to leave out. :param with_shutdowns: whether guests without HA are shut down there too.
        """
        other = World(self.layout, self.without)
        for time, deed, arguments in self.history:
            other.lab.advance(max(0.0, time - other.lab.now))
            if deed is not but and (with_shutdowns or deed is not World.shut_down_for_work):
                deed(other, *arguments)
        other.lab.advance(max(0.0, self.lab.now - other.lab.now))
        return other

    # ------------------------------------------------------------ deeds

    def write_data(self):
        """Let each running guest add a text to its disks. One with a task does not: the lab copies no later writes."""
        busy = {task.id for task in self.cluster.tasks.running()}
        for vmid, entry in self.cluster.fs.vmlist.items():
            for disk in disks(self.cluster, vmid) if works(self.cluster, vmid) and str(vmid) not in busy else ():
                mark = f"[{vmid} {disk.key} on {entry.node} at {self.lab.now:.0f} s]"
                volume = self.cluster.storages.find(disk.volid, entry.node) if disk.storage else None
                if volume is None:
                    continue
                volume.data += mark
                volume.dirty += 2**20
                self.marks[mark] = vmid

    def healthy_node(self):
        """Return a node to which a person would log in."""
        nodes = self.cluster.nodes.values()
        return next((node.name for node in nodes if node.up and node.member and node.proxy_up), SOURCE)

    def ask(self, method, path, params=None):
        with suppress(Cut):
            self.lab.request(method, path, params, auth=PERSON, node=self.healthy_node())

    def shut_down_for_work(self, path, params):
        self.ask("POST", path, params)

    def type(self, node, line):
        execute(self.cluster, self.cluster.nodes[node], ["sh", "-c", line])

    def switch_maintenance(self, node, line):
        self.type(node, line)

    def cut_power(self, node):
        if self.cluster.nodes[node].powered:
            self.cluster.power_off(self.cluster.nodes[node])

    def cut_network(self, node):
        self.cluster.cut_off(self.cluster.nodes[node])

    def stop_corosync(self, node):
        self.cluster.leave(self.cluster.nodes[node])

    def reboot(self, name):
        node = self.cluster.nodes[name]
        if node.up and not node.shutting_down:
            shut_down(self.cluster, node, "reboot")

    def reboot_later(self, name):
        self.lab.advance(180)
        self.reboot(name)

    def migrate(self, vmid):
        """Ask for the guest's migration to a node that has its replica, or else to the third node."""
        entry = self.cluster.guest(vmid)
        is_local = any(disk.storage == "tank" for disk in disks(self.cluster, vmid))
        target = next(name for name in (("pve2", SOURCE) if is_local else ("pve3", SOURCE)) if name != entry.node)
        how = {"online": 1, "with-local-disks": 1} if entry.type == "qemu" else {"restart": 1}
        self.ask("POST", f"/nodes/{entry.node}/{entry.type}/{vmid}/migrate", {"target": target, **how})

    def shut_guest_down(self, vmid):
        entry = self.cluster.guest(vmid)
        self.ask("POST", f"/nodes/{entry.node}/{entry.type}/{vmid}/status/shutdown")

    def _add_fault(self, effect=_BREAKS, count=1, **match):
        self.cluster.faults.add({**match, "effect": effect, "count": count})

    def fail_command(self, pattern):
        self._add_fault(shell=pattern)

    def fail_task(self, path, effect=_BREAKS):
        """Let the task fail that a request for this path starts."""
        kind, vmid, *_status, action = path.split("/")[3:]
        usual = ("qm" if kind == "qemu" else "vz") + action
        self._add_fault(effect, task=_TASKS.get(usual, usual), vmid=int(vmid))

    def kill_task(self, path):
        self.fail_task(path, "kill")

    def fail_starts(self, vmid):
        """As often as HA tries it."""
        self._add_fault(count=4, task="qmstart" if self.cluster.guest(vmid).type == "qemu" else "vzstart", vmid=vmid)

    def prolong_shutdown(self, vmid):
        """Beyond the time that a command gives it."""
        self.cluster.traits[vmid] = replace(self.cluster.trait(vmid), shutdown_seconds=250.0)

    def drop_ha_command(self, vmid):
        self.cluster.faults.add({"ha": "drop", "sid": self.cluster.ha.sid(self.cluster.guest(vmid)), "count": 1})

    def restore_failback(self):
        """No cluster of a scene has it off."""
        for sid, resource in self.cluster.ha.resources().items():
            if not resource.failback:
                self.ask("PUT", f"/cluster/ha/resources/{sid}", {"delete": "failback"})
        for name in groups(self.cluster):
            self.ask("PUT", f"/cluster/ha/groups/{name}", {"nofailback": 0})

    def mend_steps(self):
        self.cluster.faults.clear()

    def repair(self):
        """Give all nodes power, network and corosync again."""
        for node in self.cluster.nodes.values():
            if not node.powered:
                self.cluster.power_on(node)
            elif not (node.linked and node.member) and not node.shutting_down:
                self.cluster.reconnect(node)

    def is_whole(self):
        return all(node.up and node.member and not node.shutting_down for node in self.cluster.nodes.values())


_DISTURBANCES = (
    *(World.cut_power, World.cut_network, World.stop_corosync),
    *(World.reboot, World.reboot_later, World.migrate, World.shut_guest_down),
)
"""The deeds in which a node fails, or a person acts."""
