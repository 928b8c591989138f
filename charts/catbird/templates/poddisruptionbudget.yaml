{{- include "catbird.completeValues" . -}}
{{- if and .Values.podDisruptionBudget.enabled (include "catbird.multiNode" .) }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "catbird.metadata" (dict "root" $ "name" (include "catbird.fullname" .) "component" "node") | nindent 2 }}
spec:
  {{- range $key := list "maxUnavailable" "minAvailable" }}
  {{- with include "catbird.textOrEmpty" (index $.Values.podDisruptionBudget $key) }}
  {{ $key }}: {{ . }}
  {{- end }}
  {{- end }}
  unhealthyPodEvictionPolicy: {{ .Values.podDisruptionBudget.unhealthyPodEvictionPolicy }}
  selector:
    matchLabels:
      {{- include "catbird.selectorLabels" . | nindent 6 }}
{{- end }}
