apiVersion: v1
kind: Service
metadata:
  name: {{ include "estafette.name" . }}-nodes
  labels:
    {{- include "estafette.labels" . | nindent 4 }}
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  # A node becomes ready only after it has reached the others by these names.
  publishNotReadyAddresses: true
  selector: {{- include "estafette.selector" . | nindent 4 }}
  ports:
    - { name: mesh, port: 7400 }
    - { name: http, port: {{ include "estafette.privatePort" . }}, targetPort: http }
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "estafette.name" . }}
  labels: {{- merge (include "estafette.labels" . | fromYaml) (.Values.service.labels | default dict) | toYaml | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  {{- if ne .Values.service.type "ClusterIP" }}
  externalTrafficPolicy: {{ .Values.service.externalTrafficPolicy }}
  {{- end }}
  {{- $fields := list "externalIPs" "ipFamilies" "ipFamilyPolicy" }}
  {{- if eq .Values.service.type "LoadBalancer" }}
  {{- $fields = concat $fields (list "loadBalancerIP" "loadBalancerClass" "loadBalancerSourceRanges") }}
  {{- end }}
  {{- include "estafette.fields" (dict "from" .Values.service "names" $fields) | nindent 2 }}
  selector: {{- include "estafette.selector" . | nindent 4 }}
  ports:
    {{- range $name, $port := .Values.service.ports }}
    {{- if $port }}
    {{- $port = int $port | toString }}
    {{- if eq $port (include "estafette.privatePort" $) }}
    {{- fail (printf "service.ports.%s would publish the API and the metrics without TLS. Choose another port, or change privateHttpPort." $name) }}
    {{- end }}
    - name: {{ $name }}
      port: {{ $port }}
      {{- if or (eq $name "http") (eq $port (include "estafette.publicPort" $)) }}
      # The name excludes pods of version 0.1.0 during an upgrade, whose port 80 is the private one.
      targetPort: http-public
      {{- end }}
      {{- with and (ne $.Values.service.type "ClusterIP") (get ($.Values.service.nodePorts | default dict) $name) }}
      nodePort: {{ . }}
      {{- end }}
    {{- end }}
    {{- end }}
