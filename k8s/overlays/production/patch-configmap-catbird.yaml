# Generated from charts/catbird by `make chart`: change the values, not this file.
apiVersion: v1
data:
  DATABASE_MAX_CONNECTIONS: "20"
  DRAIN_DELAY: 15s
  DRAIN_TIMEOUT: 60s
  ENFORCE_LXM: "true"
  RATE_LIMIT_RPS: "50"
  S3_ACCESS_KEY_ID: your-access-key-id
  S3_BUCKET: catbird-attachments
  S3_ENDPOINT: https://s3.example.com
  S3_REGION: us-east-1
kind: ConfigMap
metadata:
  name: catbird
