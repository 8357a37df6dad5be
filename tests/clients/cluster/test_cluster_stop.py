"""Tests the orderly stop of a node: what it finishes, and how long it waits for a load balancer."""

import base64
import contextlib
import http.client
import json
import re
import signal
import socket
import subprocess
import threading
import time

import pytest

import mail
import programs
from clustered import CONFIG, RECONCILE_SECONDS_MAX, advice, found, text
from conftest import needs
from ill_nodes import SyncDelay
from imap_talk import Talk
from jmap import Jmap
from mail import wait_for
from nodes import STOP_SECONDS_MAX, Cluster, Node, free_port

pytestmark = pytest.mark.tier("full", "cluster")

# With four nodes, each lacks some shards, and proxies their sessions.
NODES = 4
BALANCED = ("smtp", "submission", "imaps", "https")
PROBE_SECONDS = 0.2
SLOW_SYNC_MS = 150
# Far longer than a test waits for a stop.
ENDLESS_DELAY = '[sessions]\nstop_delay = "1h"\ndrain_timeout = "1m"\n'


def is_ready(node):
    connection = http.client.HTTPConnection(*node.address("http"), timeout=30)
    with contextlib.closing(connection):
        connection.request("GET", "/health/ready")
        return connection.getresponse().status == 200


def listens(address):
    with socket.socket() as probe:
        return probe.connect_ex(address) == 0


@contextlib.contextmanager
def repeating(*tasks):
    """Calls each task again and again in a thread of its own. Yields the list of their exceptions."""
    failures = []
    ending = threading.Event()

    def repeat(task):
        while not ending.wait(PROBE_SECONDS):
            try:
                task()
            except Exception as error:  # noqa: BLE001
                failures.append((time.strftime("%T"), task, error))

    threads = [threading.Thread(target=repeat, args=(task,), daemon=True) for task in tasks]
    for thread in threads:
        thread.start()
    try:
        yield failures
    finally:
        ending.set()
        for thread in threads:
            thread.join(120)


@contextlib.contextmanager
def probed(node):
    """Probes the readiness of a node as a load balancer does."""
    answers = []
    with repeating(lambda: answers.append(is_ready(node))):
        wait_for(lambda: len(answers) >= 10, "some probes")
        yield


class Balancer:
    """HAProxy in front of a cluster, with the interface of a server."""

    def __init__(self, cluster, folder):
        self.tls = cluster.tls
        self.ports = {name: free_port("127.0.0.1") for name in BALANCED}
        lines = ["global", "maxconn 200", "defaults", "timeout connect 30s", "timeout client 60s", "timeout server 60s",
                 "timeout check 5s", "retries 0", "option httpchk GET /health/ready", "default-server inter 1s fall 3"]
        for name, port in self.ports.items():
            lines += [f"listen {name}", f"bind 127.0.0.1:{port}"]
            lines += ["server node%d %s:%d check port %d" % (node.number, *node.address(name), node.address("http")[1])
                      for node in cluster.nodes]
        (folder / "haproxy.cfg").write_text("\n".join(lines) + "\n")
        self.process = subprocess.Popen([programs.folder("haproxy") / "usr/sbin/haproxy", "-db", "-f", folder / "haproxy.cfg"])

    def address(self, name):
        return "127.0.0.1", self.ports[name]

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.terminate()
        self.process.wait(STOP_SECONDS_MAX)


class Clients:
    """Short sessions of each protocol, which take the accounts in turn and fail at any refusal."""

    def __init__(self, server, accounts):
        self.server = server
        self.accounts = accounts
        self.tasks = [self.receive, self.submit, self.read, self.browse]
        self.rounds = dict.fromkeys(BALANCED, 0)

    def account(self, listener):
        self.rounds[listener] += 1
        return self.accounts[self.rounds[listener] % len(self.accounts)]

    def receive(self):
        with mail.smtp(self.server) as client:
            client.sendmail("a@elsewhere.test", [self.account("smtp")["address"]], text("received"))

    def submit(self):
        account = self.account("submission")
        with mail.submission(self.server, account) as client:
            client.sendmail(account["address"], [account["address"]], f"From: <{account['address']}>\r\n\r\nSent\r\n")

    def read(self):
        with Talk(self.server, self.account("imaps")) as talk:
            talk.append("Drafts", text("appended"))
            talk.select("Drafts")
            talk.ok("FETCH 1 (BODY.PEEK[])")

    def browse(self):
        client = Jmap(self.server, self.account("https"))
        assert client.download(client.upload(b"uploaded")).read() == b"uploaded"

    def more(self):
        """Waits until each protocol has used every account once more."""
        wanted = {name: count + len(self.accounts) for name, count in self.rounds.items()}
        wait_for(lambda: all(self.rounds[name] > wanted[name] for name in wanted), "more sessions", RECONCILE_SECONDS_MAX)


@needs("haproxy")
def test_restarts_and_a_removal_behind_a_balancer_refuse_nothing(tmp_path):
    cluster = Cluster(tmp_path, nodes=NODES, accounts=12, config=CONFIG + "[filter]\ngreylist = false\n")
    for node in cluster.nodes:
        settings = re.sub(r'\["127\.0\.0\.1:0"\]', lambda _: f'["127.0.0.1:{free_port("127.0.0.1")}"]', node.config_file.read_text())
        node.config_file.write_text(settings)
    cluster.start()
    with Balancer(cluster, tmp_path) as balancer:
        wait_for(lambda: listens(balancer.address("https")), "the start of HAProxy")
        clients = Clients(balancer, cluster.accounts)
        with repeating(*clients.tasks) as failures:
            for node in cluster.nodes:
                clients.more()
                wait_for(lambda: advice(cluster.status(), node.number)[0], "leave to stop a node", RECONCILE_SECONDS_MAX)
                node.stop()
                clients.more()
                node.start()
                cluster.settle()
            clients.more()
            # The first node is likely to lead the control group, and thus to remove itself.
            leaving = cluster.nodes.pop(0)
            leaving.command("cluster", "leave")
            assert leaving.process.wait(STOP_SECONDS_MAX) == 0
            clients.more()
    assert not failures, failures
    cluster.stop()


@pytest.fixture(scope="module")
def patient_cluster(tmp_path_factory):
    made = Cluster(tmp_path_factory.mktemp("stop"), nodes=NODES, accounts=12, config=CONFIG + ENDLESS_DELAY).start()
    yield made
    made.stop()


@pytest.fixture
def cluster(patient_cluster):
    yield patient_cluster
    for node in patient_cluster.nodes:
        if not node.runs:
            node.start()
    patient_cluster.settle()


def test_a_stopping_node_serves_without_leading_until_a_second_signal(cluster):
    node = cluster.nodes[1]
    account = cluster.accounts[0]
    with probed(node):
        node.terminate()
        wait_for(lambda: not is_ready(node), "the end of the readiness")
        wait_for(lambda: all(group["leader"] not in (None, node.number) for group in cluster.status()["groups"]), "the handover")
        with mail.lmtp(node) as client:
            client.sendmail("a@elsewhere.test", [account["address"]], text("late"))
        assert text("late") in found(node, account)
        assert Jmap(node, account).open("GET", "/.well-known/jmap").headers["connection"] == "close"
        node.stop()


@needs("gcc")
def test_the_other_nodes_stay_ready_during_a_handover(tmp_path):
    cluster = Cluster(tmp_path, nodes=3, config=CONFIG)
    delay = SyncDelay(tmp_path, tmp_path)
    for node in cluster.nodes:
        node.environment = delay.environment
    cluster.start()
    try:
        leaders = [group["leader"] for group in cluster.status()["groups"]]
        stopping, *others = sorted(cluster.nodes, key=lambda node: -leaders.count(node.number))
        wait_for(lambda: all(map(is_ready, others)), "readiness")
        answers = []
        # An election waits for several fsyncs, and then lasts longer than the pause between two probes.
        with delay.of(SLOW_SYNC_MS), repeating(lambda: answers.extend(map(is_ready, others))) as failures:
            stopping.stop()
        assert answers and all(answers) and not failures, (answers, failures)
    finally:
        cluster.stop()


def test_an_interrupt_does_not_wait_for_the_balancer(cluster):
    node = cluster.nodes[1]
    with probed(node):
        node.process.send_signal(signal.SIGINT)
        assert node.process.wait(STOP_SECONDS_MAX) == 0


def test_a_node_that_nobody_probes_does_not_wait(cluster):
    cluster.nodes[1].stop()


def test_a_leaving_node_is_unready_and_serves_for_the_delay(tmp_path):
    delay_seconds = 20
    config = CONFIG + f'[sessions]\nstop_delay = "{delay_seconds}s"\n'
    cluster = Cluster(tmp_path, nodes=NODES, accounts=12, config=config).start()
    node = cluster.nodes.pop()
    with probed(node), contextlib.ExitStack() as stack:
        sessions = [stack.enter_context(Talk(node, account)) for account in cluster.accounts]
        end = time.monotonic() + delay_seconds * 3 / 4
        node.command("cluster", "leave", "--no-wait")
        assert not is_ready(node)
        while time.monotonic() < end:
            with mail.lmtp(node) as client:
                client.sendmail("a@elsewhere.test", [cluster.accounts[0]["address"]], text("late"))
            # Regression: the replicas moved away at once, which ended the sessions.
            for session in sessions:
                session.ok("STATUS INBOX (MESSAGES)")
            time.sleep(PROBE_SECONDS)
        assert node.process.wait(RECONCILE_SECONDS_MAX) == 0
    cluster.stop()


def test_a_standalone_node_does_not_wait_for_the_balancer(tmp_path):
    node = Node(tmp_path, config=ENDLESS_DELAY).start()
    with probed(node):
        node.stop()


class Uploads:
    """A transaction of SMTP, IMAP and JMAP each, which have begun and wait for their data."""

    MESSAGE = text("upload", base64.encodebytes(bytes(3 << 20)).replace(b"\n", b"\r\n"))
    BEGUN_BYTES = 1000

    def __init__(self, node, account):
        self.smtp = mail.lmtp(node)
        self.smtp.ehlo()
        assert self.smtp.mail("a@elsewhere.test")[0] == 250
        self.account = account
        self.imap = Talk(node, account)
        self.tag = self.imap.start("APPEND Drafts {%d}" % len(self.MESSAGE))
        assert self.imap.response().startswith(b"+")
        self.imap.send(self.MESSAGE[:self.BEGUN_BYTES])
        client = Jmap(node, account)
        self.events = client.events()
        self.http = client.connect()
        headers = client.headers | {"content-type": "application/x-test", "content-length": str(len(self.MESSAGE))}
        self.http.request("POST", f"/jmap/upload/{client.id}", self.MESSAGE[:self.BEGUN_BYTES], headers)
        # The requests cannot be seen from outside, so later ones show that they have had time to arrive.
        client.upload(b"later")

    def finish_mail(self):
        assert self.smtp.rcpt(self.account["address"])[0] == 250
        assert self.smtp.data(self.MESSAGE)[0] == 250
        self.smtp.close()
        self.imap.send(self.MESSAGE[self.BEGUN_BYTES:] + b"\r\n")
        assert self.imap.finish(self.tag)[1].startswith(b"OK")

    def finish_http(self):
        self.http.send(self.MESSAGE[self.BEGUN_BYTES:])
        assert json.loads(self.http.getresponse().read())["size"] == len(self.MESSAGE)


# Beside other tests, the first uploads wait for their data for most of a minute, and have been closed meanwhile.
@pytest.mark.tier("full", "cluster", "serial")
@pytest.mark.parametrize("stopped", ["entry", "backend"])
def test_transactions_finish_on_both_ends_of_a_proxy(cluster, stopped):
    """Each of the accounts is served by the entry node itself, or by any of three backends."""
    entry = cluster.nodes[0]
    node = entry if stopped == "entry" else cluster.nodes[1]
    uploads = [Uploads(entry, account) for account in cluster.accounts]
    node.terminate()
    wait_for(lambda: not listens(node.address("smtp")), "the end of the mail listeners")
    for upload in uploads:
        upload.finish_mail()
    time.sleep(1)
    for upload in uploads:
        upload.finish_http()
    assert node.process.wait(STOP_SECONDS_MAX) == 0
