"""Moves a provider from Dovecot and Postfix to three nodes, with the commands of docs/reference/migration.md.

ESTAFETTE_TEST_MOVES reduces the number of accounts.
"""

import concurrent.futures
import contextlib
import itertools
import os
import pathlib
import shlex
import smtplib
import threading

import pytest

import api
import clustered
import mail
import runbooks
from clustered import text
from conftest import needs
from mail import wait_for
from moving import DOMAIN, MOVE_SECONDS_MAX, Relay, User, ask, config, service_checks, subject
from nodes import Cluster
from old_provider import PROGRAMS, OldProvider
from old_server import MASTER, append, expunge, ok, state

pytestmark = [pytest.mark.tier("full", "cluster", "slow"), needs(*PROGRAMS, "mbsync", "mpop")]
ACCOUNTS = int(os.environ.get("ESTAFETTE_TEST_MOVES", "50"))
ADDRESSES = [f"{name}@{DOMAIN}" for name in ["jane", "joe", *(f"user{n}" for n in range(2, ACCOUNTS))]]
PAUSE_SECONDS = 0.2


class Site:
    """Both servers, the provider's host name, and the users."""

    def __init__(self, folder, old, new):
        self.folder, self.old, self.new, self.named = folder, old, new, old
        self.relays = {name: Relay(lambda name=name: self.named.address(name)) for name in ("imaps", "pop3s")}
        ports = {name: relay.port for name, relay in self.relays.items()}
        (folder / "ca.pem").write_text((old.folder / "cert.pem").read_text() + pathlib.Path(new.ca).read_text())
        logins = {address: login for login, address in old.logins.items()}
        self.users = [User(folder / address, address, logins.get(address, address), password, ports, folder / "ca.pem")
                      for address, password in old.passwords.items()]
        (folder / "accounts.csv").write_text("\n".join(["address", *ADDRESSES]))
        self.sending, self.stopping, self.numbers = threading.Lock(), threading.Event(), itertools.count()

    def run(self, line):
        line, _, source = line.partition(" < ")
        for pair in [("--host old.example.org", shlex.join(self.old.options())), ("--count 20", f"--count {ACCOUNTS * 2 // 5}"),
                     ("accounts.csv", f"{self.folder}/accounts.csv")]:
            line = line.replace(*pair)
        # This site has no DNS, so only the services can pass the check.
        if line.startswith("estafette migration test"):
            assert [one["error"] for one in service_checks(self.new, DOMAIN)] == [None] * 4
            return
        line = line.replace("migration start", "migration start --force")
        done = self.new.command(*shlex.split(line)[1:], input=MASTER[1] if source else "", check=False)
        assert done.returncode == 0, (line, done.stdout, done.stderr)

    def follow(self, section):
        for line in runbooks.commands("../reference/migration.md", section):
            self.run(line)

    def fill(self, user):
        with mail.imap(self.old, self.old.account(user.address)) as client:
            ok(client.create("Work.2024"))
            append(client, "INBOX", text("deleted"))
            for name, count in (("INBOX", 8), ("Work/2024", 4), ("Sent", 2)):
                user.expected[name] = [f"{name} {n}" for n in range(count)]
                append(client, name.replace("/", "."), *map(text, user.expected[name]), flags=r"(\Flagged)")
            expunge(client, "INBOX", "1")

    def send(self, user):
        """Mail comes from outside, from a sender who still knows the old MX record, or from a colleague."""
        number = next(self.numbers)
        colleague = self.users[number * 3 % ACCOUNTS]
        sender = colleague.address if number % 7 == 0 else "a@elsewhere.test"
        message = (f"From: <{sender}>\r\nTo: <{user.address}>\r\nSubject: Letter {number}\r\n"
                   f"Message-ID: <{number}@elsewhere.test>\r\n\r\nHello.\r\n")
        try:
            with self.sending, (mail.submission(self.named, {"username": colleague.login, "password": colleague.password})
                                if number % 7 == 0 else mail.smtp(self.old if number % 7 == 1 else self.named)) as client:
                client.sendmail(sender, [user.address], message)
                user.expected["INBOX"].append(f"Letter {number}")
        except smtplib.SMTPRecipientsRefused as error:
            assert error.recipients[user.address][0] < 500, error
        except OSError as error:
            assert getattr(error, "smtp_code", 0) < 500, error

    def repeat(self, action, users):
        for user in itertools.cycle(users):
            if self.stopping.wait(PAUSE_SECONDS):
                return
            action(user)

    @contextlib.contextmanager
    def in_use(self):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            work = [(self.send, self.users), (User.fetch, self.users[::2]), (User.fetch, self.users[1::2])]
            threads = [pool.submit(self.repeat, *one) for one in work]
            try:
                yield
            finally:
                self.stopping.set()
            for thread in threads:
                thread.result()

    def drain(self):
        wait_for(lambda: not ask(self.new, "queue", "list") and self.old.is_idle(), "empty queues", MOVE_SECONDS_MAX)

    @contextlib.contextmanager
    def between_messages(self):
        """SMTP itself doubles a message if either side dies at the final reply (RFC 1047), so no kill falls there."""
        with self.sending:
            self.drain()
            yield

    def moves(self, *phases):
        return [one for one in ask(self.new, "migration", "list", DOMAIN) if one["phase"] in phases]

    def await_batch(self):
        wait_for(lambda: self.stopping.wait(1) or not self.moves("queued", "copying", "switching"), "the batch", 3 * MOVE_SECONDS_MAX)
        assert self.moves("failed") == []

    def fetch_all(self):
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            for user, has_succeeded in zip(self.users, pool.map(User.fetch, self.users)):
                assert has_succeeded, (user.address, user.output)


@pytest.fixture
def site(tmp_path):
    passwords = {address: f"old-secret-{n}" for n, address in enumerate(ADDRESSES)}
    with contextlib.ExitStack() as stack:
        old = stack.enter_context(OldProvider(DOMAIN, passwords, logins={"web12p3": ADDRESSES[1]}))
        new = Cluster(tmp_path, nodes=3, accounts=1, config=config(old) + "[filter]\nenabled = false\n")
        stack.callback(new.stop)
        assert api.local(new.start(), "POST", "/api/v1/plans", {"name": "standard"})[0] == 201
        made = Site(tmp_path, old, new)
        for relay in made.relays.values():
            stack.callback(relay.close)
        yield made


@pytest.mark.timeout(1500)
def test_a_provider_moves_in_while_its_users_work(site):
    old, new = site.old, site.new
    for user in site.users:
        site.fill(user)
    site.fetch_all()
    before = {address: state(old, old.account(address)) for address in ADDRESSES}
    first, some, status, rest, failed = runbooks.commands("../reference/migration.md", "Move the accounts")
    with site.in_use():
        site.follow("Prepare the domain")
        site.follow("Take over the host names")
        site.named = new
        site.fetch_all()
        site.run(first)

        with site.between_messages():
            site.run(some)
            moving = wait_for(lambda: site.moves("copying", "switching"), "a move")[-1]
            victim = clustered.leader(new, clustered.group_of(new, moving))
            victim.kill()
        site.await_batch()
        site.fetch_all()
        victim.start()
        new.settle()
        site.run(status)

        with site.between_messages():
            site.run(rest)
            wait_for(lambda: site.moves("copying", "switching"), "a move")
            old.kill()
        wait_for(lambda: any(one.get("error") for one in site.moves("copying", "switching")), "a report of the outage")
        assert site.users[0].fetch(), "a moved account does not need the old server"
        old.resume()
        site.await_batch()
        site.run(failed)
    site.drain()
    site.follow("Go live")
    assert ask(new, "migration", "status", DOMAIN)["state"] == "live"
    assert old.relayed() == []
    old.kill()

    site.fetch_all()
    assert sum(len(user.expected["INBOX"]) - 8 for user in site.users) > 2 * ACCOUNTS
    for user in site.users:
        user.check()
        after = state(new, old.account(user.address))
        for name, (validity, _, subscribed, messages) in before[user.address].items():
            assert (after[name][0], after[name][2]) == (validity, subscribed)
            assert {uid: after[name][3][uid] for uid in messages} == messages
            assert sorted(subject(one[2]) for one in after[name][3].values()) == sorted(user.expected[name])
    clustered.equal(new)
