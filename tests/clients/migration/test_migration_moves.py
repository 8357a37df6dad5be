"""The move of an account from Dovecot and Postfix: the fence, failures in each phase, and late arrivals."""

import concurrent.futures
import contextlib
import imaplib
import itertools
import signal
import subprocess
import threading

import pytest

import clustered
import mail
from backups import Repository
from clustered import text
from conftest import needs
from failpoints import with_failpoints
from mail import wait_for
from moving import DOMAIN, MOVE_SECONDS_MAX, Relay, ask, config, subject
from nodes import Cluster, Node
from old_provider import PROGRAMS, OldProvider
from old_server import append, expunge, ok, state
from test_import_dovecot import cli, create_domains

pytestmark = [pytest.mark.tier("full", "any_driver"), needs(*PROGRAMS)]
JANE = f"jane@{DOMAIN}"
SALES = f"sales@{DOMAIN}"


class Move:
    """One account, whose password is learned. New IMAP connections to the old server stall in the phase `held`."""

    def __init__(self, old):
        self.old, self.account, self.new, self.held = old, old.account(JANE), None, None
        self.stalled, self.released, self.relay = threading.Event(), threading.Event(), Relay(self.choose)
        with mail.imap(old, self.account) as client:
            ok(client.create("Work"))
            append(client, "INBOX", text("one"), text("two"))
            append(client, "Work", text("work"))

    def choose(self):
        if self.held and self.held == self.show()["phase"]:
            self.stalled.set()
            self.released.wait(MOVE_SECONDS_MAX)
        return self.old.address("imaps")

    def migrate(self, new):
        self.new = new
        create_domains(new)
        cli(new, "domain", "create", DOMAIN, "--plan", "any", "--state", "preparing")
        cli(new, "import", "passwd", self.old.folder / "users")
        options = [one for one in self.old.options() if "imap" not in one]
        cli(new, "migration", "server", DOMAIN, *options, "--imap-port", self.relay.port)
        cli(self.new, "domain", "change", DOMAIN, "--state", "migrating")
        mail.imap(self.new, self.account).logout()
        wait_for(lambda: self.show()["has_password"], "the password")

    def start(self, *options, status=0):
        done = self.new.command("migration", "start", DOMAIN, JANE, "--force", *options, check=False)
        assert done.returncode == status, (done.stdout, done.stderr)

    def stall(self, phase):
        self.held = phase
        self.start()
        assert self.stalled.wait(MOVE_SECONDS_MAX), self.show()

    def release(self):
        self.held = None
        self.released.set()

    def show(self):
        return ask(self.new, "migration", "show", JANE)

    def reach(self, phase):
        wait_for(lambda: self.show()["phase"] == phase, phase, MOVE_SECONDS_MAX)

    def send(self, server, name, recipient=JANE):
        with (mail.smtp if server is self.old else mail.lmtp)(server) as client:
            client.sendmail("a@elsewhere.test", [recipient], text(name))

    def inbox(self, server):
        return list(map(subject, clustered.found(server, self.account)))

    def expect(self, server, *subjects):
        wait_for(lambda: len(self.inbox(server)) >= len(subjects), subjects, MOVE_SECONDS_MAX)
        assert self.inbox(server) == list(subjects)


@pytest.fixture
def move():
    with OldProvider(DOMAIN, {JANE: "the old secret"}, aliases={SALES: JANE}) as old:
        made = Move(old)
        yield made
        made.release()
        made.relay.close()


@pytest.fixture
def new(move, new_server):
    return new_server(accounts=1, shards=1, config=config(move.old))


@pytest.fixture
def three(move, tmp_path):
    with contextlib.ExitStack() as stack:
        cluster = Cluster(tmp_path, nodes=3, accounts=1, shards=1, config=config(move.old))
        stack.callback(cluster.stop)
        move.migrate(cluster.start())
        yield cluster


def has_ended(session):
    with contextlib.suppress(imaplib.IMAP4.abort, OSError):
        return not session.noop()
    return True


def test_the_switch_ends_sessions_and_mail_waits_for_it(move, new):
    move.migrate(new)
    session = mail.imap(new, move.account)
    append(session, "INBOX", text("three"), flags=r"(\Flagged)")
    move.stall("switching")
    assert has_ended(session)
    move.send(new, "meanwhile")
    move.release()
    move.reach("moved")
    move.expect(new, "one", "two", "three", "meanwhile")
    move.expect(move.old, "one", "two", "three")


def test_a_cancelled_switch_returns_the_waiting_mail_to_the_old_server(move, new):
    move.migrate(new)
    move.stall("switching")
    move.send(new, "meanwhile")
    assert new.command("migration", "cancel", JANE)
    move.release()
    move.expect(move.old, "one", "two", "meanwhile")
    assert move.show()["phase"] == "unmoved"
    move.start("--wait")
    assert state(new, move.account)["INBOX"] == state(move.old, move.account)["INBOX"]


def test_a_switch_that_stalls_is_abandoned(move, tmp_path):
    node = Node(tmp_path, accounts=1, shards=1, config=config(move.old))
    with with_failpoints(node, {"short-switch": "return"}, prefix="migration"):
        move.migrate(node)
        move.stall("switching")
        move.send(node, "meanwhile")
        move.reach("copying")
        move.expect(move.old, "one", "two", "meanwhile")
        move.reach("failed")
        assert "has not ended within" in move.show()["error"]


def test_an_account_that_cannot_be_copied_fails_without_disturbing_its_user(move, new):
    move.migrate(new)
    with mail.imap(new, move.account) as session:
        append(session, "Work", text("large", b"A line\r\n" * 200_000))
        move.start("--wait", status=1)
        (folder,) = move.show()["folders"]
        assert folder["name"] == "Work" and "UID 2" in folder["error"]
        expunge(session, "Work", "2")
    move.start("--wait")
    assert not move.show().get("error")


def test_a_failed_comparison_says_what_differs(move, new):
    changes = itertools.cycle(["+FLAGS", "-FLAGS"])

    def change_first():
        """A client that bypasses the proxy changes a flag between each pass and its comparison."""
        with mail.imap(move.old, move.account) as client:
            ok(client.select("Work"))
            ok(client.store("1", next(changes), r"\Flagged"))
        return move.old.address("imaps")

    move.migrate(new)
    move.relay.choose = change_first
    move.start("--wait", status=1)
    assert move.show()["phase"] == "failed" and "Work" in str(move.show()["differences"])
    move.send(new, "three")
    move.expect(move.old, "one", "two", "three")
    assert new.command("migration", "finish", DOMAIN, check=False).returncode == 1
    # The operator accepts the difference.
    assert new.command("migration", "mark", JANE)
    move.expect(new, "one", "two", "three")


def test_late_arrivals_are_added_once_and_change_nothing_else(move, new):
    old = move.old
    move.migrate(new)
    move.start("--wait")
    move.send(new, "here")
    with mail.imap(new, move.account) as client:
        ok(client.delete("Work"))
        expunge(client, "INBOX", "1")
    known = state(new, move.account)["INBOX"][3]
    with mail.imap(old, move.account) as client:
        expunge(client, "INBOX", "2")
    move.send(old, "late")
    move.expect(new, "two", "here", "late")

    old.kill()
    assert new.command("migration", "finish", DOMAIN, check=False).returncode == 1
    assert "old server" in move.show()["error"] and ask(new, "migration", "status", DOMAIN)["state"] == "migrating"
    new.kill()
    old.resume()
    new.start()
    with mail.imap(old, move.account) as client:
        append(client, "INBOX", text("last"))
    assert cli(new, "migration", "finish", DOMAIN)["state"] == "live"
    assert move.inbox(new) == ["two", "here", "late", "last"]
    after = state(new, move.account)
    assert "Work" not in after and {uid: after["INBOX"][3][uid] for uid in known} == known


def test_the_old_server_gets_no_more_mail_once_the_last_collection_is_requested(move, new):
    move.migrate(new)
    cli(new, "domain", "catch-all", DOMAIN, JANE)
    move.start("--wait")
    move.send(new, "relayed", SALES)
    move.expect(move.old, "one", "two", "relayed")
    move.expect(new, "one", "two", "relayed")
    move.held = "moved"
    with concurrent.futures.ThreadPoolExecutor() as pool:
        finished = pool.submit(cli, new, "migration", "finish", DOMAIN)
        wait_for(lambda: ask(new, "migration", "status", DOMAIN)["finishing"], "the request to go live")
        move.send(new, "kept", SALES)
        move.expect(new, "one", "two", "relayed", "kept")
        move.release()
        assert finished.result()["state"] == "live"
    assert move.inbox(move.old) == ["one", "two", "relayed"]


def test_a_move_outlasts_an_outage_of_the_old_server(move, new):
    move.migrate(new)
    move.stall("switching")
    move.old.kill()
    move.release()
    move.reach("copying")
    wait_for(lambda: "trying again" in str(move.show()), "a report of the outage")
    move.old.resume()
    move.reach("moved")
    move.expect(new, "one", "two")


@needs("doveadm")
def test_a_restore_of_everything_reports_the_accounts_that_return_and_they_move_again(move, new, tmp_path):
    old, repository = move.old, Repository(tmp_path)
    move.migrate(new)
    cli(new, "domain", "create", "later.test", "--plan", "any", "--state", "preparing")
    move.stall("switching")
    repository(new, "create")
    move.release()
    move.reach("moved")
    move.send(new, "lost")
    move.expect(new, "one", "two", "lost")
    seen = state(new, move.account)
    new.stop()

    (tmp_path / "restored").mkdir()
    node = move.new = Node(tmp_path / "restored", demo=False, config=config(old))
    notes = {one["object"]: one["reason"] for one in repository.offline("restore", "--all", data=node.data)["left_out"]}
    assert "accounts on the old server: 1" in notes[DOMAIN] and "stopped" in notes[JANE] and "refused" in notes["later.test"]
    subprocess.run(["doveadm", "-c", old.folder / "dovecot.conf", "mailbox", "update", "-u", JANE,
                    "--min-next-uid", "1000000", "INBOX"], check=True)
    node.start()
    try:
        assert move.show()["phase"] == "unmoved"
        move.send(node, "three")
        move.expect(old, "one", "two", "three")
        move.start("--wait")
        move.send(node, "four")
        move.expect(node, "one", "two", "three", "four")
        again = state(node, move.account)
        assert all(again[name][0] == seen[name][0] for name in seen) and again["Work"][3] == seen["Work"][3]
        assert list(again["INBOX"][3]) == [1, 2, 1_000_000, 1_000_001]
    finally:
        node.stop()


@pytest.mark.tier("full", "cluster")
def test_the_next_leader_continues_in_every_phase(move, three):
    group, before = clustered.group_of(three, move.account), state(move.old, move.account)
    move.stall("copying")
    for phase in ("switching", "moved", None):
        victim = clustered.leader(three, group)
        victim.kill()
        move.stalled.clear()
        move.held = phase
        if phase:
            assert move.stalled.wait(MOVE_SECONDS_MAX), move.show()
            victim.start()
            three.settle()
    assert state(three, move.account)["INBOX"] == before["INBOX"]
    move.send(move.old, "late")
    move.expect(three, "one", "two", "late")


@pytest.mark.tier("full", "cluster")
def test_a_node_that_is_cut_off_ends_its_proxied_sessions(move, three):
    alone, *others = three.nodes
    session = mail.imap(alone, move.account)
    with contextlib.ExitStack() as stack:
        for node in others:
            node.process.send_signal(signal.SIGSTOP)
            stack.callback(node.process.send_signal, signal.SIGCONT)
        # A switch waits this long for a silent node.
        wait_for(lambda: has_ended(session), "the end of the session", 10)
