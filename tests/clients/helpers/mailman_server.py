"""Runs Mailman 3 from PyPI, with all its files in one folder."""

import os
import socket
import subprocess

import programs
from mail import wait_for

# Each start of a Mailman process takes seconds.
SECONDS_MAX = 120
UNUSED_RUNNERS = ("archive", "digest", "nntp", "rest", "retry", "task")
SETTINGS = """
[paths.here]
var_dir: {folder}/var
[dmarc]
org_domain_data_url: file://{folder}/suffixes
"""


class Mailman:
    """A context manager. `settings` are those of mailman.cfg."""

    def __init__(self, folder, settings):
        programs.require("mailman")
        self.folder = folder
        (folder / "suffixes").write_text("org\nnet\ntest\n")
        settings = settings.replace("[mailman]\n", "[mailman]\nlayout: here\n") + SETTINGS.format(folder=folder)
        # The runners do not inherit SSL_CERT_FILE, so they cannot be given the authority of a test server.
        settings = settings.replace("[mta]\n", "[mta]\nsmtp_verify_cert: no\n")
        (folder / "mailman.cfg").write_text(settings + "".join(f"[runner.{name}]\nstart: no\n" for name in UNUSED_RUNNERS))
        self.environment = os.environ | {"MAILMAN_CONFIG_FILE": str(folder / "mailman.cfg")}

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.run("mailman stop")

    def run(self, line):
        """Runs a shell command that calls `mailman`, and returns its output."""
        function = f'mailman() {{ {programs.folder("mailman")}/bin/mailman --run-as-root "$@"; }}; '
        # The daemon would keep a pipe open.
        with open(self.folder / "output", "w+") as output:
            done = subprocess.run(["sh", "-ec", function + line], cwd=self.folder, env=self.environment, stdin=subprocess.DEVNULL,
                                  stdout=output, stderr=output, timeout=SECONDS_MAX)
            output.seek(0)
            text = output.read()
        assert done.returncode == 0 and "Traceback" not in text, (line, text)
        return text

    def await_port(self, port):
        def listens():
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", port)) == 0

        wait_for(listens, "the start of Mailman", SECONDS_MAX)

    def log(self):
        return "".join(path.read_text(errors="replace") for path in sorted((self.folder / "var/logs").glob("*.log")))
