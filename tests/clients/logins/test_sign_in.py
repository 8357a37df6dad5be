"""Tests web sessions, their protection against forgery, API tokens, linked accounts and histories.

On a cluster, each request goes to a random node.
"""

import base64
import hmac
import http.client
import json
import time

import pytest

import mail
from api import network
from hostile import dial, log_in
from nodes import Server
from tenants import Tenant, call, console

pytestmark = pytest.mark.tier("default", "three_nodes", "any_driver")

CONFIG = "[login]\nfailure_delay = 0\nfailures_per_address = 6\n"
NEW_PASSWORD = "violet tractor on the moon"


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    made = Server(tmp_path_factory.mktemp("sign-in"), accounts=1, shards=2, config=CONFIG).start()
    yield made
    made.stop()


@pytest.fixture
def tenant(server):
    return Tenant(server)


class Browser:
    """Keeps one cookie, and sends the header of the application."""

    def __init__(self, server, cookie=None, source=None):
        self.server, self.cookie, self.source, self.headers = server, cookie, source, None

    def ask(self, method, path, body=None, headers=None, node=None):
        """Returns the status and the response. A header with the value None is left out."""
        connection = http.client.HTTPSConnection(
            *(node or self.server).address("https"), context=self.server.tls(), timeout=60,
            source_address=self.source and (self.source, 0))
        headers = {"x-requested-with": "estafette", "content-type": "application/json", "cookie": self.cookie,
                   **(headers or {})}
        connection.request(method, path if path == "/metrics" else f"/api/v1{path}",
                           body if body is None or isinstance(body, bytes) else json.dumps(body),
                           {name: value for name, value in headers.items() if value is not None})
        response = connection.getresponse()
        self.headers, text = response.headers, response.read()
        connection.close()
        if "set-cookie" in self.headers:
            self.cookie = self.headers["set-cookie"].split(";")[0]
        return response.status, text if path == "/metrics" else json.loads(text)

    def do(self, *request, **options):
        status, response = self.ask(*request, **options)
        assert status in (200, 201), response
        return response

    def refusal(self, *request, **options):
        status, response = self.ask(*request, **options)
        return status, response.get("code")

    def sign_in(self, account, state="active", **more):
        assert self.do("POST", "/session", login(account, **more))["state"] == state
        return self

    def user(self):
        """The username as which the cookie acts, or None."""
        status, response = self.ask("GET", "/me")
        assert status in (200, 401), response
        return response.get("username")


def login(account, **more):
    return {"username": account["username"], "password": account["password"], **more}


def path_of(account, rest=""):
    return f"/accounts/{account['username']}{rest}"


def add_second_factor(browser, account):
    """Switches the second factor on, and returns the recovery codes."""
    secret = browser.do("POST", path_of(account, "/second-factor/secret"))["secret"]
    digest = hmac.digest(base64.b32decode(secret), (int(time.time()) // 30).to_bytes(8, "big"), "sha1")
    code = int.from_bytes(digest[digest[-1] & 15:][:4], "big") % 2**31 % 10**6
    body = {"secret": secret, "code": f"{code:06}", "current_password": account["password"]}
    return browser.do("PUT", path_of(account, "/second-factor"), body)["recovery_codes"]


def test_a_session_is_valid_on_every_node_until_the_sign_out(server, tenant):
    browser = Browser(server).sign_in(tenant.ann)
    name, *attributes = browser.headers["set-cookie"].split("; ")
    assert name.startswith("__Host-estafette=")
    assert set(attributes) == {"Path=/", "HttpOnly", "Secure", "SameSite=Strict"}
    for node in server.nodes:
        assert browser.do("GET", "/me", node=node)["username"] == tenant.ann["username"]
    assert browser.refusal("GET", path_of(tenant.bob))[0] == 403
    copy = Browser(server, browser.cookie)
    assert Browser(server, browser.cookie.removeprefix("__Host-")).user() is None
    browser.do("DELETE", "/session")
    assert "Max-Age=0" in browser.headers["set-cookie"] and "storage" in browser.headers["clear-site-data"]
    for node in server.nodes:
        assert copy.refusal("GET", "/me", node=node) == (401, "session-ended")
        assert "Basic" not in copy.headers["www-authenticate"]
        assert copy.cookie.split("=")[1] not in node.whole_log()
    browser.sign_in(tenant.ann, remember=True)
    assert 29 < int(browser.headers["set-cookie"].split("Max-Age=")[1]) / 86400 <= 30


def test_each_refusal_of_a_sign_in_has_its_code(server, tenant):
    browser = Browser(server, source="127.0.0.21")
    wrong = browser.ask("POST", "/session", login(tenant.ann, password="wrong"))
    assert wrong[0] == 401 and "Basic" not in browser.headers["www-authenticate"]
    for name in ("nobody@nowhere.test", f"{tenant.ann['username']}+all"):
        assert browser.ask("POST", "/session", login(tenant.ann, username=name)) == wrong
    console(server, "PATCH", path_of(tenant.ann, "/permissions"), {"manager": False, "webmail": False})
    assert browser.refusal("POST", "/session", login(tenant.ann)) == (403, "no-web-access")
    console(server, "PATCH", path_of(tenant.ann), {"disabled": True})
    assert browser.refusal("POST", "/session", login(tenant.ann)) == (403, "account-disabled")
    console(server, "PATCH", f"/domains/{tenant.name}", {"suspended": True})
    assert browser.refusal("POST", "/session", login(tenant.bob)) == (403, "domain-suspended")
    assert browser.cookie is None


def test_requests_from_other_sites_change_nothing(server, tenant):
    browser = Browser(server).sign_in(tenant.ann)
    forward = ("PUT", path_of(tenant.ann, "/forward"), {"to": ["thief@example.net"]})
    for headers in [{"x-requested-with": None}, {"x-requested-with": None, "sec-fetch-site": "same-origin"},
                    {"sec-fetch-site": "cross-site"}, {"sec-fetch-site": "same-site"},
                    {"origin": "https://other.example"}, {"origin": "null"}]:
        for request in [forward, ("DELETE", "/session"), ("POST", "/session", login(tenant.bob))]:
            assert browser.refusal(*request, headers=headers) == (403, "cross-site-request"), (request, headers)
    browser.ask("OPTIONS", forward[1], headers={"origin": "https://other.example"})
    assert "access-control-allow-origin" not in browser.headers
    assert "thief" not in json.dumps(browser.do("GET", "/me"))
    assert "thief" in json.dumps(browser.do(*forward, headers={"sec-fetch-site": "same-origin"}))


def test_changes_of_the_account_end_its_sessions_for_good(server, tenant):
    for path, field in [(path_of(tenant.ann), "disabled"), (f"/domains/{tenant.name}", "suspended")]:
        browser = Browser(server).sign_in(tenant.ann)
        for value in (True, False):
            console(server, "PATCH", path, {field: value})
        assert browser.user() is None
    changing, other = Browser(server).sign_in(tenant.ann), Browser(server).sign_in(tenant.ann)
    stolen = Browser(server, changing.cookie)
    changing.do("PUT", path_of(tenant.ann, "/password"),
                {"password": NEW_PASSWORD, "current_password": tenant.ann["password"]})
    assert [one.user() for one in (changing, other, stolen)] == [tenant.ann["username"], None, None]
    console(server, "DELETE", path_of(tenant.ann, f"?confirm={tenant.ann['username']}"))
    assert changing.user() is None


@pytest.mark.tier("full", "any_driver")
def test_sessions_expire(new_server):
    server = new_server(accounts=1, shards=1, config='[login]\nsession_idle_timeout = "2s"\n')
    account = server.accounts[0]
    kept, idle = Browser(server).sign_in(account, remember=True), Browser(server).sign_in(account)
    mail.wait_for(lambda: len(kept.do("GET", "/sessions")["items"]) == 1, "the end of the idle session")
    assert idle.user() is None


def test_web_and_mail_sessions_are_listed_and_ended_together(server, tenant):
    own, other = Browser(server).sign_in(tenant.ann), Browser(server).sign_in(tenant.ann)
    with log_in(dial(server, "imaps", timeout=10), "imap", tenant.ann) as imap:
        items = own.do("GET", "/sessions")["items"]
        assert [(item["listener"], item["current"]) for item in items] == [("web", True), ("web", False), ("imaps", False)]
        assert imap.goes_on("imap")
        [active] = own.do("GET", "/sessions?search=IMAP")["items"]
        assert active["active_ms"] > active["login_ms"]
        assert Browser(server).sign_in(tenant.bob).refusal("DELETE", f"/sessions/{items[1]['id']}")[0] == 404
        assert own.do("DELETE", f"/sessions?account={tenant.ann['username']}&others=true")["ended"] == 2
        assert imap.rest().startswith(b"* BYE")
    assert other.user() is None and own.user()
    server.command("session", "single", tenant.ann["address"], "yes")
    assert own.user()
    other.sign_in(tenant.ann)
    assert own.user() is None
    server.command("session", "end", other.do("GET", "/sessions")["items"][0]["id"])
    assert other.user() is None


def test_a_second_factor_is_due_and_its_guesses_are_limited(server, tenant):
    first = Browser(server).sign_in(tenant.ann)
    codes = add_second_factor(first, tenant.ann)
    assert first.user()
    browser = Browser(server).sign_in(tenant.ann, "second-factor-due")
    halfway = Browser(server, browser.cookie)
    assert browser.user() is None
    assert browser.refusal("POST", "/session/account", {"account": tenant.ann["username"]})[0] == 409
    assert browser.do("POST", "/session/second-factor", {"code": codes[0]})["state"] == "active"
    assert browser.user() and halfway.refusal("GET", "/session")[0] == 401
    thief = Browser(server, source="127.0.0.22").sign_in(tenant.ann, "second-factor-due")

    def guess(code):
        return thief.refusal("POST", "/session/second-factor", {"code": code}, node=server.nodes[0])

    answers = [guess(code) for code in [codes[0]] + ["00000x"] * 5]
    assert answers[0] == (422, "wrong-code") and set(answers) <= {(422, "wrong-code"), (429, "too-many-failures")}
    assert guess(codes[1]) == (429, "too-many-failures")


def bearer(server, secret):
    """Returns a function that makes a request with a token, and returns its status."""
    headers = {"authorization": f"Bearer {secret}", "x-requested-with": None}
    return lambda *request: Browser(server).ask(*request, headers=headers)[0]


def test_a_token_stays_within_its_scope(server, tenant):
    stranger, root = Tenant(server), tenant.create("root", role="operator")
    browser, proof = Browser(server).sign_in(root), {"current_password": root["password"]}

    def token(**scope):
        return bearer(server, browser.do("POST", "/api-tokens", {"name": "test", **scope, **proof})["secret"])

    rename = ("PATCH", path_of(tenant.ann), {"real_name": "Ann"})
    requests = [("GET", path_of(tenant.ann)), rename, ("GET", path_of(stranger.ann)),
                ("GET", f"/aliases?domain={tenant.name}"), ("GET", f"/accounts?domain={stranger.name}"),
                ("GET", "/status"), ("GET", "/metrics")]
    for scope, allowed in [({}, "1111111"), ({"read_only": True}, "1011111"), ({"areas": ["accounts"]}, "1110100"),
                           ({"areas": ["metrics"]}, "0000001"), ({"domain": tenant.name}, "1101000")]:
        ask = token(**scope)
        assert [ask(*request) for request in requests] == [200 if bit == "1" else 403 for bit in allowed], scope

    secret = browser.do("POST", "/api-tokens", {"name": "one domain", "domain": tenant.name, **proof})["secret"]
    for path in ("/accounts", "/domains", "/aliases", "/sessions", "/audit", "/traces", "/statistics"):
        _, response = network(server, None, "GET", f"/api/v1{path}", headers={"authorization": f"Bearer {secret}"})
        assert stranger.name not in json.dumps(response), path
    assert [bearer(server, secret)("POST", "/accounts", {"address": f"new@{of.name}"})
            for of in (tenant, stranger)] == [201, 403]
    assert bearer(server, secret)("PATCH", f"/domains/{tenant.name}", {"plan": "large"}) == 403

    everything = token()
    for request in [("POST", "/api-tokens", {"name": "more"}), ("PUT", path_of(tenant.ann, "/password"), {}),
                    ("POST", "/operators", {"username": "intruder"}), ("POST", "/cluster/tokens", {}),
                    ("PUT", path_of(tenant.ann, "/login-names/intruder"), {}),
                    ("POST", "/accounts", {"address": f"boss@{tenant.name}", "role": "operator"}),
                    ("PATCH", path_of(tenant.ann), {"role": "operator"})]:
        assert everything(*request) == 403, request
    console(server, "POST", "/operators", {"username": f"spare{tenant.name[:-5]}x"})
    console(server, "PATCH", path_of(root), {"role": "owner"})
    assert (everything("GET", "/status"), everything(*rename)) == (403, 403)


def test_tokens_are_shown_once_and_end(server, tenant):
    def create(*options):
        return json.loads(server.command("token", "create", tenant.admin["username"], "billing", *options, "--json").stdout)

    assert call(server, tenant.ann, "POST", "/api-tokens", {"name": "mine"})[0] == 403
    assert call(server, tenant.admin, "POST", "/api-tokens", {"name": "old", "expires_ms": 1})[1]["field"] == "expires_ms"
    brief, made = create("--expires", "2s"), create("--area", "accounts,aliases", "--read-only")
    ask = bearer(server, made["secret"])
    assert ask("GET", path_of(tenant.ann)) == 200
    assert bearer(server, made["secret"][:-1] + "x")("GET", "/me") == 401
    shown = server.command("token", "list").stdout + server.command("audit", "--json").stdout + server.log()
    assert made["token"]["id"] in shown and made["secret"][-20:] not in shown
    assert call(server, tenant.ann, "GET", "/api-tokens")[1]["items"] == []
    assert call(server, tenant.ann, "DELETE", f"/api-tokens/{made['token']['id']}")[0] == 404
    server.command("token", "revoke", made["token"]["id"])
    assert ask("GET", path_of(tenant.ann)) == 401
    mail.wait_for(lambda: bearer(server, brief["secret"])("GET", "/me") == 401, "the expiry")


def test_the_history_merges_equal_attempts_of_all_protocols(server, tenant):
    node, operator = server.nodes[0], console(server, "POST", "/operators", {"username": "historian"})
    for _ in range(3):
        mail.pop3(node, tenant.ann).quit()
    mail.imap(node, tenant.ann).logout()
    mail.submission(node, tenant.ann).quit()
    Browser(node, source="127.0.0.23").ask("POST", "/session", login(tenant.ann, password="wrong"))
    Browser(node).sign_in(tenant.ann)
    Browser(node).sign_in({"username": "historian", "password": operator["password"]})

    def history(name):
        items = json.loads(node.command("session", "history", name, "--json").stdout)
        return sorted((item["protocol"], item["result"], item["count"]) for item in items)

    wanted = [("imap", "success", 1), ("pop3", "success", 3), ("smtp", "success", 1), ("web", "success", 1),
              ("web", "wrong-password", 1)]
    mail.wait_for(lambda: history(tenant.ann["address"]) == wanted, "the history")
    mail.wait_for(lambda: history("historian") == [("web", "success", 1)], "the history of an operator")
    assert call(server, tenant.bob, "GET", path_of(tenant.ann, "/sign-ins"))[0] == 403


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_the_history_moves_with_its_account(server, tenant):
    node, ann = server.nodes[0], tenant.ann

    def history():
        return console(node, "GET", path_of(ann, "/sign-ins"))["items"]

    mail.pop3(node, ann).quit()
    before = mail.wait_for(history, "the history")
    other = 1 if console(node, "GET", path_of(ann))["shard"] != 1 else 2
    node.command("cluster", "migrate", ann["username"], "--to", str(other))
    assert (console(node, "GET", path_of(ann))["shard"], history()) == (other, before)
    mail.imap(node, ann).logout()
    mail.wait_for(lambda: [item["protocol"] for item in history()] == ["imap", "pop3"], "the next sign-in")


def test_a_link_leads_one_way_until_the_other_password_changes(server, tenant):
    ann, bob, links = tenant.ann, tenant.bob, path_of(tenant.ann, "/links")
    browser = Browser(server, source="127.0.0.24").sign_in(ann)
    to_ann, to_bob = [("POST", "/session/account", {"account": one["address"]}) for one in (ann, bob)]
    assert browser.refusal(*to_bob)[0] == 403
    assert browser.refusal("POST", links, login(bob, password="wrong")) == (422, "link-refused")
    assert call(server, tenant.admin, "POST", links, login(bob))[0] == 403
    browser.do("POST", links, login(bob))
    assert Browser(server).sign_in(bob).refusal(*to_ann)[0] == 403
    browser.do(*to_bob)
    assert browser.user() == bob["username"]
    assert browser.refusal("POST", path_of(bob, "/links"), login(ann)) == (403, "direct-sign-in-required")
    assert [item["via"] for item in call(server, ann, "GET", "/sessions")[1]["items"]] == [ann["username"]]
    console(server, "PATCH", path_of(bob), {"role": "domain-administrator"})
    assert browser.user() is None, "a link must not bring a role"
    browser.sign_in(ann)
    assert browser.refusal(*to_bob)[0] == 403
    server.command("linked-account", "add", ann["address"], bob["address"], input=bob["password"])
    browser.do(*to_bob)
    console(server, "PUT", path_of(bob, "/password"), {})
    assert browser.user() is None
    assert json.loads(server.command("linked-account", "list", ann["address"], "--json").stdout)["links"] == []


def test_neither_a_link_nor_the_shared_sign_in_avoids_a_second_factor(server, tenant):
    ann, bob, links = tenant.ann, tenant.bob, path_of(tenant.ann, "/links")
    codes = add_second_factor(Browser(server).sign_in(bob), bob)
    browser = Browser(server).sign_in(ann)
    assert browser.refusal("POST", links, login(bob)) == (422, "code-required")
    browser.do("POST", links, login(bob, code=codes[0]))
    to_bob = {"account": bob["username"]}
    assert browser.refusal("POST", "/session/account", to_bob) == (422, "code-required")
    # A thief of the first password could add a second factor of their own.
    add_second_factor(browser, ann)
    assert browser.refusal("POST", "/session/account", to_bob) == (422, "code-required")

    body = {"password": NEW_PASSWORD, "current_password": ann["password"]}
    name = browser.do("PUT", path_of(ann, "/shared-sign-in"), body)["shared_sign_in"]
    shared = Browser(server).sign_in({"username": name, "password": NEW_PASSWORD}, "account-choice-due")
    assert shared.user() is None
    for account in (ann, bob):
        assert shared.refusal("POST", "/session/account", {"account": account["username"]}) == (422, "code-required")
    shared.do("POST", "/session/account", to_bob | {"code": codes[1]})
    assert shared.user() == bob["username"]
    server.command("linked-account", "shared-sign-in", ann["address"], "--remove")
    assert shared.user() is None
    assert browser.do("DELETE", f"{links}/{bob['address']}")["links"] == []


@pytest.mark.tier("full", "cluster")
def test_killing_a_node_signs_nobody_out(cluster):
    tenant, victim = Tenant(cluster), cluster.nodes[0]
    browsers = [Browser(cluster, Browser(node).sign_in(tenant.ann).cookie) for node in cluster.nodes]
    victim.kill()
    for browser in browsers:
        for node in cluster.nodes[1:]:
            def status():
                found = browser.ask("GET", "/me", node=node)[0]
                assert found in (200, 503), "an election may delay a request, but must not sign out"
                return found == 200
            mail.wait_for(status, "the session on a surviving node")
    victim.start()
    for browser in browsers:
        mail.wait_for(lambda: browser.ask("GET", "/me", node=victim)[0] == 200, "the session on the restarted node")
