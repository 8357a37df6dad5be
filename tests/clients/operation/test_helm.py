"""Checks the Helm chart, and runs its pods as processes; `pods.py` stands in for Kubernetes."""

import base64
import contextlib
import http.client
import imaplib
import json
import os
import pathlib
import shutil
import signal
import smtplib
import ssl
import subprocess
import time
import tomllib

import pytest
import yaml

from conftest import needs
from mail import bodies, wait_for
from nodes import IO, PROGRAM, SETTLE_SECONDS_MAX, STOP_SECONDS_MAX, is_whole
from pods import ZONE_LABEL, Kubernetes, api_for_helm

pytestmark = [pytest.mark.tier("full", "cluster"), needs("helm", "curl", "ip", "mount", "sysctl")]

ROOT = pathlib.Path(__file__).parents[3]
CHART = ROOT / "deploy/helm/estafette"
IMAGE = {"image": {"repository": "registry.example.org/estafette"}}
EVERYTHING = IMAGE | {
    "replicas": 5,
    "secrets": ["mail-tls"],
    "serviceMonitor": {"enabled": True, "labels": {"release": "prometheus"}},
    "service": {"type": "ClusterIP", "annotations": {"a": "b"}, "ports": {"pop3": None, "http": 80}},
    "zoneLabel": ZONE_LABEL,
    "hostNetwork": True,
    "storage": {"className": "local"},
    "imagePullSecrets": [{"name": "registry"}],
    "nodeSelector": {"disk": "ssd"},
    "tolerations": [{"operator": "Exists"}],
    "settings": {
        "cluster": {"repair_rate": 10_000_000},
        "listen": {"proxy_from": ["192.0.2.0/24"], "http_public": ["*:80"]},
        "shaping": {"providers": [{"name": "google"}]},
        "log": {"json": True},
    },
}
VALUES_OF_FIRST_VERSION = (
    "replicas", "image", "imagePullSecrets", "settings", "secrets", "sealingKeySecret", "storage", "service", "serviceMonitor",
    "resources", "antiAffinity", "nodeSelector", "tolerations", "clusterDomain",
)
ADDRESS = "jane@example.org"
# Several rounds of the script that joins.
WAITING_SECONDS = 7


def helm(*arguments, values, chart=CHART):
    return subprocess.run(["helm", *arguments, chart, "--namespace", "mail", "--values", "-"],
                          input=json.dumps(values), capture_output=True, text=True)


def render(values, chart=CHART):
    done = helm("template", "mx", values=values, chart=chart)
    assert done.returncode == 0, done.stderr
    return list(filter(None, yaml.safe_load_all(done.stdout)))


def find(manifests, kind, name="mx-estafette"):
    [found] = (item for item in manifests if (item["kind"], item["metadata"]["name"]) == (kind, name))
    return found


def refusal(values):
    done = helm("template", values=IMAGE | values)
    assert done.returncode != 0
    return done.stderr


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


@pytest.mark.parametrize("section", ["image", "storage", "service", "serviceMonitor", "serviceAccount", "resources"])
def test_an_unknown_value_in_a_section_is_refused(section):
    assert "misspelt" in refusal({section: {"misspelt": "1"}})


def test_the_usual_values_reach_the_manifests():
    of_pod = {
        "dnsConfig": {"options": [{"name": "ndots", "value": "1"}]},
        "dnsPolicy": "None",
        "hostAliases": [{"ip": "192.0.2.2", "hostnames": ["relay"]}],
        "priorityClassName": "mail",
        "topologySpreadConstraints": [{"maxSkew": 1, "topologyKey": ZONE_LABEL}],
    }
    of_service = {
        "loadBalancerIP": "192.0.2.1",
        "loadBalancerClass": "example.org/balancer",
        "loadBalancerSourceRanges": ["192.0.2.0/24"],
        "externalIPs": ["192.0.2.3"],
        "ipFamilyPolicy": "PreferDualStack",
        "ipFamilies": ["IPv6", "IPv4"],
    }
    volume, mount = {"name": "backup", "nfs": {"server": "nfs", "path": "/mail"}}, {"name": "backup", "mountPath": "/backup"}
    variable, container, term = {"name": "A", "value": "b"}, {"name": "clamd", "image": "clamav"}, {"topologyKey": "rack"}
    required = "requiredDuringSchedulingIgnoredDuringExecution"
    manifests = render(IMAGE | of_pod | {
        "service": of_service | {"labels": {"a": "b"}, "nodePorts": {"smtp": 30025}},
        "serviceAccount": {"annotations": {"a": "b"}},
        "podAnnotations": {"a": "b"},
        "podLabels": {"a": "b", "app.kubernetes.io/name": "other"},
        "affinity": {"podAntiAffinity": {required: [term]}},
        "supplementalGroups": [1_000_000],
        "extraVolumes": [volume], "extraVolumeMounts": [mount], "extraEnv": [variable], "extraContainers": [container],
    })
    stateful_set, service = find(manifests, "StatefulSet")["spec"], find(manifests, "Service")
    metadata, pod = stateful_set["template"]["metadata"], stateful_set["template"]["spec"]
    assert of_pod.items() <= pod.items() and of_service.items() <= service["spec"].items()
    assert {"name": "smtp", "port": 25, "nodePort": 30025} in service["spec"]["ports"]
    assert service["metadata"]["labels"]["a"] == find(manifests, "ServiceAccount")["metadata"]["annotations"]["a"] == "b"
    assert metadata["annotations"]["a"] == metadata["labels"]["a"] == "b"
    assert stateful_set["selector"]["matchLabels"].items() <= metadata["labels"].items()
    assert [item["topologyKey"] for item in pod["affinity"]["podAntiAffinity"][required]] == ["rack", "kubernetes.io/hostname"]
    assert pod["securityContext"]["supplementalGroups"] == [1_000_000]
    server = pod["containers"][0]
    assert volume in pod["volumes"] and mount in server["volumeMounts"] and variable in server["env"] and container in pod["containers"]


@pytest.mark.parametrize("is_on_host", [False, True])
def test_the_network_of_the_host_changes_dns_and_privileges(is_on_host):
    pod = find(render(IMAGE | {"hostNetwork": is_on_host}), "StatefulSet")["spec"]["template"]["spec"]
    assert pod.get("hostNetwork", False) == is_on_host
    assert pod["dnsPolicy"] == ("ClusterFirstWithHostNet" if is_on_host else "ClusterFirst")
    assert ("sysctls" in pod["securityContext"]) != is_on_host
    assert [item["securityContext"]["allowPrivilegeEscalation"] for item in pod["containers"]] == [is_on_host, False]


def test_only_zones_need_rights_outside_the_namespace():
    assert not [item for item in render(IMAGE) if item["kind"].startswith("Cluster")]
    assert "not both" in refusal({"zoneLabel": ZONE_LABEL, "settings": {"cluster": {"zone": "a"}}})


@pytest.mark.parametrize("settings", [{}, {"listen": {"http_public": ["*:80"]}}], ids=["implied", "explicit"])
def test_port_80_of_the_service_leads_to_the_public_listener(settings):
    manifests = render(IMAGE | {"settings": settings, "service": {"ports": {"http": 80}}})
    assert tomllib.loads(find(manifests, "ConfigMap")["data"]["estafette.toml"])["listen"] == {"http": ["*:7480"], "http_public": ["*:80"]}
    assert {"name": "http", "port": 80, "targetPort": "http-public"} in find(manifests, "Service")["spec"]["ports"]
    assert {"name": "http-public", "containerPort": 80} in find(manifests, "StatefulSet")["spec"]["template"]["spec"]["containers"][0]["ports"]


def test_the_private_port_cannot_be_published():
    for values in ({"service": {"ports": {"metrics": 7480}}}, {"settings": {"listen": {"http_public": ["*:7480"]}}}):
        assert "without TLS" in refusal(values)


def test_an_installation_of_the_first_version_can_be_upgraded(tmp_path):
    # With --reuse-values, Helm replaces the defaults by those of the installed chart.
    defaults = yaml.safe_load((CHART / "values.yaml").read_text())
    old = {name: defaults[name] for name in VALUES_OF_FIRST_VERSION}
    old["service"] = {name: defaults["service"][name] for name in ("type", "externalTrafficPolicy", "annotations", "ports")}
    chart = shutil.copytree(CHART, tmp_path / "estafette")
    (chart / "values.yaml").write_text(json.dumps(old))
    manifests = render(IMAGE, chart)
    assert manifests == render(IMAGE)

    # Kubernetes refuses to change these fields.
    spec = find(manifests, "StatefulSet")["spec"]
    assert {name: value for name, value in spec.items() if name not in ("replicas", "minReadySeconds", "template")} == {
        "serviceName": "mx-estafette-nodes",
        "podManagementPolicy": "Parallel",
        "selector": {"matchLabels": {"app.kubernetes.io/name": "estafette", "app.kubernetes.io/instance": "mx"}},
        "volumeClaimTemplates": [
            {"metadata": {"name": "data"}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "20Gi"}}}},
        ],
    }


def change_replicas(folder, before, after, secret):
    """Renders an upgrade of a release whose Secret has the data `secret`. Returns the refusal, or None."""
    manifests = render(IMAGE | {"replicas": before})
    installed = [find(manifests, "StatefulSet"), find(manifests, "Secret", "mx-estafette-join") | {"data": secret}]
    for item in installed:
        item["metadata"]["namespace"] = "mail"
    with api_for_helm(folder, manifests, installed) as options:
        done = helm("template", *options, "mx", values=IMAGE | {"replicas": after})
    return done.stderr if done.returncode else None


def test_replicas_cannot_be_lowered_below_a_member(tmp_path):
    def members(*ordinals):
        names = " ".join(f"mx-estafette-{ordinal}" for ordinal in ordinals)
        return {"cluster-id": "YWJj", "members": base64.b64encode(names.encode()).decode()}

    def command(ordinal):
        return f"kubectl -n mail exec mx-estafette-{ordinal} -- estafette cluster leave"

    refused = change_replicas(tmp_path, 5, 3, members(0, 1, 2, 3, 4))
    assert command(4) in refused and command(3) in refused and command(2) not in refused
    assert command(3) in change_replicas(tmp_path, 5, 3, members(0, 1, 2, 3))
    assert change_replicas(tmp_path, 5, 3, members(0, 1, 2)) is None
    assert change_replicas(tmp_path, 3, 5, members(0, 1, 2)) is None
    # The pods of version 0.1.0 record no members.
    assert "replicas=5 first" in change_replicas(tmp_path, 5, 3, {"cluster-id": "YWJj"})
    assert change_replicas(tmp_path, 5, 5, {"cluster-id": "YWJj"}) is None
    # No cluster has formed, for example because there are too few machines.
    assert change_replicas(tmp_path, 5, 3, {}) is None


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
def kubernetes(tmp_path, request):
    settings = {"node": {"hostname": "@POD@.@NODE@.example.org", "threads": 1, "shards": 1, "io": IO}}
    secret = {"kind": "Secret", "metadata": {"name": "sealing"}, "stringData": {"key": "k" * 32}}
    values = {"settings": settings, "sealingKeySecret": "sealing"} | getattr(request, "param", {})
    made = Kubernetes(tmp_path, "mail", render(IMAGE | values) + [secret])
    yield made
    made.close()


def form(kubernetes):
    """Starts all pods and delivers a message. Returns the cluster ID and the recipient's password."""
    first, second, *_ = pods = kubernetes.pods
    for pod in pods:
        pod.start()
    cluster = settle(pods)["cluster"]
    first.estafette("domain", "create", "example.org", "--plan", "recommended")
    password = first.estafette("account", "create", ADDRESS)["password"]
    with kubernetes.hub.network(), smtplib.SMTP(second.address, 25, "client.example.net", timeout=30) as client:
        assert client.ehlo()[1].startswith(f"{second.name}.{second.node}.example.org".encode())
        client.sendmail("joe@example.net", ADDRESS, "From: joe@example.net\r\nSubject: Charted\r\n\r\nHello.\r\n")
    return cluster, password


def has_the_message(pod, password):
    tls = ssl.create_default_context(cafile=pod.volume / "node/tls/ca.pem")
    tls.check_hostname = False
    with pod.cluster.hub.network(), imaplib.IMAP4_SSL(pod.address, 993, ssl_context=tls, timeout=30) as client:
        client.login(ADDRESS, password)
        return [b"Subject: Charted" in message for message in bodies(client)] == [True]


@pytest.mark.parametrize("kubernetes", [{"zoneLabel": ZONE_LABEL}], indirect=True, ids=["zones"])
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
    assert {node["address"].partition(".")[0]: node["zone"] for node in status["nodes"]} == {pod.name: f"zone-of-{pod.node}" for pod in pods}
    assert all(has_the_message(pod, password) for pod in pods)


def http_status(pod, port, path):
    with pod.cluster.hub.network(), contextlib.closing(http.client.HTTPConnection(pod.address, port, timeout=30)) as client:
        client.request("GET", path, headers={"Host": "example.org"})
        return client.getresponse().status


@pytest.mark.parametrize("kubernetes", [{"service": {"ports": {"http": 80}}}], indirect=True, ids=["http"])
def test_a_pod_serves_nothing_private_on_port_80_and_stops_listening_last(kubernetes):
    form(kubernetes)
    _, second, third = kubernetes.pods
    assert http_status(third, 7480, "/metrics") == 200
    assert http_status(third, 80, "/metrics") == http.HTTPStatus.FOUND

    server = third.containers[0]
    period = third.spec["containers"][0]["readinessProbe"]["periodSeconds"]
    for _ in range(2):
        time.sleep(period)
        assert third.probe("readinessProbe")
    server.terminate()
    wait_for(lambda: not third.probe("readinessProbe"), "the end of readiness", period)
    # Kubernetes takes a deleted pod out of the Service at once, but its proxies need a moment.
    time.sleep(period)
    with kubernetes.hub.network(), smtplib.SMTP(third.address, 25, "client.example.net", timeout=30) as client:
        client.sendmail("joe@example.net", ADDRESS, "From: joe@example.net\r\nSubject: Late\r\n\r\nHello.\r\n")
    assert server.wait(third.spec["terminationGracePeriodSeconds"]) == 0

    # The container ends with a server that has crashed, so that Kubernetes restarts it.
    shell = second.containers[0]
    os.kill(int(pathlib.Path(f"/proc/{shell.pid}/task/{shell.pid}/children").read_text()), signal.SIGKILL)
    assert shell.wait(STOP_SECONDS_MAX) == 128 + signal.SIGKILL


@pytest.mark.parametrize("kubernetes", [{"replicas": 4}], indirect=True, ids=["four"])
def test_a_pod_that_has_left_waits_until_replicas_is_lowered(kubernetes, tmp_path):
    _, password = form(kubernetes)
    *others, last = kubernetes.pods

    def wait_for_record(pods):
        names = base64.b64encode(" ".join(pod.name for pod in pods).encode()).decode()
        wait_for(lambda: kubernetes.secret.get("members") == names, "the record of the members", SETTLE_SECONDS_MAX)

    def is_waiting():
        """Fails if a container has ended."""
        return last.probe("startupProbe") and last.probe("livenessProbe") and not last.probe("readinessProbe")

    wait_for_record(kubernetes.pods)
    assert f"{last.name} -- estafette cluster leave" in change_replicas(tmp_path, 4, 3, kubernetes.secret)
    last.machine.run("estafette", "cluster", "leave", env=last.environment(last.spec["containers"][0]))
    wait_for(lambda: is_waiting() and "Lower replicas" in last.log.read_text(), "the notice", SETTLE_SECONDS_MAX)
    wait_for_record(others)
    assert change_replicas(tmp_path, 4, 3, kubernetes.secret) is None

    last.stop()
    last.start()
    wait_for(lambda: is_waiting() and last.log.read_text().count("Lower replicas") == 2, "the second notice", SETTLE_SECONDS_MAX)
    last.stop()
    settle(others)
    assert all(has_the_message(pod, password) for pod in others)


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
