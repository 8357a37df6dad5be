"""Tests the Sieve extensions that reject, notify, edit the header, or ask about the account."""

import email
import email.policy
import smtplib

import pytest

import mail
from api import local
from nodes import Server
from signatures import arrival
from tenants import console
from test_filter import CONFIG, ask, await_directory, send
from test_message_log import search
from test_relay import Relay, queued, settings
from test_user_rules import SPAM, folder, rules, subjects, write

pytestmark = pytest.mark.tier("full", "any_nodes", "any_driver")

REQUIRE = ('require ["body", "copy", "duplicate", "editheader", "enotify", "environment", "ereject", "fileinto", "include", '
           '"mailbox", "reject", "spamtestplus", "special-use", "variables", "virustest"];\n')
STRANGER = "ann@other.test"


@pytest.fixture(scope="module")
def relay():
    made = Relay()
    yield made
    made.close()


@pytest.fixture(scope="module")
def node(tmp_path_factory, relay):
    config = CONFIG.replace("bulk_recipients = 5", "bulk_recipients = 1000")
    config += settings(relay.port, '[limits]\n[storage]\nspool_threshold = "256KiB"')
    made = Server(tmp_path_factory.mktemp("sieve-extensions"), accounts=40, shards=2, config=config).start()
    yield made
    made.stop()


@pytest.fixture(scope="module")
def account(node):
    """Returns a function that takes an unused account, and installs a script if it is given one."""
    unused = iter(node.accounts[1:])

    def take(script=None):
        taken = next(unused)
        if script:
            install(node, taken, script)
        return taken
    return take


def install(node, account, script):
    status, answer = rules(node, account, REQUIRE + script)
    assert status == 200, answer
    await_directory(node)


def text(subject, header="", body="Text\r\n"):
    return f"From: <{STRANGER}>\r\nSubject: {subject}\r\n{header}\r\n{body}".encode()


def deliver(node, recipients, message, sender=STRANGER):
    """Delivers by LMTP, and returns the reply for each recipient."""
    with mail.lmtp(node) as client:
        client.ehlo()
        client.mail(sender)
        assert [client.rcpt(one["address"])[0] for one in recipients] == [250] * len(recipients)
        return [client.data(message), *(client.getreply() for _ in recipients[1:])]


def accepted(node, recipients, message, **options):
    assert {code for code, _ in deliver(node, recipients, message, **options)} == {250}


def drain(node):
    mail.wait_for(lambda: queued(node) == [], "an empty queue")


def relayed(relay, recipient):
    return [message for _, recipients, message in relay.messages if recipient in recipients]


def parsed(message):
    return email.message_from_bytes(message, policy=email.policy.default)


@pytest.mark.tier("default", "any_nodes", "any_driver")
def test_a_rejection_is_the_reply_to_the_message(node, account):
    refusing, other = account('reject "Not here.\r\nTry the office.";'), account()
    with pytest.raises(smtplib.SMTPDataError) as refusal:
        send(node, refusing["address"], "unwanted", "The meeting is at ten.")
    assert refusal.value.args == (550, b"5.7.1 Not here.\n5.7.1 Try the office.")
    trace, = mail.wait_for(lambda: search(node, "search=unwanted"), "the trace")
    assert [one["status"] for one in trace["recipients"]] == ["rejected"]
    install(node, refusing, 'ereject "Refusé";')
    first, second = deliver(node, [refusing, other], text("both"))
    assert (first, second[0]) == ((550, b"5.7.1 Message rejected by the recipient's mail filter"), 250)
    assert (subjects(node, refusing), subjects(node, other)) == ([], ["both"])


@pytest.mark.parametrize("command, report", [("reject", "disposition-notification"), ("ereject", "delivery-status")])
def test_a_rejection_by_one_of_two_smtp_recipients_is_a_notice(node, relay, account, command, report):
    refusing, other, sender = account(f'{command} "Non, désolé.";'), account(), f"{command}@sender.test"
    send(node, refusing["address"], "list", "The meeting is at nine.", sender, "Precedence: list\r\n", [other["address"]])
    send(node, refusing["address"], "personal", "The meeting is at ten.", sender, also=[other["address"]])
    reverse_path, notice = arrival(relay, sender)
    assert (reverse_path, parsed(notice)["Subject"]) == ("", "Rejected: personal") and b"meeting" not in notice
    reason, fields = parsed(notice).iter_parts()
    assert "Non, désolé." in reason.get_content() and fields.get_content_type() == f"message/{report}"
    assert (subjects(node, refusing), subjects(node, other)) == ([], ["list", "personal"])
    drain(node)
    assert relayed(relay, sender) == []


def test_a_rejection_by_a_group_member_or_with_a_keep_is_no_refusal(node, account):
    refusing, confused, writer = account('reject "No.";'), account('keep; reject "No.";'), account()
    group = f"team@{node.domain}"
    console(node, "POST", "/aliases", {"address": group, "destinations": [refusing["address"], confused["address"]]})
    await_directory(node)
    write(node, writer, group, "to the team")
    drain(node)
    assert [subjects(node, one) for one in (refusing, confused, writer)] == [[], ["to the team"], []]


@pytest.mark.tier("default", "three_nodes", "any_driver")
def test_duplicates_are_recognized_per_account_on_any_node(node, account):
    script = 'if duplicate { fileinto "Again"; }'
    first, second = account(script), account(script)
    for number, recipients in enumerate([[first], [first, second], [first, second]]):
        accepted(node.nodes[number % len(node.nodes)], recipients, text(number, "Message-ID: <same@other.test>\r\n"))
    accepted(node, [first], text("other", "Message-ID: <Same@other.test>\r\n"))
    assert (subjects(node, first), subjects(node, first, "Again")) == (["0", "other"], ["1", "2"])
    assert (subjects(node, second), subjects(node, second, "Again")) == (["1"], ["2"])


def test_the_retry_of_a_deferred_message_is_no_duplicate(node, account):
    full = account("if duplicate { discard; }")
    message = text("large", "Message-ID: <large@other.test>\r\n", "A line of text.\r\n" * 10_000)
    for quota, code in ((100_000, 452), (10_000_000, 250), (10_000_000, 250)):
        ask(node, "PATCH", f"/accounts/{full['username']}", {"quota": quota})
        await_directory(node)
        assert deliver(node, [full], message)[0][0] == code
    assert subjects(node, full) == ["large"]


@pytest.mark.parametrize("lines", [1, 150_000], ids=["small", "spooled"])
def test_header_edits_reach_only_the_copies_of_the_script(node, relay, account, lines):
    far, other, body = f"edited{lines}@elsewhere.test", account(), "".join(f"Line {n}\r\n" for n in range(lines))
    editing = account(f'''fileinto :copy "Before"; deleteheader "X-Old"; deleteheader "Received";
        addheader :last "X-New" "été"; redirect :copy "{far}";''')
    accepted(node, [editing, other], text("edited", "X-Old: a\r\n", body))

    def stored(owner, mailbox="INBOX"):
        with mail.imap(node, owner) as client:
            return mail.bodies(client, mailbox)[0]

    original, edited = stored(other), stored(editing)
    assert stored(editing, "Before") == original and original.endswith(text("edited", "X-Old: a\r\n", body))
    assert edited == original.replace(b"X-Old: a", b"X-New: =?utf-8?b?w6l0w6k=?=")
    assert arrival(relay, far)[1].endswith(edited[edited.index(b"From: "):])


def test_a_redirect_cannot_name_another_author(node, relay, account):
    editing, other = account(), account()
    for author, shown in ((editing["address"], editing["address"]), (other["address"], STRANGER)):
        install(node, editing, f'deleteheader "From"; addheader "From" "{author}"; redirect "author@elsewhere.test";')
        accepted(node, [editing], text("authored"))
        assert parsed(arrival(relay, "author@elsewhere.test")[1])["From"] == shown


def test_a_redirect_cannot_change_what_another_author_wrote(node, relay, account):
    editing, edit = account(), 'deleteheader "Subject"; addheader "Subject" "changed"; redirect "reader@elsewhere.test";'
    as_author = f'deleteheader "From"; addheader "From" "{editing["address"]}";'
    for script, subject in ((edit, "written"), (as_author + edit, "changed")):
        install(node, editing, script)
        accepted(node, [editing], text("written"))
        assert parsed(arrival(relay, "reader@elsewhere.test")[1])["Subject"] == subject


def test_repeated_runs_of_one_script_leave_work_for_other_recipients(node, account):
    costly = 'if body :raw :contains ["no such text", "nor this one"] { stop; }' * 48  # Most of the work of one script.
    nested = "".join(f'if mailboxexists "{name}" {{ ' for name in "ABCDEF")
    scripts = (costly + 'fileinto "Filed";', costly + nested + "keep;" + "}" * 6, costly + 'fileinto "Filed";')
    before, repeated, after = recipients = [account(script) for script in scripts]
    with mail.imap(node, repeated) as client:
        assert [client.create(name)[0] for name in "ABCDEF"] == ["OK"] * 6
    accepted(node, recipients, text("costly", body="A line of text.\r\n" * 58_000))
    assert [subjects(node, before), subjects(node, repeated), subjects(node, after)] == [[], ["costly"], []]
    assert subjects(node, before, "Filed") == subjects(node, after, "Filed") == ["costly"]


@pytest.mark.tier("default", "any_nodes", "any_driver")
def test_a_notification_is_sent_and_causes_no_other(node, relay, account):
    first, second = account(), account('notify "mailto:second@elsewhere.test";')
    install(node, first, f'''if header :matches "subject" "*" {{ notify :from "{second["address"]}" :importance "1"
        :message "Reçu : ${{1}}" "mailto:pager@elsewhere.test?cc={second["address"]}&body=Look"; }}''')
    accepted(node, [first], text("automatic", "Auto-Submitted: auto-generated\r\n"))
    accepted(node, [first], text("urgent"))
    reverse_path, sent = arrival(relay, "pager@elsewhere.test")
    sent = parsed(sent)
    assert (reverse_path, sent["From"], sent["Subject"], sent["Importance"]) == ("", first["address"], "Reçu : urgent", "high")
    assert sent["Auto-Submitted"].startswith("auto-notified") and sent.get_content().strip() == "Look"
    drain(node)
    assert (subjects(node, first), subjects(node, second)) == (["automatic", "urgent"], ["Reçu : urgent"])
    assert relayed(relay, "pager@elsewhere.test") + relayed(relay, "second@elsewhere.test") == []


@pytest.mark.tier("full", "three_nodes", "any_driver")
def test_notifications_obey_the_sending_limits_and_the_permission_to_forward(node, relay, account):
    # An address in a variable cannot be checked when the script is stored.
    limited, confined = (account(f'set "to" "{name}@elsewhere.test"; notify "mailto:${{to}}";') for name in ("limited", "confined"))
    node.command("sender", "limit", limited["address"], "--messages-per-hour", "1")
    ask(node, "PATCH", f"/accounts/{confined['username']}/permissions", {"forward_outside": False})
    await_directory(node)
    accepted(node, [limited, confined], text("first"))
    arrival(relay, "limited@elsewhere.test")
    for one in node.nodes:
        mail.wait_for(lambda: ask(one, "GET", f"/senders/{limited['address']}")["day"]["messages"] == 1, "the count")
    accepted(node, [limited], text("second"))
    drain(node)
    assert relayed(relay, "limited@elsewhere.test") + relayed(relay, "confined@elsewhere.test") == []
    assert (subjects(node, limited), subjects(node, confined)) == (["first", "second"], ["first"])


def test_scripts_see_the_mailboxes_and_their_special_uses(node, account):
    owner = account(r'''if header "subject" "junk" { fileinto :specialuse "\\Junk" "Fallback"; }
        elsif header "subject" "old" { fileinto :specialuse "\\Archive" "Fallback"; }
        elsif allof (mailboxexists ["INBOX", "Work"], specialuse_exists "Pourriel" "\\Junk") { fileinto "Work"; }''')
    accepted(node, [owner], text("before"))
    with mail.imap(node, owner) as client:
        assert (client.create("Work")[0], client.rename("Junk", "Pourriel")[0]) == ("OK", "OK")
    for subject in ("after", "junk", "old"):
        accepted(node, [owner], text(subject))
    found = [subjects(node, owner, mailbox) for mailbox in ("INBOX", "Work", "Pourriel", "Fallback")]
    assert found == [["before"], ["after"], ["junk"], ["old"]]


def test_scripts_see_the_verdict_and_the_client(node, account):
    owner = account('''if spamtest :percent :matches "*" { addheader "X-Percent" "${1}"; }
        if spamtest :matches "*" { addheader "X-Grade" "${1}"; }
        if allof (virustest "0", environment :matches "remote-ip" "*") { addheader "X-Client" "${1}"; }''')
    ask(node, "PATCH", f"/accounts/{owner['username']}/filter", {"mode": "tag"})
    await_directory(node)
    send(node, owner["address"], "good", "The meeting is at ten.")
    send(node, owner["address"], "bad", SPAM, extra="X-Spam-Score: 0\r\n")
    write(node, account(), owner["address"], "not filtered")
    good, bad, submitted = folder(node, owner)
    assert int(good["X-Percent"]) < 50 <= int(bad["X-Percent"])
    assert int(submitted["X-Grade"]) == 0 < int(good["X-Grade"]) <= 5 < int(bad["X-Grade"])
    assert good["X-Client"].startswith("127.")


def test_a_script_includes_another_of_the_account(node, account):
    owner = account('global "to"; include "shared"; fileinto "${to}";')
    accepted(node, [owner], text("missing"))
    trace, = mail.wait_for(lambda: search(node, "search=missing"), "the trace")
    assert 'script "shared" does not exist' in trace["recipients"][0]["disposition"]
    path, shared = f"/api/v1/accounts/{owner['username']}/sieve-scripts/shared", REQUIRE + 'set "global.to" "Included";'
    assert local(node, "PUT", path, shared.encode(), {"content-type": "application/sieve"})[0] == 200
    await_directory(node)
    accepted(node, [owner], text("found"))
    assert (subjects(node, owner), subjects(node, owner, "Included")) == (["missing"], ["found"])
