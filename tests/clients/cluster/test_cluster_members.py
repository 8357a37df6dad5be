"""Tests cluster membership: join tokens, foreign nodes, and adding and removing nodes."""

import base64
import imaplib
import json
import re
import socket
import ssl
import struct
import time

import pytest

import mail
from api import local
from clustered import CONFIG, RECONCILE_SECONDS_MAX, deliver, equal, found, text
from mail import wait_for
from nodes import LOOK_SECONDS, Cluster, Node

pytestmark = pytest.mark.tier("full", "cluster")

PREFIX = "estafette-join-1."
# A token begins with the cluster, the authority's fingerprint and the secret; then come addresses.
# Two bytes of CBOR precede each of the three.
CLUSTER_AT, AUTHORITY_AT, ADDRESSES_AT = 2, 2 + 16 + 2, 2 + 16 + 2 + 32 + 2 + 32
# The version of the mesh protocol, the purpose of a joining node, and the kinds of frames.
VERSION, JOINING = 4, 3
HELLO, BYE, JOIN, RESPONSE = 1, 2, 3, 5


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    made = Cluster(tmp_path_factory.mktemp("members"), nodes=3, accounts=6, config=CONFIG).start()
    yield made
    made.stop()


@pytest.fixture
def stranger(tmp_path):
    """A node with an empty data directory that has not joined a cluster."""
    node = Node(tmp_path, accounts=1, config=CONFIG, number=4)
    yield node
    node.stop()


def new_token(cluster):
    return cluster.command("cluster", "token").stdout.strip()


def parts(token):
    """The bytes of a token."""
    coded = token.removeprefix(PREFIX)
    return base64.urlsafe_b64decode(coded + "=" * (-len(coded) % 4))


def joined(parts):
    return PREFIX + base64.urlsafe_b64encode(parts).decode().rstrip("=")


def refused(node, token, words):
    """Asserts that the join fails with a one-line reason and leaves no membership state."""
    done = node.join(token)
    assert done.returncode == 1, (done.stdout, done.stderr)
    assert done.stderr.startswith("error: ") and done.stderr.count("\n") == 1, done.stderr
    assert re.search(words, done.stderr), done.stderr
    assert not (node.data / "cluster").exists() and not (node.data / "store").exists()


def member_ids(cluster):
    return [node["id"] for node in cluster.status()["nodes"]]


def test_damaged_tokens_are_refused(cluster, stranger):
    token = new_token(cluster)
    whole = parts(token)
    for damaged in ("", "nonsense", PREFIX, token[:-20], token.upper(), token.replace("join-1", "join-9"), token + "!"):
        refused(stranger, damaged, "invalid join token")
    # The secret of nobody, an authority of nobody, a cluster of nobody.
    secret = whole[:ADDRESSES_AT - 1] + bytes([whole[ADDRESSES_AT - 1] ^ 1]) + whole[ADDRESSES_AT:]
    refused(stranger, joined(secret), "unknown join token")
    authority = whole[:AUTHORITY_AT] + bytes([whole[AUTHORITY_AT] ^ 1]) + whole[AUTHORITY_AT + 1:]
    refused(stranger, joined(authority), "authority|certificate|cluster")
    refused(stranger, joined(whole[:CLUSTER_AT] + bytes([whole[CLUSTER_AT] ^ 1]) + whole[CLUSTER_AT + 1:]), "cluster")
    assert member_ids(cluster) == [1, 2, 3]


def test_an_expired_token_is_refused(cluster, stranger):
    status, answer = local(cluster, "POST", "/api/v1/cluster/tokens", {"valid_ms": 1})
    assert status in (200, 201), answer
    refused(stranger, answer["token"], "has expired")
    assert member_ids(cluster) == [1, 2, 3]


def request_join(address, token, public_key, retry_secret, advertised=b"127.0.0.9:1"):
    """Sends a join request over the mesh. Returns the kind and the body of the last frame."""
    whole, (host, port) = parts(token), address.rsplit(":", 1)
    hello = struct.pack(">BHHB16sQIII", 1, VERSION, VERSION, JOINING, whole[CLUSTER_AT:], 0, 65536, 1, 0)
    key, string = lambda value: b"\x58\x20" + value, lambda value: bytes([0x60 + len(value)]) + value
    # A CBOR array of the format, the token's secret, the key, the address, the zone and the retry secret.
    request = (b"\x86\x18\xff" + key(whole[ADDRESSES_AT - 32:ADDRESSES_AT]) + key(public_key) + string(advertised)
               + string(b"zone") + key(retry_secret))
    context = ssl.create_default_context()
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    with context.wrap_socket(socket.create_connection((host, int(port)), 30)) as tls, tls.makefile("rb") as reader:
        for kind, body in (HELLO, hello), (JOIN, request):
            tls.sendall(struct.pack(">IBQ", 9 + len(body), kind, 0) + body)
            length, kind, _ = struct.unpack(">IBQ", reader.read(13))
            body = reader.read(length - 9)
    return kind, body


def test_a_replayed_join_yields_neither_the_data_key_nor_a_second_member(stranger):
    """The attacker has the used token and the public key, which the node's certificate shows."""
    token = stranger.start().command("cluster", "init").stdout.strip()
    def status():
        return json.loads(stranger.command("cluster", "status", "--json").stdout)
    def members():
        return [node["address"] for node in status()["nodes"]]
    [address], public_key, retry_secret, guess = members(), b"p" * 32, b"r" * 32, bytes(32)
    # The node itself may repeat its request, because the response can be lost.
    for _ in range(2):
        assert request_join(address, token, public_key, retry_secret)[0] == RESPONSE
    for replay in (public_key, guess), (public_key, public_key), (guess, retry_secret):
        kind, reason = request_join(address, token, *replay, advertised=b"127.0.0.66:1")
        assert kind == BYE and "used" in reason.decode(), reason
    assert members() == [address, "127.0.0.9:1"]
    # The node has never started, so no shard may depend on it.
    time.sleep(LOOK_SECONDS)
    stranger.command("cluster", "leave", "2", "--no-wait")
    wait_for(lambda: members() == [address], "the removal", RECONCILE_SECONDS_MAX)
    kind, reason = request_join(address, token, public_key, retry_secret)
    assert kind == BYE and "removed" in reason.decode() and members() == [address], reason


def test_a_used_data_directory_cannot_join(cluster, stranger):
    stranger.number = None
    stranger.start()
    done = stranger.join(token := new_token(cluster))
    assert done.returncode == 1 and "empty data directory" in done.stderr, done.stderr
    stranger.stop()
    done = cluster.nodes[0].join(token)
    assert done.returncode == 1 and "already a member of a cluster" in done.stderr, done.stderr
    assert member_ids(cluster) == [1, 2, 3]


def test_init_can_be_repeated_until_another_node_joins(cluster, stranger):
    """Initialization can be repeated to get a token if the first run was interrupted."""
    stranger.number = None
    stranger.start()
    early = stranger.command("cluster", "token", check=False).stderr
    assert "standalone" in early and "rejected" not in early, early
    runs = [stranger.command("cluster", "init") for _ in range(2)]
    assert "connect to this node at 127.0.0." in runs[0].stderr and "loopback" in runs[0].stderr
    first, second = [run.stdout.strip() for run in runs]
    assert first.startswith(PREFIX) and second.startswith(PREFIX) and first != second
    done = cluster.command("cluster", "init", check=False)
    assert done.returncode == 1 and "already a member of a cluster" in done.stderr, done.stderr


def test_a_node_of_another_cluster_is_refused(cluster, tmp_path):
    """A foreign node takes a member's address, as after a mix-up of data directories. Both sides
    report the mismatch and refuse to communicate.
    """
    away = cluster.nodes[2]
    other = Node(tmp_path, accounts=2, config=CONFIG, number=3)
    config = other.config_file.read_text()
    address = re.search(r'\[cluster\]\nlisten = (".*?")', away.config_file.read_text()).group(1)
    other.config_file.write_text(re.sub(r'(\[cluster\]\nlisten = )".*?"', rf"\1{address}", config))
    other.number = None
    away.stop()
    other.start()
    try:
        other.command("cluster", "init")

        def reported():
            (node,) = [node for node in cluster.status()["nodes"] if node["id"] == 3]
            return not node["reachable"] and re.search("cluster", node["problem"] or "")

        wait_for(reported, "the error about the other cluster", RECONCILE_SECONDS_MAX)
        deliver(cluster.any(), cluster.accounts[0], text("beside a stranger"))
    finally:
        other.stop()
        away.start()
        cluster.settle()
    assert text("beside a stranger") in found(away, cluster.accounts[0])
    equal(cluster)


def test_a_fourth_node_joins_takes_its_share_and_leaves(cluster, stranger):
    account = cluster.accounts[1]
    messages = [text(number) for number in range(20)]
    deliver(cluster.any(), account, *messages)
    token = new_token(cluster)
    assert stranger.join(token).returncode == 0
    assert "already" in stranger.join(token).stdout
    stranger.start()
    number = json.loads(stranger.command("cluster", "status", "--json").stdout)["node"]
    assert number == 4
    # It serves as the others do, with what it did not have.
    assert found(stranger, account) == messages
    deliver(stranger, account, text("by the fourth"))
    messages.append(text("by the fourth"))
    assert found(cluster.nodes[0], account) == messages

    def share():
        groups = [group for group in cluster.status()["groups"] if group["group"].startswith("shard-")]
        mine = [group for group in groups if any(member["node"] == 4 and member["voter"] for member in group["members"])]
        return mine and all(sum(member["voter"] for member in group["members"]) == 3 for group in groups)

    wait_for(share, "a share of the shards", RECONCILE_SECONDS_MAX)
    assert found(stranger, account) == messages
    # The token worked once.
    (again := stranger.folder / "again").mkdir()
    late = Node(again, accounts=1, config=CONFIG, number=5)
    refused(late, token, "already used")
    done = cluster.command("cluster", "leave", "4")
    assert "has left" in done.stdout and "Fewer" not in done.stdout, done.stdout
    assert "has left" in cluster.command("cluster", "leave", "4").stdout, "who was cut off may ask again"
    stranger.stop()
    cluster.settle()
    assert member_ids(cluster) == [1, 2, 3]
    for node in cluster.nodes:
        assert found(node, account) == messages, node.number
    equal(cluster)
    # A removed node cannot rejoin with its old data directory.
    stranger.launch()
    with pytest.raises((RuntimeError, OSError, imaplib.IMAP4.error)):
        stranger.wait_ready()
        mail.imap(stranger, account)
    assert member_ids(cluster) == [1, 2, 3]
