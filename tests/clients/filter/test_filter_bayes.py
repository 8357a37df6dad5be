"""Tests the Bayes classifier: readiness, ham from users' own mail, and the order of training."""

import json
import random
import statistics

import pytest

import mail
from api import metrics
from clock import Clock
from conftest import needs
from corpus import spam_assassin  # noqa: F401 (a fixture)
from test_filter import CONFIG, ask, count, run, until

pytestmark = pytest.mark.tier("default", "any_driver")

PHISHING = ("verify password suspended unusual activity confirm identity locked wallet urgent expires "
            "restore billing failed security immediately").split()
NEWS = "autumn recipes garden season collection workshop stories parcel receipt members library".split()
OFFICE = "meeting minutes agenda budget tuesday colleague draft review lunch project schedule".split()
# Phishing imitates newsletters, so both have the same markup and footer.
PAGE = ('<html><body><table width="600" cellpadding="0"><tr><td style="font-family:Arial">Dear customer, {}'
        '</td></tr><tr><td><a href="https://{}/open">View in your account</a> All rights reserved. '
        'Privacy policy. You receive this message because you have an account.</td></tr></table></body></html>')


def message(kind, number, subject="Your message", extra=""):
    """Generates a distinct message of the kind "phishing", "news" or "office"."""
    words = {"phishing": PHISHING, "news": NEWS, "office": OFFICE}[kind]
    text = " ".join(random.Random(f"{kind}{number}").choices(words, k=12)) + f" {number}"
    domain = f"{words[number % len(words)]}.test"
    subtype, body = ("plain", text) if kind == "office" else ("html", PAGE.format(text, domain))
    return (f"{extra}Subject: {subject}\r\nDate: Fri, 18 Dec 2026 10:00:00 +0000\r\n"
            f"Message-ID: <{number}@{domain}>\r\nMIME-Version: 1.0\r\nContent-Type: text/{subtype}\r\n\r\n{body}\r\n")


def received(kind, number, extra=""):
    return message(kind, number, extra=f"{extra}From: <info{number}@sender.test>\r\nTo: <a@example.org>\r\n").encode()


def files(folder, kind, numbers):
    paths = [folder / f"{kind}{number}" for number in numbers]
    for path, number in zip(paths, numbers):
        path.write_bytes(received(kind, number))
    return paths


def classify(state, paths):
    return [json.loads(line) for line in run("filter", "classify", "--json", "--state", state, *paths).splitlines()]


def junked(state, paths):
    return sum(line["verdict"] == "spam" for line in classify(state, paths))


def store(node, account, messages, flag, mailbox="INBOX"):
    """Appends messages, and then sets a flag on them."""
    with mail.imap(node, account) as client:
        for one in messages:
            client.append(mailbox, None, None, one)
        last = int(client.select(mailbox)[1][0])
        assert client.store(f"{last - len(messages) + 1}:{last}", "+FLAGS", flag)[0] == "OK"


def expect(node, spam, ham):
    """Waits until each node's classifier has these numbers of messages."""
    def learned():
        name = 'estafette_filter_bayes_training_messages{{class="{}"}}'
        return {(found[name.format("spam")], found[name.format("ham")]) for found in map(metrics, node.nodes)}

    until(lambda: learned() == {(spam, ham)}, 30)
    assert learned() == {(spam, ham)}


def test_training_on_phishing_and_office_mail_does_not_junk_newsletters(tmp_path):
    state = tmp_path / "state"
    news, phishing = (files(tmp_path, kind, range(1000, 1050)) for kind in ("news", "phishing"))

    def learn(*arguments):
        return run("filter", "learn", "--state", state, *arguments)

    said = learn("--spam", *files(tmp_path, "phishing", range(300)), "--ham", *files(tmp_path, "office", range(20)))
    assert junked(state, news) == 0
    assert "needs 200 of each" in said
    said = learn("--ham", *files(tmp_path, "office", range(20, 200)))
    assert junked(state, news) == 0 and "50 HTML ham" in said
    assert "needs" not in learn("--ham", *files(tmp_path, "news", range(50)))
    assert (junked(state, news), junked(state, phishing)) == (0, 50)


def test_the_order_of_training_does_not_matter(tmp_path):
    spam, ham = files(tmp_path, "phishing", range(30)), files(tmp_path, "news", range(30))
    run("filter", "learn", "--state", tmp_path / "together", "--spam", *spam, "--ham", *ham)
    for arguments in (["--ham", *ham[::-1]], ["--spam", *spam[10:]], ["--spam", *spam[:10]]):
        run("filter", "learn", "--state", tmp_path / "apart", *arguments)
    others = files(tmp_path, "news", range(30, 35)) + files(tmp_path, "office", range(5))
    together = classify(tmp_path / "together", others)
    assert together == classify(tmp_path / "apart", others) and together[0]["spam_probability"] > 0


def test_classify_needs_no_model(tmp_path):
    (path,) = files(tmp_path, "office", [0])
    for state in ([], ["--state", tmp_path]):
        line = json.loads(run("filter", "classify", "--json", *state, path))
        assert line.keys() == {"path", "points", "spam_probability", "verdict", "stages"}
        assert (line["verdict"], line["spam_probability"]) == ("good", None)


def test_a_model_without_its_corpus_classifies_but_is_not_overwritten(tmp_path):
    spam, ham = files(tmp_path, "phishing", range(20)), files(tmp_path, "office", range(20))
    run("filter", "learn", "--state", tmp_path, "--spam", *spam, "--ham", *ham)
    (tmp_path / "bayes.corpus").unlink()
    run("filter", "learn", "--state", tmp_path, "--ham", ham[0], status=1)
    assert classify(tmp_path, spam[:1])[0]["spam_probability"] > 0.9


@pytest.mark.tier("full", "any_driver")
@needs("gcc")
def test_ham_is_learned_from_mail_that_is_sent_answered_or_kept(new_server, tmp_path):
    clock = Clock(tmp_path)
    node = new_server(accounts=3, config=CONFIG, environment=clock.environment)
    leaver, writer, reader = node.accounts
    with mail.submission(node, writer) as client:
        for number, subject in enumerate(["Fwd: is this phishing?"] + ["Agenda"] * 30):
            sample = message("office", number, subject, f"From: <{writer['address']}>\r\n")
            client.sendmail(writer["address"], [leaver["address"]], sample)
    # The account may supply 25 messages an hour, and the forward has used up one.
    assert until(lambda: ask(node, "GET", "/status").get("classifier", {}).get("sent_ham", 0) >= 24, 30)
    node.command("filter", "reset", writer["username"])
    expect(node, 0, 0)
    store(node, reader, [received("news", 0)], r"\Answered", "Junk")
    store(node, reader, [received("news", 1)], r"\Answered")
    store(node, reader, [received("news", 2), received("news", 3, "X-Spam-Flag: YES\r\n")], r"\Seen")
    store(node, reader, [received("news", 4)], r"\Flagged")
    store(node, reader, [received("news", 5)], r"(\Seen \Deleted)")
    store(node, reader, [received("phishing", 0)], r"(\Seen $Junk)")
    store(node, leaver, [received("phishing", 1)], "$Junk")
    expect(node, 2, 1)
    node.command("account", "delete", leaver["username"], "--confirm", leaver["username"], "--purge")
    clock.advance(1)
    store(node, reader, [received("news", 6)], r"\Seen")
    clock.advance(2.5)
    # Of the mail that was only read, message 2 alone is old enough and free of suspicion.
    expect(node, 1, 2)
    with mail.imap(node, reader) as client:
        client.select("INBOX")
        client.store("2", "+FLAGS", "$Junk")
    expect(node, 2, 1)


def test_learning_ham_can_be_switched_off(new_server):
    node = new_server(accounts=1, config=CONFIG + "learn_ham = false\n")
    (person,) = node.accounts
    with mail.submission(node, person) as client:
        client.sendmail(person["address"], [person["address"]], message("office", 0, extra=f"From: <{person['address']}>\r\n"))
    store(node, person, [received("news", 0)], r"\Answered")
    store(node, person, [received("phishing", 0)], "$Junk")
    expect(node, 1, 0)


@pytest.mark.tier("full", "any_driver")
def test_the_classifier_decides_alone_only_with_reports_from_many_accounts(new_server):
    accounts = 10
    node = new_server(accounts=accounts + 1, config=CONFIG)
    *people, target = node.accounts

    def report(index):
        for kind, keyword in (("phishing", "$Junk"), ("news", "$NotJunk")):
            store(node, people[index], [received(kind, index * 100 + number) for number in range(23)], keyword)

    def is_junked(kind, number):
        before = count(node, target, "Junk")
        with mail.smtp(node) as client:
            client.ehlo("mail.sender.test")
            client.sendmail("info@sender.test", [target["address"]], received(kind, number))
        return count(node, target, "Junk") > before

    for index in range(accounts - 1):
        report(index)
    expect(node, 207, 207)
    assert not is_junked("phishing", 5000)
    assert "cannot decide alone (9/10 accounts with spam, 9/10 accounts with ham)" in node.command("status").stdout
    report(accounts - 1)
    expect(node, 230, 230)
    assert is_junked("phishing", 5001) and not is_junked("news", 5002)
    assert "ready (230 spam, 230 ham)" in node.command("status").stdout
    assert metrics(node)["estafette_filter_bayes_ready"] == 1


@pytest.mark.tier("long")
def test_recall_on_the_spamassassin_corpus(tmp_path, spam_assassin):  # noqa: F811
    """Trains on random halves of the corpus, and tests on the other halves."""
    paths = {"spam": [], "ham": []}
    for number, (name, text) in enumerate(spam_assassin):
        paths["spam" if "spam" in name.split("/")[0] else "ham"].append(tmp_path / str(number))
        (tmp_path / str(number)).write_bytes(text)
    recall = {0.001: [], 0.005: []}
    for seed in range(7):
        spam, ham = (random.Random(seed).sample(paths[kind], len(paths[kind])) for kind in ("spam", "ham"))
        state = tmp_path / f"state{seed}"
        run("filter", "learn", "--state", state, "--spam", *spam[::2], "--ham", *ham[::2])
        spam, ham = (sorted((line["spam_probability"] or 0 for line in classify(state, half[1::2])), reverse=True)
                     for half in (spam, ham))
        for rate, results in recall.items():
            results.append(sum(probability > ham[int(len(ham) * rate)] for probability in spam) / len(spam))
    assert statistics.median(recall[0.001]) >= 0.97 and statistics.median(recall[0.005]) >= 0.99, recall
