"""Simulates a day at a small provider: ham, spam, newsletters, campaigns and user feedback.

    ESTAFETTE_PROGRAM=… python tests/clients/helpers/filter_day.py CORPUS [--messages 1500] [--nodes 3] [--seed 1] [--json FILE]

CORPUS contains directories with `spam` or `ham` in their names. The report shows detected spam,
false negatives, false positives, and messages that were moved after delivery.
"""

import argparse
import collections
import json
import pathlib
import random
import re
import smtplib
import tempfile
import time

import mail
from api import local
from nodes import Cluster, Server
from zones import Zones

HOURS = 12
PEOPLE = 50
CAMPAIGNS = 10
COPIES = 45
NEWSLETTERS = 6
# The share of misclassified mail that its reader moves within the hour.
SORTED_PERCENT = 50
ZONE = """
known.test. 60 IN TXT "v=spf1 ip4:127.0.0.0/8 -all"
known.test. 60 IN MX 10 mx.known.test.
news.test.  60 IN TXT "v=spf1 ip4:127.0.0.0/8 -all"
news.test.  60 IN MX 10 mx.news.test.
"""
CONFIG = """
[filter]
allow_clients = []
greylist = false
dnsbl = []
uribl = []
dns = ["127.0.0.1:{port}"]
"""
Planned = collections.namedtuple("Planned", "kind sender text to")


def corpus(folder):
    """Loads the ham and spam messages, classified by directory name."""
    found = collections.defaultdict(list)
    for path in sorted(pathlib.Path(folder).rglob("*.txt")):
        kind = "spam" if "spam" in path.parent.name else "hard" if "hard" in path.parent.name else "good"
        found[kind].append(path)
    return found


def read(path, number):
    """Reads a message for sending, and adds a header that identifies it later."""
    text = re.sub(rb"\r?\n", b"\r\n", path.read_bytes().replace(b"\0", b""))
    text = re.sub(rb"\r(?!\n)", b"", text)
    if text.startswith(b"From "):
        text = text.split(b"\r\n", 1)[1]
    return b"X-Day: %d\r\n" % number + text


def varied(text, dice, words):
    """Returns a variant of a bulk message for another recipient."""
    head, _, body = text.partition(b"\r\n\r\n")
    pieces = re.split(rb"( )", body)
    for at in range(len(pieces)):
        if pieces[at] == b" " and dice.random() < 0.03:
            pieces[at] = b" " + dice.choice(words) + b" "
    greeting = b"Dear " + dice.choice(words).title() + b",\r\n"
    return head + b"\r\n\r\n" + greeting + b"".join(pieces) + b"\r\n" + b"%x" % dice.getrandbits(60)


def plan(found, people, messages, dice):
    """Returns all messages of the day in order of arrival."""
    words = [word.encode() for word in "garden letter window silver morning bridge paper winter island music".split()]
    schedule, number = [], 0

    def add(kind, sender, path, to, change=lambda text: text, when=None):
        nonlocal number
        number += 1
        schedule.append((dice.random() if when is None else when, number, Planned(kind, sender, change(read(path, number)), to)))

    for path in dice.sample(found["good"], messages * 2 // 3):
        add("good", f"p{dice.randrange(300)}@known.test", path, dice.choice(people))
    for path in dice.sample(found["spam"], messages // 3):
        add("spam", f"{dice.getrandbits(30):x}@nobody.test", path, dice.choice(people))
    for path in dice.sample(found["hard"] or found["good"], NEWSLETTERS):
        for to in dice.sample(people, COPIES):
            add("newsletter", "list@news.test", path, to)
    for path in dice.sample(found["spam"], CAMPAIGNS):
        # Sent within two hours.
        start = dice.random() * (1 - 2 / HOURS)
        for to in dice.sample(people, COPIES):
            when = start + dice.random() * 2 / HOURS
            add("campaign", f"{dice.getrandbits(30):x}@nobody.test", path, to, lambda text: varied(text, dice, words), when)
    return [(number, planned) for _, number, planned in sorted(schedule, key=lambda entry: entry[:2])]


def ids(client, mailbox):
    """Returns the UIDs of a mailbox, keyed by message number in the plan."""
    client.select(mailbox)
    data = client.uid("FETCH", "1:*", "(BODY.PEEK[HEADER.FIELDS (X-Day)])")[1]
    found = {}
    for part in data:
        if isinstance(part, tuple) and (number := re.search(rb"X-Day: (\d+)", part[1])):
            found[int(number.group(1))] = re.search(rb"UID (\d+)", part[0]).group(1).decode()
    return found


def sort_mail(server, person, kinds, seen, dice):
    """Simulates a user: records the folder of each message, and moves some misclassified ones."""
    with mail.imap(server, person) as client:
        for mailbox, wrong, to in (("INBOX", ("spam", "campaign"), "Junk"), ("Junk", ("good", "newsletter"), "INBOX")):
            for number, uid in ids(client, mailbox).items():
                seen.setdefault(number, mailbox)
                if kinds[number] in wrong and dice.randrange(100) < SORTED_PERCENT:
                    client.uid("MOVE", uid, to)


def main():
    arguments = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    arguments.add_argument("corpus")
    arguments.add_argument("--messages", type=int, default=1500)
    arguments.add_argument("--nodes", type=int, default=3)
    arguments.add_argument("--seed", type=int, default=1)
    arguments.add_argument("--json")
    options = arguments.parse_args()
    dice = random.Random(options.seed)
    with tempfile.TemporaryDirectory() as folder, Zones(ZONE) as names:
        config = CONFIG.format(port=names.port)
        make = {"accounts": PEOPLE + 1, "config": config}
        server = Server(folder, **make) if options.nodes == 1 else Cluster(folder, nodes=options.nodes, **make)
        server.start()
        try:
            report = day(server, options, dice)
        finally:
            server.stop()
    print(f"{'':<12}{'came':>6}{'inbox':>8}{'Junk':>8}{'moved there afterwards':>24}")
    for kind, counts in report["kinds"].items():
        print(f"{kind:<12}{counts['came']:>6}{counts['inbox']:>8}{counts['junk']:>8}{counts['recalled']:>24}")
    print(f"{report['seconds']} s for the whole day; not taken: {report['refused']}")
    if options.json:
        pathlib.Path(options.json).write_text(json.dumps(report, indent=1))


def day(server, options, dice):
    people = server.nodes[0].accounts[1:PEOPLE + 1]
    schedule = plan(corpus(options.corpus), [person["address"] for person in people], options.messages, dice)
    kinds = {number: planned.kind for number, planned in schedule}
    seen, refused, began = {}, 0, time.monotonic()
    for hour in range(HOURS):
        for number, planned in schedule[hour * len(schedule) // HOURS:(hour + 1) * len(schedule) // HOURS]:
            try:
                # A campaign comes from a botnet.
                source = f"127.{number % 200 + 1 if planned.kind == 'campaign' else 0}.0.1"
                with smtplib.SMTP(*dice.choice(server.nodes).address("smtp"), timeout=60, source_address=(source, 0)) as client:
                    client.ehlo("mail." + planned.sender.split("@")[1])
                    client.sendmail(planned.sender, [planned.to], planned.text)
            except smtplib.SMTPException:
                refused += 1
        time.sleep(2)
        for person in people:
            sort_mail(server, person, kinds, seen, dice)
    traces = {}
    for node in server.nodes:
        place = ""
        while place is not None:
            page = local(node, "GET", f"/api/v1/traces?limit=1000{place}")[1]
            traces |= {trace["id"]: trace for trace in page["items"]}
            place = page["next"] and f"&from={page['next']}"
    at_first = collections.Counter(trace["recipients"][0]["disposition"] for trace in traces.values())
    report = {kind: collections.Counter() for kind in ("good", "newsletter", "spam", "campaign")}
    for number, kind in kinds.items():
        report[kind]["came"] += 1
        report[kind]["inbox" if seen.get(number) == "INBOX" else "junk"] += number in seen
    recalled = sum(counts["junk"] for counts in report.values()) - at_first["delivered to the Junk folder"]
    report["campaign"]["recalled"] = max(0, recalled)
    fields = ("came", "inbox", "junk", "recalled")
    return {
        "kinds": {kind: {field: counts[field] for field in fields} for kind, counts in report.items()},
        "refused": refused,
        "seconds": round(time.monotonic() - began),
        "at_first": at_first,
    }


if __name__ == "__main__":
    main()
