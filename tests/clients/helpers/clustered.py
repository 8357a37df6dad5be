"""Shared settings and helpers of the cluster tests: delivery, leader lookup, replica comparison."""

import json
import smtplib
import threading
import time

import mail
from mail import wait_for

ACCOUNTS = 40
# Timeout for work that the reconciler does.
RECONCILE_SECONDS_MAX = 90
# Without service for accounts of a node that was killed (the goal is 3 s on a machine that is not busy).
FAILOVER_SECONDS_MAX = 20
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
        groups = json.loads(cluster.command("cluster", "compare", "--json", check=False).stdout)
        assert "different" not in [group["verdict"] for group in groups], groups
        return {group["verdict"] for group in groups} == {"equal"}

    wait_for(look, "a comparison of all replicas", RECONCILE_SECONDS_MAX)


def advice(report, number):
    (node,) = [node for node in report["nodes"] if node["id"] == number]
    return node["safe_to_stop"], node["advice"]


def configure(node, *lines):
    """Adds lines to the `[cluster]` section of a node, in place of those with the same keys."""
    keys = tuple(line.split("=")[0] for line in lines)
    kept = "".join(line for line in node.config_file.read_text().splitlines(True) if not line.startswith(keys))
    node.config_file.write_text(kept.replace("[cluster]\n", "\n".join(["[cluster]", *lines, ""])))


class Senders:
    """Delivers through some nodes until stopped. Records the accepted messages and the longest
    stall.
    """

    def __init__(self, nodes, account):
        self.account, self.accepted, self.doubtful, self.longest = account, [], [], 0
        self.pause_seconds = 0.02
        self.stopping = threading.Event()
        self.threads = [threading.Thread(target=self.run, args=(node,), daemon=True) for node in nodes]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.stopping.set()
        for thread in self.threads:
            thread.join(60)

    def run(self, node):
        last, turn = time.monotonic(), 0
        while not self.stopping.is_set():
            message = text(f"{node.number} {turn}")
            turn += 1
            try:
                deliver(node, self.account, message)
                self.accepted.append(message)
                self.longest, last = max(self.longest, time.monotonic() - last), time.monotonic()
            except smtplib.SMTPException:
                # Deferred: it may have been stored, and is not sent again.
                self.doubtful.append(message)
            except OSError:
                self.doubtful.append(message)
            time.sleep(self.pause_seconds)

    def more(self, count=20, seconds=FAILOVER_SECONDS_MAX):
        """Waits until this many more messages have been accepted."""
        wanted = len(self.accepted) + count
        wait_for(lambda: len(self.accepted) >= wanted, f"{count} more deliveries", seconds)


def nothing_lost_or_doubled(cluster, account, senders):
    for node in cluster.nodes:
        there = found(node, account)
        assert len(set(there)) == len(there), f"node {node.number} has messages twice"
        assert set(senders.accepted) <= set(there), f"node {node.number} lacks {set(senders.accepted) - set(there)}"
        assert set(there) <= set(senders.accepted) | set(senders.doubtful), node.number
