"""Tests that IMAP, JMAP and DAV fold text alike, with and without the index and across an upgrade."""

import hashlib
import os

import pytest

from api import metrics
from dav import Dav, event
from jmap import Jmap
from mail import imap, wait_for
from nodes import PROGRAM, Node, Server
from test_search_index import SCAN, append, search, settled, status, total

pytestmark = pytest.mark.tier("full", "three_nodes", "any_driver")


def letter(subject, text, sender="ann@example.org", subtype="plain"):
    return f"From: {sender}\r\nSubject: {subject}\r\nContent-Type: text/{subtype}; charset=utf-8\r\n\r\n{text}\r\n".encode()


DIGESTS = [hashlib.sha256(b"%d" % number).hexdigest() for number in range(300)]
MAIL = [
    letter("Réunion de préparation", "L’équipe se voit aujourd’hui. Une œuvre."),
    letter("REUNION ANNULEE", "Une oeuvre, un zebrafish.", "=?utf-8?q?J=C3=A9r=C3=B4me_No=C3=ABl?= <j@example.org>"),
    letter("html", "<p>Une r&eacute;u&shy;nion</p>", subtype="html"),
    letter("others", "사강 かぎ мой ёлка"),
    letter("digests", "\r\n".join(DIGESTS)),
]
# The key and the text, the UIDs that IMAP finds, and those that JMAP finds.
CASES = [
    ("SUBJECT", "reunion", {1, 2}, {1, 2}),
    ("SUBJECT", "réunion", {1}, {1, 2}),
    ("FROM", "jerome", {2}, {2}),
    ("BODY", "réunion", {3}, {3}),
    ("BODY", "l'équipe", {1}, {1}),
    ("BODY", "aujourd'hui", {1}, {1}),
    ("TEXT", "oeuvre", {1, 2}, {1, 2}),
    ("TEXT", "œuvre", {1}, {1, 2}),
    ("BODY", "une oeuvre", {1, 2}, {1, 2}),
    ("BODY", "елка", {4}, {4}),
    ("BODY", "사강", {4}, {4}),
    ("BODY", DIGESTS[7], {5}, {5}),
    *(("BODY", part, set(), set()) for part in ("사가", "かき", "мои")),
]


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    made = Server(tmp_path_factory.mktemp("folding"), accounts=2).start()
    yield made
    made.stop()


def check_mail(server, account):
    client, jmap = imap(server, account), Jmap(server, account)
    client.select()
    subjects = [message.split(b"\r\n")[1].decode().removeprefix("Subject: ") for message in MAIL]

    def found(**condition):
        emails = jmap("Email/get", ids=jmap("Email/query", filter=condition)["ids"], properties=["subject"])["list"]
        return {subjects.index(email["subject"]) + 1 for email in emails}

    for key, text, in_imap, in_jmap in CASES:
        assert search(client, key, text) == search(client, SCAN + key, text) == in_imap, text
        assert found(**{key.lower(): f'"{text}"'}) == in_jmap, text
    assert found(text="zebrafish*") == found(text="zebra* une*") == {2}
    # A script that looks for the invisible characters of spam must not get all mail.
    for key in ("SUBJECT", "FROM", "BODY", "TEXT"):
        assert search(client, key, "\u200b") == found(**{key.lower(): "\u200b"}) == set(), key


def test_mail_is_found_with_and_without_the_index(server):
    account = server.accounts[0]
    append(client := imap(server, account), MAIL)
    check_mail(server, account)
    for node in server.nodes:
        node.command("search-index", "update")
        settled(node)
    check_mail(server, account)
    client.select()
    scanned = total(server, "scanned")
    assert search(client, "BODY", "une oeuvre") == {1, 2} and total(server, "scanned") == scanned

    jmap, condition = Jmap(server, account), {"text": "l'equipe oeuvre* reunion"}
    [snippet] = jmap("SearchSnippet/get", filter=condition, emailIds=jmap("Email/query", filter=condition)["ids"])["list"]
    assert snippet["subject"] == "<mark>Réunion</mark> de préparation"
    assert snippet["preview"] == "<mark>L’équipe</mark> se voit aujourd’hui. Une <mark>œuvre</mark>."
    folder = jmap.create("Mailbox", name="Été")["id"]
    assert jmap("Mailbox/query", filter={"name": "ete"})["ids"] == [folder]


def test_dav_ignores_accents_only_in_the_collation_for_it(server):
    dav = Dav(server, server.accounts[1])
    dav.put(dav.calendar + "a.ics", event("a", "LOCATION:Salle de réunion"))

    def finds(collation, text):
        match = f'<C:prop-filter name="LOCATION"><C:text-match collation="{collation}">{text}</C:text-match></C:prop-filter>'
        query = f'<C:filter><C:comp-filter name="VCALENDAR"><C:comp-filter name="VEVENT">{match}</C:comp-filter></C:comp-filter></C:filter>'
        return bool(dav.multistatus("REPORT", dav.calendar, "C:calendar-query", "<D:prop><D:getetag/></D:prop>" + query, depth="1")[0])

    expected = {"i;octet": [True, False, False], "i;unicode-casemap": [True, True, False], "vnd-estafette;search": [True] * 3}
    assert {name: [finds(name, text) for text in ("réunion", "RÉUNION", "reunion")] for name in expected} == expected


@pytest.mark.tier("full", "any_driver")
def test_the_index_of_the_previous_version_is_replaced(tmp_path):
    """Version 0.1.0 writes the index if ESTAFETTE_PREVIOUS_PROGRAM names it."""
    node = Node(tmp_path, accounts=1)
    node.program = os.environ.get("ESTAFETTE_PREVIOUS_PROGRAM", PROGRAM)
    node.start()
    account = node.accounts[0]
    append(imap(node, account), MAIL + [letter("filler", f"number {number}") for number in range(64 - len(MAIL))])
    assert settled(node)["indexed_messages"] == 64
    node.stop()
    node.program = PROGRAM
    node.start()
    check_mail(node, account)
    wait_for(lambda: status(node)["stale_messages"] == 0 and settled(node)["indexed_messages"] == 64, "the new index")
    check_mail(node, account)
    assert not metrics(node).get("estafette_search_index_corruptions_total")
    node.stop()
