"""Disposable copies of this machine, for tests that install software or use fixed paths and ports.

A `Machine` has its own mount, network and UTS namespaces. Its changes to /etc, /opt, /usr and /var are
kept in memory, its /run is empty, and its network has only a loopback interface. It needs root.
"""

import contextlib
import ctypes
import os
import pathlib
import signal
import subprocess

import pytest

import programs

CLONE_NEWNET = 0x40000000
LIBC = ctypes.CDLL(None, use_errno=True)
COMMAND_SECONDS_MAX = 120
PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

# The namespaces last until the standard input is closed, so they never outlive the test process.
# The first process of a PID namespace inherits all orphans, which stay as zombies unless it ignores SIGCHLD.
SET_UP = """
mount -t tmpfs -o mode=755 none /run
for folder in etc opt usr var; do
  mkdir -p /run/overlay/$folder/upper /run/overlay/$folder/work
  mount -t overlay -o lowerdir=/$folder,upperdir=/run/overlay/$folder/upper,workdir=/run/overlay/$folder/work none /$folder
done
ip link set lo up
hostname "$0"
echo ready
exec env --ignore-signal=CHLD cat
"""


def has_namespaces():
    return os.geteuid() == 0 and subprocess.run(["unshare", "--mount", "--net", "true"]).returncode == 0


def skip_without_namespaces():
    if not has_namespaces():
        pytest.skip("namespaces need root")


class Machine:
    """The namespaces, and the processes that were started in them. Use it as a context manager.

    With `has_own_pids`, it also has a PID namespace, so that no daemon survives it. With `shares_network`,
    it stays in the network of the calling thread.
    """

    def __init__(self, hostname, has_own_pids=False, shares_network=False):
        skip_without_namespaces()
        for program in ("ip", "mount"):
            programs.require(program)
        self.processes = []
        pids = ["--pid", "--fork", "--kill-child", "--mount-proc"] if has_own_pids else []
        network = [] if shares_network else ["--net"]
        self.holder = subprocess.Popen(["unshare", "--mount", *network, "--uts", *pids, "sh", "-ec", SET_UP, hostname],
                                       stdin=subprocess.PIPE, stdout=subprocess.PIPE, env={"PATH": PATH})
        assert self.holder.stdout.readline() == b"ready\n", "the namespaces could not be set up"
        self.pid = self.holder.pid
        self.enter = ["nsenter", f"--target={self.pid}", "--mount", "--net", "--uts"]
        if has_own_pids:
            self.enter.append(f"--pid=/proc/{self.pid}/ns/pid_for_children")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        """Kills all processes, and discards the namespaces."""
        for process in self.processes:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)
                process.wait()
        self.holder.stdin.close()
        self.holder.wait()

    def path(self, path):
        """Returns the name under which the test reaches a file of this machine."""
        return pathlib.Path(f"/proc/{self.pid}/root{path}")

    def run(self, *command, check=True, env=None, timeout=COMMAND_SECONDS_MAX, **options):
        """Runs a command as root."""
        programs.check(command[0])
        done = subprocess.run([*self.enter, *map(str, command)], capture_output=True, text=True,
                              env={"PATH": PATH} | (env or {}), timeout=timeout, **options)
        assert not check or done.returncode == 0, (command, done.stdout, done.stderr)
        return done

    def start(self, privileges, command, env, log):
        """Starts a command with the options `privileges` of setpriv, and appends its output to `log`."""
        with open(log, "ab") as output:
            process = subprocess.Popen([*self.enter, "setpriv", "--pdeathsig=KILL", *privileges, *command],
                                       env={"PATH": PATH} | env, stdin=subprocess.DEVNULL, stdout=output,
                                       stderr=output, start_new_session=True)
        self.processes.append(process)
        return process

    @contextlib.contextmanager
    def network(self):
        """Moves the calling thread into the network of this machine."""
        with open("/proc/thread-self/ns/net") as outer, open(f"/proc/{self.pid}/ns/net") as inner:
            assert LIBC.setns(inner.fileno(), CLONE_NEWNET) == 0, os.strerror(ctypes.get_errno())
            try:
                yield
            finally:
                LIBC.setns(outer.fileno(), CLONE_NEWNET)
