"""A plain JMAP client, for what the real clients cannot send or do not show."""

import base64
import copy
import http.client
import json

USING = [f"urn:ietf:params:jmap:{name}" for name in ("core", "mail", "submission", "vacationresponse", "quota")]
WEBMAIL = "urn:estafette:jmap:webmail"
CONFIG = ('[login]\nfailure_delay = "1ms"\nmax_failure_delay = "1ms"\nfailures_per_address = 1000\n'
          '[smtp]\nmax_message_size = "8MiB"\n')


def basic(account):
    return {"authorization": "Basic " + base64.b64encode(f"{account.get('address') or account['username']}:{account['password']}".encode()).decode()}


class Jmap:
    """Each request goes to any node of `server`."""

    using = USING

    def __init__(self, server, account=None, headers=None):
        self.server, self.headers = server, headers or basic(account)
        self.session = self.json("GET", "/.well-known/jmap")[1]
        self.id = self.session["primaryAccounts"][USING[1]]
        self.limits = self.session["capabilities"][USING[0]]

    @staticmethod
    def is_served(node, account):
        """Whether a node can read the account's mail now."""
        connection = http.client.HTTPSConnection(*node.address("https"), context=node.tls(), timeout=60)
        connection.request("POST", "/jmap/api", '{"using": [], "methodCalls": []}', basic(account) | {"content-type": "application/json"})
        return connection.getresponse().status == 200

    def shared(self):
        """Reads the session again. Returns the other accounts by their names, each with its `id`."""
        self.session = self.json("GET", "/.well-known/jmap")[1]
        return {one["name"]: one | {"id": id} for id, one in self.session["accounts"].items() if id != self.id}

    def within(self, other):
        """The same login, whose calls go to the account of the client `other`."""
        guest = copy.copy(self)
        guest.id = other.id
        return guest

    def connect(self):
        return http.client.HTTPSConnection(*self.server.address("https"), context=self.server.tls(), timeout=60)

    def open(self, method, path, body=None, headers=None):
        connection = self.connect()
        connection.request(method, path, body, {"content-type": "application/json"} | self.headers | (headers or {}))
        return connection.getresponse()

    def json(self, *request, **options):
        response = self.open(*request, **options)
        return response.status, json.loads(response.read())

    def request(self, *calls):
        """Takes pairs of a method and its arguments. Returns such pairs."""
        calls = [[name, {"accountId": self.id} | arguments, str(index)] for index, (name, arguments) in enumerate(calls)]
        status, body = self.json("POST", "/jmap/api", json.dumps({"using": self.using, "methodCalls": calls}))
        assert status == 200, body
        return [(name, arguments) for name, arguments, _ in body["methodResponses"]]

    def __call__(self, method, **arguments):
        name, response = self.request((method, arguments))[0]
        assert name == method, response
        return response

    def error(self, method, **arguments):
        name, response = self.request((method, arguments))[0]
        assert name == "error", response
        return response["type"]

    def create(self, kind, **properties):
        """Returns the new object, or the error."""
        response = self(f"{kind}/set", create={"new": properties})
        return (response["created"] or response["notCreated"])["new"]

    def update(self, kind, id, patch):
        """Returns the type of the error, if there is one."""
        return (self(f"{kind}/set", update={id: patch})["notUpdated"] or {id: {}})[id].get("type")

    def destroy(self, kind, id, **more):
        return (self(f"{kind}/set", destroy=[id], **more)["notDestroyed"] or {id: {}})[id].get("type")

    def get(self, kind, id, *properties, **more):
        return self(f"{kind}/get", ids=[id], properties=properties or None, **more)["list"][0]

    def mailbox(self, role):
        return self("Mailbox/query", filter={"role": role})["ids"][0]

    def subjects(self, role="inbox"):
        ids = self("Email/query", filter={"inMailbox": self.mailbox(role)})["ids"]
        return [email["subject"] for email in self("Email/get", ids=ids, properties=["subject"])["list"]]

    def upload(self, content):
        status, body = self.json("POST", f"/jmap/upload/{self.id}", content, {"content-type": "application/x-test"})
        assert status == 200 and body["size"] == len(content), body
        return body["blobId"]

    def download(self, blob, query="type=application/x-test"):
        return self.open("GET", f"/jmap/download/{self.id}/{blob}/name?{query}")

    def events(self, query="types=*&closeafter=no&ping=0", **options):
        response = self.open("GET", f"/jmap/events?{query}", **options)
        assert (response.status, response.headers["content-type"]) == (200, "text/event-stream")
        return response

    def draft(self, author, to, subject, **more):
        return self.create("Email", **{
            "mailboxIds": {self.mailbox("drafts"): True}, "keywords": {"$draft": True}, "subject": subject,
            "from": [{"email": author}], "to": [{"email": to}], "textBody": [{"partId": "1"}],
            "bodyValues": {"1": {"value": "Hello\n"}}, **more})["id"]

    def submit(self, email, **more):
        return self.create("EmailSubmission", emailId=email, identityId=self("Identity/get")["list"][0]["id"], **more)


def next_event(response):
    """Returns the fields of the next event, which are empty at the end of the stream."""
    lines = iter(lambda: response.readline().decode().strip(), "")
    return dict(line.split(": ", 1) for line in lines)


def held(sender, recipient, seconds):
    return {"mailFrom": {"email": sender, "parameters": {"HOLDFOR": str(seconds)}}, "rcptTo": [{"email": recipient}]}
