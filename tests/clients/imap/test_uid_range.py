"""Imports folders whose UIDs are near the end of the 32-bit range, and then uses them."""

import contextlib
import json
import socket
import threading

import pytest

import mail
from imap_talk import Talk

pytestmark = pytest.mark.tier("default", "any_nodes", "any_driver")

TOP = 2**32 - 1
# The highest UIDNEXT that an import adopts.
ADOPTED_MAX = 0xF000_0000
MESSAGE = b"From: ann@example.net\r\nSubject: last\r\n\r\nneedle\r\n"


@pytest.fixture
def server(new_server):
    return new_server(accounts=4, shards=1)


@contextlib.contextmanager
def old_server(uid_next):
    """Yields the port of an IMAP server that serves an empty INBOX to one client."""
    answers = {"LIST": '* LIST () "/" INBOX\r\n',
               "STATUS": f"* STATUS INBOX (MESSAGES 0 UIDNEXT {uid_next} UIDVALIDITY {TOP})\r\n",
               "EXAMINE": f"* 0 EXISTS\r\n* OK [UIDVALIDITY {TOP}] x\r\n* OK [UIDNEXT {uid_next}] x\r\n"}

    def serve():
        with contextlib.suppress(OSError), listener.accept()[0] as client:
            client.sendall(b"* OK ready\r\n")
            for tag, verb, *_ in map(str.split, client.makefile()):
                client.sendall(f"{answers.get(verb, '')}{tag} OK done\r\n".encode())

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=serve, daemon=True).start()
        yield listener.getsockname()[1]


def deliver(server, account):
    with mail.lmtp(server) as client:
        client.sendmail("ann@example.net", [account["address"]], MESSAGE)


def assert_serves(server, account, first, keeps_uids):
    """The INBOX has two messages from the UID `first` on, and every kind of command reaches them."""
    both = b"%d %d" % (first, first + 1)
    with Talk(server, account, enable=["QRESYNC"]) as talk:
        _, selected = talk.select("INBOX", options=f" (QRESYNC ({TOP} 1 1:{TOP}))")
        assert (int(selected["UIDNEXT"]), int(selected["UIDVALIDITY"]) == TOP) == (first + 2, keeps_uids)
        assert b"* SEARCH " + both in talk.ok(f"UID SEARCH UID 1:{TOP} BODY needle")
        assert b"* SORT " + both in talk.ok("UID SORT (SUBJECT) UTF-8 ALL")
        assert b"UID %d" % (first + 1) in b"".join(talk.ok(f"UID FETCH {TOP}:* (BODY[])"))
        talk.ok(f"UID STORE 1:{TOP} +FLAGS (\\Flagged)")
        talk.ok(f"UID COPY 1:{TOP} INBOX")
        assert b"* VANISHED %d" % first in talk.ok(f"UID MOVE {first} Trash")
    client = mail.pop3(server, account)
    assert len({line.split()[1] for line in client.uidl()[1]}) == 3 and b"needle" in client.retr(3)[1]
    client.dele(3)
    client.quit()


def test_mail_arrives_after_an_imap_import_at_the_end_of_the_range(server):
    cases = list(zip(server.accounts[1:4], (TOP - 1, TOP, ADOPTED_MAX), strict=True))
    for account, uid_next in cases:
        with old_server(uid_next) as port:
            done = server.command("import", "imap", "--host", "127.0.0.1", "--port", str(port), "--security", "none", "--json",
                                  "--account", account["address"], "--password-stdin", "--wait", input="secret")
        assert json.loads(done.stdout)[0]["folders"][0]["keeps_uids"] == (uid_next == ADOPTED_MAX)
        deliver(server, account)
    server.stop()
    server.start()
    for account, uid_next in cases:
        deliver(server, account)
        assert_serves(server, account, uid_next if uid_next == ADOPTED_MAX else 1, uid_next == ADOPTED_MAX)


def test_a_maildir_keeps_its_uids_only_if_they_leave_room(server, tmp_path):
    for account, old, new in ((server.accounts[1], TOP - 1, 1), (server.accounts[2], ADOPTED_MAX - 1, ADOPTED_MAX - 1)):
        maildir = tmp_path / str(old)
        for name in ("cur", "new", "tmp"):
            (maildir / name).mkdir(parents=True)
        (maildir / "cur/1.M1.host:2,").write_bytes(MESSAGE)
        (maildir / "dovecot-uidlist").write_text(f"3 V{TOP} N{old + 1} G{old:032x}\n{old} :1.M1.host\n")
        server.command("import", "dovecot", "--account", account["address"], str(maildir))
        deliver(server, account)
        assert_serves(server, account, new, old == new)
