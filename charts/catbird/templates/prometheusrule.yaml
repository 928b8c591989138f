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
  {{- $disabled := .Values.prometheusRule.disabledAlerts }}
  {{- $unknown := $disabled }}
  {{- $groups := list }}
  {{- range $group := (fromYaml $rules).groups }}
  {{- $kept := list }}
  {{- range $group.rules }}
  {{- if and .alert (has .alert $disabled) }}{{ $unknown = without $unknown .alert }}{{ else }}{{ $kept = append $kept . }}{{ end }}
  {{- end }}
  {{- if $kept }}{{ $groups = append $groups (set $group "rules" $kept) }}{{ end }}
  {{- end }}
  {{- with $unknown }}
  {{- fail (printf "prometheusRule.disabledAlerts: files/rules.yaml has no alert called %s" (join " or " .)) }}
  {{- end }}
  groups:
    {{- toYaml $groups | nindent 4 }}
{{- end }}
