"""Tests the features and the sending limits of plans, with the clients of each protocol."""

import contextlib
import http.client
import imaplib
import json
import poplib
import smtplib

import pytest

import mail
from jmap import Jmap, basic, held, next_event
from nodes import Server
from tenants import Tenant, call, console, home
from test_managesieve import Session
from test_notices import inbox
from test_sign_in import NEW_PASSWORD, Browser, login

pytestmark = pytest.mark.tier("full", "any_nodes", "any_driver")

FEATURES = ["imap", "pop3", "submission", "webmail", "jmap", "dav", "managesieve"]


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    made = Server(tmp_path_factory.mktemp("plans"), accounts=1, shards=1, config="[login]\nfailure_delay = 0\n[limits]\n").start()
    yield made
    made.stop()


@pytest.fixture
def tenant(server):
    """A customer on a plan of its own, which has the name of its domain."""
    made = Tenant(server)
    console(server, "POST", "/plans", {"name": made.name})
    console(server, "PATCH", f"/domains/{made.name}", {"plan": made.name})
    return made


def change_plan(tenant, *options):
    tenant.server.command("plan", "change", tenant.name, *options)
    everywhere(tenant.server)


def everywhere(server):
    """Returns when every node has applied the latest change."""
    for node in server.nodes:
        console(node, "GET", "/plans")


def web(server, method, path, headers):
    connection = http.client.HTTPSConnection(*server.address("https"), context=server.tls(), timeout=60)
    connection.request(method, path, headers={"depth": "0"} | headers)
    response = connection.getresponse()
    text = response.read()
    assert response.status < 300 or (response.status, json.loads(text)["code"]) == (403, "feature-off"), text
    return response.status < 300


def works(server, account):
    """The features that accept the account. A refusal must name the reason, and not the password."""
    def logs_in(connect):
        try:
            client = connect(server, account)
        except (imaplib.IMAP4.error, poplib.error_proto, smtplib.SMTPAuthenticationError) as error:
            assert "is disabled for this account" in str(error)
            return False
        (client.logout if connect is mail.imap else client.quit)()
        return True

    with Session(server) as session:
        sieve = session.log_in(account)
        assert sieve.startswith("OK") or "is disabled for this account" in sieve
    cookie = {"cookie": Browser(server).sign_in(account).cookie, "x-requested-with": "estafette"}
    found = {
        "imap": logs_in(mail.imap), "pop3": logs_in(mail.pop3), "submission": logs_in(mail.submission),
        "webmail": web(server, "GET", "/.well-known/jmap", cookie),
        "jmap": web(server, "GET", "/.well-known/jmap", basic(account)),
        "dav": web(server, "PROPFIND", "/dav/", basic(account)), "managesieve": sieve.startswith("OK"),
    }
    return [name for name in FEATURES if found[name]]


@pytest.mark.tier("default", "any_nodes", "any_driver")
def test_pop3_is_switched_off_for_one_account(server, tenant):
    path = f"{home(tenant.ann)}/services"
    assert call(server, tenant.ann, "PATCH", path, {"pop3": False})[0] == 403
    status, details = call(server, tenant.admin, "PATCH", path, {"pop3": False})
    assert (status, details["disabled_features"]) == (200, ["pop3"])
    everywhere(server)
    assert works(server, tenant.ann) == [name for name in FEATURES if name != "pop3"]
    mail.pop3(server, tenant.bob).quit()
    with pytest.raises(poplib.error_proto, match="Authentication failed"):
        mail.pop3(server, tenant.ann | {"password": "wrong"})
    offered = console(server, "GET", f"{home(tenant.ann)}/client-settings")["servers"]
    assert {one["protocol"] for one in offered} == {"imap", "smtp"}


@pytest.mark.tier("default", "any_nodes", "any_driver")
def test_the_webmail_and_the_settings_are_separate(server, tenant):
    permissions = f"{home(tenant.ann)}/permissions"
    console(server, "PATCH", permissions, {"manager": False})
    browser = Browser(server).sign_in(tenant.ann)
    assert web(server, "GET", "/.well-known/jmap", {"cookie": browser.cookie, "x-requested-with": "estafette"})
    assert browser.do("PATCH", f"{home(tenant.ann)}/preferences", {"language": "fr"})["language"] == "fr"
    assert browser.refusal("GET", f"{home(tenant.ann)}/delivery") == (403, "not-permitted")
    console(server, "PATCH", permissions, {"webmail": False})
    assert browser.user() is None
    assert Browser(server).refusal("POST", "/session", login(tenant.ann)) == (403, "no-web-access")


def test_an_owner_without_the_settings_can_replace_a_temporary_password(server, tenant):
    console(server, "PATCH", f"{home(tenant.ann)}/permissions", {"manager": False})
    console(server, "PUT", f"{home(tenant.ann)}/password", {"password": tenant.ann["password"] + " x", "must_change": True})
    ann = tenant.ann | {"password": tenant.ann["password"] + " x"}
    browser = Browser(server).sign_in(ann, "must-change-password")
    browser.do("PUT", f"{home(ann)}/password", {"current_password": ann["password"], "password": NEW_PASSWORD})
    assert browser.do("GET", "/session")["state"] == "active"


@pytest.mark.parametrize("feature", FEATURES)
def test_a_plan_switches_off_exactly_one_feature_and_nobody_lifts_that(server, tenant, feature):
    change_plan(tenant, "--disable", feature)
    assert works(server, tenant.ann) == works(server, tenant.admin | {"address": f"admin@{tenant.name}"}) == [
        name for name in FEATURES if name != feature]
    status, error = call(server, tenant.admin, "PATCH", f"{home(tenant.ann)}/permissions", {feature: True})
    assert (status, error["code"], error["field"]) == (403, "not-in-plan", feature)
    assert console(server, "GET", f"/domains/{tenant.name}/permissions")["not_in_plan"] == [feature]
    change_plan(tenant, "--enable", feature)
    assert works(server, tenant.ann) == FEATURES


@pytest.mark.parametrize("level", ["account", "domain", "plan", "another plan"])
def test_open_sessions_end(server, tenant, level):
    other = Tenant(server)
    reading, sending, stranger = mail.imap(server, tenant.ann), mail.submission(server, tenant.ann), mail.imap(server, other.ann)
    events = Jmap(server, tenant.ann).events()
    if level == "plan":
        change_plan(tenant, "--disable", "imap,jmap")
    elif level == "another plan":
        server.command("plan", "create", f"less-{tenant.name}", "--disable", "imap,jmap")
        server.command("customer", "change", tenant.name, "--plan", f"less-{tenant.name}")
    else:
        name = tenant.name if level == "domain" else tenant.ann["address"]
        server.command(level, "permissions", name, "--imap", "no", "--jmap", "no")
    last = reading.readline()
    assert last.startswith(b"* BYE") and b"Service disabled" in last
    with contextlib.suppress(http.client.IncompleteRead, ConnectionError):
        mail.wait_for(lambda: not next_event(events), "the end of the event stream")
    assert sending.noop()[0] == 250 and stranger.noop()[0] == "OK"


def test_sending_stops_on_every_path(server, tenant):
    ann, bob = tenant.ann["address"], tenant.bob["address"]
    client = Jmap(server, tenant.ann)
    assert "id" in client.submit(client.draft(ann, bob, "later"), envelope=held(ann, bob, 4))
    server.command("account", "services", ann, "--off", "submission")
    assert client.submit(client.draft(ann, bob, "now"))["type"] == "forbiddenToSend"
    (notice,) = mail.wait_for(lambda: inbox(server, tenant.ann), "the notice of the scheduled message")
    assert "Sending is disabled" in notice.get_content() and not inbox(server, tenant.bob)


def test_a_plan_without_outside_forwarding_keeps_the_mail(server, tenant):
    console(server, "PUT", f"{home(tenant.ann)}/forward", {"to": ["away@elsewhere.test"]})
    change_plan(tenant, "--disable", "forward-outside")
    with mail.lmtp(server) as client:
        client.sendmail("a@elsewhere.test", tenant.ann["address"], "Subject: stays\r\n\r\nText\r\n")
    assert "stays" in [one["Subject"] for one in inbox(server, tenant.ann)]
    alias = {"address": f"out@{tenant.name}", "destinations": ["away@elsewhere.test"]}
    status, error = call(server, tenant.admin, "POST", "/aliases", alias)
    assert (status, error["code"], error["field"]) == (403, "not-in-plan", "destinations")


def test_a_plan_sets_the_sending_limits(server, tenant):
    change_plan(tenant, "--account-limit", "recipients_per_hour=2", "--customer-limit", "messages_per_day=70000")

    def limit(path, name):
        return next((one["limit"], one["source"]) for one in console(server, "GET", path)["limits"] if one["name"] == name)

    sender = f"/senders/{tenant.ann['username']}"
    assert limit(sender, "recipients_per_hour") == (2, "plan") and limit(sender, "messages_per_day")[1] == "default"
    for path in (f"/customers/{tenant.name}/sending", f"/domains/{tenant.name}/sending"):
        assert limit(path, "messages_per_day") == (70000, "plan")
    with mail.submission(server, tenant.ann) as client:
        client.mail(tenant.ann["address"])
        assert [client.rcpt(f"{name}@elsewhere.test")[0] for name in "abc"] == [250, 250, 450]
    raised = {"limits": {"recipients_per_hour": 3}}
    assert call(server, tenant.admin, "PATCH", sender, raised)[1]["code"] == "above-ceiling"
    console(server, "PATCH", sender, raised)
    assert limit(sender, "recipients_per_hour") == (3, "operator")
    assert server.command("plan", "change", tenant.name, "--account-limit", "messages_per_day=0", check=False).returncode


def test_a_domain_switches_features_off_and_an_account_is_excepted(server, tenant):
    off = ["imap", "pop3", "submission", "webmail"]
    server.command("domain", "permissions", tenant.name, *(word for name in off for word in (f"--{name}", "no")))
    server.command("account", "permissions", tenant.bob["address"], "--pop3", "yes")
    everywhere(server)
    assert set(FEATURES) - set(works(server, tenant.ann)) == set(off)
    assert set(FEATURES) - set(works(server, tenant.bob)) == set(off) - {"pop3"}
