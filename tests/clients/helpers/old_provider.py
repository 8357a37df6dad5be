"""The provider from which a domain migrates: Debian's Dovecot and Postfix, with the same users and Maildirs.

The plain ports offer STARTTLS. Mail for other domains is kept in a Maildir. Starting Postfix needs root.
"""

import contextlib
import os
import pathlib
import signal
import time

import pytest

import dovecot_peer
from mail import wait_for
from nodes import free_port
from old_server import OldServer
from postfix import Postfix

PROGRAMS = (*dovecot_peer.PROGRAMS, "postfix")
NOBODY = 65534

DOVECOT = """
mail_max_userip_connections = 100
service auth {
  unix_listener auth-postfix {
    mode = 0666
  }
}
"""
MAIN_CF = """\
virtual_mailbox_maps = texthash:{folder}/mailboxes
virtual_alias_maps = texthash:{folder}/aliases
virtual_mailbox_base = {folder}/mail
virtual_uid_maps = static:{owner}
virtual_gid_maps = static:{owner}
virtual_transport = virtual
default_transport = outside
smtpd_tls_security_level = may
smtpd_tls_chain_files = {folder}/key.pem {folder}/cert.pem
smtpd_sasl_type = dovecot
smtpd_sasl_path = {folder}/run/auth-postfix
"""
LOGIN = "-o smtpd_sasl_auth_enable=yes -o smtpd_relay_restrictions=permit_sasl_authenticated,reject"
MASTER_CF = """\
127.0.0.1:{submissions} inet n - n - - smtpd -o smtpd_tls_wrappermode=yes {login}
tlsmgr unix - - n 1000? 1 tlsmgr
virtual unix - n n - - virtual
outside unix - n n - - virtual -o virtual_mailbox_maps=static:outside/Maildir/
"""


def local_part(address):
    return address.partition("@")[0]


class OldProvider(OldServer):
    """A context manager. `passwords` are by address. `logins` and `aliases` map further names to addresses."""

    def __init__(self, domain, passwords, logins=(), aliases=()):
        if os.geteuid() != 0:
            pytest.skip("starting Postfix needs root")
        super().__init__("")
        self.domain, self.passwords, self.logins, self.aliases = domain, dict(passwords), dict(logins), dict(aliases)
        self.postfix = Postfix("old.provider.test", domain, [])
        self.ports |= self.postfix.ports | {name: free_port("127.0.0.1") for name in ("imap", "pop3", "submissions")}
        main, master = (self.postfix.folder / "config" / name for name in ("main.cf", "master.cf"))
        lines = (main.read_text() + MAIN_CF.format(folder=self.folder, owner=NOBODY)).splitlines(True)
        main.write_text("".join({line.split()[0]: line for line in lines}.values()))
        master.write_text(master.read_text().replace("-o mynetworks=127.0.0.0/8", LOGIN)
                          + MASTER_CF.format(login=LOGIN, **self.ports))
        self.write_tables()

    def settings(self):
        # The master user can then log in only as a user who exists.
        return super().settings().replace("master = yes\n", "master = yes\n  result_success = continue\n") + DOVECOT

    def write_tables(self):
        names = {address: address for address in self.passwords} | self.logins
        tables = {"users": (f"{name}:{{PLAIN}}{self.passwords[to]}::::::user={to}" for name, to in names.items()),
                  "mailboxes": (f"{address} {local_part(address)}/Maildir/" for address in self.passwords),
                  "aliases": map(" ".join, self.aliases.items())}
        for name, lines in tables.items():
            (self.folder / name).write_text("".join(line + "\n" for line in lines))

    def __enter__(self):
        with contextlib.ExitStack() as stack:
            stack.callback(self.start().stop)
            stack.enter_context(self.postfix)
            self.stack = stack.pop_all()
        return self

    def __exit__(self, *_):
        self.stack.close()

    def options(self):
        """The options of `estafette migration server` for implicit TLS, without the master user."""
        ports = {"imap": "imaps", "pop3": "pop3s", "submission": "submissions", "smtp": "smtp"}
        return ["--host", "127.0.0.1", *(f"--{name}-port={self.ports[port]}" for name, port in ports.items())]

    def account(self, address):
        return {"username": address, "address": address, "password": self.passwords[address]}

    def add(self, address, password):
        """Creates an account, or changes its password."""
        # Dovecot looks at the time of its passwd-file once a second, and compares whole seconds.
        time.sleep(1)
        self.passwords[address] = password
        self.write_tables()
        assert self.postfix.control("reload") == 0
        time.sleep(1)

    def messages(self, address):
        """The files of an INBOX."""
        def read():
            with contextlib.suppress(FileNotFoundError):
                paths = [path for part in ("new", "cur") for path in self.maildir(local_part(address)).glob(f"{part}/*")]
                return [[path.read_bytes() for path in sorted(paths, key=lambda path: path.name)]]

        return wait_for(read, "a listing of the Maildir")[0]

    def relayed(self):
        """The messages that were sent to other domains, bounces included."""
        return self.messages("outside")

    def is_idle(self):
        queues = (self.postfix.folder / "queue" / name for name in ("incoming", "active", "deferred"))
        return not any(path.is_file() for queue in queues for path in queue.rglob("*"))

    def kill(self):
        """Ends Dovecot, its sessions and Postfix without notice."""
        master = self.process.pid
        os.kill(master, signal.SIGSTOP)
        for stat in pathlib.Path("/proc").glob("[0-9]*/stat"):
            with contextlib.suppress(OSError):
                if int(stat.read_text().rpartition(")")[2].split()[1]) == master:
                    os.kill(int(stat.parent.name), signal.SIGKILL)
        self.process.kill()
        self.process.wait()
        self.postfix.control("abort")
        wait_for(lambda: not self.postfix.listens(), "the end of Postfix")

    def resume(self):
        # A killed process that nobody has reaped would seem to hold its lock.
        for lock in list((self.folder / "mail").rglob("*.lock")):
            lock.unlink()
        self.launch()
        self.postfix.__enter__()

    def log(self):
        paths = (self.folder / "log", self.postfix.folder / "mail.log")
        return "".join(path.read_text(errors="replace") for path in paths)
