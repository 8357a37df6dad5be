"""Tests how failed logins are counted, and the commands that list and lift the resulting blocks.

The limits are the defaults. Each test uses its own accounts and client addresses.
"""

import base64
import ipaddress
import json

import pytest

from hostile import Wire, dial, protocol_of, try_login
from mail import wait_for
from nodes import Node, Server
from tenants import Tenant, call, console

pytestmark = pytest.mark.tier("default", "three_nodes", "any_driver")

FAILURES_PER_ADDRESS = 20
ADDRESSES_PER_ACCOUNT = 100
WEBMAIL = "127.0.9.1"
CONFIG = '[login]\nfailure_delay = 0\nallow_plaintext = true\nexempt_networks = ["127.0.9.0/24"]\n'


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    made = Server(tmp_path_factory.mktemp("blocks"), accounts=1, shards=1, config=CONFIG).start()
    yield made
    made.stop()


@pytest.fixture
def tenant(server):
    return Tenant(server)


def login(server, source, account, password=None):
    """Returns `OK`, or the response code of the rejection."""
    with dial(server, "imap", source=source) as wire:
        _, status, code, *_ = try_login(wire, "imap", account["username"], password or account["password"]).decode().split()
    return status if status == "OK" else code.strip("[]")


def on_all_nodes(server, expected, source, account):
    wait_for(lambda: all(login(node, source, account) == expected for node in server.nodes), f"{expected} on all nodes")


def blocks(server, *conditions):
    found = json.loads(server.command("login-block", "list", *conditions, "--json").stdout)
    return [(block["scope"], block["client"], block["account"]) for block in found]


def test_a_stale_password_does_not_lock_out_a_shared_address(server, tenant):
    node, shared, ann = server.nodes[0], "127.0.1.1", tenant.ann
    results = [login(node, shared, ann, "stale") for _ in range(3 * FAILURES_PER_ADDRESS)]
    assert (results[0], results[FAILURES_PER_ADDRESS]) == ("AUTHENTICATIONFAILED", "LIMIT")
    on_all_nodes(server, "LIMIT", shared, ann)
    for node in server.nodes:
        assert login(node, shared, tenant.bob) == login(node, "127.0.1.2", ann) == "OK"
    assert login(server, shared, ann | {"username": ann["address"]}) == "LIMIT", "all names of an account count together"
    assert blocks(server, "--client", shared) == [("client-and-account", shared, ann["username"])]
    assert server.command("login-block", "lift", "--client", shared).stdout == "blocks lifted: 1\n"
    on_all_nodes(server, "OK", shared, ann)


def test_spraying_blocks_the_address(server, tenant):
    source = "127.0.2.1"
    for number in range(FAILURES_PER_ADDRESS):
        assert login(server, source, {"username": f"name{number}@{tenant.name}"}, "guess") == "AUTHENTICATIONFAILED"
    on_all_nodes(server, "LIMIT", source, tenant.ann)
    assert blocks(server, "--client", source) == [("client", source, None)]
    assert f"{source}  (any)" in server.command("login-block", "list").stdout
    server.command("login-block", "lift", "--client", source)
    on_all_nodes(server, "OK", source, tenant.ann)


def test_distributed_guessing_blocks_only_new_addresses(server, tenant):
    home, new, ann = "127.0.3.200", "127.0.3.201", tenant.ann
    on_all_nodes(server, "OK", home, ann)
    for number in range(1, ADDRESSES_PER_ACCOUNT + 1):
        assert login(server, f"127.0.3.{number}", ann, "guess") == "AUTHENTICATIONFAILED"
    for node in server.nodes:
        wait_for(lambda: blocks(node, "--account", ann["address"]) == [("account", None, ann["username"])], "the block")
        results = [login(node, source, ann) for source in (new, home, WEBMAIL)]
        assert results == ["LIMIT", "OK", "OK"] and login(node, new, tenant.bob) == "OK"
    server.command("login-block", "lift", "--account", ann["address"])
    on_all_nodes(server, "OK", new, ann)


def test_the_block_of_one_ipv6_site_is_listed_as_such(tmp_path):
    node = Node(tmp_path, config='proxy_from = ["127.0.0.1"]\n' + CONFIG + "addresses_per_account = 3\n").start()
    ann = node.accounts[1]

    def is_accepted(client, password):
        addresses = ipaddress.ip_address(client).packed + ipaddress.ip_address("::1").packed
        with Wire(node.address("imap"), 30, None) as wire:
            wire.send(b"\r\n\r\n\0\r\nQUIT\n\x21\x21\0\x24" + addresses + b"\x40\0\0\x8f")
            wire.line()
            return try_login(wire, "imap", ann["username"], password).startswith(b"l OK")

    try:
        assert not any(is_accepted(f"2001:db8:1:{number}::1", "guess") for number in range(3))
        assert [is_accepted(client, ann["password"]) for client in ("2001:db8:1:9::1", "2001:db8:2::1")] == [False, True]
        assert blocks(node) == [("site-and-account", "2001:db8:1::/48", ann["username"])]
        assert "(new addresses in 2001:db8:1::/48)" in node.command("login-block", "list").stdout
        assert not any(is_accepted(f"2001:db8:{number}::1", "guess") for number in (3, 4))
        assert blocks(node) == [("account", None, ann["username"])]
    finally:
        node.stop()


def test_an_exempt_network_is_never_blocked(server, tenant):
    for number in range(FAILURES_PER_ADDRESS + 1):
        for account in (tenant.ann, {"username": f"name{number}"}):
            assert login(server, WEBMAIL, account, "stale") == "AUTHENTICATIONFAILED"
    assert login(server, WEBMAIL, tenant.ann) == "OK" and blocks(server, "--client", WEBMAIL) == []


@pytest.mark.parametrize("endpoint, source, accepted, rejected", [
    ("imap", "127.0.4.1", b"l OK", b"l NO [AUTHORIZATIONFAILED]"),
    ("pop3", "127.0.4.2", b"+OK", b"-ERR [AUTH]"),
    ("submission", "127.0.4.3", b"235", b"535 5.7.8"),
])
def test_a_foreign_authorization_identity_is_logged_and_counted(server, tenant, endpoint, source, accepted, rejected):
    node, ann = server.nodes[0], tenant.ann

    def act_as(authzid):
        token = base64.b64encode("\0".join((authzid, ann["username"], ann["password"])).encode())
        with dial(node, endpoint, source=source) as wire:
            return wire.ask((b"l AUTHENTICATE" if protocol_of(endpoint) == "imap" else b"AUTH") + b" PLAIN " + token + b"\r\n")

    assert act_as(tenant.bob["address"]).startswith(rejected)
    line = f'login failed client={source} listener="{endpoint}" reason="authorization_failed"'
    wait_for(lambda: line in node.whole_log(), "the log line")
    assert act_as(ann["address"]).startswith(accepted)
    for _ in range(FAILURES_PER_ADDRESS - 1):
        act_as(tenant.bob["address"])
    assert login(node, source, ann) == "LIMIT"


def test_administrators_manage_only_the_blocks_of_their_accounts(server, tenant):
    node, source, stranger = server.nodes[0], "127.0.5.1", Tenant(server)
    for account in (tenant.ann, stranger.ann):
        for _ in range(FAILURES_PER_ADDRESS):
            login(node, source, account, "stale")
    assert len(console(node, "GET", f"/login-blocks?client={source}")["items"]) == 2
    for query in ("", f"?client={source}"):
        items = call(node, tenant.admin, "GET", f"/login-blocks{query}")[1]["items"]
        assert [item["account"] for item in items] == [tenant.ann["username"]]
    for caller, method, query, status in [
        (tenant.bob, "GET", "", 403),
        (tenant.ann, "DELETE", f"account={tenant.ann['username']}", 403),
        (tenant.admin, "GET", f"account={stranger.ann['username']}", 403),
        (tenant.admin, "DELETE", f"account={stranger.ann['username']}", 403),
        (tenant.admin, "DELETE", f"client={source}", 403),
        (tenant.admin, "DELETE", "", 422),
        (tenant.admin, "GET", "client=nowhere", 422),
    ]:
        assert call(node, caller, method, f"/login-blocks?{query}")[0] == status, (method, query)
    assert call(node, tenant.admin, "DELETE", f"/login-blocks?account={tenant.ann['username']}") == (200, {"lifted": 1})
    assert (login(node, source, tenant.ann), login(node, source, stranger.ann)) == ("OK", "LIMIT")

    on_all_nodes(server, "LIMIT", source, stranger.ann)
    server.stop()
    server.start()
    assert (login(server, source, tenant.ann), login(server, source, stranger.ann)) == ("OK", "LIMIT")
