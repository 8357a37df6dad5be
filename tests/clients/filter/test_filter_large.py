"""Tests that the headers of a large message report the full scan and the recipient's own result."""

import email
import email.policy

import dkim
import pytest

import mail
from api import metrics
from test_filter_envelope import NO_SCANNER
from test_filter_forgers import compose
from test_filter_policies import policy
from test_filter_senders import key, names, settings  # noqa: F401 (fixtures)

pytestmark = pytest.mark.tier("default", "any_driver")

LARGE = compose("large", "<a@good.test>") + b"".join(b"Line %d of a long letter.\r\n" % line for line in range(100_000))


def deliver(node, people, text=LARGE):
    """Delivers a message and returns how often it was rewritten."""
    with mail.smtp(node) as client:
        client.ehlo("mail.good.test")
        client.sendmail("a@plain.test", [person["address"] for person in people], text)
    return metrics(node).get("estafette_filter_header_rewrites_total", 0)


def added(node, person, mailbox, text=LARGE):
    """Returns the prepended headers, and asserts that the rest of the message is unchanged."""
    with mail.imap(node, person) as client:
        (stored,) = mail.bodies(client, mailbox)
    is_whole = stored.endswith(text)
    assert is_whole
    return email.message_from_bytes(stored[:-len(text)])


@pytest.mark.parametrize("is_changed", [False, True])
def test_the_headers_report_the_signature(new_server, names, key, is_changed):  # noqa: F811
    node = new_server(config=settings(names, ""))
    text = dkim.sign(LARGE, b"key", b"good.test", key[0]) + LARGE + b"Please pay.\r\n" * is_changed
    assert deliver(node, node.accounts[1:2], text) == is_changed
    fields = added(node, node.accounts[1], "Junk" if is_changed else "INBOX", text)
    assert ("dkim=pass" in fields["Authentication-Results"]) != is_changed
    assert (fields["X-Authenticated-Domain"], fields["X-Spam-Flag"]) == ((None, "YES") if is_changed else ("good.test", None))


def test_the_headers_report_a_failed_virus_scan(new_server):
    node = new_server(config="[filter]\n" + NO_SCANNER)
    deliver(node, node.accounts[1:2])
    assert added(node, node.accounts[1], "INBOX")["X-Virus-Status"].startswith("not scanned")


def test_recipients_see_only_their_own_verdict_and_list_match(new_server):
    """Regression: all recipients got the headers of the first recipient."""
    node = new_server(accounts=5)
    denies, allows, usual, patient, alone = node.accounts
    policy(node, denies, deny=["plain.test"])
    policy(node, patient, threshold=20)
    for person in (allows, alone):
        policy(node, person, allow=["*@plain.test"])
    assert deliver(node, [denies, allows, usual, patient]) == 1
    assert added(node, denies, "Junk")["X-Spam-Flag"] == "YES"
    for person in (allows, usual, patient):
        fields = added(node, person, "INBOX")
        assert (fields["X-Spam-Status"][:2], fields["X-Spam-Flag"], fields["X-Allowlist-Reason"]) == ("No", None, None)
    deliver(node, [alone])
    assert "*@plain.test" in added(node, alone, "INBOX")["X-Allowlist-Reason"]


@pytest.mark.tier("full", "any_driver")
def test_tagged_mail_gets_its_warning(new_server):
    """Regression: only mail below the spool threshold got one."""
    node = new_server(accounts=6)
    own, silent, usual, *mixed = node.accounts
    for person, warning in zip(node.accounts, ("Méfiez-vous.", "", None, "One.", "Two.", None)):
        policy(node, person, mode="tag", deny=["plain.test"], warning_text=warning)
    text = b"Content-Type: text/html\r\n" + LARGE
    body = text.partition(b"\r\n\r\n")[2]

    def warning(person):
        with mail.imap(node, person) as client:
            (stored,) = mail.bodies(client)
            second = client.fetch("1", "(BODY.PEEK[2])")[1][0]
        message = email.message_from_bytes(stored, policy=email.policy.default)
        assert message["Subject"] == "SPAM: large"
        if not message.is_multipart():
            is_whole = stored.endswith(body)
            assert is_whole
            return None
        notice, content = message.get_payload()
        is_whole = second[1] == body
        assert is_whole and content.get_content_type() == "text/html" and not message.defects
        return notice.get_content().strip()

    assert [deliver(node, people, text) for people in ([silent], [own], [usual], mixed)] == [0, 1, 2, 3]
    assert (warning(own), warning(silent)) == ("Méfiez-vous.", None)
    default, reason = warning(usual).split("Reason:")
    assert default.strip() and "plain.test" in reason
    # One copy serves all, so it has the default text and reveals nobody's denylist.
    assert [warning(person) for person in mixed] == [default.strip()] * 3


@pytest.mark.parametrize("padding", [0, 1_000_000])
def test_text_after_a_bare_line_feed_is_neither_lost_nor_signed(new_server, names, key, padding):  # noqa: F811
    """Mail clients end the header at a bare LF. Regression: header removal and the hashing of large
    bodies did not.
    """
    node = new_server(config=settings(names, ""))
    true = compose("replayed", "<a@good.test>")
    text = dkim.sign(true, b"key", b"good.test", key[0]) + true.replace(b"\r\n\r\n", b"\r\n\nPlease pay.\r\n\r\n") + b"\r\n" * padding
    for person, stripped in zip(node.accounts[1:], (b"", b"Return-Path: <>\r\n")):
        with mail.smtp(node) as client:
            client.ehlo("mail.good.test"), client.mail("a@plain.test", ["BODY=BINARYMIME"]), client.rcpt(person["address"])
            client.send(b"BDAT %d LAST\r\n" % len(stripped + text) + stripped + text)
            assert client.getreply()[0] == 250
        assert "dkim=pass" not in added(node, person, "Junk", text)["Authentication-Results"]
