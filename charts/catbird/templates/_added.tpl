{{/*
The values that an earlier chart lacks, with their defaults. `helm upgrade --reuse-values` uses the
defaults of the installed chart instead of values.yaml. Add every new value here, and do not list it
under "required" in the schema.
*/}}
{{- define "catbird.addedValues" -}}
actors:
  rolloutPlan: ""
autoscaling:
  subscriptions: 0
database:
  embedded:
    backupSize: ""
domain: ""
global:
  imageRegistry: ""
migration:
  job:
    databaseSecret: ""
    databaseSecretKey: url
prometheusRule:
  disabledAlerts: []
s3Secret:
  existingSecret: ""
  existingSecretKey: S3_SECRET_ACCESS_KEY
  value: ""
settingsCheck: upgrade
trial:
  enabled: false
  postgresImage: library/postgres:18
  redisImage: library/redis:8
{{- end }}

{{/* Completes .Values. Every template begins with this, because Helm promises no order. */}}
{{- define "catbird.completeValues" -}}
{{- include "catbird.setMissing" (list .Values (include "catbird.addedValues" . | fromYaml)) }}
{{- if .Values.database.embedded.enabled }}
{{- /* A template cannot tell a default from the same value set by the user. Validation refuses other numbers. */}}
{{- if eq (int .Values.replicas) 3 }}{{ $_ := set .Values "replicas" 1 }}{{ end }}
{{- if not .Values.redis.url }}{{ $_ := set .Values.redis "enabled" false }}{{ end }}
{{- end }}
{{- if .Values.trial.enabled }}
{{- /* Three nodes with the usual requests do not fit on a laptop's cluster. */}}
{{- $_ := set .Values.resources "requests" (dict "cpu" "50m" "memory" "128Mi") }}
{{- end }}
{{- end }}

{{/* Sets the keys that a map lacks: (list map defaults). Unlike merge, it keeps false, 0 and "". */}}
{{- define "catbird.setMissing" -}}
{{- $values := first . }}
{{- range $key, $default := last . }}
{{- $value := index $values $key }}
{{- if kindIs "invalid" $value }}
{{- $_ := set $values $key $default }}
{{- else if and (kindIs "map" $value) (kindIs "map" $default) }}
{{- include "catbird.setMissing" (list $value $default) }}
{{- end }}
{{- end }}
{{- end }}
