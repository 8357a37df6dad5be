"""Every domain that a message names or comes from is a candidate for the blocklists."""

import smtplib
import urllib.parse

import pytest

from nodes import Node
from test_filter_blocklists import DBL, settings
from test_filter_defaults import OUTSIDE, connect, places, results, send, unique_text
from zones import Zones

pytestmark = pytest.mark.tier("default", "any_driver")

LISTED = ["bad", "buried", "demo"]
BAD = "https://www.bad.test/a?b=c"
GOOGLE = "https://www.google.com/url?q=" + urllib.parse.quote(BAD, safe="") + "&sa=D"


@pytest.fixture(scope="module")
def names():
    records = ["1.2.0.192.in-addr.arpa. 60 IN PTR mail.sender.test.", f"mail.sender.test. 60 IN A {OUTSIDE}"]
    for name in "bad", "sender":
        records += [f'{name}.test. 60 IN TXT "v=spf1 ip4:{OUTSIDE} -all"', f"{name}.test. 60 IN MX 10 mail.sender.test."]
    for name in LISTED:
        records += [f"{name}.test.{DBL}. 60 IN A 127.0.1.2", f"{name}.test.multi.surbl.org. 60 IN A 127.0.0.64"]
    with Zones("\n".join(records)) as zones:
        yield zones


@pytest.fixture(scope="module")
def node(tmp_path_factory, names):
    made = Node(tmp_path_factory.mktemp("domains"), config=settings(names)).start()
    yield made
    made.stop()


def scan(node, text="", sender="a@sender.test", **options):
    """Returns the place of a message, and the score and the description of the stage."""
    subject = send(node, node.accounts[1:2], sender, f"{unique_text()}\r\n{text}", **options)
    found = results(node, subject).get("uribl", {})
    return places(node, subject)[0], found.get("score", 0), found.get("description", "")


def links(prefix, count):
    return "".join(f"http://{prefix}{number}.test/\r\n" for number in range(count))


@pytest.mark.parametrize("options", [
    {"sender": "a@bad.test"},
    {"sender": "a@bad.test", "author": "a@sender.test"},
    {"author": "a@news.bad.test"},
    {"extra": "Reply-To: <a@bad.test>\r\n"},
    {"extra": "DKIM-Signature: v=1; a=rsa-sha256; d=bad.test; s=a; h=from; bh=AAAA; b=AAAA\r\n"},
    {"sender": "a@bad.test", "text": links("padding", 50)},
])
def test_the_domains_of_the_sender_are_looked_up(node, options):
    place, score, description = scan(node, **options)
    assert (place, score) == ("junk", 11) and f"the sender's domain bad.test is listed in {DBL}" in description


def test_the_helo_name_is_looked_up(node):
    with smtplib.SMTP(local_hostname="mail.bad.test") as smtp:
        smtp.sock = connect(node, OUTSIDE)
        smtp.getreply()
        smtp.sendmail("a@sender.test", [node.accounts[1]["address"]], "From: a@sender.test\r\nSubject: Greeting\r\n\r\nHello\r\n")
    assert results(node, "Greeting")["uribl"]["score"] == 11


@pytest.mark.parametrize("text", [
    links("site", 11) + BAD,
    links("site", 200) + BAD,
    GOOGLE,
    "https://eur01.safelinks.protection.outlook.com/?url=" + urllib.parse.quote(GOOGLE, safe="") + "&data=05",
])
def test_a_link_is_found_after_others_and_behind_redirectors(new_server, names, text):
    # A new server has not seen the listing yet.
    place, score, description = scan(new_server(config=settings(names)), text)
    assert (place, score) == ("junk", 11) and "the linked domain bad.test" in description


@pytest.mark.parametrize("kind", ["text/html", "application/octet-stream"])
def test_a_link_in_an_attached_page_is_looked_up(node, kind):
    extra = 'MIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary="b"\r\n'
    text = f'--b\r\n\r\nSee the page.\r\n--b\r\nContent-Type: {kind}\r\nContent-Disposition: attachment; filename="a.html"\r\n\r\n' \
           f'<a href="{GOOGLE}">Open</a>\r\n--b--'
    assert scan(node, text, extra=extra)[1] == 11


def test_a_mention_counts_half_and_that_of_the_recipient_nothing(node):
    place, score, description = scan(node, "Do you know sales@bad.test?")
    assert (place, score) == ("inbox", 5.5) and "the mentioned domain bad.test" in description
    assert scan(node, f"This message was sent to {node.accounts[1]['address']}.")[1] == 0


def test_lookups_are_bounded_and_padding_cannot_hide_a_domain_that_was_found_once(node, names):
    assert scan(node, "http://buried.test/")[1] == 11
    assert scan(node, links("before", 400) + "http://buried.test/\r\n" + links("after", 400))[1] == 11
    assert len({name for name, _ in names.asked if name.startswith(("before", "after")) and DBL in name}) == 29
