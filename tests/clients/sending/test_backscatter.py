"""Tests that bounces and auto-replies about mail that was not sent from here are spam."""

import re

import pytest

import mail
from test_feedback import Customer, config, dsn, only_id, people, server  # noqa: F401 (fixtures)
from test_filter import ask, await_directory, count
from test_filter_senders import key, names  # noqa: F401 (fixtures)
from test_limits import NUMBERS, relay, run  # noqa: F401 (fixture)

pytestmark = pytest.mark.tier("full", "five_nodes", "any_driver")


@pytest.fixture
def shop(server, relay, key):  # noqa: F811
    """Returns a customer for whom the spam that a report quotes does not count."""
    made = Customer(server, relay, key)
    ask(server, "PATCH", f"/domains/{made.account['domain']}/filter", {"threshold": 25})
    await_directory(server)
    return made


def forged(shop):
    return (f"Received: from pc.evil.test by mx.isp.test\r\nFrom: <{shop.account['address']}>\r\nSubject: Offer\r\n"
            f"Message-ID: <{next(NUMBERS)}@{shop.account['domain']}>\r\n\r\nBuy now.\r\n")


def away(message, author="ann@isp.test"):
    return (f"From: {author}\r\nSubject: Away\r\nAuto-Submitted: auto-replied\r\n"
            f"{only_id(message).replace('Message-ID', 'In-Reply-To')}\r\nI am away.\r\n")


def prose(message):
    return f"From: mailer-daemon@isp.test\r\nSubject: failure notice\r\n\r\n<a@isp.test>:\r\nNo such user.\r\n\r\n{message}"


def is_junked(shop, text):
    before = count(shop.server, shop.account, "Junk")
    shop.receive(text)
    return count(shop.server, shop.account, "Junk") > before


def test_responses_to_forged_mail_are_junked_and_others_are_not(server, shop):  # noqa: F811
    to = people(1)
    sent = shop.send(to)
    forms = [lambda text: dsn(to, text), lambda text: dsn(to, text, action="delayed"), prose, away]
    assert [is_junked(shop, form(sent)) for form in forms] == [False] * 4
    assert [is_junked(shop, form(forged(shop))) for form in forms] == [True] * 4
    explanation = server.command("trace", "--account", shop.account["address"], "--status", "junk").stdout
    assert "not sent from this server" in explanation and "--off backscatter" in explanation


def test_a_response_in_doubt_is_no_backscatter(server, shop):  # noqa: F811
    to = people(1)
    sent = shop.send(to)
    replaced = re.sub("Message-ID: .*", "Message-ID: <of-the-relay@relay.test>\r", sent)
    receipt = away(forged(shop)).replace("Subject:", "Content-Type: multipart/report; report-type=disposition-notification\r\nSubject:")
    for text in (dsn(to, ""), dsn(to, "Subject: Offer\r\n"), dsn(to, replaced), receipt):
        assert not is_junked(shop, text), text
    assert not is_junked(shop, away(forged(shop), to[0])), "the ticket system of a correspondent"


def test_mail_in_the_sent_folder_was_not_forged(server, shop):  # noqa: F811
    message = forged(shop)
    with mail.imap(server, shop.account) as client:
        assert client.append("Sent", None, None, message.encode())[0] == "OK"
    assert not is_junked(shop, dsn(people(1), message))


def test_a_domain_that_also_sends_elsewhere_turns_the_stage_off(server, shop):  # noqa: F811
    run(server, "filter", "policy", "--domain", shop.account["domain"], "--off", "backscatter")
    await_directory(server)
    assert not is_junked(shop, dsn(people(1), forged(shop)))


def test_a_migrating_domain_has_no_backscatter(server, shop):  # noqa: F811
    assert is_junked(shop, dsn(people(1), forged(shop)))
    run(server, "domain", "change", shop.account["domain"], "--state", "migrating")
    await_directory(server)
    assert not is_junked(shop, dsn(people(1), forged(shop)))


def test_a_short_message_log_proves_nothing(new_server):
    node = new_server(config='[message_log]\nretention = "2d"\n')
    account = node.accounts[0]
    with mail.smtp(node) as client:
        client.sendmail("", [account["address"]], prose("Message-ID: <1@demo.test>\r\n"))
    assert count(node, account, "INBOX") == 1
