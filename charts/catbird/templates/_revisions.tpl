{{/*
A pod that updateStrategy.partition holds back is recreated from its old template, so nothing that
this template refers to may change or disappear. Settings are therefore part of the template, and
secrets are in a Secret that is named after its contents.
*/}}

{{/* The name of the Secret whose contents have this checksum: (list $ "checksum"). */}}
{{- define "catbird.secretName" -}}
{{ include "catbird.fullname" (first .) }}-{{ last . | trunc 10 }}
{{- end }}

{{- define "catbird.secretChecksum" -}}
{{ include "catbird.secretData" . | fromYaml | toYaml | sha256sum }}
{{- end }}

{{/* The checksums of the Secrets that the existing pods of nodes use. */}}
{{- define "catbird.checksumsInUse" -}}
{{- $labels := include "catbird.selectorLabels" . | fromYaml }}
{{- $values := list }}
{{- range $pod := (lookup "v1" "Pod" (include "catbird.namespace" .) "").items }}
{{- $own := true }}
{{- range $name, $value := $labels }}
{{- $own = and $own (eq (dig "metadata" "labels" $name "" $pod) (toString $value)) }}
{{- end }}
{{- if $own }}{{ $values = append $values (dig "metadata" "annotations" "checksum/secret" "" $pod) }}{{ end }}
{{- end }}
{{- compact $values | uniq | toYaml }}
{{- end }}
