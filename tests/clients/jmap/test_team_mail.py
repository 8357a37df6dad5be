"""Tests the work of a member in a team mailbox. On three nodes, each request goes to any of them."""

import itertools
import types

import pytest

import mail
from clustered import configure
from jmap import USING, WEBMAIL, Jmap, held
from mail import wait_for
from nodes import Cluster, Server
from tenants import Tenant, call, console, home
from test_jmap_push import Device, service  # noqa: F401 (a fixture)
from whole_account import cli, dump

pytestmark = pytest.mark.tier("full", "three_nodes", "any_driver")

SERIAL = itertools.count()
RULE = {"name": "Orders", "enabled": True, "any": False, "conditions": [{"field": "sender", "comparison": "contains", "value": "notify@"}]}


@pytest.fixture(scope="module")
def server(tmp_path_factory, service):  # noqa: F811
    made = Server(tmp_path_factory.mktemp("team-mail"), accounts=1, shards=2, config=service.config).start()
    yield made
    made.stop()


def within(server, account, address):
    """A client of `account` whose calls go to the shared account with this address."""
    client = Jmap(server, account)
    client.using = [*USING, WEBMAIL]
    client.id = client.shared()[address]["id"]
    return client


@pytest.fixture
def team(server):
    """A team mailbox with the members marie and paul. `tenant.ann` is no member."""
    tenant = Tenant(server)
    marie, paul = tenant.create("marie", real_name="Marie Curie"), tenant.create("paul", real_name="Paul Langevin")
    made = tenant.create("info", kind="team", members=[marie["address"], paul["address"]])
    return types.SimpleNamespace(
        tenant=tenant, marie=marie, paul=paul, account=made, address=made["address"], home=home(made),
        of_marie=within(server, marie, made["address"]), of_paul=within(server, paul, made["address"]),
        remove=lambda member: console(server, "PATCH", f"{home(made)}/team", {"remove": [member["address"]]}))


def letter(sender, subject, more=""):
    return f"From: <{sender}>\r\nMessage-ID: <{next(SERIAL)}@elsewhere.test>\r\n{more}Subject: {subject}\r\n\r\nAbout {subject}.\r\n".encode()


def arrive(server, to, subject, sender="client@elsewhere.test", more=""):
    with mail.smtp(server) as client:
        client.sendmail(sender, [to], letter(sender, subject, more))


def find(client, subject, role):
    query = {"subject": subject, "inMailbox": client.mailbox(role)}
    return wait_for(lambda: client("Email/query", filter=query)["ids"], subject)[0]


def sender_of(client, email):
    return client.get("Email", email, "sentBy")["sentBy"]


def test_the_server_records_who_has_sent_and_tells_only_the_team(server, team):
    marie, paul, client = team.of_marie, team.of_paul, team.tenant.ann
    by_marie = {"name": "Marie Curie", "email": team.marie["address"]}
    with mail.submission(server, team.marie) as smtp:
        smtp.sendmail(team.address, [client["address"]], letter(team.address, "by-smtp", f"X-Sent-By: {team.paul['address']}\r\n"))
    by_smtp = find(paul, "by-smtp", "sent")
    assert sender_of(paul, by_smtp) == by_marie

    # The sender counts, not the author of the draft, and only once the message has left.
    draft = paul.draft(team.address, client["address"], "by-jmap", keywords={"$draft": True, f"draft-by:{team.paul['address']}": True})
    assert marie.get("Email", draft, "draftBy")["draftBy"] == {"name": "Paul Langevin", "email": team.paul["address"]}
    undone = paul.submit(draft, envelope=held(team.address, client["address"], 600))
    assert marie.update("EmailSubmission", undone["id"], {"undoStatus": "canceled"}) is None
    state = paul("Email/get", ids=[])["state"]
    assert sender_of(paul, draft) is None
    assert "id" in marie.submit(draft, envelope=held(team.address, client["address"], 1))
    assert wait_for(lambda: sender_of(paul, draft), "the sending") == by_marie
    assert paul("Email/changes", sinceState=state)["updated"] == [draft]

    with mail.imap(server, client) as imap:
        received = wait_for(lambda: len(found := mail.bodies(imap)) == 2 and found, "both messages")
    assert [body for body in received if b"marie" in body.lower()] == []

    # Nothing that a member or a stranger does names another sender.
    assert "id" in paul.submit(draft)
    assert paul.update("Email", draft, {"sentBy": {"email": team.paul["address"]}}) == "invalidProperties"
    assert paul.create("Email", mailboxIds={paul.mailbox("sent"): True}, sentBy=by_marie)["type"] == "invalidProperties"
    assert sender_of(paul, draft) == by_marie
    with mail.imap(server, team.paul) as imap:
        assert imap.append(f'"Other Users/{team.address}/Sent"', None, None, letter(team.address, "appended"))[0] == "OK"
    arrive(server, team.address, "forged", more=f"Sender: {team.marie['address']}\r\n")
    forged = wait_for(lambda: paul("Email/query", filter={"subject": "forged"})["ids"], "the forged message")[0]
    assert [sender_of(paul, one) for one in (find(paul, "appended", "sent"), forged)] == [None, None]

    # The name stays through a deletion of the message and of the member, and goes with the erasure.
    console(server, "DELETE", f"{home(team.marie)}?confirm={team.marie['username']}")
    assert paul.destroy("Email", by_smtp) is None
    (deleted,) = [one for one in call(server, team.paul, "GET", f"{team.home}/mail-history/messages")[1]["items"] if one["subject"] == "by-smtp"]
    assert call(server, team.paul, "POST", f"{team.home}/mail-history/restore", {"messages": [deleted["id"]]})[0] == 200
    restored = find(paul, "by-smtp", "sent")
    assert sender_of(paul, restored) == by_marie
    assert [paul.destroy("Email", one) for one in (restored, draft)] == [None, None]
    console(server, "POST", f"{team.home}/mail-history/erase", {"confirm": team.account["username"]})
    wait_for(lambda: not dump(server, team.address)["mailbox/SentBy"], "the removal of the senders")


def test_a_member_has_the_mail_settings_and_keeps_nothing_after_its_removal(server, team):
    def ask(method, path, body=None):
        status, response = call(server, team.marie, method, team.home + path, body)
        return status if status < 400 else response["code"]

    def save_rule(**actions):
        revision = console(server, "GET", f"{team.home}/rules")["revision"]
        return ask("PUT", "/rules", {"revision": revision, "rules": [RULE | {"actions": actions}]})

    marie, own = team.of_marie, team.marie["address"]
    assert call(server, team.marie, "GET", "/me/access")[1]["teams"] == [team.address]
    assert save_rule(move_to="Orders") == 200
    assert ask("PATCH", "/filter", {"mode": "quarantine", "deny": ["*@bad.test"]}) == 200
    assert ask("PUT", "/auto-replies/thanks", {"text": "Thank you.", "enabled": False}) == 200
    arrive(server, team.address, "an order", "notify@shop.test")
    arrive(server, team.address, "pills", "a@bad.test")
    assert [one["totalEmails"] for one in marie("Mailbox/get")["list"] if one["name"] == "Orders"] == [1]
    (held_back,) = call(server, team.marie, "GET", f"{team.home}/quarantine")[1]["items"]
    assert ask("POST", f"/quarantine/{held_back['id']}/release") == 200
    assert len(call(server, team.marie, "GET", f"/traces?account={team.address}")[1]["items"]) == 2
    assert "id" in marie.create("Snooze", emailId=find(marie, "pills", "inbox"), mailboxId=marie.mailbox("trash"), until="2090-01-01T00:00:00Z")
    identity = marie("Identity/get")["list"][0]["id"]
    assert marie.update("Identity", identity, {"textSignature": "The team"}) is None
    assert marie.update("VacationResponse", "singleton", {"subject": "Closed"}) is None
    assert team.of_paul.get("Identity", identity)["textSignature"] == "The team"
    assert team.of_paul.get("VacationResponse", "singleton")["subject"] == "Closed"
    assert Jmap(server, team.marie).get("VacationResponse", "singleton")["subject"] is None

    console(server, "PUT", f"{team.home}/mailboxes/acl/{team.tenant.ann['username']}", {"rights": "lrswikxte"})
    assert call(server, team.tenant.ann, "GET", f"{team.home}/rules")[0] == 403
    assert within(server, team.tenant.ann, team.address).error("VacationResponse/get") == "accountNotSupportedByMethod"

    # No destination, credential or grant.
    computed = 'require "variables"; set "to" "x"; redirect "${to}@elsewhere.test";'
    revision = console(server, "GET", f"{team.home}/rules")["revision"]
    assert [save_rule(forward_to=[own]), ask("PUT", "/rules/script", {"revision": revision, "script": computed}),
            ask("PUT", "/auto-replies/thanks", {"text": "a", "forward_to": own}),
            ask("PUT", "/auto-replies/thanks", {"text": "a", "reply_to": own})] == ["member-destination"] * 4
    replies = f'require "editheader"; addheader "Reply-To" "{own}";'
    assert ask("PUT", "/rules/script", {"revision": revision, "script": replies}) == "member-destination"
    assert marie.update("Identity", identity, {"bcc": [{"email": own}]}) == "forbidden"
    closed = [("PUT", "/forward", {"to": [own]}), ("PUT", f"/addresses/{team.address}/bcc", {"to": [own]}),
              ("POST", "/app-passwords", {"name": "a"}), ("PUT", "/password", {"password": "a long enough password"}),
              ("PUT", f"/mailboxes/acl/{team.tenant.bob['username']}", {"rights": "lr"}),
              ("PATCH", "/team", {"add": [team.tenant.bob["address"]]}), ("PATCH", "/services", {"mailbox": False}),
              ("POST", "/mail-history/erase", {"confirm": team.account["username"]})]
    assert {ask(*request) for request in closed} == {"not-allowed"}

    # The member's own permissions apply.
    cli(server, "account", "permissions", own, "--change-filter", "no")
    assert ask("PATCH", "/filter", {"unlist": ["*@bad.test"]}) == "not-permitted"
    team.remove(team.marie)
    assert {ask("GET", path) for path in ("", "/rules", "/quarantine", "/mail-history/messages")} == {"not-allowed"}
    assert call(server, team.marie, "GET", f"/traces?account={team.address}")[0] == 403
    assert marie.error("Mailbox/get") == "accountNotFound"


def test_a_leavers_identity_sends_no_copy_of_the_members_mail_outside(server):
    tenant = Tenant(server)
    leaver = Jmap(server, tenant.bob)
    identity = leaver("Identity/get")["list"][0]["id"]
    private, colleague = ({"name": None, "email": email} for email in ("private@elsewhere.test", tenant.ann["address"]))
    assert leaver.update("Identity", identity, {"bcc": [private, colleague], "replyTo": [private]}) is None
    console(server, "PATCH", f"{home(tenant.bob)}/team", {"kind": "team", "add": [tenant.ann["address"]]})
    shown = within(server, tenant.ann, tenant.bob["address"]).get("Identity", identity)
    assert (shown["bcc"], shown["replyTo"]) == ([colleague], None)


def test_new_mail_is_pushed_to_the_members_until_they_are_removed(server, service, team):  # noqa: F811
    clients = [Jmap(server, member) for member in (team.marie, team.paul)]
    for client in clients:
        client.using = [*USING, WEBMAIL]
        assert client.update("MailSettings", "singleton", {"notifications": True}) is None
    marie, paul = (Device(service, client, types=["EmailDelivery"], announcesMail=True).verified() for client in clients)
    app = Device(service, clients[1], types=["EmailDelivery"]).verified()
    for subject in ("first", "second"):
        arrive(server, team.address, subject)
        for device in (marie, paul):
            push = device.next()
            assert [one["subject"] for one in push["newMail"]] == [subject]
            assert push["team"] == {"accountId": team.of_paul.id, "name": "info"}
        assert list(app.next()["changed"][team.of_paul.id]) == ["EmailDelivery"]
    team.remove(team.marie)
    arrive(server, team.address, "third")
    assert paul.next()["newMail"][0]["subject"] == "third"
    arrive(server, team.marie["address"], "personal")
    push = marie.next()
    assert (push["newMail"][0]["subject"], "team" in push) == ("personal", False)


@pytest.mark.tier("full", "cluster")
def test_no_sender_is_recorded_before_the_new_format_and_the_mail_still_leaves(tmp_path):
    cluster = Cluster(tmp_path, nodes=3, shards=1)
    for node in cluster.nodes:
        configure(node, "max_format = 3")
    try:
        cluster.start()
        tenant = Tenant(cluster)
        console(cluster, "PUT", f"{home(tenant.ann)}/mailboxes/acl/{tenant.bob['username']}", {"rights": "lrswipkxte"})
        with mail.submission(cluster, tenant.bob) as smtp:
            smtp.sendmail(tenant.ann["address"], [tenant.bob["address"]], letter(tenant.ann["address"], "early"))
        guest = within(cluster, tenant.bob, tenant.ann["address"])
        assert sender_of(guest, find(guest, "early", "sent")) is None
    finally:
        cluster.stop()
