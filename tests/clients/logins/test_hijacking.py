"""Tests what a stolen credential cannot do, what the owner is told, and taking an account back."""

import email
import email.policy
import http.client
import imaplib
import json
import re
import signal

import pytest

import mail
from jmap import Jmap, basic, held
from nodes import Cluster, Server
from tenants import Tenant, call, console
from test_cluster_quorum import is_partitioned
from test_jobs import jobs
from test_sessions import assert_ended, everywhere
from test_sign_in import NEW_PASSWORD, Browser, add_second_factor, bearer, path_of

pytestmark = pytest.mark.tier("default", "three_nodes", "any_driver")

CONFIG = "[login]\nfailure_delay = 0\nannounce_changes = true\n"
THIEF = "thief@elsewhere.test"
REDIRECT = f'redirect "{THIEF}";'.encode()
STALE = (403, "recent-sign-in-required")


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    made = Server(tmp_path_factory.mktemp("hijacking"), accounts=1, shards=1, config=CONFIG).start()
    yield made
    made.stop()


@pytest.fixture
def tenant(server):
    return Tenant(server)


@pytest.fixture
def cluster(tmp_path):
    made = Cluster(tmp_path, nodes=3, accounts=2, shards=1, config=CONFIG + "failures_per_address = 3\n")
    try:
        yield made.start()
    finally:
        made.stop()


def leader_first(cluster):
    """Returns the nodes, beginning with the control leader, which sends the notices."""
    return sorted(cluster.nodes, key=lambda node: jobs(node)["security-notices"]["state"] == "standby")


def told(server, reader, *texts):
    """Waits until the inbox contains all texts, and returns the text of its messages."""
    def read():
        found = [email.message_from_bytes(body, policy=email.policy.default) for body in mail.bodies(client)]
        whole = "\n".join(message.get_content() for message in found)
        return all(text in whole for text in texts) and whole

    with mail.imap(server, reader) as client:
        return mail.wait_for(read, f"notices with {texts}")


def recover_through(server, account, reader):
    assert call(server, account, "PUT", path_of(account, "/recovery-address"), {"address": reader["address"]})[0] == 200
    token = re.search(r"/confirm#(\S+)", told(server, reader, "/confirm#"))[1]
    console(server, "POST", "/single-use-links/recovery-address", {"token": token})


def token(server, account, **scope):
    return bearer(server, call(server, account, "POST", "/api-tokens", {"name": "n", **scope})[1]["secret"])


def app_password(server, account):
    made = call(server, account, "POST", path_of(account, "/app-passwords"), {"name": "phone"})[1]
    return account | {"password": made["password"]}


def test_mail_needs_its_area_by_name(server, tenant):
    unnamed, named = token(server, tenant.admin, read_only=True), token(server, tenant.admin, areas=["mail"])
    for rest in ("/messages/export", "/mailboxes", "/mail-history/messages", "/quarantine/1"):
        assert unnamed("GET", path_of(tenant.ann, rest)) == 403, rest
    assert (unnamed("GET", path_of(tenant.ann)), named("GET", path_of(tenant.ann, "/mailboxes"))) == (200, 200)


def test_a_token_for_one_domain_learns_nothing_of_the_others(server, tenant):
    other, sister = Tenant(server), f"sister-{tenant.name}"
    console(server, "POST", "/domains", {"name": sister, "customer": tenant.name})
    console(server, "POST", "/aliases", {"address": f"hidden@{sister}", "destinations": [tenant.ann["username"]]})
    secret = call(server, other.create("root", role="operator"), "POST", "/api-tokens", {"name": "n", "domain": tenant.name})[1]["secret"]
    ask, references = bearer(server, secret), path_of(tenant.ann, "/references")
    assert [ask("PUT", path_of(tenant.ann, "/forward"), {"to": [one["username"]]}) for one in (other.ann, tenant.bob)] == [422, 200]
    assert ask("GET", "/customers") == ask("PATCH", f"/customers/{tenant.name}", {}) == 403
    assert sister in json.dumps(console(server, "GET", references))
    assert Browser(server).ask("GET", references, headers={"authorization": f"Bearer {secret}"})[1]["items"] == []


def test_an_operators_token_for_one_domain_lifts_no_restriction(server, tenant):
    confined, whole = (token(server, Tenant(server).create("root", role="operator"), **scope) for scope in ({"domain": tenant.name}, {}))
    for rest, imposing, lifting in [("", {"disabled": True}, {"disabled": False}),
                                    ("/permissions", {"forward_outside": False}, {"forward_outside": True})]:
        assert [confined("PATCH", path_of(tenant.bob, rest), body) for body in (imposing, lifting)] == [200, 200]
        console(server, "PATCH", path_of(tenant.ann, rest), imposing)
        assert [ask("PATCH", path_of(tenant.ann, rest), lifting) for ask in (confined, whole)] == [403, 200]


def test_new_addresses_of_an_identity_are_announced(server, tenant):
    client = Jmap(server, tenant.ann)
    identity = client.create("Identity", email=tenant.ann["address"], bcc=[{"email": THIEF}])["id"]
    assert client.update("Identity", identity, {"textSignature": "Ann"}) is None
    assert client.update("Identity", identity, {"replyTo": [{"email": "fence@elsewhere.test"}, {"email": "free text"}]}) is None
    whole = told(server, tenant.ann, THIEF, "fence@elsewhere.test")
    assert whole.count("A sending identity") == 2 and "free text" not in whole


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_an_export_ends_with_its_credential(server, tenant):
    with mail.imap(server, tenant.ann) as client:
        # The export must be larger than the buffers of the connection.
        assert client.append("INBOX", None, None, b"Subject: large\r\n\r\n" + (b"x" * 998 + b"\r\n") * 24_000)[0] == "OK"
    node = server.nodes[0]
    made = call(node, tenant.admin, "POST", "/api-tokens", {"name": "n", "areas": ["mail"]})[1]
    connection = http.client.HTTPConnection(*node.address("http"), timeout=60)
    connection.request("GET", "/api/v1" + path_of(tenant.ann, "/messages/export"), headers={"authorization": f"Bearer {made['secret']}"})
    with connection.getresponse() as response:
        assert response.status == 200
        console(node, "PUT", path_of(tenant.admin, "/password"), {})
        with pytest.raises((http.client.IncompleteRead, ConnectionResetError)):
            response.read()


def test_the_network_reaches_only_the_configured_repository(server, tenant, tmp_path):
    root, location = tenant.create("root", role="operator"), {"repository": str(tmp_path / "copy"), "no_encryption": True}
    assert token(server, root)("POST", "/backups", location) == 403
    others = [("POST", f"/backups/{task}", {"location": location}) for task in ("verify", "prune", "browse", "restore")]
    for request in [("POST", "/backups", {"no_encryption": True}), ("GET", f"/backups?repository={tmp_path}"), *others]:
        assert call(server, root, *request)[1]["code"] == "configured-repository-only", request
    assert not (tmp_path / "copy").exists()


@pytest.mark.tier("full", "any_driver")
def test_an_old_session_must_confirm_sensitive_actions(new_server):
    server = new_server(accounts=1, shards=1, config=CONFIG + 'recent_sign_in = "4s"\n')
    tenant = Tenant(server)
    ann, root = tenant.ann, tenant.create("root", role="operator")
    operator, owner = Browser(server).sign_in(root), Browser(server).sign_in(ann)
    codes = add_second_factor(operator, root)
    mail.wait_for(lambda: not any(one.do("GET", "/session")["recent"] for one in (operator, owner)), "old sessions")
    forward, create = ("PUT", path_of(ann, "/forward"), {"to": [THIEF]}), ("POST", "/operators", {"username": "intruder"})
    for request in [forward, ("GET", path_of(ann, "/messages/export")), ("POST", path_of(ann, "/mail-history/erase"), {}),
                    ("PUT", path_of(ann, "/sieve"), REDIRECT),
                    ("PUT", path_of(ann, "/sieve-scripts/later"), REDIRECT),
                    ("PUT", path_of(ann, f"/addresses/{ann['address']}/bcc"), {"to": [THIEF]}),
                    # JMAP could switch this one on.
                    ("PUT", path_of(ann, "/auto-replies/vacation"), {"text": "x", "enabled": False, "forward_to": THIEF})]:
        assert owner.refusal(*request) == STALE, request
    for request in [create, forward, ("PUT", path_of(ann, "/password"), {}), ("PATCH", path_of(ann), {"role": "operator"}),
                    ("PUT", path_of(ann, "/sieve"), b"discard;"), ("DELETE", "/login-blocks"),
                    ("POST", "/cluster/failed-commands/none/retry")]:
        assert operator.refusal(*request) == STALE, request
    owner.do("PUT", path_of(ann, "/sieve"), b"keep;")
    owner.do("PATCH", path_of(ann), {"real_name": "Ann"})

    stolen = Browser(server, owner.cookie)
    assert stolen.refusal("POST", "/session/confirmation", {"password": "wrong"}) == (422, "wrong-password")
    assert stolen.refusal("POST", "/session/confirmation", {"code": "000000"}) == (422, "wrong-code")
    owner.do("POST", "/session/confirmation", {"password": ann["password"]})
    owner.do(*forward)
    assert stolen.user() is None
    operator.do("POST", "/session/confirmation", {"code": codes[0]})
    operator.do(*create)


def test_each_change_is_announced_past_forwards_rules_and_the_quota(server, tenant):
    ann, proof = tenant.ann, {"current_password": NEW_PASSWORD}
    recover_through(server, ann, tenant.bob)
    console(server, "PATCH", path_of(ann), {"quota": 1})
    browser = Browser(server).sign_in(ann)
    browser.do("PUT", path_of(ann, "/sieve"), REDIRECT)
    browser.do("PUT", path_of(ann, "/forward"), {"to": [THIEF], "keep_copy": False})
    ask, phone = token(server, ann, areas=["jmap"]), app_password(server, ann)
    codes, sessions = add_second_factor(browser, ann), everywhere(server, phone)
    browser.do("PUT", path_of(ann, "/password"), {"password": NEW_PASSWORD, "current_password": ann["password"]})
    assert_ended(sessions, "Password changed")
    assert ask("GET", "/me") == 401
    for rest in ("/second-factor/reset", "/second-factor/recovery-codes"):
        assert browser.refusal("POST", path_of(ann, rest), proof) == (422, "code-required")
    browser.do("POST", path_of(ann, "/second-factor/reset"), proof | {"code": codes[0]})
    browser.do("PUT", path_of(ann, "/recovery-address"), proof | {"address": None})
    for reader in (ann | {"password": NEW_PASSWORD}, tenant.bob):
        told(server, reader, THIEF, "Rules that may forward", "API token was created", "app password was created",
             "switched on", "password was changed", "tokens were revoked", "switched off", "set or removed")
    assert THIEF not in json.dumps(console(server, "GET", "/queue"))


def test_an_appointment_ends_the_sessions_of_the_password_that_it_revokes(server, tenant):
    def appoint(account):
        console(server, "PUT", f"/domains/{tenant.name}/delegates/{account['username']}", {"rights": ["accounts"]})

    appoint(tenant.ann)
    assert call(server, tenant.ann, "PUT", path_of(tenant.bob, "/password"), {"password": NEW_PASSWORD})[0] == 200
    sessions = everywhere(server, tenant.bob | {"password": NEW_PASSWORD})
    appoint(tenant.bob)
    assert_ended(sessions, "Password changed")


def test_an_administrator_takes_an_account_back_but_lifts_no_hold(server, tenant):
    ann, own, victim = tenant.ann, tenant.ann["address"], "victim@elsewhere.test"
    recover_through(server, ann, tenant.bob)
    server.command("sender", "hold", own)
    client, browser = Jmap(server, ann), Browser(server).sign_in(ann)
    assert "id" in client.submit(client.draft(own, victim, "now"))
    assert "id" in client.submit(client.draft(own, victim, "later"), envelope=held(own, victim, 3600))
    browser.do("PUT", path_of(ann, "/sieve"), REDIRECT)
    browser.do("PUT", path_of(ann, "/mailboxes/acl/anyone"), {"mailbox": "INBOX", "rights": "lr"})
    assert "id" in client.create("Identity", email=own, bcc=[{"email": THIEF}], replyTo=[{"email": THIEF}])
    ask, sessions = token(server, ann, areas=["jmap"]), everywhere(server, app_password(server, ann))
    add_second_factor(browser, ann)
    request = ("POST", path_of(ann, "/take-back"))
    assert browser.refusal(*request)[0] == token(server, tenant.admin)(*request) == 403

    done = call(server, tenant.admin, *request)[1]
    assert_ended(sessions, "Password changed")
    assert (browser.user(), ask("GET", "/me")) == (None, 401)
    assert [done[name] for name in ("complete", "queued", "scheduled", "held")] == [True, 1, 1, True]
    left = {"rule": THIEF, "shared-folder": "anyone", "identity-bcc": THIEF, "identity-replies": THIEF}
    paused = {"rule": {"paused": True}, "identity-bcc": {"enabled": False}, "identity-replies": {"enabled": False}}
    assert done["forwards"] == [{"kind": kind, "to": to, "enabled": True} | paused.get(kind, {}) for kind, to in left.items()]
    assert [entry["action"] for entry in done["recent_changes"]] == ["account.acl", "account.rules"]
    assert console(server, "GET", path_of(ann, "/credentials"))["recovery_address"] is None
    Browser(server).sign_in(ann | {"password": done["password"]}, "must-change-password")
    assert f"review: rule to {THIEF}" in server.command("account", "take-back", own, "--yes").stdout


def test_a_take_back_removes_the_outside_addresses_of_identities(server, tenant):
    ann, colleague = tenant.ann, {"name": None, "email": tenant.bob["address"]}
    client = Jmap(server, ann)
    [own] = client("Identity/get")["list"]
    planted = {"bcc": [{"email": THIEF}, colleague], "replyTo": [{"email": f"Ann <{THIEF}>"}], "textSignature": "Ann"}
    assert client.update("Identity", own["id"], planted) is None
    done = call(server, tenant.admin, "POST", path_of(ann, "/take-back"))[1]
    assert done["complete"]
    assert {one["to"]: one["enabled"] for one in done["forwards"]} == {THIEF: False, f"Ann <{THIEF}>": False, colleague["email"]: True}

    console(server, "PUT", path_of(ann, "/password"), {"password": NEW_PASSWORD})
    ann = ann | {"password": NEW_PASSWORD}
    client = Jmap(server, ann)
    [own] = client("Identity/get")["list"]
    assert [own[name] for name in planted] == [[colleague], None, "Ann"]
    # The logins of the new generation can change the directory.
    assert client.update("Identity", own["id"], {"bcc": [{"email": "archive@elsewhere.test"}]}) is None
    assert client.update("Identity", own["id"], {"textSignature": "Ann again"}) is None
    for node in server.nodes:
        with mail.imap(node, ann) as session:
            assert session.setacl("INBOX", colleague["email"], "lr")[0] == "OK"
            assert session.deleteacl("INBOX", colleague["email"])[0] == "OK"


@pytest.mark.tier("full", "any_driver")
def test_a_change_is_audited_although_its_client_leaves(server, tenant):
    connection = http.client.HTTPConnection(*server.address("http"), timeout=60)
    headers = {"content-type": "application/json", "content-length": "20", "expect": "100-continue"}
    connection.request("POST", "/api/v1" + path_of(tenant.ann, "/mailboxes"), headers=basic(tenant.admin) | headers)
    assert b" 100 " in connection.sock.recv(100)
    connection.send(b'{"name": "Planted"} ')
    connection.close()
    history = path_of(tenant.ann, "/history?action=account.contents")
    mail.wait_for(lambda: console(server, "GET", history)["items"], "the entry")


@pytest.mark.tier("full", "cluster")
def test_a_take_back_continues_after_its_client_has_left(cluster):
    leader, _, silent = leader_first(cluster)
    tenant = Tenant(leader)
    # The request waits for this node once it has revoked the credentials.
    silent.process.send_signal(signal.SIGSTOP)
    try:
        connection = http.client.HTTPConnection(*leader.address("http"), timeout=60)
        connection.request("POST", "/api/v1" + path_of(tenant.ann, "/take-back"), headers=basic(tenant.admin))
        mail.wait_for(lambda: console(leader, "GET", path_of(tenant.ann, "/credentials"))["must_change_password"], "the first step")
        connection.close()
    finally:
        silent.process.send_signal(signal.SIGCONT)
    mail.wait_for(lambda: "account taken back" in leader.whole_log(), "the last step")


@pytest.mark.tier("full", "cluster")
def test_a_notice_survives_the_leader(cluster):
    (leader, survivor, _), ann = leader_first(cluster), cluster.accounts[0]
    console(leader, "PUT", f"/accounts/{ann['address']}/forward", {"to": [THIEF]})
    leader.kill()
    mail.wait_for(lambda: Jmap.is_served(survivor, ann), "a new leader")
    told(survivor, ann, THIEF)


@pytest.mark.tier("full", "cluster")
def test_missing_nodes_are_reported_and_do_not_lift_the_limit_on_guesses(cluster):
    (last, second, third), (ann, bob) = cluster.nodes, cluster.accounts[:2]
    third.kill()

    def take_back():
        done = last.command("account", "take-back", ann["address"], "--yes", check=False)
        return "temporary password" in done.stdout and done

    done = mail.wait_for(take_back, "a leader")
    assert done.returncode != 0 and "sessions may remain" in done.stderr
    second.kill()
    mail.wait_for(lambda: is_partitioned(last), "the loss of the quorum")
    for password in ("one", "two", "three", bob["password"]):
        with pytest.raises(imaplib.IMAP4.error):
            mail.imap(last, bob | {"password": password})
    mail.wait_for(lambda: "rate_limited" in last.whole_log(), "the block")
