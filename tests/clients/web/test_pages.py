"""Tests how the web application's files are served, and the figures of the operator's dashboard."""

import gzip
import http.client
import json
import smtplib

import pytest

import api
from mail import wait_for
from nodes import Server

pytestmark = pytest.mark.tier("default", "three_nodes", "any_driver")

PAGE, SCRIPT = b"<!doctype html><title>Start</title>", b"console.log('hello');"


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    """A server with made-up pages. A release build ignores them, and has the real ones."""
    pages = tmp_path_factory.mktemp("pages")
    (pages / "assets").mkdir()
    (pages / "index.html").write_bytes(PAGE + b'<script src="/assets/a.js"></script>')
    (pages / "assets/a.js").write_bytes(SCRIPT)
    (pages / "assets/a.js.gz").write_bytes(gzip.compress(SCRIPT))
    made = Server(tmp_path_factory.mktemp("site"), environment={"ESTAFETTE_PAGES": str(pages)}).start()
    yield made
    made.stop()


def get(node, listener, path, **headers):
    port = node.address(listener)[1]
    connection = (http.client.HTTPSConnection("localhost", port, context=node.tls(), timeout=60)
                  if listener == "https" else http.client.HTTPConnection("127.0.0.1", port, timeout=60))
    connection.request("GET", path, headers={name.replace("_", "-"): value for name, value in headers.items()})
    response = connection.getresponse()
    return response, response.read()


@pytest.mark.parametrize("listener", ["http", "https"])
def test_every_node_serves_the_pages(site, listener):
    for node in site.nodes:
        response, page = get(node, listener, "/domains/example.org/accounts?search=a")
        assert (response.status, response.getheader("cache-control")) == (200, "no-store")
        policy = response.getheader("content-security-policy")
        assert "default-src 'none'" in policy and "frame-ancestors 'none'" in policy and "unsafe" not in policy

        path = page.split(b'src="')[1].split(b'"')[0].decode()
        response, packed = get(node, listener, path, accept_encoding="gzip, br")
        assert response.getheader("content-encoding") == "gzip" and "immutable" in response.getheader("cache-control")
        assert gzip.decompress(packed) == get(node, listener, path)[1]

        for path in ("/api", "/api/v1/nothing", "/assets/gone.js", "/assets/../index.html"):
            response, body = get(node, listener, path)
            assert (response.status, json.loads(body)["code"]) == (404, "no-such-path"), path


def test_the_queue_and_the_load_are_summed(site):
    ann = site.accounts[0]
    with smtplib.SMTP_SSL(*site.address("submissions"), timeout=60) as smtp:
        smtp.login(ann["username"], ann["password"])
        for recipients in (["a@one.example", "b@one.example"], ["c@one.example", "d@two.example"]):
            smtp.sendmail(ann["address"], recipients, f"From: {ann['address']}\r\nSubject: x\r\n\r\nx\r\n")

        def summary():
            found = json.loads(site.command("queue", "summary", "--json").stdout)
            return all(group["last_reply"] for group in found["destinations"]) and found

        found = wait_for(summary)
        activity = json.loads(site.command("cluster", "activity", "--json").stdout)
    assert [(group["name"], group["messages"]) for group in found["destinations"]] == \
        [("one.example", 2), ("two.example", 1)]
    assert [(group["name"], group["messages"]) for group in found["senders"]] == [(ann["address"], found["examined"])]
    assert not found["truncated"]
    assert len(activity["nodes"]) == len(site.nodes) and activity["unreachable_nodes"] == []
    assert sum(node["samples"][-1]["queue"] for node in activity["nodes"]) == found["examined"]
    assert sum(node["sessions"] for node in activity["nodes"]) == 1
    assert all(node["disk"]["total_bytes"] > 0 for node in activity["nodes"])


def test_the_figures_are_for_operators(site):
    owner = site.accounts[0]["username"], site.accounts[0]["password"]
    for path in ("/api/v1/cluster/activity", "/api/v1/queue/summary"):
        assert api.network(site, owner, "GET", path)[0] == 403
    for hours in (0, 25):
        status, error = api.local(site, "GET", f"/api/v1/cluster/activity?hours={hours}")
        assert (status, error["field"]) == (422, "hours")
