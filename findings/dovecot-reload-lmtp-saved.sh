#!/usr/bin/env bash
# A reload of Dovecot 2.3.19 can answer 421 for a message that its LMTP server has stored.
#
# Expected: a delivery that a reload interrupts is either stored and answered with 250, or not stored.
# Seen:     the message is in the Maildir, and the reply to its final dot is "421 4.3.2 ... Shutting down".
#           The mail server then delivers it a second time. With `shutdown_clients = no`, the mailbox has
#           exactly the messages that were answered with 250.
#
# Needs root, and Debian 12 with Python and the shared libraries that dovecot-core depends on.
set -euo pipefail
version=1:2.3.19.1+dfsg1-2.1+deb12u7
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
chmod 777 .
apt-get -qq download "dovecot-core=$version" "dovecot-lmtpd=$version"
for package in *.deb; do dpkg-deb -x "$package" root; done

cat >probe.py <<'PYTHON'
import os, pathlib, signal, smtplib, subprocess, threading, time

RELOADS = 20
MESSAGES_MAX = 5000
work = pathlib.Path.cwd()
library = work / "root/usr/lib/dovecot"
SETTINGS = """\
shutdown_clients = {shutdown}
protocols = lmtp
ssl = no
base_dir = {home}/run
state_dir = {home}/state
log_path = {home}/log
libexec_dir = {library}
mail_plugin_dir = {library}/modules
import_environment = LD_LIBRARY_PATH
default_internal_user = nobody
default_internal_group = nogroup
default_login_user = daemon
mail_location = maildir:{home}/%n
passdb {{
  driver = static
}}
userdb {{
  driver = static
  args = uid=65534 gid=65534 allow_all_users=yes
}}
"""


def deliver_through_reload(master, home, user):
    """Delivers until a reload ends the session, or for a second after it. Returns the number of
    stored messages that were not answered with 250, and the last reply."""
    accepted = 0
    reply = "250"
    reload = threading.Timer(0.3, master.send_signal, [signal.SIGHUP])
    client = smtplib.LMTP(f"{home}/run/lmtp", local_hostname="client.test", timeout=30)
    reload.start()
    end = time.monotonic() + 1.3
    try:
        while accepted < MESSAGES_MAX and time.monotonic() < end:
            client.sendmail("sender@example.org", [f"{user}@example.org"], b"Subject: test\r\n\r\nText.\r\n")
            accepted += 1
    except smtplib.SMTPDataError as error:
        reply = f"{error.smtp_code} {error.smtp_error.decode()}"
    except OSError:
        reply = "interrupted before the data"
    client.close()
    reload.join()
    time.sleep(0.5)
    return len(list(home.glob(f"{user}/new/*"))) - accepted, reply


def unconfirmed(shutdown):
    """Returns the replies to the stored messages that were not answered with 250."""
    home = work / shutdown
    home.mkdir()
    home.chmod(0o777)
    (home / "conf").write_text(SETTINGS.format(shutdown=shutdown, home=home, library=library))
    environment = {**os.environ, "LD_LIBRARY_PATH": str(library)}
    master = subprocess.Popen([work / "root/usr/sbin/dovecot", "-F", "-c", home / "conf"], env=environment)
    try:
        time.sleep(3)
        results = [deliver_through_reload(master, home, f"user{number}") for number in range(RELOADS)]
    finally:
        master.terminate()
        master.wait(30)
    replies = [reply for surplus, reply in results if surplus > 0]
    print(f"shutdown_clients = {shutdown}: {len(replies)} of {RELOADS} reloads", sorted(set(replies)))
    return replies


assert any(reply.startswith("421") for reply in unconfirmed("yes"))
assert not unconfirmed("no")
PYTHON
# Dovecot starts doveconf by its installed path. The PID namespace ends whatever outlives the master.
unshare --mount --pid --fork sh -c 'mount -t overlay -o "lowerdir=$PWD/root/usr/bin:/usr/bin" overlay /usr/bin && /usr/bin/python3 probe.py'
