"""SRS: the senders of forwarded mail are rewritten, and only bounces find their way back."""

import base64
import hmac
import json
import socket
import subprocess
import time
import urllib.parse

import pytest

import api
import mail
from conftest import needs
from nodes import Server, free_port
from signatures import RECIPIENTS, arrival
from tenants import Tenant, call, console
from test_filter import await_directory
from test_relay import Relay, settings
from test_user_rules import rules

pytestmark = pytest.mark.tier("default", "any_nodes", "any_driver")

TEXT = "From: <MAILER-DAEMON@elsewhere.test>\r\nSubject: hello\r\n\r\ntext\r\n"


@pytest.fixture(scope="module")
def relay():
    made = Relay()
    yield made
    made.close()


@pytest.fixture(scope="module")
def node(tmp_path_factory, relay):
    config = settings(relay.port, "[dkim]\nsign = false")
    made = Server(tmp_path_factory.mktemp("srs"), accounts=6, config=config).start()
    console(made, "POST", "/aliases", {"address": f"out@{made.domain}", "destinations": ["out@elsewhere.test"]})
    made.command("domain", "catch-all", made.domain, made.accounts[0]["address"])
    await_directory(made)
    yield made
    made.stop()


def deliver(node, sender, to):
    with mail.smtp(node) as client:
        client.sendmail(sender, [to], TEXT)


def rewritten(node, relay, sender):
    """Returns the envelope sender with which an alias forwards the mail of `sender`."""
    deliver(node, sender, f"out@{node.domain}")
    return arrival(relay, "out@elsewhere.test")[0]


def refusal(node, to, sender=""):
    await_directory(node)
    with mail.smtp(node) as client:
        client.ehlo()
        client.mail(sender)
        code, text = client.rcpt(to)
    return f"{code} {text.decode()}"


def srs(node, *arguments, **options):
    shown = json.loads(node.command("srs", *arguments, "--json", **options).stdout)
    await_directory(node)
    return shown


@pytest.mark.parametrize("number, how", [(1, "forward"), (2, "group"), (3, "bcc"), (4, "sieve")])
def test_a_bounce_of_forwarded_mail_is_reported_to_the_sender(node, relay, number, how):
    account, to, sender = node.accounts[number], next(RECIPIENTS), f"{how}+{'long' * 20}@example.net"
    if how == "sieve":
        assert rules(node, account, f'redirect "{to}";')[0] == 200
    elif how == "group":
        node.command("account", "services", account["address"], "--on", "group")
        console(node, "PATCH", f"/accounts/{account['username']}/members", {"add": [to]})
    else:
        node.command("account", how, account["address"], to)
    await_directory(node)
    deliver(node, sender, account["address"])
    address = arrival(relay, to)[0]
    assert address.startswith("SRS0=") and address.endswith(f"=example.net={sender.split('@')[0]}@{node.domain}")
    deliver(node, "", address.lower())
    bounce_sender, bounce = arrival(relay, sender)
    assert bounce_sender == "" and b"delivery problem" in bounce and b"elsewhere" not in bounce


def test_a_bounce_cannot_borrow_the_spf_record_of_a_hosted_domain(node, relay):
    tenant = Tenant(node)
    await_directory(node)
    for sender in ("postmaster@elsewhere.test", f"postmaster@{tenant.name}"):
        target = next(RECIPIENTS)
        deliver(node, sender, rewritten(node, relay, target).replace(f"@{node.domain}", f"@{tenant.name}"))
        assert arrival(relay, target)[0] == ""


def test_our_own_dsn_goes_to_the_original_sender(node, relay):
    relay.answers["out@elsewhere.test"] = ["550 5.1.1 User unknown"]
    deliver(node, "ann@example.net", f"out@{node.domain}")
    sender, dsn = arrival(relay, "ann@example.net")
    assert sender == "" and b"Status: 5.4.0" in dsn


def test_which_senders_are_rewritten(node, relay):
    tenant = Tenant(node)
    await_directory(node)
    assert rewritten(node, relay, "") == ""
    assert rewritten(node, relay, node.accounts[5]["address"]).startswith("SRS0=")
    with mail.submission(node, tenant.ann) as client:
        client.sendmail(tenant.ann["address"], [f"out@{node.domain}", "direct@elsewhere.test"], "\r\ntext\r\n")
    assert arrival(relay, "direct@elsewhere.test")[0] == tenant.ann["address"]
    assert arrival(relay, "out@elsewhere.test")[0].endswith(f"={tenant.name}=ann@{node.domain}")
    # Without a login, a sender does not get the SPF result of another hosted domain.
    address = rewritten(node, relay, tenant.ann["address"])
    assert address.endswith(f"={tenant.name}=ann@{node.domain}")
    deliver(node, "", address)
    assert len(mail.bodies(mail.imap(node, tenant.ann))) == 1
    assert rewritten(node, relay, '"a b"@example.net').endswith(f'=example.net=a b"@{node.domain}')

    assert srs(node, "change", "--domain", tenant.name)["domain"] == tenant.name
    address = rewritten(node, relay, "ann@example.net")
    assert address.endswith(f"=example.net=ann@{tenant.name}")
    status, body = api.local(node, "DELETE", f"/api/v1/domains/{tenant.name}?confirm={tenant.name}")[:2]
    assert status == 409 and "srs-domain-in-use" in str(body)
    assert srs(node, "change", "--disable", "--domain", "")["enabled"] is False
    assert rewritten(node, relay, "ann@example.net") == "ann@example.net" and refusal(node, address).startswith("250")
    srs(node, "change", "--enable")
    for method, path, body in [("GET", "", None), ("PATCH", "", {"enabled": False}), ("POST", "/secrets", {}),
                               ("DELETE", "/secrets/old", None)]:
        assert call(node, tenant.admin, method, f"/srs{path}", body)[0] == 403


def test_no_envelope_aligns_with_a_forged_author_of_another_customer(new_server, relay):
    node = new_server(accounts=1, config=settings(relay.port, "[dkim]\nsign = false"))
    provider, tenant, target = Tenant(node), Tenant(node), next(RECIPIENTS)
    shared, sibling = f"srs.{provider.name}", f"shop.{provider.name}"
    console(node, "POST", "/domains", {"name": shared, "subdomain_of": provider.name})
    console(node, "POST", "/domains", {"name": sibling, "plan": "large"})
    for domain in tenant.name, sibling:
        console(node, "POST", "/aliases", {"address": f"out@{domain}", "destinations": [target]})

    def send(author, domain, sender):
        with mail.smtp(node) as client:
            client.sendmail(sender, [f"out@{domain}"], f"From: {author}\r\nSubject: hello\r\n\r\ntext\r\n")

    def envelope_domain(author, domain=tenant.name, sender="joe@example.net"):
        send(author, domain, sender)
        return arrival(relay, target)[0].rpartition("@")[2]

    srs(node, "change", "--domain", shared)
    assert envelope_domain("joe@example.net") == shared
    assert envelope_domain(provider.ann["address"]) == tenant.name
    assert envelope_domain(provider.ann["address"], sibling) == ""
    assert envelope_domain(f"ann@{sibling}", sibling) == shared
    srs(node, "change", "--disable")
    assert envelope_domain("joe@example.net") == "example.net"
    assert envelope_domain(provider.ann["address"], sender=provider.ann["address"]) == ""
    # SPF checks the host name in place of a null sender, so this copy returns to its owner.
    with mail.smtp(node) as client:
        author = f"billing@{client.ehlo()[1].split()[0].decode()}"
    send(author, tenant.name, "")
    with mail.imap(node, tenant.admin) as client:
        mail.wait_for(lambda: any(b"unverified" in mail.decoded(one) for one in mail.bodies(client)), "the notice")
    assert not any(target in to for _, to, _ in relay.messages)


def test_only_bounces_to_valid_addresses_are_accepted(node, relay):
    def made(days_ago):
        day, digits = int(time.time() // 86400) - days_ago, "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567"
        stamp = digits[day // 32 % 32] + digits[day % 32]
        digest = base64.b64encode(hmac.digest(b"known", f"{stamp}example.netann".lower().encode(), "sha1"))
        return f"SRS0={digest[:4].decode()}={stamp}=example.net=ann@{node.domain}"

    assert "550 5.1.1 Recipient address rejected: Invalid hash" in refusal(node, made(0))
    srs(node, "import", "-", input="known\n")
    assert refusal(node, made(20)).startswith("250")
    assert refusal(node, made(0), "MAILER-DAEMON@elsewhere.test").startswith("250")
    assert "550 5.7.1 Recipient address rejected: SRS addresses accept only" in refusal(node, made(0), "x@other.test")
    assert "Expired SRS address" in refusal(node, made(23))
    assert "Invalid hash" in refusal(node, made(0).replace("=ann@", "=bob@"))
    assert "Malformed SRS address" in refusal(node, f"SRS0=x@{node.domain}")
    assert "Relay access denied" in refusal(node, made(0).replace(f"@{node.domain}", "@elsewhere.test"))
    srs(node, "rotate")
    assert refusal(node, made(0)).startswith("250") and rewritten(node, relay, "ann@example.net") != made(0)
    assert srs(node, "prune")["secrets"] == 1 and "Invalid hash" in refusal(node, made(0))
    assert "known" not in node.command("audit").stdout


@pytest.mark.tier("full", "any_driver")
@needs("postsrsd")
def test_postsrsd_makes_and_reverses_the_same_addresses(node, relay, tmp_path):
    def look_up(port, address):
        with socket.create_connection(("127.0.0.1", port), timeout=mail.WAIT_SECONDS_MAX) as connection:
            connection.sendall(f"get {urllib.parse.quote(address)}\n".encode())
            code, _, value = connection.makefile().readline().strip().partition(" ")
        assert code == "200", value
        return urllib.parse.unquote(value)

    def listens(port):
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    secrets, forward, reverse = tmp_path / "secrets", free_port("127.0.0.1"), free_port("127.0.0.1")
    secrets.write_text("a secret with spaces\nan older one\n")
    srs(node, "import", str(secrets))
    process = subprocess.Popen(["postsrsd", f"-s{secrets}", f"-d{node.domain}", f"-f{forward}", f"-r{reverse}", "-4"])
    try:
        mail.wait_for(lambda: listens(forward) and listens(reverse), "the start of postsrsd")
        for sender in ["Ann.Lee+news@example.net", "a=b@example.net", f"{'long' * 16}@xn--bcher-kva.test",
                       "SRS0=HHHH=TT=example.net=ann@one.test", "SRS0+HHHH=TT=example.net=ann@one.test",
                       "SRS1=GGGG=one.test==HHHH=TT=example.net=ann@two.test",
                       *(f"user{number}@example.net" for number in range(20))]:
            # The day may change between the look-ups.
            before, ours = look_up(forward, sender), rewritten(node, relay, sender)
            assert ours in (before, look_up(forward, sender))
            deliver(node, "", before)
            assert arrival(relay, look_up(reverse, ours))[0] == ""
    finally:
        process.kill()
        process.wait()
