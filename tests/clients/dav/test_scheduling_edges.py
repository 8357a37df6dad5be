"""Tests scheduling where several people can change one meeting, and where a guest or a client is unusual."""

import re

import pytest

import mail
from dav import Dav, calendar, component, event, unfolded
from tenants import Tenant, console, home
from test_dav import ann, server, tenant  # noqa: F401 (fixtures)
from test_dav_sharing import WRITE, share, shared
from test_scheduling import alias, answer, bob, copy, edit, mail_message, meeting, party, received, sequences  # noqa: F401 (fixtures)

pytestmark = pytest.mark.tier("full", "any_nodes", "any_driver")


def subjects(server, account):
    return [subject.split(":")[0] for subject, _ in received(server, account)]


def team_calendar(server, tenant, ann, *users):
    """Shares a second calendar of ann, and returns its URL for each user."""
    ann("MKCALENDAR", ann.calendars + "team/")
    for user in users:
        share(server, tenant.ann, user, WRITE, calendar="team")
    return [shared(Dav(server, user))[-1] for user in users]


def move(client, source, destination):
    client.put(destination, client("GET", source).text, if_none_match="*")
    assert client("DELETE", source).status == 204


def test_a_meeting_moves_to_a_shared_calendar_and_back_without_messages(server, tenant, ann, bob):
    eve = tenant.create("eve")
    (team, eves), own, guest = team_calendar(server, tenant, ann, tenant.bob, eve), bob.calendar + "a.ics", Dav(server, eve)
    bob.put(own, event("a", *meeting(tenant.bob, eve)))
    move(bob, own, team + "a.ics")
    answer(guest, eve, "ACCEPTED")
    assert "ACCEPTED" in party(bob, team + "a.ics", eve)
    move(bob, team + "a.ics", own)
    move(guest, guest.calendar + "a.ics", eves + "a.ics"), move(guest, eves + "a.ics", guest.calendar + "a.ics")
    assert (subjects(server, eve), subjects(server, tenant.bob)) == (["Invitation"], ["Accepted"])
    # Some clients delete first.
    text = copy(bob)
    bob("DELETE", own), bob.put(team + "a.ics", text)
    assert sequences(server, eve) == [0, 1, 2]
    # The organizer's object in the shared calendar is not a second copy of the guest.
    guest("DELETE", guest.calendar + "a.ics")
    assert "DECLINED" in party(bob, team + "a.ics", eve)


def test_only_its_organizer_changes_a_meeting_in_a_shared_calendar(server, tenant, ann, bob):
    eve, zoe = tenant.create("eve"), tenant.create("zoe")
    bobs, eves, anns = (url + "a.ics" for url in (*team_calendar(server, tenant, ann, tenant.bob, eve), ann.calendars + "team/"))
    bob.put(bobs, event("a", "SUMMARY:Tea", *meeting(tenant.bob, eve, zoe)))
    other, changed = Dav(server, eve), lambda: unfolded(bob("GET", bobs).text).replace("Tea", "Coffee")
    assert other("PUT", eves, changed()).status == other("DELETE", eves).status == 403
    answer(other, eve, "ACCEPTED", url=eves)
    assert subjects(server, tenant.bob) == ["Accepted"]
    # The calendar's owner can change it, but cannot tell the guests. The organizer's next change does.
    ann.put(anns, changed())
    assert "STATUS=3.8" in party(bob, bobs, zoe) and "Tea" in copy(Dav(server, zoe))
    bob.put(bobs, changed())
    assert "Coffee" in copy(Dav(server, zoe))


@pytest.mark.parametrize("is_private", [False, True])
def test_a_grantee_cannot_reach_another_meeting_of_the_owner_by_its_uid(server, tenant, ann, bob, is_private):
    eve, (team,) = tenant.create("eve"), team_calendar(server, tenant, ann, tenant.bob)
    share(server, tenant.ann, tenant.bob, WRITE if is_private else "lr")
    ann.put(ann.calendar + "a.ics", event("a", "SUMMARY:Tea", *["CLASS:PRIVATE"] * is_private, *meeting(tenant.ann, eve)))
    for guest in eve, tenant.bob:
        assert bob("PUT", team + "a.ics", event("a", "SUMMARY:Forged", *meeting(tenant.ann, guest))).status == 403
    # An object that was there first gives no more power.
    bob.put(team + "a.ics", event("a"))
    assert bob("PUT", team + "a.ics", event("a", "SUMMARY:Forged", *meeting(tenant.ann, eve))).status == 403
    assert subjects(server, eve) == ["Invitation"]


def test_a_grantee_does_not_inherit_the_owners_right_to_send_as_others(server, tenant, ann, bob):
    boss, eve, (team,) = tenant.create("boss"), tenant.create("eve"), team_calendar(server, tenant, ann, tenant.bob)
    console(server, "PUT", f"{home(tenant.ann)}/send-as/{boss['address']}")
    assert bob("PUT", team + "a.ics", event("a", *meeting(boss, eve))).status == 403 and received(server, eve) == []
    console(server, "PUT", f"{home(tenant.bob)}/send-as/{boss['address']}")
    bob.put(team + "a.ics", event("a", *meeting(boss, eve)))
    assert subjects(server, eve) == ["Invitation"]


def test_a_copy_that_its_attendee_has_made_private_stays_so(server, tenant, ann, bob):
    ann.put(ann.calendar + "a.ics", event("a", "SUMMARY:Tea", "CLASS:PUBLIC", *meeting(tenant.ann, tenant.bob)))
    edit(bob, "PUBLIC", "PRIVATE"), edit(ann, "Tea", "Interview")
    assert "Interview" in copy(bob) and re.findall("CLASS:(.*)\r", copy(bob)) == ["PRIVATE"]


def test_the_same_answer_is_sent_again_for_a_new_time_that_the_client_has_applied(server, tenant, ann):
    organizer = Tenant(server).ann
    for sequence, hour in (0, 10), (1, 10), (2, 11), (2, 12):
        text = event("a", f"SEQUENCE:{sequence}", *meeting(organizer, tenant.ann), start=f"DTSTART:20900301T{hour}0000Z")
        ann.put(ann.calendar + "a.ics", text.replace("NEEDS-ACTION", "ACCEPTED"))
    assert sequences(server, organizer) == [0, 2]


def test_replies_cannot_fill_the_list_of_guests(server, tenant, ann):
    other = Tenant(server)
    guest, stranger = other.ann, other.bob
    ann.put(ann.calendar + "a.ics", event("a", *meeting(tenant.ann, guest)))

    def reply(author, status, delegate="", more=""):
        comment = f"{author['address']} {status} {delegate}."
        line = f'ATTENDEE{more};PARTSTAT={status};DELEGATED-TO="mailto:{delegate}":mailto:{author["address"]}'
        mail_message(server, author, tenant.ann, "REPLY", *component("a", meeting(tenant.ann)[0], line, f"COMMENT:{comment}"))
        mail.wait_for(lambda: comment in copy(ann), "the answer")

    def invited():
        return re.findall("ATTENDEE.*DELEGATED-FROM.*:mailto:(.*)\r", copy(ann))
    reply(guest, "DELEGATED", "1@example.net"), reply(guest, "ACCEPTED"), reply(guest, "DELEGATED", stranger["address"])
    reply(stranger, "DELEGATED", "2@example.net"), reply(guest, "DELEGATED", "3@example.net")
    assert invited() == ["3@example.net"]
    # Anybody can claim to be reached through an outside address.
    reply(stranger, "DELEGATED", "4@example.net", f';MEMBER="mailto:{guest["address"]}"')
    assert invited() == ["3@example.net"]


def test_a_member_is_not_invited_again_when_a_client_drops_its_parameters(server, tenant, ann, bob):
    team = alias(tenant, "team", tenant.bob, tenant.create("eve"))
    ann.put(ann.calendar + "a.ics", event("a", *meeting(tenant.ann, team)))
    answer(bob, tenant.bob, "ACCEPTED")
    ann.put(ann.calendar + "a.ics", re.sub(r';(MEMBER|SCHEDULE-\w+|X-[A-Z-]+)=("[^"]*"|[^;:]*)', "", copy(ann)))
    assert subjects(server, tenant.bob) == ["Invitation"]


def test_all_later_occurrences_are_cancelled_together(server, tenant, ann, bob):
    outsider, series = Tenant(server).ann, ("RRULE:FREQ=DAILY;COUNT=4", "DURATION:PT1H")
    def rest(uid, *people):
        return component(uid, "RECURRENCE-ID;RANGE=THISANDFUTURE:20900302T100000Z", "STATUS:CANCELLED",
                                              "SEQUENCE:1", *people, start="DTSTART:20900302T100000Z")
    def days(name):
        return [one for one in bob.expand("20900301T000000Z", "20900401T000000Z")[name].split("BEGIN:VEVENT")[1:] if "CANCELLED" not in one]
    people = meeting(tenant.ann, tenant.bob)
    ann.put(ann.calendar + "a.ics", event("a", *series, *people))
    ann.put(ann.calendar + "a.ics", calendar(*component("a", *series, *people), *rest("a", *people)))
    people = meeting(outsider, tenant.bob)
    moved = component("b", "RECURRENCE-ID:20900304T100000Z", *people, start="DTSTART:20900305T100000Z")
    bob.put(bob.calendar + "b.ics", calendar(*component("b", *series, *people), *moved))
    mail_message(server, outsider, tenant.bob, "CANCEL", *rest("b", *people))
    mail.wait_for(lambda: "CANCELLED" in copy(bob, "b.ics"), "the cancellation")
    assert (len(days("a.ics")), len(days("b.ics"))) == (1, 1)


def test_a_guest_who_keeps_one_occurrence_gets_it_with_a_higher_sequence(server, tenant, ann, bob):
    ann.put(ann.calendar + "a.ics", event("a", "RRULE:FREQ=DAILY", *meeting(tenant.ann, tenant.bob)))
    kept = component("a", "RECURRENCE-ID:20900302T100000Z", *meeting(tenant.ann, tenant.bob), start="DTSTART:20900302T100000Z")
    ann.put(ann.calendar + "a.ics", calendar(*component("a", "RRULE:FREQ=DAILY", *meeting(tenant.ann)), *kept))
    assert sequences(server, tenant.bob) == [0, 1, 2]


def test_the_work_of_comparing_two_versions_is_bounded(server, tenant, ann, bob):
    organizer, url = "ORGANIZER:mailto:o@example.net", ann.calendar + "a.ics"
    def overrides(uid, *lines):
        return [line for _ in range(500) for line in component(uid, "RECURRENCE-ID:20900302T100000Z", *lines)]
    crowd = [f"ATTENDEE:mailto:{number}@example.net" for number in range(1000)]
    tag = ann.put(url, event("a", "RRULE:FREQ=DAILY", organizer, *crowd)).headers["schedule-tag"]
    refusal = ann("PUT", url, calendar(*overrides("a", organizer)), if_schedule_tag_match=tag)
    assert refusal.status == 403 and "max-attendees" in refusal.text
    # Each new override would get the attendee's notes.
    people = meeting(tenant.bob, tenant.ann)
    ann.put(ann.calendar + "b.ics", event("b", "RRULE:FREQ=DAILY", "X-NOTE:" + "x" * 200_000, *people))
    days = [f"{year}0302T100000Z" for year in range(2091, 2591)]
    bob.put(bob.calendar + "b.ics", calendar(*component("b", "RRULE:FREQ=DAILY", *people), *(
        line for day in days for line in component("b", f"RECURRENCE-ID:{day}", *people, start=f"DTSTART:{day}"))))
    mail.wait_for(lambda: "STATUS=1.1" in party(bob, bob.calendar + "b.ics", tenant.ann), "the mail")
    # Each repetition of an override would get the owner's hidden properties.
    (team,) = team_calendar(server, tenant, ann, tenant.bob)
    ann.put(ann.calendars + "team/c.ics", event("c", "RECURRENCE-ID:20900302T100000Z", "X-APPLE-TRAVEL-START:geo:1,2"))
    bob.put(team + "c.ics", calendar(*overrides("c")))
    assert ann("GET", ann.calendars + "team/c.ics").text.count("geo:1,2") == 1


@pytest.mark.tier("full", "any_driver")
def test_a_large_meeting_invites_and_updates_in_one_change(new_server):
    tenant = Tenant(new_server(accounts=1))
    ann, bob = (Dav(tenant.server, one) for one in (tenant.ann, tenant.bob))
    eve, url = tenant.create("eve"), ann.calendar + "a.ics"
    def text(*lines):
        return event("a", "RRULE:FREQ=DAILY", "ATTACH:" + "x" * 8_500_000, *lines)
    ann.put(url, text("SUMMARY:Tea", *meeting(tenant.ann, tenant.bob)), schedule_reply="F")
    ann.put(url, text("SUMMARY:Coffee", *meeting(tenant.ann, tenant.bob, eve)))
    mail.wait_for(lambda: copy(ann).count("STATUS=1.2") == 2, "both messages", 60)
    # A cancelled occurrence does not repeat the attachment, so the guest can still store its copy.
    edit(ann, "RRULE", "EXDATE:20900302T100000Z\r\nRRULE")
    mail.wait_for(lambda: "CANCELLED" in copy(bob), "the cancellation", 60)
    assert copy(bob).count("ATTACH") == 1


def test_mailed_occurrences_cannot_grow_a_copy_beyond_the_size_limit(new_server):
    node = new_server(accounts=2, config='[dav]\nmax_object_size = "64KiB"\n')
    organizer, account = node.accounts
    guest, people, notes = Dav(node, account), meeting(organizer, account), ["DESCRIPTION:" + "\r\n ".join(["x" * 70] * 550)]
    guest.put(guest.calendar + "a.ics", event("a", "RRULE:FREQ=DAILY", *people))
    for day, lines in (2, notes), (3, notes), (4, []):
        mail_message(node, organizer, account, "REQUEST", *component("a", f"RECURRENCE-ID:2090030{day}T100000Z", *people, *lines))
        if day != 3:
            mail.wait_for(lambda: f"2090030{day}" in copy(guest), "the update")
    mail_message(node, organizer, account, "CANCEL", *component("a", *people))
    mail.wait_for(lambda: "CANCELLED" in copy(guest), "the cancellation")
    assert "20900303" not in copy(guest)
