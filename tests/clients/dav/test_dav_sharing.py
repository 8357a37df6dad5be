"""Tests shared calendars and address books through CalDAV and CardDAV."""

import pytest

import mail
from clustered import group_of
from dav import Dav, card, event, unfolded
from jmap import CONFIG
from nodes import Cluster
from tenants import Tenant, console, home
from test_dav import ann, server, tenant  # noqa: F401 (fixtures)
from test_scheduling import answer, bob, copy, meeting, party, received  # noqa: F401 (fixtures)

pytestmark = pytest.mark.tier("full", "any_nodes", "any_driver")

COLOUR = '<calendar-color xmlns="http://apple.com/ns/ical/">%s</calendar-color>'
WRITE = "lrswite"


def share(server, owner, grantee, rights, **on):
    console(server, "PUT", f"{home(owner)}/mailboxes/acl/{grantee['address']}", {"rights": rights, **(on or {"calendar": "default"})})


def shared(client, url=None):
    """The URLs of the shared collections in a home."""
    url = url or client.calendars
    return [f"{url}{name}/" for name in client.find(url) if name.startswith("shared~")]


def privileges(client, url):
    (found,) = client.find(url, "<D:current-user-privilege-set/>", "0").values()
    names = {one[0].tag.removeprefix("{DAV:}") for one in found.findall(".//{DAV:}privilege")}
    return names & {"read", "write", "bind", "unbind", "write-content", "write-properties"}


@pytest.mark.tier("default", "any_nodes", "any_driver")
def test_a_calendar_is_read_written_and_revoked(server, tenant, ann, bob):
    ann.put(ann.calendar + "a.ics", event("a", "SUMMARY:Tea"))
    ann("MKCALENDAR", ann.calendars + "work/"), ann.put(ann.calendars + "work/w.ics", event("w", "SUMMARY:secret"))
    assert shared(bob) == []
    share(server, tenant.ann, tenant.bob, "lr")
    (url,) = shared(bob)
    assert list(bob.find(bob.calendars))[-1] in url and privileges(bob, url) == {"read"}
    (changes, token), text = bob.sync(url), bob("GET", url + "a.ics").text
    assert changes == {"a.ics": True} and "Tea" in text
    for method, name in ("PUT", "a.ics"), ("PUT", "b.ics"), ("DELETE", "a.ics"):
        refusal = bob(method, url + name, event(name[:1]))
        assert refusal.status == 403 and "need-privileges" in refusal.text
    hidden = url.replace("~default", "~work")
    assert {bob("GET", path).status for path in (hidden + "w.ics", url.replace("~default", "~inbox"), url.replace("~default", "~none"))} == {404}
    found = bob.multistatus("REPORT", url, "C:calendar-multiget", f"<D:prop><C:calendar-data/></D:prop><D:href>{hidden}w.ics</D:href>")[0]
    assert "404" in found["w.ics"].findtext("{DAV:}status")
    assert "404" in next(iter(bob.find(url, "<D:quota-used-bytes/>", "0").values())).findtext(".//{DAV:}status")
    for stranger in tenant.create("eve"), Tenant(server).ann:
        client = Dav(server, stranger)
        assert shared(client) == [] and client("GET", url.replace(bob.calendars, client.calendars) + "a.ics").status == 404
    share(server, tenant.ann, tenant.bob, WRITE)
    assert privileges(bob, url) == {"read", "write", "bind", "unbind", "write-content", "write-properties"}
    bob.put(url + "b.ics", event("b")), bob("DELETE", url + "a.ics")
    assert bob.sync(url, token)[0] == {"a.ics": False, "b.ics": True} and copy(ann, "b.ics") and bob.used() == 0
    assert bob("MOVE", url + "b.ics", destination=bob.calendar + "b.ics").status == 502
    assert bob("MOVE", url + "b.ics", destination=hidden + "b.ics").status == 409
    console(server, "DELETE", f"{home(tenant.ann)}/mailboxes/acl/{tenant.bob['address']}?calendar=default")
    assert shared(bob) == [] and bob("GET", url + "b.ics").status == bob("PUT", url + "c.ics", event("c")).status == 404


def test_an_address_book_is_listed_last_and_each_user_has_its_own_properties(server, tenant, ann, bob):
    share(server, tenant.ann, tenant.bob, WRITE, address_book="default"), share(server, tenant.ann, tenant.bob, "lr")
    (book,), (url,) = shared(bob, bob.books), shared(bob)
    bob.put(book + "a.vcf", card("a"))
    assert ann("GET", ann.book + "a.vcf").status == 200 and list(bob.find(bob.books))[1] == "default"
    def patch(client, url, content):
        return client.xml("PROPPATCH", url, "D:propertyupdate", f"<D:set><D:prop>{content}</D:prop></D:set>").text

    def shown(client, url, depth="0"):
        found = list(client.find(url, "<D:displayname/>" + COLOUR % "", depth).values())[-1]
        return found.findtext(".//{DAV:}displayname"), found.findtext(".//{*}calendar-color")

    patch(ann, ann.calendar, COLOUR % "#111111")
    assert shown(bob, url) == (f"Calendar ({tenant.ann['address']})", "#111111")
    assert "200 OK" in patch(bob, url, "<D:displayname>Boss</D:displayname>" + COLOUR % "#222222")
    assert shown(bob, url) == shown(bob, bob.calendars, "1") == ("Boss", "#222222")
    assert shown(ann, ann.calendar) == ("Calendar", "#111111")


def test_private_events_and_journeys_are_hidden(server, tenant, ann, bob):
    ann.put(ann.calendar + "p.ics", event("p", "CLASS:PRIVATE", "SUMMARY:Doctor", "LOCATION:Clinic", "DURATION:PT1H"))
    ann.put(ann.calendar + "t.ics", event("t", "SUMMARY:Tea", "X-APPLE-TRAVEL-START:geo:1,2"))
    share(server, tenant.ann, tenant.bob, WRITE)
    (url,) = shared(bob)
    search = ("<D:prop><D:getetag/></D:prop><C:filter><C:comp-filter name='VCALENDAR'><C:comp-filter name='VEVENT'><C:prop-filter name='SUMMARY'>"
              "<C:text-match>Doctor</C:text-match></C:prop-filter></C:comp-filter></C:comp-filter></C:filter>")
    assert [list(client.multistatus("REPORT", path, "C:calendar-query", search)[0]) for client, path in ((ann, ann.calendar), (bob, url))] == [["p.ics"], []]
    seen = bob("GET", url + "p.ics").text + bob("GET", url).text + bob.xml("PROPFIND", url, "D:propfind", "<D:prop><C:calendar-data/></D:prop>").text
    assert "SUMMARY:Private" in seen and "DURATION:PT1H" in seen and not any(word in seen for word in ("Doctor", "Clinic", "geo:"))
    assert bob("PUT", url + "p.ics", event("p")).status == bob("DELETE", url + "p.ics").status == 403
    assert bob("MOVE", url + "p.ics", destination=url + "x.ics").status == bob("MOVE", url + "t.ics", destination=url + "p.ics").status == 403
    bob.put(url + "t.ics", bob("GET", url + "t.ics").text.replace("Tea", "Coffee"))
    assert "Coffee" in copy(ann, "t.ics") and "geo:1,2" in copy(ann, "t.ics")


def test_a_new_calendar_inherits_no_grants_and_a_rename_keeps_them(server, tenant, ann, bob):
    for name in "work", "home":
        ann("MKCALENDAR", f"{ann.calendars}{name}/"), share(server, tenant.ann, tenant.bob, "lr", calendar=name)
    urls = shared(bob)
    assert ann("DELETE", ann.calendars + "work/").status == 204 and ann("MKCALENDAR", ann.calendars + "work/").status == 201
    assert len(urls) == 2 and shared(bob) == urls[:1]
    assert bob("MKCALENDAR", bob.calendars + "shared~x/").status == 405
    server.command("domain", "rename", tenant.name, f"new-{tenant.name}")
    assert shared(bob) == urls[:1]
    console(server, "PATCH", home(tenant.ann), {"disabled": True})
    assert shared(bob) == []


@pytest.mark.parametrize("organizer", ["ann", "bob"])
def test_a_meeting_in_a_shared_calendar_is_the_owners_or_the_users(server, tenant, ann, bob, organizer):
    eve, sender = tenant.create("eve"), getattr(tenant, organizer)
    share(server, tenant.ann, tenant.bob, WRITE)
    (url,) = shared(bob)
    bob.put(url + "a.ics", event("a", "SUMMARY:Tea", *meeting(sender, eve, tenant.ann)))
    assert sender["address"] in received(server, eve)[0][1]
    answer(Dav(server, eve), eve, "ACCEPTED")
    assert "ACCEPTED" in party(ann, ann.calendar + "a.ics", eve) and copy(bob) is None
    assert bob("DELETE", url + "a.ics").status == 204 and "CANCELLED" in copy(Dav(server, eve)) and copy(ann) is None


def test_a_held_user_sends_nothing_through_a_shared_calendar(server, tenant, ann, bob):
    eve = tenant.create("eve")
    share(server, tenant.ann, tenant.bob, WRITE)
    server.command("sender", "hold", tenant.bob["address"])
    (url,) = shared(bob)
    assert bob("PUT", url + "a.ics", event("a", *meeting(tenant.ann, eve))).status == 403 and received(server, eve) == []
    bob.put(url + "a.ics", event("a"))


@pytest.mark.tier("full", "cluster")
def test_a_calendar_is_shared_across_shards_through_any_node(tmp_path):
    cluster = Cluster(tmp_path, nodes=4, accounts=6, shards=2, config=CONFIG).start()
    try:
        owner = cluster.accounts[1]
        user = next(one for one in cluster.accounts[2:] if group_of(cluster, one) != group_of(cluster, owner))
        share(cluster, owner, user, WRITE)
        for number, node in enumerate(cluster.nodes):
            client = Dav(node, user)
            (url,) = shared(client)
            client.put(f"{url}{number}.ics", event(str(number), *meeting(owner, user)))
            assert "STATUS=1.2" in unfolded(client("GET", f"{url}{number}.ics").text) and copy(client, f"{number}.ics")
        target = group_of(cluster, user)
        cluster.command("cluster", "migrate", owner["username"], "--to", target.removeprefix("shard-"))
        mail.wait_for(lambda: group_of(cluster, owner) == target, "the shard move", 60)
        assert len(client.sync(url)[0]) == len(cluster.nodes)
        share(cluster, owner, user, "")
        assert {Dav(node, user)("GET", url + "0.ics").status for node in cluster.nodes} == {404}
    finally:
        cluster.stop()
