{{/* Short enough for the suffixes of the Job and of the StatefulSet's revisions. */}}
{{- define "quorate.name" -}}
{{- $name := contains "quorate" .Release.Name | ternary .Release.Name (printf "%s-quorate" .Release.Name) -}}
{{- if not (regexMatch "^[a-z][a-z0-9-]*$" $name) -}}
{{- fail "the name of the release becomes that of a Service, so it must begin with a letter and have no dot" -}}
{{- end -}}
{{- $name | trunc 48 | trimSuffix "-" -}}
{{- end }}

{{- define "quorate.secret" -}}
{{- .Values.existingSecret | default (include "quorate.name" .) | quote -}}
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

{{/* Selects the nodes, and not the pods of the Jobs. */}}
{{- define "quorate.nodes" -}}
{{ include "quorate.release" . }}
app.kubernetes.io/component: node
{{- end }}

{{/* The budget is no hard limit, and the kernel kills at the container's. So a fifth stays in reserve. */}}
{{- define "quorate.memory" -}}
{{- $limit := toJson .Values.resources.limits.memory | trimAll "\"" -}}
{{- $units := dict "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 -}}
{{- $unit := regexFind "[A-Za-z]*$" $limit -}}
{{- if not (and (regexMatch "^[0-9]+([.][0-9]+)?[A-Za-z]*$" $limit) (hasKey $units $unit)) -}}
{{- fail (printf "resources.limits.memory is %s, and no amount such as 4Gi, 1.5G or 512Mi" $limit) -}}
{{- end -}}
{{- $mebibytes := div (mulf (trimSuffix $unit $limit) (get $units $unit) | int64) 1048576 -}}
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

{{- define "quorate.secretVolume" -}}
- name: secret
  secret:
    secretName: {{ include "quorate.secret" . }}
    defaultMode: 0440
    items: [{ key: cluster-secret, path: cluster-secret }]
{{- end }}

{{/*
The affinity of the values. In production no two nodes may share a machine: spreading alone lets a drain put them together, where
they stay and may be the majority of every range.
*/}}
{{- define "quorate.affinity" -}}
{{- $affinity := .Values.affinity | default dict | deepCopy -}}
{{- if .Values.production -}}
{{- $required := "requiredDuringSchedulingIgnoredDuringExecution" -}}
{{- $selector := dict "matchLabels" (include "quorate.nodes" . | fromYaml) -}}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector -}}
{{- $apart := $affinity.podAntiAffinity | default dict -}}
{{- $_ := set $apart $required (append (get $apart $required | default list) $term) -}}
{{- $_ := set $affinity "podAntiAffinity" $apart -}}
{{- end -}}
{{- with $affinity }}{{ toJson . }}{{ end -}}
{{- end }}

{{/*
The StatefulSet is applied once with each of these strategies. In production the Job of rollout.yaml replaces the pods.

Kubernetes refuses OnDelete beside the `rollingUpdate` that it has filled in by default, and server-side apply removes only fields
that it owns. So the upgrade that turns `production` on first claims that field, with a partition that replaces no pod.
*/}}
{{- define "quorate.updateStrategies" -}}
{{- if .Values.production }}
{{- $present := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "quorate.name" .) }}
{{- $isServerSide := dig "metadata" "managedFields" list $present | toJson | contains "\"operation\":\"Apply\"" }}
{{- if and $isServerSide (dig "spec" "updateStrategy" "rollingUpdate" dict $present) }}
- { type: RollingUpdate, rollingUpdate: { partition: 100000 } }
{{- end }}
- { type: OnDelete{{ if not $isServerSide }}, rollingUpdate: null{{ end }} }
{{- else }}
- {}
{{- end }}
{{- end }}

{{/* The fields that the nodes and the Jobs have in common. */}}
{{- define "quorate.pod" -}}
# The variables of a Service named quorate would begin like those of the flags.
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 7432
  runAsGroup: 7432
  fsGroup: 7432
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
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
