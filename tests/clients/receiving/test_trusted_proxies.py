"""Tests PROXY version 1, X-Forwarded-For and XCLIENT, behind nginx and HAProxy.

The proxies connect from addresses of their own. Only nginx's mail proxy cannot, and uses 127.0.0.1.
"""

import base64
import contextlib
import http.client
import json
import smtplib
import socket
import subprocess

import pytest

import mail
import programs
from conftest import needs
from hostile import Wire, try_login
from nodes import STOP_SECONDS_MAX, Server, free_port
from tenants import Tenant, console

pytestmark = pytest.mark.tier("full", "any_nodes")

BALANCER, WEB_PROXY, MAIL_PROXY, STRANGER = "127.0.8.1", "127.0.8.2", "127.0.8.3", "127.0.8.4"
PER_ADDRESS = 6
LISTS = f'proxy_from = ["{BALANCER}"]\nforwarded_from = ["{WEB_PROXY}"]\nxclient_from = ["{MAIL_PROXY}", "127.0.0.1"]\n'
CONFIG = f"[login]\nfailure_delay = 0\n[sessions]\nmax_per_address = {PER_ADDRESS}\n[filter]\ngreylist = false\n"


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    made = Server(tmp_path_factory.mktemp("proxies"), accounts=1, config=CONFIG)
    for node in made.nodes:
        node.config_file.write_text(node.config_file.read_text().replace("[listen]\n", "[listen]\n" + LISTS))
    yield made.start()
    made.stop()


@pytest.fixture
def ann(server):
    return Tenant(server).ann


@contextlib.contextmanager
def running(name, port, *arguments):
    def listens():
        assert process.poll() is None, f"{name} has ended; see its standard error"
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    process = subprocess.Popen([programs.folder(name) / "usr/sbin" / name, *arguments])
    try:
        mail.wait_for(listens, f"the start of {name}")
        yield "127.0.0.1", port
    finally:
        process.terminate()
        process.wait(STOP_SECONDS_MAX)


def nginx(folder, port, web="", rest=""):
    modules = "".join(f"load_module {path};" for path in programs.folder("nginx").glob("usr/lib/nginx/modules/*.so"))
    paths = "".join(f"{kind}_temp_path {folder};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    (folder / "nginx.conf").write_text(f"""{modules} daemon off; master_process off; pid {folder}/pid; events {{}}
        http {{ access_log off; {paths} {web} }} {rest}""")
    return running("nginx", port, "-e", "stderr", "-c", folder / "nginx.conf")


def at(server, listener):
    return "%s:%d" % server.address(listener)


def request(address, source, method, path, headers, body=None):
    with contextlib.closing(http.client.HTTPConnection(*address, timeout=30, source_address=(source, 0))) as connection:
        connection.request(method, path, body, headers)
        return connection.getresponse().status


def sign_in(address, source, account, forwarded):
    headers = {"x-requested-with": "estafette", "content-type": "application/json", "x-forwarded-for": forwarded}
    return request(address, source, "POST", "/api/v1/session", headers, json.dumps({key: account[key] for key in ("username", "password")}))


def expect_clients(server, account, *expected):
    def clients():
        return {one["client"] for one in json.loads(server.command("session", "history", account["username"], "--json").stdout)}

    mail.wait_for(lambda: len(clients()) >= len(expected), "the sign-in history")
    assert clients() == set(expected)


def connect(server, listener, source, client=None):
    """Connects and reads the greeting. `client` goes into a PROXY header."""
    wire = Wire(server.address(listener), 30, source)
    if client:
        wire.send(f"PROXY TCP4 {client} 127.0.0.1 40000 143\r\n".encode())
    if listener.endswith("s"):
        wire.start_tls(server.tls())
    wire.greeting = None if listener == "https" else wire.line()
    return wire


def received(server, account):
    with mail.imap(server, account) as client:
        mail.wait_for(lambda: mail.bodies(client) + mail.bodies(client, "Junk"), "the message")
        return (mail.bodies(client) + mail.bodies(client, "Junk"))[0].decode()


@needs("nginx")
@pytest.mark.parametrize("listener, guesser", [("http", "127.0.7.1"), ("https", "127.0.7.2")])
def test_behind_a_reverse_proxy_only_the_guesser_is_blocked(server, ann, tmp_path, listener, guesser):
    port = free_port("127.0.0.1")
    web = f"""server {{ listen 127.0.0.1:{port}; location / {{ proxy_pass {listener}://{at(server, listener)}; proxy_bind {WEB_PROXY};
        proxy_set_header Host $http_host; proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for; }} }}"""
    basic = {"authorization": "Basic " + base64.b64encode(f"{ann['username']}:{ann['password']}".encode()).decode(), "depth": "0"}
    with nginx(tmp_path, port, web) as proxy:
        statuses = [sign_in(proxy, guesser, {"username": f"nobody{n}", "password": "x"}, f"é, 192.0.2.{n}") for n in range(21)]
        assert statuses == [401] * 20 + [429]
        assert sign_in(proxy, "127.0.7.9", ann, guesser) == 200
        expect_clients(server, ann, "127.0.7.9")
        for method, path, status in ("GET", "/api/v1/me", 200), ("GET", "/.well-known/jmap", 200), ("PROPFIND", "/dav/", 207):
            assert [request(proxy, source, method, path, basic) for source in (guesser, "127.0.7.9")] == [429, status], path


def test_only_trusted_hosts_can_forward_a_client(server, ann):
    assert sign_in(server.address("http"), WEB_PROXY, ann, f"192.0.2.1, 198.51.100.7, {WEB_PROXY}") == 200
    for source in STRANGER, BALANCER:
        assert sign_in(server.address("http"), source, ann, "192.0.2.2") == 200
    expect_clients(server, ann, "198.51.100.7", STRANGER, BALANCER)


@needs("haproxy")
def test_the_lists_apply_to_the_address_in_a_header_of_haproxy(server, ann, tmp_path):
    web, smtp = free_port("127.0.0.1"), free_port("127.0.0.1")
    (tmp_path / "haproxy.cfg").write_text(f"""global
        maxconn 50
    defaults
        timeout connect 30s
        timeout client 30s
        timeout server 30s
        source {BALANCER}
    listen web
        bind 127.0.0.1:{web}
        server one {at(server, "https")} send-proxy ssl verify none
    listen smtp
        bind 127.0.0.1:{smtp}
        server one {at(server, "smtp")} send-proxy\n""")
    with running("haproxy", smtp, "-db", "-f", tmp_path / "haproxy.cfg") as proxy:
        for source, forwarded in (WEB_PROXY, "2001:db8::7"), (STRANGER, "192.0.2.2"):
            assert sign_in(("127.0.0.1", web), source, ann, forwarded) == 200
        for source, code in (MAIL_PROXY, 220), (STRANGER, 550):
            with smtplib.SMTP(*proxy, timeout=30, source_address=(source, 0)) as client:
                client.ehlo()
                assert (client.has_extn("xclient"), client.docmd("XCLIENT ADDR=192.0.2.4")[0]) == (code == 220, code)
    expect_clients(server, ann, "2001:db8::7", STRANGER)


@needs("nginx")
def test_a_header_of_version_1_names_the_client(server, ann, tmp_path):
    port = free_port("127.0.0.1")
    stream = f"stream {{ server {{ listen 127.0.0.1:{port}; proxy_pass {at(server, 'imaps')}; proxy_bind {BALANCER}; proxy_protocol on; }} }}"
    with nginx(tmp_path, port, rest=stream) as proxy:
        for wire in Wire(proxy, 30, "127.0.7.3").start_tls(server.tls()), connect(server, "imaps", BALANCER, "192.0.2.3"):
            with wire:
                assert try_login(wire, "imap", ann["username"], ann["password"]).startswith(b"l OK")
    expect_clients(server, ann, "127.0.7.3", "192.0.2.3")
    with connect(server, "imap", BALANCER, "192.0.2") as malformed, connect(server, "imap", STRANGER, "192.0.2.3") as untrusted:
        assert malformed.greeting == b"" and untrusted.line().startswith(b"PROXY BAD")


@needs("nginx")
def test_the_client_of_a_mail_proxy_cannot_use_xclient_itself(server, ann, tmp_path):
    port, lookup = free_port("127.0.0.1"), free_port("127.0.0.1")
    web = f"""server {{ listen 127.0.0.1:{lookup}; add_header Auth-Status OK; add_header Auth-Server 127.0.0.1;
        add_header Auth-Port {server.address("smtp")[1]}; return 200; }}"""
    rest = f"mail {{ auth_http 127.0.0.1:{lookup}/; server {{ listen 127.0.0.1:{port}; protocol smtp; smtp_auth none; xclient on; }} }}"
    with nginx(tmp_path, port, web, rest) as proxy, smtplib.SMTP(*proxy, "client.test", 30, ("127.0.7.4", 0)) as client:
        client.sendmail("a@example.org", [ann["address"]], "Subject: x\r\n\r\nText\r\n")
        assert client.docmd("XCLIENT ADDR=192.0.2.5")[0] == 550
    assert "Received: from client.test ([127.0.7.4])" in received(server, ann)


@needs("swaks")
def test_xclient_reaches_the_trace_the_log_and_the_filter(server, ann):
    def swaks(address):
        return subprocess.run(["swaks", "--server", at(server, "smtp"), "--tls", "--from", "a@example.org", "--to", ann["address"],
                               "--xclient-addr", address, "--xclient-port", "4711", "--xclient-helo", "real.test",
                               "--xclient-name", "[UNAVAILABLE]"], capture_output=True, text=True, timeout=60).stdout

    console(server, "PATCH", "/filter", {"deny": ["203.0.113.0/24"]})
    assert "queued as" in swaks("IPV6:2001:db8::6")
    assert "Received: from real.test ([IPv6:2001:db8::6])" in received(server, ann)
    assert "client=[2001:db8::6]:4711" in server.log()
    assert "Client host rejected" in swaks("203.0.113.9")


def test_xclient_logs_nobody_in(server, ann):
    with contextlib.closing(mail.submission(server, ann)) as client:
        for wrong in "", "ADDR=x", "ADDR=192.0.2.7 PORT=65536", "COLOUR=red":
            assert client.docmd("XCLIENT", wrong)[0] == 501
        assert [client.docmd(one)[0] for one in (f"MAIL FROM:<{ann['address']}>", "XCLIENT ADDR=192.0.2.7", "RSET")] == [250, 503, 250]
        assert client.docmd(f"XCLIENT ADDR=192.0.2.8 LOGIN={ann['username']}")[0] == 220
        assert client.mail(ann["address"])[0] == 530
        client.login(ann["username"], ann["password"])
    expect_clients(server, ann, "127.0.0.1", "192.0.2.8")


@pytest.mark.parametrize("protocol, command", [("imap", 'i ID ("x-originating-ip" "{}")\r\n'), ("pop3", "XCLIENT ADDR={} PORT=1 TTL=4\r\n")])
def test_imap_and_pop3_proxies_name_their_client_once(server, ann, protocol, command):
    for source in MAIL_PROXY, STRANGER:
        with connect(server, protocol + "s", source) as wire:
            for client in "192.0.2.9", "192.0.2.10":
                wire.ask(command.format(client).encode())
            assert try_login(wire, protocol, ann["username"], ann["password"]).startswith((b"l OK", b"+OK"))
    expect_clients(server, ann, "192.0.2.9", STRANGER)


@pytest.mark.tier("full", "three_nodes")
def test_connection_limits_apply_to_clients_and_not_to_proxies(server):
    node = server.nodes[0]
    with contextlib.ExitStack() as stack:
        wires = [stack.enter_context(connect(node, "smtp", MAIL_PROXY)) for _ in range(PER_ADDRESS + 1)]
        assert [wire.ask(b"XCLIENT ADDR=192.0.2.11\r\n")[:3] for wire in wires] == [b"220"] * PER_ADDRESS + [b"421"]
        for wire in [stack.enter_context(connect(node, "https", WEB_PROXY)) for _ in range(PER_ADDRESS + 1)]:
            assert wire.ask(b"GET /api/v1/me HTTP/1.1\r\nHost: localhost\r\n\r\n").startswith(b"HTTP/1.1 401")
