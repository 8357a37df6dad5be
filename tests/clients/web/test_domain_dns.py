"""`estafette domain dns`: the printed zone works in real DNS, and the check names each fault."""

import contextlib
import json
import sys

import pytest

from api import local
from conftest import needs
from internet import txt
from mail import wait_for
from tenants import Tenant, call, console

pytestmark = pytest.mark.tier("full", "any_nodes", "any_driver")

DOMAIN = "customer.test"
ALIASES = [f"{label}.{DOMAIN}" for label in ("mta-sts", "autoconfig", "autodiscover")]
POLICY_PATH = "/.well-known/mta-sts.txt"


@pytest.fixture(scope="module")
def site(internet):
    made = internet.server(ports={"smtp": 25, "https": 443}, names=ALIASES, accounts=1)
    made.command("domain", "create", DOMAIN, "--plan", "recommended")
    return made


@pytest.fixture(scope="module")
def zone(site):
    return site.command("domain", "dns", DOMAIN, "--zone").stdout


@pytest.fixture(scope="module")
def values(site):
    """The expected value of each purpose."""
    records = json.loads(site.command("domain", "dns", DOMAIN, "--json").stdout)["records"]
    return {record["purpose"]: record["values"][0] for record in records} | {
        "selector": next(record["name"] for record in records if record["purpose"] == "dkim")}


@contextlib.contextmanager
def published(internet, zone):
    """Publishes the printed zone, with the changes that the block makes."""
    with internet.batch():
        internet.zone(DOMAIN, zone)
        yield


def check(site, domain=DOMAIN):
    """Returns the exit status, and the status and text of all that is not ok, by purpose or host."""
    done = site.command("domain", "dns", domain, "--check", "--json", check=False)
    result = json.loads(done.stdout)
    return done.returncode, {
        item.get("purpose", item["name"]): f"{item['check']['status']}: {json.dumps(item['check']['problems'])}"
        for item in result["records"] + result["hosts"] if item["check"]["status"] != "ok"}


def assert_faults(site, exit_status, expected):
    """`expected` maps every purpose or host with a fault to its status and a part of its text."""
    status, faults = check(site)
    assert (status, faults.keys()) == (exit_status, expected.keys()), faults
    for name, (status, text) in expected.items():
        assert faults[name].startswith(status) and text in faults[name], faults[name]


@pytest.mark.tier("default", "any_nodes", "any_driver")
@needs("nsd-checkzone")
def test_the_printed_zone_loads_and_passes_the_check(internet, site, zone, values, tmp_path):
    assert_faults(site, 1, dict.fromkeys(["mx", "spf", "dkim", "dmarc"], ("missing", "not published")) | dict.fromkeys(
        ["mta-sts", "mta-sts-host", "tls-rpt", "autoconfig", "autodiscover", "srv"], ("warning", "not published")))
    path = tmp_path / "zone"
    path.write_text(f"@ 300 SOA ns. hostmaster.ns. 1 1 1 1 1\n@ 300 NS ns.\n{zone}")
    loaded = internet.run("nsd-checkzone", DOMAIN, path)
    assert loaded.returncode == 0, loaded.stderr
    internet.zone(DOMAIN, zone)
    [key] = internet.query(values["selector"], "TXT").answer[0]
    assert len(key.strings) == 2 and b"".join(key.strings).decode() == values["dkim"]
    assert f"All DNS records of {DOMAIN} are correct" in site.command("domain", "dns", DOMAIN, "--check").stdout
    assert values["dkim"] in site.command("domain", "dns", DOMAIN).stdout


def test_checkdmarc_agrees(internet, zone):
    internet.zone(DOMAIN, zone)
    script = f"import checkdmarc, json; print(json.dumps(checkdmarc.check_domains(['{DOMAIN}'], check_mx_tls=True), default=str))"
    done = internet.run(sys.executable, "-c", script)
    assert done.returncode == 0, done.stderr
    result = json.loads(done.stdout)
    for part in ("spf", "dmarc", "mta_sts", "smtp_tls_reporting"):
        assert result[part]["valid"], result[part]
    assert result["mta_sts"]["policy"]["mx"] == sorted(host["hostname"] for host in result["mx"]["hosts"])
    assert all(host["starttls"] for host in result["mx"]["hosts"]) and not result["mx"]["warnings"], result["mx"]


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_valid_variants_pass(internet, site, zone, values):
    with published(internet, zone):
        internet.set(DOMAIN, "TXT", txt("v=spf1 include:_spf.other.test -all"), txt("site-verification=1"))
        internet.set("_spf.other.test", "TXT", txt("v=spf1 ip4:192.0.2.0/24 ?all"))
        internet.set(values["selector"], "TXT")
        internet.set(values["selector"], "CNAME", "key.other.test")
        internet.set("key.other.test", "TXT", txt(values["dkim"].replace("k=rsa;", "h=sha256;")))
        internet.set(f"_dmarc.{DOMAIN}", "TXT", txt("v=DMARC1;p=reject;adkim=s;"))
        internet.set(f"_smtp._tls.{DOMAIN}", "TXT", txt("v=TLSRPTv1;rua=https://reports.other.test/tls"))
        internet.set(f"autoconfig.{DOMAIN}", "CNAME")
        internet.set(f"autoconfig.{DOMAIN}", "A", site.nodes[0].public)
        internet.set(f"_pop3s._tcp.{DOMAIN}", "SRV", "0 0 0 .")
    assert check(site) == (0, {})


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_the_warnings_of_a_domain_name_its_faulty_records(internet, site, zone):
    node = site.nodes[0]

    def warnings():
        found = console(node, "GET", f"/domains/{DOMAIN}/warnings")
        return found["dns"] and (found["dns"], found["dns_faults"])

    with published(internet, zone):
        internet.set(f"_dmarc.{DOMAIN}", "TXT")
        internet.set(f"_smtp._tls.{DOMAIN}", "TXT")
    check(node)
    assert wait_for(warnings, "the result of the check") == ("missing", ["dmarc"])
    internet.zone(DOMAIN, zone)
    assert warnings() == ("missing", ["dmarc"]), "the result is remembered"
    assert check(node) == (0, {})
    assert warnings() == ("ok", [])


@pytest.mark.tier("default", "three_nodes", "any_driver")
def test_each_fault_is_named(internet, site, zone, values):
    node = site.nodes[0]
    with published(internet, zone):
        internet.set(DOMAIN, "MX", f"10 autoconfig.{DOMAIN}")
        internet.set(DOMAIN, "TXT", txt(values["spf"]), txt("v=spf1 -all"))
        internet.set(values["selector"], "TXT", txt(values["dkim"][:-20] + "A" * 20))
        internet.set(f"_dmarc.{DOMAIN}", "TXT")
        internet.set(f"_dmarc.{DOMAIN}.{DOMAIN}", "TXT", txt(values["dmarc"]))
        internet.set(f"_mta-sts.{DOMAIN}", "TXT", txt("v=STSv1; id=2020"))
        internet.set(f"mta-sts.{DOMAIN}", "CNAME")
        internet.set(f"_smtp._tls.{DOMAIN}", "TXT", txt(f"v=TLSRPTv1; rua=tls@{DOMAIN}"))
        internet.set(f"autodiscover.{DOMAIN}", "CNAME", "ns")
        internet.set(f"_imaps._tcp.{DOMAIN}", "SRV", f"0 1 143 {node.hostname}")
    assert_faults(site, 1, {
        "mx": ("wrong", "is a CNAME"), "spf": ("wrong", "There are 2 SPF records"), "dkim": ("wrong", "different key"),
        "dmarc": ("missing", "under the wrong name"), "mta-sts": ("wrong", "The id 2020 is stale"),
        "mta-sts-host": ("wrong", "its host is not published"), "tls-rpt": ("wrong", "mailto:"),
        "autodiscover": ("wrong", "does not lead to this server"), "srv": ("wrong", "port 143 instead of 993")})
    done = site.command("domain", "dns", DOMAIN, "--check", check=False)
    for text in ("Merge them into one record", "v=spf1 -all", values["spf"]):
        assert text in done.stdout
    assert done.returncode == 1 and "missing or wrong" in done.stderr

    with published(internet, zone):
        internet.set(DOMAIN, "TXT", txt("v=spf1 ip4:198.51.100.0/24 -all"))
        internet.set(values["selector"], "TXT", txt(values["dkim"][:255]))
        internet.set(f"mta-sts.{DOMAIN}", "CNAME", "ns")
    assert_faults(site, 1, {"spf": ("wrong", f"Add ip4:{node.public}"), "dkim": ("wrong", "cut short"),
                            "mta-sts-host": ("wrong", "is unreachable")})


@needs("curl")
def test_the_policy_is_fetched_as_a_sender_would(internet, site, zone):
    name = f"mta-sts.{DOMAIN}"
    internet.zone(DOMAIN, zone)
    policy = internet.run("curl", "-sS", f"https://{name}{POLICY_PATH}").stdout
    with internet.batch():
        internet.set(name, "CNAME")
        web = internet.web(name)
    for page, text in [((301, {"Location": "/"}, ""), "HTTP status 301"), (policy.replace("testing", "none"), "differs")]:
        web.pages[POLICY_PATH] = page
        assert_faults(site, 1, {"mta-sts-host": ("wrong", text)})
    web.pages[POLICY_PATH] = policy
    assert check(site) == (0, {})
    web.tls = internet.ca.issue(name, expired=True).context()
    assert_faults(site, 1, {"mta-sts-host": ("wrong", "no valid certificate")})
    internet.set(name, "A", "127.0.0.1")
    assert_faults(site, 1, {"mta-sts-host": ("wrong", "is not a public address")})


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_reverse_dns_is_checked(internet, site, zone):
    node, reverse = site.nodes[0], "1.2.0.192.in-addr.arpa"
    with published(internet, zone):
        internet.set("other.provider.test", "A", node.public)
        internet.set(reverse, "PTR")
    assert_faults(site, 1, {node.hostname: ("missing", f"{node.public} has no reverse DNS")})
    internet.set(reverse, "PTR", "ns")
    assert_faults(site, 1, {node.hostname: ("wrong", "does not resolve to that address")})
    internet.set(reverse, "PTR", "other.provider.test")
    assert_faults(site, 0, {node.hostname: ("warning", "differs from the name in EHLO")})
    internet.host(node.hostname, node.public)


def test_a_dns_failure_is_not_an_absence(internet, site, zone):
    internet.zone(DOMAIN, zone, "bogus")
    status, faults = check(site)
    assert status == 75 and len(faults) == 10
    assert all(text.startswith("unknown") and "SERVFAIL" in text for text in faults.values()), faults


@pytest.mark.tier("default", "any_driver")
def test_only_those_who_manage_a_domain_see_its_records(site):
    tenant = Tenant(site)
    for method, path in (("GET", "dns"), ("POST", "dns/check")):
        assert call(site, tenant.admin, method, f"/domains/{tenant.name}/{path}")[0] == 200
        assert call(site, tenant.admin, method, f"/domains/{DOMAIN}/{path}")[0] in (403, 404)
        assert call(site, tenant.ann, method, f"/domains/{tenant.name}/{path}")[0] in (403, 404)
        assert local(site, method, f"/api/v1/domains/absent.test/{path}")[0] == 404


def test_a_domain_alias_has_its_own_records_in_ascii(internet, site):
    site.command("domain", "alias", "add", DOMAIN, "bücher.test")
    zone = site.command("domain", "dns", "bücher.test", "--zone").stdout
    assert zone.isascii() and DOMAIN not in zone
    internet.zone("xn--bcher-kva.test", zone)
    status, faults = check(site, "bücher.test")
    assert list(faults) == ["mta-sts-host"] and "estafette certificate request" in faults["mta-sts-host"], faults


def test_a_pending_dkim_key_is_optional_and_is_activated_by_the_check(internet, site):
    name = Tenant(site).name

    def keys(*options):
        records = json.loads(site.command("domain", "dns", name, "--json", *options, check=False).stdout)["records"]
        return [record["required"] for record in records if record["purpose"] == "dkim"]

    assert keys() == [True]
    site.command("domain", "dkim", "rotate", name)
    assert keys("--check") == [True, False]
    internet.zone(name, site.command("domain", "dns", name, "--zone").stdout)
    assert keys("--check") == [False, True]


def test_spf_follows_pools_and_relay_hosts(internet):
    node = internet.server("""
[shaping]
forward_pool = "forward"
pools = [{name = "own", ipv4 = "192.0.2.20", ipv6 = "2001:db8::20", ehlo = "own.pools.test"},
         {name = "forward", ipv4 = "192.0.2.21", ehlo = "forward.pools.test"}]
""", count=1, hostname="mail.pools.test", public="192.0.2.19", accounts=1)

    def spf():
        return json.loads(node.command("domain", "dns", node.domain, "--json").stdout)["records"][1]["values"][0]

    assert spf() == "v=spf1 ip4:192.0.2.21 a:mail.pools.test ~all"
    with internet.batch():
        internet.zone(node.domain, node.command("domain", "dns", node.domain, "--zone").stdout)
        internet.host("own.pools.test", "192.0.2.20")
        internet.host("forward.pools.test", "192.0.2.21")
    node.command("domain", "sending", node.domain, "--pool", "own")
    assert spf() == "v=spf1 ip4:192.0.2.20 ip4:192.0.2.21 ip6:2001:db8::20 ~all"
    faults = check(node, node.domain)[1]
    assert "Add ip4:192.0.2.20 ip6:2001:db8::20 after" in faults["spf"] and "forward.pools.test" not in faults
    assert "2001:db8::20 has no reverse DNS" in faults["own.pools.test"]

    node.stop()
    node.configure('[relay]\nhost = "relay.test:25"\n[public]\nspf_include = "_spf.relay.test"')
    node.start()
    assert spf() == "v=spf1 include:_spf.relay.test ~all"
    faults = check(node, node.domain)[1]
    assert "Add include:_spf.relay.test" in faults["spf"] and "own.pools.test" not in faults
