"""Tests backups and restores on one node: content, UIDs, rights, damage and interruptions."""

import json
import os
import re
import shlex
import shutil
import signal
import subprocess
import time

import pytest

import mail
from api import metrics
from backups import Repository, append, contents, expunge, flip, folders, message, outcome, program
from clock import Clock, check
from conftest import needs
from dav import Dav, card, event
from jmap import Jmap
from mail import wait_for
from nodes import PROGRAM, Node, free_port
from reference import ROOT
from s3 import S3
from tenants import Tenant, call, console

pytestmark = pytest.mark.tier("full", "any_driver", "slow")

MIB = 1 << 20
# Deleted mail stays in the history, and thus in new backups.
NO_HISTORY = '[storage]\nhistory_retention = "0s"\n'


@pytest.fixture
def repository(tmp_path):
    return Repository(tmp_path)


@pytest.fixture
def start(tmp_path):
    """Starts a new node, or one that was restored."""
    started = []

    def run(node=None, **options):
        if node is None:
            (tmp_path / f"node{len(started)}").mkdir()
            node = Node(tmp_path / f"node{len(started)}", shards=2, demo=False, **options)
        started.append(node)
        return node.start()

    yield run
    for node in started:
        node.stop()
    shutil.rmtree(tmp_path)


def fill(node):
    tenant = Tenant(node)
    twice = message("twice")
    append(node, tenant.ann, "INBOX", message("one"), twice, twice, flags=r"(\Seen $Work)")
    append(node, tenant.ann, "Invoices", *(message(f"invoice {n}") for n in range(40)), flags=r"(\Flagged)")
    append(node, tenant.ann, "Invoices/Old", message("large", MIB))
    append(node, tenant.bob, "INBOX", message("for bob"))
    dav = Dav(node, tenant.ann)
    dav.put(dav.book + "z.vcf", card("z"))
    dav.put(dav.calendar + "e.ics", event("e"))
    return tenant


def test_everything_returns_and_no_identifier_is_used_twice(start, repository):
    node = start()
    tenant = fill(node)
    ann, dkim = tenant.ann, console(node, "GET", f"/domains/{tenant.name}/dkim")
    before = {who["address"]: folders(node, who) for who in (ann, tenant.bob)}
    assert repository(node, "create")["messages"] == 45
    assert not any(b"invoice" in path.read_bytes() or not path.read_bytes().startswith(b"age-encryption.org/v1")
                   for path in repository.path.glob("*/*"))

    def deliver(to):
        append(to, ann, "INBOX", message("later"))
        append(to, ann, "Later", message("later"))
        found, jmap = folders(to, ann), Jmap(to, ann)
        ids = set(jmap("Email/query", filter={"subject": "later"})["ids"])
        return found["INBOX"][1][-1][0], found["Later"][0], ids, jmap("Email/get", ids=[])["state"]

    lost_uid, lost_validity, lost_ids, lost_state = deliver(node)
    with mail.imap(node, ann) as client:
        modseq = re.search(rb"HIGHESTMODSEQ (\d+)", client.status("INBOX", "(HIGHESTMODSEQ)")[1][0])[1].decode()
    assert "already holds a node" in repository.offline("restore", "--all", data=node.data, code="invalid-argument")["error"]
    node.stop()

    first = start(repository.rebuild("first"))
    assert {who["address"]: folders(first, who) for who in (ann, tenant.bob)} == before
    assert [key["selector"] for key in items(console(first, "GET", f"/domains/{tenant.name}/dkim"))] \
        == [key["selector"] for key in items(dkim)]
    dav = Dav(first, ann)
    assert (dav("GET", dav.book + "z.vcf").text, dav("GET", dav.calendar + "e.ics").text) == (card("z"), event("e"))
    with mail.imap(first, ann) as client:
        client.enable("QRESYNC")
        client.select("INBOX")
        client.uid("fetch", f"1:{lost_uid} (FLAGS) (CHANGEDSINCE {modseq} VANISHED)")
        assert client.response("VANISHED")[1] == [f"(EARLIER) {lost_uid}".encode()]
    uid, validity, ids, _ = deliver(first)
    assert uid > lost_uid + 1_000_000 and validity > lost_validity and len(ids) == 2 and not ids & lost_ids
    assert "cannotCalculateChanges" in str(Jmap(first, ann).error("Email/changes", sinceState=lost_state))
    first.stop()
    assert first.command("check", check=False).returncode == 0

    second = start(repository.rebuild("second"))
    assert deliver(second)[0] > uid
    second.stop()
    renewed = folders(start(repository.rebuild("renewed", "--new-uidvalidity")), ann)
    for name, (old_validity, messages) in before[ann["address"]].items():
        assert renewed[name][0] > max(old_validity, lost_validity) and renewed[name][1] == messages


def test_the_history_and_an_import_go_on_after_a_disaster(start, repository, tmp_path):
    node, maildir = start(), tmp_path / "Maildir"
    ann = Tenant(node).ann
    for part in ("cur", "new", "tmp"):
        (maildir / part).mkdir(parents=True)
    (maildir / "dovecot-uidlist").write_text("3 V3000000000 N5\n")

    def copy(to, *uids):
        for uid in uids:
            (maildir / f"cur/{uid}.host:2,S").write_bytes(message(f"old {uid}"))
            with (maildir / "dovecot-uidlist").open("a") as listed:
                listed.write(f"{uid} Pid-{uid} :{uid}.host\n")
        to.command("import", "dovecot", str(maildir), "--account", ann["address"])

    def unique_ids(of):
        client = mail.pop3(of, ann)
        ids = [line.split()[1] for line in client.uidl()[1]]
        client.quit()
        return ids

    # The import replaces this INBOX, because it has assigned a UID.
    append(node, ann, "INBOX", message("before the import"), flags="(Label)")
    expunge(node, ann, "INBOX", "1")
    copy(node, 2, 3, 4)
    expunge(node, ann, "INBOX", "3")
    before = folders(node, ann)
    repository(node, "create")
    node.stop()

    restored = start(repository.rebuild("restored"))
    assert folders(restored, ann) == before and before["INBOX"][0] == 3_000_000_000
    assert unique_ids(restored) == [b"id-2", b"id-4"]
    copy(restored, 5)
    assert outcome(restored.command("history", "restore", ann["username"], "--json"))["restored"] == 2
    found = [(uid > 1_000_000, re.search(rb"Subject: (.*)\r", body)[1]) for uid, _, _, body in folders(restored, ann)["INBOX"][1]]
    assert sorted(found) == [(False, b"old 2"), (False, b"old 4"), (True, b"before the import"), (True, b"old 3"), (True, b"old 5")]
    assert b"id-5" in unique_ids(restored)
    restored.stop()
    assert restored.command("check", check=False).returncode == 0

    # Regression: both restores chose the same UIDVALIDITY, because the imported one is ahead of the clock.
    validities = [before["INBOX"][0]]
    for name in ("first", "second"):
        time.sleep(1)
        validities.append(folders(start(repository.rebuild(name, "--new-uidvalidity")), ann)["INBOX"][0])
    assert validities == sorted(set(validities))


def items(response):
    return response["items"] if isinstance(response, dict) else response


def test_mail_is_restored_in_place_and_beside(start, repository):
    node = start()
    tenant = fill(node)
    ann, account = tenant.ann, ["--account", tenant.ann["address"]]
    before = contents(node, ann)
    repository(node, "create")
    expunge(node, ann, "INBOX", "1:2")
    expunge(node, ann, "Invoices", "1:*")
    with mail.imap(node, ann) as client:
        assert client.delete("Invoices/Old")[0] == "OK"
    dav = Dav(node, ann)
    assert dav("DELETE", dav.book + "z.vcf").status == 204

    listed = repository(node, "browse", ann["address"], "--folder", "Invoices", "--before", 4)
    assert [(one["uid"], one["subject"]) for one in listed["items"]] == [(n + 1, f"invoice {n}") for n in (2, 1, 0)]
    assert repository(node, "restore", *account, "--folder", "Invoices", "--uid", 2)["messages"] == 1
    [(uid, _, _, body)] = folders(node, ann)["Invoices"][1]
    assert uid == 41 and b"invoice 1\r\n" in body
    result = repository(node, "restore", *account, "--folder", "Invoices")
    assert (result["messages"], result["present"]) == (40, 1) and len(contents(node, ann)["INBOX"]) == 1
    result = repository(node, "restore", *account)
    assert (result["messages"], result["documents"]) == (2, 1) and contents(node, ann) == before
    assert dav("GET", dav.book + "z.vcf").text == card("z")
    assert repository(node, "restore", *account)["messages"] == 0

    repository(node, "restore", *account, "--beside", "Back")
    assert contents(node, ann) == before | {f"Back/{name}": messages for name, messages in before.items()}
    repository(node, "restore", *account, "--folder", "INBOX", "--into", tenant.bob["address"], "--beside", "Ann")
    assert contents(node, tenant.bob)["Ann/INBOX"] == before["INBOX"]
    for wrong in (["--folder", "None"], ["--folder", "INBOX", "--uid", 99], ["--backup", "../x"]):
        repository(node, "restore", *account, *wrong, code="not-in-backup")
    repository(node, "restore", "--account", f"nobody@{tenant.name}", code="not-in-backup")
    node.stop()
    assert node.command("check", check=False).returncode == 0


def test_a_purged_customer_returns_with_what_the_operator_imposed(start, repository):
    node = start()
    tenant = Tenant(node)
    node.command("customer", "change", tenant.name, "--extra-mailboxes", "3")
    node.command("domain", "create", "second.test", "--customer", tenant.name)
    node.command("account", "disable", tenant.ann["address"])
    assert call(node, tenant.admin, "PATCH", f"/accounts/{tenant.bob['address']}", {"disabled": True})[0] == 200
    repository(node, "create")
    for name in "second.test", tenant.name:
        node.command("domain", "delete", name, "--confirm", name, "--purge")
    for name in tenant.name, "second.test":
        repository(node, "restore", "--domain", name)
    customer = console(node, "GET", f"/customers/{tenant.name}")
    assert (customer["extra_mailboxes"], customer["domain_names"]) == (3, [tenant.name, "second.test"])
    accounts = [console(node, "GET", f"/accounts/{who['address']}") for who in (tenant.ann, tenant.bob)]
    assert [(one["disabled"], one["imposed"]) for one in accounts] == [(True, ["login"]), (True, [])]


@pytest.mark.parametrize("kind", ["customer", "domain"])
def test_a_purged_domain_returns_with_its_suspension_and_its_mail(start, repository, kind):
    node = start()
    tenant = fill(node)
    ann = {**tenant.ann, "username": tenant.ann["address"]}
    before = contents(node, ann)
    node.command(kind, "suspend", tenant.name)
    repository(node, "create")
    node.command("domain", "delete", tenant.name, "--confirm", tenant.name, "--purge")
    repository(node, "restore", "--domain", tenant.name)
    assert console(node, "GET", f"/domains/{tenant.name}")["domain"]["suspended"]
    node.command(kind, "resume", tenant.name)
    assert contents(node, ann) == before


def test_a_purged_domain_returns_but_not_to_the_new_holder_of_an_address(start, repository):
    node = start()
    tenant = fill(node)
    ann, bob = ({**who, "username": who["address"]} for who in (tenant.ann, tenant.bob))
    # The older alias names the newer one.
    console(node, "POST", "/aliases", {"address": f"team@{tenant.name}", "destinations": [ann["username"]]})
    console(node, "POST", "/aliases", {"address": f"inner@{tenant.name}", "destinations": [tenant.bob["username"]]})
    console(node, "PATCH", f"/aliases/team@{tenant.name}", {"add": [f"inner@{tenant.name}"]})
    before = [contents(node, who) for who in (ann, bob)]
    node.command("domain", "permissions", tenant.name, "--forward-outside", "no")
    permissions = console(node, "GET", f"/domains/{tenant.name}/permissions")
    repository(node, "create")
    node.command("domain", "delete", tenant.name, "--confirm", tenant.name)
    assert "deleted restore" in repository(node, "restore", "--domain", tenant.name, code="invalid-argument")["error"]
    node.command("deleted", "purge", "domain", tenant.name, "--yes")
    assert repository(node, "restore", "--domain", tenant.name)["messages"] == 45
    assert console(node, "GET", f"/domains/{tenant.name}/permissions") == permissions
    assert [contents(node, who) for who in (ann, bob)] == before
    assert repository(node, "restore", "--domain", tenant.name)["messages"] == 0
    with mail.lmtp(node) as client:
        client.sendmail("a@elsewhere.test", [f"team@{tenant.name}"], message("to the team"))
    assert len(contents(node, bob)["INBOX"]) == 2

    username = console(node, "GET", f"/accounts/{bob['address']}")["username"]
    node.command("account", "delete", username, "--confirm", username)
    stranger = tenant.create("bob")
    [problem] = repository(node, "restore", "--domain", tenant.name, code="damaged")["problems"]
    assert "belongs to another account" in problem["reason"] and contents(node, stranger) == {}


def test_a_purged_domain_is_not_restored_to_another_customer(start, repository):
    node = start()
    tenant = Tenant(node)
    append(node, tenant.ann, "INBOX", message("private"))
    repository(node, "create")

    def recreate(*options):
        node.command("domain", "delete", tenant.name, "--confirm", tenant.name, "--purge")
        if "--customer" in options:
            node.command("customer", "create", options[1], "--plan", "large")
        node.command("domain", "create", tenant.name, *options)

    for options in ("--plan", "large"), ("--customer", "stranger"):
        recreate(*options)
        for what in ("--domain", tenant.name), ("--account", tenant.ann["address"]):
            assert "another customer" in repository(node, "restore", *what, code="invalid-argument")["error"]
        assert node.command("account", "show", tenant.ann["address"], check=False).returncode != 0
    recreate("--customer", tenant.name)
    assert repository(node, "restore", "--account", tenant.ann["address"])["messages"] == 1


def test_a_purged_account_returns_with_its_settings_and_restrictions(start, repository, tmp_path):
    node = start()
    tenant = fill(node)
    bob, path = tenant.bob, f"/accounts/{tenant.bob['address']}"
    console(node, "PUT", f"{path}/addresses/{bob['address']}/bcc", {"to": [tenant.ann["username"]]})
    console(node, "PATCH", f"{path}/permissions", {"forward_outside": False})
    console(node, "PATCH", f"{path}/preferences", {"language": "fr"})
    (tmp_path / "prices.txt").write_text("an attachment of auto-replies")
    node.command("account", "file", "add", bob["address"], str(tmp_path / "prices.txt"))
    def settings():
        return [console(node, "GET", path)["addresses"], node.command("account", "file", "list", bob["address"]).stdout,
                            *(console(node, "GET", f"{path}/{part}") for part in ("permissions", "preferences"))]
    before = settings()
    repository(node, "create")
    node.command("account", "delete", bob["username"], "--confirm", bob["username"], "--purge")
    for _ in range(2):
        repository(node, "restore", "--account", bob["address"])
        assert settings() == before


def test_an_owner_reaches_only_the_own_mail(start, repository):
    node = start(config=repository.settings())
    tenant = fill(node)
    ann, bob = tenant.ann, tenant.bob
    base = f"/accounts/{ann['username']}/storage/backups"

    def finish(who, base, action, body):
        status, job = call(node, who, "POST", f"{base}/{action}", body)
        assert status == 200, job
        def look():
            return call(node, who, "GET", f"{base}/jobs/{job['id']}")[1]
        return wait_for(lambda: (now := look())["state"] in ("done", "failed") and now, "the end of the job", 60)

    node.command("backup", "create")
    listed = call(node, ann, "GET", base)[1]
    assert [(one["messages"], one["accounts"]) for one in listed["items"]] == [(0, 0)]
    assert listed["jobs"] == [] and listed["repository"] is None
    assert len(finish(ann, base, "browse", {"folder": "Invoices"})["result"]["items"]) == 40
    job = finish(ann, base, "restore", {"folder": "INBOX", "beside": "Back"})
    assert job["state"] == "done" and len(contents(node, ann)["Back/INBOX"]) == 3
    for body in ({"account": bob["address"]}, {"into": bob["address"]}, {"domain": tenant.name},
                 {"location": {"repository": "/tmp"}}, {"location": {"key_file": "/etc/passwd"}}):
        assert [call(node, who, "POST", f"{base}/restore", body)[0] for who in (ann, tenant.admin)] == [403, 403]
    assert call(node, ann, "POST", f"{base}/browse", {"account": bob["address"]})[0] == 403
    assert call(node, bob, "GET", f"/accounts/{bob['username']}/storage/backups/jobs/{job['id']}")[0] == 404

    console(node, "PATCH", f"/accounts/{ann['username']}", {"quota": 3 * MIB // 2})
    job = finish(ann, base, "restore", {"beside": "Again"})
    assert job["state"] == "failed" and "quota" in job["result"]["problems"][0]["reason"]
    repository.key.rename(repository.folder / "moved")
    assert str(repository.folder) not in json.dumps([finish(ann, base, "browse", {}), call(node, ann, "GET", base)])


def test_the_audit_log_names_the_mail_that_an_operator_reaches(start, repository):
    node = start(config=repository.settings())
    tenant = fill(node)
    ann, bob, cy = tenant.ann, tenant.bob, tenant.create("cy")
    operator = {"username": "second", "password": console(node, "POST", "/operators", {"username": "second"})["password"]}
    node.command("backup", "create")
    for action, body in [("browse", {"account": cy["address"]}), ("browse", {"account": "purged@example.org"}),
                         ("restore", {"account": ann["address"], "into": bob["address"]})]:
        assert call(node, operator, "POST", f"/backups/{action}", body)[0] == 200
    def seen(who):
        return [one["action"] for one in call(node, who, "GET", f"/accounts/{who['username']}/history")[1]["items"]
                            if one["actor"] == operator["username"]]
    assert [seen(who) for who in (cy, ann, bob)] == [["account.open"], ["account.open"], ["account.contents"]]
    assert "read purged@example.org" in json.dumps(console(node, "GET", "/audit"))


def test_damage_is_named_never_restored_and_healed(start, repository):
    node = start()
    tenant = fill(node)
    ann, before = tenant.ann, contents(node, tenant.ann)
    first = repository(node, "create")["backup"]
    old = repository.objects("packs")
    append(node, ann, "New", message("new", MIB // 4))
    repository(node, "create")
    *_, rows, blobs = sorted(repository.objects("packs") - old, key=lambda path: path.stat().st_size)

    for path in sorted(repository.objects("packs") | repository.objects("index")):
        name, content = f"{path.parent.name}/{path.name}", path.read_bytes()
        # The second backup no longer needs all packs of the first.
        writer = first if path.name in {pack.name for pack in old} else "latest"
        for harm in (flip, os.unlink):
            harm(path)
            problems = repository.offline("verify", "--backup", writer, code="damaged")["problems"]
            assert name in [problem["object"] for problem in problems]
            path.write_bytes(content)
    manifest = repository.path / "backups" / first
    flip(manifest)
    assert f"backups/{first} is corrupt" in repository(node, "verify", "--backup", first, code="damaged")["error"]
    assert "--forget" in repository(node, "prune", code="damaged")["error"] and old < repository.objects("packs")
    flip(manifest)

    flip(rows)
    repository(node, "restore", "--account", ann["address"], code="damaged")
    flip(rows)
    flip(blobs)
    [problem] = repository(node, "verify", code="damaged")["problems"]
    assert problem["object"] == f"packs/{blobs.name}" and ann["address"] in problem["reason"]
    assert [one["state"] for one in repository(node, "list")] == ["damaged", "unverified"]
    result = repository(node, "restore", "--account", ann["address"], "--beside", "Back", code="damaged")
    assert "New, UID 1" in result["problems"][1]["object"]
    assert {name[5:]: found for name, found in contents(node, ann).items() if name.startswith("Back/")} == before
    data = repository.folder / "partial"
    repository.offline("restore", "--all", data=data, code="damaged")
    assert not (data / "store").exists()
    data.mkdir(exist_ok=True)
    partial = Node(data, demo=False)
    assert repository.offline("restore", "--all", "--allow-missing", data=partial.data)["problem_count"] == 1
    with mail.imap(start(partial), ann) as client:
        assert len(mail.bodies(client, "Invoices")) == 40
        client.select("New")
        assert client.fetch("1", "(BODY.PEEK[])")[0] == "NO"

    damaged = repository(node, "list")[0]["id"]
    max(old, key=lambda path: path.stat().st_size).unlink()
    repository(node, "create")
    for backup in (first, damaged, repository(node, "list")[0]["id"]):
        repository(node, "verify", "--backup", backup)
    repository(node, "prune")
    assert not blobs.exists() and not repository.objects("damaged")
    repository(node, "verify")


def test_keys_are_checked_before_anything_is_written(start, repository, tmp_path):
    node = start()
    fill(node)
    repository(node, "create")
    size, place, other = repository.size(), ["--repository", str(repository.path)], tmp_path / "other.key"
    assert program("backup", "key", other).returncode == 0 and other.stat().st_mode & 0o077 == 0
    assert "exists" in program("backup", "key", other).stderr
    for options, words in [(["--key-file", str(other)], "another key"), (["--no-encryption"], "is encrypted"), ([], "no key")]:
        for command in (["create"], ["list"], ["verify"], ["prune"]):
            done = node.command("backup", *command, *place, *options, check=False)
            assert done.returncode == 1 and words in done.stderr, done.stderr
    assert repository.size() == size
    plain = ["--repository", str(tmp_path / "plain")]
    node.command("backup", "create", *plain, "--no-encryption")
    node.command("backup", "verify", *plain, "--no-encryption")
    assert "not encrypted" in node.command("backup", "create", *plain, *repository.options[2:], check=False).stderr
    assert "backup.repository" in node.command("backup", "create", check=False).stderr


@needs("age", "zstd")
def test_standard_tools_read_a_pack(start, repository):
    node, text = start(), message("plain")
    append(node, Tenant(node).ann, "INBOX", text)
    repository(node, "create")
    def read(path):
        return subprocess.run(f"age -d -i {repository.key} {path} | zstd -d", shell=True, capture_output=True).stdout
    assert sum(text in read(path) for path in repository.objects("packs")) == 1


def test_a_second_backup_writes_only_what_changed(start, repository, tmp_path):
    # The samples of the import would be a change between the backups.
    node = start(config="[filter]\nlearn_ham = false\n")
    ann = Tenant(node).ann
    (tmp_path / "mbox").write_bytes(b"".join(b"From a Sat Jan  3 01:05:34 2026\n" + message(n, 8000).replace(b"\r", b"") + b"\n"
                                             for n in range(3000)))
    node.command("import", "mbox", "--account", ann["address"], str(tmp_path / "mbox"), "--mailbox", "INBOX")
    first = repository(node, "create")["written_bytes"]
    assert first > 3000 * 6000
    append(node, ann, "INBOX", *(message(n, 8000) for n in range(10)))
    expunge(node, ann, "INBOX", ",".join(map(str, range(7, 3000, 300))))
    with mail.imap(node, ann) as client:
        client.select("INBOX")
        client.uid("store", ",".join(map(str, range(150, 3000, 300))), "+flags", r"(\Seen)")
    assert repository(node, "create")["written_bytes"] < first / 20
    with mail.imap(node, ann) as client:
        assert client.rename("INBOX", "Moved")[0] == "OK"
    shutil.rmtree(node.data / "backup")
    assert repository(node, "create")["written_bytes"] < first / 10
    assert repository(node, "verify")["messages"] == 3000


def kill_when(node, repository, command, has_begun):
    """Lets the node run in short steps, and kills it in the first state that fits."""
    client = subprocess.Popen([PROGRAM, "backup", *command, *repository.options, "--data", node.data],
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    end = time.monotonic() + 120
    while True:
        node.process.send_signal(signal.SIGSTOP)
        if has_begun() or client.poll() is not None or time.monotonic() > end:
            break
        node.process.send_signal(signal.SIGCONT)
        time.sleep(0.001)
    node.kill()
    assert client.wait(30) == 1 and repository.objects("locks"), "the job was not interrupted"


def test_a_kill_during_a_backup_or_a_prune_damages_nothing(start, repository):
    node = start(config=NO_HISTORY)
    ann = fill(node).ann
    first = repository(node, "create")["backup"]
    append(node, ann, "Bulk", *(message(n, MIB) for n in range(36)))
    def finished():
        return {path for path in repository.objects("packs") if not path.suffix}
    old = finished()
    # Each shard has packs of its own, and a small one can be finished before the first with mail.
    kill_when(node, repository, ["create"], lambda: any(path.stat().st_size > MIB for path in finished() - old))
    assert [one["id"] for one in repository.offline("list")] == [first]
    repository.offline("verify")
    second = repository(start(node), "create")
    assert second["written_bytes"] < 24 * MIB

    expunge(node, ann, "Bulk", ",".join(str(uid) for uid in range(1, 37) if uid % 3))
    wanted, size = contents(node, ann), repository.size()
    last = repository(node, "create")["backup"]
    old = finished()
    kill_when(node, repository, ["prune"], lambda: finished() - old)
    repository.offline("verify", "--backup", last)
    repository(start(node), "prune")
    assert [one["id"] for one in repository(node, "list")] == [last] and repository.size() < size / 2
    assert {path.name for path in repository.objects("packs")} == {path.name for path in repository.objects("index")}
    assert contents(start(repository.rebuild("restored")), ann) == wanted

    lock = repository.path / "locks" / "0123456789abcdef.shared"
    lock.touch()
    repository(node, "prune", code="backup-busy")
    os.utime(lock, (0, time.time() - 3600))
    repository(node, "prune")
    assert not repository.objects("locks")


@pytest.mark.skipif(os.geteuid() != 0, reason="mounting needs root")
@needs("mount", "umount")
def test_a_full_target_fails_clearly_and_can_be_pruned(start, repository):
    repository.path.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=3m", "tmpfs", repository.path], check=True)
    try:
        node = start()
        ann = fill(node).ann
        first = repository(node, "create")["backup"]
        append(node, ann, "Bulk", *(message(n, MIB) for n in range(4)))
        assert "is full" in repository(node, "create", code="repository-full")["error"]
        assert repository(node, "verify")["backup"] == first
        with pytest.raises(OSError):
            (repository.path / "filler").write_bytes(bytes(3 * MIB))
        repository(node, "prune")
        (repository.path / "filler").unlink()
        subprocess.run(["mount", "-o", "remount,size=20m", repository.path], check=True)
        repository(node, "create")
        assert repository(node, "verify")["messages"] == 49
    finally:
        subprocess.run(["umount", repository.path], check=True)


@needs("gcc")
def test_the_schedule_verifies_prunes_and_reports(start, repository, tmp_path):
    clock = Clock(tmp_path)
    time_of_day = time.strftime("%H:%M", time.gmtime(time.time() - 3600))
    node = start(config=repository.settings(f'time = "{time_of_day}"\nkeep_daily = 2\nkeep_weekly = 0'),
                 environment=clock.environment)
    for day in range(3):
        clock.advance(day)
        def done():
            return metrics(node).get('estafette_backup_jobs_total{kind="scheduled",result="done"}') == day + 1
        wait_for(done, "the scheduled backup", 90)
    listed = console(node, "GET", "/backups")
    assert [(one["scheduled"], one["state"]) for one in listed["items"]] == [(True, "verified")] * 2
    newest = listed["items"][0]["time_ms"]
    assert 0 < listed["next_ms"] - newest < 86_400_000
    node.stop()
    name = "estafette_backup_last_verified_timestamp_seconds"
    start(node)
    wait_for(lambda: metrics(node).get(name) == newest // 1000, "the gauge", 90)
    assert console(node, "GET", "/backups")["jobs"] == []


def test_a_new_installation_leaves_the_old_backups_alone(start, repository):
    """Regression: its first scheduled backup was empty, became the newest, and displaced that of the day."""
    old = start()
    fill(old)
    saved = repository(old, "create")["backup"]
    old.stop()
    new = start(config=repository.settings('time = "00:00"'))
    [job] = wait_for(lambda: [job for job in console(new, "GET", "/backups")["jobs"] if job["state"] in ("done", "failed")], "the job", 60)
    assert "backups of another cluster" in job["error"]
    for command in "create", "prune":
        repository(new, command, code="repository-unconfirmed")
    assert [one["id"] for one in repository.offline("list")] == [saved]
    new.stop()
    restored = repository.rebuild("restored")
    restored.config_file.write_text(restored.config_file.read_text() + repository.settings('time = "00:00"'))
    start(restored)
    wait_for(lambda: metrics(restored).get('estafette_backup_jobs_total{kind="scheduled",result="done"}'), "the backup", 60)


def test_an_empty_repository_is_an_error_until_it_is_adopted(start, repository, tmp_path):
    node = start(config=repository.settings())
    fill(node)
    saved = repository(node, "create")["backup"]
    node.stop()
    # The volume is not mounted.
    repository.path.rename(tmp_path / "volume")
    start(node)
    assert "mounted" in repository(node, "create", code="repository-unconfirmed")["error"]
    assert "mounted" in node.command("backup", "list", check=False).stderr and not repository.path.exists()
    assert check(node, "backup-repository")["status"] == "failed"
    (tmp_path / "volume").rename(repository.path)
    assert [one["id"] for one in repository(node, "list")] == [saved]

    shutil.rmtree(repository.path)
    assert node.command("backup", "adopt", check=False).returncode != 0, "the command asks first"
    node.command("backup", "adopt", "--yes")
    repository(node, "create")
    assert check(node, "backup-repository")["status"] == "passed"

    successor = start(config=repository.settings())
    successor.command("backup", "adopt", "--yes")
    repository(successor, "create")
    assert "another cluster has adopted it" in repository(node, "create", code="repository-unconfirmed")["error"]


@needs("weed", "openssl")
def test_s3(start, tmp_path):
    secure = free_port("127.0.0.1")
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", "key.pem", "-out", "cert.pem", "-subj", "/CN=s3",
                    "-addext", "subjectAltName=IP:127.0.0.1", "-addext", "basicConstraints=CA:FALSE"],
                   cwd=tmp_path, check=True, capture_output=True)
    with S3(tmp_path, f"-s3.port.https={secure}", "-s3.cert.file=cert.pem", "-s3.key.file=key.pem") as s3:
        repository, secret = Repository(tmp_path, "s3://mail/site one"), s3.secret_file
        node = start(config=f'{NO_HISTORY}[egress]\nca = "{tmp_path}/cert.pem"\n' + repository.settings(
            f'time = ""\ns3_endpoint = "https://127.0.0.1:{secure}"\ns3_access_key_id = "access"\ns3_secret_key_file = "{secret}"'))
        ann = fill(node).ann
        repository(node, "create")
        expunge(node, ann, "Invoices/Old", "1")
        wanted = folders(node, ann)
        repository(node, "create")
        assert repository(node, "prune")["deleted_bytes"] > MIB // 2
        assert repository(node, "verify")["messages"] == 44
        assert folders(start(repository.rebuild("restored", "--config", node.config_file)), ann) == wanted
        plain, untrusted = tmp_path / "plain.toml", tmp_path / "untrusted.toml"
        plain.write_text(node.config_file.read_text().replace(f"https://127.0.0.1:{secure}", s3.endpoint))
        untrusted.write_text(node.config_file.read_text().replace(f"{tmp_path}/cert.pem", ""))
        assert len(outcome(program("backup", "list", "--config", plain, "--json"))) == 1
        assert "certificate" in program("backup", "list", "--config", untrusted).stderr
        assert "NoSuchBucket" in node.command("backup", "list", "--repository", "s3://none", check=False).stderr
        secret.write_text("wrong")
        assert "SignatureDoesNotMatch" in repository(node, "create", code="backup-failed")["error"]


@pytest.mark.tier("default", "any_driver", "slow")
def test_the_commands_of_the_guide(start, tmp_path):
    node = start()
    console(node, "POST", "/domains", {"name": "example.org", "plan": "large"})
    ann, bob = ({"username": address, "password": console(node, "POST", "/accounts", {"address": address})["password"]}
                for address in ("ann@example.org", "bob@example.org"))
    append(node, ann, "Invoices", message("one"), message("two"))
    before = contents(node, ann)
    text = (ROOT / "docs/guides/backup.md").read_text()
    for path, own in [("/var/lib/estafette", node.data), ("/etc/estafette/estafette.toml", node.config_file), ("/mnt/backup", tmp_path)]:
        text = text.replace(path, str(own))
    blocks = re.findall(r"^```(\w+)\n(.*?)^```", text, re.M | re.S)
    [settings] = (body for kind, body in blocks if kind == "toml")
    for line in (line for kind, body in blocks if kind == "sh" for line in body.splitlines()):
        if line == "systemctl restart estafette":
            node.stop()
            node.config_file.write_text(node.config_file.read_text() + settings + 'time = ""\ninterval = "0s"\n')
        elif line.endswith("--uid 2"):
            expunge(node, ann, "Invoices", "1:*")
        elif line.startswith("estafette backup list --config"):
            assert contents(node, ann)["Restored/Invoices"] == contents(node, bob)["Ann/Invoices"] == before["Invoices"]
            key = (node.data / "backup.key").read_bytes()
            node.kill()
            shutil.rmtree(node.data)
            node.data.mkdir()
            (node.data / "backup.key").write_bytes(key)
        if line.startswith("systemctl"):
            node.start()
            continue
        name, *arguments = shlex.split(line)
        done = subprocess.run([PROGRAM, *arguments], env=os.environ | {"ESTAFETTE_DATA": str(node.data)}, capture_output=True, text=True)
        assert name == "estafette" and done.returncode == 0, (line, done.stdout, done.stderr)
        print(line, done.stdout, sep="\n")
    assert contents(node, ann) == before and len(outcome(node.command("backup", "list", "--json"))) == 1


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can change the owner of a file")
def test_commands_of_root_leave_the_data_directory_to_its_owner(start, repository, tmp_path):
    node, owner = start(), (4321, 4322)
    repository(node, "create")
    node.stop()
    def owner_of(path):
        return (path.lstat().st_uid, path.lstat().st_gid)
    def strays(data):
        return [path for path in data.rglob("*") if owner_of(path) != owner and not path.name.endswith("link")]
    (empty := tmp_path / "empty").mkdir()
    for path in [empty, node.data, *node.data.rglob("*")]:
        os.lchown(path, *owner)
    (outside := tmp_path / "outside").write_text("of root")
    (node.data / "symbolic-link").symlink_to(tmp_path)
    os.link(outside, node.data / "hard-link")
    node.command("check")
    assert strays(node.data) == []
    node.command("backup", "key", str(node.data / "backup.key"))
    assert strays(node.data) == []
    repository.offline("restore", "--all", data=empty)
    assert strays(empty) == []
    assert owner_of(outside)[0] == owner_of(repository.key)[0] == 0


def test_a_missing_folder_of_a_repository_is_named(start, tmp_path):
    repository = Repository(tmp_path, tmp_path / "unmounted" / "repository")
    error = repository(start(), "create", code="backup-failed")["error"]
    assert str(repository.path) in error and "locks/" not in error, error
