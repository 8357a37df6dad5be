"""Empties and limits the page cache of a server. The limit needs root, and cgroup v1 or v2."""

import collections
import contextlib
import errno
import mmap
import os
import pathlib
import re
import shutil
import sys

from costs import proc_field, repeated
from drivers import run
from stores import file_sizes

CGROUPS = pathlib.Path("/sys/fs/cgroup")
ADJUST_SECONDS = 0.05
MAP_LOCKED = 0x2000
# The files with the usage and the limit, the page cache's line in memory.stat, and the settings of a new
# group. A process that outgrows the limit between two adjustments waits, and is not killed.
Version = collections.namedtuple("Version", "usage limit cached settings")
V1 = Version("memory.usage_in_bytes", "memory.limit_in_bytes", "cache", {"memory.swappiness": "0", "memory.oom_control": "1"})
V2 = Version("memory.current", "memory.high", "file", {"memory.swap.max": "0"})


def evict(folder):
    """Drops the files below `folder` from the page cache."""
    os.sync()
    for path in file_sizes(folder):
        with contextlib.suppress(FileNotFoundError):
            if path.is_file():
                with open(path, "rb") as file:
                    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


@contextlib.contextmanager
def resident(program):
    """Locks a program and its libraries in memory. Their pages then count for this process, and not
    for the cgroup in which the program runs.
    """
    program = shutil.which(program) or program
    with contextlib.ExitStack() as stack:
        for path in [program, *re.findall(r"(/\S+) \(0x", run("ldd", program))]:
            with open(path, "rb") as file:
                stack.enter_context(mmap.mmap(file.fileno(), 0, mmap.MAP_SHARED | MAP_LOCKED, mmap.PROT_READ))
        yield


def parent_cgroup():
    """Returns the cgroup nearest to this process that can have a child with a memory limit, and its version."""
    memberships = pathlib.Path("/proc/self/cgroup").read_text()
    if own := re.search(r"(?m)^\d+:memory:/(.*)", memberships):
        # A container sees its own group at the root.
        return next(path for path in (CGROUPS / "memory" / own[1], CGROUPS / "memory") if path.is_dir()), V1
    own = CGROUPS / re.search(r"(?m)^0::/(.*)", memberships)[1]
    for path in (own, *own.parents):
        with contextlib.suppress(FileNotFoundError):
            if "memory" in (path / "cgroup.subtree_control").read_text().split():
                return path, V2
    sys.exit("no cgroup has the memory controller")


class Cgroup(contextlib.AbstractContextManager):
    """A new memory cgroup. A command that starts with `wrapper` runs in it, and must end before it."""

    def __init__(self):
        parent, self.version = parent_cgroup()
        self.path = parent / f"estafette-bench-{os.getpid()}"
        self.path.mkdir()
        self.wrapper = ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(self.path / "cgroup.procs")]
        for name, value in self.version.settings.items():
            if (self.path / name).exists():
                (self.path / name).write_text(value)

    def __exit__(self, *_):
        self.path.rmdir()

    def cached_bytes(self):
        return proc_field(self.path / "memory.stat", self.version.cached)

    @contextlib.contextmanager
    def limited(self, cache_bytes):
        """Limits the page cache alone. A cgroup limits all memory, so its limit follows the rest: the
        heap, the stacks and the kernel's objects.
        """
        def adjust():
            rest = max(int((self.path / self.version.usage).read_text()) - self.cached_bytes(), 0)
            try:
                (self.path / self.version.limit).write_text(str(rest + cache_bytes))
            except OSError as error:
                # Dirty pages are in the way until the next turn.
                if error.errno != errno.EBUSY:
                    raise

        adjust()
        try:
            with repeated(adjust, ADJUST_SECONDS):
                yield
        finally:
            (self.path / self.version.limit).write_text("-1" if self.version is V1 else "max")
