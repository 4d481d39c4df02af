# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A client of Ceph, for Debian's Python: answers commands on standard input, and writes objects meanwhile."""

from __future__ import annotations

import importlib
import json
import sys
import threading
import time


def main():
    cluster = importlib.import_module("rados").Rados(conffile=sys.argv[1])
    cluster.connect()
    written = []

    def write():
        pool = cluster.open_ioctx("vms")
        while True:
            # A write that fails or hangs ends the count.
            pool.write_full(f"object{len(written) % 32}", b"data")
            written.append(True)
            time.sleep(0.05)

    for line in sys.stdin:
        prefix = json.loads(line)["prefix"]
        if prefix == "write":
            threading.Thread(target=write, daemon=True).start()
        if prefix in ("write", "written"):
            code, output, status = 0, str(len(written)).encode(), ""
        else:
            code, output, status = cluster.mon_command(line, b"")
        print(json.dumps([code, output.decode(), status]), flush=True)


if __name__ == "__main__":
    main()
