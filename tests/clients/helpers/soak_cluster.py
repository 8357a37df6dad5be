"""The cluster of the soak test, whose disks, links and clocks can be made to fail.

Unlike those of `ill_nodes.py`, its nodes share one network and one file system with the test, so that any
client and the backup reach them all. The caller must be in the network of the `Machine` that it passes.
"""

import contextlib
import json
import tomllib

from clock import Clock
from ill_nodes import SyncDelay, dropped
from nodes import Cluster, Node

PROGRAMS = ("gcc", "ip", "mount", "nft", "nsenter", "setpriv", "unshare")
FIRST_GROUP_ID = 61_000
LARGE_PACKET_BYTES = 1200


class SoakNode(Node):
    def __init__(self, folder, **options):
        super().__init__(folder, **options)
        self.clock = Clock(self.folder)
        self.sync_delay = SyncDelay(self.folder, self.data)
        shims = self.clock.environment, self.sync_delay.environment
        self.environment = shims[0] | shims[1] | {"LD_PRELOAD": " ".join(shim["LD_PRELOAD"] for shim in shims)}
        # All calls come from 127.0.0.1, so the firewall tells the callers apart by their Unix groups.
        group_id = FIRST_GROUP_ID + self.number
        self.wrapper = ["setpriv", f"--regid={group_id}", "--clear-groups"]
        host, port = tomllib.loads(self.config_file.read_text())["cluster"]["listen"].split(":")
        # Expressions of nftables, for the packets that this node sends and for the calls to it.
        self.as_sender = f"meta skgid {group_id}"
        self.as_callee = f"ip daddr {host} tcp dport {port}"

    @contextlib.contextmanager
    def wrong_clock(self, days):
        self.clock.ahead(days)
        try:
            yield
        finally:
            self.clock.ahead(0)


class SoakCluster(Cluster):
    """The methods that take a node return a fault of it, as a context manager."""

    def __init__(self, folder, machine, **options):
        self.machine = machine
        super().__init__(folder, **options)

    def make(self, number):
        folder = self.folder / f"node{number}"
        folder.mkdir()
        return SoakNode(folder, number=number, **self.options)

    def fault_kinds(self):
        """Returns the kinds of the faults that the status on any node names."""
        reports = (json.loads(node.command("cluster", "status", "--json").stdout) for node in self.nodes)
        return sorted({fault["kind"] for report in reports for fault in report["faults"]})

    def cut_link(self, node):
        """Cuts the link to the next node, in both directions."""
        other = self.nodes[node.number % len(self.nodes)]
        return dropped(self.machine, "output", f"{node.as_sender} {other.as_callee}", f"{other.as_sender} {node.as_callee}")

    def closed_port(self, node):
        return dropped(self.machine, "input", node.as_callee)

    def lost_large_packets(self, node):
        return dropped(self.machine, "input", f"{node.as_callee} meta length > {LARGE_PACKET_BYTES}")
