# Three servers (`quorate serve`) with TLS and tokens, which clients reach at https://quorate:8001.
# Build the image from servers.Dockerfile, and run the commands in docs/guides/platforms.md.
#
# These servers are fixed members, so save snapshots regularly (docs/guides/backups.md).
#
# Changing `replicas` does not change the members of the group. Tell both Kubernetes and Quorate:
#
# - To add a server, run `sh kubernetes-secret.sh 1 2 3 4`, add its id to IDS, copy the Service quorate-2
#   as quorate-3, and set `replicas: 4`. When the new pod runs, run `quorate member add 4 quorate-3:7001`.
# - To remove a server, run `quorate member remove 4`, set `replicas: 3`, and delete the volume claim
#   data-quorate-3 and the Service quorate-3. A StatefulSet can only drop its last pod, so only that
#   pod's server can be removed.
# - To replace a lost volume, give the pod's server a new id. Say that server 2 in pod 1 has lost its
#   volume. Run `sh kubernetes-secret.sh 1 4 3`, set IDS to `1 4 3`, and delete the volume claim
#   data-quorate-1 and its pod. When the new pod runs, run `quorate member replace 2 4 quorate-1:7001`.

# The ids of the servers in pods 0, 1 and 2. A pod reads this list when it starts.
apiVersion: v1
kind: ConfigMap
metadata:
  name: quorate
data:
  IDS: 1 2 3
---
# The servers reach each pod through a Service of the same name, whose address outlasts the pod. A
# pod's own address changes when the pod is replaced, and DNS caches would hide the new one for a while.
# The servers must reach one another before they are ready.
apiVersion: v1
kind: Service
metadata: { name: quorate-0 }
spec:
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: quorate-0 }
  ports: [{ name: peers, port: 7001 }]
---
apiVersion: v1
kind: Service
metadata: { name: quorate-1 }
spec:
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: quorate-1 }
  ports: [{ name: peers, port: 7001 }]
---
apiVersion: v1
kind: Service
metadata: { name: quorate-2 }
spec:
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: quorate-2 }
  ports: [{ name: peers, port: 7001 }]
---
# For clients that ask one particular server: https://quorate-0.quorate-peers:8001
apiVersion: v1
kind: Service
metadata:
  name: quorate-peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app: quorate
  ports:
    - name: peers
      port: 7001
---
# For clients: https://quorate:8001
apiVersion: v1
kind: Service
metadata:
  name: quorate
spec:
  selector:
    app: quorate
  ports:
    - name: http
      port: 8001
---
# A node drain evicts only one pod at a time, so that a majority keeps running.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: quorate
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: quorate
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: quorate
spec:
  replicas: 3
  serviceName: quorate-peers
  # Start all pods at once, since no pod is ready until a majority runs. With OrderedReady, the first
  # pod would wait for ever. If you must use that policy, probe /readyz?consistency=local, which needs
  # no majority, and set `minReadySeconds: 30`, so that each pod can catch up before the next restarts.
  # Clients may then get a 503 from a pod that cannot serve yet, and have to retry.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app: quorate
  template:
    metadata:
      labels:
        app: quorate
    spec:
      # This covers preStop, the wait while other members need this server, and the shutdown.
      terminationGracePeriodSeconds: 40
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: quorate
      containers:
        - name: quorate
          image: registry.example/quorate:1
          envFrom:
            - configMapRef:
                name: quorate
          command:
            - sh
            - -euc
            - |
              set -- $IDS
              shift "${HOSTNAME##*-}"
              id=$1
              case $id in
                [123]) set -- --cluster "1=quorate-0:7001,2=quorate-1:7001,3=quorate-2:7001" ;;
                *) set -- --cluster "$id=$HOSTNAME:7001" --join ;;
              esac
              exec quorate serve --id "$id" "$@" --data-dir "/data/$id" \
                --listen 0.0.0.0:7001 --http 0.0.0.0:8001 \
                --peer-tls-ca /secret/ca.pem --peer-tls-cert "/secret/node-$id.pem" \
                --peer-tls-key "/secret/node-$id.key" --tls-cert "/secret/node-$id.pem" \
                --tls-key "/secret/node-$id.key" --token-file /secret/tokens
          ports:
            - name: peers
              containerPort: 7001
            - name: http
              containerPort: 8001
          # Allows an hour to read the log.
          startupProbe:
            httpGet: { path: /healthz, port: http, scheme: HTTPS }
            periodSeconds: 5
            failureThreshold: 720
          livenessProbe:
            httpGet: { path: /healthz, port: http, scheme: HTTPS }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # /readyz fails while the group has no majority, but /healthz does not.
          readinessProbe:
            httpGet: { path: /readyz, port: http, scheme: HTTPS }
            periodSeconds: 5
            timeoutSeconds: 3
          lifecycle:
            # Wait until the Service has stopped sending clients to this pod.
            preStop:
              exec:
                command: [sleep, "5"]
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
            readOnlyRootFilesystem: true
          volumeMounts:
            - name: data
              mountPath: /data
            - name: secret
              mountPath: /secret
              readOnly: true
      volumes:
        - name: secret
          secret:
            secretName: quorate
            defaultMode: 0440
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Gi
