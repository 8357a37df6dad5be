"""Fixtures, sample mail and the clients' views that the tests of the cold tier share."""

import contextlib
import re
import shutil
import signal
import time

import pytest

import mail
from api import metrics
from backups import DATE, message
from cold import GRACE_SECONDS, S3, STORAGE, Bucket, tier
from failpoints import require_failpoints
from imap_talk import Talk
from jmap import Jmap
from mail import wait_for
from nodes import Node
from programs import fixture_needs
from tenants import Tenant
from whole_account import cli, dump

MIB = 1 << 20
# Well below the time for which a read waits for the store.
PROMPT_SECONDS = 5
UNAVAILABLE = b"[UNAVAILABLE]"
LOG = '[log]\nfilter = "info,estafette_cold_tier=debug"\n'
NO_HISTORY = 'history_retention = "0s"\n'
THUNDERBIRD = "From To Cc Bcc Subject Date Message-ID Priority X-Priority References Newsgroups In-Reply-To Content-Type Reply-To"
MUTT = ("DATE FROM SENDER SUBJECT TO CC MESSAGE-ID REFERENCES CONTENT-TYPE CONTENT-DESCRIPTION IN-REPLY-TO REPLY-TO LINES LIST-POST "
        "LIST-SUBSCRIBE LIST-UNSUBSCRIBE X-LABEL X-ORIGINAL-TO")
ROUNDCUBE = "DATE FROM TO SUBJECT CONTENT-TYPE CC REPLY-TO LIST-POST DISPOSITION-NOTIFICATION-TO X-PRIORITY"
WEBMAIL = "mailboxIds keywords threadId from receivedAt blobId to subject size hasAttachment preview".split()
LISTING = [
    *(f"FETCH 1:* ({items})" for items in ("UID FLAGS INTERNALDATE RFC822.SIZE EMAILID THREADID", "MODSEQ", "ENVELOPE", "BODY BODYSTRUCTURE", "PREVIEW")),
    *(f"FETCH 1:* (BODY.PEEK[HEADER.FIELDS ({fields})])" for fields in (THUNDERBIRD, MUTT, ROUNDCUBE)),
    *(f"SORT ({key}) UTF-8 ALL" for key in "ARRIVAL CC DATE FROM SIZE SUBJECT TO".split()),
    "THREAD REFERENCES UTF-8 ALL", "THREAD ORDEREDSUBJECT UTF-8 ALL",
    *(f"SEARCH {key}" for key in ("BODY zqodd", "TEXT zqeven", "BODY absent", "NOT BODY zqodd", "OR BODY zqodd SUBJECT letter", "TEXT part",
                                  "SUBJECT letter", 'SUBJECT "letter 1"', "FROM a@elsewhere.test", "TO example", "SENTBEFORE 1-Jan-2030",
                                  "HEADER Message-ID @x", "UNSEEN LARGER 300")),
]
READING = [
    *(f"FETCH 1:* (BODY.PEEK{section})" for section in ("[]", "[HEADER]", "[TEXT]", "[1]", "[2]", "[1.MIME]", "[2.HEADER]", "[]<150.70>",
                                                       "[HEADER.FIELDS (X-Rare Subject)]", "[HEADER.FIELDS.NOT (Subject)]")),
    "FETCH 1:* (BINARY.SIZE[1])", "FETCH 30:* (BINARY.PEEK[1])", 'SEARCH BODY "is zqodd"', 'SEARCH BODY "zqodd is"', "SEARCH HEADER X-Rare 1",
    'SEARCH HEADER X-Rare ""',
]


@pytest.fixture(scope="module")
@fixture_needs("weed")
def s3(tmp_path_factory):
    with S3(tmp_path_factory.mktemp("s3")) as server:
        yield server
    shutil.rmtree(server.folder)


@pytest.fixture
def bucket(s3):
    with Bucket(s3) as made:
        yield made


def config(bucket, more="", **settings):
    """Returns a node's settings. `more` continues the section `[storage]`."""
    return bucket.settings(**settings) + LOG + STORAGE + more


def letters(count=6, size=200):
    """Returns unique messages, which alternate between the words `zqeven` and `zqodd`."""
    return [b"X-Rare: %d\r\n" % number + message(f"letter {number}", size) + b"This one is zq%s\r\n" % (b"even", b"odd")[number % 2]
            for number in range(count)]


def with_attachment(size, author="a@elsewhere.test"):
    """Returns a unique message whose bulk is not indexed."""
    header, content = message("a file", size).replace(b"a@elsewhere.test", author.encode()).split(b"\r\n\r\n")
    return (header + b"\r\nMIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n\r\nSee the zqfile\r\n--b\r\n"
            b"Content-Type: application/octet-stream; name=file\r\nContent-Transfer-Encoding: base64\r\n\r\n" + content + b"--b--\r\n")


def store(server, account, messages, folder="INBOX"):
    """Appends messages that are old enough to move, and returns them."""
    with Talk(server, account, timeout=120) as talk:
        talk.command(f"CREATE {folder}")
        for one in messages:
            talk.append(folder, one, date=DATE)
        # This clears \Recent, which would differ between sessions.
        talk.select(folder)
    return messages


def read(server, account, folder="INBOX"):
    with mail.imap(server, account) as client:
        return mail.bodies(client, folder)


def is_readable(server, account):
    time.sleep(0.2)
    with Talk(server, account) as talk:
        talk.select("INBOX", "EXAMINE")
        return talk.command("FETCH 1:* (BODY.PEEK[])")[1].startswith(b"OK")


def listing(server, account):
    """Yields the names and the responses of the commands that must not need the bucket."""
    with Talk(server, account) as talk:
        talk.select("INBOX", "EXAMINE")
        for command in LISTING:
            yield command, talk.ok(command)
    with contextlib.closing(mail.pop3(server, account)) as client:
        yield "POP3", (client.stat(), client.list(), client.uidl(), client.quit())
    jmap = Jmap(server, account)
    yield "the webmail's list", jmap("Email/get", properties=WEBMAIL)
    yield "other properties", jmap("Email/get", properties="messageId inReplyTo references sender cc bcc replyTo sentAt".split())
    for key in "receivedAt sentAt size from to subject".split():
        yield f"Email/query by {key}", jmap("Email/query", sort=[{"property": key}], collapseThreads=True)["ids"]
    for condition in {"text": "zqodd"}, {"body": "zqeven"}, {"text": "letter zqodd"}, {"subject": "letter"}, {"hasAttachment": True}:
        yield f"Email/query {condition}", jmap("Email/query", filter=condition)["ids"]
    snippets = jmap("SearchSnippet/get", filter={"text": "letter"}, emailIds=jmap("Email/query", limit=20)["ids"])
    yield "SearchSnippet/get", [one["subject"] for one in snippets["list"]]


def reading(server, account):
    """Yields the names and the responses of the commands that need the bytes."""
    with Talk(server, account) as talk:
        count, _ = talk.select("INBOX", "EXAMINE")
        for command in READING:
            yield command, talk.command(command)
    with contextlib.closing(mail.pop3(server, account)) as client, pytest.MonkeyPatch.context() as patch:
        patch.setattr("poplib._MAXLINE", MIB)
        yield "TOP", [client.top(number + 1, 2) for number in range(count)]
        yield "RETR", [client.retr(number + 1) for number in range(count)]
        client.rset()
        client.quit()
    jmap = Jmap(server, account)
    for name in "headers header:X-Rare bodyStructure textBody htmlBody attachments bodyValues".split():
        yield name, jmap("Email/get", properties=[name], fetchAllBodyValues=True)["list"]
    emails = jmap("Email/get", properties=["blobId", "attachments"])["list"]
    yield "downloads", [jmap.download(part["blobId"]).read() for one in emails for part in [one, *one["attachments"][:2]]]
    yield "Email/parse", jmap("Email/parse", blobIds=[emails[0]["blobId"]])


def assert_listed_locally(server, bucket, account, before):
    """Checks each command on its own, because the first request would fill the cache for the others."""
    responses = listing(server, account)
    for name, expected in before.items():
        with bucket.counting() as requests:
            assert next(responses) == (name, expected), name
        assert not only("get", requests), name


def only(operation, requests):
    return [request for request in requests if request.operation == operation]


def packs_of(server, bucket, account):
    return bucket.packs(cli(server, "account", "show", account["username"])["id"])


def wait_idle(server):
    """Waits for the pass that follows a start or an election."""
    def is_idle():
        time.sleep(0.1)
        status = tier(server, "status", succeeds=None)
        return status and status["state"] != "starting" and all(shard["finished_ms"] and not shard["running"] for shard in status["shards"])

    wait_for(is_idle, "the end of the pass", 90)


def wait_store(node, is_up):
    wait_for(lambda: time.sleep(0.1) or metrics(node).get("estafette_cold_store_up") == is_up, f"estafette_cold_store_up {is_up}", 60)


def restart(server):
    """Empties the caches and checks the stores. Returns the number of blobs of each node."""
    server.stop()
    blobs = [cli(node, "check")["blobs"] for node in server.nodes]
    wait_idle(server.start())
    return blobs


def copy_of(node, folder):
    """Returns a stopped node with a snapshot of another's data directory, and with its settings."""
    folder.mkdir()
    copy = Node(folder, demo=False, number=node.number)
    shutil.copy(node.config_file, copy.config_file)
    with contextlib.ExitStack() as stack:
        if node.runs:
            node.process.send_signal(signal.SIGSTOP)
            stack.callback(node.process.send_signal, signal.SIGCONT)
        shutil.copytree(node.data, copy.data, ignore=shutil.ignore_patterns("*.sock"))
    return copy


def sweep(server):
    """Makes the passes that retire and delete unreferenced packs. Returns the status."""
    tier(server, "run")
    tier(server, "run")
    time.sleep(GRACE_SECONDS + 0.5)
    return tier(server, "run")


def pause_at(node, step):
    """Makes the node's next start stop its pass at a failpoint. Returns a function that says whether it is there."""
    require_failpoints()
    node.environment, start = {"FAILPOINTS": f"cold::{step}=pause"}, len(node.whole_log())
    return lambda: re.search(rf'cold tier step.* step="?(cold::)?{step}\b', node.whole_log()[start:])


def filled(node):
    """Returns a new tenant. `old` is the content of ann's inbox, whose last message has an attachment."""
    tenant = Tenant(node)
    tenant.old = store(node, tenant.ann, [*letters(5), with_attachment(20_000, tenant.ann["address"])])
    return tenant


def cold_rows(node, account):
    return {table: rows for table, rows in dump(node, account["username"]).items() if table.startswith("mailbox/Cold")}


def purge(node, account):
    cli(node, "account", "delete", account["username"], "--confirm", account["username"], "--purge")


@pytest.fixture
def start(bucket, tmp_path):
    """Starts a node for one test, or one that was restored, and checks its store in the end."""
    with contextlib.ExitStack() as stack:
        def started(more="", node=None, number=None, **settings):
            if node:
                node.config_file.write_text(node.config_file.read_text() + config(bucket, more, **settings))
            node = node or Node(tmp_path, shards=1, demo=False, number=number, config=config(bucket, more, **settings))
            stack.callback(cli, node, "check")
            stack.callback(node.stop)
            wait_idle(node.start())
            return node

        yield started
