"""POP3 commands on the largest maildrops and messages. None may hold a shared thread."""

import pytest

from hostile import dial, log_in
from maxima import TIMEOUT_SECONDS, connect, double
from nodes import Server
from stalls import no_stall
from tenants import Tenant

pytestmark = pytest.mark.tier("full")


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    made = Server(tmp_path_factory.mktemp("maxima"), accounts=1, shards=1).start()
    yield made
    made.stop()


def open_maildrop(server, account):
    return log_in(dial(server, "pop3s", timeout=TIMEOUT_SECONDS), "pop3", account)


def filled(server, message, doublings):
    account = Tenant(server).ann
    with connect(server, account) as talk:
        talk.append("INBOX", message)
        double(talk, doublings)
    return account


def lines(wire):
    """Reads a multi-line response, and returns the number of its lines."""
    assert wire.line().startswith(b"+OK")
    count = 0
    while (line := wire.line()) != b".\r\n":
        assert line
        count += 1
    return count


def pipeline(wire, commands):
    """Runs commands with responses of one line, in batches that the server's input buffer holds."""
    for first in range(0, len(commands), 4000):
        batch = commands[first:first + 4000]
        wire.send(b"".join(command + b"\r\n" for command in batch))
        assert all(wire.line().startswith(b"+OK") for _ in batch)


@pytest.mark.tier("default")
def test_pipelined_resets_of_a_large_maildrop(server):
    account = filled(server, b"x", 13)
    with no_stall(server), open_maildrop(server, account) as wire:
        pipeline(wire, [b"DELE 1", b"RSET"] * 2000)


@pytest.mark.tier("full", "slow")
def test_listings_and_deletion_of_a_huge_maildrop(server):
    count = 2 ** 16
    account = filled(server, b"x", 16)
    with no_stall(server), open_maildrop(server, account) as wire:
        for command in (b"LIST\r\n", b"UIDL\r\n"):
            wire.send(command)
            assert lines(wire) == count
        pipeline(wire, [b"DELE %d" % number for number in range(1, count + 1) if number != 1000])
        wire.send(b"LIST\r\n" * 2000)
        assert [lines(wire) for _ in range(2000)] == [1] * 2000
        assert wire.ask(b"QUIT\r\n").startswith(b"+OK")


@pytest.mark.parametrize("header", [b"Subject: dots\r\n", "To: é@é,é <é@é>\r\n".encode() * 10_000], ids=["ascii", "utf8"])
def test_a_large_message_that_needs_the_most_changes(server, header):
    account = filled(server, header + b"\r\n" + b".\r\n" * 500_000, 0)
    with no_stall(server), open_maildrop(server, account) as wire:
        for command in (b"RETR 1\r\n", b"TOP 1 4000000000\r\n"):
            wire.send(command)
            assert lines(wire) > 500_000
        wire.send(b"TOP 1 0\r\n" * 20)
        assert all(lines(wire) for _ in range(20))
