"""Tests webhooks. The library of Standard Webhooks verifies the requests."""

import collections
import http.server
import json
import os
import smtplib
import threading
import time

import pytest
import standardwebhooks

import mail
from api import local, metrics
from clock import Clock
from clustered import leader
from conftest import needs
from internet_hosts import Authority
from ldap_servers import Slapd
from mail import wait_for
from nodes import Cluster, Server
from tenants import Tenant, call, console, home
from test_backup import repository, start  # noqa: F401 (fixtures)
from test_filter import await_directory
from test_ldap import PROGRAMS, Company

pytestmark = pytest.mark.tier("full", "any_nodes", "any_driver")

Request = collections.namedtuple("Request", "headers body event status")
MEMBERS = {"sequence", "actor", "customer", "plan", "domain", "account", "address", "alias", "changed", "quota_bytes", "used_bytes"}
STALL_SECONDS_MAX = 60


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body, endpoint = self.rfile.read(int(self.headers["content-length"])), self.server.endpoints[self.path]
        status = endpoint.answer(json.loads(body))
        endpoint.requests.append(Request(dict(self.headers), body, json.loads(body), status))
        self.send_response(status)
        self.send_header("location", endpoint.location)
        self.send_header("content-length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


@pytest.fixture(scope="module")
def receiver(tmp_path_factory):
    authority = Authority(tmp_path_factory.mktemp("receiver") / "ca")
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as made:
        made.socket = authority.issue("127.0.0.1").context().wrap_socket(made.socket, server_side=True, do_handshake_on_connect=False)
        made.endpoints, made.origin = {}, f"https://127.0.0.1:{made.server_port}"
        made.authority = authority.path
        made.config = f'[egress]\nallow_networks = ["127.0.0.1/32"]\nca = "{authority.path}"\n'
        threading.Thread(target=made.serve_forever, args=(0.05,), daemon=True).start()
        yield made
        made.shutdown()


@pytest.fixture(scope="module")
def shared(tmp_path_factory, receiver):
    made = Server(tmp_path_factory.mktemp("webhooks"), accounts=1, shards=1, config=receiver.config).start()
    yield made
    made.stop()


@pytest.fixture
def server(shared):
    yield shared
    for webhook in console(shared, "GET", "/webhooks")["items"]:
        console(shared, "DELETE", f"/webhooks/{webhook['id']}")


class Endpoint:
    """A new webhook with a URL of its own. `answer` maps an event to the status of the response."""

    def __init__(self, receiver, server, answer=lambda event: 204, by=None, **fields):
        self.server, self.answer, self.requests, self.location = server, answer, [], "/"
        name = f"/{os.urandom(8).hex()}"
        receiver.endpoints[name], self.url = self, receiver.origin + name
        body = {"url": self.url, **fields}
        made = call(server, by, "POST", "/webhooks", body)[1] if by else console(server, "POST", "/webhooks", body)
        self.id, self.secret = made["webhook"]["id"], made["secret"]
        self.path = f"/webhooks/{self.id}"

    def accepted(self):
        """The accepted events, each once and verified, in the order of their arrival."""
        verifier = standardwebhooks.Webhook(self.secret)
        taken = [one for one in list(self.requests) if one.status < 300]
        return list({one.headers["webhook-id"]: verifier.verify(one.body, one.headers) for one in taken}.values())

    def types(self):
        return [event["type"] for event in self.accepted()]

    def wait(self, kind, count=1):
        wait_for(lambda: self.types().count(kind) >= count, kind, 30)
        return [event["data"] for event in self.accepted() if event["type"] == kind][count - 1]

    def shown(self):
        return console(self.server, "GET", self.path)

    def reaches(self, **values):
        return wait_for(lambda: (shown := self.shown()).items() >= values.items() and shown, str(values), 30)


def control_entries(server):
    return max(metrics(node)['estafette_raft_last_log_index{group="control"}'] for node in server.nodes)


def retries_without_a_write(server, endpoint):
    """Whether the control log stays the same from before the next attempt until its progress would be saved."""
    entries, attempts = control_entries(server), len(endpoint.requests)
    wait_for(lambda: len(endpoint.requests) > attempts, "another attempt", STALL_SECONDS_MAX)
    time.sleep(2.5)
    return control_entries(server) == entries


@pytest.mark.tier("default", "any_nodes", "any_driver")
def test_changes_and_holds_are_reported_with_ids_and_names_but_no_content(server, receiver):
    endpoint, holds = Endpoint(receiver, server), Endpoint(receiver, server, events=["account.sending_held"])
    tenant = Tenant(server)
    console(server, "PUT", f"{home(tenant.ann)}/auto-replies/away", {"text": "private words"})
    console(server, "PUT", f"{home(tenant.ann)}/password", {"password": "a long enough passphrase"})
    server.command("sender", "hold", tenant.ann["username"], "--reason", "private reason")
    server.command("sender", "release", tenant.ann["username"])
    server.command("customer", "suspend", tenant.name)
    customer = endpoint.wait("customer.suspended")["customer"]
    assert customer == {"id": console(server, "GET", f"/customers/{tenant.name}")["id"], "name": tenant.name}
    assert [kind for kind in endpoint.types() if kind != "alias.created"] == [
        "customer.created", "domain.created", *["account.created"] * 3, "account.updated",
        "account.sending_held", "account.sending_released", "customer.suspended"]
    assert all(set(event["data"]) == MEMBERS and event["timestamp"].endswith("Z") for event in endpoint.accepted())
    update = endpoint.wait("account.updated")
    assert (update["changed"], update["address"], update["plan"]["name"]) == (["password"], tenant.ann["address"], "large")
    assert update["account"] == {"id": console(server, "GET", home(tenant.ann))["id"], "name": tenant.ann["username"]}
    sent = b"".join(one.body for one in endpoint.requests)
    assert not any(word in sent for word in (b"private", b"passphrase", b"argon2"))
    assert holds.wait("account.sending_held")["actor"] == "console" and len(holds.accepted()) == 1
    visible = json.dumps([console(server, "GET", path) for path in ("/webhooks", "/audit")])
    assert endpoint.secret.removeprefix("whsec_") not in visible
    assert endpoint.url not in json.dumps(console(server, "GET", "/audit")), "the path may be a password"


@pytest.mark.tier("default", "any_nodes", "any_driver")
def test_a_rotation_overlaps_unless_the_secret_has_leaked(server, receiver):
    endpoint = Endpoint(receiver, server)

    def rotate(*options):
        return json.loads(server.command("webhook", "rotate", endpoint.id, *options, "--json").stdout)["secret"]

    def verifies(secret):
        try:
            return standardwebhooks.Webhook(secret).verify(endpoint.requests[-1].body, endpoint.requests[-1].headers)["type"] == "webhook.test"
        except standardwebhooks.WebhookVerificationError:
            return False

    secrets = [endpoint.secret, rotate()]
    server.command("webhook", "test", endpoint.id)
    assert [verifies(one) for one in secrets] == [True, True]
    secrets.append(rotate("--now"))
    server.command("webhook", "test", endpoint.id)
    assert [verifies(one) for one in secrets] == [False, False, True]


def test_neither_a_private_address_nor_a_redirect_is_followed(server, receiver):
    for url, code in [("http://example.org/", "invalid"), ("https://a:b@example.org/", "invalid"), ("https://example.org:25/", "invalid"),
                      ("https://10.0.0.1/", "private"), ("https://[::1]:8443/", "private"), ("https://0x7f.2/", "private")]:
        status, error = local(server, "POST", "/api/v1/webhooks", {"url": url})
        assert (status, error["code"], error["field"]) == (422, f"{code}-webhook-url", "url")
    moved, target = Endpoint(receiver, server, lambda event: 307), Endpoint(receiver, server)
    moved.location = target.url
    done = server.command("webhook", "test", moved.id, check=False)
    assert (done.returncode, "redirects are not followed" in done.stderr, target.requests) == (1, True, [])


def test_a_reseller_learns_only_of_its_own_customers(server, receiver):
    def reseller(name):
        return {"username": name, "password": console(server, "POST", "/resellers", {"username": name, "allowance": {"plans": ["large"]}})["password"]}

    north, south, ours, theirs = reseller("north"), reseller("south"), Tenant(server), Tenant(server)
    endpoint, provider = Endpoint(receiver, server, by=north), Endpoint(receiver, server)
    server.command("reseller", "assign", "north", ours.name)
    server.command("reseller", "assign", "south", theirs.name)
    theirs.create("hidden")
    console(server, "POST", "/plans", {"name": "hidden"})
    console(server, "POST", f"{home(ours.bob)}/move", {"address": f"moved@{theirs.name}"})
    staff = {"username": "staff", "password": console(server, "POST", "/operators", {"username": "staff"})["password"]}
    assert call(server, staff, "PATCH", home(ours.ann), {"disabled": True})[0] == 200
    assert (endpoint.wait("account.disabled")["actor"], provider.wait("account.disabled")["actor"]) == (None, "staff")
    assert call(server, north, "POST", "/accounts", {"address": f"last@{ours.name}"})[0] == 201
    assert endpoint.wait("account.created")["actor"] == "north"
    assert endpoint.wait("account.created")["address"] == f"last@{ours.name}"
    assert endpoint.wait("account.deleted")["address"] == ours.bob["address"]
    assert not any(word in one.body for one in endpoint.requests for word in (b"hidden", theirs.name.encode()))
    assert [one["id"] for one in call(server, north, "GET", "/webhooks")[1]["items"]] == [endpoint.id]
    for who, path in [(north, provider.path), (south, endpoint.path), (ours.admin, endpoint.path), (north, "/webhooks/none")]:
        requests = [("GET", "", None), ("PATCH", "", {}), ("POST", "/secret", {}), ("POST", "/test", None), ("DELETE", "", None)]
        assert {call(server, who, method, path + rest, body)[0] for method, rest, body in requests} == {403}
    assert call(server, south, "POST", "/webhooks", {"url": endpoint.url, "reseller": "north"})[0] == 403
    console(server, "PATCH", home(north), {"disabled": True})
    ours.create("later")
    provider.wait("account.created", 5)  # hidden, moved, staff, last, later
    assert endpoint.shown()["state"] == "suspended" and endpoint.types().count("account.created") == 1
    server.command("reseller", "release", ours.name)
    server.command("account", "delete", "north", "--confirm", "north", "--purge")
    assert [one["id"] for one in console(server, "GET", "/webhooks")["items"]] == [provider.id]


@pytest.mark.tier("full", "any_driver")
def test_a_dead_or_stalling_receiver_delays_nothing_and_writes_nothing(server, receiver):
    tenant, released, only = Tenant(server), threading.Event(), {"events": ["account.created"]}
    stalling = Endpoint(receiver, server, lambda event: released.wait(STALL_SECONDS_MAX) and 204 or 503, **only)
    dead, working = Endpoint(receiver, server, lambda event: 503, **only), Endpoint(receiver, server, **only)
    names = [tenant.create(f"user{number}")["address"] for number in range(5)]
    working.wait("account.created", 5)
    assert not stalling.requests and "503" in dead.reaches(state="failing")["last_error"]
    released.set()
    stalling.wait("account.created", 5)
    # Other jobs and the other two webhooks write now and then.
    assert any(retries_without_a_write(server, dead) for _ in range(4))
    assert metrics(server.nodes[0])["estafette_webhooks_failing"] == 1
    assert len({one.headers["webhook-id"] for one in dead.requests}) == 1
    assert len({one.headers["webhook-signature"] for one in dead.requests}) > 1
    dead.answer = lambda event: 204
    server.command("webhook", "resume", dead.id)
    dead.wait("account.created", 5)
    assert [event["data"]["address"] for event in dead.accepted()] == names
    dead.reaches(state="active", given_up=0)


def test_a_receiver_that_is_gone_pauses_its_webhook_and_an_erasure_reaches_the_waiting_events(server, receiver):
    tenant = Tenant(server)
    endpoint = Endpoint(receiver, server, lambda event: 410)
    carol = tenant.create("carol")
    assert "410" in endpoint.reaches(state="paused")["last_error"]
    server.command("erase", "account", carol["address"], "--confirm", carol["address"])
    endpoint.answer = lambda event: 204
    server.command("webhook", "resume", endpoint.id)
    assert endpoint.wait("account.erased")["account"]["id"] == endpoint.requests[0].event["data"]["account"]["id"]
    assert endpoint.types() == ["account.created", "account.deleted", "account.erased"]
    assert not any(name in json.dumps(endpoint.accepted()) for name in ("carol", carol["username"]))


def test_a_mailbox_is_reported_once_at_each_level(server, receiver):
    tenant = Tenant(server)
    small, other = tenant.create("small", quota=100_000), tenant.create("other", quota=100_000)
    for account in (small, other):
        console(server, "PATCH", f"{home(account)}/filter", {"quota_warning_percent": 50})
    endpoint = Endpoint(receiver, server, events=["account.quota_warning", "account.quota_full"])
    await_directory(server)

    def deliver(account, lines):
        with mail.lmtp(server) as client:
            client.sendmail("a@elsewhere.test", [account["address"]], "Subject: data\r\n\r\n" + "A line..\r\n" * lines)

    deliver(small, 6000)
    warning = endpoint.wait("account.quota_warning")
    assert (warning["address"], warning["quota_bytes"]) == (small["address"], 100_000) and warning["used_bytes"] > 60_000
    deliver(small, 1)
    deliver(other, 6000)
    assert endpoint.wait("account.quota_warning", 2)["address"] == other["address"]
    console(server, "PATCH", home(small), {"quota": 50_000})
    await_directory(server)
    with pytest.raises(smtplib.SMTPRecipientsRefused):
        deliver(small, 1)
    assert endpoint.wait("account.quota_full")["address"] == small["address"]
    assert len(endpoint.accepted()) == 3


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_a_customer_is_reported_when_its_storage_is_used_up_and_has_room_again(server, receiver):
    tenant = Tenant(server)
    endpoint = Endpoint(receiver, server, events=["customer.storage_full", "customer.storage_available"])
    server.command("plan", "create", "thin", "--storage", "2KiB", "--overcommit", "yes")
    server.command("domain", "change", tenant.name, "--plan", "thin")
    with mail.lmtp(server) as client:
        client.sendmail("a@elsewhere.test", [tenant.ann["address"]], "Subject: data\r\n\r\n" + "A line..\r\n" * 400)
    # Reading the use measures it, which the background would do only every half minute.
    wait_for(lambda: [console(node, "GET", f"/domains/{tenant.name}/usage") for node in server.nodes] and endpoint.requests, "the event")
    server.command("plan", "change", "thin", "--storage", "1GiB")
    assert endpoint.wait("customer.storage_available")["customer"]["name"] == tenant.name
    assert endpoint.types() == ["customer.storage_full", "customer.storage_available"]


@needs(*PROGRAMS)
def test_a_leaver_and_its_return_are_reported(server, receiver, tmp_path):
    with Slapd(tmp_path) as slapd:
        own = Company(server, slapd, "cat")
        own.sync()
        endpoint = Endpoint(receiver, server, events=["account.updated"])
        for count, expiry in enumerate([1, []], 1):
            slapd.replace(own.dn("cat"), shadowExpire=expiry)
            own.sync()
            assert endpoint.wait("account.updated", count)["changed"] == ["ldap"]


@pytest.mark.tier("full", "any_driver")
@needs("gcc")
def test_a_rejected_event_blocks_nothing_and_is_given_up_visibly(receiver, new_server, tmp_path):
    clock = Clock(tmp_path)
    node = new_server(accounts=1, config=receiver.config, environment=clock.environment)
    tenant = Tenant(node)
    endpoint = Endpoint(receiver, node, lambda event: 400 if event["data"]["address"].startswith("poison") else 204, events=["account.created"])
    tenant.create("poison")
    tenant.create("good")
    assert endpoint.wait("account.created")["address"] == f"good@{tenant.name}"
    endpoint.reaches(state="failing", retrying=1)
    node.stop()
    attempts = len(endpoint.requests)
    node.start()
    wait_for(lambda: 400 in [one.status for one in endpoint.requests[attempts:]], "a retry after the restart")
    clock.advance(3.1)
    (lost,) = endpoint.reaches(given_up=1, retrying=0)["recently_given_up"]
    assert (lost["id"], lost["event_type"]) == (endpoint.requests[0].headers["webhook-id"], "account.created")
    assert lost["id"] in node.command("webhook", "show", endpoint.id).stdout


@pytest.mark.tier("full", "any_driver")
def test_a_restore_replays_nothing_and_revives_no_secret(receiver, start, repository):  # noqa: F811
    node = start(config=receiver.config)
    endpoint = Endpoint(receiver, node, lambda event: 503, events=["account.created"])
    tenant = Tenant(node)
    repository(node, "create")
    node.stop()
    restored = repository.rebuild("restored")
    restored.config_file.write_text(node.config_file.read_text())
    endpoint.requests, endpoint.answer = [], lambda event: 204
    node = endpoint.server = tenant.server = start(restored)
    carol = tenant.create("carol")
    assert endpoint.shown()["state"] == "needs-secret" and console(node, "POST", f"{endpoint.path}/test")["error"]
    endpoint.secret = console(node, "POST", f"{endpoint.path}/secret", {})["secret"]
    assert endpoint.wait("account.created")["address"] == carol["address"]
    assert [len(one.headers["webhook-signature"].split()) for one in endpoint.requests] == [1]


@pytest.mark.tier("full", "cluster")
def test_events_survive_the_leader(receiver, tmp_path):
    cluster = Cluster(tmp_path, nodes=3, accounts=1, shards=1, config=receiver.config).start()
    try:
        first = leader(cluster, "control")
        survivor = next(node for node in cluster.nodes if node is not first)
        tenant = Tenant(survivor)
        endpoint = Endpoint(receiver, survivor, events=["account.created"])
        names = [tenant.create("before")["address"]]
        wait_for(lambda: endpoint.shown()["last_delivery_ms"], "the record of the delivery")
        endpoint.answer = lambda event: 503
        names += [tenant.create(f"during{number}")["address"] for number in range(5)]
        endpoint.reaches(state="failing")
        first.kill()
        endpoint.answer = lambda event: 204
        endpoint.wait("account.created", 6)
        names.append(tenant.create("after")["address"])
        endpoint.wait("account.created", 7)
        assert [event["data"]["address"] for event in endpoint.accepted()] == names
        assert [one.event["data"]["address"] for one in endpoint.requests].count(names[0]) == 1
        assert len({(one.headers["webhook-id"], one.body) for one in endpoint.requests}) == 7
    finally:
        cluster.stop()
