# The immutable fields of clusters that were created from any version of deploy/kubernetes.yaml. deploy/helm/check applies the current
# manifest over these objects. If that fails, correct the chart and not this file.
apiVersion: v1
kind: Service
metadata:
  name: flotilla-nodes
spec:
  clusterIP: None
  selector: { app.kubernetes.io/name: flotilla }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: flotilla
spec:
  serviceName: flotilla-nodes
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app.kubernetes.io/name: flotilla }
  template:
    metadata:
      labels: { app.kubernetes.io/name: flotilla }
    spec:
      containers: [{ name: node, image: "flotilla:dev" }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
