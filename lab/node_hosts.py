# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write an inventory of the nodes of a running lab, and print its path. Deprecated: pve-lab serve writes one."""

import argparse
from pathlib import Path

from pve_lab.cluster_file import ClusterFileError
from pve_lab.cluster_file.files import read_json
from pve_lab.node_hosts import write

if __name__ == "__main__":
    parser = argparse.ArgumentParser(prog="python -m lab.node_hosts", description=__doc__)
    parser.add_argument("--info", type=Path, required=True, help="the file that the lab's --info has written")
    parser.add_argument("--folder", type=Path, required=True, help="where to write")
    options = parser.parse_args()
    try:
        info = read_json(options.info)
        print(write(options.folder.absolute(), info["control"], info["nodes"]))
    except (KeyError, TypeError):
        parser.error(f"{options.info} was not written by the lab's --info")
    except (ClusterFileError, OSError) as error:
        parser.error(str(error))
