"""Tests the filter in clusters: shared counters and state, and cluster-wide retroactive junking.
"""

import contextlib
import pathlib
import smtplib
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

import mail
from api import metrics
from clustered import leader
from nodes import Cluster
from test_filter import CONFIG, PITCH, ask, count, send, strict, until
from test_filter_stages import is_greylisted, scanned, trace_of

pytestmark = pytest.mark.tier("full", "cluster")


@pytest.fixture(scope="module")
def three(tmp_path_factory):
    made = Cluster(tmp_path_factory.mktemp("three"), nodes=3, accounts=64, config=CONFIG.replace("recipients = 5", "recipients = 6")).start()
    yield strict(made)
    made.stop()


def test_copies_at_all_nodes_are_counted_and_clawed_back(three):
    people = three.nodes[0].accounts[1:9]
    for number, person in enumerate(people[:5]):
        send(three.nodes[number % 3], person["address"], f"offer {number}", f"Dear {person['username']}, " + PITCH)
    # The same recipient at another node is nobody new.
    send(three.nodes[2], people[0]["address"], "offer again", PITCH)
    time.sleep(2)
    assert [count(three.nodes[1], person, "Junk") for person in people[:5]] == [0] * 5
    send(three.nodes[1], people[5]["address"], "the last", PITCH)
    assert until(lambda: all(count(three.nodes[0], person, "Junk") >= 1 for person in people[:5]), 30)
    assert all(count(node, people[0], "INBOX") == 0 for node in three.nodes)
    for name, least in (("campaigns", 3), ('campaign_lookups_total{result="hit"}', 1), ("clawback_messages_total", 5)):
        assert until(lambda: sum(metrics(node).get(f"estafette_filter_{name}", 0) for node in three.nodes) >= least, 30), name


def test_a_burst_is_clawed_back_to_its_last_copy(three):
    """Regression: copies scanned before the count reached the threshold, but recorded after it,
    stayed in the inbox.
    """
    people = three.accounts[9:45]
    text = "Splendid watches from mountain workshops arrive tomorrow: golden cases, leather straps, lifelong warranty, " \
           "engraved initials. Collectors order early, because quantities remain limited throughout winter."
    with ThreadPoolExecutor(len(people)) as pool:
        list(pool.map(lambda person: send(three, person["address"], "watches", text), people))
    for person in people:
        assert until(lambda: count(three, person, "Junk") == 1, 30), person["address"]


def test_a_triplet_that_one_node_knows_is_known_to_all(three, tmp_path):
    made = Cluster(tmp_path, nodes=3, accounts=3, config=CONFIG.replace("greylist = false", "greylist_delay = '3s'")).start()
    try:
        to = made.nodes[0].accounts[1]["address"]
        with pytest.raises(smtplib.SMTPRecipientsRefused):
            send(made.nodes[0], to, "first", "text")
        time.sleep(5.5)
        send(made.nodes[1], to, "second", "text")
        send(made.nodes[2], to, "third", "text")
        with mail.imap(made.nodes[2], made.nodes[0].accounts[1]) as client:
            assert len(mail.bodies(client)) == 2
    finally:
        made.stop()


def test_the_same_recipients_at_all_nodes_at_once_are_counted_once(three):
    people = three.accounts[45:52]
    text = "Sunny islands await curious travellers: quiet beaches, friendly harbours, ancient temples and generous dinners. " \
           "Our sailing boats depart every morning during autumn; reserve your cabin while tickets last."
    copies = [(node, person["address"], f"islands-{node.number}-{person['username']}") for person in people for node in three.nodes]
    with ThreadPoolExecutor(len(copies)) as pool:
        list(pool.map(lambda copy: send(*copy, text), copies))
    for node in three.nodes:
        for _, _, subject in copies:
            trace_of(node, subject)
    for node in three.nodes:
        _, said = scanned(node, three.accounts[52], text)
        assert said["bulk"].startswith(f"{len(people) + 1} recipients received this or a near-identical message"), said


def test_a_campaign_with_one_copy_at_each_of_seven_nodes_is_recognised(tmp_path):
    """The copies differ, and arrive before any node has heard of another. Two nodes do not vote."""
    made = Cluster(tmp_path, nodes=7, shards=1, accounts=9, config=CONFIG.replace("recipients = 5", "recipients = 7")).start()
    try:
        people, latecomer = strict(made).accounts[1:8], made.accounts[8]
        greetings = "Hello Welcome Greetings Cheers Attention Listen Congratulations".split()
        copies = [(node, person["address"], "offer", f"{word}! {PITCH}") for node, person, word in zip(made.nodes, people, greetings)]
        with ThreadPoolExecutor(len(copies)) as pool:
            list(pool.map(lambda copy: send(*copy), copies))
        for person in people:
            assert until(lambda: count(made, person, "Junk") == 1, 30), person["address"]
        for node in made.nodes:
            is_junk, said = scanned(node, latecomer, PITCH)
            assert is_junk and said["bulk"].startswith("8 recipients"), (node.number, said)

        # A node proposes its events at most twice a second, where each of three nodes may do so ten times.
        def batches():
            return metrics(made.nodes[0])['estafette_raft_commands_applied_total{group="shared-state"}']

        start, before = time.monotonic(), batches()
        while time.monotonic() < start + 4:
            send(made.nodes[0], latecomer["address"], "more", PITCH)
        assert 0 < batches() - before <= 4 * (time.monotonic() - start)
    finally:
        made.stop()


def test_ordinary_mail_is_proposed_to_the_shared_state_once_a_second(tmp_path):
    made = Cluster(tmp_path, nodes=3, accounts=2, config=CONFIG.replace("recipients = 5", "recipients = 1000")).start()
    try:
        def batches():
            return metrics(made.nodes[0]).get('estafette_raft_commands_applied_total{group="shared-state"}', 0)

        start, before = time.monotonic(), batches()
        for number in range(60):
            send(made.nodes[0], made.accounts[1]["address"], "letter", f"Letter number {number}")
            time.sleep(0.05)
        assert until(lambda: batches() > before)
        assert batches() - before <= 2 + 1.5 * (time.monotonic() - start)
    finally:
        made.stop()


def attempts(cluster, person, subject, text):
    """Retries after a deferral, as a mail server does."""
    for attempt in range(1, 31):
        try:
            send(cluster, person["address"], subject, text)
            return attempt
        except smtplib.SMTPDataError as error:
            assert error.smtp_code < 500
            time.sleep(1)
    pytest.fail(f"the mail was never taken:\n{cluster.log()}")


def test_a_clawback_survives_the_loss_of_the_leader(three):
    """Neither half of the campaign reaches the bulk mail threshold alone."""
    early, late = three.accounts[53:58], three.accounts[58:63]
    text = "Roasted coffee from highland farms fills your kitchen with chocolate flavours. Subscribers receive monthly parcels, " \
           "ceramic cups and a copper grinder; cancel whenever another breakfast drink pleases better."
    for number, person in enumerate(early):
        assert not scanned(three.nodes[number % 3], person, text)[0]

    dead = leader(three, "shared-state")
    dead.kill()
    try:
        with ThreadPoolExecutor(len(late)) as pool:
            sent = [1] * len(early) + list(pool.map(lambda person: attempts(three, person, "coffee", text), late))
        for person, most in zip(early + late, sent):
            assert until(lambda: count(three, person, "INBOX") == 0, 60), (person["address"], three.log())
            assert 1 <= count(three, person, "Junk") <= most, person["address"]
    finally:
        dead.start()


def is_journal_written(node):
    """Whether the thread that writes the journal has done all its work. A kill before that may lose events."""
    for thread in pathlib.Path(f"/proc/{node.process.pid}/task").iterdir():
        with contextlib.suppress(OSError):
            if "(filter-journal) S " in (thread / "stat").read_text():
                return True
    return False


def test_unreplicated_events_of_a_killed_leader_are_recovered(tmp_path):
    """Meanwhile, the other nodes start the campaign with near-duplicate copies."""
    made = Cluster(tmp_path, nodes=3, accounts=6, config=CONFIG).start()
    try:
        dead, early, late = leader(strict(made), "shared-state"), made.accounts[1:4], made.accounts[4:6]
        for person in early:
            send(dead, person["address"], "early-offer", "Good morning, neighbour. " + PITCH)
        mail.wait_for(lambda: is_journal_written(dead), "the write of the journal")
        dead.kill()
        for person in late:
            attempts(made, person, f"late-{person['username']}", PITCH + " Kindest regards.")
            trace_of(made, f"late-{person['username']}")
        # Longer than new campaigns are held against each other.
        time.sleep(2)
        dead.start()
        for person in early + late:
            assert until(lambda: count(made, person, "INBOX") == 0, 60), (person["address"], made.log())
            assert count(made, person, "Junk") >= 1, person["address"]
        assert len(ask(dead, "GET", "/traces?search=early-offer")["items"]) == len(early)
    finally:
        made.stop()


def test_greylisting_fails_open_while_triplets_cannot_be_stored(tmp_path):
    """Regression: every attempt counted as the first while the shared-state group had no leader."""
    made = Cluster(tmp_path, nodes=5, accounts=2, config=CONFIG.replace("greylist = false", "")).start()
    try:
        members = {group["group"]: {member["node"] for member in group["members"]} for group in made.status()["groups"]}
        # The remaining nodes are a quorum for a shard, but not for the shared-state group.
        left = sorted(members["shard-1"])[-2:]
        gone = [node for node in made.nodes if node.number not in left]
        node, person = next(node for node in made.nodes if node.number in left), made.accounts[1]
        assert is_greylisted(node, person, "before@sender.test")
        for one in gone:
            one.kill()
        assert until(lambda: not is_greylisted(node, person, "meanwhile@sender.test"), 60)
        for one in gone:
            one.launch()
        for one in gone:
            one.wait_ready()
        assert until(lambda: is_greylisted(node, person, "after@sender.test"), 60)
    finally:
        made.stop()
