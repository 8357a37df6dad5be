"""Measures the cost of the filter under load, alternating runs with all stages and with none.

    ESTAFETTE_PROGRAM=… python tests/clients/helpers/filter_load.py CORPUS [--turns 9] [--seconds 3] [--loads made sized known new signed]

CORPUS is a directory in the layout of `estafette-bench filter`. Mail arrives over 20 SMTP sessions,
which share the server's CPUs. The Bayes classifier is trained and the sender has passed
greylisting. DNS queries go to dnsmasq (package dnsmasq-base) on loopback, which serves only the
DKIM key. All stages run except those that need an external program (clamd, OCR).
"""

import argparse
import base64
import contextlib
import json
import pathlib
import socket
import statistics
import subprocess
import tempfile
import time

import mail
from api import metrics
from nodes import PROGRAM, Node, free_port

BENCH = pathlib.Path(PROGRAM).with_name("estafette-bench")
ACCOUNTS = 100
# Deliveries before it is measured, and at most.
KNOWN = 6_000
OPERATIONS_MAX = 1_000_000
NONE = "[filter]\nenabled = false\n"
ALL = """[filter]
allow_clients = []
greylist_delay = "1s"
dns = ["127.0.0.1:{port}"]
"""
# What is sent, whether it is the corpus, and settings for it.
LOADS = {
    "made": ("made mail of 4 KiB", False, ""),
    "sized": ("real mail of 4 KiB that is new", True, "max_campaigns = 500\n"),
    "known": ("real mail that came before", True, ""),
    # Each is forgotten before its turn comes again.
    "new": ("real mail that is new", True, "max_campaigns = 1000\n"),
    "signed": ("real mail that came before, with a signature (RSA, 2048 bits)", True, ""),
}
# Messages of each kind that are marked, and how many at once.
TRAINING_MESSAGES = 500
MARKED = 50
# One message of so many is signed, which takes Python long.
SIGNED_ONE_OF = 12
# Bytes of a message of 4 KiB, as `estafette-bench filter` has them.
SIZED = range(3500, 4700)


@contextlib.contextmanager
def name_server(key):
    """Starts a DNS server that serves the DKIM key and returns NXDOMAIN for all other names."""
    public = subprocess.run(["openssl", "rsa", "-pubout", "-outform", "DER"], input=key, capture_output=True, check=True).stdout
    record = f"key._domainkey.signer.test,v=DKIM1;p={base64.b64encode(public).decode()}"
    port = free_port("127.0.0.1")
    process = subprocess.Popen(["dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null", "--no-hosts", "--no-resolv",
                                f"--txt-record={record}", "--local-ttl=3600",
                                "--local=/#/", "--listen-address=127.0.0.1", "--bind-interfaces", f"--port={port}"])
    try:
        time.sleep(0.5)
        assert process.poll() is None, "dnsmasq does not run"
        yield port
    finally:
        process.terminate()
        process.wait()


def messages(corpus):
    return sorted(path for path in pathlib.Path(corpus).glob("*/*") if path.suffix != ".json")


def sized(corpus, folder):
    """Builds a corpus from the messages of about 4 KiB."""
    (into := pathlib.Path(folder, "good")).mkdir()
    for number, path in enumerate(path for path in messages(corpus) if path.stat().st_size in SIZED):
        (into / str(number)).write_bytes(path.read_bytes())
    return folder


def signed(corpus, key, folder):
    """Builds a corpus of DKIM-signed messages from a subset of the corpus."""
    import dkim  # `bench/run throughput` uses this module without the library.
    (into := pathlib.Path(folder, "good")).mkdir()
    for number, path in enumerate(messages(corpus)[::SIGNED_ONE_OF]):
        text = b"".join(line + b"\r\n" for line in path.read_bytes().splitlines() if not line.startswith(b"From "))
        with contextlib.suppress(dkim.DKIMException):
            (into / str(number)).write_bytes(dkim.sign(text, b"key", b"signer.test", key) + text)
    return folder


def ingest(node, corpus, operations, seconds):
    """Returns deliveries per second, and the server's CPU milliseconds per delivery."""
    host, port = node.address("smtp")
    recipients = ",".join(account["address"] for account in node.accounts)
    done = subprocess.run([BENCH, "ingest", "--protocol", "smtp", "--address", f"{host}:{port}", "--recipients", recipients,
                           *(["--corpus", corpus] if corpus else []), "--operations", str(operations), "--seconds", str(seconds),
                           "--pids", str(node.process.pid)], stdout=subprocess.PIPE, text=True, check=True)
    found = json.loads(done.stdout)
    return found["per_second"], found["used"]["cpu_seconds"] * 1000 / found["operations"]


def training_paths(corpus, kind):
    """Returns the files from which the classifier learns `spam` or `ham`."""
    paths = sorted(path for path in pathlib.Path(corpus).glob(f"*{kind}*/*") if path.suffix != ".json")
    return paths[::max(1, len(paths) // TRAINING_MESSAGES)][:TRAINING_MESSAGES]


def train(node, corpus):
    """Trains the Bayes classifier with spam and ham reports."""
    for kind, keyword in (("spam", "$Junk"), ("ham", "$NotJunk")):
        paths = training_paths(corpus, kind)
        # The classifier takes only a small share from each account.
        for index, account in enumerate(node.accounts):
            own = paths[index::len(node.accounts)]
            with mail.imap(node, account) as client:
                # Else the line end after each message waits for an acknowledgement.
                client.socket().setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                client.create(kind)
                for path in own:
                    client.append(kind, None, None, path.read_bytes().replace(b"\0", b""))
                client.select(kind)
                for first in range(0, len(own), MARKED):
                    client.store(f"{first + 1}:{min(first + MARKED, len(own))}", "+FLAGS", keyword)


def pass_greylist(node):
    """Takes the sender of the load through the greylisting delay."""
    for account in node.accounts:
        with mail.smtp(node) as client:
            client.ehlo("load.test")
            client.mail("sender0@load.test")
            assert client.rcpt(account["address"])[0] == 451, "the greylist does not work"
    time.sleep(3)


@contextlib.contextmanager
def server(config, corpus):
    with tempfile.TemporaryDirectory() as folder:
        node = Node(folder, config=config, accounts=ACCOUNTS).start()
        try:
            train(node, corpus)
            if config != NONE:
                pass_greylist(node)
            yield node
        finally:
            node.stop()


def compare(load, port, real, options):
    title, is_real, settings = LOADS[load]
    corpus = real if is_real else None
    with server(ALL.format(port=port) + settings, options.corpus) as with_all, server(NONE, options.corpus) as with_none:
        found = {with_all: [], with_none: []}
        # Names that all servers meet are known to one that has run for a minute.
        for node in found:
            ingest(node, corpus, KNOWN, 60)
        for turn in range(options.turns):
            # Who comes first may find a cooler machine: they change places.
            for node in (with_none, with_all) if turn % 2 else (with_all, with_none):
                # What the other still writes is not to slow this one.
                time.sleep(1)
                found[node].append(ingest(node, corpus, OPERATIONS_MAX, options.seconds))
        assert any("stage_results_total" in name and "bayes" in name for name in metrics(with_all)), "the classifier had no result"
        proved = metrics(with_all).get('estafette_filter_stage_results_total{stage="spf_dkim",effect="ham"}', 0)
        assert load != "signed" or proved > KNOWN, "the signatures do not hold"
        known, new = (metrics(with_all).get(f'estafette_filter_campaign_lookups_total{{result="{kind}"}}', 0) for kind in ("hit", "miss"))
    ratios = [filtered[0] / plain[0] for filtered, plain in zip(*found.values())]
    (rate, cpu), (most, least) = (map(statistics.median, zip(*turns)) for turns in found.values())
    print(f"{title}: {statistics.median(ratios):.0%} (median of {len(ratios)}, {min(ratios):.0%} to {max(ratios):.0%}); "
          f"{rate:.0f} and {most:.0f} a second, {cpu:.2f} and {least:.2f} ms of a processor each; {known / (known + new):.0%} were copies",
          flush=True)


def main():
    arguments = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    arguments.add_argument("corpus")
    arguments.add_argument("--turns", type=int, default=9)
    arguments.add_argument("--seconds", type=float, default=3)
    arguments.add_argument("--loads", nargs="+", choices=LOADS, default=list(LOADS))
    options = arguments.parse_args()
    key = subprocess.run(["openssl", "genrsa", "-traditional", "2048"], capture_output=True, check=True).stdout
    with name_server(key) as port:
        for load in options.loads:
            with tempfile.TemporaryDirectory() as folder:
                corpus = options.corpus
                if load == "sized":
                    corpus = sized(corpus, folder)
                elif load == "signed":
                    corpus = signed(corpus, key, folder)
                compare(load, port, corpus, options)


if __name__ == "__main__":
    main()
