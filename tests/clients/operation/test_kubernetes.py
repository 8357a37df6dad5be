"""Runs the Helm chart and the container image on a real Kubernetes."""

import contextlib
import http.client
import imaplib
import itertools
import json
import re
import smtplib
import ssl
import threading
import time

import pytest

import containers
from backups import Repository
from clustered import text
from conftest import needs
from containers import IMAGE, ROOT, Images, previous_release
from kubernetes_node import BALANCER_ADDRESS, CLIENT_ADDRESS, NODE, NODE_ADDRESS, PAUSE_IMAGE, ZONE, ZONE_LABEL, Kubernetes
from mail import bodies, wait_for
from nodes import PROGRAM, is_whole
from office_files import PDF, letter, pdf

pytestmark = [pytest.mark.tier("long", "containers"), needs(*containers.PROGRAMS, "ctr", "helm", "kubernetes"), pytest.mark.timeout(1800)]

CHART = "deploy/helm/estafette"
# The name of the release, and thus of its StatefulSet and its Service.
NAME = "estafette"
ADDRESS = "jane@example.org"
VALUES = {
    "image": {"repository": IMAGE, "tag": "current", "pullPolicy": "Never"},
    "antiAffinity": False,
    "resources": {"requests": {"cpu": "100m", "memory": "100Mi"}},
    "settings": {"node": {"hostname": "@POD@.example.org", "threads": 1, "shards": 1}},
}
SETTLE_SECONDS_MAX = 300
SENDING_PAUSE_SECONDS = 0.1
# Several rounds of the scripts that join and admit.
WAITING_SECONDS = 15


class Release:
    """The chart on `kubernetes`, with one account."""

    def __init__(self, kubernetes):
        self.kubernetes = kubernetes
        self.kubectl = kubernetes.kubectl
        self.password = None

    def install(self, *options, source=ROOT):
        self.kubernetes.helm("install", NAME, source / CHART, "--values=-", *options, input=json.dumps(VALUES))
        status = {"status": {"loadBalancer": {"ingress": [{"ip": BALANCER_ADDRESS}]}}}
        self.kubectl("patch", f"service/{NAME}", "--subresource=status", f"--patch={json.dumps(status)}")
        status = self.settle()
        self.estafette(0, "domain", "create", "example.org", "--plan", "recommended")
        self.password = self.estafette(0, "account", "create", ADDRESS)["password"]
        return status

    def upgrade(self, *options, check=True):
        return self.kubernetes.helm("upgrade", NAME, ROOT / CHART, "--reuse-values", *options, check=check)

    def get(self, name):
        return json.loads(self.kubectl("get", name, "--output=json").stdout)

    def pod(self, ordinal):
        return self.get(f"pod/{NAME}-{ordinal}")["status"]

    def restarts(self, ordinal):
        return sum(container["restartCount"] for container in self.pod(ordinal)["containerStatuses"])

    def log(self, ordinal, container="estafette"):
        return self.kubectl("logs", f"{NAME}-{ordinal}", f"--container={container}", check=False).stdout

    def execute(self, ordinal, *command, **options):
        return self.kubectl("exec", f"{NAME}-{ordinal}", "--container=estafette", "--", *command, **options)

    def estafette(self, ordinal, *arguments):
        return json.loads(self.execute(ordinal, "estafette", "--json", *arguments, timeout=SETTLE_SECONDS_MAX).stdout)

    def await_pods(self):
        """Waits until all pods have the current template and are ready. Returns their number."""
        def is_rolled_out():
            found = self.get(f"statefulset/{NAME}")
            status = found["status"]
            counts = {status.get(name) for name in ("replicas", "readyReplicas", "updatedReplicas")}
            is_current = status.get("observedGeneration") == found["metadata"]["generation"]
            return is_current and counts == {found["spec"]["replicas"]} and found["spec"]["replicas"]

        return wait_for(is_rolled_out, "the rollout", SETTLE_SECONDS_MAX)

    def settle(self):
        """Waits until the pods are ready and hold all replicas, and returns the status of the cluster."""
        count = self.await_pods()
        wait_for(lambda: is_whole(self.estafette(0, "cluster", "status"), count), "replication", SETTLE_SECONDS_MAX)
        return self.estafette(0, "cluster", "status")

    def kill(self, *ordinals, with_volumes=()):
        """Deletes pods without warning. Kubernetes replaces them."""
        for ordinal in with_volumes:
            self.kubectl("delete", f"pvc/data-{NAME}-{ordinal}", "--wait=false")
        for ordinal in ordinals:
            for container in self.pod(ordinal).get("containerStatuses", []):
                task = container.get("containerID", "").removeprefix("containerd://")
                self.kubernetes.host.run("ctr", "--namespace=k8s.io", "tasks", "kill", "--signal=KILL", task, check=False)
        self.kubectl("delete", *(f"pod/{NAME}-{ordinal}" for ordinal in ordinals), "--grace-period=1")

    def deliver(self, message, address=BALANCER_ADDRESS):
        with self.kubernetes.client.network(), smtplib.SMTP(address, 25, "client.example.net", timeout=30) as client:
            client.sendmail("joe@example.net", ADDRESS, message)

    @contextlib.contextmanager
    def session(self, address):
        tls = ssl.create_default_context()
        tls.check_hostname = False
        tls.verify_mode = ssl.CERT_NONE
        with self.kubernetes.client.network(), imaplib.IMAP4_SSL(address, 993, ssl_context=tls, timeout=30) as client:
            client.login(ADDRESS, self.password)
            client.select("INBOX")
            yield client

    def inbox(self, address):
        with self.session(address) as client:
            return bodies(client)

    def subjects(self, ordinal):
        return [re.search(r"^Subject: (.*)\r$", message.decode(), re.MULTILINE)[1] for message in self.inbox(self.pod(ordinal)["podIP"])]

    def http_status(self, address, port, path):
        with self.kubernetes.client.network(), contextlib.closing(http.client.HTTPConnection(address, port, timeout=30)) as client:
            client.request("GET", path, headers={"Host": "example.org"})
            return client.getresponse().status


class Sender:
    """Sends mail through the load balancer, one message in each connection, and never retries."""

    def __init__(self, release):
        self.release = release
        self.accepted = []
        self.failures = []
        self.stopping = threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)

    def __enter__(self):
        self.thread.start()
        self.more()
        return self

    def __exit__(self, *_):
        self.stopping.set()
        self.thread.join(SETTLE_SECONDS_MAX)

    def run(self):
        for subject in map(str, itertools.count()):
            if self.stopping.wait(SENDING_PAUSE_SECONDS):
                return
            try:
                self.release.deliver(text(subject))
                self.accepted.append(subject)
            except OSError as error:
                self.failures.append((time.strftime("%T"), error))

    def more(self):
        wanted = len(self.accepted) + 20
        wait_for(lambda: len(self.accepted) >= wanted, "more deliveries", SETTLE_SECONDS_MAX)

    @contextlib.contextmanager
    def without_failures(self):
        before = len(self.failures)
        yield
        self.more()
        assert self.failures[before:] == []

    def check_nothing_is_lost(self, ordinals):
        print(f"accepted: {len(self.accepted)}; failed: {self.failures}")
        rejections = [error for _, error in self.failures if re.search(r"\b5\d\d, ", str(error))]
        assert rejections == []
        for ordinal in ordinals:
            subjects = self.release.subjects(ordinal)
            assert len(set(subjects)) == len(subjects)
            assert set(self.accepted) - set(subjects) == set()


@pytest.fixture(scope="module")
def images(tmp_path_factory):
    return Images(tmp_path_factory.mktemp("images"))


@pytest.fixture(scope="module")
def archives(images):
    return [images.pause(PAUSE_IMAGE), images.estafette("current", PROGRAM)]


@pytest.fixture
def release(archives, tmp_path):
    with Kubernetes(tmp_path, archives) as kubernetes:
        yield Release(kubernetes)
        # The test shows this if it has failed.
        print(kubernetes.kubectl("get", "pods,pvc,events", check=False).stdout)


def test_a_change_and_scaling_refuse_nothing_and_a_lost_volume_loses_nothing(release):
    release.kubectl("create", "secret", "generic", "sealing", f"--from-literal=key={'k' * 32}")
    status = release.install(f"--set=zoneLabel={ZONE_LABEL}", "--set=sealingKeySecret=sealing")
    assert [node["zone"] for node in status["nodes"]] == [ZONE] * 3
    assert release.execute(1, "sh", "-c", "ls $ESTAFETTE_DATA/keys").stdout.split() == ["data.key"]
    assert "/setup" in release.log(0)

    with Sender(release) as sender:
        with sender.without_failures():
            release.upgrade("--set=settings.smtp.max_recipients=177")
            release.settle()
        wait_for(lambda: release.estafette(0, "config", "show", "smtp.max_recipients")["value"] == 177, "the new setting")

        with sender.without_failures():
            release.upgrade("--set=replicas=5")
            release.settle()

        with sender.without_failures():
            def commands():
                refusal = release.upgrade("--set=replicas=3", "--dry-run=server", check=False).stderr
                return re.findall(r"kubectl (.* cluster leave)$", refusal, re.MULTILINE)

            wait_for(lambda: len(commands()) == 2, "the record of the new members", SETTLE_SECONDS_MAX)
            assert release.upgrade("--set=replicas=3", check=False).returncode != 0
            for command in commands():
                release.kubectl(*command.split(), timeout=SETTLE_SECONDS_MAX)
            wait_for(lambda: all("Lower replicas" in release.log(ordinal) for ordinal in (3, 4)), "the notices", SETTLE_SECONDS_MAX)
            assert [release.restarts(ordinal) for ordinal in range(5)] == [0] * 5
            release.kill(4)
            wait_for(lambda: "Lower replicas" in release.log(4), "the notice of the new pod", SETTLE_SECONDS_MAX)
            wait_for(lambda: not commands(), "the record of the remaining members", SETTLE_SECONDS_MAX)
            release.upgrade("--set=replicas=3")
            release.settle()

        lost = release.estafette(1, "cluster", "status")["node"]
        release.kill(1, with_volumes=[1])
        sender.more()
        release.await_pods()
        with sender.without_failures():
            release.estafette(0, "cluster", "leave", str(lost), "--no-wait")
            release.settle()
    sender.check_nothing_is_lost(range(3))
    assert f"[{CLIENT_ADDRESS}]".encode() in release.inbox(BALANCER_ADDRESS)[0]


def test_the_previous_release_is_upgraded_with_its_values(release, images, tmp_path):
    program = previous_release(tmp_path)
    release.kubernetes.load(images.estafette("previous", program, source=tmp_path))
    before = release.install("--set=image.tag=previous", source=tmp_path)
    with Sender(release) as sender:
        # The old pods record no members, so nothing may be deleted yet.
        assert "replicas=3 first" in release.upgrade("--set=replicas=2", check=False).stderr
        # The old pods also stop listening too early, so some connections may be refused.
        release.upgrade("--set=image.tag=current")
        release.settle()
        with sender.without_failures():
            wait_for(lambda: release.estafette(0, "cluster", "status")["format"] > before["format"], "the new format", SETTLE_SECONDS_MAX)
    sender.check_nothing_is_lost(range(3))


def test_pods_restart_without_the_api_and_never_create_a_second_cluster(release):
    cluster = release.install(f"--set=zoneLabel={ZONE_LABEL}")["cluster"]
    release.deliver(text("kept"), release.pod(1)["podIP"])
    assert f"by {NAME}-1.example.org".encode() in release.inbox(BALANCER_ADDRESS)[0]

    def keeps_waiting():
        wait_for(lambda: "The volume is empty" in release.log(0, "join"), "the init container", SETTLE_SECONDS_MAX)
        time.sleep(WAITING_SECONDS)
        assert "running" in release.pod(0)["initContainerStatuses"][0]["state"]

    # The container ends with a server that has crashed, so that Kubernetes restarts it.
    release.execute(2, "sh", "-c", "kill -KILL $(cat /proc/1/task/1/children)", check=False)
    wait_for(lambda: release.restarts(2) == 1, "the restart", SETTLE_SECONDS_MAX)

    bindings = [release.get(f"rolebinding/{NAME}"), release.get(f"clusterrolebinding/default:{NAME}")]
    release.kubectl("delete", f"rolebinding/{NAME}", f"clusterrolebinding/default:{NAME}")
    release.kill(0, 1, 2)
    assert [node["zone"] for node in release.settle()["nodes"]] == [ZONE] * 3
    release.kubernetes.apply(*bindings)

    # A pod without a quorum is not ready, but a restart would not help it.
    release.kubectl("scale", f"statefulset/{NAME}", "--replicas=1")
    release.kubectl("wait", "--for=condition=Ready=false", f"pod/{NAME}-0", f"--timeout={SETTLE_SECONDS_MAX}s")
    probe = release.get(f"pod/{NAME}-0")["spec"]["containers"][0]["livenessProbe"]
    release.execute(0, *probe["exec"]["command"])

    # The worst case: the first pod loses its volume, the Secret is lost too, and no member runs.
    release.kubectl("scale", f"statefulset/{NAME}", "--replicas=0")
    release.kubectl("wait", "--for=delete", "pods", "--all", f"--timeout={SETTLE_SECONDS_MAX}s")
    release.kubectl("delete", f"pvc/data-{NAME}-0")
    release.kubectl("patch", f"secret/{NAME}-join", '--patch={"data": null}')
    release.kubectl("scale", f"statefulset/{NAME}", "--replicas=1")
    keeps_waiting()
    release.kubectl("scale", f"statefulset/{NAME}", "--replicas=3")
    release.await_pods()
    release.estafette(1, "cluster", "leave", "1", "--no-wait")
    status = release.settle()
    assert (status["cluster"], status["node"]) == (cluster, 4)
    assert release.subjects(0) == ["kept"]

    # An empty cluster would reject all mail permanently.
    release.kill(0, 1, 2, with_volumes=[0, 1, 2])
    keeps_waiting()


def test_the_chart_restores_a_cluster_whose_volumes_are_lost(release, tmp_path):
    repository = Repository(tmp_path)
    repository.path.mkdir()
    repository.path.chmod(0o777)
    release.kubectl("create", "secret", "generic", "backup", f"--from-literal=key={repository.key.read_text()}")
    volume = {"name": "backup", "hostPath": {"path": str(repository.path)}}
    settings = {"repository": "/backup/mail", "key_file": "/etc/estafette/secrets/backup/key"}
    release.install("--set=secrets={backup}", f"--set-json=settings.backup={json.dumps(settings)}",
                    f"--set-json=extraVolumes={json.dumps([volume])}", '--set-json=extraVolumeMounts=[{"name": "backup", "mountPath": "/backup"}]')
    release.deliver(text("saved"))
    wait_for(lambda: release.execute(0, "estafette", "backup", "create", check=False).returncode == 0, "a backup", SETTLE_SECONDS_MAX)

    release.kill(0, 1, 2, with_volumes=[0, 1, 2])
    wait_for(lambda: "Set restore.enabled" in release.log(0, "join"), "the advice", SETTLE_SECONDS_MAX)
    release.upgrade("--set=restore.enabled=true")
    release.settle()
    release.estafette(0, "backup", "progress", "--wait")
    release.deliver(text("new"))
    assert [release.subjects(ordinal) for ordinal in range(3)] == [["saved", "new"]] * 3

    # The value may stay: a pod that loses its volume later joins as usual.
    cluster = release.estafette(1, "cluster", "status")["cluster"]
    release.kill(0, with_volumes=[0])
    release.await_pods()
    assert release.estafette(0, "cluster", "status")["cluster"] == cluster


def test_replicas_can_be_lowered_while_no_cluster_has_formed(release):
    # With this default, one machine has room for only one pod.
    release.kubernetes.helm("install", NAME, ROOT / CHART, "--values=-", "--set=antiAffinity=true", input=json.dumps(VALUES))
    release.upgrade("--set=replicas=1")
    assert len(release.settle()["nodes"]) == 1


def test_the_text_of_an_attachment_is_extracted_under_the_security_context_of_the_chart(release):
    release.install("--set=replicas=1")
    release.deliver(letter("Order", ("invoice.pdf", PDF, pdf("Invoice BOXED-1"))))
    with release.session(BALANCER_ADDRESS) as client:
        wait_for(lambda: client.search(None, "BODY", "BOXED-1")[1] != [b""], "the text of the attachment", SETTLE_SECONDS_MAX)


def test_a_pod_on_the_network_of_its_machine_with_a_public_port_and_a_backup_folder(release, tmp_path):
    (tmp_path / "backup").mkdir()
    (tmp_path / "backup").chmod(0o777)
    volume = {"name": "backup", "hostPath": {"path": str(tmp_path / "backup")}}
    release.install("--set=replicas=1", "--set=hostNetwork=true", "--set=service.ports.http=80", "--set=podAnnotations.team=mail",
                    "--set=settings.node.hostname=@NODE@.example.org", f"--set-json=extraVolumes={json.dumps([volume])}",
                    '--set-json=extraVolumeMounts=[{"name": "backup", "mountPath": "/backup"}]')
    release.deliver(text("direct"), NODE_ADDRESS)
    [message] = release.inbox(BALANCER_ADDRESS)
    assert f"by {NODE}.example.org".encode() in message

    assert release.http_status(NODE_ADDRESS, 7480, "/metrics") == http.HTTPStatus.OK
    assert release.http_status(BALANCER_ADDRESS, 80, "/metrics") == http.HTTPStatus.FOUND

    release.execute(0, "estafette", "backup", "key", "/tmp/key")
    release.execute(0, "estafette", "backup", "create", "--repository=/backup/mail", "--key-file=/tmp/key")
    assert list((tmp_path / "backup/mail").iterdir())
