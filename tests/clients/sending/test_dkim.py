"""DKIM: which mail is signed, whether other verifiers accept it, and how keys are managed."""

import concurrent.futures
import json
import re
import subprocess

import dkim
import pytest

import mail
from conftest import needs
from corpus import crlf, spam_assassin  # noqa: F401 (a fixture)
from nodes import Server
from signatures import RECIPIENTS, arrival, keys, mail_dkim, signers
from tenants import Tenant, call, console
from test_filter import await_directory
from test_relay import Relay, settings
from test_user_rules import rules

pytestmark = pytest.mark.tier("default", "any_driver")

HOST = '[node]\nhostname = "mx.provider.test"\n'


@pytest.fixture(scope="module")
def relay():
    made = Relay()
    yield made
    made.close()


@pytest.fixture(scope="module")
def node(tmp_path_factory, relay):
    config = HOST + '[filter]\nenabled = false\n[dns]\nresolvers = ["127.0.0.1:9"]\ntimeout = "100ms"\n'
    made = Server(tmp_path_factory.mktemp("dkim"), config=config + settings(relay.port)).start()
    yield made
    made.stop()


def submit(client, author, text, options=()):
    """Sends a message with BDAT to a new recipient, and returns that recipient."""
    to, text = next(RECIPIENTS), f"From: <{author}>\r\n".encode() + text
    assert client.mail("", options)[0] == 250 and client.rcpt(to)[0] == 250
    client.send(b"BDAT %d LAST\r\n" % len(text) + text)
    reply = client.getreply()
    assert reply[0] == 250, (reply, text[:2000])
    return to


def sent(node, relay, account, text=b"Subject: hello\r\n\r\ntext\r\n", author=None, options=()):
    with mail.submission(node, account) as client:
        return arrival(relay, submit(client, author or account["address"], text, options))[1]


def openssl(*arguments, input=None):
    return subprocess.run(["openssl", *arguments], input=input, text=True, check=True, capture_output=True).stdout


def test_the_first_messages_make_one_key_and_their_signatures_cover_the_header(node, relay):
    tenant = Tenant(node)
    assert "dkim" not in node.command("audit", "--domain", tenant.name).stdout
    with concurrent.futures.ThreadPoolExecutor() as pool:
        messages = list(pool.map(lambda _: sent(node, relay, tenant.ann), range(4)))
    (key,) = keys(node, "list", tenant.name)
    assert (key["algorithm"], key["state"]) == ("rsa", "active")
    assert [signers(message, [key]) for message in messages] == [[(tenant.name, key["selector"])]] * 4
    for added in (b"Subject: other", b"From: <x@other.test>", b"Reply-To: <x@other.test>", b"Cc: <x@other.test>"):
        assert signers(added + b"\r\n" + messages[0], [key]) == [None], added
    assert signers(messages[0] + b"more\r\n", [key]) == [None]


@pytest.mark.parametrize("text, options", [
    (b"\r\ntext \r\n \t\r\n\r\n \r\n", []),
    (b"Subject: no body\r\n", []),
    (b"\r\nno line ending ", []),
    (b"Subject:\tform\x0cfeed \r\n \t folded\r\n\r\n" + b"long " * 300 + b"\r\n", []),
    (b"\r\n" + b"a line  with spaces \r\n\r\n" * 30_000 + b" \r\n" * 100_000, []),
    (b"Content-Transfer-Encoding: binary\r\n\r\n\0\r\r\n\n", ["BODY=BINARYMIME"]),
    ("Subject: Grüße\r\n\r\ntext\r\n".encode(), ["SMTPUTF8"]),
], ids=["blank lines", "no body", "no line ending", "long line", "large", "binary", "UTF-8"])
def test_signatures_hold_for_unusual_and_converted_messages(node, relay, text, options):
    message = sent(node, relay, node.accounts[0], text, options=options)
    (key,) = keys(node, "list", node.domain)
    assert signers(message, [key]) == [(node.domain, key["selector"])]


def test_only_mail_that_is_entitled_to_it_is_signed(node, relay):
    ann, bob, author = node.accounts[1], node.accounts[2], node.accounts[3]["address"]
    (key,), to = keys(node, "list", node.domain), next(RECIPIENTS)
    node.command("account", "forward", bob["address"], to)
    node.command("account", "send-as", "add", ann["address"], "*")
    await_directory(node)
    text = f"From: <{author}>\r\nSubject: hello\r\n\r\ntext\r\n"
    for connect, sender in [(mail.smtp, "x@other.test"), (mail.smtp, author), (mail.smtp, ""), (mail.lmtp, author)]:
        with connect(node) as client:
            client.sendmail(sender, [bob["address"]], text)
        assert signers(arrival(relay, to)[1], [key]) == [], sender
    with mail.submission(node, ann) as client:
        client.sendmail(ann["address"], [bob["address"]], text)
    assert signers(arrival(relay, to)[1], [key]) == [(node.domain, key["selector"])]
    for foreign in ("ann@other.test", f"ann@not-hosted.{node.domain}"):
        assert signers(sent(node, relay, ann, author=foreign), [key]) == []


def test_mail_that_the_server_writes_is_signed(node, relay):
    console(node, "POST", "/domains", {"name": "provider.test", "plan": "large"})
    account, gone, sender = node.accounts[3], next(RECIPIENTS), next(RECIPIENTS)
    relay.answers[gone] = ["550 5.1.1 User unknown"]
    console(node, "POST", "/aliases", {"address": f"gone@{node.domain}", "destinations": [gone]})
    console(node, "PUT", f"/accounts/{account['username']}/auto-replies/away", {"text": "I am away."})
    await_directory(node)
    for to, domain in [(f"gone@{node.domain}", "provider.test"), (account["address"], node.domain)]:
        with mail.smtp(node) as client:
            client.sendmail(sender, [to], f"From: <{sender}>\r\nTo: <{to}>\r\nSubject: hello\r\n\r\ntext\r\n")
        message, (key,) = arrival(relay, sender)[1], keys(node, "list", domain)
        assert signers(message, [key]) == [(domain, key["selector"])]


def test_an_auto_reply_is_not_signed_by_another_domain_that_passed_the_message_on(node, relay):
    tenant, sender, team = Tenant(node), next(RECIPIENTS), f"team@{node.domain}"
    console(node, "POST", "/aliases", {"address": team, "destinations": [tenant.ann["address"], tenant.bob["address"]]})
    assert rules(node, tenant.ann, f'require "vacation"; vacation :addresses "{team}" "I am away.";')[0] == 200
    await_directory(node)
    with mail.smtp(node) as client:
        client.sendmail(sender, [team], f"From: <{sender}>\r\nTo: <{team}>\r\nSubject: hello\r\n\r\ntext\r\n")
    message, (key,) = arrival(relay, sender)[1], keys(node, "list", tenant.name)
    assert signers(message, [key]) == [(tenant.name, key["selector"])]


@needs("openssl")
def test_imported_keys_sign_for_a_domain_alias_with_both_algorithms(node, relay):
    alias, account = "xn--bcher-kva.test", node.accounts[0]
    node.command("domain", "alias", "add", node.domain, "bücher.test")
    pkcs8, ed25519 = openssl("genpkey", "-algorithm", "rsa"), openssl("genpkey", "-algorithm", "ed25519")
    pkcs1 = openssl("rsa", "-traditional", input=pkcs8)
    public = "".join(openssl("pkey", "-pubout", input=pkcs8).splitlines()[1:-1])
    (key,) = keys(node, "import", alias, "-", "--selector", "old", input=pkcs1)
    assert (key["state"], key["record_name"]) == ("active", f"old._domainkey.{alias}")
    assert key["record_value"] == f"v=DKIM1; k=rsa; p={public}"
    keys(node, "import", alias, "-", "--selector", "ed", "--activate", input=ed25519)
    published = keys(node, "import", alias, "-", "--selector", "next", input=pkcs8)
    assert [key["state"] for key in published] == ["active", "active", "pending"] and published[2]["problem"]
    author = account["address"].replace(node.domain, alias)
    assert signers(sent(node, relay, account, author=author), published) == [(alias, "old"), (alias, "ed")]
    shown = json.dumps(published) + node.command("audit", "--json").stdout + node.log()
    assert "domain.dkim.add" in shown and not any(pem.splitlines()[-2] in shown for pem in (pkcs1, pkcs8, ed25519))
    keys(node, "activate", alias, "next")
    assert [key["state"] for key in keys(node, "remove", alias, "ed")] == ["retired", "active"]
    assert signers(sent(node, relay, account, author=author), published) == [(alias, "next")]
    assert "rotate to a new key first" in node.command("domain", "dkim", "remove", alias, "next", check=False).stderr


@pytest.mark.tier("full", "any_driver")
@needs("openssl")
def test_unusable_keys_are_refused_with_the_reason(node):
    def rsa(*options):
        return openssl("genpkey", "-algorithm", "rsa", *(word for option in options for word in ("-pkeyopt", option)))

    good, curve = rsa(), openssl("genpkey", "-algorithm", "ec", "-pkeyopt", "ec_paramgen_curve:P-256")
    for pem, reason in [
        (rsa("rsa_keygen_bits:1024"), "fewer than 2048 bits"),
        (rsa("rsa_keygen_pubexp:3"), "exponent below 65537"),
        (rsa("rsa_keygen_bits:2560"), "2048, 3072 or 4096 bits"),
        (curve, "only RSA and Ed25519"),
        (openssl("ec", input=curve), "only RSA and Ed25519"),
        (openssl("pkey", "-aes128", "-passout", "pass:secret", input=good), "is encrypted"),
        (openssl("rsa", "-traditional", "-aes128", "-passout", "pass:secret", input=good), "is encrypted"),
        (openssl("pkey", "-pubout", input=good), "no private key found"),
        (good[:500], "damaged"),
    ]:
        done = node.command("domain", "dkim", "import", node.domain, "-", "--selector", "bad", input=pem, check=False)
        assert done.returncode and reason in done.stderr, (reason, done.stderr)
    done = node.command("domain", "dkim", "import", node.domain, "-", "--selector", "a b", input=good, check=False)
    assert "a selector consists of" in done.stderr


def test_only_its_administrators_manage_the_keys_of_a_domain(node):
    tenant, path = Tenant(node), f"/domains/{node.domain}/dkim"
    key = {"selector": "a", "private_key": ""}
    for account in (tenant.admin, node.accounts[1]):
        for method, rest, body in [("GET", "", None), ("POST", "/check", None), ("POST", "/rotate", {}),
                                   ("POST", "/import", key), ("POST", "/keys/a/activate", None),
                                   ("DELETE", "/keys/a", None)]:
            assert call(node, account, method, path + rest, body)[0] == 403, rest
    rotate = (node, tenant.admin, "POST", f"/domains/{tenant.name}/dkim/rotate", {"algorithm": "ed25519"})
    assert [call(*rotate)[0], call(*rotate)[1]["code"]] == [200, "dkim-key-pending"]


def test_signing_can_be_turned_off(new_server, relay):
    server = new_server(config=settings(relay.port, "[dkim]\nsign = false"))
    assert signers(sent(server, relay, server.accounts[0]), []) == []


def without_repeated_fields(header):
    """Renames the further instances of the fields that a submission may have only once."""
    seen = set()

    def rename(found):
        is_repeated = found[1].lower() in seen
        seen.add(found[1].lower())
        return b"X-Further-" * is_repeated + found[0]

    return re.sub(rb"(?im)^(Date|Reply-To|To|Cc|Bcc|Message-ID|In-Reply-To|References|Subject)[ \t]*:", rename, header)


def assert_all_verify(node, relay, messages, folder):
    """Submits messages under a hosted From. Both verifiers must accept what the relay host gets."""
    tenant = Tenant(node)
    keys(node, "rotate", tenant.name, "--algorithm", "ed25519", "--selector", "ed")
    ed25519, rsa = keys(node, "activate", tenant.name, "ed")
    names, texts = [], []
    for start in range(0, len(messages), 100):
        with mail.submission(node, tenant.ann) as client:
            recipients = []
            for name, text in messages[start:start + 100]:
                header, separator, body = crlf(re.sub(rb"\AFrom .*\n", b"", text)).partition(b"\r\n\r\n")
                header = header.lstrip(b" \t")  # The first line would continue the new From field.
                header = re.sub(rb"(?m)^([!-9;-~]+)[ \t]+:", rb"\1:", header)  # dkimpy refuses this obsolete form.
                header = re.sub(rb"(?im)^((Resent-)?(From|Sender)[ \t]*:)", rb"X-Original-\1", header)
                header = re.sub(rb"\r(?!\n)", b" ", header)  # A submission with one is rejected.
                header = without_repeated_fields(header)
                recipients.append(submit(client, tenant.ann["address"], header + separator + body))
                names.append(name)
        texts += [arrival(relay, to)[1] for to in recipients]
    failures, expected = [], [(tenant.name, rsa["selector"]), (tenant.name, "ed")]
    for name, text, perl in zip(names, texts, mail_dkim(texts, rsa, folder), strict=True):
        try:
            python = signers(text, [rsa, ed25519])[:2]
        except dkim.MessageFormatError as error:
            python = str(error)
        if (python, perl) != (expected, "pass"):
            failures.append((name, python, perl))
    print(f"{len(texts) - len(failures)} of {len(texts)} messages pass dkimpy and Mail::DKIM")
    assert not failures, failures
    assert mail_dkim([texts[0] + b"more\r\n"], rsa, folder) == ["fail (body has been altered)"]


@pytest.mark.tier("full", "any_driver")
@needs("Mail::DKIM")
def test_difficult_mail_passes_two_verifiers(node, relay, difficult_mail, tmp_path):
    assert_all_verify(node, relay, [(path.name, path.read_bytes()) for path in difficult_mail], tmp_path)


@pytest.mark.tier("long")
@pytest.mark.timeout(1800)
@needs("Mail::DKIM")
def test_the_corpus_passes_two_verifiers(node, relay, spam_assassin, tmp_path):  # noqa: F811
    assert_all_verify(node, relay, spam_assassin, tmp_path)
