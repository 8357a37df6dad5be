"""Tests that clients learn where to get an access token, and when a password is of no use."""

import json
import os
import pathlib
import plistlib
import re
import subprocess
from xml.etree import ElementTree

import pytest

from conftest import needs
from identity_provider import Issuer
from tenants import Tenant, console, home
from test_credentials import app_password
from test_oidc import LOGIN, Company, attempt, change, logs_in, providers, server  # noqa: F401 (fixtures)
from test_web import fetch
from thunderbird import PASSWORD, Thunderbird

pytestmark = pytest.mark.tier("full", "any_nodes", "any_driver")

SHARED = "mail.example.net"
JMAP = "/.well-known/jmap"
METADATA = "/.well-known/oauth-protected-resource"
USER_AGENT = "/.well-known/user-agent-configuration.json"
BASIC = 'Basic realm="Estafette", charset="UTF-8"'
BEARER = 'Bearer realm="Estafette"'
CLIENT = pathlib.Path(__file__).parents[1] / "helpers" / "oauth_client.js"
# Thunderbird's number for OAuth.
OAUTH = 10


def challenges(server, host, path=JMAP, **options):
    response = fetch(server, path, host, **options)
    assert response.status == 401
    return response.headers.get_all("www-authenticate")


def issuer_at(server, host, path=JMAP):
    """Follows the challenge to the metadata, and returns its issuer; None if the challenge names none."""
    found = re.search('resource_metadata="(.*?)"', ", ".join(challenges(server, host, path)))
    response = fetch(server, METADATA + path, host)
    if not found:
        assert response.status == 404
        return None
    metadata = json.loads(response.text)
    assert (found[1], metadata["resource"]) == (f"https://{host}{METADATA}{path}", f"https://{host}{path}")
    [issuer] = metadata["authorization_servers"]
    return issuer


def autoconfig(server, address):
    return fetch(server, f"/mail/config-v1.1.xml?emailaddress={address}", SHARED).text


def announced(server, domain):
    """Returns the issuer and whether passwords are offered, on which both documents must agree."""
    authentication = json.loads(fetch(server, USER_AGENT, f"ua-auto-config.{domain}").text)["authentication"]
    issuer = authentication.get("oauth-public", {}).get("issuer")
    root = ElementTree.fromstring(autoconfig(server, f"ann@{domain}"))
    assert root.findtext("oAuth2/issuer") == issuer
    sections = root.findall(".//authentication/..")
    assert len(sections) == 6
    for section in sections:
        password = "http-basic" if section.tag in ("addressBook", "calendar") else "password-cleartext"
        expected = ["OAuth2"] * bool(issuer) + [password] * authentication["password"]
        assert [one.text for one in section.findall("authentication")] == expected
    return issuer, authentication["password"]


def own_host(server, tenant):
    host = f"mail.{tenant.name}"
    change(server, "PATCH", f"/domains/{tenant.name}", {"manager_host": host})
    return host


@pytest.mark.parametrize("required", [False, True], ids=["optional", "required"])
@needs("node")
def test_a_client_finds_the_issuer_by_itself(new_server, providers, tmp_path, required):
    server = new_server(accounts=1, shards=1, config=LOGIN.format(100) + providers.egress)
    ann, issuer = Tenant(server).ann, Issuer(providers)
    settings = {"token_scope": "mail", "covers_customers": True, "required": required}
    change(server, "PATCH", "/oidc", issuer.settings | settings)
    change(server, "PUT", f"{home(ann)}/oidc", {"subject": "ann"})
    authorities = tmp_path / "authorities.pem"
    authorities.write_text(pathlib.Path(server.ca).read_text() + pathlib.Path(providers.ca).read_text())
    origin = f"https://localhost:{server.address('https')[1]}"
    with subprocess.Popen(
        ["node", CLIENT, origin + JMAP], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=os.environ | {"NODE_EXTRA_CA_CERTS": str(authorities)}
    ) as client:
        url = client.stdout.readline().strip()
        assert url.startswith(f"{issuer.url}/auth?")
        result = json.loads(client.communicate(json.dumps(issuer.authorize(url, "ann")) + "\n", 60)[0])
    assert result["requested"][:2] == [origin + JMAP, origin + METADATA + JMAP]
    assert json.loads(result["body"])["username"] in (ann["username"], ann["address"])
    assert logs_in(server, ann["address"], result["token"])


@pytest.mark.tier("default", "any_nodes", "any_driver")
def test_the_documents_follow_the_provider(server, providers):
    company = Company(server, providers)
    issuer = company.issuer.url

    def asks_for_app_password():
        profile = fetch(server, f"/mail/profile.mobileconfig?emailaddress={company.ann['address']}").text
        return "app password" in plistlib.loads(profile.encode())["PayloadDescription"]

    company.configure(scopes="profile email", token_scope="mail")
    assert announced(server, company.name) == (issuer, True) and not asks_for_app_password()
    assert "<scope>openid email profile mail offline_access</scope>" in autoconfig(server, company.ann["address"])
    company.configure(required=True)
    assert announced(server, company.name) == (issuer, False) and asks_for_app_password()
    company.configure(audience="")
    assert announced(server, company.name) == (None, True), "only app passwords are left"
    assert asks_for_app_password()


def test_the_challenges_follow_the_provider(server, providers):
    company = Company(server, providers)
    host = own_host(server, company)
    company.configure(token_scope="mail")
    details = f'scope="mail", resource_metadata="https://{host}{METADATA}{JMAP}"'
    assert challenges(server, host) == [BASIC, f"{BEARER}, {details}"]
    expired = {"authorization": f"Bearer {company.issuer.sign('ann', exp=1)}"}
    assert challenges(server, host, headers=expired) == [f'{BEARER}, error="invalid_token", {details}']

    phone = app_password(server, company.ann, protocols="jmap")
    company.configure(required=True)
    assert challenges(server, host) == [f"{BEARER}, {details}", BASIC]
    assert fetch(server, JMAP, host, login=(company.ann["address"], phone["password"])).status == 200
    for path in ('/dav/"a"', "/dav/" + "a" * 2000):
        assert challenges(server, host, path) == [f'{BEARER}, scope="mail"', BASIC]
    assert challenges(server, host, "/metrics") == [BASIC]

    response = fetch(server, METADATA, host)
    assert response.headers["access-control-allow-origin"] == "*"
    assert json.loads(response.text) == {
        "resource": f"https://{host}",
        "authorization_servers": [company.issuer.url],
        "scopes_supported": ["openid", "email", "mail"],
        "bearer_methods_supported": ["header"],
    }
    assert fetch(server, f"{METADATA}/metrics", host).status == 404
    company.configure(audience="")
    assert challenges(server, host) == [BASIC] and fetch(server, METADATA, host).status == 404


def test_no_customer_is_sent_to_the_provider_of_another(new_server, providers):
    server = new_server(accounts=1, shards=1, config=LOGIN.format(100) + providers.egress)
    ours, theirs, plain = Company(server, providers), Company(server, providers), Tenant(server)
    hosts = {tenant: own_host(server, tenant) for tenant in (ours, theirs, plain)}
    of_server = Issuer(providers)

    def check(default):
        for tenant, issuer in [(ours, ours.issuer.url), (theirs, theirs.issuer.url), (plain, default)]:
            assert announced(server, tenant.name) == (issuer, True)
            for host in (hosts[tenant], tenant.name):
                assert [issuer_at(server, host, path) for path in (JMAP, "/dav/", "/jmap/events?ping=0")] == [issuer] * 3
            error, _ = attempt(server, tenant.ann["address"], "")
            assert error.get("openid-configuration") == (issuer and f"{issuer}/.well-known/openid-configuration")
        assert issuer_at(server, SHARED) == issuer_at(server, "elsewhere.test") == default

    check(None)
    assert challenges(server, SHARED) == [BASIC, BEARER], "the customers' JWTs work here"
    change(server, "PATCH", "/oidc", of_server.settings)
    check(None)
    assert issuer_at(server, SHARED, "/api/v1/me") == of_server.url, "the staff use the API"
    change(server, "PATCH", "/oidc", {"covers_customers": True})
    check(of_server.url)
    assert fetch(server, USER_AGENT, "ua-auto-config.elsewhere.test").status == 404


def test_a_customer_that_owns_the_name_of_the_server_does_not_speak_for_the_others(new_server, providers):
    server = new_server(accounts=1, shards=1, config=LOGIN.format(100) + providers.egress)
    company = Company(server, providers)
    console(server, "POST", "/domains", {"name": "example.net", "customer": company.name})
    change(server, "PATCH", "/domains/example.net", {"manager_host": SHARED})
    for host, issuer in [(own_host(server, company), company.issuer.url), (SHARED, None)]:
        assert [issuer_at(server, host, path) for path in (JMAP, "/dav/", "/api/v1/me")] == [issuer] * 3


def test_discovery_does_not_reveal_accounts(server, providers):
    company = Company(server, providers)
    host = own_host(server, company)
    # An operator keeps its password, and has another provider than its domain.
    company.create("boss", role="operator")
    company.configure(required=True)

    def answers(name):
        address = f"{name}@{company.name}"
        path = f"/dav/calendars/{address}/"
        found = [
            autoconfig(server, address),
            fetch(server, f"{USER_AGENT}?emailaddress={address}").text,
            challenges(server, host, path, login=(address, "wrong")),
            fetch(server, METADATA + path, host).text,
        ]
        return json.dumps(found).replace(address, "ADDRESS")

    assert answers("ann") == answers("boss") == answers("nobody")
    assert answers("nobody").count(company.issuer.url) == 3


@pytest.mark.tier("long", "any_driver")
@needs("thunderbird")
def test_thunderbird_chooses_oauth_if_it_knows_the_provider(server, providers, tmp_path):
    company = Company(server, providers)
    thunderbird = Thunderbird(tmp_path, server, [])
    try:
        thunderbird.start()
        document = autoconfig(server, company.ann["address"])
        assert thunderbird.run("autoconfigLogins(...given)", document) == [PASSWORD] * 2
        thunderbird.run("registerProvider(...given)", company.issuer.url, SHARED)
        assert thunderbird.run("autoconfigLogins(...given)", document) == [OAUTH] * 2
        company.configure(required=True)
        assert thunderbird.run("autoconfigLogins(...given)", autoconfig(server, company.ann["address"])) == [OAUTH] * 2
    finally:
        thunderbird.stop()
