"""Tests `estafette apply`: differences, second runs, errors and deletions."""

import json
import re

import pytest

import mail
from api import local
from reference import ROOT
from tenants import console
from test_filter import await_directory

pytestmark = pytest.mark.tier("default", "any_driver", "three_nodes")

EXAMPLE = re.search(r"```toml\n(.*?)```", (ROOT / "docs/guides/apply.md").read_text(), re.S)[1]
ANN, BOB, SALES = "ann@acme.example", "bob@acme.example", "sales@acme.example"


def entry(kind, **fields):
    return f"\n[[{kind}]]\n" + "".join(f"{key} = {json.dumps(value)}\n" for key, value in fields.items())


@pytest.fixture
def site(new_server):
    return new_server(accounts=1)


def run(site, text, *options):
    path = site.folder / "mail.toml"
    path.write_text(text)
    return site.command("apply", str(path), *options, check=False)


def changes(site, text, *options):
    done = run(site, text, "--json", *options)
    assert done.returncode == 0, done.stderr
    return [f"{one['action']} {one['name']}" for one in json.loads(done.stdout)["changes"]]


def audit(site):
    return console(site, "GET", "/audit")["items"]


def test_a_file_is_applied_once(site):
    text = EXAMPLE + "".join([
        entry("domains", name="Shop.acme.example", subdomain_of="acme.example", suspended=True),
        entry("accounts", address=BOB, password_hash="{PLAIN}the first password", quota="1GiB"),
        entry("accounts", address="admin@acme.example", real_name="Chief", password_hash="{PLAIN}the chief password"),
        entry("aliases", address="all@acme.example", destinations=["Team@acme.example", "far@elsewhere.test"]),
        entry("aliases", address="team@acme.example", destinations=[BOB, ANN]),
    ])
    before = audit(site)
    planned = changes(site, text, "--dry-run")
    assert len(planned) == 10 and audit(site) == before
    assert changes(site, text) == planned
    assert console(site, "GET", "/customers/Acme")["external_id"] == "4711"
    assert console(site, "GET", "/domains/shop.acme.example")["domain"]["suspended"]
    await_directory(site)
    with mail.lmtp(site) as client:
        client.sendmail("a@elsewhere.test", ["team@acme.example"], b"Subject: s\r\n\r\ntext\r\n")
    assert len(mail.bodies(mail.imap(site, {"address": BOB, "username": BOB, "password": "the first password"}))) == 1
    mail.imap(site, {"address": "admin@acme.example", "username": "admin@acme.example", "password": "the chief password"}).logout()

    before = audit(site)
    assert run(site, text, "--delete").stdout == "Everything is as declared. Nothing was changed.\n"
    assert audit(site) == before

    console(site, "PATCH", f"/accounts/{BOB}", {"real_name": "Bob"})
    done = run(site, text.replace('"5GiB"', '"6GiB"'))
    assert done.stdout == f"change account {ANN}: quota 5368709120 -> 6442450944\nObjects changed: 1.\n"


def test_an_error_names_its_line_and_changes_nothing(site):
    before = audit(site)
    first_line = EXAMPLE.count("\n") + 2
    for added, line, reason in [
        ("\n[[accounts]\n", 0, "expected"),
        (entry("accounts", address=BOB, colour="red"), 2, "colour"),
        (entry("accounts", address=BOB, quota="much"), 0, "no size"),
        (entry("accounts", address="bob@nowhere.example"), 0, "no such domain"),
        (entry("accounts", address="ANN@acme.example"), 0, "declared already"),
        (entry("accounts", address=BOB, password_hash="{NONE}x"), 0, "password_hash"),
        # It fits the plan only without the account before it.
        (entry("accounts", address=BOB, quota="46GiB"), 0, "plan"),
        (entry("domains", name=site.domain, customer="Acme"), 0, "belongs to another"),
        (entry("aliases", address="x@acme.example", destinations=["nobody@acme.example"]), 0, "create it first"),
        (entry("aliases", address=ANN, destinations=["far@elsewhere.test"]), 0, "in use"),
    ]:
        done = run(site, EXAMPLE + added)
        assert done.returncode != 0 and f"mail.toml:{first_line + line}: " in done.stderr and reason in done.stderr, (added, done)
    assert audit(site) == before
    status, error = local(site, "POST", "/api/v1/apply", {"plans": [{"name": "a"}], "customers": [{"name": "b"}]})
    assert (status, error["field"]) == (422, "customers[0]") and audit(site) == before


def test_deletions_need_a_request_and_can_be_undone(site):
    more = entry("domains", name="second.example", customer="Acme") + entry("accounts", address=BOB)
    changes(site, EXAMPLE + more + entry("aliases", address="old@acme.example", destinations=[ANN], members_send_as=True))
    alias = console(site, "GET", "/aliases/old@acme.example")
    assert changes(site, EXAMPLE) == []
    assert changes(site, EXAMPLE, "--delete", "--dry-run") == ["delete old@acme.example", f"delete {BOB}", "delete second.example"]
    printed = run(site, EXAMPLE, "--delete").stdout
    assert local(site, "GET", f"/api/v1/accounts/{BOB}")[0] == 404
    assert changes(site, EXAMPLE, "--delete") == []

    for kind in ("accounts", "domains"):
        (deleted,) = console(site, "GET", f"/deleted/{kind}")["items"]
        console(site, "POST", f"/deleted/{kind}/{deleted['id']}/restore", {})
    assert changes(site, EXAMPLE + more) == []
    assert changes(site, printed[printed.index("[[aliases]]"):printed.index("Objects changed")]) == ["create old@acme.example"]
    restored = console(site, "GET", "/aliases/old@acme.example")
    assert (restored["destinations"], restored["options"]) == (alias["destinations"], alias["options"])


def test_nothing_is_deleted_that_is_needed_or_could_not_be_restored(site):
    second, bob = entry("domains", name="second.example", customer="Acme"), entry("accounts", address="bob@second.example")
    changes(site, EXAMPLE + second + bob + entry("aliases", address="rest@acme.example", destinations=[ANN]))
    console(site, "PUT", "/domains/acme.example/catch-all", {"to": "rest@acme.example"})
    assert "catch-all" in run(site, EXAMPLE + second + bob, "--delete").stderr
    console(site, "DELETE", "/domains/acme.example/catch-all")
    assert changes(site, EXAMPLE + bob, "--delete") == ["delete rest@acme.example"]
    changes(site, entry("accounts", address="bob@second.example", role="operator"))
    assert "staff" in run(site, EXAMPLE, "--delete").stderr


def test_a_domain_of_somebody_else_is_not_taken_over(site):
    changes(site, EXAMPLE)
    console(site, "POST", "/domains", {"name": "claimed.example", "plan": "office", "waive_proof": False})
    assert "only claimed" in run(site, entry("domains", name="claimed.example", plan="office")).stderr
    assert "belongs to a customer" in run(site, entry("domains", name="acme.example", plan="large")).stderr
