"""Tests that a single node destroys nothing after a jump of its clock, until the time is confirmed."""

import base64
import hmac
import pathlib
import time

import pytest

import mail
from api import metrics, network
from clock import Clock, check, clock_of, delete_account, deleted_accounts, is_now, received_ms
from clustered import deliver, text
from conftest import needs
from mail import wait_for
from nodes import Node, free_port
from tenants import Tenant, console
from test_limits import send as submit
from test_limits import strangers, wait_held
from test_message_log import search
from test_relay import queued, send, settings
from test_srs import refusal, srs
from test_store import MIB, attachment, blob_bytes, compact, erase_inbox

pytestmark = pytest.mark.tier("full", "any_driver")

# Several runs of the jobs that purge and expire.
PURGE_SECONDS = 7
CONFIG = """
[filter]
junk_retention = "3d"
[limits]
hijack_new_recipients = 2
[storage]
history_retention = "1s"
"""


@pytest.fixture
def node(tmp_path):
    clock = Clock(tmp_path)
    made = Node(tmp_path, config=settings(free_port("127.0.0.1")) + CONFIG, environment=clock.environment).start()
    made.clock = clock
    yield made
    made.stop()


def junk(node, account):
    return mail.bodies(mail.imap(node, account), "Junk")


def audit_actions(node):
    return [entry["action"] for entry in console(node, "GET", "/audit")["items"]]


def pretend_reboot(node):
    boot = pathlib.Path("/proc/sys/kernel/random/boot_id").read_bytes().strip()
    record = node.data / "store/clock"
    assert boot in record.read_bytes()
    record.write_bytes(record.read_bytes().replace(boot, b"0" * len(boot)))


@needs("gcc")
def test_nothing_is_destroyed_until_an_operator_confirms_the_time(node):
    account, name = node.accounts[1], node.accounts[2]["username"]
    delete_account(node, name)
    mail.imap(node, account).append("Junk", None, None, text("spam"))
    send(node, ["far@elsewhere.test"])
    node.clock.ahead(10)
    attempts = queued(node)[0]["attempts"]
    time.sleep(PURGE_SECONDS)
    wait_for(lambda: queued(node)[0]["attempts"] > attempts, "that the queue goes on trying")
    assert deleted_accounts(node) == [name] and len(junk(node, account)) == 1
    assert check(node, "clocks")["names"] == ["1"] and metrics(node)["estafette_clock_in_doubt"] == 1
    assert network(node, None, "GET", "/health/ready")[0] == 200

    node.stop()
    node.start()
    assert clock_of(node)["state"] == "jumped"
    assert "confirmed" in node.command("cluster", "time", "confirm").stdout
    wait_for(lambda: deleted_accounts(node) == [], "the purge")
    wait_for(lambda: queued(node) == [], "the bounce")
    assert check(node, "clocks")["status"] == "passed"


@needs("gcc")
def test_an_hourly_expiry_follows_the_confirmation_at_once(node):
    account = node.accounts[1]
    mail.imap(node, account).append("Junk", None, None, text("spam"))
    node.clock.ahead(10)
    time.sleep(PURGE_SECONDS)
    assert len(junk(node, account)) == 1
    node.command("cluster", "time", "confirm")
    wait_for(lambda: junk(node, account) == [], "the expiry of Junk")


@needs("gcc")
def test_a_brief_jump_leaves_no_trace_but_credentials_expire(node):
    account = node.accounts[1]
    body = {"name": "brief", "account": Tenant(node).admin["username"], "expires_ms": round(time.time() + 86400) * 1000}
    made = console(node, "POST", "/api-tokens", body)

    def is_valid():
        return network(node, None, "GET", "/api/v1/domains", headers={"authorization": f"Bearer {made['secret']}"})[0] == 200

    assert is_valid()
    node.clock.ahead(400)
    assert not is_valid()
    deliver(node, account, text("during"))
    node.clock.ahead(0)
    assert clock_of(node)["state"] == "confirmed"
    deliver(node, account, text("after"))
    assert all(map(is_now, received_ms(node, account)))
    assert check(node, "log-times")["status"] == "passed"


@needs("gcc")
@pytest.mark.parametrize(("days", "reboots", "state"), [(0, False, "confirmed"), (0.5, False, "jumped"), (0.5, True, "confirmed")])
def test_downtime_is_told_from_a_jump(node, days, reboots, state):
    wait_for((node.data / "store/clock").exists, "the record of the time")
    node.stop()
    if reboots:
        pretend_reboot(node)
    node.clock.ahead(days)
    assert clock_of(node.start())["state"] == state


@needs("gcc")
def test_entries_with_an_unconfirmed_time_expire_nothing(node):
    """After a reboot, the node must stamp entries with its clock, because it may have been down for so long."""
    delete_account(node, node.accounts[1]["username"])
    before = audit_actions(node)
    node.stop()
    pretend_reboot(node)
    node.clock.ahead(500)
    node.start()
    delete_account(node, node.accounts[2]["username"])
    node.clock.ahead(0)
    assert clock_of(node)["state"] == "confirmed" and "control" in check(node, "log-times")["names"]
    # The time of the group is still ahead.
    delete_account(node, node.accounts[3]["username"])
    node.command("cluster", "time", "repair", "control")
    assert audit_actions(node)[-len(before):] == before and len(deleted_accounts(node)) == 3


@needs("gcc")
def test_aliases_traces_held_mail_and_content_wait_for_the_confirmation(node):
    tenant = Tenant(node)
    aliases = f"/accounts/{tenant.ann['username']}/disposable-aliases"
    console(node, "POST", aliases, {"expires_ms": round(time.time() + 86400) * 1000})
    deliver(node, tenant.bob, attachment(1, 4 * MIB))
    erase_inbox(node, tenant.bob)
    submit(node, tenant.ann, strangers(3))
    wait_held(node, tenant.ann, 1)
    trace = wait_for(lambda: search(node, f"search={tenant.bob['address']}"), "the trace")[0]["id"]
    # The history expires, and the grace period of the content begins.
    time.sleep(1)
    compact(node)

    def survivors():
        compact(node)
        return {
            "alias": not console(node, "GET", aliases)["items"][0]["expired"],
            "held mail": any(entry["hold"] for entry in queued(node)),
            "content": blob_bytes(node) > 3 * MIB,
        }

    def run_jobs():
        # After a start, every job is due at once.
        node.stop()
        node.clock.ahead(40)
        node.start()
        time.sleep(PURGE_SECONDS)

    def trace_is_kept():
        # A search omits what is older than the retention, even while it is stored.
        node.clock.ahead(0)
        found = search(node, f"search={trace}")
        node.clock.ahead(40)
        return bool(found)

    run_jobs()
    assert all(survivors().values()), survivors()
    assert trace_is_kept()
    node.command("cluster", "time", "confirm")
    wait_for(lambda: not any(survivors().values()), "the expiry of everything")
    run_jobs()
    assert not trace_is_kept()


@needs("gcc")
def test_a_bounce_is_not_rejected_on_the_word_of_one_clock(node):
    day = int(time.time() // 86400)
    digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567"
    stamp = digits[day // 32 % 32] + digits[day % 32]
    digest = base64.b64encode(hmac.digest(b"known", f"{stamp}example.netann".lower().encode(), "sha1"))
    address = f"SRS0={digest[:4].decode()}={stamp}=example.net=ann@{node.domain}"
    srs(node, "import", "-", input="known\n")
    node.clock.ahead(30)
    assert refusal(node, address).startswith("450")
    node.clock.advance(30)
    assert "Expired SRS address" in refusal(node, address)
