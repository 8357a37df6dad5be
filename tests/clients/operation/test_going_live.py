"""Four disposable machines follow docs/guides/going-live.md, inside the private internet.

Every `sh` block of the guide runs in bash, in order, on the machines that its first line names. The test
does what the guide leaves to its reader: it publishes records, fills in the words in capitals, and gives
each node its own name and address. Beyond that, it differs from a real installation as follows:

- `deploy/deb` packages the program under test. The other packages are installed already, and APT has no sources.
- `systemctl.py` stands in for systemd, and the test starts each Unbound with the root of the private DNS.
- Pebble stands in for Let's Encrypt, and the example addresses count as public. That takes one more `config set`.
"""

import asyncio
import contextlib
import email
import email.utils
import imaplib
import json
import os
import pathlib
import re
import shutil
import smtplib
import socket
import subprocess

import dkim
import dns.reversename
import pytest
from aiosmtpd.smtp import AuthResult

import s3
from conftest import needs
from internet import NETWORKS, OUTSIDE, RESOLVER, txt
from machines import Machine
from mail import bodies, wait_for
from nodes import PROGRAM, SETTLE_SECONDS_MAX, is_whole
from pebble import Pebble
from programs import FULL_PATH, fixture_needs
from reference import ROOT

pytestmark = pytest.mark.tier("full", "cluster", "slow")

GUIDE = (ROOT / "docs/guides/going-live.md").read_text()
WORDS_MAX = 5000
JANE, YOU, YOUR_PASSWORD = "jane@example.org", "you@example.net", "of the other provider"
PUBLIC_NAME = "mail.example.org"
# The hosts that the first line of a block can name, by their numbers.
PLACES = {"every node": (1, 2, 3), "mx1": (1,), "mx2 and mx3": (2, 3), "mx3": (3,), "the monitor": (4,)}
PLACEHOLDERS = {"BUCKET": s3.BUCKET, "REGION": "us-east-1", "ACCESS_KEY": s3.ACCESS_KEY, "PASSWORD": YOUR_PASSWORD}
# These health checks judge the machine that runs the tests.
CHECKS_OF_THE_TEST_MACHINE = {"threads", "disk-latency", "disk-space"}
# The rule waits for two minutes, and Alertmanager for 30 seconds.
ALERT_SECONDS_MAX = 240
SPF_PASS = 2


def blocks(kind):
    return re.findall(rf"^```{kind}\n(.*?)^```", GUIDE, re.M | re.S)


class Host:
    """A machine of the guide's table, with a link to the private internet and a shell of root."""

    def __init__(self, internet, cleanup, number, package, authorities):
        self.number, self.public, self.private = number, f"192.0.2.1{number}", f"10.0.0.{number}"
        self.name = f"mx{number}.example.org" if number in PLACES["every node"] else "monitor.example.org"
        self.machine = machine = cleanup.enter_context(Machine(self.name, has_own_pids=True))
        self.home = internet.folder / self.name
        self.home.mkdir()
        cleanup.callback(self.print_logs)
        (self.home / package.name).symlink_to(package)
        self.connect()
        machine.run("sh", "-c", "rm -rf /etc/apt/sources.list* /etc/resolv.conf")
        machine.path("/etc/resolv.conf").write_text(f"nameserver {RESOLVER}\n")
        machine.path("/etc/ssl/certs/ca-certificates.crt").write_text(authorities)
        machine.run("install", ROOT / "tests/clients/helpers/systemctl.py", "/usr/local/bin/systemctl")
        machine.start([], ["unbound", "-d", "-c", internet.folder / "unbound.conf"], {}, self.home / "unbound.log")

    def connect(self):
        link = f"host{self.number}"
        # The private internet has local routes for whole networks, which only a route in the same table overrides.
        outside = f"""link add name {link} up type veth peer name eth0 netns {self.machine.pid}
            route add {self.public} dev {link} src {OUTSIDE} table local
            route add {self.private} dev {link}"""
        inside = f"""link set eth0 up
            address add {self.public} dev eth0
            address add {self.private} dev eth0
            route add default via {OUTSIDE} dev eth0 onlink src {self.public}
            route add 10.0.0.0/24 via {OUTSIDE} dev eth0 onlink src {self.private}"""
        subprocess.run(["ip", "-batch", "-"], input=outside + "\n", text=True, check=True)
        pathlib.Path(f"/proc/sys/net/ipv4/conf/{link}/forwarding").write_text("1")
        self.machine.run("ip", "-batch", "-", input=inside + "\n")

    def shell(self, script, check=True, input=""):
        """Runs a script that ends at its first failure. Exported variables last until the next one."""
        script = f"cd {self.home}; touch .variables; . ./.variables\n{script}\nexport -p > .variables"
        return self.machine.run("bash", "-ec", script, check=check, input=input)

    def report(self, command):
        return json.loads(self.shell(f"estafette {command} --json", check=False).stdout)

    def print_logs(self):
        for name in ("estafette", "prometheus", "prometheus-alertmanager"):
            if (log := self.machine.path(f"/var/log/{name}.log")).exists():
                print(f"--- {name} on {self.name}", *log.read_text().splitlines()[-40:], sep="\n")


class Reader:
    """Runs the blocks of the guide, one after the other."""

    def __init__(self, hosts, remaining):
        self.hosts, self.remaining = hosts, remaining

    def follow(self, expected, tokens=(), **options):
        """Runs the next block, which must contain `expected`. Returns its output on the last of its hosts."""
        block, tokens = self.remaining.pop(0), list(tokens)
        assert expected in block, block
        place = re.match(r"# On (.*)", block)[1]
        for number in PLACES[place]:
            host, values = self.hosts[number - 1], dict(PLACEHOLDERS)
            if place == "every node":
                values |= {"mx1.example.org": host.name, "10.0.0.1": host.private}
            if tokens:
                values["TOKEN"] = tokens.pop(0)
            script = block
            for example, value in values.items():
                script = script.replace(example, value)
            done = host.shell(script, **options)
            print(f"--- {host.name}", script, done.stdout, done.stderr, sep="\n")
        return done.stdout


class OtherProvider:
    """The provider of `you@example.net`, whose checks of SPF and DKIM share no code with Estafette."""

    def __init__(self, internet):
        self.internet = internet
        self.key = subprocess.check_output(["openssl", "genrsa", "-traditional", "2048"])
        public = subprocess.run(["openssl", "rsa", "-pubout"], input=self.key, capture_output=True, check=True).stdout
        record = "v=DKIM1; p=" + "".join(public.decode().splitlines()[1:-1])
        self.mx = internet.mail_domain("example.net", f"""@ TXT "v=spf1 ip4:{OUTSIDE} -all"
            _dmarc TXT "v=DMARC1; p=reject"
            one._domainkey TXT {txt(record)}""")
        internet.host("out.example.net", OUTSIDE)
        # Alertmanager does not understand the prompts of aiosmtpd's LOGIN.
        self.submission = internet.receiver(internet.ca.issue("smtp.example.net"), port=587, auth_required=True,
                                            authenticator=self.log_in, auth_exclude_mechanism=["LOGIN"])
        internet.set("smtp.example.net", "A", self.submission.address)

    @staticmethod
    def log_in(server, session, envelope, mechanism, given):
        return AuthResult(success=(given.login.decode(), given.password.decode()) == (YOU, YOUR_PASSWORD))

    def look_up(self, name, timeout):
        answer = self.internet.query(name.decode(), "TXT").answer
        return b"".join(answer[-1][0].strings) if answer else None

    def receive(self, subject):
        """Waits for a message of Jane, and checks that SPF and DKIM pass for her domain."""
        [message] = wait_for(lambda: [one for one in self.mx.messages if subject.encode() in one.content], subject, 60)
        spf = self.internet.run("spfquery", "-ip", message.client, "-sender", message.sender, "-helo", message.ehlo)
        assert spf.returncode == SPF_PASS and message.sender == JANE, spf.stdout
        signed = dkim.DKIM(message.content)
        assert signed.verify(dnsfunc=self.look_up) and signed.domain == b"example.org", message.content
        [reverse] = self.internet.query(dns.reversename.from_address(message.client), "PTR").answer[0]
        assert message.tls and str(reverse) == f"{message.ehlo}."

    def send(self, host, subject, tls):
        text = letter(YOU, JANE, subject)
        with connect(smtplib.SMTP, host, 25, local_hostname="out.example.net") as client:
            client.starttls(context=tls)
            client.sendmail(YOU, [JANE], dkim.sign(text, b"one", b"example.net", self.key) + text)


def letter(sender, recipient, subject):
    return (f"From: {sender}\r\nTo: {recipient}\r\nSubject: {subject}\r\nDate: {email.utils.formatdate()}\r\n"
            f"Message-ID: {email.utils.make_msgid(domain=sender.partition('@')[2])}\r\n\r\nShall we meet at noon?\r\n").encode()


def connect(client, host, port, **options):
    """Returns a client of one node, which expects the certificate of the name that all nodes share."""
    class Client(client):
        # The test process does not use the private internet's resolver.
        def _get_socket(self, name, port, timeout):
            return super()._get_socket(host.public, port, timeout)

        def _create_socket(self, timeout):
            plain = socket.create_connection((host.public, port), timeout)
            return self.ssl_context.wrap_socket(plain, server_hostname=self.host)

    return Client(PUBLIC_NAME, port, timeout=60, **options)


def exchange_mail(other, first, second, password, tls, subject):
    """Jane writes and reads on the first node, and the reply arrives at the second."""
    with connect(smtplib.SMTP_SSL, first, 465, context=tls) as client:
        client.login(JANE, password)
        client.sendmail(JANE, [YOU], letter(JANE, YOU, subject))
    other.receive(subject)
    other.send(second, f"Re: {subject}", tls)
    with connect(imaplib.IMAP4_SSL, first, 993, ssl_context=tls) as client:
        client.login(JANE, password)
        [raw] = wait_for(lambda: [body for body in bodies(client) if f"Re: {subject}".encode() in body], "the reply", 60)
    for result in ("spf=pass", "dkim=pass", "dmarc=pass"):
        assert result in email.message_from_bytes(raw)["Authentication-Results"], raw


@pytest.fixture
@fixture_needs("minio")
def bucket(internet, tmp_path):
    """The address of MinIO, behind TLS for s3.example.net."""
    async def copy(reader, writer):
        with contextlib.closing(writer), contextlib.suppress(OSError):
            while data := await reader.read(65536):
                writer.write(data)
                await writer.drain()

    async def relay(reader, writer):
        inner_reader, inner_writer = await asyncio.open_connection(s3.HOST, store.port)
        await asyncio.gather(copy(reader, inner_writer), copy(inner_reader, writer))

    with s3.MinIO(tmp_path, locks=False) as store:
        address = internet.address()
        starting = asyncio.start_server(relay, address, 443, ssl=internet.ca.issue("s3.example.net").context())
        server = asyncio.run_coroutine_threadsafe(starting, internet.loop).result()
        yield address
        internet.loop.call_soon_threadsafe(server.close)


@pytest.fixture(scope="module")
def package(tmp_path_factory):
    """The result of the guide's first block."""
    place, command = blocks("sh")[0].splitlines()
    assert place == "# In the checkout"
    # The script installs its own tools.
    environment = os.environ | {"PATH": FULL_PATH, "ESTAFETTE_PROGRAM": PROGRAM, "DPKG_DEB_COMPRESSOR_LEVEL": "0"}
    printed = subprocess.check_output([ROOT / command, tmp_path_factory.mktemp("package")], env=environment, text=True)
    return pathlib.Path(printed.splitlines()[-1])


@pytest.fixture
def cleanup():
    with contextlib.ExitStack() as stack:
        yield stack


def wait_until_safe(host):
    def is_safe():
        report = host.report("cluster status")
        return is_whole(report, 3) and all(node["safe_to_stop"] for node in report["nodes"])

    wait_for(is_safe, "three nodes that are safe to stop", SETTLE_SECONDS_MAX)


def findings(host):
    """Prints and returns the health checks that have not passed, except for notices."""
    found = [check for check in host.report("health") if check["status"] != "passed" and check["severity"] != "notice"
             and check["code"] not in CHECKS_OF_THE_TEST_MACHINE]
    print(*found, sep="\n")
    return found


def ask_prometheus(monitor, path):
    done = monitor.shell(f"curl --silent --fail localhost:9090/api/v1/{path}", check=False)
    return done.returncode == 0 and json.loads(done.stdout)["data"]


@pytest.mark.tier("default", "any_driver")
def test_the_guide_is_short_and_hides_no_command_from_the_test():
    assert len(GUIDE.split()) <= WORDS_MAX
    assert set(re.findall(r"^```(\w+)", GUIDE, re.M)) == {"sh", "dns"}
    assert not re.search(r"^ {4}", re.sub(r"^```.*?^```", "", GUIDE, flags=re.M | re.S), re.M)


# The package comes before the private internet, because its script may download tools.
@needs("adduser", "curl", "openssl", "pebble", "prometheus", "prometheus-alertmanager", "promtool", "spfquery", "sysctl")
@pytest.mark.timeout(900)
def test_from_empty_machines_to_mail_backups_and_alerts(package, internet, bucket, cleanup):
    pebble, other = Pebble(internet), OtherProvider(internet)
    internet.set("s3.example.net", "A", bucket)
    authorities = pathlib.Path(internet.ca.path).read_text() + pebble.root.read_text()
    hosts = [Host(internet, cleanup, number, package, authorities) for number in (1, 2, 3, 4)]
    mx1, mx2, mx3, monitor = hosts
    reader = Reader(hosts, blocks("sh")[1:])

    # 1. Publish the names
    [names] = blocks("dns")
    with internet.batch():
        internet.zone("example.org", names)
        for host in mx1, mx2, mx3:
            internet.set(str(dns.reversename.from_address(host.public)), "PTR", host.name)

    def publish(output):
        records = "\n".join(line for line in output.splitlines() if " IN " in line)
        internet.zone("example.org", names + records)

    # 2. Install the package
    reader.follow("apt-get install")
    reader.follow("config check")

    # 3. Start the first node
    reader.follow("operator create")
    mx1.shell(f"estafette config set acme.directory=https://{pebble.host}:14000/dir egress.allow_networks={','.join(NETWORKS)}")

    # 4. Form the cluster
    tokens = reader.follow("cluster init").split()
    assert len(tokens) == 2
    reader.follow("cluster join", tokens)
    wait_until_safe(mx1)
    reader.follow("cluster status")

    # 5. Add a domain
    output = reader.follow("domain create")
    password = re.findall(r"with the password (\S+)", output)[-1]
    publish(output)
    assert "All DNS records of example.org are correct" in reader.follow("--check")

    # 6. Send and receive
    exchange_mail(other, mx2, mx3, password, pebble.tls(), "First letter")
    assert "Re: First letter" in reader.follow("trace")

    # 7. Back up
    reader.follow("backup key", input=f"{s3.SECRET_KEY}\n")
    shutil.move(mx1.home / "backup.key", monitor.home)
    reader.follow("backup verify")

    # 8. Set up alerts
    reader.follow("promtool")
    [group] = wait_for(lambda: (ask_prometheus(monitor, "rules") or {}).get("groups"), "the start of Prometheus", 60)
    assert [rule["name"] for rule in group["rules"]] == re.findall(r"- alert: (\w+)", (ROOT / "deploy/monitoring/alerts.yml").read_text())
    wait_for(lambda: [target["health"] for target in ask_prometheus(monitor, "targets")["activeTargets"]] == ["up"] * 3, "the scrapes", 60)

    # 9. Rehearse a failure
    wait_for(lambda: not findings(mx1), "the passing of all health checks", 60)
    assert "backup-drill" in reader.follow("estafette health", check=False)
    reader.follow("systemctl stop")
    exchange_mail(other, mx1, mx2, password, pebble.tls(), "Second letter")
    [alert, *_] = wait_for(lambda: [one for one in other.submission.messages if b"EstafetteNodeDown" in one.content], "the alert", ALERT_SECONDS_MAX)
    assert alert.recipients == [YOU] and mx3.private.encode() in alert.content
    reader.follow("systemctl start")
    wait_until_safe(mx1)

    # Tighten the policies
    output = reader.follow("--mta-sts enforce")
    check = "estafette domain dns example.org --check"
    assert "is stale" in mx1.shell(check, check=False).stdout
    publish(output.replace("v=DMARC1; p=none", "v=DMARC1; p=reject"))
    assert "All DNS records of example.org are correct" in mx1.shell(check).stdout
    exchange_mail(other, mx3, mx1, password, pebble.tls(), "Third letter")
    assert not reader.remaining
