"""Tests what a relay host receives: converted messages, Delivered-To, and TLS with old
certificates.
"""

import email
import email.policy
import queue
import socketserver
import ssl
import threading

import pytest

import mail
from internet_hosts import Authority, openssl_certificate
from nodes import Server
from test_filter import await_directory
from test_user_rules import rules, subjects

pytestmark = pytest.mark.tier("default", "any_driver")


class Session(socketserver.StreamRequestHandler):
    """Accepts one message, so that a change of `offers` applies to the next one."""

    def say(self, text):
        self.connection.sendall(text.encode() + b"\r\n")

    def handle(self):
        relay, commands, version = self.server, [], None
        self.say("220 relay")
        while line := self.rfile.readline():
            commands.append(line.decode().strip())
            verb = line[:4].upper()
            if verb == b"EHLO":
                offers = ["relay", *relay.offers, *["STARTTLS"] * (relay.tls is not None and not version)]
                self.say("".join(f"250-{offer}\r\n" for offer in offers) + "250 HELP")
            elif verb == b"STAR":
                self.say("220 go ahead")
                self.connection = relay.tls.wrap_socket(self.connection, server_side=True)
                self.rfile, version = self.connection.makefile("rb"), self.connection.version()
            elif verb == b"DATA":
                self.say("354 go ahead")
                lines = []
                while (line := self.rfile.readline()) not in (b".\r\n", b""):
                    lines.append(line.removeprefix(b"."))
                self.say("250 accepted\r\n421 closing")
                return relay.received.put({"commands": commands, "text": b"".join(lines), "tls": version})
            else:
                self.say("250 ok")


@pytest.fixture(scope="module")
def listener():
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Session) as server:
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.shutdown()


@pytest.fixture
def relay(listener):
    listener.offers, listener.tls, listener.received = ["8BITMIME"], None, queue.Queue()
    return listener


@pytest.fixture(scope="module")
def node(tmp_path_factory, listener):
    config = f'[relay]\nhost = "127.0.0.1:{listener.server_address[1]}"\n[queue]\nmin_backoff = "1s"\n'
    made = Server(tmp_path_factory.mktemp("transport"), accounts=10, config=config).start()
    yield made
    made.stop()


def received(relay):
    return relay.received.get(timeout=mail.WAIT_SECONDS_MAX)


def parsed(text):
    return email.message_from_bytes(text, policy=email.policy.default)


def relayed(node, relay, text, to="far@elsewhere.test", options=()):
    """Submits with BDAT, and checks that the relay gets lines that SMTP allows."""
    account = node.accounts[0]
    text = f"From: <{account['address']}>\r\n".encode() + text
    with mail.submission(node, account) as client:
        assert client.mail(account["address"], options)[0] == 250 and client.rcpt(to)[0] == 250
        client.send(b"BDAT %d LAST\r\n" % len(text) + text)
        assert client.getreply()[0] == 250
    found = received(relay)
    assert all(len(line) <= 998 and not set(line) & set(b"\0\r\n") for line in found["text"].split(b"\r\n"))
    return found


@pytest.mark.parametrize("lines_before", [0, 150_000])
def test_long_line_is_encoded(node, relay, lines_before):
    body = b"a line\r\n" * lines_before + b"0123456789" * 300 + b"\r\n"
    found = relayed(node, relay, b"Subject: long\r\n\r\n" + body)
    assert parsed(found["text"]).get_payload(decode=True) == body


def test_binarymime_is_converted(node, relay):
    content = bytes(range(256)) * 10
    text = (b"MIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n\r\nSee the file.\r\n--b\r\n"
            b"Content-Type: application/pdf\r\nContent-Transfer-Encoding: binary\r\n\r\n" + content + b"\r\n--b--\r\n")
    found = relayed(node, relay, text, options=["BODY=BINARYMIME"])
    assert [part.get_payload(decode=True) for part in parsed(found["text"]).iter_parts()] == [b"See the file.", content]
    assert not any("BINARYMIME" in command for command in found["commands"])


@pytest.mark.parametrize("options", [["BODY=8BITMIME"], []])
def test_eight_bit_is_declared_or_converted(node, relay, options):
    text = "Content-Type: text/plain; charset=utf-8\r\nContent-Transfer-Encoding: 8bit\r\n\r\nGrüße\r\n".encode()
    found = relayed(node, relay, text, options=options)
    assert "Grüße".encode() in found["text"] and any("BODY=8BITMIME" in command for command in found["commands"])
    relay.offers = []
    found = relayed(node, relay, text, options=options)
    assert found["text"].isascii() and parsed(found["text"]).get_content().strip() == "Grüße"


@pytest.mark.parametrize("header", ["Subject: Hi", "To: Jörg <info@bücher.test>\r\nSubject: Hi"])
def test_u_label_domain_is_sent_as_a_label(node, relay, header):
    found = relayed(node, relay, f"{header}\r\n\r\ntext\r\n".encode(), "info@bücher.test", ["SMTPUTF8"])
    assert "RCPT TO:<info@xn--bcher-kva.test>" in found["commands"] and found["text"].isascii()
    assert parsed(found["text"])["To"] == ("Jörg <info@xn--bcher-kva.test>" if "To:" in header else None)


def test_comments_in_addresses_are_encoded(node, relay):
    header = "To: (Jörg <old@elsewhere.test>) <a@elsewhere.test>, b@elsewhere.test (Köln)"
    found = relayed(node, relay, f"{header}\r\n\r\ntext\r\n".encode(), options=["SMTPUTF8"])
    assert found["text"].isascii()
    assert [to.addr_spec for to in parsed(found["text"])["To"].addresses] == ["a@elsewhere.test", "b@elsewhere.test"]


@pytest.mark.needs("openssl")
@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
def test_opportunistic_tls_accepts_a_version_1_certificate(node, relay, tmp_path, version):
    relay.tls, _ = openssl_certificate(tmp_path, "rsa:2048")
    relay.tls.maximum_version = version
    assert relayed(node, relay, b"Subject: secret\r\n\r\ntext\r\n")["tls"] == version.name.replace("_", ".")


def test_verify_certificate_accepts_only_the_trusted_authorities(new_server, relay, tmp_path):
    trusted = Authority(tmp_path / "trusted")
    server = new_server(config=f'[egress]\nca = "{trusted.path}"\n')
    verified = [f"relay.host=localhost:{relay.server_address[1]}", "relay.verify_certificate=true"]

    def passes(certificate):
        relay.tls = certificate.context()
        return server.command("config", "test", "relay", *verified, "relay.tls=required", check=False).returncode == 0

    assert passes(trusted.issue("localhost"))
    assert not passes(trusted.issue("other.test"))
    assert not passes(Authority(tmp_path / "unknown").issue("localhost"))
    assert "verify_certificate needs tls" in server.command("config", "set", *verified, check=False).stderr


def deliver(node, to, text):
    with mail.smtp(node) as client:
        client.sendmail("x@other.test", to, text)


def forward(node, account, to, *more):
    node.command("account", "forward", account["address"], to, *more)
    await_directory(node)


@pytest.mark.parametrize("number, how, copies", [(1, "kept copy", 2), (2, "no copy", 1), (3, "sieve", 1)])
def test_forwarding_loop_ends_when_the_message_returns(node, relay, number, how, copies):
    account = node.accounts[number]
    if how == "sieve":
        assert rules(node, account, 'redirect "Far Away <far@elsewhere.test>";')[0] == 200
        await_directory(node)
    else:
        forward(node, account, "far@elsewhere.test", *["--keep-copy"] * (how == "kept copy"))
    deliver(node, [account["address"]], b"Subject: round\r\n\r\ntext\r\n")
    returned = received(relay)["text"]
    assert returned.startswith(f"Delivered-To: {account['address']}\r\n".encode())
    deliver(node, [account["address"].replace("@", "+back@")], returned)
    assert subjects(node, account) == ["round"] * copies
    # A quoted header, as in a bounce, is no loop. This message also shows that none preceded it.
    deliver(node, [account["address"]], b"Subject: other\r\n\r\n" + returned)
    assert parsed(received(relay)["text"])["Subject"] == "other"
    mail.wait_for(lambda: node.command("queue", "list", "--json").stdout.strip() == "[]", "an empty queue")
    assert relay.received.empty()


def test_each_forwarded_copy_names_only_its_own_recipient(node, relay):
    accounts = node.accounts[4:6]
    for number, account in enumerate(accounts):
        forward(node, account, f"far{number}@elsewhere.test")
    deliver(node, [account["address"] for account in accounts], b"Subject: both\r\n\r\ntext\r\n")
    copies = [received(relay) for _ in accounts]
    found = sorted((copy["commands"][-2], parsed(copy["text"]).get_all("Delivered-To")) for copy in copies)
    assert found == [(f"RCPT TO:<far{n}@elsewhere.test>", [account["address"]]) for n, account in enumerate(accounts)]


def assert_nothing_more_is_relayed(node, relay):
    mail.wait_for(lambda: node.command("queue", "list", "--json").stdout.strip() == "[]", "an empty queue")
    assert relay.received.empty()


def test_foreign_headers_suppress_neither_forward_nor_bcc(node, relay):
    account, archive = node.accounts[6:8]
    address = account["address"]
    node.command("account", "bcc", address, archive["address"], "archive@elsewhere.test")
    forward(node, account, "far@elsewhere.test")

    def forwarded(header):
        deliver(node, [address], f"{header}\r\nSubject: s\r\n\r\ntext\r\n".encode())
        copy = received(relay)
        assert {"RCPT TO:<far@elsewhere.test>", "RCPT TO:<archive@elsewhere.test>"} <= {
            command.split(" ORCPT")[0] for command in copy["commands"]}
        return copy["text"].decode().split("\r\nSubject: ")[0]

    # A server in front, then the headers of a real copy on another message, then a wrong hash.
    real = forwarded(f"Delivered-To: {address}\r\nMessage-ID: <1@other.test>")
    forwarded(real.replace("<1@other.test>", "<2@other.test>"))
    forwarded(real.replace(parsed(real.encode())["X-Loop-Token"].split()[1], "0" * 32))
    assert subjects(node, archive) == ["s"] * 3 and subjects(node, account) == []
    assert_nothing_more_is_relayed(node, relay)


def test_loop_through_an_outside_bcc_ends(node, relay):
    account, archive = node.accounts[8:10]
    node.command("account", "bcc", account["address"], archive["address"], "archive@elsewhere.test")
    await_directory(node)
    deliver(node, [account["address"]], b"Subject: round\r\n\r\ntext\r\n")
    deliver(node, [account["address"]], b"Message-ID: <added@elsewhere.test>\r\n" + received(relay)["text"])
    assert subjects(node, account) == subjects(node, archive) == ["round"] * 2
    assert_nothing_more_is_relayed(node, relay)
