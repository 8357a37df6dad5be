"""Runs Debian's OpenSMTPD on a `Machine`, as a server that stores mail."""

import contextlib
import socket

import programs
from machines import Machine
from mail import wait_for
from nodes import free_port

PROGRAMS = ("opensmtpd", "ip", "mount", "nsenter", "setpriv", "unshare")

INSTALL = """
for user in opensmtpd opensmtpq vmail; do id $user || useradd --system --user-group --home-dir /var/vmail $user; done
install -d /var/lib/opensmtpd/empty /usr/libexec
install -d -o vmail /var/vmail
install "$0/usr/sbin/smtpd" /usr/sbin/smtpd
cp -r "$0/usr/libexec/opensmtpd" /usr/libexec/
echo "127.0.0.1 localhost old.provider.test" > /etc/hosts
"""

SETTINGS = """\
listen on 127.0.0.1 port {port} hostname old.provider.test
table users {{ {users} }}
table domains {{ {domains} }}
action "store" maildir "/var/vmail/Maildir" virtual <users>
match from any for domain <domains> action "store"
"""


class OpenSmtpd:
    """A context manager. The server takes the mail of `addresses` and of their postmasters, and relays none."""

    def __init__(self, addresses):
        self.port = free_port("127.0.0.1")
        domains = {address.partition("@")[2] for address in addresses}
        users = [*addresses, *(f"postmaster@{domain}" for domain in domains)]
        self.settings = SETTINGS.format(port=self.port, users=", ".join(f'"{user}" = vmail' for user in users),
                                        domains=", ".join(f'"{domain}"' for domain in domains))

    def __enter__(self):
        programs.require("opensmtpd")
        with contextlib.ExitStack() as stack:
            self.machine = stack.enter_context(Machine("old.provider.test", has_own_pids=True, shares_network=True))
            self.machine.run("sh", "-ec", INSTALL, programs.folder("opensmtpd"))
            self.machine.path("/etc/smtpd.conf").write_text(self.settings)
            self.process = self.machine.start([], ["/usr/sbin/smtpd", "-d"], {}, self.machine.path("/var/log/smtpd"))
            wait_for(self.listens, "the start of OpenSMTPD")
            self.stack = stack.pop_all()
        return self

    def __exit__(self, *_):
        self.stack.close()

    def listens(self):
        assert self.process.poll() is None, self.log()
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def count(self):
        """Returns the number of stored messages."""
        return len(list(self.machine.path("/var/vmail/Maildir/new").glob("*")))

    def log(self):
        return self.machine.path("/var/log/smtpd").read_text(errors="replace")
