# Generated from charts/catbird by `make chart`: change the values, not this file.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  annotations:
    nginx.ingress.kubernetes.io/proxy-body-size: 18m
    nginx.ingress.kubernetes.io/proxy-next-upstream: error
    nginx.ingress.kubernetes.io/proxy-next-upstream-tries: "3"
    nginx.ingress.kubernetes.io/proxy-read-timeout: "60"
  labels:
    app.kubernetes.io/component: clients
    app.kubernetes.io/instance: catbird
    app.kubernetes.io/name: catbird
    app.kubernetes.io/part-of: catbird
    app.kubernetes.io/version: 0.1.0
  name: catbird
spec:
  ingressClassName: nginx
  rules:
  - host: chat.example.com
    http:
      paths:
      - backend:
          service:
            name: catbird
            port:
              name: http
        path: /xrpc
        pathType: Prefix
      - backend:
          service:
            name: catbird
            port:
              name: http
        path: /.well-known/did.json
        pathType: ImplementationSpecific
  tls:
  - hosts:
    - chat.example.com
    secretName: chat-example-com
