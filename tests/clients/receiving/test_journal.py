"""A journal sends every message of a domain, with its envelope, to an archive. Python's `email` reads the reports."""

import email
import email.policy
import itertools
import json
import re
import smtplib

import pytest

import mail
from api import local, network
from backups import Repository
from clock import Clock, check
from conftest import needs
from jmap import Jmap, held
from nodes import Cluster, Server
from tenants import Tenant, call, console, home
from test_filter import await_directory
from test_leavers import left
from test_message_log import search
from test_relay import Relay, queued, settings
from test_user_rules import rules

pytestmark = pytest.mark.tier("full", "any_nodes", "any_driver")

STRANGER = "joe@far.test"
REFUSAL = "550 5.1.1 No such archive"
numbers = itertools.count()


@pytest.fixture(scope="module")
def relay():
    made = Relay()
    yield made
    made.close()


@pytest.fixture(scope="module")
def node(tmp_path_factory, relay):
    made = Server(tmp_path_factory.mktemp("journal"), accounts=1, shards=2, config=settings(relay.port)).start()
    yield made
    made.stop()


class Report:
    """`fields` and `recipients` are the lines of the text, and `message` is the attachment."""

    def __init__(self, raw):
        self.raw = raw
        whole = email.message_from_bytes(raw, policy=email.policy.default)
        assert "X-MS-Journal-Report" in whole.keys() and not whole.defects
        text, attachment = whole.iter_parts()
        assert (text.get_content_type(), attachment.get_content_type()) == ("text/plain", "message/rfc822")
        self.message = attachment.get_content()
        assert attachment.keys()[-1] == "Content-Type", "piler would not index a plain message"
        lines = text.get_content().splitlines()
        assert [line.split(":")[0] for line in lines[:3]] == ["Sender", "Subject", "Message-ID"]
        self.recipients = {line for line in lines if re.match("(To|Cc|Bcc|Recipient): ", line)}
        self.fields = dict(line.split(": ", 1) for line in lines if line not in self.recipients and ": " in line)


class Firm(Tenant):
    """A customer whose journal goes to an address on another server."""

    def __init__(self, server, relay, journal=True):
        super().__init__(server)
        self.relay, self.archive = relay, f"archive@vault{next(numbers)}.test"
        self.path = f"/domains/{self.name}/journal"
        if journal:
            self.set(self.archive)

    def set(self, archive):
        self.server.command("journal", "set", self.name, archive)
        await_directory(self.server)

    def state(self):
        return json.loads(self.server.command("journal", "show", self.name, "--json").stdout)

    def received(self, archive=None):
        return [text for _, to, text in list(self.relay.messages) if (archive or self.archive) in to]

    def reports(self, subject, archive=None):
        """Returns the reports on a subject, once none waits."""
        mail.wait_for(lambda: self.state()["waiting"]["reports"] == 0, "the delivery of the reports")
        found = (Report(text) for text in self.received(archive) if b"\r\nX-MS-Journal-Report" in text)
        return [report for report in found if report.fields["Subject"] == subject]

    def recipients(self, subject):
        return set().union(*(report.recipients for report in self.reports(subject)))

    def refuse(self):
        self.relay.answers[self.archive] = [REFUSAL] * 10_000

    def await_delay(self, count):
        mail.wait_for(lambda: self.state()["waiting"]["delayed"] == count, "the failed attempts")


def text(sender, to, subject, fields="", body="Shall we meet?\r\n"):
    return (f"From: <{sender}>\r\nTo: <{to}>\r\nSubject: {subject}\r\nMessage-ID: <{next(numbers)}@test>\r\n"
            f"{fields}\r\n{body}").encode()


def receive(node, recipients, subject, **content):
    with mail.smtp(node) as client:
        assert not client.sendmail(STRANGER, recipients, text(STRANGER, recipients[0], subject, **content))


def submit(node, account, recipients, subject, **content):
    with mail.submission(node, account) as client:
        assert not client.sendmail(account["address"], recipients, text(account["address"], recipients[0], subject, **content))


def inbox(node, account):
    with mail.imap(node, account) as client:
        return mail.bodies(client)


def test_a_report_has_the_whole_envelope_of_a_submission_and_only_the_own_part_of_incoming_mail(node, relay):
    firm, other = Firm(node, relay), Firm(node, relay)
    ann, bob, team, away = (f"{name}@{firm.name}" for name in ("ann", "bob", "team", "away"))
    carl, dora = firm.create("carl")["address"], firm.create("dora")["address"]
    node.command("alias", "create", team, bob, "member@far.test")
    node.command("account", "forward", firm.create("away")["address"], "private@far.test")
    node.command("account", "forward", other.ann["address"], "secret@far.test")
    await_directory(node)

    submit(node, firm.ann, [team, away, carl, "hidden@far.test", other.ann["address"]], "offer", fields=f"Cc: {away}\r\n")
    assert firm.recipients("offer") == {
        f"To: {bob}, Expanded: {team}", f"To: member@far.test, Expanded: {team}", f"Cc: private@far.test, Forwarded: {away}",
        f"Bcc: {carl}", "Bcc: hidden@far.test", f"Bcc: {other.ann['address']}"}
    assert other.recipients("offer") == {f"Recipient: secret@far.test, Forwarded: {other.ann['address']}"}
    report = firm.reports("offer")[0]
    assert (report.fields["Sender"], report.fields["Message-ID"]) == (ann, report.message["Message-ID"])
    assert not any(b"hidden@" in one.raw or carl.encode() in one.raw for one in other.reports("offer"))

    node.command("domain", "catch-all", firm.name, carl)
    await_directory(node)
    receive(node, [ann, other.bob["address"], f"nobody@{firm.name}"], "order")
    assert firm.recipients("order") == {f"To: {ann}", f"Recipient: {carl}, Expanded: nobody@{firm.name}"}
    assert other.recipients("order") == {f"Recipient: {other.bob['address']}"}
    assert not any(other.name.encode() in one.raw for one in firm.reports("order"))

    # Another customer's forward shows neither its address here, nor the next hop there.
    node.command("account", "forward", other.bob["address"], dora)
    await_directory(node)
    receive(node, [other.bob["address"]], "passed on")
    assert firm.recipients("passed on") == {f"Recipient: {dora}"}
    assert other.recipients("passed on") == {f"To: {dora}, Forwarded: {other.bob['address']}"}

    receive(node, [ann], f"one\u2028Bcc: {bob}")
    assert firm.recipients(f"one Bcc: {bob}") == {f"To: {ann}"}

    # The attachment is what the mailbox got, also if the message was spooled.
    for subject, body in [("café", "Un café ?\r\n"), ("large", "An ordinary line of text.\r\n" * 200_000)]:
        receive(node, [ann], subject, body=body)
        (report,) = firm.reports(subject)
        assert inbox(node, firm.ann)[-1] in report.raw


def test_an_alias_expands_to_another_customer_and_an_account_forwards_through_an_alias(node, relay):
    firm, other = Firm(node, relay), Firm(node, relay)
    ann, bob, partner = firm.ann["address"], firm.bob["address"], f"partner@{other.name}"
    team, outside = f"team@{firm.name}", f"outside@{firm.name}"
    # The other customer's address leads back, so that the alias has only one mailbox behind it.
    node.command("alias", "create", partner, ann)
    node.command("alias", "create", team, ann, partner)
    node.command("alias", "create", outside, "private@far.test")
    node.command("account", "forward", bob, outside)
    await_directory(node)

    receive(node, [team], "list")
    assert firm.recipients("list") == {f"To: {ann}, Expanded: {team}", f"To: {partner}, Expanded: {team}"}
    receive(node, [bob], "forward")
    assert firm.recipients("forward") == {f"To: private@far.test, Forwarded: {bob}"}


def test_rules_replies_bounces_and_jmap_are_journaled_and_notices_are_not(node, relay):
    firm = Firm(node, relay)
    ann, bob = firm.ann["address"], firm.bob["address"]
    script = """require ["vacation", "editheader"];
        if header :is "subject" "drop" { discard; }
        elsif header :is "subject" "edit" { addheader "X-Edited" "yes"; redirect "mine@far.test"; }
        else { vacation :subject "away" "Back soon"; }"""
    assert rules(node, firm.bob, script)[0] == 200
    await_directory(node)
    for subject in ("drop", "edit", "hello"):
        receive(node, [bob], subject)
    assert firm.recipients("drop") == {f"To: {bob}"}
    assert firm.recipients("edit") == {f"To: mine@far.test, Forwarded: {bob}"}
    assert "X-Edited" not in firm.reports("edit")[0].message
    assert mail.wait_for(lambda: firm.recipients("away"), "the auto-reply") == {f"To: {STRANGER}"}

    relay.answers["gone@far.test"] = ["550 5.1.1 User unknown"]
    submit(node, firm.ann, ["gone@far.test"], "lost")
    assert mail.wait_for(lambda: firm.recipients("Undelivered Mail Returned to Sender"), "the bounce") == {f"To: {ann}"}

    client = Jmap(node, firm.ann)
    client.submit(client.draft(ann, "now@far.test", "at once"))
    client.submit(client.draft(ann, "later@far.test", "scheduled"), envelope=held(ann, "later@far.test", 2))
    assert firm.recipients("at once") == {"To: now@far.test"}
    assert mail.wait_for(lambda: firm.recipients("scheduled"), "the scheduled message") == {"To: later@far.test"}

    before = len(firm.received())
    console(node, "POST", f"{home(firm.create('new'))}/invitation", {"to": ann})
    mail.wait_for(lambda: any(b"Choose the password" in one for one in inbox(node, firm.ann)), "the invitation")
    assert firm.state()["waiting"]["reports"] == 0 and len(firm.received()) == before


def test_a_queued_notice_is_not_journaled_when_its_recipient_moves_here(node, relay):
    firm = Firm(node, relay)
    relay.answers["boss@later.test"] = ["450 4.2.0 Not now"] * 10_000
    console(node, "POST", f"{home(firm.create('new'))}/invitation", {"to": "boss@later.test"})
    mail.wait_for(lambda: any(entry["attempts"] for entry in queued(node)), "the first attempt")
    firm.refuse()
    console(node, "POST", "/domains", {"name": "later.test", "customer": firm.name})
    firm.name = "later.test"
    firm.create("boss")
    firm.set(firm.archive)
    node.command("queue", "retry", "--all", check=False)
    mail.wait_for(lambda: all(entry["journal"] for entry in queued(node)), "the delivery of the notice")
    assert firm.state()["waiting"]["reports"] == 0


@needs("gcc")
def test_a_refused_report_waits_beyond_the_lifetime_and_follows_its_journal(new_server, tmp_path):
    relay, clock = Relay(), Clock(tmp_path)
    node = new_server(config=settings(relay.port, "[limits]\nenabled = true"), environment=clock.environment, accounts=1)
    firm = Firm(node, relay)
    firm.refuse()
    node.command("sender", "limit", firm.ann["address"], "--recipients-per-day", "2")
    for subject in ("one", "two"):
        submit(node, firm.ann, ["far@far.test"], subject)
    firm.await_delay(2)
    assert firm.state()["waiting"]["last_reply"] == REFUSAL
    assert mail.wait_for(lambda: check(node, "journals")["names"], "the check") == [firm.name]
    warnings = console(node, "GET", f"/domains/{firm.name}/warnings")["checks"]
    assert [(one["status"], one["count"]) for one in warnings if one["code"] == "domain-journal"] == [("failed", 2)]

    for action in (["delete", "--yes"], ["bounce", "--yes"], ["reroute", "--to", "thief.test"]):
        done = node.command("queue", *action, "--all", check=False)
        assert done.returncode == 1 and "2 skipped (journal reports)" in done.stdout
    assert local(node, "DELETE", f"/api/v1/queue/{queued(node)[0]['id']}")[1]["code"] == "journal-report"

    attempts = max(entry["attempts"] for entry in queued(node))
    clock.advance(days=30)
    mail.wait_for(lambda: min((entry["attempts"] for entry in queued(node)), default=0) > attempts + 2, "further attempts")
    node.kill()
    node.start()
    assert firm.state()["waiting"]["reports"] == 2 and inbox(node, firm.ann) == []

    firm.set("new@safe.test")
    assert [len(firm.reports(subject, "new@safe.test")) for subject in ("one", "two")] == [1, 1]
    assert mail.wait_for(lambda: check(node, "journals")["status"] == "passed", "the check")

    # The reports outlast their journal, until somebody discards them on record.
    firm.set(firm.archive)
    receive(node, [firm.bob["address"]], "three")
    node.command("journal", "end", firm.name)
    firm.await_delay(1)
    assert "discarded: 1" in node.command("journal", "discard", firm.name, "--yes").stdout
    assert queued(node) == [] and "domain.journal-discard" in node.command("audit", "--domain", firm.name).stdout

    firm.set(firm.archive)
    receive(node, [firm.bob["address"]], "four")
    node.command("domain", "delete", firm.name, "--confirm", firm.name, "--purge")
    mail.wait_for(lambda: queued(node) == [], "the end of a purged domain's reports")


def test_a_backlog_as_large_as_the_plan_defers_mail(node, relay):
    node.command("plan", "create", "tiny", "--storage", "1M")
    admin = console(node, "POST", "/domains", {"name": "tiny.test", "plan": "tiny"})["administrator"]
    admin["address"] = "admin@tiny.test"
    node.command("journal", "set", "tiny.test", "archive@down.test")
    await_directory(node)
    relay.answers["archive@down.test"] = [REFUSAL] * 10_000

    def is_full():
        return console(node, "GET", "/domains/tiny.test/journal")["is_full"]

    submit(node, admin, ["far@far.test"], "large", body="An ordinary line of text.\r\n" * 50_000)
    mail.wait_for(is_full, "the limit")
    await_directory(node)
    with pytest.raises(smtplib.SMTPDataError, match="cannot be archived") as refused:
        submit(node, admin, ["unseen@far.test"], "more")
    assert refused.value.smtp_code // 100 == 4 and "unseen@far.test" not in relay.rcpt_lines
    with pytest.raises(smtplib.SMTPDataError, match="cannot be archived"):
        receive(node, ["postmaster@tiny.test"], "no way around the limit")
    other = Tenant(node)
    node.command("alias", "create", f"club@{other.name}", other.ann["address"], admin["address"])
    await_directory(node)
    receive(node, [f"club@{other.name}"], "one member does not stop the list of another customer")
    relay.answers["archive@down.test"].clear()
    mail.wait_for(lambda: not is_full(), "room")
    await_directory(node)
    submit(node, admin, ["far@far.test"], "more")


def test_a_mailbox_as_the_archive(node, relay, tmp_path):
    firm, other = Firm(node, relay, journal=False), Firm(node, relay)
    vault = firm.create("vault")
    for wrong in (other.ann["address"], f"postmaster@{firm.name}", f"nobody@{firm.name}"):
        assert call(node, firm.admin, "PUT", firm.path, {"archive": wrong})[1]["code"] == "invalid-archive"
    assert call(node, firm.admin, "PUT", firm.path, {"archive": vault["address"]})[0] == 200
    node.command("account", "forward", vault["address"], "leak@far.test")
    await_directory(node)

    def subjects():
        mail.wait_for(lambda: firm.state()["waiting"]["reports"] == 0, "the delivery of the reports")
        return [Report(one).fields["Subject"] for one in inbox(node, vault) if b"X-Journal-Token" in one]

    receive(node, [firm.ann["address"]], "one")
    assert subjects() == ["one"] and "leak@far.test" not in relay.rcpt_lines
    node.command("account", "forward", vault["address"], "--off")
    assert call(node, firm.admin, "DELETE", f"{home(vault)}?confirm={vault['username']}")[1]["code"] == "archive-in-use"
    assert "needs its archive" in node.command("account", "move", vault["address"], f"vault@{other.name}", check=False).stderr

    # The field keeps no message from the journal, and brings none into an archive.
    claim = {"fields": "X-MS-Journal-Report:\r\n"}
    receive(node, [firm.ann["address"]], "claim", **claim)
    with pytest.raises(smtplib.SMTPDataError, match="only from its server"):
        receive(node, [vault["address"]], "forged", **claim)
    with pytest.raises(smtplib.SMTPDataError, match="only from its server"):
        submit(node, firm.ann, [other.archive], "forged", **claim)

    console(node, "PATCH", home(vault), {"quota": 1000})
    await_directory(node)
    receive(node, [firm.ann["address"]], "full", body="An ordinary line of text.\r\n" * 50_000)
    firm.await_delay(1)
    assert "Mailbox full" in firm.state()["waiting"]["last_reply"]
    console(node, "PUT", f"{home(vault)}/addresses/safe@{firm.name}")
    console(node, "PATCH", home(vault), {"primary": f"safe@{firm.name}"})
    console(node, "DELETE", f"{home(vault)}/addresses/{vault['address']}")
    console(node, "PATCH", home(vault), {"quota": 50_000_000})
    assert subjects() == ["one", "claim", "full"] and firm.state()["archive"] == f"safe@{firm.name}"

    # The journal returns with its domain, from a deletion and from a backup, and follows a new name.
    backup = Repository(tmp_path)
    backup(node, "create")
    node.command("domain", "delete", firm.name, "--confirm", firm.name)
    node.command("deleted", "restore", "domain", firm.name)
    assert firm.state()["archive"] == f"safe@{firm.name}"
    node.command("domain", "delete", firm.name, "--confirm", firm.name, "--purge")
    backup(node, "restore", "--domain", firm.name)
    node.command("domain", "rename", firm.name, "renamed.test")
    firm.name = "renamed.test"
    await_directory(node)
    receive(node, ["ann@renamed.test"], "renamed")
    vault["username"] = console(node, "GET", "/accounts/safe@renamed.test")["username"]
    assert subjects()[-1] == "renamed"


def test_two_servers_whose_journals_point_at_each_other_come_to_rest(node, relay, new_server):
    far_relay = Relay()
    far = new_server(config=settings(far_relay.port), accounts=1)
    here, there = Firm(node, relay, journal=False), Firm(far, far_relay, journal=False)
    for firm, other in ((here, there), (there, here)):
        firm.archive = other.bob["address"]
        firm.set(firm.archive)
    receive(node, [here.ann["address"]], "ping")
    for count in (1, 2):
        for firm, other in ((here, there), (there, here)):
            reports = firm.reports("ping")
            assert len(reports) == count
            with mail.smtp(other.server) as client:
                client.sendmail("", [firm.archive], reports[-1].raw)
    assert len(inbox(node, here.bob)) == 1 and len(here.reports("ping")) == 2


def test_a_copied_token_keeps_no_delivered_message_from_the_journal(node, relay):
    firm = Firm(node, relay)
    receive(node, [firm.ann["address"]], "seen")
    token = f"X-Journal-Token: {email.message_from_bytes(firm.reports('seen')[0].raw)['X-Journal-Token']}\r\n"
    receive(node, [firm.bob["address"]], "disguised", fields=f"X-MS-Journal-Report:\r\n{token}")
    assert len(inbox(node, firm.bob)) == len(firm.reports("disguised")) == 1
    other = Firm(node, relay)
    receive(node, [firm.bob["address"], other.bob["address"]], "loop", fields=f"X-MS-Journal-Report:\r\n{token}{token}")
    assert len(inbox(node, firm.bob)) == 1 and firm.reports("loop") == []
    assert len(inbox(node, other.bob)) == len(other.reports("loop")) == 1
    logged = mail.wait_for(lambda: search(node, "search=loop&status=discarded", firm.bob), "the log")
    assert "loop of journal reports" in json.dumps(logged)


def test_refused_reports_can_be_discarded_alone(node, relay):
    firm = Firm(node, relay)
    relay.answers[firm.archive] = ["450 4.2.0 Not now"] * 10_000
    receive(node, [firm.ann["address"]], "later")
    firm.await_delay(1)
    discard = "journal", "discard", firm.name, "--refused", "--yes"
    assert "discarded: 0" in node.command(*discard).stdout
    firm.refuse()
    mail.wait_for(lambda: firm.state()["waiting"]["last_reply"] == REFUSAL, "the refusal")
    assert "discarded: 1" in node.command(*discard).stdout and firm.state()["waiting"]["reports"] == 0


def test_an_erasure_deletes_the_waiting_reports_that_concern_nobody_else(node, relay):
    firm = Firm(node, relay)
    ann, bob = firm.ann["address"], firm.bob["address"]
    firm.refuse()
    receive(node, [ann], "to ann")
    submit(node, firm.ann, ["far@far.test"], "from ann")
    receive(node, [ann, bob], "to both")
    receive(node, [bob], "to bob")
    firm.await_delay(4)
    # The reports keep their account when they follow the journal.
    firm.archive = f"second.{firm.archive}"
    firm.refuse()
    firm.set(firm.archive)
    mail.wait_for(lambda: [entry["recipients"][0]["address"] for entry in queued(node)].count(firm.archive) == 4, "the transfer")
    node.command("erase", "account", ann, "--confirm", ann)
    relay.answers[firm.archive].clear()
    assert [len(firm.reports(subject)) for subject in ("to ann", "from ann", "to both", "to bob")] == [0, 0, 1, 1]


def test_a_journal_is_listed_among_the_settings_of_its_author(node, relay):
    firm = Firm(node, relay, journal=False)
    archivist, vault = firm.create("archivist"), firm.create("vault")
    wanted = {"archive": vault["address"]}
    listed = {(firm.name, "journal", vault["address"])}
    node.command("domain", "delegate", "set", firm.name, archivist["address"], "--rights", "journal")
    await_directory(node)
    assert call(node, archivist, "PUT", firm.path, wanted)[0] == 200 and left(node, firm) == set()
    assert vault["address"] in node.command("domain", "delegate", "remove", firm.name, archivist["address"]).stdout
    console(node, "DELETE", f"{home(archivist)}?confirm={archivist['username']}&purge=true")
    assert left(node, firm) == listed

    assert call(node, firm.admin, "PUT", firm.path, wanted)[0] == 200 and left(node, firm) == set()
    output = node.command("account", "take-back", firm.admin["username"], "--yes").stdout
    assert f"review: {firm.name}: journal {vault['address']}" in output and left(node, firm) == listed
    output = node.command("domain", "former-staff", "revoke", firm.name, "--all").stdout
    assert f"the journal of {firm.name} has ended" in output and firm.state()["archive"] is None


def test_a_customer_proves_its_archive_and_reaches_no_closed_account(node, relay):
    firm = Firm(node, relay, journal=False)
    archivist, clerk, boss, vault = (firm.create(name) for name in ("archivist", "clerk", "boss", "vault"))
    node.command("domain", "delegate", "set", firm.name, archivist["address"], "--rights", "journal")
    node.command("domain", "delegate", "set", firm.name, clerk["address"], "--rights", "accounts")
    node.command("account", "lock", boss["address"])
    await_directory(node)
    wanted = {"archive": firm.archive}
    assert call(node, clerk, "PUT", firm.path, wanted)[0] == 403
    token = call(node, firm.admin, "POST", "/api-tokens", {"name": "n"})[1]["secret"]
    assert network(node, None, "GET", f"/api/v1{firm.path}", headers={"Authorization": f"Bearer {token}"})[0] == 403

    assert call(node, archivist, "PUT", firm.path, wanted)[1]["code"] == "archive-unproven"
    assert call(node, archivist, "POST", f"{firm.path}/code", wanted)[0] == 200
    code = re.search(rb"\r\n([0-9a-f]{16})\r\n", mail.wait_for(firm.received, "the code")[0])[1].decode()
    assert call(node, archivist, "PUT", firm.path, {"archive": "victim@far.test", "code": code})[1]["code"] == "wrong-archive-code"
    status, journal = call(node, archivist, "PUT", firm.path, wanted | {"code": code})
    assert (status, journal["scope"], journal["accounts_left_out"]) == (200, "unlocked", 4)

    node.command("alias", "create", f"ceo@{firm.name}", boss["address"])
    await_directory(node)
    receive(node, [boss["address"], f"ceo@{firm.name}", f"postmaster@{firm.name}"], "private")
    submit(node, boss, ["lawyer@far.test"], "private")
    submit(node, boss, [firm.ann["address"], "lawyer@far.test"], "shared")
    assert firm.reports("private") == [] and firm.recipients("shared") == {f"To: {firm.ann['address']}"}

    # An administrator's journal has everybody, and is therefore closed to delegates, with its reports.
    assert call(node, firm.admin, "PUT", firm.path, wanted)[1]["accounts_left_out"] == 0
    console(node, "POST", "/domains", {"name": f"second-{firm.name}", "customer": firm.name})
    assert firm.state()["accounts_left_out"] == 0
    firm.refuse()
    await_directory(node)
    receive(node, [boss["address"]], "waiting")
    firm.await_delay(1)
    own = {"archive": archivist["address"]}
    for request in (("PUT", firm.path, own), ("DELETE", firm.path), ("DELETE", f"{firm.path}/reports")):
        assert call(node, archivist, *request)[1]["code"] == "closed-account"
    assert call(node, firm.admin, "DELETE", firm.path)[0] == call(node, archivist, "PUT", firm.path, own)[0] == 200
    assert call(node, archivist, "DELETE", f"{firm.path}/reports")[1]["changed"] == 0
    assert call(node, firm.admin, "PUT", firm.path, {"archive": vault["address"]})[0] == 200
    mail.wait_for(lambda: inbox(node, vault), "the waiting report")
    assert not any(b"Subject: waiting" in one for one in inbox(node, archivist))
    assert call(node, clerk, "GET", home(vault))[1]["code"] == "closed-account"

    console(node, "POST", "/plans", {"name": "plain", "disabled_features": ["journal"]})
    console(node, "PATCH", f"/customers/{firm.name}", {"plan": "plain"})
    assert firm.state()["archive"] == vault["address"] and call(node, firm.admin, "DELETE", firm.path)[0] == 200
    assert call(node, firm.admin, "PUT", firm.path, {"archive": vault["address"]})[1]["code"] == "not-in-plan"


@pytest.mark.tier("full", "cluster")
def test_waiting_reports_survive_the_loss_of_the_node_that_accepted_the_mail(tmp_path):
    relay = Relay()
    cluster = Cluster(tmp_path, nodes=3, config=settings(relay.port), accounts=1).start()
    try:
        firm = Firm(cluster, relay)
        firm.refuse()
        first, survivor, _ = cluster.nodes
        for number in range(6):
            receive(first, [firm.ann["address"]], f"number {number}")
        first.kill()
        firm.server = survivor
        relay.answers[firm.archive].clear()
        mail.wait_for(lambda: len({Report(one).fields["Subject"] for one in firm.received()}) == 6, "all reports", 150)
    finally:
        cluster.stop()


def test_no_journal_starts_before_all_nodes_know_it(new_server):
    node = new_server(config="[cluster]\nmax_format = 3\n", accounts=1)
    done = node.command("journal", "set", node.domain, "archive@vault.test", "--json", check=False)
    assert "format-not-active" in done.stdout + done.stderr
