"""Takes the scripts and auto-replies of many recipients to their limits, on the largest messages."""

import pytest

import mail
from nodes import Server
from stalls import no_stall
from test_filter import await_directory
from test_maxima_smtp import SENDER, SMALL, connect, full_header
from test_user_rules import auto_reply, folder, rules

pytestmark = pytest.mark.tier("full", "any_driver")

SCRIPT_BYTES_MAX = 64 * 1024
# As many of the regular expression below as a script may have.
PATTERNS_MAX = 900
REQUIRE = 'require ["body", "editheader", "fileinto", "foreverypart", "include", "mime", "regex", "variables"];\n'
LONG_SUBJECT = b"Subject: " + b"\r\n ".join([b"a" * 900] * 16) + b"\r\n"
PARTS = b"Content-Type: multipart/mixed; boundary=b\r\n\r\n" + (
    b"--b\r\nContent-Type: text/html\r\n\r\n" + b"<p>a&amp;</p>\r\n" * 60) * 1000 + b"--b--\r\n"


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    server = Server(tmp_path_factory.mktemp("maxima-sieve"), accounts=50).start()
    server.unused = iter(server.accounts[1:])
    yield server
    server.stop()


def longest(rule):
    """Returns the longest script that repeats `rule`."""
    count = (SCRIPT_BYTES_MAX - len(REQUIRE)) // len(rule)
    return REQUIRE + rule * (min(count, PATTERNS_MAX) if ":regex" in rule else count)


def owners(node, count, script):
    accounts = [next(node.unused) for _ in range(count)]
    for account in accounts:
        status, answer = rules(node, account, script)
        assert status == 200, answer
    await_directory(node)
    return accounts


def deliver(node, accounts, message):
    # The library reads only the first of the replies.
    with no_stall(node), connect(node, "lmtp") as client:
        client.mail(SENDER)
        for account in accounts:
            assert client.rcpt(account["address"])[0] == 250
        codes = [client.data(message)[0]] + [client.getreply()[0] for _ in accounts[1:]]
    assert codes == [250] * len(accounts)


@pytest.mark.tier("default", "any_driver")
def test_a_script_that_outlasts_its_trial_has_its_full_effect(node):
    rule = 'if header :matches "subject" "*aaaaaaaaaaaaaaaaaaaaaaaaaaaaaab" { stop; }\n'
    [account] = owners(node, 1, REQUIRE + rule * 15 + 'fileinto "Late";\n')
    for _ in range(2):
        deliver(node, [account], LONG_SUBJECT + b"\r\nHello.\r\n")
    assert len(folder(node, account, "Late")) == 2


@pytest.mark.parametrize("rule, message", [
    ('if header :matches "subject" "*aaaaaaaaaaaaaaaaaaaab" { stop; }\n', LONG_SUBJECT + SMALL),
    ('if header :regex "subject" "(a|aa){1,40}b" { stop; }\n', LONG_SUBJECT + SMALL),
    ('if address :contains "to" "z" { stop; }\n', full_header(SENDER, b"To: a@b, c@d\r\n")),
    ('deleteheader :index 1 "a"; addheader "a" "b";\n', full_header(SENDER, b"a:\r\n")),
    ('foreverypart { if body :text :contains "z" { stop; } }\n', PARTS),
], ids=["matches", "regex", "addresses", "edits", "parts"])
def test_the_longest_scripts_of_many_recipients(node, rule, message):
    accounts = owners(node, 7, longest(rule))
    deliver(node, accounts, message)
    assert all(mail.bodies(mail.imap(node, account)) for account in accounts)


def test_the_most_auto_replies_with_the_most_words(node):
    account = next(node.unused)
    for number in range(100):
        auto_reply(node, account, f"reply{number}", words=[f"aaaaaaaab{word}" for word in range(99)] + ["aaa"])
    await_directory(node)
    message = f"To: <{account['address']}>\r\n".encode() + SMALL + (b"a" * 70 + b"\r\n") * 800
    deliver(node, [account], message)
