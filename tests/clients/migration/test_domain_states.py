"""The states of a domain, its old server and the phases of its accounts: who changes them, and what they survive."""

import itertools
import json
import socket

import pytest

import mail
from backups import Repository
from conftest import needs
from moving import service_checks
from old_provider import PROGRAMS, OldProvider
from old_server import MASTER
from tenants import Tenant, call, console
from test_sign_in import bearer
from whole_account import cli, dump

pytestmark = pytest.mark.tier("full", "any_driver")

NUMBERS = itertools.count(1)
SECRET = "a secret of the old server"


class Moving(Tenant):
    """A customer whose domain is not live."""

    def __init__(self, server, state="migrating"):
        self.server, self.name = server, f"moving{next(NUMBERS)}.test"
        self.admin = cli(server, "domain", "create", self.name, "--plan", "large", "--state", state)["administrator"]
        self.ann, self.bob = (self.create(name)["address"] for name in ("ann", "bob"))

    def __call__(self, command, *arguments, input=None):
        return cli(self.server, "migration", command, self.name, *arguments, input=input)

    def refused(self, command, *arguments, input=None):
        return refused(self.server, "migration", command, self.name, *arguments, input=input)

    def asks(self, method, path, body=None):
        """The status of a request of the administrator."""
        return call(self.server, self.admin, method, f"/domains/{self.name}{path}", body)[0]


def refused(server, *arguments, input=None):
    done = server.command(*map(str, arguments), "--json", check=False, input=input)
    assert done.returncode == 1, done
    return json.loads(done.stderr)["code"]


def phases(server, domain):
    return {one["address"].partition("@")[0]: one["phase"] for one in cli(server, "migration", "list", domain)}


def start_error(server, domain, address):
    (row,) = console(server, "POST", f"/domains/{domain}/migration/batches", {"accounts": [address], "force": True})["items"]
    return row["error"] and row["error"]["code"]


def delete(server, kind, name, *more):
    cli(server, kind, "delete", name, "--confirm", name, *more)


def username(server, address):
    return cli(server, "account", "show", address)["username"]


@pytest.fixture
def silent():
    """The options for an old server that never answers."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        yield ["--host", "127.0.0.1", "--imap-port", listener.getsockname()[1]]


def test_a_domain_goes_live_only_with_all_accounts_or_by_force(server):
    domain, forced = Moving(server), Moving(server)
    assert phases(server, domain.name) == {"admin": "moved", "ann": "unmoved", "bob": "unmoved"}
    assert domain.refused("start", "--force", "--all") == "no-old-server"
    assert domain.refused("finish") == refused(server, "domain", "change", domain.name, "--state", "live") == "unmoved-accounts"
    domain("server", "--host", "old.test", "--split-delivery", "true", "--master", "m", "--password-stdin", input=SECRET)
    assert refused(server, "migration", "mark", domain.ann, "nobody", domain.bob) == "incomplete"
    done = domain("finish")
    assert (done["state"], done["server"]["master"]) == ("live", None)
    assert domain("server", "--remove")["server"] is None
    assert forced("finish", "--force")["state"] == "live" and cli(server, "account", "show", forced.ann)["migration"] is None
    audit = json.dumps(console(server, "GET", f"/audit?domain={domain.name}"))
    assert all(f"migration.{name}" in audit for name in ("server", "mark", "finish")) and SECRET not in audit


def test_accounts_that_were_live_stay_here(server):
    tenant = Tenant(server)
    delete(server, "account", tenant.bob["username"])
    assert refused(server, "domain", "change", tenant.name, "--state", "preparing") == "domain-in-service"
    assert "2 moved" in server.command("domain", "change", tenant.name, "--state", "migrating").stdout
    cli(server, "deleted", "restore", "account", tenant.bob["username"])
    tenant.create("new")
    assert phases(server, tenant.name) == {"admin": "moved", "ann": "moved", "bob": "moved", "new": "unmoved"}
    mail.imap(server, tenant.bob).logout()
    assert call(server, tenant.admin, "PATCH", f"/accounts/{tenant.ann['address']}/migration", {"moved": False})[0] == 403
    assert cli(server, "migration", "mark", tenant.ann["address"], "--unmoved")[0]["phase"] == "unmoved"


def test_a_customer_cannot_make_a_domain_capture_mail(server):
    domain = Moving(server, "preparing")
    for state in ("migrating", "live"):
        assert domain.asks("PATCH", "", {"state": state, "force": True}) == 403
    assert domain.asks("POST", "/migration/finish") == 409
    _, made = call(server, domain.admin, "POST", "/domains", {"name": f"sub.{domain.name}", "subdomain_of": domain.name})
    assert made["domain"]["state"] == "preparing"
    cli(server, "domain", "change", domain.name, "--state", "live")
    assert domain.asks("PATCH", "", {"state": "migrating"}) == 403


def test_a_customer_gains_nothing_from_the_rights_of_an_operator(server, silent):
    domain = Moving(server)
    assert domain.asks("PATCH", "/migration/server", {"host": "10.0.0.1"}) == 422
    assert domain.asks("PATCH", "/migration/server", {"host": "old.test", "security": "none"}) == 403
    assert domain.asks("PATCH", "/migration/server", {"host": "old.test"}) == 200
    assert not domain("server", "--smtp-port", 26)["reserved"]
    assert domain("server", *silent, "--master", "m", "--password-stdin", input=SECRET)["reserved"]
    for request in [("PATCH", "/migration/server", {"smtp_port": 22}), ("DELETE", "/migration/server"),
                    ("POST", "/migration/test", {}), ("POST", "/migration/finish"), ("PATCH", "", {"state": "live", "force": True})]:
        assert domain.asks(*request) == 403, request
    theft = {"accounts": [domain.ann], "login": "victim@other.test"}
    _, batch = call(server, domain.admin, "POST", f"/domains/{domain.name}/migration/batches", theft)
    assert batch["items"][0]["error"]["code"] == "not-allowed"
    assert call(server, domain.admin, "GET", f"/domains/{domain.name}/migration")[1]["server"] is None
    assert call(server, domain.admin, "PATCH", f"/accounts/{domain.bob}/migration", {"moved": True})[0] == 200


def test_an_operator_inherits_no_host_from_a_customer(server, silent):
    domain = Moving(server)
    assert domain.asks("PATCH", "/migration/server", {"host": "old.test", "smtp_host": "mx.test"}) == 200
    domain.refused("server", "--smtp-host", "mx.test", "--master", "m", "--password-stdin", input=SECRET)
    domain.refused("server", *silent)
    assert domain("server", *silent, "--smtp-host", "127.0.0.1")["reserved"]


def test_an_operator_inherits_no_other_setting_from_a_customer(server):
    domain, fresh = Moving(server), Moving(server)
    chosen = {"host": "old.test", "imap": {"port": 9993}, "pop3": {"port": 22, "security": "starttls"}, "submission": None,
              "folders": {"exclude": ["INBOX"]}, "split_delivery": True, "master": "m", "password": SECRET}
    assert domain.asks("PATCH", "/migration/server", chosen) == 200
    domain.refused("server", "--host", "127.0.0.1")
    assert domain("server", "--host", "127.0.0.1", "--split-delivery", "false")["server"] == fresh("server", "--host", "127.0.0.1")["server"]


def test_a_customer_reaches_only_the_standard_ports_of_smtp(server):
    domain = Moving(server)
    def change(**body):
        return call(server, domain.admin, "PATCH", f"/domains/{domain.name}/migration/server", body)[1].get("code")
    assert change(host="old.test", smtp_port=6379) == change(host="old.test", submission={"port": 25}) == "old-server-port"
    assert change(host="old.test", security="starttls") is None
    domain("server", "--smtp-port", 2525)
    assert (change(split_delivery=True), change(smtp_host="victim.test")) == (None, "old-server-port")


@pytest.mark.parametrize("scope", ["all", "domain"])
def test_no_token_chooses_whose_old_password_an_account_gets(server, scope):
    domain, preparing = Moving(server), Moving(server, "preparing")
    assert domain.asks("PATCH", "/migration/server", {"host": "old.test"}) == 200
    root, mine = Tenant(server).create("root", role="operator"), f"mine@{domain.name}"
    wanted = {"name": "n"} | ({"domain": domain.name} if scope == "domain" else {})
    ask = bearer(server, call(server, root, "POST", "/api-tokens", wanted)[1]["secret"])
    ask("POST", f"/domains/{domain.name}/migration/batches", {"accounts": [domain.ann], "login": mine, "password": SECRET, "force": True})
    assert ask("PUT", f"/accounts/{domain.ann}/addresses/{mine}") < 300
    assert ask("DELETE", f"/accounts/{domain.ann}/addresses/{domain.ann}") == 409
    assert [ask("PATCH", f"/accounts/{domain.admin['username']}/migration", {"moved": moved}) for moved in (True, False)] == [200, 409]
    if scope == "all":
        assert ask("POST", "/imap-imports", {"host": "old.test", "account": domain.bob, "login": mine, "password": SECRET}) == 200
        assert console(server, "GET", f"/imap-imports?domain={domain.name}")["items"][0]["login"] == mine
        assert ask("POST", f"/domains/{preparing.name}/rename", {"name": f"other-{preparing.name}"}) == 409
    assert {one["login"] for one in domain("list")} == {f"admin@{domain.name}", domain.ann, domain.bob}


def test_an_operators_master_user_trusts_no_name_from_a_live_domain(server, silent):
    tenant = Tenant(server)
    made, run = f"victim@{tenant.name}", lambda command, *more, **options: cli(server, "migration", command, tenant.name, *more, **options)
    assert call(server, tenant.admin, "POST", "/accounts", {"address": made})[0] < 300
    cli(server, "domain", "change", tenant.name, "--state", "migrating")
    run("server", *silent, "--master", "m", "--password-stdin", input=SECRET)
    cli(server, "migration", "mark", made, "--unmoved")
    assert start_error(server, tenant.name, made) == "old-login-unconfirmed"
    run("start", "--force", made, "--login", made)
    cli(server, "migration", "cancel", made)


def test_an_attempted_import_does_not_choose_the_mailbox_that_a_master_user_opens(server):
    domain = Moving(server)
    assert domain.asks("PATCH", "/migration/server", {"host": "old.test", "master": "m", "password": SECRET}) == 200
    job = {"host": "old.test", "account": domain.ann, "login": domain.bob, "password": "a guess"}
    assert not call(server, domain.admin, "POST", "/imap-imports", job)[1]["items"][0].get("error")
    assert all(one["login"] == one["address"] for one in domain("list"))


def test_an_operators_master_user_copies_no_name_that_a_customer_chose(server, silent):
    domain = Moving(server)
    made = f"victim@{domain.name}"
    assert call(server, domain.admin, "POST", "/accounts", {"address": made})[0] < 300
    domain("server", *silent, "--master", "m", "--password-stdin", input=SECRET)
    assert call(server, domain.admin, "PUT", f"/accounts/{domain.bob}/login-names/other@{domain.name}")[0] < 300
    assert [one["account"] for one in domain("start", "--force", "--count", 5)] == [domain.ann]
    rows = console(server, "POST", f"/domains/{domain.name}/migration/batches", {"all": True, "force": True})["items"]
    assert {one["account"]: one["error"]["code"] for one in rows if one["error"]} == dict.fromkeys([made, domain.bob], "old-login-unconfirmed")
    domain("start", "--force", made, "--login", made)
    assert cli(server, "migration", "cancel", made, domain.ann)[0]["has_password"]


def test_no_stored_password_follows_to_another_address(server, silent):
    domain = Moving(server)
    domain("server", *silent)
    assert domain.refused("start", "--force", domain.ann) == "incomplete" and domain("start", "--force", "--count", 5) == []
    domain("start", "--force", domain.ann, "--password-stdin", input=SECRET)
    assert cli(server, "migration", "cancel", domain.ann)[0]["has_password"]
    changes = [["--host", "127.0.0.2"], ["--imap-port", 1], ["--pop3-port", 1], ["--security", "none"]]
    assert {domain.refused("server", *change) for change in changes} == {"old-passwords-stored"}
    name = username(server, domain.ann)
    delete(server, "account", name)
    domain("server", "--host", "127.0.0.2", "--forget-passwords", "--master", "m", "--password-stdin", input=SECRET)
    cli(server, "deleted", "restore", "account", name)
    assert "directory/OldPassword" not in dump(server, name)
    assert domain.refused("server", *silent) == "master-password-needed"
    assert domain("server", "--smtp-port", 26)["server"]["master"] == "m"


def test_renames_and_moves_cut_no_account_off(server):
    domain, live = Moving(server), Tenant(server)
    assert refused(server, "domain", "rename", domain.name, "renamed.test") == "domain-migrating"
    assert refused(server, "account", "move", domain.ann, f"zoe@{live.name}") == "domain-migrating"
    cli(server, "account", "move", live.ann["address"], f"zoe@{domain.name}")
    assert phases(server, domain.name)["zoe"] == "moved"


def test_undo_restore_and_images_send_no_account_back(new_server, silent, tmp_path):
    server, other, repository = new_server(demo=False, shards=1), new_server(demo=False, shards=1), Repository(tmp_path)
    domain, expected = Moving(server), {"admin": "moved", "ann": "moved", "bob": "unmoved"}
    settings = domain("server", *silent, "--master", "m", "--password-stdin", input=SECRET)["server"]
    domain("start", "--force", domain.bob, "--login", "chosen")
    delete(server, "account", domain.create("gone")["username"], "--purge")
    repository(server, "create")
    cli(server, "migration", "mark", domain.ann)

    image = [tmp_path / "image", "--key-file", repository.key]
    cli(server, "backup", "export", "--customer", domain.name, *image)
    done = other.command("backup", "import", *map(str, image), check=False)
    assert done.returncode == 1 and "old server is not imported" in done.stdout, done
    assert phases(other, domain.name) == expected and cli(other, "migration", "status", domain.name)["server"] is None
    assert "directory/RetiredLogin" in dump(other, domain.bob)
    assert cli(other, "migration", "show", domain.bob)["login"] == domain.bob
    cli(other, "migration", "server", domain.name, *silent, "--master", "m", "--password-stdin", input=SECRET)
    assert start_error(other, domain.name, domain.bob) == "old-login-unconfirmed"

    delete(server, "domain", domain.name)
    cli(server, "deleted", "restore", "domain", domain.name)
    assert phases(server, domain.name)["ann"] == "moved" and domain("status")["server"] == settings
    for kind, name in [("domain", domain.name), ("account", username(server, domain.ann))]:
        delete(server, kind, name, "--purge")
        repository(server, "restore", f"--{kind}", name)
        assert phases(server, domain.name) == expected and domain("status")["server"] == settings

    assert "directory/RetiredLogin" in dump(server, domain.bob)
    domain("finish", "--force")
    assert "directory/RetiredLogin" not in dump(server, domain.bob)
    delete(server, "domain", domain.name, "--purge")
    repository(server, "restore", "--domain", domain.name)
    assert (domain("status")["state"], domain("status")["server"]) == ("live", None)


def test_an_erasure_removes_the_old_login(new_server, silent):
    server = new_server(demo=False, shards=1)
    domain = Moving(server)
    domain("server", *silent)
    domain("start", "--force", domain.ann, "--login", "web12p3", "--password-stdin", input=SECRET)
    name, audit = username(server, domain.ann), lambda: json.dumps(console(server, "GET", "/audit"))
    assert "web12p3" in audit()
    cli(server, "erase", "account", name, "--confirm", name)
    assert "web12p3" not in audit()
    domain("server", "--host", "127.0.0.2")


@needs(*PROGRAMS)
def test_the_commands_test_a_real_server_and_move_its_accounts(new_server, tmp_path):
    ann, bob, eve = (f"{name}@real.test" for name in ("ann", "bob", "eve"))
    with OldProvider("real.test", {ann: SECRET, bob: SECRET}) as old:
        server = new_server(demo=False, shards=1, config=f'[egress]\nca = "{old.folder}/cert.pem"\n')
        def run(command, *more, **options):
            return cli(server, "migration", command, "real.test", *more, **options)
        def fails(command, *more):
            return server.command("migration", command, "real.test", *map(str, more), check=False)
        cli(server, "domain", "create", "real.test", "--plan", "large", "--state", "migrating")
        for address in (ann, bob, eve):
            console(server, "POST", "/accounts", {"address": address})
        run("server", *old.options(), "--security", "starttls")
        run("server", *(f"--{name}-port={old.ports[name]}" for name in ("imap", "pop3", "submission")))
        assert [one["error"] for one in service_checks(server, "real.test")] == [None] * 4
        run("server", "--pop3-port", old.ports["imap"], "--submission-security", "tls")
        assert "have failed: pop3, submission" in fails("test").stderr
        run("server", *old.options(), "--security", "tls", "--master", MASTER[0], "--password-stdin", input=MASTER[1])
        assert [one["error"] for one in service_checks(server, "real.test", "--account", ann)] == [None] * 5
        assert "have failed: login" in fails("test", "--account", eve).stderr

        assert [(one["address"], one["phase"]) for one in run("start", "--force", "--count", 1, "--wait")] == [(ann, "moved")]
        (tmp_path / "batch.csv").write_text(f"account\n{ann}\n{bob}\n{eve}\nnobody@real.test\n")
        done = fails("start", "--force", "--csv", tmp_path / "batch.csv", "--wait")
        assert done.returncode == 1 and "2 of 4 accounts" in done.stderr and "nobody@" in done.stderr, done
        assert [one["phase"] for one in run("list", "--batch", 2)] == ["moved", "failed"]
        assert refused(server, "migration", "mark", ann, "--unmoved") == refused(server, "migration", "cancel", ann) == "account-moved"
        cli(server, "migration", "mark", eve)
        assert refused(server, "domain", "change", "real.test", "--state", "live") == "last-collection-needed"
        assert refused(server, "migration", "finish", "real.test") == "passwords-not-learned"
        old.kill()
        assert "a last collection has failed" in fails("finish", "--without-passwords").stderr
        old.resume()
        assert f"password of {ann} was never learned" in server.command("migration", "finish", "real.test", "--without-passwords").stdout
        assert not {"directory/OldServer", "directory/Migration"} & set(dump(server, ann))


@needs(*PROGRAMS)
def test_given_passwords_are_learned_and_a_deletion_ends_the_wait_for_a_collection(new_server, tmp_path):
    ann, bob = "ann@real.test", "bob@real.test"
    with OldProvider("real.test", {ann: SECRET, bob: SECRET}) as old:
        server = new_server(demo=False, shards=1, config=f'[egress]\nca = "{old.folder}/cert.pem"\n')
        def run(command, *more, **options):
            return cli(server, "migration", command, "real.test", *more, **options)
        cli(server, "domain", "create", "real.test", "--plan", "large", "--state", "migrating")
        for address in (ann, bob):
            console(server, "POST", "/accounts", {"address": address})
        names = {address: username(server, address) for address in (ann, bob)}
        run("server", *old.options())
        (tmp_path / "batch.csv").write_text(f"account,password\n{ann},{SECRET}\n{bob},{SECRET}\n")
        run("start", "--force", "--csv", tmp_path / "batch.csv", "--wait")
        assert run("list", "--awaits-password") == []
        old.kill()
        assert console(server, "POST", "/domains/real.test/migration/finish")["finishing"]
        for name in names.values():
            delete(server, "account", name)
        assert not run("status")["finishing"]
        old.resume()
        cli(server, "deleted", "restore", "account", names[ann])
        assert run("finish")["state"] == "live"
        mail.imap(server, {"username": ann, "password": SECRET}).logout()
