"""Tests warnings: the owner's about the quota, and a domain's about full mailboxes and stuck mail."""

import pytest

import mail
from clock import Clock
from conftest import needs
from nodes import Server
from tenants import Tenant, console
from test_filter import await_directory
from test_notices import inbox
from test_relay import Relay, settings

QUOTA = 100_000
pytestmark = [pytest.mark.tier("full", "any_driver"), needs("gcc")]


@pytest.fixture(scope="module")
def clock(tmp_path_factory):
    return Clock(tmp_path_factory.mktemp("clock"))


@pytest.fixture(scope="module")
def server(tmp_path_factory, clock):
    relay = Relay({"slow@far.test": ["451 4.3.0 later"] * 10_000})
    made = Server(tmp_path_factory.mktemp("warnings"), accounts=1, shards=2, config=settings(relay.port),
                  environment=clock.environment).start()
    yield made
    made.stop()


def fill(server, percent, account):
    """Adds a little more than `percent` of the quota to the account."""
    with mail.lmtp(server.nodes[0]) as client:
        text = b"Subject: data\r\n\r\n" + (b"x" * 98 + b"\r\n") * (QUOTA * percent // 10_000)
        client.sendmail("a@example.org", [account["address"]], text)


def test_the_quota_warning_follows_the_nearest_policy(server):
    ours = Tenant(server)
    inherits, late, never, last = (ours.create(name, quota=QUOTA) for name in ("inherits", "late", "never", "last"))
    console(server, "PATCH", f"/domains/{ours.name}/filter", {"quota_warning_percent": 50})
    for account, percent in ((late, 95), (never, 0)):
        console(server, "PATCH", f"/accounts/{account['username']}/filter", {"quota_warning_percent": percent})
    await_directory(server)

    def warned(account):
        return [message for message in inbox(server, account) if message["Auto-Submitted"]]

    fill(server, 91, late)
    fill(server, 91, never)
    fill(server, 40, last)
    fill(server, 55, inherits)
    (warning,) = mail.wait_for(lambda: warned(inherits), "the warning at 55 %")
    assert "55" in warning["Subject"] + warning.get_content()
    assert warned(last) == []
    # This warning comes from a later check, so the earlier one has ended by then.
    fill(server, 15, last)
    (warning,) = mail.wait_for(lambda: warned(last), "the warning at 50 %")
    assert "55" in warning["Subject"] + warning.get_content()
    assert (warned(late), warned(never)) == ([], [])
    fill(server, 5, late)
    mail.wait_for(lambda: warned(late), "the warning at 95 %")


def test_a_domain_warns_of_nearly_full_mailboxes_and_stuck_mail(server, clock):
    ours, theirs = Tenant(server), Tenant(server)
    full, roomy = (ours.create(name, quota=QUOTA) for name in ("full", "roomy"))
    await_directory(server)
    fill(server, 92, full)
    fill(server, 80, roomy)

    def submit(account):
        with mail.submission(server, account) as client:
            client.sendmail(account["address"], ["slow@far.test"], f"From: <{account['address']}>\r\n\r\nHello\r\n")

    def warnings(tenant):
        found = console(server.nodes[0], "GET", f"/domains/{tenant.name}/warnings")
        return found["nearly_full"], found["stuck_messages"]

    submit(ours.ann)
    submit(ours.bob)
    clock.advance(2 / 24)
    submit(ours.ann)
    submit(theirs.ann)
    # This request measures the use of storage, which is otherwise sampled twice a minute.
    console(server.nodes[0], "GET", f"/domains/{ours.name}/usage")
    assert (warnings(ours), warnings(theirs)) == ((1, 2), (0, 0))
