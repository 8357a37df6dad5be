"""Lets Estafette and Debian's Postfix send to the same scripted MX hosts, and compares one attempt.

A case has a script for each MX host, best first. A script maps a stage, or a recipient, to its
reply. The result is the status of the recipients `a` and `b`, and the hosts that accepted them. The
deliberate differences are listed with their reasons, and must still differ.
"""

import asyncio
import functools
import re
import smtplib
import subprocess

import pytest

from conftest import needs
from mail import wait_for
from postfix import COMMAND_SECONDS_MAX, Postfix
from test_message_log import search, submit

pytestmark = [pytest.mark.tier("full", "any_driver"), needs("postfix")]

CLOSE, DOWN, HEALTHY = "close", None, {}
LATER, CLOSING, NEVER = "451 4.3.0 Later", "421 4.3.2 Closing", "550 5.7.1 Never"
CASES = {
    **{f"{stage}-{reply[:5].split()[0]}".lower(): [{stage: reply}, HEALTHY]
       for stage in ("greeting", "EHLO", "MAIL", "RCPT", "b", "DATA", "dot")
       for reply in (LATER, CLOSING, NEVER, CLOSE)},
    "healthy": [HEALTHY, HEALTHY],
    "disk-full": [{"MAIL": "452 4.3.1 Insufficient system storage"}, HEALTHY],
    "alone": [{"b": LATER}],
    "mixed": [{"a": NEVER, "b": LATER}, HEALTHY],
    "both-defer": [{"RCPT": LATER}, {"dot": LATER}],
    "second-refuses": [{"b": LATER}, {"RCPT": NEVER}],
    "second-down": [{"b": LATER}, DOWN],
    "second-unwilling": [{"RCPT": LATER}, {"greeting": NEVER}],
    "first-down": [DOWN, {"MAIL": LATER}, HEALTHY],
    "middle-down": [{"MAIL": LATER}, DOWN, HEALTHY],
    "two-sessions": [{"RCPT": LATER}, {"RCPT": LATER}, HEALTHY],
    "limit-452": [{"second": "452 4.5.3 Too many recipients"}],
    "limit-552": [{"second": "552 5.5.3 Too many recipients"}],
}
# Estafette's result, where it is not that of Postfix.
DIFFERENCES = {
    # Postfix falls back to HELO, and so to plaintext. Estafette does that only after a 5xx reply.
    "ehlo-451": [("sent", [1]), ("sent", [1])],
    # The remaining recipients follow in another transaction (RFC 5321 §4.5.3.1.10).
    "limit-452": [("sent", [0]), ("sent", [0])],
    "limit-552": [("sent", [0]), ("sent", [0])],
}


class SendingPostfix(Postfix):
    def __init__(self, internet):
        super().__init__("postfix.provider.test", "postfix.test", ["sender@postfix.test"])
        self.wrapper = internet.wrapper
        main, master = self.folder / "config/main.cf", self.folder / "config/master.cf"
        main.write_text(main.read_text().replace("default_transport = discard", "smtp_bind_address = 192.0.2.50"))
        master.write_text(master.read_text() + "smtp unix - - n - - smtp\nscache unix - - n - 1 scache\n")

    def control(self, action):
        return subprocess.run([*self.wrapper, "postfix", "-c", self.folder / "config", action],
                              stdin=subprocess.DEVNULL, timeout=COMMAND_SECONDS_MAX).returncode


async def play(script, offer, accept, reader, writer):
    def say(usual, *stages):
        reply = next((script[stage] for stage in stages if stage in script), usual)
        if reply != CLOSE:
            writer.write(f"{reply}\r\n".encode())
        if reply in (CLOSE, CLOSING):
            raise EOFError
        return reply == usual

    has_sender, recipients = False, []
    try:
        say("220 receiver.test ESMTP", "greeting")
        while line := (await reader.readline()).decode():
            verb = line[:4]
            if verb == "EHLO":
                say(f"250-receiver.test\r\n250 {offer}", verb)
            elif verb == "MAIL":
                has_sender, recipients = say("250 Ok", verb), []
            elif verb == "RCPT" and has_sender:
                name = re.search("<(.*?)@", line)[1]
                recipients += [name] * say("250 Ok", verb, name, "second" if recipients else None)
            elif verb == "DATA" and recipients:
                if say("354 Go on", verb) and await reader.readuntil(b"\r\n.\r\n"):
                    # The test reads the recipients as soon as the sender has logged the reply.
                    accept([] if "dot" in script else recipients)
                    say("250 Ok", "dot")
            else:
                say({"RCPT": "503 Need MAIL", "DATA": "554 No valid recipients", "QUIT": "221 Bye"}.get(verb, "250 Ok"))
    except (EOFError, ConnectionError):
        pass
    writer.close()


@pytest.fixture(scope="module")
def accepted(internet):
    """Starts the hosts of all cases, and returns the recipients that each has accepted, by domain."""
    accepted, records = {}, []
    for offer in ("pipelining", "help"):
        for name, scripts in CASES.items():
            hosts = accepted[f"{name}.{offer}.cases.test"] = [[] for _ in scripts]
            for rank, script in enumerate(scripts):
                address = internet.address()
                records += [f"{name}.{offer} MX {rank} mx{rank}.{name}.{offer}", f"mx{rank}.{name}.{offer} A {address}"]
                if script is not DOWN:
                    session = functools.partial(play, script, offer.upper(), hosts[rank].extend)
                    start = asyncio.run_coroutine_threadsafe(asyncio.start_server(session, address, 25), internet.loop)
                    internet.cleanup.callback(internet.loop.call_soon_threadsafe, start.result(30).close)
    internet.zone("cases.test", "\n".join(records), "unsigned")
    return accepted


@pytest.fixture(scope="module")
def node(internet):
    return internet.server('[queue]\nmin_backoff = "1h"\n', count=1)


@pytest.fixture(scope="module")
def postfix(internet):
    with SendingPostfix(internet) as started:
        yield started


def result(statuses, hosts):
    wait_for(lambda: len(statuses()) == 2, "the end of the attempt")
    found = [(status, [rank for rank, names in enumerate(hosts) for one in names if one == name])
             for name, status in zip("ab", statuses())]
    for names in hosts:
        names.clear()
    return found


@pytest.mark.parametrize("offer", ["pipelining", "help"])
@pytest.mark.parametrize("name", CASES)
def test_an_attempt_ends_as_with_postfix(accepted, node, postfix, name, offer):
    def logged():
        log = (postfix.folder / "mail.log").read_text()
        return [status for to in recipients for status in re.findall(rf"to=<{to}>.* status=(\w+)", log)]

    def traced():
        return [one["status"] for trace in search(node, f"search={queue_id}") if trace["id"] == queue_id
                for one in trace["recipients"] if one["status"] != "queued"]

    domain = f"{name}.{offer}.cases.test"
    recipients = [f"a@{domain}", f"b@{domain}"]
    with smtplib.SMTP(*postfix.address("submission"), "client.test", timeout=30) as client:
        client.sendmail("sender@postfix.test", recipients, "Subject: Hi\r\n\r\nText\r\n")
    theirs = result(logged, accepted[domain])
    queue_id = submit(node, node.accounts[0], recipients)
    assert result(traced, accepted[domain]) == DIFFERENCES.get(name, theirs)
    assert DIFFERENCES.get(name) != theirs


def test_another_host_comes_before_another_address_of_the_same_host(internet, node):
    one, two, backup = (internet.receiver() for _ in range(3))
    internet.zone("multi.test", f"""@ MX 10 mx\n@ MX 20 backup\nbackup A {backup.address}
                                    mx A {one.address}\nmx A {two.address}""", "unsigned")
    one.replies["RCPT"] = two.replies["RCPT"] = LATER
    submit(node, node.accounts[0], ["x@multi.test"])
    backup.wait(1)
    replies = [None, LATER]
    one.replies["RCPT"] = two.replies["RCPT"] = lambda _: replies.pop()
    submit(node, node.accounts[0], ["x@mx.multi.test"])
    wait_for(lambda: one.messages or two.messages, "the delivery to the second address")
