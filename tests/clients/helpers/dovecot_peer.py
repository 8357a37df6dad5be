"""Runs Debian's Dovecot on loopback, with the interface of a test server, as a reference."""

import grp
import os
import pathlib
import pwd
import re
import shutil
import ssl
import subprocess
import tempfile

import mail
from nodes import STOP_SECONDS_MAX, free_port

MASTER = "/usr/sbin/dovecot"
PROGRAMS = (MASTER, "/usr/lib/dovecot/imap", "/usr/lib/dovecot/pop3", "openssl")
PASSWORD = "secret"
SPECIAL_USE = ("Drafts", "Junk", "Sent", "Trash")


class Dovecot:
    """Serves IMAP and POP3 with implicit TLS. Every user name exists, with the password PASSWORD."""

    # Further arguments for the making of the certificate.
    EXTENSIONS = []

    def __init__(self):
        # Dovecot gives up root, so it cannot enter pytest's temporary directory.
        self.folder = pathlib.Path(tempfile.mkdtemp())
        self.folder.chmod(0o755)
        self.ports = {name: free_port("127.0.0.1") for name in ("imaps", "pop3s")}
        self.process = None

    def start(self):
        (self.folder / "mail").mkdir()
        (self.folder / "mail").chmod(0o777)
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                        "-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost,IP:127.0.0.1",
                        *self.EXTENSIONS, "-keyout", "key.pem", "-out", "cert.pem"],
                       cwd=self.folder, check=True, capture_output=True)
        (self.folder / "dovecot.conf").write_text(self.settings())
        return self.launch()

    def launch(self):
        self.process = subprocess.Popen([MASTER, "-F", "-c", self.folder / "dovecot.conf"])
        mail.wait_for(self.listens, "the start of Dovecot")
        return self

    def listens(self):
        assert self.process.poll() is None, "Dovecot has ended; see its standard error"
        # The master opens its ports one by one, and writes this file after the last.
        pid_file = self.folder / "run/master.pid"
        return pid_file.exists() and pid_file.read_text().strip() == str(self.process.pid)

    def stop(self):
        self.process.terminate()
        self.process.wait(STOP_SECONDS_MAX)
        shutil.rmtree(self.folder, ignore_errors=True)

    def address(self, name):
        return "127.0.0.1", self.ports[name]

    def tls(self):
        return ssl.create_default_context(cafile=self.folder / "cert.pem")

    def settings(self):
        user = pwd.getpwuid(os.geteuid() or 65534)
        group = grp.getgrgid(user.pw_gid).gr_name
        folder, home = self.folder, f"{self.folder}/mail"
        version = subprocess.run([MASTER, "--version"], capture_output=True, text=True, check=True).stdout
        if version.startswith("2.3"):
            head = f"""mail_location = sdbox:{home}/%n
ssl_cert = <{folder}/cert.pem
ssl_key = <{folder}/key.pem
passdb {{
  driver = static
  args = password={PASSWORD}
}}"""
        else:
            number = re.match(r"[\d.]+", version).group(0)
            head = f"""dovecot_config_version = {number}
dovecot_storage_version = {number}
mail_driver = sdbox
mail_path = {home}/%{{user}}
ssl_server_cert_file = {folder}/cert.pem
ssl_server_key_file = {folder}/key.pem
passdb static {{
  password = {PASSWORD}
}}"""
        mailboxes = "".join(f"  mailbox {name} {{\n    auto = subscribe\n    special_use = \\{name}\n  }}\n"
                            for name in SPECIAL_USE)
        logins = "".join(f"""service {name}-login {{
  chroot =
  inet_listener {name} {{
    port = {self.ports.get(name, 0)}
  }}
  inet_listener {name}s {{
    port = {self.ports[name + "s"]}
  }}
}}
""" for name in ("imap", "pop3"))
        return f"""{head}
protocols = imap pop3
listen = 127.0.0.1
base_dir = {folder}/run
state_dir = {folder}/state
log_path = {folder}/log
default_login_user = {user.pw_name}
default_internal_user = {user.pw_name}
default_internal_group = {group}
mail_uid = {user.pw_uid}
mail_gid = {user.pw_gid}
first_valid_uid = 1
mail_fsync = never
auth_mechanisms = plain login
auth_failure_delay = 0
namespace inbox {{
  inbox = yes
  separator = /
{mailboxes}}}
service anvil {{
  chroot =
  unix_listener anvil-auth-penalty {{
    mode = 0
  }}
}}
{logins}"""
