# Three instances of an application, as an ordinary Deployment. It needs Kubernetes 1.30 or newer, and
# the Secrets that docs/guides/platforms.md creates. Add your usual Service for port 3000.
#
# If you use network policies, let the pods reach one another on port 7001.

# This Service is only for the instances to find one another.
apiVersion: v1
kind: Service
metadata: { name: app-peers }
spec:
  clusterIP: None
  # Without this line the first pods never meet, since none is ready until three have met.
  publishNotReadyAddresses: true
  # Give other pods, such as those of a Job, other labels. Otherwise this Service lists them too, and
  # the first instances wait for an answer from those pods instead of starting a group.
  selector: { app: app }
  ports: [{ name: peers, port: 7001 }]
---
# A node drain evicts only one pod at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: app }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: app } }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: app }
spec:
  replicas: 3
  # Keep RollingUpdate. The data is in emptyDir volumes, which disappear with their pods. Recreate and
  # scaling to zero end all pods together, so the next pods have only the backup to start from.
  # The disruption budget does not apply to a rolling deploy, so the strategy has its own limit.
  strategy: { type: RollingUpdate, rollingUpdate: { maxUnavailable: 0, maxSurge: 25% } }
  selector: { matchLabels: { app: app } }
  template:
    metadata: { labels: { app: app } }
    spec:
      # This covers preStop, and the 30 seconds that an instance may need to leave its group.
      terminationGracePeriodSeconds: 35
      # In the images of Node.js, 1000 is the user "node".
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile: { type: RuntimeDefault }
      # Spread the pods of each version, so that no single node has all copies of the data.
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector: { matchLabels: { app: app } }
          matchLabelKeys: [pod-template-hash]
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: app } }
          matchLabelKeys: [pod-template-hash]
      containers:
        - name: app
          image: registry.example/app:1
          command: [node, app.mjs]
          env:
            - { name: QUORATE_DISCOVER, value: "app-peers:7001" }
            - { name: QUORATE_SECRET, valueFrom: { secretKeyRef: { name: app, key: quorate } } }
            - { name: QUORATE_HOST, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
            - { name: QUORATE_DATA_DIR, value: /data }
            # The image needs the package @aws-sdk/client-s3. You can name a directory in a ReadWriteMany
            # volume instead, if every pod mounts it without caches: see docs/guides/backups.md.
            - { name: QUORATE_BACKUP, value: "s3://my-bucket/app" }
            - { name: AWS_REGION, value: us-east-1 }
            # If most instances are killed at once, the others go on after a minute, and may lose the last
            # writes. If all are killed, new ones lose the writes since the last backup. Without this line,
            # they wait for "quorate continue".
            - { name: QUORATE_ON_LOSS, value: auto }
          # Credentials for the bucket. Remove this line if the pod's service account has access.
          envFrom: [{ secretRef: { name: app-s3 } }]
          resources: { limits: { memory: 1Gi } }
          # Allows five minutes to open the store. The other probes begin after this one has passed.
          # After a crash of most pods, new pods need over a minute before they listen. So keep this probe
          # if you add a liveness probe, and point that one at a path that does not use the store.
          startupProbe: { tcpSocket: { port: 3000 }, periodSeconds: 2, failureThreshold: 150 }
          readinessProbe: { httpGet: { path: /, port: 3000 }, periodSeconds: 2 }
          # Keep serving until your Service has stopped sending requests to this pod.
          lifecycle: { preStop: { sleep: { seconds: 5 } } }
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
            # Quorate writes only to /data. Mount an emptyDir wherever your application writes.
            readOnlyRootFilesystem: true
          volumeMounts: [{ name: data, mountPath: /data }]
      volumes: [{ name: data, emptyDir: {} }]
