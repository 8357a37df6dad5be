"""The scope of a slow-down, its recovery, and its mention in the trace."""

import json

import pytest

from mail import lmtp, wait_for
from tenants import Tenant
from test_message_log import search, settled, submit
from test_shaping import destination

pytestmark = pytest.mark.tier("full", "any_driver")

CONFIG = """
[queue]
min_backoff = "1h"

[[shaping.pools]]
name = "pair"
ipv4 = "192.0.2.101"

[[shaping.pools]]
name = "pair"
ipv4 = "192.0.2.102"
"""
REPLIES = {
    "domain": "421 4.7.28 Unusual rate of mail from your DKIM domain [demo.test 15]",
    "address": "451 4.7.28 Unusual rate of mail from your IP address",
    "mailbox": "450 4.2.1 Rate limit of this mailbox exceeded",
    "vague": "451 4.7.0 Rate limit exceeded",
}


@pytest.fixture(scope="module")
def node(internet):
    return internet.server(CONFIG, count=1)


@pytest.fixture(scope="module")
def other(node):
    """An account of another customer."""
    return Tenant(node).ann


def wary(internet, name):
    host = internet.mail_domain(name, state="unsigned", certificate=None)
    host.replies["RCPT"] = lambda to: REPLIES.get(to.split("@")[0])
    return host


def attempt(node, account, to):
    """Sends a message, and waits for the reply of the remote server."""
    queue_id = submit(node, account, [to])
    wait_for(lambda: any(event["remote_host"] for event in events(node, queue_id)), "the attempt")


def events(node, queue_id):
    return [event for trace in search(node, f"search={queue_id}") for event in trace["recipients"][0]["events"]]


def slow_downs(node, name):
    return [(one["scope"], one["subject"], one["messages_per_minute"])
            for one in destination(node, name).get("slow_downs", [])]


@pytest.mark.tier("default", "any_driver")
def test_a_reply_about_one_domain_delays_no_other_customer(internet, node, other):
    host, ann = wary(internet, "google.com"), node.accounts[0]
    internet.zone("hosted.test", "@ MX 10 mx.google.com.", "unsigned")
    attempt(node, ann, "domain@google.com")
    assert slow_downs(node, "google") == [("sender", node.domain, 8)]
    assert f"slowed down for sender {node.domain} to 8 a minute" in node.command("queue", "destinations").stdout
    last = [submit(node, ann, ["x@google.com"]) for _ in range(6)][-1]
    for queue_id in [submit(node, other, ["x@hosted.test"]) for _ in range(10)]:
        assert "slowed" not in json.dumps(settled(node, queue_id, "sent"))
    settled(node, last, "deferred")
    assert f"mail from {node.domain} to google is slowed down" in node.command("trace", last).stdout
    node.command("queue", "resume", "google")
    host.wait(16)
    settled(node, last, "sent")
    assert [event["attempt"] for event in events(node, last)] == [None, None, 1]


def test_a_reply_about_a_mailbox_slows_nothing(internet, node):
    wary(internet, "mailbox.test")
    attempt(node, node.accounts[0], "mailbox@mailbox.test")
    assert slow_downs(node, "mx.mailbox.test") == []


def test_forwarded_mail_does_not_slow_the_domain_s_own(internet, node):
    wary(internet, "target.test")
    node.command("alias", "create", f"away@{node.domain}", "domain@target.test")
    with lmtp(node) as client:
        client.sendmail("someone@target.test", f"away@{node.domain}", "From: someone@target.test\r\n\r\nText\r\n")
    assert wait_for(lambda: slow_downs(node, "mx.target.test")) == [("forwarder", node.domain, 8)]
    assert "slowed" not in json.dumps(settled(node, submit(node, node.accounts[0], ["x@target.test"]), "sent"))


def test_a_provider_slows_down_in_steps_and_recovers(internet, node, other):
    wary(internet, "steps.test")
    for account, to, rates in [(node.accounts[0], ["vague"], [64]), (other, ["vague"], [32]),
                               (other, ["x"] * 4, [64]), (other, ["x"] * 4, [])]:
        for name in to:
            attempt(node, account, f"{name}@steps.test")
        assert slow_downs(node, "mx.steps.test") == [("provider", None, rate) for rate in rates]


def test_one_customer_cannot_stop_a_provider(internet, node):
    wary(internet, "shared.test")
    for _ in range(3):
        attempt(node, node.accounts[0], "vague@shared.test")
    assert slow_downs(node, "mx.shared.test") == [("provider", None, 64), ("sender", node.domain, 4)]


def test_accounts_take_turns_in_a_slow_down(internet, node):
    host, ann = wary(internet, "turns.test"), node.accounts[0]
    attempt(node, ann, "domain@turns.test")
    for account in [ann] * 8 + [node.accounts[1]]:
        submit(node, account, ["x@turns.test"])
    ahead = len(host.messages)
    host.wait(ahead + 3, 60)
    assert node.accounts[1]["address"] in [message.sender for message in host.messages]


def test_a_pool_avoids_the_address_that_is_slowed_down(internet, node, other):
    host, domain = wary(internet, "source.test"), other["address"].split("@")[1]
    node.command("domain", "sending", domain, "--pool", "pair")
    attempt(node, other, "address@source.test")
    [(scope, address, _)] = slow_downs(node, "mx.source.test")
    for _ in range(4):
        attempt(node, other, "x@source.test")
    node.command("domain", "sending", domain, "--no-pool")
    [used] = {message.client for message in host.messages}
    assert (scope, {address, used}) == ("source", {"192.0.2.101", "192.0.2.102"})
