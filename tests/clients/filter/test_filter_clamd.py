"""Tests virus scanning against a real clamd with a custom test signature."""

import os
import smtplib
import subprocess
import time
from email.message import EmailMessage

import pytest

import mail
from programs import fixture_needs
from test_filter import ask, count, until

pytestmark = pytest.mark.tier("long")

SIGNED = "this text is as bad as a virus"
CONFIG = """\
Foreground true
DatabaseDirectory {folder}
LocalSocket {folder}/clamd.socket
StreamMaxLength 3M
MaxThreads 2
"""


@pytest.fixture
@fixture_needs("clamd")
def clamd(tmp_path):
    (tmp_path / "own.ndb").write_text(f"Own.Test:0:*:{SIGNED.encode().hex()}\n")
    (tmp_path / "clamd.conf").write_text(CONFIG.format(folder=tmp_path))
    with open(tmp_path / "clamd.log", "wb") as log:
        process = subprocess.Popen(["clamd", "-c", tmp_path / "clamd.conf"], stdout=log, stderr=log)
    socket = tmp_path / "clamd.socket"
    for _ in range(600):
        if socket.exists() or process.poll() is not None:
            break
        time.sleep(0.1)
    assert socket.exists(), (tmp_path / "clamd.log").read_text()
    yield socket, process
    process.kill()
    process.wait()


def test_clamd_finds_a_virus_and_its_outage_is_reported(new_server, clamd):
    socket, process = clamd
    node = new_server(accounts=2, config=f'[filter]\nantivirus = "{socket}"\nantivirus_timeout = "5s"\n')
    account = node.accounts[1]

    def send(subject, attachment):
        sample = EmailMessage()
        sample["Subject"], sample["From"], sample["To"] = subject, "a@x.test", account["address"]
        sample.set_content("See the attachment.")
        sample.add_attachment(attachment, maintype="application", subtype="octet-stream", filename="a.bin")
        with mail.smtp(node) as client:
            client.send_message(sample)

    def trace(subject):
        return until(lambda: ask(node, "GET", f"/traces?search={subject}")["items"])[0]

    send("infected", b"\0\1" + SIGNED.encode() + b"\2")
    send("clean", b"\0\1 nothing \2")
    assert count(node, account, "INBOX") == 1
    kept = ask(node, "GET", f"/accounts/{account['username']}/quarantine")["items"]
    assert [item["subject"] for item in kept] == ["infected"]
    assert "Own.Test" in str(trace("infected")["results"])
    # A large message is scanned for viruses once it is complete, despite the earlier prefix scan.
    send("infected late", os.urandom(1_500_000) + SIGNED.encode())
    kept = ask(node, "GET", f"/accounts/{account['username']}/quarantine")["items"]
    assert sorted(item["subject"] for item in kept) == ["infected", "infected late"]
    # More than it takes: it says so, and the message passes with a mark.
    send("large", os.urandom(3_000_000))
    assert "size limit exceeded" in str(trace("large")["results"])
    process.kill()
    process.wait()
    send("unscanned", b"\0\1" + SIGNED.encode())
    assert any(finding["effect"] == "failed" for finding in trace("unscanned")["results"])
    assert count(node, account, "INBOX") == 3


def test_clamd_refuses_a_submitted_virus(new_server, clamd):
    node = new_server(accounts=2, config=f'[filter]\nantivirus = "{clamd[0]}"\n[relay]\nhost = "127.0.0.1:9"\n')
    node.command("domain", "create", "other.test", "--plan", "large")
    for to, padding in (("a@far.test", 10), ("postmaster@other.test", 10), ("a@far.test", 1_500_000)):
        sample = EmailMessage()
        sample["From"], sample["To"] = node.accounts[1]["address"], to
        sample.add_attachment(bytes(padding) + SIGNED.encode(), maintype="application", subtype="octet-stream")
        with mail.submission(node, node.accounts[1]) as client, pytest.raises(smtplib.SMTPDataError, match="554.*virus"):
            client.send_message(sample)
    assert ask(node, "GET", "/queue")["items"] == []
