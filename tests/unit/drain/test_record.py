# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the record of a drain holds, and what its options have to be."""

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.drain import record, unfinished
from ansible_collections.pve.mobility.plugins.module_utils.execution.drain.request import DrainRequest, ModeOptions
from ansible_collections.pve.mobility.plugins.module_utils.model.records.record import (
    WorkRecord,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.policy import Pinned, Policy
from tests.unit.api.canned import outcome
from tests.unit.move.canned import Canned


@pytest.mark.parametrize(
    ("kind", "options", "journal"),
    [("drain", {"a": "b"}, "j"), ("drain", {"a": "b", "c": "\n"}, ""), ("drain", 5, ""), ("upgrade", {}, "")],
)
def test_only_sound_data_names_the_open_moves(kind, options, journal):
    assert record.open_moves(WorkRecord(kind, data={"journal": "j", "options": options})).journal == journal


@pytest.mark.parametrize(
    ("rows", "node", "path"),
    [
        ([{"type": "node", "name": "pve1"}, {"type": "cluster", "name": "prod"}], "pve1", ("prod", "drain-pve1.jsonl")),
        ([{"type": "x"}, {"type": "node", "name": "pve1"}], "", ("pve1", "drain-step-2.jsonl")),
        (None, "a", ("cluster", "drain-a.jsonl")),
    ],
)
def test_each_cluster_and_node_has_its_own_journal(rows, node, path):
    assert record.default_journal(Canned({"/cluster/status": rows}), DrainRequest(node, step=2)).parts[-2:] == path


def test_a_journal_without_a_plan_fits_any_cluster():
    assert outcome(record.require_same_cluster, None, None, "The journal") is None


@pytest.mark.parametrize(
    ("mode", "pinned", "require_empty", "maintenance", "flags"),
    [
        (ModeOptions(), Pinned.AUTO, True, True, (True, True)),
        (None, Pinned.AUTO, True, True, (False, False)),
        (ModeOptions(True), Pinned.AUTO, True, False, (False, False)),
        (ModeOptions(), Pinned.STOP, True, False, (False, False)),
        (ModeOptions(), Pinned.AUTO, False, False, (False, False)),
    ],
)
def test_when_the_role_chooses_and_switches_maintenance_mode(mode, pinned, require_empty, maintenance, flags):
    request = DrainRequest(
        "pve1", Policy(pinned=pinned), mode=mode, require_empty=require_empty, maintenance=maintenance
    )
    assert (request.chooses_mode, request.switches_mode) == flags


def test_the_command_has_each_option_that_a_drain_must_be_resumed_with():
    assert unfinished._DRAIN_VARIABLES.keys() == DrainRequest("pve1").binding_options.keys()
