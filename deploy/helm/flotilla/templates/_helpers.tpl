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

{{/* The value of cluster.members. Kubernetes expands $(DOMAIN), so the manifest works in any namespace. */}}
{{- define "flotilla.members" -}}
{{- range $ordinal := until (int .Values.cluster.initialMembers) }}
  {{- $pod := printf "%s-%d" (include "flotilla.name" $) $ordinal }}
  {{- if $ordinal }},{{ end }}{{ $pod }}={{ $pod }}.$(DOMAIN):36379
{{- end }}
{{- end }}

{{/* The admin endpoints of the initial members, separated by spaces. */}}
{{- define "flotilla.initialAdmins" -}}
{{- $name := include "flotilla.name" . }}
{{- range $ordinal := until (int .Values.cluster.initialMembers) }}
  {{- if $ordinal }} {{ end }}{{ $name }}-{{ $ordinal }}.{{ $name }}-nodes.{{ $.Release.Namespace }}.svc:36379
{{- end }}
{{- end }}

{{/* The text of a value under `settings`. Helm reads numbers as floats, and would print a million as 1e+06. */}}
{{- define "flotilla.settingValue" -}}
{{ if kindIs "slice" . }}{{ join "," . }}{{ else if kindIs "float64" . }}{{ int64 . }}{{ else }}{{ . }}{{ end }}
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
{{- range $key, $_ := .Values.settings }}
  {{- if regexMatch `^(node|cluster|listen|advertise|tls)\.|\.(password|token)-file$` $key }}
    {{- fail (printf "settings must not contain %s, which the chart manages" $key) }}
  {{- end }}
{{- end }}
{{- end }}
