"""Filter policies that reject during SMTP, and the warning on mail with a forged From domain."""

import itertools
import re
import smtplib

import dkim
import pytest

import mail
from nodes import Node
from tenants import Tenant, call, console, home
from test_filter_blocklists import GUIDE, settings
from test_filter_defaults import INSIDE, OUTSIDE, connect, unique_text
from test_filter_senders import key  # noqa: F401 (fixture)
from test_filter_stages import trace_of
from zones import Zones

pytestmark = pytest.mark.tier("full", "any_driver")

ZONE = """
sender.test.               60 IN TXT "v=spf1 ip4:192.0.2.0/24 -all"
sender.test.               60 IN MX 10 mail.sender.test.
_dmarc.demo.test.          60 IN TXT "v=DMARC1; p=reject"
_dmarc.mild.test.          60 IN TXT "v=DMARC1; p=quarantine"
_dmarc.testing.test.       60 IN TXT "v=DMARC1; p=reject; t=y"
_dmarc.zero.test.          60 IN TXT "v=DMARC1; p=reject; pct=0"
_dmarc.all.test.           60 IN TXT "v=DMARC1; p=reject; pct=100; t=n"
_dmarc.open.test.          60 IN TXT "v=DMARC1; p=none"
bad.test.dbl.spamhaus.org. 60 IN A 127.0.1.2
"""
FORGED = "boss@demo.test"
LARGE = ("0123456789" * 7 + "\r\n") * 45_000
SIZES = pytest.mark.parametrize("filler", ["", LARGE], ids=["small", "spooled"])
NUMBERS = itertools.count()


@pytest.fixture(scope="module")
def node(tmp_path_factory, key):  # noqa: F811
    with Zones(ZONE + f'key._domainkey.demo.test. 60 IN TXT "v=DKIM1; p={key[1][:200]}" "{key[1][200:]}"') as names:
        names.silent.add("slow._domainkey.demo.test.")
        more = 'lmtp = true\nallow_clients = ["10.0.0.0/8"]\nblocklist_weights = ["dbl.spamhaus.org*20"]\n' \
               '[storage]\nspool_threshold = "1MiB"'
        made = Node(tmp_path_factory.mktemp("reject"), config=settings(names, more)).start()
        yield made
        made.stop()


@pytest.fixture
def strict(node):
    """A customer with the policy in the guide."""
    tenant = Tenant(node)
    node.command(*re.search(r"estafette (.* --reject-dmarc .*)", GUIDE)[1].replace("example.org", tenant.name).split())
    return tenant


def message(author="a@sender.test", text=""):
    number = next(NUMBERS)
    return f"From: <{author}>\r\nTo: <b@x.test>\r\nSubject: note{number:04}\r\nDate: Fri, 18 Dec 2026 10:00:00 +0000\r\n" \
           f"Message-ID: <{number}@sender.test>\r\n\r\n{unique_text()}\r\n{text}\r\n".encode()


def send(node, content, *people, client=OUTSIDE):
    """Returns the code of the reply to the content."""
    with smtplib.SMTP(local_hostname="mail.sender.test") as smtp:
        smtp.sock = connect(node, client)
        smtp.getreply()
        try:
            assert smtp.sendmail("a@sender.test", [person["address"] for person in people], content) == {}
        except smtplib.SMTPDataError as error:
            assert smtp.noop()[0] == 250
            return error.smtp_code
    return 250


def stored(node, account, mailbox="Junk"):
    with mail.imap(node, account) as client:
        return [body.split(b"\r\n\r\n")[0].decode() for body in mail.bodies(client, mailbox)]


@SIZES
def test_a_forged_hosted_domain_carries_the_warning(node, filler):
    colleague = node.accounts[2 if filler else 1]
    assert send(node, message(FORGED, filler), colleague) == send(node, message("a@open.test"), colleague) == 250
    assert "X-Impersonation: forged; claimed=demo.test;" in stored(node, colleague)[0]
    assert "X-Impersonation" not in stored(node, colleague, "INBOX")[0]


@SIZES
def test_only_a_certain_failure_under_p_reject_is_rejected(node, strict, key, filler):  # noqa: F811
    def signed(selector):
        content = message(FORGED, filler)
        return dkim.sign(content, selector, b"demo.test", key[0]) + content

    assert send(node, message(FORGED, filler), strict.ann) == 550
    assert send(node, signed(b"key") + b"Added at the end.\r\n", strict.ann) == 550
    assert stored(node, strict.ann) == stored(node, strict.ann, "INBOX") == []
    for content in signed(b"key"), signed(b"slow"), message("a@mild.test"), message("a@testing.test"):
        assert send(node, content, strict.ann) == 250
    console(node, "PATCH", f"{home(strict.ann)}/filter", {"stages": {"dmarc": False}})
    assert send(node, message(FORGED), strict.ann) == 250


@pytest.mark.parametrize("domain, code", [("zero", 250), ("sub.zero", 250), ("testing", 250), ("all", 550)])
def test_a_policy_in_test_mode_only_quarantines(node, strict, domain, code):
    assert send(node, message(f"a@{domain}.test"), strict.ann) == code
    assert len(stored(node, strict.ann)) == (code == 250)


@pytest.mark.parametrize("own, code", [
    ({}, 550), ({"reject_threshold": 0}, 250), ({"reject_threshold": 40}, 250), ({"threshold": 40}, 250),
    ({"allow": ["sender.test"]}, 250), ({"stages": {"uribl": False}}, 250),
])
def test_the_second_threshold(node, strict, own, code):
    assert call(node, strict.ann, "PATCH", f"{home(strict.ann)}/filter", own)[0] == 200
    assert send(node, message(text="http://bad.test/"), strict.ann) == code


@SIZES
def test_one_customer_cannot_reject_for_another(node, strict, filler):
    other = Tenant(node)
    assert send(node, message(FORGED, filler), strict.ann, other.ann) == 250
    assert send(node, message(FORGED, filler), other.ann, strict.ann) == 250
    assert len(stored(node, strict.ann)) == len(stored(node, other.ann)) == 2
    console(node, "PATCH", f"{home(other.ann)}/filter", {"reject_threshold": 12, "threshold": 9, "deny": [FORGED]})
    content = message(FORGED, f"http://bad.test/\r\n{filler}")
    assert send(node, content, other.ann, strict.ann) == 550
    trace = trace_of(node, re.search(rb"note\d+", content)[0].decode())
    assert [(one["status"], one["verdict"]["decided_by"]) for one in trace["recipients"]] == \
           [("rejected", "denylist"), ("rejected", "dmarc")]
    assert "uribl" in [one["stage"] for one in trace["results"]]
    assert console(node, "GET", "/queue")["items"] == []


def test_each_mailbox_behind_an_alias_has_a_say(node, strict):
    team = {"address": f"team@{strict.name}"}
    console(node, "POST", "/aliases", {**team, "destinations": [strict.ann["address"], strict.bob["address"]]})
    assert send(node, message(FORGED), team) == 550
    console(node, "PATCH", f"{home(strict.bob)}/filter", {"reject_dmarc": False})
    assert send(node, message(FORGED), team) == 250
    assert len(stored(node, strict.bob)) == 1


def test_relays_and_role_addresses_get_no_rejection(node, strict):
    for name in "Postmaster", "abuse", "dmarc-reports":
        assert send(node, message(FORGED), {"address": f"{name}@{strict.name}"}) == 250
    assert send(node, message(FORGED), strict.ann, client=INSIDE) == 250
    with mail.lmtp(node) as client:
        client.sendmail("a@sender.test", [strict.ann["address"]], message(FORGED))
    assert len(stored(node, strict.ann)) == 2


@pytest.mark.parametrize("score", ["-1", "100.1", "nan"])
def test_an_invalid_threshold_is_refused(node, score):
    done = node.command("filter", "policy", f"--reject-threshold={score}", check=False)
    assert done.returncode and "threshold" in done.stderr
