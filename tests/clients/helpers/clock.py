"""A fake clock that lets a test advance a server's time, and what tests of clocks share. Requires gcc."""

import imaplib
import pathlib
import struct
import subprocess
import time

import mail
from api import local
from nodes import CREATED
from tenants import console

CLOCK = pathlib.Path(__file__).parents[3] / "chaos/shim/clock.c"


class Clock:
    def __init__(self, folder):
        library, self.file = folder / "clock.so", folder / "clock"
        subprocess.run(["gcc", "-shared", "-fPIC", "-O1", "-o", library, CLOCK, "-ldl", "-pthread"], check=True)
        self.file.write_bytes(bytes(8))
        self.environment = {"LD_PRELOAD": str(library), "CHAOS_CLOCK": str(self.file)}

    def advance(self, days):
        """Lets time pass until `days` from now, so that the nodes with this clock do not take it for a jump."""
        self.ahead(days)
        for node in (node for node in CREATED if node.environment.get("CHAOS_CLOCK") == str(self.file)):
            if node.runs:
                # A member of a cluster declines until it has seen the other clocks move.
                mail.wait_for(lambda node=node: local(node, "POST", "/api/v1/cluster/time/confirm")[0] == 200, "the confirmation")
            else:
                (node.data / "store/clock").unlink(missing_ok=True)

    def ahead(self, days):
        """Makes the clock wrong by `days`."""
        # In its place: servers have it in their memory.
        with self.file.open("r+b") as file:
            file.write(struct.pack("=q", round(days * 24 * 3600) * 10**9))


def clock_of(node):
    """Returns the node's own judgement of its clock."""
    return next(one for one in console(node, "GET", "/cluster/time")["nodes"] if one["node"] == (node.number or 1))


def check(node, code):
    return next(one for one in console(node, "GET", "/status/checks")["items"] if one["code"] == code)


def is_now(time_ms):
    """Whether a time lies within the duration of a test."""
    return abs(time_ms / 1000 - time.time()) < 3600


def received_ms(node, account):
    """Returns the INTERNALDATE of each message in the inbox."""
    client = mail.imap(node, account)
    client.select()
    dates = [time.mktime(imaplib.Internaldate2tuple(line)) * 1000 for line in client.fetch("1:*", "INTERNALDATE")[1]]
    client.logout()
    return dates


def delete_account(server, name):
    server.command("account", "delete", name, "--confirm", name)


def deleted_accounts(server):
    return [one["username"] for one in console(server, "GET", "/deleted/accounts")["items"]]
