# A three-node cluster that can be scaled out. Form it once with "flotilla init"; see docs/kubernetes.md.
# Generated from the Helm chart by deploy/helm/manifest. Edit a copy of this file.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: flotilla
  labels: { app.kubernetes.io/name: flotilla }
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: flotilla }
---
apiVersion: v1
kind: Service
metadata:
  name: flotilla-nodes
  labels: { app.kubernetes.io/name: flotilla, app.kubernetes.io/component: nodes }
spec:
  clusterIP: None
  # Nodes must find one another in order to become ready.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: flotilla }
  ports:
    - { name: http, port: 46379 }
---
# A new pod finds its peers through this constant address while DNS still has their old ones.
apiVersion: v1
kind: Service
metadata:
  name: flotilla-discovery
  labels: { app.kubernetes.io/name: flotilla }
spec:
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: flotilla }
  ports:
    - { name: peer, port: 26379 }
---
# Cluster and Sentinel clients discover the addresses of the individual nodes through this address. Plain clients stay connected to it.
apiVersion: v1
kind: Service
metadata:
  name: flotilla
  labels: { app.kubernetes.io/name: flotilla }
spec:
  selector: { app.kubernetes.io/name: flotilla }
  ports:
    - { name: client, port: 6379 }
    - { name: plain, port: 6380 }
    - { name: sentinel, port: 26380 }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: flotilla
  labels: { app.kubernetes.io/name: flotilla }
spec:
  serviceName: flotilla-nodes
  replicas: 3
  # The first pod cannot become ready until the others are running.
  podManagementPolicy: Parallel
  # One pod at a time: SIGTERM triggers leadership transfers, and a pod is ready once its replicas have caught up.
  updateStrategy: { type: RollingUpdate }
  minReadySeconds: 10
  selector:
    matchLabels: { app.kubernetes.io/name: flotilla }
  template:
    metadata:
      labels:
        app.kubernetes.io/name: flotilla
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      securityContext:
        fsGroup: 10001
        runAsNonRoot: true
        runAsUser: 10001
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app.kubernetes.io/name: flotilla }
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app.kubernetes.io/name: flotilla }
      containers:
        - name: node
          image: "flotilla:dev"
          imagePullPolicy: IfNotPresent
          # `flotilla init` forms the cluster from the initial members; later pods wait for `flotilla node add`.
          command:
            - bash
            - -c
            - >-
              (( ${POD##*-} < 3 )) || unset "${!FLOTILLA_SET_CLUSTER_@}";
              exec /opt/flotilla/container/entrypoint node
          env:
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: DOMAIN, value: "flotilla-nodes.$(NAMESPACE).svc" }
            - { name: FLOTILLA_HOST, value: "$(POD).$(DOMAIN)" }
            - { name: FLOTILLA_NODE_OPTS, value: "-XX:MaxRAMPercentage=60" }
            - name: FLOTILLA_SET_NODE_ZONE
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } }
            - { name: FLOTILLA_SET_ADMIN_TOKEN_FILE, value: /etc/flotilla/secrets/token }
            - { name: FLOTILLA_DEFAULT_ADMIN_SECOND_TOKEN_FILE, value: /etc/flotilla/secrets/second-token }
            - { name: FLOTILLA_DEFAULT_PEERS_DISCOVERY_ADDRESS, value: "flotilla-discovery.$(NAMESPACE).svc:26379" }
            - { name: FLOTILLA_SET_CLIENT_PASSWORD_FILE, value: /etc/flotilla/secrets/password }
            # - { name: FLOTILLA_SET_LISTEN_PLAIN, value: "0.0.0.0:6380" }
            # - { name: FLOTILLA_SET_LISTEN_SENTINEL, value: "0.0.0.0:26380" }
            # - { name: FLOTILLA_SET_SENTINEL_PASSWORD_FILE, value: /etc/flotilla/secrets/password }
            - { name: FLOTILLA_DNS_TTL_SECONDS, value: "30" }
          ports:
            - { name: client, containerPort: 6379 }
            - { name: plain, containerPort: 6380 }
            - { name: sentinel, containerPort: 26380 }
            - { name: raft, containerPort: 16379 }
            - { name: peer, containerPort: 26379 }
            - { name: admin, containerPort: 36379 }
            - { name: http, containerPort: 46379 }
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: "1"
          # The Services stop sending new connections before the node closes its ports.
          lifecycle:
            preStop: { exec: { command: [sleep, "2"] } }
          startupProbe:
            httpGet: { path: /health/live, port: http, scheme: HTTP }
            periodSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet: { path: /health/live, port: http, scheme: HTTP }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /health/ready, port: http, scheme: HTTP }
            periodSeconds: 2
            timeoutSeconds: 2
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/flotilla }
            - { name: tmp, mountPath: /tmp }
            - { name: secrets, mountPath: /etc/flotilla/secrets, readOnly: true }
      volumes:
        - { name: tmp, emptyDir: {} }
        - { name: secrets, secret: { secretName: "flotilla" } }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
