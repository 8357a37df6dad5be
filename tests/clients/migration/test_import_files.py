"""Imports the files of real servers, passwd-files with restrictions, and the uploads of an owner."""

import base64
import contextlib
import hashlib
import re

import pytest

import api
import clustered
import mail
from clustered import text
from conftest import needs
from dovecot_peer import PROGRAMS
from nodes import Server
from old_server import MASTER, OldServer, append, expunge, ok, state
from other_servers import Courier
from test_import_dovecot import cli, config, create_domains, unique_ids

pytestmark = pytest.mark.tier("full", "any_driver")

PASSWORD = "Correct-horse-9"
SEPARATOR = b"From zoe@example.net Sat Jan  3 01:05:34 1996\n"
BINARY = (b"Subject: binary\nMIME-Version: 1.0\nContent-Type: multipart/mixed; boundary=b\n\n--b\n"
          b"Content-Type: application/octet-stream\nContent-Transfer-Encoding: binary\n\none\n\xff\0two\n--b--\n")


class WithControl(OldServer):
    """Keeps its control files apart, and names messages by their GUIDs in POP3."""

    def settings(self):
        settings, control = super().settings(), f"{self.folder}/mail/control"
        if "mail_location" not in settings:
            return f"{settings}mail_control_path = {control}\npop3_uidl_format = %{{guid}}\n"
        return settings.replace("%n/Maildir", f"%n/Maildir:CONTROL={control}") + "pop3_uidl_format = %g\n"


@pytest.fixture(scope="module")
def new(tmp_path_factory):
    settings = f'[smtp]\nmax_message_size = "1MiB"\n{clustered.CONFIG}max_failure_delay = "10ms"\n'
    node = Server(tmp_path_factory.mktemp("new"), accounts=1, shards=2, config=settings).start()
    try:
        create_domains(node, "example.org", "example.net")
        yield node
    finally:
        node.stop()


@pytest.fixture
def held():
    with contextlib.ExitStack() as stack:
        yield stack


@pytest.fixture
def passwd(new, tmp_path):
    """Imports lines, and returns the problem of each."""
    def run(lines, *options, status=0):
        (tmp_path / "users").write_text("".join(f"{line}\n" for line in lines))
        return [row["problem"] for row in cli(new, "import", "passwd", tmp_path / "users", *options, status=status)]

    return run


def line(login, extra=""):
    return f"{login}:{{PLAIN}}{PASSWORD}::::::{extra}"


def user(login):
    return {"username": login, "address": login, "password": PASSWORD}


def create(server, name, *options):
    cli(server, "account", "create", f"{name}@example.org", "--password-stdin", *options, input=PASSWORD)
    return user(f"{name}@example.org")


def logs_in(server, login, password=PASSWORD):
    return api.network(server, (login, password), "GET", "/api/v1/me")[0] == 200


def test_a_restriction_is_kept_or_reported(new, passwd):
    extras = {"free": "", "failing": "fail=yes", "office": "allow_nets=192.0.2.0/24,2001:db8::/32",
              "counted": "userdb_quota_rule=*:storage=1M:messages=9"}
    for options in (["--dry-run"], [], []):
        free, failing, office, counted = passwd(
            [line(f"{name}@example.org", extra) for name, extra in extras.items()], *options, status=1)
        assert free is failing is None and "allow_nets" in office and "number of messages" in counted
    assert [name for name in extras if logs_in(new, f"{name}@example.org")] == ["free", "counted"]
    assert cli(new, "account", "show", "failing@example.org")["disabled"]


def test_accounts_replace_untouched_default_aliases_but_not_the_administrator(new, passwd):
    def edit(method, path, body=None):
        return api.local(new, method, f"/api/v1/aliases{path}", body)[0]
    assert edit("PATCH", "/webmaster@example.net", {"add": [new.accounts[0]["address"]]}) == 200
    assert edit("POST", "", {"address": "root@example.net", "destinations": ["postmaster@example.net"]}) == 201
    names = [f"{name}@example.net" for name in ("postmaster", "abuse", "webmaster", "admin")]
    for options in (["--dry-run"], [], []):
        postmaster, abuse, webmaster, admin = passwd(map(line, names), *options, status=1)
        assert postmaster is abuse is None and "an alias" in webmaster and "administrator" in admin
    assert [name for name in names if logs_in(new, name)] == names[:2] and edit("GET", f"/{names[0]}") == 404
    for address in (names[0], "root@example.net"):
        clustered.deliver(new, user(address), text(address))
    assert len(clustered.found(new, user(names[0]))) == 2
    passwd([line(names[3])], "--replace")
    assert clustered.found(new, user(names[3])) == []
    # An account that is refused leaves the alias as it was.
    before = api.local(new, "GET", "/api/v1/aliases/hostmaster@example.net")
    passwd([f"hostmaster@example.net::::{'x' * 5000}"], status=1)
    assert api.local(new, "GET", "/api/v1/aliases/hostmaster@example.net") == before


def test_a_name_without_a_domain_stays_a_login_name_on_request(new, passwd):
    for _ in range(2):
        passwd([line("web12p3")], "--domain", "example.org", "--bare-logins")
    (problem,) = passwd([line("web12p3")], "--domain", "example.net", "--bare-logins", status=1)
    assert "must log in as web12p3@example.net" in problem and logs_in(new, "web12p3@example.net")
    clustered.deliver(new, user("web12p3@example.org"), text("first"))
    assert len(clustered.found(new, user("web12p3"))) == 1


def test_a_bare_name_from_another_file_takes_over_no_account(new, passwd):
    passwd([line("twice@example.org")])
    (problem,) = passwd([line("twice")], "--domain", "example.org", "--bare-logins", status=1)
    assert "exists without this login name" in problem
    assert api.local(new, "GET", "/api/v1/accounts/twice@example.org/login-names")[1]["items"] == []


class WithDomains(OldServer):
    """Has one Maildir for each login name, so that `shop` and `shop@a.test` are two users."""

    def settings(self):
        return super().settings().replace("%n/Maildir", "%u/Maildir").replace("%{user | username}", "%{user}")


@needs(*PROGRAMS)
def test_a_master_user_opens_no_mailbox_under_a_derived_name(new_server, held, tmp_path):
    # The last is the username that the first mailbox of b.test gets here.
    logins = ("shop", "shop@a.test", "other0002")
    old = WithDomains("".join(f"{line(login)}\n" for login in logins)).start()
    held.callback(old.stop)
    for login in logins:
        with mail.imap(old, user(login)) as client:
            append(client, "INBOX", text(f"for {login}"))
    new = new_server(accounts=1, shards=1, config=config(old.folder / "cert.pem"))
    create_domains(new)

    def problems(domain, *names, status=0):
        (tmp_path / "users").write_text("".join(f"{line(name)}\n" for name in names))
        return [row["problem"] for row in cli(new, "import", "passwd", tmp_path / "users", "--domain", domain, status=status)]

    for domain, prefix in (("a.test", "first"), ("b.test", "other")):
        cli(new, "domain", "create", domain, "--plan", "any", "--state", "preparing", "--prefix", prefix)
    assert problems("a.test", "shop") == [None]
    master = ["--master", MASTER[0], "--password-stdin"]
    cli(new, "migration", "server", "a.test", "--host", "127.0.0.1", "--imap-port", old.ports["imaps"], "--no-pop3",
        "--no-submission", *master, input=MASTER[1])
    cli(new, "domain", "change", "a.test", "--state", "migrating")
    cli(new, "migration", "start", "a.test", "shop@a.test", "--force", "--wait")
    assert clustered.found(new, user("shop@a.test")) == [text("for shop@a.test")]

    assert problems("b.test", "shop") == [None]
    bare, full = problems("b.test", "twin", "twin@b.test", status=1)
    assert "another line" in bare and full is None
    assert cli(new, "account", "show", "shop@b.test")["username"] == "other0002"
    for command in (["imap", *old.host(), "--wait"], ["dav", "--url", "https://old.test/{login}"]):
        done = new.command("import", *command, "--account", "other0002", *master, input=MASTER[1], check=False)
        assert done.returncode != 0 and "by its address" in done.stdout + done.stderr, done
    assert clustered.found(new, user("shop@b.test")) == []


def test_the_pbkdf2_hashes_of_openldap(new, passwd):
    # OpenLDAP 2.5.13 has made these two.
    hashes = ["{PBKDF2}10000$WKPPRRaZLUkT6aHlifF4kg$ROqnTGXWOXRGurayKcjFR3tFrzA",
              "{PBKDF2-SHA256}10000$gsnX/0dwqngHF5O604QmMg$De.BYsME3mu4d7T95eVZS1Dd1JDCYJPgdn.IFvFRltU"]
    salt, encode = b"\xfb" * 16, lambda value: base64.b64encode(value, b"./").decode().rstrip("=")
    for name in ("SHA1", "SHA512"):
        hashes.append(f"{{PBKDF2-{name}}}99${encode(salt)}${encode(hashlib.pbkdf2_hmac(name, PASSWORD.encode(), salt, 99))}")
    logins = [f"ldap{number}@example.org" for number in range(len(hashes))]
    passwd(map(":".join, zip(logins, hashes)))
    assert [(logs_in(new, login, "wrong"), logs_in(new, login)) for login in logins] == [(False, True)] * 4
    short, costly = passwd([f"short@example.org:{hashes[0][:-23]}", f"costly@example.org:{hashes[1].replace('}1', '}999')}"], status=1)
    assert "malformed" in short and "too much time" in costly


@needs(*PROGRAMS)
def test_a_maildir_with_a_control_directory_is_copied_as_dovecot_serves_it(new, held):
    jane = create(new, "jane")
    old = WithControl(line(jane["address"]) + "\n").start()
    held.callback(old.stop)
    maildir, control = old.maildir("jane"), old.folder / "mail/control"
    with mail.imap(old, jane) as client:
        for name in ("Work", "Work.2024"):
            ok(client.create(name))
        ok(client.subscribe("Work.2024"))
        for name in ("INBOX", "Work.2024"):
            append(client, name, text(1), text(2), flags=r"(\Seen project)")
        ok(client.select("Work.2024"))
        ok(client.uid("COPY", "1", "INBOX"))
        expunge(client, "INBOX", "1")
    for number, content in enumerate([BINARY, b"no header\nat all\n", b""]):
        (maildir / f"new/170000000{number}.M1.host").write_bytes(content)
    # dsync writes such lines for a GUID that is not the file name.
    with (control / ".INBOX/dovecot-uidlist").open("a") as uidlist:
        uidlist.write(f"4 G{'5e' * 16} :1700000000.M1.host\n")
    expected = state(old, jane)
    assert b"3 " + b"5e" * 16 in unique_ids(old, jane)
    copy = ["import", "dovecot", maildir, "--account", jane["address"], "--uidl-format", "%g"]
    refused = cli(new, *copy, status=1)
    assert refused["added"] == 0 and ["--control" in one["reason"] for one in refused["problems"]] == [True, True]
    assert [cli(new, *copy, "--control", control)["added"] for _ in range(2)] == [7, 0]
    assert cli(new, *copy, status=1)["added"] == 0
    assert state(new, jane) == expected and unique_ids(new, jane) == unique_ids(old, jane)
    with mail.imap(new, jane) as client:
        assert ok(client.select("Work.2024")) == [b"2"]
    # An explicit choice is not undone by the guess of a later pass.
    for options in (["--prefix", "INBOX/"], []):
        cli(new, *copy, "--control", control, *options)
        assert cli(new, "account", "folder-naming", jane["address"]) == {"separator": "/", "prefix": "INBOX/"}
    done = cli(new, "import", "dovecot", maildir, "--account", create(new, "afresh")["address"], "--new-uids", status=1)
    assert done["added"] == 5 and sum("gets new ones" in note["reason"] for note in done["notes"]) == 2


@needs("courier")
def test_a_maildir_of_courier_keeps_its_uids_keywords_and_unique_ids(new, held):
    def seen(client):
        for name in ("INBOX", "INBOX.B&APw-ro"):
            ok(client.select(name, readonly=True))
            lines = ok(client.fetch("1:*", "(UID FLAGS RFC822.SIZE)"))
            yield client.response("UIDVALIDITY")[1], [sorted(re.findall(rb"[^ ()]+", one.replace(rb"\Recent", b""))) for one in lines]

    def headers_by_id(client):
        """Courier's POP3 does not keep the order of the messages of one second, so their numbers can differ."""
        found = {id: client.top(int(number), 0)[1] for number, id in map(bytes.split, client.uidl()[1])}
        client.quit()
        return found

    joe = create(new, "joe")
    old = Courier({joe["address"]: PASSWORD}).start()
    held.callback(old.stop)
    with old.imap(joe) as client:
        ok(client.create("INBOX.B&APw-ro"))
        for name in ("INBOX", "INBOX.B&APw-ro"):
            append(client, name, text(1), text(2), text(3), flags=r"(\Seen project $Label1)")
            expunge(client, name, "1")
        ok(client.uid("STORE", "3", "-FLAGS", "(project)"))
    def copy():
        return cli(new, "import", "dovecot", old.maildir(joe["address"]), "--account", joe["address"])["added"]
    assert copy() == 4
    with old.imap(joe) as client:
        append(client, "INBOX", text("later"))
    # Only this login gives the messages their unique IDs.
    ids = headers_by_id(old.pop3(joe))
    assert copy() == 1
    with old.imap(joe) as there, mail.imap(new, joe) as here:
        assert list(seen(here)) == list(seen(there))
    assert len(ids) == 3 and headers_by_id(mail.pop3(new, joe)) == ids


def mbox(*messages):
    return b"".join(SEPARATOR + message.replace(b"\r", b"") + b"\n" for message in messages)


def upload(server, account, content, mailbox="INBOX"):
    path = f"/api/v1/accounts/{account['address']}/messages/file?mailbox={mailbox}"
    return api.network(server, (account["address"], PASSWORD), "POST", path, content, {"content-type": "application/octet-stream"})[1]


def test_an_owner_uploads_files_and_gets_nothing_twice(new, tmp_path):
    ann, large = create(new, "ann"), text("large", b"0123456789\r\n" * 100_000)
    def counts(*arguments):
        return {name: count for name, count in upload(new, ann, *arguments).items() if count}
    content = mbox(b"Status: RO\r\n" + text(1), large, text(2), text(2))
    assert [counts(content, "Old") for _ in range(2)] == [{"imported": 3, "too_large": 1}, {"duplicates": 3, "too_large": 1}]
    (tmp_path / "mbox").write_bytes(content)
    assert cli(new, "import", "mbox", tmp_path / "mbox", "--account", ann["address"], "--mailbox", "Old", status=1)["duplicates"] == 3
    assert [counts(one) for one in (text(3).replace(b"\r", b""), text(3), large)] == [{"imported": 1}, {"duplicates": 1}, {"too_large": 1}]
    assert counts(mbox(b"X-Gmail-Labels: Sent,Travel\r\n" + text(4))) == {"imported": 2}
    assert {upload(new, ann, one)["code"] for one in (b"", b"PK\3\4" * 2_000_000, b"BEGIN:VCARD\r\n")} == {"not-a-mail-file"}
    found = state(new, ann)
    assert {name: len(messages) for name, (_, _, is_subscribed, messages) in found.items() if messages and is_subscribed} == {
        "INBOX": 1, "Old": 3, "Sent": 1, "Travel": 1}
    assert found["Old"][3][1][0] == {rb"\Seen"} and found["Old"][3][1][1].tm_year == 1996 and found["INBOX"][3][1][2] == text(3)


def test_an_upload_stops_at_the_quota_and_can_be_repeated(new):
    bob, content = create(new, "bob", "--quota", "5MiB"), mbox(*[text(n, (b"x" * 998 + b"\r\n") * 900) for n in range(12)])
    refused = upload(new, bob, content)
    assert (refused["code"], refused["values"]["imported"]) == ("over-quota", 4)
    cli(new, "account", "quota", bob["address"], "20MiB")
    assert upload(new, bob, content).items() >= {"imported": 8, "duplicates": 4}.items()


def test_an_abandoned_upload_holds_only_its_own_place_and_stores_no_fragment(new):
    eve, other, node, content = create(new, "eve"), create(new, "other"), new.nodes[0], mbox(text(1), text(2))
    def used():
        return api.metrics(node).get('estafette_admission_used_ratio{pool="file-imports"}')
    with contextlib.closing(api.UnixConnection(node.data / "control.sock")) as connection:
        connection.request("POST", f"/api/v1/accounts/{eve['address']}/messages/file", content[:-5],
                           {"content-type": "application/octet-stream", "content-length": len(content)})
        mail.wait_for(used, "the start of the upload")
        assert upload(node, eve, content)["code"] == "unavailable" and upload(node, other, content)["imported"] == 2
    mail.wait_for(lambda: not used(), "the end of the upload")
    upload(node, eve, content)
    assert clustered.found(new, eve) == [text(1), text(2)]


def test_the_batches_of_a_sole_customer_keep_their_order(new_server, tmp_path):
    server, uids = new_server(accounts=1), range(3, 2800, 2)
    (tmp_path / "Maildir/cur").mkdir(parents=True)
    for uid in uids:
        (tmp_path / f"Maildir/cur/{uid}.host:2,").write_bytes(text(uid))
    (tmp_path / "Maildir/dovecot-uidlist").write_text("3 V77 N1\n" + "".join(f"{uid} :{uid}.host\n" for uid in uids))
    cli(server, "import", "dovecot", tmp_path / "Maildir", "--account", server.accounts[0]["address"])
    assert {uid: body for uid, (*_, body) in state(server, server.accounts[0])["INBOX"][3].items()} == {uid: text(uid) for uid in uids}
