"""Tests that an erasure leaves no marker word in any file of any node, and that others keep their data."""

import base64
import contextlib
import re
import shlex
import time

import pytest

import mail
import store_files
import whole_account
from backups import Repository, append, contents, message, outcome
from clustered import CONFIG, deliver, equal, found, leader, text
from dav import Dav, card, event
from mail import wait_for
from nodes import Cluster, Node, free_port
from reference import ROOT
from tenants import Tenant, call, console, home
from test_failed_commands import failed, id_of, is_deferred, order, restart, running
from test_relay import Relay, queued, settings
from test_sign_in import Browser, login
from test_user_rules import rules

pytestmark = pytest.mark.tier("full", "any_driver", "slow")

PLACES = ("address former realname subject body attachment large folder contact event sieve browser queued "
          "correspondent forward rejected").split()
WORDS = [f"zq{place}" for place in PLACES]
DAY_MS = 24 * 3600 * 1000


def run(node, *arguments, code=None):
    return outcome(node.command(*map(str, arguments), "--json", check=False), code)


def erase(node, kind, name, *options, code=None):
    return run(node, "erase", kind, name, "--confirm", name, *options, code=code)


def delete(node, kind, name, *options):
    run(node, kind, "delete", name, "--confirm", name, *options)


def progress(node, erasure):
    return console(node, "GET", f"/erasures/{erasure['id']}")


def finish(node, erasure):
    wait_for(lambda: time.sleep(0.2) or progress(node, erasure)["finished_ms"], "the end of the erasure", 120)


def no_relay():
    return settings(free_port("127.0.0.1"))


def search(node, words):
    node.stop()
    hits = store_files.find(node.data, words)
    node.start()
    return hits


def filler():
    """A large message without the first letter of the marker words. Random base64 sometimes contains one."""
    return message("large", 4 << 20).translate(bytes.maketrans(b"zZ", b"00"))


def submit(node, account, to, subject):
    with mail.submission(node, account) as client:
        client.sendmail(account["address"], to, f"From: {account['address']}\r\nSubject: {subject}\r\n\r\n{subject}\r\n")


def open_ticket(node, account):
    """The domain's administrator gets a copy by mail."""
    body = {"subject": "zqticket", "category": "other", "text": "Help"}
    assert call(node, account, "POST", f"{home(account)}/tickets", body)[0] == 201


def marked_account(node, tenant):
    """Creates an account that has each of `WORDS` in another place. It shares one message with bob."""
    account = tenant.create("zqaddress", real_name="Zqrealname")
    path, address = home(account), account["address"]
    for verb in "add", "remove":
        run(node, "account", "address", verb, address, f"zqformer@{tenant.name}")
    console(node, "POST", "/aliases", {"address": f"team@{tenant.name}", "destinations": [address, tenant.bob["address"]]})
    deliver(node, {"address": f"team@{tenant.name}"}, text("zqshared"))
    attachment = base64.encodebytes(b"zqattachment " * 2000).replace(b"\n", b"\r\n")
    deliver(node, account, text("zqsubject", b"The word zqbody is compressed.\r\n" * 400),
            b"Content-Transfer-Encoding: base64\r\n" + text("file", attachment))
    append(node, account, "Zqfolder", message("spooled", 1 << 20) + b"zqlarge\r\n")
    dav = Dav(node, account)
    dav.put(dav.book + "c.vcf", card("c", "Zqcontact"))
    dav.put(dav.calendar + "e.ics", event("e", "SUMMARY:zqevent"))
    assert rules(node, account, "# zqsieve\nkeep;")[0] == 200
    Browser(node).do("POST", "/session", login(account), {"user-agent": "zqbrowser"})
    submit(node, account, ["zqcorrespondent@far.test"], "zqqueued")
    console(node, "PUT", f"{path}/forward", {"to": ["zqforward@far.test"], "keep_copy": True})
    deliver(node, account, text("forwarded"))
    with mail.smtp(node) as client:
        client.ehlo("far.test")
        client.mail("zqrejected@far.test")
        assert client.rcpt(f"zqformer@{tenant.name}")[0] == 550
    wait_for(lambda: run(node, "search-index", "status")["pending_accounts"] == 0, "the search index")
    return account


@pytest.fixture
def start(tmp_path):
    with contextlib.ExitStack() as stack:
        def started(config="", node=None):
            node = node or Node(tmp_path, shards=2, demo=False, config=config)
            stack.callback(node.stop)
            return node.start()

        yield started


@pytest.mark.parametrize("state", ["live", "deleted", "purged"])
def test_no_file_keeps_a_word_of_an_erased_account(start, state):
    node = start(no_relay())
    tenant = Tenant(node)
    account = marked_account(node, tenant)
    words = [*WORDS, account["username"], "zqshared"]
    submit(node, tenant.bob, ["other@far.test"], "from bob")
    assert set(search(node, words)) == set(words)
    run(node, "store", "compact")
    assert set(search(node, words)) == set(words), "the search decodes compacted files too"
    if state != "live":
        delete(node, "account", account["username"], *["--purge"] * (state == "purged"))
    assert erase(node, "account", account["address"])["finished_ms"]
    # A clean stop or a start must not be what removes the data.
    node.kill()
    hits = store_files.find(node.data, words)
    assert hits.pop("zqshared") and hits == {}
    node.command("check")
    node.start()
    assert found(node, tenant.bob) == [text("zqshared")]
    assert [entry["recipients"][0]["address"] for entry in queued(node)] == ["other@far.test"]
    assert len(run(node, "trace", "--account", tenant.bob["address"])["items"]) == 2
    audit = node.command("audit").stdout
    assert f"[erased] {tenant.bob['address']}" in audit and "account.erase" in audit


def test_a_customer_is_erased_with_its_deleted_and_purged_parts(start):
    node = start(no_relay())
    stranger, tenant = Tenant(node), Tenant(node)
    run(node, "customer", "change", tenant.name, "--rename", "Zqcustomer Ltd")
    open_ticket(node, marked_account(node, tenant))
    domains = ["zqsecond.test", "zqdeleted.test", "zqpurged.test"]
    for name in domains:
        run(node, "domain", "create", name, "--customer", "Zqcustomer Ltd", "--prefix", name[2:5])
        deliver(node, {"address": f"postmaster@{name}"}, text("hello"))
    delete(node, "domain", domains[1])
    delete(node, "domain", domains[2], "--purge")
    run(node, "domain", "rename", domains[0], "zqrenamed.test")
    with mail.lmtp(node) as client:
        client.sendmail("a@elsewhere.test", [tenant.ann["address"], stranger.ann["address"]], text("for both"))
        assert client.getreply()[0] == 250
    words = [*WORDS, *domains, "zqticket", "zqrenamed", "zqcustomer", "zqshared", tenant.name]
    assert set(search(node, words)) == set(words)
    erasure = erase(node, "customer", "Zqcustomer Ltd", "--no-wait")
    node.kill()
    finish(node.start(), erasure)
    assert search(node, words) == {}
    assert found(node, stranger.ann) == [text("for both")]
    assert stranger.ann["address"] in node.command("audit").stdout
    assert [one["name"] for one in run(node, "customer", "list")] == [stranger.name]


def test_no_declared_table_keeps_a_word_of_an_erased_customer(start):
    node = start(whole_account.CONFIG)
    tenant = Tenant(node)
    whole_account.fill(tenant, "zqmarker")
    words = ["zqmarker", tenant.name, tenant.ann["username"]]
    assert set(search(node, words)) == set(words)
    erase(node, "customer", tenant.name)
    assert search(node, words) == {}


@pytest.mark.tier("default", "any_driver")
def test_a_wrong_or_ambiguous_request_erases_nothing(start):
    node = start()
    tenant = Tenant(node)
    address, old = tenant.ann["address"], f"account-{id_of(node, tenant.ann)}"
    delete(node, "account", tenant.ann["username"], "--purge")
    successor = tenant.create("ann")
    deliver(node, successor, text("mine"))
    run(node, "erase", "account", address, code="invalid-argument")
    erase(node, "account", f"nobody@{tenant.name}", code="unknown-account")
    erase(node, "account", tenant.admin["username"], code="administrator-needed")
    assert f"{old} ({tenant.ann['username']}, purged)" in erase(node, "account", address, code="ambiguous-name")["error"]
    assert call(node, tenant.admin, "POST", "/erasures", {"account": address, "confirm": address})[0] == 403
    assert run(node, "erase", "list") == []
    erase(node, "account", address, "--id", old)
    assert found(node, successor) == [text("mine")] and run(node, "trace", "--account", address)["items"]
    audit = node.command("audit").stdout
    assert address in audit and tenant.ann["username"] not in audit


def test_the_other_recipients_of_a_queue_entry_get_their_mail(start):
    with contextlib.closing(Relay()) as relay:
        node = start(settings(relay.port))
        tenant, to = Tenant(node), ["zqforward@far.test", "other@far.test"]
        relay.answers.update({address: ["451 4.3.0 later"] * 1000 for address in to})
        console(node, "PUT", f"{home(tenant.ann)}/forward", {"to": to[:1], "keep_copy": False})
        submit(node, tenant.bob, [tenant.ann["address"], to[1]], "from bob")
        wait_for(lambda: [one["attempts"] > 0 for one in queued(node)] == [True], "an attempt")
        erase(node, "account", tenant.ann["address"])
        assert search(node, to[:1]) == {}
        relay.answers.clear()
        wait_for(lambda: not queued(node), "the delivery")
        assert [recipients for _, recipients, _ in relay.messages] == [to[1:]]


def propose_recovery(node, account, address):
    assert call(node, account, "PUT", f"{home(account)}/recovery-address", {"address": address})[0] == 200


def test_only_an_erasure_stops_the_notices_to_a_recovery_address(start):
    with contextlib.closing(Relay()) as relay:
        node = start(settings(relay.port))
        tenant, to = Tenant(node), ["zqrecovery@far.test", "held@far.test", "purged@far.test"]
        erased, words = tenant.create("zqaddress"), ["zqaddress", "zqrecovery", "zqsent"]
        propose_recovery(node, erased, "zqsent@far.test")
        wait_for(lambda: relay.messages and not queued(node), "the first notice")
        relay.answers.update({address: ["451 4.3.0 later"] * 1000 for address in to})
        for account, address in zip([erased, tenant.ann, tenant.bob], to):
            propose_recovery(node, account, address)
        run(node, "sender", "hold", tenant.ann["address"])
        delete(node, "account", tenant.bob["username"], "--purge")
        assert set(search(node, words)) == set(words)
        erase(node, "account", erased["address"])
        assert search(node, words) == {}
        relay.answers.clear()
        # A hold delays the mail that its account has requested for an unconfirmed address.
        run(node, "sender", "release", tenant.ann["address"])
        wait_for(lambda: not queued(node), "the other notices")
        assert sorted(recipients[0] for _, recipients, _ in relay.messages[1:]) == to[1:]


def test_backups_are_reported_and_bring_nothing_back(start, tmp_path):
    repository = tmp_path / "repository"
    node = start(no_relay() + f'[backup]\nrepository = "{repository}"\nencrypt = false\ntime = ""\ninterval = "0s"\n')
    tenant = Tenant(node)
    run(node, "backup", "create")
    account = marked_account(node, tenant)
    # Bob's mail keeps most of the pack in use.
    append(node, tenant.bob, "INBOX", filler())
    backup = run(node, "backup", "create")["backup"]
    run(node, "backup", "browse", account["address"])
    erasure = erase(node, "account", account["address"])
    assert [(one["id"], one["expires_ms"]) for one in erasure["backups"]] == [(backup, None)]
    assert search(node, WORDS) == {}

    for command in ["restore", "--account"], ["restore", "--into", tenant.bob["address"], "--account"], ["browse"]:
        refused = node.command("backup", *command, account["address"], check=False)
        assert refused.returncode == 1 and "erased" in refused.stdout + refused.stderr, command
    assert "erased" in node.command("backup", "restore", "--domain", tenant.name, "--with-purged").stdout
    run(node, "account", "show", account["address"], code="unknown-account")
    assert search(node, WORDS) == {}, "the scratch space of these jobs"

    (tmp_path / "new").mkdir()
    restored = Node(tmp_path / "new", demo=False)
    assert erasure["id"] in restored.command("backup", "restore", "--all", "--config", str(node.config_file)).stdout
    restored.command("check")
    run(start(node=restored), "account", "show", account["address"], code="unknown-account")
    finish(restored, erasure)
    assert search(restored, WORDS) == {} and contents(restored, tenant.bob) == contents(node, tenant.bob)

    def in_packs():
        packs = b"".join(store_files.zstd(path.read_bytes(), 64 << 20) for path in (repository / "packs").iterdir())
        return {word for word in WORDS if word.encode() in packs.lower()}

    run(node, "backup", "create")
    assert "zqbody" in in_packs() and run(node, "erase", "status", erasure["id"])["holds_data"]
    run(node, "backup", "prune", "--forget", backup)
    assert not in_packs() and not run(node, "erase", "status", erasure["id"])["holds_data"]
    run(node, "backup", "verify")


def test_the_commands_of_the_guide(start, tmp_path):
    node = start(Repository(tmp_path).settings('time = "02:00"\nkeep_daily = 3\nkeep_weekly = 0'))
    wait_for(lambda: [one for one in run(node, "backup", "list") if one["checked_ms"]], "the first nightly backup")
    console(node, "POST", "/domains", {"name": "example.org", "plan": "large"})
    number = console(node, "POST", "/accounts", {"address": "ann@example.org"})["account"]["id"]
    run(node, "backup", "create")
    guide = (ROOT / "docs/guides/erasure.md").read_text().replace("account-17", f"account-{number}")
    results = [run(node, *shlex.split(line)) for line in re.findall(r"^estafette (.*)", guide, re.M)]
    [backup] = results[0]["backups"]
    # A nightly backup later on the same day replaces this one. Otherwise the third one displaces it.
    nights = 0 if backup["time_ms"] % DAY_MS < DAY_MS // 12 else 3
    assert backup["expires_ms"] == (backup["time_ms"] // DAY_MS + nights) * DAY_MS + DAY_MS // 12
    assert [run(node, "erase", "status", one["id"])["holds_data"] for one in run(node, "erase", "list")] == [False] * 2


def test_failed_commands_are_discarded_unless_they_hold_mail_of_others(tmp_path):
    with running(Node(tmp_path, shards=1, demo=False)) as node:
        tenant = Tenant(node)
        carl = tenant.create("carl")
        restart(node, f"Deliver:{id_of(node, tenant.ann)}")
        assert is_deferred(node, tenant.ann, text("zqfailed")) and len(failed(node)) == 1
        erase(node, "account", tenant.ann["address"])
        assert failed(node) == [] and search(node, ["zqfailed"]) == {}

        restart(node, f"Deliver:{id_of(node, carl)}")
        with mail.lmtp(node) as client:
            client.sendmail("a@elsewhere.test", [tenant.bob["address"], carl["address"]], text("both"))
            assert client.getreply()[0] // 100 == 4
        [command] = failed(node)
        erasure = erase(node, "account", carl["address"], code="incomplete")
        assert command["id"] in erasure["problems"][0]
        order(node, "discard", command["id"], "--confirm", command["id"])
        finish(node, erasure)


def test_a_purge_and_a_compaction_leave_no_mail_and_no_held_entry(start):
    node = start(no_relay() + "[storage]\ngc_grace = '5s'\n")
    tenant, words = Tenant(node), ["zqsubject", "zq4711", "zqcontact"]
    append(node, tenant.bob, "INBOX", filler())
    deliver(node, tenant.ann, *(text(f"zqsubject {n}", b"Reference zq4711\r\n" * 30) for n in range(600)))
    dav = Dav(node, tenant.ann)
    dav.put(dav.book + "c.vcf", card("c", "Zqcontact"))
    submit(node, tenant.bob, ["other@far.test"], "held")
    run(node, "sender", "hold", tenant.bob["address"])
    assert set(search(node, words)) == set(words)
    delete(node, "account", tenant.ann["username"], "--purge")
    delete(node, "account", tenant.bob["username"])
    time.sleep(6)  # The grace period.
    run(node, "store", "compact")
    assert search(node, words) == {}
    assert len(queued(node)) == 1, "the deletion can still be undone"
    run(node, "deleted", "purge", "account", tenant.bob["username"], "--yes")
    wait_for(lambda: not queued(node), "the end of the held mail")


@pytest.mark.tier("full", "cluster")
def test_an_erasure_survives_its_leader_which_erases_when_it_returns(tmp_path):
    cluster = Cluster(tmp_path, nodes=3, shards=2, accounts=1, config=CONFIG + no_relay())
    try:
        tenant = Tenant(cluster.start())
        account = marked_account(cluster.nodes[0], tenant)
        equal(cluster)
        away = leader(cluster, "control")
        other = next(node for node in cluster.nodes if node is not away)
        erasure = erase(away, "account", account["address"], "--no-wait")
        away.kill()
        assert set(store_files.find(away.data, WORDS)) == set(WORDS)
        wait_for(lambda: other.command("erase", "list", check=False).returncode == 0, "a new leader")
        wait_for(lambda: time.sleep(0.2) or progress(other, erasure)["pending_nodes"] == [away.number], "two nodes", 120)
        # The node misses this erasure entirely.
        assert erase(other, "account", tenant.ann["address"], code="incomplete")["unreachable_nodes"] == [away.number]
        away.start()
        equal(cluster)
        for one in run(other, "erase", "list"):
            finish(other, one)
        assert found(away, tenant.bob) == [text("zqshared")]
    finally:
        cluster.stop()
    assert [store_files.find(node.data, [*WORDS, tenant.ann["address"]]) for node in cluster.nodes] == [{}] * 3


def test_a_restore_does_not_erase_an_account_that_had_left_the_customer(start, tmp_path):
    repository = Repository(tmp_path)
    node = start(repository.settings())
    left, whole, other = Tenant(node), Tenant(node), Tenant(node)
    deliver(node, left.ann, text("mine"))
    run(node, "backup", "create")
    run(node, "account", "move", left.ann["address"], f"anna@{other.name}")
    erasures = [erase(node, "customer", one.name, "--no-wait") for one in (left, whole)]
    for one in erasures:
        finish(node, one)
    (tmp_path / "new").mkdir()
    restored = Node(tmp_path / "new", demo=False)
    done = restored.command("backup", "restore", "--all", *repository.options, check=False)
    finish(start(node=restored), erasures[1])
    assert found(restored, left.ann) == [text("mine")]
    assert done.returncode == 1 and left.ann["username"] in done.stdout + done.stderr
    for account in left.bob, whole.ann:
        run(restored, "account", "show", account["address"], code="unknown-account")
