"""One node backs up a whole cluster while accounts move, and a new cluster grows from the backup."""

import json
import shutil

import clustered
from backups import Repository, append, contents, expunge, folders, message
from mail import wait_for
from nodes import Cluster
from tenants import Tenant, console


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
        assert console(last, "GET", "/backups")["node"] == 1 and not (last.data / "backup").exists()

        expunge(old, tenant.ann, "Remote", "1:*")
        assert json.loads(last.command("backup", "restore", "--account", tenant.ann["address"], "--json").stdout)["messages"] == 2
        assert contents(old, tenant.ann) == wanted
        first.kill()
        wait_for(lambda: last.command("backup", "verify", check=False).returncode == 0, "another node's verification", 90)
        assert (second.data / "backup").exists()
        old.stop()

        repository.offline("restore", "--all", data=new.nodes[0].data)
        clustered.equal(new.start())
        assert [folders(new.nodes[2], account) for account in accounts] == before
    finally:
        old.stop()
        new.stop()
    shutil.rmtree(tmp_path)
