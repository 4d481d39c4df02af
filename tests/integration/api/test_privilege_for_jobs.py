# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each message about the privilege for replication jobs names that of its release, and granting it helps."""

import re

import pytest

from tests.helpers.as_user import call
from tests.helpers.by_token import succeeds, token_for
from tests.helpers.wire import scratch
from tests.integration.storage.replicated_case import BLIND, CONTAINER, VM, assert_job_works, config, move, moves, start

RELEASES = [("8.4", ("/storage", "Datastore.Allocate")), ("9.2", ("/vms/100", "VM.Replicate"))]
OF_GUEST = ("VM.Audit", "VM.Config.Disk", "VM.Migrate", "VM.PowerMgmt")
WITHOUT = [*BLIND["privileges"], ("/storage", "Datastore.Audit"), *(("/vms/100", name) for name in OF_GUEST)]


@pytest.fixture(autouse=True)
def _own_folder():
    with scratch():
        yield


def named(text):
    """Return the path and the privilege that a message asks for. It names no other one for jobs."""
    assert len(set(re.findall(r"VM\.Replicate|Datastore\.Allocate\b", text))) == 1, text
    privilege, path = re.search(r"Permission is missing: (\S+) on (\S+)", text).groups()
    return path, privilege


@pytest.mark.parametrize(("release", "needed"), RELEASES)
def test_to_pause_a_job(release, needed):
    lab = start(CONTAINER, node_defaults={"release": release, "link_speed": "1Gbit"})
    refused = move(lab, allow_stop=True, privileges=WITHOUT, shells=False)
    assert named(refused["msg"]) == needed
    moves(lab, allow_stop=True, privileges=[*WITHOUT, needed], shells=False)
    assert config(lab)["mp0"].startswith("fast:")
    assert_job_works(lab)


@pytest.mark.parametrize(("release", "needed"), RELEASES)
def test_to_update_a_replica_before_a_migration(release, needed):
    def findings(privileges):
        lab = start(VM | {"disks": {"scsi0": "tank:1G"}}, "*/30", node_defaults={"release": release})
        result = succeeds(lab, "migrate", guest="100", target="pve2", sync_max_age="1s", privileges=privileges)
        return [found for found in result["findings"] if found["id"] == "replica-not-synced"]

    (found,) = findings(WITHOUT)
    assert named(f"{found['message']} {found['remedy']}") == needed
    assert not findings([*WITHOUT, needed])


@pytest.mark.parametrize("module", ["move_disk", "drain_storage", "guest_layout"])
def test_no_feature_is_advised_where_none_has_the_privilege(module):
    lab = start(VM | {"disks": {"scsi0": "tank:1G"}, "ha": True}, node_defaults={"release": "8.4"})
    options = {
        "move_disk": {"guest": "100", "disk": ["all"], "storage": "fast"},
        "drain_storage": {"storage": "tank", "targets": ["fast"]},
        "guest_layout": {"guest": "100", "storage": "fast", "accept": ["zfs-snapshots-unknown"]},
    }[module]
    refused = call(lab, module, options, token_for(lab, "everyday")).result
    assert named(refused["msg"]) == ("/storage", "Datastore.Allocate")
    assert refused["failure"]["features"] == [] and "To work as root@pam" in refused["msg"]
    assert not call(lab, module, options).failed
