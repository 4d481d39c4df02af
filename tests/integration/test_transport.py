# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What goes over the network. proxmoxer is the reference, because genuine clusters accept what it sends."""

import gc
import gzip
import json
import socket
import ssl
import threading
from contextlib import contextmanager, suppress
from dataclasses import replace
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import proxmoxer
import pytest
import trustme

from ansible_collections.pve.mobility.plugins.module_utils.api.connection import Connection
from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Invalid, MaybeSent
from ansible_collections.pve.mobility.plugins.module_utils.api.session import Session
from tests.integration.harness import HUNG

DATA = {"ticket": "PVE:a@pve:6B013360::ab+/c==", "CSRFPreventionToken": "6B013360:d+/e"}
PASSWORD = "pä ss&=+%"


class Recorder(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        free = ("Accept", "Accept-Encoding", "Connection", "User-Agent")
        headers = {name: value for name, value in self.headers.items() if name.title() not in free}
        self.server.seen.append((self.requestline, headers, body))
        if self.path.endswith("/cut"):
            self.close_connection = True
            return
        answer = gzip.compress(json.dumps({"data": DATA}).encode())
        self.send_response(307 if self.path.endswith("/redirect") else 200)
        for header in {"Content-Encoding": "gzip", "Content-Length": len(answer), "Location": "/login"}.items():
            self.send_header(*header)
        self.end_headers()
        self.wfile.write(answer)

    do_POST = do_PUT = do_DELETE = do_GET

    def do_CONNECT(self):
        def copy(source, target):
            with suppress(OSError):
                while data := source.recv(65536):
                    target.sendall(data)

        self.server.seen.append((self.path, self.headers["Proxy-Authorization"], self.headers["Authorization"]))
        with socket.create_connection(("127.0.0.1", int(self.path.partition(":")[2]))) as target:
            self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
            threading.Thread(target=copy, args=(target, self.connection), daemon=True).start()
            copy(self.connection, target)

    def log_message(self, *_arguments):
        pass


@contextmanager
def recording(context=None):
    with ThreadingHTTPServer(("127.0.0.1", 0), Recorder) as server:
        server.seen, server.host = [], f"127.0.0.1:{server.server_port}"
        if context:
            server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()


@pytest.fixture
def server():
    ca, context = trustme.CA(), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    ca.issue_cert("127.0.0.1").configure_cert(context)
    with ca.cert_pem.tempfile() as path, recording(context) as made:
        made.connection = Connection((made.host,), "a@pve", token_name="t", token_secret="1-2", verify=path)
        yield made


@pytest.mark.parametrize("token", [True, False])
@pytest.mark.parametrize("method", ["get", "post", "put", "delete"])
@pytest.mark.parametrize("params", [{}, {"a-b": "x=1,ü &+%\n", "c": ["sh", "-c"], "n": 1.5, "e": "", "no": None}])
def test_requests_are_those_of_proxmoxer(server, token, method, params):
    ours = server.connection if token else replace(server.connection, token_name=None, password=PASSWORD)
    login = {"token_name": "t", "token_value": "1-2"} if token else {"password": PASSWORD}
    path = "nodes/pve1/tasks/UPID:pve1:0:qmigrate:104:a@pve!t:/status"
    getattr(proxmoxer.ProxmoxAPI(server.host, user="a@pve", verify_ssl=ours.verify, **login)(path), method)(**params)
    expected, server.seen = server.seen, []
    assert getattr(Session(ours), method)(f"/{path}", params) == DATA
    assert server.seen == expected


@pytest.mark.parametrize(("path", "error"), [("/cut", MaybeSent), ("/redirect", Invalid)])
def test_a_write_is_sent_once(server, path, error):
    with pytest.raises(error, match=server.host):
        Session(server.connection).put(path)
    assert len(server.seen) == 1


@pytest.mark.parametrize("scheme", ["http://", ""])
def test_a_proxy_gets_its_own_password_only(server, monkeypatch, scheme):
    with recording() as proxy:
        monkeypatch.setenv("https_proxy", f"{scheme}me:p%40ss@{proxy.host}")
        for exempt in ("example.org", "127.0.0.0/8"):
            monkeypatch.setenv("no_proxy", exempt)
            assert Session(server.connection).get("/version") == DATA
            assert proxy.seen == [(server.host, "Basic bWU6cEBzcw==", None)]
    assert server.seen[0] == server.seen[1]


@pytest.mark.parametrize("proxy", ["ftp://127.0.0.1", "http://", "http://me:hunter2@127.0.0.1:port"])
def test_a_proxy_that_is_no_address(server, monkeypatch, proxy):
    monkeypatch.setenv("https_proxy", proxy)
    monkeypatch.setenv("no_proxy", "example.org")
    with pytest.raises(Invalid, match=r"No request can be sent.*HTTPS_PROXY") as error:
        Session(server.connection).get("/version")
    assert "hunter2" not in error.value.message


@pytest.mark.parametrize("secret", ["1\n2", "1\N{EN DASH}2"])
def test_a_token_that_was_damaged_by_copying(server, secret):
    with pytest.raises(Invalid, match="a character that no token has"):
        Session(replace(server.connection, token_secret=secret)).get("/version")


def test_one_thread_serves_a_session_and_ends_with_it(server):
    before, session = set(threading.enumerate()), Session(server.connection)
    session.get("/version")
    session.get("/version")
    (sender,) = (thread for thread in set(threading.enumerate()) - before if thread.name == "send")
    del session
    gc.collect()
    sender.join(HUNG)
    assert not sender.is_alive()
