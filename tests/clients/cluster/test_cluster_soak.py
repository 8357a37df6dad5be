"""Runs three nodes under a load of all protocols, with faults and a continuous backup. Nothing that
was acknowledged may be lost, and memory and descriptors must level off.

ESTAFETTE_SOAK_MINUTES sets the duration (default: 5), and ESTAFETTE_SOAK_RATE multiplies the load.
The option `-s` shows the faults and the measurements. The test needs root.
"""

import collections
import contextlib
import itertools
import os
import pathlib
import random
import re
import signal
import statistics
import threading
import time
import traceback

import pytest

from api import metrics
from backups import Repository, next_pass
from clustered import CONFIG, equal
from corpus import on_the_wire
from machines import Machine
from programs import fixture_needs
from soak_clients import is_temporary, mixed_load
from soak_cluster import PROGRAMS, SoakCluster
from tenants import Tenant

pytestmark = pytest.mark.tier("long", "cluster", "serial")

MINUTES = float(os.environ.get("ESTAFETTE_SOAK_MINUTES", "5"))
RATE = float(os.environ.get("ESTAFETTE_SOAK_RATE", "1"))
# The mean pause of a client between two sessions.
PAUSE_SECONDS = 2 / RATE
SESSIONS_PER_MINUTE_MIN = 3
# The objects that a mailbox keeps. It fills early in the run.
KEPT = max(3, int(2 * MINUTES))
CALM_SECONDS = min(45, 2 * MINUTES)
# Longer than an election takes.
FAULT_SECONDS = 8
SLOW_SYNC_MS = 2000
# The end of the fault also ends the fsyncs that it holds up.
STALL_MS = 3_600_000
CLOCK_ERROR_DAYS = 400
SAMPLE_SECONDS = 1
RECOVERY_SECONDS_MAX = 300
# For the set-up and the final checks.
OVERHEAD_SECONDS_MAX = 1800
# The growth that is allowed from the middle third of the run to the last.
DESCRIPTORS_MARGIN = 16
MEMORY_MARGIN_MIB = 8
# In a shorter run, the caches are still filling.
MEMORY_MINUTES_MIN = 30
MIB = 1 << 20
# Caches that fill early, and logs and deleted mail that are dropped within the run.
SETTINGS = """
[storage]
cache_size = "4MiB"
structure_cache_size = "256KiB"
uid_cache_size = "256KiB"
maildrop_cache_size = "256KiB"
sort_cache_size = "256KiB"
history_max_size = "256KiB"
gc_grace = "5m"
[raft]
snapshot_after_entries = 1000
row_cache_size = "64KiB"
"""

# The buffers that take hours to fill and have no size setting: the gauge and the limit in MiB.
BUFFERS = {
    "memtables": ("estafette_storage_memtable_bytes", 64),
    "journal": ("estafette_storage_journal_bytes", 33),
    "backup": ("estafette_backup_cache_bytes", 50),
}

Sample = collections.namedtuple("Sample", ["memory", *BUFFERS, "descriptors"])


class Load:
    """Runs each client in a thread. Every session goes to one of `nodes`."""

    def __init__(self, nodes, clients):
        self.nodes, self.failures, self.stopping = nodes, [], threading.Event()
        self.completed, self.interrupted = dict.fromkeys(clients, 0), dict.fromkeys(clients, 0)
        self.threads = [threading.Thread(target=self.run, args=client, daemon=True) for client in clients.items()]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.stopping.set()
        for thread in self.threads:
            thread.join(RECOVERY_SECONDS_MAX)
        assert not any(thread.is_alive() for thread in self.threads), "a session does not end"
        assert not self.failures, "\n".join(self.failures)

    def run(self, name, session):
        while not self.stopping.wait(random.uniform(0, 2 * PAUSE_SECONDS)):
            node = random.choice(self.nodes)
            try:
                session(node)
                self.completed[name] += 1
            except Exception as error:
                if not is_temporary(error):
                    self.failures.append(f"{name} on node {node.number} at {time.strftime('%X')}: {traceback.format_exc()}")
                    return
                self.interrupted[name] += 1

    def await_service(self):
        """Waits until every client has completed another session."""
        before = dict(self.completed)
        patiently(lambda: [] if self.failures else
                  [f"{name} gets no service" for name in before if self.completed[name] == before[name]])


def patiently(problems):
    """Waits until `problems` returns an empty list."""
    end = time.monotonic() + RECOVERY_SECONDS_MAX
    while found := problems():
        assert time.monotonic() < end, "\n".join(found)
        time.sleep(1)


def restart(load, node, stop):
    # The node returns on new ports, and another process may get the old ones.
    load.nodes = [other for other in load.nodes if other is not node]
    stop()
    time.sleep(FAULT_SECONDS)
    load.nodes = [*load.nodes, node.start()]


def pause(node):
    node.process.send_signal(signal.SIGSTOP)
    try:
        time.sleep(FAULT_SECONDS)
    finally:
        node.process.send_signal(signal.SIGCONT)


def endure(cluster, load, kind, fault):
    """Keeps a fault until the status names its `kind`, and every client has been served after that."""
    with fault:
        patiently(lambda: [] if kind in cluster.fault_kinds() else [f"the status names no {kind}"])
        load.await_service()
    patiently(cluster.fault_kinds)


def faults_of(cluster, load):
    """Returns each kind of fault as its name, its possible victims, and a function that strikes one."""
    # The first node runs the backup and is never restarted, so that its leaks add up.
    _, *others = cluster.nodes

    def illness(name, kind, fault):
        return name, cluster.nodes, lambda node: endure(cluster, load, kind, fault(node))

    return [
        ("SIGKILL", others, lambda node: restart(load, node, node.kill)),
        illness("a stalled disk", "slow-disk", lambda node: node.sync_delay.of(STALL_MS)),
        illness("a cut link", "broken-link", cluster.cut_link),
        illness("a clock ahead", "wrong-clock", lambda node: node.wrong_clock(CLOCK_ERROR_DAYS)),
        ("SIGTERM", others, lambda node: restart(load, node, node.stop)),
        illness("a slow disk", "slow-disk", lambda node: node.sync_delay.of(SLOW_SYNC_MS)),
        illness("a closed mesh port", "broken-link", cluster.closed_port),
        ("SIGSTOP", cluster.nodes, pause),
        illness("a loss of large packets", "broken-link", cluster.lost_large_packets),
        illness("a clock behind", "wrong-clock", lambda node: node.wrong_clock(-CLOCK_ERROR_DAYS)),
    ]


def descriptors(process):
    """Omits RocksDB's table and blob files unless they are deleted, as one flush opens a dozen."""
    count = 0
    for link in (process / "fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            count += link.readlink().suffix not in (".sst", ".blob")
    return count


def sample(node):
    """Memory is RssAnon in MiB, less the `BUFFERS`."""
    process = pathlib.Path(f"/proc/{node.process.pid}")
    found = metrics(node)
    buffers = [sum(value for name, value in found.items() if name.startswith(gauge)) / MIB for gauge, _ in BUFFERS.values()]
    anonymous = int(re.search(r"RssAnon:\s*(\d+) kB", (process / "status").read_text())[1]) / 1024
    return Sample(anonymous - sum(buffers), *buffers, descriptors(process))


def soak(cluster, load):
    """Injects one fault at a time. Returns each node's samples from between the faults."""
    faults = faults_of(cluster, load)
    samples, start = {node: [] for node in cluster.nodes}, time.monotonic()
    for number, (name, victims, inject) in enumerate(itertools.cycle(faults)):
        calm_end = time.monotonic() + CALM_SECONDS
        while time.monotonic() < calm_end:
            time.sleep(SAMPLE_SECONDS)
            for node in cluster.nodes:
                samples[node].append(sample(node))
        elapsed = time.monotonic() - start
        if load.failures or (elapsed >= 60 * MINUTES and number >= len(faults)):
            return samples
        victim = victims[number // len(faults) % len(victims)]
        print(f"{elapsed:5.0f} s: {name} to node {victim.number}")
        inject(victim)
        cluster.settle()
        load.await_service()
        next_pass(cluster.nodes[0], RECOVERY_SECONDS_MAX)


def thirds(samples):
    """Returns the medians of each third of the samples."""
    parts = [samples[len(samples) * part // 3:len(samples) * (part + 1) // 3] for part in range(3)]
    return [Sample(*map(statistics.median, zip(*part))) for part in parts]


def report(load, stores, samples):
    print("client       sessions  interrupted  stored  deleted")
    for name, completed in load.completed.items():
        counts = f"{len(stores[name].oracle.stored):8}{len(stores[name].oracle.deleted):9}" if name in stores else ""
        print(f"{name:12}{completed:9}{load.interrupted[name]:13}{counts}")
    print("node  third", *(f"{name:>12}" for name in Sample._fields))
    for node, series in samples.items():
        for part, median in enumerate(thirds(series), 1):
            print(f"{node.number:4}{part:7}", *(f"{figure:12.1f}" for figure in median))


def violations(node, stores):
    try:
        return [f"{name}: {fault}" for name, store in stores.items() for fault in store.oracle.violations(store.read(node))]
    except Exception as error:
        if not is_temporary(error):
            raise
        return [f"the data cannot be read: {error!r}"]


def stop_and_check(server):
    server.stop()
    for node in server.nodes:
        checked = node.command("check", check=False)
        assert checked.returncode == 0, checked.stdout + checked.stderr


@pytest.fixture
@fixture_needs(*PROGRAMS)
def machine():
    """Moves the test, with the threads and processes that it starts, into a network of its own."""
    with Machine("soak") as made, made.network():
        yield made


@pytest.fixture
def started(monkeypatch):
    """Starts servers with patient timeouts, and kills those that a failure leaves behind."""
    for limit in ("nodes.START", "nodes.STOP", "nodes.SETTLE", "clustered.RECONCILE"):
        monkeypatch.setattr(f"{limit}_SECONDS_MAX", RECOVERY_SECONDS_MAX)
    monkeypatch.setattr("poplib._MAXLINE", MIB)
    nodes = []
    yield lambda server: nodes.extend(server.nodes) or server.start()
    for node in nodes:
        if node.runs:
            node.kill()
        node.no_panic()


@pytest.mark.timeout(60 * MINUTES + OVERHEAD_SECONDS_MAX)
def test_nothing_is_lost_and_nothing_leaks(tmp_path, difficult_mail, machine, started):
    # These are the messages that LMTP stores unchanged.
    corpus = [wire for path in difficult_mail if (wire := on_the_wire(path.read_bytes())) and b"\r\n\r\n" in wire]
    repository = Repository(tmp_path)
    config = CONFIG + SETTINGS + repository.settings(interval="5s")
    cluster = started(SoakCluster(tmp_path, machine, nodes=3, shards=1, demo=False, config=config))
    first = cluster.nodes[0]
    # Real mail may be spam, which is still scanned but must not be rejected.
    cluster.command("filter", "policy", "--allow", "127.0.0.0/8")
    stores, clients = mixed_load(Tenant(cluster), corpus, KEPT)
    for node in cluster.nodes:
        node.command("domain", "list")  # Unlike a delivery, this waits until the node knows the accounts.

    with Load(cluster.nodes, clients) as load:
        samples = soak(cluster, load)
    report(load, stores, samples)
    assert min(load.completed.values()) >= SESSIONS_PER_MINUTE_MIN * MINUTES * min(RATE, 1), load.completed
    assert all(store.oracle.deleted for store in stores.values())

    # Submitted mail may still be in the queue.
    for node in cluster.nodes:
        patiently(lambda: violations(node, stores))
    equal(cluster)
    next_pass(first, RECOVERY_SECONDS_MAX)
    stop_and_check(cluster)

    repository.offline("verify", "--backup", "latest")
    restored = started(repository.rebuild("restored"))
    patiently(lambda: violations(restored, stores))
    stop_and_check(restored)

    _, middle, last = thirds(samples[first])
    assert last.descriptors <= middle.descriptors + DESCRIPTORS_MARGIN
    assert all(0 < getattr(last, name) <= limit for name, (_, limit) in BUFFERS.items()), last
    assert last.memory <= middle.memory + MEMORY_MARGIN_MIB or MINUTES < MEMORY_MINUTES_MIN
