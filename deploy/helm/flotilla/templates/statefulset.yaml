{{- include "flotilla.validate" . }}
{{- $name := include "flotilla.name" . }}
{{- $selector := include "flotilla.selector" . }}
{{- $scheme := ternary "HTTPS" "HTTP" .Values.tls.http -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: { {{ $selector }} }
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ empty .Values.recoverFrom | ternary .Values.replicaCount 0 }}
  # The first pod cannot become ready until the others are running.
  podManagementPolicy: Parallel
  # One pod at a time: SIGTERM triggers leadership transfers, and a pod is ready once its replicas have caught up.
  updateStrategy: { type: RollingUpdate }
  minReadySeconds: 10
  selector:
    matchLabels: { {{ $selector }} }
  template:
    metadata:
      labels:
        {{ $selector }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- with include "flotilla.serviceAccount" . }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      {{- range $field := list "terminationGracePeriodSeconds" "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
      {{- with get $.Values $field }}
      {{- dict $field . | toYaml | nindent 6 }}
      {{- end }}
      {{- end }}
      securityContext: {{- toYaml .Values.podSecurityContext | nindent 8 }}
      affinity:
        {{- with .Values.affinity }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- if not (hasKey (.Values.affinity | default dict) "podAntiAffinity") }}
        podAntiAffinity:
          {{- if eq .Values.spread.hosts "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { {{ $selector }} }
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { {{ $selector }} }
          {{- end }}
        {{- end }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: {{ eq .Values.spread.zones "required" | ternary "DoNotSchedule" "ScheduleAnyway" }}
          labelSelector:
            matchLabels: { {{ $selector }} }
      containers:
        - name: node
          image: {{ include "flotilla.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          # `flotilla init` forms the cluster from the initial members; later pods wait for `flotilla node add`.
          command:
            - bash
            - -c
            - >-
              (( ${POD##*-} < {{ .Values.cluster.initialMembers }} )) || unset "${!FLOTILLA_SET_CLUSTER_@}";
              exec /opt/flotilla/container/entrypoint node
          env:
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            {{- include "flotilla.nodeVariables" . | nindent 12 }}
            {{- if .Values.cluster.manageMembers }}
            - name: FLOTILLA_JOIN
              value: {{ include "flotilla.contacts" . }}
            {{- end }}
          {{- with include "flotilla.nodeVariableSources" . }}
          {{ . }}
          {{- end }}
          ports:
            - { name: client, containerPort: 6379 }
            - { name: plain, containerPort: 6380 }
            - { name: sentinel, containerPort: 26380 }
            {{- if .Values.sentinel.replicaPort }}
            - { name: replica, containerPort: 6381 }
            {{- end }}
            - { name: raft, containerPort: 16379 }
            - { name: peer, containerPort: 26379 }
            - { name: admin, containerPort: 36379 }
            - { name: http, containerPort: 46379 }
          resources: {{- toYaml .Values.resources | nindent 12 }}
          {{- /* With --reuse-values, an older release lacks this value. */}}
          {{- with hasKey .Values "stopDelaySeconds" | ternary .Values.stopDelaySeconds 2 | int }}
          # The Services stop sending new connections before the node closes its ports.
          lifecycle:
            preStop: { exec: { command: [sleep, {{ quote . }}] } }
          {{- end }}
          startupProbe:
            httpGet: { path: /health/live, port: http, scheme: {{ $scheme }} }
            periodSeconds: 2
            failureThreshold: {{ div .Values.startupTimeoutSeconds 2 }}
          livenessProbe:
            httpGet: { path: /health/live, port: http, scheme: {{ $scheme }} }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /health/ready, port: http, scheme: {{ $scheme }} }
            periodSeconds: 2
            timeoutSeconds: 2
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            {{- include "flotilla.nodeMounts" . | nindent 12 }}
        {{- with .Values.extraContainers }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      volumes:
        {{- include "flotilla.nodeVolumes" . | nindent 8 }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ .Values.persistence.size }} }
