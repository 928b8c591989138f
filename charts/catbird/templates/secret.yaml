{{- include "catbird.completeValues" . -}}
{{- with include "catbird.secretData" . | fromYaml }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "catbird.metadata" (dict "root" $ "name" (include "catbird.fullname" $) "component" "node") | nindent 2 }}
type: Opaque
data:
  {{- toYaml . | nindent 2 }}
{{- end }}
