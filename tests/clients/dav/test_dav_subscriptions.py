"""Tests subscriptions: read-only calendars that the server fetches from a URL."""

import base64
import concurrent.futures
import json
import subprocess
import threading
import time

import pytest

import mail
from backups import Repository
from clustered import group_of, leader
from dav import Dav, calendar, component, event
from failpoints import require_failpoints
from jmap import CONFIG
from nodes import Cluster, Node
from programs import fixture_needs
from tenants import Tenant, console, home
from web_site import WebSite

pytestmark = pytest.mark.tier("full", "any_driver")

SOURCE = '<source xmlns="http://calendarserver.org/ns/">%s</source>'
STATE = SOURCE % "" + '<refreshed xmlns="urn:estafette:dav"/><refresh-error xmlns="urn:estafette:dav"/>'
EGRESS = '[egress]\nallow_networks = ["127.0.0.1/32"]\n'
# A subscription is stale after a second.
HURRIED = {"FAILPOINTS": "dav::short-refresh=return"}


@pytest.fixture(scope="module")
@fixture_needs("openssl")
def certificate(tmp_path_factory):
    folder = tmp_path_factory.mktemp("certificate")
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=feeds",
                    "-addext", "subjectAltName=IP:127.0.0.1", "-addext", "basicConstraints=critical,CA:FALSE",
                    "-out", folder / "cert.pem", "-keyout", folder / "key.pem"], check=True, capture_output=True)
    return folder / "cert.pem", folder / "key.pem"


@pytest.fixture(scope="module")
def server(tmp_path_factory, certificate):
    config = f'{CONFIG}{EGRESS}ca = "{certificate[0]}"\n'
    made = Node(tmp_path_factory.mktemp("feeds"), accounts=1, shards=1, config=config, environment=HURRIED).start()
    yield made
    made.stop()


@pytest.fixture
def tenant(server):
    return Tenant(server)


@pytest.fixture
def ann(server, tenant):
    return Dav(server, tenant.ann)


@pytest.fixture
def site():
    with WebSite() as made:
        yield made


def feed(*events):
    return calendar("METHOD:PUBLISH", *(line for uid, title in events for line in component(uid, f"SUMMARY:{title}")))


def subscribe(client, url, name="feed"):
    source = SOURCE % f"<D:href>{url}</D:href>"
    return client.xml("MKCALENDAR", f"{client.calendars}{name}/", "C:mkcalendar", f"<D:set><D:prop>{source}</D:prop></D:set>")


def state(client, name="feed"):
    (found,) = client.find(f"{client.calendars}{name}/", STATE, "0").values()
    return found.findtext(".//{*}source/{DAV:}href"), found.findtext(".//{*}refreshed"), found.findtext(".//{*}refresh-error")


def titles(client, name="feed"):
    found = client.multistatus("REPORT", f"{client.calendars}{name}/", "D:sync-collection", "<D:sync-token/><D:prop><C:calendar-data/></D:prop>")[0]
    return sorted(one.findtext(".//{*}calendar-data").split("SUMMARY:")[1].split()[0] for one in found.values())


def refresh(client, site):
    """Reads the subscription until the server has fetched it again. A reader waits for so short a refresh."""
    before = len(site.requests)
    mail.wait_for(lambda: time.sleep(0.1) or (state(client) and len(site.requests) > before), "a refresh")


@pytest.mark.tier("default", "any_driver")
def test_a_feed_is_a_read_only_calendar(server, tenant, ann, site):
    parties = f"ORGANIZER:mailto:{tenant.ann['address']}", f"ATTENDEE:mailto:{tenant.bob['address']}"
    alarm = "BEGIN:VALARM", "ACTION:DISPLAY", "TRIGGER:-PT5M", "END:VALARM"
    site.pages["/a"] = calendar(*component("a", "SUMMARY:Match", "DURATION:PT1H", *parties, *alarm), *component("a", "SUMMARY:Twin"),
                                *component("bad", start="DTSTART:soon"))
    url = ann.calendars + "feed/"
    assert subscribe(ann, site.url + "/a").status == 201 and titles(ann) == ["Match", "Twin"]
    source, refreshed, error = state(ann)
    assert (source, error) == (site.url + "/a", "") and abs(int(refreshed) - time.time()) < 60
    listed = ann.find(ann.calendars, "<D:resourcetype/><D:current-user-privilege-set/>")["feed"]
    assert listed.find(".//{DAV:}resourcetype/{*}calendar") is not None and listed.find(".//{DAV:}bind") is None
    for name in ann.sync(url)[0]:
        found = ann("GET", url + name)
        assert "VALARM" not in found.text and "schedule-tag" not in found.headers
        assert ann("DELETE", url + name).status == ann("PUT", url + name, found.text).status == 403
    assert ann("PUT", url + "new.ics", event("new")).status == 403
    busy = calendar("METHOD:REQUEST", "BEGIN:VFREEBUSY", "UID:b", "DTSTAMP:20260101T000000Z", "DTSTART:20900301T000000Z",
                    "DTEND:20900302T000000Z", parties[0], f"ATTENDEE:mailto:{tenant.ann['address']}", "END:VFREEBUSY")
    answer = ann("POST", ann.calendars + "outbox/", busy, content_type="text/calendar").text
    assert "2.0;" in answer and "FBTYPE" not in answer
    def patch(content):
        return ann.xml("PROPPATCH", url, "D:propertyupdate", f"<D:set><D:prop>{content}</D:prop></D:set>").text
    assert "200 OK" in patch("<D:displayname>Football</D:displayname>") and "403" in patch(SOURCE % "https://example.org/")
    assert ann.find(url, "<D:displayname/>", "0")["feed"].findtext(".//{DAV:}displayname") == "Football" and len(titles(ann)) == 2
    assert ann.used() > 0 and ann("DELETE", url).status == 204 and ann.used() == 0
    assert json.loads(server.command("history", "documents", tenant.ann["address"], "--json").stdout) == []
    bob = Dav(server, tenant.bob)
    assert bob.sync(bob.calendar)[0] == {}


def test_a_first_fetch_that_fails_creates_nothing(ann, site):
    site.pages |= {"/page": "<html>Sign in</html>", "/large": "x" * (17 << 20), "/a": feed(("a", "A")),
                   "/inside": (302, {"location": site.url.replace("127.0.0.1", "127.0.0.2") + "/a"}, ""),
                   "/loop": (302, {"location": "/loop"}, "")}
    for url, status, reason in [
        (site.url + "/missing", 502, "404"), (site.url + "/page", 502, "calendar file"), (site.url + "/large", 502, "too large"),
        (site.url + "/inside", 502, "not a public address"), ("https://10.0.0.1/a", 502, "not a public address"),
        (site.url + "/loop", 502, "redirects"), ("http://127.0.0.1:25/", 502, "URL"), ("file:///etc/hostname", 403, "webcal"),
        (site.url.replace("//", "//a:b@") + "/a", 403, "only to an https"),
    ]:
        refusal = subscribe(ann, url)
        assert refusal.status == status and reason in refusal.text, url
    assert "feed" not in ann.find(ann.calendars) and site.visits("/a") == []
    assert [subscribe(ann, site.url + "/a", number).status for number in range(21)] == [201] * 20 + [403]
    assert 429 in [subscribe(ann, site.url + "/missing").status for _ in range(40)]


def test_a_refresh_writes_only_what_has_changed(server, tenant, ann, site):
    require_failpoints()
    url = ann.calendars + "feed/"
    site.pages["/a"] = feed(("a", "Same"), ("b", "Old"), ("c", "Gone"))
    subscribe(ann, site.url + "/a")
    names, token = ann.sync(url)
    site.pages["/a"] = feed(("z", "Gone"), ("y", "Old"), ("x", "Same")).replace("DTSTAMP:2026", "DTSTAMP:2027")
    refresh(ann, site)
    assert ann.sync(url, token) == ({}, token)
    changed = feed(("a", "Same"), ("b", "New"))
    site.pages["/a"] = lambda request: (304, {}, "") if request.headers["if-none-match"] == '"1"' else (200, {"etag": '"1"'}, changed)
    refresh(ann, site)
    changes = ann.sync(url, token)[0]
    assert sorted(changes.values()) == [False, True] and set(changes) < set(names)
    refresh(ann, site)
    assert site.requests[-1].headers["if-none-match"] == '"1"' and (titles(ann), state(ann)[2]) == (["New", "Same"], "")
    for page, code in [((500, {}, ""), "unreachable"), (feed(("d", "Cut")).removesuffix("END:VCALENDAR\r\n"), "not-a-calendar"), (changed, "")]:
        site.pages["/a"] = page
        refresh(ann, site)
        assert (state(ann)[2], titles(ann)) == (code, ["New", "Same"])
    assert json.loads(server.command("history", "documents", tenant.ann["address"], "--json").stdout) == []


def test_a_full_account_keeps_its_old_events(server, tenant, site):
    require_failpoints()
    small = Dav(server, tenant.create("small", quota=2**20))
    site.pages["/a"] = feed(("a", "Old"))
    subscribe(small, site.url + "/a")
    site.pages["/a"] = feed(("b", "x" * 1_200_000))
    mail.wait_for(lambda: state(small)[2] == "over-quota", "the error")
    assert titles(small) == ["Old"]


def test_only_readers_cause_a_fetch_and_they_wait_little(ann, site):
    require_failpoints()
    released = threading.Event()
    site.pages["/a"] = feed(("a", "Old"))
    subscribe(ann, site.url + "/a")
    site.pages["/a"] = lambda _: released.wait(15) and feed(("a", "New"))
    time.sleep(1.5)
    assert len(site.requests) == 1
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        assert list(pool.map(lambda _: titles(ann), range(8))) == [["Old"]] * 8
    assert len(site.requests) == 2
    released.set()
    mail.wait_for(lambda: titles(ann) == ["New"], "the refresh")


def test_the_login_in_a_url_is_shown_to_nobody(server, tenant, ann, certificate, tmp_path):
    with WebSite(certificate) as first, WebSite(certificate) as second:
        first.pages["/private-token"], second.pages["/a"] = (302, {"location": second.url + "/a"}, ""), feed(("a", "A"))
        assert subscribe(ann, first.url.replace("https://", "webcal://ann:pass%40word@") + "/private-token").status == 201
        require_failpoints()
        refresh(ann, first)
        assert {one.headers["authorization"] for one in first.requests} == {"Basic " + base64.b64encode(b"ann:pass@word").decode()}
        assert not any("authorization" in one.headers for one in second.requests)
        assert state(ann)[0] == first.url + "/private-token" and "source-login" not in ann("PROPFIND", ann.calendars, depth="1").text
        console(server, "PUT", f"{home(tenant.ann)}/mailboxes/acl/{tenant.bob['address']}", {"rights": "lrswite", "calendar": "feed"})
        bob = Dav(server, tenant.bob)
        (name,) = [name for name in bob.find(bob.calendars) if name.startswith("shared~")]
        assert titles(bob, name) == ["A"] and bob("PUT", f"{bob.calendars}{name}/b.ics", event("b")).status == 403
        assert state(bob, name)[0] is None and "private-token" not in bob("PROPFIND", bob.calendars, depth="1").text
        stranger = Dav(server, Tenant(server).ann)
        assert stranger("PROPFIND", f"{stranger.calendars}{name}/", depth="1").status == 404
    server.command("export", tenant.ann["address"], str(tmp_path / "ann.tar"))
    assert b"pass@word" not in (exported := (tmp_path / "ann.tar").read_bytes()) and b"pass%40" not in exported
    assert "private-token" not in server.whole_log()


def test_a_restored_subscription_is_fetched_again(server, tenant, ann, site, tmp_path):
    repository, site.pages["/a"] = Repository(tmp_path), feed(("a", "Old"))
    subscribe(ann, site.url + "/a")
    repository(server, "create")
    ann("DELETE", ann.calendars + "feed/")
    site.pages["/a"] = feed(("b", "New"))
    repository(server, "restore", "--account", tenant.ann["address"])
    mail.wait_for(lambda: titles(ann) == ["New"], "the events")
    assert ann("PUT", ann.calendars + "feed/a.ics", event("a")).status == 403


@pytest.mark.tier("full", "cluster")
def test_a_subscription_survives_a_move_and_the_leader(tmp_path, site):
    require_failpoints()
    cluster = Cluster(tmp_path, nodes=4, accounts=2, shards=2, config=CONFIG + EGRESS, environment=HURRIED).start()
    try:
        account, site.pages["/a"] = cluster.accounts[0], feed(("a", "Same"), ("b", "Old"))
        groups, first = {group["group"]: group for group in cluster.status()["groups"]}, group_of(cluster, account)
        (outside,) = [node for node in cluster.nodes if node.number not in [member["node"] for member in groups[first]["members"]]]
        client = Dav(outside, account)
        assert subscribe(client, site.url + "/a").status == 201
        token = client.sync(client.calendars + "feed/")[1]
        second = next(name for name in groups if name.startswith("shard-") and name != first)
        cluster.command("cluster", "migrate", account["username"], "--to", second.removeprefix("shard-"))
        mail.wait_for(lambda: group_of(cluster, account) != first, "the move", 60)
        leader(cluster, group_of(cluster, account)).kill()
        site.pages["/a"], client = feed(("a", "Same"), ("b", "New")), Dav(cluster, account)
        mail.wait_for(lambda: client("PROPFIND", client.calendar, depth="0").status == 207, "a new leader", 60)
        mail.wait_for(lambda: time.sleep(0.2) or titles(client) == ["New", "Same"], "the refresh", 60)
        assert list(client.sync(client.calendars + "feed/", token)[0].values()) == [True]
    finally:
        cluster.stop()
