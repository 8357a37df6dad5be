"""Tests who can use JMAP: credentials and their scopes, revocation, and requests from other sites."""

import http.client
import json
import os

import pyotp
import pytest

import mail
from jmap import CONFIG, USING, Jmap, basic, held, next_event
from nodes import Server
from tenants import Tenant, call, console

pytestmark = pytest.mark.tier("default", "any_nodes", "any_driver")

PAGE = {"x-requested-with": "estafette"}
ELSEWHERE = {"origin": "https://client.test", "sec-fetch-site": "cross-site"}
ECHO = json.dumps({"using": USING, "methodCalls": [["Core/echo", {}, "0"]]})


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    relay = '[relay]\nhost = "127.0.0.1:1"\n[limits]\n'
    made = Server(tmp_path_factory.mktemp("jmap-access"), accounts=1, shards=1, config=CONFIG + relay).start()
    yield made
    made.stop()


@pytest.fixture
def tenant(server):
    return Tenant(server)


def ask(server, headers, method="GET", path="/.well-known/jmap", body=None):
    connection = http.client.HTTPSConnection(*server.address("https"), context=server.tls(), timeout=60)
    connection.request(method, path, body, {"content-type": "application/json"} | headers)
    return connection.getresponse()


def token(server, account, **scope):
    status, made = call(server, account, "POST", "/api-tokens", {"name": "test", **scope})
    assert status == 201, made
    return {"authorization": f"Bearer {made['secret']}"}


def app_password(server, account, *protocols):
    body = {"name": os.urandom(4).hex(), "protocols": protocols or None}
    return basic(account | {"password": console(server, "POST", f"/accounts/{account['username']}/app-passwords", body)["password"]})


def cookie(server, account):
    login = json.dumps({"username": account["username"], "password": account["password"]})
    return {"cookie": ask(server, PAGE, "POST", "/api/v1/session", login).headers["set-cookie"].split(";")[0]}


def test_a_credential_without_access_to_mail_cannot_share_folders(server, tenant):
    path = f"/api/v1/accounts/{tenant.ann['address']}/mailboxes/acl/{tenant.bob['address']}"
    for headers in token(server, tenant.admin, areas=["mail"]), app_password(server, tenant.ann, "http"):
        refusal = json.load(ask(server, headers, "PUT", path, json.dumps({"rights": "lr"})))
        assert refusal["code"] == "direct-sign-in-required"


def test_a_credential_needs_the_scope_jmap_and_gets_no_other_with_it(server, tenant):
    ann, admin = tenant.ann, tenant.admin
    refused = [{}, basic(ann | {"password": "x"}), app_password(server, ann), app_password(server, ann, "http", "imap", "submission")]
    assert [ask(server, headers).status for headers in refused] == [401] * 4
    for scope in ({}, {"areas": ["mail", "accounts"]}, {"areas": ["jmap"], "domain": tenant.name}):
        assert ask(server, token(server, admin, **scope)).status == 403, scope
    assert call(server, ann, "POST", "/api-tokens", {"name": "more", "areas": ["jmap", "accounts"]})[0] == 403
    for headers, status in [(app_password(server, ann, "jmap"), 401), (token(server, ann, areas=["jmap"]), 403)]:
        assert "id" in Jmap(server, headers=headers).create("Mailbox", name=os.urandom(4).hex())
        assert ask(server, headers, path=f"/api/v1/accounts/{ann['username']}/mailboxes").status == status
    reader = Jmap(server, headers=token(server, ann, areas=["jmap"], read_only=True))
    assert reader.session["accounts"][reader.id]["isReadOnly"] and reader.subjects() == []
    for method in ("Email/set", "Email/import", "Mailbox/set", "EmailSubmission/set", "Identity/set", "VacationResponse/set"):
        assert reader.error(method) == "accountReadOnly"
    assert reader.json("POST", f"/jmap/upload/{reader.id}", b"x")[0] == 403


def test_nobody_reaches_the_mail_of_another_account(server, tenant):
    ann = Jmap(server, tenant.ann)
    blob, email = ann.upload(b"private"), ann.draft("a@x.test", "b@x.test", "private")
    name = "chief"
    operator = {"username": name, "password": console(server, "POST", "/operators", {"username": name})["password"]}
    assert ask(server, basic(operator | {"address": name}), path=f"/jmap/download/{ann.id}/{blob}/x").status in (403, 404)
    for account in (tenant.bob, tenant.admin | {"address": tenant.admin["username"]}):
        assert call(server, account, "POST", "/api-tokens", {"name": "n", "account": tenant.ann["username"], "areas": ["jmap"]})[0] == 403
        other = Jmap(server, account)
        assert other.error("Mailbox/get", accountId=ann.id) == "accountNotFound"
        assert other("Email/get", ids=[email])["notFound"] == [email]
        for method in ("Email/copy", "Blob/copy"):
            assert [other.error(method, fromAccountId=id) for id in (ann.id, other.id)] == ["fromAccountNotFound", "invalidArguments"]
        assert other.download(blob).status == other.open("GET", f"/jmap/download/{ann.id}/{blob}/x").status == 404


@pytest.mark.tier("full", "any_nodes", "any_driver")
def test_a_second_factor_shuts_the_password_out_but_a_due_change_does_not(server, tenant):
    ann, name = tenant.ann, tenant.ann["username"]
    server.command("account", "must-change-password", name)
    stream, phone = Jmap(server, ann).events(), app_password(server, ann, "jmap")
    assert ask(server, cookie(server, ann)).status == 401
    secret = json.loads(server.command("account", "second-factor", "secret", name, "--json").stdout)["secret"]
    server.command("account", "second-factor", "enable", name, pyotp.TOTP(secret).now(), input=secret)
    assert next_event(stream) == {}
    assert [ask(server, headers).status for headers in (basic(ann), cookie(server, ann), phone)] == [401, 401, 200]


@pytest.mark.tier("full", "any_nodes", "any_driver")
@pytest.mark.parametrize("cause", ["disabled", "suspended", "no mailbox", "revoked"])
def test_what_ends_an_imap_session_ends_jmap(server, tenant, cause):
    name = tenant.ann["username"]
    credentials = [app_password(server, tenant.ann, "jmap"), token(server, tenant.ann, areas=["jmap"]), cookie(server, tenant.ann) | PAGE]
    streams = [Jmap(server, headers=headers).events("types=Email") for headers in credentials]
    if cause == "disabled":
        server.command("account", "disable", name)
    elif cause == "suspended":
        server.command("domain", "suspend", tenant.name)
    elif cause == "no mailbox":
        console(server, "PATCH", f"/accounts/{name}/services", {"mailbox": False})
    else:
        server.command("account", "app-password", "revoke", name, "1")
        server.command("token", "revoke", console(server, "GET", f"/api-tokens?account={name}")["items"][0]["id"])
        assert ask(server, credentials[2], "DELETE", "/api/v1/session").status == 200
    for headers, stream in zip(credentials, streams):
        assert ask(server, headers, "POST", "/jmap/api", ECHO).status in (401, 403)
        assert next_event(stream) == {}


@pytest.mark.tier("full", "any_driver")
def test_a_hold_keeps_mail_in_the_queue_and_a_disabled_account_sends_no_delayed_mail(server, tenant):
    ann, own = Jmap(server, tenant.ann), tenant.ann["address"]
    server.command("sender", "hold", own)
    assert "id" in ann.submit(ann.draft(own, "a@elsewhere.test", "held"))
    mail.wait_for(lambda: [bool(entry["hold"]) for entry in console(server, "GET", f"/queue?account={own}")["items"]] == [True], "the hold")
    assert "id" in ann.submit(ann.draft(own, tenant.bob["address"], "late"), envelope=held(own, tenant.bob["address"], 5))
    server.command("account", "disable", own)
    mail.wait_for(lambda: any("delayed message not sent" in node.whole_log() for node in server.nodes), "the refusal")
    assert Jmap(server, tenant.bob).subjects() == []


def test_other_sites_can_use_only_credentials_that_they_were_given(server, tenant):
    password, bearer, session = basic(tenant.ann), token(server, tenant.ann, areas=["jmap"]), cookie(server, tenant.ann)
    upload = f"/jmap/upload/{Jmap(server, headers=session | PAGE).id}"
    preflight = ask(server, ELSEWHERE | {"access-control-request-method": "POST"}, "OPTIONS", "/jmap/api")
    allowed = preflight.headers["access-control-allow-headers"]
    assert preflight.status == 204 and "authorization" in allowed and "x-requested-with" not in allowed and "*" not in allowed
    plain = {"content-type": "Text/Plain; charset=utf-8"}
    for headers, path, status in [
        (password | ELSEWHERE, "/jmap/api", 200), (bearer | ELSEWHERE, "/jmap/api", 200), (ELSEWHERE, "/jmap/api", 401),
        (password | ELSEWHERE, upload, 200), (bearer | ELSEWHERE | plain, upload, 200), (password | ELSEWHERE | plain, upload, 403),
        (session | PAGE, "/jmap/api", 200), (session, "/jmap/api", 403), (session, upload, 403),
        (session | PAGE | ELSEWHERE, "/jmap/api", 403), (session | PAGE | password | ELSEWHERE, "/jmap/api", 403),
    ]:
        response = ask(server, headers, "POST", path, ECHO)
        assert response.status == status, (headers, path)
        assert (response.headers["access-control-allow-origin"], response.headers["access-control-allow-credentials"]) == ("*", None)
    assert ask(server, ELSEWHERE, "OPTIONS", "/api/v1/me").headers["access-control-allow-origin"] is None
    assert ask(server, password | ELSEWHERE, "POST", "/api/v1/api-tokens", "{}").status == 403
