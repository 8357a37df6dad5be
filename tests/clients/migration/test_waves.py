"""The move of all domains of an old server in waves: the limit on its load, pauses, failures and attention."""

import contextlib
import json
import select
import subprocess
import threading
import time

import pytest

import api
import clustered
import mail
from clustered import text
from conftest import needs
from mail import wait_for
from moving import MOVE_SECONDS_MAX, Relay, ask, config, subject
from nodes import Cluster
from old_provider import PROGRAMS, OldProvider
from old_server import MASTER, append
from test_import_dovecot import cli, create_domains
from test_import_imap import Namespaces

pytestmark = [pytest.mark.tier("full", "any_driver"), needs(*PROGRAMS)]
DOMAINS = [f"customer{number}.test" for number in range(8)]
ADDRESSES = [f"user{number}{letter}@{domain}" for number, domain in enumerate(DOMAINS) for letter in "abc"]
# Each domain also has its generated administrator, which counts as moved.
ACCOUNTS = len(ADDRESSES) + len(DOMAINS)


class Meter(Relay):
    """Counts the connections that are open at once, and holds new ones while `opened` is clear."""

    def __init__(self, address):
        self.clients, self.peak, self.total = set(), 0, 0
        self.lock, self.opened = threading.Lock(), threading.Event()
        self.opened.set()
        self.target, self.held = address, 0
        super().__init__(self.hold)

    def hold(self):
        with self.lock:
            self.held += 1
        is_opened = self.opened.wait(MOVE_SECONDS_MAX)
        with self.lock:
            self.held -= 1
        return is_opened and self.target

    def serve(self, client):
        with client.dup() as copy:
            with self.lock:
                self.clients.add(copy)
                self.total += 1
            self.peak = max(self.open(), self.peak)
            super().serve(client)
            with self.lock:
                self.clients.remove(copy)

    def open(self):
        """Asks the kernel, which knows of a close before the thread of that connection does."""
        with self.lock:
            closed = select.poll()
            for client in self.clients:
                closed.register(client, select.POLLRDHUP)
            return len(self.clients) - len(closed.poll(0))

    def settle_at(self, count):
        """Waits for so many held connections, and then long enough for a further one to show."""
        # A connection that has passed before the meter was closed will end, and another will take its place.
        wait_for(lambda: self.open() == count and self.held == len(self.clients), f"{count} connections", MOVE_SECONDS_MAX)
        total = self.total
        time.sleep(2.5)
        assert (self.open(), self.total) == (count, total)


class Site:
    """An old server whose domains are each a customer here."""

    def __init__(self, old):
        self.old, self.new, self.meter = old, None, Meter(old.address("imaps"))
        for address in ADDRESSES:
            self.store(address, "early")

    def store(self, address, name):
        with mail.imap(self.old, self.old.account(address)) as client:
            append(client, "INBOX", text(name))

    def prepare(self, new, master=True):
        self.new = new
        create_domains(new)
        options = [one for one in self.old.options() if "imap" not in one and "pop3" not in one]
        options += ["--master", MASTER[0], "--password-stdin"] if master else []
        cli(new, "old-server", "create", "old", *options, "--no-pop3", "--imap-port", self.meter.port, input=MASTER[1])
        for domain in DOMAINS:
            cli(new, "domain", "create", domain, "--plan", "any", "--state", "preparing")
        cli(new, "import", "passwd", self.old.folder / "users")
        cli(new, "old-server", "add-domain", "old", *DOMAINS)

    def run(self, command, *options, status=0):
        return cli(self.new, "old-server", command, "old", *options, status=status)

    def status(self):
        return ask(self.new, "old-server", "status", "old")

    def reach(self, what, is_reached):
        return wait_for(lambda: (now := self.status()) and is_reached(now) and now, what, MOVE_SECONDS_MAX)

    def reach_end(self):
        """Waits for the end of the waves, for as long as accounts keep moving."""
        moved = 0
        while moved < ACCOUNTS:
            moved = self.reach("a further move", lambda now, moved=moved: now["counts"]["moved"] > moved)["counts"]["moved"]
        return self.reach("the end", lambda now: now["phase"] == "ended")

    def attention(self):
        return {one["address"]: one["reason"] for one in self.run("attention")}

    def inbox(self, address):
        return list(map(subject, clustered.found(self.new, self.old.account(address))))

    def finish(self):
        """Asserts that the last collection reaches every account, and that each has its mail once."""
        for address in ADDRESSES:
            self.store(address, "late")
        assert self.run("finish")["domains"] == {"preparing": 0, "migrating": 0, "finishing": 0, "live": len(DOMAINS)}
        assert {address: self.inbox(address) for address in ADDRESSES} == dict.fromkeys(ADDRESSES, ["early", "late"])


@pytest.fixture
def site(request):
    kind = getattr(request, "param", OldProvider)
    with kind(" ".join(DOMAINS), dict.fromkeys(ADDRESSES, "the old secret")) as old:
        made = Site(old)
        yield made
        made.meter.opened.set()
        made.meter.close()


@pytest.fixture
def new(site, new_server):
    return new_server(accounts=1, shards=2, config=config(site.old))


def test_no_wave_starts_before_the_proxy_or_against_the_check(site, new):
    site.prepare(new)
    assert "old-server proxy old" in str(site.run("move", "--force", status=1))
    assert site.run("proxy")["domains"]["migrating"] == len(DOMAINS)
    # The domains have no DNS records.
    assert new.command("old-server", "move", "old", check=False).returncode == 1
    status, body = api.local(new, "POST", "/api/v1/old-servers/old/move", {})
    assert status == 409 and "move-check-failed" in str(body)
    assert "from 2 to 256" in str(site.run("move", "--force", "--parallel", 1, status=1))
    assert "no-waves" in str(site.run("pause", status=1))
    assert (site.status()["phase"], site.status()["counts"]["unmoved"]) == ("idle", len(ADDRESSES))


def test_copies_and_collections_of_all_customers_keep_to_one_limit(site, new):
    site.prepare(new)
    site.run("proxy")
    site.meter.opened.clear()
    assert site.run("move", "--force", "--parallel", 3)["left"] == len(ADDRESSES)
    # One place is left to the collections.
    site.meter.settle_at(2)
    status = site.status()
    assert (status["wave"], status["counts"]["queued"], len(status["active"])) == (1, 13, 2)
    assert status["seconds_left"] is None
    site.meter.opened.set()
    site.reach("an estimate", lambda now: now["seconds_left"])
    status = site.reach_end()
    assert (status["wave"], status["counts"]["moved"], status["attention"]) == (2, ACCOUNTS, 0)
    site.meter.opened.clear()
    site.meter.settle_at(3)
    site.meter.opened.set()
    assert site.meter.peak == 3
    site.finish()


def test_a_pause_outlasts_a_restart_and_the_waves_continue_after_another(site, new):
    site.prepare(new)
    site.run("proxy")
    site.meter.opened.clear()
    site.run("move", "--force", "--parallel", 2)
    site.meter.settle_at(1)
    assert site.run("pause")["phase"] == "paused"
    site.meter.settle_at(0)
    new.kill()
    new.start()
    site.meter.settle_at(0)
    assert (site.status()["phase"], site.status()["active"]) == ("paused", [])

    site.run("resume", "--parallel", 4)
    site.meter.settle_at(3)
    command = [new.program, "old-server", "move", "old", "--force", "--wait", "--json", "--data", new.data]
    started_ms = site.status()["started_ms"]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as waiting, contextlib.ExitStack() as stack:
        stack.callback(waiting.kill)
        site.reach("the second request", lambda now: now["started_ms"] > started_ms)
        site.meter.settle_at(3)
        new.kill()
        site.meter.opened.set()
        new.start()
        assert json.loads(waiting.communicate(timeout=MOVE_SECONDS_MAX)[0])["counts"]["moved"] == ACCOUNTS
        assert waiting.returncode == 0
    site.finish()


class TwoNamespaces(Namespaces, OldProvider):
    """A provider whose accounts also have the namespace `Virtual.`."""


@pytest.mark.parametrize("site", [TwoNamespaces], indirect=True)
def test_a_move_that_leaves_a_folder_out_says_so(site, new):
    with mail.imap(site.old, site.old.account(ADDRESSES[0])) as client:
        assert client.create("Virtual.Notes")[0] == "OK"
    site.prepare(new)
    site.run("proxy")
    done = new.command("old-server", "move", "old", "--force", "--wait", check=False)
    assert done.returncode == 1 and "Virtual/Notes" in done.stdout and "all accounts have moved" in done.stderr, done
    assert site.attention() == {ADDRESSES[0]: "left-out"}
    site.finish()


def test_a_cancelled_move_leaves_the_accounts_on_the_old_server(site, new):
    site.prepare(new)
    site.run("proxy")
    site.meter.opened.clear()
    site.run("move", "--force", "--parallel", 2)
    site.meter.settle_at(1)
    cli(new, "domain", "create", "later.test", "--plan", "any", "--state", "preparing")
    cli(new, "old-server", "add-domain", "old", "later.test")
    assert "waves-running" in str(site.run("proxy", status=1))
    status = site.run("cancel")
    assert (status["phase"], status["counts"]["unmoved"], status["left"]) == ("idle", len(ADDRESSES), 0)
    site.meter.settle_at(0)


def test_accounts_that_fail_stop_no_others_and_are_tried_again(site, new):
    first, second = ADDRESSES[0], ADDRESSES[-1]
    site.prepare(new)
    site.run("proxy")
    passwords = {address: site.old.passwords.pop(address) for address in (first, second)}
    site.old.add(ADDRESSES[1], "the old secret")
    shown = new.command("old-server", "move", "old", "--force", "--wait", check=False)
    assert shown.returncode == 1 and f"2 of {ACCOUNTS} accounts have not moved" in shown.stderr
    assert first in shown.stdout and "rejected the login" in shown.stdout and "repeat `estafette old-server move`" in shown.stdout
    assert site.attention() == {first: "failed", second: "failed"}
    page = api.local(new, "GET", "/api/v1/old-servers/old/attention?limit=1")[1]
    rest = api.local(new, "GET", f"/api/v1/old-servers/old/attention?after={page['next']}")[1]
    assert [one["address"] for one in page["items"] + rest["items"]] == [first, second]

    done = new.command("old-server", "finish", "old", check=False)
    assert done.returncode == 1 and f"2 of {len(DOMAINS)} domains are not live" in done.stderr and DOMAINS[0] in done.stderr
    assert site.status()["domains"]["live"] == len(DOMAINS) - 2

    for address, password in passwords.items():
        site.old.add(address, password)
    assert site.run("move", "--force", "--wait")["attention"] == 0
    assert site.run("finish")["domains"]["live"] == len(DOMAINS)
    assert site.inbox(first) == ["early"]


def test_without_a_master_user_an_account_moves_after_its_login(site, new):
    jane = ADDRESSES[4]
    site.prepare(new, master=False)
    site.run("proxy")
    status = site.run("move", "--force", "--wait", status=1)
    assert (status["phase"], status["left"], status["waiting"]) == ("moving", 0, len(ADDRESSES))
    assert site.attention() == dict.fromkeys(ADDRESSES, "no-password")
    # An account that the operator has taken out stays out, and a new one is not taken for an old one.
    cli(new, "migration", "cancel", ADDRESSES[0])
    cli(new, "account", "create", f"colleague@{DOMAINS[0]}")
    for address in (ADDRESSES[0], jane):
        mail.imap(new, site.old.account(address)).logout()
    site.reach("the move", lambda now: now["counts"]["moved"] == len(DOMAINS) + 1)
    reasons = site.attention()
    assert jane not in reasons and (reasons[ADDRESSES[0]], reasons[f"colleague@{DOMAINS[0]}"]) == ("cancelled", "skipped")


@pytest.mark.tier("full", "cluster")
def test_three_nodes_share_the_limit_and_go_on_without_their_leader(site, tmp_path):
    with contextlib.ExitStack() as stack:
        cluster = Cluster(tmp_path, nodes=3, accounts=1, shards=6, config=config(site.old))
        stack.callback(cluster.stop)
        site.prepare(cluster.start())
        groups = {clustered.group_of(cluster, site.old.account(address)) for address in ADDRESSES[:15]}
        wait_for(lambda: len({clustered.leader(cluster, group).number for group in groups}) > 1, "several leaders", MOVE_SECONDS_MAX)
        site.run("proxy")
        site.meter.opened.clear()
        site.run("move", "--force", "--parallel", 3)
        site.meter.settle_at(2)
        victim = clustered.leader(cluster, "control")
        victim.kill()
        site.meter.opened.set()
        site.reach("moves without the node", lambda now: now["counts"]["moved"] >= len(DOMAINS) + 3)
        # Each switch waits ten seconds for a node that is down.
        victim.start()
        status = site.reach_end()
        assert (status["counts"]["moved"], status["attention"]) == (ACCOUNTS, 0)
        assert site.meter.peak <= 3
        site.finish()
