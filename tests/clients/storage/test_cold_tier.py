"""Tests the cold tier on one node: what clients see, what it costs in requests, and faults of the store."""

import base64
import contextlib
import poplib
import re
import subprocess
import tarfile
import time
import zlib
from types import SimpleNamespace

import pytest

import mail
import store_files
from api import metrics
from backups import Repository, contents, expunge, folders, next_pass
from clustered import deliver, found, text
from cold import GRACE_SECONDS, STORAGE, Bucket, collect_garbage, move_out, tier
from cold_mail import (  # noqa: F401
    MIB,
    NO_HISTORY,
    assert_listed_locally,
    bucket,
    config,
    copy_of,
    is_readable,
    letters,
    listing,
    only,
    packs_of,
    pause_at,
    read,
    reading,
    restart,
    s3,
    store,
    sweep,
    wait_idle,
    wait_store,
    with_attachment,
)
from conftest import DIFFICULT_MAIL, needs
from imap_talk import Talk, fetched
from jmap import Jmap, held
from mail import wait_for
from nodes import Node
from s3 import MemoryS3
from tenants import Tenant, call
from test_programs import MBSYNC, run
from whole_account import cli, declared, dump

pytestmark = pytest.mark.tier("full", "any_driver", "slow")

# The shared node has one for each test that takes the fixture `tenant`.
TENANTS = 24
# Well below the time for which a read waits for the store.
PROMPT_SECONDS = 5
UNAVAILABLE = b"[UNAVAILABLE]"


def filled(node):
    """Returns a new tenant. `old` is the content of ann's inbox, whose last message has an attachment."""
    tenant = Tenant(node)
    tenant.old = store(node, tenant.ann, [*letters(5), with_attachment(20_000, tenant.ann["address"])])
    return tenant


@pytest.fixture(scope="module")
def site(s3, tmp_path_factory):
    """A node whose mail is only in the bucket. Only one test reads the mail of each account, so it is not cached."""
    difficult = [path.read_bytes() for path in sorted(DIFFICULT_MAIL.glob("*.eml"))]
    def bulk():
        return [with_attachment(60_000) for _ in range(100)]
    messages = {"few": letters(3), "many": letters(150), "difficult": difficult + letters(),
                "large": [*letters(1), with_attachment(20 * MIB), *letters(1)],
                **{name: bulk() for name in ("open", "imaplib", "poplib", "mbsync")}}
    with Bucket(s3) as bucket, contextlib.ExitStack() as stack:
        node = Node(tmp_path_factory.mktemp("cold"), shards=2, demo=False, config=config(bucket))
        stack.callback(node.stop)
        wait_idle(node.start())
        tenants, owner = [filled(node) for _ in range(TENANTS)], Tenant(node)
        accounts = {name: owner.create(name) for name in messages}
        for name, account in accounts.items():
            store(node, account, messages[name])
        readings = dict(reading(node, accounts["difficult"]))
        listings = {name: dict(listing(node, accounts[name])) for name in ("few", "many", "difficult", "large")}
        with bucket.counting() as requests:
            status = move_out(node)
        packs = bucket.packs()
        assert restart(node) == [0], status
        yield SimpleNamespace(node=node, bucket=bucket, tenants=tenants, accounts=accounts, messages=messages, listings=listings,
                              readings=readings, status=status, requests=requests, packs=packs)
        node.stop()
        cli(node, "check")


@pytest.fixture
def tenant(site):
    yield site.tenants.pop()
    wait_store(site.node, is_up=True)


@pytest.fixture
def start(bucket, tmp_path):
    """Starts a node for one test, or one that was restored, and checks its store in the end."""
    with contextlib.ExitStack() as stack:
        def started(more="", node=None, number=None, **settings):
            if node:
                node.config_file.write_text(node.config_file.read_text() + config(bucket, more, **settings))
            node = node or Node(tmp_path, shards=1, demo=False, number=number, config=config(bucket, more, **settings))
            stack.callback(cli, node, "check")
            stack.callback(node.stop)
            wait_idle(node.start())
            return node

        yield started


@pytest.mark.tier("default", "any_driver", "slow")
def test_old_mail_moves_is_read_and_is_recalled(new_server, tmp_path):
    with MemoryS3(tmp_path) as memory, Bucket(memory) as bucket:
        node = new_server(shards=1, demo=False, config=config(bucket))
        tenant = filled(node)
        deliver(node, tenant.bob, text("recent"))
        before = dict(listing(node, tenant.ann))
        assert move_out(node)["messages"] == 6 and restart(node) == [1]
        assert_listed_locally(node, bucket, tenant.ann, before)
        assert read(node, tenant.ann) == tenant.old
        assert tier(node, "recall")["messages"] == 0 and restart(node) == [7]


def test_the_tier_is_off_by_default_and_only_for_operators(server):
    assert tier(server, "status")["state"] == "off" and "estafette_cold_store_up" not in metrics(server)
    assert "cold_tier.bucket" in server.command("cold-tier", "run", check=False).stderr
    administrator = Tenant(server).admin
    assert call(server, administrator, "GET", "/cold-tier")[0] == 403
    for action in "run", "recall", "resume":
        assert call(server, administrator, "POST", f"/cold-tier/{action}", {})[0] == 403


def test_packs_are_written_once_verified_compressed_and_encrypted(site):
    assert sorted((one.key, one.sent_bytes) for one in only("put", site.requests)) == sorted(site.packs.items())
    assert {one.key for one in only("get", site.requests)} == set(site.packs)
    assert site.status["messages"] == 6 * TENANTS + sum(map(len, site.messages.values()))
    assert (site.status["packs"], site.status["bucket_bytes"]) == (len(site.packs), sum(site.packs.values()))
    [key] = packs_of(site.node, site.bucket, site.accounts["difficult"])
    pack = site.bucket.get(key)
    assert len(pack) < sum(map(len, site.messages["difficult"])) / 2 and len(zlib.compress(pack)) > len(pack)
    assert not re.search(rb"Subject|zqodd|\x28\xb5\x2f\xfd", pack), "neither text nor a zstd frame is recognizable"


@pytest.mark.parametrize("name", ["few", "many", "difficult", "large"])
def test_listing_sorting_and_searching_need_no_request(site, name):
    assert_listed_locally(site.node, site.bucket, site.accounts[name], site.listings[name])


def test_every_protocol_reads_the_same_as_before(site):
    for command, response in reading(site.node, site.accounts["difficult"]):
        assert response == site.readings[command], command


def test_flags_moves_deletion_and_undo_do_not_need_the_store(site, tenant):
    node, jmap = site.node, Jmap(site.node, tenant.ann)
    with site.bucket.counting() as requests, Talk(node, tenant.ann) as talk:
        talk.select("INBOX")
        for command in r"STORE 1:* +FLAGS (\Seen \Flagged mine)", "CREATE A", "COPY 1:3 A", "MOVE 4:6 A", "RENAME A B", "MOVE 1:* Trash":
            talk.ok(command)
        email = jmap("Email/query", filter={"inMailbox": jmap.mailbox("trash")})["ids"][0]
        assert jmap.update("Email", email, {f"mailboxIds/{jmap.mailbox('sent')}": True, "keywords/other": True}) is None
        expunge(node, tenant.ann, "B", "1:*")
        assert len(call(node, tenant.ann, "GET", f"/accounts/{tenant.ann['username']}/mail-history/messages")[1]["items"]) >= 3
        talk.select("Trash")
        assert talk.search("SEARCH BODY zqodd") == [2]
    assert requests == []
    # A restored email has a new ID, so the search index reads it again once the store is back.
    with site.bucket.failing(403, "get"):
        assert cli(node, "history", "restore", tenant.ann["username"])["restored"] >= 3
    with Talk(node, tenant.ann) as talk:
        talk.select("B")
        assert len(talk.search("SEARCH BODY zqfile")) == 1
    assert set(read(node, tenant.ann, "B") + read(node, tenant.ann, "Trash")) == set(tenant.old)


@needs("neomutt", "script")
def test_neomutt_lists_and_files_without_a_request(site, tenant, tmp_path):
    (tmp_path / "muttrc").write_text(f"""
set folder = "imaps://{tenant.ann['username']}@127.0.0.1:{site.node.address('imaps')[1]}" imap_pass = "{tenant.ann['password']}"
set certificate_file = "{site.node.ca}" ssl_verify_host = no confirmappend = no
""")
    keys = "<tag-pattern>=b zqodd<enter><tag-prefix><copy-message>=Sent<enter><quit>"
    with site.bucket.counting() as requests:
        run("script", "-q", "-e", "-c", f"neomutt -n -F {tmp_path}/muttrc -f =INBOX -e 'push \"{keys}\"'", "/dev/null",
            environment={"HOME": str(tmp_path), "TERM": "xterm"})
    assert requests == [] and read(site.node, tenant.ann, "Sent") == tenant.old[1:4:2]


@needs("curl")
def test_opening_a_message_takes_one_ranged_request(site):
    node, account, messages = site.node, site.accounts["open"], site.messages["open"]

    def by_curl(scheme, path):
        return run("curl", "-sS", "--cacert", node.ca, "--user", f"{account['username']}:{account['password']}",
                   f"{scheme}://127.0.0.1:{node.address(scheme)[1]}/{path}")

    def in_chunks(number):
        with Talk(node, account) as talk:
            talk.select("INBOX")
            return b"".join(talk.fetch(number, f"(BODY.PEEK[]<{at}.16384>)")[number][f"BODY[]<{at}>"] for at in range(0, 65536, 16384))

    def by_jmap(number):
        jmap = Jmap(node, account)
        email = jmap.get("Email", f"M{number}", fetchAllBodyValues=True)
        assert len(jmap.download(email["attachments"][0]["blobId"]).read()) == 45_000
        return jmap.download(email["blobId"]).read()

    for number, client in {50: lambda uid: by_curl("imaps", f"INBOX;UID={uid}"), 1: lambda n: by_curl("pop3s", n), 90: in_chunks, 25: by_jmap}.items():
        received = site.bucket.received_bytes
        with site.bucket.counting() as requests:
            assert client(number) == messages[number - 1]
        assert len(requests) == 1 and requests[0].range and site.bucket.received_bytes - received < MIB, (number, requests)


@needs("mbsync")
@pytest.mark.parametrize("client", ["imaplib", "poplib", "mbsync"])
def test_a_download_reads_ahead(site, client, tmp_path):
    node, account, received = site.node, site.accounts[client], site.bucket.received_bytes
    with site.bucket.counting() as requests:
        if client == "imaplib":
            messages = read(node, account)
        elif client == "poplib":
            with contextlib.closing(mail.pop3(node, account)) as pop3:
                messages = [b"\r\n".join([*pop3.retr(number + 1)[1], b""]) for number in range(100)]
        else:
            (tmp_path / "rc").write_text(MBSYNC.format(host="localhost", port=node.address("imaps")[1], user=account["username"],
                                                       password=account["password"], ca=node.ca, folder=tmp_path, tls="SSLType"))
            run("mbsync", "-c", tmp_path / "rc", "-a")
            messages = [re.sub(rb"X-TUID: .*\n", b"", path.read_bytes()).replace(b"\n", b"\r\n") for path in tmp_path.glob("INBOX/*/*")]
    assert sorted(messages) == sorted(site.messages[client])
    # The mailbox has twelve frames.
    assert len(requests) <= 6, requests
    # Each of the two times that the window grows, the frame at its edge is fetched again.
    assert site.bucket.received_bytes - received < MIB + sum(packs_of(node, site.bucket, account).values())


def test_a_large_message_is_read_in_part_and_whole(site):
    account, messages = site.accounts["large"], site.messages["large"]
    with site.bucket.counting() as requests, Talk(site.node, account) as talk:
        talk.select("INBOX", "EXAMINE")
        assert list(talk.fetch(2, f"(BODY.PEEK[]<{17 * MIB}.99>)")[2].values()) == [messages[1][17 * MIB:][:99]]
        assert talk.values(2, "BODY[]") == messages[1:2]
    assert len(requests) == 1 and read(site.node, account) == messages


@pytest.mark.parametrize("fault", [503, 403, 404, "reset", "stall", "truncate", "flip"])
def test_old_mail_fails_temporarily_while_the_store_does(site, tenant, fault):
    node, ann, jmap = site.node, tenant.ann, Jmap(site.node, tenant.ann)
    with site.bucket.failing(fault), Talk(node, ann, timeout=60) as talk:
        deliver(node, ann, text("recent"))
        assert talk.select("INBOX")[0] == 7
        sent = fetched(talk.no("FETCH 1:* (BODY[])", UNAVAILABLE))
        assert [number for number, items in sent.items() if "BODY[]" in items] == [7]
        assert talk.search("SEARCH SEEN") == [7], "a message that was not sent is not seen"
        assert talk.search("SEARCH BODY zqodd") == [2, 4]
        talk.no('SEARCH BODY "is zqodd"', UNAVAILABLE)
        talk.no('APPEND Sent CATENATE (URL "/INBOX/;UID=1")', UNAVAILABLE)
        with contextlib.closing(mail.pop3(node, ann)) as client:
            with pytest.raises(poplib.error_proto, match=r"\[SYS/TEMP\]"):
                client.retr(1)
            assert b"Subject: recent" in client.retr(7)[1]
        blob = jmap.get("Email", "M1", "blobId")["blobId"]
        assert jmap.download(blob).status == 503
        assert jmap.error("Email/get", ids=["M1"], fetchAllBodyValues=True) == "serverUnavailable"
        assert jmap.error("Email/query", filter={"body": '"is zqodd"'}) == "serverUnavailable"
        assert jmap.error("Email/parse", blobIds=[blob]) == "serverUnavailable"
    wait_for(lambda: is_readable(node, ann), "readable mail")
    assert read(node, ann)[:6] == tenant.old
    assert tier(node, "run")["unreadable_messages"] == 0


def test_a_command_waits_only_once_for_a_store_that_answers_nothing_but_probes(site, tenant):
    with site.bucket.failing("stall", "get"), Talk(site.node, tenant.ann, timeout=25) as talk:
        talk.select("INBOX")
        talk.no("FETCH 1:* (BODY[])", UNAVAILABLE)


def test_stalled_readers_delay_neither_delivery_nor_recent_mail(site, tenant):
    node = site.node
    with contextlib.ExitStack() as stack:
        talks = [stack.enter_context(Talk(node, tenant.ann)) for _ in range(8)]
        connections = [stack.enter_context(contextlib.closing((jmap := Jmap(node, tenant.ann)).connect())) for _ in range(3)]
        blob = jmap.get("Email", "M1", "blobId")["blobId"]
        for talk in talks:
            talk.select("INBOX", "EXAMINE")
        with site.bucket.counting() as requests, site.bucket.failing("stall"):
            tags = [talk.start(command) for talk, command in zip(talks, ["FETCH 1 (BODY[])", 'SEARCH BODY "is zqodd"'] * 4)]
            time.sleep(0.5)
            for connection in connections:
                connection.request("GET", f"/jmap/download/{jmap.id}/{blob}/name", headers=jmap.headers)
            began = time.monotonic()
            for account in tenant.ann, tenant.bob:
                deliver(node, account, text("recent"))
                with Talk(node, account) as talk:
                    last, _ = talk.select("INBOX")
                    assert talk.values(last, "BODY[TEXT]") == [b"A line\r\n"] and talk.search(f'SEARCH {last} BODY "a line"') == [last]
                assert "recent" in Jmap(node, account).subjects()
            assert time.monotonic() - began < PROMPT_SECONDS
        results = [talk.finish(tag) for talk, tag in zip(talks, tags)]
        assert all(fetched(untagged)[1]["BODY[]"] == tenant.old[0] for untagged, _ in results[::2])
        # These hold a thread, of which the pool `cold-waits` leaves only a few to an account.
        assert all(b"* SEARCH 2 4" in untagged or UNAVAILABLE in end for untagged, end in results[1::2])
        assert all((response := one.getresponse()).status == 503 or response.read() == tenant.old[0] for one in connections)
        assert len(requests) == 2, "the readers of message 1 share one request, and the searches another"


def share(node, tenant):
    with Talk(node, tenant.ann) as talk:
        talk.ok(f"SETACL INBOX {tenant.bob['address']} lrswite")
    return f"Other Users/{tenant.ann['address']}/INBOX"


def purge(node, account):
    cli(node, "account", "delete", account["username"], "--confirm", account["username"], "--purge")


def test_a_move_between_accounts_takes_the_bytes_or_changes_nothing(site, tenant):
    node, shared = site.node, share(site.node, tenant)
    with Talk(node, tenant.bob) as guest:
        guest.select(shared)
        with site.bucket.failing(403):
            assert len(guest.values("1:*", "ENVELOPE")) == 6 and guest.search("SEARCH BODY zqodd") == [2, 4]
            guest.no("MOVE 1:* INBOX", UNAVAILABLE)
            wait_store(node, is_up=False)
        wait_store(node, is_up=True)
        guest.ok("MOVE 1:3 INBOX")
        guest.ok("COPY 1:3 INBOX")
    assert read(node, tenant.bob, shared) == tenant.old[3:]
    purge(node, tenant.ann)
    with site.bucket.failing(403):
        assert read(node, tenant.bob) == tenant.old


@pytest.mark.parametrize("way", ["CATENATE", "APPEND", "Email/copy", "Email/import", "attachment"])
def test_new_mail_is_made_from_old_mail(site, tenant, way):
    node, jmap, original = site.node, Jmap(site.node, tenant.ann), tenant.old[5]
    if way == "CATENATE":
        with Talk(node, tenant.ann) as talk:
            talk.ok('APPEND Sent CATENATE (URL "/INBOX/;UID=6/;SECTION=HEADER" URL "/INBOX/;UID=6/;SECTION=TEXT")')
    elif way == "APPEND":
        store(node, tenant.ann, [original], "Sent")
    elif way == "Email/copy":
        share(node, tenant)
        guest = Jmap(node, tenant.bob)
        assert guest("Email/copy", fromAccountId=jmap.id, create={"a": {"id": "M6", "mailboxIds": {guest.mailbox("sent"): True}}})["created"]
    elif way == "Email/import":
        email = {"blobId": jmap.get("Email", "M6", "blobId")["blobId"], "mailboxIds": {jmap.mailbox("sent"): True}}
        assert jmap("Email/import", emails={"a": email})["created"]
    else:
        [part] = jmap.get("Email", "M6", "attachments")["attachments"]
        draft = jmap.draft(tenant.ann["address"], "b@far.test", "Fwd", attachments=[{"blobId": part["blobId"], "type": part["type"]}])
        [copy] = jmap.get("Email", draft, "attachments")["attachments"]
        assert jmap.download(copy["blobId"]).read() == base64.b64decode(original.split(b"\r\n\r\n")[-1].split(b"--")[0])
        return
    assert read(node, tenant.bob if way == "Email/copy" else tenant.ann, "Sent") == [original]


@pytest.mark.parametrize("delay", [0, 3])
def test_an_old_email_is_submitted(site, tenant, delay):
    jmap, envelope = Jmap(site.node, tenant.ann), held(tenant.ann["address"], tenant.bob["address"], delay)
    if not delay:
        del envelope["mailFrom"]["parameters"]
    assert "id" in jmap.submit("M6", envelope=envelope)
    with site.bucket.failing(403):
        assert jmap.destroy("Email", "M6") is None
        if delay:
            restart(site.node)
        [received] = wait_for(lambda: read(site.node, tenant.bob), "the delivery")
    assert received.endswith(tenant.old[5].split(b"\r\n\r\n", 1)[1])
    wait_store(site.node, is_up=True)
    tier(site.node, "run")


def test_an_export_has_the_bytes_or_fails(site, tenant, tmp_path):
    def export(name):
        return site.node.command("export", tenant.ann["address"], tmp_path / name, "--format", "eml", check=False)
    with site.bucket.failing(403):
        assert export("failed").returncode != 0
        wait_store(site.node, is_up=False)
    wait_store(site.node, is_up=True)
    assert export("whole").returncode == 0
    with tarfile.open(tmp_path / "whole") as archive:
        assert sorted(archive.extractfile(one).read() for one in archive if one.name.endswith(".eml")) == sorted(tenant.old)


def test_an_image_is_imported_by_a_server_without_a_bucket(site, tenant, new_server, tmp_path):
    image, other = [tmp_path / "image", "--key-file", Repository(tmp_path).key], new_server(shards=1, demo=False)
    cli(site.node, "backup", "export", "--customer", tenant.name, *image)
    cli(other, "backup", "import", *image)
    assert folders(other, tenant.ann) == folders(site.node, tenant.ann) and read(other, tenant.ann) == tenant.old
    assert not cold_rows(other, tenant.ann)
    other.stop()
    cli(other, "check")


def cold_rows(node, account):
    return {table: rows for table, rows in dump(node, account["username"]).items() if table.startswith("mailbox/Cold")}


def test_the_packs_outlive_deletions_that_are_undone_renames_and_a_shard_move(site, tenant):
    node, ann, name = site.node, tenant.ann, tenant.ann["username"]
    packs, rows = packs_of(node, site.bucket, ann), cold_rows(node, ann)
    assert rows and set(rows) <= declared()
    expunge(node, ann, "INBOX", "1:*")
    cli(node, "cluster", "migrate", name, "--to", 3 - cli(node, "account", "show", name)["shard"])
    cli(node, "account", "delete", name, "--confirm", name)
    sweep(node)
    cli(node, "deleted", "restore", "account", name)
    cli(node, "domain", "rename", tenant.name, f"new-{tenant.name}")
    assert cli(node, "history", "restore", name)["restored"] == 6
    restart(node)
    assert sorted(read(node, ann)) == sorted(tenant.old)
    assert packs_of(node, site.bucket, ann) == packs
    # A restored email has a new ID, which is part of the keys.
    before, after = ({table: sorted(of[table].values()) for table in of} for of in (rows, cold_rows(node, ann)))
    assert after == before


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


@pytest.mark.parametrize("way", ["stopped", "running", "recovered", "without its heartbeat"])
def test_a_copy_of_the_data_directory_changes_no_packs(start, bucket, tmp_path, way):
    node = start(NO_HISTORY, number=1 if way == "recovered" else None)
    if way == "recovered":
        node.command("cluster", "init")
    tenant = filled(node)
    move_out(node)
    if way == "running":
        copy = copy_of(node, tmp_path / "copy")
    else:
        node.stop()
        copy = copy_of(node, tmp_path / "copy")
        wait_idle(node.start())
        tenant.newer, other = store(node, tenant.ann, letters()), filled(node)
        move_out(node)
    if way == "recovered":
        node.stop()
        cli(copy, "cluster", "recover", "--config", copy.config_file, "--yes", "--no-backup")
    if way == "without its heartbeat":
        (copy.data / "store/cold-heartbeat").unlink()
    packs = bucket.packs()

    # To the copy, the newer packs are unreferenced, an account is unknown, and the old pack becomes unused.
    with contextlib.ExitStack() as stack:
        stack.callback(copy.stop)
        assert read(copy.start(), tenant.ann) == tenant.old
        for command in "recall", "run":
            tier(copy, command, succeeds=None)
            collect_garbage(copy)
        assert "another copy" in str(tier(copy, "run", succeeds=False)["problems"])
        tier(copy, "resume", succeeds=False)
    assert bucket.packs() == packs
    restart(node)
    assert tier(node, "run", "--verify")["unreadable_messages"] == 0
    if way != "running":
        assert read(node, tenant.ann) == tenant.old + tenant.newer and read(node, other.ann) == other.old


def test_a_copy_deletes_nothing_before_the_first_heartbeat_of_its_original(start, bucket, tmp_path):
    node = start()
    move_out(node)
    node.stop()
    # With the default grace period, that heartbeat comes after a minute.
    node.config_file.write_text(node.config_file.read_text().replace(STORAGE, ""))
    copy = copy_of(node, tmp_path / "copy")
    filled(node.start())
    tier(node, "run")
    packs = bucket.packs()
    with contextlib.ExitStack() as stack:
        stack.callback(copy.stop)
        wait_idle(copy.start())
        time.sleep(GRACE_SECONDS)
    assert packs and bucket.packs() == packs


def test_an_original_takes_its_packs_back_from_a_recovered_copy(start, tmp_path):
    node = start(number=1)
    node.command("cluster", "init")
    tenant = filled(node)
    move_out(node)
    node.stop()
    copy = copy_of(node, tmp_path / "copy")
    cli(copy, "cluster", "recover", "--config", copy.config_file, "--yes", "--no-backup")
    with contextlib.ExitStack() as stack:
        stack.callback(copy.stop)
        move_out(copy.start())
        copy.stop()
        assert "has taken over" in str(tier(node.start(), "run", succeeds=False)["problems"])
        tier(node, "resume", succeeds=False)
        time.sleep(GRACE_SECONDS)
        assert tier(node, "take-over")["messages"] == len(tenant.old)
        assert "POST /cold-tier/take-over" in str(cli(node, "audit"))
        node.stop()
        tier(copy.start(), "run", succeeds=False)


def test_a_copy_without_a_heartbeat_fences_the_original_that_it_replaces(start, tmp_path):
    node = start()
    move_out(node)
    node.stop()
    copy = copy_of(node, tmp_path / "copy")
    (copy.data / "store/cold-heartbeat").unlink()
    time.sleep(GRACE_SECONDS)
    with contextlib.ExitStack() as stack:
        stack.callback(copy.stop)
        tier(copy.start(), "take-over")
    assert "another copy" in str(tier(node.start(), "run", succeeds=False)["problems"])


def test_a_copy_resumes_in_a_bucket_that_has_lost_its_marker(start, bucket):
    node = start()
    move_out(node)
    node.stop()
    (node.data / "store/cold-heartbeat").unlink()
    [marker] = [key for key in bucket.objects() if "/owner/" in key and "/node-" not in key]
    bucket.delete(marker)
    time.sleep(GRACE_SECONDS)
    assert "cold-tier resume" in node.start().command("cold-tier", "take-over", check=False).stderr
    tier(node, "resume")


def test_a_copy_replaces_only_a_stopped_original(start, bucket, tmp_path):
    node = start()
    tenant = filled(node)
    move_out(node)
    copy = copy_of(node, tmp_path / "copy")
    settings = copy.config_file.read_text()
    with contextlib.ExitStack() as stack:
        stack.callback(copy.stop)
        # With the default grace period, the original may be silent for a minute.
        copy.config_file.write_text(settings.replace(STORAGE, ""))
        copy.start()
        wait_for(lambda: "another copy" in str(tier(copy, "run", succeeds=None)["problems"]), "the original's heartbeat")
        assert "is running" in copy.command("cold-tier", "take-over", check=False).stderr
        node.stop()
        copy.stop()
        copy.config_file.write_text(settings)
        time.sleep(GRACE_SECONDS)
        assert tier(copy.start(), "take-over")["unreadable_messages"] == 0
        tenant.old += store(copy, tenant.ann, letters())
        assert move_out(copy)["messages"] == 12 and read(copy, tenant.ann) == tenant.old
    assert "another copy" in str(tier(node.start(), "run", succeeds=False)["problems"])


@pytest.mark.parametrize("step", ["before-upload", "uploaded", "verified", "committed", "retired", "deleted", "recalled"])
def test_a_crash_at_any_step_loses_nothing_and_leaves_no_object_behind(start, bucket, step):
    """The first steps are interrupted twice: in a move, and in the rewrite of a sparse pack."""
    node = start(NO_HISTORY)
    ann = filled(node).ann

    def request(command):
        # The failpoint blocks a thread of the runtime, after which the node may not respond.
        with contextlib.suppress(subprocess.TimeoutExpired):
            subprocess.run([node.program, "cold-tier", command, "--no-wait", "--data", node.data], capture_output=True, timeout=PROMPT_SECONDS)

    def crash(command):
        before, has_arrived = folders(node, ann), pause_at(node, step)
        node.stop()
        node.launch()
        wait_for(lambda: time.sleep(1) or has_arrived() or request(command), step, 90)
        node.kill()
        node.environment = {}
        restart(node)
        assert folders(node, ann) == before
        return before

    if step not in ("retired", "deleted", "recalled"):
        crash("run")
    move_out(node)
    expunge(node, ann, "INBOX", "3:6")
    before = crash("recall" if step == "recalled" else "run")
    assert sweep(node)["packs"] == len(bucket.packs()) == (0 if step == "recalled" else 1)
    assert restart(node) == [2 if step == "recalled" else 0] and folders(node, ann) == before
