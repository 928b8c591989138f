{{- include "catbird.completeValues" . -}}
{{- if .Values.tests.enabled }}
# Requests the status of all nodes through the internal port.
apiVersion: v1
kind: Pod
metadata:
  {{- include "catbird.testMetadata" (dict "root" $ "name" "nodes") | nindent 2 }}
spec:
  restartPolicy: Never
  {{- include "catbird.commonPodSpec" (dict "root" $ "serviceAccount" (include "catbird.serviceAccountName" .)) | nindent 2 }}
  containers:
    - name: nodes
      image: {{ include "catbird.image" (dict "root" $) }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      command: [catbirdctl]
      args: ["--timeout=30s", nodes]
      env:
        {{- include "catbird.operatorEnv" . | nindent 8 }}
      {{- include "catbird.testContainer" . | nindent 6 }}
{{- end }}
