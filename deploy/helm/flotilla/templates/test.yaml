{{- $script := printf "flotilla status; : </dev/tcp/%s.%s.svc/6379" (include "flotilla.name" .) .Release.Namespace -}}
# `helm test`: the cluster is healthy, and its Service accepts connections.
{{ include "flotilla.job" (dict "root" . "name" "test" "hooks" "test" "script" $script) }}
