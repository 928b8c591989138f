# Generated from charts/catbird by `make chart`: change the values, not this file.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: catbird
    app.kubernetes.io/name: catbird
    app.kubernetes.io/part-of: catbird
    app.kubernetes.io/version: 0.8.0
  name: catbird
spec:
  ingress:
  - ports:
    - port: http
      protocol: TCP
  - from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/component: node
          app.kubernetes.io/instance: catbird
          app.kubernetes.io/name: catbird
    - podSelector:
        matchLabels:
          app.kubernetes.io/component: check
          app.kubernetes.io/instance: catbird
          app.kubernetes.io/name: catbird
    - podSelector:
        matchLabels:
          app.kubernetes.io/component: test
          app.kubernetes.io/instance: catbird
          app.kubernetes.io/name: catbird
    ports:
    - port: internal
      protocol: TCP
  - from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/component: node
          app.kubernetes.io/instance: catbird
          app.kubernetes.io/name: catbird
    ports:
    - port: gossip-tcp
      protocol: TCP
    - port: gossip-udp
      protocol: UDP
  podSelector:
    matchLabels:
      app.kubernetes.io/component: node
      app.kubernetes.io/instance: catbird
      app.kubernetes.io/name: catbird
  policyTypes:
  - Ingress
