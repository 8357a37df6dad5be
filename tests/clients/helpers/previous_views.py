"""Records what clients and the API show of a `previous_site.Site`, and compares two such records."""

import contextlib
import itertools
import json
import re

import dav
import jmap
import mail
from api import local
from cold_mail import listing, reading
from imap_talk import Talk
from moving import DOMAIN
from previous_site import source
from test_managesieve import Session

# The resources that describe the running processes, and those that are no JSON.
NOT_COMPARED = re.compile(r"^/(status|health|metrics|openapi|cluster|search-index|cold-tier|sessions?|me|store|filter/status)\b"
                          r"|/(backups|warnings|destinations)\b|export$")
# The resources whose lists and numbers the test increases, and the filter, which has new stages.
GROWING = re.compile(r"^/(audit|traces|queue|senders|sending|statistics)\b|^/(accounts|domains|webhooks)$"
                     r"|/(sign-ins|history|passkeys|sending|filter)$")
# The members that follow the time, and those that the running processes keep in memory.
# The first sign-in becomes earlier when another node writes its own records.
VOLATILE = re.compile(r" (last_sign_in_ms|last_sync|next_ms|more|next)$|/mail-history since_ms$| checks description$"
                      r"|/sign-ins items first_ms$")


def api_view(server, site):
    """Reads each resource that the previous release declares, for some owners of each kind."""
    owners = {
        "account": [site.ann["username"], site.cat["username"], site.passkey_owner["username"], site.company.at("kim")],
        "domain": [site.domain, site.immigrant.name, DOMAIN],
        "customer": [site.domain, site.company.name],
        "alias": [site.at("sales")],
        "plan": ["large"],
        "reseller": ["seller"],
        "number": [1],
        "name": ["inactive"],
    }
    queries = {"/traces": f"?domain={site.domain}&limit=500", "/certificates": f"?domain={site.domain}", "/audit": "?limit=500"}
    view = {}
    for template, methods in json.loads(source("docs/reference/openapi.json"))["paths"].items():
        if "get" not in methods or NOT_COMPARED.search(template):
            continue
        names = re.findall(r"{(\w+)}", template)
        for values in itertools.product(*(owners.get(name, []) for name in names)):
            path = template.format(**dict(zip(names, values)))
            status, body = local(server, "GET", f"/api/v1{path}{queries.get(path, '')}")
            view[path] = body if status == 200 else status
    return view


def imap_view(server, account):
    with Talk(server, account, enable=["CONDSTORE"]) as talk:
        folders = talk.ok('LIST "" *')
        yield "LIST", folders
        yield "LSUB", talk.ok('LSUB "" *')
        for line in folders:
            name = line.decode().split(' "/" ')[1].strip('"')
            if b"Noselect" in line:
                continue
            count, codes = talk.select(name, "EXAMINE")
            yield f"{name}: UIDVALIDITY", [codes["UIDVALIDITY"], codes["MAILBOXID"]]
            yield f"{name}: counters", [codes["UIDNEXT"], codes["HIGHESTMODSEQ"]]
            messages = talk.ok("FETCH 1:* (UID FLAGS MODSEQ INTERNALDATE EMAILID THREADID BODY.PEEK[])") if count else []
            yield f"{name}: FETCH", [re.sub(rb" ?\\Recent ?", b"", one) for one in messages]
            yield f"{name}: SEARCH", talk.search("UID SEARCH TEXT marker")
            yield f"{name}: GETACL", talk.ok(f'GETACL "{name}"')
            yield f"{name}: GETMETADATA", talk.ok(f'GETMETADATA "{name}" /private/comment')


def client_view(server, account):
    """Yields the names and the responses of requests in each protocol. A restore changes only the counters."""
    yield from imap_view(server, account)
    with contextlib.closing(mail.pop3(server, account)) as client:
        yield "UIDL", client.uidl()[1]
        client.quit()
    with Session(server, account) as session:
        yield "ManageSieve", [session.say("LISTSCRIPTS"), session.say('GETSCRIPT "active"')]
    client = jmap.Jmap(server, account)
    client.using = [*jmap.USING, jmap.WEBMAIL]
    for kind in ("Mailbox", "Email", "Identity", "EmailSubmission", "VacationResponse", "Snooze"):
        response = client(f"{kind}/get")
        yield f"{kind}/get", response["list"]
        yield f"{kind}/get: counters", response["state"]
    client = dav.Dav(server, account)
    for path in (client.book, client.calendar):
        names, token = client.sync(path)
        responses = {name: client("GET", path + name) for name in names}
        yield path, {name: [response.headers["etag"], response.text] for name, response in responses.items()}
        yield f"{path}: counters", token


def account_view(server, site):
    """Reads the mail of the cold tier in all the ways that clients do."""
    view = dict(itertools.chain(listing(server, site.cat), reading(server, site.cat), client_view(server, site.cat)))
    return {f"cat {name}": response for name, response in view.items()}


def whole_view(server, site):
    view = {f"ann {name}": response for name, response in client_view(server, site.ann)}
    return view | account_view(server, site) | api_view(server, site)


def differences(old, new, place, may_grow=False):
    """Yields what a later response lacks of an earlier one. It may have further members."""
    if VOLATILE.search(place):
        return
    if isinstance(old, dict) and isinstance(new, dict):
        for name in old:
            yield from differences(old[name], new.get(name, "(absent)"), f"{place} {name}", may_grow)
    elif isinstance(old, list) and isinstance(new, list) and may_grow:
        for item in old:
            comparisons = (list(differences(item, other, place, may_grow)) for other in new)
            yield from min(comparisons, key=len, default=[f"{place} lacks {item!r:.600}"])
    elif isinstance(old, list | tuple) and isinstance(new, list | tuple) and len(old) == len(new):
        for index, pair in enumerate(zip(old, new)):
            yield from differences(*pair, f"{place} {index}")
    elif may_grow and type(new) is int and (old is None or type(old) is int):
        if new < (old or 0):
            yield f"{place}: {old} has fallen to {new}"
    elif old != new:
        yield f"{place}: {old!r:.600} is now {new!r:.600}"


def assert_same(before, after, when, permitted=None):
    """`permitted` is a pattern for the differences that are intended."""
    assert after.keys() <= before.keys(), when
    found = [line for name in after for line in differences(before[name], after[name], name, bool(GROWING.search(name)))]
    found = [line for line in found if not (permitted and re.search(permitted, line))]
    assert not found, "\n".join([f"Clients see differences {when}:", *found])
