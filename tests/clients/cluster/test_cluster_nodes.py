"""Tests nodes that change their address or zone, or start from an old copy of their data directory."""

import imaplib
import json
import re
import shlex
import shutil
import smtplib
import subprocess

import pytest

import mail
from api import local, network
from clustered import CONFIG, RECONCILE_SECONDS_MAX, advice, configure, deliver, equal, found, text
from mail import wait_for
from nodes import Cluster, Node, free_port
from reference import ROOT

pytestmark = pytest.mark.tier("full", "cluster")

PASSWORD = "a phrase that is newer"


@pytest.fixture
def three(tmp_path):
    made = Cluster(tmp_path, nodes=3, accounts=2, shards=1, config=CONFIG)
    yield made.start()
    made.stop()


def guide(heading):
    return (ROOT / "docs/guides/cluster.md").read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]


def run_commands(node, section):
    lines = re.findall(r"^ +estafette (.*)", section, re.M)
    assert lines
    for line in lines:
        wait_for(lambda: node.command(*shlex.split(line, comments=True), check=False).returncode == 0, line)


def new_address(node):
    host = f"127.0.1.{node.number}"
    return f"{host}:{free_port(host)}"


def listed(cluster, field):
    return [node[field] for node in cluster.status()["nodes"]]


def waits_for(node):
    """Returns the reason why a node is not ready, or an empty string."""
    status, body = local(node, "GET", "/health/ready")
    return "" if status == 200 else body.get("waiting_for", "a leader")


def refusal(node, account):
    with pytest.raises(imaplib.IMAP4.error) as refused:
        mail.imap(node, account)
    return str(refused.value)


def change_password(node, account):
    def change():
        return node.command("account", "password", account["address"], "--stdin", input=PASSWORD, check=False).returncode == 0

    wait_for(change, "a new password")
    return account | {"password": PASSWORD}


def copy_disk(node):
    subprocess.run(["cp", "-a", "--sparse=always", node.data, node.folder / "copy"], check=True)


def roll_back(node):
    shutil.rmtree(node.data)
    (node.folder / "copy").rename(node.data)


def test_a_node_announces_its_new_address_and_zone(three):
    (first, second, moved), account = three.nodes, three.accounts[1]
    assert local(first, "PATCH", "/api/v1/cluster/nodes/2", {"zone": "by hand"})[0] == 200
    second.stop()
    second.start()
    moved.stop()
    address = new_address(moved)
    configure(moved, f'listen = "{address}"', 'zone = "elsewhere"')
    moved.start()
    wait_for(lambda: (listed(three, "address")[2], listed(three, "zone")[2]) == (address, "elsewhere"), "the change")
    equal(three)
    assert listed(three, "zone") == ["node1", "by hand", "elsewhere"]
    deliver(first, account, text("after"))
    assert not waits_for(moved) and found(moved, account) == [text("after")]


def test_a_node_that_no_leader_reaches_is_not_ready(three):
    (first, _, lost), account = three.nodes, three.accounts[1]
    lost.stop()
    configure(lost, f'advertise = "{new_address(lost)}"', f'listen = "{new_address(lost)}"')
    changed = change_password(first, account)
    lost.start()
    # After three seconds, the probes have also shown that the link is broken.
    reason = waits_for(lost)
    assert "a leader to reach it" in reason or "which leads a group, is broken" in reason, reason
    assert "UNAVAILABLE" in refusal(lost, account)
    for node in first, lost:
        report = json.loads(node.command("cluster", "status", "--json").stdout)
        assert not advice(report, 1)[0] and not advice(report, 2)[0], report
    compared = first.command("cluster", "compare", check=False)
    assert compared.returncode == 1 and "unknown" in compared.stdout and "cannot compare" in compared.stderr, compared
    lost.stop()
    configure(lost, 'advertise = ""')
    lost.start()
    equal(three)
    assert found(lost, changed) == []


def test_all_nodes_move_at_once(three):
    account, section = three.accounts[1], guide("Change an address or a zone")
    deliver(three.nodes[0], account, text("before"))
    three.stop()
    addresses = [new_address(node) for node in three.nodes]
    [setting] = re.findall(r"^peers = .*", section, re.M)
    setting = re.sub(r"192\.0\.2\.(\d):7400", lambda match: addresses[int(match[1]) - 1], setting)
    for node, address in zip(three.nodes, addresses):
        configure(node, f'listen = "{address}"', setting)
    three.start()
    wait_for(lambda: listed(three, "address") == addresses, "the new addresses")
    run_commands(three.nodes[0], section)
    three.stop()
    for node in three.nodes:
        configure(node, "peers = []")
    for node in three.start().nodes:
        assert found(node, account) == [text("before")]


@pytest.mark.parametrize("peers", ['"mx2:7400"', '"2=mx2"', '"two=mx2:7400"', '"2=a:1", "2=b:1"'])
def test_a_malformed_peer_is_refused(tmp_path, peers):
    with pytest.raises(RuntimeError, match="cluster.peers"):
        Node(tmp_path, config=f"[cluster]\npeers = [{peers}]\n").start()


def test_an_old_copy_is_rebuilt_although_nodes_have_joined_since(three):
    (first, _, old), account = three.nodes, three.accounts[1]
    old.stop()
    copy_disk(old)
    old.start()
    for number in 4, 5:
        three.nodes.append(three.make(number))
        assert three.nodes[-1].join(first.command("cluster", "token").stdout.strip()).returncode == 0
        three.nodes[-1].start()
    changed = change_password(three.settle(), account)
    deliver(first, account, text("later"))
    equal(three)
    old.kill()
    roll_back(old)
    refusal(old.start(), account)
    equal(three)
    assert found(old, changed) == [text("later")]
    assert ["is an old copy" in node.whole_log() for node in three.nodes] == [node is old for node in three.nodes]


def test_an_old_copy_neither_votes_nor_serves_until_it_is_rebuilt(three):
    """Only `intact` still has an acknowledged message. The other two must not form a quorum without it."""
    (intact, lagging, old), account = three.nodes, three.accounts[1]
    old.command("config", "set", "cluster.read_only_without_quorum=1h")
    old.stop()
    copy_disk(old)
    old.start()
    changed = change_password(intact, account)
    equal(three)
    lagging.stop()
    deliver(intact, account, text("acknowledged"))
    intact.kill()
    old.kill()
    roll_back(old)
    assert "UNAVAILABLE" in refusal(old.start(), account), "no other node runs that could reveal the rollback"
    lagging.start()
    wait_for(lambda: re.search("is an old copy .* unreachable nodes: 1$", waits_for(old)), "the detection")
    assert "UNAVAILABLE" in refusal(old, account) and "UNAVAILABLE" in refusal(old, changed)
    assert network(old, (account["username"], account["password"]), "GET", "/api/v1/limits")[0] == 503
    assert listed(three, "state")[2] == "rebuilding" and not any(listed(three, "safe_to_stop"))
    for node in old, lagging:
        with pytest.raises(smtplib.SMTPException):
            deliver(node, account, text("without a quorum"))

    intact.start()
    wait_for(lambda: not waits_for(old), "the rebuild", RECONCILE_SECONDS_MAX)
    equal(three)
    run_commands(old, guide("A node starts from an old copy of its disk"))
    assert "AUTHENTICATIONFAILED" in refusal(old, account)
    intact.stop()
    deliver(old, account, text("after"))
    assert found(old, changed) == [text("acknowledged"), text("after")]


def test_all_nodes_return_to_copies_of_different_ages(three):
    account, messages = three.accounts[1], []
    for node in three.nodes:
        messages.append(text(node.number))
        deliver(node, account, messages[-1])
        equal(three)
        node.stop()
        copy_disk(node)
        node.start()
    three.stop()
    for node in three.nodes:
        roll_back(node)
    equal(three.start())
    for node in three.nodes:
        assert found(node, account) == messages
