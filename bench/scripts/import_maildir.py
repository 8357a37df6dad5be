"""Imports one Maildir with `estafette import dovecot`, and with `doveadm import` into mdbox."""

import contextlib
import itertools
import json
import os
import pathlib
import pwd
import re
import subprocess
import sys
import time

from drivers import scratch_folder
from stores import Dovecot, wait_for_index

# `drivers` has put tests/clients on the path.
from nodes import PROGRAM, Node

# Dovecot does not touch mail as root.
USER = pwd.getpwuid(os.geteuid() or 65534)


def real_mail(sources, count):
    paths = sorted(path for source in sources for path in source.rglob("*") if path.is_file())
    bodies = (re.sub(rb"^From .*\n", b"", path.read_bytes()) for path in itertools.cycle(paths))
    mail = (body for body in itertools.islice(bodies, 10 * count) if re.match(rb"[\w-]+:", body))
    return (b"X-Copy: %d\n" % number + body for number, body in zip(range(1, count + 1), mail))


def write_maildir(folder, sources, count):
    """Returns the size of the mail in bytes."""
    total, lines = 0, [f"3 V1700000000 N{count + 1}\n"]
    for part in ("cur", "new", "tmp"):
        (folder / part).mkdir(parents=True)
    for uid, body in enumerate(real_mail(sources, count), 1):
        name = f"{1700000000 + uid}.M{uid}P1.bench,S={len(body)}"
        total += (folder / "cur" / f"{name}:2,S").write_bytes(body)
        lines.append(f"{uid} :{name}\n")
    if len(lines) <= count:
        sys.exit("the directories hold too little mail")
    (folder / "dovecot-uidlist").write_text("".join(lines))
    return total


def timed(command, **options):
    """Returns the seconds and the peak memory in MiB."""
    os.sync()
    start = time.monotonic()
    # A direct child would report the memory of this script if that is higher than its own.
    done = subprocess.run(["/usr/bin/time", "-f", "%M", *command], capture_output=True, text=True, **options)
    if done.returncode:
        sys.exit(f"{command} has failed:\n{done.stdout[-2000:]}{done.stderr[-2000:]}")
    return time.monotonic() - start, int(done.stderr.split()[-1]) / 1024


def estafette(folder, maildir, count, program=PROGRAM, label=""):
    node = Node(folder, accounts=1)
    node.program = program
    node.start()
    try:
        account = node.accounts[0]["address"]
        node.command("account", "quota", account, "unlimited", check=False)
        command = [program, "import", "dovecot", maildir, "--account", account, "--data", node.data]
        first, ended = timed(command), time.monotonic()
        wait_for_index(node, interval=0.05)
        rows = {"estafette import dovecot": first, "with its search index": (first[0] + time.monotonic() - ended, first[1]),
                "its second pass": timed(command)}
        assert json.loads(node.command("account", "show", account, "--json").stdout)["messages"] == count
        server = int(re.search(r"VmHWM:\s+(\d+)", pathlib.Path(f"/proc/{node.process.pid}/status").read_text())[1]) / 1024
    finally:
        node.stop()
    return {label + name: (*row, server) for name, row in rows.items()}


def doveadm(folder, maildir, count):
    version = subprocess.run(["/usr/sbin/dovecot", "--version"], capture_output=True, text=True, check=True).stdout
    number = re.match(r"[\d.]+", version)[0]
    settings = f"mail_location = mdbox:{folder}/mdbox" if number.startswith("2.3") else (
        f"dovecot_config_version = {number}\ndovecot_storage_version = {number}\n"
        f"mail_driver = mdbox\nmail_path = {folder}/mdbox")
    (folder / "conf").write_text(f"{settings}\nssl = no\nbase_dir = {folder}/run\nstats_writer_socket_path =\n")
    os.chown(folder, USER.pw_uid, USER.pw_gid)
    options = {"env": {"USER": USER.pw_name, "HOME": str(folder), "PATH": os.environ["PATH"]},
               "user": USER.pw_uid, "group": USER.pw_gid}
    command = ["doveadm", "-c", folder / "conf"]
    result = timed([*command, "import", f"maildir:{maildir}", "", "all"], **options)
    status = subprocess.run([*command, "mailbox", "status", "messages", "INBOX"], capture_output=True, text=True, **options)
    assert status.stdout.split() == ["INBOX", f"messages={count}"], status
    return {"doveadm import": (*result, 0)}


@contextlib.contextmanager
def filled_maildir(sources, count):
    """Yields a new Maildir that Dovecot may read, and its size in bytes."""
    with scratch_folder() as folder:
        size = write_maildir(folder / "Maildir", sources, count)
        subprocess.run(["chown", "-R", f"{USER.pw_uid}:{USER.pw_gid}", folder / "Maildir"], check=True)
        yield folder / "Maildir", size


def imported(program, options):
    """The part of `bench/run report`. `program` is a path, or the installed `Dovecot`."""
    count = options.scaled(50_000)
    with filled_maildir([options.source], count) as (maildir, _), scratch_folder() as folder:
        if isinstance(program, Dovecot):
            stored = indexed = doveadm(folder, maildir, count)["doveadm import"]
        else:
            rows = estafette(folder, maildir, count, program)
            stored = rows["estafette import dovecot"]
            indexed = rows["with its search index"]
    seconds, command_mib, server_mib = indexed
    return {"messages per second": count / stored[0], "messages per second, indexed": count / seconds, "peak memory, MiB": command_mib + server_mib}
