"""Repeats the tests of shared folders on a cluster in which no node has the shards of both accounts."""

import pytest

from clustered import CONFIG, group_of
from imap_talk import Talk
from mail import wait_for
from nodes import Cluster
from test_sharing import *  # noqa: F403 (the tests, which then use the fixtures below)
from test_sharing import MEMBER, contents, idle, listed, text

SPREAD_SECONDS_MAX = 240


def holders(cluster):
    """The nodes of each shard."""
    groups = [group for group in cluster.status()["groups"] if group["group"].startswith("shard-")]
    return {group["group"]: [member["node"] for member in group["members"]] for group in groups}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    made = Cluster(tmp_path_factory.mktemp("sharing"), nodes=3, accounts=48, shards=1, config=CONFIG).start()
    try:
        made.command("cluster", "set", "--replicas", "1")
        wait_for(lambda: sorted(holders(made).values()) == [[1], [2], [3]], "one shard per node", SPREAD_SECONDS_MAX)
        made.unused = made.accounts[1:]
        yield made
    finally:
        made.stop()


@pytest.fixture
def pair(server):
    """An owner whose shard is on the third node, and a guest on the second."""
    shard_on = {nodes[0]: name for name, nodes in holders(server).items()}
    accounts = server.unused.pop(), server.unused.pop()
    for account, node in zip(accounts, (3, 2)):
        if group_of(server, account) != shard_on[node]:
            server.command("cluster", "migrate", account["username"], "--to", shard_on[node].removeprefix("shard-"))
            wait_for(lambda: group_of(server, account) == shard_on[node], "the migration", SPREAD_SECONDS_MAX)
    return accounts


def test_the_loss_of_the_owners_node_loses_no_mail(server, pair, team):
    inbox, far = f"{team.root}/INBOX", server.nodes[2]
    team.grant("INBOX", MEMBER)
    with Talk(server.nodes[1], pair[1]) as guest, Talk(server.nodes[0], pair[1]) as waiting:
        guest.append("INBOX", text("stays"))
        guest.select("INBOX")
        waiting.select(inbox)
        idle(waiting)
        far.kill()
        assert waiting.update().startswith(b"* BYE [UNAVAILABLE]")
        guest.no(f'MOVE 1 "{inbox}"', b"[UNAVAILABLE]")
    wait_for(lambda: not server.nodes[1].command("account", "list", check=False).returncode, "a leader")
    with Talk(server.nodes[1], pair[1]) as guest:
        assert list(listed(guest, 'LIST "" "*INBOX"')) == ["INBOX"]
        guest.select("INBOX")
        far.start()
        wait_for(lambda: guest.command(f'MOVE 1 "{inbox}"')[1].startswith(b"OK"), "the node", SPREAD_SECONDS_MAX)
        assert contents(guest, inbox) == [text("stays")] and contents(guest, "INBOX") == []
