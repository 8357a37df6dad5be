"""Tests what operators rely on: reloads, settings checks, exit statuses and errors as JSON."""

import imaplib
import json
import signal
import subprocess

import pytest

import mail
from api import local, metrics
from conftest import needs
from nodes import PROGRAM, Node
from test_hostile_certificates import der, make, shown, write
from test_relay import Relay

pytestmark = pytest.mark.tier("default", "any_driver")

RELOADED = "settings and certificates reloaded"
REJECTED = "cannot reload the settings"


@pytest.fixture
def start(tmp_path):
    """Starts one node with the given settings."""
    nodes = []

    def started(config=""):
        (tmp_path / "node").mkdir()
        nodes.append(Node(tmp_path / "node", config=config, accounts=2))
        return nodes[0].start()

    yield started
    for node in nodes:
        node.stop()


def reload(node, old="", new="", expect=RELOADED):
    """Replaces text in the settings file, sends SIGHUP, and waits for a log line."""
    before, text = node.whole_log().count(expect), node.config_file.read_text()
    assert old in text
    node.config_file.write_text(text.replace(old, new) if old else text + new)
    node.process.send_signal(signal.SIGHUP)
    mail.wait_for(lambda: node.whole_log().count(expect) > before, expect)


def certificate(chain, key, name):
    return f'[[tls.certificates]]\nchain = "{chain}"\nkey = "{key}"\nnames = ["{name}"]\n'


def size_limit(client):
    client.ehlo()
    return int(client.esmtp_features["size"])


def run(*arguments):
    return subprocess.run([PROGRAM, *map(str, arguments)], capture_output=True, text=True, timeout=60)


def test_sighup_applies_settings_to_new_sessions_and_keeps_open_ones(start):
    node = start("[smtp]\nmax_message_size = '1MiB'\n[imap]\nmax_append_size = '1MiB'\n[log]\nfilter = 'info'\n")
    with mail.smtp(node) as earlier:
        reload(node, "1MiB", "2MiB")
        with mail.smtp(node) as later:
            assert (size_limit(earlier), size_limit(later)) == (1 << 20, 2 << 20)
    assert b"APPENDLIMIT=2097152" in mail.imap(node, node.accounts[1]).capability()[1][0]
    assert "restart" not in node.whole_log() and " DEBUG " not in node.whole_log()

    reload(node, "filter = 'info'", "filter = 'debug'\n[raft]\nbatch_delay = '5ms'")
    assert 'only after a restart settings="raft.batch_delay"' in node.whole_log()
    mail.smtp(node).quit()
    mail.wait_for(lambda: " DEBUG " in node.whole_log(), "a debug line")

    reload(node, "max_message_size = '2MiB'", "max_message_size = '3MiB'\nunknown = 1", expect=REJECTED)
    with mail.smtp(node) as client:
        assert size_limit(client) == 2 << 20
    assert metrics(node)["estafette_config_last_reload_successful"] == 0
    reload(node, "unknown = 1", "")
    assert metrics(node)["estafette_config_last_reload_successful"] == 1


def test_sighup_changes_the_filter_and_login_settings(start):
    node = start("[login]\nallow_plaintext = false\n[filter]\nenabled = true\n")
    account = node.accounts[1]

    def observed():
        with mail.smtp(node) as client:
            client.sendmail("a@remote.test", account["address"], "From: a@remote.test\r\nSubject: s\r\n\r\nText\r\n")
        with imaplib.IMAP4(*node.address("imap")) as plain:
            is_scanned = b"X-Spam-Status" in mail.bodies(mail.imap(node, account))[-1]
            return is_scanned, "LOGINDISABLED" in plain.capabilities

    assert observed() == (True, True)
    reload(node, "false\n[filter]\nenabled = true", "true\n[filter]\nenabled = false")
    assert observed() == (False, False)


def test_sighup_changes_the_relay_host(start):
    first, second = Relay(), Relay()
    node = start(f"[relay]\nhost = '127.0.0.1:{first.port}'\ntls = 'none'\n")
    account = node.accounts[1]

    def send():
        with mail.submission(node, account) as client:
            client.sendmail(account["address"], "far@remote.test", f"From: {account['address']}\r\n\r\nText\r\n")

    send()
    mail.wait_for(lambda: first.messages, "the first relay")
    reload(node, f":{first.port}'", f":{second.port}'")
    send()
    mail.wait_for(lambda: second.messages, "the second relay")
    assert len(first.messages) == 1, "the idle connection to the former relay host is not reused"


@needs("openssl")
def test_sighup_adds_and_renews_certificates(start, tmp_path):
    one, two, renewed = (make(tmp_path, stem, "mail.test") for stem in ("one", "two", "renewed"))
    node = start("[tls]\nreload_interval = '1h'\n" + certificate(*one, "one.test"))
    write(one[0], renewed[0].read_bytes()), write(one[1], renewed[1].read_bytes())
    reload(node, new=certificate(*two, "two.test"))
    assert [shown(node, "imaps", name) for name in ("one.test", "two.test")] == [der(renewed[0]), der(two[0])]


@needs("openssl")
def test_a_missing_certificate_does_not_affect_the_others(start, tmp_path):
    gone, kept, renewed = (make(tmp_path, stem, "mail.test") for stem in ("gone", "kept", "renewed"))
    failed = f'estafette_tls_certificate_load_failed{{certificate="{gone[0]}"}}'
    text = gone[0].read_bytes()
    gone[0].unlink()
    node = start("[tls]\nreload_interval = '1s'\n" + certificate(*gone, "gone.test") + certificate(*kept, "kept.test"))
    assert "WARN cannot load a TLS certificate" in node.whole_log() and metrics(node)[failed] == 1
    write(kept[0], renewed[0].read_bytes()), write(kept[1], renewed[1].read_bytes())
    mail.wait_for(lambda: shown(node, "imaps", "kept.test") == der(renewed[0]), "the renewal")
    write(gone[0], text)
    mail.wait_for(lambda: shown(node, "imaps", "gone.test") == der(gone[0]), "the restored certificate")
    assert metrics(node)[failed] == 0


@pytest.mark.parametrize("settings, named", [
    (certificate("/missing/chain.pem", "/missing/key.pem", "a.test"), "/missing/chain.pem"),
    ("[log]\nfilter = 'verbose'", "log.filter"),
    ("[log]\nfilter = 'info,estafette_raft=loud'", "log.filter"),
    ("[node]\nhostname = 'not a name'", "node.hostname"),
    ("[relay]\nhost = 'relay.test'", "relay"),
    ("[relay]\nhost = 'relay.test:25'\ntls = 'required'\nca = '/missing/ca.pem'", "/missing/ca.pem"),
    ("[filter]\nrules = '/missing/rules.toml'", "filter.rules"),
])
def test_config_check_finds_what_would_not_work(tmp_path, settings, named):
    (tmp_path / "settings.toml").write_text(settings)
    done = run("config", "check", tmp_path / "settings.toml")
    assert done.returncode == 1 and named in done.stderr, done


def test_status_fails_while_mail_is_deferred(start):
    done = start("[storage]\nmin_free_space = '1000TiB'\n").command("status", "--json", check=False)
    assert done.returncode == 1 and not json.loads(done.stdout)["accepts_mail"]
    error = json.loads(done.stderr)
    assert error["code"] == "unhealthy" and "storage.min_free_space" in error["message"]


def test_errors_are_json_under_json(server, tmp_path):
    cases = {
        "unknown-account": (1, server.command("account", "show", "nobody", "--json", check=False)),
        "not-running": (1, run("status", "--json", "--data", tmp_path)),
        "invalid-settings": (1, run("--json", "config", "check", tmp_path / "absent")),
        "usage": (2, run("plan", "create", "--json")),
    }
    for code, (status, done) in cases.items():
        error = json.loads(done.stderr)
        assert (done.returncode, done.stdout, error["code"]) == (status, "", code) and error["message"]


def test_accounts_are_found_by_their_address(server, account):
    for scope in ([], ["--domain", server.domain]):
        def found(search):
            listed = server.command("account", "list", *scope, "--search", search, "--json").stdout
            return [one["username"] for one in json.loads(listed)]

        assert account["username"] in found(account["address"].upper())
        assert account["username"] in found(account["address"][1:-2])
        assert not found(account["address"].replace(server.domain, "other.test"))


def test_a_primary_address_in_another_domain_is_an_error(server, account):
    path = f"/api/v1/accounts/{account['username']}"
    status, error = local(server, "PATCH", path, {"primary": account["address"].replace(server.domain, "other.test")})
    assert 400 <= status < 500 and error["code"] == "other-domain"
    assert local(server, "PATCH", path, {"primary": account["address"]})[0] == 200
