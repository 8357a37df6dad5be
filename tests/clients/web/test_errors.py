"""Tests that API errors carry a code, a field and values, and that the manager can translate each."""

import re

import pytest

from api import local
from reference import ROOT
from tenants import Tenant, console

pytestmark = pytest.mark.tier("default", "any_nodes", "any_driver")

CODE = r'"([a-z][a-z0-9]*(?:-[a-z0-9]+)*)"'


@pytest.fixture(scope="module")
def tenant(server):
    return Tenant(server)


def codes():
    """Returns the error codes in the sources of the API and of the directory's `code` functions."""
    found = set()
    for path in (ROOT / "engine/admin/api/src").rglob("*.rs"):
        source = path.read_text().split("#[cfg(test)]\nmod tests {")[0] if path.name != "tests.rs" else ""
        for before in (r"StatusCode::\w+,\s*", r"(?:Coded|ApiError)::invalid\(\s*[^,]+,\s*", r"(?<!::)\binvalid\(\s*(?=.\w+-)"):
            found.update(re.findall(before + CODE, source))
    for path in (ROOT / "engine/state/directory/src").rglob("*.rs"):
        if "refusal" in path.name or "Refusal {" in path.read_text() or path.name == "password.rs":
            for body in re.findall(r"fn code\(.*?\n    }\n", path.read_text(), re.S):
                found.update(re.findall(r"=> " + CODE, body))
    return found


@pytest.mark.parametrize("language", ["en", "fr"])
def test_every_code_has_a_message(language):
    files = (ROOT / "engine/web/app/src").rglob(f"*{language}.ftl")
    translated = {code for path in files for code in re.findall(r"^error-(\S+) =", path.read_text(), re.M)}
    assert {"name-taken", "password-common", "invalid-address", "invalid-cursor", "no-such-path", "limit-zero"} <= codes()
    assert codes() - translated == set()


def test_errors_name_their_field_and_values(server, tenant):
    name, ann = tenant.name, tenant.ann["address"]
    console(server, "POST", "/aliases", {"address": f"b@{name}", "destinations": [ann]})
    console(server, "POST", "/aliases", {"address": f"a@{name}", "destinations": [f"b@{name}"]})
    for method, path, body, code, field, values in [
        ("POST", "/accounts", {"address": "no address"}, "invalid-address", "address", {"text": "no address"}),
        ("POST", "/accounts", {"address": ann, "password": None}, "name-taken", "address", {"name": ann}),
        ("POST", "/accounts", {"address": f"x@{name}", "password": "short"}, "password-too-short", "password", {}),
        ("POST", "/accounts", {"address": f"x@{name}", "real_name": "\0", "password": None}, "invalid-text", "real_name", {}),
        ("POST", "/accounts", {"address": f"x@{name}", "quota": 2**60, "password": None}, "plan-limit", "quota", {"limit": "storage"}),
        ("POST", "/accounts", {}, "invalid-json", "address", {"problem": "missing"}),
        ("POST", "/accounts", {"address": 1}, "invalid-json", "address", {"problem": "invalid"}),
        ("POST", "/accounts", {"address": ann, "colour": 1}, "invalid-json", "colour", {"problem": "unknown"}),
        ("POST", "/domains", {"name": name, "plan": "large"}, "name-taken", "name", {"name": name}),
        ("POST", "/domains", {"name": f"x{name}", "plan": "none"}, "unknown-plan", "plan", {}),
        ("POST", "/domains", {"name": f"x{name}", "plan": "large", "new_administrator": {"password": "short"}},
         "password-too-short", "new_administrator.password", {}),
        ("POST", "/aliases", {"address": f"b@{name}", "destinations": ["nobody"]}, "unknown-destination", "destinations", {"text": "nobody"}),
        ("GET", "/accounts?limit=x", None, "invalid-query", "limit", {"problem": "invalid"}),
        ("GET", "/accounts?after=x", None, "invalid-cursor", "after", {}),
        ("GET", "/aliases?sort=x", None, "invalid-choice", "sort", {"choices": "created, address"}),
        ("DELETE", f"/domains/{name}", None, "confirmation-required", "confirm", {"name": name}),
        ("PATCH", "/accounts/nobody", {"real_name": "x"}, "unknown-account", None, {}),
    ]:
        _, error = local(server, method, "/api/v1" + path, body)
        assert (error["code"], error.get("field")) == (code, field) and values.items() <= error.get("values", {}).items(), error
    _, error = local(server, "PATCH", f"/api/v1/aliases/b@{name}", {"destinations": [f"a@{name}"]})
    assert (error["code"], error["field"]) == ("alias-loop", "destinations")
    assert set(error["values"]["path"].split(" → ")) == {f"a@{name}", f"b@{name}"}
