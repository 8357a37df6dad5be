"""Tests Sieve through deliveries, and compares its tests and flags with Dovecot's Pigeonhole."""

import base64
import os
import pathlib
import re
import subprocess
import tempfile

import pytest

import mail
from nodes import Server
from test_filter import await_directory, until
from test_user_rules import folder, rules, subjects

pytestmark = pytest.mark.tier("default", "any_driver")

REQUIRE = ('require ["body", "envelope", "fileinto", "imap4flags", "relational", "subaddress", "variables", '
           '"comparator-i;ascii-numeric", "date", "editheader", "enotify", "environment", "extracttext", "foreverypart", '
           '"ihave", "index", "mime", "regex"];\n')
COUNT = ':comparator "i;ascii-numeric" :count "eq"'
HEADER = "From: Ann <ann+news@other.test>\nTo: undisclosed-recipients:;\nSubject: [team] lunch\n"
INVITATION = HEADER + f"""MIME-Version: 1.0
Content-Type: multipart/mixed; boundary=outer

A preamble.
--outer
Content-Type: multipart/alternative; boundary=inner

--inner
Content-Type: text/plain; charset=iso-8859-1
Content-Transfer-Encoding: quoted-printable

Only in the plain caf=E9.
--inner
Content-Type: text/html

<p>Rich <b>words</b></p>
--inner
Content-Type: text/calendar; method=REQUEST
Content-Transfer-Encoding: base64

{base64.b64encode(b"BEGIN:VCALENDAR METHOD:REQUEST").decode()}
--inner--
--outer
Content-Type: text/csv
Content-Disposition: attachment; filename=menu.csv

soup,salad
--outer
Content-Type: application/json

[42]
--outer
Content-Type: message/rfc822

Subject: earlier

A quoted message.
--outer--
An epilogue.
"""
MESSAGES = {
    "invitation": ("ann+news@other.test", INVITATION),
    "plain": ("ann@other.test", HEADER + "\nOnly words.\n"),
    "empty body": ("bob+@elsewhere.test", HEADER + "\n"),
}
TESTS = [
    *(f'body :text :contains "{word}"' for word in ("Only in", "café", "Rich words", "<b>", "salad", "42", "quoted", "preamble")),
    *(f'body :content "{kind}" :contains "{word}"' for kind, word in (
        ("text/calendar", "METHOD:REQUEST"), ("text/plain", "Rich"), ("text/html", "<b>"), ("text", "salad"), ("", "42"),
        ("application", "42"), ("application/json", "42"), ("/json", "42"), ("application/", "42"), ("multipart", "preamble"),
        ("multipart/mixed", "epilogue"), ("multipart", "--"), ("multipart", "salad"), ("message/rfc822", "Subject: earlier"),
        ("message/rfc822", "quoted"), ("${kind}", "salad"))),
    f'body :content "text" {COUNT} "5"',
    'body :raw :contains "caf=E9"',
    'body :raw :matches "*--inner*"',
    'allof (header :matches "subject" "[*]*", body :matches "*Only*", string "${1}" "team")',
    *(f'envelope {part} "from" "{value}"' for part, value in (
        (":all", "ann@other.test"), (":localpart", "ann"), (":detail", ""), (":user", "ann"), (":detail", "news"), (":domain", "OTHER.test"))),
    'address :detail "from" "news"',
    'address :user :contains "to" "undisclosed"',
    'hasflag "set" "x B"',
    'hasflag "set" ""',
    'hasflag :contains "set" "y ee"',
    f'hasflag {COUNT} "set" "3"',
    "/*/ a comment */ true",
    *(f'header :regex "subject" "{pattern}"' for pattern in (r"^\\[TEAM] l", "^[[:alpha:]]", "u.{2}h$", "(x|y)+", "[]m][]m]")),
    'header :comparator "i;octet" :regex "subject" "TEAM"',
    'allof (address :regex "from" "^(.*)[+](x)?(.*)@", string "${3}/${2}/${1}" "news//ann")',
    *(f'header :index {index} "x-added" "{value}"' for index in ("1", "2", "1 :last", "3") for value in ("première", "last")),
    'header :index 2 :contains ["subject", "from"] "ann"',
    'header :count "eq" :comparator "i;ascii-numeric" "x-added" "2"',
    *(f'header :mime {option} "content-type" "{value}"' for option, value in (
        (":type", "multipart"), (":subtype", "html"), (":anychild :subtype", "html"), (":anychild :contenttype", "application/json"),
        (':param "boundary"', "outer"), (':anychild :param ["method", "charset"]', "request"))),
    'header :mime :anychild :param "filename" :matches "content-disposition" "*.csv"',
    'exists :mime :anychild "content-disposition"',
    'string "${parts}" "/multipart/multipart/text/text/text/text/application/message"',
    'string :contains "${texts}" "soup,"',
    *(f'valid_notify_method "{uri}"' for uri in ("mailto:a@other.test?subject=a%20b", "mailto:a b", "xmpp:a@other.test")),
    'notify_method_capability "mailto:a@other.test" "online" "maybe"',
    'environment :contains "unknown" ""',
    *(f'ihave "{extension}"' for extension in ("copy", "unknown")),
]
PREPARATION = """addheader "X-Added" "gone"; addheader "X-Added" "première"; addheader :last "X-Added" "last";
deleteheader :index 2 :matches "x-added" "g*";
foreverypart {
    if header :mime :type :matches "content-type" "*" { set "parts" "${parts}/${1}"; }
    extracttext :first 5 "text"; set "texts" "${texts}${text}";
}
"""
SCRIPT = (REQUIRE + PREPARATION + 'set "kind" "text/csv"; set "set" "a b A \\\\Seen";\n'
          + "".join(f'if {test} {{ addflag "t{number}"; }}\n' for number, test in enumerate(TESTS))
          + 'keep :flags "overridden"; addflag "\\\\Flagged \\\\Odd"; keep;')


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    made = Server(tmp_path_factory.mktemp("sieve"), accounts=12).start()
    yield made
    made.stop()


@pytest.fixture(scope="module")
def accounts(node):
    return iter(node.accounts)


def deliver(node, account, script, text, sender="ann@other.test"):
    status, answer = rules(node, account, script)
    assert status == 200, answer
    await_directory(node)
    with mail.lmtp(node) as client:
        client.sendmail(sender, [account["address"]], text.replace("\n", "\r\n").encode())


def pigeonhole_flags(script, text, sender, recipient):
    # Started by root, sieve-test runs as nobody, who cannot enter pytest's temporary directories.
    with tempfile.TemporaryDirectory() as name:
        directory = pathlib.Path(name)
        directory.chmod(0o777)
        user = "mail_uid = nobody\nmail_gid = nogroup\n" if os.geteuid() == 0 else ""
        settings = f"ssl = no\n{user}mail_location = maildir:{name}/mail\nplugin {{\nsieve_extensions = +editheader\n}}\n"
        for file, content in (("settings", settings), ("script.sieve", script), ("message", text)):
            (directory / file).write_text(content)
        command = ["sieve-test", "-c", "settings", "-f", sender, "-a", recipient, "script.sieve", "message"]
        done = subprocess.run(command, cwd=name, capture_output=True, text=True, timeout=60)
    assert done.returncode == 0, done.stderr
    return set(re.search("add IMAP flags: (.*)", done.stdout).group(1).lower().split())


@pytest.mark.needs("sieve-test")
@pytest.mark.parametrize("name", MESSAGES)
def test_results_equal_those_of_pigeonhole(node, accounts, name):
    (sender, text), account = MESSAGES[name], next(accounts)
    deliver(node, account, SCRIPT, text, sender)
    with mail.imap(node, account) as client:
        client.select("INBOX", readonly=True)
        flags = re.search(r"FLAGS \((.*?)\)", client.fetch("1", "FLAGS")[1][0].decode()).group(1)
    ours, theirs = set(flags.lower().split()) - {"\\recent"}, pigeonhole_flags(SCRIPT, text, sender, account["address"])
    tests = {f"t{number}": test for number, test in enumerate(TESTS)}
    assert {tests.get(flag, flag): flag in theirs for flag in ours ^ theirs} == {}


@pytest.mark.parametrize("test, text", [
    ('body :content "text/calendar" :contains "METHOD:REQUEST"', INVITATION),
    ('body :text :contains "only in the plain"', INVITATION),
    ("body :text :contains [" + "".join(f'"keyword{n}", ' for n in range(99)) + '"the end"]',
     HEADER + "\n" + "Some ordinary words were written here.\n" * 1600 + "The end.\n"),
], ids=["calendar", "plain alternative", "word list"])
def test_body_test_files_the_message(node, accounts, test, text):
    account = next(accounts)
    deliver(node, account, f'{REQUIRE}if {test} {{ fileinto "Found"; }}', text)
    assert subjects(node, account, "Found") == ["[team] lunch"]


def test_redirect_with_a_display_name(node, accounts):
    account, other = next(accounts), next(accounts)
    deliver(node, account, f'redirect "Some One <{other["address"]}>";', INVITATION)
    assert (subjects(node, account), subjects(node, other)) == ([], ["[team] lunch"])


def test_vacation_seconds_and_suppression(node, accounts):
    account, writer = next(accounts), next(accounts)

    def write(subject, options="", header=""):
        script = f'require "vacation-seconds"; vacation :seconds 60 :handle "{subject}" {options} "Away";'
        deliver(node, account, script, f"To: {account['address']}\nSubject: {subject}\n{header}\ntext\n", writer["address"])

    write("own address", f':addresses "{writer["address"]}"')
    write("suppressed", header="X-Auto-Response-Suppress: DR, OOF\n")
    write("receipts only", header="X-Auto-Response-Suppress: DR, RN\n")
    assert until(lambda: folder(node, writer))
    mail.wait_for(lambda: node.command("queue", "list", "--json").stdout.strip() == "[]", "an empty queue")
    assert subjects(node, writer) == ["Auto: receipts only"]
