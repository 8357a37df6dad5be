"""Measures on three nodes how long delivered copies stay in inboxes after bulk mail is detected.

    ESTAFETTE_PROGRAM=… python tests/clients/helpers/filter_recall.py [--campaigns 20] [--triplets 50] [--seed 1]

The measurement starts at the reply to the copy that exceeds the threshold. It ends when every node
shows the earlier copies in Junk. A second measurement covers greylisting: the time from an attempt
on one node until the other two have its triplet.
"""

import argparse
import pathlib
import random
import statistics
import sys
import tempfile
import time

# The tests of the filter import `conftest` and the tests of other subjects.
sys.path.extend(str(folder) for folder in pathlib.Path(__file__).resolve().parents[1].glob("**/"))

from api import metrics
from nodes import Cluster
from test_filter import CONFIG, count, send, strict, until
from test_filter_stages import is_greylisted, trace_of

# As many as the configuration calls many.
COPIES = 5
SYLLABLES = "ba ne ri to lu ma ses vor din pel ga ron ti sal me dor".split()


def text(dice):
    words = ["".join(dice.choices(SYLLABLES, k=3)) for _ in range(80)]
    return "\r\n".join(" ".join(words[at:at + 8]) for at in range(0, 80, 8))


def measure(three, dice, campaign):
    """Returns the latency for one campaign, in seconds."""
    people, offer = three.nodes[0].accounts[1:COPIES + 1], text(dice)
    for number, person in enumerate(people):
        send(three.nodes[number % 3], person["address"], f"offer {campaign}", f"Dear {person['username']}, " + offer)
        time.sleep(0.2 if number < COPIES - 1 else 0)
    sent = time.monotonic()
    def gone():
        return all(count(node, person, "Junk") == campaign for node in three.nodes for person in people)
    assert until(gone, 30), three.nodes[0].log()
    return time.monotonic() - sent


def measure_triplet(three, number):
    """Returns the replication time of one triplet, in seconds.

    Polling with delivery attempts would create the triplet, and gauges lag by seconds. The function
    therefore waits for the trace of the deferral, which is replicated after the triplet. One
    attempt then confirms that the node has the triplet.
    """
    first, sender = three.nodes[number % 3], f"new{number}@sender.test"
    others = [node for node in three.nodes if node is not first]

    def known():
        return sum(metrics(node).get('estafette_greylist_checks_total{result="pending"}', 0) for node in others)

    before, began = known(), time.monotonic()
    assert is_greylisted(first, three.accounts[1], sender)
    for node in others:
        trace_of(node, sender)
        assert is_greylisted(node, three.accounts[1], sender)
    seconds = time.monotonic() - began
    assert known() == before + len(others), "a node took the triplet for a new one"
    return seconds


def report(what, config, times, once):
    """Repeats a measurement on a new three-node cluster."""
    with tempfile.TemporaryDirectory() as folder:
        three = Cluster(folder, nodes=3, accounts=COPIES + 1, config=config).start()
        try:
            strict(three)
            seconds = [once(three, number) for number in range(1, times + 1)]
        finally:
            three.stop()
    print(f"{times} {what}: median {statistics.median(seconds):.2f} s, longest {max(seconds):.2f} s")


def main():
    arguments = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    arguments.add_argument("--campaigns", type=int, default=20)
    arguments.add_argument("--triplets", type=int, default=50)
    arguments.add_argument("--seed", type=int, default=1)
    options = arguments.parse_args()
    dice = random.Random(options.seed)
    report("campaigns", CONFIG, options.campaigns, lambda three, campaign: measure(three, dice, campaign))
    report("triplets of the greylist", CONFIG.replace("greylist = false", ""), options.triplets, measure_triplet)


if __name__ == "__main__":
    main()
