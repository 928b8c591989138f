{{- include "catbird.completeValues" . -}}
{{- if .Values.serviceAccount.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "catbird.metadata" (dict "root" $ "name" (include "catbird.serviceAccountName" .) "component" "node" "annotations" .Values.serviceAccount.annotations) | nindent 2 }}
automountServiceAccountToken: false
{{- end }}
