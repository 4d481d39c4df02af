# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Any text gives a value or a refusal, and what is written from a value reads as that value."""

from __future__ import annotations

import contextlib
import json
import math

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from ansible_collections.pve.mobility.plugins.module_utils.common import propstring
from ansible_collections.pve.mobility.plugins.module_utils.common.errors import Invalid
from ansible_collections.pve.mobility.plugins.module_utils.common.quantity import (
    parse_rate_kib,
    parse_rate_mb,
    parse_seconds,
)
from ansible_collections.pve.mobility.plugins.module_utils.inputs.files import decode, parse_json
from ansible_collections.pve.mobility.plugins.module_utils.inputs.guests import select_guests
from ansible_collections.pve.mobility.plugins.module_utils.model.replication import schedule

from .made_guests import GUESTS

seeded = settings(derandomize=True, max_examples=200, database=None)


def made_of(words):
    """Text that is nearly right finds more than any text does."""
    odd = [" ", "\u00a0", "\n", "\0", "²", "\u0663", "\u212a", "9" * 400, "9" * 5000]
    return st.lists(st.sampled_from([*words.split(), *odd]), max_size=6).map("".join)


@pytest.mark.parametrize(
    ("parse", "text", "value"),
    [
        (parse_rate_kib, "100 MB/s", 102400),
        (parse_rate_kib, "1,5\u00a0G", 1572864),
        (parse_rate_kib, "1 Gbit/s", 122070),
        (parse_rate_kib, "100Mbps", 12207),
        (parse_rate_mb, "1 Gbit/s", 125),
        (parse_rate_mb, "1.5G", 1500),
        (parse_rate_mb, "8.2M", 8.2),
        (parse_rate_mb, "100 MiB/s", 104.8576),
        (parse_seconds, "15 Min", 900),
        (parse_seconds, "1,5 hours", 5400),
        (parse_seconds, "2w", 1209600),
    ],
)
def test_quantities_as_people_write_them(parse, text, value):
    assert parse(text) == value


@pytest.mark.parametrize(
    ("parse", "text"),
    [
        (parse_rate_kib, "1,000M"),
        (parse_rate_kib, "1.000"),
        (parse_rate_mb, "12,500"),
        (parse_rate_kib, "100Mb/s"),
        (parse_seconds, "3,600s"),
    ],
)
def test_an_ambiguous_quantity_is_refused(parse, text):
    with pytest.raises(ValueError, match="is ambiguous: write"):
        parse(text)


@seeded
@given(made_of("0 1 15 000 . , - e inf nan s m min h M G iB b bit /s"))
def test_a_quantity_is_a_finite_number_or_refused_in_our_words(text):
    for parse in (parse_seconds, parse_rate_kib, parse_rate_mb):
        try:
            outcome = math.isfinite(parse(text))
        except ValueError as refusal:
            outcome = ": give " in str(refusal) or ": write " in str(refusal)
        assert outcome


@seeded
@given(st.integers(0, 9999), st.integers(0, 59), st.sampled_from(["", " "]))
def test_quantities_keep_their_value(large, small, blank):
    assert parse_seconds(blank.join(map(str, (large, "h", small, "min")))) == large * 3600 + small * 60
    assert parse_rate_kib(f"{large}{blank}MiB/s") == large * 1024


@seeded
@given(made_of("100 105 - , ; = tags= node= vmids= names= web * ? [ ] pve1 '"))
def test_a_selector_gives_each_guest_once_or_is_refused(text):
    with contextlib.suppress(Invalid):
        found = select_guests(text, GUESTS)
        assert len(found) == len(set(found) & set(GUESTS))


@seeded
@given(st.lists(st.sampled_from(GUESTS), unique=True), st.sampled_from([",", " ", ", ", ";", "\n"]), st.booleans())
def test_listed_guests_keep_their_order(guests, separator, by_name):
    typed = separator.join(guest.name if by_name else str(guest.vmid) for guest in guests)
    assert list(select_guests(typed, GUESTS)) == guests


@seeded
@given(made_of("* */ / : .. , - 0 5 15 24 60 2:30 mon fri daily UTC"))
def test_a_schedule_is_unknown_or_has_a_normal_form(text):
    event = schedule.parse_schedule(text)
    assert event is None or schedule.parse_schedule(schedule.format_schedule(event)) == event


@seeded
@given(made_of("size = , 8 G . inf 1e999 tank:vm-1 ;"))
def test_a_property_string_reads_the_same_when_it_is_written_again(text):
    found = propstring.parse_properties(text, "volume")
    assert propstring.parse_properties(",".join(f"{key}={value}" for key, value in found.items())) == found
    for key, value in found.items():
        assert (propstring.parse_size(value) or 0) >= 0
        assert isinstance(propstring.parse_int(found, key), int)


@pytest.mark.many_cases
@seeded
@given(
    st.lists(st.sampled_from(["web", "Büro", "São Paulo", "Сервер", "日本語", "pve1 → pve2", "€ 5", "😀"]), max_size=9),
    st.sampled_from(["utf-8", "utf-8-sig", "utf-16", "utf-32"]),
)
def test_json_keeps_its_value_in_any_encoding(notes, encoding):
    value = {"version": 7, "guests": [{"vmid": 100, "name": "web", "description": note} for note in notes]}
    assert parse_json(decode(json.dumps(value, ensure_ascii=False).encode(encoding), "plan").text, "plan") == value


def test_json_that_quotes_the_output_of_ansible_is_left_alone():
    assert parse_json('{"a":"b | SUCCESS => {}"}', "plan") == {"a": "b | SUCCESS => {}"}
