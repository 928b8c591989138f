# Generated from charts/catbird by `make chart`: change the values, not this file.
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: nodes
    app.kubernetes.io/instance: catbird
    app.kubernetes.io/name: catbird
    app.kubernetes.io/part-of: catbird
    app.kubernetes.io/version: 0.8.0
  name: catbird-nodes
spec:
  clusterIP: None
  ports:
  - appProtocol: http
    name: http
    port: 8080
    protocol: TCP
    targetPort: http
  - appProtocol: tcp
    name: internal
    port: 8081
    protocol: TCP
    targetPort: internal
  - appProtocol: tcp
    name: gossip-tcp
    port: 7946
    protocol: TCP
    targetPort: gossip-tcp
  - name: gossip-udp
    port: 7946
    protocol: UDP
    targetPort: gossip-udp
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: catbird
    app.kubernetes.io/name: catbird
