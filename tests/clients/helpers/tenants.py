"""Creates customers through the API, and calls the API in their name."""

import itertools

from api import local, network

NUMBERS = itertools.count(1)


def home(account):
    """Returns the API path of an account."""
    return f"/accounts/{account['username']}"


def console(server, method, path, body=None):
    """Makes a request on the control socket that must succeed."""
    status, response = local(server, method, f"/api/v1{path}", body)
    assert status in (200, 201), response
    return response


def call(server, account, method, path, body=None):
    """Makes a request as `account`. Returns the status and the response."""
    return network(server, (account["username"], account["password"]), method, f"/api/v1{path}", body)


class Tenant:
    """A new domain with an administrator and the mailbox owners ann and bob."""

    def __init__(self, server):
        self.server, self.name = server, f"tenant{next(NUMBERS)}.test"
        self.admin = console(server, "POST", "/domains", {"name": self.name, "plan": "large"})["administrator"]
        self.ann, self.bob = self.create("ann"), self.create("bob")

    def create(self, name, **fields):
        address = f"{name}@{self.name}"
        made = console(self.server, "POST", "/accounts", {"address": address, **fields})
        return {"username": made["account"]["username"], "address": address, "password": made["password"]}
