"""DKIM keys in a private internet: a new key signs only once the DNS shows it."""

import concurrent.futures

import dkim
import dns.rdatatype
import pytest

import mail
from api import local
from internet import txt
from signatures import keys

pytestmark = pytest.mark.tier("full", "three_nodes", "any_driver")


def selector_in_use(internet, server, receiver):
    """Sends a message, and returns the selector of its signature, which the DNS must confirm."""
    def look_up(name, timeout):
        answer = internet.query(name.decode(), "TXT").answer
        return next((b"".join(records[0].strings) for records in answer if records.rdtype == dns.rdatatype.TXT), None)

    account, count = server.accounts[0], len(receiver.messages)
    with mail.submission(server, account) as client:
        client.sendmail(account["address"], ["bob@far.test"], "Subject: hello\r\n\r\ntext\r\n")
    message = dkim.DKIM(receiver.wait(count + 1).content)
    assert message.verify(dnsfunc=look_up)
    return message.selector.decode()


def states(published):
    return [key["state"] for key in published]


def test_rotation_waits_for_the_dns(internet):
    receiver = internet.mail_domain("far.test")
    server = internet.server('[dkim]\ncheck_interval = "1s"')
    domain = server.domain
    # All nodes are asked at once, and agree on one first key.
    with concurrent.futures.ThreadPoolExecutor() as pool:
        first = list(pool.map(lambda node: local(node, "GET", f"/api/v1/domains/{domain}/dkim"), server.nodes * 2))
    assert first == [first[0]] * len(first) and first[0][0] == 200
    old, new = keys(server, "rotate", domain)
    assert states([old, new]) == ["active", "pending"] and old == first[0][1]["items"][0]
    internet.set(old["record_name"], "TXT", txt(old["record_value"]))
    for values, problem in [([], "not published"), ([old["record_value"]], "different key"),
                            ([new["record_value"][:255]], "cut short")]:
        internet.set(new["record_name"], "TXT", *map(txt, values))
        checked = keys(server, "check", domain)
        assert [key["published"] for key in checked] == [True, False] and problem in checked[1]["problem"]
        assert states(checked) == ["active", "pending"]
    assert selector_in_use(internet, server, receiver) == old["selector"]

    # The line that the command prints is fit for a zone file.
    line = server.command("domain", "dkim", "list", domain).stdout.splitlines()[-1]
    name, _, strings = line.partition(". IN TXT ")
    internet.set(name, "TXT", strings)
    mail.wait_for(lambda: states(keys(server, "list", domain)) == ["retired", "active"], "the activation")
    assert selector_in_use(internet, server, receiver) == new["selector"]
    retired, active = keys(server, "list", domain)
    assert retired["removable_ms"] >= active["created_ms"] + 7 * 24 * 3600 * 1000
    assert keys(server, "remove", domain, old["selector"]) == [active]
    server.stop()


def test_a_check_activates_at_once_but_not_after_a_failed_look_up(internet):
    server = internet.server(count=1)
    keys(server, "list", server.domain)
    _, new = keys(server, "rotate", server.domain, "--algorithm", "ed25519")
    zone = f"_domainkey.{server.domain}"
    with internet.batch():
        internet.zone(zone, state="bogus")
        internet.set(new["record_name"], "TXT", txt(new["record_value"]))
    assert states(keys(server, "check", server.domain)) == ["active", "pending"]
    internet.set_state(zone, "signed")
    assert states(keys(server, "check", server.domain)) == ["active", "active"]
