"""Recovers a cluster of five nodes, of which each lacks shards: from other survivors, from the continuous
backup, and from neither."""

import imaplib
import json
import os
import re
import shlex
import shutil
import smtplib
import subprocess
from types import SimpleNamespace

import pytest

import clustered
import mail
import store_files
from backups import Repository, append, flip, folders, message, next_pass, outcome, program, scanned
from clustered import deliver, group_of
from jmap import Jmap
from mail import wait_for
from nodes import Cluster, Node
from reference import ROOT
from tenants import Tenant, console

pytestmark = pytest.mark.tier("full", "cluster")


def email_ids(node, account):
    return set(Jmap(node, account)("Email/query")["ids"])


@pytest.fixture(scope="module")
def lost(tmp_path_factory):
    """The first node takes the backups and stops first. The others then get one more message for everybody."""
    folder = tmp_path_factory.mktemp("lost")
    repository, cluster = Repository(folder), Cluster(folder, nodes=5, shards=1, demo=False)
    first, second, *_ = cluster.nodes
    first.config_file.write_text(first.config_file.read_text() + repository.settings(interval="500ms"))
    def lacked():
        return {group["group"] for group in cluster.status()["groups"] if 1 not in [one["node"] for one in group["members"]]}
    try:
        cluster.start()
        wait_for(lambda: len(lacked()) == 2, "an even placement", clustered.RECONCILE_SECONDS_MAX)
        cluster.settle()
        tenant = Tenant(first)
        accounts = [tenant.ann, tenant.bob, *(tenant.create(f"u{number}") for number in range(5))]
        absent = [account for account in accounts if group_of(cluster, account) in lacked()]
        for account in accounts:
            append(first, account, "INBOX", message("small"), message("large", 300_000), flags=r"(\Seen)")
        repository(first, "create")
        append(first, absent[0], "Bulk", *map(message, range(100)))
        with mail.submission(first, absent[0]) as client:
            client.sendmail(absent[0]["address"], ["far@elsewhere.test"], f"From: <{absent[0]['address']}>\r\n\r\nqueued\r\n")
        saved = [folders(first, account) for account in accounts]
        next_pass(first)
        wait_for(lambda: scanned(first) == (next_pass(first) or scanned(first)), "a pass that reads no rows of other nodes")
        first.kill()
        cluster.nodes.remove(first)
        wait_for(lambda: all(group["leader"] not in (None, 1) for group in cluster.status()["groups"]), "new leaders", 60)
        tenant.server = second
        late = tenant.create("late")
        for account in accounts:
            deliver(second, account, message("after the backup"))
        latest, ids = ([read(second, account) for account in accounts] for read in (folders, email_ids))
    finally:
        first.stop()
        cluster.kill()
    yield SimpleNamespace(repository=repository, first=first, others=cluster.nodes, accounts=accounts, absent=absent, late=late,
                          saved=saved, latest=latest, ids=ids)
    shutil.rmtree(folder)


def copy(source, target):
    subprocess.run(["cp", "-a", "--sparse=always", source, target], check=True)


@pytest.fixture
def node(lost, tmp_path):
    """A copy of the first node, with a copy of the repository."""
    made = Node(tmp_path, demo=False, number=1, shards=1)
    settings = lost.repository.settings(interval="500ms").replace(str(lost.repository.path), str(tmp_path / "repository"))
    made.config_file.write_text(made.config_file.read_text() + settings)
    copy(lost.first.data, made.data)
    copy(lost.repository.path, tmp_path / "repository")
    yield made
    made.stop()
    checked = made.command("check", check=False)
    assert checked.returncode == 0, checked.stdout
    shutil.rmtree(tmp_path)


def recover(node, *options, code=None):
    return outcome(node.command("cluster", "recover", "--config", node.config_file, "--yes", "--json", *options, check=False), code)


def guide(word, replacements):
    """Returns the arguments of those commands of the runbook that contain `word`."""
    text = (ROOT / "docs/guides/cluster.md").read_text().split("### Recovery on one node\n")[1].split("\n#")[0]
    for old, new in replacements.items():
        text = text.replace(old, str(new))
    return [shlex.split(line) for line in re.findall(r"^ +estafette (.*)", text, re.M) if word in line]


def assert_no_id_is_reused(lost, node):
    for account, latest, ids in zip(lost.accounts, lost.latest, lost.ids):
        before = email_ids(node, account)
        deliver(node, account, message("after the recovery"))
        [new], (validity, messages) = email_ids(node, account) - before, folders(node, account)["INBOX"]
        assert new not in ids and (validity, messages[-1][0]) > (latest["INBOX"][0], latest["INBOX"][1][-1][0])


def test_each_group_comes_from_the_best_survivor(lost, node, tmp_path):
    (tmp_path / "stranger").mkdir()
    stranger = Node(tmp_path / "stranger", demo=False, shards=1, number=9).start()
    stranger.command("cluster", "init")
    stranger.command("backup", "create", *(foreign := ["--repository", tmp_path / "foreign", "--no-encryption"]))
    stranger.stop()
    assert "not a member of this cluster" in recover(node, "--survivor", stranger.data, code="failed")["error"]
    assert "another cluster" in recover(node, *foreign, code="failed")["error"]

    places = {"/etc/estafette/estafette.toml": node.config_file, "/mnt/node2": " --survivor ".join(str(one.data) for one in lost.others)}
    dry_run, real = guide("recover", places)
    assert "from the backup" not in node.command(*dry_run).stdout
    assert outcome(node.command(*real, "--yes", "--json", check=False))["awaiting_data"] == []
    node.start()
    assert [folders(node, account) for account in lost.accounts] == lost.latest and folders(node, lost.late)
    assert [entry["hold"] for entry in console(node, "GET", "/queue")["items"]] == [None]
    assert_no_id_is_reused(lost, node)


def test_the_other_shards_come_from_the_backup(lost, node, tmp_path):
    # A recovery that fails halfway can be repeated.
    os.rename(tmp_path / "repository/packs", tmp_path / "packs")
    recover(node, code="damaged")
    os.rename(tmp_path / "packs", tmp_path / "repository/packs")
    result = recover(node)
    assert (result["awaiting_data"], result["held_queued"]) == ([], 1) and result["found"]["backup"][0].endswith("-continuous")
    grown = Cluster(tmp_path, nodes=3, shards=1, demo=False)
    grown.nodes[0] = node
    try:
        clustered.equal(grown.start())
        assert [folders(grown.nodes[2], account) for account in lost.accounts] == lost.saved
        assert_no_id_is_reused(lost, node)
        assert console(node, "POST", "/accounts", {"address": lost.late["address"]})["account"]["username"] != lost.late["username"]
    finally:
        grown.stop()


def test_accounts_without_data_fail_temporarily_until_they_are_restored(lost, node):
    restored, abandoned, *_ = lost.absent
    named = recover(node, "--no-backup", code="data-missing")["awaiting_data"]
    assert [account for account in lost.accounts if account["address"] in named] == lost.absent
    node.start()
    *_, listing, restore, abandon = guide("", {"ann@example.org": restored["address"], "bob@example.org": abandoned["address"]})
    shard = group_of(node, restored).removeprefix("shard-")
    assert re.search(rf"{restored['address']} .* {shard} +awaits data", node.command(*listing).stdout)
    shown = console(node, "GET", f"/accounts/{restored['username']}")
    assert (shown["used_bytes"], shown["messages"]) == (None, None)
    with pytest.raises(imaplib.IMAP4.error, match="UNAVAILABLE"):
        folders(node, restored)
    with pytest.raises(smtplib.SMTPException, match=r"\(45\d, "):
        deliver(node, restored, message("deferred"))

    # The backups from before the recovery expire, and the later ones still have the data.
    earlier = [one["id"] for one in lost.repository.offline("list")]
    next_pass(node)
    node.command("backup", "prune", *(word for backup in earlier for word in ("--forget", backup)))
    outcome(node.command(*restore, "--json", check=False))
    assert folders(node, restored) == lost.saved[lost.accounts.index(restored)]

    assert "--yes" in node.command(*abandon, check=False).stderr
    assert "does not await" in node.command("cluster", "abandon-data", restored["address"], "--yes", check=False).stderr
    assert json.loads(node.command(*abandon, "--yes", "--json").stdout)["accounts"] == [abandoned["address"]]
    assert folders(node, abandoned)["INBOX"][1] == []
    node.command("cluster", "abandon-data", "--all", "--yes")
    assert "awaits data" not in node.command(*listing).stdout
    assert_no_id_is_reused(lost, node)


@pytest.fixture(scope="module")
def stale(tmp_path_factory):
    """The first node stops before a delivery, a backup and an erasure, all in a shard that `other` lacks."""
    folder = tmp_path_factory.mktemp("stale")
    repository, cluster = Repository(folder), Cluster(folder, nodes=5, shards=1, demo=False)
    first = cluster.nodes[0]
    def held(node):
        return {group["group"] for group in cluster.status()["groups"]
                             if group["group"].startswith("shard-") and node.number in [one["node"] for one in group["members"]]}
    try:
        cluster.start()
        wait_for(lambda: len(held(first)) == 3, "an even placement", clustered.RECONCILE_SECONDS_MAX)
        cluster.settle()
        other, group = next((node, group) for node in cluster.nodes for group in held(first) - held(node))
        tenant = Tenant(first)
        residents = (one for one in (tenant.create(f"u{number}") for number in range(30)) if group_of(cluster, one) == group)
        kept, erased = next(residents), next(residents)
        with mail.submission(first, erased) as client:
            client.sendmail(erased["address"], ["far@elsewhere.test"], f"From: <{erased['address']}>\r\n\r\nqueued\r\n")
        # No account owns the record of a rejection. Each node stores it in a shard that it leads.
        for verb in ("add", "remove"):
            first.command("account", "address", verb, erased["address"], f"zqformer@{tenant.name}")
        cluster.settle()
        for node in cluster.nodes:
            with mail.smtp(node) as client:
                client.ehlo("far.test")
                client.mail("zqrejected@far.test")
                assert client.rcpt(f"zqformer@{tenant.name}")[0] == 550
        def traces():
            return console(first, "GET", f"/traces?domain={tenant.name}")["items"]
        wait_for(lambda: sum("zqrejected" in str(one) for one in traces()) == 5, "the records of the rejections")
        first.stop()
        cluster.nodes.remove(first)
        wait_for(lambda: all(group["leader"] not in (None, 1) for group in cluster.status()["groups"]), "new leaders", 60)
        tenant.server = other
        tenant.create("late")
        deliver(other, kept, message("only in the backup"))
        repository(other, "create")
        other.command("erase", "account", erased["address"], "--confirm", erased["address"], "--no-wait", check=False)
        wait_for(lambda: not console(other, "GET", "/erasures")["items"][0]["pending_groups"], "the erasure of the rows", 60)
    finally:
        first.stop()
        cluster.kill()
    yield SimpleNamespace(repository=repository, first=first, other=other, kept=kept)
    shutil.rmtree(folder)


@pytest.mark.parametrize("has_backup", [False, True])
def test_a_stale_survivor_yields_to_a_newer_backup_and_undoes_no_erasure(stale, tmp_path, has_backup):
    node, options = Node(tmp_path, demo=False, number=1, shards=1), stale.repository.options if has_backup else []
    copy(stale.first.data, node.data)
    if has_backup:
        assert "newer than every survivor" in recover(node, *options, code="failed")["error"]
    done = node.command("cluster", "recover", "--yes", "--config", node.config_file, "--survivor", stale.other.data, *options, check=False)
    assert done.returncode == 0 or not has_backup, done
    try:
        assert len(folders(node.start(), stale.kept)["INBOX"][1]) == has_backup
        wait_for(lambda: console(node, "GET", "/erasures")["items"][0]["finished_ms"], "the end of the erasure", 120)
        assert console(node, "GET", "/queue")["items"] == []
    finally:
        node.stop()
    node.command("check")
    assert store_files.find(node.data, ["zqformer", "zqrejected"]) == {}


def test_a_backup_brings_back_no_log_record_of_an_erased_address(stale, tmp_path):
    node = Node(tmp_path, demo=False, number=stale.other.number, shards=1)
    copy(stale.other.data, node.data)
    recover(node, *stale.repository.options)
    try:
        node.start()
        wait_for(lambda: console(node, "GET", "/erasures")["items"][0]["finished_ms"], "the end of the erasure", 120)
    finally:
        node.stop()
    assert store_files.find(node.data, ["zqformer", "zqrejected"]) == {}


def test_a_damaged_backup_replaces_no_replica(stale, tmp_path):
    node, damaged = Node(tmp_path, demo=False, number=1, shards=1), tmp_path / "repository"
    copy(stale.first.data, node.data)
    copy(stale.repository.path, damaged)
    def plan(*options):
        return outcome(node.command("cluster", "recover", "--config", node.config_file, "--dry-run", "--json", *options))["shards"]
    before = plan()
    options = "--survivor", stale.other.data, "--repository", damaged, "--key-file", stale.repository.key
    # The packs of the shards that a survivor supplies are not read.
    supplied = [one["shard"] for one in plan(*options) if one["survivor"]]
    unread = tuple(f"{b'shard'.hex()}{shard:04x}" for shard in supplied)
    needed = [pack for pack in stale.repository.objects("packs") if not pack.name.startswith(unread)]
    assert len(needed) > 1
    for pack in needed:
        flip(damaged / "packs" / pack.name)
        refused = recover(node, *options, code="damaged")
        assert "nothing was changed" in refused["error"] and plan() == before
        flip(damaged / "packs" / pack.name)


def test_an_empty_repository_matters_only_if_a_shard_is_missing(lost, node, tmp_path):
    shutil.rmtree(tmp_path / "repository")
    assert "--no-backup" in recover(node, code="failed")["error"]
    assert recover(node, *(word for one in lost.others for word in ("--survivor", one.data)))["awaiting_data"] == []


def test_a_recovery_reports_messages_without_content(tmp_path):
    repository, node = Repository(tmp_path), Node(tmp_path, demo=False, number=1, shards=1).start()
    try:
        append(node, Tenant(node).ann, "INBOX", message("lost", 300_000))
        repository(node, "create")
        node.stop()
        shutil.rmtree(node.data)
        flip(max(repository.objects("packs"), key=lambda path: path.stat().st_size))
        program("backup", "restore", "--all", "--allow-missing", *repository.options, "--data", node.data)
        node.start().command("cluster", "init")
    finally:
        node.stop()
    result = recover(node, code="data-missing")
    assert (result["messages_without_content"], result["awaiting_data"]) == (1, [])
