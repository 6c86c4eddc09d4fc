{{- $script := "flotilla status || { echo 'If this upgrade repairs the cluster, repeat it with --no-hooks.'; exit 1; }" -}}
# A rollout may stop a pod while another is down, and ignores the disruption budget, so it must begin with a healthy cluster.
{{ include "flotilla.job" (dict "root" . "name" "status" "hooks" "pre-upgrade" "retries" 1 "script" $script) }}
