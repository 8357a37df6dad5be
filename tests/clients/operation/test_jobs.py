"""Tests that background jobs report their errors, survive panics and follow the leaders."""

import contextlib
import json
import signal
import socket
import time

import pytest

from api import metrics
from failpoints import with_failpoints
from mail import wait_for
from nodes import Cluster, Node
from test_relay import Relay, queued, send, settings

pytestmark = pytest.mark.tier("default", "any_driver")


def jobs(node):
    return {job["name"]: job for job in json.loads(node.command("job", "list", "--json").stdout)}


def test_the_node_works_although_the_first_run_of_every_job_panics(tmp_path):
    with contextlib.closing(Relay()) as relay:
        node = Node(tmp_path, config=settings(relay.port), shards=1)
        with with_failpoints(node, {}):
            healthy = jobs(node)
        assert [job for job in healthy.values() if job["failures"]] == []
        frequent = [name for name, job in healthy.items() if 0 < (job["interval_ms"] or 0) <= 2000]
        assert {"quorum-check", "shard-moves", "history-expiry"} <= set(frequent)
        frequent.remove("blob-scrub")  # Its backoff is a minute.

        with with_failpoints(node, dict.fromkeys(healthy, "1*panic(planned)")):
            send(node, ["far@elsewhere.test", node.accounts[1]["address"]])
            wait_for(lambda: relay.messages and queued(node) == [], "the delivery by the restarted sender")
            assert len(relay.messages) == 1
            node.command("search-index", "update")
            node.process.send_signal(signal.SIGHUP)
            wait_for(lambda: "settings and certificates reloaded" in node.whole_log(), "the reload")

            def have_recovered():
                now = jobs(node)
                return all((now[name]["panics"], now[name]["consecutive_failures"]) == (1, 0)
                           for name in [*frequent, "search-index"])
            wait_for(have_recovered, "a successful run after each panic")
            sender = jobs(node)["queue-sender"]
            assert (sender["state"], sender["last_error"]) == ("running", "panic: planned")
            assert metrics(node)['estafette_job_panics_total{name="queue-sender"}'] == 1
            assert any("job panicked" in line and "queue-sender" in line for line in node.whole_log().splitlines())


def test_a_job_that_keeps_failing_is_shown_and_does_not_flood_the_log(tmp_path):
    with with_failpoints(Node(tmp_path), {"quorum-check": "return"}) as node:
        def metric(name):
            return metrics(node)[f'estafette_job_{name}{{name="quorum-check"}}']
        wait_for(lambda: metric("consecutive_failures") >= 3, "three failures")
        assert metric("panics_total") == 0
        for name in ("last_run_timestamp_seconds", "last_error_timestamp_seconds"):
            assert abs(time.time() - metric(name)) < 30
        row, = (line for line in node.command("job", "list").stdout.splitlines() if "quorum-check" in line)
        assert "failpoint" in row
        assert node.whole_log().count("quorum-check") == 1


def test_a_failed_mail_listener_stops_the_node(tmp_path):
    with with_failpoints(Node(tmp_path), {"accept": "1*panic"}, prefix="reactor", status=1) as node:
        socket.create_connection(node.address("smtp")).close()
        wait_for(lambda: not node.runs, "the end of the node")
        assert "a listener failed" in node.log()


@pytest.mark.tier("full", "any_driver")
def test_broken_rules_and_a_failed_backup_stay_failing_until_they_are_repaired(tmp_path):
    rules, obstacle = tmp_path / "rules.toml", tmp_path / "disk"
    valid = '[[rule]]\nname = "FRUIT"\ndescription = "fruit"\nscore = 1.0\nany = ["apples"]\n'
    rules.write_text(valid)
    obstacle.touch()
    config = f'[filter]\nrules = "{rules}"\n[backup]\nrepository = "{obstacle}/backups"\nencrypt = false\n'
    node = Node(tmp_path, config=config).start()

    def failures(name):
        return jobs(node)[name]["consecutive_failures"]
    try:
        rules.write_text("[[")
        assert node.command("backup", "create", check=False).returncode != 0
        wait_for(lambda: failures("filter-rules-reload") >= 2, "repeated failures")
        assert failures("backup") >= 1
        rules.write_text(valid)
        obstacle.unlink()
        obstacle.mkdir()
        node.command("backup", "create")
        wait_for(lambda: failures("filter-rules-reload") == failures("backup") == 0, "the recovery")
    finally:
        node.stop()


@pytest.mark.tier("full", "cluster")
def test_a_job_follows_the_leader(tmp_path):
    cluster = Cluster(tmp_path, nodes=3)

    def only_runner():
        active = [node for node in cluster.nodes if node.runs and jobs(node)["placement"]["state"] != "standby"]
        return len(active) == 1 and active[0]
    try:
        cluster.start()
        wait_for(only_runner, "one node that runs the job").kill()
        wait_for(only_runner, "another node that runs the job")
    finally:
        cluster.stop()
