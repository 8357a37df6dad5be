"""Tests the cold tier after a crash, and beside a copy of its data directory."""

import contextlib
import subprocess
import time

import pytest

from backups import expunge, folders
from cold import GRACE_SECONDS, STORAGE, collect_garbage, move_out, tier
from cold_mail import (  # noqa: F401
    NO_HISTORY,
    PROMPT_SECONDS,
    bucket,
    copy_of,
    filled,
    letters,
    pause_at,
    read,
    restart,
    s3,
    start,
    store,
    sweep,
    wait_idle,
)
from mail import wait_for
from whole_account import cli

pytestmark = pytest.mark.tier("full", "any_driver", "slow")


@pytest.mark.parametrize("way", ["stopped", "running", "recovered", "without its heartbeat"])
def test_a_copy_of_the_data_directory_changes_no_packs(start, bucket, tmp_path, way):
    node = start(NO_HISTORY, number=1 if way == "recovered" else None)
    if way == "recovered":
        node.command("cluster", "init")
    tenant = filled(node)
    move_out(node)
    if way == "running":
        copy = copy_of(node, tmp_path / "copy")
    else:
        node.stop()
        copy = copy_of(node, tmp_path / "copy")
        wait_idle(node.start())
        tenant.newer, other = store(node, tenant.ann, letters()), filled(node)
        move_out(node)
    if way == "recovered":
        node.stop()
        cli(copy, "cluster", "recover", "--config", copy.config_file, "--yes", "--no-backup")
    if way == "without its heartbeat":
        (copy.data / "store/cold-heartbeat").unlink()
    packs = bucket.packs()

    # To the copy, the newer packs are unreferenced, an account is unknown, and the old pack becomes unused.
    with contextlib.ExitStack() as stack:
        stack.callback(copy.stop)
        assert read(copy.start(), tenant.ann) == tenant.old
        for command in "recall", "run":
            tier(copy, command, succeeds=None)
            collect_garbage(copy)
        assert "another copy" in str(tier(copy, "run", succeeds=False)["problems"])
        tier(copy, "resume", succeeds=False)
    assert bucket.packs() == packs
    restart(node)
    assert tier(node, "run", "--verify")["unreadable_messages"] == 0
    if way != "running":
        assert read(node, tenant.ann) == tenant.old + tenant.newer and read(node, other.ann) == other.old


def test_a_copy_deletes_nothing_before_the_first_heartbeat_of_its_original(start, bucket, tmp_path):
    node = start()
    move_out(node)
    node.stop()
    # With the default grace period, that heartbeat comes after a minute.
    node.config_file.write_text(node.config_file.read_text().replace(STORAGE, ""))
    copy = copy_of(node, tmp_path / "copy")
    filled(node.start())
    tier(node, "run")
    packs = bucket.packs()
    with contextlib.ExitStack() as stack:
        stack.callback(copy.stop)
        wait_idle(copy.start())
        time.sleep(GRACE_SECONDS)
    assert packs and bucket.packs() == packs


def test_an_original_takes_its_packs_back_from_a_recovered_copy(start, tmp_path):
    node = start(number=1)
    node.command("cluster", "init")
    tenant = filled(node)
    move_out(node)
    node.stop()
    copy = copy_of(node, tmp_path / "copy")
    cli(copy, "cluster", "recover", "--config", copy.config_file, "--yes", "--no-backup")
    with contextlib.ExitStack() as stack:
        stack.callback(copy.stop)
        move_out(copy.start())
        copy.stop()
        assert "has taken over" in str(tier(node.start(), "run", succeeds=False)["problems"])
        tier(node, "resume", succeeds=False)
        time.sleep(GRACE_SECONDS)
        assert tier(node, "take-over")["messages"] == len(tenant.old)
        assert "POST /cold-tier/take-over" in str(cli(node, "audit"))
        node.stop()
        tier(copy.start(), "run", succeeds=False)


def test_a_copy_without_a_heartbeat_fences_the_original_that_it_replaces(start, tmp_path):
    node = start()
    move_out(node)
    node.stop()
    copy = copy_of(node, tmp_path / "copy")
    (copy.data / "store/cold-heartbeat").unlink()
    time.sleep(GRACE_SECONDS)
    with contextlib.ExitStack() as stack:
        stack.callback(copy.stop)
        tier(copy.start(), "take-over")
    assert "another copy" in str(tier(node.start(), "run", succeeds=False)["problems"])


def test_a_copy_resumes_in_a_bucket_that_has_lost_its_marker(start, bucket):
    node = start()
    move_out(node)
    node.stop()
    (node.data / "store/cold-heartbeat").unlink()
    [marker] = [key for key in bucket.objects() if "/owner/" in key and "/node-" not in key]
    bucket.delete(marker)
    time.sleep(GRACE_SECONDS)
    assert "cold-tier resume" in node.start().command("cold-tier", "take-over", check=False).stderr
    tier(node, "resume")


def test_a_copy_replaces_only_a_stopped_original(start, bucket, tmp_path):
    node = start()
    tenant = filled(node)
    move_out(node)
    copy = copy_of(node, tmp_path / "copy")
    settings = copy.config_file.read_text()
    with contextlib.ExitStack() as stack:
        stack.callback(copy.stop)
        # With the default grace period, the original may be silent for a minute.
        copy.config_file.write_text(settings.replace(STORAGE, ""))
        copy.start()
        wait_for(lambda: "another copy" in str(tier(copy, "run", succeeds=None)["problems"]), "the original's heartbeat")
        assert "is running" in copy.command("cold-tier", "take-over", check=False).stderr
        node.stop()
        copy.stop()
        copy.config_file.write_text(settings)
        time.sleep(GRACE_SECONDS)
        assert tier(copy.start(), "take-over")["unreadable_messages"] == 0
        tenant.old += store(copy, tenant.ann, letters())
        assert move_out(copy)["messages"] == 12 and read(copy, tenant.ann) == tenant.old
    assert "another copy" in str(tier(node.start(), "run", succeeds=False)["problems"])


@pytest.mark.parametrize("step", ["before-upload", "uploaded", "verified", "committed", "retired", "deleted", "recalled"])
def test_a_crash_at_any_step_loses_nothing_and_leaves_no_object_behind(start, bucket, step):
    """The first steps are interrupted twice: in a move, and in the rewrite of a sparse pack."""
    node = start(NO_HISTORY)
    ann = filled(node).ann

    def request(command):
        # The failpoint blocks a thread of the runtime, after which the node may not respond.
        with contextlib.suppress(subprocess.TimeoutExpired):
            subprocess.run([node.program, "cold-tier", command, "--no-wait", "--data", node.data], capture_output=True, timeout=PROMPT_SECONDS)

    def crash(command):
        before, has_arrived = folders(node, ann), pause_at(node, step)
        node.stop()
        node.launch()
        wait_for(lambda: time.sleep(1) or has_arrived() or request(command), step, 90)
        node.kill()
        node.environment = {}
        restart(node)
        assert folders(node, ann) == before
        return before

    if step not in ("retired", "deleted", "recalled"):
        crash("run")
    move_out(node)
    expunge(node, ann, "INBOX", "3:6")
    before = crash("recall" if step == "recalled" else "run")
    assert sweep(node)["packs"] == len(bucket.packs()) == (0 if step == "recalled" else 1)
    assert restart(node) == [2 if step == "recalled" else 0] and folders(node, ann) == before
