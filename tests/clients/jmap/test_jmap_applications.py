"""Sends requests of the kinds that Twake Mail and Bulwark send. Both were written for other servers."""

import pytest

from clock import Clock
from clustered import group_of, leader
from conftest import needs
from jmap import CONFIG, Jmap
from mail import wait_for
from nodes import Cluster, Server
from tenants import Tenant, console, home

pytestmark = pytest.mark.tier("default", "three_nodes", "any_driver")

FILE = bytes(range(256)) * 40
LISTED = "id blobId threadId mailboxIds keywords size receivedAt sentAt from to cc subject preview hasAttachment".split()
NEWSLETTER = (
    b"From: news@example.net\r\nSubject: Zebrafish\r\nX-Priority: 1\r\n"
    b"List-Unsubscribe: =?us-ascii?Q?=3Chttps=3A=2F=2Fnews=2Eexample=2Enet=2Fu=3E?=\r\n\r\nThey swim.\r\n"
)


@pytest.fixture
def tenant(server):
    return Tenant(server)


@pytest.fixture
def ann(server, tenant):
    return Jmap(server, tenant.ann)


def result_of(call, method, path):
    return {"resultOf": str(call), "name": method, "path": path}


def succeeded(responses):
    """Returns the bodies of responses, none of which may report an error."""
    for name, body in responses:
        assert name != "error" and not any(body.get(f"not{verb}") for verb in ("Created", "Updated", "Destroyed")), body
    return [body for _, body in responses]


def receive_newsletter(client):
    email = {"blobId": client.upload(NEWSLETTER), "mailboxIds": {client.mailbox("inbox"): True}}
    return client("Email/import", emails={"new": email})["created"]["new"]["id"]


def destroyed_draft(client, **more):
    """Saves a draft with a file, and destroys it. Returns the blob IDs of the file and of the draft."""
    attachment = {"blobId": client.upload(FILE), "type": "application/pdf", "name": "offer.pdf"}
    draft = client.draft("ann@example.org", "bob@example.org", "Offer", attachments=[attachment], **more)
    saved = client.get("Email", draft, "attachments", "blobId")
    assert client.destroy("Email", draft) is None
    return saved["attachments"][0]["blobId"], saved["blobId"]


def test_twake_lists_mailboxes_and_messages(ann):
    state = ann("Mailbox/get")["state"]
    receive_newsletter(ann)
    headers = [f"header:{name}:asText" for name in ("List-Unsubscribe", "List-Post", "X-Priority", "Importance")]
    _, mailboxes, _, emails, identities = succeeded(
        ann.request(
            ("Mailbox/changes", {"sinceState": state, "maxChanges": 128}),
            ("Mailbox/get", {"#ids": result_of(0, "Mailbox/changes", "/updated"), "properties": ["id", "role", "totalEmails", "namespace", "rights"]}),
            (
                "Email/query",
                {
                    "filter": {"inMailbox": ann.mailbox("inbox"), "before": "2100-01-01T00:00:00.000Z"},
                    "limit": 20,
                    "sort": [{"property": "receivedAt", "isAscending": False}],
                },
            ),
            ("Email/get", {"#ids": result_of(2, "Email/query", "/ids"), "properties": LISTED + headers}),
            ("Identity/get", {"properties": ["email", "sortOrder", "mayDelete"]}),
        )
    )
    assert mailboxes["list"] == [{"id": ann.mailbox("inbox"), "role": "inbox", "totalEmails": 1}]
    assert [emails["list"][0][name] for name in headers] == ["<https://news.example.net/u>", None, "1", None]
    assert set(identities["list"][0]) == {"id", "email", "mayDelete"}


def test_twake_sends_through_a_new_outbox_and_asks_for_a_receipt(server, tenant, ann):
    me, bob = tenant.ann["address"], tenant.bob["address"]
    file, _ = destroyed_draft(ann)
    email = {
        "mailboxIds": {"#outbox": True},
        "from": [{"email": me}],
        "to": [{"email": bob}],
        "subject": "Offer",
        "htmlBody": [{"partId": "a", "type": "text/html"}],
        "bodyValues": {"a": {"value": "<p>Hello</p>", "isTruncated": False, "header:Content-Language:asText": "fr-FR"}},
        "attachments": [{"blobId": file, "type": "image/png", "charset": "base64", "disposition": "inline", "cid": "a@b"}],
        "header:User-Agent:asText": "Test",
        "header:Disposition-Notification-To:asText": me,
        "header:Return-Path:asText": me,
    }
    submission = {"emailId": "#email", "identityId": ann("Identity/get")["list"][0]["id"], "envelope": {"mailFrom": {"email": me}, "rcptTo": [{"email": bob}]}}
    filed = {f"mailboxIds/{ann.mailbox('sent')}": True, "mailboxIds/#outbox": None, "keywords/$seen": True, "keywords/$draft": None}
    succeeded(
        ann.request(
            ("Mailbox/set", {"create": {"outbox": {"name": "Outbox", "isSubscribed": True}}}),
            ("Email/set", {"create": {"email": email}}),
            ("EmailSubmission/set", {"create": {"send": submission}, "onSuccessUpdateEmail": {"#send": filed}}),
        )
    )
    assert ann.subjects("sent") == ["Offer"]
    wait_for(lambda: Jmap(server, tenant.bob).subjects() == ["Offer"], "the delivery")


def test_bulwark_lists_and_searches(ann):
    id = receive_newsletter(ann)
    words = {"operator": "AND", "conditions": [{"inMailbox": ann.mailbox("inbox")}, {"text": "zebrafish*"}]}
    pinned_first = [{"property": "hasKeyword", "keyword": "$pinned", "isAscending": False}, {"property": "receivedAt"}]
    found, _, snippets, mailboxes, _, _ = succeeded(
        ann.request(
            ("Email/query", {"filter": words, "sort": pinned_first, "calculateTotal": True, "position": 0, "limit": 20}),
            ("Email/get", {"#ids": result_of(0, "Email/query", "/ids"), "properties": [*LISTED, "header:Received:all", "blobId"]}),
            ("SearchSnippet/get", {"#emailIds": result_of(0, "Email/query", "/ids"), "filter": words}),
            ("Mailbox/get", {"ids": None, "properties": ["id", "shareWith", "metadata"]}),
            ("PushSubscription/get", {"accountId": None, "ids": None, "properties": ["id", "types", "emailPush"]}),
            (
                "EmailSubmission/query",
                {"filter": {"operator": "OR", "conditions": [{"before": "2026-06-01T12:00:00.000Z"}, {"undoStatus": "canceled"}]}, "calculateTotal": True},
            ),
        )
    )
    assert found["ids"] == [id] and snippets["list"][0]["subject"] == "<mark>Zebrafish</mark>"
    assert all(set(mailbox) == {"id"} for mailbox in mailboxes["list"])


def test_bulwark_destroys_a_draft_and_then_sends_its_file(server, tenant, ann):
    file, whole = destroyed_draft(ann)
    attachment = {"blobId": file, "type": "application/pdf", "name": "offer.pdf", "disposition": "attachment"}
    final = ann.draft(tenant.ann["address"], tenant.bob["address"], "Offer", attachments=[attachment])
    assert "id" in ann.submit(final)
    bob = Jmap(server, tenant.bob)
    (received,) = wait_for(lambda: bob("Email/query")["ids"], "the delivery")
    assert bob.download(bob.get("Email", received, "attachments")["attachments"][0]["blobId"]).read() == FILE
    assert b"Subject: Offer" in ann.download(whole).read()
    assert bob.within(ann).download(file).status == 404


def test_what_would_silently_not_happen_is_still_an_error(ann):
    inbox = ann.mailbox("inbox")
    assert ann.update("Mailbox", inbox, {"shareWith": {"bob": {"mayReadItems": True}}}) == "invalidProperties"
    assert ann.error("Email/query", filter={"label": "red"}) == "unsupportedFilter"
    assert ann.error("Email/query", onlyUnread=True) == "invalidArguments"
    assert ann.error("Email/get", ids=[], properties=["header:Subject:asNumber"]) == "invalidArguments"
    ann.using = ann.using[:2]
    assert ann.error("Identity/get") == "unknownMethod"


def test_erasure_ends_the_blobs_of_a_destroyed_email(server, tenant, ann):
    file, _ = destroyed_draft(ann)
    assert ann.download(file).read() == FILE
    server.command("history", "erase", tenant.ann["address"], "--all", "--yes")
    assert ann.download(file).status == 404


def test_a_guest_reaches_only_the_drafts_that_it_has_destroyed(server, tenant, ann):
    guest = Jmap(server, tenant.bob).within(ann)
    acl = f"{home(tenant.ann)}/mailboxes/acl/{tenant.bob['username']}"
    earlier = destroyed_draft(ann)
    console(server, "PUT", acl, {"mailbox": "INBOX", "rights": "lrswite"})
    console(server, "PUT", acl, {"mailbox": "Drafts", "rights": "lrswite"})
    file, _ = destroyed_draft(guest)
    assert [client.download(file).read() for client in (ann, guest)] == [FILE, FILE]
    for blob in (*earlier, *destroyed_draft(guest, keywords={})):
        assert [client.download(blob).status for client in (ann, guest)] == [200, 404]
    console(server, "PUT", acl, {"mailbox": "Drafts", "rights": "l"})
    wait_for(lambda: guest.download(file).status == 404, "the revocation")


@pytest.mark.tier("full", "any_driver")
@needs("gcc")
@pytest.mark.parametrize("retention", ["7d", "0s"])
def test_the_blobs_last_as_long_as_an_upload_with_and_without_the_history(tmp_path, retention):
    clock = Clock(tmp_path)
    config = f'{CONFIG}[storage]\nhistory_retention = "{retention}"\n'
    node = Server(tmp_path, config, accounts=2, shards=1, environment=clock.environment).start()
    try:
        ann = Jmap(node, node.accounts[0])
        guest = Jmap(node, node.accounts[1]).within(ann)
        console(node, "PUT", f"{home(node.accounts[0])}/mailboxes/acl/{node.accounts[1]['username']}", {"rights": "lrswite"})
        file, _ = destroyed_draft(ann)
        guests_file, _ = destroyed_draft(guest)
        clock.advance(5 / 24)
        assert ann.download(file).read() == guest.download(guests_file).read() == FILE
        assert guest.download(file).status == 404
        clock.advance(7 / 24)
        ann.upload(b"This removes the uploads that have expired.")
        assert ann.download(file).status == guest.download(guests_file).status == 404
    finally:
        node.stop()


@pytest.mark.tier("full", "cluster")
def test_the_blobs_of_a_destroyed_draft_survive_the_loss_of_the_leader(tmp_path):
    cluster = Cluster(tmp_path, nodes=3, accounts=1, shards=1).start()
    try:
        account = cluster.accounts[0]
        first = leader(cluster, group_of(cluster, account))
        file, _ = destroyed_draft(Jmap(first, account))
        first.kill()
        other = next(node for node in cluster.nodes if node is not first)
        wait_for(lambda: Jmap.is_served(other, account), "a new leader")
        assert Jmap(other, account).download(file).read() == FILE
    finally:
        cluster.stop()
