"""Writes the files in which cPanel keeps its accounts, mailboxes and forwarders, and backups of them."""

import ctypes
import functools
import json
import shutil
import tarfile
from pathlib import Path

FIRST_UID = 1001
TABLES = {"va": "etc/valiases", "vad": "etc/vdomainaliases", "vf": "etc/vfilters"}
EMPTY_FILTER = '# Exim filter\n\nheaders charset "UTF-8"\n\nif not first_delivery and error_message then finish endif\n\n'


@functools.cache
def crypt(password):
    library = ctypes.CDLL("libcrypt.so.1")
    library.crypt.restype = ctypes.c_char_p
    return library.crypt(password.encode(), b"$6$0123456789abcdef").decode()


def add(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    with path.open("a") as file:
        file.write(text)


def maildir(path):
    for part in ("cur", "new", "tmp"):
        (path / part).mkdir(parents=True, exist_ok=True)


class Cpanel:
    """The root file system of a server. Paths within the files are relative to `root`."""

    def __init__(self, root):
        self.root = Path(root)
        self.accounts = []
        add(self.root / "etc/userdomains", "*: nobody\n")
        add(self.root / "etc/passwd", "root:x:0:0:root:/root:/bin/bash\n")
        add(self.root / "etc/shadow", "root:*:19000:0:99999:7:::\n")

    def account(self, user, domain, password, suspended=False):
        self.accounts.append(Account(self, user, domain, password, suspended))
        return self.accounts[-1]


class Account:
    """A system user. Its default mailbox is `home/mail`, and its login name is `user`."""

    def __init__(self, server, user, domain, password, suspended):
        self.root = server.root
        self.user = user
        self.domain = domain
        self.suspended = suspended
        self.uid = FIRST_UID + len(server.accounts)
        self.home = self.root / "home" / user
        self.settings = self.root / "var/cpanel/users" / user
        self.hash = ("!!" if suspended else "") + crypt(password)
        self.domains = []
        maildir(self.home / "mail")
        add(self.root / "etc/passwd", f"{user}:x:{self.uid}:{self.uid}::/home/{user}:/usr/local/cpanel/bin/noshell\n")
        add(self.root / "etc/shadow", f"{user}:{self.hash}:19000:0:99999:7:::\n")
        add(self.settings, f"# cPanel user file\nUSER={user}\nPLAN=default\nOWNER=root\nSUSPENDED={int(suspended)}\n")
        self.add_domain(domain)

    def add_domain(self, domain):
        """Adds an addon domain, a parked domain or a subdomain. They are alike for mail."""
        add(self.settings, f"DNS{len(self.domains) or ''}={domain}\n")
        add(self.root / "etc/userdomains", f"{domain}: {self.user}\n")
        add(self.root / "etc/localdomains", f"{domain}\n")
        add(self.root / "etc/valiases" / domain, "")
        add(self.root / "etc/vdomainaliases" / domain, "")
        add(self.root / "etc/vfilters" / domain, EMPTY_FILTER)
        self.domains.append(domain)

    def mailbox(self, address, password, quota=None, login_suspended=False):
        """Adds a mailbox with a quota in bytes, and returns its Maildir."""
        local, domain = address.split("@")
        etc = self.home / "etc" / domain
        locked = ("!!" if login_suspended else "") + crypt(password) + ("*LOCKED*" if self.suspended else "")
        add(etc / "passwd", f"{local}:x:{self.uid}:{self.uid}::/home/{self.user}/mail/{domain}/{local}:/home/{self.user}\n")
        add(etc / "shadow", f"{local}:{locked}:19000::::::\n")
        add(etc / "quota", f"{local}:{quota}\n" if quota else "")
        maildir(self.home / "mail" / domain / local)
        return self.home / "mail" / domain / local

    def forward(self, address, *destinations):
        add(self.root / "etc/valiases" / address.split("@")[1], f"{address}: {', '.join(destinations)}\n")

    def default_address(self, domain, destination=":fail: No Such User Here"):
        add(self.root / "etc/valiases" / domain, f"*: {destination}\n")

    def forward_domain(self, domain, target):
        add(self.root / "etc/vdomainaliases" / domain, f"{domain}: {target}\n")

    def autoresponder(self, address, subject, body, start=None, stop=None, interval=8):
        """Writes an autoresponder, and returns the destination that `forward` needs for it."""
        header = f'From: "{address}" <{address}>\nContent-type: text/plain; charset=utf-8\nSubject: {subject}\n'
        add(self.home / ".autorespond" / address, f"{header}\n{body}\n")
        add(self.home / ".autorespond" / f"{address}.json", json.dumps({"start": start, "stop": stop, "interval": interval}))
        return f'"|/usr/local/cpanel/bin/autorespond {address} /home/{self.user}/.autorespond"'

    def backup(self, folder, packed=True):
        """Writes what `pkgacct` writes, and returns the archive or the directory."""
        top = Path(folder) / f"cpmove-{self.user}"
        add(top / "cp" / self.user, self.settings.read_text())
        add(top / "shadow", self.hash)
        add(top / "homedir_paths", f"/home/{self.user}\n")
        for name, table in TABLES.items():
            for domain in self.domains:
                add(top / name / domain, (self.root / table / domain).read_text())
        shutil.copytree(self.home, top / "homedir", symlinks=True)
        if not packed:
            return top
        with tarfile.open(f"{top}.tar.gz", "w:gz", format=tarfile.GNU_FORMAT) as archive:
            archive.add(top, top.name)
        shutil.rmtree(top)
        return Path(f"{top}.tar.gz")
