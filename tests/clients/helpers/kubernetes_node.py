"""A real Kubernetes with one node, in the namespaces of a `Host`.

A load balancer is an address that kube-proxy serves. Clients reach it from the machine `client`, so
their connections take the same way as those from the internet.
"""

import json

import programs
from containers import RUNTIME, Host
from internet_hosts import Authority
from machines import Machine
from mail import wait_for

NODE = "machine"
NODE_ADDRESS = "10.1.0.1"
CLIENT_ADDRESS = "10.1.0.2"
BALANCER_ADDRESS = "10.4.0.1"
POD_NETWORK = "10.2.0.0/24"
SERVICE_NETWORK = "10.3.0.0/24"
PAUSE_IMAGE = "docker.io/library/pause:1"
ZONE_LABEL = "topology.kubernetes.io/zone"
ZONE = "zone-a"
TOKEN = "token-of-the-administrator"
# A volume is never used twice.
VOLUMES = 24
START_SECONDS_MAX = 180
HELM_SECONDS_MAX = 600

CONTAINERD = f"""
version = 2
[plugins."io.containerd.grpc.v1.cri"]
disable_cgroup = true
disable_apparmor = true
restrict_oom_score_adj = true
sandbox_image = "{PAUSE_IMAGE}"
cni = {{ bin_dir = "/usr/lib/cni", conf_dir = "/run/cni" }}
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
runtime_type = "io.containerd.runc.v2"
options = {{ BinaryName = "{RUNTIME}" }}
"""
CNI = {
    "cniVersion": "1.0.0",
    "name": "pods",
    "plugins": [{
        "type": "bridge",
        "bridge": "pods",
        "isDefaultGateway": True,
        "ipam": {"type": "host-local", "ranges": [[{"subnet": POD_NETWORK}]]},
    }],
}
KUBELET = {
    "apiVersion": "kubelet.config.k8s.io/v1beta1",
    "kind": "KubeletConfiguration",
    "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
    "authorization": {"mode": "AlwaysAllow"},
    "clusterDNS": [NODE_ADDRESS],
    "clusterDomain": "cluster.local",
    "resolvConf": "",
    "cgroupsPerQOS": False,
    "enforceNodeAllocatable": [],
    "failCgroupV1": False,
    "failSwapOn": False,
    "oomScoreAdj": 0,
    "localStorageCapacityIsolation": False,
    # The images cannot be pulled again, so a full disk must not make the kubelet delete them.
    "imageGCHighThresholdPercent": 100,
    "evictionHard": {"memory.available": "1Mi"},
}


def program(name):
    return programs.folder("kubernetes") / "bin" / name


class Kubernetes:
    """Starts the control plane and the node, with the image archives `images`. Use it as a context manager."""

    def __init__(self, folder, images):
        self.folder = folder
        self.kubeconfig = folder / "kubeconfig"
        self.host = Host(NODE, folder)
        self.client = Machine("client")
        try:
            self.connect_client()
            self.start_runtime(images)
            self.start_control_plane()
            self.start_node()
            self.create_volumes()
        except BaseException:
            self.close()
            raise

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.host.close()
        self.client.close()

    def write(self, name, content):
        path = self.folder / name
        path.write_text(content if isinstance(content, str) else json.dumps(content))
        return path

    def connect_client(self):
        # The host cannot name the client's namespace, because it does not see its processes.
        self.client.run("ip", "link", "add", "eth0", "type", "veth", "peer", "eth0", "netns", self.host.pid)
        for machine, address, gateway in (self.host, NODE_ADDRESS, CLIENT_ADDRESS), (self.client, CLIENT_ADDRESS, NODE_ADDRESS):
            commands = f"link set eth0 up\naddress add {address}/24 dev eth0\nroute add default via {gateway}\n"
            machine.run("ip", "-batch", "-", input=commands)
        self.host.run("sysctl", "net.bridge.bridge-nf-call-iptables=1")

    def start_runtime(self, images):
        self.host.path("/run/cni").mkdir()
        self.host.path("/run/cni/pods.conflist").write_text(json.dumps(CNI))
        self.host.daemon("containerd", "--config", self.write("containerd.toml", CONTAINERD))
        wait_for(self.host.path("/run/containerd/containerd.sock").exists, "the start of containerd", START_SECONDS_MAX)
        for archive in images:
            self.load(archive)

    def load(self, archive):
        self.host.run("ctr", "--namespace=k8s.io", "images", "import", archive)

    def start_control_plane(self):
        authority = Authority(self.folder / "ca")
        certificate = authority.issue(NODE_ADDRESS, "kubernetes.default.svc")
        self.write("kubeconfig", {
            "apiVersion": "v1",
            "kind": "Config",
            "clusters": [{"name": "test", "cluster": {"server": f"https://{NODE_ADDRESS}:6443", "certificate-authority": str(authority.path)}}],
            "users": [{"name": "test", "user": {"token": TOKEN}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
            "current-context": "test",
        }).chmod(0o600)
        self.host.daemon(program("etcd"), "--data-dir=/var/lib/etcd", "--unsafe-no-fsync")
        self.host.daemon(
            program("kube-apiserver"), "--etcd-servers=http://127.0.0.1:2379", f"--advertise-address={NODE_ADDRESS}",
            f"--service-cluster-ip-range={SERVICE_NETWORK}", "--kubelet-preferred-address-types=InternalIP",
            f"--tls-cert-file={certificate.chain}", f"--tls-private-key-file={certificate.key}",
            "--authorization-mode=RBAC", f"--token-auth-file={self.write('tokens', f'{TOKEN},admin,admin,system:masters')}",
            "--service-account-issuer=https://kubernetes.default.svc", f"--service-account-key-file={certificate.chain}",
            f"--service-account-signing-key-file={certificate.key}")
        wait_for(lambda: self.kubectl("get", "--raw=/readyz", check=False).returncode == 0, "the start of the API", START_SECONDS_MAX)
        alone = [f"--kubeconfig={self.kubeconfig}", "--leader-elect=false", "--secure-port=0"]
        self.host.daemon(program("kube-scheduler"), *alone)
        self.host.daemon(program("kube-controller-manager"), *alone, f"--root-ca-file={authority.path}",
                         f"--service-account-private-key-file={certificate.key}")

    def start_node(self):
        access = f"--kubeconfig={self.kubeconfig}"
        self.host.daemon(program("kubelet"), access, f"--config={self.write('kubelet.json', KUBELET)}",
                         f"--node-ip={NODE_ADDRESS}", f"--node-labels={ZONE_LABEL}={ZONE}")
        # Other limits of conntrack would apply to the whole kernel.
        self.host.daemon(program("kube-proxy"), access, "--proxy-mode=nftables", "--oom-score-adj=0", "--conntrack-max-per-core=0",
                         "--conntrack-tcp-timeout-established=0", "--conntrack-tcp-timeout-close-wait=0")
        zones = f"""
            . {{
                bind {NODE_ADDRESS}
                kubernetes cluster.local {{
                    kubeconfig {self.kubeconfig} test
                }}
            }}"""
        self.host.daemon(program("coredns"), "-conf", self.write("Corefile", zones))
        wait_for(lambda: self.kubectl("wait", "--for=condition=Ready", f"node/{NODE}", check=False).returncode == 0,
                 "the start of the node", START_SECONDS_MAX)

    def create_volumes(self):
        self.apply({
            "apiVersion": "storage.k8s.io/v1",
            "kind": "StorageClass",
            "metadata": {"name": "local", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
            "provisioner": "kubernetes.io/no-provisioner",
            "volumeBindingMode": "WaitForFirstConsumer",
        })
        on_node = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [NODE]}]}
        volumes = []
        for name in (f"volume-{number}" for number in range(VOLUMES)):
            (self.folder / name).mkdir()
            volumes.append({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name}, "spec": {
                "storageClassName": "local",
                "capacity": {"storage": "20Gi"},
                "accessModes": ["ReadWriteOnce"],
                "local": {"path": str(self.folder / name)},
                "nodeAffinity": {"required": {"nodeSelectorTerms": [on_node]}},
            }})
        self.apply(*volumes)

    def kubectl(self, *arguments, **options):
        return self.host.run(program("kubectl"), f"--kubeconfig={self.kubeconfig}", "--cache-dir=/run/kubectl", *arguments, **options)

    def apply(self, *objects):
        self.kubectl("apply", "--filename=-", input=json.dumps({"apiVersion": "v1", "kind": "List", "items": objects}))

    def helm(self, *arguments, **options):
        command = [programs.folder("helm") / "bin/helm", f"--kubeconfig={self.kubeconfig}", *arguments]
        return self.host.run(*command, env={"HOME": "/run/helm"}, timeout=HELM_SECONDS_MAX, **options)
