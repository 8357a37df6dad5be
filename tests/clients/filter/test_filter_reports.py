"""Tests the memory of reported texts, attachments, links and senders."""

import base64
import itertools
import random

import pytest

import mail
from clock import Clock
from clustered import equal, leader
from conftest import needs
from nodes import Cluster
from tenants import Tenant
from test_filter import until
from test_filter_defaults import NUMBERS, places, report, results, send, start, trace, unique_text
from zones import Zones

pytestmark = pytest.mark.tier("full", "any_driver")

DOMAINS = [f"sender{number}.test" for number in range(300)]
UNUSED = itertools.cycle(DOMAINS)


@pytest.fixture(scope="module")
def names():
    records = [f'{name}. 60 IN TXT "v=spf1 ip4:192.0.2.0/24 -all"\n{name}. 60 IN MX 10 mx.test.' for name in DOMAINS]
    with Zones("\n".join(records)) as zones:
        yield zones


@pytest.fixture(scope="module")
def node(tmp_path_factory, names):
    made = start(tmp_path_factory.mktemp("reports"), names, "greylist = false", accounts=8)
    yield made
    made.stop()


@pytest.fixture
def aging(tmp_path, names):
    clock = Clock(tmp_path)
    made = start(tmp_path, names, "greylist = false", accounts=30, environment=clock.environment)
    yield made, clock
    made.stop()


def stranger():
    """Returns an authenticated address whose domain has sent nothing yet."""
    return f"news@{next(UNUSED)}"


def reported(node, people, sender, text, **options):
    """Has each of `people` receive a message and report it. Returns its subject."""
    subject = send(node, people, sender, text, **options)
    assert places(node, subject) == ["inbox"] * len(people)
    report(node, people, subject)
    return subject


def scored(node, person, sender, text, stage="reported_hash", **options):
    """Returns the score of the stage for a new message, and where that message went."""
    subject = send(node, [person], sender, text, **options)
    return results(node, subject).get(stage, {}).get("score"), places(node, subject)[0]


def score(*arguments, **options):
    return scored(*arguments, **options)[0]


def await_reports(node):
    """Waits until a further report has taken effect, and with it all earlier ones."""
    text, sender = unique_text(), stranger()
    reported(node, node.accounts[-2:], stranger(), text)
    assert until(lambda: score(node, node.accounts[-3], sender, text))


def mark(node, person, subject, change, keyword):
    with mail.imap(node, person) as client:
        for folder in ("INBOX", "Junk"):
            client.select(folder)
            for number in client.search(None, "SUBJECT", f'"{subject}"')[1][0].split():
                client.store(number, change, keyword)


@needs("gcc")
def test_a_reported_text_is_remembered_for_30_days_whatever_its_sender(aging):
    node, clock = aging
    ann, bob, carl = node.accounts[:3]
    text = unique_text()
    reported(node, [ann], stranger(), f"Dear Annabelle, {text}")
    await_reports(node)
    clock.advance(2)
    sender = stranger()
    assert scored(node, carl, sender, text) == (None, "inbox"), "one report does not act for others"
    own = send(node, [ann], sender, text)
    assert places(node, own) == ["junk"]
    assert "the recipient reported a near-identical text" in node.command("trace", own).stdout

    clock.advance(4)
    reported(node, [bob], stranger(), f"Hello Roberto, {text} Reference 77aa81.")
    assert until(lambda: score(node, carl, sender, text) == 12)
    node.kill()
    clock.advance(29.5)
    node.start()
    late = send(node, [carl], stranger(), f"Good morning Carlos, {text}")
    assert places(node, late) == ["junk"], node.command("trace", late).stdout
    assert results(node, late)["reported_hash"]["description"] == "2 users reported a near-identical text as spam"
    clock.advance(31.5)
    assert scored(node, carl, stranger(), text) == (None, "inbox")


def test_ham_reports_withdrawals_and_resets_take_a_text_back(node):
    ann, bob, carl, dora = node.accounts[:4]
    text, sender = unique_text(), stranger()
    subject = reported(node, [ann, bob], stranger(), text)

    def becomes(expected):
        return until(lambda: score(node, carl, sender, text) == expected)

    assert becomes(12)
    mark(node, ann, subject, "-FLAGS", "$Junk")
    assert becomes(None)
    mark(node, ann, subject, "+FLAGS", "$Junk")
    assert becomes(12)
    trace(node, wanted := send(node, [dora], stranger(), text))
    mark(node, dora, wanted, "+FLAGS", "$NotJunk")
    assert becomes(None)
    node.command("filter", "reset", dora["username"])
    assert becomes(12)


def test_a_second_customer_must_agree_and_its_erasure_ends_that(node):
    first, second = Tenant(node), Tenant(node)
    colleague, outsider = first.create("carl"), node.accounts[0]
    text, sender = unique_text(), stranger()
    reported(node, [first.ann, first.bob], sender, text)
    assert until(lambda: score(node, colleague, sender, text) == 12)
    assert places(node, send(node, [colleague, outsider], sender, text)) == ["junk", "inbox"]
    reported(node, [second.ann], sender, text)
    assert until(lambda: score(node, outsider, sender, text) == 12)
    node.command("erase", "account", second.ann["address"], "--confirm", second.ann["address"])
    assert score(node, outsider, sender, text) is None


def test_an_attachment_is_recognized_under_any_text(node):
    content = base64.encodebytes(random.Random(1).randbytes(3000)).decode().replace("\n", "\r\n")
    extra = "MIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=b\r\n"

    def message():
        return f"--b\r\n\r\n{unique_text()}\r\n--b\r\nContent-Type: application/octet-stream; name=offer.dat\r\n" \
               f"Content-Transfer-Encoding: base64\r\n\r\n{content}--b--"

    for person in node.accounts[:2]:
        reported(node, [person], stranger(), message(), extra=extra)
    assert until(lambda: scored(node, node.accounts[2], stranger(), message(), extra=extra) == (12, "junk"))


def test_a_link_and_a_sender_count_apart_and_decide_together(node):
    sender, links = stranger(), " https://www.landing.test/a https://bit.ly/abc https://www.paypal.com/"
    for person in node.accounts[:2]:
        reported(node, [person], sender, unique_text() + links)
    await_reports(node)

    def found(sender, link):
        return scored(node, node.accounts[2], sender, f"{unique_text()} {link}")

    assert found(sender, "http://go.landing.test/b") == (8, "junk")
    assert found(sender, "") == found(stranger(), "http://go.landing.test/b") == (4, "inbox")
    assert found(stranger(), "https://bit.ly/abc?x=1")[0] == 4
    assert found(stranger(), "https://bit.ly/other https://www.paypal.com/")[0] is None


@needs("gcc")
def test_established_senders_and_links_are_spared(aging):
    node, clock = aging
    ann, bob, carl = node.accounts[:3]
    bank, shop, link = stranger(), stranger(), " https://www.library.test/"
    for day in range(8):
        clock.advance(day)
        for sender in (bank, shop):
            trace(node, send(node, node.accounts[3:25], sender, unique_text() + link))
        await_reports(node)
    notice, receipt = unique_text(), unique_text()
    reported(node, [ann, bob], stranger(), f"{notice}{link} https://phish.test/")
    reported(node, [ann, bob], shop, receipt)
    await_reports(node)
    assert scored(node, carl, stranger(), notice) == (12, "junk")
    assert score(node, carl, stranger(), f"{unique_text()} https://phish.test/") == 4
    for person, sender, text in [
        (carl, bank, notice), (ann, bank, notice), (carl, shop, receipt), (carl, stranger(), receipt),
        (carl, stranger(), unique_text() + link),
    ]:
        assert scored(node, person, sender, text) == (None, "inbox"), (person["address"], sender)


def test_reported_bounces_and_receipts_do_not_junk_all_of_their_kind(node):
    template, notice = f"{unique_text()} {unique_text()}", unique_text()
    bounce = {"author": "MAILER-DAEMON@mx.test"}

    def receipt(sender):
        return f"Your order at {sender.split('@')[1].removesuffix('.test')}: {template} {unique_text()}"

    for person in node.accounts[:2]:
        reported(node, [person], shop := stranger(), receipt(shop))
        reported(node, [person], "", notice, **bounce)
    await_reports(node)
    shop = stranger()
    assert scored(node, node.accounts[2], shop, receipt(shop)) in [(3.5, "inbox"), (None, "inbox")]
    assert scored(node, node.accounts[2], "", notice, **bounce) == (3.5, "inbox")


def test_reports_of_one_receipt_do_not_junk_those_of_another_shop(node):
    template = f"{unique_text()}. {unique_text()}. {unique_text()}."
    reported(node, node.accounts[:2], stranger(), f"{template} {unique_text()}")
    await_reports(node)
    assert scored(node, node.accounts[2], stranger(), f"{template} {unique_text()}") in [(3.5, "inbox"), (None, "inbox")]


@pytest.mark.tier("full", "cluster")
def test_every_node_recalls_a_report_after_a_failover(tmp_path):
    cluster = Cluster(tmp_path, nodes=3, shards=1).start()
    text = unique_text()

    def deliver(node, people):
        subject = f"Offer {next(NUMBERS):05}"
        with mail.smtp(node) as client:
            client.sendmail(stranger(), [person["address"] for person in people], f"Subject: {subject}\n\n{text}\n")
        trace(node, subject)
        return subject

    def scores(nodes):
        return [results(node, deliver(node, [carl])).get("reported_hash", {}).get("score") for node in nodes]

    try:
        ann, bob, carl = cluster.accounts[:3]
        report(cluster, [ann, bob], deliver(cluster.nodes[0], [ann, bob]))
        assert until(lambda: scores(cluster.nodes) == [12] * 3, 30)
        (dead := leader(cluster, "shared-state")).kill()
        dead.start()
        cluster.settle()
        assert scores([dead]) == [12]
        equal(cluster)
    finally:
        cluster.stop()
