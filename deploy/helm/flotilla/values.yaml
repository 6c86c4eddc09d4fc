# See docs/kubernetes.md. Quote "off", "no" and "yes", which YAML would otherwise read as booleans.

# Name of the StatefulSet, and prefix of the other objects. Default: the release's name, with "-flotilla" unless it contains "flotilla".
fullnameOverride: ""

# The image that deploy/image builds. Push it to a registry that the cluster can reach.
image:
  repository: flotilla
  tag: dev
  # For example sha256:0123…. It takes precedence over the tag.
  digest: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Number of pods. Without cluster.manageMembers, run `flotilla node add` after you raise it, and `flotilla node trim` before you lower it.
replicaCount: 3

cluster:
  # Makes replicaCount the cluster's size: new pods join, members are removed before their pods, and an empty pod replaces its predecessor.
  manageMembers: false
  # The remaining values apply once, when the cluster is formed.
  # Number of pods that form the cluster. Do not raise it afterward.
  initialMembers: 3
  # Runs `flotilla init` in a Job at the installation. With a tool that only renders the chart, turn it off afterward: a Job is immutable.
  autoInit: false
  # 0 means one shard per initial member, or a single shard with plain.enabled.
  shards: 0
  # Replicas per shard. 0 means three, or the number of initial members if there are fewer.
  replicasPerShard: 0

# Which nodes serve reads without a round trip: "off", leader or replicas. Empty leaves the cluster's setting, which starts as off.
# Local reads assume that no node's clocks stop while others run, as in a paused virtual machine.
localReads: ""

# The memory for keys on each node, such as 512mb or 0 for no limit, and the eviction policy, such as allkeys-lru (docs/memory.md).
# Empty leaves the cluster's setting.
maxmemory: ""
maxmemoryPolicy: ""

# Gives cluster clients the pods' IPv4 addresses instead of their names, which DNS caches resolve to a deleted pod for a while.
advertisePodIP: false

# How long those caches keep a name, including the clients' own. A new pod becomes ready, and leads, only after this time.
dnsTtlSeconds: 30

auth:
  # An existing Secret with the keys `token` and `password`, and `second-token` during a rotation.
  # Default: the name of the StatefulSet. `helm install` generates that Secret if it does not exist.
  secretName: ""

# The memory request defaults to the limit. There is no CPU limit, because a throttled leader can lose its leadership.
resources:
  requests:
    cpu: "1"
  limits:
    memory: 2Gi

jvm:
  # Maximum heap, as a percentage of resources.limits.memory. The rest is for network buffers, the JVM and the page cache.
  heapPercent: 60
  # Additional JVM flags.
  options: []

# Kubernetes does not allow these values to change after the installation.
persistence:
  size: 10Gi
  # Default: the cluster's default class.
  storageClass: ""

# Whether pods must run on different hosts and be spread evenly across zones: required or preferred.
spread:
  hosts: required
  zones: preferred

# Allows one voluntary eviction at a time.
podDisruptionBudget:
  enabled: true

# Port 6380, for clients that expect one standalone Redis. Its Service also works from outside Kubernetes, as there are no redirects.
plain:
  enabled: false
  service:
    type: ClusterIP
    port: 6379
    annotations: {}
    loadBalancerSourceRanges: []

# Port 26380, with the password of the client port. Requires plain.enabled.
sentinel:
  enabled: false
  # Sentinels list port 6381 as the replicas, for clients that verify the role.
  replicaPort: false

tls:
  enabled: false
  # An existing Secret with the keys `tls.crt`, `tls.key` and `ca.crt`. Default: the name of the StatefulSet, with "-tls".
  secretName: ""
  # "off", accepted, used or required. A running cluster must pass through each in turn.
  clients: required
  nodes: required
  # HTTPS for the console, the metrics and the probes.
  http: false
  # Whether clients must present a certificate: "no", optional or "yes".
  authClients: "no"
  # An existing Secret whose key `ca.crt` holds the CAs of the clients' certificates.
  clientCaSecretName: ""

# Access to the store of `flotilla archive start` (docs/backup.md).
archive:
  # For S3: an existing Secret whose keys become variables, such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
  secretName: ""
  # For a directory: an existing ReadWriteMany claim, which every pod mounts at /archive.
  claimName: ""

# For S3 with the credentials of a role. With annotations, such as eks.amazonaws.com/role-arn, the chart creates the account, by default
# with the name of the StatefulSet. Without them, name selects an existing one.
serviceAccount:
  name: ""
  annotations: {}

# Requires the Prometheus Operator.
serviceMonitor:
  enabled: false
  interval: 15s
  # The labels by which your Prometheus selects ServiceMonitors.
  labels: {}

# The alert rules, for the Prometheus Operator. They and the dashboard cover all clusters, so enable them in one release only.
prometheusRule:
  enabled: false
  labels: {}

# A ConfigMap for Grafana's dashboard sidecar.
dashboard:
  enabled: false
  # Default: { grafana_dashboard: "1" }
  labels: {}

# Restricts the Raft and peer ports to the nodes, and the admin port to them and to pods labeled flotilla/admin-of=NAME_OF_STATEFULSET.
networkPolicy:
  enabled: false
  # The sources, as in a NetworkPolicy's `from`, that may reach the client ports and the HTTP port. Default: the pods of this namespace.
  clients: []
  monitoring: []

# Other node settings, by their keys in docs/reference/config.md. For example: { log.format: json, sentinel.names: [jobs, cache] }
settings: {}

# Time for a node to open its HTTP port, and to stop. The latter must exceed the sum of the node settings stop.drain-millis and
# stop.snapshot-millis.
startupTimeoutSeconds: 120
terminationGracePeriodSeconds: 60
# How long a deleted pod keeps serving, until Services and load balancers send it no new connections. It counts toward the grace period.
stopDelaySeconds: 2

# A pod's name. Stops ALL nodes, and mounts that pod's volume in a recovery pod (docs/kubernetes.md#recover-from-quorum-loss).
recoverFrom: ""

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  fsGroup: 10001
  seccompProfile:
    type: RuntimeDefault

podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
# A podAntiAffinity here replaces that of spread.hosts.
affinity: {}

# Additions to the node's container and pod, in Kubernetes's syntax.
extraEnv: []
extraVolumeMounts: []
extraVolumes: []
extraContainers: []
