"""Direct delivery: MX look-up, the order of hosts, the guard, and relay hosts by domain."""

import signal

import aiosmtpd.smtp
import pytest

from delivering import arrival, bounce, deferral, send, transcript
from internet import BLACKHOLE, INSIDE
from mail import wait_for

pytestmark = pytest.mark.tier("default", "any_driver")


@pytest.fixture(scope="module")
def node(internet):
    return internet.server('[delivery]\nconnect_timeout = "1s"\n[dns]\ntimeout = "2s"', count=1)


def test_the_best_mx_gets_the_mail_over_opportunistic_tls(internet, node):
    best, backup = internet.receiver(internet.ca.issue("other.test", self_signed=True)), internet.receiver()
    internet.zone("order.test", f"@ MX 20 a\n@ MX 10 b\na A {backup.address}\nb A {best.address}", "unsigned")
    message = arrival(best, send(node, "order.test"))
    assert message.tls and message.ehlo == node.hostname and backup.connections == 0
    best.stop()
    assert not arrival(backup, send(node, "order.test")).tls


def test_implicit_mx_aliases_idn_and_literals(internet, node):
    receiver = internet.receiver()
    with internet.batch():
        internet.zone("forms.test", f"""@ A {receiver.address}
                                        alias CNAME target
                                        target MX 10 forms.test.
                                        *.wild MX 10 forms.test.""")
        internet.zone("xn--bcher-kva.test", "@ MX 10 forms.test.")
    for domain in ("forms.test", "alias.forms.test", "a.wild.forms.test", "xn--bcher-kva.test", f"[{receiver.address}]"):
        arrival(receiver, send(node, domain))


def test_domains_that_take_no_mail_bounce(internet, node):
    internet.zone("none.test", f"""null MX 0 .
                                   null A {internet.address()}
                                   empty TXT "no address"
                                   dangling MX 10 nowhere
                                   loop MX 10 {node.hostname}.
                                   loop MX 20 backup
                                   disguised MX 10 self
                                   self A {INSIDE}""")
    expected = {"absent": "5.1.2", "empty": "5.1.2", "null": "5.1.10", "dangling": "5.4.4", "loop": "5.4.6",
                "disguised": "5.4.6"}
    sent = {name: send(node, f"{name}.none.test") for name in expected}
    assert {name: bounce(node, to)[0] for name, to in sent.items()} == expected


def test_failed_lookups_and_private_addresses_defer(internet, node):
    private = internet.receiver(address="127.0.0.9")
    with internet.batch():
        for state in ("bogus", "servfail"):
            internet.zone(f"{state}.test", "@ MX 10 mx", state)
        internet.zone("half.test", "@ MX 10 mx.servfail.test.\n@ MX 20 nowhere")
        internet.zone("private.test", f"@ MX 10 mx\nmx A {private.address}\nmx AAAA ::ffff:{private.address}")
    for domain in ("bogus.test", "servfail.test", "half.test"):
        assert deferral(node, send(node, domain)).startswith("451 4.4.3 Name service error"), domain
    for domain in ("private.test", f"[{private.address}]"):
        reply = deferral(node, send(node, domain))
        assert reply.startswith("451 4.4.4") and "egress.allow_networks" in reply
    assert private.connections == 0


@pytest.mark.tier("full", "any_driver")
def test_an_unanswered_lookup_defers(internet, node):
    with internet.unanswered("silent.test"):
        assert deferral(node, send(node, "silent.test")).startswith("451 4.4.3")


def test_ipv6_is_used_when_ipv4_fails(internet, node):
    receiver = internet.mail_domain("six.test", f"mx A {internet.address()}", address=internet.address(6))
    assert ":" in arrival(receiver, send(node, "six.test")).client


def test_a_dead_first_mx_is_waited_for_only_once(internet, node):
    backup = internet.mail_domain("dead.test", f"@ MX 5 dead\ndead A {BLACKHOLE}")
    # 421 ends the connection, so that each message needs a new one.
    backup.replies["RCPT"] = "421 4.3.2 Try again later"
    first = transcript(node, send(node, "dead.test"))
    assert "Connection timed out" in first and "< 421 4.3.2 Try again later" in first
    second = transcript(node, send(node, "dead.test"))
    assert "Postponing dead.dead.test" in second and "Connection timed out" not in second


def test_an_attempt_tries_a_limited_number_of_addresses(internet, node):
    records = "".join(f"@ MX {host} mx{host}\n" + "".join(f"mx{host} A {internet.address()}\n" for _ in range(5))
                      for host in range(3))
    internet.zone("many.test", records)
    to = send(node, "many.test")
    assert deferral(node, to).startswith("451 4.4.1 Cannot connect to mx0.many.test")
    lines = [line for line in transcript(node, to).splitlines() if line.strip().startswith("451 4.4.1 Cannot connect")]
    assert [sum(f"mx{host}." in line for line in lines) for host in range(3)] == [4, 2, 0]


def test_routes_by_domain_are_reloaded_and_keep_their_secrets(internet):
    def login(_server, _session, _envelope, _mechanism, data):
        return aiosmtpd.smtp.AuthResult(success=data.password == b"hunter2", handled=False)

    direct, general = internet.mail_domain("direct.test"), internet.receiver(address="127.0.0.10")
    partner = internet.receiver(internet.ca.issue("127.0.0.11"), "127.0.0.11", authenticator=login, auth_required=True)
    node = internet.server(count=1, ports={}, hostname="routes.provider.test", public="192.0.2.9", config=f"""
        [relay]
        host = "{general.address}:25"
        [[relay.routes]]
        recipient_domains = ["direct.test"]
        [[relay.routes]]
        recipient_domains = ["*.partner.test"]
        host = "{partner.address}:25"
        tls = "required"
        ca = "{internet.ca.path}"
        username = "us"
        password = "hunter2"
        """)
    for receiver, domain in ((direct, "direct.test"), (partner, "a.partner.test"), (general, "partner.test")):
        arrival(receiver, send(node, domain))
    partner.stop()
    partner.start()
    partner.replies["DATA"] = "451 4.3.0 Later"
    shown = transcript(node, send(node, "b.partner.test", body="confidential\r\n"))
    assert "> AUTH" in shown and "> DATA" in shown and "< 451 4.3.0 Later" in shown
    assert not any(secret in shown + node.log() for secret in ("hunter2", "AHVzAGh1bnRlcjI", "confidential"))

    sender = node.accounts[0]["address"].split("@")[1]
    node.configure(f'[relay]\nhost = ""\n[[relay.routes]]\nsender_domains = ["{sender}"]\nhost = "{general.address}:25"')
    node.process.send_signal(signal.SIGHUP)
    wait_for(lambda: "settings and certificates reloaded" in node.log(), "the reload")
    arrival(general, send(node, "direct.test"))


def test_a_demo_server_sends_nothing_to_the_internet(internet):
    receiver = internet.mail_domain("real.test")
    node = internet.server(count=1, start=False, ports={}, hostname="demo.provider.test", public="192.0.2.8")
    del node.settings["delivery"]
    node.configure("")
    assert "delivery.direct is off" in deferral(node.start(), send(node, "real.test"))
    assert receiver.connections == 0
