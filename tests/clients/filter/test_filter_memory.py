"""Tests the filter's state: withdrawn spam reports, reputation, expiry, persistence across
restarts.
"""

import smtplib

import dkim
import pytest

import mail
from api import metrics
from clock import Clock
from conftest import needs
from test_filter import CONFIG, DEAD_DNS, PITCH, ask, count, send, strict, until
from test_filter_forgers import compose, scanned
from test_filter_policies import SPAM, policy, quarantined
from test_filter_senders import key, names, settings  # noqa: F401 (fixtures)

pytestmark = pytest.mark.tier("default", "any_driver")


def learned(node, messages):
    return until(lambda: metrics(node).get('estafette_filter_bayes_training_messages{class="spam"}') == messages, 30)


def mark(node, person, change):
    with mail.imap(node, person) as client:
        client.select("INBOX")
        client.store("1", change, "$Junk")


def test_withdrawn_reports_stop_no_mail(new_server):
    """Regression: only the Bayes classifier forgot withdrawn reports."""
    node = new_server(accounts=4, config=CONFIG.replace("recipients = 5", "recipients = 50"))
    people, other = node.accounts[:2], node.accounts[3]

    def is_stopped():
        before = count(node, other, "Junk")
        send(node, other["address"], "offer", PITCH)
        return count(node, other, "Junk") > before

    for person in people:
        send(node, person["address"], "offer", PITCH)
        mark(node, person, "+FLAGS")
    assert until(is_stopped)
    mark(node, people[0], "-FLAGS")
    assert until(lambda: not is_stopped())
    mark(node, people[0], "+FLAGS")
    assert until(is_stopped)
    node.command("filter", "reset", people[1]["username"])
    assert until(lambda: not is_stopped())
    assert learned(node, 1)
    node.command("filter", "reset", "--cluster")
    assert learned(node, 0)


def test_a_signature_of_a_known_domain_passes_the_greylist(new_server, names, key):  # noqa: F811
    record = next(record for record in names.records if "_domainkey" in str(record.rname))
    names.add(record.toZone().replace("good.test", "plain.test"))
    node = new_server(accounts=4, config=settings(names, "uribl = []").replace("greylist = false", ""))
    _, used, new, cheated = node.accounts

    def signed(subject):
        text = compose(subject, "<a@plain.test>")
        return dkim.sign(text, b"key", b"plain.test", key[0]) + text

    with pytest.raises(smtplib.SMTPRecipientsRefused, match="Greylisted"), mail.smtp(node) as client:
        client.sendmail("a@plain.test", [new["address"]], signed("early"))
    policy(node, used, stages={"greylist": False})
    # Nothing in DNS shows that this domain signs its mail, but its first message does.
    scanned(node, used, "a@plain.test", signed("past"))
    assert scanned(node, new, "a@plain.test", signed("at-once"))["class"] == "ham"
    with pytest.raises(smtplib.SMTPDataError, match="451.*Greylisted"):
        send(node, cheated["address"], "unsigned", "text", "a@plain.test")
    assert count(node, cheated, "INBOX") == 0
    assert until(lambda: ask(node, "GET", f"/traces?search={cheated['address']}")["items"])[0]["recipients"][0]["disposition"] == "deferred"


def test_one_dns_timeout_covers_all_recipients(new_server):
    node = new_server(config=DEAD_DNS.replace("greylist = false", ""))
    with pytest.raises(smtplib.SMTPRecipientsRefused), mail.smtp(node) as client:
        client.sendmail("a@sender.test", [person["address"] for person in node.accounts], "text")
    assert metrics(node)['estafette_filter_stage_wait_seconds_count{stage="greylist"}'] == 1


def test_one_message_to_many_is_bulk_mail_unless_its_client_is_allowed(new_server):
    node = strict(new_server(accounts=6, config=CONFIG))

    def verdict(subject, author="<a@sender.test>"):
        with mail.smtp(node) as client:
            client.sendmail("a@sender.test", [person["address"] for person in node.accounts], compose(subject, author))
        return until(lambda: ask(node, "GET", f"/traces?search={subject}")["items"])[0]["recipients"][0]["verdict"]

    ask(node, "PATCH", "/filter", {"allow": ["192.0.2.7"]})
    assert "the message is unauthenticated bulk mail" in verdict("first", "<a@192.0.2.7>")["reason"]
    assert "6 recipients received this or a near-identical message" in node.command("trace", "first").stdout
    ask(node, "PATCH", "/filter", {"allow": ["127.0.0.0/8"]})
    assert verdict("second")["decided_by"] == "allowlist"


def test_a_file_is_explained_with_the_lists_of_the_domain(new_server, tmp_path):
    node, file = new_server(config=CONFIG), tmp_path / "letter.eml"
    file.write_bytes(compose("hello", "<a@worse.test>"))
    ask(node, "PATCH", f"/domains/{node.domain}/filter", {"deny": ["worse.test"]})
    assert node.command("filter", "explain", str(file), "--domain", node.domain).stdout.startswith("spam: the denylist")


@pytest.mark.parametrize("end", ["stop", "kill"])
def test_the_last_message_before_a_stop_has_its_trace(new_server, end):
    node = new_server(config=CONFIG)
    for number in range(3):
        send(node, node.accounts[1]["address"], "before-the-stop", "text")
        getattr(node, end)()
        node.start()
        assert until(lambda: len(ask(node, "GET", "/traces?search=before-the-stop")["items"]) == number + 1)


@needs("gcc")
def test_old_spam_is_removed_and_nothing_else(new_server, tmp_path):
    clock = Clock(tmp_path)
    node = new_server(config=CONFIG, environment=clock.environment)
    usual, careful = node.accounts[1:3]
    policy(node, careful, mode="quarantine")
    for days in (0, 2):
        clock.advance(days)
        for person, text in ((usual, SPAM), (careful, SPAM), (usual, "See you at noon.")):
            send(node, person["address"], f"day {days}", text)
    assert (count(node, usual, "Junk"), quarantined(node, careful)) == (2, 2)
    clock.advance(31)
    assert until(lambda: (count(node, usual, "Junk"), quarantined(node, careful)) == (1, 1), 30)
    assert count(node, usual, "INBOX") == 2


def test_a_trace_reflects_the_accounts_training(new_server):
    """Regression: the trace held the global Bayes result, so `--without` computed a different
    score.
    """
    node = new_server(config=CONFIG)
    person = node.accounts[1]
    with mail.imap(node, person) as client:
        for keyword, text in (("$Junk", "cheap pills without prescription"), ("$NotJunk", "minutes of the choir rehearsal")):
            for number in range(25):
                client.append("INBOX", None, None, compose(f"{text} {number}"))
            last = int(client.select("INBOX")[1][0])
            client.store(f"{last - 24}:{last}", "+FLAGS", keyword)
    assert learned(node, 25) and until(lambda: metrics(node).get('estafette_filter_bayes_training_messages{class="ham"}') == 25, 30)
    send(node, person["address"], "personal", "cheap minutes")
    trace = until(lambda: ask(node, "GET", "/traces?search=personal&without=ocr")["items"])[0]
    assert trace["what_if"][0]["verdict"] == trace["recipients"][0]["verdict"]
    assert "including this account's own training" in node.command("trace", "personal").stdout
