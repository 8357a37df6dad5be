"""The classes of remote replies, limits on recipients, and the SMTPUTF8 parameter."""

import json
import pathlib
import re
import signal

import pytest

from mail import submission, wait_for
from test_message_log import settled, submit

pytestmark = pytest.mark.tier("full", "any_nodes", "any_driver")

GUIDE = pathlib.Path(__file__).parents[3] / "docs/guides/queue.md"
CLASSES = {
    "550 5.7.30 The message did not pass DKIM": "authentication",
    "550 5.7.5 Cannot evaluate the DMARC record": "authentication",
    "550 5.7.30 Refused": "tls",
    "554 Sorry, that mailbox is disabled (554.30)": "recipient",
    "550 5.4.1 Recipient addresses rejected : Access denied": "recipient",
    "550 Sorry, nobody here (#5.1.1)": "recipient",
    "501 5.1.0 Invalid sender": "policy",
    "554 5.7.1 <x@far.test>: Recipient address rejected: Members only": "policy",
}


@pytest.fixture(scope="module")
def server(internet):
    return internet.server('[queue]\nmin_backoff = "1h"\n[limits]\nenabled = true\n')


def classes(server, host, domain, replies):
    host.replies["RCPT"] = lambda to: replies[int(to.split("@")[0])]
    queue_id = submit(server, server.accounts[0], [f"{number}@{domain}" for number in range(len(replies))])
    trace = settled(server, queue_id, *["bounced"] * len(replies))
    return [event["class"] for one in trace["recipients"] for event in one["events"] if event["class"]]


def test_refusals_get_their_class(internet, server):
    assert classes(server, internet.mail_domain("far.test"), "far.test", list(CLASSES)) == list(CLASSES.values())


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_the_rule_of_the_guide_applies_after_a_reload_and_a_bad_rule_is_refused(internet, server):
    def reload(config, logged):
        for node in server.nodes:
            node.configure(config)
            node.process.send_signal(signal.SIGHUP)
            wait_for(lambda: logged in node.log(), logged)

    asked = server, internet.mail_domain("own.test"), "own.test", ["550 5.7.1 Daily allowance used up"]
    rule = re.search(r"\[\[shaping.replies]]\n[^`]*", GUIDE.read_text())[0]
    assert classes(*asked) == ["policy"]
    reload(rule, "settings and certificates reloaded")
    assert classes(*asked) == ["reputation"]
    reload(rule.replace("X.7.1", "seven"), "shaping.replies has the status 'seven'")
    for node in server.nodes:
        node.configure(rule)
    assert classes(*asked) == ["reputation"]


@pytest.mark.parametrize("name, reply", [("old", "552 5.5.3 Too many recipients"), ("bare", "552 Too many recipients"),
                                         ("new", "452 4.5.3 Not so many"), ("announced", "550 Beyond RCPTMAX")])
def test_recipients_beyond_a_limit_follow_at_once(internet, server, name, reply):
    host = internet.mail_domain(f"{name}.test", extensions=["LIMITS RCPTMAX=5"] * (name == "announced"))
    seen, account, recipients = [], server.accounts[1], [f"r{number}@{name}.test" for number in range(32)]
    host.replies = {"MAIL": lambda _: seen.clear(), "RCPT": lambda to: seen.append(to) if len(seen) < 5 else reply}
    trace = settled(server, submit(server, account, recipients), *["sent"] * 32)
    assert [to for message in host.messages for to in message.recipients] == recipients
    assert {event["status"] for one in trace["recipients"] for event in one["events"]} == {"queued", "sent"}
    sender = json.loads(server.command("sender", "show", account["address"], "--json").stdout)
    assert (sender["hold"], sender["day"]["bounces"]) == (None, 0)


def test_a_server_that_takes_no_recipient_defers_the_message(internet, server):
    host, asked = internet.mail_domain("none.test"), []
    host.replies["RCPT"] = lambda to: asked.append(to) or "552 5.5.3 Too many recipients"
    settled(server, submit(server, server.accounts[2], ["a@none.test", "b@none.test"]), "deferred", "deferred")
    assert len(asked) == 2


def test_smtputf8_is_sent_only_if_the_message_needs_it(internet, server):
    host, account = internet.mail_domain("utf8.test"), server.accounts[2]
    cases = [("x", "Hi", "Text", False), ("x", "Hi", ("Grüße" * 100 + "\r\n") * 2000, False),
             ("x", "Grüße", "Text", True), ("jörg", "Hi", "Text", True)]
    for number, (to, subject, text, is_needed) in enumerate(cases, 1):
        message = f"From: {account['address']}\r\nSubject: {subject}\r\n\r\n{text}\r\n".encode()
        with submission(server, account) as client:
            client.sendmail(account["address"], f"{to}@utf8.test", message, ["SMTPUTF8"])
        assert ("SMTPUTF8" in host.wait(number).options) == is_needed, number
