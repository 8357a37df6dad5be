"""Tests complaints and late bounces: their matching, their counts, and forgeries."""

import email.utils
import os
import pathlib
import re
import smtplib

import dkim
import pytest

import api
import mail
from conftest import needs
from nodes import Server
from postfix import Postfix
from test_filter import ask, await_directory, count
from test_filter_senders import key, names  # noqa: F401 (fixtures)
from test_limits import NUMBERS, SPAM, new_account, new_domain, refused, relay, run, sender, wait_counted  # noqa: F401

pytestmark = pytest.mark.tier("full", "any_nodes", "any_driver")

# The relay host has the first address.
ACCEPTING_HOST, STRANGER = "127.0.0.1", "127.0.0.9"
LOOP = "reports@loop.test"


@pytest.fixture(scope="module")
def config(relay, names, key):  # noqa: F811
    record = " ".join(f'"{part}"' for part in re.findall(".{1,200}", f"v=DKIM1; k=rsa; p={key[1]}"))
    for domain in ("isp.test", "loop.test", "evil.test"):
        names.add(f"key._domainkey.{domain}. 60 IN TXT {record}\n{domain}. 60 IN MX 10 mx.{domain}.")
    return f"""
[relay]
host = "127.0.0.1:{relay.port}"
[[shaping.providers]]
name = "smarthost"
mx = ["127.0.0.1"]
[limits]
hijack_spam_recipients = 0
feedback_loops = ["{LOOP}"]
[filter]
allow_clients = []
greylist = false
dns = ["127.0.0.1:{names.port}"]
dnsbl = []
uribl = []
"""


@pytest.fixture(scope="module")
def server(tmp_path_factory, config):
    made = Server(tmp_path_factory.mktemp("feedback"), config=config, accounts=1, shards=2).start()
    yield made
    made.stop()


def people(number):
    return [f"person{next(NUMBERS)}@isp.test" for _ in range(number)]


def report(author, kind, fields, returned):
    return (f"From: {author}\r\nSubject: Report\r\nContent-Type: multipart/report; report-type={kind}; boundary=b\r\n"
            f"\r\n--b\r\n\r\n{SPAM}--b\r\nContent-Type: message/{kind}\r\n\r\n{fields}\r\n"
            f"--b\r\nContent-Type: message/rfc822\r\n\r\n{returned}\r\n--b--\r\n")


def dsn(to, returned, author="mailer-daemon@isp.test", reply="550 5.1.1 User unknown", action="failed"):
    fields = "".join(f"\r\nFinal-Recipient: rfc822; target@inside.test\r\nOriginal-Recipient: rfc822;{address}\r\n"
                     f"Action: {action}\r\nStatus: 5.0.0\r\nDiagnostic-Code: smtp; {reply}\r\n" for address in to)
    return report(author, "delivery-status", "Reporting-MTA: dns; isp.test\r\n" + fields, returned)


def arf(to, returned, author="fbl@isp.test"):
    fields = "Feedback-Type: abuse\r\n" + "".join(f"Original-Rcpt-To: <{address}>\r\n" for address in to)
    return report(author, "feedback-report", fields, returned)


def entries(server, message):
    queue_id = re.search(r"\b[0-9a-f]{32}\b", message)[0]
    trace = next(one for one in ask(server, "GET", f"/traces?search={queue_id}")["items"] if one["id"] == queue_id)
    return trace["recipients"]


def only_id(message):
    return re.search(r"(?m)^Message-ID: .*\n", message)[0]


class Customer:
    """A new customer, whose administrator sends mail and reads abuse@. Reports use each node in turn."""

    def __init__(self, server, relay, key):  # noqa: F811
        self.server, self.relay, self.key, self.account = server, relay, key[0], new_domain(server)
        await_directory(server)

    def send(self, to, header=None):
        """Returns the message as its recipients get it."""
        header = header or f"Message-ID: {email.utils.make_msgid(domain='client.test')}\r\n"
        before = len(self.relay.messages)
        with mail.submission(self.server, self.account) as client:
            client.sendmail(self.account["address"], to, f"{header}Subject: Offer\r\n\r\n{SPAM}")
        message = mail.wait_for(lambda: self.relay.messages[before:], "sending")[0][2].decode()
        mail.wait_for(lambda: "queued" not in self.statuses(message), "the result")
        return message

    def receive(self, text, signed=False, source=STRANGER, to=None):
        author = re.search(r"From: (\S+)", text)[1]
        if signed:
            text = dkim.sign(text.encode(), b"key", author.split("@")[1].encode(), self.key).decode() + text
        envelope = (author, f"abuse@{self.account['domain']}") if "Feedback-Type" in text else ("", self.account["address"])
        node = self.server.nodes[next(NUMBERS) % len(self.server.nodes)]
        with smtplib.SMTP(*node.address("smtp"), "mx.isp.test", 30, (source, 0)) as client:
            client.sendmail(envelope[0], [to or envelope[1]], text)

    def statuses(self, message):
        return [entry["status"] for entry in entries(self.server, message)]

    def hold(self):
        return sender(self.server, self.account)["hold"]


@pytest.fixture
def shop(server, relay, key):  # noqa: F811
    return Customer(server, relay, key)


def rate(server, by, name):
    rows = ask(server, "GET", f"/sending/rates?by={by}")["items"]
    return next(([row[one] for one in ("recipients", "bounces", "complaints")] for row in rows if row["name"] == name), None)


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_complaints_reach_the_inbox_count_once_and_lead_to_a_hold(server, shop):
    to, domain = people(40), shop.account["domain"]
    message, bystander = shop.send(to), new_account(server, domain)
    ask(server, "PATCH", f"/domains/{domain}/filter", {"threshold": 2})
    await_directory(server)
    for address in to[:19] + to[:3]:
        shop.receive(arf([address], message), signed=True)
    wait_counted(server, shop.account, complaints=19)
    assert not shop.hold() and count(server, shop.account, "Junk") == 0
    assert shop.statuses(message) == ["complained"] * 19 + ["sent"] * 21

    shop.receive(arf(to[19:], message))
    shop.receive(arf(to[19:], "Message-ID: <unknown@client.test>\r\n"), signed=True)
    shop.receive(arf(to[:1], message), signed=True, to=bystander["address"])
    assert [count(server, one, "Junk") for one in (shop.account, bystander)] == [2, 1]

    shop.receive(arf(to[19:20], message), signed=True)
    assert mail.wait_for(shop.hold, "the hold")["reason"] == "20 of 40 recipients complained in the last 24 hours"
    assert re.search(r"complaints\W+20", server.command("sender", "show", shop.account["address"]).stdout)
    run(server, "sender", "purge", shop.account["address"], "--yes")
    username = sender(server, shop.account)["username"]
    for by, name in (("account", username), ("domain", domain), ("customer", domain)):
        assert rate(server, by, name) == [40, 0, 20]
    assert run(server, "domain", "sending", domain)["week"]["complaints"] == 20
    assert rate(server, "provider", "smarthost")[2] >= 20
    assert re.search(rf"{domain} +40 +0 +0.00% +20 +50.00%", server.command("sender", "rates").stdout)
    series = 'estafette_feedback_reports_total{kind="complaint",result="recorded"}'
    assert sum(api.metrics(node)[series] for node in server.nodes) >= 20


def test_a_trusted_feedback_loop_needs_fewer_complaints_and_none_holds_again(server, shop):
    to = people(80)
    message = shop.send(to)
    shop.receive(arf([], shop.send(people(1)), LOOP), signed=True)
    wait_counted(server, shop.account, recipients=81, complaints=1)
    shop.receive(arf(to[:9], message, LOOP), signed=True)
    assert mail.wait_for(shop.hold, "the hold")["reason"].startswith("10 of 81 recipients complained")
    run(server, "sender", "release", shop.account["address"])
    shop.receive(arf(to, message, LOOP), signed=True)
    wait_counted(server, shop.account, complaints=81)
    assert not shop.hold()


def test_complaints_of_a_minority_lead_to_a_hold(server, shop):
    to = people(190)
    message = shop.send(to[:95])
    shop.send(to[95:])
    wait_counted(server, shop.account, recipients=190)
    shop.receive(arf(to[:40], message), signed=True)
    assert mail.wait_for(shop.hold, "the hold")["reason"].startswith("40 of 190 recipients complained")


def test_a_genuine_complaint_about_a_copied_message_id_does_not_count(shop):
    message = shop.send(people(1), "Message-ID: <order-confirmation-1017@client.test>\r\n")
    for named in ([], ["mallory@isp.test"]):
        shop.receive(arf(named, only_id(message), LOOP), signed=True)
    assert shop.statuses(message) == ["sent"]


def test_late_bounces_are_matched_in_each_form(server, relay, shop):  # noqa: F811
    to = people(7)
    relay.answers[to[6]] = ["550 5.1.1 User unknown"]
    message = shop.send(to)
    prose = f"From: mailer-daemon@isp.test\r\nSubject: failure notice\r\n\r\n<{to[2]}>:\r\nNo such user here.\r\n\r\n"
    for _ in range(2):
        shop.receive(dsn(to[:1], message), source=ACCEPTING_HOST)
        shop.receive(dsn(to[1:2], only_id(message)), signed=True)
        shop.receive(prose + message, source=ACCEPTING_HOST)
        shop.receive(dsn(to[5:], message, action="delayed"), source=ACCEPTING_HOST)
        shop.receive(dsn([to[3], to[6]], message, reply="552 5.2.2 Mailbox full"), source=ACCEPTING_HOST)
    shop.receive(dsn(to[4:5], message + ("x" * 900 + "\r\n") * 6000), source=ACCEPTING_HOST)
    assert shop.statuses(message) == ["bounced"] * 5 + ["sent", "bounced"]
    events = [entry["events"] for entry in entries(server, message)]
    assert [event["status"] for event in events[0]] == ["queued", "sent", "bounced"]
    assert [one[-1]["class"] for one in events[:4]] == ["recipient"] * 3 + ["quota"]
    assert events[0][-1]["reply"] == "550 5.1.1 User unknown"
    wait_counted(server, shop.account, bounces=5)
    mail.wait_for(lambda: rate(server, "domain", shop.account["domain"]) == [7, 6, 0], "the rates")
    assert ask(server, "GET", f"/statistics?domain={shop.account['domain']}")["total"]["bounced"] == 6


@pytest.mark.tier("default", "any_nodes", "any_driver")
def test_a_recipient_cannot_report_for_the_others(server, shop):
    to = ["mallory@isp.test", "postmaster@evil.test", *people(30)]
    message = shop.send(to)
    shop.receive(dsn(to, message))
    shop.receive(dsn(to, ""))
    shop.receive(arf(to, message, LOOP))
    shop.receive("Received: from pc by mx.isp.test with ESMTPSA\r\n" + dsn(to, message), source=ACCEPTING_HOST)
    assert set(shop.statuses(message)) == {"sent"}
    for author in (*to[:2], "abuse@evil.test", "accomplice@isp.test"):
        shop.receive(arf(to, message, author), signed=True)
        shop.receive(dsn(to, message, author), signed=True)
    assert shop.statuses(message) == ["complained"] * 2 + ["sent"] * 30
    wait_counted(server, shop.account, complaints=2, bounces=0)


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_one_mailbox_counts_once_however_much_mail_it_gets(server, shop):
    for address in ("mallory@isp.test", "mallory@isp.test", "Mallory+2@isp.test", "mal.lory@isp.test"):
        message = shop.send([address])
        shop.receive(arf([address], message, LOOP), signed=True)
        assert shop.statuses(message) == ["complained"]
    for _ in server.nodes:
        shop.receive(dsn(["renamed@isp.test"], shop.send(people(1))))
    wait_counted(server, shop.account, complaints=1, bounces=len(server.nodes))


def test_a_shared_or_guessable_message_id_proves_nothing(shop):
    to = people(3)
    first = shop.send(to[:1])
    for message in (shop.send(to[1:2], only_id(first)), shop.send(to[2:], "Message-ID: <order-17@client.test>\r\n")):
        shop.receive(dsn(to, only_id(message)))
        assert shop.statuses(message) == ["sent"]


@pytest.mark.parametrize("counted", ["bounces", "complaints"])
def test_reports_with_predictable_message_ids_lead_to_no_hold(server, shop, counted):
    for address in people(20):
        guess = f"Message-ID: <order-confirmation-{next(NUMBERS)}@client.test>\r\n"
        shop.send([address], guess)
        shop.receive((dsn if counted == "bounces" else arf)([address], guess, "mallory@evil.test"), signed=True)
    wait_counted(server, shop.account, **{counted: 20})
    # A message to a new recipient waits for the detection.
    shop.send(people(1))
    assert not shop.hold()


def test_only_bounces_that_no_recipient_can_provoke_lead_to_a_hold(server, relay, shop, monkeypatch):  # noqa: F811
    monkeypatch.setattr(relay, "acceptance", "250 2.0.0 Ok: queued as 4F2A1")
    to = people(59)
    message = shop.send(to)
    shop.receive(dsn(to[:20], ""), source=ACCEPTING_HOST)
    shop.receive(dsn(to[20:40], message), source=ACCEPTING_HOST)
    shop.receive(dsn(to[40:], message).replace("Reporting-MTA", "X-Postfix-Queue-ID: 4F2A1\r\nReporting-MTA"), source=ACCEPTING_HOST)
    wait_counted(server, shop.account, bounces=59)
    message = shop.send(sole := people(1))
    wait_counted(server, shop.account, recipients=60)
    assert not shop.hold()
    shop.receive(dsn(sole, message))
    assert mail.wait_for(shop.hold, "the hold")["reason"].startswith("20 of 60 recipients")


def test_another_customer_cannot_shift_the_blame(server, relay, key, shop):  # noqa: F811
    rival, to = Customer(server, relay, key), people(1)
    message = shop.send([*to, rival.account["address"]])
    imitation = rival.send(to, re.search(r"(?m)^Received: .*\n(\t.*\n)*", message)[0] + only_id(message))
    shop.receive(arf(to, only_id(imitation)), signed=True)
    shop.receive(arf(to, imitation), signed=True)
    shop.receive(dsn(to, message))
    rival.receive(dsn(to, message), source=ACCEPTING_HOST)
    with mail.submission(server, rival.account) as client:
        client.sendmail("", [shop.account["address"]], dsn(to, message, rival.account["address"]))
    assert (shop.statuses(message)[0], rival.statuses(imitation)) == ("sent", ["complained"])


def test_the_commands_of_the_guide(server):
    guide = (pathlib.Path(__file__).parents[3] / "docs/guides/feedback.md").read_text()
    commands = re.findall(r"(?m)^    estafette (.*)", guide)
    assert commands and all(server.command(*command.split()).returncode == 0 for command in commands)
    assert "1 to 30" in refused(server, "sender", "rates", "--days", "31")


@pytest.mark.tier("full", "three_nodes", "any_driver")
@needs("postfix")
@pytest.mark.skipif(os.geteuid() != 0, reason="Postfix must start as root")
def test_the_dsn_of_postfix_bounces_its_recipient(new_server):
    to = ["here@isp.test", "gone@isp.test"]
    postfix = Postfix("mx.isp.test", "isp.test", to)
    config = f'[relay]\nhost = "127.0.0.1:{postfix.ports["smtp"]}"\n[limits]\nenabled = true\n'
    server = new_server(config=config, accounts=1)
    account, (host, port) = server.accounts[0], server.nodes[-1].address("smtp")
    with open(postfix.folder / "config/main.cf", "a") as main, open(postfix.folder / "config/master.cf", "a") as master:
        main.write("virtual_alias_maps = inline:{ gone@isp.test=left@inside.test }\nsmtp_bind_address = 127.0.0.1\n"
                   "transport_maps = inline:{ { inside.test = error:5.1.1 User unknown }, "
                   f"{server.domain}=smtp:[{host}]:{port} }}\n")
        master.write("smtp unix - - n - - smtp\nscache unix - - n - 1 scache\n")

    def notices():
        with mail.imap(server, account) as client:
            return mail.bodies(client) + mail.bodies(client, "Junk")

    with postfix:
        with mail.submission(server, account) as client:
            client.sendmail(account["address"], to, "Subject: Hello\r\n\r\nHello.\r\n")
        returned = mail.wait_for(notices, "the DSN")[0].decode().split("message/rfc822")[1]
        received = re.search(r"Received: (.*\n\t)?.*\(Estafette\).*\n(\t.*\n)*", returned)[0]
        # A forger makes Postfix itself report the other recipient.
        with mail.smtp(postfix) as client:
            client.sendmail(account["address"], to[1:], received + "\r\nHello.\r\n", rcpt_options=[f"ORCPT=rfc822;{to[0]}"])
        mail.wait_for(lambda: len(notices()) == 2, "the second DSN")
    here, gone = entries(server, received)
    assert (here["status"], gone["status"]) == ("sent", "bounced")
    assert (gone["events"][-1]["class"], gone["events"][-1]["reply"]) == ("recipient", "550 5.1.1 User unknown")
    wait_counted(server, account, bounces=1)
    server.stop()
    server.start()
    assert rate(server, "domain", server.domain) == [2, 1, 0]
