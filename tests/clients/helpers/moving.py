"""Helpers of the tests that move accounts: a relay, the state of a move, and users with real clients."""

import collections
import contextlib
import json
import re
import socket
import subprocess
import threading

import clustered
import mail
from test_programs import MBSYNC

DOMAIN = "example.org"
MOVE_SECONDS_MAX = 120


def config(old):
    return f'[egress]\nca = "{old.folder}/cert.pem"\n[smtp]\nmax_message_size = "1MiB"\n{clustered.CONFIG}'


def ask(server, *arguments):
    """Runs a command that changes nothing, and repeats it during an election."""
    return json.loads(mail.wait_for(lambda: server.command(*arguments, "--json", check=False).stdout, arguments, 60))


def service_checks(server, domain, *options):
    """The results of `migration test` for the services of the old server, without the findings of a site that has no DNS."""
    done = server.command("migration", "test", domain, *options, "--json", check=False)
    assert done.stdout, done
    return [one for one in json.loads(done.stdout) if not one["finding"]]


def subject(message):
    return re.search(rb"^Subject: ([^\r\n]*)", message, re.M)[1].decode()


class Relay:
    """A fixed port. Each connection goes to the address that `choose` returns, which may block."""

    def __init__(self, choose, address=("127.0.0.1", 0)):
        self.choose, self.listener = choose, socket.create_server(address)
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self.accept, daemon=True).start()

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.serve, args=self.listener.accept()[:1], daemon=True).start()

    def serve(self, client):
        with contextlib.suppress(OSError), client, socket.create_connection(self.choose()) as server:
            back = threading.Thread(target=self.copy, args=(server, client), daemon=True)
            back.start()
            self.copy(client, server)
            back.join()

    @staticmethod
    def copy(source, sink):
        with contextlib.suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(65536):
                sink.sendall(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_WR)


class User:
    """Reads an account with mbsync, and with mpop, which leaves the mail on the server. The settings never change."""

    def __init__(self, folder, address, login, password, ports, ca, host="localhost", wrapper=()):
        self.folder, self.address, self.login, self.password = folder, address, login, password
        # The subjects that the account should have, by folder, and all files that each client has ever stored.
        self.expected, self.files = collections.defaultdict(list), {"imap": {}, "pop": {}}
        self.lock, self.output = threading.Lock(), ""
        for path in ("imap", "pop/INBOX/new", "pop/INBOX/cur", "pop/INBOX/tmp"):
            (folder / path).mkdir(parents=True)
        (folder / "mbsyncrc").write_text("FSync no\n" + MBSYNC.format(
            host=host, port=ports["imaps"], user=login, password=password, ca=ca, folder=folder / "imap", tls="SSLType"))
        self.commands = {
            "imap": [*wrapper, "mbsync", "-c", folder / "mbsyncrc", "-a"],
            "pop": [*wrapper, "mpop", f"--host={host}", f"--port={ports['pop3s']}", "--tls=on", "--tls-starttls=off", "--quiet",
                    f"--tls-trust-file={ca}", f"--user={login}", f"--passwordeval=echo {password}", "--keep=on",
                    f"--uidls-file={folder}/uidls", f"--delivery=maildir,{folder}/pop/INBOX"]}

    def fetch(self):
        """Runs both clients, and returns whether both succeeded."""
        with self.lock:
            return all([self.run(client) for client in self.commands])

    def run(self, client):
        done = subprocess.run(self.commands[client], capture_output=True, text=True, timeout=MOVE_SECONDS_MAX)
        self.output += done.stdout + done.stderr
        for path in (self.folder / client).rglob("*"):
            if path.parent.name in ("new", "cur"):
                name = str(path.parents[1].relative_to(self.folder / client))
                self.files[client][path.name.partition(":")[0]] = (name, subject(path.read_bytes()))
        return done.returncode == 0

    def check(self):
        """Asserts that each client has downloaded each message exactly once, and has never had a password refused."""
        expected = sorted((name, one) for name, subjects in self.expected.items() for one in subjects)
        assert sorted(self.files["imap"].values()) == expected, (self.address, expected, self.files["imap"])
        assert sorted(self.files["pop"].values()) == [one for one in expected if one[0] == "INBOX"], (self.address, self.files)
        assert not re.search(r"change of UIDVALIDITY|UIDVALIDITY .*changed|AUTHENTICATIONFAILED|\[AUTH\]", self.output), self.output
