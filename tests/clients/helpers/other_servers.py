"""Debian's Cyrus and Courier as old servers, with IMAP and POP3 in plain text on loopback.

Their packages conflict with Dovecot's, so they are only unpacked.
"""

import contextlib
import grp
import imaplib
import os
import pathlib
import poplib
import pwd
import shlex
import shutil
import socket
import subprocess
import tempfile
import threading

import mail
import programs
from nodes import STOP_SECONDS_MAX, free_port
from old_server import MASTER, ok

# Neither server touches mail as root.
USER = pwd.getpwuid(os.geteuid() or 65534)


class Unpacked:
    def __init__(self, name, passwords):
        """`passwords` has the password of each login name."""
        programs.require(name)
        # USER may be unable to enter the cache and pytest's temporary directory.
        self.folder = pathlib.Path(tempfile.mkdtemp())
        self.usr, self.passwords, self.processes = self.folder / "usr", passwords, []
        shutil.copytree(programs.folder(name) / "usr", self.usr, symlinks=True, ignore=shutil.ignore_patterns("share"))
        self.ports = {name: free_port("127.0.0.1") for name in ("imap", "pop3")}
        self.libraries = ":".join({str(path.parent) for path in self.usr.rglob("lib*.so*")})

    def own(self):
        """Gives all files to the user of the server."""
        subprocess.run(["chown", "-R", f"{USER.pw_uid}:{USER.pw_gid}", self.folder], check=True)

    def run(self, program, *arguments, env=(), **options):
        # At its end, Cyrus's master signals its whole process group, which would include the servers of other tests.
        options = {"cwd": self.folder, "user": USER.pw_uid, "group": USER.pw_gid, "start_new_session": True} | options
        self.processes.append(subprocess.Popen([self.usr / program, *arguments], env=dict(env, LD_LIBRARY_PATH=self.libraries), **options))
        return self.processes[-1]

    def stop(self):
        for process in self.processes:
            process.terminate()
            process.wait(STOP_SECONDS_MAX)
        shutil.rmtree(self.folder, ignore_errors=True)

    def host(self):
        return ["--host", "127.0.0.1", "--port", str(self.ports["imap"]), "--security", "none"]

    def imap(self, account):
        client = imaplib.IMAP4("127.0.0.1", self.ports["imap"], timeout=30)
        client.login(account["username"], account["password"])
        return client

    def pop3(self, account):
        client = poplib.POP3("127.0.0.1", self.ports["pop3"], timeout=30)
        client.user(account["username"])
        client.pass_(account["password"])
        return client


class Cyrus(Unpacked):
    """Login names have no domain. MASTER is an administrator."""

    def __init__(self, passwords):
        super().__init__("cyrus", passwords)

    def start(self):
        folder, settings = self.folder, self.folder / "imapd.conf"
        for name in ("state/db", "state/socket", "mail", "sieve"):
            (folder / name).mkdir(parents=True)
        settings.write_text(f"""configdirectory: {folder}/state
defaultpartition: default
partition-default: {folder}/mail
sievedir: {folder}/sieve
cyrus_user: {USER.pw_name}
cyrus_group: {grp.getgrgid(USER.pw_gid).gr_name}
servername: localhost
admins: {MASTER[0]}
allowplaintext: yes
sasl_mech_list: PLAIN
sasl_pwcheck_method: auxprop
sasl_auxprop_plugin: sasldb
sasl_sasldb_path: {folder}/sasldb
""")
        services = "".join(f'  {name} cmd="{self.usr}/lib/cyrus/bin/{name}d -C {settings}" listen="127.0.0.1:{port}" proto="tcp4"\n'
                           for name, port in self.ports.items())
        (folder / "cyrus.conf").write_text(f"SERVICES {{\n{services}}}\n")
        self.own()
        for login, password in (MASTER, *self.passwords.items()):
            self.run("sbin/saslpasswd2", "-pc", "-f", folder / "sasldb", "-u", "localhost", login,
                     stdin=subprocess.PIPE).communicate(password.encode(), timeout=30)
        self.run("lib/cyrus/bin/master", "-C", settings, "-M", folder / "cyrus.conf", "-p", folder / "pid")
        mail.wait_for(self.listens, "the start of Cyrus")
        with self.imap({"username": MASTER[0], "password": MASTER[1]}) as client:
            for login in self.passwords:
                ok(client.create(f"user/{login}"))
        return self

    def listens(self):
        assert self.processes[-1].poll() is None, "Cyrus has ended"
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.ports["pop3"])) == 0


class Courier(Unpacked):
    """Courier's login programs have fixed paths. This class takes their place, and hands each session to Courier."""

    def __init__(self, passwords):
        super().__init__("courier", passwords)
        self.listeners = []

    def maildir(self, login):
        return self.folder / "mail" / login / "Maildir"

    def start(self):
        for login in self.passwords:
            for part in ("cur", "new", "tmp"):
                (self.maildir(login) / part).mkdir(parents=True)
        self.own()
        for name, log_in in (("imap", self.imap_login), ("pop3", self.pop3_login)):
            self.listeners.append(socket.create_server(("127.0.0.1", self.ports[name])))
            threading.Thread(target=self.accept, args=(self.listeners[-1], log_in), daemon=True).start()
        return self

    def stop(self):
        for listener in self.listeners:
            listener.shutdown(socket.SHUT_RDWR)
            listener.close()
        super().stop()

    def accept(self, listener, log_in):
        def serve(client):
            with contextlib.suppress(OSError), client, client.makefile("rb", buffering=0) as lines:
                log_in(client, (line.decode().rstrip("\r\n") for line in lines))

        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=serve, args=listener.accept()[:1], daemon=True).start()

    def hand_over(self, client, program, login, **env):
        env |= {"AUTHENTICATED": login, "TCPREMOTEIP": "127.0.0.1", "TCPREMOTEPORT": "1", "IMAP_KEYWORDS": "1"}
        self.run(program, "Maildir", env=env, cwd=self.maildir(login).parent, stdin=client, stdout=client, stderr=subprocess.DEVNULL)

    def imap_login(self, client, lines):
        client.sendall(b"* OK ready\r\n")
        for tag, verb, *words in map(shlex.split, lines):
            rest = words[-1] if words else ""
            while rest.startswith("{"):
                client.sendall(b"+ OK\r\n")
                size, line = int(words.pop().strip("{}")), next(lines)
                rest = line[size:].strip()
                words += [line[:size], *rest.split()]
            if verb == "LOGIN" and tuple(words) in self.passwords.items():
                return self.hand_over(client, "bin/imapd", words[0], IMAPLOGINTAG=tag)
            answer = f"* CAPABILITY IMAP4rev1\r\n{tag} OK done" if verb == "CAPABILITY" else f"{tag} NO Login failed."
            client.sendall(f"{answer}\r\n".encode())

    def pop3_login(self, client, lines):
        client.sendall(b"+OK ready\r\n")
        login = None
        for verb, _, word in (line.partition(" ") for line in lines):
            if verb == "PASS" and (login, word) in self.passwords.items():
                return self.hand_over(client, "lib/courier/courier/courierpop3d", login)
            login = word if verb == "USER" else None
            client.sendall(b"+OK\r\n" if login else b"-ERR Login failed.\r\n")
