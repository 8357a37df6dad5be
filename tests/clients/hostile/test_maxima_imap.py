"""IMAP commands with their limits at their maxima together. None may hold a shared thread."""

import base64
import contextlib
import random
import socket

import pytest

import api
import mail
from maxima import connect, double, literal, pipeline
from nodes import Server
from stalls import no_stall
from tenants import Tenant

pytestmark = pytest.mark.tier("full")

SMALL = b"Subject: small\r\n\r\ntext\r\n"
KEYWORDS = " ".join(f"{'k' * 97}{number:03}" for number in range(128))
# Each keeps hundreds of states active through a whole name, and then fails.
PATTERNS = " ".join(literal("*a" * (498 - number) + "*b") for number in range(100))


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    made = Server(tmp_path_factory.mktemp("maxima"), accounts=1, shards=1).start()
    yield made
    made.stop()


@pytest.fixture
def tenant(server):
    return Tenant(server)


@pytest.fixture
def talk(server, tenant):
    with connect(server, tenant.ann) as made:
        yield made


def deep_name(number):
    """A name with the most levels, and nearly the most bytes."""
    return "/".join([f"{number:05}"] + ["a" * 30] * 31)


def subscribe_deep(talk, count):
    pipeline(talk, (f"SUBSCRIBE {deep_name(number)}" for number in range(count)))


def multipart(parts):
    header = b"MIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n"
    return header + b"".join(b"--b\r\n" + part for part in parts) + b"--b--\r\n"


def in_use(server, pool):
    return sum(api.metrics(node).get(f'estafette_admission_used_ratio{{pool="{pool}"}}', 0) for node in server.nodes)


@pytest.mark.tier("default")
def test_list_with_the_most_patterns_on_long_names(server, talk):
    # With fewer names, the whole command would take less time than one run may.
    for number in range(24):
        talk.ok("CREATE " + "/".join([f"{number}{'a' * 240}"] + ["a" * 250] * 3))
    with no_stall(server):
        assert talk.ok(f'LIST "" ({PATTERNS})') == []
        assert len(talk.ok(f'LIST "" {"*a" * 499}')) == 48


def test_listings_of_the_most_names(server, talk):
    pipeline(talk, (f"CREATE {deep_name(number)}" for number in range(127)))
    subscribe_deep(talk, 2000)
    status = "STATUS (MESSAGES RECENT UNSEEN UIDNEXT SIZE DELETED DELETED-STORAGE HIGHESTMODSEQ MAILBOXID)"
    names = " ".join(literal(deep_name(number)) for number in range(900))
    with no_stall(server):
        assert len(talk.ok(f'LIST "" 00* RETURN (SUBSCRIBED CHILDREN MYRIGHTS {status})')) > 3 * 4000
        assert len(talk.ok('LIST (SUBSCRIBED RECURSIVEMATCH) "" 0000%')) == 10
        assert len(talk.ok('LSUB "" 001*')) == 100
        talk.ok(f"NOTIFY SET STATUS (subtree ({names}) (MessageNew MessageExpunge)) "
                "(personal (MessageNew MessageExpunge MailboxName))")
        talk.ok("RENAME 00000 moved")
        talk.ok("ESEARCH IN (personal) TEXT nothing")


def test_list_of_the_most_shared_names(server, tenant, talk):
    pipeline(talk, (f"CREATE {number:04}{'a' * 250}" for number in range(1000)))
    pipeline(talk, (f"SETACL {number:04}{'a' * 250} {tenant.bob['address']} lr" for number in range(100)))
    with connect(server, tenant.bob) as guest:
        pipeline(guest, (f'SUBSCRIBE "Other Users/x{number}@gone.test/{"a" * 250}"' for number in range(2000)))
        with no_stall(server):
            listed = guest.ok('LIST "" * RETURN (SUBSCRIBED MYRIGHTS STATUS (MESSAGES))')
    assert sum(line.startswith(b"* STATUS") and b"Other Users" in line for line in listed) == 100


def test_many_ranges_of_a_large_encoded_part(server, talk):
    talk.append("INBOX", multipart([b"Content-Transfer-Encoding: quoted-printable\r\n\r\n" + b"=41" * 20 + b"=\r\n"
                                    + (b"=42" * 24 + b"=\r\n") * 150_000 + b"\r\n"]))
    talk.select("INBOX")
    items = " ".join(f"BINARY.PEEK[1]<{3_500_000 + number}.1>" for number in range(199))
    with no_stall(server):
        [response] = talk.ok(f"FETCH 1 (BINARY.SIZE[1] {items})")
    assert response.startswith(b"* 1 FETCH (BINARY.SIZE[1] 3600020 ") and response.count(b"{1}\r\nB") == 199


def test_the_most_field_names_on_a_large_header(server, talk):
    talk.append("INBOX", b"".join(b"X-%05d: v\r\n" % number for number in range(20_000)) + b"\r\ntext\r\n")
    talk.select("INBOX")
    names = " ".join(f"Y-{number:05}" for number in range(498))
    items = " ".join(f"BODY.PEEK[HEADER.FIELDS ({literal(f'X-{number:05}')} {names})]" for number in range(200))
    with no_stall(server):
        [response] = talk.ok(f"FETCH 1 ({items})")
    assert response.count(b": v\r\n") == 200


def test_the_most_items_on_the_most_parts(server, talk):
    talk.append("INBOX", multipart([b"Content-Type: text/plain; a=b; c=d\r\n\r\nx\r\n"] * 9999))
    double(talk, 2)
    items = " ".join(f"BODY.PEEK[{9998 - number}]" for number in range(196))
    with no_stall(server):
        responses = talk.ok(f"FETCH 1:* (BODYSTRUCTURE BODY ENVELOPE PREVIEW {items})")
    assert [response.count(b"{1}\r\nx") for response in responses] == [196] * 4


def test_the_most_items_on_a_full_batch(server, talk):
    talk.append("INBOX", SMALL)
    double(talk, 11)
    items = " ".join(f"BODY.PEEK[]<{number}.1>" for number in range(200))
    with no_stall(server):
        assert len(talk.ok(f"FETCH 1:* ({items})")) == 2048


def test_large_overlapping_ranges_with_compression(server, talk):
    # Text that repeats would be compressed too quickly to stall anything.
    body = base64.b64encode(random.Random(0).randbytes(1_500_000))
    talk.append("INBOX", b"Subject: large\r\n\r\n" + body)
    talk.select("INBOX")
    talk.compress()
    items = " ".join(f"BODY.PEEK[TEXT]<{number}.1000000>" for number in range(30))
    with no_stall(server):
        [message] = talk.fetch(1, f"({items})").values()
    assert sorted(message.values()) == sorted(body[number:number + 1_000_000] for number in range(30))


def test_the_most_keywords_on_a_full_batch(server, tenant, talk):
    talk.append("INBOX", SMALL)
    double(talk, 11)
    with connect(server, tenant.ann) as watcher, no_stall(server):
        watcher.select("INBOX")
        assert len(talk.ok(f"STORE 1:* +FLAGS ({KEYWORDS})")) >= 2048
        assert len(watcher.ok("NOOP")) >= 2048
        assert len(talk.ok("FETCH 1:* (FLAGS)")) == 2048
        assert len(talk.ok("FETCH 1:* (FLAGS RFC822.SIZE)")) == 2048
        keys = f"UNKEYWORD {'k' * 97}999 " * 500
        assert talk.ok(f"SEARCH RETURN (COUNT) 1:32 {keys}")[-1].endswith(b"COUNT 32")


def test_the_most_search_keys(server, talk):
    talk.append("INBOX", SMALL)
    double(talk, 9)
    with no_stall(server):
        assert talk.ok("SEARCH RETURN (COUNT) " + "LARGER 1 " * 4990 + "ALL")[-1].endswith(b"COUNT 512")
        assert talk.ok(f"SEARCH RETURN (COUNT) SUBJECT {literal('a' * 1_000_000)}")[-1].endswith(b"COUNT 0")
        nested = "NOT (" * 30 + "SMALLER 1000 " * 2000 + "ALL" + ")" * 30
        assert len(talk.ok(f"SORT (SUBJECT) UTF-8 {nested}")[-1].split()) == 2 + 512


@pytest.mark.tier("full", "slow")
def test_a_large_mailbox_with_a_gap_after_each_message(server, tenant, talk):
    talk.append("INBOX", SMALL)
    double(talk, 16)
    odd = [",".join(map(str, range(first, first + 16_384, 2))) for first in range(1, 65_536, 16_384)]
    with connect(server, tenant.ann) as watcher, no_stall(server):
        _, codes = watcher.select("INBOX", options=" (CONDSTORE)")
        for uids in odd:
            talk.ok(f"UID STORE {uids} +FLAGS.SILENT (\\Deleted)")
        talk.ok("STATUS INBOX (DELETED-STORAGE RECENT)")
        assert sum(line.endswith(b"EXPUNGE") for line in talk.ok("EXPUNGE")) == 32_768
        assert sum(line.endswith(b"EXPUNGE") for line in watcher.ok("NOOP")) == 32_768
        assert talk.ok("SEARCH RETURN (COUNT) " + "UID 1 " + "1:* " * 4990 + "ALL")[-1].endswith(b"COUNT 0")
        talk.ok("SEARCH RETURN (SAVE) ALL")
        assert talk.ok("SEARCH RETURN (COUNT) $ $")[-1].endswith(b"COUNT 32768")
        talk.no("SEARCH " + "$ " * 4990 + "ALL", b"[LIMIT]")
        assert len(talk.ok("UID SEARCH ALL")[-1].split()) == 2 + 32_768
        assert len(talk.ok("SORT (SUBJECT FROM TO CC DATE SIZE) UTF-8 ALL")[-1].split()) == 2 + 32_768
        talk.ok("THREAD REFERENCES UTF-8 ALL")
        with connect(server, tenant.ann, ["QRESYNC"]) as returning:
            returning.select("INBOX", options=f" (QRESYNC ({codes['UIDVALIDITY']} {codes['HIGHESTMODSEQ']}))")
        talk.ok("COPY 1:* Trash")
        talk.ok("MOVE 1:* Drafts")


def test_sorting_claims_memory(server, talk):
    talk.append("INBOX", SMALL)
    talk.select("INBOX")
    talk.ok("SORT (SUBJECT) UTF-8 ALL")
    assert api.metrics(server)['estafette_admission_used_ratio{pool="sort-memory"}'] == 0


def test_the_largest_appends(server, talk):
    header = b"".join(b"References: <%d@example.org>\r\n" % number for number in range(6000))
    talk.append("INBOX", header + b"\r\ntext\r\n")
    url = "/INBOX/;UID=1/;SECTION=HEADER.FIELDS%20(" + "%20".join(f"X{number}" for number in range(400)) + ")"
    dense = "To: " + "a@b," * 60_000 + "\n\nx"
    with no_stall(server):
        talk.ok("APPEND INBOX " + " ".join(f"CATENATE (URL {literal(url)} TEXT {literal('x')})" for _ in range(100)))
        talk.ok("APPEND INBOX " + " ".join([f"({KEYWORDS}) {literal(dense)}"] * 20))
        talk.append("INBOX", b"\n" * 5_000_000)
        talk.select("INBOX")
        talk.ok("FETCH 1:121 (ENVELOPE BODYSTRUCTURE PREVIEW)")


def test_the_most_annotations(server, talk):
    entries = [f"/private/{'a' * 900}/{number:03}" for number in range(200)]
    with no_stall(server):
        talk.ok("SETMETADATA INBOX (" + " ".join(f"{literal(name)} {literal('v' * 9000)}" for name in entries[:100]) + ")")
        [response] = talk.ok("GETMETADATA INBOX (" + " ".join(map(literal, entries)) + ")")
    assert response.count(b" NIL") == 100


@pytest.mark.parametrize("command", ["NOOP", "CAPABILITY", "FETCH 1 (FLAGS)", "SEARCH ALL"])
def test_a_compressed_flood_of_small_commands(server, talk, command):
    talk.append("INBOX", SMALL)
    if command != "NOOP":
        talk.select("INBOX")
    talk.compress()
    with no_stall(server):
        talk.send(f"flood {command}\r\n".encode() * 10_000)
        assert sum(line.startswith(b"flood OK") for line in talk.ok("NOOP")) == 10_000


def test_a_compressed_literal_that_is_discarded(server, talk):
    talk.compress()
    with no_stall(server):
        talk.no(b"APPEND INBOX {90000000+}\r\n" + b"a" * 90_000_000)


def test_many_sessions_get_the_share_of_one_customer(new_server):
    server = new_server(accounts=1, config="[node]\nthreads = 1\n")
    count = 3000
    busy = Tenant(server)
    with contextlib.ExitStack() as stack:
        talks = [stack.enter_context(connect(server, account)) for account in [busy.ann] * 30 + [Tenant(server).ann]]
        for talk in talks:
            talk.append("INBOX", SMALL)
            talk.select("INBOX")
            talk.compress()
        for talk in talks:
            talk.send(b"flood FETCH 1 (UID)\r\n" * count)
        talks[-1].ok("CAPABILITY")
        done = api.metrics(server)['estafette_commands_total{listener="imaps",command="fetch"}']
    # With a share for each session, all of them would be nearly finished by now.
    assert done < 16 * count


def long_list(talk):
    subscribe_deep(talk, 600)
    return f'LIST "" ({PATTERNS})'


def long_fetch(talk):
    talk.append("INBOX", b"a:\r\n" * 500_000 + b"\r\ntext\r\n")
    double(talk, 6)
    return "FETCH 1:* (" + " ".join(f"BODY.PEEK[HEADER.FIELDS (b{number})]" for number in range(200)) + ")"


def long_search(talk):
    talk.append("INBOX", b"Subject: long\r\n\r\n" + (b"a" * 98 + b"\r\n") * 200_000)
    double(talk, 4)
    return "SEARCH " + "NOT BODY a! " * 2400 + "ALL"


@pytest.mark.tier("full", "three_nodes")
@pytest.mark.parametrize("end", ["close", "disable"])
@pytest.mark.parametrize(("prepare", "pool"), [(long_list, "commands"), (long_fetch, "commands"), (long_search, "search")])
def test_long_work_ends_with_its_session(server, tenant, talk, prepare, pool, end):
    command = prepare(talk)
    with no_stall(server):
        talk.start(command)
        mail.wait_for(lambda: all(in_use(server, pool) for _ in range(3)), "the work")
        with connect(server, Tenant(server).ann) as other:
            other.ok('LIST "" *')
        if end == "close":
            talk.file.close()
            talk.socket.close()
        else:
            server.command("account", "disable", tenant.ann["username"])
        mail.wait_for(lambda: not any(in_use(server, pool) for _ in range(20)), "the end of the work", seconds=20)


def test_a_client_that_has_finished_sending_gets_its_responses(server, tenant, talk):
    subscribe_deep(talk, 6)
    tags = [talk.start(f'LIST "" ({PATTERNS})'), talk.start("CREATE after")]
    # The socket's own method would also end the TLS layer.
    socket.socket.shutdown(talk.socket, socket.SHUT_WR)
    for tag in tags:
        untagged, end = talk.finish(tag)
        assert end.startswith(b"OK") and set(untagged) <= {b"* OK Still working"}
