# Generated from charts/catbird by `make chart`: change the values, not this file.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
patches:
- path: patch-configmap-catbird.yaml
- path: patch-cronjob-catbird-check.yaml
- path: patch-networkpolicy-catbird.yaml
- path: patch-poddisruptionbudget-catbird.yaml
- path: patch-statefulset-catbird.yaml
resources:
- ../../base
- persistentvolumeclaim-catbird-nightly.yaml
