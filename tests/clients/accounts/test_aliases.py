"""Tests who may write to aliases and groups, who may send from them, and their CSV files."""

import contextlib
import csv
import io
import json
import smtplib
import time

import pytest

import mail
from jmap import Jmap
from nodes import Server
from tenants import Tenant, call, console, home
from test_filter import await_directory
from test_filter_senders import key, names, settings  # noqa: F401 (fixtures)
from test_relay import Relay
from test_relay import settings as relay_settings

pytestmark = pytest.mark.tier("full", "any_nodes", "any_driver")


@pytest.fixture(scope="module")
def server(tmp_path_factory, names):  # noqa: F811
    names.add("unproven.test. 60 IN MX 10 mx.good.test.")
    config = settings(names, "uribl = []\nbulk_recipients = 1000")
    made = Server(tmp_path_factory.mktemp("lists"), accounts=1, config=config).start()
    yield made
    made.stop()


@pytest.fixture
def tenant(server):
    made = Tenant(server)
    made.admin["address"] = f"admin@{made.name}"
    return made


def change(server, *request):
    response = console(server, *request)
    await_directory(server)
    return response


def alias(tenant, name, *members, allowed=(), **options):
    destinations = [one if isinstance(one, str) else one["address"] for one in members]
    body = {"address": f"{name}@{tenant.name}", "destinations": destinations, "options": options, "allowed_senders": list(allowed)}
    return change(tenant.server, "POST", "/aliases", body)["address"]


def letter(author, to):
    return (f"From: <{author}>\r\nTo: <{to}>\r\nSubject: Lunch {time.time_ns()}\r\nDate: Fri, 18 Dec 2026 10:00:00 +0000\r\n"
            f"Message-ID: <{time.time_ns()}@good.test>\r\n\r\nWe meet at noon.\r\n")


def outside(server):
    client = mail.smtp(server)
    client.ehlo("mail.good.test")
    return client


def send(server, sender, to, author=None):
    """`sender` is an account, or the envelope sender of mail from outside. Returns "sent", or the refused command."""
    is_outside = isinstance(sender, str)
    address = sender if is_outside else sender["address"]
    with outside(server) if is_outside else mail.submission(server, sender) as client:
        try:
            client.sendmail(address, [to], letter(author or address, to))
            return "sent"
        except smtplib.SMTPRecipientsRefused as error:
            command, (code, text) = "RCPT", error.recipients[to]
        except smtplib.SMTPDataError as error:
            command, code, text = "DATA", error.smtp_code, error.smtp_error
    assert code == 550 and text.startswith(b"5.7.2"), (code, text)
    return command


def holds(server, accounts, counts):
    def stored():
        return [console(server, "GET", home(one))["messages"] for one in accounts]
    mail.wait_for(lambda: sum(stored()) >= sum(counts), "the deliveries")
    assert stored() == counts


@pytest.mark.tier("default", "any_nodes", "any_driver")
def test_only_the_domain_writes_to_everyone(server, tenant):
    ann, bob, stranger = tenant.ann, tenant.bob, server.accounts[0]
    everyone = alias(tenant, "all", everyone=True, writers="domain")
    assert [send(server, one, everyone) for one in ("joe@good.test", ann["address"], stranger, ann)] == ["RCPT"] * 3 + ["sent"]
    for account, is_sent in ((stranger, False), (bob, True)):
        client = Jmap(server, account)
        assert ("id" in client.submit(client.draft(account["address"], everyone, "By JMAP"))) == is_sent
    holds(server, [ann], [2])
    def test(sender):
        return console(server, "GET", f"/domains/{tenant.name}/address-test?address=all&sender={sender}")
    refused = test("joe@good.test")
    assert (refused["verdict"], [(step["outcome"], step["writers"]) for step in refused["steps"]]) == ("restricted", [("restricted", "domain")])
    assert test("ann")["verdict"] == "accepted"
    assert "verdict: restricted" in server.command("alias", "test", everyone, "--from", "joe@good.test").stdout


def test_no_route_leads_a_stranger_past_the_limit(server, tenant):
    ann, bob, carl, postmaster = tenant.ann, tenant.bob, tenant.create("carl"), f"postmaster@{tenant.name}"
    staff = alias(tenant, "staff", ann, writers="members")
    outer = alias(tenant, "outer", staff)
    change(server, "PUT", f"{home(bob)}/forward", {"to": [staff], "keep_copy": False})
    change(server, "PUT", f"/domains/{tenant.name}/catch-all", {"to": staff})
    change(server, "PATCH", f"/aliases/{postmaster}", {"destinations": [staff]})
    change(server, "PUT", f"{home(carl)}/rules/script", {"revision": 0, "script": f'redirect "{staff}";'})
    targets = [staff, outer, f"nobody@{tenant.name}", bob["address"], carl["address"], postmaster]
    assert [send(server, "joe@good.test", to) for to in targets] == ["RCPT"] * 3 + ["sent"] * 3
    holds(server, [ann, bob, carl, tenant.admin], [0, 1, 1, 1])
    assert [send(server, ann, to) for to in targets] == ["sent"] * 6
    holds(server, [ann, bob, carl, tenant.admin], [6, 1, 1, 1])
    status, error = call(server, tenant.admin, "PATCH", f"/aliases/{postmaster}", {"writers": "domain"})
    assert (status, error["code"], error["field"]) == (422, "must-stay-open", "writers")


def test_an_allowed_sender_elsewhere_must_be_proven(server, tenant):
    ann, bob = tenant.ann, tenant.bob
    news = alias(tenant, "news", ann, writers="listed", allowed=["Joe@good.test", "@unproven.test", bob["address"]])
    assert [send(server, one, news) for one in ("joe@good.test", bob, "kim@good.test", ann, "a@unproven.test")] == [
        "sent", "sent", "RCPT", "RCPT", "DATA"]
    assert send(server, "joe@good.test", news, author="kim@good.test") == "DATA"
    # One reply to DATA could not refuse the list and accept the other recipient.
    with outside(server) as client:
        client.mail("a@unproven.test")
        assert [client.rcpt(to)[0] for to in (bob["address"], news)] == [250, 452]
    holds(server, [ann], [2])
    status, error = call(server, tenant.admin, "PATCH", f"/aliases/{news}", {"allowed_senders": [f"typo@{tenant.name}"]})
    assert (status, error["code"], error["field"]) == (422, "unknown-allowed-sender", "allowed_senders")


@pytest.mark.tier("full", "any_driver")
def test_an_allowed_sender_returns_from_a_backup(server, tenant, tmp_path):
    from backups import Repository
    repository, name = Repository(tmp_path), tenant.bob["username"]
    news = alias(tenant, "news", tenant.ann, writers="listed", allowed=[name])
    repository(server, "create")
    server.command("account", "delete", name, "--confirm", name, "--purge")
    assert console(server, "GET", f"/aliases/{news}")["allowed_senders"] == []
    repository(server, "restore", "--account", name)
    assert console(server, "GET", f"/aliases/{news}")["allowed_senders"] == [tenant.bob["address"]]


def test_a_group_limits_its_senders_and_shares_its_address(server, tenant):
    ann, bob, team = tenant.ann, tenant.bob, tenant.create("team")
    server.command("account", "members", team["address"], "--add", ann["address"])
    server.command("account", "group-policy", team["address"], "--writers", "members", "--members-send-as", "yes")
    await_directory(server)
    assert [send(server, one, team["address"]) for one in ("joe@good.test", bob, ann)] == ["RCPT", "RCPT", "sent"]
    assert send(server, ann | {"address": team["address"]}, bob["address"]) == "sent"
    assert call(server, ann, "PATCH", f"{home(team)}/group-policy", {"writers": "anyone"})[0] == 403


def test_a_limited_list_gets_the_bounces_of_its_members_and_its_own_notices(new_server):
    with contextlib.closing(Relay({"gone@elsewhere.test": ["550 5.1.1 nobody here"]})) as relay:
        server = new_server(config=relay_settings(relay.port), accounts=1)
        tenant = Tenant(server)
        ann, team = tenant.ann, tenant.create("team", quota=20_000)

        def gets(account, text):
            with mail.imap(server, account) as client:
                mail.wait_for(lambda: any(text in body for body in mail.bodies(client)), text)

        sales = alias(tenant, "sales", ann, writers="members", members_send_as=True)
        assert send(server, ann | {"address": sales}, "gone@elsewhere.test") == "sent"
        gets(ann, b"nobody here")

        change(server, "PATCH", f"{home(team)}/members", {"add": [ann["address"]], "keep_copy": True})
        change(server, "PATCH", f"{home(team)}/group-policy", {"writers": "members"})
        assert send(server, tenant.bob, team["address"]) == "RCPT"
        with mail.submission(server, ann) as client:
            client.sendmail(ann["address"], [team["address"]], letter(ann["address"], team["address"]) + "A line.\r\n" * 2000)
        gets(team, b"Auto-Submitted")


@pytest.mark.tier("default", "any_nodes", "any_driver")
def test_members_send_from_an_alias_while_they_are_members(server, tenant):
    ann, bob, stranger = tenant.ann, tenant.bob, server.accounts[0]
    sales = alias(tenant, "sales", ann, bob, stranger, members_send_as=True)

    def may_send(account):
        with mail.submission(server, account) as client:
            is_allowed = client.mail(sales)[0] == 250
        assert (sales in [one["email"] for one in Jmap(server, account)("Identity/get")["list"]]) == is_allowed
        return is_allowed

    assert [may_send(one) for one in (ann, stranger)] == [True, False]
    change(server, "PATCH", f"/aliases/{sales}", {"remove": [ann["address"]]})
    assert [may_send(one) for one in (ann, bob)] == [False, True]


def test_aliases_are_imported_in_any_order_and_their_export_changes_nothing(server, tenant, tmp_path):
    path, file = f"/domains/{tenant.name}/alias-imports", tmp_path / "aliases.csv"
    rows = ["address;destinations;writers;allowed_senders", "staff;sales, x@elsewhere.test;listed;@good.test ann", "sales;ann bob;;",
            "Sales;ann;;", "typo;anne;;", "shop-*;ann;;", "odd;ann;friends;", "abuse;bob;;"]
    file.write_text("\n".join(rows))
    preview = call(server, tenant.admin, "POST", f"{path}/preview", {"csv": file.read_text()})[1]["rows"]
    assert {row["line"]: row["action"] or row["error"]["code"] for row in preview} == {
        2: "create", 3: "create", 4: "csv-duplicate", 5: "unknown-recipient", 6: "address-pattern", 7: "csv-choice", 8: "change"}
    assert server.command("alias", "import", tenant.name, str(file), check=False).returncode == 1
    assert call(server, tenant.admin, "GET", f"/aliases/sales@{tenant.name}")[0] == 403
    assert server.command("alias", "import", tenant.name, str(file), "--skip-bad", check=False).returncode == 1
    exported = server.command("alias", "export", tenant.name).stdout
    found = {row["address"].split("@")[0]: row for row in csv.DictReader(io.StringIO(exported))}
    assert set(found) == {"abuse", "hostmaster", "postmaster", "webmaster", "sales", "staff"}
    assert found["postmaster"]["destinations"] == f"admin@{tenant.name}"
    assert (found["staff"]["writers"], found["staff"]["allowed_senders"]) == ("listed", f"'@good.test ann@{tenant.name}")
    file.write_text(exported)
    def again():
        return sorted(row["action"] for row in json.loads(server.command("alias", "import", tenant.name, str(file), "--json").stdout))
    assert again() == ["keep"] * 6
    change(server, "DELETE", f"/aliases/staff@{tenant.name}")
    assert again() == ["create"] + ["keep"] * 5
    assert server.command("alias", "export", tenant.name).stdout == exported


def test_an_export_of_accounts_is_imported(server, tenant):
    text = ("\ufeffusername,address,name,quota_bytes,used_bytes,state,last_sign_in,last_received\r\n"
            f"old0002,zoe@{tenant.name},Zoé,1073741824,5,Enabled,2026-12-01T10:00:00.000Z,\r\n")
    status, result = call(server, tenant.admin, "POST", f"/domains/{tenant.name}/account-imports", {"csv": text})
    assert status == 200 and {"username", "state"} <= set(result["ignored_columns"]), result
    zoe = console(server, "GET", f"/accounts/zoe@{tenant.name}")
    assert (zoe["real_name"], zoe["quota_bytes"]) == ("Zoé", 1 << 30)


def test_a_domain_is_created_with_its_language_and_a_readable_prefix(server):
    body = {"name": "café.test", "plan": "large", "language": "fr", "onboarding": {"welcome": True}}
    made = change(server, "POST", "/domains", body)
    assert (made["administrator"]["username"], made["domain"]["language"]) == ("cafe0001", "fr")
    with mail.imap(server, made["administrator"]) as client:
        assert b"Content-Language: fr" in mail.wait_for(lambda: mail.bodies(client), "the welcome mail")[0]
    below = {"name": "shop.café.test", "subdomain_of": "café.test", "administrator": "cafe0001"}
    assert change(server, "POST", "/domains", below)["domain"]["language"] is None
    def language():
        return console(server, "GET", "/domains/shop.xn--caf-dma.test/sending")["language"]
    assert language() == "fr"
    server.command("domain", "change", "café.test", "--language", "default")
    await_directory(server)
    assert language() == "en"


def test_a_plan_that_is_too_small_says_what_the_domain_has(server, tenant):
    console(server, "POST", "/plans", {"name": "single", "mailboxes": 1})
    done = server.command("domain", "change", tenant.name, "--plan", "single", check=False)
    assert done.returncode and "the domain has 2 mailboxes; the plan allows 1" in done.stderr


def test_a_rule_of_the_form_ignores_the_case_of_all_letters(server, tenant):
    ann, condition = tenant.ann, {"field": "subject", "comparison": "contains", "value": "échéance"}
    rule = {"name": "Due", "conditions": [condition], "actions": {"move_to": "Bills"}}

    def deliver():
        with mail.lmtp(server) as client:
            text = f"Subject: =?utf-8?Q?=C3=89ch=C3=A9ance_de_mars?=\r\nMessage-ID: <{time.time_ns()}@good.test>\r\n\r\ntext\r\n"
            client.sendmail("joe@good.test", [ann["address"]], text)

    deliver()
    for run in ("preview", "apply"):
        assert call(server, ann, "POST", f"{home(ann)}/rules/{run}", {"rule": rule, "mailbox": "INBOX"})[1]["matched"] == 1
    saved = change(server, "PUT", f"{home(ann)}/rules", {"revision": 0, "rules": [rule]})
    assert saved["rules"][0]["conditions"][0]["value"] == "échéance"
    deliver()
    with mail.imap(server, ann) as client:
        assert [len(mail.bodies(client, name)) for name in ("INBOX", "Bills")] == [0, 2]


def test_the_commands_confirm_what_they_have_set(server, tenant, tmp_path):
    address, file = f"all@{tenant.name}", tmp_path / "aliases.csv"
    def said(*words):
        return server.command("alias", *words).stdout.splitlines()[-1]
    everyone = f"{address} expands to everyone in the domain"
    assert said("create", address, "--everyone", "yes", "--writers", "domain") == f"{everyone}; writers: domain"
    assert said("change", address, "--allow", tenant.ann["username"]) == f"{everyone}; writers: ann@{tenant.name}"
    assert said("change", address, "--writers", "anyone", "--members-send-as", "yes") == f"{everyone}; its members may send from it"
    file.write_text("address,destinations\nsales,ann\n")
    assert [said("import", tenant.name, str(file), *more) for more in (["--dry-run"], [])] == ["aliases saved: 0", "aliases saved: 1"]


def test_an_asterisk_is_refused_with_an_explanation(server, tenant):
    for words in (("alias", "create", f"shop-*@{tenant.name}", "ann"), ("account", "create", f"shop-*@{tenant.name}")):
        done = server.command(*words, check=False)
        assert done.returncode == 1 and "shop+anything@" in done.stderr, done.stderr


def test_an_invitation_has_the_language_of_its_domain_or_else_of_the_server(server):
    def language(name, *options):
        server.command("domain", "create", name, "--plan", "large", "--invite", "--welcome", *options)
        admin = console(server, "PUT", f"/accounts/admin@{name}/password", {})
        await_directory(server)
        with mail.imap(server, admin) as client:
            return mail.wait_for(lambda: mail.bodies(client), "the welcome mail")[0].split(b"Content-Language: ")[1][:2]

    server.command("service-mail", "--language", "fr")
    try:
        assert [language("boulangerie.test"), language("bakery.test", "--language", "en")] == [b"fr", b"en"]
    finally:
        server.command("service-mail", "--language", "en")
