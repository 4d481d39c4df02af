#!/usr/bin/python3
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""gcc for the build of ZFS, with precompiled headers. Without them, most of the time goes to the kernel's headers."""

from __future__ import annotations

import fcntl
import hashlib
import os
import subprocess
import sys
from pathlib import Path

_NAMES = ("-DKBUILD_MODNAME=", "-D__KBUILD_MODNAME=")


def main(arguments: list[str]) -> int:
    source = os.path.abspath(arguments[-1])
    if "-c" in arguments and "-DMODULE" in arguments and source.endswith(".c"):
        if "/module/" not in source:
            # A probe of configure. All begin with this header, and none is loaded, so they can share a name.
            nameless = [word for word in arguments if not word.startswith(_NAMES)]
            return _compile(['-DKBUILD_MODNAME="probe"', "-D__KBUILD_MODNAME=probe", *nameless], "linux/module.h")
        own_headers = any(part in source for part in ("/spl/", "/zstd/", ".mod.c", "module-common"))
        if not own_headers and _compile(arguments, "sys/zfs_context.h") == 0:
            return 0
    return subprocess.call(["gcc", *arguments])


def _compile(arguments: list[str], common: str) -> int:
    """Compile one file, with the common header precompiled once for each set of flags."""
    flags, of_the_file, included = [], [], []
    words = iter(arguments[:-1])
    for word in words:
        if word == "-include":
            included.append(os.path.abspath(next(words)))
        elif word == "-o":
            of_the_file += [word, next(words)]
        elif word.startswith("-Wp,-M"):
            of_the_file.append(word)
        elif word.startswith("-DKBUILD_BASENAME="):
            flags.append('-DKBUILD_BASENAME="zfs"')
        else:
            flags.append(word)
    header = Path("/tmp", hashlib.sha256(repr((flags, common)).encode()).hexdigest() + ".h")
    with header.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not header.exists():
            header.write_text("".join(f"#include <{name}>\n" for name in (*included, common)), encoding="utf-8")
            subprocess.call(["gcc", *flags, "-x", "c-header", header])
    return subprocess.call(["gcc", "-include", header, *flags, *of_the_file, arguments[-1]])


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
