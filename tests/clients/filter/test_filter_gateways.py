"""Exim, OpenSMTPD and Postfix as trusted relays on public addresses."""

import smtplib

import pytest

import gateways
from machines import Machine
from programs import fixture_needs
from test_filter_defaults import results
from test_filter_relays import BANK, SPAMMER, compose, start, stored, zone
from test_filter_senders import key  # noqa: F401 (fixture)
from zones import Zones

pytestmark = pytest.mark.tier("full", "any_driver")

FORGED = f"Received: from mail.bank.test (mail.bank.test [{BANK}])\r\n\tby gateway.test with ESMTP id 1\r\n"
ROUTES = [(gateway, port) for gateway in gateways.ADDRESSES for port in (25, gateways.OTHER_PORT)]


@pytest.fixture(scope="module")
@fixture_needs("exim4", "opensmtpd", "postfix", "ip", "mount", "nsenter", "setpriv", "unshare")
def site(tmp_path_factory, key):  # noqa: F811
    folder = tmp_path_factory.mktemp("gateways")
    with Machine("gateway.test", has_own_pids=True) as machine, machine.network(), Zones(zone(key), 53) as names:
        for address in BANK, SPAMMER, *gateways.ADDRESSES.values():
            machine.run("ip", "address", "add", address, "dev", "lo")
        node = start(folder, names)
        try:
            gateways.start(machine, folder, node.domain, node.address("smtp")[1])
            yield machine, node
        finally:
            node.stop()


def send(node, gateway, client, author, hello="mail.bank.test", port=25, password=None, **content):
    subject, message = compose(node, author, **content)
    with smtplib.SMTP(gateways.ADDRESSES[gateway], port, hello, 60, (client, 0)) as smtp:
        if password:
            smtp.login("user", password)
        smtp.sendmail(author, [node.accounts[1]["address"]], message)
    return subject


@pytest.mark.parametrize("gateway, port", ROUTES)
def test_mail_that_passed_spf_at_the_gateway_reaches_the_inbox_at_once(site, gateway, port):
    _, node = site
    subject = send(node, gateway, BANK, "news@bank.test", port=port)
    folder, header = stored(node, subject)
    assert folder == "INBOX" and "spf=pass" in header and "dmarc=pass" in header, header
    assert f"X-Client-Address: {BANK}\r\nX-Client-HELO: mail.bank.test\r\n" in header
    assert not {"rdns", "helo"} & results(node, subject).keys()
    assert header.count("Received:") == (3 if port != 25 and gateway != "exim" else 2), header


@pytest.mark.parametrize("gateway, port", ROUTES)
def test_a_forgery_is_junked_and_not_rejected(site, gateway, port):
    _, node = site
    subject = send(node, gateway, SPAMMER, "news@bank.test", f"[{BANK}]", port, fields=FORGED, text="http://listed.test/")
    folder, header = stored(node, subject)
    assert folder == "Junk" and "dmarc=fail" in header and "X-Impersonation: forged" in header, header
    assert f"X-Client-Address: {SPAMMER}\r\nX-Client-HELO: [{BANK}]\r\n" in header
    assert [results(node, subject)[stage]["score"] for stage in ("dnsbl", "uribl", "rdns")] == [4, 5, 1.5]


@pytest.mark.parametrize("gateway, hello", [
    ("exim", f"a [{BANK}]) by gateway.test with esmtpsa (b"),
    ("postfix", f"a (b [{BANK}]) by gateway.test with ESMTPSA"),
    ("postfix", "a" * 975),
])
def test_no_helo_name_hides_the_client(site, gateway, hello):
    _, node = site
    folder, header = stored(node, send(node, gateway, SPAMMER, "boss@office.test", hello))
    assert folder == "Junk" and f"X-Client-Address: {SPAMMER}\r\n" in header, header


def test_a_user_of_the_gateway_is_not_judged_by_the_address_of_a_laptop(site):
    _, node = site
    subject = send(node, "exim", SPAMMER, "boss@office.test", password="secret")
    folder, header = stored(node, subject)
    assert folder == "INBOX" and "spf=pass" in header and "dnsbl" not in results(node, subject), header


@pytest.mark.parametrize("gateway", gateways.ADDRESSES)
def test_local_mail_comes_from_the_gateway(site, gateway):
    machine, node = site
    subject, message = compose(node, "cron@office.test")
    machine.run("env", *gateways.SENDMAIL[gateway], "-f", "cron@office.test", node.accounts[1]["address"],
                input=message.decode().replace("\r", ""))
    folder, header = stored(node, subject)
    assert folder == "INBOX" and f"X-Client-Address: {gateways.ADDRESSES[gateway]}\r\n" in header, header
    assert "a program of the trusted relay" in results(node, subject)["relay"]["description"], header


def test_a_callout_tells_known_from_unknown_recipients(site):
    _, node = site
    with smtplib.SMTP(gateways.ADDRESSES["exim"], gateways.OTHER_PORT, "mail.bank.test", 60, (BANK, 0)) as smtp:
        smtp.ehlo()
        smtp.mail("news@bank.test")
        assert [smtp.rcpt(to)[0] for to in (node.accounts[2]["address"], f"nobody@{node.domain}")] == [250, 550]
