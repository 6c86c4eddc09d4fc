{{- $name := include "flotilla.name" . -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  labels: { {{ include "flotilla.selector" . }}, app.kubernetes.io/component: nodes }
spec:
  clusterIP: None
  # Nodes must find one another in order to become ready.
  publishNotReadyAddresses: true
  selector: { {{ include "flotilla.selector" . }} }
  ports:
    - { name: http, port: 46379 }
---
# A new pod finds its peers through this constant address while DNS still has their old ones.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-discovery
  labels: { {{ include "flotilla.selector" . }} }
spec:
  publishNotReadyAddresses: true
  selector: { {{ include "flotilla.selector" . }} }
  ports:
    - { name: peer, port: 26379 }
---
# Cluster and Sentinel clients discover the addresses of the individual nodes through this address. Plain clients stay connected to it.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: { {{ include "flotilla.selector" . }} }
spec:
  selector: { {{ include "flotilla.selector" . }} }
  ports:
    - { name: client, port: 6379 }
    - { name: plain, port: 6380 }
    - { name: sentinel, port: 26380 }
{{- if .Values.plain.enabled }}
{{- $service := .Values.plain.service }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-plain
  labels: { {{ include "flotilla.selector" . }} }
  {{- with $service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $service.type }}
  {{- with $service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{- toYaml . | nindent 4 }}
  {{- end }}
  selector: { {{ include "flotilla.selector" . }} }
  ports:
    - { name: plain, port: {{ $service.port }}, targetPort: plain }
{{- end }}
