"""Tests the address book and the calendar of headless Thunderbird. Requires the Debian package `thunderbird`."""

import pytest

import mail
from conftest import needs
from dav import Dav, card, event
from tenants import Tenant
from test_dav import ann, server, tenant  # noqa: F401 (fixtures)
from test_dav_sharing import WRITE, share
from test_scheduling import alias, answer, bob, copy, edit, meeting, party, received, subjects  # noqa: F401 (fixtures)
from thunderbird import MBOX, TLS, Account, Thunderbird

pytestmark = [pytest.mark.tier("long", "any_nodes", "any_driver"), needs("thunderbird")]


@pytest.fixture
def client(server, tenant, tmp_path):
    """Ann's Thunderbird. It synchronizes a calendar only when it subscribes, and when a test asks for it."""
    made = Thunderbird(tmp_path, server, [Account(tenant.ann, ("imaps", TLS), ("submissions", TLS), MBOX)])
    try:
        made.start().set_up()
        yield made
    finally:
        made.stop()


def subscribe(client, server, tenant):
    origin = f"https://localhost:{server.address('https')[1]}"
    found = client.run("subscribe(...given)", origin, tenant.ann["address"], tenant.ann["password"])
    client.run("agenda()")
    return found


def hour(uid, *lines):
    return event(uid, f"SUMMARY:{uid}", "DTEND:20900301T110000Z", *lines)


def invite(client, title, guest, calendar="Calendar"):
    client.run("addEvent(...given)", hour(title, f"ATTENDEE;PARTSTAT=NEEDS-ACTION;RSVP=TRUE:mailto:{guest['address']}"), calendar)


def press(client, subject, button):
    """Opens a message, and presses a button of its invitation bar."""
    mail.wait_for(lambda: client.run("read(...given)", subject), subject)
    assert button in mail.wait_for(lambda: client.run("invitationButtons()"), "the invitation bar")
    client.run("press(...given)", button)


def test_thunderbird_syncs_both_ways(server, tenant, ann, client):
    ann.put(ann.book + "a.vcf", card("a", "server card")), ann.put(ann.calendar + "a.ics", event("a", "SUMMARY:server event"))
    def texts(url):
        return "".join(ann("GET", url + name).text for name in list(ann.find(url))[1:])
    assert subscribe(client, server, tenant) == ["Contacts", "Collected recipients", "Directory", "Calendar", "Birthdays"]
    mail.wait_for(lambda: client.run("synchronize()") == ["server card", "server event"], "the first synchronization")
    client.run("addContact(...given)", card("b", "client card"))
    client.run("addEvent(...given)", event("b", "SUMMARY:client event"))
    mail.wait_for(lambda: "client card" in texts(ann.book) and "client event" in texts(ann.calendar), "the uploads")
    ann("DELETE", ann.book + "a.vcf"), ann.put(ann.calendar + "a.ics", event("a", "SUMMARY:renamed"))
    mail.wait_for(lambda: client.run("synchronize()") == ["client card", "client event", "renamed"], "the server's changes")


def test_thunderbird_asks_for_busy_times_invites_moves_and_cancels(server, tenant, ann, bob, client):
    sales, outsider = alias(tenant, "sales", tenant.ann), Tenant(server).ann
    bob.put(bob.calendar + "own.ics", event("own", "DURATION:PT1H", start="DTSTART:20900301T080000Z"))
    subscribe(client, server, tenant)
    invite(client, "a", tenant.bob)
    def busy(one):
        return client.run("busyTimes(...given)", one["address"], "20900301T000000Z", "20900302T000000Z")
    assert [busy(one) for one in (tenant.ann, tenant.bob, outsider)] == [[["BUSY", 10, 11]], [["BUSY", 8, 9], ["BUSY_TENTATIVE", 10, 11]], []]
    answer(bob, tenant.bob, "ACCEPTED")
    assert client.run("agenda()")["a"]["answers"] == {"bob": "ACCEPTED"}
    # Thunderbird offers to record the mailed answer again.
    press(client, "Accepted: a", "Update")
    client.run("postpone('a')")
    assert "DTSTART:20900301T110000Z" in copy(bob) and "NEEDS-ACTION" in party(bob, bob.calendar + "a.ics", tenant.bob)
    assert client.run("agenda()")["a"]["answers"] == {"bob": "NEEDS-ACTION"}
    client.run("deleteEvent('a')")
    assert "STATUS:CANCELLED" in copy(bob)
    client.run("organizeAs(...given)", sales["address"])
    invite(client, "b", tenant.bob), invite(client, "c", outsider)
    assert "STATUS=1.2" in party(ann, ann.calendar + "b.ics", tenant.bob) and "STATUS=1.1" in party(ann, ann.calendar + "c.ics", outsider)
    answer(bob, tenant.bob, "DECLINED", url=bob.calendar + "b.ics")
    assert client.run("agenda()")["b"]["answers"] == {"bob": "DECLINED"}
    ((_, text),) = received(server, outsider)
    assert f":mailto:{sales['address']}" in text and tenant.ann["address"] not in text
    assert subjects(server, tenant.bob) == ["Invitation: a", "Updated invitation: a", "Cancelled: a", "Invitation: b"]
    assert client.smtp() == []


def test_thunderbird_answers_a_colleague_and_an_outsider(server, tenant, ann, bob, client):
    subscribe(client, server, tenant)
    def state(uid):
        return party(bob, f"{bob.calendar}{uid}.ics", tenant.ann)
    bob.put(bob.calendar + "a.ics", hour("a", *meeting(tenant.bob, tenant.ann)))
    assert client.run("agenda()") == {"a": {"hour": 10, "status": None, "answers": {"ann": "NEEDS-ACTION"}}}
    press(client, "Invitation: a", "Accept")
    assert "ACCEPTED" in state("a")
    edit(bob, "DTSTART:20900301T10", "DTSTART:20900301T09")
    assert client.run("agenda()")["a"]["hour"] == 9
    press(client, "Updated invitation: a", "Tentative")
    assert "TENTATIVE" in state("a")
    bob("DELETE", bob.calendar + "a.ics")
    assert client.run("agenda()")["a"]["status"] == "CANCELLED"
    press(client, "Cancelled: a", "Delete")
    assert copy(ann) is None
    # The mail is usually read before the next synchronization. Thunderbird and the server name the second copy differently.
    for uid in "b", "c@host":
        bob.put(f"{bob.calendar}{uid}.ics", hour(uid, *meeting(tenant.bob, tenant.ann)))
        press(client, f"Invitation: {uid}", "Accept")
        assert "ACCEPTED" in state(uid)
    assert {title: one["answers"] for title, one in client.run("agenda()").items()} == dict.fromkeys(["b", "c@host"], {"ann": "ACCEPTED"})
    assert len(ann.sync(ann.calendar)[0]) == 2
    outsider = Tenant(server).bob
    other = Dav(server, outsider)
    other.put(other.calendar + "d.ics", hour("d", *meeting(outsider, tenant.ann)))
    press(client, "Invitation: d", "Accept")
    mail.wait_for(lambda: "ACCEPTED" in party(other, other.calendar + "d.ics", tenant.ann), "the answer to an outsider")
    edit(other, "DTSTART:20900301T10", "DTSTART:20900301T09", "d.ics")
    mail.wait_for(lambda: client.run("agenda()")["d"]["hour"] == 9, "the outsider's update")
    press(client, "Updated invitation: d", "Decline")
    mail.wait_for(lambda: "DECLINED" in party(other, other.calendar + "d.ics", tenant.ann), "the second answer")
    assert subjects(server, outsider) == ["Accepted: d", "Declined: d"] and client.smtp() == []
    assert subjects(server, tenant.bob) == ["Accepted: a", "Tentative: a", "Accepted: b", "Accepted: c@host"]


def test_thunderbird_finds_shared_calendars_and_changes_only_the_writable_one(server, tenant, bob, client):
    eve = tenant.create("eve")
    guest, team, board = Dav(server, eve), *(f"{name} ({tenant.bob['address']})" for name in ("Calendar", "board"))
    bob("MKCALENDAR", bob.calendars + "board/"), bob.put(bob.calendars + "board/n.ics", hour("news"))
    bob.put(bob.calendar + "p.ics", hour("doctor", "CLASS:PRIVATE")), bob.put(bob.calendar + "a.ics", hour("a", *meeting(tenant.bob, eve)))
    share(server, tenant.bob, tenant.ann, WRITE), share(server, tenant.bob, tenant.ann, "lr", calendar="board")
    assert subscribe(client, server, tenant)[3:] == ["Calendar", board, team]
    assert [sorted(client.run("agenda(...given)", name)) for name in (team, board)] == [["Private", "a"], ["news"]]
    assert [client.run("remoteCalendar(...given).readOnly", name) for name in (team, board)] == [False, True]
    client.run("postpone(...given)", "a", team)
    assert "DTSTART:20900301T110000Z" in copy(guest) and f"ORGANIZER:mailto:{tenant.bob['address']}" in copy(guest)
    # Thunderbird makes the user the organizer of a new meeting, in any calendar.
    invite(client, "b", eve, team)
    assert f"mailto:{tenant.ann['address']}" in copy(guest, "b.ics")
    answer(guest, eve, "ACCEPTED", url=guest.calendar + "b.ics")
    assert client.run("agenda(...given)", team)["b"]["answers"] == {"eve": "ACCEPTED"} and client.run("agenda()") == {}
    client.run("deleteEvent(...given)", "b", team)
    assert copy(bob, "b.ics") is None and "STATUS:CANCELLED" in copy(guest, "b.ics")
    assert subjects(server, eve) == ["Invitation: a", "Updated invitation: a", "Invitation: b", "Cancelled: b"] and client.smtp() == []
