"""Tests shared folders and the IMAP ACL extension. test_cluster_sharing.py repeats these tests with the
two accounts on different nodes.
"""

import json
import re
import types

import pytest

import mail
from api import local
from conftest import Server
from imap_talk import Talk, tokens
from tenants import call

pytestmark = pytest.mark.tier("default", "three_nodes", "five_nodes", "any_driver")

MEMBER = "lrswite"


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    node = Server(tmp_path_factory.mktemp("sharing"), accounts=26, shards=2).start()
    yield node
    node.stop()


@pytest.fixture
def pair(server):
    """The accounts of an owner and a guest."""
    server.given = getattr(server, "given", 0) + 2
    return server.accounts[server.given - 1], server.accounts[server.given]


@pytest.fixture
def team(server, pair):
    """Sessions of both accounts. `root` is the place of the owner's folders for the guest."""
    with Talk(server, pair[0]) as owner, Talk(server, pair[1]) as guest:
        def grant(folder, rights):
            owner.ok(f'SETACL "{folder}" {pair[1]["address"]} "{rights}"')
        yield types.SimpleNamespace(owner=owner, guest=guest, grant=grant, root=f'Other Users/{pair[0]["address"]}')


def text(subject, lines=1):
    return b"Subject: %s\r\n\r\n" % subject.encode() + b"".join(b"line %070d\r\n" % n for n in range(lines))


def literal(content):
    return b"{%d+}\r\n%s" % (len(content), content)


def listed(talk, command='LIST "" "Other Users/*"'):
    found = [tokens(line) for line in talk.ok(command)]
    return {line[4].decode(): {flag.decode() for flag in line[2]} for line in found if line[1] in (b"LIST", b"LSUB")}


def contents(talk, folder):
    count, _ = talk.select(folder, "EXAMINE")
    return talk.values("1:*", "BODY[]") if count else []


def flags(talk, numbers="1:*"):
    return [{flag.decode() for flag in one} - {r"\Recent"} for one in talk.values(numbers, "FLAGS")]


def idle(talk):
    tag = talk.start("IDLE")
    while not talk.response().startswith(b"+ "):
        pass
    return tag


def run(server, *arguments):
    return json.loads(server.command(*arguments, "--json").stdout)


def test_grants_are_set_and_shown(server, pair, team):
    owner, guest, (ann, bob) = team.owner, team.guest, [account["address"] for account in pair]
    assert {b"ACL", b"RIGHTS=texk", b"LIST-MYRIGHTS"} <= set(guest.ok("CAPABILITY")[0].split())
    assert guest.ok("NAMESPACE") == [b'* NAMESPACE (("" "/")) (("Other Users/" "/")) NIL']
    owner.ok(f'SETACL INBOX {pair[1]["username"]} lrd')
    owner.ok(f"SETACL INBOX {bob} -e")
    owner.ok("SETACL INBOX anyone +i")
    assert owner.ok("GETACL INBOX") == [f"* ACL INBOX {ann} lrswipkxteacd anyone i {bob} lrtd".encode()]
    assert guest.ok(f'MYRIGHTS "{team.root}/INBOX"')[0].endswith(b'/INBOX" lritd')
    assert guest.ok('LIST "" "*/INBOX" RETURN (MYRIGHTS)')[1].endswith(b'/INBOX" lritd')
    owner.ok("DELETEACL INBOX anyone")
    owner.no(f"SETACL INBOX {ann} lr", b"[CANNOT]")
    owner.bad(f"SETACL INBOX {bob} lrz")
    stranger = "ann@other.test"
    run(server, "domain", "create", "other.test", "--plan", "large")
    run(server, "account", "create", stranger)
    unknown = owner.command(f"SETACL INBOX nobody@{server.domain} lr")
    assert unknown[1].startswith(b"NO ") and owner.command(f"SETACL INBOX {stranger} lr") == unknown
    for command in ('GETACL "%s"', f'SETACL "%s" {bob} +a', 'LISTRIGHTS "%s" anyone', 'DELETEACL "%s" anyone'):
        guest.no(command % f"{team.root}/INBOX", b"[NOPERM]")
    team.grant("INBOX", "la")
    guest.ok(f'SETACL "{team.root}/INBOX" {bob} +r')
    assert guest.ok(f'GETACL "{team.root}/INBOX"')[0].endswith(f"{bob} lra".encode())


def test_hidden_folders_look_like_missing_ones(server, team):
    owner, guest, root = team.owner, team.guest, team.root
    for folder in ("Secret/Open", "Blind"):
        owner.ok(f"CREATE {folder}")
    owner.append("Secret", text("secret"))
    team.grant("Secret/Open", "lrx")
    team.grant("Blind", "swte")
    guest.append("INBOX", text("own"))
    assert listed(guest) == {root: {r"\Noselect", r"\HasChildren"}, f"{root}/Secret": {r"\Noselect", r"\HasChildren"},
                             f"{root}/Secret/Open": {r"\HasNoChildren"}}
    names = [f"{root}/Missing", f"{root}/Secret", f"{root}/Blind", f"{root}/#quarantine", f"{root}/#files",
             f'Other Users/{server.accounts[0]["address"]}/INBOX', "Other Users/nobody@elsewhere.test/INBOX"]
    for command in ('SELECT "@"', 'STATUS "@" (MESSAGES)', 'MYRIGHTS "@"', 'GETACL "@"', 'SETACL "@" anyone l',
                    'LISTRIGHTS "@" anyone', 'DELETE "@"', 'CREATE "@/new"', 'RENAME "@" "^/New"', 'RENAME "@" Mine',
                    'GETQUOTAROOT "@"', 'GETMETADATA "@" /shared/comment', 'SETMETADATA "@" (/shared/comment "x")',
                    'APPEND "@" {1+}\r\nx', 'COPY 1 "@"', 'MOVE 1 "@"', 'APPEND INBOX CATENATE (URL "/@/;UID=1")'):
        answers = set()
        for name in names:
            guest.select("INBOX")
            owner_level = "/".join(name.split("/")[:2])
            _, answer = guest.command(command.replace("@", name).replace("^", owner_level))
            answers.add(answer.replace(name.replace(" ", "%20").encode(), b"@"))
        assert len(answers) == 1 and min(answers).startswith(b"NO "), (command, answers)
    owner.no('SETACL "#quarantine" anyone lr', b"[NONEXISTENT]")
    guest.no('CREATE "Other Users/mine"', b"[NOPERM]")


def test_a_member_reads_sorts_and_idles(server, pair, team):
    owner, guest, inbox = team.owner, team.guest, f"{team.root}/INBOX"
    messages = [text("b"), text("a été", 40_000)]
    for message in messages:
        owner.append("INBOX", message)
    team.grant("INBOX", MEMBER)
    team.grant("Sent", "l")
    guest.ok(f'SUBSCRIBE "{inbox}"')
    assert listed(guest, 'LSUB "" "Other Users/*"') == {inbox: set()}
    assert listed(guest, 'LIST (SPECIAL-USE) "" "Other Users/*"') == {}
    counted = [line for line in guest.ok('LIST "" "Other Users/*" RETURN (STATUS (MESSAGES))') if b"STATUS" in line]
    assert counted == guest.ok(f'STATUS "{inbox}" (MESSAGES)') == [f'* STATUS "{inbox}" (MESSAGES 2)'.encode()]
    guest.append("INBOX", text("own"))
    ids = [guest.select("INBOX")[1]["MAILBOXID"], guest.values(1, "EMAILID"), guest.values(1, "THREADID")]
    count, codes = guest.select(inbox)
    assert count == 2 and "READ-WRITE" in codes
    shared_ids = [codes["MAILBOXID"], guest.values(1, "EMAILID"), guest.values(1, "THREADID")]
    assert all(own != shared for own, shared in zip(ids, shared_ids))
    assert guest.search(f"SEARCH EMAILID {shared_ids[1][0][0].decode()}") == [1]
    assert guest.search(f"SEARCH EMAILID {ids[1][0][0].decode()}") == []
    assert guest.values("1:2", "BODY[]") == messages
    assert guest.values(1, "ENVELOPE")[0][1] == b"b" and guest.values(1, "PREVIEW")[0].startswith(b"line 0")
    assert guest.search('SEARCH CHARSET UTF-8 SINCE 1-Jan-2020 SEEN SUBJECT "ÉTÉ"') == [2]
    assert guest.ok("SORT (SUBJECT) UTF-8 ALL") == [b"* SORT 2 1"]
    assert guest.ok("THREAD REFERENCES UTF-8 ALL") == [b"* THREAD (1)(2)"]
    tag = idle(guest)
    with mail.lmtp(server) as client:
        client.sendmail("a@elsewhere.test", [pair[0]["address"]], text("new"))
    assert guest.update() == b"* 3 EXISTS\r\n"
    owner.select("INBOX")
    owner.ok(r"STORE 1 +FLAGS (\Deleted)")
    assert rb"\Deleted" in guest.update()
    guest.send(b"DONE\r\n")
    guest.finish(tag)
    assert b"* 1 EXPUNGE" in guest.ok("EXPUNGE") and b"* 1 EXPUNGE" in owner.ok("NOOP")
    with Talk(server, pair[1], enable=["QRESYNC"]) as later:
        known = f'{codes["UIDVALIDITY"]} {codes["HIGHESTMODSEQ"]}'
        assert b"* VANISHED (EARLIER) 1" in later.ok(f'SELECT "{inbox}" (QRESYNC ({known}))')


def test_each_right_allows_only_its_commands(team):
    owner, guest, inbox = team.owner, team.guest, f"{team.root}/INBOX"
    owner.append("INBOX", text("one"), r"(\Flagged \Deleted old)")
    team.grant("INBOX", "l")
    guest.no(f'SELECT "{inbox}"', b"[NOPERM]")
    team.grant("INBOX", "lr")
    assert "READ-ONLY" in guest.select(inbox)[1]
    guest.no(b'APPEND "%s" %s' % (inbox.encode(), literal(text("no"))), b"[NOPERM]")
    team.grant("INBOX", "lrw")
    assert guest.select(inbox)[1]["PERMANENTFLAGS"] == r"(\Answered \Flagged \Draft old \*)"
    guest.values(1, "BODY[]")
    for command in (r"STORE 1 +FLAGS (\Seen)", r"STORE 1 -FLAGS (\Deleted)", "EXPUNGE", "MOVE 1 INBOX",
                    b"REPLACE 1 INBOX " + literal(text("no"))):
        guest.no(command, b"[NOPERM]")
    guest.ok(r"STORE 1 FLAGS (\Seen \Answered new)")
    assert flags(guest) == [{r"\Answered", r"\Deleted", "new"}]
    guest.ok("CLOSE")
    assert contents(guest, "INBOX") == []
    team.grant("INBOX", "lris")
    guest.append(inbox, text("two"), r"(\Seen \Deleted \Flagged word)")
    guest.select(inbox)
    guest.ok(f'COPY 1 "{inbox}"')
    assert flags(guest) == [{r"\Answered", r"\Deleted", "new"}, {r"\Seen"}, set()]


def test_messages_are_copied_and_moved_between_accounts(team):
    owner, guest, inbox = team.owner, team.guest, f"{team.root}/INBOX"
    for folder in ("INBOX", "Trash"):
        team.grant(folder, MEMBER)
    messages = [text(f"number {n}") for n in range(300)]
    messages[5:5] = [text("large", 40_000), b"Subject: binary\r\n\r\nbare\nline feed"]
    date = '"13-Mar-2026 12:00:00 +0000"'
    arguments = [b" (\\Flagged word) %s ~%s" % (date.encode(), literal(one)) for one in messages]
    for start in range(0, len(arguments), 50):
        guest.ok(b"APPEND INBOX" + b"".join(arguments[start:start + 50]))
    guest.select("INBOX")
    answer = guest.ok(f'MOVE 1:* "{inbox}"')
    assert re.match(rb"\* OK \[COPYUID \d+ 1:302 1:302\]", answer[0]) and sum(b"EXPUNGE" in line for line in answer) == 302
    assert contents(owner, "INBOX") == messages and contents(guest, "INBOX") == []
    assert flags(owner, 6) == [{r"\Flagged", "word"}] and owner.values(6, "INTERNALDATE") == [date.strip('"').encode()]
    guest.select(inbox)
    guest.ok("COPY 5:7 Sent")
    guest.ok("MOVE 5:7 INBOX")
    guest.ok(f'MOVE 1 "{team.root}/Trash"')
    assert contents(guest, "INBOX") == contents(guest, "Sent") == messages[4:7]
    assert contents(owner, "Trash") == messages[:1] and owner.select("INBOX")[0] == 298


def test_composed_messages_and_metadata(team):
    owner, guest, drafts = team.owner, team.guest, f"{team.root}/Drafts"
    url = drafts.replace(" ", "%20").encode()
    owner.append("Drafts", text("theirs"))
    owner.ok('SETMETADATA Drafts (/private/comment "mine" /shared/comment "ours")')
    guest.append("INBOX", text("own", 2))
    team.grant("Drafts", "li")
    catenate = b'CATENATE (URL "/%s/;UID=1/;SECTION=HEADER" URL "/INBOX/;UID=1/;SECTION=TEXT")' % url
    guest.no(b"APPEND Sent " + catenate, b"[BADURL")
    guest.no(f'SETMETADATA "{drafts}" (/shared/comment "x")', b"[NOPERM]")
    team.grant("Drafts", MEMBER)
    guest.ok(b"APPEND Sent " + catenate)
    large = text("large", 40_000)
    guest.ok(b'APPEND "%s" %s %s %s' % (drafts.encode(), catenate, literal(large), literal(text("last"))))
    guest.select(drafts)
    assert b"* 1 EXPUNGE" in guest.ok(b'REPLACE 1 "%s" %s' % (drafts.encode(), literal(text("newer"))))
    assert b"* 3 EXPUNGE" in guest.ok(b"REPLACE 3 Sent " + literal(text("taken")))
    assert contents(owner, "Drafts") == [text("theirs", 2), large, text("newer")]
    assert contents(guest, "Sent") == [text("theirs", 2), text("taken")]
    (entries,) = guest.ok(f'GETMETADATA "{drafts}" (/private/comment /shared/comment)')
    assert entries.endswith(b'(/shared/comment "ours" /private/comment NIL)')
    guest.no(f'SETMETADATA "{drafts}" (/private/comment "x")', b"[METADATA NOPRIVATE]")
    guest.ok(f'SETMETADATA "{drafts}" (/shared/comment "changed")')
    assert owner.ok("GETMETADATA Drafts /shared/comment")[0].endswith(b'"changed")')


def test_the_quota_of_the_owner_applies(server, pair, team):
    owner, guest, inbox = team.owner, team.guest, f"{team.root}/INBOX"
    team.grant("INBOX", MEMBER)
    large = text("large", 20_000)
    for _ in range(2):
        guest.append("INBOX", large)
    for account in pair:
        run(server, "account", "quota", account["username"], "2M")
    guest.select("INBOX")
    guest.no(f'COPY 1:2 "{inbox}"', b"[OVERQUOTA]")
    assert owner.select("INBOX")[0] == 0
    guest.no(f'MOVE 1:2 "{inbox}"')
    assert contents(owner, "INBOX") == contents(guest, "INBOX") == [large]
    guest.no(b'APPEND "%s" %s' % (inbox.encode(), literal(large)), b"[OVERQUOTA]")
    run(server, "account", "quota", pair[0]["username"], "20M")
    guest.append(inbox, large)
    guest.no(b"APPEND INBOX " + literal(large), b"[OVERQUOTA]")
    assert guest.ok(f'GETQUOTAROOT "{inbox}"') == [f'* QUOTAROOT "{inbox}"'.encode()]


def test_grants_follow_a_folder_and_not_its_name(server, pair, team):
    owner, guest, root = team.owner, team.guest, team.root
    def selectable():
        return sorted(name[len(root) + 1:] for name, flags in listed(guest).items() if r"\Noselect" not in flags)
    owner.ok("CREATE Team")
    team.grant("Team", "lrk")
    guest.ok(f'CREATE "{root}/Team/a/b"')
    owner.ok("CREATE Team/c")
    guest.no(f'CREATE "{root}/Top"', b"[NOPERM]")
    guest.no(f'DELETE "{root}/Team/c"', b"[NOPERM]")
    team.grant("Team/c", "+x")
    guest.no(f'RENAME "{root}/Team/c" Mine', b"[CANNOT]")
    guest.no(f'RENAME "{root}/Team/c" "{root}/Top"', b"[NOPERM]")
    guest.ok(f'RENAME "{root}/Team/c" "{root}/Team/d"')
    assert selectable() == ["Team", "Team/a", "Team/a/b", "Team/d"]
    guest.ok(f'DELETE "{root}/Team/d"')
    owner.ok("RENAME Team Crew")
    owner.ok("CREATE Team")
    owner.ok("DELETE Crew")
    owner.ok("CREATE Crew")
    assert selectable() == ["Crew/a", "Crew/a/b"]
    ann, old = pair[0]["username"], pair[0]["address"]
    run(server, "account", "address", "add", ann, f"renamed-{ann}")
    run(server, "account", "change", ann, "--primary", f"renamed-{ann}")
    run(server, "account", "address", "remove", ann, old)
    run(server, "account", "create", old)
    guest.no(f'SELECT "{root}/Crew/a"', b"[NONEXISTENT]")
    guest.select(f"Other Users/renamed-{ann}@{server.domain}/Crew/a")


def test_open_sessions_lose_their_access(server, pair, team):
    owner, guest, folder, ann = team.owner, team.guest, f"{team.root}/Team", pair[0]["username"]
    owner.ok("CREATE Team")
    owner.append("Team", text("one"))
    team.grant("Team", MEMBER)
    guest.select(folder)
    team.grant("Team", "lr")
    guest.no(r"STORE 1 +FLAGS (\Flagged)", b"[NOPERM]")
    team.grant("Team", "l")
    guest.start("FETCH 1 BODY[]")
    assert guest.response().startswith(b"* BYE ")
    for end, undo in [(["acl", "remove", ann, pair[1]["username"]], None), (["disable", ann], ["enable", ann]),
                      (None, None), (["delete", ann, "--confirm", ann], None)]:
        with Talk(server, pair[0]) as owner, Talk(server, pair[1]) as guest:
            owner.command("CREATE Team")
            owner.ok(f'SETACL Team {pair[1]["address"]} lr')
            guest.select(folder)
            idle(guest)
            if end:
                run(server, "account", *end)
            else:
                owner.ok("DELETE Team")
            assert guest.update().startswith(b"* BYE "), end
        with Talk(server, pair[1]) as guest:
            assert listed(guest) == {}
        if undo:
            run(server, "account", *undo)


def test_a_guest_cannot_rename_the_inbox_under_any_spelling(team):
    team.owner.ok("CREATE Team")
    team.grant("INBOX", "lx")
    team.grant("Team", MEMBER + "k")
    for name in ("INBOX", "inbox", "INBOX/"):
        team.guest.no(f'RENAME "{team.root}/{name}" "{team.root}/Team/taken"', b"[NOPERM]")


def test_operators_share_a_team_mailbox(server, pair, team):
    ann, bob = pair[0]["username"], pair[1]["address"]
    owner, guest, root = team.owner, team.guest, team.root
    def acl(verb, *more):
        return [(one["kind"], one["mailbox"], one["rights"]) for one in run(server, "account", "acl", verb, ann, bob, *more)]
    assert acl("set", "lrk") == [("mail", "*", "lrk")]
    owner.ok("CREATE Later")
    guest.ok(f'CREATE "{root}/Top"')
    assert len(listed(guest)) == 8 and guest.ok(f'MYRIGHTS "{root}/Later"')[0].endswith(b" lrkc")
    guest.no(f'SELECT "{root}/#quarantine"', b"[NONEXISTENT]")
    # The list of a folder shows the grant on the whole mailbox, and cannot reduce it.
    owner.ok(f"SETACL Sent {bob} +i")
    assert owner.ok("GETACL Sent")[0].endswith(f"{bob} lrikc".encode())
    assert b" lrkc s w i " in owner.ok(f"LISTRIGHTS Sent {bob}")[0]
    for command in (f"DELETEACL Sent {bob}", f"SETACL Sent {bob} -r", f"SETACL Sent {bob} lri"):
        owner.no(command, b"[CANNOT]")
    acl("set", "lr", "--calendar", "default")
    acl("set", "lr", "--address-book", "collected")
    acl("set", "+l", "--folder", "Sent")
    assert acl("remove", "--folder", "*") == [("folder", "Sent", "li"), ("calendar", "default", "lr"), ("address-book", "collected", "lr")]
    assert sorted(listed(guest)) == [root, f"{root}/Sent"]
    # The right `a` opens the grants on its own object, and no others.
    path = f"/accounts/{ann}/mailboxes/acl"
    assert call(server, pair[1], "GET", path)[0] == 403
    acl("set", "+a", "--calendar", "default")
    status, shown = call(server, pair[1], "PUT", f"{path}/anyone", {"calendar": "default", "rights": "r"})
    assert status == 200 and [one["kind"] for one in shown["items"]] == ["calendar"] * 2
    assert call(server, pair[1], "PUT", f"{path}/anyone", {"rights": "lr"})[0] == 404
    run(server, "account", "acl", "remove", ann, "anyone")
    for grantee, body, code in [(bob, {"rights": "z"}, "invalid-rights"), (ann, {"rights": "l"}, "unknown-grantee"),
                                (bob, {"rights": "read"}, "invalid-rights"),
                                ("a@elsewhere.test", {"rights": "l"}, "unknown-grantee"),
                                (bob, {"rights": "l", "mailbox": "Missing"}, "unknown-mailbox"),
                                (bob, {"rights": "r", "calendar": "missing"}, "unknown-collection"),
                                (bob, {"rights": "r", "calendar": "inbox"}, "unknown-collection"),
                                (bob, {"rights": "l", "mailbox": "#quarantine"}, "invalid-mailbox-name")]:
        assert local(server, "PUT", f"/api/v1/accounts/{ann}/mailboxes/acl/{grantee}", body)[1]["code"] == code
    assert run(server, "account", "acl", "remove", ann, bob) == []
