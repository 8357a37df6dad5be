"""Tests scheduling (RFC 6638): invitations, answers, the calendars of colleagues and busy times."""

import concurrent.futures
import email
import email.policy
import email.utils
import re
import xml.etree.ElementTree as tree

import dkim
import pytest

import mail
from backups import Repository
from clustered import equal, group_of, leader
from dav import Dav, calendar, component, event, unfolded
from failpoints import require_failpoints
from jmap import CONFIG
from nodes import Cluster, Node
from tenants import Tenant, call, console, home
from test_dav import ann, server, tenant  # noqa: F401 (fixtures)
from test_filter_senders import key, names, settings  # noqa: F401 (fixtures)

pytestmark = pytest.mark.tier("full", "any_nodes", "any_driver")


@pytest.fixture
def bob(server, tenant):
    return Dav(server, tenant.bob)


def address(one):
    return one if isinstance(one, str) else one["address"]


def meeting(organizer, *attendees):
    return f"ORGANIZER:mailto:{address(organizer)}", *(f"ATTENDEE;PARTSTAT=NEEDS-ACTION:mailto:{address(one)}" for one in attendees)


def alias(tenant, name, *members):
    body = {"address": f"{name}@{tenant.name}", "destinations": [address(one) for one in members]}
    return {"address": console(tenant.server, "POST", "/aliases", body)["address"]}


def copy(client, name="a.ics"):
    response = client("GET", client.calendar + name)
    return unfolded(response.text) if response.status == 200 else None


def edit(client, old, new, name="a.ics", **headers):
    assert old in copy(client, name)
    return client.put(client.calendar + name, copy(client, name).replace(old, new), **headers)


def answer(client, attendee, status, *lines, url=None):
    """Changes the attendee's answer in a stored copy, and adds lines to the event."""
    url = url or client.calendar + "a.ics"
    text = re.sub(f"(ATTENDEE.*PARTSTAT=)[A-Z-]+(.*:mailto:{address(attendee)})", rf"\g<1>{status}\2", unfolded(client("GET", url).text))
    client.put(url, text.replace("END:VEVENT", "\r\n".join([*lines, "END:VEVENT"]), 1))


def inbox(client):
    """The methods of the messages in the scheduling inbox."""
    content = "<D:prop><C:calendar-data/></D:prop><C:filter><C:comp-filter name='VCALENDAR'/></C:filter>"
    found = client.multistatus("REPORT", client.calendars + "inbox/", "C:calendar-query", content)[0]
    return sorted(re.search(r"METHOD:(\w+)", one.findtext(".//{*}calendar-data"))[1] for one in found.values())


def post(client, *lines):
    """Returns the status and the iCalendar object for each recipient."""
    response = client("POST", client.calendars + "outbox/", calendar(*lines), content_type="text/calendar")
    assert response.status == 200, response.text
    return {one.findtext(".//{DAV:}href").removeprefix("mailto:"): (one.findtext("{*}request-status")[:3], one.findtext("{*}calendar-data") or "")
            for one in tree.fromstring(response.text)}


def busy(client, organizer, *people):
    times = "DTSTART;TZID=Europe/Paris:20900301T000000", "DTEND;TZID=Europe/Paris:20900302T000000"
    found = post(client, "METHOD:REQUEST", "BEGIN:VFREEBUSY", "UID:q", *times, *meeting(organizer, *people), "END:VFREEBUSY")
    assert list(found) == [address(one) for one in people]
    return [re.findall(r"FBTYPE=([A-Z-]+):\d+T(\d\d)", text) if status == "2.0" else status for status, text in found.values()]


def mail_message(server, author, to, method, *lines):
    with mail.submission(server, author) as client:
        header = f"From: {author['address']}\r\nContent-Type: text/calendar; method={method}\r\n\r\n"
        client.sendmail(author["address"], [to["address"]], header + calendar(f"METHOD:{method}", *lines))


def bodies(server, account):
    with mail.imap(server, account) as client:
        return [email.message_from_bytes(body, policy=email.policy.default).get_body(("plain",)).get_content() for body in mail.bodies(client)]


def sequences(server, account):
    return [int((re.search(r"SEQUENCE:(\d+)", text) or "00")[1]) for _, text in received(server, account)]


def received(server, account):
    """The subject and the iCalendar object of each message in the inbox."""
    with mail.imap(server, account) as client:
        messages = [email.message_from_bytes(body, policy=email.policy.default) for body in mail.bodies(client)]
    return [(one["subject"], unfolded(one.get_body(("calendar",)).get_content())) for one in messages]


def subjects(server, account):
    return [subject for subject, _ in received(server, account)]


def party(client, url, account):
    return re.search(f"ATTENDEE(.*):mailto:{account['address']}", unfolded(client("GET", url).text))[1]


@pytest.mark.tier("default", "any_nodes", "any_driver")
def test_an_invitation_is_sent_answered_moved_and_cancelled(server, tenant, ann):
    bob, url, nobody = Dav(server, tenant.bob), ann.calendar + "a.ics", {"address": f"nobody@{tenant.name}"}
    people = [f"ORGANIZER:mailto:{tenant.ann['address']}", *(f"ATTENDEE;PARTSTAT=NEEDS-ACTION:mailto:{one['address']}" for one in (tenant.bob, nobody))]
    alarm = "BEGIN:VALARM", "TRIGGER:-PT5M", "END:VALARM"
    assert "etag" not in ann.put(url, event("a", "SUMMARY:Thé", "RRULE:FREQ=DAILY", *people, *alarm)).headers
    assert "STATUS=1.2" in party(ann, url, tenant.bob) and "STATUS=3.7" in party(ann, url, nobody)
    ((subject, text),) = received(server, tenant.bob)
    assert subject == "Invitation: Thé" and "METHOD:REQUEST" in text and "VALARM" not in text and "SCHEDULE-" not in text
    assert "METHOD" not in copy(bob) and "SUMMARY:Thé" in copy(bob)
    answer(bob, tenant.bob, "ACCEPTED", "CATEGORIES:mine", *alarm)
    assert "PARTSTAT=ACCEPTED" in party(ann, url, tenant.bob) and "NEEDS-ACTION" in party(ann, url, nobody)
    assert re.search("ORGANIZER.*SCHEDULE-STATUS=1.2", copy(bob))
    assert "etag" in ann.put(url, ann("GET", url).text.replace("-PT5M", "-PT9M")).headers
    ann.put(url, ann("GET", url).text.replace("T100000Z", "T110000Z", 1))
    assert "NEEDS-ACTION" in party(ann, url, tenant.bob)
    assert all(part in copy(bob) for part in ("DTSTART:20900301T110000Z", "CATEGORIES:mine", "TRIGGER:-PT5M"))
    assert "NEEDS-ACTION" in party(bob, bob.calendar + "a.ics", tenant.bob)
    assert ann("DELETE", url).status == 204
    assert "STATUS:CANCELLED" in copy(bob) and "VALARM" not in copy(bob)
    assert (inbox(ann), inbox(bob)) == (["REPLY"], ["CANCEL", "REQUEST", "REQUEST"])
    for name in list(bob.find(bob.calendars + "inbox/"))[1:]:
        assert bob("DELETE", bob.calendars + "inbox/" + name).status == 204
    assert inbox(bob) == [] and bob("PUT", bob.calendars + "inbox/x.ics", event("x")).status == 403
    later = received(server, tenant.bob)[1:]
    assert [(subject, re.search(r"SEQUENCE:(\d)", text)[1]) for subject, text in later] == [("Updated invitation: Thé", "1"), ("Cancelled: Thé", "2")]
    assert [subject for subject, _ in received(server, tenant.ann)] == ["Accepted: Thé"]


def test_an_attendee_declines_one_instance_and_then_all(server, tenant, ann):
    bob, url = Dav(server, tenant.bob), ann.calendar + "a.ics"
    lines = "RRULE:FREQ=DAILY", f"ORGANIZER:mailto:{tenant.ann['address']}", f"ATTENDEE;PARTSTAT=ACCEPTED:mailto:{tenant.bob['address']}"
    ann.put(url, event("a", *lines), schedule_reply="F"), bob.put(bob.calendar + "a", event("a", *lines), schedule_reply="F")
    bob.put(bob.calendar + "a", event("a", *lines, "EXDATE:20900302T100000Z"))
    def answers():
        return re.findall(r"PARTSTAT=(\w+)", unfolded(ann.expand("20900301T000000Z", "20900304T000000Z")["a.ics"]))
    mail.wait_for(lambda: answers() == ["ACCEPTED", "DECLINED", "ACCEPTED"], "the reply for one instance")
    bob("DELETE", bob.calendar + "a")
    mail.wait_for(lambda: answers() == ["DECLINED"] * 3, "the reply for the series")


def test_nothing_is_sent_for_imports_past_events_or_a_client_that_sends(server, tenant, ann):
    organizer, attendee = f"ORGANIZER:mailto:{tenant.ann['address']}", f"ATTENDEE:mailto:{tenant.bob['address']}"
    def by_client(line):
        return line.replace(":", ";SCHEDULE-AGENT=CLIENT:", 1)
    for name, text, headers in [
        ("import", event("import", organizer, attendee), {"schedule_reply": "F"}),
        ("past", event("past", organizer, attendee, start="DTSTART:20200101T100000Z"), {}),
        ("attendee", event("attendee", organizer, by_client(attendee)), {}),
        ("organizer", event("organizer", by_client(organizer), attendee), {}),
    ]:
        ann.put(ann.calendar + name, text, **headers)
        assert ann("GET", ann.calendar + name).text == text
        assert ann("DELETE", ann.calendar + name, **headers).status == 204
    for name, foreign in ("detail", organizer.replace("@", "+forged@")), ("foreign", "ORGANIZER:mailto:boss@elsewhere.test"):
        ann.put(ann.calendar + name, event(name, foreign, attendee))
        assert party(ann, ann.calendar + name, tenant.bob) == ";SCHEDULE-STATUS=3.8"
    assert received(server, tenant.bob) == []


def test_forged_and_stale_replies_are_ignored(server, tenant, ann):
    url, eve, last = ann.calendar + "a", tenant.create("eve"), tenant.create("last")
    outsider, organizer = {"address": "out@elsewhere.test"}, f"ORGANIZER:mailto:{tenant.ann['address']}"
    attendees = (f"ATTENDEE:mailto:{one['address']}" for one in (tenant.bob, outsider, last))
    ann.put(url, event("a", "SEQUENCE:1", organizer, *attendees), schedule_reply="F")

    def reply(client, author, attendee, sequence=1):
        lines = component("a", f"SEQUENCE:{sequence}", organizer, f"ATTENDEE;PARTSTAT=DECLINED:mailto:{attendee['address']}")
        text = f"From: {author['address']}\r\nContent-Type: text/calendar; method=REPLY\r\n\r\n" + calendar("METHOD:REPLY", *lines)
        with client:
            client.sendmail(author["address"], [tenant.ann["address"]], text)

    reply(mail.lmtp(server), outsider, outsider)
    reply(mail.submission(server, eve), eve, tenant.bob)
    reply(mail.submission(server, eve), eve, eve)
    reply(mail.submission(server, tenant.bob), tenant.bob, tenant.bob, sequence=0)
    reply(mail.submission(server, last), last, last)
    mail.wait_for(lambda: "DECLINED" in party(ann, url, last), "the genuine reply")
    assert unfolded(ann("GET", url).text).count("DECLINED") == 1


def test_a_reply_from_outside_counts_only_if_its_domain_is_authenticated(new_server, names, key):  # noqa: F811
    node = new_server(accounts=2, config=settings(names, "uribl = []"))
    account, people = node.accounts[1], ["forged@plain.test", "signed-by-another@plain.test", "genuine@good.test"]
    ann, organizer = Dav(node, account), f"ORGANIZER:mailto:{account['address']}"
    ann.put(ann.calendar + "a", event("a", organizer, *(f"ATTENDEE:mailto:{one}" for one in people)), schedule_reply="F")
    for author in people:
        header = (f"From: <{author}>\r\nTo: <{account['address']}>\r\nSubject: Accepted\r\nDate: {email.utils.formatdate()}\r\n"
                  f"Message-ID: <1.{author}>\r\nMIME-Version: 1.0\r\nContent-Type: text/calendar; method=REPLY\r\n\r\n")
        text = (header + calendar("METHOD:REPLY", *component("a", organizer, f"ATTENDEE;PARTSTAT=ACCEPTED:mailto:{author}"))).encode()
        with mail.smtp(node) as client:
            client.ehlo("mail.good.test")
            client.sendmail("a@plain.test", [account["address"]], text if "forged" in author else dkim.sign(text, b"key", b"good.test", key[0]) + text)
    def accepted():
        return re.findall(r"ACCEPTED.*mailto:(\S+)", unfolded(ann("GET", ann.calendar + "a").text))
    mail.wait_for(lambda: people[2] in accepted(), "the genuine reply")
    assert accepted() == people[2:] and len(received(node, account)) == 3


def test_a_meeting_that_moves_to_another_calendar_is_not_cancelled(server, tenant, ann):
    bob = Dav(server, tenant.bob)
    lines = "SUMMARY:Tea", f"ORGANIZER:mailto:{tenant.ann['address']}", f"ATTENDEE;PARTSTAT=ACCEPTED:mailto:{tenant.bob['address']}"
    for client in ann, bob:
        client.put(client.calendar + "a", event("a", *lines), schedule_reply="F")
        assert client("MKCALENDAR", client.calendars + "work/").status == 201
        client.put(client.calendars + "work/a", event("a", *lines))
        assert client("DELETE", client.calendar + "a").status == 204
    assert received(server, tenant.ann) == received(server, tenant.bob) == []
    ann.put(ann.calendar + "a", event("a", "SUMMARY:a private note with the same UID"))
    assert received(server, tenant.bob) == []
    ann("DELETE", ann.calendars + "work/a")
    assert [subject for subject, _ in received(server, tenant.bob)] == ["Cancelled: Tea"]


def reply_text(author, organizer, *components):
    lines = [line for answer, *more in components for line in component(
        "a", f"ORGANIZER:mailto:{organizer['address']}", f"ATTENDEE;PARTSTAT={answer}:mailto:{author}", *more)]
    return f"From: {author}\r\nContent-Type: text/calendar; method=REPLY\r\n\r\n" + calendar("METHOD:REPLY", *lines)


def test_no_reply_of_a_burst_is_lost(server, tenant, ann):
    people = [tenant.bob["address"].replace("@", f"+{number}@") for number in range(40)]
    lines = f"ORGANIZER:mailto:{tenant.ann['address']}", *(f"ATTENDEE:mailto:{one}" for one in people), *["X-NOTE:x"] * 2000
    ann.put(ann.calendar + "a", event("a", *lines), schedule_reply="F")
    clients = [mail.submission(server, tenant.bob) for _ in range(8)]

    def send(number):
        with clients[number] as client:
            for one in people[number::8]:
                client.sendmail(one, [tenant.ann["address"]], reply_text(one, tenant.ann, ["ACCEPTED"]))

    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(send, range(8)))
    mail.wait_for(lambda: unfolded(ann("GET", ann.calendar + "a").text).count("ACCEPTED") == len(people), "all replies", 30)


def test_an_answer_for_the_series_reaches_an_instance_that_another_attendee_has_declined(server, tenant, ann):
    eve = tenant.create("eve")
    people = f"ORGANIZER:mailto:{tenant.ann['address']}", *(f"ATTENDEE;PARTSTAT=NEEDS-ACTION:mailto:{one['address']}" for one in (tenant.bob, eve))
    ann.put(ann.calendar + "a", event("a", "RRULE:FREQ=DAILY;COUNT=2", *people), schedule_reply="F")
    def answers():
        return " ".join(re.findall(r"PARTSTAT=(\w)", unfolded(ann.expand("20900301T000000Z", "20900304T000000Z")["a"])))
    for author, answer, expected in [
        (eve, ["DECLINED", "RECURRENCE-ID:20900302T100000Z"], "N N N D"),
        (tenant.bob, ["ACCEPTED"], "A N A D"),
        (eve, ["TENTATIVE"], "A T A D"),
    ]:
        with mail.submission(server, author) as client:
            client.sendmail(author["address"], [tenant.ann["address"]], reply_text(author["address"], tenant.ann, answer))
        mail.wait_for(lambda: answers() == expected, expected, 10)


# A limit is exact only on one node.
@pytest.mark.tier("full", "any_driver")
def test_invitations_count_in_the_sending_limits(new_server):
    node = new_server(accounts=2, config='[relay]\nhost = "127.0.0.1:1"\n[limits]\naccount_messages_per_hour = 1\n')
    account, guest = node.accounts[1], {"address": "guest@elsewhere.test"}
    ann = Dav(node, account)
    for name in "ab":
        ann.put(ann.calendar + name, event(name, f"ORGANIZER:mailto:{account['address']}", f"ATTENDEE:mailto:{guest['address']}"))
    assert [party(ann, ann.calendar + name, guest) for name in "ab"] == [";SCHEDULE-STATUS=1.1", ";SCHEDULE-STATUS=1.0"]
    # A colleague does not wait for the guest's mail.
    ann.put(ann.calendar + "b", event("b", *meeting(account, guest, node.accounts[0])))
    assert "STATUS=1.2" in party(ann, ann.calendar + "b", node.accounts[0]) and "STATUS=1.0" in party(ann, ann.calendar + "b", guest)


def test_an_answer_to_the_last_revision_that_the_guest_was_sent_counts(server, tenant, ann):
    outsider = Tenant(server).ann
    ann.put(ann.calendar + "a.ics", event("a", "SEQUENCE:0", *meeting(tenant.ann, outsider)))
    edit(ann, "SEQUENCE:0", f"SEQUENCE:1\r\nATTENDEE:mailto:{tenant.bob['address']}")
    edit(ann, "SEQUENCE:1", "SEQUENCE:2\r\nCATEGORIES:mine")
    assert len(received(server, outsider)) == 1
    def reply(status):
        return mail_message(server, outsider, tenant.ann, "REPLY", *component(
            "a", "SEQUENCE:0", meeting(tenant.ann)[0], f"ATTENDEE;PARTSTAT={status}:mailto:{outsider['address']}"))
    reply("ACCEPTED")
    mail.wait_for(lambda: "ACCEPTED" in party(ann, ann.calendar + "a.ics", outsider), "the answer")
    edit(ann, "DTSTART:20900301T10", "DTSTART:20900301T09")
    reply("DECLINED")
    mail_message(server, tenant.bob, tenant.ann, "REPLY", *component(
        "a", "SEQUENCE:3", meeting(tenant.ann)[0], f"ATTENDEE;PARTSTAT=TENTATIVE:mailto:{tenant.bob['address']}"))
    mail.wait_for(lambda: "TENTATIVE" in copy(ann), "a later answer")
    assert "NEEDS-ACTION" in party(ann, ann.calendar + "a.ics", outsider)


def test_every_identity_can_invite(server, tenant, ann, bob):
    sales, info = alias(tenant, "sales", tenant.ann), tenant.create("info")
    console(server, "PUT", f"{home(tenant.ann)}/send-as/{info['address']}")
    (principal,) = ann.find(f"/dav/principals/{tenant.ann['username']}/", "<C:calendar-user-address-set/>", "0").values()
    assert [href.text for href in principal.findall(".//{DAV:}prop//{DAV:}href")] == [f"mailto:{address(one)}" for one in (tenant.ann, sales, info)]
    for uid, organizer in ("a", sales), ("b", info):
        ann.put(f"{ann.calendar}{uid}.ics", event(uid, *meeting(organizer, tenant.bob)))
        assert "STATUS=1.2" in party(ann, f"{ann.calendar}{uid}.ics", tenant.bob)
        answer(bob, tenant.bob, "ACCEPTED", url=f"{bob.calendar}{uid}.ics")
        assert "ACCEPTED" in party(ann, f"{ann.calendar}{uid}.ics", tenant.bob)
    # An invitation from the granted address is still somebody else's meeting.
    team = Dav(server, info)
    team.put(team.calendar + "c.ics", event("c", *meeting(info, tenant.ann, tenant.bob)))
    assert ann("DELETE", ann.calendar + "c.ics").status == 204
    assert "DECLINED" in party(team, team.calendar + "c.ics", tenant.ann) and "CANCELLED" not in copy(bob, "c.ics")


def test_personal_properties_stay_private(server, tenant, ann, bob):
    personal = 'X-APPLE-TRAVEL-START;X-ADDRESS="1 Home Street":geo:1,2', "X-MY-NOTE:Home", "CATEGORIES:Home", "COMMENT:Home"
    ann.put(ann.calendar + "a.ics", event("a", *personal, "X-GOOGLE-CONFERENCE:https://meet.test/a", *meeting(tenant.ann, tenant.bob)))
    for text in received(server, tenant.bob)[0][1], bodies(server, tenant.bob)[0], copy(bob):
        assert "Home" not in text and "geo:" not in text
    assert "meet.test" in copy(bob) and "1 Home Street" in copy(ann)


def test_the_members_of_a_group_answer_for_themselves(server, tenant, ann, bob):
    eve, zoe, secretary = (tenant.create(name) for name in ("eve", "zoe", "secretary"))
    team, url = alias(tenant, "team", tenant.ann, tenant.bob, eve, zoe), ann.calendar + "a.ics"
    ann.put(url, event("a", "SUMMARY:Tea", *meeting(tenant.ann, team, zoe)))
    assert f'MEMBER="mailto:{team["address"]}"' in party(bob, bob.calendar + "a.ics", tenant.bob)
    answer(bob, tenant.bob, "ACCEPTED")
    assert "ACCEPTED" in party(ann, url, tenant.bob) and inbox(ann) == ["REPLY"]
    for author in secretary, eve:
        line = f'ATTENDEE;MEMBER="mailto:{team["address"]}";PARTSTAT=DECLINED:mailto:{author["address"]}'
        mail_message(server, author, tenant.ann, "REPLY", *component("a", meeting(tenant.ann)[0], line))
    mail.wait_for(lambda: eve["address"] in copy(ann), "the answer by mail")
    assert "DECLINED" in party(ann, url, eve) and secretary["address"] not in copy(ann)
    edit(ann, "SUMMARY:Tea", "SUMMARY:Coffee")
    assert "Coffee" in copy(bob) and "ACCEPTED" in party(bob, bob.calendar + "a.ics", tenant.bob)
    assert len(received(server, tenant.bob)) == 2
    ann.put(url, re.sub(f"ATTENDEE.*{team['address']}.*\n", "", copy(ann)))
    assert "CANCELLED" in copy(bob) and "CANCELLED" not in copy(Dav(server, zoe))


def test_only_a_member_answers_for_a_team_mailbox(server, tenant, ann):
    team, outsider = tenant.create("info", kind="team", members=[tenant.bob["address"]]), tenant.create("eve")
    url = ann.calendar + "a.ics"
    ann.put(url, event("a", "SUMMARY:Tea", *meeting(tenant.ann, team)))
    for author in outsider, tenant.bob:
        line = f'ATTENDEE;MEMBER="mailto:{team["address"]}";PARTSTAT=ACCEPTED:mailto:{author["address"]}'
        mail_message(server, author, tenant.ann, "REPLY", *component("a", meeting(tenant.ann)[0], line))
    mail.wait_for(lambda: tenant.bob["address"] in copy(ann), "the answer by mail")
    assert "ACCEPTED" in party(ann, url, tenant.bob) and outsider["address"] not in copy(ann)


def test_a_mailed_invitation_that_is_added_over_its_unseen_copy_is_an_answer(server, tenant, ann, bob):
    url, alarm = ann.calendar + "a.ics", "BEGIN:VALARM\r\nTRIGGER:-PT5M\r\nEND:VALARM\r\nEND:VEVENT"
    ann.put(url, event("a", "SUMMARY:Tea", *meeting(tenant.ann, tenant.bob))), bob.put(bob.calendar + "own.ics", event("own"))
    plain = re.sub(r"METHOD.*\n", "", received(server, tenant.bob)[0][1]).replace("NEEDS-ACTION", "ACCEPTED").replace("END:VEVENT", alarm)
    marked = plain.replace("ORGANIZER", "ORGANIZER;SCHEDULE-AGENT=CLIENT")
    def add(name, text, client=bob):
        return client("PUT", client.calendar + name, text, if_none_match="*").status
    assert [add("a.ics", plain), add("own.ics", marked), add("a.ics", marked, ann), add("a.ics", marked.replace("ACCEPTED", "NEEDS-ACTION"))] == [412] * 4
    edit(ann, "SUMMARY:Tea", "SUMMARY:Coffee")
    assert add("b.ics", marked) == 201 and "ACCEPTED" in party(ann, url, tenant.bob) and copy(bob) is None
    assert "Coffee" in copy(bob, "b.ics") and "-PT5M" in copy(bob, "b.ics") and "AGENT" not in copy(bob, "b.ics")
    edit(ann, "T100000Z", "T110000Z")
    assert add("b.ics", marked) == 412 and subjects(server, tenant.ann) == ["Accepted: Coffee"]


def test_thunderbirds_answers_are_sent_in_spite_of_its_mark(server, tenant, ann):
    outsider = Tenant(server).ann

    def accept(uid, organizer, sequence, agent="Gecko/20100101 Thunderbird/153.0"):
        lines = (f"SUMMARY:{uid}", f"SEQUENCE:{sequence}", f"X-MOZ-RECEIVED-SEQUENCE:{sequence}", f"ATTENDEE:mailto:{tenant.bob['address']}",
                 f"ORGANIZER;SCHEDULE-AGENT=CLIENT:mailto:{organizer['address']}", f"ATTENDEE;PARTSTAT=ACCEPTED:mailto:{tenant.ann['address']}")
        ann.put(f"{ann.calendar}{uid}.ics", event(uid, *lines), user_agent=agent)

    accept("other", outsider, 0, "another client"), accept("forged", tenant.ann, 0)
    for sequence in 0, 0, 1:
        accept("a", outsider, sequence)
    assert (subjects(server, outsider), sequences(server, outsider)) == (["Accepted: a"] * 2, [0, 1])
    assert not re.search("AGENT|FORCE", copy(ann)) and received(server, tenant.bob) == []


def test_an_alias_of_one_person_answers_as_that_alias(server, tenant, ann, bob):
    sales = alias(tenant, "sales", tenant.bob)
    ann.put(ann.calendar + "a.ics", event("a", *meeting(tenant.ann, sales)))
    answer(bob, sales, "TENTATIVE")
    assert "TENTATIVE" in party(ann, ann.calendar + "a.ics", sales) and tenant.bob["address"] not in copy(ann)


def test_a_change_of_one_occurrence_is_sent_for_that_occurrence(server, tenant, ann, bob):
    def paris(name, day):
        return f"{name};TZID=Europe/Paris:209003{day:02}T100000"
    people = "SUMMARY:Tea", "DURATION:PT1H", *meeting(tenant.ann, tenant.bob)
    ann.put(ann.calendar + "a.ics", event("a", "RRULE:FREQ=WEEKLY;COUNT=3", *people, start=paris("DTSTART", 1)))
    answer(bob, tenant.bob, "ACCEPTED")
    moved = component("a", paris("RECURRENCE-ID", 8), *people, start=paris("DTSTART", 9))
    edit(ann, "END:VCALENDAR", "\r\n".join([*moved, "END:VCALENDAR"]))
    edit(ann, "RRULE:FREQ=WEEKLY", paris("EXDATE", 15) + "\r\nRRULE:FREQ=WEEKLY")
    (_, first), (_, update), (subject, cancellation) = received(server, tenant.bob)
    assert "BEGIN:VTIMEZONE" in first
    for text, method, day in (update, "REQUEST", 8), (cancellation, "CANCEL", 15):
        assert f"METHOD:{method}" in text and text.count("BEGIN:VEVENT") == 1 and paris("RECURRENCE-ID", day) in text
        assert "RRULE" not in text.split("BEGIN:VEVENT")[1]
    _, update, cancellation = bodies(server, tenant.bob)
    assert "8 March 2090, 10:00 Europe/Paris has moved" in update and re.search(r"Start: \w+ 9 March", update)
    assert "15 March 2090, 10:00 Europe/Paris is cancelled" in cancellation and subject == "Cancelled: Tea"
    instances = unfolded(bob.expand("20900301T000000Z", "20900401T000000Z")["a.ics"]).split("BEGIN:VEVENT")[1:]
    states = [(re.search(r"DTSTART:209003(\d\d)", one)[1], re.search(r"PARTSTAT=(\w)", one)[1], "CANCELLED" in one) for one in instances]
    assert states == [("01", "A", False), ("09", "N", False), ("15", "A", True)]


def test_the_sequence_that_a_guest_is_sent_never_falls(server, tenant, ann, bob):
    eve, url = tenant.create("eve"), ann.calendar + "a.ics"
    for guests in (tenant.bob, eve), (eve,), (tenant.bob, eve):
        ann.put(url, event("a", "SEQUENCE:0", *meeting(tenant.ann, *guests)))
    ann("DELETE", url), ann.put(url, event("a", "SEQUENCE:0", *meeting(tenant.ann, tenant.bob)))
    assert sequences(server, tenant.bob) == [0, 1, 2, 3, 4] and "CANCELLED" not in copy(bob)


def test_addresses_are_decoded_and_taken_from_the_email_parameter(server, tenant, ann, bob):
    organizer = f"ORGANIZER;EMAIL={tenant.ann['address']}:urn:uuid:1b4e28ba-2fa1-11d2-883f-0016d3cca427"
    ann.put(ann.calendar + "a.ics", event("a", organizer, f"ATTENDEE:mailto:bob%2Bx@{tenant.name}", "ATTENDEE:urn:uuid:0"))
    assert re.findall(r"ATTENDEE;SCHEDULE-STATUS=([\d.]+)", copy(ann)) == ["1.2", "3.7"]
    assert f":mailto:{tenant.ann['address']}" in received(server, tenant.bob)[0][1] and copy(bob)


def test_comments_delegates_and_proposals_are_carried_through(server, tenant, ann, bob):
    eve, outsider, url = tenant.create("eve"), Tenant(server).ann, ann.calendar + "a.ics"
    ann.put(url, event("a", "SUMMARY:Tea", *meeting(tenant.ann, tenant.bob)))
    answer(bob, tenant.bob, "TENTATIVE", r'COMMENT:Late\, "maybe"')
    assert "X-RESPONSE-COMMENT=\"Late, ^'maybe^'\"" in party(ann, url, tenant.bob) and 'Late, "maybe"' in bodies(server, tenant.ann)[0]
    proposal = component("a", "SUMMARY:Tea", *meeting(tenant.ann, tenant.bob), start="DTSTART:20900302T100000Z")
    assert post(bob, "METHOD:COUNTER", *proposal) == {tenant.ann["address"]: ("1.1", "")}
    assert post(ann, "METHOD:DECLINECOUNTER", *proposal) == {tenant.bob["address"]: ("1.1", "")}
    assert ann("POST", ann.calendars + "outbox/", calendar("METHOD:COUNTER", *proposal)).status == 403
    assert received(server, tenant.ann)[1][0] == "New time proposed: Tea" and "20900302" not in copy(ann)
    def delegation(to):
        return f'DELEGATED;DELEGATED-TO="mailto:{to["address"]}"'
    answer(bob, tenant.bob, delegation(eve))
    assert f'DELEGATED-FROM="mailto:{tenant.bob["address"]}"' in party(ann, url, eve)
    assert [subject for subject, _ in received(server, eve)] == ["Invitation: Tea"]
    answer(Dav(server, eve), eve, delegation(outsider))
    assert [subject for subject, _ in received(server, outsider)] == ["Delegated invitation: Tea"]
    assert "DELEGATED-FROM" in party(ann, url, outsider)


def test_the_schedule_tag_outlasts_answers_and_they_are_merged(server, tenant, ann, bob):
    eve, url = tenant.create("eve"), ann.calendar + "a.ics"
    first = event("a", "SUMMARY:Tea", "RRULE:FREQ=DAILY;COUNT=2", *meeting(tenant.ann, tenant.bob, eve))
    tag, bobs = ann.put(url, first).headers["schedule-tag"], bob("GET", bob.calendar + "a.ics")
    answer(Dav(server, eve), eve, "ACCEPTED")
    mail.wait_for(lambda: "ACCEPTED" in party(bob, bob.calendar + "a.ics", eve), "the answer in the copy of another attendee")
    assert len(received(server, tenant.bob)) == 1
    declined = unfolded(bobs.text).replace("RRULE", "EXDATE:20900302T100000Z\r\nRRULE")
    bob.put(bob.calendar + "a.ics", declined, if_schedule_tag_match=bobs.headers["schedule-tag"])
    assert "ACCEPTED" in party(bob, bob.calendar + "a.ics", eve)
    assert ann("GET", url).headers["schedule-tag"] == ann.find(url, "<C:schedule-tag/>", "0")["a.ics"].findtext(".//{*}schedule-tag") == tag
    ann.put(url, first.replace("Tea", "Coffee"), if_schedule_tag_match=tag)
    days = unfolded(ann.expand("20900301T000000Z", "20900304T000000Z")["a.ics"])
    assert re.findall(r"PARTSTAT=(\w)", days) == ["N", "A", "D", "A"] and "Tea" not in days
    assert ann("PUT", url, first, if_schedule_tag_match=tag).status == ann("DELETE", url, if_schedule_tag_match=tag).status == 412


@pytest.mark.tier("default", "any_nodes", "any_driver")
def test_only_colleagues_get_busy_times(server, tenant, ann, bob):
    other = Tenant(server)
    def at(uid, hour, *lines):
        return event(uid, "DURATION:PT1H", "SUMMARY:secret", *lines, start=f"DTSTART:20900301T{hour:02}0000Z")
    bob.put(bob.calendar + "own", at("own", 8)), bob.put(bob.calendar + "free", at("free", 6, "TRANSP:TRANSPARENT"))
    for uid, hour in ("a", 10), ("b", 12), ("c", 14):
        ann.put(f"{ann.calendar}{uid}.ics", at(uid, hour, *meeting(tenant.ann, tenant.bob)))
    answer(bob, tenant.bob, "DECLINED"), answer(bob, tenant.bob, "ACCEPTED", url=bob.calendar + "b.ics")
    expected = [("BUSY", "08"), ("BUSY", "12"), ("BUSY-TENTATIVE", "14")]
    own = [("BUSY", "10"), ("BUSY", "12"), ("BUSY", "14")]
    assert busy(ann, tenant.ann, tenant.ann, tenant.bob, other.bob, f"nobody@{other.name}") == [own, expected, "3.7", "3.7"]
    assert busy(Dav(server, other.ann), other.ann, tenant.bob) == ["3.7"]
    query = bob.xml("REPORT", bob.calendar, "C:free-busy-query", '<C:time-range start="20900301T000000Z" end="20900302T000000Z"/>')
    assert re.findall(r"FBTYPE=([A-Z-]+):\d+T(\d\d)", query.text) == expected
    # The users of a domain without a directory may be strangers.
    call(server, tenant.admin, "PATCH", f"/domains/{tenant.name}", {"address_book": False})
    ann.put(ann.calendar + "d.ics", at("d", 16, *meeting(tenant.ann, tenant.bob)))
    assert busy(ann, tenant.ann, tenant.bob) == ["3.7"] and copy(bob, "d.ics") is None


@pytest.mark.tier("default", "any_nodes", "any_driver")
def test_another_customer_is_an_outsider_and_only_the_organizer_changes_a_meeting(server, tenant, ann):
    other, url = Tenant(server), ann.calendar + "a.ics"
    guest, mallory = Dav(server, other.ann), Dav(server, other.bob)
    ann.put(url, event("a", "SUMMARY:Tea", *meeting(tenant.ann, other.ann)))
    assert "STATUS=1.1" in party(ann, url, other.ann) and (copy(guest), inbox(guest)) == (None, [])
    guest.put(guest.calendar + "a.ics", re.sub(r"METHOD.*\n", "", received(server, other.ann)[0][1]).replace("NEEDS-ACTION", "ACCEPTED"))
    mail.wait_for(lambda: "ACCEPTED" in party(ann, url, other.ann), "the answer")
    # A colleague of the guest reuses the UID, and mails messages in the organizer's name and in its own.
    mallory.put(mallory.calendar + "a.ics", event("a", "SUMMARY:Forged", "SEQUENCE:9", *meeting(other.bob, other.ann)))
    for organizer in tenant.ann, other.bob:
        mail_message(server, other.bob, other.ann, "CANCEL", *component("a", "SEQUENCE:9", *meeting(organizer, other.ann)))
    edit(ann, "SUMMARY:Tea", "SUMMARY:Coffee")
    mail.wait_for(lambda: "Coffee" in copy(guest), "the update")
    assert "CANCELLED" not in copy(guest) and "ACCEPTED" in copy(guest) and inbox(guest) == ["REQUEST"]
    ann("DELETE", url)
    mail.wait_for(lambda: "CANCELLED" in copy(guest), "the cancellation")


def test_invitations_go_to_the_chosen_calendar(server, tenant, ann, bob):
    def choose(url):
        return bob.xml("PROPPATCH", bob.calendars + "inbox/", "D:propertyupdate", "<D:set><D:prop>"
                                     f"<C:schedule-default-calendar-URL><D:href>{url}</D:href></C:schedule-default-calendar-URL></D:prop></D:set>").text
    def chosen():
        return bob.find(bob.calendars + "inbox/", "<C:schedule-default-calendar-URL/>", "0")["inbox"].findtext(".//{DAV:}prop//{DAV:}href")
    work = bob.calendars + "work/"
    assert "403" in choose(work) and "403" in choose(ann.calendar)
    assert bob("MKCALENDAR", work).status == 201 and "200 OK" in choose(work) and chosen() == work
    ann.put(ann.calendar + "a.ics", event("a", *meeting(tenant.ann, tenant.bob)))
    assert bob("GET", work + "a.ics").status == 200 and copy(bob) is None
    bob("DELETE", work), edit(ann, "T100000Z", "T110000Z")
    assert chosen() == bob.calendar and "T110000Z" in copy(bob)


def test_meetings_outlast_a_rename_of_the_domain(server, tenant, ann, bob):
    ann.put(ann.calendar + "a.ics", event("a", "SUMMARY:Tea", *meeting(tenant.ann, tenant.bob)))
    server.command("domain", "rename", tenant.name, f"new-{tenant.name}")
    answer(bob, tenant.bob, "ACCEPTED"), edit(ann, "SUMMARY:Tea", "SUMMARY:Coffee")
    assert "ACCEPTED" in copy(ann) and "Coffee" in copy(bob)


@pytest.mark.tier("full", "any_driver")
def test_a_restore_sends_no_invitation_again(tmp_path):
    repository = Repository(tmp_path)
    (tmp_path / "node").mkdir()
    config = '[relay]\nhost = "127.0.0.1:1"\n[limits]\naccount_messages_per_hour = 1\n'
    node, guest = Node(tmp_path / "node", accounts=2, shards=1, config=config).start(), {"address": "guest@elsewhere.test"}
    try:
        account = node.accounts[1]
        ann = Dav(node, account)
        for name in "ab":
            ann.put(ann.calendar + name, event(name, *meeting(account, guest)))
        assert "STATUS=1.0" in party(ann, ann.calendar + "b", guest)
        repository(node, "create")
    finally:
        node.stop()
    node = repository.rebuild("restored").start()
    try:
        ann = Dav(node, account)
        mail.wait_for(lambda: "STATUS=5.1" in party(ann, ann.calendar + "b", guest), "the end of the waiting invitation", 30)
    finally:
        node.stop()


@pytest.mark.tier("full", "cluster")
@pytest.mark.parametrize("step", ["before_sending", "after_sending"])
def test_a_colleague_in_another_shard_gets_an_invitation_once_over_a_failover(tmp_path, step):
    require_failpoints()
    environment = {"FAILPOINTS": f"scheduling::{step}=1*sleep(6000)"}
    cluster = Cluster(tmp_path, nodes=3, accounts=6, shards=2, config=CONFIG, environment=environment).start()
    try:
        organizer = cluster.accounts[1]
        guest = next(one for one in cluster.accounts[2:] if group_of(cluster, one) != group_of(cluster, organizer))
        doomed = leader(cluster, group_of(cluster, organizer))
        survivor = next(node for node in cluster.nodes if node is not doomed)
        ann, bob = Dav(survivor, organizer), Dav(survivor, guest)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            pool.submit(Dav(doomed, organizer), "PUT", ann.calendar + "a.ics", event("a", *meeting(organizer, guest)))
            mail.wait_for(lambda: copy(ann) if step == "before_sending" else inbox(bob), "the step")
            if step == "after_sending":
                # A repeated delivery would bring both back.
                (name,) = list(bob.find(bob.calendars + "inbox/"))[1:]
                bob("DELETE", bob.calendars + "inbox/" + name), bob("DELETE", bob.calendar + "a.ics", schedule_reply="F")
            assert "STATUS=1.0" in copy(ann)
            doomed.kill()
        mail.wait_for(lambda: "STATUS=1.2" in (copy(ann) or ""), "the new leader", 60)
        assert (inbox(bob), bool(copy(bob))) == ((["REQUEST"], True) if step == "before_sending" else ([], False))
        assert len(received(survivor, guest)) == 1
        doomed.start()
        equal(cluster)
    finally:
        cluster.stop()
