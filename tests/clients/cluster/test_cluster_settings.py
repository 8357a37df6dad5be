"""Tests what the files of the nodes mean for the shared settings, also across an upgrade."""

import json
import os
import signal

import pytest

from backups import Repository
from clock import check
from clustered import CONFIG, RECONCILE_SECONDS_MAX, configure
from mail import wait_for
from nodes import PROGRAM, Cluster
from test_settings import SIZE, announced_size, config, shown

pytestmark = pytest.mark.tier("full", "cluster")

PREVIOUS = os.environ.get("ESTAFETTE_PREVIOUS_PROGRAM")
RETENTION = "storage.history_retention"
SMALL = '[smtp]\nmax_message_size = "1MiB"\n'
MIB = 1 << 20


@pytest.fixture
def three(tmp_path):
    cluster = Cluster(tmp_path, nodes=3, config=CONFIG, accounts=2, shards=1)
    yield cluster
    cluster.stop()


def add(node, text):
    node.config_file.write_text(node.config_file.read_text() + text)


def reload(node):
    done = "settings and certificates reloaded"
    before = node.whole_log().count(done)
    node.process.send_signal(signal.SIGHUP)
    wait_for(lambda: node.whole_log().count(done) > before, "the reload")


def sizes(cluster):
    return [announced_size(node) for node in cluster.nodes]


def differing(node):
    """Returns the nodes whose files differ from the settings in force, by key."""
    return {one["key"]: [file["node"] for file in one["files"]] for one in config(node, "diff")["differences"]}


def test_a_key_in_the_files_takes_effect_when_all_of_them_agree(three):
    first, second, third = three.start().nodes
    default = announced_size(first)
    third.stop()
    add(third, '[storage]\nhistory_retention = "0s"\n')
    third.start()
    add(first, SMALL)
    reload(first)
    assert sizes(three) == [default] * 3 and shown(third, RETENTION)[1] == "default"
    assert differing(second) == {SIZE: [1], RETENTION: [3]}
    failed = wait_for(lambda: (one := check(second, "settings-files"))["status"] == "failed" and one, "the warning")
    assert SIZE in json.dumps(failed)

    for node in (second, third):
        add(node, SMALL)
        reload(node)
    wait_for(lambda: sizes(three) == [MIB] * 3, "the agreed value")
    assert shown(second, SIZE) == ("1MiB", "files") and differing(second) == {RETENTION: [3]}
    config(second, "set", SIZE, "2MiB", code="setting-read-only")

    for node in three.nodes:
        node.config_file.write_text(node.config_file.read_text().replace(SMALL, ""))
        reload(node)
    wait_for(lambda: sizes(three) == [default] * 3, "the default")


def test_a_node_that_was_down_starts_with_the_change(three):
    first, _, third = three.start().nodes
    third.stop()
    wait_for(lambda: first.command("config", "set", SIZE, "1MiB", check=False).returncode == 0, "the change")
    third.start()
    wait_for(lambda: sizes(three) == [MIB] * 3, "the value on all nodes")


def upgrade_with_different_files(cluster, previous):
    first, second, _ = cluster.nodes
    add(first, SMALL + Repository(cluster.folder).settings())
    for node in cluster.nodes:
        configure(node, "max_format = 3")
        node.program = previous
    cluster.start()
    before = sizes(cluster)
    assert before[0] == MIB != before[1]
    for node in cluster.nodes:
        node.stop()
        configure(node, "max_format = 0")
        node.program = PROGRAM
        node.start()
        cluster.settle()
        assert sizes(cluster) == before
    wait_for(lambda: config(second, "history"), "the first comparison of the files", RECONCILE_SECONDS_MAX)
    assert sizes(cluster) == before and {SIZE, "backup.repository"} <= differing(second).keys()
    assert shown(second, "backup.repository")[0] == ""
    first.command("backup", "create")

    config(second, "set", SIZE, "2MiB")
    assert sizes(cluster) == [2 * MIB] * 3
    # The default would be in force then, which no node may have had.
    config(second, "revert", code="invalid-setting")


def test_files_that_differ_at_the_upgrade_keep_their_effect_until_an_operator_chooses(three):
    upgrade_with_different_files(three, PROGRAM)


@pytest.mark.tier("long", "cluster")
def test_the_previous_release_keeps_its_different_files(three):
    assert PREVIOUS, "the previous release is missing; set ESTAFETTE_PREVIOUS_PROGRAM=$(deploy/previous)"
    upgrade_with_different_files(three, PREVIOUS)


def test_a_recovery_finds_a_repository_that_is_in_no_file(three):
    first = three.start().nodes[0]
    repository = Repository(three.folder)
    config(first, "set", f"backup.repository={repository.path}", "backup.key=-", input=repository.key.read_text())
    first.command("backup", "create")
    three.stop()
    # Without the shared settings, the command would have no repository in which to find this one.
    first.command("cluster", "recover", "--backup", "latest", "--dry-run", "--config", str(first.config_file))
