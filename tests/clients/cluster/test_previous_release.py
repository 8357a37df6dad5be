"""Upgrades three nodes of the previous release that hold every kind of data, and restores their backups.

ESTAFETTE_PREVIOUS_PROGRAM must name that release. The steps are those of the changelog. After each step,
clients must see through every node what they saw before the upgrade.
"""

import pathlib
import time

import pytest

import previous_site
from backups import Repository, next_pass
from clustered import RECONCILE_SECONDS_MAX, Senders, advice, equal, nothing_lost_or_doubled
from cold import STORAGE
from cold_mail import bucket, only, packs_of, purge, read, s3  # noqa: F401 (fixtures)
from conftest import needs
from internet import NETWORKS
from mail import wait_for
from moving import DOMAIN
from nodes import PROGRAM
from old_provider import PROGRAMS, OldProvider
from pebble import Pebble
from previous_site import Site, SyncClients, empty_tables
from previous_views import account_view, assert_same, whole_view
from tenants import Tenant
from test_cluster_upgrade import ACTIVATION_SECONDS, NEW_FORMAT
from test_ldap import slapd  # noqa: F401 (a fixture)
from test_migration_moves import JANE
from test_webhooks import receiver  # noqa: F401 (a fixture)
from whole_account import cli

pytestmark = [pytest.mark.tier("long", "cluster", "slow"), needs("git", "pebble", *PROGRAMS), pytest.mark.timeout(3600)]

# The tables that have rows only during an operation, and one that is written at the full hour.
MAY_BE_EMPTY = {"directory/AwaitsData", "directory/ShardMove", "mailbox/Purging", "queue/Lease", "message-log/Storage"}
# The counts for DMARC reports stay in memory for up to a minute.
REPORT_FLUSH_SECONDS = 65
LISTENERS = {"names": [], "ports": {"smtp": 25, "https": 443}}
# A restore lets the counters of the mailboxes skip a margin.
MARGINS = r": counters|HIGHESTMODSEQ|^cat .* state:| (uid_next|highest_modseq):"
# A restore of everything also holds waiting mail and forgets the secrets of webhooks. Its nodes can have other names.
RESTORE = MARGINS + r"|Held after a restore|restored from a backup|scheduled held:|^/webhooks items (state|last_delivery_ms):|/dns "


def settings(old_provider, receiver, internet, folder):
    authorities = folder / "authorities.pem"
    paths = [internet.ca.path, old_provider.folder / "cert.pem", receiver.authority]
    authorities.write_text("".join(pathlib.Path(path).read_text() for path in paths))
    return f'[egress]\nca = "{authorities}"\nallow_networks = {[*NETWORKS, "127.0.0.0/8"]}\n' + previous_site.CONFIG + STORAGE


def formats(cluster):
    status = cluster.status()
    return status["format"], [node["format"] for node in status["nodes"]]


def start_previous(cluster):
    """Starts four nodes, so that the cluster has a former member."""
    for node in cluster.nodes:
        node.program = previous_site.PROGRAM
    cluster.start()
    fourth = cluster.nodes.pop()
    try:
        cluster.command("cluster", "leave", str(fourth.number))
    finally:
        fourth.stop()
    return cluster.settle()


def assert_filled(node):
    assert not empty_tables(node) - MAY_BE_EMPTY, "the site must write to every table of the previous release"


class Upgrade:
    """The rolling upgrade of a site. `before` is what its clients saw at the start."""

    def __init__(self, site):
        self.site = site
        self.cluster = site.cluster
        # The mail of this domain is in no view.
        self.busy = Tenant(self.cluster)
        self.clients = SyncClients(self.cluster, self.busy.bob)
        self.before = whole_view(self.cluster, site)

    def stop(self, node):
        wait_for(lambda: advice(self.cluster.status(), node.number)[0], f"leave to stop node {node.number}", RECONCILE_SECONDS_MAX)
        node.stop()

    def start(self, node, program, senders):
        senders.more(10)
        node.program = program
        node.command("config", "check", str(node.config_file))
        node.start()
        self.cluster.settle()
        senders.more(10)

    def restart(self, node, program, senders):
        self.stop(node)
        self.start(node, program, senders)

    def check(self, when):
        """Changes and reads data through every node, and takes a backup."""
        for node in self.cluster.nodes:
            self.clients.change(node)
        for node in self.cluster.nodes:
            assert_same(self.before, whole_view(node, self.site), f"{when}, through node {node.number}")
            self.clients.check(node)
            self.site.use_secrets(node)
        cli(self.cluster, "backup", "create")
        cli(self.cluster, "backup", "verify")
        equal(self.cluster)

    def run(self):
        first, second, third = self.cluster.nodes
        old = previous_site.FORMAT
        with Senders(self.cluster.nodes, self.busy.ann) as senders:
            senders.pause_seconds = 0.2
            time.sleep(REPORT_FLUSH_SECONDS)
            cli(first, "store", "compact")
            self.stop(first)
            assert_filled(first)
            self.start(first, PROGRAM, senders)
            self.check("with one new node")

            self.restart(second, PROGRAM, senders)
            third.configure(f"[cluster]\nmax_format = {old}")
            self.restart(third, PROGRAM, senders)
            time.sleep(ACTIVATION_SECONDS)
            assert formats(self.cluster) == (old, [NEW_FORMAT, NEW_FORMAT, old])
            self.check("before the activation")

            self.restart(first, previous_site.PROGRAM, senders)
            self.check("after a rollback")

            third.configure("[cluster]\nmax_format = 0")
            self.restart(third, PROGRAM, senders)
            time.sleep(ACTIVATION_SECONDS)
            assert formats(self.cluster) == (old, [old, NEW_FORMAT, NEW_FORMAT])
            self.restart(first, PROGRAM, senders)
            wait_for(lambda: formats(self.cluster)[0] == NEW_FORMAT, "the new format")
            self.check("in the new format")
        nothing_lost_or_doubled(self.cluster, self.busy.ann, senders)


def assert_cold(server, site, bucket):
    """The caches of the server must be empty."""
    with bucket.counting() as requests:
        assert read(server, site.cat) == site.cold_mail
    assert only("get", requests), "the mail is no longer in the cold tier"


def assert_previous_release_is_refused(cluster):
    stranger = cluster.make(5)
    stranger.program = previous_site.PROGRAM
    refused = stranger.join(cluster.command("cluster", "token").stdout.strip())
    assert refused.returncode != 0 and f"format {NEW_FORMAT}" in refused.stderr, refused
    first = cluster.nodes[0]
    first.stop()
    first.program = previous_site.PROGRAM
    with pytest.raises(RuntimeError, match=f"has cluster format {NEW_FORMAT}, but this program"):
        first.start()
    first.program = PROGRAM
    cli(first, "check")
    first.start()
    equal(cluster)


def restore_everything(upgrade, repository, backup, config, count):
    site = upgrade.site
    server = site.internet.server(config, count=count, start=False, demo=False, shards=1, **LISTENERS)
    first = server.nodes[0]
    options = ["--nodes", count] if count > 1 else []
    # The settings file leads the restore to the bucket.
    repository.offline("restore", "--all", "--backup", backup, "--config", first.config_file, *options, data=first.data)
    server.start()
    if count > 1:
        cli(server, "backup", "progress", "--wait")
    assert read(server, site.cat) == site.cold_mail
    assert_same(upgrade.before, whole_view(server, site), f"after the restore of {backup} to {count} nodes", RESTORE)
    site.webhook.secret = cli(server, "webhook", "rotate", site.webhook.id, "--now")["secret"]
    site.use_secrets(first)
    server.stop()
    for node in server.nodes:
        cli(node, "check")


def test_every_kind_of_data_survives_the_upgrade_and_the_restores(internet, bucket, slapd, receiver, tmp_path):
    assert previous_site.PROGRAM, "the previous release is missing; set ESTAFETTE_PREVIOUS_PROGRAM=$(deploy/previous)"
    pebble = Pebble(internet)
    repository = Repository(tmp_path)
    with OldProvider(DOMAIN, {JANE: "the old secret"}) as old_provider:
        config = settings(old_provider, receiver, internet, tmp_path) + pebble.settings
        cluster = internet.server(config + bucket.settings() + repository.settings(interval="5s"),
                                  count=4, start=False, demo=False, shards=1, **LISTENERS)
        site = Site(start_previous(cluster), internet, pebble, slapd, old_provider, receiver, tmp_path)
        upgrade = Upgrade(site)
        old_backup = cli(cluster, "backup", "create")["backup"]
        packs = packs_of(cluster, bucket, site.cat)

        upgrade.run()
        assert "have the same shared settings" in cluster.command("config", "diff").stdout
        assert_previous_release_is_refused(cluster)
        assert_cold(cluster.nodes[0], site, bucket)
        assert packs_of(cluster, bucket, site.cat) == packs

        next_pass(cluster.nodes[0])
        new_backup = cli(cluster, "backup", "create")["backup"]
        cluster.stop()

        # The previous release names no packs in its backups, so the cold mail comes from the repository.
        restore_everything(upgrade, repository, old_backup, config, 1)
        restore_everything(upgrade, repository, old_backup, config, 3)
        with bucket.counting() as requests:
            restore_everything(upgrade, repository, new_backup, config + bucket.settings(), 3)
        assert only("get", requests) and not only("put", requests), "the cluster must use the packs of the previous release"

        cluster.start()
        purge(cluster, site.cat)
        cli(cluster, "backup", "restore", "--account", site.cat["address"], "--backup", old_backup)
        assert_same(upgrade.before, account_view(cluster, site), "after the restore of one account", MARGINS)
        site.resume(cluster)
        equal(cluster)
