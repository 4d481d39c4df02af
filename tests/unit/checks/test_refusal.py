# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The order and the grouping of the causes of a refusal."""

from ansible_collections.pve.mobility.plugins.module_utils.checks.finding import block
from ansible_collections.pve.mobility.plugins.module_utils.checks.refusal import describe_causes


def test_certain_causes_come_first_and_those_of_a_kind_share_a_line():
    doubtful = block("cpu-host", "other CPU", "restart it").unsure("it may work")
    first, second = describe_causes([doubtful, block("usb", "usb0", "unplug it"), block("usb", "usb1", "unplug it")])
    assert first == "usb0; usb1 (usb); unplug it"
    assert "accept=cpu-host" in second
