{{- include "catbird.completeValues" . -}}
{{- with .Values.podMonitor }}
{{- if .enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "catbird.metadata" (dict "root" $ "name" (include "catbird.fullname" $) "component" "metrics" "labels" .labels) | nindent 2 }}
spec:
  # Always "catbird", which the alert rules select.
  jobLabel: app.kubernetes.io/part-of
  selector:
    matchLabels:
      {{- include "catbird.selectorLabels" $ | nindent 6 }}
  podMetricsEndpoints:
    {{- include "catbird.scrape" . | nindent 4 }}
{{- end }}
{{- end }}
