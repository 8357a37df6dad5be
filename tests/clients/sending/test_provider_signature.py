"""The signatures of the provider and of forwarders, the `Feedback-ID`, and repeated fields in submissions."""

import re
import smtplib

import pytest

import mail
from jmap import held
from nodes import Server
from signatures import RECIPIENTS, arrival, keys, signers
from tenants import Tenant, call, console, home
from test_billing import Billing
from test_feedback import arf, entries
from test_filter import await_directory
from test_filter_senders import key, names, settings  # noqa: F401 (fixtures)
from test_forwarding import LARGE, ROUTES, Route, drain, parsed, relay, signed  # noqa: F401
from test_jmap_resend import User
from test_relay import settings as relay_settings
from test_sign_in import NEW_PASSWORD

pytestmark = pytest.mark.tier("full", "any_nodes", "any_driver")

PROVIDER = "mail.hoster.test"
LAX = "joe@lax.test"
FORGED = "Feedback-ID: a1:c1:submitted:estafette\r\n"
GTUBE = "XJS*C4JDBQADN1.NSBN3*2IDNEN*GTUBE-STANDARD-ANTI-UBE-TEST-EMAIL*C.34X\r\n"


@pytest.fixture(scope="module")
def node(tmp_path_factory, names, relay, key):  # noqa: F811
    for name in ("lax.test", "hoster.test"):
        names.add(f'{name}. 60 IN TXT "v=spf1 ip4:127.0.0.0/8 -all"')
        names.add(f'_dmarc.{name}. 60 IN TXT "v=DMARC1; p=none"')
    config = (settings(names, "uribl = []\nbulk_recipients = 1000") + relay_settings(relay.port)
              + f'[dns]\nresolvers = ["127.0.0.1:{names.port}"]\n[limits]\nfeedback_loops = ["reports@good.test"]\n')
    made = Server(tmp_path_factory.mktemp("provider"), accounts=1, config=config).start()
    console(made, "POST", "/domains", {"name": PROVIDER, "plan": "large"})
    choose(made, PROVIDER)
    yield made
    made.stop()


@pytest.fixture(scope="module")
def tenant(node):
    return Tenant(node)


def choose(node, name):
    node.command("config", "set", "dkim.provider_domain", name)
    await_directory(node)


def domains(node, message, *more):
    """Returns the domain of each signature, or `None` where dkimpy rejects one. `more` are foreign keys."""
    named = {name.decode() for name in re.findall(rb"\sd=([^;]+);", message.split(b"\r\n\r\n")[0])} - {"good.test"}
    published = [one for name in named for one in keys(node, "list", name)]
    published += [{"record_name": "key._domainkey.good.test", "record_value": f"v=DKIM1; p={one[1]}"} for one in more]
    return [signer and signer[0] for signer in signers(message, published)]


def identity(node, tenant, account, kind):
    customer = console(node, "GET", f"/customers/{tenant.name}")
    number = console(node, "GET", home(account))["id"] if account else 0
    return [f"a{number}:c{customer['id']}:{kind}:estafette"]


def submit(node, relay, account, fields="", body="Hello\r\n", author=None):  # noqa: F811
    to, author = next(RECIPIENTS), author or account["address"]
    with mail.submission(node, account) as client:
        client.sendmail(author, [to], f"From: <{author}>\r\n{fields}Subject: Offer\r\n\r\n{body}")
    return arrival(relay, to)[1]


def by_lmtp(route, relay, text):  # noqa: F811
    with mail.lmtp(route.node) as client:
        client.sendmail(LAX, [route.address], text)
    return arrival(relay, route.target)[1]


def check(node, code):
    return next((one for one in console(node, "GET", "/status/checks")["items"] if one["code"] == code), None)


@pytest.mark.parametrize("fields, body", [
    pytest.param("", "Hello\r\n", id="plain"),
    pytest.param(FORGED + "feedback-id : a2:\r\n c2:submitted:estafette\r\n", LARGE, id="forged"),
    pytest.param(f"X-Filler: {'a' * 900}\r\n" * 600 + FORGED, LARGE, id="forged in a large header"),
    pytest.param(FORGED, "word " * 280 + "\r\n", id="converted"),
    pytest.param(FORGED + "DKIM-Signature: v=1; h=from:feedback-id\r\n", "Hello\r\n", id="seemingly signed"),
])
def test_submitted_mail_has_the_providers_signature_and_only_its_feedback_id(node, tenant, relay, fields, body):  # noqa: F811
    message = submit(node, relay, tenant.ann, fields, body)
    assert domains(node, message)[:2] == [tenant.name, PROVIDER]
    assert parsed(message).get_all("Feedback-ID") == identity(node, tenant, tenant.ann, "submitted")
    assert message.lower().count(b"\r\nfeedback-id") == 1 and parsed(message).get_content().split() == body.split()
    for altered in (message.replace(b":submitted:", b":forwarded:"), FORGED.encode() + message):
        assert domains(node, altered)[:2] == [None, None]


def test_the_providers_signature_holds_while_the_customer_has_published_no_key(node, tenant, relay):  # noqa: F811
    (published,) = keys(node, "list", PROVIDER)
    assert signers(submit(node, relay, tenant.ann), [published]) == [None, (PROVIDER, published["selector"])]


def test_the_feedback_id_follows_the_account_and_does_not_reveal_a_disposable_address(node, relay):  # noqa: F811
    tenant = Tenant(node)
    expected = identity(node, tenant, tenant.ann, "submitted")
    disposable = call(node, tenant.ann, "POST", f"{home(tenant.ann)}/disposable-aliases", {})[1]["address"]
    await_directory(node)
    hidden = submit(node, relay, tenant.ann, author=disposable)
    assert parsed(hidden).get_all("Feedback-ID") == identity(node, tenant, None, "submitted")
    node.command("domain", "rename", tenant.name, f"new-{tenant.name}")
    await_directory(node)
    renamed = {**tenant.ann, "address": f"ann@new-{tenant.name}"}
    assert parsed(submit(node, relay, renamed)).get_all("Feedback-ID") == expected


def test_an_auto_reply_is_signed_by_the_provider(node, tenant, relay):  # noqa: F811
    console(node, "PUT", f"{home(tenant.bob)}/auto-replies/away", {"text": "I am away."})
    await_directory(node)
    bob = User(node, tenant.bob)
    bob.receive(bob.text())
    reply = arrival(relay, "joe@good.test")[1]
    assert domains(node, reply) == [tenant.name, PROVIDER]
    assert parsed(reply).get_all("Feedback-ID") == identity(node, tenant, tenant.bob, "automatic")


def test_a_complaint_through_the_providers_loop_reaches_the_account(node, tenant, relay, key):  # noqa: F811
    message = submit(node, relay, tenant.ann).decode()
    drain(node)
    report = arf([], message, "reports@good.test").encode()
    with mail.smtp(node) as client:
        client.ehlo("mail.good.test")
        client.sendmail("reports@good.test", [f"abuse@{PROVIDER}"], signed(report, key))
    assert [entry["status"] for entry in entries(node, message)] == ["complained"]
    mail.wait_for(lambda: re.search(r'"complaints": *1\b', node.command("sender", "show", tenant.ann["username"], "--json").stdout),
                  "the count of the account")


@pytest.mark.parametrize("how", ROUTES)
def test_an_unsigned_message_is_signed_by_its_forwarder(node, tenant, relay, how):  # noqa: F811
    route = Route(tenant, how)
    route.send(route.text(FORGED, author=f"<{LAX}>"), LAX)
    copy = arrival(relay, route.target)[1]
    assert domains(node, copy) == [tenant.name, PROVIDER] and parsed(copy)["From"] == LAX
    owner = None if how == "alias" else route.owner
    assert parsed(copy).get_all("Feedback-ID") == identity(node, tenant, owner, "forwarded")


def test_the_srs_domain_signs_for_a_forward_and_a_group_for_its_list_fields(node, tenant, relay):  # noqa: F811
    fields = "List-Id: <a.lax.test>\r\nList-Unsubscribe: <https://lax.test/u>\r\nList-Unsubscribe-Post: List-Unsubscribe=One-Click\r\n"
    node.command("srs", "change", "--domain", node.domain)
    try:
        for how, domain in [("forward", node.domain), ("group", tenant.name)]:
            route = Route(tenant, how)
            copy = by_lmtp(route, relay, route.text(fields, author=f"<{LAX}>"))
            assert domains(node, copy) == [domain, PROVIDER]
            for name in (b"List-Id:", b"List-Unsubscribe:", b"List-Unsubscribe-Post:"):
                assert domains(node, copy.replace(name, name + b" x")) == [None, None], name
    finally:
        node.command("srs", "change", "--domain", "")


@pytest.mark.parametrize("how", ["forward", "sieve", "group"])
def test_no_signature_aligns_with_an_unverified_from(node, tenant, relay, how):  # noqa: F811
    route = Route(tenant, how)
    for author, fields, expected in [
        (f"<{LAX}>", "", [tenant.name, PROVIDER]),
        (f"<boss@{tenant.name}>", "", [PROVIDER]),
        (f"<boss@Deep.Below.{tenant.name.upper()}>", "", [PROVIDER]),
        (f"<boss@{tenant.name.replace('t', 'ｔ').replace('.', '。')}>", "", [PROVIDER]),
        (f"<{LAX}>, <boss@{tenant.name}>", "", [PROVIDER]),
        (f"<{LAX}>", f"FROM: <boss@{tenant.name}>\r\n", [PROVIDER]),
        (f"<boss@{PROVIDER}>", "", [tenant.name]),
        ("<boss@www.hoster.test>", "", [tenant.name]),
        (f"<boss@hoster.test>, <boss@{tenant.name}>", "", []),
        (f"<boss@{tenant.name}.>", "", []),
        (f"<{LAX}> <boss@{tenant.name}>", "", []),
        ("boss", "", []),
    ]:
        copy = by_lmtp(route, relay, route.text(fields, author=author))
        assert domains(node, copy) == expected, (author, fields)
        assert (b"\r\nFeedback-ID:" in copy) == (PROVIDER in expected)


def test_both_forms_of_an_international_domain_align(node, relay):  # noqa: F811
    tenant = Tenant(node)
    route = Route(tenant, "forward")
    node.command("domain", "rename", tenant.name, "bücher.test")
    await_directory(node)
    route.address = route.address.replace(tenant.name, "xn--bcher-kva.test")
    for author, expected in [(LAX, ["xn--bcher-kva.test"]), ("boss@BÜCHER.test", []), ("boss@a.xn--bcher-kva.test", [])]:
        assert domains(node, by_lmtp(route, relay, route.text(author=f"<{author}>"))) == [*expected, PROVIDER], author


def test_spam_is_not_signed_whatever_the_customer_allows(node, relay):  # noqa: F811
    tenant = Tenant(node)
    node.command("filter", "policy", "--domain", tenant.name, "--allow", LAX)
    route = Route(tenant, "forward")
    route.send(route.text(author=f"<{LAX}>", body=GTUBE), LAX)
    assert domains(node, arrival(relay, route.target)[1]) == []
    assert domains(node, by_lmtp(route, relay, route.text("X-Spam-Flag: YES\r\n", author=f"<{LAX}>"))) == []


def test_the_authors_signature_survives_and_its_feedback_id_is_not_ours(node, tenant, relay, key):  # noqa: F811
    route = Route(tenant, "forward")
    route.send(signed(route.text(FORGED), key))
    assert domains(node, arrival(relay, route.target)[1], key) == [tenant.name, PROVIDER, "good.test"]
    for fields in (FORGED, ""):
        route.send(signed(route.text(fields), key, b"feedback-id"))
        assert domains(node, arrival(relay, route.target)[1], key) == [tenant.name, "good.test"]
    node.command("srs", "change", "--domain", PROVIDER)
    try:
        await_directory(node)
        route.send(signed(route.text(FORGED), key, b"feedback-id"))
        assert domains(node, arrival(relay, route.target)[1], key) == [tenant.name, "good.test"]
        route.send()
        assert domains(node, arrival(relay, route.target)[1]) == [PROVIDER]
    finally:
        node.command("srs", "change", "--domain", "")


def test_a_users_redirection_is_signed_by_no_domain_of_its_author(node, tenant, relay):  # noqa: F811
    ann = User(node, tenant.ann)
    for author, expected in [(LAX, [tenant.name, PROVIDER]), ("boss@hoster.test", [tenant.name])]:
        before, to = ann.emails(), next(RECIPIENTS)
        with mail.smtp(node) as client:
            client.ehlo("mail.good.test")
            client.sendmail(author, ann.address, ann.text(author))
        assert ann.redirect((ann.emails() - before).pop(), to) is None
        assert domains(node, arrival(relay, to)[1]) == expected


def test_a_wrong_setting_is_reported_and_stops_no_mail(node, tenant, relay, names):  # noqa: F811
    refused = node.command("config", "set", "dkim.provider_domain", "a b", check=False)
    assert refused.returncode and "must be a domain name" in refused.stderr
    console(node, "POST", "/operators", {"username": "chief", "password": NEW_PASSWORD})
    billing = Billing(node)
    try:
        choose(node, "mail.absent.test")
        assert (check(node, "provider-domain")["status"], check(node, "provider-domain")["names"]) == ("failed", ["mail.absent.test"])
        for name in ("mail.absent.test", "absent.test", "a.mail.absent.test"):
            assert billing.refusal("POST", "/domains", {"name": name, "plan": "large"})[1] == "foreign-name", name
        message = submit(node, relay, tenant.ann)
        assert domains(node, message) == [tenant.name] and b"Feedback-ID" not in message
        choose(node, "")
        assert check(node, "provider-domain") is None
        assert parsed(submit(node, relay, tenant.ann, "Feedback-ID: own:shop1\r\n")).get_all("Feedback-ID") == ["own:shop1"]
    finally:
        choose(node, PROVIDER)
    (published,) = keys(node, "list", PROVIDER)
    node.command("domain", "dns", PROVIDER, "--check", check=False)
    assert [check(node, code)["status"] for code in ("provider-domain", "provider-key")] == ["passed", "failed"]
    parts = " ".join(f'"{part}"' for part in re.findall(".{1,200}", published["record_value"]))
    names.add(f"{published['record_name']}. 60 IN TXT {parts}")
    node.command("domain", "dns", PROVIDER, "--check", check=False)
    assert check(node, "provider-key")["status"] == "passed"


def test_a_submission_with_a_repeated_field_is_refused_with_the_reason(node, tenant, relay):  # noqa: F811
    ann, to = User(node, tenant.ann), next(RECIPIENTS)
    single = ["Date", "From", "Sender", "Reply-To", "To", "Cc", "Bcc", "Message-ID", "In-Reply-To", "References", "Subject"]
    twice = f"From: <{ann.address}>\r\nSubject: a\r\nTo: <{to}>\r\nsubject: b\r\nTo: <{to}>\r\n\r\n"
    cases = [(f"{name}: <{ann.address}>\r\n" * 2 + "\r\nHello\r\n", name) for name in single]
    with mail.submission(node, tenant.ann) as client:
        for text, named in [*cases, (twice + LARGE * 6, "To, Subject")]:
            with pytest.raises(smtplib.SMTPDataError) as refused:
                client.sendmail(ann.address, [to], text)
            assert refused.value.args == (550, f"5.6.0 Error: duplicate header: {named}; RFC 5322 allows only one".encode())
    id, envelope = ann.store(twice.encode()), {"mailFrom": {"email": ann.address}, "rcptTo": [{"email": to}]}
    later = held(ann.address, to, 3600)
    for more in ({"envelope": envelope}, {"envelope": later}, {"envelope": later, "redirect": "replaceFrom"}):
        error = ann.submit(id, **more)
        assert error["type"] == "invalidEmail" and "duplicate header: To, Subject" in error["description"], error
    drain(node)
    assert not any(to in recipients for _, recipients, _ in relay.messages)
    # Other fields may repeat, a replaced From is single, and received mail is not refused.
    assert submit(node, relay, tenant.ann, "Comments: a\r\nComments: b\r\n").count(b"Comments:") == 2
    assert ann.redirect(ann.store(ann.text(fields=f"From: <{LAX}>\r\n")), to, "replaceFrom") is None
    assert ann.receive(ann.text(fields="Subject: again\r\n"))
