"""Tests NOTIFY, MULTISEARCH and INPROGRESS. InterIMAP is the real client for NOTIFY."""

import contextlib
import os
import re
import select
import socket
import subprocess
import threading

import pytest

import mail
from clustered import deliver
from conftest import Server, needs
from imap_talk import Talk

pytestmark = pytest.mark.tier("default", "three_nodes", "five_nodes")

TEXT = b"Subject: hello\r\n\r\nA line\r\n"
MESSAGES = "MessageNew MessageExpunge FlagChange"


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    config = '[imap]\nprogress_interval = "1ms"\n'
    node = Server(tmp_path_factory.mktemp("imap_notify"), accounts=14, config=config).start()
    yield node
    node.stop()


class Quiet(Talk):
    """Sets the INPROGRESS responses aside, which this server sends for almost any command."""

    def __init__(self, *arguments, **options):
        self.progress = []
        super().__init__(*arguments, **options)

    def response(self):
        while (response := super().response()).startswith(b"* OK [INPROGRESS "):
            self.progress.append(response)
        return response

    def event(self):
        """Reads an unsolicited response, without the numbers that differ from run to run."""
        return re.sub(rb" (UIDVALIDITY|HIGHESTMODSEQ) \d+", b"", self.update()).decode().rstrip("\r\n")


@pytest.fixture
def talk(server, account):
    with Quiet(server, account) as client:
        yield client


@pytest.fixture
def other(server, account):
    with Quiet(server, account) as client:
        yield client


def test_message_events_arrive_without_a_command(server, account, talk, other):
    talk.select("INBOX")
    new = "MessageNew (BODY.PEEK[HEADER.FIELDS (Subject)]) MessageExpunge FlagChange"
    status = talk.ok(f"NOTIFY SET STATUS (selected ({new})) (mailboxes (INBOX Sent Absent) ({MESSAGES}))")
    assert [line.split()[2] for line in status] == [b"Sent"]
    deliver(server, account, b"Subject: pushed\r\n\r\nA line\r\n")
    assert talk.event() == "* 1 EXISTS"
    assert talk.event() == "* 1 FETCH (UID 1 BODY[HEADER.FIELDS (Subject)] {19}\r\nSubject: pushed\r\n\r\n)"
    other.append("Trash", TEXT)
    other.select("INBOX")
    other.ok(r"STORE 1 +FLAGS (\Flagged)")
    assert talk.event().startswith(r"* 1 FETCH (UID 1 FLAGS (\Flagged")
    other.ok("MOVE 1 Sent")
    assert {talk.event(), talk.event()} == {"* STATUS Sent (MESSAGES 1 UIDNEXT 2 UNSEEN 1)", "* 1 EXPUNGE"}
    other.select("Sent")
    other.ok(r"STORE 1 +FLAGS (\Seen)")
    assert talk.event() == "* STATUS Sent (MESSAGES 1 UIDNEXT 2 UNSEEN 0)"
    talk.ok("NOTIFY NONE")
    other.ok("MOVE 1 INBOX")
    assert talk.ok("NOOP") == []


def test_mailbox_events_arrive_on_a_compressed_connection(talk, other):
    talk.compress()
    talk.ok("NOTIFY SET (personal (MailboxName SubscriptionChange MailboxMetadataChange ServerMetadataChange))")
    assert talk.ok("CREATE Lists") == []
    for command, events in [
        ("CREATE Lists/&AOk-t&AOk-", [r'LIST (\HasChildren) "/" Lists', r'LIST (\HasNoChildren) "/" Lists/&AOk-t&AOk-']),
        ("RENAME Lists Old", [r'LIST (\HasChildren) "/" Old ("OLDNAME" (Lists))']),
        ("SUBSCRIBE Old", [r'LIST (\HasChildren \Subscribed) "/" Old']),
        ('SETMETADATA Old (/private/comment "x")', ["METADATA Old /private/comment"]),
        ('SETMETADATA "" (/private/comment "x")', ['METADATA "" /private/comment']),
        ("DELETE Old", [r'LIST (\NonExistent \HasChildren \Subscribed) "/" Old']),
        ("RENAME INBOX Saved", [r'LIST (\HasNoChildren) "/" Saved']),
    ]:
        other.ok(command)
        assert [talk.event() for _ in events] == ["* " + event for event in events], command
    assert talk.ok("NOOP") == []


def test_noop_reports_what_any_node_has_confirmed(talk, other):
    talk.ok(f"NOTIFY SET (subscribed ({MESSAGES}))")
    for count in range(1, 11):
        other.append("Sent", TEXT)
        assert talk.ok("NOOP")[-1].startswith(b"* STATUS Sent (MESSAGES %d " % count)


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_too_many_changes_overflow(talk, other):
    for number in range(40):
        other.ok(f"CREATE tree/{number}/" + "/".join(["x" * 30] * 30))
    talk.ok("NOTIFY SET (personal (MailboxName))")
    other.ok("RENAME tree wood")
    assert talk.event().startswith("* OK [NOTIFICATIONOVERFLOW] ")
    other.ok("CREATE unreported")
    assert talk.ok("NOOP") == []
    talk.ok("NOTIFY SET (personal (MailboxName))")
    other.ok("CREATE reported")
    assert talk.event() == r'* LIST (\HasNoChildren) "/" reported'


def test_several_mailboxes_are_searched(talk, other):
    validity = {}
    for name in ("Work", "Work/Old", "Work/Old/2020"):
        other.ok(f"CREATE {name}")
    for name in ("INBOX", "Work", "Work/Old", "Work/Old/2020"):
        other.append(name, TEXT)
        validity[name], _ = other.append(name, TEXT + b"a needle\r\n")

    def found(arguments, results, *names):
        lines = talk.ok("ESEARCH " + arguments)
        assert [line.decode() for line in lines] == [
            f'* ESEARCH (TAG "t{talk.number}" MAILBOX "{name}" UIDVALIDITY {validity[name]}) UID {results}'
            for name in names]

    found("IN (personal) BODY needle", "ALL 2", *validity)
    found("IN (subtree-one Work) RETURN (MIN COUNT) SUBJECT hello", "MIN 1 COUNT 2", "Work", "Work/Old")
    found("IN (personal) RETURN (COUNT) BODY absent", "")
    talk.select("INBOX")
    found("IN (selected mailboxes Work/Old) UID *", "ALL 2", "INBOX", "Work/Old")
    # The selected mailbox is still watched.
    other.append("INBOX", TEXT)
    assert b"* 3 EXISTS" in talk.ok("NOOP")


def test_a_shared_folder_is_covered_while_it_is_selected(server, account, talk, other):
    owner = server.accounts[-2]
    shared = f"Other Users/{owner['address']}/Sent"
    with Quiet(server, owner) as sharer:
        sharer.ok(f"SETACL Sent {account['address']} lr")
        mail.wait_for(lambda: talk.ok(f'LIST "" "{shared}"'), "the grant")
        assert talk.ok(f'NOTIFY SET (mailboxes "{shared}" ({MESSAGES}))') == [
            rf'* LIST (\NoAccess) "/" "{shared}"'.encode()]
        assert talk.ok('ESEARCH IN (subtree "Other Users") ALL')[0].startswith(b"* NO [CANNOT] ")
        talk.select(shared)
        assert talk.ok(f"NOTIFY SET (selected (MessageNew (UID) MessageExpunge)) (personal ({MESSAGES}))") == []
        sharer.append("Sent", TEXT)
        assert [talk.event(), talk.event()] == ["* 1 EXISTS", "* 1 FETCH (UID 1)"]
    other.append("Sent", TEXT)
    assert talk.event() == "* STATUS Sent (MESSAGES 1 UIDNEXT 2 UNSEEN 1)"
    for filters, names in (("personal", ["Sent"]), ("selected personal", [shared, "Sent"])):
        assert [line.decode().split('"')[3] for line in talk.ok(f"ESEARCH IN ({filters}) ALL")] == names


def test_long_commands_report_their_progress(talk):
    talk.select("INBOX")
    talk.ok(b"APPEND INBOX" + b" {%d+}\r\n%s" % (len(TEXT), TEXT) * 100)
    talk.ok("CREATE Copies")
    for _ in range(4):
        talk.ok("COPY 1:* Copies")

    def is_reported():
        # On a busy machine, a move may end before the session's thread runs again.
        assert talk.select("Copies")[0] == 400
        talk.ok("MOVE 1:* Copies")
        return b'* OK [INPROGRESS ("t%d" 0 400)] Still working\r\n' % talk.number in talk.progress

    mail.wait_for(is_reported, "INPROGRESS")
    assert talk.select("Copies")[0] == 400


@contextlib.contextmanager
def interimap(folder, server, local, remote, relay=None):
    """Runs InterIMAP between two accounts. Yields a function that waits for a count in the local one."""
    direct = "type = imaps\nhost = {}\nport = {}\nSSL_verify = NO".format(*server.address("imaps"))
    relayed = relay and "type = imap\nhost = {}\nport = {}\nSTARTTLS = NO\ncompress = NO".format(*relay)
    settings = "database = state.db\n"
    for side, user, route in ("local", local, direct), ("remote", remote, relayed or direct):
        settings += f"[{side}]\n{route}\nusername = {user['username']}\npassword = {user['password']}\n"
    (folder / "interimap").mkdir()
    (folder / "interimap" / "config").write_text(settings)
    # With --notify, InterIMAP does not create its database.
    (folder / "interimap" / "state.db").touch()
    # InterIMAP polls only every 15 minutes, so each later step needs a notification.
    environment = {**os.environ, "XDG_CONFIG_HOME": str(folder), "XDG_DATA_HOME": str(folder)}
    with Quiet(server, local) as copy, subprocess.Popen(["interimap", "--notify"], env=environment) as client:
        def wait(name, item, count):
            def is_reached():
                assert client.poll() is None, "InterIMAP has ended"
                return copy.ok(f"STATUS {name} ({item})")[0].endswith(b" %d)" % count)
            mail.wait_for(is_reached, f"{item} {count} in {name}")

        try:
            yield wait
        finally:
            client.terminate()


@pytest.mark.tier("full", "three_nodes", "any_driver")
@needs("interimap")
def test_interimap_synchronizes_on_notifications(server, account, talk, tmp_path):
    talk.append("INBOX", TEXT)
    with interimap(tmp_path, server, server.accounts[-1], account) as wait:
        wait("INBOX", "MESSAGES", 1)
        for name, count in (("Sent", 1), ("INBOX", 2), ("INBOX", 3)):
            talk.append(name, TEXT)
            wait(name, "MESSAGES", count)
        talk.select("Sent")
        talk.ok(r"STORE 1 +FLAGS (\Seen \Deleted)")
        wait("Sent", "UNSEEN", 0)
        talk.ok("EXPUNGE")
        wait("Sent", "MESSAGES", 0)


@needs("interimap")
def test_interimap_gets_a_message_that_crosses_its_select(server, account, talk, tmp_path):
    selected = []

    def relay(listener):
        """Holds the second SELECT back until the server has announced a message in the first mailbox."""
        plain = socket.create_connection(server.address("imaps"))
        with contextlib.suppress(OSError), listener.accept()[0] as client, \
                server.tls().wrap_socket(plain, server_hostname=server.address("imaps")[0]) as remote:
            while (ready := select.select([client, remote], [], [], 60)[0]) and (data := ready[0].recv(65536)):
                if ready[0] is client and b" SELECT " in data:
                    selected.append(data.split()[2].decode())
                    if len(selected) == 2:
                        talk.append(selected[0], TEXT)
                        select.select([remote], [], [], 20)
                (remote if ready[0] is client else client).sendall(data)

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=relay, args=(listener,), daemon=True).start()
        with interimap(tmp_path, server, server.accounts[-2], account, listener.getsockname()) as wait:
            wait(mail.wait_for(lambda: selected, "a SELECT")[0], "MESSAGES", 1)
