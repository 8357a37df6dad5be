"""The mail of a preparing domain follows its MX records, and that for an old server passes the guard."""

import pytest

import mail
from delivering import arrival, deferral, send
from tenants import call, console
from test_migration_mail import Moving, await_reply, rcpt, write

pytestmark = pytest.mark.tier("full", "any_driver")


@pytest.fixture(scope="module")
def node(internet):
    return internet.server(count=1)


def test_another_customer_reaches_the_mx_until_the_domain_is_live(internet, node):
    old = internet.mail_domain("moving.test")
    console(node, "POST", "/domains", {"name": "moving.test", "plan": "large", "state": "preparing"})
    console(node, "POST", "/accounts", {"address": "jane@moving.test"})
    with mail.submission(node, node.accounts[0]) as client:
        client.sendmail(node.accounts[0]["address"], "jane@moving.test", "Subject: Hello\r\n\r\nText\r\n")
    arrival(old, "jane@moving.test")
    arrival(old, send(node, "moving.test"))

    old.stop()
    deferral(node, late := send(node, "moving.test"))
    made = console(node, "POST", "/accounts", {"address": late})
    node.command("domain", "update", "moving.test", "--state", "live", "--force")
    node.command("queue", "retry", "--all")
    with mail.imap(node, {"username": late, "password": made["password"]}) as client:
        assert len(mail.wait_for(lambda: mail.bodies(client), "the queued message")) == 1


def test_the_guard_applies_to_each_connection_to_a_customers_old_server(internet, node):
    site, public, private = Moving(node), internet.receiver(), internet.receiver(address="127.0.0.10")
    internet.zone("old.test", f"@ A {public.address}")
    status, response = call(node, site.admin, "PATCH", f"/domains/{site.name}/migration/server", {"host": "old.test"})
    assert status == 200, response
    assert rcpt(node, site.at("carl")) == "250 2.1.5"
    internet.set("old.test", "A", private.address)
    write(node, site.at("ann"), by=node.accounts[0])
    await_reply(node, "egress.allow_networks")
    assert rcpt(node, site.at("dora")) == "450 4.1.1" and private.connections == 0
    internet.set("old.test", "A", public.address)
    node.command("queue", "retry", "--all")
    arrival(public, site.at("ann"))
