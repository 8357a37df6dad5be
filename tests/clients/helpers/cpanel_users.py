"""The customers of a cPanel server, and the traffic of their users and correspondents. All follow the DNS.

Each message has a subject of its own. The model records which folder must get it when a server accepts it.
"""

import collections
import concurrent.futures
import contextlib
import dataclasses
import imaplib
import itertools
import os
import poplib
import random
import re
import smtplib
import socket
import threading
import types

from cpanel_files import Cpanel, maildir
from cpanel_server import PORTS
from moving import User, subject
from old_server import MASTER, expunge, ok, state

ELSEWHERE = "elsewhere.test"
FRIEND = f"friend@{ELSEWHERE}"
MAILBOXES = {"site": ["ann", "bob", "cat", "dan", "info"], "shop": ["ann", "bob", "eve", "postmaster"]}
FOLDERS = {"INBOX": 6, "Sent": 2, "Work/2024": 2}
QUOTA_BYTES = 250 << 20
REPLY_SECONDS_MAX = 120
PAUSE_SECONDS = 0.2


def letter(sender, recipient, title):
    return (f"From: <{sender}>\r\nTo: <{recipient}>\r\nSubject: {title}\r\nDate: Mon, 04 Jan 2027 10:00:00 +0000\r\n"
            f"Message-ID: <{re.sub('[^a-zA-Z0-9]', '.', title)}@{sender.partition('@')[2]}>\r\n\r\n"
            f"Hello,\r\n\r\nthis is {title}.\r\n")


@dataclasses.dataclass(eq=False)
class Mailbox:
    address: str
    login: str
    password: str
    # The subjects that it must have, by folder.
    expected: dict = dataclasses.field(default_factory=lambda: collections.defaultdict(list))
    # The subjects whose APPEND got no reply, and the UIDs of the others.
    unconfirmed: list = dataclasses.field(default_factory=list)
    appended: dict = dataclasses.field(default_factory=dict)

    @property
    def host(self):
        return "mail." + self.address.partition("@")[2]

    def fill(self, path):
        for folder, count in FOLDERS.items():
            place = path if folder == "INBOX" else path / f".{folder.replace('/', '.')}"
            maildir(place)
            for number in range(count):
                title = f"{folder} {number} of {self.address}"
                text = letter(FRIEND, self.address, title).replace("\r", "") + "A line of an old message.\n" * 100 * number
                (place / f"cur/{1_700_000_000 + number}.M1P1.old,S={len(text)}:2,{['S', 'FS', ''][number % 3]}").write_text(text)
                self.expected[folder].append(title)


class Customers:
    """Writes the tree of `count` cPanel accounts, each with two domains and ten mailboxes. The last one is suspended."""

    def __init__(self, root, count):
        self.files = Cpanel(root)
        self.mailboxes = []
        # The mailboxes and outside addresses that each address leads to.
        self.routes = {}
        for number in range(count - 1):
            self.routes |= self.add(number, is_suspended=False)
        self.active = list(self.mailboxes)
        self.add(count - 1, is_suspended=True)
        self.domains = [domain for account in self.files.accounts for domain in account.domains]

    def add(self, number, is_suspended):
        user = f"client{number}"
        site = f"site{number}.test"
        shop = f"shop{number}.test"
        owner = Mailbox(f"{user}@{site}", user, f"{user}-secret")
        account = self.files.account(user, site, owner.password, suspended=is_suspended)
        account.add_domain(shop)
        owner.fill(account.home / "mail")
        own = {owner.address: owner}
        for kind, names in MAILBOXES.items():
            for name in names:
                address = f"{name}@{kind}{number}.test"
                own[address] = Mailbox(address, address, f"{name}-{kind}-{number}-secret")
                path = account.mailbox(address, own[address].password, QUOTA_BYTES)
                own[address].fill(path)
                # cPanel shows every mailbox as a folder of the system user's.
                (account.home / "mail" / f".{address.replace('.', '_')}").symlink_to(path.relative_to(account.home / "mail"))
        self.mailboxes += own.values()

        routes = {address: [mailbox] for address, mailbox in own.items()}
        forwarders = {f"sales@{site}": [f"bob@{site}", f"ann@{shop}"], f"info@{site}": [f"ann@{site}"],
                      f"cat@{site}": [FRIEND], f"boss@{shop}": [user]}
        for address, destinations in forwarders.items():
            account.forward(address, *destinations)
            routes.setdefault(address, []).extend(owner if one == user else own.get(one, one) for one in destinations)
        account.default_address(site)
        account.default_address(shop, f"eve@{shop}")
        routes[f"anybody@{shop}"] = [own[f"eve@{shop}"]]
        for path in account.home, *account.home.rglob("*"):
            os.lchown(path, account.uid, account.uid)
        return routes


class Traffic:
    """Senders and mail programs. `sender_ip` is the mail server of ELSEWHERE, and `client_ip` is where the users are."""

    def __init__(self, internet, customers, old, sender_ip, client_ip):
        self.internet = internet
        self.customers = customers
        self.old = old
        self.sender_ip = sender_ip
        self.client_ip = client_ip
        self.context = internet.ca.client()
        self.dice = random.Random(0)
        self.numbers = itertools.count()
        self.stopping = threading.Event()
        self.turns = []
        # While the old MX records may be cached, some senders still go to the old server.
        self.has_stale_senders = True
        # The subjects that must reach FRIEND.
        self.outgoing = []
        self.counts = collections.Counter()
        self.interruptions = collections.Counter()

    def look_up(self, name, kind):
        return self.dice.choice(list(self.internet.query(name, kind).answer[-1]))

    def connect(self, mailbox, service):
        address = (self.look_up(mailbox.host, "A").address, PORTS[service])
        connection = socket.create_connection(address, REPLY_SECONDS_MAX, (self.client_ip, 0))
        return self.context.wrap_socket(connection, server_hostname=mailbox.host)

    def client(self, base, opener, mailbox, service):
        """Returns a client of the standard library, whose method `opener` connects through the test's DNS."""
        return type(base.__name__, (base,), {opener: lambda *_: self.connect(mailbox, service)})(mailbox.host)

    def imap(self, mailbox, as_master=False):
        client = self.client(imaplib.IMAP4, "_create_socket", mailbox, "imaps")
        client.login(*credentials(mailbox, as_master))
        return client

    def snapshot(self, mailbox, as_master=False):
        """Returns all that IMAP shows, by folder, and the subject of each POP3 ID."""
        folders = state(types.SimpleNamespace(imap=lambda _: self.imap(mailbox, as_master)), mailbox)
        login, password = credentials(mailbox, as_master)
        with contextlib.closing(self.client(poplib.POP3, "_create_socket", mailbox, "pop3s")) as client:
            client.user(login)
            client.pass_(password)
            listing = [line.split() for line in client.uidl()[1]]
            ids = {id: subject(b"\r\n".join(client.top(int(number), 0)[1])) for number, id in listing}
            client.quit()
        return {name.removeprefix("INBOX/"): folder for name, folder in folders.items()}, ids

    def delete_first(self, mailbox):
        """Leaves a gap in the UIDs, so that a server cannot keep them by numbering anew."""
        with self.imap(mailbox, as_master=True) as client:
            expunge(client, "INBOX", "1")
        del mailbox.expected["INBOX"][0]

    def programs(self, folder, mailbox):
        """Returns mbsync and mpop, set up for a mailbox."""
        user = User(folder / mailbox.address, mailbox.address, mailbox.login, mailbox.password, PORTS,
                    self.internet.ca.path, mailbox.host, self.internet.wrapper)
        user.expected = mailbox.expected
        return user

    def transfer(self, open_client, sender, recipient, kind):
        """Sends one message, and returns its subject if it was accepted. A failure must be temporary."""
        title = f"Letter {next(self.numbers)} from {sender}"
        try:
            with contextlib.closing(open_client()) as client:
                client.sendmail(sender, [recipient], letter(sender, recipient, title))
                with contextlib.suppress(OSError):
                    client.quit()
        except smtplib.SMTPRecipientsRefused as error:
            assert error.recipients[recipient][0] < 500, error
        except (smtplib.SMTPResponseException, smtplib.SMTPServerDisconnected, ConnectionError) as error:
            assert getattr(error, "smtp_code", 0) < 500, (sender, recipient, error)
        else:
            for place in self.customers.routes.get(recipient, [FRIEND]):
                (self.outgoing if place == FRIEND else place.expected["INBOX"]).append(title)
            self.counts[kind] += 1
            return title
        self.counts["deferred"] += 1
        return None

    def mx(self, recipient):
        return self.look_up(self.look_up(recipient.partition("@")[2], "MX").exchange, "A").address

    def smtp(self, ip):
        return smtplib.SMTP(ip, 25, f"mx.{ELSEWHERE}", REPLY_SECONDS_MAX, (self.sender_ip, 0))

    def receive(self, recipient, ip=None):
        """Sends mail from outside, to the MX of `recipient` or to `ip`."""
        kind = "received by a stale MX" if ip else "received"
        return self.transfer(lambda: self.smtp(ip or self.mx(recipient)), FRIEND, recipient, kind)

    def submit(self, mailbox, recipient):
        def open_client():
            client = self.client(smtplib.SMTP, "_get_socket", mailbox, "submissions")
            client.login(mailbox.login, mailbox.password)
            return client

        return self.transfer(open_client, mailbox.address, recipient, "submitted")

    def receive_any(self):
        recipient = self.dice.choice(list(self.customers.routes))
        self.receive(recipient, self.old.ip if self.has_stale_senders and self.dice.random() < 0.2 else None)

    def submit_any(self):
        recipient = self.dice.choice([FRIEND, self.dice.choice(list(self.customers.routes))])
        self.submit(self.dice.choice(self.customers.active), recipient)

    def append_any(self):
        mailbox = self.dice.choice(self.customers.active)
        title = f"Copy {next(self.numbers)}"
        mailbox.unconfirmed.append(title)
        try:
            with self.imap(mailbox) as client:
                reply = ok(client.append("INBOX.Sent", r"(\Seen)", None, letter(mailbox.address, FRIEND, title).encode()))
                mailbox.unconfirmed.remove(title)
                mailbox.appended[title] = int(re.search(rb"APPENDUID \d+ (\d+)", reply[0])[1])
                mailbox.expected["Sent"].append(title)
                self.counts["appended"] += 1
        except (imaplib.IMAP4.error, OSError) as error:
            assert isinstance(error, (imaplib.IMAP4.abort, OSError)) or "UNAVAILABLE" in str(error), (mailbox.address, error)
            self.interruptions[mailbox.address] += 1

    def fetch_any(self, users):
        user = self.dice.choice(users)
        self.counts["fetched"] += 1
        if not user.fetch():
            self.interruptions[user.address] += 1

    def repeat(self, action, turn):
        while not self.stopping.wait(PAUSE_SECONDS):
            with turn:
                action()

    def end_sessions(self):
        """Waits for the end of all sessions that are open now."""
        for turn in self.turns:
            with turn:
                pass

    @contextlib.contextmanager
    def running(self, users):
        """Within the block, mail arrives, users send and file mail, and the programs `users` fetch it."""
        actions = [self.receive_any, self.submit_any, self.append_any, lambda: self.fetch_any(users)]
        with concurrent.futures.ThreadPoolExecutor(len(actions)) as pool:
            self.turns = [threading.Lock() for _ in actions]
            threads = [pool.submit(self.repeat, *pair) for pair in zip(actions, self.turns)]
            try:
                yield
            finally:
                self.stopping.set()
            for thread in threads:
                thread.result()


def credentials(mailbox, as_master):
    return (f"{mailbox.login}*{MASTER[0]}", MASTER[1]) if as_master else (mailbox.login, mailbox.password)
