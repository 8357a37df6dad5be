"""An account with rows in every declared table stays the same through each operation on it."""

import io
import json
import re
import tarfile
import time

import pyotp
import pytest

import clustered
import mail
from api import UnixConnection
from backups import Repository
from nodes import Cluster, Node
from tenants import Tenant
from test_credentials import Browser
from whole_account import CONFIG, cli, declared, dump, fill

pytestmark = pytest.mark.tier("full", "any_driver", "slow")

# The tables that have rows only during an operation, or while their owner is deleted.
TRANSIENT = {"directory/ShardMove", "directory/AwaitsData", "directory/DeletedAccount", "directory/DeletedDomain",
             "directory/Detached", "mailbox/Purging"}
# A migration excludes renames and moves, so test_domain_states.py and test_old_servers.py cover its tables.
TRANSIENT |= {"directory/OldServer", "directory/Migration", "directory/OldPassword", "directory/RetiredLogin", "directory/Membership"}
# Only a nearly full mailbox has a row, while a webhook asks for it; see test_webhooks.py.
TRANSIENT |= {"directory/QuotaState"}
# No image brings a customer back to a reseller, which has no mailbox. test_resellers.py covers these tables.
TRANSIENT |= {"directory/Resale", "directory/Allowance"}
# An LDAP account has no password, and cannot leave its customer. test_ldap.py undeletes, restores,
# imports and erases these tables.
TRANSIENT |= {"directory/LdapSource", "directory/LdapLink", "directory/LdapAlias"}
# These rows need a disabled account, or a further one. test_leavers.py and
# test_declined_shares.py undelete them, and test_restore_directory.py restores a pause and a decline.
TRANSIENT |= {"directory/ForwardPause", "directory/Declines"}
# This row needs a reseller; see test_leavers.py.
TRANSIENT |= {"directory/ServerAuthors"}
# No image chooses the budgets of its customer; see test_customer_budgets.py.
TRANSIENT |= {"directory/Budgets"}
# No image has the issuer of a password, nor the tag of an LDAP password. test_cut_offs.py undeletes them.
TRANSIENT |= {"directory/IssuedPassword", "directory/LdapPassword"}
# This row needs a legal hold in force, which prevents deletions; see test_legal_hold.py.
TRANSIENT |= {"directory/LegalHoldUsage"}
# Backups and images hold the bytes of old mail in place of these rows. test_cold_tier.py covers them.
TRANSIENT |= {table for table in declared() if table.startswith("mailbox/Cold")}
# The text of attachments is derived from the mail. test_attachment_text.py covers these tables.
TRANSIENT |= {"mailbox/PendingFiles", "mailbox/FileTexts", "mailbox/Extraction"}
# Longer than the intervals at which sign-ins are recorded and notices are sent.
QUIET_SECONDS = 1.5
# The keys of the rows that belong to the account, and not to its domain or customer.
OWN_KEYS = r"AccountId|Disposable|^[0-9a-f]+$"

# Each of the following maps a table to its permitted difference: anything, further rows, or some fields.
ANY, GROWS = object(), object()
SHARD_MOVE = {"directory/Account": ["shard"], "mailbox/Account": ["last_shard_move", "installed"]}
# Sessions and the job that copies from another server end with a deletion.
DELETION = {"directory/SignIn": ["epoch"], "directory/Domain": ["session_epoch"], "directory/ImapImport": ANY}
# Counters skip a margin, the skipped UIDs count as expunged, and the change log starts anew.
MARGINS = {
    "mailbox/Account": ["next_mailbox", "next_email", "last_uid_validity", "log", "epoch_ms", "last_shard_move", "installed"],
    "mailbox/Mailbox": ["uid_next", "highest_modseq", "expunged_modseq", "expunge_rows"],
    "mailbox/History": ["next"], "mailbox/Expunged": GROWS, "mailbox/Log": ANY,
}
# No image says which delegate has made a setting.
RESTORE = DELETION | MARGINS | {"directory/Authors": ANY}
# The next login derives the verifiers again, and the old cluster sends the waiting notices.
IMPORT = RESTORE | {"directory/Account": ["shard"], "directory/Scram": ANY, "directory/Announcements": ANY}
RENAME = {"directory/Domain": ["name", "former_names"], "directory/DomainAlias": GROWS, "directory/Dkim": GROWS}
# A moved account has one address, so the restriction on its other one ends. It also inherits other retention rules.
MOVE = {"directory/Account": ["domain", "addresses", "retention_since_ms"], "directory/Acl": ["domain"], "directory/Restrictions": ANY}


def archive(server, name):
    """Maps the files of the owner's export to their content."""
    connection = UnixConnection(server.data / "control.sock")
    connection.request("GET", f"/api/v1/accounts/{name}/messages/export?format=eml")
    with tarfile.open(fileobj=io.BytesIO(connection.getresponse().read())) as files:
        return {one.name: files.extractfile(one).read() for one in files if one.isfile()}


def without(fields, text):
    for field in fields:
        text = re.sub(rf"\b{field}: (\w+ \{{.*?\}}|\[.*?\]|[^,}}]*)", "", text)
    return text


def differences(before, after, permitted, translate, keys):
    for table in sorted((set(before) | set(after)) - TRANSIENT):
        rule = permitted.get(table, [])
        old, new = {translate(key): row for key, row in before[table].items()}, after[table]
        for key in () if rule is ANY else old if rule is GROWS else old | new:
            if not re.search(keys, key):
                continue
            (old_digest, old_text), (new_digest, new_text) = old.get(key, ("", "")), new.get(key, ("", ""))
            fields = [] if rule is GROWS else rule
            # A digest covers the secrets too. It may differ only together with the text.
            is_equal = without(fields, translate(old_text)) == without(fields, new_text)
            if not is_equal or (old_text == new_text and old_digest != new_digest):
                yield f"{table} {key}\n- {translate(old_text) or old_digest}\n+ {new_text or new_digest}"


class Subject:
    """A filled account, and its state after the latest operation."""

    def __init__(self, server):
        self.tenant = Tenant(server)
        fill(self.tenant)
        self.ann, self.name, self.rows = self.tenant.ann, self.tenant.ann["username"], None
        self.settle(server)
        # Only a cluster repeats proposals, and stores their responses.
        unused = {"mailbox/Request"} if len(server.nodes) == 1 else set()
        assert set(self.rows) == declared() - TRANSIENT - unused, "whole_account.fill must write to every table"
        assert TRANSIENT <= declared()

    def settle(self, server):
        def is_quiet():
            self.rows = dump(server, self.name)
            time.sleep(QUIET_SECONDS)
            return self.rows == dump(server, self.name)

        mail.wait_for(is_quiet, "the end of the background work")
        self.files = self.content(server)

    def content(self, server):
        """Unlike the rows, the export shows that the blobs can be read."""
        return {name: body for name, body in archive(server, self.name).items() if not name.endswith(".json")}

    def survives(self, operation, server, permitted=None, translate=str, keys=""):
        before, self.rows = self.rows, dump(server, self.name)
        found = list(differences(before, self.rows, permitted or {}, translate, keys))
        assert not found, "\n".join([f"{operation} has changed these rows:", *found])
        assert self.content(server) == self.files, operation

    def signs_in(self, server):
        browser = Browser(server, self.ann)
        assert browser.state == "second-factor-due" and browser.code(pyotp.TOTP(self.ann["totp"]).at(time.time() + 30))
        mail.imap(server, self.ann | {"password": self.ann["app_password"]}).logout()


def renumbering(before, after):
    """Translates the IDs of one dump into those of another. An import keeps their order."""
    pattern = r"\b(Account|Alias|Domain|Customer)Id\((\d+)\)"
    old, new = (sorted({(kind, int(id)) for kind, id in re.findall(pattern, json.dumps(rows))}) for rows in (before, after))
    assert len(old) == len(new) and not set(old) & set(new), (old, new)
    ids = dict(zip(old, new))
    return lambda text: re.sub(pattern, lambda found: "%sId(%d)" % ids[found[1], int(found[2])], text)


def undergo_operations(subject, server, repository):
    name, domain = subject.name, subject.tenant.name
    shard = cli(server, "account", "show", name)["shard"]
    cli(server, "cluster", "migrate", name, "--to", 2 if shard == 1 else 1)
    assert cli(server, "account", "show", name)["shard"] != shard
    subject.survives("the shard move", server, SHARD_MOVE)
    for kind, owner in [("account", name), ("domain", domain)]:
        cli(server, kind, "delete", owner, "--confirm", owner)
        cli(server, "deleted", "restore", kind, owner)
        subject.survives(f"the undelete of the {kind}", server, DELETION)
    for kind, owner, restored in [("account", name, "account"), ("domain", domain, "domain"), ("domain", domain, "customer")]:
        repository(server, "create")
        cli(server, kind, "delete", owner, "--confirm", owner, "--purge")
        repository(server, "restore", f"--{restored}", owner)
        subject.survives(f"the restore of the {restored}", server, RESTORE)
        repository(server, "restore", f"--{restored}", owner)
        subject.survives(f"the second restore of the {restored}", server)


def emigrate(subject, server, other, folder):
    image, domain = [folder / "image", "--key-file", folder / "backup.key"], subject.tenant.name
    cli(server, "backup", "export", "--customer", domain, *image)
    subject.survives("the export", server)
    cli(other, "backup", "import", *image)
    subject.survives("the import", other, IMPORT, renumbering(subject.rows, dump(other, subject.name)))
    cli(other, "backup", "import", *image, "--customer", domain)
    subject.survives("the second import", other)
    def grant_follows(text):
        return text.replace(domain, "renamed.test", 1) if text.startswith("SendAs") else text
    cli(other, "domain", "rename", domain, "renamed.test")
    subject.survives("the rename", other, RENAME, grant_follows)
    cli(other, "domain", "create", "second.test", "--customer", domain)
    cli(other, "account", "move", subject.name, "ann@second.test")
    subject.survives("the move to another domain", other, MOVE, keys=OWN_KEYS)
    subject.signs_in(other)


@pytest.fixture
def other(new_server):
    return new_server(demo=False, shards=1, config=CONFIG)


@pytest.mark.tier("default", "any_driver", "slow")
def test_every_table_survives_on_one_node(new_server, other, tmp_path):
    server, repository = new_server(demo=False, shards=2, config=CONFIG), Repository(tmp_path)
    subject = Subject(server)
    undergo_operations(subject, server, repository)
    repository(server, "create")
    rebuilt = repository.rebuild("rebuilt").start()
    try:
        subject.survives("the restore of everything", rebuilt, MARGINS)
        emigrate(subject, rebuilt, other, tmp_path)
    finally:
        rebuilt.stop()


@pytest.mark.tier("full", "cluster")
def test_every_table_survives_the_restore_of_a_cluster_and_the_rebuild_of_a_shard(tmp_path):
    repository = Repository(tmp_path)
    (tmp_path / "old").mkdir()
    old = Node(tmp_path / "old", demo=False, shards=3, config=CONFIG)
    cluster = Cluster(tmp_path, nodes=3, shards=1, demo=False, config=CONFIG + repository.settings())

    def await_service(node):
        def is_served():
            return node.command("store", "dump", "--account", subject.name, check=False).returncode == 0
        mail.wait_for(is_served, "the shard", clustered.RECONCILE_SECONDS_MAX)

    try:
        subject = Subject(old.start())
        repository(old, "create")
        old.stop()
        repository.offline("restore", "--all", "--nodes", 3, data=cluster.nodes[0].data)
        await_service(cluster.form().nodes[0])
        subject.survives("the restore of the cluster", cluster.nodes[0], MARGINS)
        cli(cluster, "backup", "progress", "--wait")

        cluster.command("cluster", "set", "--replicas", "1")
        name = clustered.group_of(cluster, subject.ann)
        def holders():
            return [one["node"] for group in cluster.status()["groups"] if group["group"] == name for one in group["members"]]
        mail.wait_for(lambda: len(holders()) == 1, "a single replica", clustered.RECONCILE_SECONDS_MAX)
        subject.settle(cluster)
        cli(cluster, "backup", "create")
        cluster.nodes.pop(holders()[0] - 1).kill()
        rebuild = ("cluster", "rebuild-shard", name.removeprefix("shard-"), "--yes")
        mail.wait_for(lambda: cluster.command(*rebuild, check=False).returncode == 0, "the rebuild", clustered.RECONCILE_SECONDS_MAX)
        await_service(cluster.nodes[0])
        subject.survives("the rebuild of the shard", cluster.nodes[0], MARGINS)
        subject.signs_in(cluster.nodes[0])
    finally:
        old.stop()
        cluster.stop()


@pytest.mark.tier("full", "cluster")
def test_every_table_survives_on_five_nodes(other, tmp_path):
    cluster, repository = Cluster(tmp_path, nodes=5, shards=1, demo=False, config=CONFIG), Repository(tmp_path)
    try:
        subject = Subject(cluster.start())
        undergo_operations(subject, cluster, repository)
        group = clustered.group_of(cluster.settle(), subject.ann)
        members = [one["node"] for found in cluster.status()["groups"] if found["group"] == group for one in found["members"]]
        clustered.leader(cluster, group).kill()
        running = [node for node in cluster.nodes if node.runs]
        for node in running:
            def is_served():
                return node.command("store", "dump", "--account", subject.name, check=False).returncode == 0
            mail.wait_for(is_served, "the failover", clustered.RECONCILE_SECONDS_MAX)
            subject.survives("the failover", node)
        holder = next(node for node in running if node.number in members)
        first, second = (node for node in running if node.number not in members)
        repository(first, "create")
        rows = subject.rows
        emigrate(subject, first, other, tmp_path)
        for node in running:
            node.kill()
        for node, source in [(first, ["--survivor", holder.data, "--no-backup"]), (second, repository.options)]:
            done = node.command("cluster", "recover", "--config", node.config_file, "--yes", *source, check=False)
            # Two survivors can both lack the shard of a colleague.
            assert done.returncode == 0 or node is first, done
            subject.rows = rows
            subject.survives(f"the recovery with {source[0]}", node.start(), MARGINS)
            subject.signs_in(node)
            node.stop()
            cli(node, "check")
    finally:
        cluster.stop()


def test_an_owners_export_is_complete_and_holds_no_secret(other):
    subject = Subject(other)
    files = archive(other, subject.name)
    everything = b"\n".join(files.values()).decode()
    for name in ("name note away inactive active imported first reply spam expunged flagged comment keyword signature "
                 "upload scheduled earlier contact event device hold").split():
        assert f"marker-{name}" in everything, name
    assert {"quarantine/1.eml", "files/1.eml"} <= set(files) and json.loads(files["account/sign-ins.json"])
    settings = json.loads(files["account/settings.json"])
    own = {table.split("/")[1] for table, rows in subject.rows.items() if any("AccountId" in key for key in rows)}
    # The owner must not learn of a legal hold.
    assert set(settings) == own - {"Scram", "Announcements", "FilterEntry", "Authors", "LegalHold"} | {"Disposable"}
    assert [policy["deny"] for policy in settings["Filter"]] == [["*@bad.test"]]
    assert [sorted(grant)[0] for grant in settings["Acl"][0]["grants"]] == ["folder", "folder", "address_book", "calendar"]
    assert all(isinstance(record, dict) for records in settings.values() for record in records)
    for secret in (subject.ann["password"], subject.ann["app_password"], subject.ann["totp"], "$argon2", "old password"):
        assert secret not in everything and secret not in json.dumps(subject.rows)
    assert not re.search(rb"[\w+/=]{32}|(\d+,\s+){8}", files["account/settings.json"])
