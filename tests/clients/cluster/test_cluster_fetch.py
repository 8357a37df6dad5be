"""Tests that a node serves requests while it is still fetching blobs from other nodes."""

import contextlib
import poplib
import secrets
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

import mail
from api import local, metrics
from clustered import CONFIG, configure, deliver, equal, found, text
from failpoints import require_failpoints
from imap_talk import Talk
from jmap import Jmap
from nodes import Cluster, Node
from tenants import Tenant, console, home
from test_filter import CONFIG as FILTER
from test_filter import await_directory, send
from test_filter_policies import SPAM
from test_history import History, expunge
from test_own_account import rule

pytestmark = pytest.mark.tier("full", "cluster", "slow")

# A replica that lags by this many entries gets a snapshot, which has no blobs.
MESSAGES = 1300
SLOW_BYTES_PER_SECOND = 262_144


def test_missing_blobs_are_fetched_on_demand(tmp_path_factory, tmp_path):
    config = CONFIG + "\n[raft]\nsnapshot_after_entries = 100\n"
    cluster = Cluster(tmp_path_factory.mktemp("fetch"), nodes=3, accounts=2, config=config).start()
    late = Node(tmp_path, accounts=1, config=config, number=4)
    try:
        cluster.command("config", "set", f"cluster.repair_rate={SLOW_BYTES_PER_SECOND}")
        account = cluster.accounts[1]
        messages = [text(number, b"A line of some length, for a body of its own\r\n" * 100) for number in range(MESSAGES)]
        deliver(cluster.any(), account, *messages)
        assert late.join(cluster.command("cluster", "token").stdout.strip()).returncode == 0
        late.start()
        assert found(late, account) == messages
        # Once a node of the three has gone, the new one has to have every shard, whatever its share was before.
        first, second, gone = cluster.nodes
        said = []
        leave = threading.Thread(target=lambda: said.append(first.command("cluster", "leave", "3").stdout))
        leave.start()
        while leave.is_alive():
            assert found(late, account) == messages
        leave.join()
        assert "has left" in said[0], said
        gone.stop()
        cluster.nodes = [first, second, late]
        assert any("sending snapshot" in node.whole_log() for node in (first, second, gone))
        assert "IMAP command failed" not in late.whole_log() and "POP3 command failed" not in late.whole_log()
        equal(cluster)
        assert found(late, account) == messages
    finally:
        late.stop()
        cluster.stop()


SUBJECTS = [f"offer {number}" for number in range(10)]
# Each reader has an account of its own, so that none profits from the fetches of another.
READERS = ["search", "sort", "jmap", "pop", "history", "past", "largest", "rule", "files", "held", "release", "report"]


@contextlib.contextmanager
def after_snapshot(folder, **environment):
    """Yields a node that has installed a snapshot and repairs slowly, a complete node, and the
    accounts by name. The repairing node runs with `environment`.
    """
    config = CONFIG + "\n[raft]\nsnapshot_after_entries = 100\n" + FILTER.replace("bulk_recipients = 5", "")
    cluster = Cluster(folder, nodes=3, accounts=1, shards=1, config=config)
    first, second, late = cluster.nodes
    for node in cluster.nodes:
        configure(node, "repair_rate = '64KiB'")
    try:
        tenant = Tenant(cluster.start().nodes[0])
        accounts = {name: tenant.create(name) for name in READERS}
        shard = console(first, "GET", home(tenant.ann))["shard"]
        first.command("cluster", "set", "--auto-rebalance", "false")
        for account in accounts.values():
            if console(first, "GET", home(account))["shard"] != shard:
                first.command("cluster", "migrate", account["username"], "--to", str(shard))
            console(first, "PATCH", f"{home(account)}/filter", {"threshold": 3, "mode": "quarantine"})
        await_directory(cluster)
        late.stop()
        for name, account in accounts.items():
            for subject in SUBJECTS:
                if name in ("held", "release"):
                    send(first, account["address"], subject, SPAM)
                elif name == "files":
                    console(first, "PUT", f"{home(account)}/files/{subject[-1]}", subject)
                else:
                    with Talk(first, account) as talk:
                        talk.append("INBOX", text(subject, f"For {name}\r\n{subject}\r\n".encode()))
        for name in "history", "past":
            expunge(mail.imap(first, accounts[name]), "INBOX")
        with Talk(first, tenant.ann) as talk:
            for number in range(MESSAGES):
                talk.append("INBOX", text(number, secrets.token_urlsafe(12_000).encode() + b"\r\n"))
        late.environment = environment
        late.start()
        mail.wait_for(lambda: metrics(late).get("estafette_storage_missing_blobs", 0) > MESSAGES / 2, "a snapshot")
        yield late, second, accounts
    finally:
        cluster.stop()


@pytest.fixture(scope="module")
def restored(tmp_path_factory):
    with after_snapshot(tmp_path_factory.mktemp("restored")) as made:
        yield made


def subjects(page):
    return sorted(item["subject"] or "" for item in page["items"])


@pytest.mark.parametrize("reader", READERS)
def test_every_reader_fetches_missing_blobs(restored, reader):
    node, complete, accounts = restored
    account, numbers = accounts[reader], list(range(1, len(SUBJECTS) + 1))
    path, fetched = home(account), "estafette_storage_blobs_fetched_total"
    before = metrics(node).get(fetched, 0)
    match reader:
        case "search" | "sort":
            with Talk(node, account) as talk:
                talk.select("INBOX")
                (line,) = talk.ok("SEARCH BODY For" if reader == "search" else "SORT (SUBJECT) UTF-8 ALL")
                assert [int(word) for word in line.split()[2:]] == numbers
        case "jmap":
            assert len(Jmap(node, account)("Email/query", sort=[{"property": "subject"}])["ids"]) == len(SUBJECTS)
        case "pop":
            client = mail.pop3(node, account)
            assert all(b"For pop" in client.retr(number)[1] for number in numbers)
        case "history":
            assert History(node, account).subjects(search="offer") == SUBJECTS[::-1]
        case "past":
            for one in History(complete, account).messages():
                assert "For past" in History(node, account).get(f"/messages/{one['id']}")["text"]
        case "largest":
            assert subjects(console(node, "GET", f"{path}/storage/largest")) == SUBJECTS
        case "rule":
            result = console(node, "POST", f"{path}/rules/preview", {"rule": rule("offer", mark_read=True), "mailbox": "INBOX"})
            assert result["matched"] == result["examined"] > 0
        case "files":
            assert len(console(node, "GET", f"{path}/files")["items"]) == len(SUBJECTS)
        case "held":
            assert subjects(console(node, "GET", f"{path}/quarantine")) == SUBJECTS
        case "release":
            for number in numbers[::2]:
                assert "lottery" in console(node, "GET", f"{path}/quarantine/{number}")["text"]
                console(node, "POST", f"{path}/quarantine/{number + 1}/release")
        case "report":
            with Talk(node, account) as talk:
                talk.select("INBOX")
                talk.ok("STORE 1:* +FLAGS ($Junk)")
            trained = 'estafette_filter_bayes_training_messages{class="spam"}'
            mail.wait_for(lambda: metrics(node).get(trained) == len(SUBJECTS), "the training")
    assert metrics(node).get(fetched, 0) > before, "no blob was missing, so nothing was shown"


def read_without_fetches(node, reader, account):
    def status(method, rest, body=None):
        return local(node, method, f"/api/v1{home(account)}{rest}", body)[0]

    match reader:
        case "search" | "sort":
            with Talk(node, account) as talk:
                talk.select("INBOX")
                command = "SEARCH BODY For" if reader == "search" else "SORT (SUBJECT) UTF-8 ALL"
                assert b"NO [UNAVAILABLE]" in talk.command(command)[1]
        case "jmap":
            assert Jmap(node, account).error("Email/query", sort=[{"property": "subject"}]) == "serverUnavailable"
        case "pop":
            client = mail.pop3(node, account)
            with pytest.raises(poplib.error_proto, match="SYS/TEMP"):
                for number in range(len(SUBJECTS)):
                    client.retr(number + 1)
        case "history":
            assert History(node, account).request("GET", "/messages")[0] == 503
        case "largest":
            assert len(console(node, "GET", f"{home(account)}/storage/largest")["items"]) == len(SUBJECTS)
        case "rule":
            assert status("POST", "/rules/preview", {"rule": rule("offer", mark_read=True), "mailbox": "INBOX"}) == 503
        case "files":
            assert status("GET", "/files") == 503
        case "held":
            # Another replica answers.
            assert subjects(console(node, "GET", f"{home(account)}/quarantine?search=offer")) == SUBJECTS


@pytest.mark.parametrize("fault", ["sleep(20000)", "return"])
def test_a_stalled_or_failed_fetch_omits_no_message(tmp_path, fault):
    require_failpoints()
    readers = [name for name in READERS if name not in ("past", "release", "report")]
    with after_snapshot(tmp_path, FAILPOINTS=f"storage::spool={fault}") as (node, _, accounts):
        # The readers run together, so that the repair does not overtake them.
        with ThreadPoolExecutor(len(readers)) as pool:
            results = {name: pool.submit(read_without_fetches, node, name, accounts[name]) for name in readers}
        node.kill()
    failures = {name: result.exception() for name, result in results.items() if result.exception()}
    assert not failures, str(failures)
