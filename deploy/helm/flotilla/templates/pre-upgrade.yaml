# A rollout may stop a pod while another is down, and ignores the disruption budget, so it must begin with a healthy cluster.
{{ include "flotilla.job" (dict "root" . "name" "status" "hooks" "pre-upgrade" "retries" 1 "arguments" "status") }}
