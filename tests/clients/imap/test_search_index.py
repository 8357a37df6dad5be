"""Tests the search index over IMAP, and the commands that show and rebuild it.

A key after `SCAN` matches what it matches alone, but the index can neither prove nor exclude that.
"""

import imaplib
import json
import random
import threading

import pytest

from api import metrics
from mail import imap, wait_for
from nodes import Node, Server

pytestmark = pytest.mark.tier("default", "three_nodes", "any_driver")

BATCH = 64
SCAN = "OR SMALLER 1 NOT OR SMALLER 1 NOT "
WORDS = ["Grüße", "STRASSE", "café", "東京都", "会議", "οδος", "invoice", "2024-17", "re:voice", "İzmir"]
TEXTS = ["grüsse", "aße", "CAFE", "京都", "都 会", "ΟΔΟΣ", "voice", "e 20", "4-1", "izmir", "absent"]
SPECIAL = ('From: "Zo\\e" <zoe(home)@example.org>\r\nSubject: =?utf-8?q?=C3=9Cberraschung?=\r\nMIME-Version: 1.0\r\n'
           "Content-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\nContent-Type: text/plain; charset=utf-8\r\n\r\n"
           "明日は大阪府です\r\n--b\r\nContent-Type: image/png\r\n"
           "Content-Disposition: attachment; filename*=utf-8''Pl%C3%A4ne.png\r\n\r\nx\r\n--b--\r\n").encode()


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    made = Server(tmp_path_factory.mktemp("search"), accounts=3, shards=1).start()
    yield made
    made.stop()


def letter(dice):
    author, subject, body = (" ".join(dice.choices(WORDS, k=count)) for count in (1, 2, 4))
    return f"From: {author} <a@example.org>\r\nSubject: {subject}\r\n\r\n{body}\r\n".encode()


def append(client, messages):
    """Sends each APPEND in one piece, which avoids a round trip."""
    for message in messages:
        client.send(b"x APPEND INBOX {%d+}\r\n%s\r\n" % (len(message), message))
        while not (line := client.readline()).startswith(b"x "):
            if not line:
                raise ConnectionError
        assert line.startswith(b"x OK"), line


def search(client, key, text):
    client.literal = text.encode()
    status, data = client.uid("SEARCH", "CHARSET", "UTF-8", key)
    assert status == "OK", data
    return {int(uid) for uid in data[0].split()}


def status(node, *arguments):
    return json.loads(node.command("search-index", "status", "--json", *arguments).stdout)


def settled(node, *arguments):
    def is_settled():
        index = status(node, *arguments)
        return index["pending_accounts"] == 0 and index["unindexed_messages"] < BATCH and index
    return wait_for(is_settled, "the end of indexing", seconds=90)


def total(server, name):
    return sum(metrics(node).get(f"estafette_search_{name}_messages_total", 0) for node in server.nodes)


def test_searches_read_only_candidates_and_the_index_is_rebuilt(server):
    account, dice = server.accounts[0], random.Random(1)
    client = imap(server, account)
    append(client, [SPECIAL] + [letter(dice) for _ in range(BATCH - 1)])
    for node in server.nodes:
        wait_for(lambda: status(node)["indexed_messages"] == BATCH, "indexing")
    # New mail is found at once, and a copy under its own UID.
    append(client, [SPECIAL])
    client.select()
    assert client.uid("COPY", "1", "INBOX")[0] == "OK"
    client.noop()
    special = {1, BATCH + 1, BATCH + 2}
    # The structure of an indexed message comes from its outline, to which the header is added later.
    listing = client.fetch("1", "(ENVELOPE BODYSTRUCTURE)")[1][0]
    assert b'"zoe" "example.org"' in listing and b'("image" "png"' in listing
    assert client.fetch("1", "BODY.PEEK[2]")[1][0][1] == b"x"
    assert client.fetch("1", "BODY.PEEK[HEADER]")[1][0][1] == SPECIAL[:SPECIAL.index(b"--b")]

    before = total(server, "scanned")
    keys = [("BODY", "阪府"), ("TEXT", "PLÄNE"), ("TEXT", "subject: überrasch")]
    assert [search(client, *key) for key in keys] == [special] * len(keys)
    # A word is read only in the message that is not indexed, and a phrase in all that have its words.
    assert total(server, "scanned") - before == 1 + 1 + len(special)
    everything = set(range(1, BATCH + 3))
    for key, found, read in [("UNSEEN LARGER 1 BODY", special, 1), ("SMALLER 9 BODY", set(), 0),
                             ("NOT BODY", everything - special, 1), (SCAN + "BODY", special, len(everything))]:
        before = total(server, "scanned")
        assert (search(client, key, "阪府"), total(server, "scanned") - before) == (found, read), key
    for key in [("SUBJECT", "raschung"), ("FROM", "zoe <zoe@")]:
        assert search(client, *key) == special
    for text in TEXTS:
        found = search(client, "TEXT", text)
        assert found == search(client, SCAN + "TEXT", text) and bool(found) == (text != "absent"), text

    node, selection = server.nodes[-1], ("--account", account["address"])
    before = total(server, "indexed")
    assert node.command("search-index", "rebuild", *selection).stdout == "accounts queued for a rebuild: 1\n"
    assert search(client, "BODY", "阪府") == special
    index = settled(node, *selection)
    assert (index["indexed_messages"], index["unindexed_messages"], index["stale_messages"]) == (BATCH + 1, 0, 0)
    assert total(server, "indexed") - before == BATCH + 1
    assert "indexed messages" in node.command("search-index", "status").stdout
    assert node.command("search-index", "rebuild", "--account", "nobody", check=False).returncode == 1


def test_flags_are_searched_as_sets(server):
    client, dice, uids = imap(server, server.accounts[2]), random.Random(4), set(range(1, 641))
    append(client, [letter(dice) for _ in range(10)])
    for _ in range(6):
        client.select()
        assert client.uid("COPY", "1:*", "INBOX")[0] == "OK"
    client.select()
    seen, flagged, work = (set(dice.sample(sorted(uids), 200)) for _ in range(3))
    for flag, some in [(r"\Seen", seen), (r"\Flagged", flagged), ("Work", work)]:
        assert client.uid("STORE", ",".join(map(str, some)), "+FLAGS.SILENT", flag)[0] == "OK"
    for keys, expected in [
        ("UNSEEN", uids - seen),
        ("KEYWORD wORK UNKEYWORD absent", work),
        ("OR FLAGGED (SEEN UNKEYWORD work)", flagged | (seen - work)),
        ("NOT OR SEEN SMALLER 1", uids - seen),
        ("UID 1,300,640 UNFLAGGED", {1, 300, 640} - flagged),
        ("SEEN " * 20 + "FLAGGED", seen & flagged),
    ]:
        assert {int(uid) for uid in client.uid("SEARCH", keys)[1][0].split()} == expected, keys


def test_sorting_follows_changes_of_the_mailbox(server):
    client, days = imap(server, server.accounts[1]), {}

    def add(*new):
        append(client, [b"Date: %d Jan 2020 00:00 +0000\r\n\r\n" % day for day in new])
        days.update(enumerate(new, max(days, default=0) + 1))
        client.noop()

    def check(last=1000):
        found = client.uid("SORT", "(DATE)", "UTF-8", f"UID 1:{last}")[1][0].split()
        assert [int(uid) for uid in found] == sorted((uid for uid in days if uid <= last), key=days.get)

    client.select()
    add(*random.Random(3).sample(range(2, 28), 12))
    check()
    client.uid("STORE", "2,5", "+FLAGS.SILENT", r"\Deleted")
    client.expunge()
    del days[2], days[5]
    add(28, 1)
    check()
    # A part of the mailbox is read from the cached list, and a very small part from its rows.
    check(9)
    check(1)


@pytest.mark.tier("full", "any_driver")
def test_results_are_exact_under_changes_and_crashes(tmp_path):
    node, dice = Node(tmp_path, accounts=1, shards=1).start(), random.Random(2)
    account, appended = node.accounts[0], []

    def change(client, dice, goal):
        """Fills the mailbox quickly up to `goal` messages, and then keeps replacing them."""
        try:
            client.select()
            for _ in range(10_000):
                count = 20 if sum(appended) < goal else 1
                append(client, [letter(dice) for _ in range(count)])
                appended.append(count)
                client.uid("STORE", str(dice.randint(1, sum(appended))), "+FLAGS.SILENT", r"\Deleted")
                client.expunge()
        except (OSError, imaplib.IMAP4.abort):
            pass  # The server was killed.

    def compare(client):
        client.select()
        last = max(search(client, "TEXT", "subject"))
        for text in dice.sample(TEXTS, 5):
            key = dice.choice(["BODY", "TEXT", "SUBJECT", "FROM"])
            # Messages up to `last` can only disappear meanwhile.
            before, indexed, after = (search(client, f"UID 1:{last} {prefix}{key}", text)
                                      for prefix in (SCAN, "", SCAN))
            assert before >= indexed >= after, (key, text)

    try:
        for life in range(1, 4):
            writer = threading.Thread(target=change, args=(imap(node, account), random.Random(life), 200 * life))
            writer.start()
            wait_for(lambda: status(node)["indexed_messages"] >= 100 * life, "indexing", seconds=90)
            compare(imap(node, account))
            node.command("search-index", "rebuild")
            compare(imap(node, account))
            node.kill()
            writer.join()
            node.start()
            compare(imap(node, account))
        assert settled(node)["indexed_messages"] >= 200
        assert metrics(node)["estafette_search_index_corruptions_total"] == 0

        node.stop()
        node.config_file.write_text(node.config_file.read_text() + "\n[storage]\nsearch_index = false\n")
        node.start()
        wait_for(lambda: status(node)["bytes"] == 0, "the removal of the index")
        assert not status(node)["enabled"]
        compare(imap(node, account))
    finally:
        node.stop()
