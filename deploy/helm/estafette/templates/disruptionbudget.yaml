apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "estafette.name" . }}
  labels: {{- include "estafette.labels" . | nindent 4 }}
spec:
  # A shard has three replicas, however many nodes there are.
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "estafette.selector" . | nindent 6 }}
