"""Tests that stored addresses follow the rename of a domain, and never reach its next holder."""

import pytest

import mail
from backups import contents, message
from dav import Dav, event
from jmap import Jmap
from tenants import Tenant, console

pytestmark = pytest.mark.tier("default", "any_driver")


@pytest.fixture
def tenant(server):
    return Tenant(server)


def rename(tenant):
    """Renames the domain, and returns its old name."""
    old, tenant.name = tenant.name, f"new-{tenant.name}"
    tenant.server.command("domain", "rename", old, tenant.name)
    for account in (tenant.ann, tenant.bob):
        account["address"] = account["address"].replace(old, tenant.name)
    return old


def remove_alias(tenant, name):
    return tenant.server.command("domain", "alias", "remove", tenant.name, name).stdout


def count(server, account):
    return len(contents(server, account).get("INBOX", []))


def test_destinations_follow_and_the_removal_of_the_old_name_lists_the_rest(server, tenant):
    other = Tenant(server)
    for domain in (tenant, other):
        server.command("alias", "create", f"sales@{domain.name}", tenant.ann["address"])
    old = rename(tenant)
    assert remove_alias(tenant, old).splitlines()[1:] == [f"warning: sales@{other.name} still passes mail to {old}"]
    console(server, "POST", "/domains", {"name": old, "plan": "large"})
    stranger = {"username": f"ann@{old}", "password": console(server, "POST", "/accounts", {"address": f"ann@{old}"})["password"]}
    with mail.lmtp(server) as client:
        client.sendmail("a@elsewhere.test", [f"sales@{tenant.name}"], message("order"))
    assert (count(server, tenant.ann), count(server, stranger)) == (1, 0)


@pytest.mark.parametrize("change", ["rename", "move"])
def test_an_organizer_updates_a_meeting_under_her_former_address(server, tenant, change):
    ann, former = Dav(server, tenant.ann), tenant.ann["address"]
    url = ann.calendar + "a.ics"
    ann.put(url, event("a", "SUMMARY:Tea", f"ORGANIZER:mailto:{former}", f"ATTENDEE:mailto:{tenant.bob['address']}"))
    if change == "rename":
        rename(tenant)
    else:
        console(server, "POST", "/domains", {"name": f"sub.{tenant.name}", "subdomain_of": tenant.name})
        tenant.ann["address"] = f"ann@sub.{tenant.name}"
        server.command("account", "move", former, tenant.ann["address"])
    ann = Dav(server, tenant.ann)
    ann.put(url, ann("GET", url).text.replace("20900301", "20900302"))
    assert sorted(Jmap(server, tenant.bob).subjects()) == ["Invitation: Tea", "Updated invitation: Tea"]


def test_a_meeting_must_be_created_again_once_the_old_name_is_removed(server, tenant):
    def invite(uid):
        ann = Dav(server, tenant.ann)
        parties = f"ORGANIZER:mailto:{tenant.ann['address']}", f"ATTENDEE:mailto:{guest['address']}"
        ann.put(f"{ann.calendar}{uid}.ics", event(uid, f"SUMMARY:{uid}", *parties))
        return f"{ann.calendar}{uid}.ics"

    guest = Tenant(server).bob
    url = invite("old")
    remove_alias(tenant, rename(tenant))
    ann = Dav(server, tenant.ann)
    ann.put(url, ann("GET", url).text.replace("20900301", "20900302"))
    invite("new")
    assert sorted(Jmap(server, guest).subjects()) == ["Invitation: new", "Invitation: old"]


def test_identities_follow(server, tenant):
    ann = Jmap(server, tenant.ann)
    [own] = ann("Identity/get")["list"]
    assert ann.update("Identity", own["id"], {"textSignature": "Ann", "bcc": [{"email": tenant.bob["address"]}]}) is None
    ann.create("Identity", email=f"ann+shop@{tenant.name}")
    old = rename(tenant)
    remove_alias(tenant, old)
    rename(tenant)
    ann = Jmap(server, tenant.ann)
    own, added = ann("Identity/get")["list"]
    assert (own["email"], own["textSignature"], own["bcc"][0]["email"]) == (tenant.ann["address"], "Ann", tenant.bob["address"])
    assert added["email"] == f"ann+shop@{tenant.name}"
    # An address that is entered after the rename means the name's present holder.
    assert ann.update("Identity", own["id"], {"bcc": [{"email": f"zoe@{old}"}]}) is None
    own, _ = ann("Identity/get")["list"]
    assert (own["textSignature"], own["bcc"][0]["email"]) == ("Ann", f"zoe@{old}")


def test_subscriptions_follow(server, tenant):
    def name():
        return f'"Other Users/{tenant.bob["address"]}/Team"'
    with mail.imap(server, tenant.bob) as bob:
        bob.create("Team")
        assert bob.setacl("Team", tenant.ann["address"], "lr")[0] == "OK"
    with mail.imap(server, tenant.ann) as ann:
        assert ann.subscribe(name())[0] == "OK"
    remove_alias(tenant, rename(tenant))
    with mail.imap(server, tenant.ann) as ann:
        [line] = ann.lsub('""', '"Other Users/*"')[1]
        assert line.decode().endswith(name())
        assert ann.unsubscribe(name())[0] == "OK"
        assert ann.lsub('""', '"Other Users/*"')[1] == [None]
