"""Tests holds, confirmations, a customer's pool and its rates across a failover, a restore and an erasure."""

import pytest

import mail
from backups import Repository
from clustered import equal, leader
from nodes import Cluster, Node
from tenants import console
from test_erasure import delete, erase
from test_feedback import Customer, arf, config, key, names, people, rate  # noqa: F401 (fixtures)
from test_limits import SPAM, new_account, reached, refused, relay, run, send, sender, strangers, wait_counted, wait_held  # noqa: F401

pytestmark = pytest.mark.tier("full", "any_driver")

POOLS = "".join(f'[[shaping.pools]]\nname = "{name}"\nipv4 = "127.0.0.1"\n' for name in ("doubtful", "worse"))


@pytest.fixture
def options(config):  # noqa: F811
    limits = "hijack_spam_recipients = 4\nhijack_new_recipients = 10"
    return {"config": config.replace("hijack_spam_recipients = 0", limits) + POOLS, "accounts": 1, "shards": 1}


@pytest.fixture
def node(tmp_path, options):
    made = Node(tmp_path, **options).start()
    yield made
    made.stop()


class Doubtful:
    """A customer with a pool, a complaint, a confirmed mailing, a waiting one, and a hold for spam."""

    def __init__(self, server, relay, key):  # noqa: F811
        shop, node = Customer(server, relay, key), server.nodes[0]
        self.name = shop.account["domain"]
        shop.receive(arf([], shop.send(people(1))), signed=True)
        self.confirmed, self.waiting, self.spammer = self.accounts = [new_account(node, self.name) for _ in range(3)]
        self.members, self.mailing, self.victims = strangers(10), strangers(10), strangers(4)
        send(node, self.confirmed, self.members)
        run(node, "sender", "confirm", self.confirmed["address"])
        send(node, self.waiting, self.mailing)
        send(node, self.spammer, self.victims, SPAM)
        run(node, "customer", "sending", self.name, "--pool", "doubtful")
        for account in (self.waiting, self.spammer):
            wait_held(node, account, 1)
            wait_counted(server, account, messages=1)
        mail.wait_for(lambda: all(rate(one, "customer", self.name) == [11, 0, 1] for one in server.nodes), "the rates")
        self.holds = [sender(node, account)["hold"] for account in self.accounts]
        assert [hold and hold["confirmable"] for hold in self.holds] == [None, True, False]

    def assert_kept(self, node):
        assert [sender(node, account)["hold"] for account in self.accounts] == self.holds
        assert run(node, "customer", "sending", self.name)["pool"] == "doubtful"
        assert rate(node, "customer", self.name) == [11, 0, 1]

    def assert_in_force(self, node):
        assert not send(node, self.confirmed, strangers(1))
        assert sender(node, self.confirmed)["hold"] is None, "the confirmed mailing is no part of the next burst"
        send(node, self.confirmed, self.members[:4], SPAM)
        assert "scored as spam" in sender(node, self.confirmed)["hold"]["reason"]
        assert "an operator must release" in refused(node, "sender", "confirm", self.spammer["address"])
        run(node, "sender", "confirm", self.waiting["address"])


@pytest.mark.tier("full", "cluster")
def test_the_state_survives_the_death_of_each_node(tmp_path, options, relay, key):  # noqa: F811
    cluster = Cluster(tmp_path, nodes=3, **options).start()
    customer, groups = Doubtful(cluster, relay, key), [group["group"] for group in cluster.status()["groups"]]
    for dead in cluster.nodes:
        dead.kill()
        mail.wait_for(lambda: all(leader(cluster, group) is not dead for group in groups), "new leaders", 60)
        customer.assert_kept(cluster.any())
        dead.start()
        cluster.settle()
    assert not reached(relay) & set(customer.mailing)
    customer.assert_in_force(cluster.any())
    mail.wait_for(lambda: set(customer.mailing) <= reached(relay), "the mailing", 100)
    assert not reached(relay) & set(customer.victims)
    equal(cluster)
    cluster.stop()


def test_a_full_restore_keeps_the_state_and_releases_no_held_mail(node, tmp_path, relay, key):  # noqa: F811
    customer, backup = Doubtful(node, relay, key), Repository(tmp_path)
    backup(node, "create")
    restored = backup.rebuild("restored")
    restored.config_file.write_text(node.config_file.read_text())
    customer.assert_kept(restored.start())
    customer.assert_in_force(restored)
    # The mailing may have been sent since the backup, so the confirmation alone does not release it.
    wait_held(restored, customer.waiting, 1)
    run(restored, "queue", "release", "--held")
    mail.wait_for(lambda: set(customer.mailing) <= reached(relay), "the mailing")
    wait_held(restored, customer.spammer, 1)
    assert not reached(relay) & set(customer.victims)
    restored.stop()


def test_a_purged_customer_returns_with_its_state_and_with_later_restrictions(node, tmp_path, relay, key):  # noqa: F811
    customer, backup = Doubtful(node, relay, key), Repository(tmp_path)
    backup(node, "create")

    def purge_and_restore():
        delete(node, "domain", customer.name, "--purge")
        return str(backup(node, "restore", "--customer", customer.name)["left_out"])

    assert "pool" not in purge_and_restore()
    customer.assert_kept(node)
    customer.assert_in_force(node)
    run(node, "sender", "hold", customer.waiting["address"])
    run(node, "customer", "sending", customer.name, "--pool", "worse")
    assert "moved to the pool worse" in purge_and_restore()
    assert run(node, "customer", "sending", customer.name)["pool"] == "worse"
    assert [sender(node, account)["hold"]["confirmable"] for account in customer.accounts] == [False] * 3


def test_an_erasure_sends_no_held_mail_and_leaves_nothing_to_a_successor(node, relay, key):  # noqa: F811
    customer, other = Doubtful(node, relay, key), Doubtful(node, relay, key)
    erase(node, "account", customer.confirmed["address"])
    assert rate(node, "customer", customer.name) == [11, 0, 1], "erasing an account does not improve the rates"
    erase(node, "customer", customer.name)
    assert len(console(node, "GET", "/queue")["items"]) == len(run(node, "sender", "list", "--held")) == 2
    assert not reached(relay) & {*customer.mailing, *customer.victims}
    run(node, "domain", "create", customer.name, "--plan", "large")
    run(node, "account", "create", customer.spammer["address"], "--no-password")
    successor = sender(node, customer.spammer)
    assert successor["hold"] is None and not any(successor["day"].values())
    assert run(node, "customer", "sending", customer.name)["pool"] is None
    assert rate(node, "customer", customer.name) is rate(node, "domain", customer.name) is None
    assert rate(node, "provider", "smarthost") == [22, 0, 2]
    other.assert_kept(node)
