{{- if (.Values.networkPolicy).enabled -}}
{{- $selector := include "flotilla.selector" . -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "flotilla.name" . }}
  labels: { {{ $selector }} }
spec:
  podSelector:
    matchLabels: { {{ $selector }} }
  policyTypes: [Ingress]
  ingress:
    - from: [{ podSelector: { matchLabels: { {{ $selector }} } } }]
    - from: [{ podSelector: { matchLabels: { flotilla/admin-of: {{ include "flotilla.name" . }} } } }]
      ports: [{ port: 36379 }, { port: 6379 }]
    {{- /* An empty "from" would allow every source. */}}
    {{- $namespace := list (dict "podSelector" dict) }}
    - from: {{- .Values.networkPolicy.clients | default $namespace | toYaml | nindent 8 }}
      ports: [{ port: 6379 }, { port: 6380 }, { port: 6381 }, { port: 26380 }]
    - from: {{- .Values.networkPolicy.monitoring | default $namespace | toYaml | nindent 8 }}
      ports: [{ port: 46379 }]
{{- end }}
