"""Follows the guide on Mailman 3, with the real Mailman behind a route that speaks LMTP."""

import contextlib
import email
import re
import shlex
import types

import pytest

import mail
import runbooks
from mailman_server import SECONDS_MAX, Mailman
from nodes import Server, free_port
from programs import fixture_needs
from reference import ROOT
from signatures import keys, signers
from test_filter import await_directory
from test_forwarding import drain
from test_migration_mail import GTUBE, rcpt
from test_relay import Relay, settings

pytestmark = pytest.mark.tier("full", "any_driver", "slow")

GUIDE = (ROOT / "docs/guides/mailman.md").read_text()
DOMAIN = "lists.example.org"
LIST = f"announce@{DOMAIN}"
OWNER = "ann@example.net"
AUTHOR = "joe@far.test"
READER = "zoe@far.test"


def follow(node, section, port):
    """Runs the commands of a section of the guide, and returns their outputs."""
    lines = runbooks.commands("mailman.md", section)
    done = [node.command(*shlex.split(line.replace("10.0.0.24:8024", f"127.0.0.1:{port}"))[1:], check=False) for line in lines]
    assert all(one.returncode == 0 for one in done), done
    return [one.stdout for one in done]


@pytest.fixture(scope="module")
@fixture_needs("mailman")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("mailman")
    port = free_port("127.0.0.1")
    with contextlib.ExitStack() as stack:
        world = stack.enter_context(contextlib.closing(Relay()))
        node = Server(tmp_path_factory.mktemp("node"), accounts=2, config=settings(world.port)).start()
        stack.callback(node.stop)
        password = re.search(r"password\W+(\S+)", follow(node, "Set up Estafette", port)[1], re.I)[1]
        text = re.search(r"```ini\n(.*?)```", GUIDE, re.S)[1]
        for shown, real in [("10.0.0.24", "127.0.0.1"), ("mail.example.org", "localhost"), (": 8024", f": {port}"),
                            (": 587", f": {node.address('submission')[1]}"), ("PASSWORD", password)]:
            text = text.replace(shown, real)
        mailman = stack.enter_context(Mailman(folder, text))
        (folder / "members.txt").write_text("\n".join([AUTHOR, READER, node.accounts[0]["address"]]))
        for line in re.findall(r"^    ((?:.*\| )?mailman .*)", GUIDE, re.M):
            mailman.run(line)
        mailman.await_port(port)
        yield types.SimpleNamespace(node=node, world=world, mailman=mailman, port=port)


def write(site, to, subject, author=AUTHOR, body="Shall we meet at noon?"):
    text = (f"From: Joe <{author}>\r\nTo: {', '.join(to)}\r\nSubject: {subject}\r\nDate: {email.utils.formatdate()}\r\n"
            f"Message-ID: {email.utils.make_msgid(domain='far.test')}\r\n\r\n{body}\r\n")
    await_directory(site.node)
    with mail.smtp(site.node) as client:
        client.ehlo("mail.far.test")
        assert client.sendmail(AUTHOR, to, text) == {}


def arrival(site, recipient, words):
    """Waits for a message that has left Estafette. Returns its MAIL command and its text."""
    def found():
        return next(((sender, text) for sender, to, text in site.world.messages if recipient in to and words in text), None)

    try:
        return mail.wait_for(found, f"mail for {recipient}", SECONDS_MAX)
    except AssertionError:
        pytest.fail(site.mailman.log())


def signing_domains(site, text):
    published = keys(site.node, "list", DOMAIN) + keys(site.node, "list", site.node.domain)
    return [one and one[0] for one in signers(text, published)]


def test_the_checks_of_the_guide_pass(site):
    relay, address = follow(site.node, "Check it", site.port)
    assert f"127.0.0.1:{site.port} by LMTP" in relay and "verdict: accepted" in address


def test_a_post_reaches_the_members_with_the_signature_of_the_list(site):
    write(site, [LIST], "lunch")
    sender, text = arrival(site, READER, b"[Announce] lunch")
    message = email.message_from_bytes(text)
    assert f"<announce-bounces@{DOMAIN}>".encode() in sender
    assert LIST in message["From"] and AUTHOR in message["Reply-To"]
    assert signing_domains(site, text) == [DOMAIN]
    with mail.imap(site.node, site.node.accounts[0]) as client:
        mail.wait_for(lambda: any(b"[Announce] lunch" in body for body in mail.bodies(client, "INBOX")), "the local member's copy")


def test_an_unknown_list_is_refused_at_rcpt(site):
    assert rcpt(site.node, f"nothing@{DOMAIN}") == rcpt(site.node, f"nothing-request@{DOMAIN}") == "550 5.1.1"
    for name in ("announce-request", "announce-bounces+zoe=far.test", "Announce-Confirm+123", "postmaster"):
        assert rcpt(site.node, f"{name}@{DOMAIN}") == "250 2.1.5"


def test_a_stranger_subscribes_by_mail(site):
    write(site, [f"announce-join@{DOMAIN}"], "join", author="new@far.test")
    message = email.message_from_bytes(arrival(site, "new@far.test", b"announce-confirm+")[1])
    write(site, [email.utils.parseaddr(message["From"])[1]], "Re: confirm", author="new@far.test")
    arrival(site, "new@far.test", b"Welcome")


def test_mail_for_the_owner_gets_no_signature_of_a_forged_author(site):
    write(site, [f"announce-owner@{DOMAIN}"], "a question", author=site.node.accounts[1]["address"])
    assert signing_domains(site, arrival(site, OWNER, b"Subject: a question")[1]) == [DOMAIN]


def test_spam_is_held_for_the_moderator(site):
    write(site, [LIST], "an offer", body=GTUBE)
    arrival(site, OWNER, b"requires approval")
    assert not any(READER in to and b"an offer" in text for _, to, text in site.world.messages)


def test_a_failed_copy_is_counted_by_mailman(site):
    site.world.answers[READER] = ["550 5.1.1 User unknown"]
    write(site, [LIST], "dinner")
    mail.wait_for(lambda: READER in (site.mailman.folder / "var/logs/bounce.log").read_text(), "the bounce", SECONDS_MAX)


def test_one_refusal_of_a_whole_message_settles_all_recipients(site):
    # Mailman answers a multipart without a boundary with one 501, whatever the number of recipients.
    account = site.node.accounts[1]
    recipients = [LIST, f"announce-request@{DOMAIN}"]
    with mail.submission(site.node, account) as client:
        client.sendmail(account["address"], recipients, f"From: <{account['address']}>\r\nContent-Type: multipart/mixed\r\n\r\ntext\r\n")
    drain(site.node)
    with mail.imap(site.node, account) as client:
        reports = b"".join(mail.bodies(client, "INBOX"))
    assert reports.count(b"Diagnostic-Code: smtp; 501") == len(recipients)
