"""Runs Debian's Exim on a `Machine`, because it needs fixed paths and a user of its own, and conflicts with Postfix.

    with Exim(["example.org"], ["jane@example.org"]) as exim:      # @needs(*exim.PROGRAMS)
        smtplib.SMTP(*exim.address).sendmail(...)
        exim.messages("jane@example.org")
"""

import contextlib
import socket

import programs
from machines import Machine
from mail import wait_for
from nodes import free_port

PROGRAMS = ("exim4", "ip", "mount", "nsenter", "setpriv", "unshare")
PROGRAM = "/usr/sbin/exim4"
SETTINGS_FILE = "/etc/exim4/exim4.conf"

INSTALL = """
id Debian-exim || useradd --system --badname --user-group Debian-exim
install -m 4755 "$0/usr/sbin/exim4" /usr/sbin/exim4
install -d -o Debian-exim /var/spool/exim4 /var/log/exim4 /var/mail/exim
install -d /etc/exim4
"""

# The refusals are those of cPanel, which have no enhanced status code.
SETTINGS = """\
primary_hostname = old.provider.test
exim_path = /usr/sbin/exim4
local_interfaces = {host}
daemon_smtp_ports = {port}
keep_environment =
tls_advertise_hosts =
domainlist local_domains = {domains}
acl_smtp_rcpt = recipient
{main}
begin acl
recipient:
{acl}
  require message = relay not permitted
          domains = +local_domains
  require message = No Such User Here
          verify = recipient
  accept
begin routers
mailbox:
  driver = accept
  address_data = ${{lookup{{$local_part@$domain}}lsearch{{/etc/exim4/mailboxes}}{{$value}}fail}}
  transport = maildir
begin transports
maildir:
  driver = appendfile
  maildir_format
  directory = /var/mail/exim/$address_data
  user = Debian-exim
  return_path_add
"""


def install(machine):
    """Installs Exim on `machine`, without settings."""
    programs.require("exim4")
    machine.run("sh", "-ec", INSTALL, programs.folder("exim4"))


def start(machine, settings, address):
    """Starts the daemon, and waits until it listens on `address`. Returns its process."""
    machine.path(SETTINGS_FILE).write_text(settings)
    output = machine.path("/var/log/exim4/output")
    process = machine.start([], [PROGRAM, "-bdf", "-q5s"], {}, output)

    def listens():
        assert process.poll() is None, output.read_text() + log(machine)
        with socket.socket() as probe:
            return probe.connect_ex(address) == 0

    wait_for(listens, "the start of Exim")
    return process


def log(machine):
    path = machine.path("/var/log/exim4/mainlog")
    return path.read_text(errors="replace") if path.exists() else ""


class Exim:
    """A mail server in the network of the calling thread, which stores the mail of `mailboxes` and relays none.

    `main` has further options of the main section, and `acl` has statements that come first at RCPT.
    """

    def __init__(self, domains, mailboxes, host="127.0.0.1", port=None, main="", acl=""):
        self.mailboxes = list(mailboxes)
        self.port = port or free_port(host)
        self.address = (host, self.port)
        self.settings = SETTINGS.format(host=host, port=self.port, domains=" : ".join(domains), main=main, acl=acl)

    def __enter__(self):
        with contextlib.ExitStack() as stack:
            self.machine = stack.enter_context(Machine("old.provider.test", has_own_pids=True, shares_network=True))
            install(self.machine)
            self.machine.path("/etc/exim4/mailboxes").write_text("".join(f"{one}: {one}\n" for one in self.mailboxes))
            start(self.machine, self.settings, self.address)
            self.stack = stack.pop_all()
        return self

    def __exit__(self, *_):
        self.stack.close()

    def messages(self, address):
        """Returns the messages that were delivered to a mailbox, with LF line ends."""
        return [path.read_bytes() for path in sorted(self.machine.path(f"/var/mail/exim/{address}/new").glob("*"))]

    def log(self):
        return log(self.machine)
