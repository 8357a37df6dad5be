"""Tests that readers skip a damaged message, and that intact bytes from any source repair it."""

import contextlib
import imaplib
import poplib
import re
import tarfile

import pytest

import clustered
import mail
import runbooks
from backups import Repository, append, flip, folders, message
from jmap import Jmap
from mail import wait_for
from nodes import Cluster, Node
from store_files import largest_content_file
from tenants import Tenant

pytestmark = pytest.mark.tier("full", "any_driver")

# The scrub must not find the damage before the reader that a test is about.
NO_SCRUB = "[storage]\nscrub_rate = 0\n"
REPAIRED = "repaired damaged blob"
SMALL, STREAMED = 60_000, 3_000_000


@pytest.fixture
def node(tmp_path):
    node = Node(tmp_path, shards=2, demo=False, config=NO_SCRUB).start()
    yield node
    node.stop()


def fill(server, size=SMALL):
    """Gives a new account three messages, of which the second is the only large one."""
    ann, messages = Tenant(server).ann, [message("one"), message("two", size), message("three")]
    append(server, ann, "INBOX", *messages)
    return ann, messages, folders(server, ann)


def corrupt(server):
    """Flips a bit in the large message on every node. A start ends the use of its redo row."""
    server.stop()
    server.start().stop()
    for node in server.nodes:
        flip(largest_content_file(node))
    server.start()


def fetch(node, account, items="BODY.PEEK[]"):
    """Returns the UIDs that FETCH delivers, and the text of a failure."""
    with mail.imap(node, account) as client:
        client.select("INBOX", readonly=True)
        status, data = client.fetch("1:*", f"(UID {items})")
        parts = data if status == "OK" else client.response("FETCH")[1]
        uids = [int(re.search(rb"UID (\d+)", part[0])[1]) for part in parts if isinstance(part, tuple)]
        return uids, None if status == "OK" else data[0].decode()


def configure(node, repository):
    node.config_file.write_text(node.config_file.read_text() + repository.settings())


def assert_intact(server, account, before):
    for node in server.nodes:
        assert folders(node, account) == before
    server.stop()
    for node in server.nodes:
        node.command("check")


@pytest.mark.parametrize("size", [SMALL, STREAMED])
def test_readers_get_the_other_messages(node, tmp_path, size):
    ann, messages, _ = fill(node, size)
    corrupt(node)
    skipped = "[CORRUPTION] Damaged messages were skipped: UID 2"
    for items in ("BODY.PEEK[]", "BODY.PEEK[TEXT]", "PREVIEW BODY.PEEK[1]<5.100>"):
        assert fetch(node, ann, items) == ([1, 3], skipped)
    with mail.imap(node, ann) as client:
        client.select("INBOX")
        assert client.search(None, 'NOT BODY "?"') == ("OK", [b"1 3"])
        assert client.untagged_responses["NO"] == [skipped.encode()]
        assert sorted(client.sort("(SUBJECT)", "UTF-8", "ALL")[1][0].split()) == [b"1", b"2", b"3"]
    with contextlib.closing(mail.pop3(node, ann)) as client:
        with pytest.raises(poplib.error_proto, match="Cannot read"):
            client.retr(2)
        assert client.retr(3)[1] == messages[2].splitlines()
    emails = Jmap(node, ann)("Email/get", properties=["subject", "bodyValues"], fetchAllBodyValues=True)
    assert ([one["subject"] for one in emails["list"]], emails["notFound"]) == (["one", "three"], ["M2"])
    saved = Repository(tmp_path)(node, "create", code="damaged")
    assert saved["backup"] and [one["object"] for one in saved["problems"]] == [f"{ann['address']}, folder INBOX, UID 2"]


@pytest.mark.parametrize("size", [SMALL, STREAMED])
def test_an_append_of_the_same_bytes_repairs(node, size):
    ann, messages, before = fill(node, size)
    corrupt(node)
    append(node, Tenant(node).bob, "INBOX", messages[1])
    assert REPAIRED in node.whole_log()
    assert_intact(node, ann, before)


@pytest.mark.tier("default", "any_driver")
def test_the_runbook_of_corrupt_blobs(node, tmp_path):
    (ann, _, before), repository = fill(node), Repository(tmp_path)
    repository(node, "create")
    (tmp_path / "empty").mkdir()
    configure(node, Repository(tmp_path / "empty"))
    corrupt(node)
    values = {"PATH": repository.path, "KEY": repository.key}
    for line in runbooks.commands("monitoring.md", "EstafetteCorruptBlobs"):
        if line.startswith("systemctl"):
            getattr(node, line.split()[1])()
            continue
        done = runbooks.run(node, line, **values)
        assert (done.returncode != 0) == (line == "estafette check"), (line, done.stdout, done.stderr)
        if line == "estafette check":
            [named] = re.findall(r"^message (\S+), folder (\S+), UID (\d+):", done.stdout, re.M)
            values |= zip(("ACCOUNT", "FOLDER", "UID"), named)
    assert "damaged messages repaired: 1" in done.stdout
    assert_intact(node, ann, before)


@pytest.mark.parametrize("options", [[], ["--beside", "Copy"]])
def test_a_restore_of_the_account_repairs(node, tmp_path, options):
    (ann, messages, before), repository = fill(node), Repository(tmp_path)
    repository(node, "create")
    corrupt(node)
    repository(node, "restore", "--account", ann["address"], *options)
    after = folders(node, ann)
    assert after["INBOX"] == before["INBOX"]
    assert not options or [body for *_, body in after["Copy/INBOX"][1]] == messages


def test_a_standalone_node_repairs_from_its_repository(node, tmp_path):
    (ann, _, before), repository = fill(node), Repository(tmp_path)
    repository(node, "create")
    configure(node, repository)
    corrupt(node)
    wait_for(lambda: fetch(node, ann) == ([1, 2, 3], None), "the repair")
    assert REPAIRED in node.whole_log()
    assert_intact(node, ann, before)


@pytest.mark.parametrize("is_configured", [False, True])
def test_messages_that_a_restore_of_everything_lacked_return(node, tmp_path, is_configured):
    (ann, _, before), repository = fill(node), Repository(tmp_path)
    repository(node, "create")
    pack = max(repository.objects("packs"), key=lambda path: path.stat().st_size)
    (tmp_path / "new").mkdir()
    new = Node(tmp_path / "new", demo=False)
    flip(pack)
    repository.offline("restore", "--all", "--allow-missing", data=new.data)
    flip(pack)
    assert f"{ann['address']}, folder INBOX, UID 2" in new.command("check", check=False).stdout
    if is_configured:
        configure(new, repository)
    try:
        new.start()
        if not is_configured:
            assert fetch(new, ann) == ([], "[CORRUPTION] Damaged messages were skipped: UID 1:3")
            assert repository(new, "restore", "--account", ann["address"])["repaired"] == 3
        wait_for(lambda: fetch(new, ann) == ([1, 2, 3], None), "the repair")
        assert_intact(new, ann, before)
    finally:
        new.stop()


@pytest.mark.tier("full", "cluster")
def test_readers_get_the_other_messages_while_a_node_is_down(tmp_path):
    cluster = Cluster(tmp_path, nodes=3, shards=2, demo=False, config=NO_SCRUB)
    try:
        (ann, messages, _), node = fill(cluster.start()), cluster.nodes[0]
        corrupt(cluster)
        cluster.nodes[2].stop()
        skipped = [1, 3], "[UNAVAILABLE] Unavailable messages were skipped: UID 2"
        wait_for(lambda: fetch(node, ann) == skipped, "the loss of the connection")
        assert fetch(node, ann, "PREVIEW BODY.PEEK[1]<5.100>") == skipped
        with contextlib.closing(mail.pop3(node, ann)) as client:
            with pytest.raises(poplib.error_proto, match="SYS/TEMP"):
                client.retr(2)
            assert client.retr(3)[1] == messages[2].splitlines()
        client, content = Jmap(node, ann), {"properties": ["subject", "bodyValues"], "fetchAllBodyValues": True}
        emails = client("Email/get", ids=["M1", "M2", "M3"], **content)
        assert ([one["subject"] for one in emails["list"]], emails["notFound"]) == (["one", "three"], [])
        assert client.error("Email/get", ids=["M2"], **content) == "serverUnavailable"
        assert len(client("SearchSnippet/get", emailIds=["M1", "M2"], filter={"text": "one"})["list"]) == 2
        done = node.command("export", ann["address"], tmp_path / "export", "--format", "eml", check=False)
        assert done.returncode == 1 and "folder INBOX, UID 2" in done.stderr, done
        with tarfile.open(tmp_path / "export") as archive:
            assert [archive.extractfile(one).read() for one in archive if "INBOX/" in one.name and one.isfile()] == messages[::2]
    finally:
        cluster.stop()


@pytest.mark.tier("full", "cluster")
def test_a_node_catches_up_past_a_message_that_is_corrupt_on_all_others(tmp_path):
    cluster = Cluster(tmp_path, nodes=3, shards=2, demo=False, config=NO_SCRUB)
    try:
        *others, behind = cluster.start().nodes
        ann = Tenant(cluster).ann
        behind.stop()
        append(others[0], ann, "INBOX", message("one"), message("two", SMALL), message("three"))
        cluster.stop()
        for node in others:
            node.command("check")
            flip(largest_content_file(node))
        cluster.start()

        def has_caught_up():
            with contextlib.suppress(imaplib.IMAP4.error):
                return fetch(behind, ann) == ([1, 3], "[CORRUPTION] Damaged messages were skipped: UID 2")

        wait_for(has_caught_up, "the other messages")
    finally:
        cluster.stop()


@pytest.mark.tier("full", "cluster")
def test_a_cluster_repairs_through_the_node_with_the_repository(tmp_path):
    cluster, repository = Cluster(tmp_path, nodes=3, shards=2, demo=False, config=NO_SCRUB), Repository(tmp_path)
    configure(cluster.nodes[1], repository)
    try:
        # Only in a cluster that comes from an older format can one node alone have a repository.
        for newest in (3, 0):
            cluster.stop()
            for node in cluster.nodes:
                clustered.configure(node, f"max_format = {newest}")
            cluster.start()
        wait_for(lambda: cluster.status()["format"] > 3, "the new format")
        ann, _, before = fill(cluster)
        cluster.command("backup", "create")
        corrupt(cluster)
        wait_for(lambda: fetch(cluster.nodes[0], ann) == ([1, 2, 3], None), "the repair")
        assert_intact(cluster, ann, before)
        assert all(REPAIRED in node.whole_log() for node in cluster.nodes)
    finally:
        cluster.stop()
