"""Tests what CardDAV and CalDAV do with real data: repair, zones, vCard versions, large objects, the
properties of homes, principals and whole files."""

import base64
import contextlib
import http.client
import os
import re

import pytest

import mail
from api import metrics
from backups import Repository
from dav import Dav, calendar, card, component, event
from jmap import CONFIG, basic
from nodes import Node
from tenants import Tenant, console, home
from test_dav import ann, server, tenant  # noqa: F401 (fixtures)
from test_scheduling import meeting, party, received

pytestmark = pytest.mark.tier("full", "any_nodes", "any_driver")

APPLE = 'xmlns:S="http://calendarserver.org/ns/"'
ALARM = "<C:default-alarm-vevent-{0}>BEGIN:VALARM {0}</C:default-alarm-vevent-{0}>"
GROUP = "\r\n".join([
    "BEGIN:VCARD", "VERSION:4.0", "UID:g", "FN:Team", "N:Team;;;;", "KIND:group", "MEMBER:urn:uuid:1", "GENDER:N",
    "PHOTO:data:image/png;base64,iVBOR", "EMAIL;PREF=1:team@example.org", "TEL;VALUE=uri:tel:+1-555-0100", "BDAY:--0412", "END:VCARD", ""])


def starts(client, start="20100101T000000Z", end="20300101T000000Z"):
    return {name: re.findall(r"DTSTART\S*:(\w+)", text) for name, text in client.expand(start, end).items()}


def inline(name, size):
    """A property with `size` random bytes, folded as clients do."""
    return f"{name}:" + base64.encodebytes(os.urandom(size)).decode().strip().replace("\n", "\r\n ")


def patch(client, url, content, step="set"):
    response = client.xml("PROPPATCH", url, "D:propertyupdate", f"<D:{step}><D:prop {APPLE}>{content}</D:prop></D:{step}>")
    assert "200 OK" in response.text, response.text


def found(client, url, name, path=""):
    (response,) = client.find(url, f"<{name} {APPLE}/>", "0").values()
    return response.findtext(f".//{{*}}{name[2:]}{path}")


@pytest.mark.tier("default", "any_nodes", "any_driver")
def test_input_with_one_clear_meaning_is_repaired_and_gets_no_etag(ann):
    berlin = "DTSTART;TZID=Europe/Berlin:20270301T081800"
    for number, (url, body, charset, expected) in enumerate([
        (ann.calendar, event("0", "SUMMARY:a\vb\x01"), "utf-8", event("0", "SUMMARY:a\\nb")),
        (ann.book, card("1", "n", "NOTE:a\vb"), "utf-8", card("1", "n", "NOTE:a\\nb")),
        (ann.calendar, event("2", "SUMMARY:Réunion").encode("latin-1"), "iso-8859-1", event("2", "SUMMARY:Réunion")),
        (ann.book, card("3").encode("latin-1"), "utf-8", card("3")),
        (ann.book, card("4", "Иван").encode("cp1251"), "windows-1251", card("4", "Иван")),
        (ann.calendar, event("5", start=berlin.replace("20270301", "2027-03-01")), "utf-8", event("5", start=berlin)),
        (ann.calendar, calendar("METHOD:PUBLISH", *component("6")), "utf-8", event("6")),
    ]):
        media_type = "text/vcard" if url == ann.book else "text/calendar"
        assert "etag" not in ann.put(f"{url}{number}", body, content_type=f"{media_type}; charset={charset}").headers
        stored = ann("GET", f"{url}{number}")
        assert stored.text == expected
        assert ann.put(f"{url}{number}", expected).headers["etag"] == stored.headers["etag"]


def test_an_object_without_a_uid_keeps_the_one_that_it_was_given(ann):
    for url, make in (ann.calendar + "a", lambda title: event("", f"SUMMARY:{title}")), (ann.book + "a", lambda name: card("", name)):
        uids = []
        for title in "first", "second":
            assert "etag" not in ann.put(url, make(title).replace("UID:\r\n", "")).headers
            text = ann("GET", url).text
            assert title in text
            uids += re.findall(r"UID:(\S+)", text)
        assert len(uids) == 2 and uids[0] == uids[1]
        assert ann("PUT", url, make("third").replace("UID:", "UID:another")).status == 409


def test_a_post_to_the_home_repairs_a_text_and_stores_nothing(ann):
    legs = [line for day in "12" for line in component("", "SUMMARY:Köln", start=f"DTSTART;TZID=GMT+0200:2027-03-0{day}T081800")]
    def post():
        return ann("POST", ann.calendars, calendar("METHOD:PUBLISH", *legs).encode("latin-1"), content_type="text/calendar; charset=iso-8859-1")
    response = post()
    assert response.status == 200 and response.text == post().text and ann.used() == 0
    assert len(set(re.findall(r"UID:(\S+)", response.text))) == 2
    assert all(part in response.text for part in ("METHOD:PUBLISH", "Köln", ":20270302T081800", "TZOFFSETTO:+0200"))


def test_a_mailed_message_is_repaired(server, tenant, ann):
    people, author = meeting(tenant.ann, tenant.bob), tenant.bob["address"]
    ann.put(ann.calendar + "a", event("a", *people), schedule_reply="F")
    lines = component("a", people[0], f"ATTENDEE;PARTSTAT=ACCEPTED:mailto:{author}", "COMMENT:Très\vbien", start="DTSTART:2090-03-01T100000Z")
    header = f"From: {author}\r\nContent-Type: text/calendar; method=REPLY; charset=iso-8859-1\r\nContent-Transfer-Encoding: base64\r\n\r\n"
    with mail.submission(server, tenant.bob) as client:
        client.sendmail(author, [tenant.ann["address"]], header + base64.encodebytes(calendar("METHOD:REPLY", *lines).encode("latin-1")).decode())
    mail.wait_for(lambda: "ACCEPTED" in party(ann, ann.calendar + "a", tenant.bob), "the reply")
    assert "Très^nbien" in party(ann, ann.calendar + "a", tenant.bob)


def test_zones_without_a_definition_have_the_right_hour(server, tenant, ann):
    for number, zone in enumerate(['"GMT+02:00"', "GMT+0200", "/freeassociation.sourceforge.net/Europe/Berlin"]):
        ann.put(f"{ann.calendar}{number}", event(number, start=f"DTSTART;TZID={zone}:20270701T090000"))
    assert starts(ann) == {name: ["20270701T070000Z"] for name in "012"}
    ann.put(ann.calendar + "a", event("a", *meeting(tenant.ann, tenant.bob), start="DTSTART;TZID=Europe/Paris:20900301T100000"))
    mail.wait_for(lambda: received(server, tenant.bob), "the invitation")
    text = received(server, tenant.bob)[0][1]
    assert text.count("TZID:Europe/Paris") == 1 and "RRULE:FREQ=YEARLY;BYMONTH=10;BYDAY=-1SU" in text


def test_skipped_days_and_birthdays_are_expanded(ann):
    rule = "RRULE:RSCALE=GREGORIAN;FREQ=MONTHLY;BYMONTHDAY=31;SKIP=BACKWARD;COUNT=3"
    ann.put(ann.calendar + "rent", event("rent", rule, start="DTSTART;VALUE=DATE:20270131"))
    ann.put(ann.calendar + "google", event("google", "RDATE:20131210Z", start="DTSTART;VALUE=DATE:20121210"))
    ann.put(ann.calendar + "yearly", event("yearly", "RRULE:FREQ=YEARLY", start="DTSTART;VALUE=DATE:19601210"))
    assert starts(ann, "20131210T000000Z", "20131211T000000Z") == {"google": ["20131210"], "yearly": ["20131210"]}
    assert starts(ann, "20270101T000000Z", "20271201T000000Z") == {"rent": ["20270131", "20270228", "20270331"]}
    refusal = ann("PUT", ann.calendar + "lunar", event("lunar", "RRULE:RSCALE=CHINESE;FREQ=YEARLY"))
    assert refusal.status == 403 and "supported-rscale/>" in refusal.text
    assert found(ann, ann.calendar, "C:supported-rscale-set", "/*") == "GREGORIAN"


@pytest.mark.tier("default", "any_nodes", "any_driver")
def test_a_card_is_converted_on_request_and_survives_being_written_back(ann):
    url = ann.book + "g.vcf"
    etag = ann.put(url, GROUP).headers["etag"]

    def report(attributes, **headers):
        content = f"<D:prop><A:address-data {attributes}/></D:prop><D:href>{url}</D:href>"
        return ann.multistatus("REPORT", ann.book, "A:addressbook-multiget", content, **headers)[0]["g.vcf"].findtext(".//{*}address-data")

    response = ann("GET", url, accept="text/vcard; version=3.0")
    assert response.text.split("\r\n")[1:-2] == [
        "VERSION:3.0", "UID:g", "FN:Team", "N:Team;;;;", "X-ADDRESSBOOKSERVER-KIND:group", "X-ADDRESSBOOKSERVER-MEMBER:urn:uuid:1", "GENDER:N",
        "PHOTO;ENCODING=b;TYPE=PNG:iVBOR", "EMAIL;TYPE=pref:team@example.org", "TEL:+1-555-0100", "BDAY;X-APPLE-OMIT-YEAR=1604:1604-04-12"]
    assert response.headers["etag"] == etag and "Accept" in response.headers["vary"]
    assert report('content-type="text/vcard" version="3.0"') == report("", user_agent="iOS/17.4 (21E219) dataaccessd/1.0") == response.text
    assert report("") == ann("GET", url).text == GROUP
    ann.put(url, response.text, if_match=etag)
    assert report('version="4.0"') == ann("GET", url, accept="text/vcard;version=4.0").text == GROUP
    refusal = ann.xml("REPORT", ann.book, "A:addressbook-query", '<D:prop><A:address-data content-type="application/vcard+json"/></D:prop>')
    assert refusal.status == 403 and "supported-address-data" in refusal.text


def test_a_large_photo_and_a_meeting_with_an_attachment_are_stored(server, tenant, ann):
    bob, photo = Dav(server, tenant.bob), card("a", "n", inline("PHOTO;ENCODING=b;TYPE=JPEG", 900_000))
    ann.put(ann.book + "a", photo)
    assert ann("GET", ann.book + "a").text == photo and found(ann, ann.book, "A:max-resource-size") == str(10 * 2**20)
    attachment = inline("ATTACH;ENCODING=BASE64;VALUE=BINARY", 1_100_000)
    ann.put(ann.calendar + "a.ics", event("a", "DURATION:PT1H", attachment, *meeting(tenant.ann, tenant.bob)))
    mail.wait_for(lambda: "STATUS=1.2" in party(ann, ann.calendar + "a.ics", tenant.bob), "the invitation", 60)
    assert attachment in bob("GET", bob.calendar + "a.ics").text


# On a busy machine, copying its objects delays a node beyond the keepalive timeout.
@pytest.mark.tier("full", "serial", "any_nodes", "any_driver")
def test_the_size_limit_is_a_setting_and_holds_the_invitations_too(new_server):
    node = new_server(accounts=2, config='[dav]\nmax_object_size = "20MiB"\n[relay]\nhost = "127.0.0.1:1"\n')
    account, guest = node.accounts[1], {"address": "guest@elsewhere.test"}
    client = Dav(node, account)
    def large(uid, mib, *lines):
        return event(uid, "DURATION:PT1H", "ATTACH:" + "x" * int(mib * 2**20), *lines)
    assert found(client, client.calendar, "C:max-resource-size") == str(20 * 2**20)
    client.put(client.calendar + "a", large("a", 19.9))
    client.put(client.calendar + "b", large("b", 10, *meeting(account, guest)))
    mail.wait_for(lambda: "STATUS=1.1" in party(client, client.calendar + "b", guest), "the invitation", 60)
    for text in large("c", 20), large("c", 13, *meeting(account, guest)):
        refusal = client("PUT", client.calendar + "c", text)
        assert refusal.status == 403 and "max-resource-size" in refusal.text
    busy = client.xml("REPORT", client.calendar, "C:free-busy-query", '<C:time-range start="20900301T000000Z" end="20900302T000000Z"/>')
    assert "20900301T100000Z/20900301T110000Z" in busy.text


@pytest.mark.tier("full", "any_driver")
def test_large_bodies_wait_within_their_customers_share(tmp_path):
    node = Node(tmp_path, accounts=1, shards=1, config=CONFIG).start()
    with contextlib.ExitStack() as held:
        held.callback(node.stop)
        greedy, other = Tenant(node), Dav(node, Tenant(node).ann)
        for _ in range(4):
            connection = held.enter_context(contextlib.closing(http.client.HTTPSConnection(*node.address("https"), context=node.tls())))
            connection.request("PUT", Dav(node, greedy.ann).book + "a", b"x" * 270_000, basic(greedy.ann) | {"content-length": str(10 * 2**20)})
        mail.wait_for(lambda: metrics(node).get('estafette_admission_waiting{pool="dav-bodies"}') == 1, "the upload beyond the share")
        other.put(other.book + "a", card("a", "n", "NOTE:" + "x" * 500_000))


def test_the_homes_keep_alarms_and_the_own_card(server, tenant, ann):
    patch(ann, ann.calendars, ALARM.format("date") + ALARM.format("datetime"))
    patch(ann, ann.books, f"<S:me-card><D:href>{ann.book}me.vcf</D:href></S:me-card>")
    patch(ann, ann.calendars, "<C:default-alarm-vevent-date/>", "remove")
    assert [found(ann, ann.calendars, f"C:default-alarm-vevent-{kind}") for kind in ("date", "datetime")] == ["", "BEGIN:VALARM datetime"]
    # The URL follows the name that the client uses for the account.
    by_address = ann.books.replace(tenant.ann["username"], tenant.ann["address"])
    assert found(ann, by_address, "S:me-card", "/*") == by_address + "default/me.vcf"
    assert list(ann.find(ann.books))[1:] == ["default", "collected", "directory"]
    bob = Dav(server, tenant.bob)
    assert found(bob, bob.books, "S:me-card", "/*") is None


@pytest.mark.tier("full", "any_driver")
def test_the_properties_of_a_home_and_the_changes_of_a_calendar_are_restored(tmp_path):
    repository = Repository(tmp_path)
    (tmp_path / "node").mkdir()
    node = Node(tmp_path / "node", accounts=2, shards=1).start()
    try:
        account = node.accounts[1]
        client = Dav(node, account)
        patch(client, client.calendars, ALARM.format("date"))
        client.put(client.calendar + "a", event("a"))
        repository(node, "create")
    finally:
        node.stop()
    node = repository.rebuild("restored").start()
    try:
        client = Dav(node, account)
        assert found(client, client.calendars, "C:default-alarm-vevent-date") == "BEGIN:VALARM date"
        since = client.sync(client.calendar)[1]
        client.put(client.calendar + "a", event("a", "SUMMARY:changed"))
        assert client.sync(client.calendar, since)[0] == {"a": True}
    finally:
        node.stop()


@pytest.mark.tier("default", "any_nodes", "any_driver")
def test_principals_are_found_as_far_as_the_directory_shows_them(server, tenant, ann):
    zoe, stranger = tenant.create("zoe", real_name="Zoé Martin"), Tenant(server).create("zoe", real_name="Zoé Stranger")
    hidden = tenant.create("zoltan")
    console(server, "PATCH", home(hidden), {"disabled": True})
    wanted = f"<D:prop {APPLE}><D:displayname/><S:email-address-set/><C:calendar-user-address-set/><D:quota-used-bytes/></D:prop>"
    def term(name, text):
        return f"<D:property-search><D:prop {APPLE}><{name}/></D:prop><D:match>{text}</D:match></D:property-search>"
    def search(*terms):
        return ann.multistatus("REPORT", "/dav/principals/", "D:principal-property-search", "".join(terms) + wanted)[0]
    tokens = f'<S:calendarserver-principal-search {APPLE} context="attendee"><S:search-token>zoe</S:search-token></S:calendarserver-principal-search>'
    def principal(account):
        return ann("PROPFIND", f"/dav/principals/{account['address']}/", depth="0")
    (one,) = search(term("C:calendar-user-address-set", f"mailto:{zoe['address']}")).values()
    assert [one.findtext(f".//{{*}}{name}") for name in ("displayname", "email-address", "quota-used-bytes")] == ["Zoé Martin", zoe["address"], ""]
    assert list(search(term("D:displayname", "ZO"))) == [zoe["address"]]
    assert search(term("D:displayname", "martin"), term("S:email-address-set", "bob")) == {}
    assert re.findall(r"displayname>(Z[^<]*)", ann("REPORT", "/dav/principals/", tokens).text) == ["Zoé Martin"]
    assert "Zoé Martin" in principal(zoe).text and [principal(one).status for one in (stranger, hidden)] == [403, 403]
    assert ann("PROPFIND", f"/dav/calendars/{zoe['address']}/").status == 403
    searchable = ann.xml("REPORT", "/dav/principals/", "D:principal-search-property-set", "")
    assert searchable.status == 200 and "<D:displayname/>" in searchable.text
    console(server, "PATCH", f"/domains/{tenant.name}", {"address_book": False})
    assert list(search()) == [tenant.ann["username"]] and principal(zoe).status == 403


def test_expand_property_follows_urls_within_the_users_rights(server, tenant, ann):
    def expand(url, name, namespace="DAV:"):
        inner = '<D:property name="calendar-user-address-set" namespace="urn:ietf:params:xml:ns:caldav"/>'
        (one,) = ann.multistatus("REPORT", url, "D:expand-property", f'<D:property name="{name}" namespace="{namespace}">{inner}</D:property>')[0].values()
        return [href.text for href in one.findall(".//{*}calendar-user-address-set/{DAV:}href")]

    assert expand("/dav/", "current-user-principal") == [f"mailto:{tenant.ann['address']}"]
    assert expand(f"/dav/principals/{tenant.ann['username']}/", "calendar-proxy-read-for", "http://calendarserver.org/ns/") == []
    urls = "".join(f"<D:href>/dav/principals/{one['address']}/</D:href>" for one in (tenant.bob, Tenant(server).bob))
    patch(ann, ann.calendar, f'<people xmlns="urn:test">{urls}</people>')
    assert expand(ann.calendar, "people", "urn:test") == [f"mailto:{tenant.bob['address']}"]
    assert ann.xml("REPORT", "/dav/", "D:expand-property", '<D:property name="a&gt;b"/>').status == 400


def test_a_collection_is_one_file_without_what_is_private(server, tenant, ann):
    for uid, *lines in ["a", "SUMMARY:Tea"], ["b", "SUMMARY:secret", "CLASS:PRIVATE"]:
        ann.put(ann.calendar + uid, event(uid, *lines, start="DTSTART;TZID=GMT+0200:20270301T090000"))
        ann.put(ann.book + uid, card(uid).strip())
    response = ann("GET", ann.calendar)
    assert response.headers["content-type"].startswith("text/calendar") and "secret" in response.text
    assert re.findall(r"BEGIN:(V\w+)", response.text) == ["VCALENDAR", "VTIMEZONE", "VEVENT", "VEVENT"]
    assert ann("GET", ann.calendar, if_none_match=response.headers["etag"]).status == 304
    ann.put(ann.calendar + "c", event("c"))
    assert ann("GET", ann.calendar, if_none_match=response.headers["etag"]).status == 200
    assert ann("GET", ann.book).text == card("a") + card("b")
    console(server, "PUT", f"{home(tenant.ann)}/mailboxes/acl/{tenant.bob['address']}", {"rights": "lr", "calendar": "default"})
    bob = Dav(server, tenant.bob)
    text = bob("GET", f"{bob.calendars}{list(bob.find(bob.calendars))[-1]}/").text
    assert "Tea" in text and "secret" not in text and text.count("BEGIN:VEVENT") == 3


@pytest.mark.parametrize("path", ["/", "/.well-known/caldav/", "/.well-known/carddav/"])
def test_a_client_that_knows_only_the_host_is_redirected(server, tenant, path):
    response = Dav(server, tenant.ann, {})("PROPFIND", path)
    assert (response.status, response.headers["location"]) == (307, "/dav/")
