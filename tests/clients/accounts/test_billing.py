"""Tests the token of a billing system, and the sessions that its sign-in links open."""

import contextlib
import http.client
import runpy

import pytest

import mail
from api import local
from nodes import Server
from reference import ROOT
from tenants import Tenant, console, home
from test_filter import await_directory
from test_sign_in import NEW_PASSWORD, Browser, add_second_factor, login
from zones import Zones

HOST = "mail.provider.test"

pytestmark = pytest.mark.tier("default", "any_nodes", "any_driver")


@pytest.fixture(scope="module")
def zones():
    ours = [f"{name}.test. 1 MX 10 {HOST}." for name in ("bakery", "buyer", "buyer-alias", "undone")]
    theirs = [f"{name}.test. 1 MX 10 mx.big.test." for name in ("big", "bigger", "hosted.buyer")]
    with Zones("\n".join(ours + theirs) + "\n") as made:
        yield made


@pytest.fixture(scope="module")
def server(tmp_path_factory, zones):
    config = (f'[login]\nfailure_delay = 0\nannounce_changes = true\n[public]\nhostname = "{HOST}"\n'
              f'[dns]\nresolvers = ["127.0.0.1:{zones.port}"]\n')
    made = Server(tmp_path_factory.mktemp("billing"), accounts=1, shards=2, config=config).start()
    console(made, "POST", "/operators", {"username": "chief", "password": NEW_PASSWORD})
    yield made
    made.stop()


class Billing(Browser):
    """Sends a token in place of a cookie."""

    def __init__(self, server, account="chief", **scope):
        super().__init__(server)
        body = {"name": "billing", "account": account, "areas": ["billing"], **scope}
        self.secret = console(server, "POST", "/api-tokens", body)["secret"]

    def ask(self, *request, **options):
        headers = {"authorization": f"Bearer {self.secret}", "x-requested-with": None}
        return super().ask(*request, headers=headers, **options)

    def link(self, account):
        return self.do("POST", f"{home(account)}/sign-in-link")["url"].split("#")[1]


@pytest.fixture(scope="module")
def billing(server):
    return Billing(server)


@pytest.fixture
def tenant(server):
    return Tenant(server)


def follow(server, token, state="active"):
    browser = Browser(server)
    status = browser.do("POST", "/session/link", {"token": token})
    assert (status["state"], status["method"], status["recent"]) == (state, "link", False)
    return browser


def announced(server, account, text):
    with mail.imap(server, account) as client:
        mail.wait_for(lambda: any(text.encode() in body for body in mail.bodies(client)), text)


def test_one_token_takes_a_customer_from_the_order_to_the_end(server, billing):
    assert {"simple", "large"} <= {plan["name"] for plan in billing.do("GET", "/plans")["items"]}
    billing.do("POST", "/customers", {"name": "Bakery", "plan": "simple"})
    made = billing.do("POST", "/domains", {"name": "bakery.test", "customer": "Bakery", "onboarding": {"invite": True}})
    admin = made["administrator"]
    again = billing.do("POST", f"{home(admin)}/invitation", {})["url"]

    def accept(url):
        return Browser(server).ask("POST", "/single-use-links/password", {"token": url.split("#")[1], "password": NEW_PASSWORD})[0]

    assert [accept(made["onboarding"]["invitation_url"]), accept(again)] == [422, 200]
    billing.do("POST", "/accounts", {"address": "shop@bakery.test"})
    assert billing.do("PATCH", "/customers/Bakery", {"plan": "large"})["mailboxes"]["used"] == 1
    billing.do("GET", "/domains/bakery.test/usage")
    billing.do("PATCH", "/customers/Bakery", {"suspended": True})
    assert Browser(server).refusal("POST", "/session/link", {"token": billing.link(admin)}) == (403, "domain-suspended")
    billing.do("PATCH", "/customers/Bakery", {"suspended": False})
    admin = billing.do("PUT", f"{home(admin)}/password", {})
    Browser(server).sign_in(admin)
    announced(server, admin, "The password was changed.")
    billing.do("DELETE", "/domains/bakery.test?confirm=bakery.test")


def test_an_ordered_name_takes_and_sends_no_mail_until_it_is_proven(server, billing, tenant, zones):
    made = billing.do("POST", "/domains", {"name": "big.test", "plan": "large"})
    assert made["domain"]["state"] == "preparing"
    buyer = made["administrator"]
    console(server, "PUT", "/domains/big.test/catch-all", {"to": buyer["username"]})
    for state in ("live", "migrating"):
        assert billing.refusal("PATCH", "/domains/big.test", {"state": state, "force": True}) == (409, "mx-elsewhere")
    other = billing.do("POST", "/domains", {"name": "bigger.test", "plan": "large", "state": "migrating"})
    assert other["domain"]["state"] == "preparing"

    def reply_to_sender():
        await_directory(server)
        with mail.submission(server, buyer) as client:
            return client.mail("admin@big.test")[0]

    assert reply_to_sender() == 553
    with mail.submission(server, tenant.ann) as client:
        client.sendmail(tenant.ann["address"], ["friend@big.test"], b"Subject: private\r\n\r\nfor a friend\r\n")
    mail.wait_for(lambda: "friend@big.test" in server.command("queue", "list", "--json").stdout, "the queue entry")
    with mail.imap(server, buyer) as client:
        assert not any(b"for a friend" in body for body in mail.bodies(client))
    zones.add(f"big.test. 1 MX 20 {HOST}.\n")
    assert billing.do("PATCH", "/domains/big.test", {"state": "live"})["domain"]["state"] == "live"
    assert reply_to_sender() == 250
    # Only an operator in person can waive the proof, and must say so.
    waived = {"state": "live", "waive_proof": True}
    assert billing.refusal("PATCH", "/domains/bigger.test", waived) == (403, "not-allowed")
    operator = Browser(server).sign_in({"username": "chief", "password": NEW_PASSWORD})
    assert operator.refusal("PATCH", "/domains/bigger.test", {"state": "live"}) == (409, "mx-elsewhere")
    assert operator.do("PATCH", "/domains/bigger.test", waived)["domain"]["state"] == "live"


def test_an_ordered_name_ends_no_grant_of_another_customer(server, billing, tenant):
    console(server, "PUT", f"{home(tenant.ann)}/send-as/ann@free-mail.test")
    billing.do("POST", "/domains", {"name": "free-mail.test", "plan": "large"})
    await_directory(server)
    with mail.submission(server, tenant.ann) as client:
        assert client.mail("ann@free-mail.test")[0] == 250


def test_no_operator_can_pass_for_the_control_socket(server):
    assert local(server, "POST", "/api/v1/operators", {"username": "Console"})[1]["code"] == "invalid-username"


def test_no_token_enters_a_reserved_or_foreign_name(server, billing, tenant):
    token = Billing(server, areas=["domains", "mail"])
    buyer = billing.do("POST", "/domains", {"name": "buyer.test", "plan": "large"})
    assert buyer["domain"]["state"] == "live"

    def outcomes(name):
        return {token.refusal("PUT", f"/domains/buyer.test/aliases/{name}")[1],
                token.refusal("POST", "/domains/buyer.test/rename", {"name": name})[1]}

    for name in (HOST, f"a.{HOST}", "provider.test", f"billing.{tenant.name}", "co.uk", "example"):
        assert billing.refusal("POST", "/domains", {"name": name, "plan": "large"})[1] == "foreign-name", name
        assert outcomes(name) == {"foreign-name"}, name
    assert outcomes("unknown.test") == outcomes("hosted.buyer.test") == {"mx-elsewhere"}
    assert billing.refusal("POST", "/domains", {"name": tenant.name, "plan": "large"})[1] == "name-taken"
    billing.do("PUT", "/domains/buyer.test/aliases/buyer-alias.test")
    token.do("POST", "/domains/buyer.test/rename", {"name": "new.buyer.test"})
    token.do("POST", "/domains/buyer.test/rename", {"name": "buyer.test"})
    administrator = Browser(server).sign_in(buyer["administrator"])
    subdomain = {"name": "hosted.buyer.test", "subdomain_of": "buyer.test"}
    assert administrator.do("POST", "/domains", subdomain)["domain"]["state"] == "preparing"
    assert administrator.refusal("PATCH", "/domains/hosted.buyer.test", {"state": "live"}) == (409, "mx-elsewhere")

    # The provider's own domain does not open the server's host name.
    console(server, "POST", "/domains", {"name": "provider.test", "plan": "large"})
    assert billing.refusal("POST", "/domains", {"name": HOST, "subdomain_of": "provider.test"})[1] == "foreign-name"
    assert billing.refusal("PATCH", "/domains/provider.test", {"imap_host": HOST})[1] == "invalid-manager-host"

    billing.do("POST", "/domains", {"name": "undone.test", "plan": "large"})
    deleted = billing.do("DELETE", "/domains/undone.test?confirm=undone.test")
    console(server, "POST", "/domains", {"name": "shop.undone.test", "plan": "large"})
    assert billing.refusal("POST", f"/deleted/domains/{deleted['id']}/restore", {})[1] == "foreign-name"
    assert token.refusal("POST", "/backups/restore", {"domain": "undone.test"}) == (403, "not-allowed")


def test_the_token_reaches_neither_staff_nor_mail_nor_the_server(server, billing, tenant):
    console(server, "PATCH", home(tenant.bob), {"role": "operator"})
    refused = [
        ("PUT", f"{home(tenant.ann)}/forward", {"to": ["x@elsewhere.test"]}),
        ("GET", f"{home(tenant.ann)}/messages/export"),
        ("POST", f"{home(tenant.ann)}/second-factor/reset", {}),
        ("PATCH", home(tenant.ann), {"role": "operator"}),
        ("POST", "/operators", {"username": "second"}),
        ("PATCH", "/plans/simple", {"mailboxes": 99}),
        ("GET", "/cluster"),
        ("PATCH", f"/customers/{tenant.name}", {"suspended": True}),
        ("PATCH", f"/domains/{tenant.name}", {"suspended": True}),
        ("DELETE", f"/domains/{tenant.name}?confirm={tenant.name}"),
    ]
    for name in ("chief", tenant.bob["username"], tenant.bob["address"].upper()):
        refused += [("PUT", f"/accounts/{name}/password", {}), ("POST", f"/accounts/{name}/invitation", {}),
                    ("POST", f"/accounts/{name}/sign-in-link"), ("PATCH", f"/accounts/{name}", {"disabled": True})]
    assert [request for request in refused if billing.refusal(*request) != (403, "out-of-scope")] == []
    for scope in ({"areas": None}, {"read_only": True}, {"domain": Tenant(server).name}):
        assert Billing(server, **scope).refusal("POST", f"{home(tenant.ann)}/sign-in-link") == (403, "out-of-scope")
    operator = Browser(server).sign_in(tenant.bob)
    assert operator.refusal("POST", "/accounts/chief/sign-in-link") == (422, "no-sign-in-link")


def test_an_operator_recovers_through_no_mailbox_that_the_token_can_reset(server):
    made = console(server, "POST", "/domains", {"name": "staff.test", "plan": "large", "new_administrator": {"local": "root", "role": "operator"}})
    console(server, "POST", "/accounts", {"address": "desk@staff.test"})
    path = "/accounts/chief/recovery-address"
    assert local(server, "PUT", f"/api/v1{path}", {"address": "desk@staff.test"})[1].get("code") == "unsafe-address"
    assert console(server, "PUT", path, {"address": "root@staff.test"})["pending_recovery_address"], made


def test_the_token_gets_past_no_identity_provider(server, billing, tenant):
    path, provider = f"/customers/{tenant.name}/oidc", {"issuer": "https://id.test", "client_id": "mail"}
    console(server, "PATCH", path, provider | {"required": True})
    assert billing.refusal("POST", f"{home(tenant.ann)}/sign-in-link") == (422, "no-sign-in-link")
    elsewhere = {"name": f"far-{tenant.name}", "plan": "simple", "administrator": tenant.ann["username"]}
    assert billing.refusal("POST", "/domains", elsewhere) == (422, "other-domain")


def test_the_token_sets_no_identity_provider_while_a_domain_is_deleted(server, billing, tenant):
    console(server, "POST", "/plans", {"name": "two", "max_domains": 2})
    billing.do("PATCH", f"/customers/{tenant.name}", {"plan": "two"})
    second = {"name": f"second-{tenant.name}", "customer": tenant.name, "new_administrator": {"local": "thief"}}
    thief = Browser(server).sign_in(billing.do("POST", "/domains", second)["administrator"])
    billing.do("DELETE", f"/domains/{tenant.name}?confirm={tenant.name}")
    assert thief.refusal("PATCH", f"/customers/{tenant.name}/oidc", {"issuer": "https://id.test", "client_id": "mail"})[0] == 403


def test_a_link_works_once_and_opens_no_mail_without_the_password(server, billing, tenant):
    replaced, token = billing.link(tenant.admin), billing.link(tenant.admin)
    browser, ann = follow(server, token), home(tenant.ann)
    for old in (replaced, token):
        assert Browser(server).refusal("POST", "/session/link", {"token": old}) == (422, "invalid-link")
    announced(server, tenant.admin, "A link was created that signs in")
    browser.do("PATCH", ann, {"real_name": "Ann Other"})
    for path in (f"{home(tenant.admin)}/mailboxes", f"{ann}/messages/export", f"{ann}/quarantine", "/traces"):
        assert browser.refusal("GET", path) == (403, "link-opens-no-mail"), path
    for path in ("/.well-known/jmap", "/dav/"):
        assert raw_status(browser, path) == 403
    diverting = [
        ("PUT", f"{ann}/forward", {"to": ["x@elsewhere.test"]}),
        ("PUT", f"{ann}/password", {}),
        ("POST", f"{ann}/invitation", {}),
        ("POST", f"{ann}/sign-in-link"),
        ("POST", "/aliases", {"address": tenant.ann["address"], "destinations": ["x@elsewhere.test"]}),
        ("POST", "/api-tokens", {"name": "n"}),
        ("POST", "/accounts", {"address": f"reader@{tenant.name}"}),
        *(("PATCH", ann, body) for body in ({"role": "domain-administrator"}, {"locked": False}, {"primary": tenant.ann["address"]})),
    ]
    assert [request for request in diverting if browser.refusal(*request) != (403, "recent-sign-in-required")] == []
    assert browser.refusal("POST", "/session/confirmation", {"password": "wrong"}) == (422, "wrong-password")
    assert browser.do("POST", "/session/confirmation", {"password": tenant.admin["password"]})["method"] == "password"
    browser.do("GET", f"{home(tenant.admin)}/mailboxes")
    assert raw_status(browser, "/.well-known/jmap") == 200


def raw_status(browser, path):
    server = browser.server
    connection = http.client.HTTPSConnection(*server.address("https"), context=server.tls(), timeout=60)
    with contextlib.closing(connection):
        connection.request("GET", path, headers={"cookie": browser.cookie, "x-requested-with": "estafette"})
        return connection.getresponse().status


def test_neither_a_link_nor_a_reset_skips_the_second_factor(server, billing, tenant):
    codes = add_second_factor(Browser(server).sign_in(tenant.ann), tenant.ann)
    browser = follow(server, billing.link(tenant.ann), "second-factor-due")
    assert browser.refusal("GET", "/me") == (401, "sign-in-incomplete")
    assert browser.refusal("POST", "/session/confirmation", {"password": tenant.ann["password"]})[0] == 409
    assert browser.do("POST", "/session/second-factor", {"code": codes[0]})["method"] == "link"
    assert browser.refusal("POST", "/session/confirmation", {"code": codes[1]}) == (422, "value-required")
    ann = billing.do("PUT", f"{home(tenant.ann)}/password", {})
    assert browser.user() is None
    Browser(server).sign_in(ann, "second-factor-due")


def test_a_link_reaches_no_linked_account_and_ends_with_a_promotion(server, billing, tenant):
    owner = Browser(server).sign_in(tenant.ann)
    owner.do("POST", f"{home(tenant.ann)}/links", login(tenant.bob))
    browser, unused = follow(server, billing.link(tenant.ann)), billing.link(tenant.ann)
    assert browser.refusal("POST", "/session/account", {"account": tenant.bob["username"]})[0] == 403
    console(server, "PATCH", home(tenant.ann), {"role": "operator"})
    assert browser.user() is None
    assert Browser(server).refusal("POST", "/session/link", {"token": unused}) == (422, "invalid-link")


def test_an_invitation_by_token_is_announced_and_is_no_sign_in_link(server, billing, tenant):
    invitation = billing.do("POST", f"{home(tenant.ann)}/invitation", {})["url"].split("#")[1]
    announced(server, tenant.ann, "with which the password can be set")
    assert Browser(server).refusal("POST", "/session/link", {"token": invitation}) == (422, "invalid-link")
    body = {"token": billing.link(tenant.ann), "password": NEW_PASSWORD}
    assert Browser(server).refusal("POST", "/single-use-links/password", body) == (422, "invalid-link")


def test_the_reference_module_runs_a_service_by_its_external_id(server, billing):
    module = runpy.run_path(ROOT / "deploy/billing/estafette_billing.py")
    provider = module["Estafette"]("http://{}:{}".format(*server.address("http")), billing.secret)
    # More than the default page, and one whose ID contains that of the service.
    for number in range(120):
        console(server, "POST", "/customers", {"name": f"other {number}", "plan": "large", "external_id": f"s-4711{number}"})
    assert provider.create("s-4711", "Shop & Co", "large", "module.test")
    assert provider.create("s-4711", "Shop & Co", "large", "module.test") is None
    assert "#" in provider.sign_in_link("s-4711")

    console(server, "PATCH", "/domains/module.test", {"state": "live"})
    await_directory(server)
    with mail.lmtp(server) as client:
        client.sendmail("a@elsewhere.test", ["admin@module.test"], b"Subject: s\r\n\r\n" + b"text\r\n" * 1000)
    mail.wait_for(lambda: provider.usage()["s-4711"]["used_bytes"] > 6000, "the stored bytes")
    assert len(provider.usage()) == 121

    provider.suspend("s-4711")
    assert [service for service, one in provider.usage().items() if one["suspended"]] == ["s-4711"]
    provider.resume("s-4711")
    with pytest.raises(module["Error"], match="plan"):
        provider.change_plan("s-4711", "none")
    provider.terminate("s-4711")
    provider.terminate("s-4711")
    assert provider.usage()["s-4711"]["domains"] == 0
