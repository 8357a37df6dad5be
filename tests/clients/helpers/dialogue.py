"""Plays SMTP dialogues byte for byte, where smtplib would correct the input."""

import contextlib
import smtplib

import mail


def encoded(text):
    return text if isinstance(text, bytes) else text.encode()


def ask(client, line):
    """Sends a line with CRLF, and returns the reply as `250 2.1.0 Ok`."""
    return ask_raw(client, encoded(line) + b"\r\n")


def ask_raw(client, data):
    client.send(data)
    code, text = client.getreply()
    return f"{code} {text.decode()}"


def connect(server, listener, account=None):
    """Opens a session that has not been greeted, or with `account` one that has logged in."""
    if account:
        return contextlib.closing(mail.submission(server, account))
    return contextlib.closing(smtplib.SMTP(*server.address(listener), local_hostname="client.example", timeout=30))


def transfer(client, sender, recipient, text, chunk_bytes=None, parameters=""):
    """Sends `text` unchanged by DATA, or by BDAT in chunks of `chunk_bytes`. Returns the last reply."""
    assert ask(client, f"MAIL FROM:<{sender}> {parameters}").startswith("250")
    assert ask(client, f"RCPT TO:<{recipient}>").startswith("250")
    text = encoded(text)
    if chunk_bytes is None:
        assert ask(client, "DATA").startswith("354")
        return ask_raw(client, text + b".\r\n")
    for start in range(0, len(text), chunk_bytes):
        chunk = text[start:start + chunk_bytes]
        if not (reply := ask_raw(client, b"BDAT %d\r\n" % len(chunk) + chunk)).startswith("250"):
            return reply
    return ask(client, "BDAT 0 LAST")
