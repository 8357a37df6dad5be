"""Helps the tests of direct delivery to submit a message and to learn what became of it."""

import email
import itertools
import json

import mail

NUMBERS = itertools.count()


def send(node, domain, headers="", options=(), account=0, body="Text\r\n"):
    """Submits a message to a new address in `domain`, and returns that address."""
    to, account = f"user{next(NUMBERS)}@{domain}", node.accounts[account]
    with mail.submission(node, account) as client:
        client.sendmail(account["address"], [to], f"From: {account['address']}\r\n{headers}\r\n{body}", options)
    return to


def arrival(receiver, to):
    """Waits until `receiver` has the message for `to`, and returns it."""
    return mail.wait_for(lambda: [each for each in receiver.messages if to in each.recipients], f"mail for {to}")[0]


def entry(node, to):
    """Returns the queue entry for `to` once an attempt has ended."""
    def find():
        entries = json.loads(node.command("queue", "list", "--json").stdout)
        return [each for each in entries if any(one["address"] == to and one["last_reply"] for one in each["recipients"])]

    return mail.wait_for(find, f"an attempt for {to}")[0]


def deferral(node, to):
    """Waits until the mail for `to` is deferred, and returns the reply."""
    (recipient,) = entry(node, to)["recipients"]
    assert recipient["state"] == "waiting", recipient
    return recipient["last_reply"]


def bounce(node, to):
    """Waits for the failure DSN about `to`, and returns its status and the whole message."""
    with mail.imap(node, node.accounts[0]) as client:
        (text,) = mail.wait_for(lambda: [each for each in mail.bodies(client) if to.encode() in each], f"a DSN for {to}")
    (report,) = [part for part in email.message_from_bytes(text).walk() if part["Status"]]
    assert report["Action"] == "failed"
    return report["Status"], text


def transcript(node, to):
    """Returns what `queue show` prints for the deferred mail to `to`."""
    return node.command("queue", "show", entry(node, to)["id"]).stdout
