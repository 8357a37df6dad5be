"""Tests the cold tier on one node: what clients see, what it costs in requests, and faults of the store."""

import base64
import contextlib
import poplib
import re
import tarfile
import time
import zlib
from types import SimpleNamespace

import pytest

import mail
from api import metrics
from backups import Repository, expunge, folders
from clustered import deliver, text
from cold import Bucket, move_out, tier
from cold_mail import (
    MIB,
    PROMPT_SECONDS,
    UNAVAILABLE,
    assert_listed_locally,
    cold_rows,
    config,
    filled,
    is_readable,
    letters,
    listing,
    only,
    packs_of,
    purge,
    read,
    reading,
    restart,
    s3,  # noqa: F401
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
from whole_account import cli, declared

pytestmark = pytest.mark.tier("full", "any_driver", "slow")

# The shared node has one for each test that takes the fixture `tenant`.
TENANTS = 24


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
