"""Tests forgery attempts: unresponsive DNS servers, ambiguous From headers, spoofed server headers.
"""

import re

import dkim
import pytest

import mail
from nodes import Server
from test_filter import PITCH, ask, count, send, until
from test_filter_senders import TEMPLATE, key, names, settings  # noqa: F401 (fixtures)

pytestmark = pytest.mark.tier("default", "any_driver")


@pytest.fixture(scope="module")
def node(tmp_path_factory, names):  # noqa: F811
    names.silent.add("mute.test.")
    config = settings(names, "uribl = []\nbulk_recipients = 3")
    made = Server(tmp_path_factory.mktemp("forgers"), accounts=10, config=config).start()
    yield made
    made.stop()


def compose(subject, author="<a@strict.test>"):
    return TEMPLATE.format(domain="x.test", subject=subject, number=1, text=subject).replace("<a@x.test>", author).encode()


def scanned(node, account, sender, text):
    with mail.smtp(node) as client:
        client.ehlo("mail.good.test"), client.mail(sender), client.rcpt(account["address"])
        assert client.data(text)[0] == 250
    subject = re.search(rb"Subject: (\S+)", text).group(1).decode()
    return until(lambda: ask(node, "GET", f"/traces?search={subject}")["items"])[0]["recipients"][0]["verdict"]


def test_dns_timeouts_of_a_forger_do_not_hide_the_dmarc_policy(node, key):  # noqa: F811
    text = compose("stalled")
    signers = [b"a.mute.test", b"b.mute.test", b"c.mute.test", b"strict.test"]
    signatures = b"".join(dkim.sign(text, b"key", signer, key[0]) for signer in signers)
    assert "(p=reject)" in scanned(node, node.accounts[1], "a@mute.test", signatures + text)["reason"]


def test_a_signature_passes_beside_one_without_a_reachable_key(node, key):  # noqa: F811
    text = compose("twice-signed", "<a@good.test>")
    signatures = b"".join(dkim.sign(text, b"key", signer, key[0]) for signer in (b"mute.test", b"good.test"))
    assert scanned(node, node.accounts[2], "a@plain.test", signatures + text)["class"] == "ham"
    with mail.imap(node, node.accounts[2]) as client:
        assert b"dmarc=pass" in mail.bodies(client)[0]


def test_lists_see_the_author_that_was_checked(node):
    account = node.accounts[3]
    ask(node, "PATCH", f"/accounts/{account['username']}/filter", {"allow": ["friend@strict.test"], "deny": ["foe@plain.test"]})

    def of(subject, author):
        verdict = scanned(node, account, "a@good.test", compose(subject, author))
        return verdict["class"], verdict["decided_by"]

    assert of("in-a-comment", "x@plain.test (<friend@strict.test>)")[1] is None
    assert of("with-a-comment", "foe@plain.test (Somebody)") == ("spam", "denylist")
    assert of("friend-first", "friend@strict.test\r\nFrom: x@good.test") == ("spam", "dmarc")
    assert of("friend-last", "x@good.test\r\nFrom: friend@strict.test") == ("spam", None)


def test_forged_result_headers_are_removed(node):
    with mail.smtp(node) as client:
        host = client.ehlo()[1].split()[0]
    forged = b"Authentication-Results: (really) " + host + b" 1; dmarc=pass header.from=bank.test\r\nX-Authenticated-Domain: bank.test\r\n"
    scanned(node, node.accounts[4], "a@good.test", forged + compose("in-our-name", "<a@good.test>"))
    with mail.imap(node, node.accounts[4]) as client:
        assert b"bank.test" not in mail.bodies(client)[0]


def test_a_known_newsletter_passes_during_dns_timeouts(node, names):  # noqa: F811
    names.add('news.test. 0 IN TXT "v=spf1 ip4:127.0.0.0/8 -all"\nnews.test. 60 IN MX 10 mx.news.test.')
    scanned(node, node.accounts[5], "a@news.test", compose("welcome", "<a@news.test>"))
    names.silent.add("news.test.")
    readers = node.accounts[5:9]
    with mail.smtp(node) as client:
        client.ehlo("mail.good.test")
        text = TEMPLATE.format(domain="news.test", subject="first-issue", number=2, text=PITCH)
        client.sendmail("a@news.test", [reader["address"] for reader in readers[:3]], text)
    assert until(lambda: ask(node, "GET", "/traces?search=first-issue")["items"])
    send(node, readers[3]["address"], "last-issue", PITCH, "a@news.test")
    assert until(lambda: "a previously authenticated domain" in node.command("trace", "last-issue").stdout)
    assert [count(node, reader, "Junk") for reader in readers] == [0] * 4


def test_a_foreign_signature_does_not_excuse_a_spoofed_recipient_address(node, key):  # noqa: F811
    """Regression: any DKIM signature waived both the self-spoofing check and an SPF failure."""
    person = node.accounts[9]

    def of(subject, sender):
        text = compose(subject, "<a@plain.test>")
        return scanned(node, person, sender, dkim.sign(text, b"key", b"good.test", key[0]) + text)

    of("as-the-recipient", person["address"]), of("against-spf", "a@strict.test")
    assert "is the recipient's own address" in node.command("trace", "as-the-recipient").stdout
    assert "SPF failed: strict.test does not authorize" in node.command("trace", "against-spf").stdout


def test_local_users_cannot_direct_complaints_at_a_domain(node):
    person = node.accounts[0]
    with mail.submission(node, person) as client:
        client.sendmail(person["address"], [person["address"]], "X-Authenticated-Domain: bank.test\nSubject: blame\n\ntext\n")
    with mail.imap(node, person) as client:
        assert b"bank.test" not in mail.bodies(client)[-1]


def test_a_message_file_is_not_scored_as_forged(node, tmp_path):
    """Regression: a file has no client address for SPF, and `explain` checked an invented one."""
    (file := tmp_path / "letter").write_bytes(compose("in-a-file", "<a@good.test>"))
    said = node.command("filter", "explain", str(file), "--domain", node.domain).stdout
    assert said.startswith("ham") and "DMARC" not in said, said


def test_a_failed_dmarc_lookup_is_reported(node):
    scanned(node, node.accounts[1], "a@good.test", compose("policy-unknown", "<a@mute.test>"))
    assert "DMARC evaluation could not be completed" in node.command("trace", "policy-unknown").stdout
