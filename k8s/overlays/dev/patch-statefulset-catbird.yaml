# Generated from charts/catbird by `make chart`: change the values, not this file.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: catbird
spec:
  replicas: 1
  template:
    spec:
      containers:
      - args:
        - supervise
        env:
        - name: JWT_SECRET
          valueFrom:
            secretKeyRef:
              key: JWT_SECRET
              name: catbird-cluster
        - name: GOMEMLIMIT
          value: 460MiB
        - $patch: delete
          name: DATABASE_URL
        - $patch: delete
          name: GOSSIP_ADVERTISE
        - $patch: delete
          name: GOSSIP_KEY
        - $patch: delete
          name: REDIS_URL
        name: catbird
        resources:
          limits:
            memory: 512Mi
          requests:
            cpu: 100m
            memory: 128Mi
        volumeMounts:
        - mountPath: /data
          name: data
        - mountPath: /tmp
          name: tmp
        - mountPath: /backups
          name: nightly
      terminationGracePeriodSeconds: 15
      volumes:
      - emptyDir:
          sizeLimit: 256Mi
        name: tmp
      - name: nightly
        persistentVolumeClaim:
          claimName: catbird-nightly
  volumeClaimTemplates:
  - metadata:
      labels:
        app.kubernetes.io/component: node
        app.kubernetes.io/instance: catbird
        app.kubernetes.io/name: catbird
      name: data
    spec:
      accessModes:
      - ReadWriteOnce
      resources:
        requests:
          storage: 1Gi
