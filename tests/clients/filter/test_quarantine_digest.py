"""Tests the daily digest of the quarantine."""

import itertools
import re
import time

import pytest

from api import metrics
from clock import Clock
from clustered import group_of, leader
from conftest import needs
from mail import wait_for
from nodes import Cluster
from tenants import Tenant, console, home
from test_filter import CONFIG, await_directory, send, until
from test_filter_policies import SPAM
from test_filter_settings import change
from test_notices import inbox

pytestmark = pytest.mark.tier("full", "any_driver")

DIGEST_SECONDS_MAX = 30
# How long a simulated hour lasts. Hourly jobs look at the clock every 5 seconds.
HOUR_SECONDS = 15


def customer(server):
    tenant = Tenant(server)
    change(server, f"/domains/{tenant.name}", threshold=3, mode="quarantine", quarantine_digest=True)
    return tenant


def digests(server, account, count):
    wait_for(lambda: len(inbox(server, account)) >= count, "the digest", DIGEST_SECONDS_MAX)
    return inbox(server, account)


@needs("gcc")
def test_a_digest_lists_only_new_mail_and_stays_in_the_inbox(new_server, tmp_path):
    clock = Clock(tmp_path)
    node = new_server(accounts=1, shards=1, config=CONFIG, environment=clock.environment)
    assert console(node, "GET", "/filter")["effective"]["quarantine_digest"] is False
    tenant = customer(node)
    ann, bob, carol, target = tenant.ann, tenant.bob, tenant.create("carol"), tenant.create("target")
    assert "false (account)" in node.command("filter", "policy", "--account", bob["address"], "--quarantine-digest", "false").stdout
    console(node, "PATCH", f"{home(carol)}/preferences", {"language": "fr"})
    for account in (ann, bob, carol):
        send(node, account["address"], "=?utf-8?q?First=0D=0Aoffer_https://evil.test/pay?=", SPAM)
    console(node, "PUT", f"{home(ann)}/forward", {"to": [target["address"]], "keep_copy": True})
    await_directory(node)
    clock.advance(1)
    (digest,) = digests(node, ann, 1)
    text = digest.get_content()
    assert (digest.get_content_type(), digest["Auto-Submitted"]) == ("text/plain", "auto-generated")
    assert "shop[@]sender[.]test" in text and "Reason: spam" in text
    assert re.search(r"^Subject: First ?offer https\[:\]//evil\[\.\]test/pay\s*$", text, re.M), text
    (link,) = re.findall(r"https?://\S+", text)
    assert link.endswith(f"{home(ann)}/quarantine")
    assert "quarantaine" in digests(node, carol, 1)[0]["Subject"]

    send(node, carol["address"], "Second offer", SPAM)
    clock.advance(2)
    text = digests(node, carol, 2)[1].get_content()
    assert "Second offer" in text and "First" not in text
    assert [len(inbox(node, account)) for account in (ann, bob, carol, target)] == [1, 0, 2, 0]


@pytest.mark.tier("full", "cluster")
@needs("gcc")
def test_a_new_leader_repeats_no_digest(tmp_path):
    clock = Clock(tmp_path)
    cluster = Cluster(tmp_path, nodes=3, accounts=1, shards=1, config=CONFIG, environment=clock.environment).start()
    try:
        ann = customer(cluster).ann
        await_directory(cluster)
        send(cluster, ann["address"], "Offer", SPAM)
        # The hours from shortly after 06:00 UTC, which all belong to the same day of digests.
        days, hours = 1 - (time.time() / 86400 - 0.25) % 1 + 0.001, iter(range(4))

        def pass_hours_until(look):
            """A node that has just become the leader first runs the job when the next hour begins."""
            for hour in itertools.islice(hours, 2):
                clock.advance(days + hour / 24)
                if until(look, HOUR_SECONDS):
                    return True
            return False

        assert pass_hours_until(lambda: inbox(cluster, ann)), "no digest arrived"
        first = leader(cluster, group_of(cluster, ann))
        first.kill()
        others = [node for node in cluster.nodes if node is not first]
        wait_for(lambda: leader(cluster, group_of(others[0], ann)) is not first, "a new leader", DIGEST_SECONDS_MAX)
        def is_repeated():
            return any(metrics(node)["estafette_quarantine_digests_total"] for node in others)
        assert pass_hours_until(is_repeated), "the new leader did not repeat the day"
        assert len(inbox(others[0], ann)) == 1
    finally:
        cluster.stop()
