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
    - { name: http, port: 80 }
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "estafette.name" . }}
  labels: {{- include "estafette.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  {{- if ne .Values.service.type "ClusterIP" }}
  externalTrafficPolicy: {{ .Values.service.externalTrafficPolicy }}
  {{- end }}
  selector: {{- include "estafette.selector" . | nindent 4 }}
  ports:
    {{- range $name, $port := .Values.service.ports }}
    {{- if $port }}
    - { name: {{ $name }}, port: {{ $port }} }
    {{- end }}
    {{- end }}
