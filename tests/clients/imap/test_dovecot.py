"""A differential test: Estafette and Dovecot get the same IMAP and POP3 commands, and must agree.

Results are compared by meaning. Response texts, the order of unordered data, and the choice between
NO and BAD are ignored. Every other difference must be listed in REASONS.
"""

import re
import socket

import pytest

import dovecot_cases as cases
from conftest import Server, needs
from dovecot_peer import PASSWORD, PROGRAMS, Dovecot
from imap_talk import Talk, tokens

pytestmark = [pytest.mark.tier("default", "any_driver"), needs(*PROGRAMS)]

REASONS = {
    "Surplus arguments are refused: a client that sends them expects something narrower to happen.":
        ["NOOP now", "CAPABILITY now", "EXPUNGE 1", "STAT 1", "RSET 1"],
    "Missing arguments are refused. Dovecot reads this STORE as an order to clear all flags.":
        ["STORE 1 FLAGS.SILENT", "ENABLE"],
    "The value has no clear meaning, and an error is better than a guess.":
        [r'SEARCH SUBJECT "pl\ain"', "SEARCH SINCE 31-Feb-2026", "FETCH 1 BODY.PEEK[0]"],
    "Estafette is more tolerant.":
        ["UID  SEARCH ALL", r"STORE 1 +FLAGS.SILENT (\Recent)", "SELECT INBOX/", "LIST 1 ", "RETR 1 ", "TOP 1 1 "],
    "A header also matches as it was written, and an address also without quotes around its name.":
        ['SEARCH SUBJECT "plain   spaced"', 'SEARCH BCC "o\'neil"', 'SEARCH FROM "Bob Stone <bob@example.net>"',
         'SEARCH TO "Doe, Jane <jane@example.org>"'],
    "Full case folding equates ß and ss.":
        ["SEARCH CHARSET UTF-8 SUBJECT STRASSE"],
    "The header of an attached message is part of the body (RFC 9051 §6.4.4).":
        ["SEARCH BODY enclosed"],
    "A range with * always includes the last message (RFC 9051 §9, seq-range).":
        ["SEARCH 9:*"],
    "The text of a multipart whose boundary never occurs is its first part. Dovecot hides it.":
        ["FETCH 5 BODYSTRUCTURE", "FETCH 5 BODY.PEEK[1]", "SEARCH BODY stranded"],
    "A section that does not exist is NIL, so that a client can tell it from an empty one.":
        ["FETCH 1 BODY.PEEK[2]", "FETCH 1 BODY.PEEK[1.1]", "FETCH 1 BODY.PEEK[1.TEXT]",
         "FETCH 4 (BODY.PEEK[4.1] BODY.PEEK[4.HEADER] BODY.PEEK[4.TEXT])"],
    "Mailbox names are not file names.":
        ["CREATE ~home", "CREATE .."],
    "A name can be subscribed before its mailbox exists (RFC 3501 §6.3.6).":
        ["SUBSCRIBE Absent"],
    "The reference and the pattern are simply joined (RFC 9051 §6.3.9).":
        ["LIST a /b"],
    "LSUB with an empty pattern gives the hierarchy delimiter, as LIST does.":
        ['LSUB "" ""'],
    "Estafette always offers the namespace of other users.":
        ["NAMESPACE"],
    "ENABLED is sent even if nothing was enabled (RFC 5161 §3.2).":
        ["ENABLE NONSENSE"],
}
DELIBERATE = {command for commands in REASONS.values() for command in commands}

# Untagged responses that describe the server or the session rather than the command's result.
IGNORED = {b"OK", b"FLAGS", b"RECENT", b"CAPABILITY", b"ID", b"BYE"}
# Attributes that a server may add or omit unless the client asks for them.
OPTIONAL = {rb"\marked", rb"\unmarked"}
CHILDREN = {rb"\haschildren", rb"\hasnochildren"}


@pytest.fixture(scope="module")
def peers(tmp_path_factory):
    """Returns a function that gives a new account with the test messages on each of the servers."""
    dovecot = Dovecot().start()
    try:
        ours = Server(tmp_path_factory.mktemp("dovecot"), accounts=8).start()
        unused = list(ours.accounts)

        def accounts():
            account = unused.pop()
            pairs = [(ours, account), (dovecot, {"username": f"user{len(unused)}", "password": PASSWORD})]
            for pair in pairs:
                with Talk(*pair) as talk:
                    for message in cases.MESSAGES:
                        talk.append("INBOX", message, date='"04-Mar-2026 10:00:00 +0000"')
            return pairs

        yield accounts
        ours.stop()
    finally:
        dovecot.stop()


def fetch_item(name, value):
    if name == b"FLAGS":
        return sorted(set(value) - {rb"\Recent"})
    if name == b"INTERNALDATE":
        return value.lstrip(b" 0")
    return "any" if name == b"MODSEQ" else value


def meaning(command, line):
    """Reduces an untagged response to what both servers must agree on."""
    if IGNORED.intersection(line.split()[1:3]):
        return None
    words = tokens(re.sub(rb"MODSEQ \d+", b"MODSEQ n", line))[1:]
    if words[1:2] == [b"FETCH"]:
        names = [re.sub(rb'[" ]', b"", name.upper()) for name in words[2][::2]]
        return words[0], sorted((name, fetch_item(name, value)) for name, value in zip(names, words[2][1::2]))
    if words[0] in (b"LIST", b"LSUB"):
        optional = OPTIONAL if "CHILDREN" in command or command.startswith('LIST "" *') else OPTIONAL | CHILDREN
        attributes = {attribute.lower() for attribute in words[1]} - optional
        if "RETURN" in command or words[0] == b"LSUB":
            # Special-use attributes are optional here too (RFC 6154 §2).
            attributes -= {rb"\sent", rb"\trash"}
        return words[0], sorted(attributes), words[2:]
    if words[0] == b"STATUS":
        return words[:2], sorted(zip(words[2][::2], words[2][1::2]))
    if words[0] == b"ESEARCH":
        by_uid = b"UID" in words
        return by_uid, sorted(zip(words[2 + by_uid::2], words[3 + by_uid::2]))
    return words


def imap_result(talk, command, account):
    user, password = account["username"], account["password"]
    text = command
    for name, value in {"user": user, "password": password, "user64": cases.b64(user),
                        "password64": cases.b64(password), "plain": cases.b64(f"\0{user}\0{password}")}.items():
        text = text.replace(f"<{name}>", value)
    first, *answers = re.split(rb"(?<!\r)\n", text.encode(errors="surrogateescape"))
    tag, untagged = talk.start(first), []
    while not (line := talk.response()).startswith(tag + b" "):
        assert line, f"the connection was closed after {command[:80]!r}: {untagged}"
        if line.startswith(b"+"):
            talk.send(answers.pop(0) + b"\r\n")
        else:
            untagged.append(line)
    if not line.startswith(tag + b" OK"):
        # An accepted command resets the count of errors that ends a session.
        talk.ok("NOOP")
        return "refused"
    return sorted(filter(None, (meaning(command, line) for line in untagged)), key=repr)


def imap_results(server, account, script):
    with Talk(server, account) as talk:
        talk.select("INBOX")
        return [imap_result(talk, command, account) for command in script]


def login_results(server, account, _):
    results = []
    for script in cases.BEFORE_LOGIN:
        with Talk(server) as talk:
            results += [imap_result(talk, command, account) for command in script]
    return results


def pop3_results(server, account, script):
    plain = socket.create_connection(server.address("pop3s"), timeout=30)
    with server.tls().wrap_socket(plain, server_hostname="localhost") as client, client.makefile("rb") as file:
        def result(command):
            client.sendall(command.encode() + b"\r\n")
            status = file.readline()
            assert status, f"the connection was closed after {command!r}"
            verb, *arguments = command.upper().split()
            if not status.startswith(b"+OK"):
                if verb != "NOOP":
                    result("NOOP")
                return "refused"
            if verb in ("RETR", "TOP") or (verb in ("LIST", "UIDL") and not arguments):
                body = []
                while (line := file.readline()) not in (b".\r\n", b""):
                    body.append(line.split()[0] if verb == "UIDL" else line)
                return body
            return status.split()[1:{"STAT": 3, "LIST": 3, "UIDL": 2}.get(verb, 1)]

        file.readline()
        assert result(f"USER {account['username']}") == result(f"PASS {account['password']}") == []
        return [result(command) for command in script]


SCRIPTS = {
    "search": (imap_results, cases.SEARCH),
    "fetch": (imap_results, cases.FETCH),
    "store": (imap_results, cases.STORE),
    "mailboxes": (imap_results, cases.MAILBOXES),
    "login": (login_results, sum(cases.BEFORE_LOGIN, [])),
    "pop3": (pop3_results, cases.POP3),
}


def test_every_listed_difference_is_tested():
    assert DELIBERATE <= {command for _, script in SCRIPTS.values() for command in script}


@pytest.mark.parametrize("name", SCRIPTS)
def test_results_agree_with_dovecot(peers, name):
    run, script = SCRIPTS[name]
    ours, theirs = (run(server, account, script) for server, account in peers())
    problems = []
    for command, our, their in zip(script, ours, theirs, strict=True):
        if our != their and command not in DELIBERATE:
            problems.append(f"{command[:100]!r}\n  Estafette: {str(our)[:900]}\n  Dovecot:   {str(their)[:900]}")
        elif our == their and command in DELIBERATE:
            problems.append(f"{command!r} is listed as a difference, but both give {str(our)[:900]}")
    if problems:
        pytest.fail("\n".join(problems), pytrace=False)
