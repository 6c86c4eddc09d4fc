{{- with include "flotilla.configCommands" . | trim }}
{{- $hooks := ternary "post-install,post-upgrade" "post-upgrade" (eq $.Values.cluster.autoInit true) }}
# The cluster stores these settings, so it must have been formed.
{{ include "flotilla.job" (dict "root" $ "name" "config" "hooks" $hooks "retries" 6 "script" .) }}
{{- end }}
