"""Tests that one replica indexes a message, and that the others get the segment."""

import pytest

from api import metrics
from clustered import CONFIG, deliver, group_of, leader, text
from mail import imap, wait_for
from nodes import Cluster
from test_cluster_move import move, other_shard
from test_search_index import BATCH, search, status

pytestmark = pytest.mark.tier("full", "cluster")


@pytest.fixture
def three_nodes(tmp_path):
    cluster = Cluster(tmp_path, nodes=3, accounts=2, shards=1, config=CONFIG)
    try:
        yield cluster.start()
    finally:
        cluster.stop()


def count(node, name):
    return metrics(node).get(f"estafette_search_{name}_messages_total", 0)


def letters(first, number):
    return [text(f"letter {one}", b"The word zq%dx is rare.\r\n" % one) for one in range(first, first + number)]


def wait_indexed(nodes, account, messages):
    def is_done(node):
        # A node that has just started refuses the command until it serves the shard.
        selection = ("--account", account["address"])
        if node.command("search-index", "status", *selection, check=False).returncode:
            return False
        index = status(node, *selection)
        return (index["pending_accounts"], index["indexed_messages"]) == (0, messages)

    for node in nodes:
        wait_for(lambda node=node: is_done(node), f"the index of node {node.number}", 90)


def read_by_search(node, account, number):
    """Searches for the word of one letter, and returns the number of messages that the node has read."""
    with imap(node, account) as client:
        client.select()
        before = count(node, "scanned")
        assert search(client, "BODY", f"zq{number}x") == {number}
        return count(node, "scanned") - before


def test_mail_is_indexed_once_and_searched_as_fast_after_a_failover(three_nodes):
    cluster = three_nodes
    account = cluster.accounts[1]
    group = group_of(cluster, account)
    deliver(cluster.any(), account, *letters(1, BATCH))
    wait_indexed(cluster.nodes, account, BATCH)
    counts = sorted((count(node, "indexed"), count(node, "received")) for node in cluster.nodes)
    assert counts == [(0, BATCH), (0, BATCH), (BATCH, 0)]
    # These wait for their batch.
    deliver(cluster.any(), account, *letters(BATCH + 1, 3))
    victim = leader(cluster, group)
    others = [node for node in cluster.nodes if node is not victim]
    assert read_by_search(victim, account, 7) == 3

    victim.kill()
    wait_for(lambda: leader(cluster, group) is not victim, "a new leader", 60)
    assert [read_by_search(node, account, 7) for node in others] == [3, 3]
    before = sum(count(node, "indexed") for node in others)
    deliver(others[0], account, *letters(BATCH + 4, BATCH - 3))
    wait_indexed(others, account, 2 * BATCH)
    assert sum(count(node, "indexed") for node in others) - before == BATCH

    # The counters of the node begin anew.
    victim.start()
    wait_indexed([victim], account, 2 * BATCH)
    assert count(victim, "indexed") == 0 and count(victim, "received") >= BATCH
    cluster.settle()
    assert read_by_search(victim, account, BATCH + 7) == 0


def test_an_update_indexes_the_rest_once(three_nodes):
    cluster = three_nodes
    account = cluster.accounts[1]
    deliver(cluster.any(), account, *letters(1, 5))
    assert [read_by_search(node, account, 2) for node in cluster.nodes] == [5, 5, 5]
    for node in cluster.nodes:
        assert node.command("search-index", "update", "--account", account["address"]).stdout == "accounts queued for an update: 1\n"
    wait_indexed(cluster.nodes, account, 5)
    assert sum(count(node, "indexed") for node in cluster.nodes) == 5
    assert [read_by_search(node, account, 2) for node in cluster.nodes] == [0, 0, 0]


def test_an_account_that_has_migrated_is_indexed_once_more(three_nodes):
    cluster = three_nodes
    account = cluster.accounts[1]
    deliver(cluster.any(), account, *letters(1, BATCH))
    wait_indexed(cluster.nodes, account, BATCH)
    before = sum(count(node, "indexed") for node in cluster.nodes)
    move(cluster, account, other_shard(cluster, account))
    wait_indexed(cluster.nodes, account, BATCH)
    assert sum(count(node, "indexed") for node in cluster.nodes) - before == BATCH
    assert [read_by_search(node, account, 7) for node in cluster.nodes] == [0, 0, 0]
