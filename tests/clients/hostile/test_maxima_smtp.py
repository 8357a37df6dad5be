"""Takes SMTP, submission, LMTP and the applying of commands to several of their limits at once."""

import contextlib
import smtplib

import pytest

import mail
from api import metrics
from nodes import Server
from stalls import no_stall
from tenants import console
from test_filter import await_directory
from test_relay import Relay, settings

pytestmark = pytest.mark.tier("full", "any_driver")

SENDER = "sender@other.test"
HEADER_BYTES_MAX = 1024 * 1024
RECIPIENTS_MAX = 1000
DESTINATIONS_MAX = 1000
SECONDS_MAX = 300
SMALL = b"Subject: hello\r\n\r\nHello.\r\n"


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    server = Server(tmp_path_factory.mktemp("maxima-smtp"), accounts=42, config="[filter]\ngreylist = false\n").start()
    yield server
    server.stop()


def connect(node, listener, account=None):
    client = mail.submission(node, account) if listener == "submission" else getattr(mail, listener)(node)
    client.sock.settimeout(SECONDS_MAX)
    client.ehlo_or_helo_if_needed()
    return client


def full_header(author, field, share=0.99):
    """Returns a message whose header is nearly as large as allowed, and consists of `field`."""
    return f"From: <{author}>\r\n".encode() + field * int(HEADER_BYTES_MAX * share / len(field)) + SMALL


def alias(node, name, destinations):
    address = f"{name}@{node.domain}"
    console(node, "POST", "/aliases", {"address": address, "destinations": destinations})
    return address


def has_used_workers(node):
    return any('estafette_admission_used_ratio{pool="delivery"}' in metrics(one) for one in node.nodes)


@pytest.mark.tier("default", "any_driver")
@pytest.mark.parametrize("listener", ["smtp", "submission", "lmtp"])
def test_the_largest_header_of_the_shortest_fields(node, listener):
    account = node.accounts[1]
    author = account["address"] if listener == "submission" else SENDER
    with no_stall(node), connect(node, listener, account) as client:
        client.sendmail(author, [node.accounts[2]["address"]], full_header(author, b"a:\r\n"))
    assert has_used_workers(node)


def test_the_largest_header_on_a_spooled_message_for_the_most_recipients(node):
    name, domain = node.accounts[3]["address"].split("@")
    recipients = [f"{name}+{number}@{domain}" for number in range(RECIPIENTS_MAX)]
    recipients[1:40] = [account["address"] for account in node.accounts[2:41]]
    message = full_header(SENDER, b"References: <a@b>\r\nTo: a@b\r\n") + b"0123456789\r\n" * 200_000
    with no_stall(node), connect(node, "smtp") as client:
        assert client.sendmail(SENDER, recipients, message) == {}


def test_the_most_parts(node):
    message = b"Content-Type: multipart/mixed; boundary=b\r\n\r\n" + b"--b\r\na:\r\n\r\n" * 90_000 + b"--b--\r\n"
    with no_stall(node), connect(node, "smtp") as client:
        client.sendmail(SENDER, [node.accounts[3]["address"]], message)


def test_the_most_originators_behind_large_lists(node):
    account = node.accounts[4]
    name, domain = account["address"].split("@")
    # Each of these addresses belongs to the account, which only an expansion shows.
    wide = alias(node, "mine", [alias(node, f"mine{number}", [account["address"]]) for number in range(100)])
    await_directory(node)
    authors = ",\r\n ".join(wide.replace("@", f"+{number}@") for number in range(1000))
    message = f"From: <{name}@{domain}>\r\nResent-From: {authors}\r\n".encode() + SMALL
    with no_stall(node), connect(node, "submission", account) as client:
        with contextlib.suppress(smtplib.SMTPDataError):
            client.sendmail(account["address"], [account["address"]], message)


def test_recipients_and_members_do_not_multiply(node):
    lists = [alias(node, f"list{number}", [f"u{member}@d{number}.invalid" for member in range(DESTINATIONS_MAX)])
             for number in range(10)]
    everybody = alias(node, "everybody", lists)
    await_directory(node)
    with no_stall(node), connect(node, "smtp") as client:
        client.mail(SENDER)
        codes = [client.rcpt(everybody.replace("@", f"+{number}@"))[0] for number in range(8)]
        assert codes == [250] * 5 + [452] * 3
        assert client.data(SMALL)[0] == 250


def test_the_largest_header_is_signed_and_bounced_for_the_most_domains(new_server):
    recipients = [f"user@d{number}.test" for number in range(RECIPIENTS_MAX)]
    refusal = "\r\n".join(["550-5.1.1 " + "no " * 150] * 3 + ["550 5.1.1 no"])
    with contextlib.closing(Relay({address: [refusal] for address in recipients[5:]})) as relay:
        server = new_server(config=settings(relay.port))
        account = server.accounts[1]
        with no_stall(server):
            with connect(server, "submission", account) as client:
                client.sendmail(account["address"], recipients, full_header(account["address"], b"Resent-To: a@b\r\n"))
            reader = mail.imap(server, account)
            mail.wait_for(lambda: len(relay.rcpt_lines) == RECIPIENTS_MAX and mail.bodies(reader), "a DSN", SECONDS_MAX)
        assert relay.messages[0][2].startswith(b"DKIM-Signature:")


@pytest.mark.tier("full", "any_driver", "three_nodes")
def test_commands_on_a_whole_folder_leave_the_threads_of_raft(node):
    client = mail.imap(node, node.accounts[41])
    client.sock.settimeout(SECONDS_MAX)
    for _ in range(80):
        client.append("INBOX", None, None, SMALL)
    client.create("Large")
    client.select("INBOX")
    for _ in range(6):
        assert client.copy("1:*", "INBOX")[0] == "OK"
        client.noop()
    keywords = " ".join(f"k{number}" for number in range(100))
    with no_stall(node):
        assert client.store("1:*", "+FLAGS.SILENT", f"({keywords})")[0] == "OK"
        assert client.copy("1:*", "Large")[0] == "OK"
        assert client.store("1:*", "+FLAGS.SILENT", r"(\Deleted)")[0] == "OK"
        assert client.close()[0] == "OK"
        assert client.delete("Large")[0] == "OK"
    client.logout()
