"""Tests shared accounts in JMAP, and team mailboxes. test_cluster_sharing.py repeats these tests with the
two accounts on different nodes.
"""

import http.client
import itertools
import json
import random
import types

import pytest

import mail
from conftest import Server
from imap_talk import Talk
from jmap import USING, WEBMAIL, Jmap, held, next_event
from tenants import Tenant, console
from test_jmap_access import app_password, ask

pytestmark = pytest.mark.tier("default", "any_nodes", "any_driver")

TEAM = "lrswipkxte"
SERIAL = itertools.count()


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    node = Server(tmp_path_factory.mktemp("sharing-jmap"), accounts=1, shards=2).start()
    yield node
    node.stop()


@pytest.fixture
def pair(server):
    """The accounts of an owner and a guest."""
    tenant = Tenant(server)
    return tenant.ann, tenant.bob


@pytest.fixture
def both(server, pair):
    """`owner` and `own` are the clients of the two accounts. `guest` is the second login in the first account."""
    owner, own = Jmap(server, pair[0]), Jmap(server, pair[1])
    owner.using = own.using = [*USING, WEBMAIL, "urn:ietf:params:jmap:mdn"]
    path = f"/accounts/{pair[0]['username']}/mailboxes/acl/{pair[1]['username']}"
    return types.SimpleNamespace(
        owner=owner, own=own, guest=own.within(owner), inbox=owner.mailbox("inbox"),
        folder=lambda name, parent=None: owner.create("Mailbox", name=name, parentId=parent)["id"],
        grant=lambda rights, folder=None: console(server, "PUT", path, {"mailbox": folder, "rights": rights}),
        revoke=lambda: console(server, "DELETE", path))


def letter(subject, body="needle", more=""):
    return f"From: <a@elsewhere.test>\r\nMessage-ID: <{next(SERIAL)}@elsewhere.test>\r\n{more}Subject: {subject}\r\n\r\n{body}\r\n".encode()


def store(client, mailboxes, content, *keywords):
    """Imports a message. Returns the new email, or the error."""
    email = {"blobId": client.upload(content), "mailboxIds": dict.fromkeys(mailboxes, True), "keywords": dict.fromkeys(keywords, True)}
    response = client("Email/import", emails={"new": email})
    return (response["created"] or response["notCreated"])["new"]


def changes(client, kind, state):
    response = client(f"{kind}/changes", sinceState=state)
    return [response[name] for name in ("created", "updated", "destroyed")]


def state(client, kind):
    return client(f"{kind}/get", ids=[])["state"]


def test_the_session_and_imap_show_the_same_grants(server, pair, both):
    own, guest, address = both.own, both.guest, pair[0]["address"]
    states = [own.session["state"]]
    assert own.shared() == {} and guest.error("Mailbox/get") == "accountNotFound"
    for rights, folder, is_read_only, sends in [("lr", "INBOX", True, False), ("lrs", None, False, False), ("+p", None, False, True)]:
        both.grant(rights, folder)
        account = own.shared()[address]
        assert (account["id"], account["isPersonal"], account["isReadOnly"]) == (guest.id, False, is_read_only)
        assert (USING[2] in account["accountCapabilities"]) == sends
        states.append(own.session["state"])
    assert len(set(states)) == 4
    assert own.json("POST", "/jmap/api", '{"using": [], "methodCalls": []}')[1]["sessionState"] == states[-1]
    both.grant("i", "Sent")
    rights = guest.get("Mailbox", guest.mailbox("sent"))["myRights"]
    assert {name for name, value in rights.items() if value} == {"mayReadItems", "maySetSeen", "mayAddItems", "maySubmit"}
    with Talk(server, pair[1]) as talk:
        assert talk.ok(f'MYRIGHTS "Other Users/{address}/Sent"')[0].endswith(b" lrsip")
    for method in ("Quota/get", "VacationResponse/get", "VacationResponse/set", "MailSettings/get", "MailSettings/set"):
        assert guest.error(method) == "accountNotSupportedByMethod", method
    for resource in ("call", "watch"):
        assert own.open("POST", f"/jmap/{resource}/{guest.id}", "{}").status == 404


def test_hidden_mail_looks_like_missing_mail(both):
    owner, guest = both.owner, both.guest
    secret = both.folder("Secret")
    shared, listed = both.folder("Open", secret), both.folder("Listed")
    first = store(owner, [secret, listed], letter("plan", more="References: <t@elsewhere.test>\r\n"), "$flagged")
    second = store(owner, [shared, secret], letter("Re: plan", more="References: <t@elsewhere.test>\r\n"))
    assert first["threadId"] == second["threadId"]
    upload = owner.upload(letter("uploaded"))
    owner.create("Snooze", emailId=first["id"], mailboxId=secret, until="2090-01-01T00:00:00Z")
    both.grant("lrswite", "Secret/Open")
    both.grant("l", "Listed")
    mailboxes = {one["id"]: (one["name"], one["parentId"], one["totalEmails"]) for one in guest("Mailbox/get")["list"]}
    assert mailboxes == {shared: ("Open", None, 1), listed: ("Listed", None, 0)}
    assert set(guest("Mailbox/query")["ids"]) == {shared, listed} and guest("Snooze/get")["list"] == []
    assert [(one["id"], one["mailboxIds"]) for one in guest("Email/get", properties=["mailboxIds"])["list"]] == [(second["id"], {shared: True})]
    assert guest.get("Thread", first["threadId"])["emailIds"] == [second["id"]]
    for filter, count in [(None, 1), ({"text": "needle"}, 1), ({"inMailbox": secret}, 0), ({"inMailbox": listed}, 0),
                          ({"inMailboxOtherThan": [shared]}, 0), ({"someInThreadHaveKeyword": "$flagged"}, 0),
                          ({"operator": "OR", "conditions": [{"inMailbox": secret}]}, 0)]:
        for sort in ("receivedAt", "subject"):
            found = guest("Email/query", filter=filter, sort=[{"property": sort}], calculateTotal=True)
            assert (found["ids"], found["total"]) == ([second["id"]] * count, count), filter
    assert guest("Email/get", ids=[first["id"]])["notFound"] == [first["id"]]
    assert guest("SearchSnippet/get", filter={"text": "needle"}, emailIds=[first["id"]])["notFound"] == [first["id"]]
    for blob in (first["blobId"], f"{first['blobId']}-0", upload):
        assert guest.download(blob).status == 404 and guest("Email/parse", blobIds=[blob])["notFound"] == [blob]
        assert guest("MDN/parse", blobIds=[blob])["notFound"] == [blob]
        assert guest("Email/import", emails={"a": {"blobId": blob, "mailboxIds": {shared: True}}})["notCreated"]
    assert b"needle" in guest.download(second["blobId"]).read()
    assert owner.download(guest.upload(b"mine")).status == 404
    def refusal(id, patch):
        return guest("Email/set", update={id: patch})["notUpdated"][id]
    assert refusal(first["id"], {"keywords/$seen": True}) == refusal("M999", {"keywords/$seen": True})
    assert refusal(second["id"], {f"mailboxIds/{both.inbox}": True}) == refusal(second["id"], {"mailboxIds/F999": True})
    assert guest.destroy("Email", first["id"]) == guest.destroy("Mailbox", secret) == "notFound"
    # The guest destroys only the copy that it sees.
    assert not guest.update("Email", second["id"], {"keywords/$seen": True}) and not guest.destroy("Email", second["id"])
    assert owner.get("Email", second["id"], "mailboxIds", "keywords") == {"id": second["id"], "mailboxIds": {secret: True}, "keywords": {}}


def test_each_right_allows_only_its_edits(both):
    owner, guest, inbox = both.owner, both.guest, both.inbox
    work, email = both.folder("Work"), store(owner, [inbox], letter("one"))["id"]
    both.grant("lr")
    assert guest.error("Email/set") == "accountReadOnly" and guest.json("POST", f"/jmap/upload/{guest.id}", b"x")[0] == 403
    both.grant("k", "Trash")
    for folder, right, patch in [("INBOX", "s", {"keywords/$seen": True}), ("INBOX", "w", {"keywords": {"$seen": True, "word": True}}),
                                 ("Work", "i", {f"mailboxIds/{work}": True}), ("INBOX", "te", {f"mailboxIds/{inbox}": None})]:
        assert guest.update("Email", email, patch) == "forbidden", right
        both.grant(f"+{right}", folder)
        assert not guest.update("Email", email, patch), right
    assert guest.destroy("Email", email) == store(guest, [work], letter("two"), "$seen")["type"] == "forbidden"
    assert owner.get("Email", email, "mailboxIds", "keywords") == {"id": email, "mailboxIds": {work: True}, "keywords": {"$seen": True, "word": True}}
    assert guest.create("Mailbox", name="Top")["type"] == guest.update("Mailbox", work, {"name": "Mine"}) == "forbidden"
    assert guest.create("Snooze", emailId=email, mailboxId=work, until="2090-01-01T00:00:00Z")["type"] == "forbidden"
    assert guest.error("Identity/get") == guest.error("Email/unsubscribe", emailId=email) == "accountNotSupportedByMethod"
    both.revoke()
    both.grant("lrkx", "Work")
    child = guest.create("Mailbox", name="Child", parentId=work)
    assert child["myRights"]["mayDelete"] and not guest.update("Mailbox", child["id"], {"name": "Renamed"})
    assert guest.update("Mailbox", child["id"], {"parentId": None}) == "forbidden"
    assert not guest.destroy("Mailbox", child["id"]) and guest("Mailbox/query")["ids"] == [work]


def test_a_guest_reaches_no_further_through_copies_or_roles(server, pair, both):
    guest, work, kept = both.guest, both.folder("Work"), both.folder("Kept")
    email = store(both.owner, [work, kept], letter("one"))["id"]
    both.grant("lrswte", "Work")
    both.grant("lrs", "Kept")
    with Talk(server, pair[1]) as talk:
        talk.select(f"Other Users/{pair[0]['address']}/Work")
        talk.ok(r"STORE 1 +FLAGS (\Flagged word)")
    assert not guest.update("Email", email, {"keywords/$seen": True})
    assert guest.get("Email", email, "keywords")["keywords"] == {"$seen": True, "$flagged": True, "word": True}
    assert not guest.update("Email", email, {f"mailboxIds/{work}": None})
    assert both.owner.get("Email", email, "keywords")["keywords"] == {"$seen": True}
    # The role would bring the owner's later spam into a folder that the guest reads.
    both.grant("lkx")
    junk = guest.mailbox("junk")
    assert guest.update("Mailbox", junk, {"role": None}) == guest.create("Mailbox", name="A", role="archive")["type"] == "forbidden"
    both.grant("+r")
    assert not guest.update("Mailbox", junk, {"role": None})


def test_an_app_password_only_takes_rights_away(server, pair, both):
    both.grant("lrsw")
    path, headers = f"/api/v1/accounts/{pair[0]['username']}/mailboxes/acl/{pair[1]['username']}", app_password(server, pair[0], "http")
    assert [ask(server, headers, "PUT", path, json.dumps({"rights": rights})).status for rights in ("+i", "lr", "-sw")] == [403, 403, 200]
    assert both.own.shared()[pair[0]["address"]]["isReadOnly"]


def test_changes_name_only_shared_mail_and_end_with_the_grants(both):
    owner, guest, inbox = both.owner, both.guest, both.inbox
    shared = both.folder("Open")
    both.grant("lr", "Open")
    states, query = {kind: state(guest, kind) for kind in ("Email", "Thread", "Mailbox")}, guest("Email/query")["queryState"]
    email = store(owner, [inbox], letter("one"))
    owner.destroy("Email", store(owner, [both.folder("Other")], letter("two"))["id"])
    assert [changes(guest, kind, since) for kind, since in states.items()] == [[[], [], []]] * 3
    assert guest("Email/queryChanges", sinceQueryState=query)["removed"] == []
    owner.update("Email", email["id"], {"mailboxIds": {shared: True}})
    assert [changes(guest, kind, since) for kind, since in states.items()] == [
        [[email["id"]], [], []], [[email["threadId"]], [], []], [[], [shared], []]]
    assert guest("Email/queryChanges", sinceQueryState=query)["added"] == [{"id": email["id"], "index": 0}]
    shown = state(guest, "Email")
    owner.update("Email", email["id"], {"mailboxIds": {inbox: True}})
    assert changes(guest, "Email", shown) == [[], [], [email["id"]]]
    both.grant("lrs", "INBOX")
    for kind, since in [*states.items(), ("Email", "0")]:
        assert guest.error(f"{kind}/changes", sinceState=since) == "cannotCalculateChanges"
    assert guest.error("Email/set", ifInState=shown) == "stateMismatch"
    assert guest("Email/set", ifInState=state(guest, "Email"), update={email["id"]: {"keywords/$seen": True}})["newState"] == state(guest, "Email")


@pytest.mark.tier("full", "any_driver")
def test_changes_lead_to_what_a_guest_sees(both):
    owner, guest, dice = both.owner, both.guest, random.Random(1)
    folders = [both.folder(name) for name in "ABCD"]
    for name in "AB":
        both.grant("lr", name)
    def read(kind, **more):
        return {one["id"]: one for one in guest(f"{kind}/get", **more)["list"]}
    def look():
        return {"Email": read("Email", properties=["mailboxIds", "keywords"]), "Thread": read("Thread")}
    emails, before, ever = [], look(), set()
    for _ in range(25):
        states = {kind: state(guest, kind) for kind in before}
        for _ in range(dice.randint(1, 4)):
            places, choice = dice.sample(folders, dice.randint(1, 2)), dice.random()
            if choice < 0.3 or not emails:
                emails.append(store(owner, places, letter("plan", more=f"References: <{dice.randrange(4)}@thread.test>\r\n"))["id"])
            elif choice < 0.7:
                owner.update("Email", dice.choice(emails), {"mailboxIds": dict.fromkeys(places, True)})
            elif choice < 0.9:
                owner.update("Email", dice.choice(emails), {"keywords/$seen": dice.choice([True, None])})
            else:
                owner.destroy("Email", emails.pop(dice.randrange(len(emails))))
        after = look()
        for kind, old in before.items():
            new, (created, updated, destroyed) = after[kind], map(set, changes(guest, kind, states[kind]))
            assert (created, destroyed) == (new.keys() - old.keys(), old.keys() - new.keys()), kind
            assert {id for id in old if id in new and old[id] != new[id]} <= updated <= old.keys() & new.keys(), kind
        before, ever = after, ever | set(after["Email"])
    assert len(ever) > 5


def test_one_request_mixes_accounts_and_copies_between_them(both):
    owner, own, guest = both.owner, both.own, both.guest
    content, mine = letter("large", "line\r\n" * 100_000), own.mailbox("inbox")
    email = store(owner, [both.inbox], content, "$flagged")
    both.grant("lrswikte")
    def result(index, name, path):
        return {"resultOf": str(index), "name": name, "path": path}
    responses = own.request(
        ("Email/query", {"accountId": guest.id}),
        ("Core/echo", {"#ids": result(0, "Email/query", "/ids")}),
        ("Email/get", {"accountId": guest.id, "#ids": result(1, "Core/echo", "/ids"), "properties": ["subject"]}),
        ("Mailbox/set", {"create": {"box": {"name": "Taken"}}}),
        ("Email/copy", {"fromAccountId": guest.id, "onSuccessDestroyOriginal": True, "create": {
            "a": {"id": email["id"], "mailboxIds": {"#box": True}}, "b": {"id": "M999", "mailboxIds": {mine: True}}}}),
        ("Email/get", {"ids": ["#a"], "properties": ["keywords", "blobId"]}))
    assert [name for name, _ in responses[3:]] == ["Mailbox/set", "Email/copy", "Email/set", "Email/get"]
    found, copied, destroyed, (taken,) = responses[2][1], responses[4][1], responses[5][1], responses[6][1]["list"]
    assert (found["accountId"], found["list"][0]["subject"]) == (guest.id, "large")
    assert (copied["fromAccountId"], copied["notCreated"]["b"]["type"]) == (guest.id, "notFound")
    assert (destroyed["accountId"], destroyed["destroyed"], owner.subjects()) == (guest.id, [email["id"]], [])
    assert taken["keywords"] == {"$flagged": True} and own.download(taken["blobId"]).read() == content
    back = {"fromAccountId": own.id, "create": {"a": {"id": taken["id"], "mailboxIds": {both.inbox: True}}}}
    assert guest.error("Email/copy", ifFromInState="0", **back) == guest.error("Email/copy", ifInState="0", **back) == "stateMismatch"
    assert guest("Email/copy", ifInState=state(guest, "Email"), **back)["created"] and owner.subjects() == ["large"]
    blobs = guest("Blob/copy", fromAccountId=own.id, blobIds=[taken["blobId"], "B999"])
    assert guest.download(blobs["copied"][taken["blobId"]]).read() == content and blobs["notCopied"]["B999"]["type"] == "notFound"
    assert owner.error("Email/copy", **back) == "fromAccountNotFound"


def test_events_report_shared_mail_until_the_revocation(both):
    owner, own, guest = both.owner, both.own, both.guest
    shared = both.folder("Open")
    both.grant("lr", "Open")
    stream = own.events("types=Email,EmailDelivery&closeafter=no&ping=1")
    # A hidden change causes no event, so the next ones are a ping and that of the own account.
    store(owner, [both.inbox], letter("hidden"))
    assert next_event(stream)["event"] == "ping"

    def changed():
        for _ in range(30):
            if (event := next_event(stream))["event"] == "state":
                return json.loads(event["data"])["changed"]

    store(own, [own.mailbox("inbox")], letter("own"))
    assert list(changed()) == [own.id]
    store(owner, [shared], letter("shown"))
    ((account, states),) = changed().items()
    assert (account, states["Email"], sorted(states)) == (guest.id, state(guest, "Email"), ["Email", "EmailDelivery"])
    both.revoke()
    assert guest.error("Email/get", ids=[]) == "accountNotFound"
    assert changed() == {guest.id: {"Email": "none", "EmailDelivery": "none"}}
    store(owner, [shared], letter("late"))
    store(own, [own.mailbox("inbox")], letter("own"))
    assert list(changed()) == [own.id]


@pytest.mark.tier("full", "any_driver")
def test_a_revocation_breaks_a_download_off(both):
    email = store(both.owner, [both.inbox], letter("large", ("x" * 78 + "\r\n") * 300_000))
    both.grant("lr", "INBOX")
    both.grant("lr", "Sent")
    response = both.guest.download(email["blobId"])
    assert response.read(1000)
    both.grant("l", "INBOX")
    with pytest.raises((http.client.IncompleteRead, OSError)):
        response.read()


def test_a_team_answers_as_its_address(server, pair, both):
    guest, (team, member), customer = both.guest, [one["address"] for one in pair], Tenant(server).ann

    def submits():
        with mail.submission(server, pair[1]) as client:
            return client.mail(team)[0] == 250

    both.grant("lrswikxte")
    assert not submits()
    both.grant(TEAM)
    (identity,) = guest("Identity/get")["list"]
    subject, sent = f"answer{next(SERIAL)}", guest.mailbox("sent")
    creation = {"emailId": guest.draft(team, customer["address"], subject), "identityId": identity["id"]}
    responses = guest.request(("EmailSubmission/set", {"create": {"s": creation}, "onSuccessUpdateEmail": {"#s": {"mailboxIds": {sent: True}}}}))
    assert [(name, body["accountId"]) for name, body in responses] == [("EmailSubmission/set", guest.id), ("Email/set", guest.id)]
    assert (identity["email"], both.owner.subjects("sent"), both.own.subjects("sent")) == (team, [subject], [])
    recipient = Jmap(server, customer)
    received = mail.wait_for(lambda: recipient("Email/get", properties=["from"])["list"], "the answer")
    assert received[0]["from"][0]["email"] == team and submits()
    (trace,) = mail.wait_for(lambda: console(server, "GET", f"/traces?search={subject}")["items"], "the message log")
    assert (trace["sender"], trace["submitter"]) == (team, pair[1]["username"])
    # A member must not leave a Bcc behind.
    assert guest.update("Identity", identity["id"], {"textSignature": "The team"}) == "forbidden"
    both.grant("+a")
    assert not guest.update("Identity", identity["id"], {"textSignature": "The team"})
    assert guest.update("Identity", identity["id"], {"bcc": [{"email": member}]}) == "forbidden"
    console(server, "PUT", f"/senders/{team}/hold", {})
    assert guest.submit(guest.draft(team, customer["address"], "held"))["type"] == "forbiddenToSend" and not submits()


def test_what_a_member_sends_from_elsewhere_is_filed_for_the_team(server, pair, both):
    owner, own, (team, member) = both.owner, both.own, [one["address"] for one in pair]
    both.grant("p")
    with mail.submission(server, pair[1]) as client:
        for sender, subject, lines in [(team, "small", 1), (team, "large", 30_000), (member, "private", 1)]:
            client.sendmail(sender, [team], f"From: {sender}\r\nSubject: {subject}\r\n\r\n" + ("x" * 78 + "\r\n") * lines)
    assert own.submit(own.draft(team, member, "own account"))["undoStatus"] == "final"
    with mail.submission(server, pair[0]) as client:
        client.sendmail(team, [member], "Subject: by the owner\r\n\r\n")
    assert sorted(owner.subjects("sent")) == ["large", "own account", "small"] and len(owner.subjects()) == 3
    assert owner.get("Mailbox", owner.mailbox("sent"))["unreadEmails"] == 0 and own.subjects("sent") == []


@pytest.mark.tier("full", "any_nodes", "any_driver")
def test_scheduled_mail_needs_its_sender_to_be_a_member_still(server, pair, both):
    owner, guest, (team, member) = both.owner, both.guest, [one["address"] for one in pair]
    def schedule(client, author, seconds):
        return client.submit(client.draft(author, member, "late"), envelope=held(author, member, seconds))["id"]
    owners = schedule(owner, team, 3600)
    both.grant("p")
    both.grant("lrswi", "Drafts")
    first = schedule(guest, team, 3600)
    assert guest("EmailSubmission/query")["ids"] == [first]
    assert guest.update("EmailSubmission", owners, {"undoStatus": "canceled"}) == "notFound"
    # This mail has the member's own address, so only the grant keeps it from leaving.
    soon, status = schedule(guest, member, 3), lambda id: owner.get("EmailSubmission", id)["undoStatus"]
    # Both fail at once, so that no later grant lets them leave.
    both.grant("-p")
    mail.wait_for(lambda: status(first) == status(soon) == "final", "the failures")
    assert len(owner.subjects()) == 2 and both.own.subjects() == []
    both.grant("p")
    last = schedule(guest, team, 3600)
    assert console(server, "POST", f"/accounts/{member}/take-back")["scheduled"] == 1
    assert [status(id) for id in (last, owners)] == ["canceled", "pending"]


def test_grants_follow_an_account_within_its_customer(server, pair, both):
    own, guest, (local, domain) = both.own, both.guest, pair[0]["address"].split("@")
    stranger, sibling, home = Tenant(server), f"sibling{next(SERIAL)}.test", f"/accounts/{pair[0]['username']}"
    store(both.owner, [both.inbox], letter("kept"))
    both.grant("lr")
    console(server, "PUT", f"{home}/mailboxes/acl/anyone", {"rights": "lr"})
    assert Jmap(server, stranger.ann).within(guest).error("Mailbox/get") == "accountNotFound"
    console(server, "POST", "/domains", {"name": sibling, "customer": domain})
    console(server, "POST", f"{home}/move", {"address": f"{local}@{sibling}"})
    assert list(own.shared()) == [f"{local}@{sibling}"] and guest.subjects() == ["kept"]
    assert [one["grantee"] for one in console(server, "GET", f"{home}/mailboxes/acl")["items"]] == [pair[1]["address"]]
    with Talk(server, pair[1]) as talk:
        assert talk.select(f"Other Users/{local}@{sibling}/INBOX")[0] == 1
    server.command("account", "delete", pair[0]["username"], "--confirm", pair[0]["username"])
    assert guest.error("Mailbox/get") == "accountNotFound"
    server.command("deleted", "restore", "account", pair[0]["username"])
    assert guest.subjects() == ["kept"]
    for address in (f"moved@{stranger.name}", f"returned@{sibling}"):
        console(server, "POST", f"{home}/move", {"address": address})
        assert own.shared() == {} and guest.error("Mailbox/get") == "accountNotFound"
