"""Tests that DAV requests with their limits at the maxima together stall no shared thread."""

import concurrent.futures
import email
import http.client

import pytest

import mail
from api import metrics
from clustered import CONFIG, RECONCILE_SECONDS_MAX, Senders, nothing_lost_or_doubled
from dav import NAMESPACES, Dav, calendar, card, component, event
from nodes import Cluster, Server
from stalls import no_stall
from tenants import Tenant, console, home
from test_scheduling import alias, copy, meeting, post

pytestmark = pytest.mark.tier("full", "any_nodes", "any_driver")

# With the other lines and the statuses of 500 guests, an event stays just below `dav.max_object_size`.
ATTACHMENT = "ATTACH:" + "x" * 10_000_000
SENDING_SECONDS_MAX = 240
# Following this rule to the year of the range uses up the work that one object may take.
ENDLESS = "RRULE:FREQ=SECONDLY;BYSETPOS=2;COUNT=1000000"
RANGE = 'start="20950101T000000Z" end="20960101T000000Z"'
EXPANDED = f"<D:prop><C:calendar-data><C:expand {RANGE}/></C:calendar-data></D:prop>"


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    made = Server(tmp_path_factory.mktemp("maxima"), accounts=1, shards=1, config=CONFIG).start()
    yield made
    made.stop()


@pytest.fixture
def tenant(server):
    return Tenant(server)


@pytest.fixture
def ann(server, tenant):
    return Dav(server, tenant.ann)


def wait_until_sent(client, count, name="a.ics"):
    """Waits until so many guests have the meeting in their calendars."""
    mail.wait_for(lambda: copy(client, name).count("STATUS=1.2") == count, "the invitations", SENDING_SECONDS_MAX)


@pytest.mark.tier("default", "any_nodes", "any_driver")
def test_the_largest_invitation_to_a_colleague(server, tenant, ann):
    with no_stall(server):
        ann.put(ann.calendar + "a.ics", event("a", ATTACHMENT, *meeting(tenant.ann, tenant.bob)))
        wait_until_sent(ann, 1)
    assert ATTACHMENT in copy(Dav(server, tenant.bob))


def test_a_large_series_with_the_most_guests_is_mailed_once(server, tenant, ann):
    eve = tenant.create("eve")
    unknown = [f"nobody{number}@{tenant.name}" for number in range(497)]
    guests = [tenant.bob, *unknown[:40], alias(tenant, "team", tenant.bob, eve), eve, *unknown[40:]]
    people = meeting(tenant.ann, *guests[:499])
    overrides = [line for day in range(2, 12) for line in component("a", f"RECURRENCE-ID:209003{day:02}T100000Z", *people)]
    with no_stall(server):
        ann.put(ann.calendar + "a.ics", calendar(*component("a", "RRULE:FREQ=DAILY", ATTACHMENT[:8_000_000], *people), *overrides))
        mail.wait_for(lambda: "STATUS=3.7" in copy(ann), "the statuses", SENDING_SECONDS_MAX)
    # The rejected guests do not divide the others among several mails.
    with mail.imap(server, eve) as client:
        (message,) = mail.bodies(client)
    assert email.message_from_bytes(message)["To"].count("@") == 3


def test_mailed_answers_to_a_large_meeting_and_busy_times(server, tenant, ann):
    guest = Tenant(server).ann
    ann.put(ann.calendar + "a.ics", event("a", "RRULE:FREQ=HOURLY", ATTACHMENT[:5_000_000], *meeting(tenant.ann, guest)), schedule_reply="F")
    people = f"ORGANIZER:mailto:{tenant.ann['address']}", f"ATTENDEE;PARTSTAT=ACCEPTED:mailto:{guest['address']}"
    reply = calendar("METHOD:REPLY", *component("a", *people, *["X-NOTE:" + "x" * 70] * 12_000))
    asked = [f"ATTENDEE:mailto:{tenant.ann['address'].replace('@', f'+{number}@')}" for number in range(10)]
    with no_stall(server):
        with mail.submission(server, guest) as client:
            client.sendmail(guest["address"], [tenant.ann["address"]],
                            f"From: {guest['address']}\r\nContent-Type: text/calendar; method=REPLY\r\n\r\n{reply}")
        mail.wait_for(lambda: "PARTSTAT=ACCEPTED" in copy(ann), "the answer", SENDING_SECONDS_MAX)
        answers = post(Dav(server, tenant.bob), "METHOD:REQUEST", "BEGIN:VFREEBUSY", "UID:b", "DTSTART:20900301T000000Z",
                       "DTEND:20910401T000000Z", f"ORGANIZER:mailto:{tenant.bob['address']}", *asked, "END:VFREEBUSY")
    assert all(status == "2.0" and data.count("FREEBUSY") > 0 for status, data in answers.values())


def test_reports_on_the_largest_objects(server, ann):
    ann.put(ann.calendar + "a.ics", event("a", "RRULE:FREQ=DAILY", "DESCRIPTION:" + "é" * 4_000_000, *["X-A;X-B=c:d"] * 45_000))
    ann.put(ann.book + "a.vcf", card("a", "Zoé", "NOTE;X-LIST=" + "a," * 4_000_000 + "a:text"))
    texts = '<C:text-match collation="i;unicode-casemap" negate-condition="yes">tea</C:text-match>' * 195
    events = f"<C:comp-filter name='VEVENT'><C:prop-filter name='DESCRIPTION'>{texts}</C:prop-filter></C:comp-filter>"
    parameters = "<A:param-filter name='X-LIST'><A:text-match>b</A:text-match></A:param-filter>" * 95
    selected = "".join(f"<C:prop name='X-{number}'/>" for number in range(190))
    data = f"<C:calendar-data><C:comp name='VCALENDAR'><C:comp name='VEVENT'>{selected}</C:comp></C:comp></C:calendar-data>"
    with no_stall(server):
        query = f"<D:prop>{data}</D:prop><C:filter><C:comp-filter name='VCALENDAR'>{events}</C:comp-filter></C:filter>"
        assert list(ann.multistatus("REPORT", ann.calendar, "C:calendar-query", query)[0]) == ["a.ics"]
        # An object that takes too long to compare is never hidden.
        query = f"<D:prop><D:getetag/></D:prop><A:filter><A:prop-filter name='NOTE'>{parameters}</A:prop-filter></A:filter>"
        assert list(ann.multistatus("REPORT", ann.book, "A:addressbook-query", query)[0]) == ["a.vcf"]
        assert "507" in ann.expand("20900301T000000Z", "21100301T000000Z")["a.ics"]
        assert ann.xml("REPORT", ann.calendar, "C:free-busy-query", f"<C:time-range {RANGE}/>").status == 200
        assert ann.sync(ann.calendar)[0] == {"a.ics": True}
        for count, status in (6, 207), (9, 507):
            content = "<D:prop><C:calendar-data/></D:prop>" + f"<D:href>{ann.calendar}a.ics</D:href>" * count
            assert ann.xml("REPORT", ann.calendar, "C:calendar-multiget", content).status == status


def test_the_most_properties_of_many_imported_objects(server, tenant, ann):
    names = "".join(f"<p{number} xmlns='urn:test'/>" for number in range(200))
    values = "".join(f"<p{number} xmlns='urn:test'>{'x' * 100}</p{number}>" for number in range(200))
    file = calendar(*(line for number in range(2000) for line in component(f"e{number}", "DESCRIPTION:" + "x" * 2000)))
    with no_stall(server):
        path = f"/api/v1{home(tenant.ann)}/dav-import/file?kind=calendars"
        assert ann("POST", path, file, content_type="application/octet-stream").status == 200
        assert ann.xml("PROPPATCH", ann.calendar, "D:propertyupdate", f"<D:set><D:prop>{values}</D:prop></D:set>").status == 207
        assert len(ann.find(ann.calendar, names)) == 2001
        assert ann("GET", ann.calendar).text.count("BEGIN:VEVENT") == 2000
        # The body of a new calendar is also searched for the source of a subscription.
        many = "<D:set><D:prop><p xmlns='urn:test'>" + "<q a='b' c='d'/>" * 49_000 + "</p></D:prop></D:set>"
        assert ann.xml("MKCALENDAR", ann.calendars + "new/", "C:mkcalendar", many).status == 507


@pytest.mark.parametrize("end", ["leaves", "is disabled"])
def test_a_long_report_stops_when_its_user(server, tenant, ann, end):
    def is_running():
        return any(metrics(node).get('estafette_admission_used_ratio{pool="dav"}') for node in server.nodes)

    ann.put(ann.calendar + "a.ics", event("a", ENDLESS))
    content = EXPANDED + "<D:href>" + f"</D:href><D:href>{ann.calendar}a.ics" * 30_000 + "</D:href>"
    connection = http.client.HTTPSConnection(*server.address("https"), context=server.tls(), timeout=120)
    connection.request("REPORT", ann.calendar, f"<C:calendar-multiget {NAMESPACES}>{content}</C:calendar-multiget>", ann.headers)
    mail.wait_for(is_running, "the report")
    if end == "leaves":
        connection.close()
        # The report would go on for its 60 seconds.
        mail.wait_for(lambda: not is_running(), "the end of the report", 30)
    else:
        console(server, "PATCH", home(tenant.ann), {"disabled": True})
        assert connection.getresponse().status == 401


@pytest.fixture
def cluster(tmp_path):
    """A cluster whose shards have their preferred leaders, so that only a fault can change them."""
    def is_balanced():
        shards = [group for group in made.status()["groups"] if group["group"].startswith("shard-")]
        return all(group["leader"] == int(group["group"].removeprefix("shard-")) % 3 + 1 for group in shards)

    made = Cluster(tmp_path, nodes=3, accounts=1, shards=1, config=CONFIG).start()
    try:
        mail.wait_for(is_balanced, "the preferred leaders", RECONCILE_SECONDS_MAX)
        yield made.settle()
    finally:
        made.stop()


@pytest.mark.tier("full", "cluster")
def test_large_invitations_change_no_leader(cluster):
    def terms():
        return [{name: term for name, term in metrics(node).items() if name.startswith("estafette_raft_term{")} for node in cluster.nodes]

    def invite(tenant):
        organizer = Dav(cluster, tenant.ann)
        for uid in "abc":
            organizer.put(f"{organizer.calendar}{uid}.ics", event(uid, ATTACHMENT, *meeting(tenant.ann, tenant.bob)))
        for uid in "abc":
            wait_until_sent(organizer, 1, f"{uid}.ics")

    tenants = [Tenant(cluster), Tenant(cluster)]
    bystander = Tenant(cluster).ann
    before = terms()
    with no_stall(cluster), Senders(cluster.nodes, bystander) as senders, concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(invite, tenants))
    assert terms() == before and all(before)
    assert not senders.doubtful
    nothing_lost_or_doubled(cluster, bystander, senders)
