{{- if .Values.cluster.manageMembers }}
{{- $command := "flotilla node trim %s %d --min-shards %d --retry-for 30s" }}
{{- $installed := include "flotilla.installed" . | fromJson }}
{{- $shrinks := lt (int .Values.replicaCount) (int $installed.replicas) }}
{{- if and $shrinks (lt (int $installed.ready) (int $installed.replicas)) }}
  {{- $command = print "echo 'Waiting 45 s, because a starting pod must join before it can be removed.'; sleep 45; " $command }}
{{- end }}
{{- $hooks := print "pre-upgrade,pre-rollback,post-rollback" (ternary ",post-upgrade" "" $shrinks) }}
{{- $script := printf $command (include "flotilla.name" .) (int .Values.replicaCount) (max 1 .Values.cluster.shards) -}}
# Removes the members whose pods a lower replicaCount deletes. It precedes the status hook, because they may be down.
# It runs again afterward, for a pod that began to join just before its deletion.
{{ include "flotilla.job" (dict "root" . "name" "trim" "hooks" $hooks "weight" -1 "script" $script) }}
{{- end }}
