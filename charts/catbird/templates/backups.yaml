{{- include "catbird.completeValues" . -}}
{{- if include "catbird.backupMount" . }}
{{- /* This claim is not among the StatefulSet's volumeClaimTemplates, because an upgrade cannot change those. */}}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  {{- include "catbird.metadata" (dict "root" $ "name" (printf "%s-nightly" (include "catbird.fullname" .)) "component" "node" "annotations" (dict "helm.sh/resource-policy" "keep")) | nindent 2 }}
spec:
  accessModes: [ReadWriteOnce]
  {{- with .Values.database.embedded.storageClass }}
  storageClassName: {{ . }}
  {{- end }}
  resources:
    requests:
      storage: {{ include "catbird.backupSize" . }}
{{- end }}
