"""Tests that JMAP requests with their limits at the maxima together stall no shared thread."""

import json

import pytest

import mail
from api import metrics
from clustered import CONFIG
from jmap import USING, WEBMAIL, Jmap, next_event
from nodes import Server
from stalls import no_stall
from tenants import Tenant, call, console, home
from test_jmap_push import Device, service  # noqa: F401 (a fixture)

pytestmark = pytest.mark.tier("full", "any_nodes", "any_driver")

CALLS_MAX = 32
OBJECTS_MAX = 500
PROPERTIES_MAX = 128
HEADERS = [f"header:X-{number}:asText:all" for number in range(PROPERTIES_MAX - 1)]
# With the rest of a request, they stay just below its limits of 10 MB and 50,000 values.
MOST_VALUES = ['"' * 90] * 49_000


@pytest.fixture(scope="module")
def server(tmp_path_factory, service):
    config = CONFIG + service.egress
    made = Server(tmp_path_factory.mktemp("maxima"), accounts=1, shards=1, config=config).start()
    yield made
    made.stop()


@pytest.fixture
def tenant(server):
    return Tenant(server)


@pytest.fixture
def ann(server, tenant):
    client = Jmap(server, tenant.ann)
    client.using = [*USING, WEBMAIL, "urn:ietf:params:jmap:mdn"]
    return client


def many_parts(parts, fields):
    """A message with so many parts, each with so many header fields."""
    header = "".join(f"X-{number % 200}: =?utf-8?q?caf=C3=A9?=\r\n" for number in range(fields))
    part = f"--b\r\n{header}Content-Transfer-Encoding: quoted-printable\r\n\r\nsome t=C3=A9xt\r\n"
    return f"From: a@x.test\r\nSubject: parts\r\n{header}Content-Type: multipart/mixed; boundary=b\r\n\r\n{part * parts}--b--\r\n".encode()


def store(client, message):
    """Returns the IDs of the upload and of the email."""
    blob = client.upload(message)
    emails = {"new": {"blobId": blob, "mailboxIds": {client.mailbox("inbox"): True}}}
    return blob, client("Email/import", emails=emails)["created"]["new"]["id"]


def outcomes(responses):
    return {arguments["type"] if name == "error" else name for name, arguments in responses}


@pytest.mark.tier("default", "any_nodes", "any_driver")
def test_the_largest_call_in_a_shared_account(server, tenant, ann):
    assert call(server, tenant.ann, "PUT", f"{home(tenant.ann)}/mailboxes/acl/{tenant.bob['address']}", {"rights": "lr"})[0] == 200
    guest = Jmap(server, tenant.bob).within(ann)
    with no_stall(server):
        assert guest.error("Email/get", ids=MOST_VALUES) == "requestTooLarge"


def test_the_most_calls_with_the_most_references(server, ann):
    references = {f"#copy{number}": {"resultOf": "0", "name": "Core/echo", "path": "/list/*"} for number in range(16)}
    with no_stall(server):
        responses = ann.request(("Core/echo", {"list": MOST_VALUES[:46_000]}), *[("Core/echo", references)] * (CALLS_MAX - 1))
    assert outcomes(responses) == {"Core/echo", "requestTooLarge"}


def test_the_most_properties_of_the_most_parts(server, ann):
    shape = {"properties": ["bodyStructure", *HEADERS], "bodyProperties": ["size", *HEADERS], "fetchAllBodyValues": True}
    with no_stall(server):
        blob, id = store(ann, many_parts(9_999, 20))
        for method, arguments in ("Email/get", {"ids": [id]}), ("Email/parse", {"blobIds": [blob]}):
            assert outcomes(ann.request(*[(method, arguments | shape)] * CALLS_MAX)) == {"requestTooLarge"}
        assert len(ann.get("Email", id, "bodyValues", fetchAllBodyValues=True)["bodyValues"]) == 9_999
        assert ann("MDN/parse", blobIds=[blob])["notParsable"] == [blob]
        assert len(ann.download(blob).read()) > 5_000_000


def test_the_most_objects_with_the_largest_filter(server, ann):
    inbox = ann.mailbox("inbox")
    email = {"mailboxIds": {inbox: True}, "subject": "tea", "textBody": [{"partId": "1"}], "bodyValues": {"1": {"value": "tea " * 2000}}}
    conditions = [{"someInThreadHaveKeyword": f"k{number}"} for number in range(250)] + [{"text": "tea"}]
    wanted = {"filter": {"operator": "OR", "conditions": conditions}}
    order = {"sort": [{"property": name} for name in ("subject", "from", "to", "size", "sentAt", "receivedAt")], "collapseThreads": True}
    with no_stall(server):
        state = ann("Email/query")["queryState"]
        ids = [one["id"] for one in ann("Email/set", create={f"e{number}": email for number in range(500)})["created"].values()]
        folders = ann("Mailbox/set", create={f"m{number}": {"name": f"{number:x>200}"} for number in range(500)})["created"]
        filed = {"mailboxIds": {one["id"]: True for one in list(folders.values())[:20]}}
        assert len(ann("Email/set", update=dict.fromkeys(ids, filed))["updated"]) == 500
        calls = [("Email/query", wanted | order), ("Email/queryChanges", wanted | order | {"sinceQueryState": state}),
                 ("SearchSnippet/get", wanted | {"emailIds": ids}), ("Email/get", {"ids": ids, "properties": HEADERS}),
                 ("Email/changes", {"sinceState": "0"}), ("Thread/get", {}), ("Thread/changes", {"sinceState": "0"}),
                 ("Mailbox/get", {}), ("Mailbox/query", {"sortAsTree": True, "filterAsTree": True}),
                 ("Mailbox/changes", {"sinceState": "0"}), ("Quota/get", {}), ("Snooze/get", {}), ("Email/set", {"destroy": ids})]
        assert outcomes(ann.request(*calls)) == {name for name, _ in calls}


def test_the_largest_message_is_composed_and_submitted(server, tenant, ann):
    with no_stall(server):
        attachment = {"blobId": ann.upload(bytes(range(256)) * 60_000), "type": "application/x-test"}
        values = {"1": {"value": "é" * 1_500_000}}
        id = ann.draft(tenant.ann["address"], tenant.bob["address"], "large", attachments=[attachment], bodyValues=values)
        assert "id" in ann.submit(id)
        mail.wait_for(lambda: Jmap(server, tenant.bob).subjects() == ["large"], "the message", 120)


def test_the_states_of_an_account_with_many_identities(server, tenant, ann):
    identity = {"email": tenant.ann["address"], "textSignature": "x" * 2000}
    with no_stall(server):
        events = ann.events("types=" + "Other," * 1000 + "Identity&closeafter=no&ping=0")
        assert ann("Identity/set", create={f"i{number}": identity for number in range(500)})["created"]
        assert "Identity" in next_event(events)["data"]
        assert outcomes(ann.request(*[("Identity/get", {})] * CALLS_MAX)) == {"Identity/get"}


def test_the_most_copies_between_two_accounts(server, tenant, ann):
    assert call(server, tenant.ann, "PUT", f"{home(tenant.ann)}/mailboxes/acl/{tenant.bob['address']}", {"rights": "lr"})[0] == 200
    bob = Jmap(server, tenant.bob)
    inbox = {bob.mailbox("inbox"): True}
    # With the rest of each copy, the keywords stay just below the values of a request.
    keywords = {f"k{number}": True for number in range(40)}
    with no_stall(server):
        large = store(ann, many_parts(9_999, 20))[1]
        small = store(ann, many_parts(1, 1))[1]
        originals = [large] + [small] * (OBJECTS_MAX - 1)
        create = {f"c{number}": {"id": id, "mailboxIds": inbox, "keywords": keywords} for number, id in enumerate(originals)}
        assert len(bob("Email/copy", fromAccountId=ann.id, create=create)["created"]) == OBJECTS_MAX
        parts = ann.get("Email", large, "textBody", bodyProperties=["blobId"])["textBody"]
        blobs = [ann.get("Email", large, "blobId")["blobId"]] + [part["blobId"] for part in parts[1 - OBJECTS_MAX:]]
        response = bob("Blob/copy", fromAccountId=ann.id, blobIds=blobs)
    # A call has a time limit, which a slow machine reaches.
    assert blobs[0] in response["copied"] and {error["type"] for error in (response["notCopied"] or {}).values()} <= {"rateLimit"}


def test_the_largest_and_the_most_read_receipts(server, tenant, ann):
    identity = ann("Identity/get")["list"][0]["id"]
    disposition = {"actionMode": "manual-action", "sendingMode": "mdn-sent-manually", "type": "displayed"}
    largest = {"includeOriginalMessage": True, "textBody": "é" * 500_000,
               "extensionFields": {f"X-{number}": "x " * 100 for number in range(20_000)}}
    with no_stall(server):
        id = store(ann, f"Disposition-Notification-To: {tenant.bob['address']}\r\n".encode() + many_parts(1_200, 20))[1]
        send = {f"r{number}": {"forEmailId": id, "disposition": disposition, "includeOriginalMessage": True} for number in range(OBJECTS_MAX)}
        send["r0"] |= largest
        patches = {f"#{key}": {"keywords/$mdnsent": True} for key in send}
        response = ann("MDN/send", identityId=identity, send=send, onSuccessUpdateEmail=patches)
        assert list(response["sent"]) == ["r0"]
        assert {error["type"] for error in response["notSent"].values()} == {"mdnAlreadySent"}
        mail.wait_for(lambda: Jmap(server, tenant.bob).subjects(), "the receipt", 120)


def test_the_most_push_subscriptions_with_the_most_types(server, service, ann):
    types = ["Email"] + [f"T{number:x>63}" for number in range(63)]
    refused = {"deviceClientId": "d" * 255, "url": "https://push.test/" + "x" * 2000, "types": types}
    with no_stall(server):
        devices = [Device(service, ann, types=types, deviceClientId="d" * 255).verified() for _ in range(10)]
        assert len(ann("PushSubscription/set", create={f"p{number}": refused for number in range(OBJECTS_MAX)})["notCreated"]) == OBJECTS_MAX
        assert outcomes(ann.request(*[("PushSubscription/get", {})] * CALLS_MAX)) == {"PushSubscription/get"}
        store(ann, many_parts(1, 1))
        assert all("Email" in device.changed(120) for device in devices)


@pytest.mark.parametrize("kind, fitting, too_large", [
    ("VacationResponse", {"isEnabled": True, "htmlBody": "<p>é</p>" * 1000}, {"isEnabled": True, "htmlBody": "<p>é</p>" * 700_000}),
    ("MailSettings", {"remoteContentSenders": [f"{number:a>40}@good.test" for number in range(1000)]},
     {"closedFolders": ["x" * 4000] * 1000, "hiddenCalendars": ["x" * 4000] * 1000, "savedSearches": [{"name": "x" * 2000, "query": "x" * 2000}] * 100}),
], ids=["vacation", "settings"])
def test_the_most_changes_of_the_largest_settings(server, ann, kind, fitting, too_large):
    with no_stall(server):
        assert ann.update(kind, "singleton", too_large) is not None
        calls = [(f"{kind}/set", {"update": {"singleton": fitting}}), (f"{kind}/get", {})] * (CALLS_MAX // 2)
        responses = ann.request(*calls)
    assert outcomes(responses) == {name for name, _ in calls}
    assert responses[-1][1]["list"][0].items() >= fitting.items()


@pytest.fixture
def begin(server, ann):
    """Sends a request of many slow reads and then these calls. Returns its connection once it runs."""
    id = store(ann, many_parts(20, 5000))[1]
    slow = "Email/get", {"ids": [id], "properties": ["bodyStructure"], "bodyProperties": [f"header:Y-{number}" for number in range(PROPERTIES_MAX)]}

    def send(reads, *calls):
        calls = [[name, {"accountId": ann.id} | arguments, "c"] for name, arguments in [*[slow] * reads, *calls]]
        connection = ann.connect()
        connection.request("POST", "/jmap/api", json.dumps({"using": USING, "methodCalls": calls}), ann.headers | {"content-type": "application/json"})
        mail.wait_for(lambda: total(server, RUNNING), "the request")
        return connection

    return send


RUNNING = 'estafette_admission_used_ratio{pool="jmap"}'
READS = 'estafette_jmap_calls_total{method="Email/get",result="success"}'
NEW_FOLDER = "Mailbox/set", {"create": {"new": {"name": "Late"}}}


def total(server, name):
    return sum(metrics(node).get(name, 0) for node in server.nodes)


def test_reads_stop_when_the_client_leaves_unless_a_change_follows(server, ann, begin):
    before = total(server, READS)
    begin(CALLS_MAX).close()
    mail.wait_for(lambda: not total(server, RUNNING), "the end of the request", 120)
    assert total(server, READS) - before < CALLS_MAX
    begin(4, NEW_FOLDER).close()
    mail.wait_for(lambda: ann("Mailbox/query", filter={"name": "Late"})["ids"], "the new folder", 120)


def test_no_call_begins_once_the_account_is_disabled(server, tenant, begin):
    connection = begin(CALLS_MAX - 1, NEW_FOLDER)
    console(server, "PATCH", home(tenant.ann), {"disabled": True})
    *_, read, change = json.loads(connection.getresponse().read())["methodResponses"]
    assert [read[1]["type"], change[1]["type"]] == ["forbidden", "forbidden"]
