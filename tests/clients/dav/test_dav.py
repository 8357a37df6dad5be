"""Tests CardDAV and CalDAV with plain requests: storage, limits, access and clusters."""

import concurrent.futures
import re

import pytest

import mail
from api import local
from clustered import equal, group_of, leader
from dav import Dav, calendar, card, component, event
from jmap import CONFIG
from nodes import Cluster, Server
from tenants import Tenant, call, console
from test_jmap_access import ELSEWHERE, PAGE, app_password, cookie, token

pytestmark = pytest.mark.tier("full", "three_nodes", "any_driver")


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    made = Server(tmp_path_factory.mktemp("dav"), accounts=1, shards=1, config=CONFIG).start()
    yield made
    made.stop()


@pytest.fixture
def tenant(server):
    return Tenant(server)


@pytest.fixture
def ann(server, tenant):
    return Dav(server, tenant.ann)


@pytest.mark.tier("default", "three_nodes", "any_driver")
def test_discovery_leads_to_the_default_collections(server, tenant, ann):
    for name in "caldav", "carddav":
        response = Dav(server, tenant.ann, {})("PROPFIND", f"/.well-known/{name}")
        assert (response.status, response.headers["location"]) == (307, "/dav/")
    principal = ann.find("/dav/", "<D:current-user-principal/>", "0")["dav"].findtext(".//{DAV:}current-user-principal/{DAV:}href")
    (found,) = ann.find(principal, "<C:calendar-home-set/><A:addressbook-home-set/><C:calendar-user-address-set/>", "0").values()
    assert [href.text for href in found.findall(".//{DAV:}prop//{DAV:}href")] == [ann.calendars, ann.books, f"mailto:{tenant.ann['address']}"]
    assert list(ann.find(ann.books))[1:] == ["default", "collected", "directory"]
    assert list(ann.find(ann.calendars))[1:] == ["default", "inbox", "outbox"]
    assert ann("DELETE", ann.book).status == 403
    assert ann("PUT", ann.calendar, "", if_match="nothing").status == 405


@pytest.mark.tier("default", "three_nodes", "any_driver")
def test_bytes_are_kept_and_conflicts_are_reported(ann):
    text, url = card("a/b", "A & <B>", "item1.x-odd;type=a:long\r\n  folded", "PHOTO:" + "x" * 700_000), ann.book + "a%252Fb.vcf"
    etag = ann.put(url, text, if_none_match="*").headers["etag"]
    assert (ann("GET", url).text, ann("GET", url, if_none_match=etag).status) == (text, 304)
    found = ann.multistatus("REPORT", ann.book, "A:addressbook-multiget", f"<D:prop><A:address-data/></D:prop><D:href>{url}</D:href>")[0]
    assert found["a%252Fb.vcf"].findtext(".//{*}address-data") == text
    assert ann("PUT", url, text, if_none_match="*").status == ann("DELETE", url, if_match='"old"').status == 412
    conflict = ann("PUT", ann.book + "other.vcf", card("a/b"))
    assert conflict.status == 409 and "no-uid-conflict" in conflict.text and url in conflict.text
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        statuses = pool.map(lambda number: ann("PUT", url, card("a/b", f"n{number}"), if_match=etag).status, range(8))
        assert sorted(statuses) == [204] + [412] * 7
    assert ann("MOVE", url, destination=ann.books + "collected/b.vcf").status == 201
    assert (ann("GET", url).status, ann("GET", ann.books + "collected/b.vcf").status) == (404, 200)


def test_bad_objects_and_requests_change_nothing(ann):
    book, agenda = ann.book + "a.vcf", ann.calendar + "a.ics"
    ann.put(book, card("a")), ann.put(agenda, event("a"))
    before = ann.sync(ann.book), ann.sync(ann.calendar), ann.used()
    for url, body, condition in [
        (book, "hello", "valid-address-data"),
        (book, card("a") * 2, "valid-address-data"),
        (book, card("a").replace("3.0", "5.0"), "valid-address-data"),
        (book, card("a", "Иван").encode("cp1251"), "valid-address-data"),
        (book, card("a", "n", "NOTE:" + "x" * 10 * 2**20), "max-resource-size"),
        (agenda, event("a", "DESCRIPTION:" + "x" * 2**24), "max-resource-size"),
        (agenda, event("a")[:-10], "valid-calendar-data"),
        (agenda, event("a", start="DTSTART:20270230T100000Z"), "valid-calendar-data"),
        (agenda, event("a", "RRULE:FREQ=DAILY;INTERVAL=0"), "valid-calendar-data"),
        (agenda, event("a", *["BEGIN:X-A"] * 20), "valid-calendar-data"),
        (agenda, calendar(*component("a"), *component("b")), "valid-calendar-object-resource"),
        (agenda, calendar("METHOD:REQUEST", *component("a")), "valid-calendar-object-resource"),
    ]:
        response = ann("PUT", url, body)
        assert response.status == 403 and f":{condition}/>" in response.text, (body[:200], response.text)
    for body in "<a", "<a>" * 100, "<!DOCTYPE a><a/>", "<x:propfind/>":
        assert ann("PROPFIND", ann.book, body).status == 400
    assert ann("PROPFIND", ann.book, " " * 2**22).status == 413
    assert (ann.sync(ann.book), ann.sync(ann.calendar), ann.used()) == before


def test_collections_and_synchronization(ann):
    url, colour = ann.calendars + "work/", '<calendar-color xmlns="http://apple.com/ns/ical/">#123456</calendar-color>'
    def make():
        return ann.xml("MKCALENDAR", url, "C:mkcalendar", "<D:set><D:prop><D:displayname>Work</D:displayname></D:prop></D:set>")
    def patch(content):
        return ann.xml("PROPPATCH", url, "D:propertyupdate", f"<D:set><D:prop>{content}</D:prop></D:set>").text
    assert (make().status, make().status) == (201, 405)
    assert "200 OK" in patch(colour) and "424" in patch("<D:displayname>No</D:displayname><D:getetag>x</D:getetag>")
    found = ann.find(url, "<D:displayname/>" + colour, "0")["work"]
    assert (found.findtext(".//{DAV:}displayname"), found.findtext(".//{*}calendar-color")) == ("Work", "#123456")
    for name in "abc":
        ann.put(url + name, event(name))
    part, middle = ann.sync(url, more="<D:limit><D:nresults>2</D:nresults></D:limit>")
    rest, first = ann.sync(url, middle)
    assert (part, rest) == ({"a": True, "b": True, "work": False}, {"c": True})
    ann("DELETE", url + "a"), ann("DELETE", url + "b"), ann.put(url + "b", event("b"))
    changes, second = ann.sync(url, first)
    assert changes == {"a": False, "b": True} and ann.sync(url, second) == ({}, second)
    assert (ann("DELETE", url).status, make().status, ann.used()) == (204, 201, 0)
    assert "valid-sync-token" in ann.xml("REPORT", url, "D:sync-collection", f"<D:sync-token>{first}</D:sync-token>").text


def test_expansion_has_current_zones_and_is_bounded(ann):
    for name, start, rule in [
        ("vancouver", ";TZID=America/Vancouver:20260115T090000", "FREQ=YEARLY"),
        ("old", ":19000115T090000Z", "FREQ=DAILY"),
        ("never", ":20000101T090000Z", "FREQ=SECONDLY;BYMONTH=2;BYMONTHDAY=30"),
        ("dense", ":20000101T090000Z", "FREQ=SECONDLY"),
        ("counted", ":20000101T090000Z", "FREQ=SECONDLY;COUNT=4000000000"),
    ]:
        ann.put(ann.calendar + name, event(name, f"RRULE:{rule}", start=f"DTSTART{start}"))
    found = ann.expand("20270115T000000Z", "20270116T000000Z")
    assert {name: re.findall(r"DTSTART:(\w+)", text) or text.split()[1] for name, text in found.items()} == {
        "vancouver": ["20270115T160000Z"], "old": ["20270115T090000Z"], "dense": "507", "counted": "507"}


def test_lengths_across_a_clock_change_and_a_change_of_all_later_instances(ann):
    def paris(name, time):
        return f"{name};TZID=Europe/Paris:202703{time}00"
    first, rule = paris("DTSTART", "26T1200"), "RRULE:FREQ=DAILY;COUNT=3"
    ann.put(ann.calendar + "exact", event("exact", rule, paris("DTEND", "27T1200"), start=first))
    ann.put(ann.calendar + "nominal", event("nominal", rule, "DURATION:P1D", start=first))
    later = component("later", paris("RECURRENCE-ID;RANGE=THISANDFUTURE", "27T1200"), "DURATION:PT2H", start=paris("DTSTART", "27T1500"))
    ann.put(ann.calendar + "later", calendar(*component("later", rule, "DURATION:PT1H", start=first), *later))
    found = ann.expand("20270301T000000Z", "20270401T000000Z")
    assert {name: re.findall(r"DTEND:202703(\w{5})", text) for name, text in found.items()} == {
        "exact": ["27T11", "28T11", "29T10"], "nominal": ["27T11", "28T10", "29T10"], "later": ["26T12", "27T16", "28T15"]}


def test_objects_count_in_the_quota(server, tenant):
    small = Dav(server, tenant.create("small", quota=2**20))
    first, second = (card(uid, "n", "NOTE:" + "x" * 600_000) for uid in "ab")
    small.put(small.book + "a", first)
    refusal = small("PUT", small.book + "b", second)
    assert (refusal.status, small.used()) == (507, len(first)) and "quota-not-exceeded" in refusal.text
    small("DELETE", small.book + "a"), small.put(small.book + "b", second)


@pytest.mark.tier("default", "three_nodes", "any_driver")
def test_another_account_is_unreachable(server, tenant, ann):
    ann.put(ann.book + "a", card("a", "secret"))
    for account in tenant.bob, tenant.admin | {"address": tenant.admin["username"]}:
        other = Dav(server, account)
        for method in "GET", "PUT", "DELETE", "PROPFIND", "REPORT", "MKCOL":
            assert other(method, ann.book + "a", card("a")).status == 403
        assert other("GET", other.book + "../../" + ann.book.split("/", 3)[3] + "a").status == 400
        other.put(other.book + "a", card("a"))
        assert other("MOVE", other.book + "a", destination=ann.book + "a").status == 403
        found = other.multistatus("REPORT", other.book, "A:addressbook-multiget", f"<D:prop><A:address-data/></D:prop><D:href>{ann.book}a</D:href>")[0]
        assert "404" in found["a"].findtext("{DAV:}status")
    assert "secret" in ann("GET", ann.book + "a").text


def test_credentials_and_their_scopes(server, tenant, ann):
    session = cookie(server, tenant.ann)
    for headers, statuses in [
        ({}, (401, 401)),
        (app_password(server, tenant.ann, "dav"), (207, 204)),
        (app_password(server, tenant.ann, "imap", "jmap", "http"), (401, 401)),
        (token(server, tenant.ann, areas=["dav"]), (207, 204)),
        (token(server, tenant.ann, areas=["dav"], read_only=True), (207, 403)),
        (token(server, tenant.ann, areas=["jmap"]), (403, 403)),
        (session | PAGE, (207, 204)),
        (session, (403, 403)),
        (session | PAGE | ELSEWHERE, (403, 403)),
    ]:
        ann.put(ann.book + "a", card("a"))
        client = Dav(server, tenant.ann, headers)
        assert (client("PROPFIND", ann.book).status, client("DELETE", ann.book + "a").status) == statuses, headers
    assert Dav(server, tenant.ann, {})("PROPFIND", "/dav/").headers["www-authenticate"].startswith("Basic")
    assert Dav(server, tenant.ann, PAGE)("PROPFIND", "/dav/").headers["www-authenticate"].startswith("Bearer")
    assert Dav(server, tenant.ann, app_password(server, tenant.ann, "dav"))("GET", "/api/v1/me").status == 401


def test_the_directory_lists_the_domain_until_it_is_switched_off(server, tenant, ann):
    url = ann.books + "directory/"
    tenant.create("zoe", real_name="Zoé; Z"), Tenant(server).create("zoe", real_name="Zoé of another domain")
    search = "<D:prop><A:address-data/></D:prop><A:filter><A:prop-filter name='FN'><A:text-match>ZOÉ</A:text-match></A:prop-filter></A:filter>"
    ((name, found),) = ann.multistatus("REPORT", url, "A:addressbook-query", search)[0].items()
    assert f"FN:Zoé\\; Z\r\nEMAIL:zoe@{tenant.name}" in found.findtext(".//{*}address-data")
    assert ann("PUT", url + "a", card("a")).status == ann("DELETE", url + name).status == 403
    def switch(account):
        return call(server, account, "PATCH", f"/domains/{tenant.name}", {"address_book": False})
    assert switch(tenant.ann)[0] in (403, 404) and ann("GET", url + name).status == 200
    assert switch(tenant.admin)[1]["domain"]["address_book"] is False
    assert "directory" not in ann.find(ann.books) and ann("GET", url + name).status == 404


def test_the_memory_of_an_expansion_is_bounded(ann):
    ann.put(ann.calendar + "a", event("a", "RRULE:FREQ=DAILY;COUNT=400", *["X-A:"] * 2000))
    assert "507" in ann.expand("20900101T000000Z", "20920101T000000Z")["a"][:20]
    assert ann.expand("20900301T000000Z", "20900304T000000Z")["a"].count("BEGIN:VEVENT") == 3


def test_a_token_is_invalid_in_a_later_account_with_the_same_address(server, tenant):
    def first_card(name):
        account = tenant.create("zoe")
        client = Dav(server, account)
        client.put(client.book + name, card(name))
        return client, account["username"]

    earlier, username = first_card("a")
    since = earlier.sync(earlier.book)[1]
    assert local(server, "DELETE", f"/api/v1/accounts/{username}?confirm={username}")[0] < 300
    later, _ = first_card("b")
    assert later.sync(later.book)[0] == {"b": True}
    assert "valid-sync-token" in later.xml("REPORT", later.book, "D:sync-collection", f"<D:sync-token>{since}</D:sync-token>").text


def test_a_disabled_account_and_a_suspended_domain_have_no_access(server, tenant):
    for account, path, change in (tenant.ann, f"/accounts/{tenant.ann['address']}", "disabled"), (tenant.bob, f"/domains/{tenant.name}", "suspended"):
        logins = None, app_password(server, account, "dav"), token(server, account, areas=["dav"]), cookie(server, account) | PAGE
        def statuses():
            return {Dav(server, account, headers)("PROPFIND", "/dav/").status for headers in logins}
        assert statuses() == {207}
        console(server, "PATCH", path, {change: True})
        assert statuses() <= {401, 403}


@pytest.mark.tier("full", "cluster")
def test_objects_are_served_by_any_node_and_survive_a_move_and_the_leader(tmp_path):
    cluster = Cluster(tmp_path, nodes=4, accounts=2, shards=2, config=CONFIG).start()
    try:
        account, large = cluster.accounts[0], card("a", "n", "NOTE:" + "x" * 10_400_000)
        groups, first = {group["group"]: group for group in cluster.status()["groups"]}, group_of(cluster, account)
        members = [member["node"] for member in groups[first]["members"]]
        (outside,) = [node for node in cluster.nodes if node.number not in members]
        client = Dav(outside, account)
        client.put(client.book + "a", large), client.put(client.book + "b", card("b"))
        direct = Dav(next(node for node in cluster.nodes if node is not outside), account)
        for method, body in [("HEAD", ""), ("GET", ""), ("PUT", "x" * 3_000_000), ("PUT", "x" * 11_000_000)]:
            proxied, expected = (one(method, client.book + "a", body) for one in (client, direct))
            assert (proxied.status, proxied.text) == (expected.status, expected.text), method
            for name in ["content-length", "content-type", "etag", "dav"]:
                assert proxied.headers.get(name) == expected.headers.get(name), (method, name)
        since = client.sync(client.book)[1]
        assert client("DELETE", client.book + "b").status == 204
        second = next(name for name in groups if name.startswith("shard-") and name != first)
        cluster.command("cluster", "migrate", account["username"], "--to", second.removeprefix("shard-"))
        mail.wait_for(lambda: group_of(cluster, account) != first, "the migration", 60)
        equal(cluster)
        leader(cluster, group_of(cluster, account)).kill()
        for node in [node for node in cluster.nodes if node.runs]:
            client = Dav(node, account)
            mail.wait_for(lambda: client("GET", client.book + "a").text == large, "the card", 60)
            assert (client.sync(client.book, since)[0], client.used()) == ({"b": False}, len(large))
    finally:
        cluster.stop()
