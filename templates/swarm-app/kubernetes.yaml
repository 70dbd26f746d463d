# The hosts find each other with the name of this service. It must also list pods that are not ready.
apiVersion: v1
kind: Service
metadata:
  name: dns-name-peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app: dns-name
---
apiVersion: v1
kind: Service
metadata:
  name: dns-name
spec:
  selector:
    app: dns-name
  ports:
    - port: 80
      targetPort: http
---
# Each pod has its own volume, so jobs and keys survive even if all pods stop at once.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: dns-name
spec:
  replicas: 3
  serviceName: dns-name-peers
  podManagementPolicy: Parallel # The first pod becomes ready only together with the others.
  selector:
    matchLabels:
      app: dns-name
  template:
    metadata:
      labels:
        app: dns-name
    spec:
      terminationGracePeriodSeconds: 75 # More than preStop and the timeout of the shutdown together.
      shareProcessNamespace: true # As process 1, the application would ignore a SIGTERM that comes during its start.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: dns-name
      securityContext: { fsGroup: 1654, fsGroupChangePolicy: OnRootMismatch } # The user of the .NET images.
      containers:
        - name: app
          image: dns-name:1.0.0
          ports:
            - name: http
              containerPort: 8080
          env:
            - name: Swarm__Peers
              value: dns-name-peers
            # No new cluster is created without these pods, whose volumes may hold an existing one.
            - name: Swarm__Cluster__BootstrapHosts
              value: dns-name-0,dns-name-1,dns-name-2
            # The last manager waits two thirds of this time for its successor, from which a cache of DNS can hide it for 30 s.
            - name: DOTNET_SHUTDOWNTIMEOUTSECONDS
              value: "60"
          # Without a request, a pod gets almost no CPU on a busy machine, and cannot renew its lease. Add what your own work needs.
          resources:
            requests: { cpu: 200m, memory: 256Mi }
          volumeMounts:
            - name: state
              mountPath: /home/app
          envFrom:
            - secretRef:
                name: dns-name
          startupProbe:
            httpGet: { path: /health/live, port: http }
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 120
          # A pod with a busy thread pool cannot respond, but it keeps its part of the cluster. So it restarts only after five minutes.
          livenessProbe:
            httpGet: { path: /health/live, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 30
          readinessProbe:
            httpGet: { path: /health/ready, port: http }
            periodSeconds: 2
            timeoutSeconds: 5
          # Kubernetes needs a moment until it sends no more requests to a pod that stops.
          lifecycle:
            preStop:
              sleep: { seconds: 3 }
  volumeClaimTemplates:
    - metadata:
        name: state
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 1Gi }
---
# The drain of a machine waits until each pod is replaced.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: dns-name
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: dns-name
