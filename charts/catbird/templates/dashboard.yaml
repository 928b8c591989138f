{{- include "catbird.completeValues" . -}}
{{- if .Values.dashboard.enabled }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "catbird.metadata" (dict "root" $ "name" (printf "%s-dashboard" (include "catbird.fullname" .)) "component" "metrics" "labels" .Values.dashboard.labels "annotations" .Values.dashboard.annotations) | nindent 2 }}
data:
  {{ include "catbird.fullname" . }}.json: |-
    {{- .Files.Get "files/dashboard.json" | nindent 4 }}
{{- end }}
