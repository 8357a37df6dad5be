"""Reads the inventory of an old server: cPanel, its backups, and passwd-files with alias tables."""

import io
import os
import shutil
import smtplib
import tarfile

import pytest

import api
import clustered
from clustered import text
from cpanel_files import Cpanel, add, crypt
from test_import_dovecot import cli

pytestmark = pytest.mark.tier("full", "any_driver")

PASSWORD = "Correct-horse-9"
SECRET = "Another-horse-7"
GIB = 1 << 30
DEMO = "demo.test"


@pytest.fixture
def new(new_server):
    node = new_server(accounts=1, shards=2, config=f'{clustered.CONFIG}max_failure_delay = "10ms"\n')
    cli(node, "old-server", "create", "old", "--host", "old.invalid")
    return node


@pytest.fixture
def cpanel(tmp_path):
    return Cpanel(tmp_path / "root")


def inventory(server, *options, status=0, name="old"):
    return cli(server, "old-server", "inventory", name, *options, status=status)


def problems(rows, below):
    """The problems by file and line."""
    found = {}
    for row in rows:
        if row["problem"]:
            place = os.path.relpath(row["file"], below) + (f":{row['line']}" if row["line"] else "")
            found[place] = found.get(place, "") + row["problem"]
    return found


def assert_problems(rows, below, expected):
    found = problems(rows, below)
    assert sorted(found) == sorted(expected), found
    assert [place for place, words in expected.items() if words not in found[place]] == [], found


def changed(rows):
    return [row["entry"] for row in rows if row["changed"]]


def accounts(server):
    listed = cli(server, "account", "list")
    return {one["addresses"][0]["address"]: one for one in listed if one["domain"] not in (None, DEMO)}


def domains(server):
    return {one["name"]: one for one in cli(server, "domain", "list") if one["name"] != DEMO}


def go_live(server):
    for name in domains(server):
        cli(server, "domain", "change", name, "--state", "live", "--force")


def logs_in(server, login, password=PASSWORD):
    return api.network(server, (login, password), "GET", "/api/v1/me")[0] == 200


def subjects(server, login):
    messages = clustered.found(server, {"username": login, "password": PASSWORD})
    return [message.split(b"Subject: ")[1].split(b"\r\n")[0].decode() for message in messages]


def send(server, *addresses):
    for address in addresses:
        clustered.deliver(server, {"address": address}, text(address))


def is_rejected(server, address):
    try:
        send(server, address)
    except smtplib.SMTPRecipientsRefused as error:
        return error.recipients[address][0] == 550
    return False


def furnish(cpanel):
    bob = cpanel.account("bob", "a.test", PASSWORD)
    for name in ("addon.test", "addon.a.test", "shop.a.test", "parked.test", "mixed.test"):
        bob.add_domain(name)
    maildir = bob.mailbox("jane@a.test", PASSWORD, quota=5 * GIB)
    add(maildir / "sieve/main.sieve", 'if header :is "subject" "never" { discard; }\n')
    (maildir / ".dovecot.sieve").symlink_to("sieve/main.sieve")
    for address in ("shop@a.test", "shop@addon.test", "desk@shop.a.test", "own@mixed.test", "postmaster@addon.test"):
        bob.mailbox(address, PASSWORD)
    bob.mailbox("gone@a.test", PASSWORD, login_suspended=True)
    bob.forward("all@a.test", "sales@a.test", "bob")
    bob.forward("sales@a.test", "shop@addon.test")
    bob.forward("jane@a.test", "shop@a.test", bob.autoresponder("jane@a.test", "Away", "Back soon.", stop=4102444800))
    bob.forward("spam@addon.test", ":fail: No, thank you")
    bob.default_address("a.test")
    bob.default_address("addon.test", "bob")
    bob.default_address("addon.a.test", "bob")
    bob.default_address("shop.a.test", "desk@shop.a.test, shop@a.test")
    bob.forward_domain("parked.test", "a.test")
    bob.forward_domain("mixed.test", "addon.test")
    late = cpanel.account("late", "late.test", PASSWORD, suspended=True)
    late.mailbox("ann@late.test", PASSWORD)
    add(late.settings, "OUTGOING_MAIL_HOLD=1700000000\n")
    return bob


@pytest.mark.parametrize("source", ["server", "archives", "unpacked"])
def test_the_accounts_of_cpanel_become_customers(new, cpanel, tmp_path, source):
    furnish(cpanel)
    options = ["--cpanel", cpanel.root]
    if source != "server":
        options = ["--backup", *(one.backup(tmp_path, packed=source == "archives") for one in cpanel.accounts)]
    tried = inventory(new, *options, "--dry-run")
    assert domains(new) == {}
    assert changed(inventory(new, *options)) == changed(tried)
    assert changed(inventory(new, *options)) == changed(inventory(new, *options, "--dry-run")) == []

    found = domains(new)
    owners = {"a.test": "bob", "addon.test": "bob", "mixed.test": "bob", "shop.a.test": "bob", "late.test": "late"}
    assert {name: one["customer"] for name, one in found.items()} == owners
    assert (found["a.test"]["aliases"], found["shop.a.test"]["subdomain_of"]) == (["parked.test"], "a.test")
    members = cli(new, "old-server", "domains", "old")
    assert {one["domain"]: one["state"] for one in members} == dict.fromkeys(owners, "preparing")
    users = accounts(new)
    assert {one["migration"] for one in users.values()} == {"unmoved"}
    assert {found[name]["administrator"] for name in found if name != "late.test"} == {users["bob@a.test"]["username"]}
    logins = {address: cli(new, "migration", "show", address)["login"] for address in users}
    assert logins == {address: address for address in users} | {"bob@a.test": "bob", "late@late.test": "late"}
    assert (users["jane@a.test"]["quota_bytes"], users["shop@a.test"]["quota_bytes"]) == (5 * GIB, None)
    assert [address for address, one in users.items() if one["disabled"]] == ["gone@a.test"]
    assert cli(new, "customer", "show", "late")["suspended"] and cli(new, "sender", "show", "ann@late.test")["hold"]
    (reply,) = cli(new, "account", "auto-reply", "list", "jane@a.test")
    assert (reply["subject"], reply["text"], reply["until_ms"]) == ("Away", "Back soon.", 4102444800_000)
    assert users["jane@a.test"]["services"]["auto_reply"]
    assert api.local(new, "GET", "/api/v1/accounts/jane@a.test/sieve-scripts")[1]["items"][0]["active"]

    go_live(new)
    assert [logs_in(new, name) for name in ("bob", "shop", "gone@a.test", "ann@late.test")] == [True, False, False, False]
    assert api.local(new, "PATCH", "/api/v1/customers/late", {"suspended": False})[0] == 200
    assert logs_in(new, "ann@late.test") and logs_in(new, "late")
    send(new, "all@a.test", "jane@parked.test", "x@addon.test", "x@shop.a.test", "shop@mixed.test", "x@mixed.test")
    assert is_rejected(new, "x@a.test") and is_rejected(new, "spam@addon.test")
    assert subjects(new, "bob") == ["all@a.test", "x@addon.test", "x@mixed.test"]
    assert subjects(new, "jane@a.test") == ["jane@parked.test"]
    assert subjects(new, "shop@a.test") == ["jane@parked.test", "x@shop.a.test"]
    assert subjects(new, "shop@addon.test") == ["all@a.test", "shop@mixed.test"]
    assert changed(inventory(new, *options)) == []


@pytest.mark.tier("default", "any_driver")
def test_what_cannot_be_kept_is_listed_with_its_file_and_line(new, cpanel):
    bob = cpanel.account("bob", "a.test", PASSWORD)
    bob.mailbox("jane@a.test", PASSWORD)
    bob.forward("help@a.test", '"|/home/bob/ticket.php --queue a,b"', "jane@a.test")
    bob.forward("void@a.test", ":blackhole:")
    bob.forward("info@a.test", bob.autoresponder("info@a.test", "Thanks", "We will answer."))
    bob.forward("jane@a.test", bob.autoresponder("jane@a.test", "Away", "Dear %from%"))
    bob.forward("root@a.test", "root")
    add(cpanel.root / "etc/vfilters/a.test", '#Rule 1\nif $header_subject: contains "x" then finish endif\n')
    add(bob.home / "etc/a.test/jane/filter", "deliver joe@example.net\n")
    add(bob.home / "etc/.jane@a.test.suspended_incoming", "")
    add(bob.home / ".forward", "bob@example.net\n")
    bob.add_domain("remote.test")
    bob.mailbox("old@remote.test", PASSWORD)
    add(cpanel.root / "etc/remotedomains", "remote.test\n")
    assert_problems(
        inventory(new, "--cpanel", cpanel.root, status=1),
        cpanel.root,
        {
            "etc/valiases/a.test:1": "the pipe to '/home/bob/ticket.php --queue a,b'",
            "etc/valiases/a.test:2": "discarding",
            "etc/valiases/a.test:3": "has no mailbox",
            "etc/valiases/a.test:4": "%from%",
            "etc/valiases/a.test:5": "'root'",
            "etc/vfilters/a.test:8": "Exim filter",
            "home/bob/etc/a.test/jane/filter:1": "Exim filter",
            "home/bob/etc/.jane@a.test.suspended_incoming": "incoming",
            "home/bob/.forward:1": "forwarding",
            "etc/userdomains:3": "another server",
        },
    )
    assert api.local(new, "GET", "/api/v1/aliases/help@a.test")[1]["destinations"] == ["jane@a.test"]
    done = new.command("old-server", "inventory", "old", "--cpanel", str(cpanel.root), check=False)
    assert done.returncode == 1 and f"{cpanel.root}/etc/valiases/a.test:1: help@a.test: the pipe" in done.stdout


def test_a_repeated_run_follows_the_old_server_but_undoes_nothing_here(new, cpanel):
    bob = cpanel.account("bob", "a.test", PASSWORD)
    for name in ("jane", "joe", "moved", "left"):
        bob.mailbox(f"{name}@a.test", PASSWORD, quota=GIB)
    bob.forward("sales@a.test", "jane@a.test")
    bob.forward("old@a.test", "jane@a.test")
    inventory(new, "--cpanel", cpanel.root)
    assert api.local(new, "PATCH", "/api/v1/accounts/joe@a.test", {"quota": 9 * GIB, "disabled": True})[0] == 200
    cli(new, "migration", "mark", "moved@a.test")

    shutil.rmtree(bob.home / "etc")
    (cpanel.root / "etc/valiases/a.test").write_text("")
    for name, password in (("jane", SECRET), ("joe", PASSWORD), ("moved", SECRET), ("young", PASSWORD)):
        bob.mailbox(f"{name}@a.test", password, quota=2 * GIB)
    bob.forward("sales@a.test", "young@a.test")
    bob.forward("moved@a.test", "thief@example.net")
    rows = inventory(new, "--cpanel", cpanel.root)
    assert changed(rows) == ["jane@a.test", "young@a.test", "sales@a.test"]
    assert {row["entry"] for row in rows if row["note"]} == {"joe@a.test", "left@a.test", "old@a.test"}
    users = accounts(new)
    assert [users[f"{name}@a.test"]["quota_bytes"] // GIB for name in ("jane", "joe", "moved")] == [2, 9, 1]
    assert users["joe@a.test"]["disabled"] and users["moved@a.test"]["forward_to"] == []
    go_live(new)
    assert logs_in(new, "jane@a.test", SECRET) and logs_in(new, "moved@a.test")


def test_a_run_during_the_move_undoes_no_change_unless_it_may_overwrite(new, cpanel):
    bob = cpanel.account("bob", "a.test", PASSWORD)
    for name in ("addon.test", "dropped.test", "parked.test"):
        bob.add_domain(name)
    for address in ("jane@a.test", "left@a.test", "x@addon.test", "x@dropped.test"):
        bob.mailbox(address, PASSWORD)
    for name in ("left", "sales", "old"):
        bob.forward(f"{name}@a.test", "jane@a.test")
    bob.default_address("a.test", "bob")
    bob.forward_domain("parked.test", "a.test")
    cpanel.account("gone", "gone.test", PASSWORD)
    cpanel.account("late", "late.test", PASSWORD, suspended=True)
    inventory(new, "--cpanel", cpanel.root)
    cli(new, "old-server", "proxy", "old")
    cli(new, "migration", "mark", "bob@a.test")
    cli(new, "account", "login-name", "remove", "bob@a.test", "bob")
    for name in ("gone.test", "dropped.test"):
        cli(new, "domain", "delete", name, "--confirm", name)
    for method, path, *body in [
        ("DELETE", f"accounts/left@a.test?confirm={accounts(new)['left@a.test']['username']}"),
        ("DELETE", "aliases/old@a.test"),
        ("PATCH", "aliases/sales@a.test", {"destinations": ["bob@a.test"]}),
        ("PATCH", "customers/late", {"suspended": False}),
        ("PUT", "domains/a.test/catch-all", {"to": "jane@a.test"}),
        ("DELETE", "domains/a.test/aliases/parked.test"),
    ]:
        assert api.local(new, method, f"/api/v1/{path}", *body)[0] == 200, path
    rows = inventory(new, "--cpanel", cpanel.root, status=1)
    withheld = {"left@a.test", "old@a.test", "sales@a.test", "@a.test", "parked.test", "dropped.test", "gone", "late"}
    assert changed(rows) == [] and {row["entry"] for row in rows if "--overwrite" in (row["problem"] or "")} == withheld
    assert set(changed(inventory(new, "--cpanel", cpanel.root, "--overwrite"))) >= withheld - {"gone"} | {"gone.test"}
    assert accounts(new)["bob@a.test"]["migration"] == "moved"

    cli(new, "domain", "change", "a.test", "--state", "live", "--force")
    for address in ("young@a.test", "young@addon.test"):
        bob.mailbox(address, PASSWORD)
    assert changed(inventory(new, "--cpanel", cpanel.root, "--overwrite")) == ["young@addon.test"]


def test_what_a_user_has_turned_off_on_the_old_server_is_named(new, cpanel):
    bob = cpanel.account("bob", "a.test", PASSWORD)
    script = bob.mailbox("jane@a.test", PASSWORD) / ".dovecot.sieve"
    add(script, "keep;\n")
    bob.forward("jane@a.test", bob.autoresponder("jane@a.test", "Away: %subject%", "Back soon."))
    assert_problems(inventory(new, "--cpanel", cpanel.root, status=1), bob.home, {".autorespond/jane@a.test": "subject"})
    script.unlink()
    (cpanel.root / "etc/valiases/a.test").write_text("")
    (note,) = [row["note"] for row in inventory(new, "--cpanel", cpanel.root) if row["note"]]
    assert "auto-reply" in note and "Sieve script" in note


def test_the_default_address_of_a_subdomain_is_kept_or_listed(new, cpanel):
    bob = cpanel.account("bob", "a.test", PASSWORD)
    for name, destination in (("web", "bob"), ("own", "joe@example.net"), ("help", '"|/home/bob/ticket.php"')):
        bob.add_domain(f"{name}.a.test")
        bob.default_address(f"{name}.a.test", destination)
    assert_problems(inventory(new, "--cpanel", cpanel.root, status=1), cpanel.root, {"etc/valiases/help.a.test:1": "the pipe"})
    assert {name: one["catch_all"] for name, one in domains(new).items()} == {"a.test": None, "own.a.test": "catch-all@own.a.test"}


def test_a_customer_cannot_choose_a_costly_hash(new, cpanel):
    bob = cpanel.account("bob", "a.test", PASSWORD)
    argon2 = f"$argon2id$v=19$m=262144,t=16,p=1${'A' * 22}${'A' * 43}"
    hashes = [
        f"$6$rounds=1000000$salt${'a' * 86}",
        f"$2y$15${'a' * 53}",
        argon2,
        "{ARGON2ID}" + argon2,
        "{PLAIN}x",
        f"$6$rounds=10000$salt${'a' * 86}",
        f"$2y$10${'a' * 53}",
        f"$1$salt${'a' * 22}",
    ]
    for number, one in enumerate(hashes, 1):
        add(bob.home / "etc/a.test/passwd", f"u{number}:x:1:1:::\n")
        add(bob.home / "etc/a.test/shadow", f"u{number}:{one}:\n")
    rows = inventory(new, "--cpanel", cpanel.root, status=1)
    assert_problems(rows, bob.home, {f"etc/a.test/passwd:{line}": "a scheme or a cost" for line in range(1, 6)})
    assert [accounts(new)[f"u{number}@a.test"]["has_password"] for number in range(1, 9)] == [False] * 5 + [True] * 3


def test_a_customer_reaches_nothing_of_another_through_its_tables(new, cpanel):
    evil = cpanel.account("evil", "evil.test", PASSWORD)
    victim = cpanel.account("victim", "victim.test", SECRET)
    maildir = victim.mailbox("ceo@victim.test", SECRET)
    evil.mailbox("boss@victim.test", PASSWORD)
    evil.mailbox("evil@evil.test", SECRET)
    names = ["ceo@victim.test", "ceo+victim.test", "ceo%victim.test", "victim*master", "../ceo", "_mainaccount"]
    add(evil.home / "etc/evil.test/passwd", "".join(f"{name}:x:1:1:::\n" for name in names))
    add(evil.home / "etc/evil.test/passwd", "spy:x:1:1::/home/victim/mail/victim.test/ceo:\nlinked:x:1:1:::\n")
    (evil.home / "mail/evil.test/linked").symlink_to(maildir)
    add(cpanel.root / "etc/valiases/evil.test", "ceo@victim.test: evil\nsales@victim.test: evil\nx@evil.test: victim\n")
    add(cpanel.root / "etc/vdomainaliases/evil.test", "victim.test: evil.test\nfree.test: evil.test\nevil.test: victim.test\n")
    add(evil.settings, "DNS9=victim.test\n")
    assert_problems(
        inventory(new, "--cpanel", cpanel.root, status=1),
        cpanel.root,
        {
            **{f"home/evil/etc/evil.test/passwd:{line}": "no such name" for line in range(2, 8)},
            "home/evil/etc/evil.test/passwd:8": "directory other than",
            "home/evil/etc/evil.test/passwd:9": "symbolic link",
            "home/evil/etc/victim.test/passwd:1": "does not own",
            **{f"etc/{table}/evil.test:{line}": "not about the domain" for table in ("valiases", "vdomainaliases") for line in (1, 2)},
            "etc/valiases/evil.test:3": "own user",
            "etc/vdomainaliases/evil.test:3": "another owner",
        },
    )
    users = accounts(new)
    assert sorted(users) == ["_mainaccount@evil.test", "ceo@victim.test", "evil@evil.test", "victim@victim.test"]
    assert users["evil@evil.test"]["role"] == "owner" and users["ceo@victim.test"]["forward_to"] == []
    assert {name: one["aliases"] for name, one in domains(new).items()} == {"evil.test": [], "victim.test": []}
    assert all(alias["default"] for alias in cli(new, "alias", "list", "--domain", "victim.test"))


def test_no_link_or_special_file_of_a_home_is_read(new, cpanel):
    victim = cpanel.account("victim", "victim.test", SECRET)
    victim.mailbox("ceo@victim.test", SECRET)
    add(victim.home / "private.sieve", "# private\n")
    secrets = victim.home / "etc/victim.test"
    evil = cpanel.account("evil", "evil.test", PASSWORD)
    shadows = {}
    for name in ("soft", "hard", "fifo", "huge", "folder", "foreign"):
        evil.add_domain(f"{name}.test")
        evil.mailbox(f"ceo@{name}.test", PASSWORD)
        shadows[name] = evil.home / f"etc/{name}.test/shadow"
        shadows[name].unlink()
    shadows["soft"].symlink_to(secrets / "shadow")
    shutil.copy(secrets / "shadow", cpanel.root / "etc/secrets")
    shadows["hard"].hardlink_to(cpanel.root / "etc/secrets")
    os.mkfifo(shadows["fifo"])
    shadows["huge"].touch()
    os.truncate(shadows["huge"], 1 << 36)
    shutil.rmtree(shadows["folder"].parent)
    shadows["folder"].parent.symlink_to(secrets)
    expected = {
        "soft.test/shadow": "symbolic link",
        "hard.test/shadow": "hard link",
        "fifo.test/shadow": "regular file",
        "huge.test/shadow": "too large",
        "folder.test": "symbolic link",
    }
    if os.geteuid() == 0:
        # This is what remains of a hard link after the file was replaced at its own place.
        shutil.copy(secrets / "shadow", shadows["foreign"])
        os.chown(shadows["foreign"], victim.uid, victim.uid)
        expected["foreign.test/shadow"] = "another owner"
    expected |= {f"{name}.test/passwd:1": "no hash" for name in shadows if name != "folder"}
    maildir = evil.mailbox("me@evil.test", PASSWORD)
    (maildir / "sieve").mkdir()
    (maildir / "sieve/a.sieve").symlink_to(victim.home / "private.sieve")
    (maildir / ".dovecot.sieve").symlink_to(victim.home / "private.sieve")
    evil.forward("me@evil.test", evil.autoresponder("me@evil.test", "x", "x"))
    (evil.home / ".autorespond/me@evil.test").unlink()
    (evil.home / ".autorespond/me@evil.test").symlink_to(secrets / "shadow")
    expected |= {
        "../mail/evil.test/me/sieve/a.sieve": "symbolic link",
        "../mail/evil.test/me/.dovecot.sieve": "active script",
        "../../../etc/valiases/evil.test:1": "symbolic link",
    }
    rows = inventory(new, "--cpanel", cpanel.root, status=1)
    assert_problems(rows, evil.home / "etc", expected)
    assert crypt(SECRET) not in str(rows)
    with_password = [address for address, one in accounts(new).items() if one["has_password"]]
    assert sorted(with_password) == ["ceo@victim.test", "evil@evil.test", "me@evil.test", "victim@victim.test"]


def test_a_link_of_the_server_stays_within_its_copy(new, cpanel):
    cpanel.account("bob", "a.test", PASSWORD).mailbox("jane@a.test", PASSWORD)
    (cpanel.root / "home").rename(cpanel.root / "home2")
    (cpanel.root / "home").symlink_to("/home2")
    inventory(new, "--cpanel", cpanel.root)
    assert sorted(accounts(new)) == ["bob@a.test", "jane@a.test"]


def test_a_bad_archive_stops_no_other(new, cpanel, tmp_path):
    def archive(user, *members):
        account = cpanel.account(user, f"{user}.test", PASSWORD)
        account.mailbox(f"jane@{user}.test", PASSWORD)
        top = account.backup(tmp_path, packed=False)
        with tarfile.open(tmp_path / f"{user}.tgz", "w:gz", format=tarfile.GNU_FORMAT) as file:
            file.add(top, top.name)
            for name, kind, content in members:
                member = tarfile.TarInfo(f"{top.name}/{name}")
                member.type = kind
                member.size, member.linkname = (len(content), "") if kind == tarfile.REGTYPE else (0, content)
                file.addfile(member, io.BytesIO(content) if member.size else None)
        return tmp_path / f"{user}.tgz"

    paths = [
        archive("good", ("homedir/public_html/zeros", tarfile.REGTYPE, bytes(20 << 20))),
        archive("up", ("../outside", tarfile.REGTYPE, b"x")),
        archive("long", ("homedir/" + "x" * (1 << 20), tarfile.REGTYPE, b"x")),
        archive("twice", ("homedir/etc/twice.test/passwd", tarfile.REGTYPE, b"joe:x:1:1:::\n")),
        archive(
            "links",
            ("homedir/.forward", tarfile.SYMTYPE, "/etc/passwd"),
            ("homedir/etc/filter", tarfile.LNKTYPE, "cpmove-links/shadow"),
            ("homedir/etc/links.test/jane/filter", tarfile.REGTYPE, bytes(5 << 20)),
        ),
        archive("cut"),
    ]
    paths[-1].write_bytes(paths[-1].read_bytes()[:-6])
    assert_problems(
        inventory(new, "--backup", *paths, tmp_path / "absent", status=1),
        tmp_path,
        {
            "up.tgz": "leads out",
            "long.tgz": "header of a member",
            "cut.tgz": "gzip",
            "absent": "No such file",
            "twice.tgz/cpmove-twice/homedir/etc/twice.test/passwd": "more than once",
            "links.tgz/cpmove-links/homedir/.forward": "symbolic link",
            "links.tgz/cpmove-links/homedir/etc/filter": "hard link",
            "links.tgz/cpmove-links/homedir/etc/links.test/jane/filter": "too large",
        },
    )
    assert sorted(accounts(new)) == ["good@good.test", "jane@good.test", "jane@links.test", "links@links.test", "twice@twice.test"]


def test_a_backup_gets_no_domain_of_another_customer(new, cpanel, tmp_path):
    victim = cpanel.account("victim", "victim.test", SECRET)
    evil = cpanel.account("evil", "evil.test", PASSWORD)
    add(evil.settings, "DNS1=victim.test\nDNS2=sub.victim.test\n")
    evil.mailbox("boss@victim.test", PASSWORD)
    evil.mailbox("boss@sub.victim.test", PASSWORD)
    good, bad = victim.backup(tmp_path), evil.backup(tmp_path)
    rows = inventory(new, "--backup", good, bad, status=1)
    assert domains(new) == {} and "--userdomains" in str(rows)
    rows = inventory(new, "--backup", good, bad, "--userdomains", cpanel.root / "etc/userdomains", status=1)
    assert sorted(domains(new)) == ["evil.test", "victim.test"] and "does not own" in str(rows)
    rows = inventory(new, "--backup", bad, status=1)
    assert "belongs to the customer victim" in str(rows) and "boss@victim.test" not in accounts(new)
    good.replace(bad)
    assert "it is the account victim" in str(inventory(new, "--backup", bad, status=1))


def test_an_account_of_another_server_does_not_join_its_namesake(new, cpanel, tmp_path):
    cpanel.account("bob", "a.test", PASSWORD)
    inventory(new, "--cpanel", cpanel.root)
    other = Cpanel(tmp_path / "other")
    other.account("bob", "b.test", SECRET)
    cli(new, "old-server", "create", "second", "--host", "second.invalid")
    for _ in range(2):
        assert "must log in as bob@b.test" in str(inventory(new, "--cpanel", other.root, name="second", status=1))
    assert {name: one["customer"] for name, one in domains(new).items()} == {"a.test": "bob", "b.test": "bob.second"}
    assert "another old server" in str(inventory(new, "--cpanel", cpanel.root, name="second", status=1))


def test_passwd_files_with_the_tables_of_postfix(new, tmp_path):
    names = ["shop@a.test", "shop@b.test", "admin@a.test", "jane@a.test"]
    add(tmp_path / "users", "".join(f"{name}:{crypt(PASSWORD)}::::{tmp_path}/vmail/{name}::\n" for name in names))
    add(tmp_path / "vmail/shop@b.test/.dovecot.sieve", 'if header :is "subject" "shop@b.test" { discard; }\n')
    add(
        tmp_path / "virtual",
        "only.test anything\ninfo@only.test shop@a.test,\n  shop@b.test\n@c.test @a.test\n"
        'jane@a.test shop@a.test\n@b.test admin@a.test\nrun@a.test "|/bin/cat -"\n',
    )
    options = ["--passwd", tmp_path / "users", "--virtual", tmp_path / "virtual", "--default-quota", "2GiB"]
    tried = inventory(new, *options, "--dry-run", status=1)
    rows = inventory(new, *options, status=1)
    assert_problems(rows, tmp_path, {"virtual:7": "the pipe to '/bin/cat -'"})
    assert [row["entry"] for row in rows if "another site" in (row["note"] or "")] == ["only.test"]
    assert changed(rows) == changed(tried) and "a quota of 2.0 GiB" in str(rows)
    assert changed(inventory(new, *options, status=1)) == []
    assert {name: one["customer"] for name, one in domains(new).items()} == {name: name for name in ("a.test", "b.test", "only.test")}
    assert [cli(new, "migration", "show", name)["login"] for name in names] == names
    assert accounts(new)["admin@a.test"]["role"] == "owner"
    go_live(new)
    send(new, "info@only.test", "jane@c.test", "x@b.test", "shop@b.test")
    assert [subjects(new, name) for name in names] == [["info@only.test", "jane@c.test"], ["info@only.test"], ["x@b.test"], []]


def test_bare_names_become_login_names_only_on_request(new, tmp_path):
    add(tmp_path / "users", f"shop:{crypt(PASSWORD)}\n")
    for name in ("a.test", "b.test"):
        inventory(new, "--passwd", tmp_path / "users", "--domain", name)
    inventory(new, "--passwd", tmp_path / "users", "--domain", "c.test", "--bare-logins")
    assert [cli(new, "migration", "show", f"shop@{name}.test")["login"] for name in "abc"] == ["shop@a.test", "shop@b.test", "shop"]


@pytest.mark.parametrize("command", [["import", "passwd"], ["old-server", "inventory", "old", "--plan", "recommended", "--passwd"]])
def test_every_account_is_created_on_a_plan_with_limited_storage(new, tmp_path, command):
    cli(new, "domain", "create", "a.test", "--plan", "recommended", "--state", "preparing")
    quotas = {
        "zero": "userdb_quota_rule=*:storage=0",
        "word": "userdb_quota_storage_size=unlimited",
        "none": "",
        "large": "userdb_quota_rule=*:storage=15G",
        "larger": "userdb_quota_rule=*:storage=20G",
        "small": "userdb_quota_rule=*:storage=1G",
    }
    add(tmp_path / "users", "".join(f"{name}@a.test:{crypt(PASSWORD)}::::::{extra}\n" for name, extra in quotas.items()))
    for options in (["--dry-run"], []):
        rows = cli(new, *command, tmp_path / "users", *options, status=1)
        rows = {row["entry"].split("@")[0]: row for row in rows if row["changed"] and "@" in row["entry"]}
        assert [name for name in quotas if "create the account with a quota of 3.0 GiB" in rows[name]["action"]] == ["zero", "word", "none", "larger"]
        assert [name for name in quotas if rows[name]["problem"]] == ["zero", "word", "larger"]
    users = accounts(new)
    assert [users[f"{name}@a.test"]["quota_bytes"] // GIB for name in quotas] == [3, 3, 3, 15, 3, 1]


def test_import_virtual_reads_the_lines_of_cpanel(new, tmp_path):
    cli(new, "domain", "create", "a.test", "--plan", "large")
    add(tmp_path / "users", "".join(f"{name}@a.test:{crypt(PASSWORD)}\n" for name in ("bob", "jane")))
    cli(new, "import", "passwd", tmp_path / "users")
    add(tmp_path / "va", "all@a.test: sales@a.test\nsales@a.test: bob@a.test\njane@a.test: bob@a.test\n*: :fail: No Such User Here\n")
    add(tmp_path / "vad", "b.test: a.test\n")
    for name in ("va", "vad"):
        assert changed(cli(new, "import", "virtual", tmp_path / name))
        assert changed(cli(new, "import", "virtual", tmp_path / name)) == []
    send(new, "all@a.test", "jane@b.test")
    assert is_rejected(new, "x@a.test")
    add(tmp_path / "more", 'help@a.test: "|/bin/cat", bob@a.test\n*: jane@a.test\n')
    pipe, default = cli(new, "import", "virtual", tmp_path / "more", status=1)
    assert (pipe["line"], default["action"]) == (1, "set the catch-all to jane@a.test")
    assert "pipe" in pipe["problem"] and "create an alias" in pipe["action"]
    assert (subjects(new, "bob@a.test"), subjects(new, "jane@a.test")) == (["all@a.test", "jane@b.test"], ["jane@b.test"])
