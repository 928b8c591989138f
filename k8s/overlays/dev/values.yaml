# One node with an embedded database, for development.
database:
  embedded:
    enabled: true
jwtSecret:
  existingSecret: catbird-cluster
config:
  SERVICE_DID: ""
  LOG_FORMAT: text
shutdown:
  drainDelaySeconds: 0
  drainTimeoutSeconds: 5
resources:
  requests:
    cpu: 100m
    memory: 128Mi
  limits:
    memory: 512Mi
networkPolicy:
  enabled: false
