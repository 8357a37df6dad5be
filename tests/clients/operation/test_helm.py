"""Checks what the Helm chart renders. `test_kubernetes.py` runs it."""

import json
import pathlib
import shutil
import subprocess
import tomllib

import pytest
import yaml

from conftest import needs
from kubernetes_node import ZONE_LABEL
from nodes import PROGRAM

pytestmark = [pytest.mark.tier("full", "cluster"), needs("helm")]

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


def test_the_init_container_gets_what_a_restore_needs():
    assert "restore" not in find(render(IMAGE), "ConfigMap")["data"]
    variable = {"name": "A", "value": "b"}
    manifests = render(IMAGE | {"restore": {"enabled": True, "options": ["--backup=ID"]}, "secrets": ["backup"], "extraEnv": [variable]})
    assert find(manifests, "ConfigMap")["data"]["restore"].split() == ["--all", "--backup=ID"]
    [container] = find(manifests, "StatefulSet")["spec"]["template"]["spec"]["initContainers"]
    assert variable in container["env"] and "/etc/estafette/secrets/backup" in [mount["mountPath"] for mount in container["volumeMounts"]]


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


def test_the_chart_has_the_version_of_the_server():
    version = tomllib.loads((ROOT / "Cargo.toml").read_text())["workspace"]["package"]["version"]
    assert yaml.safe_load((CHART / "Chart.yaml").read_text())["appVersion"] == version
