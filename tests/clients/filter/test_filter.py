"""Tests the filter end to end: bulk mail, retroactive junking, training, lists, modes,
explanations.
"""

import email
import email.mime.application
import email.mime.image
import email.mime.multipart
import email.mime.text
import email.policy
import json
import pathlib
import re
import smtplib
import subprocess
import time
import zlib
from concurrent.futures import ThreadPoolExecutor

import pytest

import mail
import no_names
from api import local, metrics
from nodes import PROGRAM

pytestmark = pytest.mark.tier("default", "any_driver")

# Everything that comes from loopback counts as from elsewhere, and little is enough to be many.
CONFIG = f"""
[filter]
allow_clients = []
greylist = false
dns = ["127.0.0.1:{no_names.start()}"]
bulk_recipients = 5
"""
DEAD_DNS = re.sub("dns = .*", 'dns = ["127.0.0.1:9"]\ndns_timeout = "100ms"', CONFIG)
PITCH = """Our wonderful garden furniture makes every summer evening comfortable. Wooden benches, folding chairs and
sturdy tables leave the factory this weekend at half their former price; visit the showroom before Sunday and bring
friends along. Delivery reaches every village of the valley."""


def send(node, to, subject, text, sender="shop@sender.test", extra="", also=()):
    message = f"From: <{sender}>\r\nTo: <{to}>\r\nSubject: {subject}\r\nDate: Fri, 18 Dec 2026 10:00:00 +0000\r\n" \
              f"Message-ID: <{time.time_ns()}@sender.test>\r\n{extra}\r\n{text}\r\n"
    with mail.smtp(node) as client:
        client.ehlo("mail.sender.test")
        client.sendmail(sender, [to, *also], re.sub("\r?\n", "\r\n", message).encode())


def until(look, seconds=10):
    """Polls until a condition holds or time runs out, and returns the last value."""
    began = time.monotonic()
    while not (found := look()) and time.monotonic() < began + seconds:
        mail.pause_after(began)
    return found


def count(node, account, mailbox):
    with mail.imap(node, account) as client:
        # A FETCH could meet a message that has just expired.
        status, data = client.select(f'"{mailbox}"', readonly=True)
        assert status == "OK", data
        return int(data[0])


def ask(node, method, path, body=None):
    status, answer = local(node, method, "/api/v1" + path, body)
    assert status == 200, answer
    return answer


def await_directory(server):
    """Waits until all nodes have the current directory. Unlike the API, mail delivery does not wait
    for a lagging node.
    """
    for node in server.nodes:
        ask(node, "GET", "/filter")


def strict(server):
    """Makes the count of unauthenticated bulk mail decisive for the whole server, and returns it."""
    ask(server, "PATCH", "/filter", {"stages": {"bulk_strict": True}})
    await_directory(server)
    return server


def run(*arguments, stdin=None, status=0):
    done = subprocess.run([PROGRAM, *map(str, arguments)], input=stdin, capture_output=True, text=True, timeout=120)
    assert done.returncode == status, done.stderr
    return done.stdout


@pytest.fixture(scope="module")
def filtering(tmp_path_factory):
    from nodes import Server
    node = Server(tmp_path_factory.mktemp("filtering"), accounts=30, config=CONFIG).start()
    yield node
    node.stop()


@pytest.fixture
def person(filtering):
    filtering.given = getattr(filtering, "given", 0) + 1
    return filtering.accounts[filtering.given]


def test_a_message_has_result_headers_and_a_trace(filtering, person):
    send(filtering, person["address"], "lunch", "See you at noon.", extra="X-Spam-Status: No, forged\r\n")
    with mail.imap(filtering, person) as client:
        text = mail.bodies(client)[0].decode()
    assert re.search(r"^X-Spam-Status: No, hits=[-\d.]+ required=7 tests=", text, re.M) and "forged" not in text
    for field in (f"X-Envelope-To: <{person['address']}>", "X-Envelope-From: <shop@sender.test>", "X-Client-Address: 127.0.0.1",
                  "X-Client-HELO: mail.sender.test"):
        assert field in text, field
    name = re.search(r"^X-Queue-ID: (\S+)", text, re.M).group(1)
    traces = until(lambda: ask(filtering, "GET", f"/traces?search={name}")["items"])
    assert traces[0]["recipients"][0]["disposition"] == "delivered to the inbox"
    said = run("--data", filtering.data, "trace", name)
    assert "delivered to the inbox, because the score of" in said and person["address"] in said


def test_bulk_mail_is_detected_and_clawed_back(new_server):
    node = strict(new_server(accounts=9, config=CONFIG))
    people = node.accounts[1:9]
    greetings = ["Dear Anna, ", "Hello Peter! ", "", "Dear Mr Smith, ", "Hi, "]
    for number, (person, greeting) in enumerate(zip(people[:4], greetings)):
        send(node, person["address"], f"offer {number}", greeting + PITCH + f"\r\n{number * 7919:x}")
    assert [count(node, person, "INBOX") for person in people[:4]] == [1] * 4
    with mail.imap(node, people[0]) as client:
        client.select("INBOX")
        client.store("1", "+FLAGS", "\\Seen")
    send(node, people[4]["address"], "offer 5", PITCH)
    assert until(lambda: all(count(node, person, "Junk") == 1 for person in people[1:4]), 30), node.log()
    # Who has read it keeps it.
    assert (count(node, people[0], "INBOX"), count(node, people[0], "Junk")) == (1, 0)
    send(node, people[5]["address"], "offer 6", PITCH)
    assert (count(node, people[5], "INBOX"), count(node, people[5], "Junk")) == (0, 1)
    send(node, people[6]["address"], "lunch", "See you at noon, and bring the papers of the last meeting please.")
    assert count(node, people[6], "INBOX") == 1


def test_bulk_mail_has_no_score_during_dns_failures_until_users_complain(new_server):
    """Regression: DNS failures caused a first-time newsletter to be classified as spam."""
    node = new_server(accounts=9, config=DEAD_DNS)

    def bulk_of(number):
        send(node, node.accounts[number]["address"], f"issue-{number}", PITCH)
        findings = until(lambda: ask(node, "GET", f"/traces?search=issue-{number}")["items"])[0]["results"]
        return next((finding for finding in findings if finding["stage"] == "bulk"), None)

    last = [bulk_of(number) for number in range(7)][-1]
    assert (last["effect"], last["description"]) == (
        "failed", "7 recipients received this or a near-identical message, and a DNS error prevented authentication of the sender")
    assert [count(node, person, "INBOX") for person in node.accounts[:7]] == [1] * 7
    for person in node.accounts[:3]:
        with mail.imap(node, person) as client:
            client.select("INBOX")
            client.store("1", "+FLAGS", "$Junk")

    def is_stopped():
        send(node, node.accounts[7]["address"], "again", PITCH, "other@sender.test")
        return count(node, node.accounts[7], "Junk")

    assert until(is_stopped)
    assert bulk_of(8)["score"] == 12
    assert until(lambda: all(count(node, person, "Junk") == 1 for person in node.accounts[3:7]), 30)


def test_an_html_attachment_counts_as_bulk_mail(new_server):
    """Regression: attachments were compared only by their exact bytes."""
    node = strict(new_server(accounts=9, config=CONFIG))
    for number, person in enumerate(node.accounts[1:8]):
        sample = email.mime.multipart.MIMEMultipart()
        sample["From"], sample["Subject"] = "shop@sender.test", f"file {number}"
        sample.attach(email.mime.text.MIMEText("See the file."))
        page = email.mime.text.MIMEText(f"<html><p>Dear {person['username']},</p>{PITCH}<p>{PITCH.upper()}</p><i>{number * 7919:x}</i></html>", "html")
        page.add_header("Content-Disposition", "attachment", filename=f"offer-{number}.html")
        sample.attach(page)
        # The last message is scanned with the state from all earlier ones.
        assert until(lambda: len(ask(node, "GET", "/traces?search=shop")["items"]) == number)
        with mail.smtp(node) as client:
            client.sendmail("shop@sender.test", [person["address"]], sample.as_bytes(policy=email.policy.SMTP))
    assert count(node, node.accounts[7], "Junk") == 1
    trace = until(lambda: ask(node, "GET", "/traces?search=file%206")["items"])[0]
    assert any("recipients received the attachment offer-6.html" in finding["description"] for finding in trace["results"]), trace


def test_unknown_senders_are_greylisted_once(new_server):
    node = new_server(accounts=3, config=CONFIG.replace("greylist = false", "greylist_delay = '2s'"))
    to = node.accounts[1]["address"]
    with pytest.raises(smtplib.SMTPRecipientsRefused) as refused:
        send(node, to, "first", "text")
    code, text = refused.value.recipients[to]
    assert code == 451 and text.startswith(b"4.7.1 Greylisted")
    # The delay begins when the nodes know of the attempt, as they do of its trace then.
    assert until(lambda: ask(node, "GET", "/traces")["items"])
    time.sleep(2.5)
    send(node, to, "again", "text")
    send(node, to, "and again", "text")
    assert count(node, node.accounts[1], "INBOX") == 2


def test_an_attachment_is_counted_regardless_of_the_text(new_server):
    node = new_server(accounts=8, config=CONFIG)
    texts = ["The plumber comes on Monday morning, please leave the key with our neighbour.", "Attached you find what we spoke about.",
             "Grandmother has her birthday soon; who bakes the cake this year?", "Your parcel could not be delivered, see the attachment.",
             "Minutes of the last rehearsal for everybody who was away.", "An invoice is overdue since March."]
    script = email.mime.application.MIMEApplication(b"\1\2 document.write('pay now') " * 60, Name="invoice.js")
    for number, text in enumerate(texts):
        sample = email.mime.multipart.MIMEMultipart()
        sample["Subject"], sample["From"], sample["Message-ID"] = f"letter {number}", f"s{number}@x{number}.test", f"<{number}@x.test>"
        sample.attach(email.mime.text.MIMEText(text))
        sample.attach(script)
        assert until(lambda: len(ask(node, "GET", "/traces?search=letter")["items"]) == number)
        with mail.smtp(node) as client:
            client.sendmail(f"s{number}@x{number}.test", [node.accounts[number + 1]["address"]], sample.as_bytes(policy=email.policy.SMTP))
    people = node.accounts[1:7]
    assert until(lambda: [count(node, person, "Junk") for person in people] == [1] * 6), node.log()
    traces = until(lambda: ask(node, "GET", "/traces?search=s5@x5.test")["items"])
    assert "6 recipients received the attachment invoice.js" in str(traces[0]["results"])


def is_greylisted(node, to):
    try:
        send(node, to, "x", "text")
    except smtplib.SMTPRecipientsRefused as error:
        return error.recipients[to][0]


def test_reports_ignore_the_text_that_the_filter_added(new_server):
    node = new_server(accounts=5, config=CONFIG)
    offer = ("a bargain", "Buy it now", "x@marked.test")
    for person in node.accounts[1:4]:
        ask(node, "PATCH", f"/accounts/{person['username']}/filter", {"deny": ["*@marked.test"], "mode": "tag"})
        send(node, person["address"], *offer)
        with mail.imap(node, person) as client:
            assert b"Subject: SPAM: a bargain" in mail.bodies(client)[0]
            client.select("INBOX")
            assert client.store("1", "+FLAGS", "$Junk")[0] == "OK"

    def is_known():
        send(node, node.accounts[4]["address"], *offer)
        return "users reported a near-identical text" in str(ask(node, "GET", "/traces?search=x@marked.test")["items"])
    assert until(is_known)


def test_denylisted_senders_are_rejected_at_rcpt(new_server):
    node = new_server(accounts=3, config=CONFIG + 'spamtraps = ["trap@demo.test"]\n')
    _, one, other = node.accounts[:3]

    def refused(to, sender):
        with pytest.raises(smtplib.SMTPRecipientsRefused) as error:
            send(node, to, "x", "text", sender)
        return error.value.recipients[to][0]

    ask(node, "PATCH", f"/domains/{node.domain}/filter", {"deny": ["*@bad.test"]})
    ask(node, "PATCH", f"/accounts/{other['username']}/filter", {"allow": ["good@bad.test"]})
    assert refused(one["address"], "good@bad.test") == 550
    send(node, other["address"], "wanted", "text", "good@bad.test")
    assert count(node, other, "INBOX") == 1
    # The trace explains why the message has not arrived.
    traces = until(lambda: [trace for trace in ask(node, "GET", "/traces?search=good@bad.test")["items"]
                            if trace["recipients"][0]["disposition"] == "rejected"])
    assert "the denylist entry *@bad.test matches the sender" in str(traces)
    # A client that hits the spamtrap is deferred for a while, unless the recipient allowlists it.
    assert refused("trap@demo.test", "shop@sender.test") == 550
    assert until(lambda: is_greylisted(node, one["address"]) == 451)
    send(node, other["address"], "still wanted", "text", "good@bad.test")
    assert count(node, other, "INBOX") == 2


def png(side, grey_at):
    def chunk(kind, data):
        return len(data).to_bytes(4, "big") + kind + data + zlib.crc32(kind + data).to_bytes(4, "big")
    rows = b"".join(b"\0" + bytes(grey_at(x, y) for x in range(side)) for y in range(side))
    head = side.to_bytes(4, "big") * 2 + b"\x08\0\0\0\0"
    return b"\x89PNG\r\n\x1a\n" + chunk(b"IHDR", head) + chunk(b"IDAT", zlib.compress(rows)) + chunk(b"IEND", b"")


def test_ocr_reads_text_in_images(new_server, tmp_path):
    reader = tmp_path / "reader"
    reader.write_text("#!/bin/sh\ncat >/dev/null\necho 'CONGRATULATIONS! You have won the LOTTERY, claim your prize now'\n")
    reader.chmod(0o755)
    node = new_server(accounts=2, config=CONFIG + f'ocr = "{reader}"\n')
    sample = email.mime.multipart.MIMEMultipart()
    sample["Subject"], sample["From"] = "look", "a@x.test"
    sample.attach(email.mime.image.MIMEImage(png(80, lambda x, y: x * y % 256)))
    with mail.smtp(node) as client:
        client.sendmail("a@x.test", [node.accounts[1]["address"]], sample.as_bytes(policy=email.policy.SMTP))
    traces = until(lambda: ask(node, "GET", "/traces?search=a@x.test")["items"])
    assert [finding for finding in traces[0]["results"] if finding["stage"] == "ocr" and "in an image" in finding["description"]], traces


def test_moves_into_and_out_of_junk_train_the_classifier(filtering, person):
    for number in range(25):
        send(filtering, person["address"], f"pills {number}", f"cheap pills without prescription {number}", f"p{number}@pills.test")
        send(filtering, person["address"], f"minutes {number}", f"minutes of the choir rehearsal {number}", f"c{number}@choir.test")
    with mail.imap(filtering, person) as client:
        client.select("INBOX")
        spam = client.search(None, "SUBJECT", "pills")[1][0].replace(b" ", b",").decode()
        assert client._command_complete("MOVE", client._command("MOVE", spam, "Junk"))[0] == "OK"
        client.select("Junk")
    assert until(lambda: metrics(filtering).get('estafette_filter_bayes_training_messages{class="spam"}', 0) >= 25, 20)


def test_lists_modes_and_release(filtering, person):
    path = f"/accounts/{person['username']}/filter"
    assert ask(filtering, "PATCH", path, {"deny": ["*@bad.test"], "mode": "quarantine"})["effective"]["mode"] == "quarantine"
    send(filtering, person["address"], "one", "text", "x@bad.test")
    assert (count(filtering, person, "INBOX"), count(filtering, person, "Junk")) == (0, 0)
    with mail.imap(filtering, person) as client:
        assert not any(b"quarantine" in name for name in client.list()[1])
        assert client.select('"#quarantine"')[0] == "NO"
    kept = ask(filtering, "GET", f"/accounts/{person['username']}/quarantine")["items"]
    assert [item["subject"] for item in kept] == ["one"]
    release = f"/accounts/{person['username']}/quarantine/{kept[0]['id']}/release"
    ask(filtering, "POST", release, {})
    assert local(filtering, "POST", "/api/v1" + release, {})[0] == 404
    assert count(filtering, person, "INBOX") == 1
    ask(filtering, "PATCH", path, {"mode": "tag"})
    send(filtering, person["address"], "two", "text", "x@bad.test")
    with mail.imap(filtering, person) as client:
        tagged = email.message_from_bytes(mail.bodies(client)[1])
        assert tagged["Subject"] == "SPAM: two"
        notice, text = (part.get_payload() for part in tagged.get_payload())
        assert "probably spam" in notice and "denylist" in notice and text.strip() == "text"
    ask(filtering, "PATCH", path, {"mode": "delete"})
    send(filtering, person["address"], "three", "text", "x@bad.test")
    assert count(filtering, person, "INBOX") == 2
    ask(filtering, "PATCH", path, {"unlist": ["*@bad.test"], "mode": None})
    send(filtering, person["address"], "four", "text", "x@bad.test")
    assert count(filtering, person, "INBOX") == 3
    def traces():
        found = ask(filtering, "GET", "/traces?search=x@bad.test")["items"]
        return found if len(found) == 4 else []

    done = [trace["recipients"][0]["disposition"] for trace in until(traces)]
    assert done == ["delivered to the inbox", "discarded by the account's policy", "delivered to the inbox, tagged as spam",
                    "quarantined, then released to the inbox"]
    assert local(filtering, "PATCH", "/api/v1/filter", {"mode": "delete"})[0] == 422
    assert local(filtering, "PATCH", "/api/v1/filter", {"stages": {"nothing": False}})[0] == 422


def test_nobody_sees_the_tag_of_another_in_a_large_message(new_server):
    node = new_server(accounts=3, config=CONFIG)
    tags, wants_none = node.accounts[1:3]
    ask(node, "PATCH", f"/accounts/{tags['username']}/filter", {"deny": ["*@bad.test"], "mode": "tag"})
    sample = "From: x@bad.test\r\nSubject: {}\r\n\r\n" + "A line of a long letter.\r\n" * 100_000
    with mail.smtp(node) as client:
        client.sendmail("x@bad.test", [tags["address"], wants_none["address"]], sample.format("for both"))
        client.sendmail("x@bad.test", [tags["address"]], sample.format("for one"))

    def subjects(account):
        with mail.imap(node, account) as client:
            return [email.message_from_bytes(body)["Subject"] for body in mail.bodies(client)]
    assert subjects(wants_none) == ["for both"]
    assert subjects(tags) == ["SPAM: for both", "SPAM: for one"]

    def done(subject):
        trace = until(lambda: ask(node, "GET", f"/traces?search={subject}")["items"])[0]
        return [recipient["disposition"] for recipient in trace["recipients"]]
    assert done("both") == ["delivered to the inbox, tagged as spam", "delivered to the inbox"]
    assert done("one") == ["delivered to the inbox, tagged as spam"]


def test_explanations_are_plain_text(filtering, tmp_path):
    sample = tmp_path / "letter"
    sample.write_text("From: a <a@x.test>\nSubject: YOU HAVE WON THE LOTTERY!!\n\nClaim your prize now, act today.\n")
    said = run("--data", filtering.data, "filter", "explain", sample, "--domain", filtering.domain)
    assert "the text announces a prize or lottery win" in said
    without = run("--data", filtering.data, "filter", "explain", sample, "--domain", filtering.domain, "--without", "rules")
    assert "lottery" not in without.lower().replace("you have won the lottery", "")
    run("--data", filtering.data, "filter", "explain", sample, "--without", "nothing", status=1)


def test_messages_in_files(tmp_path):
    folders = {kind: tmp_path / kind for kind in ("spam", "good")}
    texts = {"spam": "cheap pills without prescription", "good": "minutes of the choir rehearsal on tuesday"}
    for kind, folder in folders.items():
        folder.mkdir()
        for number in range(30):
            (folder / str(number)).write_text(f"Subject: {kind} {number}\n\n{texts[kind]} {number}\n")
    state = tmp_path / "state"
    run("filter", "learn", "--state", state, "--spam", folders["spam"], "--ham", folders["good"])
    lines = [json.loads(line) for line in run("filter", "classify", "--state", state, "--json", *folders.values()).splitlines()]
    assert len(lines) == 60 and {"path", "points", "spam_probability", "verdict", "stages"} <= lines[0].keys()
    for line in lines:
        assert (line["spam_probability"] > 0.5) == (pathlib.Path(line["path"]).parent.name == "spam"), line
    pitch, copy, other = (tmp_path / name for name in ("pitch", "copy", "other"))
    pitch.write_text("Subject: offer\n\n" + PITCH)
    copy.write_text("Subject: offer\nContent-Type: text/html\n\n<p>Dear Anna,<br>" + PITCH.replace("benches", "be<!-- x -->nches"))
    other.write_text("Subject: news\n\nThe choir meets on Tuesday in the old school; bring the new scores and something to drink.")
    sketches = [json.loads(line) for line in run("filter", "sketch", "--json", "--reference", pitch, "--", copy, other).splitlines()]
    assert [sketch["match"] for sketch in sketches] == [str(pitch), None]
    assert run("filter", "sketch", "--json", stdin=f"{pitch}\n{copy}\n").count("\n") == 2
    run("filter", "classify", "--state", tmp_path / "nowhere", pitch, status=1)
    # A list that began late was taken for none, and the first line of an mbox for a broken field.
    late = subprocess.run(["sh", "-c", '(sleep 1; echo "$2") | "$0" filter learn --json --state "$1" --spam', PROGRAM, state, pitch],
                          capture_output=True, timeout=60)
    assert json.loads(late.stdout).items() >= {"spam": 31, "good": 30}.items()
    other.write_text("From a@x.test Thu Aug 22 12:36:23 2002\n" + other.read_text())
    assert "malformed" not in run("filter", "classify", "--state", state, "--json", other)


def test_every_stage_has_metrics_for_runs_time_and_verdicts(new_server):
    node = new_server(config=DEAD_DNS.replace("greylist = false", "greylist_delay = '1s'"))
    person = node.accounts[1]
    ask(node, "PATCH", f"/accounts/{person['username']}/filter", {"mode": "quarantine", "threshold": 1, "deny": ["bad.test"]})

    def accepted(sender):
        try:
            send(node, person["address"], "prize", "You have won the lottery. Claim your prize now.", sender)
        except smtplib.SMTPRecipientsRefused:
            return False
        return True

    assert until(lambda: accepted("a@sender.test")) and until(lambda: accepted("a@bad.test"))
    series = metrics(node)
    stages = [stage["name"] for stage in json.loads(run("filter", "stages", "--json"))]
    assert len(stages) > 20
    for stage in stages:
        assert series[f'estafette_filter_stage_duration_seconds_count{{stage="{stage}"}}'] >= 1
        within = [runs for name, runs in series.items() if name.startswith(f'estafette_filter_stage_duration_seconds_bucket{{stage="{stage}",')]
        assert within == sorted(within) and within[-1] == series[f'estafette_filter_stage_duration_seconds_count{{stage="{stage}"}}']
        assert f'estafette_filter_stage_duration_seconds_sum{{stage="{stage}"}}' in series
    for name, value in [('stage_duration_seconds_count{stage="bayes"}', 2), ('stage_wait_seconds_count{stage="spf_dkim"}', 2),
                        ('stage_results_total{stage="spf_dkim",effect="error"}', 2),
                        ('verdicts_total{stage="score",verdict="spam"}', 1), ('verdicts_total{stage="denylist",verdict="spam"}', 1)]:
        assert series["estafette_filter_" + name] == value, name


def test_a_trace_search_resumes_at_its_cursor(filtering, person):
    """Regression: a search that reached its scan limit reported that there were no more results."""
    # At once, so that pages end within what was noted together.
    with ThreadPoolExecutor(5) as pool:
        list(pool.map(lambda number: send(filtering, person["address"], f"in-pages {number}", f"Page {number}"), range(5)))
    assert until(lambda: len(ask(filtering, "GET", "/traces?search=in-pages")["items"]) == 5)
    subjects, place = [], ""
    for _ in range(3):
        page = ask(filtering, "GET", f"/traces?search=in-pages&limit=2{place}")
        subjects += [trace["subject"] for trace in page["items"]]
        place = f"&from={page['next']}"
    assert sorted(subjects) == [f"in-pages {number}" for number in range(5)] and not page["more"]
    assert local(filtering, "GET", "/api/v1/traces?from=nowhere")[0] == 422


def test_a_skipped_image_is_reported(filtering, person):
    def chunk(data):
        return (len(data) - 4).to_bytes(4, "big") + data + zlib.crc32(data).to_bytes(4, "big")

    huge = b"\x89PNG\r\n\x1a\n" + chunk(b"IHDR" + (50_000).to_bytes(4, "big") * 2 + b"\x08\0\0\0\0") + chunk(b"IDAT" + bytes(2000))
    send(filtering, person["address"], "huge-picture", email.mime.image.MIMEImage(huge, "png").get_payload(),
         extra="Content-Type: image/png\r\nContent-Transfer-Encoding: base64\r\n")
    assert until(lambda: ask(filtering, "GET", "/traces?search=huge-picture")["items"])
    assert "an image was not scanned" in filtering.command("trace", "huge-picture").stdout
