# Generated from charts/catbird by `make chart`: change the values, not this file.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: catbird
spec:
  replicas: null
  template:
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution: null
          requiredDuringSchedulingIgnoredDuringExecution:
          - labelSelector:
              matchLabels:
                app.kubernetes.io/component: node
                app.kubernetes.io/instance: catbird
                app.kubernetes.io/name: catbird
            topologyKey: kubernetes.io/hostname
      containers:
      - env:
        - name: S3_SECRET_ACCESS_KEY
          valueFrom:
            secretKeyRef:
              key: S3_SECRET_ACCESS_KEY
              name: catbird-s3
        - name: GOMEMLIMIT
          value: 3686MiB
        - name: GOMAXPROCS
          value: "4"
        image: registry.example.com/catbird:0.8.0
        name: catbird
        resources:
          limits:
            cpu: "4"
            memory: 4Gi
          requests:
            cpu: "2"
            memory: 2Gi
      terminationGracePeriodSeconds: 85
      topologySpreadConstraints:
      - $patch: delete
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
      - labelSelector:
          matchLabels:
            app.kubernetes.io/component: node
            app.kubernetes.io/instance: catbird
            app.kubernetes.io/name: catbird
        maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: DoNotSchedule
