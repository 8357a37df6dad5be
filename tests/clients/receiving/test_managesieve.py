"""Tests ManageSieve with real clients and on the wire, and named scripts in the API and the CLI."""

import base64
import json
import os
import subprocess

import pytest
from sievelib.managesieve import Client

import mail
from clustered import deliver, text
from conftest import needs
from hostile import Wire
from nodes import Server
from tenants import Tenant, call, console

pytestmark = pytest.mark.tier("default", "any_nodes")

# A client that reads it by lines would take parts of it for responses.
SCRIPT = 'require "fileinto";\r\n/* "quoted" \\ été\r\nOK\r\n{3}\r\n*/\r\nfileinto "Sorted";\r\n'
INVALID = "keep;\r\nkeap;\r\n"
RULE = {"name": "All", "conditions": [], "actions": {"move_to": "Listed"}}
NET_SIEVE = """
require 'Net/Sieve.php';
[, $port, $ca, $user, $password, $script, $invalid] = $argv;
$show = fn($result) => is_a($result, 'PEAR_Error') ? $result->getMessage() : $result;
$sieve = new Net_Sieve();
echo json_encode(array_map($show, [
    'connect' => $sieve->connect('localhost', $port, ['ssl' => ['cafile' => $ca]], true),
    'login' => $sieve->login($user, $password),
    'extension' => $sieve->hasExtension('fileinto'),
    'space' => $sieve->haveSpace('été', 1000),
    'install' => $sieve->installScript('été', $script, true),
    'invalid' => $sieve->installScript('été', $invalid),
    'second' => $sieve->installScript('a "b"', '/* empty script */'),
    'list' => $sieve->listScripts(),
    'active' => $sieve->getActive(),
    'get' => $sieve->getScript('été'),
    'remove' => $sieve->removeScript('a "b"'),
    'logout' => $sieve->disconnect(),
]));
"""


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    config = '[login]\nfailure_delay = "1ms"\nmax_failure_delay = "1ms"\nfailures_per_address = 1000\n'
    made = Server(tmp_path_factory.mktemp("managesieve"), accounts=1, shards=1, config=config).start()
    yield made
    made.stop()


@pytest.fixture
def tenant(server):
    return Tenant(server)


class Session(Wire):
    """A raw ManageSieve connection."""

    def __init__(self, server, account=None, tls=True, source=None):
        super().__init__(server.address("managesieve"), source=source)
        self.capabilities = self.response()
        if tls:
            assert self.say("STARTTLS").startswith("OK")
            self.start_tls(server.tls())
            self.capabilities = self.response()
        if account:
            assert self.log_in(account) == 'OK "Logged in"\r\n'

    def response(self):
        lines = [self.line()]
        while lines[-1] and not lines[-1].startswith((b"OK ", b"NO ", b"BYE ")):
            lines.append(self.line())
        return b"".join(lines).decode()

    def say(self, command):
        self.send(command.encode() + b"\r\n")
        return self.response()

    def log_in(self, account):
        token = base64.b64encode(f"\0{account['address']}\0{account['password']}".encode()).decode()
        return self.say(f'AUTHENTICATE "PLAIN" "{token}"')

    def put(self, name, script):
        return self.say(f'PUTSCRIPT "{name}" {{{len(script.encode())}+}}\r\n{script}')


def cli(server, *arguments):
    return json.loads(server.command(*arguments, "--json").stdout)


def lands_in(server, account, mailbox):
    """Delivers a message, and tells whether the mailbox has received it."""
    subject = os.urandom(8).hex()
    deliver(server, account, text(subject))
    with mail.imap(server, account) as client:
        exists = client.select(mailbox, readonly=True)[0] == "OK"
        return exists and any(subject.encode() in body for body in mail.bodies(client, mailbox))


@pytest.mark.parametrize("mechanism", ["PLAIN", "LOGIN"])
def test_sievelib(server, tenant, monkeypatch, mechanism):
    monkeypatch.setenv("SSL_CERT_FILE", server.ca)
    client = Client(*server.address("managesieve"), srvhostname="localhost", timeout=30)
    assert client.connect(tenant.ann["address"], tenant.ann["password"], starttls=True, authmech=mechanism)
    assert "fileinto" in client.get_sieve_capabilities() and client.havespace("a", 1000)
    assert client.checkscript(SCRIPT) and client.listscripts() == (None, [])
    assert client.putscript("a", SCRIPT) and client.putscript("b", "keep;")
    assert lands_in(server, tenant.ann, "INBOX")
    assert client.setactive("a") and client.renamescript("a", "été")
    assert not client.putscript("été", INVALID) and client.errmsg.startswith(b"line 2: ")
    assert client.listscripts() == ("été", ["b"])
    assert client.getscript("été").splitlines() == SCRIPT.splitlines()
    assert lands_in(server, tenant.ann, "Sorted")
    assert not client.deletescript("été") and client.errcode == b"ACTIVE"
    assert not client.renamescript("b", "été") and client.errcode == b"ALREADYEXISTS"
    assert not client.setactive("c") and client.errcode == b"NONEXISTENT"
    assert client.setactive("") and client.deletescript("été") and client.listscripts() == (None, ["b"])
    assert lands_in(server, tenant.ann, "INBOX")
    client.logout()


@pytest.mark.tier("full", "any_nodes", "any_driver")
@needs("sieve-connect")
def test_sieve_connect(server, tenant, tmp_path):
    def run(*arguments):
        host, port = server.address("managesieve")
        return subprocess.run(
            ["sieve-connect", "--nosrv", "--server", host, "--port", str(port), "--tlscafile", server.ca,
             "--tlshostname", "localhost", "--user", tenant.ann["address"], "--passwordfd", "0", *arguments],
            input=tenant.ann["password"] + "\n", capture_output=True, text=True, timeout=120, cwd=tmp_path)

    (tmp_path / "good").write_bytes(SCRIPT.encode())
    (tmp_path / "bad").write_bytes(INVALID.encode())
    for arguments in (["--checkscript", "--localsieve", "good"], ["--upload", "--localsieve", "good"],
                      ["--activate", "--remotesieve", "good"],
                      ["--download", "--remotesieve", "good", "--localsieve", "copy"]):
        done = run(*arguments)
        assert done.returncode == 0, done
    assert (tmp_path / "copy").read_text().strip() == (tmp_path / "good").read_text().strip()
    refused = run("--upload", "--localsieve", "bad")
    assert refused.returncode != 0 and "line 2: " in refused.stderr, refused
    assert run("--list").stdout == '"good" ACTIVE\n'
    assert lands_in(server, tenant.ann, "Sorted")
    assert run("--deactivate").returncode == 0 and run("--delete", "--remotesieve", "good").returncode == 0
    assert cli(server, "account", "sieve-script", "list", tenant.ann["address"]) == []


@pytest.mark.tier("full", "any_nodes", "any_driver")
@needs("php")
def test_net_sieve(server, tenant):
    arguments = [str(server.address("managesieve")[1]), server.ca, tenant.ann["address"], tenant.ann["password"]]
    done = subprocess.run(["php", "-r", NET_SIEVE, "--", *arguments, SCRIPT, INVALID],
                          capture_output=True, text=True, timeout=120)
    assert done.returncode == 0, done
    seen = json.loads(done.stdout)
    assert "line 2: " in seen.pop("invalid") and seen.pop("get").strip() == SCRIPT.strip()
    assert (seen.pop("list"), seen.pop("active")) == (['a "b"', "été"], "été")
    assert all(result is True for result in seen.values()), seen
    assert lands_in(server, tenant.ann, "Sorted")


def test_a_login_needs_tls_and_the_right_password(server, tenant):
    with Session(server, tls=False) as session:
        assert '"SASL" ""\r\n' in session.capabilities and '"STARTTLS"\r\n' in session.capabilities
        assert session.log_in(tenant.ann).startswith("NO (ENCRYPT-NEEDED) ")
        assert session.say("STARTTLS\r\nLOGOUT").startswith("OK")
        session.start_tls(server.tls())
        assert '"SASL" "PLAIN LOGIN"\r\n' in session.response()
        assert session.say("LISTSCRIPTS") == 'NO "Not authenticated"\r\n'
        wrong = [session.log_in(tenant.ann | {"password": f"wrong{number}"})[:3] for number in range(3)]
        assert wrong == ["NO ", "NO ", "BYE"] and session.rest() == b""


def test_an_app_password_must_name_the_protocol(server, tenant):
    def create(*options):
        made = cli(server, "account", "app-password", "create", tenant.ann["address"], *options)
        return tenant.ann | {"password": made["password"]}

    phone, editor = create("phone"), create("editor", "--protocols", "managesieve")
    with Session(server) as session:
        assert session.log_in(phone) == 'NO "Authentication failed"\r\n'
        assert session.log_in(editor).startswith("OK")


def test_sessions_are_listed_audited_and_revoked(server, tenant):
    path = f"/accounts/{tenant.ann['username']}"
    with Session(server, tenant.ann) as session:
        assert session.put("mine", "keep;").startswith("OK")
        (listed,) = cli(server, "session", "list", "--account", tenant.ann["address"])
        assert listed["listener"] == "managesieve"
        (entry,) = [one for one in cli(server, "audit", "--domain", tenant.name) if one["action"] == "account.rules"]
        assert entry["actor"] == tenant.ann["username"] and "sieve mine" in json.dumps(entry)
        mail.wait_for(lambda: "managesieve" in json.dumps(console(server, "GET", f"{path}/sign-ins")), "the sign-in")
        server.command("account", "password", tenant.ann["address"])
        assert session.rest() == b'BYE "Password changed"\r\n'


def test_permissions_and_services_apply(server, tenant):
    path = f"/accounts/{tenant.ann['username']}"
    with Session(server, tenant.ann) as session:
        assert session.put("old", 'redirect "old@elsewhere.test";').startswith("OK")
        console(server, "PATCH", f"{path}/permissions", {"forward_outside": False})
        refused = session.put("new", 'if false { redirect "new@elsewhere.test"; }')
        assert refused.startswith("NO ") and "new@elsewhere.test" in refused
        assert session.put("old", 'redirect "old@elsewhere.test"; keep;').startswith("OK")
        console(server, "PATCH", f"{path}/services", {"auto_reply": False})
        assert session.put("away", 'require "vacation"; vacation "Away";').startswith('OK (WARNINGS) "vacation ')
        console(server, "PATCH", f"{path}/permissions", {"manager": False})
        assert session.say('GETSCRIPT "old"').startswith("NO ")
    with Session(server) as session:
        assert session.log_in(tenant.ann).startswith("NO ")
    with Session(server, tenant.bob) as session:
        assert session.say('GETSCRIPT "old"').startswith("NO (NONEXISTENT) ")


@pytest.mark.tier("default", "three_nodes")
def test_scripts_are_limited_and_every_node_has_them_at_once(server, tenant):
    largest = "#" * 65534 + "\r\n"
    sessions = [Session(node, tenant.ann) for node in server.nodes]
    assert sessions[0].put("large", largest + " ").startswith("NO (QUOTA/MAXSIZE) ")
    for number in range(4):
        assert sessions[number % len(sessions)].put(number, largest).startswith("OK")
        for session in sessions:
            assert session.say(f'GETSCRIPT "{number}"') == f'{{65536}}\r\n{largest}\r\nOK "Done"\r\n'
    last = sessions[-1]
    assert last.put("more", "keep;").startswith("NO (QUOTA) ")
    assert last.say('HAVESPACE "more" 1').startswith("NO (QUOTA) ") and last.say('HAVESPACE "0" 9').startswith("OK")
    # Pipelined, and followed by a half-close.
    last.send(b'GETSCRIPT "0"\r\n' * 20 + b"CAPABILITY\r\n" * 200 + b'DELETESCRIPT "0"\r\n')
    last.end_sending()
    assert last.rest().count(b'\r\nOK "') == 221
    assert len(cli(server, "account", "sieve-script", "list", tenant.ann["address"])) == 3
    for session in sessions:
        session.close()


def test_the_list_of_rules_is_one_of_the_scripts(server, tenant):
    ann, path = tenant.ann, f"/accounts/{tenant.ann['username']}"
    first = console(server, "PUT", f"{path}/rules", {"revision": 0, "rules": [RULE]})
    with Session(server, ann) as session:
        assert session.say("LISTSCRIPTS").startswith('"rules" ACTIVE\r\nOK')
        assert session.put("mine", SCRIPT).startswith("OK") and session.say('SETACTIVE "mine"').startswith("OK")
        status, refusal = call(server, ann, "PUT", f"{path}/rules", {"revision": first["revision"], "rules": []})
        assert (status, refusal["code"]) == (409, "rules-changed")
        revision = console(server, "GET", f"{path}/rules")["revision"]
        saved = console(server, "PUT", f"{path}/rules", {"revision": revision, "rules": [RULE | {"name": "New"}]})
        assert saved["active_script"] == "mine" and lands_in(server, ann, "Sorted")
        assert call(server, ann, "PUT", f"{path}/sieve/active", {"name": "rules"})[0] == 200
        assert lands_in(server, ann, "Listed")
        assert session.put("rules", "keep;").startswith("OK")
    rewritten = console(server, "GET", f"{path}/rules")
    assert (rewritten["rules"], rewritten["previous"]) == (None, saved["script"])


def test_the_command_line_manages_scripts(server, tenant, tmp_path):
    def run(action, *arguments):
        done = server.command("account", "sieve-script", action, tenant.ann["address"], *arguments, "--json", check=False)
        return json.loads(done.stdout) if done.returncode == 0 else done.stdout + done.stderr

    name, good, bad = "a/b %41?", tmp_path / "good", tmp_path / "bad"
    good.write_bytes(SCRIPT.encode())
    bad.write_bytes(INVALID.encode())
    assert run("put", name, good, "--activate") == [{"name": name, "size": len(SCRIPT.encode()), "active": True}]
    assert "line 2, column 1" in run("put", name, bad) and "invalid-script-name" in run("put", "x" * 129, good)
    assert run("get", name) == cli(server, "account", "sieve", tenant.ann["address"]) == {"script": SCRIPT}
    assert "script-active" in run("delete", name) and "unknown-script" in run("activate", "none")
    assert not run("deactivate")[0]["active"] and run("delete", name) == []


@pytest.mark.tier("full", "any_nodes", "any_driver")
def test_scripts_survive_a_restart(server, tenant):
    with Session(server, tenant.ann) as session:
        assert session.put("a", SCRIPT).startswith("OK") and session.put("b", "keep;").startswith("OK")
        assert session.say('SETACTIVE "a"').startswith("OK")
        server.stop()
        assert session.rest() == b'BYE (TRYLATER) "Server shutting down"\r\n'
    server.start()
    with Session(server, tenant.ann) as session:
        assert session.say("LISTSCRIPTS") == '"a" ACTIVE\r\n"b"\r\nOK "Done"\r\n'
    assert lands_in(server, tenant.ann, "Sorted")


@pytest.mark.tier("full", "three_nodes")
def test_limits_of_sessions(new_server):
    server = new_server(accounts=1, shards=1, config="""
[managesieve]
login_timeout = "4s"
[login]
failure_delay = "1ms"
max_failure_delay = "1ms"
failures_per_address = 2
""")
    node, account, source = server.nodes[0], server.accounts[0], "127.0.9.1"
    silent, logged_in = Session(node, tls=False), Session(node, account)
    with Session(node, source=source) as session:
        for number in range(2):
            assert session.log_in(account | {"password": f"wrong{number}"}) == 'NO "Authentication failed"\r\n'
        assert session.log_in(account).startswith('NO (TRYLATER) "Too many login attempts')
    assert f'login failed client={source} listener="managesieve"' in node.whole_log()
    with Session(node, tls=False) as session:
        assert session.say("NOOP {99999+}") == 'BYE "Literal too long"\r\n'
    with silent, logged_in:
        assert silent.rest() == b'BYE "Disconnected for inactivity"\r\n'
        assert logged_in.say("NOOP").startswith("OK")
