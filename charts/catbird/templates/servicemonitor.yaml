{{- include "catbird.completeValues" . -}}
{{- with .Values.serviceMonitor }}
{{- if .enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "catbird.metadata" (dict "root" $ "name" (include "catbird.fullname" $) "component" "metrics" "labels" .labels) | nindent 2 }}
spec:
  # Always "catbird", which the alert rules select.
  jobLabel: app.kubernetes.io/part-of
  selector:
    matchLabels:
      {{- include "catbird.instanceLabels" $ | nindent 6 }}
      app.kubernetes.io/component: nodes
  endpoints:
    {{- include "catbird.scrape" . | nindent 4 }}
{{- end }}
{{- end }}
