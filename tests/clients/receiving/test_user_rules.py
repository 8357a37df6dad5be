"""Tests user rules: forwards, Bcc copies, auto-replies and Sieve scripts."""

import email
import email.policy
import smtplib
import time

import pytest

import mail
from api import local
from test_filter import CONFIG, ask, await_directory, run, send, until

pytestmark = pytest.mark.tier("default", "five_nodes", "any_driver")

SPAM = """Claim your prize now. You have won the lottery. Viagra without prescription. This message is not spam. Be your own boss.
Lose weight. Bulk email. Risk free offer, act now."""


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    from nodes import Server
    # The same short texts come again and again here.
    config = CONFIG.replace("bulk_recipients = 5", "bulk_recipients = 1000")
    node = Server(tmp_path_factory.mktemp("user-rules"), accounts=86, config=config).start()
    yield node
    node.stop()


@pytest.fixture
def people(node):
    """Accounts that no other test has."""
    taken = node.__dict__.setdefault("taken", iter(node.accounts[1:]))
    return lambda count: [next(taken) for _ in range(count)]


def folder(node, person, mailbox="INBOX"):
    """The messages of a mailbox; none if it is not there."""
    client = mail.imap(node, person)
    try:
        if client.select(f'"{mailbox}"', readonly=True)[0] != "OK":
            return []
        return [email.message_from_bytes(body, policy=email.policy.default) for body in mail.bodies(client, mailbox)]
    finally:
        client.logout()


def subjects(node, person, mailbox="INBOX"):
    return [message["Subject"] for message in folder(node, person, mailbox)]


def write(node, sender, to, subject, text="Hello, when are you there?", **fields):
    """A message from one account here to another."""
    lines = "".join(f"{name.replace('_', '-')}: {value}\r\n" for name, value in fields.items())
    client = mail.submission(node, sender)
    client.sendmail(sender["address"], [to], f"From: <{sender['address']}>\r\nTo: <{to}>\r\nSubject: {subject}\r\n"
                                             f"Message-ID: <{time.time_ns()}@here.test>\r\n{lines}\r\n{text}\r\n")
    client.quit()


def rules(node, person, script):
    path = f"/api/v1/accounts/{person['username']}/sieve"
    return local(node, "PUT", path, script.encode(), {"content-type": "application/sieve"})


def auto_reply(node, person, name="away", **fields):
    return ask(node, "PUT", f"/accounts/{person['username']}/auto-replies/{name}", {"text": "I am away.", **fields})


def test_bcc_copies_everything_but_spam(node, people):
    person, first, second = people(3)
    run("--data", node.data, "account", "bcc", person["address"], first["address"], second["username"])
    send(node, person["address"], "good", "The meeting is at ten.", sender="x@other.test")
    send(node, person["address"], "bad", SPAM, sender="x@other.test")
    assert subjects(node, person, "Junk") == ["bad"]
    assert [subjects(node, one) for one in (person, first, second)] == [["good"]] * 3
    assert [subjects(node, one, "Junk") for one in (first, second)] == [[], []]
    shown = ask(node, "GET", f"/accounts/{person['username']}")["addresses"][0]["bcc"]
    assert shown == [first["address"], second["username"]]


def test_mail_that_spoofs_an_unfiltered_account_is_not_copied(node, people):
    """Regression: the message was copied if it had a second recipient."""
    person, deputy, other = people(3)
    run("--data", node.data, "account", "bcc", person["address"], deputy["address"])
    ask(node, "PATCH", f"/accounts/{person['username']}/services", {"filter": False})
    await_directory(node)
    send(node, person["address"], "forged", "The meeting is at ten.", sender=person["address"], also=[other["address"]])
    assert [subjects(node, one) for one in (person, deputy, other)] == [["forged"], [], ["forged"]]


def test_a_vacation_reply(node, people):
    person, writer, deputy = people(3)
    auto_reply(node, person, subject="Until Monday", reply_to=deputy["address"], forward_to=deputy["address"])
    write(node, writer, person["address"], "A question", References="<before@here.test>")
    answer = until(lambda: folder(node, writer))[0]
    assert (answer["Subject"], answer["Auto-Submitted"], answer["Reply-To"]) == ("Until Monday", "auto-replied", deputy["address"])
    assert answer["Return-Path"] == "<>" and person["address"] in answer["From"]
    assert answer["In-Reply-To"] in answer["References"] and "<before@here.test>" in answer["References"]
    assert answer.get_content().strip() == "I am away."
    assert subjects(node, person) == subjects(node, deputy) == ["A question"]
    # Ten minutes have to pass between two.
    write(node, writer, person["address"], "Another")
    assert until(lambda: len(subjects(node, person)) == 2)
    time.sleep(1)
    assert len(folder(node, writer)) == 1


def test_auto_replies_to_keywords_with_attachments(node, people, tmp_path):
    person, writer = people(2)
    (tmp_path / "prices é.pdf").write_bytes(b"%PDF-1.4 prices")
    run("--data", node.data, "account", "file", "add", person["address"], tmp_path / "prices é.pdf", "--type", "application/pdf")
    run("--data", node.data, "account", "auto-reply", "set", person["address"], "prices", "--text", "<p>Here they <b>are</b></p>",
        "--html", "--words", "price,cost", "--attach", "prices é.pdf", "--interval", "0")
    write(node, writer, person["address"], "Hello", "How are you?")
    write(node, writer, person["address"], "Hello", "What does it COST?")
    answer = until(lambda: folder(node, writer))[0]
    assert answer["Subject"] == "Auto: Hello"
    assert answer.get_body(("plain",)).get_content().strip() == "Here they are"
    files = list(answer.iter_attachments())
    assert [(file.get_filename(), file.get_content()) for file in files] == [("prices é.pdf", b"%PDF-1.4 prices")]
    assert len(folder(node, writer)) == 1 and len(folder(node, person)) == 2
    # The pool is no mailbox of the owner's.
    client = mail.imap(node, person)
    assert b"files" not in b"".join(client.list()[1])
    client.logout()


def test_auto_replies_have_a_daily_limit(node, people):
    person, writer = people(2)
    auto_reply(node, person, per_day=2, interval_ms=0)
    for number in range(4):
        write(node, writer, person["address"], f"mail {number}")
    assert until(lambda: len(folder(node, person)) == 4 and len(folder(node, writer)) >= 2)
    time.sleep(1)
    assert subjects(node, writer) == ["Auto: mail 0", "Auto: mail 1"]


def test_mail_that_gets_no_auto_reply(node, people):
    person, writer = people(2)
    auto_reply(node, person, interval_ms=0, per_day=100)
    machine = [{"Auto_Submitted": "auto-replied"}, {"Precedence": "bulk"}, {"List_Id": "<x.here.test>"}]
    for number, fields in enumerate(machine):
        write(node, writer, person["address"], f"machine {number}", **fields)
    ask(node, "PUT", f"/accounts/{person['username']}/addresses/second@{node.domain}")
    # To somebody else in its header: a blind copy.
    client = mail.submission(node, writer)
    client.sendmail(writer["address"], [person["address"]], "To: <others@here.test>\r\nSubject: blind\r\n\r\nhello\r\n")
    client.quit()
    send(node, person["address"], "spam", SPAM, sender="x@other.test")
    assert until(lambda: len(folder(node, person)) == 4)
    assert subjects(node, person, "Junk") == ["spam"]
    write(node, writer, f"second@{node.domain}", "person")
    assert until(lambda: folder(node, writer))
    time.sleep(1)
    assert subjects(node, writer) == ["Auto: person"]
    items = ask(node, "GET", "/queue")["items"]
    assert not [item for item in items if "x@other.test" in str(item)]


def test_auto_replies_have_a_period_and_a_switch(node, people):
    person, writer = people(2)
    now_ms = int(time.time() * 1000)
    auto_reply(node, person, "later", from_ms=now_ms + 3600_000, text="later")
    auto_reply(node, person, "over", until_ms=now_ms - 1000, text="over")
    auto_reply(node, person, "off", enabled=False, text="off")
    auto_reply(node, person, "now", from_ms=now_ms - 1000, until_ms=now_ms + 3600_000, text="now")
    write(node, writer, person["address"], "first")
    answer = until(lambda: folder(node, writer))[0]
    assert answer.get_content().strip() == "now"
    ask(node, "PATCH", f"/accounts/{person['username']}/services", {"auto_reply": False})
    auto_reply(node, person, "now", interval_ms=0)
    write(node, writer, person["address"], "second")
    assert until(lambda: len(folder(node, person)) == 2)
    time.sleep(1)
    assert len(folder(node, writer)) == 1


def test_sieve_sorts_mail(node, people):
    person, other = people(2)
    script = f"""require ["fileinto", "imap4flags", "copy", "variables"];
        if header :matches "subject" "[*] *" {{ fileinto :flags "\\\\Seen" "Lists/${{1}}"; stop; }}
        if header :contains "subject" "nonsense" {{ discard; stop; }}
        if address :domain "from" "forward.test" {{ redirect :copy "{other['address']}"; }}"""
    assert rules(node, person, script)[0] == 200
    for subject, sender in [("[team] hello", "a@x.test"), ("nonsense", "a@x.test"), ("plain", "a@x.test"), ("on", "a@forward.test")]:
        send(node, person["address"], subject, "The meeting is at ten.", sender=sender)
    assert subjects(node, person) == ["plain", "on"]
    assert subjects(node, person, "Lists/team") == ["[team] hello"]
    assert subjects(node, other) == ["on"]
    client = mail.imap(node, person)
    client.select('"Lists/team"')
    assert b"\\Seen" in client.fetch("1", "(FLAGS)")[1][0]
    client.logout()
    assert until(lambda: "discarded by the account's Sieve script" in run("--data", node.data, "trace", "nonsense"))
    # Spam does not come to rules: it is in the Junk folder already.
    assert rules(node, person, 'require "fileinto"; fileinto "All";')[0] == 200
    send(node, person["address"], "spam", SPAM, sender="x@other.test")
    assert subjects(node, person, "Junk") == ["spam"] and subjects(node, person, "All") == []


def test_an_invalid_script_is_refused_with_its_line(node, people, tmp_path):
    person, = people(1)
    status, answer = rules(node, person, 'keep;\nif header "subject" { stop; }')
    assert (status, answer["code"]) == (422, "invalid-sieve")
    assert "line 2, column 4: 'header' needs a key list" in answer["message"]
    (tmp_path / "rules.sieve").write_text("keep;\n")
    run("--data", node.data, "account", "sieve", person["address"], tmp_path / "rules.sieve")
    assert run("--data", node.data, "account", "sieve", person["address"]).strip() == "keep;"
    run("--data", node.data, "account", "sieve", person["address"], "--none")
    assert run("--data", node.data, "account", "sieve", person["address"]) == ""


def test_a_redirect_loop_loses_nothing(node, people):
    one, other = people(2)
    rules(node, one, f'redirect "{other["address"]}";')
    rules(node, other, f'redirect "{one["address"]}";')
    send(node, one["address"], "round", "hello there", sender="a@x.test")
    assert sorted(subjects(node, one) + subjects(node, other)) == ["round"]


def test_sieve_vacation_replies_once(node, people):
    person, writer = people(2)
    rules(node, person, 'require "vacation"; vacation :days 7 :subject "Out" "Back on Monday";')
    write(node, writer, person["address"], "one")
    write(node, writer, person["address"], "two")
    assert until(lambda: len(folder(node, person)) == 2 and folder(node, writer))
    time.sleep(1)
    assert subjects(node, writer) == ["Out"]


def test_a_large_message_follows_rules_too(node, people):
    person, = people(1)
    rules(node, person, 'require "fileinto"; if size :over 2M { fileinto "Large"; }')
    client = mail.smtp(node)
    text = "The minutes of all meetings, at length.\r\n" * 80_000
    client.sendmail("a@x.test", [person["address"]], f"Subject: large\r\nFrom: a@x.test\r\n\r\n{text}")
    client.quit()
    assert subjects(node, person, "Large") == ["large"]


def test_each_recipient_has_its_own_copies_sent(node, people):
    """Regression: when recipients had different dispositions, only the first recipient's forwards
    were queued.
    """
    one, other = people(2)
    for person, outside in ((one, "one@outside.test"), (other, "two@outside.test")):
        run("--data", node.data, "account", "bcc", person["address"], outside)
    ask(node, "PATCH", f"/accounts/{other['username']}/services", {"filter": False})
    client = mail.smtp(node)
    client.ehlo("mail.x.test")
    client.sendmail("a@x.test", [one["address"], other["address"]],
                    "From: a@x.test\r\nTo: the@team.test\r\nSubject: both\r\nDate: Fri, 18 Dec 2026 10:00:00 +0000\r\n"
                    "Message-ID: <both@x.test>\r\n\r\nThe meeting is at ten.\r\n")
    client.quit()
    def sent_to():
        return {recipient["address"] for item in ask(node, "GET", "/queue")["items"] for recipient in item["recipients"]}
    assert until(lambda: {"one@outside.test", "two@outside.test"} <= sent_to()), sent_to()
    # Spam is not copied to others by who has none of it filtered.
    send(node, other["address"], "spam", SPAM, sender="x@other.test")
    assert subjects(node, other) == ["both", "spam"]
    assert not [item for item in ask(node, "GET", "/queue")["items"] if item["sender"] == "x@other.test"]


def test_refused_mail_is_not_forwarded(node, people):
    """Regression: the rules of a full mailbox forwarded the message on every delivery attempt."""
    person, = people(1)
    rules(node, person, 'require "copy"; redirect :copy "full@outside.test";')
    ask(node, "PATCH", f"/accounts/{person['username']}", {"quota": 20_000})
    client = mail.lmtp(node)
    client.ehlo_or_helo_if_needed()
    text = f"From: a@x.test\r\nSubject: long\r\n\r\n{'The meeting is at ten. ' * 1000}\r\n"
    for _ in range(2):
        with pytest.raises(smtplib.SMTPException):
            client.mail("a@x.test")
            client.rcpt(person["address"])
            code, answer = client.data(text)
            client.rset()
            if code >= 400:
                raise smtplib.SMTPDataError(code, answer)
    client.quit()
    assert "full@outside.test" not in str(ask(node, "GET", "/queue"))


def test_sieve_vacation_has_limits_too(node, people):
    person, writer, stranger = people(3)
    rules(node, person, f"""require ["vacation", "variables"]; if header :matches "subject" "*" {{ set "s" "${{1}}"; }}
        vacation :days 7 :from "{stranger['address']}" :subject "Away: ${{s}}" "Back on Monday";""")
    for number in range(3):
        write(node, writer, person["address"], f"mail {number}")
    assert until(lambda: len(folder(node, person)) == 3 and folder(node, writer))
    time.sleep(1)
    answers = folder(node, writer)
    assert [answer["Subject"] for answer in answers] == ["Away: mail 0"]
    assert person["address"] in answers[0]["From"] and stranger["address"] not in answers[0]["From"]
    ask(node, "PATCH", f"/accounts/{person['username']}/services", {"auto_reply": False})
    write(node, stranger, person["address"], "not answered")
    assert until(lambda: len(folder(node, person)) == 4)
    time.sleep(1)
    assert folder(node, stranger) == []


def test_mail_to_the_bare_postmaster_follows_rules_too(node):
    """Regression: the message was accepted and then lost, because rules forwarded it without an
    address to send from.
    """
    administrator = {"username": ask(node, "GET", f"/domains/{node.domain}")["domain"]["administrator"]}
    rules(node, administrator, 'if header :is "subject" "for the postmaster" { redirect "post@outside.test"; }')
    try:
        client = mail.smtp(node)
        client.ehlo("mail.x.test")
        client.mail("a@x.test")
        assert client.docmd("RCPT", "TO:<postmaster>")[0] == 250
        assert client.data("From: a@x.test\r\nSubject: for the postmaster\r\nDate: Fri, 18 Dec 2026 10:00:00 +0000\r\n"
                           "Message-ID: <post@x.test>\r\n\r\nThe certificate of our server changes.\r\n")[0] == 250
        client.quit()
        assert until(lambda: "post@outside.test" in str(ask(node, "GET", "/queue")))
    finally:
        local(node, "DELETE", f"/api/v1/accounts/{administrator['username']}/sieve")


def test_spam_that_one_account_accepts_stays_spam_for_others(node, people):
    person, other = people(2)
    run("--data", node.data, "account", "bcc", person["address"], other["address"])
    ask(node, "PATCH", f"/accounts/{person['username']}/filter", {"threshold": 90})
    auto_reply(node, person, interval_ms=0)
    send(node, person["address"], "let through", SPAM, sender="x@other.test")
    assert (subjects(node, person), subjects(node, other)) == (["let through"], [])


def make_room(node, person):
    """Raises the quota, and retries the copies that wait for the mailbox."""
    ask(node, "PATCH", f"/accounts/{person['username']}", {"quota": 10_000_000})
    for item in ask(node, "GET", "/queue")["items"]:
        if person["address"] in str(item["recipients"]):
            local(node, "POST", f"/api/v1/queue/{item['id']}/retry")


def test_filing_twice_is_all_or_nothing(node, people):
    """Regression: the first copy was stored before the second caused a refusal, so every retry
    added a duplicate.
    """
    person, = people(1)
    rules(node, person, 'require ["fileinto", "copy"]; fileinto "Kept"; keep; redirect :copy "twice@outside.test";')
    ask(node, "PATCH", f"/accounts/{person['username']}", {"quota": 35_000})
    text = f"From: a@x.test\r\nSubject: long\r\n\r\n{'The meeting is at ten. ' * 1000}\r\n"
    client = mail.lmtp(node)
    client.ehlo_or_helo_if_needed()
    answers = []
    for _ in range(2):
        client.mail("a@x.test")
        code = client.rcpt(person["address"])[0]
        answers.append(client.data(text)[0] if code == 250 else code)
        client.rset()
    client.quit()
    assert answers == [250, 452]
    # The inbox also gets a quota warning.
    assert ask(node, "GET", f"/accounts/{person['username']}")["used_bytes"] < 35_000, "the second copy waits"
    make_room(node, person)
    assert until(lambda: subjects(node, person).count("long") == subjects(node, person, "Kept").count("long") == 1)
    assert str(ask(node, "GET", "/queue")).count("twice@outside.test") == 1


def test_a_full_mailbox_gets_its_copy_later_and_defers_no_other_recipient(node, people):
    person, full = people(2)
    run("--data", node.data, "account", "bcc", person["address"], full["address"])
    ask(node, "PATCH", f"/accounts/{full['username']}", {"quota": 1000})
    client = mail.lmtp(node)
    client.ehlo_or_helo_if_needed()
    client.mail("a@x.test")
    assert [client.rcpt(one["address"])[0] for one in (full, person)] == [250, 250]
    assert client.data("From: a@x.test\r\nSubject: for both\r\n\r\n" + "The meeting is at ten. " * 100 + "\r\n")[0] == 250
    assert client.getreply()[0] == 250
    client.quit()
    assert "for both" not in subjects(node, full)
    make_room(node, full)
    assert until(lambda: "for both" in subjects(node, full))
    copies = [subject for subject in subjects(node, full) if not subject.startswith("Your mailbox is")]
    assert subjects(node, person) == copies == ["for both"]


def test_user_rules_are_not_revealed_to_others(node, people):
    person, other = people(2)
    run("--data", node.data, "account", "bcc", person["address"], other["address"])
    rules(node, other, 'require "fileinto"; fileinto "Private";')
    send(node, person["address"], "discreet", "The meeting is at ten.", sender="a@x.test")
    trace = until(lambda: ask(node, "GET", "/traces?search=discreet")["items"])[0]
    assert [recipient["disposition"] for recipient in trace["recipients"]] == ["delivered to the inbox"]
    assert subjects(node, other, "Private") == ["discreet"]


def test_spam_to_the_bare_postmaster_stays_with_the_forwarding_account(node):
    """Regression: the message was accepted with 250 and then lost."""
    administrator = ask(node, "GET", f"/domains/{node.domain}")["domain"]["administrator"]
    path = f"/accounts/{administrator}/forward"
    ask(node, "PUT", path, {"to": ["o@outside.test"], "keep_copy": False})
    def junk():
        return sum(one["messages"] for one in ask(node, "GET", f"/accounts/{administrator}/mailboxes")["items"] if one["name"] == "Junk")
    before = junk()
    try:
        client = mail.smtp(node)
        client.ehlo("mail.x.test")
        client.mail("a@x.test")
        client.docmd("RCPT", "TO:<postmaster>")
        assert client.data(f"From: a@x.test\r\nSubject: spam\r\n\r\n{SPAM}\r\n")[0] == 250
        client.quit()
    finally:
        ask(node, "DELETE", path)
    assert junk() == before + 1


def test_the_fan_out_of_user_rules_is_bounded(node, people):
    """Regression: each account forwarded five copies to the next, so a short chain could exhaust
    memory.
    """
    chain = people(14)
    for person, after in zip(chain, chain[1:]):
        name, domain = after["address"].split("@")
        rules(node, person, "".join(f'redirect "{name}+{number}@{domain}";' for number in range(5)))
    send(node, chain[0]["address"], "down the line", "The meeting is at ten.", sender="a@x.test")
    assert [subjects(node, person) for person in chain] == [[]] * 13 + [["down the line"]]
