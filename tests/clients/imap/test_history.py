"""Tests that deleted mail can be viewed and restored by its owner, and that it expires."""

import json
import re
import time
import urllib.parse

import pytest

import mail
from clock import Clock
from conftest import needs
from dav import Dav, card, event
from jmap import Jmap
from tenants import Tenant, call, console

pytestmark = pytest.mark.tier("full", "three_nodes", "five_nodes", "any_driver")


@pytest.fixture
def tenant(server):
    return Tenant(server)


def text(subject, size=0):
    return f"From: Zoe <zoe@example.net>\r\nSubject: {subject}\r\n\r\nAbout {subject}.\r\n{'x' * size}\r\n".encode()


def append(client, mailbox, subject, flags=None, size=0):
    assert client.append(mailbox, flags, None, text(subject, size))[0] == "OK"


def expunge(client, mailbox, numbers="1:*"):
    client.select(mailbox)
    client.store(numbers, "+FLAGS", r"(\Deleted)")
    assert client.expunge()[0] == "OK"


def moment():
    """A time that is after the previous command and before the next one."""
    time.sleep(0.05)
    now = int(time.time() * 1000)
    time.sleep(0.05)
    return now


def state(client):
    """Returns the flags, the date and the bytes of all messages, by mailbox."""
    found = {}
    for line in client.list()[1]:
        name = line.decode().split(' "/" ')[1].strip('"')
        count = int(client.select(f'"{name}"', readonly=True)[1][0])
        parts = [part for part in client.fetch("1:*", "(FLAGS INTERNALDATE BODY.PEEK[])")[1] if isinstance(part, tuple)] if count else []
        found[name] = sorted(
            (sorted(set(re.search(rb"FLAGS \((.*?)\)", head)[1].split()) - {rb"\Recent"}), re.search(rb'"(.*?)"', head)[1], body)
            for head, body in parts)
    return found


class History:
    def __init__(self, server, account, caller=None):
        self.server, self.caller, self.path = server, caller or account, f"/accounts/{account['username']}/mail-history"

    def request(self, method, rest, body=None, **query):
        return call(self.server, self.caller, method, f"{self.path}{rest}?{urllib.parse.urlencode(query)}", body)

    def get(self, rest="", **query):
        status, response = self.request("GET", rest, **query)
        assert status == 200, response
        return response

    def post(self, rest, **body):
        status, response = self.request("POST", rest, body)
        return response if status == 200 else response["code"]

    def messages(self, **query):
        page = self.get("/messages", **query)
        return page["items"] + (self.messages(**query | {"after": page["next"]}) if page["next"] else [])

    def subjects(self, **query):
        return [one["subject"] for one in self.messages(**query)]


def command(server, *arguments):
    return json.loads(server.command("history", *map(str, arguments), "--json").stdout)


@pytest.mark.tier("default", "three_nodes", "five_nodes", "any_driver")
def test_every_way_of_deleting_is_undone(server, tenant):
    ann, history = tenant.ann, History(server, tenant.ann)
    client = mail.imap(server, ann)
    for name in "Work/Plans", "Empty":
        client.create(name)
    for subject in "pop3", "imap", "jmap", "kept":
        append(client, "INBOX", subject, r"(\Flagged $Label1)")
    append(client, "Work/Plans", "folder", r"(\Seen Urgent)")
    append(client, "Trash", "emptied")
    before, at_ms = state(client), moment()

    pop3 = mail.pop3(server, ann)
    pop3.dele(1)
    pop3.quit()
    expunge(client, "INBOX", "1")
    client.store("1:*", "FLAGS", r"(\Seen)")
    jmap = Jmap(server, ann)
    assert jmap.destroy("Email", jmap("Email/query", filter={"subject": "jmap"})["ids"][0]) is None
    client.rename("Work/Plans", "Work/Old")
    assert client.delete("Work/Old")[0] == client.delete("Empty")[0] == "OK"
    call(server, ann, "POST", f"/accounts/{ann['username']}/storage/empty", {"target": "trash"})

    assert history.subjects(limit=2) == ["emptied", "folder", "jmap", "imap", "pop3"]
    assert history.subjects(mailbox="INBOX", search="MAP", limit=1) == ["jmap", "imap"]
    assert {"name": "Work/Plans", "current_name": None} in history.get("/mailboxes", at_ms=at_ms)["items"]
    inbox = history.messages(at_ms=at_ms, mailbox="INBOX", limit=3)
    assert [one["state"] for one in inbox] == ["present", "deleted", "deleted", "deleted"]
    assert all(one["flags"] == ["\\Flagged", "$Label1"] for one in inbox)
    assert history.get(f"/messages/{inbox[1]['id']}", at_ms=at_ms)["text"] == "About jmap."

    assert history.post("/restore", at_ms=at_ms, reset_flags=True) == {"restored": 6, "next": None}
    assert history.post("/restore", at_ms=at_ms, reset_flags=True)["restored"] == 0
    assert state(client) == before and history.get()["messages"] == 0
    client.select("INBOX")
    assert client.uid("SEARCH", "SUBJECT", "map")[1] == [b"6 7"]
    assert len(jmap("Email/query", filter={"subject": "jmap"})["ids"]) == 1
    assert history.post("/restore", at_ms=at_ms, into="Then")["restored"] == 6
    assert {name[5:]: found for name, found in state(client).items() if name.startswith("Then/")} == before


def test_a_deleted_folder_returns_with_its_special_use_if_that_is_free(server, tenant):
    client, history = mail.imap(server, tenant.ann), History(server, tenant.ann)

    def uses():
        lines = [re.fullmatch(r'\((.*)\) "/" "?(.*?)"?', line.decode()) for line in client.list()[1]]
        return {line[2]: use for line in lines for use in re.findall("Drafts|Sent|Junk|Trash|Archive", line[1])}

    assert client.xatom("CREATE", "Kept", r"(USE (\Archive))")[0] == client.create("Kept/2020")[0] == "OK"
    for name in "Sent", "Junk", "Kept/2020":
        append(client, name, name)
    before, at_ms = uses(), moment()
    client.rename("Sent", "Outgoing")
    for name in "Outgoing", "Junk", "Drafts", "Kept/2020", "Kept":
        assert client.delete(name)[0] == "OK"
    assert client.xatom("CREATE", "Spam", r"(USE (\Junk))")[0] == "OK"
    assert history.post("/restore", at_ms=at_ms, into="Then")["restored"] == 3
    assert uses() == {"Trash": "Trash", "Spam": "Junk"}
    assert history.post("/restore", at_ms=at_ms, mailbox="Kept/2020")["restored"] == 1
    assert uses() == {"Trash": "Trash", "Spam": "Junk", "Kept": "Archive"}
    assert history.post("/restore", at_ms=at_ms)["restored"] == 2
    before["Spam"] = before.pop("Junk")
    assert uses() == before and any(b"Sent" in line for line in client.lsub()[1])


def test_moved_mail_and_drafts_are_restored_on_request(server, tenant):
    history, client = History(server, tenant.ann), mail.imap(server, tenant.ann)
    for subject in "filed", "trashed":
        append(client, "INBOX", subject)
    at_ms = moment()
    client.select("INBOX")
    client.copy("1", "Sent")
    client.copy("2", "Trash")
    expunge(client, "INBOX")
    append(client, "Drafts", "draft", r"(\Draft)")
    expunge(client, "Drafts")
    assert (history.subjects(), history.subjects(drafts="true")) == ([], ["draft"])
    assert [one["state"] for one in history.messages(at_ms=at_ms)] == ["trashed", "moved"]
    assert history.post("/restore", at_ms=at_ms, only_deleted=True)["restored"] == 1
    assert history.post("/restore", at_ms=at_ms)["restored"] == 1
    assert mail.bodies(client) == [text("trashed"), text("filed")]
    assert history.post("/restore")["restored"] == 0 and history.post("/restore", drafts=True)["restored"] == 1


def test_the_quota_bounds_the_history_and_the_restore(server, tenant):
    carl = tenant.create("carl", quota=2500)
    history, client = History(server, carl), mail.imap(server, carl)
    for number in range(5):
        append(client, "INBOX", number, size=900)
        expunge(client, "INBOX")
    assert history.subjects() == ["4", "3"] and history.get()["evicted_ms"]
    append(client, "INBOX", "new", size=900)
    assert history.post("/restore") == "over-quota"
    assert history.post("/restore", messages=[history.messages()[0]["id"]])["restored"] == 1
    assert mail.bodies(client) == [text("new", 900), text(4, 900)]


def test_only_the_owner_reads_and_erases(server, tenant):
    ann, history, client = tenant.ann, History(server, tenant.ann), mail.imap(server, tenant.ann)
    for subject in "secret", "other":
        append(client, "INBOX", subject)
    at_ms = moment()
    expunge(client, "INBOX")
    secret = history.messages()[1]["id"]
    administrator = History(server, ann, tenant.admin)
    assert administrator.get()["messages"] == 2
    assert {administrator.request("GET", rest)[1]["code"] for rest in ("/messages", f"/messages/{secret}", "/mailboxes")} == {"history-owner-only"}
    assert administrator.post("/restore") == administrator.post("/erase", messages=[secret]) == "history-owner-only"

    assert history.post("/erase", messages=[secret]) == {"erased": 1, "more": False}
    assert history.subjects() == history.subjects(at_ms=at_ms) == ["other"]
    assert history.request("GET", f"/messages/{secret}")[0] == 404
    assert history.post("/erase") == "confirmation-required"
    assert history.post("/erase", confirm=ann["username"])["erased"] == 1
    for time_ms in at_ms, 2**63:
        assert history.post("/restore", at_ms=time_ms) == "history-out-of-range"
    assert history.post("/restore", into="#quarantine") == "invalid-mailbox-name"


def test_a_large_history_moves_with_its_account(server, tenant):
    node, name, client = server.nodes[0], tenant.ann["username"], mail.imap(server, tenant.ann)
    client.create("Big")
    count = 2100
    # MULTIAPPEND, because imaplib would wait for a commit after each message.
    for start in range(0, count, 100):
        client.send(b"a APPEND Big" + b"".join(b" {%d+}\r\n%s" % (len(text(n)), text(n)) for n in range(start, start + 100)) + b"\r\n")
        assert client.readline().startswith(b"a OK")
    client.delete("Big")
    mail.wait_for(lambda: command(node, "show", name)["messages"] == count, "the purge of the mailbox")
    other = 1 if console(node, "GET", f"/accounts/{name}")["shard"] != 1 else 2
    node.command("cluster", "migrate", name, "--to", str(other))
    listed = command(node, "list", name, "--since", "1h")
    assert [one["subject"] for one in listed] == [str(n) for n in reversed(range(count))]
    assert "Big" in [one["name"] for one in History(server, tenant.ann).get("/mailboxes", at_ms=listed[-1]["deleted_ms"] - 1)["items"]]
    assert command(node, "erase", name, listed[0]["id"], "--yes")["erased"] == 1
    assert command(node, "restore", name, "--mailbox", "Big")["restored"] == count - 1
    assert mail.bodies(mail.imap(server, tenant.ann), "Big") == [text(n) for n in range(count - 1)]
    assert "Big" in node.command("history", "mailboxes", name, "--at", "0s").stdout
    assert command(node, "erase", name, "--all", "--yes") == {"erased": 0, "more": False}


@pytest.mark.tier("full", "any_driver")
@needs("gcc")
def test_expired_junk_is_kept_until_the_history_expires(tmp_path, new_server):
    clock = Clock(tmp_path)
    node = new_server(accounts=2, environment=clock.environment,
                      config='[storage]\nhistory_retention = "2d"\n[filter]\njunk_retention = "3d"\n')
    name = node.accounts[1]["username"]
    append(mail.imap(node, node.accounts[1]), "Junk", "spam")
    clock.advance(4)
    mail.wait_for(lambda: command(node, "list", name), "the expiry of Junk")
    clock.advance(7)
    assert command(node, "list", name) == []
    node.stop()
    assert json.loads(node.command("check", "--json").stdout)["good"]
    node.start()
    mail.wait_for(lambda: command(node, "show", name)["messages"] == 0, "the expiry of the history")
    node.stop()
    report = json.loads(node.command("check", "--json").stdout)
    assert report["good"] and report["references"] == 0


def test_an_overwritten_contact_returns_in_place_or_beside(server, tenant):
    ann, history, address = Dav(server, tenant.ann), History(server, tenant.ann), tenant.ann["address"]
    url = ann.book + "a.vcf"
    for name in ("Zoe", "Wrong", "Wrong"):
        ann.put(url, card("a", name))
    [version] = json.loads(server.command("history", "documents", address, "--search", "zoe", "--json").stdout)
    assert history.get("/documents")["items"] == [version] and (version["kind"], version["deleted"]) == ("contact", False)
    assert History(server, tenant.ann, tenant.admin).request("GET", "/documents")[0] == 403
    assert history.post("/restore-documents", documents=[version["id"], "9999"]) == "unknown-version"
    server.command("history", "restore-documents", address, version["id"], "--beside")
    assert (ann("GET", url).text, ann("GET", ann.books + "restored/a.vcf").text) == (card("a", "Wrong"), card("a", "Zoe"))
    token = ann.sync(ann.book)[1]
    assert [history.post("/restore-documents", documents=[version["id"]])["restored"] for _ in range(2)] == [1, 0]
    assert ann("GET", url).text == card("a", "Zoe") and ann.sync(ann.book, token)[0] == {"a.vcf": True}
    first = history.get("/documents", limit=1)
    assert [one["title"] for one in first["items"] + history.get("/documents", after=first["next"])["items"]] == ["Wrong", "Zoe"]
    server.command("history", "erase", address, "--all", "--yes")
    assert history.get("/documents")["items"] == []


def test_deleted_events_return_with_their_calendar(server, tenant):
    ann = Dav(server, tenant.ann)
    work = ann.calendars + "work/"
    assert ann.xml("MKCALENDAR", work, "C:mkcalendar", "<D:set><D:prop><D:displayname>Office</D:displayname></D:prop></D:set>").status == 201
    for url, uid, title in [(work, "a", "First"), (work, "a", "Second"), (ann.calendar, "b", "Lunch")]:
        ann.put(url + "x.ics", event(uid, f"SUMMARY:{title}"))
    assert ann("DELETE", work).status == ann("DELETE", ann.calendar + "x.ics").status == 204
    ann.put(ann.calendar + "x.ics", event("c", "SUMMARY:Later"))
    assert "restored: 2" in server.command("history", "restore-documents", tenant.ann["address"], "--since", "1h").stdout
    assert ann("GET", work + "x.ics").text == event("a", "SUMMARY:First")
    assert ann.find(work, "<D:displayname/>", "0")["work"].findtext(".//{DAV:}displayname") == "Office"
    texts = {ann("GET", ann.calendar + name).text for name in ann.sync(ann.calendar)[0]}
    assert texts == {event("b", "SUMMARY:Lunch"), event("c", "SUMMARY:Later")}
