apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "quorate.name" . }}
  labels: {{- include "quorate.labels" . | nindent 4 }}
spec:
  # Any two nodes may hold the majority of some range.
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "quorate.nodes" . | nindent 6 }}
