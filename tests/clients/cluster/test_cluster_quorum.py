"""Tests a node that has no quorum: its start, read-only access, the retry of deferred mail, and
`cluster recover`.
"""

import contextlib
import imaplib
import json
import poplib
import shutil
import signal
import smtplib
import time
import urllib.error
import urllib.request

import pytest

import backups
import mail
from api import metrics
from clustered import CONFIG, configure, deliver, equal, found, group_of, leader, text
from imap_talk import Talk
from mail import wait_for
from nodes import Cluster, free_port

pytestmark = pytest.mark.tier("full", "cluster")

READ_ONLY_SECONDS = 12
# A node waits for a minute to learn the outcome of a delivery.
OUTCOME_SECONDS_MAX = 90
PASSWORD = "a rather long phrase"


@pytest.fixture
def own_cluster(tmp_path):
    """Three nodes that have not been started yet."""
    made = Cluster(tmp_path, nodes=3, accounts=6, shards=2, config=CONFIG)
    yield made
    made.stop()


def page(port, path):
    """Returns the status and the body of an HTTP response, or None if nothing listens."""
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}{path}", timeout=10) as response:
            return response.status, response.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()
    except OSError:
        return None


def is_partitioned(node):
    return "quorum" in (page(node.address("http")[1], "/health/live") or (0, ""))[1]


def test_a_node_that_starts_without_a_quorum_says_what_it_waits_for(own_cluster):
    first, second, _ = own_cluster.nodes
    port = free_port("127.0.0.1")
    settings = first.config_file.read_text()
    first.config_file.write_text(settings.replace('\nhttp = ["127.0.0.1:0"]', f'\nhttp = ["127.0.0.1:{port}"]'))
    own_cluster.start().stop()
    first.launch()
    reason = "a quorum: it reaches 1 of 3 voters (unreachable nodes: 2, 3)"
    wait_for(lambda: reason in (page(port, "/health/live") or (0, ""))[1], "an explanation")
    assert page(port, "/health/live")[0] == 200
    status, body = page(port, "/health/ready")
    assert status == 503 and json.loads(body)["waiting_for"] == reason
    status, body = page(port, "/metrics")
    assert status == 200 and 'estafette_starting{waiting_for="quorum"} 1' in body, body
    done = first.command("status", check=False)
    assert done.returncode != 0 and reason in done.stderr, done
    first.stop()

    for node in first, second:
        node.launch()
    for node in first, second:
        node.wait_ready()
    wait_for(lambda: page(port, "/health/ready")[0] == 200, "readiness")
    assert json.loads(page(port, "/health/live")[1]) == {"live": True}


def test_a_node_without_a_quorum_serves_reads_for_a_limited_time(own_cluster):
    last, *others = own_cluster.nodes
    for node in own_cluster.nodes:
        configure(node, f"read_only_without_quorum = '{READ_ONLY_SECONDS}s'")
    own_cluster.start()
    account = own_cluster.accounts[1]
    deliver(last, account, text("before"))
    assert found(last, account) == [text("before")]
    with Talk(last, account) as older:
        last.command("cluster", "migrate", account["address"])
        equal(own_cluster)
        for node in others:
            node.kill()
        wait_for(lambda: is_partitioned(last), "the loss of the quorum")
        older.ok("EXAMINE INBOX")

    with Talk(last, account) as talk:
        _, end = talk.command("SELECT INBOX")
        assert end.startswith(b"OK [READ-ONLY]"), end
        assert b"A line" in b"".join(talk.ok("FETCH 1 BODY[]"))
        assert talk.ok('LIST "" *') and talk.ok("STATUS INBOX (MESSAGES)")
        assert talk.search("SEARCH SUBJECT before") == [1]
        talk.no(r"STORE 1 +FLAGS (\Deleted)")
        talk.no("CREATE box", b"[UNAVAILABLE]")
    client = mail.pop3(last, account)
    assert b"A line" in client.retr(1)[1]
    client.dele(1)
    with pytest.raises(poplib.error_proto):
        client.quit()
    with pytest.raises(imaplib.IMAP4.error):
        mail.imap(last, account | {"password": "wrong"})

    def is_refused():
        time.sleep(0.5)
        try:
            mail.imap(last, account).logout()
        except imaplib.IMAP4.error as error:
            return "UNAVAILABLE" in str(error)

    wait_for(is_refused, "the end of read-only access", 2 * READ_ONLY_SECONDS)
    assert "the quorum is lost" in last.command("cluster", "status").stdout
    own_cluster.nodes[1].start()
    wait_for(lambda: not is_refused(), "a login")
    assert found(last, account) == [text("before")]


@pytest.mark.parametrize("was_leader", [False, True])
def test_a_group_without_a_quorum_is_shown_without_a_leader(own_cluster, was_leader):
    former = leader(own_cluster.start(), "control")
    last = next(node for node in own_cluster.nodes if (node is former) == was_leader)
    for node in own_cluster.nodes:
        if node is not last:
            node.kill()

    def has_leaders(*command):
        groups = json.loads(last.command(*command, "--json", check=False).stdout)["groups"]
        assert groups
        return any(group["leader"] or group.get("is_leader") for group in groups)

    wait_for(lambda: is_partitioned(last), "the loss of the quorum")
    wait_for(lambda: not has_leaders("cluster", "status"), "a cluster status without leaders")
    wait_for(lambda: not has_leaders("status"), "a status without leaders")
    assert {value for name, value in metrics(last).items() if name.startswith("estafette_raft_is_leader")} == {0}


def test_a_follower_does_not_show_a_live_leader_that_has_no_quorum(tmp_path):
    cluster = Cluster(tmp_path, nodes=5, accounts=1, shards=1, config=CONFIG)
    try:
        former = leader(cluster.start(), "control")
        follower, *others = (node for node in cluster.nodes if node is not former)
        for node in others:
            node.kill()

        def control_leader():
            groups = json.loads(follower.command("cluster", "status", "--json", check=False).stdout)["groups"]
            return next(group["leader"] for group in groups if group["group"] == "control")

        wait_for(lambda: not control_leader(), "a control group without a leader")
        others[0].start()
        wait_for(control_leader, "a leader with a quorum")
    finally:
        cluster.stop()


def spread_accounts(cluster):
    """Creates five accounts. Returns them, their groups, and the nodes of each group."""
    accounts = [{"address": f"r{n}@{cluster.domain}", "username": f"r{n}@{cluster.domain}", "password": PASSWORD} for n in range(5)]
    for account in accounts:
        cluster.command("account", "create", account["address"], "--password-stdin", input=PASSWORD)
    members = {group["group"]: {member["node"] for member in group["members"]} for group in cluster.status()["groups"]}
    groups = [group_of(cluster, account) for account in accounts]
    return accounts, groups, members


def test_a_shard_without_a_quorum_is_read_only_beside_one_that_has_a_quorum(tmp_path):
    cluster = Cluster(tmp_path, nodes=5, accounts=1, shards=1, config=CONFIG)
    try:
        for node in cluster.nodes:
            configure(node, "read_only_without_quorum = '1h'")
        accounts, groups, members = spread_accounts(cluster.start())
        holders = [(account, members[group]) for account, group in zip(accounts, groups)]
        lost, kept, both, other = next((lost, kept, min(few & many), min(many - few))
                                       for lost, few in holders for kept, many in holders if few != many)
        here = next(node for node in cluster.nodes if node.number == both)
        for account in lost, kept:
            deliver(here, account, text("before"))
            assert found(here, account) == [text("before")]
        for node in cluster.nodes:
            if node.number not in (both, other):
                node.kill()
        wait_for(lambda: is_partitioned(here), "the loss of the control group's quorum")

        def opens(account, mode):
            with contextlib.suppress(AssertionError), Talk(here, account) as talk:
                return mode in talk.command("SELECT INBOX")[1] and b"A line" in b"".join(talk.ok("FETCH 1 BODY[]"))

        wait_for(lambda: opens(lost, b"[READ-ONLY]"), "read-only access")
        wait_for(lambda: opens(kept, b"[READ-WRITE]"), "full access")
    finally:
        cluster.stop()


def letter(number):
    return f"Message-ID: <{number}@elsewhere.test>\r\n".encode() + text(f"letter {number}")


def copies(cluster, accounts, message):
    return [found(cluster.any(), account).count(message) for account in accounts]


def assert_retry_completes(cluster, node, accounts, message):
    with mail.smtp(node) as client:
        # The sender splits the envelope. After it has been accepted, an equal message is a new one.
        for count in 1, 2:
            for account in accounts:
                client.sendmail("a@elsewhere.test", [account["address"]], message)
            assert copies(cluster, accounts, message) == [count] * len(accounts)


def send_while_freezing(node, accounts, message, frozen, meanwhile=lambda: None):
    """Sends a message, and freezes some nodes between its envelope and its content. Returns the reply code."""
    with smtplib.SMTP(*node.address("smtp"), timeout=OUTCOME_SECONDS_MAX) as client:
        client.ehlo("mx.elsewhere.test")
        assert client.mail("a@elsewhere.test")[0] == 250
        assert {client.rcpt(account["address"])[0] for account in accounts} == {250}
        assert client.docmd("DATA")[0] == 354
        signal_all(frozen, signal.SIGSTOP)
        client.send(message + b".\r\n")
        meanwhile()
        return client.getreply()[0]


def signal_all(nodes, number):
    for node in nodes:
        node.process.send_signal(number)


@pytest.fixture
def five(tmp_path):
    """Five nodes with `spread` accounts. If the `followers` of `here` hang, only `served` keep their quorum."""
    cluster = Cluster(tmp_path, nodes=5, accounts=1, shards=1, config=CONFIG)
    try:
        cluster.spread, groups, members = spread_accounts(cluster.start())
        leaders = {group: leader(cluster, group) for group in groups}
        followers = {group: members[group] - {leaders[group].number} for group in groups}
        group = next(one for one in groups if any(not followers[one] <= members[other] for other in groups))
        cluster.here = leaders[group]
        cluster.followers = [node for node in cluster.nodes if node.number in followers[group]]
        cluster.outsider = next(node for node in cluster.nodes if node.number not in members[group])
        cluster.served = [account for account, other in zip(cluster.spread, groups) if not followers[group] <= members[other]]
        yield cluster
    finally:
        cluster.stop()


def test_a_delivery_with_an_unknown_outcome_waits_in_another_queue_and_is_stored_once(five):
    try:
        assert send_while_freezing(five.here, five.spread, letter(1), five.followers) == 250
    finally:
        signal_all(five.followers, signal.SIGCONT)
    five.settle()
    wait_for(lambda: not json.loads(five.here.command("queue", "list", "--json").stdout), "an empty queue", OUTCOME_SECONDS_MAX)
    assert copies(five, five.spread, letter(1)) == [1] * len(five.spread)


def test_the_retry_of_a_deferred_message_reaches_only_the_other_recipients(five):
    others = [node for node in five.nodes if node is not five.here]

    def freeze_the_other_queues():
        for account in five.served:
            wait_for(lambda account=account: letter(1) in found(five.here, account), "a copy in a shard that has a quorum")
        signal_all(others, signal.SIGSTOP)

    try:
        assert send_while_freezing(five.here, five.spread, letter(1), five.followers, freeze_the_other_queues) == 451
    finally:
        signal_all(others, signal.SIGCONT)
    assert_retry_completes(five.settle(), five.outsider, five.spread, letter(1))


@pytest.mark.tier("long", "cluster")
def test_the_retry_of_a_delivery_with_an_unknown_outcome_is_ignored(own_cluster):
    """The leader logs the delivery while its followers are frozen, and it is committed after the 451."""
    accounts = own_cluster.start().accounts[1:]
    node = leader(own_cluster, group_of(own_cluster, accounts[0]))
    one, two = (other for other in own_cluster.nodes if other is not node)
    try:
        assert send_while_freezing(node, accounts, letter(1), [one, two]) == 451
    finally:
        # Without the second follower, only the node with the longest log can be elected.
        two.kill()
        one.process.send_signal(signal.SIGCONT)
    wait_for(lambda: page(node.address("http")[1], "/health/ready")[0] == 200, "a quorum")
    wait_for(lambda: any(copies(own_cluster, accounts, letter(1))), "a copy, without which nothing is shown")
    two.start()
    assert_retry_completes(own_cluster.settle(), one, accounts, letter(1))


def recover(node, *options):
    return node.command("cluster", "recover", "--config", str(node.config_file), *options, check=False)


def identifiers(node, account):
    """Returns the UIDVALIDITY and the UIDs of the inbox."""
    client = mail.imap(node, account)
    client.select("INBOX", readonly=True)
    validity, uids = client.response("UIDVALIDITY")[1], client.uid("SEARCH", "ALL")[1][0].split()
    client.logout()
    return validity, [int(uid) for uid in uids]


def test_a_survivor_recovers_and_founds_a_new_cluster(own_cluster):
    own_cluster.start()
    first, second, survivor = own_cluster.nodes
    accounts = own_cluster.accounts[1:]
    # This message is spooled.
    large = backups.message("large", 3 << 19)
    owner = own_cluster.accounts[0]
    deliver(first, owner, large)
    for account in accounts:
        deliver(first, account, text("kept"))
    equal(own_cluster)
    assert "running" in (refused := recover(survivor, "--yes")).stderr and refused.returncode != 0, refused
    survivor.kill()

    def lose():
        with contextlib.suppress(smtplib.SMTPException):
            deliver(first, accounts[0], text("lost"))
            return True

    wait_for(lose, "a delivery without the survivor")
    validity, uids = identifiers(first, accounts[0])
    assert "may still have a quorum" in (refused := recover(survivor, "--yes")).stderr, refused
    first.kill()

    shown = recover(survivor, "--dry-run").stdout
    assert "are lost if only other nodes have them" in shown and shown.count("STILL ACCEPTS") == 1, shown
    assert "--yes" in (unconfirmed := recover(survivor)).stderr and unconfirmed.returncode != 0, unconfirmed
    assert len(json.loads(recover(survivor, "--dry-run", "--json").stdout)["former_nodes"]) == 2
    assert "standalone now" in (done := recover(survivor, "--yes")).stdout, done
    assert "not a member" in recover(survivor, "--yes").stderr
    survivor.start()
    for account in accounts:
        deliver(survivor, account, text("afterwards"))
        assert found(survivor, account) == [text("kept"), text("afterwards")]
    now_validity, (kept, new) = identifiers(survivor, accounts[0])
    assert (now_validity, kept) == (validity, uids[0]) and new > max(uids)
    with Talk(survivor, accounts[0]) as talk:
        talk.select("INBOX")
        assert [talk.search(f"SEARCH SUBJECT {word}") for word in ("kept", "lost", "afterwards")] == [[1], [], [2]]

    # The second node still runs with its old data, and keeps trying to connect.
    wait_for(lambda: is_partitioned(second), "the loss of the quorum")
    token = survivor.command("cluster", "init").stdout.strip()
    for node in first, second:
        if node is second:
            assert is_partitioned(second), "a former member has reached the new cluster"
            second.kill()
        shutil.rmtree(node.data)
        node.demo = False
        assert (joined := node.join(token or survivor.command("cluster", "token").stdout.strip())).returncode == 0, joined
        node.start()
        token = None
    equal(own_cluster)
    for node in own_cluster.nodes:
        assert found(node, accounts[0]) == [text("kept"), text("afterwards")]
        assert found(node, owner) == [large]
    own_cluster.stop()
    survivor.command("check")


def test_a_recovery_can_be_forced_beside_nodes_that_hang(own_cluster):
    survivor, *others = own_cluster.start().nodes
    account = own_cluster.accounts[1]
    deliver(survivor, account, text("kept"))
    equal(own_cluster)
    survivor.kill()
    try:
        for node in others:
            node.process.send_signal(signal.SIGSTOP)
        assert "--force" in (refused := recover(survivor, "--yes")).stderr, refused
        assert "standalone now" in (done := recover(survivor, "--yes", "--force")).stdout, done
    finally:
        for node in others:
            node.kill()
    survivor.start()
    assert found(survivor, account) == [text("kept")]


@pytest.mark.parametrize("attempt", range(3))
def test_a_login_during_a_failover_waits_for_the_new_leader(tmp_path, attempt):
    """Regression: reads gave up after two seconds, which about half of the elections exceed."""
    made = Cluster(tmp_path, nodes=3, shards=1, accounts=1, config=CONFIG).start()
    try:
        account = made.accounts[0]
        dead = leader(made, group_of(made, account))
        deliver(dead, account, text("before"))
        dead.kill()
        assert found(next(node for node in made.nodes if node.runs), account) == [text("before")]
    finally:
        made.stop()
