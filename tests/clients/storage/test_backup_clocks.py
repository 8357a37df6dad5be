"""Tests that a wrong clock changes neither the order of backups, nor their schedule, locks and retention."""

import os
import subprocess
import time

import pytest

from api import local, metrics
from backups import Repository, append, contents, message
from clock import Clock, check
from conftest import needs
from mail import wait_for
from nodes import COMMAND_SECONDS_MAX, PROGRAM, Cluster, Node
from tenants import Tenant, console
from test_backup import repository, start  # noqa: F401

pytestmark = pytest.mark.tier("full", "any_driver")

DAY = 86_400
VERIFIED = "estafette_backup_last_verified_timestamp_seconds"


def nightly(repository):
    """Returns settings with a continuous backup, and with a nightly one that is due at the start."""
    time_of_day = time.strftime("%H:%M", time.gmtime(time.time() - 3600))
    return repository.settings(f'time = "{time_of_day}"', interval="200ms")


def until(condition, what):
    return wait_for(lambda: time.sleep(0.2) or condition(), what, 120)


def nights(node):
    return metrics(node).get('estafette_backup_jobs_total{kind="scheduled",result="done"}', 0)


def next_true_pass(node):
    """Waits for a pass that began after the call, and that does not claim a time in the future."""
    since = time.time()
    name = "estafette_backup_continuous_timestamp_seconds"
    until(lambda: since < metrics(node).get(name, 0) <= time.time(), "a pass with the true time")


def dates_check(node):
    # The check shows the result of the last listing.
    console(node, "GET", "/backups")
    return check(node, "backup-dates")


def ids(backups):
    return [one["id"] for one in backups]


@needs("gcc")
@pytest.mark.tier("full", "cluster")
def test_a_cluster_loses_no_mail_to_the_clock_of_the_node_that_takes_its_backups(tmp_path):
    repository = Repository(tmp_path)
    clock = Clock(tmp_path)
    cluster = Cluster(tmp_path, nodes=3, shards=1, demo=False, config=nightly(repository))
    first, _, third = cluster.nodes
    first.environment = clock.environment
    restored = None
    try:
        ann = Tenant(cluster.start()).ann
        append(third, ann, "INBOX", message("before"))
        until(lambda: nights(first), "the first nightly backup")
        clock.ahead(10)
        until(lambda: third.command("backup", "create", check=False).returncode == 0, "a backup with the wrong clock")
        # Longer than the interval at which the schedule looks at the clock.
        time.sleep(7)
        clock.ahead(0)
        append(third, ann, "INBOX", message("after"))
        wanted = contents(third, ann)
        next_true_pass(first)
        until(lambda: 0 < metrics(first)[VERIFIED] <= time.time(), "the true time of the verified backup")
        for node in cluster.nodes:
            node.kill()
        assert not repository.offline("list")[0]["future"]
        restored = repository.rebuild("restored")
        assert contents(restored.start(), ann) == wanted
    finally:
        cluster.stop()
        if restored:
            restored.stop()


@needs("gcc")
def test_a_nightly_backup_from_the_future_is_reported_and_hides_nothing(start, repository, tmp_path):
    clock = Clock(tmp_path)
    node = start(config=nightly(repository), environment=clock.environment)
    ann = Tenant(node).ann
    until(lambda: nights(node) == 1, "the first nightly backup")
    clock.advance(10)
    append(node, ann, "INBOX", message("during"))
    until(lambda: nights(node) == 2, "the nightly backup that the jump causes")
    clock.advance(0)
    until(lambda: nights(node) == 3, "a nightly backup with the true date")
    append(node, ann, "INBOX", message("after"))
    wanted = contents(node, ann)
    next_true_pass(node)
    next_true_pass(node)

    listed = repository(node, "list")
    [false] = ids(one for one in listed if one["future"])
    assert listed[0]["continuous"] and "from the future" in node.command("backup", "list").stdout
    assert time.time() - DAY < metrics(node)[VERIFIED] <= time.time()
    finding = dates_check(node)
    assert (finding["status"], finding["names"]) == ("failed", [false]) and false in finding["message"]

    node.kill()
    result = repository.offline("restore", "--all", data=tmp_path / "rehearsal")
    assert result["backup"] == listed[0]["id"] and false in [note["object"] for note in result["left_out"]]
    assert contents(start(repository.rebuild("restored")), ann) == wanted
    repository(start(node), "prune", "--forget", false)
    assert dates_check(node)["status"] == "passed"


@needs("gcc")
def test_backups_keep_their_order_across_wrong_clocks_an_upgrade_and_a_restore(start, repository, tmp_path):
    """Version 0.1.0 takes the first backups if ESTAFETTE_PREVIOUS_PROGRAM names it, and reads the last."""
    previous = os.environ.get("ESTAFETTE_PREVIOUS_PROGRAM", PROGRAM)
    clock = Clock(tmp_path)
    (tmp_path / "old").mkdir()
    node = Node(tmp_path / "old", shards=2, demo=False, environment=clock.environment)
    node.program = previous
    ann = Tenant(start(node)).ann
    taken = []
    for days in (0, 10, 0, -10):
        append(node, ann, "INBOX", *(message(number) for number in range(10)))
        clock.ahead(days)
        # Version 0.1.0 does not know this request, and believes its clock anyway.
        local(node, "POST", "/api/v1/cluster/time/confirm")
        taken.insert(0, repository(node, "create")["backup"])
    wanted = contents(node, ann)
    node.stop()
    assert ids(repository.offline("list")) == taken

    # The logs of the restored node are shorter than those of every backup.
    restored = start(repository.rebuild("restored"))
    assert contents(restored, ann) == wanted
    append(restored, ann, "INBOX", message("in the second life"))
    taken.insert(0, repository(restored, "create")["backup"])
    assert ids(repository(restored, "list")) == taken
    assert repository(restored, "verify")["backup"] == taken[0]
    assert contents(start(repository.rebuild("again")), ann) == contents(restored, ann)
    verify = [previous, "backup", "verify", "--backup", taken[0], *repository.options, "--data", tmp_path / "none"]
    subprocess.run(verify, check=True, capture_output=True, timeout=COMMAND_SECONDS_MAX)

    # The newest backup and that from the future stay.
    repository(restored, "prune", "--keep-daily", 1, "--keep-weekly", 0)
    assert ids(repository(restored, "list")) == [taken[0], taken[3]]


@needs("gcc")
def test_a_single_node_prunes_nothing_after_its_clock_has_jumped(start, repository, tmp_path):
    clock = Clock(tmp_path)
    node = start(environment=clock.environment)
    Tenant(node)
    older = repository(node, "create")["backup"]
    newer = repository(node, "create")["backup"]
    clock.ahead(10)
    result = repository(node, "prune", "--keep-daily", 1, "--keep-weekly", 0)
    assert result["removed"] == [] and "not confirmed" in result["left_out"][0]["reason"]
    clock.ahead(0)
    assert repository(node, "prune", "--keep-daily", 1, "--keep-weekly", 0)["removed"] == [older]
    assert ids(repository(node, "list")) == [newer]


def test_a_lock_from_the_future_is_stale(start, repository):
    node = start()
    repository(node, "create")
    lock = repository.path / "locks" / "0123456789abcdef.exclusive"
    lock.touch()
    repository(node, "create", code="backup-busy")
    os.utime(lock, (0, time.time() + 10 * DAY))
    repository(node, "create")
    assert not repository.objects("locks")
