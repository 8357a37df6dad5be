"""Tests the branding of the provider and its customers in pages, documents and service mail."""

import base64
import html
import json
import pathlib
import re
import shutil
import urllib.parse
from xml.etree import ElementTree

import pytest

import mail
from nodes import Server
from tenants import Tenant, call, console, home
from test_host_names_recovery import behind_proxy
from test_notices import inbox
from test_pages import get
from test_sign_in import Browser

pytestmark = pytest.mark.tier("full", "any_nodes", "any_driver")

APP = pathlib.Path(__file__).parents[3] / "engine/web/app"
LOGO = (APP / "public/icon-192.png").read_bytes()
FIELDS = ["name", "logo", "color", "help_url", "sender_address", "sender_name"]


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    pages = tmp_path_factory.mktemp("pages")
    shutil.copy(APP / "index.html", pages)
    shutil.copy(APP / "public/manifest.webmanifest", pages)
    environment = {"ESTAFETTE_PAGES": str(pages)}
    with behind_proxy(Server(tmp_path_factory.mktemp("branding"), accounts=1, shards=1, environment=environment)) as made:
        yield made


@pytest.fixture
def tenant(server):
    yield Tenant(server)
    console(server, "PATCH", "/branding", dict.fromkeys(FIELDS))


def brand(tenant, **fields):
    return call(tenant.server, tenant.admin, "PATCH", f"/customers/{tenant.name}/branding", fields)


def fetch(server, path, **headers):
    """The start page has no read barrier, so the API's is passed first."""
    node = server.nodes[-1]
    console(node, "GET", "/plans")
    return get(node, "https", path, **headers)


def title(server, **headers):
    return html.unescape(re.search("<title>(.*?)</title>", fetch(server, "/sign-in", **headers)[1].decode())[1])


@pytest.mark.tier("default", "any_nodes", "any_driver")
def test_the_pages_have_the_brand_from_their_first_byte(server, tenant, tmp_path):
    assert title(server) == "Estafette"
    (tmp_path / "logo.png").write_bytes(LOGO)
    server.command("branding", "--name", "Hébergeur", "--logo", str(tmp_path / "logo.png"), "--color", "#0A7D55")
    page = fetch(server, "/sign-in")[1].decode()
    assert "Estafette" not in page and 'href="/branding/0a7d55.css"' in page
    assert b"--accent:#0a7d55" in fetch(server, "/branding/0a7d55.css")[1]
    path = re.search('rel="icon" href="(.*?)"', page)[1]
    response, content = fetch(server, path)
    assert (content, response.headers["content-type"]) == (LOGO, "image/png")
    assert "sandbox" in response.headers["content-security-policy"] and fetch(server, path[:-1])[0].status == 404
    manifest = json.loads(fetch(server, "/manifest.webmanifest")[1])
    assert (manifest["name"], manifest["icons"][0]["src"]) == ("Hébergeur", path)
    release = fetch(server, "/release/0")[1].decode()
    assert "Hébergeur" in release and path in release and "--accent: #0a7d55" in release

    name = 'A & "B" <i>'
    effective = brand(tenant, name=name)[1]["effective"]
    assert (effective["name"], effective["logo_path"], effective["color"]) == (name, path, "#0a7d55")
    cookie = Browser(server).sign_in(tenant.ann).cookie
    mail.wait_for(lambda: title(server, cookie=cookie) == name, "the customer's name after the sign-in")
    assert b"<i>" not in fetch(server, "/", cookie=cookie)[1] and title(server) == "Hébergeur"
    config = fetch(server, f"/mail/config-v1.1.xml?emailaddress={tenant.ann['address']}")[1]
    assert ElementTree.fromstring(config).findtext(".//displayName") == name
    uri = call(server, tenant.ann, "POST", f"{home(tenant.ann)}/second-factor/secret")[1]["uri"]
    assert urllib.parse.parse_qs(urllib.parse.urlsplit(uri).query)["issuer"] == [name]


def test_only_a_working_host_name_shows_a_customer(server, tenant):
    host = f"mail.{tenant.name}"
    brand(tenant, name="Acme")
    unknown = fetch(server, "/sign-in", host="mail.unknown.test")[1]
    assert fetch(server, "/sign-in", host=host)[1] == fetch(server, "/sign-in", host=tenant.name)[1] == unknown
    server.command("domain", "change", tenant.name, "--webmail-host", host)
    mail.wait_for(lambda: title(server, host=f"{host}:8443") == "Acme", "the check of the host name", 60)
    assert fetch(server, "/sign-in", host=f"other.{tenant.name}")[1] == unknown
    server.command("domain", "delete", tenant.name, "--confirm", tenant.name)
    assert fetch(server, "/sign-in", host=host)[1] == unknown


def test_bad_fields_are_refused(server, tenant):
    def encoded(content):
        return base64.b64encode(content).decode()

    for field, value, code in [
        ("logo", encoded(b'<svg xmlns="http://www.w3.org/2000/svg"/>'), "logo-type"),
        ("logo", encoded(LOGO + bytes(65536)), "logo-size"),
        ("color", "red", "invalid-color"),
        ("help_url", "http://help.test/", "invalid-help-url"),
        ("help_url", "https://help.test@elsewhere.test/", "invalid-help-url"),
        ("name", "two\nlines", "invalid-brand-name"),
        ("sender_name", "n" * 61, "invalid-brand-name"),
        ("sender_address", Tenant(server).ann["address"], "foreign-service-address"),
        ("sender_address", "a@elsewhere.test", "foreign-service-address"),
    ]:
        status, error = brand(tenant, **{field: value})
        assert (status, error["code"], error["field"]) == (422, code, field)
    assert not any(console(server, "GET", f"/customers/{tenant.name}/branding")["own"].values())


def test_a_customers_name_is_in_service_mail_only_under_its_own_address(server, tenant):
    def settings_mail(local):
        reader = tenant.create(local)
        server.command("account", "send-settings", reader["address"])
        return mail.wait_for(lambda: inbox(server, reader), "the settings")[0]

    server.command("branding", "--name", "Provider", "--help-url", "https://help.provider.test/")
    brand(tenant, name="Acme", help_url="https://help.acme.test/")
    message = settings_mail("first")
    assert message["From"].startswith("Provider <postmaster@") and "acme" not in message.as_string().lower()
    assert "https://help.provider.test/" in message.get_content()

    brand(tenant, sender_address=f"it@{tenant.name}")
    message = settings_mail("second")
    assert message["From"] == f"Acme <it@{tenant.name}>" and "https://help.acme.test/" in message.get_content()


def test_the_older_settings_are_views_of_the_branding(server, tenant):
    server.command("service-mail", "--address", f"help@{tenant.name}", "--name", "Desk")
    server.command("ticket", "settings", "--url", "https://desk.provider.test/")
    effective = console(server, "GET", "/branding")["effective"]
    server.command("ticket", "settings", "--url", "")
    assert [effective[name] for name in ("sender_address", "sender_name", "help_url")] == [
        f"help@{tenant.name}", "Desk", "https://desk.provider.test/"]
