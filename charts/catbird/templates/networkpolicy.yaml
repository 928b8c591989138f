{{- include "catbird.completeValues" . -}}
{{- with .Values.networkPolicy }}
{{- if .enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "catbird.metadata" (dict "root" $ "name" (include "catbird.fullname" $) "component" "node") | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "catbird.selectorLabels" $ | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    # Client API, health and metrics.
    - ports:
        - port: http
          protocol: TCP
        {{- if $.Values.domain }}
        - port: public
          protocol: TCP
        {{- end }}
      {{- with .clients }}
      from:
        - podSelector: # the chart's tests
            matchLabels:
              {{- include "catbird.instanceLabels" $ | nindent 14 }}
              app.kubernetes.io/component: test
        {{- toYaml . | nindent 8 }}
      {{- end }}
    # Other nodes and operators.
    - ports:
        - port: internal
          protocol: TCP
      from:
        - podSelector:
            matchLabels:
              {{- include "catbird.selectorLabels" $ | nindent 14 }}
        {{- range $component := list "check" "test" }}
        - podSelector:
            matchLabels:
              {{- include "catbird.instanceLabels" $ | nindent 14 }}
              app.kubernetes.io/component: {{ $component }}
        {{- end }}
        {{- with .internal }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    # Gossip.
    - ports:
        - port: gossip-tcp
          protocol: TCP
        - port: gossip-udp
          protocol: UDP
      from:
        - podSelector:
            matchLabels:
              {{- include "catbird.selectorLabels" $ | nindent 14 }}
        {{- with .gossip }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- end }}
{{- end }}
