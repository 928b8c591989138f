{{- define "catbird.name" -}}
{{- default .Chart.Name .Values.nameOverride | trunc 40 | trimSuffix "-" }}
{{- end }}

{{/* Names have at most 40 characters. This leaves room for suffixes: -canary, a pod's ordinal, and the revision in a label. */}}
{{- define "catbird.fullname" -}}
{{- if .Values.fullnameOverride }}
{{- .Values.fullnameOverride | trunc 40 | trimSuffix "-" }}
{{- else if contains (include "catbird.name" .) .Release.Name }}
{{- .Release.Name | trunc 40 | trimSuffix "-" }}
{{- else }}
{{- printf "%s-%s" .Release.Name (include "catbird.name" .) | trunc 40 | trimSuffix "-" }}
{{- end }}
{{- end }}

{{- define "catbird.namespace" -}}
{{- default .Release.Namespace .Values.namespaceOverride }}
{{- end }}

{{/* Labels in selectors, which cannot be changed later: never add any. */}}
{{- define "catbird.instanceLabels" -}}
app.kubernetes.io/name: {{ include "catbird.name" . }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{/* Selects the pods of nodes. */}}
{{- define "catbird.selectorLabels" -}}
{{ include "catbird.instanceLabels" . }}
app.kubernetes.io/component: node
{{- end }}

{{/* Labels of an object: (dict "root" $ "component" "…" "extra" .Values.…). */}}
{{- define "catbird.labels" -}}
{{- $own := include "catbird.instanceLabels" .root | fromYaml }}
{{- $_ := set $own "helm.sh/chart" (printf "%s-%s" .root.Chart.Name .root.Chart.Version | replace "+" "_" | trunc 63 | trimSuffix "-") }}
{{- $_ := set $own "app.kubernetes.io/version" (include "catbird.version" .root) }}
{{- $_ := set $own "app.kubernetes.io/managed-by" .root.Release.Service }}
{{- $_ := set $own "app.kubernetes.io/part-of" "catbird" }}
{{- with .component }}{{ $_ := set $own "app.kubernetes.io/component" . }}{{ end }}
{{- toYaml (mergeOverwrite (dict) .root.Values.commonLabels (.extra | default dict) $own) }}
{{- end }}

{{/* Labels of a pod: (dict "root" $ "component" "…" "extra" …). They must not contain the chart's version, or each new version would restart the pods. */}}
{{- define "catbird.podLabels" -}}
{{- $own := include "catbird.instanceLabels" .root | fromYaml }}
{{- $_ := set $own "app.kubernetes.io/part-of" "catbird" }}
{{- $_ := set $own "app.kubernetes.io/component" .component }}
{{- toYaml (mergeOverwrite (dict) .root.Values.commonLabels (.extra | default dict) $own) }}
{{- end }}

{{/* The image's tag as a valid label. */}}
{{- define "catbird.version" -}}
{{- default .Chart.AppVersion .Values.image.tag | replace "+" "_" | trunc 63 | trimAll "-_." }}
{{- end }}

{{/* The metadata of an object: (dict "root" $ "name" "…" "component" "…" "labels" … "annotations" …). */}}
{{- define "catbird.metadata" -}}
name: {{ .name }}
namespace: {{ include "catbird.namespace" .root }}
labels:
  {{- include "catbird.labels" (dict "root" .root "component" .component "extra" .labels) | nindent 2 }}
{{- with mergeOverwrite (dict) .root.Values.commonAnnotations (.annotations | default dict) }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* The image: (dict "root" $ "tag" "…" "digest" "…"), whose tag or digest replaces those of .Values.image. */}}
{{- define "catbird.image" -}}
{{- $image := .root.Values.image }}
{{- $digest := .digest | default (ternary "" $image.digest (not (empty .tag))) }}
{{- $tag := .tag | default $image.tag | default .root.Chart.AppVersion }}
{{- with .root.Values.global.imageRegistry | default $image.registry }}{{ trimSuffix "/" . }}/{{ end }}{{ $image.repository }}
{{- if $digest }}@{{ $digest }}{{ else }}:{{ $tag }}{{ end }}
{{- end }}

{{- define "catbird.serviceAccountName" -}}
{{- if .Values.serviceAccount.create }}
{{- default (include "catbird.fullname" .) .Values.serviceAccount.name }}
{{- else }}
{{- default "default" .Values.serviceAccount.name }}
{{- end }}
{{- end }}

{{/* Minimum number of nodes, without the canary. */}}
{{- define "catbird.replicas" -}}
{{- ternary .Values.autoscaling.minReplicas .Values.replicas .Values.autoscaling.enabled | int }}
{{- end }}

{{/*
The replicas field of the StatefulSet. The autoscaler sets it if it is enabled. Before the
autoscaler has done so, the current number is kept: without the field, the API server would set it to 1.
*/}}
{{- define "catbird.setReplicas" -}}
{{- if not .Values.autoscaling.enabled }}
replicas: {{ .Values.replicas }}
{{- else }}
{{- $set := lookup "apps/v1" "StatefulSet" (include "catbird.namespace" .) (include "catbird.fullname" .) | default dict }}
{{- $scaled := false }}
{{- range dig "metadata" "managedFields" list $set }}
{{- if and (eq (get . "subresource" | toString) "scale") (hasKey (dig "fieldsV1" "f:spec" dict .) "f:replicas") }}{{ $scaled = true }}{{ end }}
{{- end }}
{{- if and $set (not $scaled) }}
replicas: {{ $set.spec.replicas }}
{{- end }}
{{- end }}
{{- end }}

{{/* "true" if there can be more than one node. */}}
{{- define "catbird.multiNode" -}}
{{- if or (gt (int (include "catbird.replicas" .)) 1) .Values.canary.enabled (and .Values.autoscaling.enabled (gt (int .Values.autoscaling.maxReplicas) 1)) }}true{{ end }}
{{- end }}

{{/* Fields that the pods of nodes, jobs and tests have in common. */}}
{{- define "catbird.commonPodSpec" -}}
serviceAccountName: {{ .serviceAccount }}
automountServiceAccountToken: false
enableServiceLinks: false
{{- with .root.Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ . }}
  {{- end }}
{{- end }}
securityContext:
  {{- toYaml .root.Values.podSecurityContext | nindent 2 }}
{{- range $key := list "nodeSelector" "tolerations" "dnsConfig" "hostAliases" }}
{{- with index $.root.Values $key }}
{{ $key }}:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
{{- range $key := list "priorityClassName" "runtimeClassName" "schedulerName" "dnsPolicy" }}
{{- with index $.root.Values $key }}
{{ $key }}: {{ . }}
{{- end }}
{{- end }}
{{- end }}
