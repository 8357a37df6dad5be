"""Tests IMAP syntax, SEARCH, LIST and BODYSTRUCTURE where Dovecot is no reference, or where the exact
response matters. test_dovecot.py compares everything else.
"""

import base64

import pytest

import mail
from conftest import Server
from dovecot_cases import MESSAGES, message, multipart
from imap_talk import Talk

pytestmark = pytest.mark.tier("default")


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    node = Server(tmp_path_factory.mktemp("syntax"), accounts=16).start()
    yield node
    node.stop()


def with_messages(server, account, messages, enable=()):
    talk = Talk(server, account, enable)
    for one in messages:
        talk.append("INBOX", one)
    talk.select("INBOX")
    return talk


def test_the_greeting_has_all_capabilities(server, account):
    with Talk(server) as talk:
        before = set(talk.greeting.split(b"[CAPABILITY ")[1].split(b"]")[0].split())
    with Talk(server, account) as talk:
        after = set(talk.ok("CAPABILITY")[0].split()[2:])
    assert {b"IDLE", b"MOVE", b"UIDPLUS", b"AUTH=PLAIN", b"AUTH=LOGIN"} <= before
    assert sorted(name.split(b"=")[0] for name in after - before) == [
        b"APPENDLIMIT", b"COMPRESS", b"JMAPACCESS", b"SAVELIMIT", b"UNAUTHENTICATE"]


def test_a_large_id_is_accepted_before_login(server):
    with Talk(server) as talk:
        talk.ok(f'ID ("name" "{"x" * 32 * 1024}")')
        talk.bad(f'ID ("name" "{"x" * 64 * 1024}")')


@pytest.mark.parametrize("enable", [[], ["UTF8=ACCEPT"]])
def test_message_global_is_a_basic_part_in_imap4rev1(server, account, enable):
    with with_messages(server, account, [MESSAGES[3]], enable) as talk:
        part = talk.values(1, "BODYSTRUCTURE")[0][3]
        assert part == [b"message", b"global", b"NIL", b"NIL", b"NIL", b"7bit", b"41", b"NIL",
                        [b"attachment", [b"filename", b"global.eml"]], b"NIL", b"NIL"]
        assert talk.values(1, "BODY[4]") == [b"Subject: worldwide\r\n\r\ninternational words"]
        for item in ("BODY[4.1]", "BODY[4.HEADER]", "BODY[4.TEXT]", "BINARY[4.1]"):
            assert talk.values(1, item) == [b"NIL"], item
        assert talk.values(1, "BODY[3.1]") == [b"forwarded words"]


def test_message_global_is_a_message_in_imap4rev2(server, account):
    with with_messages(server, account, [MESSAGES[3]], ["IMAP4rev2"]) as talk:
        part = talk.values(1, "BODYSTRUCTURE")[0][3]
        assert (part[7][1], part[8][:2], part[9]) == (b"worldwide", [b"text", b"plain"], b"2")
        assert talk.values(1, "BODY[4.1]") == talk.values(1, "BODY[4.TEXT]") == [b"international words"]


def test_the_text_of_a_multipart_without_parts_is_its_first_part(server, account):
    inner = "Content-Type: multipart/alternative; boundary=other"
    encoded = f"{inner}; charset=utf-8\nContent-Transfer-Encoding: quoted-printable\n\ncaf=C3=A9"
    nested = multipart("Subject: nested", "mixed", encoded, f"Content-Type: message/rfc822\n\n{inner}\n\nenclosed")
    no_parameter = message("Content-Type: multipart/mixed", "lonely\n")
    with with_messages(server, account, [MESSAGES[4], nested, no_parameter]) as talk:
        assert talk.values(1, "BODY") == [
            [[b"text", b"plain", [b"charset", b"us-ascii"], b"NIL", b"NIL", b"7bit", b"15", b"1"], b"mixed"]]
        assert talk.values(2, "BODY")[0][0][0][2:7] == [[b"charset", b"utf-8"], b"NIL", b"NIL", b"quoted-printable", b"9"]
        for number, item, expected in [
                (1, "BODY[1]", b"stranded text\r\n"), (1, "BODY[1.MIME]", b""), (1, "BODY[2]", b"NIL"),
                (1, "BODY[1.1]", b"NIL"), (2, "BINARY[1.1]", "café".encode()), (2, "BODY[2.1]", b"enclosed"),
                (3, "BODY[1]", b"lonely\r\n")]:
            assert talk.values(number, item) == [expected], (number, item)
        assert talk.search('SEARCH OR BODY stranded BODY "café"') == [1, 2]


def test_searches_that_dovecot_misses(server, account):
    attached = base64.b64encode(b"Subject: x\r\n\r\nwrapped").decode()
    wrapped = multipart("Subject: İZMİR", "mixed",
                        f"Content-Type: message/global\nContent-Transfer-Encoding: base64\n\n{attached}")
    with with_messages(server, account, MESSAGES + [wrapped], ["UTF8=ACCEPT"]) as talk:
        for keys, expected in [
                ("SUBJECT STRASSE", [2]), ("SUBJECT izmir", [6]), (b'SUBJECT "caf\xe9"', [2]),
                ('TO "Doe, Jane <jane@example.org>"', [2]), ('SUBJECT "plain   spaced"', [1]),
                ("BODY wrapped", [6]), ("BODY enclosed", [4]), ("9:*", [6])]:
            assert talk.search(b"SEARCH " + (keys if isinstance(keys, bytes) else keys.encode())) == expected, keys


def test_modseq_is_last_in_esearch(server, account):
    with with_messages(server, account, MESSAGES[:2], ["CONDSTORE"]) as talk:
        (line,) = talk.ok("SEARCH RETURN (ALL COUNT) MODSEQ 1")
        assert line.split(b") ")[1].startswith(b"COUNT 2 ALL 1:2 MODSEQ ")


def test_names_with_wildcards_are_stored_and_served(new_server):
    server = new_server()
    account, names = server.accounts[0], ["100% done", "5*/#1", "#news"]
    with Talk(server, account) as talk:
        for name in names:
            talk.ok(f'CREATE "{name}"')
            talk.append(name, MESSAGES[0])
        for hidden in ("#quarantine", "#quarantine/a", "#files"):
            talk.no(f"CREATE {hidden}")
            talk.no(f"SELECT {hidden}")
            talk.no(f"RENAME #news {hidden}")
        talk.no("DELETE *")
    server.stop()
    with mail.imap(server.start(), account) as client:
        assert [mail.bodies(client, name) for name in names] == [MESSAGES[:1]] * 3
