"""Tests the IMAP extensions for ordering, resynchronizing, composing and annotating mail, and those
that change a connection. Dovecot is the reference for SORT and THREAD.
"""

import base64
import json
import random
import re

import pytest

from conftest import Server, needs
from dovecot_peer import PASSWORD, PROGRAMS, Dovecot
from imap_talk import Talk, tokens

pytestmark = pytest.mark.tier("default", "three_nodes")

TEXT = b"Subject: hello\r\n\r\nA line\r\n"
APPEND_MAX_BYTES = 8 * 1024 * 1024
ORDERS = [f"SORT ({keys})" for keys in (
    "ARRIVAL", "DATE", "REVERSE DATE", "SIZE", "SUBJECT", "FROM", "TO", "CC", "DISPLAYFROM", "DISPLAYTO",
    "SUBJECT REVERSE FROM DATE")] + ["THREAD ORDEREDSUBJECT", "THREAD REFERENCES"]


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    config = f'[imap]\nmax_append_size = "{APPEND_MAX_BYTES // 1024}KiB"\n'
    node = Server(tmp_path_factory.mktemp("imap_extensions"), accounts=16, config=config).start()
    yield node
    node.stop()


@pytest.fixture
def talk(server, account):
    with Talk(server, account) as client:
        yield client


def literal(content):
    return b"{%d+}\r\n%s" % (len(content), content)


def numbered_lines(count, mark):
    return b"".join(b"%s %060d\r\n" % (mark, number) for number in range(count))


def login(account):
    return f'LOGIN {account["username"]} "{account["password"]}"'


def conversations(count):
    """Generates messages whose ancestors may be missing, and whose subjects and dates often tie."""
    dice = random.Random(5256)
    topics = ["lunch", "Lunch  plans", "=?utf-8?q?=C3=89t=C3=A9?=", "=?iso-8859-1?q?=E9t=E9?=", "zebra", "_x", ""]
    topics += [f"topic {number}" for number in range(count // 8)]
    people = ["ann@example.org", "Zoe <Bob@example.net>", "=?utf-8?q?=C3=89mile?= <e@example.org>, ann@example.org",
              '"carl, Jr." <zz@example.org>', "team: dora@example.org;"]
    chains, messages = [], []
    for number in range(count):
        ancestors, topic = dice.choice(chains) if chains and dice.random() < 0.7 else ([], dice.choice(topics))
        chains.append((ancestors + [f"<{number}@example.org>"], topic))
        prefix = dice.choice(["Re: ", "RE[2]: [list] ", "Fwd: ", ""] if ancestors else ["", "[list] "])
        fields = {"Message-ID": f"<{number}@example.org>", "Subject": prefix + topic,
                  "Date": f"{dice.randint(1, 9)} Mar 2026 {dice.randint(10, 20)}:00:00 +0{dice.randint(0, 3)}00",
                  "From": dice.choice(people[:4]), "To": dice.choice(people[:4]), "Cc": dice.choice(people),
                  "References": " ".join(ancestors[-3:]), "In-Reply-To": "".join(ancestors[-1:])}
        header = "".join(f"{name}: {value}\r\n" for name, value in fields.items() if value and dice.random() < 0.9)
        if dice.random() < 0.8:
            messages.append(f"{header}\r\n{'x' * dice.randint(0, 50)}\r\n".encode())
    dice.shuffle(messages)
    return messages


def orders(server, account, messages, criteria):
    with Talk(server, account, timeout=300) as talk:
        for start in range(0, len(messages), 50):
            talk.ok(b"APPEND INBOX" + b"".join(
                b' "%02d-Mar-2026 12:00:00 +0000" %s' % (1 + len(message) % 9, literal(message))
                for message in messages[start:start + 50]))
        talk.select("INBOX")
        return {f"{order} {among}": tokens(talk.ok(f"UID {order} UTF-8 {among}")[0])
                for order in ORDERS for among in criteria}


@pytest.mark.tier("full", "any_driver")
@needs(*PROGRAMS)
def test_orders_agree_with_dovecot(server, account):
    messages, criteria = conversations(300), ["ALL", "SUBJECT lunch", "20:120"]
    dovecot = Dovecot().start()
    try:
        theirs = orders(dovecot, {"username": "user", "password": PASSWORD}, messages, criteria)
    finally:
        dovecot.stop()
    ours = orders(server, account, messages, criteria)
    assert len(ours["SORT (DATE) ALL"]) == 2 + len(messages)
    assert [command for command in theirs if ours[command] != theirs[command]] == []


def test_a_client_resynchronizes_at_any_node(server, account, talk):
    talk.ok(b"APPEND INBOX" + (b" " + literal(TEXT)) * 5)
    codes = talk.select("INBOX", options=" (CONDSTORE)")[1]
    talk.ok(r"STORE 2 +FLAGS (\Flagged)")
    talk.ok("MOVE 3,5 Trash")
    talk.append("INBOX", TEXT)
    for node in server.nodes:
        with Talk(node, account, enable=["QRESYNC"]) as away:
            untagged = away.ok(f"EXAMINE INBOX (QRESYNC ({codes['UIDVALIDITY']} {codes['HIGHESTMODSEQ']}))")
            assert [re.sub(rb" ?\\Recent| MODSEQ.*", b"", line) for line in untagged[-3:]] == [
                b"* VANISHED (EARLIER) 3,5", rb"* 2 FETCH (UID 2 FLAGS (\Flagged)", b"* 4 FETCH (UID 6 FLAGS ()"]
    with Talk(server, account, enable=["QRESYNC"]) as idling:
        known = idling.select("INBOX")[1]["HIGHESTMODSEQ"]
        tag = idling.start("IDLE")
        assert idling.response().startswith(b"+")
        talk.ok("UID MOVE 6 Trash")
        assert idling.update() == b"* VANISHED 6\r\n"
        idling.send(b"DONE\r\n")
        idling.finish(tag)
        assert idling.ok(f"UID FETCH 1:* FLAGS (CHANGEDSINCE {known} VANISHED)") == [b"* VANISHED (EARLIER) 6"]


def test_several_messages_arrive_together_or_not_at_all(talk):
    sizes = [1, 25_000, 2, 9_000, 20_000]
    messages = [b"Subject: %d\r\n\r\n" % size + numbered_lines(size, b"m") for size in sizes]
    command = b"APPEND INBOX " + rb" (\Seen) ".join(map(literal, messages))
    talk.no(command + b' CATENATE (URL "/INBOX/;UID=1")', b"[BADURL /INBOX/;UID=1]")
    assert talk.select("INBOX")[0] == 0
    assert re.match(rb"OK \[APPENDUID \d+ 1:5\]", talk.command(command)[1])
    assert talk.values("1:*", "BODY[]") == messages


def test_a_message_is_composed_of_stored_parts(talk):
    attachment, added = numbered_lines(40_000, b"a"), numbered_lines(20_000, b"t")
    talk.ok('CREATE "Entw&APw-rfe"')
    validity, _ = talk.append("Entw&APw-rfe", b"MIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n"
                              b"--b\r\n\r\nfirst\r\n--b\r\nX-Part: 2\r\n\r\n" + attachment + b"\r\n--b--\r\n")
    url = b"/Entw%%C3%%BCrfe;UIDVALIDITY=%d/;UID=1" % validity
    talk.ok(b"APPEND INBOX CATENATE (URL %s/;SECTION=2.MIME TEXT %s URL %s/;SECTION=2 TEXT %s URL %s/;SECTION=1/;PARTIAL=1.3)"
            % (url, literal(added), url, literal(b"bare\n"), url))
    talk.no(b"APPEND INBOX CATENATE (%s)" % b" ".join([b"URL " + url] * 4), b"[TOOBIG]")
    talk.no(b"APPEND INBOX CATENATE (URL %s/;PARTIAL=%d)" % (url, APPEND_MAX_BYTES))
    talk.no(b"APPEND INBOX CATENATE (URL %s/;SECTION=3)" % url, b"[BADURL")
    talk.no(b"APPEND INBOX CATENATE (URL /Entw%%C3%%BCrfe;UIDVALIDITY=%d/;UID=1)" % (validity + 1), b"[BADURL")
    talk.no(b"APPEND Absent CATENATE (URL /Absent/;UID=1)", b"[TRYCREATE]")
    talk.select("INBOX")
    assert talk.values("1:*", "BODY[]") == [b"X-Part: 2\r\n\r\n" + added + attachment + b"bare\r\nirs"]


def test_a_draft_is_replaced_once(server, account, talk):
    talk.append("Drafts", TEXT)
    talk.select("Drafts")
    with Talk(server, account) as other:
        other.select("Drafts")
        untagged = talk.ok(b"UID REPLACE 1 Drafts CATENATE (URL ;UID=1 TEXT %s)" % literal(b"More\r\n"))
        assert b"[APPENDUID" in untagged[0] and untagged[1:3] == [b"* 1 EXPUNGE", b"* 1 EXISTS"]
        other.no(b"REPLACE 1 Drafts " + literal(TEXT))
    talk.ok(b"REPLACE 1 Sent CATENATE (URL ;UID=2)")
    assert talk.select("Drafts")[0] == 0 and talk.select("Sent")[0] == 1
    assert talk.values("1", "BODY[]") == [TEXT + b"More\r\n"]


def test_the_quota_covers_all_messages_of_a_command_and_the_growth_of_a_replacement(server, account, talk):
    server.command("account", "quota", account["username"], "100K")
    third, half, whole = (b"Subject: x\r\n\r\n" + numbered_lines(count, b"q") for count in (600, 900, 1700))
    talk.no(b"APPEND INBOX " + b" ".join([literal(third)] * 3), b"[OVERQUOTA]")
    talk.append("INBOX", half)
    talk.no("APPEND INBOX CATENATE (URL /INBOX/;UID=1)", b"[OVERQUOTA]")
    assert talk.select("INBOX")[0] == 1
    talk.no(b"REPLACE 1 INBOX " + literal(whole), b"[OVERQUOTA]")
    talk.ok(b"REPLACE 1 INBOX " + literal(half + b"More\r\n"))
    assert talk.values("1:*", "BODY[]") == [half + b"More\r\n"]


def test_previews_and_windows_of_a_list(talk):
    page = "<style>p {}</style><p>Caf<b>é</b> &amp; thé</p>".encode()
    html = b"MIME-Version: 1.0\r\nContent-Type: text/html; charset=utf-8\r\nContent-Transfer-Encoding: base64\r\n\r\n"
    messages = [TEXT] * 20 + [html + base64.b64encode(page), b"Content-Type: image/png\r\n\r\nimage"]
    talk.ok(b"APPEND INBOX " + b" ".join(map(literal, messages)))
    talk.select("INBOX")
    assert talk.values("1:*", "PREVIEW") == [b"A line"] * 20 + ["Café & thé".encode(), b""]
    assert talk.ok("UID SEARCH RETURN (PARTIAL -1:-3) UNSEEN")[0].endswith(b"UID PARTIAL (-1:-3 20:22)")
    assert talk.fetch("1:*", "BINARY.PEEK[1] (PARTIAL -2:-2)", uid=True) == {21: {"UID": b"21", "BINARY[1]": page}}


def test_metadata_follows_its_mailbox(server, account, talk):
    talk.ok("CREATE Old")
    talk.ok('SETMETADATA Old (/private/Colour "red" /shared/comment "kept")')
    talk.ok('SETMETADATA "" (/private/colour "blue")')
    talk.no(b"SETMETADATA Old (/private/colour NIL /private/large %s)" % literal(b"x" * 65_537),
            b"[METADATA MAXSIZE 65536]")
    talk.no("SETMETADATA Old (%s)" % " ".join(f'/private/{number} ""' for number in range(99)), b"[METADATA TOOMANY]")
    talk.ok("RENAME Old New")
    for node in server.nodes:
        with Talk(node, account) as other:
            assert other.ok("GETMETADATA (DEPTH infinity) New (/private /shared)") == [
                b'* METADATA New (/private/colour "red" /shared/comment "kept")']
            assert other.ok('GETMETADATA "" /private/colour') == [b'* METADATA "" (/private/colour "blue")']
    talk.ok("DELETE New")
    talk.no("GETMETADATA New /private/colour", b"[NONEXISTENT]")
    talk.ok("CREATE New")
    assert talk.ok("GETMETADATA New /private/colour") == [b"* METADATA New (/private/colour NIL)"]


def test_a_compressed_session(server, account, talk):
    large = b"Subject: large\r\n\r\n" + numbered_lines(40_000, b"z")
    talk.compress()
    talk.append("INBOX", large)
    talk.select("INBOX")
    assert talk.values("1", "BODY[]") == [large]
    assert talk.layer.wire_bytes < len(large) / 5
    # These commands take a few bytes, and their responses far more than the server buffers.
    talk.send(b"c CAPABILITY\r\n" * 3000)
    assert len(talk.ok("NOOP")) == 2 * 3000
    tag = talk.start("IDLE")
    assert talk.response().startswith(b"+")
    with Talk(server, account) as other:
        other.append("INBOX", TEXT)
    assert talk.update() == b"* 2 EXISTS\r\n"
    talk.send(b"DONE\r\n")
    talk.finish(tag)
    assert talk.ok("LOGOUT") == [b"* BYE Logging out"]


def test_a_connection_changes_its_account(server, account, talk):
    second = server.accounts[0]
    talk.append("INBOX", TEXT)
    talk.select("INBOX")
    talk.ok("UNAUTHENTICATE")
    talk.bad("FETCH 1 BODY[]")
    talk.ok(login(second))
    assert talk.select("INBOX")[0] == 0
    for url in ("/INBOX/;UID=1", f"imap://{account['username']}@localhost/INBOX/;UID=1"):
        talk.no(f'APPEND INBOX CATENATE (URL "{url}")', b"[BADURL")
    # The first account no longer has a session that could be revoked.
    with Talk(server, account) as first:
        server.command("account", "disable", account["address"])
        assert first.response().startswith(b"* BYE")
    talk.ok("NOOP")
    server.command("account", "disable", second["address"])
    assert talk.response().startswith(b"* BYE")


def test_jmap_is_announced_to_passwords_that_it_accepts(server, account, talk):
    (line,) = talk.ok("GETJMAPACCESS")
    assert re.fullmatch(rb'\* JMAPACCESS "https://[^/]+/\.well-known/jmap"', line)
    for protocols, is_announced in [("imap", False), ("imap,http", False), ("imap,jmap", True)]:
        made = server.command("account", "app-password", "create", account["address"], protocols.replace(",", "-"),
                              "--protocols", protocols, "--json")
        with Talk(server) as client:
            _, end = client.command(login(account | {"password": json.loads(made.stdout)["password"]}))
            assert end.startswith(b"OK") and (b"JMAPACCESS" in end) == is_announced


def test_uidonly_never_shows_a_sequence_number(server, account, talk):
    uids = [talk.append("INBOX", TEXT)[1] for _ in range(3)]
    talk.select("INBOX")
    talk.ok("MOVE 1 Trash")
    with Talk(server, account, enable=["UIDONLY"]) as client:
        assert "UNSEEN" not in client.select("INBOX")[1]
        assert client.command("FETCH 1 FLAGS")[1].startswith(b"BAD [UIDREQUIRED]")
        assert client.ok("UID FETCH * RFC822.SIZE") == [b"* %d UIDFETCH (RFC822.SIZE %d)" % (uids[2], len(TEXT))]
        client.start("IDLE")
        assert client.response().startswith(b"+")
        talk.ok("STORE 1 +FLAGS (\\Deleted)")
        assert client.response() == b"* %d UIDFETCH (FLAGS (\\Deleted))\r\n" % uids[1]
        talk.ok("EXPUNGE")
        assert client.response() == b"* VANISHED %d\r\n" % uids[1]
