{{- /*
Kubernetes' own rollout ignores the disruption budget, and stops a second pod while one is down. So this Job replaces the pods.
It is no hook, since hooks run once the pods are ready. An install has it too, because `helm rollback` may return to that revision.
*/}}
{{- if .Values.production }}
{{- $name := include "quorate.name" . }}
{{- $pods := list }}
{{- range until (int .Values.replicas) }}{{ $pods = append $pods (printf "%s-%d" $name .) }}{{ end }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}-rollout
  labels: {{- include "quorate.labels" . | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-rollout
  labels: {{- include "quorate.labels" . | nindent 4 }}
rules:
  - { apiGroups: [apps], resources: [statefulsets], resourceNames: [{{ quote $name }}], verbs: [get] }
  - { apiGroups: [""], resources: [pods], resourceNames: {{ toJson $pods }}, verbs: [get, delete] }
  - { apiGroups: [""], resources: [pods/eviction], resourceNames: {{ toJson $pods }}, verbs: [create] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-rollout
  labels: {{- include "quorate.labels" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-rollout }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}-rollout, namespace: {{ quote .Release.Namespace }} }
---
apiVersion: batch/v1
kind: Job
metadata:
  # A Job cannot be changed, so each change has its own. Under `helm template` the revision is always 1.
  name: {{ $name }}-rollout-{{ list .Release.Revision .Chart.Version .Chart.AppVersion .Values | toJson | sha256sum | trunc 6 }}
  labels: {{- include "quorate.labels" . | nindent 4 }}
spec:
  # A rollout may wait for days, and each drain of the Job's machine counts as a failure.
  backoffLimit: 1000
  template:
    metadata:
      labels:
        {{- include "quorate.release" . | nindent 8 }}
        app.kubernetes.io/component: rollout
    spec:
      serviceAccountName: {{ $name }}-rollout
      {{- include "quorate.pod" . | nindent 6 }}
      restartPolicy: OnFailure
      containers:
        - name: rollout
          {{- $container := include "quorate.container" . | fromYaml }}
          {{- with .Values.rolloutImage }}{{ $_ := set $container "image" . }}{{ end }}
          {{- toYaml $container | nindent 10 }}
          command:
            - bash
            - -c
            - |
              {{- .Files.Get "files/rollout.sh" | nindent 14 }}
          env:
            - { name: STATEFUL_SET, value: {{ quote $name }} }
            - { name: NAMESPACE, value: {{ quote .Release.Namespace }} }
            - { name: REPLICAS, value: {{ len $pods | quote }} }
          resources:
            requests: { cpu: 50m }
            limits: { memory: 64Mi }
{{- end }}
