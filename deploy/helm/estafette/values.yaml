# The number of nodes. Before lowering it, run `estafette cluster leave` in the pods that will go.
replicas: 3

# The image that deploy/Containerfile builds. None is published, so the repository is required.
image:
  repository: ""
  # The default is the appVersion of the chart.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The settings file (docs/reference/settings.md), by section. @POD@ stands for the name of the pod.
# The chart sets cluster.listen, cluster.advertise and listen.http. A change restarts the pods.
settings: {}
#  node:
#    hostname: "@POD@.mail.example.org"
#  tls:
#    certificates:
#      - chain: /etc/estafette/secrets/mail-tls/tls.crt
#        key: /etc/estafette/secrets/mail-tls/tls.key

# The names of Secrets, each of which is mounted at /etc/estafette/secrets/NAME.
secrets: []

# The name of a Secret whose entry `key` is the sealing key (docs/guides/secrets.md). Without it, each
# node keeps its sealing key on its volume.
sealingKeySecret: ""

storage:
  size: 20Gi
  # The default is the default class of the cluster. Estafette replicates, so local disks suffice.
  className: ""

service:
  type: LoadBalancer
  # Local preserves the addresses of clients, which the filter and the login limits need.
  externalTrafficPolicy: Local
  annotations: {}
  # The public ports, which must be those of the listeners. Set one to null to remove it.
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

# The resources of the server's container.
resources:
  requests:
    cpu: 500m
    memory: 1Gi

# The time in which a pod must stop. Raise it with sessions.stop_delay and sessions.drain_timeout.
terminationGracePeriodSeconds: 60

# Whether each pod needs a Kubernetes node of its own. Disable this only for a trial.
antiAffinity: true
nodeSelector: {}
tolerations: []
clusterDomain: cluster.local
