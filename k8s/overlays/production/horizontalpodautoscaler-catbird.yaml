# Generated from charts/catbird by `make chart`: change the values, not this file.
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: catbird
    app.kubernetes.io/name: catbird
    app.kubernetes.io/part-of: catbird
    app.kubernetes.io/version: 0.8.0
  name: catbird
spec:
  behavior:
    scaleDown:
      policies:
      - periodSeconds: 120
        type: Pods
        value: 1
      stabilizationWindowSeconds: 300
    scaleUp:
      policies:
      - periodSeconds: 60
        type: Pods
        value: 2
      stabilizationWindowSeconds: 60
  maxReplicas: 12
  metrics:
  - resource:
      name: cpu
      target:
        averageUtilization: 65
        type: Utilization
    type: Resource
  - pods:
      metric:
        name: actor_registry_active_actors
      target:
        averageValue: "60000"
        type: AverageValue
    type: Pods
  - pods:
      metric:
        name: events_subscriptions
      target:
        averageValue: "5000"
        type: AverageValue
    type: Pods
  minReplicas: 3
  scaleTargetRef:
    apiVersion: apps/v1
    kind: StatefulSet
    name: catbird
