"""Tests password checks and the sync against Samba as an Active Directory, in a network namespace."""

import json

import pytest

from ldap_servers import SECRET, Samba, password_of, private_network
from nodes import Node
from programs import fixture_needs
from tenants import Tenant, console
from test_credentials import accepted, app_password
from test_ldap import CONFIG, EVERYWHERE, destinations, sync

pytestmark = pytest.mark.tier("full", "any_driver", "slow")

# A time in 2012, in the units of Active Directory.
PAST = 130_000_000_000_000_000
# More than one range of 1,500 members.
CROWD = 1510


@pytest.fixture(scope="module")
@fixture_needs("samba", "samba-tool", "ldapmodify", "ip")
def world(tmp_path_factory):
    with private_network() as is_private:
        if not is_private:
            pytest.skip("a network namespace needs root")
        with Samba(tmp_path_factory.mktemp("samba")) as samba:
            node = Node(tmp_path_factory.mktemp("node"), accounts=1, shards=1, config=CONFIG).start()
            yield node, samba
            node.stop()


def connect(node, samba, url):
    """Returns a new customer, whose users are those with an address in its domain."""
    own = Tenant(node)
    options = [own.name, "--preset", "active-directory", "--url", url, "--bind-dn", samba.manager, "--base-dn", samba.base, "--password-stdin",
               "--user-filter", f"(&(objectCategory=person)(objectClass=user)(mail=*@{own.name}))"]
    # Samba's own certificate has no subjectAltName, so not even its CA makes it valid.
    refused = node.command("ldap", "test", *options, "--ca", str(samba.ca), "--json", input=SECRET, check=False)
    test = json.loads(refused.stdout)
    assert (refused.returncode, test["failure"]["problem"]) == (1, "tls")
    node.command("ldap", "set", *options, "--pin", test["certificate"], input=SECRET)
    return own


def test_users_nested_and_primary_groups_and_leavers(world):
    node, samba = world
    own = connect(node, samba, "ldap://127.0.0.1")
    names, at = ("cat", "dan", "eve", "fay"), lambda name: f"{name}@{own.name}"
    cat, dan, eve, fay = ({"username": at(name), "password": password_of(name)} for name in names)
    proxies = [f"SMTP:{at('cat')}", f"smtp:{at('kitty')}", f"sip:{at('phone')}", "X500:/o=Example"]
    samba.add(samba.user("cat", own.name, proxyAddresses=proxies, displayName="Cat"), *(samba.user(name, own.name) for name in names[1:]),
              samba.group("inner", ["dan"]), samba.group("team", ["cat", "inner"], mail=at("team")))
    samba.replace(samba.dn("Domain Users"), mail=at("all"))
    assert sync(node, own.name)["listed"] == {*(("create", name) for name in names), ("create-alias", "team"), ("create-alias", "all")}
    assert [one["address"] for one in console(node, "GET", f"/accounts/{at('cat')}")["addresses"]] == [at("cat"), at("kitty")]
    assert (destinations(node, at("team")), destinations(node, at("all"))) == (["cat", "dan"], list(names))
    samba.rename(samba.dn("cat"), "CN=kate")
    assert accepted(node, cat) == EVERYWHERE and accepted(node, cat | {"password": "wrong"}) == set()
    phones = [app_password(node, login) for login in (dan, eve, fay)]
    samba.replace(samba.dn("dan"), userAccountControl=514)
    samba.replace(samba.dn("eve"), accountExpires=PAST)
    samba.delete(samba.dn("fay"))
    assert [accepted(node, login) for login in (dan, eve, fay)] == [set()] * 3
    assert sync(node, own.name)["listed"] == {*(("leave", name) for name in names[1:]), ("update-alias", "team"), ("update-alias", "all")}
    assert [accepted(node, phone) for phone in phones] == [set()] * 3
    samba.replace(samba.dn("eve"), accountExpires=0)
    samba.replace(samba.dn("Domain Users"), mail=[])
    assert sync(node, own.name)["listed"] == {("return", "eve"), ("remove-alias", "all")}
    assert accepted(node, eve) == EVERYWHERE
    phone = app_password(node, cat)
    new = cat | {"password": password_of("another")}
    samba.replace(samba.dn("kate"), unicodePwd=f'"{new["password"]}"'.encode("utf-16-le"))
    assert sync(node, own.name)["listed"] == {("new-password", "cat")}
    # Samba still accepts the previous password. It must not displace the new one.
    assert [accepted(node, login) for login in (phone, new, cat, new)] == [set(), EVERYWHERE, set(), EVERYWHERE]


def test_a_large_group_is_read_in_ranges(world):
    node, samba = world
    own = connect(node, samba, samba.url)
    console(node, "PATCH", f"/customers/{own.name}", {"extra_mailboxes": CROWD, "extra_storage_bytes": 1 << 50})
    names = [f"user{number}" for number in range(CROWD)]
    # Hashing passwords would take Samba minutes. The flag 32 allows an account without one.
    samba.add(*(samba.user(name, own.name, unicodePwd=[], userAccountControl=544) for name in names),
              samba.group("crowd", names, mail=f"crowd@{own.name}"))
    assert sync(node, own.name)["changes"] == CROWD + 1
    assert len(console(node, "GET", f"/aliases/crowd@{own.name}")["destinations"]) == CROWD
