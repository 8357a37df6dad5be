# The number of nodes. Before lowering it, run `estafette cluster leave` in the pods that will go.
# `helm upgrade` refuses otherwise.
replicas: 3

# The image that deploy/Containerfile builds. None is published, so the repository is required.
image:
  repository: ""
  # The default is the appVersion of the chart.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The settings file (docs/reference/settings.md), by section. @POD@ stands for the name of the pod,
# and @NODE@ for that of its Kubernetes node. The chart sets cluster.listen, cluster.advertise and
# listen.http. A change restarts the pods.
settings: {}
#  node:
#    hostname: "@POD@.mail.example.org"
#  tls:
#    certificates:
#      - chain: /etc/estafette/secrets/mail-tls/tls.crt
#        key: /etc/estafette/secrets/mail-tls/tls.key

# The label of the Kubernetes nodes that gives each pod its cluster.zone, usually
# topology.kubernetes.io/zone. With it, the chart creates a ClusterRole that can read nodes.
zoneLabel: ""

# The port of listen.http, which serves the probes, the metrics and the API without TLS. The Service
# never publishes it.
privateHttpPort: 7480

# The names of Secrets, each of which is mounted at /etc/estafette/secrets/NAME.
secrets: []

# The name of a Secret whose entry `key` is the sealing key (docs/guides/secrets.md). Without it, each
# node keeps its sealing key on its volume.
sealingKeySecret: ""

# If all volumes are empty, the pods restore the repository of settings.backup instead of starting an empty
# cluster (docs/guides/install.md). This has no effect on a cluster that has data.
restore:
  enabled: false
  # Further options of `estafette backup restore --all`, such as "--backup=ID".
  options: []

storage:
  size: 20Gi
  # The default is the default class of the cluster. Estafette replicates, so local disks suffice.
  className: ""

service:
  type: LoadBalancer
  # Local preserves the addresses of clients, which the filter and the login limits need.
  externalTrafficPolicy: Local
  annotations: {}
  labels: {}
  # These are the fields of the Service with the same names.
  loadBalancerIP: ""
  loadBalancerClass: ""
  loadBalancerSourceRanges: []
  externalIPs: []
  ipFamilyPolicy: ""
  ipFamilies: []
  # Fixed node ports, by the names in `ports`.
  nodePorts: {}
  # The public ports, which must be those of the listeners. Set one to null to remove it.
  # `http: 80` enables and publishes listen.http_public, which the ACME challenge http-01 needs.
  ports:
    smtp: 25
    submission: 587
    submissions: 465
    imap: 143
    imaps: 993
    pop3: 110
    pop3s: 995
    managesieve: 4190
    https: 443

# This needs the Prometheus Operator.
serviceMonitor:
  enabled: false
  interval: 15s
  labels: {}

# The resources of the server's container. A limit on memory must leave 512 MiB for each process that
# extracts the text of attachments: one for every four processors, at least 2 and at most 8.
resources:
  requests:
    cpu: 500m
    memory: 1Gi

# The time in which a pod must stop. Raise it with sessions.stop_delay and sessions.drain_timeout.
terminationGracePeriodSeconds: 60

# Whether each pod needs a Kubernetes node of its own. Disable this only for a trial.
antiAffinity: true

# Whether the pods listen on, and send from, the addresses of their Kubernetes nodes. A firewall must
# then protect privateHttpPort. See docs/guides/install.md.
hostNetwork: false
# The default is ClusterFirst, or ClusterFirstWithHostNet with hostNetwork.
dnsPolicy: ""
clusterDomain: cluster.local

# These are the fields of the pod with the same names.
affinity: {}
dnsConfig: {}
hostAliases: []
nodeSelector: {}
priorityClassName: ""
supplementalGroups: []
tolerations: []
topologySpreadConstraints: []

podAnnotations: {}
podLabels: {}
serviceAccount:
  annotations: {}

# More volumes, and their mounts for the server, which runs as user and group 7400.
extraVolumes: []
#  - name: backup
#    nfs: { server: nfs.example.org, path: /estafette }
extraVolumeMounts: []
#  - { name: backup, mountPath: /backup }

# More environment variables for the server, and more containers, such as a virus scanner.
extraEnv: []
extraContainers: []
