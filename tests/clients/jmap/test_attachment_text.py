"""Tests the search in PDF and office files, and the process that extracts their text."""

import contextlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys

import pytest

import office_files as files
import unit_filter
from api import metrics
from backups import Repository
from clustered import CONFIG as CLUSTER
from clustered import configure, deliver, equal, group_of, leader, text
from cold import Bucket, move_out
from cold_mail import config as cold_config
from cold_mail import store
from conftest import needs
from imap_talk import Talk
from jmap import CONFIG, WEBMAIL, Jmap
from mail import imap, wait_for
from nodes import PROGRAM, Cluster, Node, Server
from office_files import PDF, UNKNOWN, letter
from s3 import MemoryS3
from tenants import Tenant
from test_health import checks
from test_jmap import imported
from test_search_index import BATCH, SCAN, append, search, settled
from whole_account import cli, dump

pytestmark = pytest.mark.tier("full", "any_driver")

PREVIOUS = os.environ.get("ESTAFETTE_PREVIOUS_PROGRAM")
OLD_FORMAT = 3
# A file's name and media type, the function that makes it, and the searches that must find it.
DOCUMENTS = [
    (
        "hyphens.pdf",
        PDF,
        lambda: files.pdf("Réf. FA-", "2027 pour Jean-", "Pierre, après prépa-", "ration du lot"),
        ["FA-2027", "FA2027", "Jean-Pierre", '"apres preparation du lot"'],
    ),
    ("typeset.pdf", PDF, files.typeset_pdf, ["bordereau", "kerning", '"words without spaces"', "tampon", "Formulaire-4711", '"oeuvre tournee"']),
    ("protected.pdf", PDF, lambda: files.encrypted(files.pdf("bulletin de paie"), ""), ["bulletin"]),
    ("factur-x.pdf", PDF, lambda: files.factur_x("FX-90210"), ["FX-90210", "R&D"]),
    ("scan", UNKNOWN, lambda: files.pdf("quittance"), ["quittance"]),
    ("contrat.docx", UNKNOWN, files.word, ['"maintenance DX-7781"', "papeterie", '"Dupont & Fils"']),
    ("stock.xlsx", "application/zip", files.workbook, ['"inventaire 123"', '"seconde feuille"']),
    ("1997.xls", "application/vnd.ms-excel", files.old_workbook, ["tresorerie"]),
    ("deck.pptx", UNKNOWN, files.slides, ["diaporama", "antiseche"]),
    ("pv.odt", "application/vnd.oasis.opendocument.text", files.open_text, ['"proces-verbal signe"']),
    ("plan.ods", UNKNOWN, files.open_sheet, ["amortissement"]),
    ("exposé.odp", UNKNOWN, files.open_slides, ["seminaire"]),
]


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    made = Server(tmp_path_factory.mktemp("extraction"), accounts=1, shards=1, config=CONFIG).start()
    yield made
    made.stop()


@pytest.fixture
def tenant(server):
    return Tenant(server)


def invoice(number):
    return letter("Votre commande", ("facture.pdf", PDF, files.pdf(f"Facture {number}")))


def found(client, words):
    return client("Email/query", filter={"text": words})["ids"]


def matched_file(client, words):
    client.using = [*Jmap.using, WEBMAIL]
    (snippet,) = client("SearchSnippet/get", filter={"text": words}, emailIds=found(client, words))["list"]
    return snippet["attachment"]


def total(nodes, name):
    values = (item for node in nodes for item in metrics(node).items())
    return sum(value for key, value in values if key.startswith(f"estafette_extraction_{name}"))


def scanned(node):
    return metrics(node).get("estafette_search_scanned_messages_total", 0)


def wait_extracted(server, account):
    for node in server.nodes:
        wait_for(lambda: not dump(node, account["address"])["mailbox/PendingFiles"], "the extraction", seconds=90)


@pytest.mark.tier("default", "three_nodes", "any_driver")
def test_an_invoice_number_in_a_pdf_is_found_and_the_result_names_the_file(server, tenant):
    ann = Jmap(server, tenant.ann)
    terms = ("conditions.pdf", PDF, files.pdf("Conditions de vente"))
    deliver(server, tenant.ann, letter("Votre commande", terms, ("n°7 <1>.pdf", PDF, files.pdf("Facture FA-2027-0042"))))
    (id,) = wait_for(lambda: found(ann, "FA-2027-0042"), "the text of the file")
    assert matched_file(ann, "fa-2027-0042") == {"name": "n°7 <1>.pdf", "preview": "Facture <mark>FA-2027-0042</mark>"}
    assert matched_file(ann, "veuillez") is None
    assert ann("Email/query", filter={"body": "ci-joint vente 0042"})["ids"] == [id]
    assert ann("Email/query", filter={"subject": "0042"})["ids"] == []
    with imap(server, tenant.ann) as client:
        client.select("INBOX")
        assert [search(client, key, "2027-0042") for key in ("BODY", "TEXT", "NOT BODY")] == [{1}, {1}, set()]


def test_the_files_of_other_makers_are_found_by_the_scan_and_by_the_index(server, tenant):
    ann = Jmap(server, tenant.ann)
    ids = [imported(ann, letter("Document", (name, kind, make())))["id"] for name, kind, make, _ in DOCUMENTS]
    expected = {words: [id] for id, (*_, searches) in zip(ids, DOCUMENTS) for words in searches}
    wait_extracted(server, tenant.ann)
    assert {words: found(ann, words) for words in expected} == expected
    deliver(server, tenant.ann, *(text(f"filler {number}") for number in range(BATCH)))
    for node in server.nodes:
        settled(node)
    assert {words: found(ann, words) for words in expected} == expected


def test_a_file_that_cannot_be_read_is_found_by_its_name(server, tenant):
    ann = Jmap(server, tenant.ann)
    locked = ("secret-salaires.pdf", PDF, files.encrypted(files.pdf("confidentiel"), "password"))
    cut = ("devis-abîmé.docx", UNKNOWN, files.word()[:500])
    id = imported(ann, letter("Trois fichiers", locked, cut, ("bon.pdf", PDF, files.pdf("lisible"))))["id"]
    wait_extracted(server, tenant.ann)
    assert [found(ann, words) for words in ("salaires", "abime", "lisible", "confidentiel")] == [[id]] * 3 + [[]]
    assert matched_file(ann, "salaires") == {"name": "secret-salaires.pdf", "preview": None}


def test_the_text_leaves_with_its_email_and_returns_with_it(server, tenant):
    ann, name = Jmap(server, tenant.ann), tenant.ann["address"]
    id = imported(ann, invoice("DEL-1"))["id"]
    wait_for(lambda: found(ann, "DEL-1"), "the text of the file")
    ann.destroy("Email", id)
    assert found(ann, "DEL-1") == []
    server.command("history", "restore", name, "--since", "1h")
    wait_for(lambda: found(ann, "DEL-1"), "the text of the restored email")
    ann.destroy("Email", found(ann, "DEL-1")[0])
    server.command("history", "erase", name, "--all", "--yes")
    wait_for(lambda: not dump(server, name)["mailbox/FileTexts"], "the removal of the text")


def test_a_text_that_arrives_after_the_index_is_found_and_changes_the_state_of_queries(new_server):
    server = new_server(accounts=1, shards=1, config=CONFIG)
    tenant = Tenant(server)
    server.command("config", "set", "extraction.enabled", "false")
    with imap(server, tenant.ann) as client:
        append(client, [invoice(f"LATE{number}X") for number in range(3)] + [text("filler")] * BATCH)
        for node in server.nodes:
            settled(node)
        ann, query = Jmap(server, tenant.ann), {"filter": {"text": "late1x"}}
        before = ann("Email/query", **query)
        assert before["ids"] == [] and total(server.nodes, "files") == 0

        server.command("config", "set", "extraction.enabled", "true")
        wait_extracted(server, tenant.ann)
        changes = ann("Email/queryChanges", sinceQueryState=before["queryState"], **query)
        assert [added["id"] for added in changes["added"]] == found(ann, "late1x") != []
        client.select("INBOX")
        assert search(client, "BODY", "late1x") == search(client, SCAN + "BODY", "late1x") == {2}
        assert len(search(client, "NOT BODY", "late")) == BATCH


def test_the_text_survives_a_shard_move_a_restore_and_the_cold_tier(tmp_path):
    with contextlib.ExitStack() as stack:
        bucket = stack.enter_context(Bucket(stack.enter_context(MemoryS3(tmp_path))))
        node, repository = Node(tmp_path, shards=2, demo=False, config=cold_config(bucket)), Repository(tmp_path)
        stack.callback(node.stop)
        ann = Tenant(node.start()).ann
        name = ann["address"]
        store(node, ann, [invoice("KEPT-1")])
        wait_extracted(node, ann)

        cli(node, "cluster", "migrate", name, "--to", 3 - cli(node, "account", "show", name)["shard"])
        assert found(Jmap(node, ann), "KEPT-1")
        repository(node, "create")
        cli(node, "account", "delete", name, "--confirm", name, "--purge")
        repository(node, "restore", "--account", name)
        assert found(Jmap(node, ann), "KEPT-1")

        cli(node, "config", "set", "extraction.enabled", "false")
        store(node, ann, [invoice("COLD-2")])
        assert move_out(node)["messages"] == 2
        cli(node, "config", "set", "extraction.enabled", "true")
        wait_extracted(node, ann)
        assert [matched_file(Jmap(node, ann), words)["name"] for words in ("KEPT-1", "COLD-2")] == ["facture.pdf"] * 2
        assert total([node], "files") == 2


def test_searches_stop_reading_a_single_cold_message_whose_text_came_late(tmp_path):
    with contextlib.ExitStack() as stack:
        bucket = stack.enter_context(Bucket(stack.enter_context(MemoryS3(tmp_path))))
        node = Node(tmp_path, shards=1, demo=False, config=cold_config(bucket))
        stack.callback(node.stop)
        ann = Tenant(node.start()).ann
        cli(node, "config", "set", "extraction.enabled", "false")
        # One command makes one segment, with so many messages that a single late one is no reason for a rebuild.
        messages = [invoice("COLD-1")] + [text(f"filler {number}") for number in range(5 * BATCH - 1)]
        with Talk(node, ann, timeout=120) as talk:
            literals = (b' "01-Jan-2020 00:00:00 +0000" {%d+}\r\n%s' % (len(one), one) for one in messages)
            assert talk.command(b"APPEND INBOX" + b"".join(literals))[1].startswith(b"OK")
        settled(node)
        assert move_out(node)["messages"] == 5 * BATCH
        cli(node, "config", "set", "extraction.enabled", "true")
        wait_extracted(node, ann)
        # A start reviews the index, as each hour does.
        node.stop()
        client = stack.enter_context(imap(node.start(), ann))
        client.select("INBOX")

        def reads_nothing():
            before = scanned(node)
            return search(client, "BODY", "facture") == {1} and scanned(node) == before

        wait_for(reads_nothing, "the text in the index", seconds=30)


@pytest.mark.tier("full", "cluster")
def test_a_file_is_parsed_once_found_on_each_node_and_a_failover_loses_nothing(tmp_path):
    with contextlib.ExitStack() as stack:
        cluster = Cluster(tmp_path, nodes=3, config=CLUSTER, shards=1)
        stack.callback(cluster.stop)
        cluster.start()
        shards = {}
        for account in cluster.accounts:
            shards.setdefault(group_of(cluster, account), []).append(account)
        group, (ann, bob, *_) = max(shards.items(), key=lambda item: len(item[1]))
        first = invoice("ONCE-1")
        for account in (ann, bob):
            deliver(cluster.nodes[0], account, first)
            for node in cluster.nodes:
                wait_for(lambda: found(Jmap(node, account), "ONCE-1"), "the text on each node")
        assert total(cluster.nodes, "files") == 1

        cluster.command("config", "set", "extraction.enabled", "false")
        deliver(cluster.nodes[0], ann, invoice("AFTER-2"))
        former = leader(cluster, group)
        former.kill()
        survivors = [node for node in cluster.nodes if node is not former]
        wait_for(lambda: survivors[0].command("config", "set", "extraction.enabled", "true", check=False).returncode == 0)
        for node in survivors:
            wait_for(lambda: Jmap.is_served(node, ann) and found(Jmap(node, ann), "AFTER-2"), "the work of the new leader")
        former.start()
        equal(cluster)


@pytest.mark.tier("full", "cluster")
def test_mail_from_before_an_upgrade_is_extracted_only_on_request(tmp_path):
    with contextlib.ExitStack() as stack:
        cluster = Cluster(tmp_path, nodes=3, config=CLUSTER, shards=1)
        stack.callback(cluster.stop)
        for node in cluster.nodes:
            configure(node, f"max_format = {OLD_FORMAT}")
            node.program = PREVIOUS or PROGRAM
        cluster.start()
        ann = cluster.accounts[1]
        for node in cluster.nodes:
            # The last of these goes through a new node, while a replica is still old.
            deliver(cluster.nodes[0], ann, invoice(f"OLD-{node.number}"))
            equal(cluster)
            node.stop()
            configure(node, "max_format = 0")
            node.program = PROGRAM
            node.start()
            cluster.settle()
        wait_for(lambda: cluster.status()["format"] > OLD_FORMAT, "the new cluster format")
        deliver(cluster.nodes[0], ann, invoice("NEW-1"))
        client = Jmap(cluster.nodes[0], ann)
        wait_for(lambda: found(client, "NEW-1"), "the text of new mail")
        assert found(client, "OLD-") == []

        cluster.command("config", "set", "extraction.old_mail", "true")
        wait_for(lambda: dump(cluster.nodes[0], ann["address"])["mailbox/Extraction"], "the end of the old mail")
        assert len(found(client, "OLD-")) == 3 and total(cluster.nodes, "files") == 4
        equal(cluster)


def test_an_unreadable_message_does_not_hold_up_the_older_mail_and_is_tried_again(tmp_path):
    with contextlib.ExitStack() as stack:
        bucket = stack.enter_context(Bucket(stack.enter_context(MemoryS3(tmp_path))))
        node = Node(tmp_path, shards=1, demo=False, config=cold_config(bucket) + f"[cluster]\nmax_format = {OLD_FORMAT}\n")
        stack.callback(node.stop)
        ann = Tenant(node.start()).ann
        store(node, ann, [invoice("OLDER-1")])
        move_out(node)
        older = set(bucket.packs())
        store(node, ann, [invoice("NEWER-2")])
        move_out(node)
        (newer,) = set(bucket.packs()) - older
        content = bucket.get(newer)
        bucket.delete(newer)
        node.stop()
        configure(node, "max_format = 0")
        node.start()
        wait_for(lambda: cli(node, "cluster", "status")["format"] > OLD_FORMAT, "the new cluster format")

        cli(node, "config", "set", "extraction.old_mail", "true")
        wait_for(lambda: "cannot extract from old mail" in node.whole_log(), "the end of the pass", seconds=90)
        assert total([node], "files") == 1
        bucket.put(newer, content)
        node.stop()
        node.start()
        wait_for(lambda: dump(node, ann["address"])["mailbox/Extraction"], "the end of the old mail", seconds=90)
        assert total([node], "files") == 1
        assert found(Jmap(node, ann), "OLDER-1") and found(Jmap(node, ann), "NEWER-2")


@needs("strace")
def test_the_process_can_open_no_file_and_no_socket_and_has_limits(tmp_path):
    trace = tmp_path / "trace"
    command = ["strace", "-o", trace, "-e", "trace=openat,socket,seccomp,prlimit64", PROGRAM, "extract-text"]
    done = subprocess.run(command, input=files.pdf("bonjour"), capture_output=True, timeout=60, check=True)
    assert done.stdout.split() == [b"confined", b"bonjour"]
    before, after = trace.read_text().split("seccomp(SECCOMP_SET_MODE_FILTER")
    assert {"CPU", "AS", "CORE"} <= set(re.findall(r"RLIMIT_(\w+), \{.*\}, NULL\) += 0", before))
    attempts = re.findall(r"^(openat|socket)\(.*\) += (\S+ ?\w*)", after, re.MULTILINE)
    assert set(attempts) == {("openat", "-1 EPERM"), ("socket", "-1 EPERM")}


def test_the_process_ends_at_its_limit_on_memory():
    with subprocess.Popen([PROGRAM, "extract-text"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as process:
        with pytest.raises(BrokenPipeError):
            for _ in range(1024):
                process.stdin.write(bytes(1 << 20))
        assert process.wait(60) != 0


def under_the_unit(folder, denied="-"):
    wrapper = [sys.executable, unit_filter.__file__, denied]
    return Node(folder, accounts=1, shards=1, config=CONFIG, wrapper=wrapper)


@needs("systemd-analyze")
def test_the_extraction_works_under_the_filter_of_the_unit_and_after_the_program_file_is_replaced(tmp_path):
    node = under_the_unit(tmp_path)
    node.program = shutil.copy(PROGRAM, tmp_path / "estafette")
    with contextlib.ExitStack() as stack:
        stack.callback(node.stop)
        node.start()
        pathlib.Path(node.program).unlink()
        node.program = PROGRAM
        ann = Tenant(node).ann
        deliver(node, ann, invoice("UNIT-1"))
        wait_for(lambda: found(Jmap(node, ann), "UNIT-1"), "the text of the file")


@needs("systemd-analyze")
def test_without_confinement_nothing_is_parsed_and_the_server_says_so(tmp_path):
    node = under_the_unit(tmp_path, denied="seccomp")
    with contextlib.ExitStack() as stack:
        stack.callback(node.stop)
        ann = Tenant(node.start()).ann
        deliver(node, ann, invoice("WAIT-1"))

        def finding():
            check = checks(node)["jobs"]
            return "extraction-sandbox" in check["names"] and check

        assert "seccomp" in json.dumps(wait_for(finding, "the finding of the health check"))
        assert "the text of attachments is not extracted" in node.whole_log()
        assert total([node], "files") == total([node], "sandbox_up") == 0
        client = Jmap(node, ann)
        assert found(client, "WAIT-1") == [] and found(client, "facture.pdf")

        node.stop()
        node.wrapper = []
        node.start()
        wait_for(lambda: found(Jmap(node, ann), "WAIT-1"), "the text of the mail that has waited")
