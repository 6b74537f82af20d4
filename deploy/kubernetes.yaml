# Put the programs that the Dockerfile names into this folder, and run there:
#
#   docker build --tag IMAGE . && docker push IMAGE
#   sed 's|REPLACE-WITH-YOUR-IMAGE|IMAGE|' kubernetes.yaml | kubectl apply -f -
#
# Clients dial norikv://norikv:7447. Without TLS, every pod that reaches the Service can read and write.
#
# Drain a node before you shut it down. Neither a shutdown of the host nor an eviction under pressure grants the grace
# period, so both can count as a crash.
#
# After you correct a setting that the script has refused, delete the pod, because a StatefulSet does not replace one
# that never became ready.
apiVersion: v1
kind: Service
metadata:
  name: norikv
spec:
  selector:
    app: norikv
  ports:
    - name: tcp-norikv  # with the name grpc, a service mesh such as Istio may repeat requests, and so apply a write twice
      port: 7447
      targetPort: 7447
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: norikv
spec:
  serviceName: norikv
  replicas: 1  # more would be separate stores behind one address
  selector:
    matchLabels:
      app: norikv
  template:
    metadata:
      labels:
        app: norikv
    spec:
      # 20 s, 10 s for each of up to 32 shards, and 15 minutes for shards that are being opened.
      terminationGracePeriodSeconds: 1240
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        fsGroup: 1000
      containers:
        - name: norikv
          image: REPLACE-WITH-YOUR-IMAGE  # built from the Dockerfile in this folder
          env:  # in a value, write $ as $$
            - name: NORIKV_LISTEN
              value: 0.0.0.0:7447
            - name: NORIKV_SHARDS
              value: "4"
          ports:
            - name: tcp-norikv
              containerPort: 7447
          # A pod without requests is among the first to be evicted. There is no limit, because a kill loses data.
          # Adjust both requests to what your server uses.
          resources:
            requests:
              cpu: 250m
              memory: 512Mi
          # The port is open only while all shards are. The script ends if a process dies, so there is no liveness probe.
          readinessProbe:
            tcpSocket:
              port: 7447
            periodSeconds: 2
          securityContext:
            allowPrivilegeEscalation: false
          volumeMounts:
            - name: data
              mountPath: /var/lib/norikv
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Gi  # 256 MiB for each shard, and several times the size of all writes
