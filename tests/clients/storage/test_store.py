"""Tests that mail is packed without change, and that deleted mail frees its space."""

import base64
import json
import random
import time

import pytest

import mail
from clustered import deliver, found, text
from mail import wait_for
from store_files import content_files

pytestmark = pytest.mark.tier("full", "any_driver", "slow")

# Garbage collection runs every 30 s, and the space is freed a second later.
RECLAIM_SECONDS_MAX = 150
MIB = 1 << 20


def attachment(seed, size):
    content = base64.encodebytes(random.Random(seed).randbytes(size)).replace(b"\n", b"\r\n")
    return b"Content-Transfer-Encoding: base64\r\n" + text(f"file {seed}", content)


def blob_bytes(node):
    total = 0
    for path in content_files(node):
        try:
            total += path.stat().st_blocks * 512
        except FileNotFoundError:
            pass
    return total


def compact(node):
    return json.loads(node.command("store", "compact", "--json").stdout)


def erase_inbox(node, account):
    client = mail.imap(node, account)
    client.select("INBOX")
    client.store("1:*", "+FLAGS.SILENT", r"(\Deleted)")
    client.expunge()
    client.logout()


def test_packed_mail_is_unchanged_and_smaller(new_server, difficult_mail):
    node = new_server(accounts=2)
    account = node.accounts[1]
    client = mail.imap(node, account)
    for message in [path.read_bytes() for path in difficult_mail] + [attachment(0, 6 * MIB)]:
        client.append("INBOX", None, None, message)
    deliver(node, account, *(text(f"order {n}", b"Thank you for order %d.\r\n" % n * 9) for n in range(100)))

    def everything():
        client = mail.imap(node, account)
        messages = mail.bodies(client)
        return messages, client.fetch("1:*", "(BODY.PEEK[]<1000000.200000> BODY.PEEK[1]<7.99>)"), client.search(None, "TEXT", '"order 77."')

    before = everything()
    compact(node)
    assert 6 * MIB < blob_bytes(node) < 6.4 * MIB + sum(path.stat().st_size for path in difficult_mail)
    assert everything() == before
    node.stop()
    node.command("check")
    node.start()
    assert everything() == before


def test_mail_is_packed_before_it_is_written(new_server):
    node = new_server(accounts=2)
    deliver(node, node.accounts[1], message := attachment(1, 3 * MIB))
    written = blob_bytes(node) + sum(path.stat().st_size for path in (node.data / "store").rglob("*.log"))
    assert 3 * MIB < written < 3.3 * MIB
    node.kill()
    assert found(node.start(), node.accounts[1]) == [message]


def filled(new_server):
    """A node on which one of two accounts holds most of the mail."""
    node = new_server(accounts=3, config="[storage]\ngc_grace = '5s'\nhistory_retention = '1s'\n")
    deliver(node, node.accounts[1], *(attachment(seed, 2 * MIB) for seed in range(12)))
    deliver(node, node.accounts[2], attachment(99, MIB))
    compact(node)
    assert blob_bytes(node) > 24 * MIB
    return node


def test_store_compact_frees_the_space_of_deleted_mail(new_server):
    node = filled(new_server)
    erase_inbox(node, node.accounts[1])
    # The first run expires the history, and the second follows the grace period.
    time.sleep(1)
    compact(node)
    time.sleep(5)
    assert compact(node)["bytes_after"] < 4 * MIB
    assert found(node, node.accounts[2]) == [attachment(99, MIB)]


def test_deleted_mail_frees_its_space_without_new_mail(new_server):
    node = filled(new_server)
    name = node.accounts[1]["username"]
    node.command("account", "delete", name, "--confirm", name, "--purge")
    wait_for(lambda: time.sleep(1) or blob_bytes(node) < 4 * MIB, "free space", RECLAIM_SECONDS_MAX)
    assert found(node, node.accounts[2]) == [attachment(99, MIB)]
