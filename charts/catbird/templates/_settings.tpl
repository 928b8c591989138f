{{/* Ports of the container. */}}
{{- define "catbird.ports" -}}
- name: http
  containerPort: 8080
  protocol: TCP
- name: internal
  containerPort: 8081
  protocol: TCP
- name: gossip-tcp
  containerPort: 7946
  protocol: TCP
- name: gossip-udp
  containerPort: 7946
  protocol: UDP
{{- if .Values.domain }}
- name: public
  containerPort: 8082
  protocol: TCP
{{- end }}
{{- end }}

{{/* "true" if service.port leads to the public port, so that /metrics and /health stay inside the cluster. */}}
{{- define "catbird.serviceIsPublic" -}}
{{- if and .Values.domain (ne .Values.service.type "ClusterIP") }}true{{ end }}
{{- end }}

{{/* Settings of a set of nodes, except secrets: (dict "root" $ "config" …). */}}
{{- define "catbird.settings" -}}
{{- $v := .root.Values }}
{{- $own := dict
  "SERVER_HOST" $v.listenAddress
  "SERVER_PORT" "8080"
  "INTERNAL_PORT" "8081"
  "DRAIN_DELAY" (printf "%ds" (int $v.shutdown.drainDelaySeconds))
  "DRAIN_TIMEOUT" (printf "%ds" (int $v.shutdown.drainTimeoutSeconds))
}}
{{- if $v.redis.enabled }}
{{- $join := prepend $v.gossipJoin (printf "%s-nodes:7946" (include "catbird.fullname" .root)) }}
{{- $_ := set $own "GOSSIP_HOST" $v.listenAddress }}
{{- $_ := set $own "GOSSIP_PORT" "7946" }}
{{- $_ := set $own "GOSSIP_JOIN" (join "," $join) }}
{{- $_ := set $own "CLUSTER_LABEL" (default (include "catbird.fullname" .root) $v.clusterLabel) }}
{{- end }}
{{- if $v.domain }}
{{- $_ := set $own "SERVICE_DOMAIN" $v.domain }}
{{- $_ := set $own "BEHIND_PROXY_PORT" "8082" }}
{{- end }}
{{- if $v.database.embedded.enabled }}{{ $_ := set $own "DATA_DIR" "/data" }}{{ end }}
{{- with include "catbird.backupMount" .root }}
{{- $_ := set $own "BACKUP_DIR" . }}
{{- $_ := set $own "BACKUP_SHARE_FILES" "true" }}
{{- end }}
{{- if and (include "catbird.servesFiles" .root) (not $v.extraEnvFrom) (not (include "catbird.inExtraEnv" (list .root "UPLOAD_QUOTA_BYTES"))) }}
{{- $_ := set $own "UPLOAD_QUOTA_BYTES" (include "catbird.uploadQuota" $v.database.embedded.size) }}
{{- end }}
{{- if include "catbird.devTokens" .root }}{{ $_ := set $own "DEV_TOKENS" "true" }}{{ end }}
{{- range $name, $value := mergeOverwrite (dict) $v.config (.config | default dict) }}
{{- $_ := set $own $name (include "catbird.text" $value) }}
{{- end }}
{{- toYaml $own }}
{{- end }}

{{/* "true" if the nodes accept development tokens, which are signed with JWT_SECRET. */}}
{{- define "catbird.devTokens" -}}
{{- $trial := and .Values.trial.enabled (not .Values.domain) (not (include "catbird.isSet" (list . "SERVICE_DID"))) }}
{{- if or .Values.jwtSecret.value .Values.jwtSecret.existingSecret $trial }}true{{ end }}
{{- end }}

{{/* "true" if a setting is in config or extraEnv: (list $ "name"). */}}
{{- define "catbird.isSet" -}}
{{- if or (get (index . 0).Values.config (index . 1)) (include "catbird.inExtraEnv" .) }}true{{ end }}
{{- end }}

{{/* "true" if the node stores attachments on its volume, and serves them under /blobs. */}}
{{- define "catbird.servesFiles" -}}
{{- if and .Values.database.embedded.enabled (not (include "catbird.isSet" (list . "S3_BUCKET"))) }}true{{ end }}
{{- end }}

{{/* The quota of an account's files on a volume of this size: an eighth of it, and at most the server's default. */}}
{{- define "catbird.uploadQuota" -}}
{{- max 1 (int64 (minf (divf (include "catbird.bytes" .) 8) 5368709120)) }}
{{- end }}

{{/* The size of a volume in bytes. */}}
{{- define "catbird.bytes" -}}
{{- $unit := regexFind "[A-Za-z]*$" . }}
{{- $bytes := float64 (trimSuffix $unit .) }}
{{- range until (int (get (dict "K" 1 "M" 2 "G" 3 "T" 4 "P" 5 "E" 6) (upper (trunc 1 $unit)) | default 0)) }}
{{- $bytes = mulf $bytes (ternary 1024 1000 (hasSuffix "i" $unit)) }}
{{- end }}
{{- $bytes }}
{{- end }}

{{/* A value as text. Helm parses numbers as floating point, and toString writes large ones with an exponent. */}}
{{- define "catbird.text" -}}
{{- if and (kindIs "float64" .) (eq . (floor .)) }}{{ int64 . }}{{ else }}{{ toString . }}{{ end }}
{{- end }}

{{/*
Variables of the server's container: (dict "root" $ "config" … "actors" …). Variables in extraEnv
replace those of the chart, because server-side apply rejects duplicates.
*/}}
{{- define "catbird.env" -}}
{{- $own := include "catbird.ownEnv" . | fromYamlArray }}
{{- $settings := include "catbird.settings" . | fromYaml }}
{{- range $own }}{{ $settings = omit $settings .name }}{{ end }}
{{- range $name, $value := $settings }}
{{- /* Kubernetes would expand $(NAME), and turns $$ into $. */}}
{{- $own = append $own (dict "name" $name "value" (replace "$" "$$" $value)) }}
{{- end }}
{{- include "catbird.withExtraEnv" (dict "root" .root "own" $own) }}
{{- end }}

{{/* Adds extraEnv to a list of variables, and replaces duplicates: (dict "root" $ "own" list). */}}
{{- define "catbird.withExtraEnv" -}}
{{- $env := list }}
{{- range .own }}
{{- if not (include "catbird.inExtraEnv" (list $.root .name)) }}{{ $env = append $env . }}{{ end }}
{{- end }}
{{- concat $env .root.Values.extraEnv | toYaml }}
{{- end }}

{{/* "true" if extraEnv contains the variable: (list $ "name"). */}}
{{- define "catbird.inExtraEnv" -}}
{{- $name := index . 1 }}
{{- range (index . 0).Values.extraEnv }}{{ if eq .name $name }}true{{ end }}{{ end }}
{{- end }}

{{/* The variables besides the settings. They take precedence. */}}
{{- define "catbird.ownEnv" -}}
- name: ENABLE_ACTOR_SYSTEM
  value: {{ toString .actors.enabled | quote }}
- name: ACTOR_ROLLOUT_PERCENT
  value: {{ toString .actors.rolloutPercent | quote }}
{{- with .actors.rolloutPlan }}
- name: ACTOR_ROLLOUT_PLAN
  value: {{ quote . }}
{{- end }}
{{- with .root }}
- name: NODE_NAME
  valueFrom:
    fieldRef:
      fieldPath: metadata.name
{{- if .Values.redis.enabled }}
- name: GOSSIP_ADVERTISE
  valueFrom:
    fieldRef:
      fieldPath: status.podIP
{{- end }}
{{- if not .Values.database.embedded.enabled }}
{{- include "catbird.secretEnv" (dict "root" . "name" "DATABASE_URL" "from" .Values.database) }}
{{- end }}
{{- if .Values.redis.enabled }}
{{- include "catbird.secretEnv" (dict "root" . "name" "REDIS_URL" "from" .Values.redis) }}
{{- if .Values.gossipKey.enabled }}
{{- include "catbird.secretEnv" (dict "root" . "name" "GOSSIP_KEY" "from" .Values.gossipKey) }}
{{- end }}
{{- end }}
{{- include "catbird.secretEnv" (dict "root" . "name" "CLUSTER_SECRET" "from" .Values.clusterSecret) }}
{{- include "catbird.secretEnv" (dict "root" . "name" "JWT_SECRET" "from" .Values.jwtSecret) }}
{{- include "catbird.secretEnv" (dict "root" . "name" "S3_SECRET_ACCESS_KEY" "from" .Values.s3Secret) }}
{{- include "catbird.runtimeEnv" . }}
{{- end }}
{{- end }}

{{/* Variables of catbirdctl: the addresses of the nodes, and CLUSTER_SECRET, even if it is in extraEnv. */}}
{{- define "catbird.operatorEnv" -}}
{{- $nodes := list }}
{{- range until (int (include "catbird.replicas" .)) }}
{{- $nodes = append $nodes (printf "https://%s-%d.%s-nodes:8081" (include "catbird.fullname" $) . (include "catbird.fullname" $)) }}
{{- end }}
- name: CATBIRD_NODE
  value: {{ join "," $nodes | quote }}
{{- $secret := include "catbird.secretEnv" (dict "root" . "name" "CLUSTER_SECRET" "from" .Values.clusterSecret) }}
{{- range .Values.extraEnv }}
{{- if eq .name "CLUSTER_SECRET" }}{{ $secret = list . | toYaml | printf "\n%s" }}{{ end }}
{{- end }}
{{- $secret }}
{{- end }}

{{/* Settings of the Go runtime. */}}
{{- define "catbird.runtimeEnv" -}}
{{- $limits := dig "limits" dict .Values.resources }}
{{- $percent := int .Values.runtime.memoryLimitPercent }}
{{- if and (hasKey $limits "memory") (gt $percent 0) }}
- name: GOMEMLIMIT
  value: {{ printf "%dMiB" (div (mul (include "catbird.mebibytes" (list "resources.limits.memory" $limits.memory) | int64) $percent) 100) | quote }}
{{- end }}
{{- if gt (int .Values.runtime.maxProcs) 0 }}
- name: GOMAXPROCS
  value: {{ int .Values.runtime.maxProcs | quote }}
{{- else if hasKey $limits "cpu" }}
- name: GOMAXPROCS
  value: {{ divf (include "catbird.millicores" (list "resources.limits.cpu" $limits.cpu) | int64) 1000 | ceil | int | max 1 | quote }}
{{- end }}
{{- end }}

{{/* A quantity of memory in MiB, rounded down: (list "the value's name" quantity). */}}
{{- define "catbird.mebibytes" -}}
{{- $units := dict "" 1.0 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024.0 "Mi" 1048576.0 "Gi" 1073741824.0 "Ti" 1099511627776.0 }}
{{- $text := include "catbird.text" (index . 1) }}
{{- if not (regexMatch "^[0-9]+(\\.[0-9]+)?([kMGT]|[KMGT]i)?$" $text) }}
{{- fail (printf "%s: %q is invalid: use a value such as 1Gi, 512Mi or 1.5G" (index . 0) $text) }}
{{- end }}
{{- $unit := regexFind "[a-zA-Z]*$" $text }}
{{- divf (mulf (trimSuffix $unit $text | float64) (index $units $unit)) 1048576.0 | floor | int64 }}
{{- end }}

{{/* A quantity of CPU in thousandths of a core: (list "the value's name" quantity). */}}
{{- define "catbird.millicores" -}}
{{- $text := include "catbird.text" (index . 1) }}
{{- if not (regexMatch "^[0-9]+(\\.[0-9]+)?m?$" $text) }}
{{- fail (printf "%s: %q is invalid: use a value such as 2, 1.5 or 1500m" (index . 0) $text) }}
{{- end }}
{{- $cores := trimSuffix "m" $text | float64 }}
{{- ternary $cores (mulf $cores 1000) (hasSuffix "m" $text) | ceil | int64 }}
{{- end }}

{{/* A duration such as 1m30s in seconds. */}}
{{- define "catbird.seconds" -}}
{{- $units := dict "ms" 0.001 "s" 1.0 "m" 60.0 "h" 3600.0 "d" 86400.0 "w" 604800.0 "mo" 2592000.0 "y" 31536000.0 }}
{{- $sum := 0.0 }}
{{- range regexFindAll "[0-9.]+[a-z]+" (nospace .) -1 }}
{{- $sum = addf $sum (mulf (regexFind "[0-9.]+" . | float64) (get $units (regexFind "ms|mo|[a-z]" .))) }}
{{- end }}
{{- $sum }}
{{- end }}

{{/* Seconds that a graceful shutdown can take, preStop included. */}}
{{- define "catbird.shutdownSeconds" -}}
{{- $s := .Values.shutdown }}
{{- add (int $s.preStopSleepSeconds) (int $s.drainDelaySeconds) (int $s.drainTimeoutSeconds) (int $s.marginSeconds) }}
{{- end }}

{{/* terminationGracePeriodSeconds of the pods. */}}
{{- define "catbird.gracePeriod" -}}
{{- $own := int .Values.shutdown.terminationGracePeriodSeconds }}
{{- ternary (include "catbird.shutdownSeconds" .) (toString $own) (eq 0 $own) }}
{{- end }}
