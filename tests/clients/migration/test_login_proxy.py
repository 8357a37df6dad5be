"""Tests the logins of accounts that are still on Debian's Dovecot and Postfix, and old login names."""

import concurrent.futures
import itertools
import re
import socket

import pytest

import mail
from api import local, network
from conftest import Server, needs
from old_provider import PROGRAMS, OldProvider
from old_server import MASTER, Gate, append
from other_servers import Courier, Cyrus
from programs import fixture_needs
from tenants import Tenant, call, console, home
from test_credentials import Browser, app_password, cli, enable
from test_import_dovecot import mbsync
from test_relay import queued
from test_scram import PROTOCOLS as SCRAM_PROTOCOLS
from test_scram import Client, encode
from test_scram import accepted as scram_logins

pytestmark = pytest.mark.tier("full", "any_nodes")

DOMAIN, PASSWORD = "moving.test", 'an old "pass\\word" {5}'
ADDRESSES = [f"user{number}@{DOMAIN}" for number in range(40)]
UNUSED, CLIENTS = iter(ADDRESSES[1:]), (f"127.0.9.{number}" for number in itertools.count(1))
MESSAGE = b"Subject: hello\r\n\r\n" + b"A line of text.\r\n" * 20_000
FAILURES_MAX = 4
CONFIG = f"""[login]
scram = true
failure_delay = 0
failures_per_address = {FAILURES_MAX}
exempt_networks = ["127.0.0.1/32"]
[limits]
[public]
hostname = "mail.example.net"
"""
# By listener: the command, and the start of a success, of a wrong password and of a temporary failure.
PROTOCOLS = {
    "imaps": ("a AUTHENTICATE PLAIN", "a OK", "a NO [AUTHENTICATIONFAILED]", "a NO [UNAVAILABLE]"),
    "pop3s": ("AUTH PLAIN", "+OK", "-ERR [AUTH]", "-ERR [SYS/TEMP]"),
    "submissions": ("EHLO client.test\r\nAUTH PLAIN", "235 ", "535 ", "454 "),
}


class TrustingProvider(OldProvider):
    def settings(self):
        return super().settings() + "login_trusted_networks = 127.0.0.0/8\nauth_failure_delay = 0\n"


@pytest.fixture(scope="module")
@fixture_needs(*PROGRAMS)
def old():
    made = TrustingProvider(DOMAIN, dict.fromkeys(ADDRESSES, PASSWORD), logins={"web12p3": ADDRESSES[0]})
    with (made.postfix.folder / "config" / "main.cf").open("a") as settings:
        settings.write("smtpd_authorized_xclient_hosts = 127.0.0.1\n")
    with made:
        yield made


@pytest.fixture(scope="module")
def running(tmp_path_factory, old):
    config = f'{CONFIG}[egress]\nca = "{old.folder}/cert.pem"\n'
    made = Server(tmp_path_factory.mktemp("proxy"), accounts=1, shards=1, config=config).start()
    migrating(made, DOMAIN)
    yield made
    made.stop()


@pytest.fixture
def server(running, old):
    point(running, old)
    return running


@pytest.fixture
def user(server):
    return create(server, next(UNUSED))


def migrating(server, domain):
    return console(server, "POST", "/domains", {"name": domain, "plan": "large", "state": "migrating"})["administrator"]


def settle(server):
    """A request to the API passes a read barrier."""
    for node in server.nodes:
        console(node, "GET", "/plans")


def point(server, old, security="tls", master=False, host="127.0.0.1", domain=DOMAIN, **ports):
    options = ["--master", MASTER[0], "--password-stdin"] if master else ["--no-master"]
    for name in ("imap", "pop3", "submission"):
        port = ports.get(name) or old.ports.get(name + "s" * (security == "tls"))
        options += [f"--{name}-port", str(port)] if port else [f"--no-{name}"]
    server.command("migration", "server", domain, "--host", host, "--security", security, "--forget-passwords",
                   *options, input=MASTER[1])
    settle(server)


def create(server, address):
    made = console(server, "POST", "/accounts", {"address": address})
    settle(server)
    return {"username": address, "address": address, "password": PASSWORD, "generated": made["password"]}


def move(server, user):
    done = server.command("migration", "start", DOMAIN, user["address"], "--force", "--wait", check=False)
    assert done.returncode == 0, done.stdout + done.stderr


class Login:
    """Sends a login and `then` in one write."""

    def __init__(self, server, account, listener="imaps", then="", client="127.0.0.1", authzid=""):
        command, *starts = PROTOCOLS[listener]
        plain = socket.create_connection(server.address(listener), 60, (client, 0))
        self.socket = server.tls().wrap_socket(plain, server_hostname="localhost")
        self.file = self.socket.makefile(newline="")
        self.greeting = self.file.readline()
        response = encode("\0".join([authzid, account["username"], account["password"]]))
        self.socket.sendall(f"{command} {response}\r\n{then}".encode())
        self.reply = next(line for line in self.file if not line.startswith(("* ", "250")))
        results = (name for name, start in zip(("ok", "wrong", "later"), starts) if self.reply.startswith(start))
        self.result = next(results, self.reply)

    def say(self, line):
        self.socket.sendall(f"{line}\r\n".encode())
        return self.file.readline()


def results(server, account, listeners=PROTOCOLS, **options):
    return {Login(server, account, listener, **options).result for listener in listeners}


def password_time(server, user):
    return console(server, "GET", f"{home(user)}/credentials")["password_ms"]


@pytest.mark.parametrize("security", ["tls", "starttls", "none"])
def test_the_old_server_serves_all_three_protocols(server, old, user, security):
    point(server, old, security)
    with mail.submission(server, user) as client:
        client.sendmail(user["address"], [user["address"]], MESSAGE)
    mail.wait_for(lambda: old.messages(user["address"]), "the delivery")
    with mail.imap(server, user) as client:
        append(client, "INBOX", MESSAGE)
        assert mail.bodies(client)[1] == MESSAGE
    client = mail.pop3(server, user)
    assert client.retr(2)[1] == MESSAGE.splitlines()
    client.dele(1)
    client.quit()
    assert len(old.messages(user["address"])) == 1


def test_pipelined_commands_capabilities_and_the_clients_address(server, old, user):
    client = next(CLIENTS)
    imap = Login(server, user, then="b NAMESPACE\r\nc LOGOUT\r\n", client=client)
    assert "THREAD=REFS" in imap.reply and "UIDONLY" not in imap.reply
    assert re.fullmatch(r'\* NAMESPACE \(\("" "\."\)\).*\nb OK.*\n\* BYE.*\nc OK.*\n', imap.file.read())
    assert Login(server, user, "pop3s", "STAT\r\nQUIT\r\n", client).file.read().startswith("+OK 0 0\r\n+OK")
    envelope = f"MAIL FROM:<{user['address']}>\r\nRCPT TO:<{user['address']}>\r\nQUIT\r\n"
    assert [line[:3] for line in Login(server, user, "submissions", envelope, client).file] == ["250", "250", "221"]
    for line in (f"imap-login.*rip={client},", f"pop3-login.*rip={client},", rf"client=unknown\[{client}\].*sasl_username"):
        mail.wait_for(lambda: re.search(line, old.log()), line)


def test_only_the_old_password_of_the_account_itself_works(server, user):
    assert results(server, user | {"password": user["generated"]}) == {"wrong"}
    assert results(server, user | {"password": f"{PASSWORD}\r\nNOOP"}) == {"wrong"}
    assert results(server, user | {"username": f"{user['address']}\r\nx@{DOMAIN}"}) == {"wrong"}
    assert "ok" not in results(server, user, authzid=ADDRESSES[0])
    assert results(server, user, authzid=user["address"]) == {"ok"}


def test_a_password_is_learned_once_and_follows_a_change(server, old, user):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        sessions = list(pool.map(lambda _: Login(server, user), range(4)))
    learned = password_time(server, user)
    assert results(server, user) == {"ok"} and password_time(server, user) == learned
    old.add(user["address"], "nouveau mot de passé")
    changed = user | {"password": "nouveau mot de passé"}
    assert (Login(server, user).result, results(server, changed)) == ("wrong", {"ok"})
    assert all(session.say("b NOOP").startswith("b OK") for session in sessions)
    move(server, user)
    point(server, old, imap=1)
    assert (results(server, changed), results(server, user)) == ({"ok"}, {"wrong"})
    assert PASSWORD not in server.log()


@pytest.mark.tier("full", "three_nodes")
@needs("mbsync")
def test_the_switch_ends_sessions_and_mbsync_notices_nothing(server, old, user, tmp_path):
    old.add(user["address"], "plain words")
    user["password"], folder = "plain words", tmp_path / "mail"
    folder.mkdir()
    with mail.imap(old, user) as client:
        append(client, "INBOX", MESSAGE)
    files, _ = mbsync(server, user, folder)
    sessions = [Login(node, user, listener) for node in server.nodes for listener in ("imaps", "pop3s")]
    submission = Login(server, user, "submissions")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        moving = pool.submit(move, server, user)
        assert all("Mailbox is moving" in session.file.read() for session in sessions)
        assert "UIDONLY" in Login(server, user).reply, "a login waits for the switch"
        moving.result()
    assert submission.say("NOOP").startswith("250")
    assert len(files) == 1 and mbsync(server, user, folder) == (files, False)


def test_an_account_that_was_moved_before_its_first_login(server, old, user):
    reset = create(server, next(UNUSED))
    point(server, old, master=True)
    move(server, user)
    move(server, reset)
    point(server, old, imap=1)
    assert results(server, user) == {"later"}
    point(server, old)
    assert Login(server, user | {"password": "wrong"}).result == "wrong"
    assert "UIDONLY" in Login(server, user).reply
    console(server, "PUT", f"{home(reset)}/password", {"password": "a password from the help desk"})
    assert Login(server, reset).result == "wrong"
    point(server, old, imap=1)
    assert results(server, user) == {"ok"}


def test_an_unusable_old_server_is_no_wrong_password(server, old, user):
    client, own = next(CLIENTS), server.address("imaps")
    crossed = {"imap": old.ports["pop3s"], "pop3": old.ports["submissions"], "submission": old.ports["imaps"]}
    untrusted = {"host": own[0], **dict.fromkeys(crossed, own[1])}
    for options in (dict.fromkeys(crossed, 1), crossed, untrusted):
        point(server, old, **options)
        assert results(server, user, client=client) == {"later"}
    point(server, old)
    assert results(server, user, client=client) == {"ok"}


class LimitedProvider(OldProvider):
    def settings(self):
        return super().settings().replace("mail_max_userip_connections = 100", "mail_max_userip_connections = 1")


@needs(*PROGRAMS)
def test_too_many_sessions_are_no_wrong_password(new_server):
    with LimitedProvider(DOMAIN, {ADDRESSES[0]: PASSWORD}) as old:
        server = new_server(accounts=1, shards=1, config=f'{CONFIG}[egress]\nca = "{old.folder}/cert.pem"\n')
        migrating(server, DOMAIN)
        point(server, old)
        user = create(server, ADDRESSES[0])
        for listener in ("imaps", "pop3s"):
            sessions = [Login(server, user, listener) for _ in range(2)]
            assert [one.result for one in sessions] == ["ok", "later"]


@pytest.mark.parametrize("capability, refusal, result", [
    ("AUTH-RESP-CODE", "-ERR Not now", "later"),
    ("AUTH-RESP-CODE", "-ERR [AUTH] Authentication failed.", "wrong"),
    ("TOP", "-ERR Maximum number of connections from user+IP exceeded", "later"),
    ("TOP", "-ERR Login failed.", "wrong"),
])
def test_only_auth_is_a_wrong_password_where_pop3_announces_that_code(server, old, user, capability, refusal, result):
    with socket.create_server(("127.0.0.1", 0)) as listener, concurrent.futures.ThreadPoolExecutor() as pool:
        listener.settimeout(60)
        point(server, old, "none", pop3=listener.getsockname()[1])
        login = pool.submit(Login, server, user, "pop3s", client=next(CLIENTS))
        with listener.accept()[0] as connection, connection.makefile() as commands:
            connection.sendall(b"+OK\r\n")
            replies = {"CAPA": f"+OK\r\n{capability}\r\n.", "USER": "+OK", "PASS": refusal}
            for line in commands:
                connection.sendall(f"{replies[line[:4]]}\r\n".encode())
        assert login.result().result == result


def test_a_silent_old_server_does_not_hold_up_the_switch(server, old, user):
    gate = Gate(old.ports["pop3s"], 0)
    point(server, old, pop3=gate.port)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(Login, server, user | {"password": user["generated"]}, "pop3s")
        mail.wait_for(lambda: gate.connections, "the connection")
        server.command("migration", "mark", user["address"])
        assert waiting.result().result == "ok"
    gate.opened.set()
    gate.listener.close()


@pytest.mark.tier("full", "three_nodes")
def test_limits_sessions_and_blocks_apply(server, user):
    client, node = next(CLIENTS), server.nodes[0]
    for _ in range(FAILURES_MAX):
        assert Login(node, user | {"password": "guess"}, client=client).result == "wrong"
    assert "[LIMIT]" in Login(node, user, client=client).reply
    sessions = [Login(server, user, listener) for listener in PROTOCOLS]
    assert {one["listener"] for one in cli(server, "session", "list", "--account", user["address"])} == set(PROTOCOLS)
    mail.wait_for(lambda: len(cli(server, "session", "history", user["address"])) == 5, "the history")
    server.command("session", "end", "--account", user["address"])
    assert all("terminated on request" in session.file.read() for session in sessions)
    for path, switch in ((home(user), "disabled"), (f"/domains/{DOMAIN}", "suspended")):
        sessions = [Login(server, user, listener) for listener in PROTOCOLS]
        console(server, "PATCH", path, {switch: True})
        assert all(switch in session.file.read() for session in sessions)
        assert "ok" not in results(server, user)
        console(server, "PATCH", path, {switch: False})
        settle(server)


def test_a_second_factor_needs_an_app_password(server, old, user):
    point(server, old, master=True)
    assert Login(server, user).result == "ok"
    enable(server, user)
    phone = app_password(server, user)
    point(server, old)
    assert (results(server, user), Login(server, phone).result) == ({"wrong"}, "later")
    point(server, old, master=True)
    assert results(server, phone) == {"ok"} and "THREAD=REFS" in Login(server, phone).reply


def test_an_app_password_opens_only_a_mailbox_whose_password_was_proved(server, old, user):
    point(server, old, master=True)
    phone = app_password(server, user)
    settle(server)
    assert [Login(server, one).result for one in (phone, user, phone)] == ["later", "ok", "wrong"]
    phone = app_password(server, user)
    settle(server)
    assert Login(server, phone).result == "ok"
    server.command("account", "login-name", "add", user["address"], next(UNUSED))
    settle(server)
    assert results(server, phone, ["imaps", "pop3s"]) == {"later"}


def test_a_deleted_account_is_locked_out(server, user):
    name = cli(server, "account", "show", user["address"])["username"]
    other = user | {"username": next(UNUSED)}
    server.command("account", "login-name", "add", name, other["username"])
    server.command("account", "delete", name, "--confirm", name)
    settle(server)
    assert results(server, user) == results(server, other) == {"wrong"}
    server.command("erase", "account", name, "--confirm", name)
    server.command("alias", "create", user["address"], f"admin@{DOMAIN}")
    settle(server)
    assert results(server, user) == results(server, other) == {"wrong"}
    server.command("alias", "delete", user["address"])
    assert results(server, create(server, user["address"])) == {"ok"}


def test_a_hold_cannot_be_evaded_through_the_old_server(server, user):
    session = Login(server, user, "submissions")
    server.command("sender", "hold", user["address"])
    settle(server)
    with mail.submission(server, user) as client:
        client.sendmail(user["address"], ["joe@far.test"], MESSAGE)
    assert [bool(entry["hold"]) for entry in queued(server)] == [True]
    assert session.file.read().startswith("421 ")


@pytest.mark.parametrize("scope", ["account", "domain", "customer"])
def test_a_limit_cannot_be_evaded_through_the_old_server(server, user, scope):
    limit = ("sender", "limit", user["address"]) if scope == "account" else (scope, "sending", DOMAIN)
    session = Login(server, user, "submissions")
    assert session.result == "ok"
    server.command(*limit, "--recipients-per-day", "1")
    try:
        assert session.file.read().startswith("421 ")
        settle(server)
        again = Login(server, user, "submissions")
        assert again.say(f"MAIL FROM:<{user['address']}>").startswith("250 ")
        again.say("RCPT TO:<joe@far.test>")
        assert "Sending limit exceeded" in again.say("RCPT TO:<sue@far.test>")
    finally:
        server.command(*limit, "--recipients-per-day", "default")


def test_a_limit_keeps_no_password_alive_that_the_old_server_has_replaced(server, old, user):
    server.command("sender", "limit", user["address"], "--recipients-per-day", "9")
    settle(server)
    assert Login(server, user, "submissions").result == "ok"
    old.add(user["address"], "a new password 2")
    assert Login(server, user, "submissions").result == "wrong"
    assert Login(server, user | {"password": "a new password 2"}, "submissions").result == "ok"


def test_scram_is_only_hidden_and_only_under_shared_host_names(server, user):
    tenant = Tenant(server)
    for domain in (tenant.name, DOMAIN):
        server.command("domain", "change", domain, "--imap-host", f"imap.{domain}")
    settle(server)
    assert scram_logins(server, tenant.ann) == set(SCRAM_PROTOCOLS)
    assert scram_logins(server, user | {"password": user["generated"]}) == set()
    for protocol in SCRAM_PROTOCOLS:
        for name in (f"imap.{tenant.name}", f"mail.{tenant.name}", f"imap.{DOMAIN}", "localhost"):
            with Client(server, protocol, name) as client:
                assert ("SCRAM" in client.offer) == (name == f"imap.{tenant.name}"), (protocol, name)


def test_an_address_without_an_account_is_proxied_until_it_has_one(server, old):
    account = old.account(next(UNUSED))
    assert results(server, account) == {"ok"}
    assert Login(server, account | {"username": f"nobody@{DOMAIN}"}).result == "wrong"
    session = Login(server, account)
    create(server, account["address"])
    assert "please reconnect" in session.file.read()


def test_nobody_works_on_the_copy(server, user):
    def jmap():
        return network(server, (user["username"], PASSWORD), "GET", "/.well-known/jmap")

    def sieve():
        with Client(server, "managesieve") as client:
            return client.say('AUTHENTICATE "PLAIN" "%s"' % encode(f"\0{user['address']}\0{PASSWORD}"))

    browser = Browser(server, user)
    assert browser.call("GET", "/me")[0] == 200
    change = {"current_password": PASSWORD, "password": "a password without effect"}
    assert "password-on-old-server" in str(browser.call("PUT", f"{home(user)}/password", change))
    upload = (f"/api/v1{home(user)}/messages/file?mailbox=INBOX", MESSAGE[:99], {"content-type": "application/octet-stream"})
    assert "mailbox-not-moved" in str(network(server, (user["username"], PASSWORD), "POST", *upload))
    assert "mailbox-not-moved" in str(jmap()) and "previous server" in sieve()
    server.command("migration", "mark", user["address"])
    settle(server)
    assert jmap()[0] == 200 and sieve().startswith("OK")
    session = Login(server, user)
    server.command("migration", "mark", user["address"], "--unmoved")
    assert "Mailbox is moving" in session.file.read()


def test_the_old_server_sets_no_password_of_an_operator(server, user):
    console(server, "PATCH", home(user), {"role": "operator"})
    settle(server)
    assert results(server, user) == {"ok"}
    assert call(server, user, "GET", "/me")[0] == 401
    assert call(server, user | {"password": user["generated"]}, "GET", "/me")[0] == 200


@pytest.mark.tier("full", "three_nodes")
def test_a_customers_server_passes_the_guard_and_scram_returns_at_the_end(new_server, old):
    allowed = 'allow_networks = ["127.0.0.0/8"]\n'
    server = new_server(accounts=1, shards=1, config=f'{CONFIG}[egress]\n{allowed}ca = "{old.folder}/cert.pem"\n')
    admin = migrating(server, DOMAIN)
    user, operator = (create(server, next(UNUSED)) for _ in range(2))
    body = {"host": "127.0.0.1", "imap": {"port": old.ports["imaps"]}}
    assert call(server, admin, "PATCH", f"/domains/{DOMAIN}/migration/server", body)[0] == 200
    console(server, "PATCH", home(operator), {"role": "operator"})
    settle(server)
    assert Login(server, operator).result == "wrong", "its password is not passed on"
    assert Login(server, user).result == "ok"
    server.stop()
    for node in server.nodes:
        node.config_file.write_text(node.config_file.read_text().replace(allowed, ""))
    server.start()
    assert Login(server, user).result == "later"
    assert "not a public address" in server.log()
    point(server, old, "starttls", master=True)
    accepted = Login(server, user)
    assert accepted.result == "ok" and "SCRAM" not in accepted.greeting
    server.command("domain", "update", DOMAIN, "--state", "live", "--force")
    settle(server)
    assert "Mailbox is moving" in accepted.file.read()
    with Client(server) as client:
        assert client.login(user) is None


@needs("cyrus", "courier")
@pytest.mark.parametrize("kind", [Cyrus, Courier])
def test_other_servers(server, kind):
    name = kind.__name__.lower()
    migrating(server, f"{name}.test")
    user = create(server, f"jane@{name}.test") | {"username": f"jane{name}"}
    server.command("account", "login-name", "add", user["address"], user["username"])
    old = kind({user["username"]: PASSWORD}).start()
    try:
        point(server, old, "none", domain=f"{name}.test")
        assert results(server, user, reversed(PROTOCOLS)) == {"ok"}
        with mail.imap(server, user) as client:
            append(client, "INBOX", MESSAGE)
        assert mail.bodies(old.imap(user)) == [MESSAGE]
        assert results(server, user | {"password": "wrong"}, ["imaps", "pop3s"]) == {"wrong"}
    finally:
        old.stop()


def test_an_old_login_name_works_before_and_after_the_move(server):
    user = create(server, f"renamed@{DOMAIN}")
    named = user | {"username": "Web12P3"}
    assert Login(server, named).result == "wrong"
    assert cli(server, "account", "login-name", "add", user["address"], "web12p3") == [{"name": "web12p3"}]
    settle(server)
    assert results(server, named) == results(server, user) == {"ok"}
    move(server, user)
    assert results(server, named) == {"ok"} and Browser(server, named).call("GET", "/me")[0] == 200
    server.command("account", "login-name", "remove", user["address"], "WEB12p3")
    settle(server)
    assert Login(server, named).result == "wrong"


def test_a_login_name_has_one_holder(server):
    def add(account, name):
        return local(server, "PUT", f"/api/v1{home(account)}/login-names/{name}")[0]

    tenant, stranger = Tenant(server), Tenant(server)
    ann, bob = tenant.ann, tenant.bob
    names = ("ann", f"x@{stranger.name}", f"a.n@{tenant.name}")
    assert [call(server, tenant.admin, "PUT", f"{home(ann)}/login-names/{one}")[0] for one in names] == [403, 403, 200]
    assert call(server, ann, "PUT", f"{home(ann)}/login-names/own@{tenant.name}")[0] == 403
    names = ("ann", "ann", bob["address"], bob["username"], "a%0D%0Ab", "a" * 256)
    assert [add(ann, one) for one in names] + [add(bob, "ANN")] == [200, 200, 409, 409, 422, 422, 409]
    following = re.sub(r"\d$", lambda digit: str(int(digit[0]) + 1), stranger.bob["username"])
    assert add(ann, following) == 200 and stranger.create("eve")["username"] != following
    console(server, "DELETE", f"{home(ann)}?confirm={ann['username']}")
    assert add(bob, "ann") == 200
    server.command("deleted", "restore", "account", ann["address"])
    server.command("account", "move", ann["address"], f"anna@{stranger.name}")
    assert Login(server, bob | {"username": "ann"}).result == Login(server, ann | {"username": following}).result == "ok"
