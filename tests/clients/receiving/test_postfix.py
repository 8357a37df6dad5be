"""Plays the same dialogues to Estafette and to Debian's Postfix, and compares the reply classes.

A dialogue is a list of lines. Each gets one reply, whose first digit must be the same on both
servers. The deliberate differences are listed with their reasons, and must still differ.
"""

import os
import smtplib

import pytest

from conftest import Server, needs
from dialogue import ask, connect, encoded
from postfix import Postfix

pytestmark = [pytest.mark.tier("full", "any_driver"),
              needs("postfix"), pytest.mark.skipif(os.geteuid() != 0, reason="Postfix must start as root")]

HOSTNAME = "mx.provider.example"
USER = "user1@demo.test"
HELLO = ["EHLO client.example"]
MAIL = [*HELLO, "MAIL FROM:<a@remote.example>"]
RCPT = [*MAIL, f"RCPT TO:<{USER}>"]


def sender(argument):
    return "smtp", [*HELLO, f"MAIL FROM:{argument}", f"RCPT TO:<{USER}>"]


def recipient(argument):
    return "smtp", [*MAIL, f"RCPT TO:{argument}"]


def relayed(argument):
    return "submission", [*HELLO, f"MAIL FROM:<{USER}>", f"RCPT TO:{argument}"]


def commands(*lines):
    return "smtp", list(lines)


def message(text):
    return "smtp", [*RCPT, "DATA", encoded(text) + b"\r\n."]


def submitted(text):
    return "submission", [*HELLO, f"MAIL FROM:<{USER}>", "RCPT TO:<b@remote.example>", "DATA", encoded(text) + b"\r\n."]


def chunk(text, last=" LAST"):
    """A BDAT command with its data, which ends with the CRLF that ends every line."""
    return f"BDAT {len(text) + 2}{last}\r\n{text}"


# Each is tried as a sender on port 25, and as a recipient on submission.
PATHS = [
    *(f"<{'a' * length}@r.example>" for length in (64, 65, 300, 512)),
    "<SRS0=HHH=TT=example.org=a@r.example>", "a@r.example", " <a@r.example>", "\t<a@r.example>", "<a@r.example> ",
    "<a..b@r.example>", "<.a.@r.example>", "<a b@r.example>", '<"a b"@r.example>', '<a."b c"@r.example>',
    "<a\\ b@r.example>", '<"a\\"b"@r.example>', '<"a@r.example>', '<"a@r.example">', "<'a@r.example'>",
    "<a@r.example.>", "<a@r.example..>", "<a@r..example>", "<a@-r.example>", "<a@r_x.example>", "<a@R.Example>",
    f"<a@{'r' * 64}.example>", "<a@b@r.example>", "<a@>", "<a@localhost>", "Ann <a@r.example>",
    "<Ann <a@r.example>>", "<<a@r.example>>", "< a@r.example >", "<a@r.example", "a@r.example>",
    "<a(comment)@r.example>", "<a@r.example> (comment)", "<a@host.(none)>", "<a@(none)>", "<a,b@r.example>",
    "<a;b@r.example>", "<mailto:a@r.example>", "<a[b]@r.example>", "<a\tb@r.example>", "<a@r.example;>",
    "<a@r.example,>", "<a@r.example,b@r.example>", "<a%b!c@r.example>", "<a/b=c@r.example>", "<o'neil@r.example>",
    "<a@[192.0.2.7]>", "<a@[IPv6:2001:db8::1]>", "<a@[300.2.3.4]>", "<a@[::1]>", "<a@xn--bcher-kva.example>",
    "<ä@r.example>", "<@x.example:a@r.example>", "<@x.example,@y.example:a@r.example>", "<@:a@r.example>",
    "", "<>", "< >", "<<>>", '<"">', "<root>", "root", "<a@r.example>SIZE=1", "<a@r.example> X=Y",
]
MAIL_PARAMETERS = [
    "SIZE=0", "size=100", "SIZE=", "SIZE=x", "SIZE=-1", "SIZE=1 SIZE=2", "SIZE=99999999999", "BODY=7BIT", "body=8bitmime",
    "BODY=8BIT", "BODY=7BIT BODY=7BIT", "SMTPUTF8", "SMTPUTF8 SMTPUTF8", "AUTH=<>", "AUTH=", "AUTH=<a+b@r.example>",
    "RET=FULL", "RET=hdrs", "RET=SOME", "RET=FULL RET=FULL", "ENVID=a+2Bb", "ENVID=a=b", "ENVID=a+b", "ENVID=",
    "ENVID=" + "a" * 200, "ENVID=a ENVID=b", "REQUIRETLS", "\tSIZE=1  BODY=7BIT",
]
RCPT_PARAMETERS = [
    "NOTIFY=NEVER", "notify=success,failure", "NOTIFY=DELAY,DELAY", "NOTIFY=SUCCESS,", "NOTIFY=NEVER,DELAY", "NOTIFY=",
    "NOTIFY=NEVER NOTIFY=NEVER", "ORCPT=rfc822;a+2Bb@r.example", "ORCPT=rfc822;a+b@r.example",
    "ORCPT=rfc822;SRS0=a=b@r.example", "ORCPT=rfc822;", "ORCPT=a@r.example", "ORCPT=rfc822;" + "a" * 600,
]
LOCAL_RECIPIENTS = [
    f"<{USER}>", USER, f"<{USER.upper()}>", f"<{USER}.>", f'<"{USER}">', '<"user1"@demo.test>', "<user1+x@demo.test>",
    f"<user1+{'x' * 100}@demo.test>", "<nobody@demo.test>", "<user1>", "<postmaster>", "Postmaster",
    f"<postmaster@{HOSTNAME}>", f"<nobody@{HOSTNAME}>", f"<@r.example:{USER}>",
]
NAMES = ["Front Desk Printer", "printer_1", "(none)", "<a>", "a@b", "büro", "192.0.2.7", "[192.0.2.7]", "[x", "a.example.",
         "a" * 400, "a\x01b", "", " "]
TEXTS = [
    "Subject: x\r\n\r\ntext", "Subject: alarm\r\nDisk 2 has failed", "no header at all", "", " indented", "Subject: only",
    "From a@r.example Mon Jan  4 10:00:00 2027\r\nSubject: x\r\n\r\ntext", "Subject: x\r\n\r\na\0b", "Subject: a\0b\r\n\r\nc",
    b"Subject: caf\xe9\r\n\r\n\xff", "Subject: x\r\n\r\n" + "y" * 100_000, "Subject: x\r\n\r\n..\r\n...a",
    "Subject: x\r\n" + "a line of a log\r\n" * 70_000, "Received: by a.example\r\n" * 60 + "\r\ntext",
]
SAME = [
    *map(sender, PATHS), *map(relayed, PATHS), *map(recipient, LOCAL_RECIPIENTS),
    *(sender(f"<a@r.example> {parameter}") for parameter in MAIL_PARAMETERS),
    *(recipient(f"<{USER}> {parameter}") for parameter in RCPT_PARAMETERS),
    *(commands(f"{verb} {name}", "MAIL FROM:<>") for verb in ("HELO", "EHLO") for name in NAMES),
    *map(message, TEXTS), *map(submitted, TEXTS),
    submitted("Subject: lf\n\none\n..two\n"), submitted("Subject: cr\r\r\n\r\r\none\rtwo"),
    *(commands(*HELLO, line) for line in [
        "", " ", "NOOP", "noop x", "NOOP ä", " NOOP", "NOOP\tx", "RSET", "RSET ", "RSET x", "QUIT", "QUIT now", "XYZZY",
        "VRFY", f"VRFY {USER}", "EXPN x", "TURN", "LHLO x", "AUTH PLAIN", "DATA", f"RCPT TO:<{USER}>", "MAIL", "MAIL FROM",
        "MAIL FROM <a@r.example>", "MAIL FROM :<a@r.example>", "MAIL  FROM:<a@r.example>", "mail from:<a@r.example>",
        "MAIL\tFROM:<a@r.example>", "MAIL TO:<a@r.example>", b"MAIL FROM:<\xe4@r.example>", b"EHLO \xe4",
        "MAIL FROM:<ä@ä.example> SMTPUTF8", "STARTTLS x", chunk("x")]),
    commands("MAIL FROM:<>", f"RCPT TO:<{USER}>", "DATA", "Subject: no greeting\r\n."),
    commands("HELO a", "MAIL FROM:<> SIZE=1", f"RCPT TO:<{USER}> NOTIFY=NEVER"),
    commands(f"VRFY {USER}"),
    commands(*MAIL, "MAIL FROM:<>"),
    commands(*MAIL, "DATA"),
    commands(*MAIL, "RCPT TO:<nobody@demo.test>", "DATA"),
    commands(*MAIL, "RCPT TO:<nobody@demo.test>", f"RCPT TO:<{USER}>", f"RCPT TO:<{USER}>", "DATA", "."),
    commands(*RCPT, "DATA x"),
    commands(*RCPT, "RSET", "DATA"),
    commands(*RCPT, *HELLO, "DATA"),
    commands(*RCPT, "DATA", ".", "MAIL FROM:<>"),
    commands(*RCPT, chunk("Subject: x", ""), chunk("\r\n."), "MAIL FROM:<>"),
    commands(*RCPT, chunk("Subject: x", ""), "DATA"),
    commands(*RCPT, "BDAT 0 last"),
    commands(*RCPT, "BDAT x"),
]

# The reason, the class of Estafette's last reply, and the dialogues.
DIFFERENT = [
    ("A bare CR or LF on port 25 is how SMTP smuggling works. `smtp.normalize_bare_newlines` allows it.",
     "5", [message("Subject: x\n\ntext"), message("Subject: x\r\n\r\na\rb")]),
    ("Only CRLF ends a command, for the same reason.", "5", [commands("NOOP\r"), commands("NOOP a\rb")]),
    ("A next hop that ignores NUL could take a line of dots and NULs for the end of the data.",
     "5", [message("Subject: x\r\n\r\n\0."), submitted("Subject: x\r\n\r\n\0.")]),
    ("A line of a message is limited to 1 MiB.", "5", [message("Subject: x\r\n\r\n" + "y" * 1_100_000)]),
    ("Users may send only as their own addresses. Postfix checks neither header nor envelope by default.",
     "5", [submitted("From: zoe@other.example\r\n\r\ntext"), submitted("From: root\r\n\r\ntext"),
           ("submission", [*HELLO, "MAIL FROM:<zoe@other.example>"])]),
    ("Relaying is refused for good. The default of Postfix defers it, in case of a configuration error.",
     "5", [recipient("<a@r.example>"), recipient("<user1%r.example@demo.test>"), recipient("<a@r.example@demo.test>")]),
    ("A local part is limited to 512 bytes, so that Return-Path fits into a header line.",
     "5", [sender(f"<{'a' * 513}@r.example>")]),
    ("Nothing can be returned to an empty local part, a control character or a broken A-label.",
     "5", [sender("<@r.example>"), sender('<""@r.example>'), sender('<"a\tb"@r.example>'), sender("<a@xn--a.example>")]),
    ("Address literals are not hosted, because a node may be behind a proxy and not know its address.",
     "5", [recipient("<postmaster@[127.0.0.1]>")]),
    ("Postfix refuses a leading hyphen to protect the commands that it runs. Estafette runs none.",
     "2", [sender("<-a@r.example>")]),
    ("A U-label has one A-label, so it needs no SMTPUTF8. A numeric domain simply does not resolve.",
     "2", [sender("<a@bücher.example>"), sender("<a@192.0.2.7>")]),
    ("VRFY does not reveal which addresses exist.", "2", [commands(*HELLO, "VRFY nobody@demo.test")]),
    ("RFC 5321 §4.1.1.8 recommends HELP.", "2", [commands("HELP")]),
]


@pytest.fixture(scope="module")
def peers(tmp_path_factory):
    config = f'[node]\nhostname = "{HOSTNAME}"\n[filter]\nenabled = false\n'
    server = Server(tmp_path_factory.mktemp("postfix"), config=config).start()
    try:
        with Postfix(HOSTNAME, server.domain, [USER]) as postfix:
            yield server, postfix
    finally:
        server.stop()


def replies(client, lines):
    found = []
    try:
        for line in lines:
            found.append(ask(client, line))
    except smtplib.SMTPServerDisconnected:
        found.append("closed")
    return found


def play(peers, dialogue):
    """Returns the replies of Estafette and of Postfix."""
    (server, postfix), (listener, lines) = peers, dialogue
    account = next(account for account in server.accounts if account["address"] == USER)
    with connect(server, listener, account if listener == "submission" else None) as ours, \
            connect(postfix, listener) as theirs:
        return replies(ours, lines), replies(theirs, lines)


def classes(found):
    return "".join(reply[0] for reply in found)


def describe(dialogue, ours, theirs):
    listener, lines = dialogue
    steps = [f"{line[:70]!r}: {our[:60]!r}, Postfix {their[:60]!r}"
             for line, our, their in zip(lines, ours, theirs) if our[0] != their[0]]
    return f"{listener}: {steps[0] if steps else [line[:70] for line in lines]}"


def test_reply_classes_agree(peers):
    played = [(dialogue, *play(peers, dialogue)) for dialogue in SAME]
    wrong = [describe(dialogue, ours, theirs) for dialogue, ours, theirs in played if classes(ours) != classes(theirs)]
    assert not wrong, "\n".join(wrong)


def test_the_deliberate_differences_remain(peers):
    wrong = []
    for reason, expected, dialogues in DIFFERENT:
        for dialogue in dialogues:
            ours, theirs = play(peers, dialogue)
            if classes(ours)[-1] != expected or classes(theirs)[-1] == expected:
                wrong.append(f"{describe(dialogue, ours, theirs)} ({reason})")
    assert not wrong, "\n".join(wrong)
