# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Requests to any API host that answers. Errors become exceptions.

Reads are repeated on the next host when one does not answer. Writes never are once they may have reached a host: then
:class:`MaybeSent` tells the caller to look for what it may have started. Hosts that have answered before and are all
silent now are waited for: their daemons restart.
"""

from __future__ import annotations

import contextlib
import math
import re
import ssl
import subprocess
import threading
import traceback
import warnings
from collections.abc import Callable
from concurrent.futures import Future
from concurrent.futures import TimeoutError as OutOfTime
from typing import Any, TypeVar
from urllib.parse import quote

from .clock import Clock
from .connection import CONNECT_TIMEOUT, Connection
from .errors import ApiError, Invalid, MaybeSent, NodeUnreachable, PermissionDenied, TransientError, from_answer

PROXMOXER_ERROR: str | None = None
try:
    import proxmoxer
    import proxmoxer.core
    from requests import exceptions as network
    from requests.utils import get_environ_proxies, select_proxy
    from urllib3.util import ssl_

    # What requests and proxmoxer raise; network errors are OSErrors, and an answer nested too deeply a RuntimeError.
    FAILURES = (
        proxmoxer.core.ResourceException,
        proxmoxer.core.AuthenticationError,
        Invalid,
        *(AttributeError, LookupError, OSError, RuntimeError, TypeError, ValueError),
    )
except ImportError:
    PROXMOXER_ERROR = traceback.format_exc()

RESTART = 20.0
"""Seconds for which hosts that have answered may be silent, as when pveproxy restarts."""
SLOW = ("/storage", "/cluster/resources")
"""Answers that other writes do not change, or that show it ten seconds later only."""
KNOWS_NOBODY = 5.0
"""Seconds after which a host is asked again that refuses a token which it has accepted before."""
IDLE = 3.0
"""Seconds after which a connection is not used for a write: pveproxy closes it after 5, and a write may meet that."""
INSIST = 60.0
"""Seconds in which a look that fails is repeated: a node takes 25 to shut down, in which some answers fail."""

Value = TypeVar("Value")


class Session:
    """Requests to the cluster.

    :ivar host: the API host in use. :ivar clock: that all work with this session waits by.
    :ivar sent: how many requests were sent, for those who count. :ivar last: the newest one, for those who complain.
    """

    def __init__(self, connection: Connection, clock: Clock | None = None) -> None:
        self.connection = connection
        self.sent = 0
        self.last = ""
        self.clock = clock or Clock()
        self._answered = False
        self._answered_at = 0.0
        self._apis: dict[str, Any] = {}
        self._kept: dict[tuple[Any, ...], tuple[float, Any]] = {}
        self._current = 0

    @property
    def host(self) -> str:
        return self.connection.hosts[self._current]

    def get(self, path: str, params: dict[str, Any] | None = None, *, fresh: float = 0.0) -> Any:
        """Read ``path`` (below ``/api2/json``).

        :param fresh: an answer that is at most so many seconds old will do, for those that ask the same at one time.
        """
        if not fresh:
            return self._patiently("GET", path, params or {})
        key = (path, *(params or {}).items())
        asked_at, answer = self._kept.get(key, (-math.inf, None))
        now = self.clock.monotonic()
        if now - asked_at > fresh:
            answer = self._patiently("GET", path, params or {})
            self._kept[key] = now, answer
        return answer

    def post(self, path: str, params: dict[str, Any] | None = None) -> Any:
        """Write once.

        :raises MaybeSent: no answer came back after the request may have gone out.
        """
        return self._patiently("POST", path, params or {})

    def put(self, path: str, params: dict[str, Any] | None = None) -> Any:
        return self._patiently("PUT", path, params or {})

    def delete(self, path: str, params: dict[str, Any] | None = None) -> Any:
        return self._patiently("DELETE", path, params or {})

    def rotate(self) -> None:
        """Ask another host next time: the one in use sees the cluster badly."""
        self._current = (self._current + 1) % len(self.connection.hosts)

    def pass_on(self) -> None:
        """Ask another host next time, or the same one a second later."""
        self.rotate()
        self.clock.sleep(1.0)

    def insist(self, look: Callable[[], Value]) -> Value:
        """Repeat ``look`` until it works, and return its value: for a look on which the success of long work depends.

        It may write: a request that raises :class:`TransientError` was not carried out.
        """
        began = self.clock.monotonic()
        while True:
            try:
                return look()
            except TransientError:
                if self.clock.monotonic() - began > INSIST:
                    raise
                self.pass_on()

    def _patiently(self, method: str, path: str, params: dict[str, Any]) -> Any:
        self.last = f"{method} {path}"
        if method != "GET":
            kept = {key: answer for key, answer in self._kept.items() if key[0] in SLOW}
            self._kept = {} if path.startswith("/storage") else kept
        began = self.clock.monotonic()
        while True:
            try:
                answer = self._on_any_host(method, path, params)
            except NodeUnreachable as silence:
                if silence.details.get("node") is not None:
                    raise
                self._answered = self._answered and self.clock.monotonic() - began < RESTART
                if not self._answered:
                    raise
                self.clock.sleep(1.0)
            except TransientError:
                # This host may see the cluster badly.
                self.rotate()
                raise
            else:
                self._answered = True
                return answer

    def _on_any_host(self, method: str, path: str, params: dict[str, Any]) -> Any:
        if PROXMOXER_ERROR is not None:
            raise Invalid(
                "The Python packages proxmoxer and requests are required where the module runs: pip install"
                " proxmoxer requests."
            )
        params = {name: _plain(value) for name, value in params.items() if value is not None}
        silent: list[str] = []
        for _host in self.connection.hosts:
            try:
                return self._once(method, path, params)
            except NodeUnreachable as broken:
                # 595: the host's own daemon is down, or it could not pass the request on: nothing was carried out.
                # 596 to 599 and gateways: it was passed on and the answer was lost.
                if method != "GET" and broken.status != 595:
                    raise MaybeSent(broken.message, status=broken.status, reason=broken.reason) from None
                if broken.details.get("node") is not None or len(silent) + 1 == len(self.connection.hosts):
                    raise
                silent.append(f"{self.host} ({broken.reason or broken.status})")
                self.rotate()
            except _Silent as silence:
                if silence.sent and method != "GET":
                    host = self.host
                    self.rotate()
                    raise MaybeSent(
                        f"{host} did not answer {method} {path} ({silence.why}).", reason=silence.why
                    ) from None
                silent.append(f"{self.host} ({silence.why})")
                self.rotate()
        fix = _proxy_advice(self.host) or "Check api_host, that pveproxy runs there, and the firewall."
        raise NodeUnreachable(f"No API host answers: {', '.join(silent)}. {fix}")

    def _once(self, method: str, path: str, params: dict[str, Any], renew: bool = True) -> Any:
        """Send one request to the current host. :param renew: log in again if the ticket has expired."""
        host = self.host
        if method != "GET" and self.clock.monotonic() - self._answered_at > IDLE:
            self._apis.pop(host, None)
        self.sent += 1
        try:
            answer = self._in_time(host, method, path, params)
            self._answered_at = self.clock.monotonic()
            if isinstance(answer, dict) and isinstance(answer.get("errors"), bytes):
                raise _stranger(host)
            return answer
        except proxmoxer.core.ResourceException as refusal:
            if renew and refusal.status_code == 401 and (self._answered or not self.connection.uses_token):
                # An old ticket, or pve-cluster restarts there, and the host knows no users for a moment: nothing was
                # carried out, so even a write may be sent again.
                if self.connection.uses_token:
                    self.clock.sleep(KNOWS_NOBODY)
                del self._apis[host]
                return self._once(method, path, params, renew=False)
            raise _translate(refusal, method, path, host) from None
        except proxmoxer.core.AuthenticationError as refusal:
            if code := re.search(r"code: (5\d\d)$", str(refusal)):
                # The login was answered, but not by a daemon that can check a password.
                raise _Silent(f"cannot check the login, HTTP {code[1]}", sent=False) from None
            if "Two Factor" in str(refusal):
                raise PermissionDenied(
                    f"{self.connection.user} has two-factor authentication, so a password is not enough: use an API"
                    " token (api_token_id and api_token_secret), or another user."
                ) from None
            raise PermissionDenied(
                f"{host} refused the password of {self.connection.user}: check api_user (with its realm) and"
                " api_password."
            ) from None
        except OutOfTime:
            self._apis.pop(host, None)
            raise _Silent("no complete answer in time", sent=True) from None
        except (network.InvalidURL, network.InvalidSchema):
            raise Invalid(f"No request can be sent to {host}. {_proxy_advice(host) or 'Check api_host.'}") from None
        except (LookupError, TypeError, AttributeError, ValueError, RecursionError):
            # proxmoxer takes the answer apart without looking whether it has the shape of one.
            raise _stranger(host) from None
        except network.SSLError as problem:
            if "CERTIFICATE_VERIFY_FAILED" in str(problem) or "doesn't match" in str(problem):
                raise _untrusted(host, problem) from None
            if re.search(r"\[X509|PermissionError", str(problem)):
                raise Invalid(f"No certificate can be read from ca_path ({self.connection.verify}).") from None
            raise _Silent(_why(problem), sent=False) from None
        except network.RequestException as problem:
            raise _Silent(_why(problem), sent=_may_have_arrived(problem)) from None
        except OSError as problem:
            raise Invalid(f"{problem}: check ca_path ({self.connection.verify}).") from None

    def _in_time(self, host: str, method: str, path: str, params: dict[str, Any]) -> Any:
        """Send a request, with the login that it needs.

        The time limit of requests is for each read, so that a host could send a byte a second for ever.

        :raises OutOfTime: there is no complete answer.
        """
        answer: Future[Any] = Future()

        # Volumes on ESXi hosts have names such as "SQL #2".
        place = quote(path.strip("/"), safe="/:@!+,;=")

        def send() -> None:
            try:
                with _no_warnings():
                    answer.set_result(getattr(self._api(host)(place), method.lower())(**params))
            except FAILURES as problem:
                answer.set_exception(problem)

        threading.Thread(target=send, daemon=True).start()
        # Where requests notices it too, it knows better what has happened.
        return answer.result(self.connection.timeout + 1)

    def _api(self, host: str) -> Any:
        if host not in self._apis:
            # Since 3.13, Python refuses CAs that do not say what they are for, as those of clusters from before April
            # 2026 (pve-cluster 9.1.2). Neither requests nor proxmoxer have an option for it.
            ssl_.VERIFY_X509_STRICT = ssl.VerifyFlags(0)  # type: ignore[attr-defined]
            connection = self.connection
            timeouts = (min(CONNECT_TIMEOUT, connection.timeout), connection.timeout)
            shared: dict[str, Any] = {"user": connection.user, "verify_ssl": connection.verify, "timeout": timeouts}
            if connection.uses_token:
                shared |= {"token_name": connection.token_name, "token_value": connection.token_secret}
            else:
                shared |= {"password": connection.password or _ticket_of_root()}
            api = proxmoxer.ProxmoxAPI(host, **shared)
            # proxmoxer does not pass on the body of an error, and has no public way to its session.
            api._store["session"].hooks["response"].append(_restore_reason)
            self._apis[host] = api
        return self._apis[host]


class _Silent(Exception):
    """A host gave no answer; ``sent``: the request may have reached it."""

    def __init__(self, why: str, sent: bool) -> None:
        super().__init__(why)
        self.why = why
        self.sent = sent


def _ticket_of_root() -> str:
    """Return a ticket for root@pam, which the API accepts as a password. Only root on a node can create one.

    ``pvesh`` needs none, but waits for the end of each task that it starts, and the task dies if ``pvesh`` is killed.

    :raises Invalid: this is not a node, or the user is not root.
    """
    command = ["perl", "-MPVE::AccessControl", "-e", "print PVE::AccessControl::assemble_ticket('root@pam')"]
    try:
        # There is no AnsibleModule here, whose run_command could be used.
        made = subprocess.run(command, capture_output=True, check=True, text=True)  # pylint: disable=ansible-bad-function
    except (OSError, subprocess.SubprocessError):
        raise Invalid(
            "Without api_host the module must run as root on a Proxmox VE node: set api_host (or PROXMOX_HOST)."
        ) from None
    return made.stdout


def _plain(value: Any) -> Any:
    """Form values as Proxmox VE takes them: booleans are 0 and 1 only."""
    return int(value) if isinstance(value, bool) else value


def _restore_reason(response: Any, **_options: Any) -> None:
    """Take the text of an error from the body, because reverse proxies write their own status line."""
    if response.status_code >= 400:
        with contextlib.suppress(ValueError, AttributeError):
            response.reason = response.json().get("message").strip() or response.reason


def _proxy_advice(host: str) -> str:
    """Return what to check if the environment sends requests for the host through a proxy; otherwise nothing."""
    url = f"https://{host}"
    proxy = select_proxy(url, get_environ_proxies(url))
    if not proxy:
        return ""
    # What stands before the @ is a user and a password.
    return (
        f"Requests go through the proxy {proxy.rpartition('@')[2]} (HTTPS_PROXY or ALL_PROXY in the environment):"
        f" check that it works and allows {host}, or add {host.rpartition(':')[0].strip('[]')} to NO_PROXY."
    )


def _translate(refusal: Any, method: str, path: str, host: str) -> ApiError:
    reason = str(refusal.content or "")
    errors = refusal.errors
    if isinstance(errors, dict):
        reason = reason.partition(" - {")[0]
    parameters = {str(k): str(v) for k, v in errors.items()} if isinstance(errors, dict) else None
    if parameters is not None and set(parameters) == {"errors"}:
        parameters = None  # a body that is no JSON, as proxmoxer wraps it
    with contextlib.suppress(UnicodeError):
        # Reason phrases are UTF-8, but HTTP libraries read them as Latin-1.
        reason = reason.encode("latin-1").decode("utf-8")
    return from_answer(int(refusal.status_code or 0), reason, parameters, method, path, host)


def _may_have_arrived(problem: Any) -> bool:
    """Whether a request that failed on the network may have been carried out."""
    if isinstance(problem, network.ConnectTimeout):
        return False
    text = repr(problem)
    return not re.search("NewConnectionError|NameResolutionError|ConnectTimeoutError|Connection refused|Tunnel", text)


def _why(problem: Any) -> str:
    """Return a network problem in a few words."""
    text = str(problem)
    if isinstance(problem, network.ProxyError):
        refusal = re.search(r"Tunnel connection failed: (\d+[\w ]*)", text)
        return f"the proxy answers {refusal[1]}" if refusal else "no connection to the proxy"
    if isinstance(problem, network.ConnectTimeout):
        return "no connection in time"
    if isinstance(problem, network.Timeout):
        return "no answer in time"
    for words, plain in (
        ("Connection refused", "connection refused"),
        ("Name or service not known", "unknown host name"),
        ("NameResolutionError", "unknown host name"),
        ("No route to host", "no route to host"),
        ("Network is unreachable", "network unreachable"),
        ("WRONG_VERSION_NUMBER", "does not speak TLS"),
    ):
        if words in text:
            return plain
    return "connection lost"


def _stranger(host: str) -> Invalid:
    return Invalid(f"{host} answers, but its answer is not from the Proxmox VE API: check api_host and api_port.")


def _untrusted(host: str, problem: Any) -> PermissionDenied:
    text = str(problem)
    detail = (
        text.partition("certificate verify failed: ")[2].partition(" (_ssl")[0] or "it does not match the host name"
    )
    return PermissionDenied(
        f"The certificate of {host} is not trusted ({detail}): set ca_path to the cluster's CA"
        " (/etc/pve/pve-root-ca.pem on any node), or set api_host to a name in the certificate."
    )


@contextlib.contextmanager
def _no_warnings() -> Any:
    """``validate_certs: false`` was asked for; a warning per request on stderr would break Ansible's output."""
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")
        yield
