"""Tests a rolling upgrade under load, and the rebalancing of a cluster that grows.

This program plays the older one, and is held at the cluster format before the cold tier, so the upgrade
brings that tier. test_previous_release.py upgrades from the real previous release.
"""

import json
import time

import pytest

from clustered import CONFIG, RECONCILE_SECONDS_MAX, Senders, advice, configure, deliver, equal, found, nothing_lost_or_doubled, text
from cold import STORAGE, move_out
from cold_mail import MIB, assert_listed_locally, bucket, letters, listing, only, read, s3, store, with_attachment  # noqa: F401
from mail import wait_for
from nodes import Cluster

pytestmark = pytest.mark.tier("full", "cluster")

OLD_FORMAT = 2
COLD_TIER_FORMAT = 3
NEW_FORMAT = 4
# The leader asks for the formats of all nodes twice in this time.
ACTIVATION_SECONDS = 5
# Two shards count as balanced while they differ by at most this many accounts.
GAP = 32


@pytest.fixture
def make_cluster(tmp_path):
    made = []
    yield lambda **options: made.append(Cluster(tmp_path, config=CONFIG + STORAGE, **options)) or made[0]
    for cluster in made:
        cluster.stop()


def install(node, bucket, is_new):
    """Only the new program gets the section `[cold_tier]`, and offers the format that it needs."""
    section = bucket.settings(interval="1s")
    node.config_file.write_text(node.config_file.read_text().replace(section, "") + section * is_new)
    configure(node, f"max_format = {0 if is_new else OLD_FORMAT}")


def report(node, *command):
    return json.loads(node.command(*command, "--json").stdout)


def test_three_nodes_are_upgraded_under_load_and_one_is_rolled_back(bucket, make_cluster):
    cluster = make_cluster(nodes=3, accounts=3, shards=1)
    for node in cluster.nodes:
        install(node, bucket, is_new=False)
    cluster.start()
    first, second, third = cluster.nodes
    assert [node["format"] for node in cluster.status()["nodes"]] == [OLD_FORMAT] * 3
    account, owner = cluster.accounts[1:3]
    old = store(first, owner, [*letters(100), with_attachment(2 * MIB)])
    listed = dict(listing(first, owner))

    with Senders(cluster.nodes, account) as senders:
        def restart(node, is_new):
            wait_for(lambda: advice(cluster.status(), node.number)[0], f"leave to stop node {node.number}")
            node.stop()
            install(node, bucket, is_new)
            senders.more(10)
            node.start()
            cluster.settle()
            senders.more(10)

        restart(first, is_new=True)
        restart(second, is_new=True)
        first.command("store", "compact")
        refused = first.command("cold-tier", "run", check=False)
        assert f"format {COLD_TIER_FORMAT}" in refused.stderr, refused
        restart(first, is_new=False)
        assert read(first, owner) == old and dict(listing(first, owner)) == listed
        restart(third, is_new=True)
        time.sleep(ACTIVATION_SECONDS)
        status = report(third, "cluster", "status")
        assert status["format"] == OLD_FORMAT and [node["format"] for node in status["nodes"]] == [OLD_FORMAT, NEW_FORMAT, NEW_FORMAT], status
        assert bucket.objects() == {}

        restart(first, is_new=True)
        wait_for(lambda: all(report(node, "cluster", "status")["format"] == NEW_FORMAT for node in cluster.nodes), "the new format")
        wait_for(bucket.packs, "the first pack", RECONCILE_SECONDS_MAX)
        senders.more(10)
    assert move_out(cluster)["messages"] == len(old)
    nothing_lost_or_doubled(cluster, account, senders)
    for node in cluster.nodes:
        assert_listed_locally(node, bucket, owner, listed)
        with bucket.counting() as requests:
            assert read(node, owner) == old
        assert only("get", requests), f"node {node.number} still has a copy"
    equal(cluster)


def loads(node):
    return {shard["shard"]: shard["accounts"] for shard in report(node, "status")["shards"]}


def test_a_growing_cluster_rebalances_and_drains_by_itself(make_cluster):
    cluster = make_cluster(nodes=3, accounts=90, shards=1).start()
    first = cluster.nodes[0]
    accounts = cluster.accounts[::9]
    for account in accounts:
        deliver(first, account, text(account["username"]))

    def comes_to_rest(wanted):
        time.sleep(0.5)
        return wanted(loads(first)) and not cluster.status()["migrations"]

    def is_even(now):
        return len(now) == 3 and max(now.values()) - min(now.values()) <= GAP

    wait_for(lambda: comes_to_rest(is_even), "balanced shards", RECONCILE_SECONDS_MAX)
    first.command("cluster", "rebalance", "--without", "2")
    wait_for(lambda: comes_to_rest(lambda now: now[2] == 0), "an empty shard", RECONCILE_SECONDS_MAX)
    first.command("account", "create", f"new@{cluster.domain}")
    assert cluster.status()["draining_shards"] == [2] and loads(first)[2] == 0
    for account in accounts:
        assert found(cluster.any(), account) == [text(account["username"])]
    equal(cluster)
