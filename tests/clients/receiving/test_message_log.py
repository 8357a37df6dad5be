"""Tests the message log: every path of a message is found under the queue ID of its 250 reply."""

import json
import re
import smtplib
import time

import pytest

import mail
from api import local, metrics
from clustered import equal, group_of, leader
from nodes import Cluster, Server
from tenants import Tenant, call, console
from test_filter import CONFIG, await_directory
from test_filter_policies import SPAM
from test_relay import Relay, settings

pytestmark = pytest.mark.tier("default", "three_nodes", "any_driver")

OUTSIDER = "a@elsewhere.test"


@pytest.fixture(scope="module")
def relay():
    return Relay()


@pytest.fixture(scope="module")
def server(tmp_path_factory, relay):
    made = Server(tmp_path_factory.mktemp("log"), accounts=1, shards=2, config=settings(relay.port) + CONFIG).start()
    yield made
    made.stop()


@pytest.fixture
def ours(server):
    tenant = Tenant(server)
    await_directory(server)
    return tenant


def send(client, sender, recipients, subject="hello", text="The meeting is at ten.", author=None):
    """Returns the queue ID of the 250 reply. Recipients may be rejected."""
    with client:
        client.ehlo_or_helo_if_needed()
        client.mail(sender)
        for recipient in recipients:
            client.rcpt(recipient)
        header = f"From: <{author or sender}>\r\nSubject: {subject}\r\nMessage-ID: <{time.time_ns()}@Log.test>\r\n"
        code, reply = client.data(f"{header}\r\n{text}\r\n")
    if code != 250:
        raise smtplib.SMTPDataError(code, reply)
    return re.fullmatch(r"2\.0\.0 Ok: queued as ([0-9a-f]{32})", reply.decode())[1]


def submit(server, account, recipients, *arguments, **options):
    return send(mail.submission(server, account), account["address"], recipients, *arguments, **options)


def search(server, query, caller=None):
    if caller is None:
        return console(server, "GET", f"/traces?{query}")["items"]
    status, page = call(server, caller, "GET", f"/traces?{query}")
    assert status == 200, page
    return page["items"]


def settled(server, queue_id, *statuses, caller=None):
    """Waits until the recipients of a message have these statuses, and returns its trace."""
    seen = []

    def look():
        seen[:] = search(server, f"search={queue_id}", caller)
        return seen and tuple(one["status"] for one in seen[0]["recipients"]) == statuses

    try:
        mail.wait_for(look, f"the statuses {statuses}")
    except BaseException as error:
        error.add_note(json.dumps(seen, indent=1))
        raise
    return seen[0]


def steps(recipient):
    return [(event["status"], event["copy_to"]) for event in recipient["events"]]


def sieve(server, account, script):
    path = f"/api/v1/accounts/{account['username']}/sieve"
    assert local(server, "PUT", path, script.encode(), {"content-type": "application/sieve"})[0] == 200
    await_directory(server)


def test_a_submission_is_followed_to_its_end(server, relay, ours):
    relay.answers.update({"slow@far.test": ["451 4.3.0 later"], "gone@far.test": ["550 5.1.1 nobody here"]})
    recipients = ["slow@far.test", "gone@far.test", ours.bob["address"], f"nobody@{ours.name}"]
    queue_id = submit(server, ours.ann, recipients, "=?utf-8?q?d=C3=A9part?=")
    settled(server, queue_id, "sent", "bounced", "delivered", "rejected")
    mail.wait_for(lambda: "failure DSN sent" in server.command("trace", queue_id).stdout, "the DSN")
    (trace,) = search(server, f"search={queue_id}")
    assert (trace["origin"], trace["submitter"], trace["subject"]) == ("submission", ours.ann["username"], "départ")
    slow, gone, _, nobody = trace["recipients"]
    assert [(event["status"], event["attempt"]) for event in slow["events"]] == [("queued", None), ("deferred", 1), ("sent", 2)]
    assert slow["events"][1]["reply"] == "451 4.3.0 later" and slow["events"][1]["next_attempt_ms"]
    assert slow["events"][2]["remote_host"] == "127.0.0.1" and slow["events"][2]["reply"].startswith("250 ")
    assert gone["events"][1]["class"] == "recipient" and "User unknown" in nobody["events"][0]["reply"]
    dsn = settled(server, gone["events"][2]["dsn"], "delivered", caller=ours.ann)
    assert (dsn["origin"], dsn["cause"], dsn["sender"]) == ("generated", queue_id, "")
    assert "bounced (recipient): 127.0.0.1 said: 550 5.1.1 nobody here" in server.command("trace", queue_id).stdout
    (relayed,) = [text for _, to, text in relay.messages if to == ["slow@far.test"]]
    assert re.search(rf"\sid {queue_id}\b", relayed.decode())
    lines = [line for line in server.log().splitlines() if re.search(f"gone@far|(nobody@|DSN sent.*){ours.name}", line)]
    assert len(lines) >= 4 and all(queue_id in line for line in lines), lines

    rows = json.loads(server.command("stats", "--domain", ours.name, "--by", "address", "--json").stdout)["items"]
    counts = {row["name"].split("@")[0]: (row["received"], row["sent"], row["rejected"], row["bounced"]) for row in rows}
    assert counts == {"*": (0, 0, 1, 0), "ann": (1, 3, 0, 1), "bob": (1, 0, 0, 0)}
    assert (rows[1]["sent_bytes"], rows[2]["received_bytes"]) == (3 * trace["size"], trace["size"])


def test_holds_and_removals_in_the_queue_are_logged(server, relay, ours):
    relay.answers["stuck@far.test"] = ["451 4.3.0 later"] * 1000
    queue_id = submit(server, ours.ann, ["stuck@far.test"])
    settled(server, queue_id, "deferred")
    assert queue_id in server.command("queue", "list", "--json").stdout
    for verb, status in (("hold", "held"), ("release", "deferred"), ("delete", "cancelled")):
        server.command("queue", verb, queue_id)
        trace = settled(server, queue_id, status)
    assert "released from the hold" in str(trace)


def test_rules_and_forwards_are_logged(server, ours):
    carol, dave = ours.create("carol"), ours.create("dave")
    console(server, "PUT", f"/accounts/{carol['username']}/forward", {"to": ["carol@far.test"], "keep_copy": False})
    console(server, "PUT", f"/accounts/{dave['username']}/auto-replies/away", {"text": "I am away."})
    sieve(server, ours.ann, 'require "fileinto"; fileinto "Work";')
    sieve(server, ours.bob, "discard;")
    queue_id = send(mail.smtp(server), OUTSIDER, [one["address"] for one in (ours.ann, ours.bob, carol)])
    ann, _, _ = settled(server, queue_id, "delivered", "discarded", "forwarded")["recipients"]
    assert ann["disposition"] == "filed into Work by the account's Sieve script" and ann["verdict"]["class"] == "ham"
    (trace,) = mail.wait_for(lambda: search(server, "recipient=carol@far.test&status=sent"), "the forward")
    assert steps(trace["recipients"][2]) == [("forwarded", None), ("queued", "carol@far.test"), ("sent", "carol@far.test")]
    # Nothing but the log remains of this one.
    queue_id = send(mail.lmtp(server), OUTSIDER, [ours.bob["address"]])
    trace = settled(server, queue_id, "discarded")
    assert (trace["origin"], trace["recipients"][0]["verdict"]) == ("lmtp", None)
    queue_id = send(mail.lmtp(server), OUTSIDER, [dave["address"]], f"hello\r\nTo: <{dave['address']}>")
    (reply,) = mail.wait_for(lambda: search(server, "status=sent", dave), "the auto-reply")
    assert (reply["cause"], reply["recipients"][0]["address"]) == (queue_id, OUTSIDER)


def test_quarantine_and_release(server, ours):
    console(server, "PATCH", f"/accounts/{ours.ann['username']}/filter", {"mode": "quarantine"})
    console(server, "PATCH", f"/accounts/{ours.bob['username']}/filter", {"mode": "delete"})
    await_directory(server)
    queue_id = send(mail.smtp(server), "x@other.test", [ours.ann["address"], ours.bob["address"]], "prize", SPAM)
    settled(server, queue_id, "quarantined", "discarded")
    quarantine = f"/accounts/{ours.ann['username']}/quarantine"
    console(server, "POST", f"{quarantine}/{console(server, 'GET', quarantine)['items'][0]['id']}/release")
    trace = settled(server, queue_id, "released", "discarded")
    assert trace["recipients"][0]["disposition"] == "quarantined, then released to the inbox"
    assert console(server, "GET", f"/statistics?domain={ours.name}")["total"]["spam"] == 2


def test_failures_at_the_end_of_data_are_not_logged_as_deliveries(server, ours):
    with pytest.raises(smtplib.SMTPDataError, match="not owned"):
        submit(server, ours.ann, ["far@far.test"], author=ours.bob["address"])
    (trace,) = mail.wait_for(lambda: search(server, "status=rejected", ours.ann), "the rejection")
    assert "not owned by user" in trace["recipients"][0]["events"][0]["reply"]
    small = ours.create("small", quota=2000)
    await_directory(server)
    with pytest.raises(smtplib.SMTPDataError, match="overquota"):
        send(mail.smtp(server), OUTSIDER, [small["address"]], "too much", "A line.\r\n" * 500)
    (trace,) = mail.wait_for(lambda: search(server, "", small), "the deferral")
    assert (trace["subject"], [steps(one) for one in trace["recipients"]]) == ("too much", [[("deferred", None)]])
    assert console(server, "GET", f"/statistics?domain={ours.name}")["items"] == []


def test_rejections_for_size_and_syntax_are_logged(new_server):
    node = new_server(config='[smtp]\nmax_message_size = "64KiB"\n').nodes[0]
    to = node.accounts[1]["address"]

    def logged(sender):
        (trace,) = mail.wait_for(lambda: [one for one in search(node, "") if one["sender"] == sender], sender)
        return [(one["address"], one["events"][0]["reply"][:3]) for one in trace["recipients"]]

    with mail.smtp(node) as client:
        client.ehlo()
        assert client.mail("declared@elsewhere.test", ["SIZE=70000"])[0] == 552
        assert client.docmd("MAIL", "FROM:<@>")[0] == 501
        client.mail("syntax@elsewhere.test")
        assert client.docmd("RCPT", "TO:<a b>")[0] == 501
    with pytest.raises(smtplib.SMTPDataError, match="552"):
        send(mail.smtp(node), "large@elsewhere.test", [to], text="A line.\r\n" * 8000)
    with mail.smtp(node) as client:
        client.ehlo()
        client.mail("chunk@elsewhere.test")
        client.rcpt(to)
        client.send(b"BDAT 72000\r\n" + b"A line.\r\n" * 8000)
        assert client.getreply()[0] == 552
    assert logged("large@elsewhere.test") == logged("chunk@elsewhere.test") == [(to, "552")]
    assert logged("declared@elsewhere.test") == [("", "552")]
    assert logged("syntax@elsewhere.test") == logged("") == [("", "501")]
    assert len(search(node, "status=rejected", node.accounts[1])) == 2


def test_everybody_sees_only_their_part(server, ours):
    theirs = Tenant(server)
    sieve(server, theirs.ann, 'require "fileinto"; fileinto "Private"; redirect "private@far.test";')
    server.command("account", "bcc", theirs.ann["address"], "archive@far.test", theirs.bob["address"])
    await_directory(server)
    queue_id = submit(server, ours.ann, [theirs.ann["address"], "blind@far.test"])
    for caller, visible in [
        (ours.ann, {"blind@"}), (ours.admin, {"blind@"}), (theirs.ann, {"Private", "private@"}),
        (theirs.admin, {"Private", "private@", "archive@", "bob@"}), (None, {"blind@", "Private", "private@", "archive@", "bob@"}),
    ]:
        (trace,) = search(server, f"search={queue_id}", caller)
        assert {word for word in ("blind@", "Private", "private@", "archive@", "bob@") if word in str(trace)} == visible
        for address in ("blind@", "private@", "archive@"):
            assert bool(search(server, f"recipient={address}", caller)) == (address in visible)
    assert search(server, f"search={queue_id}", ours.bob) == []
    for path in (f"/traces?account={theirs.ann['username']}", f"/traces?domain={theirs.name}", f"/statistics?domain={theirs.name}"):
        assert call(server, ours.admin, "GET", path)[0] == 403
    totals = [call(server, caller, "GET", "/statistics")[1]["total"] for caller in (ours.admin, ours.bob, theirs.ann)]
    assert [(total["sent"], total["received"]) for total in totals] == [(2, 0), (0, 0), (0, 1)]


def test_searches_are_ordered_and_paged(server, ours):
    people = [ours.ann, ours.bob] * 3
    ids = [send(mail.lmtp(server), f"s{number}@elsewhere.test", [one["address"]]) for number, one in enumerate(people)]

    def found(*options):
        page = json.loads(server.command("trace", "--json", *options).stdout)
        return [ids.index(trace["id"]) for trace in page["items"]], page

    numbers, page = found("--domain", ours.name, "--limit", "4")
    assert (numbers, found("--domain", ours.name, "--from", page["next"])[0]) == ([5, 4, 3, 2], [1, 0])
    third = page["items"][2]
    assert found("--account", ours.ann["address"], "--since", "1h", "--status", "delivered")[0] == [4, 2, 0]
    assert found("--domain", ours.name, "--sender", "S1@")[0] == [1]
    assert found("--message-id", third["message_id"].strip("<>"))[0] == found(ids[3].upper())[0] == [3]
    assert found("--domain", ours.name, "--before", "1h")[0] == found(ids[3], "--status", "sent")[0] == []
    assert [len(search(server, f"domain={ours.name}&{bound}={third['time_ms']}")) for bound in ("since_ms", "before_ms")] == [3, 3]
    for options in (["trace", "--status", "lost"], ["trace", "--since", "soon"], ["trace", "--from", "x"], ["stats", "--by", "address"]):
        assert server.command(*options, check=False).returncode != 0
    assert re.search(r"^\d{4}-\d\d-\d\d +\d", server.command("stats", "--domain", ours.name).stdout, re.M)


def test_a_deleted_account_leaves_the_log(server, ours):
    queue_id = submit(server, ours.ann, ["far@far.test", ours.bob["address"]])
    settled(server, queue_id, "sent", "delivered")
    console(server, "DELETE", f"/accounts/{ours.ann['username']}?confirm={ours.ann['username']}&purge=true")
    settled(server, queue_id, "delivered")
    mail.wait_for(lambda: console(server, "GET", f"/statistics?domain={ours.name}")["total"]["sent"] == 0, "no counters")


def test_a_flood_of_rejections_is_bounded_and_unfiltered_mail_survives_a_crash(new_server):
    server = new_server(config="[message_log]\nmax_rejections_per_hour = 50\n[filter]\nenabled = false\n")
    node = server.nodes[0]
    queue_id = send(mail.smtp(node), OUTSIDER, [f"x{number}@{node.domain}" for number in range(15)] + [node.accounts[1]["address"]])
    # The hour can turn during the test.
    assert 5 <= len(search(node, f"search={queue_id}")[0]["recipients"]) - 1 <= 10
    assert metrics(node)['estafette_message_log_records_dropped_total{reason="rejection_limit"}'] >= 5
    recipients = [node.accounts[2]["address"], "far@far.test"]
    attempted = submit(node, node.accounts[1], recipients)
    settled(node, attempted, "delivered", "deferred")
    latest = submit(node, node.accounts[1], recipients)
    node.kill()
    node.start()
    settled(node, attempted, "delivered", "deferred")
    # If the node died with the lease, a new leader attempts the message only after a minute.
    mail.wait_for(lambda: [[one["status"] for one in found["recipients"]] for found in search(node, f"search={latest}")]
                  in ([["delivered", "queued"]], [["delivered", "deferred"]]), "the record of the last message")


@pytest.mark.tier("full", "cluster")
def test_any_node_answers_for_the_cluster(tmp_path):
    """Records stay in the shard that an account has left, and at last each shard has one replica."""
    cluster = Cluster(tmp_path, nodes=3, accounts=6, shards=1, config=CONFIG).start()
    try:
        ids = [send(mail.lmtp(cluster), OUTSIDER, [one["address"]]) for one in cluster.accounts]
        mover = cluster.accounts[1]
        shards = {int(group["group"][6:]) for group in cluster.status()["groups"] if group["group"].startswith("shard-")}
        cluster.command("cluster", "migrate", mover["username"], "--to", str(min(shards - {int(group_of(cluster, mover)[6:])})))
        ids.append(send(mail.lmtp(cluster), OUTSIDER, [mover["address"]]))
        equal(cluster)
        for node in cluster.nodes:
            assert [trace["id"] for trace in search(node, "")] == ids[::-1]
            assert [trace["id"] for trace in search(node, "", mover)] == [ids[-1], ids[1]]
            assert console(node, "GET", f"/statistics?account={mover['username']}")["total"]["received"] == 2

        cluster.command("cluster", "set", "--replicas", "1")
        def shard_groups():
            return [group for group in cluster.status()["groups"] if group["group"].startswith("shard-")]
        mail.wait_for(lambda: all(len(group["members"]) == 1 for group in shard_groups()), "single replicas", 120)
        for node in cluster.nodes:
            mail.wait_for(lambda: [trace["id"] for trace in search(node, "")] == ids[::-1], "the whole log")
        name = group_of(cluster, mover)
        dead = leader(cluster, name)
        dead.kill()
        survivor = next(node for node in cluster.nodes if node is not dead)
        for command in ("trace", "stats"):
            mail.wait_for(lambda: "shards are unreachable" in survivor.command(command, check=False).stdout, "a warning", 60)
        page = console(survivor, "GET", "/traces")
        assert int(name[6:]) in page["unreachable_shards"] and ids[-1] not in [trace["id"] for trace in page["items"]]
        dead.start()
    finally:
        cluster.stop()
