"""Checks that no shared thread of a server computes for long without yielding.

The server logs each run of 50 ms or more, with the processor time of the thread itself. A busy machine
therefore changes no verdict.
"""

import contextlib
import pathlib
import re
import time

# An optimised server yields after a few milliseconds. The test builds are up to thirty times slower.
LIMIT_SECONDS = 0.25
# The server logs no shorter run.
LOGGED_SECONDS_MIN = 0.05
SETTLE_SECONDS_MAX = 5
THREAD_NAMES = ("sessions-", "runtime", "raft")
LATE = "a shared thread yielded late"
STALLED = "a shared thread is stalled"


def running_threads(node):
    """Returns the IDs of the shared threads that are not asleep."""
    found = set()
    for stat in pathlib.Path(f"/proc/{node.process.pid}/task").glob("*/stat"):
        with contextlib.suppress(OSError):
            name, rest = stat.read_text().split("(", 1)[1].rsplit(") ", 1)
            if name.startswith(THREAD_NAMES) and rest.startswith("R"):
                found.add(stat.parent.name)
    return found


def settle(node):
    """Waits for the end of the runs that are going on, because a client can have its response earlier."""
    end = time.monotonic() + SETTLE_SECONDS_MAX
    running = running_threads(node)
    while running and time.monotonic() < end:
        time.sleep(0.01)
        running &= running_threads(node)


def seconds(line):
    """Returns the processor time of a logged run, in text or in JSON."""
    return int(re.search(r'cpu_ms"?[=:](\d+)', line)[1]) / 1000


def culprits(lines, limit):
    """Returns the log lines about runs of more than `limit` seconds, and about a stall that has not ended."""
    late = [line for line in lines if LATE in line and seconds(line) > limit]
    stalled = [line for line in lines if STALLED in line]
    ended = sum("a stall has ended" in line or (LATE in line and seconds(line) >= 1) for line in lines)
    return late + stalled[ended:]


@contextlib.contextmanager
def no_stall(server, limit=LIMIT_SECONDS):
    """Fails if a shared thread of the node or cluster computes for more than `limit` seconds without yielding."""
    assert limit >= LOGGED_SECONDS_MIN
    nodes = [node for node in server.nodes if node.runs]
    for node in nodes:
        settle(node)
    offsets = [node.log_file.stat().st_size for node in nodes]
    yield
    for node, offset in zip(nodes, offsets):
        settle(node)
        with open(node.log_file, "rb") as log:
            log.seek(offset)
            found = culprits(log.read().decode(errors="replace").splitlines(), limit)
        assert not found, f"a shared thread did not yield within {limit} s of processor time:\n" + "\n".join(found[:10])
