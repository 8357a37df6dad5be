"""DMARC aggregate reports and TLS reports: parsedmarc reads those that are sent, and those that
arrive are stored."""

import base64
import email
import email.message
import email.policy
import gzip
import importlib
import io
import json
import smtplib
import time
import zipfile

import dkim
import pytest
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import rsa

import mail
from clock import Clock
from conftest import needs
from internet import OUTSIDE, txt
from mail import wait_for
from tenants import Tenant, call, console

pytestmark = pytest.mark.tier("default", "three_nodes", "any_driver")

CONFIG = """
[filter]
enabled = true
greylist = false
bulk_recipients = 1000
[reports]
send_dmarc = true
send_tls = true
from = "reports@provider.test"
organization = "Provider & Sons"
"""
STRANGER = "198.51.100.251"
DAY = 24 * 3600


@pytest.fixture(scope="module")
def node(internet):
    internet.zone("reporter.test", f"@ MX 10 @\n@ A {OUTSIDE}\n@ TXT {txt(f'v=spf1 ip4:{OUTSIDE} -all')}")
    node = internet.server(CONFIG)
    console(node, "POST", "/domains", {"name": "provider.test", "plan": "large"})
    return node


def send(node, sender, to, text=None, client=OUTSIDE, subject="Lunch", key=None):
    """Sends from the address `client`. `key` signs for the sender's registrable domain."""
    text = text or f"From: <{sender}>\r\nTo: <{to}>\r\nSubject: {subject}\r\n\r\nAt noon?\r\n".encode()
    if key:
        text = dkim.sign(text, b"key", ".".join(sender.split("@")[1].split(".")[-2:]).encode(), key) + text
    with smtplib.SMTP(node.public, 25, "client.test", source_address=(client, 0), timeout=30) as smtp:
        assert smtp.sendmail(sender, to, text) == {}


def report(node, *arguments):
    return json.loads(node.command("report", *arguments, "--json").stdout)


def dmarc_domain(internet, name, tags, records=""):
    return internet.mail_domain(name, f"@ TXT {txt(f'v=spf1 ip4:{OUTSIDE} -all')}\n"
                                      f"_dmarc TXT {txt('v=DMARC1; ' + tags)}\n{records}")


def parsedmarc():
    """Imported on first use, because that takes seconds."""
    return importlib.import_module("parsedmarc")


def parsed(message):
    return parsedmarc().parse_report_email(message.content, offline=True)["report"]


def submit(node, to):
    account = node.accounts[1]
    with mail.submission(node, account) as client:
        client.sendmail(account["address"], to, f"From: <{account['address']}>\r\nSubject: Hello\r\n\r\nHello\r\n")


# --- sending ---


def test_one_dmarc_report_covers_the_cluster_and_the_subdomains(internet, node):
    key = rsa.generate_private_key(65537, 2048)
    public = key.public_key().public_bytes(serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo)
    key = key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.TraditionalOpenSSL,
                            serialization.NoEncryption())
    rua = "mailto:Rua@shop.test,mailto:small@shop.test!100,mailto:in@vendor.test!1m,mailto:victim@other.test"
    with internet.batch():
        shop = dmarc_domain(internet, "shop.test", f"p=reject; sp=quarantine; adkim=r; rua={rua}",
                            f"key._domainkey TXT {txt('v=DKIM1; p=' + base64.b64encode(public).decode())}\nnews A {OUTSIDE}")
        vendor = internet.mail_domain("vendor.test", f"shop.test._report._dmarc TXT {txt('v=DMARC1')}")
        other = internet.mail_domain("other.test")
    to = node.accounts[1]["address"]
    for one in (node.nodes * 3)[:3]:
        send(one, "a@shop.test", to)
    send(node.nodes[0], "a@news.shop.test", to, client=STRANGER, key=key)
    send(node.nodes[-1], "a@shop.test", to, client=STRANGER, subject="Report Domain: forged")
    # Reports are not reported on.
    send(node.nodes[0], "a@shop.test", to, subject="Report Domain: provider.test Submitter: shop.test")
    send(node.nodes[0], "a@shop.test", "dmarc-reports@provider.test")
    assert report(node, "send") == {"sent": 1, "skipped": 0, "deferred": 0, "unfinished": False}

    message, copy = shop.wait(), vendor.wait()
    assert message.recipients == ["Rua@shop.test"] and parsed(message) == parsed(copy)
    metadata, policy, records = (parsed(message)[part] for part in ("report_metadata", "policy_published", "records"))
    assert (metadata["org_name"], metadata["org_email"]) == ("Provider & Sons", "reports@provider.test")
    assert (policy["domain"], policy["p"], policy["sp"]) == ("shop.test", "reject", "quarantine")
    rows = {(row["source"]["ip_address"], row["identifiers"]["header_from"]): row for row in records}
    good, signed, forged = (rows.pop(key) for key in
                            [(OUTSIDE, "shop.test"), (STRANGER, "news.shop.test"), (STRANGER, "shop.test")])
    assert not rows and [row["count"] for row in (good, signed, forged)] == [3, 1, 1]
    assert good["alignment"] == {"spf": True, "dkim": False, "dmarc": True}
    assert signed["alignment"] == {"spf": False, "dkim": True, "dmarc": True}
    assert [(one["domain"], one["selector"], one["result"]) for one in signed["auth_results"]["dkim"]] == \
           [("shop.test", "key", "pass")]
    assert forged["policy_evaluated"]["disposition"] == "quarantine" and forged["auth_results"]["spf"][0]["result"] == "fail"
    assert [reason["type"] for reason in forged["policy_evaluated"]["policy_override_reasons"]] == ["local_policy"]

    header = email.message_from_bytes(message.content)
    subject = f"Report Domain: shop.test Submitter: provider.test Report-ID: <{metadata['report_id']}@provider.test>"
    assert " ".join(header["Subject"].split()) == subject
    assert header.get_payload(1).get_filename().startswith("provider.test!shop.test!")
    value = console(node, "GET", "/domains/provider.test/dkim")["items"][0]["record_value"]
    assert dkim.verify(message.content, dnsfunc=lambda name, **_: value.encode())
    wait_for(lambda: not console(node, "GET", "/queue")["items"], "the end of all deliveries")
    assert report(node, "send")["sent"] == 0
    assert (len(shop.messages), len(vendor.messages), other.messages) == (1, 1, [])


@pytest.mark.tier("full", "any_driver")
def test_a_dmarc_report_names_the_client_behind_a_trusted_relay(internet, node):
    domain = dmarc_domain(internet, "relayed.test", "p=reject; rua=mailto:rua@relayed.test")
    text = f"Received: from a.test (unknown [{OUTSIDE}])\r\n\tby gateway.test with ESMTP\r\nFrom: <a@relayed.test>\r\n\r\nHello\r\n"
    node.command("config", "set", f"filter.trusted_relays={STRANGER}")
    try:
        send(node.nodes[0], "a@relayed.test", node.accounts[1]["address"], text.encode(), client=STRANGER)
    finally:
        node.command("config", "unset", "filter.trusted_relays")
    report(node, "send")
    (row,) = parsed(domain.wait())["records"]
    assert row["source"]["ip_address"] == OUTSIDE and row["alignment"]["spf"]


def test_a_rejected_forgery_is_reported(internet, node):
    owner, tenant = dmarc_domain(internet, "bank.test", "p=reject; rua=mailto:rua@bank.test"), Tenant(node)
    console(node.nodes[0], "PATCH", f"/domains/{tenant.name}/filter", {"reject_dmarc": True})
    with pytest.raises(smtplib.SMTPDataError):
        send(node.nodes[0], "a@bank.test", tenant.ann["address"], client=STRANGER)
    report(node, "send")
    (row,) = parsed(owner.wait())["records"]
    assert (row["policy_evaluated"]["disposition"], row["policy_evaluated"]["policy_override_reasons"]) == ("reject", [])


@pytest.mark.tier("full", "any_driver")
def test_tls_reports_go_by_mail_and_https_despite_failing_tls(internet, node):
    rua = "mailto:tls@expired.test,https://in.expired.test/tls?id=42,https://inside.expired.test/"
    with internet.batch():
        receiver = internet.mail_domain("expired.test", f"_smtp._tls TXT {txt('v=TLSRPTv1; rua=' + rua)}\ninside A 127.0.0.1")
        internet.mta_sts("expired.test")
        web = internet.web("in.expired.test")
    submit(node, "a@expired.test")
    receiver.wait()
    receiver.stop()
    receiver = internet.receiver(internet.ca.issue("mx.expired.test", expired=True), address=receiver.address)
    submit(node, "b@expired.test")
    wait_for(lambda: "expired" in str([to.get("last_reply") for entry in console(node, "GET", "/queue")["items"]
                                       for to in entry["recipients"]]).replace("expired.test", ""), "the deferral")
    web.pages["/tls?id=42"] = (503, {}, "")
    assert report(node, "send")["deferred"] == 1
    message = receiver.wait()
    del web.pages["/tls?id=42"]
    assert report(node, "send") == {"sent": 1, "skipped": 0, "deferred": 0, "unfinished": False}

    content = parsed(message)
    policy, = content["policies"]
    assert (policy["policy_domain"], policy["policy_type"]) == ("expired.test", "sts")
    assert "mode: enforce" in policy["policy_strings"] and policy["successful_session_count"] == 1
    failure, = policy["failure_details"]
    assert (failure["result_type"], failure["receiving_ip"]) == ("certificate-expired", receiver.address)
    assert failure["failed_session_count"] == policy["failed_session_count"] >= 1
    header = email.message_from_bytes(message.content)
    assert (header["TLS-Report-Domain"], header["TLS-Report-Submitter"]) == ("expired.test", "provider.test")
    assert (header.get_content_type(), header.get_param("report-type")) == ("multipart/report", "tlsrpt")
    assert [(post.method, post.path) for post in web.requests] == [("POST", "/tls?id=42")] * 2
    assert web.requests[1].headers["Content-Type"] == "application/tlsrpt+gzip"
    assert parsedmarc().parse_smtp_tls_report_json(gzip.decompress(web.requests[1].body)) == content
    # The session that carried the report is not reported.
    assert report(node, "send")["sent"] == 0 and [one.recipients for one in receiver.messages] == [["tls@expired.test"]]
    for entry in console(node, "GET", "/queue")["items"]:
        console(node, "DELETE", f"/queue/{entry['id']}")


@pytest.mark.tier("full", "any_driver")
def test_a_report_on_a_hosted_domain_stays_inside(internet, node):
    tenant = Tenant(node)
    dmarc_domain(internet, tenant.name, f"p=none; rua=mailto:dmarc-reports@{tenant.name}")
    send(node.nodes[0], f"a@{tenant.name}", node.accounts[1]["address"], client=STRANGER)
    assert report(node, "send")["sent"] == 1
    stored, = report(node, "list", tenant.name)
    assert (stored["authenticated"], stored["failed"]) == ("provider.test", 1) and inbox(node, tenant.admin) == []


@pytest.mark.tier("full", "any_driver")
@needs("gcc")
def test_the_day_is_reported_once_across_restarts_and_old_reports_expire(internet, tmp_path):
    clock, noon = Clock(tmp_path), (0.5 - time.time() % DAY / DAY) % 1
    clock.advance(noon)
    node = internet.server(CONFIG + 'retention = "2d"', public="192.0.2.100", hostname="day.provider.test",
                           environment=clock.environment)
    daily = dmarc_domain(internet, "daily.test", "p=none; rua=mailto:rua@daily.test")
    send(node.nodes[0], "r@reporter.test", f"tls-reports@{node.domain}", carrying(tls_report(node.domain)))
    for days in (0, 1):
        for one in node.nodes:
            send(one, "a@daily.test", node.accounts[1]["address"])
        node.stop()
        clock.advance(noon + days)
        node.start()
    content = parsed(daily.wait())
    assert [row["count"] for row in content["records"]] == [2 * len(node.nodes)]
    assert [content["report_metadata"][end][11:] for end in ("begin_date", "end_date")] == ["00:00:00", "23:59:59"]
    assert len(report(node, "list", node.domain)) == 1
    wait_for(lambda: not console(node, "GET", "/queue")["items"], "the end of the delivery")
    node.stop()
    clock.advance(noon + 3)
    node.start()
    assert report(node, "send")["sent"] == 0 and len(daily.messages) == 1
    assert report(node, "list", node.domain) == []
    node.stop()


@pytest.mark.tier("full", "cluster")
def test_a_new_leader_does_not_mail_a_report_again(internet):
    cluster = internet.server(CONFIG, count=3, public="192.0.2.110", hostname="ha.provider.test")
    with internet.batch():
        receiver = dmarc_domain(internet, "twice.test", "p=none; rua=mailto:a@twice.test,mailto:b@late.test")
        late = internet.mail_domain("late.test", f"twice.test._report._dmarc TXT {txt('v=DMARC1')}", state="servfail")
    for one in cluster.nodes:
        send(one, "a@twice.test", cluster.accounts[1]["address"])
    assert report(cluster, "send")["deferred"] == 1
    first = parsed(receiver.wait())
    wait_for(lambda: not any(console(one, "GET", "/queue")["items"] for one in cluster.nodes), "the end of the delivery")
    leader, = (one for one in cluster.nodes if "report deferred" in one.whole_log())
    leader.kill()
    internet.set_state("late.test", "signed")
    other = next(one for one in cluster.nodes if one.runs)
    wait_for(lambda: other.command("report", "send", check=False).returncode == 0 and late.messages, "the second copy")
    wait_for(lambda: not console(other, "GET", "/queue")["items"], "the end of the deliveries")
    assert parsed(late.wait()) == first and first["records"][0]["count"] == 3 and len(receiver.messages) == 1
    cluster.stop()


# --- receiving ---


def dmarc_report(domain, id="1", sources=((OUTSIDE, 7, "pass"), (STRANGER, 2, "fail"))):
    records = "".join(
        f"<record><row><source_ip>{source}</source_ip><count>{count}</count><policy_evaluated><disposition>"
        f"{'none' if result == 'pass' else 'reject'}</disposition><dkim>{result}</dkim><spf>fail</spf></policy_evaluated>"
        f"</row><identifiers><header_from>{domain}</header_from></identifiers><auth_results><spf><domain>bulk.test"
        "</domain><result>pass</result></spf></auth_results></record>\n" for source, count, result in sources)
    return (f"<feedback><report_metadata><org_name>Reporter</org_name><report_id>{id}</report_id><date_range><begin>"
            "1700006400</begin><end>1700092799</end></date_range></report_metadata><policy_published>"
            f"<domain>{domain}</domain><p>reject</p></policy_published>{records}</feedback>").encode()


def tls_report(*domains):
    failure = {"result-type": "certificate-expired", "receiving-mx-hostname": "mx.test", "failed-session-count": 4}
    policies = [{"policy": {"policy-type": "sts", "policy-domain": domain, "mx-host": "mx.test"}, "failure-details": [failure],
                 "summary": {"total-successful-session-count": 9, "total-failure-session-count": 4}} for domain in domains]
    return json.dumps({"organization-name": "Reporter", "report-id": "1", "policies": policies}).encode()


def zipped(file):
    with zipfile.ZipFile(archive := io.BytesIO(), "w", zipfile.ZIP_DEFLATED) as writer:
        writer.writestr("report.xml", file)
    return archive.getvalue()


def carrying(file, author="r@reporter.test"):
    message = email.message.EmailMessage(email.policy.SMTP)
    message["From"], message["Subject"] = author, "Report"
    message.set_content("A report is attached.")
    message.add_attachment(file, maintype="application", subtype="octet-stream", filename="report")
    return message.as_bytes()


def inbox(node, account):
    with mail.imap(node, account) as client:
        return mail.bodies(client)


def test_a_tls_report_without_a_domain_is_filed_under_its_recipient(node):
    tenant = Tenant(node)
    policies = [{"policy": {"policy-type": kind}, "summary": {"total-successful-session-count": 1}}
                for kind in ("no-policy-found", "unknown")]
    file = json.dumps({"organization-name": "Reporter", "report-id": "1", "policies": policies}).encode()
    send(node.nodes[0], "r@reporter.test", f"tls-reports@{tenant.name}", carrying(file))
    (stored,) = report(node, "list", tenant.name)
    assert (stored["kind"], stored["domain"], stored["passed"]) == ("tls", tenant.name, 2)
    assert inbox(node, tenant.admin) == []


def test_reports_arrive_without_a_mailbox_and_are_summed(node):
    tenant, neighbour = Tenant(node), Tenant(node)
    name = tenant.name
    console(node, "PUT", f"/domains/{name}/catch-all", {"to": tenant.bob["address"]})
    files = [gzip.compress(dmarc_report(name)), zipped(dmarc_report(name)), zipped(dmarc_report(f"news.{name}", "2"))]
    for one, file in zip(node.nodes * 3, files):
        send(one, "r@reporter.test", f"DMARC-Reports@{name}", carrying(file))
    send(node.nodes[0], "r@reporter.test", f"tls-reports@{name}", carrying(gzip.compress(tls_report(name, neighbour.name))))
    # A forger can neither take the place of a report nor pass for its sender.
    send(node.nodes[0], "r@reporter.test", f"dmarc-reports@{name}", carrying(dmarc_report(name)), client=STRANGER)
    assert inbox(node, tenant.admin) == inbox(node, tenant.bob) == []

    listed = report(node, "list", name)
    assert [(one["kind"], one["domain"], one["authenticated"]) for one in listed] == [
        ("dmarc", name, None), ("tls", name, "reporter.test"), ("dmarc", f"news.{name}", "reporter.test"),
        ("dmarc", name, "reporter.test")]
    assert report(node, "list", name, "--after", listed[0]["id"], "--limit", "2") == listed[1:3]
    assert report(node, "list", name, "--kind", "tls", "--days", "1") == listed[1:2]
    assert [one["domain"] for one in report(node, "list", neighbour.name)] == [neighbour.name]
    summary = report(node, "summary", name, "--authenticated")
    assert summary["dmarc"] == {"reports": 2, "unauthenticated": 0, "passed": 14, "failed": 4}
    assert [(one["source_ip"], one["passed"], one["rejected"], one["authenticated_as"]) for one in summary["sources"]] == \
           [(OUTSIDE, 14, 0, ["bulk.test"]), (STRANGER, 0, 4, ["bulk.test"])]
    assert [(one["result_type"], one["count"]) for one in summary["tls_failures"]] == [("certificate-expired", 4)]
    assert "DMARC reports: 3 (1 not authenticated)" in node.command("report", "summary", name).stdout
    assert "p=reject" in node.command("report", "show", name, listed[0]["id"]).stdout
    assert report(node, "show", name, listed[1]["id"])["report"]["tls_policies"][0]["mx_hosts"] == ["mx.test"]

    for path in ("", "/summary", f"/{listed[0]['id']}"):
        statuses = [call(node, who, "GET", f"/domains/{name}/reports{path}")[0] for who in (tenant.admin, tenant.ann, neighbour.admin)]
        assert statuses == [200, 403, 403]
    assert call(node, neighbour.admin, "GET", f"/domains/{neighbour.name}/reports/{listed[0]['id']}")[0] == 404
    assert call(node, tenant.admin, "POST", "/reports/send")[0] == 403


def test_a_real_address_gets_its_copy_and_the_postmaster_what_is_not_stored(node):
    tenant, one = Tenant(node), node.nodes[0]
    holder = tenant.create("tls-reports")
    send(one, "r@reporter.test", holder["address"], carrying(tls_report(tenant.name)))
    send(one, "r@reporter.test", [f"dmarc-reports@{tenant.name}", tenant.ann["address"]], carrying(dmarc_report(tenant.name)))
    assert len(report(node, "list", tenant.name)) == 2
    assert [len(inbox(node, who)) for who in (holder, tenant.ann, tenant.admin)] == [1, 1, 0]
    for file in (b"a question", dmarc_report(tenant.name)[:-20], dmarc_report("elsewhere.test")):
        send(one, "r@reporter.test", f"dmarc-reports@{tenant.name}", carrying(file))
    assert len(inbox(node, tenant.admin)) == 3 and len(report(node, "list", tenant.name)) == 2
    with pytest.raises(smtplib.SMTPRecipientsRefused):
        send(one, "r@reporter.test", "dmarc-reports@elsewhere.test")
