{{- with .Values.recoverFrom }}
{{- $data := printf "persistentVolumeClaim: { claimName: data-%s }" . -}}
# Mounts a stopped node's volume, for `flotilla unsafe-recover`.
apiVersion: v1
kind: Pod
{{ include "flotilla.task" (dict "root" $ "name" "recovery" "pod" . "data" $data "script" "sleep infinity") }}
{{- end }}
