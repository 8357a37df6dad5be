"""Tests second factors, app passwords, single-use links, welcome mail and the first start.

Codes come from pyotp, and every link is taken from a message that was read over IMAP.
"""

import email
import email.policy
import http.client
import imaplib
import json
import poplib
import re
import smtplib
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import pyotp
import pytest

import mail
from api import local, network
from nodes import IO, PROGRAM, Node, Server
from tenants import Tenant, call, console
from test_sessions import assert_ended, assert_open, everywhere

pytestmark = pytest.mark.tier("default", "three_nodes", "five_nodes", "any_driver")

PHRASE = "violet otter on a ladder"
CLIENTS = {"imap": mail.imap, "pop3": mail.pop3, "submission": mail.submission}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    config = "[login]\nfailure_delay = 0\nfailures_per_address = 100000\n[public]\nhostname = 'mail.example.net'\n"
    made = Server(tmp_path_factory.mktemp("credentials"), accounts=1, shards=1, config=config).start()
    yield made
    made.stop()


@pytest.fixture
def tenant(server):
    return Tenant(server)


class Browser:
    """A web session."""

    def __init__(self, server, account):
        self.server, self.cookie = server, ""
        body = {"username": account["username"], "password": account["password"]}
        self.state = self.call("POST", "/session", body)[1].get("state")

    def call(self, method, path, body=None):
        connection = http.client.HTTPSConnection(*self.server.address("https"), context=self.server.tls(), timeout=60)
        headers = {"cookie": self.cookie, "x-requested-with": "estafette", "content-type": "application/json"}
        connection.request(method, f"/api/v1{path}", None if body is None else json.dumps(body), headers)
        response = connection.getresponse()
        self.cookie = response.getheader("set-cookie", self.cookie).split(";")[0]
        return response.status, json.loads(response.read())

    def code(self, code):
        return self.call("POST", "/session/second-factor", {"code": code})[0] == 200


def public(server, path, **body):
    return network(server, None, "POST", f"/api/v1{path}", body)


def error(response):
    return response[0], response[1].get("code")


def cli(server, *arguments, input=None):
    return json.loads(server.command(*arguments, "--json", input=input).stdout)


def at(account, rest):
    return f"/accounts/{account['username']}/{rest}"


def accepted(server, account):
    """Returns the protocols that accept a login."""
    found = {"http"} if call(server, account, "GET", "/me")[0] == 200 else set()
    for name, connect in CLIENTS.items():
        try:
            client = connect(server, account)
        except (imaplib.IMAP4.error, poplib.error_proto, smtplib.SMTPAuthenticationError):
            continue
        found.add(name)
        client.logout() if name == "imap" else client.quit()
    return found


def app_password(server, account, name="phone", protocols="imap,pop3,submission"):
    made = cli(server, "account", "app-password", "create", account["username"], name, "--protocols", protocols)
    return account | {"password": made["password"], "id": made["app_password"]["id"]}


def enable(server, account):
    """Switches the second factor on. Returns an unused TOTP code and the recovery codes."""
    new = cli(server, "account", "second-factor", "secret", account["username"])
    totp, now = pyotp.parse_uri(new["uri"]), time.time()
    assert (totp.name, totp.issuer) == (account["address"], "mail.example.net")
    done = cli(server, "account", "second-factor", "enable", account["username"], totp.at(now), input=new["secret"])
    return totp.at(now + 30), done["recovery_codes"]


def messages(server, reader, count):
    """Waits until the inbox has `count` messages, and returns them."""
    with mail.imap(server, reader) as client:
        found = mail.wait_for(lambda: (bodies := mail.bodies(client))[count - 1:] and bodies, "the message")
    return [email.message_from_bytes(body, policy=email.policy.default) for body in found]


def token_in(message, page):
    return re.search(rf"^https://mail\.example\.net/{page}#(\S+)", message.get_content(), re.M)[1]


def with_recovery_address(server, tenant):
    """Makes Bob's address the recovery address of Ann."""
    assert call(server, tenant.ann, "PUT", at(tenant.ann, "recovery-address"), {"address": tenant.bob["address"]})[0] == 200
    token = token_in(messages(server, tenant.bob, 1)[0], "confirm")
    assert error(public(server, "/single-use-links/password", token=token, password=PHRASE)) == (422, "invalid-link")
    server.command("account", "recovery-address", "confirm", input=f"https://mail.example.net/confirm#{token}")


@pytest.mark.parametrize("password, code", [
    ("abc123", "password-too-short"), ("onlyletters", "password-no-digit"), ("8675309-555", "password-no-letter"),
    ("Password1", "password-common"), ("passwordpassword", "password-predictable"), (PHRASE, None),
])
def test_each_refusal_of_a_password_names_its_rule(server, password, code):
    assert local(server, "PUT", f"/api/v1{at(server.accounts[0], 'password')}", {"password": password})[1].get("code") == code


def test_with_a_second_factor_only_app_passwords_work(server, tenant):
    phone, reader = app_password(server, tenant.ann), app_password(server, tenant.ann, "script", "http,pop3")
    assert accepted(server, tenant.ann) == {*CLIENTS, "http"}, "and the password is now in the cache"
    old, new = everywhere(server, tenant.ann), everywhere(server, phone)
    enable(server, tenant.ann)
    assert_ended(old, "Password changed")
    assert_open(new)
    assert [accepted(server, login) for login in (tenant.ann, phone, reader)] == [set(), set(CLIENTS), {"http", "pop3"}]
    assert (Browser(server, tenant.ann).state, Browser(server, reader).state) == ("second-factor-due", None)
    server.command("account", "second-factor", "reset", tenant.ann["username"])
    assert accepted(server, tenant.ann) == {*CLIENTS, "http"}


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_revoking_an_app_password_ends_only_its_sessions(server, tenant):
    phone, tablet = app_password(server, tenant.ann), app_password(server, tenant.ann, "tablet")
    app_password(server, tenant.ann, "unused")
    ending, others = everywhere(server, phone), everywhere(server, tablet) + everywhere(server, tenant.ann)
    assert call(server, tenant.admin, "DELETE", at(tenant.ann, f"app-passwords/{phone['id']}"))[0] == 200
    assert_ended(ending, "Password changed")
    assert_open(others)
    assert accepted(server, phone) == set()

    def used():
        return {item["name"]: bool(item["last_used_ms"]) for item in console(server, "GET", at(tenant.ann, "app-passwords"))["items"]}
    mail.wait_for(lambda: used() == {"tablet": True, "unused": False}, "the record of the use")
    server.command("account", "password", tenant.ann["username"])
    assert accepted(server, tablet) == set(), "an administrator's reset takes the account back"


def test_an_app_password_reaches_neither_administration_nor_credentials(server, tenant):
    script = app_password(server, tenant.admin, protocols="http")
    assert call(server, script, "GET", "/me")[0] == 200
    for method, path, body in [
        ("GET", f"/domains/{tenant.name}", None), ("POST", "/accounts", {"address": f"new@{tenant.name}"}),
        ("PUT", at(tenant.ann, "password"), {}), ("PUT", at(script, "password"), {}), ("GET", at(script, "credentials"), None),
        ("POST", at(script, "app-passwords"), {"name": "more"}), ("POST", at(script, "second-factor/reset"), {}),
    ]:
        assert call(server, script, method, path, body)[0] == 403, path


def test_a_code_works_once_in_the_cluster(server, tenant):
    code, recovery_codes = enable(server, tenant.ann)
    for once in (code, recovery_codes[0].upper()):
        browsers = [Browser(node, tenant.ann) for node in server.nodes for _ in range(2)]
        with ThreadPoolExecutor(len(browsers)) as pool:
            assert sum(pool.map(lambda browser: browser.code(once), browsers)) == 1
    assert cli(server, "account", "credentials", tenant.ann["username"])["recovery_codes"] == 9
    fresh = cli(server, "account", "second-factor", "recovery-codes", tenant.ann["username"])["recovery_codes"]
    assert [Browser(server, tenant.ann).code(code) for code in (recovery_codes[1], fresh[1])] == [False, True]


def test_a_session_needs_the_password_to_change_credentials(server, tenant):
    here, elsewhere = Browser(server, tenant.ann), Browser(server, tenant.ann)
    secret = here.call("POST", at(tenant.ann, "second-factor/secret"))[1]["secret"]
    for method, path, body in [
        ("PUT", "password", {"password": PHRASE}), ("PUT", "recovery-address", {"address": "ann@example.org"}),
        ("PUT", "second-factor", {"secret": secret, "code": pyotp.TOTP(secret).now()}), ("POST", "second-factor/reset", {}),
        ("POST", "second-factor/recovery-codes", {}), ("POST", "app-passwords", {"name": "phone"}),
    ]:
        assert error(here.call(method, at(tenant.ann, path), body)) == (422, "current-password-required")
        assert error(here.call(method, at(tenant.ann, path), body | {"current_password": "x"})) == (422, "wrong-password")
    assert here.call("DELETE", at(tenant.ann, "password"))[0] == 422
    assert here.call("POST", at(tenant.ann, "invitation"), {})[0] == 403
    proof = {"current_password": tenant.ann["password"]}
    assert error(here.call("PUT", at(tenant.ann, "second-factor"), {"secret": secret, "code": "12345"} | proof)) == (422, "wrong-code")
    assert here.call("PUT", at(tenant.ann, "password"), {"password": PHRASE} | proof)[0] == 200
    assert (here.call("GET", "/me")[0], elsewhere.call("GET", "/me")[0]) == (200, 401)


def test_an_administrator_revokes_credentials_but_adds_none(server, tenant):
    secret = pyotp.random_base32()
    for method, path, body in [
        ("PUT", "second-factor", {"secret": secret, "code": pyotp.TOTP(secret).now()}), ("POST", "app-passwords", {"name": "x"}),
        ("POST", "second-factor/recovery-codes", {}), ("PUT", "recovery-address", {"address": "admin@example.org"}),
    ]:
        assert call(server, tenant.admin, method, at(tenant.ann, path), body)[0] == 403
    with_recovery_address(server, tenant)
    enable(server, tenant.ann)
    assert call(server, tenant.bob, "POST", at(tenant.ann, "second-factor/reset"), {})[0] == 403
    assert call(server, tenant.admin, "POST", at(tenant.ann, "second-factor/reset"), {})[1]["second_factor_ms"] is None
    assert call(server, tenant.admin, "PUT", at(tenant.ann, "recovery-address"), {"address": None})[1]["recovery_address"] is None


def test_a_hosted_recovery_address_lapses_with_its_account(server, tenant):
    with_recovery_address(server, tenant)
    server.command("account", "delete", tenant.bob["username"], "--confirm", tenant.bob["username"])
    tenant.bob = tenant.create("bob")
    assert cli(server, "account", "credentials", tenant.ann["username"])["recovery_address"] is None
    assert public(server, "/password-reset", login=tenant.ann["address"]) == (202, {})
    # The first message to the new holder is the request for a new confirmation, and not a reset link.
    with_recovery_address(server, tenant)


def test_a_forgotten_password_is_replaced_once_and_with_the_second_factor(server, tenant):
    with_recovery_address(server, tenant)
    phone, (code, _) = app_password(server, tenant.ann), enable(server, tenant.ann)
    logins = (f"nobody@{tenant.name}", tenant.bob["address"], tenant.ann["address"])
    assert [public(server, "/password-reset", login=login) for login in logins] == [(202, {})] * 3
    token = token_in(messages(server, tenant.bob, 2)[1], "reset")
    assert public(server, "/single-use-links/inspect", token=token)[1]["second_factor"]

    def redeem(**body):
        return error(public(server, "/single-use-links/password", token=token, **body))
    assert redeem(password=PHRASE) == (422, "wrong-code")
    assert redeem(password="short", code=code) == (422, "password-too-short")
    assert redeem(password=PHRASE, code=code) == (200, None)
    assert redeem(password=PHRASE, code=code) == (422, "invalid-link")
    assert Browser(server, tenant.ann | {"password": PHRASE}).state == "second-factor-due"
    assert accepted(server, phone) == set()
    written = json.dumps(console(server, "GET", "/audit")) + "".join(node.whole_log() for node in server.nodes)
    assert "account.password.link" in written and token not in written and phone["password"] not in written


def test_an_invitation_takes_the_place_of_a_password(server, tenant):
    address, onboarding = f"new@{tenant.name}", {"invite": True, "welcome": True, "send_to": tenant.bob["address"]}
    made = call(server, tenant.admin, "POST", "/accounts", {"address": address, "onboarding": onboarding})[1]
    assert (made["password"], made["account"]["has_password"], made["onboarding"]["invitation_url"]) == (None, False, None)
    token = token_in(messages(server, tenant.bob, 1)[0], "reset")

    def redeem(number):
        return public(server, "/single-use-links/password", token=token, password=f"{PHRASE} {number}", keep_address=True)[0]
    with ThreadPoolExecutor(4) as pool:
        statuses = list(pool.map(redeem, range(4)))
    assert sorted(statuses) == [200, 422, 422, 422]
    [welcome] = messages(server, {"username": address, "password": f"{PHRASE} {statuses.index(200)}"}, 1)
    for part in ("IMAP  mail.example.net  port 993", "port 465", made["account"]["username"], "https://mail.example.net/"):
        assert part in welcome.get_content()
    assert "#" not in welcome.get_content() and "{" not in welcome.get_content()
    assert cli(server, "account", "credentials", address)["recovery_address"] == tenant.bob["address"]


def test_an_invitation_can_be_handed_over_replaced_and_revoked(server, tenant):
    made = cli(server, "domain", "create", f"other-{tenant.name}", "--plan", "large", "--invite")
    username = made["administrator"]["username"]
    urls = [made["onboarding"]["invitation_url"], cli(server, "account", "invite", username)["url"]]

    def valid():
        return [public(server, "/single-use-links/inspect", token=url.split("#")[1])[0] == 200 for url in urls]
    assert valid() == [False, True]
    assert server.command("account", "invite", username).stdout.splitlines()[1].startswith("https://")
    assert len(server.command("account", "create", f"new@other-{tenant.name}", "--invite").stdout.splitlines()) == 2
    server.command("account", "invite", username, "--revoke")
    assert valid() == [False, False]


def test_the_settings_are_sent_in_the_accounts_language_and_not_without_limit(server, tenant):
    console(server, "PATCH", f"/domains/{tenant.name}/sending", {"language": "fr"})
    server.command("account", "send-settings", tenant.ann["username"], "--to", tenant.bob["address"])
    [message] = messages(server, tenant.bob, 1)
    assert message["subject"] == f"Votre compte de messagerie {tenant.ann['address']}"
    assert "port 993" in message.get_content() and "{" not in message.get_content()
    # Twice the limit, because a counting window may end meanwhile.
    assert any(error(call(server.nodes[0], tenant.ann, "POST", at(tenant.ann, "welcome"), {})) == (429, "too-many-mails") for _ in range(21))


def test_the_listeners_of_a_node_share_the_limit_on_mails(server, tenant):
    node, path = server.nodes[0], at(tenant.ann, "welcome")
    browser = Browser(node, tenant.ann)
    # HTTPS is tried twice after a refusal on HTTP, because a counting window may end in between.
    refused = (None for _ in range(30) if call(node, tenant.ann, "POST", path, {})[0] == 429)
    assert any(error(browser.call("POST", path, {})) == (429, "too-many-mails") for _ in zip(range(2), refused))


def test_a_temporary_password_must_be_replaced(server, tenant):
    ann = tenant.ann | cli(server, "account", "password", tenant.ann["username"], "--must-change")
    browser, proof = Browser(server, ann), {"current_password": ann["password"]}
    assert browser.state == "must-change-password"
    assert error(browser.call("GET", at(ann, "auto-replies"))) == (401, "must-change-password")
    assert call(server, ann, "GET", at(ann, "auto-replies"))[1]["code"] == "must-change-password"
    assert error(browser.call("PUT", at(ann, "password"), {"password": ann["password"]} | proof)) == (422, "password-unchanged")
    assert browser.call("PUT", at(ann, "password"), {"password": PHRASE} | proof)[0] == 200
    assert browser.call("GET", at(ann, "auto-replies"))[0] == 200


def test_a_role_can_be_required_to_use_a_second_factor(server, tenant):
    server.command("operator", "require-second-factor", "domain-administrator")
    try:
        browser, secret, path = Browser(server, tenant.admin), pyotp.random_base32(), f"/domains/{tenant.name}"
        assert (browser.state, Browser(server, tenant.ann).state) == ("must-set-up-second-factor", "active")
        assert {browser.call("GET", path)[0], call(server, tenant.admin, "GET", path)[0]} <= {401, 403}
        body = {"secret": secret, "code": pyotp.TOTP(secret).now(), "current_password": tenant.admin["password"]}
        assert browser.call("PUT", at(tenant.admin, "second-factor"), body)[0] == 200
        assert browser.call("GET", path)[0] == 200
    finally:
        server.command("operator", "require-second-factor", "--none")


@pytest.mark.tier("full", "any_driver")
def test_the_first_start_prints_a_link_that_creates_the_operator(tmp_path):
    node = Node(tmp_path, shards=1)
    with open(node.log_file, "wb") as log:
        node.process = subprocess.Popen([PROGRAM, "serve", "--data", node.data, "--config", node.config_file, "--io", IO], stdout=log, stderr=log)
    try:
        token = mail.wait_for(lambda: re.search(r"/setup#(\S+)\n", node.whole_log()), "the link", 60)[1]
        node.ready = {"listeners": {"http": re.search(r"^  http +(\S+)", node.whole_log(), re.M)[1]}}
        assert cli(node, "operator", "list") == []
        assert public(node, "/single-use-links/setup", token=token, username="boss", password=PHRASE)[0] == 201
        assert error(public(node, "/single-use-links/setup", token=token, username="more", password=PHRASE)) == (422, "invalid-link")
        boss = {"username": "boss", "password": PHRASE}
        assert (call(node, boss, "GET", "/plans")[0], call(node, boss, "POST", "/setup-link")[0]) == (200, 403)
        assert "/setup#" in cli(node, "operator", "setup-link")["url"]
        assert any(public(node, "/password-reset", login="nobody")[0] == 429 for _ in range(41))
    finally:
        node.stop()
