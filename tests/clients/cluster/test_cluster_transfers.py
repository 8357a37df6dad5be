"""Tests that a slow transfer between nodes is awaited, and that a wait for an ill backend node ends."""

import base64
import concurrent.futures
import contextlib
import hashlib
import os
import signal
import smtplib
import time

import pytest

from clustered import CONFIG, RECONCILE_SECONDS_MAX, found, text
from conftest import needs
from ill_nodes import PROGRAMS, MachineCluster
from imap_talk import Talk
from jmap import Jmap
from mail import wait_for
from programs import fixture_needs

pytestmark = pytest.mark.tier("full", "cluster")

# The fixed deadline of a write, which a transfer must outlast.
OUTCOME_SECONDS = 60
SMTP_SECONDS_MAX = 600
# Far more than it takes to notice an ill node, and far less than the timeouts of sessions and requests.
NOTICE_SECONDS_MAX = 60
LINK_BITS_PER_SECOND = 4_000_000
# The longest time that a packet waits at a saturated link.
QUEUE = "200ms"


@pytest.fixture
@fixture_needs(*PROGRAMS)
def cluster(tmp_path):
    """Four nodes, of which each lacks some shards."""
    with contextlib.ExitStack() as cleanup:
        made = MachineCluster(tmp_path, cleanup, nodes=4, accounts=24, config=CONFIG + '[smtp]\nmax_message_size = "1GiB"\n')
        for node in made.nodes:
            # Unlike BBR, the default of Linux fills the queue of a slow link.
            node.machine.run("ip", "route", "change", "10.97.0.0/24", "dev", "eth0", "congctl", "cubic")
        yield made.start()


def shard_of(cluster, account):
    name = "shard-%d" % cluster.nodes[0].ask("account", "show", account["username"])["shard"]
    return next(group for group in cluster.status()["groups"] if group["group"] == name)


def role(node, group):
    if group["leader"] == node.number:
        return "leader"
    return "follower" if any(member["node"] == node.number for member in group["members"]) else "stranger"


def find(cluster, wanted):
    """Returns a node and an account, such that the node has the wanted role in the account's shard."""
    account = cluster.accounts[0]
    group = shard_of(cluster, account)
    return next(node for node in cluster.nodes if role(node, group) == wanted), account


def terms(cluster):
    return [sorted(line for line in node.page("/metrics").splitlines() if line.startswith("estafette_raft_term{")) for node in cluster.nodes]


def settle_leaders(cluster):
    """Waits until the reconciler has spread the leaderships."""
    def is_steady():
        before = terms(cluster)
        time.sleep(10)
        return terms(cluster) == before

    wait_for(is_steady, "steady leaders", 2 * RECONCILE_SECONDS_MAX)


def limit_links(cluster, bits_per_second):
    """Limits the switch's port to each node. A sender cannot see that queue, and so fills it."""
    for node in cluster.nodes:
        cluster.switch.run("tc", "qdisc", "replace", "dev", f"port{node.number}", "root", "tbf",
                           "rate", f"{bits_per_second}bit", "burst", "16kb", "latency", QUEUE)


def message_lasting(seconds):
    """A message whose transfer takes at least this long, however well it is compressed."""
    content = os.urandom(LINK_BITS_PER_SECOND // 8 * seconds)
    return text("large", base64.encodebytes(content).replace(b"\n", b"\r\n"))


def send(node, account, message):
    with node.machine.network(), smtplib.LMTP(*node.address("lmtp"), timeout=SMTP_SECONDS_MAX) as client:
        client.sendmail("a@elsewhere.test", [account["address"]], message)


@pytest.mark.tier("long", "cluster")
@needs("tc")
@pytest.mark.parametrize("wanted", ["leader", "follower", "stranger"])
def test_a_slow_transfer_is_awaited_and_causes_no_election(cluster, wanted):
    settle_leaders(cluster)
    node, account = find(cluster, wanted)
    before = terms(cluster)
    assert all(before)
    limit_links(cluster, LINK_BITS_PER_SECOND)
    message = message_lasting(OUTCOME_SECONDS + 5)
    began = time.monotonic()
    send(node, account, message)
    print(f"{len(message)} bytes took {time.monotonic() - began:.0f} s")
    assert time.monotonic() - began > OUTCOME_SECONDS
    limit_links(cluster, 1000 * LINK_BITS_PER_SECOND)
    assert terms(cluster) == before
    with node.machine.network():
        stored = found(node, account)
    assert [hashlib.sha256(one).digest() for one in stored] == [hashlib.sha256(message).digest()]


@pytest.mark.tier("long", "cluster")
@needs("tc")
def test_a_transfer_that_stops_advancing_is_deferred(cluster):
    node, account = find(cluster, "stranger")
    limit_links(cluster, LINK_BITS_PER_SECOND)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        sending = pool.submit(send, node, account, message_lasting(OUTCOME_SECONDS))
        time.sleep(20)
        with node.dropping("ip protocol tcp"):
            error = sending.exception(3 * OUTCOME_SECONDS)
    assert 400 <= error.smtp_code < 500, error


@contextlib.contextmanager
def frozen_process(node):
    node.process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        node.process.send_signal(signal.SIGCONT)


@pytest.mark.parametrize("fault", [frozen_process, lambda node: node.frozen_disk()], ids=["process", "disk"])
def test_a_session_on_a_frozen_backend_ends_and_is_served_elsewhere(cluster, fault):
    entry, account = find(cluster, "stranger")
    backend, _ = find(cluster, "follower")
    other, _ = find(cluster, "leader")

    def is_on_backend(count):
        lines = backend.page("/metrics").splitlines()
        return sum(float(line.split()[-1]) for line in lines if line.startswith("estafette_mesh_streams{")) >= count

    with entry.machine.network():
        # The entry node takes the replicas in turn.
        for _ in range(20):
            talk = Talk(entry, account, timeout=NOTICE_SECONDS_MAX)
            if is_on_backend(1):
                break
        talk.select("INBOX")
        talk.start("IDLE")
        assert talk.response().startswith(b"+")
        with fault(backend):
            # A disk shows that it has stalled only when something is written.
            send(other, account, text("first"))
            while b"EXISTS" in (response := talk.response()) or b"RECENT" in response:
                pass
            assert response.startswith(b"* BYE [UNAVAILABLE]"), response
            for _ in range(6):
                assert found(entry, account) == [text("first")]
                assert Jmap(entry, account).subjects() == ["first"]
