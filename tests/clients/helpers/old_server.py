"""The server from which mail is imported: Debian's Dovecot with Maildirs, a passwd-file and a master user."""

import contextlib
import imaplib
import re
import socket
import subprocess
import threading

import corpus
import mail
from dovecot_peer import Dovecot

MASTER = ("master", "the master's password")
DATE = '"03-Feb-2001 04:05:06 +0000"'


class OldServer(Dovecot):
    # A verifier may refuse an authority's certificate as that of a server.
    EXTENSIONS = ["-addext", "basicConstraints=critical,CA:FALSE"]

    def __init__(self, users):
        """`users` is the text of the passwd-file."""
        super().__init__()
        (self.folder / "users").write_text(users)
        (self.folder / "masters").write_text("%s:{PLAIN}%s\n" % MASTER)

    def settings(self):
        text = super().settings().replace("separator = /", "separator = .")
        text = re.sub(r"sdbox:(.*)/%n", r"maildir:\1/%n/Maildir", text)
        text = re.sub(r"sdbox\n(mail_path = .*)/%\{user\}", r"maildir\n\1/%{user | username}/Maildir", text)
        if "passdb static" in text:
            block = "passdb {0} {{\n  driver = passwd-file\n  passwd_file_path = {1}/{0}\n  master = {2}\n}}\n"
        else:
            block = "passdb {{\n  driver = passwd-file\n  args = {1}/{0}\n  master = {2}\n}}\n"
        blocks = block.format("masters", self.folder, "yes") + block.format("users", self.folder, "no")
        return re.sub(r"passdb[^}]*}", lambda _: blocks, text)

    def maildir(self, name):
        return self.folder / "mail" / name / "Maildir"

    def host(self):
        return ["--host", "127.0.0.1", "--port", str(self.ports["imaps"])]


def hashed(scheme, password):
    command = ["doveadm", "-c", "/dev/null", "pw", "-s", scheme, "-p", password]
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout.strip()


def ordinary(paths):
    """The messages that survive APPEND and a Maildir unchanged."""
    messages = (corpus.on_the_wire(re.sub(rb"^From .*\n", b"", path.read_bytes())) for path in paths)
    return [one for one in messages if one and re.match(rb"[\w-]+:", one) and len(one) < 500_000
            and not re.search(rb"(?i)transfer-encoding:\s*binary", one)]


def ok(response):
    assert response[0] == "OK", response
    return response[1]


def append(client, folder, *messages, flags=None):
    for message in messages:
        ok(client.append(f'"{folder}"', flags, DATE, message))


def expunge(client, folder, uids):
    ok(client.select(f'"{folder}"'))
    ok(client.uid("STORE", uids, "+FLAGS.SILENT", r"(\Deleted)"))
    ok(client.expunge())


def state(server, account):
    """All that an IMAP client can see, by folder: UIDVALIDITY, UIDNEXT, the subscription, and the flags,
    date and content of each UID.
    """
    def names(lines):
        found = (re.fullmatch(r'\((.*?)\) "(.)" "?(.*?)"?', line.decode()).groups() for line in lines if line)
        return {name.replace(separator, "/"): name for flags, separator, name in found if "Noselect" not in flags}

    with server.imap(account) if hasattr(server, "imap") else mail.imap(server, account) as client:
        subscribed, folders = names(ok(client.lsub())), {}
        for name, raw in names(ok(client.list())).items():
            count = int(ok(client.select(f'"{raw}"', readonly=True))[0])
            # Courier reports UIDNEXT only in STATUS.
            def asked(code):
                return re.search(rb"(\d+)\)$", ok(client.status(f'"{raw}"', f"({code})"))[0])[1]
            numbers = [int(client.response(code)[1][0] or asked(code)) for code in ("UIDVALIDITY", "UIDNEXT")]
            parts = ok(client.fetch("1:*", "(UID FLAGS INTERNALDATE BODY.PEEK[])")) if count else []
            messages = {
                int(re.search(rb"UID (\d+)", head)[1]):
                    (set(imaplib.ParseFlags(head)) - {rb"\Recent"}, imaplib.Internaldate2tuple(head), body)
                for head, body in (part for part in parts if isinstance(part, tuple))}
            folders[name] = (*numbers, name in subscribed or name == "INBOX", messages)
        return folders


class Gate:
    """Relays connections to a port, and holds back the responses of each after `limit` bytes until it is opened."""

    def __init__(self, port, limit, before=lambda number: None):
        """`before` is called with the number of each connection, from 0, before that is relayed."""
        self.before = before
        self.target, self.limit, self.opened = ("127.0.0.1", port), limit, threading.Event()
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port, self.connections = self.listener.getsockname()[1], 0
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                client = self.listener.accept()[0]
                self.before(self.connections)
                server = socket.create_connection(self.target)
                self.connections += 1
                for ends in ((client, server, False), (server, client, True)):
                    threading.Thread(target=self.relay, args=ends, daemon=True).start()

    def relay(self, source, sink, is_counted):
        left = self.limit
        with contextlib.suppress(OSError):
            while data := source.recv(16384):
                left -= len(data) * is_counted
                if is_counted and left < 0:
                    self.opened.wait()
                sink.sendall(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)
