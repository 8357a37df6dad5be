"""A domain is a claim until the DNS proves it. These tests use the real resolver of the private internet."""

import itertools
import json
import os
import time

import pytest

import mail
from delivering import arrival
from failpoints import with_failpoints
from nodes import PROGRAM
from tenants import Tenant, call, console, home
from test_billing import Billing
from test_filter import await_directory
from test_sign_in import NEW_PASSWORD, Browser
from test_web import fetch

pytestmark = pytest.mark.tier("full", "three_nodes", "any_driver")

HOST = "mx.provider.test"
CONFIG = f'[login]\nfailure_delay = 0\n[public]\nhostname = "{HOST}"\n'
CHIEF = {"username": "chief", "password": NEW_PASSWORD}
NUMBERS = itertools.count(1)


@pytest.fixture(scope="module")
def server(internet):
    made = internet.server(CONFIG)
    console(made, "POST", "/operators", CHIEF)
    return made


@pytest.fixture(scope="module")
def billing(server):
    return Billing(server)


@pytest.fixture
def name(internet):
    """A name whose zone is empty."""
    made = f"name{next(NUMBERS)}.test"
    internet.zone(made)
    return made


def publish(internet, domain):
    """Replaces the TXT records of the names of a claim by its own."""
    for record in domain["proof"]["records"]:
        internet.set(record["name"], "TXT", f'"{record["value"]}"')


def ask(tenant, method, path, body=None):
    """Makes a request as the administrator. Returns the domain, or else the code of the error."""
    status, response = call(tenant.server, tenant.admin, method, path, body)
    await_directory(tenant.server)
    return response["code"] if status >= 300 else response.get("domain", response)


def claim(tenant, name, **fields):
    return ask(tenant, "POST", "/domains", {"name": name, "customer": tenant.name, **fields})


def check(tenant, name):
    return ask(tenant, "POST", f"/domains/{name}/proof/check")


def add_account(server, address):
    made = console(server, "POST", "/accounts", {"address": address})
    return {"username": made["account"]["username"], "address": address, "password": made["password"]}


def reply_to_sender(server, account, address):
    await_directory(server)
    with mail.submission(server, account) as client:
        return client.mail(address)[0]


def write(server, author, to):
    with mail.submission(server, author) as client:
        client.sendmail(author["address"], [to], f"From: <{author['address']}>\r\nSubject: Hello\r\n\r\nText\r\n")


def test_an_administrator_adds_a_domain_proves_it_by_txt_and_makes_it_live(internet, server, name):
    old = internet.mail_domain(name)
    tenant, stranger = Tenant(server), Tenant(server)
    made = claim(tenant, name)
    assert (made["state"], made["proof"]["method"]) == ("preparing", None)
    [record] = made["proof"]["records"]
    assert server.command("domain", "proof", name).stdout.splitlines()[1:] == [f'{record["name"]}. IN TXT "{record["value"]}"']
    jane = add_account(server, f"jane@{name}")
    assert reply_to_sender(server, jane, jane["address"]) == 553
    assert ask(tenant, "PATCH", f"/domains/{name}", {"state": "live"}) == "mx-elsewhere"
    assert ask(tenant, "PATCH", f"/domains/{name}", {"waive_proof": True}) == "not-allowed"

    publish(internet, made)
    # The job finds the record.
    mail.wait_for(lambda: ask(tenant, "GET", f"/domains/{name}")["proof"]["method"] or time.sleep(0.5), "the proof", 60)
    assert ask(tenant, "GET", f"/domains/{name}")["state"] == "preparing"
    assert reply_to_sender(server, jane, jane["address"]) == 250
    write(server, stranger.ann, jane["address"])
    arrival(old, jane["address"])

    assert ask(tenant, "PATCH", f"/domains/{name}", {"state": "live"})["state"] == "live"
    write(server, stranger.ann, jane["address"])
    with mail.imap(server, jane) as client:
        mail.wait_for(lambda: any(b"Subject: Hello" in body for body in mail.bodies(client)), "the message")


def test_an_administrator_stays_within_its_plan_and_its_names(server):
    tenant, stranger = Tenant(server), Tenant(server)
    console(server, "PATCH", home(tenant.ann), {"role": "domain-administrator"})
    console(server, "PATCH", f"/customers/{tenant.name}", {"plan": "recommended"})
    for reserved in (HOST, "provider.test", "co.uk", "example", f"billing.{stranger.name}", "a.claim-1.invalid"):
        assert claim(tenant, reserved) == "foreign-name", reserved
    assert claim(tenant, stranger.name, contest=True) == "name-taken"
    assert claim(tenant, "own.test", state="migrating") == claim(tenant, "own.test", waive_proof=True) == "not-allowed"
    assert ask(tenant, "POST", "/domains", {"name": "own.test", "customer": stranger.name}) == "not-allowed"
    assert call(server, tenant.bob, "POST", "/domains", {"name": "own.test", "customer": tenant.name})[0] == 403
    assert [claim(tenant, one)["name"] for one in ("one.test", "typo.test")] == ["one.test", "typo.test"]
    assert claim(tenant, "two.test") == "plan-limit"
    # The other administrator of the customer remains one.
    assert call(server, tenant.ann, "DELETE", "/domains/typo.test?confirm=typo.test")[0] == 200
    assert call(server, tenant.ann, "POST", "/domains", {"name": "two.test", "customer": tenant.name})[0] == 201
    assert ask(tenant, "DELETE", f"/domains/{tenant.name}?confirm={tenant.name}") == "not-allowed"


def test_the_real_owner_takes_a_claimed_name_and_the_loser_keeps_its_mail(internet, server, name):
    squatter, owner = Tenant(server), Tenant(server)
    first = claim(squatter, name)
    boss = add_account(server, f"boss@{name}")
    with mail.imap(server, boss) as client:
        client.append("INBOX", None, None, b"Subject: prepared\r\n\r\nText\r\n")
    server.command("account", "login-name", "add", boss["username"], f"ceo@{name}")
    keys = console(server, "GET", f"/domains/{name}/dkim")["items"]

    assert claim(owner, name) == "name-claimed"
    second = claim(owner, name, contest=True)
    assert second["name"].endswith(".invalid") and second["proof"]["claimed_name"] == name
    internet.set(name, "MX", f"10 {HOST}.")
    assert [check(squatter, name)["proof"]["method"], check(owner, second["name"])["proof"]["method"]] == [None, None]
    publish(internet, second)
    assert check(squatter, name)["proof"]["method"] is None
    # The job may have been faster, and then the provisional name is gone.
    check(owner, second["name"])
    won = ask(owner, "GET", f"/domains/{name}")
    assert (won["id"], won["proof"]["method"], won["aliases"]) == (second["id"], "txt", [])

    assert ask(squatter, "GET", f"/domains/{name}") == "not-allowed"
    lost = ask(squatter, "GET", f"/domains/{name}.claim-{first['id']}.invalid")
    assert lost["proof"]["claimed_name"] == name
    with mail.imap(server, boss) as client:
        assert any(b"prepared" in body for body in mail.bodies(client))
    for login in (boss["address"], f"ceo@{name}"):
        assert call(server, boss | {"username": login}, "GET", home(boss))[0] == 401
    assert call(server, owner.admin, "GET", f"/accounts?domain={name}")[1]["items"] == []
    assert not any(key in keys for key in console(server, "GET", f"/domains/{name}/dkim")["items"])
    # A proof is final.
    publish(internet, lost)
    assert check(squatter, lost["name"]) == "foreign-name"


def test_a_claim_blocks_no_name_above_or_below_it(internet, server, billing, name):
    squatter = Tenant(server)
    for one in (name, f"a.shop.{name}"):
        claim(squatter, one)
    internet.set(f"shop.{name}", "MX", f"10 {HOST}.")
    made = billing.do("POST", "/domains", {"name": f"shop.{name}", "plan": "large"})["domain"]
    assert (made["state"], made["proof"]["method"]) == ("live", "mx")
    below = billing.do("POST", "/domains", {"name": f"a.shop.{name}", "subdomain_of": f"shop.{name}"})["domain"]
    assert (below["name"], below["proof"]["method"]) == (f"a.shop.{name}", "parent")


def test_an_mx_record_that_may_be_somebody_elses_proves_nothing(internet, server, billing, name):
    def order(one):
        return billing.do("POST", "/domains", {"name": one, "plan": "large"})["domain"]

    internet.zone(name, f"""
        *.wild MX 10 {HOST}.
        left MX 10 {HOST}.
        alias MX 10 {HOST}.
        www CNAME left
    """)
    assert order(f"any.wild.{name}")["state"] == order(f"www.{name}")["state"] == "preparing"
    assert order(f"left.{name}")["state"] == "live"
    billing.do("PUT", f"/domains/left.{name}/aliases/alias.{name}")
    billing.do("DELETE", f"/domains/left.{name}/aliases/alias.{name}")
    billing.do("DELETE", f"/domains/left.{name}?confirm=left.{name}&purge=true")
    for one in (f"left.{name}", f"alias.{name}"):
        made = order(one)
        assert made["state"] == "preparing"
        assert billing.refusal("PATCH", f"/domains/{one}", {"state": "live"}) == (409, "mx-elsewhere")
        publish(internet, made)
        assert billing.do("PATCH", f"/domains/{one}", {"state": "live"})["domain"]["proof"]["method"] == "txt"


def test_an_administrator_gains_nothing_from_an_mx_record(internet, server, billing, name):
    squatter = Tenant(server)
    internet.set(f"early.{name}", "MX", f"10 {HOST}.")
    assert claim(squatter, f"early.{name}")["proof"]["method"] is None
    claim(squatter, f"late.{name}")
    internet.set(f"late.{name}", "MX", f"10 {HOST}.")
    assert check(squatter, f"late.{name}")["proof"]["method"] is None
    assert ask(squatter, "PATCH", f"/domains/late.{name}", {"state": "live"}) == "mx-elsewhere"
    assert billing.do("POST", f"/domains/late.{name}/proof/check")["domain"]["proof"]["method"] == "mx"


def test_an_alias_and_an_undone_deletion_displace_a_claim(internet, server, billing, name):
    squatter, owner = Tenant(server), Tenant(server)
    claim(squatter, name)
    status, error, *_ = billing.ask("PUT", f"/domains/{owner.name}/aliases/{name}")
    assert (status, error["code"]) == (409, "mx-elsewhere")
    internet.set(error["values"]["record"], "TXT", f'"{error["values"]["value"]}"')
    assert billing.do("PUT", f"/domains/{owner.name}/aliases/{name}")["domain"]["aliases"] == [name]

    deleted = billing.do("DELETE", f"/domains/{owner.name}?confirm={owner.name}")
    for one in (owner.name, name):
        assert billing.do("POST", "/domains", {"name": one, "plan": "large"})["domain"]["state"] == "preparing"
    restored = billing.do("POST", f"/deleted/domains/{deleted['id']}/restore", {})["domain"]
    assert (restored["name"], restored["aliases"], restored["state"]) == (owner.name, [name], "live")


def test_an_operator_confirms_a_waiver_except_on_the_control_socket(server, name):
    operator = Browser(server).sign_in(CHIEF)
    assert operator.do("POST", "/domains", {"name": name, "plan": "large"})["domain"]["state"] == "preparing"
    waived = operator.do("PATCH", f"/domains/{name}", {"waive_proof": True})["domain"]
    assert (waived["state"], waived["proof"]["method"], waived["proof"]["waived_by"]) == ("preparing", "operator", "chief")
    assert operator.refusal("PUT", f"/domains/{name}/aliases/other-{name}") == (409, "mx-elsewhere")
    operator.do("PUT", f"/domains/{name}/aliases/other-{name}?waive_proof=true")
    below = {"name": f"shop.{name}", "plan": "large"}
    assert operator.refusal("POST", "/domains", below) == (409, "foreign-name")
    assert operator.do("POST", "/domains", below | {"waive_proof": True})["domain"]["state"] == "live"

    def create(*options):
        return json.loads(server.command("domain", "create", f"x{name}", "--plan", "large", *options, "--json").stdout)["domain"]

    assert create("--require-proof")["state"] == "preparing"
    made = create("--contest")
    assert (made["name"], made["state"], made["proof"]["waived_by"]) == (f"x{name}", "live", "console")


def test_a_claim_changes_nothing_for_other_customers_and_opens_no_way_out(server, name):
    squatter, other = Tenant(server), Tenant(server)
    server.command("account", "login-name", "add", other.ann["username"], f"ann@{name}")
    claim(squatter, name)
    fake = add_account(server, f"ann@{name}")
    await_directory(server)
    assert call(server, other.ann | {"username": f"ann@{name}"}, "GET", home(other.ann))[0] == 200
    console(server, "PUT", f"{home(other.ann)}/send-as/ann@{name}")
    assert reply_to_sender(server, other.ann, f"ann@{name}") == 250
    assert reply_to_sender(server, fake, f"ann@{name}") == 553
    assert ask(squatter, "PATCH", f"/domains/{name}", {"imap_host": f"imap.{name}"}) == "unproven-name"
    console(server, "PATCH", f"/domains/{squatter.name}/permissions", {"forward_outside": False})
    assert call(server, squatter.ann, "PUT", f"{home(squatter.ann)}/forward", {"to": [f"ann@{name}"]})[1]["code"] == "forward-outside"


def test_a_claim_forms_no_loop_with_the_forward_of_another_customer(server, name):
    squatter, other = Tenant(server), Tenant(server)
    claim(squatter, name)

    def add_alias(local, to):
        return call(server, squatter.admin, "POST", "/aliases", {"address": f"{local}@{name}", "destinations": [to]})

    def forward(account, local):
        return call(server, account, "PUT", f"{home(account)}/forward", {"to": [f"{local}@{name}"]})

    assert add_alias("ann", other.ann["address"])[0] == 201
    assert forward(other.ann, "ann")[0] == 200
    # A refusal would tell the claimant where Bob forwards his mail.
    assert forward(other.bob, "bob")[0] == 200
    assert add_alias("bob", other.bob["address"])[0] == 201
    assert add_alias("one", f"two@{name}")[0] == 201
    assert add_alias("two", f"one@{name}")[1]["code"] == "alias-loop"


def test_a_claim_has_no_policy_and_no_client_settings(server, name):
    claim(Tenant(server), name)

    def statuses():
        await_directory(server)
        policy = fetch(server, "/.well-known/mta-sts.txt", f"mta-sts.{name}")
        settings = fetch(server, "/mail/config-v1.1.xml", f"autoconfig.{name}")
        return [policy.status, settings.status]

    assert statuses() == [404, 404]
    server.command("domain", "proof", name, "--waive")
    assert statuses() == [200, 200]


def finding(node):
    return next(one for one in console(node, "GET", "/status/checks")["items"] if one["code"] == "domains-moved")


@pytest.mark.tier("full", "any_driver")
def test_a_health_check_names_a_live_domain_that_has_moved_away(internet, name):
    internet.mail_domain(name)
    node = internet.server(CONFIG, count=1, start=False, ports={})
    with with_failpoints(node, {"moved-away-at-once": "return"}, prefix="domain"):
        node.command("domain", "create", name, "--plan", "large")
        mail.wait_for(lambda: finding(node)["names"] == [name] or time.sleep(0.5), "the finding", 60)
        internet.set(name, "MX", f"10 {HOST}.")
        console(node, "POST", f"/domains/{name}/dns/check")
        mail.wait_for(lambda: finding(node)["status"] != "failed" or time.sleep(0.5), "the end of the finding", 60)


@pytest.mark.tier("full", "any_driver")
def test_only_live_and_migrating_domains_are_proven_at_the_upgrade(internet, name):
    """Version 0.1.0 writes the domains if ESTAFETTE_PREVIOUS_PROGRAM names it, and otherwise its format does."""
    node = internet.server(CONFIG + "[cluster]\nmax_format = 3\n", count=1, start=False, ports={})
    node.program = os.environ.get("ESTAFETTE_PREVIOUS_PROGRAM", PROGRAM)
    node.start()
    states = ["live", "migrating", "preparing"]
    for state in states:
        node.command("domain", "create", f"{state}.{name}", "--plan", "large", "--state", state)
    node.command("domain", "alias", "add", f"preparing.{name}", f"alias.{name}")
    tenant = Tenant(node)

    def restart(max_format):
        node.stop()
        node.program = PROGRAM
        node.configure(f"[cluster]\nmax_format = {max_format}\n")
        node.start()
        return [console(node, "GET", f"/domains/{state}.{name}")["domain"]["proof"] for state in states]

    assert [proof["method"] for proof in restart(3)] == ["earlier", "earlier", None]
    assert claim(tenant, f"new.{name}") == "not-allowed"
    proofs = restart(0)
    assert [proof["method"] for proof in proofs] == ["earlier", "earlier", None]
    # The older program has checked no domain alias, so each needs its record too.
    for record, method in zip(proofs[2]["records"], [None, "txt"], strict=True):
        internet.set(record["name"], "TXT", f'"{record["value"]}"')
        assert console(node, "POST", f"/domains/preparing.{name}/proof/check")["domain"]["proof"]["method"] == method
    assert claim(tenant, f"new.{name}")["state"] == "preparing"
    node.stop()
