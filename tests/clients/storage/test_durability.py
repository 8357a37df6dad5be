"""Runs short fault-injection tests on real nodes under load.

`estafette-chaos` injects the faults and compares the acknowledged operations with the stored state.
The long form is `estafette-chaos run --rounds 100`.
"""

import collections
import errno
import itertools
import json
import os
import shutil
import signal
import smtplib
import subprocess
import threading
import time
import urllib.error
import urllib.request

import pytest

from conftest import PROGRAM, Server, beside, needs
from mail import bodies, imap, lmtp, without_added

SECONDS_MAX = 240
# The time by which service must have returned during a fault. It only bounds the wait.
ALLOWANCE_SECONDS = 90

pytestmark = [pytest.mark.tier("full", "any_driver", "slow"), needs("estafette-chaos", "gcc", "mount", "umount")]


def chaos(folder, faults, rounds, *options, sessions=8):
    """Runs the given number of rounds. Returns the report and the exit status."""
    command = [beside("estafette-chaos", "ESTAFETTE_CHAOS"), "run", "--program", PROGRAM, "--faults", ",".join(faults), "--rounds", str(rounds),
               "--accounts", "6", "--sessions", str(sessions), "--load-ms-max", "500", "--folder", str(folder / "chaos"),
               "--allowance", str(ALLOWANCE_SECONDS), "--json", *options]
    done = subprocess.run(command, capture_output=True, text=True, timeout=SECONDS_MAX)
    assert done.stdout, done.stderr
    return json.loads(done.stdout), done.returncode


def run(folder, faults, rounds, *options, **load):
    """Runs the given number of rounds, asserts that the oracle passes, and returns the report."""
    report, status = chaos(folder, faults, rounds, *options, **load)
    assert report["findings"] == [], json.dumps([report["seed"], report["failed_round"], report["findings"][:5], report["folder"]])
    assert status == 0 and report["holds"]
    assert report["rounds"] == rounds
    shutil.rmtree(folder / "chaos")
    skipped = {fault["why_skipped"] for fault in report["faults"].values() if fault["skipped"]}
    if skipped and all(fault["skipped"] == fault["rounds"] for fault in report["faults"].values()):
        pytest.skip("; ".join(skipped))
    assert report["reported"]["acknowledged"] > 0, "nothing was delivered, so nothing was shown"
    return report


def test_killed_at_random_moments(tmp_path):
    report = run(tmp_path, ["kill"], 5, "--outbound")
    assert report["outbound"]["relayed"] > 0
    assert report["compared"]["acknowledged"] > 0
    assert report["check"] == "clean"


def test_stopped_and_paused_under_load(tmp_path):
    outbound = run(tmp_path, ["term", "pause"], 4, "--outbound")["outbound"]
    assert outbound["relayed"] > 0 and outbound["bounced"] > 0
    assert outbound["duplicates"] == 0, "only a crash may repeat a delivery"


def test_the_tail_of_the_log_is_cut_off_or_a_bit_in_it_flipped(tmp_path):
    """The server either refuses to start with a clear error, or has lost no acknowledged write."""
    report = run(tmp_path, ["cut-wal", "flip-wal"], 6)
    tried = sum(fault["refused_starts"] + fault["accepted_starts"] for fault in report["faults"].values())
    assert tried > 0


def test_flipped_bits_in_tables_and_blobs_are_reported(tmp_path):
    """A read returns an error or the correct bytes. `check` finds the unreadable data."""
    run(tmp_path, ["flip-sst", "flip-blob"], 4)


def test_a_disk_that_fills_up(tmp_path):
    """The disk fills suddenly at a random time, completely in half of the cases. No restart is
    needed.
    """
    report = run(tmp_path, ["disk-full"], 3)
    assert report["faults"]["disk-full"]["service_restarts"] == 0


@pytest.fixture
def small_disk(tmp_path):
    """A file system of its own, in memory."""
    folder = tmp_path / "disk"
    folder.mkdir()
    if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=464m", "tmpfs", folder], capture_output=True).returncode:
        pytest.skip("mounting a tmpfs needs root")
    yield folder
    subprocess.run(["umount", "--lazy", folder], check=True)


class Load:
    """Delivers over LMTP until it is told to stop, from several connections."""

    def __init__(self, node, recipients, connections=6):
        self.node, self.recipients, self.acknowledged, self.refused = node, recipients, [], []
        self.stopping, self.next = threading.Event(), itertools.count()
        self.threads = [threading.Thread(target=self.deliver, daemon=True) for _ in range(connections)]
        for thread in self.threads:
            thread.start()

    def deliver(self):
        client = lmtp(self.node)
        while not self.stopping.is_set():
            number = next(self.next)
            recipient = self.recipients[number % len(self.recipients)]
            message = f"Subject: {number}\r\n\r\n".encode() + f"line of {number}\r\n".encode() * 2000
            try:
                client.sendmail("sender@example.org", [recipient], message)
                self.acknowledged.append((recipient, message))
            except smtplib.SMTPResponseException as refusal:
                self.refused.append((refusal.smtp_code, number))
                time.sleep(0.01)
            except smtplib.SMTPRecipientsRefused as refusal:
                self.refused.append((refusal.recipients[recipient][0], number))
                time.sleep(0.01)

    def stop(self):
        self.stopping.set()
        for thread in self.threads:
            thread.join(60)
            assert not thread.is_alive()


def ready(node):
    """Returns the status of the readiness endpoint and whether mail is accepted."""
    try:
        with urllib.request.urlopen("http://%s:%d/health/ready" % node.address("http"), timeout=10) as page:
            return page.status, json.load(page)["accepts_mail"]
    except urllib.error.HTTPError as error:
        return error.code, json.load(error)["accepts_mail"]


def until(what, happened, seconds=30):
    end = time.monotonic() + seconds
    while not happened():
        assert time.monotonic() < end, f"waited in vain: {what}"
        time.sleep(0.02)


def fill(folder, left=0):
    """Fills the disk except for the given number of bytes."""
    with open(folder / "filler", "wb") as filler:
        while (free := (disk := os.statvfs(folder)).f_bavail * disk.f_frsize - left) >= 4096:
            try:
                os.posix_fallocate(filler.fileno(), filler.seek(0, os.SEEK_END), free)
            except OSError as error:
                assert error.errno == errno.ENOSPC


def test_mail_is_removed_while_the_disk_is_full(small_disk, tmp_path):
    """EXPUNGE, DELETE and account removal work under load. Service resumes once space is free."""
    node = Server(small_disk, accounts=6, config="[storage]\nmin_free_space = '128MiB'\n")
    node.log_file = tmp_path / "log.txt"
    node.start()
    try:
        first, second, leaver, *others = node.accounts
        client = imap(node, first)
        assert client.create("Old")[0] == "OK"
        for _ in range(20):
            assert client.append("Old", None, None, b"Subject: old\r\n\r\nold\r\n")[0] == "OK"
        client.select("Old")
        client.store("1:5", "+FLAGS", r"(\Deleted)")
        with open(small_disk / "taken", "wb") as taken:
            os.posix_fallocate(taken.fileno(), 0, 100 << 20)
        load = Load(node, [account["address"] for account in [second, *others]])
        until("deliveries", lambda: len(load.acknowledged) > 100)
        # For the node the disk fills in an instant, however busy the machine is.
        node.process.send_signal(signal.SIGSTOP)
        try:
            fill(small_disk)
        finally:
            node.process.send_signal(signal.SIGCONT)
        seen = len(load.refused)
        until("452", lambda: len(load.refused) > seen + 20)
        status, gone = client.expunge()
        assert status == "OK" and len(gone) == 5
        client.close()
        assert client.delete("Old")[0] == "OK"
        node.command("account", "delete", leaver["username"], "--confirm", leaver["username"], "--purge")
        assert {code for code, _ in load.refused} == {452}
        before = len(load.acknowledged)
        status, answer = client.append("INBOX", None, None, b"Subject: new\r\n\r\nnew\r\n")
        assert status == "NO" and (b"[UNAVAILABLE]" in answer[0] or b"[OVERQUOTA]" in answer[0]), answer
        assert ready(node) == (200, False)
        # Reading goes on as well.
        assert client.select("INBOX")[0] == "OK"
        (small_disk / "filler").unlink()
        until("deliveries by itself", lambda: len(load.acknowledged) > before + 20)
        assert ready(node) == (200, True)
        load.stop()
        assert client.append("INBOX", None, None, b"Subject: new\r\n\r\nnew\r\n")[0] == "OK"
        client.logout()
        node.kill()
        node.start()
        for account in [second, *others]:
            client = imap(node, account)
            found = collections.Counter(without_added(message) for message in bodies(client))
            sent = collections.Counter(m for recipient, m in load.acknowledged if recipient == account["address"])
            assert found == sent
            client.logout()
        assert node.command("account", "show", leaver["username"], check=False).returncode != 0
    finally:
        node.stop()


def test_a_node_starts_on_a_full_disk(small_disk, tmp_path):
    node = Server(small_disk, accounts=2, config="[storage]\nmin_free_space = '128MiB'\n")
    node.log_file, node.ready_file = tmp_path / "log.txt", tmp_path / "ready.json"
    node.start()
    try:
        account = node.accounts[0]
        with lmtp(node) as client:
            client.sendmail("sender@example.org", [account["address"]], b"Subject: there\r\n\r\nthere\r\n")
        node.kill()
        fill(small_disk)
        node.start()
        assert ready(node) == (200, False)
        client = imap(node, account)
        assert len(bodies(client)) == 1
        client.select("INBOX")
        client.store("1", "+FLAGS", r"(\Deleted)")
        assert client.expunge()[0] == "OK"
        client.logout()
        (small_disk / "filler").unlink()
        until("service", lambda: ready(node) == (200, True))
    finally:
        node.stop()


def test_a_too_small_disk_reserve_is_refused(tmp_path):
    node = Server(tmp_path, config="[storage]\nmin_free_space = '1MiB'\n")
    with pytest.raises(RuntimeError, match=r"'storage\.min_free_space' must be at least 128MiB"):
        node.start()


def test_syncs_that_fail(tmp_path):
    report = run(tmp_path, ["sync-fails"], 2)
    assert report["faults"]["sync-fails"]["reported"]["deferred"] > 0, "the fault had no effect"


def test_power_loss(tmp_path):
    """Simulates power loss by discarding unsynced writes."""
    report = run(tmp_path, ["power-loss"], 2, "--outbound")
    assert report["faults"]["power-loss"]["unsynced_bytes"] > 0, "nothing was taken away, so nothing was shown"


def test_an_omitted_fsync_is_detected(tmp_path):
    report, status = chaos(tmp_path, ["power-loss"], 3, "--planted", "sync-left-out")
    assert status == 1 and not report["holds"] and report["findings"]


@pytest.mark.tier("full", "serial", "any_driver")
@pytest.mark.skipif(os.geteuid() != 0, reason="namespaces need root")
@needs("nft", "ip", "unshare", "nsenter", "mkfs.ext4")
def test_three_nodes(tmp_path):
    """Runs a cluster under overlapping faults. `estafette-chaos run` is the long form."""
    report, status = chaos(tmp_path, ["kill", "cut", "power-loss"], 3, "--nodes", "3", "--probed", "2", "--outbound")
    assert report["findings"] == [], (report["seed"], report["cluster"]["failed"], report["findings"][:5], report["folder"])
    assert status == 0 and report["holds"]
    assert report["reported"]["acknowledged"] > 0 and report["cluster"]["probes"] > 0
    assert [one["watched"] for one in report["cluster"]["rounds"]] == ["kill", "cut", "power-loss"]
    assert report["reported"]["resynced"] > 0
    assert report["outbound"]["relayed"] > 0 and report["outbound"]["bounced"] > 0
    shutil.rmtree(tmp_path / "chaos")


HALF_ALIVE = ["stalled-disk", "slow-disk", "all-disks-slow", "closed-port", "blocked-calls", "cut-link", "flap-link", "large-packets",
              "clock-ahead", "clock-behind", "rolling"]


@pytest.mark.tier("long", "serial", "any_driver")
@pytest.mark.skipif(os.geteuid() != 0, reason="namespaces need root")
@needs("nft", "ip", "unshare", "nsenter", "mkfs.ext4")
@pytest.mark.parametrize("nodes, fault", [(3, fault) for fault in HALF_ALIVE] + [(5, "cut-partial"), (5, "rolling")])
def test_ready_nodes_serve_during_a_fault(tmp_path, nodes, fault):
    report = run(tmp_path, [fault], 1, "--nodes", str(nodes), "--probed", "2", sessions=2)
    assert report["cluster"]["faults"][fault]["watched"] == 1


@pytest.mark.tier("long", "serial", "any_driver")
@pytest.mark.skipif(os.geteuid() != 0, reason="namespaces need root")
@needs("nft", "ip", "unshare", "nsenter", "mkfs.ext4")
def test_the_time_without_service_can_be_measured():
    command = [beside("estafette-chaos", "ESTAFETTE_CHAOS"), "failover", "--program", PROGRAM, "--faults", "kill", "--repeat", "1", "--json"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=SECONDS_MAX)
    assert done.returncode == 0, done.stdout + done.stderr
    [trial] = json.loads(done.stdout)["trials"]
    assert trial["outage_ms"] > 0 and trial["refused"] > 0, "the killed node was never missed"


@pytest.mark.tier("long", "serial", "any_driver")
@pytest.mark.skipif(os.geteuid() != 0, reason="namespaces need root")
@needs("nft", "ip", "unshare", "nsenter", "mkfs.ext4")
@pytest.mark.parametrize(("nodes", "fault"), [(3, "upgrade"), (3, "compact"), (3, "quorum-loss"), (3, "recover"), (3, "restore"), (5, "shard-loss")])
def test_faults_of_the_whole_cluster(tmp_path, nodes, fault):
    run(tmp_path, [fault], 1, "--nodes", str(nodes))


@pytest.mark.tier("full", "serial", "any_driver")
@pytest.mark.skipif(os.geteuid() != 0, reason="namespaces need root")
@needs("nft", "ip", "unshare", "nsenter", "mkfs.ext4")
def test_a_node_starts_from_an_old_copy_of_its_disk(tmp_path):
    run(tmp_path, ["rollback"], 1, "--nodes", "3", "--probed", "2")


@pytest.mark.tier("full", "serial", "any_driver")
@pytest.mark.skipif(os.geteuid() != 0, reason="namespaces need root")
@needs("nft", "ip", "unshare", "nsenter", "mkfs.ext4")
@pytest.mark.parametrize("nodes, faults", [(1, "errors stalls"), (1, "missing damaged"), (3, "crash")])
def test_faults_of_the_cold_tier(tmp_path, nodes, faults):
    faults = [f"cold-{fault}" for fault in faults.split()]
    report = run(tmp_path, faults, len(faults), "--cold-tier", "--nodes", str(nodes), "--probed", "1", sessions=1)
    events = report["cluster"]["cold_events"]
    assert events and all(events.values()), f"a fault was not exercised: {events}"
