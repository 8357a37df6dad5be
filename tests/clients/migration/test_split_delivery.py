"""The refusals of the other server in split delivery, and its limit on the messages of a session."""

import contextlib
import json

import pytest

import exim
import mail
import opensmtpd
from conftest import needs
from nodes import Server
from test_filter import await_directory
from test_forwarding import drain
from test_migration_mail import Moving, quarantined, rcpt, write
from test_relay import Relay, queued

pytestmark = pytest.mark.tier("full", "any_nodes", "any_driver")

# No test waits for a retry, so a deferred message stays in the queue.
CONFIG = '[queue]\nmin_backoff = "1h"\n'
# OpenSMTPD takes 100 in a session.
MESSAGES = 130

GENERAL_REFUSALS = [
    "550 relay not permitted",  # Exim
    "550-Please turn on SMTP Authentication in your mail client. a.test is not\r\n550 permitted to relay through this server",  # cPanel
    "554 5.7.1 <x@a.test>: Relay access denied",  # Postfix
    "554 5.7.1 <a.test[192.0.2.1]>: Client host rejected: Access denied",
    "550 5.7.1 <x@a.test>... Relaying denied",  # Sendmail
    "553 sorry, that domain isn't in my list of allowed rcpthosts (#5.7.1)",  # qmail
    "550 5.7.54 SMTP; Unable to relay recipient in non-accepted domain",  # Exchange
    "550 5.4.1 Relay Access Denied",
    "550 5.1.2 We do not relay",
    "530 SMTP authentication is required.",
    "550 SPF: 192.0.2.1 is not allowed to send mail from far.test",
]
UNKNOWN_USERS = [
    "550 No Such User Here",  # cPanel
    "550 She has left the company",
    "550 Unrouteable address",  # Exim
    "550 5.1.1 <x@a.test>: Recipient address rejected: User unknown in relay recipient table",  # Postfix
    "550 Invalid recipient: <x@a.test>",  # OpenSMTPD
    "524 5.2.4 Mailing list expansion problem: <x@a.test>",
    "550 5.1.1 <x@a.test>... User unknown",  # Sendmail
    "550 sorry, no mailbox here by that name (#5.1.1)",  # qmail
    "550 5.1.10 RESOLVER.ADR.RecipientNotFound; Recipient not found by SMTP address lookup",  # Exchange
    "550 5.4.1 Recipient address rejected: Access denied.",
]


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    made = Server(tmp_path_factory.mktemp("node"), accounts=1, config=CONFIG).start()
    yield made
    made.stop()


@pytest.fixture
def old(node):
    with contextlib.closing(Relay()) as made:
        yield made
    node.command("queue", "delete", "--all", "--yes")


def warnings(node, words):
    lines = (line for one in node.nodes for line in one.whole_log().splitlines())
    return [line for line in lines if "WARN" in line and words in line]


def assert_waits(node, site, words):
    """Checks that mail for an unmoved account is deferred with a reply that has `words`."""
    write(node, site.ann["address"])
    mail.wait_for(lambda: words in json.dumps(queued(node)), "the deferral")
    assert any(words in line for line in warnings(node, site.ann["address"]))


@pytest.mark.parametrize("reply", GENERAL_REFUSALS)
def test_a_refusal_of_the_node_or_the_domain_defers(node, old, reply):
    site = Moving(node, old.port)
    old.answers = {site.at("carl"): [reply], site.ann["address"]: [reply]}
    words = reply[-15:]
    assert rcpt(node, site.at("carl")) == "450 4.1.1"
    assert words in warnings(node, site.at("carl"))[0]
    assert_waits(node, site, words)


@pytest.mark.parametrize("reply", UNKNOWN_USERS)
def test_a_refusal_of_the_user_is_final(node, old, reply):
    site = Moving(node, old.port)
    old.answers = {site.at("carl"): [reply], site.ann["address"]: [reply]}
    assert rcpt(node, site.at("carl")) == "550 5.1.1"
    subject = write(node, site.ann["address"])
    assert quarantined(node, site.ann) == [subject]


def test_a_refusal_by_policy_is_final_unless_the_postmaster_gets_it_too(node, old):
    site = Moving(node, old.port)
    reply = "550 Administrative prohibition"
    old.answers = {site.ann["address"]: [reply, reply]}
    subject = write(node, site.ann["address"])
    assert quarantined(node, site.ann) == [subject]
    old.answers[site.at("postmaster")] = [reply]
    assert_waits(node, site, reply[4:])


@pytest.mark.parametrize("reply", ["550 Rejected as spam by relay.example.net", "550 Spam: BAYES_99, UNPARSEABLE_RELAY"])
def test_a_name_in_a_refusal_of_the_content_does_not_defer(node, old, reply):
    site = Moving(node, old.port)
    old.acceptance = reply
    subject = write(node, site.ann["address"])
    assert quarantined(node, site.ann) == [subject]
    old.acceptance = "550 5.7.64 TenantAttribution; Relay Access Denied [a.example.net]"  # Exchange Online
    assert_waits(node, site, "Relay Access Denied")


@pytest.mark.parametrize(
    "start, words",
    [
        pytest.param(lambda site: exim.Exim([site.name], [site.ann["address"]]), "relay not permitted", marks=needs(*exim.PROGRAMS), id="exim"),
        pytest.param(lambda site: opensmtpd.OpenSmtpd([site.ann["address"]]), "Invalid recipient", marks=needs(*opensmtpd.PROGRAMS), id="opensmtpd"),
    ],
)
def test_a_server_that_lacks_the_domain_loses_no_mail(node, start, words):
    site = Moving(node)
    with start(Moving(node)) as wrong:
        site.point(wrong.port)
        assert rcpt(node, site.at("carl")) == "450 4.1.1"
        assert words in warnings(node, site.at("carl"))[0]
        assert_waits(node, site, words)
    with start(site) as right:
        site.point(right.port)
        assert rcpt(node, site.at("carl")) == "550 5.1.1"
        node.command("queue", "retry", "--all")
        assert quarantined(node, site.ann) == []


def flood(node, address):
    await_directory(node)
    account = node.accounts[0]
    # Estafette limits the messages of a session too.
    for numbers in (range(MESSAGES // 2), range(MESSAGES // 2, MESSAGES)):
        with mail.submission(node, account) as client:
            for number in numbers:
                client.sendmail(account["address"], [address], f"Subject: number {number}\r\n\r\ntext\r\n")


@needs(*opensmtpd.PROGRAMS)
@pytest.mark.tier("full", "any_driver")
@pytest.mark.parametrize("is_hosted", [True, False], ids=["split delivery", "relay host"])
@pytest.mark.parametrize("limit", [100, 1000])
def test_a_limit_on_the_messages_of_a_session_defers_nothing(new_server, is_hosted, limit):
    with opensmtpd.OpenSmtpd(["carl@split.test"]) as other:
        route = f'[[relay.routes]]\nrecipient_domains = ["split.test"]\nhost = "127.0.0.1:{other.port}"\nmax_connections = 1\n'
        node = new_server(config=f"{CONFIG}[shaping]\nmessages_per_connection = {limit}\n{route}")
        if is_hosted:
            node.command("domain", "create", "split.test", "--plan", "large")
        flood(node, "carl@split.test")
        mail.wait_for(lambda: other.count() == MESSAGES, "all messages")
        drain(node)
        assert ("Too many messages sent" in other.log()) == (limit > 100)
        assert "deferred" not in node.nodes[0].whole_log()
