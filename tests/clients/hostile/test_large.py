"""Tests that messages far larger than the server's memory budget are streamed to and from disk.

ESTAFETTE_LARGE_MB sets the message size (default 240). A size of 600 needs no more memory.
"""

import base64
import hashlib
import json
import os
import random
import re
import socket
import time

import pytest

from mail import wait_for

pytestmark = pytest.mark.tier("full", "serial")

LARGE_MB = int(os.environ.get("ESTAFETTE_LARGE_MB", "240"))
# The memory of RocksDB for what is not yet in files, which all sessions share (up to 96 MiB of bodies), and its cache.
MEMORY_MAX_MB = int(os.environ.get("ESTAFETTE_LARGE_MEMORY_MB", "140"))
SETTINGS = f"""
[login]
allow_plaintext = true
[smtp]
max_message_size = {(LARGE_MB + 8) << 20}
[imap]
max_append_size = {(LARGE_MB + 8) << 20}
[storage]
cache_size = "16MiB"
spool_threshold = "256KiB"
gc_grace = "5s"
"""


class Message:
    """About so many megabytes of text, made anew whenever it is needed."""

    def __init__(self, megabytes, seed):
        self.megabytes = megabytes
        self.seed = seed
        self.size = sum(len(block) for block in self.blocks())

    def blocks(self):
        dice = random.Random(self.seed)
        yield (f"From: a@example.net\r\nSubject: large {self.seed}\r\nMIME-Version: 1.0\r\n"
               "Content-Type: multipart/mixed; boundary=edge\r\n\r\n--edge\r\n\r\nshort\r\n--edge\r\n"
               "Content-Type: application/octet-stream\r\nContent-Transfer-Encoding: base64\r\n\r\n").encode()
        for number in range(self.megabytes):
            lines = base64.encodebytes(dice.randbytes(775_000)).replace(b"\n", b"\r\n")
            yield b".a line that begins with a dot %d\r\n" % number + lines
        yield b"--edge--\r\n"

    def digest(self):
        hashed = hashlib.blake2b()
        for block in self.blocks():
            hashed.update(block)
        return hashed.hexdigest()


class Talk:
    """A connection on which lines and large stretches are read and written."""

    def __init__(self, server, name):
        self.socket = socket.create_connection(server.address(name), timeout=120)
        if name in ("imaps", "pop3s"):
            self.start_tls(server)
        self.file = self.socket.makefile("rb", buffering=1 << 20)

    def start_tls(self, server):
        self.socket = server.tls().wrap_socket(self.socket, server_hostname="localhost")
        self.file = self.socket.makefile("rb", buffering=1 << 20)

    def send(self, data):
        self.socket.sendall(data.encode() if isinstance(data, str) else data)

    def line(self):
        line = self.file.readline()
        assert line.endswith(b"\r\n"), line
        return line[:-2].decode()

    def reply(self):
        """An SMTP reply, the last line of it."""
        while True:
            line = self.line()
            if line[3:4] != "-":
                return line

    def ask(self, command):
        self.send(command + "\r\n")
        return self.reply()

    def take(self, size, hashed):
        while size > 0:
            data = self.file.read(min(size, 1 << 20))
            assert data, "the connection ended"
            hashed.update(data)
            size -= len(data)

    def close(self):
        self.file.close()
        self.socket.close()


def memory_kib(server, name):
    status = open(f"/proc/{server.process.pid}/status").read()
    return int(re.search(rf"^{name}:\s+(\d+) kB", status, re.M).group(1))


def begin(server, account, name="smtp", tls=False):
    talk = Talk(server, name)
    assert talk.reply().startswith("220")
    if tls:
        assert talk.ask("EHLO client.example").startswith("250")
        assert talk.ask("STARTTLS").startswith("220")
        talk.start_tls(server)
    assert talk.ask(("LHLO" if name == "lmtp" else "EHLO") + " client.example").startswith("250")
    assert talk.ask("MAIL FROM:<a@example.net>").startswith("250")
    assert talk.ask(f"RCPT TO:<{account['address']}>").startswith("250")
    return talk


def send_data(server, account, message, name="smtp", tls=False):
    talk = begin(server, account, name, tls)
    assert talk.ask("DATA").startswith("354")
    for block in message.blocks():
        talk.send(re.sub(rb"(?m)^\.", b"..", block))
    reply = talk.ask(".")
    talk.close()
    return reply


def send_chunks(server, account, message):
    talk = begin(server, account)
    for block in message.blocks():
        talk.send(b"BDAT %d\r\n" % len(block) + block)
        assert talk.reply().startswith("250")
    reply = talk.ask("BDAT 0 LAST")
    talk.close()
    return reply


def send_data_by_tls(server, account, message):
    return send_data(server, account, message, tls=True)


def imap(server, account, name="imap"):
    talk = Talk(server, name)
    assert talk.line().startswith("* OK")
    talk.send(f"a LOGIN {account['username']} {account['password']}\r\n")
    finish(talk, "a")
    return talk


def finish(talk, tag):
    """The untagged lines up to the end of a command that has to succeed."""
    lines = []
    while True:
        line = talk.line()
        if line.startswith(tag + " "):
            assert line.startswith(tag + " OK"), line
            return lines
        lines.append(line)


def append(server, account, message):
    talk = imap(server, account)
    talk.send(f"b APPEND INBOX {{{message.size}}}\r\n")
    assert talk.line().startswith("+")
    for block in message.blocks():
        talk.send(block)
    talk.send("\r\n")
    line = talk.line()
    talk.close()
    return line


def literal(talk):
    """The size of the literal that the next line announces."""
    line = talk.line()
    return int(re.search(r"\{(\d+)\}$", line).group(1)), line


def fetched(server, account, number, name="imap"):
    """Returns the digest of a message read over IMAP, without the headers that the server
    prepended.
    """
    talk = imap(server, account, name)
    talk.send("b EXAMINE INBOX\r\n")
    finish(talk, "b")
    talk.send(f"c FETCH {number} BODY.PEEK[]\r\n")
    size, _ = literal(talk)
    added = without_added(talk.file)
    hashed = hashlib.blake2b(added[1])
    talk.take(size - added[0] - len(added[1]), hashed)
    assert talk.line() == ")"
    finish(talk, "c")
    talk.close()
    return hashed.hexdigest()


def without_added(file):
    """How many bytes the trace fields have, and the line after them."""
    count = 0
    while True:
        line = file.readline()
        if not line.startswith((b"Return-Path:", b"Received:", b"Authentication-Results:", b"X-", b"\t")):
            return count, line
        count += len(line)


def retrieved(server, account, number, name="pop3"):
    """Returns the digest of a message read over POP3, without the headers that the server
    prepended.
    """
    talk = Talk(server, name)
    assert talk.line().startswith("+OK")
    for command in [f"USER {account['username']}", f"PASS {account['password']}", f"RETR {number}"]:
        talk.send(command + "\r\n")
        line = talk.line()
        assert line.startswith("+OK"), line
    hashed = hashlib.blake2b(without_added(talk.file)[1])
    while (line := talk.file.readline()) != b".\r\n":
        assert line, "the connection ended"
        hashed.update(line[1:] if line.startswith(b".") else line)
    talk.close()
    return hashed.hexdigest()


def note(what, **figures):
    """Prints measurements for manual runs with `-s`."""
    print(json.dumps({"what": what, **figures}))


WAYS = {"DATA": send_data, "BDAT": send_chunks, "APPEND": append, "DATA by TLS": send_data_by_tls}


@pytest.mark.parametrize("way", WAYS)
def test_a_large_message_passes_in_bounded_memory(new_server, way):
    server = new_server(config=SETTINGS, accounts=2)
    account = server.accounts[1]
    message = Message(LARGE_MB, way)
    before = memory_kib(server, "VmRSS")
    began = time.monotonic()
    answer = WAYS[way](server, account, message)
    assert re.match(r"250|b OK", answer), answer
    taken = time.monotonic() - began
    peak_in = memory_kib(server, "VmHWM")
    tls = "s" if way.endswith("TLS") else ""
    assert fetched(server, account, 1, "imap" + tls) == message.digest()
    assert retrieved(server, account, 1, "pop3" + tls) == message.digest()
    peak = memory_kib(server, "VmHWM")
    note(way, megabytes=message.size >> 20, seconds=round(taken, 1), before_kib=before, peak_in_kib=peak_in, peak_kib=peak)
    assert peak - before < MEMORY_MAX_MB << 10, f"{peak - before} KiB more than at the start"
    server.stop()
    report = json.loads(server.command("check", "--json").stdout)
    assert report["good"] and report["blobs"] >= 1


def test_failed_uploads_leave_no_data(new_server):
    """Aborted connections and rejected messages leave no blobs in the store."""
    server = new_server(config=SETTINGS.replace(f"max_message_size = {(LARGE_MB + 8) << 20}", "max_message_size = 9000000"),
                        accounts=3)
    account, full = server.accounts[1], server.accounts[2]
    server.command("account", "quota", full["username"], "1M")
    message = Message(8, "wrong")
    # The client goes in the middle.
    talk = begin(server, account)
    talk.ask("DATA")
    for block in list(message.blocks())[:5]:
        talk.send(block)
    talk.close()
    talk = imap(server, account)
    talk.send(f"b APPEND INBOX {{{message.size}+}}\r\n")
    for block in list(message.blocks())[:5]:
        talk.send(block)
    talk.close()
    # It takes back what it has begun.
    talk = begin(server, account)
    for block in list(message.blocks())[:5]:
        talk.send(b"BDAT %d\r\n" % len(block) + block)
        assert talk.reply().startswith("250")
    assert talk.ask("RSET").startswith("250")
    talk.close()
    assert send_data(server, account, Message(12, "too large")).startswith("552 5.3.4")
    loop = Message(8, "loop")
    head, *rest = loop.blocks()
    loop.blocks = lambda: iter([b"Received: from a by b; now\r\n" * 60 + head, *rest])
    assert send_data(server, account, loop).startswith("554 5.4.6")
    bare = Message(8, "bare")
    *text, end = bare.blocks()
    bare.blocks = lambda: iter([*text, b"a line\nand another\r\n", end])
    assert send_data(server, account, bare).startswith("550")
    assert send_data(server, full, message).startswith("452 4.2.2")
    assert send_data(server, full, message, "lmtp").startswith("452 4.2.2")
    assert send_chunks(server, full, message).startswith("452 4.2.2")
    talk = imap(server, full)
    talk.send(f"b APPEND INBOX {{{message.size}+}}\r\n")
    for block in message.blocks():
        talk.send(block)
    talk.send("\r\nc NOOP\r\n")
    assert talk.line().startswith("b NO [OVERQUOTA]")
    assert talk.line().startswith("c OK")
    talk.close()
    wait_for(lambda: "message not accepted" in server.log(), "the end of the last one")
    server.stop()
    report = json.loads(server.command("check", "--json").stdout)
    assert report["good"] and report["blobs"] == 0 and report["spooled"] == 0, report


def test_killed_while_receiving_a_large_message(new_server):
    """After a restart, acknowledged messages are present and unacknowledged ones have left no data.
    """
    server = new_server(config=SETTINGS, accounts=2)
    account = server.accounts[1]
    whole = Message(4, "whole")
    assert send_data(server, account, whole).startswith("250")
    talk = begin(server, account)
    talk.ask("DATA")
    for block in Message(30, "part").blocks():
        talk.send(block)
    server.kill()
    talk.close()
    server.start()
    assert fetched(server, account, 1) == whole.digest()
    server.stop()
    report = json.loads(server.command("check", "--json").stdout)
    assert report["good"] and report["blobs"] == 1 and report["spooled"] == 0, report
