# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a token must be allowed to do for a configuration that arrives (command ``config`` of ``mtunnel``)."""

from __future__ import annotations

import re

from pve_lab.errors import Die, Forbidden
from pve_lab.guests.drives import drives
from pve_lab.guests.privileges import check_devices, check_keys
from pve_lab.guests.replication.jobs import mount_type
from pve_lab.pve.cluster import Cluster
from pve_lab.pve.formats import parse_property_string, parse_section_config, split_list
from pve_lab.pve.users import Identity

_WITHOUT_PRIVILEGE = "affinity arch hookscript hugepages intel-tdx ivshmem keephugepages spice_enhancements".split()


def check_config(cluster: Cluster, type: str, vmid: int, values: dict[str, str], user: Identity) -> None:
    """:raises ApiFault: the token lacks a privilege, or only root@pam may set a key."""
    users = cluster.users
    (_check_vm if type == "qemu" else _check_container)(cluster, vmid, values, user)
    vnets = cluster.fs.parsed("sdn/vnets.cfg", parse_section_config)
    for key, value in values.items():
        device = parse_property_string(value, "model") if re.fullmatch(r"net\d+", key) else {}
        if bridge := device.get("bridge"):
            zone = vnets[bridge].values["zone"] if bridge in vnets else "localnetwork"
            users.require(user, f"/sdn/zones/{zone}/{bridge}/{device.get('tag', '')}".rstrip("/"), "SDN.Use")
    if users.may(user, "/", "Sys.Modify"):
        return
    access = parse_property_string(cluster.options().get("user-tag-access", ""))
    mode = access.get("user-allow", "free")
    allowed = set(split_list(access.get("user-allow-list"))) if mode != "none" else set()
    if mode == "existing":
        for entry in cluster.fs.vmlist.values():
            allowed.update(split_list(cluster.config(entry).current.get("tags")))
    for tag in split_list(values.get("tags")):
        if tag in split_list(cluster.options().get("registered-tags")) or (mode != "free" and tag not in allowed):
            raise Forbidden(f"/, Sys.Modify for modifying tag '{tag}'")


def _check_vm(cluster: Cluster, vmid: int, values: dict[str, str], user: Identity) -> None:
    for key in _WITHOUT_PRIVILEGE:
        if key in values:
            raise Die(f"only root can set '{key}' config")
    check_keys(cluster, "qemu", vmid, sorted(values.keys() - {"meta", "vmgenid"}), user)
    check_devices(values, user)
    for drive in drives(values):
        if drive.volid.startswith("/"):
            raise Die("Only root can pass arbitrary filesystem paths.")
        for name in ("Cloudinit", "CDROM") if drive.cloudinit else ("CDROM",) if drive.cdrom else ("Disk",):
            cluster.users.require(user, f"/vms/{vmid}", f"VM.Config.{name}")
    model = parse_property_string(values.get("cpu", ""), "cputype").get("cputype", "")
    if model.startswith("custom-"):
        cluster.users.require(user, f"/mapping/cpu/{model.removeprefix('custom-')}", "Mapping.Use")


def _check_container(cluster: Cluster, vmid: int, values: dict[str, str], user: Identity) -> None:
    privileged = values.get("unprivileged") != "1"
    if privileged:
        cluster.users.require(user, "/", "Sys.Modify")
    features = parse_property_string(values.get("features", "")).keys()
    mounts = {mount_type(drive.volid) for drive in drives(values, "lxc")}
    refused = {
        "mount point type bind": "bind" in mounts,
        "mount point type device": "device" in mounts,
        "configuring device passthrough": any(re.fullmatch(r"dev\d+", key) for key in values),
        "changing feature flags for privileged container": privileged and features,
        "changing feature flags (except nesting)": features - {"nesting"},
        "changing the hookscript": "hookscript" in values,
    }
    for what, applies in refused.items():
        if applies:
            raise Forbidden(f"{what} is only allowed for root@pam")
    check_keys(cluster, "lxc", vmid, sorted(values.keys() - {"arch", "meta", "startup", "unprivileged"}), user)
