"""Tests that the API requests of owners and administrators stall no shared thread at their limits."""

import http.client

import pytest

from clustered import CONFIG, deliver, text
from jmap import basic
from nodes import Server
from stalls import no_stall
from tenants import Tenant, call, home

pytestmark = pytest.mark.tier("full", "any_nodes", "any_driver")


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    made = Server(tmp_path_factory.mktemp("maxima"), accounts=1, shards=1, config=CONFIG).start()
    yield made
    made.stop()


@pytest.fixture
def tenant(server):
    return Tenant(server)


def rule(conditions, **actions):
    condition = {"field": "text", "comparison": "contains", "value": "tea"}
    return {"name": "rule", "conditions": [condition] * conditions, "actions": actions}


@pytest.mark.tier("default", "any_nodes", "any_driver")
def test_the_longest_lists_of_names(server, tenant):
    alias = {"address": f"all@{tenant.name}", "destinations": ["bob"] * 140_000}
    with no_stall(server):
        status, error = call(server, tenant.admin, "POST", "/aliases", alias)
        assert (status, error["code"]) == (422, "too-many"), error
        # Nobody needs a login to have a body parsed.
        connection = http.client.HTTPConnection(*server.address("http"), timeout=60)
        connection.request("POST", "/api/v1/session", '{"other": [' + "0," * 500_000 + "0]}", {"content-type": "application/json"})
        assert 400 <= connection.getresponse().status < 500


def test_the_largest_rules_and_scripts(server, tenant):
    def ask(method, path, body=None):
        return call(server, tenant.ann, method, home(tenant.ann) + path, body)

    forwards = [rule(1, forward_to=[f"{number}.{other}@x.test" for other in range(50)]) for number in range(200)]
    script = 'require "regex";\n' + "".join(f'if header :regex "subject" "(a|b{number}){{1,30}}c" {{ stop; }}\n' for number in range(100))
    deliver(server, tenant.ann, *(text(number, b"coffee " * 100 + b"\r\n") + b"more coffee\r\n" * 50_000 for number in range(5)))
    with no_stall(server):
        assert ask("PUT", "/rules", {"revision": 0, "rules": [rule(5, flag=True)] * 200})[0] == 200
        assert len(ask("GET", "/rules")[1]["rules"]) == 200
        assert ask("PUT", "/rules", {"revision": 1, "rules": forwards})[0] == 422
        assert ask("POST", "/rules/preview", {"mailbox": "INBOX", "rule": rule(50, flag=True) | {"any": True}})[0] == 200
        assert ask("PUT", "/sieve-scripts/large", script.encode())[0] == 200
        assert ask("PUT", "/sieve-scripts/larger", script.encode() * 150)[0] in (413, 422)


def test_the_largest_files_of_aliases_and_accounts(server, tenant):
    def ask(method, path, body=None):
        status, response = call(server, tenant.admin, method, f"/domains/{tenant.name}/{path}", body)
        assert status == 200, response
        return response

    def aliases(rows, destinations):
        cell = " ".join(f"{number}@x.test" for number in range(destinations))
        return {"csv": "address,destinations\n" + "".join(f"list{number},{cell}\n" for number in range(rows))}

    accounts = {"csv": "address,name\n" + "".join(f"user{number},{'x' * 400}\n" for number in range(2000))}
    with no_stall(server):
        assert len(ask("POST", "alias-imports/preview", aliases(2000, 40))["rows"]) == 2000
        assert ask("POST", "alias-imports/preview", aliases(1, 70_000))["rows"][0]["error"]["code"] == "too-many"
        assert not any(row.get("error") for row in ask("POST", "alias-imports", aliases(50, 1000))["rows"])
        assert ask("GET", "alias-export")["csv"].count("@x.test") == 50_000
        assert len(ask("POST", "account-imports/preview", accounts)["rows"]) == 2000
        assert call(server, tenant.admin, "GET", f"/aliases?domain={tenant.name}")[0] == 200
        assert call(server, tenant.admin, "GET", f"/audit?domain={tenant.name}")[0] == 200


def test_a_large_import_its_export_and_a_search_of_the_log(server, tenant):
    def transfer(method, path, body=None, media_type="application/octet-stream"):
        connection = http.client.HTTPSConnection(*server.address("https"), context=server.tls(), timeout=120)
        connection.request(method, f"/api/v1{home(tenant.ann)}/messages{path}", body, basic(tenant.ann) | {"content-type": media_type})
        response = connection.getresponse()
        content = response.read()
        assert response.status in (200, 201), content
        return content

    large = text("large", b"A line of a large message\r\n" * 700_000)
    file = b"".join(b"From a@x.test Mon Jan  1 00:00:00 2024\n" + text(number) + b"\n" for number in range(2000))
    deliver(server, tenant.ann, *(text(f"{number} " + "x" * 900) for number in range(200)))
    with no_stall(server):
        transfer("POST", f"?id={'0a' * 16}", large, "message/rfc822")
        transfer("POST", "/file?mailbox=INBOX", file)
        assert len(transfer("GET", "/export")) > len(large)
        status, page = call(server, tenant.admin, "GET", "/traces?limit=1000&search=" + "x" * 100)
        assert status == 200 and page["items"], page
