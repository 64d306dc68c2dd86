# For clients: the nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "quorate.name" . }}
  labels: {{- include "quorate.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "quorate.nodes" . | nindent 4 }}
  ports:
    - { name: sql, port: 7432, targetPort: sql }
---
# Gives each node its name. Nodes must find each other before any of them can be ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "quorate.name" . }}-nodes
  labels: {{- include "quorate.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "quorate.nodes" . | nindent 4 }}
  ports:
    - { name: nodes, port: 7433, targetPort: nodes, protocol: UDP }
    - { name: http, port: 7480, targetPort: http }
