"""Moves a whole cPanel server with the commands of docs/guides/migration.md, while mail arrives and its users work.

With `-s`, the test prints the duration of each step, and its figures.
"""

import collections
import concurrent.futures
import contextlib
import email
import imaplib
import json
import shlex
import smtplib
import subprocess
import time

import dkim
import dns.zone
import pytest

import clustered
import cpanel_server
import runbooks
from conftest import needs
from cpanel_server import PORTS, CpanelServer
from cpanel_users import ELSEWHERE, FRIEND, Customers, Traffic
from internet import txt
from mail import wait_for
from moving import User, ask, subject
from old_server import MASTER

pytestmark = needs(*cpanel_server.PROGRAMS, "mbsync", "mpop", "spfquery")
COMMANDS_MAX = 6
OLD_HOST = "old.example.net"
# So many mailboxes are also read by mbsync and mpop.
PROGRAM_USERS = 24
MOVE_SECONDS_MAX = 3000
DELIVERY_SECONDS_MAX = 300
SPF_PASS = 2


class Move:
    """Both servers, the DNS, and what the operator does to them."""

    def __init__(self, stack, internet, folder, count):
        self.internet = internet
        self.folder = folder
        self.began = time.monotonic()
        self.customers = Customers(folder / "root", count)
        names = [f"mail.{domain}" for domain in self.customers.domains]
        with internet.batch():
            internet.zone("test", state="unsigned")
            self.old = CpanelServer(internet, folder / "root", OLD_HOST, names)
            self.friend = internet.mail_domain(ELSEWHERE, f"@ TXT {txt('v=spf1 mx -all')}", "unsigned")
            internet.host(f"mx.{ELSEWHERE}", self.friend.address)
            self.new = internet.server(start=False, ports=PORTS, names=names, demo=False)
            for domain in self.customers.domains:
                internet.set(domain, "TXT", txt(f"v=spf1 ip4:{self.old.ip} -all"))
                internet.set(f"_dmarc.{domain}", "TXT", txt("v=DMARC1; p=reject"))
            self.point_names([OLD_HOST], [self.old.ip])
        stack.callback(self.old.stop)
        self.old.start()
        stack.callback(self.new.stop)
        self.new.start()
        self.traffic = Traffic(internet, self.customers, self.old, self.friend.address, internet.address())

    def report(self, text):
        print(f"{time.monotonic() - self.began:6.0f} s  {text}", flush=True)

    def point_names(self, hosts, addresses):
        with self.internet.batch():
            for domain in self.customers.domains:
                self.internet.set(domain, "MX", *(f"10 {host}" for host in hosts))
                self.internet.set(f"mail.{domain}", "A", *addresses)

    def run(self, line, *more, status=0):
        """Runs a line of the guide, and returns its output."""
        command, _, source = line.replace("/mnt/old", str(self.folder / "root")).partition(" < ")
        node = self.new.nodes[0]
        done = subprocess.run([node.program, *shlex.split(command)[1:], *more, "--data", node.data], capture_output=True,
                              text=True, input=MASTER[1] if source else "", timeout=MOVE_SECONDS_MAX)
        self.report(line)
        assert done.returncode == status, (line, done.stdout[-4000:], done.stderr[-4000:])
        return done.stdout

    def remedy(self, findings):
        """Does what the errors of a check ask for."""
        errors = [finding for finding in findings if finding["severity"] == "error"]
        assert {finding["topic"] for finding in errors} == {"dns", "trust"}, errors
        self.old.trust([node.public for node in self.new.nodes])
        lines = [one["record"] for finding in errors if finding["topic"] == "dns" for one in finding["subjects"]]
        zone = dns.zone.from_text("\n".join(["$TTL 300", *lines]), ".", relativize=False, check_origin=False)
        with self.internet.batch():
            for name, records in zone.iterate_rdatasets():
                self.internet.set(str(name), records.rdtype, *map(str, records))

    def follow_guide(self):
        commands = runbooks.commands("migration.md", "Move a whole server")
        assert len(commands) <= COMMANDS_MAX
        create, inventory, check, proxy, move, finish = commands
        self.run(create)
        self.run(inventory)
        self.remedy(json.loads(self.run(check, "--json", status=1))["findings"])
        self.run(check)

        self.run(proxy)
        self.point_names([node.hostname for node in self.new.nodes], [node.public for node in self.new.nodes])
        self.traffic.end_sessions()
        self.run(move)

        self.traffic.has_stale_senders = False
        self.traffic.end_sessions()
        wait_for(self.old.is_idle, "an empty queue on the old server", DELIVERY_SECONDS_MAX)
        self.run(finish)

    def authentication(self, message):
        """Returns whether SPF and whether DKIM pass for the domain in From, by libspf2 and dkimpy."""
        def look_up(name, timeout):
            answer = self.internet.query(name.decode(), "TXT").answer
            return b"".join(answer[-1][0].strings) if answer else None

        domain = email.message_from_bytes(message.content)["From"].strip("<>").partition("@")[2]
        spf = self.internet.run("spfquery", "-ip", message.client, "-sender", message.sender, "-helo", message.ehlo)
        signed = dkim.DKIM(message.content)
        count = sum(name.lower() == b"dkim-signature" for name, _ in signed.headers)
        return (spf.returncode == SPF_PASS and message.sender.endswith(f"@{domain}"),
                any(signed.verify(index, dnsfunc=look_up) and signed.domain.decode() == domain for index in range(count)))


@pytest.fixture
def new_move(internet, tmp_path):
    with contextlib.ExitStack() as stack:
        yield lambda customers: Move(stack, internet, tmp_path, customers)


def for_all(function, items):
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        return list(pool.map(function, items))


def compare(mailbox, before, after):
    """Asserts that a mailbox has each message once, and that a client knows those that it had seen before."""
    old_folders, old_ids = before
    folders, ids = after
    for name, (validity, _, is_subscribed, messages) in old_folders.items():
        if "@" not in name:
            assert (folders[name][0], folders[name][2]) == (validity, is_subscribed), (mailbox.address, name)
            assert {uid: folders[name][3].get(uid) for uid in messages} == messages, (mailbox.address, name)
    assert old_ids.items() <= ids.items(), mailbox.address

    titles = {name: {uid: subject(one[2]) for uid, one in folder[3].items()} for name, folder in folders.items()}
    assert {title: titles["Sent"].get(uid) for title, uid in mailbox.appended.items()} == {one: one for one in mailbox.appended}
    mailbox.expected["Sent"] += set(mailbox.unconfirmed) & set(titles["Sent"].values())
    found = collections.Counter((name, title) for name, folder in titles.items() for title in folder.values())
    wanted = collections.Counter((name, title) for name, folder in mailbox.expected.items() for title in folder)
    # The Received fields show how each surplus copy has arrived.
    surplus = []
    for name, title in found - wanted:
        messages = folders[name][3]
        surplus += [(uid, content) for uid, (_, _, content) in messages.items() if subject(content) == title]
    assert found == wanted, f"{mailbox.address} lacks {list(wanted - found)}, and has too much: {surplus}"
    assert sorted(ids.values()) == sorted(mailbox.expected["INBOX"]), mailbox.address


def check_addresses(move):
    """Sends to every forwarder and from every domain, now that only Estafette is left."""
    customers = move.customers
    traffic = move.traffic
    forwarders = [address for address, places in customers.routes.items() if getattr(places[-1], "address", None) != address]
    assert all(for_all(traffic.receive, forwarders))
    with traffic.smtp(traffic.mx("nobody@site0.test")) as client, pytest.raises(smtplib.SMTPRecipientsRefused, match="550"):
        client.sendmail(FRIEND, ["nobody@site0.test"], "")
    senders = {mailbox.host: mailbox for mailbox in customers.active}
    assert all(for_all(lambda mailbox: traffic.submit(mailbox, FRIEND), senders.values()))


def check_outgoing(move):
    """Asserts that each message has left once, and that the users' own mail passes DMARC from both servers."""
    messages = move.friend.messages
    assert sorted(subject(message.content) for message in messages) == sorted(move.traffic.outgoing)
    own = [message for message in messages if not subject(message.content).endswith(FRIEND)]
    for message, (spf, signature) in zip(own, for_all(move.authentication, own)):
        # The old server does not sign, and a forward has another envelope sender.
        assert spf or message.sender.startswith("SRS0="), message
        assert signature or (spf and message.client == move.old.ip), message


@pytest.mark.timeout(2 * MOVE_SECONDS_MAX)
@pytest.mark.parametrize("domains, accounts", [
    pytest.param(8, 40, marks=pytest.mark.tier("full", "three_nodes", "any_driver", "slow"), id="small"),
    pytest.param(200, 1000, marks=pytest.mark.tier("long", "any_driver", "slow"), id="large"),
])
def test_a_cpanel_server_moves_in_while_its_users_work(new_move, domains, accounts):
    move = new_move(domains // 2)
    customers = move.customers
    traffic = move.traffic
    assert (len(customers.domains), len(customers.mailboxes)) == (domains, accounts)
    for_all(traffic.delete_first, customers.mailboxes)
    # The system users are left out, because their links to other mailboxes do not move.
    ordinary = [mailbox for mailbox in customers.active if mailbox.login == mailbox.address]
    users = [traffic.programs(move.folder / "users", one) for one in traffic.dice.sample(ordinary, PROGRAM_USERS)]
    assert all(for_all(User.fetch, users)), [user.output for user in users]
    before = for_all(lambda mailbox: traffic.snapshot(mailbox, as_master=True), customers.mailboxes)
    move.report("the old server is in use")

    log_offset = len(move.old.dovecot_log())
    with traffic.running(users):
        move.follow_guide()
    sessions, peak = move.old.master_sessions(log_offset)
    move.report(f"{sessions} sessions of the master user, in at most {peak} mailboxes at once")
    move.old.stop()
    move.report(f"{dict(traffic.counts)}; interrupted sessions: {dict(traffic.interruptions)}")
    assert all(traffic.counts[kind] for kind in ("received", "received by a stale MX", "submitted", "appended", "fetched"))

    check_addresses(move)
    wait_for(lambda: not ask(move.new, "queue", "list"), "an empty queue", DELIVERY_SECONDS_MAX)
    check_outgoing(move)
    move.report("the forwarders work, and all outgoing mail passes DMARC")

    with pytest.raises(imaplib.IMAP4.error):
        traffic.imap(customers.mailboxes[-1])
    (suspended,) = [one["name"] for one in ask(move.new, "customer", "usage") if one["suspended"]]
    move.new.command("customer", "resume", suspended)
    for mailbox, *snapshots in zip(customers.mailboxes, before, for_all(traffic.snapshot, customers.mailboxes)):
        compare(mailbox, *snapshots)
    assert all(for_all(User.fetch, users)), [user.output for user in users]
    for user in users:
        user.check()
    if len(move.new.nodes) > 1:
        clustered.equal(move.new)
    move.report("all mailboxes are complete")
    assert 1 < peak <= ask(move.new, "old-server", "status", "old")["parallel"]
