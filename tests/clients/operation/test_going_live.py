"""Two empty servers follow docs/guides/going-live.md, and then exchange signed mail.

The records, settings and commands are read from the guide's fenced blocks.
"""

import email
import imaplib
import pathlib
import re
import shlex
import smtplib
import socket

import pytest

from conftest import needs
from internet import INSIDE, OUTSIDE
from mail import bodies, wait_for
from pebble import Pebble

pytestmark = pytest.mark.tier("full", "any_driver")

GUIDE = pathlib.Path(__file__).parents[3] / "docs/guides/going-live.md"
PORTS = {"smtp": 25, "https": 443, "submissions": 465, "submission": 587, "imaps": 993}


class Site:
    """A server on which an operator takes the steps 1 to 5."""

    def __init__(self, internet, pebble, domain, address):
        self.internet, self.pebble, self.domain, self.address = internet, pebble, domain, address
        self.jane = f"jane@{domain}"
        text = GUIDE.read_text().replace("example.org", domain).replace(INSIDE, address)
        blocks = re.findall(r"^```(\w+)\n(.*?)^```", text, re.M | re.S)
        [self.host_record], [settings] = ([body for kind, body in blocks if kind == wanted] for wanted in ("dns", "toml"))
        commands = [line for kind, body in blocks if kind == "sh" for line in body.splitlines()]
        create_domain, create_account, self.print_zone, request, self.check, self.trace = commands

        self.start(settings)
        self.run(create_domain)
        self.password = re.search(r"with the password (\S+)", self.run(create_account))[1]
        self.publish()
        self.run(request)
        self.assert_correct()

    def start(self, settings):
        internet = self.internet
        internet.zone(self.domain, self.host_record)
        authorities = internet.folder / "authorities.pem"
        authorities.write_text(pathlib.Path(internet.ca.path).read_text() + self.pebble.root.read_text())
        self.node = internet.server(settings, count=1, start=False, hostname=f"mail.{self.domain}",
                                    public=self.address, ports=PORTS, demo=False)
        # Pebble stands in for Let's Encrypt.
        self.node.configure(self.pebble.settings + f'[egress]\nca = "{authorities}"')
        self.node.start()
        wait_for(lambda: "DNSSEC validation is available" in self.node.whole_log(), "the probe of the resolver")

    def run(self, line):
        program, *arguments = shlex.split(line)
        done = self.node.command(*arguments, check=False)
        assert program == "estafette" and done.returncode == 0, (line, done.stdout, done.stderr, self.node.log())
        return done.stdout

    def publish(self, edit=lambda zone: zone):
        self.internet.zone(self.domain, self.host_record + edit(self.run(self.print_zone)))

    def assert_correct(self):
        assert f"All DNS records of {self.domain} are correct" in self.run(self.check)

    def connect(self, client, port, **options):
        """Returns a client that has verified the certificate of the server's host name."""
        address = self.address

        class Client(client):
            # The test process does not use the private internet's resolver.
            def _get_socket(self, host, port, timeout):
                return super()._get_socket(address, port, timeout)

            def _create_socket(self, timeout):
                plain = socket.create_connection((address, port), timeout)
                return self.ssl_context.wrap_socket(plain, server_hostname=self.host)

        made = Client(self.node.hostname, port, timeout=60, **options)
        made.login(self.jane, self.password)
        return made

    def send(self, other, subject):
        """Sends a message to the other site, and checks how it arrived."""
        with self.connect(smtplib.SMTP_SSL, 465, context=self.pebble.tls()) as client:
            client.sendmail(self.jane, [other.jane], f"From: {self.jane}\r\nTo: {other.jane}\r\nSubject: {subject}\r\n"
                                                     "\r\nShall we meet at noon?\r\n")
        with other.connect(imaplib.IMAP4_SSL, 993, ssl_context=self.pebble.tls()) as client:
            [raw] = wait_for(lambda: [body for body in bodies(client) if subject.encode() in body], subject, 60)
        message = email.message_from_bytes(raw)
        for result in ("spf=pass", "dkim=pass", "dmarc=pass"):
            assert result in message["Authentication-Results"], raw
        assert "ESMTPS" in message["Received"] and self.address in message["Received"], raw


@needs("pebble")
def test_two_servers_go_live_and_exchange_signed_mail(internet):
    pebble = Pebble(internet)
    one, two = Site(internet, pebble, "example.org", INSIDE), Site(internet, pebble, "example.net", OUTSIDE)
    one.send(two, "First letter")
    two.send(one, "First reply")
    trace = one.run(one.trace)
    assert "First letter" in trace and "First reply" in trace, trace

    # "Tighten the policies".
    two.run(f"estafette domain sending {two.domain} --mta-sts enforce")
    stale = two.node.command(*shlex.split(two.check)[1:], check=False)
    assert stale.returncode == 1 and "is stale" in stale.stdout
    for site in (one, two):
        site.publish(lambda zone: zone.replace("v=DMARC1; p=none", "v=DMARC1; p=reject"))
        site.assert_correct()
    one.send(two, "Second letter")
