"""The parts that the benchmarks of storage share: real mail, Dovecot, and the size of a store."""

import contextlib
import os
import pathlib
import random
import re
import shutil
import socket
import subprocess
import sys
import time
import types

from drivers import wait_until

# `drivers` has put tests/clients on the path.
from api import local, metrics
from nodes import free_port

INDEX_SECONDS_MAX = 600
# The gauges of the store are updated within this time.
SAMPLE_SECONDS = 6
# The column families of each row of the table.
PARTS = {"blobs": ["blob"], "rows": ["row", "blob_ref"], "parsed headers and MIME structures": ["structure"],
         "search index": ["search"], "Raft logs": ["raft_log", "raft_meta"]}
DOVECOT = """
base_dir = {folder}/run
state_dir = {folder}/state
log_path = {folder}/log
protocols = imap lmtp
listen = 127.0.0.1
ssl = no
disable_plaintext_auth = no
mail_location = mdbox:~/mdbox
mail_fsync = {fsync}
mail_plugins = {plugins}
default_vsz_limit = 8G
first_valid_uid = 1
plugin {{
  zlib_save = zstd
}}
passdb {{
  driver = static
  args = password=secret
}}
userdb {{
  driver = static
  args = uid=mail gid=mail home={folder}/mail/%n allow_all_users=yes
}}
service imap-login {{
  inet_listener imap {{
    port = {imap}
  }}
}}
service lmtp {{
  inet_listener lmtp {{
    port = {lmtp}
  }}
}}
"""


def read_mail(sources, count):
    """Returns up to `count` distinct messages with CRLF line ends, in a fixed random order."""
    paths = sorted(path for source in sources for path in source.rglob("*") if path.is_file())
    random.Random(0).shuffle(paths)
    mail = {}
    for path in paths:
        text = re.sub(rb"^From .*\n", b"", path.read_bytes()).replace(b"\0", b"")
        if re.match(rb"[\w-]+:", text):
            mail[b"\r\n".join([*text.splitlines(), b""])] = None
        if len(mail) == count:
            break
    return list(mail) or sys.exit("the directories hold no mail")


def file_sizes(folder):
    """Returns the length and the allocated bytes of each file. The reserve has a fixed size and is left out."""
    sizes = {}
    for path in (pathlib.Path(parent, name) for parent, _, names in os.walk(folder) for name in names):
        with contextlib.suppress(FileNotFoundError):
            if path.parent.name != "reserve":
                status = path.stat()
                sizes[path] = status.st_size, status.st_blocks * 512
    return sizes


def totals(sizes):
    return {"total": sum(length for length, _ in sizes.values()), "allocated": sum(blocks for _, blocks in sizes.values())}


def usage(node):
    """Returns the bytes of each part of the data directory."""
    time.sleep(SAMPLE_SECONDS)
    found, sizes = metrics(node), file_sizes(node.data)
    parts = {title: sum(found.get(f'estafette_storage_{kind}_bytes{{column_family="{family}"}}', 0)
                        for family in families for kind in ("sst", "blob")) for title, families in PARTS.items()}
    parts["write-ahead log"] = sum(length for path, (length, _) in sizes.items() if path.suffix == ".log")
    return parts | {"other": totals(sizes)["total"] - sum(parts.values())} | totals(sizes)


@contextlib.contextmanager
def dovecot(folder, accounts, fsync, zstd=True):
    """Runs a private Dovecot with mdbox, and yields it with the members of a `Node` that loads use."""
    def address(name):
        return "127.0.0.1", ports[name]

    def listens():
        with socket.socket() as probe:
            return probe.connect_ex(address("imap")) == 0

    ports = {name: free_port("127.0.0.1") for name in ("imap", "lmtp")}
    (folder / "mail").mkdir(parents=True)
    shutil.chown(folder / "mail", "mail", "mail")
    (folder / "conf").write_text(DOVECOT.format(folder=folder, fsync=fsync, plugins="zlib" if zstd else "", **ports))
    process = subprocess.Popen(["/usr/sbin/dovecot", "-F", "-c", folder / "conf"])
    try:
        if wait_until(listens, 20) is None:
            sys.exit("Dovecot has not started")
        yield types.SimpleNamespace(process=process, address=address, data=folder / "mail", accounts=[
            {"address": f"user{number}@load.test", "password": "secret"} for number in range(accounts)])
    finally:
        process.terminate()
        process.wait(30)


def wait_for_index(node):
    """Waits for the indexer, and returns the number of messages in the index."""
    def index():
        return local(node, "GET", "/api/v1/search-index")[1]

    if wait_until(lambda: index()["pending_accounts"] == 0, INDEX_SECONDS_MAX, interval=0.5) is None:
        sys.exit(f"the search index is not complete: {index()}")
    return index()["indexed_messages"]
