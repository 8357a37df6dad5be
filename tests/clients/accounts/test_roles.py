"""Tests delegates, permissions and the audit log through the CLI, the API and mail."""

import csv
import io
import json

import pytest

import mail
from clustered import text
from nodes import Server
from tenants import Tenant, call, console

pytestmark = pytest.mark.tier("default", "any_nodes", "any_driver")


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    made = Server(tmp_path_factory.mktemp("roles"), accounts=1, shards=1).start()
    yield made
    made.stop()


def cli(server, *arguments):
    output = server.command(*arguments).stdout
    return output if isinstance(output, str) else output.decode()


def send(server, subject, *addresses):
    with mail.smtp(server) as client:
        client.sendmail("a@elsewhere.test", addresses, text(subject))


def inbox(server, account):
    with mail.imap(server, account) as client:
        return mail.bodies(client)


def test_an_assigned_administrator_has_both_domains_and_is_closed_at_home(server):
    ours, theirs = Tenant(server), Tenant(server)
    ann = ours.ann["address"]
    cli(server, "domain", "administrator", "add", theirs.name, ann)
    assert ann in cli(server, "domain", "administrator", "list", theirs.name)
    assert [one["name"] for one in call(server, ours.ann, "GET", "/domains")[1]["items"]] == [theirs.name]
    status, refusal = call(server, ours.admin, "PUT", f"/accounts/{ann}/password", {})
    assert (status, refusal["code"]) == (403, "closed-account")
    cli(server, "account", "send-as", "add", ann, f"@{theirs.name}")
    shown = json.loads(cli(server, "--json", "account", "show", ann))
    assert shown["access"]["role"] == "domain-administrator" and shown["send_as"][0]["sender"] == f"@{theirs.name}"
    cli(server, "domain", "administrator", "remove", theirs.name, ann)
    assert call(server, ours.ann, "GET", f"/domains/{theirs.name}")[0] == 403


def test_a_delegate_sees_neither_subjects_nor_forwards_of_a_locked_account(server):
    tenant = Tenant(server)
    boss = tenant.create("boss")
    cli(server, "domain", "delegate", "set", tenant.name, tenant.ann["address"], "--rights", "accounts,log")
    console(server, "PUT", f"/accounts/{boss['address']}/forward", {"to": ["home@elsewhere.test"], "keep_copy": True})
    cli(server, "account", "lock", boss["address"])
    send(server, "salaries", boss["address"])
    send(server, "lunch", tenant.bob["address"])

    def subjects(caller):
        return sorted(one["subject"] for one in call(server, caller, "GET", f"/traces?domain={tenant.name}")[1]["items"])

    mail.wait_for(lambda: {"lunch", "salaries"} <= set(subjects(tenant.admin)), "both traces")
    assert subjects(tenant.ann) == ["lunch"]
    listed = json.dumps(call(server, tenant.ann, "GET", f"/accounts?domain={tenant.name}")[1])
    assert boss["address"] in listed and "home@" not in listed


def test_an_invitation_does_not_lead_to_linked_accounts(server):
    ours, theirs = Tenant(server), Tenant(server)
    path = f"/accounts/{ours.ann['username']}"
    assert call(server, ours.ann, "POST", f"{path}/links", theirs.admin)[0] in (200, 201)
    assert theirs.admin["username"] in json.dumps(console(server, "GET", f"{path}/links"))
    token = call(server, ours.admin, "POST", f"{path}/invitation", {})[1]["url"].split("#")[1]
    console(server, "POST", "/single-use-links/password", {"token": token, "password": "a long enough passphrase"})
    assert theirs.admin["username"] not in json.dumps(console(server, "GET", f"{path}/links"))


def test_no_rule_passes_mail_outside_without_the_permission(server):
    ours, theirs = Tenant(server), Tenant(server)
    outside, carol = theirs.ann["address"], ours.create("carol")
    console(server, "PUT", f"/accounts/{ours.ann['address']}/forward", {"to": [outside]})
    console(server, "PUT", f"/accounts/{ours.bob['address']}/auto-replies/away", {"text": "away", "forward_to": outside})
    script = {"revision": 0, "script": f'redirect "{outside}";'}
    console(server, "PUT", f"/accounts/{carol['address']}/rules/script", script)
    cli(server, "domain", "permissions", ours.name, "--forward-outside", "no")
    for account in (ours.ann, ours.bob, carol):
        send(server, "kept", account["address"])
        assert len(mail.wait_for(lambda: inbox(server, account), "the message")) == 1
    assert inbox(server, theirs.ann) == []
    status, refusal = call(server, carol, "PUT", f"/accounts/{carol['address']}/forward", {"to": [outside]})
    assert (status, refusal["code"]) == (422, "forward-outside")
    cli(server, "account", "permissions", carol["address"], "--forward-outside", "yes")
    send(server, "passed", carol["address"])
    mail.wait_for(lambda: inbox(server, theirs.ann), "the redirected message")


@pytest.mark.tier("default", "three_nodes", "any_driver")
def test_the_owner_sees_what_an_administrator_opened(server):
    tenant = Tenant(server)
    path = f"/accounts/{tenant.ann['username']}"
    repeats = 3 * len(server.nodes)
    for caller in [tenant.ann] + [tenant.admin] * repeats:
        assert call(server, caller, "GET", f"{path}/quarantine")[0] == 200
    assert call(server, tenant.ann, "PATCH", path, {"real_name": "Ann"})[0] == 200
    *opened, created = call(server, tenant.ann, "GET", f"{path}/history")[1]["items"]
    assert created["action"] == "account.create" and 1 <= len(opened) <= len(server.nodes)
    seen = {(one["action"], one["actor"], one["fields"][0]["after"]) for one in opened}
    assert seen == {("account.open", tenant.admin["username"], "quarantine")}


def test_the_audit_log_is_filtered_and_its_export_holds_no_formula(server):
    tenant, _ = Tenant(server), Tenant(server)
    alias = {"address": f"=1+1@{tenant.name}", "destinations": [tenant.ann["address"]]}
    assert call(server, tenant.admin, "POST", "/aliases", alias)[0] == 201
    found = console(server, "GET", f"/audit?domain={tenant.name}&object={tenant.bob['address']}&action=account")
    assert [(one["action"], one["object_address"]) for one in found["items"]] == [("account.create", tenant.bob["address"])]
    exported = cli(server, "audit", "--csv", "--domain", tenant.name, "--actor", tenant.admin["username"])
    [row] = csv.DictReader(io.StringIO(exported.lstrip("\ufeff")))
    assert (row["action"], row["object"]) == ("alias.create", f"'{alias['address']}")
