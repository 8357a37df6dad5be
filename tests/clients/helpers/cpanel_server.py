"""Exim and Dovecot as cPanel runs them, on the standard ports of a host in the fixture `internet`.

Both read cPanel's files from a tree, whose homes and tables are mounted at their usual places. Exim applies
/etc/valiases, and delivers by LMTP. Dovecot serves each user's Maildir under the prefix `INBOX.`, and has a
master user, which an operator adds for a move.
"""

import re
import socket

import exim
from machines import Machine
from mail import wait_for
from old_server import MASTER

DOVECOT = "/usr/sbin/dovecot"
PROGRAMS = (*exim.PROGRAMS, DOVECOT, "/usr/lib/dovecot/imap", "/usr/lib/dovecot/lmtp", "/usr/lib/dovecot/pop3")
PORTS = {"smtp": 25, "submissions": 465, "submission": 587, "imap": 143, "imaps": 993, "pop3": 110, "pop3s": 995}
MASTER_LOGIN = re.compile(rf"Login: user=<(?P<user>.*?)>, as=<{MASTER[0]}>.* session=<(?P<session>.*?)>")
COMMAND = re.compile(r"<(?P<session>[^<>]*)>: Debug: Command finished: (?!LOGOUT)")
LOGOUT = re.compile(r"<(?P<session>[^<>]*)>: Info: Disconnected")
# A busy Dovecot sometimes logs the end of a session without the prefix that names it.
UNNAMED_LOGOUT = re.compile(r" (?:imap|pop3): Info: Disconnected")

INSTALL = """
mount --bind "$0/home" /home
cp -r "$0/etc/valiases" "$0/etc/localdomains" "$0/etc/userdomains" /etc
install -m 644 "$1" /etc/ssl/mail.pem
install -m 644 "$2" /etc/ssl/mail.key
rm -f /etc/hosts /etc/resolv.conf
cp "$3" /etc/resolv.conf
mkdir /etc/vmail
cp "$0/etc/shadow" /etc/vmail
sed -E '/^root:/d; s|:(/home/[^:]*):|:\\1/mail:|' "$0/etc/passwd" > /etc/vmail/passwd
"""

EXIM = """\
ALIASES = ${lookup{$domain}dsearch,ret=full{/etc/valiases}}
OWNER = ${lookup{$domain}lsearch{/etc/userdomains}}
HAS_MAILBOX = ${lookup{$local_part}lsearch{/home/OWNER/etc/$domain_data/passwd}{yes}{no}}
exim_path = /usr/sbin/exim4
daemon_smtp_ports = 25 : 465 : 587
tls_on_connect_ports = 465
tls_certificate = /etc/ssl/mail.pem
tls_privatekey = /etc/ssl/mail.key
auth_advertise_hosts = ${if def:tls_in_cipher{*}{}}
keep_environment =
disable_ipv6
smtp_accept_max = 100
domainlist local_domains = @ : lsearch,ret=key;/etc/localdomains
hostlist relay_from_hosts = net-iplsearch;/etc/relayhosts
acl_smtp_rcpt = recipient

begin acl
recipient:
  accept  authenticated = *
  accept  hosts = +relay_from_hosts
          domains = ! +local_domains
  require message = relay not permitted
          domains = +local_domains
  deny    !hosts = +relay_from_hosts
          spf = fail
          message = SPF: $sender_host_address is not allowed to send mail from $sender_address_domain
  require verify = recipient
  accept

begin routers
remote:
  driver = dnslookup
  domains = ! +local_domains
  transport = remote
  no_more
system_user:
  driver = accept
  domains = @
  local_parts = lsearch;/etc/vmail/passwd
  transport = dovecot
# A forwarder at the address of a mailbox keeps the local copy.
mailbox_forwarder:
  driver = redirect
  domains = !@ : +local_domains
  condition = HAS_MAILBOX
  data = ${lookup{$local_part@$domain}lsearch{ALIASES}}
  unseen
mailbox:
  driver = accept
  domains = !@ : +local_domains
  condition = HAS_MAILBOX
  transport = dovecot
forwarder:
  driver = redirect
  allow_fail
  data = ${lookup{$local_part@$domain}lsearch{ALIASES}}
owner:
  driver = redirect
  local_parts = OWNER
  data = $local_part_data
default_address:
  driver = redirect
  allow_fail
  data = ${lookup{*}lsearch{ALIASES}}

begin transports
remote:
  driver = smtp
  interface = ADDRESS
dovecot:
  driver = lmtp
  socket = /run/dovecot/lmtp
  user = Debian-exim
  batch_max = 200
  delivery_date_add
  envelope_to_add

begin retry
* * F,1h,5s

begin authenticators
plain:
  driver = dovecot
  public_name = PLAIN
  server_socket = /run/dovecot/auth-client
  server_set_id = $auth1
"""

# cPanel answers Dovecot's lookups from a daemon of its own, which reads the same files. A system user has no domain,
# so its files are those in /etc/vmail itself.
DOVECOT_SETTINGS = """\
protocols = imap pop3 lmtp
log_path = /var/log/dovecot.log
log_debug = event=imap_command_finished
# A reload would otherwise cut off a delivery between the saving of its message and the reply, and Exim would repeat it.
shutdown_clients = no
ssl_cert = </etc/ssl/mail.pem
ssl_key = </etc/ssl/mail.key
auth_mechanisms = plain login
auth_master_user_separator = *
login_log_format_elements = user=<%u> as=<%{auth_user}> rip=%r session=<%{session}>
mail_location = maildir:~
mail_fsync = never
mail_plugins = quota
mail_max_userip_connections = 20
mailbox_list_index = yes
maildir_very_dirty_syncs = yes
pop3_uidl_format = UID%u-%v
default_client_limit = 3000
protocol imap {
  mail_plugins = $mail_plugins imap_quota
}
plugin {
  quota = maildir:Mailbox
}
namespace inbox {
  inbox = yes
  prefix = INBOX.
  separator = .
  mailbox Drafts {
    auto = subscribe
    special_use = \\Drafts
  }
  mailbox Sent {
    auto = subscribe
    special_use = \\Sent
  }
  mailbox spam {
    auto = subscribe
    special_use = \\Junk
  }
  mailbox Trash {
    auto = subscribe
    special_use = \\Trash
  }
}
passdb {
  driver = passwd-file
  args = /etc/dovecot/masters
  master = yes
  result_success = continue
}
passdb {
  driver = passwd-file
  args = username_format=%n /etc/vmail/%d/shadow
}
userdb {
  driver = passwd-file
  args = username_format=%n /etc/vmail/%d/passwd
}
service auth {
  user = root
  unix_listener auth-client {
    mode = 0666
  }
}
service imap-login {
  service_count = 0
}
service pop3-login {
  service_count = 0
}
"""


class CpanelServer:
    """`root` has the tree, and the certificate is for `host` and `names`."""

    def __init__(self, internet, root, host, names):
        self.internet = internet
        self.root = root
        self.host = host
        self.machine = None
        self.ip = internet.address()
        self.certificate = internet.ca.issue(host, *names)
        internet.host(host, self.ip)

    def start(self):
        self.machine = Machine(self.host, has_own_pids=True, shares_network=True)
        self.install()
        self.write_trust([])
        self.start_dovecot()
        settings = f"ADDRESS = {self.ip}\nprimary_hostname = {self.host}\nlocal_interfaces = ADDRESS\n{EXIM}"
        exim.start(self.machine, settings, self.address("smtp"))

    def stop(self):
        """Ends both programs, and keeps their logs beside the tree."""
        if self.machine:
            with self.machine:
                (self.root.parent / "old-server.log").write_text(self.log())
            self.machine = None

    def install(self):
        exim.install(self.machine)
        resolver = self.internet.folder / "resolv.conf"
        self.machine.run("sh", "-ec", INSTALL, self.root, self.certificate.chain, self.certificate.key, resolver)
        self.machine.path("/etc/hosts").write_text(f"127.0.0.1 localhost\n{self.ip} {self.host}\n")
        self.machine.path("/etc/dovecot/masters").write_text("%s:{PLAIN}%s\n" % MASTER)
        # Exim names a system user with the name of the host.
        self.machine.path(f"/etc/vmail/{self.host}").symlink_to(".")
        for folder in self.root.glob("home/*/etc/*/"):
            self.machine.path(f"/etc/vmail/{folder.name}").symlink_to(f"/{folder.relative_to(self.root)}")

    def write_trust(self, addresses):
        self.machine.path("/etc/relayhosts").write_text("".join(f"{address}\n" for address in addresses))
        own = f"listen = {self.ip}\nlogin_trusted_networks = {' '.join(addresses)}\n"
        self.machine.path("/etc/dovecot/dovecot.conf").write_text(own + DOVECOT_SETTINGS)

    def trust(self, addresses):
        """Lets `addresses` relay without an SPF check, and pass on the addresses of their clients."""
        self.write_trust(addresses)
        self.machine.run(DOVECOT, "reload")

    def start_dovecot(self):
        output = self.machine.path("/var/log/dovecot.output")
        process = self.machine.start([], [DOVECOT, "-F"], {}, output)

        def listens():
            assert process.poll() is None, output.read_text()
            with socket.socket() as probe:
                return self.machine.path("/run/dovecot/master.pid").exists() and probe.connect_ex(self.address("imaps")) == 0

        wait_for(listens, "the start of Dovecot")

    def address(self, name):
        return self.ip, PORTS[name]

    def is_idle(self):
        """Returns True if Exim's queue is empty."""
        return not any(self.machine.path("/var/spool/exim4/input").glob("*-H"))

    def dovecot_log(self):
        return self.machine.path("/var/log/dovecot.log").read_text(errors="replace")

    def log(self):
        return self.dovecot_log() + exim.log(self.machine)

    def master_sessions(self, offset=0):
        """Returns the number of the master user's sessions after `offset` of Dovecot's log, and the most IMAP sessions
        among them that were open at once.

        A session counts from its first command to the last one before LOGOUT. All IMAP processes write these lines to
        one pipe, before they answer the next command, so their order is true. That does not hold for a login, which
        passes another pipe, or for the end of a session, which is logged after the client has gone.
        """
        log = self.dovecot_log()[offset:]
        sessions = {found["session"] for found in MASTER_LOGIN.finditer(log)}
        unended = sessions - {found["session"] for found in LOGOUT.finditer(log)}
        assert len(unended) <= len(UNNAMED_LOGOUT.findall(log)), f"sessions of the master user have stayed open: {unended}"
        commands = [found["session"] for found in COMMAND.finditer(log) if found["session"] in sessions]
        last = {session: number for number, session in enumerate(commands)}
        peak = 0
        working = set()
        for number, session in enumerate(commands):
            working.add(session)
            peak = max(peak, len(working))
            if number == last[session]:
                working.remove(session)
        return len(sessions), peak
