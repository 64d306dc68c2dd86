# Keeps the nodes on different machines, and lets a Job replace outdated pods, each only while all others are ready.
# It needs a machine for each pod. Wait for a rollout with `helm upgrade --wait --wait-for-jobs`, not `kubectl rollout status`.
production: false
# The image of that Job, with bash and curl. That of the nodes if empty.
rolloutImage: ""

# The number of nodes. Decommission a node before you lower it.
replicas: 3

# No image is published: build ops/Dockerfile, and push it to a registry of yours.
image:
  repository: quorate
  # The chart's appVersion if empty.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# Each node plans with four fifths of the limit on memory, unless `env` has QUORATE_MAX_MEMORY.
resources:
  requests: { cpu: "1" }
  limits: { memory: 4Gi }

# The volume of each node. Kubernetes does not let an upgrade change these.
storage:
  size: 20Gi
  # The default class if empty.
  className: ""

zones:
  # Spreads the pods evenly over zones. Machines without the label topology.kubernetes.io/zone then get none.
  spread: true
  # Gives each node its zone as --locality, so that the replicas of each range lie in different zones.
  # Kubernetes must copy that label to the pods (the feature PodTopologyLabelsAdmission); without it no node starts.
  locality: false

# A Secret of yours, with the keys cluster-secret and root-password. If empty, the chart makes one and keeps it.
existingSecret: ""

# Whether a Job may form a new cluster on empty volumes.
init: true

service:
  type: ClusterIP
  annotations: {}

# Further names under which clients reach the nodes, for their certificates.
sqlNames: []

# Further flags of `quorate start`, as variables: { QUORATE_MAX_CONNECTIONS: 2000 }
# For IPv6: { QUORATE_SQL_ADDR: "[::]:7432", QUORATE_HTTP_ADDR: "[::]:7480" }
env: {}

# Further volumes of the nodes' pods and their mounts, as for backups or for a certificate of yours.
extraVolumes: []
extraVolumeMounts: []

# An existing service account for the nodes, as for access to S3.
serviceAccountName: ""

clusterDomain: cluster.local
podAnnotations: {}
nodeSelector: {}
tolerations: []
# The affinity of the nodes' pods. `production` adds to it.
affinity: {}
priorityClassName: ""
