"""Tests sending limits, the size limits of domains, and the hold on hijacked accounts."""

import itertools
import json
import smtplib
import threading

import pytest

import api
import mail
from nodes import Server
from test_filter import await_directory
from test_relay import Relay
from test_user_rules import rules

pytestmark = pytest.mark.tier("default", "three_nodes", "any_driver")

SPAM = ("I hacked your webcam. Pay in bitcoin.\r\n"
        "You are the beneficiary of 20 million dollars as next of kin. Act now, this is urgent!!!\r\n")
NUMBERS = itertools.count(10)  # The server has accounts with lower numbers.


@pytest.fixture(scope="module")
def relay():
    made = Relay()
    yield made
    made.close()


def settings(relay, limits=""):
    """Uses the default limits, and no retry within a test."""
    return f'[relay]\nhost = "127.0.0.1:{relay.port}"\n[queue]\nmin_backoff = "1h"\n[limits]\n{limits}'


@pytest.fixture(scope="module")
def server(tmp_path_factory, relay):
    made = Server(tmp_path_factory.mktemp("limits"), config=settings(relay), accounts=2, shards=2).start()
    yield made
    made.stop()


def run(server, *arguments):
    done = server.command(*arguments, "--json", check=False)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def refused(server, *arguments):
    done = server.command(*arguments, check=False)
    assert done.returncode != 0, done.stdout
    return done.stderr


def new_account(server, domain):
    address = f"member{next(NUMBERS)}@{domain}"
    run(server, "account", "create", address, "--no-password")
    return with_password(server, address)


def with_password(server, address):
    password = run(server, "account", "password", address)["password"]
    return {"address": address, "username": address, "password": password, "domain": address.split("@")[1]}


def new_domain(server):
    """Creates a domain, and returns its administrator."""
    name = f"customer{next(NUMBERS)}.test"
    run(server, "domain", "create", name, "--plan", "large")
    return with_password(server, f"admin@{name}")


@pytest.fixture
def user(server):
    return new_account(server, server.domain)


def strangers(count):
    return [f"person{next(NUMBERS)}@elsewhere.test" for _ in range(count)]


def text(body="See you on Friday.\r\n"):
    return f"To: undisclosed-recipients:;\r\nSubject: Note {next(NUMBERS)}\r\n\r\n{body}".encode()


def send(server, account, to, body="See you on Friday.\r\n"):
    """Submits a message in transactions of up to 100 recipients, and returns the refused ones."""
    with mail.submission(server, account) as client:
        refusals = {}
        for start in range(0, len(to), 100):
            try:
                refusals |= client.sendmail(account["address"], to[start:start + 100], text(body))
            except smtplib.SMTPRecipientsRefused as error:
                refusals |= error.recipients
        return refusals


def sender(server, account):
    return api.local(server, "GET", f"/api/v1/senders/{account['address']}")[1]


def wait_counted(server, account, **counts):
    """Waits until every node has these counts of the last day."""
    for node in server.nodes:
        mail.wait_for(lambda: counts.items() <= sender(node, account)["day"].items(), f"counting {counts}")


def reached(relay):
    return {address for _, recipients, _ in relay.messages for address in recipients}


def queued(server, account):
    return api.local(server, "GET", f"/api/v1/queue?account={account['address']}")[1]["items"]


def wait_held(server, account, entries):
    mail.wait_for(lambda: [bool(entry["hold"]) for entry in queued(server, account)] == [True] * entries, "the hold")


# --- Settings ---


def test_administrators_lower_limits_and_operators_raise_them(server):
    admin, other = new_domain(server), new_domain(server)
    path = f"/api/v1/domains/{admin['domain']}/sending"

    def patch(account, body, path=path):
        return api.network(server, (account["username"], account["password"]), "PATCH", path, body)

    status, shown = patch(admin, {"language": "fr", "mta_sts_mode": "enforce", "limits": {"messages_per_day": 7}})
    assert (status, shown["language"], shown["mta_sts_mode"]) == (200, "fr", "enforce")
    assert {"name": "messages_per_day", "limit": 7, "ceiling": 10000, "source": "administrator", "used": 0,
            "shared_limit": None} in shown["limits"]
    assert "only an operator" in patch(admin, {"limits": {"messages_per_day": 10001}})[1]["message"]
    own = f"/api/v1/senders/{admin['address']}"
    assert "only an operator" in patch(admin, {"limits": {"messages_per_day": "unlimited"}}, own)[1]["message"]
    assert patch(admin, {"pool": "default"})[0] == patch(other, {"language": "en"})[0] == 403
    for invalid in ({"language": "xx"}, {"mta_sts_mode": "on"}, {"mta_sts_max_age_seconds": 0}, {"limits": {"x": 1}},
                    {"limits": {"messages_per_day": 0}}, {"limits": {"max_message_size": 1 << 40}}):
        assert api.local(server, "PATCH", path, invalid)[0] == 422, invalid
    for method, target in (("PUT", "/hold"), ("DELETE", "/hold"), ("POST", "/purge")):
        assert api.network(server, (admin["username"], admin["password"]), method, own + target, {})[0] == 403

    shown = run(server, "domain", "sending", admin["domain"], "--messages-per-day", "unlimited", "--mta-sts-max-age", "1d")
    assert (shown["language"], shown["mta_sts_max_age_seconds"], shown["limits"][1]["limit"]) == ("fr", 86400, None)
    assert "enforce, max_age 86400" in server.command("domain", "sending", admin["domain"]).stdout
    assert run(server, "audit", "--domain", admin["domain"])[0]["action"] == "domain.sending"


# --- Sending limits ---


def test_an_account_is_limited_over_all_nodes_but_local_mail_is_not(server, user):
    run(server, "sender", "limit", user["address"], "--messages-per-hour", "3", "--new-recipients-per-day", "2")
    first, second, third = strangers(3)
    assert send(server.nodes[0], user, [first, second, third]) == {
        third: (450, b"4.7.1 Sending limit exceeded: at most 2 new recipients per day for this account, try again later")}
    wait_counted(server, user, messages=1, recipients=2, new_recipients=2)
    assert not send(server.nodes[0], user, [first]) and not send(server.nodes[0], user, [second])
    wait_counted(server, user, messages=3, recipients=4, new_recipients=2)
    (code, reply), = send(server.nodes[-1], user, [first, server.accounts[0]["address"]]).values()
    assert code == 450 and b"at most 3 messages per hour" in reply
    assert user["address"] in server.command("sender", "list").stdout
    run(server, "sender", "limit", user["address"], "--messages-per-hour", "default", "--new-recipients-per-day", "9")
    assert not send(server, user, [first, third])


def test_a_forward_counts_only_against_those_who_can_change_it(server, relay, user):
    other, to = new_account(server, server.domain), strangers(20)
    relay.answers.update({address: ["550 5.1.1 User unknown"] for address in to})
    run(server, "sender", "limit", user["address"], "--recipients-per-day", "19")
    assert api.local(server, "PUT", f"/api/v1/accounts/{user['address']}/forward", {"to": to})[0] == 200
    await_directory(server)
    assert send(server, user, [user["address"]])[user["address"]][0] == 450
    assert not send(server.nodes[0], other, [user["address"]])
    mail.wait_for(lambda: mail.bodies(mail.imap(server, user)), "the returned copy")
    assert not any(sender(server.nodes[0], other)["day"].values())


def test_the_redirects_of_mail_to_oneself_count(server, user):
    run(server, "sender", "limit", user["address"], "--recipients-per-day", "3")
    script = "".join(f'redirect "{address}";' for address in strangers(2))
    assert rules(server, user, script)[0] == 200
    await_directory(server)
    assert not send(server, new_account(server, server.domain), [user["address"]])
    for count in (2, 4):
        assert not send(server, user, [user["address"]])
        wait_counted(server, user, recipients=count)
    assert send(server, user, [user["address"]])[user["address"]][0] == 450


def test_concurrent_sessions_cannot_pass_the_limit_of_a_domain_together(server):
    admin = new_domain(server)
    accounts = [admin, new_account(server, admin["domain"])] * 3
    run(server, "domain", "sending", admin["domain"], "--recipients-per-day", "4")
    clients, replies = [mail.submission(server.nodes[0], account) for account in accounts], []
    for client, account in zip(clients, accounts):
        assert client.mail(account["address"])[0] == client.rcpt(*strangers(1))[0] == 250
    threads = [threading.Thread(target=lambda client=client: replies.append(client.data(text()))) for client in clients]
    for step in (threading.Thread.start, threading.Thread.join):
        list(map(step, threads))
    assert sorted(code for code, _ in replies) == [250] * 4 + [451] * 2
    assert b"at most 4 recipients per day for this domain" in max(replies)[1]


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_counts_and_holds_survive_a_restart(new_server, relay):
    server = new_server(config=settings(relay, 'account_messages_per_day = 1\nhijack_new_recipients = 2\n'
                                               'alert_address = "noc@elsewhere.test"'), accounts=1)
    account, to = server.accounts[0], strangers(2)
    assert not send(server, account, to)
    mail.wait_for(lambda: "noc@elsewhere.test" in reached(relay), "the alert")
    mail.wait_for(lambda: len(run(server, "queue", "list")) == 1, "the end of its delivery")
    server.stop()
    server.start()
    assert send(server, account, to[:1])[to[0]][0] == 450
    wait_held(server, account, 1)
    run(server, "sender", "release", account["address"])
    mail.wait_for(lambda: set(to) <= reached(relay), "the release")
    assert sum("noc@elsewhere.test" in recipients for _, recipients, _ in relay.messages) == 1


# --- Size limits ---


def test_size_limits_apply_to_and_from_a_domain(server, user):
    small = new_domain(server)
    run(server, "domain", "sending", small["domain"], "--max-message-size", "100K")
    large, both = text(("x" * 70 + "\r\n") * 2000), [user["address"], small["address"]]

    def undeclared(client, sender, to):
        client.ehlo_or_helo_if_needed()
        assert client.mail(sender)[0] == 250
        return [client.rcpt(address)[0] for address in to], client.data(large)[0]

    with mail.smtp(server) as client:
        (code, reply), = client.sendmail("far@elsewhere.test", both, large).values()
        assert code == 552 and reply.startswith(f"5.2.3 <{small['address']}>".encode()) and b"100KiB" in reply
        assert undeclared(client, "far@elsewhere.test", both) == ([250, 452], 250)
        assert undeclared(client, "far@elsewhere.test", both[::-1]) == ([250, 452], 552)
        assert not client.sendmail("far@elsewhere.test", both, text())
    with mail.lmtp(server) as client:
        assert undeclared(client, "far@elsewhere.test", both[::-1]) == ([250, 250], 552)
        assert client.getreply()[0] == 250
    with mail.submission(server, user) as client:
        assert undeclared(client, user["address"], both) == ([250, 250], 552)
    with mail.submission(server, small) as client:
        assert client.mail(small["address"], [f"SIZE={len(large)}"])[0] == 552
        assert undeclared(client, small["address"], strangers(1)) == ([250], 552)
    assert [run(server, "account", "show", address)["messages"] for address in both] == [4, 1]


# --- Hijack detection ---


def test_a_burst_is_held_with_the_queued_mail_and_released(server, relay, user):
    (slow,), burst = strangers(1), strangers(200)
    relay.answers[slow] = ["451 4.3.0 later"]
    send(server.nodes[-1], user, [slow])
    mail.wait_for(lambda: queued(server, user)[0]["attempts"], "the deferral")
    wait_counted(server, user, new_recipients=1)
    assert not send(server.nodes[0], user, burst)
    reason = sender(server.nodes[0], user)["hold"]["reason"]
    assert reason.startswith("201 new recipients in the last hour")
    later = strangers(1)
    assert not send(server.nodes[-1], user, [*later, server.accounts[1]["address"]])
    mail.wait_for(lambda: all(entry["hold"] for entry in queued(server, user)), "the hold")
    assert not reached(relay) & {slow, *burst[100:], *later}
    assert mail.bodies(mail.imap(server, server.accounts[1])), "local mail is not held"

    assert "account may be hijacked" in server.nodes[0].whole_log()
    assert "sender list --held" in server.command("status").stdout
    assert reason in server.command("sender", "show", user["address"]).stdout
    assert user["address"] in [held["address"] for held in run(server, "sender", "list", "--held")]
    for node in server.nodes:
        mail.wait_for(lambda: api.metrics(node)['estafette_held_accounts{origin="detection"}'] >= 1, "the gauge")
    administrator = run(server, "domain", "show", server.domain)["domain"]["administrator"]
    postmaster = with_password(server, run(server, "account", "show", administrator)["addresses"][0]["address"])
    mail.wait_for(lambda: any(reason.encode() in body and user["address"].encode() in body
                              for body in mail.bodies(mail.imap(server, postmaster))), "the alert")
    own = api.network(server, (user["username"], user["password"]), "GET", f"/api/v1/senders/{user['address']}")[1]
    assert own["hold"]["reason"] == ""

    assert run(server, "queue", "release", "--account", user["address"])["changed"] == 0
    run(server, "sender", "release", user["address"])
    more = strangers(50)
    assert not send(server, user, more)
    mail.wait_for(lambda: {slow, *burst, *later, *more} <= reached(relay), "the release")
    assert sender(server, user)["hold"] is None


def test_bounces_lead_to_a_hold_and_a_purge_deletes_the_mail(server, relay, user):
    to = strangers(40)
    relay.answers.update({address: ["550 5.1.1 User unknown"] for address in to[:20]})
    send(server, user, to)
    hold = mail.wait_for(lambda: sender(server, user)["hold"], "the hold")
    assert hold["reason"] == "20 of 40 recipients (50%) bounced in the last hour"
    mail.wait_for(lambda: not queued(server, user), "the DSN")
    mail.wait_for(lambda: len(mail.bodies(mail.imap(server, user))) == 2, "the notice of the hold")
    spam = strangers(3)
    for address in spam:
        send(server, user, [address])
    wait_held(server, user, 3)
    wait_counted(server, user, messages=4)
    assert "--yes" in refused(server, "sender", "purge", user["address"])
    assert run(server, "sender", "purge", user["address"], "--yes")["entries"] == 3
    wait_counted(server, user, messages=0, bounces=0)
    assert sender(server, user)["hold"] and not queued(server, user)
    run(server, "sender", "release", user["address"])
    assert "held account" in refused(server, "sender", "purge", user["address"], "--yes")
    assert not reached(relay) & set(spam)
    assert run(server, "account", "show", user["address"])["messages"] == 2, "a purge adds no DSN to the first one and the notice"


def test_returned_dsns_count_once_and_only_for_real_recipients(server, relay, user):
    def bounce(addresses):
        fields = "".join(f"Final-Recipient: rfc822; {address}\r\nAction: failed\r\nStatus: 5.1.1\r\n\r\n" for address in addresses)
        with mail.smtp(server.nodes[0]) as client:
            client.sendmail("", [user["address"]], (
                "From: MAILER-DAEMON@elsewhere.test\r\nSubject: Undelivered Mail\r\n"
                "Content-Type: multipart/report; report-type=delivery-status; boundary=b\r\n\r\n--b\r\n"
                f"Content-Type: message/delivery-status\r\n\r\nReporting-MTA: dns; elsewhere.test\r\n\r\n{fields}--b--\r\n"))

    to = strangers(30)
    send(server.nodes[0], user, to)
    for addresses in (strangers(30), to[:10], to[:10], to[10:11]):
        bounce(addresses)
    wait_counted(server, user, bounces=11)


def test_a_held_account_sends_no_auto_reply_to_other_servers(server, relay, user):
    (stranger,), path = strangers(1), f"/api/v1/accounts/{user['address']}/auto-replies/away"
    assert api.local(server, "PUT", path, {"text": "I am away."})[0] < 300
    run(server, "sender", "hold", user["address"], "--reason", "hijacked")
    await_directory(server)
    with mail.smtp(server) as client:
        client.sendmail(stranger, [user["address"]], f"From: {stranger}\r\nTo: {user['address']}\r\n\r\nHello\r\n")
    mail.wait_for(lambda: not api.local(server, "GET", f"/api/v1/queue?search={stranger}")[1]["items"], "the queue")
    assert stranger not in reached(relay)


def test_spam_to_strangers_leads_to_a_hold(server, user):
    send(server, user, strangers(20), SPAM)
    hold = mail.wait_for(lambda: sender(server, user)["hold"], "the hold")
    assert hold["reason"] == "mail to 20 of 20 new recipients in the last 24 hours scored as spam"


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_ordinary_use_is_not_held(server, relay, user):
    members, typos = strangers(150), strangers(5)
    relay.answers.update({address: ["550 5.1.1 User unknown"] for address in typos})
    assert not send(server.nodes[0], user, members + typos)
    for _ in range(3):
        assert not send(server.nodes[0], user, members)
        assert not send(server.nodes[0], user, members[:39], SPAM)
    wait_counted(server, user, recipients=722, new_recipients=155, bounces=5, spam_recipients=0)
    assert not send(server, user, strangers(1))
    mail.wait_for(lambda: not queued(server, user), "delivery")
    assert sender(server, user)["hold"] is None


def test_a_release_spares_messages_that_are_held_by_themselves(server, relay, user):
    to = strangers(2)
    relay.answers.update({address: ["451 4.3.0 later"] for address in to})
    for address in to:
        send(server, user, [address])
    mail.wait_for(lambda: [entry["attempts"] for entry in queued(server, user)] == [1, 1], "the deferrals")
    kept = queued(server, user)[0]
    run(server, "queue", "hold", kept["id"])
    run(server, "sender", "hold", user["address"], "--reason", "unpaid invoice")
    wait_held(server, user, 2)
    assert sender(server, user)["hold"]["by"] == "console"
    run(server, "sender", "release", user["address"])
    mail.wait_for(lambda: [entry["id"] for entry in queued(server, user)] == [kept["id"]], "the release")
    assert reached(relay) & set(to) == set(to) - {kept["recipients"][0]["address"]}
