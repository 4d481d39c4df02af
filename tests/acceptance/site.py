# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Connect to the cluster that the user has given, or start the lab."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from pve_lab.handout import write_inventory
from tests.acceptance.cluster import Cluster, ClusterError, read_inventory
from tests.acceptance.lab import LabCluster, cluster_file
from tests.acceptance.stage import Stage, Unsuitable, without_zfs
from tests.helpers.harness import Lab, running_lab
from tools.area import COLLECTIONS

_NEEDED = ("PROXMOX_HOST", "PROXMOX_USER", "PROXMOX_TOKEN_ID", "PROXMOX_TOKEN_SECRET")
_OF_A_HOST = {
    "PROXMOX_USER": "pve_api_user",
    "PROXMOX_TOKEN_ID": "pve_api_token_id",
    "PROXMOX_TOKEN_SECRET": "pve_api_token_secret",
    "PROXMOX_CA_PATH": "pve_ca_path",
}


@dataclass(frozen=True, slots=True, kw_only=True)
class Site:
    """:ivar remote: a second cluster. :ivar remote_host: the inventory host with its connection."""

    cluster: Cluster
    inventory: Path
    offsite_host: str | None
    remote: Cluster | None
    remote_host: str | None


def collections_to_test() -> Path:
    """:raises Unsuitable: the user's folder does not have the collection."""
    folder = Path(os.environ.get("ACCEPTANCE_COLLECTIONS") or COLLECTIONS).expanduser().resolve()
    if not (folder / "ansible_collections/pve/mobility").is_dir():
        raise Unsuitable(f"{folder} has no ansible_collections/pve/mobility. Correct COLLECTIONS.")
    return folder


@contextmanager
def open_site(folder: Path) -> Iterator[Site]:
    """:raises Unsuitable: the suite cannot or must not use the cluster. Nothing was changed."""
    if inventory := os.environ.get("ACCEPTANCE_INVENTORY"):
        yield _checked(_genuine(Path(inventory).expanduser().resolve()))
        return
    with running_lab(cluster_file(zfs=not without_zfs())) as lab:
        inventory = write_inventory(lab.info, folder / "lab")
        remote = LabCluster(Lab(lab.info["remote"], lab.speed))
        yield _checked(
            Site(cluster=LabCluster(lab), inventory=inventory, offsite_host="backup", remote=remote, remote_host="far")
        )


def _checked(site: Site) -> Site:
    for cluster in filter(None, (site.cluster, site.remote)):
        try:
            Stage(cluster).refuse_other_guests()
            for node in cluster.nodes:
                cluster.run(node, "hostname")
        except ClusterError as error:
            raise Unsuitable(f"The cluster cannot be used: {error}") from None
    if len(site.cluster.nodes) < 2:
        raise Unsuitable("The cluster has one node. The suite needs at least two.")
    return site


def _genuine(inventory: Path) -> Site:
    if missing := [name for name in _NEEDED if not os.environ.get(name)]:
        raise Unsuitable(f"Set {', '.join(missing)} for the test cluster, with an API token of root@pam.")
    if not inventory.exists():
        raise Unsuitable(f"The inventory {inventory} does not exist. Correct INVENTORY.")
    groups, hosts = read_inventory(inventory)
    connection = {name: value for name, value in os.environ.items() if name.startswith(("PROXMOX_", "PVE_MOBILITY_"))}
    remote, remote_host = None, next(iter(groups.get("acceptance_remote", [])), None)
    if remote_host is not None:
        variables = hosts[remote_host]
        if missing := sorted({"pve_api_host", *_OF_A_HOST.values()} - {"pve_ca_path"} - variables.keys()):
            raise Unsuitable(f"Set {', '.join(missing)} for {remote_host} in {inventory}.")
        addresses = variables["pve_api_host"]
        other = {name: variables[variable] for name, variable in _OF_A_HOST.items() if variable in variables}
        other["PROXMOX_HOST"] = addresses if isinstance(addresses, str) else ",".join(addresses)
        remote = Cluster(other, hosts)
    return Site(
        cluster=Cluster(connection, hosts),
        inventory=inventory,
        offsite_host=next(iter(groups.get("pve_offsite", [])), None),
        remote=remote,
        remote_host=remote_host,
    )
