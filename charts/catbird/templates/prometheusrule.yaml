{{- include "catbird.completeValues" . -}}
{{- if .Values.prometheusRule.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "catbird.metadata" (dict "root" $ "name" (include "catbird.fullname" .) "component" "metrics" "labels" .Values.prometheusRule.labels) | nindent 2 }}
spec:
  {{- /* The file contains Prometheus templates, so Helm must not evaluate it. */}}
  {{- $rules := .Files.Get "files/rules.yaml" }}
  {{- with .Values.prometheusRule.runbooks }}
  {{- $rules = replace "docs/runbooks.md#" (printf "%s#" .) $rules }}
  {{- end }}
  {{- $rules | nindent 2 }}
{{- end }}
