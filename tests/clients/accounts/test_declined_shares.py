"""Tests the permission to share, the role of the directory in it, and declining a share in each protocol."""

import re

import pytest

from dav import Dav
from imap_talk import Talk
from jmap import Jmap
from nodes import Server
from tenants import Tenant, call, console, home

pytestmark = pytest.mark.tier("default", "three_nodes", "any_driver")

INBOX = {"mailbox": "INBOX", "rights": "lr"}
CALENDAR = {"calendar": "default", "rights": "lr"}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    made = Server(tmp_path_factory.mktemp("declines"), accounts=1, shards=2).start()
    yield made
    made.stop()


def share(server, owner, grantee, body=INBOX):
    """Returns the code of the refusal, if there is one."""
    return call(server, owner, "PUT", f"{home(owner)}/mailboxes/acl/{grantee}", body)[1].get("code")


def inactive(server, owner):
    return [one.get("inactive") for one in console(server, "GET", f"{home(owner)}/mailboxes/acl")["items"]]


def folders(server, guest):
    with Talk(server, guest) as talk:
        return set(re.findall(r'Other Users/[^/"]+/([^"]+)', b" ".join(talk.ok('LIST "" "Other Users/*"')).decode()))


def calendars(server, guest):
    client = Dav(server, guest)
    return [client.calendars + name + "/" for name in client.find(client.calendars, "<D:resourcetype/>") if name.startswith("shared~")]


def received(server, guest):
    return {one["name"]: one for one in call(server, guest, "GET", f"{home(guest)}/shares")[1]["items"]}


def answer(server, guest, owner, declined, **more):
    body = {"owner": owner["address"], "declined": declined, **more}
    return call(server, guest, "POST", f"{home(guest)}/shares/answer", body)[1].get("code")


def test_sharing_is_a_permission(server):
    tenant = Tenant(server)
    ann, bob = tenant.ann, tenant.bob
    assert share(server, ann, bob["address"]) is share(server, ann, bob["address"], CALENDAR) is None
    server.command("domain", "permissions", tenant.name, "--share", "no")
    assert share(server, ann, "anyone") == "not-permitted" and inactive(server, ann) == ["not-permitted"] * 2
    with Talk(server, ann) as owner:
        owner.no("SETACL INBOX anyone lr", b"[NOPERM]")
    assert (folders(server, bob), calendars(server, bob), Jmap(server, bob).shared()) == (set(), [], {})
    assert call(server, ann, "DELETE", f"{home(ann)}/mailboxes/acl/{bob['address']}?calendar=default")[0] == 200
    server.command("account", "permissions", ann["address"], "--share", "yes")
    assert (folders(server, bob), calendars(server, bob)) == ({"INBOX"}, [])


def test_anyone_and_usernames_need_the_directory(server):
    tenant = Tenant(server)
    ann, bob = tenant.ann, tenant.bob
    assert share(server, ann, "anyone") is None
    console(server, "PUT", f"{home(bob)}/addresses/other@{tenant.name}")
    console(server, "PATCH", f"/domains/{tenant.name}", {"address_book": False})
    assert (folders(server, bob), inactive(server, ann)) == (set(), ["no-directory"])
    assert share(server, ann, "anyone", CALENDAR) == "no-directory"
    unknown = bob["username"][:-3] + "999"
    with Talk(server, ann) as owner:
        for name in (bob["username"], f"other@{tenant.name}"):
            assert share(server, ann, name) == share(server, ann, unknown) == "unknown-grantee"
            assert owner.command(f"SETACL INBOX {name} lr") == owner.command(f"SETACL INBOX {unknown} lr")
        owner.no("SETACL INBOX anyone +s", b"[NOPERM]")

    def forward(caller, name):
        return call(server, caller, "PUT", f"{home(ann)}/forward", {"to": [name], "keep_copy": True})[1].get("code")

    assert forward(ann, bob["username"]) == forward(ann, unknown) == "unknown-destination"
    # An owner can save again what an administrator has entered.
    assert forward(tenant.admin, bob["username"]) is forward(ann, bob["username"]) is None
    assert share(server, ann, bob["address"], CALENDAR) is None and len(calendars(server, bob)) == 1
    assert call(server, tenant.admin, "PUT", f"{home(ann)}/mailboxes/acl/{bob['username']}", CALENDAR)[0] == 200
    console(server, "PATCH", f"/domains/{tenant.name}", {"address_book": True})
    assert folders(server, bob) == {"INBOX"}


def test_each_protocol_declines_a_share_to_anyone(server):
    tenant = Tenant(server)
    ann, bob = tenant.ann, tenant.bob
    with Talk(server, ann) as owner:
        owner.ok("CREATE Offers")
    for body in (INBOX, INBOX | {"mailbox": "Offers"}, CALENDAR):
        assert share(server, ann, "anyone", body) is None
    with Talk(server, bob) as guest:
        guest.ok(f'DELETEACL "Other Users/{ann["address"]}/Offers" {bob["address"]}')
    assert folders(server, bob) == {"INBOX"}
    guest = Jmap(server, bob).within(Jmap(server, ann))
    assert guest.update("Mailbox", guest.mailbox("inbox"), {"isSubscribed": False}) is None
    assert Dav(server, bob)("DELETE", calendars(server, bob)[0]).status == 204
    assert (folders(server, bob), calendars(server, bob), guest.error("Mailbox/get")) == (set(), [], "accountNotFound")
    assert [one["declined"] for one in received(server, bob).values()] == [True] * 3
    # Neither the owner nor the other recipients lose anything.
    third = tenant.create("cat")
    assert (folders(server, third), len(calendars(server, third))) == ({"INBOX", "Offers"}, 1)
    server.command("account", "acl", "accept", bob["address"], ann["address"], received(server, bob)["Offers"]["id"])
    assert (folders(server, bob), calendars(server, bob)) == ({"Offers"}, [])
    assert answer(server, bob, ann, False) is None
    assert (folders(server, bob), len(calendars(server, bob))) == ({"INBOX", "Offers"}, 1)


def test_an_owner_cannot_force_a_declined_share(server):
    tenant = Tenant(server)
    ann, bob = tenant.ann, tenant.bob
    with Talk(server, ann) as owner:
        def create_and_share(name):
            owner.ok(f"CREATE {name}")
            owner.ok(f"SETACL {name} {bob['address']} lr")

        create_and_share("Offers")
        create_and_share("Work")
        assert answer(server, bob, ann, True, id=received(server, bob)["Offers"]["id"]) is None
        assert inactive(server, ann) == ["declined", None]
        owner.ok("DELETE Offers")
        create_and_share("Offers")
        owner.ok("CREATE Work/New")
    assert share(server, ann, "anyone", {"rights": "lr"}) is None
    assert call(server, ann, "POST", f"{home(bob)}/shares/answer", {"owner": ann["address"], "declined": False})[0] == 403
    number = console(server, "GET", home(bob))["id"]
    console(server, "DELETE", f"{home(bob)}?confirm={bob['username']}")
    console(server, "POST", f"/deleted/accounts/{number}/restore")
    assert folders(server, bob) == {"Work", "Work/New"}
    assert answer(server, bob, ann, False, id="mail") is None and "INBOX" in folders(server, bob)
    with Talk(server, bob) as guest:
        guest.no(f'DELETEACL "Other Users/{ann["address"]}/INBOX" {bob["address"]}', b"[CANNOT]")
    assert answer(server, bob, ann, True, id="mail") is None and folders(server, bob) == set()
    assert answer(server, bob, tenant.create("cat"), True) == answer(server, bob, {"address": "no@no.test"}, True) == "unknown-share"


def test_a_customer_over_its_budget_can_decline_a_share(server):
    tenant = Tenant(server)
    ann, bob = tenant.ann, tenant.bob
    assert share(server, ann, "anyone") is None
    server.command("customer", "budgets", tenant.name, "--directory", "1K")
    assert share(server, ann, "anyone", CALENDAR) == "directory-budget"
    assert answer(server, bob, ann, True) is None and folders(server, bob) == set()
