"""Tests that all mail to other servers passes the check of holds, limits and suspension."""

import smtplib

import pytest

import mail
from jmap import Jmap, held
from nodes import Server
from tenants import call, console
from test_filter import await_directory
from test_limits import new_account, new_domain, queued, reached, run, send, sender, strangers, text, wait_counted, wait_held
from test_relay import Relay
from test_user_rules import rules

pytestmark = pytest.mark.tier("full", "any_nodes", "any_driver")

STOPPED = "450 4.7.1 Forwarding is suspended for this address"


@pytest.fixture(scope="module")
def relay():
    made = Relay()
    yield made
    made.close()


def settings(relay, queue=""):
    return (f'[relay]\nhost = "127.0.0.1:{relay.port}"\n[limits]\n[filter]\nenabled = false\n'
            f'[queue]\nmin_backoff = "1s"\nmax_backoff = "2s"\n{queue}')


@pytest.fixture(scope="module")
def server(tmp_path_factory, relay):
    made = Server(tmp_path_factory.mktemp("outgoing"), config=settings(relay), accounts=1, shards=2).start()
    yield made
    made.stop()


@pytest.fixture
def ann(server):
    return new_account(server, server.domain)


def forward(server, account, to, keep=False):
    console(server, "PUT", f"/accounts/{account['address']}/forward", {"to": to, "keep_copy": keep})
    await_directory(server)


def alias(server, address, to):
    console(server, "POST", "/aliases", {"address": address, "destinations": to})
    await_directory(server)
    return address


def receive(server, *to):
    """Delivers a message from another server, and returns its sender."""
    (author,) = strangers(1)
    with mail.smtp(server.nodes[0]) as client:
        assert not client.sendmail(author, to, f"From: {author}\r\nTo: {to[0]}\r\nSubject: Hello\r\n\r\nHello\r\n")
    return author


def wait_reply(server, addresses, reply=STOPPED):
    def found():
        entries = console(server, "GET", "/queue")["items"]
        return {to["address"] for entry in entries for to in entry["recipients"] if to["last_reply"] == reply}

    mail.wait_for(lambda: set(addresses) <= found(), reply)


def stored(server, account):
    return run(server, "account", "show", account["address"])["messages"]


@pytest.mark.tier("default", "any_nodes", "any_driver")
def test_a_hold_stops_every_route_through_the_account(server, relay, ann):
    bob, carl = (new_account(server, server.domain) for _ in range(2))
    stopped, (free,) = strangers(6), strangers(1)
    first, second = (alias(server, f"hop{n}.{ann['address']}", [stopped[n]]) for n in range(2))
    forward(server, bob, [stopped[2]])
    assert rules(server, carl, f'redirect "{stopped[3]}";')[0] == 200
    assert rules(server, ann, f'redirect "{stopped[4]}"; redirect "{second}"; keep;')[0] == 200
    forward(server, ann, [stopped[5], first, bob["address"], carl["address"]], keep=True)
    run(server, "sender", "hold", ann["address"])
    mail.wait_for(lambda: stored(server, ann) == 1, "the notice of the hold")
    receive(server, alias(server, f"all.{ann['address']}", [ann["address"], free]))
    wait_reply(server, stopped)
    mail.wait_for(lambda: free in reached(relay), "the copy that the account does not forward")
    assert not reached(relay) & set(stopped) and stored(server, ann) == 2
    run(server, "sender", "release", ann["address"])
    mail.wait_for(lambda: set(stopped) <= reached(relay), "the release")


def test_a_hold_on_a_team_stops_the_queued_mail_of_its_members(server, relay, ann):
    team, (stopped, free) = new_account(server, server.domain)["address"], strangers(2)
    run(server, "account", "acl", "set", team, ann["address"], "p")
    relay.answers.update({address: ["451 4.3.0 later"] * 100 for address in (stopped, free)})
    assert not send(server, ann | {"address": team}, [stopped]) and not send(server, ann, [free])
    run(server, "sender", "hold", team)
    wait_reply(server, [stopped], "450 4.7.1 The outgoing mail of this address is on hold")
    relay.answers.update({stopped: [], free: []})
    mail.wait_for(lambda: free in reached(relay), "the member's own mail")
    assert stopped not in reached(relay)
    run(server, "sender", "release", team)
    mail.wait_for(lambda: stopped in reached(relay), "the release")


def test_a_hold_covers_the_only_mailbox_behind_an_alias(server, ann):
    bob, to = new_account(server, server.domain), strangers(1)
    assert rules(server, bob, f'redirect "{to[0]}";')[0] == 200
    forward(server, ann, [bob["address"]])
    run(server, "sender", "hold", ann["address"])
    receive(server, alias(server, f"only.{ann['address']}", [ann["address"]]))
    wait_reply(server, to)


def test_a_suspension_stops_the_mail_that_is_queued(server, relay):
    admin, to = new_domain(server), strangers(3)
    relay.answers.update({address: ["451 4.3.0 later"] * 1000 for address in to})
    forward(server, admin, [to[1]])
    assert not send(server, admin, to[:1])
    receive(server, admin["address"], alias(server, f"list@{admin['domain']}", [to[2]]))
    console(server, "PATCH", f"/domains/{admin['domain']}", {"suspended": True})
    wait_held(server, admin, 1)
    wait_reply(server, to[1:])
    for address in to:
        del relay.answers[address]
    console(server, "PATCH", f"/domains/{admin['domain']}", {"suspended": False})
    mail.wait_for(lambda: set(to) <= reached(relay), "the end of the suspension")


def test_a_purge_returns_held_forwards_to_their_senders(server, relay, ann):
    to = strangers(1)
    forward(server, ann, to)
    run(server, "sender", "hold", ann["address"])
    author = receive(server, ann["address"])
    assert run(server, "sender", "purge", ann["address"], "--yes")["entries"] == 1
    run(server, "sender", "release", ann["address"])
    mail.wait_for(lambda: author in reached(relay), "the DSN")
    assert to[0] not in reached(relay)


def test_held_forwards_expire_with_a_dsn(new_server, relay):
    server, to = new_server(config=settings(relay, 'lifetime = "3s"\n'), accounts=1), strangers(1)
    account = server.accounts[0]
    forward(server, account, to)
    run(server, "sender", "hold", account["address"])
    author = receive(server, account["address"])
    mail.wait_for(lambda: author in reached(relay) and not run(server, "queue", "list"), "the DSN")
    assert to[0] not in reached(relay)


@pytest.mark.parametrize("route", ["forward", "sieve"])
def test_a_flood_stays_in_the_mailbox_and_spares_the_owners_limits(server, ann, route):
    if route == "forward":
        forward(server, ann, strangers(2))
    else:
        assert rules(server, ann, "".join(f'redirect "{to}";' for to in strangers(2)))[0] == 200
    run(server, "sender", "limit", ann["address"], "--forwarded-recipients-per-hour", "4", "--messages-per-hour", "1")
    for _ in range(5):
        receive(server, ann["address"])
    wait_counted(server, ann, forwarded_recipients=4, messages=0, new_recipients=0)
    assert stored(server, ann) == 3 and sender(server, ann)["hold"] is None
    assert "limit on forwarded recipients" in str(console(server, "GET", f"/traces?account={ann['address']}"))
    assert not send(server, ann, strangers(1))


def test_an_alias_is_deferred_at_the_limit_of_its_domain(server):
    domain = new_domain(server)["domain"]
    run(server, "domain", "sending", domain, "--forwarded-recipients-per-day", "3")
    receive(server, alias(server, f"list@{domain}", strangers(2)))
    with pytest.raises(smtplib.SMTPRecipientsRefused, match="450.*Forwarding limit exceeded"):
        receive(server, f"list@{domain}")


def test_auto_replies_count_as_forwarded_recipients(server, relay, ann):
    console(server, "PUT", f"/accounts/{ann['address']}/auto-replies/away", {"text": "I am away."})
    run(server, "sender", "limit", ann["address"], "--forwarded-recipients-per-hour", "1")
    first = receive(server, ann["address"])
    mail.wait_for(lambda: first in reached(relay), "the reply")
    wait_counted(server, ann, forwarded_recipients=1, messages=0)
    second = receive(server, ann["address"])
    mail.wait_for(lambda: not console(server, "GET", f"/queue?search={second}")["items"], "the queue")
    assert second not in reached(relay)


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_ticket_notices_count_against_their_author_and_are_held(server, relay):
    admin, to, node = new_domain(server), strangers(5), server.nodes[0]
    ann = new_account(server, admin["domain"])
    forward(server, ann, to, keep=True)
    run(server, "domain", "sending", admin["domain"], "--messages-per-hour", "2")
    for account in (ann, admin):
        run(server, "sender", "hold", account["address"])
    ticket = call(node, ann, "POST", f"/accounts/{ann['address']}/tickets", {"subject": "s", "category": "other", "text": "t"})[1]
    number = ticket["number"]
    for _ in range(12):
        assert call(node, admin, "POST", f"/tickets/{number}/comments", {"text": "An offer"})[0] < 300
    wait_held(server, admin, 2)
    wait_counted(server, admin, messages=2)
    wait_counted(server, ann, forwarded_recipients=10)
    assert sum(b"An offer" in body for body in mail.bodies(mail.imap(server, ann))) == 12
    run(server, "sender", "release", admin["address"])
    wait_reply(server, to)
    assert not reached(relay) & set(to)


@pytest.mark.tier("default", "three_nodes", "any_driver")
def test_scheduled_mail_is_shown_and_purged(server, ann):
    client, own, (to,) = Jmap(server, ann), ann["address"], strangers(1)
    submission = client.submit(client.draft(own, to, "later"), envelope=held(own, to, 86400))["id"]
    run(server, "sender", "hold", own)
    for node in server.nodes:
        assert [one["recipients"] for one in sender(node, ann)["scheduled"]] == [[to]]
    assert to in server.command("sender", "show", own).stdout
    assert run(server, "sender", "purge", own, "--yes")["scheduled"] == 1
    assert client.get("EmailSubmission", submission)["undoStatus"] == "canceled"
    assert sender(server, ann)["scheduled"] == [] and not queued(server, ann)


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_a_cut_off_stops_the_mail_that_was_scheduled_before_it(server, relay, ann):
    own = ann["address"]
    early, late = strangers(2)

    def schedule(client, to, seconds):
        email = client.draft(own, to, to)
        return email, client.submit(email, envelope=held(own, to, seconds))["id"]

    email, submission = schedule(Jmap(server, ann), early, 8)
    password = "another long passphrase 7"
    console(server, "PUT", f"/accounts/{own}/password", {"password": password})
    await_directory(server)
    owner = Jmap(server, ann | {"password": password})
    schedule(owner, late, 2)
    mail.wait_for(lambda: late in reached(relay), "the owner's later message")
    mail.wait_for(lambda: owner.get("EmailSubmission", submission)["deliveryStatus"][early]["delivered"] == "no", "the failure")
    assert early not in reached(relay)
    assert owner.subjects() == ["Your message was not sent"] and owner.get("Email", email)["subject"] == early


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_a_revoked_token_stops_its_scheduled_mail_and_a_full_mailbox_gets_the_notice(server, relay, ann):
    own = ann["address"]
    to, = strangers(1)
    _, token = call(server, ann, "POST", "/api-tokens", {"name": "script", "areas": ["jmap"]})
    await_directory(server)
    script = Jmap(server, headers={"authorization": f"Bearer {token['secret']}"})
    email = script.draft(own, to, to)
    submission = script.submit(email, envelope=held(own, to, 8))["id"]
    assert call(server, ann, "DELETE", f"/api-tokens/{token['token']['id']}")[0] < 300
    console(server, "PATCH", f"/accounts/{own}", {"quota": 1})
    owner = Jmap(server, ann)
    mail.wait_for(lambda: owner.get("EmailSubmission", submission)["deliveryStatus"][to]["delivered"] == "no", "the failure")
    assert to not in reached(relay)
    assert owner.subjects() == ["Your message was not sent"] and owner.get("Email", email)["subject"] == to


@pytest.mark.tier("full", "three_nodes", "any_driver")
@pytest.mark.parametrize("scope", ["domain", "customer"])
def test_a_limit_covers_subdomains_and_the_domains_of_a_customer(server, scope):
    admin, node = new_domain(server), server.nodes[0]
    name = admin["domain"]
    run(server, scope, "sending", name, "--messages-per-hour", "2")
    other = {"name": f"sub.{name}", "subdomain_of": name} if scope == "domain" else {"name": f"second-{name}", "customer": name}
    console(server, "POST", "/domains", other)
    member = new_account(server, other["name"])
    assert not send(node, admin, strangers(1)) and not send(node, member, strangers(1))
    for account in (admin, member):
        (code, reply), = send(node, account, strangers(1)).values()
        assert code == 450 and f"at most 2 messages per hour for this {scope}".encode() in reply
    assert run(server, "domain", "sending", other["name"])["limits"][0]["shared_limit"] == 2
    assert call(server, admin, "PATCH", f"/customers/{name}/sending", {"limits": {"messages_per_hour": "default"}})[0] == 403
    assert not send(node, new_domain(server), strangers(1)), "another customer is not affected"


def test_the_log_of_a_domain_shows_the_mail_that_is_signed_in_its_name(server, ann):
    admin, (signed, private) = new_domain(server), strangers(2)
    billing = alias(server, f"billing@{admin['domain']}", [ann["address"]])
    console(server, "PUT", f"/accounts/{ann['address']}/send-as/{billing}")
    with mail.submission(server, ann) as client:
        client.sendmail(ann["address"], [signed], f"From: {billing}\r\n".encode() + text())
        client.sendmail(ann["address"], [private], text())
    traces = call(server, admin, "GET", f"/traces?domain={admin['domain']}&recipient=elsewhere.test")[1]["items"]
    assert [(trace["recipients"][0]["address"], trace["submitter"]) for trace in traces] == [(signed, None)]


def test_the_log_of_a_domain_shows_a_redirect_under_its_name(server, relay, ann):
    admin, (to,) = new_domain(server), strangers(1)
    billing = alias(server, f"billing@{admin['domain']}", [ann["address"]])
    console(server, "PUT", f"/accounts/{ann['address']}/send-as/{billing}")
    script = f'require "editheader"; deleteheader "From"; addheader "From" "{billing}"; redirect "{to}"; keep;'
    assert rules(server, ann, script)[0] == 200
    await_directory(server)
    assert not send(server, ann, [ann["address"]])
    mail.wait_for(lambda: to in reached(relay), "the redirect")
    assert to in str(call(server, admin, "GET", f"/traces?domain={admin['domain']}")[1]["items"])


def test_a_held_forward_does_not_stop_an_address_that_the_sender_names(server, relay, ann):
    (to,) = strangers(1)
    forward(server, ann, [to])
    run(server, "sender", "hold", ann["address"])
    assert not send(server, new_domain(server), [ann["address"], to])
    mail.wait_for(lambda: to in reached(relay), "the message")
