"""Tests the undo of deletions, accounts from CSV, the test of an address and overcommitted plans."""

import imaplib
import json

import pytest

import mail
from nodes import Server
from tenants import Tenant, call, console

pytestmark = pytest.mark.tier("default", "any_nodes", "any_driver")


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    config = "[login]\nfailure_delay = 0\n"
    made = Server(tmp_path_factory.mktemp("accounts"), accounts=1, shards=2, config=config).start()
    yield made
    made.stop()


@pytest.fixture
def tenant(server):
    return Tenant(server)


def run(server, *arguments):
    return json.loads(server.command(*arguments, "--json").stdout)


def rcpt(server, address):
    with mail.lmtp(server) as client:
        client.ehlo()
        client.mail("sender@elsewhere.test")
        return client.rcpt(address)[0]


def deliver(server, address, text="kept"):
    with mail.lmtp(server) as client:
        client.sendmail("sender@elsewhere.test", [address], f"Subject: x\r\n\r\n{text}\r\n")


def stored(server, account):
    with mail.imap(server, account) as client:
        return mail.bodies(client)


def deleted(server, tenant):
    return run(server, "deleted", "list", "accounts", "--domain", tenant.name)


def test_a_deleted_account_comes_back_with_its_mail(server, tenant):
    ann, info = tenant.ann, f"info@{tenant.name}"
    server.command("alias", "create", info, ann["username"])
    deliver(server, info)
    before = stored(server, ann)
    status, deletion = call(server, tenant.admin, "DELETE", f"/accounts/{ann['username']}?confirm={ann['username']}")
    assert (status, deletion["purged"]) == (200, False)
    assert rcpt(server, ann["address"]) == rcpt(server, info) == 550
    with pytest.raises(imaplib.IMAP4.error):
        mail.imap(server, ann)

    restore = f"/deleted/accounts/{deletion['id']}/restore"
    assert call(server, Tenant(server).admin, "POST", restore)[0] == call(server, tenant.bob, "POST", restore)[0] == 403
    successor = tenant.create("ann")["username"]
    status, error = call(server, tenant.admin, "POST", restore)
    assert (status, error["code"], error["values"]) == (409, "name-taken", {"name": ann["address"]})
    assert run(server, "account", "delete", successor, "--confirm", successor, "--purge")["purged"]
    assert [one["username"] for one in deleted(server, tenant)] == [ann["username"]]
    server.command("deleted", "restore", "account", ann["address"])
    assert stored(server, ann) == before and rcpt(server, info) == 250


def test_a_deleted_domain_comes_back_with_its_keys(server, tenant):
    def keys():
        return [key["selector"] for key in console(server, "GET", f"/domains/{tenant.name}/dkim")["items"]]

    deliver(server, tenant.bob["address"])
    before = keys(), stored(server, tenant.bob)
    ann = run(server, "account", "delete", tenant.ann["username"], "--confirm", tenant.ann["username"])
    assert run(server, "domain", "delete", tenant.name, "--confirm", tenant.name)["accounts"] == 2
    assert "restore it first" in server.command("deleted", "restore", "account", str(ann["id"]), check=False).stderr
    server.command("deleted", "restore", "domain", tenant.name)
    assert (keys(), stored(server, tenant.bob)) == before
    assert run(server, "deleted", "purge", "account", tenant.ann["username"], "--yes")["purged"]
    assert deleted(server, tenant) == []


@pytest.mark.tier("full", "any_driver")
def test_deleted_mail_outlives_a_restart_until_its_time_is_up(new_server):
    server = new_server(accounts=1)
    tenant = Tenant(server)
    deliver(server, tenant.ann["address"])
    for account in tenant.ann, tenant.bob:
        server.command("account", "delete", account["username"], "--confirm", account["username"])
    server.stop()
    for node in server.nodes:
        node.launch()
    for node in server.nodes:
        node.wait_ready()
    server.command("deleted", "restore", "account", tenant.ann["username"])
    assert len(stored(server, tenant.ann)) == 1 and len(deleted(server, tenant)) == 1
    server.command("deleted", "keep", "0s")
    mail.wait_for(lambda: not deleted(server, tenant), "the purge")
    assert len(stored(server, tenant.ann)) == 1


def test_csv_rows_are_judged_before_anything_is_created(server, tenant, tmp_path):
    server.command("plan", "create", "four", "--mailboxes", "4")
    server.command("domain", "change", tenant.name, "--plan", "four")
    rows = ["\ufeffAdresse;Nom;quota;password", "zoe;Zoé;1,5 Go;", "ZOE;;;", "ann;;;", "x y;;;", "q;;500;", "w;;;short",
            "o@demo.test;;;", "yan;;;a rather long phrase", "sixth;;;"]
    text = "\r\n".join(rows)
    path = f"/domains/{tenant.name}/account-imports"
    status, preview = call(server, tenant.admin, "POST", f"{path}/preview", {"csv": text})
    codes = [row["error"] and row["error"]["code"] for row in preview["rows"]]
    assert codes[5].startswith("password-")
    assert codes[:5] + codes[6:] == [None, "csv-duplicate", "name-taken", "invalid-address", "csv-quota",
                                     "not-in-domain", None, "plan-limit"]
    assert call(server, tenant.admin, "POST", path, {"csv": text})[1]["code"] == "csv-bad-row"
    assert call(server, tenant.ann, "POST", path, {"csv": text})[0] == 403
    (tmp_path / "a.csv").write_bytes(text.encode())
    assert server.command("account", "import", tenant.name, str(tmp_path / "a.csv"), check=False).returncode == 1
    assert run(server, "domain", "show", tenant.name)["accounts"] == 3

    done = server.command("account", "import", tenant.name, str(tmp_path / "a.csv"), "--skip-bad", "--json", check=False)
    zoe, yan = [row for row in json.loads(done.stdout) if row["username"]]
    assert (zoe["line"], zoe["quota"], yan["password"]) == (2, 3 << 29, None)
    assert stored(server, zoe) == stored(server, {**yan, "password": "a rather long phrase"}) == []


def test_an_import_says_where_an_invitation_went(server, tenant):
    rows = f"address,send_to\ninvited,{tenant.bob['address']}\n"
    done = server.command("account", "import", tenant.name, "-", "--invite", "--welcome", input=rows)
    assert f"sent to {tenant.bob['address']}" in done.stdout, done.stdout


def test_an_address_test_ends_at_other_customers(server, tenant):
    other, team = Tenant(server), f"team@{tenant.name}"
    console(server, "PUT", f"/accounts/{other.ann['username']}/forward", {"to": ["private@elsewhere.test"]})
    gone = f"gone@{tenant.name}"
    server.command("alias", "create", gone, tenant.bob["address"])
    server.command("alias", "create", team, f"ann+x@{tenant.name}", other.ann["address"], gone)
    status, error = call(server, tenant.admin, "PATCH", f"/aliases/{gone}", {"destinations": [team]})
    assert error["values"]["path"] == f"{gone} → {team} → {gone}"
    server.command("alias", "delete", gone)
    status, test = call(server, tenant.admin, "GET", f"/domains/{tenant.name}/address-test?address=team")
    assert test["verdict"] == "accepted"
    assert [(step["parent"], step["matched"], step["outcome"]) for step in test["steps"]] == [
        (None, None, "passed"), (0, "subaddress", "mailbox"), (0, None, "hidden"), (0, None, "unknown")]
    assert "    forward → private@elsewhere.test: outside" in server.command("alias", "test", team).stdout


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_an_overcommitted_plan_defers_mail_once_it_is_used_up(server, tenant):
    server.command("plan", "create", "thin", "--storage", "2KiB")
    assert server.command("domain", "change", tenant.name, "--plan", "thin", check=False).returncode == 1
    server.command("plan", "change", "thin", "--overcommit", "yes")
    server.command("domain", "change", tenant.name, "--plan", "thin")
    deliver(server, tenant.ann["address"], "a line of text\r\n" * 200)

    def is_deferred():
        # Reading the use measures it, which the background would do only every half minute.
        for node in server.nodes:
            console(node, "GET", f"/domains/{tenant.name}/usage")
        return rcpt(server, tenant.bob["address"]) == 452

    mail.wait_for(is_deferred, "the deferral")
    assert console(server, "GET", f"/domains/{tenant.name}/warnings")["storage_full"]
    server.command("plan", "change", "thin", "--storage", "1GiB")
    mail.wait_for(lambda: rcpt(server, tenant.bob["address"]) == 250, "the end of the deferral")


def test_a_manager_host_is_below_the_domain_and_in_its_zone(server, tenant):
    def change(host):
        return call(server, tenant.admin, "PATCH", f"/domains/{tenant.name}", {"manager_host": host})[1]

    for host in "mail.demo.test", f"a.b.{tenant.name}", f"mta-sts.{tenant.name}", "":
        assert (change(host)["code"], change(host)["field"]) == ("invalid-manager-host", "manager_host")
    assert change(f"Mail.{tenant.name}")["domain"]["manager_host"] == f"mail.{tenant.name}"
    records = console(server, "GET", f"/domains/{tenant.name}/dns")["records"]
    assert [(one["name"], one["type"]) for one in records if one["purpose"] == "manager"] == [(f"mail.{tenant.name}", "CNAME")]
    assert change(None)["domain"]["manager_host"] is None
