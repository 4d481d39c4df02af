# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Let a release store its files: ``python -m tests.releases.store CHECKOUT NAME [SCENE ...]``.

CHECKOUT ends in ``ansible_collections/pve/mobility``. Its playbooks run against its own lab. What they leave behind
becomes ``tests/releases/NAME/SCENE.json``: the text of each file by its path. ``stored.py`` unpacks it.
"""

from __future__ import annotations

import contextlib
import json
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from tests.helpers.harness import Lab
from tests.releases.stored import FOLDER, HERE
from tests.releases.surface import lab_package
from tools.area import CHECKOUT

SPEED = 15
DRAIN = "pve.mobility.evacuate_node -e node=pve1 -e pinned=stop -e parallel=1"
UPGRADE = 'pve.mobility.rolling_upgrade -e auto=true -e pinned=stop -e parallel=1 -e {"rolling_upgrade_order":["pve1"]}'
RECOVER = "pve.mobility.recover_node -e node=pve1 -e powered_off=pve1 -e exclude=120 -e parallel=1"
REMOTE = "pve.mobility.remote_migrate -e guests=web,db -e target_cluster=new"
REMOTE += " -e target_storage=fast -e target_bridge=vmbr1"
APPLY = "pve.mobility.apply -e @wanted.yml -e allow=moves,stops,removals"
SCENES = {
    "files": ("files.yml pve.mobility.replication_audit -e output={folder}/replication.json", None),
    "drain-finished": (DRAIN, None),
    "drain-moving": (DRAIN, "/migrate .*/migrate"),
    "drain-stopping": (DRAIN, "/120/status/shutdown"),
    "auto-finished": ("pve.mobility.evacuate_node -e node=pve1 -e pinned=auto", None),
    "upgrade-emptied": (UPGRADE + " -e before={folder}/before.yml", "hook"),
    "upgrade-installing": (UPGRADE, "installing on pve1"),
    "upgrade-before-restart": (UPGRADE, "(restarting|rebooting) pve1"),
    "upgrade-restarted": (UPGRADE, "/nodes/pve1/status "),
    "upgrade-verifying": (UPGRADE, "verifying pve1"),
    "frozen-upgrade": (UPGRADE + " -e pinned=auto -e stay=100", "verifying pve1"),
    "upgrade-releasing": (UPGRADE, "ending the maintenance of pve1"),
    "upgrade-settling": (UPGRADE, "checking guests and replication after pve1"),
    "upgrade-canary": (UPGRADE + " -e max_nodes=1", None),
    "upgrade-proof": (UPGRADE + " -e max_nodes=1 -e proof=true -e boot_timeout=20s", None),
    "upgrade-second-node": (UPGRADE, "/110/migrate"),
    "upgrade-homing": (UPGRADE + " -e homing=end", "2 of 2 nodes done.*/migrate"),
    "recovery-starting": (RECOVER, "/status/start"),
    "recovery-finished": (RECOVER, None),
    "partners-drain": ("pve.mobility.evacuate_node -e node=pve1 -e pinned=auto", None),
    "partners-recovery": ("pve.mobility.recover_node -e node=pve1 -e powered_off=pve1", None),
    "balanced-drain": ("pve.mobility.evacuate_node -e node=pve1 -e pinned=auto", "/migrate"),
    "limited-drain": (DRAIN + " -e bwlimit=100M", "/migrate .*/migrate"),
    "remote-detached": (REMOTE + " -e parallel=1", "/cluster/ha/resources/vm:100"),
    "remote-moving": (REMOTE + " -e parallel=1", "/remote_migrate"),
    "remote-finished": (REMOTE, None),
    "exported": ("pve.mobility.export -e dest={folder}/exported.yml", None),
    "offsite": ("pve.mobility.offsite_copies -e host=backup1 -e dataset=vault/offsite", None),
    "apply-stopping": (APPLY, "/200/status/shutdown"),
    "apply-second-guest": (APPLY, "/100/status/shutdown"),
    "upgrade-versions": (UPGRADE + " -e save_versions={folder}/versions.yml", None),
    "disk-stopping": ("pve.mobility.move_disk -e guest=dns -e storage=tank -e allow_stop=true", "/200/status/shutdown"),
    "pages-moving": ("pve.mobility.migrate -e guest=dns -e target=pve2", "/200/migrate"),
    "layout-moved": ("to-zfs.yml", "/move_disk"),
    "layout-copying": ("to-zfs.yml", "/cluster/replication"),
    "layout-migrating": ("to-pve3.yml", "/cluster/replication"),
    "pools-paused": ("to-fast.yml", "/move_disk .*/move_disk"),
    "pools-exported": ("pve.mobility.export -e layouts={folder}/exported.yml", None),
}
"""The arguments of ansible-playbook, and after which writes to the API it is killed (see ``_written``)."""
CLUSTERS = {
    "frozen": HERE / "preferred.yml",
    "partners": HERE / "partners.yml",
    "balanced": HERE / "balanced.yml",
    "pages": HERE / "pages.yml",
    "layout": HERE / "layouts.yml",
    "pools": HERE / "pools.yml",
    "remote": "two-clusters",
    "auto": CHECKOUT / "docs" / "labs" / "installer.yml",
    **dict.fromkeys(("exported", "offsite", "apply"), HERE / "drifted.yml"),
}
"""By the first word of the scene. The others use ``cluster.yml``."""
TASKS = {
    "wanted.yml": """
pve_exact: true
zfs_storage_standard:
  tank: {pool: tank/vm, sparse: true}
replication_rules:
  - {name: web, guests: [web], replicas: [pve1, pve2], schedule: "*/15"}
""",
    "to-zfs.yml": """
- hosts: localhost
  tasks: [pve.mobility.guest_layout: {guest: web, storage: tank, replicas: [pve2]}]
""",
    "to-fast.yml": """
- hosts: localhost
  tasks: [pve.mobility.guest_layout: {guest: web, storage: fast}]
""",
    "to-pve3.yml": """
- hosts: localhost
  tasks: [pve.mobility.guest_layout: {guest: db, node: pve3}]
""",
    "before.yml": """
- copy: {content: "", dest: "{folder}/hook"}
- wait_for: {timeout: 600}
""",
    "files.yml": """
- hosts: localhost
  gather_facts: false
  tasks:
    - {pve.mobility.cluster_info: {subset: all}, register: snapshot}
    - copy: {content: "{{ snapshot | to_json }}", dest: "{folder}/snapshot.json"}
    - {pve.mobility.migrate: {guest: 110, target: pve3, wait: false}, register: started}
    - copy: {content: "{{ started.follow | to_json }}", dest: "{folder}/follow.json"}
    - pve.mobility.follow: {guests: ["{{ started.follow }}"]}
    - {pve.mobility.upgrade_plan: {pinned: stop, order: [pve1]}, register: planned}
    - copy: {content: "{{ planned.plan | to_json }}", dest: "{folder}/plan.json"}
""",
}
INVENTORY = "import {0}.node_hosts as n, pathlib, sys; n.write(pathlib.Path(sys.argv[1]), sys.argv[2], sys.argv[3:])"
WITH_OTHERS = """
import json, pathlib, sys, pve_lab.handout
pve_lab.handout.write_inventory(json.loads(sys.argv[2]), pathlib.Path(sys.argv[1]))
"""


def store(checkout: Path, scene: str, folder: Path) -> dict[str, str]:
    package = lab_package(checkout)
    serve = [sys.executable, "-m", package.name, *(["serve", "--json"] if package.name == "pve_lab" else [])]
    cluster = CLUSTERS.get(scene.partition("-")[0], HERE / "cluster.yml")
    serve += [f"--cluster={cluster}", "--port=0", f"--speed={SPEED}", f"--state={folder}/lab"]
    with subprocess.Popen(serve, cwd=package.parent, stdout=subprocess.PIPE) as server:
        try:
            lab = Lab(json.loads(server.stdout.readline()), SPEED)
            inventory = [INVENTORY.format(package.name), folder / "hosts", lab.info["control"], *lab.info["nodes"]]
            if scene.startswith(("remote", "offsite")):
                inventory = [WITH_OTHERS, folder / "hosts", json.dumps(lab.info)]
            subprocess.run([sys.executable, "-c", *inventory], cwd=package.parent, check=True)
            if "recovery" in scene:
                lab.control("POST", "/node", {"node": "pve1", "action": "power-off"})
                lab.control("POST", "/advance", {"seconds": 300})
            _play(checkout, scene, folder, lab)
            # A cluster finishes its tasks without the controller.
            lab.control("POST", "/advance", {"seconds": 300})
        finally:
            server.terminate()
    patterns = ["*.json", "exported.yml", "versions.yml", "lab/**/*", "state/**/*"]
    if scene.startswith("apply"):
        patterns.append("wanted.yml")
    files = [path for pattern in patterns for path in folder.glob(pattern)]
    return {
        str(path.relative_to(folder)): path.read_text(encoding="utf-8").replace(str(folder), FOLDER)
        for path in sorted(files)
        if path.is_file() and "tls" not in path.parts
    }


def _play(checkout: Path, scene: str, folder: Path, lab: Lab) -> None:
    arguments, kill_after = SCENES[scene]
    for name, text in TASKS.items():
        (folder / name).write_text(text.replace("{folder}", str(folder)), encoding="utf-8")
    own = {
        "PROXMOX_HOST": ",".join(lab.info["hosts"]),
        "ANSIBLE_COLLECTIONS_PATH": str(checkout.parents[2]),
        "ANSIBLE_PIPELINING": "1",
        "XDG_STATE_HOME": str(folder / "state"),
    }
    command = ["ansible-playbook", "-i", "hosts/nodes.yml", *arguments.replace("{folder}", str(folder)).split()]
    with subprocess.Popen(command, cwd=folder, env=os.environ | lab.environment | own) as run:
        while kill_after and run.poll() is None:
            if (folder / "hook").exists() or re.search(kill_after, _written(lab)):
                _kill(run.pid)
                return
            time.sleep(0.2)
    assert run.returncode == 0
    assert not kill_after, "the run was not interrupted"


def _written(lab: Lab) -> str:
    """Return the paths of all writes in one line, with the sentences in which the record describes the work."""
    return " ".join(f"{row['path']} {row['params'].get('comment', '')}" for row in lab.writes()).replace("\n", " ")


def _kill(pid: int) -> None:
    """End a process and its descendants. Ansible's workers leave the process group."""
    os.kill(pid, signal.SIGSTOP)
    for path in Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            if int(path.read_text(encoding="utf-8").rpartition(")")[2].split()[1]) == pid:
                _kill(int(path.parent.name))
    os.kill(pid, signal.SIGKILL)


if __name__ == "__main__":
    for wanted in sys.argv[3:] or SCENES:
        with tempfile.TemporaryDirectory() as scratch:
            stored = json.dumps(store(Path(sys.argv[1]), wanted, Path(scratch)), indent=0, ensure_ascii=False)
        (HERE / sys.argv[2]).mkdir(exist_ok=True)
        (HERE / sys.argv[2] / f"{wanted}.json").write_text(stored + "\n", encoding="utf-8")
