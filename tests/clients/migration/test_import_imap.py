"""`import imap`, and the passes of a migration, against Dovecot, Cyrus and Courier."""

import os
import re
import shutil
import time

import pytest

import api
import mail
from clustered import text
from conftest import needs
from dovecot_peer import PROGRAMS
from nodes import Server
from old_server import MASTER, Gate, OldServer, append, expunge, ok, ordinary, state
from other_servers import USER, Courier, Cyrus
from programs import fixture_needs
from test_import_dovecot import cli, config, create_domains

pytestmark = [pytest.mark.tier("full", "any_driver"), needs(*PROGRAMS)]
PASSWORD = "an old password 1"
NAMES = "whole swap body size hosts ids rules keywords welcome-imap welcome-dovecot used crlf unopened many changed late compared acl".split()
NAMES += ["twin-host", "twin-name", "twin-drained", "twin-move", "twin-files", "pop-copy", "pop-move"]


class Namespaces(OldServer):
    """Has a second personal namespace, and POP3 unique IDs that IMAP does not show."""

    def settings(self):
        settings = super().settings()
        place = f"{self.folder}/mail"
        location, ids = ((f"mail_driver = maildir\n  mail_path = {place}/%{{user}}/Virtual", "%{filename}")
                         if "dovecot_config_version" in settings else (f"location = maildir:{place}/%n/Virtual", "%f"))
        return f"{settings}pop3_uidl_format = {ids}\nnamespace second {{\n  prefix = Virtual.\n  separator = .\n  {location}\n}}\n"

    imap, pop3 = mail.imap, mail.pop3


def running(server):
    try:
        yield server.start()
    finally:
        server.stop()


@pytest.fixture(scope="module")
def dovecot():
    yield from running(Namespaces("".join(f"{name}:{{PLAIN}}{PASSWORD}\n" for name in NAMES)))


@pytest.fixture(scope="module")
@fixture_needs("cyrus")
def cyrus():
    yield from running(Cyrus(dict.fromkeys(NAMES, PASSWORD)))


@pytest.fixture(scope="module")
@fixture_needs("courier")
def courier():
    yield from running(Courier(dict.fromkeys(NAMES, PASSWORD)))


@pytest.fixture(scope="module")
def new(tmp_path_factory, dovecot):
    for node in running(Server(tmp_path_factory.mktemp("new"), accounts=1, shards=2, config=config(dovecot.folder / "cert.pem"))):
        create_domains(node, "example.org")
        yield node


@pytest.fixture(params=["dovecot", *(pytest.param(name, marks=needs(name)) for name in ("cyrus", "courier"))])
def old(request):
    return request.getfixturevalue(request.param)


class Account:
    """An account on an old server, and a new one here. With `migrates`, that has a preparing domain of its own."""

    def __init__(self, old, new, name, *options, migrates=False):
        label = f"{name}-{type(old).__name__.lower()}"
        self.old, self.new, self.name, self.domain = old, new, name, f"{label}.example" if migrates else "example.org"
        self.address = f"{label}@{self.domain}"
        self.source, self.target = ({"username": login, "password": PASSWORD} for login in (name, self.address))
        self.pop3 = ["--pop3-port", old.ports.get("pop3s") or old.ports["pop3"]]
        self.prefix = "INBOX." if isinstance(old, Courier) else ""
        if migrates:
            cli(new, "domain", "create", self.domain, "--plan", "any", "--state", "preparing")
        cli(new, "account", "create", self.address, "--password-stdin", *options, input=PASSWORD)

    def there(self):
        return self.old.imap(self.source)

    def here(self):
        return mail.imap(self.new, self.target)

    def copy(self, *options, status=0, host=None, password=PASSWORD):
        return cli(self.new, "import", "imap", *(host or self.old.host()), "--account", self.address, "--login", self.name,
                   "--password-stdin", "--wait", *options, status=status, input=password)[0]

    def migrate(self, port=None):
        host = dict(zip(*[iter(self.old.host())] * 2))
        cli(self.new, "migration", "server", self.domain, "--host", host["--host"], "--imap-port", port or host["--port"],
            "--security", host.get("--security", "tls"), *self.pop3, "--no-submission", "--forget-passwords")
        cli(self.new, "domain", "update", self.domain, "--state", "migrating")

    def move(self, status=0, port=None):
        self.migrate(port)
        cli(self.new, "migration", "start", self.domain, self.address, "--force", "--login", self.name, "--password-stdin", "--wait",
            status=status, input=PASSWORD)
        return cli(self.new, "migration", "show", self.address)

    def bodies(self):
        """The messages here, by folder and UID."""
        folders = state(self.new, self.target).items()
        return {name: {uid: body for uid, (*_, body) in messages.items()} for name, (*_, messages) in folders if messages}

    def assert_equal(self, *own):
        """Apart from the folders `own` and the empty ones of a new account, both servers show the same."""
        here, there = state(self.new, self.target), state(self.old, self.source)
        assert {name: folder for name, folder in here.items() if name in there or folder[3] and name not in own} == there

    def unique_ids(self):
        """The ID of each message on the old server and here, with its last line."""
        for client in (self.old.pop3(self.source), mail.pop3(self.new, self.target)):
            found = {id: b"".join(client.top(int(number), 5)[1][-1:]).strip() for number, id in map(bytes.split, client.uidl()[1])}
            client.quit()
            yield found

    def drop(self, name, message):
        """Puts a file into the old Maildir, as a delivery agent does."""
        path = self.old.maildir(self.name) / name
        for part in ("cur", "new", "tmp"):
            (path.parents[1] / part).mkdir(parents=True, exist_ok=True)
        path.write_bytes(message)
        for one in (path, *path.parents[1].iterdir(), *path.parents[1:3]):
            os.chown(one, USER.pw_uid, USER.pw_gid)
        return path


def test_a_copy_equals_its_source_after_each_pass(old, new, difficult_mail, monkeypatch):
    monkeypatch.setattr("poplib._MAXLINE", 1 << 20)
    account = Account(old, new, "whole")
    work, office, gone = (account.prefix + name for name in ("Work", "B&APw-ro", "Gone"))
    with account.there() as client:
        for name in (work, office, gone):
            ok(client.create(f'"{name}"'))
            append(client, name, text(name), flags=r"(\Seen project)")
        ok(client.subscribe(work))
        # Cyrus refuses some of the messages.
        assert sum(client.append("INBOX", None, None, one)[0] == "OK" for one in ordinary(difficult_mail)) > 20
        expunge(client, "INBOX", "2,4,*")
        account.copy(*account.pop3)
        account.assert_equal()
        append(client, "INBOX", text("later"))
        ok(client.uid("STORE", "1", "+FLAGS", r"(\Flagged other)"))
        expunge(client, "INBOX", "3")
        ok(client.delete(gone))
        ok(client.rename(work, work + "ed"))
    job = account.copy(*account.pop3)
    assert (job["added"], job["flagged"], job["expunged"]) == (2, 1, 3)
    account.assert_equal()
    there, here = account.unique_ids()
    assert here.keys() == there.keys()


def test_pop3_ids_replace_those_of_an_earlier_pass(old, new):
    account = Account(old, new, "ids")
    with account.there() as client:
        append(client, "INBOX", text("one", b"1\r\n"), text("twin", b"2\r\n"))
        # Only their order tells these twins apart, and Courier's POP3 does not keep it within a second.
        time.sleep(1)
        append(client, "INBOX", text("twin", b"3\r\n"), text("gone"))
        expunge(client, "INBOX", "4")
    if isinstance(old, Courier):
        # POP3 lists this message first, and IMAP last.
        account.drop("new/1.early", text("twin", b"longer\r\n").replace(b"\r", b""))
    account.copy()
    there, here = account.unique_ids()
    assert len(there) == len(here) >= 3 and not there.keys() & here.keys()
    master, password = ([], PASSWORD) if isinstance(old, Courier) else (["--master", MASTER[0]], MASTER[1])
    assert account.copy(*account.pop3, *master, password=password)["added"] == 0
    assert list(account.unique_ids()) == [there, there]
    assert not any(flags for flags, *_ in state(old, account.source)["INBOX"][3].values())
    assert "not POP3" in account.copy("--pop3-port", old.host()[3], status=1)["folders"][0]["error"]


def test_a_folder_replaces_another_with_the_same_uidvalidity(cyrus, new):
    account = Account(cyrus, new, "swap")
    with account.there() as client:
        for attempt in range(20):
            a, b = f"A{attempt}", f"B{attempt}"
            ok(client.create(a)), ok(client.create(b))
            if len({ok(client.status(name, "(UIDVALIDITY)"))[0].split()[-1] for name in (a, b)}) == 1:
                break
        else:
            pytest.fail("Cyrus has given each folder its own UIDVALIDITY")
        # The messages have the same size and date.
        append(client, a, text("gone"))
        append(client, b, text("kept"))
        account.copy()
        ok(client.delete(a)), ok(client.rename(b, a))
    account.copy()
    assert account.bodies() == {a: {1: text("kept")}}
    account.assert_equal()
    assert account.copy()["added"] == 0


@pytest.mark.parametrize("name", ["body", "size"])
def test_an_unreadable_message_is_named_and_stops_no_other(dovecot, new, name):
    """Without the size in the name of the file, Dovecot gives up the listing already."""
    account = Account(dovecot, new, name, migrates=True)
    sizes = f",S={len(text(1))},W={len(text(1))}" if name == "body" else ""
    paths = [account.drop(f"cur/170000000{uid}.a{sizes}:2,", text(uid)) for uid in range(1, 7)]
    paths[2].chmod(0)
    inbox = account.copy(status=1)["folders"][0]
    assert (inbox["done"], inbox["total"], re.findall(r"UID (\d+)", inbox["error"])) == (5, 6, ["3"])
    assert account.bodies() == {"INBOX": {uid: text(uid) for uid in (1, 2, 4, 5, 6)}}
    paths[2].chmod(0o600)
    account.move()
    account.assert_equal()


def test_the_host_name_may_change_between_passes(dovecot, new):
    account = Account(dovecot, new, "hosts")
    with account.there() as client:
        for name in ("Old", "Gone"):
            ok(client.create(name))
            append(client, name, text(name))
        account.copy()
        ok(client.rename("Old", "New")), ok(client.delete("Gone"))
    account.copy(host=["--host", "localhost", *dovecot.host()[2:]])
    assert state(new, account.target) == state(dovecot, account.source)


def replace_maildir(account, uid, subject):
    """Gives the account one message on the old server, always with the same UIDVALIDITY."""
    maildir = account.old.maildir(account.name)
    shutil.rmtree(maildir, ignore_errors=True)
    account.drop("cur/1.a:2,", text(subject))
    (maildir / "dovecot-uidlist").write_text(f"3 V7 N{uid + 1}\n{uid} :1.a\n")
    os.chown(maildir / "dovecot-uidlist", USER.pw_uid, USER.pw_gid)


@pytest.mark.parametrize("case", ["host", "name", "drained"])
def test_another_server_with_the_same_login_and_uidvalidity_expunges_nothing(dovecot, new, case):
    """The second server has another host name, has taken the name of the first, or has none of its UIDs."""
    account = Account(dovecot, new, f"twin-{case}")
    replace_maildir(account, 1, "first")
    account.copy()
    replace_maildir(account, 5 if case == "drained" else 1, "of the second server")
    host = None if case == "name" else ["--host", "localhost", *dovecot.host()[2:]]
    assert "may be another one" in account.copy(host=host, status=1)["error"]
    assert account.bodies() == {"INBOX": {1: text("first")}}
    with account.here() as client:
        ok(client.create("First")), ok(client.select("INBOX")), ok(client.uid("MOVE", "1", "First"))
    account.copy(host=host)
    assert {name: list(found.values()) for name, found in account.bodies().items()} == {
        "First": [text("first")], "INBOX": [text("of the second server")]}


@pytest.mark.parametrize("way", ["move", "files"])
def test_a_move_takes_a_common_uidvalidity_for_no_proof(dovecot, new, way):
    """No UID contradicts the second server. The first was read under another name, or from its files."""
    account = Account(dovecot, new, f"twin-{way}", migrates=True)
    replace_maildir(account, 1, "first")
    if way == "files":
        cli(new, "import", "dovecot", dovecot.maildir(account.name), "--account", account.address)
    else:
        account.copy(host=["--host", "localhost", *dovecot.host()[2:]])
    replace_maildir(account, 5, "of the second server")
    if way == "files":
        account.move()
        assert account.bodies() == {"INBOX": {5: text("of the second server"), 6: text("first")}}
    else:
        assert "may be another one" in account.move(status=1)["error"]


@pytest.mark.parametrize("way", ["copy", "move"])
def test_mail_that_a_pop3_client_deletes_between_two_passes_does_not_return(dovecot, new, way):
    """The move finds the server under another name."""
    account = Account(dovecot, new, f"pop-{way}", migrates=True)
    with account.there() as client:
        append(client, "INBOX", text("fetched"))
        account.copy(host=["--host", "localhost", *dovecot.host()[2:]] if way == "move" else None)
        expunge(client, "INBOX", "1")
    getattr(account, way)()
    assert account.bodies() == {}


def test_the_rights_on_shared_folders_are_reported_as_left_out(cyrus, new):
    account = Account(cyrus, new, "acl", migrates=True)
    with account.there() as client:
        ok(client.create("Team")), ok(client.create("Own")), ok(client.setacl("Team", "whole", "lr"))
        ok(client.setacl("Own", MASTER[0], "lr"))
        job = account.copy("--master", MASTER[0], password=MASTER[1], status=1)
        ok(client.deleteacl("Own", MASTER[0]))
    row = account.move(status=1)
    assert (job["state"], row["phase"]) == ("done", "moved")
    for notes in (job["notes"], row["notes"]):
        assert [note.split(": ")[-1] for note in notes if note.startswith("left out:")] == ["Team"]


def test_a_file_with_crlf_in_courier_shows_its_text(courier, new):
    account = Account(courier, new, "crlf", migrates=True)
    account.drop("new/1.a", text("crlf"))
    account.copy(*account.pop3)
    with account.there() as there, account.here() as here:
        assert b"\r\r\n" in mail.bodies(there)[0] and mail.bodies(here) == [text("crlf")]
        assert ok(here.fetch("1", "(BODY.PEEK[TEXT])"))[0][1] == b"A line\r\n"
        assert "A line" in str(ok(here.fetch("1", "(PREVIEW)")))
    assert account.move()["phase"] == "moved"


def test_folders_that_courier_has_never_opened_are_copied_once(courier, new):
    account = Account(courier, new, "unopened")
    for name in ("new/1.a", ".Lists/new/2.a"):
        account.drop(name, text(name).replace(b"\r", b""))
    assert account.copy()["added"] == 2
    second = int(time.time())
    mail.wait_for(lambda: int(time.time()) > second, "the next UIDVALIDITY of Courier")
    assert account.copy()["added"] == 0
    account.assert_equal()


def test_folders_are_excluded_and_mapped(dovecot, new):
    account = Account(dovecot, new, "rules")
    with account.there() as client:
        for name in ("Virtual.All", "Lists.a", "Lists2", "Tmp1", "Work.2024.May", "Outgoing"):
            ok(client.create(name))
            append(client, name, text(name))
        append(client, "Sent", text("Sent"))
    rules = ["--exclude", "Lists", "--exclude", "T*1", "--map", "Work.2024=Past/Year", "--map", "Outgoing=Sent"]
    omitted, unused, unasked = account.copy(*rules, "--exclude", "Typo", status=1)["notes"]
    assert omitted.endswith(": Lists/a, Tmp1, Virtual/All") and unused.endswith(": Typo")
    assert unasked.startswith("left out:") and unasked.endswith(": Virtual/All")
    def counts():
        return {name: len(messages) for name, messages in account.bodies().items()}
    expected = {"Lists2": 1, "Past/Year/May": 1, "Sent": 2}
    assert counts() == expected
    # Leaving a folder out removes no copy.
    for options in ([*rules, "--namespace", "Virtual."], ["--exclude", "*"]):
        account.copy(*options)
        assert counts() == expected | {"Virtual/All": 1}
    start = ["import", "imap", *dovecot.host(), "--account", account.address]
    assert cli(new, *start, "--map", "a=b//c", status=1)["code"] == "invalid-value"


def test_lost_keywords_are_reported_in_every_pass(dovecot, new):
    account = Account(dovecot, new, "keywords")
    with account.there() as client:
        for folder, first, last in (("INBOX", 0, 100), ("INBOX", 100, 200), ("Sent", 0, 200), ("Trash", 0, 128)):
            append(client, folder, text(first), flags=f"({' '.join(f'k{n}' for n in range(first, last))})")
    for _ in range(2):
        job = account.copy(status=1)
        errors = {folder["name"]: folder["error"] for folder in job["folders"] if folder["error"]}
        assert job["done"] == 4 and errors.keys() == {"INBOX", "Sent"} and all("k128" in one for one in errors.values())


@pytest.mark.parametrize("way", ["imap", "dovecot"])
def test_the_welcome_mail_costs_no_uid_in_any_pass(dovecot, new, way):
    """In one of the two runs, both servers happen to have the same UIDVALIDITY."""
    account = Account(dovecot, new, f"welcome-{way}")
    assert api.local(new, "POST", f"/api/v1/accounts/{account.address}/welcome", {})[0] == 202
    welcome = mail.wait_for(account.bodies)["INBOX"]
    uid_validity = state(new, account.target)["INBOX"][0] if way == "dovecot" else 7
    (account.drop("cur/1.a:2,", text("old")).parents[1] / "dovecot-uidlist").write_text(f"3 V{uid_validity} N2\n1 :1.a\n")
    os.chown(dovecot.maildir(account.name) / "dovecot-uidlist", USER.pw_uid, USER.pw_gid)
    for number in range(2):
        with account.there() as client:
            append(client, "INBOX", text(number))
        state(dovecot, account.source)
        if way == "imap":
            account.copy()
        else:
            cli(new, "import", "dovecot", dovecot.maildir(account.name), "--account", account.address)
        account.assert_equal("Before import")
    assert account.bodies()["Before import"] == welcome


def test_other_mail_stays_in_its_mailbox(dovecot, new):
    account = Account(dovecot, new, "used")
    with mail.lmtp(new) as client:
        client.sendmail("", [account.address], b"Auto-Submitted: auto-generated\r\n" + text("no notice"))
    account.copy()
    assert list(account.bodies()) == ["INBOX"]


def test_large_and_sparse_folders_are_listed_whole(dovecot, new):
    account = Account(dovecot, new, "many", migrates=True)
    uids = [*range(5, 1100), *range(900_000, 903_000, 3), 2_000_000_000]
    for uid in uids:
        account.drop(f"cur/{uid}.a:2,", text(uid))
    (dovecot.maildir("many") / "dovecot-uidlist").write_text("3 V7 N2000000001\n" + "".join(f"{uid} :{uid}.a\n" for uid in uids))
    for number in range(40):
        account.drop(f".F{number}/cur/1.a:2,", text(number))
    assert account.move()["added"] == len(uids) + 40
    assert list(account.bodies()["INBOX"]) == uids
    account.assert_equal()


def test_a_move_copies_anew_what_was_changed_here(cyrus, new):
    account = Account(cyrus, new, "changed", migrates=True)
    with account.there() as there:
        for name in ("Flagged", "Expunged", "Deleted", "Renamed", "Same"):
            ok(there.create(name))
            append(there, name, text(name))
        account.copy()
        append(there, "INBOX", text("theirs"))
    with account.here() as here:
        append(here, "INBOX", text("ours"))
        expunge(here, "Expunged", "1")
        ok(here.select("Flagged")), ok(here.store("1", "+FLAGS", r"(\Flagged)"))
        ok(here.delete("Deleted")), ok(here.rename("Renamed", "Other"))
    assert account.move()["added"] == 5
    account.assert_equal("Before import")
    assert account.bodies()["Before import"] == {1: text("ours")}


def test_late_arrivals_are_only_added(old, new):
    account = Account(old, new, "late", migrates=True)
    deleted, renamed, other, fresh = (account.prefix + name for name in ("Deleted", "Renamed", "Other", "Fresh"))
    with account.there() as there:
        ok(there.create(deleted)), ok(there.create(renamed))
        for name in ("INBOX", deleted, renamed):
            append(there, name, text("early"))
        account.move()
        with account.here() as here:
            append(here, "INBOX", text("ours"))
            ok(here.delete(deleted)), ok(here.rename(renamed, other))
        ok(there.create(fresh))
        for name in ("INBOX", deleted, renamed, fresh):
            append(there, name, text("late"))
        expunge(there, "INBOX", "1")
    cli(new, "migration", "finish", account.domain)
    early, late = text("early"), text("late")
    assert {name.removeprefix("INBOX/"): found for name, found in account.bodies().items()} == {
        "INBOX": {1: early, 2: text("ours"), 3: late}, "Deleted": {1: late}, "Other": {1: early, 2: late}, "Fresh": {1: late}}


def test_the_comparison_says_what_differs(cyrus, new):
    """A client that bypasses the proxy changes the old mailbox before each connection of the move."""
    account = Account(cyrus, new, "compared", migrates=True)
    with account.there() as there:
        append(there, "INBOX", *map(text, range(12)))
        ok(there.create("New-1"))
        append(there, "New-1", text("renamed"))

        def change(number):
            expunge(there, "INBOX", str(number + 2))
            ok(there.uid("STORE", "1", "FLAGS", f"(k{number})")), ok(there.rename(f"New{number - 1}", f"New{number}"))

        gate = Gate(cyrus.ports["imap"], float("inf"), before=change)
        with gate.listener:
            row = account.move(status=1, port=gate.port)
    assert row["phase"] == "failed"
    shown, last = new.command("migration", "show", account.address).stdout, gate.connections - 1
    for difference in ("INBOX: the message with UID 1 has other flags", f"New{last}: the folder is missing here",
                       f"New{last - 1}: the message with UID 1 is no longer on the old server",
                       f"INBOX: the message with UID {last + 2} is no longer on the old server"):
        assert difference in shown
    account.move()
    account.assert_equal()


def test_the_store_is_consistent_after_all_imports(new):
    new.stop()
    for node in new.nodes:
        done = node.command("check", check=False)
        assert done.returncode == 0, done.stdout + done.stderr
    new.start()
