"""Tests the packs of the cold tier: how they are written, rewritten, repaired and erased."""

import subprocess
import time

import pytest

import mail
import store_files
from api import metrics
from backups import Repository, contents, expunge, folders, next_pass
from clustered import deliver, found, text
from cold import collect_garbage, move_out, tier
from cold_mail import (  # noqa: F401
    MIB,
    NO_HISTORY,
    UNAVAILABLE,
    assert_listed_locally,
    bucket,
    cold_rows,
    filled,
    is_readable,
    letters,
    listing,
    only,
    packs_of,
    purge,
    read,
    restart,
    s3,
    start,
    store,
    sweep,
    wait_store,
    with_attachment,
)
from imap_talk import Talk
from mail import wait_for
from tenants import Tenant
from whole_account import cli

pytestmark = pytest.mark.tier("full", "any_driver", "slow")


def test_mail_moves_on_schedule_and_the_quarantine_stays(start, bucket):
    node = start(move_after="0s", interval="1s")
    ann = Tenant(node).ann
    cli(node, "filter", "policy", "--account", ann["address"], "--mode", "quarantine", "--deny", "*@bad.test")
    with mail.smtp(node) as client:
        client.sendmail("a@bad.test", [ann["address"]], text("spam"))
    deliver(node, ann, text("ham"))
    wait_for(lambda: metrics(node).get("estafette_cold_messages"), "a pass")
    assert move_out(node)["messages"] == 1 and restart(node) == [1] and found(node, ann) == [text("ham")]


def test_no_message_makes_a_listing_or_a_search_need_the_bucket(start, bucket):
    """A message that the index or its summary cannot cover must stay local."""
    node = start()
    ann = Tenant(node).ann
    recipients = b"To: " + b",\r\n ".join(b"%x@example.org" % hash(str(number)) for number in range(5000)) + b"\r\n"
    store(node, ann, [*letters(), text("long", b"many words\r\n" * 500_000 + b"zqodd\r\n"), recipients + text("wide"),
                      text("one word", b"x" * 300 + b"zqodd" + b"y" * 300), *letters(1, MIB // 4)])
    before, status = dict(listing(node, ann)), move_out(node)
    assert status["messages"] >= 6 and restart(node) == [10 - status["messages"]] == [status["shards"][0]["kept_messages"]]
    assert_listed_locally(node, bucket, ann, before)


def test_nothing_moves_unless_its_pack_reads_back(start, bucket):
    node = start()
    tenant = filled(node)
    # With the status 200, the proxy acknowledges an upload and discards it.
    for fault in (403, "put"), (200, "put"), ("flip", "get"):
        with bucket.failing(*fault):
            status = tier(node, "run", succeeds=False)
        assert status["problems"] and status["messages"] == 0, fault
    collect_garbage(node)
    with bucket.failing(403):
        assert restart(node) == [6] and read(node, tenant.ann) == tenant.old
    wait_store(node, is_up=True)
    assert sweep(node)["messages"] == 6 and len(bucket.packs()) == 1


def test_a_node_stops_and_starts_while_the_store_stalls(start, bucket):
    node = start()
    tenant = filled(node)
    with bucket.failing("stall", "put"):
        tier(node, "run", "--no-wait")
        wait_for(lambda: only("put", bucket.requests), "the upload")
        node.stop()
    with bucket.failing("stall"):
        deliver(node.start(), tenant.bob, text("recent"))
        assert read(node, tenant.ann) == tenant.old
        node.stop()


def test_changes_during_an_upload_are_kept(start, bucket):
    node = start(NO_HISTORY)
    tenant = filled(node)
    with bucket.failing("stall", "put"), Talk(node, tenant.ann) as talk:
        tier(node, "run", "--no-wait")
        wait_for(lambda: only("put", bucket.requests), "the upload")
        talk.select("INBOX")
        for command in r"STORE 1 +FLAGS (\Deleted)", "STORE 2 +FLAGS (mine)", "COPY 3 Sent", "MOVE 4 Trash", "EXPUNGE":
            talk.ok(command)
        store(node, tenant.ann, tenant.old[4:5], "Again")
        before = folders(node, tenant.ann)
    move_out(node)
    assert restart(node) == [0] and folders(node, tenant.ann) == before


def test_a_legal_hold_keeps_the_pack_of_deleted_mail(start, bucket):
    node = start(NO_HISTORY)
    ann = filled(node).ann
    move_out(node)
    cli(node, "legal-hold", "place", ann["address"], "--reason", "a case")
    expunge(node, ann, "INBOX", "1:*")
    sweep(node)
    assert restart(node) == [0] and len(cli(node, "legal-hold", "search", ann["address"], "zqeven")) == 3
    cli(node, "legal-hold", "lift", ann["address"], "--yes")
    cli(node, "store", "compact")
    sweep(node)
    assert not bucket.packs()


def test_customers_with_the_same_message_are_independent(start, bucket):
    node = start()
    purged, kept, recent = (Tenant(node).ann for _ in range(3))
    messages = store(node, purged, store(node, kept, letters(2)))
    with Talk(node, recent) as talk:
        talk.append("INBOX", messages[0])
    move_out(node)
    (first,), (second,) = (packs_of(node, bucket, account) for account in (purged, kept))
    assert bucket.get(first)[-32:] != bucket.get(second)[-32:]
    purge(node, purged)
    wait_for(lambda: tier(node, "run") and list(bucket.packs()) == [second], "the deletion of the pack")
    assert restart(node) == [1] and read(node, kept) == messages
    with bucket.failing(403):
        assert read(node, recent) == messages[:1]


def test_sparse_and_small_packs_are_rewritten(start, bucket):
    node = start(NO_HISTORY)
    tenant = Tenant(node)
    large, small = store(node, tenant.ann, [with_attachment(200_000) for _ in range(10)]), []
    store(node, tenant.admin, letters())
    move_out(node)
    for _ in range(8):
        small += store(node, tenant.bob, letters(1))
        tier(node, "run")
    size = sum(bucket.packs().values())
    expunge(node, tenant.ann, "INBOX", "2:9")
    expunge(node, tenant.admin, "INBOX", "1:*")
    before = dict(listing(node, tenant.ann))
    status = sweep(node)
    assert status["packs"] == len(bucket.packs()) == 2 and status["bucket_bytes"] == sum(bucket.packs().values()) < size / 4
    collect_garbage(node)
    assert restart(node) == [0]
    assert_listed_locally(node, bucket, tenant.ann, before)
    assert (read(node, tenant.ann), read(node, tenant.bob)) == (large[::9], small)


def test_lost_packs_are_reported_and_their_mail_is_never_dropped(start, bucket):
    node = start()
    tenants = [filled(node) for _ in range(4)]
    move_out(node)
    restart(node)
    saved = {key: bucket.get(key) for tenant in tenants for key in packs_of(node, bucket, tenant.ann)}
    missing, damaged, short, swapped = saved
    bucket.delete(missing)
    assert tier(node, "run", succeeds=False)["unreadable_messages"] == 6
    bucket.damage(damaged)
    bucket.put(short, saved[short][:100])
    bucket.put(swapped, saved[missing])
    assert tier(node, "run", "--verify", succeeds=False)["unreadable_messages"] == 24
    assert tier(node, "run", succeeds=False)["unreadable_messages"] == 24 == metrics(node)["estafette_cold_unreadable_messages"]
    for tenant in tenants:
        with Talk(node, tenant.ann) as talk:
            assert talk.select("INBOX")[0] == 6 and talk.no("FETCH 1:* (BODY.PEEK[])", UNAVAILABLE) == []
    assert tier(node, "recall", succeeds=False)["messages"] == 24
    for key, content in saved.items():
        bucket.put(key, content)
    assert tier(node, "recall")["unreadable_messages"] == 0
    assert [read(node, tenant.ann) for tenant in tenants] == [tenant.old for tenant in tenants]


def test_a_truncated_pack_and_an_emptied_bucket_are_repaired(start, bucket, tmp_path):
    repository = Repository(tmp_path)
    node = start(repository.settings())
    ann = Tenant(node).ann
    messages = store(node, ann, [with_attachment(400_000) for _ in range(4)])
    repository(node, "create")
    move_out(node)
    [key] = bucket.packs()
    bucket.put(key, bucket.get(key)[:400_000])
    with Talk(node, ann) as talk:
        talk.select("INBOX", "EXAMINE")
        # The store refuses a range that begins after the end with the status 416.
        wait_for(lambda: time.sleep(0.5) or talk.command("FETCH 4 (BODY[])")[1].startswith(b"OK"), "the repair")
    move_out(node)
    for key in bucket.objects():
        bucket.delete(key)
    assert restart(node) == [0] and "cold-tier resume" in str(tier(node, "run", succeeds=False)["problems"])
    tier(node, "resume", succeeds=None)
    assert tier(node, "run")["unreadable_messages"] == 0 and read(node, ann) == messages


@pytest.mark.parametrize("finder", ["pass", "verify", "scrub", "reader", "restore"])
def test_a_pack_is_repaired_from_the_backup(start, bucket, tmp_path, finder):
    repository = Repository(tmp_path)
    node = start("" if finder == "restore" else repository.settings(), **{"interval": "1s", "scrub_interval": "2s"} if finder == "scrub" else {})
    tenant = filled(node)
    before = folders(node, tenant.ann)
    move_out(node)
    repository(node, "create")
    assert restart(node) == [0]
    for key in bucket.packs():
        (bucket.delete if finder in ("pass", "restore") else bucket.damage)(key)
    if finder == "restore":
        repository(node, "restore", "--account", tenant.ann["address"])
    else:
        if finder == "reader":
            is_readable(node, tenant.ann)
        elif finder != "scrub":
            tier(node, "run", *["--verify"] * (finder == "verify"))
        wait_for(lambda: metrics(node).get("estafette_cold_repaired_messages_total") == 6, "the repair", 60)
    assert folders(node, tenant.ann) == before
    tier(node, "run")
    assert tier(node, "run", "--verify")["messages"] == 6


def test_backups_hold_the_bytes_and_a_restored_node_has_its_own_prefix(start, bucket, tmp_path):
    node, repository = start(), Repository(tmp_path)
    tenant = filled(node)
    location = move_out(node)["location"]
    expunge(node, tenant.ann, "INBOX", "6")
    before = folders(node, tenant.ann)
    assert restart(node) == [0]
    with bucket.failing(403):
        assert len(repository(node, "create", code="damaged")["problems"]) == 6, "the backup names each message that it lacks"
        wait_store(node, is_up=False)
    wait_store(node, is_up=True)
    repository(node, "create")
    restart(node)
    store(node, tenant.ann, [], "Empty")
    with bucket.counting() as requests:
        repository(node, "create")
        repository(node, "verify")
        restored = repository.rebuild("restored").start()
    try:
        assert requests == [] and folders(restored, tenant.ann)["INBOX"] == before["INBOX"]
        cli(restored, "history", "restore", tenant.ann["username"])
    finally:
        restored.stop()
    objects = bucket.objects()
    assert move_out(start(node=restored))["location"] != location
    assert restart(restored) == [0] and read(restored, tenant.ann) == tenant.old
    cli(restored, "erase", "customer", tenant.name, "--confirm", tenant.name)
    assert objects.items() <= bucket.objects().items() and tier(node, "run", "--verify")
    assert read(node, tenant.ann) == tenant.old[:5]


def test_parts_of_a_continuous_backup_are_restored_beside_old_mail(start, bucket, tmp_path):
    repository = Repository(tmp_path)
    node = start(NO_HISTORY + repository.settings(interval="500ms"))
    repository(node, "create")
    tenant = filled(node)
    before, account = contents(node, tenant.ann), ["--account", tenant.ann["address"]]
    move_out(node)
    next_pass(node)
    account += ["--backup", repository(node, "create")["backup"]]
    assert repository(node, "restore", *account)["messages"] == 0
    expunge(node, tenant.ann, "INBOX", "2:3")
    assert repository(node, "restore", *account)["messages"] == 2 and contents(node, tenant.ann) == before
    repository(node, "restore", *account, "--beside", "Back")
    assert contents(node, tenant.ann)["Back/INBOX"] == before["INBOX"]
    # The account returns with its ID while its former packs await their deletion.
    purge(node, tenant.ann)
    repository(node, "restore", *account)
    assert sweep(node)["packs"] == len(bucket.packs()) == 1
    collect_garbage(node)
    assert restart(node) == [0] and contents(node, tenant.ann) == before


def test_an_erasure_ends_only_when_the_packs_are_gone(start, bucket):
    node = start()
    tenant = filled(node)
    name = tenant.bob["username"]
    store(node, tenant.bob, [text("zqsubject", b"zqbody\r\n")])
    move_out(node)
    assert read(node, tenant.bob)
    with bucket.failing(403, "delete"):
        cli(node, "erase", "account", name, "--confirm", name, "--no-wait")
        wait_for(lambda: len(only("delete", bucket.requests)) > 1, "a repeated deletion", 120)
        assert not cli(node, "erase", "list")[0]["finished_ms"]
    wait_for(lambda: time.sleep(0.2) or cli(node, "erase", "list")[0]["finished_ms"], "the end of the erasure", 120)
    assert bucket.packs() == packs_of(node, bucket, tenant.ann)
    # The cache has unlinked files, which only the process shows.
    cached = subprocess.run(f"find /proc/{node.process.pid}/fd -lname '*(deleted)' -exec grep -l zqbody {{}} +", shell=True, capture_output=True)
    node.kill()
    assert not cached.stdout and store_files.find(node.data, ["zqsubject", "zqbody"]) == {}
    assert read(node.start(), tenant.ann) == tenant.old


def test_after_a_recall_the_bucket_is_not_needed(start, bucket):
    node = start()
    tenant, deleted = filled(node), filled(node)
    tenant.old += store(node, tenant.ann, [with_attachment(20 * MIB)])
    tier(node, "run")
    assert tier(node, "recall")["messages"] == tier(node, "run")["messages"] == 0
    tier(node, "resume")
    assert move_out(node)["messages"] == 13 and restart(node) == [0]
    expunge(node, tenant.ann, "INBOX", "1")
    cli(node, "domain", "delete", deleted.name, "--confirm", deleted.name)
    before = dict(listing(node, tenant.ann))
    assert tier(node, "recall")["state"] == "recalling"
    assert sweep(node)["messages"] == 0 and bucket.packs() == {}
    node.stop()
    node.config_file.write_text(node.config_file.read_text().replace(bucket.settings(), ""))
    assert dict(listing(node.start(), tenant.ann)) == before and set(cold_rows(node, tenant.ann)) <= {"mailbox/ColdState"}
    cli(node, "history", "restore", tenant.ann["username"])
    cli(node, "deleted", "restore", "domain", deleted.name)
    assert sorted(read(node, tenant.ann)) == sorted(tenant.old) and read(node, deleted.ann) == deleted.old
    assert cli(node, "erase", "customer", deleted.name, "--confirm", deleted.name)["finished_ms"]


def test_wrong_settings_lose_nothing(start, bucket):
    node = start()
    tenant = filled(node)
    move_out(node)
    right = node.config_file.read_text()
    for wrong in "", bucket.settings(bucket=f"s3://mail/{bucket.prefix}/other"):
        node.stop()
        node.config_file.write_text(right.replace(bucket.settings(), wrong))
        with bucket.counting() as requests, Talk(node.start(), tenant.ann) as talk:
            store(node, tenant.bob, letters(1))
            talk.select("INBOX")
            talk.no("FETCH 1 (BODY[])", UNAVAILABLE)
            tier(node, "run", succeeds=False)
            wait_for(lambda: tier(node, "status", succeeds=None)["problems"], "a problem in the status")
        assert not only("put", requests)
    node.config_file.write_text(right)
    restart(node)
    assert tier(node, "run", "--verify")["messages"] == 8 and read(node, tenant.ann) == tenant.old
