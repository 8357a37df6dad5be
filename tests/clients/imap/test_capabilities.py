"""Tests the disabling of optional IMAP capabilities, with the clients that need it, and SAVELIMIT."""

import json
import pathlib
import subprocess

import pytest

from conftest import needs
from imap_talk import Talk
from mail import wait_for
from nodes import Server
from tenants import Tenant

pytestmark = pytest.mark.tier("full", "any_driver")

ROOT = pathlib.Path(__file__).parents[3]
SETTING = "imap.disabled_capabilities"
MESSAGE = "MIME-Version: 1.0\r\nContent-Type: text/plain; charset=utf-8\r\nSubject: x\r\n\r\nпривет\r\n".encode()
JAKARTA = """
import jakarta.mail.*;
import jakarta.mail.search.BodyTerm;

public class Search {
    public static void main(String[] arguments) throws Exception {
        var properties = new java.util.Properties();
        properties.put("mail.imaps.ssl.trust", "localhost");
        var store = Session.getInstance(properties).getStore("imaps");
        store.connect("localhost", Integer.parseInt(arguments[0]), arguments[1], arguments[2]);
        var inbox = store.getFolder("INBOX");
        inbox.open(Folder.READ_ONLY);
        System.out.print(inbox.search(new BodyTerm("\\u043f\\u0440\\u0438")).length);
        store.close();
    }
}
"""
IMAPFLOW = """
import { readFileSync } from 'node:fs';
import { ImapFlow } from 'imapflow';

const [port, user, pass, ca] = process.argv.slice(1);
const tls = { ca: readFileSync(ca) };
const client = new ImapFlow({ host: 'localhost', port: +port, secure: true, auth: { user, pass }, tls, logger: false });
await client.connect();
await client.mailboxOpen('INBOX');
console.log(JSON.stringify(await client.search({ recent: true }).catch(() => false)));
await client.logout();
"""
HORDE = """
[, $port, $username, $password, $ca] = $argv;
spl_autoload_register(fn ($name) => @include strtr($name, '_\\\\', '//') . '.php');
$client = new Horde_Imap_Client_Socket(compact('port', 'username', 'password')
    + ['hostspec' => 'localhost', 'secure' => 'ssl', 'context' => ['ssl' => ['cafile' => $ca]]]);
// Horde wrongly sends a message of less than 100 bytes as a quoted string.
$data = "Subject: x\\r\\n\\r\\n" . str_repeat("Hello\\r\\n", 20);
echo count($client->append('INBOX', array_fill(0, 150, compact('data'))));
"""


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    node = Server(tmp_path_factory.mktemp("capabilities"), accounts=1, shards=1).start()
    yield node
    node.stop()


@pytest.fixture
def ann(server):
    account = Tenant(server).ann
    yield account
    disable(server, account)


def announced(server, account):
    """The capabilities before and after a login, without the numbers of limits."""
    with Talk(server) as before, Talk(server, account) as after:
        names = b" ".join(before.ok("CAPABILITY") + after.ok("CAPABILITY")).decode().split()
    return {name.split("=")[0] if "LIMIT=" in name else name for name in names} - {"*", "CAPABILITY"}


def disable(server, account, *names):
    server.command("config", "set", SETTING, json.dumps(names))
    is_applied = (lambda now: not now & set(names)) if names else (lambda now: {"IMAP4rev2", "UTF8=ACCEPT"} <= now)
    wait_for(lambda: is_applied(announced(server, account)), "the new capabilities")


def output(server, account, *command):
    arguments = [str(server.address("imaps")[1]), account["username"], account["password"], server.ca]
    done = subprocess.run([*command, *arguments], cwd=ROOT, capture_output=True, text=True, timeout=120)
    assert done.returncode == 0, done.stderr
    return done.stdout.strip()


def test_every_optional_capability_can_be_disabled(server, ann):
    disable(server, ann, *announced(server, ann) - {"IMAP4rev1", "AUTH=PLAIN"})
    assert announced(server, ann) == {"IMAP4rev1", "AUTH=PLAIN"}
    with Talk(server) as talk:
        talk.no("AUTHENTICATE login")
    with Talk(server, ann) as talk:
        talk.append("INBOX", MESSAGE)
        selected = b" ".join(talk.ok("SELECT INBOX"))
        assert b"HIGHESTMODSEQ" not in selected and b"MAILBOXID" not in selected
        for command in (
            "IDLE",
            "ENABLE CONDSTORE",
            "MOVE 1 Trash",
            "UID EXPUNGE 1",
            "COMPRESS DEFLATE",
            "NAMESPACE",
            "SORT (DATE) UTF-8 ALL",
            "GETQUOTAROOT INBOX",
            "GETACL INBOX",
            "FETCH 1 FLAGS (CHANGEDSINCE 1)",
            "APPEND INBOX {1+}\r\na {1+}\r\nb",
            "UNAUTHENTICATE",
        ):
            talk.bad(command)
        assert b"MODSEQ" not in b" ".join(talk.ok("STORE 1 +FLAGS (\\Seen)"))


def test_what_needs_a_disabled_capability_goes_with_it(server, ann):
    before = announced(server, ann)
    disable(server, ann, "CONDSTORE", "MOVE")
    assert before - announced(server, ann) == {"CONDSTORE", "QRESYNC", "MOVE", "IMAP4rev2"}
    with Talk(server, ann) as talk:
        assert talk.ok("ENABLE QRESYNC CONDSTORE IMAP4rev2 UTF8=ACCEPT") == [b"* ENABLED UTF8=ACCEPT"]


def test_a_wrong_name_is_refused_with_the_right_ones(server):
    for name in ("UTF8", "IMAP4rev1"):
        error = server.command("config", "set", SETTING, json.dumps(["idle", name]), check=False).stderr
        assert f"'{name}' is not one of them" in error and "UTF8=ACCEPT" in error


def test_the_older_switches_still_work(tmp_path):
    node = Server(tmp_path, "[imap]\ncompress = false\nunauthenticate = false\n", accounts=1, shards=1).start()
    try:
        assert not announced(node, node.accounts[0]) & {"COMPRESS=DEFLATE", "UNAUTHENTICATE"}
    finally:
        node.stop()


@needs("java", "jakarta-mail")
def test_jakarta_mail_finds_cyrillic_words_without_utf8_accept(server, ann, tmp_path):
    (tmp_path / "Search.java").write_text(JAKARTA)
    java = ["java", "-cp", "/usr/share/java/jakarta-mail.jar:/usr/share/java/jakarta-activation.jar", tmp_path / "Search.java"]
    with Talk(server, ann) as talk:
        talk.append("INBOX", MESSAGE)
    disable(server, ann, "UTF8=ACCEPT")
    assert output(server, ann, *java) == "1"


@needs("node", "imapflow")
def test_imapflow_searches_for_recent_messages_without_imap4rev2(server, ann):
    with Talk(server, ann) as talk:
        talk.append("INBOX", MESSAGE)
    disable(server, ann, "IMAP4rev2")
    assert output(server, ann, "node", "--input-type=module", "-e", IMAPFLOW) == "[1]"


@needs("php", "horde-imap-client")
def test_horde_appends_150_messages_in_one_command(server, ann):
    assert output(server, ann, "php", "-d", "display_errors=stderr", "-r", HORDE, "--") == "150"


def test_the_number_of_appended_messages_is_announced(server, ann):
    message = b" {%d+}\r\n%s" % (len(MESSAGE), MESSAGE)
    with Talk(server, ann) as talk:
        assert b"SAVELIMIT=1000" in talk.ok("CAPABILITY")[0].split()
        for count in (1001, 1500):
            talk.no(b"APPEND INBOX" + message * count, b"[MESSAGELIMIT 1000]")
        talk.ok(b"APPEND {5+}\r\nINBOX" + message * 1000)
        large = MESSAGE + b"x" * 998 * 20
        talk.ok(b"APPEND INBOX" + b" {%d+}\r\n%s" % (len(large), large) * 1000)
        assert b"(MESSAGES 2000)" in talk.ok("STATUS INBOX (MESSAGES)")[0]
