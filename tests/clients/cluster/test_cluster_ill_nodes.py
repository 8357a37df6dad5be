"""Tests the service during real faults of one node's disk or links, and that the status names them.

Nothing here is timed. A fault lasts until its checks have passed, so a cluster that waits for the end
of the fault fails them.
"""

import contextlib
import imaplib
import itertools
import json
import os
import re
import smtplib
import threading
import time
import uuid

import pytest

import mail
from clustered import CONFIG, advice, group_of, leader, text
from ill_nodes import ANSWER_SECONDS_MAX, MESH_PORT, PROGRAMS, MachineCluster, MachineNode, all_of, cut_links
from imap_talk import Talk
from jmap import Jmap
from mail import wait_for
from programs import fixture_needs

pytestmark = pytest.mark.tier("full", "cluster", "slow")

SECONDS_MAX = 120
# The rounds of logins and deliveries that must succeed in a row.
ROUNDS = 3
# Several times as long as a node needs to find its disk slow.
OBSERVATION_SECONDS = 15
# The recovery time doubles with each relapse.
RECOVERY_SECONDS_MAX = 300


@contextlib.contextmanager
def running(folder, nodes):
    """A cluster whose `by_shard` has an account for each shard."""
    with contextlib.ExitStack() as cleanup:
        cluster = MachineCluster(folder, cleanup, nodes=nodes, config=CONFIG, shards=1, accounts=nodes).start()
        shards = [name for name in leaders(cluster) if name.startswith("shard-")]
        cluster.by_shard = dict(zip(shards, cluster.accounts))
        assert len(cluster.by_shard) == len(shards) > 1
        for shard, account in cluster.by_shard.items():
            if group_of(cluster, account) != shard:
                cluster.command("cluster", "migrate", account["username"], "--to", shard.removeprefix("shard-"))
        yield cluster
        cluster.stop()


@pytest.fixture(scope="module")
@fixture_needs(*PROGRAMS)
def shared_three(tmp_path_factory):
    with running(tmp_path_factory.mktemp("three"), nodes=3) as cluster:
        yield cluster


@pytest.fixture
def three(shared_three):
    """Three nodes without a fault. Some may still be recovering from that of an earlier test."""
    await_health(shared_three)
    return shared_three


def await_health(cluster):
    def is_healthy():
        status = cluster.status()
        return not status["faults"] and all(node["safe_to_stop"] for node in status["nodes"]) \
            and all(node.readiness()["ready"] for node in cluster.nodes)

    wait_for(is_healthy, "the end of all faults", SECONDS_MAX)


def leaders(cluster):
    return {group["group"]: group["leader"] for group in cluster.status()["groups"]}


def others(cluster, *nodes):
    return [node for node in cluster.nodes if node.runs and node not in nodes]


def metric(node, name):
    """Returns the values of a metric by their labels."""
    return {labels: float(value) for labels, value in re.findall(rf"^{name}(\S*) (\S+)$", node.page("/metrics"), re.M)}


def deliver_and_read(node, account):
    subject = uuid.uuid4().hex
    with node.machine.network():
        with smtplib.LMTP(*node.address("lmtp"), timeout=ANSWER_SECONDS_MAX) as client:
            client.sendmail("a@elsewhere.test", [account["address"]], text(subject))
        with mail.imap(node, account) as client:
            assert client.select()[0] == "OK"
            assert client.search(None, "SUBJECT", subject)[1] != [b""], "the message is missing"


def await_service(cluster, shards=None):
    """Waits until some node is ready, and every ready node serves every shard. Returns the ready nodes."""
    end = time.monotonic() + SECONDS_MAX
    passed = 0
    while passed < ROUNDS:
        ready = [node for node in others(cluster) if node.readiness()["ready"]]
        failure = None if ready else "no node is ready"
        for node, shard in itertools.product(ready, shards or cluster.by_shard):
            try:
                deliver_and_read(node, cluster.by_shard[shard])
            except (AssertionError, OSError, imaplib.IMAP4.error) as error:
                failure = f"node {node.number} is ready, but fails for {shard}: {error!r}"
                break
        assert not failure or time.monotonic() < end, f"{failure}\n{cluster.status()}\n{cluster.log()}"
        passed = 0 if failure else passed + 1
        time.sleep(1)
    return ready


def await_fault(observer, kind, node):
    """Returns a fault of `node` from the status on `observer`."""
    def look():
        faults = observer.ask("cluster", "status")["faults"]
        return next((fault for fault in faults if (fault["kind"], fault["node"]) == (kind, node.number or 1)), None)

    return wait_for(look, f"a {kind} of node {node.number} in the status of node {observer.number}", SECONDS_MAX)


def failed_check(node, code):
    def look():
        return next((check for check in node.ask("health") if (check["code"], check["status"]) == (code, "failed")), None)

    return wait_for(look, f"a failure of the check {code}", SECONDS_MAX)


def assert_disk_is_named(cluster, ill):
    assert "disk" in ill.readiness()["waiting_for"]
    for node in cluster.nodes:
        fault = await_fault(node, "slow-disk", ill)
        assert fault["data_directory"] == str(ill.data) and fault["latency_ms"] >= 500, fault
        assert str(ill.data) in failed_check(node, "disk-latency")["detail"]
        status = node.ask("cluster", "status")
        assert not any(advice(status, other.number)[0] for other in others(cluster, ill)), status
    assert str(ill.data) in ill.command("cluster", "status").stdout
    assert metric(ill, "estafette_cluster_standing") == {"": 3}
    assert metric(ill, "estafette_storage_disk_latency_seconds")[""] >= 0.5
    assert advice(others(cluster, ill)[0].ask("cluster", "status"), ill.number)[0]


class Traffic:
    """Sends mail over SMTP through each node, so that a fault meets transactions in every phase."""

    def __init__(self, nodes, accounts):
        self.replies = {node: [] for node in nodes}
        self.stopping = threading.Event()
        self.threads = [threading.Thread(target=self.run, args=(node, accounts), daemon=True) for node in nodes]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.stopping.set()
        for thread in self.threads:
            thread.join(SECONDS_MAX)

    def run(self, node, accounts):
        with node.machine.network():
            for account in itertools.cycle(accounts):
                if self.stopping.wait(0.05):
                    return
                self.replies[node].append(self.send(node, account))

    @staticmethod
    def send(node, account):
        name = uuid.uuid4().hex
        try:
            with smtplib.SMTP(*node.address("smtp"), local_hostname="mx.elsewhere.test", timeout=2 * SECONDS_MAX) as client:
                client.sendmail("a@elsewhere.test", [account["address"]], f"Message-ID: <{name}@elsewhere.test>\r\n".encode() + text(name))
            return 250
        except smtplib.SMTPRecipientsRefused as error:
            return error.recipients[account["address"]][0]
        except smtplib.SMTPResponseException as error:
            return error.smtp_code

    def next_reply(self, node):
        """Waits for the reply to a transaction that begins after this call."""
        replies = self.replies[node]
        index = len(replies) + 1
        wait_for(lambda: len(replies) > index, f"a reply of node {node.number}", SECONDS_MAX)
        return replies[index]


def test_no_leader_changes_while_all_disks_are_slow(three):
    def terms():
        return [metric(node, "estafette_raft_term") for node in three.nodes]

    def is_calm():
        before = terms()
        time.sleep(5)
        return terms() == before and before

    before = wait_for(is_calm, "the end of the balancing", SECONDS_MAX)
    with all_of(node.slow_disk(700) for node in three.nodes), Traffic(three.nodes, three.by_shard.values()) as traffic:
        end = time.monotonic() + OBSERVATION_SECONDS
        while time.monotonic() < end:
            readiness = [node.readiness() for node in three.nodes]
            assert all(one["ready"] for one in readiness), readiness
            time.sleep(0.5)
        assert [traffic.next_reply(node) for node in three.nodes] == [250] * 3
        assert terms() == before, three.log()


def test_leaders_move_to_the_node_that_reaches_both_ends_of_a_cut_link(three):
    first = leader(three, "control")
    second = max(others(three, first), key=lambda node: list(leaders(three).values()).count(node.number))
    (third,) = others(three, first, second)
    with cut_links(first, [second]):
        fault = await_fault(third, "broken-link", second)
        assert (fault["callers"], fault["address"]) == ([first.number], second.mesh_address)
        assert third in await_service(three)
        wait_for(lambda: len(await_service(three)) == 3, "the readiness of all nodes", SECONDS_MAX)
        assert f"Node {first.number} cannot call node {second.number} at {second.mesh_address}." in failed_check(first, "links")["detail"]
        status = third.ask("cluster", "status")
        assert [advice(status, node.number)[0] for node in (first, second, third)] == [True, True, False], status
        broken = [labels for labels, value in metric(first, "estafette_cluster_link_broken").items() if value]
        assert len(broken) == 1 and f'peer="{second.number}"' in broken[0], broken


def test_a_leader_with_a_frozen_disk_gives_way_and_does_not_lead_again_at_once(three):
    ill = leader(three, "control")
    with Traffic(three.nodes, three.by_shard.values()) as traffic:
        assert [traffic.next_reply(node) for node in three.nodes] == [250] * 3
        with ill.frozen_disk():
            await_fault(others(three, ill)[0], "slow-disk", ill)
            assert await_service(three) == others(three, ill)
            assert_disk_is_named(three, ill)
            assert 400 <= traffic.next_reply(ill) < 500
            others(three, ill)[0].command("domain", "create", "meanwhile.test", "--plan", "large")

    def look():
        status = three.status()
        leads = ill.number in [group["leader"] for group in status["groups"]]
        # The standing is read after the leaders, so it cannot be older than they are.
        return leads, metric(ill, "estafette_cluster_standing")[""]

    def leads_again():
        leads, standing = look()
        assert not leads or standing == 0, three.log()
        return leads

    wait_for(lambda: look() == (False, 1), "the recovery", SECONDS_MAX)
    await_health(three)
    wait_for(leads_again, "the return of a leadership", RECOVERY_SECONDS_MAX)


def test_open_sessions_of_a_node_with_a_frozen_disk_get_their_answers(three):
    ill = three.nodes[0]
    account = three.accounts[0]
    large = text("large", os.urandom(6 << 20).hex("\n", 35).replace("\n", "\r\n").encode() + b"\r\n")
    with ill.machine.network():
        reader = mail.imap(ill, account)
        sender = smtplib.SMTP(*ill.address("smtp"), local_hostname="mx.elsewhere.test", timeout=SECONDS_MAX)
    with reader, contextlib.closing(sender):
        reader.append("INBOX", None, None, text("never parsed"))
        reader.select()
        sender.ehlo()
        sender.mail("a@elsewhere.test")
        assert sender.rcpt(account["address"])[0] == 250
        with ill.frozen_disk():
            # The first read of a message stores its structure, and a large message is spooled.
            assert reader.fetch("*", "(BODYSTRUCTURE)")[0] == "OK"
            assert 400 <= sender.data(large)[0] < 500
            # The node could not read this change back, so it must not answer with the old flags.
            assert reader.store("*", "+FLAGS", r"\Flagged")[0] == "NO"
            assert "shared thread is stalled" not in ill.whole_log()


def test_large_jmap_writes_on_a_node_with_a_frozen_disk_get_their_answers(three):
    # Beside another customer, this one gets only a share of the processors. The upload must give it back.
    three.command("domain", "create", "neighbour.test", "--plan", "large")
    ill = others(three, leader(three, "control"))[0]
    large = text("large", os.urandom(3 << 20).hex("\n", 35).replace("\n", "\r\n").encode() + b"\r\n")
    with ill.machine.network():
        client = Jmap(ill, three.accounts[0])
        imported = {"blobId": client.upload(large), "mailboxIds": {client.mailbox("inbox"): True}}
        with ill.frozen_disk():
            assert client.open("POST", f"/jmap/upload/{client.id}", large + b"more\r\n").status == 503
            assert metric(ill, "estafette_admission_used_ratio")['{pool="jmap-cpu"}'] == 0
            call = ["Email/import", {"accountId": client.id, "emails": {"new": imported}}, "0"]
            status, body = client.json("POST", "/jmap/api", json.dumps({"using": client.using, "methodCalls": [call]}))
            assert status == 503 or "serverUnavailable" in json.dumps(body), (status, body)


def test_a_leader_with_a_slow_disk_gives_way(three):
    ill = leader(three, "control")
    with ill.slow_disk(2000):
        await_fault(ill, "slow-disk", ill)
        assert await_service(three) == others(three, ill)
        assert ill.number not in leaders(three).values()
        assert_disk_is_named(three, ill)


def test_a_leader_whose_port_is_closed_gives_way(three):
    ill = leader(three, "control")
    healthy = others(three, ill)
    with ill.dropping(f"tcp dport {MESH_PORT}"):
        for node in three.nodes:
            wait_for(lambda: await_fault(node, "broken-link", ill)["callers"] == [one.number for one in healthy],
                     "both broken links", SECONDS_MAX)
        assert set(healthy) <= set(await_service(three))
        assert ill.mesh_address in failed_check(healthy[0], "links")["detail"]
        assert wait_for(lambda: ill.readiness().get("waiting_for"), "a reason", SECONDS_MAX)
        status = healthy[0].ask("cluster", "status")
        assert [advice(status, node.number)[0] for node in (ill, *healthy)] == [True, False, False], status


def test_a_replica_that_gets_no_entries_reports_no_false_expunge(three):
    """Regression: STORE succeeded although its node could not read the flag, so EXPUNGE found nothing to do."""
    shard, account = next(iter(three.by_shard.items()))
    healthy = leader(three, shard)
    lagging = others(three, healthy)[0]
    with lagging.machine.network(), Talk(lagging, account, timeout=SECONDS_MAX) as talk:
        _, uid = talk.append("Drafts", text("doomed"))
        talk.select("Drafts")
        # The node still reaches the leader, which commits its writes but cannot send them back.
        with lagging.dropping(f"tcp dport {MESH_PORT}"):
            _, end = talk.command(rf"UID STORE {uid} +FLAGS (\Deleted)")
            if end.startswith(b"OK"):
                _, end = talk.command(f"UID EXPUNGE {uid}")
    with healthy.machine.network(), Talk(healthy, account) as talk:
        talk.select("Drafts")
        assert end.startswith(b"NO [UNAVAILABLE]") or uid not in talk.search("UID SEARCH ALL"), end


def test_a_leader_whose_large_packets_are_lost_gives_way(three):
    ill = leader(three, "control")
    healthy = others(three, ill)
    with all_of(node.dropping(f"ip saddr {ill.host} meta length > 1200") for node in healthy):
        # Its short answers still arrive, so only its own calls fail.
        assert await_fault(healthy[0], "broken-link", healthy[0])["callers"] == [ill.number]
        assert set(healthy) <= set(await_service(three))
        status = healthy[0].ask("cluster", "status")
        assert not any(advice(status, node.number)[0] for node in healthy), status


@pytest.mark.needs(*PROGRAMS)
def test_a_connected_majority_of_five_replaces_a_leader_that_reaches_only_one_of_them(tmp_path):
    with running(tmp_path, nodes=5) as five:
        ill = leader(five, "control")
        stopped, bridge, *far = others(five, ill)
        stopped.stop()

        def has_quorum(group):
            members = {member["node"] for member in group["members"]} - {stopped.number}
            return len(members) == 3 or ill.number not in members or bridge.number in members

        shards = [group["group"] for group in five.status()["groups"] if group["group"] in five.by_shard and has_quorum(group)]
        with cut_links(ill, far):
            fault = await_fault(bridge, "broken-link", ill)
            assert fault["address"] == ill.mesh_address and set(fault["callers"]) <= {node.number for node in far}
            await_service(five, shards)
            assert not ill.readiness()["ready"]


@pytest.mark.needs(*PROGRAMS)
def test_the_last_replica_of_a_shard_serves_the_other_shards(tmp_path):
    with running(tmp_path, nodes=5) as five:
        # The node that has moved the accounts is still a learner of their shards.
        members = {group["group"]: {member["node"] for member in group["members"] if member["voter"]}
                   for group in five.status()["groups"] if group["group"] in five.by_shard}
        lost = next(iter(members))
        survivor = leader(five, lost)
        gone = members[lost] - {survivor.number}
        for node in others(five):
            if node.number in gone:
                node.kill()
        wait_for(lambda: any("giving up the leadership" in line and lost in line for line in survivor.whole_log().splitlines()),
                 "that the survivor resigns", SECONDS_MAX)
        served = [shard for shard, nodes in members.items() if len(nodes - gone) >= 2]
        wait_for(lambda: await_service(five, served) == others(five), "that all running nodes are ready", SECONDS_MAX)


@pytest.mark.needs(*PROGRAMS)
def test_the_health_check_names_the_stalled_disk_of_a_standalone_node(tmp_path):
    with contextlib.ExitStack() as cleanup:
        node = MachineNode(tmp_path, cleanup, config=CONFIG).start()
        with Traffic([node], node.accounts) as traffic:
            assert traffic.next_reply(node) == 250
            with node.frozen_disk():
                assert str(node.data) in failed_check(node, "disk-latency")["detail"]
                assert await_fault(node, "slow-disk", node)["latency_ms"] >= 5000
                assert metric(node, "estafette_storage_disk_latency_seconds")[""] >= 5
                # No other node could take its clients.
                assert node.readiness()["ready"]
            assert traffic.next_reply(node) == 250
        node.stop()
