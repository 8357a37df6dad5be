"""Forwarded copies pass DMARC, return to their owner if they fail, and never reveal their destination."""

import email
import email.message
import email.policy
import email.utils
import itertools

import dkim
import pytest

import mail
from failpoints import require_failpoints
from nodes import Cluster, Server
from signatures import arrival, keys, signers
from tenants import Tenant, call, console, home
from test_filter import await_directory
from test_filter_senders import key, names, settings  # noqa: F401 (fixtures)
from test_relay import Relay, queued
from test_relay import settings as relay_settings
from test_user_rules import rules

pytestmark = pytest.mark.tier("full", "any_nodes", "any_driver")

ROUTES = ["forward", "alias", "group", "bcc", "sieve"]
NOTICE = "Mail could not be forwarded"
LARGE = "An ordinary line of text.\r\n" * 60_000
numbers = itertools.count()


@pytest.fixture(scope="module")
def relay():
    made = Relay()
    yield made
    made.close()


@pytest.fixture(scope="module")
def node(tmp_path_factory, names, relay):  # noqa: F811
    names.add('mail.good.test. 60 IN TXT "v=spf1 ip4:127.0.0.0/8 -all"')
    names.add('lax.test. 60 IN TXT "v=spf1 ip4:127.0.0.0/8 -all"')
    names.add('_dmarc.lax.test. 60 IN TXT "v=DMARC1; p=none"')
    config = settings(names, "uribl = []\nbulk_recipients = 1000") + relay_settings(relay.port)
    made = Server(tmp_path_factory.mktemp("forwarding"), accounts=1, config=config).start()
    yield made
    made.stop()


@pytest.fixture(scope="module")
def tenant(node):
    return Tenant(node)


class Route:
    """A new `address` that leads to a remote `target`, with its `owner`, and a `sender` who writes to it."""

    def __init__(self, tenant, how, edit="", target=None):
        node, number = tenant.server, next(numbers)
        self.node, self.target, self.sender = node, target or f"secret{number}@secret.test", f"joe{number}@good.test"
        self.address, self.subject = f"u{number}@{tenant.name}", f"Lunch {number}"
        self.owner = tenant.admin if how == "alias" else tenant.create(f"u{number}")
        if how == "alias":
            node.command("alias", "create", self.address, self.target)
        elif how == "sieve":
            assert rules(node, self.owner, f'require "editheader"; {edit} redirect "{self.target}";')[0] == 200
        elif how == "group":
            node.command("account", "members", self.address, "--add", self.target)
        else:
            node.command("account", how, self.address, self.target)
        await_directory(node)
        self.seen = 0
        self.inbox()

    def text(self, fields="", body="Shall we meet at noon?\r\n", author=None):
        return (f"From: {author or f'Joe Lee <{self.sender}>'}\r\nTo: <{self.address}>\r\nSubject: {self.subject}\r\n"
                f"Date: {email.utils.formatdate()}\r\nMessage-ID: <id.{self.sender}>\r\n{fields}\r\n{body}").encode()

    def send(self, text=None, sender=None, to=None, options=()):
        with mail.smtp(self.node) as client:
            client.ehlo("mail.good.test")
            client.sendmail(self.sender if sender is None else sender, to or self.address, text or self.text(),
                            rcpt_options=options)

    def inbox(self):
        """Returns the messages that the owner has got since the last call, once the queue is empty."""
        drain(self.node)
        with mail.imap(self.node, self.owner) as client:
            new = mail.bodies(client)[self.seen:]
        self.seen += len(new)
        return sorted(map(parsed, new), key=lambda message: message["Subject"])

    def bounce(self, relay, action="failed"):
        """Returns the copy at the relay as a server does that has first accepted it."""
        address, copy = arrival(relay, self.target)
        report = (f"From: <MAILER-DAEMON@secret.test>\r\nTo: <{address}>\r\nSubject: Returned\r\n"
                  f"Date: {email.utils.formatdate()}\r\nMessage-ID: <{next(numbers)}@secret.test>\r\nMIME-Version: 1.0\r\n"
                  'Content-Type: multipart/report; report-type=delivery-status; boundary="b"\r\n\r\n'
                  f"--b\r\n\r\n{self.target} is away\r\n--b\r\nContent-Type: message/delivery-status\r\n\r\n"
                  f"Reporting-MTA: dns; secret.test\r\n\r\nFinal-Recipient: rfc822; {self.target}\r\nAction: {action}\r\n"
                  f"Status: 5.1.1\r\n\r\n--b\r\nContent-Type: message/rfc822\r\n\r\nReceived: for <{self.target}>\r\n")
        return report.encode() + copy + b"\r\n--b--\r\n", "", address

    def bare_bounce(self, relay):
        """Like `bounce`, for a server that returns nothing of the message."""
        (command,) = mail.wait_for(lambda: [line for line, to, _ in relay.messages if self.target in to], "the copy")
        field = b"Original-Envelope-Id: " + command.split(b"ENVID=")[1].split()[0]
        report, _, address = self.bounce(relay)
        report = report.replace(b"Reporting-MTA:", field + b"\r\nReporting-MTA:")
        return report.split(b"--b\r\nContent-Type: message/rfc822")[0] + b"--b--\r\n", "", address

    def subjects(self):
        return [message["Subject"] for message in self.inbox()]

    def dsns(self, relay):
        """Returns the action of each DSN for the sender, and checks that none reveals the target."""
        drain(self.node)
        found = [text for _, to, text in relay.messages if self.sender in to]
        for text in found:
            assert not any(word in text for word in (b"secret", b"spelling", b"DNS records", b"Remote-MTA")), text
            assert f"Final-Recipient: rfc822; {self.address}".encode() in text and f"<id.{self.sender}>".encode() in text
        return [text.split(b"\r\nAction: ")[1].split()[0].decode() for text in found]


def parsed(text):
    return email.message_from_bytes(text, policy=email.policy.default)


def drain(node):
    # The shards are listed in turn, and an entry can cause another in an earlier shard.
    mail.wait_for(lambda: not queued(node) and not queued(node), "an empty queue")


def signed(text, key, *more):  # noqa: F811
    return dkim.sign(text, b"key", b"good.test", key[0], include_headers=[b"from", b"subject", *more]) + text


def assert_rewritten(copy, route, domain, reply_to=None):
    message, published = parsed(copy), keys(route.node, "list", domain)
    assert message.get_all("From") == [f'"Joe Lee ({route.sender.replace("@", " at ")})" <forwarded-mail@{domain}>']
    assert message.get_all("Reply-To") == [reply_to or f"Joe Lee <{route.sender}>"] and "Sender" not in message
    assert signers(copy, published) == [(domain, published[0]["selector"])]


@pytest.mark.parametrize("how", ROUTES)
def test_mail_that_passed_by_spf_is_rewritten_and_signed(tenant, relay, how):
    route = Route(tenant, how)
    route.send(route.text(f"Sender: <boss@{tenant.name}>\r\n"))
    assert_rewritten(arrival(relay, route.target)[1], route, tenant.name)


def test_the_srs_domain_signs_and_a_reply_address_stays(node, tenant, relay):
    node.command("srs", "change", "--domain", node.domain)
    route = Route(tenant, "forward")
    route.send(route.text("Reply-To: desk@good.test\r\n"))
    copy = arrival(relay, route.target)[1]
    node.command("srs", "change", "--domain", "")
    assert_rewritten(copy, route, node.domain, "desk@good.test")


@pytest.mark.parametrize("fields, body, covered", [
    pytest.param("", "word " * 280 + "\r\n", b"to", id="long line"),
    pytest.param("X-Spam-Status: No\r\n", "Hello\r\n", b"x-spam-status", id="replaced field"),
    pytest.param("X-Spam-Flag: NO\r\n", "Hello\r\n", b"x-spam-flag", id="removed field"),
    pytest.param("X-Spam-Flag: NO\r\n", LARGE, b"x-spam-flag", id="spooled"),
    pytest.param("", "Hello\r\n", b"x-spam-status", id="added field"),
    pytest.param("", "Hello\r\n", b"delivered-to", id="field added later"),
    pytest.param("", "Hello\r\n", b"x-note", id="field of a script"),
])
def test_a_signature_that_would_break_is_replaced(tenant, relay, key, fields, body, covered):  # noqa: F811
    route = Route(tenant, "sieve", 'addheader "X-Note" "a";')
    route.send(signed(route.text(fields, body), key, covered), "joe@plain.test")
    copy = arrival(relay, route.target)[1]
    assert_rewritten(copy, route, tenant.name)
    assert parsed(copy).get_content().split() == body.split()


def test_a_signature_that_survives_is_left_alone(tenant, relay, key):  # noqa: F811
    route = Route(tenant, "sieve", 'addheader "X-Note" "a";')
    route.send(signed(route.text("X-Note: b\r\n"), key, b"x-note"))
    published = [{"record_name": "key._domainkey.good.test", "record_value": f"v=DKIM1; p={key[1]}"}]
    copy, (own,) = arrival(relay, route.target)[1], keys(route.node, "list", tenant.name)
    assert signers(copy, [own, *published]) == [(tenant.name, own["selector"]), ("good.test", "key")]


def test_a_lenient_customer_gets_no_new_from_on_unverified_mail_or_spam(node, relay):
    tenant = Tenant(node)
    node.command("filter", "policy", "--domain", tenant.name, "--allow", "spammer@good.test", "--threshold", "20",
                 "--off", "dmarc")
    route = Route(tenant, "forward")
    gtube = "XJS*C4JDBQADN1.NSBN3*2IDNEN*GTUBE-STANDARD-ANTI-UBE-TEST-EMAIL*C.34X\r\n"
    for text, sender, is_spam in [
        (route.text(author="<boss@strict.test>"), None, True),
        (route.text(author="<boss@plain.test>"), None, False),
        (route.text(author="<joe@lax.test>"), "joe@lax.test", False),
        (route.text(author=f"<{route.sender}>, <boss@strict.test>"), None, False),
        (route.text("From: <boss@strict.test>\r\n"), None, False),
        (route.text(author="<spammer@good.test>", body=gtube), "spammer@good.test", True),
    ]:
        route.send(text, sender)
        copy = arrival(relay, route.target)[1]
        assert copy.endswith(text) and b"X-Original-From" not in copy
        assert not (is_spam and b"DKIM-Signature" in copy)


@pytest.mark.tier("default", "any_nodes", "any_driver")
@pytest.mark.parametrize("how", ROUTES)
def test_a_refused_copy_returns_to_its_owner(node, tenant, relay, how):
    route = Route(tenant, how, 'addheader "X-Sent-To" "secret";')
    relay.answers[route.target] = [f"550 5.7.26 <{route.target}> takes no such mail"] * 9
    route.send()
    message, notice = route.inbox()
    assert (message["Subject"], message["From"]) == (route.subject, f"Joe Lee <{route.sender}>")
    assert notice["Subject"] == NOTICE and f"<{route.target}>: 550 5.7.26" in notice.get_content()
    assert route.dsns(relay) == ([] if how in ("group", "bcc") else ["failed"])
    # Mail that can have no DSN is kept too, and the notice is not repeated.
    route.send(sender="")
    route.send(options=["NOTIFY=NEVER"])
    assert [message["Subject"] for message in route.inbox()] == [route.subject] * 2 and len(route.dsns(relay)) <= 1


@pytest.mark.parametrize("how", ["forward", "alias", "sieve"])
@pytest.mark.parametrize("way", ["envelope", "list", "policies"])
def test_each_owner_of_a_shared_target_keeps_a_refused_copy(node, tenant, relay, how, way):
    other, first = Tenant(node), Route(tenant, "forward")
    second = Route(other, how, target=first.target)
    to = [first.address, second.address]
    if way == "list":
        node.command("alias", "create", f"both.{first.address}", *to)
        to = f"both.{first.address}"
    elif way == "policies":
        node.command("filter", "policy", "--domain", other.name, "--threshold", "20")
    await_directory(node)
    relay.answers[first.target] = ["550 5.1.1 gone"] * 9
    first.send(to=to)
    assert first.subjects() == second.subjects() == [first.subject, NOTICE]


@pytest.mark.parametrize("bounce", [Route.bounce, Route.bare_bounce])
def test_a_shared_target_gets_one_copy_whose_late_bounce_reaches_each_owner(tenant, relay, bounce):
    first = Route(tenant, "forward")
    second = Route(tenant, "forward", target=first.target)
    first.send(to=[first.address, second.address])
    first.send(*bounce(first, relay))
    assert first.subjects() == second.subjects() == ["Returned"]
    assert not any(first.target in to for _, to, _ in relay.messages)


@pytest.mark.parametrize("how", ROUTES)
def test_a_late_bounce_without_the_message_reaches_the_owner(tenant, relay, how):
    route = Route(tenant, how)
    route.send()
    route.inbox()
    route.send(*route.bare_bounce(relay))
    assert route.subjects() == [NOTICE if how == "bcc" else "Returned"]
    notices = [text for _, to, text in relay.messages if route.sender in to]
    assert len(notices) == (how not in ("group", "bcc")) and b"secret" not in b"".join(notices)


@pytest.mark.parametrize("how", ["forward", "alias"])
def test_bounces_do_not_go_to_the_domain_of_another_customer(node, tenant, relay, how):
    route, probe = Route(tenant, how), f"probe@{Tenant(node).name}"
    node.command("alias", "create", probe, route.address)
    await_directory(node)
    route.send(to=probe)
    address, copy = arrival(relay, route.target)
    assert address.endswith(f"@{tenant.name}")
    assert_rewritten(copy, route, tenant.name)


def test_a_sender_too_long_for_srs_gets_no_bounce_from_the_target(tenant, relay):
    route = Route(tenant, "forward")
    route.send(sender=f"{'a' * 495}@good.test")
    assert arrival(relay, route.target)[0] == ""


def test_failures_follow_a_renamed_account_and_not_its_old_address(node, tenant, relay):
    route = Route(tenant, "forward")
    route.send()
    bounce = route.bare_bounce(relay)
    relay.answers[route.target] = ["451 4.3.0 later"] * 1000
    route.send()
    mail.wait_for(lambda: "later" in str(queued(node)), "the first attempt")
    username, old = route.owner["username"], route.address.split("@")[0]
    node.command("account", "address", "add", username, f"new.{route.address}")
    node.command("account", "change", username, "--primary", f"new.{route.address}")
    node.command("account", "address", "remove", username, old)
    successor = tenant.create(old)
    await_directory(node)
    relay.answers[route.target] = ["550 5.1.1 gone"]
    route.send(*bounce)
    assert route.subjects() == [route.subject, NOTICE, "Returned"] and not mail.bodies(mail.imap(node, successor))


@pytest.mark.tier("full", "cluster")
def test_a_refused_copy_is_kept_once_across_a_failover(tmp_path, relay):
    """The leader dies after it has stored the message for the owner, and before it has recorded that."""
    require_failpoints()
    cluster = Cluster(tmp_path, 3, accounts=1, shards=1, config=relay_settings(relay.port),
                      environment={"FAILPOINTS": "forward::after_return=return"})
    try:
        route = Route(Tenant(cluster.start()), "forward")
        relay.answers[route.target] = ["550 5.1.1 gone"] * 9
        route.send()
        with mail.imap(cluster, route.owner) as client:
            mail.wait_for(lambda: len(mail.bodies(client)) >= 2, "the message and the notice")
        assert queued(cluster) and not any(route.sender in to for _, to, _ in relay.messages)
        for member in cluster.nodes:
            member.kill()
            mail.wait_for(lambda gone=member.number: all(group["leader"] not in (None, gone)
                                                         for group in cluster.status()["groups"]), "new leaders")
            member.environment = {}
            member.start()
            cluster.settle()
        mail.wait_for(lambda: any(route.sender in to for _, to, _ in relay.messages), "the DSN", 90)
        assert route.subjects() == [route.subject, NOTICE] and route.dsns(relay) == ["failed"]
    finally:
        cluster.stop()


def test_an_administrator_does_not_get_mail_that_a_member_has(node, tenant, relay):
    route = Route(tenant, "alias")
    node.command("alias", "create", f"both.{route.address}", route.address, tenant.bob["address"])
    relay.answers[route.target] = ["550 5.1.1 gone"]
    route.send(to=f"both.{route.address}")
    (notice,) = route.inbox()
    assert notice["Subject"] == NOTICE and route.subject not in notice.get_content() and not route.dsns(relay)


def test_a_refused_copy_waits_for_a_full_mailbox(node, tenant, relay):
    route = Route(tenant, "forward")
    node.command("account", "quota", route.address, "500")
    await_directory(node)
    relay.answers[route.target] = ["550 5.1.1 gone"]
    route.send()
    mail.wait_for(lambda: "Mailbox full" in str(queued(node)), "the waiting copy")
    node.command("account", "quota", route.address, "1M")
    assert [message["Subject"] for message in route.inbox()] == [route.subject, NOTICE]


def test_a_copy_that_an_operator_bounces_is_not_kept(node, tenant, relay):
    route = Route(tenant, "forward")
    relay.answers[route.target] = ["451 4.3.0 later"] * 1000
    route.send()
    mail.wait_for(lambda: "later" in str(queued(node)), "the first attempt")
    node.command("queue", "bounce", queued(node)[0]["id"])
    assert not route.inbox() and route.dsns(relay) == ["failed"]


def test_an_expired_copy_is_kept_and_its_delay_reveals_nothing(new_server, relay):
    node = new_server(config=relay_settings(relay.port, 'lifetime = "8s"\ndelay_warning = "1s"'), accounts=1)
    route = Route(Tenant(node), "forward")
    relay.answers[route.target] = [f"452 4.2.2 {route.target} is full"] * 1000
    route.send()
    assert [message["Subject"] for message in route.inbox()] == [route.subject, NOTICE]
    assert route.dsns(relay) == ["delayed", "failed"]


@pytest.mark.parametrize("how, action", [("forward", "relayed"), ("bcc", "delivered")])
def test_a_success_dsn_is_ours(tenant, relay, how, action):
    route = Route(tenant, how)
    route.send(options=["NOTIFY=SUCCESS"])
    assert route.dsns(relay) == [action]
    assert b"NOTIFY=FAILURE" in relay.rcpt_lines[route.target].split()


@pytest.mark.parametrize("how", ROUTES)
def test_a_late_bounce_goes_to_the_owner(tenant, relay, how):
    route = Route(tenant, how)
    route.send()
    route.inbox()
    route.send(*route.bounce(relay))
    (message,) = route.inbox()
    assert message["Subject"] == (NOTICE if how == "bcc" else "Returned") and route.target in str(message)
    assert route.dsns(relay) == ([] if how in ("group", "bcc") else ["failed"])


@pytest.mark.parametrize("subject, encoding, is_failure", [
    ("Returned", "quoted-printable", True), ("Returned", "base64", True), ("Warning: message delayed", "7bit", False),
])
def test_a_report_in_prose_is_decoded_and_may_be_a_delay(tenant, relay, subject, encoding, is_failure):
    route = Route(tenant, "forward")
    route.send()
    address, copy = arrival(relay, route.target)
    report = email.message.EmailMessage(email.policy.SMTP.clone(max_line_length=60))
    report["From"], report["To"], report["Subject"] = "MAILER-DAEMON@secret.test", address, subject
    report["Date"], report["Message-ID"] = email.utils.formatdate(), f"<{next(numbers)}@secret.test>"
    report.set_content(f"This message has not arrived:\n\n{copy.decode()}", cte=encoding)
    route.send(report.as_bytes(), "", address)
    assert [message["Subject"] for message in route.inbox()] == [subject] * is_failure
    assert sum(route.sender in to for _, to, _ in relay.messages) == is_failure


def test_a_refusal_reaches_a_renamed_owner_and_tells_a_hosted_sender_nothing(node, relay):
    tenant = Tenant(node)
    sender, route = Tenant(node).ann, Route(tenant, "forward")
    relay.answers[route.target] = [f"451 4.3.0 {route.target} later"] * 1000
    with mail.submission(node, sender) as client:
        client.sendmail(sender["address"], [route.address], route.text(author=sender["address"]))
    mail.wait_for(lambda: "later" in str(queued(node)), "the first attempt")
    seen = [call(node, sender, "GET", path) for path in ("/traces", "/queue", f"/senders/{sender['username']}")]
    node.command("domain", "rename", tenant.name, f"new-{tenant.name}")
    route.owner["address"] = route.address.replace("@", "@new-")
    relay.answers[route.target] = [f"550 5.1.1 {route.target} gone"]
    assert [message["Subject"] for message in route.inbox()] == [route.subject, NOTICE]
    (dsn,) = mail.bodies(mail.imap(node, sender))
    assert "secret" not in str([seen, dsn, call(node, sender, "GET", "/traces")])
    assert not call(node, sender, "GET", f"/traces?search={route.target}")[1]["items"]


def test_other_mail_from_the_target_reaches_nobody(tenant, relay):
    route = Route(tenant, "forward")
    route.send()
    warning, _, address = route.bounce(relay, "delayed")
    route.send(warning, "", address)
    route.send(route.text("Auto-Submitted: auto-replied\r\n", author=route.target), "", address)
    assert not route.inbox() and not route.dsns(relay)
    # With an altered token, neither the owner nor the address is known.
    route.send(warning.replace(b"delayed", b"failed").replace(b"k u", b"k x"), "", address)
    notice = arrival(relay, route.sender)[1]
    assert b"delivery problem" in notice and b"secret" not in notice and not route.inbox()


@pytest.mark.parametrize("is_colleague", [True, False])
def test_a_hosted_sender_learns_no_more(node, tenant, relay, is_colleague):
    sender, route = tenant.ann if is_colleague else Tenant(node).ann, Route(tenant, "forward")
    with mail.submission(node, sender) as client:
        client.sendmail(sender["address"], [route.address], route.text(author=sender["address"]))
    route.send(*route.bounce(relay))
    (dsn,) = mail.wait_for(lambda: mail.bodies(mail.imap(node, sender)), "the DSN")
    status, traces = call(node, sender, "GET", "/traces")
    assert b"Action: failed" in dsn and b"secret" not in dsn and status == 200 and "secret" not in str(traces)


def test_adding_members_enables_a_group_within_the_callers_rights(node, tenant):
    team, member = tenant.create("team"), tenant.create("member")
    path, change = f"{home(team)}/members", {"add": [member["address"]]}
    assert not console(node, "PATCH", path, {**change, "enable": False})["services"]["group"]
    node.command("account", "members", team["address"], "--add", member["address"])
    route = Route(tenant, "forward")
    route.send(to=team["address"])
    assert len(mail.bodies(mail.imap(node, member))) == 1
    node.command("account", "services", team["address"], "--off", "group")
    assert call(node, tenant.admin, "PATCH", path, change)[0] == 403
