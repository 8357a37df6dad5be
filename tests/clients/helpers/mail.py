"""Helpers that send and read mail with Python's standard library."""

import email
import imaplib
import poplib
import re
import smtplib
import time

WAIT_SECONDS_MAX = 20
PAUSE_SECONDS_MIN = 0.02
PAUSE_SECONDS_MAX = 0.25
# Fields that delivery and the filter put before a message.
ADDED = (rb"Return-Path|Received|Delivered-To|X-Loop-Token|X-Relay-Token|Authentication-Results|X-Spam-Status|X-Spam-Flag|X-Envelope-From|X-Envelope-To"
         rb"|X-Client-Address|X-Client-HELO|X-Authenticated-Domain|X-Allowlist-Reason|X-Queue-ID")


def lmtp(server):
    return smtplib.LMTP(*server.address("lmtp"))


def smtp(server):
    return smtplib.SMTP(*server.address("smtp"), timeout=30)


def submission(server, account):
    client = smtplib.SMTP(*server.address("submission"), timeout=30)
    client.starttls(context=server.tls())
    client.login(account["username"], account["password"])
    return client


def imap(server, account):
    client = imaplib.IMAP4_SSL(*server.address("imaps"), ssl_context=server.tls(), timeout=30)
    client.login(account["username"], account["password"])
    return client


def pop3(server, account):
    host, port = server.address("pop3s")
    client = poplib.POP3_SSL(host, port, context=server.tls(), timeout=30)
    client.user(account["username"])
    client.pass_(account["password"])
    return client


def bodies(client, mailbox="INBOX"):
    """Returns all messages of a mailbox as bytes, in order."""
    status, data = client.select(f'"{mailbox}"', readonly=True)
    assert status == "OK", data
    if int(data[0]) == 0:
        return []
    status, data = client.fetch("1:*", "(UID BODY.PEEK[])")
    assert status == "OK", data
    return [part[1] for part in data if isinstance(part, tuple)]


def decoded(message):
    """Joins the content of all parts. Quoted-printable can break a line inside any word."""
    return b"\n".join(part.get_payload(decode=True) or b"" for part in email.message_from_bytes(message).walk())


def without_added(message):
    """Strips the headers that delivery prepended to a message."""
    while True:
        match = re.match(rb"(" + ADDED + rb"):[^\n]*\n([ \t][^\n]*\n)*", message)
        if match is None or (match.group(1) == b"Received" and b"(Estafette)" not in match.group(0)):
            return message
        message = message[match.end():]


def pause_after(began):
    """Sleeps between two looks at a condition that has been awaited since the monotonic time `began`.

    A look often starts a program or logs in, so a long wait at a fixed pace would occupy a processor.
    """
    waited = time.monotonic() - began
    time.sleep(min(max(waited / 5, PAUSE_SECONDS_MIN), PAUSE_SECONDS_MAX))


def wait_for(check, what="it", seconds=WAIT_SECONDS_MAX):
    """Polls `check` until it returns a true value."""
    began = time.monotonic()
    while True:
        result = check()
        if result:
            return result
        assert time.monotonic() < began + seconds, f"{what} did not happen within {seconds} s"
        pause_after(began)
