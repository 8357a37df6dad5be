"""Applies random operations of two customers to the server and to a model, and compares them after each step.

CONTRIBUTING.md explains how to repeat a failure, and how to add an operation.
"""

import contextlib
import os
import socketserver
import threading

import pytest

from failpoints import with_failpoints
from isolation_invariants import DELIVERY, ENFORCEMENT, POSTMASTER, SEPARATION, Violation
from isolation_operations import Run
from isolation_site import BACKOFF_SECONDS, Site
from nodes import Node
from test_filter import CONFIG
from test_filter_senders import Scanner
from test_relay import Relay

# A longer run takes more than two minutes on an idle machine, and a planted fault may need several.
pytestmark = [pytest.mark.tier("full", "any_driver", "slow"), pytest.mark.timeout(2400)]

# Prefer a seed whose one round finds something to do for every operation.
SHORT_SEED = 129
SEEDS = [int(seed) for seed in os.environ.get("ESTAFETTE_MODEL_SEEDS", "1 2 3 4 5").split()]
# The other seeds run in the tier long.
SEEDS_IN_FULL = 2
LONG = pytest.mark.tier("long", "any_driver", "slow")
ROUNDS = 3
# The failpoints `planted::NAME`, each with the invariant that it breaks.
PLANTED = {
    "destination-by-name": DELIVERY,
    "copy-without-quota": ENFORCEMENT,
    "forward-without-hold": ENFORCEMENT,
    "submission-without-scan": ENFORCEMENT,
    "send-as-foreign-alias": SEPARATION,
    "postmaster-without-fallback": POSTMASTER,
}


@pytest.fixture
def relay():
    with contextlib.closing(Relay()) as made:
        yield made


@pytest.fixture
def options(relay):
    """Each run needs a server of its own, because it accounts for the whole queue."""
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Scanner) as scanner:
        threading.Thread(target=scanner.serve_forever, daemon=True).start()
        config = CONFIG.replace("recipients = 5", "recipients = 500") + f"""
antivirus = "127.0.0.1:{scanner.server_address[1]}"
[relay]
host = "127.0.0.1:{relay.port}"
[queue]
min_backoff = "{BACKOFF_SECONDS}s"
max_backoff = "{BACKOFF_SECONDS}s"
"""
        yield {"config": config, "accounts": 1, "shards": 2}
        scanner.shutdown()


def play(server, relay, seed, rounds):
    site = Site(server, relay, Relay())
    try:
        Run(site, seed).play(rounds)
    finally:
        site.close_sessions()
        site.old.close()


@pytest.mark.tier("default", "three_nodes", "any_driver", "slow")
def test_a_short_run_keeps_the_invariants(relay, options, new_server):
    play(new_server(**options), relay, SHORT_SEED, rounds=1)


@pytest.mark.parametrize("seed", [*SEEDS[:SEEDS_IN_FULL], *(pytest.param(seed, marks=LONG) for seed in SEEDS[SEEDS_IN_FULL:])])
def test_longer_runs_keep_the_invariants(relay, options, new_server, seed):
    play(new_server(**options), relay, seed, ROUNDS)


@pytest.mark.parametrize("fault", PLANTED)
def test_a_planted_fault_breaks_its_invariant(tmp_path, relay, options, fault):
    """Repeats the runs above, which pass without the fault, until one of them names the right invariant."""
    others = []
    for seed, rounds in [(SHORT_SEED, 1), *((seed, ROUNDS) for seed in SEEDS)]:
        relay.messages.clear()
        folder = tmp_path / f"{seed}-{rounds}"
        folder.mkdir()
        with with_failpoints(Node(folder, **options), {fault: "return"}, prefix="planted") as node:
            try:
                play(node, relay, seed, rounds)
            except Violation as violation:
                if violation.invariant == PLANTED[fault]:
                    return
                others.append(violation)
    pytest.fail(f"no run broke '{PLANTED[fault]}'; other violations: {others}")
