"""Tests what an owner manages: preferences, disposable aliases, rules as a list, and storage."""

import json
import smtplib
import time

import pytest

import api
import mail
from nodes import Server
from test_filter import ask, await_directory

pytestmark = pytest.mark.tier("default", "any_nodes", "any_driver")


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    made = Server(tmp_path_factory.mktemp("own-account"), accounts=7).start()
    made.unused = iter(made.accounts[1:])
    yield made
    made.stop()


class Owner:
    """An account that no other test has."""

    def __init__(self, site):
        self.site, self.login = site, next(site.unused)
        self.name, self.address = self.login["username"], self.login["address"]

    def request(self, method, path, body=None):
        login = (self.name, self.login["password"])
        return api.network(self.site, login, method, f"/api/v1/accounts/{self.name}{path}", body)

    def ask(self, method, path, body=None):
        status, answer = self.request(method, path, body)
        assert status in (200, 201), answer
        return answer

    def refused(self, method, path, body=None):
        status, answer = self.request(method, path, body)
        assert 400 <= status < 500, answer
        return answer

    def cli(self, command, *arguments):
        return json.loads(self.site.command(*command.split(), self.name, *arguments, "--json").stdout)

    def store(self, mailbox, *subjects, text="Hello"):
        with mail.imap(self.site, self.login) as client:
            for subject in subjects:
                message = f"From: a@example.net\r\nSubject: {subject}\r\n\r\n{text}\r\n"
                assert client.append(mailbox, None, None, message.encode())[0] == "OK"

    def counts(self):
        return {box["name"]: box["messages"] for box in self.ask("GET", "/mailboxes")["items"] if box["messages"]}


@pytest.fixture
def owner(site):
    return Owner(site)


def rule(value, field="subject", **actions):
    return {"name": value, "conditions": [{"field": field, "comparison": "contains", "value": value}], "actions": actions}


def accepts(site, address):
    await_directory(site)
    with mail.smtp(site) as client:
        try:
            client.sendmail("shop@example.net", [address], "Subject: Offer\r\n\r\nHello\r\n")
        except smtplib.SMTPRecipientsRefused:
            return False
    return True


def test_preferences_and_client_settings(owner):
    owner.ask("PATCH", "/preferences", {"language": "fr", "time_zone": "Europe/Paris"})
    assert owner.refused("PATCH", "/preferences", {"time_zone": "Paris"})["field"] == "time_zone"
    assert owner.cli("account preferences", "--theme", "dark", "--language", "auto") == {
        "language": None, "time_zone": "Europe/Paris", "theme": "dark"}
    settings = owner.cli("account client-settings")
    assert {server["protocol"] for server in settings["servers"]} == {"imap", "pop3", "smtp"}
    status, profile = api.network(owner.site, None, "GET", settings["apple_profile_path"])
    assert status == 200 and owner.address.encode() in profile
    preview = owner.cli("account auto-reply set", "away", "--html", "--text", "<b>Away</b>", "--preview")
    assert (preview["subject"], preview["text"]) == ("Auto: …", "Away")
    assert owner.ask("GET", "/auto-replies")["items"] == []


def test_disposable_aliases_expire_and_are_limited(site, owner):
    alias = owner.ask("POST", "/disposable-aliases", {"note": "Shop"})["address"]
    assert accepts(site, alias) and owner.counts()
    owner.ask("PATCH", f"/disposable-aliases/{alias}", {"expires_ms": int(time.time() * 1000) + 2000})
    for name, code in [("Admin", "reserved-name"), (alias.split("@")[0], "name-taken"), ("a+b", "invalid-disposable-name")]:
        assert owner.refused("POST", "/disposable-aliases", {"name": name})["code"] == code
    ask(site, "PATCH", f"/accounts/{owner.name}/permissions", {"aliases": 1})
    refusal = owner.refused("POST", "/disposable-aliases", {})
    assert (refusal["code"], refusal["values"]) == ("disposable-limit", {"max": 1})
    mail.wait_for(lambda: owner.cli("account disposable list")[0]["expired"], "the expiry")
    assert not accepts(site, alias)
    owner.cli("account disposable change", alias, "--no-expiry")
    assert accepts(site, alias)


def test_a_list_never_overwrites_a_hand_written_script_or_a_newer_list(site, owner):
    script = "# Mine\nkeep;\n"
    error = owner.refused("PUT", "/rules/script", {"revision": 0, "script": "keep;\n  keap;"})
    assert (error["values"]["line"], error["values"]["column"]) == (2, 3)
    assert owner.ask("PUT", "/rules/script", {"revision": 0, "script": script})["rules"] is None
    assert owner.refused("PUT", "/rules", {"revision": 1, "rules": []})["code"] == "hand-written-script"
    owner.ask("PUT", "/rules/script", {"revision": 1, "script": ""})
    owner.ask("PUT", "/rules", {"revision": 2, "rules": [rule("a", flag=True)]})
    assert owner.refused("PUT", "/rules", {"revision": 2, "rules": []})["code"] == "rules-changed"
    assert owner.ask("PUT", "/rules", {"revision": 3, "rules": [rule("b", flag=True)]})["previous"] == script
    bad = owner.refused("PUT", "/rules", {"revision": 4, "rules": [rule("a", labels=["two words"])]})
    assert bad["field"] == "rules.0.actions.labels"
    ask(site, "PATCH", f"/accounts/{owner.name}/permissions", {"forward_outside": False})
    outside = {"revision": 4, "rules": [rule("a", forward_to=["a@example.net"])]}
    assert owner.refused("PUT", "/rules", outside)["code"] == "forward-outside"


def test_a_rule_runs_on_stored_mail_in_parts_and_forwards_nothing(site, owner, tmp_path):
    other = Owner(site)
    owner.store("INBOX", *(f"Invoice {number}" for number in range(52)), "Lunch")
    owner.store("INBOX", "News", text="Please unsubscribe")
    invoices = rule("invoice", move_to="Bills/Open", mark_read=True, forward_to=[other.address])
    first = owner.ask("POST", "/rules/preview", {"rule": invoices, "mailbox": "INBOX"})
    rest = owner.ask("POST", "/rules/preview", {"rule": invoices, "mailbox": "INBOX", "after": first["next"]})
    assert [item["subject"] for item in first["items"] + rest["items"]] == [f"Invoice {51 - n}" for n in range(52)]
    assert (first["remaining"], rest["next"], owner.counts()) == (2, None, {"INBOX": 54})

    rules = [invoices, rule("unsubscribe", "text", discard=True)]
    (tmp_path / "rules.json").write_text(json.dumps(owner.cli("account rule list") | {"rules": rules}))
    owner.cli("account rule set", str(tmp_path / "rules.json"))
    assert [owner.cli("account rule apply", name)["matched"] for name in ("invoice", "unsubscribe")] == [52, 1]
    assert (owner.counts(), other.counts()) == ({"INBOX": 1, "Bills/Open": 52, "Trash": 1}, {})
    assert [box["unseen"] for box in owner.ask("GET", "/mailboxes")["items"] if box["name"] == "Bills/Open"] == [0]
    assert ask(site, "GET", "/queue")["items"] == []


def test_storage_and_switching_the_mailbox_off(owner):
    owner.store("INBOX", "Small")
    owner.store("Trash", "Large", text="x" * 900)
    assert [(item["mailbox"], item["subject"]) for item in owner.cli("mailbox largest")["items"]] == [
        ("Trash", "Large"), ("INBOX", "Small")]
    assert owner.cli("mailbox empty", "trash")["deleted"] == 1 and owner.counts() == {"INBOX": 1}

    everything = {"target": "all", "confirm": owner.name}
    assert owner.refused("POST", "/storage/empty", everything)["code"] == "mailbox-enabled"
    owner.ask("PUT", "/forward", {"to": ["a@example.net"], "enabled": False})
    assert owner.refused("PATCH", "/services", {"mailbox": False})["code"] == "nowhere-to-deliver"
    owner.cli("account forward", "--on")
    assert owner.cli("account delivery")["forward"] == {"enabled": True, "to": ["a@example.net"], "keep_copy": False}
    owner.ask("PATCH", "/services", {"mailbox": False})
    assert owner.counts() == {"INBOX": 1}
    assert owner.refused("POST", "/storage/empty", {"target": "all"})["code"] == "confirmation-required"
    assert owner.ask("POST", "/storage/empty", everything)["deleted"] == 1 and owner.counts() == {}
