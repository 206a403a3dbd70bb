# The manifest of release 0.9.0, without its comments. The check moves a running group from it to today's.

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
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: app } }
  template:
    metadata: { labels: { app: app } }
    spec:
      securityContext: { runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000 }
      containers:
        - name: app
          image: registry.example/app:1
          command: [node, app.mjs]
          env:
            - {
                name: QUORATE_CLUSTER,
                value: "app-0.app-peers:7001,app-1.app-peers:7001,app-2.app-peers:7001",
              }
            - { name: QUORATE_DATA_DIR, value: /data }
            - { name: QUORATE_LISTEN, value: "0.0.0.0:7001" }
            - { name: QUORATE_HTTP, value: "0.0.0.0:8001" }
            - { name: QUORATE_TOKEN_FILE, value: /secret/tokens }
            - { name: QUORATE_PEER_TLS_CA, value: /secret/ca.pem }
            - { name: QUORATE_PEER_TLS_CERT, value: "/secret/node-{id}.pem" }
            - { name: QUORATE_PEER_TLS_KEY, value: "/secret/node-{id}.key" }
          resources: { limits: { memory: 1Gi } }
          startupProbe: { httpGet: { path: /healthz, port: 8001 }, failureThreshold: 60 }
          livenessProbe:
            { httpGet: { path: /healthz, port: 8001 }, timeoutSeconds: 5, failureThreshold: 6 }
          readinessProbe: { httpGet: { path: /readyz, port: 8001 }, timeoutSeconds: 3 }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secret, mountPath: /secret, readOnly: true }
      volumes: [{ name: secret, secret: { secretName: quorate } }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 2Gi } }
