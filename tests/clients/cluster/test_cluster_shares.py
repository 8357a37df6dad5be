"""Tests the share of a proxied session, and the report on a customer's use of its shares."""

import contextlib

import pytest

from clustered import CONFIG, group_of
from hostile import dial, log_in, try_login
from mail import wait_for
from nodes import Cluster
from tenants import console

pytestmark = pytest.mark.tier("full", "cluster")

REPLICAS = 3


@pytest.fixture
def cluster(tmp_path):
    config = f"{CONFIG}\n[sessions]\nmax_per_account = 1\n"
    made = Cluster(tmp_path, nodes=REPLICAS + 2, accounts=1, config=config).start()
    yield made
    made.stop()


def test_a_proxied_session_counts_on_both_of_its_nodes(cluster):
    [account] = cluster.accounts
    [group] = [one for one in cluster.status()["groups"] if one["group"] == group_of(cluster, account)]
    numbers = {member["node"] for member in group["members"]}
    replicas = [node for node in cluster.nodes if node.number in numbers]
    front, other = [node for node in cluster.nodes if node.number not in numbers]
    [customer] = console(front, "GET", "/customers")["items"]

    def report():
        return console(front, "GET", f"/customers/{customer['name']}/connections")

    def busy_nodes():
        return {one["node"] for one in report()["nodes"] if one["sessions"]["used"]}

    def answer(node):
        with dial(node, "imaps") as wire:
            return try_login(wire, "imap", account["username"], account["password"])

    with contextlib.ExitStack() as held:
        log_in(held.enter_context(dial(front, "imaps")), "imap", account)
        [backend] = busy_nodes() - {front.number}
        assert backend in numbers and front.number in busy_nodes()
        for node in replicas:
            if node.number == backend:
                assert b"sessions for this account" in answer(node)
            else:
                log_in(held.enter_context(dial(node, "imaps")), "imap", account)
        # The other node has room, but no replica has.
        assert answer(other).startswith(b"l NO [UNAVAILABLE] Maximum number of sessions for this account")
    wait_for(lambda: not busy_nodes(), "the end of the sessions")
    assert answer(other).startswith(b"l OK")
    other.stop()
    assert report()["unreachable_nodes"] == [other.number]
    assert "nodes not responding" in front.command("customer", "show", customer["name"]).stdout
