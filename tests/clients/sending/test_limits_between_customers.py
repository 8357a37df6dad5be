"""Tests that mail to another customer counts in the sending limits and in hijack detection."""

import smtplib

import pytest

import mail
from nodes import Server
from tenants import Tenant, console, home
from test_filter import await_directory, count
from test_limits import SPAM, relay, run, send, sender, settings, text, wait_counted  # noqa: F401
from test_user_rules import rules

pytestmark = pytest.mark.tier("full", "any_nodes", "any_driver")


@pytest.fixture(scope="module")
def server(tmp_path_factory, relay):
    made = Server(tmp_path_factory.mktemp("limits"), config=settings(relay), accounts=1, shards=2).start()
    yield made
    made.stop()


@pytest.fixture
def own(server):
    return Tenant(server)


@pytest.fixture
def other(server):
    return Tenant(server)


def limit(server, account, *options):
    run(server, "sender", "limit", account["address"], *options)
    await_directory(server)


def codes(refusals):
    return [code for code, _ in refusals.values()]


def receive(node, to):
    with mail.smtp(node) as client:
        client.sendmail("a@elsewhere.test", [to], text())


@pytest.mark.tier("default", "any_nodes", "any_driver")
def test_a_limit_stops_mail_to_another_customer_but_not_to_a_colleague(server, own, other):
    node = server.nodes[0]
    limit(server, own.ann, "--messages-per-hour", "2")
    answers = [codes(send(node, own.ann, [other.ann["address"]])) for _ in range(3)]
    assert answers == [[], [], [450]]
    assert not send(node, own.ann, [own.bob["address"]])
    wait_counted(server, own.ann, messages=2, recipients=2, new_recipients=1)
    assert count(node, other.ann, "INBOX") == 2


def test_the_list_of_another_customer_counts_once_and_an_own_list_by_its_members(server, own, other):
    members = [other.ann["address"], other.bob["address"]]
    for tenant in own, other:
        console(server, "POST", "/aliases", {"address": f"all@{tenant.name}", "destinations": members})
    await_directory(server)
    administrator = own.admin | {"address": f"admin@{own.name}"}
    assert not send(server.nodes[0], own.ann, [f"all@{other.name}"])
    assert not send(server.nodes[0], administrator, [f"all@{own.name}"])
    wait_counted(server, own.ann, messages=1, recipients=1)
    wait_counted(server, administrator, messages=1, recipients=2)


@pytest.mark.parametrize("route", ["forward", "redirect"])
def test_a_forward_to_another_customer_stays_in_the_mailbox_at_its_limit(server, own, other, route):
    node = server.nodes[0]
    if route == "forward":
        console(server, "PUT", home(own.ann) + "/forward", {"to": [other.ann["address"]]})
    else:
        rules(server, own.ann, f'redirect "{other.ann["address"]}";')
    limit(server, own.ann, "--forwarded-recipients-per-hour", "2")
    for _ in range(3):
        receive(node, own.ann["address"])
    wait_counted(server, own.ann, forwarded_recipients=2, messages=0)
    assert (count(node, other.ann, "INBOX"), count(node, own.ann, "INBOX")) == (2, 1)


def test_an_alias_at_its_limit_defers_mail_for_another_customer(server, own, other):
    node, alias = server.nodes[0], f"out@{own.name}"
    console(server, "POST", "/aliases", {"address": alias, "destinations": [other.ann["address"]]})
    run(server, "domain", "sending", own.name, "--forwarded-recipients-per-hour", "1")
    await_directory(server)
    receive(node, alias)
    with pytest.raises(smtplib.SMTPRecipientsRefused) as refusal:
        receive(node, alias)
    assert codes(refusal.value.recipients) == [450] and count(node, other.ann, "INBOX") == 1


def test_spam_to_another_customer_leads_to_a_hold(server, own, other):
    victims = [other.create(f"user{number}") for number in range(20)]
    await_directory(server)
    assert not send(server.nodes[0], own.ann, [victim["address"] for victim in victims], SPAM)
    mail.wait_for(lambda: sender(server, own.ann)["hold"], "the hold")
    assert count(server, victims[0], "INBOX") + count(server, victims[0], "Junk") == 0


def test_guessed_addresses_of_another_customer_count_as_bounces(server, own, other):
    await_directory(server)
    guesses = [f"guess{number}@{tenant.name}" for number in range(3) for tenant in (own, other)]
    assert codes(send(server.nodes[0], own.ann, guesses)) == [550] * 6
    wait_counted(server, own.ann, bounces=3)
