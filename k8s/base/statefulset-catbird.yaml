# Generated from charts/catbird by `make chart`: change the values, not this file.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: catbird
    app.kubernetes.io/name: catbird
    app.kubernetes.io/part-of: catbird
    app.kubernetes.io/version: 0.8.0
    catbird.blue/track: stable
  name: catbird
spec:
  minReadySeconds: 5
  podManagementPolicy: Parallel
  replicas: 3
  revisionHistoryLimit: 10
  selector:
    matchLabels:
      app.kubernetes.io/component: node
      app.kubernetes.io/instance: catbird
      app.kubernetes.io/name: catbird
      catbird.blue/track: stable
  serviceName: catbird-nodes
  template:
    metadata:
      annotations:
        kubectl.kubernetes.io/default-container: catbird
      labels:
        app.kubernetes.io/component: node
        app.kubernetes.io/instance: catbird
        app.kubernetes.io/name: catbird
        app.kubernetes.io/part-of: catbird
        catbird.blue/track: stable
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/component: node
                  app.kubernetes.io/instance: catbird
                  app.kubernetes.io/name: catbird
              topologyKey: kubernetes.io/hostname
            weight: 100
      automountServiceAccountToken: false
      containers:
      - args:
        - serve
        env:
        - name: ENABLE_ACTOR_SYSTEM
          value: "true"
        - name: ACTOR_ROLLOUT_PERCENT
          value: "100"
        - name: NODE_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: GOSSIP_ADVERTISE
          valueFrom:
            fieldRef:
              fieldPath: status.podIP
        - name: DATABASE_URL
          valueFrom:
            secretKeyRef:
              key: url
              name: catbird-database
        - name: REDIS_URL
          valueFrom:
            secretKeyRef:
              key: url
              name: catbird-redis
        - name: GOSSIP_KEY
          valueFrom:
            secretKeyRef:
              key: GOSSIP_KEY
              name: catbird-cluster
        - name: CLUSTER_SECRET
          valueFrom:
            secretKeyRef:
              key: CLUSTER_SECRET
              name: catbird-cluster
        - name: GOMEMLIMIT
          value: 921MiB
        - name: GOMAXPROCS
          value: "2"
        envFrom:
        - configMapRef:
            name: catbird
        image: catbird:0.8.0
        imagePullPolicy: IfNotPresent
        livenessProbe:
          failureThreshold: 3
          httpGet:
            path: /health/live
            port: http
          periodSeconds: 10
          timeoutSeconds: 5
        name: catbird
        ports:
        - containerPort: 8080
          name: http
          protocol: TCP
        - containerPort: 8081
          name: internal
          protocol: TCP
        - containerPort: 7946
          name: gossip-tcp
          protocol: TCP
        - containerPort: 7946
          name: gossip-udp
          protocol: UDP
        readinessProbe:
          failureThreshold: 2
          httpGet:
            path: /health/ready
            port: http
          periodSeconds: 2
          timeoutSeconds: 2
        resources:
          limits:
            cpu: "2"
            memory: 1Gi
          requests:
            cpu: 500m
            memory: 512Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        startupProbe:
          failureThreshold: 60
          httpGet:
            path: /health/live
            port: http
          periodSeconds: 1
          timeoutSeconds: 2
        terminationMessagePolicy: FallbackToLogsOnError
      enableServiceLinks: false
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: catbird
      terminationGracePeriodSeconds: 45
      topologySpreadConstraints:
      - labelSelector:
          matchLabels:
            app.kubernetes.io/component: node
            app.kubernetes.io/instance: catbird
            app.kubernetes.io/name: catbird
        maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
      - labelSelector:
          matchLabels:
            app.kubernetes.io/component: node
            app.kubernetes.io/instance: catbird
            app.kubernetes.io/name: catbird
        maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
  updateStrategy:
    rollingUpdate:
      partition: 0
    type: RollingUpdate
