"""Shared settings and helpers of the cluster tests: delivery, leader lookup, replica comparison."""

import json

import mail
from mail import wait_for

ACCOUNTS = 40
# Timeout for work that the reconciler does.
RECONCILE_SECONDS_MAX = 90
CONFIG = """
[login]
failure_delay = "10ms"
failures_per_address = 1000
argon2_memory = "64KiB"
argon2_passes = 1
"""


def text(subject, lines=b"A line\r\n"):
    return f"From: <a@elsewhere.test>\r\nSubject: {subject}\r\n\r\n".encode() + lines


def deliver(node, account, *messages):
    with mail.lmtp(node) as client:
        for message in messages:
            client.sendmail("a@elsewhere.test", [account["address"]], message)


def found(node, account):
    """Returns the messages in the inbox, as read through one node."""
    client = mail.imap(node, account)
    try:
        return [mail.without_added(message) for message in mail.bodies(client)]
    finally:
        client.logout()


def group_of(cluster, account):
    shown = json.loads(cluster.command("account", "show", account["username"], "--json").stdout)
    return f"shard-{shown['shard']}"


def leader(cluster, name):
    """Returns the leader of a Raft group."""
    def look():
        (group,) = [group for group in cluster.status()["groups"] if group["group"] == name]
        return group["leader"] and next((node for node in cluster.nodes if node.number == group["leader"]), None)

    return wait_for(look, f"a leader of {name}")


def equal(cluster):
    """Asserts that `cluster compare` finds no differences once all replicas have caught up."""
    cluster.settle()

    def look():
        groups = json.loads(cluster.command("cluster", "compare", "--json").stdout)
        assert "different" not in [group["verdict"] for group in groups], groups
        return {group["verdict"] for group in groups} == {"equal"}

    wait_for(look, "a comparison of all replicas", RECONCILE_SECONDS_MAX)


def advice(report, number):
    (node,) = [node for node in report["nodes"] if node["id"] == number]
    return node["safe_to_stop"], node["advice"]
