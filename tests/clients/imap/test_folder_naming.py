"""Tests accounts that keep the folder separator and the namespace prefix of their old server."""

import json

import pytest

import mail
from dovecot_peer import PROGRAMS
from imap_talk import Talk, tokens
from nodes import free_port
from old_server import OldServer
from programs import fixture_needs
from tenants import Tenant, call, console, home
from test_own_account import rule

pytestmark = pytest.mark.tier("full", "three_nodes", "five_nodes", "any_driver")

MESSAGE = b"From: a@example.org\r\nSubject: old\r\n\r\nText\r\n"
JANE = {"username": "jane", "password": "secret"}
# U+2024 in modified UTF-7, which stands for a dot within a level.
DOT = "&ICQ-"


class PrefixedServer(OldServer):
    def settings(self):
        return super().settings().replace("separator = .", f"separator = .\n  prefix = {self.prefix}")


@pytest.fixture(params=["", "INBOX."])
@fixture_needs(*PROGRAMS)
def old(request):
    made = PrefixedServer("jane:{PLAIN}secret\n")
    made.prefix = request.param
    made.ports["imap"] = free_port("127.0.0.1")
    yield made.start()
    made.stop()


@pytest.fixture
def tenant(server):
    return Tenant(server)


def set_naming(server, account, separator, prefix=""):
    server.command("account", "folder-naming", account["username"], "--separator", separator, "--prefix", prefix)
    for node in server.nodes:
        assert console(node, "GET", f"{home(account)}/folder-naming") == {"separator": separator, "prefix": prefix}


def counts(server, account):
    """The number of messages by stored name, without the empty folders."""
    return {one["name"]: one["messages"] for one in console(server, "GET", f"{home(account)}/mailboxes")["items"] if one["messages"]}


def deliver(server, account, expected):
    with mail.lmtp(server) as client:
        client.sendmail("a@example.org", [account["address"]], MESSAGE.replace(b"old", b"new"))
    mail.wait_for(lambda: sum(counts(server, account).values()) >= sum(expected.values()), "the delivery")
    assert counts(server, account) == expected


def listed(talk, command):
    shown = {rb"\Noselect"} | (set() if command.startswith("LSUB") else {rb"\HasChildren", rb"\Sent"})
    return sorted((name, separator, sorted(shown.intersection(flags))) for _, _, flags, separator, name in map(tokens, talk.ok(command)))


def test_listings_equal_those_of_dovecot(server, tenant, old):
    set_naming(server, tenant.ann, ".", prefix := old.prefix)
    with Talk(old, JANE) as theirs, Talk(server, tenant.ann) as ours:
        for talk in theirs, ours:
            talk.ok("SUBSCRIBE INBOX")
            for name in "Work", "Work.2024", "Work.2024.Q1", "Caf&AOk-", "INBOX.Sub":
                talk.ok(f"CREATE {prefix}{name}")
            talk.ok(f"SUBSCRIBE {prefix}Work.2024")
        assert tokens(ours.ok("NAMESPACE")[0])[2] == tokens(theirs.ok("NAMESPACE")[0])[2]
        patterns = ['"" *', '"" %', '"" %.%', '"" INBOX', '"" INBOX.*', '"" inbox.%', 'INBOX. %', f"{prefix}Work. *", '"" Work/*', '"" *2024']
        commands = ['LIST "" ""'] + [f"{verb} {pattern}" for verb in ("LIST", "LSUB") for pattern in patterns]
        assert {one: listed(ours, one) for one in commands} == {one: listed(theirs, one) for one in commands}


def test_after_an_import_clients_and_rules_find_the_old_folders(server, tenant, old, tmp_path):
    ann, names = tenant.ann, [f"{old.prefix}Work.2024", f"{old.prefix}Sub"]
    with Talk(old, JANE) as talk:
        for name in names:
            talk.ok(f"CREATE {name}")
            talk.append(name, MESSAGE)
    script = tmp_path / "old.sieve"
    script.write_text('require "fileinto";' + "".join(f'fileinto "{name}";' for name in names))
    import_sieve = ["import", "sieve", str(script), "--account", ann["username"]]
    assert f"warning: no folder '{names[1]}', '{names[0]}'" in server.command(*import_sieve).stdout
    server.command("import", "imap", "--host", "127.0.0.1", "--port", str(old.ports["imap"]), "--security", "none", "--login", "jane",
                   "--account", ann["username"], "--password-stdin", "--wait", input="secret\n")
    assert "warning" not in server.command(*import_sieve).stdout
    deliver(server, ann, {"Work/2024": 2, "Sub": 2})
    with Talk(server, ann) as talk:
        assert [talk.select(name)[0] for name in names] == [2, 2]


def test_every_command_uses_the_naming_on_every_node(server, tenant):
    set_naming(server, tenant.ann, ".", "INBOX.")
    name = f"INBOX.a/b.v1{DOT}2"
    for node in server.nodes:
        with Talk(node, tenant.ann) as talk:
            assert talk.ok("NAMESPACE") == [b'* NAMESPACE (("INBOX." ".")) (("Other Users." ".")) NIL']
            talk.ok("CREATE INBOX.new.")
            talk.ok(f"RENAME inbox.new {name}")
            talk.append(name, MESSAGE)
            talk.select(name)
            talk.ok(f"COPY 1 {name}")
            talk.ok(f'APPEND {name} CATENATE (URL "/INBOX.a%2Fb.v1%E2%80%A42/;UID=1")')
            talk.ok(f'SETMETADATA {name} (/private/comment "x")')
            talk.ok("UNSELECT")
            for command in ("STATUS {} (MESSAGES)", "GETQUOTAROOT {}", "GETACL {}", "MYRIGHTS {}", "GETMETADATA {} /private/comment",
                            'LIST "" {}', "ESEARCH IN (subtree INBOX) ALL", "ESEARCH IN (mailboxes {}) ALL"):
                assert name in talk.ok(command.format(name))[0].decode(), command
            assert counts(server, tenant.ann) == {"a\u2215b/v1.2": 3}
            for outside in "Sent", "INBOX.INBOX", "INBOX..x":
                talk.no(f"SELECT {outside}", b"[NONEXISTENT]")
                talk.no(f"CREATE {outside}", b"[CANNOT]")
            talk.ok(f"DELETE {name}")
    with Talk(server, tenant.ann, enable=["IMAP4rev2"]) as watcher, Talk(server, tenant.ann) as talk:
        assert b'* LIST () "." INBOX.Sent' in watcher.ok("EXAMINE INBOX.Sent")
        watcher.ok("NOTIFY SET (subtree INBOX (MailboxName))")
        talk.ok("RENAME INBOX.a/b INBOX.c")
        assert watcher.response().endswith(b'"." INBOX.c ("OLDNAME" (INBOX.a/b))\r\n')


def test_shared_folders_have_the_naming_of_their_reader(server, tenant):
    set_naming(server, tenant.ann, "\\")
    set_naming(server, tenant.bob, ".", "INBOX.")
    with Talk(server, tenant.ann) as talk:
        talk.ok(r'CREATE "Work\\2024"')
        talk.ok(rf'SETACL "Work\\2024" {tenant.bob["address"]} lri')
    name = f"Other Users.{tenant.ann['address'].replace('.', DOT)}.Work.2024"
    with Talk(server, tenant.bob) as talk:
        mail.wait_for(lambda: listed(talk, 'LIST "Other Users." %.%.%') == [(name.encode(), b".", [])], "the share")
        talk.append(name, MESSAGE)
        assert talk.select(name)[0] == 1
    assert counts(server, tenant.ann) == {"Work/2024": 1}


def test_scripts_use_the_naming_and_the_rules_of_the_webmail_do_not(server, tenant, tmp_path):
    ann = tenant.ann
    console(server, "PUT", f"{home(ann)}/rules", {"revision": 0, "rules": [rule("new", move_to="example.org")]})
    set_naming(server, ann, ".", "INBOX.")
    with Talk(server, ann) as talk:
        talk.ok(f"CREATE INBOX.v1{DOT}2")
        talk.ok(r"CREATE INBOX.Old.Mail (USE (\Archive))")
        talk.ok('SETMETADATA INBOX.Old.Mail (/private/comment "x")')
    (script := tmp_path / "own.sieve").write_text(r"""
        require ["fileinto", "include", "mailbox", "mboxmetadata", "special-use"];
        include "rules";
        if allof (mailboxexists "INBOX.Old.Mail", specialuse_exists "INBOX.Old.Mail" "\\Archive",
                  metadataexists "INBOX.Old.Mail" "/private/comment", metadata "INBOX.Old.Mail" "/private/comment" "x") {
            fileinto :specialuse "\\Archive" "INBOX.Other";
        }
        fileinto "INBOX.A.B"; fileinto "A.B"; fileinto "C/D"; fileinto "v1.2"; fileinto "INBOX";""")
    server.command("import", "sieve", str(script), "--account", ann["username"])
    deliver(server, ann, dict.fromkeys(["example.org", "Old/Mail", "A/B", "C/D", "v1.2", "INBOX"], 1))


def test_an_import_spares_accounts_in_use_and_earlier_choices(server, tenant):
    def offer(account):
        return console(server, "PUT", f"{home(account)}/folder-naming", {"separator": ".", "if_unused": True})["separator"]

    with Talk(server, tenant.ann) as talk:
        mail.wait_for(lambda: console(server, "GET", home(tenant.ann))["last_sign_in_ms"], "the sign-in")
        set_naming(server, tenant.bob, "/")
        assert [offer(one) for one in (tenant.ann, tenant.bob, tenant.create("new"))] == ["/", "/", "."]
        set_naming(server, tenant.ann, ".", "INBOX.")
        talk.select("Sent")
    for field, body in ("separator", {"separator": ".."}), ("prefix", {"separator": ".", "prefix": "INBOX/"}):
        status, response = call(server, tenant.ann, "PUT", f"{home(tenant.ann)}/folder-naming", body)
        assert status == 422 and f'"field": "{field}"' in json.dumps(response)
