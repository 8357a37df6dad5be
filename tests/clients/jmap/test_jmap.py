"""Tests JMAP with jmapc and on the wire, beside IMAP and SMTP. tests/browser has the test with jmap-jam."""

import email as stdlib_email
import json
import os
import random
import re
import socket
from concurrent.futures import ThreadPoolExecutor

import jmapc
import pytest
from jmapc import methods

import api
import mail
from clustered import deliver, group_of, leader, text
from corpus import spam_assassin  # noqa: F401 (a fixture)
from imap_talk import Talk
from jmap import CONFIG, USING, WEBMAIL, Jmap, held, next_event
from nodes import Cluster, Server
from tenants import Tenant, console

pytestmark = pytest.mark.tier("default", "three_nodes", "any_driver")


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    made = Server(tmp_path_factory.mktemp("jmap"), accounts=1, shards=1, config=CONFIG + "[limits]\n").start()
    yield made
    made.stop()


@pytest.fixture
def tenant(server):
    return Tenant(server)


@pytest.fixture
def ann(server, tenant):
    return Jmap(server, tenant.ann)


def message(subject, id=None, parent=None, sender="a@elsewhere.test", body="A line", date="1 Jan 2026 00:00 +0000"):
    links = f"Message-ID: <{id or os.urandom(8).hex()}@test>\r\n" + (f"In-Reply-To: <{parent}@test>\r\n" if parent else "")
    return f"From: {sender}\r\nDate: {date}\r\nSubject: {subject}\r\n{links}\r\n{body}\r\n".encode()


def imported(client, content, day=1, **more):
    new = {"blobId": client.upload(content), "mailboxIds": {client.mailbox("inbox"): True},
           "receivedAt": f"2026-03-{day:02}T00:00:00Z", **more}
    response = client("Email/import", emails={"new": new})
    return (response["created"] or response["notCreated"])["new"]


def test_jmapc_sends_finds_and_downloads(server, tenant, tmp_path, monkeypatch):
    monkeypatch.setenv("REQUESTS_CA_BUNDLE", server.ca)
    ann, bob = (jmapc.Client.create_with_password(f"localhost:{server.address('https')[1]}", who["address"], who["password"])
                for who in (tenant.ann, tenant.bob))
    (file := tmp_path / "report.pdf").write_bytes(os.urandom(3000))
    roles = {mailbox.role: mailbox.id for mailbox in ann.request(methods.MailboxGet(ids=None)).data}
    (identity,) = ann.request(methods.IdentityGet()).data
    before = bob.request(methods.EmailGet(ids=[])).state
    draft = jmapc.Email(
        mail_from=[jmapc.EmailAddress(name="Année", email=identity.email)], subject="Été à Paris",
        bcc=[jmapc.EmailAddress(email=tenant.bob["address"])], keywords={"$draft": True},
        mailbox_ids={roles["drafts"]: True}, body_values={"1": jmapc.EmailBodyValue(value="Voilà <le> rapport\n")},
        text_body=[jmapc.EmailBodyPart(part_id="1", type="text/plain")],
        attachments=[jmapc.EmailBodyPart(blob_id=ann.upload_blob(file).id, name="été.pdf", type="application/pdf")])
    sent = ann.request([
        methods.EmailSet(create={"draft": draft}),
        methods.EmailSubmissionSet(
            create={"send": jmapc.EmailSubmission(email_id="#draft", identity_id=identity.id)},
            on_success_update_email={"#send": {"mailboxIds": {roles["sent"]: True}, "keywords/$draft": None}}),
    ], raise_errors=True)
    assert sent[1].response.created["send"].undo_status == jmapc.UndoStatus.FINAL
    assert list(sent[2].response.updated) == [sent[0].response.created["draft"].id]
    with mail.imap(server, tenant.ann) as imap:
        assert mail.bodies(imap, "Drafts") == [] and b"Bcc: " in mail.bodies(imap, "Sent")[0]

    words = jmapc.EmailQueryFilterCondition(text="rapport paris")
    _, emails, snippets, threads = (result.response for result in bob.request([
        methods.EmailQuery(filter=words, sort=[jmapc.Comparator(property="receivedAt", is_ascending=False)], limit=5),
        methods.EmailGet(ids=jmapc.Ref("/ids"), fetch_text_body_values=True),
        methods.SearchSnippetGet(ids=jmapc.Ref("/ids", method=0), filter=words),
        methods.ThreadGet(ids=jmapc.Ref("/list/*/threadId", method=1)),
    ], raise_errors=True))
    (email,) = emails.data
    assert (email.subject, email.mail_from[0].name, email.bcc, email.has_attachment) == ("Été à Paris", "Année", None, True)
    assert email.body_values[email.text_body[0].part_id].value == "Voilà <le> rapport\n"
    assert snippets.data[0].subject == "Été à <mark>Paris</mark>"
    assert "&lt;le&gt; <mark>rapport</mark>" in snippets.data[0].preview
    assert threads.data[0].email_ids == bob.request(methods.EmailChanges(since_state=before)).created == [email.id]
    assert (email.attachments[0].name, email.attachments[0].size) == ("été.pdf", 3000)
    bob.download_attachment(email.attachments[0], tmp_path / "copy")
    assert (tmp_path / "copy").read_bytes() == file.read_bytes()
    late = jmapc.Client(bob._host, auth=bob.requests_session.auth, last_event_id="missed")
    assert next(late.events).data.changed[bob.account_id].email == emails.state


def test_mailboxes(server, tenant, ann):
    state, tree = ann("Mailbox/get")["state"], {"sort": [{"property": "name"}], "sortAsTree": True}
    listed = ann("Mailbox/query", **tree)
    made = ann("Mailbox/set", create={"a": {"name": "Été", "parentId": "#z"}, "z": {"name": "Archive", "role": "archive"}})
    child, parent = (made["created"][key]["id"] for key in "az")
    assert ann("Mailbox/query", **tree)["ids"][:2] == [parent, child]
    added = ann("Mailbox/queryChanges", sinceQueryState=listed["queryState"], **tree)["added"]
    assert added == [{"id": parent, "index": 0}, {"id": child, "index": 1}]
    assert ann.error("Mailbox/set", ifInState=state, destroy=[child]) == "stateMismatch"
    twin = ann.create("Mailbox", name="Archive")
    assert (twin["type"], twin["existingId"]) == ("alreadyExists", parent)
    assert ann.update("Mailbox", child, {"name": "inbox", "parentId": None}) == "alreadyExists"
    for new, property in [({"name": "a/b"}, "name"), ({"name": "x", "role": "sent"}, "role"),
                          ({"name": "x", "parentId": "F999"}, "parentId"), ({"name": "x", "totalEmails": 1}, "totalEmails")]:
        assert ann.create("Mailbox", **new)["properties"] == [property]
    assert ann.update("Mailbox", parent, {"parentId": child}) == "invalidProperties"
    assert ann.update("Mailbox", ann.mailbox("inbox"), {"name": "x"}) == "forbidden"
    assert ann.update("Mailbox", child, ann.get("Mailbox", child) | {"name": "2026", "sortOrder": 3}) is None
    state = ann("Mailbox/get")["state"]
    with mail.imap(server, tenant.ann) as imap:
        assert imap.append("Archive/2026", None, None, text("one"))[0] == "OK"
    changes = ann("Mailbox/changes", sinceState=state)
    assert changes["updated"] == [child] and "unreadEmails" in changes["updatedProperties"]
    assert ann.get("Mailbox", child, "unreadThreads", "sortOrder") == {"id": child, "unreadThreads": 1, "sortOrder": 3}
    assert (ann.destroy("Mailbox", parent), ann.destroy("Mailbox", child)) == ("mailboxHasChild", "mailboxHasEmail")
    assert ann("Mailbox/set", destroy=[parent, child], onDestroyRemoveEmails=True)["destroyed"] == [child, parent]
    assert ann("Email/query")["ids"] == []


def test_imap_and_jmap_see_the_changes_of_each_other(server, tenant, ann):
    deliver(server, tenant.ann, text("one"))
    (id,) = ann("Email/query")["ids"]
    email, state, trash = ann.get("Email", id), ann("Email/get", ids=[])["state"], ann.mailbox("trash")
    with mail.imap(server, tenant.ann) as imap:
        assert ann.download(email["blobId"]).read() == mail.bodies(imap)[0]
        imap.select()
        assert f"EMAILID ({id})".encode() in imap.fetch("1", "(EMAILID)")[1][0]
        imap.store("1", "+FLAGS", r"(\Flagged Work)")
        assert ann("Email/changes", sinceState=state)["updated"] == [id]
        assert ann.update("Email", id, {"keywords/$seen": True, "keywords/work": None, f"mailboxIds/{trash}": True}) is None
        assert ann.get("Email", id)["keywords"] == {"$flagged": True, "$seen": True}
        imap.select("Trash")
        assert sorted(re.findall(rb"\\(Flagged|Seen)", imap.fetch("1", "(FLAGS)")[1][0])) == [b"Flagged", b"Seen"]
        imap.store("1", "+FLAGS", r"(\Deleted)")
        assert ann.get("Email", id)["mailboxIds"] == email["mailboxIds"]
        assert ann.update("Email", id, email) is None
        for patch in ({"subject": "two"}, {"mailboxIds": {}}, {"mailboxIds/F999": True}):
            assert ann.update("Email", id, patch) == "invalidProperties"
        assert (ann.destroy("Email", id), ann.destroy("Email", id), mail.bodies(imap)) == (None, "notFound", [])
    assert ann("Email/changes", sinceState=state)["destroyed"] == [id]
    assert ann.error("Email/changes", sinceState="999999") == "cannotCalculateChanges"


def test_queries(ann):
    a, b, c, d = (made["id"] for made in [
        imported(ann, message("Plan", "1", sender="Zoe <z@x.test>", date="4 Jan 2026 00:00 +0000"), 1),
        imported(ann, message("Budget", body="euros " * 100), 2, keywords={"$seen": True}),
        imported(ann, message("Re: Plan", parent="1", sender="m@x.test", date="2 Jan 2026 00:00 +0000"), 3, keywords={"$flagged": True}),
        imported(ann, message("Quote", sender="b@x.test", date="3 Jan 2026 00:00 +0000"), 4)])
    inbox = {"inMailbox": ann.mailbox("inbox")}

    def by(property, **more):
        return [{"property": property, **more}]

    for query, ids in [
        ({"filter": inbox}, [d, c, b, a]),
        ({"filter": inbox, "collapseThreads": True}, [d, c, b]),
        ({"sort": by("receivedAt"), "collapseThreads": True}, [a, b, d]),
        ({"filter": {"after": "2026-03-02T00:00:00Z", "before": "2026-03-04T00:00:00Z"}}, [c, b]),
        ({"filter": {"inMailboxOtherThan": [inbox["inMailbox"]]}}, []),
        ({"filter": inbox | {"someInThreadHaveKeyword": "$flagged"}}, [c, a]),
        ({"filter": {"operator": "NOT", "conditions": [{"hasKeyword": "$seen"}, {"from": "zoe"}]}}, [d, c]),
        ({"filter": {"operator": "OR", "conditions": [{"body": "EURO", "minSize": 600}, {"header": ["In-Reply-To"]}]}}, [c, b]),
        ({"filter": {"fromAddresses": ["Z@x.test", "m@x.tes", "@x.test"]}}, [a]),
        ({"filter": {"fromAddresses": [f"{letter}@x.test" for letter in "cdefghijklmnopqrst"]}}, [c]),
        ({"filter": {"operator": "NOT", "conditions": [{"fromAddresses": ["z@x.test", "m@x.tes"]}]}}, [d, c, b]),
        ({"filter": {"fromAddresses": []}}, []),
        ({"filter": {"attachmentName": "euros"}}, []),
        ({"sort": by("subject")}, [b, c, a, d]),
        ({"sort": by("from", isAscending=False)}, [a, c, d, b]),
        ({"sort": by("sentAt"), "collapseThreads": True}, [b, c, d]),
        ({"sort": by("hasKeyword", keyword="$flagged", isAscending=False) + by("receivedAt")}, [c, a, b, d]),
    ]:
        found = ann("Email/query", calculateTotal=True, **query)
        assert (found["ids"], found["total"]) == (ids, len(ids)), query
    assert ann("Email/query", anchor=c, anchorOffset=1, limit=1)["ids"] == ann("Email/query", position=-2, limit=1)["ids"] == [b]
    assert ann.get("Thread", ann.get("Email", c)["threadId"])["emailIds"] == [a, c]
    assert [ann.error("Email/query", **query) for query in ({"sort": by("colour")}, {"filter": {"colour": 1}}, {"filtre": {}})] == [
        "unsupportedSort", "unsupportedFilter", "invalidArguments"]


@pytest.mark.tier("full", "any_driver")
def test_query_changes_lead_to_the_new_results(ann):
    dice, ids, inbox, trash = random.Random(1), [], ann.mailbox("inbox"), ann.mailbox("trash")
    queries = [{"filter": {"inMailbox": inbox} | filter, "collapseThreads": collapses, "sort": [sort]}
               for filter in ({}, {"notKeyword": "$seen"}, {"allInThreadHaveKeyword": "$seen"}) for collapses in (False, True)
               for sort in ({"property": "receivedAt", "isAscending": False}, {"property": "receivedAt"}, {"property": "size"})]

    def run():
        return [response for _, response in ann.request(*(("Email/query", query) for query in queries))]

    before = run()
    for step in range(30):
        if step < 6 or step % 3 == 0:
            thread = dice.randrange(4)
            ids.append(imported(ann, message("Topic", parent=f"t{thread}", body="x" * step), dice.randrange(1, 9))["id"])
        elif step % 7 == 0:
            ann.destroy("Email", ids.pop(dice.randrange(len(ids))))
        else:
            ann.update("Email", dice.choice(ids), dice.choice(
                [{"keywords/$seen": True}, {"keywords": {}}, {"mailboxIds": {trash: True}}, {"mailboxIds": {inbox: True}}]))
        if step % 2:
            continue
        after = run()
        calls = [("Email/queryChanges", query | {"sinceQueryState": old["queryState"]}) for query, old in zip(queries, before)]
        for query, old, new, (_, changes) in zip(queries, before, after, ann.request(*calls)):
            patched = [id for id in old["ids"] if id not in changes["removed"]]
            for added in changes["added"]:
                patched.insert(added["index"], added["id"])
            assert patched == new["ids"], (step, query)
        before = after


def test_blobs_are_parsed_imported_and_never_run(ann):
    inner = ann.upload(b"Subject: inner\nContent-Transfer-Encoding: base64\nMIME-Version: 1.0\n\naGk=\n")
    outer = ann.draft("a@x.test", "b@x.test", "outer", attachments=[{"blobId": inner, "type": "message/rfc822"}])
    attached, empty = ann.get("Email", outer)["attachments"][0]["blobId"], ann.upload(b"")
    response = ann("Email/parse", blobIds=[attached, empty, "U1"], properties=["subject", "textBody", "id"])
    assert (response["notParsable"], response["notFound"]) == ([empty], ["U1"])
    parsed = response["parsed"][attached]
    assert (parsed["subject"], parsed["id"], ann.download(parsed["textBody"][0]["blobId"]).read()) == ("inner", None, b"hi")
    assert ann.download(imported(ann, b"Subject: lf\n\nx\n")["blobId"]).read() == b"Subject: lf\r\n\r\nx\r\n"
    assert imported(ann, b"\x89PNG")["type"] == "invalidEmail" and ann.download(empty).read() == b""
    missing = ann.create("Email", mailboxIds={ann.mailbox("drafts"): True}, attachments=[{"blobId": "U1"}])
    assert (missing["type"], missing["notFound"]) == ("blobNotFound", ["U1"])
    headers = ann.download(inner, "type=image/svg+xml").headers
    assert headers["content-type"] == "image/svg+xml" and headers["content-disposition"].startswith("attachment")
    assert headers["content-security-policy"].startswith("sandbox")
    assert ann.download(inner, "type=text%2Fjavascript").headers["content-type"] == "application/octet-stream"


def test_a_download_can_ask_for_a_range(ann):
    content = random.Random(1).randbytes(600_000)
    upload = ann.upload(content)
    encoded = ann.get("Email", ann.draft("a@x.test", "b@x.test", "large", attachments=[{"blobId": upload}]))["attachments"][0]["blobId"]
    for blob in (upload, encoded):
        def get(method="GET", **headers):
            response = ann.open(method, f"/jmap/download/{ann.id}/{blob}/name", headers={k.replace("_", "-"): v for k, v in headers.items()})
            return response.status, response.headers["content-range"], response.read()

        assert get(range="bytes=190000-400000") == (206, "bytes 190000-400000/600000", content[190000:400001])
        assert get(range="bytes=-5", if_range=ann.download(blob).headers["etag"]) == (206, "bytes 599995-599999/600000", content[-5:])
        assert get(range="bytes=600000-") == (416, "bytes */600000", b"")
        assert get(range="bytes=0-1,5-6") == get(range="bytes=0-1", if_range='"other"') == (200, None, content)
        assert get("HEAD") == (200, None, b"")


@pytest.mark.tier("full", "any_driver")
def test_the_newest_conversations_read_as_many_rows_in_a_large_mailbox(server, tenant, ann):
    def rows(method, **arguments):
        def counted():
            return sum(api.metrics(node).get(f'estafette_jmap_rows_read_total{{method="{method}"}}', 0) for node in server.nodes)

        before, response = counted(), ann(method, **arguments)
        return counted() - before, response

    query = {"filter": {"inMailbox": ann.mailbox("inbox")}, "sort": [{"property": "receivedAt", "isAscending": False}],
             "collapseThreads": True, "limit": 50, "calculateTotal": True}
    costs = []
    with Talk(server, tenant.ann, timeout=120) as talk:
        for numbers in (range(200), range(200, 2000)):
            for first in numbers[::100]:
                texts = (message(f"Topic {n // 2}", parent=f"t{n // 2}") for n in range(first, first + 100))
                talk.ok(b"APPEND INBOX" + b"".join(b" {%d+}\r\n%s" % (len(text), text) for text in texts))
            listed, page = rows("Email/query", **query)
            assert (len(page["ids"]), page["total"]) == (50, numbers.stop // 2)
            talk.append("INBOX", message("One more"), flags=r"(\Deleted)")
            costs.append((listed, rows("Email/query", **query | {"filter": {"notKeyword": "$seen"}, "calculateTotal": False})[0],
                          rows("Email/queryChanges", sinceQueryState=page["queryState"], filter=query["filter"], collapseThreads=True)[0]))
    assert costs[0] == costs[1] and 4 <= costs[0][0] < 30, costs
    assert rows("Email/query", **query | {"sort": [{"property": "size"}]})[0] > 2000, "the counter sees a full scan"


def assert_all_are_read(client, messages):
    """Imports messages. Email/get and Email/parse must agree, and each part must have the stated size."""
    shape = {"properties": ["headers", "from", "to", "subject", "sentAt", "messageId", "preview", "hasAttachment", "bodyStructure",
                            "bodyValues", "textBody", "htmlBody", "attachments"], "fetchAllBodyValues": True}
    for name, content in messages:
        made = imported(client, content)
        if made.get("type") == "invalidEmail":
            begins_with_continuation = content[:1] in b" \t"
            assert begins_with_continuation or not stdlib_email.message_from_bytes(content).keys(), name
            continue
        (_, got), (_, parsed) = client.request(("Email/get", {"ids": [made["id"]], **shape}), ("Email/parse", {"blobIds": [made["blobId"]], **shape}))
        (found,) = got["list"]
        assert found == parsed["parsed"][made["blobId"]] | {"id": made["id"]}, name
        for part in (found["textBody"] + found["attachments"])[:5]:
            assert len(client.download(part["blobId"]).read()) == part["size"], (name, part)
            assert (part["partId"] in found["bodyValues"]) == part["type"].startswith("text/"), (name, part)


@pytest.mark.tier("full", "any_driver")
def test_difficult_mail_is_read(ann, difficult_mail):
    assert_all_are_read(ann, ((path.name, path.read_bytes()) for path in difficult_mail))


@pytest.mark.tier("long", "any_driver")
def test_the_spamassassin_corpus_is_read(ann, spam_assassin):  # noqa: F811
    assert_all_are_read(ann, spam_assassin[::5])


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_requests_beyond_the_limits(ann):
    def problem(body, path="/jmap/api", **options):
        status, response = ann.json("POST", path, body, **options)
        return status, response["type"].rsplit(":", 1)[1], response.get("limit")

    echo = ["Core/echo", {}, "0"]
    assert problem("{") == problem("{}", headers={"content-type": "text/plain"}) == (400, "notJSON", None)
    assert problem(json.dumps({"using": [], "methodCalls": [echo] * (ann.limits["maxCallsInRequest"] + 1)})) == (
        400, "limit", "maxCallsInRequest")
    for name, path, status in [("maxSizeRequest", "/jmap/api", 400), ("maxSizeUpload", f"/jmap/upload/{ann.id}", 413)]:
        body = b" " * (ann.limits[name] + 1)
        assert problem(body, path) == problem(iter([body]), path) == (status, "limit", name)
    assert ann.error("Email/get", ids=["M1"] * (ann.limits["maxObjectsInGet"] + 1)) == "requestTooLarge"
    assert ann.error("Email/set", destroy=[f"M{n}" for n in range(ann.limits["maxObjectsInSet"] + 1)]) == "requestTooLarge"
    doubling = [("Core/echo", {f"#{name}": {"resultOf": str(index), "name": "Core/echo", "path": ""} for name in "ab"})
                for index in range(20)]
    errors = [body["type"] for name, body in ann.request(("Core/echo", {"a": "x" * 100_000}), *doubling, ("Email/nothing", {}))
              if name == "error"]
    assert (errors[0], errors[-1]) == ("requestTooLarge", "unknownMethod")
    assert ann("Core/echo", text="é" * 1_000_000)["text"] == "é" * 1_000_000, "a large response is sent in chunks"
    large = {"blobId": ann.upload(bytes(ann.limits["maxSizeUpload"] // 2))}
    assert ann.create("Email", mailboxIds={ann.mailbox("drafts"): True}, attachments=[large, large])["type"] == "tooLarge"

    ann.server, request = ann.server.nodes[0], json.dumps({"using": USING, "methodCalls": [echo]})
    stalled = [ann.connect() for _ in range(ann.limits["maxConcurrentRequests"])]
    for connection in stalled:
        connection.request("POST", "/jmap/api", None, ann.headers | {"content-type": "application/json", "content-length": "9", "expect": "100-continue"})
        assert connection.sock.recv(100).startswith(b"HTTP/1.1 100")
    assert problem(request) == (429, "limit", "maxConcurrentRequests")
    stalled[0].sock.shutdown(socket.SHUT_RDWR)
    mail.wait_for(lambda: ann.json("POST", "/jmap/api", request)[0] == 200, "a free slot")


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_events_are_pushed_until_the_login_is_revoked(server, tenant, ann):
    stream, once = ann.events(), ann.events("types=EmailDelivery&closeafter=state&ping=0")
    ann.create("Mailbox", name="New")
    first = next_event(stream)
    assert json.loads(first["data"]) == {"@type": "StateChange", "changed": {ann.id: {"Mailbox": ann("Mailbox/get")["state"]}}}
    assert next_event(ann.events("types=*&ping=1", headers={"last-event-id": first["id"]})) == {"event": "ping", "data": '{"interval":1}'}
    deliver(server, tenant.ann, text("one"))
    assert {"Email", "EmailDelivery", "Mailbox", "Thread"} <= json.loads(next_event(stream)["data"])["changed"][ann.id].keys()
    assert list(json.loads(next_event(once)["data"])["changed"][ann.id]) == ["EmailDelivery"] and next_event(once) == {}
    server.command("account", "password", tenant.ann["username"])
    assert next_event(stream) == {}


def test_identities_and_the_checks_of_submission(server, tenant, ann):
    own, bob, identities = tenant.ann["address"], tenant.bob["address"], ann("Identity/get")
    (primary,) = identities["list"]
    assert (primary["email"], ann.destroy("Identity", primary["id"])) == (own, "forbidden")
    assert ann.create("Identity", email=bob)["type"] == "forbiddenFrom"
    assert ann.update("Identity", primary["id"], {"textSignature": "Ann"}) is None
    assert ann.update("Identity", primary["id"], {"email": bob}) == "invalidProperties"
    second = ann.create("Identity", email=own, name="At work")["id"]
    changes = ann("Identity/changes", sinceState=identities["state"])
    assert (changes["created"], changes["updated"]) == ([second], [primary["id"]])
    assert ann.get("Identity", primary["id"])["textSignature"] == "Ann" and ann.destroy("Identity", second) is None

    good, nobody = ann.draft(own, bob, "good"), f"nobody@{tenant.name}"
    assert ann.submit(ann.draft(bob, bob, "forged"))["type"] == "forbiddenFrom"
    assert ann.submit(ann.draft(own, bob, "resent", **{"header:Resent-From": f" {bob}"}))["type"] == "forbiddenFrom"
    for seconds in (0, 60):
        assert ann.submit(good, envelope=held(bob, bob, seconds))["type"] == "forbiddenMailFrom"
        assert ann.submit(good, envelope=held(own, nobody, seconds))["invalidRecipients"] == [nobody]
    assert ann.submit(ann.draft(own, bob, "partly", cc=[{"email": nobody}]))["type"] == "invalidRecipients"
    server.command("sender", "limit", own, "--recipients-per-day", "1")
    assert ann.submit(ann.draft(own, "a@elsewhere.test", "many", cc=[{"email": "b@elsewhere.test"}]))["type"] == "rateLimit"
    assert ann("EmailSubmission/get")["list"] == Jmap(server, tenant.bob).subjects() == []


def test_the_recipients_of_submissions_count_towards_the_size_of_the_response(tenant, ann):
    email = ann.draft(tenant.ann["address"], "invalid", "many", cc=[{"email": f"r{n}"} for n in range(999)])
    new = {"emailId": email, "identityId": ann("Identity/get")["list"][0]["id"]}
    errors = ann("EmailSubmission/set", create={str(n): new for n in range(40)})["notCreated"]
    assert {error["type"] for error in errors.values()} == {"invalidRecipients", "requestTooLarge"}


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_a_delayed_message_is_sent_cancelled_or_reported(server, tenant, ann):
    own, bob, gone = tenant.ann["address"], tenant.bob["address"], tenant.create("gone")
    drafts = [ann.draft(own, bob, subject) for subject in ("cancelled", "failed", "sent")]
    cancelled = ann.submit(drafts[0], envelope=held(own, bob, 3600))
    assert cancelled["undoStatus"] == "pending" and ann.destroy("EmailSubmission", cancelled["id"]) == "forbidden"
    assert ann("EmailSubmission/query", filter={"undoStatus": "pending"})["ids"] == [cancelled["id"]]
    assert ann.update("EmailSubmission", cancelled["id"], {"undoStatus": "canceled"}) is None
    failed = ann.submit(drafts[1], envelope=held(own, gone["address"], 3))["id"]
    console(server, "DELETE", f"/accounts/{gone['username']}?confirm={gone['username']}")
    sent = ann.submit(drafts[2], envelope=held(own, bob, 3))["id"]
    assert ann.destroy("Email", drafts[2]) is None and Jmap(server, tenant.bob).subjects() == []

    def status(id):
        (found,) = ann.get("EmailSubmission", id)["deliveryStatus"].values()
        return found["delivered"], found["smtpReply"][:3]

    mail.wait_for(lambda: [status(sent), status(failed)] == [("yes", "250"), ("no", "550")], "both outcomes")
    assert (Jmap(server, tenant.bob).subjects(), ann.subjects()) == (["sent"], ["Your message was not sent"])
    assert ann.update("EmailSubmission", sent, {"undoStatus": "canceled"}) == "cannotUnsend"
    assert ann.destroy("EmailSubmission", sent) is None


def test_delayed_messages_are_bounded_by_the_quota(server, tenant):
    account = tenant.create("small", quota=1 << 20)
    user, own = Jmap(server, account), account["address"]

    def schedule():
        draft = user.draft(own, own, "Later", bodyValues={"1": {"value": "Hello, again\n" * 40_000}})
        made = user.submit(draft, envelope=held(own, own, 3600))
        assert user.destroy("Email", draft) is None
        return made

    first = schedule()
    assert schedule().get("type") == "overQuota"
    assert user.update("EmailSubmission", first["id"], {"undoStatus": "canceled"}) is None
    assert schedule()["undoStatus"] == "pending"


def test_an_alias_of_one_account_is_an_identity(server, tenant, ann):
    own, bob, before = tenant.ann["address"], tenant.bob["address"], ann("Identity/get")["state"]
    for name, destinations in {"sales": [own], "shared": [own, bob], "help": [tenant.ann["username"]], "his": [bob]}.items():
        server.command("alias", "create", f"{name}@{tenant.name}", *destinations)
    identities = ann("Identity/get")
    assert [one["email"] for one in identities["list"]] == [own, f"sales@{tenant.name}", f"help@{tenant.name}"]
    assert identities["state"] != before


def test_a_submission_with_a_key_is_made_once(server, tenant, ann):
    own, bob = tenant.ann["address"], tenant.bob["address"]
    draft = ann.draft(own, bob, "once")
    assert ann.submit(draft, idempotencyKey="a")["type"] == "invalidProperties"
    ann.using = USING + [WEBMAIL]
    with ThreadPoolExecutor(4) as pool:
        ids = set(pool.map(lambda _: ann.submit(draft, idempotencyKey="a")["id"], range(4)))
    assert ann.destroy("Email", draft) is None and ids == {ann.submit(draft, idempotencyKey="a")["id"]}
    later = {"envelope": held(own, bob, 3600), "idempotencyKey": "b"}
    draft = ann.draft(own, bob, "cancelled")
    assert ann.update("EmailSubmission", ann.submit(draft, **later)["id"], {"undoStatus": "canceled"}) is None
    assert ann.submit(draft, **later)["type"] == "alreadyExists"
    assert Jmap(server, tenant.bob).subjects() == ["once"]


def test_mail_settings(server, tenant, ann):
    assert ann.error("MailSettings/get") == "unknownMethod"
    bob = Jmap(server, tenant.bob)
    ann.using = bob.using = USING + [WEBMAIL]
    before, stream = ann.get("MailSettings", "singleton"), ann.events("types=MailSettings&closeafter=no&ping=0")
    change = {"undoSeconds": 30, "markReadSeconds": None, "labels": [{"keyword": "a", "name": "Été", "color": "red"}]}
    assert ann.update("MailSettings", "singleton", change) is None
    assert list(json.loads(next_event(stream)["data"])["changed"][ann.id]) == ["MailSettings"]
    for wrong in [{"layout": "left"}, {"undoSeconds": 61}, {"id": "other"}, {"other": 1}, {"remoteContentSenders": ["x"]},
                  {"remoteContent": "never"},
                  {"savedSearches": [{"name": "A", "query": ""}]}, {"paneSizes": {"text": 1}}, {"paneSizes": {"folders": "1"}},
                  {"labels": [{"keyword": "a b", "name": "A", "color": "red"}]}]:
        assert ann.update("MailSettings", "singleton", {"conversations": False} | wrong) == "invalidProperties"
    assert (ann.get("MailSettings", "singleton"), bob.get("MailSettings", "singleton")) == (before | change, before)
    # The settings share a row with the other preferences, but administrators do not see them.
    more = {"shortcuts": False, "closedFolders": ["a"], "calendarView": "month", "hiddenCalendars": ["/b/"]}
    assert ann.update("MailSettings", "singleton", more) is None
    assert ann.update("MailSettings", "singleton", {"closedFolders": ["x" * 100] * 1000}) == "forbidden"
    assert "account.preferences" not in json.dumps(console(server, "GET", f"/audit?domain={tenant.name}"))
    shown = console(server, "PATCH", f"/accounts/{tenant.ann['username']}/preferences", {"theme": "dark"})
    assert shown == {"language": None, "time_zone": None, "theme": "dark"}
    assert ann.get("MailSettings", "singleton") == before | change | more


def test_vacation_and_quota(server, tenant, ann):
    assert not ann.get("VacationResponse", "singleton")["isEnabled"]
    assert ann.update("VacationResponse", "singleton", {"isEnabled": True, "subject": "Away", "textBody": "Until May"}) is None
    assert ann.update("VacationResponse", "singleton", {"textBody": "x" * 100_000}) == "invalidProperties"
    assert ann.destroy("VacationResponse", "singleton") == "singleton"
    (reply,) = console(server, "GET", f"/accounts/{tenant.ann['username']}/auto-replies")["items"]
    assert (reply["name"], reply["text"]) == ("vacation", "Until May")
    before, bob = ann("Quota/get"), Jmap(server, tenant.bob)
    bob.submit(bob.draft(tenant.bob["address"], tenant.ann["address"], "Lunch"))
    mail.wait_for(lambda: bob.subjects() == ["Away"], "the auto-reply")
    (quota,), changes = ann("Quota/get")["list"], ann("Quota/changes", sinceState=before["state"])
    assert quota["used"] == ann("Email/get")["list"][0]["size"] and quota["hardLimit"] > quota["used"]
    assert (changes["updated"], changes["updatedProperties"]) == ([quota["id"]], ["used"])
    assert ann("Quota/query", filter={"resourceType": "octets"})["ids"] == [quota["id"]]
    for _ in range(2):
        response = ann("VacationResponse/set", update={"singleton": {"textBody": "Away", "htmlBody": "<p>Away</p>"}})
        assert response["updated"] == {"singleton": {"textBody": None}}


@pytest.mark.tier("full", "cluster")
def test_a_node_without_the_shard_serves_and_a_new_leader_sends(tmp_path):
    cluster = Cluster(tmp_path, nodes=4, accounts=2, shards=1, config=CONFIG).start()
    try:
        (ann, bob), content = cluster.accounts[:2], os.urandom(5_000_000)
        (group,) = [group for group in cluster.status()["groups"] if group["group"] == group_of(cluster, ann)]
        (outside,) = [node for node in cluster.nodes if node.number not in [member["node"] for member in group["members"]]]
        client, reader = Jmap(outside, ann), Jmap(outside, bob)
        stream = client.events("types=Email&closeafter=no&ping=0")
        draft = client.draft(ann["address"], bob["address"], "large", attachments=[{"blobId": client.upload(content)}])
        assert list(json.loads(next_event(stream)["data"])["changed"][client.id]) == ["Email"]
        first = leader(cluster, group["group"])
        submission = client.submit(draft, envelope=held(ann["address"], bob["address"], 4))["id"]
        first.kill()

        def is_sent():
            status, body = client.json("POST", "/jmap/api", json.dumps({"using": USING, "methodCalls": [
                ["EmailSubmission/get", {"accountId": client.id, "ids": [submission]}, "0"]]}))
            return status == 200 and "queued as" in json.dumps(body)

        mail.wait_for(is_sent, "the delayed message", 60)
        (email,) = reader("Email/get")["list"]
        assert reader.download(email["attachments"][0]["blobId"]).read() == content
    finally:
        cluster.stop()


@pytest.mark.tier("full", "cluster")
def test_changes_and_qresync_span_the_death_of_the_leader(tmp_path):
    cluster = Cluster(tmp_path, nodes=3, accounts=1, shards=1, config=CONFIG).start()
    try:
        account = cluster.accounts[0]
        # `account show` reads from the shard, so it can fail while that has no leader.
        group = group_of(cluster, account)
        first = leader(cluster, group)
        deliver(first, account, *(text(f"m{number}") for number in range(1, 6)))
        client = Jmap(first, account)
        before = client("Email/get", properties=["subject"])
        ids = {email["subject"]: email["id"] for email in before["list"]}
        with Talk(first, account, enable=["QRESYNC"]) as talk:
            codes = talk.select("INBOX")[1]
            talk.ok(r"UID STORE 1 +FLAGS (\Flagged)")
        assert client.destroy("Email", ids["m2"]) is None
        first.kill()
        one, other = (node for node in cluster.nodes if node.runs)
        mail.wait_for(lambda: leader(cluster, group) is not first and Jmap.is_served(one, account), "a new leader", 60)
        client = Jmap(one, account)
        assert client.update("Email", ids["m3"], {"keywords/$seen": True}) is None
        assert client.update("Email", ids["m4"], {"mailboxIds": {client.mailbox("trash"): True}}) is None
        new = imported(client, message("m6"))["id"]
        first.start()
        for node in (other, first):
            mail.wait_for(lambda: Jmap.is_served(node, account), "the node", 60)
            changes = Jmap(node, account)("Email/changes", sinceState=before["state"])
            assert (changes["created"], changes["updated"], changes["destroyed"]) == ([new], [ids["m1"], ids["m3"], ids["m4"]], [ids["m2"]])
            with Talk(node, account, enable=["QRESYNC"]) as talk:
                lines = b"\n".join(talk.ok(f"EXAMINE INBOX (QRESYNC ({codes['UIDVALIDITY']} {codes['HIGHESTMODSEQ']}))"))
            assert re.findall(rb"VANISHED \(EARLIER\) (.*)", lines) == [b"2,4"]
            assert re.findall(rb"UID (\d+) FLAGS \((\\Flagged|\\Seen|)", lines) == [(b"1", rb"\Flagged"), (b"3", rb"\Seen"), (b"6", b"")]
    finally:
        cluster.stop()
