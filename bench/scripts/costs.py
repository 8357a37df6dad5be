"""Reads what a running server has cost: CPU time, writes and memory.

A server is a node, a cluster, or a peer. A peer has one `process`, or `processes` by name.
"""

import collections
import concurrent.futures
import contextlib
import os
import pathlib
import re
import threading
import time

from drivers import wait_until
from stores import wait_for_index

# A server is at rest once it has used less than this share of a processor per node for this time.
REST_SHARE, REST_SECONDS, REST_SECONDS_MAX = 0.06, 0.4, 900

Usage = collections.namedtuple("Usage", "cpu_seconds file_bytes disk_bytes")
NO_USAGE = Usage(0, 0, 0)


def nodes_of(server):
    """A peer has none."""
    return getattr(server, "nodes", [])


def pids_of(server):
    processes = getattr(server, "processes", {}).values() or [one.process for one in nodes_of(server) or [server]]
    return [process.pid for process in processes]


def proc_field(path, name):
    """Returns a number from a file such as /proc/PID/io."""
    return int(re.search(rf"(?m)^{name}:?\s+(\d+)", pathlib.Path(path).read_text())[1])


def process_usage(server):
    """Returns the CPU seconds and the written bytes of a server and its children, including ended ones."""
    return usage_of(pids_of(server))


def family_of(pids):
    """Yields the directory in /proc and the fields of `stat` after the name, for the processes and their children."""
    for path in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            fields = (path / "stat").read_text().rpartition(")")[2].split()
            if int(path.name) in pids or int(fields[1]) in pids:
                yield path, fields


def usage_of(pids):
    seconds = written = 0
    for path, fields in family_of(pids):
        # The clock of `clock_getcpuclockid`. Ticks would lose up to 20 ms in each process.
        with contextlib.suppress(OSError):
            seconds += time.clock_gettime(~int(path.name) << 3 | 2)
        seconds += (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            written += proc_field(path / "io", "write_bytes")
    return seconds, written


def memory_kib(server):
    """Returns the proportional set size of a server and its children."""
    total = 0
    for path, _ in family_of(pids_of(server)):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            # The file of a process that has just ended is empty.
            total += sum(map(int, re.findall(r"(?m)^Pss:\s+(\d+)", (path / "smaps_rollup").read_text())))
    return total


def disk_usage(folder):
    """Returns the bytes that all programs have written to the disk of `folder`, and its cache flushes."""
    device = folder.stat().st_dev
    fields = pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat").read_text().split()
    return int(fields[6]) * 512, int(fields[15])


def is_at_rest(server, share=REST_SHARE):
    before = process_usage(server)[0]
    time.sleep(REST_SECONDS)
    return process_usage(server)[0] - before < share * REST_SECONDS * max(len(nodes_of(server)), 1)


def wait_for_rest(server, share=REST_SHARE):
    """Waits until the server has indexed its mail and is idle, so that deferred work is counted."""
    def rests():
        for node in nodes_of(server):
            wait_for_index(node)
        return is_at_rest(server, share)

    assert rests() or wait_until(rests, REST_SECONDS_MAX, interval=0) is not None, "the server does not come to rest"


def usage_at_rest(server, since=NO_USAGE):
    wait_for_rest(server)
    os.sync()
    return Usage(*(now - then for now, then in zip((*process_usage(server), disk_usage(server.data)[0]), since)))


def during(read, action):
    """Returns the growth of the counters that `read` returns by name, and the `seconds` of the action."""
    before = read()
    start = time.monotonic()
    action()
    seconds = time.monotonic() - start
    return {name: count - before[name] for name, count in read().items()} | {"seconds": seconds}


@contextlib.contextmanager
def repeated(action, seconds):
    """Runs `action` at an interval, on a thread of its own. Its failure is raised at the end."""
    def repeat():
        while not done.wait(seconds):
            action()

    done = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        repeating = pool.submit(repeat)
        try:
            yield
        finally:
            done.set()
    repeating.result()
