"""Tests the DNS records and the certificate of `user-agent-configuration.json` (draft-ietf-mailmaint-pacc)."""

import base64
import hashlib
import json

import pytest

from conftest import needs
from mail import wait_for
from name_servers import Knot
from pebble import Pebble
from tenants import Tenant, console
from test_host_names import problems

pytestmark = pytest.mark.tier("full", "any_driver")


@needs("curl", "pebble")
def test_the_digest_in_dns_vouches_for_the_document(internet):
    pebble = Pebble(internet)
    node = internet.server(pebble.settings + "[public]\npop3s_port = 1995\n", count=1, ports={"https": 443})
    name = Tenant(node).name
    host = f"ua-auto-config.{name}"
    path = f"/customers/{name}/oidc"
    assert "ua-auto-config" not in node.command("domain", "dns", name, "--zone").stdout
    console(node, "PATCH", path, {"issuer": "https://id.test", "client_id": "web", "audience": "mail"})
    assert problems(node, name, "ua-auto-config") == ["absent"] * 2
    internet.zone(name, node.command("domain", "dns", name, "--zone").stdout)
    assert problems(node, name, "ua-auto-config") == []
    node.command("certificate", "request", name, "--wait")

    document = internet.run("curl", "-sSf", "--cacert", pebble.root, f"https://{host}/.well-known/user-agent-configuration.json").stdout
    [record] = internet.query(f"_{host}", "TXT").answer[0]
    assert record.strings == (b"v=UAAC1; a=sha256; d=" + base64.b64encode(hashlib.sha256(document.encode()).digest()),)
    ours = node.hostname
    assert json.loads(document) == {
        "protocols": {"imap": {"host": ours}, "smtp": {"host": ours}, "managesieve": {"host": ours},
                      "jmap": {"url": f"https://{ours}/.well-known/jmap"},
                      "caldav": {"url": f"https://{ours}/dav/"}, "carddav": {"url": f"https://{ours}/dav/"}},
        "authentication": {"oauth-public": {"issuer": "https://id.test"}, "password": True},
        "info": {"provider": {"name": name}}}
    console(node, "PATCH", path, {"required": True})
    assert problems(node, name, "ua-auto-config") == ["digest-stale"]
    node.stop()


@needs("knotd")
def test_the_server_keeps_the_published_digest_current(internet):
    name = "published.test"
    primary = Knot(internet, {name: ""})
    server = internet.server(primary.settings, ports={}, accounts=1)
    console(server, "POST", "/domains", {"name": name, "plan": "large"})
    path = f"/customers/{name}/oidc"

    def published():
        return primary.content(name).get((f"_ua-auto-config.{name}", "TXT"))

    console(server, "PATCH", path, {"issuer": "https://id.test", "client_id": "web", "audience": "mail"})
    first = wait_for(published, "the digest")
    console(server, "PATCH", path, {"required": True})
    wait_for(lambda: published() not in (None, first) and len(published()) == 1, "the next digest")
    console(server, "PATCH", path, {"audience": ""})
    wait_for(lambda: not any("ua-auto-config" in owner for owner, _ in primary.content(name)), "the removal")
    server.stop()
