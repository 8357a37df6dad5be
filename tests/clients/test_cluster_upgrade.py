"""Tests a rolling upgrade under load, and the rebalancing of a cluster that grows.

ESTAFETTE_PREVIOUS_PROGRAM names an older program to upgrade from. Without it, this program plays
the older one by offering only the first cluster format.
"""

import json
import os
import time

import pytest

from clustered import (CONFIG, RECONCILE_SECONDS_MAX, Senders, advice, configure, deliver, equal, found,
                       nothing_lost_or_doubled, text)
from mail import wait_for
from nodes import PROGRAM, Cluster

PREVIOUS = os.environ.get("ESTAFETTE_PREVIOUS_PROGRAM")
# The leader asks for the formats of all nodes twice in this time.
ACTIVATION_SECONDS = 5
# Two shards count as balanced while they differ by at most this many accounts.
GAP = 32


@pytest.fixture
def make_cluster(tmp_path):
    made = []
    yield lambda **options: made.append(Cluster(tmp_path, config=CONFIG, **options)) or made[0]
    for cluster in made:
        cluster.stop()


def install(node, is_new):
    if PREVIOUS:
        node.program = PROGRAM if is_new else PREVIOUS
    else:
        configure(node, f"max_format = {0 if is_new else 1}")


def report(node, *command):
    return json.loads(node.command(*command, "--json").stdout)


def test_three_nodes_are_upgraded_under_load_and_one_is_rolled_back(make_cluster):
    cluster = make_cluster(nodes=3, accounts=2, shards=1)
    for node in cluster.nodes:
        install(node, is_new=False)
    cluster.start()
    first, second, third = cluster.nodes
    account = cluster.accounts[1]

    with Senders(cluster.nodes, account) as senders:
        def restart(node, is_new):
            wait_for(lambda: advice(cluster.status(), node.number)[0], f"leave to stop node {node.number}")
            node.stop()
            install(node, is_new)
            senders.more(10)
            node.start()
            cluster.settle()
            senders.more(10)

        restart(first, is_new=True)
        restart(second, is_new=True)
        first.command("store", "compact")
        refused = first.command("cluster", "set", "--auto-rebalance", "false", check=False)
        assert "format 2" in refused.stderr, refused
        restart(first, is_new=False)
        restart(third, is_new=True)
        time.sleep(ACTIVATION_SECONDS)
        status = report(third, "cluster", "status")
        assert status["format"] == 1 and [node["format"] for node in status["nodes"]] == [1, 2, 2], status

        restart(first, is_new=True)
        wait_for(lambda: all(report(node, "cluster", "status")["format"] == 2 for node in cluster.nodes), "format 2")
        assert not cluster.status()["auto_rebalance"]
        senders.more(10)
    nothing_lost_or_doubled(cluster, account, senders)
    equal(cluster)

    if PREVIOUS:
        stranger = cluster.make(4)
        install(stranger, is_new=False)
        refused = stranger.join(first.command("cluster", "token").stdout.strip())
        assert refused.returncode != 0 and "format 2" in refused.stderr, refused
        first.stop()
        install(first, is_new=False)
        with pytest.raises(RuntimeError, match="format"):
            first.start()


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
