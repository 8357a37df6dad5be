"""Tests the health checks in the API, the CLI and the metrics, and the addresses that Home lists."""

import json
import socketserver
import subprocess
import threading
import time
import urllib.request

import pytest

from conftest import needs
from failpoints import with_failpoints
from mail import wait_for
from nodes import Cluster, Node
from tenants import Tenant, call, console, home
from test_filter_senders import Scanner
from test_hostile_certificates import make
from zones import Zones

pytestmark = pytest.mark.tier("full", "any_driver")

HOST = "mx.provider.test"
# The background pass over the domains pauses for 5 s, and the scanner is probed every 15 s.
SECONDS = 60


@pytest.fixture
def dns():
    with Zones(f"{HOST}. 0 A 192.0.2.25\n") as zones:
        yield zones


@pytest.fixture
def start(tmp_path, dns):
    started = []

    def start(config="", kind=Node, **options):
        config = f'[node]\nhostname = "{HOST}"\n[dns]\nresolvers = ["127.0.0.1:{dns.port}"]\ntimeout = "500ms"\n{config}'
        started.append(kind(tmp_path, config=config, accounts=1, **options))
        started[-1].start()
        return started[-1]

    yield start
    for node in (node for server in started for node in server.nodes if node.runs):
        node.kill()


def by_code(checks):
    return {check["code"]: check for check in checks}


def checks(node):
    return by_code(console(node, "GET", "/status/checks")["items"])


def becomes(node, code, status):
    def reached():
        check = checks(node).get(code)
        return check if check and check["status"] == status else time.sleep(0.2)
    return wait_for(reached, f"{code} to be {status}", SECONDS)


def scrape(node):
    with urllib.request.urlopen("http://%s:%d/metrics" % node.address("http"), timeout=30) as response:
        return response.read().decode()


def publish(dns, node, domain, without=()):
    for record in console(node, "GET", f"/domains/{domain}/dns")["records"]:
        if record["required"] and record["purpose"] not in without:
            value = record["values"][0]
            if record["type"] == "TXT":
                value = " ".join(f'"{value[at:at + 200]}"' for at in range(0, len(value), 200))
            dns.add(f"{record['name']}. 0 {record['type']} {value}\n")


@pytest.mark.tier("default", "any_driver")
def test_a_new_server_reports_what_it_lacks_everywhere(start):
    node = start()
    tenant = Tenant(node)
    ticket = {"subject": "Help", "category": "other", "text": "Please"}
    number = console(node, "POST", f"{home(tenant.admin)}/tickets", ticket)["number"]
    console(node, "POST", f"/domains/{tenant.name}/dns/check")
    assert tenant.name in becomes(node, "domains-dns", "failed")["names"]

    found, text = checks(node), scrape(node)
    expected = {"certificate-installed": "/operator/configuration/acme", "backup-configured": "/operator/configuration/backup",
                "scanner-configured": "/operator/configuration/antivirus", "tickets": "/operator/tickets"}
    assert {code: found[code]["remedy"] for code in expected if found[code]["status"] == "failed"} == expected
    assert [code for code in expected if not found[code]["setup"]] == ["tickets"]
    assert found["tickets"]["message"] == f"Ticket {number} waits for your answer."
    assert (found["mail-accepted"]["status"], found["domain-created"]["status"]) == ("passed", "passed")

    # Supervisors use the exit status of `status`, so only `health` fails.
    shown = by_code(json.loads(node.command("status", "--json").stdout)["checks"])
    assert {code: shown[code] for code in expected} == {code: found[code] for code in expected}
    assert found["backup-configured"]["message"] in node.command("status").stdout
    done = node.command("health", check=False)
    assert done.returncode == 1 and "mail-accepted" in done.stdout
    assert 'estafette_health_check{check="backup-configured",severity="warning",status="failed"} 1' in text
    assert tenant.name not in text

    console(node, "POST", f"/tickets/{number}/comments", {"text": "Done"})
    assert checks(node)["tickets"]["status"] == "passed"


def test_the_background_pass_checks_domains_that_nobody_looks_at(start, dns):
    node = start()
    console(node, "POST", "/domains", {"name": "idle.test", "plan": "large"})
    wait_for(lambda: "idle.test" in checks(node)["domains-dns"]["names"] or time.sleep(0.2), "the finding", SECONDS)
    assert ("idle.test.", "MX") in dns.asked
    for domain in (node.domain, "idle.test"):
        publish(dns, node, domain)
        console(node, "POST", f"/domains/{domain}/dns/check")
    becomes(node, "domains-dns", "passed")

    asked = len([name for name, _ in dns.asked if "idle.test" in name])
    for _ in range(5):
        checks(node), scrape(node)
    assert len([name for name, _ in dns.asked if "idle.test" in name]) == asked


def test_a_domain_has_a_checklist_and_a_failed_lookup_passes_nothing(start, dns):
    node = start()
    ours, theirs = Tenant(node), Tenant(node)

    def steps():
        console(node, "POST", f"/domains/{ours.name}/dns/check")
        found = console(node, "GET", f"/domains/{ours.name}/warnings")["checks"]
        assert all(check["remedy"].startswith(f"/domains/{ours.name}/") for check in found)
        return {check["code"].removeprefix("domain-"): check["status"] for check in found if check["setup"]}

    assert steps() == dict.fromkeys(["mx", "spf", "dkim", "dmarc"], "failed")
    publish(dns, node, ours.name, without=["dmarc"])
    assert steps() == dict.fromkeys(["mx", "spf", "dkim"], "passed") | {"dmarc": "failed"}
    assert "DMARC record is missing" in node.command("domain", "warnings", ours.name).stdout
    dns.silent.add(f"{ours.name}.")
    assert steps() == dict.fromkeys(["mx", "spf", "dkim", "dmarc"], "unknown")

    path = f"/domains/{ours.name}/warnings"
    assert [call(node, who, "GET", path)[0] for who in (ours.admin, ours.ann, theirs.admin)] == [200, 403, 403]
    assert call(node, ours.admin, "GET", "/status/checks")[0] == 403


def test_a_backup_must_exist_and_its_repository_be_readable(start, tmp_path):
    repository = tmp_path / "repository"
    node = start(f'[backup]\nrepository = "{repository}"\nencrypt = false\ntime = ""\ninterval = 0\n')
    assert becomes(node, "backup-recent", "failed")["setup"]
    node.command("backup", "create")
    found = checks(node)
    assert {check["status"] for code, check in found.items() if code.startswith("backup-")} == {"passed"}

    repository.rename(tmp_path / "elsewhere")
    repository.write_text("a file in the place of the folder")
    error = console(node, "GET", "/backups")["error"]
    assert error and becomes(node, "backup-readable", "failed")["detail"] == error
    assert "backup-recent" not in checks(node)


def test_a_scanner_that_stops_is_noticed_without_any_mail(start):
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Scanner) as scanner:
        threading.Thread(target=scanner.serve_forever, daemon=True).start()
        node = start(f'[filter]\nantivirus = "127.0.0.1:{scanner.server_address[1]}"\n')
        becomes(node, "scanner-responding", "passed")
        assert checks(node)["scanner-configured"]["status"] == "passed"
        scanner.shutdown()
    assert "clamd" in becomes(node, "scanner-responding", "failed")["detail"]


@needs("openssl")
def test_only_a_certificate_of_a_ca_for_the_name_ends_the_finding(start, tmp_path):
    authority, authority_key = make(tmp_path, "authority", "authority.test")

    def issue(name):
        chain, key = make(tmp_path, f"issued-{name}", name)
        issued = chain.with_suffix(".crt")
        subprocess.run(["openssl", "x509", "-in", chain, "-CA", authority, "-CAkey", authority_key, "-days", "2", "-out", issued],
                       check=True, capture_output=True)
        return issued, key

    files = issue("other.test"), make(tmp_path, "own", HOST)
    node = start("".join(f'[[tls.certificates]]\nchain = "{chain}"\nkey = "{key}"\nnames = ["{name}"]\n'
                         for (chain, key), name in zip(files, (HOST, "spare.test"))))
    assert checks(node)["certificate-installed"]["names"] == [HOST]
    node.command("certificate", "import", *map(str, make(tmp_path, "imported", HOST, "marker.test")))
    # The list may be kept for a moment. These certificates all end within two weeks.
    wait_for(lambda: "marker.test" in checks(node)["certificates-lasting"]["names"] or time.sleep(0.2), "the import", SECONDS)
    assert checks(node)["certificate-installed"]["names"] == [HOST]
    node.command("certificate", "import", *map(str, issue(HOST)))
    becomes(node, "certificate-installed", "passed")


def test_a_job_that_keeps_failing_is_a_finding(tmp_path):
    node = Node(tmp_path, accounts=1)
    with with_failpoints(node, {"history-expiry": "panic(planned)"}):
        found = becomes(node, "jobs", "failed")
        assert "history-expiry" in found["names"] and found["remedy"] == "/operator/jobs"


@pytest.mark.tier("full", "cluster")
def test_every_node_knows_a_result_and_the_last_one_answers_without_a_quorum(start, dns):
    cluster = start(kind=Cluster, nodes=3)
    first, second, last = cluster.nodes
    publish(dns, first, first.domain)
    console(second, "POST", f"/domains/{first.domain}/dns/check")
    for node in cluster.nodes:
        becomes(node, "domains-dns", "passed")
        assert console(node, "GET", f"/domains/{first.domain}/warnings")["dns"] is not None

    first.kill(), second.kill()
    becomes(last, "mail-accepted", "failed")
    becomes(last, "leaders", "failed")
    done = last.command("status", "--json", check=False)
    found = by_code(json.loads(done.stdout)["checks"])
    assert done.returncode == 1 and found["nodes"]["names"] == ["1", "2"]
    assert {found[code]["status"] for code in ("stores", "backup-configured", "versions")} == {"unknown"}


@pytest.mark.tier("default", "any_nodes", "any_driver")
def test_an_account_lists_the_addresses_that_arrive_in_it(server):
    ours = Tenant(server)
    ann, bob, team = ours.ann, ours.bob, ours.create("team")

    def alias(name, *destinations, **options):
        console(server, "POST", "/aliases", {"address": f"{name}@{ours.name}", "destinations": list(destinations), "options": options})

    def delivery():
        return console(server, "GET", f"{home(ann)}/delivery")

    alias("own", ann["username"])
    alias("shared", ann["username"], bob["username"])
    alias("outer", f"shared@{ours.name}")
    alias("all", everyone=True)
    alias("closed", ann["username"], bounce=True)
    alias("others", bob["username"])
    console(server, "PATCH", f"{home(team)}/members", {"add": [ann["username"]]})
    console(server, "PUT", f"/domains/{ours.name}/catch-all", {"to": ann["username"]})
    # A colleague's forward is not the account's business.
    console(server, "PUT", f"{home(bob)}/forward", {"to": [ann["username"]]})
    found = {one["address"].partition("@")[0]: (one["kind"], one["may_send"]) for one in delivery()["arriving"]}
    assert found == {"ann": ("own", True), "own": ("alias", True), "shared": ("alias", False), "outer": ("alias", False),
                     "all": ("alias", False), "team": ("group", False), "*": ("catch-all", False)}

    console(server, "PUT", f"{home(ann)}/forward", {"to": ["ann@elsewhere.test"]})
    assert delivery()["forwarded_to"] == ["ann@elsewhere.test"]
    console(server, "PATCH", f"{home(ann)}/services", {"forward": False})
    assert (delivery()["forwarded_to"], delivery()["forward"]["to"]) == ([], ["ann@elsewhere.test"])

    console(server, "PATCH", f"{home(ann)}/permissions", {"submission": False})
    assert not any(one["may_send"] for one in delivery()["arriving"])


def test_counterparts_that_cannot_be_reached_are_findings_until_they_are_removed(start):
    node = start()
    name = Tenant(node).name
    webhook = console(node, "POST", "/webhooks", {"url": "https://absent.test/hook"})
    node.command("ldap", "set", name, "--url", "ldaps://absent.test", "--base-dn", "dc=test")
    assert node.command("ldap", "sync", name, check=False).returncode == 1
    for scope in ([], ["--customer", name]):
        node.command("oidc", "set", *scope, "--issuer", "https://absent.test", "--client-id", "mail")
        assert node.command("oidc", "test", *scope, check=False).returncode == 1
    console(node, "POST", "/plans", {"name": "an-event"})
    expected = {"webhooks": "/operator/webhooks", "ldap": f"/customers/{name}/ldap", "sign-on": "/operator/single-sign-on",
                "customer-sign-on": f"/customers/{name}/single-sign-on"}
    assert {code: becomes(node, code, "failed")["remedy"] for code in expected} == expected

    console(node, "DELETE", f"/webhooks/{webhook['webhook']['id']}")
    for path in (f"/customers/{name}/ldap", f"/customers/{name}/oidc", "/oidc"):
        console(node, "DELETE", path)
    def failing():
        return [code for code, check in checks(node).items() if code in expected and check["status"] != "passed"]
    wait_for(lambda: not failing() or time.sleep(0.2), "the findings to end", SECONDS)
