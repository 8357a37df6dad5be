"""Tests individual filter stages in a running server: hostile messages, the auto-allowlist, sender
pools, the rules file and scripts.
"""

import base64
import io
import itertools
import json
import os
import random
import smtplib
import socket
import zipfile

import pytest

import mail
import test_relay
from api import metrics
from nodes import Node, Server
from test_filter import CONFIG, PITCH, ask, await_directory, count, png, run, send, strict, until
from test_filter_policies import SPAM, policy
from test_filter_senders import settings
from test_large import memory_kib

pytestmark = pytest.mark.tier("default", "any_driver")

# What one hostile message may add to the most memory that a node ever had, buffers of the store included.
GROWTH_MAX_KIB = 64 << 10
# A header of the PROXY protocol, version 2, up to its two addresses and ports.
PROXY_TCP4 = b"\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x0c"
SUBJECTS = (f"letter-{number:04}" for number in itertools.count())


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    node = Server(tmp_path_factory.mktemp("stages"), accounts=4, config=CONFIG).start()
    yield node
    node.stop()


def trace_of(node, subject):
    return mail.wait_for(lambda: ask(node, "GET", f"/traces?search={subject}")["items"], f"a trace of {subject}")[0]


def scanned(node, account, text, **options):
    """Sends a message. Returns whether it went to Junk, and the result of each stage."""
    send(node, account["address"], subject := next(SUBJECTS), text, **options)
    trace = trace_of(node, subject)
    return "Junk" in trace["recipients"][0]["disposition"], {finding["stage"]: finding["description"] for finding in trace["results"]}


def is_greylisted(node, account, sender, source="127.0.0.1"):
    with smtplib.SMTP(*node.address("smtp"), timeout=30, source_address=(source, 0)) as client:
        client.ehlo("mail.sender.test")
        client.mail(sender)
        code, text = client.rcpt(account["address"])
    assert code == 250 or (code == 451 and b"Greylisted" in text), (code, text)
    return code == 451


def spoil_reputation(node, deliver):
    """Lets three users report the message that `deliver(person, text)` sends them, and waits for the reports."""
    reports = 'estafette_filter_bayes_training_messages{class="spam"}'
    before = metrics(node).get(reports, 0)
    for person in node.accounts[:3]:
        deliver(person, f"An offer for {person['username']}")
    # A message that arrived after the first reports could go to Junk by itself.
    for person in node.accounts[:3]:
        with mail.imap(node, person) as client:
            client.select("INBOX")
            assert client.uid("MOVE", "*", "Junk")[0] == "OK"
    assert until(lambda: all(metrics(one).get(reports, 0) >= before + 3 for one in node.nodes), 30)


def encoded(data):
    return base64.encodebytes(data).replace(b"\n", b"\r\n")


def part(kind, encoding, body):
    return f"Content-Type: {kind}\r\nContent-Transfer-Encoding: {encoding}\r\n\r\n".encode() + body


def nested_archives():
    """Builds an archive bomb of eight levels with sixteen entries each."""
    data = bytes(1 << 20)
    for _ in range(8):
        with zipfile.ZipFile(packed := io.BytesIO(), "w", zipfile.ZIP_DEFLATED) as archive:
            for number in range(16):
                archive.writestr(f"{number}.zip", data)
        data = packed.getvalue()
    return [part("application/zip; name=all.zip", "base64", encoded(data))]


def broken_encodings():
    noise = b"=\r\n=Z=4 ====QQ=Q \xff\xc0\x80\xed\xa0\x80 &#xffffffffff; <a href='\r\nbegin 644 \r\n" * 50
    return [part(f'text/{kind}; name="=?utf-8?b?=Q?= =?x?q?=F"', encoding, noise)
            for kind in ("plain", "html") for encoding in ("base64", "quoted-printable", "x-uuencode", "8bit", "rot13", "")]


def broken_charsets():
    noise = encoded(b"\x1b$B+AA\xd8\x00" + random.Random(1).randbytes(2001))
    return [part(f"text/plain; charset={name}", "base64", noise)
            for name in ("utf-8", "utf-7", "utf-16", "utf-32", "iso-2022-jp", "shift_jis", "gb18030", "x" * 500, '"', "")]


def nested_parts(depth):
    return [b"".join(b"Content-Type: multipart/mixed; boundary=%dn\r\n\r\n--%dn\r\n" % (level, level) for level in range(depth))]


# What makes its parts, and whether the filter cannot read all of it. Only the large ones are that by their size.
HOSTILE = {
    "many-parts": (lambda: [b"\r\nx"] * 100_000, True),
    "many-files-large": (lambda: [part("application/pdf", "7bit", b"%d" % number) for number in range(100_000)], True),
    "nested-parts": (lambda: nested_parts(10_000), True),
    "nested-parts-large": (lambda: nested_parts(100_000), True),
    "nested-messages": (lambda: [b"Content-Type: message/rfc822\r\n\r\n" * 20_000], True),
    # One line of 10 MB once it is decoded: SMTP takes none as it is.
    "long-line-large": (lambda: [part("text/html", "quoted-printable", (b"<a href x " * 7 + b"=\r\n") * 150_000)], True),
    "nested-archives": (nested_archives, False),
    "broken-encodings": (broken_encodings, True),
    "broken-charsets": (broken_charsets, True),
    "unknown-charset": (lambda: [part("text/plain; charset=none", "7bit", b"text")], True),
    "unknown-encoding": (lambda: [part("text/plain", "rot13", b"grkg")], True),
    "no-base64": (lambda: [part("text/plain", "base64", b"dGV4!!dA==")], True),
    "no-utf-8": (lambda: [part("text/plain; charset=utf-8", "8bit", b"te\xffxt")], True),
    "sound": (lambda: [part("text/plain; charset=UTF-8", "8Bit", "Grüße".encode())], False),
}


@pytest.mark.tier("default", "serial", "any_driver")
@pytest.mark.parametrize("kind", HOSTILE)
def test_a_hostile_message_is_scored_by_the_scanned_part(node, kind):
    parts, is_cut = HOSTILE[kind]
    sample = f"From: <shop@sender.test>\r\nSubject: {(subject := next(SUBJECTS))}\r\n".encode()
    sample += b"MIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=b\r\n"
    sample += b"\r\n--b\r\n".join([b"", part("text/plain", "base64", encoded(SPAM.encode())), *parts()]) + b"\r\n--b--\r\n"
    before = [memory_kib(one, "VmHWM") for one in node.nodes]
    with mail.smtp(node) as client:
        client.sendmail("shop@sender.test", [node.accounts[0]["address"]], sample)
    trace = trace_of(node, subject)
    stages = {finding["stage"] for finding in trace["results"]}
    assert "rules" in stages and "Junk" in trace["recipients"][0]["disposition"], trace
    assert ("truncated" in stages) == is_cut, trace
    for one, peak in zip(node.nodes, before):
        assert memory_kib(one, "VmHWM") - peak < GROWTH_MAX_KIB


def test_the_auto_allowlist_overrides_greylisting_but_not_the_score(new_server):
    """No other sender can pass greylisting within the duration of the test."""
    friend, nobody = "friend@elsewhere.test", "nobody@elsewhere.test"
    relay = test_relay.Relay({nobody: ["550 5.1.1 no such user"]})
    node = new_server(config=CONFIG.replace("greylist = false", "") + test_relay.settings(relay.port))
    writer, other = node.accounts[:2]
    assert is_greylisted(node, writer, friend)
    test_relay.send(node, [nobody, friend])
    assert until(lambda: not any(is_greylisted(one, writer, friend) for one in node.nodes), 30)
    relay.close()
    assert scanned(node, writer, SPAM, sender=friend)[0]
    # It holds for who wrote, and for those whose server took the mail.
    assert is_greylisted(node, other, friend) and is_greylisted(node, writer, nobody)
    policy(node, writer, stages={"auto_allowlist": False})
    assert is_greylisted(node, writer, friend)


def test_a_pool_of_clients_is_greylisted_as_one(new_server):
    from zones import Zones
    with Zones('pool.test. 60 IN TXT "v=spf1 ip4:127.64.0.0/10 ~all"') as names:
        node = new_server(config=settings(names, "").replace("greylist = false", "greylist_delay = '1s'"))

        def offer(person, text):
            with smtplib.SMTP(*node.address("smtp"), "mail.pool.test", timeout=30, source_address=("127.127.0.1", 0)) as client:
                header = f"From: <offers@pool.test>\nTo: <{person['address']}>\nSubject: offer\n" \
                         f"Date: Fri, 18 Dec 2026 10:00:00 +0000\nMessage-ID: <{next(SUBJECTS)}@pool.test>\n"
                client.sendmail("offers@pool.test", [person["address"]], f"{header}\n{text}\n")

        # Otherwise the senders that pass SPF would not wait at all.
        spoil_reputation(node, offer)

        def waits(source):
            return is_greylisted(node, node.accounts[1], "news@pool.test", source)

        # No network of the pool tries twice.
        pool = (f"127.{second}.{third}.1" for second in range(64, 128) for third in range(256))
        assert waits("127.1.1.1") and waits(next(pool))
        assert until(lambda: not waits(next(pool)), 30)
        # Outside of it, each network waits for itself.
        assert until(lambda: not waits("127.1.1.1"), 30)
        assert waits("127.1.2.1")


def test_rules_are_read_again_when_their_file_changes(new_server, tmp_path):
    rules, draft = tmp_path / "rules.toml", tmp_path / "draft.toml"

    def forbid(pattern):
        draft.write_text(f'[[rule]]\nname = "FRUIT"\ndescription = "the text offers fruit"\nscore = 9.0\nany = ["{pattern}"]\n')
        draft.replace(rules)

    def is_logged(line):
        return until(lambda: all(line in one.log() for one in node.nodes), 30)

    def stopped():
        return [fruit for fruit in ("apples", "pears") if scanned(node, node.accounts[1], f"Fresh {fruit} today")[0]]

    forbid("apples")
    node = new_server(config=CONFIG + f'rules = "{rules}"\n')
    assert stopped() == ["apples"]
    forbid("(pears")
    assert is_logged("cannot reload the filter rules")
    assert stopped() == ["apples"]
    forbid("pears")
    assert is_logged("filter rules reloaded")
    assert stopped() == ["pears"]


@pytest.mark.parametrize("stage, charset, text", [
    ("cyrillic", "utf-8", "Завтра мы встречаемся в старой школе"),
    ("cyrillic", "koi8-r", "Приходите в гости в субботу вечером"),
    ("east_asian", "gb2312", "我们明天下午在学校门口见面"),
    ("east_asian", "iso-2022-jp", "あしたはこうえんであいましょう"),
    ("east_asian", "euc-kr", "내일 오후에 학교 앞에서 만나요"),
], ids=["russian", "russian-koi8", "chinese", "japanese", "korean"])
def test_a_writing_system_is_scored_only_where_enabled(node, stage, charset, text):
    wants, wants_other, usual = node.accounts[1:4]
    policy(node, wants, stages={name: name == stage for name in ("cyrillic", "east_asian")})
    policy(node, wants_other, stages={name: name != stage for name in ("cyrillic", "east_asian")})

    def of(account, words):
        return scanned(node, account, encoded(words.encode(charset)).decode(),
                      extra=f"MIME-Version: 1.0\r\nContent-Type: text/plain; charset={charset}\r\nContent-Transfer-Encoding: base64\r\n")

    is_spam, said = of(wants, text)
    assert is_spam and said[stage].startswith("at least 30% of the text is in"), said
    assert not of(wants_other, text)[0] and not of(usual, text)[0]
    assert not of(wants, f"The sign at the endpoint said {text[:6]} and nobody of us could read it.")[0]


def forwarder(node, name):
    """An alias with only external targets."""
    node.command("alias", "create", address := f"{name}@{node.domain}", f"{name}@elsewhere.test")
    return {"address": address}


def test_an_external_alias_has_its_domains_policy_at_rcpt(new_server):
    """Regression: only the policies of accounts were checked."""
    node = new_server(config=CONFIG.replace("greylist = false", "") + test_relay.settings(test_relay.Relay({}).port))
    alias, path = forwarder(node, "away"), f"/domains/{node.domain}/filter"
    ask(node, "PATCH", path, {"allow": ["good.test"], "deny": ["bad.test"]})
    assert is_greylisted(node, alias, "a@new.test") and not is_greylisted(node, alias, "a@good.test")
    with pytest.raises(smtplib.SMTPRecipientsRefused, match="550, b"):
        send(node, alias["address"], "denied", "text", "a@bad.test")
    ask(node, "PATCH", path, {"stages": {"greylist": False}})
    assert not is_greylisted(node, alias, "a@new.test")


def test_external_aliases_count_as_recipients(new_server):
    """Regression: a campaign addressed only to such aliases was forwarded without limit."""
    node = strict(new_server(config=CONFIG + test_relay.settings(test_relay.Relay({}).port)))
    *early, last = (forwarder(node, f"away{number}") for number in range(5))
    for alias in early + early:
        assert "bulk" not in scanned(node, alias, PITCH)[1]
    assert scanned(node, last, PITCH)[1]["bulk"].startswith("5 recipients received this or a near-identical message")
    assert "not forwarded, but delivered to the domain administrator's Junk folder" in node.command("trace", last["address"]).stdout


def found_from(node, address, hello="mail.sender.test", sender="a@sender.test"):
    """Returns the stage results for a message from a public address, supplied by a load balancer.
    Other addresses are not looked up.
    """
    with smtplib.SMTP(local_hostname=hello) as client:
        client.sock = socket.create_connection(node.address("smtp"), timeout=30)
        client.send(PROXY_TCP4 + socket.inet_aton(address) + socket.inet_aton("127.0.0.1") + b"\x40\0\0\x19")
        client.getreply()
        client.sendmail(sender, [node.accounts[1]["address"]], f"Subject: {(subject := next(SUBJECTS))}\n\ntext\n")
    return {finding["stage"]: finding["description"] for finding in trace_of(node, subject)["results"]}


def test_rdns_helo_and_sender_mx_add_to_the_score(tmp_path):
    """Missing reverse DNS, a false HELO name and a sender domain without MX each raise the score.
    """
    from zones import Zones
    zone = """
1.2.0.192.in-addr.arpa. 60 IN PTR mail.named.test.
mail.named.test.        60 IN A 192.0.2.1
named.test.             60 IN MX 10 mail.named.test.
closed.test.            60 IN MX 0 .
"""
    with Zones(zone) as names:
        node = Node(tmp_path, config='proxy_from = ["127.0.0.1"]\n' + settings(names, "")).start()

        def found(address="192.0.2.1", hello="mail.named.test", sender="a@named.test"):
            return {stage: says for stage, says in found_from(node, address, hello, sender).items() if stage in ("rdns", "helo", "sender_mx")}

        try:
            assert found() == {}
            assert found(address="192.0.2.2") == {"rdns": "the client 192.0.2.2 has no forward-confirmed reverse DNS name"}
            assert found(hello="mail.other.test") == {"helo": "the HELO name mail.other.test does not match the reverse DNS name mail.named.test"}
            assert found(hello="Front Desk Printer") == {"helo": 'the HELO name "front?desk?printer" is not a valid host name'}
            assert found(hello="printer") == {"helo": 'the HELO name "printer" is not a fully qualified domain name'}
            for sender in ("a@closed.test", "a@nowhere.test"):
                assert found(sender=sender) == {"sender_mx": f"the domain of the sender {sender} has a null MX, or no MX or address record"}
        finally:
            node.stop()


def test_the_recipient_as_the_sender_decides_alone_but_a_null_sender_does_not(new_server):
    """Regression: the check scored exactly the threshold, so any ham signal let the message pass."""
    node = new_server(config=CONFIG)
    person = node.accounts[1]
    ask(node, "PATCH", f"/accounts/{person['username']}/filter", {"threshold": 15.0})
    await_directory(node)
    for sender, says in (("", "the envelope sender is null, but the message is not marked as a bounce or auto-reply"),
                         (person["address"], "the envelope sender is the recipient's own address and is not authenticated")):
        is_junk, found = scanned(node, person, "See you at lunch", sender=sender)
        assert is_junk == bool(sender) and found["envelope_sender"] == says
    is_junk, found = scanned(node, person, "I am away", sender="", extra="Auto-Submitted: auto-replied\r\n")
    assert not is_junk and "envelope_sender" not in found


def test_a_copy_to_the_sender_does_not_junk_the_other_copies(new_server):
    """Regression: the verdict for the sender's own copy applied to all recipients."""
    node = new_server(config=CONFIG)
    writer, reader = node.accounts[:2]
    await_directory(node)
    is_junk, found = scanned(node, reader, "See you at lunch", sender=writer["address"], also=[writer["address"]])
    assert not is_junk and found["envelope_sender"] == "the envelope sender is one of the recipients and is not authenticated"


def test_a_second_recipient_does_not_excuse_spoofing_the_first(new_server):
    """Regression: with two recipients, the check added a partial score for both and decided for
    neither.
    """
    node = new_server(config=CONFIG)
    victim, other = node.accounts[:2]
    await_directory(node)
    send(node, other["address"], subject := next(SUBJECTS), "See you at lunch", sender=victim["address"], also=[victim["address"]])
    outcomes = {outcome["address"]: outcome for outcome in trace_of(node, subject)["recipients"]}
    own = outcomes[victim["address"]]
    assert "Junk" in own["disposition"] and own["verdict"]["decided_by"] == own["recipient_result"]["stage"] == "envelope_sender"
    assert outcomes[other["address"]]["disposition"] == "delivered to the inbox"


def test_a_noisy_image_is_counted_beside_any_text_and_junked_after_complaints(new_server):
    """Regression: twenty words of text hid the image from the check."""
    node, chance = new_server(accounts=6, config=CONFIG), random.Random(1)
    greys = [chance.randrange(200) for _ in range(36)]

    def got(person, side=300, lines=60):
        words = "\r\n".join("".join(chance.choices("aeioubdklmnrst", k=6)) for _ in range(lines)).encode()
        picture = png(side, lambda x, y: greys[x * 6 // side + y * 6 // side * 6] + chance.randrange(30))
        parts = [b"", part("text/plain", "7bit", words), part("image/png; name=offer.png", "base64", encoded(picture))]
        return scanned(node, person, b"\r\n--b\r\n".join(parts).decode() + "--b--", extra="Content-Type: multipart/mixed; boundary=b\r\n")

    *people, last = node.accounts
    assert [got(person) for person in people][-1][1]["bulk"].startswith("5 recipients received the image offer.png")
    assert "bulk" not in got(last, side=120)[1]
    # It may be a logo. A short note that had it must not count as a copy of the campaign.
    assert "bulk" not in got(last, lines=8)[1]
    assert not until(lambda: any(count(node, person, "Junk") for person in people), 2)
    for person in people[:3]:
        with mail.imap(node, person) as client:
            client.select("INBOX")
            client.store("1", "+FLAGS", "$Junk")
    assert until(lambda: got(last)[0]) and until(lambda: count(node, people[4], "Junk") == 1, 30)


def test_a_file_whose_name_is_no_utf_8_gets_its_line(tmp_path):
    (folder := tmp_path / "mail").mkdir()
    (folder / os.fsdecode(b"caf\xe9")).write_text("Subject: a\n\ntext\n")
    run("filter", "learn", "--state", tmp_path / "state", "--spam", folder)
    for command in (["classify", "--state", tmp_path / "state"], ["sketch", "--reference", folder]):
        assert json.loads(run("filter", *command, "--json", folder))["path"].endswith("caf\ufffd")
