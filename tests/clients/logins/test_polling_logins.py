"""Tests that the password cache for clients that poll (decision 095) delays no revocation."""

import pytest

from api import metrics
from nodes import Server
from tenants import Tenant, call, console
from test_credentials import CLIENTS, PHRASE, accepted, at, cli, enable, public

pytestmark = pytest.mark.tier("full", "any_driver")

# The first tier expires at once, so the second one answers.
CONFIG = ("[login]\ncache_ttl = '1ms'\nfailure_delay = 0\nfailures_per_address = 100000\n"
          "[public]\nhostname = 'mail.example.net'\n")
RETAINED = 'estafette_login_cache_lookups_total{result="retained"}'


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    made = Server(tmp_path_factory.mktemp("polling"), accounts=1, shards=1, config=CONFIG).start()
    yield made
    made.stop()


@pytest.fixture
def node(server):
    """Each node has its own cache."""
    return server.nodes[0]


@pytest.fixture
def tenant(node):
    return Tenant(node)


def polling(node, account):
    before = metrics(node).get(RETAINED, 0)
    assert accepted(node, account) == {*CLIENTS, "http"}
    assert metrics(node)[RETAINED] > before
    return account


@pytest.mark.parametrize("commands", [
    "account disable {username}",
    "account password {username}",
    "account password {username} --none",
    "account take-back {username} --yes",
    "account delete {username} --confirm {username}",
    "account delete {username} --confirm {username} --successor bob@{domain}",
    "account delete {username} --confirm {username} --purge; account create {address}",
    "domain suspend {domain}",
    "domain delete {domain} --confirm {domain}",
    "customer suspend {domain}",
])
def test_a_command_revokes_a_retained_password(node, tenant, commands):
    ann = polling(node, tenant.ann | {"username": tenant.ann["address"]})
    for command in commands.format_map(tenant.ann | {"domain": tenant.name}).split(";"):
        node.command(*command.split())
    assert accepted(node, ann) == set()


def test_a_second_factor_revokes_a_retained_password(node, tenant):
    enable(node, polling(node, tenant.ann))
    assert accepted(node, tenant.ann) == set()


def test_a_link_replaces_a_retained_password(node, tenant):
    token = cli(node, "account", "invite", polling(node, tenant.ann)["username"])["url"].split("#")[1]
    assert public(node, "/single-use-links/password", token=token, password=PHRASE)[0] == 200
    assert accepted(node, tenant.ann) == set()


def test_a_lock_revokes_the_retained_password_that_a_delegate_set(node, tenant):
    console(node, "PUT", f"/domains/{tenant.name}/delegates/{tenant.ann['username']}", {"rights": ["accounts"]})
    assert call(node, tenant.ann, "PUT", at(tenant.bob, "password"), {"password": PHRASE})[0] == 200
    bob = polling(node, tenant.bob | {"password": PHRASE})
    node.command("account", "lock", bob["username"])
    assert accepted(node, bob) == set()


def test_a_retained_password_opens_no_other_account_and_no_disabled_service(node, tenant):
    ann, bob = polling(node, tenant.ann), polling(node, tenant.bob)
    assert accepted(node, bob | {"password": ann["password"]}) == set()
    console(node, "PUT", at(ann, "forward"), {"to": [bob["address"]], "keep_copy": True})
    node.command("account", "services", ann["username"], "--off", "mailbox")
    assert accepted(node, ann) == {"submission", "http"}
