"""Imports from a real Dovecot, and runs the commands of docs/reference/migration.md."""

import contextlib
import json
import mailbox
import pathlib
import re
import shutil
import subprocess
import tarfile

import pytest

import api
import clustered
import dav
import mail
from clustered import text
from conftest import needs
from dovecot_peer import PROGRAMS
from mail import wait_for
from nodes import PROGRAM, Cluster, Server
from old_server import MASTER, Gate, OldServer, append, expunge, hashed, ok, ordinary, state
from test_programs import AWAIT_GETMAIL, MBSYNC

pytestmark = [pytest.mark.tier("full", "any_driver"), needs(*PROGRAMS, "doveadm", "mbsync", "getmail")]
DOCS = pathlib.Path(__file__).parents[3] / "docs"
MANUAL = "".join((DOCS / name).read_text() for name in ("reference/migration.md", "guides/export.md", "guides/accounts.md"))
PASSWORD = "öld secret"
NAMES = "jane joe ann clash faults death".split()
SCHEMES = """CRYPT DES-CRYPT MD5-CRYPT SHA256-CRYPT SHA512-CRYPT BLF-CRYPT ARGON2I ARGON2ID PBKDF2 SCRAM-SHA-1
    SCRAM-SHA-256 SHA SHA1 SHA256 SHA512 SSHA SSHA256 SSHA512 MD5 SMD5 PLAIN-MD5 LDAP-MD5 PLAIN CLEAR SSHA256.HEX
    SHA512.hex PLAIN-MD5.B64""".split()
GETMAIL = """[retriever]
type = SimplePOP3SSLRetriever
server = localhost
port = {port}
username = {username}
password = {password}
[destination]
type = MDA_external
path = /bin/sh
arguments = ("-c", "cat > {folder}/new/$$; {wait}")
allow_root_commands = true
[options]
read_all = false
"""


def user(name, domain="example.org"):
    return {"username": f"{name}@{domain}", "address": f"{name}@{domain}", "password": f"old {name}"}


@pytest.fixture(scope="module")
def old():
    lines = [f"{name}@example.org:{hashed('SHA512-CRYPT', 'old ' + name)}:::{name.title()}\n" for name in NAMES]
    peer = OldServer("".join(lines)).start()
    yield peer
    peer.stop()


def config(ca):
    return f'[egress]\nca = "{ca}"\n[smtp]\nmax_message_size = "1MiB"\n{clustered.CONFIG}max_failure_delay = "10ms"\n'


def cli(server, *arguments, status=0, input=None):
    done = server.command(*map(str, arguments), "--json", check=False, input=input)
    assert done.returncode == status, (done.stdout, done.stderr)
    return json.loads(done.stdout or done.stderr)


def create_domains(server, *names):
    assert api.local(server, "POST", "/api/v1/plans", {"name": "any"})[0] in (201, 409)
    for name in names:
        cli(server, "domain", "create", name, "--plan", "any")


@pytest.fixture(scope="module")
def new(tmp_path_factory, old):
    node = Server(tmp_path_factory.mktemp("new"), accounts=4, shards=2, config=config(old.folder / "cert.pem")).start()
    try:
        create_domains(node, "example.org", "example.net")
        cli(node, "import", "passwd", old.folder / "users")
        yield node
    finally:
        node.stop()


def follow(server, heading, folder, replacements=()):
    """Runs the commands of one section of the manual."""
    section = MANUAL.split(f"\n## {heading}\n")[1].split("\n## ")[0]
    script = "\n".join(re.findall(r"^    (estafette .*)$", section, re.MULTILINE))
    assert script
    for pair in replacements:
        script = script.replace(*map(str, pair))
    script = f'estafette() {{ "{shutil.which(PROGRAM)}" "$@" --data "{server.data}"; }}\n{script}'
    done = subprocess.run(["bash", "-ec", script], cwd=folder, capture_output=True, text=True, timeout=300)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def fill(old, account, messages):
    """Gives an account folders, flags, keywords, and gaps in its UIDs."""
    with mail.imap(old, account) as client:
        for name in ("Work.2024", "B&APw-ro", "Gone", "Empty"):
            ok(client.create(f'"{name}"'))
        ok(client.subscribe("Work.2024"))
        append(client, "INBOX", *[text(n) for n in range(6)], *messages, text("last"))
        append(client, "Work.2024", text("work"), text("work"), flags=r"(\Seen \Flagged $Label1 project)")
        append(client, "B&APw-ro", text("From", b"From here\r\n>From there\r\n"), flags=r"(\Answered \Draft)")
        append(client, "Gone", text("gone"))
        append(client, "Sent", text("sent"), flags=r"(\Seen)")
        expunge(client, "INBOX", "2,4,*")


def change(old, account):
    """What a user does between two passes."""
    with mail.imap(old, account) as client:
        append(client, "INBOX", text("later"))
        ok(client.select("Work.2024"))
        ok(client.uid("STORE", "1", "FLAGS", r"(\Seen \Answered other)"))
        ok(client.select("INBOX"))
        ok(client.uid("MOVE", "3", "Work.2024"))
        expunge(client, "INBOX", "5")
        ok(client.delete("Gone"))
        ok(client.rename("B&APw-ro", "Office"))
        ok(client.subscribe("Empty"))


def write_maildir(folder, subject, uidlist):
    for part in ("cur", "new"):
        (folder / part).mkdir(parents=True, exist_ok=True)
    (folder / "new/1.a").write_bytes(text(subject))
    if uidlist:
        (folder / "dovecot-uidlist").write_text(uidlist)


def same(old, new, account):
    """Dovecot shows `Work` only as a parent, which is a mailbox here."""
    found = state(new, account)
    assert found.pop("Work")[3] == {}
    assert found == state(old, account)


def mbsync(server, account, folder):
    """Synchronizes, and returns the names of the local files and whether any message was downloaded."""
    ca = server.folder / "cert.pem" if isinstance(server, OldServer) else server.ca
    for word in ("TLSType", "SSLType"):
        settings = MBSYNC.format(host="localhost", port=server.address("imaps")[1], user=account["username"],
                                 password=f'"{account["password"]}"', ca=ca, folder=folder, tls=word)
        (folder.parent / "mbsyncrc").write_text(settings)
        done = subprocess.run(["mbsync", "-Dn", "-c", folder.parent / "mbsyncrc", "-a"], capture_output=True, timeout=120)
        if b"is not recognized" not in done.stderr:
            break
    assert done.returncode == 0 and b"UIDVALIDITY change" not in done.stderr, done.stderr
    files = {path for part in ("cur", "new") for path in folder.rglob(f"{part}/*")}
    return files, b"BODY.PEEK[]" in done.stdout


def getmail(server, account, folder):
    """Fetches the messages whose unique IDs are new, and returns how many it has by now."""
    port = server.address("pop3s")[1]
    (folder / "new").mkdir(parents=True, exist_ok=True)
    # Its memory is named after the port, which a real import keeps.
    for path in list(folder.glob("oldmail-*")):
        path.rename(folder / re.sub(r"-\d+-", f"-{port}-", path.name, count=1))
    (folder / "rc").write_text(GETMAIL.format(wait=AWAIT_GETMAIL, port=port, folder=folder, **account))
    done = subprocess.run(["getmail", "-g", folder, "-r", "rc"], capture_output=True, text=True, timeout=120)
    assert done.returncode == 0, done.stdout + done.stderr
    return len(list((folder / "new").iterdir()))


def unique_ids(server, account):
    client = mail.pop3(server, account)
    ids = client.uidl()[1]
    client.quit()
    return ids


def test_clients_of_dovecot_download_nothing_after_an_import(old, new, difficult_mail, tmp_path):
    jane, near, maildir = user("jane"), tmp_path / "near", old.maildir("jane")
    def copy():
        return follow(new, "Mail from a Maildir of Dovecot", tmp_path, [("/var/vmail/jane/Maildir", maildir)])
    fill(old, jane, ordinary(difficult_mail))
    # Dovecot creates its special-use folders only when they are opened.
    state(old, jane)
    # A delivery by Postfix, which Dovecot has not seen yet.
    (maildir / "new/1700000000.V801I1M5.host").write_bytes(text("unlisted").replace(b"\r", b""))
    copy()
    same(old, new, jane)
    change(old, jane)
    near.mkdir()
    fetched = getmail(old, jane, tmp_path / "pop")
    files, has_downloaded = mbsync(old, jane, near)
    assert has_downloaded and len(files) > fetched > 30
    assert re.search(r"^3 messages added, \d+ flagged, 4 expunged, 0 renumbered", copy())
    same(old, new, jane)
    assert copy().startswith("0 messages added, 0 flagged, 0 expunged")

    assert mbsync(new, jane, near) == (files, False)
    assert unique_ids(new, jane) == unique_ids(old, jane)
    assert getmail(new, jane, tmp_path / "pop") == fetched
    clustered.deliver(new, jane, text("after the switch"))
    assert len(mbsync(new, jane, near)[0] - files) == 1 and getmail(new, jane, tmp_path / "pop") == fetched + 1


def test_a_client_with_qresync_learns_what_it_has_missed(old, new):
    ann = user("ann")
    with mail.imap(old, ann) as client:
        append(client, "INBOX", *[text(n) for n in range(3)])
        ok(client.select("INBOX (CONDSTORE)"))
        for _ in range(20):
            for sign in "+-":
                ok(client.uid("STORE", "1", f"{sign}FLAGS", r"(\Seen)"))
        ok(client.select("INBOX (CONDSTORE)"))
        known = b" ".join(client.response(code)[1][-1] for code in ("UIDVALIDITY", "HIGHESTMODSEQ")).decode()
        ok(client.uid("STORE", "3", "+FLAGS", r"(\Flagged)"))
        expunge(client, "INBOX", "2")
        ok(client.create('"Deleted Items"'))
    # A mailbox that has been used takes the UIDVALIDITY too, if it is empty.
    clustered.deliver(new, ann, text("test"))
    with mail.imap(new, ann) as client:
        expunge(client, "INBOX", "1")
    cli(new, "import", "dovecot", old.maildir("ann"), "--account", ann["address"], "--uidl-format", "%f")
    with mail.imap(new, ann) as client:
        ok(client.xatom("ENABLE", "QRESYNC"))
        ok(client.select(f"INBOX (QRESYNC ({known}))"))
        assert client.response("VANISHED")[1] == [b"(EARLIER) 2"]
        assert any(b"UID 3" in line and rb"\Flagged" in line for line in client.response("FETCH")[1])
    names = {path.name.split(":")[0] for path in (old.maildir("ann") / "cur").iterdir()}
    assert {line.split()[1].decode() for line in unique_ids(new, ann)} == names


@pytest.mark.parametrize("way", ["dovecot", "imap"])
def test_mail_that_arrives_before_the_last_pass_shares_no_uid(old, new, way):
    source, target, folder = user("clash"), user(f"clash-{way}"), f"By{way}"
    cli(new, "account", "create", target["address"], "--password-stdin", input="a new password 1")
    target["password"] = "a new password 1"

    def copy(*more):
        place = [old.maildir("clash")] if way == "dovecot" else [
            *old.host(), "--login", source["username"], "--password-stdin", "--wait"]
        cli(new, "import", way, *place, "--account", target["address"], *more, input=source["password"])
        return {uid: (flags, body) for uid, (flags, _, body) in state(new, target)[folder][3].items()}

    with mail.imap(old, source) as there, mail.imap(new, target) as here:
        ok(there.create(folder))
        append(there, folder, text(1), text(2))
        copy()
        append(there, folder, text(3), text(4))
        append(here, folder, text("local"))
        expunge(here, folder, "2")
        for client, flag in ((here, r"(\Flagged)"), (there, r"(\Seen)")):
            ok(client.select(folder))
            ok(client.uid("STORE", "1", "+FLAGS", flag))
        expected = {1: ({rb"\Flagged", rb"\Seen"}, text(1)), 4: (set(), text(4)), 5: (set(), text("local")),
                    6: (set(), text(3))}
        assert copy() == expected
        expunge(there, folder, "1:*")
        assert copy("--keep-deleted") == expected
        assert copy() == {5: (set(), text("local"))}


def test_imap_jobs_copy_everything_in_two_passes(old, new, difficult_mail, tmp_path):
    joe = user("joe")
    fill(old, joe, ordinary(difficult_mail))
    (tmp_path / "password.txt").write_text(joe["password"] + "\n")
    (tmp_path / "master.txt").write_text(MASTER[1] + "\n")
    (tmp_path / "accounts.csv").write_text("account;login\njoe@example.org;\n")
    def ended():
        return wait_for(lambda: (job := cli(new, "import", "imap", "show", joe["address"]))["state"] not in ("waiting", "running") and job,
                                 "the end of the job", 120)
    follow(new, "Mail from an IMAP server", tmp_path, [("--host old.example.org", " ".join(old.host()))])
    job = ended()
    assert (job["state"], job["added"], job["done"], job["has_password"]) == ("done", 0, job["total"], False), job
    assert all(folder["keeps_uids"] for folder in job["folders"])
    same(old, new, joe)
    change(old, joe)
    (job,) = cli(new, "import", "imap", *old.host(), "--csv", tmp_path / "accounts.csv", "--master", MASTER[0],
                 "--password-stdin", "--wait", input=MASTER[1])
    assert (job["added"], job["flagged"], job["expunged"]) == (3, 1, 4)
    same(old, new, joe)
    assert unique_ids(new, joe) == unique_ids(old, joe)


def test_an_imap_job_reports_errors_and_reaches_only_what_its_author_may(old, new):
    faults = user("faults")
    with mail.imap(old, faults) as client:
        append(client, "Drafts", text("large", b"0123456789\r\n" * 100_000), text("small"))
        append(client, "Trash", text("after the error"))
    start = ["import", "imap", "--account", faults["address"], "--password-stdin"]
    (job,) = cli(new, *start, *old.host(), "--wait", status=1, input=faults["password"])
    folders = {folder["name"]: (folder["done"], folder["error"]) for folder in job["folders"]}
    assert job["state"] == "failed" and folders["Trash"] == (1, None)
    assert folders["Drafts"] == (1, "the message with UID 1 is larger than 1MiB")
    (job,) = cli(new, *start, *old.host(), "--wait", status=1, input="wrong")
    assert "rejected the login" in job["error"] and not job["has_password"]
    # This server's own certificate is not in `egress.ca`.
    for listener, security in (("imaps", "tls"), ("imap", "starttls")):
        (row,) = cli(new, *start, "--host", "localhost", "--port", new.address(listener)[1], "--security", security,
                     "--test", status=1, input="secret")
        assert "certificate" in row["error"]["message"]

    cli(new, "account", "create", "boss@example.org", "--role", "domain-administrator", "--password-stdin", input="a boss 123")
    request = {"host": "127.0.0.1", "port": old.ports["imaps"], "account": faults["address"], "password": faults["password"]}
    def post(**more):
        return api.network(new, ("boss@example.org", "a boss 123"), "POST", "/api/v1/imap-imports",
                                          request | more)[1]["items"][0]["error"]
    assert "not a public address" in post(test=True)["message"]
    assert post(security="none")["code"] == post(account=new.accounts[0]["address"])["code"] == "not-allowed"
    assert post() is None
    assert "not a public address" in wait_for(lambda: cli(new, "import", "imap", "show", faults["address"])["error"])
    assert cli(new, *start[:3], "x", "--host", "a b", status=1)["code"] == "invalid-value"


@pytest.mark.tier("full", "cluster")
def test_an_imap_job_is_paused_and_survives_the_death_of_its_node(old, tmp_path):
    account, count = user("death"), 1500
    with mail.imap(old, account) as client:
        append(client, "INBOX", *[text(n, (b"x" * 76 + b"\r\n") * 13) for n in range(count)])
    # Each connection gets one batch of 280 KB. Listings precede it: 105 KB in the first pass, and up to 300 KB
    # in one that continues a copy, as after a change of the leader.
    gate = Gate(old.ports["imaps"], 630_000)
    cluster = Cluster(tmp_path, nodes=3, accounts=1, config=config(old.folder / "cert.pem")).start()
    try:
        create_domains(cluster, "example.org")
        cli(cluster, "import", "passwd", old.folder / "users")
        def job(verb="show"):
            return cli(cluster, "import", "imap", verb, account["address"])
        def keys():
            return [len(list((node.data / "import-keys").glob("*"))) for node in cluster.nodes if node.runs]
        cli(cluster, "import", "imap", "--host", "localhost", "--port", gate.port, "--account", account["address"],
            "--password-stdin", input=account["password"])
        wait_for(lambda: keys() == [1, 1, 1], "the spreading of the key")
        wait_for(lambda: job()["done"] > 0, "some progress", 30)
        assert job("pause")["state"] == "paused" and job()["done"] < count and job()["has_password"]
        stored = (path.read_bytes() for path in (cluster.nodes[0].data / "store/db").glob("*.log"))
        log = b"".join(stored)
        assert b"localhost" in log and account["password"].encode() not in log
        before = job()["done"]
        job("resume")
        wait_for(lambda: job()["done"] > before, "further progress", 60)
        clustered.leader(cluster, clustered.group_of(cluster, account)).kill()
        gate.opened.set()
        def shown():
            return cluster.command("import", "imap", "show", account["address"], "--json", check=False).stdout
        wait_for(lambda: '"state": "done"' in shown(), "the end of the job", 120)
        assert state(cluster, account) == state(old, account)
        wait_for(lambda: keys() == [0, 0], "the removal of the key")
    finally:
        gate.opened.set()
        gate.listener.close()
        cluster.stop()


def test_every_scheme_works_and_is_upgraded_without_ending_a_session(new, tmp_path):
    hashes = {scheme.lower(): hashed(scheme, PASSWORD) for scheme in SCHEMES}
    crypt = subprocess.run(["perl", "-e", "print crypt($ARGV[0], '$y$j9T$abcdefghijkl')", PASSWORD], capture_output=True)
    hashes["yescrypt"] = crypt.stdout.decode()
    bad = {"cram": hashed("CRAM-MD5", PASSWORD), "locked": "!" + hashes["yescrypt"],
           "costly": "{SHA512-CRYPT}$6$rounds=2000000$salt$" + "a" * 86}
    (tmp_path / "users").write_text("".join(f"{name}:{value}\n" for name, value in (hashes | bad).items()))
    def run(*more):
        return {row["entry"]: row["action"] for row in
                             cli(new, "import", "passwd", tmp_path / "users", "--domain", "example.net", *more, status=1)}
    created = "create the account with a quota of 3.0 GiB"
    expected = dict.fromkeys(hashes, f"{created}, set the password") | dict.fromkeys(bad, created)
    assert run("--dry-run") == expected and run() == expected
    assert "awaits its first login" in run("--dry-run")["ssha"]
    def me(name, password):
        return api.network(new, (f"{name}@example.net", password), "GET", "/api/v1/me")[0]
    session = mail.pop3(new, {"username": "sha512-crypt@example.net", "password": PASSWORD})
    assert [name for name in hashes if (me(name, "x" + PASSWORD), me(name, PASSWORD)) != (401, 200)] == []
    wait_for(lambda: set(run("--dry-run").values()) == {"keep the Argon2id hash", None}, "the upgrades", 60)
    assert [name for name in hashes if (me(name, "x" + PASSWORD), me(name, PASSWORD)) != (401, 200)] == []
    assert session.noop().startswith(b"+OK") and session.quit()


def test_accounts_aliases_and_scripts(new_server, old, tmp_path):
    server = new_server(config=clustered.CONFIG)
    create_domains(server, "example.org", "example.net")
    (tmp_path / "virtual").write_text(
        "example.org anything\n@example.org info@example.org\n# a comment\ninfo@example.org jane@example.org,\n"
        "  joe@example.org\nann@example.org ann@example.org joe@example.org\npostmaster@example.org joe@example.org\n"
        "@example.com @example.org\n")
    (tmp_path / "sieve").mkdir()
    for name in ("main", "spare"):
        (tmp_path / f"sieve/{name}.sieve").write_text(f'require ["fileinto", "mailbox"]; fileinto :create "{name}";\n')
    (tmp_path / ".dovecot.sieve").symlink_to("sieve/main.sieve")
    shutil.copy(old.folder / "users", tmp_path)
    assert len(cli(server, "import", "passwd", tmp_path / "users", "--dry-run")) == len(NAMES)
    assert cli(server, "account", "show", "jane@example.org", status=1)["code"] == "unknown-account"
    for _ in range(2):
        follow(server, "Accounts, aliases and scripts", tmp_path, [("/etc/dovecot/", ""), ("/etc/postfix/", ""), ("/var/vmail/jane/", "")])
    assert cli(server, "account", "show", "jane@example.org")["real_name"] == "Jane"
    for address in ("anybody@example.com", "ann@example.org", "postmaster@example.org"):
        clustered.deliver(server, {"address": address}, text(address))
    assert [len(clustered.found(server, user(name))) for name in ("joe", "ann")] == [3, 1]
    assert len(state(server, user("jane"))["main"][3]) == 1
    (tmp_path / "bad").write_text("a@example.org |/bin/cat\nb@unknown.test joe@example.org\nc@example.org joe@example.org\n")
    assert [row["action"] is None for row in cli(server, "import", "virtual", tmp_path / "bad", status=1)] == [True, True, False]
    (tmp_path / "sieve/spare.sieve").write_text('require "vnd.dovecot.pipe";')
    rows = cli(server, "import", "sieve", tmp_path / "sieve", "--account", "jane@example.org", "--dry-run", status=1)
    assert "vnd.dovecot.pipe" in rows[1]["problem"]

    # The rest of the guide: both keep mail, passwords and the old addresses.
    cli(server, "account", "send-as", "add", "ann@example.org", "jane@example.org")
    assert "already in use" in cli(server, "domain", "rename", "example.org", "example.net", status=1)["message"]
    assert cli(server, "account", "move", "admin@example.org", "a@example.net", status=1)["code"] == "administrator-needed"
    follow(server, "Rename a domain, or move an account", tmp_path)
    for _ in range(2):
        addresses = {one["addresses"][0]["address"] for one in cli(server, "account", "list") if one["addresses"]}
        assert {"joe@example.net", "jane@example.edu"} <= addresses and "jane@example.org" not in addresses
        assert [one["sender"] for one in cli(server, "account", "send-as", "list", "ann@example.edu") if one["active"]] == ["jane@example.edu"]
        for address in ("joe@example.org", "joe@example.edu", "joe@example.net"):
            clustered.deliver(server, {"address": address}, text(address))
        assert len(clustered.found(server, user("ann"))) == len(clustered.found(server, user("ann", "example.edu"))) == 1
        server.stop()
        server.start()
    assert len(clustered.found(server, user("joe", "example.net"))) == 9
    cli(server, "domain", "rename", "example.edu", "example.org")
    assert cli(server, "domain", "show", "example.edu")["domain"]["name"] == "example.org"
    server.stop()


def test_an_export_can_be_read_back(old, new, difficult_mail, tmp_path):
    source, target = new.accounts[:2]
    with mail.imap(new, source) as client:
        for name in ("v1.2/B&APw-ro", "a:b"):
            ok(client.create(f'"{name}"'))
        append(client, "INBOX", text("gone"), *ordinary(difficult_mail), text("long", b"0123456789\r\n" * 50_000))
        append(client, "v1.2/B&APw-ro", text("From", b"From here\r\n>From there\r\n"), flags=r"(\Seen \Flagged project)")
        expunge(client, "INBOX", "1")
    client = dav.Dav(new, source)
    client.put(client.book + "zoe.vcf", dav.card("zoe"), content_type="text/vcard")
    for name in ("a:b.vcf", "a_b.vcf", "a_b"):
        client.put(client.book + name, dav.card(name), content_type="text/vcard")
    client.put(client.calendar + "lunch.ics", dav.event("lunch"), content_type="text/calendar")
    follow(new, "Export an account", tmp_path, [("jane@example.org", source["address"])])
    for name in ("jane", "jane-mbox", "jane-eml"):
        shutil.unpack_archive(tmp_path / f"{name}.tar", tmp_path / name)
        assert (tmp_path / name / "contacts/default/zoe.vcf").read_bytes() == dav.card("zoe").encode()
        assert len(list((tmp_path / name / "contacts/default").iterdir())) == 4
        assert (tmp_path / name / "calendars/default/lunch.ics").read_bytes() == dav.event("lunch").encode()
    expected = state(new, source)
    cli(new, "import", "dovecot", tmp_path / "jane/Maildir", "--account", target["address"])
    assert state(new, target) == expected and unique_ids(new, target) == unique_ids(new, source)
    assert {int(path.stem): path.read_bytes() for path in (tmp_path / "jane-eml/mail/INBOX").iterdir()} == {
        uid: body for uid, (*_, body) in expected["INBOX"][3].items()}
    assert len(mailbox.mbox(tmp_path / "jane-mbox/mail/INBOX.mbox")) == len(expected["INBOX"][3])
    cli(new, "import", "mbox", tmp_path / "jane-mbox/mail", "--account", target["address"], "--mailbox", "Back")
    ((flags, date, body),) = state(new, target)["Back/v1.2/B&APw-ro"][3].values()
    assert (flags, date) == expected["v1.2/B&APw-ro"][3][1][:2] and body.endswith(expected["v1.2/B&APw-ro"][3][1][2])
    assert cli(new, "export", source["address"], tmp_path / "jane.tar", status=1) and tarfile.is_tarfile(tmp_path / "jane.tar")
    assert cli(new, "export", "nobody@example.org", tmp_path / "x.tar", status=1) and not (tmp_path / "x.tar").exists()


def test_exports_of_two_accounts_do_not_displace_each_other(new, tmp_path):
    """Their inboxes have the same UIDVALIDITY, as those of accounts that were created together have."""
    for name in ("one", "two", "both"):
        cli(new, "account", "create", f"{name}@example.net", "--password-stdin", input="a new password 1")
    for name in ("one", "two"):
        write_maildir(tmp_path / name, name, "3 V77 N2\n1 :1.a\n")
        cli(new, "import", "dovecot", tmp_path / name, "--account", f"{name}@example.net")
        cli(new, "export", f"{name}@example.net", tmp_path / f"{name}.tar")
        shutil.unpack_archive(tmp_path / f"{name}.tar", tmp_path / name / "out")
        cli(new, "import", "dovecot", tmp_path / name / "out/Maildir", "--account", "both@example.net")
    assert clustered.found(new, user("both", "example.net") | {"password": "a new password 1"}) == [text("one"), text("two")]


def test_an_inbox_that_dovecot_opens_between_two_passes_is_not_doubled(new, tmp_path):
    account = new.accounts[2]
    for uidlist in (None, "3 V77 N6\n5 :1.a\n"):
        write_maildir(tmp_path, "waiting", uidlist)
        cli(new, "import", "dovecot", tmp_path, "--account", account["address"], "--new-uids")
    validity, _, _, messages = state(new, account)["INBOX"]
    assert (validity, list(messages)) == (77, [5])


def test_slow_readers_of_one_account_leave_exports_to_the_others(new):
    slow, node = new.accounts[3], new.nodes[0]
    with mail.imap(new, slow) as client:
        append(client, "INBOX", *[text(n, b"0123456789\r\n" * 80_000) for n in range(12)])
    with contextlib.ExitStack() as held:
        def begin(account):
            connection = held.enter_context(contextlib.closing(api.UnixConnection(node.data / "control.sock")))
            connection.request("GET", f"/api/v1/accounts/{account['username']}/messages/export")
            return held.enter_context(connection.getresponse()).status

        assert [begin(account) for account in (slow, slow, slow, new.accounts[2])] == [200, 200, 503, 200]
    wait_for(lambda: node.command("export", slow["username"], str(node.folder / "slow.tar"), check=False).returncode == 0,
             "the end of the abandoned exports")


def test_the_store_is_consistent_after_all_imports(new, tmp_path):
    # An empty folder that takes over one UIDVALIDITY after the other.
    for validity in (91, 92):
        source = tmp_path / str(validity)
        for folder in (source, source / ".Empty"):
            (folder / "cur").mkdir(parents=True)
            (folder / "dovecot-uidlist").write_text(f"3 V{validity} N1\n")
        cli(new, "import", "dovecot", source, "--account", new.accounts[3]["address"])
        assert state(new, new.accounts[3])["Empty"][0] == validity
    new.stop()
    for node in new.nodes:
        done = node.command("check", check=False)
        assert done.returncode == 0, done.stdout + done.stderr
    new.start()
