# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""HTTPS to one API host: TLS, proxy, login and the time limit. Nothing is ever sent twice here.

requests decides on proxies and CAs, once for each host. Its urllib3 does the sending, in a quarter of the processor
time: a snapshot takes a request for each guest.
"""

from __future__ import annotations

import json
import os
import re
import ssl
import subprocess
import threading
import weakref
from collections.abc import Callable, Mapping
from functools import cached_property, partial
from queue import Empty, SimpleQueue
from typing import Any, NamedTuple
from urllib.parse import quote, urlencode

from .connection import CONNECT_TIMEOUT, Connection
from .errors import Invalid, PermissionDenied

try:
    import requests
    import urllib3
    from urllib3 import exceptions as network

    HAS_REQUESTS = True
except ImportError:
    HAS_REQUESTS = False

_HEADERS = {"Accept": "application/json", "Accept-Encoding": "gzip, deflate", "User-Agent": "pve.mobility"}
_NOT_SENT = re.compile(
    "NewConnectionError|NameResolutionError|ConnectTimeoutError|Connection refused|Tunnel"
    "|SSLEOFError|SSLZeroReturnError|WRONG_VERSION_NUMBER|HANDSHAKE"
)
"""Failures before a request is complete. An end of file after that is a ProtocolError."""


class Answer(NamedTuple):
    """:ivar body: empty unless it is a JSON object."""

    status: int
    reason: str
    body: Mapping[str, Any]


class Silent(Exception):
    """A host gave no answer; ``sent``: the request may have reached it."""

    def __init__(self, why: str, sent: bool) -> None:
        super().__init__(why)
        self.why = why
        self.sent = sent


class Transport:
    """Connects and logs in with its first request."""

    def __init__(self, connection: Connection, host: str) -> None:
        if not HAS_REQUESTS:
            raise Invalid("The Python package requests is required where the module runs: pip install requests.")
        self.connection, self.host = connection, host
        self._credentials: dict[str, str] = {}
        self._idle: list[_Sender] = []

    def request(self, method: str, path: str, params: Mapping[str, Any]) -> Answer:
        """:raises Silent: no answer. :raises MobilityError: the login, the certificate or an option is wrong."""
        self._credentials = self._credentials or self._log_in()
        headers = dict(self._credentials)
        if method == "GET":
            headers.pop("CSRFPreventionToken", None)
        return self._exchange(method, path, params, headers)

    def _log_in(self) -> dict[str, str]:
        """Return the headers that prove who we are."""
        connection, user = self.connection, self.connection.user
        if connection.uses_token:
            token = f"{user}!{connection.token_name}={connection.token_secret}"
            if not re.fullmatch("[ -\xff]+", token):
                raise Invalid("api_token_id or api_token_secret has a character that no token has. Copy it again.")
            return {"Authorization": f"PVEAPIToken={token}"}
        form = {"username": user, "password": connection.password or _ticket_of_root()}
        try:
            status, _reason, body = self._exchange("POST", "/access/ticket", form, {})
        except Silent as silence:
            raise Silent(silence.why, sent=False) from None
        if status >= 500:
            # The login was answered, but not by a daemon that can check a password.
            raise Silent(f"cannot check the login, HTTP {status}", sent=False)
        if status in (400, 401, 403):
            raise PermissionDenied(
                f"{self.host} refused the password of {user}: check api_user (with its realm) and api_password."
            )
        match body.get("data"):
            case {"NeedTFA": needed} if needed:
                raise PermissionDenied(
                    f"{user} has two-factor authentication, so a password is not enough: use an API token"
                    " (api_token_id and api_token_secret), or another user."
                )
            case {"ticket": str() as ticket, "CSRFPreventionToken": str() as csrf}:
                return {"Cookie": f"PVEAuthCookie={ticket}", "CSRFPreventionToken": csrf}
        raise stranger(self.host)

    def _exchange(self, method: str, path: str, params: Mapping[str, Any], headers: dict[str, str]) -> Answer:
        # Volumes on ESXi hosts have names such as "SQL #2".
        url = f"/api2/json/{quote(path.strip('/'), safe='/:@!+,;=')}"
        form, body = urlencode(params, doseq=True), None if method == "GET" else b""
        if form and method in ("POST", "PUT"):
            body, headers["Content-Type"] = form.encode(), "application/x-www-form-urlencoded"
        elif form:
            url += f"?{form}"
        send = partial(
            self._pool.request, method, url, body=body, headers=_HEADERS | headers, retries=False, redirect=False
        )
        # One that is still busy with a request, after a timeout or an interrupt, is never used again.
        sender = self._idle.pop() if self._idle else _Sender()
        # Where urllib3 notices it too, it knows better what has happened.
        outcome = sender.run(send, self.connection.timeout + 1)
        self._idle.append(sender)
        if isinstance(outcome, Exception):
            raise self._explained(outcome)
        if outcome.get_redirect_location():
            raise Invalid(
                f"{self.host} redirects requests (HTTP {outcome.status}), which Proxmox VE does not do: set api_host"
                " to a node, or to a proxy that passes /api2 on without a login of its own."
            )
        try:
            parsed = json.loads(outcome.data)
        except (ValueError, RecursionError):
            parsed = None
        return Answer(outcome.status, outcome.reason or "", parsed if isinstance(parsed, dict) else {})

    @cached_property
    def _pool(self) -> Any:
        url, timeout = f"https://{self.host}", self.connection.timeout
        verify = requests.Session().merge_environment_settings(url, {}, None, self.connection.verify, None)["verify"]
        mode = ssl.CERT_REQUIRED if verify else ssl.CERT_NONE
        context = urllib3.util.ssl_.create_urllib3_context(cert_reqs=mode)
        # Since 3.13, Python refuses CAs that do not say what they are for, as those of clusters from before April 2026
        # (pve-cluster 9.1.2).
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT
        limits = urllib3.Timeout(connect=min(CONNECT_TIMEOUT, timeout), read=timeout)
        options: dict[str, Any] = {"ssl_context": context, "cert_reqs": mode, "timeout": limits}
        if verify:
            path = verify if isinstance(verify, str) else requests.utils.DEFAULT_CA_BUNDLE_PATH
            if not os.path.exists(path):
                raise Invalid(f"The CA file {path} does not exist: check ca_path, or else REQUESTS_CA_BUNDLE.")
            options["ca_cert_dir" if os.path.isdir(path) else "ca_certs"] = path
        else:
            # It was asked for, and a warning for each request would break Ansible's output.
            urllib3.disable_warnings(network.InsecureRequestWarning)
        adapter, proxy = requests.adapters.HTTPAdapter(), _proxy(self.host)
        try:
            manager = adapter.poolmanager
            if proxy:
                proxy = proxy if "://" in proxy else f"http://{proxy}"
                if not urllib3.util.parse_url(proxy).host:
                    raise self._unusable()
                manager = adapter.proxy_manager_for(proxy)
            return manager.connection_from_url(url, options)
        except ValueError:
            raise self._unusable() from None

    def _unusable(self) -> Invalid:
        return Invalid(f"No request can be sent to {self.host}. {proxy_advice(self.host) or 'Check api_host.'}")

    def _explained(self, problem: Exception) -> Exception:
        """Return the error for a request without an answer. What is not known to have stayed here counts as sent."""
        text = repr(problem)
        if isinstance(problem, network.LocationValueError):
            return self._unusable()
        if isinstance(problem, network.SSLError):
            if "CERTIFICATE_VERIFY_FAILED" in text or "doesn't match" in text:
                return _untrusted(self.host, text)
            if re.search(r"\[X509|PermissionError", text):
                return Invalid(f"No certificate can be read from ca_path ({self.connection.verify}).")
        return Silent(_why(problem), sent=not _NOT_SENT.search(text))


class _Sender:
    """A thread that can be left behind. A socket's time limit is for each read: a host could send a byte a second."""

    def __init__(self) -> None:
        self._jobs: SimpleQueue[Callable[[], Any] | None] = SimpleQueue()
        self._outcomes: SimpleQueue[Any] = SimpleQueue()
        threading.Thread(target=self._serve, args=(self._jobs, self._outcomes), name="send", daemon=True).start()
        weakref.finalize(self, self._jobs.put, None)

    def run(self, job: Callable[[], Any], seconds: float) -> Any:
        """Return what the job returns or raises. :raises Silent: it takes longer."""
        self._jobs.put(job)
        try:
            return self._outcomes.get(timeout=seconds)
        except Empty:
            raise Silent("no complete answer in time", sent=True) from None

    @staticmethod
    def _serve(jobs: SimpleQueue[Callable[[], Any] | None], outcomes: SimpleQueue[Any]) -> None:
        while job := jobs.get():
            try:
                outcomes.put(job())
            except (network.HTTPError, OSError, ValueError) as problem:
                outcomes.put(problem)


def _proxy(host: str) -> str:
    """Return the proxy that the environment names for a host, or nothing."""
    url = f"https://{host}"
    return requests.utils.select_proxy(url, requests.utils.get_environ_proxies(url)) or ""


def proxy_advice(host: str) -> str:
    """Return what to check if the environment sends requests for the host through a proxy; otherwise nothing."""
    proxy = _proxy(host)
    if not proxy:
        return ""
    # What stands before the @ is a user and a password.
    return (
        f"Requests go through the proxy {proxy.rpartition('@')[2]} (HTTPS_PROXY or ALL_PROXY in the environment):"
        f" check that it works and allows {host}, or add {host.rpartition(':')[0].strip('[]')} to NO_PROXY."
    )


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


def _why(problem: Exception) -> str:
    """Return a network problem in a few words."""
    text = repr(problem)
    if isinstance(problem, network.ProxyError):
        refusal = re.search(r"Tunnel connection failed: (\d+[\w ]*)", text)
        return f"the proxy answers {refusal[1]}" if refusal else "no connection to the proxy"
    for words, plain in (
        ("ConnectTimeoutError", "no connection in time"),
        ("ReadTimeoutError", "no answer in time"),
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


def stranger(host: str) -> Invalid:
    return Invalid(f"{host} answers, but its answer is not from the Proxmox VE API: check api_host and api_port.")


def _untrusted(host: str, text: str) -> PermissionDenied:
    detail = (
        text.partition("certificate verify failed: ")[2].partition(" (_ssl")[0] or "it does not match the host name"
    )
    return PermissionDenied(
        f"The certificate of {host} is not trusted ({detail}): set ca_path to the cluster's CA"
        " (/etc/pve/pve-root-ca.pem on any node), or set api_host to a name in the certificate."
    )
