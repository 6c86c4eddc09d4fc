# The release that deploy/helm/soak tests.
image: { pullPolicy: Never }
cluster: { manageMembers: true, shards: 3 }
plain: { enabled: true }
# Up to five pods share three hosts, which share this machine's CPUs.
spread: { hosts: preferred }
resources: { requests: { cpu: 500m }, limits: { memory: 1Gi } }
jvm: { options: ["-XX:TieredStopAtLevel=1"] }
networkPolicy: { enabled: true, clients: [{ ipBlock: { cidr: 10.0.0.0/8 } }] }
dashboard: { enabled: true }
affinity:
  nodeAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      nodeSelectorTerms: [{ matchExpressions: [{ key: kubernetes.io/os, operator: In, values: [linux] }] }]
extraEnv: [{ name: TEAM, value: shop }]
extraVolumes: [{ name: dumps, emptyDir: {} }]
extraVolumeMounts: [{ name: dumps, mountPath: /dumps }]
