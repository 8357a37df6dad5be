"""Tests the continuous backup: what a disaster loses, what a pass costs, and passes beside other jobs."""

import random
import shutil
import socket
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

import mail
from api import metrics
from backups import Repository, append, expunge, flip, folders, message, next_pass, program, scanned
from clustered import deliver
from failpoints import with_failpoints
from mail import wait_for
from tenants import Tenant, console
from test_backup import NO_HISTORY, repository, start  # noqa: F401
from test_limits import reached
from test_relay import Relay

pytestmark = pytest.mark.tier("full", "any_driver")


def frequent(repository):
    return repository.settings(interval="200ms")


def load(node, account, count):
    path = node.data.parent / "mbox"
    path.write_bytes(b"".join(b"From a Sat Jan  3 01:05:34 2026\n" + message(n).replace(b"\r", b"") + b"\n" for n in range(count)))
    node.command("import", "mbox", "--account", account["address"], str(path), "--mailbox", "INBOX")


@pytest.mark.tier("default", "any_driver")
def test_a_disaster_loses_nothing_from_before_the_last_pass(start, repository):
    node = start(config=frequent(repository))
    ann = Tenant(node).ann
    append(node, ann, "INBOX", message("deleted by mistake"))
    requested = repository(node, "create")["backup"]
    expunge(node, ann, "INBOX", "1")
    for number in range(3):
        deliver(node, ann, message(number))
        next_pass(node)
    listed = console(node, "GET", "/backups")
    assert [one["id"] for one in listed["items"]] == [requested] and 1 <= len(listed["continuous"]) <= 3
    assert listed["current_ms"] > listed["items"][0]["time_ms"] and repository(node, "list")[0]["continuous"]
    undone = repository(node, "restore", "--account", ann["address"])
    assert (undone["backup"], undone["messages"]) == (requested, 1)
    wanted = folders(node, ann)
    next_pass(node)
    node.kill()
    assert folders(start(repository.rebuild("restored")), ann) == wanted


def test_a_purged_account_returns_from_the_newest_backup_that_has_it(start, repository):
    node = start(config=frequent(repository))
    tenant = Tenant(node)
    requested = repository(node, "create")["backup"]
    accounts = [tenant.ann, tenant.create("newer")]
    for account in accounts:
        deliver(node, account, message("only in a continuous backup"))
    next_pass(node)
    assert requested in repository(node, "browse", accounts[1]["address"], code="not-in-backup")["error"]
    # The continuous backups from before a restart stay.
    node.stop()
    start(node)
    for account in accounts:
        node.command("account", "delete", account["address"], "--confirm", account["username"], "--purge")
    next_pass(node)
    for account in accounts:
        assert repository(node, "browse", account["address"])["backup"].endswith("-continuous")
        restored = repository(node, "restore", "--account", account["address"])
        assert restored["backup"].endswith("-continuous") and len(folders(node, account)["INBOX"][1]) == 1


def test_a_pass_reads_only_what_has_changed(start, repository):
    node = start(config=frequent(repository))
    tenant, dice = Tenant(node), random.Random(1)
    ann, others = tenant.ann, [tenant.create(f"u{number}") for number in range(70)]
    for account in others:
        deliver(node, account, message("hello"))
    load(node, ann, 4000)
    node.stop()
    next_pass(start(node))
    whole = scanned(node)

    def cost(work):
        before = scanned(node)
        work()
        next_pass(node)
        return scanned(node) - before

    def is_idle():
        before = repository.objects("backups") | repository.objects("packs")
        return cost(lambda: None) == 0 and repository.objects("backups") | repository.objects("packs") == before

    wait_for(is_idle, "a pass that reads and writes nothing")
    assert 0 < cost(lambda: deliver(node, ann, message("one more"))) < whole / 4
    assert cost(lambda: repository(node, "create")) > whole / 2
    assert cost(lambda: repository(node, "create")) < whole / 20

    for number in range(6):
        first = dice.randrange(1, 3500)
        with mail.imap(node, ann) as client:
            client.create(f"Copy{number}")
            client.select("INBOX")
            assert client.uid("copy", f"{first}:{first + 300}", f"Copy{number}")[0] == "OK"
            client.uid("store", ",".join(map(str, dice.sample(range(1, 4000), 20))), "+flags", f"(Label{number})")
            assert number % 2 == 0 or client.delete(f"Copy{number - 1}")[0] == "OK"
        expunge(node, ann, "INBOX", f"{first}:{first + dice.randrange(200)}")
        gone = others.pop()["username"]
        node.command("account", "delete", gone, "--confirm", gone, "--purge")
        next_pass(node)
    node.command("cluster", "migrate", others[0]["username"])
    wanted = [folders(node, account) for account in (ann, others[0])]
    next_pass(node)
    requested = repository(node, "create")["backup"]
    node.kill()
    continuous = next(one["id"] for one in repository.offline("list") if one["continuous"])
    for backup in continuous, requested:
        restored = start(repository.rebuild(backup[-6:], "--backup", backup))
        assert [folders(restored, account) for account in (ann, others[0])] == wanted


def test_passes_go_on_beside_prunes_and_after_damage(start, repository):
    node = start(config=NO_HISTORY + frequent(repository))
    ann, returning = Tenant(node).ann, message("pruned, and then stored again", 100_000)
    def largest():
        return max((path for path in repository.objects("packs") if not path.suffix), key=lambda path: path.stat().st_size)
    def verify(**options):
        return repository(node, "verify", "--backup", "latest", **options)

    def trickle(count):
        for number in range(count):
            deliver(node, ann, message(number))
            next_pass(node)

    append(node, ann, "Large", returning)
    next_pass(node)
    expunge(node, ann, "Large", "1")
    trickle(17)
    assert len(repository.objects("packs")) > 34
    repository(node, "prune")
    assert len(repository.objects("packs")) < 8 and largest().stat().st_size < 70_000
    append(node, ann, "Large", returning)
    next_pass(node)
    verify()

    flip(largest())
    verify(code="damaged")
    next_pass(node)
    verify()

    with ThreadPoolExecutor() as pool:
        deliveries = pool.submit(trickle, 12)
        while not deliveries.done():
            repository(node, "prune")
            verify()
        deliveries.result()

    # The repository is unavailable for a while, and the node loses its cache.
    away = repository.path.with_name("away")
    (repository.path / "locks").rename(away)
    (repository.path / "locks").touch()
    shutil.rmtree(node.data / "backup", ignore_errors=True)
    deliver(node, ann, message("during the outage"))
    delivered = time.time()
    wait_for(lambda: "Not a directory" in node.whole_log(), "a failed pass")
    assert metrics(node)["estafette_backup_continuous_timestamp_seconds"] < delivered
    (repository.path / "locks").unlink()
    next_pass(node)
    wanted = folders(node, ann)
    node.kill()
    assert folders(start(repository.rebuild("restored")), ann) == wanted


def test_a_prune_keeps_what_a_pass_between_its_turns_needs_again(start, repository):
    node = start(config=NO_HISTORY + frequent(repository))
    ann, messages = Tenant(node).ann, [message(number, 100_000) for number in range(14)]
    node.stop()
    with with_failpoints(node, {"end_turn": "return", "between_turns": "sleep(300)"}, "prune"), ThreadPoolExecutor() as pool:
        for one in messages:
            append(node, ann, "Large", one)
            next_pass(node)
        expunge(node, ann, "Large", "1:*")
        for number in range(3):
            deliver(node, ann, message(number))
            next_pass(node)
        prune = pool.submit(repository, node, "prune")
        wait_for(lambda: list(repository.path.glob("locks/*.pruned")), "the first turn")
        append(node, ann, "Large", *messages[:7])
        next_pass(node)
        assert not prune.done()
        assert prune.result()["deleted_bytes"] > 7 * 75_000
        repository(node, "verify", "--backup", "latest")
        wanted = folders(node, ann)
    assert folders(start(repository.rebuild("restored")), ann) == wanted


def test_the_passes_of_a_new_installation_leave_the_repository_alone(start, repository):
    old = start(config=frequent(repository))
    deliver(old, Tenant(old).ann, message("one"))
    next_pass(old)
    old.stop()
    before, new = repository.objects("backups"), start(config=frequent(repository))
    wait_for(lambda: "backups of another cluster" in new.whole_log(), "the refusal")
    assert repository.objects("backups") == before


def test_the_queue_returns_held_until_an_operator_releases_it(start, repository):
    to = "far@elsewhere.test"
    relay = Relay({to: ["451 4.2.0 later"]})
    config = f'[relay]\nhost = "127.0.0.1:{relay.port}"\n[queue]\nmin_backoff = "1h"\n'
    node = start(config=config + frequent(repository))
    ann = Tenant(node).ann
    next_pass(node)
    with mail.submission(node, ann) as client:
        client.sendmail(ann["address"], [to], f"From: <{ann['address']}>\r\nSubject: queued\r\n\r\nonly in the queue\r\n")
    wait_for(lambda: not relay.answers[to], "the first attempt")
    next_pass(node)
    node.stop()
    restored = repository.rebuild("restored")
    restored.config_file.write_text(restored.config_file.read_text() + config)
    start(restored).command("queue", "retry", "--all", check=False)
    [entry] = console(restored, "GET", "/queue")["items"]
    assert entry["hold"]["reason"] == "restored from a backup" and to not in reached(relay)
    restored.command("queue", "release", "--held")
    wait_for(lambda: to in reached(relay), "the delivery")
    assert "only in the queue" in str(relay.messages)
    relay.close()


def test_passes_fail_until_every_unreadable_message_is_saved(start, repository):
    node, messages = start(), [message(number, 4000) for number in range(130)]
    ann = Tenant(node).ann
    append(node, ann, "INBOX", *messages)
    repository(node, "create")
    node.stop()
    shutil.rmtree(node.data)
    flip(max(repository.objects("packs"), key=lambda path: path.stat().st_size))
    program("backup", "restore", "--all", "--allow-missing", *repository.options, "--data", node.data)
    shutil.rmtree(repository.path)
    node.config_file.write_text(node.config_file.read_text() + frequent(repository))
    def failures():
        return metrics(node).get('estafette_job_consecutive_failures{name="backup-continuous"}', 0)
    start(node)
    wait_for(failures, "an incomplete pass")
    repository(node, "create", code="damaged")
    append(node, ann, "Again", *messages[:-1])
    before = failures()
    wait_for(lambda: failures() > before + 1, "another incomplete pass")
    assert metrics(node)["estafette_backup_continuous_timestamp_seconds"] == 0
    assert not console(node, "GET", "/backups").get("current_ms")
    append(node, ann, "Again", messages[-1])
    next_pass(node)
    wait_for(lambda: failures() == 0, "a complete pass")
    repository(node, "verify", "--backup", "latest")


def test_a_node_stops_cleanly_while_a_pass_waits_for_the_bucket(start, tmp_path):
    secret = tmp_path / "secret"
    secret.write_text("secret")
    with socket.create_server(("127.0.0.1", 0)) as silent:
        silent.settimeout(mail.WAIT_SECONDS_MAX)
        endpoint = f"http://127.0.0.1:{silent.getsockname()[1]}"
        bucket = f'time = ""\ns3_endpoint = "{endpoint}"\ns3_access_key_id = "access"\ns3_secret_key_file = "{secret}"'
        node = start(config=Repository(tmp_path, "s3://mail/site").settings(bucket, interval="200ms"))
        with silent.accept()[0]:
            node.stop()
