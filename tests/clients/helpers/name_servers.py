"""Runs BIND, Knot or PowerDNS as a primary that accepts updates (RFC 2136), inside the private internet.

    primary = Knot(internet, {"example.test": "@ MX 10 mx.elsewhere.test."})
    node = internet.server(primary.settings)

The zones are unsigned, and the resolver of `internet.py` asks this server for them.
"""

import base64
import contextlib
import os
import pathlib
import sqlite3
import subprocess

import dns.exception
import dns.message
import dns.query
import dns.rcode
import dns.rdatatype
import dns.tsig
import dns.update
import dns.zone

from internet import stop
from mail import wait_for

KEY_NAME = "estafette"
TIMEOUT_SECONDS = 10
POWERDNS_SCHEMA = pathlib.Path("/usr/share/pdns-backend-sqlite3/schema/schema.sqlite3.sql")


def new_secret():
    return base64.b64encode(os.urandom(32)).decode()


def text_of(record):
    """Returns the data of a record as the API shows it: the strings of a TXT record are joined."""
    return b"".join(record.strings).decode() if record.rdtype == dns.rdatatype.TXT else record.to_text()


class NameServer:
    """`zones` maps each name to the text of its zone file, without SOA and NS records.

    The key may update all zones but those in `read_only`. `settings` makes Estafette use this server,
    and ends within the section `[dns_update]`.
    """

    def __init__(self, internet, zones, read_only=(), environment=None):
        self.address, self.secret = internet.address(), new_secret()
        self.zones, self.read_only = list(zones), read_only
        self.host = f"ns{self.address.rpartition('.')[2]}.test"
        self.folder = internet.folder / self.host
        self.folder.mkdir()
        self.settings = f'[dns_update]\nserver = "{self.address}:53"\nkey_name = "{KEY_NAME}"\nkey = "{self.secret}"\n'
        for zone, records in zones.items():
            lines = [f"$ORIGIN {zone}.", "$TTL 300", f"@ SOA {self.host}. hostmaster.{self.host}. 1 3600 600 86400 300",
                     f"@ NS {self.host}.", *(line.strip() for line in records.splitlines())]
            self.zone_file(zone).write_text("\n".join(lines) + "\n")
        # BIND listens only on the addresses of interfaces.
        subprocess.run(["ip", "address", "add", f"{self.address}/32", "dev", "lo"], check=True)
        with open(self.folder / "log.txt", "ab") as log:
            self.process = subprocess.Popen(["setpriv", "--pdeathsig", "TERM", *self.prepare()], stdout=log, stderr=log,
                                            env=os.environ | (environment or {}), start_new_session=True)
        internet.cleanup.callback(self.stop)
        wait_for(self.is_ready, f"the start of {type(self).__name__} (see {self.folder})")
        for zone in zones:
            internet.control(f"stub_add +i {zone} {self.address}")
        internet.set(self.host, "A", self.address)

    def prepare(self):
        """Writes the configuration, and returns the command that runs the server in the foreground."""
        raise NotImplementedError

    def stop(self):
        stop(self.process)

    def zone_file(self, zone):
        return self.folder / f"{zone}.zone"

    def is_ready(self):
        try:
            return all(self.get(zone, "SOA") for zone in self.zones)
        except (OSError, EOFError, dns.exception.Timeout):
            return False

    def get(self, name, kind):
        """Returns the sorted texts of the records of one name and type. A CNAME is not followed."""
        request = dns.message.make_query(name, kind)
        asked = request.question[0]
        answer = dns.query.tcp(request, self.address, TIMEOUT_SECONDS).answer
        found = [records for records in answer if (records.name, records.rdtype) == (asked.name, asked.rdtype)]
        return sorted(text_of(record) for records in found for record in records)

    def serial(self, zone):
        return int(self.get(zone, "SOA")[0].split()[2])

    def content(self, zone):
        """Transfers a zone. Returns the sorted texts by name and type, without the SOA and NS records."""
        transfer = dns.query.xfr(self.address, zone, timeout=TIMEOUT_SECONDS, relativize=False)
        sets = dns.zone.from_xfr(transfer, relativize=False).iterate_rdatasets()
        return {(name.to_text(omit_final_dot=True), records.rdtype.name): sorted(map(text_of, records))
                for name, records in sets if records.rdtype.name not in ("SOA", "NS")}

    def set(self, name, kind, *values):
        """Replaces the records of one name and type, as somebody else would; without values, removes them."""
        zone = max((zone for zone in self.zones if f".{name}".endswith(f".{zone}")), key=len)
        update = dns.update.UpdateMessage(zone, keyring=dns.tsig.Key(KEY_NAME, self.secret))
        update.delete(f"{name}.", kind)
        for value in values:
            update.add(f"{name}.", 300, kind, value)
        response = dns.query.tcp(update, self.address, TIMEOUT_SECONDS)
        assert response.rcode() == dns.rcode.NOERROR, response


class Bind(NameServer):
    def prepare(self):
        config = f"""
options {{
    directory "{self.folder}";
    pid-file none;
    session-keyfile none;
    listen-on {{ {self.address}; }};
    listen-on-v6 {{ none; }};
    recursion no;
    notify no;
    dnssec-validation no;
    allow-transfer {{ any; }};
}};
controls {{ }};
key "{KEY_NAME}" {{ algorithm hmac-sha256; secret "{self.secret}"; }};
"""
        for zone in self.zones:
            policy = "" if zone in self.read_only else f"update-policy {{ grant {KEY_NAME} zonesub ANY; }};"
            config += f'zone "{zone}" {{ type primary; file "{self.zone_file(zone)}"; {policy} }};\n'
        (self.folder / "named.conf").write_text(config)
        return ["named", "-g", "-n", "1", "-c", self.folder / "named.conf"]


class Knot(NameServer):
    def prepare(self):
        config = f"""
server:
    listen: {self.address}@53
    rundir: {self.folder}
    udp-workers: 1
    tcp-workers: 1
    background-workers: 1
log:
  - target: stderr
    any: info
database:
    storage: {self.folder}
key:
  - id: {KEY_NAME}
    algorithm: hmac-sha256
    secret: {self.secret}
acl:
  - id: update
    key: {KEY_NAME}
    action: update
  - id: transfer
    action: transfer
zone:
"""
        for zone in self.zones:
            rules = "transfer" if zone in self.read_only else "[update, transfer]"
            config += f"  - domain: {zone}\n    file: {self.zone_file(zone)}\n    acl: {rules}\n"
        (self.folder / "knot.conf").write_text(config)
        return ["knotd", "-c", self.folder / "knot.conf"]


class PowerDns(NameServer):
    def prepare(self):
        database = self.folder / "zones.sqlite"
        with contextlib.closing(sqlite3.connect(database)) as connection:
            connection.executescript(POWERDNS_SCHEMA.read_text())
        (self.folder / "pdns.conf").write_text(f"""
launch=gsqlite3
gsqlite3-database={database}
local-address={self.address}
socket-dir={self.folder}
dnsupdate=yes
allow-axfr-ips=0.0.0.0/0
security-poll-suffix=
disable-syslog=yes
""")
        self.pdnsutil("import-tsig-key", KEY_NAME, "hmac-sha256", self.secret)
        for zone in self.zones:
            self.pdnsutil("load-zone", zone, self.zone_file(zone))
            if zone not in self.read_only:
                self.pdnsutil("set-meta", zone, "TSIG-ALLOW-DNSUPDATE", KEY_NAME)
                self.pdnsutil("set-meta", zone, "ALLOW-DNSUPDATE-FROM", "0.0.0.0/0")
        return ["pdns_server", f"--config-dir={self.folder}"]

    def pdnsutil(self, *arguments):
        subprocess.run(["pdnsutil", f"--config-dir={self.folder}", *arguments], check=True)
