"""Calls every operation of the API as every role, against its own and a foreign domain."""

import base64
import functools
import http.client
import itertools
import json
import re

import pytest

from nodes import Node
from roles_table import MEMBER, NOT_FOR_SUPPORT, PHRASE, SUPPORT, TABLE
from tenants import Tenant, call, console

pytestmark = pytest.mark.tier("default", "any_driver", "slow")

RIGHTS = ("accounts", "aliases", "filter", "quarantine", "log", "tickets", "journal", "legal-hold")
UNPREFIXED = ("/health/", "/metrics", "/release/", "/unsubscribe/")
PLACEHOLDER = re.compile(r"\{(=?[\w.@-]+)\}")
CREDENTIALS = re.compile("password|passkey|take-back|credential|second-factor|recovery|invitation|welcome|token|link|sign-in-|shared-sign-in|former-staff")
CONTENT = re.compile(r"/(mailboxes|shares|messages|files|storage|mail-history|legal-hold|journal|retention/folders|dav-import|quarantine/\{)")
MAIL = re.compile("/(mailboxes|shares|messages|files|storage|dav-import|mail-history/restore|rules/preview|rules/apply)")
# An answer with one of these codes says nothing about the caller's rights.
MALFORMED = {"invalid-json", "invalid-query", "invalid-path", "no-such-path", "method-not-allowed"}
NUMBERS = itertools.count()


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    # The operator creates a cluster. With a number, the node has a port for that which no other test uses.
    made = Node(tmp_path_factory.mktemp("roles"), accounts=1, shards=1, number=1).start()
    console(made, "PATCH", "/plans/large", {"storage_bytes": None, "mailboxes": None, "subdomains": None})
    yield made
    made.stop()


def create(tenant, name):
    return {**tenant.create(name, password=PHRASE), "password": PHRASE}


def basic(login):
    return "Basic " + base64.b64encode(f"{login['username']}:{login['password']}".encode()).decode()


class Target:
    """An account with its domain, and the objects that the table's names stand for. Those that a
    request can use up are created anew once a request has succeeded."""

    def __init__(self, tenant, account, visitor):
        self.tenant, self.made = tenant, {}
        self.fixed = {
            "account": account["username"], "address": account["address"], "domain": tenant.name,
            "colleague": tenant.ann["username"], "alias_name": f"alias-{tenant.name}", "visitor": visitor["username"],
        }

    def fill(self, text):
        return PLACEHOLDER.sub(lambda match: self.value(match[1]), text)

    def value(self, name):
        if name.startswith("=") or name in self.fixed:
            return self.fixed.get(name, name[1:])
        if name not in self.made:
            self.made[name] = str(getattr(self, name)())
        return self.made[name]

    def as_administrator(self, method, path, body=None):
        status, response = call(self.tenant.server, self.tenant.admin, method, path, body)
        assert status in (200, 201), response
        return response

    def new(self):
        return f"new{next(NUMBERS)}"

    def alias(self):
        body = {"address": f"{self.new()}@{self.tenant.name}", "destinations": ["x@elsewhere.test"]}
        return self.as_administrator("POST", "/aliases", body)["address"]

    def token(self):
        return self.as_administrator("POST", "/api-tokens", {"name": "n"})["token"]["id"]

    def ticket(self):
        body = {"subject": "s", "category": "other", "text": "t"}
        ticket = console(self.tenant.server, "POST", f"/accounts/{self.fixed['account']}/tickets", body)
        return ticket.get("summary", ticket)["number"]

    def deleted_account(self):
        body = {"address": f"{self.new()}@{self.tenant.name}", "password": None}
        account = self.as_administrator("POST", "/accounts", body)["account"]
        self.as_administrator("DELETE", "/accounts/{username}?confirm={username}".format(**account))
        return account["id"]

    def deleted_domain(self):
        name, parent = f"{self.new()}.{self.tenant.name}", self.tenant.name
        body = {"name": name, "subdomain_of": parent, "administrator": self.tenant.admin["username"]}
        domain = self.as_administrator("POST", "/domains", body)["domain"]
        self.as_administrator("DELETE", f"/domains/{name}?confirm={name}")
        return domain["id"]


class World:
    """Two customers, and a caller of each role in the first."""

    def __init__(self, server):
        self.server, self.ours, theirs = server, Tenant(server), Tenant(server)
        self.connection = http.client.HTTPConnection(*server.address("http"), timeout=60)
        visitor, self.owner, boss = create(theirs, "visitor"), create(self.ours, "owner"), create(self.ours, "boss")
        console(server, "PATCH", f"/accounts/{boss['username']}", {"locked": True})
        phone = create(self.ours, "phone")
        self.own, self.open, self.locked, self.phone = (
            Target(self.ours, account, visitor) for account in (self.owner, self.ours.bob, boss, phone)
        )
        self.member = create(self.ours, "member")
        self.team = Target(self.ours, self.ours.create("team", kind="team", members=[self.member["address"]]), visitor)
        self.foreign = Target(theirs, theirs.bob, visitor)
        body = {"name": "n", "protocols": ["http"], "current_password": PHRASE}
        _, made = call(server, phone, "POST", f"/accounts/{phone['username']}/app-passwords", body)
        self.app_password = basic({**phone, "password": made["password"]})
        self.token = "Bearer " + self.open.as_administrator("POST", "/api-tokens", {"name": "n", "read_only": True})["secret"]
        console(server, "POST", "/operators", {"username": "chief", "password": PHRASE})
        allowance = {"plans": ["large"], "any_domain": True}
        console(server, "POST", "/resellers", {"username": "agency", "password": PHRASE, "allowance": allowance})
        console(server, "PUT", f"/customers/{self.ours.name}/reseller", {"reseller": "agency"})
        console(server, "POST", "/support-accounts", {"username": "desk", "password": PHRASE})
        self.operator, self.reseller, self.support = (
            basic({"username": name, "password": PHRASE}) for name in ("chief", "agency", "desk")
        )

    @functools.cache  # noqa: B019 (the object lasts as long as the tests of this file)
    def delegate(self, *rights):
        account = create(self.ours, "-".join(("with", *(right[:5] for right in rights))))
        console(self.server, "PUT", f"/domains/{self.ours.name}/delegates/{account['username']}", {"rights": rights})
        return basic(account)

    def request(self, authorization, target, request, body):
        method, path = target.fill(request).split()
        kind, content = body if isinstance(body, tuple) else ("application/json", body is not None and target.fill(json.dumps(body)))
        headers = {"Content-Type": kind, **({"Authorization": authorization} if authorization else {"X-Requested-With": "estafette"})}
        self.connection.request(method, path if path.startswith(UNPREFIXED) else f"/api/v1{path}", content or None, headers)
        response = self.connection.getresponse()
        text = response.read()
        if content and response.status >= 400:
            # The server does not read the body of a request that it refuses, and may close the connection.
            self.connection.close()
        if response.status < 300 and method != "GET":
            target.made.clear()
        is_error = response.status >= 400 and "json" in response.getheader("Content-Type", "")
        return response.status, json.loads(text).get("code") if is_error else None

    def cases(self, request, who, body):
        """Yields a description, the credentials, the target, and whether the request is allowed."""
        who, text = set(who.split()), request + str(body)
        if who & {"public", "cookie"}:
            yield "anonymous", None, self.open, "public" in who
            return
        is_read, path = request.startswith("GET"), request.split()[1].split("?")[0]
        is_personal = "{account}" in text or "{ticket}" in text
        is_targeted = is_personal or bool(re.search(r"\{(domain|alias|token|deleted_\w+)\}", text))
        rights = tuple(right for right in RIGHTS if right in who or who & {"staff", "user"})
        others = tuple(right for right in RIGHTS if right not in rights)
        by_owner = bool(who & {"user", "owner", "self"})
        by_administrator = not who & {"operator", "self", "console"}
        is_grant = request.startswith("PUT") and "/mailboxes/acl/" in path
        is_plain = not is_grant and not CREDENTIALS.search(path.replace("{token}", ""))
        on_phone = path.startswith("/accounts/{account}") and by_owner and is_plain and (is_read or bool(MAIL.search(path)))
        administrator, owner = basic(self.ours.admin), basic(self.owner)
        yield "anonymous", None, self.open, False
        if is_targeted:
            yield "administrator elsewhere", administrator, self.foreign, False
            yield "reseller elsewhere", self.reseller, self.foreign, False
            yield "delegate elsewhere", self.delegate(*RIGHTS), self.foreign, False
            yield "token elsewhere", self.token, self.foreign, False
            yield "owner elsewhere", owner, self.foreign, False
        if "{account}" in text:
            yield "owner on a colleague", owner, self.open, False
            yield "app password on a colleague", self.app_password, self.open, False
            yield "delegate on a locked account", self.delegate(*RIGHTS), self.locked, False
            is_for_member = request.split("?")[0] in MEMBER and by_owner
            yield "member", basic(self.member), self.team, is_for_member
            if is_for_member:
                yield "owner on a team", owner, self.team, False
        if others:
            yield "delegate without the right", self.delegate(*others), self.open, False
        yield "app password", self.app_password, self.phone, on_phone or path in ("/me", "/me/access")
        yield "read-only token", self.token, self.open, by_administrator and is_read and is_plain and not CONTENT.search(path)
        yield "owner", owner, self.own, by_owner
        for right in rights[:1] if who & {"staff", "user"} else rights:
            yield f"delegate with {right}", self.delegate(right), self.open, True
        yield "administrator", administrator, self.open, by_administrator
        yield "reseller", self.reseller, self.open, by_administrator or "reseller" in who
        is_for_support = request.split("?")[0] in SUPPORT and request not in NOT_FOR_SUPPORT
        yield "support", self.support, self.open, is_for_support or "user" in who
        yield "operator", self.operator, self.foreign, not who & {"self", "console"}


def operation(method, path):
    return f"{method.upper()} {PLACEHOLDER.sub('{}', path.split('?')[0])}"


def test_the_table_lists_every_operation(server):
    paths = console(server, "GET", "/openapi.json")["paths"]
    methods = ("get", "put", "post", "patch", "delete")
    documented = {operation(method, path) for path, item in paths.items() for method in methods if method in item}
    assert {operation(*row[0].split()) for row in TABLE} == documented


def test_the_requests_of_support_and_members_are_in_the_table():
    assert SUPPORT | MEMBER <= {row[0].split("?")[0] for row in TABLE}


def test_every_role_gets_what_the_table_says(server):
    world, faults = World(server), []
    for request, who, body, *_ in ((*row, None) for row in TABLE):
        for name, authorization, target, is_allowed in world.cases(request, who, body):
            status, code = world.request(authorization, target, request, body)
            # Failed logins are delayed, so going on would take long.
            assert authorization is None or status not in (401, 429), (request, name, status, code, faults)
            refusals = {401} if authorization is None else {403, 404} if "hidden" in who else {403}
            served = status not in (401, 403, 500) and code not in MALFORMED
            if not (served if is_allowed else status in refusals):
                faults.append(f"{request} as {name}: {status} {code}")
    assert not faults, "\n".join(faults)
