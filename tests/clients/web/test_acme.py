"""Tests certificates by ACME against Pebble, on one node and on three."""

import base64
import http.client
import json
import smtplib
import socket
import ssl
import sys
import time

import pytest
from cryptography import x509

import api
import store_files
from conftest import needs
from internet import txt
from mail import wait_for
from nodes import Node
from pebble import LABELS, Pebble, certificates, point

pytestmark = [pytest.mark.tier("full", "cluster"), needs("pebble")]
PORTS = {"smtp": 25, "https": 443, "imaps": 993}
HOST = "mail.provider.test"
ISSUE_SECONDS_MAX = 90
READ_POLICY = """
import asyncio, json, sys
from postfix_mta_sts_resolver.resolver import STSResolver
async def main():
    result, policy = await STSResolver(loop=asyncio.get_running_loop()).resolve(sys.argv[1])
    print(json.dumps([result.name, policy]))
asyncio.run(main())
"""


@pytest.fixture(scope="module")
def pebble(internet):
    return Pebble(internet, reuse=100)


@pytest.fixture(scope="module")
def node(internet, pebble):
    made = internet.server(pebble.settings + 'contact = "operator@provider.test"\n', count=1, ports=PORTS)
    wait_valid(made, HOST)
    return made


def wait_valid(server, *names):
    def are_valid():
        listed = certificates(server)
        assert not [entry for entry in listed.values() if entry["id"] in names and entry["state"] == "failed"]
        return all(listed.get(name, {}).get("state") == "valid" for name in names) or time.sleep(0.3)

    wait_for(are_valid, f"the issuance for {names}", ISSUE_SECONDS_MAX)


def unverified():
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context


def served(node, name, context, port=443):
    """Returns the certificate that a node presents for a name, which `context` has verified."""
    if port == 25:
        with smtplib.SMTP(node.public, port, timeout=30) as client:
            client._host = name
            client.starttls(context=context)
            return x509.load_der_x509_certificate(client.sock.getpeercert(True))
    with context.wrap_socket(socket.create_connection((node.public, port), 30), server_hostname=name) as stream:
        return x509.load_der_x509_certificate(stream.getpeercert(True))


def create_domain(server, name):
    created = json.loads(server.command("domain", "create", name, "--plan", "large", "--json").stdout)
    return created["administrator"]["username"], created["administrator"]["password"]


def test_every_listener_serves_the_certificate_and_a_restart_keeps_it(node, pebble):
    first = served(node, HOST, pebble.tls())
    assert [served(node, HOST, pebble.tls(), port) for port in (25, 993)] == [first, first]
    assert served(node, None, unverified(), 993) == first, "the default for clients without SNI"
    listed = certificates(node)[HOST]
    lifetime = first.not_valid_after_utc - first.not_valid_before_utc
    assert listed["expires_ms"] == first.not_valid_after_utc.timestamp() * 1000
    assert listed["renews_ms"] / 1000 == pytest.approx((first.not_valid_after_utc - lifetime / 3).timestamp(), abs=1)
    assert (listed["source"], listed["error"]) == ("acme", None) and "Pebble" in listed["issuer"]
    gauge = 'estafette_stored_certificate_expiry_timestamp_seconds{kind="server"}'
    wait_for(lambda: api.metrics(node)[gauge] * 1000 == listed["expires_ms"], "the metric")

    orders = pebble.orders
    node.stop()
    found = store_files.find(node.data, [HOST.encode(), b"PRIVATE KEY", b"key_pkcs8"])
    assert list(found) == [HOST.encode()], "the keys are sealed"
    node.start()
    assert served(node, HOST, pebble.tls()) == first
    node.command("certificate", "request", HOST, "--wait")
    assert pebble.orders == orders, "a certificate that is not due is not ordered again"

    # Pebble reuses the validation this time.
    node.command("certificate", "renew", HOST, "--wait")
    second = served(node, HOST, pebble.tls(), 25)
    assert second.serial_number != first.serial_number and second.public_key() == first.public_key()
    assert node.whole_log().count("ACME account registered") == 1
    assert "PRIVATE KEY" not in node.whole_log() + node.command("audit", "--json").stdout


def test_a_domain_has_no_names_to_certify_without_port_443(tmp_path):
    acme = '[acme]\nenabled = true\ndirectory = "https://127.0.0.1:1/"\nnames = ["mail.provider.test"]\n'
    node = Node(tmp_path, config=acme + "[public]\nhttps_port = 8443\n", accounts=1).start()
    try:
        assert "mta-sts." not in node.command("certificate", "list").stdout
    finally:
        node.stop()


def test_the_names_of_a_domain_are_ordered_once_they_point_here(internet, node, pebble):
    login, orders = create_domain(node, "live.test"), pebble.orders
    internet.set("autodiscover.live.test", "A", "198.51.100.200")
    failed = node.command("certificate", "request", "live.test", "--wait", check=False)
    assert failed.returncode == 1
    assert "mta-sts.live.test has no address in DNS" in failed.stdout
    assert "autodiscover.live.test points at 198.51.100.200" in failed.stdout
    assert pebble.orders == orders

    point(internet, "live.test", HOST, ["mta-sts", "autoconfig"])
    path = "/api/v1/certificate-requests"
    for forbidden in ({"name": HOST}, {"name": node.domain}, {"name": "live.test", "renew": True}):
        assert api.network(node, login, "POST", path, forbidden)[0] == 403
    assert api.network(node, login, "POST", path, {"name": "live.test"})[0] == 202
    wait_valid(node, "mta-sts.live.test", "autoconfig.live.test")
    _, page = api.network(node, login, "GET", "/api/v1/certificates?domain=live.test")
    assert [entry["state"] for entry in page["items"]] == ["valid", "waiting-for-dns", "valid"]
    assert api.metrics(node)["estafette_acme_failing_names"] == 0, "a name that points elsewhere is no fault"

    node.command("domain", "sending", "live.test", "--mta-sts", "enforce")
    internet.set("_mta-sts.live.test", "TXT", txt("v=STSv1; id=1"))
    read = internet.run("env", f"SSL_CERT_FILE={pebble.root}", sys.executable, "-c", READ_POLICY, "live.test")
    policy = {"version": "STSv1", "mode": "enforce", "mx": [HOST], "max_age": 604800}
    assert json.loads(read.stdout or "null") == ["VALID", ["1", policy]], read.stderr


@needs("posttls-finger")
def test_tlsa_records_survive_renewals_and_a_rollover(internet, node, pebble):
    login, owner = create_domain(node, "pinned.test"), f"_25._tcp.{HOST}"
    zone = node.command("domain", "dns", "pinned.test", "--zone").stdout
    assert f"; {owner}. 3600 IN TLSA 3 1 1 " in zone, "the record belongs to another zone"
    internet.zone("pinned.test", zone)
    (internet.folder / "main.cf").touch()

    def checked():
        done = node.command("domain", "dns", "pinned.test", "--check", "--json", check=False)
        [record] = [record for record in json.loads(done.stdout)["records"] if record["type"] == "TLSA"]
        return record["values"], [(problem["status"], problem["code"]) for problem in record["check"]["problems"]]

    def postfix_verifies():
        done = internet.run("env", f"MAIL_CONFIG={internet.folder}", "posttls-finger", "-c", "-l", "dane", "pinned.test")
        return "Verified TLS connection" in done.stdout + done.stderr

    (first, second), problems = checked()
    assert problems == [("ok", "tlsa-unused")]
    internet.set(owner, "TLSA", first, second)
    node.command("certificate", "renew", HOST, "--wait")
    assert checked() == ([first, second], []) and postfix_verifies()

    assert api.network(node, login, "POST", "/api/v1/certificate-requests", {"name": "pinned.test", "rollover": True})[0] == 403
    node.command("certificate", "rollover", HOST, "--wait")
    (current, third), problems = checked()
    assert current == second and third not in (first, second)
    assert problems == [("warning", "tlsa-incomplete")] and postfix_verifies()
    refused = node.command("certificate", "rollover", HOST, "--wait", check=False)
    assert refused.returncode == 1 and "lack the next key" in refused.stderr

    internet.set(owner, "TLSA", first, third)
    assert checked() == ([second, third], [("wrong", "tlsa-mismatch")]) and not postfix_verifies()
    internet.set(owner, "TLSA", second, third)
    internet.set_state("pinned.test", "unsigned")
    assert checked()[1] == [("warning", "tlsa-unsigned")]


def test_failed_validations_are_explained_and_back_off(internet, pebble):
    """Nothing listens at the address of one name, and another name has a file."""
    internet.set("dead.other.test", "A", "198.51.100.201")
    names = 'names = ["dead.other.test", "good.other.test", "mail.other.test"]\n'
    internet.set("good.other.test", "A", "192.0.2.20")
    node = internet.server(pebble.settings + names, count=1, ports=PORTS, public="192.0.2.20",
                           hostname="mail.other.test", names=[])
    wait_valid(node, "good.other.test")
    served(node, "good.other.test", pebble.tls())
    served(node, "mail.other.test", node.tls())
    dead = wait_for(lambda: (entry := certificates(node)["dead.other.test"])["error"] and entry, "the failure")
    assert dead["state"] == "failed" and "Failed to connect to 198.51.100.201:443" in dead["error"], dead
    assert dead["renews_ms"] - dead["error_ms"] == 5 * 60_000
    assert "mail.other.test" not in certificates(node)
    wait_for(lambda: api.metrics(node)["estafette_acme_failing_names"] == 1, "the metric")
    orders = pebble.orders
    for _ in range(4):
        assert node.command("certificate", "request", "dead.other.test", "--wait", check=False).returncode == 1
    assert pebble.orders == orders + 2, "after three failures, a request has to wait too"
    node.stop()


def test_http_01_with_an_account_binding_and_automatic_renewal(internet, tmp_path):
    key = base64.urlsafe_b64encode(bytes(range(200, 232))).decode().rstrip("=")
    (tmp_path / "binding").write_text(key + "\n")
    pebble = Pebble(internet, certificateValidityPeriod=6, externalAccountBindingRequired=True,
                    externalAccountMACKeys={"customer": key})
    settings = f'challenge = "http-01"\neab_key_id = "customer"\neab_key_file = "{tmp_path}/binding"\n'
    name = "mail.short.test"
    node = internet.server(pebble.settings + settings, count=1, ports={"http_public": 80, "imaps": 993},
                           public="192.0.2.30", hostname=name)
    serials = set()

    def collect(count):
        certificate = served(node, name, unverified(), 993)
        if "Pebble" in certificate.issuer.rfc4514_string():
            serials.add(certificate.serial_number)
        return len(serials) >= count or time.sleep(0.2)

    wait_for(lambda: collect(2), "the renewal", ISSUE_SECONDS_MAX)
    assert pebble.count("Attempting to validate w/ HTTP") >= 2
    connection = http.client.HTTPConnection(node.public, timeout=30)
    connection.request("GET", "/.well-known/acme-challenge/unknown", headers={"host": name})
    assert connection.getresponse().status == 404
    node.stop()


def test_an_account_that_the_ca_has_lost_is_replaced(node, pebble):
    pebble.stop()
    failed = node.command("certificate", "renew", HOST, "--wait", check=False)
    assert failed.returncode == 1 and "no valid response from the CA" in failed.stdout
    served(node, HOST, pebble.tls())
    pebble.start()
    node.command("certificate", "renew", HOST, "--wait")
    served(node, HOST, pebble.tls())
    assert certificates(node)[HOST]["error"] is None


def test_three_nodes_share_certificates_and_another_node_takes_over(internet, pebble):
    shared, orders = "mail.cluster.test", pebble.orders
    internet.set(shared, "A", "192.0.2.41", "192.0.2.42", "192.0.2.43")
    cluster = internet.server(pebble.settings + f'[public]\nhostname = "{shared}"\n', count=3, ports=PORTS,
                              public="192.0.2.41", hostname=shared, start=False)
    # The shared name can be validated only when all of its addresses answer.
    for node in cluster.nodes:
        node.configure("[acme]\nenabled = false")
    cluster.start().stop()
    for node in cluster.nodes:
        node.configure("[acme]\nenabled = true")
    cluster.start()
    names = [shared, *(node.hostname for node in cluster.nodes)]
    cluster.command("certificate", "request", shared, "--wait")
    wait_valid(cluster, *names)
    for node in cluster.nodes:
        wait_valid(node, *names)
    for name in names:
        assert len({served(node, name, pebble.tls(), port) for node in cluster.nodes for port in PORTS.values()}) == 1
    assert pebble.count("Issued certificate") >= len(names) and pebble.orders - orders <= len(names) + 1

    leader = next(group["leader"] for group in cluster.status()["groups"] if group["group"] == "control")
    dead = cluster.nodes[leader - 1]
    dead.kill()
    survivors = [node for node in cluster.nodes if node.runs]
    # Whichever survivor leads, the other one has to answer a challenge.
    point(internet, "late.test", survivors[0].hostname, LABELS[:1])
    point(internet, "late.test", survivors[1].hostname, LABELS[1:])
    wait_for(lambda: cluster.command("plan", "list", check=False).returncode == 0, "the election")
    create_domain(cluster, "late.test")
    late = [f"{label}.late.test" for label in LABELS]
    wait_valid(cluster, *late)
    pinned = served(survivors[0], survivors[0].hostname, pebble.tls()).public_key()
    cluster.command("certificate", "renew", survivors[0].hostname, "--wait")
    dead.start()
    for node in cluster.nodes:
        wait_valid(node, *late)
        assert served(node, survivors[0].hostname, pebble.tls()).public_key() == pinned
        served(node, late[0], pebble.tls())
    cluster.stop()


@pytest.mark.tier("long", "cluster")
def test_a_request_overtakes_thousands_of_waiting_names(internet, pebble):
    node = internet.server(pebble.settings, count=1, ports=PORTS, public="192.0.2.50", hostname="mail.large.test")
    for number in range(1000):
        assert api.local(node, "PUT", f"/api/v1/domains/{node.domain}/aliases/d{number}.large.test")[0] < 300
    wait_valid(node, node.hostname)
    orders = pebble.orders
    create_domain(node, "z.large.test")
    point(internet, "z.large.test", node.hostname)
    node.command("certificate", "request", "z.large.test", "--wait")
    served(node, "mta-sts.z.large.test", pebble.tls())
    states = [entry["state"] for entry in certificates(node).values()]
    assert (states.count("waiting-for-dns"), pebble.orders - orders) == (3003, 3)
    node.stop()
