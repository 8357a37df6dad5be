"""Tests the feeds of checksums, between two servers."""

import http.server
import json
import re
import threading
import urllib.error
import urllib.request

import pytest

from clock import Clock
from conftest import needs
from mail import wait_for
from tenants import Tenant, console
from test_filter_defaults import places, report, send, start, unique_text
from test_filter_reports import await_reports, names, reported, score, scored, stranger  # noqa: F401 (fixture)

pytestmark = pytest.mark.tier("full", "any_driver")


def url_of(node):
    return "http://{}:{}/api/v1/filter/feed".format(*node.address("http"))


def download(node):
    with urllib.request.urlopen(url_of(node), timeout=30) as response:
        return response.read()


def checksums(node):
    return download(node).splitlines()[2:-1]


def key_of(node):
    return re.search(r"feed: ([0-9a-f]{64})$", node.command("filter", "status").stdout, re.M)[1]


def subscribe(node, urls, key, check=True, **weight):
    feeds = json.dumps([{"url": url, "key": key, **weight} for url in urls])
    return node.command("config", "set", "filter.feeds", feeds, check=check)


def subscriber(folder, names, **options):  # noqa: F811
    return start(folder, names, 'greylist = false\nupdate_interval = "1s"', **options)


def feeds(node):
    return console(node, "GET", "/filter/status")["items"][0]["feeds"]


def checksums_in_use(node):
    return sum(feed["checksums"] for feed in feeds(node))


def await_error(node, error):
    wait_for(lambda: error in (feeds(node)[0]["error"] or ""), f"the error '{error}'")


@pytest.fixture(scope="module")
def publisher(tmp_path_factory, names):  # noqa: F811
    """A site whose feed lists one text, and that text."""
    node = start(tmp_path_factory.mktemp("publisher"), names, "greylist = false\nbulk_recipients = 6", accounts=8)
    text, other = unique_text(), Tenant(node)
    reporters = [node.accounts[0], other.ann]
    subject = send(node, reporters + node.accounts[1:5], stranger(), text)
    assert set(places(node, subject)) == {"inbox"}
    report(node, reporters, subject)
    with pytest.raises(urllib.error.HTTPError, match="404"):
        download(node)
    node.command("config", "set", "filter.publish_feed", "true")
    wait_for(lambda: console(node, "GET", "/filter/status")["feed_public_key"] and checksums(node), "the checksum")
    yield node, text, other
    node.stop()


@pytest.fixture
def mirror():
    """A web server that serves its attribute `file`."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            file = server.file
            self.send_response(200)
            self.send_header("Content-Length", str(len(file)))
            self.end_headers()
            self.wfile.write(file)

    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    yield server
    server.shutdown()
    server.server_close()


def test_a_subscriber_scores_the_bulk_texts_that_two_customers_reported(tmp_path, names, publisher):  # noqa: F811
    site, text, other = publisher
    private, of_one, late = unique_text(), unique_text(), unique_text()
    reported(site, [site.accounts[0], other.ann], stranger(), private)
    subject = send(site, site.accounts[:6], stranger(), of_one)
    places(site, subject)
    report(site, site.accounts[:2], subject)
    # This text becomes bulk mail only after its reports.
    reported(site, [site.accounts[0], other.ann], stranger(), late)
    await_reports(site)
    send(site, site.accounts[1:7], stranger(), late)

    node = subscriber(tmp_path, names)
    try:
        subscribe(node, [url_of(site)], key_of(site), weight=4)
        wait_for(lambda: checksums_in_use(node) == 2, "both texts")
        person = node.accounts[1]
        assert scored(node, person, stranger(), f"Dear Annabelle, {text}", "feeds") == (4, "inbox")
        assert scored(node, person, "a@forged.test", late, "feeds") == (4, "junk"), "further evidence decides"
        assert [score(node, person, stranger(), one, "feeds") for one in (private, of_one)] == [None, None]
        assert url_of(site) in node.command("filter", "status").stdout

        site.command("config", "set", "filter.feed_secret", "-", input="q" * 32)
        await_error(node, "no valid signature")
        subscribe(node, [url_of(site)], key_of(site))
        wait_for(lambda: checksums_in_use(node) == 2, "the new key")
        assert score(node, person, stranger(), text, "feeds") == 3
        subscribe(node, [], None)
        wait_for(lambda: not any((node.data / "store/filter-feeds").iterdir()), "the removal of the file")
        assert score(node, person, stranger(), text, "feeds") is None
    finally:
        node.stop()


def test_feeds_do_not_junk_mail_alone(tmp_path, names, publisher, mirror):  # noqa: F811
    site, text, _ = publisher
    mirror.file = download(site)
    urls = [f"http://127.0.0.1:{mirror.server_port}/{name}" for name in "abc"]
    node = subscriber(tmp_path, names)
    try:
        subscribe(node, urls, key_of(site), weight=5)
        wait_for(lambda: [bool(feed["checksums"]) for feed in feeds(node)] == [True] * 3, "all feeds")
        assert scored(node, node.accounts[1], stranger(), text, "feeds") == (5, "inbox")
        assert "between 1 and 5" in subscribe(node, urls, key_of(site), check=False, weight=6).stderr
    finally:
        node.stop()


@needs("gcc")
def test_a_changed_replayed_or_expired_feed_is_refused(tmp_path, names, publisher, mirror):  # noqa: F811
    site, text, _ = publisher
    old = download(site)
    wait_for(lambda: download(site) != old, "a newer file")
    mirror.file = new = download(site)
    clock = Clock(tmp_path)
    node = subscriber(tmp_path, names, environment=clock.environment)
    try:
        subscribe(node, [f"http://127.0.0.1:{mirror.server_port}/feed"], key_of(site), weight=2)
        wait_for(lambda: checksums_in_use(node), "the feed")
        for file, error in [
            (new.replace(b"issued ", b"issued 1"), "no valid signature"),
            (new + b" " * 5_000_000, "larger than"),
            (old, "older than the one in use"),
        ]:
            mirror.file = file
            await_error(node, error)
        node.kill()
        node.start()
        assert score(node, node.accounts[1], stranger(), text, "feeds") == 2
        await_error(node, "older than the one in use")
        mirror.file = new
        clock.advance(3.1)
        await_error(node, "expired")
        assert checksums_in_use(node) == 0 and score(node, node.accounts[1], stranger(), text, "feeds") is None
    finally:
        node.stop()
