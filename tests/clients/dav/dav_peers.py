"""Runs in the Python environment of requirements-dav.txt: `dav_peers.py FUNCTION`, with its arguments as
JSON on standard input. Prints the result as JSON."""

import datetime
import json
import sys
import zoneinfo
from time import sleep

# The pinned package tzdata is newer than the rules of the operating system.
zoneinfo.reset_tzpath([])
UTC = datetime.UTC


def instances(texts, start, end):
    """The start and the title of the instances of each event, according to recurring-ical-events."""
    import icalendar
    import recurring_ical_events

    def written(time):
        if not isinstance(time, datetime.datetime):
            return time.strftime("%Y%m%d")
        return time.astimezone(UTC).strftime("%Y%m%dT%H%M%SZ") if time.tzinfo else time.strftime("%Y%m%dT%H%M%S")

    start, end = (datetime.datetime.fromisoformat(time) for time in (start, end))
    def found(text):
        return recurring_ical_events.of(icalendar.Calendar.from_ical(text)).between(start, end)
    return {name: sorted([written(one.start), str(one["SUMMARY"])] for one in found(text)) for name, text in texts.items()}


def caldav_session(user):
    """Reads the default calendar, changes it, and reports what the library has seen."""
    (calendar,) = principal_of(**user).calendars()
    synced = calendar.objects_by_sync_token(load_objects=True)
    before = [str(one.icalendar_component["SUMMARY"]) for one in synced]
    start = datetime.datetime(2027, 3, 1, 10, tzinfo=UTC)
    calendar.add_event(uid="a/b", summary="from caldav", dtstart=start, dtend=start.replace(hour=11), rrule={"FREQ": "WEEKLY"})
    calendar.event_by_uid("ours").delete()
    updated, deleted = synced.sync()
    expanded = calendar.search(start=start, end=start.replace(day=20), event=True, server_expand=True)
    return {"before": before, "updated": len(list(updated)), "deleted": len(list(deleted)), "instances": len(expanded)}


def principal_of(url, username, password, ca):
    import caldav

    return caldav.DAVClient(url=url, username=username, password=password, ssl_verify_cert=ca).principal()


def meeting_text(uid, start):
    from caldav.lib.vcal import create_ical

    return create_ical(objtype="VEVENT", uid=uid, summary=uid, dtstart=start, dtend=start + datetime.timedelta(hours=1))


def answers(event):
    """The PARTSTAT of each attendee, by the local part of its address."""
    attendees = event.icalendar_component["ATTENDEE"]
    attendees = attendees if isinstance(attendees, list) else [attendees]
    return {one.removeprefix("mailto:").split("@")[0]: one.params["PARTSTAT"] for one in attendees}


def postpone(event):
    for name in "DTSTART", "DTEND":
        event.icalendar_component[name].dt += datetime.timedelta(hours=1)
    event.save()


def caldav_meeting(organizer, guests, outsider):
    """Takes a meeting from its invitation to its cancellation, and reports what the library has seen."""
    from caldav.lib.error import ScheduleTagMismatchError

    ann, bob, eve = (principal_of(**login) for login in (organizer, *guests))
    start, seen = datetime.datetime(2090, 3, 1, 10, tzinfo=zoneinfo.ZoneInfo("Europe/Paris")), {}
    def copy(principal):
        return principal.calendars()[0].event_by_uid("tea")

    def take(principal):
        (message,) = principal.schedule_inbox().get_items()
        message.delete()
        return message

    def busy():
        addresses = [bob.get_vcal_address(), eve.get_vcal_address(), f"mailto:{outsider}"]
        found = ann.freebusy_request(start.replace(hour=0), start.replace(hour=23), addresses)
        def periods(one):
            return [[period.params["FBTYPE"], period.start.hour] for period in filter(None, [one.icalendar_component.get("FREEBUSY")])]
        return [periods(found[one]) if one in found else found["errors"][one] for one in addresses]

    event = ann.calendars()[0].save_with_invites(meeting_text("tea", start), [bob, eve])
    tag, stale = event.schedule_tag, copy(ann)
    seen["busy when invited"] = busy()
    take(bob).accept_invite(), take(eve).decline_invite()
    seen["busy when answered"] = busy()
    seen["replies"] = [one.is_invite_reply() for one in ann.schedule_inbox().get_items()]
    seen["tag outlasts answers"] = tag is not None and copy(ann).schedule_tag == tag
    # This object was made before the answers.
    event.icalendar_component["LOCATION"] = "Garden"
    event.save()
    seen["merged"] = [answers(copy(one)) for one in (ann, bob)]
    seen["location"] = str(take(bob).icalendar_component["LOCATION"])
    try:
        stale.save()
    except ScheduleTagMismatchError:
        seen["stale tag is refused"] = True
    postpone(event)
    seen["moved"] = [copy(bob).icalendar_component["DTSTART"].dt.hour, answers(copy(bob))]
    take(bob).tentatively_accept_invite()
    seen["answered again"] = answers(copy(ann))
    event.delete()
    seen["cancelled"] = [str(take(bob).icalendar_instance["METHOD"]), str(copy(bob).icalendar_component["STATUS"]), busy()]
    return seen


def caldav_room(users, name):
    """Finds a room, lets two users book it for the same hour, and reports what the library has seen."""
    from caldav.elements import cdav

    ann, bob = (principal_of(**login) for login in users)
    (room,) = ann.client.search_principals(name)
    start = datetime.datetime(2090, 3, 1, 10, tzinfo=zoneinfo.ZoneInfo("Europe/Paris"))
    address = room.get_vcal_address()
    def book(principal, uid):
        principal.calendars()[0].save_with_invites(meeting_text(uid, start), [room])
        for _ in range(300):
            answer = answers(principal.calendars()[0].event_by_uid(uid))["room"]
            if answer != "NEEDS-ACTION":
                return answer
            sleep(0.1)
        return None

    seen = {"type": room.get_property(cdav.CalendarUserType()), "cutype": address.params["CUTYPE"]}
    seen |= {"first": book(ann, "first"), "second": book(bob, "second")}
    times = bob.freebusy_request(start.replace(hour=0), start.replace(hour=23), [address])[address]
    seen["busy"] = [times.icalendar_component["FREEBUSY"].params["FBTYPE"]]
    ann.calendars()[0].event_by_uid("first").delete()
    seen["after the cancellation"] = book(bob, "third")
    return seen


def caldav_sharing(user, guest):
    """Uses a read-only and a writable calendar of another account, and reports what the library has seen."""
    from caldav.lib.error import AuthorizationError

    ann, eve = principal_of(**user), principal_of(**guest)
    own, board, team = calendars = ann.calendars()
    start = datetime.datetime(2090, 3, 1, 10, tzinfo=UTC)
    seen = {one.get_display_name(): sorted(str(event.icalendar_component["SUMMARY"]) for event in one.get_events()) for one in calendars}
    try:
        board.add_event(meeting_text("refused", start))
    except AuthorizationError:
        seen["read-only"] = True
    event = team.save_with_invites(meeting_text("tea", start), [eve])
    postpone(event)
    list(eve.schedule_inbox().get_items())[0].accept_invite()
    seen["answers"] = answers(team.event_by_uid("tea"))
    event.delete()
    seen["own"] = len(own.get_events())
    return seen


def caldav_birthdays(user, book, changes):
    """Reads the birthdays, stores the cards in `changes`, and reports what the library has seen."""
    from caldav.lib.error import AuthorizationError

    principal = principal_of(**user)
    _, birthdays = calendars = principal.calendars()
    start, end = datetime.datetime(2027, 1, 1, tzinfo=UTC), datetime.datetime(2028, 3, 1, tzinfo=UTC)
    found = [one.icalendar_component for one in birthdays.search(start=start, end=end, event=True, expand=True)]
    seen = {"calendars": [one.get_display_name() for one in calendars]}
    seen["days"] = sorted([one.start.isoformat(), str(one["SUMMARY"])] for one in found)
    try:
        birthdays.add_event(meeting_text("refused", start))
    except AuthorizationError:
        seen["read-only"] = True
    synced = birthdays.objects_by_sync_token(load_objects=True)
    for name, text in changes.items():
        principal.client.put(str(principal.url.join(book + name)), text, {"Content-Type": "text/vcard"})
    synced.sync()
    seen["synced"] = sorted(str(one.icalendar_component["SUMMARY"]) for one in synced)
    return seen


if __name__ == "__main__":
    print(json.dumps(globals()[sys.argv[1]](**json.load(sys.stdin))))
