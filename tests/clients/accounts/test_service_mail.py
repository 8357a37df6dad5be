"""Tests the sender and the language of service mail, as other mail servers receive it."""

import email
import email.policy

import pytest

import mail
from signatures import keys, signers
from tenants import Tenant, call, console, home
from test_notices import inbox

pytestmark = pytest.mark.tier("full", "any_driver")

HOST = "mail.provider.test"
REJECT = '_dmarc TXT "v=DMARC1; p=reject"\n'


@pytest.fixture(scope="module")
def node(internet):
    made = internet.server('[public]\nhostname = "mail.provider.test"\n', count=1, hostname="one.provider.test")
    made.command("domain", "create", "provider.test", "--plan", "large", "--state", "preparing")
    lines = made.command("domain", "dns", "provider.test", "--zone").stdout.splitlines()
    signing = "".join(f"{line}\n" for line in lines if "._domainkey." in line)
    internet.zone("provider.test", f"{REJECT}{signing}one A {made.public}\nmail A {made.public}\n")
    return made


@pytest.fixture(scope="module")
def outside(internet):
    return internet.mail_domain("outside.test")


def arrived(receiver, to):
    raw = mail.wait_for(lambda: [one for one in receiver.messages if to in one.recipients], f"the mail to {to}")[0].content
    return email.message_from_bytes(raw, policy=email.policy.default), raw


def test_the_invitation_to_a_domain_that_is_hosted_elsewhere_passes_dmarc(internet, node):
    other = internet.server(count=1, hostname="mx.second.test", public=internet.address())
    reader = Tenant(other)
    internet.zone(reader.name, "@ MX 10 mx.second.test.")
    internet.zone("strict.test", f'{REJECT}@ TXT "v=spf1 -all"')
    to = reader.ann["address"]
    node.command("domain", "create", "strict.test", "--plan", "large", "--invite", "--send-to", to, "--language", "fr")
    (invitation,) = mail.wait_for(lambda: inbox(other, reader.ann), "the invitation in the inbox")
    assert f"<postmaster@{HOST}>" in invitation["From"] and "dmarc=pass" in invitation["Authentication-Results"]
    assert invitation["Content-Language"] == "fr" and "mot de passe" in invitation["Subject"]
    with mail.smtp(node) as client:
        client.ehlo("mx.second.test")
        client.mail(to)
        assert client.rcpt(f"postmaster@{HOST}")[0] == 250, "a reply is accepted"


def test_the_chosen_sender_and_the_order_of_languages(node, outside):
    ours, brand = Tenant(node), Tenant(node)

    def invite(local, *options):
        node.command("account", "invite", ours.ann["address"], "--to", f"{local}@outside.test", *options)
        return arrived(outside, f"{local}@outside.test")

    assert "hosted here" in node.command("service-mail", "--address", "help@outside.test", check=False).stderr
    node.command("service-mail", "--address", f"help@{brand.name}", "--name", "Hébergeur", "--language", "fr")
    message, raw = invite("server")
    assert (message["From"], message["Content-Language"]) == (f"Hébergeur <help@{brand.name}>", "fr")
    assert {name for name, _ in signers(raw, keys(node, "list", brand.name))} == {brand.name}
    node.command("domain", "sending", ours.name, "--language", "en")
    assert invite("domain")[0]["Content-Language"] == "en"
    assert invite("chosen", "--language", "fr")[0]["Content-Language"] == "fr"
    assert invite("account", "--language", "en")[0]["Content-Language"] == "fr"
    with mail.submission(node, ours.ann) as client:
        client.sendmail(ours.ann["address"], "x@absent.test", f"From: <{ours.ann['address']}>\r\n\r\nText\r\n")
    mail.wait_for(lambda: any("non distribué" in one["Subject"] for one in inbox(node, ours.ann)), "the DSN")

    node.command("domain", "delete", brand.name, "--confirm", brand.name)
    node.command("domain", "create", brand.name, "--plan", "large")
    assert f"<postmaster@{HOST}>" in invite("successor")[0]["From"]
    node.command("service-mail", "--address", "", "--name", "", "--language", "en")


def open_ticket(node, account):
    body = {"subject": "Cheap pills", "category": "other", "text": "Buy pills"}
    assert call(node, account, "POST", f"{home(account)}/tickets", body)[0] == 201


def test_a_customers_text_does_not_leave_under_the_providers_address(node, outside):
    ours = Tenant(node)
    admin = ours.admin | {"address": f"admin@{ours.name}"}
    open_ticket(node, ours.ann)
    (notice,) = mail.wait_for(lambda: inbox(node, admin), "the notice")
    assert HOST in notice["From"] and "Buy pills" in notice.get_content()

    console(node, "PUT", f"{home(admin)}/forward", {"to": ["victim@outside.test"]})
    open_ticket(node, ours.ann)
    message, _ = arrived(outside, "victim@outside.test")
    assert f"@{ours.name}>" in message["From"] and "provider" not in str(message.get_all("DKIM-Signature"))

    wordy = ours.create("pills.example/buy?now")
    assert call(node, admin, "POST", f"{home(wordy)}/invitation", {"to": "invited@outside.test"})[0] == 201
    assert b"pills" not in arrived(outside, "invited@outside.test")[1]


def test_a_preparing_domain_keeps_its_welcome_here_and_gets_news_without_text(internet, node):
    old = internet.mail_domain("early.test")
    node.command("domain", "create", "early.test", "--plan", "large", "--state", "preparing")
    made = console(node, "POST", "/accounts", {"address": "ann@early.test", "onboarding": {"welcome": True}})
    ann = {"address": "ann@early.test", "username": "ann@early.test", "password": made["password"]}
    assert "Your mail account" in inbox(node, ann)[0]["Subject"]
    open_ticket(node, ann)
    message, raw = arrived(old, "admin@early.test")
    assert HOST in message["From"] and b"pills" not in raw and len(old.messages) == 1
