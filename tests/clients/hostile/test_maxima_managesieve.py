"""ManageSieve commands with the largest scripts and literals. None may hold a shared thread."""

import base64

import pytest

from hostile import Wire
from maxima import TIMEOUT_SECONDS, literal
from nodes import Server
from stalls import no_stall
from tenants import Tenant

pytestmark = pytest.mark.tier("full")

SCRIPT_BYTES = 64 * 1024


def repeated(head, command):
    """The largest script that consists of `head` and copies of `command`."""
    return head + command * ((SCRIPT_BYTES - len(head)) // len(command))


SCRIPTS = {
    "commands": repeated("", "keep;"),
    "nesting": repeated("", "if true{" * 30 + "}" * 30),
    "patterns": repeated('require "regex";', 'if header :regex "a" "(a|b.){30}[a-z]{30}" {}'),
    "variables": repeated('require "variables";', 'set "a" "${a}${a}${a}";'),
}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    made = Server(tmp_path_factory.mktemp("maxima"), accounts=1, shards=1).start()
    yield made
    made.stop()


def status(wire):
    """Reads a response, and returns its last line."""
    while not (line := wire.line()).startswith((b"OK", b"NO", b"BYE")):
        assert line
    return line


def say(wire, command):
    wire.send(command.encode() + b"\r\n")
    return status(wire)


@pytest.fixture
def wire(server):
    account = Tenant(server).ann
    with Wire(server.address("managesieve"), TIMEOUT_SECONDS) as made:
        status(made)
        say(made, "STARTTLS")
        status(made.start_tls(server.tls()))
        token = base64.b64encode(f"\0{account['address']}\0{account['password']}".encode()).decode()
        assert say(made, f'AUTHENTICATE "PLAIN" "{token}"').startswith(b"OK")
        yield made


@pytest.mark.parametrize("kind", SCRIPTS)
def test_the_largest_scripts_are_checked_and_stored(server, wire, kind):
    script = literal(SCRIPTS[kind])
    with no_stall(server):
        checked = say(wire, f"CHECKSCRIPT {script}")
        assert checked.startswith(b"OK") or kind == "patterns", checked
        assert say(wire, f'PUTSCRIPT "large" {script}')[:2] == checked[:2]
        for command in ('SETACTIVE "large"', 'RENAMESCRIPT "large" "other"', 'GETSCRIPT "other"'):
            assert say(wire, command)[:2] == checked[:2]


@pytest.mark.tier("default")
def test_floods_and_discarded_literals(server, wire):
    with no_stall(server):
        wire.send(b"NOOP\r\nCAPABILITY\r\n" * 500)
        assert all(status(wire).startswith(b"OK") for _ in range(1000))
        assert say(wire, f"CHECKSCRIPT {literal('#' * 16_000_000)}").startswith(b"NO (QUOTA/MAXSIZE)")
