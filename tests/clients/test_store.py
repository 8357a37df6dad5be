"""Tests that mail is recompressed without change, and that deleted mail frees its space."""

import base64
import json
import random
import re
import time
import urllib.request

import mail
from clustered import deliver, found, text
from mail import wait_for

# Garbage collection runs every 30 s, and the compaction of blob files follows.
RECLAIM_SECONDS_MAX = 150
# A dictionary is trained from this many messages on.
DICTIONARY_MESSAGES = 500
MIB = 1 << 20


def attachment(seed, size):
    content = base64.encodebytes(random.Random(seed).randbytes(size)).replace(b"\n", b"\r\n")
    return b"Content-Transfer-Encoding: base64\r\n" + text(f"file {seed}", content)


def blob_bytes(node):
    total = 0
    for path in (node.data / "store").rglob("*.blob"):
        try:
            total += path.stat().st_size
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


def test_recompressed_mail_is_unchanged_and_smaller(new_server, difficult_mail):
    node = new_server(accounts=2)
    account = node.accounts[1]
    client = mail.imap(node, account)
    for message in [path.read_bytes() for path in difficult_mail] + [attachment(0, 6 * MIB)]:
        client.append("INBOX", None, None, message)
    deliver(node, account, *(text(f"order {n}", b"Thank you for order %d.\r\n" % n * 9) for n in range(DICTIONARY_MESSAGES)))

    def everything():
        client = mail.imap(node, account)
        messages = mail.bodies(client)
        return messages, client.fetch("1:*", "(BODY.PEEK[]<1000000.200000> BODY.PEEK[1]<7.99>)"), client.search(None, "TEXT", '"order 77."')

    before = everything()
    assert compact(node)["recompressed_messages"] >= len(set(before[0]))
    assert "compression dictionary trained" in node.whole_log()
    assert 6 * MIB < blob_bytes(node) < 6.5 * MIB
    assert everything() == before and compact(node)["recompressed_messages"] == 0
    node.stop()
    node.command("check")
    node.start()
    assert everything() == before


def test_mail_is_recompressed_in_the_background(new_server):
    node = new_server(accounts=2, config="[storage]\nrecompress_after = '1s'\n")
    deliver(node, node.accounts[1], message := attachment(1, MIB))
    url = "http://%s:%d/metrics" % node.address("http")

    def stored():
        with urllib.request.urlopen(url) as page:
            return re.search(r'recompressed_bytes_total{form="stored"} ([1-9]\d*)', page.read().decode())

    assert int(wait_for(stored, "recompression")[1]) < 1.01 * MIB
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
