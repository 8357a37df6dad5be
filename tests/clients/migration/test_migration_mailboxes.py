"""Moves of accounts that were filled before, or that have unusual folders, messages or addresses."""

import contextlib
import os
import poplib

import pytest

import mail
from clustered import text
from conftest import needs
from dovecot_peer import PROGRAMS
from moving import Relay
from old_server import append, expunge, ok, state
from test_import_dovecot import cli, write_maildir
from test_import_imap import PASSWORD, Account, Namespaces, cyrus, new, running  # noqa: F401 (fixtures)
from test_import_imap import test_the_store_is_consistent_after_all_imports as check_store

pytestmark = [pytest.mark.tier("full", "any_driver"), needs(*PROGRAMS)]
NAMES = """files login login@old.example both both@old.example large drained tested unlisted merged renamed special empty
           mixed spelled-files spelled-imap denied polling ids named-move named-copy""".split()


class Denying(Namespaces):
    """Refuses the users in the file `deny.pop3` in that protocol."""

    def settings(self):
        text = super().settings()
        block = (f"passdb deny {{\n  driver = passwd-file\n  passwd_file_path = {self.folder}/deny.%{{protocol}}"
                 if "dovecot_config_version" in text else f"passdb {{\n  driver = passwd-file\n  args = {self.folder}/deny.%s")
        for protocol in ("imap", "pop3"):
            (self.folder / f"deny.{protocol}").touch()
        return text.replace("passdb", block + "\n  deny = yes\n}\npassdb", 1)

    def deny(self, account):
        def is_denied():
            (self.folder / "deny.pop3").write_text(f"{account.name}\n")
            try:
                self.pop3(account.source).quit()
            except poplib.error_proto:
                return True

        mail.wait_for(is_denied, "the refusal of POP3", 30)


@pytest.fixture(scope="module")
def dovecot():
    yield from running(Denying("".join(f"{name}:{{PLAIN}}{PASSWORD}\n" for name in NAMES)))


def copy_files(account, *options, status=0):
    return cli(account.new, "import", "dovecot", account.old.maildir(account.name), "--account", account.address, *options, status=status)


@pytest.mark.parametrize("way", ["files", "login", "both"])
def test_a_move_continues_an_earlier_import(dovecot, new, way):
    account = Account(dovecot, new, way, migrates=True)
    with account.there() as client:
        append(client, "INBOX", *map(text, range(5)))
        for name in ("Work", "Work.2024", "Renamed", "Deleted"):
            ok(client.create(name))
            append(client, name, text(name))
        if way != "login":
            copy_files(account)
        if way != "files":
            cli(new, "import", "imap", *dovecot.host(), "--account", account.address, "--login", f"{way}@old.example",
                "--password-stdin", "--wait", input=PASSWORD)
        append(client, "INBOX", text("later"))
        expunge(client, "INBOX", "2")
        ok(client.uid("STORE", "1", "+FLAGS", r"(\Flagged)")), ok(client.subscribe("Work.2024"))
        ok(client.rename("Renamed", "Other")), ok(client.delete("Deleted"))
    assert account.move()["added"] == 2 or way == "both"
    assert copy_files(account, status=1)
    cli(new, "migration", "finish", account.domain)
    assert state(new, account.target) == state(dovecot, account.source)
    there, here = account.unique_ids()
    assert here == there


def test_an_import_by_imap_continues_that_of_the_files_but_not_the_reverse(dovecot, new):
    account = Account(dovecot, new, "mixed")
    with account.there() as client:
        ok(client.create("Work"))
        append(client, "INBOX", *map(text, range(3))), append(client, "Work", text("work"))
        copy_files(account)
        append(client, "INBOX", text("later"))
        expunge(client, "INBOX", "2")
    assert account.copy()["added"] == 1
    assert "continue with that import" in str(copy_files(account, status=1))
    account.assert_equal()


@pytest.mark.parametrize("way", ["files", "imap"])
def test_a_decomposed_folder_name_keeps_its_spelling(dovecot, new, way):
    account, decomposed, composed = Account(dovecot, new, f"spelled-{way}"), "E&AwE-te&AwE-", "&AMk-t&AOk-"
    with account.there() as client:
        for name in (decomposed, f"{decomposed}.No&Aws-l", "caf&AOk-"):
            ok(client.create(f'"{name}"')), ok(client.subscribe(f'"{name}"'))
            append(client, name, text(name))
    state(dovecot, account.source)
    copy_files(account) if way == "files" else account.copy()
    cli(new, "account", "folder-naming", account.address, "--separator", ".")
    account.assert_equal()
    with account.here() as client:
        append(client, decomposed, text("one")), append(client, composed, text("other"))
    assert len(account.bodies()[decomposed]) == 3


@pytest.mark.parametrize("way", ["move", "copy"])
def test_the_old_server_corrects_the_naming_that_was_set_for_its_files(dovecot, new, way):
    account = Account(dovecot, new, f"named-{way}", migrates=True)
    for name in ("cur/1.a:2,", ".Work.2024/cur/2.a:2,"):
        account.drop(name, text(name))
    state(dovecot, account.source)
    copy_files(account, "--prefix", "INBOX.")
    getattr(account, way)()
    account.assert_equal()


def test_an_account_that_is_denied_pop3_moves(dovecot, new):
    account = Account(dovecot, new, "denied", migrates=True)
    account.drop("cur/1.a:2,", text("one"))
    dovecot.deny(account)
    assert "denies POP3" in str(account.move()["notes"])
    account.assert_equal()


def test_a_refusal_of_pop3_stops_the_move_of_an_account_with_a_pop3_client(dovecot, new):
    account = Account(dovecot, new, "polling", migrates=True)
    account.drop("cur/1.a:2,", text("one"))
    cli(new, "account", "login-name", "add", account.address, account.name)
    account.migrate()
    mail.pop3(new, account.target).quit()
    mail.wait_for(lambda: "pop3" in new.command("session", "history", account.address).stdout.lower(), "the history")
    dovecot.deny(account)
    assert "POP3" in str(account.move(status=1))


def test_a_large_folder_is_taken_over_and_an_excluded_one_stays(dovecot, new):
    account = Account(dovecot, new, "large", migrates=True)
    for name in (*(f"cur/{uid}.a:2," for uid in range(2100)), ".Past/cur/1.a:2,"):
        account.drop(name, text(name).replace(b"\r", b""))
    state(dovecot, account.source)
    copy_files(account)
    cli(new, "migration", "server", account.domain, "--host", "127.0.0.1", "--exclude", "Past")
    assert account.move()["added"] == 0
    account.assert_equal()


def test_imported_mail_that_a_pop3_client_has_deleted_does_not_return(dovecot, new):
    account = Account(dovecot, new, "drained", migrates=True)
    with account.there() as client:
        append(client, "INBOX", text("fetched"))
        copy_files(account)
        expunge(client, "INBOX", "1")
    account.move()
    assert account.bodies() == {}


@pytest.mark.parametrize("name", ["tested", "unlisted"])
def test_an_import_without_the_old_uids_is_replaced(dovecot, new, name):
    account = Account(dovecot, new, name, migrates=True)
    account.drop("cur/1.a:2,", text("theirs"))
    with account.here() as client:
        append(client, "INBOX", text("ours"))
    if name == "tested":
        state(dovecot, account.source)
    copy_files(account, "--new-uids")
    account.move()
    assert account.bodies() == {"INBOX": {1: text("theirs")}, "Before import": {1: text("ours")}}


def test_the_mail_of_another_account_with_the_same_uidvalidity_stays(dovecot, new, tmp_path):
    account = Account(dovecot, new, "merged", migrates=True)
    account.drop("cur/1.a:2,", text("own"))
    write_maildir(tmp_path, "of a predecessor", f"3 V{state(dovecot, account.source)['INBOX'][0]} N2\n1 :1.a\n")
    cli(new, "import", "dovecot", tmp_path, "--account", account.address)
    account.move()
    assert account.bodies() == {"INBOX": {1: text("own")}, "Before import": {1: text("of a predecessor")}}


def test_a_folder_that_is_renamed_there_after_the_move_is_not_collected_again(dovecot, new):
    account = Account(dovecot, new, "renamed", migrates=True)
    with account.there() as client:
        ok(client.create("Work"))
        append(client, "Work", text("early"))
        account.move()
        ok(client.rename("Work", "Other"))
        append(client, "Other", text("late"))
    cli(new, "migration", "finish", account.domain)
    assert account.bodies() == {"Work": {1: text("early"), 2: text("late")}}


def test_two_empty_folders_claim_one_special_use(dovecot, new):
    account = Account(dovecot, new, "special", migrates=True)
    with account.there() as client:
        ok(client.create('"Deleted Items"')), ok(client.create('"Deleted Messages"'))
    cli(new, "migration", "server", account.domain, "--host", "127.0.0.1", "--exclude", "Trash")
    account.move()
    assert {"Deleted Items", "Deleted Messages"} < state(new, account.target).keys()


def test_an_empty_file_is_a_message(dovecot, new):
    account = Account(dovecot, new, "empty", migrates=True)
    account.drop("cur/1.a:2,", b""), account.drop("cur/2.a:2,", text("whole"))
    account.move()
    account.assert_equal()
    with account.here() as client, contextlib.closing(mail.pop3(new, account.target)) as maildrop:
        ok(client.select()), ok(client.fetch("1", "(ENVELOPE BODYSTRUCTURE PREVIEW)")), ok(client.copy("1", "Trash"))
        assert ok(client.search(None, "TEXT", "whole")) == [b"2"] and not any(maildrop.retr(1)[1])


def test_old_mailboxes_with_the_addresses_of_a_new_domain_await_their_move(new, tmp_path):
    domain = "roles.example"
    cli(new, "domain", "create", domain, "--plan", "any", "--state", "preparing")
    (tmp_path / "accounts.csv").write_text("address\nwebmaster\n")
    cli(new, "account", "import", domain, tmp_path / "accounts.csv")
    assert "webmaster" not in new.command("alias", "list", "--domain", domain).stdout
    (tmp_path / "users").write_text(f"admin@{domain}:{{PLAIN}}{PASSWORD}\n")
    cli(new, "import", "passwd", tmp_path / "users", "--replace")
    assert [row["phase"] for row in cli(new, "migration", "list", domain)] == ["unmoved"] * 2


@needs("cyrus")
@pytest.mark.skipif(os.geteuid() != 0, reason="the standard ports need root")
def test_pop3_ids_are_read_without_an_option_or_reported(cyrus, new):
    account, host = Account(cyrus, new, "ids"), "127.0.143.110"
    with account.there() as client:
        append(client, "INBOX", text("one"))
    assert "--pop3" in str(account.copy()["notes"])
    with contextlib.ExitStack() as stack:
        for name, port in (("imap", 143), ("pop3", 110)):
            stack.callback(Relay(lambda name=name: ("127.0.0.1", cyrus.ports[name]), (host, port)).close)
            notes = account.copy(host=["--host", host, "--security", "none"]).get("notes")
            assert ("--pop3" in str(notes)) == (name == "imap")
    there, here = account.unique_ids()
    assert here == there


@pytest.mark.skipif(os.geteuid() != 0, reason="the standard ports need root")
def test_dovecots_own_format_of_pop3_ids_needs_no_option(dovecot, new):
    account, host = Account(dovecot, new, "ids"), "127.0.0.1"
    account.drop("cur/1.a:2,", text("one"))
    with contextlib.ExitStack() as stack:
        for name, port in (("imaps", 993), ("pop3s", 995)):
            stack.callback(Relay(lambda name=name: (host, dovecot.ports[name]), (host, port)).close)
        account.copy(host=["--host", host])
    there, here = account.unique_ids()
    assert here == there and list(there) == [b"1.a"]


def test_the_store_is_consistent_after_all_moves(new):
    check_store(new)
