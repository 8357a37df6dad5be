"""Tests content files (decision 151) after a restore, on a file system without holes, and when they are damaged."""

import os
import sys

import pytest

import no_holes
from api import metrics
from backups import Repository, append, folders, message
from mail import wait_for
from nodes import START_SECONDS_MAX, Cluster, Node
from store_files import content_files, find, largest_content_file
from tenants import Tenant
from test_erasure import erase
from test_store import MIB, blob_bytes

pytestmark = pytest.mark.tier("full", "any_driver")

SPOOLED = 3 * MIB // 2
# The exit status of a node whose data has to be made anew.
DAMAGED = 3
REPAIR_SECONDS_MAX = 90


def fill(server):
    """Stores small and spooled mail of ann and bob, so that the chunks of both share blocks."""
    tenant = Tenant(server)
    for size in (200, 20_000, SPOOLED):
        append(server, tenant.ann, "INBOX", message("zqerased", size) + b"zqerased\r\n")
        append(server, tenant.bob, "INBOX", message("kept", size))
    return tenant, folders(server, tenant.bob)


def nonzero_bytes(node):
    return sum(len(path.read_bytes().replace(b"\0", b"")) for path in content_files(node))


def assert_only_bob_is_left(node, tenant, kept):
    node.stop()
    assert find(node.data, ["zqerased"]) == {}
    node.command("check")
    assert folders(node.start(), tenant.bob) == kept


def test_restored_mail_is_in_content_files_and_frees_its_space(tmp_path):
    repository, node = Repository(tmp_path), Node(tmp_path, shards=1, demo=False)
    try:
        tenant, kept = fill(node.start())
        repository(node, "create")
        node.stop()
        node = repository.rebuild("restored")
        before = blob_bytes(node)
        assert before > SPOOLED and not list(node.data.glob("store/db/*.blob"))
        erase(node.start(), "account", tenant.ann["address"])
        assert blob_bytes(node) < 0.6 * before
        assert_only_bob_is_left(node, tenant, kept)
    finally:
        node.stop()


def test_deleted_mail_is_overwritten_where_no_holes_can_be_punched(tmp_path):
    node = Node(tmp_path, shards=1, demo=False, wrapper=[sys.executable, no_holes.__file__])
    try:
        tenant, kept = fill(node.start())
        before = nonzero_bytes(node)
        erase(node, "account", tenant.ann["address"])
        assert nonzero_bytes(node) < 0.6 * before and blob_bytes(node) >= before
        assert node.whole_log().count("cannot punch holes") == 1
        assert_only_bob_is_left(node, tenant, kept)
    finally:
        node.stop()


def test_a_node_does_not_start_without_the_end_of_its_last_file(tmp_path):
    node = Node(tmp_path, shards=1, demo=False)
    try:
        tenant, kept = fill(node.start())
        node.stop()
        path = largest_content_file(node)
        whole = path.read_bytes()
        os.truncate(path, len(whole) - 1)
        node.launch()
        assert node.process.wait(START_SECONDS_MAX) == DAMAGED, node.log()
        node.process = None
        assert path.name in node.log() and "restore a backup" in node.log()
        path.write_bytes(whole)
        assert folders(node.start(), tenant.bob) == kept

        # The way out that the error names costs only the last message.
        node.stop()
        os.truncate(path, len(whole) - 100)
        assert f"truncate --size {len(whole)}" in node.command("check", check=False).stderr
        os.truncate(path, len(whole))
        assert node.command("check", check=False).stdout.count(", folder INBOX, UID ") == 1
        assert folders(node.start(), tenant.ann)
    finally:
        node.stop()


@pytest.mark.tier("full", "cluster")
def test_removed_truncated_and_zeroed_files_are_repaired_from_other_nodes(tmp_path):
    cluster = Cluster(tmp_path, nodes=3, shards=1, demo=False, config='[storage]\ncontent_file_size = "1MiB"\n')
    try:
        ann, victim = Tenant(cluster.start()).ann, cluster.nodes[2]
        append(victim, ann, "INBOX", *(message(number, SPOOLED) for number in range(5)))
        before = folders(victim, ann)
        victim.stop()
        removed, truncated, zeroed, *_ = (path for path in content_files(victim) if path.stat().st_size >= MIB)
        removed.unlink()
        os.truncate(truncated, MIB // 2)
        zeroed.write_bytes(bytes(zeroed.stat().st_size))
        checked = victim.command("check", check=False)
        damaged = checked.stdout.count(f"message {ann['address']}, folder INBOX, UID ")
        assert checked.returncode != 0 and damaged >= 3, checked.stdout
        victim.start()
        cluster.settle()
        assert folders(victim, ann) == before
        repaired = "estafette_storage_blobs_repaired_total"
        wait_for(lambda: metrics(victim).get(repaired, 0) >= damaged, "the repair", REPAIR_SECONDS_MAX)
    finally:
        cluster.stop()
    victim.command("check")
