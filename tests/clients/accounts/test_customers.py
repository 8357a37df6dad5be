"""Tests customers: one plan for several domains, suspension, and what only an operator lifts."""

import json
import smtplib

import pytest

import mail
from nodes import Server
from tenants import Tenant, call, console, home

pytestmark = pytest.mark.tier("default", "any_driver")


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    made = Server(tmp_path_factory.mktemp("customers"), accounts=1, config="[login]\nfailure_delay = 0\n").start()
    yield made
    made.stop()


@pytest.fixture(scope="module")
def tenant(server):
    return Tenant(server)


def run(server, *arguments):
    return json.loads(server.command(*arguments, "--json").stdout)


def outcome(server, account, method, path, body=None):
    """Returns the code of the error, or else the status."""
    status, response = call(server, account, method, path, body)
    return status if status < 400 else response["code"]


def create(server, administrator, address, **fields):
    return outcome(server, administrator, "POST", "/accounts", {"address": address, "password": None, **fields})


def rcpt(server, address):
    with mail.lmtp(server) as client:
        client.ehlo()
        client.mail("a@remote.example")
        return client.rcpt(address)[0]


def fill(server, address):
    with mail.lmtp(server) as client:
        client.sendmail("a@remote.example", [address], "Subject: s\r\n\r\n" + "a line of text\r\n" * 200)


def test_the_administrator_uses_no_mailbox_that_was_sold(server):
    admin = run(server, "domain", "create", "x.test", "--plan", "simple")["administrator"]
    assert run(server, "account", "create", "jane@x.test")["account"]["quota_bytes"] == 3 << 30
    assert run(server, "customer", "show", "x.test")["mailboxes"] == {"used": 1, "allowed": 1, "left": 0}
    assert create(server, admin, "more@x.test", role="domain-administrator") == "plan-limit"
    assert outcome(server, admin, "PATCH", home(admin), {"quota": 1 << 30}) == "plan-limit"
    run(server, "customer", "change", "x.test", "--extra-mailboxes", "1", "--extra-storage", "3GiB")
    assert create(server, admin, "more@x.test") == 201


def test_one_plan_covers_several_domains(server, tenant):
    run(server, "plan", "create", "duo", "--domains", "2", "--mailboxes", "2")
    run(server, "customer", "create", "Acme Ltd", "--plan", "duo")
    admin = run(server, "domain", "create", "acme.test", "--customer", "Acme Ltd")["administrator"]
    assert outcome(server, admin, "POST", "/domains", {"name": "shop.test", "plan": "duo"}) == "not-allowed"
    assert run(server, "domain", "create", "shop.test", "--customer", "acme ltd")["accounts"] == 0
    assert "allows 2 domains" in server.command("domain", "create", "third.test", "--customer", "Acme Ltd", check=False).stderr
    assert [create(server, admin, to) for to in ("a@acme.test", "a@shop.test", "b@shop.test")] == [201, 201, "plan-limit"]
    assert [one["domain_names"] for one in call(server, admin, "GET", "/customers")[1]["items"]] == [["acme.test", "shop.test"]]
    assert {outcome(server, admin, "GET", f"/customers/{name}") for name in (tenant.name, "nobody")} == {"not-allowed"}
    assert "Acme Ltd" in server.command("search", "ltd").stdout
    assert [call(server, who, "GET", "/search?search=ltd")[1]["customers"]["total"] for who in (admin, tenant.admin)] == [1, 0]
    run(server, "customer", "suspend", "Acme Ltd")
    assert [rcpt(server, to) for to in ("a@acme.test", "a@shop.test", tenant.ann["address"])] == [450, 450, 250]
    assert "stays suspended" in server.command("domain", "resume", "shop.test").stdout
    run(server, "customer", "resume", "Acme Ltd")
    assert rcpt(server, "a@shop.test") == 250


def test_a_suspension_covers_subdomains(server, tenant):
    name = f"sub.{tenant.name}"
    made = call(server, tenant.admin, "POST", "/domains", {"name": name, "subdomain_of": tenant.name})[1]
    below = {**made["administrator"], "address": f"admin@{name}"}
    run(server, "domain", "suspend", tenant.name)
    try:
        with pytest.raises(smtplib.SMTPException):
            mail.submission(server, below)
        assert rcpt(server, below["address"]) == 450
    finally:
        run(server, "domain", "resume", tenant.name)
    mail.submission(server, below).quit()
    run(server, "domain", "suspend", name)
    assert outcome(server, tenant.admin, "DELETE", f"/domains/{name}?confirm={name}") == "imposed"


@pytest.mark.parametrize("part, field, off, on", [
    ("", "disabled", True, False),
    ("", "locked", True, False),
    ("/services", "forward", False, True),
    ("/permissions", "forward_outside", False, True),
    ("/permissions", "aliases", 0, None),
])
def test_only_an_operator_lifts_what_an_operator_imposed(server, tenant, part, field, off, on):
    account = tenant.create(field, password=None)
    path = home(account) + part
    assert outcome(server, tenant.admin, "PATCH", path, {field: off}) == 200
    console(server, "PATCH", path, {field: off})
    assert outcome(server, tenant.admin, "PATCH", path, {field: on}) == "imposed"
    deleted = call(server, tenant.admin, "DELETE", f"{home(account)}?confirm={account['username']}")[1]
    assert outcome(server, tenant.admin, "POST", f"/deleted/accounts/{deleted['id']}/restore") == 200
    assert outcome(server, tenant.admin, "PATCH", path, {field: on}) == "imposed"
    console(server, "PATCH", path, {field: on})
    assert [outcome(server, tenant.admin, "PATCH", path, {field: value}) for value in (off, on)] == [200, 200]


def test_a_quota_that_an_operator_has_lowered_is_the_upper_limit(server, tenant):
    path = home(tenant.create("greedy", password=None))
    for quota in 9000, 5000:
        assert console(server, "PATCH", path, {"quota": quota})["imposed"] == ["quota"]
    attempts = [outcome(server, tenant.admin, "PATCH", path, {"quota": quota}) for quota in (5001, "default", 4000, 5000)]
    assert attempts == ["imposed", "imposed", 200, 200]
    assert console(server, "PATCH", path, {"quota": 6000})["imposed"] == []
    assert outcome(server, tenant.admin, "PATCH", path, {"quota": "default"}) == 200


def test_stored_mail_counts_in_the_plan(server):
    run(server, "plan", "create", "pair", "--mailboxes", "2", "--storage", "4MiB")
    admin = run(server, "domain", "create", "pair.test", "--plan", "pair")["administrator"]
    assert [create(server, admin, to) for to in ("a@pair.test", "b@pair.test")] == [201, 201]
    fill(server, "a@pair.test")
    assert outcome(server, admin, "PUT", "/accounts/a@pair.test/forward", {"to": ["b@pair.test"]}) == 200
    assert outcome(server, admin, "PATCH", "/accounts/a@pair.test/services", {"mailbox": False}) == 200
    assert create(server, admin, "c@pair.test") == "plan-limit"
    assert outcome(server, admin, "PATCH", "/accounts/a@pair.test", {"quota": 1000}) == "quota-below-use"
    assert run(server, "customer", "show", "pair.test")["storage_bytes"]["left"] == 0


def test_the_last_administrator_stays(server, tenant):
    for change in {"disabled": True}, {"role": "owner"}:
        assert outcome(server, tenant.admin, "PATCH", home(tenant.admin), change) == "last-administrator"


@pytest.mark.tier("full", "any_driver")
def test_overcommitted_storage_is_counted_over_all_domains(server):
    run(server, "plan", "create", "thin", "--storage", "2KiB", "--overcommit", "yes")
    run(server, "domain", "create", "one.test", "--plan", "thin")
    run(server, "domain", "create", "two.test", "--customer", "one.test")
    for address in "a@one.test", "a@two.test":
        console(server, "POST", "/accounts", {"address": address, "password": None})
    fill(server, "a@one.test")
    # Reading the use measures it at once.
    mail.wait_for(lambda: console(server, "GET", "/domains/two.test/usage") and rcpt(server, "a@two.test") == 452, "the deferral")
    run(server, "customer", "change", "one.test", "--extra-storage", "1MiB")
    mail.wait_for(lambda: rcpt(server, "a@two.test") == 250, "the end of the deferral")
