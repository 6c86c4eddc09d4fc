{{- if .Values.podDisruptionBudget.enabled -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "flotilla.name" . }}
  labels: { {{ include "flotilla.selector" . }} }
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { {{ include "flotilla.selector" . }} }
{{- end }}
