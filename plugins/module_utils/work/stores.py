# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Where records are kept: in pools of the cluster, or in files of this machine. Only one run can create a name."""

from __future__ import annotations

import contextlib
import os
import re
import tempfile
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Any

from ..api.errors import (
    ApiError,
    Conflict,
    Invalid,
    Locked,
    MaybeSent,
    NodeUnreachable,
    NoQuorum,
    NotFound,
    TransientError,
)
from ..api.quorum import get_with_quorum
from ..api.session import Session
from ..common.ignoring import ignoring, log_ignored
from ..model.records.record import PARENT_COMMENT, PARENT_POOL
from .user_cfg import ApiHosts, custom_roles, find_pve9_node

_READS = 10
"""How often the files of records are listed and read while other runs keep replacing them."""


def state_folder() -> Path:
    """Return the folder in which the collection keeps its local state."""
    return Path(os.environ.get("XDG_STATE_HOME") or os.path.expanduser("~/.local/state")) / "pve.mobility"


class PoolStore:
    """Stores records in the comments of empty pools.

    The parent is never deleted, because that would delete the permissions on it.

    :ivar through_eight: whether writes go through a host of Proxmox VE 8, so that no role is changed; see
        :class:`SafeWay`.
    :ivar needs_quorum: whether reading fails if no API host has a quorum.
    :ivar is_current: whether the last reading came from a host with a quorum.
    """

    def __init__(self, session: Session) -> None:
        self.session, self.hosts = session, ApiHosts(session)
        self.through_eight = False
        self.needs_quorum = True
        self.is_current = True
        self._wrote_through: Session | None = None

    def writable(self) -> bool:
        """Return whether the user has the privileges to keep records in pools."""
        path = f"/pool/{PARENT_POOL}/record"
        granted = (self.session.get("/access/permissions", {"path": path}) or {}).get(path, {})
        return "Pool.Allocate" in granted and "Pool.Audit" in granted

    def missing_host(self) -> str | None:
        """Return a node that ``api_host`` lacks, if a write may otherwise remove privileges of 9 from a role."""
        if self.hosts.runs_pve9(self.hosts.writer()) or not custom_roles(self.session):
            return None
        return find_pve9_node(self.session)

    def read(self, fresh: float = 0.0) -> dict[str, str]:
        """Return the comment of each pool, by its ID."""
        return {row["poolid"]: str(row.get("comment", "")) for row in self._list_pools(fresh) or ()}

    def _list_pools(self, fresh: float) -> Any:
        """List the pools, through the node that has written last if it answers.

        The others apply a write a moment later, and it would look lost.
        """
        if self._wrote_through is not None:
            with ignoring(TransientError):
                return get_with_quorum(self._wrote_through, "/pools", fresh=fresh)
            # By the time that a request has failed, the others have the write.
            self.hosts.avoid(self._wrote_through.host)
            self._wrote_through = None
        try:
            rows = get_with_quorum(self.session, "/pools", fresh=fresh)
        except NoQuorum:
            if self.needs_quorum:
                raise
            self.is_current = False
            return self.session.get("/pools")
        self.is_current = True
        return rows

    def create(self, pool: str, text: str) -> None:
        """Create the pool unless it exists. Only reading shows whose it is."""
        try:
            self._write(lambda session: session.post, poolid=pool, comment=text)
        except NotFound as error:
            log_ignored(error)
            self._write(lambda session: session.post, poolid=PARENT_POOL, comment=PARENT_COMMENT)
            self._write(lambda session: session.post, poolid=pool, comment=text)

    def rewrite_parent(self, text: str) -> None:
        """Replace the comment of the parent pool.

        Call it only under a lock: see ``parent_pool.py``.
        """
        self._write(lambda session: session.put, poolid=PARENT_POOL, comment=text)

    def delete(self, pool: str) -> None:
        with ignoring(NotFound):
            self._write(lambda session: session.delete, poolid=pool)

    def _write(self, method_of: Callable[[Session], Callable[..., object]], **params: str) -> None:
        """Send a write to ``/pools`` through a host of the right release, and retry after transient errors.

        Unlike other writes, these can be repeated after a lost answer.
        """

        def attempt() -> None:
            writer = self.hosts.writer(through_eight=self.through_eight)
            self._wrote_through = None if writer is self.session else writer
            try:
                method_of(writer)("/pools", params)
            except (MaybeSent, Locked) as error:
                raise NodeUnreachable(error.message) from None
            except ApiError as error:
                if writer is not self.session and isinstance(error, TransientError):
                    # The host may be restarting, and the record matters more than the release.
                    self.hosts.avoid(writer.host)
                    raise TransientError(error.message) from None
                if "already exists" in error.reason:
                    return
                if "File too large" in error.reason:
                    raise Conflict(
                        "The record of work does not fit into /etc/pve/user.cfg, which is limited to 1 MiB. Remove"
                        " unused users or permissions, or start new work with record=file."
                    ) from None
                if error.status >= 500 and error.kind == ApiError.kind and "is not empty" not in error.reason:
                    raise TransientError(error.message) from None
                raise

        self.session.retry(attempt)


@dataclass(frozen=True)
class FileStore:
    """Stores records in files below ``base``, in one folder for each cluster."""

    session: Session
    base: Path

    @cached_property
    def folder(self) -> Path:
        """The folder of this cluster, named after its CA, since two clusters may have the same name."""
        rows = self.session.get("/nodes/localhost/certificates/info") or ()
        fingerprint = next((row["fingerprint"] for row in rows if row["filename"] == "pve-root-ca.pem"), "")
        return self.base / (re.sub(r"\W", "", fingerprint)[:16] or "cluster")

    def read(self, fresh: float = 0.0) -> dict[str, str]:
        """Return the text of each record file of this cluster, by the pool name that it stands for."""
        with self._translating_os_errors():
            # Finding the folder of this cluster costs a request.
            has_records = os.access(self.base, os.R_OK) and any(self.base.glob("*/*-r*"))
            if not has_records:
                return {}
            for _attempt in range(_READS - 1):
                # Another run may replace a file between the listing and its reading.
                with contextlib.suppress(FileNotFoundError):
                    return self._read_files()
            return self._read_files()

    def _read_files(self) -> dict[str, str]:
        files = (path for path in self.folder.glob("*-r*") if path.exists() or not path.is_symlink())
        return {f"{PARENT_POOL}/{path.name}": path.read_text("utf-8", "replace") for path in files}

    def create(self, pool: str, text: str) -> None:
        """Create the file of a revision atomically, unless it exists."""
        with self._translating_os_errors():
            self.base.parent.mkdir(parents=True, exist_ok=True, mode=0o700)
            self.folder.mkdir(parents=True, exist_ok=True, mode=0o700)
            with tempfile.NamedTemporaryFile(dir=self.folder) as draft, contextlib.suppress(FileExistsError):
                draft.write(text.encode())
                draft.flush()
                os.fsync(draft.fileno())
                os.link(draft.name, self.folder / Path(pool).name)

    def delete(self, pool: str) -> None:
        with self._translating_os_errors():
            (self.folder / Path(pool).name).unlink(missing_ok=True)

    @contextlib.contextmanager
    def _translating_os_errors(self) -> Iterator[None]:
        try:
            yield
        except OSError as problem:
            raise Invalid(
                f"The record of work cannot be kept in {self.base} ({problem.strerror}). Make that folder writable."
            ) from None
