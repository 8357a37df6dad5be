"""Kills nodes in the middle of a restore, an erasure and a pass of the continuous backup."""

import imaplib
import shutil
import signal
import subprocess
import time

import pytest

import mail
import store_files
from backups import Repository, append, contents, folders, message, next_pass
from clustered import CONFIG, equal, found, group_of, leader, text
from failpoints import require_failpoints
from mail import wait_for
from nodes import COMMAND_SECONDS_MAX, PROGRAM, Cluster
from tenants import Tenant
from test_backup import MIB
from test_erasure import WORDS, erase, finish, marked_account, no_relay, progress
from test_restore_mail import purge

pytestmark = pytest.mark.tier("full", "cluster")

STEPPING_SECONDS_MAX = 120


@pytest.fixture
def repository(tmp_path):
    return Repository(tmp_path)


@pytest.fixture
def three(tmp_path):
    """Starts a cluster, whose stores must pass `estafette check` after the test."""
    made = []

    def start(config, **options):
        made.append(Cluster(tmp_path, nodes=3, shards=1, demo=False, config=CONFIG + config, **options))
        return made[0].start()

    yield start
    # A test that is skipped starts no cluster.
    if not made:
        return
    made[0].stop()
    for node in made[0].nodes:
        checked = node.command("check", check=False)
        assert checked.returncode == 0, checked.stdout
    shutil.rmtree(tmp_path)


def pause_when(node, has_begun):
    """Lets the node run in short steps, and leaves it paused in the first state that fits."""
    end = time.monotonic() + STEPPING_SECONDS_MAX
    while time.monotonic() < end:
        node.process.send_signal(signal.SIGSTOP)
        if has_begun():
            return
        node.process.send_signal(signal.SIGCONT)
        time.sleep(0.001)
    pytest.fail(f"the work has not begun:\n{node.log()}")


def logged(node, word):
    """Counts a word in the node's write-ahead logs."""
    return sum(path.read_bytes().count(word) for path in node.data.glob("store/db/*.log"))


def elected(cluster):
    running = {node.number for node in cluster.nodes if node.runs}
    wait_for(lambda: {group["leader"] for group in cluster.status()["groups"]} <= running, "new leaders", 60)


def interrupt_restore(cluster, repository, account, shard, kills_worker):
    """Kills the shard's leader once it has logged one of the folders. Returns it and a surviving node."""
    victim = leader(cluster, shard)
    survivor = next(node for node in cluster.nodes if node is not victim)
    worker, before = victim if kills_worker else survivor, logged(victim, b"Bulk3")
    command = [PROGRAM, "backup", "restore", "--account", account["address"], *repository.options, "--data", worker.data]
    client = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    pause_when(victim, lambda: logged(victim, b"Bulk3") > before)
    was_running = client.poll() is None
    victim.kill()
    assert was_running, "the restore was not interrupted"
    assert client.wait(COMMAND_SECONDS_MAX) == 1 or not kills_worker
    elected(cluster)
    return victim, survivor


def test_a_restore_is_repeated_after_the_death_of_its_node_or_leader(three, repository):
    require_failpoints()
    cluster = three('[storage]\nhistory_retention = "0s"\n', environment={"FAILPOINTS": "install::step=sleep(100)"})
    ann, bulk = Tenant(cluster).ann, [f"Bulk{number}" for number in range(12)]
    for name in bulk:
        append(cluster, ann, name, *(message(name) for _ in range(2)))
    wanted, messages, shard = folders(cluster, ann), contents(cluster, ann), group_of(cluster, ann)
    repository(cluster, "create")
    for kills_worker in True, False:
        purge(cluster, ann)
        victim, survivor = interrupt_restore(cluster, repository, ann, shard, kills_worker)
        try:
            assert folders(survivor, ann) == wanted and not kills_worker, "a part of the account is served"
        except imaplib.IMAP4.error as refusal:
            assert "UNAVAILABLE" in str(refusal)
        repository(survivor, "restore", "--account", ann["address"])
        victim.start()
        cluster.settle()
        assert folders(victim, ann) == wanted
    # A live account only gets the messages that it lacks.
    for kills_worker in True, False:
        with mail.imap(cluster, ann) as client:
            assert all(client.delete(name)[0] == "OK" for name in bulk)
        victim, survivor = interrupt_restore(cluster, repository, ann, shard, kills_worker)
        added = repository(survivor, "restore", "--account", ann["address"])["messages"]
        assert added < 2 * len(bulk) and (added or not kills_worker)
        victim.start()
        cluster.settle()
        assert contents(victim, ann) == messages
    equal(cluster)


def test_an_erasure_continues_after_kills_while_it_clears_rows_and_files(three):
    cluster = three(no_relay())
    tenant = Tenant(cluster)
    account = marked_account(cluster.nodes[0], tenant)
    victim = leader(cluster, "control")
    other = next(node for node in cluster.nodes if node is not victim)
    erasure = erase(victim, "account", account["address"], "--no-wait")
    wait_for(lambda: progress(victim, erasure)["pending_groups"] != erasure["pending_groups"], "a cleared group", 60)
    victim.kill()
    victim.start()
    elected(cluster)
    wait_for(lambda: not progress(other, erasure)["pending_groups"], "the last group", 60)
    def tables():
        return set(other.data.glob("store/db/*.sst"))
    old = tables()
    pause_when(other, lambda: tables() - old)
    cluster.kill()
    assert store_files.find(other.data, WORDS, skips_unfinished=True), "the erasure was not interrupted"
    finish(cluster.start(), erasure)
    assert found(other, tenant.bob) == [text("zqshared")]
    cluster.kill()
    assert [store_files.find(node.data, WORDS) for node in cluster.nodes] == [{}] * 3


def test_another_node_completes_a_pass_whose_node_was_killed(three, repository):
    cluster = three(repository.settings(interval="500ms"))
    first, second, _ = cluster.nodes
    ann = Tenant(cluster).ann
    append(second, ann, "INBOX", message("saved"))
    next_pass(first)
    # The passes fail meanwhile, so that a single one has several packs to write.
    lock = repository.path / "locks" / "0123456789abcdef.exclusive"
    lock.touch()
    append(second, ann, "Bulk", *(message(number, MIB) for number in range(20)))
    def large():
        return [path for path in repository.objects("packs") if not path.suffix and path.stat().st_size > 4 * MIB]
    assert not large()
    lock.unlink()
    pause_when(first, large)
    first.kill()
    assert repository.offline("verify", "--backup", "latest")["messages"] == 1 and repository.objects("locks")
    next_pass(second)
    wanted = folders(second, ann)
    # The node returns with the cache of its interrupted pass.
    next_pass(first.start())
    cluster.stop()
    repository.offline("verify")
    restored = repository.rebuild("restored")
    try:
        assert folders(restored.start(), ann) == wanted
    finally:
        restored.stop()
