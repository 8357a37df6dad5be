"""Tests a customer's budget of bytes in the directory, the limit on messages, and the cost of a change."""

import contextlib
import json
import os
import smtplib

import pytest
from sievelib.managesieve import Client

import mail
from api import metrics
from jmap import Jmap
from nodes import PROGRAM, Node, Server
from stalls import no_stall
from tenants import Tenant, call, console, home

pytestmark = pytest.mark.tier("default", "any_nodes", "any_driver")

LONG_DOMAIN = ".".join(["d" * 59] * 3) + ".example"


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    made = Server(tmp_path_factory.mktemp("customer-budgets"), accounts=1).start()
    yield made
    made.stop()


@pytest.fixture
def tenant(server):
    return Tenant(server)


def addresses(count, first=0):
    return [f"{number:060}@{LONG_DOMAIN}" for number in range(first, first + count)]


def customer(server, name):
    return json.loads(server.command("customer", "show", name, "--json").stdout)


def code(server, account, method, path, body=None):
    status, response = call(server, account, method, path, body)
    return status if status < 400 else response["code"]


@pytest.mark.tier("full", "any_nodes", "any_driver")
def test_the_smallest_plan_cannot_fill_the_memory_with_aliases(server):
    admin = console(server, "POST", "/domains", {"name": "small.test", "plan": "simple"})["administrator"]
    for number in range(300):
        status, response = call(server, admin, "POST", "/aliases", {"address": f"a{number}@small.test", "destinations": addresses(1000)})
        if status != 201:
            break
    assert (status, response.get("code")) == (422, "directory-budget") and "directory budget" in response["message"]
    usage = customer(server, "small.test")["directory_bytes"]
    assert 16_000_000 < usage["used"] <= usage["allowed"] == (16 << 20) + (256 << 10)


def test_a_customer_over_its_budget_loses_nothing_and_only_cannot_add(server, tenant, monkeypatch):
    ann, policy = tenant.ann, home(tenant.ann) + "/filter"
    assert code(server, ann, "PATCH", policy, {"deny": addresses(100)}) == 200
    assert code(server, tenant.admin, "PUT", f"/customers/{tenant.name}/budgets", {}) == "not-allowed"
    server.command("customer", "budgets", tenant.name, "--directory", "10K")
    shown = call(server, tenant.admin, "GET", f"/customers/{tenant.name}")[1]
    assert shown["directory_bytes"]["left"] == 0 and shown["largest_account"]["username"] == ann["username"]

    assert code(server, ann, "PATCH", policy, {"allow": ["one@more.example"]}) == "directory-budget"
    assert "directory budget" in server.command("account", "create", f"new@{tenant.name}", check=False).stderr
    monkeypatch.setenv("SSL_CERT_FILE", server.ca)
    sieve = Client(*server.address("managesieve"), srvhostname="localhost", timeout=30)
    assert sieve.connect(ann["username"], ann["password"], starttls=True, authmech="PLAIN")
    assert not sieve.putscript("more", "keep;") and b"directory budget" in sieve.errmsg
    with mail.imap(server, ann) as client:
        status, (text,) = client.setacl("INBOX", tenant.bob["address"], "lr")
        assert status == "NO" and b"directory budget" in text
    refused = Jmap(server, ann)("VacationResponse/set", update={"singleton": {"isEnabled": True, "textBody": "Away"}})
    assert refused["notUpdated"]["singleton"]["type"] == "overQuota"

    status, kept = call(server, ann, "PATCH", policy, {"threshold": 7, "unlist": addresses(1)})
    assert status == 200 and kept["deny"] == addresses(99, first=1)
    server.command("account", "take-back", ann["username"], "--yes")
    assert code(server, tenant.admin, "DELETE", f"{home(tenant.bob)}?confirm={tenant.bob['username']}") == 200
    server.command("customer", "budgets", tenant.name, "--directory", "default")
    server.command("account", "create", f"new@{tenant.name}")


def test_messages_are_limited_in_number(server, tenant):
    ann = tenant.ann
    assert console(server, "GET", home(ann) + "/mailboxes")["max_messages"] == 10_000 + (3 << 30) // 4096
    server.command("customer", "budgets", tenant.name, "--messages", "8")
    with mail.imap(server, ann) as client:
        client.append("INBOX", None, None, b"x")
        client.select()
        for _ in range(3):
            assert client.copy("1:*", "INBOX")[0] == "OK"
        for status, (text,) in (client.copy("1", "INBOX"), client.append("INBOX", None, None, b"x")):
            assert status == "NO" and b"[OVERQUOTA]" in text and b"number of messages" in text
        assert b"MESSAGE 8 8" in client.getquota('""')[1][0]
        jmap = Jmap(server, ann)
        refused = jmap("Email/set", create={"new": {"mailboxIds": {jmap.mailbox("drafts"): True}, "subject": "s"}})
        assert refused["notCreated"]["new"]["type"] == "overQuota"
        with mail.lmtp(server) as lmtp, pytest.raises(smtplib.SMTPRecipientsRefused) as deferred:
            lmtp.sendmail("a@remote.example", [ann["address"]], "Subject: s\r\n\r\ntext\r\n")
        assert deferred.value.recipients[ann["address"]][0] == 452

        # A full account can move its mail, and can delete it by way of Trash.
        assert client.uid("MOVE", "8", "Sent")[0] == "OK"
        assert client.copy("1:2", "Trash")[0] == "OK"
        client.store("1:7", "+FLAGS", r"(\Deleted)")
        client.expunge()
        assert client.append("INBOX", None, None, b"x")[0] == "OK"


def lift_quota(server, tenant):
    server.command("plan", "create", "boundless", "--mailboxes", "5")
    server.command("customer", "change", tenant.name, "--plan", "boundless")
    console(server, "PATCH", home(tenant.ann), {"quota": "unlimited"})


def test_an_account_with_unlimited_storage_has_the_same_grace(server, tenant):
    ann = tenant.ann
    lift_quota(server, tenant)
    server.command("customer", "budgets", tenant.name, "--messages", "1")
    with mail.imap(server, ann) as client:
        assert client.append("INBOX", None, None, b"x")[0] == "OK"
        client.select()
        assert client.copy("1", "Sent")[0] == "NO"
        assert [client.copy("1", "Trash")[0] for _ in range(2)] == ["OK", "NO"]


def test_a_security_notice_passes_the_limit_on_messages(new_server):
    server = new_server(demo=False, shards=1, config="[login]\nannounce_changes = true\n")
    tenant = Tenant(server)
    ann = tenant.ann
    lift_quota(server, tenant)
    with mail.imap(server, ann) as client:
        for _ in range(2):
            client.append("INBOX", None, None, b"x")
    server.command("customer", "budgets", tenant.name, "--messages", "1")
    before = console(server, "GET", home(ann) + "/mailboxes")["messages"]
    server.command("account", "app-password", "create", ann["address"], "phone")
    mail.wait_for(lambda: console(server, "GET", home(ann) + "/mailboxes")["messages"] > before, "the notice")


def test_an_import_stops_at_the_limit_on_messages_and_resumes(server, tenant, tmp_path):
    for part in ("cur", "new"):
        (tmp_path / part).mkdir()
    for number in range(5):
        (tmp_path / f"new/{number}.a").write_text(f"Subject: {number}\n\ntext\n")
    command = ["import", "dovecot", tmp_path, "--account", tenant.ann["address"], "--new-uids"]
    server.command("customer", "budgets", tenant.name, "--messages", "3")
    refused = server.command(*command, check=False)
    assert refused.returncode != 0 and "number of messages" in refused.stdout + refused.stderr
    server.command("customer", "budgets", tenant.name, "--messages", "default")
    server.command(*command)
    assert console(server, "GET", home(tenant.ann) + "/mailboxes")["messages"] == 5


@pytest.mark.tier("full", "any_driver")
def test_a_large_change_counts_several_times_in_the_rate_limit(server, tenant):
    policy = home(tenant.ann) + "/filter"
    # Each addition counts five times, so 200 are used up after about 35 rounds instead of 100.
    for _ in range(60):
        statuses = [call(server, tenant.ann, "PATCH", policy, {name: addresses(1_000)})[0] for name in ("deny", "unlist")]
        if statuses != [200, 200]:
            break
    assert 429 in statuses


def written_bytes(server):
    return metrics(server)["estafette_storage_written_bytes_total"]


@pytest.mark.parametrize("entries", [1_000, pytest.param(9_900, marks=pytest.mark.tier("full", "any_driver"))])
def test_a_change_of_a_filter_policy_writes_only_what_it_changes(server, tenant, entries):
    policy = home(tenant.ann) + "/filter"
    for name in ("allow", "deny", "no_warning"):
        for first in range(0, entries, 1_000):
            assert code(server, tenant.ann, "PATCH", policy, {name: addresses(min(1_000, entries - first), first)}) == 200
    for change in ({"threshold": 7}, {"deny": ["one@more.example"]}, {"unlist": addresses(1)}):
        before = written_bytes(server)
        with no_stall(server):
            assert code(server, tenant.ann, "PATCH", policy, change) == 200
        # The margin covers the background jobs. The lists have at least 750 kB.
        assert written_bytes(server) - before < 100_000


def test_a_change_of_an_inactive_script_does_not_rewrite_the_active_one(server, tenant):
    scripts = home(tenant.ann) + "/sieve-scripts"
    console(server, "PUT", home(tenant.ann) + "/sieve", b"# a comment\r\n" * 4_500 + b"keep;")
    before = written_bytes(server)
    console(server, "PUT", f"{scripts}/small", b"keep;")
    assert written_bytes(server) - before < 50_000


@pytest.mark.tier("full", "any_driver")
def test_the_largest_group_stalls_no_thread(server, tenant):
    members = home(tenant.bob) + "/members"
    for first in range(0, 4_990, 499):
        console(server, "PATCH", members, {"add": [f"{number:060}@{number:030}.example" for number in range(first, first + 499)]})
    with no_stall(server):
        console(server, "PATCH", members, {"add": ["one@more.example"], "enable": True})
        console(server, "PATCH", home(tenant.bob), {"real_name": "Everybody"})


@contextlib.contextmanager
def running(node):
    node.start()
    try:
        yield
    finally:
        node.stop()


@pytest.mark.tier("full", "any_driver")
def test_lists_of_the_previous_format_survive_the_upgrade(tmp_path):
    """This program plays the older one, unless ESTAFETTE_PREVIOUS_PROGRAM names it."""
    held_back = "[cluster]\nmax_format = 3\n"
    node = Node(tmp_path, accounts=1, shards=1, config=held_back)
    node.program = os.environ.get("ESTAFETTE_PREVIOUS_PROGRAM", PROGRAM)
    with running(node):
        tenant = Tenant(node)
        policy = home(tenant.ann) + "/filter"
        console(node, "PATCH", policy, {"deny": addresses(1_000)})
    node.program = PROGRAM
    node.config_file.write_text(node.config_file.read_text().replace("max_format = 3", "max_format = 0"))
    with running(node):
        mail.wait_for(lambda: customer(node, tenant.name)["directory_bytes"]["allowed"], "the new format")
        node.command("customer", "budgets", tenant.name, "--directory", "10K")
        assert code(node, tenant.ann, "PATCH", policy, {"deny": ["one@more.example"]}) == "directory-budget"
        assert code(node, tenant.ann, "PATCH", policy, {"unlist": addresses(1)}) == 200
        used = customer(node, tenant.name)["directory_bytes"]["used"]
    with running(node):
        assert console(node, "GET", policy)["deny"] == addresses(999, first=1)
        assert customer(node, tenant.name)["directory_bytes"]["used"] == used
