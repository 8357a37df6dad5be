"""Tests the import of calendars and contacts from files, from other servers, and in a migration."""

import concurrent.futures
import contextlib
import http.client
import json
import shutil
import socket
import subprocess
import time
import types

import pytest

import mail
from clustered import group_of, leader
from conftest import needs
from dav import NAMESPACES, Dav, calendar, card, component, event, unfolded
from jmap import CONFIG, basic
from moving import DOMAIN, config, service_checks
from nodes import Cluster, free_port
from old_provider import PROGRAMS as PROVIDER_PROGRAMS
from tenants import Tenant, call, home
from test_dav import ann, server, tenant  # noqa: F401 (fixtures)
from test_dav_clients import PROGRAMS
from test_import_dovecot import cli
from test_migration_moves import JANE, move  # noqa: F401 (fixtures)
from web_site import WebSite

pytestmark = pytest.mark.tier("full", "any_nodes", "any_driver")

COLOUR = '<calendar-color xmlns="http://apple.com/ns/ical/">%s</calendar-color>'
COUNTS = "added", "updated", "deleted", "unchanged", "kept"


def zone(name):
    return ["BEGIN:VTIMEZONE", f"TZID:{name}", "BEGIN:STANDARD", "DTSTART:19700101T000000", "TZOFFSETFROM:+0100",
            "TZOFFSETTO:+0100", "END:STANDARD", "END:VTIMEZONE"]


def counts(result):
    """The counts that are not zero, over all collections."""
    totals = {name: sum(one[name] for one in result["collections"]) for name in COUNTS}
    return {name: count for name, count in totals.items() if count}


def codes(result):
    return [one["code"] for one in result["problems"]]


def texts(client, url):
    return {name: unfolded(client("GET", url + name).text) for name in client.sync(url)[0]}


def looks(client, url):
    """The display name, the colour and the types of components of a calendar."""
    (found,) = client.find(url, "<D:displayname/><C:supported-calendar-component-set/>" + COLOUR % "", "0").values()
    return (found.findtext(".//{DAV:}displayname"), found.findtext(".//{*}calendar-color"),
            [one.get("name") for one in found.findall(".//{*}comp")])


def write(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(text.encode() if isinstance(text, str) else text)
    return path


def copy(server, account, url, login, password, *options, status=0):
    return cli(server, "import", "dav", "--url", url, "--account", account["address"], "--login", login, "--password-stdin",
               *options, input=password + "\n", status=status)


@pytest.mark.tier("default", "any_nodes", "any_driver")
def test_a_file_is_split_and_invites_nobody(server, tenant, ann, tmp_path):
    parties = f"ORGANIZER:mailto:{tenant.ann['address']}", f"ATTENDEE;PARTSTAT=ACCEPTED:mailto:{tenant.bob['address']}"
    path = write(tmp_path / "all.ics", calendar(
        "METHOD:PUBLISH", *zone("Used"), *zone("Unused"),
        *component("weekly", "RRULE:FREQ=WEEKLY", *parties, start="DTSTART;TZID=Used:20900301T100000"),
        *component("tea", "SUMMARY:Thé"), *component("bad", "SUMMARY:Broken", start="DTSTART:soon"),
        *component("weekly", "RECURRENCE-ID;TZID=Used:20900308T100000", *parties, start="DTSTART:20900309T100000Z"),
    ).encode("latin-1"))
    def run(*options):
        return cli(server, "import", "calendar", path, "--account", tenant.ann["address"], *options, status=1)
    assert counts(run("--dry-run")) == {"added": 2} and texts(ann, ann.calendar) == {}
    result = run()
    assert (counts(result), codes(result)) == ({"added": 2}, ["invalid"]) and "Broken" in result["problems"][0]["what"]
    stored = texts(ann, ann.calendar)
    assert stored["weekly.ics"].count("BEGIN:VEVENT") == 2 and "TZID:Used" in stored["weekly.ics"] and "Thé" in stored["tea.ics"]
    assert not any(word in text for text in stored.values() for word in ("METHOD", "Unused", "SCHEDULE-STATUS"))
    assert counts(run()) == {"unchanged": 2}
    # The messages of an account leave in order, so this invitation would come after any of the import.
    ann.put(ann.calendar + "new.ics", event("new", parties[0], f"ATTENDEE:mailto:{tenant.bob['address']}"))
    bob = Dav(server, tenant.bob)
    assert mail.wait_for(lambda: list(bob.sync(bob.calendar)[0])) == ["new.ics"]
    with mail.imap(server, tenant.bob) as client:
        def invitations(uid):
            return client.select("INBOX") and client.search(None, "BODY", f"UID:{uid}")[1][0].split()
        mail.wait_for(lambda: invitations("new"), "the invitation")
        assert invitations("weekly") == []


@pytest.mark.tier("default", "any_nodes", "any_driver")
def test_a_repetition_takes_over_changes_and_spares_those_of_the_user(server, tenant, ann, tmp_path):
    def run(stamp, status=0, **names):
        cards = (card(uid, names.get(uid, "Old"), f"REV:{stamp}") for uid in ("same", "there", "here", "both", "deleted"))
        return cli(server, "import", "contacts", write(tmp_path / "a.vcf", "".join(cards)), "--account", tenant.ann["address"], status=status)

    assert counts(run(2026)) == {"added": 5}
    for uid in "here", "both":
        ann.put(f"{ann.book}{uid}.vcf", card(uid, "Mine"))
    ann("DELETE", ann.book + "deleted.vcf")
    result = run(2027, 1, there="New", both="New")
    assert (counts(result), codes(result)) == ({"updated": 1, "unchanged": 1, "kept": 2}, ["conflict"])
    names = {name: text.split("FN:")[1].split()[0] for name, text in texts(ann, ann.book).items()}
    assert names == {"same.vcf": "Old", "there.vcf": "New", "here.vcf": "Mine", "both.vcf": "Mine"}


def test_folders_become_collections(server, tenant, ann, tmp_path):
    root, account = tmp_path / "user", ("--account", tenant.ann["address"])
    for name, text in {
        "vdir/a.ics": event("a"), "vdir/displayname": "Sport\n", "vdir/color": "#112233", "vdir/b.ics": event("a", "SUMMARY:Twin"),
        "tasks/.Radicale.props": json.dumps({"tag": "VCALENDAR", "D:displayname": "Chores", "C:supported-calendar-component-set": "VTODO"}),
        "tasks/no-ending": calendar("BEGIN:VTODO", "UID:t", "END:VTODO"), "tasks/.Radicale.cache/item/x.ics": "junk",
        "inbox/c.ics": event("c"), "people/z.vcf": card("z"),
    }.items():
        write(root / name, text)
    (root / "vdir/link.ics").symlink_to(write(tmp_path / "secret.ics", event("secret")))
    result = cli(server, "import", "calendar", root, *account, status=1)
    assert (counts(result), sorted(codes(result))) == ({"added": 3}, ["duplicate", "unreadable"])
    assert looks(ann, ann.calendars + "vdir/")[:2] == ("Sport", "#112233") and list(texts(ann, ann.calendars + "vdir/")) == ["a.ics"]
    assert looks(ann, ann.calendars + "tasks/")[::2] == ("Chores", ["VTODO"]) and texts(ann, ann.calendars + "inbox/") == {}
    assert codes(cli(server, "import", "calendar", root / "inbox/c.ics", "--into", "Chores", *account, status=1)) == ["refused"]
    assert counts(cli(server, "import", "contacts", root / "people", *account)) == {"added": 1}
    # A calendar that was deleted is filled again.
    ann("DELETE", ann.calendars + "tasks/")
    assert counts(cli(server, "import", "calendar", root / "tasks", *account)) == {"added": 1}


def test_an_export_is_imported_as_it_was(server, tenant, ann, tmp_path):
    for name in "work", "empty":
        ann.xml("MKCALENDAR", f"{ann.calendars}{name}/", "C:mkcalendar",
                f"<D:set><D:prop><D:displayname>My {name}</D:displayname>{COLOUR % '#010203'}</D:prop></D:set>")
    ann.put(ann.calendars + "work/w.ics", calendar("X-WR-CALNAME:Kept", *component("w")))
    ann.put(ann.calendar + "a.ics", event("a")), ann.put(ann.book + "z.vcf", card("z"))
    server.command("export", tenant.ann["address"], str(tmp_path / "ann.tar"))
    shutil.unpack_archive(tmp_path / "ann.tar", tmp_path / "export")
    for account, outcome in (tenant.bob, "added"), (tenant.ann, "unchanged"):
        results = [cli(server, "import", kind, tmp_path / "export", "--account", account["address"]) for kind in ("calendar", "contacts")]
        assert list(map(counts, results)) == [{outcome: 2}, {outcome: 1}]
    bob = Dav(server, tenant.bob)
    for name in "default/", "work/", "empty/":
        assert (looks(bob, bob.calendars + name), texts(bob, bob.calendars + name)) == (looks(ann, ann.calendars + name), texts(ann, ann.calendars + name))
    assert texts(bob, bob.book) == texts(ann, ann.book)


def test_owners_import_within_their_quota_and_behind_the_guard(server, tenant, ann, tmp_path):
    def upload(account, text):
        connection = http.client.HTTPConnection(*server.address("http"), timeout=60)
        connection.request("POST", f"/api/v1{home(tenant.ann)}/dav-import/file?kind=contacts", text.encode(),
                           basic(account) | {"content-type": "application/octet-stream"})
        return connection.getresponse().status

    stranger = Tenant(server)
    assert [upload(one, card(uid)) for one, uid in [(stranger.admin, "x"), (tenant.bob, "y"), (tenant.ann, "a"), (tenant.admin, "b")]] == [403, 403, 200, 200]
    assert sorted(texts(ann, ann.book)) == ["a.vcf", "b.vcf"]
    with WebSite() as site:
        def ask(url):
            return call(server, tenant.ann, "POST", home(tenant.ann) + "/dav-import/server", {"url": url, "login": "a", "password": "b"})[1]
        assert ask(site.url)["code"] == ask("https://a:b@example.org/")["code"] == "invalid-dav-url"
        assert "not a public address" in ask(site.url.replace("http", "https"))["message"] and site.requests == []
        assert "too-many-dav-imports" in [ask("https://127.0.0.1/")["code"] for _ in range(31)]
    small = tenant.create("small", quota=2**20)
    path = write(tmp_path / "a.vcf", "".join(card(uid, "n", "NOTE:" + "x" * 600_000) for uid in "ab"))
    assert cli(server, "import", "contacts", path, "--account", small["address"], status=1)["code"] == "dav-import-full"


def multistatus(resources):
    found = (f"<D:response><D:href>{href}</D:href><D:propstat><D:prop>{content}</D:prop><D:status>HTTP/1.1 200 OK</D:status></D:propstat></D:response>"
             for href, content in resources.items())
    return 207, {}, f"<D:multistatus {NAMESPACES}>{''.join(found)}</D:multistatus>"


def test_the_password_stays_with_its_origin(server, tenant):
    with WebSite() as first, WebSite() as second:
        first.pages["/moved"] = 301, {"location": second.url + "/dav"}, ""
        first.pages["/linked"] = multistatus({"/linked": f"<C:calendar-home-set><D:href>{second.url}/home/</D:href></C:calendar-home-set>"})
        for path in "/moved", "/linked":
            assert f"refers to {second.url}" in copy(server, tenant.ann, first.url + path, "a", "the-secret", status=1)["message"]
        assert all("authorization" in one.headers for one in first.requests)
        assert second.visits("/dav") and not any("authorization" in one.headers for one in second.requests)
    assert "the-secret" not in server.log()


def test_an_incomplete_source_deletes_nothing(server, tenant, ann):
    with WebSite() as site:
        kind = "<D:resourcetype><D:collection/><C:calendar/></D:resourcetype>"
        def listing(*names):
            return multistatus({"/home/one/": kind} | {f"/home/one/{name}": "" for name in names})
        site.pages |= {
            "/p": multistatus({"/p": "<C:calendar-home-set><D:href>/home/</D:href></C:calendar-home-set>"}),
            "/home/": multistatus({"/home/": "<D:owner><D:href>/p</D:href></D:owner>", "/home/one/": kind,
                                   "/home/boss/": kind + "<D:owner><D:href>/boss</D:href></D:owner>"}),
            # Without a report, each object is fetched by itself.
            "/home/one/": lambda request: listing("a", "b") if request.command == "PROPFIND" else (501, {}, ""),
            "/home/one/a": event("a"), "/home/one/b": event("b")}
        def run(status):
            return copy(server, tenant.ann, site.url + "/p", "a", "b", status=status)
        result = run(0)
        assert (counts(result), sorted(one["code"] for one in result["notes"])) == ({"added": 2}, ["no-service", "not-owned"])
        for path in "/home/one/b", "/home/one/":
            site.pages[path] = 500, {}, ""
            assert codes(run(1)) == ["unreadable"] and sorted(texts(ann, ann.calendar)) == ["a.ics", "b.ics"]
        assert "not the home of" in copy(server, tenant.ann, site.url + "/{login}", "p", "b", "--master", "root", status=1)["message"]


@pytest.mark.tier("default", "any_nodes", "any_driver")
def test_an_account_is_copied_from_another_estafette(server, tenant, ann):
    ann.xml("MKCALENDAR", ann.calendars + "work/", "C:mkcalendar", "<D:set><D:prop><D:displayname>Office</D:displayname></D:prop></D:set>")
    for url, text in (ann.calendar + "a.ics", event("a")), (ann.calendars + "work/w.ics", event("w")), (ann.book + "z.vcf", card("z")):
        ann.put(url, text)
    account, url = Tenant(server).ann, "http://%s:%d/" % server.address("http")
    assert copy(server, account, url, tenant.ann["address"], "wrong", status=1)["code"] == "dav-login-rejected"
    assert counts(copy(server, account, url, tenant.ann["address"], tenant.ann["password"])) == {"added": 3}
    new = Dav(server, account)
    assert [texts(new, one) for one in (new.calendar, new.calendars + "work/", new.book)] \
        == [texts(ann, one) for one in (ann.calendar, ann.calendars + "work/", ann.book)]
    assert list(new.find(new.books))[1:] == ["default", "collected", "directory"] and looks(new, new.calendars + "work/")[0] == "Office"


@contextlib.contextmanager
def radicale(folder, login, password):
    """Runs Radicale with one user, who has a calendar, a list of tasks and an address book."""
    port = free_port("127.0.0.1")
    options = ["--config", "", "--server-hosts", f"127.0.0.1:{port}", "--storage-filesystem-folder", folder / "collections", "--logging-level", "error",
               "--auth-type", "htpasswd", "--auth-htpasswd-filename", write(folder / "users", f"{login}:{password}\n"), "--auth-htpasswd-encryption", "plain"]

    def request(method, path, body=""):
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
        connection.request(method, f"/{login}/{path}", body.encode(), basic({"username": login, "password": password}))
        assert connection.getresponse().status < 300, (method, path)

    def is_listening():
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    def make(name, kind, title, more=""):
        request("MKCOL", name + "/", f"<D:mkcol {NAMESPACES}><D:set><D:prop><D:resourcetype><D:collection/><{kind}/></D:resourcetype>"
                                     f"<D:displayname>{title}</D:displayname>{more}</D:prop></D:set></D:mkcol>")

    with subprocess.Popen([PROGRAMS / "radicale", *options]) as process:
        try:
            mail.wait_for(is_listening, "Radicale")
            make("one", "C:calendar", "Private", COLOUR % "#102030ff"), make("book", "A:addressbook", "Friends")
            make("tasks", "C:calendar", "Chores", '<C:supported-calendar-component-set><C:comp name="VTODO"/></C:supported-calendar-component-set>')
            request("PUT", "one/a.ics", event("a", "SUMMARY:Old")), request("PUT", "book/z.vcf", card("z"))
            request("PUT", "tasks/t.ics", calendar("BEGIN:VTODO", "UID:t", "DTSTAMP:20260101T000000Z", "END:VTODO"))
            yield types.SimpleNamespace(url=f"http://127.0.0.1:{port}/", request=request, make=make)
        finally:
            process.kill()


@needs("dav-clients")
def test_an_account_follows_radicale(server, tenant, ann, tmp_path):
    with radicale(tmp_path, "old", "secret") as old:
        def run(*options):
            return counts(copy(server, tenant.ann, old.url, "old", "secret", *options))
        for number in range(120):
            old.request("PUT", f"one/{number}.ics", event(number))
        assert run("--dry-run") == {"added": 123} and list(ann.find(ann.calendars))[1:] == ["default", "inbox", "outbox"]
        assert run() == {"added": 123} and not ann.sync(ann.books + "collected/")[0]
        assert looks(ann, ann.calendar)[:2] == ("Private", "#102030ff") and looks(ann, ann.calendars + "tasks/")[::2] == ("Chores", ["VTODO"])
        assert "Zoé" in ann("GET", ann.book + "z.vcf").text
        ann.put(ann.calendar + "1.ics", event("1", "SUMMARY:Mine")), ann.put(ann.calendar + "own.ics", event("own"))
        old.request("PUT", "one/a.ics", event("a", "SUMMARY:New")), old.request("DELETE", "one/0.ics"), old.request("DELETE", "one/1.ics")
        # The first calendar stays the default one, although its server now has a more likely one.
        old.make("personal", "C:calendar", "Second")
        assert run("--keep-deleted") == {"updated": 1, "unchanged": 120}
        assert run() == {"deleted": 1, "kept": 1, "unchanged": 121}
        assert [ann("GET", ann.calendar + name).status for name in ("0.ics", "1.ics", "own.ics")] == [404, 200, 200]
        assert "New" in ann("GET", ann.calendar + "a.ics").text
        assert looks(ann, ann.calendar)[0] == "Private" and looks(ann, ann.calendars + "personal/")[0] == "Second"


@pytest.mark.tier("full", "any_driver")
@needs("dav-clients", *PROVIDER_PROGRAMS)
def test_a_move_copies_calendars_and_the_end_of_a_migration_their_changes(move, new_server, tmp_path):
    new = new_server(accounts=1, shards=1, config=config(move.old))
    with radicale(tmp_path, JANE, move.account["password"]) as old, WebSite() as nothing:
        move.migrate(new)

        def name(url):
            assert cli(new, "migration", "server", DOMAIN, "--dav-url", url, status=1)["code"] == "old-passwords-stored"
            cli(new, "migration", "server", DOMAIN, "--dav-url", url, "--forget-passwords")
            cli(new, "migration", "start", DOMAIN, JANE, "--force", "--password-stdin", input=move.account["password"] + "\n")

        name(nothing.url)
        move.reach("failed")
        assert "no CalDAV or CardDAV account" in move.show()["error"]
        name(old.url)
        move.reach("moved")
        checks = service_checks(new, DOMAIN, "--account", JANE)
        assert [one["error"] for one in checks if one["service"] == "dav"] == [None]
        assert any(note.endswith("were copied: 3") for note in move.show()["notes"])
        jane = Dav(new, move.account)
        assert (list(texts(jane, jane.calendar)), list(texts(jane, jane.book))) == (["a.ics"], ["z.vcf"])
        jane.put(jane.calendar + "a.ics", event("a", "SUMMARY:Mine"))
        old.request("PUT", "one/a.ics", event("a", "SUMMARY:Theirs")), old.request("PUT", "one/late.ics", event("late"))
        old.request("DELETE", "book/z.vcf")
        cli(new, "migration", "finish", DOMAIN, "--without-passwords")
        stored = texts(jane, jane.calendar)
        assert sorted(stored) == ["a.ics", "late.ics"] and "Mine" in stored["a.ics"] and list(texts(jane, jane.book)) == ["z.vcf"]


def test_a_file_may_have_ten_thousand_events(server, tenant, ann, tmp_path):
    lines = [line for uid in range(10_000) for line in component(uid, f"SUMMARY:Event {uid}", "DESCRIPTION:" + "x" * 200)]
    path, began = write(tmp_path / "large.ics", calendar(*lines)), time.monotonic()
    assert counts(cli(server, "import", "calendar", path, "--account", tenant.ann["address"])) == {"added": 10_000}
    print(f"{time.monotonic() - began:.1f} s")
    assert len(ann.sync(ann.calendar)[0]) == 10_000
    assert counts(cli(server, "import", "calendar", path, "--account", tenant.ann["address"])) == {"unchanged": 10_000}


@pytest.mark.tier("full", "cluster")
def test_an_import_that_loses_its_node_is_completed_by_a_repetition(tmp_path):
    cluster, count = Cluster(tmp_path, nodes=3, accounts=2, shards=1, config=CONFIG).start(), 15_000
    try:
        account = cluster.accounts[1]
        path = write(tmp_path / "all.ics", calendar(*(line for number in range(count) for line in component(f"e{number}"))))
        doomed, arguments = leader(cluster, group_of(cluster, account)), ("import", "calendar", str(path), "--account", account["address"])
        survivor = next(node for node in cluster.nodes if node is not doomed)
        client = Dav(survivor, account)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            first = pool.submit(doomed.command, *arguments, check=False)
            mail.wait_for(client.used, "the first events", 60)
            doomed.kill()
            assert first.result().returncode != 0
        mail.wait_for(lambda: client("PROPFIND", client.calendar, depth="0").status == 207, "a new leader", 60)
        totals = counts(cli(survivor, *arguments))
        assert set(totals) == {"added", "unchanged"} and sum(totals.values()) == len(client.sync(client.calendar)[0]) == count
    finally:
        cluster.stop()
