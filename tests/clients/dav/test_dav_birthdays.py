"""Tests the calendar of birthdays, which the server derives from the contacts."""

import re

import pytest

from conftest import needs
from dav import Dav, card, event, unfolded
from test_dav import ann, server, tenant  # noqa: F401 (fixtures)
from test_dav_clients import login, peer
from test_scheduling import busy

pytestmark = pytest.mark.tier("full", "three_nodes", "any_driver")


def birthdays(client):
    return client.calendars + "contact-birthdays/"


def titles(client):
    return sorted(re.findall("SUMMARY:🎂 (.*)\r", unfolded(client("GET", birthdays(client)).text)))


@needs("dav-clients")
def test_python_caldav_reads_and_syncs_the_birthdays(server, tenant, ann):
    ann.put(ann.book + "a.vcf", card("a", "Zoé", "BDAY:1985-03-01"))
    ann.put(ann.book + "b.vcf", card("b", "Leap", "BDAY;X-APPLE-OMIT-YEAR=1604:1604-02-29"))
    ann.put(ann.book + "c.vcf", card("c", "Noël", "BDAY:--1225").replace("VERSION:3.0", "VERSION:4.0"))
    ann.put(ann.book + "d.vcf", card("d", "Nobody"))
    changes = {"a.vcf": card("a", "Zoé Roy", "BDAY:1985-03-01"), "b.vcf": card("b", "Leap"), "d.vcf": card("d", "Still nobody")}
    assert peer("caldav_birthdays", user=login(server, tenant.ann), book=ann.book, changes=changes) == {
        "calendars": ["Calendar", "Birthdays"],
        "days": [["2027-02-28", "🎂 Leap"], ["2027-03-01", "🎂 Zoé (1985)"], ["2027-12-25", "🎂 Noël"], ["2028-02-29", "🎂 Leap"]],
        "read-only": True,
        "synced": ["🎂 Noël", "🎂 Zoé Roy (1985)"],
    }


def test_the_birthdays_follow_all_own_address_books(server, tenant, ann):
    assert "contact-birthdays" not in ann.find(ann.calendars) and ann("MKCALENDAR", birthdays(ann)).status == 405
    ann.put(ann.book + "a.vcf", card("a", "Zoé", "BDAY:1985-03-01"))
    found, token = ann.sync(birthdays(ann))
    (name,) = found
    etag = ann("GET", birthdays(ann) + name).headers["etag"]
    assert ann.sync(birthdays(ann), token) == ({}, token)
    ann.put(ann.book + "a.vcf", card("a", "Zoé", "BDAY:19850301", "TEL:1"))
    assert ann("GET", birthdays(ann) + name).headers["etag"] == etag
    club = ann.books + "club/"
    kind = "<D:set><D:prop><D:resourcetype><D:collection/><A:addressbook/></D:resourcetype></D:prop></D:set>"
    assert ann.xml("MKCOL", club, "D:mkcol", kind).status == 201
    ann.put(club + "x" * 255, card("b", "Bo", "BDAY:--0412"))
    assert ann("DELETE", ann.book + "a.vcf").status == 204
    changed, token = ann.sync(birthdays(ann), token)
    assert changed.pop(name) is False and list(changed.values()) == [True] and titles(ann) == ["Bo"]
    ann.put(ann.book + "c.vcf", card("c", "Cy", "BDAY:--0301"))
    assert ann("DELETE", club).status == 204 and titles(ann) == ["Cy"]
    stale = ann.xml("REPORT", birthdays(ann), "D:sync-collection", f"<D:sync-token>{token}</D:sync-token><D:prop/>")
    assert "valid-sync-token" in stale.text


def test_the_birthdays_are_read_only_and_make_nobody_busy(server, tenant, ann):
    ann.put(ann.book + "a.vcf", card("a", "Zoé", "BDAY:1985-03-01"))
    url = birthdays(ann)
    (name,) = ann.sync(url)[0]
    assert [ann("PUT", url + "x.ics", event("x")).status, ann("DELETE", url + name).status, ann("DELETE", url).status] == [403] * 3
    assert busy(Dav(server, tenant.bob), tenant.bob, tenant.ann) == [[]]
    query = ann.xml("REPORT", url, "C:free-busy-query", '<C:time-range start="20900301T000000Z" end="20900302T000000Z"/>')
    assert query.status == 200 and "FBTYPE" not in query.text
    ann.multistatus("PROPPATCH", url, "D:propertyupdate", "<D:set><D:prop><D:displayname>Cakes</D:displayname></D:prop></D:set>")
    assert ann.find(ann.calendars, "<D:displayname/>")["contact-birthdays"].findtext(".//{DAV:}displayname") == "Cakes"
    assert titles(ann) == ["Zoé (1985)"]
