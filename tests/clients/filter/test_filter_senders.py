"""Tests SPF, DKIM, DMARC and DNS blocklists against a test DNS server, and virus scanning."""

import base64
import socketserver
import struct
import subprocess
import threading
import time

import pytest

import mail
from api import metrics
from programs import fixture_needs
from test_filter import ask, count, until

pytestmark = pytest.mark.tier("default", "any_driver")

ZONE = """
good.test.                     60 IN TXT "v=spf1 ip4:127.0.0.0/8 -all"
good.test.                     60 IN MX 10 mx.good.test.
_dmarc.good.test.              60 IN TXT "v=DMARC1; p=reject"
key._domainkey.good.test.      60 IN TXT {key}
plain.test.                    60 IN MX 10 mx.plain.test.
strict.test.                   60 IN TXT "v=spf1 -all"
strict.test.                   60 IN MX 10 mx.strict.test.
_dmarc.strict.test.            60 IN TXT "v=DMARC1; p=reject"
hidden.test.                   60 IN TXT "v=spf1 -all"
_dmarc.hidden.test.            60 IN TXT "v=DMARC1; p=reject"
1.0.0.127.in-addr.arpa.        60 IN PTR mail.good.test.
mail.good.test.                60 IN A 127.0.0.1
bad-links.test.links.test.     60 IN A 127.0.0.2
bad-links.test.more.test.      60 IN A 127.0.0.2
"""
TEMPLATE = "From: <a@{domain}>\r\nTo: <b@x.test>\r\nSubject: {subject}\r\nDate: Fri, 18 Dec 2026 10:00:00 +0000\r\n" \
         "Message-ID: <{number}@{domain}>\r\n\r\n{text}\r\n"


@pytest.fixture(scope="module")
@fixture_needs("openssl")
def key(tmp_path_factory):
    path = tmp_path_factory.mktemp("key") / "key.pem"
    subprocess.run(["openssl", "genrsa", "-traditional", "-out", path, "2048"], check=True, capture_output=True)
    public = subprocess.run(["openssl", "rsa", "-in", path, "-pubout", "-outform", "DER"], check=True, capture_output=True).stdout
    return path.read_bytes(), base64.b64encode(public).decode()


@pytest.fixture(scope="module")
def names(key):
    from zones import Zones
    record = f"v=DKIM1; k=rsa; p={key[1]}"
    parts = " ".join(f'"{record[at:at + 200]}"' for at in range(0, len(record), 200))
    with Zones(ZONE.format(key=parts)) as zones:
        yield zones


def settings(names, more):
    """Returns settings for a server that queries this DNS server for all clients."""
    return f"""
[filter]
allow_clients = []
greylist = false
dns = ["127.0.0.1:{names.port}"]
dnsbl = []
{more}
"""


@pytest.fixture(scope="module")
def asking(tmp_path_factory, names):
    from nodes import Server
    config = settings(names, 'uribl = ["links.test", "more.test", "silent.test"]')
    node = Server(tmp_path_factory.mktemp("asking"), accounts=10, config=config).start()
    yield node
    node.stop()


def received(node, account, domain, subject, text="Hello there", sign=None):
    sample = TEMPLATE.format(domain=domain, subject=subject, number=time.time_ns(), text=text).encode()
    if sign:
        import dkim
        sample = dkim.sign(sample, b"key", domain.encode(), sign) + sample
    with mail.smtp(node) as client:
        client.ehlo("mail.good.test")
        client.sendmail(f"a@{domain}", [account["address"]], sample)

    def look():
        with mail.imap(node, account) as reader:
            everywhere = mail.bodies(reader) + mail.bodies(reader, "Junk")
        return [body.decode() for body in everywhere if f"Subject: {subject}".encode() in body]
    return until(look)[0]


def test_an_authenticated_sender(asking, key):
    text = received(asking, asking.accounts[1], "good.test", "signed", sign=key[0])
    field = text[text.index("Authentication-Results:"):].split("\r\nX-")[0]
    for result in ("spf=pass", "dkim=pass", "dmarc=pass"):
        assert result in field, field
    assert "X-Spam-Status: No" in text and "X-Authenticated-Domain: good.test" in text


def test_a_forged_sender(asking):
    text = received(asking, asking.accounts[2], "strict.test", "forged")
    assert "spf=fail" in text and "dmarc=fail" in text and "X-Spam-Flag: YES" in text
    assert count(asking, asking.accounts[2], "Junk") == 1
    trace = until(lambda: ask(asking, "GET", "/traces?search=forged")["items"])[0]
    assert any("(p=reject)" in finding["description"] for finding in trace["results"]), trace


def vouched(node, account, key):
    """The trace of a message of strict.test that good.test passes on, and vouches for (ARC)."""
    import dkim
    sample = TEMPLATE.format(domain="strict.test", subject="sealed", number=1, text="Please pay this bill").encode()
    sample = b"Authentication-Results: mx.good.test; spf=pass smtp.mailfrom=strict.test; dmarc=pass header.from=strict.test\r\n" + sample
    sample = b"".join(dkim.arc_sign(sample, b"key", b"good.test", key[0], b"mx.good.test")) + sample
    with mail.smtp(node) as client:
        client.ehlo("mail.good.test")
        client.sendmail("x@good.test", [account["address"]], sample)
    return until(lambda: ask(node, "GET", "/traces?search=sealed")["items"])[0]


def test_a_trusted_arc_sealer_vouches_for_forwarded_mail(new_server, names, key):
    node = new_server(config=settings(names, 'arc_sealers = ["good.test"]'))
    trace = vouched(node, node.accounts[1], key)
    assert any("ARC sealer good.test saw it pass" in finding["description"] for finding in trace["results"]), trace
    assert count(node, node.accounts[1], "INBOX") == 1


def test_an_untrusted_arc_seal_has_no_effect(asking, key):
    """Regression: every ARC sealer was trusted, including the forger's own server."""
    trace = vouched(asking, asking.accounts[9], key)
    assert any("(p=reject)" in finding["description"] for finding in trace["results"]), trace
    with mail.imap(asking, asking.accounts[9]) as reader:
        assert b"arc=pass" in mail.bodies(reader, "Junk")[0]


def test_a_sender_cannot_hide_the_policy_of_another(asking):
    """Regression: the result of an SPF lookup for a name chosen by the sender was reused as the
    DMARC record. No other test may query this domain's policy first.
    """
    sample = TEMPLATE.format(domain="hidden.test", subject="hidden-policy", number=1, text="Hello").encode()
    with mail.smtp(asking) as client:
        client.ehlo("mail.good.test")
        client.sendmail("a@_dmarc.hidden.test", [asking.accounts[8]["address"]], sample)
    trace = until(lambda: ask(asking, "GET", "/traces?search=hidden-policy")["items"])[0]
    assert any("(p=reject)" in finding["description"] for finding in trace["results"]), trace


@pytest.mark.parametrize("kind", ["signed", "changed", "unsigned"])
def test_a_large_message_is_verified_once_it_is_complete(asking, key, kind):
    """Only DKIM authenticates the message, and the signature covers the last byte."""
    import dkim
    subject, account = f"large-{kind}", asking.accounts[{"signed": 4, "changed": 5, "unsigned": 6}[kind]]
    text = ("A line of a long letter.\r\n" * 100_000) + subject
    sample = TEMPLATE.format(domain="good.test", subject=subject, number=time.time_ns(), text=text).encode()
    signature = b"" if kind == "unsigned" else dkim.sign(sample, b"key", b"good.test", key[0])
    if kind == "changed":
        sample = sample[:-3] + b"!\r\n"
    with mail.smtp(asking) as client:
        client.ehlo("mail.plain.test")
        client.sendmail("a@plain.test", [account["address"]], signature + sample)
    trace = until(lambda: ask(asking, "GET", f"/traces?search={subject}")["items"])[0]
    says = " ".join(finding["description"] for finding in trace["results"])
    assert ("DKIM passed for good.test" if kind == "signed" else "(p=reject)") in says, trace
    assert count(asking, account, "INBOX" if kind == "signed" else "Junk") == 1


@pytest.mark.parametrize("kind", ["signed", "changed"])
def test_large_bulk_mail_is_authenticated_by_its_signature(new_server, names, key, kind):
    """Regression: the message was scanned before it was complete, and was not rescanned."""
    import dkim
    config = f'[filter]\nallow_clients = []\ngreylist = false\ndns = ["127.0.0.1:{names.port}"]\nbulk_recipients = 3\n'
    node = new_server(accounts=6, config=config)
    text = "A line of a long letter to many about furniture for gardens.\r\n" * 20_000 + "Bye"
    sample = TEMPLATE.format(domain="good.test", subject="many", number=1, text=text).encode()
    signature = dkim.sign(sample, b"key", b"good.test", key[0])
    if kind == "changed":
        sample = sample[:-3] + b"!\r\n"
    for number, account in enumerate(node.accounts[1:6], 1):
        with mail.smtp(node) as client:
            client.ehlo("mail.plain.test")
            client.sendmail("a@plain.test", [account["address"]], signature + sample)
        # The next message is scanned with the state from all earlier ones.
        traces = until(lambda: (found := ask(node, "GET", "/traces?search=many")["items"])[number - 1:] and found)
    trace = max(traces, key=lambda trace: trace["time_ms"])
    says = " ".join(finding["description"] for finding in trace["results"] if finding["stage"] == "bulk")
    assert ("the sender is authenticated" if kind == "signed" else "the sender failed SPF or DMARC") in says, trace
    assert count(node, node.accounts[5], "INBOX" if kind == "signed" else "Junk") == 1


class Scanner(socketserver.StreamRequestHandler):
    """A fake clamd that detects one fixed string."""

    def handle(self):
        assert self.rfile.read(10) == b"zINSTREAM\0"
        text = b""
        while size := struct.unpack("!I", self.rfile.read(4))[0]:
            text += self.rfile.read(size)
        self.wfile.write(b"stream: Test.Virus FOUND\0" if b"this is a virus" in text else b"stream: OK\0")


def test_viruses_are_quarantined_and_a_scanner_timeout_defers_nothing(new_server):
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Scanner) as scanner:
        threading.Thread(target=scanner.serve_forever, daemon=True).start()
        port = scanner.server_address[1]
        node = new_server(accounts=3, config=f'[filter]\nantivirus = "127.0.0.1:{port}"\nantivirus_timeout = "2s"\n')
        account = node.accounts[1]
        sample = "Subject: {}\r\n\r\n{}\r\n"
        with mail.smtp(node) as client:
            client.sendmail("a@x.test", [account["address"]], sample.format("one", "this is a virus"))
            client.sendmail("a@x.test", [account["address"]], sample.format("two", "this is none"))
        assert count(node, account, "INBOX") == 1
        kept = ask(node, "GET", f"/accounts/{account['username']}/quarantine")["items"]
        assert [item["subject"] for item in kept] == ["one"]
        scanner.shutdown()
    with mail.smtp(node) as client:
        began = time.monotonic()
        client.sendmail("a@x.test", [account["address"]], sample.format("three", "nobody scans"))
        assert time.monotonic() - began < 10
    assert count(node, account, "INBOX") == 2
    trace = until(lambda: ask(node, "GET", "/traces?search=three")["items"])[0]
    assert any(finding["effect"] == "failed" for finding in trace["results"]), trace


@pytest.mark.parametrize("defer", ["true", "false"])
def test_a_message_too_large_to_scan_is_not_reported_clean(new_server, defer):
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Scanner) as scanner:
        threading.Thread(target=scanner.serve_forever, daemon=True).start()
        node = new_server(config=f'[filter]\nantivirus = "127.0.0.1:{scanner.server_address[1]}"\n'
                                 f'antivirus_max_size = 2000000\nantivirus_defer = {defer}\n')
        with mail.smtp(node) as client:
            client.ehlo(), client.mail("a@x.test"), client.rcpt(node.accounts[1]["address"])
            code, _ = client.data("Subject: padded\r\n\r\n" + "padding\r\n" * 300_000 + "this is a virus\r\n")
        scanner.shutdown()
    assert code == (552 if defer == "true" else 250)
    assert metrics(node)['estafette_filter_stage_results_total{stage="antivirus",effect="error"}'] == 1
    assert defer == "true" or until(lambda: "only the first 2000000" in node.command("trace", "padded").stdout)
