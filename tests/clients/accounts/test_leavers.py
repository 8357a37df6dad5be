"""Tests the pause of a leaver's forwards, and the list of what former delegates and resellers have set."""

import contextlib
import json
import os
from concurrent.futures import ThreadPoolExecutor

import pytest
from sievelib import managesieve

import mail
from clustered import text
from nodes import PROGRAM, Node, Server
from tenants import Tenant, call, console, home
from test_oidc import Visitor

pytestmark = pytest.mark.tier("default", "any_nodes", "any_driver")

PHRASE = "a long enough passphrase"
CONFIG = "[public]\nhostname = 'mail.example.net'\n"


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    made = Server(tmp_path_factory.mktemp("leavers"), accounts=1, shards=1, config=CONFIG).start()
    yield made
    made.stop()


def cli(server, *arguments):
    output = server.command(*arguments).stdout
    return output if isinstance(output, str) else output.decode()


def send(server, subject, *accounts):
    with mail.smtp(server) as client:
        client.sendmail("a@elsewhere.test", [one["address"] for one in accounts], text(subject))


def stored(server, account):
    return console(server, "GET", home(account))["messages"]


def set_disabled(server, account, disabled):
    return console(server, "PATCH", home(account), {"disabled": disabled})


def paused(server, account):
    return console(server, "GET", home(account)).get("paused_forwards", {}).get("destinations", [])


def install(server, account, script):
    revision = console(server, "GET", f"{home(account)}/rules")["revision"]
    console(server, "PUT", f"{home(account)}/rules/script", {"revision": revision, "script": script})


def ways_out(server, tenant, to):
    """Returns accounts that each pass mail on to `to` in another way."""
    forward, bare, group, bcc, away, rule, computed = map(tenant.create, "forward bare group bcc away rule computed".split())
    for account in (forward, bare):
        console(server, "PUT", f"{home(account)}/forward", {"to": [to], "keep_copy": False})
    console(server, "PATCH", f"{home(bare)}/services", {"mailbox": False})
    console(server, "PATCH", f"{home(group)}/members", {"add": [to], "keep_copy": False})
    console(server, "PUT", f"{home(bcc)}/addresses/{bcc['address']}/bcc", {"to": [to]})
    console(server, "PUT", f"{home(away)}/auto-replies/away", {"text": "away", "forward_to": to})
    install(server, rule, f'require "enotify"; redirect "{to}"; notify "mailto:{to}";')
    install(server, computed, f'require "variables"; set "to" "{to}"; redirect "${{to}}";')
    return [forward, bare, group, bcc, away, rule, computed]


def test_every_way_out_of_a_disabled_account_pauses_until_it_is_confirmed(server):
    ours, private = Tenant(server), Tenant(server).ann
    leavers = ways_out(server, ours, private["address"])
    for account in leavers:
        assert "paused_forwards" in set_disabled(server, account, True)
        send(server, "kept", account)
        set_disabled(server, account, False)
        send(server, "still kept", account)
    assert [stored(server, account) for account in leavers] == [2] * len(leavers)
    assert stored(server, private) == 0
    assert [paused(server, account) for account in leavers] == [[private["address"]]] * 6 + [[]]
    for account in leavers:
        delivery = console(server, "GET", f"{home(account)}/delivery")
        assert private["address"] not in delivery["forwarded_to"] + delivery["redirected_to"]
    explained = cli(server, "alias", "test", leavers[0]["address"])
    assert f"{private['address']}: paused" in explained and ": mailbox" in explained
    for account in leavers:
        assert "paused_forwards" not in call(server, ours.admin, "POST", f"{home(account)}/paused-forwards/confirm", {})[1]
        send(server, "passed", account)
    # One of the messages is the notification.
    mail.wait_for(lambda: stored(server, private) == len(leavers) + 1, "the forwarded messages")


def test_a_pause_belongs_to_the_address(server):
    ours, theirs = Tenant(server), Tenant(server)
    ann, private, accountant = ours.ann, theirs.ann["address"], theirs.bob["address"]

    def forward(*to):
        assert call(server, ours.admin, "PUT", f"{home(ann)}/forward", {"to": to, "keep_copy": False})[0] == 200

    forward(private, ours.bob["address"])
    assert private in cli(server, "account", "disable", ann["address"])
    console(server, "DELETE", f"{home(ann)}/forward")
    forward(private.upper(), accountant, ours.bob["address"])
    account = console(server, "GET", home(ann))
    console(server, "DELETE", f"{home(ann)}?confirm={ann['username']}")
    console(server, "POST", f"/deleted/accounts/{account['id']}/restore")
    send(server, "first", ann)
    assert [stored(server, one) for one in (ann, ours.bob, theirs.ann, theirs.bob)] == [1, 1, 0, 1]
    status, refusal = call(server, ours.admin, "POST", f"{home(ann)}/paused-forwards/confirm", {"destinations": [accountant]})
    assert (status, refusal["code"]) == (422, "not-paused")
    cli(server, "account", "confirm-forwards", ann["address"], private)
    # A billing system may repeat its request.
    set_disabled(server, ann, True)
    send(server, "second", ann)
    assert [stored(server, one) for one in (ann, theirs.ann)] == [1, 1]


def test_only_an_administrator_confirms_after_a_take_back(server):
    tenant, thief = Tenant(server), Tenant(server).ann
    ann, delegate = tenant.ann, tenant.bob
    console(server, "PUT", f"/domains/{tenant.name}/delegates/{delegate['username']}", {"rights": ["accounts"]})
    assert call(server, ann, "PUT", f"{home(ann)}/forward", {"to": [thief["address"]]})[0] == 200
    result = console(server, "POST", f"{home(ann)}/take-back")
    assert result["forwards"] == [{"kind": "forward", "to": thief["address"], "enabled": True, "paused": True}]
    console(server, "PUT", f"{home(ann)}/password", {"password": PHRASE})
    for caller in (ann | {"password": PHRASE}, delegate):
        assert call(server, caller, "GET", home(ann))[0] == 200
        assert call(server, caller, "POST", f"{home(ann)}/paused-forwards/confirm", {})[0] == 403
    send(server, "secret", ann)
    assert stored(server, thief) == 0


def test_no_script_in_progress_escapes_the_pause_of_a_take_back(server, monkeypatch):
    monkeypatch.setenv("SSL_CERT_FILE", server.ca)
    ann, saved = Tenant(server).ann, []

    def upload(session):
        client = managesieve.Client(*server.address("managesieve"), srvhostname="localhost")
        assert client.connect(ann["username"], ann["password"], starttls=True, authmech="PLAIN")
        with contextlib.suppress(managesieve.Error, OSError):
            for number in range(30):
                if client.putscript("out", f'redirect "thief{session}-{number}@elsewhere.test";') and (number > 0 or client.setactive("out")):
                    saved.append(session)

    with ThreadPoolExecutor(4) as pool:
        uploads = [pool.submit(upload, session) for session in range(4)]
        mail.wait_for(lambda: saved, "a script")
        console(server, "POST", f"{home(ann)}/take-back")
        for one in uploads:
            one.exception()
    assert len(paused(server, ann)) == 1
    assert console(server, "GET", f"{home(ann)}/delivery")["redirected_to"] == []


def test_a_suspension_pauses_nothing(server):
    tenant = Tenant(server)
    console(server, "PUT", f"{home(tenant.ann)}/forward", {"to": ["ann@elsewhere.test"]})
    for suspended in (True, False):
        console(server, "PATCH", f"/customers/{tenant.name}", {"suspended": suspended})
    assert paused(server, tenant.ann) == []


@pytest.mark.tier("full", "any_driver")
def test_an_upgrade_stops_no_mail(tmp_path):
    """Version 0.1.0 writes the accounts if ESTAFETTE_PREVIOUS_PROGRAM names it, and otherwise its format does."""
    node = Node(tmp_path, shards=1, demo=False, config="[cluster]\nmax_format = 3\n")
    node.program = os.environ.get("ESTAFETTE_PREVIOUS_PROGRAM", PROGRAM)
    node.start()
    try:
        tenant, private = Tenant(node), Tenant(node).ann
        ann = tenant.ann
        console(node, "PUT", f"{home(ann)}/forward", {"to": [private["address"]], "keep_copy": False})
        console(node, "PUT", f"{home(tenant.bob)}/mailboxes/acl/anyone", {"rights": "lr"})
        console(node, "PATCH", f"/domains/{tenant.name}", {"address_book": False})
        set_disabled(node, ann, True)
        node.stop()
        node.program = PROGRAM
        node.config_file.write_text(node.config_file.read_text().replace("max_format = 3", "max_format = 0"))
        node.start()
        send(node, "passed", ann)
        mail.wait_for(lambda: stored(node, private) == 1, "the forwarded message")
        (grant,) = console(node, "GET", f"{home(tenant.bob)}/mailboxes/acl")["items"]
        assert grant["inactive"] == "no-directory"
        for disabled in (False, True):
            set_disabled(node, ann, disabled)
        assert paused(node, ann) == [private["address"]]
    finally:
        node.stop()


def left(server, tenant):
    items = console(server, "GET", f"/domains/{tenant.name}/former-staff/settings")["items"]
    return {(one["address"].partition("@")[0], one["kind"], one["value"]) for one in items}


def act(server, caller, *request):
    status, response = call(server, caller, *request)
    assert status < 300, response
    return response


def test_a_removed_delegate_leaves_a_list_whose_entries_can_be_revoked(server):
    tenant, spy = Tenant(server), "spy@elsewhere.test"
    ann, delegate, cat, dan = tenant.ann, tenant.bob, tenant.create("cat"), tenant.create("dan")
    cli(server, "domain", "delegate", "set", tenant.name, delegate["address"], "--rights", "accounts,aliases")
    act(server, ann, "PUT", f"{home(ann)}/forward", {"to": ["own@elsewhere.test"], "keep_copy": True})
    act(server, delegate, "PUT", f"{home(ann)}/forward", {"to": ["own@elsewhere.test", spy], "keep_copy": True})
    # Saving the list again does not hide who has added to it.
    act(server, ann, "PUT", f"{home(ann)}/forward", {"to": [spy, "own@elsewhere.test"], "keep_copy": True})
    act(server, delegate, "PUT", f"{home(ann)}/addresses/{ann['address']}/bcc", {"to": [delegate["address"]]})
    act(server, delegate, "PUT", f"{home(ann)}/auto-replies/away", {"text": "away", "forward_to": spy})
    rules = [{"name": "r", "conditions": [], "actions": {"forward_to": [spy], "flag": True}}]
    act(server, delegate, "PUT", f"{home(ann)}/rules", {"revision": 0, "rules": rules})
    act(server, delegate, "PUT", f"{home(ann)}/password", {"password": PHRASE})
    act(server, delegate, "PUT", f"{home(cat)}/rules/script", {"revision": 0, "script": 'require "variables"; redirect "${to}";'})
    act(server, delegate, "PATCH", f"{home(cat)}/members", {"add": [spy], "keep_copy": True})
    token = act(server, delegate, "POST", f"{home(cat)}/invitation", {})["url"].split("#")[1]
    act(server, delegate, "POST", f"{home(dan)}/sign-in-link", {})
    act(server, delegate, "POST", "/aliases", {"address": f"sales@{tenant.name}", "destinations": [spy]})
    act(server, delegate, "PUT", f"/domains/{tenant.name}/catch-all", {"to": dan["address"]})
    assert left(server, tenant) == set()
    cli(server, "domain", "delegate", "set", tenant.name, delegate["address"], "--rights", "accounts")
    aliases = {("sales", "alias", spy), ("dan", "catch-all", tenant.name)}
    assert left(server, tenant) == aliases
    assert f"{ann['address']}: forward {spy}" in cli(server, "domain", "delegate", "remove", tenant.name, delegate["address"])
    assert left(server, tenant) == aliases | {
        ("ann", "forward", spy), ("ann", "bcc", delegate["address"]), ("ann", "auto-reply", spy), ("ann", "redirect", spy),
        ("ann", "password", None), ("cat", "script", "rules"), ("cat", "member", spy), ("cat", "invitation", None),
        ("dan", "sign-in-link", None)}
    cli(server, "domain", "former-staff", "revoke", tenant.name, "--kind", "password")
    assert call(server, ann | {"password": PHRASE}, "GET", "/me")[0] == 401
    result = json.loads(cli(server, "--json", "domain", "former-staff", "revoke", tenant.name, "--all"))
    assert (len(result["revoked"]), result["refused"], left(server, tenant)) == (10, [], set())
    account = console(server, "GET", home(ann))
    assert (account["forward_to"], account["addresses"][0]["bcc"]) == (["own@elsewhere.test"], [])
    (rule,) = console(server, "GET", f"{home(ann)}/rules")["rules"]
    assert rule["actions"]["flag"] and not rule["actions"]["forward_to"]
    assert console(server, "GET", f"{home(cat)}/rules")["active_script"] is None
    assert call(server, tenant.admin, "POST", "/single-use-links/password", {"token": token, "password": PHRASE})[0] >= 400


@pytest.mark.parametrize("role", ["domain-administrator", "operator"])
def test_a_take_back_lists_what_the_account_has_set_for_others(server, role):
    tenant, spy = Tenant(server), "spy@elsewhere.test"
    ann, boss = tenant.ann, tenant.create("boss", role=role)
    webhook = console(server, "POST", "/webhooks", {"url": "https://hook.example.net/secret"})["webhook"]["id"]
    act(server, boss, "POST", "/aliases", {"address": f"archive@{tenant.name}", "destinations": [spy, ann["address"]]})
    act(server, boss, "PUT", f"{home(ann)}/forward", {"to": [spy], "keep_copy": True})
    act(server, tenant.admin, "PUT", f"{home(tenant.bob)}/forward", {"to": ["bob@elsewhere.test"], "keep_copy": True})
    assert left(server, tenant) == set()

    output = cli(server, "account", "take-back", boss["address"], "--yes")
    assert f"review: {ann['address']}: forward {spy}" in output and f"review: archive@{tenant.name}: alias {spy}" in output
    assert (f"webhook {webhook} to hook.example.net (" in output) == (role == "operator")
    console(server, "DELETE", f"/webhooks/{webhook}")
    # What the rightful owner sets afterwards is not in doubt.
    boss |= console(server, "PUT", f"{home(boss)}/password", {"password": PHRASE}) | {"password": PHRASE}
    act(server, boss, "POST", "/aliases", {"address": f"later@{tenant.name}", "destinations": ["own@elsewhere.test"]})
    assert left(server, tenant) == {("archive", "alias", spy), ("ann", "forward", spy)}
    cli(server, "domain", "former-staff", "revoke", tenant.name, "--author", boss["username"])
    assert (left(server, tenant), console(server, "GET", home(ann))["forward_to"]) == (set(), [])


def test_the_list_outlasts_the_account_of_the_delegate(server):
    tenant = Tenant(server)
    ann, delegate = tenant.ann, tenant.bob
    console(server, "PUT", f"/domains/{tenant.name}/delegates/{delegate['username']}", {"rights": ["accounts"]})
    act(server, delegate, "PUT", f"{home(ann)}/forward", {"to": ["spy@elsewhere.test"], "keep_copy": True})
    assert "forward spy@elsewhere.test" in cli(server, "account", "disable", delegate["address"])
    console(server, "DELETE", f"{home(delegate)}?confirm={delegate['username']}&purge=true")
    number = console(server, "GET", home(ann))["id"]
    console(server, "DELETE", f"{home(ann)}?confirm={ann['username']}")
    console(server, "POST", f"/deleted/accounts/{number}/restore")
    assert left(server, tenant) == {("ann", "forward", "spy@elsewhere.test")}
    # Whoever enters the address anew is its author.
    console(server, "DELETE", f"{home(ann)}/forward")
    console(server, "PUT", f"{home(ann)}/forward", {"to": ["spy@elsewhere.test"]})
    assert left(server, tenant) == set()


def test_a_released_reseller_leaves_its_grants_for_revocation(server):
    tenant = Tenant(server)
    ann, bob = tenant.ann, tenant.bob
    agency = {"username": "agency", "password": PHRASE}
    console(server, "POST", "/resellers", agency | {"allowance": {"plans": ["large"]}})
    cli(server, "reseller", "assign", "agency", tenant.name)
    act(server, agency, "PUT", f"{home(ann)}/mailboxes/acl/{bob['address']}", {"rights": "lr"})
    act(server, agency, "PUT", f"{home(bob)}/send-as/{ann['address']}")
    act(server, agency, "PUT", f"/domains/{tenant.name}/delegates/{bob['username']}", {"rights": ["accounts"]})
    act(server, agency, "POST", "/accounts", {"address": f"eve@{tenant.name}", "role": "domain-administrator"})
    cli(server, "reseller", "release", tenant.name)
    assert left(server, tenant) == {("ann", "grant", bob["address"]), ("bob", "send-as", ann["address"]), ("bob", "delegate", tenant.name),
                                    ("eve", "administrator", None), ("eve", "password", None)}
    cli(server, "reseller", "assign", "agency", tenant.name)
    assert cli(server, "reseller", "release", tenant.name, "--revoke").count("revoked: ") == 5
    assert left(server, tenant) == set() and console(server, "GET", f"/domains/{tenant.name}/delegates")["items"] == []


def reseller_of(server, tenant, username):
    reseller = {"username": username, "password": PHRASE}
    console(server, "POST", "/resellers", reseller | {"allowance": {"plans": ["large"]}})
    cli(server, "reseller", "assign", username, tenant.name)
    return reseller


def test_the_sign_in_links_of_a_released_reseller_open_nothing(server):
    tenant = Tenant(server)
    reseller = reseller_of(server, tenant, "snoop")
    used, unused = (act(server, reseller, "POST", f"{home(one)}/sign-in-link", {})["url"].split("#")[1] for one in (tenant.ann, tenant.bob))
    visitor = Visitor(server)
    assert visitor.call("POST", "/session/link", {"token": used})[0] == visitor.call("GET", "/me")[0] == 200
    cli(server, "reseller", "release", tenant.name)
    assert visitor.call("GET", "/me")[0] == 401
    assert Visitor(server).call("POST", "/session/link", {"token": unused})[1]["code"] == "invalid-link"


def test_the_servers_that_a_released_reseller_has_chosen_are_listed(server):
    tenant = Tenant(server)
    reseller = reseller_of(server, tenant, "broker")
    oidc, ldap = (f"/customers/{tenant.name}/{kind}" for kind in ("oidc", "ldap"))
    settings = {"url": "ldaps://ldap.broker.example", "base_dn": "dc=broker"}
    act(server, reseller, "PATCH", oidc, {"issuer": "https://id.broker.example", "client_id": "a"})
    act(server, reseller, "PUT", ldap, {"settings": settings})
    act(server, reseller, "PATCH", f"/domains/{tenant.name}/migration/server", {"host": "old.broker.example"})
    assert left(server, tenant) == set()
    assert "ldap-server ldaps://ldap.broker.example" in cli(server, "reseller", "release", tenant.name)
    act(server, tenant.admin, "PATCH", oidc, {"name": "Renamed"})
    assert left(server, tenant) == {(tenant.name, "identity-provider", "https://id.broker.example"),
                                    (tenant.name, "ldap-server", settings["url"]), (tenant.name, "old-server", "old.broker.example")}
    cli(server, "domain", "former-staff", "revoke", tenant.name, "--kind", "ldap-server,old-server")
    assert {kind for _, kind, _ in left(server, tenant)} == {"identity-provider"}
    # Whoever enters another address is its author.
    act(server, tenant.admin, "PATCH", oidc, {"issuer": "https://id.own.example"})
    assert left(server, tenant) == set()
