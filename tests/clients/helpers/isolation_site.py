"""Acts on the real server for test_isolation.py, and reports what clients see. It judges nothing."""

import contextlib
import email
import email.utils
import re
import smtplib
import time
import types

import mail
from api import network
from dav import Dav
from isolation_model import ACCEPTED, DEFERRED, DOMAINS, OLD, REFUSED, RESOLD
from jmap import Jmap
from tenants import console, home
from test_filter import await_directory

OUTSIDER, HELO = "visitor@sender.test", "mail.sender.test"
# The local part of an archive is the name of its domain.
ARCHIVE = "archive.test"
REPLIES = {2: ACCEPTED, 4: DEFERRED, 5: REFUSED}
# So long that the queue retries only when it is told to.
BACKOFF_SECONDS = 3600
# These stand for accounts of the model wherever only a login is needed.
RESELLER, SUPPORT = types.SimpleNamespace(key="agency"), types.SimpleNamespace(key="desk")


def subject_of(message):
    """Returns `None` for mail that the server has written, such as a quota warning."""
    subject = str(message["Subject"])
    return subject if re.fullmatch(r"message\d+", subject) else None


class Site:
    """Methods take accounts of the model. `logins` has the ID, username and password for each account key."""

    def __init__(self, server, relay, old):
        """`old` is the old server of every domain. It has all addresses but `postmaster@`."""
        self.server, self.relay, self.old = server, relay, old
        old.answers = {f"postmaster@{domain}": ["550 5.1.1 User unknown"] * 1000 for domain in DOMAINS}
        self.staff, self.turn = {}, 0
        self.has_journals = False
        # The secret of each `Issued` of the model, by its name.
        self.secrets = {}
        self.logins, self.administrators, self.sessions, self.inboxes = {}, {}, {}, {}

    def create_customers(self, model):
        self.administrators = model.administrators
        self.operate("POST", "/plans", {"name": "boundless"})
        self.operate("PATCH", "/filter", {"threshold": 50})
        for domain, customer in DOMAINS.items():
            administrator = self.administrators[customer]
            if domain == customer:
                login = self.operate("POST", "/domains", {"name": domain, "plan": "boundless"})["administrator"]
                self.logins[administrator.key] = self.operate("GET", home(login)) | login
            elif domain.endswith(f".{customer}"):
                self.operate("POST", "/domains", {"name": domain, "subdomain_of": customer, "administrator": administrator.address})
            else:
                self.operate("POST", "/domains", {"name": domain, "customer": customer})
        for one, path in ((RESELLER, "/resellers"), (SUPPORT, "/support-accounts")):
            self.staff[one.key] = {"username": one.key, "password": self.operate("POST", path, {"username": one.key})["password"]}
        # The model has no DNS, so no MX record could prove the reseller's domains.
        self.operate("PUT", f"/resellers/{RESELLER.key}/allowance", {"any_domain": True})
        self.operate("PUT", f"/customers/{RESOLD}/reseller", {"reseller": RESELLER.key})

    def start_journals(self):
        self.has_journals = True
        for domain in DOMAINS:
            self.operate("PUT", f"/domains/{domain}/journal", {"archive": f"{domain}@{ARCHIVE}"})

    def set_suspended(self, customer, suspended):
        request = "PATCH", f"/customers/{customer}", {"suspended": suspended}
        return self.request(RESELLER, *request) if customer == RESOLD else self.operate(*request)

    def home(self, account):
        return home(self.logins[account.key])

    def operate(self, method, path, body=None):
        """Makes a request as the operator, which must succeed."""
        response = console(self.server, method, path, body)
        await_directory(self.server)
        return response

    def call(self, account, method, path, *content):
        login = self.staff.get(account.key) or self.logins[account.key]
        status, response = network(self.server, (login["username"], login["password"]), method, f"/api/v1{path}", *content)
        assert status < 500 and status not in (401, 429), (method, path, response)
        if method != "GET":
            await_directory(self.server)
        return status, response

    def request(self, account, *request):
        """Makes a request as an account, which must succeed."""
        status, response = self.call(account, *request)
        assert status < 300, (request, response)
        return response

    def administer(self, recipient, *request):
        """Makes a request as the administrator of an account or alias, which must succeed. A reseller takes turns
        with its customer's administrator."""
        self.turn += 1
        by_reseller = recipient.customer == RESOLD and self.turn % 2
        return self.request(RESELLER if by_reseller else self.administrators[recipient.customer], *request)

    def refusal(self, account, *request):
        """Returns the error code of a request, or `None` if it succeeds."""
        status, response = self.call(account, *request)
        return response["code"] if status >= 300 else None

    def send(self, protocol, author, to, subject, is_virus=False, header_from=None):
        """Returns the class of the reply, and its text."""
        sender = author.address if author else OUTSIDER
        text = f"Dear colleague, {'this is a virus' if is_virus else 'we meet at ten'} ({subject})."
        if protocol == "jmap":
            return self.send_jmap(author, header_from or sender, to, subject, text)
        message = (f"From: <{header_from or sender}>\r\nTo: <{to}>\r\nSubject: {subject}\r\n"
                   f"Date: {email.utils.formatdate()}\r\nMessage-ID: <{subject}.{sender}>\r\n\r\n{text}\r\n")
        with mail.submission(self.server, self.logins[author.key]) if author else self.from_outside() as client:
            try:
                client.sendmail(sender, [to], message)
                reply = 250, b"accepted"
            except smtplib.SMTPRecipientsRefused as error:
                reply = error.recipients[to]
            except smtplib.SMTPDataError as error:
                reply = error.smtp_code, error.smtp_error
        return REPLIES[reply[0] // 100], reply

    def send_jmap(self, author, header_from, to, subject, text):
        client = Jmap(self.server, self.logins[author.key] | {"address": author.address})
        result = client.submit(client.draft(header_from, to, subject, bodyValues={"1": {"value": text}}))
        if "id" in result:
            return ACCEPTED, result
        if result["type"] == "forbiddenFrom":
            return REFUSED, result
        code = re.search(r"\b([45])\d\d\b", result["description"])
        assert code, result
        return REPLIES[int(code[1])], result

    def from_outside(self):
        client = mail.smtp(self.server)
        client.ehlo(HELO)
        return client

    def recipient_codes(self, addresses):
        with self.from_outside() as client:
            client.mail(OUTSIDER)
            return {address: client.rcpt(address)[0] for address in addresses}

    def allowed_senders(self, account, addresses):
        allowed = []
        with mail.submission(self.server, self.logins[account.key]) as client:
            for address in addresses:
                if client.mail(address)[0] == 250:
                    allowed.append(address)
                    client.rset()
        return allowed

    def queue(self):
        """Returns each waiting recipient, with whether its entry is held."""
        page = console(self.server, "GET", "/queue?limit=1000")
        assert not page["more"] and not page["missing_shards"], page
        return [(to, bool(entry["hold"])) for entry in page["items"] for to in entry["recipients"] if to["state"] == "waiting"]

    def drain_queue(self):
        """Has every entry attempted under the present directory. Returns the places for which mail still waits."""
        def is_at_rest():
            waiting[:] = self.queue()
            return all(is_held or to["next_ms"] / 1000 > time.time() + BACKOFF_SECONDS / 10 for to, is_held in waiting)

        waiting = []
        mail.wait_for(is_at_rest, "the end of the running attempts")
        if not all(is_held for _, is_held in waiting):
            console(self.server, "POST", "/queue/actions", {"action": "retry", "all": True})
            mail.wait_for(is_at_rest, "the end of the retries")
        keys = {login["id"]: key for key, login in self.logins.items()}
        return [keys.get(to["account"], to["address"]) for to, _ in waiting]

    def relayed(self):
        """Returns the place and the subject of each copy that has left the server."""
        return [(prefix + to, subject) for prefix, sink in (("", self.relay), (OLD, self.old))
                for _, recipients, text in list(sink.messages)
                if (subject := subject_of(email.message_from_bytes(text))) for to in recipients if not to.endswith(f"@{ARCHIVE}")]

    def reports(self):
        """Returns the addresses in the recipient lines of the journal reports, by domain and subject."""
        found = {}
        for _, (to, *_), text in list(self.relay.messages):
            if to.endswith(f"@{ARCHIVE}") and (subject := subject_of(report := email.message_from_bytes(text))):
                names = re.findall(r"(?:To|Cc|Bcc|Recipient|Expanded|Forwarded): ([^\s,]+)", report.get_payload(0).get_payload())
                found.setdefault((to.split("@")[0], subject), set()).update(names)
        return found

    def admits(self, issued):
        """Whether an app password or an invitation works."""
        secret = self.secrets[issued.name]
        if issued.kind == "invitation":
            return network(self.server, None, "POST", "/api/v1/single-use-links/inspect", {"token": secret})[0] == 200
        return network(self.server, (self.logins[issued.holder.key]["username"], secret), "GET", "/.well-known/jmap")[0] == 200

    def imap(self, account):
        """A session outlasts the steps, so that rights which it has cached would show."""
        if (account.key, account.address) not in self.sessions:
            self.sessions[account.key, account.address] = mail.imap(self.server, self.logins[account.key])
            self.inboxes[account.key] = []
        return self.sessions[account.key, account.address]

    def close_sessions(self, keep=()):
        for name in self.sessions.keys() - {(account.key, account.address) for account in keep}:
            with contextlib.suppress(OSError):
                self.sessions.pop(name).shutdown()

    def inbox(self, account):
        """Returns the subject of each message, with whether it has passed the spam filter."""
        client = self.imap(account)
        known, (status, data) = self.inboxes[account.key], client.select("INBOX", readonly=True)
        assert status == "OK" and int(data[-1]) >= len(known), (account.key, data, len(known))
        if int(data[-1]) > len(known):
            status, data = client.fetch(f"{len(known) + 1}:*", "(BODY.PEEK[HEADER])")
            assert status == "OK", data
            known += [email.message_from_bytes(part[1]) for part in data if isinstance(part, tuple)]
        return [(subject, "X-Spam-Status" in message) for message in known if (subject := subject_of(message))]

    def shared_inboxes(self, account):
        status, lines = self.imap(account).list('""', '"Other Users/*"')
        assert status == "OK", lines
        return set(re.findall(r'Other Users/([^/"]+)', b" ".join(filter(None, lines)).decode()))

    def shared_accounts(self, account):
        return set(Jmap(self.server, self.logins[account.key] | {"address": account.address}).shared())

    def shared_calendars(self, account):
        """Returns the keys of the accounts whose default calendar is in the home of `account`."""
        client = Dav(self.server, self.logins[account.key] | {"address": account.address})
        names = client.find(client.calendars, "<D:resourcetype/>")
        return {key for key, login in self.logins.items() if f"shared~{login['id']}~default" in names}
