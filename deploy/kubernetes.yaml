# Three servers. docs/2-guides/operations/deployment.md explains the secret, the first start and the repairs.
apiVersion: v1
kind: Service
metadata:
  name: raftchart
  labels: { app.kubernetes.io/name: raftchart }
spec:
  # Headless: each pod has a name, such as raftchart-0.raftchart, that follows its IP address.
  clusterIP: None
  # Servers become ready by reaching each other, so their names must resolve before that.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: raftchart }
  ports:
    - { name: raft, port: 7101, targetPort: raft }
    - { name: http, port: 7201, targetPort: http }
    - { name: admin, port: 7001, targetPort: 7001 }
---
# For the clients of the store. Servers of replicated actors do not need this service.
apiVersion: v1
kind: Service
metadata:
  name: raftchart-redis
  labels: { app.kubernetes.io/name: raftchart }
spec:
  # Clients connect here, and reach only servers that are ready.
  selector: { app.kubernetes.io/name: raftchart }
  ports:
    - { name: redis, port: 6379, targetPort: redis }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: raftchart
  labels: { app.kubernetes.io/name: raftchart }
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: raftchart }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: raftchart
  labels: { app.kubernetes.io/name: raftchart }
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/name: raftchart }
  policyTypes: [Ingress]
  ingress:
    # The password gives full control through a Raft port, so few pods may reach it: the servers,
    - from:
        - podSelector:
            matchLabels: { app.kubernetes.io/name: raftchart }
    # and the clients and workers of replicated actors. Each further group is 10 ports higher.
    - from:
        - podSelector:
            matchLabels: { raftchart-client: "true" }
      ports:
        - { port: 7101, protocol: TCP }
        - { port: 7111, protocol: TCP }
        - { port: 7121, protocol: TCP }
        - { port: 7131, protocol: TCP }
        - { port: 7141, protocol: TCP }
        - { port: 7151, protocol: TCP }
        - { port: 7161, protocol: TCP }
        - { port: 7171, protocol: TCP }
    - ports:
        - { port: 7001, protocol: TCP }
        - { port: 7201, protocol: TCP }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: raftchart
  labels: { app.kubernetes.io/name: raftchart }
spec:
  serviceName: raftchart
  replicas: 3
  # No server is ready without a majority, so all must start together. Updates go one at a time.
  podManagementPolicy: Parallel
  updateStrategy: { type: RollingUpdate }
  minReadySeconds: 5
  selector:
    matchLabels: { app.kubernetes.io/name: raftchart }
  template:
    metadata:
      labels: { app.kubernetes.io/name: raftchart }
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "7201"
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          # Make this a requirement if the cluster has at least three nodes.
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app.kubernetes.io/name: raftchart }
      containers:
        - name: raftchart
          # Replace it with the image that you built from deploy/Dockerfile and pushed.
          image: raftchart:0.9.0
          # A pod with an empty volume waits for an operator. It never creates a cluster.
          args: [serve, --wait-for-init]
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef: { fieldPath: metadata.namespace }
            - name: RAFTCHART_ANNOUNCE
              value: $(POD_NAME).raftchart.$(POD_NAMESPACE).svc
            - name: RAFTCHART_PASSWORD
              valueFrom:
                secretKeyRef: { name: raftchart, key: password }
            # Optional: a separate secret for repairs of replicated actors.
            - name: RAFTCHART_HTTP_ADMIN_TOKEN
              valueFrom:
                secretKeyRef: { name: raftchart, key: admin-token, optional: true }
            - name: RAFTCHART_PLAIN_TEXT_BEYOND_LOOPBACK
              value: "true"
            - name: RAFTCHART_LOG_FORMAT
              value: json
          ports:
            # On a server of replicated actors, this is the admin port.
            - { name: redis, containerPort: 7001 }
            - { name: raft, containerPort: 7101 }
            - { name: http, containerPort: 7201 }
          startupProbe:
            httpGet: { path: /live, port: http }
            periodSeconds: 2
            failureThreshold: 60
          # Generous, because a restart cures no overload, and loading a large log takes a while.
          livenessProbe:
            httpGet: { path: /live, port: http }
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          # An election is shorter than three periods.
          readinessProbe:
            httpGet: { path: /ready, port: http }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          lifecycle:
            # Lets the service stop sending new clients before the server stops accepting them.
            preStop:
              exec: { command: [sleep, "5"] }
          resources:
            # A server sizes --maxmemory by the memory limit. A CPU limit would cause elections.
            requests: { cpu: "1", memory: 2Gi }
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
