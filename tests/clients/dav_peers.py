"""Runs in the Python environment of requirements-dav.txt: `dav_peers.py FUNCTION`, with its arguments as
JSON on standard input. Prints the result as JSON."""

import datetime
import json
import sys
import zoneinfo

# The pinned package tzdata is newer than the rules of the operating system.
zoneinfo.reset_tzpath([])
UTC = datetime.timezone.utc


def instances(texts, start, end):
    """The start and the title of the instances of each event, according to recurring-ical-events."""
    import icalendar
    import recurring_ical_events

    def written(time):
        if not isinstance(time, datetime.datetime):
            return time.strftime("%Y%m%d")
        return time.astimezone(UTC).strftime("%Y%m%dT%H%M%SZ") if time.tzinfo else time.strftime("%Y%m%dT%H%M%S")

    start, end = (datetime.datetime.fromisoformat(time) for time in (start, end))
    found = lambda text: recurring_ical_events.of(icalendar.Calendar.from_ical(text)).between(start, end)
    return {name: sorted([written(one.start), str(one["SUMMARY"])] for one in found(text)) for name, text in texts.items()}


def caldav_session(url, username, password, ca):
    """Reads the default calendar, changes it, and reports what the library has seen."""
    import caldav

    principal = caldav.DAVClient(url=url, username=username, password=password, ssl_verify_cert=ca).principal()
    (calendar,) = principal.calendars()
    synced = calendar.objects_by_sync_token(load_objects=True)
    before = [str(one.icalendar_component["SUMMARY"]) for one in synced]
    start = datetime.datetime(2027, 3, 1, 10, tzinfo=UTC)
    calendar.add_event(uid="a/b", summary="from caldav", dtstart=start, dtend=start.replace(hour=11), rrule={"FREQ": "WEEKLY"})
    calendar.event_by_uid("ours").delete()
    updated, deleted = synced.sync()
    expanded = calendar.search(start=start, end=start.replace(day=20), event=True, server_expand=True)
    return {"before": before, "updated": len(list(updated)), "deleted": len(list(deleted)), "instances": len(expanded)}


if __name__ == "__main__":
    print(json.dumps(globals()[sys.argv[1]](**json.load(sys.stdin))))
