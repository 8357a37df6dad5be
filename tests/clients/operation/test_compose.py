"""Runs the Compose file and the container image on a real Docker engine."""

import contextlib
import imaplib
import json
import re
import smtplib
import ssl

import pytest

import containers
import programs
from conftest import needs
from containers import IMAGE, ROOT, RUNTIME, Host, Images, previous_release
from mail import bodies, wait_for
from nodes import PROGRAM, is_whole
from office_files import PDF, letter, pdf

pytestmark = [pytest.mark.tier("long", "containers"), needs(*containers.PROGRAMS, "docker", "docker-compose"), pytest.mark.timeout(1200)]

SETTLE_SECONDS_MAX = 300
NODES = (1, 2, 3)


class Docker:
    """An engine on `host`."""

    def __init__(self, host):
        self.host = host
        self.folder = programs.folder("docker") / "usr"
        host.daemon(self.folder / "sbin/dockerd", f"--add-runtime=plain={RUNTIME}", "--default-runtime=plain", "--oom-score-adjust=0",
                    f"--userland-proxy-path={self.folder}/sbin/docker-proxy")
        wait_for(lambda: self.run("info", check=False).returncode == 0, "the start of Docker", SETTLE_SECONDS_MAX)

    def run(self, *arguments, **options):
        return self.host.run(self.folder / "bin/docker", *arguments, **options)

    def compose(self, source, *arguments):
        program = programs.folder("docker-compose") / "bin/docker-compose"
        return self.host.run(program, "--file", source / "deploy/compose.yaml", *arguments, timeout=SETTLE_SECONDS_MAX).stdout

    def up(self, source, archive, tag):
        """Starts the Compose file of the tree `source`, and waits until Docker calls its nodes healthy."""
        self.run("load", "--input", archive)
        self.run("tag", f"{IMAGE}:{tag}", IMAGE)
        self.compose(source, "up", "--detach", "--no-build")
        health = ["inspect", "--format={{.State.Health.Status}}", *(f"estafette-node{number}-1" for number in NODES)]
        wait_for(lambda: set(self.run(*health).stdout.split()) == {"healthy"}, "the health of the nodes", SETTLE_SECONDS_MAX)

    def estafette(self, number, *arguments):
        return json.loads(self.run("exec", f"estafette-node{number}-1", "estafette", "--json", *arguments).stdout)

    def settle(self):
        wait_for(lambda: is_whole(self.estafette(1, "cluster", "status"), len(NODES)), "replication", SETTLE_SECONDS_MAX)
        return [self.estafette(number, "cluster", "status") for number in NODES]


@pytest.fixture(scope="module")
def images(tmp_path_factory):
    return Images(tmp_path_factory.mktemp("images"))


@pytest.fixture(scope="module")
def archive(images):
    return images.estafette("current", PROGRAM)


@pytest.fixture
def docker(tmp_path):
    with Host("machine", tmp_path) as host:
        yield Docker(host)


def test_the_demo_forms_a_cluster_that_survives_down_and_up(docker, archive):
    docker.up(ROOT, archive, "current")
    before = docker.settle()
    address, password = re.search(r"(\w+@demo\.test) +(\S+)", docker.compose(ROOT, "logs", "node1")).groups()
    with docker.host.network(), contextlib.closing(smtplib.SMTP("127.0.0.2", 10025, "client.example.net", timeout=30)) as client:
        client.sendmail("joe@example.net", address, letter("composed", ("invoice.pdf", PDF, pdf("Invoice BOXED-1"))))

    docker.compose(ROOT, "down")
    docker.up(ROOT, archive, "current")
    assert [(status["cluster"], status["node"]) for status in docker.settle()] == [(before[0]["cluster"], number) for number in NODES]
    tls = ssl.create_default_context()
    tls.check_hostname = False
    tls.verify_mode = ssl.CERT_NONE
    with docker.host.network(), imaplib.IMAP4_SSL("127.0.0.3", 10993, ssl_context=tls, timeout=30) as client:
        client.login(address, password)
        assert b"Subject: composed" in bodies(client)[-1]
        # The process that reads the file must be able to confine itself inside the container.
        wait_for(lambda: client.search(None, "BODY", "BOXED-1")[1] != [b""], "the text of the attachment", SETTLE_SECONDS_MAX)


def test_the_volumes_of_the_previous_release_keep_their_nodes(docker, images, archive, tmp_path):
    program = previous_release(tmp_path)
    docker.up(tmp_path, images.estafette("previous", program, source=tmp_path), "previous")
    cluster = docker.estafette(1, "cluster", "status", "--data=/var/lib/estafette")["cluster"]
    docker.compose(tmp_path, "down")
    docker.up(ROOT, archive, "current")
    assert [(status["cluster"], status["node"]) for status in docker.settle()] == [(cluster, number) for number in NODES]
