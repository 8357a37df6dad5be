"""A shard loses its quorum for good. The others serve and are backed up, and one command rebuilds it."""

import contextlib
import imaplib
import re
import time

import pytest

import clustered
import mail
import runbooks
from api import metrics
from backups import Repository, append, folders, message, next_pass, outcome, scanned
from clock import check
from clustered import RECONCILE_SECONDS_MAX, deliver
from failpoints import require_failpoints
from mail import wait_for
from nodes import Cluster
from tenants import Tenant, console

pytestmark = pytest.mark.tier("full", "cluster")

UID_MARGIN = 1_000_000
# The gauges of the store are updated within this time.
SAMPLE_SECONDS = 6
STEPS = ("rows", "margins", "log", "marks")


def cli(node, *arguments, code=None):
    return outcome(node.command(*map(str, arguments), "--json", check=False), code)


def members(cluster):
    """Maps the number of each shard to the numbers of its nodes."""
    groups = [group for group in cluster.status()["groups"] if group["group"].startswith("shard-")]
    return {int(group["group"].removeprefix("shard-")): {one["node"] for one in group["members"]} for group in groups}


def move(cluster, account, shard):
    if cli(cluster, "account", "show", account["username"])["shard"] != shard:
        cluster.command("cluster", "migrate", account["username"], "--to", str(shard))


def lose(cluster, numbers):
    """Kills nodes, waits until the others have noticed, and returns them."""
    lost = [node for node in cluster.nodes if node.number in numbers]
    for node in lost:
        node.kill()
        cluster.nodes.remove(node)

    def is_noticed(node):
        status = cli(node, "cluster", "status")
        leaders = [group["leader"] for group in status["groups"] if not group["group"].startswith("shard-")]
        return not {one["id"] for one in status["nodes"] if one["reachable"]} & numbers and not set(leaders) & {None, *numbers}

    wait_for(lambda: all(map(is_noticed, cluster.nodes)), "the loss of the nodes", RECONCILE_SECONDS_MAX)
    return lost


def read(node, account):
    """Returns the folders of an account, as soon as its shard serves."""
    def attempt():
        with contextlib.suppress(imaplib.IMAP4.error):
            return folders(node, account)

    return wait_for(attempt, "the return of the account", RECONCILE_SECONDS_MAX)


def assert_has_margin(node, account, before):
    deliver(node, account, message("after the rebuild"))
    validity, [*old, (uid, *_)] = read(node, account)["INBOX"]
    assert (validity, old) == before["INBOX"] and uid > UID_MARGIN


def assert_consistent(cluster):
    cluster.stop()
    for node in cluster.nodes:
        checked = node.command("check", check=False)
        assert checked.returncode == 0, (node.number, checked.stdout)


@pytest.fixture
def repository(tmp_path):
    return Repository(tmp_path)


@pytest.fixture
def make_cluster(tmp_path):
    """Starts a cluster in which each shard has `replicas` replicas."""
    nodes = []

    def make(count, replicas, config=""):
        cluster = Cluster(tmp_path, nodes=count, shards=1, demo=False, config=config)
        nodes.extend(cluster.nodes)
        cluster.start().command("cluster", "set", "--replicas", str(replicas), "--auto-rebalance", "false")

        def is_even():
            placed = [number for numbers in members(cluster).values() for number in numbers]
            return [placed.count(node.number) for node in nodes] == [replicas] * count

        wait_for(is_even, "an even placement", RECONCILE_SECONDS_MAX)
        return cluster

    yield make
    for node in nodes:
        node.stop()


def test_the_others_go_on_and_the_survivor_rebuilds_the_shard(make_cluster, repository):
    cluster = make_cluster(5, 3, repository.settings(interval="500ms"))
    home = cluster.settle().nodes[0]
    placed = members(cluster)
    shard = next(shard for shard, nodes in placed.items() if home.number not in nodes)
    survivor, *victims = sorted(placed[shard])
    lost = sorted(shard for shard, nodes in placed.items() if set(victims) <= nodes)
    healthy = next(shard for shard in placed if shard not in lost)
    tenant = Tenant(home)
    ann, bob = tenant.ann, tenant.bob
    for account, place in (ann, shard), (bob, healthy):
        append(home, account, "INBOX", message("small"), message("large", 300_000))
        move(cluster, account, place)
    with mail.submission(home, ann) as client:
        client.sendmail(ann["address"], ["far@elsewhere.test"], f"From: <{ann['address']}>\r\n\r\nqueued\r\n")
    next_pass(home)
    assert any(scanned(node) for node in cluster.nodes if node.number in placed[shard]), "a replica saves the shard"
    assert "has a quorum" in cli(home, "cluster", "rebuild-shard", shard, "--yes", code="cannot-rebuild-shard")["error"]
    before = read(home, ann)
    former = lose(cluster, set(victims))

    deliver(home, bob, message("during the loss"))
    next_pass(home)
    newest = console(home, "GET", "/backups")["continuous"][0]
    assert [one["shard"] for one in newest["missing_shards"]] == lost and newest["messages"] == 5
    assert check(home, "backup-shards")["status"] == "failed"
    assert [one["object"] for one in cli(home, "backup", "create", code="damaged")["problems"]] == [f"shard {one}" for one in lost]
    cli(home, "backup", "prune")
    restored = repository.rebuild("restored").start()
    try:
        assert folders(restored, ann) == before and len(folders(restored, bob)["INBOX"][1]) == 3
    finally:
        restored.stop()
    wait_for(lambda: "gets no new accounts" in "".join(node.whole_log() for node in cluster.nodes), "the record of the loss")
    assert not {cli(home, "account", "show", tenant.create(f"new{number}")["username"])["shard"] for number in range(6)} & set(lost)

    dry_run, rebuild, *_ = [line for line in runbooks.commands("cluster.md", "Rebuild a shard") if "rebuild-shard" in line]
    said = runbooks.run(home, dry_run, SHARD=shard).stdout
    assert f"from its replica on node {survivor}" in said and "may be lost" in said
    assert runbooks.run(home, rebuild, SHARD=shard).returncode != 0, "the command asks first"
    for one in lost:
        done = runbooks.run(home, f"{rebuild} --yes", SHARD=one)
        assert done.returncode == 0, (done.stdout, done.stderr)
    assert read(home, ann) == before
    assert_has_margin(home, ann, before)
    assert len(cli(home, "queue", "list", "--held")) == 1
    next_pass(home)
    assert console(home, "GET", "/backups")["continuous"][0]["missing_shards"] == []
    assert check(home, "backup-shards")["status"] == "passed"

    # Together, the former members have a quorum of the old group.
    latest = read(home, ann)
    for node in former:
        node.launch()
    for node in former:
        cluster.nodes.append(node.wait_ready())
        assert read(node, ann) == latest
    clustered.equal(cluster)
    cli(home, "backup", "verify", "--backup", "latest")
    assert_consistent(cluster)


def test_the_backup_rebuilds_a_shard_without_a_survivor_and_erasures_are_repeated(make_cluster, repository):
    cluster = make_cluster(3, 1, repository.settings())
    home = cluster.nodes[0]
    shard = next(shard for shard, nodes in members(cluster).items() if nodes == {3})
    tenant = Tenant(home)
    for account in tenant.ann, tenant.bob:
        append(home, account, "INBOX", message("small"), message("large", 300_000))
        move(cluster, account, shard)
    before = read(home, tenant.ann)
    backup = cli(home, "backup", "create")["backup"]
    deliver(home, tenant.ann, message("lost"))
    young = tenant.create("young")
    move(cluster, young, shard)
    cli(home, "erase", "account", tenant.bob["username"], "--confirm", tenant.bob["username"])
    finished_ms = wait_for(lambda: console(home, "GET", "/erasures")["items"][0]["finished_ms"], "the erasure", RECONCILE_SECONDS_MAX)
    lose(cluster, {3})

    done = cli(home, "cluster", "rebuild-shard", shard, "--yes", code="data-missing")
    assert (done["plan"]["source"], done["plan"]["backup"], done["plan"]["lost_nodes"]) == ("backup", backup, [3])
    assert done["status"]["awaiting_data"] == [young["address"]]
    assert read(home, tenant.ann) == before
    assert_has_margin(home, tenant.ann, before)
    # The repeated erasure waits for every member.
    assert console(home, "GET", "/erasures")["items"][0]["finished_ms"] is None
    cli(home, "cluster", "leave", 3)
    wait_for(lambda: (console(home, "GET", "/erasures")["items"][0]["finished_ms"] or 0) > finished_ms, "the second erasure", RECONCILE_SECONDS_MAX)
    cli(home, "cluster", "abandon-data", young["address"], "--yes")
    assert read(home, young)["INBOX"][1] == []
    assert_consistent(cluster)


def test_a_shard_starts_empty_only_on_request(make_cluster):
    cluster = make_cluster(3, 1)
    home = cluster.nodes[0]
    shard = next(shard for shard, nodes in members(cluster).items() if nodes == {3})
    accounts = map(Tenant(home).create, (f"u{number}" for number in range(9)))
    ann = next(one for one in accounts if cli(home, "account", "show", one["username"])["shard"] == shard)

    # A replica that is left over from the first placement would be a survivor.
    def is_deleted(node):
        log = node.whole_log()
        return log.rfind(f"deleting the local replica shard={shard}") >= log.rfind(f"is serving shard={shard}")

    wait_for(lambda: all(map(is_deleted, cluster.nodes[:2])), "the deletion of former replicas", RECONCILE_SECONDS_MAX)
    lose(cluster, {3})
    assert "--no-backup" in cli(home, "cluster", "rebuild-shard", shard, "--yes", code="cannot-rebuild-shard")["error"]
    done = cli(home, "cluster", "rebuild-shard", shard, "--no-backup", "--yes", code="data-missing")
    assert ann["address"] in done["status"]["awaiting_data"]
    with pytest.raises(imaplib.IMAP4.error):
        folders(home, ann)
    assert_consistent(cluster)


@pytest.mark.parametrize("source", ["survivor", "backup"])
def test_a_rebuild_continues_after_a_crash_at_each_step(make_cluster, repository, source):
    require_failpoints()
    cluster = make_cluster(3, 2, repository.settings())
    shard, nodes = next((shard, nodes) for shard, nodes in members(cluster).items() if 3 in nodes)
    first = cluster.nodes[0]
    ann = Tenant(first).ann
    append(first, ann, "INBOX", message("small"), message("large", 300_000))
    move(cluster, ann, shard)
    before = read(first, ann)
    cli(first, "backup", "create")
    lose(cluster, {3})
    options = ["--backup", "latest"] if source == "backup" else ["--no-backup"]
    plan = cli(first, "cluster", "rebuild-shard", shard, *options, "--dry-run")
    assert plan["source"] == source and (plan["node"] in nodes) == (source == "survivor")
    [worker] = (node for node in cluster.nodes if node.number == plan["node"])

    def restart(step):
        worker.kill()
        worker.log_file.unlink()
        worker.environment = {"FAILPOINTS": f"shard_rebuild::{step}=panic"} if step else {}
        worker.start()

    for step in STEPS:
        restart(step)
        if step == STEPS[0]:
            request = {"shard": shard} | ({"backup": "latest"} if source == "backup" else {"no_backup": True})
            assert console(worker, "POST", "/cluster/shard-rebuilds", request) == plan
        wait_for(lambda: f"shard_rebuild::{step}" in worker.whole_log(), f"the step {step}", RECONCILE_SECONDS_MAX)
    restart(None)
    assert read(first, ann) == before
    assert_has_margin(first, ann, before)
    wait_for(lambda: members(cluster)[shard] == {1, 2}, "the second replica", RECONCILE_SECONDS_MAX)
    time.sleep(SAMPLE_SECONDS)
    wait_for(lambda: not any(metrics(node)["estafette_storage_missing_blobs"] for node in cluster.nodes), "its mail", RECONCILE_SECONDS_MAX)
    assert_consistent(cluster)


def test_a_recovery_of_the_control_group_leaves_each_survivor_its_shards(make_cluster, repository):
    cluster = make_cluster(5, 3, repository.settings(interval="500ms"))
    placed = members(cluster.settle())
    chosen, other = next((one, two) for one in cluster.nodes for two in cluster.nodes if 1 < one.number < two.number
                         and any({one.number, two.number} <= nodes for nodes in placed.values()))
    survivors = {chosen.number, other.number}
    tenant = Tenant(chosen)
    accounts = [tenant.ann, tenant.bob, *(tenant.create(f"u{number}") for number in range(3))]
    for shard, account in zip(placed, accounts):
        append(chosen, account, "INBOX", message("small"), message("large", 300_000))
        move(cluster, account, shard)
    before = [read(chosen, account) for account in accounts]
    next_pass(cluster.nodes[0])
    clustered.equal(cluster)
    former = [node for node in cluster.nodes if node.number not in survivors]
    for node in former:
        node.kill()
        cluster.nodes.remove(node)
    chosen.kill()

    def commands(node):
        lines = (line for line in runbooks.commands("cluster.md", "Recovery") if "recover" in line)
        return [line.replace("/etc/estafette/estafette.toml", str(node.config_file)) for line in lines]

    def as_kept(node):
        return re.search(r"--keep (\S+)", runbooks.run(node, commands(node)[0]).stdout)[1]

    _, dry_run, recover = commands(chosen)
    assert "has no other member 9" in runbooks.run(chosen, dry_run, NODE="9@1.1").stderr
    assert "has a later directory" in runbooks.run(chosen, dry_run, NODE=f"{other.number}@999.1").stderr
    assert "accepts connections" in runbooks.run(chosen, f"{recover} --yes", NODE=f"{former[0].number}@1.1").stderr
    other.kill()
    chosen, other = sorted([chosen, other], key=lambda node: list(map(int, as_kept(node).split("@")[1].split("."))), reverse=True)
    _, dry_run, recover = commands(chosen)
    kept = as_kept(other)
    lost = [shard for shard, nodes in placed.items() if len(nodes & survivors) < 2]
    said = runbooks.run(chosen, dry_run, NODE=kept).stdout
    assert [shard for shard in placed if f"rebuild-shard {shard}" in said] == lost
    for _ in range(2):
        done = runbooks.run(chosen, f"{recover} --yes", NODE=kept)
        assert done.returncode == 0, (done.stdout, done.stderr)
    chosen.start()
    other.start()
    for shard, account, saved in zip(placed, accounts, before):
        if shard in lost:
            cli(chosen, "cluster", "rebuild-shard", shard, "--yes")
        assert read(other, account) == saved
    untouched = accounts[next(place for place, shard in enumerate(placed) if shard not in lost)]
    deliver(other, untouched, message("no margin"))
    assert read(chosen, untouched)["INBOX"][1][-1][0] == 3

    # The former members have a quorum of the old control group, which must not reach the survivors.
    for node in former:
        node.launch()
    Tenant(other)
    for node in former:
        node.wait_ready().kill()
    wait_for(lambda: all(nodes == survivors for nodes in members(cluster).values()), "the replicas", RECONCILE_SECONDS_MAX)
    clustered.equal(cluster)
    assert_consistent(cluster)
