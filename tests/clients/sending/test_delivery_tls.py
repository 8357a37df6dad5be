"""The TLS policies of direct delivery: DANE, MTA-STS, REQUIRETLS and opportunistic TLS.

Postfix's posttls-finger gives a second opinion on every DANE case.
"""

import gzip
import json
import socket
import ssl
import types

import pytest

import mail
from conftest import needs
from delivering import arrival, bounce, deferral, send, transcript
from internet import txt
from internet_hosts import Authority, openssl_certificate

pytestmark = pytest.mark.tier("full", "any_driver")

POLICY = "/.well-known/mta-sts.txt"
WRONG = "3 1 1 " + "00" * 32


@pytest.fixture(scope="module")
def node(internet):
    return internet.server(count=1)


@pytest.fixture(scope="module")
def stranger(internet):
    """A CA that nobody trusts."""
    return Authority(internet.folder / "stranger")


# --- DANE ---

@pytest.fixture(scope="module")
def dane(internet, stranger):
    """Maps the name of each case to its receiver. The domain is `NAME.dane.test`."""
    records, receivers = [], {}

    def case(name, certificate, tlsa, zone="{0} MX 10 mx.{0}\nmx.{0} A {1}", owner="_25._tcp.mx.{0}"):
        receivers[name] = internet.receiver(certificate)
        records.append(zone.format(name, receivers[name].address))
        records.extend(f"{owner.format(name)} TLSA {value}" for value in tlsa)

    odd = stranger.issue("other.test", expired=True, self_signed=True)
    case("ee", odd, [WRONG, odd.tlsa()])
    case("ee-sha512", odd, [odd.tlsa(3, 0, 2)])
    case("ee-wrong", internet.ca.issue("mx.ee-wrong.dane.test"), [WRONG])
    case("no-starttls", None, [odd.tlsa()])
    case("unusable", odd, [odd.tlsa(1)])
    case("unusable-plain", None, [odd.tlsa(1)])
    for name, named, expired in (("ta", "mx.ta", False), ("ta-domain", "ta-domain", False), ("ta-name", "other", False),
                                 ("ta-expired", "mx.ta-expired", True)):
        issued = stranger.issue(f"{named}.dane.test", expired=expired)
        case(name, issued, [issued.tlsa(2, 0, 1)])
    case("ta-other", internet.ca.issue("mx.ta-other.dane.test"), [issued.tlsa(2, 1, 1)])
    alias = "{0} MX 10 mx.{0}\nmx.{0} CNAME real.{0}\nreal.{0} A {1}"
    shared = "{0} MX 10 mx.{0}\nmx.{0} A {1}\n_25._tcp.mx.{0} CNAME shared.{0}"
    # Each record is found if a right one delivers and a wrong one defers.
    for suffix, value in (("", odd.tlsa()), ("-wrong", WRONG)):
        case("implicit" + suffix, odd, [value], "{0} A {1}", "_25._tcp.{0}")
        case("expanded" + suffix, odd, [value], alias, "_25._tcp.real.{0}")
        case("unexpanded" + suffix, odd, [value], alias)
        case("shared" + suffix, odd, [value], shared, "shared.{0}")
        case("wildcard" + suffix, odd, [value], owner="*._tcp.mx.{0}")
    internet.zone("dane.test", "\n".join(records))
    return receivers


@pytest.mark.needs("posttls-finger")
@pytest.mark.parametrize("name, expected", [
    *[(name, "verified") for name in ("ee", "ee-sha512", "ta", "ta-domain", "implicit", "expanded", "unexpanded",
                                      "shared", "wildcard")],
    *[(f"{name}-wrong", "no matching DANE TLSA records")
      for name in ("ee", "implicit", "expanded", "unexpanded", "shared", "wildcard")],
    ("ta-other", "no matching DANE TLSA records"),
    ("ta-name", "not valid for mx.ta-name.dane.test"),
    ("ta-expired", "certificate has expired"),
    ("no-starttls", "4.7.4 TLS is required, but was not offered"),
    ("unusable-plain", "4.7.4 TLS is required, but was not offered"),
    ("unusable", "encrypted"),
])
def test_dane(internet, node, dane, name, expected):
    to = send(node, f"{name}.dane.test")
    if expected in ("verified", "encrypted"):
        assert arrival(dane[name], to).tls
    else:
        reply = deferral(node, to)
        assert reply.startswith("454 4.7.") and expected in reply and not dane[name].messages
    (internet.folder / "main.cf").touch()
    finger = internet.run("env", f"MAIL_CONFIG={internet.folder}", "posttls-finger", "-c", "-l", "dane", f"{name}.dane.test")
    opinion = finger.stdout + finger.stderr
    assert ("Verified TLS connection" in opinion) == (expected == "verified"), opinion


def test_tlsa_records_count_only_with_dnssec(internet, node):
    with internet.batch():
        unsigned = internet.mail_domain("unsigned.test", f"_25._tcp.mx TLSA {WRONG}", "unsigned")
        signed = internet.mail_domain("hoster.test", f"_25._tcp.mx TLSA {WRONG}")
        internet.zone("insecure-mx.test", "@ MX 10 mx.hoster.test.", "unsigned")
        internet.zone("alias.test", f"@ MX 10 mx\nmx CNAME mx.unsigned.test.\n_25._tcp.mx TLSA {WRONG}")
    arrival(unsigned, send(node, "unsigned.test"))
    arrival(signed, send(node, "insecure-mx.test"))
    # The connection that is now cached was opened without DANE.
    for domain in ("hoster.test", "alias.test"):
        assert "no matching DANE TLSA records" in deferral(node, send(node, domain))


def test_a_failed_tlsa_lookup_skips_the_host(internet, node):
    backup = internet.receiver()
    with internet.batch():
        first = internet.mail_domain("tlsa-fails.test", f"two MX 10 mx\ntwo MX 20 backup\nbackup A {backup.address}")
        internet.zone("_tcp.mx.tlsa-fails.test", state="bogus")
    assert "4.7.5 TLSA lookup error" in deferral(node, send(node, "tlsa-fails.test"))
    arrival(backup, send(node, "two.tlsa-fails.test"))
    assert first.connections == 0


def test_dane_overrides_mta_sts(internet, node):
    own = internet.ca.issue("other.test", self_signed=True)
    with internet.batch():
        good = internet.mail_domain("dane-good.test", f"_25._tcp.mx TLSA {own.tlsa()}", certificate=own)
        internet.mail_domain("dane-bad.test", f"_25._tcp.mx TLSA {WRONG}")
        internet.mta_sts("dane-good.test", mx=["elsewhere.test"])
        internet.mta_sts("dane-bad.test")
    arrival(good, send(node, "dane-good.test"))
    assert "(DANE)" in deferral(node, send(node, "dane-bad.test"))


# --- MTA-STS ---

STS = {
    "valid": None, "wildcard": None, "testing": None, "none": None,
    "unlisted": "is not listed in the MTA-STS policy",
    "deep": "is not listed in the MTA-STS policy",
    "name": "not valid for mx.name.test",
    "expired": "certificate has expired",
    "untrusted": "untrusted issuer",
    "plain": "TLS is required, but was not offered",
}


@pytest.fixture(scope="module")
def sts(internet, stranger):
    certificates = {"name": internet.ca.issue("name.test"), "expired": internet.ca.issue("mx.expired.test", expired=True),
                    "untrusted": stranger.issue("mx.untrusted.test"), "plain": None, "none": None,
                    "testing": stranger.issue("other.test")}
    policies = {"wildcard": {"mx": ["*.wildcard.test"]}, "deep": {"mx": ["*.test"]}, "unlisted": {"mx": ["other.test"]},
                "testing": {"mode": "testing", "mx": ["other.test"]}, "none": {"mode": "none"}}
    receivers = {}
    with internet.batch():
        for name in STS:
            receivers[name] = internet.mail_domain(f"{name}.test", "", "unsigned", certificates.get(name, "valid"))
            internet.mta_sts(f"{name}.test", **policies.get(name, {}))
    return receivers


@pytest.mark.parametrize("name", STS)
def test_mta_sts(node, sts, name):
    to = send(node, f"{name}.test")
    if STS[name] is None:
        assert arrival(sts[name], to).tls == (name != "none")
    else:
        assert STS[name] in deferral(node, to) and not sts[name].messages
        # The sender can waive the policy, but the connection for that is not reused for other mail.
        arrival(sts[name], send(node, f"{name}.test", "TLS-Required: No\r\n"))
        assert STS[name] in deferral(node, send(node, f"{name}.test"))


def test_a_policy_that_cannot_be_fetched_does_not_apply(internet, node, stranger):
    strict = "version: STSv1\nmode: enforce\nmx: other.test\nmax_age: 86400\n"
    pages = {"redirect": (301, {"Location": "/moved"}, ""), "html": (200, {"Content-Type": "text/html"}, strict),
             "huge": strict + "x: y\n" * 20000, "malformed": strict.replace("STSv1", "1"), "forged": strict,
             "internal": strict, "control": strict}
    sites = {}
    with internet.batch():
        for name, page in pages.items():
            certificate = stranger.issue("mta-sts.forged.test") if name == "forged" else None
            sites[name] = types.SimpleNamespace(receiver=internet.mail_domain(f"{name}.test", state="unsigned"),
                                                web=internet.mta_sts(f"{name}.test", certificate=certificate))
            sites[name].web.pages |= {POLICY: page, "/moved": strict}
        internet.set("mta-sts.internal.test", "A", "127.0.0.1")
    assert "not listed" in deferral(node, send(node, "control.test"))
    for name in pages.keys() - {"control"}:
        for _ in range(2):
            arrival(sites[name].receiver, send(node, f"{name}.test"))
        assert len(sites[name].web.requests) == (name not in ("forged", "internal")), "a failed fetch is not repeated"
    sites["internal"].receiver.replies["RCPT"] = "451 4.3.0 Later"
    assert "egress.allow_networks" in transcript(node, send(node, "internal.test"))


def test_a_cached_policy_outlives_dns_https_and_a_restart(internet, node):
    def is_enforced():
        return "not listed" in deferral(node, send(node, "cached.test"))

    with internet.batch():
        receiver = internet.mail_domain("cached.test")
        web = internet.mta_sts("cached.test", mx=["other.test"])
    assert is_enforced() and is_enforced() and len(web.requests) == 1
    del web.pages[POLICY]
    internet.set("_mta-sts.cached.test", "TXT", txt("v=STSv1; id=2"))
    assert is_enforced() and len(web.requests) == 2
    internet.set("_mta-sts.cached.test", "TXT")
    node.stop()
    node.start()
    assert is_enforced()
    internet.zone("_mta-sts.cached.test", state="servfail")
    assert is_enforced()
    web.pages[POLICY] = "version: STSv1\nmode: none\nmax_age: 86400\n"
    internet.zone("_mta-sts.cached.test", "@ TXT " + txt("v=STSv1; id=3"))
    arrival(receiver, send(node, "cached.test"))


def test_a_policy_is_refreshed_and_expires(internet, node):
    with internet.batch():
        receiver = internet.mail_domain("brief.test")
        web = internet.mta_sts("brief.test", mx=["other.test"], max_age=1)
    assert "not listed" in deferral(node, send(node, "brief.test"))
    del web.pages[POLICY]
    mail.wait_for(lambda: send(node, "brief.test") and receiver.messages, "the end of the policy")
    assert len(web.requests) == 2


def test_a_failed_policy_lookup_defers(internet, node):
    with internet.batch():
        receiver = internet.mail_domain("sts-fails.test")
        internet.zone("_mta-sts.sts-fails.test", state="servfail")
    assert deferral(node, send(node, "sts-fails.test")).startswith("451 4.4.3") and receiver.connections == 0


# --- REQUIRETLS ---

def test_requiretls_is_passed_on_or_bounces(internet, node, stranger):
    def domain(name, *arguments, extensions=("REQUIRETLS",), **options):
        return internet.mail_domain(f"{name}.test", *arguments, extensions=extensions, **options)

    own = stranger.issue("other.test")
    with internet.batch():
        fit = {"by-dnssec": domain("by-dnssec"), "by-sts": domain("by-sts", state="unsigned"),
               "by-dane": domain("by-dane", f"_25._tcp.mx TLSA {own.tlsa()}", certificate=own)}
        internet.mta_sts("by-sts.test")
        unfit = {"unconfirmed": (domain("unconfirmed", state="unsigned"), "5.7.10"),
                 "unverified": (domain("unverified", certificate=own), "5.7.10"),
                 "cleartext": (domain("cleartext", certificate=None), "5.7.10"),
                 "unaware": (domain("unaware", extensions=()), "5.7.30")}
        internet.zone("second.test", "@ MX 10 mx.unaware.test.\n@ MX 20 mx.by-dnssec.test.")
        internet.zone("later.test", f"@ MX 10 mx.unaware.test.\n@ MX 20 down\ndown A {internet.address()}")
    with mail.submission(node, node.accounts[0]) as client:
        assert client.has_extn("requiretls")
    for name, receiver in (fit | {"second": fit["by-dnssec"]}).items():
        assert "REQUIRETLS" in arrival(receiver, send(node, f"{name}.test", options=["REQUIRETLS"])).options
    assert deferral(node, send(node, "later.test", options=["REQUIRETLS"])).startswith("451 4.4.1")
    for name, (receiver, status) in unfit.items():
        # Ordinary mail leaves a connection in the cache, and the header cannot override REQUIRETLS.
        arrival(receiver, send(node, f"{name}.test"))
        found, text = bounce(node, send(node, f"{name}.test", "TLS-Required: No\r\n", ["REQUIRETLS"], body="Secret\r\n"))
        assert found == status and len(receiver.messages) == 1 and b"Secret" not in text, name


def test_a_journal_report_inherits_requiretls(internet, stranger):
    node = internet.server(count=1, ports={})
    with internet.batch():
        internet.mail_domain("partner.test", extensions=["REQUIRETLS"])
        unverified = internet.mail_domain("unverified-vault.test", certificate=stranger.issue("other.test"))
        cleartext = internet.mail_domain("cleartext-vault.test", certificate=None)
        unaware = internet.mail_domain("unaware-vault.test")
    node.command("journal", "set", node.domain, "archive@unverified-vault.test")
    send(node, "partner.test")
    arrival(unverified, "archive@unverified-vault.test")
    send(node, "partner.test", options=["REQUIRETLS"], body="Secret\r\n")
    assert "REQUIRETLS failure" in deferral(node, "archive@unverified-vault.test") and len(unverified.messages) == 1
    node.command("journal", "set", node.domain, "archive@cleartext-vault.test")
    assert "REQUIRETLS failure" in deferral(node, "archive@cleartext-vault.test") and not cleartext.messages
    node.command("journal", "set", node.domain, "archive@unaware-vault.test")
    assert arrival(unaware, "archive@unaware-vault.test").tls


# --- results for TLS reports ---

def test_each_result_is_reported_with_its_type(internet, stranger):
    node = internet.server(count=1, ports={}, config="""
        [delivery]
        mta_sts_timeout = "2s"
        [reports]
        send_tls = true
        from = "reports@provider.test"
        """)
    expected = {
        "opportunistic": ("no-policy-found", None), "cleartext": ("no-policy-found", "starttls-not-supported"),
        "dane": ("tlsa", None), "mismatch": ("tlsa", "tlsa-invalid"), "bogus": ("tlsa", "dnssec-invalid"),
        "testing": ("sts", "certificate-not-trusted"), "unlisted": ("sts", "certificate-host-mismatch"),
        "stalls": ("sts", "sts-policy-fetch-error"), "forged": ("sts", "sts-webpki-invalid"),
        "malformed": ("sts", "sts-policy-invalid"),
    }
    own, receivers = stranger.issue("mx.testing.rpt.test"), {}
    tlsa = {"dane": f"_25._tcp.mx TLSA {own.tlsa()}", "mismatch": f"_25._tcp.mx TLSA {WRONG}"}
    with internet.batch():
        collector = internet.web("collector.test")
        for name in expected:
            records = f"_smtp._tls TXT {txt(f'v=TLSRPTv1; rua=https://collector.test/{name}')}\n{tlsa.get(name, '')}"
            receivers[name] = internet.mail_domain(f"{name}.rpt.test", records, certificate=None if name == "cleartext" else own)
        internet.zone("_tcp.mx.bogus.rpt.test", state="bogus")
        internet.mta_sts("testing.rpt.test", mode="testing")
        internet.mta_sts("unlisted.rpt.test", mx=["other.test"])
        internet.mta_sts("forged.rpt.test", certificate=own)
        internet.mta_sts("malformed.rpt.test", mode="strict")
        silent = internet.cleanup.enter_context(socket.create_server((internet.address(), 443)))
        internet.mta_sts("stalls.rpt.test")
        internet.set("mta-sts.stalls.rpt.test", "A", silent.getsockname()[0])
    for name, to in [(name, send(node, f"{name}.rpt.test")) for name in expected]:
        assert deferral(node, to) if name in ("mismatch", "bogus", "unlisted") else arrival(receivers[name], to)
    node.command("report", "send")
    found = {}
    for request in collector.requests:
        (policy,) = json.loads(gzip.decompress(request.body))["policies"]
        results = [failure["result-type"] for failure in policy.get("failure-details", [])]
        assert policy["summary"]["total-successful-session-count"] + len(results) == 1
        found[request.path[1:]] = (policy["policy"]["policy-type"], *(results or [None]))
    assert found == expected


# --- what rustls cannot do ---

@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3], ids=["tls12", "tls13"])
@pytest.mark.parametrize("extensions", [(), ("1.3.6.1.4.1.32473.1=critical,DER:05:00",)], ids=["v1", "critical"])
@needs("openssl")
def test_odd_certificates_serve_for_opportunistic_tls_and_dane(internet, node, tmp_path, version, extensions):
    context, tlsa = openssl_certificate(tmp_path, "ec -pkeyopt ec_paramgen_curve:P-256", *extensions)
    context.maximum_version = version
    domain = f"odd{version.value}-{len(extensions)}.test"
    receiver = internet.receiver(context)
    internet.zone(domain, f"@ A {receiver.address}\ndane A {receiver.address}\n_25._tcp.dane TLSA {tlsa}")
    assert arrival(receiver, send(node, domain)).tls and arrival(receiver, send(node, f"dane.{domain}")).tls


@needs("openssl")
def test_a_p521_key_serves_for_dane(internet, node, tmp_path):
    context, tlsa = openssl_certificate(tmp_path, "ec -pkeyopt ec_paramgen_curve:P-521")
    receiver = internet.receiver(context)
    internet.zone("p521.test", f"@ A {receiver.address}\n_25._tcp TLSA {tlsa}")
    assert arrival(receiver, send(node, "p521.test")).tls


@pytest.mark.parametrize("name, key", [("cbc", "ec -pkeyopt ec_paramgen_curve:P-256"), ("rsa1024", "rsa:1024")])
@needs("openssl")
def test_a_failed_handshake_falls_back_to_plaintext_only_without_a_policy(internet, node, tmp_path, name, key):
    context, tlsa = openssl_certificate(tmp_path, key)
    if name == "cbc":
        context.maximum_version = ssl.TLSVersion.TLSv1_2
        context.set_ciphers("ECDHE-ECDSA-AES128-SHA")
    with internet.batch():
        records = f"sts MX 10 mx\ndane MX 10 dane\n_25._tcp.dane TLSA {tlsa}"
        receiver = internet.mail_domain(f"{name}.test", records, certificate=context)
        internet.set(f"dane.{name}.test", "A", receiver.address)
        internet.mta_sts(f"sts.{name}.test", mx=[f"mx.{name}.test"])
    assert not arrival(receiver, send(node, f"{name}.test")).tls and receiver.connections == 2
    for policy in ("dane", "sts"):
        assert deferral(node, send(node, f"{policy}.{name}.test")).startswith("454 4.7.5 Cannot start TLS")
    assert len(receiver.messages) == 1 and receiver.connections == 4
