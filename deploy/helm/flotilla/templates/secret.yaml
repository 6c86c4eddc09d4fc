{{- /*
Created once, and kept by upgrades and `helm uninstall` because it is a hook. Without an API server, as under `helm template`, lookup returns
nothing at all; an existing Secret could then be replaced, so none is rendered.
*/}}
{{- if and .Release.IsInstall (not .Values.auth.secretName) }}
{{- $name := include "flotilla.authSecret" . }}
{{- if and (not (lookup "v1" "Secret" .Release.Namespace $name)) (lookup "v1" "Secret" .Release.Namespace "") }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  annotations:
    helm.sh/hook: pre-install
stringData:
  token: {{ randAlphaNum 64 | quote }}
  password: {{ randAlphaNum 64 | quote }}
{{- end }}
{{- end }}
