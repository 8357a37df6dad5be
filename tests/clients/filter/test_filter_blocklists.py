"""The weights of DNS blocklists, refused queries and the majority vote."""

import pathlib
import re

import pytest

import test_relay
from api import metrics
from mail import wait_for
from nodes import Node
from test_filter_defaults import BALANCER, places, results, send, trace, unique_text
from test_filter_policies import SPAM, policy
from zones import Zones

pytestmark = pytest.mark.tier("default", "any_driver")

GUIDE = (pathlib.Path(__file__).parents[3] / "docs/guides/filter.md").read_text()
ZEN, SPAMCOP, PSBL, DBL = "zen.spamhaus.org", "bl.spamcop.net", "psbl.surriel.com", "dbl.spamhaus.org"
KEY = "k" * 26
CLIENTS = [(2, ZEN, "0.0.2"), (2, ZEN, "0.0.11"), (3, ZEN, "0.0.10"), (3, SPAMCOP, "0.0.2"), (3, PSBL, "0.0.2"),
           (4, SPAMCOP, "0.0.2"), (5, ZEN, "255.255.254"), (5, SPAMCOP, "0.0.2"), (6, SPAMCOP, "0.0.99"),
           (2, f"{KEY}.zen.dq.spamhaus.net", "0.0.2")]
LINKS = [("bad.test", DBL, "0.1.2"), ("hacked.test", DBL, "0.1.102"), ("bits.test", "multi.surbl.org", "0.0.136"),
         ("any.test", "multi.uribl.com", "0.0.1"), ("9.2.0.192", DBL, "0.1.255"), ("9.2.0.192", "multi.surbl.org", "0.0.64")]


@pytest.fixture(scope="module")
def names():
    records = ['sender.test. 60 IN TXT "v=spf1 ip4:192.0.2.0/24 -all"', "sender.test. 60 IN MX 10 mail.sender.test."]
    for client in range(1, 7):
        records += [f"{client}.2.0.192.in-addr.arpa. 60 IN PTR mail.sender.test.", f"mail.sender.test. 60 IN A 192.0.2.{client}"]
    records += [f"{client}.2.0.192.{zone}. 60 IN A 127.{code}" for client, zone, code in CLIENTS]
    records += [f"{name}.{zone}. 60 IN A 127.{code}" for name, zone, code in LINKS]
    with Zones("\n".join(records)) as zones:
        zones.silent.add("dead.test.")
        yield zones


def settings(names, more=""):
    return f'proxy_from = ["{BALANCER}"]\n[filter]\ngreylist = false\ndns = ["127.0.0.1:{names.port}"]\n{more}\n'


@pytest.fixture(scope="module")
def node(tmp_path_factory, names):
    made = Node(tmp_path_factory.mktemp("blocklists"), config=settings(names)).start()
    yield made
    made.stop()


def scan(node, client, *links):
    """Returns the place of a message, the scores of both stages, and their descriptions."""
    text = unique_text() + "".join(f" http://{link}/" for link in links)
    subject = send(node, node.accounts[1:2], "a@sender.test", text, f"192.0.2.{client}")
    found = [results(node, subject).get(stage, {}) for stage in ("dnsbl", "uribl")]
    return places(node, subject)[0], [one.get("score", 0) for one in found], " ".join(one.get("description", "") for one in found)


@pytest.mark.parametrize("client, links, place, scores, shown", [
    (2, ["bad.test"], "junk", [6, 6.5], [f"{ZEN} [127.0.0.2: 6]", f"{ZEN} [127.0.0.11: 0]", f"bad.test is listed in {DBL}"]),
    (3, [], "junk", [8.5, 0], [ZEN, SPAMCOP, PSBL]),
    (4, ["hacked.test"], "inbox", [2.5, 2], [SPAMCOP, "hacked.test"]),
    (1, ["hacked.test", "bad.test", "bits.test"], "junk", [0, 12], ["hacked.test", "bad.test", "bits.test"]),
])
def test_the_default_weights(node, client, links, place, scores, shown):
    *found, text = scan(node, client, *links)
    assert found == [place, scores] and all(part in text for part in shown), text


def test_a_refusal_counts_nothing_and_is_reported(node):
    # A sender cannot raise the alert by linking to an IP address.
    assert scan(node, 1, "192.0.2.9")[1] == [0, 4.5]
    _, scores, text = scan(node, 5, "any.test")
    assert scores == [2.5, 0] and f"{ZEN} refused the query with 127.255.255.254" in text
    status = node.command("filter", "status").stdout
    assert ZEN in status and "multi.uribl.com" in status and DBL not in status
    assert metrics(node)[f'estafette_filter_blocklist_refusals_total{{list="{ZEN}"}}'] == 1
    assert "a DNS blocklist refuses queries" in node.whole_log()


def test_a_correspondent_gets_a_bounded_credit_and_only_if_authenticated(new_server, names):
    friend, plain = "friend@sender.test", "friend@plain.test"
    relay = test_relay.Relay()
    node = new_server(config=settings(names) + test_relay.settings(relay.port))
    writer = test_relay.send(node, [plain, friend])

    def outcome(sender, text="", client=1, author=None):
        """Returns the place of a message, and the points by which its score is below the sum of its stages."""
        subject = send(node, [writer], sender, f"{unique_text()} {text}", f"192.0.2.{client}", author=author)
        found = trace(node, subject)
        total = sum(result.get("score") or 0 for result in found["results"])
        return places(node, subject)[0], round(total - found["recipients"][0]["verdict"]["score"], 1)

    wait_for(lambda: outcome(friend) == ("inbox", 3), "the auto-allowlist")
    relay.close()
    listed = "http://bad.test/ http://bits.test/"
    assert outcome("stranger@sender.test", listed, author=plain) == ("junk", 0)
    assert outcome("stranger@sender.test", author=plain)[1] == outcome(plain)[1] == 0
    # The mailbox of an authenticated correspondent may be hijacked.
    assert outcome(friend, listed) == ("junk", 0)
    assert outcome(friend, SPAM.replace("\n", " ")) == ("junk", 3)
    # The lists give this client 8.5 points.
    assert [outcome(sender, client=3) for sender in (friend, "stranger@sender.test")] == [("inbox", 3), ("junk", 0)]
    assert "the recipient has written to the sender before" in node.command("trace", friend).stdout
    policy(node, writer, stages={"auto_allowlist": False})
    assert outcome(friend, client=3) == ("junk", 0)


def test_the_weights_in_the_guide(new_server, names):
    node = new_server(config=settings(names, re.search(r"^blocklist_weights = .*?^]", GUIDE, re.S | re.M)[0]))
    assert scan(node, 3, "bits.test")[1] == [7 + 1 + 2, 3]
    assert "refused the query with 127.0.0.99" in scan(node, 6)[2]


def test_the_majority_vote(new_server, names):
    node = new_server(config=settings(names, "blocklist_majority = true"))
    _, scores, text = scan(node, 2, "bad.test", "bits.test")
    assert scores == [0, 0] and ZEN in text and "1 of 3" in text
    assert [scan(node, client)[1][0] for client in (3, 5)] == [4, 0]


def test_a_dead_list_hides_no_listing_and_an_access_key_stays_secret(new_server, names):
    node = new_server(config=settings(names, f'dnsbl = ["dead.test", "{KEY}.zen.dq.spamhaus.net"]'))
    _, scores, text = scan(node, 2)
    assert scores == [6, 0] and "dead.test did not respond" in text and KEY not in text
