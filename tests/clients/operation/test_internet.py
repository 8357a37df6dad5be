"""The private internet behaves as the other tests assume, and a node reports on its resolver."""

import smtplib
import socket

import dns.exception
import dns.flags
import dns.message
import dns.query
import dns.rcode
import pytest

from conftest import needs
from internet import BLACKHOLE, INSIDE, OUTSIDE, RESOLVER, txt
from mail import bodies, imap, wait_for

pytestmark = pytest.mark.tier("full", "any_driver")


def outcome(internet, name, kind="MX"):
    response = internet.query(name, kind)
    return dns.rcode.to_text(response.rcode()), len(response.answer), bool(response.flags & dns.flags.AD)


def test_zones_have_their_states_and_change_at_once(internet):
    with internet.batch():
        for state in ("signed", "unsigned", "bogus", "servfail"):
            internet.zone(f"{state}.test", "@ MX 10 mx", state)
        internet.zone("_tcp.signed.test", state="servfail")
    assert outcome(internet, "signed.test") == ("NOERROR", 1, True)
    assert outcome(internet, "no.signed.test") == ("NXDOMAIN", 0, True)
    assert outcome(internet, "unsigned.test") == ("NOERROR", 1, False)
    for name in ("bogus.test", "servfail.test", "_25._tcp.signed.test"):
        assert outcome(internet, name) == ("SERVFAIL", 0, False)
    with internet.batch():
        internet.set("no.signed.test", "TXT", txt("x" * 600))
        internet.set_state("bogus.test", "signed")
    assert outcome(internet, "no.signed.test", "TXT") == outcome(internet, "bogus.test") == ("NOERROR", 1, True)
    with internet.unanswered("signed.test"), pytest.raises(dns.exception.Timeout):
        dns.query.udp(dns.message.make_query("signed.test", "MX"), RESOLVER, timeout=0.1)


@pytest.mark.parametrize("version", [4, 6])
@needs("curl")
def test_hosts_are_reached_by_name(internet, version):
    domain = f"hosts{version}.test"
    with internet.batch():
        receiver = internet.mail_domain(domain, address=internet.address(version), extensions=["REQUIRETLS"])
        internet.mta_sts(domain)
    assert "mode: enforce" in internet.run("curl", "-sS", f"https://mta-sts.{domain}/.well-known/mta-sts.txt").stdout
    with smtplib.SMTP(receiver.address, 25, "client.test") as client:
        client.starttls()
        client.sendmail("a@client.test", [f"b@{domain}"], b"Subject: hello\r\n\r\n", ["REQUIRETLS"])
    message = receiver.wait()
    assert message.tls and "REQUIRETLS" in message.options and (version == 6 or message.client == INSIDE)
    with pytest.raises(TimeoutError):
        socket.create_connection((BLACKHOLE, 25), timeout=0.05)


def test_a_node_says_whether_dnssec_is_available(internet):
    with internet.unanswered("."):
        node = internet.server('[dns]\ntimeout = "300ms"', count=1)
        wait_for(lambda: "the DNS resolver does not answer" in node.log(), "the warning")
    wait_for(lambda: "DNSSEC validation is available" in node.log(), "the second probe")
    with smtplib.SMTP(node.public, 25, "client.test") as client:
        assert client.sock.getsockname()[0] == OUTSIDE and client.ehlo()[1].startswith(b"mail.provider.test")
    node.stop()
    node.configure(f'[dns]\nresolvers = ["{OUTSIDE}:53"]')
    node.start()
    wait_for(lambda: "are not trusted, so DANE is skipped" in node.log(), "the warning")
    node.stop()


def test_the_filter_asks_the_resolvers_of_the_dns_section(internet, tmp_path):
    internet.zone("sender.test", f'@ TXT "v=spf1 ip4:{OUTSIDE} -all"\n@ A {OUTSIDE}')
    useless = tmp_path / "resolv.conf"
    useless.write_text(f"nameserver {BLACKHOLE}\n")
    node = internet.server(f'[dns]\nresolvers = ["{RESOLVER}:53"]\n[filter]\ndns_timeout = "20s"', count=1,
                           accounts=1, wrapper=[*internet.wrapper[:-1], str(useless)])
    [account] = node.accounts
    with smtplib.SMTP(node.public, 25, "sender.test") as client:
        client.sendmail("ann@sender.test", [account["address"]], "From: ann@sender.test\r\n\r\nHello\r\n")
    with imap(node, account) as client:
        assert b"spf=pass" in (bodies(client) + bodies(client, "Junk"))[0]
