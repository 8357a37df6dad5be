"""Helpers of the backup tests: a repository, sample mail, and a complete view of an account."""

import base64
import json
import os
import random
import re
import subprocess
import time

import mail
from api import metrics
from nodes import COMMAND_SECONDS_MAX, PROGRAM, Node

DATE = '"17-Jul-2021 02:44:25 +0000"'


def program(*arguments):
    return subprocess.run([PROGRAM, *map(str, arguments)], capture_output=True, text=True, timeout=COMMAND_SECONDS_MAX)


def outcome(done, code=None):
    """Returns the JSON result of a command that must succeed, or fail with `code`."""
    error = json.loads(done.stderr) if done.returncode else {"code": None}
    assert error["code"] == code, (done.stdout, done.stderr)
    result = json.loads(done.stdout) if done.stdout else {}
    return result | {"error": error["message"]} if code else result


class Repository:
    def __init__(self, folder, place=None):
        self.folder, self.key, self.path = folder, folder / "backup.key", place or folder / "repository"
        assert program("backup", "key", self.key).returncode == 0
        self.options = ["--repository", str(self.path), "--key-file", str(self.key)]

    def settings(self, more='time = ""', interval="0s"):
        return f'[backup]\nrepository = "{self.path}"\nkey_file = "{self.key}"\ninterval = "{interval}"\n{more}\n'

    def __call__(self, node, *arguments, code=None):
        return outcome(node.command("backup", *map(str, arguments), *self.options, "--json", check=False), code)

    def offline(self, *arguments, data=None, code=None):
        data = data or self.folder / "no-server"
        return outcome(program("backup", *arguments, *self.options, "--data", data, "--json"), code)

    def rebuild(self, name, *arguments):
        """Restores everything into a new node, which passes `estafette check` and is not started."""
        (self.folder / name).mkdir()
        node = Node(self.folder / name, demo=False)
        self.offline("restore", "--all", *arguments, data=node.data)
        checked = node.command("check", check=False)
        assert checked.returncode == 0, checked.stdout
        return node

    def pins(self):
        return list(self.path.glob("locks/*.pinned"))

    def objects(self, kind):
        folder = self.path / kind
        return {folder / name for name in os.listdir(folder) if not name.endswith((".pruned", ".restored", ".pinned"))} if folder.exists() else set()

    def size(self):
        return sum(path.stat().st_size for path in self.path.glob("*/*"))


def next_pass(node, seconds=90):
    """Waits until the continuous backup has everything that was acknowledged before the call."""
    now = time.time()
    def is_current():
        return metrics(node).get("estafette_backup_continuous_timestamp_seconds", 0) > now
    mail.wait_for(lambda: time.sleep(0.1) or is_current(), "a pass of the continuous backup", seconds)


def scanned(node):
    return metrics(node).get("estafette_backup_scanned_bytes_total", 0)


def message(subject, size=200):
    """Returns a message that is unique and does not compress much."""
    body = base64.encodebytes(random.randbytes(size * 3 // 4)).replace(b"\n", b"\r\n")
    return f"From: <a@elsewhere.test>\r\nMessage-ID: <{random.random()}@x>\r\nSubject: {subject}\r\n\r\n".encode() + body


def append(node, account, folder, *messages, flags=None):
    with mail.imap(node, account) as client:
        client.create(folder)
        for one in messages:
            assert client.append(folder, flags, DATE, one)[0] == "OK"


def expunge(node, account, folder, uids):
    with mail.imap(node, account) as client:
        client.select(folder)
        client.uid("store", uids, "+flags", r"(\Deleted)")
        assert client.expunge()[0] == "OK"


def folders(node, account):
    """Maps each folder to its UIDVALIDITY and its messages, each a UID, flags, a date and the bytes."""
    found = {}
    with mail.imap(node, account) as client:
        for line in client.list()[1]:
            name = line.decode().split(' "/" ')[1].strip('"')
            status, [count] = client.select(f'"{name}"', readonly=True)
            if status != "OK":
                continue
            validity = int(client.response("UIDVALIDITY")[1][0])
            parts = client.fetch("1:*", "(UID FLAGS INTERNALDATE BODY.PEEK[])")[1] if int(count) else []
            def field(pattern, head):
                return re.search(pattern, head.decode())[1]
            found[name] = validity, [
                (int(field(r"UID (\d+)", head)), set(field(r"FLAGS \((.*?)\)", head).split()) - {r"\Recent"},
                 field(r'INTERNALDATE (".*?")', head), body)
                for head, body in (part for part in parts if isinstance(part, tuple))]
    return found


def contents(node, account):
    """Maps each folder that is not empty to its messages, without UIDs and in a fixed order."""
    return {name: sorted((body, sorted(flags), date) for _, flags, date, body in messages)
            for name, (_, messages) in folders(node, account).items() if messages}


def flip(path):
    """Flips one bit in the middle of a file. A second call restores it."""
    content = bytearray(path.read_bytes())
    content[len(content) // 2] ^= 4
    path.write_bytes(content)
