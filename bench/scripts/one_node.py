"""The parts of `bench/run report` that compare one node with Dovecot, and with Postfix as a relay.

Estafette has its default settings, except for plaintext logins and sending limits. Dovecot has mdbox,
`mail_fsync = always` and, except in `small`, zstd. Dovecot 2.3 has no full-text index, and Dovecot 2.4
has flatcurve. Each load starts a new server, verifies its results, and returns its figures by title.
"""

import base64
import concurrent.futures
import contextlib
import itertools
import os
import random
import re
import statistics
import threading
import time
import types

import peer
from clients import Imap, converse, delivery, exchange, found, imap_command, literal, mail_session, trusting_tls
from costs import memory_kib, nodes_of, usage_at_rest, wait_for_rest
from drivers import MIB, progress, running, scratch_folder, wait_until
from stores import INSTALLED_DOVECOT, Dovecot, dovecot, file_sizes, header, small_mail, totals, usage, wait_for_index, write_certificate

# `drivers` has put tests/clients on the path.
from nodes import CHEAP_HASH, Node, free_port

# The sessions that deliver. IMAP loads use half as many.
SESSIONS = 20
FOLDER_MESSAGE_BYTES_MAX = 8 * 1024
PHOTO_BYTES = 1_500_000
STORED_MESSAGES = 200
COMMON_WORD = b"the"
# The servers decode malformed mail differently, so their matches may differ by this share. Flatcurve
# also misses the messages that have the letters only inside a word.
MATCHES_DIFFERENCE_MAX, FLATCURVE_DIFFERENCE_MAX = 0.02, 0.15
PROBE_PAUSE_SECONDS = 0.005
# The time of a short command is the mean of so many runs.
SHORT_RUNS = 5
MEMORY_REST_SECONDS = 12
# Idle sessions are added in steps. The first step is not counted, because it reuses freed memory.
IDLE_STEPS = 6
# Dovecot has a process for each session, which takes one of a user's 128 inotify instances.
IDLE_STEP_SESSIONS, DOVECOT_IDLE_STEP_SESSIONS = 1000, 20
IDLE_ACCOUNTS = 100
IDLE_SETTLE_SECONDS = 3
DOVECOT_SESSIONS = """
ssl = yes
ssl_cert = <{folder}/certificate.pem
ssl_key = <{folder}/key.pem
default_process_limit = 200
default_client_limit = 2000
service imap-login {{
  inet_listener imaps {{
    port = {imaps}
  }}
}}
"""
# These open connections and create keys, and are not measured.
RELAY_WARM_UP_MESSAGES = 200
RELAY_RECIPIENTS = 100
RELAY_SECONDS_MAX = 600
# The end of the output of smtp-sink that holds its latest counters.
SINK_TAIL_BYTES = 128


def final_usage(server, since):
    """Also counts the flush of the memtables and one compaction of all rows."""
    for node in nodes_of(server):
        node.command("store", "compact")
    return usage_at_rest(server, since)


@contextlib.contextmanager
def started(program, accounts=SESSIONS, zstd=True, config="", dovecot_settings=""):
    """Runs `program`, which is a path or a `Dovecot`, in a new directory."""
    with scratch_folder() as folder:
        if isinstance(program, Dovecot):
            write_certificate(folder)
            with dovecot(folder, accounts, zstd, program, dovecot_settings) as server:
                yield server
            return
        node = Node(folder, accounts=accounts, config=config + "[login]\nallow_plaintext = true\n")
        node.program = program
        node.config_file.write_text(node.config_file.read_text().replace(CHEAP_HASH, ""))
        with running(node):
            yield node


def photo_mail(number):
    """Random bytes stand for the photo, because neither can be compressed."""
    photo = base64.encodebytes(b"\xff\xd8\xff\xe0" + random.Random(number).randbytes(PHOTO_BYTES))
    return header(number, b"multipart/mixed; boundary=part") + (
        b"--part\nContent-Type: text/plain\n\nHere is the photo.\n--part\nContent-Type: image/jpeg; name=photo.jpg\n"
        b"Content-Transfer-Encoding: base64\n\n%b--part--\n" % photo).replace(b"\n", b"\r\n")


def folder_mail(mail, count):
    """Repeats the smaller messages. Each repetition has other bytes, message IDs and threads."""
    fields = re.compile(rb"\n(?:message-id|references|in-reply-to):.*(?:\n[ \t].*)*", re.IGNORECASE)
    marked = [fields.sub(lambda field: field[0].replace(b"<", b"<\0."), b"X-Copy: \0\r\n" + message)
              for message in mail if len(message) <= FOLDER_MESSAGE_BYTES_MAX]
    return [marked[number % len(marked)].replace(b"\0", b"%d" % (number // len(marked))) for number in range(count)]


def deliver(server, mail):
    """Returns the messages per second, the usage until they are indexed, and the usage before them."""
    operations = iter([delivery(server.accounts[number % len(server.accounts)], message) for number, message in enumerate(mail)])
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(mail_session(server, "lmtp")) for _ in range(SESSIONS)]
        before, own = usage_at_rest(server), time.process_time()
        seconds = converse([(connection, operations) for connection in connections])
        progress(f"  {len(mail):,} deliveries took {seconds:.1f} s, and {time.process_time() - own:.2f} s of CPU in the client")
        used = usage_at_rest(server, before)
    for node in nodes_of(server):
        progress(f"  {wait_for_index(node):,} messages are in the search index")
    return len(mail) / seconds, used, before


def verify(server, mail):
    """Compares the bodies in each inbox with those that were sent. A delivery changes the header."""
    def bodies(messages):
        return sorted(message.partition(b"\r\n\r\n")[2] for message in messages)

    for number, account in enumerate(server.accounts):
        with Imap(server, account) as imap:
            assert bodies(imap.messages()) == bodies(mail[number::len(server.accounts)]), f"the mail of {account['address']} differs"


def accounts_for(mail):
    """The indexer leaves the last few messages of an account for later, so each account gets many."""
    return max(len(mail) // 1000, 1)


def storing(program, mail):
    size = sum(map(len, mail))
    with started(program, accounts_for(mail)) as server:
        rate, indexed, before = deliver(server, mail)
        final, space = final_usage(server, before), totals(file_sizes(server.data))["total"]
        index = {"of which the search index, MiB": usage(server)["search index"] / MIB} if nodes_of(server) else {}
        verify(server, mail)
    return {"messages per second": rate,
            "messages per CPU second, indexed": len(mail) / indexed.cpu_seconds,
            "messages per CPU second, in final form": len(mail) / final.cpu_seconds,
            "bytes written to files per byte": final.file_bytes / size,
            "bytes written to the disk per byte": final.disk_bytes / size,
            "size of the mail, MiB": size / MIB,
            "disk space, MiB": space / MIB} | index


def real(program, options):
    return storing(program, options.mail)


def photos(program, options):
    return storing(program, [photo_mail(number) for number in range(options.scaled(128))])


def per_cpu_second(server, sessions, commands):
    """Runs a list of commands in each IMAP session."""
    before = usage_at_rest(server)
    converse([(imap.connection, list(map(imap_command, own))) for imap, own in zip(sessions, commands)])
    return sum(map(len, commands)) / usage_at_rest(server, before).cpu_seconds


def small(program, options):
    # Dovecot gets less work, so that both servers run for some seconds.
    is_peer = isinstance(program, Dovecot)
    deliveries, appends = map(options.scaled, (2500, 300) if is_peer else (20_000, 1000))
    mail, writers = small_mail(deliveries + SESSIONS // 2 * appends), SESSIONS // 2
    with started(program, zstd=False) as server, contextlib.ExitStack() as stack:
        rate, used, before = deliver(server, mail[:deliveries])
        final = final_usage(server, before)
        verify(server, mail[:deliveries])
        sessions = [stack.enter_context(Imap(server, account)) for account in server.accounts[:writers]]
        for imap in sessions:
            imap(b"CREATE Appended")
        shares = [mail[deliveries + number::writers] for number in range(writers)]
        append = per_cpu_second(server, sessions, [[rb"APPEND Appended (\Seen)" + literal(one) for one in own] for own in shares])
        assert [list(imap.messages(b"Appended")) for imap in sessions] == shares, "the appended mail differs"
        flagged = min(appends, STORED_MESSAGES)
        commands = [rb"STORE %d %cFLAGS (\Flagged)" % (number + 1, sign)
                    for sign in (b"+-+" if is_peer else b"+-+-+-+-+") for number in range(flagged)]
        store = per_cpu_second(server, sessions, [commands] * writers)
        assert all(imap.count(b"FLAGGED") == flagged for imap in sessions), "the flags differ"
    return {"LMTP per second": rate, "LMTP per CPU second": deliveries / used.cpu_seconds,
            "LMTP per CPU second, in final form": deliveries / final.cpu_seconds,
            "KiB written to the disk per delivery": final.disk_bytes / deliveries / 1024,
            "APPEND per CPU second": append, "STORE per CPU second": store}


class Stopwatch:
    """Times operations of the first account, and the deliveries to the other accounts meanwhile."""

    def __init__(self, server):
        self.server, self.figures, self.longest = server, {}, 0
        # Several sessions reach the shard and the thread of the first account, whichever those are.
        self.probes = [(mail_session(server, "lmtp"), account) for account in server.accounts[1:]]
        self.message = small_mail(1)[0]
        for probe in self.probes:
            self.deliver(*probe)

    def deliver(self, connection, account):
        start = time.monotonic()
        for step in delivery(account, b"X-Time: %f\r\n%b" % (start, self.message)):
            exchange(connection, *step)
        return (time.monotonic() - start) * 1000

    def probe(self, done):
        longest = 0
        while not done.wait(PROBE_PAUSE_SECONDS):
            self.probes.append(self.probes.pop(0))
            longest = max(longest, self.deliver(*self.probes[0]))
        return longest

    def __call__(self, title, operation, argument, runs=1):
        usage_at_rest(self.server)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            probe, start = pool.submit(self.probe, done := threading.Event()), time.monotonic()
            try:
                for _ in range(runs):
                    result = operation(argument)
                milliseconds = (time.monotonic() - start) * 1000 / runs
            finally:
                done.set()
        progress(f"  {title} took {milliseconds:.0f} ms, and the longest delivery {probe.result():.0f} ms")
        self.figures[f"{title}, ms"], self.longest = milliseconds, max(self.longest, probe.result())
        return result

    def end(self):
        for connection, _ in self.probes:
            connection.close()
        return self.figures | {"longest delivery to another account, ms": self.longest}


@contextlib.contextmanager
def filled(program, mail, count):
    """Runs a server whose first account has `count` unseen messages, and yields it with an IMAP session."""
    with started(program, accounts=2 * os.cpu_count() + 1) as server:
        for node in nodes_of(server):
            node.command("account", "quota", server.accounts[0]["address"], "unlimited")
        with Imap(server, server.accounts[0]) as imap:
            imap.fill(folder_mail(mail, count))
        progress(f"  {count:,} messages are appended")
        usage_at_rest(server)
        with Imap(server, server.accounts[0]) as imap:
            imap(b"CREATE Copied")
            imap(b"CREATE Moved")
            assert imap.select() == count
            yield server, imap


def folder(program, options):
    count = options.scaled(60_000)
    with filled(program, options.mail, count) as (server, imap):
        timed = Stopwatch(server)
        assert timed("FETCH FLAGS", imap, b"FETCH 1:* FLAGS", SHORT_RUNS).count(b" FETCH (") == count
        assert len(found(timed("SEARCH UNSEEN", imap, b"SEARCH UNSEEN", SHORT_RUNS))) == count
        listing = timed("first FETCH (ENVELOPE BODYSTRUCTURE)", imap, b"FETCH 1:* (ENVELOPE BODYSTRUCTURE)")
        assert listing.count(b"ENVELOPE (") == listing.count(b"BODYSTRUCTURE (") == count
        matches = found(timed("SEARCH BODY", imap, b"SEARCH BODY " + COMMON_WORD))
        options.matches = options.matches or matches
        progress(f"  {len(matches):,} messages match; {len(matches ^ options.matches):,} differ from the first server")
        has_flatcurve = isinstance(program, Dovecot) and program != INSTALLED_DOVECOT
        difference_max = FLATCURVE_DIFFERENCE_MAX if has_flatcurve else MATCHES_DIFFERENCE_MAX
        assert matches and len(matches ^ options.matches) <= difference_max * count
        timed("STORE", imap, rb"STORE 1:* +FLAGS.SILENT (\Seen)")
        assert imap.count(b"SEEN") == count
        # Flatcurve needs about 5 ms for each moved or expunged message, which would double the run.
        if has_flatcurve:
            return timed.end()
        timed("COPY", imap, b"COPY 1:* Copied")
        assert timed("MOVE", imap, b"MOVE 1:* Moved").count(b" EXPUNGE\r\n") == count
        assert [imap.select(name) for name in (b"INBOX", b"Copied", b"Moved")] == [0, count, count]
        for title, name in ("EXPUNGE", b"Moved"), ("EXPUNGE of the last copies", b"Copied"):
            imap.select(name)
            imap(rb"STORE 1:* +FLAGS.SILENT (\Deleted)")
            assert timed(title, imap, b"EXPUNGE").count(b" EXPUNGE\r\n") == count and imap.select(name) == 0
        return timed.end()


def session_kib(server, step_sessions, tls):
    """Returns the memory of a session in IDLE: the larger of the mean and the median of the steps. The
    mean is too low if steps reuse freed memory, and the median misses a table that doubles.
    """
    accounts = itertools.cycle(server.accounts)
    readings = []
    with contextlib.ExitStack() as stack:
        for _ in range(IDLE_STEPS):
            for account in itertools.islice(accounts, step_sessions):
                imap = stack.enter_context(Imap(server, account, tls))
                imap.select()
                exchange(imap.connection, b"a IDLE\r\n", b"+")
            time.sleep(IDLE_SETTLE_SECONDS)
            wait_for_rest(server)
            readings.append(memory_kib(server))
    steps = [(after - before) / step_sessions for before, after in itertools.pairwise(readings)]
    return max(statistics.mean(steps), statistics.median(steps))


def memory(program, options):
    figures = {}
    with started(program, accounts=1) as server:
        time.sleep(MEMORY_REST_SECONDS)
        figures["an empty server, MiB"] = memory_kib(server) / 1024
    step_sessions = DOVECOT_IDLE_STEP_SESSIONS if isinstance(program, Dovecot) else options.scaled(IDLE_STEP_SESSIONS)
    for title, tls in ("an idle session, KiB", None), ("an idle TLS session, KiB", trusting_tls()):
        with started(program, IDLE_ACCOUNTS, dovecot_settings=DOVECOT_SESSIONS) as server:
            figures[title] = session_kib(server, step_sessions, tls)
    return figures


@contextlib.contextmanager
def smtp_sink(folder):
    """Runs Postfix's smtp-sink, and yields its port and a function that counts the messages that it has."""
    def received():
        with open(folder / "counters", "rb") as file:
            file.seek(max(os.fstat(file.fileno()).st_size - SINK_TAIL_BYTES, 0))
            return max(map(int, re.findall(rb"mesg=(\d+)\r", file.read())), default=0)

    port = free_port("127.0.0.1")
    with open(folder / "counters", "wb") as counters, \
            peer.daemon(("127.0.0.1", port), "smtp-sink", "-u", "nobody", "-c", f"127.0.0.1:{port}", 1000, output=counters):
        yield port, received


@contextlib.contextmanager
def relaying(program, folder, port, is_signing):
    """Runs a server whose relay host is on `port`, and yields it with pairs of a session and its sender."""
    with contextlib.ExitStack() as stack:
        if program is peer.POSTFIX:
            settings = f"relayhost = [127.0.0.1]:{port}\nsmtp_bind_address = 127.0.0.1\nmynetworks = {peer.SMTP[0]}/32\nsmtpd_peername_lookup = no\n"
            process = stack.enter_context(peer.postfix(folder / "postfix", settings))
            server = types.SimpleNamespace(process=process, data=folder, address=lambda _: peer.SMTP)
            yield server, [(stack.enter_context(mail_session(server, "smtp")), "sender@load.test") for _ in range(SESSIONS)]
            return
        config = f'[filter]\nenabled = false\n[dkim]\nsign = {str(is_signing).lower()}\n[relay]\nhost = "127.0.0.1:{port}"\ntls = "none"\n'
        node = stack.enter_context(started(program, config=config))
        sessions = []
        for account in node.accounts:
            connection = stack.enter_context(mail_session(node, "submission"))
            credentials = base64.b64encode(f"\0{account['address']}\0{account['password']}".encode())
            exchange(connection, b"AUTH PLAIN %b\r\n" % credentials, b"235")
            sessions.append((connection, account["address"]))
        yield node, sessions


def relay_rates(program, mail, is_signing):
    """Returns the messages per second until the sink has the last one, and those per CPU second."""
    def send(messages):
        conversations = []
        for number, (connection, sender) in enumerate(sessions):
            own = [message.replace(b"sender@load.test", sender.encode()) for message in messages[number::SESSIONS]]
            conversations.append((connection, [delivery(recipient, message, sender) for recipient, message in zip(recipients, own)]))
        expected = received() + len(messages)
        seconds = converse(conversations)
        waited = wait_until(lambda: received() >= expected, RELAY_SECONDS_MAX, interval=0.01)
        assert waited is not None, f"the sink has {received()} of {expected} messages"
        return seconds + waited

    recipients = itertools.cycle({"address": f"user{number}@live.example"} for number in range(RELAY_RECIPIENTS))
    measured = mail[RELAY_WARM_UP_MESSAGES:]
    with scratch_folder() as folder, smtp_sink(folder) as (port, received), relaying(program, folder, port, is_signing) as (server, sessions):
        send(mail[:RELAY_WARM_UP_MESSAGES])
        before = usage_at_rest(server)
        seconds = send(measured)
        return len(measured) / seconds, len(measured) / usage_at_rest(server, before).cpu_seconds


def relay(program, options):
    """`program` is a path, or `peer.POSTFIX`. Postfix never signs, so one run gives all its figures."""
    mail = small_mail(RELAY_WARM_UP_MESSAGES + options.scaled(10_000))
    unsigned = relay_rates(program, mail, is_signing=False)
    signed = unsigned if program is peer.POSTFIX else relay_rates(program, mail, is_signing=True)
    return {"messages per second": unsigned[0], "messages per CPU second": unsigned[1],
            "messages per second, signed": signed[0], "messages per CPU second, signed": signed[1]}
