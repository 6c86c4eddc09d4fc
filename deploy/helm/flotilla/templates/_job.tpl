{{/* A hook that runs one CLI command. Takes root, name, hooks, retries and arguments. */}}
{{- define "flotilla.job" -}}
{{- $job := . -}}
{{- with .root -}}
{{- $tls := and .Values.tls.enabled (has .Values.tls.nodes (list "used" "required")) -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "flotilla.name" . }}-{{ $job.name }}
  annotations:
    helm.sh/hook: {{ $job.hooks }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: {{ $job.retries }}
  template:
    metadata:
      # Without the nodes' selector label, so that the Services and the anti-affinity ignore this pod.
      labels: {{- merge (dict "app.kubernetes.io/component" $job.name) .Values.podLabels | toYaml | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      {{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" }}
      {{- with get $job.root.Values $field }}
      {{- dict $field . | toYaml | nindent 6 }}
      {{- end }}
      {{- end }}
      securityContext: {{- toYaml .Values.podSecurityContext | nindent 8 }}
      containers:
        - name: {{ $job.name }}
          image: {{ print .Values.image.repository ":" .Values.image.tag | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [/opt/flotilla/container/entrypoint, {{ $job.arguments }}]
          env:
            - name: FLOTILLA_ENDPOINTS
              value: {{ include "flotilla.initialAdmins" . | replace " " "," }}
            - { name: FLOTILLA_SET_ADMIN_TOKEN_FILE, value: /etc/flotilla/secrets/token }
            {{- if $tls }}
            - { name: FLOTILLA_CACERT, value: /etc/flotilla/tls/ca.crt }
            {{- end }}
          resources:
            requests: { cpu: 100m }
            limits: { memory: 512Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: tmp, mountPath: /tmp }
            - { name: secrets, mountPath: /etc/flotilla/secrets, readOnly: true }
            {{- if $tls }}
            - { name: tls, mountPath: /etc/flotilla/tls, readOnly: true }
            {{- end }}
      volumes:
        - { name: tmp, emptyDir: {} }
        - { name: secrets, secret: { secretName: {{ include "flotilla.authSecret" . | quote }}, items: [{ key: token, path: token }] } }
        {{- if $tls }}
        - { name: tls, secret: { secretName: {{ include "flotilla.tlsSecret" . | quote }}, items: [{ key: ca.crt, path: ca.crt }] } }
        {{- end }}
{{- end }}
{{- end }}
