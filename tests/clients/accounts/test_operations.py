"""Tests that the router acts on the declaration of an operation, and not on the spelling of its path."""

import base64
import http.client
import json

import pytest

from api import network
from tenants import Tenant, call, console, home

pytestmark = pytest.mark.tier("default", "any_driver")


@pytest.fixture(scope="module")
def tenant(server):
    return Tenant(server)


@pytest.fixture(scope="module")
def operator(server):
    made = console(server, "POST", "/operators", {"username": "auditor"})
    return {"username": "auditor", "password": made["password"]}


def test_the_status_of_the_filter_is_in_the_area_of_the_filter(server, operator):
    def status_with(area):
        body = {"name": area, "account": operator["username"], "areas": [area]}
        headers = {"Authorization": "Bearer " + console(server, "POST", "/api-tokens", body)["secret"]}
        return network(server, None, "GET", "/api/v1/filter/status", headers=headers)[0]

    assert [status_with("filter"), status_with("cluster")] == [200, 403]


def test_a_parameter_that_names_the_caller_hides_nothing_from_the_audit_log(server, operator):
    request = f"/store/compact?account={operator['username']}"
    assert call(server, operator, "POST", request)[0] == 200
    entries = console(server, "GET", f"/audit?action=cluster.operation&actor={operator['username']}")["items"]
    assert f"POST {request}" in json.dumps(entries)


def test_a_caller_without_the_right_is_refused_whatever_the_body_is(server, tenant):
    assert call(server, tenant.ann, "POST", "/plans", {"no such field": 1})[1]["code"] == "not-allowed"


def test_a_right_that_ends_while_the_body_is_sent_is_not_used(server, tenant):
    appointment = f"/domains/{tenant.name}/delegates/{tenant.ann['username']}"
    path = f"{home(tenant.bob)}/storage/empty"
    body = {"target": "trash"}
    console(server, "PUT", appointment, {"rights": ["accounts"]})
    assert call(server, tenant.ann, "POST", path, body)[0] == 200

    text = json.dumps(body).encode()
    login = base64.b64encode("{username}:{password}".format(**tenant.ann).encode()).decode()
    headers = {"Authorization": f"Basic {login}", "Content-Type": "application/json", "Content-Length": len(text),
               "Expect": "100-continue"}
    connection = http.client.HTTPConnection(*server.address("http"), timeout=60)
    connection.request("POST", f"/api/v1{path}", headers=headers)
    # The server asks for the body only after it has accepted the caller.
    interim = b"HTTP/1.1 100 Continue\r\n\r\n"
    assert connection.sock.recv(len(interim)) == interim
    console(server, "DELETE", appointment)
    connection.send(text)
    assert connection.getresponse().status == 403
