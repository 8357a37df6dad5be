"""Tests a cluster in which one clock is wrong, and the repair of groups whose time has run ahead."""

import datetime
import json
import time

import pytest

import mail
from api import local, metrics
from clock import Clock, check, clock_of, delete_account, deleted_accounts, is_now, received_ms
from clustered import CONFIG, deliver, equal, group_of, leader, text
from conftest import needs
from dav import Dav, event
from jmap import Jmap, held
from mail import wait_for
from nodes import Cluster, free_port
from tenants import Tenant, console
from test_relay import queued, send, settings
from test_webhooks import Endpoint, receiver  # noqa: F401

pytestmark = pytest.mark.tier("full", "cluster")

# Several runs of the job that purges.
PURGE_SECONDS = 6


@pytest.fixture
def new_cluster(tmp_path):
    """A factory for a cluster of three nodes, each with its own `clock`."""
    made = []

    def make(config=""):
        made.append(Cluster(tmp_path, nodes=3, accounts=4, shards=1, config=CONFIG + config))
        for node in made[0].nodes:
            node.clock = Clock(node.folder)
            node.environment = node.clock.environment
        return made[0].start()

    yield make
    made[0].stop()


def other_than(cluster, node):
    return next(other for other in cluster.nodes if other is not node and other.runs)


def wait_until_confirmed(cluster):
    wait_for(lambda: check(cluster.any(), "clocks")["status"] == "passed", "that all clocks are confirmed")


@needs("gcc")
@pytest.mark.parametrize("one_is_down", [False, True])
def test_the_clock_of_the_control_leader_purges_no_account(new_cluster, one_is_down):
    """Regression: the account was purged within a minute, although the other clocks were right."""
    cluster = new_cluster()
    name = cluster.accounts[1]["username"]
    delete_account(cluster, name)
    wrong = leader(cluster, "control")
    if one_is_down:
        other_than(cluster, wrong).stop()
    right = other_than(cluster, wrong)
    wrong.clock.ahead(10)
    wait_for(lambda: check(right, "clocks")["names"] == [str(wrong.number)], "that the node is named")
    wait_for(lambda: clock_of(wrong)["state"] == "wrong", "that the node knows")
    wait_for(lambda: metrics(wrong)["estafette_clock_in_doubt"] == 1, "the metric")
    assert metrics(right)["estafette_clock_in_doubt"] == 0
    assert "10d 0h ahead" in right.command("cluster", "time", "show").stdout
    if not one_is_down:
        assert local(wrong, "POST", "/api/v1/cluster/time/confirm")[0] == 409
    wait_for(lambda: leader(cluster, "control") is not wrong, "another leader")
    time.sleep(PURGE_SECONDS)
    assert deleted_accounts(right) == [name]

    # The word of a majority counts.
    right.clock.ahead(10)
    wait_for(lambda: deleted_accounts(right) == [], "the purge")


@needs("gcc")
@pytest.mark.parametrize("days", [400, -400])
def test_the_clock_of_a_shard_leader_dates_no_mail(new_cluster, days):
    """Regression: all later messages of the shard had the same date, 400 days ahead."""
    cluster = new_cluster()
    account = cluster.accounts[1]
    wrong = leader(cluster, group_of(cluster, account))
    right = other_than(cluster, wrong)
    with mail.lmtp(right) as client:
        # No probe is likely to pass between the jump and the delivery.
        wrong.clock.ahead(days)
        client.sendmail("a@elsewhere.test", [account["address"]], text("during"))
    wait_for(lambda: clock_of(wrong)["state"] == "wrong", "that the node knows")
    wrong.clock.ahead(0)
    wait_until_confirmed(cluster)
    cluster.stop()
    cluster.start()
    deliver(cluster.any(), account, text("after"))
    dates = received_ms(cluster.any(), account)
    assert len(dates) == 2 and all(map(is_now, dates)), dates
    assert check(right, "log-times")["status"] == "passed"


@needs("gcc")
def test_a_clock_that_is_behind_sets_no_deadlines_of_jmap(new_cluster):
    """Regression: an upload had expired when it was acknowledged, and scheduled mail was overdue."""
    cluster = new_cluster()
    account, recipient = cluster.accounts[1]["address"], cluster.accounts[2]["address"]
    wrong = leader(cluster, group_of(cluster, cluster.accounts[1]))
    client = Jmap(wrong, cluster.accounts[1])
    draft = client.draft(account, recipient, "later")
    wrong.clock.ahead(-400)
    wait_for(lambda: clock_of(wrong)["state"] == "wrong", "that the node knows")
    wait_for(lambda: leader(cluster, group_of(cluster, cluster.accounts[1])) is not wrong, "another leader")
    blob = client.upload(text("uploaded"))
    # Expired uploads are dropped by the next change of the account.
    scheduled = client.submit(draft, envelope=held(account, recipient, 600))
    assert client.download(blob).read() == text("uploaded")
    send_at = client.get("EmailSubmission", scheduled["id"])["sendAt"]
    assert is_now(datetime.datetime.fromisoformat(send_at).timestamp() * 1000), send_at
    url = f"https://127.0.0.1:{free_port('127.0.0.1')}/"
    expires = client.create("PushSubscription", deviceClientId="phone", url=url)["expires"]
    assert datetime.datetime.fromisoformat(expires).timestamp() > time.time(), expires


@needs("gcc")
def test_a_clock_that_is_behind_loses_no_invitation(new_cluster):
    """Regression: the leader took a new invitation for too old, and dropped it without an attempt."""
    cluster = new_cluster()
    organizer, guest = cluster.accounts[1:3]
    right = leader(cluster, group_of(cluster, organizer))
    wrong = other_than(cluster, right)
    wrong.clock.ahead(-2)
    wait_for(lambda: clock_of(wrong)["state"] == "wrong", "that the node knows")
    client = Dav(wrong, organizer)
    people = f"ORGANIZER:mailto:{organizer['address']}", f"ATTENDEE;PARTSTAT=NEEDS-ACTION:mailto:{guest['address']}"
    client.put(client.calendar + "a.ics", event("a", "SUMMARY:Tea", *people))
    wait_for(lambda: "Invitation: Tea" in Jmap(right, guest).subjects(), "the invitation")


@needs("gcc")
def test_a_node_that_starts_with_a_wrong_clock_is_named(new_cluster):
    cluster = new_cluster()
    right, _, wrong = cluster.nodes
    wrong.stop()
    (wrong.data / "store/clock").unlink()
    wrong.clock.ahead(10)
    wrong.launch()
    wait_for(lambda: check(right, "clocks")["names"] == ["3"], "that the node is named", 60)
    wrong.clock.ahead(0)
    wrong.wait_ready()
    wait_until_confirmed(cluster)
    assert check(right, "log-times")["status"] == "passed"


@needs("gcc")
def test_groups_whose_time_has_run_ahead_are_repaired(new_cluster, receiver):  # noqa: F811
    cluster = new_cluster(settings(free_port("127.0.0.1")) + receiver.config)
    node, account = cluster.nodes[0], cluster.accounts[1]
    shard = group_of(cluster, account)
    tenant = Tenant(node)
    endpoint = Endpoint(receiver, node, events=["account.created"])

    def set_all(days):
        for one in cluster.nodes:
            one.clock.ahead(days)
        wait_for(lambda: all(clock_of(one)["state"] == "confirmed" for one in cluster.nodes), "the new time")

    def deleted_ms():
        return [one["deleted_ms"] for one in json.loads(node.command("history", "list", account["username"], "--json").stdout)]

    set_all(3)
    wait_for(lambda: check(node, "mail-accepted")["status"] == "passed", "that all nodes accept mail")
    deliver(node, account, text("deleted"))
    client = mail.imap(node, account)
    client.select()
    client.store("1", "+FLAGS", "\\Deleted")
    client.expunge()
    client.logout()
    send(node, ["far@elsewhere.test"])
    delete_account(node, cluster.accounts[2]["username"])
    early = tenant.create("early")
    wait_for(lambda: endpoint.requests, "the first event")
    set_all(0)
    assert not any(map(is_now, [*deleted_ms(), queued(node)[0]["created_ms"]]))
    wait_for(lambda: {"control", shard} <= set(check(node, "log-times")["names"]), "that the groups are named")
    wait_for(lambda: metrics(node)["estafette_log_time_ahead_seconds"] > 2 * 86400, "the metric")
    assert f"time repair {shard}" in node.command("cluster", "time", "show").stdout

    assert local(node, "POST", "/api/v1/cluster/time/groups/none/repair")[0] == 409
    # A repair of a group that is not ahead does no harm.
    for group in [*(group["group"] for group in cluster.status()["groups"]), shard]:
        cluster.command("cluster", "time", "repair", group)
    wait_for(lambda: check(node, "log-times")["status"] == "passed", "that no group is ahead")
    (deletion,) = console(node, "GET", "/deleted/accounts")["items"]
    assert all(map(is_now, [*deleted_ms(), queued(node)[0]["created_ms"], deletion["deleted_ms"]]))
    late = tenant.create("late")
    wait_for(lambda: any(b"late@" in request.body for request in endpoint.requests), "an event after the repair")
    for query in ["", f"?domain={tenant.name}"]:
        entries = console(node, "GET", f"/audit{query}")["items"]
        sequences = [entry["sequence"] for entry in entries]
        assert all(is_now(entry["time_ms"]) for entry in entries) and sequences == sorted(sequences, reverse=True)
        assert {early["username"], late["username"]} <= {entry["object"] for entry in entries}
    equal(cluster)

    cluster.stop()
    assert json.loads(node.command("check", "--json").stdout)["good"]
    cluster.start()
    deliver(node, account, text("after"))
    assert is_now(*received_ms(node, account))
