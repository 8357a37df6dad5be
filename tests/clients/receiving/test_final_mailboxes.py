"""Tests that quota, virus scan, lists and filter policy hold for each final mailbox, on every route."""

import email
import json
import smtplib
import socketserver
import threading

import pytest

import mail
from api import metrics
from clock import Clock, check
from conftest import needs
from jmap import Jmap, held
from nodes import Server
from tenants import Tenant, call, console, home
from test_filter import CONFIG, await_directory
from test_filter_senders import Scanner
from test_message_log import OUTSIDER, search, send, submit
from test_user_rules import rules

pytestmark = pytest.mark.tier("full", "any_driver")

ROUTES = ["alias", "catch-all", "group", "forward", "bcc", "redirect"]
LARGE = "The meeting is at ten, in the room on the second floor.\r\n" * 40_000


def settings(filter_="", queue=""):
    """Nothing listens at the relay host, so remote mail stays in the queue."""
    return (CONFIG.replace("recipients = 5", "recipients = 500") + filter_
            + f'[queue]\nmin_backoff = "1s"\nmax_backoff = "1s"\n{queue}[relay]\nhost = "127.0.0.1:9"\n')


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Scanner) as scanner:
        threading.Thread(target=scanner.serve_forever, daemon=True).start()
        config = settings(f'antivirus = "127.0.0.1:{scanner.server_address[1]}"\n')
        made = Server(tmp_path_factory.mktemp("final"), accounts=1, shards=2, config=config).start()
        yield made
        made.stop()
        scanner.shutdown()


@pytest.fixture
def ours(server):
    return Tenant(server)


@pytest.fixture
def theirs(server):
    return Tenant(server)


def stored(server, account, folder="INBOX", subject="hello"):
    with mail.imap(server, account) as client:
        messages = map(email.message_from_bytes, mail.bodies(client, folder))
        return [message for message in messages if subject in message["Subject"]]


def queued(server, address):
    entries = console(server, "GET", "/queue")["items"]
    return [one for entry in entries for one in entry["recipients"] if one["address"] == address]


def fill(server, account):
    send(mail.lmtp(server), OUTSIDER, [account["address"]], "filling", "A line.\r\n" * 200)
    console(server, "PATCH", home(account), {"quota": 1000})


def lead(server, route, first, second):
    """Returns an address whose mail reaches `first`, and reaches `second` by the route."""
    if route == "alias":
        server.command("alias", "create", f"team.{first['address']}", first["address"], second["address"])
        return f"team.{first['address']}"
    if route == "catch-all":
        domain = first["address"].split("@")[1]
        server.command("domain", "catch-all", domain, lead(server, "alias", first, second))
        return f"anybody@{domain}"
    if route == "group":
        group = f"group.{first['address']}"
        console(server, "POST", "/accounts", {"address": group})
        console(server, "PATCH", f"/accounts/{group}/services", {"group": True})
        console(server, "PATCH", f"/accounts/{group}/members", {"add": [first["address"], second["address"]]})
        return group
    if route == "forward":
        console(server, "PUT", f"{home(first)}/forward", {"to": [second["address"]], "keep_copy": True})
    elif route == "bcc":
        server.command("account", "bcc", first["address"], second["address"])
    else:
        script = f'require "copy"; redirect :copy "{second["address"]}";'
        assert rules(server, first, script)[0] == 200
    return first["address"]


def test_mail_is_filtered_between_customers_but_not_within_one(server, ours, theirs):
    console(server, "PATCH", home(theirs.bob), {"real_name": "Robert Martin"})
    text = f"From: Robert Martin <{ours.ann['address']}>\r\nSubject: hello\r\n\r\nAre you at your desk?\r\n"
    with mail.submission(server, ours.ann) as client:
        client.sendmail(ours.ann["address"], [ours.bob["address"], theirs.ann["address"]], text)
    (own,), (other,) = stored(server, ours.bob), stored(server, theirs.ann) + stored(server, theirs.ann, "Junk")
    assert "X-Spam-Status" not in own and "X-Impersonation" in other
    assert "phishing" in other["X-Spam-Status"] and "rdns" not in other["X-Spam-Status"]
    assert [trace["results"] for trace in search(server, "search=hello", ours.ann)] == [[]]


@pytest.mark.tier("default", "any_driver")
def test_a_submitted_virus_is_refused(server, ours, theirs):
    for to in ("virus@far.test", theirs.ann["address"], ours.bob["address"]):
        with pytest.raises(smtplib.SMTPDataError, match="554.*virus found"):
            submit(server, ours.ann, [to], text="this is a virus")
    ann = Jmap(server, ours.ann)
    assert "virus found" in str(ann.submit(ann.draft(ours.ann["address"], "virus@far.test", "this is a virus")))
    assert stored(server, theirs.ann) == queued(server, "virus@far.test") == []


def test_a_blocked_customer_is_spam(server, ours, theirs):
    console(server, "PATCH", f"{home(theirs.ann)}/filter", {"deny": [ours.ann["address"]]})
    submit(server, ours.ann, [theirs.ann["address"], theirs.bob["address"]])
    assert [message["X-Spam-Flag"] for message in stored(server, theirs.ann, "Junk")] == ["YES"]
    assert len(stored(server, theirs.bob)) == 1


@pytest.mark.parametrize("route", ROUTES)
def test_each_copy_follows_the_lists_of_its_mailbox(server, ours, theirs, route):
    address = lead(server, route, ours.bob, theirs.ann)
    console(server, "PATCH", f"{home(theirs.ann)}/filter", {"deny": [OUTSIDER, ours.ann["address"]]})
    send(mail.smtp(server), OUTSIDER, [address])
    submit(server, ours.ann, [address])
    assert [message["X-Spam-Flag"] for message in stored(server, ours.bob)] == [None, None]
    assert [message["X-Spam-Flag"] for message in stored(server, theirs.ann, "Junk")] == ["YES", "YES"]
    assert stored(server, theirs.ann) == []


def test_a_large_submission_is_scanned_and_filtered(server, ours, theirs):
    address = lead(server, "redirect", ours.bob, theirs.ann)
    console(server, "PATCH", f"{home(theirs.ann)}/filter", {"deny": [ours.ann["address"]]})
    with pytest.raises(smtplib.SMTPDataError, match="virus found"):
        submit(server, ours.ann, [address], text=LARGE + "this is a virus")
    submit(server, ours.ann, [address], text=LARGE)
    (own,), (other,) = stored(server, ours.bob), stored(server, theirs.ann, "Junk")
    assert (own["X-Spam-Flag"], other["X-Spam-Flag"]) == (None, "YES") and own.get_payload() == other.get_payload()


@pytest.mark.tier("default", "any_driver")
def test_differing_verdicts_send_each_remote_address_one_copy(server, ours, theirs):
    address = lead(server, "alias", theirs.ann, theirs.bob)
    lead(server, "forward", theirs.ann, {"address": "never@far.test"})
    lead(server, "forward", theirs.bob, {"address": "once@far.test"})
    console(server, "PATCH", f"{home(theirs.ann)}/filter", {"deny": [ours.ann["address"]]})
    submit(server, ours.ann, [address, theirs.bob["address"], "once@far.test"])
    assert [len(queued(server, to)) for to in ("once@far.test", "never@far.test")] == [1, 0]
    assert len(stored(server, theirs.bob)) == len(stored(server, theirs.ann, "Junk")) == 1


@pytest.mark.parametrize("route", ROUTES)
@pytest.mark.parametrize("cause", ["full", "suspended"])
def test_a_copy_waits_for_its_mailbox(server, ours, theirs, route, cause):
    address = lead(server, route, ours.bob, theirs.ann)
    if cause == "full":
        fill(server, theirs.ann)
    else:
        console(server, "PATCH", f"/domains/{theirs.name}", {"suspended": True})
    send(mail.smtp(server), OUTSIDER, [address])
    mail.wait_for(lambda: cause in (queued(server, address)[0]["last_reply"] or ""), "the deferral")
    console(server, "PATCH", f"/domains/{theirs.name}", {"suspended": False})
    console(server, "PATCH", home(theirs.ann), {"quota": 1_000_000})
    mail.wait_for(lambda: not queued(server, address), "the delivery")
    assert len(stored(server, ours.bob)) == len(stored(server, theirs.ann)) == 1


@pytest.mark.tier("default", "any_driver")
def test_the_address_test_agrees_with_smtp_on_full_mailboxes(server, ours):
    def answers(address):
        test = console(server, "GET", f"/domains/{ours.name}/address-test?address={address}")
        with mail.smtp(server) as client:
            client.ehlo()
            client.mail(OUTSIDER)
            return client.rcpt(address)[0], test["verdict"], [step["outcome"] for step in test["steps"]]

    team = lead(server, "alias", ours.ann, ours.bob)
    fill(server, ours.ann)
    assert answers(ours.ann["address"]) == (452, "mailbox-full", ["full"])
    assert answers(team) == (250, "accepted", ["passed", "full", "mailbox"])
    send(mail.smtp(server), OUTSIDER, [team])
    assert (len(stored(server, ours.ann)), len(stored(server, ours.bob)), len(queued(server, team))) == (0, 1, 1)
    fill(server, ours.bob)
    assert answers(team) == (452, "mailbox-full", ["passed", "full", "full"])

    def answers_with(room):
        """Returns None if a quota warning has arrived meanwhile, and taken some of the room."""
        used = console(server, "GET", home(ours.bob))["used_bytes"]
        console(server, "PATCH", home(ours.bob), {"quota": used + room})
        found = answers(ours.bob["address"])
        return found if console(server, "GET", home(ours.bob))["used_bytes"] == used else None

    for room, answer in (299, (452, "mailbox-full", ["full"])), (300, (250, "accepted", ["mailbox"])):
        assert mail.wait_for(lambda room=room: answers_with(room), "a mailbox without arrivals") == answer


def test_a_copy_expires_only_if_its_sender_gets_a_dsn(new_server):
    server = new_server(accounts=1, config=settings(queue='lifetime = "2s"\n'))
    ours = Tenant(server)
    forged = ours.create("carl")
    fill(server, ours.ann)
    addresses = [lead(server, route, ours.create(f"by-{route}"), ours.ann) for route in ROUTES]
    detailed = {"address": ours.ann["address"].replace("@", "+detail@")}
    addresses.append(lead(server, "alias", ours.create("by-detail"), detailed))
    addresses.append(lead(server, "group", ours.create("by-list"), ours.ann))
    server.command("account", "mailing-list", addresses[-1], "--enabled", "yes")
    for address in addresses:
        send(mail.smtp(server), forged["address"], [address])
    send(mail.lmtp(server), forged["address"], [addresses[0]])
    send(mail.smtp(server), "", [addresses[0]], author=OUTSIDER)

    team = ours.create("team", kind="team")
    fill(server, team)
    send(mail.smtp(server), forged["address"], [lead(server, "alias", ours.create("by-team"), team)])

    last = lead(server, "alias", ours.create("dora"), ours.ann)
    submit(server, ours.bob, [last])
    mail.wait_for(lambda: not queued(server, last), "the expiry")
    assert len(stored(server, ours.ann, subject="could not be delivered")) == 1
    assert ["Mailbox full" in str(message) for message in stored(server, ours.bob, subject="")] == [True]
    assert len(search(server, "status=bounced", ours.ann)) == 1
    mail.wait_for(lambda: metrics(server)["estafette_queue_oldest_entry_age_seconds"] == 0, "the age of the queue")

    for account in (ours.ann, team):
        console(server, "PATCH", home(account), {"quota": 1_000_000})
    mail.wait_for(lambda: not console(server, "GET", "/queue")["items"], "the deliveries")
    assert len(stored(server, ours.ann)) == len(addresses) + 2 and stored(server, forged, subject="") == []
    assert len(search(server, "search=hello&status=bounced")) == 1


@needs("gcc")
def test_a_waiting_copy_concerns_only_the_domain_of_its_mailbox(new_server, tmp_path):
    clock = Clock(tmp_path)
    server = new_server(accounts=1, config=settings(), environment=clock.environment)
    ours, forged, remote = Tenant(server), Tenant(server), Tenant(server)
    fill(server, ours.ann)
    address = lead(server, "alias", ours.bob, ours.ann)
    send(mail.smtp(server), forged.ann["address"], [address])
    submit(server, remote.ann, ["joe@far.test"])
    mail.wait_for(lambda: queued(server, address)[0]["last_reply"], "the first attempt")
    clock.advance(1)
    mail.wait_for(lambda: check(server, "queue")["status"] == "failed", "the check")
    assert check(server, "queue")["names"] == ["far.test"]
    stuck = [console(server, "GET", f"/domains/{one.name}/warnings")["stuck_messages"] for one in (ours, forged, remote)]
    assert stuck == [1, 0, 1]


def test_mail_that_nobody_would_get_is_deferred_once_no_copy_can_wait(server, ours):
    fill(server, ours.ann)
    carl = ours.create("carl")
    assert rules(server, carl, f'redirect "{ours.ann["address"]}";')[0] == 200
    await_directory(server)
    for _ in range(3):
        send(mail.lmtp(server), OUTSIDER, [carl["address"]], "early", text=LARGE * 8)
    for connect, others in (mail.smtp, []), (mail.lmtp, []), (mail.smtp, [ours.bob["address"]]):
        with pytest.raises(smtplib.SMTPDataError, match="4.2.2"):
            send(connect(server), OUTSIDER, [carl["address"], *others])

    # An authenticated sender gets a DSN instead, and one member does not stop a group.
    submit(server, ours.bob, [carl["address"]])
    mail.wait_for(lambda: stored(server, ours.bob, subject="Undelivered"), "the DSN")
    assert len(stored(server, ours.ann, subject="could not be delivered")) == 1
    send(mail.smtp(server), OUTSIDER, [lead(server, "alias", ours.bob, ours.ann)], "group")
    assert len(stored(server, ours.bob, subject="group")) == 1
    mail.wait_for(lambda: search(server, "search=group&status=bounced", ours.ann), "the log")
    console(server, "POST", "/queue/actions", {"action": "delete", "destination": ours.name})


def test_a_dead_destination_is_logged(server, ours, theirs):
    send(mail.smtp(server), OUTSIDER, [lead(server, "alias", ours.ann, {"address": f"gone@{theirs.name}"})])
    assert f"gone@{theirs.name}, which accepts no mail" in str(search(server, "search=hello", ours.admin))


def wait_deferral(server, address, text):
    mail.wait_for(lambda: any(text in (to["last_reply"] or "") for to in queued(server, address)), text)


def test_postmaster_accepts_mail_until_no_copy_can_wait(server, ours):
    address, huge = f"postmaster@{ours.name}", LARGE * 8
    console(server, "PATCH", f"/aliases/{address}", {"destinations": [ours.ann["address"]]})
    fill(server, ours.ann)
    send(mail.smtp(server), OUTSIDER, [address])
    with mail.smtp(server) as early:
        early.ehlo()
        assert early.mail(OUTSIDER)[0] == early.rcpt(address)[0] == 250
        for _ in range(3):
            send(mail.lmtp(server), OUTSIDER, [address], text=huge)
        assert early.data("Subject: hello\r\n\r\nToo late\r\n")[0] == 452
        assert (early.mail(OUTSIDER)[0], early.rcpt(address)[0]) == (250, 452)
    console(server, "PATCH", home(ours.ann), {"quota": 100_000_000})
    mail.wait_for(lambda: not queued(server, address), "the delivery")
    assert console(server, "GET", home(ours.ann))["messages"] >= 5


def test_a_waiting_copy_outlasts_a_deletion_and_a_hold_on_its_author(server, ours, theirs):
    address, number = lead(server, "alias", ours.bob, ours.ann), console(server, "GET", home(ours.ann))["id"]
    fill(server, ours.ann)
    submit(server, theirs.ann, [address])
    server.command("sender", "hold", theirs.ann["address"])
    console(server, "DELETE", f"{home(ours.ann)}?confirm={ours.ann['username']}")
    wait_deferral(server, address, "Mailbox disabled")
    console(server, "POST", f"/deleted/accounts/{number}/restore")
    console(server, "PATCH", home(ours.ann), {"quota": 1_000_000})
    mail.wait_for(lambda: not queued(server, address), "the delivery")
    assert len(stored(server, ours.ann)) == 1


@pytest.mark.parametrize("route", ["direct", "alias", "forward", "redirect"])
def test_mail_of_a_held_account_for_another_customer_waits(server, ours, theirs, route):
    own = ours.ann["address"]
    to = [ours.bob["address"], theirs.ann["address"]] if route == "direct" else [lead(server, route, ours.bob, theirs.ann)]
    server.command("sender", "hold", own)
    await_directory(server)
    submit(server, ours.ann, to)
    assert json.loads(server.command("sender", "purge", own, "--yes", "--json").stdout)["entries"] == 1
    submit(server, ours.ann, to)
    assert [len(stored(server, one)) for one in (ours.bob, theirs.ann)] == [2, 0]
    server.command("sender", "release", own)
    assert len(mail.wait_for(lambda: stored(server, theirs.ann), "the release")) == 1


def test_the_held_mail_for_a_mailbox_is_bounded(server, ours, theirs):
    console(server, "PATCH", home(theirs.ann), {"quota": 100_000_000})
    server.command("sender", "hold", ours.ann["address"])
    await_directory(server)
    for _ in range(3):
        submit(server, ours.ann, [theirs.ann["address"]], text=LARGE * 8)
    with pytest.raises(smtplib.SMTPDataError, match="4.4.5"):
        submit(server, ours.ann, [theirs.ann["address"]])
    server.command("sender", "purge", ours.ann["address"], "--yes")


def test_dsns_exceed_a_quota_by_a_bounded_amount(server, ours):
    fill(server, ours.ann)
    own, text = ours.ann["address"], "Subject: hello\r\n\r\n" + LARGE[:600_000]
    with mail.submission(server, ours.ann) as client:
        for _ in range(3):
            client.sendmail(own, ["a@bounced.test"], text, ["RET=FULL"])
    console(server, "POST", "/queue/actions", {"action": "bounce", "destination": "bounced.test"})
    mail.wait_for(lambda: len(queued(server, own)) == 2 and not queued(server, "a@bounced.test"), "the DSNs")
    assert sum(message.is_multipart() for message in stored(server, ours.ann, subject="")) == 1


def test_a_dsn_that_is_forwarded_to_another_customer_is_filtered(server, ours, theirs):
    lead(server, "forward", ours.ann, theirs.ann)
    submit(server, ours.ann, ["a@returned.test"])
    console(server, "POST", "/queue/actions", {"action": "bounce", "destination": "returned.test"})
    mail.wait_for(lambda: not queued(server, "a@returned.test"), "the DSN")
    copies = [message for to in (ours.ann, theirs.ann) for message in stored(server, to, subject="")]
    assert ["X-Spam-Status" in message for message in copies if message.is_multipart()] == [False, True]


SCRIPTS = {
    "vacation": 'require "vacation"; vacation :mime "Content-Type: text/plain\r\n\r\n{text}";',
    "notify": 'require "enotify"; notify :message "{text}" "mailto:{to}";',
    "reject": 'require "reject"; reject "{text}\r\nDésolé";',
}


def provoke(server, account, action, to, text):
    """Makes the script of `account` write `text` to an address."""
    assert rules(server, account, SCRIPTS[action].format(text=text, to=to))[0] == 200
    with mail.lmtp(server) as client:
        client.sendmail(to, [account["address"]], f"From: {to}\r\nTo: {account['address']}\r\nSubject: hi\r\n\r\nHi\r\n")
    mail.wait_for(lambda: not queued(server, account["address"]), "the reply")


@pytest.mark.parametrize("action", SCRIPTS)
def test_the_mail_of_a_script_is_scanned_and_filtered(server, ours, theirs, action):
    console(server, "PATCH", f"{home(theirs.ann)}/filter", {"deny": [ours.ann["address"]]})
    for to in (theirs.ann, theirs.bob, ours.bob):
        provoke(server, ours.ann, action, to["address"], "I am away")
    (blocked,), (other,) = stored(server, theirs.ann, "Junk", ""), stored(server, theirs.bob, subject="")
    assert blocked["X-Spam-Flag"] == "YES" and "X-Spam-Status" in other and other.get_all("Return-Path") == ["<>"]
    assert len(search(server, "status=junk", theirs.ann)) == 1 and search(server, "status=junk", ours.ann) == []
    assert ["X-Spam-Status" in own for own in stored(server, ours.bob, subject="")] == [False]
    for to in (theirs.bob["address"], "script@far.test"):
        provoke(server, ours.bob, action, to, "this is a virus")
    assert len(stored(server, theirs.bob, subject="")) == 1 and queued(server, "script@far.test") == []
    mail.wait_for(lambda: "virus found" in str(search(server, "recipient=script@far.test", ours.bob)), "the log")


def test_a_ticket_notice_is_filtered_for_another_customer(server, ours, theirs):
    lead(server, "forward", ours.ann, theirs.ann)
    console(server, "PATCH", f"{home(theirs.ann)}/filter", {"deny": [ours.name]})
    ticket = {"subject": "hello", "category": "other", "text": "t"}
    number = call(server, ours.ann, "POST", f"{home(ours.ann)}/tickets", ticket)[1]["number"]
    assert call(server, ours.admin, "POST", f"/tickets/{number}/comments", {"text": "An offer"})[0] < 300
    assert len(stored(server, ours.ann)) == len(stored(server, theirs.ann, "Junk")) == 1


def test_scheduled_mail_is_scanned_and_filtered_when_it_is_due(server, ours, theirs):
    client, own, to = Jmap(server, ours.ann), ours.ann["address"], theirs.ann["address"]
    console(server, "PATCH", f"{home(theirs.ann)}/filter", {"deny": [own]})
    infected, _ = (client.submit(client.draft(own, to, subject), envelope=held(own, to, 2))["id"]
                   for subject in ("this is a virus", "hello"))
    mail.wait_for(lambda: "virus found" in str(client.get("EmailSubmission", infected)), "the refusal")
    mail.wait_for(lambda: stored(server, theirs.ann, "Junk"), "the delivery")
    assert len(stored(server, theirs.ann, "Junk", "")) == 1 and stored(server, theirs.ann, subject="") == []


def test_the_target_of_a_redirect_does_not_forward_its_spam(server, ours, theirs):
    console(server, "PUT", f"{home(theirs.ann)}/forward", {"to": ["spam@far.test"], "keep_copy": False})
    console(server, "PATCH", f"{home(theirs.ann)}/filter", {"deny": [ours.ann["address"]]})
    submit(server, ours.ann, [lead(server, "redirect", ours.bob, theirs.ann)])
    assert len(stored(server, theirs.ann, "Junk")) == 1 and queued(server, "spam@far.test") == []


def test_a_domain_that_blocks_a_sender_spares_the_copy_that_a_member_allows(server, ours):
    console(server, "PATCH", f"/domains/{ours.name}/filter", {"deny": [OUTSIDER]})
    console(server, "PATCH", f"{home(ours.ann)}/filter", {"allow": [OUTSIDER]})
    send(mail.smtp(server), "list@far.test", [lead(server, "alias", ours.ann, ours.bob)], author=OUTSIDER)
    assert [message["X-Spam-Flag"] for message in stored(server, ours.ann)] == [None]
    assert len(stored(server, ours.bob, "Junk")) == len(search(server, "status=junk", ours.bob)) == 1
