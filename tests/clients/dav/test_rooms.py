"""Tests rooms: how clients find them, what they answer, and who may book them."""

import concurrent.futures
import re

import pytest

import mail
from clustered import equal, group_of, leader
from conftest import needs
from dav import Dav, calendar, component, event, unfolded
from jmap import CONFIG
from nodes import Cluster
from tenants import Tenant, console, home
from test_dav import ann, server, tenant  # noqa: F401 (fixtures)
from test_dav_clients import login, peer
from test_scheduling import alias, bob, bodies, busy, copy, edit, mail_message, meeting, subjects  # noqa: F401

pytestmark = pytest.mark.tier("full", "any_nodes", "any_driver")


def create_room(server, domain, name="room", **fields):
    body = {"address": f"{name}@{domain}", "kind": "room", "real_name": "Blue room", **fields}
    return {"address": body["address"], "username": console(server, "POST", "/accounts", body)["account"]["username"]}


@pytest.fixture
def room(server, tenant):
    return create_room(server, tenant.name)


def answers(client, room, uid):
    """Waits for the answers of a room in the organizer's event, and returns them by the day of RECURRENCE-ID."""
    def read():
        found = {}
        for item in copy(client, f"{uid}.ics").split("BEGIN:VEVENT")[1:]:
            day = re.search(r"RECURRENCE-ID.*:(\d{8})", item)
            found[day[1] if day else "all"] = re.search(f"PARTSTAT=([A-Z-]+).*:mailto:{room['address']}", item)[1]
        return "NEEDS-ACTION" not in found.values() and found
    return mail.wait_for(read, f"the answer to {uid}", 60)


def invite(client, organizer, guest, uid, start, *lines):
    """`start` is a time in UTC, or a whole DTSTART line. The meeting lasts an hour."""
    start = start if start.startswith("DTSTART") else f"DTSTART:{start}00Z"
    length = [] if "DATE" in start else ["DURATION:PT1H"]
    client.put(f"{client.calendar}{uid}.ics", event(uid, f"SUMMARY:{uid}", *length, *meeting(organizer, guest), *lines, start=start))


def book(client, organizer, room, uid, start, *lines):
    invite(client, organizer, room, uid, start, *lines)
    return answers(client, room, uid)


ACCEPTED, DECLINED = {"all": "ACCEPTED"}, {"all": "DECLINED"}


@needs("dav-clients")
def test_python_caldav_finds_and_books_a_room(server, tenant, room):
    seen = peer("caldav_room", users=[login(server, tenant.ann), login(server, tenant.bob, 1)], name="Blue")
    assert seen == {"type": "ROOM", "cutype": "ROOM", "first": "ACCEPTED", "second": "DECLINED", "busy": ["BUSY"], "after the cancellation": "ACCEPTED"}


def test_clients_find_a_room_by_its_type(server, tenant, ann, room):
    def search(root, content, attributes=""):
        body = f"""<{root} xmlns:D="DAV:" xmlns:C="urn:ietf:params:xml:ns:caldav" xmlns:S="http://calendarserver.org/ns/" {attributes}>
                   {content}<D:prop><C:calendar-user-type/><S:record-type/></D:prop></{root}>"""
        return re.findall(r">(ROOM|INDIVIDUAL|locations)<", ann("REPORT", "/dav/principals/", body).text)

    by_type = "<D:property-search><D:prop><C:calendar-user-type/></D:prop><D:match>ROOM</D:match></D:property-search>"
    create_room(server, Tenant(server).name)
    assert search("D:principal-property-search", by_type) == ["ROOM", "locations"]
    assert search("D:principal-property-search", "", 'type="ROOM"') == ["ROOM", "locations"]
    token = f"<S:search-token>{tenant.name}</S:search-token>"
    assert search("S:calendarserver-principal-search", token, 'context="location"') == ["ROOM", "locations"]
    cards = [ann("GET", f"{ann.books}directory/{name}", accept="text/vcard;version=4.0").text for name in list(ann.find(ann.books + "directory/"))[1:]]
    assert [room["address"] in card for card in cards if "KIND:location" in card] == [True]


def test_a_room_follows_moves_and_cancellations(server, tenant, ann, bob, room):
    # The room is taken even if its organizer counts as free.
    assert book(ann, tenant.ann, room, "first", "20900301T1000", "TRANSP:TRANSPARENT") == ACCEPTED
    assert book(bob, tenant.bob, room, "overlap", "20900301T1030") == DECLINED
    # Neither the end of a meeting nor a declined one is in the way.
    assert book(bob, tenant.bob, room, "next", "20900301T1100") == ACCEPTED
    assert busy(bob, tenant.bob, room) == [[("BUSY", "10")]]

    edit(bob, "T110000Z", "T093000Z", "next.ics")
    assert answers(bob, room, "next") == DECLINED
    assert book(ann, tenant.ann, room, "freed", "20900301T1100") == ACCEPTED
    # A meeting is not in its own way.
    edit(ann, "T100000Z", "T094500Z", "first.ics")
    assert answers(ann, room, "first") == ACCEPTED
    ann("DELETE", ann.calendar + "first.ics")
    edit(bob, "T093000Z", "T100000Z", "next.ics")
    assert answers(bob, room, "next") == ACCEPTED
    assert subjects(server, tenant.bob) == ["Declined: overlap", "Accepted: next", "Declined: next", "Accepted: next"]
    assert console(server, "GET", home(room))["messages"] == 0

    # A whole day begins in the zone of the room.
    console(server, "PATCH", f"{home(room)}/preferences", {"time_zone": "America/Los_Angeles"})
    assert book(ann, tenant.ann, room, "day", "DTSTART;VALUE=DATE:20900310") == ACCEPTED
    assert book(bob, tenant.bob, room, "evening", "20900311T0200") == DECLINED
    assert book(bob, tenant.bob, room, "eve", "20900310T0200") == ACCEPTED

    # The bookings name the former addresses after a rename.
    server.command("domain", "rename", tenant.name, f"new-{tenant.name}")
    renamed = {"address": f"room@new-{tenant.name}"}
    assert book(ann, {"address": f"ann@new-{tenant.name}"}, renamed, "renamed", "20900310T0200") == DECLINED
    edit(bob, "T020000Z", "T030000Z", "eve.ics")
    assert answers(bob, room, "eve") == ACCEPTED


def test_a_room_answers_for_each_occurrence(server, tenant, ann, bob, room):
    for uid, start in ("near", "20900308T0900"), ("summer", "20900705T0800"), ("far", "21200306T0900"):
        assert book(bob, tenant.bob, room, uid, start) == ACCEPTED
    weekly = "DTSTART;TZID=Europe/Paris:20900301T100000", "RRULE:FREQ=WEEKLY"
    assert book(ann, tenant.ann, room, "weekly", *weekly) == ACCEPTED | dict.fromkeys(["20900308", "20900705", "21200306"], "DECLINED")
    assert subjects(server, tenant.ann) == ["Declined: weekly", "Accepted: weekly"]
    assert bodies(server, tenant.ann)[0].count(", 10:00 Europe/Paris") == 3
    assert book(bob, tenant.bob, room, "later", "21300301T0900") == DECLINED

    # Conflicts without an end cannot be declined one by one, unlike those of a shorter series.
    monthly = "DTSTART;TZID=Europe/Paris:20900302T100000"
    assert book(bob, tenant.bob, room, "endless", monthly, "RRULE:FREQ=MONTHLY") == DECLINED
    assert "Book a shorter series" in copy(bob, "endless.ics")
    assert book(bob, tenant.bob, room, "monthly", monthly, "RRULE:FREQ=MONTHLY;COUNT=8") == ACCEPTED | {"20900802": "DECLINED"}
    assert book(bob, tenant.bob, room, "same", weekly[0], "RRULE:FREQ=WEEKLY;COUNT=3") == DECLINED
    assert book(bob, tenant.bob, room, "dense", "20900301T0000", "RRULE:FREQ=MINUTELY") == DECLINED

    # An occurrence that is deleted frees its time, and is checked again when it returns.
    rule = "RRULE:FREQ=WEEKLY\r\n"
    exclusion = "EXDATE;TZID=Europe/Paris:20900315T100000\r\n"
    edit(ann, rule, rule + exclusion, "weekly.ics")
    assert book(bob, tenant.bob, room, "gap", "20900315T0900") == ACCEPTED
    edit(ann, exclusion, "", "weekly.ics")
    mail.wait_for(lambda: answers(ann, room, "weekly").get("20900315") == "DECLINED", "the restored occurrence")
    # A declined occurrence moves to a free time.
    moved = re.sub(r"((?:DTSTART|DTEND).*:20900308T)1", r"\g<1>0", copy(ann, "weekly.ics"))
    ann.put(ann.calendar + "weekly.ics", moved)
    found = answers(ann, room, "weekly")
    assert (found["all"], found["20900308"], found["20900705"]) == ("ACCEPTED", "ACCEPTED", "DECLINED")


def test_only_a_colleague_who_names_a_room_books_it(server, tenant, ann, bob):
    room, other = create_room(server, tenant.name, members=[tenant.bob["address"]]), Tenant(server)
    stranger = Dav(server, other.ann)
    invite(stranger, other.ann, room, "stranger", "20900301T1000")
    mail_message(server, other.bob, room, "REQUEST", *component("mailed", "DURATION:PT1H", *meeting(other.bob, room)))
    with mail.lmtp(server) as client:
        forged = calendar("METHOD:REQUEST", *component("forged", "DURATION:PT1H", *meeting(tenant.ann, room)))
        client.sendmail(tenant.ann["address"], [room["address"]], f"From: {tenant.ann['address']}\r\nContent-Type: text/calendar\r\n\r\n{forged}")
    invite(ann, tenant.ann, alias(tenant, "all", room, tenant.bob), "group", "20900301T1000")
    assert busy(stranger, other.ann, room) == ["3.7"]

    # The member sees the bookings, and blocks the room with events of its own.
    (shared,) = [f"{bob.calendars}{name}/" for name in bob.find(bob.calendars) if name.startswith("shared~")]
    bob.put(shared + "note.ics", event("note", "DURATION:PT1H", "TRANSP:TRANSPARENT"))
    bob.put(shared + "paint.ics", event("paint", "DURATION:PT1H", start="DTSTART:20900301T150000Z"))
    mail_message(server, tenant.ann, room, "REQUEST", *component("app", "SUMMARY:app", "DURATION:PT1H", *meeting(tenant.ann, room)))
    mail.wait_for(lambda: subjects(server, tenant.ann) == ["Accepted: app"], "the answer to a mail app")
    assert book(ann, tenant.ann, room, "wet", "20900301T1500") == DECLINED
    assert book(ann, tenant.ann, room, "secret", "20900301T1700", "CLASS:PRIVATE") == ACCEPTED
    texts = {re.search("UID:(.*)\r", text)[1]: (name, text) for name in list(bob.find(shared))[1:] for text in [unfolded(bob("GET", shared + name).text)]}
    assert sorted(texts) == ["app", "note", "paint", "secret", "wet"]
    assert "SUMMARY:Private" in texts["secret"][1] and tenant.ann["address"] not in texts["secret"][1]
    assert ann("PROPFIND", shared.replace(bob.calendars, ann.calendars), depth="1").status == 404
    assert subjects(server, other.ann) == subjects(server, other.bob) == []

    # The member can take a booking back.
    bob("DELETE", shared + texts["app"][0])
    mail.wait_for(lambda: "Declined: app" in subjects(server, tenant.ann), "the withdrawal")
    assert busy(ann, tenant.ann, room) == [[("BUSY", "15"), ("BUSY", "17")]]


def test_an_occurrence_without_the_room_neither_takes_it_nor_counts_as_held(server, tenant, bob, room):
    def mail_series(sequence, guest, replies):
        """A mail app sends the whole series, whose second occurrence has `guest` instead of the room."""
        common = "SUMMARY:series", "DURATION:PT1H", f"SEQUENCE:{sequence}"
        master = component("series", *common, "RRULE:FREQ=DAILY;COUNT=2", *meeting(tenant.ann, room), start="DTSTART:20900301T100000Z")
        second = component("series", *common, "RECURRENCE-ID:20900302T100000Z", *meeting(tenant.ann, guest), start="DTSTART:20900302T100000Z")
        mail_message(server, tenant.ann, room, "REQUEST", *master, *second)
        return mail.wait_for(lambda: (found := subjects(server, tenant.ann))[replies - 1:] and found[-1], "the answer")

    assert book(bob, tenant.bob, room, "taken", "20900302T1030") == ACCEPTED
    assert mail_series(0, tenant.bob, 1) == "Accepted: series"
    assert mail_series(1, room, 2) == "Declined: series"
    assert book(bob, tenant.bob, room, "before", "20900302T0930") == ACCEPTED


@pytest.mark.tier("full", "cluster")
def test_of_simultaneous_bookings_on_three_nodes_one_wins(tmp_path):
    cluster = Cluster(tmp_path, nodes=3, accounts=7, shards=3, config=CONFIG).start()
    try:
        people = cluster.accounts[1:]
        room = create_room(cluster, people[0]["address"].split("@")[1])

        def race(nodes, day):
            def one(index):
                client = Dav(nodes[index % len(nodes)], people[index])
                return book(client, people[index], room, f"{day}-{index}", f"209003{day}T10{index}0")["all"]
            with concurrent.futures.ThreadPoolExecutor(len(people)) as pool:
                return sorted(pool.map(one, range(len(people))))

        one_wins = ["ACCEPTED"] + ["DECLINED"] * (len(people) - 1)
        for day in range(10, 15):
            assert race(cluster.nodes, day) == one_wins
        doomed = leader(cluster, group_of(cluster, room))
        doomed.kill()
        survivors = [node for node in cluster.nodes if node is not doomed]
        for person in people:
            client = Dav(survivors[0], person)
            mail.wait_for(lambda client=client: client("PUT", client.calendar + "a.ics", event("a")).status < 300, "a new leader", 60)
        assert book(client, person, room, "again", "20900310T1030") == DECLINED
        assert race(survivors, 20) == one_wins
        doomed.start()
        equal(cluster)
    finally:
        cluster.stop()
