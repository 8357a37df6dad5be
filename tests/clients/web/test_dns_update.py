"""Tests the publication of records by RFC 2136, against BIND, Knot and PowerDNS."""

import itertools
import json
import time

import pytest

from clock import Clock
from conftest import needs
from internet import txt
from mail import wait_for
from name_servers import Bind, Knot, PowerDns, new_secret
from pebble import Pebble, certificates
from signatures import keys
from tenants import console
from test_acme import create_domain, served, wait_valid
from test_dkim_rotation import selector_in_use, states

pytestmark = pytest.mark.tier("full", "three_nodes", "any_driver")
with_each_server = pytest.mark.parametrize("kind", [
    pytest.param(Bind, marks=needs("named"), id="bind"),
    pytest.param(Knot, marks=needs("knotd"), id="knot"),
    pytest.param(PowerDns, marks=needs("pdns_server", "pdnsutil"), id="powerdns"),
])

HOST = "mx.provider.test"
FOREIGN_MX = "5 mx.elsewhere.test."
FREQUENT_CHECKS = 'check_interval = "1s"\n[dkim]\ncheck_interval = "1s"\n'
# The job that publishes records runs once in a second.
JOB_SECONDS = 3
NUMBERS = itertools.count(1)


@pytest.fixture
def name():
    return f"name{next(NUMBERS)}.test"


@pytest.fixture
def start(internet):
    """Starts a server that ends with the test."""
    made = []

    def make(config="", **options):
        options = {"ports": {}, "accounts": 1} | options
        made.append(internet.server(f'{config}\n[public]\nhostname = "{HOST}"\n', **options))
        return made[-1]

    yield make
    for server in made:
        server.stop()


@pytest.fixture(scope="module")
def receiver(internet):
    return internet.mail_domain("far.test")


def publish(server, name, *options, status=0):
    """Runs `domain dns --publish`, and returns the result for each record."""
    done = server.command("domain", "dns", name, "--publish", *options, "--json", check=False)
    assert done.returncode == status, done.stdout + done.stderr
    return json.loads(done.stdout)["records"]


def changes(results):
    """Returns the state of each purpose whose records the zone did not have already."""
    return {one["purpose"]: one["state"] for one in results if one["state"] != "unchanged"}


def needed(server, name):
    """Returns the records that a domain needs, in the form of `NameServer.content`."""
    records = console(server, "GET", f"/domains/{name}/dns")["records"]
    return {(one["name"], one["type"]): sorted(one["values"]) for one in records if one["type"] != "TLSA"}


def await_job(primary, name):
    """Waits until the job has published a domain, and has nothing more to do for it."""
    wait_for(lambda: primary.get(f"_caldavs._tcp.{name}", "SRV"), f"the publication of {name}")
    time.sleep(JOB_SECONDS)


def key_states(server, name):
    return states(keys(server, "list", name))


@with_each_server
def test_records_are_published_and_a_second_run_changes_nothing(internet, start, name, kind):
    primary = kind(internet, {name: ""})
    server = start(primary.settings)
    create_domain(server, name)
    # The job is publishing the new domain at the same time.
    assert set(changes(publish(server, name)).values()) <= {"published"}
    records = needed(server, name)
    assert primary.content(name) == records and records[name, "MX"] == [f"10 {HOST}."]
    assert [key["published"] for key in keys(server, "check", name)] == [True]
    assert console(server, "GET", f"/domains/{name}/dns")["published"]

    serial = primary.serial(name)
    await_job(primary, name)
    assert changes(publish(server, name)) == {} and primary.serial(name) == serial

    primary.set(f"_dmarc.{name}", "TXT")
    assert changes(publish(server, name, "--dry-run")) == {"dmarc": "published"}
    assert primary.get(f"_dmarc.{name}", "TXT") == []
    assert changes(publish(server, name)) == {"dmarc": "published"} and primary.content(name) == records

    # The server's own records follow its settings without a confirmation.
    server.command("config", "set", "public.mx", "one.provider.test,two.provider.test")
    wait_for(lambda: primary.get(name, "MX") == ["10 one.provider.test.", "10 two.provider.test."], "the new MX records")


@with_each_server
def test_the_records_of_others_are_replaced_only_after_a_confirmation(internet, start, name, kind):
    token, spf = "verification=" + "x" * 300, "v=spf1 include:elsewhere.test -all"
    primary = kind(internet, {name: f"""
        @ MX {FOREIGN_MX}
        @ TXT {txt(token)}
        @ TXT {txt(spf)}
        autoconfig A 198.51.100.200
        _dmarc CNAME dmarc.elsewhere.test.
        * CNAME www.elsewhere.test.
    """})
    foreign = primary.content(name)
    server = start(primary.settings)
    create_domain(server, name)
    await_job(primary, name)
    results = publish(server, name, status=1)
    assert changes(results) == dict.fromkeys(["mx", "spf", "dmarc", "autoconfig"], "conflict"), "a wildcard is no conflict"
    assert [one["found"] for one in results if one["purpose"] == "mx"] == [[f"MX {FOREIGN_MX}"]]
    assert "--replace" in server.command("domain", "dns", name, "--publish", check=False).stderr
    assert changes(publish(server, name, "--replace", "mx", "--dry-run", status=1))["mx"] == "published"
    assert foreign.items() <= primary.content(name).items()

    publish(server, name, "--replace", "mx", status=1)
    assert primary.get(name, "MX") == [f"10 {HOST}."] and primary.get(name, "TXT") == sorted([token, spf])
    publish(server, name, "--replace", "spf,dmarc,autoconfig")
    records = needed(server, name)
    kept = {(name, "TXT"): sorted([token, *records[name, "TXT"]]), (f"*.{name}", "CNAME"): ["www.elsewhere.test."]}
    assert primary.content(name) == records | kept

    # A confirmation holds only once.
    primary.set(name, "MX", FOREIGN_MX)
    assert changes(publish(server, name, status=1)) == {"mx": "conflict"}


@with_each_server
def test_a_wrong_key_is_reported_and_can_be_corrected_without_a_restart(internet, start, name, kind):
    primary = kind(internet, {name: ""})
    server = start()
    create_domain(server, name)
    done = server.command("domain", "dns", name, "--publish", check=False)
    assert done.returncode != 0 and "dns_update.server is not set" in done.stderr

    wrong = new_secret()
    server.command("config", "set", f"dns_update.server={primary.address}:53", "dns_update.key_name=estafette",
                   f"dns_update.key={wrong}")
    for command in (["domain", "dns", name, "--publish"], ["config", "test", "dns-update"],
                    ["config", "test", "dns-update", "dns_update.key_name=unknown", f"dns_update.key={primary.secret}"]):
        done = server.command(*command, check=False)
        said = done.stdout + done.stderr
        assert done.returncode != 0 and "does not accept the TSIG key" in said and wrong not in said, said
    assert "read back" in server.command("config", "test", "dns-update", f"dns_update.key={primary.secret}").stdout
    assert primary.content(name) == {}

    server.command("config", "set", "dns_update.key", "-", input=primary.secret)
    wait_for(lambda: primary.content(name) == needed(server, name), "the publication")
    assert primary.secret not in server.command("config", "show", "dns_update").stdout + server.log()


@needs("named")
def test_nothing_is_written_for_a_claim(internet, start, name):
    proven, delegation = f"proven-{name}", f"keys-{name}"
    primary = Bind(internet, {name: "", proven: "", delegation: ""})
    server = start(f'{primary.settings}delegation_name = "{delegation}"\n{FREQUENT_CHECKS}')
    # The second claim lies within the zone of a proven domain.
    claims = [name, f"shop.{proven}"]
    for claim in claims:
        server.command("domain", "create", claim, "--plan", "large", "--require-proof")
        for options in ([], ["--replace", "mx"]):
            done = server.command("domain", "dns", claim, "--publish", *options, check=False)
            assert done.returncode != 0 and "until its owner has proven the name" in done.stderr
    create_domain(server, proven)
    await_job(primary, proven)
    written = [owner for zone in primary.zones for owner, _ in primary.content(zone)]
    assert primary.serial(name) == 1
    assert not [owner for owner in written if f".{name}." in f".{owner}." or f"shop.{proven}" in owner]
    assert console(server, "POST", f"/domains/{name}/proof/check")["domain"]["proof"]["method"] is None

    [proof] = console(server, "GET", f"/domains/{name}")["domain"]["proof"]["records"]
    primary.set(proof["name"], "TXT", txt(proof["value"]))
    assert console(server, "POST", f"/domains/{name}/proof/check")["domain"]["proof"]["method"]
    wait_for(lambda: primary.get(f"_dmarc.{name}", "TXT"), "the publication after the proof")
    assert proof["value"] in primary.get(proof["name"], "TXT")


@with_each_server
@needs("pebble")
def test_dns_01_yields_a_certificate_and_removes_its_record(internet, start, name, kind):
    pebble = Pebble(internet)
    host, delegated = f"mail.{name}", f"imap.{name}"
    primary = kind(internet, {name: """
        mail A 192.0.2.1
        imap A 192.0.2.1
        _acme-challenge.mail TXT "of another client"
        _acme-challenge.imap CNAME challenges
    """})
    before = primary.content(name)
    acme = f'{pebble.settings}challenge = "dns-01"\ndomains = false\nnames = ["{host}", "{delegated}"]\n'
    # Nothing listens on the ports 80 and 443.
    node = start(primary.settings + acme, count=1, ports={"imaps": 993})
    wait_valid(node, host, delegated)
    for each in (host, delegated):
        served(node, each, pebble.tls(), 993)
    assert primary.serial(name) > 1 and primary.content(name) == before


@with_each_server
@needs("pebble")
def test_a_name_in_a_zone_that_the_key_may_not_update_uses_tls_alpn_01(internet, start, name, kind):
    pebble = Pebble(internet)
    primary = kind(internet, {name: f"autoconfig CNAME {HOST}."}, read_only=[name])
    node = start(primary.settings + pebble.settings + 'challenge = "dns-01"\n', count=1, hostname=HOST, names=[],
                 ports={"https": 443})
    create_domain(node, name)
    wait_valid(node, f"autoconfig.{name}")


@needs("knotd")
def test_a_new_dkim_key_is_published_and_signs_only_once_the_resolver_has_it(internet, start, receiver):
    server = start('[dkim]\ncheck_interval = "1s"\n')
    name = server.domain
    primary = Knot(internet, {name: ""})
    server.command("config", "set", f"dns_update.server={primary.address}:53", "dns_update.key_name=estafette",
                   f"dns_update.key={primary.secret}")
    await_job(primary, name)
    internet.control(f"local_zone next._domainkey.{name} always_nxdomain")
    old, new = keys(server, "rotate", name, "--selector", "next")
    wait_for(lambda: primary.get(new["record_name"], "TXT") == [new["record_value"]], "the publication of the key")
    time.sleep(JOB_SECONDS)
    assert key_states(server, name) == ["active", "pending"]
    assert selector_in_use(internet, server, receiver) == old["selector"]

    internet.control(f"local_zone_remove next._domainkey.{name}")
    wait_for(lambda: key_states(server, name) == ["retired", "active"], "the activation")
    assert selector_in_use(internet, server, receiver) == "next"
    assert primary.get(old["record_name"], "TXT") == [old["record_value"]], "mail with the old signature is in transit"
    keys(server, "remove", name, old["selector"])
    wait_for(lambda: not primary.get(old["record_name"], "TXT"), "the removal of the old record")
    internet.control(f"stub_remove +i {name}")


@needs("gcc", "knotd")
def test_dkim_keys_are_rotated_on_a_schedule(internet, start, name, tmp_path):
    # A TSIG signature holds only if the name server has the same time.
    clock = Clock(tmp_path)
    primary = Knot(internet, {name: ""}, environment=clock.environment)
    server = start(f'{primary.settings}rotate_dkim_after = "14d"\n{FREQUENT_CHECKS}', environment=clock.environment)
    create_domain(server, name)
    await_job(primary, name)
    clock.advance(13)
    time.sleep(JOB_SECONDS)
    assert key_states(server, name) == ["active"]

    clock.advance(15)
    wait_for(lambda: key_states(server, name) == ["retired", "active"], "the rotation")
    old, new = keys(server, "list", name)
    assert all(primary.get(key["record_name"], "TXT") == [key["record_value"]] for key in (old, new))
    clock.advance(23)
    wait_for(lambda: key_states(server, name) == ["active"], "the removal of the old key")
    wait_for(lambda: not primary.get(old["record_name"], "TXT"), "the removal of its record")
    assert primary.get(new["record_name"], "TXT") == [new["record_value"]]


@needs("gcc", "knotd")
def test_a_zone_elsewhere_delegates_dkim_once(internet, start, name, receiver, tmp_path):
    # The verifier rejects a signature from the future, so the test begins in the past.
    clock = Clock(tmp_path)
    clock.ahead(-15)
    primary = Knot(internet, {name: ""}, environment=clock.environment)
    config = f'{primary.settings}delegation_name = "dkim.{name}"\nrotate_dkim_after = "14d"\n{FREQUENT_CHECKS}'
    server = start(config, environment=clock.environment)
    domain = server.domain
    wait_for(lambda: primary.get(f"rsa-a.{domain}.dkim.{name}", "TXT"), "the publication of the first key")
    aliases = {owner: values for (owner, _), values in needed(server, domain).items() if "._domainkey." in owner}
    assert aliases == {f"{one}._domainkey.{domain}": [f"{one}.{domain}.dkim.{name}."] for one in ("rsa-a", "rsa-b")}

    clock.advance(0)
    time.sleep(JOB_SECONDS)
    assert key_states(server, domain) == ["active"], "without the CNAME records, nobody would find a new key"
    internet.zone(domain, server.command("domain", "dns", domain, "--zone").stdout, state="unsigned")
    wait_for(lambda: key_states(server, domain) == ["retired", "active"], "the rotation")
    assert selector_in_use(internet, server, receiver) == "rsa-b"

    # The next key takes the first selector again.
    clock.advance(15)
    wait_for(lambda: [(key["selector"], key["state"]) for key in keys(server, "list", domain)]
             == [("rsa-b", "retired"), ("rsa-a", "active")], "the second rotation")
    assert [key["published"] for key in keys(server, "check", domain)] == [True, True]


@with_each_server
def test_a_zone_that_the_key_may_not_update_still_gets_its_delegated_key(internet, start, name, kind):
    delegation = f"keys-{name}"
    primary = kind(internet, {name: "", delegation: ""}, read_only=[name])
    server = start(f'{primary.settings}delegation_name = "{delegation}"\n')
    create_domain(server, name)
    publish(server, name, status=1)
    [key] = keys(server, "list", name)
    assert primary.get(f"rsa-a.{name}.{delegation}", "TXT") == [key["record_value"]] and primary.content(name) == {}


@needs("named", "pebble")
def test_one_setting_gives_every_domain_its_host_names(internet, start, name):
    ports = {"imap": 993, "pop": 995, "smtp": 465, "webmail": 443}
    later = f"later-{name}"
    pebble, primary = Pebble(internet), Bind(internet, {name: "", later: ""})
    node = start(primary.settings + pebble.settings + 'challenge = "dns-01"\n', count=1, hostname=HOST, names=[],
                 ports={"imaps": 993, "pop3s": 995, "submissions": 465, "https": 443})

    def targets(domain):
        return [target for label in ports for target in primary.get(f"{label}.{domain}", "CNAME")]

    create_domain(node, name)
    await_job(primary, name)
    assert targets(name) == []
    node.command("config", "set", "public.domain_host_names", "true")
    create_domain(node, later)
    for domain in (name, later):
        wait_for(lambda: targets(domain) == [f"{HOST}."] * len(ports), f"the names of {domain}")

    hosts = [f"{label}.{name}" for label in ports]
    node.command("certificate", "request", name, "--wait")
    wait_for(lambda: console(node, "GET", f"/domains/{name}")["domain"]["working_hosts"] == hosts, "the check of the names")
    for host, port in zip(hosts, ports.values()):
        assert certificates(node)[host]["state"] == "valid" and served(node, host, pebble.tls(), port)
    servers = console(node, "GET", f"/accounts/admin@{name}/client-settings")["servers"]
    assert [one["host"] for one in servers[:3]] == hosts[:3]

    node.command("config", "unset", "public.domain_host_names")
    wait_for(lambda: targets(name) + targets(later) == [], "the removal of the names")


@with_each_server
def test_only_the_purge_of_a_domain_removes_its_records_and_no_others(internet, start, name, kind):
    primary = kind(internet, {name: '@ TXT "verification=1"\nwww A 198.51.100.200'})
    foreign = primary.content(name)
    server = start(primary.settings)
    create_domain(server, name)
    await_job(primary, name)
    primary.set(name, "MX", FOREIGN_MX)
    published = primary.content(name)

    server.command("domain", "delete", name, "--confirm", name)
    time.sleep(JOB_SECONDS)
    assert primary.content(name) == published, "the deletion can still be undone"
    server.command("deleted", "purge", "domain", name, "--yes")
    wait_for(lambda: primary.content(name) == foreign | {(name, "MX"): [FOREIGN_MX]}, "the removal of the records")
