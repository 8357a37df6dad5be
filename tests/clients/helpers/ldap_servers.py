"""OpenLDAP, Samba and a scripted server, as the LDAP servers of customers.

As a program, `ldap_servers.py FOLDER DOMAIN` runs OpenLDAP with a few users until its input ends, and
prints the settings for it as one line of JSON.
"""

import base64
import contextlib
import ctypes
import json
import os
import pathlib
import socket
import ssl
import subprocess
import sys
import threading
import time

from nodes import free_port

START_SECONDS_MAX, COMMAND_SECONDS_MAX = 60, 300
BASE = "dc=example,dc=org"
MANAGER, READER, LIMITED = (f"cn={name},{BASE}" for name in ("manager", "reader", "limited"))
# The password of these three, and of Samba's administrator.
SECRET = "Bind-secret-1"
# The failed binds after which OpenLDAP locks an entry.
FAILURES_MAX = 4
CLONE_NEWNET = 0x40000000

SLAPD = """
include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/inetorgperson.schema
include /etc/ldap/schema/nis.schema
include /etc/ldap/schema/misc.schema
modulepath /usr/lib/ldap
moduleload back_mdb
moduleload ppolicy
TLSCertificateFile {folder}/server.pem
TLSCertificateKeyFile {folder}/server.key
# A DN without a password then binds anonymously, as it does in Active Directory.
allow bind_anon_dn
database mdb
maxsize 1073741824
dbnosync
suffix "{base}"
rootdn "{manager}"
rootpw {secret}
directory {folder}/data
index objectClass,entryUUID eq
limits dn.exact="{reader}" size=unlimited
access to attrs=userPassword by anonymous auth by * none
access to * by users read by anonymous auth
overlay ppolicy
ppolicy_default "cn=policy,{base}"
"""


def run(*command, input=None):
    done = subprocess.run(list(map(str, command)), input=input, capture_output=True, text=True,
                          timeout=COMMAND_SECONDS_MAX, env=os.environ | {"LDAPTLS_REQCERT": "never"})
    assert done.returncode == 0, (command[0], done.stdout[-2000:], done.stderr[-2000:])
    return done.stdout


def lines(attributes):
    """Returns LDIF lines. A value is a text, bytes, or a list of them."""
    def line(name, value):
        return f"{name}:: {base64.b64encode(value if isinstance(value, bytes) else str(value).encode()).decode()}\n"

    return "".join(line(name, one) for name, value in attributes.items() for one in (value if isinstance(value, list) else [value]))


def ldif(dn, **attributes):
    return lines({"dn": dn} | attributes) + "\n"


def make_certificates(folder):
    """Writes ca.pem, and server.pem and server.key for 127.0.0.1."""
    new = "openssl", "req", "-x509", "-nodes", "-days", 30, "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256"
    run(*new, "-subj", "/CN=Test CA", "-keyout", folder / "ca.key", "-out", folder / "ca.pem")
    run(*new, "-subj", "/CN=ldap", "-keyout", folder / "server.key", "-out", folder / "server.pem", "-CA", folder / "ca.pem",
        "-CAkey", folder / "ca.key", "-addext", "subjectAltName=IP:127.0.0.1", "-addext", "basicConstraints=critical,CA:FALSE")


class Daemon:
    """A server in a process of its own, whose entries are changed with OpenLDAP's tools."""

    process = None

    def __enter__(self):
        return self.start()

    def __exit__(self, *_):
        self.stop()

    def start(self):
        with open(self.folder / "log.txt", "ab") as log:
            self.process = subprocess.Popen(list(map(str, self.command)), stdin=subprocess.PIPE, stdout=log, stderr=log,
                                            start_new_session=True)
        end = time.monotonic() + START_SECONDS_MAX
        while True:
            with socket.socket() as probe:
                if probe.connect_ex(("127.0.0.1", self.tls_port)) == 0:
                    return self
            if self.process.poll() is not None or time.monotonic() > end:
                self.stop()
                raise RuntimeError(f"{self.command[0]} has not started:\n{(self.folder / 'log.txt').read_text()[-2000:]}")
            time.sleep(0.02)

    def stop(self):
        if self.process:
            self.process.terminate()
            self.process.communicate(timeout=START_SECONDS_MAX)
            self.process = None

    @property
    def url(self):
        return f"ldaps://127.0.0.1:{self.tls_port}"

    def tool(self, name, *arguments, input=None):
        return run(name, "-x", "-H", self.url, "-D", self.manager, "-w", SECRET, *arguments, input=input)

    def add(self, *entries):
        self.tool("ldapmodify", "-a", input="".join(entries))

    def replace(self, dn, **attributes):
        """An empty list removes an attribute."""
        changes = "".join(f"replace: {name}\n{lines({name: value})}-\n" for name, value in attributes.items())
        self.tool("ldapmodify", input=lines({"dn": dn}) + "changetype: modify\n" + changes)

    def rename(self, dn, rdn):
        self.tool("ldapmodify", input=lines({"dn": dn}) + f"changetype: modrdn\nnewrdn: {rdn}\ndeleteoldrdn: 1\n")

    def delete(self, *dns):
        self.tool("ldapmodify", input="".join(lines({"dn": dn}) + "changetype: delete\n\n" for dn in dns))

    def values(self, dn, attribute):
        found = self.tool("ldapsearch", "-LLL", "-s", "base", "-b", dn, attribute).splitlines()
        return [line.split(": ", 1)[1] for line in found if line.startswith(f"{attribute}: ")]


class Slapd(Daemon):
    """OpenLDAP with a lockout policy. READER has no size limit, and LIMITED has the default of 500."""

    manager = MANAGER

    def __init__(self, folder, entries=()):
        self.folder = pathlib.Path(folder)
        (self.folder / "data").mkdir(parents=True)
        make_certificates(self.folder)
        self.ca, config = self.folder / "ca.pem", self.folder / "slapd.conf"
        config.write_text(SLAPD.format(folder=self.folder, base=BASE, manager=MANAGER, reader=READER, secret=SECRET))
        policy = {"pwdAttribute": "2.5.4.35", "pwdLockout": "TRUE", "pwdMaxFailure": FAILURES_MAX, "pwdMaxAge": 86400 * 3650}
        first = [ldif(BASE, objectClass=["dcObject", "organization"], dc="example", o="Example"),
                 ldif(f"cn=policy,{BASE}", objectClass=["device", "pwdPolicy"], cn="policy", **policy),
                 *(ldif(f"cn={name},{BASE}", objectClass="person", cn=name, sn=name, userPassword=SECRET) for name in ("reader", "limited"))]
        run("slapadd", "-q", "-f", config, input="".join([*first, *entries]))
        self.port, self.tls_port = free_port("127.0.0.1"), free_port("127.0.0.1")
        self.command = ["slapd", "-d", "0", "-f", config, "-h", f"ldap://127.0.0.1:{self.port} {self.url}"]

    def settings(self, base=BASE, **more):
        """The body that saves or tests this server."""
        settings = {"url": self.url, "ca_certificate": self.ca.read_text(), "bind_dn": READER, "base_dn": base}
        return {"settings": settings | more, "bind_password": SECRET}


def unit(name):
    return ldif(f"ou={name},{BASE}", objectClass="organizationalUnit", ou=name)


def person(base, name, domain, **more):
    """An OpenLDAP user, whose password is `password_of(name)`."""
    attributes = {"cn": name, "sn": name, "mail": f"{name}@{domain}", "userPassword": password_of(name)} | more
    return ldif(f"cn={name},{base}".replace(", ", r"\, "), objectClass=["inetOrgPerson", "extensibleObject"], **attributes)


def group(base, name, members, **more):
    return ldif(f"cn={name},{base}", objectClass=["groupOfNames", "extensibleObject"], cn=name, member=members, **more)


def password_of(name):
    return f"Secret-{name[::-1]}-42"


@contextlib.contextmanager
def private_network():
    """Moves this thread, and what it starts, into a network with only loopback. Yields False without root."""
    libc = ctypes.CDLL(None)
    with open("/proc/thread-self/ns/net") as outer:
        if libc.unshare(CLONE_NEWNET) != 0:
            yield False
            return
        try:
            run("ip", "link", "set", "lo", "up")
            yield True
        finally:
            libc.setns(outer.fileno(), CLONE_NEWNET)


class Samba(Daemon):
    """An Active Directory domain controller. It takes the standard ports, so it needs `private_network`."""

    base, manager, tls_port = "DC=ad,DC=example,DC=org", "Administrator@AD.EXAMPLE.ORG", 636

    def __init__(self, folder):
        self.folder = pathlib.Path(folder)
        options = {"server services": "ldap", "pid directory": self.folder, "log file": self.folder / "samba.log",
                   "ncalrpc dir": self.folder / "ncalrpc", "old password allowed period": 0}
        run("samba-tool", "domain", "provision", f"--targetdir={self.folder}", "--realm=AD.EXAMPLE.ORG", "--domain=AD",
            "--host-name=dc", "--server-role=dc", "--dns-backend=NONE", f"--adminpass={SECRET}",
            *(f"--option={name}={value}" for name, value in options.items()))
        self.command = ["samba", "-F", "-M", "single", "-s", self.folder / "etc/smb.conf"]
        self.ca = self.folder / "private/tls/ca.pem"

    def dn(self, name):
        return f"CN={name},CN=Users,{self.base}"

    def user(self, name, domain, **more):
        password = f'"{password_of(name)}"'.encode("utf-16-le")
        attributes = {"sAMAccountName": name, "mail": f"{name}@{domain}", "unicodePwd": password, "userAccountControl": 512}
        return ldif(self.dn(name), objectClass="user", **attributes | more)

    def group(self, name, members, **more):
        return ldif(self.dn(name), objectClass="group", sAMAccountName=name, member=list(map(self.dn, members)), **more)


def element(tag, *parts):
    content = b"".join(parts)
    return bytes([tag, 0x84]) + len(content).to_bytes(4) + content


class Scripted:
    """Answers the first request of each TLS connection with the pieces that `script(message ID)` yields."""

    def __init__(self, folder, script):
        """`folder` has the files of `make_certificates`."""
        self.context, self.script, self.connections = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), script, []
        self.context.load_cert_chain(folder / "server.pem", folder / "server.key")
        self.listener = socket.create_server(("127.0.0.1", 0), backlog=128)
        self.url = f"ldaps://127.0.0.1:{self.listener.getsockname()[1]}"

    def __enter__(self):
        threading.Thread(target=self.accept, daemon=True).start()
        return self

    def __exit__(self, *_):
        self.listener.shutdown(socket.SHUT_RDWR)
        for connection in (self.listener, *self.connections):
            connection.close()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.serve, args=[self.listener.accept()[0]], daemon=True).start()

    def serve(self, plain):
        with contextlib.suppress(OSError, IndexError):
            connection = self.context.wrap_socket(plain, server_side=True)
            self.connections.append(connection)
            request = connection.recv(65536)
            for piece in self.script(request[4 if request[1] < 0x80 else 8]):
                connection.sendall(piece)


if __name__ == "__main__":
    _, place, hosted = sys.argv
    people = [person(BASE, name, hosted, displayName=name.title()) for name in ("ann", "bob")]
    team = group(BASE, "team", [f"cn={name},{BASE}" for name in ("ann", "bob")], mail=f"team@{hosted}")
    with Slapd(place, [*people, person(BASE, "eve", "elsewhere.test"), team]) as slapd:
        print(json.dumps(slapd.settings() | {"password": password_of("ann")}), flush=True)
        sys.stdin.read()
