"""Fills a cluster of the previous release with every kind of data, and later uses its secrets and sync states.

The cluster runs in the private internet of `internet.py`, with a CA, an LDAP server, an old mail server
and a receiver of webhooks around it.
"""

import gzip
import json
import os
import re
import smtplib
import subprocess
import time

import pyotp
import pytest

import dav
import jmap
import mail
import test_scram
from backups import append, message
from clustered import deliver, found, text
from cold import move_out, tier
from cold_mail import MIB, letters, store, with_attachment
from imap_talk import Talk
from internet import OUTSIDE, txt
from ldap_servers import group
from mail import wait_for
from nodes import Node
from pebble import point
from reference import ROOT
from signatures import keys, signers
from store_files import row_keys
from tenants import Tenant, call, console, home
from test_acme import served
from test_ldap import Company
from test_migration_moves import JANE, Move
from test_passkeys import Page, register, signed_in
from test_reports import carrying, dmarc_report, send
from test_sign_in import Browser, bearer
from test_webhooks import Endpoint
from whole_account import cli, fill

PROGRAM = os.environ.get("ESTAFETTE_PREVIOUS_PROGRAM")
# The newest cluster format that this program knows.
FORMAT = 3
TOTP_STEP_SECONDS = 30
# For the work of a background job.
JOB_SECONDS_MAX = 90
PROTOCOLS = "imap,pop3,submission,jmap,dav,managesieve"
GTUBE = "XJS*C4JDBQADN1.NSBN3*2IDNEN*GTUBE-STANDARD-ANTI-UBE-TEST-EMAIL*C.34X"
SPAMMER = "192.0.2.99"
CONFIG = """
[login]
announce_changes = true
failure_delay = "1ms"
failures_per_address = 1000
scram = true
[limits]
enabled = true
[smtp]
recipient_delimiter = "_"
[public]
hostname = "mail.example.net"
[filter]
greylist_delay = "1s"
spamtraps = ["trap@example.com"]
release_url = "https://mail.example.net"
[reports]
send_dmarc = true
from = "reports@provider.test"
"""

# Each source file that declares tables: the pattern of their numbers and names, their column family, and
# the pattern of the bytes before the number in a key.
NUMBERED = r"^    (?P<name>\w+) = (?P<number>\d+),"
DECLARATIONS = {
    "state/directory/src/store/tables.rs": (r"^        (?P<number>\d+) (?P<name>\w+)\(", "directory", b"d"),
    "state/mailbox/src/tables.rs": (r"^        (?P<number>\d+) (?P<name>\w+): ", "row", b".{16}"),
    "state/queue/src/key.rs": (NUMBERED, "queue", b".{4}"),
    "state/message-log/src/key.rs": (NUMBERED, "quarantine", b".{4}"),
    "state/tickets/src/rows.rs": (r"const (?P<name>\w+): u8 = (?P<number>\d+);", "directory", b"t.{4}"),
    "mail/spam-checks/src/state/rows.rs": (r"^    (?P<name>\w+) = b'(?P<number>.)',", "traffic", b""),
    "mail/dmarc-tlsrpt/src/state/mod.rs": (NUMBERED, "traffic", b"r"),
    "mail/sending-limits/src/machine.rs": (r"const (?P<name>PREFIX): u8 = b'(?P<number>.)';", "traffic", b""),
    "hosting/auth/src/web/machine.rs": (r"const (?P<name>SESSION): u8 = b'(?P<number>.)';", "traffic", b"w"),
    "hosting/auth/src/failures.rs": (r"const (?P<name>LOGIN_FAILURES): u8 = b'(?P<number>.)';", "traffic", b""),
    "hosting/auth/src/totp.rs": (r"const (?P<name>\w+): u8 = b'(?P<number>.)';", "traffic", b""),
}


def source(path):
    """Returns a file of the previous release."""
    commit = re.search(r"^COMMIT=(\w+)", (ROOT / "deploy/previous").read_text(), re.M)[1]
    return subprocess.run(["git", "show", f"{commit}:{path}"], cwd=ROOT, capture_output=True, text=True, check=True).stdout


def empty_tables(node):
    """Returns the tables that the previous release declares, and that have no row on a stopped node."""
    rows = row_keys(node)
    empty = set()
    for path, (pattern, family, head) in DECLARATIONS.items():
        declared = list(re.finditer(pattern, source(f"engine/{path}"), re.M))
        assert declared, path
        numbers = {match[1] for name, key in rows if name == family and (match := re.match(head + b"(.)", key, re.S))}
        for table in declared:
            number = int(table["number"]) if table["number"].isdigit() else ord(table["number"])
            if bytes([number]) not in numbers:
                empty.add(f"{path.split('/')[1]}/{table['name']}")
    return empty


class Site:
    """The data of a provider.

    Ann has a row in every table of an account. Cat has mail in the cold tier. Eve sends mail, and has each
    kind of credential.
    """

    def __init__(self, cluster, internet, pebble, slapd, old_provider, receiver, folder):
        self.cluster = cluster
        self.internet = internet
        self.pebble = pebble
        self.folder = folder
        self.remote = internet.mail_domain("remote.test", f"@ TXT {txt(f'v=spf1 ip4:{OUTSIDE} -all')}\n"
                                                          f"_dmarc TXT {txt('v=DMARC1; p=none; rua=mailto:reports@remote.test')}")
        self.slow = internet.mail_domain("slow.test")
        self.tenant = Tenant(cluster)
        self.domain = self.tenant.name
        self.cat = self.tenant.create("cat")
        self.eve = self.tenant.create("eve")
        self.webhook = Endpoint(receiver, cluster, events=["alias.created", "account.quota_warning"])
        fill(self.tenant)
        made = self.run("account", "app-password", "create", self.at("ann"), "everything", "--protocols", PROTOCOLS)
        self.ann = self.tenant.ann | {"password": made["password"]}
        self.fill_provider()
        self.fill_deleted()
        self.fill_certificates()
        self.fill_credentials()
        self.fill_filter()
        self.fill_queue()
        self.company = Company(cluster, slapd, "kim", groups=True)
        slapd.add(group(self.company.base, "team", [self.company.dn("kim")], mail=self.company.at("team")))
        self.company.sync()
        self.fill_migration(old_provider)
        self.cold_mail = store(cluster, self.cat, [*letters(40), with_attachment(2 * MIB)])
        move_out(cluster)
        self.use_secrets(cluster.nodes[0])

    def run(self, *arguments, **options):
        return cli(self.cluster, *arguments, **options)

    def at(self, name):
        return f"{name}@{self.domain}"

    def fill_provider(self):
        self.run("branding", "--name", "Provider", "--color", "#0a557d")
        self.run("service-mail", "--name", "Provider's service")
        self.run("deleted", "keep", "20d")
        self.run("operator", "create", "root")
        self.run("operator", "require-second-factor", "support")
        self.run("oidc", "set", "--issuer", "https://id.provider.test", "--client-id", "mail", "--secret-stdin", input="secret\n")
        self.run("reseller", "create", "seller", "--plans", "large", "--customers", 5)
        self.resold = Tenant(self.cluster)
        self.run("reseller", "assign", "seller", self.resold.name)
        self.run("domain", "create", "preparing.test", "--plan", "large", "--state", "preparing")
        ticket = self.run("ticket", "open", self.eve["address"], "No mail", "Where is it?")
        self.run("ticket", "escalate", ticket["number"], "We cannot tell.")
        self.run("ticket", "settings", "--url", "https://help.provider.test")

        small = self.tenant.create("small", quota=100_000)
        console(self.cluster, "PATCH", f"{home(small)}/filter", {"quota_warning_percent": 50})
        append(self.cluster, small, "INBOX", message("large", 60_000))
        deliver(self.cluster, small, text("one more"))
        self.webhook.wait("account.quota_warning")

        (self.folder / "elsewhere").mkdir()
        elsewhere = Node(self.folder / "elsewhere", demo=False, shards=1)
        elsewhere.program = PROGRAM
        image = [self.folder / "image", "--no-encryption"]
        try:
            self.immigrant = Tenant(elsewhere.start())
            deliver(elsewhere, self.immigrant.ann, text("from elsewhere"))
            cli(elsewhere, "backup", "export", "--customer", self.immigrant.name, *image)
        finally:
            elsewhere.stop()
        self.run("backup", "import", *image)

    def fill_deleted(self):
        self.deleted = self.tenant.create("deleted")
        self.deleted_domain = Tenant(self.cluster)
        self.run("alias", "create", self.at("both"), self.deleted["address"], self.tenant.bob["address"])
        for account in (self.deleted, self.deleted_domain.ann):
            deliver(self.cluster, account, text("before the deletion"))
        self.run("account", "delete", self.deleted["username"], "--confirm", self.deleted["username"])
        self.run("domain", "delete", self.deleted_domain.name, "--confirm", self.deleted_domain.name)
        erased = self.tenant.create("erased")["username"]
        self.run("account", "delete", erased, "--confirm", erased)
        self.run("erase", "account", erased, "--confirm", erased)

    def fill_certificates(self):
        self.host = f"autoconfig.{self.domain}"
        self.internet.zone(self.domain)
        point(self.internet, self.domain, self.cluster.nodes[0].hostname, ["autoconfig"])
        self.run("certificate", "request", self.host, "--wait")
        self.dkim_keys = keys(self.cluster, "list", self.domain)

    def fill_credentials(self):
        self.browser = Browser(self.cluster).sign_in(self.eve)
        self.token = self.run("token", "create", self.tenant.admin["username"], "script")["secret"]
        self.passkey_owner = self.tenant.create("pat")
        self.passkey = register(Page(self.cluster).sign_in(self.passkey_owner), self.passkey_owner)
        self.totp_step = int(time.time()) // TOTP_STEP_SECONDS
        mail.imap(self.cluster, self.eve).logout()
        assert call(self.cluster, self.eve | {"password": "wrong"}, "GET", "/me")[0] == 401
        self.cluster.command("cluster", "token")

    def fill_filter(self):
        node = self.cluster.nodes[0]
        reader = self.tenant.create("reader")
        for sender in ("a@unknown.test", "once@another.test"):
            with pytest.raises(smtplib.SMTPException, match="451"):
                send(node, sender, reader["address"])
        time.sleep(2)
        send(node, "a@unknown.test", reader["address"])
        with smtplib.SMTP(node.public, 25, "client.test", source_address=(SPAMMER, 0), timeout=30) as client:
            client.ehlo()
            client.mail("a@unknown.test")
            client.rcpt("trap@example.com")
        send(node, "r@remote.test", self.at("dmarc-reports"), carrying(gzip.compress(dmarc_report(self.domain)), "r@remote.test"))
        send(node, "shop@remote.test", reader["address"], carrying(os.urandom(20_000), "shop@remote.test"))
        send(node, "shop@remote.test", reader["address"], subject="News")
        # This closes one period of the outgoing reports, and the next message begins another.
        self.run("report", "send")
        with Talk(self.cluster, reader) as talk:
            talk.select("INBOX")
            talk.ok("STORE 1 +FLAGS ($NotJunk)")
            talk.ok("STORE 2:* +FLAGS ($Junk)")
        self.run("filter", "policy", "--account", reader["address"], "--mode", "quarantine")
        send(node, "person@remote.test", reader["address"], f"From: <person@remote.test>\r\nSubject: Test\r\n\r\n{GTUBE}\r\n".encode())

    def fill_queue(self):
        self.slow.replies["RCPT"] = "451 4.3.0 Try again later"
        self.submit(self.cluster, "late@slow.test")
        self.full = self.tenant.create("full", quota=1000)
        self.run("alias", "create", self.at("crew"), self.full["address"], self.eve["address"])
        self.waiting_copy = message("waiting", 2000)
        deliver(self.cluster, {"address": self.at("crew")}, self.waiting_copy)
        self.run("srs", "change", "--enable", "--domain", self.domain)
        self.run("alias", "create", self.at("out"), "forwarded@remote.test")
        send(self.cluster.nodes[0], "author@remote.test", self.at("out"))
        self.srs_address = self.arrival("forwarded@remote.test").sender
        assert self.srs_address.startswith("SRS0")

    def fill_migration(self, old_provider):
        self.move = Move(old_provider)
        self.move.migrate(self.cluster)
        leaver = console(self.cluster, "POST", "/accounts", {"address": JANE.replace("jane", "leaver")})["account"]["username"]
        self.run("account", "delete", leaver, "--confirm", leaver)

    def submit(self, server, recipient):
        with mail.submission(server, self.eve) as client:
            client.sendmail(self.eve["address"], [recipient], f"From: <{self.eve['address']}>\r\nSubject: Hello\r\n\r\nHello\r\n")

    def arrival(self, recipient):
        """Takes the next message for an address at remote.test."""
        [arrived] = wait_for(lambda: [one for one in self.remote.messages if recipient in one.recipients], recipient, JOB_SECONDS_MAX)
        self.remote.messages.remove(arrived)
        return arrived

    def next_code(self):
        """Returns a TOTP code that has not been used. The server accepts that of the next step too."""
        self.totp_step = max(self.totp_step + 1, int(time.time()) // TOTP_STEP_SECONDS)
        time.sleep(max(0, (self.totp_step - 1) * TOTP_STEP_SECONDS - time.time()))
        return pyotp.TOTP(self.ann["totp"]).at(self.totp_step * TOTP_STEP_SECONDS)

    def use_secrets(self, node):
        """Uses each secret that the previous release has stored, through one node."""
        assert Browser(node, self.browser.cookie).user() == self.eve["username"]
        assert bearer(node, self.token)("GET", "/me") == 200
        assert test_scram.refusal(node, self.eve) is None
        signed_in(node, self.passkey)
        browser = Browser(node).sign_in(self.tenant.ann, "second-factor-due")
        browser.do("POST", "/session/second-factor", {"code": self.next_code()})
        mail.imap(node, self.company.login("kim")).logout()
        assert self.move.inbox(node) == ["one", "two"]
        served(node, self.host, self.pebble.tls())

        self.submit(node, "signed@remote.test")
        signatures = signers(self.arrival("signed@remote.test").content, self.dkim_keys)
        assert signatures and all(signatures)
        with mail.smtp(node) as client:
            client.sendmail("", [self.srs_address], "From: <MAILER-DAEMON@remote.test>\r\nSubject: Returned mail\r\n\r\nSorry\r\n")
        self.arrival("author@remote.test")

        # The signatures of earlier requests expire.
        self.webhook.requests.clear()
        alias = f"event{time.time_ns()}@{self.resold.name}"
        cli(node, "alias", "create", alias, self.resold.bob["address"])
        wait_for(lambda: alias in json.dumps(self.webhook.accepted()), "the event", JOB_SECONDS_MAX)
        cli(node, "alias", "delete", alias)

    def resume(self, server):
        """Completes what the previous release has left waiting."""
        self.slow.replies.clear()
        cli(server, "account", "quota", self.full["address"], "1MiB")
        cli(server, "queue", "retry", "--all")
        wait_for(lambda: self.waiting_copy in found(server, self.full), "the copy for the full mailbox", JOB_SECONDS_MAX)
        assert all(signers(self.slow.wait(1, JOB_SECONDS_MAX).content, self.dkim_keys))

        cli(server, "deleted", "restore", "account", self.deleted["username"])
        cli(server, "deleted", "restore", "domain", self.deleted_domain.name)
        for account in (self.deleted, self.deleted_domain.ann):
            assert found(server, account)[-1] == text("before the deletion")

        [held] = cli(server, "filter", "quarantine", "list", self.ann["address"])
        cli(server, "filter", "quarantine", "release", self.ann["address"], held["id"])
        cli(server, "history", "restore", self.ann["address"], "--since", "1d")
        with mail.imap(server, self.ann) as client:
            assert b"marker-spam" in mail.bodies(client)[-1]
            assert b"marker-expunged" in mail.bodies(client, "Team")[-1]

        cli(server, "certificate", "renew", self.host, "--wait")
        assert self.pebble.count("accounts in memory") == 1

        cli(server, "migration", "start", JANE.split("@")[1], JANE, "--force", "--wait")
        assert self.move.show()["phase"] == "moved" and self.move.inbox(server) == ["one", "two"]
        assert len(self.slow.messages) == 1


class SyncClients:
    """The IMAP, JMAP and DAV clients of one account, which keep the sync states that they got at the start."""

    def __init__(self, server, account):
        self.account = account
        self.added = []
        append(server, account, "INBOX", message("first"))
        with Talk(server, account, enable=["QRESYNC"]) as talk:
            _, codes = talk.select("INBOX")
        self.qresync = f" (QRESYNC ({codes['UIDVALIDITY']} {codes['HIGHESTMODSEQ']}))"
        self.state = jmap.Jmap(server, account)("Email/get", ids=[])["state"]
        client = dav.Dav(server, account)
        self.tokens = {path: client.sync(path)[1] for path in (client.book, client.calendar)}

    def change(self, node):
        """Adds a contact, an event, and a message that moves to the cold tier."""
        name = f"change-{len(self.added):02}"
        self.added.append(name)
        append(node, self.account, "INBOX", message(name))
        client = dav.Dav(node, self.account)
        client.put(client.book + name, dav.card(name), content_type="text/vcard")
        client.put(client.calendar + name, dav.event(name), content_type="text/calendar")
        wait_for(lambda: tier(node, "run", succeeds=None), "a pass of the cold tier", JOB_SECONDS_MAX)

    def check(self, node):
        """Asserts that each client learns of exactly the changes that were made since the start."""
        with Talk(node, self.account, enable=["QRESYNC"]) as talk:
            changes = b"\n".join(talk.ok(f"EXAMINE INBOX{self.qresync}"))
            assert list(map(int, re.findall(rb"FETCH \(.*?UID (\d+)", changes))) == list(range(2, 2 + len(self.added)))
            assert b"VANISHED" not in changes
            for name in self.added:
                assert len(talk.search(f"SEARCH TEXT {name}")) == 1
            assert len(talk.fetch("1:*", "(BODY.PEEK[])")) == 1 + len(self.added)
        client = jmap.Jmap(node, self.account)
        changes = client("Email/changes", sinceState=self.state)
        assert (changes["updated"], changes["destroyed"]) == ([], [])
        assert sorted(email["subject"] for email in client("Email/get", ids=changes["created"], properties=["subject"])["list"]) == sorted(self.added)
        for path, token in self.tokens.items():
            assert dav.Dav(node, self.account).sync(path, token)[0] == dict.fromkeys(self.added, True)
