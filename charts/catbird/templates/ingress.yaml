{{- include "catbird.completeValues" . -}}
{{- with .Values.ingress }}
{{- if .enabled }}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  {{- include "catbird.metadata" (dict "root" $ "name" (include "catbird.fullname" $) "component" "clients" "annotations" .annotations) | nindent 2 }}
spec:
  {{- with .className }}
  ingressClassName: {{ . }}
  {{- end }}
  {{- with .tls }}
  tls:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  rules:
    {{- $paths := .paths }}
    {{- if include "catbird.servesFiles" $ }}{{ $paths = append $paths "/blobs" | uniq }}{{ end }}
    {{- if $.Values.domain }}{{ $paths = list "/" }}{{ end }}
    {{- range .hosts }}
    - {{ with . }}host: {{ . | quote }}
      {{ end }}http:
        paths:
          {{- range $paths }}
          - path: {{ . }}
            {{- /* Some versions of ingress-nginx reject a dot in a path of type Prefix. */}}
            pathType: {{ contains "." . | ternary "ImplementationSpecific" "Prefix" }}
            backend:
              service:
                name: {{ include "catbird.fullname" $ }}
                port:
                  name: {{ empty $.Values.domain | ternary "http" "public" }}
          {{- end }}
    {{- end }}
{{- end }}
{{- end }}
