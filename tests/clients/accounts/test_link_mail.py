"""Tests what the API and the command line say of the mail with an invitation or another single-use link."""

import email
import email.policy
import re

import pytest

from api import network
from mail import wait_for
from tenants import Tenant, call, console, home

pytestmark = pytest.mark.tier("full", "any_driver")


@pytest.fixture(scope="module")
def node(internet):
    return internet.server(count=1)


@pytest.fixture(scope="module")
def outside(internet):
    return internet.mail_domain("outside.test")


def settled(node, account, member, state):
    """Waits until the mail with a link is in `state`, and returns what is known of its delivery."""

    def delivery():
        link = console(node, "GET", f"{home(account)}/credentials")[member]
        return link and link["delivery"] and link["delivery"]["state"] == state and link["delivery"]

    return wait_for(delivery, f"the state {state} of {member}")


def failures(node, tenant):
    items = call(node, tenant.admin, "GET", f"/accounts?domain={tenant.name}")[1]["items"]
    return {one["username"]: one["invitation_failure"] for one in items if one["invitation_failure"]}


def test_a_bounced_invitation_shows_until_it_is_replaced(node, outside):
    tenant = Tenant(node)
    body = {"address": f"eve@{tenant.name}", "onboarding": {"invite": True, "send_to": "eve@outsdie.test"}}
    eve = call(node, tenant.admin, "POST", "/accounts", body)[1]["account"]
    problem = settled(node, eve, "invitation", "failed")["problem"]
    assert (problem["status"], problem["class"]) == ("bounced", "recipient")
    assert failures(node, tenant) == {eve["username"]: "recipient"}
    assert "invitation failed" in node.command("account", "list", "--domain", tenant.name).stdout
    assert "to eve@outsdie.test, failed: 5" in node.command("account", "credentials", eve["username"]).stdout

    assert call(node, tenant.admin, "POST", f"{home(eve)}/invitation", {"to": "eve@outside.test"})[0] in (200, 201)
    assert settled(node, eve, "invitation", "sent")["problem"] is None
    assert failures(node, tenant) == {}

    console(node, "POST", f"{home(eve)}/invitation", {})
    assert console(node, "GET", f"{home(eve)}/credentials")["invitation"]["delivery"] is None


def test_a_local_recipient_shows_only_as_sent(node):
    tenant = Tenant(node)
    console(node, "POST", f"{home(tenant.ann)}/invitation", {"to": tenant.bob["address"]})
    assert settled(node, tenant.ann, "invitation", "sent") == {"state": "sent", "problem": None}


def test_confirmations_and_reset_links_have_their_outcome_too(internet, node):
    ann, receiver = Tenant(node).ann, internet.mail_domain("former.test")
    assert call(node, ann, "PUT", f"{home(ann)}/recovery-address", {"address": "ann@fromer.test"})[0] == 200
    assert settled(node, ann, "pending_recovery_address", "failed")["problem"]["class"] == "recipient"

    call(node, ann, "PUT", f"{home(ann)}/recovery-address", {"address": "ann@former.test"})
    settled(node, ann, "pending_recovery_address", "sent")
    text = email.message_from_bytes(receiver.messages[0].content, policy=email.policy.default).get_content()
    token = re.search(r"/confirm#(\S+)", text)[1]
    assert network(node, None, "POST", "/api/v1/single-use-links/recovery-address", {"token": token})[0] == 200

    receiver.replies["RCPT"] = "550 5.1.1 User unknown"
    network(node, None, "POST", "/api/v1/password-reset", {"login": ann["address"]})
    assert "550" in settled(node, ann, "password_reset", "failed")["problem"]["reply"]
