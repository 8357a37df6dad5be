"""The part of `bench/run report` that compares the whole path of incoming mail on three nodes with
Postfix, Rspamd, Redis and Dovecot.

Both classifiers learn 500 messages of each kind, and other messages are delivered: 1,280 at 20 per
second, and then a flood of twice as many in 20 connections at a time.

Each message has its own connection to port 25 with STARTTLS, and one of 500 senders that pass SPF and
sign with DKIM (RSA, 2048 bits). All names come from a local dnsmasq. The CPU time is that of all
processes of a server, without the resolver and the load generator. It includes the background work
while mail arrives. The cost of an idle server is subtracted only for the time that the benchmark waits.

Estafette indexes an account once it has 64 new messages, which on a real server takes days. Each
account therefore gets 63 messages first. The nodes then restart, and their files leave the page cache.
The last message of each account makes the indexer read all 64 from disk. The restart is not counted.
A flush and a compaction are, less the cost of compacting what the store held before.

The peer keeps one copy and no index. Dovecot has mdbox, zstd and `mail_fsync = always`. Rspamd has its
packaged rules, without greylisting, rejections and the remote fuzzy check. They ask more blocklists
than Estafette does. Every message must be found in its account, and 99 % of the headers must show that
SPF and DKIM have passed.
"""

import collections
import os
import random
import re
import statistics
import sys
import time
import types

import inbound
import peer
from clients import Imap, literal, trusting_tls
from costs import disk_usage, during, memory_kib, process_usage, usage_of, wait_for_rest
from drivers import in_parallel, post, progress, running, scratch_folder, wait_until
from page_cache import evict
from stores import INDEX_SECONDS_MAX, read_mail, wait_for_index

# `drivers` has put tests/clients on the path.
from api import metrics

NODES, RATE, FLOOD_SESSIONS = 3, 20, 20
RATE_SHARE_MIN = 0.85
MESSAGES = {"steady": 1280, "flood": 2560}
# The messages of an account that the indexer waits for.
BATCH = 64
# The classifier takes only 25 messages of each kind from one account.
TRAINING_ACCOUNTS, TRAINING_MESSAGES = 20, 500
# With so many messages of each kind, it has its full weight.
LEARNED_MIN = 200
# The first scans of a process compile rules and open connections. These messages are not measured.
WARM_UP_MESSAGES, WARM_UP_ACCOUNTS = 30, 3
IDLE_SECONDS, IDLE_LOAD_SECONDS, TRAINING_SECONDS_MAX = 3, 10, 60
# The cost of an idle server is measured and subtracted, so a higher share than usual counts as rest.
REST_SHARE = 0.15
# Both classifiers abstain on some messages.
CLASSIFIED_SHARE_MIN = 0.25
# Rspamd finds a wrong body hash in a few of the signatures that Estafette verifies.
AUTHENTICATED_SHARE_MIN = 0.99
PASSWORD = "a long password for the benchmark"
CPU = "CPU time, ms"
# Each is the sum of the metrics whose names start with the text.
METRICS = {"fsyncs of the store's log": "estafette_storage_syncs_total",
           "fsyncs of content files": "estafette_storage_content_syncs_total", "frames between nodes": "estafette_mesh_sent_frames_total",
           "log entries, on all replicas": "estafette_raft_log_entries_total"}

# A signed message, and the number of its sender.
Letter = collections.namedtuple("Letter", "sender message")


class Site:
    """A server under load. Its `doors` are the nodes that take mail."""

    def __init__(self, server, doors, accounts, warm_up):
        """The first accounts get the letters in `warm_up`."""
        self.server = server
        self.doors = doors
        self.spares = accounts[:WARM_UP_ACCOUNTS]
        self.accounts = accounts[WARM_UP_ACCOUNTS:]
        self.unsent = iter(warm_up)
        self.tls = trusting_tls()

    def during(self, action):
        """Returns the cost of an action. Reading metrics takes CPU time, so that is outside the interval."""
        def act():
            used.update(during(self.counters, action))

        used = {}
        counted = during(self.metrics, act)
        return used | counted | {"seconds": used["seconds"]}

    def metrics(self):
        return {}

    def counters(self):
        os.sync()
        seconds, written = process_usage(self.server)
        disk_bytes, flushes = disk_usage(self.doors[0].data)
        return {CPU: 1000 * seconds, "KiB written to files": written / 1024, "KiB written to the disk": disk_bytes / 1024,
                "cache flushes of the disk": flushes}

    def finish(self):
        """Completes the work that the server has deferred."""
        wait_for_rest(self.server, REST_SHARE)

    def deliveries(self, accounts, letters):
        """Pairs accounts with letters, and chooses a random node for each."""
        dice = random.Random(len(accounts))
        return [inbound.Delivery(dice.choice(self.doors), letter.sender, account["address"], letter.message, self.tls)
                for account, letter in zip(accounts, letters)]

    def warm_up(self):
        in_parallel(inbound.deliver, self.deliveries(self.spares * (WARM_UP_MESSAGES // WARM_UP_ACCOUNTS), self.unsent), FLOOD_SESSIONS)
        time.sleep(inbound.DEFERRED_SECONDS)
        self.finish()

    def idle(self, seconds):
        """Returns the cost of a second without mail."""
        used = self.during(lambda: time.sleep(seconds))
        return {name: count / used["seconds"] for name, count in used.items()}

    def cost(self, send, deliveries, prepare=lambda: None, wait=lambda: None):
        """Returns the cost of the deliveries with their deferred work, and the `seconds` that sending took."""
        def receive():
            sending.update(during(dict, lambda: send(deliveries)))
            time.sleep(inbound.DEFERRED_SECONDS)
            wait()
            self.finish()

        sending = {}
        fixed = self.during(self.finish)
        idle = self.idle(IDLE_SECONDS)
        prepare()
        total = self.during(receive)
        waited = total["seconds"] - fixed["seconds"] - sending["seconds"]
        return {name: total[name] - fixed[name] - idle[name] * waited for name in total}

    def receive(self, send, deliveries):
        """Returns the cost of the deliveries, in parts."""
        self.warm_up()
        return [self.cost(send, deliveries)]

    def verify(self, accounts, deliveries):
        """Returns the share of the messages for which the classifier had a result."""
        classified = 0
        unauthenticated = []
        for account in accounts:
            with Imap(self.doors[0], account) as imap:
                folders = [b"INBOX", b"Junk"] if b"Junk" in imap(b'LIST "" "*"') else [b"INBOX"]
                stored = [message.partition(b"\r\n\r\n") for folder in folders for message in imap.messages(folder)]
            sent = [one.message.partition(b"\r\n\r\n")[2] for one in deliveries if one.recipient == account["address"]]
            assert sorted(body for _, _, body in stored) == sorted(sent), f"the mail of {account['address']} differs"
            for header, _, _ in stored:
                results = b" ".join(value for name, value in inbound.fields_of(header) if name == b"authentication-results")
                if b"dkim=pass" not in results or b"spf=pass" not in results:
                    unauthenticated.append(header.decode(errors="replace"))
                classified += bool(re.search(rb"\bbayes: |\bBAYES_(HAM|SPAM)\(", header))
        assert len(unauthenticated) <= (1 - AUTHENTICATED_SHARE_MIN) * len(deliveries), f"a check has not passed:\n{unauthenticated[0]}"
        assert classified >= CLASSIFIED_SHARE_MIN * len(deliveries), f"the classifier had a result for only {classified} messages"
        return classified / len(deliveries)


class PeerSite(Site):
    def __init__(self, server, warm_up):
        super().__init__(server, [server], server.accounts, warm_up)

    def counters(self):
        parts = {f"CPU time of {name}, ms": 1000 * usage_of([process.pid])[0] for name, process in self.server.processes.items()}
        return super().counters() | parts

    def finish(self):
        self.server.wait_for_queue()
        super().finish()


class ClusterSite(Site):
    def __init__(self, cluster, warm_up):
        accounts = [{"address": address, "password": PASSWORD} for address in cluster.recipients]
        super().__init__(cluster, cluster.nodes, accounts, warm_up)

    def metrics(self):
        samples = [sample for node in self.doors for sample in metrics(node).items()]
        return {title: sum(value for name, value in samples if name.startswith(start)) for title, start in METRICS.items()}

    def finish(self):
        super().finish()
        in_parallel(lambda node: post(node, "/store/compact"), self.doors)
        super().finish()

    def warm_up(self):
        def learned():
            return [metrics(node).get(f'estafette_filter_bayes_training_messages{{class="{kind}"}}', 0)
                    for node in self.doors for kind in ("spam", "ham")]

        is_late = wait_until(lambda: min(learned()) >= LEARNED_MIN, TRAINING_SECONDS_MAX, interval=1) is None
        assert not is_late, f"the classifiers have learned only {learned()} messages"
        super().warm_up()

    def indexed(self, accounts):
        """Returns the messages of the accounts in the index of each node."""
        return [sum(wait_for_index(node, account) for account in accounts) for node in self.doors]

    def receive(self, send, deliveries):
        def wait_until_indexed():
            for node, count in zip(self.doors, before):
                is_late = wait_until(lambda: wait_for_index(node) >= count + len(deliveries), INDEX_SECONDS_MAX, interval=0.5) is None
                assert not is_late, f"node {node.number} has not indexed all mail"

        count = len(deliveries) // BATCH
        recipients = [one.recipient for one in deliveries[-count:]]
        parts = super().receive(send, deliveries[:-count])
        self.server.stop()
        self.server.start().wait_until_stable()
        self.warm_up()
        assert not any(self.indexed(recipients)), f"the indexer has not waited for {BATCH} messages"
        before = list(map(wait_for_index, self.doors))
        # The scrub reads a small store again within seconds, so the eviction is the last step before the mail.
        parts.append(self.cost(send, deliveries[-count:], lambda: evict(self.server.folder), wait_until_indexed))
        assert self.indexed(recipients) == [len(deliveries)] * NODES, "some mail is not indexed"
        return parts


def measure(site, mail):
    """Returns the costs of one message under each load, and those of a second without mail."""
    def steady(deliveries):
        latencies.extend(inbound.offer(deliveries, RATE))

    def flood(deliveries):
        latencies.extend(in_parallel(inbound.deliver, deliveries, FLOOD_SESSIONS))

    figures = {}
    accounts = iter(site.accounts)
    for load, send in ("steady", steady), ("flood", flood):
        progress(f"  {load}")
        latencies = []
        own = [next(accounts) for _ in range(len(mail.letters[load]) // BATCH)]
        deliveries = site.deliveries(own * BATCH, mail.letters[load])
        parts = site.receive(send, deliveries)
        each = {name: sum(part[name] for part in parts) / len(deliveries) for name in parts[0]}
        each["messages accepted per second"] = 1 / each.pop("seconds")
        each["median time until accepted, ms"] = statistics.median(latencies)
        each["with a result of the classifier, %"] = 100 * site.verify(own, deliveries)
        each["size of a message, KiB"] = statistics.mean(len(one.message) for one in deliveries) / 1024
        figures |= {f"{load}: {name}": figure for name, figure in each.items()}
    site.finish()
    figures |= {f"idle: {name}": figure for name, figure in site.idle(IDLE_LOAD_SECONDS).items() if name != "seconds"}
    return figures | {"idle: memory, MiB": memory_kib(site.server) / 1024}


def training_paths(source, kind):
    """Returns the files from which the classifiers learn `spam` or `ham`."""
    paths = sorted(path for path in source.glob(f"*{kind}*/*") if path.suffix != ".json")
    if len(paths) < TRAINING_MESSAGES:
        sys.exit(f"{source} needs {TRAINING_MESSAGES} messages in subdirectories with `{kind}` in their names")
    return paths[::len(paths) // TRAINING_MESSAGES][:TRAINING_MESSAGES]


def train(cluster, training):
    """Lets the demonstration accounts report the mail as spam and as ham."""
    for kind, keyword in ("spam", b"$Junk"), ("ham", b"$NotJunk"):
        for number, account in enumerate(cluster.accounts):
            with Imap(cluster, account) as imap:
                folder = kind.encode()
                imap(b"CREATE " + folder)
                for path in training[kind][number::len(cluster.accounts)]:
                    lines = path.read_bytes().replace(b"\0", b"").splitlines()
                    imap(b"APPEND " + folder + literal(b"\r\n".join([*lines, b""])))
                imap.select(folder)
                imap(b"STORE 1:* +FLAGS (%b)" % keyword)


def measure_cluster(program, folder, mail):
    cluster = inbound.ZonedCluster(folder, range(NODES), TRAINING_ACCOUNTS, "[login]\nallow_plaintext = true\n")
    for node in cluster.nodes:
        node.program = program
    with running(cluster):
        cluster.fill(mail.accounts, PASSWORD)
        # An account gets the mail of days within a minute, which this stage would take for an attack.
        cluster.command("filter", "policy", "--domain", cluster.domain, "--off", "flood")
        train(cluster, mail.training)
        return measure(ClusterSite(cluster, mail.warm_up), mail)


def measure_peer(folder, mail):
    with peer.stack(folder, mail.accounts, mail.training) as server:
        return measure(PeerSite(server, mail.warm_up), mail)


def prepare_mail(options):
    """Signs the mail of each load and of the warm-ups. Every server gets the same messages."""
    def take(count):
        if len(unused) < count:
            sys.exit(f"{options.source} holds too little mail")
        senders = dice.choices(range(inbound.SENDERS), k=count)
        return [Letter(number, inbound.signed(unused.pop(), inbound.sender(number)[0], sign)) for number in senders]

    sign, public_key = inbound.new_dkim_key()
    dice = random.Random(0)
    accounts = {load: max(options.scaled(count) // BATCH, 1) for load, count in MESSAGES.items()}
    # Each load has a warm-up before and after the restart.
    warm_up = 2 * len(MESSAGES) * WARM_UP_MESSAGES
    training = {kind: training_paths(options.source, kind) for kind in ("spam", "ham")}
    learned = {path for paths in training.values() for path in paths}
    wanted = BATCH * sum(accounts.values()) + warm_up
    # Twice as many are read, because not every message can be signed.
    unused = list(filter(inbound.can_be_signed, read_mail([options.source], 2 * wanted, without=learned)))
    return types.SimpleNamespace(letters={load: take(BATCH * count) for load, count in accounts.items()}, warm_up=take(warm_up),
                                 accounts=WARM_UP_ACCOUNTS + sum(accounts.values()), training=training, public_key=public_key)


def provider(program, options):
    """`program` is a path, or `peer.STACK`."""
    mail = prepare_mail(options)
    with inbound.name_server(mail.public_key), scratch_folder() as folder:
        figures = measure_peer(folder, mail) if program is peer.STACK else measure_cluster(program, folder, mail)
    rate = figures["steady: messages accepted per second"]
    # A small trial has too few messages for a steady rate.
    assert rate >= RATE_SHARE_MIN * RATE or options.scale < 1, f"the server has sustained only {rate:.1f} messages per second"
    return figures
