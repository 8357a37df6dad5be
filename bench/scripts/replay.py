"""A server for `bench/run spam`: it receives samples by SMTP at simulated times, and its users report by IMAP.

Invariant: the filter has stored all that it has seen before the clock moves, as it would have in real time.
"""

import collections
import contextlib
import dataclasses
import math
import pathlib
import re
import smtplib
import tempfile
import time

import inbound
import network
from clients import Imap
from costs import is_at_rest
from drivers import local, running, wait_until
from samples import Sample

# `drivers` has put tests/clients on the path.
from api import metrics
from clock import Clock
from nodes import Node

MINUTE, HOUR, DAY = 60, 3600, 86400
# The clock stands still for shorter times, because each step costs a commit.
STEP_SECONDS_MIN = 10 * MINUTE
# The server learns from a report in the background.
REPORT_SECONDS = 0.15
# One IMAP command reports no more messages.
REPORTED_MAX = 50
# Longer than the interval at which gauges are sampled, plus the pause between two fits of the classifier.
FIT_SECONDS, FIT_SECONDS_MAX = 12, 120
# The classifier learns identical messages only once.
LEARNED_SHARE_MIN = 0.9
SETTINGS = f"""[login]
allow_plaintext = true
[limits]
enabled = true
[filter]
allow_clients = []
greylist = false
ocr = ""
dns = ["{network.NAME_SERVER}:53"]
"""


@dataclasses.dataclass(eq=False)
class Copy:
    """A sample that an account has received. `Site.read_results` fills in what the filter has written."""

    sample: Sample
    account: dict
    queue_id: str | None
    status: str = ""
    authentication: str = ""

    @property
    def is_stopped(self):
        """Whether it was refused, or classified as spam on arrival."""
        return not self.status.startswith("No")

    @property
    def score(self):
        """It is infinite if a stage has decided alone."""
        if not self.status or re.search(r": (denied|virus)", self.status):
            return math.inf
        return float(re.search(r"hits=(\S+)", self.status)[1])

    @property
    def is_faithful(self):
        """Whether SPF, DKIM and DMARC have passed as they did for the first receiver."""
        spf, dkim, dmarc = (f"{method}=pass" in self.authentication for method in ("spf", "dkim", "dmarc"))
        sample = self.sample
        return spf == (sample.spf == "pass") and dkim == bool(sample.signers) and sample.dmarc in (None, "pass" if dmarc else "fail")


class Site:
    """`seconds` is the simulated time since the start."""

    def __init__(self, node, clock, sign):
        self.node = node
        self.clock = clock
        self.sign = sign
        self.seconds = 0
        self.spare, *self.accounts = node.accounts

    def api(self, method, path):
        status, answer = local(self.node, method, "/api/v1" + path)
        assert status < 300, (path, answer)
        return answer

    def flush(self):
        """Waits until the filter has stored its events. Resetting an account's training begins with that."""
        self.api("DELETE", f"/accounts/{self.spare['address']}/filter/training")

    def go_to(self, seconds):
        if seconds < self.seconds + STEP_SECONDS_MIN:
            return
        self.flush()
        self.seconds = seconds
        self.clock.ahead(seconds / DAY)
        # Version 0.1.0 believes its clock, and lacks this operation.
        status, answer = local(self.node, "POST", "/api/v1/cluster/time/confirm")
        assert status in (200, 404), answer

    def now(self):
        return time.time() + self.seconds

    def deliver(self, sample, account):
        """Sends a sample in a connection of its own. A copy that is refused has no queue ID."""
        message = sample.signed(account["address"], self.now(), self.sign)
        with smtplib.SMTP(*self.node.address("smtp"), sample.client.hello, inbound.REPLY_SECONDS_MAX, (sample.client.address, 0)) as smtp:
            return Copy(sample, account, send(smtp, sample.sender, [account["address"]], message))

    def submit(self, sample, account, recipients):
        """Sends the text of a sample as the account's own. Returns whether it is free to leave."""
        address = account["address"]
        message = sample.written_by(address, f"{time.time_ns()}@{self.node.domain}").text(recipients[0], self.now())
        with smtplib.SMTP(*self.node.address("submission"), "desk.example", inbound.REPLY_SECONDS_MAX) as smtp:
            smtp.login(address, account["password"])
            is_accepted = send(smtp, address, recipients, message) is not None
        return is_accepted and not self.is_held(account)

    def is_held(self, account):
        return bool(self.api("GET", f"/senders/{account['address']}").get("hold"))

    def sessions(self, copies):
        """Yields an IMAP session for each account of the copies, with its copies by their queue IDs."""
        by_account = collections.defaultdict(dict)
        for copy in copies:
            if copy.queue_id:
                by_account[copy.account["address"]][copy.queue_id] = copy
        for own in by_account.values():
            with Imap(self.node, next(iter(own.values())).account) as imap:
                yield imap, own

    def read_results(self, copies, newest=math.inf):
        """Looks for the copies among so many of the newest messages of each folder."""
        for imap, own in self.sessions(copies):
            for folder in (b"INBOX", b"Junk"):
                for _, copy, fields in stored(imap, folder, own, newest):
                    copy.status = fields[b"x-spam-status"]
                    copy.authentication = fields.get(b"authentication-results", "")
        lost = [copy.sample.path for copy in copies if copy.queue_id and not copy.status]
        assert not lost, f"{len(lost)} accepted messages are in no folder, such as {lost[0]}"
        return copies

    def count_in_inboxes(self, copies):
        return sum(len(stored(imap, b"INBOX", own)) for imap, own in self.sessions(copies))

    def report(self, copies, confirm=False):
        """Moves the copies that are in the wrong folder. With `confirm`, the others get `$Junk` or `$NotJunk`."""
        for imap, own in self.sessions(copies):
            found = {folder: stored(imap, folder, own) for folder in (b"INBOX", b"Junk")}
            for folder, other, keyword in ((b"INBOX", b"Junk", b"$NotJunk"), (b"Junk", b"INBOX", b"$Junk")):
                imap.select(folder)
                wrong = [uid for uid, copy, _ in found[folder] if copy.sample.is_spam != (folder == b"Junk")]
                right = [uid for uid, _, _ in found[folder] if confirm and uid not in wrong]
                for uids, command in ((wrong, b"UID MOVE %b " + other), (right, b"UID STORE %b +FLAGS.SILENT " + keyword)):
                    for start in range(0, len(uids), REPORTED_MAX):
                        imap(command % b",".join(uids[start:start + REPORTED_MAX]))
        time.sleep(REPORT_SECONDS)
        self.flush()

    def wait_for_classifier(self, reports):
        """Waits until the classifier is fitted to so many reports, and returns its numbers of spam and ham."""
        def learned():
            found = metrics(self.node)
            return [int(found.get(f'estafette_filter_bayes_training_messages{{class="{kind}"}}', 0)) for kind in ("spam", "ham")]

        def is_stable():
            before = learned()
            if sum(before) < LEARNED_SHARE_MIN * reports or not is_at_rest(self.node):
                return False
            return wait_until(lambda: learned() != before, FIT_SECONDS, interval=1) is None

        assert wait_until(is_stable, FIT_SECONDS_MAX) is not None, f"the classifier has learned only {learned()} of {reports} messages"
        return learned()

    def stages(self, copy):
        """Returns the results of the stages from the message log, with the rules that matched."""
        traces = self.api("GET", f"/traces?search={copy.queue_id}")["items"] if copy.queue_id else []
        return [{name: value for name, value in result.items() if name != "phrase"} for trace in traces for result in trace["results"]]


def send(smtp, sender, recipients, message):
    """Returns the queue ID, or None if the server refuses the message for good."""
    steps = [smtp.ehlo, lambda: smtp.docmd(f"MAIL FROM:<{sender}> BODY=8BITMIME")]
    steps += [lambda recipient=recipient: smtp.rcpt(recipient) for recipient in recipients]
    for step in [*steps, lambda: smtp.data(message)]:
        code, reply = step()
        if code >= 500:
            return None
        assert code == 250, f"the server answered {code} {reply}"
    return reply.split()[-1].decode()


def stored(imap, folder, copies, newest=math.inf):
    """Returns the UID, the copy and the filter's fields of each of `copies` in a folder."""
    next_uid = int(re.search(rb"UIDNEXT (\d+)", imap(b"SELECT " + folder))[1])
    # Unlike FETCH, this command does not fail if old spam expires meanwhile.
    response = imap(b"UID FETCH %d:* BODY.PEEK[HEADER.FIELDS (X-Queue-ID X-Spam-Status Authentication-Results)]" % max(next_uid - newest, 1))
    found = []
    for uid, header in re.findall(rb"(?s)UID (\d+) [^\r]*\r\n(.*?\r\n\r\n)", bytes(response)):
        fields = {name: " ".join(value.decode(errors="replace").split()) for name, value in inbound.fields_of(header)}
        if copy := copies.get(fields.get(b"x-queue-id")):
            found.append((uid, copy, fields))
    return found


@contextlib.contextmanager
def site(program, sign, accounts, has_filter=True):
    """Runs a new single node."""
    with tempfile.TemporaryDirectory() as folder:
        clock = Clock(pathlib.Path(folder))
        node = Node(folder, SETTINGS + ("" if has_filter else "enabled = false\n"), accounts + 1, clock.environment, shards=1)
        node.program = program
        with running(node):
            yield Site(node, clock, sign)
