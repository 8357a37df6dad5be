"""Nodes on machines of their own, whose disks and links can be made to fail for real.

Each node has the namespaces of a `Machine`, and a bridge joins them. Clients connect on the node's own
loopback interface, so a fault of the mesh never affects them directly. It needs root.
"""

import contextlib
import json
import pathlib
import ssl
import subprocess
import urllib.error
import urllib.request

from machines import Machine
from nodes import Cluster, Node

PROGRAMS = ("gcc", "ip", "mkfs.ext4", "mount", "nft", "nsenter", "unshare")
SYNC_SHIM = pathlib.Path(__file__).parents[3] / "chaos/shim/sync.c"
MESH_PORT = 7400
# The image is sparse.
DISK_BYTES = 8 << 30
# Far more than an answer takes, and far less than the waits for a disk or a quorum.
ANSWER_SECONDS_MAX = 20


class SyncDelay:
    """Slows the disk under `disk` for the processes that have `environment`. Its files are in `folder`."""

    def __init__(self, folder, disk):
        library = folder / "sync.so"
        subprocess.run(["gcc", "-shared", "-fPIC", "-O1", "-o", library, SYNC_SHIM, "-ldl"], check=True)
        self.file = folder / "delay"
        self.environment = {"LD_PRELOAD": str(library), "CHAOS_FOLDER": str(disk), "CHAOS_DELAY": str(self.file)}

    @contextlib.contextmanager
    def of(self, delay_ms):
        """Adds a delay to every fsync."""
        self.file.write_text(str(delay_ms))
        try:
            yield
        finally:
            self.file.unlink()


@contextlib.contextmanager
def dropped(machine, hook, *matches):
    """Drops the packets that satisfy one of these expressions of nftables. `hook` is `input` or `output`."""
    rules = "".join(f"{match} drop; " for match in matches)
    chain = f"chain {hook} {{ type filter hook {hook} priority 0; {rules}}}"
    machine.run("nft", "-f", "-", input=f"table ip fault {{\n{chain}\n}}\n")
    try:
        yield
    finally:
        machine.run("nft", "delete", "table", "ip", "fault")


class MachineNode(Node):
    """A node whose data directory is on a file system of its own. `cleanup` discards its machine."""

    def __init__(self, folder, cleanup, **options):
        super().__init__(folder, **options)
        self.machine = cleanup.enter_context(Machine("localhost"))
        cleanup.callback(lambda: self.runs and self.kill())
        self.wrapper = self.machine.enter
        self.disk = self.folder / "disk"
        self.data = self.disk / "data"
        self.disk.mkdir()
        image = self.folder / "disk.img"
        with image.open("wb") as file:
            file.truncate(DISK_BYTES)
        self.machine.run("mkfs.ext4", "-q", "-E", "lazy_journal_init=1", image)
        self.machine.run("mount", "-o", "loop,noinit_itable", image, self.disk)
        image.unlink()
        self.sync_delay = SyncDelay(self.folder, self.disk)
        self.environment = self.sync_delay.environment

    @property
    def host(self):
        return f"10.97.0.{self.number}"

    @property
    def mesh_address(self):
        return f"{self.host}:{MESH_PORT}"

    def tls(self):
        return ssl.create_default_context(cafile=self.machine.path(self.ca))

    def command(self, *arguments, check=True):
        return self.machine.run(self.program, *arguments, "--data", self.data, check=check)

    def ask(self, *arguments):
        """Returns the JSON output of a command that must answer promptly, whatever its exit status."""
        done = subprocess.run([*self.wrapper, self.program, *arguments, "--json", "--data", self.data],
                              capture_output=True, text=True, timeout=ANSWER_SECONDS_MAX)
        assert done.stdout, done.stderr
        return json.loads(done.stdout)

    def page(self, path):
        """Returns the body of an HTTP response, whatever its status."""
        url = "http://%s:%d" % self.address("http") + path
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with self.machine.network():
            try:
                with opener.open(url, timeout=ANSWER_SECONDS_MAX) as response:
                    return response.read().decode()
            except urllib.error.HTTPError as error:
                return error.read().decode()

    def readiness(self):
        return json.loads(self.page("/health/ready"))

    @contextlib.contextmanager
    def frozen_disk(self):
        """Blocks every write to the file system."""
        self.machine.run("fsfreeze", "--freeze", self.disk)
        try:
            yield
        finally:
            self.machine.run("fsfreeze", "--unfreeze", self.disk)

    def slow_disk(self, delay_ms):
        """Adds a delay to every fsync."""
        return self.sync_delay.of(delay_ms)

    def dropping(self, match):
        """Drops the packets from other nodes that satisfy an expression of nftables."""
        return dropped(self.machine, "input", f'iifname "eth0" {match}')


class MachineCluster(Cluster):
    """A cluster of such nodes. `cleanup` discards their machines."""

    def __init__(self, folder, cleanup, **options):
        self.cleanup = cleanup
        self.switch = cleanup.enter_context(Machine("switch"))
        self.switch.run("ip", "link", "add", "name", "switch", "up", "type", "bridge")
        super().__init__(folder, **options)

    def make(self, number):
        folder = self.folder / f"node{number}"
        folder.mkdir()
        node = MachineNode(folder, self.cleanup, number=number, **self.options)
        lines = node.config_file.read_text().splitlines()
        lines[lines.index("[cluster]") + 1] = f'listen = "{node.mesh_address}"'
        node.config_file.write_text("\n".join(lines) + "\n")
        self.switch.run("ip", "link", "add", "name", f"port{number}", "up", "master", "switch",
                        "type", "veth", "peer", "name", "eth0", "netns", node.machine.pid)
        node.machine.run("ip", "address", "add", f"{node.host}/24", "dev", "eth0")
        node.machine.run("ip", "link", "set", "eth0", "up")
        return node


@contextlib.contextmanager
def all_of(faults):
    """Applies several faults at once."""
    with contextlib.ExitStack() as stack:
        for fault in faults:
            stack.enter_context(fault)
        yield


def cut_links(node, others):
    """Drops all packets between `node` and each of `others`."""
    hosts = ", ".join(other.host for other in others)
    return all_of([node.dropping(f"ip saddr {{ {hosts} }}"), *(other.dropping(f"ip saddr {node.host}") for other in others)])
