# Generated from charts/catbird by `make chart`: change the values, not this file.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  annotations:
    helm.sh/resource-policy: keep
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: catbird
    app.kubernetes.io/name: catbird
    app.kubernetes.io/part-of: catbird
    app.kubernetes.io/version: 0.8.0
  name: catbird-nightly
spec:
  accessModes:
  - ReadWriteOnce
  resources:
    requests:
      storage: 4Gi
