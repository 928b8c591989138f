{{- include "catbird.completeValues" . -}}
{{- with .Values.migration.job }}
{{- if .enabled }}
{{- /* The Job runs before the release's objects exist, so it must not refer to any. */}}
{{- $name := printf "%s-migrate" (include "catbird.fullname" $) }}
{{- $hook := dict "helm.sh/hook" "pre-install,pre-upgrade" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- $database := $.Values.database }}
{{- $own := list }}
{{- $extraEnv := $.Values.extraEnv }}
{{- if .databaseSecret }}
{{- $own = append $own (dict "name" "DATABASE_URL" "valueFrom" (dict "secretKeyRef" (dict "name" .databaseSecret "key" .databaseSecretKey))) }}
{{- range $extraEnv }}{{ if eq .name "DATABASE_URL" }}{{ $extraEnv = without $extraEnv . }}{{ end }}{{ end }}
{{- else if $database.url }}
{{- $own = append $own (dict "name" "DATABASE_URL" "valueFrom" (dict "secretKeyRef" (dict "name" $name "key" "DATABASE_URL"))) }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "catbird.metadata" (dict "root" $ "name" $name "component" "migration" "annotations" (mergeOverwrite (dict "helm.sh/hook-weight" "-5") $hook)) | nindent 2 }}
type: Opaque
data:
  DATABASE_URL: {{ $database.url | b64enc }}
---
{{- else if $database.existingSecret }}
{{- $own = append $own (dict "name" "DATABASE_URL" "valueFrom" (dict "secretKeyRef" (dict "name" $database.existingSecret "key" $database.existingSecretKey))) }}
{{- end }}
{{- range $variable := list "LOG_LEVEL" "LOG_FORMAT" }}
{{- with get $.Values.config $variable }}{{ $own = append $own (dict "name" $variable "value" .) }}{{ end }}
{{- end }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "catbird.metadata" (dict "root" $ "name" $name "component" "migration" "annotations" (mergeOverwrite (dict) .annotations $hook)) | nindent 2 }}
spec:
  backoffLimit: {{ .backoffLimit }}
  activeDeadlineSeconds: {{ .timeoutSeconds }}
  template:
    metadata:
      labels:
        {{- include "catbird.podLabels" (dict "root" $ "component" "migration" "extra" .podLabels) | nindent 8 }}
      {{- with .podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      restartPolicy: Never
      {{- include "catbird.commonPodSpec" (dict "root" $ "serviceAccount" (default "default" .serviceAccountName)) | nindent 6 }}
      {{- with $.Values.initContainers }}
      initContainers:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: migrate
          image: {{ include "catbird.image" (dict "root" $) }}
          imagePullPolicy: {{ $.Values.image.pullPolicy }}
          args: [migrate, {{ printf "--timeout=%ds" (int .timeoutSeconds) | quote }}]
          {{- with $.Values.extraEnvFrom }}
          envFrom:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          env:
            {{- include "catbird.withExtraEnv" (dict "root" (dict "Values" (dict "extraEnv" $extraEnv)) "own" $own) | nindent 12 }}
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            {{- toYaml .resources | nindent 12 }}
          securityContext:
            {{- toYaml $.Values.securityContext | nindent 12 }}
          {{- with $.Values.extraVolumeMounts }}
          volumeMounts:
            {{- toYaml . | nindent 12 }}
          {{- end }}
      {{- with $.Values.extraVolumes }}
      volumes:
        {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
{{- end }}
