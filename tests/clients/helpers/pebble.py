"""Runs Pebble, the test CA of Let's Encrypt, inside the private internet of `internet.py`."""

import json
import os
import ssl
import subprocess
import urllib.request

from internet import RESOLVER, stop
from mail import wait_for

# The host names that every hosted domain gets.
LABELS = ("autoconfig", "autodiscover", "mta-sts")


class Pebble:
    """A CA that validates on the real ports 80 and 443. `settings` enables ACME with it.

    `reuse` is the percentage of orders that get an earlier validation. `options` are added to
    Pebble's configuration.
    """

    def __init__(self, internet, reuse=0, **options):
        self.internet, self.address, self.process = internet, internet.address(), None
        self.folder = internet.folder / f"pebble-{self.address}"
        self.folder.mkdir()
        self.host = f"acme{self.address.rpartition('.')[2]}.test"
        self.root = self.folder / "root.pem"
        self.settings = f'[acme]\nenabled = true\ndirectory = "https://{self.host}:14000/dir"\n'
        self.environment = {"PEBBLE_VA_NOSLEEP": "1", "PEBBLE_WFE_NONCEREJECT": "0", "PEBBLE_AUTHZREUSE": str(reuse)}
        certificate = internet.ca.issue(self.host, self.address)
        (self.folder / "config.json").write_text(json.dumps({"pebble": {
            "listenAddress": f"{self.address}:14000", "managementListenAddress": f"{self.address}:15000",
            "certificate": certificate.chain, "privateKey": certificate.key, "httpPort": 80, "tlsPort": 443,
        } | options}))
        internet.set(self.host, "A", self.address)
        internet.cleanup.callback(self.stop)
        self.start()

    def start(self):
        """Starts the CA, with a new root and without accounts."""
        with open(self.folder / "log.txt", "ab") as log:
            self.process = subprocess.Popen(
                ["pebble", "-strict", "-config", self.folder / "config.json", "-dnsserver", f"{RESOLVER}:53"],
                stdout=log, stderr=log, env=os.environ | self.environment, start_new_session=True)
        wait_for(lambda: self.get(14000, "/dir"), "the start of Pebble", 60)
        self.root.write_bytes(wait_for(lambda: self.get(15000, "/roots/0"), "Pebble's root"))

    def get(self, port, path):
        handler = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=self.internet.ca.path))
        try:
            opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), handler)
            return opener.open(f"https://{self.address}:{port}{path}", timeout=10).read()
        except OSError:
            return None

    def stop(self):
        stop(self.process)

    def tls(self):
        """Returns a client context that trusts only this CA."""
        return ssl.create_default_context(cafile=self.root)

    def count(self, text):
        return (self.folder / "log.txt").read_text().count(text)

    @property
    def orders(self):
        return self.count("Added order")


def point(internet, domain, target, labels=LABELS):
    """Makes host names of a domain aliases of `target`."""
    with internet.batch():
        for label in labels:
            internet.set(f"{label}.{domain}", "CNAME", target)


def certificates(server):
    """Returns the output of `certificate list`, keyed by ID."""
    return {entry["id"]: entry for entry in json.loads(server.command("certificate", "list", "--json").stdout)}
