"""Traffic shaping: providers and their limits, fairness, dead destinations, slow-down and pools."""

import asyncio
import collections
import json
import signal
import socket
import time

import pytest

from internet import txt
from internet_hosts import Receiver
from mail import lmtp, submission, wait_for
from tenants import Tenant

pytestmark = pytest.mark.tier("default", "any_driver")

CONFIG = """
[[shaping.providers]]
name = "big"
mx = ["big.test"]
connections = 2
messages_per_connection = 4

[[shaping.providers]]
name = "narrow"
mx = ["narrow.test"]
connections = 1

[[shaping.providers]]
name = "paced"
mx = ["paced.test"]
messages_per_minute = 240

[[shaping.pools]]
name = "shop"
ipv4 = "192.0.2.101"
ehlo = "one.provider.test"

[[shaping.pools]]
name = "shop"
ipv4 = "192.0.2.102"
ehlo = "two.provider.test"

[[shaping.pools]]
name = "forwards"
ipv4 = "192.0.2.103"
ehlo = "forwards.provider.test"

[shaping]
forward_pool = "forwards"
"""
REPUTATION = "421 4.7.28 Our system has detected an unusual rate of unsolicited mail from your DKIM domain"


class Gated(Receiver):
    """Answers no message while it `is_closed`, and counts its simultaneous connections."""

    is_closed, peak, waiting = False, 0, 0

    def __init__(self, internet):
        self.ended, self.times = set(), []
        super().__init__(internet.loop, internet.address())
        internet.cleanup.callback(self.stop)

    async def handle_MAIL(self, *arguments):
        now_open = [session for session in self.sessions if session.transport and session not in self.ended]
        self.peak = max(self.peak, len(now_open))
        self.times.append(time.monotonic())
        return await super().handle_MAIL(*arguments)

    async def handle_DATA(self, *arguments):
        self.waiting += 1
        while self.is_closed:
            await asyncio.sleep(0.01)
        self.waiting -= 1
        return await super().handle_DATA(*arguments)

    async def handle_QUIT(self, server, *_):
        self.ended.add(server)
        return "221 Bye"


@pytest.fixture(scope="module")
def hosts(internet):
    """A receiver for each of these domains. `a.big.test` and `b.big.test` have their own MX names."""
    hosts = {name: Gated(internet) for name in "big narrow paced tarpit fast wary pools reload".split()}
    with internet.batch():
        for name, host in hosts.items():
            internet.zone(f"{name}.test", f"""@ MX 10 mx
                                              a MX 10 mxa
                                              b MX 10 mxb
                                              same MX 10 mx
                                              mx A {host.address}
                                              mxa A {host.address}
                                              mxb A {host.address}""", "unsigned")
    return hosts


@pytest.fixture(scope="module")
def node(internet, hosts):
    return internet.server(CONFIG, count=1)


@pytest.fixture(scope="module")
def cluster(internet, hosts):
    """Three nodes that each lead a shard with an account, and one such account for each."""
    cluster = internet.server(CONFIG, count=3, accounts=6, shards=3, public="192.0.2.11")

    def leaders():
        return [group["leader"] for group in cluster.status()["groups"] if group["group"].startswith("shard-")]

    # The accounts are in the shards that the first node began with.
    wait_for(lambda: leaders()[:3] == [2, 3, 1], "a shard leader on every node", 60)
    return cluster


def send(server, *envelopes, account=0):
    """Submits one message for each recipient, or list of recipients."""
    account = server.accounts[account]
    with submission(server, account) as client:
        for to in envelopes:
            client.sendmail(account["address"], to, f"From: {account['address']}\r\nSubject: shaped\r\n\r\nText\r\n")


def send_from_all(cluster, to, each):
    for account in range(len(cluster.accounts)):
        send(cluster, *[to] * each, account=account)
    return each * len(cluster.accounts)


def destination(server, name):
    listed = json.loads(server.command("queue", "destinations", "--json").stdout)
    return next((one for one in listed if one["name"] == name), {})


def reset(host):
    host.messages.clear()
    host.times.clear()
    host.peak = 0
    return host


def test_the_domains_of_a_provider_share_its_limits(node, hosts):
    big = hosts["big"]
    big.is_closed = True
    send(node, *["x@a.big.test"] * 9, *["x@b.big.test"] * 3)
    wait_for(lambda: big.waiting == 2 and destination(node, "big")["waiting_domains"] == ["a.big.test", "b.big.test"])
    assert destination(node, "big")["connections"] == 2
    assert "2 of 2" in node.command("queue", "destinations").stdout
    big.is_closed = False
    big.wait(12)
    per_connection = collections.Counter(message.connection for message in big.messages)
    assert big.peak == 2 and 1 < max(per_connection.values()) <= 4, per_connection


def test_a_connection_is_closed_after_its_share_of_messages(node, hosts):
    big = reset(hosts["big"])
    big.is_closed = True
    send(node, *["x@big.test"] * 12)
    big.is_closed = False
    big.wait(12)
    assert max(collections.Counter(message.connection for message in big.messages).values()) == 4


def test_accounts_take_turns_on_a_reused_connection(node, hosts):
    narrow = hosts["narrow"]
    narrow.is_closed = True
    send(node, *["bulk@narrow.test"] * 30)
    send(node, "single@same.narrow.test", account=1)
    wait_for(lambda: "same.narrow.test" in destination(node, "narrow")["waiting_domains"])
    narrow.is_closed = False
    narrow.wait(31)
    assert [message.recipients for message in narrow.messages].index(["single@same.narrow.test"]) <= 2
    assert narrow.connections == 1


def test_a_tarpit_delays_no_other_recipient(node, hosts):
    tarpit, fast = hosts["tarpit"], hosts["fast"]
    tarpit.is_closed = True
    send(node, *[["x@tarpit.test", "x@fast.test"]] * 25)
    fast.wait(25)
    wait_for(lambda: tarpit.waiting == 10)
    tarpit.is_closed = False
    tarpit.wait(25)
    assert (tarpit.peak, len(fast.messages)) == (10, 25)


def test_a_dead_destination_is_suspended_until_a_retry(internet, node, hosts):
    dead = internet.mail_domain("dead.test", state="unsigned", certificate=None)
    dead.stop()
    fast = reset(hosts["fast"])
    send(node, *["x@dead.test"] * 20, "x@fast.test")
    fast.wait(1)
    [suspended] = wait_for(lambda: destination(node, "mx.dead.test").get("unreachable"))
    assert suspended["destination"] == "dead.test" and suspended["reply"].startswith("451 4.4.1")
    dead.start()
    node.command("queue", "retry", "--destination", "dead.test")
    dead.wait(20)


def test_a_reputation_deferral_slows_the_sender_down(node, hosts):
    wary = hosts["wary"]
    wary.replies["RCPT"] = lambda to: {"grey@wary.test": "450 4.2.0 Greylisted", "first@wary.test": REPUTATION}.get(to)
    send(node, "grey@wary.test", "x@wary.test")
    wary.wait(1)
    assert destination(node, "mx.wary.test").get("slow_down") is None
    send(node, "first@wary.test")
    slowed = wait_for(lambda: destination(node, "mx.wary.test").get("slow_down"))
    assert slowed["reply"] == REPUTATION and "slowed down after a reputation deferral" in node.log()
    send(node, "x@same.wary.test", "x@wary.test")
    wait_for(lambda: len(destination(node, "mx.wary.test")["waiting_domains"]) == 2)
    assert (slowed["scope"], slowed["messages_per_minute"]) == ("sender", 8)
    node.command("queue", "resume", "mx.wary.test")
    wary.wait(3)
    assert node.command("queue", "resume", "mx.wary.test", check=False).returncode != 0


def test_the_rate_of_a_provider(node, hosts):
    paced = hosts["paced"]
    begin = time.monotonic()
    send(node, *["x@paced.test"] * 4)
    paced.wait(4)
    assert paced.times[-1] - begin >= 3 * 0.25


def test_new_limits_apply_after_a_reload(node, hosts):
    host = hosts["reload"]
    node.configure('[[shaping.providers]]\nname = "new"\nmx = ["reload.test"]\nconnections = 3')
    node.process.send_signal(signal.SIGHUP)
    wait_for(lambda: "settings and certificates reloaded" in node.log())
    host.is_closed = True
    send(node, *["x@reload.test"] * 8)
    wait_for(lambda: host.waiting == 3)
    host.is_closed = False
    host.wait(8)
    assert host.peak == 3


def test_pools_have_their_own_addresses_and_names(node, hosts):
    host = hosts["pools"]
    send(node, "x@pools.test")
    assert (host.wait(1).client, host.wait(1).ehlo) == (node.public, node.hostname)

    node.command("domain", "sending", node.domain, "--pool", "shop")
    host.is_closed = True
    send(node, "x@pools.test", "x@pools.test")
    wait_for(lambda: host.waiting == 2)
    host.is_closed = False
    host.wait(3)
    assert {(message.client, message.ehlo) for message in host.messages[1:]} == {
        ("192.0.2.101", "one.provider.test"), ("192.0.2.102", "two.provider.test")}

    node.command("alias", "create", f"away@{node.domain}", "x@pools.test")
    with lmtp(node) as client:
        client.sendmail("someone@fast.test", f"away@{node.domain}", "From: someone@fast.test\r\n\r\nText\r\n")
    assert (host.wait(4).client, host.wait(4).ehlo) == ("192.0.2.103", "forwards.provider.test")

    assert "no such pool" in node.command("domain", "sending", node.domain, "--pool", "absent", check=False).stderr
    reloads = node.log().count("settings and certificates reloaded")
    node.configure('[[shaping.pools]]\nname = "forwards"\nipv4 = "192.0.2.103"')
    node.process.send_signal(signal.SIGHUP)
    wait_for(lambda: node.log().count("settings and certificates reloaded") > reloads)
    send(node, "waits@pools.test")
    wait_for(lambda: "pool 'shop' is not configured" in node.log())
    node.command("domain", "sending", node.domain, "--no-pool")


@pytest.mark.tier("full", "any_driver")
def test_a_customer_moves_to_another_pool_with_its_queued_mail(internet):
    host = internet.mail_domain("moved.test", state="unsigned")
    node = internet.server(CONFIG, count=1, hostname="moved.provider.test", public="192.0.2.29")
    own, other, shop = node.accounts[0], Tenant(node), {"192.0.2.101", "192.0.2.102"}
    node.command("domain", "sending", node.domain, "--pool", "forwards")
    node.command("alias", "create", f"away@{node.domain}", "forwarded@moved.test")
    node.command("sender", "hold", own["address"])
    send(node, "queued@moved.test")
    assert "no such pool" in node.command("customer", "sending", node.domain, "--pool", "absent", check=False).stderr
    assert "shop" in node.command("customer", "sending", node.domain, "--pool", "shop").stdout
    assert "shop (of the customer)" in node.command("domain", "sending", node.domain).stdout
    node.command("customer", "change", node.domain, "--rename", "doubtful")
    node.command("sender", "release", own["address"])
    with lmtp(node) as client:
        client.sendmail("someone@moved.test", f"away@{node.domain}", "From: someone@moved.test\r\n\r\nText\r\n")
    for account, to in ((own, "null"), (other.ann, "other")):
        with submission(node, account) as client:
            client.sendmail("", f"{to}@moved.test", f"From: {account['address']}\r\n\r\nText\r\n")
    host.wait(4)
    assert {message.recipients[0].split("@")[0]: message.client in shop for message in host.messages} == {
        "queued": True, "forwarded": True, "null": True, "other": False}
    node.command("customer", "sending", "doubtful", "--no-pool")
    send(node, "back@moved.test")
    assert host.wait(5).client == "192.0.2.103"


@pytest.mark.tier("full", "any_driver")
def test_a_returned_bounce_does_not_use_the_pool_of_the_domain_that_it_names(internet):
    host = internet.mail_domain("returned.test", state="unsigned")
    config = CONFIG.replace('forward_pool = "forwards"', "")
    node = internet.server(config, count=1, hostname="srs.provider.test", public="192.0.2.21")
    node.command("domain", "sending", node.domain, "--pool", "forwards")
    node.command("alias", "create", f"away@{node.domain}", "x@returned.test")
    with lmtp(node) as client:
        client.sendmail("someone@returned.test", f"away@{node.domain}", "From: someone@returned.test\r\n\r\nText\r\n")
        assert host.wait(1).ehlo == "forwards.provider.test"
        client.sendmail("", host.wait(1).sender, "From: MAILER-DAEMON@returned.test\r\n\r\nText\r\n")
    assert host.wait(2).ehlo == node.hostname


@pytest.mark.tier("full", "any_driver")
def test_a_stalling_policy_host_does_not_hold_up_the_provider(internet, hosts):
    host, address = Gated(internet), internet.address()
    with internet.batch():
        internet.set("shared.narrow.test", "A", host.address)
        for name in ("stalling", "prompt"):
            internet.zone(f"{name}.test", f"@ MX 10 shared.narrow.test.\nmta-sts A {address}", "unsigned")
    config = CONFIG + '[delivery]\nmta_sts_timeout = "10m"\n'
    node = internet.server(config, count=1, hostname="sts.provider.test", public="192.0.2.22")
    send(node, "first@stalling.test")
    host.wait(1)
    with socket.create_server((address, 443)) as listener:
        listener.settimeout(60)
        internet.set("_mta-sts.stalling.test", "TXT", txt("v=STSv1; id=1"))
        send(node, "second@stalling.test")
        with listener.accept()[0]:
            send(node, "x@prompt.test")
            assert host.wait(2).recipients == ["x@prompt.test"]


@pytest.mark.tier("full", "cluster")
@pytest.mark.parametrize("name, limit", [("narrow", 1), ("big", 2)])
def test_cluster_connection_limits(cluster, hosts, name, limit):
    host = reset(hosts[name])
    # Connections of the single node, which has limits of its own, do not count.
    host.ended.update(host.sessions)
    host.is_closed = True
    count = send_from_all(cluster, f"x@{name}.test", 4)
    wait_for(lambda: host.waiting == limit)
    host.is_closed = False
    host.wait(count)
    assert host.peak == limit and len({message.ehlo for message in host.messages}) > limit


@pytest.mark.tier("full", "cluster")
def test_cluster_rate(cluster, hosts):
    paced = reset(hosts["paced"])
    begin = time.monotonic()
    count = send_from_all(cluster, "x@paced.test", 3)
    paced.wait(count)
    # Each node may be one message ahead.
    assert paced.times[-1] - begin >= (count - 3) * 0.25


@pytest.mark.tier("full", "cluster")
def test_cluster_slow_down(cluster, hosts):
    wary = reset(hosts["wary"])
    wary.replies["RCPT"] = lambda to: REPUTATION if to == "first@wary.test" else None
    send(cluster, "first@wary.test")
    wait_for(lambda: all("slowed down after a reputation deferral" in node.log() for node in cluster.nodes))
    count = send_from_all(cluster, "x@wary.test", 1)
    wait_for(lambda: destination(cluster, "mx.wary.test")["waiting_domains"])
    wait_for(lambda: "is slowed down" in cluster.command("queue", "list", "--json").stdout)
    assert len(wary.messages) < count
    cluster.command("queue", "resume", "mx.wary.test")
    wary.wait(count)
