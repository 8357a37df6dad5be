"""Tests what a browser cannot send: replayed, forged and misdirected responses of an authenticator.

tests/browser/passkeys.test.ts uses Chromium's authenticator.
"""

import base64
import hashlib
import json
import os

import pytest
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec

from nodes import Server
from tenants import Tenant, console, home
from test_sign_in import NEW_PASSWORD, Browser, add_second_factor

pytestmark = pytest.mark.tier("default", "three_nodes", "any_driver")

HOST = "mail.example.net"
# The flags of the authenticator data (WebAuthn Level 3 §6.1).
PRESENT, VERIFIED, ATTESTED = 1, 4, 64


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    made = Server(tmp_path_factory.mktemp("passkeys"), accounts=1, shards=2, config="[login]\nfailure_delay = 0\n").start()
    yield made
    made.stop()


@pytest.fixture
def tenant(server):
    return Tenant(server)


class Page(Browser):
    """A browser on a page of one host name."""

    def __init__(self, server, host=HOST):
        super().__init__(server)
        self.origin = {"origin": f"https://{host}", "sec-fetch-site": "same-origin"}

    def ask(self, *request, **options):
        return super().ask(*request, headers=self.origin, **options)


def text(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


class Authenticator:
    """Holds one P-256 credential, without a signature counter."""

    def __init__(self):
        self.key, self.id, self.handle = ec.generate_private_key(ec.SECP256R1()), os.urandom(16), None

    def answer(self, given, response):
        credential = {"id": text(self.id), "rawId": text(self.id), "type": "public-key", "response": response}
        return {"state": given["state"], "credential": credential}

    @staticmethod
    def signed_parts(given, kind, flags, host):
        client = json.dumps({"type": kind, "challenge": given["options"]["challenge"], "origin": f"https://{host}"})
        return client.encode(), hashlib.sha256(host.encode()).digest() + bytes([flags]) + bytes(4)

    def create(self, given, flags=PRESENT | VERIFIED):
        self.handle, point = given["options"]["user"]["id"], self.key.public_key().public_numbers()
        client, data = self.signed_parts(given, "webauthn.create", flags | ATTESTED, HOST)
        cose = b"\xa5\x01\x02\x03\x26\x20\x01\x21\x58\x20" + point.x.to_bytes(32) + b"\x22\x58\x20" + point.y.to_bytes(32)
        data += bytes(16) + len(self.id).to_bytes(2) + self.id + cose
        attestation = b"\xa3\x63fmt\x64none\x67attStmt\xa0\x68authData\x58" + bytes([len(data)]) + data
        return self.answer(given, {"clientDataJSON": text(client), "attestationObject": text(attestation)})

    def get(self, page, flags=PRESENT | VERIFIED, host=HOST):
        given = page.do("POST", "/session/passkey/options")
        client, data = self.signed_parts(given, "webauthn.get", flags, host)
        signature = self.key.sign(data + hashlib.sha256(client).digest(), ec.ECDSA(hashes.SHA256()))
        parts = {"clientDataJSON": text(client), "authenticatorData": text(data), "signature": text(signature)}
        return {"passkey": self.answer(given, {**parts, "userHandle": self.handle})}


def options(page, account, **more):
    return page.do("POST", f"{home(account)}/passkeys/options", {"current_password": account["password"], **more})


def register(page, account, **more):
    device = Authenticator()
    page.do("POST", f"{home(account)}/passkeys", {"name": text(device.id), "passkey": device.create(options(page, account, **more))})
    return device


def signed_in(server, device):
    page = Page(server)
    assert page.do("POST", "/session/passkey", device.get(page))["state"] == "active"
    return page


def test_only_a_fresh_verified_signature_for_this_host_signs_in(server, tenant):
    device, page = register(Page(server).sign_in(tenant.ann), tenant.ann), Page(server)
    body = device.get(page)
    assert page.do("POST", "/session/passkey", body)["username"] == tenant.ann["username"]
    for node in server.nodes:
        assert Page(server).refusal("POST", "/session/passkey", body, node=node) == (422, "passkey-expired")
    forger, other = Authenticator(), Page(server, "mail.example.org")
    forger.id, forger.handle = device.id, device.handle
    altered = device.get(page)
    altered["passkey"]["state"] = altered["passkey"]["state"].replace('"started_ms":1', '"started_ms":2')
    for sender, body, code in [
        (page, forger.get(page), "passkey-refused"),
        (page, device.get(page, flags=PRESENT), "passkey-refused"),
        (page, device.get(page, host="mail.example.org"), "passkey-refused"),
        (other, device.get(other, host="mail.example.org"), "passkey-not-registered"),
        (other, device.get(page), "passkey-expired"),
        (page, altered, "passkey-expired"),
    ]:
        assert sender.refusal("POST", "/session/passkey", body) == (422, code)
    assert Page(server, "192.0.2.1").refusal("POST", "/session/passkey/options") == (422, "passkey-host")
    assert console(server, "GET", f"{home(tenant.ann)}/passkeys")["items"][0]["last_used_ms"]


def test_adding_a_passkey_needs_both_factors_of_the_owner(server, tenant):
    ann, bob, path = Page(server).sign_in(tenant.ann), Page(server).sign_in(tenant.bob), f"{home(tenant.ann)}/passkeys"
    assert ann.refusal("POST", f"{path}/options", {}) == (422, "current-password-required")
    assert Page(server).sign_in(tenant.admin).refusal("POST", f"{path}/options", {})[0] == 403
    for passkey, code in [
        (Authenticator().create(options(bob, tenant.bob)), "passkey-expired"),
        (Authenticator().create(options(ann, tenant.ann), flags=PRESENT), "passkey-refused"),
    ]:
        assert ann.refusal("POST", path, {"name": "n", "passkey": passkey}) == (422, code)
    codes = add_second_factor(ann, tenant.ann)
    assert ann.refusal("POST", f"{path}/options", {"current_password": tenant.ann["password"]}) == (422, "code-required")
    page = signed_in(server, register(ann, tenant.ann, code=codes[0]))
    page.do("POST", f"{home(tenant.ann)}/app-passwords", {"name": "phone"})
    foreign = register(bob, tenant.bob).get(page)
    assert page.refusal("POST", "/session/confirmation", foreign) == (422, "other-passkey")


def test_a_passkey_follows_its_account_and_ends_with_a_reset(server, tenant):
    owner, ann = Page(server).sign_in(tenant.ann), home(tenant.ann)
    first, second = register(owner, tenant.ann), register(owner, tenant.ann)
    sessions = [signed_in(server, first), signed_in(server, second)]
    console(server, "DELETE", f"{ann}/passkeys/1")
    assert [page.user() for page in sessions] == [None, tenant.ann["username"]]

    def refusal(device):
        return Page(server).refusal("POST", "/session/passkey", device.get(Page(server)))

    assert refusal(first) == (422, "passkey-not-registered")
    number = console(server, "PATCH", ann, {"disabled": True})["id"]
    assert refusal(second) == (403, "account-disabled")
    console(server, "PATCH", ann, {"disabled": False})
    console(server, "DELETE", f"{ann}?confirm={tenant.ann['username']}")
    assert refusal(second) == (422, "passkey-not-registered")
    console(server, "POST", f"/deleted/accounts/{number}/restore", {})
    page = signed_in(server, second)
    page.do("PUT", f"{ann}/password", {"password": NEW_PASSWORD})
    assert page.do("GET", "/session")["method"] == "password"
    assert refusal(second) == (422, "passkey-not-registered")
