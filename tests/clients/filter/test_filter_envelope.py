"""Tests envelope checks: rejections happen as early as possible, expire on time, and are traced."""

import smtplib
import socket
import subprocess
import urllib.parse

import pytest

import mail
from api import metrics
from clock import Clock
from conftest import needs
from nodes import Node
from test_filter import CONFIG, ask, count, send, until
from test_filter_policies import policy
from test_filter_stages import is_greylisted, trace_of

pytestmark = pytest.mark.tier("default", "any_driver")

GREY = CONFIG.replace("greylist = false", "")
NO_SCANNER = 'antivirus = "127.0.0.1:9"\n'
# A header of the PROXY protocol, version 2, up to its two addresses and ports.
PROXY_TCP6 = b"\r\n\r\n\0\r\nQUIT\n\x21\x21\0\x24"


@needs("swaks")
def test_a_denied_client_is_refused_as_it_connects(new_server):
    node = new_server(config=CONFIG)
    person = node.accounts[1]
    ask(node, "PATCH", "/filter", {"deny": ["127.0.0.0/24"]})
    talk = subprocess.run(["swaks", "--server", "%s:%d" % node.address("smtp"), "--to", person["address"]],
                          capture_output=True, text=True, timeout=60).stdout
    assert "<** 554 " in talk and "<-  221 " in talk and "EHLO" not in talk, talk
    assert until(lambda: "the denylist entry 127.0.0.0/24 matches the client, which is rejected at connect" in node.command("trace", "127.0.0.1").stdout)
    assert metrics(node)['estafette_filter_envelope_rejections_total{stage="denylist"}'] == 1
    # Others are served, and so are our own people from there.
    assert not is_greylisted(node, person, "a@sender.test", "127.0.1.1")
    mail.submission(node, person).quit()


def test_a_denied_client_may_name_its_recipients_first(new_server):
    node = new_server(config=CONFIG + "reject_at_connect = false\n")
    ask(node, "PATCH", "/filter", {"deny": ["127.0.0.0/8"]})
    with pytest.raises(smtplib.SMTPRecipientsRefused, match=r"5.7.1 \[127.0.0.1\]: Client host rejected: Access denied"):
        send(node, address := node.accounts[1]["address"], "from there", "hello")
    assert trace_of(node, urllib.parse.quote(address))["recipients"][0]["disposition"] == "rejected"


def test_sender_lists_ignore_case(new_server):
    """Regression: an allowlisted sender in a denylisted domain was rejected permanently."""
    node = new_server(config=GREY)
    ask(node, "PATCH", f"/domains/{node.domain}/filter", {"allow": ["good@bad.test"], "deny": ["*@bad.test", "foe@other.test"]})
    assert not is_greylisted(node, node.accounts[1], "Good@Bad.test")
    with pytest.raises(smtplib.SMTPRecipientsRefused, match="550, b"):
        send(node, node.accounts[1]["address"], "denied", "text", "Foe@other.test")


@pytest.mark.tier("full", "any_driver")
def test_a_denied_sender_is_spam_if_it_cannot_be_rejected(new_server):
    """A relay in `filter.allow_clients` would bounce the message, and From is unknown at RCPT."""
    node = new_server(config=CONFIG.replace("allow_clients = []", 'allow_clients = ["127.0.1.1"]'))
    person = node.accounts[1]
    ask(node, "PATCH", f"/domains/{node.domain}/filter", {"deny": ["*@bad.test"]})

    def deliver(client, sender, author):
        with smtplib.SMTP(*node.address("smtp"), "mail.sender.test", 60, (client, 0)) as session:
            session.sendmail(sender, [person["address"]], f"From: <{author}>\r\nSubject: {client}\r\n\r\nHello\r\n")

    with pytest.raises(smtplib.SMTPRecipientsRefused, match="550, b'5.7.1"):
        deliver("127.0.0.1", "a@bad.test", "a@other.test")
    deliver("127.0.1.1", "a@bad.test", "a@other.test")
    deliver("127.0.0.1", "a@other.test", "a@bad.test")
    with mail.imap(node, person) as client:
        assert [b"X-Denylist-Reason" in stored for stored in mail.bodies(client, "Junk")] == [True, True]


@needs("gcc")
def test_a_spamtrap_stops_its_message_and_its_client_for_a_day(new_server, tmp_path):
    """Regression: a spamtrap hit took effect only after it had been replicated to all nodes."""
    clock = Clock(tmp_path)
    node = new_server(config=CONFIG + 'spamtraps = ["trap@demo.test"]\n', environment=clock.environment)
    before, after = node.accounts[1:3]
    with mail.smtp(node) as client:
        refused = client.sendmail("a@sender.test", [before["address"], "trap@demo.test", after["address"]], "Subject: trapped\n\ntext\n")
    assert refused[after["address"]][0] == 451 and count(node, before, "Junk") == 1
    trace_of(node, "trapped")
    clock.advance(1.01)
    send(node, after["address"], "a day later", "text")
    assert count(node, after, "INBOX") == 1


def test_a_dead_scanner_defers_only_mail_that_needs_a_scan(new_server):
    node = new_server(config=CONFIG + NO_SCANNER + "antivirus_defer = true\n")
    careless, careful = node.accounts[1:3]
    policy(node, careless, stages={"antivirus": False})
    send(node, careless["address"], "unscanned", "text")
    with mail.smtp(node) as client, pytest.raises(smtplib.SMTPDataError, match="451"):
        client.sendmail("held@sender.test", [careless["address"], careful["address"]], "Subject: both\n\ntext\n")
    outcomes = trace_of(node, "held@sender.test")["recipients"]
    assert [one["disposition"] for one in outcomes] == ["deferred"] * 2 and "the virus scan could not be completed" in outcomes[0]["verdict"]["reason"]


@needs("gcc")
def test_triplets_and_traces_expire(new_server, tmp_path):
    clock = Clock(tmp_path)
    node = new_server(config=GREY, environment=clock.environment)
    person, senders = node.accounts[1], ["early@sender.test", "late@sender.test"]
    for minutes, waits in ((0, True), (10, True), (16, False)):
        clock.advance(minutes / 24 / 60)
        assert [is_greylisted(node, person, sender) for sender in senders] == [waits] * 2
        entries = 'estafette_greylist_entries{state="%s"}' % ("pending" if waits else "trusted")
        assert until(lambda: metrics(node).get(entries) == 2, 30)
    assert [metrics(node)[f'estafette_greylist_checks_total{{result="{state}"}}'] for state in ("new", "pending", "passed")] == [2] * 3
    assert "the unknown sender was greylisted" in node.command("trace", "--status", "greylisted").stdout
    for days, traces in ((29, 4), (35, 0)):
        clock.advance(days)
        assert len(ask(node, "GET", "/traces")["items"]) == traces
    assert not is_greylisted(node, person, senders[0])
    clock.advance(37)
    assert is_greylisted(node, person, senders[1])


def test_an_ipv6_network_is_greylisted_as_one_client(tmp_path):
    node = Node(tmp_path, config='proxy_from = ["127.0.0.1"]\n' + GREY + "greylist_delay = '1s'\n").start()

    def answer(source):
        with smtplib.SMTP() as client:
            client.sock = socket.create_connection(node.address("smtp"), timeout=30)
            client.send(PROXY_TCP6 + b"".join(socket.inet_pton(socket.AF_INET6, one) for one in (source, "::1")) + b"\x40\0\0\x19")
            client.getreply(), client.ehlo("mail.sender.test"), client.mail("a@sender.test")
            return client.rcpt(node.accounts[1]["address"])[0]

    try:
        assert answer("2001:db8:0:1::1") == 451 and until(lambda: answer("2001:db8:0:1::1") == 250)
        assert [answer("2001:db8:0:1:ffff::2"), answer("2001:db8:0:2::1")] == [250, 451]
    finally:
        node.stop()
