"""Tests the signature template of a domain, as the command line and the webmail get it."""

import pytest

import jmap
import mail
from tenants import Tenant, call, console
from test_dav import server, tenant  # noqa: F401 (fixtures)
from whole_account import cli

pytestmark = pytest.mark.tier("full", "any_nodes", "any_driver")


def templates(server, account):
    """The template of each identity that has one."""
    client = jmap.Jmap(server, account)
    client.using = [*jmap.USING, jmap.WEBMAIL]
    addresses = {one["id"]: one["email"] for one in client("Identity/get")["list"]}
    return {addresses[id]: one["text"] for one in client("SignatureTemplate/get")["list"] for id in one["identityIds"]}


def test_an_identity_gets_the_template_of_its_own_domain(server, tenant):
    path, ann, other = f"/domains/{tenant.name}/signature", tenant.ann["address"], Tenant(server)
    assert templates(server, tenant.ann) == {}
    for text, code in ("{phone}", "signature-placeholder"), ("é" * 4097, "signature-too-long"), ("a\0b", "invalid-text"):
        status, error = call(server, tenant.admin, "PUT", path, {"text": text})
        assert status in (400, 422) and error["code"] == code
    assert call(server, other.admin, "PUT", path, {"text": "x"})[0] == 403
    assert call(server, tenant.admin, "PUT", path, {"text": "{name}\r\n{ a }\n"}) == (200, {"text": "{name}\n{ a }", "is_html": False})
    assert server.command("domain", "signature", tenant.name).stdout.splitlines()[1:] == ["{name}", "{ a }"]

    second = f"second-{tenant.name}"
    console(server, "POST", "/domains", {"name": second, "customer": tenant.name})
    for domain in second, other.name:
        assert cli(server, "domain", "signature", domain, "--html", "--text", f"<b>{domain}</b>")["is_html"]
    cli(server, "account", "send-as", "add", ann, f"sales@{second}")
    assert templates(server, tenant.ann) == {ann: "{name}\n{ a }", f"sales@{second}": f"<b>{second}</b>"}

    # Mail from an app leaves as it was written.
    with mail.submission(server, tenant.ann) as client:
        client.sendmail(ann, [tenant.bob["address"]], f"From: {ann}\r\nSubject: s\r\n\r\nHello\r\n")
    with mail.imap(server, tenant.bob) as client:
        assert mail.bodies(client)[0].endswith(b"\r\n\r\nHello\r\n")

    cli(server, "domain", "signature", second, "--text", "")
    cli(server, "domain", "rename", tenant.name, f"new-{tenant.name}")
    assert templates(server, tenant.ann) == {f"ann@new-{tenant.name}": "{name}\n{ a }"}
