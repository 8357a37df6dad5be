"""A private internet for tests: a signed DNS tree, a CA, mail and web servers, and Estafette.

`Internet` moves the calling thread into a new network namespace until it is closed, so ports 25,
53, 80 and 443 are free and nothing leaves the machine. Threads and programs that start meanwhile
are inside too; servers that started before, such as the fixture `server`, are out of reach. NSD
serves the zones, and Unbound validates them. Use the module-scoped fixture `internet`:

    receiver = internet.mail_domain("example.test")
    node = internet.server()
    internet.set("_dmarc.example.test", "TXT", txt("v=DMARC1; p=reject"))

Estafette's nodes have the addresses 192.0.2.N, and other hosts are in 198.51.100.0/24 and
2001:db8:1::/48. A connection to a node comes from `OUTSIDE`, and one to another host from `INSIDE`,
unless its socket is bound. The guard allows these networks, but not loopback.
"""

import asyncio
import contextlib
import ctypes
import ipaddress
import itertools
import json
import os
import pathlib
import signal
import socket
import subprocess
import threading
import tomllib

import dns.exception
import dns.message
import dns.name
import dns.query
import dns.rdataset
import dns.reversename
import dns.zone
import pytest

import nodes
from internet_hosts import Authority, Receiver, WebServer
from mail import wait_for

INSIDE, INSIDE_V6, OUTSIDE = "192.0.2.1", "2001:db8::1", "198.51.100.1"
# Connections to this address time out.
BLACKHOLE = "203.0.113.1"
RESOLVER, NAME_SERVER = "127.0.0.1", "198.51.100.253"
NETWORKS = ["192.0.2.0/24", "198.51.100.0/24", "203.0.113.0/24", "2001:db8::/32"]
UNBOUND_CONTROL = (RESOLVER, 8953)
ZONE_TTL = 300
CLONE_NEWNET = 0x40000000
LIBC = ctypes.CDLL(None, use_errno=True)

ROUTES = f"""link set lo up
address add {INSIDE}/32 dev lo
address add {OUTSIDE}/32 dev lo
route replace local {INSIDE} dev lo src {OUTSIDE} table local
route replace local {OUTSIDE} dev lo src {INSIDE} table local
route add local 192.0.2.0/24 dev lo src {OUTSIDE}
route add local 198.51.100.0/24 dev lo src {INSIDE}
route add 203.0.113.0/24 dev lo src {INSIDE}
"""
ROUTES_V6 = f"""address add {INSIDE_V6}/128 dev lo nodad
route add local 2001:db8::/32 dev lo
"""
NSD = f"""server:
    ip-address: {NAME_SERVER}
    username: ""
    zonesdir: "{{folder}}"
    database: ""
    pidfile: ""
    xfrdfile: ""
    xfrdir: "{{folder}}"
    zonelistfile: "{{folder}}/zone.list"
    rrl-ratelimit: 0
    rrl-size: 1
    tcp-count: 10
    xfrd-tcp-max: 1
    xfrd-tcp-pipeline: 1
remote-control:
    control-enable: no
"""
# With `udp-connect: no`, a query that meets a restart of NSD is repeated and does not fail.
UNBOUND = f"""server:
    interface: {RESOLVER}
    access-control: 0.0.0.0/0 allow
    username: ""
    chroot: ""
    directory: "{{folder}}"
    pidfile: ""
    use-syslog: no
    val-log-level: 2
    do-ip6: no
    udp-connect: no
    module-config: "validator iterator"
    trust-anchor-file: "{{anchor}}"
    trust-anchor-signaling: no
    qname-minimisation: no
    aggressive-nsec: no
    cache-max-ttl: {{ttl}}
    cache-max-negative-ttl: {{ttl}}
    local-zone: "test." nodefault
    unblock-lan-zones: yes
stub-zone:
    name: "."
    stub-addr: {NAME_SERVER}
remote-control:
    control-enable: yes
    control-interface: {RESOLVER}
    control-use-cert: no
"""


def txt(text):
    """Returns `text` as the value of a TXT record, in strings of at most 255 bytes."""
    return " ".join(json.dumps(text[start:start + 255]) for start in range(0, len(text) or 1, 255))


def address_type(address):
    return "AAAA" if ":" in address else "A"


class Internet:
    """`ttl` caps the TTL that the resolver reports. With 0, every change is visible at once."""

    def __init__(self, folder, ttl=0):
        self.folder, self.ttl = pathlib.Path(folder), ttl
        self.ca = Authority(self.folder / "ca")
        self.zones, self.states, self.keys, self.written = {}, {}, {}, {}
        self.nsd, self.unbound, self.is_batching = None, None, False
        self.numbers, self.servers = itertools.count(10), []
        self.cleanup = contextlib.ExitStack()
        resolv_conf = self.folder / "resolv.conf"
        resolv_conf.write_text(f"nameserver {RESOLVER}\noptions edns0 trust-ad\n")
        # The prefix of a command that is to see this resolv.conf, in a mount namespace of its own.
        self.wrapper = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/resolv.conf && exec "$@"',
                        str(resolv_conf)]

    def __enter__(self):
        with self.cleanup as cleanup:
            self.enter_namespace()
            cleanup.callback(lambda: [stop(process) for process in (self.nsd, self.unbound)])
            self.zone(".", f"ns. A {NAME_SERVER}")
            config = UNBOUND.format(folder=self.folder, anchor=f"{self.key(dns.name.root)}.ds", ttl=self.ttl)
            self.unbound = self.daemon("unbound", config)
            wait_for(lambda: answers(RESOLVER), f"the start of Unbound (see {self.folder})")
            self.loop = asyncio.new_event_loop()
            thread = threading.Thread(target=self.loop.run_forever, daemon=True)
            thread.start()
            cleanup.callback(thread.join)
            cleanup.callback(self.loop.call_soon_threadsafe, self.loop.stop)
            self.cleanup = cleanup.pop_all()
        return self

    def __exit__(self, *_):
        with self.cleanup, contextlib.ExitStack() as servers:
            for server in self.servers:
                servers.callback(server.stop)

    def enter_namespace(self):
        outer = self.cleanup.enter_context(open("/proc/thread-self/ns/net"))
        if LIBC.unshare(CLONE_NEWNET) != 0:
            pytest.skip(f"a network namespace needs root: {os.strerror(ctypes.get_errno())}")
        self.cleanup.callback(LIBC.setns, outer.fileno(), CLONE_NEWNET)
        nonlocal_bind = pathlib.Path("/proc/sys/net/ipv6/ip_nonlocal_bind")
        self.has_ipv6 = nonlocal_bind.exists()
        subprocess.run(["ip", "-batch", "-"], input=ROUTES + ROUTES_V6 * self.has_ipv6, text=True, check=True)
        if self.has_ipv6:
            nonlocal_bind.write_text("1")

    def daemon(self, program, config):
        path = self.folder / f"{program}.conf"
        path.write_text(config)
        with open(self.folder / f"{program}.log", "ab") as log:
            return subprocess.Popen(["setpriv", "--pdeathsig", "TERM", program, "-d", "-c", path],
                                    stdout=log, stderr=log, start_new_session=True)

    def run(self, *command, **options):
        """Runs a program that uses this internet's resolver and trusts its CA."""
        environment = {name: value for name, value in os.environ.items() if not name.lower().endswith("_proxy")}
        environment |= dict.fromkeys(("SSL_CERT_FILE", "REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE"), self.ca.path)
        options = {"capture_output": True, "text": True, "timeout": 120, "env": environment} | options
        return subprocess.run([*self.wrapper, *command], **options)

    # --- DNS ---

    def zone(self, name, records="", state="signed"):
        """Creates or replaces a zone from the text of a zone file, without SOA and NS records.

        `state` is "signed", "unsigned", "bogus" (the parent's DS matches no key) or "servfail". A
        zone may lie inside another, for example to break only `_tcp.mx.example.test`.
        """
        origin = dns.name.from_text(name)
        lines = ["@ SOA ns. hostmaster.ns. 1 3600 600 86400 300", "@ NS ns."]
        text = "\n".join([f"$TTL {ZONE_TTL}", *lines, *(line.strip() for line in records.splitlines())])
        self.zones[origin] = dns.zone.from_text(text, origin, relativize=False)
        self.set_state(name, state)

    def set_state(self, name, state):
        """Changes the state of an existing zone, and keeps its records."""
        assert state in ("signed", "unsigned", "bogus", "servfail"), state
        self.states[dns.name.from_text(name)] = state
        self.publish()

    def set(self, name, kind, *values):
        """Replaces the records of one name and type in the closest zone; without values, removes
        them. All names are absolute.
        """
        name = dns.name.from_text(name)
        zone = self.zones[self.enclosing(name)]
        zone.delete_rdataset(name, kind)
        if values:
            records = dns.rdataset.from_text_list("IN", kind, ZONE_TTL, values, origin=dns.name.root, relativize=False)
            zone.replace_rdataset(name, records)
        self.publish()

    def host(self, name, address):
        """Publishes the address of a host, and its reverse DNS."""
        with self.batch():
            self.set(name, address_type(address), address)
            self.set(dns.reversename.from_address(address).to_text(), "PTR", name)

    @contextlib.contextmanager
    def batch(self):
        """Publishes all changes of the block together at its end, which is faster."""
        was_batching, self.is_batching = self.is_batching, True
        try:
            yield
        finally:
            self.is_batching = was_batching
        self.publish()

    @contextlib.contextmanager
    def unanswered(self, name):
        """Within the block, the resolver drops all queries at and below `name`."""
        self.control(f"local_zone {name} always_deny")
        try:
            yield
        finally:
            self.control(f"local_zone_remove {name}")

    def query(self, name, kind):
        """Returns the resolver's response, as a message of dnspython."""
        request = dns.message.make_query(name, kind, flags=dns.flags.RD | dns.flags.AD)
        return dns.query.tcp(request, RESOLVER, timeout=20)

    def enclosing(self, name):
        return max((origin for origin in self.zones if name.is_subdomain(origin)), key=len)

    def key(self, origin, purpose="signing"):
        """Returns the path of a zone's key, without its extension."""
        if (origin, purpose) not in self.keys:
            made = subprocess.run(["ldns-keygen", "-a", "ECDSAP256SHA256", "-k", origin.to_text()],
                                  cwd=self.folder, capture_output=True, text=True, check=True)
            self.keys[origin, purpose] = self.folder / made.stdout.strip()
        return self.keys[origin, purpose]

    def write_zone(self, origin):
        """Writes and signs the file of a zone if it has changed, and returns its path."""
        text, state = self.zones[origin].to_text(relativize=False), self.states[origin]
        for child in self.zones:
            if child != dns.name.root and self.enclosing(child.parent()) == origin:
                text += f"{child} {ZONE_TTL} NS ns.\n"
                if self.states[child] != "unsigned":
                    key = self.key(child, "unused" if self.states[child] == "bogus" else "signing")
                    text += pathlib.Path(f"{key}.ds").read_text()
        path = self.folder / f"zone.{origin}txt"
        if self.written.get(origin) != (text, state):
            path.write_text(text)
            if state == "servfail":
                path.unlink()
            elif state != "unsigned":
                # The early inception leaves room for tests that set the clock back.
                subprocess.run(["ldns-signzone", "-i", "20200101", "-f", path, path, self.key(origin)], check=True)
            self.written[origin] = text, state
        return path

    def publish(self):
        """Restarts NSD, because after a reload its old processes may still answer for a moment."""
        if self.is_batching:
            return
        zones = [f'zone:\n    name: "{origin}"\n    zonefile: "{self.write_zone(origin)}"\n' for origin in self.zones]
        stop(self.nsd)
        wait_for(lambda: is_free(NAME_SERVER, 53), "the end of NSD")
        self.nsd = self.daemon("nsd", NSD.format(folder=self.folder) + "".join(zones))
        wait_for(lambda: answers(NAME_SERVER), f"the start of NSD (see {self.folder})")
        if self.unbound:
            self.control("flush_infra all")
            self.control("flush_zone .")

    def control(self, command):
        with socket.create_connection(UNBOUND_CONTROL, timeout=20) as connection:
            connection.sendall(f"UBCT1 {command}\n".encode())
            reply = connection.makefile().read()
        assert reply.startswith("ok"), reply

    # --- hosts ---

    def address(self, version=4):
        """Returns an address that no other host has."""
        if version == 6 and not self.has_ipv6:
            pytest.skip("this machine has no IPv6")
        number = next(self.numbers)
        assert version == 6 or number < 250, "the IPv4 addresses are used up"
        return f"198.51.100.{number}" if version == 4 else f"2001:db8:1::{number}"

    def receiver(self, certificate=None, address=None, **options):
        """Starts an SMTP server, which offers STARTTLS if it has a certificate; see `Receiver`."""
        receiver = Receiver(self.loop, address or self.address(), certificate, **options)
        self.cleanup.callback(receiver.stop)
        return receiver

    def mail_domain(self, name, records="", state="signed", certificate="valid", **options):
        """Creates a zone whose MX is `mx.NAME`, and returns the receiver that runs there."""
        certificate = self.ca.issue(f"mx.{name}") if certificate == "valid" else certificate
        receiver = self.receiver(certificate, **options)
        self.zone(name, f"@ MX 10 mx\nmx {address_type(receiver.address)} {receiver.address}\n{records}", state)
        return receiver

    def web(self, name, certificate=None):
        """Starts an HTTPS server and publishes its address; see `WebServer`."""
        server = WebServer(self.address(), certificate or self.ca.issue(name))
        self.cleanup.callback(server.stop)
        self.set(name, "A", server.address)
        return server

    def mta_sts(self, domain, mode="enforce", mx=None, max_age=86400, id="1", certificate=None):
        """Publishes an MTA-STS policy, and returns the web server that serves it."""
        hosts = "".join(f"mx: {host}\r\n" for host in mx or [f"mx.{domain}"])
        with self.batch():
            self.set(f"_mta-sts.{domain}", "TXT", txt(f"v=STSv1; id={id}"))
            server = self.web(f"mta-sts.{domain}", certificate)
        server.pages["/.well-known/mta-sts.txt"] = f"version: STSv1\r\nmode: {mode}\r\n{hosts}max_age: {max_age}\r\n"
        return server

    def server(self, config="", count=nodes.NODES, start=True, **options):
        """Returns Estafette as a `PublicNode`, or as a cluster of them, and stops it at the end."""
        folder = self.folder / f"server{len(self.servers)}"
        folder.mkdir()
        options |= {"internet": self, "config": config}
        with self.batch():
            server = PublicNode(folder, **options) if count == 1 else PublicCluster(folder, count, **options)
        self.servers.append(server)
        return server.start() if start else server


class PublicNode(nodes.Node):
    """A node that delivers directly, and also listens on `ports` of its own public address.

    Its `hostname` has an address and reverse DNS. In a cluster, node N is `mailN.provider.test`.
    With `names`, it has a certificate of the test CA for these and its own name, and otherwise a
    self-signed one. `config` may override any setting. `address()` still returns the listeners on
    loopback. Nodes that run at the same time need different `public` addresses, or no `ports`.
    """

    def __init__(self, folder, internet, config="", hostname="mail.provider.test", public=INSIDE, ports=None,
                 names=None, number=None, wrapper=(), **options):
        super().__init__(folder, number=number, wrapper=[*internet.wrapper, *wrapper], **options)
        self.hostname = hostname if number is None else hostname.replace(".", f"{number}.", 1)
        self.public = str(ipaddress.ip_address(public) + (number or 1) - 1)
        self.authority = None if names is None else internet.ca.path
        settings = tomllib.loads(self.config_file.read_text())
        settings["delivery"]["direct"] = True
        for name, port in ({"smtp": 25} if ports is None else ports).items():
            settings["listen"].setdefault(name, []).append(f"{self.public}:{port}")
        merge(settings, {"node": {"hostname": self.hostname},
                         "egress": {"allow_networks": NETWORKS, "ca": internet.ca.path}})
        if names is not None:
            names = [self.hostname, *names]
            made = internet.ca.issue(*names, "localhost", "127.0.0.1")
            merge(settings, {"tls": {"certificates": [{"chain": made.chain, "key": made.key, "names": names}]}})
        self.settings = settings
        self.configure(config)
        internet.host(self.hostname, self.public)

    def configure(self, config):
        """Merges TOML text into the settings file, for the next start or reload."""
        merge(self.settings, tomllib.loads(config))
        self.config_file.write_text("".join(f"{key} = {toml(value)}\n" for key, value in self.settings.items()))

    @property
    def ca(self):
        return self.authority or super().ca


class PublicCluster(nodes.Cluster):
    def make(self, number):
        folder = self.folder / f"node{number}"
        folder.mkdir()
        return PublicNode(folder, number=number, **self.options)


def merge(settings, changes):
    for key, value in changes.items():
        if isinstance(value, dict):
            merge(settings.setdefault(key, {}), value)
        else:
            settings[key] = value


def toml(value):
    if isinstance(value, dict):
        return "{" + ", ".join(f"{json.dumps(key)} = {toml(inner)}" for key, inner in value.items()) + "}"
    return "[" + ", ".join(map(toml, value)) + "]" if isinstance(value, list) else json.dumps(value)


def stop(process):
    if process is not None and process.poll() is None:
        os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def is_free(address, port):
    try:
        with socket.socket(type=socket.SOCK_DGRAM) as udp, socket.create_server((address, port)):
            udp.bind((address, port))
    except OSError:
        return False
    return True


def answers(address):
    try:
        return bool(dns.query.tcp(dns.message.make_query(".", "SOA"), address, timeout=5).answer)
    except (OSError, EOFError, dns.exception.Timeout):
        return False
