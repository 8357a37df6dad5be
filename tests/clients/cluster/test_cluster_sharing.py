"""Repeats the tests of sharing in IMAP and JMAP on a cluster in which no node has the shards of both accounts."""

import itertools

import pytest

from clustered import CONFIG, group_of
from imap_talk import Talk
from jmap import Jmap
from mail import wait_for
from nodes import Cluster
from test_sharing import *  # noqa: F403 (the tests, which then use the fixtures below)
from test_sharing_jmap import *  # noqa: F403

# isort: split
# These come last, because test_sharing_jmap has some of the same names.
from test_sharing import MEMBER, contents, idle, listed, run, text

pytestmark = pytest.mark.tier("full", "cluster")

SPREAD_SECONDS_MAX = 240
NUMBERS = itertools.count()


def holders(cluster):
    """The nodes of each shard."""
    groups = [group for group in cluster.status()["groups"] if group["group"].startswith("shard-")]
    return {group["group"]: [member["node"] for member in group["members"]] for group in groups}


def node_of(cluster, account):
    (number,) = holders(cluster)[group_of(cluster, account)]
    return cluster.nodes[number - 1]


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    made = Cluster(tmp_path_factory.mktemp("sharing"), nodes=3, accounts=48, shards=1, config=CONFIG).start()
    try:
        made.command("cluster", "set", "--replicas", "1", "--auto-rebalance", "false")
        wait_for(lambda: sorted(holders(made).values()) == [[1], [2], [3]], "one shard per node", SPREAD_SECONDS_MAX)
        yield made
    finally:
        made.stop()


@pytest.fixture
def pair(server):
    """Two accounts on different nodes. Each new account goes to the emptiest shard."""
    by_node = {}
    # Automatic rebalancing leaves a difference of up to 32 accounts.
    for _ in range(40):
        address = f"member{next(NUMBERS)}@{server.domain}"
        made = run(server, "account", "create", address, "--quota", "100M")
        account = {"address": address, "username": made["account"]["username"], "password": made["password"]}
        by_node[node_of(server, account).number] = account
        if len(by_node) == 2:
            return list(by_node.values())
    pytest.fail("all new accounts went to one node")


def test_the_loss_of_the_owners_node_loses_no_mail(server, pair, team):
    inbox, far, near = f"{team.root}/INBOX", node_of(server, pair[0]), node_of(server, pair[1])
    team.grant("INBOX", MEMBER)
    with Talk(near, pair[1]) as guest, Talk(near, pair[1]) as waiting:
        guest.append("INBOX", text("stays"))
        guest.select("INBOX")
        waiting.select(inbox)
        idle(waiting)
        far.kill()
        assert waiting.update().startswith(b"* BYE [UNAVAILABLE]")
        guest.no(f'MOVE 1 "{inbox}"', b"[UNAVAILABLE]")
    wait_for(lambda: not near.command("account", "list", check=False).returncode, "a leader")
    client = Jmap(near, pair[1])
    (shared,) = client.shared().values()
    (_, failed), (name, _) = client.request(("Mailbox/get", {"accountId": shared["id"]}), ("Mailbox/get", {}))
    assert (failed["type"], name) == ("serverUnavailable", "Mailbox/get")
    with Talk(near, pair[1]) as guest:
        assert list(listed(guest, 'LIST "" "*INBOX"')) == ["INBOX"]
        guest.select("INBOX")
        far.start()
        wait_for(lambda: guest.command(f'MOVE 1 "{inbox}"')[1].startswith(b"OK"), "the node", SPREAD_SECONDS_MAX)
        assert contents(guest, inbox) == [text("stays")] and contents(guest, "INBOX") == []
