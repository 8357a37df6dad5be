"""Tests the history of senders: a user's moves, kept mail, the site's reputation, forged mail of domains that
always authenticate, and floods of first-time senders.
"""

import os
import urllib.parse

import pytest

import mail
import test_relay
from clock import Clock
from conftest import needs
from jmap import Jmap
from mail import wait_for
from nodes import Node, Server
from tenants import Tenant
from test_filter import ask, await_directory
from test_filter_defaults import BALANCER, OUTSIDE, places, results, send, trace, unique_text
from test_filter_policies import SPAM, policy
from test_filter_senders import key  # noqa: F401 (fixture)
from zones import Zones

pytestmark = pytest.mark.tier("full", "any_driver", "five_nodes")

ELSEWHERE = "198.51.100.7"
FORMS = [f"form{number}.test" for number in range(200)]
SPAM_TEXT = SPAM.replace("\n", " ")
ZONE = """
gmail.com.              60 IN TXT "v=spf1 ip4:192.0.2.0/24 ~all"
_dmarc.gmail.com.       60 IN TXT "v=DMARC1; p=none"
_dmarc.offers.test.     60 IN TXT "v=DMARC1; p=none"
listed.test.uribl.test. 60 IN A 127.0.0.2
1.2.0.192.in-addr.arpa. 60 IN PTR mail.sender.test.
mail.sender.test.       60 IN A 192.0.2.1
7.100.51.198.in-addr.arpa. 60 IN PTR out.sender.test.
out.sender.test.        60 IN A 198.51.100.7
"""


@pytest.fixture(scope="module")
def names(key):  # noqa: F811
    domains = ["offers.test", "shop.test", "other.test", "list.test", "firm.test", "mixed.test", *FORMS]
    records = [f'{name}. 60 IN TXT "v=spf1 ip4:192.0.2.0/24 ~all"' for name in domains]
    records += [f"{name}. 60 IN MX 10 mx.test." for name in [*domains, "gmail.com", "plain.test"]]
    record = f"v=DKIM1; k=rsa; p={key[1]}"
    records.append("key._domainkey.shop.test. 60 IN TXT " + " ".join(f'"{record[at:at + 200]}"' for at in range(0, len(record), 200)))
    with Zones(ZONE + "\n".join(records)) as zones:
        yield zones


def settings(names, more="greylist = false"):
    return f'proxy_from = ["{BALANCER}"]\n[filter]\ndns = ["127.0.0.1:{names.port}"]\ndnsbl = []\nuribl = ["uribl.test"]\n{more}\n'


@pytest.fixture(scope="module")
def server(tmp_path_factory, names):
    made = Server(tmp_path_factory.mktemp("history"), accounts=16, shards=2, config=settings(names)).start()
    yield made
    made.stop()


def place(server, person, sender, text="", **options):
    return places(server, send(server, [person], sender, f"{unique_text()} {text}", **options))[0]


def move(server, person, subject, source, target):
    with mail.imap(server, person) as client:
        client.select(source)
        (uid,) = client.uid("SEARCH", "SUBJECT", f'"{subject}"')[1][0].split()
        assert client.uid("MOVE", uid, target)[0] == "OK"


def decisions(server, person):
    items = ask(server, "GET", f"/accounts/{person['username']}/filter/senders")["items"]
    return {item["sender"]: item["decision"] for item in items}


def decide(server, person, sender, target, name=None, text="", whole=None, **options):
    """Delivers a message, moves it to `target`, and waits until the move has decided for the sender `name`."""
    subject = send(server, [person], sender, whole or f"{unique_text()} {text}", **options)
    move(server, person, subject, "INBOX" if target == "Junk" else "Junk", target)
    wait_for(lambda: decisions(server, person).get(name or sender) == target.lower(), "the decision")


def header(server, person, subject, name):
    with mail.imap(server, person) as client:
        bodies = mail.bodies(client) + mail.bodies(client, "Junk")
    (body,) = (body.decode() for body in bodies if f"Subject: {subject}".encode() in body)
    return next((line.split(": ", 1)[1] for line in body.split("\r\n") if line.startswith(f"{name}:")), None)


def test_the_move_of_a_member_decides_for_the_team_and_that_of_a_guest_does_not(server):
    tenant = Tenant(server)
    team = tenant.create("info", kind="team", members=[tenant.ann["address"]])
    server.command("account", "acl", "set", team["address"], tenant.bob["address"], "lrswikxte")
    await_directory(server)
    inbox, junk = (f'"Other Users/{team["address"]}/{name}"' for name in ("INBOX", "Junk"))
    for person, sender in [(tenant.bob, "guest@offers.test"), (tenant.ann, "imap@offers.test")]:
        move(server, person, send(server, [team], sender, unique_text()), inbox, junk)
    send(server, [team], "jmap@offers.test", unique_text())
    client = Jmap(server, tenant.ann)
    client.id = client.shared()[team["address"]]["id"]
    (email,) = client("Email/query", filter={"inMailbox": client.mailbox("inbox")})["ids"]
    assert client.update("Email", email, {"mailboxIds": {client.mailbox("junk"): True}}) is None
    wait_for(lambda: decisions(server, team) == {"imap@offers.test": "junk", "jmap@offers.test": "junk"}, "the decisions")
    assert decisions(server, tenant.ann) == {}


def test_one_move_into_junk_decides_for_that_user_until_it_is_undone(server, account):
    other = server.accounts[0]
    decide(server, account, "news@offers.test", "Junk")
    assert places(server, send(server, [account, other], "news@offers.test", unique_text())) == ["junk", "inbox"]
    assert place(server, account, "orders@offers.test") == "inbox"
    assert "has moved mail of this sender into Junk" in server.command("trace", account["address"]).stdout
    # The move chose Junk, so the mail is neither discarded nor refused.
    policy(server, account, mode="delete")
    assert place(server, account, "news@offers.test") == "junk"
    assert "news@offers.test" in server.command("filter", "sender", "list", account["address"]).stdout
    server.command("filter", "sender", "undo", account["address"], "News@Offers.test")
    assert decisions(server, account) == {}
    assert place(server, account, "news@offers.test") == "inbox"
    again = server.command("filter", "sender", "undo", account["address"], "news@offers.test", check=False)
    assert again.returncode != 0 and "no decision" in again.stderr


def test_one_rescue_decides_but_not_against_a_listed_link_or_for_a_forger(server, account):
    decide(server, account, "billing@shop.test", "INBOX", text=SPAM_TEXT)
    assert place(server, account, "billing@shop.test", SPAM_TEXT) == "inbox"
    assert place(server, server.accounts[0], "billing@shop.test", SPAM_TEXT) == "junk"
    assert place(server, account, "billing@shop.test", f"{SPAM_TEXT} http://listed.test/") == "junk"
    assert place(server, account, "billing@shop.test", SPAM_TEXT, client=ELSEWHERE) == "junk"
    assert place(server, account, "x@other.test", SPAM_TEXT, author="billing@shop.test") == "junk"
    policy(server, account, deny=["billing@shop.test"])
    assert place(server, account, "billing@shop.test") == "junk"
    server.command("filter", "reset", account["address"])
    assert decisions(server, account) == {}


def test_only_spam_that_is_kept_is_a_rescue(server, account):
    trace(server, send(server, [account], "passed@shop.test", unique_text()))
    discarded = send(server, [account], "discarded@shop.test", f"{unique_text()} {SPAM_TEXT}")
    with mail.imap(server, account) as client:
        client.create('"Deleted Items"')
        client.select("INBOX")
        client.store("1:*", "+FLAGS", "$NotJunk")
    move(server, account, discarded, "Junk", '"Deleted Items"')
    decide(server, account, "kept@shop.test", "INBOX", text=SPAM_TEXT)
    assert decisions(server, account) == {"kept@shop.test": "inbox"}


def test_the_target_of_an_alias_does_not_enter_the_history_of_its_senders(new_server, names):
    relay = test_relay.Relay()
    server = new_server(config=settings(names) + test_relay.settings(relay.port))
    alias = "away@" + server.accounts[0]["address"].split("@")[1]
    server.command("alias", "create", alias, "private@shop.test")
    writer = test_relay.send(server, [alias, "friend@shop.test"])

    def total(sender):
        return trace(server, send(server, [writer], sender, unique_text()))["recipients"][0]["verdict"]["score"]

    wait_for(lambda: "private@shop.test" in str(relay.messages) and total("friend@shop.test") == -3, "the correspondent")
    relay.close()
    assert total("private@shop.test") == 0


def test_a_move_counts_only_for_the_identity_that_authenticated(server, account):
    forged = send(server, [account], "ann@shop.test", unique_text(), ELSEWHERE, extra="X-Authenticated-Domain: shop.test\r\n")
    move(server, account, forged, "INBOX", "Junk")
    with mail.imap(server, account) as client:
        client.append("INBOX", None, None, b"X-Authenticated-Domain: shop.test\r\nFrom: ann@shop.test\r\nSubject: Upload\r\n\r\nx\r\n")
    move(server, account, "Upload", "INBOX", "Junk")
    name = "ann@shop.test via other.test"
    decide(server, account, "x@other.test", "Junk", name, author="ann@shop.test")
    assert decisions(server, account) == {name: "junk"}
    assert place(server, account, "y@other.test", author="ann@shop.test") == "junk"
    assert place(server, account, "ann@shop.test") == "inbox"
    ask(server, "DELETE", f"/accounts/{account['username']}/filter/senders/{urllib.parse.quote(name)}")
    assert decisions(server, account) == {}


def test_a_decision_applies_behind_an_alias_to_large_mail_and_after_a_shard_move(server, account, key):  # noqa: F811
    signed = {"client": ELSEWHERE, "sign": ("shop.test", key[0])}
    decide(server, account, "news@shop.test", "Junk", **signed)
    shard = ask(server, "GET", f"/accounts/{account['username']}")["shard"]
    server.command("cluster", "migrate", account["address"], "--to", "2" if shard == 1 else "1")
    large = "\r\n".join(unique_text() for _ in range(12_000))
    assert place(server, account, "news@shop.test", large, **signed) == "junk"
    alias = {"address": "team@" + account["address"].split("@")[1]}
    server.command("alias", "create", alias["address"], account["address"], server.accounts[0]["address"])
    subject = send(server, [alias], "news@shop.test", unique_text(), **signed)
    assert [header(server, one, subject, "X-Spam-Flag") for one in (account, server.accounts[0])] == ["YES", None]


def test_a_decision_follows_a_rename(server):
    tenant = Tenant(server)
    decide(server, tenant.ann, "news@offers.test", "Junk")
    server.command("domain", "rename", tenant.name, f"new-{tenant.name}")
    await_directory(server)
    assert place(server, {"address": tenant.ann["address"].replace("@", "@new-")}, "news@offers.test") == "junk"


def test_a_rescue_sends_no_spam_to_the_bcc_list(new_server, names):
    relay = test_relay.Relay()
    server = new_server(config=settings(names) + test_relay.settings(relay.port))
    person = server.accounts[1]
    decide(server, person, "billing@shop.test", "INBOX", text=SPAM_TEXT)
    server.command("account", "bcc", person["address"], "o@outside.test")
    spam, ham = (send(server, [person], "billing@shop.test", text) for text in (SPAM_TEXT, unique_text()))
    wait_for(lambda: ham in str(relay.messages), "the copy of the ham")
    relay.close()
    assert spam not in str(relay.messages) and header(server, person, spam, "X-Spam-Flag") is None


def test_at_a_shared_domain_the_reputation_belongs_to_the_address(new_server, names):
    server = new_server(accounts=5, config=settings(names, ""))
    for number, person in enumerate(server.accounts[:3]):
        for sender in (f"user{number}@gmail.com", "spammer@gmail.com"):
            decide(server, person, sender, "Junk")

    def is_greylisted(sender):
        try:
            return not send(server, server.accounts[3:4], sender, unique_text())
        except OSError as refusal:
            return "Greylisted" in str(refusal)

    wait_for(lambda: is_greylisted("spammer@gmail.com"), "the bad reputation")
    assert not is_greylisted("joe@gmail.com") and not is_greylisted("user0@gmail.com")


def test_unauthenticated_mail_of_a_mail_provider_is_forged(server, account, names, key):  # noqa: F811
    def outcome(sender, client, **options):
        subject = send(server, [account], sender, unique_text(), client, author="joe@gmail.com", **options)
        warning = header(server, account, subject, "X-Impersonation") or ""
        return places(server, subject)[0], results(server, subject).get("forged", {}).get("score"), warning.split(";")[0]

    assert outcome("joe@gmail.com", OUTSIDE) == ("inbox", None, "")
    assert outcome("joe@gmail.com", ELSEWHERE) == ("junk", 6, "forged")
    names.silent.add("slow.test.")
    assert outcome("joe@gmail.com", ELSEWHERE, sign=("slow.test", key[0]))[1:] == (6, "forged")
    assert outcome("form@other.test", OUTSIDE) == ("inbox", 4, "forged")
    assert outcome("talk-bounces@list.test", OUTSIDE, extra="List-Id: <talk.list.test>\r\n") == ("inbox", 1.5, "")


@pytest.mark.tier("full", "any_driver")
@needs("gcc")
def test_a_history_is_earned_over_time(tmp_path, names):
    clock = Clock(tmp_path)
    node = Node(tmp_path, config=settings(names), environment=clock.environment).start()
    reader, other = node.accounts[:2]

    def scores(person, sender, text="", **options):
        subject = send(node, [person], sender, f"{unique_text()} {text}", **options)
        found = {stage: result.get("score") for stage, result in results(node, subject).items()}
        return found | {"total": trace(node, subject)["recipients"][0]["verdict"]["score"]}

    def rows():
        return [line for line in node.command("store", "dump", "--account", reader["address"]).stdout.splitlines() if "Senders" in line]

    try:
        for domain in ("firm.test", "mixed.test"):
            for _ in range(52):
                send(node, [other], f"a@{domain}", unique_text())
        for _ in range(2):
            assert "forged" not in scores(other, "printer@mixed.test", client=ELSEWHERE)
        # Authentication alone earns nothing.
        assert scores(other, "a@firm.test")["total"] == 0
        for day in (1, 2, 3):
            before = rows()
            assert scores(reader, "news@shop.test")["total"] == 0
            wait_for(lambda before=before: rows() != before, "the sample")
            with mail.imap(node, reader) as client:
                client.select("INBOX")
                client.store("1:*", "+FLAGS", r"\Seen")
            clock.advance(day + 0.1)
        assert [scores(person, "news@shop.test")["total"] for person in (reader, other)] == [-2, 0]
        assert scores(reader, "a@firm.test")["reputation"] == -2
        assert "reputation" not in scores(reader, "a@firm.test", "http://listed.test/")
        assert "reputation" not in scores(reader, "a@firm.test", author="ann@plain.test")
        # Nor does the good name of a mailing service shield its authors from reports.
        text = unique_text()
        for number, person in enumerate(node.accounts[:2]):
            decide(node, person, "a@firm.test", "Junk", f"spam{number}@plain.test via firm.test", whole=text, author=f"spam{number}@plain.test")
        wait_for(lambda: places(node, send(node, node.accounts[2:3], "a@firm.test", text, author="new@plain.test")) == ["junk"], "the reports")
        assert scores(reader, "a@firm.test", client=ELSEWHERE)["forged"] == 6
        assert "forged" not in scores(reader, "printer@mixed.test", client=ELSEWHERE)
    finally:
        node.stop()


def test_an_import_seeds_the_history(new_server, names, tmp_path):
    server = new_server(config=settings(names))
    person, other = server.accounts[1:3]
    letters = [("", "news@firm.test", "x@y.test")] * 20 + [("", "joe@gmail.com", "x@y.test")] * 2 + [(".Sent", person["address"], "Ann <ann@shop.test>")]
    for number, (folder, author, to) in enumerate(letters):
        for part in ("cur", "new", "tmp"):
            (tmp_path / "Maildir" / folder / part).mkdir(parents=True, exist_ok=True)
        path = tmp_path / "Maildir" / folder / "cur" / f"1700000000.{number}:2,S"
        path.write_text(f"From: <{author}>\nTo: {to}\nSubject: {number}\n\n{unique_text()}\n")
        os.utime(path, (1_700_000_000, 1_700_000_000))
    server.command("import", "maildir", str(tmp_path / "Maildir"), "--account", person["address"])

    def total(person, sender):
        return trace(server, send(server, [person], sender, unique_text()))["recipients"][0]["verdict"]["score"]

    wait_for(lambda: total(person, "news@firm.test") == -4, "both histories")
    assert [total(person, sender) for sender in ("joe@gmail.com", "ann@shop.test", "bob@shop.test")] == [-2, -3, 0]
    assert [total(other, sender) for sender in ("news@firm.test", "joe@gmail.com")] == [-2, 0]


def test_a_flood_of_first_time_senders_goes_to_junk_and_the_owner_is_told_once(server, account):
    helpdesk = server.accounts[-1]
    policy(server, helpdesk, stages={"flood": False})
    decide(server, account, "bank@firm.test", "INBOX", text=SPAM_TEXT)
    for number, domain in enumerate(FORMS):
        send(server.nodes[number % len(server.nodes)], [account, helpdesk], f"confirm@{domain}", unique_text())
    assert [place(server, account, sender) for sender in ("bank@firm.test", "someone@gmail.com")] == ["inbox"] * 2

    def counts(person):
        with mail.imap(server, person) as client:
            inbox = mail.bodies(client)
        return sum(b"<confirm@" in body for body in inbox), sum(b"is being flooded" in body for body in inbox)

    wait_for(lambda: counts(account)[1], "the notice")
    confirmations, notices = counts(account)
    assert 25 <= confirmations <= 30 + 5 * len(server.nodes) and notices == 1
    assert counts(helpdesk) == (200, 0)


@pytest.mark.tier("full", "any_driver")
def test_the_correspondents_of_the_former_format_are_carried_over(tmp_path, names):
    relay = test_relay.Relay()
    node = Node(tmp_path, config=settings(names) + test_relay.settings(relay.port) + "[cluster]\nmax_format = 3\n").start()
    try:
        writer = test_relay.send(node, ["friend@shop.test"])

        def total():
            return trace(node, send(node, [writer], "friend@shop.test", unique_text()))["recipients"][0]["verdict"]["score"]

        def has_history():
            return "Senders" in node.command("store", "dump", "--account", writer["address"]).stdout

        wait_for(lambda: total() == -3, "the correspondent")
        move(node, writer, send(node, [writer], "news@offers.test", unique_text()), "INBOX", "Junk")
        assert decisions(node, writer) == {} and not has_history()
        node.stop()
        node.config_file.write_text(node.config_file.read_text().replace("max_format = 3", ""))
        node.start()
        wait_for(lambda: total() == -3 and has_history(), "the new history")
    finally:
        relay.close()
        node.stop()
