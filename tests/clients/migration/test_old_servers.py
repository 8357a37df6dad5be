"""The old server as one object: its settings, its domains, its login names, and what it survives."""

import contextlib
import imaplib
import itertools
import json
import os
import socket

import pytest

import clustered
import mail
from backups import Repository
from clustered import text
from conftest import needs
from mail import wait_for
from moving import DOMAIN, MOVE_SECONDS_MAX, config, subject
from nodes import PROGRAM, Cluster, Node
from old_provider import PROGRAMS, OldProvider
from old_server import MASTER, append
from tenants import call, console
from test_domain_states import SECRET, Moving, delete, phases, refused, start_error, username
from test_import_dovecot import create_domains
from test_migration_moves import JANE, Move
from test_scram import Client as ScramClient
from whole_account import cli, dump

pytestmark = pytest.mark.tier("full", "any_driver")

NUMBERS = itertools.count(1)
WITH_MASTER = ("--master", "m", "--password-stdin")


class Shared:
    """An old server that domains share."""

    def __init__(self, server, *options, input=None):
        self.server = server
        self.name = f"shared-{next(NUMBERS)}"
        self("create", *options, input=input)

    def __call__(self, command, *arguments, input=None):
        return cli(self.server, "old-server", command, self.name, *arguments, input=input)

    def refused(self, command, *arguments, input=None):
        return refused(self.server, "old-server", command, self.name, *arguments, input=input)

    def add(self, *domains, **options):
        """The code of each refusal, or None."""
        body = {"domains": [domain.name for domain in domains], **options}
        rows = console(self.server, "POST", f"/old-servers/{self.name}/domains", body)["items"]
        return [row["error"] and row["error"]["code"] for row in rows]

    def states(self):
        return {one["domain"]: one["state"] for one in self("domains")}


@pytest.fixture
def silent():
    """The options for an old server that never answers."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        yield ["--host", "127.0.0.1", "--imap-port", listener.getsockname()[1]]


def test_one_change_reaches_all_domains(server):
    first, second = Moving(server), Moving(server, "preparing")
    old = Shared(server, "--host", "old.test", *WITH_MASTER, input=SECRET)
    assert old.add(first, second, first) == [None] * 3
    assert old.states() == {first.name: "migrating", second.name: "preparing"}
    assert [(one["moved"], one["accounts"]) for one in old("domains")] == [(1, 3), (1, 3)]
    old.name = old("change", "--name", f"New-{old.name}", "--smtp-port", 26)["name"]
    for domain in (first, second):
        settings = domain("status")["server"]
        assert (settings["name"], settings["smtp_port"], settings["master"]) == (old.name, 26, "m")
    assert old("show")["domains"] == {"preparing": 1, "migrating": 1, "live": 0}
    assert old.name in server.command("old-server", "list").stdout

    assert first.refused("server", "--smtp-port", 27) == "old-server-shared"
    assert Shared(server, "--host", "other.test").add(first) == ["old-server-shared"]
    assert old.refused("remove-domain", first.name) == "domain-migrating"
    assert old.refused("delete") == "old-server-in-use"
    old("remove-domain", second.name)
    assert second("status")["server"] is None and old.refused("remove-domain", second.name) == "unknown-domain"
    audit = json.dumps(console(server, "GET", "/audit"))
    assert "old-server.create" in audit and "old-server.change" in audit and SECRET not in audit


def test_bad_input_is_refused(server):
    old = Shared(server, "--host", "old.test")
    assert old.refused("create", "--host", "other.test") == "name-taken"
    assert old.refused("change", "--name", "old.test") == "invalid-old-server-name"
    for bad in ("{domain}", "{local}{local}", "{local} {domain}", "{local}{user}"):
        assert old.refused("change", "--login-format", bad) == "invalid-login-format"
    assert old.refused("add-domain", "unknown.test") == "incomplete"
    assert refused(server, "old-server", "show", "none") == "unknown-old-server"


def test_the_master_user_ends_with_the_last_domain(server):
    first, second = Moving(server), Moving(server)
    old = Shared(server, "--host", "old.test", *WITH_MASTER, input=SECRET)
    old.add(first, second)
    assert first("finish", "--force")["server"] is None and old("show")["server"]["master"] == "m"
    assert first.asks("PATCH", "/migration/server", {"host": "own.test"}) == 200
    second("finish", "--force")
    assert old("show")["server"]["master"] is None and old.states() == {second.name: "live"}
    old("delete")
    assert old.refused("show") == "unknown-old-server"


@pytest.mark.parametrize("way", ["remove", "purge"])
def test_the_master_user_ends_when_the_last_domain_leaves(server, way):
    domains = [Moving(server, "preparing") for _ in range(2)]
    old = Shared(server, "--host", "old.test", *WITH_MASTER, input=SECRET)
    old.add(*domains)
    for domain in domains:
        assert old("show")["server"]["master"] == "m"
        if way == "remove":
            old("remove-domain", domain.name)
        else:
            delete(server, "domain", domain.name, "--purge")
    assert old("show")["server"]["master"] is None


def test_the_master_user_opens_no_mailbox_of_a_live_domain(server):
    """Such a domain has forgotten its old login names, and a collection may still be waiting for its place."""
    first, second = Moving(server), Moving(server)
    old = Shared(server, "--host", "old.test", "--split-delivery", "true", *WITH_MASTER, input=SECRET)
    old.add(first, second)
    assert first("finish", "--force")["server"]["master"] == "m"
    assert [cli(server, "migration", "show", one.ann)["has_password"] for one in (first, second)] == [False, True]


def test_a_password_does_not_fix_a_derived_name_for_a_later_master_user(server, silent):
    domain = Moving(server)
    Shared(server, *silent, "--login-format", "{local}").add(domain)
    body = {"accounts": [domain.ann], "password": SECRET, "force": True}
    for more, expected in [({}, "old-login-derived"), ({"login": "ann"}, None)]:
        (row,) = console(server, "POST", f"/domains/{domain.name}/migration/batches", body | more)["items"]
        assert (row["error"] and row["error"]["code"]) == expected
    cli(server, "migration", "cancel", domain.ann)


def test_scram_is_hidden_while_the_logins_of_a_preparing_domain_are_proxied(new_server):
    server = new_server(demo=False, shards=1, config="[login]\nscram = true\n")

    def is_offered():
        with ScramClient(server) as client:
            return "SCRAM" in client.offer

    domain, old = Moving(server, "preparing"), Shared(server, "--host", "old.test")
    # With three more, the preparing domains outnumber the servers and their members.
    for more in (0, 3):
        for _ in range(more):
            Moving(server, "preparing")
        wait_for(is_offered, "the offer of SCRAM")
        old.add(domain)
        wait_for(lambda: not is_offered(), "the end of the offer")
        old("remove-domain", domain.name)


def test_a_customer_neither_sees_nor_changes_a_shared_server(server, silent):
    domain = Moving(server)
    assert domain.asks("PATCH", "/migration/server", {"host": "own.test", "login_format": "victim-{local}@{domain}"}) == 200
    assert cli(server, "migration", "show", domain.ann)["login"] == f"victim-{domain.ann}"
    own = cli(server, "old-server", "show", domain.name)
    assert not own["shared"] and not own["server"]["by_operator"]
    assert refused(server, "old-server", "add-domain", domain.name, domain.name) == "old-server-not-shared"
    chosen = {"accounts": [domain.bob], "login": "victim", "password": SECRET, "force": True}
    assert call(server, domain.admin, "POST", f"/domains/{domain.name}/migration/batches", chosen)[0] == 200
    cli(server, "migration", "cancel", domain.bob)

    old = Shared(server, *silent, *WITH_MASTER, input=SECRET)
    assert old.add(domain) == ["old-passwords-stored"] and old.add(domain, forget_passwords=True) == [None]
    assert [cli(server, "migration", "show", one)["login"] for one in (domain.ann, domain.bob)] == [domain.ann, domain.bob]
    assert call(server, domain.admin, "GET", f"/domains/{domain.name}/migration")[1]["server"] is None
    for request in [("PATCH", "/migration/server", {"host": "own.test"}), ("DELETE", "/migration/server"), ("POST", "/migration/finish")]:
        assert domain.asks(*request) == 403, request


def test_no_stored_password_follows_a_shared_server_to_another_address(server, silent):
    kept, deleted = Moving(server), Moving(server)
    old = Shared(server, *silent)
    old.add(kept, deleted)
    kept("start", "--force", kept.ann, "--password-stdin", input=SECRET)
    assert old.refused("change", "--host", "127.0.0.2", "--forget-passwords") == "move-in-progress"
    cli(server, "migration", "cancel", kept.ann)
    old("change", "--forget-passwords")

    deleted("start", "--force", deleted.ann, "--password-stdin", input=SECRET)
    cli(server, "migration", "cancel", deleted.ann)
    name = username(server, deleted.ann)
    delete(server, "domain", deleted.name)
    assert old.refused("change", "--host", "127.0.0.2") == "old-passwords-stored"
    old("change", "--host", "127.0.0.2", "--forget-passwords", *WITH_MASTER, input=SECRET)
    cli(server, "deleted", "restore", "domain", deleted.name)
    assert "directory/OldPassword" not in dump(server, name) and deleted.name in old.states()
    assert old.refused("change", *silent) == "master-password-needed"


def test_a_domain_returns_to_its_server_but_takes_it_into_no_image(new_server, silent, tmp_path):
    server, other, repository = new_server(demo=False, shards=1), new_server(demo=False, shards=1), Repository(tmp_path)
    domain = Moving(server)
    old = Shared(server, *silent, *WITH_MASTER, input=SECRET)
    old.add(domain)
    settings = domain("status")["server"]
    repository(server, "create")

    image = [tmp_path / "image", "--key-file", repository.key]
    cli(server, "backup", "export", "--customer", domain.name, *image)
    done = other.command("backup", "import", *map(str, image), check=False)
    assert done.returncode == 1 and "old server is not here" in done.stdout, done
    assert cli(other, "old-server", "list") == []

    delete(server, "domain", domain.name, "--purge")
    assert old.states() == {}
    repository(server, "restore", "--domain", domain.name)
    assert domain("status")["server"] == settings | {"master": None} and old.states() == {domain.name: "migrating"}

    delete(server, "domain", domain.name, "--purge")
    old("delete")
    old("create", "--host", "namesake.test")
    done = server.command("backup", "restore", "--domain", domain.name, *repository.options, check=False)
    assert done.returncode == 1 and "old server is not here" in done.stdout, done
    assert domain("status")["server"] is None and old.states() == {}


def test_a_whole_restore_keeps_the_server_and_stops_its_waves(new_server, silent, tmp_path):
    server, repository = new_server(demo=False, shards=1), Repository(tmp_path)
    domain = Moving(server)
    old = Shared(server, *silent, *WITH_MASTER, input=SECRET)
    old.add(domain)
    old("move", "--force")
    before = old("show")
    assert before["waves"] == "moving"
    repository(server, "create")

    (tmp_path / "restored").mkdir()
    node = Node(tmp_path / "restored", demo=False)
    notes = {one["object"]: one["reason"] for one in repository.offline("restore", "--all", data=node.data)["left_out"]}
    assert "stopped" in notes[old.name]
    node.start()
    try:
        assert cli(node, "old-server", "show", old.name) == before | {"waves": "idle"}
        assert phases(node, domain.name) == {"admin": "moved", "ann": "unmoved", "bob": "unmoved"}
    finally:
        node.stop()


def inbox(server, account):
    with mail.imap(server, account) as client:
        count = int(client.select("INBOX")[1][0])
        return [subject(client.fetch(str(number), "(BODY.PEEK[])")[1][0][1]) for number in range(1, count + 1)]


@contextlib.contextmanager
def provider(new_server, addresses, *options, **names):
    """An old server on which each user has a message with its address, and a node with its domains in preparation."""
    with OldProvider(DOMAIN, dict.fromkeys(addresses, SECRET), **names) as old:
        for address in addresses:
            with mail.imap(old, old.account(address)) as client:
                append(client, "INBOX", text(address))
        new = new_server(accounts=1, shards=1, config=config(old))
        create_domains(new)
        shared = Shared(new, *old.options(), *options, "--master", MASTER[0], "--password-stdin", input=MASTER[1])
        for name in {address.partition("@")[2] for address in addresses}:
            cli(new, "domain", "create", name, "--plan", "any", "--state", "preparing")
        yield old, new, shared


@needs(*PROGRAMS)
def test_a_domain_that_is_left_preparing_shows_no_empty_mailbox(new_server):
    ann, unknown = "ann@left.test", "bob@left.test"
    with provider(new_server, [ann, unknown]) as (old, new, shared):
        console(new, "POST", "/accounts", {"address": ann, "password": SECRET})
        early = mail.imap(new, old.account(ann))
        shared("add-domain", "left.test")
        with pytest.raises((imaplib.IMAP4.abort, OSError)):
            wait_for(lambda: not early.noop(), "the end of the session in the empty mailbox")
        assert [inbox(new, old.account(address)) for address in (ann, unknown)] == [[ann], [unknown]]
        cli(new, "migration", "mark", ann)
        assert inbox(new, old.account(ann)) == []


@needs(*PROGRAMS)
def test_a_master_user_opens_no_name_that_was_only_derived(new_server):
    shop, ann, bob, stranger = "shop@a.test", "ann@a.test", "bob@a.test", "stranger@b.test"
    logins = {"shop": stranger, "shop_a.test": shop, "ann": ann, "bob": bob}
    with provider(new_server, [shop, ann, bob, stranger], "--login-format", "{local}", logins=logins) as (old, new, shared):
        for address in (shop, ann, bob):
            console(new, "POST", "/accounts", {"address": address})
        shared("add-domain", "a.test")
        cli(new, "domain", "change", "a.test", "--state", "migrating")
        assert {start_error(new, "a.test", address) for address in (shop, ann, bob)} == {"old-login-derived"}

        assert inbox(new, old.account(ann)) == [ann]
        cli(new, "migration", "start", "a.test", ann, "--force", "--wait")
        cli(new, "migration", "start", "a.test", bob, "--login", "bob", "--force", "--wait")
        shared("change", "--login-format", "{local}_{domain}")
        cli(new, "migration", "start", "a.test", shop, "--force", "--wait")
        assert [inbox(new, old.account(address)) for address in (shop, ann, bob)] == [[shop], [ann], [bob]]


@needs(*PROGRAMS)
def test_a_running_move_survives_the_upgrade_and_joins_a_shared_server(tmp_path):
    """Version 0.1.0 begins the move if ESTAFETTE_PREVIOUS_PROGRAM names it, and otherwise its format does."""
    previous = os.environ.get("ESTAFETTE_PREVIOUS_PROGRAM", PROGRAM)
    with OldProvider(DOMAIN, {JANE: "the old secret"}) as old, contextlib.ExitStack() as stack:
        move = Move(old)
        stack.callback(move.relay.close)
        stack.callback(move.release)
        node = Node(tmp_path, accounts=1, shards=1, config=config(old) + "[cluster]\nmax_format = 3\n")
        stack.callback(node.stop)
        node.program = previous
        move.migrate(node.start())
        options = [*(one for one in old.options() if "imap" not in one), "--imap-port", move.relay.port]
        cli(node, "domain", "create", "other.test", "--plan", "any", "--state", "migrating")
        cli(node, "migration", "server", "other.test", *options, "--smtp-host", "mx.test")
        move.held = "copying"
        cli(node, "migration", "start", DOMAIN, JANE, *["--force"] * (previous == PROGRAM))
        assert move.stalled.wait(MOVE_SECONDS_MAX)

        # Until the new format is active, the node can return to the previous program.
        node.stop()
        node.program = PROGRAM
        node.start()
        assert [one["name"] for one in cli(node, "old-server", "list")] == [DOMAIN, "other.test"]
        assert refused(node, "old-server", "create", "old", *options) == "format-not-active"
        assert refused(node, "old-server", "change", DOMAIN, "--login-format", "{local}") == "format-not-active"
        cli(node, "old-server", "change", DOMAIN, "--exclude", "Trash")
        node.stop()
        node.program = previous
        node.start()
        assert cli(node, "migration", "status", DOMAIN)["server"]["folders"]["exclude"] == ["Trash"]

        node.stop()
        node.config_file.write_text(node.config_file.read_text().replace("max_format = 3", "max_format = 0"))
        node.program = PROGRAM
        node.start()
        shared = Shared(node, *options, "--exclude", "Trash")
        assert shared.add(same_host=True) == [None, "old-server-differs"]
        assert phases(node, DOMAIN)["jane"] in ("queued", "copying")
        assert [one["name"] for one in cli(node, "old-server", "list")] == ["other.test", shared.name]
        move.release()
        move.reach("moved")
        move.send(old, "late")
        assert cli(node, "migration", "finish", DOMAIN)["state"] == "live"
        move.expect(node, "one", "two", "late")


@needs(*PROGRAMS)
@pytest.mark.tier("full", "cluster")
def test_three_nodes_are_upgraded_while_an_account_moves(tmp_path):
    """The older program is ESTAFETTE_PREVIOUS_PROGRAM, or else this one in the format of version 0.1.0."""
    previous = os.environ.get("ESTAFETTE_PREVIOUS_PROGRAM", PROGRAM)
    with OldProvider(DOMAIN, {JANE: "the old secret"}) as old, contextlib.ExitStack() as stack:
        move = Move(old)
        stack.callback(move.relay.close)
        stack.callback(move.release)
        cluster = Cluster(tmp_path, nodes=3, accounts=1, shards=1, config=config(old))
        stack.callback(cluster.stop)
        for node in cluster.nodes:
            node.program = previous
            clustered.configure(node, "max_format = 3")
        move.migrate(cluster.start())
        move.held = "copying"
        cli(cluster, "migration", "start", DOMAIN, JANE, *["--force"] * (previous == PROGRAM))
        assert move.stalled.wait(MOVE_SECONDS_MAX)

        def upgrade(node):
            node.stop()
            node.program = PROGRAM
            clustered.configure(node, "max_format = 0")
            node.start()
            cluster.settle()

        # The account is switched while the cluster has both programs.
        mover = clustered.leader(cluster, clustered.group_of(cluster, move.account))
        second, last = (node for node in cluster.nodes if node is not mover)
        upgrade(second)
        upgrade(mover)
        move.send(last, "three")
        move.expect(old, "one", "two", "three")
        move.release()
        move.reach("moved")
        move.send(old, "late")
        move.expect(last, "one", "two", "three", "late")
        clustered.equal(cluster)

        upgrade(last)
        wait_for(lambda: cluster.status()["format"] > 3, "the new format")
        options = [*(one for one in old.options() if "imap" not in one), "--imap-port", move.relay.port]
        shared = Shared(cluster, *options)
        assert shared.add(same_host=True) == [None]
        move.send(old, "last")
        assert shared("finish")["domains"]["live"] == 1
        move.expect(cluster, "one", "two", "three", "late", "last")
        clustered.equal(cluster)
