{{- if not .Values.existingSecret }}
{{- $name := include "quorate.name" . }}
{{- $present := (lookup "v1" "Secret" .Release.Namespace $name).data | default dict }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "quorate.labels" . | nindent 4 }}
  annotations:
    # The volumes outlive the release, and so must the password to their data.
    helm.sh/resource-policy: keep
data:
  cluster-secret: {{ get $present "cluster-secret" | default (randAlphaNum 48 | b64enc) | quote }}
  root-password: {{ get $present "root-password" | default (randAlphaNum 24 | b64enc) | quote }}
{{- end }}
