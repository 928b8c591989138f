# Generated from charts/catbird by `make chart`: change the values, not this file.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  labels:
    app.kubernetes.io/component: metrics
    app.kubernetes.io/instance: catbird
    app.kubernetes.io/name: catbird
    app.kubernetes.io/part-of: catbird
    app.kubernetes.io/version: 0.8.0
    release: prometheus
  name: catbird
spec:
  endpoints:
  - interval: 15s
    path: /metrics
    port: http
  jobLabel: app.kubernetes.io/part-of
  selector:
    matchLabels:
      app.kubernetes.io/component: nodes
      app.kubernetes.io/instance: catbird
      app.kubernetes.io/name: catbird
