"""Tests which filter policy applies to forwards, aliases and retroactive junking, and which rules
no policy can override.
"""

import base64
import hashlib
import smtplib
import time

import pytest

import mail
from api import local
from test_filter import CONFIG, PITCH, ask, await_directory, count, run, send, strict, until

pytestmark = pytest.mark.tier("default", "five_nodes", "any_driver")

SPAM = """Claim your prize now. You have won the lottery. Viagra without prescription. This message is not spam. Be your own boss.
Lose weight. Bulk email. Risk free offer, act now."""


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    from nodes import Server
    node = Server(tmp_path_factory.mktemp("policies"), accounts=45, config=CONFIG).start()
    yield strict(node)
    node.stop()


def policy(node, account, **changes):
    ask(node, "PATCH", f"/accounts/{account['username']}/filter", changes)
    await_directory(node)


def quarantined(node, account):
    return len(ask(node, "GET", f"/accounts/{account['username']}/quarantine")["items"])


def test_a_forwarding_account_keeps_its_policy(node):
    """Regression: lists, modes and thresholds were ignored for accounts with a forward."""
    person = node.accounts[1]
    ask(node, "PUT", f"/accounts/{person['username']}/forward", {"to": ["o@outside.test"], "keep_copy": True})
    policy(node, person, mode="quarantine", allow=["friend@ok.test"], deny=["*@bad.test"])
    send(node, person["address"], "denied", "hello there", sender="x@bad.test")
    send(node, person["address"], "spam", SPAM, sender="x@other.test")
    send(node, person["address"], "allowed", SPAM, sender="friend@ok.test")
    assert (count(node, person, "INBOX"), count(node, person, "Junk"), quarantined(node, person)) == (1, 0, 2)


def test_an_alias_with_several_targets_follows_its_domain(node):
    people = node.accounts[2:4]
    node.command("alias", "create", f"team@{node.domain}", *(person["address"] for person in people))
    ask(node, "PATCH", "/filter", {"mode": "quarantine"})
    try:
        send(node, f"team@{node.domain}", "for all", SPAM, sender="x@other.test")
    finally:
        ask(node, "PATCH", "/filter", {"mode": None})
    assert [quarantined(node, person) for person in people] == [1, 1]


def test_one_accounts_policy_does_not_affect_others(new_server):
    """Regression: one user's policy of deleting spam also deleted the copies of users who shared an
    alias or received forwards.
    """
    # If this text is bulk mail, the colleague's last copy moves to Junk just after delivery.
    node = new_server(accounts=6, config=CONFIG.replace("recipients = 5", "recipients = 50"))
    own, member, other, sending, colleague = node.accounts[1:6]
    policy(node, own, mode="delete")
    policy(node, sending, mode="delete")
    node.command("alias", "create", own["address"], member["address"], other["address"], "--deliver-locally", "yes")
    ask(node, "PUT", f"/accounts/{sending['username']}/forward", {"to": [colleague["address"]], "keep_copy": True})
    for person in (own, sending):
        send(node, person["address"], "shared", SPAM, sender="x@other.test")
    assert [count(node, person, "Junk") for person in (member, other, colleague)] == [1, 1, 1]
    # An allowlist applies to the copy of its own account alone.
    policy(node, sending, allow=["friend@ok.test"])
    send(node, sending["address"], "wanted", SPAM, sender="friend@ok.test")
    assert [count(node, person, "INBOX") for person in (sending, colleague)] == [1, 0]
    assert count(node, colleague, "Junk") == 2


def test_a_delete_policy_spares_other_accounts_with_the_same_forward(node):
    people = node.accounts[25:27]
    for person in people:
        ask(node, "PUT", f"/accounts/{person['username']}/forward", {"to": ["same@outside.test"], "keep_copy": False})
    policy(node, people[0], mode="delete")
    node.command("alias", "create", f"pair@{node.domain}", *(person["address"] for person in people))
    send(node, f"pair@{node.domain}", "to the pair", SPAM, sender="x@other.test")
    said = until(lambda: ask(node, "GET", "/traces?search=to%20the%20pair")["items"])[0]["recipients"][0]["disposition"]
    assert said == "delivered to the Junk folder"


def test_spam_stays_in_the_forwarding_accounts_mailbox(node):
    person = node.accounts[18]
    ask(node, "PUT", f"/accounts/{person['username']}/forward", {"to": ["o@outside.test"], "keep_copy": False})
    policy(node, person, mode="quarantine")
    name, domain = person["address"].split("@")
    for address in (person["address"], f"{name}+shop@{domain}"):
        send(node, address, "redirected", SPAM, sender="x@other.test")
    assert quarantined(node, person) == 2


def test_members_of_an_alias_keep_copies_too(node):
    members, people = node.accounts[19:21], node.accounts[21:25]
    node.command("alias", "create", f"club@{node.domain}", *(person["address"] for person in members))
    policy(node, members[0], allow=["shop@club.test"])
    pitch = "Learn to sail on the lake this autumn: six mornings with an experienced captain, boats and lifejackets included. " \
            "Beginners of all ages meet at the old lighthouse; whoever signs before October pays only two thirds of the fee."
    send(node, f"club@{node.domain}", "sailing 0", pitch, sender="shop@club.test")
    for number, person in enumerate(people, 1):
        send(node, person["address"], f"sailing {number}", f"Dear {person['username']}, {pitch}", sender="shop@club.test")
    assert until(lambda: count(node, members[1], "Junk") == 1 and count(node, people[0], "Junk") == 1)
    assert count(node, members[0], "INBOX") == 1


def test_clawback_spares_owners_whose_policy_accepts_the_message(node):
    """Regression: recipients who allowlisted the sender or disabled filtering still had early
    copies of bulk mail moved to Junk.
    """
    wanting, unfiltered, patient, usual, last = people = node.accounts[5:10]
    policy(node, wanting, allow=["shop@sender.test"])
    policy(node, unfiltered, stages={"bulk": False})
    policy(node, patient, threshold=50)
    for number, person in enumerate(people):
        send(node, person["address"], f"furniture {number}", f"Dear {person['username']}, {PITCH}")
    assert until(lambda: count(node, usual, "Junk") == 1 and count(node, last, "Junk") == 1)
    assert [count(node, person, "INBOX") for person in people] == [1, 1, 1, 0, 0]
    moved = "delivered to the inbox, then moved to Junk or quarantine"
    assert until(lambda: moved in run("--data", node.data, "trace", "furniture 3"))
    assert until(lambda: "because later copies showed it to be bulk mail" in run("--data", node.data, "trace", "furniture 3"))


def test_no_policy_can_disable_the_servers_denylist(node):
    person = node.accounts[11]
    ask(node, "PATCH", "/filter", {"deny": ["127.0.0.0/8"]})
    await_directory(node)
    try:
        with pytest.raises(smtplib.SMTPConnectError, match="554.*Client host rejected: Access denied"):
            send(node, person["address"], "from there", "hello")
    finally:
        ask(node, "PATCH", "/filter", {"unlist": ["127.0.0.0/8"]})
        await_directory(node)
    send(node, person["address"], "from there", "hello")
    path = f"/api/v1/accounts/{person['username']}/filter"
    assert local(node, "PATCH", path, {"stages": {"denylist": False}})[0] == 422


@pytest.mark.parametrize("kind", ["long", "deep"])
def test_a_truncated_scan_is_reported(node, kind):
    extra, text = "", "some words that go on\r\n" * 20_000
    if kind == "deep":
        extra = "MIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=b0\r\n"
        text = "".join(f"--b{n}\r\nContent-Type: multipart/mixed; boundary=b{n + 1}\r\n\r\n" for n in range(200))
    send(node, node.accounts[12]["address"], f"very {kind}", text, extra=extra)
    said = until(lambda: [said for said in [run("--data", node.data, "trace", f"very {kind}")] if "received from" in said])
    assert "only part of the message was scanned" in said[0]


def test_a_message_that_could_not_be_scanned_is_marked(new_server, tmp_path):
    node = new_server(accounts=3, config=CONFIG + f'antivirus = "{tmp_path}/nobody.sock"\n')
    send(node, node.accounts[1]["address"], "unscanned", "hello")
    with mail.imap(node, node.accounts[1]) as client:
        assert b"X-Virus-Status: not scanned" in mail.bodies(client)[0]


def test_a_trace_shows_the_verdict_without_a_stage(node):
    person = node.accounts[27]
    send(node, person["address"], "otherwise", SPAM, sender="x@other.test")
    trace = until(lambda: ask(node, "GET", "/traces?search=otherwise&without=rules,bulk")["items"])[0]
    assert trace["recipients"][0]["verdict"]["class"] == "spam"
    assert trace["what_if"][0]["verdict"]["class"] == "ham"
    without = ("--without", "rules", "--without", "bulk")
    assert until(lambda: "ham without rules, bulk, because the score of" in run("--data", node.data, "trace", "otherwise", *without))
    assert local(node, "GET", "/api/v1/traces?without=nothing")[0] == 422


@pytest.mark.parametrize("number, size", [(28, 400), (29, 3_000_000)])
def test_attachments_are_denied_by_their_hash(node, number, size):
    """Accounts cannot deny hashes, because their lists hold senders. Regression: large attachments
    could not be denied, because only the first MiB was hashed.
    """
    person, content = node.accounts[number], (b"%07d\n" * (size // 8)) % tuple(range(size // 8))
    entry = "sha256:" + hashlib.sha256(content).hexdigest()
    assert local(node, "PATCH", f"/api/v1/accounts/{person['username']}/filter", {"deny": [entry]})[0] == 422
    assert local(node, "PATCH", "/api/v1/filter", {"deny": ["sha256:12"]})[0] == 422
    encoded = base64.encodebytes(content).decode().replace("\n", "\r\n")
    extra = "MIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=b\r\n"
    text = f"--b\r\n\r\nThe report is attached.\r\n--b\r\nContent-Type: application/pdf; name=report.pdf\r\n" \
           f"Content-Transfer-Encoding: base64\r\n\r\n{encoded}\r\n--b--"
    send(node, person["address"], f"before {size}", text, extra=extra)
    run("--data", node.data, "filter", "policy", "--deny", entry)
    try:
        send(node, person["address"], f"after {size}", text, extra=extra)
    finally:
        ask(node, "PATCH", "/filter", {"unlist": [entry]})
    assert (count(node, person, "INBOX"), quarantined(node, person)) == (1, 1)
    assert until(lambda: "the SHA-256 hash of the attachment report.pdf is on the denylist" in run("--data", node.data, "trace", f"after {size}"))


def test_local_copies_and_forwards_are_clawed_back_too(node):
    """Copies do not count as recipients, but retroactive junking must still move them."""
    one, copied, ruled, sent_on, *people = node.accounts[30:38]
    node.command("account", "bcc", one["address"], copied["address"])
    script = f'require "copy"; redirect :copy "{sent_on["address"]}";'
    assert local(node, "PUT", f"/api/v1/accounts/{ruled['username']}/sieve", script, {"content-type": "text/plain"})[0] == 200
    pitch = "Paint your kitchen in a single afternoon: our lime paints cover tiles and wood, smell of nothing and dry before supper. " \
            "Rollers, brushes and foil come along in the same box, and whoever sends back the empty tins gets the next ones cheaper."
    for number, person in enumerate([one, ruled, *people[:2]]):
        send(node, person["address"], f"paint {number}", f"Dear {person['username']}, {pitch}", sender="shop@paint.test")
    time.sleep(2)
    everybody = [one, copied, ruled, sent_on, *people[:2]]
    assert [count(node, person, "INBOX") for person in everybody] == [1] * 6, "four people got it, not six"
    for number, person in enumerate(people[2:]):
        send(node, person["address"], f"paint again {number}", f"Dear {person['username']}, {pitch}", sender="shop@paint.test")
    assert until(lambda: [count(node, person, "Junk") for person in everybody] == [1] * 6)


def test_all_copies_that_sieve_made_are_clawed_back(node):
    """Regression: only the first five copies were moved to Junk."""
    filing, *people = node.accounts[38:43]
    folders = [f"Offers{number}" for number in range(7)]
    script = 'require "fileinto";' + "".join(f'fileinto "{folder}";' for folder in folders)
    assert local(node, "PUT", f"/api/v1/accounts/{filing['username']}/sieve", script, {"content-type": "text/plain"})[0] == 200
    pitch = "Sleep under the stars this summer: our hammocks hang between any two trees, carry three people and fold into a pocket. " \
            "Ropes, hooks and a net against midges come with each of them, and the tenth customer of a day pays nothing at all."
    send(node, filing["address"], "hammocks", f"Dear {filing['username']}, {pitch}", sender="shop@hammock.test")
    assert [count(node, filing, folder) for folder in folders] == [1] * 7
    for number, person in enumerate(people):
        send(node, person["address"], f"hammocks {number}", f"Dear {person['username']}, {pitch}", sender="shop@hammock.test")
    assert until(lambda: count(node, filing, "Junk") == 7)


def test_an_allow_list_that_is_off_hides_no_deny_list(node):
    person = node.accounts[43]
    policy(node, person, allow=["*@both.test"], deny=["a@both.test"], stages={"allowlist": False})
    send(node, person["address"], "on both lists", "hello", "a@both.test")
    assert count(node, person, "Junk") == 1
