{{- $name := include "quorate.name" . }}
{{- range $strategy := include "quorate.updateStrategies" . | fromYamlArray }}
{{- with $ }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "quorate.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-nodes
  # No node is ready before a majority runs. Rollouts still replace one pod at a time.
  podManagementPolicy: Parallel
  {{- with $strategy }}
  updateStrategy: {{ toJson . }}
  {{- end }}
  selector:
    matchLabels: {{- include "quorate.nodes" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "quorate.nodes" . | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      automountServiceAccountToken: false
      {{- with .Values.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      {{- include "quorate.pod" . | nindent 6 }}
      volumes:
        {{- include "quorate.secretVolume" . | nindent 8 }}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
      {{- with include "quorate.affinity" . }}
      affinity: {{ . }}
      {{- end }}
      # Transactions get ten seconds, and then leaderships are handed over.
      terminationGracePeriodSeconds: 60
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {{- include "quorate.nodes" . | nindent 14 }}
        {{- if .Values.zones.spread }}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {{- include "quorate.nodes" . | nindent 14 }}
        {{- end }}
      containers:
        - name: quorate
          {{- include "quorate.container" . | nindent 10 }}
          # The top of a volume belongs to root, and may hold lost+found.
          args: [start, /data/node]
          env:
            {{- include "quorate.clusterEnv" . | nindent 12 }}
            - name: POD
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: QUORATE_ADVERTISE
              value: $(POD).{{ include "quorate.domain" . }}
            {{- $given := .Values.env | default dict }}
            - name: QUORATE_SQL_ADDR
              value: {{ $given.QUORATE_SQL_ADDR | default "0.0.0.0:7432" | quote }}
            - name: QUORATE_HTTP_ADDR
              value: {{ $given.QUORATE_HTTP_ADDR | default "0.0.0.0:7480" | quote }}
            {{- $env := dict "QUORATE_SQL_NAME" (include "quorate.sqlNames" .) "QUORATE_MAX_MEMORY" (include "quorate.memory" .) }}
            {{- if .Values.zones.locality }}
            {{- $_ := set $env "QUORATE_LOCALITY" "zone=$(ZONE)" }}
            - name: ZONE
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } }
            {{- end }}
            {{- /* Server-side apply refuses a variable that is named twice. */}}
            {{- range $variable, $value := mergeOverwrite $env (omit $given "QUORATE_SQL_ADDR" "QUORATE_HTTP_ADDR") }}
            - name: {{ $variable }}
              value: {{ kindIs "string" $value | ternary $value (toJson $value) | quote }}
            {{- end }}
          ports:
            - { name: sql, containerPort: 7432 }
            - { name: nodes, containerPort: 7433, protocol: UDP }
            - { name: http, containerPort: 7480 }
          # A start replays the log, and may convert the directory. It gets an hour.
          startupProbe:
            httpGet: { path: /livez, port: http }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 1800
          livenessProbe:
            httpGet: { path: /livez, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # Rollouts and the disruption budget go by readiness, so it must wait for the node's replicas.
          readinessProbe:
            httpGet: { path: "/readyz?caught-up", port: http }
            periodSeconds: 2
            timeoutSeconds: 3
            failureThreshold: 3
          lifecycle:
            # A Service tries no second pod, so the node accepts clients until every machine has dropped its address.
            preStop: { exec: { command: [sleep, "5"] } }
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secret, mountPath: /etc/quorate, readOnly: true }
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ quote .Values.storage.size }} }
{{- end }}
{{- end }}
