"""Builds the files of a release, and installs, runs and purges its Debian package on a disposable
copy of this machine.

systemd does not run there. The test starts the commands of the unit as its user and with its
capabilities, but without the rest of its sandbox.
"""

import gzip
import imaplib
import json
import os
import pathlib
import shlex
import smtplib
import socket
import ssl
import subprocess

import pytest

from conftest import needs
from machines import Machine
from mail import bodies, wait_for
from nodes import IO, PROGRAM, START_SECONDS_MAX, STOP_SECONDS_MAX
from programs import FULL_PATH, fixture_needs

pytestmark = pytest.mark.tier("full", "any_driver", "slow")

ROOT = pathlib.Path(__file__).parents[3]
UNIT = "/lib/systemd/system/estafette.service"
SETTINGS = "/etc/estafette/estafette.toml"
DATA = "/var/lib/estafette"
ADDRESS = "jane@example.org"


@pytest.fixture(scope="module")
def release(tmp_path_factory):
    folder = tmp_path_factory.mktemp("release")
    # The script installs its own tools.
    environment = os.environ | {"PATH": FULL_PATH, "ESTAFETTE_PROGRAM": PROGRAM, "DPKG_DEB_COMPRESSOR_LEVEL": "0"}
    subprocess.run([ROOT / "deploy/release", folder], env=environment, check=True)
    return folder


@pytest.fixture(scope="module")
def package(release):
    [path] = release.glob("*.deb")
    return str(path)


@pytest.fixture
@fixture_needs("adduser", "ip", "mount")
def machine(package):
    """A machine on which the package is installed."""
    with Machine("mail.example.org") as made:
        # Container images tell dpkg to leave out documentation.
        made.run("dpkg", "--path-include=*", "--install", package)
        yield made


def directive(machine, name):
    """Returns all values that the installed unit gives to a directive."""
    lines = machine.run("cat", UNIT).stdout.splitlines()
    return [line.partition("=")[2] for line in lines if line.startswith(f"{name}=")]


class Service:
    """Does what systemd does with the unit."""

    def __init__(self, machine, log):
        self.machine, self.log = machine, log
        assert directive(machine, "Type") == ["notify"]
        [user], [state] = directive(machine, "User"), directive(machine, "StateDirectory")
        machine.run("install", "-d", "-m", "700", "-o", user, "-g", user, f"/var/lib/{state}")
        [ambient], [bounding] = (directive(machine, name) for name in ("AmbientCapabilities", "CapabilityBoundingSet"))
        ambient, bounding = (",".join(["-all", *names.lower().replace("cap_", "+").split()]) for names in (ambient, bounding))
        self.privileges = [f"--reuid={user}", f"--regid={user}", "--clear-groups", "--no-new-privs",
                           f"--inh-caps={ambient}", f"--ambient-caps={ambient}", f"--bounding-set={bounding}"]
        self.notifications = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.notifications.settimeout(START_SECONDS_MAX)
        self.notifications.bind(str(machine.path("/run/notify")))
        machine.path("/run/notify").chmod(0o777)

    def start(self):
        [command] = directive(self.machine, "ExecStart")
        self.process = self.machine.start(self.privileges, [*shlex.split(command), "--io", IO],
                                          {"NOTIFY_SOCKET": "/run/notify"}, self.log)
        states = (self.notifications.recv(1000) for _ in range(10))
        assert next(state for state in states if not state.startswith(b"STATUS=")).startswith(b"READY=1\n")

    def reload(self):
        """Returns whether all commands succeeded."""
        commands = (line.replace("$MAINPID", str(self.process.pid)) for line in directive(self.machine, "ExecReload"))
        return all(self.machine.run("setpriv", *self.privileges, *shlex.split(command), check=False).returncode == 0
                   for command in commands)

    def stop(self):
        self.process.terminate()
        assert self.notifications.recv(100) == b"STOPPING=1"
        assert self.process.wait(STOP_SECONDS_MAX) == 0


def inbox(machine, password):
    tls = ssl.create_default_context(cadata=machine.run("cat", f"{DATA}/tls/ca.pem").stdout)
    with machine.network(), imaplib.IMAP4_SSL("127.0.0.1", 993, ssl_context=tls, timeout=30) as client:
        client.login(ADDRESS, password)
        return bodies(client)


def size_limit(machine):
    with machine.network(), smtplib.SMTP("127.0.0.1", 25, "client.example.net", timeout=30) as client:
        client.ehlo()
        return int(client.esmtp_features["size"])


def test_the_checksums_cover_all_files_of_the_release(release):
    checked = subprocess.run(["sha256sum", "--check", "SHA256SUMS"], cwd=release, capture_output=True, text=True, check=True)
    assert sorted(checked.stdout.splitlines()) == sorted(f"{path.name}: OK" for path in release.iterdir() if path.name != "SHA256SUMS")
    [program] = release.glob("estafette-*-linux-*")
    assert subprocess.run([program, "--version"], capture_output=True, text=True).stdout.split()[1] in program.name
    sections = subprocess.check_output(["readelf", "--sections", "--wide", program], text=True, env={"PATH": FULL_PATH})
    assert ".text" in sections and ".symtab" not in sections and ".debug_info" not in sections


def test_the_bill_of_materials_has_what_is_linked_and_nothing_of_the_tests(release):
    [path] = release.glob("*.cdx.json")
    urls = [component["purl"] for component in json.loads(path.read_text())["components"]]
    assert len(urls) == len(set(urls))
    names = {url.rpartition("@")[0] for url in urls}
    assert {"pkg:cargo/rustls", "pkg:npm/react", "pkg:npm/%40fluent/bundle", "pkg:github/facebook/rocksdb"} <= names
    assert not {"pkg:cargo/proptest", "pkg:cargo/windows-sys", "pkg:cargo/estafette-main", "pkg:npm/vitest"} & names


@needs("lintian")
def test_lintian_finds_nothing(package):
    done = subprocess.run(["lintian", "--fail-on", "error,warning", package], capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr


@needs("systemd-analyze")
def test_the_installed_files(machine):
    files = machine.run("dpkg", "--listfiles", "estafette").stdout.split()
    dashboards = [f"estafette/monitoring/dashboards/{path.name}" for path in (ROOT / "deploy/monitoring/dashboards").iterdir()]
    for name in ["man/man1/estafette.1.gz", "bash-completion/completions/estafette", "estafette/monitoring/alerts.yml", *dashboards]:
        assert f"/usr/share/{name}" in files
    assert machine.run("dpkg", "--verify", "estafette").stdout == ""
    notices = gzip.decompress(machine.path("/usr/share/doc/estafette/third-party-notices.gz").read_bytes()).decode()
    for text in ("\nrustls ", "\nreact ", "The LevelDB Authors"):
        assert text in notices
    # An unknown directive is only a warning.
    assert "estafette" not in machine.run("systemd-analyze", "verify", "--man=no", UNIT).stderr
    assert not machine.path("/etc/systemd/system/multi-user.target.wants/estafette.service").is_symlink()
    [credentials] = (value.partition(":")[2] for value in directive(machine, "LoadCredential"))
    assert machine.run("stat", "-c", "%U:%G %a", "/etc/estafette", credentials).stdout == "root:estafette 750\nroot:root 700\n"


def test_the_service_runs_without_root_and_its_mail_survives_a_purge(machine, package, tmp_path):
    service = Service(machine, tmp_path / "log")
    service.start()
    status = pathlib.Path(f"/proc/{service.process.pid}/status").read_text()
    assert "\nUid:\t0\t" not in status and "\nCapEff:\t0000000000000400\n" in status
    with machine.network():
        for port in (24, 25, 80, 110, 143, 443, 465, 587, 993, 995, 4190):
            socket.create_connection(("127.0.0.1", port), timeout=30).close()

    estafette = ["estafette", "--data", DATA, "--json"]
    machine.run(*estafette, "domain", "create", "example.org", "--plan", "recommended")
    password = json.loads(machine.run(*estafette, "account", "create", ADDRESS).stdout)["password"]
    with machine.network(), smtplib.SMTP("127.0.0.1", 25, "client.example.net", timeout=30) as client:
        client.sendmail("joe@example.net", ADDRESS, "From: joe@example.net\r\nSubject: Packaged\r\n\r\nHello.\r\n")
    [message] = inbox(machine, password)
    assert b"Subject: Packaged" in message

    machine.path(SETTINGS).write_text("[smtp]\nunknown = 1\n")
    assert not service.reload()
    machine.path(SETTINGS).write_text("[smtp]\nmax_message_size = 1234567\n")
    assert service.reload()
    wait_for(lambda: size_limit(machine) == 1234567, "the reload")

    machine.run("dpkg", "--install", package)
    assert "1234567" in machine.path(SETTINGS).read_text() and service.process.poll() is None

    service.stop()
    key = machine.path("/etc/estafette/credentials/backup.key")
    key.write_text("key")
    machine.run("dpkg", "--purge", "estafette")
    assert not machine.path("/usr/bin/estafette").exists() and not machine.path(SETTINGS).exists()
    assert "estafette" not in machine.run("dpkg-statoverride", "--list").stdout
    assert key.exists()

    machine.run("dpkg", "--install", package)
    service.start()
    assert inbox(machine, password) == [message]
    service.stop()
