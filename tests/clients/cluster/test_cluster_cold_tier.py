"""Tests the cold tier on three nodes: one copy in the bucket, failovers, shard moves, rebuilds and recovery."""

import contextlib
import time

import pytest

from backups import expunge, folders
from clustered import RECONCILE_SECONDS_MAX, Senders, equal, group_of, leader, nothing_lost_or_doubled
from cold import GRACE_SECONDS, Bucket, collect_garbage, move_out, tier
from cold_mail import (  # noqa: F401
    MIB,
    NO_HISTORY,
    assert_listed_locally,
    bucket,
    config,
    is_readable,
    letters,
    listing,
    only,
    packs_of,
    pause_at,
    read,
    restart,
    s3,
    store,
    sweep,
    wait_idle,
    wait_store,
    with_attachment,
)
from mail import wait_for
from nodes import Cluster
from tenants import Tenant
from test_cluster_move import move, moved, other_shard
from whole_account import cli

pytestmark = pytest.mark.tier("full", "cluster", "slow")


@contextlib.contextmanager
def three_nodes(folder, bucket):
    cluster = Cluster(folder, nodes=3, shards=1, demo=False, config=config(bucket, NO_HISTORY))
    cluster.bucket = bucket
    try:
        wait_idle(cluster.start())
        yield cluster
    finally:
        cluster.stop()
    for node in cluster.nodes:
        cli(node, "check")


@pytest.fixture(scope="module")
def shared_cluster(s3, tmp_path_factory):
    with Bucket(s3) as bucket, three_nodes(tmp_path_factory.mktemp("cold"), bucket) as cluster:
        yield cluster


@pytest.fixture
def own_cluster(bucket, tmp_path):
    with three_nodes(tmp_path, bucket) as cluster:
        yield cluster


def filled(cluster, count=6):
    """Returns a new account and its old messages."""
    account = Tenant(cluster).ann
    return account, store(cluster.nodes[0], account, [*letters(count), with_attachment(2 * MIB)])


def wait_indexed(node):
    wait_for(lambda: time.sleep(0.2) or cli(node, "search-index", "status")["pending_accounts"] == 0, "the search index", 90)


def assert_intact(cluster, account, messages):
    equal(cluster)
    for node in cluster.nodes:
        assert read(node, account) == messages, node.number


def test_mail_is_written_once_and_every_node_serves_it(cluster):
    bucket, (account, messages) = cluster.bucket, filled(cluster)
    before = dict(listing(cluster.nodes[0], account))
    with bucket.counting() as requests:
        move_out(cluster)
    [key] = packs_of(cluster, bucket, account)
    assert [one.operation for one in requests if one.key == key] == ["put", "get"]
    for node in cluster.nodes:
        assert_listed_locally(node, bucket, account, before)
        with bucket.counting() as requests:
            assert read(node, account) == messages
        assert only("get", requests), f"node {node.number} still has a copy"
    equal(cluster)


def test_delivery_continues_through_a_failover_while_the_store_stalls(cluster):
    account, messages = filled(cluster)
    move_out(cluster)
    recipient = Tenant(cluster).ann
    store(cluster.nodes[0], recipient, letters(), "Old")
    victim = leader(cluster, group_of(cluster, recipient))
    others = [node for node in cluster.nodes if node is not victim]
    with cluster.bucket.failing("stall"), Senders(others, recipient) as senders:
        tier(victim, "run", "--no-wait")
        senders.more()
        victim.kill()
        senders.more()
        assert not is_readable(others[0], account)
        victim.start()
        cluster.settle()
    for node in cluster.nodes:
        wait_store(node, is_up=True)
    # After a timeout, the reads of an account fail at once for five seconds.
    wait_for(lambda: time.sleep(0.5) or is_readable(others[0], account), "a read of old mail")
    nothing_lost_or_doubled(cluster, recipient, senders)
    assert_intact(cluster, account, messages)


@pytest.mark.parametrize("step", ["uploaded", "committed"])
def test_the_next_leader_completes_a_move(cluster, step):
    """The first node stops at the failpoint, in a shard that it leads."""
    victim, second, _ = cluster.nodes
    tier(cluster, "run")
    has_arrived = pause_at(victim, step)
    victim.stop()
    victim.start().environment = {}
    def led():
        return [group["group"] for group in cluster.settle().status()["groups"] if group["leader"] == 1 and group["group"].startswith("shard-")]
    group, account = wait_for(led, "a shard for the node", RECONCILE_SECONDS_MAX)[0], Tenant(cluster).ann
    if group_of(cluster, account) != group:
        move(cluster, account, group.removeprefix("shard-"))
    wait_idle(cluster)
    messages = store(second, account, letters())
    tier(second, "run", "--no-wait")
    wait_for(has_arrived, step)
    victim.kill()
    wait_idle(cluster)
    move_out(cluster)
    assert read(second, account) == messages
    victim.start()
    sweep(cluster.settle())
    wait_for(lambda: tier(cluster, "run") and len(packs_of(cluster, cluster.bucket, account)) == 1, "the deletion of the spare pack")
    assert_intact(cluster, account, messages)


def test_a_shard_move_keeps_the_packs_and_overtakes_an_upload(cluster):
    bucket, first, (account, messages) = cluster.bucket, cluster.nodes[0], filled(cluster)
    move_out(cluster)
    packs, uploads = packs_of(cluster, bucket, account), len(only("put", bucket.requests))
    with bucket.failing("stall", "put"):
        messages += store(first, account, letters())
        before = dict(listing(first, account))
        tier(cluster, "run", "--no-wait")
        wait_for(lambda: len(only("put", bucket.requests)) > uploads, "the upload")
        move(cluster, account, to := other_shard(cluster, account))
        moved(cluster, account, to)
    sweep(cluster)
    after = packs_of(cluster, bucket, account)
    assert len(after) == 2 and packs.items() < after.items()
    collect_garbage(cluster)
    for node in cluster.nodes:
        wait_indexed(node)
    restart(cluster)
    for node in cluster.nodes:
        assert_listed_locally(node, bucket, account, before)
    assert_intact(cluster, account, messages)


def test_nothing_moves_while_a_node_cannot_reach_the_bucket(cluster):
    account, blind = Tenant(cluster).ann, cluster.nodes[2]
    right = blind.config_file.read_text()
    blind.stop()
    blind.config_file.write_text(right.replace(cluster.bucket.settings(), ""))
    blind.start().config_file.write_text(right)
    try:
        store(cluster.settle().nodes[0], account, letters())
        assert "node 3" in str(tier(cluster.nodes[0], "run", succeeds=False)["problems"])
        assert not packs_of(cluster, cluster.bucket, account)
    finally:
        blind.stop()


def test_an_absent_node_catches_up_with_a_move_a_recall_and_an_erasure(cluster):
    bucket, (first, _, absent) = cluster.bucket, cluster.nodes
    (account, messages), (erased, _) = filled(cluster), filled(cluster)
    move_out(cluster)
    absent.stop()
    messages += store(first, account, letters())
    move_out(cluster)
    assert tier(cluster, "recall")["messages"] == 0
    with bucket.failing(403, "get"):
        absent.start()
        assert_intact(cluster, account, messages)
    tier(cluster, "resume")
    tier(cluster, "run")
    packs = packs_of(cluster, bucket, erased)
    assert cli(cluster, "erase", "account", erased["username"], "--confirm", erased["username"])["finished_ms"]
    assert packs and not packs.keys() & bucket.packs().keys()
    assert_intact(cluster, account, messages)


def test_a_lost_node_is_rebuilt_without_reading_the_bucket(own_cluster, bucket):
    cluster, first = own_cluster, own_cluster.nodes[0]
    accounts = [filled(cluster, count) for count in (3, 6, 100)]
    before = [dict(listing(first, account)) for account, _ in accounts]
    move_out(cluster)
    cluster.nodes.pop().kill()
    with bucket.counting() as requests:
        wait_for(lambda: first.command("cluster", "leave", "3", "--no-wait", check=False).returncode == 0, "the removal")
        cluster.nodes.append(new := cluster.make(4))
        assert new.join(first.command("cluster", "token").stdout.strip()).returncode == 0
        new.start()
        equal(cluster)
        wait_indexed(new)
    assert not only("get", requests) and not only("put", requests)
    assert restart(cluster) == [0, 0, 0]
    for (account, messages), listed in zip(accounts, before):
        assert_listed_locally(new, bucket, account, listed)
        assert read(new, account) == messages


def recover(node):
    cli(node, "cluster", "recover", "--config", node.config_file, "--yes", "--no-backup")


def start_together(nodes):
    for node in nodes:
        node.launch()
    for node in nodes:
        node.wait_ready()
    wait_idle(nodes[0])


def test_a_recovered_node_takes_the_bucket_from_its_former_cluster(own_cluster, bucket):
    cluster, (account, messages) = own_cluster, filled(own_cluster)
    # The recovery makes it node 1, whose last heartbeat is later than its own.
    *former, survivor = cluster.nodes
    before, location = folders(survivor, account), move_out(cluster)["location"]
    equal(cluster)
    survivor.kill()
    time.sleep(GRACE_SECONDS / 2)
    for node in former:
        node.kill()
    recover(survivor)
    assert folders(survivor.start(), account) == before
    messages += store(survivor, account, letters())
    assert move_out(survivor)["location"] == location
    survivor.stop()

    # The others still have a quorum. To them, the new pack is unreferenced, and the old one becomes so.
    with bucket.counting() as requests:
        start_together(former)
        expunge(former[0], account, "INBOX", "1:*")
        store(former[0], account, letters())
        for _ in range(2):
            assert tier(former[0], "run", succeeds=False)["problems"]
            collect_garbage(former[0])
    assert not only("put", requests) and not only("delete", requests)
    cluster.stop()
    assert read(survivor.start(), account) == messages


def test_only_an_operator_takes_the_packs_from_a_cluster_that_has_run_since_a_recovery(own_cluster, bucket):
    cluster, (account, messages) = own_cluster, filled(own_cluster)
    *live, spare = cluster.nodes
    move_out(cluster)
    equal(cluster)
    cluster.kill()
    recover(spare)
    start_together(live)
    # To the recovered node, this account is unknown.
    newer = Tenant(live[0]).ann
    newer_messages = store(live[0], newer, letters())
    move_out(cluster)
    packs = bucket.packs()
    assert "former member has used" in str(tier(spare.start(), "run", succeeds=False)["problems"])
    tier(spare, "resume", succeeds=False)
    assert read(spare, account) == messages
    tier(live[0], "run", "--verify")
    assert read(live[0], newer) == newer_messages

    for node in live:
        node.kill()
    time.sleep(GRACE_SECONDS)
    tier(spare, "run", succeeds=False)
    assert bucket.packs() == packs
    assert tier(spare, "take-over")["messages"] == len(messages)


def make_copies(cluster, bucket, status, nodes):
    """Restarts nodes as if their originals had run since."""
    for node in nodes:
        node.stop()
    for node in nodes:
        own = (node.data / "store/cold-heartbeat").read_text().split()[1]
        bucket.put(f"{status['location'].split('/', 3)[3]}/owner/node-{own}", b"%d" % (time.time() * 1000 + 3_600_000))
        node.launch()
    for node in nodes:
        node.wait_ready()
    equal(cluster)


def test_no_node_deletes_packs_while_others_are_copies(own_cluster, bucket):
    """In a copied cluster, a node cannot tell that it is a copy if its own original is down."""
    cluster, (account, messages) = own_cluster, filled(own_cluster)
    status = move_out(cluster)
    first, *others = sorted(cluster.nodes, key=lambda node: node.number != status["shards"][0]["node"])
    make_copies(cluster, bucket, status, others)
    # Until now, the cluster may have deleted a pack that a change of the leader had left unused.
    packs = bucket.packs()
    assert packs
    tier(first, "recall", succeeds=False)
    for _ in range(2):
        assert "another copy" in str(tier(first, "run", succeeds=False)["problems"])
        time.sleep(GRACE_SECONDS + 0.5)
    assert bucket.packs() == packs
    tier(first, "take-over")
    assert sweep(cluster)["messages"] == 0 and bucket.packs() == {}
    assert_intact(cluster, account, messages)


def test_one_node_from_an_old_copy_of_its_disk_rejoins_by_itself(own_cluster, bucket):
    cluster, node = own_cluster, own_cluster.nodes[2]
    make_copies(cluster, bucket, move_out(cluster), [node])
    wait_for(lambda: "replaces the original" in node.whole_log(), "the node's take-over", 60)
    wait_store(node, is_up=True)
    account, messages = filled(cluster)
    assert move_out(cluster)["messages"] == len(messages)
    assert_intact(cluster, account, messages)
