"""The mail of domains that another server still serves: preparing, migrating, and with split delivery."""

import concurrent.futures
import contextlib
import email.utils
import itertools
import json
import smtplib
import socket
import time

import pytest

import mail
from conftest import needs
from nodes import Server, free_port
from old_provider import PROGRAMS, OldProvider
from tenants import Tenant, call, console, home
from test_filter import await_directory
from test_forwarding import drain
from test_relay import Relay, queued, settings
from test_user_rules import auto_reply, rules

pytestmark = pytest.mark.tier("full", "any_nodes", "any_driver")

ROUTES = ["alias", "catch-all", "group", "forward", "bcc", "sieve"]
STRANGER = "joe@far.test"
GTUBE = "XJS*C4JDBQADN1.NSBN3*2IDNEN*GTUBE-STANDARD-ANTI-UBE-TEST-EMAIL*C.34X"
numbers = itertools.count()


@pytest.fixture(scope="module")
def world():
    """Takes the mail for all foreign domains."""
    with contextlib.closing(Relay()) as made:
        yield made


@pytest.fixture(scope="module")
def node(tmp_path_factory, world):
    made = Server(tmp_path_factory.mktemp("node"), accounts=1, config=settings(world.port)).start()
    yield made
    made.stop()


@pytest.fixture
def old(world):
    """An old server that accepts every address unless the test says otherwise."""
    world.messages.clear()
    with contextlib.closing(Relay()) as made:
        yield made


class Moving(Tenant):
    """A domain with the unmoved accounts ann and bob."""

    def __init__(self, server, port=None, state="migrating"):
        self.server, self.name = server, f"moving{next(numbers)}.test"
        self.admin = console(server, "POST", "/domains", {"name": self.name, "plan": "large", "state": state})["administrator"]
        self.ann, self.bob = self.create("ann"), self.create("bob")
        if port:
            self.point(port)

    def at(self, name):
        return f"{name}@{self.name}"

    def run(self, *arguments, **options):
        done = self.server.command(*map(str, arguments), **options)
        await_directory(self.server)
        return done.stdout

    def point(self, port, *more):
        self.run("migration", "server", self.name, "--host", "127.0.0.1", "--smtp-port", port, *more)

    def explain(self, name):
        test = console(self.server, "GET", f"/domains/{self.name}/address-test?address={name}")
        return [test["verdict"], *(step["outcome"] for step in test["steps"])]


def write(node, *to, by=None, body="Shall we meet at noon?", connect=mail.smtp):
    """Sends a message from a stranger, or from the account `by`. Returns its subject."""
    await_directory(node)
    sender, subject = by["address"] if by else STRANGER, f"lunch-{next(numbers)}-today"
    text = (f"From: <{sender}>\r\nTo: {', '.join(to)}\r\nSubject: {subject}\r\nDate: {email.utils.formatdate()}\r\n"
            f"Message-ID: <{subject}@far.test>\r\n\r\n{body}\r\n")
    with mail.submission(node, by) if by else connect(node) as client:
        assert client.sendmail(sender, to, text) == {}
    return subject


def rcpt(node, address, sender=STRANGER):
    with mail.smtp(node) as client:
        client.ehlo("mail.far.test")
        client.mail(sender)
        code, text = client.rcpt(address)
    return f"{code} {text.split()[0].decode()}"


def reached(node, relay):
    drain(node)
    return sorted(address for _, to, _ in relay.messages for address in to)


def stored(node, account, mailbox="INBOX"):
    drain(node)
    with mail.imap(node, account) as client:
        return mail.bodies(client, mailbox)


def quarantined(node, account):
    drain(node)
    return [item["subject"] for item in console(node, "GET", f"{home(account)}/quarantine")["items"]]


def await_reply(node, text):
    mail.wait_for(lambda: text in json.dumps(queued(node)), text)


def lead(tenant, how, target):
    """Returns an address of the tenant that leads to `target`, through its account bob or an alias."""
    node, alias, bob = tenant.server, f"list@{tenant.name}", tenant.bob["address"]
    if how in ("alias", "catch-all"):
        node.command("alias", "create", alias, target)
        node.command("domain", "catch-all", tenant.name, alias)
        return alias if how == "alias" else f"anybody@{tenant.name}"
    if how == "sieve":
        assert rules(node, tenant.bob, f'redirect "{target}";')[0] == 200
    else:
        node.command("account", *(["members", bob, "--add"] if how == "group" else [how, bob]), target)
    return bob


def test_a_preparing_domain_is_foreign(node, world, old):
    site = Moving(node, old.port, "preparing")
    site.run("domain", "alias", "add", site.name, f"also-{site.name}")
    site.run("alias", "create", site.at("list"), site.at("only-there"))
    site.run("filter", "policy", "--domain", site.name, "--deny", node.accounts[0]["address"])
    to = [*map(site.at, ["ann", "list", "nobody", "postmaster", "dmarc-reports", "SRS0=a=b=c.test=d"]), f"ann@also-{site.name}"]
    assert {rcpt(node, address) for address in to} == {"550 5.7.1"}
    subject = write(node, *to, by=node.accounts[0])
    assert reached(node, world) == sorted(to) and not old.messages
    # A login would go to the old server.
    assert console(node, "GET", home(site.ann))["messages"] == 0
    status, log = call(node, site.admin, "GET", f"/traces?domain={site.name}")
    assert status == 200 and subject not in json.dumps(log)
    assert site.explain("ann") == ["preparing", "outside"]


@pytest.mark.parametrize("how", ROUTES)
@pytest.mark.parametrize("state", ["preparing", "migrating"])
def test_the_routes_of_another_customer_reach_the_mailbox_in_use(node, world, old, state, how):
    site = Moving(node, old.port, state)
    write(node, lead(Tenant(node), how, site.at("ann")))
    right, wrong = (world, old) if state == "preparing" else (old, world)
    assert reached(node, right) == [site.at("ann")] and not wrong.messages


@pytest.mark.parametrize("how", ROUTES)
@pytest.mark.parametrize("name", ["ann", "only-there"])
def test_own_routes_reach_the_old_server_without_srs(node, world, old, name, how):
    site = Moving(node, old.port)
    site.run("migration", "mark", site.at("bob"))
    old.answers[site.at("anybody")] = ["550 5.1.1 User unknown"]
    write(node, lead(site, how, site.at(name)))
    assert reached(node, old) == [site.at(name)] and not world.messages
    assert f"<{STRANGER}>".encode() in old.messages[0][0]


@needs(*PROGRAMS)
def test_postfix_gets_the_mail_of_unmoved_and_verified_recipients(node, world, old):
    site = Moving(node)
    ann, carl = site.at("ann"), site.at("carl")
    site.run("domain", "alias", "add", site.name, f"also-{site.name}")
    site.run("migration", "mark", site.at("bob"))
    site.run("alias", "create", site.at("team"), ann, site.at("bob"), carl)
    assert rcpt(node, carl) == "450 4.1.1"
    with OldProvider(site.name, {ann: "x", carl: "x"}) as provider:
        site.point(provider.ports["smtp"])
        assert rcpt(node, site.at("nobody")) == "550 5.1.1"
        assert site.explain("nobody") == ["unknown", "unknown"] and site.explain("carl") == ["accepted", "old-server"]
        assert site.explain("team") == ["accepted", "passed", "old-server", "mailbox", "old-server"]
        subject = write(node, ann, carl, site.at("team"))
        for address in (site.at("ann+tag"), carl):
            write(node, address, connect=mail.lmtp)
        write(node, f"ann@also-{site.name}", carl, by=node.accounts[0], body="A line.\r\n" * 200_000)
        drain(node)
        trace = site.run("trace", subject)
        assert "queued for the old server" in trace and "Ok: queued as" in trace, trace
        mail.wait_for(provider.is_idle)
        provider.kill()
        assert rcpt(node, site.at("somebody")) == "450 4.1.1" and site.explain("somebody")[0] == "unverified"
        write(node, ann)
        provider.resume()
        drain(node)
        mail.wait_for(provider.is_idle)
        assert [len(provider.messages(address)) for address in (ann, carl)] == [4, 3]
        assert any(b"ann+tag@" in text.split(b"Received:")[0] for text in provider.messages(ann))
        assert len(stored(node, site.bob)) == 1 and not provider.relayed() and not world.messages


def test_generated_addresses_yield_to_the_old_server_that_has_them(node, old):
    site = Moving(node, old.port)
    admin, theirs = site.admin | {"address": site.at("admin")}, [*map(site.at, ["abuse", "admin", "postmaster"])]
    old.answers[site.at("webmaster")] = ["550 5.1.1 User unknown"] * 9
    site.run("alias", "change", site.at("hostmaster"), "--add", site.at("ann"))
    write(node, *theirs)
    assert reached(node, old) == theirs and not stored(node, admin)
    assert site.explain("abuse") == ["accepted", "old-server"] and site.explain("webmaster") == ["accepted", "passed", "mailbox"]
    old.messages.clear()
    write(node, site.at("webmaster"))
    write(node, site.at("hostmaster"))
    site.run("account", "send-settings", site.at("admin"))
    site.run("migration", "mark", site.at("admin"))
    write(node, site.at("admin"))
    assert reached(node, old) == [site.at("ann")] and len(stored(node, admin)) == 4


def test_going_live_leaves_no_mail_of_the_administrator_behind_unasked(node, old):
    site = Moving(node, old.port)
    for name in ("ann", "bob"):
        site.run("migration", "mark", site.at(name))
    assert f"the old server has {site.at('admin')} too" in node.command("migration", "finish", site.name, check=False).stderr
    site.run("migration", "mark", site.at("admin"))
    assert "is live" in site.run("migration", "finish", site.name)


def test_postmaster_accepts_mail_without_the_old_server(node):
    site = Moving(node)
    assert rcpt(node, site.at("abuse")) == "250 2.1.5"
    site.point(free_port("127.0.0.1"))
    assert rcpt(node, site.at("abuse")) == "450 4.1.1"
    write(node, site.at("postmaster"))
    assert len(stored(node, site.admin)) == 1


def test_an_unmoved_account_gets_one_copy_of_a_message_with_two_verdicts(new_server, old):
    """With one shard, the copies for ann and bob behind the alias share a queue entry."""
    node = new_server(accounts=1, shards=1)
    site = Moving(node, old.port)
    names = [*map(site.at, ["ann", "bob", "carl"])]
    site.run("alias", "create", site.at("team"), *names)
    for address in names[:2]:
        site.run("filter", "policy", "--account", address, "--deny", STRANGER)
    for to in (["ann", "team", "carl"], ["team", "ann"]):
        old.messages.clear()
        write(node, *map(site.at, to))
        assert reached(node, old) == names
        assert sorted(address for _, (address,), text in old.messages if b"X-Spam-Flag: YES" in text) == names[:2]


def test_guests_see_no_folder_of_an_unmoved_owner(node):
    site = Moving(node)
    site.run("migration", "mark", site.at("bob"))
    site.run("account", "acl", "set", site.at("ann"), site.at("bob"), "lrswite")
    folder = f'"Other Users/{site.at("ann")}/INBOX"'

    def access():
        with mail.imap(node, site.bob) as client:
            is_listed = any(client.list('""', '"Other Users/*"')[1])
            return is_listed, client.append(folder, None, None, b"Subject: x\r\n\r\ny\r\n")[0], client.select(folder)[0]

    assert access() == (False, "NO", "NO")
    site.run("migration", "mark", site.at("ann"))
    assert access() == (True, "OK", "OK")


def give_rules(site):
    """Returns the foreign addresses to which a stranger's message for ann then leads."""
    site.run("account", "bcc", site.at("ann"), "copy@far.test")
    site.run("alias", "create", site.at("ann"), "alias@far.test", "--deliver-locally", "yes")
    script = 'require ["fileinto", "mailbox"]; fileinto :create "Filed"; redirect "sieve@far.test";'
    assert rules(site.server, site.ann, script)[0] == 200
    auto_reply(site.server, site.ann)
    return ["alias@far.test", "copy@far.test", "sieve@far.test"]


def test_rules_run_only_on_the_server_that_stores_the_message(node, world, old):
    site = Moving(node, old.port)
    forwards = give_rules(site)
    site.run("account", "forward", site.at("bob"), "forward@far.test")
    auto_reply(node, site.bob)
    write(node, site.at("ann"), site.at("bob"))
    assert reached(node, old) == [site.at("ann"), site.at("bob")] and not world.messages
    site.point(free_port("127.0.0.1"))
    write(node, site.at("ann"), site.at("bob"))
    write(node, site.at("ann"), body=GTUBE)
    await_reply(node, "Cannot connect")
    site.run("migration", "mark", site.at("ann"), site.at("bob"))
    assert reached(node, world) == sorted([*forwards, "forward@far.test", STRANGER])
    assert [len(stored(node, site.ann, name)) for name in ("INBOX", "Filed", "Junk")] == [0, 1, 1]


@needs(*PROGRAMS)
def test_the_switch_waits_for_a_delivery_and_new_mail_waits_for_the_switch(node, world, old):
    site = Moving(node)
    ann, forwards = site.at("ann"), give_rules(site)
    with OldProvider(site.name, {ann: site.ann["password"]}) as provider:
        site.point(old.port, "--security", "none", "--imap-port", provider.ports["imap"], "--no-pop3")
        old.taking_seconds = 15
        write(node, ann)
        mail.wait_for(lambda: old.messages, "a delivery in flight")
        site.run("migration", "start", site.name, ann, "--force", "--password-stdin", input=site.ann["password"])
        mail.wait_for(lambda: "switching" in site.explain("ann"), "the switch")
        write(node, ann)
        await_reply(node, "Mailbox is being moved")
        mail.wait_for(lambda: "mailbox" in site.explain("ann"), "the end of the switch", 60)
        assert len(stored(node, site.ann, "Filed")) == 1
        assert reached(node, old) == [ann] and reached(node, world) == forwards


def test_queued_mail_follows_a_new_account_and_a_change_of_state(node, old):
    site = Moving(node, old.port)
    old.acceptance = "451 4.3.0 Later"
    write(node, site.at("ann"), site.at("carl"))
    carl = site.create("carl")
    site.run("migration", "mark", site.at("carl"))
    with mail.imap(node, carl) as client:
        mail.wait_for(lambda: mail.bodies(client), "the message for the new account")
    site.run("domain", "update", site.name, "--state", "live", "--force")
    assert len(stored(node, site.ann)) == len(stored(node, carl)) == 1


def test_a_late_refusal_causes_neither_backscatter_nor_loss(node, world, old):
    site, other = Moving(node, old.port), Tenant(node)
    old.acceptance = "554 5.7.1 Content refused"
    subject = write(node, site.at("ann"), site.at("carl"))
    write(node, site.at("ann"), by=other.ann)
    assert quarantined(node, site.ann) == quarantined(node, site.admin) == [subject] and not world.messages
    assert "kept in the quarantine" in site.run("trace", subject)
    (dsn,) = stored(node, other.ann)
    assert b"Content refused" in dsn


def test_junk_is_relayed_with_its_flag_and_the_quarantine_stays_here(node, old):
    site = Moving(node, old.port)
    to = [site.at("ann"), site.at("carl")]
    write(node, *to, body=GTUBE)
    assert reached(node, old) == to and all(b"X-Spam-Flag: YES" in text for _, _, text in old.messages)
    assert all(b"NOTIFY=NEVER" in old.rcpt_lines[address] for address in to)
    site.run("filter", "policy", "--domain", site.name, "--mode", "quarantine")
    subject = write(node, *to, body=GTUBE)
    assert quarantined(node, site.ann) == quarantined(node, site.admin) == [subject] and reached(node, old) == to


def test_quarantined_mail_is_released_only_after_the_move(node, old):
    site = Moving(node, old.port)
    site.run("filter", "policy", "--domain", site.name, "--mode", "quarantine")
    subject = write(node, site.at("ann"), body=GTUBE)
    assert quarantined(node, site.ann) == [subject]
    (item,) = console(node, "GET", f"{home(site.ann)}/quarantine")["items"]
    release = ("POST", f"{home(site.ann)}/quarantine/{item['id']}/release")
    assert call(node, site.admin, *release)[1]["code"] == "release-before-move"
    site.run("migration", "mark", site.at("ann"))
    console(node, *release)
    assert len(stored(node, site.ann)) == 1


def test_generated_mail_and_bounces_reach_the_old_server(node, old):
    site, other = Moving(node, old.port), Tenant(node)
    assert rcpt(node, site.at("SRS0=abcd=AB=far.test=joe"), "") == "250 2.1.5"
    auto_reply(node, other.ann)
    await_directory(node)
    with mail.lmtp(node) as client:
        for name in ("ann", "carl"):
            client.sendmail(site.at(name), other.ann["address"], f"To: {other.ann['address']}\r\n\r\nText\r\n",
                            rcpt_options=["NOTIFY=SUCCESS"])
    assert reached(node, old) == [site.at("ann")] * 2 + [site.at("carl")] * 2


def test_a_hold_stops_mail_for_the_old_server(node, old):
    site, other = Moving(node, old.port), Tenant(node)
    site.run("sender", "hold", other.ann["address"])
    write(node, site.at("ann"), site.at("carl"), by=other.ann)
    mail.wait_for(lambda: all(entry["hold"] for entry in queued(node)), "the hold")
    assert not old.messages
    site.run("sender", "release", other.ann["address"])
    assert reached(node, old) == [site.at("ann"), site.at("carl")]


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_mail_for_a_customers_old_server_counts_as_its_forwards(new_server, world, old):
    node = new_server(accounts=1, shards=1, config=settings(world.port) + '[limits]\n[egress]\nallow_networks = ["127.0.0.0/8"]\n')
    site = Moving(node)
    assert call(node, site.admin, "PATCH", f"/domains/{site.name}/migration/server", {"host": "127.0.0.1"})[0] == 200
    site.run("migration", "server", site.name, "--smtp-port", old.port)
    site.run("domain", "sending", site.name, "--forwarded-recipients-per-hour", 2)
    one = node.nodes[0]
    write(one, site.at("ann"), site.at("carl"))
    for name, by in [("ann", None), ("carl", None), ("ann", site.admin | {"address": site.at("admin")})]:
        with pytest.raises(smtplib.SMTPRecipientsRefused, match="Forwarding limit exceeded"):
            write(one, site.at(name), by=by)
    write(one, site.at("postmaster"))
    assert len(stored(node, site.admin)) == 1
    site.run("migration", "server", site.name, "--host", "127.0.0.1", "--smtp-port", old.port, "--master", "m", "--password-stdin", input="x")
    write(one, site.at("bob"))
    assert reached(node, old) == [*map(site.at, ["ann", "bob", "carl"])]


def test_mail_survives_an_old_server_that_is_this_server(node, world, old):
    site, (host, port) = Moving(node), node.address("smtp")
    site.point(port, "--smtp-host", host)
    write(node, site.at("ann"))
    await_reply(node, "Routing loop detected")
    assert rcpt(node, site.at("carl")) == "450 4.1.1" and len(queued(node)) == 1
    site.point(old.port, "--smtp-host", "127.0.0.1")
    assert reached(node, old) == [site.at("ann")] and not world.messages


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_callouts_are_cached_and_a_silent_server_delays_no_other_customer(node, old):
    site, one = Moving(node, old.port), node.nodes[0]
    old.answers = {site.at("gone"): ["550 5.1.1 User unknown"], site.at("denied"): ["554 5.7.1 Relay access denied"]}
    assert [rcpt(one, site.at(name)) for name in ("gone", "gone", "denied")] == ["550 5.1.1"] * 2 + ["450 4.1.1"]
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        with socket.create_server(("127.0.0.1", 0)) as silent:
            slow = Moving(node, silent.getsockname()[1])
            replies = pool.map(lambda number: rcpt(one, slow.at(f"u{number}")), range(8))
            silent.settimeout(3)
            connections, began = [silent.accept()[0] for _ in range(4)], time.monotonic()
            assert rcpt(one, site.at("carl")) == "250 2.1.5" and time.monotonic() - began < 5
            with pytest.raises(TimeoutError):
                silent.accept()
        for connection in connections:
            connection.close()
        assert set(replies) == {"450 4.1.1"} and not old.messages


def test_the_old_server_gets_no_address_that_it_could_relay(node, old):
    site = Moving(node, old.port)
    assert {rcpt(node, site.at(name)) for name in ("joe%far.test", "far.test!joe", '"joe@far.test"')} == {"550 5.1.1"}
    write(node, site.at("ann+x%far.test"))
    assert reached(node, old) == [site.at("ann")]
    odd = site.create("joe%far.test")
    write(node, odd["address"])
    await_reply(node, "in its local part")
    site.run("migration", "mark", odd["username"])
    assert len(stored(node, odd)) == len(old.messages) == 1


def test_a_live_domain_can_split_its_delivery(node, old):
    site = Moving(node, old.port, "live")
    assert rcpt(node, site.at("carl")) == "550 5.1.1"
    assert node.command("alias", "create", site.at("list"), site.at("dora"), check=False).returncode == 1
    site.point(old.port, "--split-delivery", "true")
    site.run("alias", "create", site.at("list"), site.at("dora"))
    write(node, *map(site.at, ["ann", "carl", "list"]))
    assert reached(node, old) == [site.at("carl"), site.at("dora")] and len(stored(node, site.ann)) == 1


@needs(*PROGRAMS)
def test_a_relay_route_takes_the_unknown_recipients_of_a_hosted_domain(new_server):
    with OldProvider("split.test", {"carl@split.test": "x"}) as provider:
        node = new_server(config='[[relay.routes]]\nrecipient_domains = ["split.test"]\n'
                                 f'host = "127.0.0.1:{provider.ports["smtp"]}"\n')
        admin = console(node, "POST", "/domains", {"name": "split.test", "plan": "large"})["administrator"]
        write(node, "carl@split.test", "postmaster@split.test", by=node.accounts[0])
        assert len(mail.wait_for(lambda: provider.messages("carl@split.test"))) == len(stored(node, admin)) == 1
        assert rcpt(node, "nobody@split.test") == rcpt(node, "carl+x%far.test@split.test") == "550 5.1.1"


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_a_route_that_only_covers_a_hosted_domain_is_reported(new_server):
    rules = ['recipient_domains = ["*.wide.test"]', 'recipient_domains = ["named.wide.test"]',
             'recipient_domains = ["narrow.test"]\nsender_domains = ["far.test"]']
    node = new_server(config="".join(f'[[relay.routes]]\n{rule}\nhost = "127.0.0.1:9"\n' for rule in rules))
    for name in ("named.wide.test", "covered.wide.test", "narrow.test"):
        console(node, "POST", "/domains", {"name": name, "plan": "large"})
    def warnings():
        return "".join(line for line in node.nodes[0].whole_log().splitlines() if "has no effect" in line)
    mail.wait_for(lambda: "covered.wide.test" in warnings() and "narrow.test" in warnings(), "the warnings")
    assert "named.wide.test" not in warnings() and warnings().count("covered.wide.test") == 1
