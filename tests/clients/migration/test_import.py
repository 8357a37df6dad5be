"""Tests `estafette import` with files that Dovecot, NeoMutt, mbsync, OfflineIMAP and Thunderbird
write during the test. Files in the formats of Thunderbird and Google Takeout are also written by hand.
"""

import base64
import bz2
import gzip
import json
import lzma
import os
import pathlib
import re
import subprocess
import tempfile

import pytest

import mail
from conftest import Server, needs
from test_programs import MBSYNC, run
from thunderbird import MBOX, TLS, Account, Thunderbird

pytestmark = pytest.mark.tier("default", "any_nodes", "any_driver")

SEPARATOR = b"From a@example.org Sat Jan  3 01:05:34 1996\n"
# A body that only Content-Length or quoting can keep in one piece.
QUOTED_MBOX = b"An old mailbox:\n\n" + SEPARATOR + b"Subject: inner\n\nFrom here on\n>From a quote\n"
DEFAULT_MAILBOXES = {"INBOX": 0, "Drafts": 0, "Junk": 0, "Sent": 0, "Trash": 0}


def text(subject, body=b"One line\n"):
    return b"From: a@example.org\nDate: Sun, 9 Sep 2001 01:46:40 +0000\nSubject: %s\n\n%s" % (subject.encode(), body)


def crlf(message):
    return message.replace(b"\r\n", b"\n").replace(b"\n", b"\r\n")


def body_of(message):
    return crlf(message).split(b"\r\n\r\n", 1)[1]


def write(path, content):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content)
    return path


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    node = Server(tmp_path_factory.mktemp("server"), accounts=32).start()
    yield node
    node.stop()


class Target:
    """An account into which mail is imported."""

    def __init__(self, server):
        server.given = getattr(server, "given", 0) + 1
        self.server, self.account = server, server.accounts[server.given]
        self.connection = None

    @property
    def client(self):
        self.connection = self.connection or mail.imap(self.server, self.account)
        return self.connection

    def command(self, kind, path, *options):
        return self.server.command("import", kind, str(path), "--account", self.account["username"], *options,
                                   check=False)

    def load(self, kind, path, *options, status=0):
        """Imports a source, checks the exit status and returns the summary."""
        done = self.command(kind, path, "--json", *options)
        assert done.returncode == status, (done.stdout, done.stderr)
        return json.loads(done.stdout)

    def mailboxes(self, field="messages"):
        listed = json.loads(self.server.command("mailbox", "list", self.account["username"], "--json").stdout)
        return {entry["name"]: entry[field] for entry in listed["items"]}

    def bodies(self, mailbox="INBOX"):
        return mail.bodies(self.client, mailbox)

    def fetch(self, mailbox, item):
        self.client.select(f'"{mailbox}"', readonly=True)
        return [line.decode() for line in self.client.fetch("1:*", f"({item})")[1]]

    def flags(self, mailbox="INBOX"):
        return [set(re.search(r"FLAGS \((.*?)\)", line)[1].split()) - {"\\Recent"}
                for line in self.fetch(mailbox, "FLAGS")]

    def days(self, mailbox="INBOX"):
        return [re.search(r'"[ 0]?(\S+)', line)[1] for line in self.fetch(mailbox, "INTERNALDATE")]


@pytest.fixture
def target(server):
    return Target(server)


def named(remarks):
    return {pathlib.Path(remark["what"]).name: remark["reason"] for remark in remarks}


class Dovecot:
    """Runs doveadm of Dovecot 2.3 on a store in a temporary home directory."""

    def __init__(self, home):
        self.home, self.mail = home, home / "mail"
        self.owner = 65534 if os.geteuid() == 0 else os.geteuid()
        os.chown(home, self.owner, -1)

    def configure(self, location, plugins="", settings=""):
        (self.home / "dovecot.conf").write_text(f"""
mail_location = {location.replace("~", str(self.mail))}
base_dir = {self.home}/run
log_path = /dev/stderr
ssl = no
mail_uid = {self.owner}
mail_gid = {self.owner if os.geteuid() == 0 else os.getegid()}
first_valid_uid = 0
first_valid_gid = 0
mail_plugins = listescape {plugins}
namespace inbox {{
  inbox = yes
  separator = /
}}
plugin {{
  {settings}
}}
""")

    def __call__(self, *arguments, input=None):
        run("doveadm", "-c", self.home / "dovecot.conf", *arguments, input=input,
            environment={"USER": "tester", "HOME": str(self.home)})

    def save(self, message, mailbox="INBOX"):
        self("save", "-m", mailbox, input=message)


@pytest.fixture
def dovecot():
    # Dovecot gives up being root, and then cannot enter pytest's directories.
    with tempfile.TemporaryDirectory() as home:
        yield Dovecot(pathlib.Path(home))


@needs("doveadm")
def test_dovecot_compressed_maildir(dovecot, target):
    formats = {"gz": b"\x1f\x8b", "bz2": b"BZh", "zstd": b"\x28\xb5\x2f\xfd", "lz4": b"Dovecot-LZ4"}
    # Several chunks or blocks in every format.
    messages = [text(name, base64.encodebytes(os.urandom(150_000))) for name in formats]
    for name, message in zip(formats, messages):
        dovecot.configure("maildir:~", "zlib", f"zlib_save = {name}")
        dovecot.save(message)
    files = list(dovecot.mail.glob("new/*"))
    assert all(any(file.read_bytes().startswith(magic) for file in files) for magic in formats.values())
    assert target.load("maildir", dovecot.mail)["imported"] == 4
    assert sorted(target.bodies()) == sorted(map(crlf, messages))
    # A copy that broke off is never taken for a shorter message.
    for file in files:
        file.write_bytes(file.read_bytes()[:-20])
    summary = target.load("maildir", dovecot.mail, status=1)
    assert summary["imported"] == 0 and named(summary["problems"]).keys() == {file.name for file in files}


@pytest.mark.parametrize("kind", ["maildir", "mbox"])
def test_binary_part_is_kept_and_xz_is_named(target, tmp_path, kind):
    before = b"Content-Type: multipart/mixed; boundary=b\n\n--b\nContent-Transfer-Encoding: binary\n\n"
    content, after = b"\x89PNG\r\n\x1a\n\n\r\n\xff\n", b"--b\n\ntext\n--b--\n"
    folder, start, end = (tmp_path / "cur", b"", b"") if kind == "maildir" else (tmp_path, SEPARATOR, b"\n")
    write(folder / "INBOX", start + before + content + after + end)
    write(folder / "packed", lzma.compress(start + text("xz") + end))
    summary = target.load(kind, tmp_path, status=1)
    assert "xz compression is not supported" in str(named(summary["problems"])["packed"])
    assert target.bodies() == [crlf(before) + content + crlf(after)]


@needs("doveadm", "openssl")
def test_dovecot_encrypted_and_unknown_files_are_named(dovecot, target):
    private = run("openssl", "genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:prime256v1")
    key = write(dovecot.home / "public.pem", run("openssl", "pkey", "-pubout", input=private))
    dovecot.configure("maildir:~", "mail_crypt", f"mail_crypt_global_public_key = <{key}\n  mail_crypt_save_version = 2")
    dovecot.save(text("secret"))
    (encrypted,) = dovecot.mail.glob("new/*")
    write(dovecot.mail / "cur/1:2,", text("plain"))
    write(dovecot.mail / "cur/2:2,", b"PK\x03\x04\x14\0\0\0")
    write(dovecot.mail / "cur/3:2,", gzip.compress(text("huge", b"")) + gzip.compress(b"x" * 2**20) * 1000)
    summary = target.load("maildir", dovecot.mail, status=1)
    reasons = named(summary["problems"])
    assert reasons.keys() == {encrypted.name, "2:2,", "3:2,"} and summary["skipped"] == 3
    assert "encrypted" in reasons[encrypted.name] and "unknown" in reasons["2:2,"] and "too large" in reasons["3:2,"]
    assert target.bodies() == [crlf(text("plain"))]
    done = target.command("maildir", dovecot.mail)
    assert done.returncode == 1 and f"skipped: {encrypted}: " in done.stdout


@needs("doveadm")
@pytest.mark.parametrize("kind, location", [
    ("maildir", "maildir:~"), ("maildir", "maildir:~:LAYOUT=fs"), ("maildir", "maildir:~:LAYOUT=fs:UTF-8"),
    ("mbox", "mbox:~")])
def test_dovecot_folders_and_subscriptions(dovecot, target, kind, location):
    dovecot.configure(location)
    dovecot("mailbox", "create", "-s", "Work/2024", "v1.2", "Büro", "Empty", "Sent Messages")
    dovecot("mailbox", "create", "Hidden")
    filled = ["INBOX", "Work/2024", "v1.2", "Büro", "Sent Messages", "Hidden"]
    for name in filled:
        dovecot.save(text(name), name)
    dovecot("flags", "add", "\\Seen \\Answered work", "mailbox", "Work/2024", "all")
    summary = target.load(kind, dovecot.mail)
    assert named(summary["notes"]).get(".Sent Messages" if location == "maildir:~" else "Sent Messages") == "imported as Sent"
    assert target.mailboxes() == DEFAULT_MAILBOXES | {
        "INBOX": 1, "Work": 0, "Work/2024": 1, "v1.2": 1, "Büro": 1, "Sent": 1, "Hidden": 1, "Empty": 0}
    assert {name for name, subscribed in target.mailboxes("subscribed").items() if not subscribed} == {"Hidden", "Work"}
    assert target.flags("Work/2024") == [{"\\Seen", "\\Answered", "work"}]


@needs("doveadm")
def test_dovecot_mbox(dovecot, target):
    dovecot.configure("mbox:~")
    dovecot("mailbox", "create", "Emptied")
    dovecot.save(text("gone"), "Emptied")
    dovecot("expunge", "mailbox", "Emptied", "all")
    dovecot.save(text("later"), "Emptied")
    assert b"\nX-IMAP: " in (dovecot.mail / "Emptied").read_bytes()
    for subject in ("one", "two"):
        dovecot.save(text(subject, QUOTED_MBOX))
    assert target.load("mbox", dovecot.mail / "inbox")["imported"] == 2
    assert list(map(body_of, target.bodies())) == [crlf(QUOTED_MBOX)] * 2
    summary = target.load("mbox", dovecot.mail / "Emptied", "--mailbox", "Emptied")
    assert summary["imported"] == 1 and "internal data" in summary["notes"][0]["reason"]
    dovecot("flags", "add", "\\Seen work", "mailbox", "INBOX", "all")
    assert target.load("mbox", dovecot.mail)["imported"] == 0
    whole = (dovecot.mail / "inbox").read_bytes()
    assert target.load("mbox", write(dovecot.home / "inbox.bz2", bz2.compress(whole)))["duplicates"] == 2
    summary = target.load("mbox", write(dovecot.home / "cut", whole[:-10]), status=1)
    assert summary["imported"] == 1 and "missing in the source" in summary["problems"][0]["reason"]
    summary = target.load("mbox", write(dovecot.home / "cut.gz", gzip.compress(whole)[:-10]), status=1)
    assert "gzip" in summary["problems"][0]["reason"]


@needs("neomutt", "script")
def test_neomutt_mbox(target, tmp_path):
    write(tmp_path / "Maildir/cur/1:2,FS", text("one", QUOTED_MBOX))
    write(tmp_path / "Maildir/cur/2:2,", text("two", QUOTED_MBOX))
    for part in ("new", "tmp"):
        (tmp_path / "Maildir" / part).mkdir()
    saved = write(tmp_path / "saved", b"")
    keys = f"<tag-pattern>~A<enter><tag-prefix><copy-message>{saved}<enter><quit>"
    config = write(tmp_path / "muttrc", f'set folder = "{tmp_path}"\nset confirmappend = no\npush "{keys}"\n'.encode())
    run("script", "-q", "-e", "-c", f"neomutt -n -F {config} -f {tmp_path}/Maildir", "/dev/null",
        environment={"HOME": str(tmp_path), "TERM": "xterm"})
    assert saved.read_bytes().count(b"\n\n" + SEPARATOR) == 2
    assert target.load("mbox", saved)["imported"] == 2
    assert list(map(body_of, target.bodies())) == [crlf(QUOTED_MBOX)] * 2
    assert sorted(target.flags(), key=len) == [set(), {"\\Seen", "\\Flagged"}]


@pytest.fixture(scope="module")
def origin(server):
    """An account for programs to download from."""
    origin = Target(server)
    for name in ("Work/2024", "B&APw-ro", "Empty"):
        origin.client.create(name)
    for name in ("Work/2024", "B&APw-ro", "Sent"):
        origin.client.append(name, r"(\Seen \Flagged)", None, crlf(text(name)))
    for number in range(12):
        origin.client.append("INBOX", None, None, crlf(text(f"number {number}")))
    return origin


def check_download(origin, target, root):
    assert target.load("maildir", root)["imported"] == 15
    assert target.mailboxes() == origin.mailboxes()
    assert [re.search(rb"number (\d+)", message)[1] for message in target.bodies()] == [b"%d" % n for n in range(12)]
    assert target.flags("Work/2024") == [{"\\Seen", "\\Flagged"}]
    assert set(target.days()) == {"9-Sep-2001"}


@needs("mbsync")
@pytest.mark.parametrize("style", ["Verbatim", "Legacy"])
def test_mbsync_tree(server, origin, target, tmp_path, style):
    for pull in ("first", "second"):
        (tmp_path / pull).mkdir()
        for word in ("TLSType", "SSLType"):
            settings = MBSYNC.replace("Verbatim", style).format(
                host="localhost", port=server.address("imaps")[1], user=origin.account["username"],
                password=origin.account["password"], ca=server.ca, folder=tmp_path / pull, tls=word)
            config = write(tmp_path / "mbsyncrc", b"FSync no\n" + settings.encode())
            done = subprocess.run(["mbsync", "-c", config, "-a"], capture_output=True, text=True, timeout=120)
            if f"'{word}' is not recognized" not in done.stderr:
                break
        assert done.returncode == 0, done.stderr
    check_download(origin, target, tmp_path / "first")
    # Every download has its own X-TUID fields.
    assert target.load("maildir", tmp_path / "second")["duplicates"] == 15


@pytest.mark.tier("full", "any_driver")
@needs("offlineimap")
@pytest.mark.parametrize("separator", [".", "/"])
def test_offlineimap_tree(server, origin, target, tmp_path, separator):
    config = write(tmp_path / "offlineimaprc", f"""
[general]
accounts = a
metadata = {tmp_path}/metadata
fsync = false
[Account a]
localrepository = near
remoterepository = far
[Repository near]
type = Maildir
localfolders = {tmp_path}/mail
sep = {separator}
[Repository far]
type = IMAP
remotehost = localhost
remoteport = {server.address("imaps")[1]}
remoteuser = {origin.account["username"]}
remotepass = {origin.account["password"]}
sslcacertfile = {server.ca}
readonly = true
""".encode())
    run("offlineimap", "-c", config, "-o", "-u", "quiet", environment={"HOME": str(tmp_path)})
    check_download(origin, target, tmp_path / "mail")


def test_separators_without_a_date(target, tmp_path):
    messages = [text(f"number {number}") for number in range(3)]
    for name, separator in (("dash", b"From - \n"), ("sender", b"From a@example.org\n")):
        path = write(tmp_path / name, b"".join(separator + message + b"\n" for message in messages))
        target.load("mbox", path, "--mailbox", name)
        assert target.bodies(name) == list(map(crlf, messages))
        assert target.days(name) == ["9-Sep-2001"] * 3


def mozilla(status, message, keys=b""):
    return (b"From - Sat Dec 26 10:00:00 2026\r\nX-Mozilla-Status: %s\r\nX-Mozilla-Status2: 00000000\r\n"
            b"X-Mozilla-Keys: %-80s\r\n%s\r\n" % (status, keys, message))


def test_files_in_the_format_of_thunderbird(target, tmp_path):
    unread = b"X-Mozilla-Status: 0001\n" + text("unread")
    rest = mozilla(b"0009", text("deleted")) + mozilla(b"0007", text("read", b">From a\n>>From b\n"), b"$label1")
    inbox = write(tmp_path / "Inbox", mozilla(b"0000", unread) + rest)
    write(tmp_path / "Inbox.sbd/v1.2", mozilla(b"0001", text("child")))
    write(tmp_path / "Büro", b"")
    for name in ("Inbox.msf", "Büro.msf", "msgFilterRules.dat", "popstate.dat", "filterlog.html"):
        write(tmp_path / name, b"// not mail\n")
    summary = target.load("mbox", inbox)
    assert summary["mailboxes"] == {"INBOX": 2, "INBOX/v1.2": 1}
    assert ["marked as deleted" in note["reason"] for note in summary["notes"]] == [True]
    assert target.flags() == [set(), {"\\Seen", "\\Answered", "\\Flagged", "$label1"}]
    assert target.days() == ["9-Sep-2001"] * 2
    assert body_of(target.bodies()[1]) == b"From a\r\n>From b\r\n"
    write(inbox, mozilla(b"0001", unread, b"work") + rest)
    assert target.load("mbox", tmp_path)["imported"] == 0
    assert target.mailboxes() == DEFAULT_MAILBOXES | {"INBOX": 2, "INBOX/v1.2": 1, "Büro": 0}
    write(tmp_path / "Damaged", b"\0\0\0\0" + rest)
    assert named(target.load("mbox", tmp_path, status=1)["problems"]) == {"Damaged": "not an mbox file"}


def takeout(*labelled):
    return b"".join(
        crlf(b"From 17%d@xxx Mon Jan 02 03:04:05 +0000 2017\nX-GM-THRID: 17\nX-Gmail-Labels: %s\n%s\n"
             % (number, labels.encode(), text(subject))) for number, (subject, labels) in enumerate(labelled))


def test_files_in_the_format_of_takeout(target, tmp_path):
    path = write(tmp_path / "All mail Including Spam and Trash.mbox", takeout(
        ("spam", "Spam,Unread"), ("both", 'Inbox,Opened,Starred,Category Updates,Work/2024,"Smith, Jane"'),
        ("sent", "Sent"), ("archived", "Archived,Opened"), ("deleted", "Trash,Work/2024,Opened"),
        ("German", "=?UTF-8?Q?Posteingang,Ungelesen,B=C3=BCro?="),
        ("French", "=?UTF-8?B?%s?=" % base64.b64encode("Messages envoyés,Ouvert".encode()).decode())))
    wanted = {"Junk": 1, "INBOX": 2, "Work/2024": 1, "Smith, Jane": 1, "Sent": 2, "Archive": 1, "Trash": 1, "Büro": 1}
    assert target.load("mbox", path)["mailboxes"] == wanted
    assert target.flags("Junk") == [set()] and target.flags() == [{"\\Seen", "\\Flagged"}, set()]
    assert target.flags("Sent") == [{"\\Seen"}] * 2 and target.days("Sent") == ["2-Jan-2017"] * 2
    # The message was read meanwhile, and is also in a file of its own label.
    write(tmp_path / "Spam.mbox", takeout(("spam", "Spam,Opened")))
    assert target.load("mbox", tmp_path)["imported"] == 0
    assert target.mailboxes() == DEFAULT_MAILBOXES | wanted | {"Work": 0}
    assert target.load("mbox", path, "--ignore-labels", "--mailbox", "Gmail")["mailboxes"] == {"Gmail": 7}
    summary = target.load("mbox", write(tmp_path / "odd", takeout(("odd", "a//b"))), status=1)
    assert summary["mailboxes"] == {"Archive": 1} and "a//b" in summary["problems"][0]["what"]


def test_special_use_mailboxes_keep_the_name_that_the_user_chose(target, tmp_path):
    assert target.client.rename("Sent", "Outgoing")[0] == "OK"
    write(tmp_path / ".Sent Items/cur/1:2,S", text("sent"))
    write(tmp_path / ".Deleted Messages.Old/cur/1:2,S", text("deleted"))
    assert target.load("maildir", tmp_path)["mailboxes"] == {"Outgoing": 1, "Trash/Old": 1}
    assert target.load("maildir", tmp_path, "--keep-names")["mailboxes"] == {"Sent Items": 1, "Deleted Messages/Old": 1}


def test_everything_that_is_left_out_is_named(target, tmp_path):
    root = tmp_path / "Maildir"
    for number in range(150):
        write(root / f"cur/{number}:2,", b"")
    write(root / "cur/short,S=5000:2,", text("short"))
    write(root / ".a..b/cur/1", text("in a folder without a valid name"))
    write(root / "old-mail", SEPARATOR + text("in an mbox"))
    write(tmp_path / "elsewhere/cur/1", text("behind a link"))
    (root / ".Shared").symlink_to(tmp_path / "elsewhere")
    summary = target.load("maildir", root, status=1)
    wanted = {f"{number}:2," for number in range(150)} | {"short,S=5000:2,", ".a..b", "old-mail", ".Shared"}
    assert named(summary["problems"]).keys() == wanted and summary["imported"] == 1
    keywords = b"X-Keywords: %s\n" % b" ".join(b"k%d" % number for number in range(130))
    summary = target.load("mbox", write(tmp_path / "tagged", SEPARATOR + keywords + text("tagged")), status=1)
    assert "k128" in summary["problems"][0]["what"]
    assert "k127" in target.flags()[1] and "k128" not in target.flags()[1]


def test_the_place_where_the_quota_ends_an_import_is_named(server, target, tmp_path):
    server.command("account", "quota", target.account["username"], "3000")
    for number in range(5):
        write(tmp_path / f"cur/{number}", text("large", b"x" * 1000))
    summary = target.load("maildir", tmp_path, status=1)
    assert summary["imported"] == 2 and "over quota" in named(summary["problems"])["2"]


@pytest.mark.tier("long", "any_driver")
@needs("thunderbird")
def test_a_profile_of_thunderbird(server, target, tmp_path):
    source = Target(server)
    stale = b"X-Mozilla-Status: 0001\n" + text("unread", QUOTED_MBOX)
    for message in (stale, text("read"), text("moved"), text("deleted")):
        source.client.append("INBOX", None, None, crlf(message))
    reader = Account(source.account, ("pop3s", TLS), ("submissions", TLS), MBOX)
    thunderbird = Thunderbird(tmp_path, server, [reader])
    try:
        thunderbird.start().set_up()
        reader.call("take")
        uids = {message["subject"]: message["uid"] for message in reader.call("messages", ["Inbox"])}
        reader.call("create", ["Inbox", "Büro"])
        reader.call("mark", ["Inbox"], [uids["unread"], uids["moved"]], {"read": False})
        reader.call("mark", ["Inbox"], [uids["read"]], {"read": True, "flagged": True})
        reader.call("transfer", ["Inbox"], [uids["moved"]], "server1", ["Inbox", "Büro"], True)
        reader.call("remove", ["Inbox"], [uids["deleted"]])
        root = pathlib.Path(reader.call("storeOf", ["Inbox"])).parent
        thunderbird.stop()
        summary = target.load("mbox", root)
        assert summary["mailboxes"] == {"INBOX": 2, "INBOX/Büro": 1, "Trash": 1}
        assert target.flags() == [set(), {"\\Seen", "\\Flagged"}] and target.days() == ["9-Sep-2001"] * 2
        assert body_of(target.bodies()[0]) == crlf(QUOTED_MBOX)
        before = (root / "Inbox").read_bytes()
        thunderbird.start()
        reader.call("mark", ["Inbox"], [uids["unread"]], {"read": True})
        thunderbird.stop()
        assert (root / "Inbox").read_bytes() != before
        assert target.load("mbox", root)["imported"] == 0
    finally:
        thunderbird.stop()
