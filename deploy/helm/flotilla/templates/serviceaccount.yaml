{{- with (.Values.serviceAccount).annotations }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "flotilla.serviceAccount" $ | quote }}
  labels: { {{ include "flotilla.selector" $ }} }
  annotations: {{- toYaml . | nindent 4 }}
automountServiceAccountToken: false
{{- end }}
