{{- include "catbird.completeValues" . -}}
{{- $v := .Values }}
{{- $sets := list }}
{{- if or (eq $v.settingsCheck "always") (and (eq $v.settingsCheck "upgrade") .Release.IsUpgrade) }}
{{- $sets = list (dict "root" $ "name" "nodes" "actors" $v.actors) }}
{{- if $v.canary.enabled }}
{{- $sets = append $sets (merge (dict "root" $ "name" "canary") (pick $v.canary "actors" "config" "tag" "digest")) }}
{{- end }}
{{- end }}
{{- /* The server of a release before 0.8 cannot check its settings. */}}
{{- range $sets }}{{ if regexMatch ":v?0\\.[0-7]\\.[0-9]+$" (include "catbird.image" .) }}{{ $sets = without $sets . }}{{ end }}{{ end }}
{{- if $sets }}
{{- /* The Job runs before the release's objects change, so it has its own copy of the chart's Secret. */}}
{{- $name := printf "%s-settings" (include "catbird.fullname" .) }}
{{- $hook := dict "helm.sh/hook" "pre-install,pre-upgrade" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- with include "catbird.secretData" . | fromYaml }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "catbird.metadata" (dict "root" $ "name" $name "component" "settings" "annotations" (merge (dict "helm.sh/hook-weight" "-15") $hook)) | nindent 2 }}
type: Opaque
data:
  {{- toYaml . | nindent 2 }}
---
{{- end }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- $annotations := merge (dict "helm.sh/hook-weight" "-10" "helm.sh/hook-output-log-policy" "hook-failed") $hook }}
  {{- include "catbird.metadata" (dict "root" $ "name" $name "component" "settings" "annotations" $annotations) | nindent 2 }}
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 240
  template:
    metadata:
      # It needs no network, and a mesh's sidecar could keep it from ending.
      labels:
        {{- include "catbird.podLabels" (dict "root" $ "component" "settings" "extra" (dict "sidecar.istio.io/inject" "false")) | nindent 8 }}
      annotations:
        linkerd.io/inject: disabled
    spec:
      restartPolicy: Never
      {{- $account := ternary "default" (include "catbird.serviceAccountName" .) $v.serviceAccount.create }}
      {{- include "catbird.commonPodSpec" (dict "root" $ "serviceAccount" $account) | nindent 6 }}
      containers:
        {{- range $sets }}
        - name: {{ .name }}
          image: {{ include "catbird.image" . }}
          imagePullPolicy: {{ $v.image.pullPolicy }}
          args: {{ concat (list "serve" "--check-settings") $v.extraArgs | toJson }}
          {{- with $v.extraEnvFrom }}
          envFrom:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          env:
            {{- include "catbird.env" . | replace (include "catbird.secretName" (list $ (include "catbird.secretChecksum" $))) $name | nindent 12 }}
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            {{- toYaml $v.check.resources | nindent 12 }}
          securityContext:
            {{- toYaml $v.securityContext | nindent 12 }}
        {{- end }}
{{- end }}
