"""How long earlier copies of a mass mail stay in the inboxes once it is known for one, over three nodes.

    ESTAFETTE_PROGRAM=… python tests/clients/filter_recall.py [--campaigns 20] [--triplets 50] [--seed 1]

Begins with the answer to the copy that is one too many, ends when the others are in the Junk folders, whatever node is asked.
Then the greylist: from the attempt at one node until the other two have its triplet.
"""

import argparse
import random
import statistics
import tempfile
import time

from api import metrics
from nodes import Cluster
from test_filter import CONFIG, count, send, until
from test_filter_stages import is_greylisted, trace_of

# As many as the configuration calls many.
COPIES = 5
SYLLABLES = "ba ne ri to lu ma ses vor din pel ga ron ti sal me dor".split()


def text(dice):
    words = ["".join(dice.choices(SYLLABLES, k=3)) for _ in range(80)]
    return "\r\n".join(" ".join(words[at:at + 8]) for at in range(0, 80, 8))


def measure(three, dice, campaign):
    """Seconds of one campaign."""
    people, offer = three.nodes[0].accounts[1:COPIES + 1], text(dice)
    for number, person in enumerate(people):
        send(three.nodes[number % 3], person["address"], f"offer {campaign}", f"Dear {person['username']}, " + offer)
        time.sleep(0.2 if number < COPIES - 1 else 0)
    sent = time.monotonic()
    gone = lambda: all(count(node, person, "Junk") == campaign for node in three.nodes for person in people)
    assert until(gone, 30), three.nodes[0].log()
    return time.monotonic() - sent


def measure_triplet(three, number):
    """Seconds of one triplet. An attempt would tell a node of it, and gauges are seconds old: so the trace of the refusal
    is waited for, which travels behind the triplet. One attempt then proves that the node knows it."""
    first, sender = three.nodes[number % 3], f"new{number}@sender.test"
    others = [node for node in three.nodes if node is not first]

    def known():
        return sum(metrics(node).get('estafette_greylist_total{state="waiting"}', 0) for node in others)

    before, began = known(), time.monotonic()
    assert is_greylisted(first, three.accounts[1], sender)
    for node in others:
        trace_of(node, sender)
        assert is_greylisted(node, three.accounts[1], sender)
    seconds = time.monotonic() - began
    assert known() == before + len(others), "a node took the triplet for a new one"
    return seconds


def report(what, config, times, once):
    """Measures so many times, on three new nodes."""
    with tempfile.TemporaryDirectory() as folder:
        three = Cluster(folder, nodes=3, accounts=COPIES + 1, config=config).start()
        try:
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
