{{- /* An image without --check exits with 64. */}}
{{- $script := "/opt/flotilla/container/entrypoint node --check || [ $? = 64 ]" }}
{{- with include "flotilla.installed" . | fromJson }}
  {{- if ne (.FLOTILLA_SET_RAFT_TRANSPORT | default "links") (get $.Values.settings "raft.transport" | default "links") }}
    {{- $script = "echo 'raft.transport must be the same on all nodes. To change it, use --no-hooks and delete all pods.'; exit 1" }}
  {{- end }}
{{- end }}
{{- $node := dict "pod" (print (include "flotilla.name" .) "-0") "data" "emptyDir: {}" -}}
# Tries the new image, settings, JVM flags and Secrets before any pod stops.
{{ include "flotilla.job" (merge (dict "root" . "name" "check" "hooks" "pre-upgrade" "weight" -2 "script" $script) $node) }}
