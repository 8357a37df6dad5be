"""Tests the listeners `https` and `http_public`, the public documents, and imported certificates."""

import base64
import contextlib
import http.client
import json
import plistlib
import select
import signal
import socket
import ssl
import struct
import uuid
from xml.etree import ElementTree

import pytest

import api
from internet_hosts import Authority
from mail import wait_for
from nodes import Node

pytestmark = pytest.mark.tier("default", "any_driver")

HOST = "mail.provider.test"
BALANCER = "127.0.0.9"
CONFIG = f"""
[public]
hostname = "{HOST}"
mx = ["mx2.provider.test", "mx1.provider.test"]
pop3s_port = 0
[tls]
hsts_max_age = "2d"
[login]
failure_delay = "10ms"
failures_per_address = 3
"""
OUTLOOK = "http://schemas.microsoft.com/exchange/autodiscover/outlook/responseschema/2006a"
AUTODISCOVER = """<?xml version="1.0" encoding="utf-8"?>
<Autodiscover xmlns="http://schemas.microsoft.com/exchange/autodiscover/outlook/requestschema/2006"><Request>
<EMailAddress>{}</EMailAddress><AcceptableResponseSchema>{}</AcceptableResponseSchema>
</Request></Autodiscover>"""


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    made = Node(tmp_path_factory.mktemp("web"), config=CONFIG)
    listeners = f'[listen]\nhttp_public = ["127.0.0.1:0"]\nproxy_from = ["{BALANCER}"]\n'
    made.config_file.write_text(made.config_file.read_text().replace("[listen]\n", listeners))
    yield made.start()
    made.stop()


def connect(node, listener="https", source="127.0.0.1"):
    return socket.create_connection(node.address(listener), 60, (source, 0))


def open_stream(node, listener, stream=None):
    stream = stream or connect(node, listener)
    return node.tls().wrap_socket(stream, server_hostname="localhost") if listener == "https" else stream


def fetch(node, path, host=HOST, body=None, login=None, listener="https", stream=None, headers=()):
    """Returns the response to a request, with its body in `text`."""
    connection, headers = http.client.HTTPConnection(host), dict(headers)
    connection.sock = open_stream(node, listener, stream)
    if login:
        headers["authorization"] = "Basic " + base64.b64encode(":".join(login).encode()).decode()
    with contextlib.closing(connection):
        connection.request("POST" if body else "GET", path, body, headers)
        response = connection.getresponse()
        response.text = response.read().decode()
    return response


def operator(node):
    return node.ready["admin"]["user"], node.ready["admin"]["password"]


def user(node):
    return node.accounts[1]["username"], node.accounts[1]["password"]


def test_https_serves_the_api_and_needs_an_operator_for_metrics(node):
    assert fetch(node, "/api/v1/me").status == 401
    assert json.loads(fetch(node, "/api/v1/me", login=user(node)).text)["username"] == user(node)[0]
    assert [fetch(node, "/metrics", login=login).status for login in (None, user(node))] == [401, 403]
    assert "estafette_build_info" in fetch(node, "/metrics", login=operator(node)).text
    assert "Nothing to release" in fetch(node, "/release/0").text
    assert fetch(node, "/health/ready").status == 200
    assert json.loads(fetch(node, "/api/nothing").text)["code"] == "no-such-path"


def test_the_public_http_listener_redirects_all_but_autoconfig(node):
    for path in ("/metrics", "/api/v1/status?a=b", "/.well-known/mta-sts.txt", "/autodiscover/autodiscover.xml"):
        response = fetch(node, path, f"mta-sts.{node.domain}", login=operator(node), listener="http_public")
        assert (response.status, response.headers["location"], response.text) == (302, f"https://{HOST}{path}", "")
    assert HOST in fetch(node, "/mail/config-v1.1.xml", f"autoconfig.{node.domain}", listener="http_public").text


def test_failed_logins_count_against_the_client_behind_a_load_balancer(node):
    def login(client, credentials):
        stream = connect(node, source=BALANCER)
        addresses = socket.inet_aton(client) + socket.inet_aton("192.0.2.1") + struct.pack(">HH", 50000, 443)
        stream.sendall(b"\r\n\r\n\0\r\nQUIT\n\x21\x11" + struct.pack(">H", len(addresses)) + addresses)
        return fetch(node, "/api/v1/me", login=credentials, stream=stream).status

    assert [login("198.51.100.7", (f"nobody{number}", "wrong")) for number in range(3)] == [401] * 3
    wait_for(lambda: login("198.51.100.7", ("nobody", "wrong")) == 429, "the block")
    assert login("198.51.100.8", user(node)) == 200
    with pytest.raises(OSError):
        fetch(node, "/health/live", stream=connect(node, source=BALANCER))


def test_connections_and_sizes_are_limited(node):
    with contextlib.ExitStack() as held:
        streams = [held.enter_context(connect(node, source="127.0.0.8")) for _ in range(257)]
        assert streams[-1].recv(1) == b""
        assert fetch(node, "/health/live").status == 200
    assert api.metrics(node)["estafette_http_connections_refused_total"] >= 1
    assert fetch(node, "/autodiscover/autodiscover.xml", body="x" * 20_000).status == 413
    with connect(node, "http_public") as stream:
        stream.sendall(b"GET / HTTP/1.1\r\nx: ".ljust(16 * 1024, b"x"))
        assert stream.recv(100).startswith(b"HTTP/1.1 431")


def test_only_https_sends_strict_transport_security(node):
    for path in ("/", "/api/v1/me", "/api/nothing", "/mail/config-v1.1.xml"):
        values = [fetch(node, path, listener=listener).headers["strict-transport-security"]
                  for listener in ("https", "http", "http_public")]
        assert values == ["max-age=172800", None, None], path


@pytest.mark.parametrize("listener", ["https", "http"])
def test_only_message_parts_are_served_as_images(node, listener):
    def status(path, destination):
        return fetch(node, path, login=user(node), listener=listener, headers={"sec-fetch-dest": destination}).status

    for path in ("/api/v1/me", "/api/v1/session", "/.well-known/jmap", "/dav/", "/metrics"):
        assert [status(path, destination) for destination in ("image", "font", "style")] == [403] * 3, path
    assert [status("/api/v1/me", destination) for destination in ("empty", "document")] == [200, 200]
    assert status("/jmap/download/none/none/name", "image") == 404


@pytest.mark.parametrize("listener", ["https", "http"])
def test_bodies_are_small_before_a_login(node, listener):
    def post(path, body, media_type="application/json", login=None):
        headers = {"content-type": media_type} | ({} if login else {"x-requested-with": "estafette"})
        return fetch(node, path, body=body, login=login, listener=listener, headers=headers).status

    padded = b'{"using": ["urn:ietf:params:jmap:core"], "methodCalls": []}'.ljust(8 * 1024 + 1)
    # A list is sent in chunks, without a length.
    for body in (padded, [padded[:5000], padded[5000:]]):
        assert post("/api/v1/session", body) == 413
        assert post("/release/0", body, "application/x-www-form-urlencoded") == 413
        assert post("/autodiscover/autodiscover.xml", body, "text/xml") == 413
        assert post("/jmap/api", body) == 401
        assert post("/jmap/api", body, login=user(node)) == 200
    assert post("/api/v1/session", padded[:-1]) == 422


@pytest.mark.parametrize("method, path", [("PUT", "/dav/card.vcf"), ("POST", "/jmap/upload/none")])
def test_a_client_that_sends_a_large_body_first_is_asked_to_log_in(node, method, path):
    with contextlib.closing(http.client.HTTPConnection(HOST)) as connection:
        connection.sock = open_stream(node, "https")
        connection.request(method, path, b"x" * 1_000_000)
        response = connection.getresponse()
        assert response.status == 401 and "Basic" in response.headers["www-authenticate"]


@pytest.mark.tier("full", "any_driver")
def test_stalled_clients_are_disconnected_on_every_listener(node):
    sign_in = (b"POST /api/v1/session HTTP/1.1\r\nhost: a\r\nx-requested-with: estafette\r\n"
               b"content-type: application/json\r\ncontent-length: %d\r\n\r\n{")
    request = f"GET /mail/config-v1.1.xml HTTP/1.1\r\nhost: autoconfig.{node.domain}\r\n\r\n".encode()
    with contextlib.ExitStack() as held:
        unfinished, unread = [], []
        for listener in ("https", "http"):
            for length, status in ((1_000_000, b"413"), (100, b"408")):
                stream = held.enter_context(open_stream(node, listener))
                stream.sendall(sign_in % length)
                unfinished.append((stream, status))
        for listener in ("https", "http", "http_public"):
            stream = held.enter_context(open_stream(node, listener))
            stream.settimeout(1)
            with pytest.raises(TimeoutError):
                while True:
                    stream.sendall(request * 100)
            unread.append(stream)
        for stream, status in unfinished:
            assert stream.recv(12) == b"HTTP/1.1 " + status
        for stream in unread:
            closed = select.poll()
            closed.register(stream, select.POLLRDHUP)
            assert closed.poll(120_000)


@pytest.mark.tier("long", "any_driver")
def test_slow_clients_are_disconnected(node):
    silent = connect(node)
    header, body = (node.tls().wrap_socket(connect(node), server_hostname="localhost") for _ in range(2))
    header.sendall(b"GET / HTTP/1.1\r\n")
    body.sendall(b"POST /autodiscover/autodiscover.xml HTTP/1.1\r\nhost: a\r\ncontent-length: 100\r\n\r\n<")
    assert [stream.recv(12) for stream in (silent, header, body)] == [b"", b"", b"HTTP/1.1 408"]


def test_the_mta_sts_policy_follows_the_settings_of_the_domain(node):
    path, hosts = "/.well-known/mta-sts.txt", "mx: mx1.provider.test\r\nmx: mx2.provider.test\r\n"
    response = fetch(node, path, f"MTA-STS.{node.domain}:443")
    assert response.headers.get_content_type() == "text/plain"
    assert response.text == f"version: STSv1\r\nmode: testing\r\n{hosts}max_age: 604800\r\n"
    assert api.local(node, "PUT", f"/api/v1/domains/{node.domain}/aliases/xn--bcher-kva.test")[0] < 300
    node.command("domain", "sending", node.domain, "--mta-sts", "enforce", "--mta-sts-max-age", "1d")
    text = fetch(node, path, "mta-sts.xn--bcher-kva.test").text
    assert text == f"version: STSv1\r\nmode: enforce\r\n{hosts}max_age: 86400\r\n"
    assert [fetch(node, path, host).status for host in (node.domain, "mta-sts.elsewhere.test")] == [404, 404]


def test_autoconfig_answers_at_both_urls(node):
    texts = {fetch(node, path, host).text for path, host in [
        ("/mail/config-v1.1.xml", f"autoconfig.{node.domain}"),
        ("/.well-known/autoconfig/mail/config-v1.1.xml", node.domain),
        (f"/mail/config-v1.1.xml?emailaddress=nobody%40{node.domain}", "autoconfig.provider.test"),
        (f"/mail/config-v1.1.xml?emailaddress={node.accounts[1]['address']}", HOST),
    ]}
    assert len(texts) == 1
    servers = ElementTree.fromstring(texts.pop()).findall("emailProvider/*[@type]")
    assert [(server.get("type"), *(child.text for child in server[:4])) for server in servers] == [
        ("imap", HOST, "993", "SSL", "%EMAILADDRESS%"),
        ("smtp", HOST, "465", "SSL", "%EMAILADDRESS%"),
        ("smtp", HOST, "587", "STARTTLS", "%EMAILADDRESS%"),
    ]
    assert fetch(node, "/mail/config-v1.1.xml?emailaddress=a@elsewhere.test").status == 404


def test_autodiscover_does_not_reveal_accounts(node):
    def ask(address, schema=OUTLOOK):
        return fetch(node, "/Autodiscover/Autodiscover.xml", body=AUTODISCOVER.format(address, schema)).text

    known, unknown = node.accounts[1]["address"], f"nobody@{node.domain}"
    assert ask(known).replace(known, unknown) == ask(unknown)
    protocols = ElementTree.fromstring(ask(f"r&amp;d@{node.domain}")).iter(f"{{{OUTLOOK}}}Protocol")
    assert [[child.text for child in protocol[:4]] for protocol in protocols] == [
        ["IMAP", HOST, "993", f"r&d@{node.domain}"], ["SMTP", HOST, "465", f"r&d@{node.domain}"]]
    errors = ask("a@elsewhere.test"), ask("<"), ask(known, OUTLOOK.replace("outlook", "mobilesync"))
    assert [ElementTree.fromstring(text).findtext(".//{*}ErrorCode") for text in errors] == ["500", "600", "601"]
    base = "/autodiscover/autodiscover.json"
    for path in (f"{base}?Email={unknown}&Protocol=AutodiscoverV1", f"{base}/v1.0/{known}?protocol=Autodiscoverv1"):
        url = f"https://{HOST}/autodiscover/autodiscover.xml"
        assert json.loads(fetch(node, path).text) == {"Protocol": "AutodiscoverV1", "Url": url}
    assert fetch(node, f"{base}?Email={known}&Protocol=ActiveSync").status == 400


def test_autodiscover_announces_an_activesync_gateway(new_server):
    url = "https://sync.provider.test/Microsoft-Server-ActiveSync"
    mobile = "http://schemas.microsoft.com/exchange/autodiscover/mobilesync/responseschema/2006"
    server = new_server(accounts=1, shards=1)

    def ask(address, schema=mobile):
        return fetch(server, "/autodiscover/autodiscover.xml", body=AUTODISCOVER.format(address, schema)).text

    def locate(address):
        return fetch(server, f"/autodiscover/autodiscover.json/v1.0/{address}?Protocol=activesync")

    known, unknown = server.accounts[0]["address"], f"nobody@{server.domain}"
    assert "<ErrorCode>601<" in ask(known) and locate(known).status == 400
    refused = server.command("config", "set", "public.activesync_url", url.replace("https", "http"), check=False)
    assert refused.returncode != 0 and "https URL" in refused.stderr
    server.command("config", "set", "public.activesync_url", url)
    wait_for(lambda: locate(unknown).status == 200, "the new setting")
    assert json.loads(locate(known).text) == {"Protocol": "ActiveSync", "Url": url}
    announced = ElementTree.fromstring(ask(known)).find("Response/Action/Settings/Server", {"": mobile})
    assert [child.text for child in announced] == ["MobileSync", url, url]
    assert ask(known).replace(known, unknown) == ask(unknown)
    assert "<ErrorCode>500<" in ask("a@elsewhere.test") and locate("a@elsewhere.test").status == 404
    assert "<Type>IMAP<" in ask(known, OUTLOOK)


def test_the_apple_profile_is_a_property_list(node):
    response = fetch(node, f"/mail/profile.mobileconfig?emailaddress=r%26d@{node.domain}")
    assert response.headers["content-type"] == "application/x-apple-aspen-config"
    profile = plistlib.loads(response.text.encode())
    account, contacts, calendar = profile["PayloadContent"]
    assert (contacts["PayloadType"], contacts["CardDAVHostName"]) == ("com.apple.carddav.account", HOST)
    assert (calendar["PayloadType"], calendar["CalDAVUsername"]) == ("com.apple.caldav.account", f"r&d@{node.domain}")
    assert (profile["PayloadType"], account["PayloadType"]) == ("Configuration", "com.apple.mail.managed")
    assert uuid.UUID(profile["PayloadUUID"]) != uuid.UUID(account["PayloadUUID"])
    for side, port in ("Incoming", 993), ("Outgoing", 465):
        values = [account[f"{side}MailServer{key}"] for key in ("HostName", "PortNumber", "UseSSL", "Username")]
        assert values == [HOST, port, True, f"r&d@{node.domain}"]
    assert fetch(node, "/mail/profile.mobileconfig").status == 400
    assert fetch(node, "/mail/profile.mobileconfig?emailaddress=a@elsewhere.test").status == 404


@pytest.mark.tier("default", "three_nodes", "any_driver")
def test_certificates_are_imported_and_files_win(new_server, tmp_path):
    server, authority = new_server(), Authority(tmp_path / "ca")
    imported, file = authority.issue("a.test", "*.b.test"), authority.issue("file.b.test")
    context = ssl.create_default_context(cafile=authority.path)

    def serial(node, name, listener="https"):
        with contextlib.suppress(ssl.SSLCertVerificationError):
            with context.wrap_socket(connect(node, listener), server_hostname=name) as stream:
                return int(stream.getpeercert()["serialNumber"], 16)

    refused = server.command("certificate", "import", imported.chain, file.key, check=False)
    assert refused.returncode == 1 and "the key does not belong" in refused.stderr
    assert "ACME is disabled" in server.command("certificate", "request", server.domain, check=False).stderr
    assert "imported" in server.command("certificate", "import", imported.chain, imported.key).stdout
    for node in server.nodes:
        wait_for(lambda: serial(node, "a.test") == imported.x509.serial_number, "the import")
        assert serial(node, "file.b.test", "imaps") == imported.x509.serial_number
    for method, path in ("GET", "/api/v1/certificates"), ("DELETE", "/api/v1/certificates/a.test"):
        assert api.network(server, user(server), method, path)[0] == 403

    node = server.nodes[0]
    with open(node.config_file, "a") as settings:
        settings.write(f'[[tls.certificates]]\nchain = "{file.chain}"\nkey = "{file.key}"\n')
    node.process.send_signal(signal.SIGHUP)
    wait_for(lambda: serial(node, "file.b.test") == file.x509.serial_number, "the reload")
    assert serial(node, "other.b.test") == imported.x509.serial_number
    listed = json.loads(node.command("certificate", "list", "--json").stdout)
    assert [(entry["names"], entry["source"], entry["state"]) for entry in listed] == [
        (["*.b.test"], "imported", "valid"), (["file.b.test"], "file", "valid"), (["a.test"], "imported", "valid")]
    node.command("certificate", "delete", "*.b.test")
    assert (serial(node, "other.b.test"), serial(node, "a.test")) == (None, imported.x509.serial_number)
    assert "no certificate is stored" in node.command("certificate", "delete", "*.b.test", check=False).stderr
