"""Tests the watchdog, and what a stalled thread leaves working (decision 140)."""

import contextlib
import json
import os
import signal
import socket
import time
import urllib.error
import urllib.request

import pytest

import mail
from api import metrics, network
from failpoints import require_failpoints, with_failpoints
from mail import wait_for
from nodes import Cluster, Node
from stalls import STALLED, no_stall
from tenants import console

pytestmark = pytest.mark.tier("full", "any_driver")

# One thread of each kind, so that a stall leaves none of that kind.
ONE_THREAD = "[node]\nthreads = 1\n"


def probe(node):
    try:
        with urllib.request.urlopen("http://%s:%d/health/ready" % node.address("http"), timeout=30) as response:
            return json.load(response)
    except urllib.error.HTTPError as refused:
        return json.load(refused)


def threads_check(node):
    return next(check for check in console(node, "GET", "/status/checks")["items"] if check["code"] == "threads")


def stall_line(node):
    return wait_for(lambda: next((line for line in node.whole_log().splitlines() if STALLED in line), None), "a stall", 60)


def begin_stall(node):
    """Sends an IMAP command that stalls its thread, and does not wait for the response."""
    client = mail.imap(node, node.accounts[1])
    client.send(b'a CREATE "Stall"\r\n')
    return client


def test_a_stall_is_reported_while_it_lasts(tmp_path):
    with with_failpoints(Node(tmp_path), {"create": "1*sleep(10000)"}, prefix="stall") as node:
        assert threads_check(node)["status"] == "passed"
        client = begin_stall(node)
        line = stall_line(node)
        account = console(node, "GET", f"/accounts/{node.accounts[1]['username']}")["id"]
        assert f'thread="session" task="imaps" command="create" account={account}' in line
        found = threads_check(node)
        assert found["status"] == "failed" and f"command create, account {account}" in found["detail"]
        assert metrics(node)['estafette_thread_stalls_total{thread="session"}'] == 1
        assert probe(node)["ready"]
        assert client.readline().startswith(b"a OK")
        client.logout()


@pytest.mark.tier("default", "any_driver")
def test_a_long_run_fails_the_tests_of_the_maxima(tmp_path):
    with with_failpoints(Node(tmp_path), {"create": "delay(400)"}, prefix="stall") as node:
        client = mail.imap(node, node.accounts[1])
        with no_stall(node):
            client.noop()
        # On a busy machine, the failpoint gets only a part of its time on a processor.
        with pytest.raises(AssertionError, match='command="create"'):
            for number in range(20):
                with no_stall(node, limit=0.05):
                    client.create(f"Folder{number}")
        client.logout()


def test_a_suspended_node_has_no_stall(tmp_path):
    with with_failpoints(Node(tmp_path), {"create": "1*sleep(3000)"}, prefix="stall") as node:
        client = begin_stall(node)
        time.sleep(1.2)
        os.kill(node.process.pid, signal.SIGSTOP)
        time.sleep(6)
        os.kill(node.process.pid, signal.SIGCONT)
        assert client.readline().startswith(b"a OK")
        client.logout()
        assert threads_check(node)["status"] == "passed"


def stall_runtime(node):
    """Returns a connection whose request stalls the runtime."""
    connection = socket.socket(socket.AF_UNIX)
    connection.connect(str(node.data / "control.sock"))
    connection.sendall(b"GET /api/v1/plans HTTP/1.1\r\nHost: localhost\r\n\r\n")
    return connection


@pytest.mark.tier("full", "cluster", "slow")
def test_a_stalled_node_gives_way_only_to_a_node_without_a_stall(tmp_path):
    require_failpoints()
    cluster = Cluster(tmp_path, nodes=3, config=ONE_THREAD, environment={"FAILPOINTS": "stall::ListPlans=1*sleep(600000)"})
    with contextlib.ExitStack() as stack:
        stack.callback(cluster.kill)
        first, *others = cluster.start().nodes
        assert network(first, None, "GET", "/health/live")[0] == 200
        client = mail.imap(first, first.accounts[1])
        client.sock.settimeout(60)
        logged = [len(node.whole_log()) for node in cluster.nodes]
        stack.enter_context(stall_runtime(first))
        assert 'thread="runtime" task="http" command="ListPlans"' in stall_line(first)
        assert probe(first)["ready"]
        wait_for(lambda: "the end of a stall" in probe(first).get("waiting_for", ""), "the node to give way", 90)
        unready = probe(first)
        # The probe needs no login, so it does not say who has caused the stall.
        assert not unready["ready"] and unready["waiting_for"] == "the end of a stall of a runtime thread"

        for node in others:
            stack.enter_context(stall_runtime(node))
        wait_for(lambda: all(STALLED in node.whole_log() for node in others), "the other stalls", 60)
        wait_for(lambda: all(probe(node)["ready"] for node in cluster.nodes), "all nodes to be ready")
        # Raft and the mesh have threads of their own, so changes are still committed. A delivery would
        # not show that reliably: on a busy machine it moves to a worker, whose steps the runtime starts.
        assert client.create("Committed")[0] == "OK"
        for node, offset in zip(cluster.nodes, logged):
            assert "peer disconnected" not in node.whole_log()[offset:]
