"""Behind a trusted relay, the filter judges the client that the relay's Received field names.

These tests play the relay themselves. `test_filter_gateways.py` runs real ones.
"""

import itertools
import smtplib

import dkim
import pytest

import mail
from mail import wait_for
from nodes import Node
from test_filter_defaults import BALANCER, connect, places, results, trace, unique_text
from test_filter_senders import key  # noqa: F401 (fixture)
from zones import Zones

pytestmark = pytest.mark.tier("default", "any_driver")

BANK, SPAMMER, STRANGER = "192.0.2.1", "192.0.2.66", "192.0.2.70"
RELAY, PRIVATE_RELAY, INSIDE = "198.51.100.9", "10.0.0.25", "10.0.0.7"
ZONE = f"""
bank.test.                 60 IN TXT "v=spf1 ip4:{BANK} -all"
bank.test.                 60 IN MX 10 mail.bank.test.
_dmarc.bank.test.          60 IN TXT "v=DMARC1; p=reject; rua=mailto:reports@bank.test"
mail.bank.test.            60 IN A {BANK}
1.2.0.192.in-addr.arpa.    60 IN PTR mail.bank.test.
office.test.               60 IN TXT "v=spf1 ip4:198.51.100.0/24 -all"
office.test.               60 IN MX 10 mail.bank.test.
_dmarc.office.test.        60 IN TXT "v=DMARC1; p=reject"
plain.test.                60 IN MX 10 mail.bank.test.
66.2.0.192.dnsbl.test.     60 IN A 127.0.0.2
listed.test.uribl.test.    60 IN A 127.0.0.2
"""
NUMBERS = itertools.count()


def zone(key):  # noqa: F811
    record = f"v=DKIM1; k=rsa; p={key[1]}"
    return ZONE + "key._domainkey.bank.test. 60 IN TXT " + " ".join(f'"{record[at:at + 200]}"' for at in range(0, len(record), 200))


def start(folder, names, listen=""):
    """The resolver is not in `filter.dns`, so that private clients keep their exemptions."""
    config = f'{listen}\n[dns]\nresolvers = ["127.0.0.1:{names.port}"]\n[storage]\nspool_threshold = "256KiB"\n' \
             f'[filter]\ndnsbl = ["dnsbl.test"]\nuribl = ["uribl.test"]\nspamtraps = ["trap@demo.test"]\n' \
             f'trusted_relays = ["198.51.100.0/24", "{PRIVATE_RELAY}"]\n'
    node = Node(folder, config=config).start()
    node.command("filter", "policy", "--reject-dmarc", "true")
    return node


def compose(node, author, fields="", text="", signer=None):
    subject = f"Relayed {next(NUMBERS):05}"
    message = f"From: <{author}>\r\nTo: <{node.accounts[1]['address']}>\r\nSubject: {subject}\r\nDate: Fri, 18 Dec 2026 10:00:00 +0000\r\n" \
              f"Message-ID: <{next(NUMBERS)}@mail.test>\r\n\r\n{unique_text()}\r\n{text}\r\n".encode()
    signature = dkim.sign(message, b"key", b"bank.test", signer) if signer else b""
    return subject, fields.encode() + signature + message


def stored(node, subject):
    """Waits for a message. Returns its folder and its header."""
    def find():
        with mail.imap(node, node.accounts[1]) as client:
            for folder in "INBOX", "Junk":
                client.select(folder)
                for number in client.search(None, "SUBJECT", f'"{subject}"')[1][0].split():
                    return folder, client.fetch(number, "BODY.PEEK[HEADER]")[1][0][1].decode()
    return wait_for(find, f"the arrival of {subject}")


@pytest.fixture(scope="module")
def names(key):  # noqa: F811
    with Zones(zone(key)) as zones:
        yield zones


@pytest.fixture(scope="module")
def node(tmp_path_factory, names):
    made = start(tmp_path_factory.mktemp("relays"), names, f'proxy_from = ["{BALANCER}"]')
    yield made
    made.stop()


def received(client, hello="mail.bank.test"):
    return f"Received: from {hello} (unknown [{client}])\r\n\tby gateway.test (Postfix) with ESMTP id 1\r\n"


def send(node, peer, author, fields="", also=(), **content):
    subject, message = compose(node, author, fields, **content)
    with smtplib.SMTP(local_hostname="gateway.test") as smtp:
        smtp.sock = connect(node, peer)
        smtp.getreply()
        smtp.sendmail(author, [node.accounts[1]["address"], *also], message)
    return subject


def test_the_field_of_a_host_that_is_not_listed_is_ignored(node):
    with pytest.raises(smtplib.SMTPException, match="Greylisted"):
        send(node, STRANGER, "news@bank.test", received(BANK))
    assert f"X-Client-Address: {INSIDE}\r\n" in stored(node, send(node, INSIDE, "news@bank.test", received(BANK)))[1]


@pytest.mark.parametrize("fields", ["", "Received: from somewhere by gateway.test with SMTP\r\n" + received(BANK),
                                    "Received: by gateway.test (Postfix, from userid 8) id 1\r\n" + received(BANK)])
def test_an_unreadable_field_earns_no_exemption(node, fields):
    node.command("filter", "policy", "--allow", PRIVATE_RELAY)
    try:
        subject = send(node, PRIVATE_RELAY, "news@bank.test", fields)
    finally:
        node.command("filter", "policy", "--unlist", PRIVATE_RELAY)
    folder, header = stored(node, subject)
    assert folder == "Junk" and "dmarc=fail" in header
    assert "names no client" in node.command("trace", subject).stdout


def test_the_exemptions_and_lists_are_those_of_the_named_client(node):
    assert places(node, send(node, PRIVATE_RELAY, "news@bank.test", received(STRANGER))) == ["junk"]
    assert places(node, send(node, RELAY, "news@bank.test", received(INSIDE))) == ["inbox"]
    node.command("filter", "policy", "--allow", "192.0.2.71", "--deny", "192.0.2.72", "--deny", "denied@plain.test")
    assert places(node, send(node, RELAY, "news@bank.test", received("192.0.2.71"))) == ["inbox"]
    assert places(node, send(node, RELAY, "denied@plain.test", received(BANK))) == ["junk"]
    subject = send(node, RELAY, "a@plain.test", received("192.0.2.72"))
    folder, header = stored(node, subject)
    assert folder == "Junk" and "X-Denylist-Reason" in header
    assert subject in node.command("trace", "192.0.2.72").stdout


def test_a_spamtrap_hit_marks_the_client_and_never_the_relay(node):
    trapped = "192.0.2.73"
    assert places(node, send(node, RELAY, "a@plain.test", received(trapped))) == ["inbox"]
    send(node, RELAY, "a@plain.test", received(trapped), also=["trap@demo.test"])
    send(node, RELAY, "a@plain.test", also=["trap@demo.test"])
    assert "spamtrap" in results(node, send(node, RELAY, "a@plain.test", received(trapped)))
    for fields in received(BANK), "":
        assert places(node, send(node, RELAY, "a@plain.test", fields)) == ["inbox"]
    with pytest.raises(smtplib.SMTPRecipientsRefused, match="spamtrap"):
        send(node, trapped, "a@plain.test")


@pytest.mark.parametrize("client, folder, spf", [(BANK, "INBOX", "pass"), (STRANGER, "Junk", "fail")])
def test_the_rescan_of_a_large_message_judges_the_same_client(node, key, client, folder, spf):  # noqa: F811
    subject, message = compose(node, "news@bank.test", received(client), "A line of a long report.\r\n" * 60_000, key[0])
    with smtplib.SMTP(local_hostname="gateway.test") as smtp:
        smtp.sock = connect(node, PRIVATE_RELAY)
        smtp.getreply()
        smtp.sendmail("news@bank.test", [node.accounts[1]["address"]], message + b"This breaks the signature.\r\n")
    found, header = stored(node, subject)
    assert found == folder and f"spf={spf}" in header and "dkim=fail" in header and f"X-Client-Address: {client}\r\n" in header, header
    assert trace(node, subject)["client"] == f"{client} (mail.bank.test)"


@pytest.mark.parametrize("padding", [0, 60_000])
def test_links_and_signatures_of_an_allowed_client_are_checked(node, key, padding):  # noqa: F811
    text = "http://listed.test/\r\n" + "A line of a long report.\r\n" * padding
    subject = send(node, INSIDE, "news@bank.test", text=text, signer=key[0])
    header = stored(node, subject)[1]
    assert "dkim=pass" in header and "dmarc=pass" in header and "spf=" not in header
    assert results(node, subject)["uribl"]["score"] == 5
    # An internal application need not sign, and its address is in no SPF record.
    for signer in None, key[0]:
        subject = send(node, INSIDE, "app@office.test", text=text.replace("listed", "other"), signer=signer)
        folder, header = stored(node, subject)
        assert folder == "INBOX" and "dmarc=" not in header and not {"rdns", "dmarc"} & results(node, subject).keys()


def test_a_network_without_dns_delays_allowed_clients_only_once(tmp_path):
    with Zones("") as dead:
        dead.silent.add(".")
        node = start(tmp_path, dead, f'proxy_from = ["{BALANCER}"]')
        try:
            subjects = [send(node, INSIDE, "app@office.test", text=f"http://site{number}.test/") for number in range(3)]
            assert all("did not respond" in results(node, subject)["uribl"]["description"] for subject in subjects)
            assert {name for name, _ in dead.asked if "uribl" in name} == {"site0.test.uribl.test."}
        finally:
            node.stop()
