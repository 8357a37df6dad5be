"""Tests that one text from several senders without a history is spam, and that shared templates, petitions
and newsletters that others pass on are not.
"""

import itertools
import random
import re

import dkim
import pytest

import mail
from clock import Clock
from conftest import needs
from nodes import Node, Server
from test_filter import ask, count, until
from test_filter_defaults import unique_text
from test_filter_senders import key  # noqa: F401 (fixture)
from zones import Zones

pytestmark = pytest.mark.tier("full", "any_nodes", "any_driver")

NUMBERS = itertools.count()
WORDS = "amber birch cedar delta ember fjord grove hazel iris juniper kestrel lotus maple nettle olive poppy".split()
SHOPS = [f"{one.title()} {other.title()}" for one, other in itertools.permutations(WORDS, 2)]
RECEIPT = """Hi {user},
Thank you for your order{at}. We have received it, and will send you a message as soon as the parcel leaves
our warehouse. Please keep this confirmation for your records.
Order #{number}: 1 x {item}{price}
You can follow the delivery at {link}
If anything is wrong with this order, simply reply to this message, and we will be glad to help.
"""
RESET = """Hello!
Someone has requested a link to change your password. You can do this through the link below.
https://{domain}/users/password/edit?token={number}
If you didn't request this, please ignore this email. Your password won't change until you access the link
above and create a new one.
"""
CODE = "Your sign-in code is {number}. Enter it within ten minutes to open the customer portal. If you did not " \
       "ask for a code, somebody may have mistyped an address, and you can ignore this message."


class Senders:
    """Makes sender domains, and sends their mail to the server's nodes in turn."""

    def __init__(self, names, key):  # noqa: F811
        self.names, self.key, self.signers = names, key, set()
        self.config = f'[filter]\nallow_clients = []\ngreylist = false\ndns = ["127.0.0.1:{names.port}"]\ndnsbl = []\nuribl = []\n'

    def domain(self, name=None, proof="spf"):
        name = name or f"k{next(NUMBERS)}qz.test"
        self.names.add(f"{name}. 60 IN MX 10 mx.test.")
        if proof == "spf":
            self.names.add(f'{name}. 60 IN TXT "v=spf1 ip4:127.0.0.0/8 -all"')
        elif proof == "dkim":
            record = " ".join(f'"{part}"' for part in re.findall(".{1,200}", f"v=DKIM1; k=rsa; p={self.key[1]}"))
            self.names.add(f"key._domainkey.{name}. 60 IN TXT {record}")
            self.signers.add(name)
        return name

    def send(self, server, people, address, subject, text, name="", extra=""):
        message = f'From: "{name}" <{address}>\nTo: <{people[0]["address"]}>\nSubject: {subject}\n' \
                  f"Date: Fri, 18 Dec 2026 10:00:00 +0000\nMessage-ID: <{next(NUMBERS)}@mail.test>\n{extra}\n{text}\n"
        message, domain = re.sub("\r?\n", "\r\n", message).encode(), address.split("@")[1]
        if domain in self.signers:
            message = dkim.sign(message, b"key", domain.encode(), self.key[0]) + message
        with mail.smtp(server.nodes[next(NUMBERS) % len(server.nodes)]) as client:
            client.ehlo("mx.test")
            client.sendmail(address, [person["address"] for person in people], message)


@pytest.fixture(scope="module")
def senders(key):  # noqa: F811
    with Zones("1.0.0.127.in-addr.arpa. 60 IN PTR mx.test.\nmx.test. 60 IN A 127.0.0.1") as names:
        made = Senders(names, key)
        made.domain("gmail.com")
        yield made


@pytest.fixture(scope="module")
def server(tmp_path_factory, senders):
    made = Server(tmp_path_factory.mktemp("senders"), accounts=150, config=senders.config).start()
    yield made
    made.stop()


def traces(server, subject):
    return ask(server, "GET", f"/traces?search={subject}&limit=200")["items"]


def in_inbox(server, subject):
    return sum(one["status"] == "delivered" for trace in traces(server, subject) for one in trace["recipients"])


def tens(people):
    return [people[at:at + 10] for at in range(0, len(people), 10)]


def new_subject():
    return f"Note{next(NUMBERS):06}"


def await_clawbacks(server, senders):
    """Waits for the clawback of a new campaign, by when any earlier one has been started too."""
    text, subject = unique_text(), new_subject()
    for people in tens(server.accounts[:40]):
        senders.send(server, people, f"a@{senders.domain()}", subject, text)
    assert until(lambda: len(traces(server, subject)) == 4 and in_inbox(server, subject) == 0, 30)


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_one_text_from_new_signed_domains_leaves_all_inboxes(server, senders):
    text, subject = unique_text() + "\nhttps://offers.test/now", new_subject()
    before = [count(server, person, "Junk") for person in server.accounts[::30]]
    for people in tens(server.accounts):
        domain = senders.domain(proof="dkim")
        for person in people:
            senders.send(server, [person], f"news@{domain}", subject, text)
    assert until(lambda: in_inbox(server, subject) == 0, 30)
    assert [count(server, person, "Junk") - 1 for person in server.accounts[::30]] == before
    found = traces(server, subject)
    assert len(found) == 150 and "then moved" in found[-1]["recipients"][0]["disposition"]
    assert "several unrelated senders without a history" in server.command("trace", found[0]["id"]).stdout


@pytest.mark.parametrize("kind", ["unauthenticated", "personalized", "persona", "own-link", "one-copy-each", "free-mail"])
def test_other_forms_of_a_campaign_are_clawed_back(server, senders, kind):
    text, subject, dice = unique_text(), new_subject(), random.Random(1)
    for number, person in enumerate(server.accounts[:60]):
        if number % 10 == 0 or kind == "one-copy-each":
            domain = senders.domain(proof=None if kind == "unauthenticated" else "spf")
            address = f"person{next(NUMBERS)}@gmail.com" if kind == "free-mail" else f"a@{domain}"
        buster = " ".join("".join(dice.choices("abcdefghijklmnop", k=7)) for _ in range(30))
        body = {
            "personalized": f"Dear {person['username']},\n{text}\nhttps://t{number}.test/{number}\nRef {dice.randrange(10**6)}\n"
                            f"https://{domain}/unsubscribe/{number}\n\n{buster}",
            "persona": f"{text}\nOnly 19.99 today.\nYours, Grace Miller",
            "own-link": f"{text}\nhttps://{domain}/offer",
        }.get(kind, text)
        senders.send(server, [person], address, subject, body, "Grace Miller")
    assert until(lambda: len(traces(server, subject)) == 60 and in_inbox(server, subject) == 0, 30)


@pytest.mark.parametrize("kind", ["named", "display-name", "priced", "linked", "reset", "code", "notice"])
def test_the_template_of_many_new_shops_is_no_evidence(server, senders, kind):
    subject, dice, footer = new_subject(), random.Random(kind), unique_text()
    for people in tens(server.accounts[:60]):
        shop = SHOPS.pop()
        domain = senders.domain(shop.lower().replace(" ", "-") + ".test" if kind in ("named", "notice") else None)
        for person in people:
            number = dice.randrange(10**5, 10**6)
            receipt = RECEIPT.format(
                user=person["username"], number=number, item=dice.choice(WORDS),
                at=f" at {shop}" if kind in ("named", "display-name") else "",
                price=f" {dice.randrange(500, 9000) / 100:.2f} EUR" if kind == "priced" else "",
                link=f"https://{domain if kind == 'linked' else 'platform.test'}/orders/{number}")
            body = {"reset": RESET.format(domain=domain, number=number), "code": CODE.format(number=number),
                    "notice": f"{shop} has new terms.\n{footer}"}.get(kind, f"{receipt}\n{footer}\n{unique_for(kind)}")
            senders.send(server, [person], f"orders@{domain}", subject, body, shop if kind == "display-name" else "")
    await_clawbacks(server, senders)
    assert in_inbox(server, subject) == 60
    assert any(result["stage"] == "bulk" for trace in traces(server, subject) for result in trace["results"])


def unique_for(kind):
    """Returns a long footer that makes the receipts of one test a campaign of their own."""
    dice = random.Random(kind)
    return ".\n".join(" ".join("".join(dice.choices("abcdefghijklmnop", k=6)) for _ in range(8)) for _ in range(16))


@pytest.mark.parametrize("kind", ["subdomains", "petition", "chain-letter", "lists"])
def test_related_senders_petitions_and_lists_are_no_evidence(server, senders, kind):
    text, subject, parent = unique_text(), new_subject(), senders.domain()
    for number in range(12):
        address = {"subdomains": f"a@{senders.domain(f'n{number}.{parent}')}", "lists": f"list@{senders.domain()}"}
        people = server.accounts[:30] if kind == "petition" else server.accounts[4 * number:4 * number + 4]
        extra = "List-Post: <mailto:list@lists.test>\n" if kind == "lists" else ""
        senders.send(server, people, address.get(kind, f"person{next(NUMBERS)}@gmail.com"), subject, text, extra=extra)
    await_clawbacks(server, senders)
    assert in_inbox(server, subject) == (360 if kind == "petition" else 48)


def test_personal_links_to_the_own_domain_need_two_reports(server, senders):
    text, subject = unique_text(), new_subject()
    for people in tens(server.accounts[:60]):
        domain = senders.domain()
        for person in people:
            senders.send(server, [person], f"a@{domain}", subject, f"{text}\nhttps://{domain}/{next(NUMBERS)}")
    for person, left in ((server.accounts[0], 60), (server.accounts[10], 0)):
        with mail.imap(server, person) as client:
            client.select("INBOX")
            client.store(client.search(None, "SUBJECT", subject)[1][0], "+FLAGS", "$Junk")
        await_clawbacks(server, senders)
        assert until(lambda: in_inbox(server, subject) == left, 30)  # noqa: B023


@needs("gcc")
def test_the_newsletter_of_an_established_sender_may_be_passed_on(tmp_path, senders):
    clock = Clock(tmp_path)
    node = Node(tmp_path, config=senders.config, accounts=60, environment=clock.environment).start()
    try:
        paper = senders.domain()
        for people in tens(node.accounts[:30]):
            senders.send(node, people, f"news@{paper}", new_subject(), unique_text())
        await_clawbacks(node, senders)
        clock.advance(4)
        text, subject = unique_text() + f"\nhttps://{paper}/today", new_subject()
        senders.send(node, node.accounts[:2], f"news@{paper}", subject, text)
        for people in tens(node.accounts[10:]):
            senders.send(node, people, f"all@{senders.domain()}", subject, text)
        await_clawbacks(node, senders)
        assert in_inbox(node, subject) == 52
    finally:
        node.stop()
