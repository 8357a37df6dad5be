"""The clients of the cluster soak test, and the oracle that records the acknowledged operations.

Each object has a unique token. Only one client deletes from a collection. It chooses at random,
so that the amount of data levels off while some objects live through many faults.
"""

import contextlib
import hashlib
import http.client
import imaplib
import poplib
import random
import re
import smtplib
import ssl
import time
import uuid

import dav
import mail
from api import network
from backups import folders
from imap_talk import Talk
from jmap import Jmap
from test_managesieve import Session

ANSWER_SECONDS_MAX = 60
IDLE_SECONDS = 2
DELETIONS_PER_TURN_MAX = 10
# Below the limit of 32 Sieve scripts, with room for writes whose outcome was unknown.
DOCUMENTS_KEPT_MAX = 16
FIELD = "X-Soak-Token"
SENDER = "a@elsewhere.test"
FLAG, FOLDER = r"\Flagged", "Moved"
# A deletion that got no answer can take effect during the next session, hence the last two.
TEMPORARY = re.compile(r"\[UNAVAILABLE\]|\[SYS/TEMP\]|\[IN-USE\]|\(TRYLATER\)|serverUnavailable|serverPartialFail|-ERR EOF"
                       r"|\[EXPUNGEISSUED\]|expunged by another session")


class Deferred(ConnectionError):
    """The server has closed the connection, or asks the client to try again later."""


def is_temporary(error):
    """Whether `error` leaves the outcome of an operation open. Any other error fails the test."""
    if isinstance(error, smtplib.SMTPRecipientsRefused):
        return all(code < 500 for code, _ in error.recipients.values())
    if isinstance(error, smtplib.SMTPResponseException):
        return error.smtp_code < 500
    lost = (ConnectionError, TimeoutError, ssl.SSLEOFError, ssl.SSLZeroReturnError, http.client.HTTPException,
            smtplib.SMTPServerDisconnected, imaplib.IMAP4.abort)
    return isinstance(error, lost) or bool(TEMPORARY.search(str(error)))


def served(status):
    if status in (429, 503):
        raise Deferred(f"HTTP status {status}")
    return status


def new_token():
    return "t" + uuid.uuid4().hex


def identified(message):
    """Returns the token of a message, and the message without the fields that delivery has prepended."""
    field = re.search(rf"^{FIELD}: (\w+)".encode(), message, re.M)
    assert field, f"a message that nobody has sent: {message[:2000]}"
    return field[1].decode(), message[field.start():]


class Oracle:
    """The history of a collection. An operation is acknowledged if its block raises nothing."""

    def __init__(self):
        self.digests, self.marks = {}, {}
        self.stored, self.doomed, self.deleted = set(), set(), set()

    @contextlib.contextmanager
    def storing(self, token, content):
        self.digests[token] = hashlib.sha256(content).digest()
        yield
        self.stored.add(token)

    @contextlib.contextmanager
    def marking(self, token, mark):
        """Records a flag or a mailbox that the message must keep."""
        yield
        self.marks.setdefault(token, set()).add(mark)

    @contextlib.contextmanager
    def deleting(self, *objects):
        """Takes pairs of a token and the content that was read, and checks them first."""
        for token, content in objects:
            assert not (fault := self.fault(token, content)), fault
            self.doomed.add(token)
        yield
        self.deleted.update(token for token, _ in objects)

    def fault(self, token, content):
        if token in self.deleted:
            return f"{token} exists after its deletion"
        if self.digests.get(token) != hashlib.sha256(content).digest():
            return f"{token} differs from what was sent: {content[:2000]}"
        return None

    def violations(self, found):
        """Judges all objects of the collection, each a token, the content and the marks."""
        tokens = [token for token, _, _ in found]
        return ([f"{token} is lost" for token in self.stored - self.doomed - set(tokens)]
                + [f"{token} exists twice" for token in set(tokens) if tokens.count(token) > 1]
                + [fault for token, content, _ in found if (fault := self.fault(token, content))]
                + [f"{token} has lost {lost}" for token, _, marks in found if (lost := self.marks.get(token, set()) - marks)])


class Collection:
    """The objects of one kind in one account. `turn` runs a session, and `read` returns all."""

    def __init__(self, account, kept):
        self.account, self.kept, self.oracle = account, kept, Oracle()

    def surplus(self, names):
        return random.sample(list(names), min(max(len(names) - self.kept, 0), DELETIONS_PER_TURN_MAX))


class Mail(Collection):
    def __init__(self, account, kept, corpus):
        super().__init__(account, kept)
        self.corpus = corpus

    def message(self, author=None):
        """With an author, the real message is attached, so that delivery leaves its header."""
        token = new_token()
        head = f"{FIELD}: {token}\r\n"
        if author:
            head += (f"From: <{author}>\r\nTo: <{self.account['address']}>\r\nDate: Thu, 1 Jan 2026 00:00:00 +0000\r\n"
                     f"Message-ID: <{token}@elsewhere.test>\r\nSubject: {token}\r\nMIME-Version: 1.0\r\n"
                     "Content-Type: message/rfc822\r\n\r\n")
        return token, head.encode() + random.choice(self.corpus)

    def receive(self, client, author=None):
        token, content = self.message(author)
        with client, self.oracle.storing(token, content):
            client.sendmail(author or SENDER, [self.account["address"]], content)

    def read(self, node):
        return [(*identified(body), flags | {name}) for name, (_, messages) in folders(node, self.account).items()
                for _, flags, _, body in messages]


class ImapSession(Talk):
    def response(self):
        if response := super().response():
            return response
        raise Deferred("the connection is closed")

    def message(self, uid):
        bodies = self.values(uid, "BODY[]", uid=True)
        if not bodies:
            raise Deferred("an earlier command has removed the message")
        return identified(bodies[0])


class ImapMail(Mail):
    def turn(self, node):
        token, content = self.message()
        with ImapSession(node, self.account, timeout=ANSWER_SECONDS_MAX) as talk:
            with self.oracle.storing(token, content):
                _, uid = talk.append("INBOX", content)
            talk.select("INBOX")
            with self.oracle.marking(token, FLAG):
                talk.ok(f"UID STORE {uid} +FLAGS ({FLAG})")
            assert talk.search(f"UID SEARCH FLAGGED TEXT {token}") == [uid], f"SEARCH does not find {token}"
            for uid in self.surplus(talk.search("UID SEARCH ALL")):
                with self.oracle.marking(talk.message(uid)[0], FOLDER):
                    talk.ok(f"UID MOVE {uid} {FOLDER}")
            talk.select(FOLDER)
            for uid in self.surplus(talk.search("UID SEARCH ALL")):
                with self.oracle.deleting(talk.message(uid)):
                    talk.ok(rf"UID STORE {uid} +FLAGS (\Deleted)")
                    talk.ok(f"UID EXPUNGE {uid}")

    def idle(self, node):
        with ImapSession(node, self.account, timeout=ANSWER_SECONDS_MAX) as talk:
            talk.select("INBOX", "EXAMINE")
            tag = talk.start("IDLE")
            while not (line := talk.response()).startswith(b"+"):
                assert line.startswith(b"* "), line
            time.sleep(IDLE_SECONDS)
            talk.send(b"DONE\r\n")
            _, end = talk.finish(tag)
            assert end.startswith(b"OK"), end


class Pop3Mail(Mail):
    def turn(self, node):
        with contextlib.closing(poplib.POP3_SSL(*node.address("pop3s"), context=node.tls(), timeout=ANSWER_SECONDS_MAX)) as client:
            client.utf8()  # Otherwise, headers with 8-bit bytes are converted.
            client.user(self.account["username"])
            client.pass_(self.account["password"])
            numbers = self.surplus(range(1, client.stat()[0] + 1))
            with self.oracle.deleting(*(identified(b"\r\n".join([*client.retr(number)[1], b""])) for number in numbers)):
                for number in numbers:
                    client.dele(number)
                client.quit()


class JmapSession(Jmap):
    def open(self, *request, **options):
        response = super().open(*request, **options)
        served(response.status)
        return response


class JmapMail(Mail):
    def turn(self, node):
        client, (token, content) = JmapSession(node, self.account), self.message()
        email = {"blobId": client.upload(content), "mailboxIds": {client.mailbox("inbox"): True}}
        with self.oracle.storing(token, content):
            response = client("Email/import", emails={"new": email})
            assert response["created"], response
        with self.oracle.marking(token, FLAG):
            assert not (error := client.update("Email", response["created"]["new"]["id"], {"keywords/$flagged": True})), error
        for email in client("Email/get", ids=self.surplus(client("Email/query")["ids"]), properties=["blobId"])["list"]:
            with self.oracle.deleting(identified(client.download(email["blobId"]).read())):
                assert not (error := client.destroy("Email", email["id"])), error


class Documents(Collection):
    """Objects that are named after their tokens. Each subclass implements one protocol."""

    def __init__(self, account, kept):
        super().__init__(account, min(kept, DOCUMENTS_KEPT_MAX))

    def turn(self, node):
        for token in self.surplus(self.tokens(node)):
            with self.oracle.deleting((token, self.get(node, token).encode())):
                self.delete(node, token)
        token = new_token()
        with self.oracle.storing(token, self.text(token).encode()):
            self.put(node, token, self.text(token))

    def read(self, node):
        return [(token, self.get(node, token).encode(), set()) for token in self.tokens(node)]


class DavSession(dav.Dav):
    def __call__(self, *request, **headers):
        response = super().__call__(*request, **headers)
        assert served(response.status) < 300, (request[:2], response.status, response.text)
        return response


class Cards(Documents):
    text, home, kind = staticmethod(dav.card), "book", "text/vcard"

    def request(self, node, method, token, body=None):
        client = DavSession(node, self.account)
        return client(method, getattr(client, self.home) + token, body, content_type=self.kind).text

    def tokens(self, node):
        client = DavSession(node, self.account)
        return client.find(getattr(client, self.home)).keys() - {"default"}

    def put(self, node, token, text):
        self.request(node, "PUT", token, text)

    def get(self, node, token):
        return self.request(node, "GET", token)

    def delete(self, node, token):
        self.request(node, "DELETE", token)


class Events(Cards):
    text, home, kind = staticmethod(dav.event), "calendar", "text/calendar"


class SieveSession(Session):
    def response(self):
        response = super().response()
        status = response.splitlines()[-1] if response.endswith("\n") else ""
        if not status.startswith(("OK ", "NO ", "BYE ")):
            raise Deferred("the connection is closed")
        assert status.startswith("OK "), status
        return response


class Scripts(Documents):
    def text(self, token):
        return f"keep; # {token}"

    def say(self, node, command):
        with SieveSession(node, self.account) as session:
            return session.say(command)

    def tokens(self, node):
        return re.findall(r'^"(\w+)"', self.say(node, "LISTSCRIPTS"), re.M)

    def put(self, node, token, text):
        self.say(node, f'PUTSCRIPT "{token}" "{text}"')

    def get(self, node, token):
        return self.say(node, f'GETSCRIPT "{token}"').splitlines()[1]

    def delete(self, node, token):
        self.say(node, f'DELETESCRIPT "{token}"')


class Aliases(Documents):
    """The account is the administrator of `domain`. The content of an alias is its destination."""

    def __init__(self, account, kept, domain):
        super().__init__(account, kept)
        self.domain = domain

    def text(self, token):
        return f"{token}@elsewhere.test"

    def request(self, node, method, path, body=None):
        login = self.account["username"], self.account["password"]
        status, response = network(node, login, method, f"/api/v1/aliases{path}", body)
        assert served(status) < 300, (method, path, response)
        return response

    def tokens(self, node):
        return [alias["address"].split("@")[0] for alias in self.request(node, "GET", "")["items"] if not alias["default"]]

    def put(self, node, token, text):
        self.request(node, "POST", "", {"address": f"{token}@{self.domain}", "destinations": [text]})

    def get(self, node, token):
        return ",".join(self.request(node, "GET", f"/{token}@{self.domain}")["destinations"])

    def delete(self, node, token):
        self.request(node, "DELETE", f"/{token}@{self.domain}")


def mixed_load(tenant, corpus, kept):
    """Returns the collections and the clients, by name. A client runs one session on a node."""
    imap, pop3, jmap = mailboxes = [kind(tenant.create(name), kept, corpus)
                                    for name, kind in [("imap", ImapMail), ("pop3", Pop3Mail), ("jmap", JmapMail)]]
    with ImapSession(tenant.server, imap.account, timeout=ANSWER_SECONDS_MAX) as talk:
        talk.ok(f"CREATE {FOLDER}")
    collections = {"IMAP": imap, "POP3": pop3, "JMAP": jmap, "CardDAV": Cards(tenant.ann, kept), "CalDAV": Events(tenant.ann, kept),
                   "ManageSieve": Scripts(tenant.ann, kept), "API": Aliases(tenant.admin, kept, tenant.name)}
    return collections, {name: collection.turn for name, collection in collections.items()} | {
        "IDLE": imap.idle,
        "SMTP": lambda node: random.choice(mailboxes).receive(mail.smtp(node), SENDER),
        "LMTP": lambda node: pop3.receive(smtplib.LMTP(*node.address("lmtp"), timeout=ANSWER_SECONDS_MAX)),
        "submission": lambda node: random.choice(mailboxes).receive(mail.submission(node, tenant.bob), tenant.bob["address"]),
    }
