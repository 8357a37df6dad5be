"""A legal hold keeps everything in an account, out of its owner's sight, until it is lifted."""

import io
import json
import tarfile
import urllib.parse

import pytest

import clustered
import mail
from api import UnixConnection
from backups import Repository, outcome
from clock import Clock
from conftest import needs
from dav import Dav, card, event
from jmap import Jmap
from nodes import Cluster, Node
from tenants import Tenant, call, console, home
from test_sign_in import Browser
from whole_account import cli

pytestmark = pytest.mark.tier("full", "any_driver")

# Longer than the interval at which legal holds are measured and recorded in the backup repository.
JOB_SECONDS_MAX = 40


def text(subject, size=0):
    return f"From: Zoe <zoe@example.net>\r\nSubject: {subject}\r\n\r\nAbout the {subject}-résumé.\r\n{'x' * size}\r\n".encode()


def append(client, mailbox, subject, flags=None, size=0):
    assert client.append(mailbox, flags, None, text(subject, size))[0] == "OK"


def expunge(client, mailbox, numbers="1:*"):
    client.select(mailbox)
    client.store(numbers, "+FLAGS", r"(\Deleted)")
    assert client.expunge()[0] == "OK"


def destroy(server, account, subject, size=0):
    """Stores a message, deletes it, and erases the history as its owner."""
    with mail.imap(server, account) as client:
        append(client, "Trash", subject, size=size)
        expunge(client, "Trash")
    body = {"confirm": account["username"]}
    assert call(server, account, "POST", f"{home(account)}/mail-history/erase", body)[0] == 200


def place(server, account):
    return cli(server, "legal-hold", "place", account["username"], "--reason", "Case 14")


def deleted(server, account, *words):
    """Maps the subject of each deleted message to its last folder."""
    found = cli(server, "legal-hold", "search", account["username"], *words, "--deleted")
    return {one["subject"]: one["mailbox"] for one in found}


def archive(server, path):
    connection = UnixConnection(server.data / "control.sock")
    connection.request("GET", f"/api/v1{path}?format=eml")
    with tarfile.open(fileobj=io.BytesIO(connection.getresponse().read())) as files:
        return {one.name: files.extractfile(one).read() for one in files if one.isfile()}


def code(server, caller, *request):
    status, response = call(server, caller, *request)
    return response["code"] if status >= 300 else None


def fails(server, error, *arguments):
    return outcome(server.command(*arguments, "--json", check=False), error)["error"]


def checked(node):
    """Checks the rows of a stopped node, and returns the number of references to blobs."""
    report = json.loads(node.command("check", "--json").stdout)
    assert report["good"], report
    return report["references"]


def delete_in_every_way(server, account):
    with mail.imap(server, account) as client:
        client.create("Plans")
        for subject in "pop3", "imap", "jmap", "present":
            append(client, "INBOX", subject)
        append(client, "Plans", "folder")
        append(client, "Trash", "emptied")
        pop3 = mail.pop3(server, account)
        pop3.dele(1)
        pop3.quit()
        expunge(client, "INBOX", "1")
        jmap = Jmap(server, account)
        assert jmap.destroy("Email", jmap("Email/query", filter={"subject": "jmap"})["ids"][0]) is None
        assert client.rename("Plans", "Old")[0] == client.delete("Old")[0] == "OK"
        append(client, "Drafts", "draft", r"(\Draft)")
        client.select("Drafts")
        client.literal = text("rewritten")
        assert client.xatom("REPLACE", "1", "Drafts")[0] == "OK"
    assert code(server, account, "POST", f"{home(account)}/storage/empty", {"target": "trash"}) is None
    cli(server, "filter", "policy", "--account", account["address"], "--mode", "quarantine", "--deny", "*@bad.test")
    with mail.smtp(server) as client:
        client.sendmail("a@bad.test", [account["address"]], text("quarantined"))
    [spam] = call(server, account, "GET", f"{home(account)}/quarantine")[1]["items"]
    assert code(server, account, "DELETE", f"{home(account)}/quarantine/{spam['id']}") is None
    dav = Dav(server, account)
    for name in "Overwritten", "Deleted":
        dav.put(dav.book + "a.vcf", card("a", name))
    dav.xml("MKCALENDAR", dav.calendars + "work/", "C:mkcalendar", "")
    dav.put(dav.calendars + "work/x.ics", event("x", "SUMMARY:Meeting"))
    assert dav("DELETE", dav.book + "a.vcf").status == dav("DELETE", dav.calendars + "work/").status == 204


def as_the_owner_sees_it(server, account):
    """Erases the history, and returns all that could tell the owner of a legal hold."""
    def get(rest):
        return call(server, account, "GET", f"{home(account)}/{rest}")[1]

    before = get("mail-history")["messages"], [one["subject"] for one in get("mail-history/messages")["items"]]
    erased = call(server, account, "POST", f"{home(account)}/mail-history/erase", {"confirm": account["username"]})
    files = archive(server, f"{home(account)}/messages/export")
    with mail.imap(server, account) as client:
        quota = client.getquotaroot("INBOX")
    return [before, erased, get("mail-history")["bytes"], get("mail-history/documents"), get("legal-hold"), quota,
            sorted(files), sorted(json.loads(files["account/settings.json"])), [one["action"] for one in get("history")["items"]]]


@needs("gcc")
@pytest.mark.parametrize("retention", ["2d", "0s"])
def test_nothing_is_erased_until_it_is_lifted_and_the_owner_cannot_tell(tmp_path, new_server, retention):
    clock = Clock(tmp_path)
    node = new_server(demo=False, shards=1, environment=clock.environment, config=f'[storage]\nhistory_retention = "{retention}"\n')
    tenant = Tenant(node)
    ann, bob = tenant.ann, tenant.bob
    assert place(node, ann)["in_effect"]
    for account in ann, bob:
        delete_in_every_way(node, account)
    kept = {"pop3": "INBOX", "imap": "INBOX", "jmap": "INBOX", "folder": "Old", "emptied": "Trash", "draft": "Drafts",
            "quarantined": "#quarantine"}
    assert deleted(node, ann) == kept
    assert as_the_owner_sees_it(node, ann) == as_the_owner_sees_it(node, bob)

    with mail.imap(node, ann) as client:
        append(client, "Trash", "expired")
        expunge(client, "Trash")
    clock.advance(30)
    cli(node, "store", "compact")
    assert cli(node, "history", "show", ann["username"])["messages"] == 0
    assert deleted(node, ann) == kept | {"expired": "Trash"}
    assert deleted(node, ann, "FOLDER-resume zoe") == {"folder": "Old"}
    [present] = cli(node, "legal-hold", "search", ann["username"], "present-résumé")
    assert (present["mailbox"], present["deleted_ms"]) == ("INBOX", None)
    assert cli(node, "legal-hold", "search", ann["username"], "--until", "1d") == []
    first = console(node, "GET", f"{home(ann)}/legal-hold/messages?limit=6")
    rest = console(node, "GET", f"{home(ann)}/legal-hold/messages?after={urllib.parse.quote(first['next'])}")
    assert len({one["id"] for one in first["items"] + rest["items"]}) == len(kept) + 3 and rest["next"] is None
    assert "the expired-" in console(node, "GET", f"{home(ann)}/legal-hold/messages/{first['items'][0]['id']}")["text"]

    files = archive(node, f"{home(ann)}/legal-hold/export")
    listed = [json.loads(line) for line in files["deleted/messages.jsonl"].splitlines()]
    assert [files[f"deleted/mail/{one['email']}.eml"] for one in listed if one["folder"] == "Old"] == [text("folder")]
    documents = sorted(body.decode() for name, body in files.items() if name.startswith(("deleted/contacts", "deleted/calendars")))
    assert documents == sorted([card("a", "Overwritten"), card("a", "Deleted"), event("x", "SUMMARY:Meeting")])
    assert len(listed) == len(kept) + 1 and text("present") in files.values()

    cli(node, "legal-hold", "lift", ann["username"], "--yes")
    fails(node, "no-legal-hold", "legal-hold", "search", ann["username"])
    if retention != "0s":
        # A lifting by mistake loses nothing.
        cli(node, "store", "compact")
        place(node, ann)
        assert len(deleted(node, ann)) == len(kept) + 1
        node.stop()
        assert checked(node) == 4 + len(kept) + 1
        cli(node.start(), "legal-hold", "lift", ann["username"], "--yes")
        clock.advance(33)
    cli(node, "store", "compact")
    node.stop()
    assert checked(node) == 4


def test_it_needs_its_right_and_the_plan_stops_deletions_and_is_audited(new_server):
    node = new_server(demo=False, shards=1, config='[login]\nrecent_sign_in = "1s"\n')
    tenant = Tenant(node)
    admin, ann, bob, clerk = tenant.admin, tenant.ann, tenant.bob, tenant.create("clerk")
    path, reason = f"{home(ann)}/legal-hold", {"reason": "Case 14"}
    for delegate, right in (bob, "legal-hold"), (clerk, "accounts"):
        console(node, "PUT", f"/domains/{tenant.name}/delegates/{delegate['username']}", {"rights": [right]})
    assert code(node, clerk, "PUT", path, reason) == "not-allowed"
    assert code(node, bob, "PUT", path, {"reason": " "}) == "invalid-text"
    assert code(node, bob, "PUT", path, reason) is None
    assert code(node, bob, "GET", f"{path}/messages?search=bridge") is None
    assert code(node, bob, "GET", f"{path}/messages/1") == "unknown-message"
    archive(node, f"{path}/export")
    browser = Browser(node)
    browser.sign_in(bob)
    mail.wait_for(lambda: browser.refusal("GET", f"{path}/messages/1") == (403, "recent-sign-in-required"), "a stale sign-in")
    for request in ("PUT", path, reason), ("DELETE", path), ("GET", f"{path}/messages"), ("GET", f"{path}/export"):
        assert browser.refusal(*request) == (403, "recent-sign-in-required"), request
    console(node, "PATCH", home(ann), {"locked": True})
    assert code(node, bob, "DELETE", path) == code(node, bob, "GET", f"{path}/messages") == "closed-account"
    assert call(node, bob, "GET", "/legal-holds")[1]["items"] == []

    # An administrator is only the owner of the own account, with or without a legal hold.
    own = f"{home(admin)}/legal-hold"
    for _ in range(2):
        assert call(node, admin, "GET", f"{home(admin)}/retention")[1]["held_accounts"] == 0
        counted = call(node, admin, "POST", f"/domains/{tenant.name}/retention/preview", {"rules": []})[1]
        assert (counted["held_accounts"], counted["examined_accounts"]) == (1, 3)
        assert {code(node, admin, method, own) for method in ("GET", "DELETE")} == {"own-legal-hold"}
        assert code(node, admin, "GET", f"{own}/messages") == code(node, admin, "PUT", own, reason) == "own-legal-hold"
        assert [one["address"] for one in call(node, admin, "GET", "/legal-holds")[1]["items"]] == [ann["address"]]
        place(node, admin)
    cli(node, "legal-hold", "lift", admin["username"], "--yes")
    place(node, clerk)
    assert code(node, admin, "DELETE", f"{home(clerk)}/legal-hold") == "imposed"
    cli(node, "legal-hold", "lift", clerk["username"], "--yes")

    name, domain = ann["address"], tenant.name
    for command in [("account", "delete", name, "--confirm", ann["username"]),
                    ("account", "delete", name, "--confirm", ann["username"], "--purge"),
                    ("domain", "delete", domain, "--confirm", domain), ("domain", "delete", domain, "--confirm", domain, "--purge"),
                    ("erase", "account", name, "--confirm", name), ("erase", "customer", domain, "--confirm", domain)]:
        assert f"{name} is under legal hold" in fails(node, "legal-hold", *command)
    assert not console(node, "GET", f"/customers/{domain}")["suspended"]

    console(node, "PATCH", "/plans/large", {"disabled_features": ["legal-hold"]})
    assert code(node, admin, "PUT", f"{home(clerk)}/legal-hold", reason) == "not-in-plan"
    destroy(node, ann, "evidence")
    assert deleted(node, ann) == {"evidence": "Trash"}
    assert code(node, admin, "DELETE", path) is None
    entries = call(node, admin, "GET", f"/audit?domain={domain}&action=legal-hold")[1]["items"][::-1]
    assert admin["username"] not in {one["object"] for one in entries}
    steps = [(one["action"].removeprefix("legal-hold."), one["actor"]) for one in entries if one["object"] == ann["username"]]
    assert list(dict.fromkeys(steps)) == [("place", bob["username"]), ("search", bob["username"]), ("read", bob["username"]),
                                          ("export", "console"), ("search", "console"), ("lift", admin["username"])]
    assert "bridge" in entries[1]["fields"][0]["after"]
    cli(node, "erase", "account", name, "--confirm", name)


def test_deleted_mail_counts_in_the_customers_storage_and_an_excess_deletes_nothing(new_server):
    node = new_server(demo=False, shards=1)
    tenant = Tenant(node)
    ann, path = tenant.ann, f"/customers/{tenant.name}"
    console(node, "PATCH", home(ann), {"quota": 100_000})
    console(node, "PATCH", home(tenant.bob), {"quota": 1})
    console(node, "PATCH", home(tenant.bob), {"quota": console(node, "GET", path)["storage_bytes"]["left"] - 200_000})
    quotas = console(node, "GET", path)["storage_bytes"]["used"]

    def finding():
        return next(one for one in console(node, "GET", "/status/checks")["items"] if one["code"] == "legal-hold-storage")

    place(node, ann)
    assert finding()["status"] == "passed"
    # The history has room for only one of these, and so has the quota.
    with mail.imap(node, ann) as client:
        for number in range(5):
            append(client, "INBOX", f"large{number}", size=60_000)
            expunge(client, "INBOX")
    mail.wait_for(lambda: console(node, "GET", path)["storage_bytes"]["used"] == quotas + 5 * len(text("large0", 60_000)),
                  "the measurement", JOB_SECONDS_MAX)
    assert (finding()["status"], finding()["severity"], finding()["names"]) == ("failed", "warning", [tenant.name])
    assert code(node, tenant.admin, "PATCH", home(ann), {"quota": 200_000}) == "plan-limit"
    clustered.deliver(node, ann, text("new"))
    assert len(deleted(node, ann)) == 5
    console(node, "PATCH", path, {"extra_storage_bytes": 1 << 20})
    assert finding()["status"] == "passed"


def test_it_survives_renames_moves_and_restores(new_server, tmp_path):
    repository = Repository(tmp_path)
    node = new_server(demo=False, shards=2, config=repository.settings())
    tenant, other = Tenant(node), Tenant(node)
    ann, name = tenant.ann, tenant.ann["username"]
    with mail.imap(node, ann) as client:
        append(client, "INBOX", "early")
    older = repository(node, "create")["backup"]
    place(node, ann)
    destroy(node, ann, "first")

    repository(node, "restore", "--account", ann["address"], "--backup", older)
    cli(node, "cluster", "migrate", name, "--to", 3 - cli(node, "account", "show", name)["shard"])
    cli(node, "domain", "rename", tenant.name, "renamed.test")
    cli(node, "account", "move", name, f"moved@{other.name}")
    destroy(node, ann, "second")
    assert deleted(node, ann) == {"first": "Trash", "second": "Trash"}
    assert [code(node, one.admin, "GET", f"{home(ann)}/legal-hold") for one in (tenant, other)] == ["not-allowed", None]

    newer = repository(node, "create")["backup"]
    mail.wait_for(lambda: repository.objects("legal-holds"), "the record in the repository", JOB_SECONDS_MAX)
    node.stop()
    for backup, earlier in (newer, {"first", "second"}), (older, set()):
        rebuilt = repository.rebuild(backup, "--backup", backup).start()
        try:
            destroy(rebuilt, ann, "third")
            assert set(deleted(rebuilt, ann)) == earlier | {"third"}
        finally:
            rebuilt.stop()


def test_an_image_carries_it_or_the_import_says_why_not(new_server, tmp_path):
    node, other = new_server(demo=False, shards=1), new_server(demo=False, shards=1)
    tenant = Tenant(node)
    place(node, tenant.ann)
    destroy(node, tenant.ann, "first")
    first, second = ([tmp_path / name, "--no-encryption"] for name in ("first", "second"))
    cli(node, "backup", "export", "--customer", tenant.name, *first)
    cli(other, "backup", "import", *first)
    assert deleted(other, tenant.ann) == {"first": "Trash"}

    place(node, tenant.bob)
    cli(node, "backup", "export", "--customer", tenant.name, *second)
    again = other.command("backup", "import", *map(str, second), "--customer", tenant.name, check=False)
    said = again.stdout + again.stderr
    assert again.returncode == 1 and said.count("under legal hold in the image") == 1 and said.count("stays behind") == 2

    old = new_server(demo=False, shards=1, config="[cluster]\nmax_format = 3\n")
    refused = old.command("backup", "import", *map(str, first), check=False)
    assert refused.returncode == 1 and "finish the upgrade" in refused.stderr
    assert console(old, "GET", "/customers")["items"] == []


@pytest.mark.tier("full", "cluster")
def test_it_survives_a_failover_and_works_on_every_node(tmp_path):
    cluster = Cluster(tmp_path, nodes=4, shards=1, demo=False, config=clustered.CONFIG)
    try:
        ann = Tenant(cluster.start()).ann
        name = clustered.group_of(cluster.settle(), ann)
        [members] = [group["members"] for group in cluster.status()["groups"] if group["group"] == name]
        [stranger] = [node for node in cluster.nodes if node.number not in {one["node"] for one in members}]
        assert place(stranger, ann)["in_effect"]
        for node in cluster.nodes:
            destroy(node, ann, f"node{node.number}")
        lost = clustered.leader(cluster, name)
        cluster.nodes.remove(lost)
        lost.kill()
        mail.wait_for(lambda: stranger.command("legal-hold", "search", ann["username"], check=False).returncode == 0,
                      "the failover", clustered.RECONCILE_SECONDS_MAX)
        destroy(stranger, ann, "later")
        assert set(deleted(stranger, ann)) == {"node1", "node2", "node3", "node4", "later"}
        assert text("later") in archive(stranger, f"{home(ann)}/legal-hold/export").values()
        assert len(console(stranger, "GET", "/audit?action=legal-hold.export")["items"]) == 1
    finally:
        cluster.stop()


@pytest.mark.tier("full", "cluster")
def test_a_shard_that_is_rebuilt_from_an_older_backup_obeys_it_at_once(tmp_path):
    cluster = Cluster(tmp_path, nodes=3, shards=3, demo=False, config=clustered.CONFIG + Repository(tmp_path).settings())
    try:
        ann = Tenant(cluster.start()).ann
        clustered.deliver(cluster, ann, text("early"))
        cluster.command("cluster", "set", "--replicas", "1")
        name = clustered.group_of(cluster, ann)

        def holders():
            return [one["node"] for group in cluster.status()["groups"] if group["group"] == name for one in group["members"]]

        mail.wait_for(lambda: len(holders()) == 1, "a single replica", clustered.RECONCILE_SECONDS_MAX)
        cli(cluster, "backup", "create")
        place(cluster, ann)
        cluster.nodes.pop(holders()[0] - 1).kill()
        node = cluster.nodes[0]
        for command in [("cluster", "rebuild-shard", name.removeprefix("shard-"), "--yes"), ("store", "dump", "--account", ann["username"])]:
            mail.wait_for(lambda command=command: node.command(*command, check=False).returncode == 0, "the rebuild",
                          clustered.RECONCILE_SECONDS_MAX)
        destroy(node, ann, "later")
        assert deleted(node, ann) == {"later": "Trash"}
    finally:
        cluster.stop()


def test_it_is_refused_until_the_cluster_format_is_active(tmp_path):
    node = Node(tmp_path, accounts=1, shards=1, config="[cluster]\nmax_format = 3\n").start()
    try:
        fails(node, "format-not-active", "legal-hold", "place", node.accounts[0]["username"], "--reason", "Case 14")
    finally:
        node.stop()
