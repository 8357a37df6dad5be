"""Tests resellers and support accounts beyond single requests, which test_roles_table.py covers."""

import concurrent.futures
import itertools
import json

import pytest

import mail
from api import network
from nodes import Server
from tenants import Tenant, call, console, home
from test_filter import await_directory
from zones import Zones

pytestmark = pytest.mark.tier("full", "any_nodes", "any_driver")

NAMES = ("".join(letters) for letters in itertools.product("abcdefgh", repeat=2))


@pytest.fixture(scope="module")
def zones():
    ours = "".join(f"{name}.test. 1 MX 10 mx.provider.test.\n" for name in ("mine", "rivals", "open", "proven"))
    theirs = "".join(f"{name}.test. 1 MX 10 mx.big.test.\n" for name in ("elsewhere", "mail.open", "bank"))
    with Zones(f"{ours}{theirs}implicit.test. 1 A 192.0.2.1\n") as made:
        yield made


@pytest.fixture(scope="module")
def server(tmp_path_factory, zones):
    config = f'[login]\nfailure_delay = 0\n[dns]\nresolvers = ["127.0.0.1:{zones.port}"]\n[public]\nhostname = "mx.provider.test"\n'
    made = Server(tmp_path_factory.mktemp("resellers"), accounts=1, config=config).start()
    yield made
    made.stop()


def run(server, *arguments):
    return json.loads(server.command(*arguments, "--json").stdout)


def create(server, role, *options):
    made = run(server, role, "create", f"{role}-{next(NAMES)}", *options)
    return {"username": made["account"]["username"], "password": made["password"]}


def outcome(server, account, method, path, body=None):
    """Returns the code of the error, or else the status."""
    status, response = call(server, account, method, path, body)
    return status if status < 400 else response["code"]


def items(server, account, path):
    status, response = call(server, account, "GET", path)
    assert status == 200, response
    return response["items"]


def add_domain(server, reseller, name, **fields):
    status, made = call(server, reseller, "POST", "/domains", {"name": name, **(fields or {"plan": "recommended"})})
    assert status == 201, made
    return made


def deliver(server, address, subject):
    with mail.lmtp(server) as client:
        client.sendmail("a@remote.example", [address], f"Subject: {subject}\r\n\r\nsecret text\r\n")


def test_a_reseller_sees_only_its_customers(server):
    reseller, rival = (create(server, "reseller", "--plans", "recommended") for _ in range(2))
    direct = Tenant(server)
    for owner, name in ((reseller, "mine.test"), (rival, "rivals.test")):
        add_domain(server, owner, name)
    for address in ("admin@mine.test", "admin@rivals.test", direct.ann["address"]):
        deliver(server, address, f"for {address}")
    mail.wait_for(lambda: items(server, reseller, "/traces"), "the message log")
    paths = ("/customers", "/domains", "/accounts", "/aliases", "/search?search=test", "/traces", "/statistics", "/sessions",
             "/senders", "/plans", "/deleted/domains", "/api-tokens", "/me/access", "/audit?domain=mine.test")
    with mail.imap(server, direct.ann):
        for path in paths:
            status, response = call(server, reseller, "GET", path)
            text = json.dumps(response)
            assert status == 200 and not any(name in text for name in ("rivals", direct.name, rival["username"])), (path, text)
    assert [plan["name"] for plan in items(server, reseller, "/plans")] == ["recommended"]
    for path in ("/customers/{}", "/domains/{}", "/accounts/admin@{}"):
        assert call(server, reseller, "GET", path.format("rivals.test")) == call(server, reseller, "GET", path.format("none.test"))
    for path in (home(rival), f"/resellers/{rival['username']}"):
        assert outcome(server, reseller, "GET", path) == "not-allowed"

    run(server, "reseller", "assign", rival["username"], "mine.test")
    assert items(server, reseller, "/customers") == [] == items(server, reseller, "/traces")
    assert run(server, "reseller", "show", rival["username"])["assigned"]["mailboxes"] == 20
    assert run(server, "reseller", "release", "mine.test")["reseller"] is None


@pytest.mark.tier("default", "three_nodes", "any_driver")
def test_concurrent_requests_stay_within_the_allowance(server):
    reseller = create(server, "reseller", "--plans", "recommended", "--mailboxes", "35")
    assert outcome(server, reseller, "GET", "/customers") == 200
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        results = list(pool.map(lambda number: outcome(server, reseller, "POST", "/customers", {
            "name": f"race {number}", "plan": "recommended"}), range(8)))
    assert (results.count(201), results.count("allowance-exceeded")) == (3, 5)
    refused = server.command("reseller", "change", reseller["username"], "--mailboxes", "29", check=False)
    assert refused.returncode != 0 and "is 29, but its customers would need 30" in refused.stderr


def test_a_token_has_the_bounds_of_its_reseller(server):
    reseller, direct = create(server, "reseller", "--plans", "simple", "--customers", "1"), Tenant(server)
    secret = call(server, reseller, "POST", "/api-tokens", {"name": "n"})[1]["secret"]

    def status(method, path, body=None):
        return network(server, None, method, f"/api/v1{path}", body, {"authorization": f"Bearer {secret}"})[0]

    assert [status("POST", "/customers", {"name": name, "plan": "simple"}) for name in ("one", "two")] == [201, 409]
    assert status("PATCH", f"/customers/{direct.name}", {"suspended": True}) == 403
    console(server, "PATCH", home(reseller), {"disabled": True})
    assert status("GET", "/customers") == 401


def test_a_reseller_cannot_capture_the_mail_of_another_server(server, zones):
    reseller = create(server, "reseller", "--plans", "recommended")
    for name in ("provider.test", "co.uk", "github.io"):
        assert outcome(server, reseller, "POST", "/domains", {"name": name, "plan": "recommended"}) == "foreign-name"
    # Without an MX record, mail goes to the address record, or the sender has mistyped the name.
    names = {"elsewhere.test": {}, "implicit.test": {}, "mistyped.test": {}, "login.elsewhere.test": {"subdomain_of": "elsewhere.test"}}
    for name, fields in names.items():
        assert add_domain(server, reseller, name, **fields)["domain"]["state"] == "preparing"
        assert outcome(server, reseller, "PATCH", f"/domains/{name}", {"state": "live", "force": True}) == "mx-elsewhere"
    secret = call(server, reseller, "POST", "/api-tokens", {"name": "n", "domain": "elsewhere.test"})[1]["secret"]
    assert network(server, None, "PATCH", "/api/v1/domains/elsewhere.test", {"state": "live", "force": True},
                   {"authorization": f"Bearer {secret}"})[0] == 403
    made = add_domain(server, reseller, "open.test")
    assert made["domain"]["state"] == "live"
    assert add_domain(server, made["administrator"], "mail.open.test", subdomain_of="open.test")["domain"]["state"] == "preparing"
    assert add_domain(server, made["administrator"], "new.open.test", subdomain_of="open.test")["domain"]["state"] == "live"
    zones.add("elsewhere.test. 1 MX 5 mx.provider.test.\n")
    assert outcome(server, reseller, "PATCH", "/domains/elsewhere.test", {"state": "live", "force": True}) == 200


def test_a_name_that_is_not_proven_gives_no_sender_and_no_way_out(server):
    reseller = create(server, "reseller", "--plans", "recommended")
    proven = add_domain(server, reseller, "proven.test")["administrator"]
    claimed = add_domain(server, reseller, "bank.test", customer="proven.test")
    assert claimed["domain"]["state"] == "preparing"
    boss = call(server, reseller, "POST", "/accounts", {"address": "boss@bank.test"})[1]
    boss = {"username": boss["account"]["username"], "address": "boss@bank.test", "password": boss["password"]}
    console(server, "PATCH", "/domains/proven.test/permissions", {"forward_outside": False})

    def attempts():
        await_directory(server)
        with mail.submission(server, boss) as client:
            return client.mail(boss["address"])[0], outcome(server, proven, "PUT", f"{home(proven)}/forward", {"to": [boss["address"]]})

    assert attempts() == (553, "forward-outside")
    console(server, "PATCH", "/domains/bank.test", {"state": "live", "force": True})
    assert attempts() == (250, 200)


@pytest.mark.tier("default", "any_nodes", "any_driver")
def test_support_diagnoses_in_the_open_and_reads_no_mail(server):
    support, tenant = create(server, "support"), Tenant(server)
    ann = home(tenant.ann)
    deliver(server, tenant.ann["address"], "invoice")
    traces = mail.wait_for(lambda: items(server, support, f"/traces?account={tenant.ann['address']}"), "the message log")
    assert "secret text" not in json.dumps(traces)
    assert outcome(server, support, "GET", f"{ann}/delivery") == 200
    assert outcome(server, support, "GET", f"/domains/{tenant.name}/dns") == 200
    assert outcome(server, support, "GET", f"{ann}/messages/export") == "not-allowed"
    assert outcome(server, support, "GET", home(create(server, "reseller"))) == "not-allowed"

    def opened(account, path):
        entries = [one for one in items(server, account, path) if one["action"] == "support.open"]
        assert {one["actor"] for one in entries} == {support["username"]}
        return {one["fields"][0]["after"] for one in entries}

    assert {"GET /traces", f"GET {ann}/delivery"} <= opened(tenant.ann, f"{ann}/history")
    assert f"GET /domains/{tenant.name}/dns" in opened(tenant.admin, f"/audit?domain={tenant.name}")


@pytest.mark.parametrize("role", ["reseller", "support"])
def test_a_role_can_be_required_to_use_a_second_factor(server, role):
    logins = {name: create(server, name) for name in ("reseller", "support")}
    console(server, "PUT", "/second-factor-policy", {"roles": [role]})
    try:
        assert {name for name, login in logins.items() if outcome(server, login, "GET", "/customers") != 200} == {role}
    finally:
        console(server, "PUT", "/second-factor-policy", {"roles": []})
