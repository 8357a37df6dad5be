"""Tests what locks, promotions and password resets revoke, and the limits of delegates and tokens."""

import http.client
import json

import pytest

import mail
from clustered import text
from conftest import needs
from internet import OUTSIDE, Internet
from nodes import Node, Server
from programs import INTERNET
from tenants import Tenant, call, console
from test_sign_in import NEW_PASSWORD, Browser, add_second_factor, bearer, login, path_of

pytestmark = pytest.mark.tier("full", "three_nodes", "any_driver")

CODES_MAX = 4
CONFIG = f'[login]\nfailure_delay = 0\nfailures_per_address = {CODES_MAX}\nexempt_networks = ["127.0.9.0/24"]\n'


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    made = Server(tmp_path_factory.mktemp("revocation"), accounts=1, shards=1, config=CONFIG).start()
    yield made
    made.stop()


@pytest.fixture
def tenant(server):
    return Tenant(server)


def appoint(tenant, account, *rights):
    console(tenant.server, "PUT", f"/domains/{tenant.name}/delegates/{account['username']}", {"rights": rights})


def invite(server, by, account):
    return call(server, by, "POST", path_of(account, "/invitation"), {})[1]["url"].split("#")[1]


def redeem(server, token):
    return Browser(server).refusal("POST", "/single-use-links/password", {"token": token, "password": NEW_PASSWORD})


def test_a_lock_ends_the_invitation_the_sessions_and_the_links(server, tenant):
    helper, boss = tenant.ann, tenant.bob
    appoint(tenant, helper, "accounts")
    token, session = invite(server, helper, boss), Browser(server).sign_in(boss)
    linked = Browser(server).sign_in(helper)
    linked.do("POST", path_of(helper, "/links"), login(boss))
    administrator = Browser(server).sign_in(tenant.admin)
    for account in (tenant.admin, boss):
        administrator.do("PATCH", path_of(account), {"locked": True})
    assert redeem(server, token)[1] == "invalid-link"
    assert session.user() is None
    assert linked.refusal("POST", "/session/account", {"account": boss["username"]})[0] == 403
    Browser(server).sign_in(boss)
    token = invite(server, tenant.admin, boss)
    administrator.do("PATCH", path_of(boss), {"locked": True, "real_name": "Boss"})
    assert redeem(server, token)[0] == 200, "only the change to locked revokes"


def test_a_lock_removes_the_password_and_the_forward_that_a_delegate_set(server, tenant):
    helper, boss, clerk = tenant.ann, tenant.bob | {"password": NEW_PASSWORD}, tenant.create("clerk")
    appoint(tenant, helper, "accounts")
    assert call(server, helper, "PUT", path_of(boss, "/password"), {"password": NEW_PASSWORD})[0] == 200
    for by, to in [(boss, [clerk["address"]]), (helper, [clerk["address"], helper["address"]])]:
        assert call(server, by, "PUT", path_of(boss, "/forward"), {"to": to, "keep_copy": True})[0] == 200
    status, account = call(server, tenant.admin, "PATCH", path_of(boss), {"locked": True})
    assert status == 200 and clerk["address"] in json.dumps(account) and helper["address"] not in json.dumps(account)
    assert call(server, boss, "GET", "/me")[0] == 401
    latest = call(server, tenant.admin, "GET", path_of(boss, "/history"))[1]["items"][0]
    assert [field["name"] for field in latest["fields"]] == ["locked", "password-revoked", "forward-revoked"]


def test_an_invitation_does_not_lead_to_a_later_role(server, tenant):
    appoint(tenant, tenant.ann, "accounts")
    token = invite(server, tenant.ann, tenant.bob)
    console(server, "PATCH", path_of(tenant.bob), {"role": "domain-administrator"})
    assert redeem(server, token)[1] == "invalid-link"


def test_a_token_needs_the_password_and_ends_with_its_reset(server, tenant):
    admin, browser = tenant.admin, Browser(server).sign_in(tenant.admin)

    def create(**proof):
        return browser.ask("POST", "/api-tokens", {"name": "n", **proof})[1]

    assert create()["code"] == "current-password-required"
    assert create(current_password="wrong")["code"] == "wrong-password"
    ask = bearer(server, create(current_password=admin["password"])["secret"])
    assert browser.headers["cache-control"] == "no-store"
    browser.do("PUT", path_of(admin, "/password"),
               {"password": NEW_PASSWORD, "current_password": admin["password"], "keep_credentials": True})
    assert ask("GET", "/me") == 200
    console(server, "PUT", path_of(admin, "/password"), {})
    assert ask("GET", "/me") == 401


def test_a_wrong_password_in_a_confirmation_is_recorded_as_one(server, tenant):
    browser = Browser(server).sign_in(tenant.ann)
    body = {"name": "n", "current_password": "wrong"}
    assert browser.refusal("POST", path_of(tenant.ann, "/app-passwords"), body) == (422, "wrong-password")

    def failures():
        items = browser.do("GET", path_of(tenant.ann, "/sign-ins"))["items"]
        return [item["result"] for item in items if item["result"] != "success"]

    assert mail.wait_for(failures, "the failure in the history") == ["wrong-password"]


def test_a_token_for_one_domain_grants_no_sender_outside_it(server, tenant):
    other = Tenant(server)
    root = other.create("root", role="operator")
    ask = bearer(server, call(server, root, "POST", "/api-tokens", {"name": "n", "domain": tenant.name})[1]["secret"])
    senders = [f"@{tenant.name}", f"@{other.name}", other.ann["address"], "@elsewhere.test", "*"]
    assert [ask("PUT", path_of(tenant.ann, f"/send-as/{sender}")) for sender in senders] == [200, 403, 403, 403, 403]
    console(server, "PUT", path_of(tenant.ann, "/send-as/*"))
    assert ask("DELETE", path_of(tenant.ann, "/send-as/*")) == 200


def test_wrong_codes_are_limited_across_addresses(server, tenant):
    node = server.nodes[0]
    codes = add_second_factor(Browser(server).sign_in(tenant.ann), tenant.ann)

    def guess(host, code, account=tenant.ann):
        browser = Browser(node, source=f"127.0.9.{host}").sign_in(account, "second-factor-due")
        return browser.refusal("POST", "/session/second-factor", {"code": code})[0]

    assert [guess(1, code) for code in codes[:CODES_MAX + 1]] == [200] * (CODES_MAX + 1), "right codes do not count"
    # A new window may begin among the guesses.
    answers = [guess(host, "00000x") for host in range(1, 2 * CODES_MAX + 2)]
    assert answers[:CODES_MAX] == [422] * CODES_MAX and 429 in answers
    console(server, "PUT", path_of(tenant.ann, "/password"), {"password": NEW_PASSWORD})
    assert guess(1, codes[-1], tenant.ann | {"password": NEW_PASSWORD}) == 200


def test_a_delegate_sees_no_statistics_of_a_closed_account(server, tenant):
    boss = tenant.create("boss")
    appoint(tenant, tenant.ann, "log")
    console(server, "PATCH", path_of(boss), {"locked": True})
    for account in (boss, tenant.bob):
        with mail.smtp(server) as client:
            client.sendmail("a@elsewhere.test", [account["address"]], text("figures"))

    def figures(caller, query):
        return call(server, caller, "GET", f"/statistics?storage=true&{query}")[1]

    of_domain = f"domain={tenant.name}"
    mail.wait_for(lambda: figures(tenant.admin, of_domain)["total"]["received"] == 2, "both messages")
    of_bob = figures(tenant.admin, f"account={tenant.bob['username']}")["total"]
    for query in (of_domain, f"{of_domain}&by=address", "by=domain"):
        seen = figures(tenant.ann, query)
        assert seen["total"] == of_bob and boss["address"] not in json.dumps(seen), query
    assert figures(tenant.ann, f"address={boss['address']}")["items"] == []
    console(server, "DELETE", path_of(boss, f"?confirm={boss['username']}"))
    assert figures(tenant.ann, of_domain)["total"] == of_bob


def test_tickets_of_closed_accounts_are_kept_from_delegates(server, tenant):
    helper, boss = tenant.ann, tenant.create("boss")
    appoint(tenant, helper, "tickets")
    console(server, "PATCH", path_of(boss), {"locked": True})

    def ask(account, subject):
        ticket = call(server, account, "POST", path_of(account, "/tickets"), {"subject": subject, "category": "other", "text": "t"})[1]
        return f"/tickets/{ticket.get('summary', ticket)['number']}"

    closed, opened = [ask(boss, "private"), ask(tenant.admin, "private")], ask(tenant.bob, "ordinary")
    listed = [call(server, one, "GET", f"/domains/{tenant.name}/tickets")[1]["items"] for one in (helper, tenant.admin)]
    assert [len(items) for items in listed] == [1, 3]
    assert [call(server, helper, "GET", path)[0] for path in (*closed, opened)] == [403, 403, 200]
    assert call(server, helper, "POST", f"{closed[0]}/comments", {"text": "t"})[0] == 403

    def notices():
        with mail.imap(server, helper) as client:
            return mail.bodies(client)

    mail.wait_for(lambda: "ordinary" in str(notices()), "the notice of the open ticket")
    assert "private" not in str(notices())
    console(server, "PATCH", path_of(tenant.bob, "/permissions"), {"manager": False})
    assert call(server, tenant.bob, "GET", opened)[1]["code"] == "not-permitted"


def test_deletions_and_restores_are_in_the_history(server, tenant):
    deleted = console(server, "DELETE", path_of(tenant.ann, f"?confirm={tenant.ann['username']}"))
    console(server, "POST", f"/deleted/accounts/{deleted['id']}/restore")
    deleted = console(server, "DELETE", f"/domains/{tenant.name}?confirm={tenant.name}")
    console(server, "POST", f"/deleted/domains/{deleted['id']}/restore", {})
    history = call(server, tenant.ann, "GET", path_of(tenant.ann, "/history"))[1]["items"]
    actions = ["domain.restore", "domain.delete", "account.restore", "account.delete", "account.create"]
    assert [entry["action"] for entry in history] == actions
    assert [entry["fields"] for entry in history[:2]] == [[], []]
    of_domain = call(server, tenant.admin, "GET", f"/audit?domain={tenant.name}")[1]["items"]
    assert [entry["action"] for entry in of_domain[:5]] == actions


@pytest.mark.tier("full", "any_driver")
@needs(*INTERNET)
def test_signing_in_from_the_network_needs_https(tmp_path):
    def sign_in(node, source):
        connection = http.client.HTTPConnection(*node.address("http"), timeout=60, source_address=(source, 0))
        headers = {"x-requested-with": "estafette", "content-type": "application/json"}
        connection.request("POST", "/api/v1/session", json.dumps(login(node.accounts[0])), headers)
        response = connection.getresponse()
        return response.status, json.loads(response.read()).get("code"), "set-cookie" in response.headers

    # Only a network namespace offers an address that is not loopback.
    internet, remote = Internet(tmp_path), OUTSIDE
    with internet.cleanup:
        internet.enter_namespace()
        for allowed, answer in [("false", (403, "https-required", False)), ("true", (200, None, True))]:
            (tmp_path / allowed).mkdir()
            node = Node(tmp_path / allowed, accounts=1, shards=1, config=f"[login]\nallow_plaintext = {allowed}\n").start()
            internet.cleanup.callback(node.stop)
            assert sign_in(node, remote) == answer
            assert sign_in(node, "127.0.0.1") == (200, None, True)
            Browser(node, source=remote).sign_in(node.accounts[0])
