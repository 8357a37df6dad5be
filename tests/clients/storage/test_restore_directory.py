"""Tests the return of purged accounts, domains and customers: their settings, credentials, grants and restrictions."""

import imaplib
import json

import pytest

import mail
from backups import Repository, append, contents, message, outcome
from nodes import Node
from tenants import Tenant, call, console, home
from test_sign_in import NEW_PASSWORD, Browser, add_second_factor, bearer
from test_user_rules import rules

pytestmark = pytest.mark.tier("full", "any_driver")


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = Node(tmp_path_factory.mktemp("restore"), shards=2, demo=False).start()
    yield started
    started.stop()


@pytest.fixture
def tenant(node):
    return Tenant(node)


@pytest.fixture
def backup(node, tmp_path):
    repository = Repository(tmp_path)
    return lambda *arguments, **options: repository(node, *arguments, **options)


def run(node, *lines):
    return [node.command(*line.split()).stdout for line in lines]


def purge(node, kind, name):
    node.command(kind, "delete", name, "--confirm", name, "--purge")


def logs_in(node, account):
    try:
        mail.imap(node, account).logout()
    except imaplib.IMAP4.error:
        return False
    return True


def reply_to(node, address):
    with mail.lmtp(node) as client:
        client.ehlo()
        client.mail("a@elsewhere.test")
        return client.rcpt(address)[0]


def app_password(node, account, name):
    return account | {"password": console(node, "POST", f"{home(account)}/app-passwords", {"name": name})["password"]}


def reasons(entries):
    return "\n".join(f"{one['object']}: {one['reason']}" for one in entries)


def entangle(node, tenant):
    """Gives Ann grants and places in the records of others. Returns a function that shows them."""
    ann, bob, name = tenant.ann["address"], tenant.bob["address"], tenant.name
    for one, other in (ann, bob), (bob, ann):
        run(node, f"account acl set {one} {other} lr", f"account send-as add {one} {other}", f"account bcc {one} {other}")
    run(node, f"alias create sales@{name} {ann}", f"account disposable create {ann} shoes",
        f"domain delegate set {name} {ann} --rights log", f"sender limit {ann} --recipients-per-day 77")
    console(node, "PATCH", f"/accounts/{ann}/permissions", {"forward_outside": False})
    paths = [f"/accounts/{who}/{part}" for who in (ann, bob) for part in ("send-as", "permissions", "disposable-aliases")]
    paths += [f"/domains/{name}/delegates", f"/aliases/sales@{name}", f"/senders/{ann}"]
    return lambda: [*(console(node, "GET", path) for path in paths), *run(node, f"account acl list {ann}", f"account acl list {bob}"),
                    *(console(node, "GET", f"/accounts/{who}")[field] for who in (ann, bob) for field in ("id", "addresses"))]


@pytest.mark.parametrize("way", ["backup", "later backup", "undo"])
def test_an_account_returns_with_its_credentials_grants_and_places(node, tenant, backup, way):
    ann, look = tenant.ann, entangle(node, tenant)
    phone = app_password(node, ann, "phone")
    script = bearer(node, json.loads(node.command("token", "create", ann["username"], "script", "--json").stdout)["secret"])
    codes, before = add_second_factor(Browser(node).sign_in(ann), ann), look()
    backup("create")
    node.command("account", "delete", ann["username"], "--confirm", ann["username"], *["--purge"] * (way == "backup"))
    assert script("GET", "/me") == 401
    if way == "later backup":
        backup("create")
        run(node, f"deleted purge account {ann['username']} --yes")
    if way != "undo":
        result = backup("restore", "--account", ann["address"])
        assert (result["created"], result["left_out"]) == ([f"account {ann['address']}"], [])
    else:
        node.command("deleted", "restore", "account", ann["address"])
    assert look() == before
    assert logs_in(node, phone) and not logs_in(node, ann) and script("GET", "/me") == 200
    Browser(node).sign_in(ann, "second-factor-due").do("POST", "/session/second-factor", {"code": codes[0]})


@pytest.mark.parametrize("is_backup_older", [False, True])
def test_a_restore_resumes_no_paused_forward(node, tenant, backup, is_backup_older):
    ann = tenant.ann
    console(node, "PUT", f"{home(ann)}/forward", {"to": ["ann@elsewhere.test"], "keep_copy": False})
    if is_backup_older:
        backup("create")
    run(node, f"account disable {ann['address']}", f"account enable {ann['address']}")
    if not is_backup_older:
        backup("create")
    purge(node, "account", ann["username"])
    backup("restore", "--account", ann["address"])
    assert console(node, "GET", home(ann))["paused_forwards"]["destinations"] == ["ann@elsewhere.test"]


def test_a_restore_keeps_a_share_declined(node, tenant, backup):
    ann, bob = tenant.ann, tenant.bob
    run(node, f"account acl set {ann['address']} anyone lr", f"account acl decline {bob['address']} {ann['address']}")
    backup("create")
    purge(node, "account", bob["username"])
    backup("restore", "--account", bob["address"])
    assert [one["declined"] for one in console(node, "GET", f"{home(bob)}/shares")["items"]] == [True]


@pytest.mark.tier("default", "any_driver")
def test_later_revocations_and_restrictions_stay(node, tenant, backup):
    ann, bob, cy, name = tenant.ann, tenant.bob, tenant.create("cy"), tenant.name
    entangle(node, tenant)
    lost, kept = (app_password(node, ann, one) for one in ("lost", "kept"))
    run(node, f"domain alias add {name} old-{name}")
    backup("create")
    run(node, f"account app-password revoke {ann['address']} 1", f"account acl remove {bob['address']} {ann['address']}",
        f"domain alias remove {name} old-{name}", f"account disable {tenant.admin['username']}")
    console(node, "DELETE", f"/domains/{name}/delegates/{ann['username']}")
    console(node, "PUT", f"/senders/{ann['username']}/hold", {})
    console(node, "PUT", f"{home(bob)}/password", {"password": NEW_PASSWORD})
    console(node, "PATCH", f"{home(bob)}/permissions", {"forward_outside": False})
    add_second_factor(Browser(node).sign_in(cy), cy)
    run(node, f"domain suspend {name}")
    def look():
        return [console(node, "GET", f"{home(bob)}/permissions"), console(node, "GET", f"/domains/{name}/delegates"),
                        console(node, "GET", home(tenant.admin))["imposed"], run(node, f"account acl list {bob['address']}")]
    before = look()
    purge(node, "domain", name)
    result = backup("restore", "--domain", name, code="damaged")
    assert [one["object"] for one in result["problems"]] == [bob["address"], cy["address"]]
    notes = reasons(result["left_out"])
    for words in "app password 'lost'", f"{bob['address']}: the password", "second factor", "held", "suspended", f"old-{name}":
        assert words in notes
    assert look() == before and not logs_in(node, kept)
    run(node, f"domain resume {name}")
    assert [logs_in(node, who) for who in (ann, kept, lost, bob, cy)] == [True, True, False, False, False]
    assert console(node, "GET", f"/senders/{ann['username']}")["hold"] and reply_to(node, f"ann@old-{name}") >= 500


def test_a_customer_returns_with_its_keys_names_and_restrictions(node, tenant, backup):
    name, second, look = tenant.name, f"second-{tenant.name}", entangle(node, tenant)
    run(node, f"domain alias add {name} also-{name}", f"domain create {second} --customer {name}", f"domain suspend {second}")
    console(node, "PUT", f"/domains/{name}/catch-all", {"to": tenant.bob["address"]})
    console(node, "PUT", f"/senders/{tenant.ann['username']}/hold", {"reason": "too much"})
    def keys():
        return [console(node, "GET", f"/domains/{one}/dkim")["items"] for one in (name, f"also-{name}")]
    before = look(), keys()
    backup("create")
    for one in second, name:
        purge(node, "domain", one)
    planned = backup("restore", "--customer", name, "--dry-run")
    assert node.command("customer", "show", name, check=False).returncode != 0
    assert backup("restore", "--customer", name)["created"] == planned["created"] and f"domain {second}" in planned["created"]
    assert (look(), keys()) == before and all(before[1])
    assert [reply_to(node, to) // 100 for to in (f"ann@also-{name}", f"anybody@{name}", f"webmaster@{second}")] == [2, 2, 4]
    assert call(node, tenant.admin, "POST", f"{home(tenant.admin)}/storage/backups/restore", {"customer": name})[0] == 403


@pytest.mark.parametrize("kind", ["account", "domain", "customer"])
def test_a_backup_from_between_the_deletion_and_the_purge_has_the_last_state(node, tenant, backup, kind):
    backup("create")
    newer = tenant.create("newer")
    console(node, "PUT", f"{home(tenant.ann)}/password", {"password": NEW_PASSWORD})
    accounts = [tenant.ann | {"password": NEW_PASSWORD}, newer]
    for account in accounts:
        append(node, account, "INBOX", message("after the first backup"))
    keys = console(node, "GET", f"/domains/{tenant.name}/dkim")
    deleted, names = ("account", [one["address"] for one in accounts]) if kind == "account" else ("domain", [tenant.name])
    run(node, *(f"{deleted} delete {name} --confirm {name}" for name in names))
    later = backup("create")["backup"]
    assert "not purged" in str(backup("restore", f"--{kind}", names[0], code="damaged" if kind == "customer" else "invalid-argument"))
    run(node, *(f"deleted purge {deleted} {name} --yes" for name in names))
    backup("create")
    assert [backup("restore", f"--{kind}", name)["backup"] for name in names] == [later] * len(names)
    assert [len(contents(node, account)["INBOX"]) for account in accounts] == [1, 1]
    assert console(node, "GET", f"/domains/{tenant.name}/dkim") == keys


def test_the_last_mail_returns_although_the_address_has_passed_to_an_alias(node, tenant, backup):
    ann, bob = tenant.ann["address"], tenant.bob["address"]
    backup("create")
    append(node, tenant.ann, "INBOX", message("after the first backup"))
    run(node, f"account delete {ann} --confirm {ann}", f"alias create {ann} {bob}")
    later = backup("create")["backup"]
    run(node, f"deleted purge account {ann} --yes")
    assert backup("restore", "--account", ann, "--into", bob)["messages"] == 1
    run(node, f"alias delete {ann}")
    assert backup("restore", "--account", ann, "--dry-run")["messages"] == 1 and not logs_in(node, tenant.ann)
    assert later in reasons(backup("restore", "--account", ann)["left_out"])
    assert len(contents(node, tenant.ann)["INBOX"]) == 1


def test_mail_from_after_a_move_does_not_return_to_the_former_customer(node, tenant, backup):
    ann, other = tenant.ann["address"], Tenant(node)
    moved = f"moved@{other.name}"
    append(node, tenant.ann, "INBOX", message("before the move"))
    backup("create")
    run(node, f"account move {ann} {moved}", f"alias delete {ann}")
    append(node, tenant.ann, "INBOX", message("after the move"))
    backup("create")
    purge(node, "account", moved)
    assert backup("restore", "--account", ann, "--into", tenant.bob["address"])["messages"] == 1
    assert backup("restore", "--account", moved, "--into", other.bob["address"])["messages"] == 2


def test_a_reused_address_means_its_last_holder(node, tenant, backup):
    ann = tenant.ann["address"]
    append(node, tenant.ann, "INBOX", message("for the first holder"))
    run(node, f"account delete {ann} --confirm {ann}")
    last = tenant.create("ann")
    for subject in "one", "two":
        append(node, last, "INBOX", message(subject))
    backup("create")
    purge(node, "account", ann)
    backup("create")
    assert backup("restore", "--account", ann, "--into", tenant.bob["address"])["messages"] == 2
    backup("restore", "--account", ann)
    assert logs_in(node, last)


def test_an_erased_account_does_not_return_from_a_backup_of_its_deleted_state(node, tenant, backup):
    ann = tenant.ann["address"]
    run(node, f"account delete {ann} --confirm {ann}")
    later = backup("create")["backup"]
    run(node, f"erase account {ann} --confirm {ann}")
    for options in (), ("--backup", later), ("--into", tenant.bob["address"]):
        assert "was erased" in backup("restore", "--account", ann, *options, code="invalid-argument")["error"]


def test_a_proven_domain_takes_its_names_from_claims_but_an_image_does_not(node, tenant, backup, tmp_path):
    name, squatter = tenant.name, Tenant(node)
    names = [name, f"also-{name}"]
    run(node, f"domain alias add {name} {names[1]}")
    append(node, tenant.ann, "INBOX", message("one"))
    backup("create")
    node.command("backup", "export", "--domain", name, tmp_path / "image", "--no-encryption")
    purge(node, "domain", name)
    for one in names:
        assert call(node, squatter.admin, "POST", "/domains", {"name": one, "customer": squatter.name})[0] == 201
    claims = [console(node, "GET", f"/domains/{one}")["domain"]["id"] for one in names]
    backup("create")

    def refusal_of_import(*options):
        done = node.command("backup", "import", tmp_path / "image", "--no-encryption", "--json", *options, check=False)
        return outcome(done, "invalid-argument")["error"]

    def holders():
        return [console(node, "GET", f"/domains/{one}")["domain"]["id"] for one in names]

    assert "use --customer" in refusal_of_import()
    run(node, f"customer create owner-{name} --plan large")
    assert "only a claim" in refusal_of_import("--customer", f"owner-{name}")
    notes = backup("restore", "--domain", name, "--dry-run")["left_out"]
    assert reasons(notes).count("from the claim") == 2 and holders() == claims
    backup("restore", "--domain", name)
    assert len(set(holders()) - set(claims)) == 1 and reply_to(node, f"ann@{names[1]}") == 250
    assert len(contents(node, tenant.ann | {"username": tenant.ann["address"]})["INBOX"]) == 1
    assert console(node, "GET", f"/domains/{name}.claim-{claims[0]}.invalid")["domain"]["id"] == claims[0]


def test_a_claim_is_restored_as_a_claim_and_displaces_no_other(node, tenant, backup):
    name, rival = f"claimed-{tenant.name}", Tenant(node)
    assert call(node, tenant.admin, "POST", "/domains", {"name": name, "customer": tenant.name})[0] == 201
    backup("create")
    assert backup("restore", "--domain", name)["created"] == []
    purge(node, "domain", name)
    assert call(node, rival.admin, "POST", "/domains", {"name": name, "customer": rival.name})[0] == 201
    assert "another customer" in backup("restore", "--domain", name, code="invalid-argument")["error"]


def test_a_waiver_that_has_ended_displaces_no_claim(node, tenant, backup):
    name = f"waived-{tenant.name}"
    made = json.loads(run(node, "reseller create trusted --plans large --any-domain yes --json")[0])
    reseller = {"username": "trusted", "password": made["password"]}
    assert call(node, reseller, "POST", "/domains", {"name": name, "plan": "large", "state": "preparing"})[0] == 201
    backup("create")
    purge(node, "domain", name)
    run(node, "reseller change trusted --any-domain no")
    assert call(node, tenant.admin, "POST", "/domains", {"name": name, "customer": tenant.name})[0] == 201
    assert "another customer" in backup("restore", "--domain", name, code="invalid-argument")["error"]


def test_a_reseller_does_not_get_a_purged_customer_by_taking_its_name(node, tenant, backup):
    made = json.loads(run(node, "reseller create stranger --plans large --json")[0])
    reseller = {"username": "stranger", "password": made["password"]}
    backup("create")
    purge(node, "domain", tenant.name)
    assert call(node, reseller, "POST", "/customers", {"name": tenant.name, "plan": "large"})[0] == 201
    assert "another customer has its name" in reasons(backup("restore", "--domain", tenant.name)["left_out"])
    assert logs_in(node, tenant.ann) and call(node, reseller, "GET", home(tenant.ann))[0] in (403, 404)


def test_a_customer_returns_to_its_last_reseller(node, tenant, backup, tmp_path):
    name = tenant.name

    def reseller():
        return console(node, "GET", f"/customers/{name}")["reseller"]

    run(node, "reseller create first --plans large", "reseller create last --plans large", f"reseller assign first {name}")
    backup("create")
    node.command("backup", "export", "--domain", name, tmp_path / "image", "--no-encryption")
    run(node, f"reseller assign last {name}")
    purge(node, "domain", name)
    backup("restore", "--domain", name)
    assert reseller() == "last"
    purge(node, "domain", name)
    node.command("account", "delete", "last", "--confirm", "last")
    assert "without a reseller" in reasons(backup("restore", "--domain", name)["left_out"]) and reseller() is None
    run(node, f"reseller assign first {name}")
    purge(node, "domain", name)
    node.command("backup", "import", tmp_path / "image", "--no-encryption")
    assert reseller() is None


def test_a_purged_colleague_returns_only_on_request(node, tenant, backup):
    bob, domain = tenant.bob, ("restore", "--domain", tenant.name)
    append(node, bob, "INBOX", message("one"))
    backup("create")
    purge(node, "account", bob["username"])
    assert [one["object"] for one in backup(*domain)["left_out"]] == [bob["address"]]
    purge(node, "domain", tenant.name)
    assert [one["object"] for one in backup(*domain)["left_out"]] == [bob["address"]]
    planned = backup(*domain, "--with-purged", "--dry-run")
    assert (planned["created"], planned["messages"]) == ([f"account {bob['address']}"], 1) and not logs_in(node, bob)
    backup(*domain, "--with-purged")
    assert len(contents(node, bob)["INBOX"]) == 1


def test_names_that_others_hold_are_reported_and_not_taken(node, tenant, backup):
    name, stranger = tenant.name, Tenant(node)
    run(node, f"domain alias add {name} also-{name}", f"account address add {tenant.ann['address']} anna@{name}")
    backup("create")
    purge(node, "domain", name)
    run(node, f"domain alias add {stranger.name} also-{name}")
    assert f"also-{name}" in reasons(backup("restore", "--domain", name, code="damaged")["problems"])
    assert console(node, "GET", f"/accounts/ann@also-{name}")["username"] == stranger.ann["username"]
    purge(node, "account", tenant.ann["username"])
    anna = tenant.create("anna")
    assert "anna@" in reasons(backup("restore", "--account", tenant.ann["address"], code="damaged")["problems"])
    assert logs_in(node, tenant.ann) and logs_in(node, anna | {"username": anna["address"]})


def test_a_restore_is_repeatable_and_finds_a_renamed_domain(node, tenant, backup):
    name, new = tenant.name, f"new-{tenant.name}"
    run(node, f"account create team@{name} --no-password", f"account send-as add {tenant.ann['address']} @{name}",
        f"account send-as add {tenant.bob['address']} {tenant.ann['address']}")
    append(node, tenant.ann, "INBOX", message("one"))
    backup("create")
    purge(node, "domain", name)
    assert [backup("restore", "--domain", name)["created_count"] for _ in range(2)] == [6, 0]
    run(node, f"domain rename {name} {new}")
    assert backup("restore", "--domain", new)["present"] == 1
    def grants():
        return run(node, f"account send-as list ann@{new}", f"account send-as list bob@{new}")
    before = grants()
    purge(node, "account", tenant.ann["username"])
    assert backup("restore", "--account", f"ann@{new}", "--beside", "Back")["messages"] == 1
    assert list(contents(node, tenant.ann | {"username": f"ann@{new}"})) == ["INBOX"] and grants() == before


def test_a_moved_account_keeps_the_bcc_of_each_address(node, tenant):
    ann, name, cy = tenant.ann, tenant.name, tenant.create("cy")
    run(node, f"domain create second-{name} --customer {name}", f"account address add {ann['address']} anna@{name}",
        f"account bcc {ann['address']} {tenant.bob['address']}", f"account bcc anna@{name} {cy['address']}",
        f"account move {ann['address']} annie@second-{name}")
    with mail.lmtp(node) as client:
        for to in f"annie@second-{name}", ann["address"], f"anna@{name}":
            client.sendmail("a@elsewhere.test", [to], message(to))
    def subjects(who):
        return b"".join(body for body, *_ in contents(node, who).get("INBOX", [])).decode()
    mail.wait_for(lambda: f"Subject: anna@{name}" in subjects(cy), "the copy of the second address")
    assert "Subject: annie@" in subjects(tenant.bob) and "Subject: ann@" in subjects(tenant.bob)
    assert subjects(cy).count("Subject:") == 1


def test_a_removed_forward_of_an_auto_reply_stays_removed(node, tenant, backup):
    ann, path = tenant.ann, f"{home(tenant.ann)}/auto-replies"
    for name in "thief", "deputy":
        console(node, "PUT", f"{path}/{name}", {"text": "Away", "forward_to": f"{name}@far.test"})
    assert rules(node, ann, 'redirect "thief@far.test";')[0] == 200
    backup("create")
    console(node, "PUT", f"{path}/thief", {"text": "Away"})
    assert rules(node, ann, "keep;")[0] == 200
    purge(node, "account", ann["username"])
    notes = reasons(backup("restore", "--account", ann["address"])["left_out"])
    shown = json.dumps(console(node, "GET", path))
    assert "deputy@" in shown and "thief@" not in shown and "thief@" in notes and "Sieve script" in notes


def test_a_customer_returns_with_its_last_plan(node, tenant, backup):
    run(node, f"customer change {tenant.name} --extra-mailboxes 50")
    backup("create")
    run(node, "plan create reduced --mailboxes 5", f"customer change {tenant.name} --plan reduced --extra-mailboxes 0")
    before = console(node, "GET", f"/customers/{tenant.name}")
    purge(node, "domain", tenant.name)
    backup("restore", "--domain", tenant.name)
    after = console(node, "GET", f"/customers/{tenant.name}")
    # Each of the three accounts gains a small row, which ends its sessions from before the purge.
    assert 0 < after["directory_bytes"].pop("used") - before["directory_bytes"].pop("used") < 3 * 192
    assert 0 < before["directory_bytes"].pop("left") - after["directory_bytes"].pop("left") < 3 * 192
    assert after == before


def test_a_subdomain_that_is_left_out_is_named(node, tenant, backup, tmp_path):
    name, below = tenant.name, f"sub.{tenant.name}"
    run(node, f"domain create {below} --subdomain-of {name}")
    backup("create")
    exported = node.command("backup", "export", "--domain", name, tmp_path / "image", "--no-encryption", check=False)
    for one in below, name:
        purge(node, "domain", one)
    assert f"{below}: it is a subdomain" in reasons(backup("restore", "--domain", name, code="damaged")["problems"])
    assert "it is a subdomain" in exported.stdout and exported.returncode == 1 and (tmp_path / "image").exists()
    for one in below, name:
        backup("restore", "--domain", one)


@pytest.mark.parametrize("catcher", ["bob", "sales"])
def test_removed_members_destinations_and_catch_all_stay_removed(node, tenant, backup, catcher):
    name, ann, bob = tenant.name, tenant.ann["address"], tenant.bob["address"]
    run(node, f"account members {ann} --add {bob},left@far.test,kept@far.test",
        f"alias create sales@{name} {bob} gone@far.test kept@far.test", f"domain catch-all {name} {catcher}@{name}")
    backup("create")
    run(node, f"account members {ann} --remove {bob},left@far.test", f"domain catch-all {name} --none")
    console(node, "PATCH", f"/aliases/sales@{name}", {"destinations": ["kept@far.test"]})
    purge(node, "domain", name)
    notes = reasons(backup("restore", "--domain", name)["left_out"])
    for words in f"membership of {bob}", "left@far.test", f"sales@{name} for {bob}", "gone@far.test", "catch-all":
        assert words in notes
    assert run(node, f"account members {ann}") == ["kept@far.test\n"] and reply_to(node, f"anybody@{name}") >= 500
    assert console(node, "GET", f"/aliases/sales@{name}")["destinations"] == ["kept@far.test"]


def test_a_changed_script_that_redirects_returns_inactive(node, tenant, backup):
    for who in tenant.ann, tenant.bob:
        assert rules(node, who, f'redirect "postmaster@{tenant.name}";')[0] == 200
    backup("create")
    run(node, f"account sieve-script deactivate {tenant.ann['address']}")
    def look():
        return run(node, *(f"account sieve-script list {who['address']}" for who in (tenant.ann, tenant.bob)))
    before = look()
    purge(node, "domain", tenant.name)
    assert reasons(backup("restore", "--domain", tenant.name)["left_out"]).count("returns inactive") == 1
    assert look() == before
