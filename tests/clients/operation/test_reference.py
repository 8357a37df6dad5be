"""Tests that the generated reference pages match the code. ESTAFETTE_UPDATE_DOCS=1 rewrites them."""

import collections
import os
import re
import subprocess

import pytest

import reference
from api import UnixConnection, network
from conftest import PROGRAM, needs
from test_hostile_certificates import make

pytestmark = pytest.mark.tier("default", "any_driver", "slow")


@pytest.mark.parametrize("name", reference.PAGES)
def test_the_reference_is_current(name):
    path, generated = reference.ROOT / name, reference.PAGES[name]()
    if os.environ.get("ESTAFETTE_UPDATE_DOCS") == "1":
        path.write_text(generated)
    assert path.read_text() == generated, f"{name} is out of date; run {reference.UPDATE}"


@needs("openssl")
def test_every_documented_setting_passes_config_check(tmp_path):
    """A test in engine/main checks that the page lacks no setting."""
    page, lines = (reference.ROOT / "docs/reference/settings.md").read_text(), []
    for section in page.split("\n## `")[1:]:
        header = section.partition("`")[0]
        lines.append(header)
        for entry in section.split("\n### ")[1:]:
            table, key, value = re.fullmatch(r"`(\S+)\.(\w+)`\n\n(?:.+\n)+\n(?:Default|Example): `(.+)`\n", entry).groups()
            assert table == header.strip("[]")
            lines.append(f"{key} = {value}")
    assert len(lines) == page.count("\n##") > 200
    make(tmp_path, "mail.example.org", "mail.example.org", "*.mail.example.org")
    (tmp_path / "all.toml").write_text("\n".join(lines).replace("/etc/estafette", str(tmp_path)))
    done = subprocess.run([PROGRAM, "config", "check", tmp_path / "all.toml"], capture_output=True, text=True, timeout=60)
    assert done.returncode == 0, done.stderr


def test_the_server_routes_the_documented_endpoints(server):
    """No endpoint supports TRACE, so the `Allow` header of the 405 response lists the methods of a path."""
    documented = collections.defaultdict(set)
    for endpoint in reference.endpoints():
        documented[endpoint.path].add(endpoint.method)
    assert len(documented) > 50
    for path, methods in documented.items():
        concrete = re.sub(r"\{\w+\}", "1", path.replace("{account}", server.accounts[0]["username"]))
        connection = UnixConnection(server.data / "control.sock")
        connection.request("TRACE", concrete)
        response = connection.getresponse()
        assert response.status == 405, path
        assert set(response.getheader("allow").split(",")) - {"HEAD"} == methods, path
        connection.close()


def test_the_document_is_served_without_a_login(server):
    assert network(server, None, "GET", "/api/v1/openapi.json") == (200, reference.openapi())


def test_no_route_bypasses_the_document():
    """A route follows from a declaration, as the document does. These methods would add one without it."""
    sources = reference.ROOT / "engine/admin/api/src"
    # JMAP, DAV and OAuth metadata only share the listener; their RFCs describe their routes. A starting node repeats three routes.
    mounts = ("router/mod.rs", "router/jmap.rs", "router/dav.rs", "router/challenge.rs", "http/startup.rs")
    for path in set(sources.rglob("*.rs")) - {sources / name for name in mounts}:
        assert not re.search(r"\.(route|route_service|nest_service)\(", path.read_text()), path


def test_the_document_is_complete():
    document, endpoints = reference.openapi(), reference.endpoints()
    referenced = set(re.findall(r'"#/components/schemas/([^"]+)"', reference.openapi_text()))
    assert referenced <= document["components"]["schemas"].keys(), "an enum in a query needs #[param(inline)]"
    assert not re.findall(r"\]\(\w+::[\w:]+\)", reference.openapi_text()), "only rustdoc can follow a link to a Rust path"
    identifiers = collections.Counter(endpoint.operation["operationId"] for endpoint in endpoints)
    assert [name for name, count in identifiers.items() if count > 1] == []
    for method, path, operation in endpoints:
        assert operation.get("summary") and operation.get("tags"), (method, path)
        assert any(status[0] in "23" for status in operation["responses"]), (method, path)
        declared = {parameter["name"] for parameter in operation.get("parameters", []) if parameter["in"] == "path"}
        assert declared == set(re.findall(r"\{(\w+)\}", path)), (method, path)
