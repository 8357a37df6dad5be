"""Tests password checks and the sync against OpenLDAP, and against servers that misbehave."""

import imaplib
import itertools
import json
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

import mail
from api import local, metrics
from clustered import leader
from conftest import needs
from ldap_servers import BASE, FAILURES_MAX, LIMITED, SECRET, Scripted, Slapd, element, group, password_of, person, unit
from nodes import Cluster, Node, Server
from programs import fixture_needs
from tenants import Tenant, call, console
from test_backup import repository, start  # noqa: F401 (fixtures)
from test_credentials import CLIENTS, PHRASE, Browser, accepted, app_password, enable, error
from test_erasure import delete, erase, search
from test_passkeys import Page, register, signed_in
from test_sessions import assert_open, everywhere

pytestmark = pytest.mark.tier("full", "any_nodes", "any_driver")

CONFIG = ("[egress]\nallow_networks = ['127.0.0.0/8']\n[public]\nhostname = 'mail.example.net'\n"
          "[login]\nfailure_delay = 0\nfailures_per_address = 100000\nallow_plaintext = true\n")
EVERYWHERE = {*CLIENTS, "http"}
PROGRAMS = "slapd", "slapadd", "ldapmodify", "ldapsearch", "openssl"


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    made = Server(tmp_path_factory.mktemp("ldap"), accounts=1, shards=2, config=CONFIG).start()
    yield made
    made.stop()


@pytest.fixture(scope="module")
@fixture_needs(*PROGRAMS)
def slapd(tmp_path_factory):
    with Slapd(tmp_path_factory.mktemp("slapd")) as made:
        yield made


class Company(Tenant):
    """A customer whose users are in an organizational unit of its own."""

    def __init__(self, server, slapd, *names, **settings):
        super().__init__(server)
        self.slapd, self.base, self.path = slapd, f"ou={self.name},{BASE}", f"/customers/{self.name}/ldap"
        slapd.add(unit(self.name), *map(self.person, names))
        self.configure(**settings)

    def configure(self, **settings):
        console(self.server, "PUT", self.path, self.slapd.settings(self.base, **settings))

    def person(self, name, **more):
        return person(self.base, name, self.name, **more)

    def dn(self, name):
        return f"cn={name},{self.base}"

    def at(self, name):
        return f"{name}@{self.name}"

    def login(self, name):
        return {"username": self.at(name), "address": self.at(name), "password": password_of(name)}

    def account(self, name):
        return console(self.server, "GET", f"/accounts/{self.at(name)}")

    def sync(self, *options):
        return sync(self.server, self.name, *options)


def sync(server, customer, *options):
    """Returns the run. `listed` has each action or reason with its address, without the customer's domain."""
    done = server.command("ldap", "sync", customer, "--json", *options, check=False)
    run = json.loads(done.stdout)
    assert done.returncode == int(bool(run["failure"] or run["skipped"])), done.stderr
    return run | {"listed": {(item["reason"] or item["action"], item["name"].removesuffix(f"@{customer}")) for item in run["items"]}}


def send(server, to, subject):
    with mail.lmtp(server) as client:
        client.sendmail("someone@outside.test", [to], f"Subject: {subject}\r\n\r\ntext\r\n")


def subjects(server, login):
    with mail.imap(server, login) as client:
        return sorted(body.split(b"Subject: ")[1].split(b"\r\n")[0].decode() for body in mail.bodies(client))


def destinations(server, address):
    names = console(server, "GET", f"/aliases/{address}")["destinations"]
    return sorted(console(server, "GET", f"/accounts/{name}")["addresses"][0]["address"].split("@")[0] for name in names)


def imap_error(server, login):
    with pytest.raises(imaplib.IMAP4.error) as refused:
        mail.imap(server, login)
    return str(refused.value)


@pytest.mark.tier("default", "three_nodes", "any_driver")
def test_a_sync_creates_accounts_addresses_and_nested_groups(server, slapd):
    stranger, own = Tenant(server), Company(server, slapd, "dan")
    slapd.add(
        own.person("cat", displayName="Cat Ö", mailLocalAddress=[own.at("kitty"), own.at("bob")]),
        own.person("Doe, Jane", mail=own.at("jane")), own.person("ann"), own.person("admin"),
        own.person("spy", mail=stranger.ann["address"]), own.person("gone", shadowExpire=1), own.person("odd", mail="not an address"),
        group(own.base, "inner", [rf"CN=doe\, jane,{own.base}", own.dn("team")]),
        group(own.base, "team", [own.dn("cat"), own.dn("inner"), own.dn("spy")], mail=own.at("team")))
    expected = {("create", "cat"), ("create", "dan"), ("create", "jane"), ("create-alias", "team"), ("address-taken", "bob"),
                ("not-adopted", "ann"), ("administrator", "admin"), ("foreign-domain", stranger.ann["address"]),
                ("disabled", "gone"), ("invalid-address", "not an address")}
    assert own.sync("--dry-run")["listed"] == expected
    assert local(server, "GET", f"/api/v1/accounts/{own.at('cat')}")[0] == 404
    assert own.sync()["listed"] == expected
    cat = own.login("cat")
    assert (own.account("cat")["real_name"], own.account("cat")["ldap"]) == ("Cat Ö", "active")
    assert destinations(server, own.at("team")) == ["cat", "jane"]
    for name in ("kitty", "team"):
        send(server, own.at(name), name)
    assert subjects(server, cat) == ["kitty", "team"]
    assert accepted(server, cat) == EVERYWHERE and Browser(server, cat).state == "active"
    assert accepted(server, cat | {"password": "wrong"}) == set()
    # This server would take an empty password for an anonymous bind.
    assert call(server, cat | {"password": ""}, "GET", "/me")[0] == 401
    assert accepted(server, stranger.ann | {"password": password_of("spy")}) == set()
    for node in server.nodes:
        status = console(node, "GET", own.path)
        assert (status["accounts"], status["last_sync"]["changes"]) == (3, 4) and SECRET not in json.dumps(status)
    created = console(server, "GET", f"/audit?domain={own.name}&action=account.create&actor=system")["items"]
    assert len(created) == 3


@pytest.mark.tier("default", "any_nodes", "any_driver")
def test_a_leaver_loses_access_but_no_mail_and_returns(server, slapd):
    own = Company(server, slapd, "cat", "dan")
    own.sync()
    cat = own.login("cat")
    phone, browser = app_password(server, cat), Browser(server, cat)
    sessions, others = [mail.imap(server, login) for login in (cat, phone)], everywhere(server, own.login("dan"))
    token, device = console_token(server, cat), register(Page(server).sign_in(cat), cat)
    signed_in(server, device)
    console(server, "PUT", f"/accounts/{own.at('cat')}/forward", {"to": ["cat@elsewhere.test"], "keep_copy": False})
    slapd.replace(own.dn("cat"), pwdAccountLockedTime="000001010000Z")
    assert own.sync()["listed"] == {("leave", "cat")}
    for session in sessions:
        with pytest.raises((imaplib.IMAP4.error, OSError)):
            session.noop()
            session.noop()
    assert_open(others)
    assert accepted(server, cat) == accepted(server, phone) == set() and own.account("cat")["ldap"] == "left"
    send(server, own.at("cat"), "meanwhile")
    slapd.replace(own.dn("cat"), pwdAccountLockedTime=[])
    assert own.sync()["listed"] == {("return", "cat")}
    assert subjects(server, cat) == ["meanwhile"]
    assert own.account("cat")["paused_forwards"]["destinations"] == ["cat@elsewhere.test"]
    assert accepted(server, phone) == set() and browser.call("GET", "/me")[0] == 401
    page = Page(server)
    assert page.refusal("POST", "/session/passkey", device.get(page)) == (422, "passkey-not-registered")
    assert token not in [one["id"] for one in console(server, "GET", "/api-tokens")["items"]]


def console_token(server, login):
    """Creates a token of an owner, and returns its ID once an operator sees it."""
    status, made = call(server, login, "POST", "/api-tokens", {"name": "n", "areas": ["jmap"]})
    assert status == 201, made
    assert made["token"]["id"] in [one["id"] for one in console(server, "GET", "/api-tokens")["items"]]
    return made["token"]["id"]


def test_disabled_users_leave_without_a_confirmation(server, slapd):
    disabled, absent = ([f"{kind}{number}" for number in range(6)] for kind in ("disabled", "absent"))
    own = Company(server, slapd, "cat", *disabled, *absent)
    own.sync()
    slapd.delete(*map(own.dn, absent))
    for name in disabled:
        slapd.replace(own.dn(name), shadowExpire=1)
    assert own.sync()["listed"] == {*(("leave", name) for name in disabled), *(("unconfirmed", name) for name in absent)}


def test_the_order_of_addresses_is_no_change(server, slapd):
    own = Company(server, slapd, "cat")
    for names, changes in [(["kitty", "kate"], 1), (["kate", "kitty"], 0)]:
        slapd.replace(own.dn("cat"), mailLocalAddress=list(map(own.at, names)))
        assert own.sync()["changes"] == changes


def test_a_return_lifts_nothing_that_a_person_has_imposed(server, slapd):
    own = Company(server, slapd, "cat", "dan")
    own.sync()
    console(server, "PATCH", f"/accounts/{own.at('cat')}", {"disabled": True})
    for value in (1, []):
        slapd.replace(own.dn("cat"), shadowExpire=value)
        assert own.sync()["changes"] == 1
    assert (own.account("cat")["ldap"], accepted(server, own.login("cat"))) == ("active", set())


def test_a_rename_keeps_the_mailbox_and_a_namesake_does_not_get_it(server, slapd):
    own = Company(server, slapd, "cat", "dan")
    other = f"second-{own.name}"
    console(server, "POST", "/domains", {"name": other, "customer": own.name})
    own.sync()
    send(server, own.at("cat"), "old")
    slapd.rename(own.dn("cat"), "cn=kate")
    assert accepted(server, own.login("cat")) == EVERYWHERE
    slapd.replace(own.dn("kate"), mail=own.at("kate"), mailLocalAddress=f"kate@{other}")
    assert own.sync()["listed"] == {("update", "kate"), ("create-alias", f"kate@{other}")}
    assert local(server, "GET", f"/api/v1/accounts/{own.at('cat')}")[0] == 404
    slapd.replace(own.dn("kate"), mail=f"kate@{other}", mailLocalAddress=own.at("kate"))
    assert ("move", f"kate@{other}") in own.sync()["listed"]
    send(server, own.at("kate"), "new")
    assert subjects(server, own.login("cat") | {"username": f"kate@{other}"}) == ["new", "old"]
    slapd.delete(own.dn("dan"), own.dn("kate"))
    slapd.add(own.person("dan"))
    assert own.sync()["listed"] == {("leave", "dan"), ("leave", f"kate@{other}"), ("address-taken", "dan")}
    assert accepted(server, own.login("dan")) == set()
    send(server, own.at("kate"), "a leaver keeps its aliases")


def test_adoption_spares_the_administrator_and_the_providers_staff(server, slapd):
    own = Company(server, slapd, "ann", "bob", "admin", adopt=True)
    console(server, "PATCH", f"/accounts/{own.at('bob')}", {"role": "operator"})
    send(server, own.at("ann"), "before")
    assert own.sync()["listed"] == {("adopt", "ann"), ("administrator", "bob"), ("administrator", "admin")}
    assert subjects(server, own.login("ann")) == ["before"] and accepted(server, own.ann) == set()
    assert accepted(server, own.admin) == accepted(server, own.bob) == EVERYWHERE
    assert accepted(server, own.login("admin")) == accepted(server, own.login("bob")) == set()
    stranger, ann = Tenant(server), own.ann["username"]
    for method, path, body in [("PATCH", f"/accounts/{ann}", {"role": "operator"}),
                               ("PATCH", f"/domains/{own.name}", {"administrator": ann}),
                               ("PUT", f"/domains/{stranger.name}/delegates/{ann}", {"rights": ["accounts"]})]:
        assert error(local(server, method, f"/api/v1{path}", body)) == (409, "ldap-needs-local-account")


@pytest.mark.parametrize("part, restriction", [
    ("", {"suspended": True}), ("/permissions", {"submission": False}), ("/sending", {"limits": {"messages_per_day": 5}})])
def test_a_sync_moves_no_account_away_from_an_operators_restriction(server, slapd, part, restriction):
    own = Company(server, slapd)
    other = f"second-{own.name}"
    console(server, "POST", "/domains", {"name": other, "customer": own.name})
    slapd.add(own.person("cat", mail=f"cat@{other}"), own.person("dan", mail=f"dan@{other}", mailLocalAddress=own.at("dan")))
    own.sync()
    console(server, "PATCH", f"/domains/{other}{part}", restriction)
    for name in ("cat", "dan"):
        slapd.replace(own.dn(name), mail=own.at(name), mailLocalAddress=[])
    assert own.sync()["listed"] == {("refused", "cat"), ("refused", "dan")}


def test_a_sync_takes_no_subaddress_of_a_closed_account(server, slapd):
    own, stranger = Company(server, slapd, "eve"), Tenant(server)
    other = f"second-{own.name}"
    console(server, "POST", "/domains", {"name": other, "customer": own.name})
    console(server, "PATCH", f"/accounts/{own.at('bob')}", {"role": "operator"})
    console(server, "PUT", f"/domains/{stranger.name}/administrators/{own.at('ann')}")
    slapd.add(own.person("fay", mail=f"fay@{other}"))
    own.sync()
    slapd.add(own.person("cat", mailLocalAddress=[own.at("bob+further"), own.at("ann+further"), own.at("admin+open")]),
              own.person("dan", mail=own.at("bob+new")), group(own.base, "team", [own.dn("eve")], mail=own.at("bob+group")))
    slapd.replace(own.dn("eve"), mail=own.at("bob+renamed"))
    slapd.replace(own.dn("fay"), mail=own.at("bob+moved"))
    taken = "ann+further", "bob+further", "bob+new", "bob+group", "bob+renamed", "bob+moved"
    assert own.sync()["listed"] == {("create", "cat"), *(("address-taken", name) for name in taken)}


def test_an_ldap_account_has_no_local_password_until_it_is_released(server, slapd):
    own = Company(server, slapd, "cat", "dan", "eve")
    own.sync()
    cat, home = own.login("cat"), f"/accounts/{own.at('cat')}"
    for method, rest, body in [("PUT", "password", {"password": PHRASE}), ("POST", "invitation", {}), ("PATCH", "password", {"must_change": True})]:
        assert error(call(server, own.admin, method, f"{home}/{rest}", body)) == (409, "ldap-password")
    browser = Browser(server, cat)
    def confirm(password):
        return browser.call("POST", f"{home}/app-passwords", {"name": "n", "current_password": password})
    assert error(confirm("wrong")) == (422, "wrong-password") and confirm(cat["password"])[0] == 201
    code, _ = enable(server, cat)
    assert accepted(server, cat) == set() and accepted(server, app_password(server, cat)) == set(CLIENTS)
    browser = Browser(server, cat)
    assert browser.state == "second-factor-due" and browser.code(code)
    server.command("ldap", "release", own.at("dan"))
    assert accepted(server, own.login("dan")) == set()
    console(server, "PUT", f"/accounts/{own.at('dan')}/password", {"password": PHRASE})
    slapd.delete(own.dn("eve"))
    assert own.sync()["listed"] == {("not-adopted", "dan"), ("leave", "eve")}
    server.command("ldap", "remove", own.name, "--yes")
    assert browser.call("GET", "/me")[0] == 401
    assert [(own.account(name)["ldap"], own.account(name)["disabled"]) for name in ("cat", "eve")] == [(None, False), (None, True)]


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_an_outdated_password_does_not_lock_the_entry(server, slapd):
    own, node = Company(server, slapd, "cat"), server.nodes[0]
    own.sync()
    cat = own.login("cat")
    future = cat | {"password": "The-next-one-7"}
    with ThreadPoolExecutor(4) as pool:
        assert all("AUTHENTICATIONFAILED" in text for text in pool.map(lambda _: imap_error(node, future), range(3 * FAILURES_MAX)))
    assert len(slapd.values(own.dn("cat"), "pwdFailureTime")) == 1
    def binds():
        return metrics(node).get('estafette_ldap_password_checks_total{result="accepted"}', 0)
    before = binds()
    assert accepted(node, cat) == EVERYWHERE and binds() == before + 1
    # The time of a password change is in seconds.
    time.sleep(1)
    slapd.replace(own.dn("cat"), userPassword=future["password"])
    assert accepted(node, future) == EVERYWHERE and accepted(node, cat) == set()


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_an_unchanged_sync_writes_nothing_and_a_short_listing_disables_nobody(server, slapd):
    own = Company(server, slapd, *(f"user{number}" for number in range(620)), "ann")
    slapd.add(group(own.base, "all", [own.dn(f"user{number}") for number in range(620)], mail=own.at("all")))
    dry, first = own.sync("--dry-run"), own.sync()
    assert dry["listed"] == first["listed"] and ("plan-limit", "user619") in first["listed"]
    console(server, "PATCH", f"/customers/{own.name}", {"extra_mailboxes": 1000, "extra_storage_bytes": 1 << 50})
    assert own.sync()["listed"] >= {("create", "user619"), ("update-alias", "all")}
    def index():
        return max(one["last"] for node in server.nodes for one in console(node, "GET", "/status")["groups"] if one["name"] == "control")
    # Other jobs write to the log now and then.
    assert any((index(), own.sync()["listed"]) == (index(), {("not-adopted", "ann")}) for _ in range(3))
    own.configure(bind_dn=LIMITED)
    assert own.sync()["failure"]["problem"] == "incomplete"
    own.configure(user_filter="(|(cn=user1*)(userAccountControl=512))")
    held = own.sync()
    assert (held["unconfirmed"], held["changes"], own.sync("--confirm", "508")["changes"]) == (509, 0, 0)
    assert console(server, "GET", own.path)["left"] == 0
    assert own.sync("--confirm", "509")["changes"] == 510 and console(server, "GET", own.path)["left"] == 509


def test_the_schedule_syncs_and_a_deleted_account_returns_with_its_link(server, slapd):
    own = Company(server, slapd, "cat", interval_minutes=5)
    mail.wait_for(lambda: (console(server, "GET", own.path)["last_sync"] or {}).get("finished_ms"), "the scheduled sync")
    cat = own.account("cat")
    server.command("account", "delete", cat["username"], "--confirm", cat["username"])
    assert own.sync()["listed"] == {("deleted", "cat")}
    console(server, "POST", f"/deleted/accounts/{cat['id']}/restore", {})
    assert own.sync()["listed"] == set() and accepted(server, own.login("cat")) == EVERYWHERE


def test_settings_are_checked_and_the_bind_password_stays_with_its_server(server, slapd):
    own = Company(server, slapd, "cat")

    def ask(method, rest="", password=SECRET, **settings):
        return call(server, own.admin, method, own.path + rest, slapd.settings(own.base, **settings) | {"bind_password": password})

    for field, value in [("url", "http://x"), ("user_filter", "(& (a=b) (c=d))"), ("group_filter", "(a=b"), ("base_dn", ""),
                         ("ca_certificate", "text"), ("mail_attribute", "a b"), ("interval_minutes", 1)]:
        status, response = ask("PUT", **{field: value})
        assert (status, response["field"]) == (422, f"settings.{field}")
    for change, route in itertools.product([{"url": "ldaps://127.0.0.2"}, {"bind_dn": LIMITED}, {"ca_certificate": ""}], [("PUT",), ("POST", "/test")]):
        status, response = ask(*route, password=None, **change)
        assert (status, response["code"], response["field"]) == (409, "ldap-bind-password-required", "bind_password")
    def test(**more):
        return ask("POST", "/test", **more)[1]
    assert test(password=None)["users"] == test(url=f"ldap://127.0.0.1:{slapd.port}")["users"] == [own.at("cat")]
    untrusted = test(ca_certificate="")
    assert test(ca_certificate="", pinned_certificate=untrusted["certificate"].upper())["failure"] is None
    failures = [untrusted, test(ca_certificate="", pinned_certificate="0" * 64), test(password="wrong"), test(base_dn=f"ou=none,{BASE}"),
                test(preset="active-directory", user_filter="(mail=*)"), test(url="ldaps://10.0.0.1")]
    assert [one["failure"]["problem"] for one in failures] == ["tls", "tls", "bind", "search", "incomplete", "connection"]
    assert "egress.allow_networks" in failures[-1]["failure"]["detail"]


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_a_customer_cannot_start_syncs_without_end(server, slapd):
    own, other, node = Company(server, slapd), Company(server, slapd), server.nodes[0]
    browser = Browser(node, own.admin)
    requests = itertools.cycle([("sync", {}), ("test", slapd.settings(own.base))])
    responses = [error(browser.call("POST", f"{own.path}/{rest}", body)) for rest, body in itertools.islice(requests, 40)]
    assert set(responses[:30]) == {(200, None)} and (429, "too-many-ldap-requests") in responses
    assert call(node, other.admin, "POST", f"{other.path}/sync", {})[0] == 200


@pytest.mark.tier("full", "three_nodes", "any_driver")
@needs(*PROGRAMS)
def test_a_server_that_is_down_defers_only_its_own_logins(server, slapd, tmp_path):
    healthy = Company(server, slapd, "dan")
    with Slapd(tmp_path) as second:
        own = Company(server, second, *(f"user{number}" for number in range(20)))
        own.sync(), healthy.sync()
    login = own.login("user0")
    phone = app_password(server, login)
    assert "UNAVAILABLE" in imap_error(server, login) and error(call(server, login, "GET", "/me")) == (503, "unavailable")
    assert own.sync()["failure"]["problem"] == "connection"
    send(server, login["address"], "meanwhile")
    assert subjects(server, phone) == ["meanwhile"]
    node = server.nodes[0]
    with ThreadPoolExecutor(20) as pool, Scripted(tmp_path, lambda _: []) as silent:
        own.configure(url=silent.url)
        waiting = pool.map(lambda number: imap_error(node, own.login(f"user{number}")), range(20))
        mail.wait_for(lambda: len(silent.connections) == 16, "the use of the customer's share")
        assert accepted(node, healthy.login("dan")) == accepted(node, own.admin) == EVERYWHERE
        assert len(silent.connections) == 16
    assert all("UNAVAILABLE" in text for text in waiting)


def entries(number):
    """More users than a listing may hold."""
    for count in range(300_000):
        uuid = element(0x30, element(4, b"entryUUID"), element(0x31, element(4, b"%08d-0000-0000-0000-000000000000" % count)))
        yield element(0x30, element(2, bytes([number])), element(0x64, element(4, b"cn=" + b"x" * 990), element(0x30, uuid)))


@pytest.mark.tier("full", "any_driver")
@pytest.mark.parametrize("script, problem", [
    (lambda _: [b"HTTP/1.1 400 Bad Request\r\n" + b" " * 100], "protocol"),
    (lambda number: [element(0x30, element(2, bytes([number])), element(0x64, element(4, b"x" * (17 << 20))))], "limit"),
    (entries, "limit"),
], ids=["other protocol", "large message", "long listing"])
def test_a_hostile_server_fails_only_its_own_sync(server, slapd, script, problem):
    own = Company(server, slapd, "cat")
    own.sync()
    with Scripted(slapd.folder, script) as hostile:
        own.configure(url=hostile.url, bind_dn="")
        assert own.sync()["failure"]["problem"] == problem
    assert own.account("cat")["ldap"] == "active"


@pytest.mark.tier("full", "any_driver")
def test_the_links_survive_a_restart(slapd, tmp_path):
    node = Node(tmp_path, accounts=1, shards=1, config=CONFIG).start()
    try:
        own = Company(node, slapd, "cat", "dan")
        own.sync()
        slapd.delete(own.dn("dan"))
        own.sync()
        node.stop()
        node.start()
        assert accepted(node, own.login("cat")) == EVERYWHERE and own.account("dan")["ldap"] == "left"
        assert own.sync()["listed"] == set()
    finally:
        node.stop()


def staffed(node, slapd):
    """A synced company with the user zqcat, the leaver dan, and the group team."""
    own = Company(node, slapd, "zqcat", "dan", "eve", "fay")
    slapd.replace(own.dn("zqcat"), displayName="Zqname", mailLocalAddress=own.at("zqfurther"))
    slapd.add(group(own.base, "team", [own.dn("zqcat"), own.dn("eve")], mail=own.at("team")))
    own.sync()
    slapd.delete(own.dn("dan"))
    assert own.sync()["listed"] == {("leave", "dan")}
    return own


@pytest.mark.tier("full", "any_driver")
def test_the_sync_goes_on_after_an_undo_a_restore_and_an_import(slapd, start, repository, tmp_path):  # noqa: F811
    node, other = start(config=CONFIG), start(config=CONFIG)
    own, changes = staffed(node, slapd), itertools.cycle([["zqcat", "fay"], ["zqcat", "eve"]])

    def is_followed(server):
        own.server = server
        assert accepted(server, own.login("zqcat")) == EVERYWHERE and own.account("dan")["ldap"] == "left"
        # A sync would skip a changed alias that it does not maintain.
        slapd.replace(own.dn("team"), member=list(map(own.dn, next(changes))))
        return own.sync()["listed"] == {("update-alias", "team")}

    delete(node, "domain", own.name)
    node.command("deleted", "restore", "domain", own.name)
    assert is_followed(node)
    for kind, name, restored in [("account", own.account("zqcat")["username"], "account"), ("domain", own.name, "customer")]:
        repository(node, "create")
        delete(node, kind, name, "--purge")
        repository(node, "restore", f"--{restored}", name)
        assert is_followed(node), restored
    image = str(tmp_path / "image"), "--key-file", str(repository.key)
    node.command("backup", "export", "--customer", own.name, *image)
    repository(node, "create")
    rebuilt = repository.rebuild("rebuilt")
    rebuilt.config_file.write_text(node.config_file.read_text())
    node.stop()
    assert is_followed(start(rebuilt))
    slapd.replace(own.dn("team"), member=list(map(own.dn, next(changes))))
    other.command("backup", "import", *image)
    assert is_followed(other)


@pytest.mark.tier("full", "any_driver")
def test_a_restore_gives_no_leaver_its_access_back(slapd, start, repository):  # noqa: F811
    node = start(config=CONFIG)
    own = staffed(node, slapd)
    cat, eve = (own.account(name)["username"] for name in ("zqcat", "eve"))
    phones = [app_password(node, own.login(name) | {"username": username}) for name, username in [("zqcat", cat), ("eve", eve)]]
    repository(node, "create")
    slapd.delete(own.dn("eve"))
    delete(node, "account", cat, "--purge")
    # The entry gets a second account, so only a sync can end the credentials of the first.
    slapd.replace(own.dn("zqcat"), mail=own.at("kate"), mailLocalAddress=[])
    assert own.sync()["listed"] >= {("create", "kate"), ("leave", "eve")}
    delete(node, "account", eve, "--purge")
    for username in (cat, eve):
        repository(node, "restore", "--account", username)
    assert own.account("eve")["ldap"] == "left" and ("leave", "zqcat") in own.sync()["listed"]
    assert [accepted(node, phone) for phone in phones] == [set(), set()]
    repository(node, "create")
    own.configure(url="ldaps://127.0.0.2")
    delete(node, "domain", own.name, "--purge")
    repository(node, "restore", "--customer", own.name)
    assert console(node, "GET", own.path)["settings"] is None
    phone = {"username": eve, "password": console(node, "POST", f"/accounts/{eve}/app-passwords", {"name": "new"})["password"]}
    assert accepted(node, phone) == set()


@pytest.mark.tier("full", "any_driver")
def test_an_erasure_reaches_what_a_sync_has_written(slapd, start):  # noqa: F811
    node = start(config=CONFIG)
    own = staffed(node, slapd)
    personal, all_words = ["zqcat", "zqname", "zqfurther"], [own.name, "cn=reader"]
    assert set(search(node, personal + all_words)) == {*personal, *all_words}
    slapd.delete(own.dn("zqcat"))
    assert own.sync()["listed"] == {("leave", "zqcat"), ("update-alias", "team")}
    erase(node, "account", own.at("zqcat"))
    assert search(node, personal) == {} and own.sync()["listed"] == set()
    erase(node, "customer", own.name)
    assert search(node, all_words) == {}


@pytest.mark.tier("full", "cluster")
@needs(*PROGRAMS)
def test_a_new_leader_completes_a_sync(tmp_path):
    count, name = 1500, "company.test"
    people = [person(BASE, f"user{number}", name) for number in range(count)]
    team = group(BASE, "team", [f"cn=user{number},{BASE}" for number in (0, count - 1)], mail=f"team@{name}")
    cluster = Cluster(tmp_path, nodes=3, accounts=1, shards=1, config=CONFIG).start()
    try:
        with Slapd(tmp_path / "slapd", [*people, team]) as slapd:
            first = leader(cluster, "control")
            node, path = next(one for one in cluster.nodes if one is not first), f"/customers/{name}/ldap"
            console(node, "PATCH", "/plans/large", {"storage_bytes": None, "mailboxes": None})
            console(node, "POST", "/domains", {"name": name, "plan": "large"})
            console(node, "PUT", path, slapd.settings(interval_minutes=5))
            made = mail.wait_for(lambda: console(node, "GET", path)["accounts"], "the first batch", 60)
            first.kill()
            assert made < count
            mail.wait_for(lambda: node.command("ldap", "show", name, check=False).returncode == 0, "a new leader", 60)
            run = mail.wait_for(lambda: (last := console(node, "GET", path)["last_sync"] or {}).get("finished_ms") and last, "the next sync", 120)
            assert (run["failure"], run["skipped"]) == (None, 0) and 1 < run["changes"] <= count + 1 - made
            assert console(node, "GET", path)["accounts"] == count and sync(node, name)["listed"] == set()
            assert destinations(node, f"team@{name}") == ["user0", f"user{count - 1}"]
            assert accepted(node, {"username": f"user0@{name}", "password": password_of("user0")}) == EVERYWHERE
    finally:
        cluster.stop()


def test_the_commands_say_what_is_missing_and_what_they_have_done(server, slapd):
    done = server.command("ldap", "test", Tenant(server).name, check=False)
    assert done.returncode == 1 and "the customer has no LDAP server" in done.stderr
    own = Company(server, slapd, "dan")
    suggested = server.command("ldap", "set", own.name, "--groups", "yes").stdout.split("`")[1].split()
    assert "works" in server.command(*suggested[1:]).stdout
    assert server.command("ldap", "sync", own.name).stdout.endswith("users: 1; groups: 0; changes made: 1; skipped: 0\n")


def test_a_sync_leaves_a_team_mailbox_without_a_login(server, slapd):
    own = Company(server, slapd, "dan", adopt=True)
    own.sync()
    assert accepted(server, own.login("dan"))
    console(server, "PATCH", f"/accounts/{own.at('dan')}/team", {"kind": "team", "add": [own.ann["address"]]})
    assert own.sync()["listed"] == {("address-taken", "dan")}
    dan = own.account("dan")
    assert (dan["kind"], dan["ldap"], dan["team_members"]) == ("team", None, [own.ann["address"]])
    assert not accepted(server, own.login("dan"))
