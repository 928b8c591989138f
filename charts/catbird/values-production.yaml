# An example for production, with external PostgreSQL, Redis and S3, a Gateway, Prometheus and
# Grafana. Create the secrets first:
#
#   kubectl create secret generic catbird-database --from-literal=url='postgresql://catbird:…@db:5432/catbird?sslmode=verify-full'
#   kubectl create secret generic catbird-redis --from-literal=url='rediss-sentinel://:…@sentinel-0:26379,sentinel-1:26379,sentinel-2:26379/catbird'
#   kubectl create secret generic catbird-s3 --from-literal=S3_SECRET_ACCESS_KEY='…'
#   kubectl create secret generic catbird-cluster \
#     --from-literal=CLUSTER_SECRET="$(openssl rand -base64 32)" --from-literal=GOSSIP_KEY="$(openssl rand -base64 32)"

image:
  registry: registry.example.com

autoscaling:
  enabled: true
  minReplicas: 3
  maxReplicas: 12
  cpuUtilization: 65
  # These two need prometheus-adapter. Without it, set them to 0.
  subscriptions: 5000
  activeActors: 60000

clusterSecret:
  existingSecret: catbird-cluster
gossipKey:
  existingSecret: catbird-cluster
s3Secret:
  existingSecret: catbird-s3

config:
  SERVICE_DID: did:web:chat.example.com
  ENFORCE_LXM: true
  # Multiplied by maxReplicas, this must fit into PostgreSQL's max_connections.
  DATABASE_MAX_CONNECTIONS: 20
  RATE_LIMIT_RPS: 50
  # The bucket for attachments. Without these settings and s3Secret, clients cannot send files.
  S3_BUCKET: catbird-attachments
  S3_ENDPOINT: https://s3.example.com
  S3_REGION: us-east-1
  S3_ACCESS_KEY_ID: your-access-key-id

migration:
  job:
    enabled: true

shutdown:
  # The external load balancer polls every 5 s and removes a node after two failures.
  drainDelaySeconds: 15
  drainTimeoutSeconds: 60

resources:
  requests:
    cpu: "2"
    memory: 2Gi
  limits:
    cpu: "4"
    memory: 4Gi

podAntiAffinity: hard
spread:
  zone: DoNotSchedule
  host: ScheduleAnyway
# Kubernetes refuses all pods unless this PriorityClass exists.
# priorityClassName: production

# The Gateway terminates TLS. It must allow WebSockets and request bodies of 18 MiB, and its request
# timeout must be longer than REQUEST_TIMEOUT. For an ingress controller, set `ingress` instead.
httpRoute:
  enabled: true
  parentRefs:
    - name: public
      namespace: gateway
      sectionName: https
  hostnames: [chat.example.com]

networkPolicy:
  # The namespaces in which the Gateway's proxies and Prometheus run.
  clients:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: gateway
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: monitoring

serviceMonitor:
  enabled: true
  interval: 15s
  labels:
    release: prometheus
prometheusRule:
  enabled: true
  labels:
    release: prometheus
dashboard:
  enabled: true
