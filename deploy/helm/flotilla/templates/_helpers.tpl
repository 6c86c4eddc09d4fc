{{/* The name of the StatefulSet, and the prefix of the other objects. */}}
{{- define "flotilla.name" -}}
{{ .Values.fullnameOverride | default (contains "flotilla" .Release.Name | ternary .Release.Name (print .Release.Name "-flotilla")) }}
{{- end }}

{{/*
The label that selects a release's pods. A StatefulSet's selector is immutable, and clusters that were created from the plain manifest
have only this label. Its value therefore tells releases apart, in place of the customary app.kubernetes.io/instance.
*/}}
{{- define "flotilla.selector" -}}
app.kubernetes.io/name: {{ include "flotilla.name" . }}
{{- end }}

{{- define "flotilla.image" -}}
{{ with .Values.image }}{{ .repository }}{{ if .digest }}@{{ .digest }}{{ else }}:{{ .tag }}{{ end }}{{ end }}
{{- end }}

{{- define "flotilla.authSecret" -}}
{{ .Values.auth.secretName | default (include "flotilla.name" .) }}
{{- end }}

{{- define "flotilla.tlsSecret" -}}
{{ .Values.tls.secretName | default (print (include "flotilla.name" .) "-tls") }}
{{- end }}

{{/* Empty for the namespace's default account. */}}
{{- define "flotilla.serviceAccount" -}}
{{ with .Values.serviceAccount }}{{ .name | default (empty .annotations | ternary "" (include "flotilla.name" $)) }}{{ end }}
{{- end }}

{{/* The admin endpoints of the initial members, separated by spaces. */}}
{{- define "flotilla.initialAdmins" -}}
{{- $name := include "flotilla.name" . }}
{{- range $ordinal := until (int .Values.cluster.initialMembers) }}
  {{- if $ordinal }} {{ end }}{{ $name }}-{{ $ordinal }}.{{ $name }}-nodes.{{ $.Release.Namespace }}.svc:36379
{{- end }}
{{- end }}

{{/*
The admin endpoints at which hooks and new pods find the cluster. They do not depend on replicaCount, so that scaling restarts no pod. There
are at least three, for a cluster that has grown from one pod.
*/}}
{{- define "flotilla.contacts" -}}
{{- $name := include "flotilla.name" . }}
{{- range $ordinal := until (int (max 3 .Values.cluster.initialMembers)) }}
  {{- if $ordinal }},{{ end }}{{ $name }}-{{ $ordinal }}.{{ $name }}-nodes.{{ $.Release.Namespace }}.svc:36379
{{- end }}
{{- end }}

{{/* One line for each cluster setting among the values. The policy comes first, so that a new limit does not apply with the old policy. */}}
{{- define "flotilla.configCommands" -}}
{{- with .Values.localReads }}
flotilla config set flotilla-local-reads {{ . }}
{{- end }}
{{- with .Values.maxmemoryPolicy }}
flotilla config set maxmemory-policy {{ . }}
{{- end }}
{{- if not (kindIs "invalid" .Values.maxmemory) }}
{{- with include "flotilla.settingValue" .Values.maxmemory }}
flotilla config set maxmemory {{ . }}
{{- end }}
{{- end }}
{{- end }}

{{/* The text of a value under `settings`. Helm reads numbers as floats, and would print a million as 1e+06. */}}
{{- define "flotilla.settingValue" -}}
{{ if kindIs "slice" . }}{{ join "," . }}{{ else if kindIs "float64" . }}{{ int64 . }}{{ else }}{{ . }}{{ end }}
{{- end }}

{{/* The installed StatefulSet's pod counts and its nodes' variables, as JSON. Empty before the installation and in `helm template`. */}}
{{- define "flotilla.installed" -}}
{{- $installed := dict }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "flotilla.name" .) }}
  {{- $_ := set $installed "replicas" .spec.replicas }}
  {{- $_ := set $installed "ready" .status.readyReplicas }}
  {{- range (first .spec.template.spec.containers).env }}{{ $_ := set $installed .name .value }}{{ end }}
{{- end }}
{{- toJson $installed }}
{{- end }}

{{- define "flotilla.validateMembership" -}}
{{- if eq (get .Values.settings "raft.transport") "grpc" }}
  {{- fail "cluster.manageMembers requires the default raft.transport" }}
{{- end }}
{{- $installed := include "flotilla.installed" . | fromJson }}
{{- if and $installed.replicas (not $installed.FLOTILLA_JOIN) (gt (int .Values.replicaCount) (int $installed.replicas)) }}
  {{- fail "enable cluster.manageMembers first and then raise replicaCount, because a rollback would not remove the new members" }}
{{- end }}
{{- end }}

{{/* Rejects conflicting values, with clearer messages than the schema could give. */}}
{{- define "flotilla.validate" -}}
{{- $name := include "flotilla.name" . }}
{{- /* Kubernetes appends 11 characters to a StatefulSet's name in a label of at most 63. */}}
{{- if not (regexMatch "^[a-z]([a-z0-9-]{0,50}[a-z0-9])?$" $name) }}
  {{- fail (printf "%q must be a DNS label of at most 52 characters that starts with a letter; set fullnameOverride" $name) }}
{{- end }}
{{- if lt (int .Values.replicaCount) (int .Values.cluster.initialMembers) }}
  {{- fail "replicaCount must be at least cluster.initialMembers, because the cluster forms only when all of them run" }}
{{- end }}
{{- if gt (int .Values.cluster.replicasPerShard) (int .Values.cluster.initialMembers) }}
  {{- fail "cluster.replicasPerShard must not exceed cluster.initialMembers" }}
{{- end }}
{{- if .Values.cluster.manageMembers }}
  {{- include "flotilla.validateMembership" . }}
{{- end }}
{{- if and .Values.sentinel.enabled (not .Values.plain.enabled) }}
  {{- fail "sentinel.enabled requires plain.enabled" }}
{{- end }}
{{- if and .Values.sentinel.replicaPort (not .Values.sentinel.enabled) }}
  {{- fail "sentinel.replicaPort requires sentinel.enabled" }}
{{- end }}
{{- with .Values.tls }}
  {{- if and (not .enabled) (or .secretName .http .clientCaSecretName (ne .authClients "no")) }}
    {{- fail "the values under tls require tls.enabled" }}
  {{- end }}
  {{- if and (ne .authClients "no") (not .clientCaSecretName) }}
    {{- fail "tls.authClients requires tls.clientCaSecretName" }}
  {{- end }}
{{- end }}
{{- if hasKey .Values.podLabels "app.kubernetes.io/name" }}
  {{- fail "podLabels must not contain app.kubernetes.io/name, which selects the pods" }}
{{- end }}
{{- if and .Values.advertisePodIP .Values.tls.enabled (ne .Values.tls.clients "off") }}
  {{- fail "advertisePodIP cannot be used with TLS for clients, because the certificate has no pod's IP address" }}
{{- end }}
{{- if ge (int .Values.stopDelaySeconds) (int (.Values.terminationGracePeriodSeconds | default 30)) }}
  {{- fail "stopDelaySeconds must be less than terminationGracePeriodSeconds" }}
{{- end }}
{{- with .Values.recoverFrom }}
  {{- if not (regexMatch (printf "^%s-[0-9]+$" $name) .) }}
    {{- fail (printf "recoverFrom must name a pod, such as %s-0" $name) }}
  {{- end }}
{{- end }}
{{- range $key, $_ := .Values.settings }}
  {{- if not (regexMatch `^[a-z-]+\.[a-z-]+$` $key) }}
    {{- $advice := "For cluster settings, use the values maxmemory, maxmemoryPolicy and localReads, or `flotilla config set`" }}
    {{- fail (printf "settings takes node settings such as log.format, and %s is none. %s" $key $advice) }}
  {{- end }}
  {{- if and (regexMatch `^(node|cluster|listen|advertise|tls)\.|\.(password|token)-file$` $key) (ne $key "tls.auth-clients-user") }}
    {{- fail (printf "settings must not contain %s, which the chart manages" $key) }}
  {{- end }}
{{- end }}
{{- end }}
