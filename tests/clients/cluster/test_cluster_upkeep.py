"""Tests long-term cluster operation: full or lost disks, expiring certificates, long outages."""

import contextlib
import imaplib
import json
import os
import pathlib
import signal
import subprocess
import time

import pytest

import mail
from api import local
from clock import Clock
from clustered import CONFIG, RECONCILE_SECONDS_MAX, deliver, equal, found, group_of, leader, text
from conftest import needs
from imap_talk import Talk
from mail import wait_for
from nodes import PROGRAM, Cluster, free_port
from test_relay import Relay, queued, send, settings

pytestmark = pytest.mark.tier("full", "cluster")

# The reconciler has checked the leaders of all groups by then.
BALANCE_SECONDS = 7
# Until an item is free that a dead node may have been sending.
CLAIM_SECONDS_MAX = 120


@pytest.fixture
def new_cluster(tmp_path):
    made = []

    def make(nodes=3, config="", **options):
        made.append(Cluster(tmp_path, nodes=nodes, accounts=6, config=CONFIG + config, **options))
        return made[0].start()

    yield make
    made[0].stop()


def leaders(cluster):
    return [group["leader"] for group in cluster.status()["groups"]]


@pytest.mark.skipif(os.geteuid() != 0, reason="mounting needs root")
@needs("mount", "umount")
def test_a_full_disk_does_not_stop_the_others(tmp_path):
    """Regression: the full node stayed leader, so mail for its shards was refused on every node."""
    cluster = Cluster(tmp_path, nodes=3, accounts=6, shards=3, config=CONFIG)
    full, *others = cluster.nodes
    full.data.mkdir()
    if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=768m,mode=700", "tmpfs", full.data]).returncode != 0:
        pytest.skip("no file system can be mounted here")
    try:
        # The first node is the preferred leader of every third shard, and soon gives up the others.
        account = next(account for account in cluster.start().accounts
                       if int(group_of(cluster, account).removeprefix("shard-")) % 3 == 0)
        wait_for(lambda: leader(cluster, group_of(cluster, account)) is full, "the lead", RECONCILE_SECONDS_MAX)
        room = os.statvfs(full.data)
        with open(full.data / "filler", "wb") as filler:
            os.posix_fallocate(filler.fileno(), 0, room.f_bavail * room.f_frsize - (1 << 20))
        wait_for(lambda: not {None, full.number} & set(leaders(cluster)), "other leaders")
        messages, end = [], time.monotonic() + BALANCE_SECONDS
        while time.monotonic() < end:
            messages.append(text(len(messages)))
            deliver(others[len(messages) % 2], account, messages[-1])
            assert full.number not in leaders(cluster)
        assert found(others[0], account) == messages
        wanted = [("full", True), ("active", False), ("active", False)]
        wait_for(lambda: [(node["state"], node["safe_to_stop"]) for node in cluster.status()["nodes"]] == wanted, "word of it")
        (full.data / "filler").unlink()
        wait_for(lambda: full.number in leaders(cluster), "the lead again", RECONCILE_SECONDS_MAX)
        equal(cluster)
    finally:
        subprocess.run(["umount", "--lazy", full.data], check=True)
        for node in cluster.nodes:
            if node.runs:
                node.kill()


def test_a_node_without_a_quorum_fails_promptly(new_cluster):
    """Regression: every write waited at least eight seconds for a leader, even long after quorum
    loss.
    """
    cluster = new_cluster()
    (last, *others), account = cluster.nodes, cluster.accounts[1]
    with Talk(last, account, timeout=60) as talk:
        logged = len(last.whole_log())
        try:
            for node in others:
                node.process.send_signal(signal.SIGSTOP)
            wait_for(lambda: "quorum lost" in last.whole_log()[logged:], "that it is noticed", RECONCILE_SECONDS_MAX)
            assert local(last, "GET", "/health/ready")[0] == 503
            with mail.smtp(last) as client:
                client.ehlo()
                assert client.mail("a@elsewhere.test")[0] == 451
            talk.no("CREATE box", b"[UNAVAILABLE]")
        finally:
            for node in others:
                node.process.send_signal(signal.SIGCONT)
        cluster.settle()
        wait_for(lambda: local(last, "GET", "/health/ready")[0] == 200, "a majority")
        talk.ok("CREATE box")
    deliver(last, account, text("after"))


def test_a_node_does_not_come_back_without_its_store(new_cluster):
    """Regression: the node voted with an empty log, and could elect a replica that lacked
    acknowledged writes.
    """
    cluster = new_cluster()
    for node in cluster.nodes[:2]:
        node.stop()
        store = node.data / "store"
        aside = store.rename(node.folder / "aside")
        store.mkdir()
        node.launch()
        assert node.process.wait(60) == 3 and f"the store of node {node.number} is missing" in node.log()
        store.rmdir()
        assert "is missing" in node.join(cluster.command("cluster", "token").stdout.strip()).stderr
        aside.rename(store)
        node.start()
    equal(cluster)


@needs("gcc")
def test_a_cluster_starts_after_its_certificates_expired(new_cluster, tmp_path):
    clock = Clock(tmp_path)
    cluster = new_cluster(environment=clock.environment)
    cluster.stop()
    clock.advance(days=100)
    for node in cluster.start().nodes:
        assert "mesh certificate renewed" in node.whole_log()
        deliver(node, cluster.accounts[1], text(node.number))
    equal(cluster)


def test_a_dead_node_is_replaced_and_reused_when_it_returns(new_cluster):
    cluster = new_cluster(nodes=4)
    account, messages = cluster.accounts[1], [text(number) for number in range(10)]
    deliver(cluster.any(), account, *messages)
    assert local(cluster, "PATCH", "/api/v1/cluster", {"replace_after_ms": 3000})[0] == 200
    (dead := leader(cluster, group_of(cluster, account))).kill()
    living = {node.number for node in cluster.nodes if node.runs}

    def replaced():
        return all({member["node"] for member in group["members"] if member["voter"]} == living for group in cluster.status()["groups"])

    wait_for(replaced, "three living voters of each group", RECONCILE_SECONDS_MAX)
    assert all(found(node, account) == messages for node in cluster.nodes if node.runs)
    dead.start()
    equal(cluster)

    def read():
        # Shards may still be moving back, which closes sessions.
        with contextlib.suppress(imaplib.IMAP4.error, OSError):
            return found(dead, account)

    assert wait_for(read, "mail by the node that is back", RECONCILE_SECONDS_MAX) == messages


def test_another_node_sends_the_queue_of_one_that_stays_dead(new_cluster):
    port = free_port("127.0.0.1")
    cluster = new_cluster(config=settings(port))
    far = [f"far{number}@elsewhere.test" for number in range(6)]
    account = [send(cluster, [address]) for address in far][0]
    leader(cluster, group_of(cluster, account)).kill()
    relay = Relay(port=port)
    wait_for(lambda: len(relay.messages) >= len(far) and not queued(cluster), "an empty queue", CLAIM_SECONDS_MAX)
    assert sorted(to for _, (to,), _ in relay.messages) == far


def test_rebalance_empties_a_shard(new_cluster):
    cluster = new_cluster()
    for account in cluster.accounts:
        deliver(cluster.any(), account, text(account["username"]))
    shard = group_of(cluster, cluster.accounts[1])
    cluster.command("cluster", "rebalance", "--without", shard.removeprefix("shard-"))
    wait_for(lambda: not cluster.status()["migrations"], "the end of all moves", RECONCILE_SECONDS_MAX)
    for account in cluster.accounts:
        assert group_of(cluster, account) != shard
        assert text(account["username"]) in found(cluster.any(), account)
    equal(cluster)


@pytest.mark.skipif(os.geteuid() != 0, reason="namespaces need root")
@needs("unshare", "ip")
def test_deploy_cluster_starts_and_restarts_three_nodes(tmp_path):
    """Runs in its own network namespace, because the ports are fixed."""
    script, said = pathlib.Path(__file__).parents[3] / "deploy/cluster", tmp_path / "said"
    environment = os.environ | {"ESTAFETTE_PROGRAM": PROGRAM, "ESTAFETTE_CLUSTER": str(tmp_path)}

    def voters():
        status = subprocess.run([PROGRAM, "cluster", "status", "--json", "--data", tmp_path / "node3"], capture_output=True, timeout=60)
        return {sum(member["voter"] for member in group["members"]) for group in json.loads(status.stdout)["groups"]}

    for _ in range(2):
        with open(said, "w") as out:
            running = subprocess.Popen(["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$0"', script], env=environment, stdout=out)
        try:
            wait_for(lambda: "Three nodes are running" in said.read_text(), "three nodes", RECONCILE_SECONDS_MAX)
            wait_for(lambda: voters() == {3}, "three voters", RECONCILE_SECONDS_MAX)
        finally:
            running.terminate()
        assert running.wait(60) == 0
