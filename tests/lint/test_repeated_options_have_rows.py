# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The options that printed commands repeat are exactly those that the tests in ``tests/integration/options`` paste."""

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.drain import unfinished
from ansible_collections.pve.mobility.plugins.module_utils.execution.drain.request import DrainRequest
from ansible_collections.pve.mobility.plugins.module_utils.execution.move import repeated
from ansible_collections.pve.mobility.plugins.plugin_utils import commands
from tests.integration.options.repeated_table import DRAIN, HOMECOMING, RECOVERY, RETURN, ROWS, UPGRADE
from tests.integration.options.run_arguments import LOGIN_VARIABLES, OF_LOGIN, OF_UPGRADE


def names_in_rows(*works):
    return {row.name for row in ROWS if set(works).intersection(row.works)}


def recorded(kind):
    return {*repeated._LIMITS, *repeated._OF_ONE_RUN[kind], repeated._THRESHOLDS[kind]}


def test_each_option_of_a_drain_has_a_row():
    binding = {variable for variable, _default in unfinished._DRAIN_VARIABLES.values()}
    assert names_in_rows(DRAIN) == recorded("drain") | binding


def test_the_command_has_each_option_that_a_drain_must_be_resumed_with():
    assert unfinished._DRAIN_VARIABLES.keys() == DrainRequest("pve1").binding_options.keys()


def test_each_limit_of_a_return_has_a_row():
    assert names_in_rows(RETURN) == {*repeated._LIMITS, "exclude"} - {"target_storage"}


def test_each_option_of_an_upgrade_has_a_row():
    assert names_in_rows(UPGRADE) == recorded("upgrade")


def test_each_option_of_a_recovery_has_a_row():
    """One test has all its limits."""
    assert names_in_rows(RECOVERY, HOMECOMING) - set(repeated._LIMITS) == set(repeated._OF_ONE_RUN["recovery"])


@pytest.mark.parametrize(
    ("tested", "in_source"),
    [
        ([name.removeprefix("rolling_upgrade_") for name in OF_UPGRADE], commands._OF_UPGRADE.split()),
        (OF_LOGIN, [*commands._FLAGS, *commands._OPTIONS]),
        (LOGIN_VARIABLES, [*commands._FOR_SSH, *commands._CLUSTER, *commands._ACCOUNT]),
    ],
    ids=["homing", "login", "login variables"],
)
def test_each_argument_of_a_run_has_a_value(tested, in_source):
    assert set(tested) == set(in_source)
