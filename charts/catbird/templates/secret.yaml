{{- include "catbird.completeValues" . -}}
{{- $secrets := dict }}
{{- /* The Secrets that existing pods use stay until a later upgrade. */}}
{{- range include "catbird.checksumsInUse" $ | fromYamlArray }}
{{- $name := include "catbird.secretName" (list $ .) }}
{{- with (lookup "v1" "Secret" (include "catbird.namespace" $) $name).data }}{{ $_ := set $secrets $name . }}{{ end }}
{{- end }}
{{- /* New pods use the first of these. The next upgrade finds the generated values in the second. */}}
{{- with include "catbird.secretData" . | fromYaml }}
{{- $_ := set $secrets (include "catbird.secretName" (list $ (include "catbird.secretChecksum" $))) . }}
{{- $_ := set $secrets (include "catbird.fullname" $) . }}
{{- end }}
{{- range $name, $data := $secrets }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "catbird.metadata" (dict "root" $ "name" $name "component" "node") | nindent 2 }}
type: Opaque
data:
  {{- toYaml $data | nindent 2 }}
{{- end }}
