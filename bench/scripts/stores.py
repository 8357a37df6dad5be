"""The parts that the benchmarks of storage share: real and generated mail, Dovecot, and the size of a store."""

import collections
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

from drivers import progress, run, wait_until

# `drivers` has put tests/clients on the path.
from api import local, metrics
from nodes import free_port

CACHE = os.environ.get("ESTAFETTE_CACHE") or f"{os.environ.get('XDG_CACHE_HOME') or pathlib.Path.home() / '.cache'}/estafette"
TOOLS = pathlib.Path(CACHE, "tools")
INDEX_SECONDS_MAX = 600
# The gauges of the store are updated within this time.
SAMPLE_SECONDS = 6
# The column families of each row of the table.
PARTS = {"blobs": ["blob"], "rows": ["row", "blob_ref"], "parsed headers and MIME structures": ["structure"],
         "search index": ["search"], "Raft logs": ["raft_log", "raft_meta"]}
WORDS = b"mail the of a server message and letter to is for that reads with queue on writes from road horse relay bag rider station"
DOVECOT = """
base_dir = {folder}/run
state_dir = {folder}/state
log_path = {folder}/log
protocols = imap lmtp
listen = 127.0.0.1
ssl = no
mail_fsync = always
mail_temp_dir = {folder}/mail
default_vsz_limit = 8G
first_valid_uid = 1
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
DOVECOT_2_3 = DOVECOT + """
disable_plaintext_auth = no
mail_location = mdbox:~/mdbox
mail_plugins = {compression}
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
"""
# Like Estafette, it indexes mail on arrival, and has no stop words. Unlike Estafette, it finds only
# the beginnings of words, which is flatcurve's default and keeps its index small.
DOVECOT_2_4 = "dovecot_config_version = 2.4.0\ndovecot_storage_version = 2.4.0" + DOVECOT + """
auth_allow_cleartext = yes
lmtp_user_concurrency_limit = unlimited
mail_driver = mdbox
mail_home = {folder}/mail/%{{user | username}}
mail_path = ~/mdbox
mail_uid = mail
mail_gid = mail
mail_plugins = fts fts_flatcurve {compression}
mail_compress_write_method = zstd
fts_autoindex = yes
fts flatcurve {{
}}
language_tokenizers = generic email-address
language_filters = normalizer-icu
language en {{
  default = yes
}}
passdb static {{
  password = secret
}}
userdb static {{
  allow_all_users = yes
}}
"""
# `root` is the directory in which it runs, or None for the one that is installed on this machine.
Dovecot = collections.namedtuple("Dovecot", "config compression_plugin root")
INSTALLED_DOVECOT = Dovecot(DOVECOT_2_3, "zlib", None)


def read_mail(sources, count, without=frozenset()):
    """Returns up to `count` distinct messages with CRLF line ends, in a fixed random order. The files
    in `without` are left out.
    """
    paths = sorted(path for source in sources for path in source.rglob("*") if path.is_file() and path not in without)
    random.Random(0).shuffle(paths)
    mail = {}
    for path in paths:
        text = re.sub(rb"^From .*\n", b"", path.read_bytes()).replace(b"\0", b"")
        if re.match(rb"[\w-]+:", text):
            mail[b"\r\n".join([*text.splitlines(), b""])] = None
        if len(mail) == count:
            break
    return list(mail) or sys.exit("the directories hold no mail")


def header(number, content_type):
    return (b"From: A Sender <sender@load.test>\r\nTo: A Reader <reader@load.test>\r\nSubject: Message %d\r\n"
            b"Message-ID: <%d@load.test>\r\nDate: Sat, 21 Nov 2026 12:00:00 +0000\r\nMIME-Version: 1.0\r\n"
            b"Content-Type: %b\r\n\r\n" % (number, number, content_type))


def small_mail(count, kib=4):
    """Returns distinct messages of that size."""
    dice = random.Random(0)
    lines = [b" ".join(dice.choices(WORDS.split(), k=36))[:72] for _ in range(5000)]
    return [(header(number, b"text/plain; charset=utf-8") + b"\r\n".join(dice.choices(lines, k=14 * kib)))[:1024 * kib - 2].rstrip()
            + b"\r\n" for number in range(count)]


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


def write_certificate(folder):
    """Writes key.pem and certificate.pem. Estafette's own certificate has the same kind of key."""
    run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=mx.load.test",
        "-keyout", folder / "key.pem", "-out", folder / "certificate.pem")


def flatcurve_dovecot():
    """Returns Dovecot 2.4 with its full-text index, from a Debian 13 that is kept in the cache."""
    root = TOOLS / "dovecot-2.4"
    if not root.exists():
        progress(f"installing Debian 13 with Dovecot in {root}")
        shutil.rmtree(partial := f"{root}.part", ignore_errors=True)
        root.parent.mkdir(parents=True, exist_ok=True)
        run("/usr/sbin/debootstrap", "--variant=minbase", "--include=dovecot-imapd,dovecot-lmtpd,dovecot-flatcurve", "trixie", partial)
        os.rename(partial, root)
    return Dovecot(DOVECOT_2_4, "mail_compress", root)


def within(root, folder):
    """Returns the start of a command that runs in `root` and sees `folder`. The mounts end with it."""
    script = """for path in /dev /proc "$1"; do mount --rbind --mkdir "$path" "$0$path"; done
                shift; exec /usr/sbin/chroot "$0" "$@" """
    return ["unshare", "--mount", "sh", "-ec", script, root, folder] if root else []


@contextlib.contextmanager
def dovecot(folder, accounts, zstd=True, version=INSTALLED_DOVECOT, more=""):
    """Runs a private Dovecot with mdbox, and yields it with the members of a `Node` that loads use.
    `more` is a template of further settings, as `DOVECOT` is.
    """
    def address(name):
        return "127.0.0.1", ports[name]

    def listens():
        with socket.socket() as probe:
            return probe.connect_ex(address("imap")) == 0

    ports = {name: free_port("127.0.0.1") for name in ("imap", "imaps", "lmtp")}
    (folder / "mail").mkdir(parents=True, exist_ok=True)
    shutil.chown(folder / "mail", "mail", "mail")
    compression = version.compression_plugin if zstd else ""
    (folder / "conf").write_text((version.config + more).format(folder=folder, compression=compression, **ports))
    process = subprocess.Popen([*within(version.root, folder), "/usr/sbin/dovecot", "-F", "-c", folder / "conf"])
    try:
        if wait_until(listens, 20) is None:
            sys.exit("Dovecot has not started")
        yield types.SimpleNamespace(process=process, address=address, data=folder / "mail", accounts=[
            {"address": f"user{number}@load.test", "password": "secret"} for number in range(accounts)])
    finally:
        process.terminate()
        process.wait(30)
    # A failing indexer would look like a fast one.
    if errors := re.findall(r".*(?:Error|Fatal|Panic):.*", (folder / "log").read_text(errors="replace")):
        progress(f"  Dovecot has logged {len(errors)} errors, the first being: {errors[0]}")


def wait_for_index(node, account=None, interval=0.5):
    """Waits for the indexer, and returns the number of messages in the index, or in that of one address."""
    def index():
        return local(node, "GET", "/api/v1/search-index" + (f"?account={account}" if account else ""))[1]

    if wait_until(lambda: index()["pending_accounts"] == 0, INDEX_SECONDS_MAX, interval) is None:
        sys.exit(f"the search index is not complete: {index()}")
    return index()["indexed_messages"]
