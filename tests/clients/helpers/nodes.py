"""Runs the server binary for tests, as one node or as a cluster with the same interface.

With ESTAFETTE_TEST_NODES=3, every test gets a three-node cluster, and each connection or CLI
command may go to any node. Mail is served on 127.0.0.1. The mesh of node N listens on 127.0.0.N.
"""

import contextlib
import json
import os
import pathlib
import random
import signal
import socket
import ssl
import subprocess
import time

from mail import pause_after

PROGRAM = os.environ.get("ESTAFETTE_PROGRAM", "estafette")
# How the server moves bytes: every test holds for each way.
IO = os.environ.get("ESTAFETTE_TEST_IO", "auto")
NODES = int(os.environ.get("ESTAFETTE_TEST_NODES", "1"))
# Which nodes are chosen follows from it, as far as tests do one thing after the other.
SEED = int(os.environ.get("ESTAFETTE_TEST_SEED") or time.time_ns() % 1_000_000)
DICE = random.Random(SEED)
START_SECONDS_MAX = 60
STOP_SECONDS_MAX = 30
# For a cluster to have all of its replicas.
SETTLE_SECONDS_MAX = 90
COMMAND_SECONDS_MAX = 300
# The reconciler starts any remaining work within this time.
LOOK_SECONDS = 1
VOTERS_MAX = 3
# Of the groups that all nodes have.
CONTROL_VOTERS_MAX = 5
# Below the range from which the kernel assigns ephemeral ports.
FIXED_PORTS = (21_000, 31_000)
PORT_ATTEMPTS_MAX = 1000
# Sockets whose names reserve ports against other test processes, until this process ends.
RESERVATIONS = []
# The nodes that were created since the last test file ended.
CREATED = []
CHEAP_HASH = "argon2_memory = '64KiB'\nargon2_passes = 1\n"


class Node:
    """A node with a demonstration domain, on free loopback ports."""

    def __init__(self, folder, config="", accounts=4, environment=None, wrapper=(), shards=None, number=None,
                 demo=True):
        """`number` is the node's number in its cluster."""
        self.folder = pathlib.Path(folder)
        self.data = self.folder / "data"
        self.ready_file = self.folder / "ready.json"
        self.log_file = self.folder / "log.txt"
        self.accounts_wanted = accounts
        self.environment = environment or {}
        self.wrapper = list(wrapper)
        self.number = number
        self.demo = demo
        self.program = PROGRAM
        listen = {name: "127.0.0.1:0" for name in
                  ("smtp", "submission", "submissions", "lmtp", "imap", "imaps", "pop3", "pop3s", "managesieve",
                   "http", "https")}
        lines = ["[listen]"] + [f'{name} = ["{address}"]' for name, address in listen.items()]
        self.config_file = self.folder / "estafette.toml"
        if shards is not None:
            lines = ["[node]", f"shards = {shards}"] + lines
        if number is not None:
            host = f"127.0.0.{number}"
            lines = ["[cluster]", f'listen = "{host}:{free_port(host)}"', f'zone = "node{number}"'] + lines
        # [listen] comes last, so that `config` can begin with more keys of it.
        config = without_announcements(without_limits(config))
        self.config_file.write_text("\n".join(lines) + "\n" + without_direct_delivery(with_cheap_hash(config)))
        self.process = None
        CREATED.append(self)

    @property
    def nodes(self):
        return [self]

    def start(self):
        self.launch()
        return self.wait_ready()

    def launch(self):
        self.ready_file.unlink(missing_ok=True)
        # The demonstration is made by the first node; the others have it from there.
        demo = ["--demo", "--demo-accounts", str(self.accounts_wanted)] if self.demo and self.number in (None, 1) else []
        with open(self.log_file, "ab") as log:
            self.process = subprocess.Popen(
                self.wrapper + [self.program, "serve", "--data", str(self.data), "--config", str(self.config_file), *demo,
                                "--ready-file", str(self.ready_file), "--io", IO],
                stdout=log, stderr=log, env=os.environ | self.environment)

    def wait_ready(self):
        end = time.monotonic() + START_SECONDS_MAX
        while not self.ready_file.exists():
            status = self.process.poll()
            if status is None and time.monotonic() < end:
                time.sleep(0.02)
                continue
            self.kill()
            said = "was not ready in time" if status is None else f"ended with {status}"
            raise RuntimeError(f"the server {said}:\n{self.log()}")
        self.ready = json.loads(self.ready_file.read_text())
        return self

    def log(self):
        return self.whole_log()[-20000:]

    def whole_log(self):
        return self.log_file.read_text(errors="replace")

    def address(self, name):
        host, port = self.ready["listeners"][name].rsplit(":", 1)
        return host.strip("[]"), int(port)

    @property
    def accounts(self):
        return self.ready["demo"]["accounts"]

    @property
    def domain(self):
        return self.ready["demo"]["domain"]

    @property
    def ca(self):
        return self.ready["ca"]

    def tls(self):
        return ssl.create_default_context(cafile=self.ca)

    @property
    def runs(self):
        return self.process is not None and self.process.poll() is None

    def kill(self):
        self.process.send_signal(signal.SIGKILL)
        self.process.wait()
        self.process = None

    def terminate(self):
        if self.runs:
            self.process.terminate()

    def stop(self):
        """Stops the node gracefully and asserts a clean exit."""
        if self.process is None:
            return
        self.terminate()
        try:
            status = self.process.wait(STOP_SECONDS_MAX)
        except subprocess.TimeoutExpired:
            self.kill()
            raise RuntimeError(f"the server did not stop in time:\n{self.log()}") from None
        self.process = None
        assert status == 0, f"the server ended with {status}:\n{self.log()}"
        self.no_panic()

    def no_panic(self):
        text = self.whole_log()
        assert "panicked" not in text, text[max(0, text.index("panicked") - 2000):][:4000]

    def command(self, *arguments, check=True, input=None):
        """Runs a CLI command against this server."""
        return subprocess.run([self.program, *arguments, "--data", str(self.data)], capture_output=True, text=True,
                              check=check, timeout=COMMAND_SECONDS_MAX, input=input)

    def join(self, token):
        """Joins a cluster before the first start."""
        return self.command("cluster", "join", token, "--config", str(self.config_file), check=False)


class Cluster:
    """Several nodes with the interface of one server. An address lookup may return any node."""

    def __init__(self, folder, nodes=NODES, **options):
        self.folder = pathlib.Path(folder)
        self.options = options
        self.nodes = [self.make(number) for number in range(1, nodes + 1)]
        self.formed = False

    def make(self, number):
        folder = self.folder / f"node{number}"
        folder.mkdir()
        return Node(folder, number=number, **self.options)

    def start(self):
        if self.formed:
            # Together: one alone may have no majority.
            for node in self.nodes:
                node.launch()
            for node in self.nodes:
                node.wait_ready()
            return self.settle()
        return self.form().settle()

    def form(self):
        """Starts the first node, initializes the cluster, and joins the others."""
        first, *others = self.nodes
        first.start()
        token = first.command("cluster", "init").stdout.strip()
        for node in others:
            done = node.join(token or first.command("cluster", "token").stdout.strip())
            assert done.returncode == 0, (done.stderr, first.log())
            node.start()
            token = None
        self.formed = True
        return self

    def settle(self):
        """Waits until all groups have their leaders and replicas, and the reconciler is idle."""
        began = time.monotonic()
        before = None
        while True:
            report = self.status()
            names = [group["group"] for group in report["groups"]] if is_whole(report, len(self.nodes)) else None
            if names and names == before:
                return self
            assert time.monotonic() < began + SETTLE_SECONDS_MAX, f"the cluster is not whole in time: {report}\n{self.log()}"
            before = names
            if names:
                time.sleep(LOOK_SECONDS)
            else:
                pause_after(began)

    def status(self):
        """Returns the cluster status as reported by a running node."""
        node = next(node for node in self.nodes if node.runs)
        return json.loads(node.command("cluster", "status", "--json").stdout)

    def any(self):
        """Returns a running node."""
        return DICE.choice([node for node in self.nodes if node.runs])

    def address(self, name):
        return self.any().address(name)

    @property
    def data(self):
        return self.any().data

    @property
    def ready(self):
        return self.nodes[0].ready

    @property
    def accounts(self):
        return self.nodes[0].accounts

    @property
    def domain(self):
        return self.nodes[0].domain

    @property
    def ca(self):
        """The self-signed certificates of all nodes, combined."""
        path = self.folder / "authorities.pem"
        if not path.exists():
            path.write_text("".join(pathlib.Path(node.ca).read_text() for node in self.nodes))
        return str(path)

    def tls(self):
        return ssl.create_default_context(cafile=self.ca)

    def log(self):
        return "\n".join(f"--- node {node.number}\n{node.log()}" for node in self.nodes)

    def kill(self):
        for node in self.nodes:
            node.kill()

    def stop(self):
        for node in self.nodes:
            node.terminate()
        for node in self.nodes:
            node.stop()

    def command(self, *arguments, **options):
        return self.any().command(*arguments, **options)


def is_whole(report, nodes):
    """Returns True if every group has a leader and all its voters have caught up."""
    def good(group):
        voters = [member for member in group["members"] if member["voter"] and member["lag"] is not None]
        members = min(nodes, VOTERS_MAX) if group["group"].startswith("shard-") else nodes
        return group["leader"] is not None and len(group["members"]) == members and len(voters) == min(members, CONTROL_VOTERS_MAX)

    return len(report["nodes"]) == nodes and all(node["reachable"] for node in report["nodes"]) \
        and not any(node["state"] in ("behind", "rebuilding") for node in report["nodes"]) \
        and all(good(group) for group in report["groups"])


def without_direct_delivery(config):
    """Keeps mail from leaving for the internet. Only the nodes of `internet.py` deliver directly."""
    if "[delivery]\n" in config:
        return config.replace("[delivery]\n", "[delivery]\ndirect = false\n")
    return config + "\n[delivery]\ndirect = false\n"


def without_limits(config):
    """Switches sending limits and hijack detection off, unless the settings have a section for them."""
    return config if "[limits]" in config else config + "\n[limits]\nenabled = false\n"


def without_announcements(config):
    """Keeps security notices out of the inboxes whose messages a test counts, unless the settings ask for them."""
    if "announce_changes" in config:
        return config
    section = "[login]\nannounce_changes = false\n"
    return config.replace("[login]\n", section) if "[login]\n" in config else config + "\n" + section


def with_cheap_hash(config):
    """Adds the cheapest password hashing to settings that do not choose their own."""
    if "argon2_" in config:
        return config
    if "[login]\n" in config:
        return config.replace("[login]\n", "[login]\n" + CHEAP_HASH)
    return config + "\n[login]\n" + CHEAP_HASH


def free_offset(host, ports):
    """Returns an offset at which all of `ports` are free, and reserves them.

    The ports stay free while their server is down: the kernel does not assign them, and other
    test processes cannot bind the abstract Unix sockets that are named after them.
    """
    for _ in range(PORT_ATTEMPTS_MAX):
        offset = random.SystemRandom().randrange(FIXED_PORTS[0], FIXED_PORTS[1] - max(ports))
        with contextlib.ExitStack() as held:
            try:
                for port in ports:
                    reservation = held.enter_context(socket.socket(socket.AF_UNIX))
                    reservation.bind(f"\0estafette-test-port-{offset + port}")
                    socket.create_server((host, offset + port)).close()
            except OSError:
                continue
            RESERVATIONS.append(held.pop_all())
            return offset
    raise RuntimeError(f"no free port on {host} in {FIXED_PORTS}")


def free_port(host):
    """Returns a reserved port; see `free_offset`."""
    return free_offset(host, [0])


Server = Cluster if NODES > 1 else Node
