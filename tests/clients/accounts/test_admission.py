"""Tests that a customer who uses up its share of a pool leaves the rest to the others."""

import contextlib
import http.client
import json
import os
import socket
from concurrent.futures import ThreadPoolExecutor

import dkim
import pytest

import api
import mail
from backups import Repository
from dav import Dav
from failpoints import with_failpoints
from jmap import USING, WEBMAIL, Jmap, basic
from nodes import Node
from tenants import Tenant, call, console, home
from test_filter_senders import TEMPLATE, key, names, settings  # noqa: F401 (fixtures)

pytestmark = pytest.mark.tier("default", "any_driver")

MIB = 2**20
TEXT = b"Subject: small\r\n\r\nText\r\n"


@pytest.fixture(scope="module")
def node(tmp_path_factory, names):  # noqa: F811
    """Shares and rate limits are those of one node."""
    folder = tmp_path_factory.mktemp("admission")
    config = settings(names, "uribl = []") + '[egress]\nallow_networks = ["127.0.0.1/32"]\n'
    made = Node(folder, accounts=1, shards=1, config=config).start()
    yield made
    made.stop()


@pytest.fixture
def greedy(node):
    return Tenant(node)


@pytest.fixture(scope="module")
def other(node):
    return Tenant(node).ann


@pytest.fixture
def held():
    with contextlib.ExitStack() as stack:
        yield stack


@pytest.fixture
def silent(held):
    """A host that takes connections and never answers."""
    host = held.enter_context(socket.create_server(("127.0.0.1", 0)))
    host.settimeout(30)
    return host


def metric(node, name, pool):
    return api.metrics(node).get(f'estafette_admission_{name}{{pool="{pool}"}}', 0)


def accounts(tenant, count):
    return [tenant.create(f"user{number}", quota=100 * MIB) for number in range(count)]


def begin(node, held, account, method, path, body=None, source="127.0.0.1", **headers):
    """Sends a request, and leaves its connection open."""
    connection = http.client.HTTPConnection(*node.address("http"), timeout=60, source_address=(source, 0))
    held.callback(connection.close)
    connection.request(method, path, body, basic(account) | {name.replace("_", "-"): value for name, value in headers.items()})
    return connection


def begin_import(node, held, account, body, **headers):
    path = f"/api/v1{home(account)}/messages?mailbox=INBOX&id={os.urandom(16).hex()}"
    return begin(node, held, account, "POST", path, body, content_type="message/rfc822", **headers)


def webmail(node, account):
    client = Jmap(node, account)
    client.using = [*USING, WEBMAIL]
    return client


def subscribe(node, account, key, host):  # noqa: F811
    """Delivers a signed newsletter. Returns the account's client and the ID of the email."""
    text = (f"List-Unsubscribe: <https://127.0.0.1:{host.getsockname()[1]}/leave>\r\nList-Unsubscribe-Post: List-Unsubscribe=One-Click\r\n"
            + TEMPLATE.format(domain="good.test", subject="News", number=account["username"], text="Hello there")).encode()
    fields = [b"from", b"to", b"subject", b"date", b"message-id", b"list-unsubscribe", b"list-unsubscribe-post"]
    with mail.smtp(node) as smtp:
        smtp.ehlo("mail.good.test")
        smtp.sendmail("a@good.test", [account["address"]], dkim.sign(text, b"key", b"good.test", key[0], include_headers=fields) + text)
    client = webmail(node, account)
    return client, mail.wait_for(lambda: client("Email/query")["ids"], "the newsletter")[0]


def test_a_silent_list_holds_no_worker(node, greedy, other, key, silent, held):  # noqa: F811
    waiting = []
    for account, client, email in [(one, *subscribe(node, one, key, silent)) for one in accounts(greedy, 4)] * 8:
        calls = [["Email/unsubscribe", {"accountId": client.id, "emailId": email}, "0"], ["Core/echo", {}, "1"]]
        body = json.dumps({"using": client.using, "methodCalls": calls})
        waiting.append(begin(node, held, account, "POST", "/jmap/api", body, content_type="application/json"))
    with contextlib.ExitStack() as accepted:
        for _ in waiting:
            accepted.enter_context(silent.accept()[0])
        assert metric(node, "used_ratio", "jmap") == 0 < metric(node, "used_ratio", "jmap-requests")
        assert Jmap(node, other)("Mailbox/get")["list"] and Jmap(node, greedy.ann)("Mailbox/get")["list"]
    for connection in waiting:
        failed, echo = json.load(connection.getresponse())["methodResponses"]
        assert (failed[1]["type"], echo[0]) == ("unsubscribeFailed", "Core/echo")


def test_only_the_servers_own_dkim_result_allows_one_click(node, greedy, key, silent):  # noqa: F811
    ann, genuine = subscribe(node, greedy.ann, key, silent)
    silent.close()
    assert ann.error("Email/unsubscribe", emailId=genuine) == "unsubscribeFailed"
    text = ann.download(ann.get("Email", genuine, "blobId")["blobId"]).read()
    for account, copy in [(greedy.ann, text.replace(b"/leave", b"/other")), (greedy.bob, text)]:
        with mail.imap(node, account) as imap:
            assert imap.append("Drafts", None, None, copy)[0] == "OK"
        client = webmail(node, account)
        (email,) = client("Email/query", filter={"inMailbox": client.mailbox("drafts")})["ids"]
        assert client.error("Email/unsubscribe", emailId=email) == "notOneClick"


def test_a_jmap_request_beyond_the_share_names_a_limit(node, greedy, held):
    """By that name the webmail knows that nothing ran."""
    def post(account, body, **headers):
        return begin(node, held, account, "POST", "/jmap/api", body, content_type="application/json", **headers)

    for account in [greedy.ann, greedy.bob] * 6:
        post(account, bytes(8 * MIB), content_length=8 * MIB + 1)
    mail.wait_for(lambda: metric(node, "used_ratio", "jmap-bodies") == 96 / 256, "the bodies")
    response = post(greedy.ann, b"{}").getresponse()
    assert (response.status, json.load(response)["limit"]) == (503, "maxConcurrentRequests")


def test_an_announced_import_takes_no_memory(node, greedy, other, held):
    for _ in range(12):
        connection = begin_import(node, held, greedy.ann, None, content_length=50 * MIB, expect="100-continue")
        assert connection.sock.recv(100).startswith(b"HTTP/1.1 100")
    assert metric(node, "used_ratio", "import-bodies") == 0
    assert begin_import(node, held, other, TEXT).getresponse().status == 200


@pytest.mark.tier("full", "any_driver")
def test_arrived_imports_fill_only_their_customers_share(node, greedy, other, held, tmp_path):
    for _ in range(4):
        begin_import(node, held, greedy.ann, bytes(48 * MIB), content_length=50 * MIB)
    mail.wait_for(lambda: metric(node, "used_ratio", "import-bodies") == 192 / 512, "the bodies")
    assert [begin_import(node, held, one, TEXT).getresponse().status for one in (greedy.bob, other)] == [503, 200]
    (tmp_path / "mbox").write_bytes(b"From a@example.net Fri Dec 18 10:00:00 2026\n" + TEXT + (b"x" * 998 + b"\r\n") * 4000)
    refused = metric(node, "refused_total", "import-bodies")
    with ThreadPoolExecutor(1) as thread, held:
        command = thread.submit(node.command, "import", "mbox", str(tmp_path / "mbox"), "--account", greedy.bob["address"], "--json")
        mail.wait_for(lambda: metric(node, "refused_total", "import-bodies") > refused + 1, "a second attempt of the command")
    assert json.loads(command.result().stdout)["imported"] == 1
    mail.wait_for(lambda: metric(node, "used_ratio", "import-bodies") == 0, "the return of the memory")


def test_a_batch_is_committed_in_small_entries_but_meets_the_quota_as_a_whole(node, greedy, other, held):
    def send(count):
        body = b"".join(b'{"id": "%032x", "flags": [], "size": 1000}\n%s' % (number, TEXT.ljust(1000)) for number in range(count))
        path = f"/api/v1{home(account)}/messages/batch?mailbox=INBOX"
        return json.load(begin(node, held, account, "POST", path, body, content_type="application/x-estafette-messages").getresponse())

    def proposals():
        return sum(value for name, value in api.metrics(node).items() if name.startswith("estafette_raft_proposals_total"))

    account = greedy.create("small", quota=30_000)
    assert "quota" in str(send(31))
    for count, known in [(20, 0), (30, 20)]:
        before = proposals()
        assert [(item["uid"], item["duplicate"]) for item in send(count)["items"]] == [(n + 1, n < known) for n in range(count)]
        assert proposals() - before >= count / 8


def test_imap_imports_wait_for_their_customers_turn(node, greedy, other, silent):
    def states():
        return {job["username"]: job["state"] for job in console(node, "GET", "/imap-imports")["items"]}

    for account in [*accounts(greedy, 4), other]:
        job = {"host": "127.0.0.1", "port": silent.getsockname()[1], "account": account["address"], "password": "secret"}
        assert not console(node, "POST", "/imap-imports", job)["items"][0].get("error")
    mail.wait_for(lambda: sorted(states().values()) == ["running"] * 4 + ["waiting"], "four running jobs")
    shown = states()
    assert shown.pop(other["username"]) == "running"
    running, *_, waiting = sorted(shown, key=shown.get)
    for paused, state in [(True, "paused"), (False, "waiting")]:
        assert console(node, "PATCH", f"/accounts/{waiting}/imap-import", {"paused": paused})["state"] == state
    console(node, "DELETE", f"/accounts/{running}/imap-import")
    mail.wait_for(lambda: states()[waiting] == "running", "the turn of the waiting job")
    for name in states():
        console(node, "DELETE", f"/accounts/{name}/imap-import")
    mail.wait_for(lambda: metric(node, "used_ratio", "imap-imports") == 0, "the return of the places")


@pytest.mark.tier("full", "any_driver")
def test_an_imap_import_makes_way_for_a_customer_without_a_place(tmp_path, silent):
    def start(account):
        job = {"host": "127.0.0.1", "port": silent.getsockname()[1], "account": account["address"], "password": "secret"}
        console(node, "POST", "/imap-imports", job)

    def states():
        return {job["username"]: job["state"] for job in console(node, "GET", "/imap-imports")["items"]}

    with with_failpoints(Node(tmp_path, accounts=1, shards=1), {"short-turn": "return"}, prefix="imap-import") as node:
        for account in [one for count in (3, 3, 2) for one in accounts(Tenant(node), count)]:
            start(account)
        mail.wait_for(lambda: list(states().values()) == ["running"] * 8, "a full pool")
        start(late := Tenant(node).ann)
        mail.wait_for(lambda: states()[late["username"]] == "running", "the turn of the fourth customer")
        mail.wait_for(lambda: "waiting" in states().values(), "the state of the job that has made way")
        console(node, "DELETE", f"{home(late)}/imap-import")
        mail.wait_for(lambda: list(states().values()) == ["running"] * 8, "the return of that job")


@pytest.mark.tier("full", "any_driver")
def test_dav_requests_wait_within_their_customers_share(node, greedy, other, held):
    for account in accounts(greedy, 33) * 4:
        begin(node, held, account, "PROPFIND", "/dav/", content_type="application/xml", content_length=9)
    mail.wait_for(lambda: metric(node, "waiting", "dav-requests") == 4, "the requests beyond the share")
    assert metric(node, "used_ratio", "dav") == 0
    assert Dav(node, other)("PROPFIND", "/dav/", depth="0").status == 207


@pytest.mark.tier("full", "any_driver")
def test_slow_readers_of_one_customer_leave_exports_to_the_others(node, greedy, other, held):
    def export(account):
        return held.enter_context(begin(node, held, account, "GET", f"/api/v1{home(account)}/messages/export").getresponse()).status

    slow = accounts(greedy, 2)
    for account in slow:
        assert begin_import(node, held, account, TEXT + (b"x" * 998 + b"\r\n") * 24_000).getresponse().status == 200
    assert [export(account) for account in [*slow, *slow, greedy.ann, other]] == [200] * 4 + [503, 200]
    mail.wait_for(lambda: metric(node, "used_ratio", "exports-cpu") == 0, "the end of the turns")
    held.close()
    mail.wait_for(lambda: metric(node, "used_ratio", "exports") == 0, "the end of the abandoned exports")


@pytest.mark.tier("full", "any_driver")
def test_restores_of_one_customer_leave_the_queue_to_the_others(tmp_path, held):
    def restore(account):
        return call(node, account, "POST", f"{home(account)}/storage/backups/restore", {})

    def state(account, job):
        return call(node, account, "GET", f"{home(account)}/storage/backups/jobs/{job['id']}")[1]["state"]

    node = Node(tmp_path, accounts=1, shards=1, config=Repository(tmp_path).settings()).start()
    held.callback(node.stop)
    owners = [*accounts(Tenant(node), 8), Tenant(node).ann]
    for account in owners:
        assert begin_import(node, held, account, TEXT).getresponse().status == 200
    node.command("backup", "create")
    # The restores queue up behind a job of the operator, which waits for its key.
    os.mkfifo(tmp_path / "pipe")
    console(node, "POST", "/backups/verify", {"location": {"repository": str(tmp_path), "key_file": str(tmp_path / "pipe")}})
    mail.wait_for(lambda: metric(node, "used_ratio", "backup-jobs") == 1, "the operator's job")
    with open(tmp_path / "pipe", "wb"):
        answers = [restore(account) for account in owners]
    assert [status for status, _ in answers] == [200] * 4 + [429] * 4 + [200]
    for account, (status, job) in zip(owners, answers):
        mail.wait_for(lambda: status != 200 or state(account, job) == "done", "the end of the restore")


@pytest.mark.tier("full", "any_driver")
def test_guesses_from_many_addresses_delay_neither_other_customers_nor_familiar_clients(tmp_path, held):
    login = "[login]\nargon2_memory = '19MiB'\nargon2_passes = 8\nmax_concurrent_hashes = 2\ncache_ttl = '0s'\n"
    node = Node(tmp_path, accounts=1, shards=1, config=login).start()
    held.callback(node.kill)
    tenant = Tenant(node)
    assert call(node, tenant.ann, "GET", "/me")[0] == 200
    logins = [tenant.ann["address"], f"nobody@{tenant.name}", tenant.ann["username"], tenant.ann["username"][:-3] + "999"]
    for number, name in enumerate(logins * 50):
        begin(node, held, {"address": name, "password": "wrong"}, "GET", "/api/v1/me", source=f"127.0.1.{number + 1}")
    mail.wait_for(lambda: metric(node, "waiting", "unfamiliar-logins") > 100, "the guesses")
    assert metric(node, "used_ratio", "hashes") == 0.5, "known and unknown names use one share"
    assert [call(node, account, "GET", "/me")[0] for account in (node.accounts[0], tenant.ann)] == [200, 200]
    assert metric(node, "waiting", "unfamiliar-logins") > 0


def test_uploads_are_bounded_by_the_quota(node, greedy):
    client = Jmap(node, greedy.create("small", quota=10_000))
    for body in (bytes(10_001), iter([bytes(10_001)])):
        assert client.json("POST", f"/jmap/upload/{client.id}", body)[0] == 413
    blobs = [client.upload(os.urandom(4000)) for _ in range(3)]
    assert [client.download(blob).status for blob in blobs] == [404, 200, 200]


@pytest.mark.tier("full", "any_driver")
def test_tickets_have_a_rate_limit_that_spares_answers(node, greedy):
    body = {"subject": "Help", "category": "other", "text": "Please"}
    for _ in range(60):
        status, ticket = call(node, greedy.ann, "POST", f"{home(greedy.ann)}/tickets", body)
        if status != 201:
            break
        path = f"/tickets/{ticket['number']}/comments"
        for comment in ({"text": "Solved"}, {"action": "close"}):
            assert call(node, greedy.admin, "POST", path, comment)[0] == 200
    assert status == 429 and "too-many-changes" in str(ticket)
    assert call(node, greedy.bob, "POST", f"{home(greedy.bob)}/tickets", body)[0] == 201


@pytest.mark.tier("full", "any_driver", "slow")
def test_directory_changes_have_a_rate_limit_that_only_slows_staff_and_preferences(node, greedy):
    def rename(author, number):
        return call(node, author, "PATCH", home(greedy.ann), {"real_name": f"Ann {number}"})[0]

    statuses = [rename(greedy.ann, number) for number in range(250)]
    assert set(statuses[:200]) == {200} and 429 in statuses
    client = webmail(node, greedy.ann)
    assert not any(client.update("MailSettings", "singleton", {"undoSeconds": seconds}) for seconds in (5, 10) * 550)
    assert 0 < metric(node, "refused_total", "paced-changes") <= 100
    assert {rename(greedy.admin, number) for number in range(250)} == {200}
