# The manifest of release 0.9.0, without its comments. The check moves a running group from it to today's.

apiVersion: v1
kind: ConfigMap
metadata:
  name: quorate
data:
  IDS: 1 2 3
---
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
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app: quorate
  template:
    metadata:
      labels:
        app: quorate
    spec:
      terminationGracePeriodSeconds: 40
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000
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
              peers=quorate-peers:7001
              case $id in
                [123]) set -- --cluster "1=quorate-0.$peers,2=quorate-1.$peers,3=quorate-2.$peers" ;;
                *) set -- --cluster "$id=$HOSTNAME.$peers" --join ;;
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
          startupProbe:
            httpGet: { path: /healthz, port: http, scheme: HTTPS }
            periodSeconds: 5
            failureThreshold: 720
          livenessProbe:
            httpGet: { path: /healthz, port: http, scheme: HTTPS }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: http, scheme: HTTPS }
            periodSeconds: 5
            timeoutSeconds: 3
          lifecycle:
            preStop:
              exec:
                command: [sleep, "5"]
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
