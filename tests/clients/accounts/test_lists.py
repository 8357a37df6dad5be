"""Tests sorting, searching and paging of accounts, domains and aliases, and the activity in them."""

import json
import time
from urllib.parse import quote

import pytest

import mail
from tenants import Tenant, call, console

pytestmark = pytest.mark.tier("default", "any_nodes", "any_driver")


@pytest.fixture(scope="module")
def tenant(server):
    made = Tenant(server)
    made.create("zoe", real_name="Émilie Zéphyr", password=None)
    made.small = made.create("small", real_name="Frank Small", quota=20_000, password=None)
    # The warning is a message too. It would arrive at any moment, and change the sizes that are compared.
    console(server, "PATCH", f"/accounts/{made.small['username']}/filter", {"quota_warning_percent": 0})
    console(server, "POST", "/aliases", {"address": f"zephyr@{made.name}", "destinations": [made.ann["address"]]})
    return made


@pytest.fixture(scope="module")
def other(server):
    made = Tenant(server)
    made.create("zephyr", password=None)
    return made


def local_parts(page):
    return [item["addresses"][0]["address"].partition("@")[0] for item in page["items"]]


def accounts(tenant, query):
    return console(tenant.server, "GET", f"/accounts?domain={tenant.name}&{query}")


def test_accounts_are_sorted_searched_and_selected(server, tenant):
    assert local_parts(accounts(tenant, "")) == ["admin", "ann", "bob", "zoe", "small"]
    assert local_parts(accounts(tenant, "sort=address&order=desc")) == ["zoe", "small", "bob", "ann", "admin"]
    assert local_parts(accounts(tenant, "sort=name&order=desc&limit=2")) == ["small", "zoe"]
    assert local_parts(accounts(tenant, "sort=quota&limit=1")) == ["small"]
    for search in ("emilie", "ZÉPH", f"oe@{tenant.name}"):
        found = accounts(tenant, f"search={quote(search)}")
        assert (local_parts(found), found["total"]) == (["zoe"], 1)
    console(server, "PATCH", f"/accounts/{tenant.bob['username']}", {"disabled": True, "real_name": "Robert"})
    assert local_parts(accounts(tenant, "state=disabled&search=robert")) == ["bob"]
    assert accounts(tenant, "state=enabled")["total"] == 4


def test_a_cursor_is_not_shifted_by_changes(server, other):
    first = accounts(other, "sort=address&limit=2")
    assert (local_parts(first), first["more"], first["total"]) == (["admin", "ann"], True, 4)
    console(server, "DELETE", f"/accounts/{other.ann['username']}?confirm={other.ann['username']}")
    other.create("aaron", password=None)
    rest = accounts(other, f"sort=address&limit=2&after={first['next']}")
    assert (local_parts(rest), rest["more"], rest["next"]) == (["bob", "zephyr"], False, None)
    assert local_parts(accounts(other, "sort=address")) == ["aaron", "admin", "bob", "zephyr"]


def test_each_role_finds_only_its_own(server, tenant, other):
    everywhere = console(server, "GET", "/search?search=zephyr")
    assert {item["domain"] for item in everywhere["accounts"]["items"]} == {tenant.name, other.name}
    _, found = call(server, tenant.admin, "GET", "/search?search=zephyr")
    assert (local_parts(found["accounts"]), found["accounts"]["total"]) == (["zoe"], 1)
    assert [item["address"] for item in found["aliases"]["items"]] == [f"zephyr@{tenant.name}"]
    _, found = call(server, tenant.admin, "GET", "/search?search=tenant")
    assert [item["name"] for item in found["domains"]["items"]] == [tenant.name]
    assert call(server, tenant.admin, "GET", f"/accounts?search=@{other.name}")[1]["total"] == 0
    assert {item["address"].partition("@")[2] for item in call(server, tenant.admin, "GET", "/aliases")[1]["items"]} == {tenant.name}
    assert local_parts(call(server, tenant.ann, "GET", "/accounts")[1]) == ["ann"]
    for path in ("/search", "/aliases", "/domains", f"/domains/{tenant.name}/usage"):
        assert call(server, tenant.ann, "GET", path)[0] == 403
    assert call(server, other.admin, "GET", f"/domains/{tenant.name}/usage")[0] == 403


def test_storage_use_and_activity(server, tenant):
    began_ms = time.time() * 1000 - 1000
    with mail.lmtp(server) as client:
        client.sendmail("a@example.org", [tenant.small["address"]], b"Subject: large\r\n\r\n" + (b"x" * 98 + b"\r\n") * 180)
    small, empty = accounts(tenant, "sort=used&order=desc&limit=2")["items"]
    assert small["username"] == tenant.small["username"] and small["used_bytes"] > 18_000
    assert began_ms < small["last_received_ms"] < time.time() * 1000 + 1000 and empty["last_received_ms"] is None
    for query in ("sort=usage&order=desc&limit=1", "sort=last_received&order=desc&limit=1", "state=nearly-full"):
        assert local_parts(accounts(tenant, query)) == ["small"]
    usage = console(server, "GET", f"/domains/{tenant.name}/usage")
    assert usage == {"used_bytes": small["used_bytes"], "plan_used_bytes": small["used_bytes"], "nearly_full": 1}
    [listed] = call(server, tenant.admin, "GET", "/domains")[1]["items"]
    assert usage.items() <= listed.items() and (listed["accounts"], listed["mailboxes"]["used"]) == (5, 4)

    user = tenant.create("user")
    mail.imap(server, user).logout()
    mail.wait_for(lambda: console(server, "GET", f"/accounts/{user['username']}")["last_sign_in_ms"], "the sign-in")
    times = [item["last_sign_in_ms"] for item in accounts(tenant, "sort=last_sign_in")["items"]]
    assert times[0] is None and times[-1] > began_ms


def test_sessions_are_sorted_across_pages(server):
    tenant = Tenant(server)
    clients = [mail.imap(server, account) for account in (tenant.ann, tenant.bob, tenant.ann)]
    path = f"/sessions?domain={tenant.name}&sort=address&order=desc&limit=2"
    first = console(server, "GET", path)
    rest = console(server, "GET", f"{path}&after={first['next']}")
    sessions = first["items"] + rest["items"]
    assert [session["address"][:3] for session in sessions] == ["bob", "ann", "ann"] and rest["next"] is None
    assert len({session["id"] for session in sessions}) == 3
    for client in clients:
        client.logout()


@pytest.mark.tier("full", "any_driver")
def test_the_background_refresh_reaches_a_large_domain(new_server):
    """With more than 200 accounts, no request refreshes the index."""
    node = new_server(accounts=210)
    account = node.accounts[-1]
    with mail.lmtp(node) as client:
        client.sendmail("a@example.org", [account["address"]], b"Subject: one\r\n\r\n")
    mail.wait_for(lambda: console(node, "GET", f"/domains/{node.domain}/usage")["used_bytes"], "the refresh", seconds=90)
    assert console(node, "GET", "/accounts?sort=used&order=desc&limit=1")["items"][0]["username"] == account["username"]


def test_the_commands_sort_and_search(server, tenant):
    def run(*arguments):
        return json.loads(server.command(*arguments, "--json").stdout)

    listed = run("account", "list", "--domain", tenant.name, "--sort", "address", "--reverse", "--state", "enabled")
    assert local_parts({"items": listed})[0] == "zoe" and "bob" not in local_parts({"items": listed})
    names = [plan["name"].lower() for plan in run("plan", "list", "--sort", "name")]
    assert len(names) >= 3 and names == sorted(names)
    names = [domain["name"] for domain in run("domain", "list", "--plan", "large", "--sort", "name", "--reverse")]
    assert tenant.name in names and server.domain not in names and names == sorted(names, reverse=True)
    assert run("alias", "list", "--domain", tenant.name, "--sort", "address")[-1]["address"] == f"zephyr@{tenant.name}"
    assert run("operator", "list", "--search", "nobody") == []
    assert f"zoe@{tenant.name}" in server.command("search", "emilie").stdout
    assert "must be one of" in server.command("domain", "list", "--sort", "colour", check=False).stderr
