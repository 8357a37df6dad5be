"""Tests a domain's own host names with real DNS and a real CA, and the DNS check during a migration."""

import json
import plistlib
import time
import urllib.request
from xml.etree import ElementTree

import pytest

from conftest import needs
from internet_hosts import Certificate
from mail import wait_for
from pebble import Pebble, certificates, point
from tenants import Tenant, call, console, home
from test_acme import served, wait_valid
from test_notices import inbox
from test_web import AUTODISCOVER, OUTLOOK

pytestmark = [pytest.mark.tier("full", "any_driver"), needs("pebble")]
HOST = "mail.provider.test"
PORTS = {"imap": 993, "pop": 995, "smtp": 465, "webmail": 443}
ELSEWHERE = "198.51.100.200"


@pytest.fixture(scope="module")
def pebble(internet):
    return Pebble(internet)


@pytest.fixture(scope="module")
def node(internet, pebble):
    ports = {"imaps": 993, "pop3s": 995, "submissions": 465, "https": 443}
    return internet.server(pebble.settings, count=1, ports=ports, names=[])


def announced(internet, node, account):
    """Returns the names for IMAP, POP3, submission and HTTPS, on which all documents must agree."""
    def get(path, body=None):
        context = internet.ca.client()
        context.check_hostname = False
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context))
        return opener.open(f"https://{node.public}{path}?emailaddress={account['address']}", body, 30).read()

    settings = console(node, "GET", f"{home(account)}/client-settings")
    imap, pop, smtp, _ = names = [one["host"] for one in settings["servers"]]
    assert [one.text for one in ElementTree.fromstring(get("/mail/config-v1.1.xml")).iter("hostname")] == names
    outlook = get("/autodiscover/autodiscover.xml", AUTODISCOVER.format(account["address"], OUTLOOK).encode())
    assert [one.text for one in ElementTree.fromstring(outlook).iterfind(".//{*}Server")] == names[:3]
    apple, contacts, _ = plistlib.loads(get("/mail/profile.mobileconfig"))["PayloadContent"]
    assert (apple["IncomingMailServerHostName"], apple["OutgoingMailServerHostName"]) == (imap, smtp)
    web = contacts["CardDAVHostName"]
    for url in (settings["dav_url"], console(node, "POST", f"{home(account)}/invitation", {})["url"]):
        assert url.startswith(f"https://{web}/")
    return [imap, pop, smtp, web]


def domain(node, name):
    return console(node, "GET", f"/domains/{name}")["domain"]


def problems(node, name, purpose):
    records = console(node, "POST", f"/domains/{name}/dns/check")["records"]
    return [problem["code"] for one in records if one["purpose"] == purpose for problem in one["check"]["problems"]]


def test_names_are_announced_only_while_they_work(internet, node, pebble):
    ours, theirs = Tenant(node), Tenant(node)
    names = [f"{label}.{ours.name}" for label in PORTS]
    node.command("domain", "change", ours.name, *(f"--{label}-host={label}.{ours.name}" for label in PORTS))
    assert announced(internet, node, ours.ann) == [HOST] * 4
    assert node.command("domain", "show", ours.name).stdout.count("not in use") == 4

    internet.zone(ours.name, node.command("domain", "dns", ours.name, "--zone").stdout)
    node.command("certificate", "request", ours.name, "--wait")
    wait_for(lambda: domain(node, ours.name)["working_hosts"] == names, "the check of the names")
    assert announced(internet, node, ours.ann) == names and announced(internet, node, theirs.ann) == [HOST] * 4
    for name, port in zip(names, PORTS.values()):
        served(node, name, pebble.tls(), port)
    node.command("account", "send-settings", ours.bob["address"])
    assert all(name in inbox(node, ours.bob)[0].get_content() for name in names)
    assert problems(node, ours.name, "mail-host") == []

    internet.set_state(ours.name, "servfail")
    assert problems(node, ours.name, "manager") == ["lookup-failed"]
    assert announced(internet, node, ours.ann) == names
    with internet.batch():
        internet.set_state(ours.name, "signed")
        for name, address in ((names[0], node.public), (names[1], ELSEWHERE)):
            internet.set(name, "CNAME")
            internet.set(name, "A", address)
    assert problems(node, ours.name, "mail-host") == ["foreign"]
    assert announced(internet, node, ours.ann) == [names[0], HOST, *names[2:]]
    zone = node.command("domain", "dns", ours.name, "--zone").stdout
    assert f"993 {names[0]}." in zone and f"465 {HOST}." in zone, "the target of SRV is never a CNAME"


def test_an_imported_certificate_bridges_the_takeover(internet, node, pebble, tmp_path):
    ours = Tenant(node)
    name = f"imap.{ours.name}"
    internet.zone(ours.name, f"imap A {ELSEWHERE}")
    node.command("domain", "change", ours.name, "--imap-host", name)
    old = Certificate(tmp_path / "old", [name], internet.ca.root, days=(-80, 10))
    node.command("certificate", "import", old.chain, old.key)
    assert served(node, name, internet.ca.client(), 993) == old.x509
    assert problems(node, ours.name, "mail-host") == ["foreign"] and announced(internet, node, ours.ann)[0] == HOST

    internet.zone(ours.name, f"imap CNAME {HOST}.")
    assert problems(node, ours.name, "mail-host") == [] and announced(internet, node, ours.ann)[0] == name
    node.command("certificate", "request", name, "--wait")
    assert certificates(node)[name]["source"] == "acme" and served(node, name, pebble.tls(), 993)


def test_a_name_belongs_to_its_domain_through_rename_and_restore(internet, node):
    ours, theirs = Tenant(node), Tenant(node)
    name = f"mail.{ours.name}"
    node.command("domain", "create", f"shop.{ours.name}", "--plan", "large")
    for taken in (HOST, f"pop.{theirs.name}", f"shop.{ours.name}", f"autoconfig.{ours.name}", ours.name, "a b"):
        status, error = call(node, ours.admin, "PATCH", f"/domains/{ours.name}", {"imap_host": name, "pop_host": taken})
        assert (error["field"], domain(node, ours.name)["imap_host"]) == ("pop_host", None), (taken, status)
    above = console(node, "POST", "/domains", {"name": "provider.test", "plan": "large"})["administrator"]
    assert call(node, above, "PATCH", "/domains/provider.test", {"smtp_host": HOST})[1]["field"] == "smtp_host"

    point(internet, ours.name, HOST, ["mail"])
    assert call(node, ours.admin, "PATCH", f"/domains/{ours.name}", {"imap_host": name, "smtp_host": name})[0] == 200
    assert node.command("domain", "dns", ours.name, "--zone").stdout.count(f"\n{name}. ") == 1
    wait_valid(node, name)
    node.command("domain", "rename", ours.name, "renamed.test")
    node.command("domain", "delete", "renamed.test", "--confirm", "renamed.test")
    node.command("deleted", "restore", "domain", "renamed.test")
    wait_for(lambda: domain(node, "renamed.test")["working_hosts"] == [name], "the check of the name")
    node.command("domain", "alias", "remove", "renamed.test", ours.name)
    node.command("domain", "alias", "add", theirs.name, ours.name)
    assert announced(internet, node, ours.ann | {"address": "ann@renamed.test"}) == [HOST] * 4
    assert domain(node, "renamed.test")["imap_host"] is None and domain(node, theirs.name)["working_hosts"] == []


def test_the_dns_check_follows_the_state_of_the_domain(internet, node):
    name, old = "moving.test", f"@ MX 10 old\nold A {ELSEWHERE}\nimap A {ELSEWHERE}\n"
    node.command("domain", "create", name, "--plan", "large", "--state", "preparing")
    node.command("domain", "change", name, "--imap-host", f"imap.{name}")

    def faults():
        def checked():
            found = console(node, "GET", f"/domains/{name}/warnings")
            return found if found["dns"] else time.sleep(0.1)
        return wait_for(checked, "the check")["dns_faults"]

    internet.zone(name, old + node.command("domain", "dns", name, "--zone").stdout)
    assert "later    MX" in node.command("domain", "dns", name, "--check").stdout and faults() == []
    internet.set(name, "MX", f"10 {HOST}.")
    assert problems(node, name, "mx") == ["mx-early"] and faults() == ["mx"]

    internet.set(name, "MX", f"10 old.{name}.")
    node.command("migration", "server", name, "--host", f"old.{name}")
    node.command("domain", "change", name, "--state", "migrating")
    assert faults() == ["mail-host"] and problems(node, name, "mx") == ["mx-old"]
    assert not any(one["later"] for one in json.loads(node.command("domain", "dns", name, "--json").stdout)["records"])
