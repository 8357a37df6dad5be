"""Tests the state that IMAP and POP3 sessions share: expunged messages, \\Recent, \\Seen, the quota,
and the bytes that APPEND stores.
"""

import re

import pytest

import mail
from api import metrics
from conftest import Server
from failpoints import with_failpoints
from imap_talk import Talk
from nodes import Node
from tenants import console

pytestmark = pytest.mark.tier("default", "three_nodes", "any_driver")

TEXT = b"Subject: hello\r\n\r\nA line\r\n"
RECENT = b"\\Recent"
# Below the spool threshold, and several times that threshold.
LARGE_BYTES = (400_000, 2_500_000)


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    node = Server(tmp_path_factory.mktemp("imap_state"), accounts=24).start()
    yield node
    node.stop()


@pytest.fixture
def talk(server, account):
    with Talk(server, account) as client:
        yield client


@pytest.fixture
def other(server, account):
    with Talk(server, account) as client:
        yield client


def status(talk, name, item):
    (line,) = [line for line in talk.ok(f"STATUS {name} ({item})") if line.startswith(b"* STATUS")]
    return int(re.search(rb" (\d+)\)$", line).group(1))


def recent_count(untagged):
    (count,) = [int(line.split()[1]) for line in untagged if line.endswith(b" RECENT")]
    return count


def deliver(server, account):
    with mail.lmtp(server) as client:
        client.sendmail("a@elsewhere.test", [account["address"]], TEXT)


def expunge_second_of_three(talk, other):
    """Leaves `talk` with three sequence numbers, of which `other` has expunged the second."""
    for _ in range(3):
        talk.append("INBOX", TEXT)
    other.select("INBOX")
    talk.select("INBOX")
    other.ok(r"STORE 2 +FLAGS.SILENT (\Deleted)")
    other.ok("EXPUNGE")


@pytest.mark.parametrize("verb", ["COPY", "MOVE"])
def test_an_expunged_message_fails_the_whole_command(talk, other, verb):
    expunge_second_of_three(talk, other)
    untagged = talk.no(f"{verb} 1:3 Sent", b"[EXPUNGEISSUED]")
    assert [line for line in untagged if b"FETCH" not in line] == [b"* 2 EXPUNGE"]
    assert (status(other, "Sent", "MESSAGES"), status(other, "INBOX", "MESSAGES")) == (0, 2)
    talk.ok(f"{verb} 1:2 Sent")
    assert status(other, "Sent", "MESSAGES") == 2


def test_uid_copy_ignores_an_expunged_message(talk, other):
    expunge_second_of_three(talk, other)
    _, end = talk.command("UID COPY 1:3 Sent")
    assert re.match(rb"OK \[COPYUID \d+ 1,3 1:2\]", end), end


def test_store_and_search_succeed_beside_an_expunged_message(talk, other):
    expunge_second_of_three(talk, other)
    untagged, end = talk.command(r"STORE 1:3 +FLAGS.SILENT \Seen")
    assert end.startswith(b"OK") and not any(b"EXPUNGE" in line for line in untagged), (untagged, end)
    assert status(other, "INBOX", "UNSEEN") == 0
    untagged, end = talk.command("SEARCH ALL")
    assert untagged == [b"* SEARCH 1 3"] and end.startswith(b"OK [EXPUNGEISSUED]"), (untagged, end)
    # Without SILENT the client misses a FETCH response, and must be told (RFC 2180 §4.2.3).
    assert len(talk.no(r"STORE 1:3 +FLAGS \Flagged", b"[EXPUNGEISSUED]")) == 2
    assert talk.ok("NOOP") == [b"* 2 EXPUNGE"]
    assert talk.command("SEARCH ALL") == ([b"* SEARCH 1 2"], b"OK SEARCH completed")


def test_a_message_is_recent_in_the_first_session_that_selects(server, account, talk, other):
    deliver(server, account)
    talk.append("INBOX", TEXT, r"(\Seen)")
    assert status(talk, "INBOX", "RECENT") == 2
    assert recent_count(other.ok("EXAMINE INBOX")) == 2
    other.ok("CLOSE")
    assert recent_count(talk.ok("SELECT INBOX")) == 2
    assert [talk.search(f"SEARCH {key}") for key in ("NEW", "RECENT", "OLD")] == [[1], [1, 2], []]
    assert talk.values("1:2", "FLAGS") == [[RECENT], [b"\\Seen", RECENT]]
    assert (status(talk, "INBOX", "RECENT"), status(other, "INBOX", "RECENT")) == (2, 0)
    assert recent_count(other.ok("SELECT INBOX")) == 0
    assert [other.search(f"SEARCH {key}") for key in ("NEW", "RECENT", "OLD")] == [[], [], [1, 2]]
    # A later message belongs to the session that hears of it first.
    deliver(server, account)
    assert other.ok("NOOP") == [b"* 3 EXISTS", b"* 1 RECENT"]
    assert talk.ok("NOOP") == [b"* 3 EXISTS"]
    assert (other.search("SEARCH NEW"), talk.search("SEARCH NEW")) == ([3], [1])
    # No client can change the flag, and it ends with the selection.
    assert talk.ok("STORE 1 FLAGS ()") == [rb"* 1 FETCH (FLAGS (\Recent))"]
    assert recent_count(talk.ok("SELECT INBOX")) == 0


def test_copies_are_recent_in_the_target(talk, other):
    talk.append("INBOX", TEXT)
    talk.select("INBOX")
    other.select("Sent")
    talk.ok("COPY 1 Sent")
    assert other.ok("NOOP") == [b"* 1 EXISTS", b"* 1 RECENT"]
    talk.ok("MOVE 1 Sent")
    assert status(talk, "Sent", "RECENT") == 1


def test_imap4rev2_neither_shows_nor_takes_recent(server, account, talk):
    talk.append("INBOX", TEXT)
    with Talk(server, account, enable=["IMAP4rev2"]) as modern:
        assert not any(b"RECENT" in line for line in modern.ok("SELECT INBOX"))
        talk.append("INBOX", TEXT)
        assert modern.ok("NOOP") == [b"* 2 EXISTS"]
        assert modern.values("1:2", "FLAGS") == [[], []]
    assert recent_count(talk.ok("SELECT INBOX")) == 2


def shard_proposals(server):
    return sum(value for node in server.nodes for name, value in metrics(node).items()
               if name.startswith("estafette_raft_proposals_total") and "shard" in name)


def proposals_after_logins(server):
    """Counts the proposals once no sign-in history is waiting to be written. Reading one writes it."""
    for node in server.nodes:
        for account in server.accounts[:server.given + 1]:
            console(node, "GET", f"/accounts/{account['username']}/sign-ins")
    return shard_proposals(server)


def test_only_a_select_that_finds_new_mail_writes(server, talk):
    def writes_of_examine_and_select():
        talk.append("INBOX", TEXT)
        before = proposals_after_logins(server)
        modseq = talk.select("INBOX", "EXAMINE")[1]["HIGHESTMODSEQ"]
        examined = shard_proposals(server)
        for _ in range(5):
            assert talk.select("INBOX")[1]["HIGHESTMODSEQ"] == modseq
            talk.ok("NOOP")
            talk.select("Sent")
        return examined - before, shard_proposals(server) - examined

    # The server is shared, so the deferred work of an earlier test can add a proposal to an attempt.
    assert (0, 1) in (writes_of_examine_and_select() for _ in range(3))


def retrieve(pop, number):
    return b"".join(line + b"\r\n" for line in pop.retr(number)[1])


def test_bare_line_feeds_are_stored_as_crlf(server, account, talk):
    talk.append("INBOX", b"Subject: lf\n\nx\ny\n")
    talk.select("INBOX")
    expected = b"Subject: lf\r\n\r\nx\r\ny\r\n"
    assert (talk.values("1", "RFC822.SIZE"), talk.values("1", "BODY[]")) == ([b"21"], [expected])
    pop = mail.pop3(server, account)
    assert (pop.list(1), retrieve(pop, 1)) == (b"+OK 1 21", expected)
    pop.quit()


@pytest.mark.parametrize("size", (30, *LARGE_BYTES))
def test_only_a_binary_literal_keeps_bare_line_feeds(server, account, size):
    lines = b"a" * 500 + b"\nb\r\n" + b"c" * 500 + b"\rd\n"
    body = lines * (size // len(lines)) + b"end\n"
    message = b"Subject: lf\n\n" + body
    converted = re.sub(rb"(?<!\r)\n", b"\r\n", body)
    forms = [(b"{%d+}\r\n%s", converted), (b"UTF8 (~{%d+}\r\n%s)", converted), (b"~{%d+}\r\n%s", body)]
    with Talk(server, account, enable=["UTF8=ACCEPT"]) as talk:
        talk.select("INBOX")
        for number, (form, expected) in enumerate(forms, 1):
            talk.ok(b"APPEND INBOX " + form % (len(message), message))
            is_equal = talk.values(number, "BODY[TEXT]") == [expected]
            assert is_equal, form


@pytest.mark.parametrize("padding", (0, LARGE_BYTES[1]))
def test_nul_is_stored_and_served_as_by_dovecot(server, account, talk, padding):
    """A literal cannot carry NUL, so BODY[] shows 0x80. BINARY and POP3 show the stored byte."""
    body = b"a\0b\r\n" + (b"x" * 998 + b"\r\n") * (padding // 1000) + b"\0\r\n"
    message = b"Subject: nul\r\n\r\n" + body
    talk.append("INBOX", message)
    talk.ok(b"APPEND INBOX ~{%d+}\r\n%s" % (len(message), message))
    talk.select("INBOX")
    assert talk.values("1:2", "BODY[]") == [message.replace(b"\0", b"\x80")] * 2
    assert talk.fetch("1", "BODY[TEXT]<1.2>")[1]["BODY[TEXT]<1>"] == b"\x80b"
    assert talk.values("1:2", "BINARY[1]") == [body] * 2
    pop = mail.pop3(server, account)
    assert retrieve(pop, 1) == message
    pop.quit()


def test_copy_to_trash_works_near_the_quota_without_voiding_it(server, account, talk):
    server.command("account", "quota", account["username"], "100K")
    mail.wait_for(lambda: talk.command('GETQUOTA ""')[1].startswith(b"OK"), "the quota")
    large = TEXT.ljust(98_304, b"x")
    append = b"APPEND Trash {%d+}\r\n%s" % (len(large), large)
    talk.append("INBOX", large)
    talk.select("INBOX")
    talk.no("COPY 1 Sent", b"[OVERQUOTA]")
    talk.no(append, b"[OVERQUOTA]")
    talk.ok("COPY 1 Trash")
    talk.no("COPY 1 Trash", b"[OVERQUOTA]")
    talk.ok(r"STORE 1 +FLAGS.SILENT (\Deleted)")
    assert status(talk, "INBOX", "DELETED-STORAGE") == len(large)
    talk.ok("EXPUNGE")
    # Trash still counts, and is no way to make further copies.
    talk.no(append, b"[OVERQUOTA]")
    talk.select("Trash")
    talk.no("COPY 1 Trash", b"[OVERQUOTA]")
    talk.no("COPY 1 INBOX", b"[OVERQUOTA]")
    # The attribute counts, whatever the name.
    talk.ok("MOVE 1 INBOX")
    talk.select("INBOX")
    talk.ok("RENAME Trash Corbeille")
    talk.ok("COPY 1 Corbeille")


def seen_after_pop3(server, account):
    """Retrieves message 1 and the top of message 2, and returns the messages with \\Seen."""
    with Talk(server, account) as talk:
        for _ in range(3):
            talk.append("INBOX", TEXT)
        pop = mail.pop3(server, account)
        pop.retr(1)
        pop.top(2, 100)
        pop.quit()
        talk.select("INBOX")
        return talk.search("SEARCH SEEN")


def test_retr_sets_seen(server, account):
    assert seen_after_pop3(server, account) == [1]
    pop = mail.pop3(server, account)
    before = proposals_after_logins(server)
    pop.retr(1)
    pop.quit()
    assert shard_proposals(server) == before


def test_retr_sets_no_flag_if_so_configured(new_server):
    node = new_server(config="[pop3]\nmark_seen = false\n", shards=1)
    assert seen_after_pop3(node, node.accounts[1]) == []


def test_noop_reports_an_expunge_whose_notification_is_late(tmp_path):
    with with_failpoints(Node(tmp_path, accounts=1), {"notify": "return"}, prefix="shard") as node:
        with mail.imap(node, node.accounts[0]) as writer, Talk(node, node.accounts[0]) as reader:
            writer.append("INBOX", r"(\Deleted)", None, TEXT)
            reader.ok("SELECT INBOX")
            writer.select("INBOX")
            writer.close()
            assert b"* 1 EXPUNGE" in reader.ok("NOOP")
