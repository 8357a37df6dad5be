"""Tests SPF, DKIM and DMARC against the text of their RFCs, and their effect on the verdict."""

import email
import itertools
import re

import dkim
import pytest

import mail
from nodes import Server
from test_filter import ask, await_directory, until
from test_filter_senders import key, names, settings  # noqa: F401 (fixtures)

pytestmark = pytest.mark.tier("default", "any_driver")

PASS = "v=spf1 ip4:127.0.0.0/8 -all"
numbers = itertools.count()


@pytest.fixture(scope="module")
def node(tmp_path_factory, names):  # noqa: F811
    config = settings(names, "uribl = []\nbulk_recipients = 1000")
    made = Server(tmp_path_factory.mktemp("authentication"), accounts=4, config=config).start()
    yield made
    made.stop()


def publish(names, name, *texts):  # noqa: F811
    for text in texts:
        names.add(f'{name}. 60 IN TXT "{text}"')


def compose(author, body="Hello\r\n"):
    number = next(numbers)
    return (f"From: <{author}>\r\nTo: <b@x.test>\r\nSubject: case-{number}-\r\n"
            f"Date: Fri, 18 Dec 2026 10:00:00 +0000\r\nMessage-ID: <{number}@x.test>\r\n\r\n{body}").encode()


def signed(text, key, **options):  # noqa: F811
    return dkim.sign(text, b"key", b"good.test", key[0], **options) + text


def deliver(node, sender, text, account=None):
    """Returns the mailbox that got the message, and its Authentication-Results."""
    account = account or node.accounts[1]
    with mail.smtp(node) as client:
        client.ehlo("mail.good.test")
        client.sendmail(sender, [account["address"]], text)
    with mail.imap(node, account) as client:
        for mailbox in ("INBOX", "Junk"):
            if int(client.select(mailbox, readonly=True)[1][0]):
                header = email.message_from_bytes(client.fetch("*", "BODY.PEEK[HEADER]")[1][0][1])
                if header["Subject"].encode() in text:
                    return mailbox, header["Authentication-Results"]
    raise AssertionError("the message was not delivered")


def result(results, method):
    return re.search(rf"\b{method}=(\w+)", results).group(1)


@pytest.mark.parametrize("body", [
    "Hello\r\n \r\n", "Hello \r\n\t\r\n\r\n \r\n", " \r\n", "Hello\r\n \r\nthere\r\n",
    pytest.param("An ordinary line of text.\r\n" * 60_000 + " \r\n", id="spooled"),
])
def test_relaxed_body_ignores_trailing_blank_lines(node, key, body):  # noqa: F811
    """RFC 6376 §3.4.4."""
    text = signed(compose("a@good.test", body), key, canonicalize=(b"relaxed", b"relaxed"))
    mailbox, results = deliver(node, "a@plain.test", text, node.accounts[0])
    assert (mailbox, result(results, "dkim"), result(results, "dmarc")) == ("INBOX", "pass", "pass")


def test_sha1_signature_is_not_valid(node, key):  # noqa: F811
    """RFC 8301 §3.1."""
    text = signed(compose("a@good.test"), key, signature_algorithm=b"rsa-sha1")
    _, results = deliver(node, "a@plain.test", text)
    assert (result(results, "dkim"), result(results, "dmarc")) == ("permerror", "fail")


def test_altered_body_fails_and_malformed_signature_is_neutral(node, key):  # noqa: F811
    """RFC 8601 §2.7.1."""
    altered = signed(compose("a@good.test"), key) + b"A footer.\r\n"
    malformed = b"DKIM-Signature: v=1; d=good.test\r\n" + compose("a@good.test")
    found = [result(deliver(node, "a@good.test", text)[1], "dkim") for text in (altered, malformed)]
    assert found == ["fail", "neutral"]


@pytest.mark.parametrize("records, included, expected", [
    (["other", PASS, "v=spf10 -all"], [], "pass"),
    (["V=SPF1 +all"], [], "pass"),
    ([PASS, "v=spf1 -all"], [], "permerror"),
    (["v=spf1 ip4:none -all", PASS], [], "permerror"),
    (["v=spf1 ip4:none -all", "other"], [], "permerror"),
    ([" v=spf1 +all"], [], "none"),
    (["v=spf1 include:in.{domain} -all"], [PASS], "pass"),
    (["v=spf1 include:in.{domain} -all"], [PASS, "v=spf1 -all"], "permerror"),
    (["v=spf1 redirect=in.{domain}"], [PASS, "v=spf1 -all"], "permerror"),
])
def test_spf_record_selection(node, names, records, included, expected):  # noqa: F811
    """RFC 7208 §4.5."""
    domain = f"spf{next(numbers)}.test"
    publish(names, domain, *(record.format(domain=domain) for record in records))
    publish(names, f"in.{domain}", *included)
    assert result(deliver(node, f"a@{domain}", compose("a@plain.test"))[1], "spf") == expected


@pytest.mark.parametrize("records, parent, expected", [
    (["other", "v = DMARC1 ; p=Reject; new=tag"], [], ("fail", "Junk")),
    (["v=DMARC1; p=quarantine"], [], ("fail", "Junk")),
    (["v=DMARC1; p=quarantine; t=y"], [], ("fail", "INBOX")),
    (["v=DMARC1; p=reject; adkim=relaxed; fo=2; rua=mailto:a@x.test!big"], [], ("fail", "Junk")),
    (["v=dmarc1; p=reject"], [], ("none", "INBOX")),
    (["p=reject; v=DMARC1"], [], ("none", "INBOX")),
    (["v=DMARC1; p=reject", "v=DMARC1; p=none"], [], ("none", "INBOX")),
    (["v=DMARC1; p=none", "v=DMARC1; p=none; t=n"], ["v=DMARC1; p=reject"], ("fail", "Junk")),
    (["v=DMARC1; p=rejct; rua=mailto:a@x.test"], ["v=DMARC1; p=reject"], ("fail", "INBOX")),
    (["v=DMARC1; p=reject; sp=odd; rua=mailto:a@x.test"], [], ("fail", "INBOX")),
    (["v=DMARC1; p=reject; np=odd"], [], ("none", "INBOX")),
])
def test_dmarc_record_selection_and_policy(node, names, records, parent, expected):  # noqa: F811
    """RFC 9989 §4.8, §4.10. The envelope sender passes SPF, which must not outweigh the policy."""
    domain = f"dmarc{next(numbers)}.test"
    publish(names, f"_dmarc.sub.{domain}", *records)
    publish(names, f"_dmarc.{domain}", *parent)
    mailbox, results = deliver(node, "a@good.test", compose(f"a@sub.{domain}"))
    assert (result(results, "dmarc"), mailbox) == expected


def test_own_address_in_from_is_scored_unless_it_is_authenticated(node, names):  # noqa: F811
    account = node.accounts[2]

    def effects(sender):
        text = compose(account["address"])
        assert deliver(node, sender, text, account)[0] == "INBOX"
        subject = email.message_from_bytes(text)["Subject"]
        trace = until(lambda: ask(node, "GET", f"/traces?search={subject}")["items"])[0]
        return [found["score"] for found in trace["results"] if found["stage"] == "envelope_sender"]

    publish(names, f"lists.{node.domain}", PASS)
    assert effects("a@good.test") == [2.5]
    assert effects(f"a@lists.{node.domain}") == []


def test_forwarded_mail_can_be_allowlisted_by_its_authenticated_author(node, key):  # noqa: F811
    """Forwarding breaks SPF. The allowlist then trusts From, but not the envelope sender."""
    account = node.accounts[3]

    def mailbox(entry):
        ask(node, "PATCH", f"/accounts/{account['username']}/filter", {"allow": [entry], "deny": ["*@strict.test"]})
        await_directory(node)
        return deliver(node, "a@strict.test", signed(compose("a@good.test"), key), account)[0]

    assert [mailbox("a@strict.test"), mailbox("a@good.test")] == ["Junk", "INBOX"]
