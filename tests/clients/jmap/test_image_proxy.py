"""Tests the proxy through which the webmail loads remote images."""

import contextlib
import http.client
import http.server
import socket
import threading
import time
from urllib.parse import quote

import pytest

from jmap import basic
from mail import wait_for
from nodes import Server
from tenants import Tenant
from test_admission import accounts, begin, held, metric, silent  # noqa: F401 (fixtures)

pytestmark = pytest.mark.tier("full", "any_nodes", "any_driver")

PNG = b"\x89PNG\r\n\x1a\n" + bytes(20)
MAX_BYTES = 8 * 2**20
FILES = {"/image": PNG, "/largest": PNG.ljust(MAX_BYTES), "/large": PNG.ljust(MAX_BYTES + 1), "/page": b"<html>",
         "/svg": b'<svg xmlns="http://www.w3.org/2000/svg"/>', "/empty": b"", "/slow": PNG}


class Sender(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.asked.append(self.headers)
        path, _, target = self.path.partition("?")
        self.send_response(302 if path == "/moved" else 200 if path in FILES else 404)
        self.send_header("location", target or path)
        self.send_header("content-type", "text/html" if path == "/image" else "image/png")
        self.send_header("set-cookie", "tracker=1")
        self.end_headers()
        with contextlib.suppress(OSError):
            self.wfile.write(FILES.get(path, PNG))
            for _ in range(40 if path == "/slow" else 0):
                time.sleep(1)
                self.wfile.write(b" ")

    def log_message(self, *_):
        pass


@pytest.fixture
def sender():
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Sender) as site:
        site.asked, site.url = [], f"http://127.0.0.1:{site.server_port}"
        threading.Thread(target=site.serve_forever, daemon=True).start()
        yield site
        site.shutdown()


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    made = Server(tmp_path_factory.mktemp("images"), config='[egress]\nallow_networks = ["127.0.0.1/32"]\n').start()
    yield made
    made.stop()


def path_of(url):
    return f"/jmap/image?url={quote(url, safe='')}"


def fetch(node, url, headers):
    with contextlib.closing(http.client.HTTPConnection(*node.address("http"), timeout=60)) as connection:
        connection.request("GET", path_of(url), headers=headers)
        response = connection.getresponse()
        return response.status, response.read(), response.headers


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_every_node_fetches_for_a_login_and_tells_nothing_about_the_reader(server, sender):
    login = basic(server.accounts[0])
    assert fetch(server, f"{sender.url}/image", {})[0] == 401
    assert fetch(server, f"{sender.url}/image", login | {"sec-fetch-dest": "image"})[0] == 403
    assert not sender.asked
    private = dict.fromkeys(["user-agent", "referer", "cookie", "accept", "accept-language"], "private")
    for node in server.nodes:
        status, content, headers = fetch(node, f"{sender.url}/moved?/moved?/image#part", login | private)
        assert (status, content, headers["content-type"], headers["set-cookie"]) == (200, PNG, "image/png", None)
        assert (headers["x-content-type-options"], headers["cache-control"]) == ("nosniff", "no-store")
    for headers in sender.asked:
        assert set(headers) == {"accept", "accept-encoding", "connection", "host", "user-agent"}
        assert "private" not in headers.values()


def test_only_images_from_permitted_hosts_are_served(server, sender):
    login = basic(server.accounts[0])
    assert fetch(server, f"{sender.url}/largest", login)[1] == FILES["/largest"]
    with socket.create_server(("127.0.0.2", 0)) as inside:
        urls = [f"http://{host}:{inside.getsockname()[1]}/" for host in ("127.0.0.2", "0x7f000002", "[::ffff:127.0.0.2]")]
        urls += ["file:///etc/hostname", sender.url.replace("//", "//ann:secret@") + "/image"]
        urls += [sender.url + path for path in ("/large", "/page", "/svg", "/empty", "/missing", "/moved")]
        answers = {fetch(server, before + url, login)[:2] for url in urls for before in ("", f"{sender.url}/moved?")}
        assert [status for status, _ in answers] == [502]
        inside.setblocking(False)
        with pytest.raises(BlockingIOError):
            inside.accept()
    assert fetch(server, f"{sender.url}/image?{'x' * 4096}", login)[0] == 400


def test_an_image_that_trickles_is_given_up(server, sender):
    assert fetch(server, f"{sender.url}/slow", basic(server.accounts[0]))[0] == 502


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_a_customer_fills_only_its_share_and_only_while_connected(server, sender, silent, held):  # noqa: F811
    node, greedy, other = server.nodes[0], accounts(Tenant(server), 3), Tenant(server).ann
    for account in [*greedy, other]:
        assert fetch(node, f"{sender.url}/image", basic(account))[0] == 200
    path = path_of(f"http://127.0.0.1:{silent.getsockname()[1]}/")
    waiting = [begin(node, held, account, "GET", path) for account in greedy * 6]
    wait_for(lambda: metric(node, "waiting", "images") == 2, "the full share")
    assert fetch(node, f"{sender.url}/image", basic(other))[0] == 200
    assert metric(node, "used_ratio", "images") == 16 / 64
    for connection in waiting:
        connection.close()
    wait_for(lambda: metric(node, "used_ratio", "images") == 0, "the end of the fetches", 8)


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_an_account_cannot_flood_a_site(server):
    node, login = server.nodes[0], basic(server.accounts[1])
    assert any(fetch(node, "none", login)[0] == 429 for _ in range(5000))
    assert fetch(node, "none", basic(server.accounts[2]))[0] == 502
