"""Tests that training does not spoil the filter: cross-validation, abstention, authenticated senders,
and learning from imports.
"""

import json
import random

import pytest

import mail
from backups import append
from clock import Clock
from conftest import needs
from nodes import Node
from tenants import Tenant
from test_filter import CONFIG, ask, run, until
from test_filter_bayes import NEWS, OFFICE, PHISHING, classify, expect, junked, store
from test_filter_defaults import key, names, places, report, results, send, start  # noqa: F401 (fixtures)

pytestmark = pytest.mark.tier("full", "any_driver", "slow")

HTML = "MIME-Version: 1.0\r\nContent-Type: text/html\r\n"
# The phishing imitates receipts, and the training has no genuine one.
IMITATED = "Thank you for your order. View your account"
GOODS = "lamp kettle socks ladder pencil blanket candle teapot basket mirror pillow spade".split()


def text(kind, number):
    words = {"phishing": PHISHING, "news": NEWS, "office": OFFICE, "receipt": GOODS}[kind]
    body = " ".join(random.Random(f"{kind}{number}").choices(words, k=20))
    if kind in ("phishing", "receipt"):
        return f'<table width="600"><tr><td style="font-family:Arial">{IMITATED} {body}</td></tr></table>'
    return f"<p>{body}</p>" if kind == "news" else body


def letter(kind, number, extra=""):
    return (f"{extra}From: <info@{kind}{number % 50}.test>\r\nTo: <a@example.org>\r\nSubject: Notice\r\n"
            f"Date: Fri, 18 Dec 2026 10:00:00 +0000\r\nMessage-ID: <{number}@mail.test>\r\n"
            f"{'' if kind == 'office' else HTML}\r\n{text(kind, number)}\r\n").encode()


def write(folder, kind, numbers, flags="S", extra=""):
    """Adds messages to a Maildir, and returns their paths."""
    for part in ("cur", "new", "tmp"):
        (folder / part).mkdir(parents=True, exist_ok=True)
    paths = [folder / "cur" / f"{kind}{number}:2,{flags}" for number in numbers]
    for path, number in zip(paths, numbers):
        path.write_bytes(letter(kind, number, extra))
    return paths


def migrate(node, person, folder):
    node.command("import", "maildir", str(folder), "--account", person["address"])


@pytest.mark.parametrize("spam, letters, news", [(300, 200, 100), (1500, 150, 50), (200, 1000, 100)])
def test_the_classifier_abstains_on_a_kind_of_ham_that_it_lacks(tmp_path, spam, letters, news):
    ham = write(tmp_path, "office", range(letters)) + write(tmp_path, "news", range(news))
    said = json.loads(run("filter", "learn", "--json", "--state", tmp_path,
                          "--spam", *write(tmp_path, "phishing", range(spam)), "--ham", *ham))
    for extra, reason in (("", "could score the same"), ("DKIM-Signature: v=1\r\n", "no ham of this kind")):
        for line in classify(tmp_path, write(tmp_path, "receipt", range(20), extra=extra)):
            assert line["spam_probability"] > 0.75 and line["verdict"] == "good"
            assert reason in next(stage["says"] for stage in line["stages"] if stage["name"] == "bayes")
    assert junked(tmp_path, write(tmp_path, "phishing", range(5000, 5020))) == 20
    assert said["tested_ham"] == {"messages": len(ham), "as_spam": 0, "abstained": 0}


@needs("gcc")
def test_reports_condemn_neither_receipts_nor_a_sender_with_a_history(tmp_path, names):  # noqa: F811
    clock = Clock(tmp_path)
    node = start(tmp_path, names, "greylist = false", accounts=13, environment=clock.environment)
    try:
        for index, person in enumerate(node.accounts[:12]):
            for kind, count, keyword in (("phishing", 300, "$Junk"), ("office", 200, "$NotJunk"), ("news", 96, "$NotJunk")):
                store(node, person, [letter(kind, number) for number in range(index, count, 12)], keyword)
        expect(node, 300, 296)
        assert "0 of 296 ham of unknown senders" in node.command("status").stdout
        # The first has a model of its own, and the second has none.
        people = node.accounts[11:]

        def deliver(sender, body, **options):
            return send(node, people, sender, body, extra=HTML, **options)

        for sender in ("info@shop.test", "info@school.test"):
            assert places(node, deliver(sender, text("receipt", sender))) == ["inbox"] * 2
        assert places(node, deliver("info@school.test", text("phishing", 1000))) == ["junk"] * 2
        assert places(node, deliver("info@phish.test", text("phishing", 1001), author="info@school.test")) == ["junk"] * 2
        # Authentication earns no leniency. Three days of mail without complaints do.
        assert places(node, deliver("info@company.test", text("phishing", 1002))) == ["junk"] * 2
        for number in range(10):
            assert places(node, send(node, people, "info@company.test", text("office", 1000 + number))) == ["inbox"] * 2
        # A report is replicated at once, and with it the events before it.
        store(node, people[0], [letter("office", 1010)], "$NotJunk")
        expect(node, 300, 297)
        clock.advance(3.1)
        first = deliver("info@company.test", text("phishing", 1003))
        assert places(node, first) == ["inbox"] * 2, results(node, first)
        assert "good history" in results(node, first)["bayes"]["description"]
        report(node, people[1:], first)
        expect(node, 301, 297)
        assert places(node, deliver("info@company.test", text("phishing", 1004))) == ["junk"] * 2
    finally:
        node.stop()


def test_a_migrated_site_starts_trained_until_the_account_is_erased(new_server, tmp_path):
    node, folder = new_server(accounts=2, config=CONFIG), tmp_path / "Maildir"
    person = node.accounts[1]
    write(folder, "office", range(150))
    write(folder / ".Newsletters", "news", range(60))
    write(folder / ".Spam", "phishing", range(205), flags="")
    # None of the following is learned, and neither is the server's own verdict.
    for number, name in enumerate((".Trash", ".Sent", ".Drafts", ".Old.Trash")):
        write(folder / name, "receipt", [number])
    write(folder, "receipt", [10], flags="")
    write(folder, "receipt", [11], flags="ST")
    write(folder, "receipt", [12], extra="X-Spam-Flag: YES\r\n")
    ask(node, "PATCH", f"/accounts/{person['username']}/filter", {"deny": ["*@bad.test"]})
    with mail.smtp(node) as client:
        client.sendmail("info@bad.test", [person["address"]], letter("receipt", 13))
    migrate(node, person, folder)
    expect(node, 205, 210)
    status = ask(node, "GET", "/status")["classifier"]
    assert status["ready_for_html"] and status["tested_spam"]["as_spam"] > 190 and status["tested_ham"]["as_spam"] == 0
    node.command("erase", "account", person["address"], "--confirm", person["address"], "--no-wait")
    expect(node, 0, 0)


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_an_imap_import_trains_every_node_until_the_account_is_erased(new_server, tmp_path_factory):
    old = Node(tmp_path_factory.mktemp("old"), accounts=1, shards=1).start()
    try:
        server, source = new_server(accounts=2, shards=1, config=CONFIG + f'[egress]\nca = "{old.ca}"\n'), old.accounts[0]
        for folder, kind, count, flags in (("INBOX", "office", 30, r"(\Seen)"), ("INBOX", "news", 2, None),
                                           ("Junk", "phishing", 27, None), ("Trash", "receipt", 3, r"(\Seen)")):
            append(old, source, folder, *(letter(kind, number) for number in range(count)), flags=flags)
        address = server.accounts[1]["address"]
        for spam in (27, 28):
            server.command("import", "imap", "--host", "localhost", "--port", str(old.address("imaps")[1]), "--account", address,
                           "--login", source["username"], "--password-stdin", "--wait", input=source["password"])
            expect(server, spam, 30)
            append(old, source, "Junk", letter("phishing", spam))
    finally:
        old.stop()
    server.command("erase", "account", address, "--confirm", address, "--no-wait")
    expect(server, 0, 0)


def test_one_of_several_customers_gets_only_its_share_by_importing(new_server, tmp_path):
    node, folder = new_server(accounts=1, config=CONFIG), tmp_path / "Maildir"
    write(folder, "phishing", range(210))
    write(folder / ".Junk", "receipt", range(210))
    node.command("import", "dovecot", str(folder), "--new-uids", "--account", Tenant(node).ann["address"])
    expect(node, 25, 25)
    assert not ask(node, "GET", "/status")["classifier"]["ready"]


def test_imports_are_not_learned_if_sampling_is_off(new_server, tmp_path):
    node, folder = new_server(accounts=1, config=CONFIG + "learn_ham = false\n"), tmp_path / "Maildir"
    write(folder, "office", range(3))
    write(folder / ".Junk", "phishing", range(3))
    migrate(node, node.accounts[0], folder)

    def runs():
        return sum(job["runs"] for job in ask(node, "GET", "/status/jobs")["items"] if job["name"] == "bayes-imported-mail")

    before = runs()
    assert until(lambda: runs() >= before + 3 * len(node.nodes), 60)
    store(node, node.accounts[0], [letter("phishing", 9)], "$Junk")
    expect(node, 1, 0)
