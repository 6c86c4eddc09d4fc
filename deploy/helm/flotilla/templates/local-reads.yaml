{{- with .Values.localReads }}
{{- $hooks := ternary "post-install,post-upgrade" "post-upgrade" (eq $.Values.cluster.autoInit true) }}
{{- $arguments := printf "config, set, flotilla-local-reads, %q" . }}
# The cluster stores this setting, so it must have been formed.
{{ include "flotilla.job" (dict "root" $ "name" "config" "hooks" $hooks "retries" 6 "arguments" $arguments) }}
{{- end }}
