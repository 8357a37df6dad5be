"""Tests CardDAV and CalDAV with vdirsyncer, Python's caldav, recurring-ical-events and
caldav-server-tester. `deploy/test` installs them in a Python environment of their own."""

import datetime
import json
import os
import pathlib
import random
import re
import socket
import subprocess

import pytest

import mail
import programs
from conftest import needs
from dav import Dav, calendar, card, component, event
from nodes import free_port
from tenants import Tenant
from test_dav import ann, server, tenant  # noqa: F401
from test_dav_sharing import WRITE, share
from test_scheduling import subjects

PROGRAMS = pathlib.Path(os.environ.get("ESTAFETTE_DAV_VENV", programs.folder("dav-clients"))) / "bin"

pytestmark = [pytest.mark.tier("full", "any_nodes", "any_driver"), needs("dav-clients")]


def run(program, *arguments, input=None):
    done = subprocess.run([PROGRAMS / program, *arguments], input=input, capture_output=True, text=True, timeout=280)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def peer(function, **arguments):
    return json.loads(run("python", pathlib.Path(__file__).with_name("dav_peers.py"), function, input=json.dumps(arguments)))


def origin(server):
    return "https://%s:%d" % server.address("https")


def login(server, account, node=0):
    """The arguments of a client. In a cluster, different values of `node` give different nodes."""
    nodes = getattr(server, "nodes", [server])
    return {"url": origin(nodes[node % len(nodes)]) + "/dav/", "username": account["address"], "password": account["password"], "ca": str(server.ca)}


@pytest.mark.parametrize("kind, extension, make", [
    ("carddav", "vcf", card), ("caldav", "ics", lambda uid, name: event(uid, f"SUMMARY:{name}"))], ids=["carddav", "caldav"])
def test_vdirsyncer_syncs_both_ways(server, tenant, ann, tmp_path, kind, extension, make):
    url, folder, config = (ann.book if kind == "carddav" else ann.calendar), tmp_path / "local/default", tmp_path / "config"
    config.write_text(f"""[general]\nstatus_path = "{tmp_path}/status"
[pair p]\na = "local"\nb = "remote"\ncollections = ["default"]
[storage local]\ntype = "filesystem"\npath = "{folder.parent}"\nfileext = ".{extension}"
[storage remote]\ntype = "{kind}"\nurl = "{origin(server)}/"\nverify = "{server.ca}"
username = "{tenant.ann['address']}"\npassword = "{tenant.ann['password']}"\n""")
    folder.mkdir(parents=True)
    for uid in "ab":
        (folder / f"{uid}.{extension}").write_bytes(make(uid, "local").encode())
    for uid in "cd":
        ann.put(f"{url}{uid}.{extension}", make(uid, "remote"))

    def synced():
        run("vdirsyncer", "-c", config, "sync")
        remote = {name: ann("GET", url + name).text for name in list(ann.find(url))[1:]}
        assert {path.name: path.read_bytes().decode() for path in folder.iterdir()} == remote
        return list(remote.values())

    run("vdirsyncer", "-c", config, "discover")
    assert len(synced()) == 4
    (folder / f"c.{extension}").write_bytes(make("c", "édité ici").encode()), (folder / f"d.{extension}").unlink()
    ann.put(f"{url}a.{extension}", make("a", "edited there")), ann("DELETE", f"{url}b.{extension}")
    assert synced() == [make("a", "edited there"), make("c", "édité ici")]


def test_python_caldav_syncs_both_ways(server, tenant, ann):
    ann.put(ann.calendar + "ours.ics", event("ours", "SUMMARY:from the server"))
    seen = peer("caldav_session", user=login(server, tenant.ann))
    assert seen == {"before": ["from the server"], "updated": 1, "deleted": 1, "instances": 3}
    (name,) = list(ann.find(ann.calendar))[1:]
    assert "SUMMARY:from caldav" in ann("GET", ann.calendar + name).text


def test_python_caldav_invites_answers_moves_cancels_and_asks_for_busy_times(server, tenant):
    eve, outsider = tenant.create("eve"), Tenant(server).ann
    seen = peer("caldav_meeting", organizer=login(server, tenant.ann), guests=[login(server, tenant.bob, 1), login(server, eve, 2)],
                outsider=outsider["address"])
    unknown = "3.7;Invalid calendar user"
    assert seen == {
        "busy when invited": [[["BUSY-TENTATIVE", 9]], [["BUSY-TENTATIVE", 9]], unknown],
        "busy when answered": [[["BUSY", 9]], [], unknown],
        "replies": [True, True],
        "tag outlasts answers": True,
        "merged": [{"bob": "ACCEPTED", "eve": "DECLINED"}] * 2,
        "location": "Garden",
        "stale tag is refused": True,
        "moved": [11, {"bob": "NEEDS-ACTION", "eve": "NEEDS-ACTION"}],
        "answered again": {"bob": "TENTATIVE", "eve": "NEEDS-ACTION"},
        "cancelled": ["CANCEL", "CANCELLED", [[], [], unknown]],
    }
    assert subjects(server, tenant.bob) == ["Invitation: tea", "Updated invitation: tea", "Updated invitation: tea", "Cancelled: tea"]
    assert subjects(server, tenant.ann) == ["Accepted: tea", "Declined: tea", "Tentative: tea"]


def test_python_caldav_uses_shared_calendars(server, tenant):
    bob, eve = Dav(server, tenant.bob), tenant.create("eve")
    bob("MKCALENDAR", bob.calendars + "board/"), bob.put(bob.calendars + "board/n.ics", event("n", "SUMMARY:news"))
    bob.put(bob.calendar + "p.ics", event("p", "SUMMARY:doctor", "CLASS:PRIVATE"))
    share(server, tenant.bob, tenant.ann, WRITE), share(server, tenant.bob, tenant.ann, "lr", calendar="board")
    seen, owner = peer("caldav_sharing", user=login(server, tenant.ann), guest=login(server, eve, 1)), tenant.bob["address"]
    assert seen == {"Calendar": [], f"board ({owner})": ["news"], f"Calendar ({owner})": ["Private"],
                    "read-only": True, "answers": {"eve": "ACCEPTED"}, "own": 0}
    assert subjects(server, eve) == ["Invitation: tea", "Updated invitation: tea", "Cancelled: tea"]
    assert list(bob.sync(bob.calendar)[0]) == ["p.ics"]


PRIVATE_ZONE = """BEGIN:VTIMEZONE TZID:Private BEGIN:STANDARD DTSTART:19701025T030000 TZOFFSETFROM:+0400 TZOFFSETTO:+0300
RRULE:FREQ=YEARLY;BYDAY=-1SU;BYMONTH=10 END:STANDARD BEGIN:DAYLIGHT DTSTART:19700412T020000 TZOFFSETFROM:+0300 TZOFFSETTO:+0400
RRULE:FREQ=YEARLY;BYDAY=2SU;BYMONTH=4 END:DAYLIGHT END:VTIMEZONE""".split()
ZONES = ["Europe/Paris", "America/New_York", "America/Vancouver", "Australia/Lord_Howe", "Africa/Casablanca", "Asia/Tokyo",
         "W. Europe Standard Time", "Pacific Standard Time", "AUS Eastern Standard Time", "Private", "UTC", "floating", "date"]
DAYS = "MO TU WE TH FR SA SU".split()


def generated(uid, rng):
    """An event whose start fits its rule, since RFC 5545 leaves the other case undefined."""
    zone = rng.choice(ZONES)
    # Lord Howe and most others change their clocks between 1 and 3 o'clock.
    start = datetime.datetime(2026, 1, 1, rng.choice([0, 9, 23] if zone == "Private" else [0, 1, 2, 2, 9, 23]), 15) + datetime.timedelta(rng.randrange(600))
    day, other, place = DAYS[start.weekday()], rng.choice(DAYS), (start.day - 1) // 7 + 1
    rule, step = rng.choice([
        ("DAILY", 1), ("DAILY;INTERVAL=3", 3), ("WEEKLY", 7), (f"WEEKLY;INTERVAL=2;BYDAY={day},{other};WKST={rng.choice(DAYS)}", 14),
        ("MONTHLY", 0), (f"MONTHLY;BYDAY={place}{day},-1{other}", 0), (f"MONTHLY;INTERVAL=2;BYMONTHDAY={start.day},-1", 0),
        (f"MONTHLY;BYDAY={day};BYSETPOS={place},-1", 0), ("YEARLY", 0), (f"YEARLY;BYMONTH={start.month},3,10;BYDAY={day}", 0),
        (f"YEARLY;BYYEARDAY={start.timetuple().tm_yday},-100", 0), (f"YEARLY;BYWEEKNO={start.isocalendar().week},20;BYDAY={day}", 0),
    ])

    def line(name, days=0, hours=0):
        time = start + datetime.timedelta(days, hours=hours)
        forms = {"date": ";VALUE=DATE:%Y%m%d", "UTC": ":%Y%m%dT%H%M%SZ", "floating": ":%Y%m%dT%H%M%S"}
        return name + time.strftime(forms.get(zone, f";TZID={zone}:%Y%m%dT%H%M%S"))

    until = (start + datetime.timedelta(rng.randrange(2, 500))).strftime({"date": "%Y%m%d", "floating": "%Y%m%dT%H%M%S"}.get(zone, "%Y%m%dT%H%M%SZ"))
    end = rng.choice(["", f";COUNT={rng.randrange(1, 60)}", f";UNTIL={until}"])
    master, overrides = ["SUMMARY:master", f"RRULE:FREQ={rule}{end}"], []
    if step and not end:
        master += [line("EXDATE", step * rng.randrange(20, 40)), line("RDATE", 3, 24 if zone == "date" else 5)]
        for number in rng.sample(range(20), 2):
            overrides += component(uid, "SUMMARY:moved", "SEQUENCE:1", line("RECURRENCE-ID", step * number),
                                   start=line("DTSTART", step * number + rng.randrange(-40, 40), 7))
    return calendar(*PRIVATE_ZONE * (zone == "Private"), *component(uid, *master, start=line("DTSTART")), *overrides)


@pytest.mark.tier("full", "any_driver")
def test_recurrence_agrees_with_recurring_ical_events(ann):
    texts = {f"e{seed}": generated(f"e{seed}", random.Random(seed)) for seed in range(300)}
    for name, text in texts.items():
        ann.put(ann.calendar + name, text)
    theirs = peer("instances", texts=texts, start="2026-09-01T12:00:00+00:00", end="2028-01-01T12:00:00+00:00")
    expanded = ann.expand("20260901T120000Z", "20280101T120000Z")
    def pair(text):
        return [re.search(r"DTSTART.*:(\w+)", text)[1], re.search(r"SUMMARY:(\w+)", text)[1]]
    ours = {name: sorted(map(pair, expanded.get(name, "").split("BEGIN:VEVENT")[1:])) for name in texts}
    def only(these, those):
        return [one for one in these if one not in those][:5]
    wrong = [(texts[name], only(ours[name], theirs[name]), only(theirs[name], ours[name])) for name in texts if ours[name] != theirs[name]]
    assert not wrong, "\n".join(map(str, [len(wrong), *wrong[:12]]))
    print(sum(map(len, ours.values())), "instances")
    assert sum(map(len, ours.values())) > 5000


def test_caldav_server_tester_finds_nothing_that_only_radicale_does(server, tenant, tmp_path, monkeypatch):
    def features(url, *accounts):
        sections = {one["address"]: {"caldav_url": url, "caldav_username": one["address"], "caldav_password": one["password"]} for one in accounts}
        config.write_text(json.dumps(sections))
        hints = run("caldav-server-tester", *(f"--config-section={name}" for name in sections), "--format", "hints")
        return dict(re.findall(r"'([\w.-]+)': \{.*?'support': '(\w+)'", hints))

    def is_listening():
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    port, config = free_port("127.0.0.1"), tmp_path / "accounts.json"
    monkeypatch.setenv("CALDAV_CONFIG_FILE", str(config))
    options = "--server-hosts", f"127.0.0.1:{port}", "--auth-type", "none", "--storage-filesystem-folder", tmp_path / "radicale", "--logging-level", "error"
    with subprocess.Popen([PROGRAMS / "radicale", *options]) as radicale:
        try:
            mail.wait_for(is_listening, "Radicale")
            ours = features("http://%s:%d/dav/" % server.address("http"), tenant.ann, tenant.bob)
            theirs = features(f"http://127.0.0.1:{port}/", *({"address": name, "password": "password"} for name in ("ann", "bob")))
        finally:
            radicale.kill()
    for name in sorted(ours | theirs):
        print(name, ours.get(name), theirs.get(name))
    assert len(ours) > 50
    # The tester wants a guest's own PUT to keep the schedule tag, which RFC 6638 §3.2.10 forbids.
    assert {name for name, support in ours.items() if name.startswith("scheduling") and support != "full"} == {"scheduling.schedule-tag.stable-partstat"}
    assert ours["scheduling.auto-schedule"] == ours["scheduling.freebusy-query"] == "full"
    assert [name for name, support in theirs.items() if support == "full" and ours.get(name) != "full"] == []
