"""Moves of accounts that were filled before, or that have unusual folders, messages or addresses."""

import contextlib
import os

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

pytestmark = needs(*PROGRAMS)
NAMES = "files login login@old.example both both@old.example large drained tested unlisted merged renamed special empty".split()


@pytest.fixture(scope="module")
def dovecot():
    yield from running(Namespaces("".join(f"{name}:{{PLAIN}}{PASSWORD}\n" for name in NAMES)))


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


def test_the_store_is_consistent_after_all_moves(new):
    check_store(new)
