# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each command in the source has run in a test of this folder. ``conftest.py`` makes that test the last one."""

from pathlib import Path

from tests.helpers.prerequisites import skip_because
from tests.system.programs.shells.census import ADVICE, Command, commands


def test_each_command_has_run_in_a_real_shell(logged, request):
    chosen = {item.path for item in request.session.items}
    skip_because("" if chosen >= set(Path(__file__).parent.glob("test_*.py")) else "it needs all tests of its folder")
    sent = (item for item in commands() if not item.text.startswith(ADVICE.get(item.file, ())))
    missing = [f"{item.file}: {item.text}" for item in sent if not item.is_among(logged)]
    assert not missing, "No test in tests/system/programs/shells runs these:\n" + "\n".join(missing)


def test_new_commands_are_found_and_matched_by_all_their_words(tmp_path):
    source = 'host.read("zfs", "get", name)\nLINE = f"[ -e {path} ] && rm -rf {path}"\nraise Error("zfs get failed")\n'
    (tmp_path / "new.py").write_text(source)
    assert commands(tmp_path) == [Command("new.py", "[ -e … ] && rm -rf …"), Command("new.py", "zfs get …")]
    assert [item.is_among({"zfs get tank", "rm -rf /tmp/x"}) for item in commands(tmp_path)] == [False, True]
