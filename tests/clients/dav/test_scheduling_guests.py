"""Tests what belongs to a guest: its answers, its reminders and the occurrences that it has deleted. Also tests the
deletion of a calendar, and the messages that a user applies from a mail."""

import json
import re
import xml.etree.ElementTree as tree

import pytest

import mail
from dav import Dav, calendar, component, event, unfolded
from tenants import Tenant
from test_dav import ann, server, tenant  # noqa: F401 (fixtures)
from test_dav_sharing import WRITE, share, shared
from test_scheduling import alias, answer, bob, copy, edit, mail_message, meeting, party, received, subjects  # noqa: F401 (fixtures)
from test_scheduling_edges import team_calendar

pytestmark = pytest.mark.tier("full", "any_nodes", "any_driver")

WEEKLY = "SUMMARY:Tea", "DURATION:PT1H", "RRULE:FREQ=WEEKLY;COUNT=4"
ALARM = "BEGIN:VALARM", "TRIGGER:-PT5M", "END:VALARM"
OUTSIDER = "out@example.net"


def accepted(lines):
    return [line.replace("NEEDS-ACTION", "ACCEPTED") for line in lines]


def override(day, *lines, start=None):
    """The component for an occurrence in March 2090."""
    usual = f"209003{day:02}T100000Z"
    return component("a", f"RECURRENCE-ID:{usual}", "SUMMARY:Tea", "DURATION:PT1H", *lines, start=f"DTSTART:{start or usual}")


def add(client, lines):
    edit(client, "END:VCALENDAR", "\r\n".join([*lines, "END:VCALENDAR"]))


def occurrences(client):
    text = unfolded(client.expand("20900301T000000Z", "20900501T000000Z")["a.ics"])
    return {int(re.search(r"DTSTART:209003(\d\d)", one)[1]): one for one in text.split("BEGIN:VEVENT")[1:]}


def answers(client, guest):
    """The first letter of the guest's answer on each day."""
    line = rf"ATTENDEE.*PARTSTAT=(\w).*:mailto:{guest['address']}"
    return {day: re.search(line, text)[1] for day, text in occurrences(client).items()}


@pytest.mark.parametrize("kind", ["VEVENT", "VTODO"])
def test_an_organizer_does_not_answer_for_new_guests(server, tenant, ann, bob, kind):
    outsider = Tenant(server).ann
    ann.put(ann.calendar + "a.ics", event("a", *accepted(meeting(tenant.ann, tenant.ann, tenant.bob, outsider))).replace("VEVENT", kind))
    for text in copy(ann), copy(bob), received(server, outsider)[0][1]:
        assert re.findall(r"PARTSTAT=(\w)", text) == ["A", "N", "N"]


@pytest.mark.parametrize("way", ["plain", "schedule-tag", "import", "agent"])
def test_an_organizer_does_not_change_an_answer(server, tenant, ann, bob, way):
    url = ann.calendar + "a.ics"
    ann.put(url, event("a", *WEEKLY, *meeting(tenant.ann, tenant.bob)))
    answer(bob, tenant.bob, "DECLINED")
    for forged in "ACCEPTED", "NEEDS-ACTION":
        headers = {"schedule-tag": {"if_schedule_tag_match": ann("GET", url).headers["schedule-tag"]}, "import": {"schedule_reply": "F"}}
        edit(ann, "PARTSTAT=DECLINED", f"PARTSTAT={forged}" + ";SCHEDULE-AGENT=CLIENT" * (way == "agent"), **headers.get(way, {}))
        assert "DECLINED" in party(ann, url, tenant.bob) and "DECLINED" in party(bob, bob.calendar + "a.ics", tenant.bob)


def test_an_organizer_does_not_answer_for_single_occurrences(server, tenant, ann, bob):
    people = meeting(tenant.ann, tenant.bob)
    ann.put(ann.calendar + "a.ics", event("a", *WEEKLY, *people))
    answer(bob, tenant.bob, "TENTATIVE")
    add(ann, [*override(8, "LOCATION:Garden", *accepted(people)), *override(15, *accepted(people), start="20900316T100000Z")])
    assert answers(ann, tenant.bob) == answers(bob, tenant.bob) == {1: "T", 8: "T", 16: "N", 22: "T"}
    edit(ann, "RRULE", "RDATE:20900330T100000Z\r\nRRULE")
    add(ann, override(30, *accepted(people)))
    assert answers(ann, tenant.bob)[30] == answers(bob, tenant.bob)[30] == "N"


def test_an_import_keeps_answers_that_never_reach_the_calendar_of_their_guest(server, tenant, ann, bob):
    text = event("a", *WEEKLY, *accepted(meeting(tenant.ann, tenant.bob)))
    ann.put(ann.calendar + "a.ics", text, schedule_reply="F")
    assert copy(ann) == unfolded(text) and copy(bob) is None
    for old, new in ("Tea", "Coffee"), ("Coffee", "Milk"):
        edit(ann, old, new)
        assert new in copy(bob) and "ACCEPTED" not in copy(bob) and "ACCEPTED" in copy(ann)


def test_an_organizer_neither_silences_a_guest_nor_answers_before_the_server_invites_it(server, tenant, ann, bob):
    text = event("a", *meeting(tenant.ann, tenant.bob))
    ann.put(ann.calendar + "a.ics", text.replace("NEEDS-ACTION", "ACCEPTED;SCHEDULE-AGENT=CLIENT"))
    edit(ann, ";SCHEDULE-AGENT=CLIENT", "")
    assert "NEEDS-ACTION" in party(ann, ann.calendar + "a.ics", tenant.bob)
    ann.put(ann.calendar + "b.ics", text.replace("UID:a", "UID:b").replace("ACTION", "ACTION;X-REPLY-DTSTAMP=20990101T000000Z"))
    answer(bob, tenant.bob, "DECLINED", url=bob.calendar + "b.ics")
    assert "DECLINED" in party(ann, ann.calendar + "b.ics", tenant.bob)


def test_neither_a_group_nor_a_mail_carries_an_answer_to_its_guest(server, tenant, ann, bob):
    team, outsider = alias(tenant, "team", tenant.bob, tenant.create("eve")), Tenant(server).ann
    forged = f"ATTENDEE;SCHEDULE-AGENT=CLIENT;PARTSTAT=ACCEPTED:mailto:{tenant.bob['address']}"
    ann.put(ann.calendar + "a.ics", event("a", *meeting(tenant.ann, team), forged))
    assert "NEEDS-ACTION" in party(bob, bob.calendar + "a.ics", tenant.bob)
    people = meeting(outsider, tenant.bob)
    bob.put(bob.calendar + "b.ics", event("b", *people))
    mail_message(server, outsider, tenant.bob, "REQUEST", *component("b", "SEQUENCE:1", "SUMMARY:Later", *accepted(people)))
    mail.wait_for(lambda: "Later" in copy(bob, "b.ics"), "the update")
    assert "ACCEPTED" not in copy(bob, "b.ics")


def test_a_client_notes_the_answer_of_an_outsider_until_the_server_has_one(server, tenant, ann):
    outsider, url = Tenant(server).ann, ann.calendar + "a.ics"
    ann.put(url, event("a", *meeting(tenant.ann, outsider)))
    answer(ann, outsider, "TENTATIVE")
    assert "TENTATIVE" in copy(ann)
    reply = [line.replace("NEEDS-ACTION", "DECLINED") for line in meeting(tenant.ann, outsider)]
    mail_message(server, outsider, tenant.ann, "REPLY", *component("a", *reply))
    mail.wait_for(lambda: "DECLINED" in copy(ann), "the answer")
    answer(ann, outsider, "ACCEPTED")
    assert "DECLINED" in copy(ann)


def test_no_guest_or_deputy_answers_for_another_guest(server, tenant, ann, bob):
    eve, zoe = tenant.create("eve"), tenant.create("zoe")
    bobs, eves = (url + "a.ics" for url in team_calendar(server, tenant, ann, tenant.bob, eve))
    bob.put(bobs, event("a", *meeting(tenant.bob, eve, zoe)))
    guest = Dav(server, eve)
    for client, url in (guest, eves), (ann, ann.calendars + "team/a.ics"), (guest, guest.calendar + "a.ics"):
        answer(client, zoe, "ACCEPTED", url=url)
        assert "NEEDS-ACTION" in party(client, url, zoe) and "NEEDS-ACTION" in party(bob, bobs, zoe)


def test_a_reworded_rule_is_no_change(server, tenant, ann, bob):
    ann.put(ann.calendar + "a.ics", event("a", *WEEKLY, *meeting(tenant.ann, tenant.bob)))
    answer(bob, tenant.bob, "ACCEPTED")
    for rule in "COUNT=4;WKST=SU", "COUNT=4;WKST=MO", "COUNT=4;BYDAY=WE", "UNTIL=20900323T000000Z":
        ann.put(ann.calendar + "a.ics", re.sub("RRULE:.*\r", f"RRULE:FREQ=WEEKLY;{rule}\r", copy(ann)))
        assert rule in copy(ann) and "ACCEPTED" in copy(ann) and "SEQUENCE" not in copy(ann)
    assert len(received(server, tenant.bob)) == 1
    edit(ann, "Tea", "Coffee")
    assert "Coffee" in copy(bob) and "ACCEPTED" in copy(bob) and "SEQUENCE" not in copy(bob)


def test_what_a_guest_has_done_to_occurrences_survives_updates(server, tenant, ann, bob):
    people, url = meeting(tenant.ann, tenant.bob), ann.calendar + "a.ics"
    ann.put(url, event("a", *WEEKLY, *people))
    answer(bob, tenant.bob, "ACCEPTED", *ALARM)
    edit(bob, "RRULE", "EXDATE:20900308T100000Z\r\nRRULE")
    add(bob, override(15, *accepted(people), "BEGIN:VALARM", "TRIGGER:-PT30M", "END:VALARM"))
    add(bob, override(22, *(line.replace("NEEDS-ACTION", "TENTATIVE") for line in people)))

    def check(title):
        found = occurrences(bob)
        assert {day: re.findall(r"TRIGGER:-PT(\d+)", text) for day, text in found.items()} == {1: ["5"], 15: ["30"], 22: []}
        assert all(title in text for text in found.values()) and answers(bob, tenant.bob) == {1: "A", 15: "A", 22: "T"}
        assert answers(ann, tenant.bob) == {1: "A", 8: "D", 15: "A", 22: "T"}

    edit(ann, "Tea", "Coffee")
    check("Coffee")
    # This client knows nothing of the answers, nor of the overrides that hold them.
    ann.put(url, event("a", *WEEKLY, *people).replace("Tea", "Milk"))
    check("Milk")
    # Another time asks again.
    edit(ann, "DTSTART:20900308T10", "DTSTART:20900309T10")
    assert answers(bob, tenant.bob) == {1: "A", 9: "N", 15: "A", 22: "T"}


def test_a_declined_occurrence_stays_so_in_a_series_that_is_extended(server, tenant, ann, bob):
    text = event("a", *WEEKLY, *meeting(tenant.ann, tenant.bob))
    ann.put(ann.calendar + "a.ics", text)
    edit(bob, "RRULE", "EXDATE:20900308T100000Z\r\nRRULE")
    ann.put(ann.calendar + "a.ics", text.replace("COUNT=4", "COUNT=5"))
    answer(bob, tenant.bob, "ACCEPTED")
    assert answers(ann, tenant.bob) == {1: "A", 8: "D", 15: "A", 22: "A", 29: "A"} and 8 not in occurrences(bob)


def test_a_deleted_occurrence_stays_so_although_an_outsider_ignores_the_answer(server, tenant, bob):
    outsider = Tenant(server).ann
    people = meeting(outsider, tenant.bob)
    bob.put(bob.calendar + "a.ics", event("a", *WEEKLY, "EXDATE:20900315T100000Z", *accepted(people)))
    edit(bob, "RRULE", "EXDATE:20900308T100000Z\r\nRRULE")
    mail_message(server, outsider, tenant.bob, "REQUEST", *component("a", *WEEKLY, "SEQUENCE:1", "LOCATION:Garden", *people))
    mail.wait_for(lambda: "Garden" in copy(bob), "the update")
    # The organizer has brought back the occurrence that it had removed itself.
    assert list(occurrences(bob)) == [1, 15, 22]
    edit(bob, "EXDATE:20900308T100000Z\r\n", "")
    assert [subject.split(":")[0] for subject in subjects(server, outsider)] == ["Accepted", "Declined", "Accepted"]


def test_the_progress_of_a_task_survives_an_update(server, tenant, ann, bob):
    ann.put(ann.calendar + "a.ics", event("a", "SUMMARY:Tea", *meeting(tenant.ann, tenant.bob)).replace("VEVENT", "VTODO"))
    edit(bob, "NEEDS-ACTION", "IN-PROCESS"), edit(bob, "END:VTODO", "PERCENT-COMPLETE:40\r\nEND:VTODO"), edit(ann, "Tea", "Coffee")
    assert all(part in copy(bob) for part in ("Coffee", "IN-PROCESS", "PERCENT-COMPLETE:40"))


def restore(server, account, title):
    (version, *_) = json.loads(server.command("history", "documents", account["address"], "--search", title, "--json").stdout)
    server.command("history", "restore-documents", account["address"], version["id"])


def test_deleting_a_calendar_cancels_and_declines_its_coming_meetings(server, tenant, ann, bob):
    work, people = ann.calendars + "work/", meeting(tenant.ann, tenant.bob)
    assert ann("MKCALENDAR", work).status == 201
    for uid in "a", "b", "moved", "shared":
        ann.put(f"{work}{uid}.ics", event(uid, f"SUMMARY:Mine {uid}", *people))
    answer(bob, tenant.bob, "ACCEPTED")
    ann.put(ann.calendar + "moved.ics", ann("GET", work + "moved.ics").text)
    share(server, tenant.create("eve"), tenant.ann, WRITE, calendar="default")
    ann.put(shared(ann)[-1] + "shared.ics", ann("GET", work + "shared.ics").text)
    ann.put(work + "past.ics", event("past", *people, start="DTSTART:20200101T100000Z"))
    bob.put(bob.calendar + "c.ics", event("c", "SUMMARY:Theirs", *meeting(tenant.bob, tenant.ann)))
    assert ann("MOVE", ann.calendar + "c.ics", destination=work + "c.ics").status == 201
    answer(ann, tenant.ann, "ACCEPTED", url=work + "c.ics")
    before = len(received(server, tenant.bob))
    assert ann("DELETE", work).status == 204 and ann("PROPFIND", work).status == 404
    assert sorted(subjects(server, tenant.bob)[before:]) == ["Cancelled: Mine a", "Cancelled: Mine b", "Declined: Theirs"]
    assert ["CANCELLED" in copy(bob, f"{uid}.ics") for uid in ("a", "b", "moved")] == [True, True, False]
    assert "DECLINED" in party(bob, bob.calendar + "c.ics", tenant.ann)
    # A restored meeting shows that nobody knows of it, and its next change tells them.
    restore(server, tenant.ann, "Mine a"), restore(server, tenant.ann, "Theirs")
    assert all(part in party(ann, work + "a.ics", tenant.bob) for part in ("NEEDS-ACTION", "STATUS=5.1"))
    for name in "a.ics", "c.ics":
        ann.put(work + name, ann("GET", work + name).text)
    assert "CANCELLED" not in copy(bob) and "ACCEPTED" in party(bob, bob.calendar + "c.ics", tenant.ann)


def test_a_calendar_is_deleted_silently_on_request_and_not_with_too_many_meetings(server, tenant, ann):
    work = ann.calendars + "work/"
    assert ann("MKCALENDAR", work).status == 201
    for number in range(501):
        ann.put(f"{work}{number}.ics", event(number, *meeting(tenant.ann, tenant.bob)), schedule_reply="F")
    refusal = ann("DELETE", work)
    assert refusal.status == 507 and "500 coming meetings" in refusal.text and len(ann.find(work)) == 502
    assert ann("DELETE", work, schedule_reply="F").status == 204 and received(server, tenant.bob) == []


def opened(client, method, *lines, into="inbox/", author=OUTSIDER, **headers):
    """Posts a message as the reader of a mail does, and returns its standing afterwards, or else the status."""
    text = calendar(f"METHOD:{method}", *lines)
    response = client("POST", client.calendars + into, text, content_type="text/calendar", originator=f"mailto:{author}", **headers)
    return tree.fromstring(response.text).findtext("{*}standing") if response.status == 200 else response.status


def test_the_server_assesses_and_applies_an_opened_invitation(server, tenant, ann):
    people = meeting(OUTSIDER, tenant.ann, "team@example.net")

    def series(sequence, *lines):
        return component("a", *WEEKLY, f"SEQUENCE:{sequence}", *people, *lines)

    hostile = [line.replace("ORGANIZER", "ORGANIZER;SCHEDULE-AGENT=NONE") for line in accepted(series(1, *ALARM))]
    assert opened(ann, "REQUEST", *hostile) == "new" and opened(ann, "CANCEL", *series(1)) == "cancelled" and copy(ann) is None
    assert opened(ann, "REQUEST", *hostile, into="default/") == "current"
    assert not re.search("AGENT|VALARM|METHOD", copy(ann)) and "NEEDS-ACTION" in party(ann, ann.calendar + "a.ics", tenant.ann)
    assert [opened(ann, "REQUEST", *series(sequence)) for sequence in range(3)] == ["outdated", "current", "update"]
    assert opened(ann, "REQUEST", *series(1, "LOCATION:Garden")) == "update"
    assert opened(ann, "REQUEST", *series(1), *override(8, "SEQUENCE:2", *people)) == "update"
    usurper = component("a", "SEQUENCE:9", *meeting("eve@example.net", tenant.ann))
    assert [opened(ann, "REQUEST", *usurper, into=into) for into in ("inbox/", "default/")] == ["mismatch", 409]
    assert opened(ann, "REQUEST", *component("b", *meeting(tenant.ann, tenant.bob))) == "own"
    second = override(8, "SEQUENCE:2", *people)
    assert [opened(ann, "CANCEL", *second, into=into) for into in ("inbox/", "default/")] == ["cancel", "cancelled"]
    assert opened(ann, "REQUEST", *series(1)) == "current" and opened(ann, "CANCEL", *series(0)) == "outdated"
    assert opened(ann, "CANCEL", *series(3), into="default/") == "cancelled" and copy(ann) is None
    to_group = component("b", *meeting(OUTSIDER, "team@example.net"))
    assert opened(ann, "REQUEST", *to_group, into="default/", recipient="mailto:team@example.net") == "current"
    assert 'MEMBER="mailto:team@example.net"' in party(ann, ann.calendar + "b.ics", tenant.ann)


def test_the_server_assesses_and_records_an_opened_answer(server, tenant, ann):
    organizer, *guests = meeting(tenant.ann, OUTSIDER, "team@other.example", tenant.bob)
    ann.put(ann.calendar + "a.ics", event("a", organizer, *guests), schedule_reply="F")

    def reply(guest, more="", **options):
        line = f"ATTENDEE;PARTSTAT=DECLINED{more}:mailto:{guest}"
        return opened(ann, "REPLY", *component("a", organizer, line, "COMMENT:Ill"), author=guest, **options)

    assert [reply(OUTSIDER), reply(OUTSIDER, into="default/")] == ["reply", "replied"] and '"Ill"' in copy(ann)
    member = ';MEMBER="mailto:team@other.example"'
    assert [reply("eve@example.net"), reply("eve@example.net", member, into="default/")] == ["other", "replied"]
    # The answers of colleagues come only from them.
    assert [reply(tenant.bob["address"], into=into) for into in ("inbox/", "default/")] == ["other", 409]
    proposals = [component("a", organizer, guests[0], start=f"DTSTART:20900301T{hour}0000Z") for hour in (10, 11)]
    assert [opened(ann, "COUNTER", *one) for one in proposals] == ["agreed", "counter"]
    edit(ann, "DTSTART:20900301T10", "DTSTART:20900301T12")
    assert reply(OUTSIDER) == "outdated"


def test_an_opened_answer_of_a_stranger_speaks_for_no_guest_and_adds_no_delegate(server, tenant, ann):
    organizer, guest = meeting(tenant.ann, OUTSIDER)
    stranger, declined = "eve@other.example", guest.replace("NEEDS-ACTION", "DECLINED")
    ann.put(ann.calendar + "a.ics", event("a", organizer, guest), schedule_reply="F")
    both = component("a", organizer, declined, f"ATTENDEE;PARTSTAT=ACCEPTED:mailto:{stranger}")
    assert opened(ann, "REPLY", *both, author=stranger, into="default/") == 409
    text = calendar("METHOD:REPLY", *component("a", organizer, declined))
    response = ann("POST", ann.calendars + "inbox/", text, content_type="text/calendar", originator=f"mailto:{stranger}")
    assert tree.fromstring(response.text).findtext("{*}author") == OUTSIDER
    line = f'ATTENDEE;PARTSTAT=DELEGATED;MEMBER="mailto:{OUTSIDER}";DELEGATED-TO="mailto:spy@other.example":mailto:{stranger}'
    assert opened(ann, "REPLY", *component("a", organizer, line), author=stranger, into="default/") == "replied"
    assert "spy@" not in copy(ann) and guest in copy(ann)
