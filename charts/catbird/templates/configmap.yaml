{{- include "catbird.completeValues" . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "catbird.metadata" (dict "root" $ "name" (include "catbird.fullname" .) "component" "node") | nindent 2 }}
data:
  {{- range $name, $value := include "catbird.settings" (dict "root" $) | fromYaml }}
  {{ $name }}: {{ $value | quote }}
  {{- end }}
{{- if .Values.canary.enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "catbird.metadata" (dict "root" $ "name" (printf "%s-canary" (include "catbird.fullname" .)) "component" "node") | nindent 2 }}
data:
  {{- range $name, $value := include "catbird.settings" (dict "root" $ "config" .Values.canary.config) | fromYaml }}
  {{ $name }}: {{ $value | quote }}
  {{- end }}
{{- end }}
