"""A minimal IMAP client that sends raw commands and parses responses, including literals."""

import base64
import io
import re
import socket
import zlib

LITERAL_AT_END = re.compile(rb"~?\{(\d+)\}\r\n$")


class Deflate(io.RawIOBase):
    """The compression layer of a connection (RFC 4978)."""

    def __init__(self, file):
        self.file, self.wire_bytes, self.plain = file, 0, io.BytesIO()
        self.deflater, self.inflater = zlib.compressobj(wbits=-15), zlib.decompressobj(wbits=-15)

    def packed(self, data):
        return self.deflater.compress(data) + self.deflater.flush(zlib.Z_SYNC_FLUSH)

    def readable(self):
        return True

    def readinto(self, buffer):
        while not (count := self.plain.readinto(buffer)) and (packed := self.file.read1()):
            self.wire_bytes += len(packed)
            self.plain = io.BytesIO(self.inflater.decompress(packed))
        return count


class Talk:
    """An IMAP connection with implicit TLS. It logs in if an account is given."""

    def __init__(self, server, account=None, enable=(), timeout=30):
        plain = socket.create_connection(server.address("imaps"), timeout=timeout)
        self.socket = server.tls().wrap_socket(plain, server_hostname="localhost")
        self.file = self.socket.makefile("rb")
        self.number, self.layer = 0, None
        self.greeting = self.response()
        if account is not None:
            login = base64.b64encode(f"\0{account['username']}\0{account['password']}".encode())
            self.ok(b"AUTHENTICATE PLAIN " + login)
        if enable:
            self.ok("ENABLE " + " ".join(enable))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.socket.close()

    def send(self, data):
        self.socket.sendall(self.layer.packed(data) if self.layer else data)

    def compress(self):
        self.ok("COMPRESS DEFLATE")
        self.layer = Deflate(self.file)
        self.file = io.BufferedReader(self.layer)

    def response(self):
        """Reads one response with its literals. The result is empty if the connection is closed."""
        whole = b""
        while True:
            line = self.file.readline()
            whole += line
            literal = LITERAL_AT_END.search(line)
            if not literal:
                return whole
            whole += self.file.read(int(literal.group(1)))

    def tag(self):
        self.number += 1
        return b"t%d" % self.number

    def start(self, command):
        """Sends a command without waiting for the response, and returns its tag."""
        tag = self.tag()
        self.send(tag + b" " + as_bytes(command) + b"\r\n")
        return tag

    def finish(self, tag):
        """Reads until a command completes. Returns the untagged responses, and the tagged response
        without its tag.
        """
        untagged = []
        while True:
            response = self.response()
            assert response, (tag, untagged)
            if response.startswith(tag + b" "):
                return untagged, response[len(tag) + 1:].rstrip(b"\r\n")
            untagged.append(response.rstrip(b"\r\n"))

    def command(self, command):
        return self.finish(self.start(command))

    def ok(self, command):
        untagged, end = self.command(command)
        assert end.startswith(b"OK"), (command, untagged, end)
        return untagged

    def no(self, command, code=b""):
        untagged, end = self.command(command)
        assert end.startswith(b"NO " + code), (command, untagged, end)
        return untagged

    def bad(self, command):
        untagged, end = self.command(command)
        assert end.startswith(b"BAD"), (command, untagged, end)
        return untagged

    def select(self, name, verb="SELECT", options=""):
        """Selects a mailbox. Returns EXISTS and the response codes, keyed by name."""
        untagged, end = self.command(f'{verb} "{name}"{options}')
        assert end.startswith(b"OK"), (name, end)
        codes = {}
        for line in untagged + [b"* " + end]:
            code = re.match(rb"\* OK \[([A-Z-]+) ?(.*?)\] ", line)
            if code:
                codes[code.group(1).decode()] = code.group(2).decode()
        exists = [int(line.split()[1]) for line in untagged if line.endswith(b" EXISTS")]
        return exists[0], codes

    def append(self, name, message, flags="", date=""):
        """Appends a message and returns its UIDVALIDITY and UID."""
        head = b'APPEND "%s"%s%s {%d+}\r\n' % (as_bytes(name), spaced(flags), spaced(date), len(message))
        untagged, end = self.command(head + message)
        code = re.match(rb"OK \[APPENDUID (\d+) (\d+)\]", end)
        assert code, (untagged, end)
        return int(code.group(1)), int(code.group(2))

    def fetch(self, numbers, items, uid=False):
        """Returns a list of items and values for each message, keyed by message number."""
        untagged = self.ok(f"{'UID ' if uid else ''}FETCH {numbers} {items}")
        return fetched(untagged)

    def values(self, numbers, item, uid=False):
        """Returns one FETCH item of each message, in order."""
        found = self.fetch(numbers, f"({item})", uid)
        return [message[item] for _, message in sorted(found.items()) if item in message]

    def update(self):
        """Reads the next response other than RECENT, which depends on a race between sessions."""
        response = self.response()
        return self.response() if response.endswith(b" RECENT\r\n") else response

    def search(self, command):
        """Returns the numbers in a SEARCH response."""
        (line,) = [line for line in self.ok(command) if line.startswith(b"* SEARCH")]
        return [int(word) for word in line.split()[2:]]


def as_bytes(text):
    return text if isinstance(text, bytes) else text.encode()


def spaced(text):
    return b" " + as_bytes(text) if text else b""


class Atom(bytes):
    """An unquoted IMAP token."""


def tokens(line):
    """Parses a response into nested lists of tokens."""
    at, stack = 0, [[]]
    while at < len(line):
        char = line[at:at + 1]
        if char == b"(":
            stack.append([])
            at += 1
        elif char == b")":
            inner = stack.pop()
            stack[-1].append(inner)
            at += 1
        elif char == b'"':
            text = re.compile(rb'"((?:[^"\\]|\\.)*)"', re.DOTALL).match(line, at)
            stack[-1].append(re.sub(rb"\\(.)", rb"\1", text.group(1)))
            at = text.end()
        elif char in b" \r\n":
            at += 1
        elif literal := re.compile(rb"~?\{(\d+)\}\r\n").match(line, at):
            end = literal.end() + int(literal.group(1))
            stack[-1].append(line[literal.end():end])
            at = end
        else:
            word = re.compile(rb'[^ ()\r\n"\[{]+(\[[^\]]*\])?(<\d+>)?').match(line, at)
            stack[-1].append(Atom(word.group(0)))
            at = word.end()
    assert len(stack) == 1, line
    return stack[0]


def fetched(untagged):
    """Returns the FETCH responses as dictionaries of items, keyed by sequence number."""
    messages = {}
    for line in untagged:
        if match := re.match(rb"\* (\d+) FETCH ", line):
            (items,) = tokens(line[match.end():])
            pairs = {items[at].decode(): items[at + 1] for at in range(0, len(items), 2)}
            messages.setdefault(int(match.group(1)), {}).update(pairs)
    return messages
