{{- include "flotilla.validate" . }}
{{- $name := include "flotilla.name" . }}
{{- $selector := include "flotilla.selector" . }}
{{- $tls := .Values.tls }}
{{- $scheme := ternary "HTTPS" "HTTP" $tls.http -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: { {{ $selector }} }
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .Values.replicaCount }}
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
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: {{ eq .Values.spread.zones "required" | ternary "DoNotSchedule" "ScheduleAnyway" }}
          labelSelector:
            matchLabels: { {{ $selector }} }
      containers:
        - name: node
          image: {{ print .Values.image.repository ":" .Values.image.tag | quote }}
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
            - { name: NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: DOMAIN, value: "{{ $name }}-nodes.$(NAMESPACE).svc" }
            - { name: FLOTILLA_HOST, value: "$(POD).$(DOMAIN)" }
            {{- $heap := print "-XX:MaxRAMPercentage=" .Values.jvm.heapPercent }}
            - { name: FLOTILLA_NODE_OPTS, value: {{ prepend .Values.jvm.options $heap | join " " | quote }} }
            {{- if .Values.cluster.autoInit }}
            - name: FLOTILLA_SET_CLUSTER_MEMBERS
              value: {{ include "flotilla.members" . }}
            {{- end }}
            {{- with int .Values.cluster.shards | default (ternary 1 0 .Values.plain.enabled) }}
            - { name: FLOTILLA_SET_CLUSTER_SHARDS, value: {{ quote . }} }
            {{- end }}
            {{- with int .Values.cluster.replicasPerShard }}
            - { name: FLOTILLA_SET_CLUSTER_REPLICAS, value: {{ quote . }} }
            {{- end }}
            - name: FLOTILLA_SET_NODE_ZONE
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } }
            - { name: FLOTILLA_SET_ADMIN_TOKEN_FILE, value: /etc/flotilla/secrets/token }
            - { name: FLOTILLA_SET_CLIENT_PASSWORD_FILE, value: /etc/flotilla/secrets/password }
            {{- /* Disabled ports become comments, which users of the plain manifest can uncomment. */}}
            {{- $plain := ternary "" "# " .Values.plain.enabled }}
            {{- $sentinel := ternary "" "# " .Values.sentinel.enabled }}
            {{ $plain }}- { name: FLOTILLA_SET_LISTEN_PLAIN, value: "0.0.0.0:6380" }
            {{ $sentinel }}- { name: FLOTILLA_SET_LISTEN_SENTINEL, value: "0.0.0.0:26380" }
            {{ $sentinel }}- { name: FLOTILLA_SET_SENTINEL_PASSWORD_FILE, value: /etc/flotilla/secrets/password }
            {{- if .Values.sentinel.replicaPort }}
            - { name: FLOTILLA_SET_LISTEN_REPLICA, value: "0.0.0.0:6381" }
            {{- end }}
            {{- if $tls.enabled }}
            - { name: FLOTILLA_SET_TLS_CERTIFICATE_FILE, value: /etc/flotilla/tls/tls.crt }
            - { name: FLOTILLA_SET_TLS_KEY_FILE, value: /etc/flotilla/tls/tls.key }
            - { name: FLOTILLA_SET_TLS_CA_FILE, value: /etc/flotilla/tls/ca.crt }
            - { name: FLOTILLA_SET_TLS_CLIENTS, value: {{ quote $tls.clients }} }
            - { name: FLOTILLA_SET_TLS_NODES, value: {{ quote $tls.nodes }} }
            - { name: FLOTILLA_SET_TLS_HTTP, value: {{ quote $tls.http }} }
            {{- if $tls.clientCaSecretName }}
            - { name: FLOTILLA_SET_TLS_AUTH_CLIENTS, value: {{ quote $tls.authClients }} }
            - { name: FLOTILLA_SET_TLS_CLIENT_CA_FILE, value: /etc/flotilla/client-ca/ca.crt }
            {{- end }}
            {{- if has $tls.nodes (list "used" "required") }}
            # The CLI in the pod uses TLS too, and needs a host name that the certificate has.
            - { name: FLOTILLA_CACERT, value: /etc/flotilla/tls/ca.crt }
            - { name: FLOTILLA_ENDPOINTS, value: "$(FLOTILLA_HOST):36379" }
            {{- end }}
            {{- end }}
            {{- range $key, $value := .Values.settings }}
            - name: FLOTILLA_SET_{{ regexReplaceAll "[.-]" $key "_" | upper }}
              value: {{ include "flotilla.settingValue" $value | quote }}
            {{- end }}
          {{- with (.Values.archive).secretName }}
          envFrom: [{ secretRef: { name: {{ quote . }} } }]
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
            - { name: data, mountPath: /var/lib/flotilla }
            - { name: tmp, mountPath: /tmp }
            - { name: secrets, mountPath: /etc/flotilla/secrets, readOnly: true }
            {{- if $tls.enabled }}
            - { name: tls, mountPath: /etc/flotilla/tls, readOnly: true }
            {{- end }}
            {{- if $tls.clientCaSecretName }}
            - { name: client-ca, mountPath: /etc/flotilla/client-ca, readOnly: true }
            {{- end }}
            {{- if (.Values.archive).claimName }}
            - { name: archive, mountPath: /archive }
            {{- end }}
      volumes:
        - { name: tmp, emptyDir: {} }
        {{- with (.Values.archive).claimName }}
        - { name: archive, persistentVolumeClaim: { claimName: {{ quote . }} } }
        {{- end }}
        - { name: secrets, secret: { secretName: {{ include "flotilla.authSecret" . | quote }} } }
        {{- if $tls.enabled }}
        - { name: tls, secret: { secretName: {{ include "flotilla.tlsSecret" . | quote }} } }
        {{- end }}
        {{- with $tls.clientCaSecretName }}
        # Only the certificate is mounted, because a CA's Secret may also hold its key.
        - { name: client-ca, secret: { secretName: {{ quote . }}, items: [{ key: ca.crt, path: ca.crt }] } }
        {{- end }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ .Values.persistence.size }} }
