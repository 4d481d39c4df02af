# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Prepare ``ansible-test sanity`` for a machine that reaches a package index, but not the internet.

Run it once for each environment: ``sh tools/enter.sh dev python .ci/offline_sanity.py``.
"""

from __future__ import annotations

import os
import re
import shutil
from importlib.resources import files
from pathlib import Path


def replace_get_pip(ansible_test: Path, cache: Path) -> None:
    """ansible-test downloads get-pip from a host of its own, unless it finds the script in its cache."""
    source = (ansible_test / "_internal" / "python_requirements.py").read_text(encoding="utf-8")
    cache.mkdir(parents=True, exist_ok=True)
    for version in set(re.findall(r"pip=['\"]([\d.]+)['\"]", source)):
        shutil.copy(Path(__file__).with_name("get_pip.py"), cache / f"get_pip_{version.replace('.', '_')}.py")


def use_released_packages(ansible_test: Path) -> None:
    """ansible-core 2.22 wants a package for Python 3.15 from GitHub. The released one is as good for other Pythons."""
    requirements = ansible_test / "_data" / "requirements" / "sanity.pylint.txt"
    text, count = re.subn(r" @ https://github.com/\S+", "", requirements.read_text(encoding="utf-8"))
    if count:
        requirements.write_text(text, encoding="utf-8")


def main() -> None:
    ansible_test = Path(str(files("ansible_test")))
    replace_get_pip(ansible_test, Path(os.environ["ANSIBLE_HOME"], "test", "cache"))
    use_released_packages(ansible_test)


if __name__ == "__main__":
    main()
