# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Input beyond a limit ends in one sentence, within 1 GB of memory and 10 s of processor time."""

from __future__ import annotations

import os
import subprocess
import sys

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.common.errors import Invalid
from ansible_collections.pve.mobility.plugins.module_utils.inputs import limits
from ansible_collections.pve.mobility.plugins.plugin_utils.wanted import read_cluster_file
from pve_lab.cluster_file import files as lab_limits
from tools.area import CHECKOUT, COLLECTIONS

CAPS = """
import resource, sys
resource.setrlimit(resource.RLIMIT_CPU, (10, 10))
if sys.platform == "linux":
    resource.setrlimit(resource.RLIMIT_AS, (10**9, 10**9))
"""
COLLECTION = """
from ansible_collections.pve.mobility.plugins.module_utils.inputs.files import Invalid, read_json
try:
    read_json(sys.argv[1], "snapshot")
except Invalid as refusal:
    sys.exit(refusal.message)
"""
LAB = "from pve_lab.cluster_file.__main__ import main\nsys.exit(main(['{}', sys.argv[1]]))"
READERS = {"collection": COLLECTION, "snapshot": LAB.format("copy"), "cluster": LAB.format("check")}
ALIASES = "a0: &a0 [x]\n" + "".join(f"a{n + 1}: &a{n + 1} [{f'*a{n},' * 10}]\n" for n in range(10))
CONTENT = {
    "large": lambda file: file.truncate(300 * 10**6),
    "deep": lambda file: file.write("[" * 10**6),
    "many": lambda file: file.write("[" + "{}," * 10**7 + "{}]"),
    "aliases": lambda file: file.write(ALIASES),
    "long aliases": lambda file: file.write(f"a: &a {'x' * 10**6}\nnodes: [{'*a,' * 10**4}]"),
}


@pytest.mark.parametrize(
    ("reader", "content"),
    [(reader, name) for reader in READERS for name in CONTENT if reader == "cluster" or "aliases" not in name],
)
@pytest.mark.many_cases
def test_a_file_beyond_a_limit_is_refused(tmp_path, reader, content):
    path = tmp_path / "input"
    with path.open("w") as file:
        CONTENT[content](file)
    command = [sys.executable, "-c", CAPS + READERS[reader], path]
    environment = os.environ | {"PYTHONPATH": str(COLLECTIONS)}
    done = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    path.unlink()
    (sentence,) = done.stderr.splitlines()
    assert done.returncode > 0
    assert str(path) in sentence and "the limit of" in sentence


CLUSTER_FILES = {
    "many": (lambda: "a: [" + "1," * 3 * 2**20 + "]", "400,000 values"),
    "only JSON": (lambda: '["\\ud83d\\ude00",' + "1," * 2**20 + "1]", "400,000 values"),
    "aliases": (lambda: ALIASES, "400,000 values"),
    "long aliases": (lambda: f"a: &a {'x' * 10**6}\nb: [{'*a,' * 10}]", "8 MiB"),
    "deep": (lambda: "[" * 10**5, "50 levels"),
    "deep aliases": (lambda: "- &a0 x\n" + "".join(f"- &a{n + 1} [*a{n}]\n" for n in range(60)), "50 levels"),
    "circle": (lambda: "a: &a [*a]", "50 levels"),
}


@pytest.mark.parametrize("name", CLUSTER_FILES)
@pytest.mark.many_cases
def test_a_cluster_file_is_measured_before_it_is_loaded(tmp_path, name):
    content, limit = CLUSTER_FILES[name]
    (tmp_path / "cluster.yml").write_text(content())
    with pytest.raises(Invalid, match=f"the limit of {limit}"):
        read_cluster_file(tmp_path / "cluster.yml")


def test_a_cluster_file_may_have_a_rule_for_each_of_5000_guests(tmp_path):
    text = "usual: &usual {replicas: [pve1, pve2, pve3], schedule: '*/15', rate: 50}\nreplication_rules:\n"
    text += "".join(f"- {{<<: *usual, name: r{vmid}, guests: [{vmid}]}}\n" for vmid in range(100, 5100))
    (tmp_path / "cluster.yml").write_text(text)
    assert read_cluster_file(tmp_path / "cluster.yml") == text


def test_the_page_states_every_limit():
    page = (CHECKOUT / "docs/docsite/rst/input.rst").read_text(encoding="utf-8")
    for name, value in (*vars(limits).items(), *vars(lab_limits).items()):
        if name.startswith("MAX_"):
            assert (f" {value // 2**20} MiB" if name.endswith("BYTES") else f" {value:,} ") in page, name
