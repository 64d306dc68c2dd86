{{- /*
The Job is no hook: `helm install --wait` runs hooks once the pods are ready, and those wait for the Job.
An upgrade has it too while no pod is ready, since it may be mending an install that never formed a cluster.
*/}}
{{- $name := include "quorate.name" . }}
{{- $ready := lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "status" "readyReplicas" 0 }}
{{- if and .Values.init (not $ready) }}
apiVersion: batch/v1
kind: Job
metadata:
  # A Job cannot be changed, so each revision has its own.
  name: {{ $name }}-init-{{ .Release.Revision }}
  labels: {{- include "quorate.labels" . | nindent 4 }}
spec:
  template:
    metadata:
      labels:
        {{- include "quorate.release" . | nindent 8 }}
        app.kubernetes.io/component: init
    spec:
      automountServiceAccountToken: false
      {{- include "quorate.pod" . | nindent 6 }}
      volumes: {{- include "quorate.secretVolume" . | nindent 8 }}
      restartPolicy: OnFailure
      containers:
        - name: init
          {{- include "quorate.container" . | nindent 10 }}
          args: [cluster, init, --wait, 1h]
          env:
            {{- include "quorate.clusterEnv" . | nindent 12 }}
            - name: QUORATE_ROOT_PASSWORD
              valueFrom: { secretKeyRef: { name: {{ include "quorate.secret" . }}, key: root-password } }
          resources:
            requests: { cpu: 50m }
            limits: { memory: 128Mi }
          volumeMounts:
            - { name: secret, mountPath: /etc/quorate, readOnly: true }
{{- end }}
