"""Tests the kinds of account: team mailboxes and rooms, their members, and their lack of a login."""

import json

import pytest

import mail
from api import local, network
from backups import Repository
from clustered import text
from nodes import Node, Server
from tenants import Tenant, call, console, home
from test_credentials import Browser, accepted, app_password, enable
from test_filter import await_directory
from test_oidc import bearer

pytestmark = pytest.mark.tier("full", "three_nodes", "any_driver")

CONFIG = ("[public]\nhostname = 'mail.example.net'\n"
          "[login]\nfailure_delay = 0\nfailures_per_address = 100000\nallow_plaintext = true\n")
PHRASE = "a long enough passphrase"


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    made = Server(tmp_path_factory.mktemp("teams"), accounts=1, shards=1, config=CONFIG).start()
    yield made
    made.stop()


def code(server, account, method, path, body=None):
    """Returns the error code of a request, or its status. Without an account, it uses the control socket."""
    status, response = call(server, account, method, path, body) if account else local(server, method, f"/api/v1{path}", body)
    await_directory(server)
    return response["code"] if status >= 300 else status


def shape(server, address):
    account = console(server, "GET", f"/accounts/{address}")
    return account["kind"], [one.partition("@")[0] for one in account["team_members"]]


def shared_inboxes(server, account):
    await_directory(server)
    with mail.imap(server, account) as client:
        return [line.decode().split("/")[-2] for line in client.list('""', '"Other Users/*/INBOX"')[1] if line]


@pytest.mark.tier("default", "three_nodes", "any_driver")
def test_one_command_makes_a_team_whose_members_read_and_answer(server):
    ours, stranger = Tenant(server), Tenant(server).ann
    contact = f"contact@{ours.name}"
    console(server, "PATCH", f"/domains/{ours.name}/permissions", {"share": False})
    create = "account", "create", contact, "--kind", "team", "--member"
    refused = server.command(*create, f"ann,{stranger['address']}", check=False)
    assert refused.returncode and "cannot be a member" in refused.stderr
    assert code(server, None, "GET", f"/accounts/{contact}") == "unknown-account", "nothing is left of a refused request"
    assert "password" not in server.command(*create, f"ann,{ours.bob['address']}").stdout
    assert shape(server, contact) == ("team", ["ann", "bob"])
    assert console(server, "GET", f"/domains/{ours.name}")["mailboxes"]["used"] == 3
    assert "team mailbox" in server.command("account", "list", "--domain", ours.name).stdout
    listed = console(server, "GET", f"/accounts?domain={ours.name}&kind=team")["items"]
    assert [one["addresses"][0]["address"] for one in listed] == [contact]

    server.command("alias", "create", f"all@{ours.name}", "--everyone", "yes")
    await_directory(server)
    with mail.lmtp(server) as client:
        client.sendmail("a@elsewhere.test", [f"all@{ours.name}"], text("not for the team"))
        client.sendmail("a@elsewhere.test", [contact], text("question"))
    with mail.submission(server, ours.bob) as client:
        client.sendmail(contact, [f"admin@{ours.name}"], f"From: {contact}\r\nSubject: answer\r\n\r\ntext\r\n")
    with mail.imap(server, ours.ann) as client:
        for folder in ("INBOX", "Sent"):
            mail.wait_for(lambda name=folder: len(mail.bodies(client, f"Other Users/{contact}/{name}")) == 1, folder)

    assert f"admin@{ours.name}" in server.command("account", "team", contact, "--add", "admin", "--remove", "bob").stdout
    assert shared_inboxes(server, ours.bob) == [] and shared_inboxes(server, ours.admin) == [contact]
    server.command("account", "acl", "set", contact, ours.bob["address"], "lr")
    assert shape(server, contact) == ("team", ["admin", "ann"]), "a reader is no member"
    server.command("account", "move", ours.ann["username"], f"ann2@{stranger['address'].partition('@')[2]}")
    assert shape(server, contact) == ("team", ["admin"])


@pytest.mark.parametrize("kind", ["team", "room"])
def test_nothing_gives_it_a_login_or_a_role(server, kind):
    ours = Tenant(server)
    new = {"address": f"desk@{ours.name}", "kind": kind}
    for more in ({"password": PHRASE}, {"onboarding": {"invite": True}}):
        assert code(server, None, "POST", "/accounts", new | more) == "team-no-login"
    assert code(server, None, "POST", "/accounts", new | {"role": "domain-administrator"}) == "team-no-role"
    desk = ours.create("desk", kind=kind)
    assert desk["password"] is None
    for method, end, body in [("PUT", "password", {}), ("POST", "invitation", {}), ("POST", "sign-in-link", {}),
                              ("POST", "take-back", None), ("POST", "app-passwords", {"name": "n", "protocols": ["imap"]})]:
        assert code(server, None, method, f"{home(desk)}/{end}", body) == "team-no-login", end
    domain = f"/domains/{ours.name}"
    for request in [("PATCH", home(desk), {"role": "operator"}), ("PATCH", domain, {"administrator": desk["address"]}),
                    ("PUT", f"{domain}/delegates/{desk['username']}", {"rights": ["log"]}),
                    ("PATCH", f"{home(ours.admin)}/team", {"kind": kind})]:
        assert code(server, None, *request) == "team-no-role", request
    assert code(server, None, "PATCH", f"{home(ours.ann)}/team", {"add": ["bob"]}) == "not-a-team"
    assert code(server, None, "POST", "/accounts", {"address": f"x@{ours.name}", "kind": kind, "members": ["desk"]}) == "invalid-member"


def test_a_leavers_account_becomes_a_team_mailbox_and_a_person_again(server):
    ours = Tenant(server)
    bob, path = ours.bob, f"{home(ours.bob)}/team"
    console(server, "PUT", f"{home(bob)}/forward", {"to": ["private@elsewhere.test"], "keep_copy": True})
    phone, browser = app_password(server, bob), Browser(server, bob)
    token = call(server, bob, "POST", "/api-tokens", {"name": "n", "areas": ["jmap"]})[1]["secret"]
    invitation = console(server, "POST", f"{home(bob)}/invitation", {})["url"].split("#")[1]
    session = mail.imap(server, phone)

    def ways_in():
        await_directory(server)
        return [bool(accepted(server, bob)), bool(accepted(server, phone)), browser.call("GET", "/me")[0] == 200,
                bearer(server, token, "/.well-known/jmap")[0] == 200,
                code(server, None, "POST", "/single-use-links/inspect", {"token": invitation}) == 200]

    assert all(ways_in())
    status, team = call(server, ours.admin, "PATCH", path, {"kind": "team", "add": ["ann"]})
    assert status == 200 and team["paused_forwards"]["destinations"] == ["private@elsewhere.test"]
    assert not any(ways_in()) and shared_inboxes(server, ours.ann) == [bob["address"]]
    assert session.readline().startswith(b"* BYE")
    session.shutdown()
    server.command("account", "team", bob["address"], "--kind", "person")
    assert not any(ways_in()) and shared_inboxes(server, ours.ann) == []

    bob["password"] = console(server, "PUT", f"{home(bob)}/password", {})["password"]
    assert accepted(server, bob)
    enable(server, bob)
    server.command("account", "disable", bob["address"])
    assert code(server, ours.admin, "PATCH", path, {"kind": "team"}) == "imposed"
    assert not console(server, "PATCH", path, {"kind": "team", "add": ["ann"]})["disabled"]
    assert console(server, "GET", f"{home(bob)}/credentials")["second_factor_ms"] is None
    console(server, "PATCH", path, {"kind": "room"})
    assert shape(server, bob["address"]) == ("room", ["ann"]) and shared_inboxes(server, ours.ann) == []


def test_only_an_administrator_in_person_admits_members(server):
    ours = Tenant(server)
    path = f"{home(ours.create('contact', kind='team', members=['bob']))}/team"
    console(server, "PUT", f"/domains/{ours.name}/delegates/{ours.ann['username']}", {"rights": ["accounts"]})
    await_directory(server)
    assert code(server, ours.bob, "PATCH", path, {"add": ["ann"]}) == "not-allowed"
    assert code(server, ours.bob, "PATCH", f"{home(ours.bob)}/team", {"kind": "team"}) == "not-allowed"
    # A delegate could give a person a password, share its mail in its name, and make it a team again.
    for body in ({"add": ["ann"]}, {"kind": "room"}, {"kind": "person"}):
        assert code(server, ours.ann, "PATCH", path, body) == "not-allowed"
    assert code(server, ours.ann, "PATCH", f"{home(ours.bob)}/team", {"kind": "team"}) == "not-allowed"
    new = {"address": f"sales@{ours.name}", "kind": "team"}
    assert code(server, ours.ann, "POST", "/accounts", new | {"members": ["ann"]}) == "not-allowed"
    assert code(server, ours.ann, "POST", "/accounts", new) == 201
    assert code(server, ours.ann, "PATCH", path, {"remove": ["bob"]}) == 200
    token = call(server, ours.admin, "POST", "/api-tokens", {"name": "n"})[1]["secret"]
    await_directory(server)
    headers = {"authorization": f"Bearer {token}"}
    for body in ({"add": ["ann"]}, {"kind": "person"}):
        assert network(server, None, "PATCH", f"/api/v1{path}", body, headers)[1]["code"] == "direct-sign-in-required"
    entries = console(server, "GET", f"/audit?domain={ours.name}")["items"]
    assert any(one["action"] == "account.team" and ours.bob["address"] in json.dumps(one["fields"]) for one in entries)


def test_a_plan_gates_new_teams_and_keeps_the_old_ones(server):
    ours = Tenant(server)
    contact = ours.create("contact", kind="team", members=["ann"])
    server.command("plan", "create", "solo", "--disable", "team-mailboxes,retention,legal-hold,journal")
    console(server, "PATCH", f"/domains/{ours.name}", {"plan": "solo"})
    assert code(server, None, "POST", "/accounts", {"address": f"sales@{ours.name}", "kind": "team"}) == "not-in-plan"
    assert code(server, None, "PATCH", f"{home(ours.bob)}/team", {"kind": "team"}) == "not-in-plan"
    ours.create("attic", kind="room")
    console(server, "PATCH", f"{home(contact)}/team", {"add": ["bob"]})
    assert shared_inboxes(server, ours.bob) == [contact["address"]]


def test_csv_and_apply_keep_the_kind_and_the_members(server, tmp_path):
    ours = Tenant(server)
    rows = f"address,kind,members\ncontact,team,zoe ann@{ours.name}\nattic,Room,\nzoe,,\n"
    bad = console(server, "POST", f"/domains/{ours.name}/account-imports/preview", {"csv": rows + "a,desk,\nb,,ann\nc,team,nobody\n"})
    problems = {row["line"]: row["error"]["code"] for row in bad["rows"] if row["error"]}
    assert problems == {5: "csv-kind", 6: "not-a-team", 7: "invalid-member"}
    server.command("account", "import", ours.name, "-", input=rows)
    assert shape(server, f"contact@{ours.name}") == ("team", ["ann", "zoe"])
    assert shape(server, f"attic@{ours.name}") == ("room", [])

    def apply(*accounts):
        body = {"accounts": [one | {"address": f"{one['address']}@{ours.name}"} for one in accounts]}
        return len(console(server, "POST", "/apply", body)["changes"])

    declared = [{"address": "sales", "kind": "team", "members": ["new"]}, {"address": "attic", "real_name": "Attic"},
                {"address": "contact", "members": ["bob", "new"]}, {"address": "new"}]
    assert (apply(*declared), apply(*declared)) == (4, 0)
    shapes = [shape(server, f"{name}@{ours.name}") for name in ("sales", "attic", "contact")]
    assert shapes == [("team", ["new"]), ("room", []), ("team", ["bob", "new"])]
    assert apply({"address": "sales", "kind": "person", "members": [], "password_hash": "{PLAIN}" + PHRASE}) == 1
    assert shape(server, f"sales@{ours.name}") == ("person", [])


@pytest.mark.tier("full", "any_driver")
def test_an_undo_and_a_restore_keep_the_kind_and_revive_no_login(new_server, tmp_path):
    server, repository = new_server(accounts=1, shards=1, config=CONFIG), Repository(tmp_path)
    node, ours = server.nodes[0], Tenant(server)
    contact = ours.create("contact", kind="team", members=["ann"])
    for account in (contact, ours.ann):
        number = console(server, "GET", home(account))["id"]
        console(server, "DELETE", f"{home(account)}?confirm={account['username']}")
        console(server, "POST", f"/deleted/accounts/{number}/restore")
        assert shape(server, contact["address"]) == ("team", ["ann"])
    phone = app_password(server, ours.bob)
    repository(node, "create")
    console(server, "PATCH", f"{home(ours.bob)}/team", {"kind": "team"})
    node.command("domain", "delete", ours.name, "--confirm", ours.name, "--purge")
    repository(node, "restore", "--customer", ours.name)
    assert shape(server, contact["address"]) == ("team", ["ann"])
    assert shape(server, ours.bob["address"]) == ("team", [])
    assert not accepted(server, ours.bob) and not accepted(server, phone)


@pytest.mark.tier("full", "any_driver")
def test_the_old_cluster_format_stores_nothing_new(tmp_path):
    node = Node(tmp_path, accounts=1, shards=1, config="[cluster]\nmax_format = 3\n").start()
    try:
        ours = Tenant(node)
        for request in [("POST", "/accounts", {"address": f"contact@{ours.name}", "kind": "team"}),
                        ("PATCH", f"{home(ours.bob)}/team", {"kind": "room"}),
                        ("POST", "/plans", {"name": "solo", "disabled_features": ["journal"]}),
                        ("PUT", f"/domains/{ours.name}/delegates/{ours.ann['username']}", {"rights": ["legal-hold"]})]:
            assert code(node, None, *request) == "format-not-active", request
        assert code(node, ours.admin, "POST", "/api-tokens", {"name": "n", "areas": ["journal"]}) == "format-not-active"
    finally:
        node.stop()
