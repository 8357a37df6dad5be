"""Tests that no search, count or cursor of the API depends on what the caller may not see."""

import pytest

import mail
from clustered import text
from nodes import Server
from tenants import Tenant, call, console

pytestmark = pytest.mark.tier("default", "any_nodes", "any_driver")


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    made = Server(tmp_path_factory.mktemp("visibility"), accounts=1, shards=1).start()
    yield made
    made.stop()


def send(server, subject, *addresses):
    with mail.smtp(server) as client:
        client.sendmail("a@elsewhere.test", addresses, text(subject))
    for node in server.nodes:
        mail.wait_for(lambda: console(node, "GET", f"/traces?search={subject}")["items"], "the trace")


def get(server, caller, path):
    status, response = call(server, caller, "GET", path)
    assert status == 200, response
    return response


def test_a_trace_search_matches_only_visible_recipients(server):
    ours, theirs = Tenant(server), Tenant(server)
    hidden = theirs.create("blind.copy")
    send(server, "shared", ours.ann["address"], ours.bob["address"], hidden["address"])
    nothing = {"items": [], "more": False, "next": None}
    for caller, search in [(ours.ann, "blind.co"), (ours.ann, "bob@"), (ours.admin, "blind.co"), (ours.admin, theirs.name)]:
        assert get(server, caller, f"/traces?search={search}") == nothing
    for caller, search, visible in [
        (ours.ann, "ann@", [ours.ann]), (ours.admin, "bob@", [ours.ann, ours.bob]), (hidden, "blind.co", [hidden]),
    ]:
        [trace] = get(server, caller, f"/traces?search={search}")["items"]
        assert sorted(one["address"] for one in trace["recipients"]) == [account["address"] for account in visible]


def test_trace_pages_reveal_no_other_mail(server):
    ours, theirs = Tenant(server), Tenant(server)
    for number, account in enumerate((theirs.ann, ours.ann, theirs.ann, ours.ann)):
        send(server, f"paged{number}", account["address"])
    first = get(server, ours.ann, "/traces?limit=1")
    assert not any(trace["id"] in first["next"] for trace in get(server, theirs.ann, "/traces")["items"])
    second = get(server, ours.ann, f"/traces?limit=1&from={first['next']}")
    assert [trace["subject"] for trace in first["items"] + second["items"]] == ["paged3", "paged1"]
    assert (first["more"], second["more"]) == (True, False)


def test_the_new_holder_of_an_address_sees_no_earlier_traces(server):
    tenant = Tenant(server)
    send(server, "for-the-first-ann", tenant.ann["address"])
    send(server, "for-the-first-bob", tenant.bob["address"])
    for account in (tenant.ann, tenant.bob):
        console(server, "DELETE", f"/accounts/{account['username']}?confirm={account['username']}")
    assert get(server, tenant.create("ann"), "/traces")["items"] == []
    carol, dave = tenant.create("carol"), tenant.create("dave")
    console(server, "PUT", f"/accounts/{carol['username']}/addresses/sales")
    send(server, "for-carol", f"sales@{tenant.name}")
    console(server, "DELETE", f"/accounts/{carol['username']}/addresses/sales")
    console(server, "PUT", f"/accounts/{dave['username']}/addresses/sales")
    assert get(server, dave, "/traces")["items"] == []


def test_plans_count_only_visible_domains(server):
    ours, _ = Tenant(server), Tenant(server)
    assert console(server, "GET", "/plans/large")["domains"] >= 2
    assert get(server, ours.admin, "/plans/large")["domains"] == 1
    assert [(plan["name"], plan["domains"]) for plan in get(server, ours.admin, "/plans")["items"]] == [("large", 1)]
    assert call(server, ours.admin, "GET", "/plans/simple")[0] == 404


def test_lists_are_the_same_whether_or_not_a_hidden_entry_matches(server):
    ours, theirs = Tenant(server), Tenant(server)
    hidden = theirs.create("present")
    console(server, "POST", "/aliases", {"address": f"present.too@{theirs.name}", "destinations": [hidden["username"]]})
    for caller in (ours.ann, ours.admin):
        for path, present, absent in [
            ("/accounts?limit=1&search={}", "present", "absent"),
            ("/accounts?limit=1&search={}", hidden["address"], "absent@nowhere.test"),
            ("/accounts?domain={}", theirs.name, "nowhere.test"),
            ("/accounts/{}/quarantine", hidden["username"], "absent0001"),
            ("/domains?limit=1&search={}", theirs.name, "nowhere.test"),
            (f"/aliases?domain={ours.name}&search={{}}", "present", "absent"),
            ("/aliases?domain={}&search=present", theirs.name, "nowhere.test"),
            ("/audit?domain={}", theirs.name, "nowhere.test"),
        ]:
            assert call(server, caller, "GET", path.format(present)) == call(server, caller, "GET", path.format(absent)), path
        for path in ("/queue?search=present", "/audit", "/status", "/operators"):
            assert call(server, caller, "GET", path)[0] == 403, path
