# Generated from charts/catbird by `make chart`: change the values, not this file.
apiVersion: v1
data:
  BACKUP_DIR: /backups
  BACKUP_SHARE_FILES: "true"
  CLUSTER_LABEL: null
  DATA_DIR: /data
  DEV_TOKENS: "true"
  DRAIN_DELAY: 0s
  DRAIN_TIMEOUT: 5s
  GOSSIP_HOST: null
  GOSSIP_JOIN: null
  GOSSIP_PORT: null
  LOG_FORMAT: text
  SERVICE_DID: ""
  UPLOAD_QUOTA_BYTES: "134217728"
kind: ConfigMap
metadata:
  name: catbird
