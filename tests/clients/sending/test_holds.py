"""Tests the scoring of outgoing mail, the notices of a hold, its expiry, and the confirmation of a mailing."""

import json
from concurrent.futures import ThreadPoolExecutor

import pytest

import api
import mail
from jmap import Jmap
from nodes import Server
from tenants import Tenant, call, console, home
from test_filter import await_directory
from test_filter_defaults import unique_text
from test_hijacking import recover_through, told
from test_limits import SPAM, queued, reached, refused, relay, run, send, sender, settings, strangers, wait_held  # noqa: F401
from test_sign_in import NEW_PASSWORD, Browser, add_second_factor, login
from test_user_rules import rules

pytestmark = pytest.mark.tier("full", "any_nodes", "any_driver")

WARNING = ('<p>Your password expires today. Verify your account within 24 hours, or it will be suspended.</p>'
           '<a href="https://m365-signin-check.pages.dev/login">Sign in to Microsoft 365</a>')
BRAND, SUBJECT = "Microsoft 365 Security", "Action required: your password expires today"
NEARLY_SPAM = "You have won. Online pharmacy.\r\n"
OTHER = (403, "other-administrator-required")
ROOM = "account_new_recipients_per_hour = 0\naccount_new_recipients_per_day = 0\n"


@pytest.fixture(scope="module")
def server(tmp_path_factory, relay):
    made = Server(tmp_path_factory.mktemp("holds"), config=settings(relay, ROOM), accounts=1, shards=2).start()
    yield made
    made.stop()


@pytest.fixture
def tenant(server):
    return Tenant(server)


def phishing(account, more=""):
    return (f'From: "{BRAND}" <{account["address"]}>\r\nTo: undisclosed-recipients:;\r\nSubject: {SUBJECT}\r\n'
            f"MIME-Version: 1.0\r\nContent-Type: text/html\r\n\r\n{WARNING}\r\n{more}")


def confirmation(account, **body):
    return "POST", f"/senders/{account['username']}/confirm", body


def confirm(server, by, account, **body):
    status, response = call(server, by, *confirmation(account, **body))
    return status, response.get("code")


def burst(server, account):
    """Sends a mailing that is held, and returns its recipients."""
    to = strangers(200)
    assert not send(server.nodes[0], account, to)
    await_directory(server)
    assert sender(server, account)["hold"]["confirmable"]
    return to


def left(server, relay, account, to):
    """Returns the number of recipients that were reached once the rest is held."""
    mail.wait_for(lambda: all(entry["hold"] for entry in queued(server, account)), "the end of the deliveries")
    return len(reached(relay) & set(to))


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_phishing_is_held_at_twenty_recipients_however_fast_it_comes(server, relay, tenant):
    ann, to = tenant.ann, strangers(190)
    clients = [mail.submission(server.nodes[number % len(server.nodes)], ann) for number in range(10)]

    def submit(number):
        with clients[number] as client:
            for address in to[number::10]:
                client.sendmail(ann["address"], address, phishing(ann))

    with ThreadPoolExecutor(10) as pool:
        list(pool.map(submit, range(10)))
    assert left(server, relay, ann, to) < 20
    assert "scored as spam" in sender(server, ann)["hold"]["reason"]
    assert confirm(server, tenant.admin, ann) == (403, "not-confirmable")
    assert "spam" not in told(server, ann, "Only the operator")


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_phishing_to_known_recipients_is_held_at_forty(server, relay, tenant):
    ann, to = tenant.ann, strangers(150)
    for _ in range(3):
        assert not send(server.nodes[0], ann, to)
    assert left(server, relay, ann, to) == 150
    with mail.submission(server.nodes[0], ann) as client:
        for address in to[:39]:
            client.sendmail(ann["address"], address, phishing(ann))
        assert sender(server.nodes[0], ann)["hold"] is None
        for recipients in (to[39:40], to[50:]):
            client.sendmail(ann["address"], recipients, phishing(ann))
    assert sender(server, ann)["hold"]["reason"] == "mail to 40 of 489 recipients in the last 24 hours scored as spam"
    left(server, relay, ann, to)
    assert not {one for _, names, body in relay.messages if SUBJECT.encode() in body for one in names} & set(to[39:])
    assert confirm(server, tenant.admin, ann) == (403, "not-confirmable")


def send_singly(server, account, to, texts):
    for number, (address, text) in enumerate(zip(to, texts)):
        assert not send(server.nodes[number % len(server.nodes)], account, [address], text)


@pytest.mark.tier("full", "three_nodes", "any_driver")
@pytest.mark.parametrize("lure, every, reached_max", [(SPAM, 5, 14), (NEARLY_SPAM, 2, 17)], ids=["spam", "nearly-spam"])
def test_a_few_different_spam_texts_among_missed_ones_lead_to_a_hold(server, relay, tenant, lure, every, reached_max):
    to = strangers(30)
    lures = [SPAM, *(lure * (number % every == 0) for number in range(2, 31))]
    send_singly(server, tenant.ann, to, (f"{unique_text()}\r\n{text}" for text in lures))
    assert "different texts to new recipients" in sender(server, tenant.ann)["hold"]["reason"]
    assert left(server, relay, tenant.ann, to) <= reached_max
    assert confirm(server, tenant.admin, tenant.ann) == (403, "not-confirmable")
    run(server, "sender", "release", tenant.ann["address"])
    mail.wait_for(lambda: set(to) <= reached(relay), "the released mail")


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_mailings_that_the_filter_dislikes_and_abuse_reports_are_not_held(server, relay, tenant):
    to = []
    for lure, number in ((SPAM, 15), (NEARLY_SPAM, 60)):
        text, people = unique_text(), strangers(number)
        send_singly(server, tenant.ann, people, (f"Dear {address.split('@')[0]},\r\n{text}\r\n{lure}" for address in people))
        to += people
    desks = [f"abuse@host{number}.test" for number in range(4)]
    send_singly(server, tenant.bob, desks, (f"{unique_text()}\r\n{SPAM}" for _ in desks))
    mail.wait_for(lambda: set(to + desks) <= reached(relay), "all mail")
    assert sender(server, tenant.ann)["hold"] is None and sender(server, tenant.bob)["hold"] is None


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_a_little_mail_to_known_recipients_is_not_scanned(server, tenant):
    node, to, scans = server.nodes[0], strangers(6), []
    for _ in range(4):
        send(node, tenant.ann, to)
        scans.append(api.metrics(node)['estafette_outgoing_scans_total{result="ham"}'])
    assert [count - scans[0] for count in scans] == [0, 0, 0, 1]


@pytest.mark.tier("full", "three_nodes", "any_driver")
@pytest.mark.parametrize("route", ["large", "jmap", "forward", "redirect", "notification"])
def test_every_route_is_scored_before_it_leaves(server, relay, tenant, route):
    ann, own, (last,), node = tenant.ann, tenant.ann["address"], strangers(1), server.nodes[0]
    send(node, ann, strangers(19), SPAM)
    assert sender(node, ann)["hold"] is None
    scripts = {"redirect": f'redirect "{last}";',
               "notification": f'require "enotify"; notify "mailto:{last}?body={"%20".join(SPAM.split())}";'}
    if route in scripts:
        assert rules(node, ann, scripts[route])[0] == 200
    elif route == "forward":
        console(node, "PUT", home(ann) + "/forward", {"to": [last]})
    if route == "jmap":
        client = Jmap(node, ann)
        assert "id" in client.submit(client.draft(own, last, "Note", bodyValues={"1": {"value": SPAM}}))
    elif route == "notification":
        send(node, tenant.bob, [own])
    else:
        with mail.submission(node, ann) as client:
            client.sendmail(own, last if route == "large" else own, phishing(ann, (" " * 998 + "\r\n") * 6000 * (route == "large")))
    assert mail.wait_for(lambda: sender(node, ann)["hold"], "the hold")["reason"].startswith("mail to 20 of 20")
    mail.wait_for(lambda: any(entry["hold"] and last in json.dumps(entry) for entry in queued(server, ann)), "the held message")
    assert last not in reached(relay)


@pytest.mark.tier("default", "three_nodes", "any_driver")
def test_a_mailing_is_announced_and_confirmed_once(server, relay, tenant):
    ann, to, node = tenant.ann, strangers(250), server.nodes[0]
    recover_through(server, ann, tenant.bob)
    assert rules(node, ann, "discard;")[0] == 200
    for start in range(0, 250, 50):
        assert not send(node, ann, to[start:start + 50])
    for reader in (ann, tenant.admin, tenant.bob):
        told(server, reader, f"{ann['address']} sends to the outside is held", "can confirm", "is returned", "/log?status=held")
    assert left(server, relay, ann, to) <= 150
    assert confirm(server, ann, ann) == OTHER
    assert confirm(server, tenant.bob, ann)[0] == confirm(server, Tenant(server).admin, ann)[0] == 403
    assert confirm(server, tenant.admin, ann, since_ms=1) == (422, "no-mailing")
    assert confirm(node, tenant.admin, ann)[0] == 200
    assert confirm(node, tenant.admin, ann) == (422, "no-mailing")
    to += strangers(1)
    send(node, ann, to[-1:])
    mail.wait_for(lambda: set(to) <= reached(relay), "the mailing, and ordinary mail after it")
    second = burst(server, ann)
    run(node, "sender", "confirm", ann["address"])
    mail.wait_for(lambda: set(second) <= reached(relay), "the second mailing")
    spam = strangers(20)
    send(node, ann, spam, SPAM)
    assert left(server, relay, ann, spam) == 0, "a confirmed mailing hides no spam"


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_a_confirmation_covers_no_later_spam_to_the_same_addresses(server, tenant):
    to, node = burst(server, tenant.ann), server.nodes[0]
    assert confirm(node, tenant.admin, tenant.ann)[0] == 200
    send(node, tenant.ann, to[:20], SPAM)
    assert "scored as spam" in sender(node, tenant.ann)["hold"]["reason"]


@pytest.mark.tier("full", "three_nodes", "any_driver")
@pytest.mark.parametrize("cause", ["operator", "content"])
def test_a_later_cause_rules_out_the_confirmation(server, tenant, cause):
    to = burst(server, tenant.ann)
    if cause == "operator":
        run(server, "sender", "hold", tenant.ann["address"])
    else:
        send(server.nodes[0], tenant.ann, to[:20], SPAM)
    told(server, tenant.ann, "Only the operator")
    assert confirm(server, tenant.admin, tenant.ann) == (403, "not-confirmable")
    assert "an operator must release" in refused(server, "sender", "confirm", tenant.ann["address"])


def test_a_hijacked_administrator_cannot_make_a_proof(server, tenant):
    boss, robbed, honest = (tenant.create(name, role="domain-administrator") for name in ("boss", "robbed", "honest"))
    thief = Browser(server).sign_in(boss)
    made = thief.do("POST", "/accounts", {"address": f"made@{tenant.name}", "role": "domain-administrator"})
    made = {"username": made["account"]["username"], "password": made["password"]}
    assert call(server, made, "PATCH", home(tenant.bob), {"role": "domain-administrator"})[0] == 200
    thief.do("PUT", home(robbed) + "/password", {"password": NEW_PASSWORD})
    assert call(server, honest, "PUT", home(honest) + "/password", {"password": NEW_PASSWORD, "current_password": honest["password"]})[0] == 200
    thief.do("POST", home(boss) + "/links", login(tenant.admin))
    phone = thief.do("POST", home(boss) + "/app-passwords", {"name": "phone", "current_password": boss["password"]})
    codes = add_second_factor(thief, boss)
    burst(server, boss | {"password": phone["password"]})
    for accomplice in (made, tenant.bob, robbed | {"password": NEW_PASSWORD}):
        assert confirm(server, accomplice, boss) == OTHER
    assert thief.refusal(*confirmation(boss, code=codes[0])) == OTHER
    thief.do("POST", "/session/account", {"account": tenant.admin["username"]})
    assert thief.refusal(*confirmation(boss)) == OTHER
    assert confirm(server, honest | {"password": NEW_PASSWORD}, boss)[0] == 200


def test_only_a_second_factor_from_before_the_hold_confirms(new_server, relay):
    server = new_server(config=settings(relay, "confirmation_min_age = 0"), accounts=1)
    tenant = Tenant(server)
    ann, bob = tenant.ann, tenant.bob
    early, late = Browser(server).sign_in(ann), Browser(server).sign_in(bob)
    phone = early.do("POST", home(ann) + "/app-passwords", {"name": "phone", "current_password": ann["password"]})
    codes, phone = add_second_factor(early, ann), ann | {"password": phone["password"]}
    to, _ = burst(server, phone), burst(server, bob)
    assert late.refusal(*confirmation(bob, code=add_second_factor(late, bob)[0])) == OTHER
    assert early.do("GET", f"/senders/{ann['username']}")["proof"] == "code"
    assert early.refusal(*confirmation(ann)) == (422, "code-required")
    assert early.refusal(*confirmation(ann, code="000000")) == (422, "wrong-code")
    early.do(*confirmation(ann, code=codes[0]))
    mail.wait_for(lambda: set(to) <= reached(relay), "the mailing")


def test_held_mail_returns_unless_an_operator_holds_it(new_server, relay):
    server = new_server(config=settings(relay, 'max_hold_time = "1s"\nhijack_new_recipients = 2'), accounts=1, shards=1)
    tenant, to = Tenant(server), strangers(3)
    run(server, "sender", "hold", tenant.bob["address"])
    send(server, tenant.bob, to[:1])
    wait_held(server, tenant.bob, 1)
    assert "is returned" not in told(server, tenant.bob, "Only the operator")
    told(server, tenant.admin, tenant.bob["address"])
    server.stop()
    server.start()
    send(server, tenant.ann, to[1:])
    with mail.imap(server, tenant.ann) as client:
        mail.wait_for(lambda: any(b"Message not sent" in body for body in mail.bodies(client)), "the DSN")
    assert sender(server, tenant.ann)["hold"] and len(queued(server, tenant.bob)) == 1 and not reached(relay) & set(to)
    assert told(server, tenant.admin, tenant.ann["address"]).count("outside is held") == 2, "a restart repeats no notice"
    assert told(server, tenant.bob, "is held").count("outside is held") == 1


def test_the_client_of_a_submission_can_stay_out_of_the_header(new_server, relay):
    server = new_server(config=settings(relay, "[smtp]\nhide_submission_client = true"), accounts=1)
    own, other, (to,) = server.accounts[0], Tenant(server).ann, strangers(1)
    with mail.submission(server, own) as client:
        client.ehlo("kitchen-laptop")
        client.sendmail(own["address"], [to, other["address"]], f"From: {own['address']}\r\nSubject: Private\r\n\r\nText\r\n")
    with mail.smtp(server) as client:
        client.sendmail(to, other["address"], f"From: {to}\r\nSubject: Outside\r\n\r\nText\r\n")
    remote = mail.wait_for(lambda: next((body for _, names, body in relay.messages if to in names), None), "the delivery")
    local, incoming = mail.bodies(mail.imap(server, other))
    for body in (remote, local):
        assert b"Received: by " in body and b"kitchen-laptop" not in body and b"127.0.0.1" not in body
    assert b"([127.0.0.1])" in incoming
    assert "127.0.0.1 (kitchen-laptop)" in json.dumps(console(server, "GET", "/traces?search=Private"))
