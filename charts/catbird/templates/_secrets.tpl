{{/*
Data of the chart's Secret, by variable. It is computed once per render, so that every
template gets the same random values. Values of an existing Secret are kept.
*/}}
{{- define "catbird.secretData" -}}
{{- if not (hasKey .Values "renderedSecret") }}
{{- $found := (lookup "v1" "Secret" (include "catbird.namespace" .) (include "catbird.fullname" .)).data | default dict }}
{{- $data := dict }}
{{- if not .Values.database.embedded.enabled }}{{ with .Values.database.url }}{{ $_ := set $data "DATABASE_URL" (b64enc .) }}{{ end }}{{ end }}
{{- if .Values.redis.enabled }}{{ with .Values.redis.url }}{{ $_ := set $data "REDIS_URL" (b64enc .) }}{{ end }}{{ end }}
{{- if not .Values.clusterSecret.existingSecret }}
{{- $kept := index $found "CLUSTER_SECRET" | default (randBytes 32 | b64enc) }}
{{- $_ := set $data "CLUSTER_SECRET" (ternary (b64enc .Values.clusterSecret.value) $kept (ne .Values.clusterSecret.value "")) }}
{{- end }}
{{- if and .Values.redis.enabled .Values.gossipKey.enabled (not .Values.gossipKey.existingSecret) }}
{{- $kept := index $found "GOSSIP_KEY" | default (randBytes 32 | b64enc) }}
{{- $_ := set $data "GOSSIP_KEY" (ternary (b64enc .Values.gossipKey.value) $kept (ne .Values.gossipKey.value "")) }}
{{- end }}
{{- if and (include "catbird.devTokens" .) (not .Values.jwtSecret.existingSecret) }}
{{- $_ := set $data "JWT_SECRET" (b64enc .Values.jwtSecret.value | default (index $found "JWT_SECRET") | default (randAlphaNum 48 | b64enc)) }}
{{- end }}
{{- if .Values.trial.enabled }}
{{- $password := index $found "TRIAL_PASSWORD" | default (randAlphaNum 32 | b64enc) }}
{{- $_ := set $data "TRIAL_PASSWORD" $password }}
{{- $_ := set $data "DATABASE_URL" (printf "postgresql://postgres:%s@%s-postgres/postgres?sslmode=disable" (b64dec $password) (include "catbird.fullname" .) | b64enc) }}
{{- $_ := set $data "REDIS_URL" (printf "redis://:%s@%s-redis:6379" (b64dec $password) (include "catbird.fullname" .) | b64enc) }}
{{- end }}
{{- with .Values.s3Secret.value }}{{ $_ := set $data "S3_SECRET_ACCESS_KEY" (b64enc .) }}{{ end }}
{{- $_ := set .Values "renderedSecret" $data }}
{{- end }}
{{- toYaml .Values.renderedSecret }}
{{- end }}

{{/* A variable from a Secret, or nothing if there is none: (dict "root" $ "name" "…" "from" .Values.…). */}}
{{- define "catbird.secretEnv" -}}
{{- $data := include "catbird.secretData" .root | fromYaml }}
{{- if hasKey $data .name }}
- name: {{ .name }}
  valueFrom:
    secretKeyRef:
      name: {{ include "catbird.secretName" (list .root (include "catbird.secretChecksum" .root)) }}
      key: {{ .name }}
{{- else if .from.existingSecret }}
- name: {{ .name }}
  valueFrom:
    secretKeyRef:
      name: {{ .from.existingSecret }}
      key: {{ .from.existingSecretKey }}
{{- end }}
{{- end }}
