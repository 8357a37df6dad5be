"""Tests the order and the cursors of the queue, the message log, the quarantine and the tickets."""

import pytest

import mail
from nodes import Server
from tenants import Tenant, call, console
from test_filter import CONFIG, await_directory, send
from test_filter_policies import SPAM
from test_limits import run
from test_queue_commands import defer, relay  # noqa: F401

pytestmark = pytest.mark.tier("full", "any_nodes", "any_driver")


@pytest.fixture(scope="module")
def server(tmp_path_factory, relay):
    config = f'[relay]\nhost = "127.0.0.1:{relay.port}"\n[queue]\nmin_backoff = "1h"\n'
    made = Server(tmp_path_factory.mktemp("orders"), config=config, accounts=3, shards=3).start()
    yield made
    made.stop()


@pytest.fixture(scope="module")
def queued(server, relay):
    """The queue IDs of six deferred messages in several shards, oldest first."""
    return [defer(server, relay, server.accounts[n % 3], f"to{n}@site{n % 2}.test") for n in range(6)]


def paged(server, path, cursor="after"):
    """Follows the cursor, two entries at a time."""
    items, after = [], ""
    for _ in range(20):
        page = console(server, "GET", f"{path}&limit=2{after}")
        assert len(page["items"]) <= 2
        items += page["items"]
        if not page["next"]:
            return items
        after = f"&{cursor}={page['next']}"
    raise AssertionError(f"{path} does not end")


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_the_queue_is_sorted_over_all_shards(server, queued):
    def ids(query):
        return [entry["queue_id"] for entry in paged(server, f"/queue?{query}")]

    assert ids("sort=arrival") == queued and ids("sort=arrival&order=desc") == queued[::-1]
    assert ids("sort=arrival&destination=site1.test") == queued[1::2]
    assert ids(f"sort=arrival&account={server.accounts[0]['address']}") == queued[::3]
    server.command("queue", "hold", queued[0])
    *due, held = paged(server, "/queue?sort=next_attempt")
    assert held["queue_id"] == queued[0] and len({entry["id"].split("-")[0] for entry in due}) > 1
    assert len(due) == 5 and [entry["next_ms"] for entry in due] == sorted(entry["next_ms"] for entry in due)
    assert run(server, "queue", "list", "--sort", "next_attempt", "--reverse") == [held, *due[::-1]]


def test_the_message_log_is_read_in_both_directions(server, queued):
    def ids(query):
        return [trace["id"] for trace in paged(server, f"/traces?recipient=@site&{query}", "from")]

    mail.wait_for(lambda: ids("order=desc") == queued[::-1], "the whole log")
    assert ids("order=asc") == queued
    assert run(server, "trace", "--recipient", "@site", "--reverse", "--limit", "1")["items"][0]["id"] == queued[0]


def test_a_quarantine_is_read_in_both_directions(new_server):
    server = new_server(accounts=1, shards=2, config=CONFIG.replace("bulk_recipients = 5", "bulk_recipients = 1000"))
    ours = Tenant(server)
    console(server, "PATCH", f"/domains/{ours.name}/filter", {"threshold": 3, "mode": "quarantine"})
    await_directory(server)
    for number in range(5):
        send(server, (ours.ann, ours.bob)[number % 2]["address"], str(number), SPAM)
    path = f"/domains/{ours.name}/quarantine"
    newest = paged(server, f"{path}?order=desc")
    assert sorted(item["subject"] for item in newest) == list("01234")
    assert [item["time_ms"] for item in newest] == sorted((item["time_ms"] for item in newest), reverse=True)
    assert paged(server, f"{path}?order=asc") == newest[::-1]
    listed = run(server, "filter", "quarantine", "list", ours.ann["address"], "--reverse")
    assert [item["subject"] for item in listed] == list("024")


def test_open_tickets_come_first(server):
    ours = Tenant(server)
    await_directory(server)
    path = f"/accounts/{ours.ann['username']}/tickets"
    bodies = [{"subject": subject, "category": "receiving", "text": "Help."} for subject in ("Red", "Blue", "Dark red", "Grey")]
    red, blue, dark, grey = [call(server, ours.ann, "POST", path, body)[1]["number"] for body in bodies]
    console(server, "POST", f"/tickets/{dark}/comments", {"action": "close"})

    def numbers(query):
        return [ticket["number"] for ticket in paged(server, f"/domains/{ours.name}/tickets?{query}")]

    assert numbers("search=") == [grey, blue, red, dark] == numbers("sort=open")[::-1]
    assert numbers("search=RED") == [red, dark] and numbers("search=e") == [grey, blue, red, dark]
    assert numbers("sort=subject") == [blue, dark, grey, red]
