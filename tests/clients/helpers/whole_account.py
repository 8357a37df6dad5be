"""Fills every table of an account, its domain and its customer through clients, and lists their rows."""

import collections
import json
import pathlib
import re
import tempfile
import time

import pyotp

import dav
import jmap
import mail
from nodes import PROGRAM
from tenants import call, console, home

STATE = pathlib.Path(__file__).parents[3] / "engine/state"
CONFIG = '[login]\nannounce_changes = true\nfailure_delay = "1ms"\nscram = true\n'


def declared():
    """The tables in which an account, a domain or a customer can have rows."""
    directory = (STATE / "directory/src/store/tables.rs").read_text()
    owned = re.findall(r"^ +\d+ (\w+)\([^{]*? => [^{]*\{([^}]*)\}", directory.split("\n    tables {")[1], re.M)
    kinds = re.findall(r"^ +\d+ (\w+): ", (STATE / "mailbox/src/tables.rs").read_text(), re.M)
    return {f"directory/{name}" for name, fields in owned if "owner:" in fields} | {f"mailbox/{name}" for name in kinds}


def cli(server, *arguments, input=None):
    done = server.command(*map(str, arguments), "--json", check=False, input=input)
    assert done.returncode == 0, (arguments, done.stdout, done.stderr)
    return json.loads(done.stdout or "null")


def dump(server, name):
    """Maps each table to its keys, and each key to the digest and the text of its value."""
    tables = collections.defaultdict(dict)
    for row in map(json.loads, server.command("store", "dump", "--account", name).stdout.splitlines()):
        tables[row["table"]][row["key"]] = row["digest"], row["text"]
    return tables


def letter(account, marker, name, more=""):
    return (f"From: <a@elsewhere.test>\r\nTo: <{account['address']}>\r\nMessage-ID: <{name}@elsewhere.test>\r\n{more}"
            f"Subject: {marker} subject\r\n\r\n{marker}-{name}\r\n").encode()


def is_previous_release(server):
    return server.nodes[0].program != PROGRAM


def fill(tenant, marker="marker"):
    """Fills `tenant.ann`, whose free texts contain `marker`. She gains `totp` and `app_password`."""
    steps = [fill_domain, fill_settings, fill_mail, fill_web, fill_credentials]
    if not is_previous_release(tenant.server):
        steps = [fill_legal_hold, *steps, fill_new_settings]
    with tempfile.TemporaryDirectory() as folder:
        for step in steps:
            step(tenant.server, tenant, marker, pathlib.Path(folder))


def fill_legal_hold(server, tenant, marker, folder):
    """A legal hold would prevent a deletion, so it is lifted. What it has preserved stays for a week."""
    address, client = tenant.ann["address"], dav.Dav(server, tenant.ann)
    cli(server, "legal-hold", "place", address, "--reason", f"{marker}-case")
    with mail.imap(server, tenant.ann) as imap:
        replies = [imap.create("Gone"), imap.append("Gone", None, None, letter(tenant.ann, marker, "preserved")), imap.delete("Gone")]
        assert {status for status, _ in replies} == {"OK"}, replies
    client.put(client.book + "gone.vcf", dav.card("gone", f"{marker}-preserved"), content_type="text/vcard")
    client("DELETE", client.book + "gone.vcf")
    cli(server, "history", "erase", address, "--all", "--yes")
    cli(server, "legal-hold", "lift", address, "--yes")


def fill_domain(server, tenant, marker, folder):
    name = tenant.name
    cli(server, "customer", "sending", name, "--messages-per-day", 900)
    cli(server, "branding", "--customer", name, "--color", "#0a7d55", "--sender-address", f"service@{name}")
    cli(server, "domain", "sending", name, "--messages-per-day", 800)
    cli(server, "domain", "permissions", name, "--aliases", 7)
    cli(server, "domain", "alias", "add", name, f"alias-{name}")
    cli(server, "domain", "delegate", "set", name, tenant.bob["address"], "--rights", "accounts")
    cli(server, "domain", "catch-all", name, tenant.ann["address"])
    # A returning account is appended to the destinations, whose order has no meaning.
    cli(server, "alias", "create", f"sales@{name}", tenant.bob["address"], tenant.ann["address"])
    cli(server, "filter", "policy", "--domain", name, "--allow", "friend@elsewhere.test")
    for action in ("add", "remove"):
        cli(server, "account", "address", action, tenant.bob["address"], f"former@{name}")
    mail.wait_for(lambda: cli(server, "domain", "dkim", "list", name), "the DKIM key")


def fill_settings(server, tenant, marker, folder):
    ann, bob = tenant.ann["address"], tenant.bob["address"]
    cli(server, "account", "change", ann, "--name", f"{marker}-name")
    cli(server, "account", "preferences", ann, "--time-zone", "Europe/Paris")
    cli(server, "account", "permissions", ann, "--forward-outside", "no")
    for action in ("add", "disable"):
        cli(server, "account", "address", action, ann, f"closed@{tenant.name}")
    cli(server, "sender", "limit", ann, "--messages-per-day", 700)
    provider = ["--customer", tenant.name, "--issuer", "https://id.elsewhere.test", "--client-id", "mail"]
    cli(server, "oidc", "set", *provider, "--secret-stdin", input="client-secret\n")
    cli(server, "oidc", "bind", ann, f"{marker}-subject")
    cli(server, "account", "login-name", "add", ann, f"web12p3@{tenant.name}")
    cli(server, "account", "send-as", "add", ann, f"sales@{tenant.name}")
    for rights, *options in (["lrp"], ["lr", "--calendar", "default"], ["lrw", "--address-book", "default"]):
        cli(server, "account", "acl", "set", ann, bob, rights, *options)
    cli(server, "account", "group-policy", ann, "--allow", f"{bob},@elsewhere.test", "--members-send-as", "yes")
    cli(server, "account", "disposable", "create", ann, "--note", f"{marker}-note")
    (folder / "file.txt").write_text(f"{marker}-file")
    cli(server, "account", "file", "add", ann, folder / "file.txt")
    cli(server, "account", "auto-reply", "set", ann, "away", "--text", f"{marker}-away")
    cli(server, "filter", "policy", "--account", ann, "--mode", "quarantine", "--deny", "*@bad.test")
    for name, options in [("inactive", []), ("active", ["--activate"])]:
        (folder / name).write_text(f'# {marker}-{name}\nrequire "duplicate";\nif duplicate {{ redirect "{bob}"; }}\n')
        cli(server, "account", "sieve-script", "put", ann, name, folder / name, *options)


def fill_mail(server, tenant, marker, folder):
    ann, bob = tenant.ann, tenant.bob
    for part in ("cur", "new"):
        (folder / "Maildir" / part).mkdir(parents=True)
    (folder / "Maildir/new/1.a").write_bytes(letter(ann, marker, "imported"))
    (folder / "Maildir/dovecot-uidlist").write_text("3 V77 N6\n5 Pformer-id :1.a\n")
    cli(server, "import", "dovecot", folder / "Maildir", "--account", ann["address"])
    # The import seeds the history of senders a few seconds later.
    if not is_previous_release(server):
        mail.wait_for(lambda: "mailbox/Senders" in dump(server, ann["address"]), "the history")
    with mail.lmtp(server) as client:
        client.sendmail("a@elsewhere.test", [ann["address"]], letter(ann, marker, "first"))
        client.sendmail("a@elsewhere.test", [ann["address"]], letter(ann, marker, "reply", "References: <first@elsewhere.test>\r\n"))
    with mail.smtp(server) as client:
        client.sendmail("a@bad.test", [ann["address"]], letter(ann, marker, "spam"))
    with mail.imap(server, ann) as client:
        replies = [client.create("Team"), client.subscribe("Team"), client.setacl("Team", bob["address"], "+w"),
                   client.xatom("SETMETADATA", f'Team (/private/comment "{marker}-comment")')]
        replies += [client.append("Team", None, None, letter(ann, marker, name)) for name in ("expunged", "flagged")]
        replies += [client.select("Team"), client.uid("store", "1", "+flags", r"(\Deleted)"), client.expunge(),
                    client.uid("store", "2", "+flags", rf"(\Deleted {marker}-keyword)")]
        assert {status for status, _ in replies} == {"OK"}, replies
    if not is_previous_release(server):
        with mail.submission(server, bob) as client:
            client.sendmail(ann["address"], [bob["address"]], f"From: {ann['address']}\r\nSubject: on her behalf\r\n\r\nHello\r\n")
    # These come last, so that the colleague gets no copy of the mail.
    cli(server, "account", "bcc", ann["address"], bob["address"])
    status, response = call(server, bob, "PUT", f"{home(ann)}/forward", {"to": [bob["address"]], "keep_copy": True})
    assert status == 200, response


def fill_web(server, tenant, marker, folder):
    address, client = tenant.ann["address"], jmap.Jmap(server, tenant.ann)
    client.using = [*jmap.USING, jmap.WEBMAIL]
    assert not client.update("Identity", client("Identity/get")["list"][0]["id"], {"textSignature": f"{marker}-signature"})
    client.upload(f"{marker}-upload".encode())
    draft = client.draft(address, tenant.bob["address"], f"{marker}-scheduled")
    assert "id" in client.submit(draft, envelope=jmap.held(address, tenant.bob["address"], 86400))
    assert "id" in client.create("Snooze", emailId=draft, mailboxId=client.mailbox("drafts"), until="2090-01-01T00:00:00Z")
    client = dav.Dav(server, tenant.ann)
    for name in ("earlier", "contact"):
        client.put(client.book + "zoe.vcf", dav.card("zoe", f"{marker}-{name}"), content_type="text/vcard")
    client.put(client.calendar + "lunch.ics", dav.event("lunch", f"SUMMARY:{marker}-event"), content_type="text/calendar")


def fill_credentials(server, tenant, marker, folder):
    ann, name = tenant.ann, tenant.ann["address"]
    cli(server, "session", "single", name, "yes")
    ann["totp"] = cli(server, "account", "second-factor", "secret", name)["secret"]
    cli(server, "account", "second-factor", "enable", name, pyotp.TOTP(ann["totp"]).at(time.time()), input=ann["totp"])
    ann["app_password"] = cli(server, "account", "app-password", "create", name, f"{marker}-device")["password"]
    cli(server, "sender", "hold", name, "--reason", f"{marker}-hold")
    console(server, "POST", "/imap-imports", {"host": "127.0.0.1", "port": 1, "account": name, "password": "old password"})
    cli(server, "import", "imap", "pause", name)


def fill_new_settings(server, tenant, marker, folder):
    """Makes the settings that the previous release lacks."""
    name, ann = tenant.name, tenant.ann["address"]
    cli(server, "domain", "signature", name, "--text", "{name}, {domain}")
    for level, who in [("--customer", name), ("--domain", name), ("--account", ann)]:
        cli(server, "retention", "set", level, who, "--folder", "trash", "--days", 4000, "--confirm", who)
    cli(server, "account", "mailing-list", ann, "--enabled", "yes")
    # This comes last, so that the archive gets no copy of the mail.
    cli(server, "journal", "set", name, f"admin@{name}")
