"""Tests the settings that all nodes share: their changes, history, secrets, and place in a backup."""

import json
import smtplib

import pytest

import mail
from api import local
from backups import outcome, program
from clock import check
from conftest import needs
from mail import wait_for
from nodes import Node
from test_filter_clamd import SIGNED, clamd  # noqa: F401
from test_relay import Relay

pytestmark = pytest.mark.tier("default", "any_driver", "three_nodes")

SIZE = "smtp.max_message_size"
PASSWORD = "the relay's own passphrase"


def config(server, *arguments, code=None, input=None):
    done = server.command("config", *arguments, "--json", check=False, input=input)
    assert (json.loads(done.stderr)["code"] if done.returncode else None) == code, (done.stdout, done.stderr)
    return json.loads(done.stdout) if done.stdout else json.loads(done.stderr)


def shown(node, key):
    setting = config(node, "show", key)
    return setting["value"], setting["origin"]


def announced_size(node):
    with mail.smtp(node) as client:
        client.ehlo()
        return int(client.esmtp_features["size"])


def test_a_change_is_in_force_on_all_nodes_and_can_be_reverted(new_server):
    server = new_server()
    before = announced_size(server)
    version = config(server, "set", SIZE, "1MiB")["version"]
    for node in server.nodes:
        assert shown(node, SIZE) == ("1MiB", "cluster") and announced_size(node) == 1 << 20
    assert config(server, "set", SIZE, "1MiB")["changes"] == []
    assert config(server, "history")[0]["changes"] == [{"key": SIZE, "before": None, "after": "1MiB"}]
    entries = local(server, "GET", "/api/v1/audit")[1]["items"]
    assert [entry["action"] for entry in entries].count("settings.change") == 1

    with mail.smtp(server) as client, pytest.raises(smtplib.SMTPSenderRefused) as refused:
        client.sendmail("a@elsewhere.test", [server.accounts[1]["address"]], b"\r\n" + b"123456\r\n" * 200_000)
    assert refused.value.smtp_error.endswith(b"limit of 1048576 bytes: it has at least 1600002")

    server.stop()
    server.start()
    assert [announced_size(node) for node in server.nodes] == [1 << 20] * len(server.nodes)
    config(server, "revert", str(version))
    assert [announced_size(node) for node in server.nodes] == [before] * len(server.nodes)


@pytest.mark.parametrize("assignment, code", [
    ("smtp.max_mesage_size=1MiB", "unknown-setting"),
    ("smtp.max_message_size=large", "invalid-setting"),
    ("delivery.max_addresses=0", "invalid-setting"),
    ("relay.host=no host", "invalid-setting"),
    ("listen.smtp=127.0.0.1:2525", "setting-not-shared"),
    ("cluster.max_format=2", "setting-not-shared"),
    ("backup.key_file=/etc/passwd", "setting-not-shared"),
    ("login.failures_per_address=7", "setting-read-only"),
])
def test_a_change_with_one_fault_changes_nothing(server, assignment, code):
    config(server, "set", "smtp.max_recipients=77", assignment, code=code)
    assert shown(server, "smtp.max_recipients")[1] == "default"


def test_a_relay_host_is_tested_and_used_without_a_restart_and_its_password_stays_hidden(new_server):
    server, relay = new_server(), Relay()
    host = f"relay.host=127.0.0.1:{relay.port}"
    failed = server.command("config", "test", "relay", host, "relay.tls=required", check=False)
    assert failed.returncode != 0 and "TLS" in failed.stdout, failed
    assert all(result["passed"] for result in config(server, "test", "relay", host, "relay.tls=none"))
    assert shown(server, "relay.host") == ("", "default")

    config(server, "set", host, "relay.tls=none")
    account = server.accounts[1]
    with mail.submission(server, account) as client:
        client.sendmail(account["address"], ["far@elsewhere.test"], f"From: <{account['address']}>\r\n\r\ntext\r\n")
    wait_for(lambda: relay.messages, "the relayed message")

    config(server, "set", "relay.tls=starttls", "relay.username=u", "relay.password=-", input=PASSWORD)
    # Another host gets the stored password only if the operator knows it.
    config(server, "set", "relay.host=127.0.0.1:1", code="setting-secret-needed")
    config(server, "test", "relay", "relay.host=127.0.0.1:1", code="setting-secret-needed")
    config(server, "test", "relay", "relay.tls=none", code="setting-secret-needed")
    assert PASSWORD not in config(server, "set", f"relay.routes=password = '{PASSWORD}'", code="invalid-setting")["message"]
    changed = config(server, "set", "relay.password=second")["version"]
    config(server, "set", "relay.host=127.0.0.1:1", "relay.password=third")
    config(server, "revert", str(changed), code="setting-secret-needed")
    visible = [local(server, "GET", f"/api/v1/{path}") for path in ("settings", "settings/history", "audit")]
    assert PASSWORD not in repr(visible) + server.log()
    server.stop()
    files = [path for node in server.nodes for path in node.data.rglob("*") if path.is_file()]
    assert not any(PASSWORD.encode() in path.read_bytes() for path in files)
    relay.listener.close()


def test_a_password_from_a_file_is_sent_to_no_other_host(new_server, tmp_path):
    (tmp_path / "password").write_text(PASSWORD)
    server = new_server(config=f'[relay]\nusername = "u"\npassword_file = "{tmp_path / "password"}"\n')
    config(server, "set", "relay.host=127.0.0.1:1", code="invalid-setting")
    assert "password_file" in server.command("config", "test", "relay", "relay.host=127.0.0.1:1", check=False).stdout


def test_a_backup_has_the_settings_and_its_restore_needs_only_the_repository_and_the_key(new_server, tmp_path):
    server, repository = new_server(), tmp_path / "repository"
    key = local(server, "POST", "/api/v1/settings/backup-keys")[1]["key"]
    values = [f"backup.repository={repository}", f"backup.key={key}"]
    assert all(result["passed"] for result in config(server, "test", "backup", *values))
    config(server, "set", *values, f"{SIZE}=2MiB")
    wait_for(lambda: server.command("backup", "create", check=False).returncode == 0, "a backup")

    (tmp_path / "saved.key").write_text(key + "\n")
    (tmp_path / "restored").mkdir()
    restored = Node(tmp_path / "restored", demo=False)
    outcome(program("backup", "restore", "--all", "--repository", repository, "--key-file", tmp_path / "saved.key",
                    "--data", restored.data, "--json"))
    restored.start()
    try:
        assert announced_size(restored) == 2 << 20
        # The original still runs, so the copy must not write to its repository by itself.
        assert shown(restored, "backup.time")[0] == ""
    finally:
        restored.stop()


@pytest.mark.tier("full", "any_driver", "any_nodes")
@needs("clamd")
def test_a_virus_scanner_is_tested_and_used_without_a_restart(new_server, clamd):  # noqa: F811
    server, (socket, _) = new_server(), clamd
    assert server.command("config", "test", "antivirus", f"filter.antivirus={socket}.none", check=False).returncode != 0
    assert all(result["passed"] for result in config(server, "test", "antivirus", f"filter.antivirus={socket}"))
    config(server, "set", f"filter.antivirus={socket}")
    account = server.accounts[1]
    with mail.submission(server, account) as client, pytest.raises(smtplib.SMTPDataError):
        client.sendmail(account["address"], [account["address"]], f"From: <{account['address']}>\r\n\r\n{SIGNED}\r\n")


@pytest.mark.tier("default", "any_driver", "any_nodes")
def test_a_health_check_reports_that_smtp_clients_have_private_addresses(new_server):
    server = new_server()
    node = server.nodes[0]
    assert check(node, "client-addresses")["status"] != "failed"
    with mail.smtp(node) as client:
        for _ in range(3):
            client.sendmail("a@elsewhere.test", [server.accounts[1]["address"]], b"Subject: s\r\n\r\ntext\r\n")
    wait_for(lambda: check(node, "client-addresses")["status"] == "failed", "the warning")
    config(server, "set", "filter.allow_clients=127.0.0.0/8")
    wait_for(lambda: check(node, "client-addresses")["status"] != "failed", "the end of the warning")
