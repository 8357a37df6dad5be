"""Tests push subscriptions (RFC 8620 §7.2). http-ece decrypts, and cryptography checks the VAPID token."""

import base64
import collections
import datetime
import http.server
import json
import os
import socket
import tarfile
import threading
import time

import http_ece
import pytest
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.asymmetric.utils import encode_dss_signature
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

import mail
from api import metrics
from clustered import deliver, group_of, leader
from internet_hosts import Authority
from jmap import CONFIG, USING, WEBMAIL, Jmap
from mail import wait_for
from nodes import Cluster, Server
from tenants import Tenant, console
from test_backup import repository, start  # noqa: F401 (fixtures)
from test_jmap import imported, message
from test_jmap_access import PAGE, app_password, ask, cookie, token

pytestmark = pytest.mark.tier("full", "three_nodes", "any_driver")

VAPID = "urn:ietf:params:jmap:webpush-vapid"
DAY = 24 * 3600
Push = collections.namedtuple("Push", "headers body time")


def encoded(data):
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def decoded(text):
    return base64.urlsafe_b64decode(text + "==")


def in_seconds(seconds):
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + seconds))


def days_until(date):
    return round((datetime.datetime.fromisoformat(date).timestamp() - time.time()) / DAY)


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        push = Push(self.headers, self.rfile.read(int(self.headers["content-length"])), time.monotonic())
        status, headers = self.server.answers.get(self.path, (201, {}))
        self.server.pushes[self.path].append(push)
        self.send_response(status)
        for name, value in (headers | {"content-length": 0}).items():
            self.send_header(name, value)
        self.end_headers()

    do_GET = do_POST

    def log_message(self, *_):
        pass


@pytest.fixture(scope="module")
def service(tmp_path_factory):
    """A push service. `pushes` has the requests for each path, and `answers` the responses other than 201."""
    authority = Authority(tmp_path_factory.mktemp("push-service") / "ca")
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as made:
        made.socket = authority.issue("127.0.0.1").context().wrap_socket(made.socket, server_side=True, do_handshake_on_connect=False)
        made.pushes, made.answers, made.origin = collections.defaultdict(list), {}, f"https://127.0.0.1:{made.server_port}"
        made.egress = f'[egress]\nallow_networks = ["127.0.0.1/32"]\nca = "{authority.path}"\n'
        made.config = CONFIG + made.egress
        threading.Thread(target=made.serve_forever, args=(0.05,), daemon=True).start()
        yield made
        made.shutdown()


@pytest.fixture(scope="module")
def server(tmp_path_factory, service):
    made = Server(tmp_path_factory.mktemp("push"), accounts=1, shards=1, config=service.config).start()
    yield made
    made.stop()


@pytest.fixture
def tenant(server):
    return Tenant(server)


class Device:
    """A new subscription, with a URL of its own."""

    def __init__(self, service, client, is_encrypted=True, **properties):
        self.client, self.path, self.taken = client, f"/{os.urandom(8).hex()}", 0
        self.pushes, self.is_encrypted = service.pushes[self.path], is_encrypted
        self.key, self.auth = ec.generate_private_key(ec.SECP256R1()), os.urandom(16)
        public = self.key.public_key().public_bytes(Encoding.X962, PublicFormat.UncompressedPoint)
        keys = {"p256dh": encoded(public), "auth": encoded(self.auth)} if is_encrypted else None
        self.created = client.create("PushSubscription", **{"deviceClientId": "a", "url": service.origin + self.path, "keys": keys} | properties)
        self.id = self.created.get("id")

    def next(self, seconds=20):
        """Waits for the next message."""
        wait_for(lambda: len(self.pushes) > self.taken, "a push", seconds)
        self.taken += 1
        body = self.pushes[self.taken - 1].body
        return json.loads(http_ece.decrypt(body, private_key=self.key, auth_secret=self.auth) if self.is_encrypted else body)

    def verified(self):
        verification = self.next()
        assert (verification["@type"], verification["pushSubscriptionId"]) == ("PushVerification", self.id)
        assert self.client.update("PushSubscription", self.id, {"verificationCode": verification["verificationCode"]}) is None
        return self

    def changed(self, seconds=20):
        change = self.next(seconds)
        assert (change["@type"], list(change["changed"])) == ("StateChange", [self.client.id])
        return change["changed"][self.client.id]

    def is_silent(self):
        return len(self.pushes) == self.taken


def listed(client):
    return [one["id"] for one in client("PushSubscription/get")["list"]]


def two_pushes(server, account, witness):
    """Delivers twice. The second push follows all requests that the first delivery has caused."""
    for _ in range(2):
        deliver(server, account, message("news"))
        assert "EmailDelivery" in witness.changed()


def witness_of(service, client):
    return Device(service, client, types=["EmailDelivery"]).verified()


def server_key(client):
    return client.session["capabilities"][VAPID]["applicationServerKey"]


def claims(push, key):
    """Checks the signature of the VAPID token (RFC 8292), and returns its claims."""
    scheme, _, rest = push.headers["authorization"].partition(" ")
    parameters = dict(one.split("=") for one in rest.split(", "))
    signed, _, signature = parameters["t"].rpartition(".")
    numbers = (int.from_bytes(half) for half in (decoded(signature)[:32], decoded(signature)[32:]))
    public = ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP256R1(), decoded(key))
    public.verify(encode_dss_signature(*numbers), signed.encode(), ec.ECDSA(hashes.SHA256()))
    header, body = (json.loads(decoded(part)) for part in signed.split("."))
    assert (scheme, parameters["k"], header["alg"]) == ("vapid", key, "ES256")
    return body


@pytest.mark.tier("default", "three_nodes", "any_driver")
def test_a_verified_url_gets_the_changes_of_every_protocol_encrypted_and_signed(server, service, tenant):
    ann = Jmap(server, tenant.ann)
    device, unverified = Device(service, ann, types=["Email", "EmailDelivery", "Calendar"]).verified(), Device(service, ann)
    code = ann.get("PushSubscription", device.id)["verificationCode"]
    assert ann.update("PushSubscription", unverified.id, {"verificationCode": code}) == "invalidProperties"
    with mail.smtp(server) as smtp:
        smtp.sendmail("a@elsewhere.test", [tenant.ann["address"]], message("by SMTP"))
    changed = device.changed()
    assert (sorted(changed), changed["Email"]) == (["Email", "EmailDelivery"], ann("Email/get", ids=[])["state"])
    imported(ann, message("imported"))
    assert sorted(device.changed()) == ["Email", "EmailDelivery"]
    with mail.imap(server, tenant.ann) as imap:
        imap.select()
        imap.store("1", "+FLAGS", r"\Flagged")
    assert list(device.changed()) == ["Email"]
    assert unverified.next()["@type"] == "PushVerification" and unverified.is_silent()
    for push in device.pushes:
        said = claims(push, server_key(ann))
        assert said["aud"] == service.origin and 0 < said["exp"] - time.time() <= DAY and said["sub"].startswith("mailto:")
        assert (push.headers["content-encoding"], push.headers["ttl"]) == ("aes128gcm", str(DAY))
    assert [push.headers["urgency"] for push in device.pushes] == ["high", "high", "high", "normal"]
    assert VAPID not in ann.session["accounts"][ann.id]["accountCapabilities"] | ann.session["primaryAccounts"]


@pytest.mark.tier("default", "three_nodes", "any_driver")
def test_only_its_credential_sees_a_subscription_and_never_its_url(server, service, tenant):
    ann = Jmap(server, tenant.ann)
    device = Device(service, ann, expires=in_seconds(400 * DAY))
    assert days_until(device.created["expires"]) == 30
    assert ann("PushSubscription/get") == {"notFound": [], "list": [
        {"id": device.id, "deviceClientId": "a", "verificationCode": None, "expires": device.created["expires"], "types": None}]}
    assert [ann.error("PushSubscription/get", properties=[name]) for name in ("url", "keys")] == ["forbidden"] * 2
    assert ann.update("PushSubscription", device.id, {"url": service.origin}) == "invalidProperties"
    assert ann.update("PushSubscription", device.id, {"expires": in_seconds(2 * DAY)}) is None
    renewed = ann("PushSubscription/set", update={device.id: {"expires": in_seconds(90 * DAY)}})["updated"][device.id]
    assert days_until(renewed["expires"]) == 30
    session = Jmap(server, headers=cookie(server, tenant.ann) | PAGE)
    for other in session, Jmap(server, headers=app_password(server, tenant.ann, "jmap")), Jmap(server, tenant.bob):
        assert (listed(other), other.destroy("PushSubscription", device.id)) == ([], "notFound")
    assert Device(service, session).created["expires"] is None
    assert (ann.destroy("PushSubscription", device.id), listed(ann)) == (None, [])
    for name, value in [("url", "http://push.test/"), ("url", "https://a:b@push.test/"), ("url", "https://push.test:25/"),
                        ("keys", {"p256dh": encoded(bytes(65)), "auth": encoded(bytes(16))}), ("expires", in_seconds(-5)),
                        ("verificationCode", "x"), ("announcesMail", True)]:
        assert Device(service, ann, **{name: value}).created["properties"] == [name], value


def test_a_subscription_ends_with_its_credential_or_its_time(server, service, tenant):
    ann, name, session = tenant.ann, tenant.ann["username"], cookie(server, tenant.ann) | PAGE
    credentials = [app_password(server, ann, "jmap"), token(server, ann, areas=["jmap"], read_only=True), session]
    ended = [witness_of(service, Jmap(server, headers=headers)) for headers in credentials]
    witness = witness_of(service, Jmap(server, ann))
    deliver(server, ann, message("for all"))
    assert all(device.changed() for device in [*ended, witness])
    ended.append(witness_of(service, witness.client))
    assert witness.client.update("PushSubscription", ended[-1].id, {"expires": in_seconds(2)}) is None
    server.command("account", "app-password", "revoke", name, "1")
    server.command("token", "revoke", console(server, "GET", f"/api-tokens?account={name}")["items"][0]["id"])
    assert ask(server, session, "DELETE", "/api/v1/session").status == 200
    wait_for(lambda: listed(witness.client) == [witness.id], "the expiry")
    two_pushes(server, ann, witness)
    assert all(device.is_silent() for device in ended)


@pytest.mark.parametrize("cause", ["password", "disabled", "deleted"])
def test_what_signs_an_account_out_ends_its_subscriptions_for_good(server, service, tenant, cause):
    ann, name = tenant.ann, tenant.ann["username"]
    old = witness_of(service, Jmap(server, ann))
    if cause == "password":
        ann = ann | {"password": json.loads(server.command("account", "password", name, "--json").stdout)["password"]}
    elif cause == "disabled":
        server.command("account", "disable", name)
        server.command("account", "enable", name)
    else:
        server.command("account", "delete", name, "--confirm", name)
        server.command("deleted", "restore", "account", name)
    client = Jmap(server, ann)
    assert listed(client) == []
    two_pushes(server, ann, witness_of(service, client))
    assert old.is_silent()


def test_a_subscription_survives_a_rename_and_stays_out_of_an_export(server, service, tenant, tmp_path):
    device = Device(service, Jmap(server, tenant.ann), is_encrypted=False, deviceClientId="telephone-7").verified()
    server.command("domain", "rename", tenant.name, f"new-{tenant.name}")
    deliver(server, {"address": f"ann@new-{tenant.name}"}, message("renamed"))
    while "EmailDelivery" not in device.changed():
        assert device.taken < 5
    assert device.pushes[-1].headers["content-encoding"] is None
    server.command("export", tenant.ann["username"], str(tmp_path / "export.tar"))
    with tarfile.open(tmp_path / "export.tar") as archive:
        (name,) = [name for name in archive.getnames() if name.endswith("account/objects.json")]
        assert b"telephone-7" not in archive.extractfile(name).read()


def test_a_retry_combines_all_changes_and_a_lost_url_is_dropped(server, service, tenant):
    ann = Jmap(server, tenant.ann)
    busy, moved, gone, missing, witness = (witness_of(service, ann) for _ in range(5))
    service.answers |= {busy.path: (429, {"retry-after": 6}), gone.path: (410, {}), missing.path: (404, {}),
                        moved.path: (307, {"location": f"{service.origin}/elsewhere"})}
    two_pushes(server, tenant.ann, witness)
    del service.answers[busy.path]
    deliver(server, tenant.ann, message("last"))
    last = witness.changed()
    assert busy.changed() != last and busy.changed() == last
    assert busy.pushes[2].time - busy.pushes[1].time >= 6
    assert sorted(listed(ann)) == sorted(device.id for device in (busy, moved, witness))
    assert (len(gone.pushes), len(missing.pushes), service.pushes["/elsewhere"]) == (2, 2, [])
    assert 2 < len(moved.pushes) < 6, "the pause doubles"


def failures(server):
    return sum(metrics(node).get('estafette_jmap_pushes_total{result="failure"}', 0) for node in server.nodes)


# A limit is exact only on one node.
@pytest.mark.tier("full", "any_driver")
def test_an_account_can_neither_scan_a_network_nor_flood_a_host(new_server, service):
    server = new_server(accounts=2, shards=1, config=service.config)
    account = server.accounts[0]
    ann = Jmap(server.nodes[0], account)
    with socket.create_server(("127.0.0.2", 0)) as inside:
        hidden = Device(service, ann, url=f"https://127.0.0.2:{inside.getsockname()[1]}/")
        wait_for(lambda: failures(server) == 1, "the refusal")
        inside.setblocking(False)
        with pytest.raises(BlockingIOError):
            inside.accept()
    assert listed(ann) == [hidden.id], "the outcome must not show"
    assert [Device(service, ann).created.get("type") for _ in range(10)] == [None] * 9 + ["overQuota"]
    ann("PushSubscription/set", destroy=listed(ann))
    outcomes = []
    for _ in range(21):
        device = Device(service, ann)
        outcomes.append(device.created.get("type") or ann.destroy("PushSubscription", device.id))
    assert outcomes == [None] * 20 + ["rateLimit"]

    bob = Jmap(server, server.accounts[1])
    device, began = Device(service, bob, types=["Email"]).verified(), time.monotonic()
    while time.monotonic() < began + 20:
        deliver(server, server.accounts[1], message("flood"))
    state = bob("Email/get", ids=[])["state"]
    while device.changed()["Email"] != state:
        assert device.taken <= 1 + 30 + (time.monotonic() - began) / 5


def test_the_webmail_is_sent_only_new_mail_with_its_sender_and_subject(server, service, tenant):
    ann, own = Jmap(server, headers=cookie(server, tenant.ann) | PAGE), tenant.ann["address"]
    ann.using = [*USING, WEBMAIL, VAPID]
    announcing = {"types": ["EmailDelivery"], "announcesMail": True}
    assert Device(service, ann, is_encrypted=False, **announcing).created["properties"] == ["keys"]
    device, witness = Device(service, ann, **announcing).verified(), witness_of(service, ann)
    two_pushes(server, tenant.ann, witness)
    assert device.is_silent(), "the setting is off"
    assert ann.update("MailSettings", "singleton", {"notifications": True}) is None
    ann.draft(own, own, "draft")
    imported(ann, message("junk"), receivedAt=in_seconds(0), mailboxIds={ann.mailbox("junk"): True})
    imported(ann, message("read"), receivedAt=in_seconds(0), keywords={"$seen": True})
    imported(ann, message("old"), receivedAt=in_seconds(-2 * DAY))
    deliver(server, tenant.ann, message("=?utf-8?q?D=C3=A9jeuner?= " + "x" * 900, sender="Zoe <zoe@elsewhere.test>"))
    (announced,) = device.next()["newMail"]
    assert (announced["sender"], announced["subject"]) == ("Zoe", "Déjeuner " + "x" * 150)
    assert ann.get("Email", announced["id"], "subject")["subject"].startswith("Déjeuner")
    deliver(server, tenant.ann, message("next"))
    assert [(one["sender"], one["subject"]) for one in device.next()["newMail"]] == [("a@elsewhere.test", "next")]


@pytest.mark.tier("full", "any_driver")
@pytest.mark.parametrize("scope", ["account", "all"])
def test_a_restore_keeps_the_key_and_revives_no_subscription(service, start, repository, scope):  # noqa: F811
    node = start(config=service.config)
    ann = Tenant(node).ann
    revoked = witness_of(service, Jmap(node, ann))
    repository(node, "create")
    assert revoked.client.destroy("PushSubscription", revoked.id) is None
    if scope == "all":
        node.stop()
        restored = repository.rebuild("restored")
        restored.config_file.write_text(node.config_file.read_text())
        node = start(restored)
    else:
        node.command("account", "delete", ann["username"], "--confirm", ann["username"], "--purge")
        repository(node, "restore", "--account", ann["address"])
    client = Jmap(node, ann)
    assert (listed(client), server_key(client)) == ([], server_key(revoked.client))
    two_pushes(node, ann, witness_of(service, client))
    assert revoked.is_silent()


@pytest.mark.tier("full", "cluster")
def test_a_change_is_pushed_after_a_shard_move_and_the_death_of_the_leader(service, tmp_path):
    cluster = Cluster(tmp_path, nodes=4, accounts=1, shards=2, config=service.config).start()
    try:
        account = cluster.accounts[0]
        groups, first = {group["group"]: group for group in cluster.status()["groups"]}, group_of(cluster, account)
        (outside,) = [node for node in cluster.nodes if node.number not in [member["node"] for member in groups[first]["members"]]]
        (key,) = {server_key(Jmap(node, account)) for node in cluster.nodes}
        device = witness_of(service, Jmap(outside, headers=cookie(outside, account) | PAGE))
        two_pushes(cluster, account, device)
        second = next(name for name in groups if name.startswith("shard-") and name != first)
        cluster.command("cluster", "migrate", account["username"], "--to", second.removeprefix("shard-"))
        wait_for(lambda: group_of(cluster, account) == second, "the shard move", 60)
        two_pushes(cluster, account, device)
        # The old leader knows that it must wait for an hour. The new one knows only that a change is unsent.
        service.answers[device.path] = (503, {"retry-after": 3600})
        deliver(cluster, account, message("unsent"))
        unsent = device.changed()
        del service.answers[device.path]
        leader(cluster, second).kill()
        assert device.changed(60) == unsent
        assert all(claims(push, key) for push in device.pushes)
    finally:
        cluster.stop()
