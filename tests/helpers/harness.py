# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Start a lab, run a playbook against it, and keep what was said and sent."""

from __future__ import annotations

import json
import os
import ssl
import sys
import urllib.request
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from threading import Thread
from typing import Any

import yaml

from pve_lab import node_hosts
from tests.helpers.ready import run, start_lab
from tests.helpers.schema import PATHS, Schema
from tests.helpers.uneven import uneven, with_domain
from tools.area import AREA, CHECKOUT

INTEGRATION = CHECKOUT / "tests" / "integration"
SPEED = 30.0
"""Virtual seconds per second: fast enough for tests, slow enough for a loaded machine to keep polling."""
HUNG = 3600.0
"""Seconds after which something that a test waits for is taken for hung. No result depends on them."""


def trusting(ca: str) -> ssl.SSLContext:
    """Return what trusts the CA of a lab or of a cluster. From Python 3.13 on, the default refuses most of these."""
    context = ssl.create_default_context(cafile=ca)
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    return context


@dataclass(slots=True)
class Lab:
    """A running lab and the way to it."""

    info: dict[str, Any]
    speed: float

    @property
    def environment(self) -> dict[str, str]:
        """What a client needs to reach it: the environment variables that the collection documents."""
        return {
            "PROXMOX_HOST": self.info["hosts"][0],
            "PVE_MOBILITY_HOSTS": ",".join(self.info["hosts"]),
            "PROXMOX_USER": self.info["token_id"].partition("!")[0],
            "PROXMOX_TOKEN_ID": self.info["token_id"].partition("!")[2],
            "PROXMOX_TOKEN_SECRET": self.info["token_secret"],
            "PROXMOX_CA_PATH": self.info["ca"],
            "PVE_MOBILITY_SPEED": str(self.speed),
        }

    def control(self, method: str, path: str, body: Mapping[str, Any] | None = None) -> Any:
        """Ask the lab's control path, which is not part of the API."""
        request = urllib.request.Request(
            f"{self.info['control']}{path}",
            method=method,
            data=None if body is None else json.dumps(body).encode(),
            headers={"Content-Type": "application/json"},
        )
        context = trusting(self.info["ca"]) if request.type == "https" else None
        with urllib.request.urlopen(request, context=context, timeout=HUNG) as answer:
            text = answer.read()
        return json.loads(text) if text else None

    def api(self, path: str, host: int = 0) -> Any:
        """Data of a GET, asked as an outside observer would. :param host: which of the nodes is asked."""
        return self._ask("GET", path, host)

    def delete(self, path: str) -> Any:
        """A call that somebody else makes."""
        return self._ask("DELETE", path, 0)

    def post(self, path: str, host: int = 0) -> Any:
        """A call that somebody else makes."""
        return self._ask("POST", path, host)

    def _ask(self, method: str, path: str, host: int) -> Any:
        request = urllib.request.Request(
            f"https://{self.info['hosts'][host]}/api2/json{path}",
            method=method,
            headers={"Authorization": f"PVEAPIToken={self.info['token_id']}={self.info['token_secret']}"},
        )
        context = trusting(self.info["ca"])
        with urllib.request.urlopen(request, context=context, timeout=HUNG) as answer:
            return json.loads(answer.read())["data"]

    def requests(self, since: int = 0) -> list[dict[str, Any]]:
        """API requests that the lab has answered, oldest first."""
        rows: list[dict[str, Any]] = self.control("GET", f"/requests?since={since}")["requests"]
        return rows

    def writes(self) -> list[dict[str, Any]]:
        return [row for row in self.requests() if row["write"]]


@contextmanager
def running_lab(
    cluster: Path | Mapping[str, Any],
    speed: float = SPEED,
    check: bool = True,
    *,
    option: str = "cluster",
    state: Path | None = None,
) -> Iterator[Lab]:
    """Serve a cluster; at the end every request that was sent is held against the published schema.

    :param option: ``snapshot`` if that is what ``cluster`` is.
    """
    AREA.mkdir(parents=True, exist_ok=True)
    if isinstance(cluster, Mapping):
        path = AREA / f"cluster-{os.getpid()}.yml"
        path.write_text(yaml.safe_dump(uneven(cluster), sort_keys=False), encoding="utf-8")
    else:
        path = cluster
    kept = [f"--state={state}"] if state else []
    process, said = start_lab(["serve", "--json", "--port=0", f"--{option}={path}", f"--speed={speed}", *kept])
    try:
        line = said.readline()
        assert line, f"the lab did not start with {path}"
        lab = Lab(json.loads(line), speed)
        yield lab
        assert not lab.control("GET", "/twice")["twice"]
        if check and PATHS.exists():
            wrong = sorted(set(Schema().violations(lab.requests())))
            assert not wrong, "requests that Proxmox VE does not publish:\n" + "\n".join(wrong)
    finally:
        process.terminate()
        process.join()
        said.close()
        if isinstance(cluster, Mapping):
            path.unlink(missing_ok=True)


@dataclass(slots=True)
class Outcome:
    """How a playbook ended and what it printed."""

    code: int
    text: str

    def __contains__(self, part: str) -> bool:
        return part in self.text


def play(
    playbook: Path | str,
    lab: Lab,
    *arguments: str,
    variables: Mapping[str, Any] | None = None,
    environment: Mapping[str, str] | None = None,
    inventory: Path | None = None,
    folder: Path = INTEGRATION,
) -> Outcome:
    """Run a playbook on the controller against the lab, as an operator would.

    :param folder: where the operator is.
    :param inventory: of :mod:`pve_lab.node_hosts`, whose hosts have a Python of their own.
    """
    given = dict(variables or {})
    # The collection's playbooks warn of variables that neither they nor their hooks use.
    if ".yml" in f"{playbook} {arguments} {given}":
        given = stage(lab) | given
    if inventory is None:
        command = ["ansible-playbook", "-i", "localhost,", "-c", "local", str(playbook), *arguments]
        given = {"ansible_python_interpreter": sys.executable, **given}
    else:
        command = ["ansible-playbook", "-i", str(inventory), str(playbook), *arguments]
    command += ["-e", json.dumps(given)]
    done = run(command, folder, {**controller(lab), **(environment or {})}, HUNG)
    return Outcome(done.returncode, done.stdout + done.stderr)


def inventory_of(lab: Lab, folder: Path) -> Path:
    """Write an inventory with the nodes of a lab, for SSH."""
    path = node_hosts.write(folder, lab.info["control"], lab.info["nodes"])
    hosts = json.loads(path.read_bytes())["pve_nodes"]["hosts"]
    path.write_text(json.dumps({"pve_nodes": {"hosts": with_domain(hosts)}}), encoding="utf-8")
    return path


def controller(lab: Lab) -> dict[str, str]:
    """The environment in which an operator runs Ansible."""
    return {
        **os.environ,
        # Tables wrap their cells to the width of the terminal.
        "COLUMNS": "2000",
        **lab.environment,
    }


def stage(lab: Lab) -> dict[str, Any]:
    """Variables by which a test playbook sets the stage; a genuine cluster's inventory gives ``stage: ssh``."""
    return {"stage": "lab", "stage_url": lab.info["control"]}


@contextmanager
def webhook() -> Iterator[tuple[str, list[dict[str, str]]]]:
    """The address of a webhook, and the messages that it gets. It does not know addresses that end with ``gone``."""
    got: list[dict[str, str]] = []

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            got.append(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
            self.send_response(404 if self.path.endswith("gone") else 200)
            self.end_headers()

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}/secret-token", got
        server.shutdown()
