"""Tests OpenID Connect and logins with access tokens against oidc-provider."""

import http.client
import json
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import parse_qsl, urlsplit

import pytest

import mail
from api import local, metrics, network
from backups import Repository
from conftest import Server, needs
from identity_provider import Issuer, Providers, base64url
from programs import fixture_needs
from tenants import Tenant, call, console, home
from test_credentials import Browser, accepted, app_password, cli, enable, error
from test_programs import run, server_at
from test_scram import ALL, Client, encode

pytestmark = pytest.mark.tier("full", "any_nodes", "any_driver")

LOGIN = "[login]\nscram = true\nfailure_delay = 0\nfailures_per_address = {}\n[public]\nhostname = 'mail.example.net'\n"
# The interval at which a node asks a provider for its keys at most.
RETRY_SECONDS = 10


@pytest.fixture(scope="module")
@fixture_needs("node", "openssl")
def providers(tmp_path_factory):
    made = Providers(tmp_path_factory.mktemp("provider"))
    yield made
    made.stop()


@pytest.fixture(scope="module")
def server(tmp_path_factory, providers):
    made = Server(tmp_path_factory.mktemp("oidc"), accounts=1, shards=1, config=LOGIN.format(100000) + providers.egress).start()
    yield made
    made.stop()


def change(server, method, path, body=None):
    """Makes a change, and waits until every node has it."""
    response = console(server, method, path, body)
    for node in server.nodes:
        console(node, "GET", "/plans")
    return response


class Company(Tenant):
    """A customer with an issuer of its own, at which ann is bound to the subject `ann`."""

    def __init__(self, server, providers):
        super().__init__(server)
        self.issuer, self.path = Issuer(providers), f"/customers/{self.name}/oidc"
        self.admin["address"] = console(server, "GET", home(self.admin))["addresses"][0]["address"]
        self.configure(**self.issuer.settings)
        change(server, "PUT", f"{home(self.ann)}/oidc", {"subject": "ann"})

    def configure(self, **settings):
        return change(self.server, "PATCH", self.path, settings)


@pytest.fixture
def company(server, providers):
    return Company(server, providers)


class Visitor:
    """A browser, whose every request may reach another node."""

    def __init__(self, server, host="mail.example.net"):
        self.server, self.host, self.cookies = server, host, {}

    def call(self, method, path, body=None):
        connection = http.client.HTTPSConnection(*self.server.address("https"), context=self.server.tls(), timeout=60)
        headers = {"host": self.host, "origin": f"https://{self.host}", "cookie": "; ".join(self.cookies.values()),
                   "x-requested-with": "estafette", "content-type": "application/json"}
        connection.request(method, f"/api/v1{path}", None if body is None else json.dumps(body), headers)
        response = connection.getresponse()
        self.cookies |= {one.split("=")[0]: one.split(";")[0] for one in response.headers.get_all("set-cookie", [])}
        return response.status, json.loads(response.read())

    def start(self, **body):
        status, response = self.call("POST", "/session/oidc/start", body)
        assert status == 200, response
        return response["url"]

    def finish(self, callback):
        return self.call("POST", "/session/oidc/finish", callback)

    def sign_in(self, issuer, login, **body):
        return self.finish(issuer.authorize(self.start(**body), login))


def authenticate(client, name, token, mechanism="OAUTHBEARER", answer="AQ=="):
    """Returns the error challenge, if there is one, and the last line."""
    start = f"user={name}" if mechanism == "XOAUTH2" else f"n,{name and 'a=' + name},"
    line = client.say(client.command.replace("SCRAM-SHA-256", mechanism).format(encode(f"{start}\1auth=Bearer {token}\1\1")))
    return (json.loads(client.challenge(line)), client.respond(answer)) if line.startswith(client.more) else (None, line)


def attempt(server, name, token, protocol="imap", **options):
    with Client(server, protocol) as client:
        return authenticate(client, name, token, **options)


def logs_in(server, name, token, protocol="imap", **options):
    with Client(server, protocol) as client:
        return authenticate(client, name, token, **options)[1].startswith(client.success)


def bearer(server, token, path="/api/v1/me", method="GET", host="mail.example.net"):
    return network(server, None, method, path, headers={"authorization": f"Bearer {token}", "host": host})


def diagnose(company, token=None):
    return console(company.server, "POST", f"{company.path}/test", {"token": token})


@pytest.mark.tier("default", "any_nodes", "any_driver")
def test_a_web_sign_in_binds_the_account_whose_tokens_then_open_every_protocol(server, company):
    bob, visitor = company.bob, Visitor(server)
    login = f"7:{bob['address']}"
    tokens = [company.issuer.tokens(login, form)["access_token"] for form in ("urn:jwt", "urn:opaque")]
    assert not logs_in(server, bob["address"], tokens[0]), "this token has a subject, and no address"
    status, session = visitor.sign_in(company.issuer, login, username=bob["address"])
    assert (status, session["username"], session["state"], session["method"]) == (200, bob["username"], "active", "openid")
    assert visitor.call("GET", f"{home(bob)}/oidc")[1]["binding"]["subject"] == login
    for protocol in ALL:
        for token, mechanism in zip(tokens, ("OAUTHBEARER", "XOAUTH2")):
            assert logs_in(server, bob["address"], token, protocol, mechanism=mechanism), (protocol, mechanism)
    assert logs_in(server, "", tokens[0]) and not logs_in(server, company.ann["address"], tokens[0])
    assert bearer(server, tokens[0])[1]["username"] == bob["username"]
    assert bearer(server, tokens[0], "/.well-known/jmap")[0] == 200 and bearer(server, tokens[0], "/dav/", "OPTIONS")[0] < 300
    assert error(bearer(server, tokens[0], f"/api/v1{home(bob)}/app-passwords")) == (403, "out-of-scope")


@pytest.mark.tier("default", "any_driver")
def test_other_tokens_are_refused_and_the_test_says_why(server, providers, company):
    issuer, name = company.issuer, company.ann["address"]
    good, opaque = issuer.tokens("ann"), issuer.tokens("ann", "urn:opaque")
    header, claims, signature = good["access_token"].split(".")
    for problem, token in [
        ("expired", issuer.sign("ann", exp=int(time.time()) - 120)),
        ("issuer", Issuer(providers).tokens("ann")["access_token"]),
        ("audience", issuer.tokens("ann", "urn:jwt:other")["access_token"]),
        ("audience", issuer.tokens("ann", "urn:opaque:other")["access_token"]),
        ("signature", issuer.sign("ann", "ES256", "stranger", header={"kid": "ES256"})),
        ("signature", f"{header}.{issuer.sign('ann').split('.')[1]}.{signature}"),
        *(("signature", f"{base64url(json.dumps({'alg': alg}).encode())}.{claims}.") for alg in ("none", "HS256")),
        ("type", good["id_token"]),
        ("type", opaque["refresh_token"]),
        ("inactive", "x" * 43),
        ("no-account", issuer.sign("nobody", email=company.bob["address"], email_verified=False)),
    ]:
        challenge, line = attempt(server, name, token, answer="")
        assert challenge["status"] == "invalid_token" and line.startswith("a NO [AUTHENTICATIONFAILED]"), problem
        assert bearer(server, token)[0] == 401, problem
        assert diagnose(company, token)["problem"] == problem
    for alg, key in [("RS256", None), ("PS256", "RS256"), ("ES256", None), ("EdDSA", None)]:
        assert logs_in(server, name, issuer.sign("ann", alg, key, padding="x" * 5000)), alg
    assert not logs_in(server, name, issuer.sign("ann", header={"crit": ["x"], "x": 1}))
    company.configure(token_scope="imap")
    assert not logs_in(server, name, good["access_token"]) and logs_in(server, name, issuer.sign("ann", scope="a imap"))


def test_a_provider_vouches_only_for_its_customer_and_sees_no_other_token(server, providers, company):
    other, boss = Company(server, providers), company.create("boss", role="operator")
    for victim in (other.bob, boss):
        token = company.issuer.sign("x", email=victim["address"], email_verified=True)
        assert not logs_in(server, victim["address"], token) and bearer(server, token)[0] == 401
        refused = Visitor(server).sign_in(company.issuer, f"x:{victim['address']}", username=company.ann["address"])
        assert error(refused) == (403, "oidc-no-account")
    # Both customers have a subject `ann`.
    assert not logs_in(server, other.ann["address"], company.issuer.sign("ann"))
    token = company.issuer.tokens("ann", "urn:opaque")["access_token"]
    assert logs_in(server, company.ann["username"], token) and bearer(server, token)[0] == 401
    assert not logs_in(server, boss["address"], token + "x")
    assert (company.issuer.requests("/token/introspection"), other.issuer.requests("/token/introspection")) == (1, 0)
    assert call(server, company.admin, "PUT", f"{home(boss)}/oidc", {"subject": "x"})[0] == 403


def test_a_customer_that_copies_an_issuer_captures_no_token(server, providers, company):
    issuer, other = company.issuer, Company(server, providers)
    assert logs_in(server, "", issuer.sign("bob", email=company.bob["address"], email_verified=True))
    other.configure(**issuer.settings, trusted_claim="nickname")
    for account, subject in (other.ann, "new"), (other.bob, "bob"):
        change(server, "PUT", f"{home(account)}/oidc", {"subject": subject})
    assert not logs_in(server, "", issuer.sign("new"))
    assert not logs_in(server, "", issuer.sign("new", nickname=other.ann["username"]))
    assert logs_in(server, company.ann["address"], issuer.sign("ann"))
    # The binding that a sign-in has made outranks that of an administrator.
    change(server, "PATCH", home(other.bob), {"disabled": True})
    assert logs_in(server, "", issuer.sign("bob"))


def test_a_refusal_does_not_tell_whether_the_account_exists(server, company):
    names = (company.ann["address"], company.bob["address"], f"nobody@{company.name}")
    for token in ("", "short", "x" * 43, company.issuer.sign("stranger")):
        for protocol in ALL:
            assert len({str(attempt(server, name, token, protocol)) for name in names}) == 1, (token, protocol)
    assert attempt(server, names[2], "")[0]["openid-configuration"].startswith(company.issuer.url)
    assert len({str(Visitor(server).call("POST", "/session/oidc/provider", {"username": name})) for name in names}) == 1


def test_a_binding_follows_the_subject_until_it_is_removed(server, company):
    bob, issuer = company.bob, company.issuer
    first, second = (issuer.sign(sub, email=bob["address"], email_verified="true") for sub in ("first", "second"))
    console(server, "PUT", f"{home(bob)}/addresses/sales")
    assert not logs_in(server, "", issuer.sign("left", email=f"sales@{company.name}", email_verified=True))
    with Client(server) as client:
        assert authenticate(client, bob["address"], first)[1].startswith("a OK")
        visitor = Visitor(server)
        assert visitor.sign_in(issuer, "first", username=bob["address"])[0] == 200
        assert not logs_in(server, bob["address"], second)
        assert cli(server, "oidc", "binding", bob["address"])["binding"]["subject"] == "first"
        assert call(server, bob, "DELETE", f"{home(bob)}/oidc")[0] == 403
        assert call(server, company.admin, "DELETE", f"{home(bob)}/oidc")[0] == 200
        assert client.read_until("").startswith("* BYE") and visitor.call("GET", "/me")[0] == 401
    assert not logs_in(server, bob["address"], second), "this token is older than the unbinding"
    second = issuer.sign("second", email=bob["address"], email_verified=True, iat=int(time.time()) + 30)
    assert logs_in(server, bob["address"], second)
    change(server, "PATCH", home(bob), {"disabled": True})
    assert "CONTACTADMIN" in attempt(server, bob["address"], second)[1]
    console(server, "POST", f"{home(bob)}/take-back")
    assert console(server, "GET", f"{home(bob)}/oidc")["binding"] is None
    assert not logs_in(server, "", issuer.sign("upn", upn=company.admin["address"]))
    company.configure(trusted_claim="upn")
    assert logs_in(server, "", issuer.sign("upn", upn=company.admin["address"]))


def test_a_flow_belongs_to_one_browser_and_one_provider(server, providers, company):
    name, issuer, visitor = company.ann["address"], company.issuer, Visitor(server)
    callback = issuer.authorize(visitor.start(username=name), "ann")
    victim = Visitor(server)
    assert error(victim.finish(callback)) == (422, "oidc-unknown-flow")
    state = dict(parse_qsl(urlsplit(victim.start(username=name)).query))["state"]
    assert error(victim.finish(callback)) == (422, "oidc-unknown-flow")
    # The code of another flow fails PKCE.
    assert error(victim.finish(callback | {"state": state})) == (403, "oidc-refused")
    # A provider that has passed the browser on to another one does not get that one's code.
    other = Company(server, providers)
    state = dict(parse_qsl(urlsplit(victim.start(username=other.ann["address"])).query))["state"]
    assert error(victim.finish(callback | {"state": state, "iss": other.issuer.url})) == (422, "oidc-unknown-flow")
    assert other.issuer.requests("/token") == 0
    url = visitor.start(username=name)
    assert error(visitor.finish(issuer.authorize(url.replace("nonce=", "nonce=x"), "ann"))) == (403, "oidc-refused")
    callback, cookies = issuer.authorize(url, "ann"), dict(visitor.cookies)
    assert error(visitor.finish(callback | {"iss": other.issuer.url})) == (403, "oidc-refused")
    assert visitor.finish(callback)[0] == 200
    victim.cookies = cookies
    assert error(victim.finish(callback)) == (403, "oidc-refused")


def test_the_second_factor_is_asked_on_the_web_and_a_confirmation_needs_the_same_person(server, company):
    ann, issuer, visitor = company.ann, company.issuer, Visitor(server)
    code, _ = enable(server, ann)
    assert visitor.sign_in(issuer, "ann", username=ann["address"])[1]["state"] == "second-factor-due"
    assert visitor.call("GET", "/me")[0] == 401 and visitor.sign_in(issuer, "ann", confirm=True)[0] == 409
    assert visitor.call("POST", "/session/second-factor", {"code": code})[1]["state"] == "active"
    assert error(visitor.sign_in(issuer, f"7:{company.bob['address']}", confirm=True)) == (403, "oidc-other-account")
    assert visitor.sign_in(issuer, "ann", confirm=True)[1]["state"] == "active"
    assert logs_in(server, ann["address"], issuer.sign("ann"))


def test_a_provider_reaches_no_linked_account(server, company):
    bob, stranger, visitor = company.bob, Tenant(server).ann, Visitor(server)
    link = {"username": stranger["username"], "password": stranger["password"]}
    assert call(server, bob, "POST", f"{home(bob)}/links", link)[0] == 200
    assert call(server, company.admin, "PUT", f"{home(bob)}/oidc", {"subject": "spy"})[0] == 200
    assert visitor.sign_in(company.issuer, "spy", username=bob["address"])[0] == 200
    assert visitor.call("POST", "/session/account", {"account": stranger["username"]})[0] == 403
    assert error(call(server, bob, "POST", f"{home(bob)}/links", link)) == (422, "no-account-links")


def test_a_new_binding_is_announced_with_its_author(new_server, providers):
    config = LOGIN.format(100000).replace("[login]", "[login]\nannounce_changes = true")
    server = new_server(accounts=1, shards=1, config=config + providers.egress)
    company = Company(server, providers)
    assert logs_in(server, "", company.issuer.sign("7", email=company.bob["address"], email_verified=True))
    for account, author in [(company.ann, b"by an administrator"), (company.bob, b"from 127.0.0.1")]:
        with mail.imap(server, account) as client:
            [notice] = mail.wait_for(lambda: mail.bodies(client), "the notice")
            assert b"An identity at the single sign-on provider" in notice and author in notice


def test_the_provider_lifts_the_limits_of_a_sign_in_link(server, company):
    visitor, url = Visitor(server), change(server, "POST", f"{home(company.ann)}/sign-in-link")["url"]
    assert visitor.call("POST", "/session/link", {"token": url.split("#")[1]})[1]["method"] == "link"
    assert visitor.sign_in(company.issuer, "ann", confirm=True)[1]["method"] == "openid"
    assert visitor.call("GET", f"{home(company.ann)}/mailboxes")[0] == 200


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_a_restore_revives_no_binding_or_provider_that_was_replaced(new_server, providers, tmp_path):
    server = new_server(accounts=1, shards=1, config=LOGIN.format(1000) + providers.egress)
    company, repository, node = Company(server, providers), Repository(tmp_path), server.nodes[0]
    first, ann, bob = company.issuer, company.ann, company.bob
    change(server, "PUT", f"{home(bob)}/oidc", {"subject": "bob"})
    repository(node, "create")
    change(server, "PUT", f"{home(bob)}/oidc", {"subject": "new"})

    def purge_and_restore():
        node.command("domain", "delete", company.name, "--confirm", company.name, "--purge")
        return json.dumps(repository(node, "restore", "--customer", company.name)["left_out"])

    assert "the single sign-on binding" in purge_and_restore()
    assert logs_in(node, ann["address"], first.sign("ann")) and not logs_in(node, bob["address"], first.sign("bob"))
    company.configure(**Issuer(providers).settings)
    assert "the identity provider" in purge_and_restore()
    assert not logs_in(node, ann["address"], first.sign("ann"))


def test_a_domains_own_host_name_chooses_its_provider(server, company):
    host, plain = f"mail.{company.name}", Tenant(server)
    change(server, "PATCH", f"/domains/{company.name}", {"manager_host": host})
    change(server, "PATCH", f"/domains/{plain.name}", {"imap_host": f"imap.{plain.name}"})
    visitor = Visitor(server, host)
    assert dict(parse_qsl(urlsplit(visitor.start()).query))["redirect_uri"] in console(server, "GET", company.path)["redirect_uris"]
    assert visitor.sign_in(company.issuer, "ann")[1]["username"] == company.ann["username"]
    assert bearer(server, company.issuer.tokens("ann", "urn:opaque")["access_token"], host=host)[0] == 200
    for name, is_offered in [(host, True), (f"imap.{plain.name}", False)]:
        with Client(server, "submission", name) as client:
            assert ("XOAUTH2" in client.offer) == is_offered


def test_a_requirement_stops_passwords_but_not_app_passwords_or_operators(server, company):
    ann, admin, boss = company.ann, company.admin, company.create("boss", role="operator")
    phone, browser, visitor = app_password(server, ann), Browser(server, ann), Visitor(server)
    refused = call(server, admin, "PATCH", company.path, {"required": True})
    assert (refused[1]["code"], refused[1]["field"]) == ("oidc-not-bound", "required")
    assert visitor.sign_in(company.issuer, f"1:{admin['address']}", username=admin["address"])[0] == 200
    with Client(server) as client:
        assert client.say(f'a LOGIN {ann["username"]} "{ann["password"]}"').startswith("a OK")
        assert visitor.call("PATCH", company.path, {"required": True})[0] == 200
        assert client.read_until("").startswith("* BYE")
    company.configure()
    assert accepted(server, ann) == set() and browser.call("GET", "/me")[0] == 401 and Browser(server, ann).state is None
    with Client(server) as client:
        assert client.login(ann) is not None, "SCRAM"
    assert accepted(server, phone) == {"imap", "pop3", "submission"} and logs_in(server, "", company.issuer.sign("ann"))
    assert Browser(server, boss).state == "active" and visitor.call("GET", "/me")[0] == 200
    change(server, "DELETE", company.path)
    assert Browser(server, ann).state == "active" and visitor.call("GET", "/me")[0] == 401
    assert browser.call("GET", "/me")[0] == 401, "a session that has ended stays so"


def test_a_password_in_place_of_a_token_works_and_stays_here(server, company):
    long = {"password": "violet-tractor-on-the-moon-7"}
    stranger = Tenant(server).create("x", **long) | long
    for account in (company.ann, app_password(server, company.ann), stranger):
        assert logs_in(server, account["address"], account["password"], mechanism="XOAUTH2")
    assert company.issuer.requests("/token/introspection") == 0


def test_the_servers_provider_is_for_bound_staff_and_optionally_for_customers(new_server, providers):
    server, issuer = new_server(accounts=1, shards=1, config=LOGIN.format(1000) + providers.egress), Issuer(providers)
    tenant = Tenant(server)
    boss, ann = tenant.create("boss", role="operator"), tenant.ann
    for protocol in ALL:
        with Client(server, protocol) as client:
            assert "OAUTH" not in client.offer
    change(server, "PATCH", "/oidc", issuer.settings | {"required": True})
    for account in (boss, ann):
        status, refused = Visitor(server).sign_in(issuer, f"1:{account['address']}")
        assert (status, refused["values"]) == (403, {"subject": f"1:{account['address']}"})
    cli(server, "oidc", "bind", boss["username"], "boss")
    assert Visitor(server).sign_in(issuer, "boss")[1]["username"] == boss["username"]
    token = issuer.tokens("boss", "urn:opaque")["access_token"]
    assert logs_in(server, boss["address"], token) and bearer(server, token, "/api/v1/domains")[0] == 403
    assert Browser(server, boss).state == Browser(server, ann).state == "active"
    change(server, "PATCH", "/oidc", {"covers_customers": True, "required": False})
    assert Visitor(server).sign_in(issuer, f"1:{ann['address']}")[1]["username"] == ann["username"]
    assert call(server, tenant.admin, "PUT", f"{home(tenant.bob)}/oidc", {"subject": "x"})[0] == 403
    # The customer could point its host name elsewhere, and collect the codes of others there.
    host = f"mail.{tenant.name}"
    change(server, "PATCH", f"/domains/{tenant.name}", {"manager_host": host})
    assert Visitor(server, host).sign_in(issuer, f"1:{ann['address']}")[0] == 200
    for name, login in [(host, "boss"), (host, f"2:{Tenant(server).ann['address']}"), ("former.test", "boss")]:
        assert error(Visitor(server, name).sign_in(issuer, login)) == (403, "oidc-foreign-host")
    # Its own provider ends the server's say over a customer.
    change(server, "PATCH", f"/customers/{tenant.name}/oidc", Issuer(providers).settings)
    assert error(Visitor(server).sign_in(issuer, f"1:{ann['address']}")) == (403, "oidc-no-account")


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_guessed_tokens_are_limited_and_expired_ones_are_not(new_server, providers):
    server = new_server(accounts=1, shards=1, config=LOGIN.format(3) + providers.egress)
    company, node = Company(server, providers), server.nodes[0]
    name, expired = company.ann["address"], company.issuer.sign("ann", exp=1)
    assert [bearer(node, expired)[0] for _ in range(5)] == [401] * 5
    lines = [attempt(node, name, f"{number:043}")[1] for number in range(5)]
    assert "[LIMIT]" in lines[-1] and company.issuer.requests("/token/introspection") == 3
    assert "rate_limited" in node.whole_log() and f"{1:043}" not in node.whole_log()


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_unknown_keys_cause_few_requests_and_a_new_key_is_found(server, company):
    issuer, name, node = company.issuer, company.ann["address"], server.nodes[0]
    tokens, began = [issuer.sign("ann", "ES256", f"unknown{number}") for number in range(20)], time.monotonic()
    assert not any(logs_in(node, name, token) for token in tokens)
    assert 1 <= issuer.requests("/jwks") <= 1 + (time.monotonic() - began) / RETRY_SECONDS
    token = issuer.sign("ann", "ES256", "new", publish=True)
    mail.wait_for(lambda: time.sleep(1) or logs_in(node, name, token), "the new key", 3 * RETRY_SECONDS)


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_a_silent_provider_defers_only_its_own_opaque_tokens(server, providers, company):
    issuer, name, node, other = company.issuer, company.ann["address"], server.nodes[0], Company(server, providers)
    token = other.issuer.tokens("ann", "urn:opaque")["access_token"]
    assert logs_in(node, name, issuer.sign("ann"))
    issuer.fail("silent")
    with ThreadPoolExecutor(40) as pool:
        waiting = [pool.submit(attempt, node, name, f"{number:043}", "submission") for number in range(40)]
        mail.wait_for(lambda: issuer.requests("/token/introspection") >= 32, "the customer's share")
        assert logs_in(node, other.ann["address"], token) and logs_in(node, name, issuer.sign("ann", jti="new"))
        assert issuer.requests("/token/introspection") == 32
        assert {(one.result()[0], one.result()[1][:4]) for one in waiting} == {(None, "454 ")}
    assert metrics(node)['estafette_openid_requests_total{endpoint="introspection",result="failed"}'] >= 40


def test_the_settings_are_checked_and_the_secret_stays_with_its_issuer(server, providers, company):
    customer, other = ["--customer", company.name], Issuer(providers)
    assert cli(server, "oidc", "test", *customer)["problem"] is None
    for body, code, field in [({"issuer": "http://id.test"}, "oidc-invalid-issuer", "issuer"),
                              ({"issuer": other.url}, "oidc-secret-needed", "client_secret"),
                              ({"client_id": ""}, "invalid-text", "client_id"),
                              ({"covers_customers": True}, "oidc-server-only", "covers_customers")]:
        _, refused = local(server, "PATCH", f"/api/v1{company.path}", body)
        assert (refused["code"], refused["field"]) == (code, field)
    shown = [console(server, "GET", path) for path in (company.path, f"/audit?domain={company.name}")]
    assert providers.secret not in json.dumps(shown) + server.command("store", "dump", "--account", company.ann["username"]).stdout
    secret = call(server, company.admin, "POST", "/api-tokens", {"name": "n"})[1]["secret"]
    assert error(bearer(server, secret, f"/api/v1{company.path}", "DELETE")) == (403, "out-of-scope")
    other.fail("down")
    for issuer, problem, detail in [(company.issuer.url, "client", "invalid_client"), (other.url, "unreachable", "503"),
                                    (company.issuer.url + "/", "configuration", "calls itself"),
                                    ("https://127.0.0.2:4443", "unreachable", "egress.allow_networks")]:
        cli(server, "oidc", "set", *customer, "--issuer", issuer, "--secret-stdin", input="wrong\n")
        done = server.command("oidc", "test", *customer, check=False)
        assert (done.returncode, diagnose(company)["problem"]) == (1, problem) and detail in done.stderr
    assert error(Visitor(server).call("POST", "/session/oidc/start", {"username": company.ann["address"]})) == (503, "oidc-unavailable")


def letter(account, subject):
    return f"From: {account['address']}\r\nTo: {account['address']}\r\nSubject: {subject}\r\n\r\ntext\r\n".encode()


def fails(*command, input=None):
    return subprocess.run(list(map(str, command)), input=input, capture_output=True, timeout=60).returncode != 0


@needs("curl")
def test_curl(server, company, tmp_path):
    address = company.ann["address"]
    (tmp_path / "message").write_bytes(letter(company.ann, "by curl"))
    send = ["--mail-from", address, "--mail-rcpt", address, "--upload-file", tmp_path / "message"]
    good, bad = (["curl", "-sS", "--cacert", server.ca, "--user", f"{address}:", "--oauth2-bearer", token]
                 for token in (company.issuer.tokens("ann")["access_token"], company.issuer.sign("ann", exp=1)))
    run(*good, f"smtps://{server_at(server.address('submissions'))}", *send)
    assert fails(*bad, f"smtps://{server_at(server.address('submissions'))}", *send)
    for url in (f"imaps://{server_at(server.address('imaps'))}/INBOX;MAILINDEX=1", f"pop3s://{server_at(server.address('pop3s'))}/1"):
        assert b"Subject: by curl" in run(*good, url) and fails(*bad, url)


@needs("msmtp")
@pytest.mark.parametrize("mechanism", ["oauthbearer", "xoauth2"])
def test_msmtp(server, company, tmp_path, mechanism):
    ann, (host, port), file = company.ann, server.address("submissions"), tmp_path / "token"
    command = ["msmtp", f"--host={host}", f"--port={port}", "--tls=on", "--tls-starttls=off", f"--tls-trust-file={server.ca}",
               f"--auth={mechanism}", f"--user={ann['address']}", f"--passwordeval=cat {file}", f"--from={ann['address']}", ann["address"]]
    file.write_text(company.issuer.sign("ann", exp=1) + "\n")
    assert fails(*command, input=letter(ann, "refused"))
    file.write_text(company.issuer.tokens("ann", "urn:opaque")["access_token"] + "\n")
    run(*command, input=letter(ann, "by msmtp"))
    with mail.imap(server, ann) as client:
        assert [b"Subject: by msmtp" in body for body in mail.wait_for(lambda: mail.bodies(client))] == [True]


@needs("mutt")
@pytest.mark.parametrize("mechanism", ["oauthbearer", "xoauth2"])
def test_mutt_sends_and_keeps_a_copy(server, company, tmp_path, mechanism):
    ann, token = company.ann, company.issuer.tokens("ann")["access_token"]
    (tmp_path / "muttrc").write_text(f"""
set from = "{ann['address']}"
set smtp_url = "smtps://{ann['username']}@{server_at(server.address('submissions'))}"
set record = "imaps://{ann['username']}@{server_at(server.address('imaps'))}/Sent"
set smtp_authenticators = {mechanism}
set imap_authenticators = {mechanism}
set smtp_oauth_refresh_command = "echo {token}"
set imap_oauth_refresh_command = "echo {token}"
set certificate_file = "{server.ca}"
set ssl_verify_host = no
""")
    run("mutt", "-n", "-F", tmp_path / "muttrc", "-s", "by mutt", ann["address"], input=b"text\n", environment={"HOME": str(tmp_path)})
    with mail.imap(server, ann) as client:
        for folder in ("INBOX", "Sent"):
            assert b"Subject: by mutt" in mail.wait_for(lambda: mail.bodies(client, folder))[0]


def test_a_team_mailbox_loses_its_binding_and_gets_none(server, company):
    bob = company.bob
    login = f"9:{bob['address']}"
    assert Visitor(server).sign_in(company.issuer, login, username=bob["address"])[0] == 200
    token = company.issuer.tokens(login, "urn:jwt")["access_token"]
    change(server, "PATCH", f"{home(bob)}/team", {"kind": "team"})
    assert not logs_in(server, bob["address"], token)
    assert Visitor(server).sign_in(company.issuer, login, username=bob["address"])[0] >= 400
    assert call(server, company.admin, "PUT", f"{home(bob)}/oidc", {"subject": "bob"})[0] >= 400
