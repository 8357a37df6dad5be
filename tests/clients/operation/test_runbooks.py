"""Runs every `estafette` command of the monitoring and troubleshooting guides.

`test_repair.py` follows the runbook of corrupt blobs on a damaged store.
"""

import json
import shutil
import subprocess

import pytest

import mail
from backups import Repository, append, message
from conftest import needs
from nodes import Cluster, Node
from runbooks import commands, run
from tenants import Tenant

pytestmark = pytest.mark.tier("full", "cluster")

# Nothing listens at the relay's address, so submitted mail stays in the queue.
CONFIG = '[relay]\nhost = "127.0.0.1:9"\n[limits]\nenabled = true\n'
REPLACEMENT = ["estafette cluster leave NODE --no-wait", "estafette cluster token", "estafette cluster join TOKEN"]
RECOVERY = "estafette cluster recover"
# The arguments that the text describes in words, and the answers to prompts.
COMPLETIONS = {
    "account quota": "ACCOUNT 1GiB",
    "account show": "ACCOUNT",
    "certificate import": "CHAIN SECRET",
    "customer resume": "DOMAIN",
    "domain resume": "DOMAIN",
    "history erase ACCOUNT --all": "--yes",
    "sender purge ACCOUNT": "--yes",
    "sender show": "ACCOUNT",
    "trace": "ADDRESS",
}
# These commands need the internet or a bucket, and must say what they lack. Other tests have their success.
REFUSALS = {
    "certificate request NAME --wait": "ACME",
    "cold-tier run --verify": "cold_tier.bucket",
    "domain dns DOMAIN --check": "DNS",
    "health": "checks that have not passed",
    "queue resume NAME": "no destination with this name is slowed down",
}


def queued(node, account):
    """Submits a message that stays in the queue, and returns the ID of an entry."""
    with mail.submission(node, account) as client:
        client.sendmail(account["address"], ["zoe@elsewhere.test"], b"Subject: waiting\r\n\r\nText\r\n")
    return json.loads(node.command("queue", "list", "--json").stdout)[-1]["id"]


@needs("openssl")
def test_the_commands_for_one_node(tmp_path):
    repository, chain, secret = Repository(tmp_path), tmp_path / "chain.pem", tmp_path / "secret.pem"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=mail.example.org", "-addext",
                    "subjectAltName=DNS:mail.example.org", "-out", chain, "-keyout", secret], check=True, capture_output=True)
    node, failures = Node(tmp_path, shards=2, demo=False, config=CONFIG + repository.settings()).start(), []
    try:
        tenant = Tenant(node)
        append(node, tenant.ann, "INBOX", message("one"))
        values = dict(ACCOUNT=tenant.ann["address"], ADDRESS=tenant.ann["address"], DOMAIN=tenant.name, NAME=f"mail.{tenant.name}",
                      FILE=node.config_file, FOLDER="INBOX", UID=1, PATH=repository.path, KEY=repository.key, CHAIN=chain, SECRET=secret,
                      GROUP="shard-1")
        lines = dict.fromkeys(commands("monitoring.md") + commands("troubleshooting.md"))
        assert len(lines) > 40 and {*REPLACEMENT, RECOVERY} <= set(lines)
        for line in (line for line in lines if line.startswith("estafette") and line not in (*REPLACEMENT, RECOVERY)):
            name = line.removeprefix("estafette ")
            if line.endswith("ID"):
                values["ID"] = values["QUEUE_ID"] = queued(node, tenant.ann)
            if name == "sender purge ACCOUNT":
                node.command("sender", "hold", values["ACCOUNT"])
            if name == "check":
                node.stop()
            done = run(node, f"{line} {COMPLETIONS.get(name, '')}", **values)
            if done.returncode != (name in REFUSALS) or REFUSALS.get(name, "") not in done.stderr:
                failures.append(f"{line}: {done.returncode} {done.stderr}")
            if not node.runs:
                node.start()
    finally:
        node.stop()
    assert not failures, "\n".join(failures)


def test_a_failed_node_is_replaced_and_a_survivor_is_recovered(tmp_path):
    cluster = Cluster(tmp_path, nodes=3, shards=2, demo=False).start()
    (first, _, failed), (leave, token, join) = cluster.nodes, REPLACEMENT

    def output(node, line, **values):
        done = run(node, line, FILE=node.config_file, **values)
        assert done.returncode == 0, (line, done.stderr)
        return done.stdout.strip()

    try:
        ann, text = Tenant(first).ann, message("one")
        append(first, ann, "INBOX", text)
        failed.kill()
        output(first, leave, NODE=3)
        shutil.move(failed.data, tmp_path / "aside")
        output(failed, f"{join} --config FILE", TOKEN=output(first, token))
        failed.start()
        cluster.settle().stop()
        output(first, f"{RECOVERY} --yes")
        with mail.imap(first.start(), ann) as client:
            assert mail.bodies(client) == [text]
    finally:
        cluster.stop()
