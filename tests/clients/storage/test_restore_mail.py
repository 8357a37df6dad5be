"""Tests the mailboxes of restored accounts: whole installations, merges, and the margins of all IDs."""

import imaplib
import poplib
import time

import pytest

import clustered
import mail
from backups import append, contents, expunge, flip, folders, message, outcome
from dav import Dav, card, event
from failpoints import with_failpoints
from jmap import USING, WEBMAIL, Jmap, held
from mail import wait_for
from nodes import Cluster, Node
from tenants import Tenant, call, console, home
from test_backup import MIB, fill, repository, start  # noqa: F401
from test_search_index import settled

pytestmark = pytest.mark.tier("full", "any_driver", "slow")


def purge(node, account):
    node.command("account", "delete", account["username"], "--confirm", account["username"], "--purge")


def counts(node, account):
    return {name: len(messages) for name, messages in contents(node, account).items()}


def unique_ids(node, account):
    client = mail.pop3(node, account)
    ids = client.uidl()[1]
    client.quit()
    return ids


def refuses_token(dav, token):
    content = f"<D:sync-token>{token}</D:sync-token><D:prop><D:getetag/></D:prop>"
    response = dav.xml("REPORT", dav.book, "D:sync-collection", content)
    return response.status == 403 and "valid-sync-token" in response.text


def stop_and_check(node):
    node.stop()
    checked = node.command("check", check=False)
    assert checked.returncode == 0, checked.stdout


def test_a_purged_account_returns_with_its_uids(start, repository):
    node = start()
    ann = fill(node).ann
    account, jmap, dav = ["--account", ann["address"]], Jmap(node, ann), Dav(node, ann)
    append(node, ann, "Invoices", *(message(f"more {n}") for n in range(30)))
    expunge(node, ann, "Invoices", "5")
    jmap.update("Identity", jmap("Identity/get")["list"][0]["id"], {"textSignature": "Ann"})
    console(node, "PATCH", f"{home(ann)}/filter", {"mode": "quarantine", "deny": ["*@bad.test"]})
    with mail.smtp(node) as client:
        client.sendmail("a@bad.test", [ann["address"]], message("spam"))
    def quarantine():
        return console(node, "GET", f"{home(ann)}/quarantine")["items"]
    def view():
        return (folders(node, ann), unique_ids(node, ann), jmap("Identity/get")["list"], quarantine(),
                        jmap("Email/query", filter={"subject": "invoice"})["ids"], dav.sync(dav.book)[0])
    before, uids, ids = view(), [], set()
    first = repository(node, "create")["backup"]

    # The last restore goes back behind two others.
    for backup in (first, None, first):
        backup = backup or repository(node, "create")["backup"]
        expunge(node, ann, "INBOX", "1")
        expunge(node, ann, "Invoices", "1:30")
        append(node, ann, "INBOX", message("later"))
        uids.append(view()[0]["INBOX"][1][-1][0])
        ids.update(jmap("Email/query", filter={"subject": "later"})["ids"])
        state, token = jmap("Email/get", ids=[])["state"], dav.sync(dav.book)[1]
        purge(node, ann)
        for options in (["--dry-run"], []):
            result = repository(node, "restore", *account, "--backup", backup, *options)
            assert (result["messages"], result["documents"]) == (74, 2)
        assert view() == before and settled(node, "--account", ann["username"])["indexed_messages"] == 74 and view() == before
        assert jmap.error("Email/changes", sinceState=state) == "cannotCalculateChanges" and refuses_token(dav, token)
    assert repository(node, "restore", *account)["messages"] == 0
    assert outcome(node.command("history", "restore", ann["username"], "--json"))["restored"] == 1
    console(node, "POST", f"{home(ann)}/quarantine/{quarantine()[0]['id']}/release", {})
    uids.append(folders(node, ann)["INBOX"][1][-1][0])
    assert uids == sorted(set(uids)) and len(ids) == 3
    stop_and_check(node)


@pytest.mark.parametrize("scope", ["account", "all"])
def test_scheduled_mail_returns_held_and_snoozes_end(start, repository, scope):
    node = start()
    tenant = Tenant(node)
    ann, bob, jmap = tenant.ann, tenant.bob, Jmap(node, tenant.ann)
    jmap.using, seconds = [*USING, WEBMAIL], 12
    sent, cancelled, snoozed = (jmap.draft(ann["address"], bob["address"], name) for name in ("sent", "cancelled", "snoozed"))
    _, cancelled = (jmap.submit(one, envelope=held(ann["address"], bob["address"], seconds))["id"] for one in (sent, cancelled))
    until = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + seconds + 3))
    assert "id" in jmap.create("Snooze", emailId=snoozed, mailboxId=jmap.mailbox("drafts"), until=until)
    repository(node, "create")
    if scope == "all":
        node.stop()
        node = start(repository.rebuild("restored"))
    else:
        purge(node, ann)
        assert repository(node, "restore", "--account", ann["address"])["held_scheduled"] == 2

    jmap = Jmap(node, ann)
    wait_for(lambda: jmap.subjects() == ["snoozed"], "the end of the snooze", 60)
    assert [one["held"] for one in console(node, "GET", f"/senders/{ann['username']}")["scheduled"]] == [True, True]
    assert contents(node, bob) == {} and "451 4.3.2" in str(jmap.get("EmailSubmission", cancelled))
    assert jmap.update("EmailSubmission", cancelled, {"undoStatus": "canceled"}) is None
    assert "id" in jmap.submit(snoozed, envelope=held(ann["address"], bob["address"], 1))
    wait_for(lambda: Jmap(node, bob).subjects() == ["snoozed"], "mail that was scheduled after the restore")
    assert call(node, ann, "DELETE", f"/senders/{ann['username']}/hold")[0] == 403
    assert outcome(node.command("sender", "release", ann["username"], "--json"))["scheduled"] == 1
    wait_for(lambda: sorted(Jmap(node, bob).subjects()) == ["sent", "snoozed"], "the released message")


@pytest.mark.parametrize("steps", [0, 2])
def test_an_account_awaits_its_data_until_an_interrupted_restore_is_repeated(tmp_path, repository, steps):
    fault = {"step": f"{steps}*off->1*return"}
    with with_failpoints(Node(tmp_path, shards=1, demo=False), fault, prefix="install") as node:
        tenant = fill(node)
        ann, team = tenant.ann, f"team@{tenant.name}"
        with mail.imap(node, ann) as client:
            assert client.setacl("Invoices", tenant.bob["address"], "lr")[0] == "OK"

        def shared():
            with mail.imap(node, tenant.bob) as client:
                return client.select(f'"Other Users/{ann["address"]}/Invoices"', readonly=True)[1][0]

        before, account = folders(node, ann), ["--account", ann["address"]]
        repository(node, "create")
        purge(node, ann)
        repository(node, "restore", *account, code="backup-failed")

        with pytest.raises(imaplib.IMAP4.error, match="UNAVAILABLE"):
            mail.imap(node, ann)
        with pytest.raises(poplib.error_proto, match="SYS/TEMP"):
            mail.pop3(node, ann)
        assert b"UNAVAILABLE" in shared()
        dav = Dav(node, ann)
        assert dav("PROPFIND", dav.book, depth="1").status == 503 and not Jmap.is_served(node, ann)
        for path in ("mailboxes", "storage/largest", "quarantine", "mail-history"):
            assert call(node, ann, "GET", f"{home(ann)}/{path}")[0] == 503, path
        console(node, "POST", "/aliases", {"address": team, "destinations": [ann["address"], tenant.bob["address"]]})
        with mail.lmtp(node) as client:
            refused = client.sendmail("a@elsewhere.test", [ann["address"], team], message("meanwhile"))
        assert {to: code for to, (code, _) in refused.items()} == {ann["address"]: 451}

        assert repository(node, "restore", *account)["messages"] == 44 and shared() == b"40"
        node.command("queue", "retry", "--all")
        wait_for(lambda: counts(node, ann)["INBOX"] == 4, "the copy that has waited")
        after = folders(node, ann)
        assert b"meanwhile" in after["INBOX"][1].pop()[3] and after == before
    stop_and_check(node)


def test_an_installation_names_the_messages_that_the_backup_lacks(start, repository):
    node = start()
    ann = fill(node).ann
    repository(node, "create")
    old = repository.objects("packs")
    append(node, ann, "New", message("new", MIB // 4))
    before = folders(node, ann)
    repository(node, "create")
    pack = max(repository.objects("packs") - old, key=lambda path: path.stat().st_size)
    purge(node, ann)
    flip(pack)
    assert "New, UID 1" in str(repository(node, "restore", "--account", ann["address"], code="damaged")["problems"])
    flip(pack)
    assert repository(node, "restore", "--account", ann["address"])["messages"] == 0 and folders(node, ann) == before
    stop_and_check(node)


def test_no_identifier_from_after_the_backup_is_used_again(start, repository):
    node = start()
    tenant = Tenant(node)
    # Only the first of the two accounts has rows in the backup.
    append(node, tenant.ann, "INBOX", message("one"))
    repository(node, "create")
    seen, states = set(), []
    for turn in range(3):
        tenant.server = node
        late = tenant.create("late")
        made = console(node, "POST", "/domains", {"name": "late.test", "plan": "large"})
        alias = console(node, "POST", "/aliases", {"address": f"all@{tenant.name}", "destinations": [late["address"]]})
        ids = {late["username"], made["administrator"]["username"], Jmap(node, late).id, ("alias", alias["id"]),
               ("domain", made["domain"]["id"]), ("customer", console(node, "GET", "/customers/late.test")["id"])}
        for who in (tenant.ann, tenant.bob):
            jmap, dav = Jmap(node, who), Dav(node, who)
            ids.add((jmap.id, jmap.create("Mailbox", name="Late")["id"]))
            for number in range(2 + turn):
                ids.add((jmap.id, jmap.draft(who["address"], who["address"], "late")))
                dav.put(f"{dav.book}{number}.vcf", card(f"{turn}-{number}"))
            for state, token in (rest for owner, *rest in states if owner is who):
                assert jmap.error("Email/changes", sinceState=state) == "cannotCalculateChanges"
                assert refuses_token(dav, token)
            states.append((who, jmap("Email/get", ids=[])["state"], dav.sync(dav.book)[1]))
            assert dav.sync(dav.book, states[-1][2])[0] == {}
        assert not ids & seen
        seen |= ids
        stop_and_check(node)
        node = turn < 2 and start(repository.rebuild(f"restored{turn}"))


def test_a_restore_skips_the_margins_of_the_restores_since_its_backup(start, repository):
    node = start()
    tenant, seen = Tenant(node), []
    ann = tenant.ann

    def use(node):
        tenant.server, name = node, f"late{len(seen)}"
        for folder in ("INBOX", name):
            append(node, ann, folder, message(name))
        alias = console(node, "POST", "/aliases", {"address": f"{name}@{tenant.name}", "destinations": [ann["address"]]})
        found = folders(node, ann)
        seen.append((found["INBOX"][1][-1][0], found[name][0], int(alias["id"])))
        return repository(node, "create")["backup"]

    backups = [use(node)]
    for _ in range(2):
        purge(node, ann)
        repository(node, "restore", "--account", ann["address"])
        backups.append(use(node))
    # Behind two installations, onwards, behind two restores of everything, and into an abandoned branch.
    for turn, source in enumerate((0, 3, 0, 4)):
        node.stop()
        node = start(repository.rebuild(f"restored{turn}", "--backup", backups[source]))
        backups.append(use(node))
    for values in zip(*seen):
        assert list(values) == sorted(set(values))


@pytest.mark.tier("default", "any_driver")
def test_a_restore_in_place_duplicates_nothing(start, repository):
    node = start()
    ann = fill(node).ann
    def restore(*options):
        return repository(node, "restore", "--account", ann["address"], *options)["messages"]
    def undo(*ids):
        return node.command("history", "restore", ann["username"], *ids, "--json", check=False)
    repository(node, "create")
    append(node, ann, "Paid", message("later"))
    expunge(node, ann, "INBOX", "1:2")
    with mail.imap(node, ann) as client:
        assert client.delete("Invoices/Old")[0] == client.rename("Invoices", "Bills")[0] == client.select("Bills")[0] == "OK"
        assert client.uid("move", "1:3", "Paid")[0] == client.uid("move", "4", "Trash")[0] == "OK"
    deleted = call(node, ann, "GET", f"{home(ann)}/mail-history/messages")[1]["items"][0]["id"]
    before = folders(node, ann)
    assert restore("--dry-run") == 4 and folders(node, ann) == before
    assert [restore("--folder", "INBOX", "--beside", "Back"), restore(), restore()] == [3, 4, 0]
    assert [outcome(undo(*ids))["restored"] for ids in ([], [deleted])] == [0, 0]
    assert counts(node, ann) == {"INBOX": 3, "Back/INBOX": 3, "Bills": 37, "Bills/Old": 1, "Paid": 4}
    assert "Invoices" not in folders(node, ann)
    outcome(undo("9999"), "unknown-message")
    stop_and_check(node)


def test_earlier_contacts_and_events_are_restored_beside(start, repository):
    node = start()
    ann = fill(node).ann
    dav, account = Dav(node, ann), ["--account", ann["address"]]
    dav.put(dav.book + "same.vcf", card("same"))
    dav.put(dav.book + "moved.vcf", card("moved"))
    repository(node, "create")
    dav.put(dav.book + "z.vcf", card("z", "Overwritten"))
    dav.put(dav.calendar + "e.ics", event("e", "SUMMARY:Overwritten"))
    assert dav("MOVE", dav.book + "moved.vcf", destination=dav.books + "collected/moved.vcf").status == 201
    result = repository(node, "restore", *account)
    assert (result["documents"], result["changed_documents"]) == (0, 2)
    runs = [repository(node, "restore", *account, "--beside", "Back", *more) for more in (["--dry-run"], [], [])]
    assert [one["documents"] for one in runs] == [2, 2, 0]
    assert dav.sync(dav.books + "Back-default/")[0] == {"z.vcf": True} and "Back-default" in dav.find(dav.books)
    paths = [dav.books + "Back-default/z.vcf", dav.calendars + "Back-default/e.ics", dav.book + "z.vcf"]
    assert [dav("GET", path).text for path in paths] == [card("z"), event("e"), card("z", "Overwritten")]


@pytest.mark.tier("full", "cluster")
def test_an_account_returns_to_a_shard_on_other_nodes(tmp_path, repository):
    # With four nodes, each one lacks a shard.
    cluster = Cluster(tmp_path, nodes=4, shards=1, demo=False)
    try:
        ann = fill(cluster.start().settle()).ann
        append(cluster, ann, "Large", *(message("large", 3 * MIB) for _ in range(3)))
        before, name = folders(cluster, ann), clustered.group_of(cluster, ann)

        def outsider():
            [group] = (group for group in cluster.status()["groups"] if group["group"] == name)
            members = [one["node"] for one in group["members"]]
            return next((node for number, node in enumerate(cluster.nodes, 1) if number not in members), None)

        node = wait_for(outsider, "a node without the shard", clustered.RECONCILE_SECONDS_MAX)
        repository(node, "create")
        purge(node, ann)
        assert repository(node, "restore", "--account", ann["address"])["messages"] == 47
        assert clustered.group_of(cluster, ann) == name and (node.data / "backup").exists()
        assert all(folders(one, ann) == before for one in cluster.nodes)
        clustered.equal(cluster)
    finally:
        cluster.stop()
