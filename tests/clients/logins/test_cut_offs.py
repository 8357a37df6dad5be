"""Tests that a cut-off ends every way into an account, with OpenLDAP and oidc-provider."""

import contextlib
import json
import os
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

import mail
from api import network
from clustered import configure, equal
from identity_provider import Providers
from ldap_servers import Slapd
from nodes import PROGRAM, Cluster, Server
from programs import fixture_needs
from tenants import Tenant, call, console, home
from test_backup import repository, start  # noqa: F401 (fixtures)
from test_credentials import PHRASE, Browser, accepted, app_password, cli, error, public
from test_ldap import EVERYWHERE, PROGRAMS
from test_ldap import Company as LdapCompany
from test_oidc import Company as OpenIdCompany
from test_oidc import Visitor, bearer, logs_in
from test_sessions import assert_ended, assert_open, everywhere

pytestmark = pytest.mark.tier("full", "three_nodes", "any_driver")

CONFIG = "[login]\nfailure_delay = 0\nfailures_per_address = 100000\n[public]\nhostname = 'mail.example.net'\n"
PREVIOUS = os.environ.get("ESTAFETTE_PREVIOUS_PROGRAM")
OLD_FORMAT, NEW_FORMAT = 3, 4
CHANGED = "Password changed"
INVALID_LINK = (422, "invalid-link")
SESSION = "/.well-known/jmap"


@pytest.fixture(scope="module")
@fixture_needs("node", "openssl")
def providers(tmp_path_factory):
    made = Providers(tmp_path_factory.mktemp("provider"))
    yield made
    made.stop()


@pytest.fixture(scope="module")
@fixture_needs(*PROGRAMS)
def slapd(tmp_path_factory):
    with Slapd(tmp_path_factory.mktemp("slapd")) as made:
        yield made


@pytest.fixture(scope="module")
def server(tmp_path_factory, providers):
    made = Server(tmp_path_factory.mktemp("cut-offs"), accounts=1, shards=1, config=CONFIG + providers.egress).start()
    yield made
    made.stop()


def next_second():
    """Waits for a new second, because LDAP servers and identity providers show no finer times."""
    time.sleep(1.05 - time.time() % 1)


def with_token(server, secret, method, path, body=None):
    return network(server, None, method, f"/api/v1{path}", body, headers={"authorization": f"Bearer {secret}"})


class Intruder:
    """Holds every way into an account that its password gives."""

    def __init__(self, server, login):
        self.server = server
        self.browser = Browser(server, login)
        self.phone = app_password(server, login)
        self.token = call(server, login, "POST", "/api-tokens", {"name": "n", "areas": ["jmap"]})[1]["secret"]
        self.sessions = everywhere(server, login) + everywhere(server, self.phone)
        assert self.ways_in() == {"browser", "app password", "token"}

    def ways_in(self):
        found = {"browser": self.browser.call("GET", "/me")[0] == 200, "app password": accepted(self.server, self.phone),
                 "token": bearer(self.server, self.token, SESSION)[0] != 401}
        return {name for name, works in found.items() if works}

    def assert_locked_out(self, reason=CHANGED):
        assert_ended(self.sessions, reason)
        assert self.ways_in() == set()


def delete_and_undo(server, login):
    account = console(server, "GET", home(login))
    server.command("account", "delete", account["username"], "--confirm", account["username"])
    console(server, "POST", f"/deleted/accounts/{account['id']}/restore")


def ldap_user(server, slapd):
    company = LdapCompany(server, slapd, "cat", "dan")
    company.sync()
    return company, company.login("cat")


def set_at_ldap(company, login, password):
    next_second()
    company.slapd.replace(company.dn("cat"), userPassword=password)
    return login | {"password": password}


def test_a_sync_sees_a_new_ldap_password(server, slapd):
    company, cat = ldap_user(server, slapd)
    intruder = Intruder(server, cat)
    colleague = everywhere(server, company.login("dan"))
    assert company.sync()["listed"] == set()
    new = set_at_ldap(company, cat, PHRASE)
    assert company.sync("--dry-run")["listed"] == {("new-password", "cat")} and intruder.ways_in()
    assert company.sync()["listed"] == {("new-password", "cat")}
    intruder.assert_locked_out()
    assert slapd.values(company.dn("cat"), "pwdFailureTime") == [], "a revoked app password must not lock the entry"
    assert accepted(server, cat) == set(), "no node may answer from its cache"
    assert_open(colleague)

    taken = cli(server, "account", "take-back", cat["address"], "--yes")
    assert (taken["password"], taken["external_steps"]) == (None, ["ldap-password-changed"])
    owner = everywhere(server, new)
    assert company.sync()["listed"] == set()
    assert_open(owner)


def test_a_login_with_a_new_ldap_password_ends_the_others_but_not_itself(server, slapd):
    company, cat = ldap_user(server, slapd)
    intruder = Intruder(server, cat)
    new = set_at_ldap(company, cat, PHRASE)
    # Without the time of the change, only the password itself tells.
    slapd.tool("ldapmodify", "-e", "relax", input=f"dn: {company.dn('cat')}\nchangetype: modify\ndelete: pwdChangedTime\n")
    assert company.sync()["listed"] == set()
    with ThreadPoolExecutor() as pool:
        owner = list(pool.map(lambda node: mail.imap(node, new), server.nodes * 2))
    intruder.assert_locked_out()
    assert [client.noop()[0] for client in owner] == ["OK"] * len(owner)
    changes = console(server, "GET", f"/audit?domain={company.name}&action=account.ldap.password")["items"]
    assert len(changes) == 1


def test_an_ldap_account_is_taken_back_and_needs_a_new_password(server, slapd):
    company, cat = ldap_user(server, slapd)
    intruder = Intruder(server, cat)
    told = server.command("account", "take-back", cat["address"], "--yes").stdout
    intruder.assert_locked_out()
    assert "to do: set a new password at the LDAP server" in told and "temporary password" not in told
    assert accepted(server, cat) == set() and Browser(server, cat).state is None
    new = set_at_ldap(company, cat, PHRASE)
    assert accepted(server, new) == EVERYWHERE and Browser(server, new).state == "active"
    set_at_ldap(company, cat, cat["password"])
    delete_and_undo(server, cat)
    assert accepted(server, cat) == set(), "the intruder still knows this password"


def test_an_ldap_password_that_was_never_used_here_is_refused_after_a_take_back(server, slapd):
    company, cat = ldap_user(server, slapd)
    assert console(server, "POST", f"{home(cat)}/take-back")["external_steps"] == ["ldap-password"]
    assert accepted(server, cat) == set()
    assert accepted(server, set_at_ldap(company, cat, PHRASE)) == EVERYWHERE


def test_enabling_an_account_returns_only_its_password(server):
    ann = Tenant(server).ann
    intruder = Intruder(server, ann)
    invitation = console(server, "POST", f"{home(ann)}/invitation", {})["url"].split("#")[1]
    console(server, "PATCH", home(ann), {"disabled": True})
    console(server, "PATCH", home(ann), {"disabled": False})
    intruder.assert_locked_out("Account disabled")
    assert error(public(server, "/single-use-links/inspect", token=invitation)) == INVALID_LINK
    assert accepted(server, ann) == EVERYWHERE


def test_no_request_in_progress_outlives_a_take_back(server):
    tenant = Tenant(server)
    stop = threading.Event()
    invitations = []

    def invite(account):
        while not stop.is_set():
            status, made = call(server, tenant.admin, "POST", f"{home(account)}/invitation", {})
            if status < 300:
                invitations.append(made["url"].split("#")[1])

    with ThreadPoolExecutor() as pool:
        loops = [pool.submit(invite, account) for account in (tenant.ann, tenant.bob) * 2]
        try:
            mail.wait_for(lambda: len(invitations) > 4, "some invitations")
            console(server, "POST", f"{home(tenant.admin)}/take-back")
        finally:
            stop.set()
    for loop in loops:
        loop.result()
    assert [console(server, "GET", f"{home(one)}/credentials")["invitation"] for one in (tenant.ann, tenant.bob)] == [None, None]


@pytest.mark.parametrize("revocation", [("POST", "take-back"), ("DELETE", "oidc")], ids=["take-back", "unbind"])
def test_access_tokens_from_before_are_refused(server, providers, revocation):
    company = OpenIdCompany(server, providers)
    issuer, bob = company.issuer, company.bob
    name = bob["address"]
    identity = f"7:{name}"

    def signed(**times):
        return issuer.sign(identity, email=name, email_verified=True, **times)

    assert Visitor(server).sign_in(issuer, identity, username=name)[0] == 200
    old = [issuer.tokens(identity, form)["access_token"] for form in ("urn:jwt", "urn:opaque")]
    # The first has no time, and the second is from a provider whose clock is ahead.
    old += [signed(), signed(iat=int(time.time()) + 3)]
    assert all(logs_in(server, name, token) for token in old)
    halfway = Visitor(server)
    callback = issuer.authorize(halfway.start(username=name), identity)
    method, path = revocation
    response = console(server, method, f"{home(bob)}/{path}")
    assert path != "take-back" or response["external_steps"] == ["identity-provider"]

    assert not any(logs_in(server, name, token) for token in old)
    assert error(halfway.finish(callback)) == (403, "oidc-revoked")
    assert console(server, "GET", f"{home(bob)}/oidc")["binding"] is None
    refreshed = signed(iat=int(time.time()) + 10, auth_time=int(time.time()) - 600)
    assert logs_in(server, name, refreshed) == (path != "take-back")
    assert Visitor(server).sign_in(issuer, identity, username=name)[0] == 200
    assert not any(logs_in(server, name, token) for token in old), "a new binding revives no token"
    assert bearer(server, old[0], SESSION)[0] == 401
    mail.wait_for(lambda: logs_in(server, name, issuer.tokens(identity)["access_token"]), "a new token that is accepted")


def test_a_token_does_not_open_a_later_account_with_its_address(server, providers):
    company = OpenIdCompany(server, providers)
    name, username = company.bob["address"], company.bob["username"]
    issued = int(time.time())
    old = company.issuer.sign("bob", email=name, email_verified=True, iat=issued)
    assert logs_in(server, name, old)
    console(server, "POST", f"{home(company.bob)}/take-back")
    server.command("account", "delete", username, "--confirm", username, "--purge")
    mail.wait_for(lambda: time.time() > issued + 1, "the next second")
    console(server, "POST", "/accounts", {"address": name})
    assert not logs_in(server, name, old)
    assert logs_in(server, name, company.issuer.sign("bob", email=name, email_verified=True, iat=int(time.time())))


def test_an_administrators_binding_admits_tokens_without_a_time_again(server, providers):
    company = OpenIdCompany(server, providers)
    name = company.ann["address"]
    console(server, "POST", f"{home(company.ann)}/take-back")
    token = company.issuer.sign("ann", email=name, email_verified=True)
    assert not logs_in(server, name, token)
    assert "revoked" in json.dumps(console(server, "POST", f"{company.path}/test", {"token": token}))
    console(server, "PUT", f"{home(company.ann)}/oidc", {"subject": "ann"})
    assert logs_in(server, name, token)


class Issued:
    """What a billing token has made for the accounts of one customer."""

    def __init__(self, server, holder):
        self.server, self.tenant = server, Tenant(server)
        made = call(server, holder, "POST", "/api-tokens", {"name": "shop", "areas": ["billing"]})[1]
        self.id, self.secret = made["token"]["id"], made["secret"]
        self.reset, self.invited, self.replaced = (self.tenant.create(name) for name in ("cat", "dan", "eve"))
        self.reset |= self.do("PUT", f"{home(self.reset)}/password", {})
        assert public(server, "/single-use-links/password", token=self.link(self.invited, "invitation", {}), password=PHRASE)[0] == 200
        self.replaced |= self.do("PUT", f"{home(self.replaced)}/password", {})
        assert call(server, self.replaced, "PUT", f"{home(self.replaced)}/password", {"password": PHRASE})[0] == 200
        self.visitor = Visitor(server)
        assert self.visitor.call("POST", "/session/link", {"token": self.link(self.tenant.ann, "sign-in-link")})[0] == 200
        self.do("PUT", f"{home(self.tenant.bob)}/password", {})
        console(server, "PUT", f"{home(self.tenant.bob)}/password", {})
        self.links = [self.link(self.tenant.ann, "invitation", {}), self.link(self.tenant.bob, "sign-in-link")]
        # Whether each was chosen through an invitation, and whether it was replaced since.
        self.passwords = {self.reset["address"]: (False, False), self.invited["address"]: (True, False),
                          self.replaced["address"]: (False, True)}

    def do(self, *request):
        status, response = with_token(self.server, self.secret, *request)
        assert status < 300, response
        return response

    def link(self, account, kind, body=None):
        return self.do("POST", f"{home(account)}/{kind}", body)["url"].split("#")[1]

    def assert_valid(self):
        assert [public(self.server, "/single-use-links/inspect", token=link)[0] for link in self.links] == [200, 200]
        assert self.visitor.call("GET", "/me")[0] == 200

    def assert_ended(self, passwords):
        invitation, sign_in = self.links
        assert error(public(self.server, "/single-use-links/password", token=invitation, password=PHRASE)) == INVALID_LINK
        assert error(Visitor(self.server).call("POST", "/session/link", {"token": sign_in})) == INVALID_LINK
        assert self.visitor.call("GET", "/me")[0] == 401
        assert console(self.server, "GET", f"{home(self.tenant.ann)}/credentials")["invitation"] is None
        assert {one["address"]: (one["by_invitation"], one["replaced"]) for one in passwords} == self.passwords
        assert accepted(self.server, self.reset) == EVERYWHERE


def test_a_revoked_token_loses_its_links_and_shows_its_passwords(server):
    holder = Tenant(server).create("root", role="operator")
    leaked, other = Issued(server, holder), Issued(server, holder)
    leaked.assert_valid()
    told = server.command("token", "revoke", leaked.id).stdout
    assert all(f"review: the password of {address}" in told for address in leaked.passwords), told
    for account in (leaked.reset, leaked.tenant.bob):
        delete_and_undo(server, account)
    leaked.assert_ended(cli(server, "token", "passwords", leaked.id))
    assert call(server, leaked.tenant.admin, "GET", f"/api-tokens/{leaked.id}/passwords")[0] == 404
    other.assert_valid()
    other.passwords |= leaked.passwords
    other.assert_ended(console(server, "POST", f"{home(holder)}/take-back")["passwords"])


def test_neither_an_undo_nor_a_restore_lowers_a_cut_off(providers, start, repository):  # noqa: F811
    node = start(config=CONFIG + providers.egress)
    company = OpenIdCompany(node, providers)
    bob = company.bob
    name = bob["address"]
    old = company.issuer.sign("7", email=name, email_verified=True, iat=int(time.time()))
    assert logs_in(node, name, old)
    repository(node, "create")
    console(node, "POST", f"{home(bob)}/take-back")
    delete_and_undo(node, bob)
    assert not logs_in(node, name, old)
    node.command("account", "delete", bob["username"], "--confirm", bob["username"], "--purge")
    restored = node.command("backup", "restore", "--account", name, *repository.options, check=False)
    assert "it has no password" in restored.stdout + restored.stderr
    assert not logs_in(node, name, old)
    assert logs_in(node, name, company.issuer.sign("7", email=name, email_verified=True, iat=int(time.time()) + 10))


@pytest.mark.tier("full", "cluster")
def test_an_upgrade_ends_nothing_and_brings_cut_offs(tmp_path, providers, slapd):
    """Without ESTAFETTE_PREVIOUS_PROGRAM, this program plays the older one."""
    cluster = Cluster(tmp_path, nodes=3, accounts=1, shards=1, config=CONFIG + providers.egress)

    def upgrade(node):
        node.stop()
        node.program = PROGRAM
        configure(node, "max_format = 0")
        node.start()
        cluster.settle()

    with contextlib.ExitStack() as stack:
        stack.callback(cluster.stop)
        for node in cluster.nodes:
            configure(node, f"max_format = {OLD_FORMAT}")
            node.program = PREVIOUS or PROGRAM
        cluster.start()
        first, second, third = cluster.nodes
        company, cat = ldap_user(third, slapd)
        cat = set_at_ldap(company, cat, PHRASE)
        intruder = Intruder(third, cat)
        phone = app_password(third, company.bob)
        upgrade(first)
        upgrade(second)
        # Both programs apply these commands, and must write the same rows.
        console(first, "PATCH", home(company.bob), {"disabled": True})
        Issued(first, company.create("root", role="operator")).assert_valid()
        assert "format 4" in first.command("account", "take-back", cat["address"], "--yes", check=False).stderr
        equal(cluster)
        upgrade(third)
        mail.wait_for(lambda: all(cli(node, "cluster", "status")["format"] == NEW_FORMAT for node in cluster.nodes), "the new format")

        assert company.sync()["listed"] == set() and accepted(third, cat) == EVERYWHERE
        assert intruder.ways_in() == {"browser", "app password", "token"}
        intruder.sessions = everywhere(cluster, cat)
        console(first, "POST", f"{home(cat)}/take-back")
        intruder.assert_locked_out()
        console(first, "PATCH", home(company.bob), {"disabled": False})
        assert accepted(second, phone) == set()
