"""The usual stack of a provider, from Debian's packages: Postfix, Rspamd as its milter, Redis for the
classifier, and Dovecot behind LMTP.

It has the packaged settings, apart from those below. Its ports are fixed, and it replaces
/etc/resolv.conf, so it runs only after `network.isolate`.
"""

import contextlib
import os
import shutil
import socket
import subprocess
import sys
import types

import network
from drivers import progress, run, wait_until
from stores import TOOLS, dovecot, write_certificate

PACKAGES = ["dovecot-imapd", "dovecot-lmtpd", "openssl", "postfix", "redis-server", "rspamd"]
# These stand for a peer where a load takes the path of a program: all four, and Postfix alone.
STACK, POSTFIX = object(), object()
SMTP, MILTER, CONTROLLER, REDIS = ("198.19.0.25", 25), ("127.0.0.1", 11332), ("127.0.0.1", 11334), ("127.0.0.1", 6379)
START_SECONDS_MAX, STOP_SECONDS_MAX, QUEUE_SECONDS_MAX = 900, 60, 600
# Rspamd compiles its rules in the background, and is slower until it has loaded them.
RULES_LOADED = "full hyperscan database"
MAIN_CF = """\
compatibility_level = 3.6
queue_directory = {folder}/queue
data_directory = {folder}/data
maillog_file_prefixes = {folder}
maillog_file = {folder}/log
myhostname = mx.load.test
inet_interfaces = {host}
inet_protocols = ipv4
mynetworks = 127.0.0.1/32
mydestination =
alias_maps =
in_flow_delay = 0
"""
RECEIVING = """\
virtual_mailbox_domains = load.test
virtual_mailbox_maps = inline:{{ {mailboxes} }}
virtual_transport = lmtp:inet:127.0.0.1:{lmtp}
lmtp_bind_address = 127.0.0.1
smtpd_tls_security_level = may
smtpd_tls_chain_files = {folder}/key.pem, {folder}/certificate.pem
smtpd_milters = inet:127.0.0.1:{milter}
"""


def rspamd_command(folder, overrides):
    """Returns the command for an Rspamd with the packaged settings, whose files are all in `folder`.
    `overrides` has the text of each file in override.d.
    """
    (folder / "override.d").mkdir(parents=True)
    for file, text in overrides.items():
        (folder / "override.d" / file).write_text(text + "\n")
    return ["rspamd", "--no-fork", "--insecure", *(f"--var={name}={folder}" for name in ("LOCAL_CONFDIR", "DBDIR", "RUNDIR", "LOGDIR"))]


@contextlib.contextmanager
def daemon(address, *command, output=subprocess.DEVNULL):
    """Runs a program, and yields its process once it listens."""
    def is_ready():
        if process.poll() is not None:
            sys.exit(f"{command[0]} has ended with status {process.returncode}")
        with socket.socket() as probe:
            return probe.connect_ex(address) == 0

    process = subprocess.Popen(list(map(str, command)), stdin=subprocess.DEVNULL, stdout=output)
    try:
        if wait_until(is_ready, START_SECONDS_MAX) is None:
            sys.exit(f"{command[0]} has not started")
        yield process
    finally:
        process.terminate()
        process.wait(STOP_SECONDS_MAX)


@contextlib.contextmanager
def rspamd(folder, training):
    """`training` has the files of `spam` and of `ham`."""
    (compiled := TOOLS / "rspamd-rules").mkdir(parents=True, exist_ok=True)
    overrides = {
        "options.inc": f'hs_cache_dir = "{compiled}/";',
        "redis.conf": f'servers = "{REDIS[0]}:{REDIS[1]}";',
        # Like Estafette, it stores spam, and does not delay a sender that passes SPF.
        "actions.conf": "reject = null; greylist = null;",
        "greylist.conf": "enabled = false;",
        # This check asks a remote service.
        "fuzzy_check.conf": "enabled = false;",
        "milter_headers.conf": 'use = ["authentication-results", "x-spam-status", "x-spamd-result"];',
        # A milter that scans by itself saves the hop to another worker.
        "worker-normal.inc": "enabled = false;",
        "worker-proxy.inc": f'count = {os.cpu_count()}; upstream "local" {{ default = yes; self_scan = yes; }}',
    }
    with daemon(MILTER, *rspamd_command(folder, overrides)) as process:
        progress("  waiting for the compiled rules of Rspamd")
        if wait_until(lambda: RULES_LOADED in (folder / "rspamd.log").read_text(errors="replace"), START_SECONDS_MAX, interval=1) is None:
            sys.exit("Rspamd has not compiled its rules")
        for kind, paths in training.items():
            # The status is not 0 if a message is too short to learn from.
            subprocess.run(["rspamc", "--connect", "%s:%d" % CONTROLLER, "--timeout", str(START_SECONDS_MAX), f"learn_{kind}", *paths],
                           capture_output=True, timeout=START_SECONDS_MAX)
        yield process


def postfix(folder, settings):
    """Returns the context of a running Postfix. `settings` are further lines of main.cf."""
    network.ip(f"address replace {SMTP[0]}/32 dev lo")
    for name in ("config", "queue", "data"):
        (folder / name).mkdir(parents=True)
    shutil.chown(folder / "data", "postfix")
    write_certificate(folder)
    (folder / "config/main.cf").write_text(MAIN_CF.format(folder=folder, host=SMTP[0]) + settings)
    shutil.copy("/usr/share/postfix/master.cf.dist", folder / "config/master.cf")
    run("postconf", "-c", folder / "config", "-F", "*/*/chroot = n")
    run("postfix", "-c", folder / "config", "check")
    # `postfix start` would detach the master, which holds the CPU time of the ended daemons.
    return daemon(SMTP, run("postconf", "-h", "daemon_directory").strip() + "/master", "-c", folder / "config")


@contextlib.contextmanager
def stack(folder, accounts, training):
    """Runs all four, and yields them with the members of a `Node` that loads use."""
    def wait_for_queue():
        def is_empty():
            return not any(files for name in ("incoming", "active", "deferred") for _, _, files in os.walk(folder / "postfix/queue" / name))

        if wait_until(is_empty, QUEUE_SECONDS_MAX) is None:
            sys.exit(f"mail stays in the queue of Postfix:\n{(folder / 'postfix/log').read_text()[-2000:]}")

    (folder / "resolv.conf").write_text(f"nameserver {network.NAME_SERVER}\n")
    run("mount", "--bind", folder / "resolv.conf", "/etc/resolv.conf")
    with contextlib.ExitStack() as running:
        store = running.enter_context(dovecot(folder / "dovecot", accounts))
        processes = {"Dovecot": store.process}
        processes["Redis"] = running.enter_context(daemon(REDIS, "redis-server", "--bind", REDIS[0], "--port", REDIS[1], "--dir", folder))
        processes["Rspamd"] = running.enter_context(rspamd(folder / "rspamd", training))
        mailboxes = ", ".join(f"{account['address']}=ok" for account in store.accounts)
        settings = RECEIVING.format(folder=folder / "postfix", mailboxes=mailboxes, lmtp=store.address("lmtp")[1], milter=MILTER[1])
        processes["Postfix"] = running.enter_context(postfix(folder / "postfix", settings))
        yield types.SimpleNamespace(processes=processes, data=folder, accounts=store.accounts, wait_for_queue=wait_for_queue,
                                    address=lambda name: SMTP if name == "smtp" else store.address(name))
