{{- include "catbird.completeValues" . -}}
{{- with .Values.httpRoute }}
{{- if .enabled }}
{{- $paths := empty $.Values.domain | ternary .paths (list "/") }}
{{- $port := empty $.Values.domain | ternary $.Values.service.port 8082 }}
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  {{- include "catbird.metadata" (dict "root" $ "name" (include "catbird.fullname" $) "component" "clients" "annotations" .annotations) | nindent 2 }}
spec:
  parentRefs:
    {{- toYaml .parentRefs | nindent 4 }}
  {{- with .hostnames }}
  hostnames:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  rules:
    - matches:
        {{- range $paths }}
        - path:
            type: PathPrefix
            value: {{ . }}
        {{- end }}
      {{- with .requestTimeout }}
      timeouts:
        request: {{ . }}
      {{- end }}
      backendRefs:
        - name: {{ include "catbird.fullname" $ }}
          port: {{ $port }}
    {{- if and (include "catbird.servesFiles" $) (not (has "/blobs" $paths)) }}
    - matches:
        - path:
            type: PathPrefix
            value: /blobs
      timeouts:
        request: 0s # The node limits the time of a transfer.
      backendRefs:
        - name: {{ include "catbird.fullname" $ }}
          port: {{ $port }}
    {{- end }}
{{- end }}
{{- end }}
