{{- include "catbird.completeValues" . -}}
{{- include "catbird.validate" . }}
{{- $settings := include "catbird.settings" (dict "root" $) }}
{{- include "catbird.statefulset" (dict "root" $ "name" (include "catbird.fullname" .) "track" "stable" "actors" .Values.actors
  "replicas" (include "catbird.setReplicas" . | fromYaml).replicas
  "partition" .Values.updateStrategy.partition
  "image" (include "catbird.image" (dict "root" $))
  "settings" (include "catbird.fullname" .) "sum" (sha256sum $settings)) }}
{{- if .Values.canary.enabled }}
{{- $settings = include "catbird.settings" (dict "root" $ "config" .Values.canary.config) }}
---
{{ include "catbird.statefulset" (dict "root" $ "name" (printf "%s-canary" (include "catbird.fullname" .)) "track" "canary" "actors" .Values.canary.actors
  "replicas" .Values.canary.replicas
  "partition" .Values.canary.partition
  "image" (include "catbird.image" (dict "root" $ "tag" .Values.canary.tag "digest" .Values.canary.digest))
  "settings" (printf "%s-canary" (include "catbird.fullname" .)) "sum" (sha256sum $settings)) }}
{{- end }}
