"""Tests the options of filter policies, the quarantine's lists and actions, and daily storage."""

import email
import email.policy
import json

import pytest

import mail
from clock import Clock
from conftest import needs
from nodes import Server
from tenants import Tenant, call, console, home
from test_filter import CONFIG, await_directory, count, send
from test_filter_policies import SPAM

pytestmark = pytest.mark.tier("default", "any_nodes", "any_driver")


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    config = CONFIG.replace("bulk_recipients = 5", "bulk_recipients = 1000")
    made = Server(tmp_path_factory.mktemp("settings"), accounts=1, shards=2, config=config).start()
    yield made
    made.stop()


@pytest.fixture
def ours(server):
    tenant = Tenant(server)
    tenant.path = f"/domains/{tenant.name}"
    change(server, tenant.path, threshold=3, mode="quarantine")
    return tenant


def change(server, path, **fields):
    policy = console(server, "PATCH", f"{path}/filter", fields)
    await_directory(server)
    return policy


def held(server, path, query=""):
    return console(server, "GET", f"{path}/quarantine?{query}")


def inbox(server, account):
    with mail.imap(server, account) as client:
        return [email.message_from_bytes(raw, policy=email.policy.default) for raw in mail.bodies(client)]


def test_each_value_names_its_source(server, ours):
    server.command("filter", "policy", "--domain", ours.name, "--junk-days", "7", "--quota-warning", "80", "--off", "helo")
    policy = change(server, home(ours.ann), junk_days=0)
    effective, inherited = policy["effective"], policy["inherited"]
    assert [(effective[name], effective["sources"][name]) for name in ("junk_days", "quota_warning_percent", "subject_tag")] \
        == [(0, "account"), (80, "domain"), ("SPAM:", "default")]
    assert (inherited["junk_days"], inherited["sources"]["junk_days"]) == (7, "domain")
    checks = {check["name"]: (check["enabled"], check["source"], check["available"]) for check in policy["checks"]}
    assert list(checks)[0] == "greylist" and list(checks)[-1] == "challenge"
    assert (checks["helo"], checks["antivirus"]) == ((False, "domain", True), (True, "default", False))
    assert "80 (domain)" in server.command("filter", "policy", "--account", ours.ann["address"]).stdout
    assert change(server, home(ours.ann), junk_days=None)["effective"]["junk_days"] == 7


@pytest.mark.parametrize("field, value", [
    ("subject_tag", "two\nlines"), ("subject_tag", "x" * 101), ("warning_text", "x" * 999), ("junk_days", 70000),
    ("quota_warning_percent", 101), ("deny", ["192.0.2.0/33"]), ("allow", ["<ann@example.org>"])])
def test_a_bad_value_names_its_field_and_changes_nothing(server, field, value):
    owner = server.accounts[0]
    status, error = call(server, owner, "PATCH", f"{home(owner)}/filter", {"threshold": 9, field: value})
    assert (status, error["field"]) == (422, field), error
    assert console(server, "GET", f"{home(owner)}/filter")["threshold"] is None


def test_each_recipient_gets_its_own_tag_and_warning(server, ours):
    change(server, ours.path, mode="tag", subject_tag="[Indésirable]", warning_text="Méfiez-vous.")
    change(server, home(ours.bob), subject_tag="", warning_text="")
    body = f"--b\nContent-Type: text/plain\n\n{SPAM}\n--b\nContent-Type: application/pdf\nContent-Transfer-Encoding: base64\n\nAAEC\n--b--"
    send(server, ours.ann["address"], "=?utf-8?q?Gagn=C3=A9?=", body, also=[ours.bob["address"]],
         extra='MIME-Version: 1.0\nContent-Type: multipart/mixed; boundary="b"\n')
    (tagged,), (plain,) = inbox(server, ours.ann), inbox(server, ours.bob)
    assert (tagged["Subject"], plain["Subject"], plain["X-Spam-Flag"]) == ("[Indésirable] Gagné", "Gagné", "YES")
    leaves = [[part.get_content() for part in one.walk() if not part.is_multipart()] for one in (tagged, plain)]
    assert leaves[0][0].strip() == "Méfiez-vous." and leaves[0][1:] == leaves[1] and leaves[1][-1] == b"\0\1\2"
    assert not any(part.defects for part in tagged.walk())


def test_an_account_can_ignore_inherited_allowlists(server, ours):
    change(server, ours.path, allow=["friend.test"])
    policy = change(server, home(ours.ann), ignore_inherited_allowlists=True)
    assert policy["inherited_entries"] == [{"entry": "friend.test", "allows": True, "source": "domain", "ignored": True}]
    send(server, ours.ann["address"], "offer", SPAM, "a@friend.test", also=[ours.bob["address"]])
    assert [count(server, one, "INBOX") for one in (ours.ann, ours.bob)] == [0, 1]


def test_a_domain_is_listed_paged_searched_and_counted(server, ours):
    def counts():
        rows = json.loads(server.command("filter", "quarantine", "count", ours.name, "--json").stdout)
        return [(row["address"], row["messages"]) for row in rows]

    assert counts() == []
    for number, account in enumerate([ours.ann, ours.bob, ours.ann, ours.bob, ours.ann]):
        send(server, account["address"], f"offer {number}", SPAM)
        # The index must follow each change.
        assert held(server, ours.path)["total"] == number + 1
    assert counts() == [(ours.ann["address"], 3), (ours.bob["address"], 2)]
    pages = [held(server, ours.path, "limit=2")]
    while pages[-1]["next"] and len(pages) < 5:
        pages.append(held(server, ours.path, f"limit=2&after={pages[-1]['next']}"))
    assert [[item["subject"][-1] for item in page["items"]] for page in pages] == [["4", "3"], ["2", "1"], ["0"]]
    (found,) = held(server, ours.path, "search=OFFER+1")["items"]
    assert (found["address"], found["reason"], found["checks"][0]) == (ours.bob["address"], "spam", "rules")
    assert found["expires_ms"] - found["time_ms"] == 30 * 86400_000
    server.command("filter", "quarantine", "delete", found["account"], str(found["id"]))
    assert counts() == [(ours.ann["address"], 3), (ours.bob["address"], 1)]
    assert call(server, ours.bob, "GET", f"{home(ours.bob)}/quarantine/{found['id']}")[0] == 404
    assert call(server, ours.bob, "GET", f"{ours.path}/quarantine")[0] == 403


def test_a_message_is_previewed_blocked_and_released(server, ours):
    html = f'<style>p {{ color: red }}</style><p>{SPAM} <a href="https://shop.test/x">Order</a></p>'
    send(server, ours.ann["address"], "=?utf-8?q?a=E2=80=AEb=1B?=", html, extra="Content-Type: text/html\n")
    (item,) = held(server, home(ours.ann))["items"]
    path = f"{home(ours.ann)}/quarantine/{item['id']}"
    preview = call(server, ours.ann, "GET", path)[1]
    assert "lottery" in preview["text"] and "<" not in preview["text"] and "color" not in preview["text"]
    assert (item["subject"].replace(" ", ""), preview["link_hosts"]) == ("ab", ["shop.test"])
    assert "lottery" in server.command("filter", "quarantine", "show", item["account"], str(item["id"])).stdout
    assert call(server, ours.ann, "POST", f"{path}/block") == (200, {"sender": "shop@sender.test"})
    await_directory(server)
    send(server, ours.ann["address"], "again", "The meeting is at ten.")
    assert held(server, home(ours.ann))["items"][0]["reason"] == "denylist"
    server.command("filter", "quarantine", "release", item["account"], str(item["id"]), "--allow")
    policy = console(server, "GET", f"{home(ours.ann)}/filter")
    assert (policy["allow"], policy["deny"], count(server, ours.ann, "INBOX")) == (["shop@sender.test"], [], 1)


def test_rights_to_the_quarantine_and_to_the_lists(server, ours):
    for address in (ours.ann["address"], f"postmaster@{ours.name}"):
        send(server, address, "offer", SPAM)
    console(server, "PUT", f"{ours.path}/delegates/{ours.bob['username']}", {"rights": ["quarantine"]})
    console(server, "PATCH", f"{home(ours.ann)}/permissions", {"change_filter": False})
    # The administrator's account is closed to a delegate.
    assert held(server, ours.path)["total"] == 2
    (item,) = call(server, ours.bob, "GET", f"{ours.path}/quarantine")[1]["items"]
    path = f"{home(ours.ann)}/quarantine/{item['id']}"
    assert [call(server, ours.ann, "POST", f"{path}/{action}")[0] for action in ("block", "release?allow=true")] == [403, 403]
    assert call(server, ours.ann, "PATCH", f"{home(ours.ann)}/filter", {"junk_days": 1})[0] == 403
    assert call(server, ours.bob, "PATCH", f"{ours.path}/filter", {"junk_days": 1})[0] == 403
    assert [call(server, ours.bob, "POST", f"{path}/{action}")[0] for action in ("block", "release?allow=true")] == [403, 403]
    console(server, "PUT", f"{ours.path}/delegates/{ours.bob['username']}", {"rights": ["quarantine", "filter"]})
    assert call(server, ours.bob, "POST", f"{path}/release?allow=true") == (200, {"sender": "shop@sender.test"})
    entries = console(server, "GET", f"/audit?domain={ours.name}&action=filter&search=shop@sender.test")["items"]
    assert [entry["actor"] for entry in entries] == [ours.bob["username"]]


def test_the_log_tells_incoming_from_outgoing_mail(server, ours):
    send(server, ours.ann["address"], "in", "The meeting is at ten.")
    with mail.submission(server, ours.ann) as client:
        client.sendmail(ours.ann["address"], ["far@elsewhere.test"], f"From: {ours.ann['address']}\r\nSubject: out\r\n\r\nYes.")
    for direction in ("in", "out"):
        traces = call(server, ours.ann, "GET", f"/traces?direction={direction}&account={ours.ann['username']}")[1]["items"]
        assert [trace["subject"] for trace in traces] == [direction]


@pytest.mark.tier("full", "any_driver")
@needs("gcc")
def test_junk_is_cleaned_by_policy_and_storage_is_kept_by_day(tmp_path, new_server):
    clock = Clock(tmp_path)
    node = new_server(accounts=3, config=CONFIG, environment=clock.environment)
    _, brief, other = node.accounts
    change(node, "", threshold=3)
    change(node, home(brief), junk_days=2)
    send(node, brief["address"], "offer", SPAM, also=[other["address"]])

    def storage(query):
        found = console(node, "GET", f"/statistics?storage=true&{query}")
        return {row["name"]: row.get("storage_bytes") for row in found["items"]}

    size = storage(f"domain={node.domain}&by=address")[brief["address"]]
    assert size == console(node, "GET", f"{home(brief)}/mailboxes")["used_bytes"] > 0
    change(node, home(other), junk_days=50)
    console(node, "PUT", f"{home(other)}/files/note.txt", "An attachment of an auto-reply")
    kept = console(node, "GET", f"{home(other)}/mailboxes")["used_bytes"]
    clock.advance(35)
    mail.wait_for(lambda: count(node, brief, "Junk") == 0, "expiry")
    # Only a day that has passed is answered from the samples, and a day's sample may be under way.
    send(node, brief["address"], "again", SPAM)
    clock.advance(38)
    mail.wait_for(lambda: count(node, brief, "Junk") == 0, "the second expiry")
    clock.advance(39)
    mail.wait_for(lambda: kept in list(storage(f"account={other['username']}").values())[:-1], "a storage sample")
    assert count(node, other, "Junk") == 1
    # Regression: these files expired with the quarantine.
    assert len(console(node, "GET", f"{home(other)}/files")["items"]) == 1
