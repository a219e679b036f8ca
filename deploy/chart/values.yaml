# docs/kubernetes.md in the WeensyDB manual has examples and procedures.

# As a dependency of another chart, this one also accepts "enabled", for that dependency's condition.

# Objects are named RELEASE-weensydb. nameOverride replaces "weensydb" there and in the label
# app.kubernetes.io/name. fullnameOverride replaces the whole name. Each further alias of this chart
# needs one of them. They cannot change after the installation, because renamed pods get empty volumes.
nameOverride: ""
fullnameOverride: ""
commonLabels: {} # for all objects and pods

# cache, single or cluster. It cannot change after the installation.
mode: single

# The number of pods: 1 for a single node, 3 or 5 for a cluster, and any number of independent
# caches. The default is 3 for a cluster, and otherwise 1.
replicas: null

# The number of shards of a cluster, each with that many pods. More than 1 enables shards, which
# cannot be undone. Before you lower it, empty the last shards with "weensydb cluster shard remove".
shards: 1

# Lets a job create the cluster at the installation, and lets the pods keep their volumes under a new
# namespace or clusterDomain. Pods that later lose all their volumes wait for a restore.
bootstrap: true

# Build the image from deploy/Dockerfile, and push it to your registry.
image:
  repository: weensydb
  tag: "" # default: the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: [] # names of Secrets

# Flags of "weensydb serve" without the dashes, such as max-item-size: 2MiB. The chart sets the
# listeners, the files and the cluster flags itself. In mode cluster, lease-reads: true lets the
# leaders answer gets without a round trip; docs/cluster.md says what that assumes about clocks.
# evict: expiring or any lets a full database evict items. A cluster takes it only when it is created
# or restored; afterwards, run "weensydb cluster evict POLICY" and set the same value here.
# A shared database can use disable-flush, max-conns-per-user and metrics-names.
settings: {}

# The quota of each key prefix in each shard, such as {"shop:": 1GiB, "*": 256MiB}. Quote the prefixes.
# null removes one. Only adding the first quota or removing the last one restarts the pods.
# Helm never deletes the ConfigMap that holds the quotas.
quotas: {}

# Unless settings.memory is set, the server uses half of the memory limit for data and buffers.
# The chart refuses a setting that leaves the process too little of the limit. Below 128Mi, the server
# uses less than half, and the kernel may still kill it, because socket buffers count too.
resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 1Gi}

# The volume of each pod. Kubernetes does not let an upgrade change these.
# A database needs 5 times the server's memory setting, plus settings.retain-log; see docs/sizing.md.
storage:
  size: 10Gi
  className: "" # default: that of the Kubernetes cluster

# A cache has a volume only if one of these is set. Removing the cache deletes its volume.
cache:
  ssdSize: "" # such as 100GiB: keeps large values in a file of that size when memory is full
  warmRestart: false # saves the items when a pod stops, and loads them when it starts

# The updateStrategy of each StatefulSet. By default, an upgrade replaces one pod at a time, and is held
# if it could stop a second pod of a shard. "helm template" and Argo CD cannot see the pods, so with
# them, set {type: OnDelete} for a cluster.
updateStrategy: {}

shutdown:
  delaySeconds: 5 # a stopping pod keeps serving while Kubernetes removes it from the Service
  drainSeconds: 10 # then it waits this long for pending requests

# Refuses to generate a Secret. Set it for "helm template" and Argo CD, which cannot see the installed
# Secrets, and would replace all keys and passwords each time.
requireExistingSecrets: false

tls:
  enabled: true
  # A Secret with tls.crt and tls.key, and with ca.crt for backups and monitoring. Without one, the
  # chart generates a CA and a certificate. Your own must be valid for RELEASE-weensydb.NAMESPACE.svc and
  # for the names that clients use.
  existingSecret: ""
  extraNames: [] # further DNS names for the generated certificate, such as that of a load balancer

auth:
  enabled: true # false lets every client that can connect do everything
  # A Secret with an auth file under the key "users". Backups and the archiver log in as "backup", and
  # monitoring as "prometheus", with the keys backup.password and prometheus.password.
  existingSecret: ""
  # Without an existing Secret, the chart generates a password for each of these. null removes one.
  users:
    admin: {rights: [read, write, admin]}
    # Add prefixes: ["shop:"] to limit a user to some keys; ["*"] stands for all. If this chart is a dependency,
    # every user without the admin right needs prefixes.
    app: {rights: [read, write]}

clusterKey:
  existingSecret: "" # a Secret with a key file under the key cluster.key; default: a generated one

# The Service for clients. Several caches have none.
service:
  type: ClusterIP # or NodePort or LoadBalancer
  annotations: {}
  labels: {}
  nodePorts: {} # by the name of the port: memcache, weensy or http
  externalTrafficPolicy: ""
  loadBalancerClass: ""
  loadBalancerSourceRanges: []

# For the servers and the jobs, which do not use the Kubernetes API.
serviceAccount:
  create: false
  name: "" # default: the StatefulSet's name if create is true, and otherwise the namespace's default account
  annotations: {}
  automountServiceAccountToken: false

# Only the cluster's own pods can reach its cluster port.
networkPolicy:
  enabled: true
  # Who can reach the other ports, as in the "from" of a NetworkPolicy. The default is everyone if
  # auth is enabled, and otherwise the pods of this namespace.
  clients: []

# required keeps the pods of a shard on different machines; preferred lets them share one if they must.
antiAffinity: required
# The affinity of the servers. A podAntiAffinity replaces the rules of antiAffinity. Jobs get the nodeAffinity.
affinity: {}
# A constraint without a labelSelector applies to the pods of each shard.
topologySpreadConstraints:
  - {topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway}
podDisruptionBudget: true # with several pods, evictions take one of each shard at a time

# podMonitor and rules need the Prometheus Operator.
monitoring:
  podMonitor: false
  rules: false # the alert rules cover all releases, so enable them in one
  dashboard: false # a ConfigMap with the label grafana_dashboard, for Grafana's sidecar; it also covers all releases
  labels: {} # by which your Prometheus selects these objects

backup:
  enabled: false
  claim: "" # an existing PersistentVolumeClaim, for the backups of this release only
  schedule: "0 4 * * *" # in the time zone of the control plane; daylight saving time can skip an earlier hour
  keep: 7
  # How long a backup may make no progress. The job ends after 23 hours, or after this time if it is longer.
  timeoutSeconds: 3600
  resources:
    requests: {cpu: 100m, memory: 128Mi}
    limits: {memory: 512Mi}
  # The name of a file in the claim. If set, the release starts no server, but restores that file.
  restore: ""

# Continuous backup. Unless settings.retain-log is set, the servers then retain 1GiB of their log.
archive:
  enabled: false
  url: "" # s3://BUCKET/PATH
  # Instead of url: an existing PersistentVolumeClaim, for the archive of this release only. The archive is
  # then the directory /archive/archive in the pod of the Deployment RELEASE-weensydb-archive.
  claim: ""
  # A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. A role of the serviceAccount needs none.
  credentialsSecret: ""
  caSecret: "" # a Secret whose ca.crt verifies the S3 service, if that has a private CA
  recipients: [] # public keys of age, for which the archive is encrypted
  settings: {} # flags of "weensydb archive run" without the dashes, such as keep: 14d or s3-endpoint
  resources:
    requests: {cpu: 100m, memory: 256Mi}
    limits: {memory: 512Mi}

clusterDomain: cluster.local
# On OpenShift, which assigns its own IDs, the chart omits the IDs below unless you change them.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""

# Added to the servers, as in the env, volumes and volumeMounts of a pod.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
