"""Tests `estafette queue`: selecting messages over all shards, and acting on them."""

import re
from concurrent.futures import ThreadPoolExecutor

import pytest

import api
import mail
from nodes import Server
from test_limits import NUMBERS, new_account, reached, refused, run, text
from test_relay import Relay

pytestmark = pytest.mark.tier("default", "three_nodes", "any_driver")

LATER = "452 4.2.2 Mailbox full"


@pytest.fixture(scope="module")
def relay():
    made = Relay()
    yield made
    made.close()


@pytest.fixture(scope="module")
def server(tmp_path_factory, relay):
    config = f'[relay]\nhost = "127.0.0.1:{relay.port}"\n[queue]\nmin_backoff = "1h"\n'
    made = Server(tmp_path_factory.mktemp("queue"), config=config, accounts=3, shards=3).start()
    yield made
    made.stop()


def entries(server, query):
    return api.local(server, "GET", f"/api/v1/queue?{query}")[1]["items"]


def defer(server, relay, account, *to):
    """Submits a message that the relay defers once, and returns the queue ID of the 250 reply."""
    relay.answers.update({address: [LATER] for address in to})
    with mail.submission(server, account) as client:
        client.mail(account["address"])
        assert [client.rcpt(address)[0] for address in to] == [250] * len(to)
        queue_id = re.search(rb"[0-9a-f]{32}", client.data(text())[1])[0].decode()
    mail.wait_for(lambda: all(recipient["last_reply"] for recipient in entries(server, f"id={queue_id}")[0]["recipients"]),
                  "the deferral")
    return queue_id


def domain():
    return f"site{next(NUMBERS)}.test"


def test_a_message_is_shown_held_and_released_by_its_queue_id(server, relay):
    to = f"ann@{domain()}"
    queue_id = defer(server, relay, server.accounts[0], to)
    for node in server.nodes:
        shown = node.command("queue", "show", queue_id).stdout
        assert re.search(rf"{to} +waiting .* quota +{LATER}", shown), shown
        assert f"RCPT TO:<{to}>" in shown and server.accounts[0]["username"] in shown
    assert server.command("queue", "hold", queue_id, "--reason", "ticket 7").stdout == "1 message held\n"
    entry = run(server, "queue", "show", queue_id)
    assert entry["hold"]["reason"] == "ticket 7" and run(server, "queue", "show", entry["id"]) == entry
    assert "1 skipped (held" in server.command("queue", "retry", queue_id).stdout
    assert run(server, "status")["queue_held"] == 1 and to not in reached(relay)
    assert run(server, "queue", "release", entry["id"])["changed"] == 1
    mail.wait_for(lambda: to in reached(relay) and not entries(server, f"id={queue_id}"), "delivery")
    assert "does not exist" in refused(server, "queue", "hold", queue_id)


def test_conditions_select_over_all_shards(server, relay):
    site, other = domain(), domain()
    for number, account in enumerate(server.accounts):
        defer(server, relay, account, f"to{number}@{site}")
    defer(server, relay, server.accounts[0], f"to@{other}")
    listed = run(server, "queue", "list", "--destination", site.upper())
    assert len(listed) == 3 and len({entry["id"].split("-")[0] for entry in listed}) > 1
    assert "3 messages, 0 held" in server.command("queue", "list", "--destination", site).stdout
    first, after = server.accounts[0], ""
    for expected in listed:
        (entry,) = entries(server, f"destination={site}&limit=1{after}")
        assert entry == expected
        after = f"&after={entry['id']}"
    rest = {"action": "retry", "destination": site, "dry_run": True, "after": listed[0]["id"]}
    assert api.local(server, "POST", "/api/v1/queue/actions", rest)[1]["matched"] == 2
    for condition in (("--account", first["username"]), ("--sender", first["address"])):
        assert run(server, "queue", "hold", *condition, "--destination", site, "--dry-run")["matched"] == 1
    assert run(server, "queue", "list", "--sender", "<>", "--destination", site) == []
    assert run(server, "queue", "retry", "--sender", server.domain, "--destination", site)["changed"] == 3
    mail.wait_for(lambda: not entries(server, f"destination={site}"), "delivery")
    assert len(entries(server, f"destination={other}")) == 1


def test_a_destination_is_rerouted_bounced_or_deleted_without_the_other_recipients(server, relay):
    account, backup = new_account(server, server.domain), Relay()
    moved, bounced, deleted, kept = sites = [domain() for _ in range(4)]
    queue_id = defer(server, relay, account, *(f"to@{site}" for site in sites))
    assert run(server, "queue", "reroute", "--destination", moved, "--to", f"127.0.0.1:{backup.port}")["changed"] == 1
    mail.wait_for(lambda: reached(backup) == {f"to@{moved}"}, "the other route")
    backup.close()
    assert "1 message would be deleted; confirm with --yes" in refused(server, "queue", "delete", "--destination", deleted)
    assert entries(server, f"destination={deleted}")
    assert run(server, "queue", "delete", "--destination", deleted, "--yes")["changed"] == 1
    run(server, "queue", "bounce", "--destination", bounced, "--reason", "The domain has closed", "--yes")
    (dsn,) = mail.wait_for(lambda: mail.bodies(mail.imap(server, account)), "the DSN")
    assert re.findall(rb"Final-Recipient: rfc822; ?(\S+)", dsn) == [f"to@{bounced}".encode()]
    assert b"The domain has closed" in dsn
    mail.wait_for(lambda: [recipient["state"] for recipient in run(server, "queue", "show", queue_id)["recipients"]]
                  == ["relayed", "failed", "failed", "waiting"], "the states")
    run(server, "queue", "retry", queue_id)
    mail.wait_for(lambda: not entries(server, f"id={queue_id}"), "delivery")
    assert [site for site in sites if f"to@{site}" in reached(relay)] == [kept]


def test_mistakes_are_explained_and_change_nothing(server, relay):
    queue_id = defer(server, relay, server.accounts[1], f"to@{domain()}")
    for arguments, explanation in [
        (("delete", "--yes"), "--all"),
        (("hold",), "--sender"),
        (("delete", "--all"), "confirm with --yes"),
        (("delete", "--sender", "", "--yes"), "neither an address nor a domain"),
        (("delete", "--account", "nobody@demo.test", "--yes"), "no such account"),
        (("bounce", "--destination", "to@elsewhere.test", "--yes"), "needs a domain"),
        (("bounce", queue_id, "--reason", "two\nlines"), "printable ASCII"),
        (("reroute", queue_id, "--to", "host:port"), "not a host name"),
        (("show", "12345"), "32 digits"),
    ]:
        assert explanation in refused(server, "queue", *arguments), arguments
    assert api.local(server, "POST", "/api/v1/queue/actions", {"action": "delete"})[0] == 422
    login = server.accounts[0]["username"], server.accounts[0]["password"]
    assert api.network(server, login, "POST", "/api/v1/queue/actions", {"action": "delete", "all": True})[0] == 403
    assert run(server, "queue", "delete", queue_id)["changed"] == 1


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_a_queue_of_several_pages_is_listed_and_changed(server):
    account, count = new_account(server, server.domain), 1050
    run(server, "sender", "hold", account["address"])

    def submit(_):
        with mail.submission(server, account) as client:
            for _ in range(50):
                client.sendmail(account["address"], ["many@elsewhere.test"], text())

    with ThreadPoolExecutor(count // 50) as pool:
        list(pool.map(submit, range(count // 50)))
    selection = "--account", account["address"]
    assert len({entry["id"] for entry in run(server, "queue", "list", *selection)}) == count
    assert run(server, "queue", "delete", *selection, "--yes")["changed"] == count
    assert run(server, "queue", "list", *selection) == []
