"""One node backs up a whole cluster while accounts move, and a new cluster grows from the backup."""

import json
import os
import shutil
import time

import pytest

import clustered
from api import metrics
from backups import Repository, append, contents, expunge, folders, message, next_pass
from clock import Clock
from conftest import needs
from mail import wait_for
from nodes import Cluster
from tenants import Tenant, console

pytestmark = pytest.mark.tier("full", "cluster")


def test_a_cluster_is_saved_through_any_node_and_rebuilt_on_three(tmp_path):
    repository = Repository(tmp_path)
    for name in ("old", "new"):
        (tmp_path / name).mkdir()
    # With four nodes, each one lacks a shard.
    old = Cluster(tmp_path / "old", nodes=4, shards=1, demo=False, config=repository.settings())
    new = Cluster(tmp_path / "new", nodes=3, shards=1, demo=False)
    try:
        first, second, *_, last = old.start().nodes

        def remote_shard():
            groups = [group for group in old.status()["groups"] if group["group"].startswith("shard-")]
            return next((group["group"] for group in groups if 1 not in [one["node"] for one in group["members"]]), None)

        shard = wait_for(remote_shard, "a shard without the first node", clustered.RECONCILE_SECONDS_MAX)
        tenant = Tenant(old.settle())
        accounts = [tenant.ann, tenant.bob, tenant.create("cy"), tenant.create("di")]
        for account in accounts:
            append(old, account, "INBOX", message("small"), message("large", 1 << 20))
        before = [folders(old, account) for account in accounts]
        for account in accounts[:2]:
            if clustered.group_of(old, account) != shard:
                last.command("cluster", "migrate", account["username"], "--to", shard.removeprefix("shard-"))
            assert json.loads(last.command("backup", "create", "--json").stdout)["messages"] == 8
        wait_for(lambda: clustered.group_of(old, tenant.ann) == shard, "the migration", clustered.RECONCILE_SECONDS_MAX)
        append(old, tenant.ann, "Remote", message("small"), message("large", 1 << 20))
        before[0], wanted = folders(old, tenant.ann), contents(old, tenant.ann)
        last.command("backup", "create")
        assert console(last, "GET", "/backups")["node"] == 1

        expunge(old, tenant.ann, "Remote", "1:*")
        assert json.loads(last.command("backup", "restore", "--account", tenant.ann["address"], "--json").stdout)["messages"] == 2
        assert contents(old, tenant.ann) == wanted
        last.command("domain", "delete", tenant.name, "--confirm", tenant.name, "--purge")
        last.command("backup", "restore", "--domain", tenant.name)
        assert [folders(old, account) for account in accounts] == before
        first.kill()
        wait_for(lambda: last.command("backup", "verify", check=False).returncode == 0, "another node's verification", 90)
        assert console(last, "GET", "/backups")["node"] == second.number
        old.stop()

        repository.offline("restore", "--all", data=new.nodes[0].data)
        clustered.equal(new.start())
        assert [folders(new.nodes[2], account) for account in accounts] == before
    finally:
        old.stop()
        new.stop()
    shutil.rmtree(tmp_path)


@needs("gcc")
def test_one_node_runs_the_schedule_and_another_takes_over(tmp_path):
    repository, clock = Repository(tmp_path), Clock(tmp_path)
    time_of_day = time.strftime("%H:%M", time.gmtime(time.time() - 3600))
    cluster = Cluster(tmp_path, nodes=3, shards=1, demo=False, environment=clock.environment,
                      config=repository.settings(f'time = "{time_of_day}"'))
    def runs(node):
        return metrics(node).get('estafette_backup_jobs_total{kind="scheduled",result="done"}', 0)

    def night(days, node):
        clock.advance(days)
        def is_new(one):
            return one["state"] == "verified" and one["time_ms"] > (time.time() + (days - 0.5) * 86400) * 1000
        def new():
            return [one for one in console(node, "GET", "/backups")["items"] if is_new(one)]
        wait_for(lambda: time.sleep(0.5) or new(), "the scheduled backup", 120)
        # Longer than the interval at which the other nodes look at the clock.
        time.sleep(7)
        return [(one["scheduled"], one["messages"]) for one in new()]

    try:
        first, second, third = cluster.start().nodes
        ann = Tenant(cluster).ann
        append(cluster, ann, "INBOX", message("one"))
        assert night(1, third) == [(True, 1)] and runs(first) and not runs(second)
        first.kill()
        def browse():
            return third.command("backup", "browse", ann["address"], check=False)
        wait_for(lambda: browse().returncode == 0, "another node's answer", 90)
        assert night(2, third) == [(True, 1)]
        wait_for(lambda: runs(second) == 1, "the end of the job")
        assert not runs(third)
    finally:
        cluster.stop()
    shutil.rmtree(tmp_path)


def test_another_node_takes_over_the_continuous_backup(tmp_path):
    repository = Repository(tmp_path)
    cluster = Cluster(tmp_path, nodes=3, shards=1, demo=False, config=repository.settings(interval="500ms"))
    try:
        first, second, third = cluster.start().nodes
        ann = Tenant(cluster).ann
        append(third, ann, "INBOX", message("one"))
        next_pass(first)
        # The node dies in a prune.
        lock = repository.path / "locks" / "0123456789abcdef.exclusive"
        lock.touch()
        first.kill()
        wait_for(lambda: lock.name in second.whole_log(), "a pass that respects the lock", 90)
        os.utime(lock, (0, time.time() - 121))
        next_pass(second)
        append(third, ann, "INBOX", message("two"))
        next_pass(second)
        assert metrics(second)["estafette_backup_cache_bytes"] > 0
        first.start()
        next_pass(first)
        wait_for(lambda: metrics(second)["estafette_backup_cache_bytes"] == 0, "the substitute to close its cache")
    finally:
        cluster.stop()
    assert repository.offline("verify", "--backup", "latest")["messages"] == 2
    shutil.rmtree(tmp_path)
