"""Clients that cost little CPU time, because they share it with the server.

Requests are built before the clock starts. While it runs, a client looks only at the end of a
response, and never at each line.
"""

import contextlib
import re
import select
import socket
import ssl
import time

# With flatcurve, Dovecot can take many minutes to expunge a large folder.
SILENCE_SECONDS_MAX = 3600
READ_BYTES = 2**18
# No message contains this tag, so a line that starts with it ends a response.
TAG = b"q7Zx9"
LAST_LINE_BYTES_MAX = 1024
# The messages in one APPEND command (RFC 3502). Estafette 0.1.0 accepts no more.
APPENDED_AT_ONCE = 100


def trusting_tls():
    """Returns a context that accepts any certificate."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    return context


def connect(address, tls=None):
    """Connects and reads the greeting. With an `ssl.SSLContext`, the connection has implicit TLS."""
    connection = socket.create_connection(address, SILENCE_SECONDS_MAX)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    if tls:
        connection = tls.wrap_socket(connection)
    connection.recv(READ_BYTES)
    return connection


def exchange(connection, request, last):
    """Sends a request, and returns the response up to a last line that starts with `last`."""
    connection.sendall(request)
    response = bytearray(b"\n")
    while not (response.endswith(b"\n") and b"\n" + last in response[-LAST_LINE_BYTES_MAX:]):
        piece = connection.recv(READ_BYTES)
        assert piece, f"the connection ended after {request[:60]} and {response[-200:]}"
        response += piece
    return response


class Imap(contextlib.AbstractContextManager):
    def __init__(self, server, account, tls=None):
        self.connection = connect(server.address("imaps" if tls else "imap"), tls)
        self(f'LOGIN "{account["address"]}" "{account["password"]}"'.encode())

    def __exit__(self, *_):
        self.connection.close()

    def __call__(self, command):
        """Runs a command that must succeed, and returns all of its response."""
        response = exchange(self.connection, b"%b %b\r\n" % (TAG, command), TAG)
        assert TAG + b" OK" in response[-LAST_LINE_BYTES_MAX:], (command[:60], response[-200:])
        return response

    def select(self, mailbox=b"INBOX"):
        """Returns the number of messages."""
        return int(re.findall(rb"\* (\d+) EXISTS", self(b"SELECT " + mailbox))[-1])

    def count(self, criteria):
        return len(found(self(b"SEARCH " + criteria)))

    def fill(self, messages):
        for first in range(0, len(messages), APPENDED_AT_ONCE):
            self(b"APPEND INBOX" + b"".join(map(literal, messages[first:first + APPENDED_AT_ONCE])))

    def messages(self, mailbox=b"INBOX"):
        """Selects a mailbox, and yields its messages."""
        response, end = bytes(self(b"FETCH 1:* BODY.PEEK[]")) if self.select(mailbox) else b"", 0
        while match := re.compile(rb"\{(\d+)\}\r\n").search(response, end):
            end = match.end() + int(match[1])
            yield response[match.end():end]


def literal(message):
    return b" {%d+}\r\n%b" % (len(message), message)


def found(response):
    """Returns the numbers in a SEARCH response."""
    return set(bytes(re.search(rb"\* SEARCH([ \d]*)", response)[1]).split())


def mail_session(server, protocol):
    connection = connect(server.address(protocol))
    exchange(connection, b"%b load.test\r\n" % (b"LHLO" if protocol == "lmtp" else b"EHLO"), b"250 ")
    return connection


def delivery(account, message, sender="sender0@load.test"):
    """Returns the steps of a delivery. A step is a request and the start of its last response line."""
    return [(b"MAIL FROM:<%b>\r\nRCPT TO:<%b>\r\nDATA\r\n" % (sender.encode(), account["address"].encode()), b"354"),
            (message.replace(b"\n.", b"\n..") + b".\r\n", b"250")]


def imap_command(command):
    """Returns the steps of an IMAP command."""
    return [(b"%b %b\r\n" % (TAG, command), TAG + b" OK")]


class Conversation:
    """Runs operations, which are lists of steps, on a connection that does not block."""

    def __init__(self, connection, operations, poller):
        self.connection, self.poller, self.is_blocked = connection, poller, False
        self.steps = (step for operation in operations for step in operation)
        connection.setblocking(False)
        poller.register(connection, select.EPOLLIN)

    def begin_step(self):
        """Returns False if no step is left."""
        (self.unsent, self.last), self.received = next(self.steps, (None, None)), b""
        return self.last is not None and self.send()

    def send(self):
        self.unsent = memoryview(self.unsent)[self.connection.send(self.unsent):]
        if self.is_blocked != bool(self.unsent):
            self.is_blocked = not self.is_blocked
            self.poller.modify(self.connection, select.EPOLLOUT if self.is_blocked else select.EPOLLIN)
        return True

    def proceed(self):
        """Returns False after the last response."""
        if self.is_blocked:
            return self.send()
        piece = self.connection.recv(LAST_LINE_BYTES_MAX)
        assert piece, f"the connection ended after {self.received}"
        self.received += piece
        if piece.endswith(b"\n"):
            line = self.received.splitlines()[-1]
            if line.startswith(self.last):
                return self.begin_step()
            assert line.startswith((b"250", b"* ")), f"the server answered {self.received}"
        return True


def converse(sessions):
    """Runs pairs of a connection and its operations concurrently, and returns the seconds that took.
    Connections may share an iterator of operations.
    """
    with select.epoll() as poller:
        conversations = [Conversation(connection, operations, poller) for connection, operations in sessions]
        start = time.monotonic()
        active = {one.connection.fileno(): one for one in conversations if one.begin_step()}
        while active:
            events = poller.poll(SILENCE_SECONDS_MAX, len(conversations))
            assert events, f"the server has been silent for {SILENCE_SECONDS_MAX} s"
            for number, _ in events:
                if not active[number].proceed():
                    poller.unregister(number)
                    active.pop(number).connection.settimeout(SILENCE_SECONDS_MAX)
        return time.monotonic() - start
