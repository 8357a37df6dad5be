"""Tests that sessions end when their login is revoked, and the commands that list and end them.

Sessions are opened on every node. With more than three nodes, some of them are therefore proxied.
"""

import base64
import json
import re
import signal
import threading
import time

import pytest

import mail
from api import metrics
from clustered import deliver, found, text
from hostile import Wire, dial, log_in, protocol_of, try_login
from nodes import NODES, VOTERS_MAX, Server
from tenants import Tenant, call, console

pytestmark = pytest.mark.tier("default", "three_nodes", "five_nodes")

END_SECONDS_MAX = 2
ENDPOINTS = ("imaps", "pop3s", "submission+tls")
LAST_RESPONSE = {"imap": "* BYE {}\r\n", "pop3": "-ERR {}\r\n", "smtp": "421 4.7.0 {}, closing transmission channel\r\n"}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    config = "[login]\nfailure_delay = 0\nfailures_per_address = 100000\nallow_plaintext = true\n"
    made = Server(tmp_path_factory.mktemp("sessions"), accounts=1, shards=1, config=config).start()
    yield made
    made.stop()


@pytest.fixture
def tenant(server):
    return Tenant(server)


def session(node, endpoint, account, source=None):
    return log_in(dial(node, endpoint, timeout=10, source=source), protocol_of(endpoint), account)


def everywhere(server, account, endpoints=ENDPOINTS):
    """Opens a session for each node and listener. Returns pairs of protocol and connection."""
    return [(protocol_of(endpoint), session(node, endpoint, account)) for node in server.nodes for endpoint in endpoints]


def assert_ended(sessions, reason):
    """Call this as soon as the change has been acknowledged."""
    began = time.monotonic()
    for protocol, wire in sessions:
        with wire:
            assert wire.rest().decode() == LAST_RESPONSE[protocol].format(reason)
    assert time.monotonic() - began < END_SECONDS_MAX


def assert_open(sessions):
    for protocol, wire in sessions:
        with wire:
            assert wire.goes_on(protocol)


def idling(node, account):
    wire = session(node, "imap", account)
    wire.send(b"s SELECT INBOX\r\ni IDLE\r\n")
    assert wire.tagged(b"+").startswith(b"+ ")
    return "imap", wire


def disable(server, account):
    console(server, "PATCH", f"/accounts/{account['username']}", {"disabled": True})


@pytest.mark.parametrize("command, reason", [
    ("account disable {account}", "Account disabled"),
    ("account password {account}", "Password changed"),
    ("account password {account} --none", "Password changed"),
    ("account delete {account} --confirm {account}", "Account deleted"),
    ("domain suspend {domain}", "Domain suspended"),
    ("domain delete {domain} --confirm {domain}", "Account deleted"),
])
def test_a_change_ends_the_sessions_on_all_nodes(server, tenant, command, reason):
    sessions = everywhere(server, tenant.ann) + [idling(node, tenant.ann) for node in server.nodes]
    others = everywhere(server, server.accounts[0] if command.startswith("domain") else tenant.bob)
    assert all(call(node, tenant.ann, "GET", "/me")[0] == 200 for node in server.nodes)
    proxied = [value for node in server.nodes for name, value in metrics(node).items()
               if name.startswith("estafette_proxy_sessions_active")]
    assert NODES <= VOTERS_MAX or sum(proxied) >= 3
    server.command(*command.format(account=tenant.ann["username"], domain=tenant.name).split())
    assert_ended(sessions, reason)
    assert_open(others)
    assert all(call(node, tenant.ann, "GET", "/me")[0] in (401, 403) for node in server.nodes)


def test_other_changes_end_no_session(server, tenant):
    sessions, path = everywhere(server, tenant.ann), f"/accounts/{tenant.ann['username']}"
    console(server, "PATCH", path, {"real_name": "Ann", "disabled": False})
    console(server, "PATCH", f"{path}/services", {"filter": False})
    console(server, "PATCH", f"/domains/{tenant.name}", {"description": "changed", "suspended": False})
    assert_open(sessions)


def test_without_the_mailbox_service_only_submission_remains(server, tenant):
    reading, sending = everywhere(server, tenant.ann, ENDPOINTS[:2]), everywhere(server, tenant.ann, ENDPOINTS[2:])
    console(server, "PUT", f"/accounts/{tenant.ann['username']}/forward", {"to": [tenant.bob["address"]]})
    server.command("account", "services", tenant.ann["username"], "--off", "mailbox")
    assert_ended(reading, "Mailbox disabled")
    assert_open(sending)
    with dial(server, "imaps") as wire:
        assert try_login(wire, "imap", tenant.ann["username"], tenant.ann["password"]).startswith(b"l NO [CONTACTADMIN]")


def test_unfinished_uploads_and_deletions_have_no_effect(server, tenant):
    deliver(server, tenant.ann, text("kept"))
    sessions = everywhere(server, tenant.ann)
    for protocol, wire in sessions:
        if protocol == "smtp":
            assert wire.ask(f"MAIL FROM:<{tenant.ann['address']}>\r\n".encode()).startswith(b"250")
            assert wire.ask(f"RCPT TO:<{tenant.bob['address']}>\r\n".encode()).startswith(b"250")
            assert wire.ask(b"DATA\r\n").startswith(b"354")
            wire.send(b"Subject: unfinished\r\n\r\nThe first half\r\n")
        elif protocol == "imap":
            assert wire.ask(b"a APPEND INBOX {100}\r\n").startswith(b"+")
            wire.send(b"Subject: unfinished\r\n")
        else:
            assert wire.ask(b"DELE 1\r\n").startswith(b"+OK")
    disable(server, tenant.ann)
    assert_ended(sessions, "Account disabled")
    server.command("account", "enable", tenant.ann["username"])
    assert (found(server, tenant.ann), found(server, tenant.bob)) == ([text("kept")], [])


@pytest.mark.tier("full", "serial", "five_nodes")
def test_a_client_that_stops_reading_a_download_is_disconnected(server, tenant):
    deliver(server, tenant.ann, text("large", (b"x" * 98 + b"\r\n") * 10_000))
    sessions, times = everywhere(server, tenant.ann, ("imap", "pop3")), 50
    for protocol, wire in sessions:
        if protocol == "imap":
            wire.send(b"s EXAMINE INBOX\r\n" + b"f FETCH 1 BODY.PEEK[]\r\n" * times)
        else:
            wire.send(b"RETR 1\r\n" * times)
        while not wire.line().startswith(b"Subject: large"):
            assert not wire.ended
    disable(server, tenant.ann)
    ended = rf"login={tenant.ann['username']}\S* session revoked"
    mail.wait_for(lambda: all(len(re.findall(ended, node.whole_log())) == 2 for node in server.nodes),
                  "the end of the sessions", END_SECONDS_MAX)
    for _, wire in sessions:
        with wire:
            rest = wire.rest()
            assert rest.count(b"Subject: large") < times - 1
            assert not re.search(rb"x(\r\n)?(\* BYE|-ERR)", rest), "a response was inserted into a message"


def test_no_login_survives_a_concurrent_password_change(server, tenant):
    accepted, rejected = [], []

    def log_in_until_rejected():
        for _ in range(200):
            wire = dial(server, "imap", timeout=10)
            if not try_login(wire, "imap", tenant.ann["username"], tenant.ann["password"]).startswith(b"l OK"):
                return rejected.append(wire.close())
            accepted.append(("imap", wire))
            time.sleep(0.005)

    threads = [threading.Thread(target=log_in_until_rejected) for _ in range(4)]
    for thread in threads:
        thread.start()
    mail.wait_for(lambda: len(accepted) >= 8, "the first logins")
    console(server, "PUT", f"/accounts/{tenant.ann['username']}/password", {})
    for thread in threads:
        thread.join()
    assert len(rejected) == len(threads)
    assert_ended(accepted, "Password changed")


def test_a_request_body_that_arrives_after_a_password_change_is_rejected(server, tenant):
    ann, body = tenant.ann, json.dumps({"to": ["elsewhere@remote.test"]})
    token = base64.b64encode(f"{ann['username']}:{ann['password']}".encode()).decode()
    with Wire(server.address("http")) as wire:
        # The interim response shows that the credentials have been accepted.
        assert wire.ask(f"PUT /api/v1/accounts/{ann['username']}/forward HTTP/1.1\r\nHost: localhost\r\n"
                        f"Authorization: Basic {token}\r\nContent-Type: application/json\r\nExpect: 100-continue\r\n"
                        f"Content-Length: {len(body)}\r\n\r\n".encode()).startswith(b"HTTP/1.1 100")
        assert wire.line() == b"\r\n"
        console(server, "PUT", f"/accounts/{ann['username']}/password", {})
        assert wire.ask(body.encode()).startswith(b"HTTP/1.1 401")
    assert console(server, "GET", f"/accounts/{ann['username']}")["forward_to"] == []


def listed(server, *conditions):
    return json.loads(server.command("session", "list", *conditions, "--json").stdout)


def test_sessions_are_listed_and_ended(server, tenant):
    of_ann, of_bob = everywhere(server, tenant.ann), everywhere(server, tenant.bob)
    travelling = session(server.nodes[-1], "imap", tenant.bob, source="127.0.0.77")
    items = listed(server, "--account", tenant.ann["address"])
    assert sorted((item["node"], item["listener"], item["client_port"]) for item in items) == sorted(
        (1 + index // 3, ENDPOINTS[index % 3].removesuffix("+tls"), wire.socket.getsockname()[1])
        for index, (_, wire) in enumerate(of_ann))
    assert {(item["username"], item["address"]) for item in items} == {(tenant.ann["username"], tenant.ann["address"])}

    pages = [console(server, "GET", f"/sessions?domain={tenant.name}&limit=2")]
    for _ in range(3 * NODES):
        pages.append(console(server, "GET", f"/sessions?domain={tenant.name}&limit=2&after={pages[-1]['items'][-1]['id']}"))
    assert [page["more"] for page in pages] == [True] * 3 * NODES + [False]
    assert [item for page in pages for item in page["items"]] == listed(server, "--domain", tenant.name)

    [one] = listed(server, "--client", "127.0.0.76/31")
    assert one["id"] in server.command("session", "list").stdout
    assert server.nodes[0].command("session", "end", one["id"]).stdout == "sessions ended: 1\n"
    assert_ended([("imap", travelling)], "Session terminated on request")
    assert "does not exist" in server.command("session", "end", one["id"], check=False).stderr
    assert "not a session ID" in server.command("session", "end", "seven", check=False).stderr
    assert server.command("session", "end", check=False).returncode == 2

    ended = json.loads(server.command("session", "end", "--account", tenant.ann["username"], "--json").stdout)
    assert ended == {"ended": len(of_ann), "unreachable_nodes": []}
    assert_ended(of_ann, "Session terminated on request")
    assert_open(of_bob + everywhere(server, tenant.ann))
    mail.wait_for(lambda: listed(server, "--domain", tenant.name) == [], "the removal of closed sessions")


def test_callers_manage_only_their_own_sessions(server, tenant):
    stranger, operator = Tenant(server), tenant.create("root", role="operator")
    accounts = (tenant.ann, tenant.bob, stranger.ann, operator)
    ann, bob, foreign, privileged = [everywhere(server, account, ["imap"]) for account in accounts]

    def seen(caller, query=""):
        status, page = call(server, caller, "GET", f"/sessions?{query}")
        return {item["address"] for item in page["items"]} if status == 200 else status

    assert seen(operator) >= {account["address"] for account in accounts}
    assert seen(tenant.admin) == seen(tenant.admin, "client=0.0.0.0/0") == {tenant.ann["address"], tenant.bob["address"]}
    assert seen(tenant.ann) == {tenant.ann["address"]}
    for caller, other in [(tenant.ann, tenant.bob), (tenant.admin, stranger.ann), (tenant.admin, operator)]:
        for name in (other["username"], "nobody@nowhere.test"):
            assert seen(caller, f"account={name}") == call(server, caller, "DELETE", f"/sessions?account={name}")[0] == 403
        for item in console(server, "GET", f"/sessions?account={other['username']}")["items"]:
            assert call(server, caller, "DELETE", f"/sessions/{item['id']}")[0] == 404
    assert seen(tenant.ann, f"domain={tenant.name}") == 403
    assert call(server, operator, "DELETE", "/sessions")[0] == 422
    for caller, sessions in [(tenant.ann, ann), (tenant.admin, bob)]:
        assert call(server, caller, "DELETE", "/sessions?client=127.0.0.0/8")[1]["ended"] == NODES
        assert_ended(sessions, "Session terminated on request")
    assert_open(foreign + privileged)


@pytest.mark.tier("full", "cluster")
def test_nodes_that_do_not_respond_are_named(cluster):
    first, second, third = cluster.nodes
    tenant = Tenant(first)
    sessions = [("imap", session(node, "imaps", tenant.ann)) for node in cluster.nodes]
    third.process.send_signal(signal.SIGSTOP)
    try:
        listing = first.command("session", "list", "--domain", tenant.name, check=False)
        assert listing.returncode == 1 and "did not respond: 3;" in listing.stderr
        assert listing.stdout.count(tenant.ann["address"]) == 2
        ending = second.command("session", "end", "--domain", tenant.name, check=False)
        assert (ending.returncode, ending.stdout) == (1, "sessions ended: 2\n") and "did not respond: 3;" in ending.stderr
        assert_ended(sessions[:2], "Session terminated on request")
    finally:
        third.process.send_signal(signal.SIGCONT)
        sessions[2][1].close()
