apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "estafette.name" . }}
  labels: {{- include "estafette.labels" . | nindent 4 }}
data:
  # This is not in the pod template, so that adding a node restarts no other.
  replicas: {{ .Values.replicas | quote }}
  estafette.toml: |
    {{- include "estafette.settings" . | trim | nindent 4 }}
  {{- (.Files.Glob "scripts/*").AsConfig | nindent 2 }}
