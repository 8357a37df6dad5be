"""Runs a private instance of Debian's Postfix on loopback, from a temporary directory.

It hosts one domain and discards what it accepts. Starting Postfix needs root.
"""

import pathlib
import shutil
import socket
import subprocess
import tempfile

from mail import wait_for
from nodes import free_port

COMMAND_SECONDS_MAX = 60

# Apart from paths and the hosted domain, only settings that slow down or need the network differ
# from the defaults.
MAIN_CF = """\
compatibility_level = 3.6
queue_directory = {folder}/queue
data_directory = {folder}/data
maillog_file_prefixes = {folder}
maillog_file = {folder}/mail.log
myhostname = {hostname}
inet_interfaces = 127.0.0.1
inet_protocols = ipv4
mynetworks = 192.0.2.1/32
mydestination = $myhostname
alias_maps =
alias_database =
local_recipient_maps = inline:{{ postmaster=ok }}
virtual_mailbox_domains = {domain}
virtual_mailbox_maps = inline:{{ {mailboxes} }}
recipient_delimiter = +
default_transport = discard
local_transport = discard
virtual_transport = discard
smtpd_peername_lookup = no
smtpd_error_sleep_time = 0
in_flow_delay = 0
"""

# The second listener stands for submission after a login: it relays for its client.
MASTER_CF = """\
127.0.0.1:{smtp} inet n - n - - smtpd
127.0.0.1:{submission} inet n - n - - smtpd -o mynetworks=127.0.0.0/8
cleanup unix n - n - 0 cleanup
qmgr unix n - n 300 1 qmgr
rewrite unix - - n - - trivial-rewrite
bounce unix - - n - 0 bounce
defer unix - - n - 0 bounce
trace unix - - n - 0 bounce
discard unix - - n - - discard
error unix - - n - - error
retry unix - - n - - error
anvil unix - - n - 1 anvil
proxymap unix - - n - - proxymap
postlog unix-dgram n - n - 1 postlogd
"""


class Postfix:
    """A context manager. `mailboxes` are the addresses that exist in `domain`."""

    def __init__(self, hostname, domain, mailboxes):
        # Not under pytest's directory, which the user postfix cannot enter.
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="postfix-"))
        self.folder.chmod(0o755)
        self.ports = {name: free_port("127.0.0.1") for name in ("smtp", "submission")}
        for name in ("config", "queue", "data"):
            (self.folder / name).mkdir()
        shutil.chown(self.folder / "data", "postfix")
        mailboxes = ", ".join(f"{address}=ok" for address in mailboxes)
        (self.folder / "config/main.cf").write_text(
            MAIN_CF.format(folder=self.folder, hostname=hostname, domain=domain, mailboxes=mailboxes))
        (self.folder / "config/master.cf").write_text(MASTER_CF.format(**self.ports))

    def address(self, name):
        return "127.0.0.1", self.ports[name]

    def control(self, action):
        return subprocess.run(["postfix", "-c", str(self.folder / "config"), action],
                              stdin=subprocess.DEVNULL, timeout=COMMAND_SECONDS_MAX).returncode

    def listens(self):
        with socket.socket() as probe:
            return probe.connect_ex(self.address("smtp")) == 0

    def __enter__(self):
        try:
            assert self.control("start") == 0, (self.folder / "mail.log").read_text()
            wait_for(self.listens, "the start of Postfix")
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.control("stop")
        shutil.rmtree(self.folder, ignore_errors=True)
