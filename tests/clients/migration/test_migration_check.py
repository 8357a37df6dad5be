"""The check before a move, against Dovecot and Postfix in a private internet, and the refusal to start."""

import contextlib
import json
import re
import socket

import pytest

import mail
from conftest import needs
from old_provider import PROGRAMS, OldProvider
from old_server import MASTER, append, ok
from other_servers import Courier
from tenants import call, console
from whole_account import cli

pytestmark = [pytest.mark.tier("full", "any_driver"), needs(*PROGRAMS)]

DOMAIN, OLD_ADDRESS, PASSWORD = "a.test", "198.51.100.250", "an old secret"
ANN, BOB = f"ann@{DOMAIN}", f"bob@{DOMAIN}"
MESSAGE = b"Subject: large\r\n\r\n" + b"A line of text.\r\n" * 40_000
ZONE = f"""@ MX 10 old
old A {OLD_ADDRESS}
@ TXT "v=spf1 ip4:{OLD_ADDRESS} -all"
_dmarc TXT "v=DMARC1; p=reject"
"""


class Provider(OldProvider):
    def __init__(self, addresses, trusts, **options):
        super().__init__(DOMAIN, dict.fromkeys(addresses, PASSWORD), **options)
        self.trusts = trusts
        if trusts:
            main = self.postfix.folder / "config" / "main.cf"
            trust = "mynetworks = 127.0.0.0/8\nsmtpd_authorized_xclient_hosts = 127.0.0.0/8"
            main.write_text(re.sub("mynetworks = .*", trust, main.read_text()))

    def settings(self):
        return super().settings() + "login_trusted_networks = 127.0.0.0/8\n" * self.trusts


class Site:
    """A cluster with the shared old server `old`, and a domain whose DNS knows only that server."""

    def __init__(self, internet, old, count, names):
        self.internet, self.old = internet, old
        internet.zone("provider.test")
        internet.zone(DOMAIN, ZONE)
        roots = old.folder / "roots.pem"
        roots.write_text((old.folder / "cert.pem").read_text() + open(internet.ca.path).read())
        self.new = internet.server(f'[egress]\nca = "{roots}"', count, demo=False, shards=1, ports={}, names=names)
        self("old-server", "create", "old", *old.options(), "--master", MASTER[0], "--password-stdin", input=MASTER[1])
        self("domain", "create", DOMAIN, "--plan", "large", "--state", "migrating")
        self.add(*old.passwords)
        self("old-server", "add-domain", "old", DOMAIN)

    def __call__(self, *arguments, input=None):
        return cli(self.new, *arguments, input=input)

    def add(self, *addresses):
        for address in addresses:
            console(self.new, "POST", "/accounts", {"address": address})

    def refusal(self, *arguments):
        done = self.new.command(*arguments, check=False)
        assert done.returncode == 1, done
        return done.stdout + done.stderr

    def check(self):
        """Returns the subjects of each error by its code."""
        done = self.new.command("old-server", "check", "old", "--json", check=False)
        assert done.stdout, done
        self.result = json.loads(done.stdout)
        errors = {one["code"]: one["subjects"] for one in self.result["findings"] if one["severity"] == "error"}
        assert (done.returncode, self.result["state"]) == ((1, "failed") if errors else (0, "passed")), done
        return errors

    def faulty(self):
        return {code: [one["name"] for one in subjects] for code, subjects in self.check().items()}

    def publish(self):
        """Publishes the records that the check suggests."""
        errors = self.check()
        records = [one["record"] for code in ("spf", "dkim") for one in errors[code]]
        self.internet.zone(DOMAIN, re.sub("@ TXT .*\n", "", ZONE) + "\n".join(records))
        return records


@pytest.fixture
def site(internet):
    with contextlib.ExitStack() as stack:
        def make(addresses=(ANN, BOB), trusts=True, count=1, names=(), **options):
            made = Site(internet, stack.enter_context(Provider(addresses, trusts, **options)), count, names)
            stack.callback(made.new.stop)
            return made

        yield make


def test_no_move_starts_until_spf_and_dkim_are_published(site):
    site = site()
    assert site.faulty() == {"spf": [DOMAIN], "dkim": [DOMAIN]}
    for command in (("migration", "test", DOMAIN), ("migration", "start", DOMAIN, ANN), ("old-server", "move", "old")):
        text = site.refusal(*command)
        assert "SPF does not authorize this server" in text and "Add this server to the SPF record" in text, text
        assert "DKIM key of this server is not published" in text, text
    assert site("migration", "show", ANN)["phase"] == "unmoved"
    assert [one["phase"] for one in site("migration", "start", DOMAIN, BOB, "--force", "--wait")] == ["moved"]

    spf, _ = site.publish()
    assert spf.endswith(f' ip4:{OLD_ADDRESS} -all"'), "the other senders stay"
    assert site.faulty() == {}
    assert [one["service"] for one in site("migration", "test", DOMAIN)[:4]] == ["imap", "pop3", "submission", "smtp"]
    site("account", "quota", ANN, "1GiB")
    assert console(site.new, "GET", "/old-servers/old/check")["state"] == "outdated"
    site("old-server", "move", "old", "--wait")
    assert site("migration", "show", ANN)["phase"] == "moved"
    assert console(site.new, "GET", "/old-servers/old/check")["state"] == "passed", "a move outdates no result"


def test_the_first_spf_record_of_a_domain_names_the_old_server_too(site):
    site = site()
    site.internet.zone(DOMAIN, re.sub("@ TXT .*\n", "", ZONE))
    public = site.internet.receiver().address
    site("old-server", "change", "old", "--smtp-host", public, "--smtp-port", "25")
    spf, _ = site.publish()
    assert f'"v=spf1 ip4:{public} a:' in spf, "the private address of its IMAP service is left out"
    assert "spf" not in site.faulty()


@pytest.mark.tier("full", "cluster")
def test_every_node_tests_the_trust_and_has_the_result(site):
    site = site(trusts=False, count=3)
    nodes = [f"mail{number}.provider.test (#{number}) [127.0.0.1]" for number in (1, 2, 3)]
    faulty = site.faulty()
    assert [faulty[code] for code in ("imap-trust", "smtp-trust", "submission-trust")] == [nodes] * 3
    assert site.old.log().count("Relay access denied") == 3 and "auth failed" not in site.old.log()
    assert all(console(node, "GET", "/old-servers/old/check") == site.result for node in site.new.nodes)


def test_each_mailbox_needs_room_in_its_quota_and_its_plan(site):
    site = site()
    site.publish()
    with mail.imap(site.old, site.old.account(ANN)) as client:
        append(client, "INBOX", MESSAGE)
        append(client, "Trash", MESSAGE)
    site("account", "quota", ANN, "1MiB")
    assert site.faulty() == {"quota": [ANN]} and site.result["bytes"] == 2 * len(MESSAGE)
    text = site.refusal("migration", "start", DOMAIN, "--all", "--wait")
    assert "needs 1.3 MiB, and has room for 1.0 MiB" in text and "Raise the quota" in text, text
    assert [site("migration", "show", one)["phase"] for one in (ANN, BOB)] == ["unmoved", "moved"]

    site("account", "quota", ANN, "2MiB")
    site("plan", "create", "tight", "--storage", "1MiB", "--overcommit", "yes")
    site("customer", "change", DOMAIN, "--plan", "tight")
    assert site.faulty() == {"plan": [DOMAIN]}
    site("old-server", "change", "old", "--exclude", "Trash")
    assert site.faulty() == {} and site.result["bytes"] == len(MESSAGE)
    assert [one["phase"] for one in site("migration", "start", DOMAIN, ANN, "--wait")] == ["moved"]


def test_the_disks_need_room_for_all_mail(site):
    site = site()
    with mail.imap(site.old, site.old.account(ANN)) as client:
        append(client, "INBOX", MESSAGE)
    # Dovecot believes the sizes in the name of a file.
    size = 1 << 50
    (site.old.maildir("ann") / "cur" / f"1.huge,S={size},W={size}:2,").write_bytes(MESSAGE)
    faulty = site.faulty()
    assert (faulty["disk"], faulty["quota"], faulty["plan"]) == (["mail.provider.test (#1)"], [ANN], [DOMAIN])


def test_accounts_that_open_the_same_mailbox_or_none(site):
    shop, eve, twin = (f"{name}@{DOMAIN}" for name in ("shop", "eve", "twin"))
    site = site(logins={"shop": ANN})
    site.publish()
    site.add(shop, eve)
    site("account", "login-name", "add", shop, "shop")
    assert site.faulty() == {"same-mailbox": [ANN, shop], "login": [eve]}
    site("migration", "mark", shop, eve)
    site("migration", "start", DOMAIN, ANN, "--wait")
    site.add(twin)
    assert f"the same as {ANN}" in site.refusal("migration", "start", DOMAIN, twin, "--login", ANN.upper())
    site("migration", "mark", shop, "--unmoved")
    site("migration", "mark", twin)
    assert site.faulty() == {"same-mailbox": [shop]}


def test_a_wrong_master_password_is_tried_three_times(site):
    site = site([f"user{number}@{DOMAIN}" for number in range(12)])
    site("old-server", "change", "old", "--master", MASTER[0], "--password-stdin", input="wrong")
    faulty = site.faulty()
    assert (len(faulty["login"]), len(faulty["unchecked"])) == (3, 9)
    assert mail.wait_for(lambda: site.old.log().count("auth failed") == 3, "the log of Dovecot")


def test_certificates_and_host_names(site):
    site = site(names=None)
    site.publish()
    site("domain", "change", DOMAIN, "--imap-host", f"post.{DOMAIN}")
    with site.internet.batch():
        site.internet.set(f"post.{DOMAIN}", "A", "127.0.0.1")
        site.internet.set(f"mail.{DOMAIN}", "CNAME", "mail.provider.test.")
    names = [f"mail.{DOMAIN}", "mail.provider.test", f"post.{DOMAIN}"]
    assert site.faulty() == {"certificate": names, "old-name": [f"post.{DOMAIN}"]}
    made = site.internet.ca.issue(*names)
    site("certificate", "import", made.chain, made.key)
    site.internet.set(f"post.{DOMAIN}", "CNAME", "mail.provider.test.")
    assert site.faulty() == {}

    site.new.configure(f'[egress]\nca = "{site.internet.ca.path}"')
    site.new.stop()
    site.new.start()
    assert console(site.new, "GET", "/old-servers/old/check")["state"] == "none"
    assert [name.split()[0] for name in site.faulty()["old-certificate"]] == ["imap", "pop3", "submission"]


def test_a_customer_checks_its_own_server_without_asking_it_to_relay(site):
    site = site(trusts=False)
    site.new.configure('[egress]\nallow_networks = ["127.0.0.0/8"]')
    site.new.stop()
    site.new.start()
    admin = site("domain", "create", "own.test", "--plan", "large", "--state", "migrating")["administrator"]
    body = {"host": "127.0.0.1", "imap": {"port": site.old.ports["imaps"]}, "pop3": {"port": site.old.ports["pop3s"]},
            "submission": None}
    assert call(site.new, admin, "PATCH", "/domains/own.test/migration/server", body)[0] == 200
    commands = []
    receiver = site.internet.receiver(address="127.0.0.1")
    receiver.replies["RCPT"] = commands.append
    status, page = call(site.new, admin, "POST", "/domains/own.test/migration/test", {})
    findings = {one["finding"]["code"]: one["finding"] for one in page["items"] if one["finding"]}
    assert status == 200 and "imap-trust" not in findings and findings["trust-unknown"]["severity"] == "warning"
    assert {one["name"] for one in findings["trust-unknown"]["subjects"]} == {"mail.provider.test (#1)"}
    assert [one.partition("@")[2] for one in commands] == ["own.test"] and "unknown-recipients" in findings


def test_a_check_sends_no_password_once_the_server_has_changed(site):
    site = site()
    with socket.create_server(("127.0.0.1", 0)) as silent:
        site("old-server", "change", "old", "--smtp-port", silent.getsockname()[1])
        console(site.new, "POST", "/old-servers/old/check")
        site("old-server", "change", "old", "--no-master")
    result = mail.wait_for(lambda: (now := console(site.new, "GET", "/old-servers/old/check"))["ended_ms"] and now, "the result", 60)
    (unchecked,) = [one for one in result["findings"] if one["code"] == "unchecked"]
    assert [one["name"] for one in unchecked["subjects"]] == [ANN, BOB]


def test_a_node_stops_during_a_check(site):
    site = site()
    with socket.create_server(("127.0.0.1", 0)) as silent:
        site("old-server", "change", "old", "--smtp-port", silent.getsockname()[1])
        started = console(site.new, "POST", "/old-servers/old/check")
        assert started["state"] == "running" and console(site.new, "POST", "/old-servers/old/check") == started
        site.new.stop()


@needs("courier")
def test_a_server_without_extensions_is_measured_by_its_messages(site):
    site = site()
    old = Courier({"jane": PASSWORD}).start()
    try:
        jane = {"username": "jane", "password": PASSWORD}
        with old.imap(jane) as client:
            ok(client.create("INBOX.Work"))
            append(client, "INBOX", MESSAGE)
            append(client, "INBOX.Work", MESSAGE)
        site("old-server", "change", "old", "--no-master", "--security", "none", "--imap-port", old.ports["imap"],
             "--no-pop3", "--no-submission")
        site.publish()
        site("account", "quota", ANN, "1MiB")
        done = site.new.command("migration", "start", DOMAIN, ANN, "--login", "jane", "--password-stdin", input=PASSWORD,
                                check=False)
        assert done.returncode == 1 and "needs 1.3 MiB" in done.stdout, done
    finally:
        old.stop()
