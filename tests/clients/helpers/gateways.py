"""Runs Exim, OpenSMTPD and Postfix as gateways in front of a server, on one `Machine`.

Each listens on port 25 of its address, and passes on all mail from that address.
"""

import socket

import exim
import programs
from mail import wait_for

ADDRESSES = {"exim": "198.51.100.1", "opensmtpd": "198.51.100.2", "postfix": "198.51.100.3"}
# On this port, OpenSMTPD passes mail on to Exim, Postfix sends it through a content filter's loop, and Exim verifies
# recipients by a callout.
OTHER_PORT = 26
SENDMAIL = {"exim": ["/usr/sbin/exim4"], "opensmtpd": ["/opt/opensmtpd/sendmail"], "postfix": ["/usr/sbin/sendmail"]}

EXIM = """\
primary_hostname = exim.gateway.test
exim_path = /usr/sbin/exim4
local_interfaces = {address}
daemon_smtp_ports = 25 : {other}
keep_environment =
tls_advertise_hosts =
host_lookup = *
helo_accept_junk_hosts = *
log_selector = +incoming_port
acl_smtp_rcpt = recipient
begin acl
recipient:
  accept condition = ${{if eq{{$received_port}}{{25}}}}
  require verify = recipient/callout=no_cache
  accept
begin routers
server:
  driver = manualroute
  route_list = * 127.0.0.1
  self = send
  transport = server
begin transports
server:
  driver = smtp
  port = {port}
  interface = {address}
  allow_localhost
begin authenticators
plain:
  driver = plaintext
  public_name = PLAIN
  server_prompts = :
  server_condition = ${{if eq{{$auth3}}{{secret}}}}
"""

OPENSMTPD = """\
listen on {address} port 25 hostname opensmtpd.gateway.test
listen on {address} port {other} hostname opensmtpd.gateway.test tag CHAIN
action "server" relay host smtp+notls://127.0.0.1:{port} src {address}
action "exim" relay host smtp+notls://{exim}:25 src {address}
match tag CHAIN from any for any action "exim"
match from any for any action "server"
"""

POSTFIX_MAIN = """\
compatibility_level = 3.6
myhostname = postfix.gateway.test
maillog_file = /var/log/postfix.log
inet_protocols = ipv4
mydestination =
alias_maps =
relay_domains = {domain}
relayhost = [127.0.0.1]:{port}
smtp_bind_address = {address}
smtp_dns_support_level = disabled
"""

POSTFIX_MASTER = """\
{address}:25 inet n - n - - smtpd
{address}:{other} inet n - n - - smtpd -o content_filter=loop:[127.0.0.1]:10025
127.0.0.1:10025 inet n - n - - smtpd -o myhostname=filtered.gateway.test
loop unix - - n - - smtp -o smtp_bind_address=127.0.0.1
smtp unix - - n - - smtp
relay unix - - n - - smtp
pickup unix n - n 60 1 pickup
cleanup unix n - n - 0 cleanup
qmgr unix n - n 300 1 qmgr
rewrite unix - - n - - trivial-rewrite
bounce unix - - n - 0 bounce
defer unix - - n - 0 bounce
trace unix - - n - 0 bounce
flush unix n - n 1000? 0 flush
error unix - - n - - error
retry unix - - n - - error
anvil unix - - n - 1 anvil
scache unix - - n - 1 scache
proxymap unix - - n - - proxymap
postlog unix-dgram n - n - 1 postlogd
"""

INSTALL = """
for user in opensmtpd opensmtpq; do id $user || useradd --system --badname --user-group $user; done
install -d /var/lib/opensmtpd/empty /opt/opensmtpd
install "$0/usr/sbin/smtpd" /usr/sbin/smtpd
install -g opensmtpq -m 2755 "$0/usr/sbin/smtpctl" /opt/opensmtpd/sendmail
rm -f /etc/hosts /etc/resolv.conf
"""


def listens(address):
    with socket.socket() as probe:
        return probe.connect_ex((address, 25)) == 0


def start(machine, folder, domain, port):
    """Starts the gateways for `domain`, whose server has `port` on loopback. They use the name server on port 53 of
    loopback. The calling thread must be in the machine's network.
    """
    for name in "opensmtpd", "postfix":
        programs.require(name)
    exim.install(machine)
    machine.run("sh", "-ec", INSTALL, programs.folder("opensmtpd"))
    machine.path("/etc/hosts").write_text("127.0.0.1 localhost gateway.test\n")
    machine.path("/etc/resolv.conf").write_text("nameserver 127.0.0.1\noptions timeout:1 attempts:1\n")
    for name, path, text in [("exim", "/etc/exim4/exim4.conf", EXIM), ("opensmtpd", "/etc/smtpd.conf", OPENSMTPD),
                             ("postfix", "/etc/postfix/main.cf", POSTFIX_MAIN), ("postfix", "/etc/postfix/master.cf", POSTFIX_MASTER)]:
        machine.path(path).write_text(text.format(address=ADDRESSES[name], other=OTHER_PORT, port=port, domain=domain, **ADDRESSES))
    commands = {"exim": ["/usr/sbin/exim4", "-bdf"], "opensmtpd": ["/usr/sbin/smtpd", "-d"], "postfix": ["postfix", "start-fg"]}
    for name, command in commands.items():
        log = folder / f"{name}.log"
        process = machine.start([], command, {}, log)
        wait_for(lambda: process.poll() is not None or listens(ADDRESSES[name]), f"the start of {name}")
        assert process.poll() is None, log.read_text()
