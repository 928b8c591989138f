{{- include "catbird.completeValues" . -}}
{{- if .Values.trial.enabled }}
{{- $fullname := include "catbird.fullname" . }}
{{- range $server, $port := dict "postgres" 5432 "redis" 6379 }}
{{- $name := printf "%s-%s" $fullname $server }}
{{- $metadata := include "catbird.metadata" (dict "root" $ "name" $name "component" $server) }}
{{- $selector := printf "%s\napp.kubernetes.io/component: %s" (include "catbird.instanceLabels" $) $server }}
---
apiVersion: v1
kind: Service
metadata:
  {{- $metadata | nindent 2 }}
spec:
  selector:
    {{- $selector | nindent 4 }}
  ports:
    - {name: {{ $server }}, port: {{ $port }}, targetPort: {{ $server }}, protocol: TCP}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- $metadata | nindent 2 }}
spec:
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels:
      {{- $selector | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "catbird.podLabels" (dict "root" $ "component" $server) | nindent 8 }}
    spec:
      {{- include "catbird.commonPodSpec" (dict "root" $ "serviceAccount" (include "catbird.serviceAccountName" $)) | nindent 6 }}
      containers:
        - name: {{ $server }}
          image: {{ $.Values.global.imageRegistry | default "docker.io" | trimSuffix "/" }}/{{ get $.Values.trial (print $server "Image") }}
          imagePullPolicy: IfNotPresent
          ports:
            - {name: {{ $server }}, containerPort: {{ $port }}, protocol: TCP}
          readinessProbe:
            tcpSocket: {port: {{ $server }}}
            periodSeconds: 2
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            requests: {cpu: 50m, memory: 128Mi}
            limits: {memory: 1Gi}
          securityContext:
            {{- toYaml $.Values.securityContext | nindent 12 }}
          env:
            - name: {{ upper $server }}_PASSWORD
              valueFrom:
                secretKeyRef: {name: {{ $fullname }}, key: TRIAL_PASSWORD}
          {{- if eq $server "redis" }}
          command: [redis-server]
          args: [--requirepass, $(REDIS_PASSWORD), --save, "", --maxmemory, 256mb, --maxmemory-policy, noeviction]
          {{- else }}
            - {name: PGDATA, value: /var/lib/postgresql/trial}
          args: [postgres, -c, max_connections=300]
          volumeMounts:
            - {name: data, mountPath: /var/lib/postgresql}
            - {name: socket, mountPath: /var/run/postgresql}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: data, persistentVolumeClaim: {claimName: {{ $name }}}}
        - {name: socket, emptyDir: {}}
        - {name: tmp, emptyDir: {}}
---
# The claim is part of the release, so that it is deleted together with the database's password.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  {{- $metadata | nindent 2 }}
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 2Gi}
          {{- end }}
{{- end }}
{{- end }}
