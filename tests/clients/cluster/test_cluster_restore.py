"""A new cluster fills itself from a backup while it serves."""

import contextlib
import imaplib
import re
import shutil
import smtplib
import time
import urllib.request
from types import SimpleNamespace

import pytest

import clustered
import mail
import runbooks
from api import metrics
from backups import Repository, flip, folders, message, next_pass, outcome
from clock import check
from clustered import RECONCILE_SECONDS_MAX, deliver
from cold import move_out, tier
from cold_mail import NO_HISTORY, bucket, config, s3, store, with_attachment  # noqa: F401
from failpoints import require_failpoints
from mail import wait_for
from nodes import Cluster, Node
from tenants import Tenant, console

pytestmark = pytest.mark.tier("full", "cluster", "slow")

UID_MARGIN = 1_000_000
SHARDS = 3
# The background work reads two to four packs, and then stands still.
PAUSED = {"FAILPOINTS": "restore::packs=pause"}


def cli(node, *arguments, code=None):
    return outcome(node.command(*map(str, arguments), "--json", check=False), code)


def progress(node):
    return console(node, "GET", "/backups/cluster-restore")


def await_phase(node, phase):
    wait_for(lambda: progress(node)["phase"] == phase, f"the phase {phase}", RECONCILE_SECONDS_MAX)


def read(node, account):
    """Returns the folders of an account as soon as its shard serves. Until then, only errors are allowed."""
    def attempt():
        with contextlib.suppress(imaplib.IMAP4.error):
            return folders(node, account)

    return wait_for(attempt, "the return of the account", RECONCILE_SECONDS_MAX)


def assert_complete(cluster, repository):
    assert cli(cluster, "backup", "progress", "--wait")["phase"] == "none" and not repository.pins()
    if len(cluster.nodes) > 1:
        clustered.equal(cluster)
    cluster.stop()
    for node in cluster.nodes:
        checked = node.command("check", check=False)
        assert checked.returncode == 0, (node.number, checked.stdout)


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    """Takes six backups, each of which adds a pack with one newer message to every shard."""
    folder = tmp_path_factory.mktemp("original")
    repository, node = Repository(folder), Node(folder, demo=False, shards=SHARDS).start()
    try:
        tenant = Tenant(node)
        accounts = [tenant.ann, tenant.bob, tenant.create("cay")]
        for shard, account in enumerate(accounts, 1):
            if cli(node, "account", "show", account["username"])["shard"] != shard:
                node.command("cluster", "migrate", account["username"], "--to", str(shard))
        for year in range(2020, 2026):
            for account in accounts:
                with mail.imap(node, account) as client:
                    client.append("INBOX", None, f'"17-Jul-{year} 02:44:25 +0000"', message(f"zq{year}", 100_000))
            backup = repository(node, "create")["backup"]
        return SimpleNamespace(repository=repository, accounts=accounts, saved=[folders(node, one) for one in accounts], backup=backup)
    finally:
        node.stop()


@pytest.fixture
def repository(original, tmp_path):
    copy = Repository(tmp_path)
    shutil.copytree(original.repository.path, copy.path)
    shutil.copy(original.repository.key, copy.key)
    return copy


@pytest.fixture
def restored(tmp_path, repository):
    """Restores the directory into the first node of a cluster that is not started."""
    nodes = []

    def make(count, wanted=None, source=repository, **options):
        (tmp_path / "new").mkdir()
        cluster = Cluster(tmp_path / "new", nodes=count, demo=False, shards=1, **options)
        nodes.extend(cluster.nodes)
        first = cluster.nodes[0]
        cluster.result = source.offline("restore", "--all", "--nodes", wanted or count, "--config", first.config_file, data=first.data)
        return cluster

    yield make
    for node in nodes:
        if node.runs:
            node.kill()


def test_users_are_served_before_the_mail_has_arrived(restored, original, repository):
    require_failpoints()
    cluster = restored(3, environment=PAUSED).form()
    first = cluster.nodes[0]
    ann, bob, cay = original.accounts
    await_phase(first, "messages")
    wait_for(lambda: progress(first)["messages"] > 0, "the first survey")
    assert read(cluster.nodes[1], ann) == original.saved[0]
    deliver(cluster.nodes[2], ann, message("new"))
    validity, [*old, (uid, *_)] = folders(first, ann)["INBOX"]
    assert (validity, old) == original.saved[0]["INBOX"] and uid > UID_MARGIN
    with mail.imap(cluster.nodes[2], bob) as client:
        client.select("INBOX")
        assert client.search(None, "SUBJECT", "zq2020")[1] == [b"1"]

    assert progress(first)["missing_messages"] > 0 and metrics(first)["estafette_backup_restore_missing_messages"] > 0
    assert "all shards serve" in first.command("backup", "progress").stdout
    assert check(first, "cluster-restore")["status"] == "failed"
    assert "being restored" in cli(first, "cluster", "migrate", cay["username"], "--to", 1, code="restoring")["error"]
    assert "is kept" in repository(first, "prune", "--forget", original.backup, code="invalid-argument")["error"]
    # The pin also outlasts the manifest, as when a running cluster replaces its continuous backup.
    for manifest in repository.objects("backups"):
        manifest.unlink()
    assert repository(first, "prune")["left_out"]

    for node in cluster.nodes:
        node.kill()
        node.environment = {}
    cluster.start()
    assert [read(first, one) for one in (bob, cay)] == original.saved[1:]
    assert_complete(cluster, repository)


def test_the_newest_mail_comes_first_and_one_node_is_the_smallest_case(restored, original, repository):
    require_failpoints()
    cluster = restored(1, environment=PAUSED)
    node = cluster.nodes[0].start()
    await_phase(node, "messages")
    def fetched():
        return metrics(node).get("estafette_backup_restored_bytes_total", 0)
    wait_for(lambda: fetched() >= 200_000, "the first packs")
    time.sleep(1)
    away = repository.path.with_name("away")
    (repository.path / "packs").rename(away)
    found = set()
    for account in original.accounts:
        with mail.imap(node, account) as client:
            assert client.select("INBOX")[1] == [b"6"]
            for number in range(1, 7):
                status, parts = client.fetch(str(number), "(BODY.PEEK[])")
                assert status == "OK" or b"[UNAVAILABLE]" in parts[0], parts
                found |= {number} if status == "OK" else set()
    assert 6 in found and min(found) >= 3
    away.rename(repository.path / "packs")
    node.kill()
    node.environment = {}
    node.start()
    assert [read(node, one) for one in original.accounts] == original.saved
    assert_complete(cluster, repository)


def test_each_of_six_nodes_has_only_its_own_shards(restored, original, repository):
    cluster = restored(6).form()
    assert [read(cluster, one) for one in original.accounts] == original.saved
    cli(cluster, "backup", "progress", "--wait")
    whole = SHARDS * 6 * 100_000
    stored = [metrics(node).get("estafette_backup_restored_bytes_total", 0) for node in cluster.nodes]
    assert 0 < min(stored) and max(stored) < 0.7 * whole, stored
    cluster.stop()


def test_a_crash_at_each_step_under_load_loses_nothing(restored, original, repository):
    require_failpoints()
    cluster = restored(3, wanted=4).form()
    first = cluster.nodes[0]
    ann, bob, _ = original.accounts
    assert "waiting for nodes (3 of 4)" in first.command("backup", "progress").stdout
    with pytest.raises(imaplib.IMAP4.error):
        folders(first, ann)
    with pytest.raises(smtplib.SMTPException) as deferred:
        deliver(first, ann, message("too early"))
    assert re.search(r"\b4\d\d\b", str(deferred.value)), deferred.value

    def restart(step):
        for node in cluster.nodes:
            node.kill()
            node.log_file.unlink()
            node.environment = {"FAILPOINTS": f"{step}=panic", "RUST_BACKTRACE": "0"} if step else {}
            node.launch()
        for node in cluster.nodes:
            node.wait_ready()

    def crash_at(step):
        wait_for(lambda: any(f"failpoint {step}" in node.whole_log() for node in cluster.nodes), f"the step {step}", RECONCILE_SECONDS_MAX)

    restart("shard_rebuild::rows")
    [line] = (line for line in runbooks.commands("backup.md", "While the mail arrives") if "--nodes" in line)
    wait_for(lambda: runbooks.run(first, line, COUNT=3).returncode == 0, "a quorum")
    crash_at("shard_rebuild::rows")
    for step in "shard_rebuild::margins", "shard_rebuild::log", "shard_rebuild::marks":
        restart(step)
        crash_at(step)
    with clustered.Senders(cluster.nodes, bob) as senders:
        for step in "restore::packs", "restore::unpinned":
            restart(step)
            crash_at(step)
            senders.more(10, RECONCILE_SECONDS_MAX)
        restart(None)
        senders.more(10, RECONCILE_SECONDS_MAX)
    assert read(first, ann) == original.saved[0]
    wait_for(lambda: set(senders.accepted) <= set(clustered.found(first, bob)), "the new mail", RECONCILE_SECONDS_MAX)
    assert read(first, bob)["INBOX"][1][:6] == original.saved[1]["INBOX"][1]
    assert_complete(cluster, repository)


def test_the_others_take_over_from_a_node_that_is_lost_before_it_has_written_its_rows(restored, original, repository):
    require_failpoints()
    cluster = restored(4)
    lost = cluster.nodes[1]
    lost.environment = {"FAILPOINTS": "shard_rebuild::marks=pause"}
    first = cluster.form().nodes[0]
    wait_for(lambda: progress(first)["phase"] == "mailboxes" and len(progress(first)["waiting_shards"]) == 1, "the other shards")
    lost.kill()
    cluster.nodes.remove(lost)
    assert [read(first, one) for one in original.accounts] == original.saved
    assert progress(first)["silent_nodes"] == [lost.number]
    cli(first, "cluster", "leave", lost.number)
    assert_complete(cluster, repository)


def test_a_shard_is_restored_again_if_its_writer_is_lost_before_another_has_the_rows(restored, original, repository):
    require_failpoints()
    cluster = restored(3)
    lost = cluster.nodes[2]
    lost.environment = {"FAILPOINTS": "shard_rebuild::marks=sleep(3000)"}
    first = cluster.form().nodes[0]
    # The others get their snapshots soon after this line, so the loop must not pause for long.
    end = time.monotonic() + RECONCILE_SECONDS_MAX
    while "shard rebuilt" not in lost.whole_log():
        assert time.monotonic() < end
        time.sleep(0.001)
    lost.kill()
    cluster.nodes.remove(lost)
    assert [read(first, one) for one in original.accounts] == original.saved
    cli(first, "cluster", "leave", lost.number)
    assert_complete(cluster, repository)


def test_a_prune_that_moves_the_mail_loses_none_and_a_new_backup_has_all(restored, original, repository, tmp_path):
    require_failpoints()
    cluster = restored(1, environment={"FAILPOINTS": "restore::packs=1*sleep(5000)"})
    node = cluster.nodes[0].start()
    wait_for(lambda: progress(node)["messages"] > 0, "the first survey")
    cli(node, "backup", "continue", "--allow-missing")
    before = repository.objects("packs")
    repository(node, "prune")
    assert before - repository.objects("packs"), "the prune has moved the mail"
    assert_complete(cluster, repository)

    shutil.rmtree(cluster.folder)
    node = restored(1, environment=PAUSED).nodes[0].start()
    await_phase(node, "messages")
    (tmp_path / "other").mkdir()
    other = Repository(tmp_path / "other")
    other(node, "create")
    assert other(node, "verify")["messages"] == SHARDS * 6


def test_a_damaged_pack_holds_up_the_end_until_it_is_back_or_given_up(restored, original, repository):
    one, other, *_ = sorted(repository.objects("packs"), key=lambda pack: -pack.stat().st_size)
    flip(one)
    flip(other)
    node = restored(1).nodes[0].start()

    def unavailable():
        return sum(report["unavailable_messages"] for report in progress(node)["nodes"])

    wait_for(lambda: unavailable() == 2, "the report of the damage")
    stalled = cli(node, "backup", "progress", code="restore-stalled")
    assert {problem["object"] for problem in stalled["nodes"][0]["problems"]} == {f"packs/{one.name}", f"packs/{other.name}"}
    flip(one)
    wait_for(lambda: unavailable() == 1, "the repaired pack")
    assert repository.pins()
    [line] = (line for line in runbooks.commands("backup.md", "While the mail arrives") if "--allow-missing" in line)
    runbooks.run(node, line)
    await_phase(node, "none")
    assert "no restore" in cli(node, "backup", "continue", "--nodes", 1, code="not-restoring")["error"]


def test_cold_packs_stay_in_the_bucket_and_a_drill_cannot_change_them(restored, bucket, tmp_path):
    (tmp_path / "old").mkdir()
    settings = config(bucket, NO_HISTORY)
    repository = Repository(tmp_path / "old")
    old = Node(tmp_path / "old", demo=False, shards=1, config=settings + repository.settings(interval="500ms")).start()
    try:
        tenant = Tenant(old)
        accounts = [tenant.ann, tenant.bob]
        for account in accounts:
            store(old, account, [with_attachment(50_000) for _ in range(6)])
        next_pass(old)
        move_out(old)
        next_pass(old)
        saved = [folders(old, account) for account in accounts]
        kept, gone = sorted(bucket.packs())
        cluster = restored(3, source=repository, config=settings)
        assert "take-over" in str(cluster.result["left_out"])
        bucket.delete(gone)
        first = cluster.form().nodes[0]
        assert [read(first, account) for account in accounts] == saved
        cli(first, "backup", "progress", "--wait")
        status = tier(first, "run", succeeds=False)
        assert (status["messages"], status["unreadable_messages"]) == (6, 0), "the intact pack is used, and the other mail is local"
        assert "is running" in cli(first, "cold-tier", "take-over", code="cold-tier-failed")["error"]
        assert set(bucket.packs()) == {kept}
    finally:
        old.stop()
    wait_for(lambda: time.sleep(1) or first.command("cold-tier", "take-over", check=False).returncode == 0, "the take-over", 60)
    assert tier(first, "run")["messages"] == 12 and kept in bucket.packs()
    assert [read(first, account) for account in accounts] == saved
    assert_complete(cluster, repository)


def test_an_empty_server_does_not_serve_beside_the_backups_of_another(repository, tmp_path):
    node = Node(tmp_path, demo=False, config=repository.settings()).start()

    def readiness():
        host, port = node.address("http")
        try:
            with urllib.request.urlopen(f"http://{host}:{port}/health/ready") as response:
                return response.status, response.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()

    try:
        wait_for(lambda: "backup restore" in node.command("status", check=False).stdout + readiness()[1], "the reason")
        assert readiness()[0] == 503
        with pytest.raises(smtplib.SMTPException) as refused, smtplib.SMTP(*node.address("smtp")) as client:
            client.sendmail("a@elsewhere.test", ["ann@tenant1.test"], message("early"))
        assert re.search(r"\b4\d\d\b", str(refused.value)), refused.value
        node.command("backup", "adopt", "--yes")
        wait_for(lambda: readiness()[0] == 200, "the service")
    finally:
        node.stop()
