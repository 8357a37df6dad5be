"""Mail from other servers, in the private network of `network`: the senders, their DNS records and DKIM
signatures, and the cluster that receives it.
"""

import base64
import collections
import concurrent.futures
import contextlib
import hashlib
import random
import re
import socket
import subprocess
import tempfile
import time

import network
from drivers import THREADS_MAX, post, wait_until

# `drivers` has put tests/clients on the path.
from nodes import Cluster

SENDERS = 500
REPLY_SECONDS_MAX = 60
# Longer than the intervals at which events are replicated, quotas are checked and mail is indexed.
DEFERRED_SECONDS = 2.5
# Longer than the interval at which leaders are spread.
STABLE_SECONDS, SETTLE_SECONDS_MAX = 6, 300
SIGNED_FIELDS = (b"from", b"to", b"subject", b"date", b"message-id")
# Postfix breaks a longer line (RFC 5322 §2.1.1).
LINE_BYTES_MAX = 998

# `server` has the `address` of a node, and `sender` is a number below `SENDERS`. With an `ssl.SSLContext`
# in `tls`, the client uses STARTTLS.
Delivery = collections.namedtuple("Delivery", "server sender recipient message tls", defaults=[None])


class ZonedCluster(Cluster):
    """A cluster with one shard for each node, on consecutive hosts. It receives mail on port 25."""

    def __init__(self, folder, hosts, accounts=1, config=""):
        self.hosts = hosts
        config += f'[filter]\nallow_clients = []\ndns = ["{network.NAME_SERVER}:53"]\n'
        super().__init__(folder, nodes=len(hosts), shards=1, accounts=accounts, config=config)

    def make(self, number):
        node, host = super().make(number), self.hosts[number - 1]
        node.wrapper = [*network.inside(host), "setpriv", "--pdeathsig=KILL"]
        text = node.config_file.read_text().replace('smtp = ["127.0.0.1:0', 'smtp = ["127.0.0.1:25')
        text = re.sub(r'(?m)^((?:smtp|imaps?) = \["|listen = ")[\d.]+', rf"\g<1>{network.address(host)}", text)
        node.config_file.write_text(text.replace(f'"node{number}"', f'"zone{network.zone(host)}"'))
        node.join = lambda token: subprocess.run(
            [*node.wrapper, node.program, "cluster", "join", token, "--config", node.config_file, "--data", node.data],
            capture_output=True)
        return node

    def settle(self):
        """Does not wait, so that several clusters settle together."""
        return self

    def placement(self):
        """Returns the leader and the replicas of each shard, or None while some are missing."""
        shards = [(group["leader"], sorted(member["node"] for member in group["members"]))
                  for group in self.status()["groups"] if group["group"].startswith("shard-")]
        is_whole = len(shards) == len(self.nodes) and all(leader and len(members) == 3 for leader, members in shards)
        return shards if is_whole else None

    def wait_until_stable(self):
        def is_stable():
            before = self.placement()
            time.sleep(STABLE_SECONDS if before else 1)
            return before and before == self.placement()

        assert wait_until(is_stable, SETTLE_SECONDS_MAX) is not None, self.status()

    def fill(self, accounts, password=None):
        """Creates the accounts once the shards are in place, so that they are spread evenly."""
        self.wait_until_stable()
        self.recipients = [f"reader{number}@{self.domain}" for number in range(accounts)]
        for address in self.recipients:
            post(self.nodes[0], "/accounts", {"address": address, "password": password, "quota": 2**30})


def sender(number):
    """Returns the domain and the client address of a sender."""
    return f"sender{number}.test", f"198.18.{number % 250}.{1 + number // 250}"


def name_server(dkim_key=None):
    """Serves the records of the senders. `dkim_key` is their public key, in DER."""
    records = []
    for domain, client in map(sender, range(SENDERS)):
        records += [f"host-record=mail.{domain},{client}", f"mx-host={domain},mail.{domain}", f"txt-record={domain},v=spf1 ip4:{client} -all"]
        if dkim_key:
            records.append(key_record(domain, dkim_key))
    return serving(records)


def key_record(domain, dkim_key):
    return f"txt-record=key._domainkey.{domain},v=DKIM1;p={base64.b64encode(dkim_key).decode()}"


@contextlib.contextmanager
def serving(records):
    """Runs dnsmasq with these lines of its configuration. No other name exists."""
    with tempfile.NamedTemporaryFile("w") as file:
        print(*records, sep="\n", file=file, flush=True)
        with subprocess.Popen(["dnsmasq", "--keep-in-foreground", f"--conf-file={file.name}", "--no-hosts", "--no-resolv", "--local=/#/",
                               "--local-ttl=3600", f"--listen-address={network.NAME_SERVER}", "--bind-interfaces"]) as process:
            try:
                yield
            finally:
                process.terminate()


def new_dkim_key():
    """Returns the function that `signed` needs, and the public key in DER. It needs python3-cryptography."""
    # The benchmark has installed the package by now.
    from cryptography.hazmat.primitives import hashes, serialization
    from cryptography.hazmat.primitives.asymmetric import padding, rsa

    key = rsa.generate_private_key(65537, 2048)
    public = key.public_key().public_bytes(serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo)
    return lambda text: key.sign(text, padding.PKCS1v15(), hashes.SHA256()), public


def fields_of(message):
    """Returns the names of the header fields in lower case, each with its value."""
    fields = re.split(rb"\r\n(?![ \t])", message.partition(b"\r\n\r\n")[0])
    return [(name.lower(), value) for name, _, value in (field.partition(b":") for field in fields)]


def can_be_signed(message):
    """Whether every server leaves the body alone, and reads the signed fields in the same way."""
    names = [name for name, _ in fields_of(message)]
    return (all(re.fullmatch(rb"[\w-]+", name) for name in names) and all(names.count(name) == 1 for name in SIGNED_FIELDS)
            and bool(message.partition(b"\r\n\r\n")[2].strip()) and max(map(len, message.split(b"\r\n"))) <= LINE_BYTES_MAX)


def signed(message, domain, sign):
    """Adds the DKIM signature of a domain, with relaxed canonicalization (RFC 6376). `sign` returns the
    RSA signature of bytes with SHA-256. The library dkimpy would take longer than the whole benchmark.
    """
    def collapsed(text):
        return re.sub(rb"[ \t]+", b" ", text)

    body = collapsed(message.partition(b"\r\n\r\n")[2]).replace(b" \r\n", b"\r\n").rstrip(b"\r\n") + b"\r\n"
    tags = b"v=1; a=rsa-sha256; c=relaxed/relaxed; d=%b; s=key; h=%b; bh=%b; b=" % (
        domain.encode(), b":".join(SIGNED_FIELDS), base64.b64encode(hashlib.sha256(body).digest()))
    values = dict(fields_of(message))
    covered = b"".join(b"%b:%b\r\n" % (name, collapsed(values[name].replace(b"\r\n", b"")).strip(b" ")) for name in SIGNED_FIELDS if name in values)
    return b"DKIM-Signature: %b%b\r\n%b" % (tags, base64.b64encode(sign(covered + b"dkim-signature:" + tags)), message)


def deliver(delivery):
    """Sends one message in a connection of its own. Returns the milliseconds from MAIL to the last reply,
    which must accept the message.
    """
    def ask(request, last):
        connection.sendall(request)
        while not (line := replies.readline()).startswith(last):
            assert line.startswith(b"2"), f"the server answered {line}"

    domain, client = sender(delivery.sender)
    hello = f"EHLO mail.{domain}\r\n".encode()
    with contextlib.ExitStack() as stack:
        connection = stack.enter_context(socket.create_connection(delivery.server.address("smtp"), REPLY_SECONDS_MAX, (client, 0)))
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        replies = stack.enter_context(connection.makefile("rb"))
        ask(b"", b"220 ")
        ask(hello, b"250 ")
        if delivery.tls:
            ask(b"STARTTLS\r\n", b"220 ")
            connection = stack.enter_context(delivery.tls.wrap_socket(connection))
            replies = stack.enter_context(connection.makefile("rb"))
            ask(hello, b"250 ")
        start = time.monotonic()
        ask(f"MAIL FROM:<writer@{domain}>\r\nRCPT TO:<{delivery.recipient}>\r\nDATA\r\n".encode(), b"354")
        ask(delivery.message.replace(b"\n.", b"\n..") + b".\r\n", b"250 ")
        milliseconds = 1000 * (time.monotonic() - start)
        ask(b"QUIT\r\n", b"221")
    return milliseconds


def offer(deliveries, rate):
    """Delivers as a Poisson process of `rate` messages per second, and returns the latencies."""
    dice = random.Random(len(deliveries))
    due = time.monotonic()
    started = []
    with concurrent.futures.ThreadPoolExecutor(THREADS_MAX) as pool:
        for delivery in deliveries:
            due += dice.expovariate(rate)
            time.sleep(max(due - time.monotonic(), 0))
            started.append(pool.submit(deliver, delivery))
    if time.monotonic() > due + 1:
        print(f"The machine has not sustained {rate:g} messages per second, so the costs are not comparable.")
    return [delivery.result() for delivery in started]
