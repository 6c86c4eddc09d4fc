{{/* A hook. Takes the arguments of flotilla.task, hooks, and optionally weight and retries. */}}
{{- define "flotilla.job" -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "flotilla.name" .root }}-{{ .name }}
  annotations:
    helm.sh/hook: {{ .hooks }}
    helm.sh/hook-weight: {{ int .weight | quote }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: {{ int .retries }}
  # Helm leaves a failed hook behind.
  ttlSecondsAfterFinished: 3600
  template: {{- include "flotilla.task" . | nindent 4 }}
{{- end }}
