# Generated from charts/catbird by `make chart`: change the values, not this file.
apiVersion: kustomize.config.k8s.io/v1beta1
configMapGenerator:
- literals:
  - CLUSTER_LABEL=catbird
  - DRAIN_DELAY=5s
  - DRAIN_TIMEOUT=30s
  - GOSSIP_HOST=0.0.0.0
  - GOSSIP_JOIN=catbird-nodes:7946
  - GOSSIP_PORT=7946
  - INTERNAL_PORT=8081
  - SERVER_HOST=0.0.0.0
  - SERVER_PORT=8080
  - SERVICE_DID=did:web:chat.example.com
  name: catbird
  options:
    labels:
      app.kubernetes.io/component: node
      app.kubernetes.io/instance: catbird
      app.kubernetes.io/name: catbird
      app.kubernetes.io/part-of: catbird
      app.kubernetes.io/version: 0.8.0
kind: Kustomization
resources:
- cronjob-catbird-check.yaml
- networkpolicy-catbird.yaml
- poddisruptionbudget-catbird.yaml
- service-catbird.yaml
- service-catbird-nodes.yaml
- serviceaccount-catbird.yaml
- statefulset-catbird.yaml
