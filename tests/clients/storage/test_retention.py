"""Tests retention rules: what they delete and when, their preview, their rights, and what a pass costs."""

import json

import pytest

import mail
from api import local, metrics
from backups import Repository
from clock import Clock
from clustered import group_of, leader
from cold import Bucket, move_out
from cold_mail import config, filled
from conftest import needs
from jmap import Jmap
from nodes import Cluster, Node
from s3 import MemoryS3
from tenants import Tenant, call, console, home
from test_budgets import append, message
from test_jobs import jobs
from whole_account import cli

pytestmark = pytest.mark.tier("full", "any_driver")

HOUR = 1 / 24
LONG_AGO = '"01-Jan-2001 00:00:00 +0000"'


def rule(folder, days, subfolders=True):
    """A name that begins with a capital is that of an ordinary folder."""
    named = {"folder": "named", "name": folder} if folder[0].isupper() else {"folder": folder, "name": None}
    return named | {"subfolders": subfolders, "days": days}


def put(server, path, *rules):
    return console(server, "PUT", f"{path}/retention", {"rules": rules})


def preview(server, path, *rules):
    return console(server, "POST", f"{path}/retention/preview", {"rules": rules})


def fill(server, account, *folders):
    """Puts a message with an old date into each folder."""
    with mail.imap(server, account) as client:
        for number, folder in enumerate(folders):
            client.create(folder)
            assert client.append(folder, None, LONG_AGO, message(number, lines=1))[0] == "OK"


def filled_folders(server, account):
    listed = console(server, "GET", f"{home(account)}/mailboxes")["items"]
    return {one["name"] for one in listed if one["messages"]}


def days_of(server, account):
    status, response = call(server, account, "GET", f"{home(account)}/retention/folders")
    assert status == 200, response
    return {one["name"]: (one["days"], one["source"]) for one in response["folders"]}


def let_pass(node, clock, days):
    """Moves the clock to `days` from now, and waits for the pass that follows."""
    runs = jobs(node)["retention"]["runs"]
    clock.advance(days)
    mail.wait_for(lambda: jobs(node)["retention"]["runs"] > runs, "the pass")
    assert jobs(node)["retention"]["failures"] == 0


@pytest.fixture
def clock(tmp_path):
    return Clock(tmp_path)


@pytest.fixture
def node(tmp_path, clock):
    started = Node(tmp_path, demo=False, shards=2, environment=clock.environment).start()
    yield started
    started.stop()


@needs("gcc")
def test_the_days_count_from_the_arrival_in_the_folder(node, clock):
    tenant = Tenant(node)
    ann, domain = tenant.ann, f"/domains/{tenant.name}"
    fill(node, ann, "INBOX", "Trash", "Trash/Old", "Project", "Project/Part", "Other", "Kept")
    let_pass(node, clock, 20)
    trash = [rule("trash", 10), rule("archive", 10), rule("Trash/Moved", 10)]
    counted = preview(node, domain, *trash)
    assert (counted["messages"], counted["affected_accounts"], counted["examined_accounts"]) == (2, 1, 3)
    assert counted["largest"] == [{"account": ann["address"], "messages": 2, "bytes": counted["bytes"]}]
    assert console(node, "GET", f"{domain}/retention")["rules"] == []

    fill(node, ann, "Trash/Appended")
    with mail.imap(node, ann) as client:
        replies = [client.create("Trash/Moved"), client.select(), client.uid("move", "1", "Trash/Moved"),
                   client.rename("Project", "Trash/Project")]
        assert {status for status, _ in replies} == {"OK"}
    jmap = Jmap(node, ann)
    other = next(one["id"] for one in jmap("Mailbox/get")["list"] if one["name"] == "Other")
    assert jmap.update("Mailbox", other, {"role": "archive"}) is None
    put(node, domain, *trash)
    let_pass(node, clock, 29)
    young = {"Trash/Appended", "Trash/Moved", "Trash/Project", "Trash/Project/Part", "Other"}
    assert filled_folders(node, ann) == young | {"Kept"}

    # The deleted mail is in the history, and gets the full time when it returns.
    assert cli(node, "history", "restore", ann["username"])["restored"] == 2
    let_pass(node, clock, 30 + 2 * HOUR)
    assert filled_folders(node, ann) == {"Trash", "Trash/Old", "Kept"}
    node.stop()
    assert cli(node, "check")["good"]


@needs("gcc")
def test_the_days_begin_anew_however_a_special_use_comes_or_goes(node, clock):
    tenant = Tenant(node)
    ann = tenant.ann
    fill(node, ann, "INBOX", "Sent/Old", "Bin/Old")
    jmap = Jmap(node, ann)
    junk = next(one["id"] for one in jmap("Mailbox/get")["list"] if one["name"] == "Junk")
    assert jmap.update("Mailbox", junk, {"role": None}) is None
    fill(node, ann, "Junk")
    let_pass(node, clock, 40)
    with mail.imap(node, ann) as client:
        replies = [client.delete(name) for name in ("Sent", "Trash", "Bin")] + [client.xatom("CREATE", r"Bin (USE (\Trash))")]
        assert {status for status, _ in replies} == {"OK"}
    # The first spam makes the ordinary folder Junk again.
    cli(node, "filter", "policy", "--account", ann["address"], "--mode", "junk", "--deny", "*@bad.test")
    with mail.smtp(node) as client:
        client.sendmail("a@bad.test", [ann["address"]], message(9, lines=1))
    assert days_of(node, ann) == {"Junk": (30, "filter")}
    rules = [rule("all", 10), rule("sent", 0), rule("Bin", 0, subfolders=False), rule("trash", 10)]
    assert preview(node, home(ann), *rules)["messages"] == 1, "only the inbox is overdue"


@needs("gcc")
def test_the_nearest_level_decides_and_a_hold_stops_all(node, clock):
    tenant, stranger = Tenant(node), Tenant(node)
    ann, bob, held = tenant.ann, tenant.bob, tenant.create("held")
    everything = {"INBOX", "Junk", "Sent", "Lists", "Lists/News"}
    for account in ann, bob, held, stranger.ann:
        fill(node, account, *sorted(everything))
    put(node, f"/customers/{tenant.name}", rule("all", 10), rule("sent", 100))
    put(node, f"/domains/{tenant.name}", rule("Lists", 0, subfolders=False))
    own = put(node, home(bob), rule("inbox", 0), rule("junk", 50))
    assert [one["source"] for one in own["inherited"]] == ["domain", "customer", "customer"]
    ten = (10, "customer")
    assert days_of(node, ann) == {"Sent": (100, "customer")} | dict.fromkeys(["INBOX", "Drafts", "Junk", "Trash", "Lists/News"], ten)
    assert days_of(node, stranger.ann) == {"Junk": (30, "filter")}

    cli(node, "legal-hold", "place", held["address"], "--reason", "a dispute")
    assert days_of(node, held) == days_of(node, ann), "the owner must not learn of the hold"
    assert preview(node, f"/domains/{tenant.name}")["held_accounts"] == 1
    assert "legal hold (1 in all)" in node.command("retention", "show", "--customer", tenant.name).stdout
    let_pass(node, clock, 35)
    assert filled_folders(node, ann) == {"Sent", "Lists"}
    assert filled_folders(node, bob) == {"INBOX", "Junk", "Sent", "Lists"}
    assert filled_folders(node, held) == everything
    assert filled_folders(node, stranger.ann) == everything - {"Junk"}

    # A changed rule takes effect in the next pass, although the last one found nothing due.
    put(node, home(bob))
    let_pass(node, clock, 35 + HOUR)
    assert filled_folders(node, bob) == {"Sent", "Lists"}


@needs("gcc")
def test_the_days_of_inherited_rules_begin_at_a_move_that_changes_them(node, clock):
    lax, strict = Tenant(node), Tenant(node)
    newcomer, insider = lax.ann, strict.ann
    console(node, "POST", "/domains", {"name": f"second-{strict.name}", "customer": strict.name})
    for account in newcomer, insider:
        fill(node, account, "INBOX", "Trash")
    put(node, f"/customers/{strict.name}", rule("all", 10))
    put(node, home(newcomer), rule("trash", 12))
    let_pass(node, clock, 9)
    cli(node, "account", "move", newcomer["username"], f"newcomer@{strict.name}")
    cli(node, "account", "move", insider["username"], f"insider@second-{strict.name}")
    let_pass(node, clock, 18)
    assert (filled_folders(node, newcomer), filled_folders(node, insider)) == ({"INBOX"}, set())
    let_pass(node, clock, 19 + 2 * HOUR)
    assert filled_folders(node, newcomer) == set()


@needs("gcc")
def test_the_command_shows_the_effect_and_needs_a_confirmation(node, clock):
    tenant = Tenant(node)
    fill(node, tenant.ann, "Trash", "Trash/Old", "INBOX")
    let_pass(node, clock, 5)
    level = ["--domain", tenant.name]
    setting = ["retention", "set", *level, "--folder", "trash", "--days", "3"]
    refused = node.command(*setting, check=False, input="")
    assert refused.returncode == 1 and f"--confirm {tenant.name}" in refused.stderr
    assert tenant.ann["address"] in refused.stdout
    assert cli(node, *setting, "--dry-run")["messages"] == 2
    assert cli(node, *setting, "--dry-run", "--no-subfolders")["messages"] == 1
    assert cli(node, "retention", "show", *level)["rules"] == []

    # The removal of an exception deletes mail too.
    own = ["--account", tenant.ann["address"], "--folder", "all"]
    cli(node, "retention", "set", *own, "--days", 0)
    assert cli(node, *setting, "--confirm", tenant.name)["rules"] == [rule("trash", 3)]
    refused = node.command("retention", "remove", *own, "--json", check=False, input="")
    assert refused.returncode == 1 and json.loads(refused.stdout)["messages"] == 2
    assert cli(node, "retention", "remove", *level, "--folder", "trash")["rules"] == []
    entries = console(node, "GET", "/audit?action=domain.retention")["items"]
    assert len(entries) == 2 and all("trash/*=3" in json.dumps(entry) for entry in entries)


@pytest.mark.tier("default", "any_driver", "any_nodes")
def test_bad_rules_and_rules_beyond_ones_reach_are_refused(server):
    tenant = Tenant(server)
    path = f"/domains/{tenant.name}/retention"

    def refusals(*rules):
        responses = [call(server, tenant.admin, method, to, {"rules": rules}) for method, to in [("POST", f"{path}/preview"), ("PUT", path)]]
        return {response.get("code") for _, response in responses}

    assert refusals(rule("trash", 36501)) == {"out-of-range"}
    assert refusals(*(rule(f"Folder {number}", 1) for number in range(33))) == {"too-many"}
    for rules in [rule("A", 1), rule("A/", 2)], [rule("A//B", 1)], [rule("named", 1)], [rule("trash", 1) | {"name": "A"}]:
        assert refusals(*rules) == {"invalid-value"}, rules
    assert refusals(rule("trash", 30), rule("junk", 5)) == {None}

    # The rules stay when the plan loses the feature, and can only be removed.
    console(server, "POST", "/plans", {"name": tenant.name, "disabled_features": ["retention"]})
    console(server, "PATCH", f"/customers/{tenant.name}", {"plan": tenant.name})
    assert refusals(rule("trash", 29)) == {"not-in-plan"}
    assert refusals(rule("trash", 30)) == {None}
    assert days_of(server, tenant.ann)["Trash"] == (30, "domain") and not console(server, "GET", path)["in_plan"]

    tenant.create("boss", role="operator")
    assert None not in refusals()


def test_a_backup_brings_back_no_removed_rule(new_server, tmp_path):
    node = new_server(demo=False, shards=1)
    ann, backup = Tenant(node).ann, Repository(tmp_path)
    put(node, home(ann), rule("inbox", 1), rule("trash", 2), rule("junk", 3))
    backup(node, "create")
    put(node, home(ann), rule("trash", 200), rule("junk", 3))
    node.command("account", "delete", ann["username"], "--confirm", ann["username"], "--purge")
    backup(node, "restore", "--account", ann["address"])
    assert console(node, "GET", f"{home(ann)}/retention")["rules"] == [rule("trash", 200), rule("junk", 3)]


@needs("gcc")
def test_cold_mail_is_deleted_without_a_request(tmp_path, clock, new_server):
    with MemoryS3(tmp_path) as memory, Bucket(memory) as bucket:
        node = new_server(shards=1, demo=False, config=config(bucket), environment=clock.environment)
        tenant = filled(node)
        assert move_out(node)["messages"] == 6
        put(node, home(tenant.ann), rule("inbox", 1))
        with bucket.failing(403, "get"):
            clock.advance(2)
            mail.wait_for(lambda: not filled_folders(node, tenant.ann), "the deletion")
        assert console(node, "GET", f"{home(tenant.ann)}/mail-history")["messages"] == 6


def test_the_old_format_has_no_rules_and_no_new_field(tmp_path):
    node = Node(tmp_path, config="[cluster]\nmax_format = 3\n", demo=False).start()
    try:
        ann = Tenant(node).ann
        fill(node, ann, "Project")
        with mail.imap(node, ann) as client:
            assert client.rename("Project", "Trash/Project")[0] == "OK"
        rows = node.command("store", "dump", "--account", ann["address"]).stdout
        assert rows.count("renamed_ms: 0") == rows.count("renamed_ms") > 0
        _, response = local(node, "PUT", f"/api/v1{home(ann)}/retention", {"rules": [rule("trash", 1)]})
        assert response["code"] == "format-not-active"
    finally:
        node.stop()


@needs("gcc")
def test_a_pass_that_deletes_nothing_reads_as_much_of_a_large_folder_as_of_a_small_one(tmp_path, clock):
    node = Node(tmp_path, demo=False, shards=1, environment=clock.environment).start()
    try:
        tenant = Tenant(node)
        put(node, f"/domains/{tenant.name}", rule("all", 1000))
        with mail.imap(node, tenant.ann) as client:
            append(client, b"INBOX", [message(number, lines=1) for number in range(64)])
        others = {name for name, job in jobs(node).items() if job["schedule"] != "continuous"} - {"retention"}
        node.stop()
        node.environment |= {"FAILPOINTS": ";".join(f"job::{name}=return" for name in others)}
        node.start()

        def rows_read(days):
            """Leaves out the rows of the measurement itself, which a step to the same time reads too."""
            before = metrics(node)["estafette_storage_rows_read_total"]
            let_pass(node, clock, days)
            between = metrics(node)["estafette_storage_rows_read_total"]
            clock.advance(days)
            return (between - before) - (metrics(node)["estafette_storage_rows_read_total"] - between)

        small = rows_read(2)
        with mail.imap(node, tenant.ann) as client:
            client.select()
            for _ in range(7):
                assert client.copy("1:*", "INBOX")[0] == client.noop()[0] == "OK"
            assert client.select() == ("OK", [b"8192"])
        large = rows_read(4)
        again = rows_read(4 + HOUR)
        print(f"rows read: {small} with 64 messages, {large} with 8,192, {again} an hour later")
        assert 0 < large <= small
        assert again == 0, "an account in which nothing is due is read only once a day"
    finally:
        node.stop()


@pytest.mark.tier("full", "cluster", "slow")
@needs("gcc")
def test_a_preview_asks_other_nodes_and_a_new_leader_deletes(tmp_path, clock):
    cluster = Cluster(tmp_path, nodes=4, shards=2, demo=False, environment=clock.environment).start()
    try:
        tenant = Tenant(cluster)
        customer = f"/customers/{tenant.name}"
        console(cluster, "PATCH", customer, {"plan": console(cluster, "POST", "/plans", {"name": "boundless"})["name"]})
        accounts = [tenant.create(f"user{number}") for number in range(140)]
        for account in accounts[:24]:
            fill(cluster, account, "Trash")
        clock.advance(5)
        for node in cluster.nodes:
            counted = preview(node, customer, rule("trash", 3))
            assert [counted[name] for name in ("messages", "examined_accounts", "unexamined_accounts")] == [24, 143, 0]
            assert len(counted["largest"]) == 20
        put(cluster, customer, rule("trash", 6))
        shard = group_of(cluster, accounts[0])
        leader(cluster, shard).kill()
        mail.wait_for(lambda: leader(cluster, shard).runs, "a new leader")
        clock.advance(7)
        mail.wait_for(lambda: local(cluster, "GET", f"/api/v1{home(accounts[0])}/mail-history")[1].get("messages"), "the deletion")
    finally:
        cluster.stop()
