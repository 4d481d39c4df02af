# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``pve-lab``: a simulated cluster to use (serve), for one command (rehearse), or for Molecule (scenario)."""

from __future__ import annotations

import argparse
import asyncio
import errno
import json
import signal
import sys
import tempfile
from pathlib import Path
from typing import Any

from pve_lab import __version__, scenario
from pve_lab.cluster_file import ClusterFileError, load
from pve_lab.handout import describe, hand_out
from pve_lab.http.ca import Authority
from pve_lab.http.server import Server
from pve_lab.pve.cluster import Cluster
from pve_lab.rehearsal import command as rehearsal
from pve_lab.rehearsal.phrases import PHRASES
from pve_lab.source import SHIPPED, read_cluster
from pve_lab.state_dir import StateError, is_state, load_state, save


def main(argv: list[str] | None = None) -> int:
    """0 after a clean end, 2 for invalid input."""
    options = _parser().parse_args(argv)
    try:
        return int(options.run(options))
    except (ClusterFileError, StateError, ValueError) as error:
        return _complain(str(error))
    except OSError as error:
        return _complain(f"cannot write {error.filename}: {error.strerror}")


def _complain(sentence: str) -> int:
    print(f"pve-lab: {sentence}", file=sys.stderr)
    return 2


# ---------------------------------------------------------------- options


def _speed(text: str) -> float:
    if text == "jump":
        return 0.0
    try:
        speed = float(text)
    except ValueError:
        speed = 0.0
    if not 0 < speed <= 1e6:
        raise argparse.ArgumentTypeError(f"'{text}' is not a speed (a number of virtual seconds per second, or jump)")
    return speed


def _pace(text: str) -> float:
    speed = _speed(text)
    if not speed:
        raise argparse.ArgumentTypeError("a rehearsal needs a speed in virtual seconds per second")
    return speed


def _port(text: str) -> int:
    if not text.isdecimal() or int(text) > 65535:
        raise argparse.ArgumentTypeError(f"'{text}' is not a port (0 to 65535)")
    return int(text)


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="pve-lab", description="Simulate a Proxmox VE cluster.")
    parser.add_argument("--version", action="version", version=f"%(prog)s {__version__}")
    commands = parser.add_subparsers(metavar="serve|rehearse|scenario", required=True)
    _add_serve(commands)
    _add_rehearse(commands)
    _add_scenario(commands)
    return parser


def _add_cluster(
    command: argparse.ArgumentParser, folder: str = "pve-lab", default: str | None = "three-nodes"
) -> None:
    source = command.add_mutually_exclusive_group(required=default is None)
    source.add_argument("--snapshot", type=Path, metavar="FILE", help="snapshot of a cluster, from cluster_info")
    source.add_argument(
        "--cluster",
        default=default,
        metavar="FILE|NAME",
        help=f"cluster file, or one of {', '.join(SHIPPED)}" + (" (default: %(default)s)" if default else ""),
    )
    command.add_argument(
        "--folder",
        type=Path,
        default=Path(folder),
        metavar="DIR",
        help="folder for the files that the command writes (default: %(default)s)",
    )


def _add_rehearse(commands: Any) -> None:
    rehearse = commands.add_parser(
        "rehearse",
        help="run a command against a simulated cluster, and report what happened",
        description="Run a command against a simulated cluster, and report what happened to its guests.",
    )
    rehearse.set_defaults(run=lambda options: rehearsal.run(options, read_cluster(options.cluster, options.snapshot)))
    _add_cluster(rehearse)
    rehearse.add_argument(
        "--speed", type=_pace, default=40.0, metavar="X", help="virtual seconds per second (default: %(default)g)"
    )
    rehearse.add_argument(
        "--fault",
        action="append",
        default=[],
        metavar="WORDS",
        help=f"what goes wrong; can be repeated: {'; '.join(phrase.text for phrase in PHRASES)}",
    )
    rehearse.add_argument(
        "--random-faults",
        type=int,
        default=0,
        metavar="N",
        help="repeat the rehearsal N times, with a random fault each",
    )
    rehearse.add_argument(
        "--group",
        action="append",
        default=[],
        metavar="NAME[=HOSTS]",
        help="inventory group that your playbook uses: all nodes, or those given, or localhost; can be repeated",
    )
    rehearse.add_argument("--seed", type=int, default=1, metavar="N", help="of random numbers (default: %(default)s)")
    rehearse.add_argument(
        "--report", type=Path, action="append", default=[], metavar="FILE", help="report: .html, .md or .json"
    )
    rehearse.add_argument("command", nargs="+", metavar="COMMAND", help="after --: the command and its arguments")


def _add_scenario(commands: Any) -> None:
    command = commands.add_parser(
        "scenario",
        help="write a Molecule scenario that repairs the drift of a copy of your cluster",
        description="Write a Molecule scenario: pve.mobility.apply, idempotence, and pve.mobility.drift.",
    )
    command.set_defaults(run=_write_scenario)
    _add_cluster(command, folder="molecule", default=None)
    command.add_argument("--file", type=Path, required=True, help="the variables, from pve.mobility.export")
    command.add_argument("--name", default="default", help="of the scenario (default: %(default)s)")
    command.add_argument("--force", action="store_true", help="replace the files of an existing scenario")


def _write_scenario(options: argparse.Namespace) -> int:
    return scenario.run(options, read_cluster(options.cluster, options.snapshot))


def _add_serve(commands: Any) -> None:
    serve = commands.add_parser("serve", help="serve a cluster until Ctrl-C", description="Serve a simulated cluster.")
    serve.set_defaults(run=_serve_cluster)
    _add_cluster(serve)
    serve.add_argument(
        "--port",
        type=_port,
        default=8006,
        metavar="N",
        help="port of the first node, the next node has N+1 …; 0: any free ports (default: %(default)s)",
    )
    serve.add_argument("--host", default="127.0.0.1", help="address to listen on (default: %(default)s)")
    serve.add_argument(
        "--speed",
        type=_speed,
        default=1.0,
        metavar="X",
        help="virtual seconds per second, or 'jump': each request lets time run to the next event",
    )
    serve.add_argument(
        "--state",
        type=Path,
        metavar="DIR",
        help="folder to save the state to at the end; a state saved there before is used instead of the cluster file",
    )
    serve.add_argument("--json", action="store_true", help="print one line of JSON, for programs, and write no files")
    serve.add_argument("--info", type=Path, metavar="FILE", help="write the line of JSON to a file")


# ---------------------------------------------------------------- serve


def _serve_cluster(options: argparse.Namespace) -> int:
    if options.state is not None and is_state(options.state):
        cluster = load_state(options.state, speed=options.speed)
    else:
        cluster = load(read_cluster(options.cluster, options.snapshot), speed=options.speed)
    # A folder that cannot take the state is found now rather than after hours of work.
    _save(cluster, options.state)
    with tempfile.TemporaryDirectory(prefix="lab-") as scratch:
        asyncio.run(_serve(cluster, options, Path(scratch)))
    _save(cluster, options.state)
    return 0


def _save(cluster: Cluster, folder: Path | None) -> None:
    try:
        if folder is not None:
            save(cluster, folder)
    except OSError as error:
        raise StateError(f"cannot save the state to {folder}: {error.strerror or error}") from error


async def _serve(cluster: Cluster, options: argparse.Namespace, scratch: Path) -> None:
    authority = Authority((options.state or scratch) / "tls")
    server = Server(cluster, authority, options.host)
    try:
        await server.start(options.port)
    except OSError as error:
        free = ". Choose another port with --port, or with PORT of make lab" if error.errno == errno.EADDRINUSE else ""
        why = f"{error.strerror or error}{free}"
        raise ValueError(f"cannot listen on {options.host}, port {options.port}: {why}") from error
    stop = asyncio.Event()
    loop = asyncio.get_running_loop()
    for number in (signal.SIGTERM, signal.SIGINT):
        loop.add_signal_handler(number, stop.set)
    info = describe(server, authority)
    line = json.dumps(info)
    try:
        greeting = line if options.json else hand_out(info, options.speed, options.folder, scratch)
        if options.info is not None:
            # Whole or not at all: whoever waits for the file must not read half a line.
            options.info.with_suffix(".part").write_text(line + "\n", encoding="utf-8")
            options.info.with_suffix(".part").replace(options.info)
        print(greeting, flush=True)
        await server.serve(stop)
    finally:
        await server.close()


if __name__ == "__main__":
    sys.exit(main())
