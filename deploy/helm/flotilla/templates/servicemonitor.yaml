{{- if .Values.serviceMonitor.enabled -}}
{{- $name := include "flotilla.name" . -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels: {{- merge (dict) .Values.serviceMonitor.labels (include "flotilla.selector" . | fromYaml) | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels: { {{ include "flotilla.selector" . }}, app.kubernetes.io/component: nodes }
  endpoints:
    - port: http
      path: /metrics
      interval: {{ .Values.serviceMonitor.interval }}
      # The alert rules and the dashboard expect one job per cluster, with a name that starts with "flotilla".
      relabelings:
        - { action: replace, targetLabel: job, replacement: "flotilla/{{ .Release.Namespace }}/{{ $name }}" }
        - { action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name] }
      {{- if .Values.tls.http }}
      scheme: https
      tlsConfig:
        # Prometheus connects to IP addresses. All pods have the same certificate, so one pod's name verifies any of them.
        serverName: {{ $name }}-0.{{ $name }}-nodes.{{ .Release.Namespace }}.svc
        ca:
          secret: { name: {{ include "flotilla.tlsSecret" . | quote }}, key: ca.crt }
      {{- end }}
{{- end }}
