"""Tests that destinations are bound to accounts and aliases within a customer, and are text beyond it."""

import smtplib

import pytest

import mail
from nodes import Server
from tenants import Tenant, call, console, home

pytestmark = pytest.mark.tier("default", "any_driver")


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    made = Server(tmp_path_factory.mktemp("destinations"), accounts=1, shards=1).start()
    yield made
    made.stop()


@pytest.fixture
def tenant(server):
    return Tenant(server)


def alias(tenant, name, *destinations):
    body = {"address": f"{name}@{tenant.name}", "destinations": list(destinations)}
    return console(tenant.server, "POST", "/aliases", body)["address"]


def delete(server, account, options=""):
    return console(server, "DELETE", f"{home(account)}?confirm={account['username']}{options}")


def undo(server, account):
    server.command("deleted", "restore", "account", account["username"])


def reached(server, address, *accounts):
    """Delivers a message, and returns how many copies each of `accounts` gets."""
    def counts():
        return [console(server, "GET", home(account))["messages"] for account in accounts]
    before = counts()
    with mail.lmtp(server) as client:
        client.sendmail("a@elsewhere.test", [address], f"Subject: {address} {before}\r\n\r\ntext\r\n")
    return [new - old for new, old in zip(counts(), before)]


def test_a_deleted_account_leaves_nothing_to_a_later_holder(server, tenant):
    ann, bob, postmaster = tenant.ann, tenant.bob, f"postmaster@{tenant.name}"
    sales = alias(tenant, "sales", ann["address"])
    console(server, "PATCH", f"/aliases/{postmaster}", {"destinations": [ann["address"]]})
    console(server, "PUT", f"{home(bob)}/forward", {"to": [ann["address"]], "keep_copy": False})
    references = call(server, tenant.admin, "GET", f"{home(ann)}/references")[1]["items"]
    assert {(one["kind"], one["name"]) for one in references} == {
        ("alias", sales), ("alias", postmaster), ("forward", bob["address"])}
    assert sales in server.command("account", "delete", ann["address"], "--confirm", ann["username"]).stdout
    later = tenant.create("ann")
    assert reached(server, bob["address"], bob, later) == [1, 0]
    assert reached(server, postmaster, tenant.admin, later) == [1, 0]
    with pytest.raises(smtplib.SMTPRecipientsRefused):
        reached(server, sales)


def test_a_successor_has_the_places_until_the_undo(server, tenant):
    ann, bob = tenant.ann, tenant.bob
    sales = alias(tenant, "sales", ann["address"])
    for name in (server.accounts[0]["username"], "nobody0001"):
        status, error = call(server, tenant.admin, "DELETE", f"{home(ann)}?confirm={ann['username']}&successor={name}")
        assert (status, error["code"]) == (422, "invalid-successor")
    server.command("account", "delete", ann["address"], "--confirm", ann["username"], "--successor", bob["address"])
    assert reached(server, sales, bob) == [1]
    undo(server, ann)
    assert reached(server, sales, ann, bob) == [1, 0]


def test_an_alias_and_a_redirect_follow_a_rename(server, tenant, tmp_path):
    ann, anna = tenant.ann, f"anna@{tenant.name}"
    info = alias(tenant, "info", ann["address"])
    (tmp_path / "main.sieve").write_text(f'redirect "{ann["address"]}";')
    server.command("import", "sieve", str(tmp_path / "main.sieve"), "--account", tenant.bob["address"])
    server.command("account", "address", "add", ann["username"], anna)
    console(server, "PATCH", home(ann), {"primary": anna})
    console(server, "DELETE", f"{home(ann)}/addresses/ann")
    later = tenant.create("ann")
    assert console(server, "GET", f"/aliases/{info}")["destinations"] == [anna]
    assert reached(server, info, ann, later) == reached(server, tenant.bob["address"], ann, later) == [1, 0]
    delete(server, ann)
    assert reached(server, tenant.bob["address"], tenant.bob, later) == [1, 0]


def test_a_notification_follows_a_rename(server, tenant, tmp_path):
    ann, anna = tenant.ann, f"anna@{tenant.name}"
    (tmp_path / "main.sieve").write_text(f'require "enotify"; notify "mailto:{ann["address"]}";')
    server.command("import", "sieve", str(tmp_path / "main.sieve"), "--account", tenant.bob["address"])
    server.command("account", "address", "add", ann["username"], anna)
    console(server, "PATCH", home(ann), {"primary": anna})
    console(server, "DELETE", f"{home(ann)}/addresses/ann")
    later = tenant.create("ann")
    assert reached(server, tenant.bob["address"], later) == [0]
    mail.wait_for(lambda: console(server, "GET", home(ann))["messages"] == 1, "the notification")


def test_a_mistyped_destination_is_refused_and_a_dead_one_is_marked(server, tenant):
    body = {"address": f"team@{tenant.name}", "destinations": [tenant.bob["address"], f"an@{tenant.name}"]}
    status, error = call(server, tenant.admin, "POST", "/aliases", body)
    assert (status, error["field"], error["values"]["suggestion"]) == (422, "destinations", tenant.ann["address"])
    inner = alias(tenant, "inner", tenant.ann["address"])
    team = alias(tenant, "team", inner, f"nobody@{server.domain}")
    console(server, "DELETE", f"/aliases/{inner}")
    assert console(server, "GET", f"/aliases/{team}")["dead_destinations"] == [inner]
    assert console(server, "GET", f"/domains/{tenant.name}/warnings")["dead_destinations"] == [team]
    alias(tenant, "inner", tenant.bob["address"])
    assert console(server, "PATCH", f"/aliases/{team}", {"add": [inner]})["dead_destinations"] == []


def test_an_owner_takes_neither_a_former_name_nor_any_that_it_likes(server, tenant):
    ann, bob = tenant.ann, tenant.bob
    def take(**body):
        return call(server, bob, "POST", f"{home(bob)}/disposable-aliases", body)[1].get("code")
    alias(tenant, "hr", ann["address"])
    console(server, "POST", "/aliases", {"address": f"partner@{server.domain}", "destinations": [f"listed@{tenant.name}"]})
    delete(server, ann)
    assert [take(name="ceo"), take(name="bob.shop"), take()] == ["impersonal-name", None, None]
    console(server, "PATCH", f"{home(bob)}/permissions", {"choose_alias_names": True})
    assert [take(name=name) for name in ("ceo", "ann", "hr", "listed")] == [None] + ["name-taken"] * 3
    undo(server, ann)
    delete(server, ann, "&purge=true")
    assert take(name="ann") == "name-taken"
    assert call(server, tenant.admin, "POST", "/aliases", {"address": ann["address"], "destinations": [bob["address"]]})[0] == 201


def test_a_username_of_another_customer_is_unknown(server, tenant):
    for name in (server.accounts[0]["username"], "nobody0001"):
        for who, method, path, body in [
            (tenant.admin, "POST", "/aliases", {"address": f"probe@{tenant.name}", "destinations": [name]}),
            (tenant.ann, "PUT", f"{home(tenant.ann)}/forward", {"to": [name]}),
            (tenant.ann, "PATCH", f"{home(tenant.ann)}/members", {"remove": [name]}),
        ]:
            status, error = call(server, who, method, path, body)
            assert (status, error["code"], error["values"]) == (422, "unknown-destination", {"text": name})


def test_an_alias_of_another_customer_gives_no_right_to_send(server, tenant):
    stranger = server.accounts[0]
    billing = alias(tenant, "billing", stranger["address"])
    with mail.submission(server, stranger) as client:
        assert client.mail(billing)[0] >= 500
        server.command("account", "send-as", "add", stranger["username"], billing)
        mail.wait_for(lambda: client.mail(billing)[0] == 250, "the grant")


def test_the_postmaster_accepts_mail_whatever_becomes_of_its_destinations(server, tenant):
    postmaster = f"postmaster@{tenant.name}"
    console(server, "PATCH", f"/aliases/{postmaster}", {"destinations": [tenant.ann["address"]]})
    console(server, "PATCH", f"{home(tenant.ann)}/services", {"mailbox": False})
    assert reached(server, postmaster, tenant.admin) == [1]
    console(server, "PATCH", f"/domains/{tenant.name}", {"suspended": True})
    with mail.lmtp(server) as client:
        assert client.sendmail("a@elsewhere.test", [postmaster], "Subject: suspended\r\n\r\ntext\r\n") == {}


def test_an_imported_alias_may_precede_its_destination(server, tenant, tmp_path):
    (tmp_path / "virtual").write_text("first second\nsecond third\nthird ann\n")
    server.command("import", "virtual", str(tmp_path / "virtual"), "--domain", tenant.name)
    assert reached(server, f"first@{tenant.name}", tenant.ann) == [1]
