"""Runs the StatefulSet of a rendered Helm chart without Kubernetes.

Each pod is a `Machine` on a private bridge, and gets a new address at every start. Its containers
are processes with the commands, variables, volumes and user of the manifest, but they share one
file system. The API serves only what the chart's roles allow.
"""

import contextlib
import http.server
import itertools
import json
import os
import pathlib
import shutil
import threading
import urllib.request

from internet_hosts import Authority
from machines import Machine
from nodes import PROGRAM, STOP_SECONDS_MAX

API_NAME, API_ADDRESS = "kubernetes.default.svc", "10.0.0.1"
ZONE_LABEL = "topology.kubernetes.io/zone"
TOKEN = "token-of-the-service-account"


class Api(http.server.BaseHTTPRequestHandler):
    """GET and JSON merge patch (RFC 7386) of Secrets, and GET of nodes."""

    def reply(self, value):
        # The real API also indents its responses to curl.
        body = json.dumps(value, indent=2).encode()
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def show_node(self, name):
        cluster = self.server.cluster
        if not cluster.api_works:
            return self.send_error(503)
        allowed = any("get" in rule["verbs"] and "nodes" in rule["resources"] for rule in cluster.find("ClusterRole")["rules"])
        if not allowed or self.headers["Authorization"] != f"Bearer {TOKEN}":
            return self.send_error(403)
        labels = {f"old.{ZONE_LABEL}": "wrong", ZONE_LABEL: f"zone-of-{name}", "kubernetes.io/hostname": name}
        self.reply({"kind": "Node", "metadata": {"name": name, "annotations": {ZONE_LABEL: "wrong"}, "labels": labels}})

    def answer(self, verb):
        cluster, (folder, _, name) = self.server.cluster, self.path.rpartition("/")
        allowed = any(verb in rule["verbs"] and "secrets" in rule["resources"] and name in rule["resourceNames"]
                      for rule in cluster.find("Role")["rules"])
        if not cluster.api_works:
            return self.send_error(503)
        if not allowed or self.headers["Authorization"] != f"Bearer {TOKEN}" or folder != f"/api/v1/namespaces/{cluster.namespace}/secrets":
            return self.send_error(403)
        if verb == "patch" and self.headers["Content-Type"] != "application/merge-patch+json":
            return self.send_error(415)
        patch = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["data"] if verb == "patch" else {}
        with cluster.lock:
            cluster.secret = data = {key: value for key, value in (cluster.secret | patch).items() if value is not None}
        # The real API also repeats the keys in the metadata.
        metadata = {"name": name, "managedFields": [{"fieldsV1": {"f:data": {f"f:{key}": {} for key in data}}}]}
        self.reply({"kind": "Secret", "metadata": metadata} | ({"data": data} if data else {}))

    def do_GET(self):
        if self.path.startswith("/api/v1/nodes/"):
            return self.show_node(self.path.rpartition("/")[2])
        self.answer("get")

    def do_PATCH(self):
        self.answer("patch")

    def log_message(self, *_):
        pass


class HelmApi(Api):
    """Discovery, and GET of the objects that the templates look up."""

    def do_GET(self):
        response = self.server.responses.get(self.path.partition("?")[0])
        return self.reply(response) if response else self.send_error(404)


@contextlib.contextmanager
def api_for_helm(folder, manifests, installed):
    """Serves the objects `installed`, and the kinds of `manifests`. Yields the options of `helm template`."""
    responses = {"/version": {"major": "1", "minor": "34", "gitVersion": "v1.34.0"}, "/api": {"versions": ["v1"]}, "/apis": {"groups": []}}

    def prefix(version):
        return "/api/v1" if version == "v1" else f"/apis/{version}"

    for version in {item["apiVersion"] for item in manifests}:
        kinds = {item["kind"] for item in manifests if item["apiVersion"] == version}
        resources = [{"name": f"{kind.lower()}s", "kind": kind, "namespaced": True, "verbs": ["get"]} for kind in kinds]
        responses[prefix(version)] = {"groupVersion": version, "resources": resources}
        if version != "v1":
            group, number = version.split("/")
            responses["/apis"]["groups"].append({"name": group, "versions": [{"groupVersion": version, "version": number}]})
    for item in installed:
        metadata = item["metadata"]
        responses[f"{prefix(item['apiVersion'])}/namespaces/{metadata['namespace']}/{item['kind'].lower()}s/{metadata['name']}"] = item
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), HelmApi) as server:
        server.responses = responses
        threading.Thread(target=server.serve_forever, daemon=True).start()
        (folder / "kubeconfig").write_text(json.dumps({
            "clusters": [{"name": "test", "cluster": {"server": f"http://127.0.0.1:{server.server_port}"}}],
            "contexts": [{"name": "test", "context": {"cluster": "test"}}],
            "current-context": "test",
        }))
        try:
            yield ["--kubeconfig", folder / "kubeconfig", "--dry-run=server", "--is-upgrade", "--disable-openapi-validation"]
        finally:
            server.shutdown()


class Kubernetes:
    """One namespace with the objects `manifests`. `secret` is the data of the chart's Secret."""

    def __init__(self, folder, namespace, manifests):
        self.folder, self.namespace, self.manifests = folder, namespace, manifests
        self.secret, self.lock, self.api_works = {}, threading.Lock(), True
        self.hub, self.numbers = Machine("hub"), itertools.count(2)
        self.hub.run("ip", "-batch", "-", input=f"link add name hub up type bridge\naddress add {API_ADDRESS}/24 dev hub\n")
        self.ca = Authority(folder / "ca")
        with self.hub.network():
            self.api = http.server.ThreadingHTTPServer((API_ADDRESS, 443), Api)
        self.api.cluster = self
        self.api.socket = self.ca.issue(API_NAME).context().wrap_socket(self.api.socket, server_side=True)
        threading.Thread(target=self.api.serve_forever, daemon=True).start()
        self.stateful_set = self.find("StatefulSet")
        self.pods = [Pod(self, ordinal) for ordinal in range(self.stateful_set["spec"]["replicas"])]

    def close(self):
        for pod in self.pods:
            pod.kill()
        self.api.shutdown()
        self.api.server_close()
        self.hub.close()

    def find(self, kind, name=None):
        [found] = (item for item in self.manifests if item["kind"] == kind and name in (None, item["metadata"]["name"]))
        return found

    def publish_names(self):
        """Stands in for the DNS records of the headless Service."""
        service = self.find("Service", self.stateful_set["spec"]["serviceName"])
        assert service["spec"]["clusterIP"] == "None" and service["spec"]["publishNotReadyAddresses"]
        domain = f"{service['metadata']['name']}.{self.namespace}.svc.cluster.local"
        records = [f"{pod.address} {pod.name}.{domain}\n" for pod in self.pods if pod.machine]
        (self.folder / "hosts").write_text("".join([f"127.0.0.1 localhost\n{API_ADDRESS} {API_NAME}\n", *records]))
        (self.folder / "hosts").chmod(0o644)


class Pod:
    """A pod of the StatefulSet. Its persistent volume is the folder `volume`."""

    def __init__(self, cluster, ordinal):
        self.cluster, self.spec = cluster, cluster.stateful_set["spec"]["template"]["spec"]
        self.name = f"{cluster.stateful_set['metadata']['name']}-{ordinal}"
        self.node = f"machine-{ordinal}"
        self.volume, self.log = cluster.folder / self.name, cluster.folder / f"{self.name}.log"
        self.machine, self.init, self.containers = None, None, []

    def start(self):
        """Starts the init container. `probe` starts the others once that has succeeded."""
        cluster, number = self.cluster, next(self.cluster.numbers)
        self.machine, self.address = Machine(self.name), f"10.0.0.{number}"
        cluster.hub.run("ip", "link", "add", f"pod{number}", "up", "master", "hub", "type", "veth", "peer", "eth0", "netns", self.machine.pid)
        self.machine.run("ip", "-batch", "-", input=f"link set eth0 up\naddress add {self.address}/24 dev eth0\n")
        cluster.publish_names()
        self.bind(cluster.folder / "hosts", "/etc/hosts")
        self.machine.path("/usr/local/bin/estafette").touch()
        self.bind(os.path.abspath(shutil.which(PROGRAM)), "/usr/local/bin/estafette")
        for sysctl in self.spec["securityContext"]["sysctls"]:
            self.machine.run("sysctl", f"{sysctl['name']}={sysctl['value']}")
        containers = self.spec["initContainers"] + self.spec["containers"]
        mounts = {mount["mountPath"]: mount["name"] for container in containers for mount in container["volumeMounts"]}
        # The volume at /tmp comes last, because it hides the folders of the test.
        for path in sorted(mounts, key=lambda path: path == "/tmp"):
            self.mount(mounts[path], path)
        [init] = self.spec["initContainers"]
        self.init = self.launch(init)

    def bind(self, source, path):
        self.machine.run("mount", "--bind", source, path)

    def mount(self, name, path):
        self.machine.run("install", "-d", path)
        volume = next((volume for volume in self.spec["volumes"] if volume["name"] == name), None)
        if volume is None:
            assert name in (claim["metadata"]["name"] for claim in self.cluster.stateful_set["spec"]["volumeClaimTemplates"])
            self.volume.mkdir(exist_ok=True)
            os.chown(self.volume, 0, self.spec["securityContext"]["fsGroup"])
            self.volume.chmod(0o2775)
            return self.bind(self.volume, path)
        self.machine.run("mount", "-t", "tmpfs", "-o", f"mode={777 if 'emptyDir' in volume else 755}", "none", path)
        files = self.cluster.find("ConfigMap", volume["configMap"]["name"])["data"] if "configMap" in volume else {}
        if "secret" in volume:
            files = self.cluster.find("Secret", volume["secret"]["secretName"])["stringData"]
        if "projected" in volume:
            files = {"token": TOKEN, "ca.crt": pathlib.Path(self.cluster.ca.path).read_text()}
        for file, text in files.items():
            self.machine.run("install", "-m", "644", "/dev/stdin", f"{path}/{file}", input=text)

    def environment(self, container):
        fields = {"metadata.name": self.name, "spec.nodeName": self.node}
        return {item["name"]: item.get("value") or fields[item["valueFrom"]["fieldRef"]["fieldPath"]] for item in container["env"]}

    def launch(self, container):
        context = self.spec["securityContext"]
        privileges = [f"--reuid={context['runAsUser']}", f"--regid={context['runAsGroup']}", "--clear-groups", "--no-new-privs"]
        return self.machine.start(privileges, container["command"], self.environment(container), self.log)

    def probe(self, kind):
        """Returns whether a probe of the server succeeds, and fails if a container has."""
        assert self.init.poll() in (None, 0) and all(process.poll() is None for process in self.containers), self.log.read_text()
        if self.init.returncode == 0 and not self.containers:
            self.containers = [self.launch(container) for container in self.spec["containers"]]
        server = self.spec["containers"][0]
        if "exec" in server[kind]:
            command = server[kind]["exec"]["command"]
            return bool(self.containers) and self.machine.run(*command, env=self.environment(server), check=False).returncode == 0
        request = server[kind]["httpGet"]
        [port] = (port["containerPort"] for port in server["ports"] if port["name"] == request["port"])
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        try:
            with self.cluster.hub.network(), opener.open(f"http://{self.address}:{port}{request['path']}", timeout=5):
                return True
        except OSError:
            return False

    def estafette(self, *arguments):
        """Runs a command as `kubectl exec` does, and returns its result."""
        return json.loads(self.machine.run("estafette", "--json", *arguments, env=self.environment(self.spec["containers"][0])).stdout)

    def stop(self):
        """Deletes the pod gracefully."""
        for process in self.containers:
            process.terminate()
        for process in self.containers:
            process.wait(STOP_SECONDS_MAX)
        self.kill()

    def kill(self):
        if self.machine:
            self.machine.close()
        self.machine, self.init, self.containers = None, None, []
        self.cluster.publish_names()
