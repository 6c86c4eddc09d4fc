# Values that enable optional parts of the chart, for deploy/helm/check. soak-values.yaml has those that need a kubelet.
imagePullSecrets: [{ name: registry }]
replicaCount: 4
cluster: { replicasPerShard: 3 }
auth: { secretName: credentials }
resources: { limits: { memory: 1Gi } }
jvm: { heapPercent: 50, options: ["-XX:TieredStopAtLevel=1", "-XX:+UseG1GC"] }
persistence: { size: 20Gi, storageClass: fast }
spread: { hosts: preferred, zones: required }
plain:
  enabled: true
  service: { type: LoadBalancer, annotations: { example.com/internal: "true" }, loadBalancerSourceRanges: [10.0.0.0/8] }
sentinel: { enabled: true, replicaPort: true }
tls: { enabled: true, http: true, authClients: "yes", clientCaSecretName: client-ca }
archive: { secretName: archive-credentials, claimName: archive }
serviceAccount: { annotations: { eks.amazonaws.com/role-arn: "arn:aws:iam::111122223333:role/flotilla" } }
serviceMonitor: { enabled: true, labels: { release: prometheus } }
settings:
  log.format: json
  client.protected-mode: false
  sentinel.names: [jobs, cache]
  snapshot.every-entries: 2000000
podAnnotations: { example.com/owner: shop }
podLabels: { team: shop }
nodeSelector: { kubernetes.io/os: linux }
tolerations: [{ key: dedicated, operator: Exists }]
priorityClassName: databases
