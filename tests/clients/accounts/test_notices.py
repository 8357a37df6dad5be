"""Tests the mail that the server writes by itself: the quota warning and news of tickets."""

import email
import email.policy

import pytest

import mail
from tenants import Tenant, call, console
from test_filter import await_directory

pytestmark = pytest.mark.tier("full", "any_driver")


def inbox(server, account):
    with mail.imap(server, account) as client:
        if client.select("INBOX")[1] == [b"0"]:
            return []
        parts = client.fetch("1:*", "(BODY.PEEK[])")[1]
    return [email.message_from_bytes(part[1], policy=email.policy.default) for part in parts if isinstance(part, tuple)]


def test_a_nearly_full_mailbox_is_warned_once_in_its_language(server):
    ours = Tenant(server)
    full, roomy, later = ours.create("full", quota=20_000), ours.create("roomy", quota=40_000), ours.create("later", quota=20_000)
    console(server, "PATCH", f"/accounts/{full['username']}/preferences", {"language": "fr"})
    await_directory(server)

    def deliver(*accounts, lines=1):
        with mail.submission(server, ours.ann) as client:
            text = f"From: <{ours.ann['address']}>\r\nSubject: data\r\n\r\n" + "A line.\r\n" * lines
            client.sendmail(ours.ann["address"], [account["address"] for account in accounts], text)

    def warnings(account):
        return [message for message in inbox(server, account) if message["Auto-Submitted"]]

    deliver(full, roomy, lines=2000)
    (warning,) = mail.wait_for(lambda: warnings(full), "the warning")
    assert "pleine" in warning["Subject"] and "<postmaster@" in warning["From"] and ours.name not in warning["From"]
    assert f"/accounts/{full['username']}/storage" in warning.get_content()
    console(server, "PATCH", f"/accounts/{full['username']}", {"quota": 22_000})
    # A restart forgets what the node has sent, so the shard must hold back the second warning.
    server.nodes[0].stop()
    server.nodes[0].start()
    deliver(full)
    deliver(later, lines=2000)
    assert "full" in mail.wait_for(lambda: warnings(later), "the other warning")[0]["Subject"]
    assert (len(warnings(full)), warnings(roomy)) == (1, [])


def test_a_ticket_is_private_and_announced(server):
    ours, theirs = Tenant(server), Tenant(server)
    server.command("ticket", "settings", "--address", theirs.bob["address"])
    await_directory(server)
    body = {"subject": "Rien n’arrive", "category": "receiving", "text": "Since Monday."}
    status, ticket = call(server, ours.ann, "POST", f"/accounts/{ours.ann['username']}/tickets", body)
    assert (status, ticket["state"], ticket["escalated"]) == (201, "open", False)
    path = f"/tickets/{ticket['number']}"
    assert [call(server, who, "GET", path)[0] for who in (ours.ann, ours.admin, ours.bob, theirs.admin)] == [200, 200, 403, 403]
    assert call(server, ours.ann, "POST", f"{path}/comments", {"action": "escalate"})[0] == 403
    assert call(server, ours.admin, "POST", f"{path}/comments", {"action": "escalate"})[0] == 200
    assert "Rien n’arrive" in mail.wait_for(lambda: inbox(server, theirs.bob), "the provider's notice")[0]["Subject"]
    assert "Rien n’arrive" in server.command("ticket", "list").stdout
    assert "Since Monday." in server.command("ticket", "close", str(ticket["number"]), "Solved.").stdout
    mail.wait_for(lambda: any("> Solved." in one.get_content() for one in inbox(server, ours.ann)), "the answer")
    assert call(server, ours.ann, "POST", f"{path}/comments", {"text": "But"})[1]["code"] == "ticket-closed"
    server.command("ticket", "settings", "--url", "https://help.example.net/")
    assert call(server, ours.ann, "GET", "/support")[1] == {"url": "https://help.example.net/", "address": None}
    assert call(server, ours.ann, "POST", f"/accounts/{ours.ann['username']}/tickets", body)[0] == 409
    server.command("ticket", "settings", "--url", "", "--address", "")
