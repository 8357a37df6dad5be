"""Tests what SMTP, submission and LMTP tolerate, the From check, and "send as" grants."""

import base64
import email.message
import json
import subprocess

import pytest

import mail
from api import network
from conftest import Server, needs
from dialogue import ask, connect, transfer

pytestmark = pytest.mark.tier("default", "any_nodes")

HOSTNAME = "mx.provider.example"
# Above the threshold from which a message is spooled.
LARGE_BODY = b"a line of a long report\r\n" * 70_000
FOREIGN = "zoe@other.example"


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    config = f'[node]\nhostname = "{HOSTNAME}"\n'
    node = Server(tmp_path_factory.mktemp("smtp"), accounts=30, config=config).start()
    yield node
    node.stop()


def run(server, *arguments):
    return json.loads(server.command(*arguments, "--json").stdout)


def received(server, account):
    """Returns the messages in INBOX and Junk."""
    with mail.imap(server, account) as client:
        return mail.bodies(client) + mail.bodies(client, "Junk")


def submit(client, account, header, body=b"text\r\n", sender=None, **options):
    """Submits a message to the account itself."""
    sender = account["address"] if sender is None else sender
    return transfer(client, sender, account["address"], header.encode() + b"\r\n\r\n" + body, **options)


def test_long_and_sloppy_senders_are_stored_in_valid_form(server, account):
    long = "bounce-" + "x" * 200 + "@lists.example"
    senders = {f"<{long}>": long, "x@remote.example": "x@remote.example", "<root>": "root@domain.invalid",
               "<a..b.@remote.example.>": '"a..b."@remote.example', "<Ann <a@remote.example>>": "a@remote.example",
               "<jörg@remote.example>": "jörg@remote.example"}
    with connect(server, "smtp") as client:
        client.ehlo()
        for sender in senders:
            lines = [f"MAIL FROM:{sender}", f"RCPT TO: {account['address']}", "DATA", "Subject: x\r\n\r\ntext\r\n."]
            assert [ask(client, line)[0] for line in lines] == ["2", "2", "3", "2"], sender
    paths = {text.split(b"\r\n")[0].decode() for text in received(server, account)}
    assert paths == {f"Return-Path: <{path}>" for path in senders.values()}


def test_long_recipients_are_queued_but_cannot_be_created(server, account):
    long = "r" * 65
    with connect(server, "submission", account) as client:
        assert transfer(client, account["address"], f"{long}@remote.example", "Subject: x\r\n").startswith("250")
    (entry,) = mail.wait_for(lambda: run(server, "queue", "list", "--search", long), "the queue entry")
    assert entry["recipients"][0]["address"] == f"{long}@remote.example"
    for command in (["account", "create", f"{long}@{server.domain}"],
                    ["alias", "create", f"{long}@{server.domain}", account["address"]],
                    ["account", "address", "add", account["username"], long]):
        assert "too long" in server.command(*command, check=False).stderr


@pytest.mark.parametrize("greeting, shown", [("EHLO Front Desk (2nd floor)", b"Front_Desk__2nd_floor_"),
                                             ("NOOP", b"unknown")])
def test_an_odd_or_missing_helo_is_accepted(server, account, greeting, shown):
    with connect(server, "smtp") as client:
        assert ask(client, greeting).startswith("250")
        assert transfer(client, "", account["address"], "Subject: scan\r\n\r\ntext\r\n").startswith("250")
    (text,) = received(server, account)
    assert b"Received: from " + shown + b" (" in text


def test_auth_needs_no_new_ehlo_after_starttls(server, account):
    with connect(server, "submission") as client:
        client.starttls(context=server.tls())
        plain = base64.b64encode(f"\0{account['username']}\0{account['password']}".encode()).decode()
        assert ask(client, f"AUTH PLAIN {plain}").startswith("235")
        assert submit(client, account, "Subject: x").startswith("250")
    assert b"with ESMTPSA" in received(server, account)[0]


@needs("curl")
def test_bare_lf_is_repaired_on_submission(server, account, tmp_path):
    message = email.message.EmailMessage()
    message["From"], message["Subject"] = account["address"], "lf"
    message.set_content("one\n.\n.two\nthree\n")
    with mail.submission(server, account) as client:
        client.sendmail(account["address"], account["address"], message.as_bytes())
    (tmp_path / "message").write_bytes(message.as_bytes())
    subprocess.run(["curl", "-sS", "smtps://%s:%d" % server.address("submissions"), "--cacert", server.ca,
                    "--user", f"{account['username']}:{account['password']}", "--mail-from", account["address"],
                    "--mail-rcpt", account["address"], "-T", tmp_path / "message"], check=True, timeout=60)
    bodies = [text.split(b"\r\n\r\n", 1)[1].rstrip() for text in received(server, account)]
    assert bodies == [b"one\r\n.\r\n.two\r\nthree"] * 2


def test_bare_lf_on_port_25_needs_a_setting(server, account, new_server):
    text = "Subject: lf\n\none\n.\r\nNOOP\r\n"
    with connect(server, "smtp") as client:
        client.ehlo()
        assert transfer(client, "", account["address"], text).startswith("550 5.6.11")
    lenient = new_server(config="[smtp]\nnormalize_bare_newlines = true\n")
    account = lenient.accounts[1]
    with connect(lenient, "smtp") as client:
        client.ehlo()
        assert transfer(client, "", account["address"], text).startswith("250")
        assert ask(client, "QUIT").startswith("221")
    (stored,) = received(lenient, account)
    assert stored.endswith(b"\r\nSubject: lf\r\n\r\none\r\n.\r\nNOOP\r\n")


@pytest.mark.parametrize("listener", ["smtp", "lmtp", "submission"])
def test_the_header_ends_at_the_first_line_that_is_no_field(server, account, listener):
    bodies = [b"Disk 2 has failed\r\n", LARGE_BODY]
    with connect(server, listener, account if listener == "submission" else None) as client:
        ask(client, "LHLO c.example" if listener == "lmtp" else "EHLO c.example")
        sender = account["address"] if listener == "submission" else "nas@remote.example"
        for body in bodies:
            assert transfer(client, sender, account["address"], b"Subject: alarm\r\n" + body).startswith("250")
    texts = sorted(received(server, account), key=len)
    assert [text.split(b"\r\n\r\n", 1)[1] for text in texts] == bodies
    author = account["address"] if listener == "submission" else None
    assert [email.message_from_bytes(text[:4000])["From"] for text in texts] == [author] * 2


def test_from_is_the_primary_address_after_a_null_sender(server, account):
    with connect(server, "submission", account) as client:
        assert submit(client, account, "From: \r\nSubject: x", sender="").startswith("250")
    assert email.message_from_bytes(received(server, account)[0]).get_all("From") == [account["address"]]


@pytest.mark.parametrize("listener", ["smtp", "lmtp"])
def test_nul_is_stored(server, account, listener):
    with connect(server, listener) as client:
        ask(client, "LHLO c.example" if listener == "lmtp" else "EHLO c.example")
        text = b"From: a@remote.example\r\nSubject: nul\r\n\r\na\0b\r\n"
        assert transfer(client, "a@remote.example", account["address"], text).startswith("250")
    assert mail.pop3(server, account).retr(1)[1][-1] == b"a\0b"


def test_foreign_originators_are_refused(server, account):
    own, neighbour = account["address"], server.accounts[0]["address"]
    headers = [
        f"From: {FOREIGN}", f"From: Ann <{neighbour}>", f"fROM : {FOREIGN}", f"From:\r\n\t{FOREIGN}",
        f"From: {own}\r\nFrom: {FOREIGN}", f"From: {FOREIGN}\r\nFrom: {own}", f"From: {own}, {FOREIGN}",
        f"From: Team: {own}, {FOREIGN};", f"From: {FOREIGN} <{own}>", f'From: "{own}" <{FOREIGN}>',
        f"From: {FOREIGN} ({own})", f"From: {own}.other.example", f"From: <{own}> <{FOREIGN}>",
        f"From: {FOREIGN}\r\nSender: {own}", f"From: {own}\r\nSender: {FOREIGN}", f"Sender: {FOREIGN}",
        f"Resent-From: {own}\r\nFrom: {FOREIGN}", f"Resent-From: {FOREIGN}\r\nFrom: {own}",
        f"Resent-Sender: {FOREIGN}\r\nFrom: {own}", f"Subject: x\nFrom: {FOREIGN}",
        f"From {own} Mon\r\nFrom: {FOREIGN}", "From: The Bank", "From: Team:;", "From: <>",
        "\r\n".join([f"From: {own}"] * 21), f'From:"{"x" * 991}" <{own}>',
    ]
    with connect(server, "submission", account) as client:
        replies = {header: submit(client, account, header) for header in headers}
        replies["null sender"] = submit(client, account, f"From: {FOREIGN}", sender="")
        replies["chunks"] = submit(client, account, f"From: {FOREIGN}", chunk_bytes=7)
        replies["large"] = submit(client, account, f"From: {FOREIGN}", LARGE_BODY)
        replies["large chunks"] = submit(client, account, f"From: {FOREIGN}", LARGE_BODY, chunk_bytes=300_000)
        padding = ("X-Padding: " + "x" * 900 + "\r\n") * 600
        replies["late"] = submit(client, account, f"{padding}From: {FOREIGN}", LARGE_BODY, parameters="SIZE=2000000")
    assert {header: reply for header, reply in replies.items() if not reply.startswith("550 5.7.1")} == {}
    assert received(server, account) == []


def test_every_spelling_of_an_own_address_is_accepted(server, account):
    own = account["address"]
    user = own.split("@")[0]
    server.command("domain", "alias", "add", server.domain, "bücher.example")
    server.command("alias", "create", f"sole@{server.domain}", own)
    authors = [own, own.upper(), f"{user}+lists@{server.domain}", f"{user}@Bücher.example",
               f"{user}@xn--bcher-kva.example", f"sole@{server.domain}", f'"{user}"@{server.domain}',
               f'"Doe, Ann ({FOREIGN})" <{own}>', f"Doe, Ann <{own}>", f"=?utf-8?q?J=C3=BCrgen?=\r\n <{own}>",
               f"Team: {own}, sole@{server.domain};\r\nSender: {own}\r\nReply-To: {FOREIGN}"]
    with connect(server, "submission", account) as client:
        replies = {author: submit(client, account, f"From: {author}") for author in authors}
        replies["body"] = submit(client, account, f"From: {own}", f"From: {FOREIGN}\r\n".encode() + LARGE_BODY)
    assert {author: reply for author, reply in replies.items() if not reply.startswith("250")} == {}


def test_result_headers_are_stripped_on_submission(server, account):
    header = (f"Return-Path: <forged@other.example>\r\nAuthentication-Results: {HOSTNAME}; dkim=pass (forged)\r\n"
              "X-Spam-Status: No, forged\r\nX-Envelope-From: <forged@other.example>\r\nResent-Bcc: forged@other.example\r\n"
              "Subject: kept")
    with connect(server, "submission", account) as client:
        for body in (b"text\r\n", LARGE_BODY):
            assert submit(client, account, header, body).startswith("250")
    checks = [(b"forged" in text, b"Subject: kept" in text) for text in received(server, account)]
    assert checks == [(False, True)] * 2


def test_send_as_is_granted_and_revoked(server, account):
    team, name = f"team@{server.domain}", account["username"]
    server.command("alias", "create", team, account["address"], server.accounts[0]["address"])

    def codes(address):
        """The replies to the address as the envelope sender and in the header."""
        with connect(server, "submission", account) as client:
            envelope = ask(client, f"MAIL FROM:<{address}>")[:3]
            client.rset()
            return envelope, submit(client, account, f"From: {address}")[:3]

    refused, accepted = ("553", "550"), ("250", "250")
    assert codes(team) == refused
    assert run(server, "account", "send-as", "add", name, team.upper()) == [{"sender": team, "active": True}]
    assert (codes(team), codes(f"anyone@{server.domain}")) == (accepted, refused)
    run(server, "account", "send-as", "add", name, f"@{server.domain}")
    assert (codes(f"anyone@{server.domain}"), codes(FOREIGN)) == (accepted, refused)
    run(server, "account", "send-as", "add", name, "*")
    assert codes(FOREIGN) == accepted
    for grant in run(server, "account", "send-as", "list", name):
        run(server, "account", "send-as", "remove", name, grant["sender"])
    # Another node of a cluster applies the change a moment later.
    mail.wait_for(lambda: codes(team) == refused, "the end of the grant")
    assert "no grant" in server.command("account", "send-as", "remove", name, team, check=False).stderr


@pytest.mark.parametrize("role", ["group member", "catch-all owner"])
def test_receiving_for_an_address_needs_a_grant_to_send_as_it(server, account, role):
    if role == "group member":
        address = f"staff@{server.domain}"
        server.command("account", "create", address)
        server.command("account", "services", address, "--on", "group")
        server.command("account", "members", address, "--add", account["address"])
    else:
        address = "anything@catch.example"
        server.command("domain", "create", "catch.example", "--plan", "recommended")
        account = {"address": "owner@catch.example", "username": "owner@catch.example"}
        account["password"] = run(server, "account", "create", account["address"])["password"]
        server.command("domain", "catch-all", "catch.example", account["address"])
    with connect(server, "submission", account) as client:
        assert submit(client, account, f"From: {address}").startswith("550 5.7.1")
        server.command("account", "send-as", "add", account["username"], address)
        assert submit(client, account, f"From: {address}", sender=address).startswith("250")


def test_an_administrator_grants_only_its_own_domain(server, account):
    login = (account["username"], account["password"])

    def grant(sender):
        return network(server, login, "PUT", f"/api/v1/accounts/{account['username']}/send-as/{sender}")[0]

    assert grant(f"info@{server.domain}") == 403
    server.command("account", "change", account["username"], "--role", "domain-administrator")
    server.command("domain", "create", "customer.example", "--plan", "simple")
    mail.wait_for(lambda: grant(f"info@{server.domain}") == 200, "the new role")
    assert [grant(sender) for sender in ("a@customer.example", "@customer.example", FOREIGN, "*")] == [403] * 4
    assert grant("no-address") == 422


def test_the_postmaster_of_the_host_gets_mail(server, account):
    server.command("alias", "change", f"postmaster@{server.domain}", "--to", account["address"])
    text = "From: a@remote.example\r\nSubject: about your bounce\r\n\r\ntext\r\n"
    with connect(server, "smtp") as client:
        client.ehlo()
        assert transfer(client, "a@remote.example", f"Postmaster@{HOSTNAME.upper()}", text).startswith("250")
        client.mail("")
        assert ask(client, f"RCPT TO:<other@{HOSTNAME}>").startswith("550")
    with connect(server, "submission", account) as client:
        assert transfer(client, account["address"], f"postmaster@{HOSTNAME}", "Subject: x\r\n").startswith("250")
    assert len(received(server, account)) == 2
