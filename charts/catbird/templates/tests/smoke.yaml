{{- include "catbird.completeValues" . -}}
{{- if .Values.tests.enabled }}
{{- $t := .Values.tests }}
{{- $file := "" }}
{{- if $t.keysSecret }}{{ $file = "keys" }}{{ else if $t.tokensSecret }}{{ $file = "token" }}{{ end }}
{{- $signs := and (not $file) (include "catbird.secretEnv" (dict "root" $ "name" "JWT_SECRET" "from" .Values.jwtSecret) | trim) }}
# Tests the client API through its Service: every endpoint, if there are keys, tokens or a
# JWT_SECRET, and otherwise health and anonymous requests.
apiVersion: v1
kind: Pod
metadata:
  {{- include "catbird.testMetadata" (dict "root" $ "name" "smoke") | nindent 2 }}
spec:
  restartPolicy: Never
  {{- include "catbird.commonPodSpec" (dict "root" $ "serviceAccount" (include "catbird.serviceAccountName" .)) | nindent 2 }}
  containers:
    - name: smoke
      image: {{ include "catbird.image" (dict "root" $) }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      command: [catbirdctl]
      args:
        - smoke
        - --url=http://{{ include "catbird.fullname" . }}:{{ .Values.service.port }}
        {{- if include "catbird.serviceIsPublic" . }}
        - --without-health
        {{- end }}
        {{- if $file }}
        - --{{ $file }}=/accounts/file
        {{- else if not $signs }}
        - --anonymous
        {{- end }}
      {{- $env := list }}
      {{- with $signs }}{{ $env = fromYamlArray . }}{{ end }}
      {{- with get .Values.config "SERVICE_DID" | default (and .Values.domain (print "did:web:" .Values.domain)) }}{{ $env = append $env (dict "name" "SERVICE_DID" "value" .) }}{{ end }}
      {{- with $env }}
      env:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- include "catbird.testContainer" . | nindent 6 }}
      {{- if $file }}
      volumeMounts:
        - name: accounts
          mountPath: /accounts
          readOnly: true
      {{- end }}
  {{- if $file }}
  volumes:
    - name: accounts
      secret:
        secretName: {{ $t.keysSecret | default $t.tokensSecret }}
        items:
          - key: {{ ternary $t.keysSecretKey $t.tokensSecretKey (ne $t.keysSecret "") }}
            path: file
  {{- end }}
{{- end }}
