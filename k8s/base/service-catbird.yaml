# Generated from charts/catbird by `make chart`: change the values, not this file.
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: clients
    app.kubernetes.io/instance: catbird
    app.kubernetes.io/name: catbird
    app.kubernetes.io/part-of: catbird
    app.kubernetes.io/version: 0.8.0
  name: catbird
spec:
  ports:
  - appProtocol: http
    name: http
    port: 80
    protocol: TCP
    targetPort: http
  selector:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: catbird
    app.kubernetes.io/name: catbird
  type: ClusterIP
