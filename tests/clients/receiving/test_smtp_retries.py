"""Tests the spam filter's treatment of a message that is retried after some recipients have got it."""

import pytest

import mail
from test_filter import CONFIG, PITCH, ask, count, send, strict, until
from test_filter_policies import policy

pytestmark = pytest.mark.tier("default", "any_driver")

SENDER = "shop@sender.test"
LATE_DOMAIN = "late.test"
LATE = f"abuse@{LATE_DOMAIN}"
MESSAGE = (f"From: <{SENDER}>\nSubject: furniture\nDate: Fri, 18 Dec 2026 10:00:00 +0000\n"
           f"Message-ID: <retried@sender.test>\n\n{PITCH}\n")


@pytest.fixture
def node(new_server):
    node = new_server(accounts=7, config=CONFIG)
    node.command("domain", "create", LATE_DOMAIN, "--plan", "large")
    return node


def attempt(node, recipients, deferred=False):
    """Sends the message. If it is to be `deferred`, one domain is suspended between RCPT and DATA."""
    with mail.smtp(node) as client:
        client.ehlo("mail.sender.test")
        assert client.mail(SENDER)[0] == 250
        assert {client.rcpt(address)[0] for address in recipients} == {250}
        ask(node, "PATCH", f"/domains/{LATE_DOMAIN}", {"suspended": deferred})
        assert client.data(MESSAGE)[0] // 100 == (4 if deferred else 2)
    ask(node, "PATCH", f"/domains/{LATE_DOMAIN}", {"suspended": False})


def test_a_retry_is_recognised_although_a_warning_changes_the_body(node):
    person = node.accounts[1]
    policy(node, person, mode="tag", deny=["sender.test"], warning_text="Beware.")
    for deferred in True, False:
        attempt(node, [person["address"], LATE], deferred)
        assert count(node, person, "INBOX") == 1


def test_a_retry_reaches_a_recipient_who_discarded_the_first_attempt(node):
    person = node.accounts[1]
    policy(node, person, mode="delete", deny=["sender.test"])
    attempt(node, [person["address"], LATE], deferred=True)
    assert count(node, person, "INBOX") == 0
    policy(node, person, deny=[], allow=[SENDER])
    attempt(node, [person["address"], LATE])
    assert count(node, person, "INBOX") == 1


def test_clawback_finds_a_copy_that_a_retry_has_delivered(node):
    first, *others = strict(node).accounts[1:]
    attempt(node, [LATE], deferred=True)
    attempt(node, [first["address"], LATE])
    assert count(node, first, "INBOX") == 1
    for person in others:
        send(node, person["address"], "furniture", PITCH)
    assert until(lambda: count(node, first, "Junk") == 1)
