"""Tests the metrics, dashboards, alert rules and fail2ban filter with real Prometheus and fail2ban.
"""

import base64
import concurrent.futures
import contextlib
import datetime
import importlib.util
import itertools
import json
import pathlib
import re
import smtplib
import socket
import ssl
import subprocess
import threading
import time
import urllib.parse
import urllib.request

import pytest

import mail
import no_names
from api import local, metrics
from backups import Repository, append, message
from cold import Bucket, tier, wait_active
from conftest import needs
from dav import Dav, card
from jmap import Jmap
from mail import wait_for
from nodes import Cluster, Node, free_port
from s3 import MemoryS3

pytestmark = pytest.mark.tier("full", "cluster", "slow")

ROOT = pathlib.Path(__file__).parents[3]
MONITORING = ROOT / "deploy/monitoring"
DASHBOARDS = sorted((MONITORING / "dashboards").glob("*.json"))
ALERT_RULES = (MONITORING / "alerts.yml").read_text()
FILTER = ROOT / "deploy/fail2ban/filter.d/estafette.conf"
# Grafana substitutes these before it sends a query.
VARIABLES = {"$job": "estafette", "$instance": ".*", "$__rate_interval": "30s"}
WAIT_SECONDS = 90
# Nothing listens at the relay's address, so submitted mail stays in the queue.
CONFIG = f"""
[login]
failure_delay = 0
failures_per_address = 100000
[relay]
host = "127.0.0.1:9"
[filter]
allow_clients = []
greylist = false
dns = ["127.0.0.1:{no_names.start()}"]
"""
MESSAGE = b"From: <a@sender.test>\r\nSubject: Load\r\n\r\nOne line of text.\r\n"
SUBMITTED = b"Subject: Load\r\n\r\nOne line of text.\r\n"


def run(*command, input=None):
    done = subprocess.run(command, input=input, capture_output=True, text=True, timeout=300)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def scrape(node):
    with urllib.request.urlopen("http://%s:%d/metrics" % node.address("http"), timeout=30) as response:
        return response.read().decode()


def fail_login(node, name, source="127.0.0.1"):
    with smtplib.SMTP(*node.address("submission"), timeout=30, source_address=(source, 0)) as client:
        client.starttls(context=node.tls())
        client.ehlo()
        response = base64.b64encode(f"\0{name}\0incorrect".encode()).decode()
        assert client.docmd("AUTH", f"PLAIN {response}")[0] == 535


def reject_recipient(node, recipient, sender="a@sender.test", source="127.0.0.1"):
    with smtplib.SMTP(*node.address("smtp"), timeout=30, source_address=(source, 0)) as client:
        client.ehlo("mail.sender.test")
        assert client.docmd("MAIL", f"FROM:<{sender}>")[0] == 250
        assert client.docmd("RCPT", f"TO:<{recipient}>")[0] == 550


# --- the files in deploy/monitoring ---


def test_the_dashboards_are_current():
    spec = importlib.util.spec_from_file_location("dashboards", MONITORING / "dashboards.py")
    generator = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(generator)
    assert {path.stem for path in DASHBOARDS} == set(generator.DASHBOARDS)
    outdated = [path.name for path in DASHBOARDS if path.read_text() != generator.render(path.stem)]
    assert not outdated, "run deploy/monitoring/update"


@needs("promtool")
def test_the_sample_configuration_and_the_alert_rules_pass_promtool():
    run("promtool", "check", "config", MONITORING / "prometheus.yml")
    run("promtool", "test", "rules", MONITORING / "alerts.test.yml")


def test_every_alert_has_a_test_case_and_a_runbook_section():
    alerts = re.findall(r"- alert: (\w+)", ALERT_RULES)
    tested = re.findall(r"- alertname: (\w+)", (MONITORING / "alerts.test.yml").read_text())
    anchors = re.findall(r"runbook_url: .*/guides/monitoring\.md#(\w+)'", ALERT_RULES)
    sections = re.findall(r"^### (Estafette\w+)$", (ROOT / "docs/guides/monitoring.md").read_text(), re.MULTILINE)
    assert alerts and alerts == tested == sections
    assert anchors == [alert.lower() for alert in alerts]


# --- Prometheus and three nodes ---


class Prometheus:
    """Runs the sample configuration and the alert rules against `nodes`, with shorter intervals."""

    def __init__(self, folder, nodes):
        targets = json.dumps(["%s:%d" % node.address("http") for node in nodes])
        config = (MONITORING / "prometheus.yml").read_text().replace("15s", "2s")
        (folder / "prometheus.yml").write_text(re.sub(r"targets: .*", f"targets: {targets}", config))
        (folder / "alerts.yml").write_text(re.sub(r"for: \w+", "for: 4s", ALERT_RULES))
        self.address = f"127.0.0.1:{free_port('127.0.0.1')}"
        with open(folder / "prometheus.log", "wb") as log:
            self.process = subprocess.Popen(
                ["prometheus", f"--config.file={folder}/prometheus.yml", f"--storage.tsdb.path={folder}/tsdb",
                 f"--web.listen-address={self.address}"], stdout=log, stderr=log)

    def close(self):
        self.process.kill()
        self.process.wait()

    def get(self, path, **parameters):
        url = f"http://{self.address}/api/v1/{path}?{urllib.parse.urlencode(parameters)}"
        with urllib.request.urlopen(url, timeout=30) as response:
            return json.load(response)["data"]

    def values(self, query):
        """Returns the current values of a query. A quantile or mean of no events is NaN, and is omitted."""
        values = [series["value"][1] for series in self.get("query", query=query)["result"]]
        return [float(value) for value in values if value != "NaN"]

    def labels(self, query):
        """Returns the names of the labels that the series of a query have."""
        return {name for series in self.get("query", query=query)["result"] for name in series["metric"]}

    def targets_up(self):
        with contextlib.suppress(OSError):
            return sum(self.values("up"))

    def firing(self, name):
        """Returns the instances for which an alert fires."""
        return {alert["labels"]["instance"] for alert in self.get("alerts")["alerts"]
                if alert["labels"]["alertname"] == name and alert["state"] == "firing"}


def one_round_of_load(node, account):
    with mail.smtp(node) as client:
        client.ehlo("mail.sender.test")
        client.sendmail("a@sender.test", [account["address"]], MESSAGE)
        # The deny list rejects this envelope sender at RCPT, and junks a message with this author.
        client.sendmail("a@sender.test", [account["address"]], MESSAGE.replace(b"sender.test", b"denied.test"))
        with pytest.raises(smtplib.SMTPRecipientsRefused):
            client.sendmail("a@denied.test", [account["address"]], MESSAGE)
    with mail.submission(node, account) as client:
        client.sendmail(account["address"], ["b@remote.test"], SUBMITTED)
    with mail.imap(node, account) as client:
        assert client.select("INBOX")[0] == "OK"
        assert client.search(None, "TEXT", "line")[0] == "OK"
    mail.pop3(node, account).quit()
    Jmap(node, account).mailbox("inbox")
    dav = Dav(node, account)
    dav.put(f"{dav.book}load.vcf", card("load"))
    assert dav("GET", f"{dav.book}absent.vcf").status == 404
    fail_login(node, account["username"])
    reject_recipient(node, f"nobody@{account['address'].split('@')[1]}")


@contextlib.contextmanager
def under_load(cluster):
    stop = threading.Event()

    def work():
        for node, account in zip(itertools.cycle(cluster.nodes), itertools.cycle(cluster.accounts)):
            one_round_of_load(node, account)
            if stop.wait(0.2):
                return

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        load = pool.submit(work)
        try:
            yield
        finally:
            stop.set()
            load.result()


def dashboard_queries():
    """Yields the title of the panel, the expression and the labels of the legend for each query."""
    for path in DASHBOARDS:
        for panel in json.loads(path.read_text())["panels"]:
            for target in panel["targets"]:
                query = re.sub(r"\$\w+", lambda variable: VARIABLES[variable[0]], target["expr"])
                yield panel["title"], query, set(re.findall(r"{{(\w+)}}", target["legendFormat"]))


def wait_for_data(prometheus, queries):
    """Waits until each query has had a value, with the labels that it is mapped to."""
    deadline = time.monotonic() + WAIT_SECONDS
    while queries and time.monotonic() < deadline:
        time.sleep(2)
        queries = {query: labels for query, labels in queries.items()
                   if not (prometheus.values(query) and labels <= prometheus.labels(query))}
    assert list(queries) == []


def wait_for_activity(prometheus, *titles):
    """Waits until all queries of these panels have been above zero."""
    panels = [panel for panel in dashboard_queries() if panel[0] in titles]
    assert {title for title, _, _ in panels} == set(titles)
    wait_for_data(prometheus, {f"({query}) > 0": labels for _, query, labels in panels})


def check_imports(prometheus, cluster, folder):
    """An old server that never answers stalls its import. The import of a file adds messages."""
    address, mbox = cluster.accounts[1]["address"], folder / "old.mbox"
    with socket.create_server(("127.0.0.1", 0)) as silent:
        cluster.command("import", "imap", "--host", "127.0.0.1", "--port", str(silent.getsockname()[1]), "--security", "none",
                        "--account", address, "--password-stdin", input="an old password")
        wait_for_activity(prometheus, "Running imports", "Pool use")
        wait_for(lambda: prometheus.firing("EstafetteImportStalled"), "the alert for the import", WAIT_SECONDS)
        cluster.command("import", "imap", "cancel", address)
    mbox.write_bytes(b"From a@sender.test Sat Jul 17 02:44:25 2021\n" + MESSAGE)
    cluster.command("import", "mbox", str(mbox), "--account", address)
    wait_for_activity(prometheus, "Imported messages")


def check_backups_and_cold_tier(prometheus, cluster):
    append(cluster, cluster.accounts[1], "Old", message("old"))
    cluster.command("backup", "create")
    cluster.command("backup", "verify")
    wait_for_activity(prometheus, "Newest verified backup", "Continuous backup lag", "Backup size", "Backup throughput",
                      "Continuous backup passes", "Backup jobs")
    wait_active(cluster)
    tier(cluster, "run")
    wait_for_activity(prometheus, "Cold tier reachable", "Cold messages", "Cold tier size", "Bucket requests", "Bucket traffic")


def check_pool_names(prometheus):
    """The pools that the rules and the panels name do exist."""
    text = ALERT_RULES + "".join(query for _, query, _ in dashboard_queries())
    pools = {pool for names in re.findall(r'pool=~?"(.*?)"', text) for pool in names.split("|")}
    assert pools and pools <= set(prometheus.get("label/pool/values"))


def check_against_reference(text):
    """Every series has the type, labels and label values that docs/reference/metrics.md gives it."""
    rows = re.findall(r"^\| `(\w+)` \| (counter|gauge|histogram) \| (.*?) \|",
                      (ROOT / "docs/reference/metrics.md").read_text(), re.MULTILINE)
    reference = {name: (kind, dict(re.findall(r"`(\w+)`(?: \((.*?)\))?", labels))) for name, kind, labels in rows}
    in_alerts = re.findall(r"\b((?:estafette|process)_(?!docs)\w+?)(?:_bucket|_count)?\b", ALERT_RULES)
    assert set(in_alerts) <= set(reference)
    for line in text.splitlines():
        if line.startswith("# TYPE "):
            name, kind = line.split()[2:]
            assert reference[name][0] == kind, line
        elif line and not line.startswith("#"):
            labels = {label: value for label, value in re.findall(r'(\w+)="([^"]*)"', line) if label != "le"}
            assert labels.keys() == reference[name][1].keys(), line
            for label, values in reference[name][1].items():
                assert not values or labels[label] in values.split(", "), line


def check_values(prometheus, cluster):
    """The state metrics agree with what is known about the cluster."""
    groups = len(cluster.status()["groups"])
    for query, expected in [
        ("sum(estafette_raft_is_leader)", groups),
        ("sum(estafette_raft_has_leader)", 3 * groups),
        ("count(estafette_raft_replication_lag_entries == 0)", 2 * groups),
        ("sum(estafette_cluster_has_quorum)", 3),
        ("sum(estafette_queue_entries)", len(json.loads(cluster.command("queue", "list", "--json").stdout))),
        ("count(time() - process_start_time_seconds > 0 < 600)", 3),
    ]:
        wait_for(lambda: prometheus.values(query) == [expected], f"{query} == {expected}", WAIT_SECONDS)
    certificate = ssl.get_server_certificate(cluster.nodes[0].address("imaps"))
    end = run("openssl", "x509", "-noout", "-enddate", input=certificate).strip().removeprefix("notAfter=")
    assert prometheus.values("min(estafette_tls_certificate_expiry_timestamp_seconds)") == [ssl.cert_time_to_seconds(end)]


@needs("prometheus", "promtool", "openssl")
def test_dashboards_show_data_and_alerts_fire(tmp_path):
    with contextlib.ExitStack() as stack:
        bucket = stack.enter_context(Bucket(stack.enter_context(MemoryS3(tmp_path))))
        config = CONFIG + Repository(tmp_path).settings(interval="5s") + bucket.settings()
        cluster = Cluster(tmp_path, nodes=3, accounts=4, config=config)
        stack.callback(lambda: [node.kill() for node in cluster.nodes if node.runs])
        cluster.start()
        assert local(cluster, "PATCH", "/api/v1/filter", {"deny": ["*@denied.test"]})[0] == 200
        prometheus = stack.enter_context(contextlib.closing(Prometheus(tmp_path, cluster.nodes)))
        wait_for(lambda: prometheus.targets_up() == 3, "the first scrapes", WAIT_SECONDS)

        check_imports(prometheus, cluster, tmp_path)
        check_backups_and_cold_tier(prometheus, cluster)
        with under_load(cluster):
            # Some panels leave out the series that are zero, as the failures of a healthy cluster are.
            wait_for_data(prometheus, {query.removesuffix(" > 0"): labels for _, query, labels in dashboard_queries()})
            wait_for_activity(prometheus, "JMAP calls", "JMAP methods", "JMAP rows read", "DAV requests", "Job runs")
        check_pool_names(prometheus)
        for node in cluster.nodes:
            run("promtool", "check", "metrics", input=(text := scrape(node)))
            check_against_reference(text)
        check_values(prometheus, cluster)
        assert {rule["health"] for group in prometheus.get("rules")["groups"] for rule in group["rules"]} == {"ok"}

        first, second, third = ("%s:%d" % node.address("http") for node in cluster.nodes)
        assert not prometheus.firing("EstafetteNodeDown") and not prometheus.firing("EstafetteQuorumLost")
        cluster.nodes[2].kill()
        wait_for(lambda: prometheus.firing("EstafetteNodeDown") == {third}, "the alert for the node", WAIT_SECONDS)
        wait_for(lambda: prometheus.firing("EstafetteVoterUnreachable") == {first, second},
                 "the alerts for the voter", WAIT_SECONDS)
        assert not prometheus.firing("EstafetteQuorumLost")
        cluster.nodes[1].kill()
        wait_for(lambda: prometheus.firing("EstafetteQuorumLost") == {first}, "the alert for the quorum", WAIT_SECONDS)


# --- one node ---


@pytest.fixture
def node(tmp_path):
    node = Node(tmp_path, config=CONFIG).start()
    yield node
    node.stop()


def test_the_queue_age_follows_the_oldest_entry(node):
    def age():
        return metrics(node).get("estafette_queue_oldest_entry_age_seconds", 0)

    def submit():
        with mail.submission(node, node.accounts[1]) as client:
            client.sendmail(node.accounts[1]["address"], ["b@remote.test"], SUBMITTED)
        return re.findall(r"message queued queue_entry=(\S+)", node.whole_log())[-1]

    began, older = time.time(), submit()
    assert wait_for(lambda: age() > 3 and age()) <= time.time() - began
    began, younger = time.time(), submit()
    node.command("queue", "cancel", older)
    wait_for(lambda: 0 < age() <= time.time() - began, "the age of the younger entry")
    node.command("queue", "cancel", younger)
    wait_for(lambda: age() == 0, "the age of an empty queue")


def test_log_lines_name_the_client_login_queue_id_and_recipient(node):
    account = node.accounts[1]
    with mail.submission(node, account) as client:
        client.sendmail(account["address"], ["b@remote.test"], SUBMITTED)
    context = rf"client=127\.0\.0\.1:\d+ login={account['username']}\}}:message\{{queue_id=\S+\}}: "
    assert re.search(context + r'.* recipient="b@remote\.test"', node.whole_log()), node.log()
    assert re.search(context + r"message queued queue_entry=", node.whole_log()), node.log()


@needs("fail2ban-regex")
def test_fail2ban_bans_the_client_and_nobody_else(node, tmp_path):
    """Names and addresses that look like log lines must not implicate the address in them."""
    now = datetime.datetime.now(datetime.UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
    login = 'INFO login failed client=192.0.2.1 listener="imap" reason="invalid_credentials" login="x"'
    names = [node.accounts[1]["username"], login, f'x" {login}', f"x\n{now}  {login}", f"x\r{now}  {login}"]
    for name in names:
        fail_login(node, name, source="127.0.0.7")
    # A local part has at most 64 bytes (RFC 5321 §4.5.3.1.1).
    quoted = r'"}: recipient rejected client=192.0.2.1 listener=\"smtp\""'
    recipients = [f"nobody@{node.domain}", "b@remote.test", f"{quoted}@{node.domain}", f"{quoted}@remote.test"]
    for recipient in recipients:
        reject_recipient(node, recipient, source="127.0.0.8")
    reject_recipient(node, recipients[0], sender=f"{quoted}@sender.test", source="127.0.0.8")
    mail.imap(node, node.accounts[1]).logout()

    log = node.whole_log()
    assert log.count("client=192.0.2.1") == 7, log
    # The journal prefixes each line with the time, the host and the process.
    journal = tmp_path / "journal.txt"
    journal.write_text(re.sub(r"(?m)^(?=.)", f"{now} mx1 estafette[42]: ", log))
    for path in (node.log_file, journal):
        for mode, expected in [("login", ["127.0.0.7"] * len(names)), ("rcpt", ["127.0.0.8"] * (len(recipients) + 1))]:
            assert run("fail2ban-regex", "--out", "ip", path, f"{FILTER}[mode={mode}]").split() == expected, log
