"""Tests that the filter's defaults do no harm, and that bulk mail with other evidence is still
junked and clawed back: bulk counts, complaints, reputation, greylisting and newsletters.
"""

import itertools
import random
import re
import smtplib
import socket
import time

import dkim
import pytest

import mail
from api import metrics
from clock import Clock
from conftest import needs
from nodes import Node
from test_filter import ask, count, until
from test_filter_senders import key  # noqa: F401 (fixture)
from test_filter_stages import PROXY_TCP4, spoil_reputation, trace_of
from zones import Zones

pytestmark = pytest.mark.tier("default", "any_driver")

OUTSIDE, LISTED, INSIDE, BALANCER = "192.0.2.1", "192.0.2.66", "10.0.0.7", "127.0.0.9"
WITH_SPF = ["phish", "company", "shop", "bounce.shop", "bounce.spoiled", "links", "spoiled", "serial", "young", "framed"]
SIGNERS = ["shop", "spoiled", "only-dkim", "only-dmarc", "verp"]
ZONE = """
forged.test.               60 IN TXT "v=spf1 -all"
_dmarc.shop.test.          60 IN TXT "v=DMARC1; p=reject"
_dmarc.only-dmarc.test.    60 IN TXT "v=DMARC1; p=none"
_domainkey.only-dkim.test. 60 IN A 192.0.2.1
66.2.0.192.dnsbl.test.     60 IN A 127.0.0.2
listed.test.uribl.test.    60 IN A 127.0.0.2
"""
SYLLABLES = "ba ne ri to lu ma ses vor din pel ga ron ti sal me dor".split()
CODE = "Your sign-in code is {}. Enter it within ten minutes to open the customer portal. If you did not ask " \
       "for a code, somebody may have mistyped an address, and you can ignore this message."
NUMBERS = itertools.count()


@pytest.fixture(scope="module")
def names(key):  # noqa: F811
    record = f"v=DKIM1; k=rsa; p={key[1]}"
    parts = " ".join(f'"{record[at:at + 200]}"' for at in range(0, len(record), 200))
    records = [f'{name}.test. 60 IN TXT "v=spf1 ip4:192.0.2.0/24 -all"' for name in WITH_SPF]
    records += [f"key._domainkey.{name}.test. 60 IN TXT {parts}" for name in SIGNERS]
    records += [f"{name}.test. 60 IN MX 10 mx.test." for name in {*WITH_SPF, *SIGNERS, "school", "forged", "bounce.verp"}]
    with Zones(ZONE + "\n".join(records)) as zones:
        yield zones


def start(folder, names, more, **options):
    """Starts a server behind a load balancer, so that a test can choose the client's address."""
    config = f'proxy_from = ["{BALANCER}"]\n[filter]\ndns = ["127.0.0.1:{names.port}"]\ndnsbl = ["dnsbl.test"]\n' \
             f'uribl = ["uribl.test"]\nspamtraps = ["trap@demo.test"]\n{more}\n'
    return Node(folder, config=config, **options).start()


def connect(node, client):
    connection = socket.create_connection(node.address("smtp"), timeout=60, source_address=(BALANCER, 0))
    connection.sendall(PROXY_TCP4 + socket.inet_aton(client) + socket.inet_aton("127.0.0.1") + b"\x40\0\0\x19")
    return connection


@pytest.fixture(scope="module")
def node(tmp_path_factory, names):
    made = start(tmp_path_factory.mktemp("defaults"), names, "greylist = false", accounts=60)
    yield made
    made.stop()


@pytest.fixture(scope="module")
def greylisting(tmp_path_factory, names):
    made = start(tmp_path_factory.mktemp("greylisting"), names, "")
    yield made
    made.stop()


def unique_text():
    """Returns a text that belongs to no other test's campaign."""
    dice = random.Random(next(NUMBERS))
    return ".\r\n".join(" ".join("".join(dice.choices(SYLLABLES, k=3)) for _ in range(8)) for _ in range(8))


def send(node, people, sender, text, client=OUTSIDE, author=None, extra="", sign=None):
    """Sends one message, and returns its subject. `sign` holds a domain and its private key."""
    subject, addresses = f"Notice {next(NUMBERS):05}", [person["address"] for person in people]
    to = ",\r\n ".join(addresses)
    message = f"From: <{author or sender}>\r\nTo: {to}\r\nSubject: {subject}\r\nDate: Fri, 18 Dec 2026 10:00:00 +0000\r\n" \
              f"Message-ID: <{next(NUMBERS)}@mail.test>\r\n{extra}\r\n{text}\r\n".encode()
    if sign:
        message = dkim.sign(message, b"key", sign[0].encode(), sign[1]) + message
    with smtplib.SMTP(local_hostname="mail.sender.test") as smtp:
        smtp.sock = connect(node, client)
        smtp.getreply()
        smtp.sendmail(sender, addresses, message)
    return subject


def trace(node, subject):
    return trace_of(node, subject.replace(" ", "%20"))


def results(node, subject):
    return {result["stage"]: result for result in trace(node, subject)["results"]}


def places(node, subject):
    """Returns for each recipient whether the message is in the inbox, was junked, or was clawed back."""
    dispositions = [recipient["disposition"] for recipient in trace(node, subject)["recipients"]]
    return ["clawback" if "then moved" in one else "junk" if "Junk" in one else "inbox" for one in dispositions]


def report(node, people, subject):
    for person in people:
        with mail.imap(node, person) as client:
            client.select("INBOX")
            (number,) = client.search(None, "SUBJECT", f'"{subject}"')[1][0].split()
            client.store(number, "+FLAGS", "$Junk")


def is_clawed_back(node, subject):
    return until(lambda: set(places(node, subject)) == {"clawback"}, 30)


def below_the_threshold(node, sender, text, **options):
    """Delivers a text to the inboxes of 20 accounts, and returns the subject."""
    subject = send(node, node.accounts[:20], sender, text, **options)
    assert places(node, subject) == ["inbox"] * 20
    return subject


def await_clawbacks(node):
    """Waits for the clawback of a new campaign, by when any earlier one has been started too."""
    text = unique_text()
    early = below_the_threshold(node, "a@forged.test", text)
    send(node, node.accounts[20:30], "a@forged.test", text)
    assert is_clawed_back(node, early)


def test_a_message_to_35_parents_from_a_domain_without_spf_is_ham(node):
    text = unique_text()
    samples = [send(node, node.accounts[:35], "teacher@school.test", text)]
    assert results(node, samples[0])["bulk"]["description"].startswith("35 recipients received")
    samples.append(send(node, node.accounts[35:36], "teacher@school.test", text))
    await_clawbacks(node)
    assert [set(places(node, sample)) for sample in samples] == [{"inbox"}] * 2


def test_a_domain_can_make_the_count_decisive_but_not_for_allowed_clients(node):
    node.command("filter", "policy", "--domain", node.domain, "--on", "bulk_strict")
    try:
        assert ask(node, "GET", f"/domains/{node.domain}/filter")["effective"]["stages"] == {"bulk_strict": True}
        codes = [send(node, [person], "app@school.test", CODE.format(next(NUMBERS) * 7919), INSIDE) for person in node.accounts]
        text = unique_text()
        early = below_the_threshold(node, "teacher@school.test", text)
        late = send(node, node.accounts[20:35], "teacher@school.test", text)
        assert places(node, late) == ["junk"] * 15 and is_clawed_back(node, early)
        assert "--off bulk_strict" in node.command("trace", late).stdout
        assert [places(node, code) for code in codes] == [["inbox"]] * 60
        assert "exempt by filter.allow_clients" in results(node, codes[-1])["bulk"]["description"]
    finally:
        ask(node, "PATCH", f"/domains/{node.domain}/filter", {"stages": {"bulk_strict": None}})


@pytest.mark.parametrize("sender, client, words, stage", [
    ("a@forged.test", OUTSIDE, "", "spf_dkim"),
    ("a@school.test", LISTED, "", "dnsbl"),
    ("a@links.test", OUTSIDE, " http://listed.test/", "uribl"),
    ("a@school.test", OUTSIDE, " You have won. Online pharmacy.", "rules"),
], ids=["failed-spf", "dnsbl", "uribl", "content"])
def test_bulk_mail_with_other_evidence_is_junked_and_clawed_back(node, sender, client, words, stage):
    text = unique_text() + words
    # One by one, because a long To header has a score too.
    early = [send(node, [person], sender, text, client) for person in node.accounts[:2]]
    assert [places(node, subject) for subject in early] == [["inbox"]] * 2
    trace(node, send(node, node.accounts[2:30], sender, text, client))
    late = send(node, node.accounts[30:31], sender, text, client)
    assert places(node, late) == ["junk"] and all(is_clawed_back(node, subject) for subject in early)
    if stage != "spf_dkim":
        assert results(node, late)[f"bulk+{stage}"]["score"] == 3.5
        for without in (stage, "bulk"):
            found = ask(node, "GET", f"/traces?search={late.replace(' ', '%20')}&without={without}")["items"][0]
            assert found["what_if"][0]["verdict"]["class"] == "ham"


def test_unauthenticated_copies_from_many_networks_are_junked(node):
    text = unique_text()
    early = [send(node, node.accounts[6 * at:6 * at + 6], "a@school.test", text, f"198.{at + 20}.0.1") for at in range(5)]
    assert all(until(lambda: "inbox" not in places(node, subject), 30) for subject in early)
    late = send(node, node.accounts[30:31], "a@school.test", text)
    assert places(node, late) == ["junk"] and "many unrelated networks" in results(node, late)["bulk"]["description"]


def test_a_spamtrap_hit_claws_back_the_bulk_mail_of_its_client(node):
    subject = send(node, node.accounts[:30], "a@school.test", unique_text(), "203.0.113.9")
    assert set(places(node, subject)) == {"inbox"}
    with pytest.raises(smtplib.SMTPRecipientsRefused):
        send(node, [{"address": "trap@demo.test"}], "a@school.test", "text", "203.0.113.9")
    assert is_clawed_back(node, subject)


def test_complaints_claw_back_an_authenticated_campaign_without_another_copy(node):
    text = unique_text()
    copies = [send(node, node.accounts[at:at + 2], "a@phish.test", text) for at in range(0, 60, 2)]
    assert all(places(node, subject) == ["inbox"] * 2 for subject in copies)
    assert "reputation" not in results(node, copies[-1])
    for at, subject in enumerate(copies[:5]):
        for person in node.accounts[2 * at:2 * at + 2]:
            with mail.imap(node, person) as client:
                # Clawback may have moved the copy already.
                client.select("INBOX")
                for uid in client.uid("SEARCH", "SUBJECT", f'"{subject}"')[1][0].split():
                    client.uid("MOVE", uid, "Junk")
    assert all(is_clawed_back(node, subject) for subject in copies[5:])
    with mail.imap(node, node.accounts[59]) as client:
        assert any(copies[-1].encode() in body for body in mail.bodies(client, "Junk"))


def test_complaints_about_a_promotion_spare_the_sign_in_codes(node):
    text = unique_text()
    promotion = send(node, node.accounts, "news@company.test", text)
    report(node, node.accounts[:3], promotion)
    assert until(lambda: set(places(node, promotion)[3:]) == {"clawback"}, 30)
    assert places(node, send(node, node.accounts[:1], "other@company.test", text)) == ["junk"]
    codes = [send(node, node.accounts[at:at + 4], "login@company.test", CODE.format(at * 7919)) for at in range(0, 60, 4)]
    assert {place for code in codes for place in places(node, code)} == {"inbox"}
    assert "the sender is authenticated" in results(node, codes[-1])["bulk"]["description"]


def test_reports_on_uploaded_messages_are_no_complaints(node):
    text, recipients = unique_text(), node.accounts[:40]
    campaign = send(node, recipients, "news@framed.test", text)
    assert set(places(node, campaign)) == {"inbox"}
    with mail.imap(node, recipients[0]) as client:
        (copy,) = [body for body in mail.bodies(client) if campaign.encode() in body]
    assert b"X-Authenticated-Domain: framed.test" in copy
    trained = 'estafette_filter_bayes_training_messages{class="spam"}'
    # Other accounts upload an exact copy, and recipients upload other text under its genuine header.
    uploads = [(person, copy) for person in node.accounts[50:56]]
    uploads += [(person, copy.replace(text.encode(), unique_text().encode())) for person in recipients[30:36]]
    before = metrics(node).get(trained, 0)
    for person, message in uploads:
        with mail.imap(node, person) as client:
            client.create("Uploaded")
            # With an older date, the report does not wait for the record of a delivery.
            client.append("Uploaded", None, time.time() - 60, message)
            client.store(client.select("Uploaded")[1][0].decode(), "+FLAGS", "$Junk")
    assert until(lambda: metrics(node).get(trained, 0) >= before + 7, 30), "the reports still train the classifier"
    await_clawbacks(node)
    later = send(node, node.accounts[40:41], "news@framed.test", text)
    assert set(places(node, campaign) + places(node, later)) == {"inbox"}
    assert not {"reputation", "reported_hash"} & results(node, later).keys()
    report(node, recipients[:3], campaign)
    assert until(lambda: set(places(node, campaign)[3:]) == {"clawback"}, 30)


def test_complaints_about_several_campaigns_count_against_the_sender(node):
    for person in node.accounts[:3]:
        subject = send(node, [person], "a@serial.test", unique_text())
        trace(node, subject)
        report(node, [person], subject)
    assert until(lambda: "reputation" in results(node, send(node, node.accounts[:1], "a@serial.test", "Hello")))
    subject = send(node, node.accounts[:30], "a@serial.test", unique_text())
    assert set(places(node, subject)) == {"junk"} and "several campaigns" in results(node, subject)["bulk"]["description"]


@needs("gcc")
def test_a_good_reputation_takes_three_days(tmp_path, names):
    clock = Clock(tmp_path)
    node = start(tmp_path, names, "greylist = false", environment=clock.environment)

    def score():
        return results(node, send(node, node.accounts[:1], "a@young.test", "Hello")).get("reputation", {}).get("score")

    try:
        trace(node, [send(node, node.accounts[:1], "a@young.test", unique_text()) for _ in range(21)][-1])
        assert score() is None
        clock.advance(2)
        assert score() is None
        clock.advance(3.1)
        assert score() == -2
    finally:
        node.stop()


@pytest.mark.parametrize("sender, signer", [
    ("news@shop.test", "shop.test"),
    ("b-{}@bounce.shop.test", "shop.test"),
    ("b-{}@bounce.verp.test", "verp.test"),
    ("a@young.test", None),
    ("a@only-dkim.test", "only-dkim.test"),
    ("a@only-dmarc.test", "only-dmarc.test"),
])
def test_an_authenticated_sender_is_not_greylisted(greylisting, key, sender, signer):  # noqa: F811
    for _ in range(2):
        options = {"author": f"news@{signer}", "sign": (signer, key[0])} if signer else {}
        subject = send(greylisting, greylisting.accounts[1:2], sender.format(next(NUMBERS)), "Hello", **options)
        assert places(greylisting, subject) == ["inbox"]


def test_other_senders_are_still_greylisted(greylisting, key):  # noqa: F811
    person = greylisting.accounts[0]
    spoil_reputation(greylisting, lambda to, text: send(greylisting, [to], "offers@spoiled.test", text))
    for sender in ("a@school.test", "a@forged.test", "a@spoiled.test"):
        with pytest.raises(smtplib.SMTPRecipientsRefused, match="Greylisted"):
            send(greylisting, [person], sender, "Hello")
    # Only the message shows that it has no signature, or whose it is.
    for sender, sign in (("a@only-dmarc.test", None), ("b-1@bounce.spoiled.test", ("spoiled.test", key[0]))):
        with pytest.raises(smtplib.SMTPDataError, match="451.*Greylisted"):
            send(greylisting, [person], sender, "Hello", sign=sign)
    assert count(greylisting, person, "INBOX") == 0


@pytest.mark.parametrize("extra, score", [("", 2), ("In-Reply-To: <1@demo.test>\r\n", None), ("X-Autoreply: yes\r\n", None)],
                         ids=["unmarked", "in-reply-to", "x-autoreply"])
def test_an_out_of_office_reply_with_a_null_sender_is_ham(node, extra, score):
    subject = send(node, node.accounts[:1], "", "I am away until Monday.", author="ann@school.test", extra=extra)
    assert places(node, subject) == ["inbox"] and results(node, subject).get("envelope_sender", {}).get("score") == score


NEWSLETTER = """<html><body><div style="display:none">Our autumn collection has arrived, and here is a first look at it.</div>
<p>Coats, scarves and boots for the cold season are in our shops from today, in twelve new colours. Don't miss them.</p>
<p><a href="https://click.mailer.test/r?u=ann@demo.test&to=https://www.shop.test/coats">{shown}</a></p>
<p>You are receiving this because you subscribed. <a href="https://click.mailer.test/u">Click here</a> to leave.</p>""".replace("\n", "\r\n")


def test_a_signed_newsletter_may_have_a_preview_line_and_click_tracking(node, key):  # noqa: F811
    def rules(shown="www.shop.test", signer="shop.test"):
        extra = "Content-Type: text/html\r\nList-Unsubscribe: <https://click.mailer.test/u>\r\n"
        subject = send(node, node.accounts[:1], "b-1@bounce.shop.test", NEWSLETTER.format(shown=shown), author="news@shop.test",
                       extra=extra, sign=(signer, key[0]))
        return places(node, subject), set(re.findall(r"\[(\w+):", results(node, subject)["rules"]["description"]))

    assert rules() == (["inbox"], {"HTML_ONLY", "URGENCY"})
    assert "MASKED_LINK" in rules(shown="www.bank.test")[1]
    place, names = rules(signer="verp.test")
    assert place == ["junk"] and {"MASKED_LINK", "LINK_REDIRECT"} <= names and "HIDDEN_TEXT" not in names


def test_public_suffixes_and_entities_are_understood(node):
    def rules(html):
        subject = send(node, node.accounts[:1], "a@school.test", html, extra="Content-Type: text/html\r\n")
        return results(node, subject)["rules"]["description"]

    assert "MASKED_LINK" in rules('<a href="https://bbb.gouv.fr/">https://aaa.gouv.fr</a>')
    assert "MASKED_LINK" not in rules('<a href="https://www.aaa.gouv.fr/">https://aaa.gouv.fr</a>')
    assert "DRUGS" in rules("<p>Onl&icirc;ne pharmacy</p>")
