"""A private network for benchmarks: one namespace for each node, and a router between three zones.

The calling process is the router, and also holds the addresses of the clients and the name server.
Not every kernel has netem, so a child process delays the packets between zones.
"""

import collections
import contextlib
import fcntl
import multiprocessing
import os
import select
import struct
import sys
import time

from drivers import run

ZONES = 3
# The range for benchmarks (RFC 2544).
CLIENTS = "198.18.0.0/15"
NAME_SERVER = "198.19.0.53"
TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x1, 0x1000
DELAY_RULE = "pref 30 from 10.0.0.0/8 to 10.0.0.0/8 lookup 100"


def ip(*commands):
    for command in commands:
        run("ip", *command.split())


def zone(host):
    return host % ZONES


def address(host):
    return f"10.{zone(host)}.{host}.2"


def inside(host):
    """Returns the prefix of a command that runs on a host."""
    return ["nsenter", f"--net=/run/netns/host{host}"]


def isolate(hosts):
    """Restarts this script in namespaces that end with it, and creates the hosts, numbered from 0."""
    if not os.environ.get("ESTAFETTE_BENCH_ISOLATED"):
        os.execvpe("unshare", ["unshare", "--mount", "--net", sys.executable, *sys.argv],
                   os.environ | {"ESTAFETTE_BENCH_ISOLATED": "1"})
    run("mount", "-t", "tmpfs", "none", "/run")
    run("sysctl", "net.ipv4.ip_forward=1", "net.ipv4.conf.all.rp_filter=0", "net.ipv4.conf.default.rp_filter=0")
    ip("link set lo up", f"route add local {CLIENTS} dev lo", f"address add {NAME_SERVER}/32 dev lo",
       "rule add pref 10 iif delay lookup main",
       *(f"rule add pref 20 from 10.{one}.0.0/16 to 10.{one}.0.0/16 lookup main" for one in range(ZONES)))
    for host in range(hosts):
        name, router = f"host{host}", f"10.{zone(host)}.{host}.1"
        ip(f"netns add {name}", f"link add {name} type veth peer name eth0 netns {name}",
           f"address add {router}/24 dev {name}", f"link set {name} up", f"-n {name} link set lo up",
           f"-n {name} address add {address(host)}/24 dev eth0", f"-n {name} link set eth0 up",
           f"-n {name} route add default via {router}")


def sent_bytes():
    """Returns the bytes that all hosts have sent, with the headers of their packets."""
    with open("/proc/net/dev") as counters:
        return sum(int(line.split(":")[1].split()[0]) for line in counters if line.lstrip().startswith("host"))


def hold_packets(device, seconds):
    os.nice(-20)
    held = collections.deque()
    while True:
        if select.select([device], [], [], max(held[0][0] - time.monotonic(), 0) if held else None)[0]:
            held.append((time.monotonic() + seconds, device.read(2**16)))
        while held and held[0][0] <= time.monotonic():
            device.write(held.popleft()[1])


@contextlib.contextmanager
def delayed(round_trip_seconds):
    """Adds a round-trip time between hosts in different zones."""
    with open("/dev/net/tun", "r+b", buffering=0) as device:
        fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", b"delay", IFF_TUN | IFF_NO_PI))
        holder = multiprocessing.get_context("fork").Process(target=hold_packets, args=(device, round_trip_seconds / 2), daemon=True)
        holder.start()
        ip("link set delay up", "route add default dev delay table 100", f"rule add {DELAY_RULE}")
        try:
            yield
        finally:
            ip(f"rule del {DELAY_RULE}")
            holder.kill()
            holder.join()
