# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Files that released versions have stored, with the state of the lab that goes with them. See ``store.py``."""

from __future__ import annotations

import hashlib
import json
import ssl
from pathlib import Path

from pve_lab.http.ca import Authority
from pve_lab.state_dir import load_state
from tests.helpers.client import Lab

HERE = Path(__file__).parent


def releases_with(scene: str) -> list[str]:
    return sorted(path.parent.name for path in HERE.glob(f"*/{scene}.json"))


WITH_RECORD = releases_with("recovery-finished")
"""Those that keep a record in the cluster. They also recover nodes, and move guests between clusters."""
RECORD_FORMATS = dict.fromkeys(WITH_RECORD, 4) | {
    "308d03b2": 1,
    "1.0.0": 2,
    "1.1.0": 3,
    "2.0.0": 11,
    "2.1.0": 11,
    "2.2.0": 11,
}
WITH_CLUSTER_FILE = releases_with("exported")
"""Those that export and apply cluster files, and note their offsite jobs."""
FOLDER = "@FOLDER@"
_CA = "lab/etc/pve/pve-root-ca.pem"


def unpack(release: str, scene: str, folder: Path) -> Lab:
    """Write the files, and return their cluster in this process.

    ``folder/state`` is ``XDG_STATE_HOME``. ``running_lab(folder / "lab", option="state")`` serves the cluster.
    """
    files = json.loads((HERE / release / f"{scene}.json").read_text(encoding="utf-8"))
    replaced = {FOLDER: str(folder)}
    if _CA in files:
        # No private key is stored, so the cluster gets a new CA, and the files get its fingerprint.
        new = Authority(folder / "lab/tls").ca_file.read_text(encoding="ascii")
        replaced |= {files[_CA]: new, _fingerprint(files[_CA]): _fingerprint(new)}
        # Records in files are in a folder that is named after it.
        before, after = (_fingerprint(text).replace(":", "")[:16] for text in (files[_CA], new))
        files = {name.replace(before, after): text for name, text in files.items()}
    for name in files:
        for old, new in replaced.items():
            files[name] = files[name].replace(old, new)
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(files[name], encoding="utf-8")
    return Lab(load_state(folder / "lab"))


def _fingerprint(certificate: str) -> str:
    return hashlib.sha256(ssl.PEM_cert_to_DER_cert(certificate)).digest().hex(":").upper()
