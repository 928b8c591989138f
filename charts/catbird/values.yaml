# All values of the chart with their defaults. README.md lists them, values.schema.json
# validates them. An empty value is not set. Values without a comment mean the same as in
# the Kubernetes API.

trial:
  # Also install PostgreSQL and Redis, generate all secrets, and request few resources. Not for production: uninstalling deletes the data.
  enabled: false
  # Image of PostgreSQL, in docker.io or global.imageRegistry.
  postgresImage: library/postgres:18
  # Image of Redis.
  redisImage: library/redis:8

global:
  # Registry of all images. Overrides image.registry.
  imageRegistry: ""

# Replaces the chart's name in the names of objects.
nameOverride: ""
# Prefix of the names of all objects. Default: the release's and the chart's name.
fullnameOverride: ""
# Namespace of all objects. Default: the release's namespace.
namespaceOverride: ""
# Labels of all objects.
commonLabels: {}
# Annotations of all objects.
commonAnnotations: {}

image:
  # Image registry, such as registry.example.com.
  registry: ""
  # Name of the image.
  repository: catbird
  # Image tag. Default: the chart's appVersion.
  tag: ""
  # Image digest (sha256:…). Overrides the tag.
  digest: ""
  pullPolicy: IfNotPresent
  # Names of Secrets for the registry.
  pullSecrets: []

# Number of nodes. More than one requires PostgreSQL and Redis.
replicas: 3
podManagementPolicy: Parallel
minReadySeconds: 5
revisionHistoryLimit: 10
updateStrategy:
  # RollingUpdate or OnDelete.
  type: RollingUpdate
  # Update only pods with this ordinal or a higher one.
  partition: 0

actors:
  # Serve conversations through actors (ENABLE_ACTOR_SYSTEM).
  enabled: true
  # Percentage of conversations that actors serve (ACTOR_ROLLOUT_PERCENT), unless a rollout or catbirdctl has stored one.
  rolloutPercent: 100
  # Turn actors on in steps, once (ACTOR_ROLLOUT_PLAN): `default`, or steps such as `10:24h,50:48h,100:7d`.
  rolloutPlan: ""

canary:
  # Add canary nodes with a different image, flags or settings.
  enabled: false
  # Number of canary nodes.
  replicas: 1
  # Like updateStrategy.partition. Set it to canary.replicas to pause updates.
  partition: 0
  # Canary image tag. Default: the image of the other nodes.
  tag: ""
  # Canary image digest. Overrides the tag.
  digest: ""
  actors:
    # ENABLE_ACTOR_SYSTEM of the canary nodes.
    enabled: true
    # ACTOR_ROLLOUT_PERCENT of the canary nodes.
    rolloutPercent: 100
  # Settings that differ from `config`.
  config: {}

autoscaling:
  # Create a HorizontalPodAutoscaler. It ignores the canary.
  enabled: false
  # Minimum number of nodes. Overrides `replicas`.
  minReplicas: 3
  # Maximum number of nodes.
  maxReplicas: 10
  # Target percentage of the requested CPU. 0: ignore CPU.
  cpuUtilization: 70
  # Target number of subscriptions per node, such as 5000. 0: ignore them. Requires prometheus-adapter.
  subscriptions: 0
  # Target number of active conversations per node. 0: ignore them. Requires prometheus-adapter.
  activeActors: 0
  # Additional `metrics` for the autoscaler.
  extraMetrics: []
  # How fast the number of nodes may change.
  behavior:
    scaleUp:
      stabilizationWindowSeconds: 60
      policies:
        - {type: Pods, value: 2, periodSeconds: 60}
    scaleDown:
      stabilizationWindowSeconds: 300
      policies:
        - {type: Pods, value: 1, periodSeconds: 120}

podDisruptionBudget:
  # Create a PodDisruptionBudget if there are several nodes.
  enabled: true
  maxUnavailable: 1
  # Alternative to maxUnavailable.
  minAvailable: ""
  unhealthyPodEvictionPolicy: AlwaysAllow

database:
  # Secret with the URL of PostgreSQL.
  existingSecret: catbird-database
  # Key in this Secret.
  existingSecretKey: url
  # The URL itself, instead of a Secret.
  url: ""
  embedded:
    # Use SQLite on a volume, with nightly backups on another. This installs one node without Redis.
    enabled: false
    # Size of the volume. Without S3_BUCKET, it also holds the attachments, and each account may use an eighth of it for them. An upgrade cannot change it.
    size: 1Gi
    # Size of the volume for nightly backups. If empty, twice `size` and up to 3Gi more. It cannot shrink.
    backupSize: ""
    # StorageClass of both volumes.
    storageClass: ""

redis:
  # Use Redis. Required for more than one node.
  enabled: true
  # Secret with the URL of Redis.
  existingSecret: catbird-redis
  # Key in this Secret.
  existingSecretKey: url
  # The URL itself, instead of a Secret.
  url: ""

clusterSecret:
  # Secret with CLUSTER_SECRET. Default: generated.
  existingSecret: ""
  # Key in this Secret.
  existingSecretKey: CLUSTER_SECRET
  # The value itself, instead of a Secret.
  value: ""

gossipKey:
  # Use a separate key for gossip. Otherwise, it is derived from CLUSTER_SECRET.
  enabled: true
  # Secret with GOSSIP_KEY. Default: generated.
  existingSecret: ""
  # Key in this Secret.
  existingSecretKey: GOSSIP_KEY
  # The value itself: 16, 24 or 32 bytes in base64.
  value: ""

jwtSecret:
  # For development: Secret with JWT_SECRET. Nodes then accept only tokens signed with it.
  existingSecret: ""
  # Key in this Secret.
  existingSecretKey: JWT_SECRET
  # The value itself: at least 32 characters.
  value: ""

s3Secret:
  # Secret with S3_SECRET_ACCESS_KEY, for attachments. Set S3_BUCKET and S3_ACCESS_KEY_ID in `config`.
  existingSecret: ""
  # Key in this Secret.
  existingSecretKey: S3_SECRET_ACCESS_KEY
  # The value itself, instead of a Secret.
  value: ""

# Serve the chat app and the API under this domain, in lowercase. The Ingress or HTTPRoute must match it, and forwards all paths to port 8082 of the Service, which has no metrics.
domain: ""
# Settings by name, such as MESSAGE_RETENTION. SERVICE_DID is required, except with domain or jwtSecret.
config: {}
# Address for all ports: 0.0.0.0, or :: for IPv6.
listenAddress: 0.0.0.0
# CLUSTER_LABEL, which separates clusters. Default: the name of the StatefulSet.
clusterLabel: ""
# Nodes of another release (host:port) to form one cluster with. Both need the same clusterLabel, secrets and databases.
gossipJoin: []

shutdown:
  # Delay before SIGTERM. Rarely needed.
  preStopSleepSeconds: 0
  # DRAIN_DELAY: how long a stopping node accepts connections.
  drainDelaySeconds: 5
  # DRAIN_TIMEOUT: how long it may then take to finish requests.
  drainTimeoutSeconds: 30
  # Additional time before SIGKILL.
  marginSeconds: 10
  # Time until SIGKILL. Default: the sum of the values above.
  terminationGracePeriodSeconds: 0

probes:
  # Disable probes only for debugging.
  enabled: true
  startup:
    path: /health/live
    periodSeconds: 1
    timeoutSeconds: 2
    failureThreshold: 60
  # Liveness probe. The path cannot be changed.
  liveness:
    path: /health/live
    periodSeconds: 10
    timeoutSeconds: 5
    failureThreshold: 3
  # Readiness probe. The path cannot be changed, and the timeout must be longer than a second.
  readiness:
    path: /health/ready
    periodSeconds: 2
    timeoutSeconds: 2
    failureThreshold: 2

# Resources of a node. GOMEMLIMIT and GOMAXPROCS are derived from the limits.
resources:
  requests:
    cpu: 500m
    memory: 512Mi
  limits:
    cpu: "2"
    memory: 1Gi
runtime:
  # GOMEMLIMIT as a percentage of limits.memory. 0: not set.
  memoryLimitPercent: 90
  # GOMAXPROCS. 0: limits.cpu, rounded up.
  maxProcs: 0

service:
  # ClusterIP, NodePort or LoadBalancer. With domain, the last two lead only to the public port, which has no metrics and needs a proxy for HTTPS.
  type: ClusterIP
  # Port for clients. With domain, it cannot be 8082.
  port: 80
  nodePort: 0
  annotations: {}
  labels: {}
  trafficDistribution: ""
  externalTrafficPolicy: ""
  # IP family policy of all Services.
  ipFamilyPolicy: ""

ingress:
  # Create an Ingress.
  enabled: false
  className: ""
  # Configure your controller here to allow request bodies of 18 MiB, or 51 MiB if the volume holds attachments.
  annotations: {}
  # Host names. An empty string matches all.
  hosts: []
  # Path prefixes. Do not expose /metrics. The chart adds /blobs if the volume holds attachments.
  paths: [/xrpc, /.well-known/did.json]
  tls: []

httpRoute:
  # Create an HTTPRoute of the Gateway API.
  enabled: false
  annotations: {}
  # Gateways to attach to. At least one is required.
  parentRefs: []
  hostnames: []
  # Path prefixes. The chart adds /blobs if the volume holds attachments.
  paths: [/xrpc, /.well-known/did.json]
  # Request timeout, such as 60s. Must be longer than REQUEST_TIMEOUT.
  requestTimeout: ""

networkPolicy:
  # Allow only clients, other nodes and gossip, each on its own port.
  enabled: true
  # Peers that may connect to the client port, which also serves /metrics. Default: all.
  clients: []
  # Additional peers for the internal port, such as operators.
  internal: []
  # Additional peers for the gossip port.
  gossip: []

# When a Job first checks the settings with the new image: upgrade, always (for Argo CD, which cannot tell an upgrade) or never.
settingsCheck: upgrade

migration:
  job:
    # Migrate the database in a Job before each install and upgrade.
    enabled: false
    # Secret with the URL of PostgreSQL for the Job, whose role can have more rights. Default: the URL of the nodes.
    databaseSecret: ""
    # Key in this Secret.
    databaseSecretKey: url
    # Total timeout for all attempts.
    timeoutSeconds: 240
    backoffLimit: 2
    annotations: {}
    podLabels: {}
    podAnnotations: {}
    # ServiceAccount of the Job. Must exist before the release.
    serviceAccountName: ""
    resources:
      requests:
        cpu: 100m
        memory: 128Mi
      limits:
        memory: 256Mi

check:
  # Create a CronJob that checks the data. Some alerts need it.
  enabled: true
  schedule: 17 3 * * *
  timeZone: ""
  # Check only rows that are newer than this. Empty: all rows.
  since: 48h
  # Timeout of a check.
  timeoutSeconds: 3600
  podLabels: {}
  podAnnotations: {}
  resources:
    requests:
      cpu: 50m
      memory: 32Mi
    limits:
      memory: 128Mi

tests:
  # Create the pods for `helm test`.
  enabled: true
  # Secret with the keys of two test accounts.
  keysSecret: ""
  # Key in this Secret.
  keysSecretKey: keys
  # Secret with tokens of two test accounts, one per line.
  tokensSecret: ""
  # Key in this Secret.
  tokensSecretKey: tokens
  podLabels: {}
  podAnnotations: {}

serviceMonitor:
  # Create a ServiceMonitor for the Prometheus operator.
  enabled: false
  interval: ""
  scrapeTimeout: ""
  labels: {}
  relabelings: []
  metricRelabelings: []

podMonitor:
  # Create a PodMonitor instead.
  enabled: false
  interval: ""
  scrapeTimeout: ""
  labels: {}
  relabelings: []
  metricRelabelings: []

prometheusRule:
  # Create a PrometheusRule with the alerts of files/rules.yaml.
  enabled: false
  labels: {}
  # URL of your copy of docs/runbooks.md, for links in alerts.
  runbooks: ""
  # Names of alerts to leave out, such as CatbirdSlow.
  disabledAlerts: []

dashboard:
  # Create a ConfigMap with files/dashboard.json for Grafana's sidecar.
  enabled: false
  # Labels that the sidecar selects.
  labels:
    grafana_dashboard: "1"
  annotations: {}

serviceAccount:
  # Create a ServiceAccount for the pods.
  create: true
  # Name of the ServiceAccount.
  name: ""
  annotations: {}

# Must meet the Pod Security Standard `restricted`. On OpenShift, set the user to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
# Security context of the containers. Must meet the same standard.
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]

podLabels: {}
podAnnotations: {}
# Whether nodes may share a machine: soft (avoid), hard (never) or none (allow).
podAntiAffinity: soft
# Replaces podAntiAffinity.
affinity: {}
spread:
  # Spread nodes over zones: ScheduleAnyway, DoNotSchedule or none.
  zone: ScheduleAnyway
  # Spread nodes over machines.
  host: ScheduleAnyway
topologySpreadConstraints: []
nodeSelector: {}
tolerations: []
priorityClassName: ""
runtimeClassName: ""
schedulerName: ""
dnsPolicy: ""
dnsConfig: {}
hostAliases: []

# Additional environment variables for the server.
extraEnv: []
# Additional sources of variables. Variables that the chart sets take precedence.
extraEnvFrom: []
# Additional arguments for the server. With the embedded database, use config instead.
extraArgs: []
# Additional volumes for the pods.
extraVolumes: []
# Mounts of these volumes in the server's container.
extraVolumeMounts: []
initContainers: []
# Additional containers for the pods.
sidecars: []
# Additional objects for the release. Strings can contain templates.
extraObjects: []
