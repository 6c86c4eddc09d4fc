{{/*
The metadata and the spec of a pod that runs a script instead of a node. Takes root, name and script. With pod, a pod's name, and
data, a volume source, it has that node's settings and files; otherwise only what the CLI needs.
*/}}
{{- define "flotilla.task" -}}
{{- $task := . -}}
{{- with .root -}}
{{- $tls := and .Values.tls.enabled (has .Values.tls.nodes (list "used" "required")) -}}
{{- $labels := dict "app.kubernetes.io/component" $task.name "flotilla/admin-of" (include "flotilla.name" .) -}}
metadata:
  name: {{ include "flotilla.name" . }}-{{ $task.name }}
  # Without the nodes' selector label, so that the Services and the anti-affinity ignore this pod.
  labels: {{- merge $labels .Values.podLabels | toYaml | nindent 4 }}
  {{- with .Values.podAnnotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  restartPolicy: Never
  terminationGracePeriodSeconds: 1
  automountServiceAccountToken: false
  enableServiceLinks: false
  {{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" }}
  {{- with get $task.root.Values $field }}
  {{- dict $field . | toYaml | nindent 2 }}
  {{- end }}
  {{- end }}
  {{- with (.Values.affinity).nodeAffinity }}
  affinity:
    nodeAffinity: {{- toYaml . | nindent 6 }}
  {{- end }}
  securityContext: {{- toYaml .Values.podSecurityContext | nindent 4 }}
  containers:
    - name: {{ $task.name }}
      image: {{ include "flotilla.image" . | quote }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      command: [bash, -ec, {{ quote $task.script }}]
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: { drop: [ALL] }
  {{- if $task.pod }}
      env:
        - { name: POD, value: {{ $task.pod }} }
        - { name: FLOTILLA_SET_NODE_NAME, value: {{ $task.pod }} }
        {{- include "flotilla.nodeVariables" . | nindent 8 }}
      {{- include "flotilla.nodeVariableSources" . | nindent 6 }}
      resources:
        requests: { cpu: 100m, memory: 128Mi }
        limits: { memory: {{ .Values.resources.limits.memory }} }
      volumeMounts: {{- include "flotilla.nodeMounts" . | nindent 8 }}
  volumes:
    - { name: data, {{ $task.data }} }
    {{- include "flotilla.nodeVolumes" . | nindent 4 }}
  {{- else }}
      env:
        - name: FLOTILLA_ENDPOINTS
          value: {{ include "flotilla.contacts" . }}
        - { name: FLOTILLA_SET_ADMIN_TOKEN_FILE, value: /etc/flotilla/secrets/token }
        {{- if $tls }}
        - { name: FLOTILLA_CACERT, value: /etc/flotilla/tls/ca.crt }
        {{- end }}
      resources:
        requests: { cpu: 100m }
        limits: { memory: 512Mi }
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
{{- end }}
