"""Checks the Helm chart, and runs its pods as processes; `pods.py` stands in for Kubernetes."""

import base64
import imaplib
import json
import pathlib
import shutil
import smtplib
import ssl
import subprocess
import time
import tomllib

import pytest
import yaml

from conftest import needs
from mail import bodies, wait_for
from nodes import IO, PROGRAM, SETTLE_SECONDS_MAX, is_whole
from pods import Kubernetes

pytestmark = [pytest.mark.tier("full", "cluster"), needs("helm", "curl", "ip", "mount", "sysctl")]

ROOT = pathlib.Path(__file__).parents[3]
CHART = ROOT / "deploy/helm/estafette"
IMAGE = {"image": {"repository": "registry.example.org/estafette"}}
EVERYTHING = IMAGE | {
    "replicas": 5,
    "secrets": ["mail-tls"],
    "serviceMonitor": {"enabled": True, "labels": {"release": "prometheus"}},
    "service": {"type": "ClusterIP", "annotations": {"a": "b"}, "ports": {"pop3": None}},
    "storage": {"className": "local"},
    "imagePullSecrets": [{"name": "registry"}],
    "nodeSelector": {"disk": "ssd"},
    "tolerations": [{"operator": "Exists"}],
    "settings": {
        "cluster": {"repair_rate": 10_000_000},
        "listen": {"proxy_from": ["192.0.2.0/24"]},
        "shaping": {"providers": [{"name": "google"}]},
        "log": {"json": True},
    },
}
ADDRESS = "jane@example.org"
# Several rounds of the script that joins.
WAITING_SECONDS = 7


def helm(*arguments, values):
    return subprocess.run(["helm", *arguments, CHART, "--namespace", "mail", "--values", "-"],
                          input=json.dumps(values), capture_output=True, text=True)


def render(values):
    done = helm("template", "mx", values=values)
    assert done.returncode == 0, done.stderr
    return list(filter(None, yaml.safe_load_all(done.stdout)))


@pytest.mark.parametrize("values", [IMAGE, EVERYTHING], ids=["defaults", "everything"])
def test_the_chart_passes_lint_and_renders_valid_settings(values, tmp_path):
    done = helm("lint", "--strict", values=values)
    assert done.returncode == 0, done.stdout + done.stderr
    objects = {item["kind"]: item for item in render(values)}
    assert ("ServiceMonitor" in objects) == ("serviceMonitor" in values)
    labels = objects["StatefulSet"]["spec"]["template"]["metadata"]["labels"]
    assert objects["PodDisruptionBudget"]["spec"]["selector"]["matchLabels"].items() <= labels.items()
    text = objects["ConfigMap"]["data"]["estafette.toml"]
    for section, keys in values.get("settings", {}).items():
        assert keys.items() <= tomllib.loads(text)[section].items()
    (tmp_path / "estafette.toml").write_text(text)
    subprocess.run([PROGRAM, "config", "check", tmp_path / "estafette.toml"], check=True)


def test_wrong_values_are_refused():
    assert "image.repository" in helm("template", values={}).stderr
    assert "replicaCount" in helm("template", values=IMAGE | {"replicaCount": 3}).stderr


def test_the_chart_has_the_version_of_the_server():
    version = tomllib.loads((ROOT / "Cargo.toml").read_text())["workspace"]["package"]["version"]
    assert yaml.safe_load((CHART / "Chart.yaml").read_text())["appVersion"] == version


def probes_succeed(kind, pods):
    wait_for(lambda: time.sleep(0.2) or all([pod.probe(kind) for pod in pods]), kind, SETTLE_SECONDS_MAX)


def settle(pods):
    """Waits until the pods are ready and hold all replicas, and returns the status of the cluster."""
    probes_succeed("readinessProbe", pods)
    wait_for(lambda: time.sleep(1) or is_whole(pods[0].estafette("cluster", "status"), len(pods)), "replication", SETTLE_SECONDS_MAX)
    return pods[0].estafette("cluster", "status")


def keeps_waiting(pod):
    """Fails unless the pod stays in its init container."""
    time.sleep(WAITING_SECONDS)
    assert pod.init.poll() is None and not (pod.volume / "node/store").exists(), pod.log.read_text()


@pytest.fixture
def kubernetes(tmp_path):
    settings = {"node": {"hostname": "@POD@.example.org", "threads": 1, "shards": 1, "io": IO}}
    secret = {"kind": "Secret", "metadata": {"name": "sealing"}, "stringData": {"key": "k" * 32}}
    made = Kubernetes(tmp_path, "mail", render(IMAGE | {"settings": settings, "sealingKeySecret": "sealing"}) + [secret])
    yield made
    made.close()


def form(kubernetes):
    """Starts all pods and delivers a message. Returns the cluster ID and the recipient's password."""
    first, second, _ = pods = kubernetes.pods
    for pod in pods:
        pod.start()
    cluster = settle(pods)["cluster"]
    first.estafette("domain", "create", "example.org", "--plan", "recommended")
    password = first.estafette("account", "create", ADDRESS)["password"]
    with kubernetes.hub.network(), smtplib.SMTP(second.address, 25, "client.example.net", timeout=30) as client:
        assert client.ehlo()[1].startswith(f"{second.name}.example.org".encode())
        client.sendmail("joe@example.net", ADDRESS, "From: joe@example.net\r\nSubject: Charted\r\n\r\nHello.\r\n")
    return cluster, password


def has_the_message(pod, password):
    tls = ssl.create_default_context(cafile=pod.volume / "node/tls/ca.pem")
    tls.check_hostname = False
    with pod.cluster.hub.network(), imaplib.IMAP4_SSL(pod.address, 993, ssl_context=tls, timeout=30) as client:
        client.login(ADDRESS, password)
        return [b"Subject: Charted" in message for message in bodies(client)] == [True]


def test_the_cluster_forms_and_survives_restarts(kubernetes):
    cluster, password = form(kubernetes)
    first, *others = pods = kubernetes.pods
    assert base64.b64decode(kubernetes.secret["cluster-id"]).decode() == cluster
    assert [path.name for pod in pods for path in pod.volume.glob("node/keys/*")] == ["data.key"] * 3

    kubernetes.api_works = False
    for pod in reversed(pods):
        pod.stop()
        pod.start()
        settle(pods)

    for pod in pods:
        pod.kill()
    first.start()
    probes_succeed("startupProbe", [first])
    assert first.probe("livenessProbe") and not first.probe("readinessProbe")
    for pod in others:
        pod.start()
    status = settle(pods)
    assert status["cluster"] == cluster and len(status["nodes"]) == 3
    assert all(has_the_message(pod, password) for pod in pods)


def test_a_first_pod_without_its_volume_never_creates_a_second_cluster(kubernetes):
    cluster, password = form(kubernetes)
    first, *others = pods = kubernetes.pods

    # The worst case: the Secret is lost too, and no member runs.
    for pod in pods:
        pod.kill()
    shutil.rmtree(first.volume)
    kubernetes.secret = {}
    first.start()
    keeps_waiting(first)

    for pod in others:
        pod.start()
    probes_succeed("readinessProbe", pods)
    others[0].estafette("cluster", "leave", "1", "--no-wait")
    status = settle(pods)
    assert (status["cluster"], status["node"]) == (cluster, 4)
    assert has_the_message(first, password)

    # An empty cluster would reject all mail permanently.
    for pod in pods:
        pod.kill()
        shutil.rmtree(pod.volume)
    for pod in pods:
        pod.start()
    keeps_waiting(first)
