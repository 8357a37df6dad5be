"""The part of bench/run import that copies accounts from a distant Dovecot, beside mbsync."""

import asyncio
import concurrent.futures
import contextlib
import itertools
import json
import os
import pathlib
import re
import resource
import socket
import statistics
import subprocess
import tempfile
import threading
import time

import mail
from api import local
from dovecot_peer import PASSWORD, Dovecot
from nodes import PROGRAM, Node

ACCOUNTS = 20
ROUND_TRIP_SECONDS = 0.020
# The share of each folder in the mail of an account.
FOLDERS = {"": 10, ".Sent": 3, ".Archive": 3, ".Trash": 1, ".Junk": 1, ".Work": 1, ".Work.Old": 1}
MBSYNC = """IMAPStore far
Host localhost
Port {port}
User {user}
Pass {password}
SSLType IMAPS
CertificateFile {ca}

MaildirStore near
Path {folder}/
Inbox {folder}/INBOX
SubFolders Verbatim

Channel all
Far :far:
Near :near:
Patterns *
Create Near
Sync Pull
SyncState *
"""


class Source(Dovecot):
    EXTENSIONS = ["-addext", "basicConstraints=critical,CA:FALSE"]

    def settings(self):
        return super().settings().replace("sdbox", "maildir")

    def fill(self, bodies):
        """Deals the mail to the accounts, lets Dovecot index it, and returns its size."""
        places = itertools.product([name for name, share in FOLDERS.items() for _ in range(share)], range(ACCOUNTS))
        total = 0
        for number, (body, (name, account)) in enumerate(zip(bodies, itertools.cycle(places))):
            folder, size = self.folder / f"mail/u{account}" / name, len(re.sub(rb"\r?\n", b"\r\n", body))
            for part in ("cur", "new", "tmp"):
                (folder / part).mkdir(parents=True, exist_ok=True)
            total += (folder / f"cur/{1700000000 + number}.bench,S={len(body)},W={size}:2,S").write_bytes(body)
        subprocess.run(["chown", "-R", f"{os.geteuid() or 65534}", self.folder / "mail"], check=True)
        for account in range(ACCOUNTS):
            with mail.imap(self, {"username": f"u{account}", "password": PASSWORD}) as client:
                for line in client.list()[1]:
                    client.select(line.split()[-1])
        return total


class Distance:
    """Relays connections to a port with a delay in each direction, and counts those that are open at once."""

    def __init__(self, target):
        listener, self.loop = socket.create_server(("127.0.0.1", 0)), asyncio.new_event_loop()
        self.target, self.port, self.open, self.peak = target, listener.getsockname()[1], set(), 0
        self.server = self.loop.run_until_complete(asyncio.start_server(self.serve, sock=listener, limit=1 << 20))
        threading.Thread(target=self.loop.run_forever, daemon=True).start()

    async def serve(self, reader, writer):
        writer.get_extra_info("socket").setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        # The handshake of TCP.
        await asyncio.sleep(ROUND_TRIP_SECONDS)
        self.open.add(asyncio.current_task())
        self.peak = max(self.peak, len(self.open))
        answers, requests = await asyncio.open_connection("127.0.0.1", self.target, limit=1 << 20)
        await asyncio.gather(self.relay(reader, requests), self.relay(answers, writer))
        self.open.remove(asyncio.current_task())

    async def relay(self, reader, writer):
        with contextlib.suppress(OSError):
            while data := await reader.read(1 << 20):
                self.loop.call_later(ROUND_TRIP_SECONDS / 2, writer.write, data)
        self.loop.call_later(ROUND_TRIP_SECONDS / 2, writer.close)


def run(*command):
    done = subprocess.run(list(map(str, command)), capture_output=True, text=True, timeout=3600)
    assert done.returncode == 0, done.stdout[-2000:] + done.stderr[-2000:]
    return done.stdout


def await_search_index(node):
    mail.wait_for(lambda: local(node, "GET", "/api/v1/search-index")[1]["pending_accounts"] == 0, "the search index", 600)


def estafette(folder, old, distance):
    """Returns the number of copied messages, and for each row its seconds and those of processor time."""
    node = Node(folder, accounts=ACCOUNTS, config=f'[egress]\nca = "{old.folder}/cert.pem"\n').start()
    try:
        rows = [f"{one['address']},u{number},{PASSWORD}\n" for number, one in enumerate(node.accounts)]
        (folder / "logins").write_text("account,login,password\n" + "".join(rows))
        stat = pathlib.Path(f"/proc/{node.process.pid}/stat")
        def used():
            return sum(map(int, stat.read_text().split()[13:15])) / os.sysconf("SC_CLK_TCK")
        os.sync()
        start, before = time.monotonic(), used()
        jobs = run(PROGRAM, "import", "imap", "--host", "127.0.0.1", "--port", distance.port, "--csv", folder / "logins",
                   "--wait", "--json", "--data", node.data)
        rows = {"estafette import imap": (time.monotonic() - start, used() - before)}
        await_search_index(node)
        rows["with its search index"] = (time.monotonic() - start, used() - before)
        return sum(job["added"] for job in json.loads(jobs)), rows
    finally:
        node.stop()


def mbsync(folder, old, distance):
    """Runs as many processes at once as Estafette had connections."""
    def copy(number):
        near, settings = folder / f"u{number}", folder / f"u{number}.rc"
        near.mkdir()
        settings.write_text(MBSYNC.format(port=distance.port, user=near.name, password=PASSWORD, ca=old.folder / "cert.pem", folder=near))
        run("mbsync", "-c", settings, "-a")

    def used():
        return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    os.sync()
    start, before = time.monotonic(), used()
    with concurrent.futures.ThreadPoolExecutor(distance.peak) as pool:
        list(pool.map(copy, range(ACCOUNTS)))
    rows = {"mbsync": (time.monotonic() - start, used() - before)}
    return len(list(folder.rglob("*,U=*"))), rows


def compare(bodies, count, repetitions):
    old, results = Source().start(), {}
    try:
        size, distance = old.fill(bodies), Distance(old.ports["imaps"])
        for copy in [estafette, mbsync] * repetitions:
            with tempfile.TemporaryDirectory() as folder:
                copied, rows = copy(pathlib.Path(folder), old, distance)
            assert copied == count, f"{copy.__name__} has copied {copied} messages"
            for name, times in rows.items():
                results.setdefault(name, []).append(times)
    finally:
        old.stop()
    print(f"\n{count} messages, {size / 2**20:.0f} MiB, {ACCOUNTS} accounts, {distance.peak} connections\n")
    print("| | seconds | messages/s | rate beside mbsync | processor seconds |\n|" + " --- |" * 5)
    medians = {name: [statistics.median(column) for column in zip(*rounds)] for name, rounds in results.items()}
    for name, (seconds, used) in medians.items():
        print(f"| {name} | {seconds:.2f} | {count / seconds:.0f} | {medians['mbsync'][0] / seconds:.2f} | {used:.2f} |")
