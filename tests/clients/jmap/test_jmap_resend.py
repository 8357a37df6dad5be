"""Read receipts and redirection by JMAP, and the privacy of the client's address."""

import email.utils
import json
from concurrent.futures import ThreadPoolExecutor

import pytest

import mail
from jmap import USING, WEBMAIL, Jmap
from signatures import arrival, keys, signers
from tenants import Tenant, call, console
from test_filter import await_directory
from test_filter_senders import key, names  # noqa: F401 (fixtures)
from test_forwarding import LARGE, drain, node, numbers, parsed, relay, signed  # noqa: F401
from test_jmap_access import token

pytestmark = pytest.mark.tier("full", "any_driver")

DISPLAYED = {"actionMode": "manual-action", "sendingMode": "mdn-sent-manually", "type": "displayed"}


class User(Jmap):
    using = [*USING, WEBMAIL, "urn:ietf:params:jmap:mdn"]

    def __init__(self, server, account, headers=None):
        super().__init__(server, account, headers)
        self.address, self.identity = account["address"], self("Identity/get")["list"][0]["id"]

    def text(self, author="joe@good.test", fields="", body="Shall we meet at noon?\r\n"):
        return (f"From: Joe Lee <{author}>\r\nTo: <{self.address}>\r\nSubject: Lunch\r\nDate: {email.utils.formatdate()}\r\n"
                f"Message-ID: <{next(numbers)}@good.test>\r\n{fields}\r\n{body}").encode()

    def emails(self):
        return set(self("Email/query")["ids"])

    def source(self, id):
        return self.download(self.get("Email", id, "blobId")["blobId"]).read()

    def receive(self, text):
        before = self.emails()
        with mail.smtp(self.server) as client:
            client.ehlo("mail.good.test")
            client.sendmail("joe@good.test", self.address, text)
        return (self.emails() - before).pop()

    def store(self, text):
        new = {"blobId": self.upload(text), "mailboxIds": {self.mailbox("inbox"): True}}
        return self("Email/import", emails={"new": new})["created"]["new"]["id"]

    def asked_by(self, address):
        return self.store(self.text(fields=f"Disposition-Notification-To: {address}\r\n"))

    def receipt(self, id, **more):
        """Returns the type of the error, if there is one."""
        name, response = self.request(("MDN/send", {
            "identityId": self.identity, "send": {"r": {"forEmailId": id, "disposition": DISPLAYED} | more},
            "onSuccessUpdateEmail": {"#r": {"keywords/$mdnsent": True}}}))[0]
        return response["type"] if name == "error" else response["notSent"] and response["notSent"]["r"]["type"]

    def redirect(self, id, to, how="keepFrom", sender=None, **more):
        """Returns the type of the error, if there is one."""
        envelope = {"mailFrom": {"email": self.address if sender is None else sender}, "rcptTo": [{"email": to}]}
        return self.submit(id, redirect=how, envelope=envelope, **more).get("type")


@pytest.fixture
def tenant(node):
    return Tenant(node)


@pytest.fixture
def ann(node, tenant):
    return User(node, tenant.ann)


def test_a_receipt_leaves_once_and_can_be_parsed(node, tenant, relay, ann):
    id = ann.asked_by("Joe <once@good.test>")
    with ThreadPoolExecutor(4) as pool:
        outcomes = list(pool.map(lambda _: ann.receipt(id, textBody="Lu à midi", reportingUA="a\r\nError: b"), range(4)))
    assert (outcomes.count(None), outcomes.count("mdnAlreadySent")) == (1, 3)
    sender, text = arrival(relay, "once@good.test")
    drain(node)
    assert sender == "" and not any("once@good.test" in to for _, to, _ in relay.messages)
    assert signers(text, keys(node, "list", tenant.name))[0][0] == tenant.name and b"127.0.0.1" not in text
    report, original = parsed(text).get_payload(1).get_payload(0), parsed(ann.source(id))["Message-ID"]
    assert (report["Disposition"], report["Original-Message-ID"]) == ("manual-action/MDN-sent-manually; displayed", original)
    good, bad = ann.upload(text), ann.upload(ann.text())
    response = ann("MDN/parse", blobIds=[good, bad, "none"])
    assert (response["notParsable"], response["notFound"]) == ([bad], ["none"])
    found = [response["parsed"][good][name] for name in ("disposition", "finalRecipient", "textBody", "error")]
    assert found == [DISPLAYED, f"rfc822; {ann.address}", "Lu à midi", None]
    assert ann.receipt(ann.store(b"Disposition-Notification-To: joe@good.test\r\n" + text)) == "forbidden"


def test_a_refused_receipt_leaves_the_request_open(node, tenant, ann):
    id = ann.asked_by(f"nobody@{tenant.name}")
    assert ann.receipt(id) == "invalidRecipients"
    assert ann.receipt(id, finalRecipient=f"rfc822; {tenant.bob['address']}") == "forbiddenFrom"
    assert ann.receipt(id, extensionFields={"A\r\nB": "c"}) == "invalidProperties"
    assert ann.error("MDN/send", identityId=ann.identity, send={"r": {"forEmailId": id}}) == "invalidArguments"
    assert User(node, tenant.ann, token(node, tenant.ann, areas=["jmap"], read_only=True)).receipt(id) == "accountReadOnly"
    assert ann.get("Email", id, "keywords")["keywords"] == {}
    assert ann.receipt(ann.store(ann.text())) == "notFound"
    assert ann.receipt(ann.asked_by(", ".join(f"a{number}@good.test" for number in range(6)))) == "notFound"


@pytest.mark.parametrize("body", ["Shall we meet at noon?\r\n", LARGE], ids=["small", "large"])
def test_verified_mail_is_redirected_unchanged_and_signed_by_the_users_domain(node, tenant, relay, key, ann, body):
    text = signed(ann.text(body=body), key)
    id = ann.receive(text)
    assert [ann.redirect(id, "far@else.test", idempotencyKey="k") for _ in range(2)] == [None, None]
    sender, copy = arrival(relay, "far@else.test")
    drain(node)
    assert sender == ann.address and not any("far@else.test" in to for _, to, _ in relay.messages)
    assert copy.endswith(text) and copy.count(b"DKIM-Signature:") == 2 and b"X-Spam-Status" not in copy
    assert signers(copy, keys(node, "list", tenant.name))[0][0] == tenant.name
    assert (parsed(copy)["Resent-From"], parsed(copy)["Resent-To"]) == (ann.address, "far@else.test")


def test_a_redirection_cannot_forge_an_author(node, tenant, key, ann):
    bob, genuine = User(node, tenant.bob), ann.receive(signed(ann.text(), key))
    claims = "Authentication-Results: x;\r\n\tdmarc=pass\r\nX-Authenticated-Domain: plain.test\r\n"
    for id in [
        ann.store(ann.text(bob.address)),
        ann.store(ann.source(genuine).replace(b"noon", b"dawn")),
        ann.receive(claims.encode() + ann.text("boss@plain.test")),
        ann.receive(ann.text(bob.address)),
        ann.store(ann.text(ann.address, f"From: {bob.address}\r\n")),
    ]:
        assert ann.redirect(id, bob.address) == "forbiddenFrom"
    for how in ("keepFrom", "replaceFrom"):
        assert ann.redirect(genuine, bob.address, how, sender=bob.address) == "forbiddenMailFrom"
        assert ann.redirect(genuine, bob.address, how, sender="") == "invalidProperties"
    assert not bob.emails()
    other = User(node, Tenant(node).ann)
    for user in (bob, other):
        assert ann.redirect(genuine, user.address) is None
        assert parsed(user.source(user.emails().pop()))["From"] == "Joe Lee <joe@good.test>"
    assert ann.redirect(ann.store(ann.text(ann.address)), bob.address) is None


def test_a_claim_to_the_authors_domain_stops_no_redirection(node, tenant, key, ann):
    squatter = Tenant(node)
    console(node, "POST", "/domains", {"name": "good.test", "customer": squatter.name, "waive_proof": False})
    try:
        assert ann.redirect(ann.receive(signed(ann.text(), key)), tenant.bob["address"]) is None
    finally:
        console(node, "DELETE", "/domains/good.test?confirm=good.test&purge=true")


def test_other_mail_is_redirected_from_the_own_address(node, tenant, relay, ann):
    id = ann.store(ann.text(fields=f"Sender: <boss@{tenant.name}>\r\nBcc: <hidden@good.test>\r\n"))
    assert ann.redirect(id, "own@else.test", "replaceFrom") is None
    copy = arrival(relay, "own@else.test")[1]
    assert parsed(copy).get_all("From") == [f'"Joe Lee (joe at good.test)" <{ann.address}>']
    assert parsed(copy)["Reply-To"] == "Joe Lee <joe@good.test>" and b"boss@" not in copy and b"hidden@" not in copy
    assert signers(copy, keys(node, "list", tenant.name))[0][0] == tenant.name
    assert copy.endswith(b"\r\n\r\nShall we meet at noon?\r\n")


def test_recipients_do_not_learn_the_address_of_the_client(node, tenant, ann):
    for account in (tenant.bob, Tenant(node).ann):
        user = User(node, account)
        assert "id" in ann.submit(ann.draft(ann.address, user.address, "Private"))
        assert b"127.0.0.1" not in user.source(user.emails().pop())
        seen = json.dumps(call(node, account, "GET", "/traces?search=Private"))
        assert ann.address in seen and "127.0.0.1" not in seen
    assert "127.0.0.1 (jmap)" in json.dumps(console(node, "GET", "/traces?search=Private"))


def test_a_hold_keeps_receipts_and_redirections(node, relay, key, ann):
    id = ann.receive(signed(ann.text(fields="Disposition-Notification-To: held@good.test\r\n"), key))
    node.command("sender", "hold", ann.address)
    await_directory(node)
    assert (ann.receipt(id), ann.redirect(id, "held@else.test")) == (None, None)
    path = f"/queue?account={ann.address}"
    mail.wait_for(lambda: [bool(entry["hold"]) for entry in console(node, "GET", path)["items"]] == [True, True], "the hold")
    node.command("sender", "release", ann.address)
    for address in ("held@good.test", "held@else.test"):
        arrival(relay, address)


def test_a_receipt_includes_the_original_on_request(relay, ann):
    for address, included in (("whole@good.test", True), ("bare@good.test", False)):
        id = ann.asked_by(address)
        assert ann.receipt(id, includeOriginalMessage=included) is None
        text = arrival(relay, address)[1]
        blob = ann.upload(text)
        assert (ann.source(id) in text) == included
        assert ann("MDN/parse", blobIds=[blob])["parsed"][blob]["includeOriginalMessage"] == included
    large = ann.store(ann.text(fields="Disposition-Notification-To: joe@good.test\r\n", body="Some more words.\r\n" * 60_000))
    assert ann.receipt(large, includeOriginalMessage=True) == "tooLarge"


def test_an_overlong_reporting_agent_is_refused(relay, ann):
    id = ann.asked_by("agent@good.test")
    assert ann.receipt(id, reportingUA="a" * 901) == "invalidProperties"
    assert ann.receipt(id, reportingUA="a" * 900) is None
    assert b"Reporting-UA: " + b"a" * 900 + b"\r\n" in arrival(relay, "agent@good.test")[1]


def test_sending_limits_count_and_refuse_receipts_and_redirections(new_server, relay):
    node = new_server(accounts=1, config=f'[relay]\nhost = "127.0.0.1:{relay.port}"\n[limits]\nenabled = true\n')
    ann = User(node, Tenant(node).ann)
    node.command("sender", "limit", ann.address, "--recipients-per-day", "2")
    await_directory(node)
    id, second = ann.store(ann.text(ann.address)), ann.asked_by("over@good.test")
    assert (ann.receipt(ann.asked_by("within@good.test")), ann.redirect(id, "within@else.test")) == (None, None)
    for address in ("within@good.test", "within@else.test"):
        arrival(relay, address)
    assert ann.receipt(second) == "rateLimit"
    assert ann.get("Email", second, "keywords")["keywords"] == {}
    for how in ("keepFrom", "replaceFrom"):
        assert ann.redirect(id, "over@else.test", how) == "rateLimit"
