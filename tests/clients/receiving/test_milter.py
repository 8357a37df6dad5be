"""Tests the milter client against scripted milters, Rspamd and clamav-milter."""

import email.utils
import os

import pytest

import api
import mail
import milters
from conftest import needs
from jmap import Jmap
from milters import add, change, table
from nodes import Server
from test_filter import ask
from test_filter_clamd import SIGNED, clamd  # noqa: F401
from test_operation import reload

pytestmark = pytest.mark.tier("full", "any_driver")

SMALL = b"Hello.\r\n"
LARGE = b"".join(b"%076d\r\n" % line for line in range(32_000))
SIZES = pytest.mark.parametrize("body", [SMALL, LARGE], ids=["small", "spooled"])


class Sent:
    """Sends a message to the second account, from outside or from the third."""

    def __init__(self, node, subject="0", body=SMALL, header="", submit=False, to=None):
        self.node, self.token = node, os.urandom(6).hex()
        sender = node.accounts[2]["address"] if submit else "ann@far.test"
        self.text = (f"From: {sender}\r\nTo: {node.accounts[1]['address']}\r\nSubject: {subject}:{self.token}\r\n"
                     f"Date: {email.utils.formatdate()}\r\nMessage-ID: <{self.token}@far.test>\r\n{header}\r\n").encode() + body
        with mail.submission(node, node.accounts[2]) if submit else mail.smtp(node) as client:
            client.ehlo_or_helo_if_needed()
            client.mail(sender)
            assert client.rcpt(to or node.accounts[1]["address"])[0] == 250
            self.code, self.reply = client.data(self.text)

    def stored(self, folder="INBOX"):
        with mail.imap(self.node, self.node.accounts[1]) as client:
            client.select(folder)
            number = client.search(None, "SUBJECT", self.token)[1][0]
            return client.fetch(number.decode(), "(BODY.PEEK[])")[1][0][1] if number else None

    def trace(self):
        """Returns the status, and the milters' results."""
        trace = mail.wait_for(lambda: ask(self.node, "GET", f"/traces?search={self.token}")["items"])[0]
        results = [result["description"] for result in trace["results"] if result["stage"] == "milter"]
        return trace["recipients"][0]["status"], "; ".join(results)


@pytest.fixture(scope="module")
def started(tmp_path_factory):
    with milters.Scripted() as one, milters.Scripted() as two:
        config = table("one", one.address) + table("two", two.address, 'default_action = "accept"')
        node = Server(tmp_path_factory.mktemp("milter"), accounts=4, config=config).start()
        yield node, one, two
        node.stop()
        one.shutdown()
        two.shutdown()


@pytest.fixture
def site(started):
    for milter in started[1:]:
        milter.answer()
    return started


@SIZES
@pytest.mark.parametrize("submit", [False, True])
def test_each_milter_sees_the_edits_before_it(site, body, submit):
    node, one, two = site
    header = "X-A: 1\r\nX-A:2\r\n\tfolded\r\n"
    sent = Sent(node, body=body, header=header, submit=submit)
    assert sent.stored().endswith(sent.text) and b"".join(one.saw("B")) == body
    assert one.saw("L")[0].startswith(b"From\0") and one.saw("L")[-1] == b"X-A\0002\n\tfolded\0"
    assert (b"{auth_type}" in b"".join(one.saw("D"))) == submit

    two.answer(E=[add("X-Two", "a\n\nB: c"), b"a"])
    for new in (None, body.replace(b"0", b"x") + b"Footer\r\n"):
        pieces = [b"b" + new[at:at + 65535] for at in range(0, len(new or b""), 65535)]
        one.answer(E=[b"p", change(1, "x-a", ""), *pieces, change(1, "X-A", "3"), change(0, "X-Top", "4", b"i"), b"c"])
        sent = Sent(node, body=body, header=header, submit=submit)
        stored = sent.stored()
        assert stored.endswith(b"@far.test>\r\nX-A: 3\r\nX-Two: a\r\n\tB: c\r\n\r\n" + (new or body))
        assert stored.startswith(b"Return-Path:") and stored.count(b"Received:") == 1 and b"X-Top: 4\r\nFrom:" in stored
        assert stored.count(b"X-Spam-Status") == (not submit)
        assert two.saw("L")[0] == b"X-Top\0004\0" and b"".join(two.saw("B")) == (new or body)
    assert "one accepted the message, and edited the header, and replaced the body" in sent.trace()[1]


@pytest.mark.tier("default", "any_nodes", "any_driver")
@pytest.mark.parametrize("responses, reply, status, result", [
    ({"C": [b"r"]}, "550 5.7.1", "rejected", "one rejected"),
    ({"R": [b"t"]}, "451 4.7.1", "deferred", "one deferred"),
    ({"E": [b"y553-5.1.8 100%%\r\n553 5.1.8 bad\0"]}, "553 5.1.8 100%\n5.1.8 bad", "rejected", "one rejected"),
    ({"N": [b"d"]}, "250", "discarded", "one discarded"),
    ({"E": [b"qodd\0", b"a"]}, "250", "quarantined", "quarantine (odd)"),
    ({"E": [add("X-Spam-Flag", "YES"), b"a"]}, "250", "junk", "as spam"),
    ({"E": [b"-<a@b.test>\0", b"a"]}, "451", "deferred", "changes to the envelope are not supported"),
    ({"B": [None]}, "451", "deferred", "connection closed"),
])
def test_verdicts(site, responses, reply, status, result):
    node, one, two = site
    one.answer(**responses)
    sent = Sent(node)
    assert f"{sent.code} {sent.reply.decode()}".startswith(reply) and not sent.stored()
    assert sent.trace()[0] == status and result in sent.trace()[1]
    assert bool(two.saw("E")) == (status in ("quarantined", "junk"))


def test_a_failed_milter_leaves_no_edit_and_a_huge_header_is_refused(site):
    node, _, two = site
    two.answer(E=[add("X-Half", "done"), b"bhalf", None])
    sent = Sent(node)
    assert sent.stored().endswith(sent.text) and "two failed" in sent.trace()[1]
    assert Sent(node, header="A: b\r\n" * 2000).code == 552
    assert Sent(node, header="Content-Description: a\r\n" + " word\r\n" * 2000).code == 552


def test_jmap_and_auto_replies_pass_the_milters(site):
    node, one, _ = site
    author, away = node.accounts[2:4]
    node.command("account", "auto-reply", "set", away["address"], "away", "--text", "Gone fishing")
    client = Jmap(node, author)
    client.submit(client.draft(author["address"], away["address"], "Lunch"))
    mail.wait_for(lambda: b"Gone fishing" in b"".join(one.saw("B")) and one.saw("Q"))
    one.answer(E=[b"y550 5.7.1 No lunch\0"])
    assert "No lunch" in str(client.submit(client.draft(author["address"], away["address"], "Lunch")))


def test_spam_of_one_customer_is_junk_for_another(site):
    node, one, _ = site
    node.command("domain", "create", "other.test", "--plan", "large")
    one.answer(E=[add("X-Spam", "Yes"), b"a"])
    assert Sent(node, submit=True, to="postmaster@other.test").trace()[0] == "junk"


def test_default_actions_follow_a_timeout_and_a_reload(site, new_server):
    one, before = site[1], "tempfail"
    one.answer(E=[b"p"])
    node = new_server(accounts=3, config=table("slow", one.address, 'timeout = "300ms"\nsubmitted = false\ndefault_action = "tempfail"'))
    for action, status in {"tempfail": "deferred", "accept": "delivered", "quarantine": "quarantined", "reject": "rejected"}.items():
        reload(node, f'action = "{before}"', f'action = "{action}"')
        assert Sent(node).trace() == (status, "the external filter slow failed (timeout after 300ms)")
        before = action
    assert Sent(node, submit=True).stored()
    assert api.metrics(node)['estafette_milter_results_total{milter="slow",result="error"}'] == 4
    reload(node, one.address, f"inet:{one.address}", expect="smtp.milters.address")


@needs("rspamd")
def test_rspamd_in_place_of_the_filter(new_server, tmp_path_factory):
    with milters.rspamd(tmp_path_factory.mktemp("r")) as socket:
        node = new_server(accounts=3, config="[filter]\nenabled = false\n" + table("rspamd", socket))
        for body in (SMALL, LARGE):
            for login in ("-", node.accounts[2]["username"]):
                sent = Sent(node, body=body, header="X-Drop: 1\r\nX-Drop: 2\r\n", submit=login != "-")
                assert sent.code == 250, sent.trace()
                stored = email.message_from_bytes(sent.stored())
                seen = ["127.0.0.1", login, sent.reply.split()[-1].decode(), node.accounts[1]["address"], str(len(body))]
                assert stored["X-Seen"].split() == seen and "X-Drop" not in stored
            assert Sent(node, "7", body, "X-Spam: No\r\n").stored("Junk").endswith(b"\r\n\r\n" + body)
        assert b"Subject: [spam] 11:" in Sent(node, "11").stored()
        assert [Sent(node, order).code for order in ("20", "soft reject")] == [554, 451]
    assert Sent(node).code == 451


@needs("clamav-milter")
def test_clamav_milter(new_server, clamd, tmp_path):
    with milters.clamav_milter(tmp_path, clamd[0]) as socket:
        node = new_server(accounts=3, config=table("clamav", socket, 'default_action = "accept"'))
        node.command("filter", "policy", "--allow", "ann@far.test")
        virus = SIGNED.encode() + b"\r\n"
        for body in (SMALL, LARGE):
            assert b"X-Virus-Status: Clean" in Sent(node, body=body).stored()
            assert Sent(node, body=body + virus).trace()[0] == "quarantined"
            assert Sent(node, body=body + virus, submit=True).code == 554
        long_field = "X-Long: a\r\n" + f" {'a' * 900}\r\n" * 100
        assert Sent(node, body=virus, header=long_field).trace()[0] == "quarantined"
        kept = ask(node, "GET", f"/accounts/{node.accounts[1]['username']}/quarantine")["items"]
        assert [item["reason"] for item in kept] == ["virus"] * 3


@SIZES
def test_a_milter_is_told_the_client_behind_a_trusted_relay(new_server, body):
    with milters.Scripted() as milter:
        node = new_server(config='[filter]\ntrusted_relays = ["127.0.0.1"]\n' + table("one", milter.address))
        try:
            milter.answer()
            Sent(node, body=body, header="Received: from app.test (unknown [10.0.0.7]) by gateway.test with ESMTP\r\n")
            assert b"10.0.0.7" in milter.saw("C")[0] and milter.saw("H") == [b"app.test\0"]
            # The relay would answer a rejection with a bounce.
            milter.answer(E=[b"r"])
            sent = Sent(node, body=body, header="Received: from app.test (unknown [10.0.0.7]) by gateway.test with ESMTP\r\n")
            assert (sent.code, sent.trace()[0]) == (250, "quarantined")
        finally:
            milter.shutdown()
