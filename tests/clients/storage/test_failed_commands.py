"""Tests that a command on which a state machine panics stops neither its node nor other accounts."""

import contextlib
import imaplib
import json
import smtplib
from concurrent.futures import ThreadPoolExecutor

import pytest

import mail
from api import metrics
from backups import Repository
from clustered import CONFIG, deliver, equal, found, group_of, leader, text
from failpoints import require_failpoints
from mail import wait_for
from nodes import Cluster, Node
from tenants import console
from test_hijacking import told
from test_relay import Relay, queued, send, settings

pytestmark = pytest.mark.tier("full", "cluster", "slow")


@contextlib.contextmanager
def running(server):
    require_failpoints()
    try:
        yield server.start()
    finally:
        server.stop()


def restart(node, failing=None):
    """Restarts a node, on which the commands that match `KIND:ACCOUNT_ID` then panic."""
    node.stop()
    node.environment = {"FAILPOINTS": f"raft::apply=return({failing})"} if failing else {}
    node.start()


def id_of(server, account):
    return json.loads(server.command("account", "show", account["username"], "--json").stdout)["id"]


def order(server, *arguments, **options):
    return server.command("cluster", "failed-commands", *arguments, **options)


def failed(server):
    return json.loads(order(server, "list", "--json").stdout)


def states(server):
    return [(one["state"], one["nodes"]) for one in failed(server)]


def is_deferred(node, account, message):
    try:
        deliver(node, account, message)
    except smtplib.SMTPDataError as error:
        return error.smtp_code // 100 == 4
    return False


@pytest.mark.tier("default", "any_driver")
def test_a_failing_delivery_is_set_aside_and_the_node_restarts(tmp_path):
    with running(Node(tmp_path, accounts=2, shards=1)) as node:
        ann, bob = node.accounts
        number = id_of(node, ann)
        restart(node, f"Deliver:{number}")
        assert all(is_deferred(node, ann, text(attempt)) for attempt in range(5))
        with mail.lmtp(node) as client:
            client.sendmail("a@elsewhere.test", [bob["address"], ann["address"]], text("both"))
            assert client.getreply()[0] // 100 == 4
        assert (found(node, ann), found(node, bob)) == ([], [text("both")])

        (command,) = failed(node)
        name = command["id"]
        assert (command["state"], command["usernames"], command["messages"]) == ("set-aside", [ann["username"]], 1)
        assert any(f'entry="{name}"' in series and f'account="{number}"' in series for series in metrics(node))
        assert order(node, "retry", name, check=False).returncode != 0
        reports = [node.command("status").stdout, node.command("cluster", "status").stdout]
        node.stop()
        check = node.command("check", check=False)
        assert check.returncode != 0 and "commands have failed" in check.stdout
        assert all(name in report and ann["username"] in report for report in [*reports, check.stdout])

        restart(node)
        order(node, "retry", name)
        assert found(node, ann) == [text(0)]
        order(node, "discard", name, "--confirm", name)
        node.stop()
        assert "no problems found" in node.command("check").stdout


def test_a_failing_change_leaves_nothing_in_the_directory(tmp_path):
    with running(Node(tmp_path, accounts=1, shards=1)) as node:
        restart(node, "CreateDomain:")
        for _ in range(2):
            assert node.command("domain", "create", "failing.test", "--plan", "large", check=False).returncode != 0
            assert "failing.test" not in node.command("domain", "list").stdout
            assert [one["group"] for one in failed(node)] == ["control"]
        restart(node, "CreateDomain:")
        deliver(node, node.accounts[0], text("after"))


def test_a_failing_purge_holds_up_no_other(tmp_path):
    with running(Node(tmp_path, accounts=3, shards=1)) as node:
        ann, bob = node.accounts[1:]
        number = id_of(node, ann)
        for account in (ann, bob):
            node.command("account", "delete", account["username"], "--confirm", account["username"])
        restart(node, f"Hosting:{number}")
        node.command("deleted", "keep", "0s")
        wait_for(lambda: bob["username"] not in node.command("deleted", "list", "accounts", "--json").stdout, "the other purge")
        assert [one["accounts"] for one in failed(node)] == [[number]]


def test_a_message_whose_result_cannot_be_recorded_is_sent_once(tmp_path):
    relay = Relay({"slow@elsewhere.test": ["451 4.3.0 later"] * 2})
    with contextlib.closing(relay), running(Node(tmp_path, config=settings(relay.port), shards=1)) as node:
        ann, bob = node.accounts[:2]
        restart(node, f"QueueUpdate:{id_of(node, ann)}")
        send(node, ["first@elsewhere.test"])
        # The retries of this message take longer than a retry of the first one would.
        with mail.submission(node, bob) as client:
            client.sendmail(bob["address"], ["slow@elsewhere.test"], f"From: {bob['address']}\r\n\r\nText\r\n")
        wait_for(lambda: len(queued(node)) == 1, "the delivery of the other message")
        assert [to for _, to, _ in relay.messages] == [["first@elsewhere.test"], ["slow@elsewhere.test"]]
        assert states(node) == [("set-aside", [1])]
        restart(node)
        wait_for(lambda: queued(node) == [], "an empty queue")


def test_failing_counters_stop_neither_logins_nor_mail(tmp_path):
    with running(Node(tmp_path, accounts=2, shards=1, config="[limits]")) as node:
        bob = node.accounts[1]
        for count, kind in enumerate(["SendingCounts", "Login"], 1):
            restart(node, f"{kind}:")
            send(node, [bob["address"], "far@elsewhere.test"])
            with pytest.raises(imaplib.IMAP4.error):
                mail.imap(node, {**bob, "password": "wrong"})
            wait_for(lambda: len(failed(node)) == count, f"the failure of {kind}")
            assert len(found(node, bob)) == count


def test_a_backup_restores_without_the_failed_command(tmp_path):
    repository = Repository(tmp_path)
    with running(Node(tmp_path, accounts=2, shards=1)) as node:
        ann, bob = node.accounts
        restart(node, f"Deliver:{id_of(node, ann)}")
        assert is_deferred(node, ann, text("failing"))
        deliver(node, bob, text("kept"))
        repository(node, "create")
    with running(repository.rebuild("restored")) as node:
        assert (found(node, bob), failed(node)) == ([text("kept")], [])
    assert "no problems found" in node.command("check").stdout


@pytest.fixture
def three(tmp_path):
    with running(Cluster(tmp_path, nodes=3, accounts=2, shards=1, config=CONFIG)) as cluster:
        yield cluster


def fail_commands(cluster, nodes, kind="Deliver"):
    """Makes one kind of command of the first account panic on some nodes, and returns that account."""
    number = id_of(cluster, cluster.accounts[0])
    for node in nodes:
        restart(node, f"{kind}:{number}")
        cluster.settle()
    return cluster.accounts[0]


def test_all_replicas_set_the_same_command_aside(three):
    ann = fail_commands(three, three.nodes)
    assert all(is_deferred(node, ann, text(node.number)) for node in three.nodes)
    wait_for(lambda: states(three) == [("set-aside", [1, 2, 3])], "the verdict on all nodes")
    assert [found(node, ann) for node in three.nodes] == [[], [], []]
    equal(three)


def test_a_message_that_cannot_be_leased_holds_up_no_other(tmp_path):
    relay = Relay()
    cluster = Cluster(tmp_path, nodes=3, accounts=2, shards=1, config=CONFIG + settings(relay.port))
    with contextlib.closing(relay), running(cluster):
        ann, bob = fail_commands(cluster, cluster.nodes, "QueueUpdate"), cluster.accounts[1]
        send(cluster, ["first@elsewhere.test"])
        assert wait_for(lambda: failed(cluster), "the failure of the lease")[0]["usernames"] == [ann["username"]]
        with mail.submission(cluster, bob) as client:
            client.sendmail(bob["address"], ["second@elsewhere.test"], f"From: {bob['address']}\r\n\r\nText\r\n")
        wait_for(lambda: relay.messages, "the delivery of the other message")
        assert [to for _, to, _ in relay.messages] == [["second@elsewhere.test"]]


def test_a_replica_that_fails_alone_is_rebuilt(three):
    first, _, third = three.nodes
    ann = fail_commands(three, [third])
    deliver(first, ann, text("kept"))
    wait_for(lambda: "rebuilt from a snapshot" in third.whole_log(), "the rebuild")
    equal(three)
    assert (found(third, ann), failed(three)) == ([text("kept")], [])


def test_an_operator_ends_the_stall_while_a_replica_is_down(three):
    first, second, third = three.nodes
    ann = fail_commands(three, [first, second])
    group = group_of(three, ann)
    third.stop()
    wait_for(lambda: leader(three, group) is not third, "a running leader")
    with ThreadPoolExecutor(1) as pool:
        delivery = pool.submit(is_deferred, first, ann, text("failing"))
        wait_for(lambda: states(first) == [("stalled", [1, 2])], "the stall")
        order(second, "set-aside", failed(first)[0]["id"])
        # After a long stall, the message is accepted into a queue instead of being deferred.
        delivery.result()
    assert found(first, ann) == []
    third.start()
    wait_for(lambda: "rebuilt from a snapshot" in third.whole_log(), "the rebuild")
    equal(three)
    assert states(three) == [("set-aside", [1, 2, 3])]
    third.stop()
    assert "commands have failed" in third.command("check", check=False).stdout


@pytest.mark.parametrize("kind", ["CreateDomain", "Login"])
def test_a_node_restarts_and_obeys_while_a_group_of_all_nodes_is_stalled(three, kind):
    first, second, third = three.nodes
    for node in (first, second):
        restart(node, f"{kind}:")
        three.settle()
    third.stop()
    if kind == "Login":
        with pytest.raises(imaplib.IMAP4.error):
            mail.imap(first, {**three.accounts[1], "password": "wrong"})
    else:
        assert first.command("domain", "create", "failing.test", "--plan", "large", check=False).returncode != 0
    wait_for(lambda: states(first) == [("stalled", [1, 2])], "the stall")
    restart(second, f"{kind}:")
    name = failed(second)[0]["id"]
    assert name in second.command("status", check=False).stdout
    wait_for(lambda: order(second, "set-aside", name, check=False).returncode == 0, "a leader that obeys")
    deliver(second, three.accounts[0], text("after"))
    third.start()
    wait_for(lambda: "rebuilt from a snapshot" in third.whole_log(), "the rebuild")
    equal(three)
    assert "failing.test" not in third.command("domain", "list").stdout
    assert found(third, three.accounts[0]) == [text("after")]


def test_a_stalled_survivor_can_be_recovered(three):
    first, second, third = three.nodes
    bob = three.accounts[1]
    deliver(first, bob, text("before"))
    ann = fail_commands(three, [first, second])
    third.stop()
    is_deferred(first, ann, text("failing"))
    wait_for(lambda: states(first) == [("stalled", [1, 2])], "the stall")
    second.kill()
    first.kill()
    first.command("cluster", "recover", "--yes")
    first.start()
    assert (states(first), found(first, bob)) == ([("set-aside", [1])], [text("before")])


def test_a_failing_record_of_a_notice_delays_no_other_account(tmp_path):
    with running(Node(tmp_path, accounts=2, shards=1, config="[login]\nannounce_changes = true\n")) as node:
        def forward(account, to):
            console(node, "PUT", f"/accounts/{account['username']}/forward", {"to": [to], "keep_copy": True})
            told(node, account, to)

        ann, bob = node.accounts
        restart(node, f"Credential:{id_of(node, ann)}")
        forward(ann, "first@elsewhere.test")
        wait_for(lambda: [state for state, _ in states(node)] == ["set-aside"], "the verdict")
        forward(bob, "second@elsewhere.test")
        forward(bob, "third@elsewhere.test")
        assert len(failed(node)) == 1
