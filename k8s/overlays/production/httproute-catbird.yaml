# Generated from charts/catbird by `make chart`: change the values, not this file.
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  labels:
    app.kubernetes.io/component: clients
    app.kubernetes.io/instance: catbird
    app.kubernetes.io/name: catbird
    app.kubernetes.io/part-of: catbird
    app.kubernetes.io/version: 0.8.0
  name: catbird
spec:
  hostnames:
  - chat.example.com
  parentRefs:
  - name: public
    namespace: gateway
    sectionName: https
  rules:
  - backendRefs:
    - name: catbird
      port: 80
    matches:
    - path:
        type: PathPrefix
        value: /xrpc
    - path:
        type: PathPrefix
        value: /.well-known/did.json
