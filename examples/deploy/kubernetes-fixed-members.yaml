# An application whose three pods are fixed members, each with a lasting name and a persistent volume.
# They authenticate one another with certificates, so run kubernetes-secret.sh first.
# This file needs Kubernetes 1.30 or newer. Add your usual Service for port 3000.
#
# Fixed members need a signal handler (docs/guides/deploy.md), and refuse QUORATE_BACKUP, so save
# snapshots regularly (docs/guides/backups.md).

# The members reach each pod through a Service of the same name, whose address outlasts the pod. A
# pod's own address changes when the pod is replaced, and DNS caches would hide the new one for a while.
# The members must reach one another before they are ready.
apiVersion: v1
kind: Service
metadata: { name: app-0 }
spec:
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: app-0 }
  ports: [{ name: peers, port: 7001 }]
---
apiVersion: v1
kind: Service
metadata: { name: app-1 }
spec:
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: app-1 }
  ports: [{ name: peers, port: 7001 }]
---
apiVersion: v1
kind: Service
metadata: { name: app-2 }
spec:
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: app-2 }
  ports: [{ name: peers, port: 7001 }]
---
# A StatefulSet needs a headless Service. The members do not use it.
apiVersion: v1
kind: Service
metadata: { name: app-peers }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: app }
  ports: [{ name: peers, port: 7001 }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: app }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: app } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: app }
spec:
  replicas: 3
  serviceName: app-peers
  # No pod is ready until a majority runs. kubernetes-servers.yaml says how to use OrderedReady.
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: app } }
  template:
    metadata: { labels: { app: app } }
    spec:
      # This covers preStop and the shutdown. Add the time of your longest request or run of a job.
      terminationGracePeriodSeconds: 50
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: app
          image: registry.example/app:1
          command: [node, app.mjs]
          env:
            - { name: QUORATE_CLUSTER, value: "app-0:7001,app-1:7001,app-2:7001" }
            - { name: QUORATE_DATA_DIR, value: /data }
            - { name: QUORATE_LISTEN, value: "0.0.0.0:7001" }
            - { name: QUORATE_HTTP, value: "0.0.0.0:8001" }
            - { name: QUORATE_TOKEN_FILE, value: /secret/tokens }
            - { name: QUORATE_PEER_TLS_CA, value: /secret/ca.pem }
            - { name: QUORATE_PEER_TLS_CERT, value: "/secret/node-{id}.pem" }
            - { name: QUORATE_PEER_TLS_KEY, value: "/secret/node-{id}.key" }
          resources: { limits: { memory: 1Gi } }
          # Allows ten minutes to read the log. No pod is ready before its application listens.
          startupProbe: { tcpSocket: { port: 3000 }, periodSeconds: 2, failureThreshold: 300 }
          livenessProbe:
            { httpGet: { path: /healthz, port: 8001 }, timeoutSeconds: 5, failureThreshold: 6 }
          # Without a majority, no pod is ready. If your application works without the store, probe it instead.
          # Never use /healthz here, which also passes while the member waits for its group.
          readinessProbe:
            { httpGet: { path: /readyz, port: 8001 }, periodSeconds: 2, timeoutSeconds: 3 }
          # Keep serving until your Service has stopped sending requests to this pod.
          lifecycle: { preStop: { sleep: { seconds: 5 } } }
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
            # Quorate writes only to /data. Mount an emptyDir wherever your application writes.
            readOnlyRootFilesystem: true
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secret, mountPath: /secret, readOnly: true }
      volumes: [{ name: secret, secret: { secretName: quorate } }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 2Gi } }
