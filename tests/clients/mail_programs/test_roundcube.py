"""Tests Debian's Roundcube against the server: sorting, threads, its cache, sending and filters."""

import base64
import json
import re
import subprocess

import pytest

import mail
from clustered import deliver, text
from conftest import Server, needs
from imap_talk import Talk
from roundcube import PROGRAM, Browser, Roundcube

pytestmark = [pytest.mark.tier("full", "any_nodes", "any_driver"), needs("php", "roundcube")]

# The subject, the sender, the day of the month, and the number of the parent.
CONVERSATIONS = [("Lunch", "Zoe", 3, None), ("=?utf-8?q?=C3=89t=C3=A9?=", "Max", 1, None), ("Re: Lunch", "Ann", 4, 1),
                 ("Budget", "Eve", 2, None), ("Another topic", "Bob", 5, 3)]
LIST = "_action=list&_mbox=INBOX"
LIBRARY_CLIENT = """
[, $library, $port, $ca, $user, $password] = $argv;
foreach (['imap_generic', 'result_index', 'result_thread'] as $name) {
    require "$library/rcube_$name.php";
}
// The rest of Roundcube's bootstrap.php is not needed.
if (!function_exists('array_first')) {
    function array_first($array) { return reset($array); }
}
$imap = new rcube_imap_generic();
$options = ['port' => $port, 'ssl_mode' => 'ssl', 'socket_options' => ['ssl' => ['cafile' => $ca]]];
$imap->connect('localhost', $user, $password, $options) or exit($imap->error);
$imap->enable('QRESYNC');
$seen = ['threads' => $imap->thread('INBOX', 'REFERENCES', 'UNDELETED', true)->get_tree()];
foreach (['DATE', 'SUBJECT', 'FROM'] as $key) {
    $seen[$key] = array_map('intval', $imap->sort('INBOX', $key, 'UNDELETED', true)->get());
}
$imap->setMetadata('INBOX', ['/private/comment' => "two\\r\\nlines"]);
$seen['metadata'] = $imap->getMetadata('INBOX', '/private', ['DEPTH' => 1]);
$seen['part'] = $imap->handlePartBody('INBOX', 1, true, '1', 'base64');
$known = [$imap->data['UIDVALIDITY'], $imap->data['HIGHESTMODSEQ'], '1:3'];
$imap->flag('INBOX', 2, 'DELETED');
$imap->flag('INBOX', 3, 'SEEN');
$imap->expunge('INBOX');
$imap->close();
$imap->select('INBOX', $known);
$seen['resync'] = [$imap->data['VANISHED'], array_keys($imap->data['QRESYNC'])];
echo json_encode($seen);
"""


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    node = Server(tmp_path_factory.mktemp("server"), accounts=8, shards=1).start()
    yield node
    node.stop()


@pytest.fixture(scope="module")
def roundcube(tmp_path_factory, server):
    with Roundcube(tmp_path_factory.mktemp("roundcube"), server) as made:
        yield made


@pytest.fixture
def talk(server, account):
    with Talk(server, account) as client:
        yield client


@pytest.fixture
def browser(roundcube, account):
    """A session that must cause neither an error in Roundcube nor a BAD response."""
    roundcube.take_log("imap")
    yield Browser(roundcube, account)
    assert re.findall(r".*(?:IMAP|SMTP|Sieve|DB) Error.*", roundcube.take_log("errors"), re.IGNORECASE) == []
    assert re.findall(r".* S: A\d+ BAD .*", roundcube.take_log("imap")) == []


def add_conversations(talk):
    for number, (subject, sender, day, parent) in enumerate(CONVERSATIONS, 1):
        header = (f"Subject: {subject}\r\nFrom: {sender} <{number}@example.org>\r\nDate: {day} Mar 2026 10:00 +0000\r\n"
                  f"Message-ID: <{number}@example.org>\r\n" + (f"In-Reply-To: <{parent}@example.org>\r\n" if parent else ""))
        talk.append("INBOX", f"{header}\r\nWritten by {sender}.\r\n".encode())


def test_lists_are_sorted_and_threaded_by_the_server(roundcube, browser, talk):
    add_conversations(talk)
    for order, command, expected in [("date_DESC", "DATE", [5, 3, 1, 4, 2]), ("subject_ASC", "SUBJECT", [5, 4, 2, 1, 3]),
                                     ("from_ASC", "DISPLAYFROM", [3, 5, 4, 2, 1])]:
        browser.sort(order)
        assert list(browser.rows(LIST)) == expected
        assert f"UID SORT ({command})" in (roundcube.folder / "imap.log").read_text()
    browser.sort("date_ASC", threads=1)
    rows = browser.rows(LIST)
    assert [(uid, row.get("parent_uid")) for uid, row in rows.items()] == [(2, None), (4, None), (1, None), (3, 1), (5, 3)]
    assert rows[2]["subject"] == "Été"
    assert "UID THREAD REFERENCES" in (roundcube.folder / "imap.log").read_text()
    assert list(browser.rows("_action=search&_mbox=INBOX&_headers=subject&_q=lunch")) == [1, 3]


def test_the_cache_follows_another_client(roundcube, browser, talk):
    add_conversations(talk)
    browser.sort("date_ASC")
    assert list(browser.rows(LIST)) == [2, 4, 1, 3, 5]
    talk.select("INBOX")
    talk.ok(r"STORE 3 +FLAGS (\Flagged)")
    talk.ok("MOVE 4 Trash")
    rows = browser.rows(LIST)
    assert [(uid, "flagged" in row) for uid, row in rows.items()] == [(2, False), (1, False), (3, True), (5, False)]
    assert "* VANISHED (EARLIER) 4" in (roundcube.folder / "imap.log").read_text()


def test_a_message_is_read_answered_and_deleted(server, account, browser, talk):
    header = f"From: <{account['address']}>\r\nSubject: Tea\r\nMIME-Version: 1.0\r\nContent-Type: text/plain; charset=utf-8\r\n"
    talk.append("INBOX", f"{header}Content-Transfer-Encoding: base64\r\n\r\n".encode() + base64.b64encode("Du thé ?".encode()))
    assert "Du thé ?" in browser.open("_task=mail&_action=show&_mbox=INBOX&_uid=1")
    page = browser.open("_task=mail&_action=compose&_mbox=INBOX&_reply_uid=1")
    browser.submit(page, "_task=mail&_framed=1", _task="mail", _action="send", _to=account["address"], _message="Yes, at five.")
    mail.wait_for(lambda: talk.select("INBOX")[0] == 2, "the delivery of the reply")
    assert rb"\Answered" in talk.values("1", "FLAGS")[0]
    assert b"Subject: Re: Tea" in talk.values("2", "BODY[HEADER]")[0]
    browser.call("_action=move", {"_mbox": "INBOX", "_uid": "1", "_target_mbox": "Trash"})
    assert [talk.select(name)[0] for name in ("INBOX", "Trash", "Sent")] == [1, 1, 1]
    assert b"Yes, at five." in talk.values("1", "BODY[TEXT]")[0]


def test_a_filter_from_the_editor_files_mail(server, account, browser, talk):
    talk.ok("CREATE Offers")
    browser.open("_task=settings&_action=plugin.managesieve")
    page = browser.open("_task=settings&_action=plugin.managesieve-action&_framed=1&_fid=")
    rule = {"_name": "Offers", "_join": "allof", "_header[0]": "subject", "_rule_op[0]": "contains",
            "_rule_target[0][]": "réduction", "_action_type[0]": "fileinto", "_action_mailbox[0]": "Offers"}
    assert "Filter saved successfully" in browser.submit(page, "_task=settings&_framed=1", **rule)
    assert "Offers" in browser.open("_task=settings&_action=plugin.managesieve")
    deliver(server, account, text("=?utf-8?q?Une_r=C3=A9duction?="), text("Plain"))
    for name, subject in [("Offers", "Une réduction"), ("INBOX", "Plain")]:
        assert [row["subject"] for row in browser.rows(f"_action=list&_mbox={name}").values()] == [subject]


def test_its_library_reads_metadata_and_decoded_parts(server, account, talk):
    for subject, sender, day, more in [("b", "Zoe", 2, "Content-Transfer-Encoding: base64\r\nMessage-ID: <1@x>"),
                                       ("a", "Max", 1, "Message-ID: <2@x>"), ("Re: b", "Ann", 3, "In-Reply-To: <1@x>")]:
        header = f"Subject: {subject}\r\nFrom: {sender} <x@example.org>\r\nDate: {day} Mar 2026 10:00 +0000\r\n{more}"
        talk.append("INBOX", f"MIME-Version: 1.0\r\n{header}\r\n\r\n".encode() + base64.b64encode(b"decoded"))
    library = PROGRAM / "program/lib/Roundcube"
    arguments = [library, str(server.address("imaps")[1]), server.ca, account["username"], account["password"]]
    done = subprocess.run(["php", "-r", LIBRARY_CLIENT, "--", *arguments], capture_output=True, text=True, timeout=120)
    assert done.returncode == 0 and done.stdout.startswith("{"), done
    assert json.loads(done.stdout) == {
        "threads": {"2": [], "1": {"3": []}}, "DATE": [2, 1, 3], "SUBJECT": [2, 1, 3], "FROM": [3, 2, 1],
        "metadata": {"INBOX": {"/private/comment": "two\r\nlines"}}, "part": "decoded", "resync": ["2", [3]]}
