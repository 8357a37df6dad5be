"""A group that acts as a mailing list: its fields, one-click unsubscribe, and the removal of members."""

import http.client
import itertools
import json
import time
import urllib.parse

import dkim
import pytest

import mail
from backups import Repository
from nodes import Server
from signatures import arrival, keys, signers
from tenants import Tenant, call, console, home
from test_feedback import arf, report
from test_filter import await_directory
from test_filter_senders import key, names, settings  # noqa: F401 (fixtures)
from test_forwarding import LARGE, drain, parsed, relay, signed  # noqa: F401
from test_relay import settings as relay_settings

pytestmark = pytest.mark.tier("full", "three_nodes", "any_driver")

HOST = "mail.hoster.test"
ONE_CLICK = "List-Unsubscribe=One-Click"
FOREIGN = "List-Id: <other.good.test>\r\nlist-unsubscribe:\r\n <https://good.test/u>\r\nList-Archive: <https://good.test/a>\r\n"
UNKNOWN = "550 5.1.1 User unknown"
HARMLESS = ["552 5.2.2 Mailbox full", "554 5.7.1 Client host blocked using bl.example.net",
            "550 5.7.26 Rejected by DMARC policy", "550 5.1.0 Sender not accepted", "550 5.7.1 This looks like spam",
            "550 5.7.1 Your account has been suspended", "501 Invalid address"]
numbers = itertools.count()


@pytest.fixture(scope="module")
def node(tmp_path_factory, names, relay, key):  # noqa: F811
    record = f"v=DKIM1; k=rsa; p={key[1]}"
    names.add("key._domainkey.lax.test. 60 IN TXT " + " ".join(f'"{record[at:at + 200]}"' for at in range(0, len(record), 200)))
    names.add('_dmarc.lax.test. 60 IN TXT "v=DMARC1; p=none"')
    names.add('lax.test. 60 IN TXT "v=spf1 ip4:127.0.0.0/8 -all"')
    config = (settings(names, "uribl = []\nbulk_recipients = 10000") + relay_settings(relay.port)
              + f'[public]\nhostname = "{HOST}"\n')
    made = Server(tmp_path_factory.mktemp("lists"), accounts=1, config=config).start()
    yield made
    made.stop()


class List:
    """A new mailing list in a new domain, with `count` outside members."""

    def __init__(self, node, relay, count=2, tenant=None):  # noqa: F811
        self.node, self.relay, self.tenant = node, relay, tenant or Tenant(node)
        number = next(numbers)
        self.account = self.tenant.create(f"news{number}", real_name="Nouvelles d’été")
        self.address, self.id = self.account["address"], f"news{number}.{self.tenant.name}"
        self.members = [f"reader{number}-{index}@far.test" for index in range(count)]
        self.change("members", {"add": self.members})
        node.command("account", "mailing-list", self.address, "--enabled", "yes")
        await_directory(node)

    def change(self, part, body):
        console(self.node, "PATCH", f"{home(self.account)}/{part}", body)
        await_directory(self.node)

    def text(self, fields="", author=None, body="The news.\r\n"):
        return (f"From: <{author or self.tenant.ann['address']}>\r\nTo: <{self.address}>\r\nSubject: News\r\n"
                f"Date: Fri, 18 Dec 2026 10:00:00 +0000\r\nMessage-ID: <{next(numbers)}@good.test>\r\n{fields}\r\n{body}").encode()

    def submit(self, text=None):
        with mail.submission(self.node, self.tenant.ann) as client:
            client.sendmail(self.tenant.ann["address"], [self.address], text or self.text())

    def copies(self, members=None):
        """Sends a message, and returns the envelope sender and the text of each member's copy."""
        self.submit()
        return [arrival(self.relay, member) for member in members or self.members]

    def present(self):
        return json.loads(self.node.command("account", "members", self.account["username"], "--json").stdout)

    def removed(self):
        shown = console(self.node, "GET", f"{home(self.account)}/mailing-list")
        return [(one["address"], one["reason"]) for one in shown["removed"]]

    def signers(self, copy, *more):
        published = keys(self.node, "list", self.tenant.name) + list(more)
        return [signer and signer[0] for signer in signers(copy, published)]


def receive(node, sender, to, text):
    with mail.smtp(node) as client:
        client.ehlo("mail.good.test")
        client.sendmail(sender, [to], text)


def link(copy):
    url = urllib.parse.urlsplit(str(parsed(copy)["List-Unsubscribe"]).strip("<>"))
    assert (url.scheme, url.hostname) == ("https", HOST)
    return url.path


def visit(node, method, path, body=ONE_CLICK, kind="application/x-www-form-urlencoded"):
    connection = http.client.HTTPSConnection(*node.address("https"), context=node.tls(), timeout=60)
    connection.request(method, path, body if method == "POST" else None, {"content-type": kind})
    response = connection.getresponse()
    return response.status, response.read().decode()


def bounce(member, reply, copy, action="failed"):
    fields = (f"Reporting-MTA: dns; far.test\r\n\r\nFinal-Recipient: rfc822; {member}\r\nAction: {action}\r\n"
              f"Status: {reply.split()[1]}\r\nDiagnostic-Code: smtp; {reply}\r\n")
    return report("mailer-daemon@far.test", "delivery-status", fields, copy.decode())


def test_each_of_30_members_gets_signed_fields_and_a_link_of_its_own(node, relay):  # noqa: F811
    news = List(node, relay, 30)
    news.change("members", {"add": [news.tenant.bob["address"]]})
    news.submit(news.text(FOREIGN))
    copies = [arrival(relay, member)[1] for member in news.members]
    assert len({link(copy) for copy in copies}) == 30
    for copy in copies:
        message = parsed(copy)
        assert message.get_all("List-Id") == [f"Nouvelles d’été <{news.id}>"]
        assert message.get_all("List-Post") == [f"<mailto:{news.address}>"]
        assert message.get_all("List-Unsubscribe-Post") == [ONE_CLICK]
        assert b"good.test/" not in copy and b"reader" not in copy
    assert news.signers(copies[0]) == [news.tenant.name]
    for altered in (copies[0].replace(link(copies[0]).encode(), link(copies[1]).encode()),
                    copies[0].replace(ONE_CLICK.encode(), b"x"), copies[0].replace(news.id.encode(), b"x.test")):
        assert news.signers(altered) == [None]
    with mail.imap(node, news.tenant.bob) as client:
        assert b"/unsubscribe/" not in mail.bodies(client)[-1]


def test_only_a_post_with_the_right_link_unsubscribes_and_a_repetition_changes_nothing(node, relay):  # noqa: F811
    news = List(node, relay)
    first, second = news.members
    path, other = (link(copy) for _, copy in news.copies())
    status, page = visit(node, "GET", path)
    assert status == 200 and news.address in page and "<form" in page and first not in page
    # The token is a group, a member and a seal. None of them can be exchanged.
    for forged in (path[:-1] + "01"[path[-1] == "0"], other[:-24] + path[-24:], "/unsubscribe/" + "f" * 16 + path[-48:], path[:-2]):
        assert visit(node, "POST", forged)[0] == 404
    assert news.present() == news.members

    multipart = '--b\r\nContent-Disposition: form-data; name="List-Unsubscribe"\r\n\r\nOne-Click\r\n--b--\r\n'
    assert visit(node.nodes[-1], "POST", path, multipart, "multipart/form-data; boundary=b")[0] == 200
    assert news.present() == [second]
    for one in node.nodes:
        status, page = visit(one, "POST", path)
        assert status == 200 and "You are unsubscribed" in page
    assert "<form" in visit(node, "GET", path)[1]
    assert news.removed() == [(first, "unsubscribed")]
    assert first in node.command("account", "mailing-list", news.address).stdout
    entries = call(node, news.tenant.admin, "GET", f"/audit?domain={news.tenant.name}")[1]["items"]
    (entry,) = [one for one in entries if one["action"] == "group.member-removed"]
    assert [field.get("before") or field["after"] for field in entry["fields"]] == [first, "unsubscribed"]
    await_directory(node)
    news.copies([second])
    drain(node)
    assert not any(first in to for _, to, _ in relay.messages)


def test_somebody_who_has_left_returns_only_when_the_removal_is_forgotten(node, relay):  # noqa: F811
    news = List(node, relay)
    first = news.members[0]
    visit(node, "POST", link(news.copies()[0][1]))
    status, error = call(node, news.account, "PATCH", f"{home(news.account)}/members", {"add": [first.upper()]})
    assert status >= 400 and "unsubscribed" in json.dumps(error)
    stranger = Tenant(node)
    for method, body in ("GET", None), ("PATCH", {"forget": [first]}):
        assert call(node, stranger.admin, method, f"{home(news.account)}/mailing-list", body)[0] in (403, 404)
    node.command("account", "mailing-list", news.address, "--forget", first)
    news.change("members", {"add": [first]})
    assert first in news.present() and news.removed() == []


@pytest.mark.parametrize("kind", ["account", "domain"])
def test_a_link_outlasts_a_rename_and_a_deletion_and_no_undo_or_restore_reverses_it(node, relay, tmp_path, kind):  # noqa: F811
    news = List(node, relay, 4)
    paths = [link(copy) for _, copy in news.copies()]
    renamed = f"new-{news.tenant.name}"
    node.command("domain", "rename", news.tenant.name, renamed)
    name = renamed if kind == "domain" else news.address.replace(news.tenant.name, renamed)
    repository = Repository(tmp_path)
    repository(node, "create")
    assert visit(node, "POST", paths[0])[0] == 200

    node.command(kind, "delete", name, "--confirm", name)
    assert visit(node, "POST", paths[1])[0] == 200
    node.command("deleted", "restore", kind, name)
    assert news.present() == news.members[2:]
    assert news.removed() == [(member, "unsubscribed") for member in news.members[1::-1]]

    node.command(kind, "delete", name, "--confirm", name)
    assert visit(node, "POST", paths[2])[0] == 200
    node.command("deleted", "purge", kind, name, "--yes")
    assert visit(node, "POST", paths[2])[0] == 200
    repository(node, "restore", f"--{kind}", name)
    assert news.present() == news.members[3:]


def test_only_the_refusal_of_a_bad_address_removes_a_member(node, relay):  # noqa: F811
    news = List(node, relay, len(HARMLESS) + 1)
    relay.answers.update({member: [reply] for member, reply in zip(news.members, [UNKNOWN, *HARMLESS])})
    news.submit()
    drain(node)
    assert news.present() == news.members[1:]
    (removed,) = console(node, "GET", f"{home(news.account)}/mailing-list")["removed"]
    assert (removed["address"], removed["reason"], removed["reply"]) == (news.members[0], "bounced", UNKNOWN)
    assert abs(removed["removed_ms"] / 1000 - time.time()) < 300
    news.change("members", {"add": news.members[:1]})
    assert news.removed() == []


def test_a_late_bounce_or_a_complaint_removes_only_the_member_whose_copy_it_returns(node, relay):  # noqa: F811
    news = List(node, relay, 3)
    first, second, third = news.members
    (sender, copy), _, (_, third_copy) = news.copies()
    token = link(copy)[-64:].encode()
    for harmless in (bounce(second, UNKNOWN, copy), bounce(first, UNKNOWN, copy.replace(token, token[::-1])),
                     bounce(first, UNKNOWN, news.text()), bounce(first, "450 4.1.1 User unknown", copy, "delayed"),
                     *(bounce(first, reply, copy) for reply in HARMLESS)):
        receive(node, "", sender, harmless)
    abuse = f"abuse@{news.tenant.name}"
    receive(node, "fbl@good.test", abuse, arf([second], news.text().decode(), "fbl@good.test"))
    assert news.present() == news.members

    receive(node, "", sender, bounce(first, UNKNOWN, copy))
    # Large providers hide the recipient.
    receive(node, "fbl@good.test", abuse, arf([], third_copy.decode(), "fbl@good.test"))
    assert news.present() == [second]
    assert news.removed() == [(third, "complained"), (first, "bounced")]
    visit(node, "POST", link(copy))
    assert news.removed() == [(first, "unsubscribed"), (third, "complained")]


@pytest.mark.parametrize("domain", ["good.test", "lax.test"])
@pytest.mark.parametrize("fields, covered", [("", []), ("", [b"list-unsubscribe"]), (FOREIGN, [b"list-id"])],
                         ids=["untouched", "oversigned", "replaced"])
def test_the_copy_of_an_outside_author_still_passes_dmarc(node, relay, key, domain, fields, covered):  # noqa: F811
    news = List(node, relay, 1)
    text = news.text(fields, f"joe@{domain}", LARGE if fields else "The news.\r\n")
    text = dkim.sign(text, b"key", domain.encode(), key[0], include_headers=[b"from", b"subject", *covered]) + text
    receive(node, f"joe@{domain}", news.address, text)
    copy = arrival(relay, news.members[0])[1]
    valid = news.signers(copy, {"record_name": f"key._domainkey.{domain}", "record_value": f"v=DKIM1; p={key[1]}"})
    author = parsed(copy)["From"].addresses[0].domain
    assert (author, valid) == ((news.tenant.name, [author]) if covered else (domain, [news.tenant.name, domain]))
    assert link(copy) and len(parsed(copy).get_all("List-Id")) == 1


def test_a_signature_that_nobody_has_verified_is_not_broken(node, relay, key):  # noqa: F811
    news = List(node, relay, 1)
    with mail.lmtp(node) as client:
        client.sendmail("joe@good.test", [news.address], signed(news.text(author="joe@good.test"), key, b"list-id"))
    copy = arrival(relay, news.members[0])[1]
    assert "good.test" in news.signers(copy, {"record_name": "key._domainkey.good.test", "record_value": f"v=DKIM1; p={key[1]}"})
    assert "List-Id" not in parsed(copy)


def test_the_list_does_not_sign_a_forged_author_of_its_own_domain(node, relay):  # noqa: F811
    news = List(node, relay, 1)
    with mail.lmtp(node) as client:
        client.sendmail("joe@lax.test", [news.address], news.text(author=f"boss@{news.tenant.name}"))
    copy = arrival(relay, news.members[0])[1]
    assert link(copy) and f"d={news.tenant.name}".encode() not in copy


def test_a_copy_belongs_to_the_group_that_names_the_member(node, relay):  # noqa: F811
    outer = List(node, relay, 1)
    inner, plain = (List(node, relay, 1, outer.tenant) for _ in range(2))
    plain.change("mailing-list", {"enabled": False})
    outer.change("members", {"add": [inner.address, plain.address]})
    node.command("account", "forward", outer.address, "archive@far.test")
    await_directory(node)
    copies = [copy for _, copy in outer.copies([*outer.members, *inner.members, *plain.members, "archive@far.test"])]
    assert [str(parsed(copy).get("List-Id", "<>")).split("<")[1] for copy in copies] == [f"{outer.id}>", f"{inner.id}>", ">", ">"]
    visit(node, "POST", link(copies[1]))
    assert (outer.removed(), inner.removed()) == ([], [(inner.members[0], "unsubscribed")])
    relay.answers[plain.members[0]] = [UNKNOWN]
    plain.submit()
    drain(node)
    assert plain.present() == plain.members


def test_without_https_members_are_sent_to_the_postmaster_and_complaints_still_count(node, relay):  # noqa: F811
    news = List(node, relay, 1)
    node.command("config", "set", "public.https_port", "0")
    try:
        for one in node.nodes:
            mail.wait_for(lambda one=one: not console(one, "GET", f"{home(news.account)}/mailing-list")["one_click"])
        ((_, copy),) = news.copies()
    finally:
        node.command("config", "unset", "public.https_port")
    assert parsed(copy)["List-Unsubscribe"] == f"<mailto:postmaster@{news.tenant.name}?subject=unsubscribe%20{news.id}>"
    assert "List-Unsubscribe-Post" not in parsed(copy)
    receive(node, "fbl@good.test", f"abuse@{news.tenant.name}", arf([], copy.decode(), "fbl@good.test"))
    assert news.removed() == [(news.members[0], "complained")]


@pytest.mark.tier("long", "any_driver", "slow")
def test_a_list_at_the_limit_of_members_reaches_each_of_them_once(node, relay):  # noqa: F811
    news = List(node, relay, 5_000)
    before = len(relay.messages)
    news.submit()
    mail.wait_for(lambda: len(relay.messages) - before >= 5_000, "all copies", seconds=900)
    drain(node)
    copies = {to[0]: copy for _, to, copy in relay.messages[before:]}
    assert len(relay.messages) - before == 5_000 and sorted(copies) == sorted(news.members)
    assert visit(node, "POST", link(copies[news.members[-1]]))[0] == 200
    assert news.present() == news.members[:-1]
