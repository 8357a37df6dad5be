"""Tests the shares of sessions and HTTP connections, the reserve of incoming mail, and which
connections give way on a full node."""

import base64
import contextlib
import http.client
import json
import socket

import pytest

import api
import mail
from hostile import Wire, dial, log_in, protocol_of, try_login
from jmap import basic
from nodes import Node
from tenants import Tenant, call

pytestmark = pytest.mark.tier("default")

PROXY = "127.0.0.9"
LOGIN = "[login]\nargon2_memory = '64KiB'\nargon2_passes = 1\n[filter]\ngreylist = false\n"
HTTP_CONNECTIONS = 256
HTTP_ACCOUNT_SHARE = 96
HTTP_CUSTOMER_SHARE = 160


@pytest.fixture
def held():
    with contextlib.ExitStack() as stack:
        yield stack


@pytest.fixture
def start(tmp_path):
    """Starts a single node with these settings of `[sessions]`, since the limits are those of a node."""
    nodes = []

    def start(sessions=""):
        node = Node(tmp_path, accounts=1, shards=1, config=f"[sessions]\n{sessions}\n{LOGIN}")
        listeners = f'[listen]\nforwarded_from = ["{PROXY}"]\n'
        node.config_file.write_text(node.config_file.read_text().replace("[listen]\n", listeners))
        nodes.append(node.start())
        return node

    yield start
    for node in nodes:
        node.stop()


def sessions(node, held, account, count):
    return [log_in(held.enter_context(dial(node, "imaps")), "imap", account) for _ in range(count)]


def answer(node, endpoint, account):
    with dial(node, endpoint) as wire:
        return try_login(wire, protocol_of(endpoint), account["username"], account["password"])


def shown(node, tenant):
    [use] = json.loads(node.command("customer", "show", tenant.name, "--json").stdout)["connections"]["nodes"]
    return use


def begin_mail(node, held, account):
    wire = held.enter_context(dial(node, "smtp"))
    wire.ask(b"MAIL FROM:<>\r\n")
    assert wire.ask(f"RCPT TO:<{account['address']}>\r\n".encode()).startswith(b"250")
    return wire


def finish_mail(wire):
    assert wire.ask(b"DATA\r\n").startswith(b"354")
    return wire.ask(b"From: a@sender.test\r\nSubject: reserved\r\n\r\nText\r\n.\r\n").startswith(b"250")


def test_accounts_and_customers_have_a_share_of_the_sessions(start, held):
    node = start("max = 40\nmax_per_customer = 6")
    greedy, other = Tenant(node), Tenant(node)
    first, *_ = sessions(node, held, greedy.ann, 4)
    text = b"Maximum number of sessions for this account exceeded"
    for endpoint, code in {"imaps": b"l NO [UNAVAILABLE] ", "pop3s": b"-ERR [SYS/TEMP] ", "submissions": b"421 4.7.0 "}.items():
        assert answer(node, endpoint, greedy.ann).startswith(code + text)
    with Wire(node.address("managesieve")) as wire:
        def ask(command):
            wire.send(command)
            return next(line for line in iter(wire.line, b"") if line.startswith((b"OK", b"NO", b"BYE")))

        ask(b"")
        ask(b"STARTTLS\r\n")
        wire.start_tls(node.tls())
        ask(b"")
        token = base64.b64encode(f"\0{greedy.ann['username']}\0{greedy.ann['password']}".encode())
        assert ask(b'AUTHENTICATE "PLAIN" "' + token + b'"\r\n').startswith(b'NO (TRYLATER) "' + text)
    sessions(node, held, greedy.bob, 2)
    assert b"sessions for this customer" in answer(node, "imaps", greedy.bob)
    assert api.metrics(node)['estafette_admission_used_ratio{pool="sessions"}'] == pytest.approx(6 / 36)
    sessions(node, held, other.ann, 1)
    assert shown(node, greedy)["sessions"] == {"used": 6, "allowed": 6, "left": 0}
    assert "1 of 6 on node 1" in node.command("customer", "show", other.name).stdout
    assert call(node, greedy.admin, "GET", f"/customers/{greedy.name}/connections")[0] == 200
    first.close()
    mail.wait_for(lambda: answer(node, "imaps", greedy.ann).startswith(b"l OK"), "the freed session")


def test_incoming_mail_has_a_reserve(start, held):
    node = start("max = 10\nmax_per_account = 100")
    [account] = node.accounts
    logged_in = sessions(node, held, account, 9)
    with Wire(node.address("imap")) as wire:
        assert wire.rest().startswith(b"* BYE [UNAVAILABLE]")
    idle = held.enter_context(dial(node, "smtp"))
    assert finish_mail(begin_mail(node, held, account))
    assert idle.rest().startswith(b"421 4.7.0 Too many connections")
    assert all(wire.goes_on("imap") for wire in logged_in)


def test_the_oldest_connection_without_a_login_gives_way(start, held):
    node = start("max = 10\nmax_per_account = 100")
    [account] = node.accounts
    [logged_in] = sessions(node, held, account, 1)
    sending = begin_mail(node, held, account)
    oldest = held.enter_context(dial(node, "imap"))
    silent = held.enter_context(Wire(node.address("imaps")))
    for endpoint in ("smtp", "pop3", "submission", "imaps") * 5:
        held.enter_context(dial(node, endpoint))
    assert oldest.rest() == b"* BYE Too many connections\r\n" and silent.rest() == b""
    sessions(node, held, account, 1)
    assert logged_in.goes_on("imap") and finish_mail(sending)
    assert api.metrics(node)["estafette_connections_displaced_total"] >= 15


def connect(node, held, listener, source="127.0.0.1"):
    options = {"timeout": 30, "source_address": (source, 0)}
    if listener == "https":
        connection = http.client.HTTPSConnection("localhost", node.address("https")[1], context=node.tls(), **options)
    else:
        connection = http.client.HTTPConnection(*node.address("http"), **options)
    held.callback(connection.close)
    return connection


def get(connection, path, account=None):
    connection.request("GET", path, headers=basic(account) if account else {})
    response = connection.getresponse()
    response.body = response.read()
    return response


@pytest.mark.parametrize("listener", ["https", "http"])
def test_idle_connections_lock_nobody_out_of_the_web(start, held, listener):
    node = start("max = 40")
    [account] = node.accounts
    known = connect(node, held, listener)
    assert get(known, "/api/v1/me", account).status == 200
    idle = [held.enter_context(socket.create_connection(node.address(listener), 30, (f"127.0.1.{number % 16 + 1}", 0)))
            for number in range(HTTP_CONNECTIONS if listener == "http" else 40)]
    assert get(connect(node, held, listener), "/health/ready").status == 200
    assert get(connect(node, held, listener), "/api/v1/me", account).status == 200
    assert idle[0].recv(1) == b""
    assert get(known, "/api/v1/me", account).status == 200


def test_accounts_and_customers_have_a_share_of_the_http_connections(start, held):
    node = start()
    greedy, other = Tenant(node), Tenant(node)

    def me(account, source="127.0.0.1"):
        return get(connect(node, held, "http", source), "/api/v1/me", account)

    # The idle connections of a reverse proxy count for nobody.
    assert {me(greedy.ann, PROXY).status for _ in range(10)} == {200}
    for account, count, holder in [(greedy.ann, HTTP_ACCOUNT_SHARE, "account has"),
                                   (greedy.bob, HTTP_CUSTOMER_SHARE - HTTP_ACCOUNT_SHARE, "customer's accounts have")]:
        assert {me(account).status for _ in range(count)} == {200}
        for refused in (me(account), me(account, PROXY)):
            assert refused.status == 503 and refused.headers["retry-after"]
            assert f"{holder} too many HTTP connections" in json.loads(refused.body)["message"]
    assert me(other.ann).status == 200
    assert shown(node, greedy)["http_connections"] == {"used": HTTP_CUSTOMER_SHARE, "allowed": HTTP_CUSTOMER_SHARE, "left": 0}
    assert get(connect(node, held, "https"), "/api/v1/me", other.ann).status == 200
    assert [shown(node, tenant)["https_connections"]["used"] for tenant in (greedy, other)] == [0, 1]
