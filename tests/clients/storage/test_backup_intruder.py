"""Changes of the keys, object lock and drills: what is needed before and after an intruder."""

import datetime
import json
import shutil
import subprocess
import time
from xml.etree import ElementTree

import pyotp
import pytest

import clustered
import runbooks
from backups import Repository, append, flip, folders, message, next_pass, outcome, program
from clock import check
from cold import move_out
from cold_mail import NO_HISTORY, bucket, config, letters, s3, store  # noqa: F401
from conftest import needs
from mail import wait_for
from nodes import Cluster, Node
from s3 import ACCESS_KEY, MinIO
from tenants import Tenant, console
from test_credentials import Browser
from whole_account import CONFIG, fill

pytestmark = pytest.mark.tier("full", "any_driver")


def cli(node, *arguments, code=None):
    return outcome(node.command(*map(str, arguments), "--json", check=False), code)


def await_check(node, code, status):
    return wait_for(lambda: time.sleep(0.2) or (found := check(node, code))["status"] == status and found, f"{code}: {status}", 60)


@pytest.fixture
def start(tmp_path):
    nodes = []

    def make(node=None, **options):
        if node is None:
            (tmp_path / f"node{len(nodes)}").mkdir()
            node = Node(tmp_path / f"node{len(nodes)}", demo=False, shards=1, **options)
        nodes.append(node)
        return node.start()

    yield make
    for node in nodes:
        node.stop()


def key_id(node):
    """The identifier of the first version of the data key, with which each secret that it has sealed begins."""
    return (node.data / "store/key-id").read_bytes()


def unpack(path):
    return subprocess.run(["zstd", "-dc", path], capture_output=True, check=True).stdout


@needs("zstd")
@pytest.mark.tier("full", "cluster")
def test_the_data_key_is_rotated_while_the_cluster_serves(tmp_path, bucket, start):
    cluster = Cluster(tmp_path, nodes=3, shards=1, demo=False, config=config(bucket, NO_HISTORY) + CONFIG)
    repository = Repository(tmp_path)
    first, second, third = cluster.nodes
    try:
        tenant = Tenant(cluster.start())
        fill(tenant)
        ann, bob = tenant.ann, tenant.bob
        store(first, bob, letters(), "Old")
        move_out(cluster)
        old_backup = repository(first, "create")["backup"]
        third.stop()
        shutil.copytree(third.data, tmp_path / "old-copy", ignore=shutil.ignore_patterns("*.sock"))
        wait_for(lambda: "node 3 does not respond" in first.command("cluster", "rotate-key", check=False).stderr, "the refusal")
        third.start()
        cluster.settle()

        [line] = (line for line in runbooks.commands("secrets.md", "Rotate the data key") if "rotate-key" in line)
        with clustered.Senders(cluster.nodes, bob) as senders:
            rotation = json.loads(runbooks.run(second, f"{line} --json").stdout)
            senders.more()
        assert rotation["versions"] == 2 and not senders.doubtful
        store(first, bob, letters(), "Later")
        move_out(cluster)
        saved = folders(first, bob)

        # A node that has missed the version, because it starts from an old copy, fetches it.
        third.stop()
        shutil.copy(tmp_path / "old-copy/keys/data.key", third.data / "keys")
        shutil.copy(tmp_path / "old-copy/cluster/identity.json", third.data / "cluster")
        third.start()
        wait_for(lambda: (third.data / "keys/data.key").stat().st_size == (first.data / "keys/data.key").stat().st_size, "the new version")
        assert folders(third, bob) == saved
        browser = Browser(third, ann)
        assert browser.state == "second-factor-due" and browser.code(pyotp.TOTP(ann["totp"]).at(time.time() + 30))
        clustered.equal(cluster)

        def tables(node):
            """Returns the unpacked rows of a new backup."""
            plain = tmp_path / "plain"
            shutil.rmtree(plain, ignore_errors=True)
            node.command("backup", "create", "--repository", str(plain), "--no-encryption")
            common = [pack for pack in (plain / "packs").iterdir() if not pack.name.startswith(b"shard".hex())]
            return b"".join(map(unpack, common))

        rows = tables(first)
        assert bytes.fromhex(rotation["id"]) in rows and key_id(first) not in rows
        repository(first, "restore", "--account", bob["username"], "--backup", old_backup, "--beside", "Before")
        repository(first, "create")
    finally:
        cluster.stop()
    restored = start(repository.rebuild("restored"))
    assert Browser(restored, ann).state == "second-factor-due" and folders(restored, bob)["Old"] == saved["Old"]
    assert cli(restored, "cluster", "rotate-key")["versions"] == 3


def test_the_key_of_a_repository_is_changed_while_backups_go_on(start, tmp_path):
    repository = Repository(tmp_path)
    node = start(config=repository.settings(interval="500ms"))
    ann = Tenant(node).ann
    append(node, ann, "INBOX", message("before"))
    first_backup = cli(node, "backup", "create")["backup"]
    old, new = tmp_path / "old.key", tmp_path / "new.key"
    shutil.copy(repository.key, old)
    program("backup", "key", new)
    repository.key.write_text(new.read_text() + old.read_text())
    [line] = (line for line in runbooks.commands("backup.md", "Change the key") if "rekey" in line)
    assert json.loads(runbooks.run(node, f"{line} --json").stdout)["rekeyed"] > 4
    append(node, ann, "INBOX", message("after"))
    next_pass(node)
    assert cli(node, "backup", "rekey")["rekeyed"] == 0

    repository.key.write_text(new.read_text())
    cli(node, "backup", "verify", "--backup", first_backup)
    assert folders(start(repository.rebuild("restored")), ann) == folders(node, ann)
    assert "another key" in program("backup", "list", "--repository", repository.path, "--key-file", old, "--data", tmp_path / "none").stderr


def test_a_drill_runs_with_the_nightly_backup_and_reports_damage(start, tmp_path):
    repository = Repository(tmp_path)
    node = start(config=repository.settings(""))
    assert wait_for(lambda: console(node, "GET", "/backups")["drill"], "the first drill", 60)["error"] is None
    ann = Tenant(node).ann
    append(node, ann, "INBOX", message("small"), message("large", 300_000))
    cli(node, "backup", "create")
    append(node, ann, "INBOX", message("later"))
    assert cli(node, "backup", "drill")["messages"] == 2
    await_check(node, "backup-drill", "passed")

    pack = max(repository.objects("packs"), key=lambda one: one.stat().st_size)
    flip(pack)
    assert ann["address"] in str(cli(node, "backup", "drill", code="damaged")["problems"])
    await_check(node, "backup-drill", "failed")
    flip(pack)
    cli(node, "backup", "drill")
    await_check(node, "backup-drill", "passed")
    assert not (node.data / "backup/drill").exists()


def s3_settings(service, period):
    return f'time = ""\nobject_lock = "{period}"\ns3_endpoint = "{service.endpoint}"\ns3_access_key_id = "{ACCESS_KEY}"\n' \
           f's3_secret_key_file = "{service.secret_file}"'


def versions(service):
    """Lists the key and the ID of all versions. The tests have less than a page of them."""
    listing = ElementTree.fromstring(service.request("GET", query={"versions": ""})[1])
    assert listing.findtext("{*}IsTruncated") == "false"
    return [(one.findtext("{*}Key"), one.findtext("{*}VersionId")) for one in listing.iterfind("{*}Version")]


def locked_until(service, key):
    retention = ElementTree.fromstring(service.request("GET", key, query={"retention": ""})[1])
    return datetime.datetime.fromisoformat(retention.findtext("{*}RetainUntilDate")).timestamp()


@needs("minio")
def test_a_restore_after_an_intruder_has_deleted_and_overwritten_every_key(start, tmp_path):
    with MinIO(tmp_path) as service:
        repository = Repository(tmp_path, "s3://mail/site one")
        node = start(config=repository.settings(s3_settings(service, "0s")))
        tenant = Tenant(node)
        ann = tenant.ann
        append(node, ann, "INBOX", message("before the lock", 300_000))
        cli(node, "backup", "create")
        node.stop()
        node.config_file.write_text(node.config_file.read_text().replace('object_lock = "0s"', 'object_lock = "40s"'))
        await_check(node.start(), "backup-locked", "passed")
        pack = max((key for key, _ in versions(service)), key=lambda key: len(service.request("GET", key)[1]))
        first_end = locked_until(service, pack)
        append(node, ann, "INBOX", message("under the lock"))
        cli(node, "backup", "create")
        cli(node, "backup", "prune")
        wait_for(lambda: time.sleep(1) or locked_until(service, pack) > first_end, "the extension of the lock", 60)
        await_check(node, "backup-locked", "passed")
        saved = folders(node, ann)
        time.sleep(1)
        before = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
        time.sleep(1)
        cli(node, "erase", "account", tenant.bob["username"], "--confirm", tenant.bob["username"])
        wait_for(lambda: console(node, "GET", "/erasures")["items"][0]["finished_ms"], "the erasure", 60)
        cli(node, "backup", "create")
        node.stop()

        for number, (key, version) in enumerate(versions(service)):
            service.request("DELETE", key, query={"versionId": version})
            service.request("PUT", key, b"ransom")
            if number % 2:
                service.request("DELETE", key)
        repository.offline("restore", "--all", "--config", node.config_file, data=tmp_path / "hopeless", code="damaged")

        def follow(line, data):
            line = line.replace("/etc/estafette/estafette.toml", str(node.config_file))
            words = [{"TIME": before, "COUNT": "1"}.get(word, word) for word in line.split()[1:]]
            return program(*words, "--data", data)

        (tmp_path / "new").mkdir()
        new = Node(tmp_path / "new", demo=False)
        listed, restored = (follow(line, new.data) for line in runbooks.commands("backup.md", "Restore from locked objects"))
        assert listed.returncode == 0, listed.stderr
        assert restored.returncode == 1 and "was erased after the time" in restored.stdout + restored.stderr, restored
        cli(start(new), "backup", "progress", "--wait")
        assert folders(new, ann) == saved
        new.stop()


@needs("minio")
def test_the_health_check_finds_a_bucket_that_locks_nothing(start, tmp_path):
    with MinIO(tmp_path, locks=False) as service:
        node = start(config=Repository(tmp_path, "s3://mail/backups").settings(s3_settings(service, "1d")))
        assert "has no object lock" in str(await_check(node, "backup-locked", "failed"))
        node.stop()
