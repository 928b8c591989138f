# Generated from charts/catbird by `make chart`: change the values, not this file.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: catbird-check
spec:
  jobTemplate:
    spec:
      template:
        spec:
          containers:
          - image: registry.example.com/catbird:0.8.0
            name: check
