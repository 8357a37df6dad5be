apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "estafette.name" . }}
  labels: {{- include "estafette.labels" . | nindent 4 }}
data:
  # This is not in the pod template, so that adding a node restarts no other.
  replicas: {{ .Values.replicas | quote }}
  {{- if (.Values.restore).enabled }}
  # The options of `estafette backup restore`, one on each line.
  restore: |
    --all
    {{- range .Values.restore.options }}
    {{ . }}
    {{- end }}
  {{- end }}
  estafette.toml: |
    {{- include "estafette.settings" . | trim | nindent 4 }}
  {{- (.Files.Glob "scripts/*").AsConfig | nindent 2 }}
