# Generated from charts/catbird by `make chart`: change the values, not this file.
apiVersion: batch/v1
kind: CronJob
metadata:
  labels:
    app.kubernetes.io/component: check
    app.kubernetes.io/instance: catbird
    app.kubernetes.io/name: catbird
    app.kubernetes.io/part-of: catbird
    app.kubernetes.io/version: 0.8.0
  name: catbird-check
spec:
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      activeDeadlineSeconds: 3600
      backoffLimit: 2
      podFailurePolicy:
        rules:
        - action: FailJob
          onExitCodes:
            containerName: check
            operator: In
            values:
            - 1
            - 2
      template:
        metadata:
          labels:
            app.kubernetes.io/component: check
            app.kubernetes.io/instance: catbird
            app.kubernetes.io/name: catbird
            app.kubernetes.io/part-of: catbird
        spec:
          automountServiceAccountToken: false
          containers:
          - args:
            - --timeout=3600s
            - check
            - --since=48h
            command:
            - catbirdctl
            env:
            - name: CATBIRD_NODE
              value: https://catbird-0.catbird-nodes:8081,https://catbird-1.catbird-nodes:8081,https://catbird-2.catbird-nodes:8081
            - name: CLUSTER_SECRET
              valueFrom:
                secretKeyRef:
                  key: CLUSTER_SECRET
                  name: catbird-cluster
            image: catbird:0.8.0
            imagePullPolicy: IfNotPresent
            name: check
            resources:
              limits:
                memory: 128Mi
              requests:
                cpu: 50m
                memory: 32Mi
            securityContext:
              allowPrivilegeEscalation: false
              capabilities:
                drop:
                - ALL
              readOnlyRootFilesystem: true
            terminationMessagePolicy: FallbackToLogsOnError
          enableServiceLinks: false
          restartPolicy: Never
          securityContext:
            fsGroup: 65532
            fsGroupChangePolicy: OnRootMismatch
            runAsGroup: 65532
            runAsNonRoot: true
            runAsUser: 65532
            seccompProfile:
              type: RuntimeDefault
          serviceAccountName: catbird
  schedule: 17 3 * * *
  startingDeadlineSeconds: 3600
