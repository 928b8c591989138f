# Generated from charts/catbird by `make chart`: change the values, not this file.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: catbird
spec:
  replicas: null
  template:
    metadata:
      annotations:
        checksum/settings: 1b2cba08497e10831a70ccb60c72c97a39baccde5ce05722f948049ba08db453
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
        - name: GOMEMLIMIT
          value: 3686MiB
        - name: GOMAXPROCS
          value: "4"
        image: registry.example.com/catbird:0.4.0
        name: catbird
        resources:
          limits:
            cpu: "4"
            memory: 4Gi
          requests:
            cpu: "2"
            memory: 2Gi
      priorityClassName: production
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
