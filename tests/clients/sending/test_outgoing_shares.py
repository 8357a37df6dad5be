"""Tests that the slow destinations of one customer delay no other customer's mail."""

import asyncio
import contextlib
import socket

import pytest

import api
from internet_hosts import Receiver
from mail import lmtp, submission, wait_for
from tenants import Tenant, console, home

pytestmark = pytest.mark.tier("default", "any_driver")

CONNECTIONS = 40
CUSTOMER_SHARE = 10
ACCOUNT_SHARE = 8
CONFIG = f"[public]\nhostname = 'mail.provider.test'\n[shaping]\nmax_connections = {CONNECTIONS}\nconnections = 4\n"


class Tarpit(Receiver):
    """Delays its reply to the command `stalls_at`, and counts the sessions that wait there."""

    def __init__(self, internet, stalls_at):
        self.stalls_at = stalls_at
        self.stalled = []
        super().__init__(internet.loop, internet.address())
        internet.cleanup.callback(self.stop)

    @property
    def waiting(self):
        return sum(session.transport is not None for session in self.stalled)

    async def stall(self, command, session):
        if self.stalls_at == command:
            self.stalled.append(session)
        while self.stalls_at == command and session.transport is not None:
            await asyncio.sleep(0.02)

    async def handle_RCPT(self, server, session, envelope, address, options):
        if address.startswith("slow"):
            await self.stall("RCPT", server)
        return await super().handle_RCPT(server, session, envelope, address, options)

    async def handle_DATA(self, server, *arguments):
        await self.stall("DATA", server)
        return await super().handle_DATA(server, *arguments)


@pytest.fixture(scope="module")
def node(internet):
    return internet.server(CONFIG, count=1)


@pytest.fixture(scope="module")
def healthy(internet):
    return internet.mail_domain("healthy.test", state="unsigned", certificate=None)


@pytest.fixture(scope="module")
def other(node):
    return Tenant(node).ann


def domains_at(internet, zone, address, count):
    """Creates domains that are separate destinations at one address. Returns a recipient in each."""
    internet.zone(zone, "\n".join(f"d{number} A {address}" for number in range(count)), "unsigned")
    return [f"slow@d{number}.{zone}" for number in range(count)]


def send(node, account, *envelopes):
    with submission(node, account) as client:
        for to in envelopes:
            client.sendmail(account["address"], to, f"From: {account['address']}\r\nSubject: shared\r\n\r\nText\r\n")


def metric(node, name):
    return api.metrics(node)[f'estafette_admission_{name}{{pool="outgoing-connections"}}']


def wait_connections(node, count):
    wait_for(lambda: round(metric(node, "used_ratio") * CONNECTIONS) == count, f"{count} outgoing connections", 30)


def outgoing(node, tenant):
    [use] = console(node, "GET", f"/customers/{tenant.name}/connections")["nodes"]
    return use["outgoing_connections"]


def passes(node, account, host, to="x@healthy.test"):
    count = len(host.messages)
    send(node, account, to)
    return host.wait(count + 1).sender == account["address"]


def queued(node, account):
    return console(node, "GET", f"/queue?account={account['address']}")["items"]


def test_silent_hosts_hold_one_share_until_a_hold(internet, node, healthy, other):
    greedy = Tenant(node)
    address = internet.address()
    recipients = domains_at(internet, "silent.test", address, CONNECTIONS + 2)
    with contextlib.closing(socket.create_server((address, 25), backlog=200)):
        send(node, greedy.ann, recipients)
        wait_connections(node, ACCOUNT_SHARE)
        send(node, greedy.bob, recipients)
        wait_connections(node, CUSTOMER_SHARE)
        assert metric(node, "waiting") >= CONNECTIONS
        assert outgoing(node, greedy) == {"used": CUSTOMER_SHARE, "allowed": CUSTOMER_SHARE, "left": 0}
        assert passes(node, other, healthy)
        for account in (greedy.ann, greedy.bob):
            node.command("sender", "hold", account["address"])
        for account in (greedy.ann, greedy.bob):
            wait_for(lambda: [bool(entry["hold"]) for entry in queued(node, account)] == [True], "the held message")
        wait_connections(node, 0)
    host = internet.receiver(address=address)
    node.command("sender", "release", greedy.ann["address"])
    wait_for(lambda: not queued(node, greedy.ann), "the delivery of the released message", 60)
    assert sorted(message.recipients[0] for message in host.messages) == sorted(recipients)


def test_a_forward_counts_for_the_customer_that_has_set_it(internet, node, healthy, other):
    greedy = Tenant(node)
    tarpit = Tarpit(internet, "RCPT")
    alias = f"list@{greedy.name}"
    console(node, "POST", "/aliases", {"address": alias, "destinations": domains_at(internet, "list.test", tarpit.address, 20)})
    send(node, other, alias)
    wait_for(lambda: tarpit.waiting == ACCOUNT_SHARE, "the author's part of the share")
    with lmtp(node) as client:
        client.sendmail("stranger@healthy.test", alias, "Subject: forwarded\r\n\r\nText\r\n")
    wait_for(lambda: tarpit.waiting == CUSTOMER_SHARE, "the whole share")
    assert passes(node, other, healthy)
    tarpit.stalls_at = None
    tarpit.wait(40)


def test_a_dsn_counts_for_the_customer_that_it_concerns(internet, node, healthy):
    tarpit = Tarpit(internet, "RCPT")
    senders = domains_at(internet, "senders.test", tarpit.address, 20)
    greedy, innocent = Tenant(node), Tenant(node)

    def ask_for_dsn(tenant, sender):
        with lmtp(node) as client:
            client.sendmail(sender, tenant.ann["address"], "Subject: receipt\r\n\r\nText\r\n", rcpt_options=["NOTIFY=SUCCESS"])

    for sender in senders:
        ask_for_dsn(greedy, sender)
    wait_for(lambda: tarpit.waiting == ACCOUNT_SHARE, "the stalled DSNs")
    count = len(healthy.messages)
    ask_for_dsn(innocent, "x@healthy.test")
    assert healthy.wait(count + 1).recipients == ["x@healthy.test"]
    assert outgoing(node, greedy)["used"] == ACCOUNT_SHARE
    tarpit.stalls_at = None
    tarpit.wait(len(senders))


def test_a_notice_counts_for_the_customer_that_it_concerns(internet, node, healthy):
    tarpit = Tarpit(internet, "RCPT")
    slow = domains_at(internet, "notices.test", tarpit.address, 20)
    greedy, innocent = Tenant(node), Tenant(node)

    def notify(tenant, to):
        # Like a security notice, an operator's mail has no author.
        assert api.local(node, "POST", f"/api/v1{home(tenant.ann)}/welcome", {"to": to})[0] == 202

    for to in slow[:10]:
        notify(greedy, to)
    wait_for(lambda: tarpit.waiting == ACCOUNT_SHARE, "the stalled notices")
    assert outgoing(node, greedy)["used"] == ACCOUNT_SHARE
    # The DSNs that strangers cause leave room for a customer's notices too.
    with lmtp(node) as client:
        for sender in slow[10:]:
            client.sendmail(sender, innocent.ann["address"], "Subject: receipt\r\n\r\nText\r\n", rcpt_options=["NOTIFY=SUCCESS"])
    wait_for(lambda: tarpit.waiting == 2 * ACCOUNT_SHARE, "the stalled DSNs")
    count = len(healthy.messages)
    notify(innocent, "x@healthy.test")
    assert healthy.wait(count + 1).recipients == ["x@healthy.test"]
    tarpit.stalls_at = None
    tarpit.wait(len(slow))


def test_a_shared_destination_keeps_a_connection_for_others(internet, node, other):
    greedy = Tenant(node)
    tarpit = Tarpit(internet, "RCPT")
    [slow] = domains_at(internet, "shared.test", tarpit.address, 1)
    send(node, greedy.ann, *[slow] * 6)
    wait_for(lambda: tarpit.waiting >= 3, "the stalled sessions")
    assert passes(node, other, tarpit, slow.replace("slow", "fast"))
    tarpit.stalls_at = None
    tarpit.wait(7)


def test_a_hold_waits_for_the_reply_to_a_whole_message(internet, node):
    account = Tenant(node).ann
    early = Tarpit(internet, "RCPT")
    late = Tarpit(internet, "DATA")
    send(node, account, domains_at(internet, "early.test", early.address, 1) + domains_at(internet, "late.test", late.address, 1))
    wait_for(lambda: early.waiting == late.waiting == 1, "both sessions")
    node.command("sender", "hold", account["address"])
    wait_for(lambda: early.waiting == 0, "the end of the unfinished attempt")
    assert late.waiting == 1
    early.stalls_at = late.stalls_at = None
    late.wait(1)
    wait_for(lambda: queued(node, account)[0]["hold"], "the held message")
    node.command("sender", "release", account["address"])
    wait_for(lambda: not queued(node, account), "the delivery of the rest")
    assert (len(early.messages), len(late.messages), late.connections) == (1, 1, 1)
