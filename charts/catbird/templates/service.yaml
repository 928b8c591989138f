{{- include "catbird.completeValues" . -}}
{{- $v := .Values.service }}
# The client API, on ready nodes.
apiVersion: v1
kind: Service
metadata:
  {{- include "catbird.metadata" (dict "root" $ "name" (include "catbird.fullname" .) "component" "clients" "labels" $v.labels "annotations" $v.annotations) | nindent 2 }}
spec:
  type: {{ $v.type }}
  {{- with $v.trafficDistribution }}
  trafficDistribution: {{ . }}
  {{- end }}
  {{- with $v.externalTrafficPolicy }}
  externalTrafficPolicy: {{ . }}
  {{- end }}
  {{- with $v.ipFamilyPolicy }}
  ipFamilyPolicy: {{ . }}
  {{- end }}
  selector:
    {{- include "catbird.selectorLabels" . | nindent 4 }}
  ports:
    - name: http
      port: {{ $v.port }}
      targetPort: {{ if include "catbird.serviceIsPublic" . }}public{{ else }}http{{ end }}
      protocol: TCP
      appProtocol: http
      {{- if gt (int $v.nodePort) 0 }}
      nodePort: {{ $v.nodePort }}
      {{- end }}
    {{- if .Values.domain }}
    - name: public
      port: 8082
      targetPort: public
      protocol: TCP
      appProtocol: http
    {{- end }}
---
# A name for each node, for gossip, operators and Prometheus. It includes nodes that are not
# ready, because nodes must find each other before they are.
apiVersion: v1
kind: Service
metadata:
  {{- include "catbird.metadata" (dict "root" $ "name" (printf "%s-nodes" (include "catbird.fullname" .)) "component" "nodes") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  {{- with $v.ipFamilyPolicy }}
  ipFamilyPolicy: {{ . }}
  {{- end }}
  selector:
    {{- include "catbird.selectorLabels" . | nindent 4 }}
  ports:
    - name: http
      port: 8080
      targetPort: http
      protocol: TCP
      appProtocol: http
    - name: internal
      port: 8081
      targetPort: internal
      protocol: TCP
      appProtocol: tcp
    - name: gossip-tcp
      port: 7946
      targetPort: gossip-tcp
      protocol: TCP
      appProtocol: tcp
    - name: gossip-udp
      port: 7946
      targetPort: gossip-udp
      protocol: UDP
