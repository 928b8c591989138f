// Package install tests the chart with Helm against a real Kubernetes control plane on loopback:
// etcd, kube-apiserver and kube-controller-manager. `make test STEP=kubernetes` runs it.
//
// The controllers create the pods, so each passes admission under the Pod Security Standard
// "restricted". No container runs. Instead, the test reports a pod as ready if the Secrets,
// ConfigMaps and claims that it needs exist.
package install
