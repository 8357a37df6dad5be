"""Tests SCRAM-SHA-256 on all four protocols, with a client of our own and with real ones."""

import base64
import hashlib
import hmac
import json
import os
import re
import socket
import subprocess

import pytest

import mail
from conftest import Server, needs
from imap_talk import Talk
from tenants import Tenant, call, console
from test_credentials import PHRASE, Browser, app_password, at, cli, enable, public
from test_operation import reload
from test_programs import MBSYNC

pytestmark = pytest.mark.tier("default", "three_nodes", "five_nodes", "any_driver")

# For each protocol: the listener, the command, and how a challenge and a success begin.
PROTOCOLS = {
    "imap": ("imaps", "a AUTHENTICATE SCRAM-SHA-256 {}", "+ ", "a OK"),
    "pop3": ("pop3s", "AUTH SCRAM-SHA-256 {}", "+ ", "+OK"),
    "submission": ("submissions", "AUTH SCRAM-SHA-256 {}", "334 ", "235 "),
    "managesieve": ("managesieve", 'AUTHENTICATE "SCRAM-SHA-256" "{}"', '"', "OK"),
}
ALL = set(PROTOCOLS)
CONFIG = "[login]\nscram = true\nfailure_delay = 0\nfailures_per_address = 100000\n[public]\nhostname = 'mail.example.net'\n"


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    made = Server(tmp_path_factory.mktemp("scram"), accounts=2, shards=1, config=CONFIG).start()
    yield made
    made.stop()


@pytest.fixture
def tenant(server):
    return Tenant(server)


def encode(data):
    return base64.b64encode(data if isinstance(data, bytes) else data.encode()).decode()


class Client:
    """A connection with TLS that is ready to log in. Each method sends one message of RFC 5802."""

    def __init__(self, server, protocol="imap", name="localhost"):
        listener, self.command, self.more, self.success = PROTOCOLS[protocol]
        self.quote = '"' if protocol == "managesieve" else ""
        self.socket = socket.create_connection(server.address(listener), timeout=60)
        self.file = self.socket.makefile("rb")
        if protocol == "managesieve":
            self.read_until("OK")
            assert self.say("STARTTLS").startswith("OK")
        context = server.tls()
        context.check_hostname = name == "localhost"
        self.socket = context.wrap_socket(self.socket, server_hostname=name)
        self.file = self.socket.makefile("rb")
        self.offer = self.read_until("OK" if self.quote else "")
        if protocol in ("pop3", "submission"):
            self.offer = self.say("CAPA" if protocol == "pop3" else "EHLO client.test")
            self.offer += self.read_until("." if protocol == "pop3" else "250 ")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.file.close()
        self.socket.close()

    def read_until(self, start):
        text = line = self.file.readline().decode()
        while line and not line.startswith(start):
            text += (line := self.file.readline().decode())
        return text

    def say(self, line):
        self.socket.sendall(line.encode() + b"\r\n")
        return self.read_until("").rstrip("\r\n")

    def respond(self, text):
        return self.say(self.quote + text + self.quote)

    def challenge(self, line):
        return base64.b64decode(line.removeprefix(self.more).strip('"'), validate=True).decode()

    def start(self, name, authzid=""):
        """Returns the salt and the iteration count."""
        self.header, self.first = f"n,{authzid and 'a=' + authzid},", f"n={name},r={os.urandom(12).hex()}"
        self.reply = self.challenge(self.say(self.command.format(encode(self.header + self.first))))
        self.nonce, salt, count = (part[2:] for part in self.reply.split(","))
        self.parameters = base64.b64decode(salt), int(count)
        return self.parameters

    def prove(self, password):
        """Returns the refusal, or None if the server has sent its correct signature."""
        salted = hashlib.pbkdf2_hmac("sha256", password.encode(), *self.parameters)
        key, server_key = (hmac.digest(salted, name, "sha256") for name in (b"Client Key", b"Server Key"))
        last = f"c={encode(self.header)},r={self.nonce}"
        signed = f"{self.first},{self.reply},{last}".encode()
        signature = hmac.digest(hashlib.sha256(key).digest(), signed, "sha256")
        line = self.respond(encode(f"{last},p={encode(bytes(a ^ b for a, b in zip(key, signature)))}"))
        if not line.startswith(self.more):
            return line
        assert self.challenge(line) == "v=" + encode(hmac.digest(server_key, signed, "sha256"))

    def login(self, account, authzid=""):
        """Returns the refusal, or None."""
        self.start(account["username"], authzid)
        refusal = self.prove(account["password"])
        assert refusal is not None or (line := self.respond("")).startswith(self.success), line
        return refusal


def refusal(server, account, protocol="imap", authzid=""):
    with Client(server, protocol) as client:
        return client.login(account, authzid)


def accepted(server, account):
    return {protocol for protocol in PROTOCOLS if refusal(server, account, protocol) is None}


def set_password(server, account, password):
    console(server, "PUT", at(account, "password"), {"password": password})
    return account | {"password": password}


def test_every_protocol_logs_in_and_a_new_password_ends_the_session(server, tenant):
    sessions = []
    for protocol, command, answer in [("imap", "b STATUS INBOX (MESSAGES)", "* STATUS"), ("pop3", "STAT", "+OK 0"),
                                      ("submission", f"MAIL FROM:<{tenant.ann['address']}>", "250 "),
                                      ("managesieve", "LISTSCRIPTS", "OK")]:
        sessions.append(client := Client(server, protocol))
        assert "LOGIN SCRAM-SHA-256" in client.offer.replace("AUTH=", "")
        assert client.login(tenant.ann, authzid=tenant.ann["address"]) is None
        assert client.say(command).startswith(answer)
    new = set_password(server, tenant.ann, PHRASE)
    for client in sessions:
        with client:
            assert "password changed" in client.file.read().decode().lower()
    assert (accepted(server, tenant.ann), accepted(server, new)) == (set(), ALL)


def test_every_way_to_set_a_password_makes_its_verifier(server, tenant):
    assert refusal(server, tenant.admin) is None
    token = cli(server, "account", "invite", tenant.bob["username"])["url"].split("#")[1]
    assert public(server, "/single-use-links/password", token=token, password=PHRASE)[0] == 200
    assert refusal(server, tenant.bob) and refusal(server, tenant.bob | {"password": PHRASE}) is None
    console(server, "POST", f"/domains/{tenant.name}/account-imports", {"csv": f"address,password\ncy,{PHRASE}\n"})
    assert refusal(server, {"username": f"cy@{tenant.name}", "password": PHRASE}) is None
    # SASLprep resolves the ligature, and removes the soft hyphen.
    set_password(server, tenant.ann, "\ufb01ve o\u00adtters on a ladder")
    assert refusal(server, tenant.ann | {"password": "five otters on a ladder"}) is None
    console(server, "DELETE", at(tenant.ann, "password"))
    assert refusal(server, tenant.ann | {"password": "five otters on a ladder"})


def test_app_passwords_keep_their_protocols_and_a_second_factor_needs_them(server, tenant):
    phone = app_password(server, tenant.ann, protocols="imap,submission")
    assert (accepted(server, phone), refusal(server, tenant.ann)) == ({"imap", "submission"}, None)
    enable(server, tenant.ann)
    assert refusal(server, tenant.ann) == refusal(server, tenant.ann | {"password": "wrong"}) is not None
    with Client(server) as client:
        assert client.login(phone) is None
        console(server, "DELETE", at(tenant.ann, f"app-passwords/{phone['id']}"))
        assert client.file.read().startswith(b"* BYE")
    assert refusal(server, phone)


def test_unknown_names_and_missing_verifiers_look_like_a_wrong_password(server, tenant):
    lacking, seen = server.accounts[0], set()
    for name, password in [(tenant.ann["address"], "wrong"), (f"nobody@{tenant.name}", "wrong"),
                           (lacking["address"], lacking["password"])]:
        salts = set()
        for node in server.nodes:
            with Client(node) as client:
                salt, count = client.start(name)
                salts.add(salt)
                seen.add((len(salt), count, client.prove(password)))
        assert len(salts) == 1
    assert seen == {(16, 16384, "a NO [AUTHENTICATIONFAILED] Authentication failed")}
    mail.imap(server, lacking).logout()
    mail.wait_for(lambda: refusal(server, lacking) is None, "the verifier")
    with Client(server) as client:
        assert client.start(lacking["address"])[0] in salts


def test_a_right_proof_is_not_enough(server, tenant):
    assert "AUTHORIZATIONFAILED" in refusal(server, tenant.ann, authzid=tenant.bob["address"])
    with Client(server) as client:
        client.start(tenant.ann["username"])
        assert client.prove(tenant.ann["password"]) is None
        assert client.respond("*").startswith("a BAD") and client.say("b SELECT INBOX").startswith("b BAD")
        assert cli(server, "session", "list", "--account", tenant.ann["username"]) == []
        client.start(tenant.ann["username"])
        assert client.prove(tenant.ann["password"]) is None
        set_password(server, tenant.ann, PHRASE)
        assert client.respond("").startswith("a NO [AUTHENTICATIONFAILED]")
    console(server, "PATCH", at(tenant.bob, "services"), {"mailbox": False})
    assert accepted(server, tenant.bob) == {"submission"}
    server.command("account", "disable", tenant.bob["username"])
    assert "account disabled" in refusal(server, tenant.bob, "submission")


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_wrong_proofs_are_limited_and_recorded(new_server):
    server = new_server(accounts=1, shards=1, config=CONFIG.replace("100000", "3"))
    node, ann = server.nodes[0], Tenant(server).ann
    assert refusal(node, ann, "pop3") is None
    for _ in range(3):
        assert "AUTHENTICATIONFAILED" in refusal(node, ann | {"password": "wrong"})
    assert "[LIMIT]" in refusal(node, ann)
    with Talk(node) as plain:
        plain.no(f"LOGIN {ann['username']} {ann['password']}", b"[LIMIT]")
    wanted = {("pop3", "success", 1), ("imap", "wrong-password", 3), ("imap", "blocked", 2)}
    mail.wait_for(lambda: wanted == {(item["protocol"], item["result"], item["count"])
                                     for item in cli(node, "session", "history", ann["username"])}, "the history")
    assert node.whole_log().count("login failed") == 5


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_the_setting_is_switched_on_and_off(new_server):
    server = new_server(accounts=1, shards=1, config=CONFIG.replace("scram = true", "scram = false"))
    tenant = Tenant(server)
    ann, bob, phone = tenant.ann, tenant.bob, app_password(server, tenant.ann)

    def switch(old, new):
        for node in server.nodes:
            reload(node, f"scram = {old}", f"scram = {new}")

    for protocol in PROTOCOLS:
        with Client(server, protocol) as client:
            assert "PLAIN" in client.offer and "SCRAM" not in client.offer
            assert not client.say(client.command.format(encode("n,,n=a,r=b"))).startswith(client.more)
    mail.imap(server, ann).logout()
    switch("false", "true")
    assert refusal(server, ann) and refusal(server, phone) and refusal(server, bob)
    Browser(server, ann)
    mail.pop3(server, phone).quit()
    mail.submission(server, bob).quit()
    mail.wait_for(lambda: not any(refusal(server, account) for account in (ann, phone, bob)), "the verifiers")
    switch("true", "false")
    new = set_password(server, bob, PHRASE)
    switch("false", "true")
    assert refusal(server, bob) and refusal(server, new) and refusal(server, ann) is None
    assert call(server, tenant.admin, "DELETE", "/password-verifiers")[0] == 403
    server.command("operator", "delete-scram-verifiers")
    assert refusal(server, ann) and refusal(server, phone)
    audit = [entry["action"] for entry in console(server, "GET", "/audit")["items"] if "scram" in json.dumps(entry)]
    assert [action for action in audit if action != "settings.files"] == ["cluster.scram-verifiers.delete"]
    mail.imap(server, ann).logout()


def command_of(program, server, account, folder):
    """Returns a command that logs in with SCRAM. gsasl and mbsync choose it by themselves."""
    user, password, ca = account["address"], account["password"], server.ca
    port = {name: server.address(name)[1] for name in ("imap", "imaps", "pop3s", "submissions")}
    if program == "gsasl":
        return ["gsasl", "--imap", "--starttls", "--no-cb", f"--x509-ca-file={ca}", "-a", user, "-p", password,
                "localhost", str(port["imap"])]
    if program == "mbsync":
        (folder / "rc").write_text(MBSYNC.format(host="localhost", port=port["imaps"], user=user, password=password,
                                                 ca=ca, folder=folder, tls="SSLType"))
        return ["mbsync", "-c", folder / "rc", "-Dn", "--list", "all"]
    common = ["--host=localhost", "--tls=on", "--tls-starttls=off", f"--tls-trust-file={ca}", "--debug",
              "--auth=scram-sha-256", f"--user={user}", f"--passwordeval=echo {password}"]
    if program == "msmtp":
        return ["msmtp", *common, f"--port={port['submissions']}", f"--from={user}", user]
    return ["mpop", *common, f"--port={port['pop3s']}", "--auth-only", f"--delivery=mbox,{folder}/mbox"]


@pytest.mark.tier("full", "three_nodes", "any_driver")
@needs("gsasl", "mbsync", "mpop", "msmtp")
@pytest.mark.parametrize("program", ["gsasl", "mbsync", "mpop", "msmtp"])
def test_real_clients_log_in(server, tenant, tmp_path, program):
    def run(account):
        done = subprocess.run(command_of(program, server, account, tmp_path), input="Subject: s\n\ntext\n", text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=60,
                              env=os.environ | {"HOME": str(tmp_path)})
        assert re.search(r"AUTH(ENTICATE)? SCRAM-SHA-256", done.stdout), done.stdout
        return done.returncode

    assert run(tenant.ann) == 0
    phone = app_password(server, tenant.ann)
    enable(server, tenant.ann)
    assert run(phone) == 0 and run(tenant.ann) != 0
