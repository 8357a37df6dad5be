"""Mailboxes and messages at the limits of the server, for the tests of limits at their maxima."""

from imap_talk import Talk

# A debug build on a busy machine needs this long for the largest commands.
TIMEOUT_SECONDS = 300


def connect(server, account, enable=()):
    return Talk(server, account, enable, timeout=TIMEOUT_SECONDS)


def literal(text):
    """A non-synchronizing literal, which lets a command exceed the limit of one line."""
    return f"{{{len(text)}+}}\r\n{text}"


def pipeline(talk, commands, batch=200):
    """Runs commands that must succeed, without waiting for each."""
    commands = list(commands)
    for first in range(0, len(commands), batch):
        for tag in [talk.start(command) for command in commands[first:first + batch]]:
            _, end = talk.finish(tag)
            assert end.startswith(b"OK"), end


def double(talk, times):
    """Copies the messages of INBOX into it, so many times, and leaves it selected."""
    talk.select("INBOX")
    for _ in range(times):
        talk.ok("COPY 1:* INBOX")
        talk.ok("NOOP")
