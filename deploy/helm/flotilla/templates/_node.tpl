{{/* A node's variables, mounts and volumes. The StatefulSet, the settings check and the recovery pod share them. */}}

{{/* They follow the variable POD. */}}
{{- define "flotilla.nodeVariables" -}}
{{- $name := include "flotilla.name" . }}
{{- $tls := .Values.tls -}}
- { name: NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
- { name: DOMAIN, value: "{{ $name }}-nodes.$(NAMESPACE).svc" }
- { name: FLOTILLA_HOST, value: "$(POD).$(DOMAIN)" }
{{- $heap := print "-XX:MaxRAMPercentage=" .Values.jvm.heapPercent }}
- { name: FLOTILLA_NODE_OPTS, value: {{ prepend .Values.jvm.options $heap | join " " | quote }} }
{{- with int .Values.cluster.shards | default (ternary 1 0 .Values.plain.enabled) }}
- { name: FLOTILLA_SET_CLUSTER_SHARDS, value: {{ quote . }} }
{{- end }}
{{- with int .Values.cluster.replicasPerShard }}
- { name: FLOTILLA_SET_CLUSTER_REPLICAS, value: {{ quote . }} }
{{- end }}
- name: FLOTILLA_SET_NODE_ZONE
  valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } }
- { name: FLOTILLA_SET_ADMIN_TOKEN_FILE, value: /etc/flotilla/secrets/token }
{{- /* Older images ignore FLOTILLA_DEFAULT_*, and would not start with these settings. */}}
- { name: FLOTILLA_DEFAULT_ADMIN_SECOND_TOKEN_FILE, value: /etc/flotilla/secrets/second-token }
- { name: FLOTILLA_DEFAULT_PEERS_DISCOVERY_ADDRESS, value: "{{ $name }}-discovery.$(NAMESPACE).svc:26379" }
- { name: FLOTILLA_SET_CLIENT_PASSWORD_FILE, value: /etc/flotilla/secrets/password }
{{- /* Disabled ports become comments, which users of the plain manifest can uncomment. */}}
{{- $plain := ternary "" "# " .Values.plain.enabled }}
{{- $sentinel := ternary "" "# " .Values.sentinel.enabled }}
{{ $plain }}- { name: FLOTILLA_SET_LISTEN_PLAIN, value: "0.0.0.0:6380" }
{{ $sentinel }}- { name: FLOTILLA_SET_LISTEN_SENTINEL, value: "0.0.0.0:26380" }
{{ $sentinel }}- { name: FLOTILLA_SET_SENTINEL_PASSWORD_FILE, value: /etc/flotilla/secrets/password }
{{- if .Values.sentinel.replicaPort }}
- { name: FLOTILLA_SET_LISTEN_REPLICA, value: "0.0.0.0:6381" }
{{- end }}
{{- if .Values.advertisePodIP }}
- { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
- { name: FLOTILLA_SET_ADVERTISE_CLIENT, value: "$(POD_IP):6379" }
{{- end }}
{{- if or (not .Values.advertisePodIP) .Values.sentinel.enabled }}
{{- /* With --reuse-values, an older release lacks this value. */}}
- { name: FLOTILLA_DNS_TTL_SECONDS, value: {{ hasKey .Values "dnsTtlSeconds" | ternary .Values.dnsTtlSeconds 30 | int | quote }} }
{{- end }}
{{- if $tls.enabled }}
- { name: FLOTILLA_SET_TLS_CERTIFICATE_FILE, value: /etc/flotilla/tls/tls.crt }
- { name: FLOTILLA_SET_TLS_KEY_FILE, value: /etc/flotilla/tls/tls.key }
- { name: FLOTILLA_SET_TLS_CA_FILE, value: /etc/flotilla/tls/ca.crt }
- { name: FLOTILLA_SET_TLS_CLIENTS, value: {{ quote $tls.clients }} }
- { name: FLOTILLA_SET_TLS_NODES, value: {{ quote $tls.nodes }} }
- { name: FLOTILLA_SET_TLS_HTTP, value: {{ quote $tls.http }} }
{{- if $tls.clientCaSecretName }}
- { name: FLOTILLA_SET_TLS_AUTH_CLIENTS, value: {{ quote $tls.authClients }} }
- { name: FLOTILLA_SET_TLS_CLIENT_CA_FILE, value: /etc/flotilla/client-ca/ca.crt }
{{- end }}
{{- if has $tls.nodes (list "used" "required") }}
# The CLI in the pod uses TLS too, and needs a host name that the certificate has.
- { name: FLOTILLA_CACERT, value: /etc/flotilla/tls/ca.crt }
- { name: FLOTILLA_ENDPOINTS, value: "$(FLOTILLA_HOST):36379" }
{{- end }}
{{- end }}
{{- range $key, $value := .Values.settings }}
- name: FLOTILLA_SET_{{ regexReplaceAll "[.-]" $key "_" | upper }}
  value: {{ include "flotilla.settingValue" $value | quote }}
{{- end }}
{{- with .Values.extraEnv }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{- define "flotilla.nodeVariableSources" -}}
{{ with (.Values.archive).secretName }}envFrom: [{ secretRef: { name: {{ quote . }} } }]{{ end }}
{{- end }}

{{- define "flotilla.nodeMounts" -}}
{{- $tls := .Values.tls -}}
- { name: data, mountPath: /var/lib/flotilla }
- { name: tmp, mountPath: /tmp }
- { name: secrets, mountPath: /etc/flotilla/secrets, readOnly: true }
{{- if $tls.enabled }}
- { name: tls, mountPath: /etc/flotilla/tls, readOnly: true }
{{- end }}
{{- if $tls.clientCaSecretName }}
- { name: client-ca, mountPath: /etc/flotilla/client-ca, readOnly: true }
{{- end }}
{{- if (.Values.archive).claimName }}
- { name: archive, mountPath: /archive }
{{- end }}
{{- with .Values.extraVolumeMounts }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* All except the volume "data". */}}
{{- define "flotilla.nodeVolumes" -}}
{{- $tls := .Values.tls -}}
- { name: tmp, emptyDir: {} }
{{- with (.Values.archive).claimName }}
- { name: archive, persistentVolumeClaim: { claimName: {{ quote . }} } }
{{- end }}
- { name: secrets, secret: { secretName: {{ include "flotilla.authSecret" . | quote }} } }
{{- if $tls.enabled }}
- { name: tls, secret: { secretName: {{ include "flotilla.tlsSecret" . | quote }} } }
{{- end }}
{{- with $tls.clientCaSecretName }}
# Only the certificate is mounted, because a CA's Secret may also hold its key.
- { name: client-ca, secret: { secretName: {{ quote . }}, items: [{ key: ca.crt, path: ca.crt }] } }
{{- end }}
{{- with .Values.extraVolumes }}
{{ toYaml . }}
{{- end }}
{{- end }}
