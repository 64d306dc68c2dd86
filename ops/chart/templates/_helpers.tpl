{{/* Short enough for the suffixes of the Job and of the StatefulSet's revisions. */}}
{{- define "quorate.name" -}}
{{- $name := contains "quorate" .Release.Name | ternary .Release.Name (printf "%s-quorate" .Release.Name) -}}
{{- $name | trunc 48 | trimSuffix "-" -}}
{{- end }}

{{- define "quorate.secret" -}}
{{- .Values.existingSecret | default (include "quorate.name" .) -}}
{{- end }}

{{/* The domain in which each pod has its name. */}}
{{- define "quorate.domain" -}}
{{ include "quorate.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The names of the Service, and those of the values. No certificate for clients may bear a name in the top-level domain quorate. */}}
{{- define "quorate.sqlNames" -}}
{{- $names := list -}}
{{- $labels := list -}}
{{- range list (include "quorate.name" .) .Release.Namespace "svc" .Values.clusterDomain -}}
{{- $labels = append $labels . -}}
{{- if ne . "quorate" }}{{ $names = append $names (join "." $labels) }}{{ end -}}
{{- end -}}
{{ concat $names (.Values.sqlNames | default list) | join "," }}
{{- end }}

{{- define "quorate.release" -}}
app.kubernetes.io/name: quorate
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "quorate.labels" -}}
{{ include "quorate.release" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* Selects the nodes, and not the pod of the Job. */}}
{{- define "quorate.nodes" -}}
{{ include "quorate.release" . }}
app.kubernetes.io/component: node
{{- end }}

{{/* The budget is no hard limit, and the kernel kills at the container's. So a fifth stays in reserve. */}}
{{- define "quorate.memory" -}}
{{- $limit := .Values.resources.limits.memory -}}
{{- $mebibytes := mul (regexFind "[0-9]+" $limit | atoi) (hasSuffix "Gi" $limit | ternary 1024 1) -}}
{{- if lt $mebibytes 160 }}{{ fail "resources.limits.memory must be at least 160Mi" }}{{ end -}}
{{ div (mul $mebibytes 4) 5 }}MiB
{{- end }}

{{/* The list names the first three pods whatever their number, so that a further one restarts none. */}}
{{- define "quorate.clusterEnv" -}}
{{- $members := list -}}
{{- range until 3 -}}
{{- $members = append $members (printf "%s-%d.%s" (include "quorate.name" $) . (include "quorate.domain" $)) -}}
{{- end -}}
- name: QUORATE_MEMBERS
  value: {{ join "," $members }}
- name: QUORATE_CLUSTER_SECRET
  value: /etc/quorate/cluster-secret
{{- end }}

{{/* The fields that the nodes and the Job have in common. */}}
{{- define "quorate.pod" -}}
automountServiceAccountToken: false
# The variables of a Service named quorate would begin like those of the flags.
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 7432
  runAsGroup: 7432
  fsGroup: 7432
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
volumes:
  - name: secret
    secret:
      secretName: {{ include "quorate.secret" . }}
      defaultMode: 0440
      items: [{ key: cluster-secret, path: cluster-secret }]
{{- with .Values.image.pullSecrets }}
imagePullSecrets: {{ toJson . }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- end }}

{{- define "quorate.container" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}
