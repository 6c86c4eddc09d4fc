{{- if and .Values.cluster.autoInit .Release.IsInstall (not .Values.recoverFrom) }}
{{- $script := print "flotilla status >/dev/null 2>&1 || flotilla init " (include "flotilla.initialAdmins" .) }}
# Forms the cluster once. It is no hook, because `helm install --wait` would run that only after the pods are ready. It has no TTL, because
# a tool that renders the chart would create it again.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "flotilla.name" . }}-init
spec:
  backoffLimit: 10
  template: {{- include "flotilla.task" (dict "root" . "name" "init" "script" $script) | nindent 4 }}
{{- end }}
