# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lists what a user would find worse or different in a run, compared with the same run of a release."""

import re
from collections import Counter
from dataclasses import dataclass
from functools import cache
from pathlib import Path

import yaml

from tests.integration.witness.outcome import Task
from tests.integration.witness.releases import COMMITS, commit_of

SLOWER, SLACK = 1.25, 60
"""A command takes clearly more time if it needs this factor of the release's, and these seconds on top."""
MEASURED = ("slower", "logins", "warnings", "migrations", "shutdowns")
"""The kinds that have an excess, in seconds or as a count."""
KINDS = ("fails", "off", "key", "places", "settings", *MEASURED)


@dataclass(frozen=True)
class Difference:
    """:ivar tasks: those of our run that it is about. :ivar guest: the VMID, if it is about one guest."""

    kind: str
    text: str
    tasks: tuple = ()
    excess: int = 0
    guest: str = ""

    def __str__(self):
        return f"{self.kind}: {self.text}"


def differences(ours, theirs):
    """Yield the differences. Once only one of the two has failed, the rest of their runs cannot be compared."""
    pairs = []
    for mine, earlier in zip(ours.tasks, theirs.tasks, strict=False):
        if bool(mine.error) != bool(earlier.error):
            break
        pairs.append((mine, earlier))
    yield from _of_tasks(pairs)
    parted = ours.tasks[len(pairs) : len(theirs.tasks)]
    if parted and parted[0].error:
        yield Difference("fails", parted[0].error, (parted[0],))
    elif theirs.is_finished and not ours.is_finished:
        yield Difference("fails", ours.why, tuple(ours.tasks))
    elif not parted and ours.is_finished == theirs.is_finished:
        yield from _of_cluster(ours, theirs)


def _of_tasks(pairs):
    for command in dict.fromkeys(mine.command for mine, _earlier in pairs):
        mine, earlier = zip(*(pair for pair in pairs if pair[0].command == command), strict=True)
        now, then = (sum(task.seconds for task in tasks) for tasks in (mine, earlier))
        if now > then * SLOWER + SLACK:
            yield Difference("slower", f"{command} takes {now} s, not {then} s", mine, now - then)
        now, then = ([node for task in tasks for node in task.logins] for tasks in (mine, earlier))
        if len(now) > len(then):
            yield Difference("logins", f"{command} logs in to {now}, not {then}", mine, len(now) - len(then))
        yield from _of_warnings(command, mine, earlier)
    for mine, earlier in pairs:
        if off := sorted(set(mine.off) - set(earlier.off)):
            yield Difference("off", f"{off} off after {mine.command}", (mine,))
        for key in sorted(set(earlier.sure_keys) - set(mine.keys)):
            parent = key.rpartition(".")[0]
            # Each kind of failure has its own details.
            is_comparable = mine.kinds == earlier.kinds or "failure." not in key
            if is_comparable and not key.endswith("[]") and (not parent or parent in mine.keys):
                yield Difference("key", f"the result of {mine.command} lacks {key}", (mine,))


def _of_warnings(command, mine, earlier):
    now, then = ([text for task in tasks for text in task.warnings] for tasks in (mine, earlier))
    for subject, excess in (Counter(map(_subject, now)) - Counter(map(_subject, then))).items():
        texts = dict.fromkeys(text for text in now if _subject(text) == subject and text not in then)
        yield Difference("warnings", f"{command} prints {excess} more of '{subject}': {' '.join(texts)}", mine, excess)


def _subject(warning):
    """Return the ID of its finding, or else its first words without those that name a guest, a node or an amount."""
    if finding := re.match(r"Warning ([\w-]+)", warning) or re.search(r"\(([a-z][a-z0-9-]+)\)[;.]", warning):
        return finding[1]
    words = [word for word in warning.partition(": ")[2].split() if word.isalpha() and word != "and"]
    return " ".join(words[:6])


def _of_cluster(ours, theirs):
    tasks = tuple(ours.tasks)
    balanced = {vmid for run in (ours, theirs) for vmid, place in run.places.items() if place.startswith("anywhere")}
    now, then = ([vmid for vmid in run.migrations if str(vmid) not in balanced] for run in (ours, theirs))
    if len(now) > len(then):
        yield from _more_often("migrations", now, then, tasks)
    # Any guest that has stayed up before counts, even if another one is spared now.
    yield from _more_often("shutdowns", ours.shutdowns, theirs.shutdowns, tasks)
    for vmid, now in ours.places.items():
        then = theirs.places[vmid]
        if now.endswith("off") != then.endswith("off") or (now != then and vmid not in balanced):
            yield Difference("places", f"{vmid} is on {now}, not {then}", tasks, guest=vmid)
    for name in theirs.settings | ours.settings:
        now, then = (run.settings.get(name, "None") for run in (ours, theirs))
        if now != then:
            yield Difference("settings", f"{name} is {now}, not {then}", tasks)


def _more_often(kind, now, then, tasks):
    for vmid, excess in sorted((Counter(now) - Counter(then)).items()):
        yield Difference(kind, f"{now.count(vmid)} of {vmid}, not {then.count(vmid)}", tasks, excess, str(vmid))


@cache
def intended():
    return yaml.safe_load(Path(__file__).with_name("intended.yml").read_text(encoding="utf-8")) or {}


def is_allowed_by(entry, difference, ours, theirs, release):
    """Return whether an entry of ``intended.yml`` covers a difference. That file explains its keys."""
    commits = [commit_of(name) for name in COMMITS]
    if commit_of(release) not in commits[: list(COMMITS).index(entry["from"]) + 1]:
        return False
    along_with = entry.get("along_with", "").replace("GUEST", difference.guest)
    return (
        difference.kind in entry["kinds"]
        and difference.excess <= entry.get("at_most", 0)
        and set(entry.get("traits", ())) <= set(ours.traits)
        and bool(re.search(entry.get("shows", ""), difference.text))
        and any(re.search(along_with, other.text) for other in differences(ours, theirs))
        and bool(re.search(entry.get("release_was", ""), theirs.why))
        and any(_fits(entry, task) for task in difference.tasks or [Task("")])
    )


def _fits(entry, task):
    return task.command in entry["commands"] and entry.get("options", {}).items() <= task.options.items()


def compare(ours, theirs, release, is_checkout=True):
    """Return a line for each difference that is not intended, and the names of the entries that cover the others.

    :param is_checkout: whether the checkout has played ``ours``. What it intends excuses no other commit.
    """
    if theirs is None:
        return [f"{ours.name}: {release} has not played it"], set()
    lines, used = [], set()
    entries = intended() if is_checkout else {}
    for difference in {str(found): found for found in differences(ours, theirs)}.values():
        names = [name for name, entry in entries.items() if is_allowed_by(entry, difference, ours, theirs, release)]
        used.update(names[:1])
        if not names:
            lines.append(f"{ours.name} beside {release}: {difference}")
    return lines, used
