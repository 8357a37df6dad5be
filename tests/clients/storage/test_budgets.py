"""Budgets for the storage work of common operations, from the client's command down to RocksDB.

The counts include the Raft log and the message log. They do not depend on time: one client sends
one command at a time, and the background jobs, including the indexer, do not run.
"""

import collections
import contextlib
import random

import pytest

import mail
from api import local, metrics
from failpoints import with_failpoints
from nodes import Node
from test_jobs import jobs

pytestmark = pytest.mark.tier("default", "any_driver")

Cost = collections.namedtuple("Cost", "rows_written written_bytes rows_read")

# A change that needs more must raise the number here, and say why in its commit message.
BUDGETS = {
    "LMTP delivery of 4 KiB":            Cost(rows_written=24, written_bytes=4400, rows_read=8),
    "APPEND of 4 KiB":                   Cost(rows_written=16.5, written_bytes=3400, rows_read=5),
    "STORE on one message":              Cost(rows_written=11.5, written_bytes=710, rows_read=3),
    "STORE on 2,000 messages":           Cost(rows_written=340, written_bytes=25500, rows_read=145),
    "SELECT of 2,000 messages":          Cost(rows_written=4, written_bytes=220, rows_read=18),
    "ENVELOPE of 50 messages":           Cost(rows_written=0, written_bytes=0, rows_read=66),
    "HEADER.FIELDS of 50 messages":      Cost(rows_written=0, written_bytes=0, rows_read=170),
}
FOLDER_MESSAGES, APPENDED_AT_ONCE = 2000, 100
# Small operations are averaged over so many runs, which includes the work that only some of them do.
RUNS = 64
# The jobs that finish the work of a command.
KEPT_JOBS = {"message-log-flush"}


def message(number, lines=52):
    dice = random.Random(number)
    words = ["".join(dice.choices("etaoinshrdlu", k=5)) for _ in range(100)]
    body = "".join(" ".join(dice.choices(words, k=12)) + "\r\n" for _ in range(lines))
    return (f"From: A Sender <sender@elsewhere.test>\r\nTo: A Reader <reader@elsewhere.test>\r\nSubject: Message {number}\r\n"
            f"Message-ID: <{number}@elsewhere.test>\r\nDate: Sat, 21 Nov 2026 12:00:00 +0000\r\n\r\n{body}").encode()


def append(client, mailbox, messages):
    client.send(b"a APPEND %b%b\r\n" % (mailbox, b"".join(b" {%d+}\r\n%b" % (len(one), one) for one in messages)))
    reply = next(line for line in iter(client.readline, b"") if not line.startswith(b"* "))
    assert reply.startswith(b"a OK"), reply


@pytest.fixture(scope="module")
def stored(tmp_path_factory):
    """A stopped node whose first account has an indexed inbox, and the names of its background jobs."""
    with with_failpoints(Node(tmp_path_factory.mktemp("budgets"), shards=1), {}) as node:
        with mail.imap(node, node.accounts[0]) as client:
            for first in range(0, FOLDER_MESSAGES, APPENDED_AT_ONCE):
                append(client, b"INBOX", [message(first + number, lines=1) for number in range(APPENDED_AT_ONCE)])
        mail.wait_for(lambda: local(node, "GET", "/api/v1/search-index")[1]["pending_accounts"] == 0, "the indexing", 120)
        return node, {name for name, job in jobs(node).items() if job["schedule"] != "continuous"} - KEPT_JOBS


@pytest.fixture
def node(stored):
    """The node after a start, so with empty caches, and without background jobs."""
    node, names = stored
    with with_failpoints(node, dict.fromkeys(names, "return")):
        yield node


@contextlib.contextmanager
def budget(node, operation, runs=1):
    def counters():
        found = metrics(node)
        return [found[f"estafette_storage_{name}_total"] for name in Cost._fields]

    before = counters()
    yield
    cost = Cost(*((after - earlier) / runs for after, earlier in zip(counters(), before)))
    print(f"{operation}: {cost}")
    assert any(cost), "the counters do not count"
    assert all(used <= most for used, most in zip(cost, BUDGETS[operation])), f"{operation}: {cost} exceeds {BUDGETS[operation]}"


def test_delivery(node):
    with mail.lmtp(node) as client, budget(node, "LMTP delivery of 4 KiB", RUNS):
        for number in range(RUNS):
            client.sendmail("sender@elsewhere.test", [node.accounts[1]["address"]], message(number))


def test_append(node):
    with mail.imap(node, node.accounts[2]) as client, budget(node, "APPEND of 4 KiB", RUNS):
        for number in range(RUNS):
            append(client, b"INBOX", [message(number)])


def test_select(node):
    with mail.imap(node, node.accounts[0]) as client, budget(node, "SELECT of 2,000 messages"):
        assert client.select() == ("OK", [b"2000"])


@pytest.mark.parametrize("name, item", [("ENVELOPE", "ENVELOPE BODYSTRUCTURE"),
                                        ("HEADER.FIELDS", "BODY.PEEK[HEADER.FIELDS (From Subject Date)]")])
def test_header_listing(node, name, item):
    with mail.imap(node, node.accounts[0]) as client:
        client.select()
        with budget(node, f"{name} of 50 messages"):
            assert str(client.fetch("1001:1050", f"(UID FLAGS RFC822.SIZE {item})")).count("Message 10") == 50


def test_single_store(node):
    with mail.imap(node, node.accounts[0]) as client:
        client.select()
        with budget(node, "STORE on one message", RUNS):
            for number in range(RUNS):
                assert b"Flagged" in client.store(str(1 + 3 * number), "+FLAGS", r"(\Flagged)")[1][0]


def test_bulk_store(node):
    with mail.imap(node, node.accounts[0]) as client:
        client.select()
        with budget(node, "STORE on 2,000 messages"):
            client.store("1:*", "+FLAGS.SILENT", r"(\Seen)")
        assert len(client.search(None, "SEEN")[1][0].split()) == FOLDER_MESSAGES
