{{- if (.Values.dashboard).enabled -}}
{{- $labels := .Values.dashboard.labels | default (dict "grafana_dashboard" "1") -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "flotilla.name" . }}-dashboard
  labels: {{- merge (dict) $labels (include "flotilla.selector" . | fromYaml) | toYaml | nindent 4 }}
data:
  flotilla.json: | {{- .Files.Get "monitoring/dashboard.json" | nindent 4 }}
{{- end }}
